"""Applications that promise exactly-once processing, each with the application and the broker killed on the way."""

import contextlib
import dataclasses
import functools
import http.client
import json
import os
import pathlib
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

from exactly_once import CheckFailed, Pipeline, kcat, lines_of, produce, run_with_kills
from harness import fetched, kafka
from harness.cluster import Cluster
from harness.products import Kafka
from harness.records_on_the_wire import create_topic
from harness.schema_client import call
from harness.server_process import reserve_port
from suite import FAIL, PASS, Suite

HERE = pathlib.Path(__file__).resolve().parent
SOURCE_KAFKA = Kafka(arguments=kafka.QUICK_START)  # it does too little work for the optimizing compiler
MIRROR_MAKER_FILE = HERE / "applications/mm2.properties"
POMS = {"streams": HERE.parent / "retention/streams/pom.xml", "connect": HERE / "applications/pom.xml",
        "flink": HERE / "applications/flink/pom.xml", "spring": HERE / "applications/spring/pom.xml"}
# Compiled beforehand: Flink cannot load the classes of a source file that `java` runs directly.
SOURCES = {"flink": [HERE / "applications/flink/FlinkCount.java"], "spring": [HERE / "applications/spring/SpringCopy.java"]}
STRINGS = "org.apache.kafka.connect.storage.StringConverter"
# A small Connect worker that takes over from its killed predecessor quickly.
WORKER = {"offset.storage.partitions": 2, "status.storage.partitions": 1, "session.timeout.ms": 6000, "scheduled.rebalance.max.delay.ms": 0,
          "plugin.discovery": "service_load"}


def java(jars: str, *arguments: object) -> list[str]:
    with fetched.folder(jars, POMS[jars]) as (place, stale):
        if stale:
            fetched.run(["mvn", "-q", "-B", "-f", POMS[jars], "dependency:build-classpath", f"-Dmdep.outputFile={place}/classpath.txt"])
    class_path = (place / "classpath.txt").read_text()
    if jars in SOURCES:
        with fetched.folder(f"{jars}_classes", POMS[jars], *SOURCES[jars]) as (classes, stale):
            if stale:
                fetched.build(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-d", classes, "-cp", class_path, *SOURCES[jars]])
        class_path += f"{os.pathsep}{classes}"
    return ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx512m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-cp", class_path, *map(str, arguments)]


@dataclasses.dataclass
class Workspace:
    """The broker under test, and a temporary folder whose name is also that of the test's topics and groups."""

    broker: str
    folder: pathlib.Path

    @property
    def name(self) -> str:
        return self.folder.name

    @property
    def port(self) -> int:
        return int(self.broker.rpartition(":")[2])

    def topic(self, suffix: str) -> str:
        """With the broker's default replication factor, so that a kill in a cluster causes a failover."""
        topic = {"name": f"{self.name}-{suffix}", "num_partitions": 2, "replication_factor": -1}
        created, = call(self.port, "create_topics", 5, {"topics": [topic], "timeout_ms": 60_000})["topics"]
        if created["error_code"]:
            raise CheckFailed(f"cannot create a topic: {created}")
        return f"{self.name}-{suffix}"

    def properties(self, settings: dict[str, Any], base: str = "") -> pathlib.Path:
        path = self.folder / "application.properties"
        path.write_text(base + "".join(f"{key}={value}\n" for key, value in settings.items()))
        return path


@contextlib.contextmanager
def streams(work: Workspace, protocol: str = "classic") -> Iterator[Pipeline]:
    source, output = work.topic("in"), work.topic("out")
    command = java("streams", HERE / "applications/CountOnce.java", work.broker, source, output, work.folder, protocol)

    def uses_the_protocol() -> bool:
        coordinator = call(work.port, "find_coordinator", 3, {"key": source})
        groups = [] if coordinator["error_code"] else call(coordinator["port"], "list_groups", 5, {})["groups"]
        return (source, protocol) in [(group["group_id"], group["group_type"].lower()) for group in groups]

    yield Pipeline(command, work.broker, output, functools.partial(produce, work.broker, source), is_complete=uses_the_protocol)


@contextlib.contextmanager
def copier(work: Workspace) -> Iterator[Pipeline]:
    source, output = work.topic("in"), work.topic("out")
    options = (f"--broker-list {work.broker} --input-topic {source} --input-partition 0 --output-topic {output} --transactional-id {work.name} "
               f"--consumer-group {work.name} --transaction-size 20 --group-mode --use-group-metadata --enable-random-aborts")
    command = kafka.java("org.apache.kafka.tools.TransactionalMessageCopier", *options.split())
    yield Pipeline(command, work.broker, output, functools.partial(produce, work.broker, source), exits_when_idle=True)


@contextlib.contextmanager
def connect(work: Workspace) -> Iterator[Pipeline]:
    source, output, rest_port = work.folder / "input.txt", work.topic("out"), reserve_port()
    source.touch()
    worker = {**WORKER, "bootstrap.servers": work.broker, "group.id": work.name, "listeners": f"http://127.0.0.1:{rest_port}",
              "exactly.once.source.support": "enabled", "key.converter": STRINGS, "value.converter": STRINGS}
    for store in ("config", "offset", "status"):
        worker |= {f"{store}.storage.topic": f"{work.name}-{store}", f"{store}.storage.replication.factor": -1}
    connector = {"connector.class": "FileStreamSource", "file": str(source), "topic": output, "exactly.once.support": "required",
                 "transaction.boundary": "interval", "transaction.boundary.interval.ms": "3000"}

    def create_connector() -> bool:
        with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection("127.0.0.1", rest_port, timeout=60)) as rest:
            rest.request("PUT", "/connectors/lines/config", json.dumps(connector), {"Content-Type": "application/json"})
            return rest.getresponse().status in (200, 201)
        return False

    def append(numbers: range) -> None:
        with source.open("a") as file:
            file.write(lines_of(numbers))

    command = java("connect", "org.apache.kafka.connect.cli.ConnectDistributed", work.properties(worker))
    yield Pipeline(command, work.broker, output, append, is_ready=create_connector)


