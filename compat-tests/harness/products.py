"""What a Cluster runs: Braid, or a release of Apache Kafka."""

import abc
import os
import pathlib
import re
from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from harness import kafka
from harness.broker import LAYOUT, LOOPS, PROGRAM, READY, TEST_DEFAULTS
from harness.server_process import TIMEOUT_FACTOR, TIMEOUT_SECONDS

# A value of None selects the broker's default. "{id}", "{port}" and "{internal_port}" are replaced in values.
# The value of "KEY+" is appended to the list in "KEY", if that is set.
Settings = Mapping[str, object]

CLUSTER_DEFAULTS = {**TEST_DEFAULTS, "disk.stall.timeout.ms": 60_000}  # a busy test machine must cause no failover
LAYOUT_VALUES = ("hybrid", "shared-log", "log-per-partition", "commitlog", "partition")  # all that storage.layout takes
LAYOUT_ONLY = {"storage.layout": LAYOUT}
LAYOUT_AND_LOOPS = {**LAYOUT_ONLY, "loop.threads": LOOPS}
KAFKA_CLUSTER_ID = "4L6g3nShT-eMCtK--X86sw"
# Everyday tests use Kafka too briefly for the optimizing compiler to pay off.
JVM_OPTIONS = (*(kafka.QUICK_START if os.environ.get("BRAID_EVERYDAY") else ()), kafka.HEAP)


class Member(Protocol):
    """What a product needs to know about one broker of a cluster."""

    id: int
    program: str
    arguments: Sequence[str]
    directory: pathlib.Path
    host: str
    address: str
    port: int
    http_port: int
    settings: dict[str, Any]

    @property
    def controller_port(self) -> int: ...

    @property
    def controller_route(self) -> str: ...

    def listeners(self) -> dict[str, str]: ...

    def overrides(self) -> list[str]: ...

    def write_config(self) -> pathlib.Path: ...

    def log(self) -> str: ...


class Product(abc.ABC):
    """Each broker gets its own copy of `program` and `arguments`. `defaults` apply where the cluster's settings say nothing."""

    name: str
    ready: str  # the text in the log that ends the startup
    uses_etcd = False
    start_seconds = TIMEOUT_SECONDS

    def __init__(self, program: str, arguments: Sequence[str], defaults: Settings) -> None:
        self.program, self.arguments, self.defaults = program, arguments, defaults

    @abc.abstractmethod
    def settings(self, broker: Member) -> Settings:
        """What a broker needs besides its id and its listeners."""

    def quorum_settings(self, broker: Member, voters: Sequence[Member]) -> Settings:
        """For brokers that keep the metadata themselves. The voters are the brokers that the cluster was created with."""
        return {}

    def format_command(self, broker: Member) -> list[str]:
        """What must run before the next start, if anything."""
        return []

    @abc.abstractmethod
    def command(self, broker: Member) -> list[str]:
        """The program and its arguments."""

    def is_started(self, broker: Member) -> bool:
        return self.ready in broker.log()


class Braid(Product):
    name, ready, uses_etcd = "braid", READY, True

    def __init__(self, program: str = PROGRAM, arguments: Sequence[str] = (), defaults: Settings = CLUSTER_DEFAULTS) -> None:
        super().__init__(program, arguments, defaults)

    def settings(self, broker: Member) -> Settings:
        return {"log.dirs": broker.directory, "http.listener": f"{broker.host}:{broker.http_port}"}

    def command(self, broker: Member) -> list[str]:
        return [broker.program, "serve", *broker.arguments, *broker.overrides()]


class Kafka(Product):
    """A release from Maven; a start raises fetched.NotRun if it cannot be fetched. `arguments` are options of the JVM."""

    name, ready = "kafka", "Kafka Server started"
    start_seconds = 120 * TIMEOUT_FACTOR  # a JVM on a loaded machine takes tens of seconds

    def __init__(self, version: str = kafka.VERSION, arguments: Sequence[str] = JVM_OPTIONS) -> None:
        super().__init__("java", arguments, {})
        self.version = version

    def settings(self, broker: Member) -> Settings:
        return {"log.dirs": broker.directory / "data"}

    def quorum_settings(self, broker: Member, voters: Sequence[Member]) -> Settings:
        settings = {"advertised.listeners": f"PLAINTEXT://{broker.address}", "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT", **broker.listeners(),
                    "process.roles": "broker", "controller.listener.names": "CONTROLLER",
                    "controller.quorum.voters": ",".join(f"{voter.id}@{voter.controller_route}" for voter in voters)}
        settings["listener.security.protocol.map"] += ",CONTROLLER:PLAINTEXT"
        if broker in voters:
            settings["process.roles"] += ",controller"
            settings["listeners"] += f",CONTROLLER://{broker.host}:{broker.controller_port}"
            if not broker.controller_route.endswith(f":{broker.controller_port}"):  # its followers would otherwise bypass the relay
                settings["advertised.listeners"] += f",CONTROLLER://{broker.controller_route}"
        return settings

    def format_command(self, broker: Member) -> list[str]:
        first = broker.directory / str(broker.settings["log.dirs"]).split(",")[0]
        return [] if (first / "meta.properties").exists() else self.storage_tool(broker)

    def storage_tool(self, broker: Member) -> list[str]:
        """It also creates the users in Braid's sasl.scram.bootstrap.users."""
        users = re.findall(r"SCRAM-SHA-\d+=\[.*?]", str(broker.settings.get("sasl.scram.bootstrap.users")))
        return list(kafka.java("kafka.tools.StorageTool", "format", "-t", KAFKA_CLUSTER_ID, "-c", broker.write_config(),
                               *(f"--add-scram={user}" for user in users), version=self.version))

    def command(self, broker: Member) -> list[str]:
        return [broker.program, *broker.arguments, "-cp", f"{kafka.HERE}:{kafka.jars(self.version)}", "kafka.Kafka", str(broker.write_config())]
