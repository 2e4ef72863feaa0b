"""Starts sources and mirrors in tests, and compares their logs."""

import contextlib
import json
import pathlib
import subprocess
import tempfile
import unittest
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from braid_compat.protocol.batch_encoding import varint
from braid_compat.strict.odd_batches import batch, record
from harness import records_on_the_wire
from harness.broker import TEST_DEFAULTS, run
from harness.cluster import ClusterBroker
from harness.server_process import wait_until
from harness.share_calls import GROUP_RESOURCE, progress
from harness.transaction_calls import GROUP, Session, sized

SMALL = {"offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
QUICK = {"mirror.refresh.interval.ms": 100}
CLEANS = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50, "log.cleaner.backoff.ms": 50}
COMPACTED = {"cleanup.policy": "compact", "segment.ms": 50, "min.cleanable.dirty.ratio": 0}
EARLIEST = -2
DYNAMIC_GROUP_CONFIG = 8


def keyed(*pairs: tuple[str, str | None], tag: str | None = None, **fields: Any) -> bytes:
    """A batch with these keys and values."""
    headers = varint(1) + sized("tag") + sized(tag) if tag else varint(0)
    return bytes(batch(b"".join(record(delta, sized(key), sized(value), headers) for delta, (key, value) in enumerate(pairs)), len(pairs), **fields))


def send(session: Session, topic: str, records: bytes, partition: int = 0) -> int:
    """Returns the offset."""
    data = [{"name": topic, "partition_data": [{"index": partition, "records": records}]}]
    response = session.call((topic, partition), "produce", 9, acks=-1, timeout_ms=30_000, topic_data=data)
    return int(response["responses"][0]["partition_responses"][0]["base_offset"])


def trim(session: Session, topic: str, before: int, partition: int = 0) -> None:
    session.call((topic, partition), "delete_records", 1, timeout_ms=30_000,
                 topics=[{"name": topic, "partitions": [{"partition_index": partition, "offset": before}]}])


def commit(session: Session, group: str, topic: str, offset: int, partition: int = 0, metadata: str = "") -> None:
    one = {"partition_index": partition, "committed_offset": offset, "committed_leader_epoch": 7, "committed_metadata": metadata}
    session.call((GROUP, group), "offset_commit", 8, group_id=group, topics=[{"name": topic, "partitions": [one]}])


def group_configs(session: Session, group: str) -> dict[str, str]:
    resource = {"resource_type": GROUP_RESOURCE, "resource_name": group, "configuration_keys": None}
    described = session.call(None, "describe_configs", 4, resources=[resource])["results"][0]["configs"]
    return {each["name"]: each["value"] for each in described if each["config_source"] == DYNAMIC_GROUP_CONFIG}


def starts(session: Session, group: str) -> dict[tuple[str, int], int]:
    """The start offsets of a share group."""
    return {place: start for place, (start, _) in progress(session, group).items()}


def offset_at(session: Session, topic: str, partition: int = 0, timestamp: int = -1) -> int:
    wanted = {"name": topic, "partitions": [{"partition_index": partition, "timestamp": timestamp}]}
    return int(session.call((topic, partition), "list_offsets", 5, replica_id=-1, topics=[wanted])["topics"][0]["partitions"][0]["offset"])


def stored_batches(session: Session, topic: str, partition: int = 0) -> Iterator[bytes]:
    """All batches without their leader epoch, less those that only cover removed offsets."""
    offset, end = offset_at(session, topic, partition, EARLIEST), offset_at(session, topic, partition)
    wanted = {"partition": partition, "partition_max_bytes": 1 << 22}

    def fetch() -> Any:
        response = session.call((topic, partition), "fetch", 10, topics=[{"topic": topic, "partitions": [{**wanted, "fetch_offset": offset}]}])
        return response["responses"][0]["partitions"][0]["records"]

    while offset < end:
        for each in records_on_the_wire.stored_batches(wait_until(fetch, f"records of {topic}-{partition} at {offset}")):
            if each.count > 0 or each.producer >= 0:
                yield each.data[:12] + each.data[16:]
            offset = each.end


def bounds(session: Session, topic: str, partition: int = 0) -> tuple[int, int]:
    return offset_at(session, topic, partition, EARLIEST), offset_at(session, topic, partition)


class MirrorCase(unittest.TestCase):
    address = ""  # of the mirror

    def session(self, *ports: int) -> Session:
        return self.enterContext(contextlib.closing(Session(*ports)))

    def broker(self, settings: Mapping[str, object] | None = None) -> ClusterBroker:
        """A single broker that keeps its ports across restarts."""
        broker = ClusterBroker(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))) / "data", 1)
        broker.settings.update({**TEST_DEFAULTS, **SMALL, **(settings or {})})
        self.addCleanup(broker.close)
        broker.start()
        return broker

    def mirror_of(self, source: str, settings: Mapping[str, object] | None = None) -> ClusterBroker:
        broker = self.broker({"mirror.bootstrap.servers": source, **QUICK, **(settings or {})})
        self.address = broker.address
        return broker

    def attempt(self, *words: str) -> subprocess.CompletedProcess[str]:
        done: subprocess.CompletedProcess[str] = run("mirror", *words, "--bootstrap-server", self.address, "--format", "json")
        return done

    def command(self, *words: str) -> Any:
        done = self.attempt(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def assert_refused(self, message: str, *words: str) -> None:
        done = self.attempt(*words)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertRegex(done.stderr, message)

    def await_status(self, topic: str, condition: Callable[[Any], object]) -> Any:
        """Returns the topic's row."""
        rows: list[Any] = []

        def holds() -> bool:
            rows[:] = [row for row in self.command("status")["topics"] if row["topic"] == topic]
            return bool(rows and condition(rows[0]))

        try:
            wait_until(holds, f"the status of {topic}")
        except AssertionError as timeout:
            self.fail(f"{timeout}: {rows}")
        return rows[0]

    def await_cause(self, topic: str, cause: str) -> Any:
        return self.await_status(topic, lambda row: row["error"] and row["error"]["cause"] == cause)

    def await_copy(self, source: Session, mirror: Session, topic: str, partitions: int = 1) -> None:
        """Waits until the logs have the source's bounds."""
        self.await_status(topic, lambda row: row["partitions"] == partitions and
                          all(bounds(source, topic, index) == bounds(mirror, topic, index) for index in range(partitions)))

    def assert_same(self, source: Session, mirror: Session, topic: str, partitions: int = 1) -> None:
        self.await_copy(source, mirror, topic, partitions)
        for index in range(partitions):
            self.assertEqual(list(stored_batches(mirror, topic, index)), list(stored_batches(source, topic, index)), f"{topic}-{index}")
