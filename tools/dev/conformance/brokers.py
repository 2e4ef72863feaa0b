"""The brokers of the table. Each runs as one node on the loopback interface."""

import contextlib
import dataclasses
import functools
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator

from braid_compat import __version__
from braid_compat.temporary_broker import SETTINGS
from harness import fetched
from harness.cluster import Cluster
from harness.products import Braid, Kafka, Product
from harness.server_process import HOST, TIMEOUT_SECONDS, ServerProcess, reserve_port

# Without an authorizer a broker offers no ACLs, and with the default intervals the suite would not wait for compaction and retention.
WITH_ALL_FEATURES = {**SETTINGS, "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
                     "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 500, "log.cleaner.backoff.ms": 500}
KFAKE = fetched.HERE / "go/kfake"
MOCK = """import confluent_kafka, sys
producer = confluent_kafka.Producer({"test.mock.num.brokers": 1})
print(*(broker.port for broker in producer.list_topics().brokers.values()), confluent_kafka.libversion()[0], flush=True)
sys.stdin.read()"""


@dataclasses.dataclass(frozen=True)
class Running:
    label: str
    address: str


class OtherBroker(ServerProcess):
    def __init__(self, directory: pathlib.Path, words: list[str], port: int) -> None:
        super().__init__(directory, directory / "broker.log", cwd=directory, env={})  # variables could configure an exporter of telemetry
        self._words, self._port = words, port

    def command(self) -> list[str]:
        return self._words

    def is_started(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self._port)) == 0


@contextlib.contextmanager
def _process(label: str, words: list[str], port: int) -> Iterator[Running]:
    with tempfile.TemporaryDirectory(prefix="braid-") as folder, contextlib.closing(OtherBroker(pathlib.Path(folder), words, port)) as broker:
        broker.start()
        yield Running(label, f"{HOST}:{port}")


@contextlib.contextmanager
def _product(label: str, product: Product) -> Iterator[Running]:
    with Cluster(1, WITH_ALL_FEATURES, etcd_members=0, product=product) as cluster:
        yield Running(label, cluster.bootstrap)


def _kfake() -> contextlib.AbstractContextManager[Running]:
    fetched.needs("go")
    with fetched.folder("kfake", KFAKE / "main.go", KFAKE / "go.sum") as (place, stale):
        if stale:
            fetched.run(["go", "build", "-o", place / "kfake", "."], fetched.COMPILE_SECONDS, cwd=KFAKE)
    day, = re.findall(r"kfake v0\.0\.0-(\d{4})(\d\d)(\d\d)", (KFAKE / "go.mod").read_text())
    port = reserve_port()
    return _process(f"kfake {'-'.join(day)}", [str(place / "kfake"), str(port)], port)


@contextlib.contextmanager
def _librdkafka_mock() -> Iterator[Running]:
    """It lives inside a client, and ends when its standard input is closed."""
    with subprocess.Popen([sys.executable, "-c", MOCK], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as mock:
        assert mock.stdout
        try:
            port, version = mock.stdout.readline().split()
            yield Running(f"librdkafka {version} mock", f"{HOST}:{port}")
        finally:
            mock.kill()
            mock.wait(TIMEOUT_SECONDS)


# Starting one raises fetched.NotRun if it cannot be installed.
BROKERS: dict[str, Callable[[], contextlib.AbstractContextManager[Running]]] = {
    "braid": functools.partial(_product, f"Braid {__version__}", Braid(defaults={})),
    **{f"kafka-{version[:3]}": functools.partial(_product, f"Kafka {version}", Kafka(version)) for version in ("4.4.0", "4.2.0", "3.9.1")},
    "kfake": _kfake,
    "librdkafka-mock": _librdkafka_mock,
}
