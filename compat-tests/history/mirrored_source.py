"""A single Braid that is written to while a cluster mirrors it, and the logs that every replica of the cluster must serve."""

import contextlib
import pathlib
import random
import sys
import threading
from collections.abc import Sequence
from typing import Any, NamedTuple

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "mirror"))

from harness.broker import TEST_DEFAULTS, run
from harness.cluster import ClusterBroker
from harness.schema_client import call
from harness.server_process import wait_until
from harness.transaction_calls import Fetched, Producer, Session
from mirror_case import COMPACTED, SMALL, commit, keyed, send, trim

LEDGER, TABLE, GROUP = "mirrored-ledger", "mirrored-table", "mirrored-readers"
PARTITIONS = 3
KEYS = 20  # the source overwrites each of them during a fault, so the mirror meets compaction gaps
TABLE_PRODUCER = 1 << 40
POLL_SECONDS = 0.1
SOURCE_SETTINGS = {**TEST_DEFAULTS, **SMALL, "loop.threads": 1, "commitlog.file.bytes": 1 << 20, "log.retention.ms": -1,
                   "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 500, "log.cleaner.backoff.ms": 500}


class Log(NamedTuple):
    start: int
    end: int
    batches: list[Any]
    committed: list[tuple[int, str, str | None]]  # offset, key and value of what read_committed delivers


def read_log(port: int, topic: str, index: int, start: int) -> Log | None:
    """One broker's replica from `start` on, or None while it responds with an error or has an open transaction."""
    offset, batches, committed = start, [], []
    while True:
        wanted = {"topic": topic, "partitions": [{"partition": index, "fetch_offset": offset, "partition_max_bytes": 1 << 24}]}
        try:
            response = call(port, "fetch", 11, {"replica_id": -1, "isolation_level": 1, "topics": [wanted]})["responses"][0]["partitions"][0]
        except (OSError, AssertionError):
            return None  # a broker with a bad disk closes its connections
        if response["error_code"] or response["last_stable_offset"] < response["high_watermark"]:
            return None
        fetched = Fetched(offset, response)
        if not fetched.batches:
            return Log(response["log_start_offset"], fetched.high, batches, committed) if offset >= fetched.high else None
        batches += fetched.batches
        committed += fetched.records
        offset = fetched.end


def table_record(offset: int) -> tuple[int, str, str | None]:
    return offset, f"key-{offset % KEYS}", None if offset % 7 == 0 else f"value-{offset}"


class MirroredSource:
    """run() writes until `stopped` is set. The ledger is trimmed after each check and the table is compacted, so neither grows."""

    def __init__(self, directory: pathlib.Path, seed: int, stopped: threading.Event) -> None:
        self.rounds = 0  # each is a transaction in the ledger, a record in the table, and a committed offset
        self._chance, self._trim_chance = random.Random(seed), random.Random(seed + 1)
        self._starts = [0] * PARTITIONS
        self._between_rounds, self._stopped = threading.Lock(), stopped
        self._broker = ClusterBroker(directory / "source", 1)
        self._broker.settings.update(SOURCE_SETTINGS)
        self.port = self._broker.port
        self._session = Session(self.port)
        self.cluster_settings = {"mirror.bootstrap.servers": self._broker.address, "mirror.refresh.interval.ms": 500, "default.replication.factor": 3}

    def start(self) -> None:
        self._broker.start()
        self._session.create(LEDGER, PARTITIONS, {"min.insync.replicas": 2})
        self._session.create(TABLE, 1, {**COMPACTED, "segment.ms": 200, "min.insync.replicas": 2})

    def close(self) -> None:
        self._session.close()
        self._broker.close()

    def kill_and_restart(self) -> None:
        assert self._broker.running, f"the source crashed:\n{self._broker.log()[-3000:]}"
        self._broker.kill()
        self._broker.start()

    def run(self) -> None:
        producer = Producer(self._session, "ledger")
        while not self._stopped.wait(0.1):
            with self._between_rounds:
                for number in range(self._chance.randint(1, 4)):
                    producer.send(LEDGER, f"{self.rounds}/{number}", self._chance.randrange(PARTITIONS))
                offset = send(self._session, TABLE, keyed(table_record(self.rounds)[1:], producer=TABLE_PRODUCER, epoch=0, sequence=self.rounds))
                assert offset == self.rounds, f"the source stored record {self.rounds} at offset {offset}"
                producer.end(self._chance.random() < 0.7)
                commit(self._session, GROUP, TABLE, self.rounds + 1)
                self.rounds += 1

    def check_replicas(self, ports: Sequence[int]) -> None:
        """Every replica must have the source's record at every offset, and the group its committed offset."""
        with self._between_rounds, contextlib.closing(Session(*ports)) as cluster:
            for index in range(PARTITIONS):
                end = self._check_ledger(ports, index)
                self._starts[index] = self._trim_chance.randint(self._starts[index], end)  # often inside a transaction
                trim(self._session, LEDGER, self._starts[index], index)
            for port in ports:
                self._check_table(port)
            wait_until(lambda: cluster.committed(GROUP, TABLE) == (self.rounds or -1), "the committed offset to be mirrored", poll_seconds=POLL_SECONDS)

    def _check_ledger(self, ports: Sequence[int], index: int) -> int:
        """Returns the end offset."""
        start = self._starts[index]
        expected = wait_until(lambda: read_log(self._broker.port, LEDGER, index, start), "the source's markers")
        assert expected is not None
        differing: dict[int, Log | None] = {}

        def are_equal() -> bool:
            differing.clear()
            differing.update({port: log for port in ports if (log := read_log(port, LEDGER, index, start)) != expected})
            return not differing

        try:
            wait_until(are_equal, f"the replicas of {LEDGER}-{index}", poll_seconds=POLL_SECONDS)
        except AssertionError as timeout:
            raise AssertionError(f"{timeout}: the source has {expected},\nbut these ports have {differing}\n{status(ports[0])}") from None
        return expected.end

    def _check_table(self, port: int) -> None:
        """Replicas are compacted independently, so each may have older records too."""
        def is_current() -> bool:
            if (log := read_log(port, TABLE, 0, 0)) is None:
                return False
            offsets = [offset for offset, _, _ in log.committed]
            assert log.committed == [table_record(offset) for offset in offsets], f"{TABLE} on port {port} has other records: {log.committed}"
            return log.end == self.rounds and offsets[-KEYS:] == list(range(self.rounds)[-KEYS:])

        try:
            wait_until(is_current, f"{TABLE} on port {port} to have the latest of {self.rounds} records", poll_seconds=POLL_SECONDS)
        except AssertionError as failure:
            raise AssertionError(f"{failure}: it has {read_log(port, TABLE, 0, 0)}\n{status(port)}") from None

    def promote(self, ports: Sequence[int]) -> None:
        """Call it once run() has returned. The cluster then continues the source's offsets."""
        self.check_replicas(ports)
        promoted = run("mirror", "promote", "--all", "--timeout", "50", "--bootstrap-server", f"127.0.0.1:{ports[0]}")
        assert promoted.returncode == 0, promoted.stderr
        for index in range(PARTITIONS):
            self._check_ledger(ports, index)
        with contextlib.closing(Session(*ports)) as cluster:
            # The source's producer id is new here, so its sequence starts again.
            offset = send(cluster, TABLE, keyed(("key", "local"), producer=TABLE_PRODUCER, epoch=0, sequence=0))
        assert offset == self.rounds, f"the first local record has offset {offset} instead of {self.rounds}"


def status(port: int) -> str:
    shown = run("mirror", "status", "--timeout", "10", "--bootstrap-server", f"127.0.0.1:{port}")
    return str(shown.stdout + shown.stderr)
