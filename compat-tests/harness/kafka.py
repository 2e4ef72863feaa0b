"""Apache Kafka itself, from Maven, as a kind of server for servers.start(). Nodes are brokers and controllers at once."""

import os
import pathlib
import re
import subprocess

from harness import fetched, servers
from harness.server_process import reserve_port

HERE = pathlib.Path(__file__).resolve().parent
CLUSTER = "4L6g3nShT-eMCtK--X86sw"
VERSION = "4.4.0"
HEAP = "-Xmx768m"
FORMAT_SECONDS = 120
QUICK_START = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]


def jars(version=VERSION):
    """The class path of the broker and its tools. Raises fetched.NotRun where they are not to be had."""
    fetched.needs("java", "openjdk-17-jdk-headless")
    fetched.needs("mvn", "maven")
    with fetched.folder("kafka" if version == VERSION else f"kafka-{version}", HERE / "pom.xml") as (place, stale):
        if stale:
            fetched.run(["mvn", "-q", "-B", "-f", HERE / "pom.xml", "dependency:copy-dependencies", f"-DoutputDirectory={place / 'jars'}",
                         f"-Dkafka.version={version}", "-DexcludeArtifactIds=slf4j-reload4j"])  # releases before 4.0 bring a second logger
    return f"{place / 'jars'}/*"


def home() -> pathlib.Path:
    """A directory that holds those jars in libs/, as a Kafka installation does. Raises fetched.NotRun."""
    folder = pathlib.Path(jars()).parent
    libs = folder.with_name("libs")
    if not libs.is_symlink():
        libs.symlink_to(folder.name)
    return libs.parent


def java(*arguments, version=VERSION):
    """The words of a call of one of Kafka's classes; quick to start rather than quick to run when it is a tool."""
    return ["java", *QUICK_START, "-cp", f"{HERE}:{jars(version)}", *map(str, arguments)]


class Kafka:
    name = "kafka"
    version = VERSION
    ready = "Kafka Server started"

    @staticmethod
    def settings(nodes):
        controllers = [reserve_port() for _ in nodes]
        voters = ",".join(f"{node.id}@127.0.0.1:{port}" for node, port in zip(nodes, controllers))
        for node, controller in zip(nodes, controllers):
            yield {
                "process.roles": "broker,controller",
                "node.id": node.id,
                "listeners": f"PLAINTEXT://127.0.0.1:{node.port},CONTROLLER://127.0.0.1:{controller}",
                "advertised.listeners": f"PLAINTEXT://127.0.0.1:{node.port}",
                "controller.listener.names": "CONTROLLER",
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
                "controller.quorum.voters": voters,
                "log.dirs": node.folder / "data",
            }

    @classmethod
    def format(cls, node):
        """The users in Braid's sasl.scram.bootstrap.users are created here."""
        users = [f"--add-scram={user}" for user in re.findall(r"SCRAM-SHA-\d+=\[.*?]", node.config.read_text())]
        told = subprocess.run(java("kafka.tools.StorageTool", "format", "-t", CLUSTER, "-c", node.config, *users, version=cls.version),
                              capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=FORMAT_SECONDS, check=False)
        if told.returncode != 0:
            raise servers.CannotStart(f"StorageTool: {(told.stdout + told.stderr)[-1500:]}")

    @classmethod
    def command(cls, node):
        """Everyday tests use Kafka too briefly for the optimizing compiler to pay off."""
        return ["java", *(QUICK_START if os.environ.get("BRAID_EVERYDAY") else []), HEAP, "-cp", f"{HERE}:{jars(cls.version)}", "kafka.Kafka", str(node.config)]


def release(version: str) -> type[Kafka]:
    """The kind of server for another release, such as "3.9.1"."""
    return type("Kafka", (Kafka,), {"version": version})
