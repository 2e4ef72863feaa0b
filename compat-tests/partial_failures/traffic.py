"""librdkafka and the Java client on a cluster. Each has a producer, a group's consumer and three transactional producers, one for each coordinator."""

import collections
import contextlib
import functools
import itertools
import pathlib
import subprocess
import sys
import threading
import time
from collections.abc import Iterator, Mapping, Sequence

from harness import fetched
from harness.cluster_admin import PREFERRED
from harness.server_process import TIMEOUT_SECONDS, wait_until
from partial_failures.gaps import is_steady
from partial_failures.three_hosts import IDS, ThreeHosts

CLIENTS = ("librdkafka", "Java")
OPERATIONS = ("writes", "reads", "transactions")
TOPICS = ("writes", "transactions")
GROUP, TRANSACTION = 0, 1
INDEXES = range(len(IDS))  # of the partitions, and of a client's transactional producers
POLL_SECONDS = 0.25

Stream = tuple[str, str, int]  # client, operation and index


@functools.cache
def commands() -> dict[str, list[str]]:
    """Downloads the clients the first time. Raises fetched.NotRun."""
    return {"librdkafka": [sys.executable, "-B", str(fetched.HERE / "drivers/confluent_steady.py")], "Java": fetched.java("clients.Steady")}


def create_topics(cluster: ThreeHosts) -> None:
    """Each broker leads one partition of each topic, also of the internal ones."""
    admin = cluster.admin(IDS[0])
    wait_until(lambda: len(admin.metadata()["brokers"]) == len(IDS), "all brokers")
    for topic in TOPICS:
        assert admin.create(topic, on=[[*IDS[index:], *IDS[:index]] for index in INDEXES]) == 0

    def is_spread(topic: str) -> bool:
        partitions = admin.partitions(topic)
        if {each["leader_id"] for each in partitions if len(each["isr_nodes"]) == len(IDS)} == set(IDS):
            return True
        for each in partitions:
            admin.elect(PREFERRED, topic, each["partition_index"])
        return False

    for key_type in (GROUP, TRANSACTION):
        admin.call("find_coordinator", 3, key="any", key_type=key_type)
    for topic in (*TOPICS, "__consumer_offsets", "__transaction_state"):
        wait_until(functools.partial(is_spread, topic), f"each broker to lead a partition of {topic}", poll_seconds=POLL_SECONDS)


def key_coordinated_by(cluster: ThreeHosts, node_id: int, key_type: int, prefix: str) -> str:
    keys = (f"{prefix}-{number}" for number in itertools.count())

    def try_next() -> str:
        key = next(keys)
        return key if cluster.admin(node_id).call("find_coordinator", 3, key=key, key_type=key_type)["node_id"] == node_id else ""

    return wait_until(try_next, f"a key whose coordinator is broker {node_id}")


class Traffic:
    """Runs until stop(), or until the cluster ends. The groups have their coordinator on `victim`."""

    def __init__(self, cluster: ThreeHosts, victim: int, settings: Mapping[str, Sequence[str]]) -> None:
        self._cluster = cluster
        self.successes: dict[Stream, list[float]] = {stream: [] for stream in itertools.product(CLIENTS, OPERATIONS, INDEXES)}
        self._acknowledged: list[str] = []  # as the lines of the dump
        self._transactional_ids: list[str] = []
        self._running = cluster.cleanup.enter_context(contextlib.ExitStack())
        create_topics(cluster)
        for client, command in commands().items():
            ids = [key_coordinated_by(cluster, node_id, TRANSACTION, client) for node_id in IDS]
            self._transactional_ids += ids
            arguments = [cluster.bootstrap, key_coordinated_by(cluster, victim, GROUP, client), ",".join(ids), *settings.get(client, ())]
            self._running.enter_context(self._run(client, [*command, *arguments]))

    def log_path(self, client: str) -> pathlib.Path:
        return self._cluster.directory / f"{client}.log"

    def interrupted(self, now: float) -> list[Stream]:
        return [stream for stream, times in self.successes.items() if not is_steady(times, now)]

    def stop(self) -> None:
        self._running.close()

    def lost_records(self) -> list[str]:
        """After stop(): the acknowledged or committed records that the cluster lacks, and those of incomplete transactions."""
        live = ",".join(broker.address for broker in self._cluster.brokers.values() if broker.running)
        dump = subprocess.run([*commands()["librdkafka"], live, "--dump", ",".join(self._transactional_ids)], capture_output=True, text=True,
                              timeout=2 * TIMEOUT_SECONDS, check=False)
        assert dump.returncode == 0, dump.stderr[-2000:]
        stored = set(dump.stdout.splitlines())
        copies = collections.Counter(line.split()[2] for line in stored if line.startswith("transactions"))
        return [*(line for line in self._acknowledged if line not in stored), *(value for value, count in copies.items() if count != len(INDEXES))]

    @contextlib.contextmanager
    def _run(self, client: str, command: list[str]) -> Iterator[None]:
        with (self.log_path(client).open("w") as log,
              subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, text=True) as process):
            reader = threading.Thread(target=self._record, args=[client, process.stdout])
            reader.start()
            try:
                yield
            finally:
                process.kill()
                reader.join()

    def _record(self, client: str, lines: Iterator[str]) -> None:
        for line in lines:
            operation, index, value = line.split()
            self.successes[client, operation, int(index)].append(time.monotonic())
            if operation != "reads":
                self._acknowledged += [f"{operation} {partition} {value}" for partition in ([index] if operation == "writes" else map(str, INDEXES))]