@contextlib.contextmanager
def flink(work: Workspace) -> Iterator[Pipeline]:
    source, output = work.topic("in"), work.topic("out")
    options = ["--add-opens=java.base/java.util=ALL-UNNAMED", f"-Djava.io.tmpdir={work.folder}"]  # a killed MiniCluster leaves its files behind
    command = java("flink", *options, "FlinkCount", work.broker, source, output, work.folder)
    yield Pipeline(command, work.broker, output, functools.partial(produce, work.broker, source))


@contextlib.contextmanager
def spring(work: Workspace) -> Iterator[Pipeline]:
    source, output = work.topic("in"), work.topic("out")
    command = java("spring", f"-Dbroker={work.broker}", f"-Dinput={source}", f"-Doutput={output}", "SpringCopy")

    def has_rolled_back() -> bool:
        return kcat(work.broker, "-C", "-e", "-t", output, "-X", "isolation.level=read_uncommitted").split().count("100") > 1

    yield Pipeline(command, work.broker, output, functools.partial(produce, work.broker, source), is_complete=has_rolled_back)


def group_is_migrated(work: Workspace, source_port: int) -> bool:
    """Commits the end of each source partition. The translated offsets must leave the group nothing to read."""
    source, name = f"127.0.0.1:{source_port}", work.name
    read = ["-C", "-e", "-t", name, "-X", "fetch.wait.max.ms=10"]
    ends = [{"partition_index": index, "committed_offset": len(kcat(source, *read, "-p", str(index)).split())} for index in (0, 1)]
    call(source_port, "find_coordinator", 3, {"key": name})
    call(source_port, "offset_commit", 8, {"group_id": name, "topics": [{"name": name, "partitions": ends}]})
    coordinator = call(work.port, "find_coordinator", 3, {"key": name})
    if coordinator["error_code"]:
        return False
    migrated = [each for topic in call(coordinator["port"], "offset_fetch", 7, {"group_id": name, "topics": None})["topics"] for each in topic["partitions"]]
    unread = [kcat(work.broker, *read, "-p", str(each["partition_index"]), "-o", str(each["committed_offset"])) for each in migrated]
    return unread == ["", ""]


@contextlib.contextmanager
def mirror_maker(work: Workspace) -> Iterator[Pipeline]:
    """Runs applications/mm2.properties, with this test's addresses and shorter intervals."""
    with Cluster(1, {"offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1}, product=SOURCE_KAFKA) as cluster:
        port, source = cluster.brokers[1].port, cluster.bootstrap
        create_topic(port, work.name, 2)
        settings = {"kafka.bootstrap.servers": source, "braid.bootstrap.servers": work.broker, "listeners": "http://127.0.0.1:0",
                    **{f"braid.{key}": value for key, value in WORKER.items()}, "plugin.discovery": "service_load",
                    **{f"{task}.interval.seconds": 2 for task in ("refresh.groups", "emit.checkpoints", "sync.group.offsets")}}
        file = work.properties(settings, MIRROR_MAKER_FILE.read_text())
        command = java("connect", "org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "braid")
        yield Pipeline(command, work.broker, work.name, functools.partial(produce, source, work.name), is_complete=lambda: group_is_migrated(work, port))


TESTS: dict[str, Callable[[Workspace], contextlib.AbstractContextManager[Pipeline]]] = {
    "streams-exactly-once-v2": streams, "streams-exactly-once-streams-protocol": functools.partial(streams, protocol="streams"),
    "transactional-message-copier": copier, "connect-exactly-once-source": connect, "mirror-maker-2": mirror_maker,
    "flink-exactly-once-sink": flink, "spring-kafka-transactions": spring}


class KafkaApplications(Suite):
    name = "kafka-applications"
    version = "4.4.0, Connect 4.3.1, Flink 2.2.1, Spring Kafka 4.2.1"
    settings = {"auto.create.topics.enable": "false", "group.streams.min.session.timeout.ms": "6000", "group.streams.session.timeout.ms": "10000",
                "group.streams.min.heartbeat.interval.ms": "1000", "group.streams.heartbeat.interval.ms": "1000"}

    def needs_control(self, test: str) -> str:
        return "it kills the broker"

    def prepare(self) -> None:
        fetched.needs("kcat", "kcat")
        kafka.jars()

    def prepare_tests(self, tests: list[str]) -> None:
        for jars in POMS:
            if any(test.startswith(jars) or (jars, test) == ("connect", "mirror-maker-2") for test in tests):
                java(jars)

    def tests(self) -> list[str]:
        return list(TESTS)

    def run(self, test: str, broker: str, log: pathlib.Path) -> tuple[str, str]:
        try:
            with tempfile.TemporaryDirectory(prefix=f"{test}-") as folder, TESTS[test](Workspace(broker, pathlib.Path(folder))) as pipeline:
                return PASS, run_with_kills(pipeline, self.restart_broker, log)
        except (CheckFailed, AssertionError, subprocess.SubprocessError) as failure:
            return FAIL, str(failure)[-300:]
