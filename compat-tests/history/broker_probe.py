"""A client that believes one broker. Real clients leave a broker that was cut off; this one keeps using it, which makes logs diverge."""

import contextlib
import itertools
import threading
import time
from collections.abc import Mapping

from contents import record
from frames_calls import batch, records
from harness.schema_client import Fields, call
from harness.wire import Client
from history import outcome
from recorder import Recorder

Partition = tuple[str, int]

INTERVAL_SECONDS = 0.25
PRODUCE_TIMEOUT_MS = 400
TAIL_RECORDS = 2


def by_topic(partitions: Mapping[Partition, Fields], name_field: str, list_field: str) -> list[Fields]:
    return [{name_field: topic, list_field: [partitions[key] for key in keys]} for topic, keys in itertools.groupby(sorted(partitions), lambda key: key[0])]


def describe(target: Client | int, topics: list[str]) -> dict[Partition, Fields]:
    response = call(target, "metadata", 7, {"topics": [{"name": topic} for topic in topics], "allow_auto_topic_creation": False})
    return {(topic["name"], each["partition_index"]): each for topic in response["topics"] for each in topic["partitions"]}


def fetch(target: Client | int, offsets: Mapping[Partition, int]) -> dict[Partition, Fields]:
    """The responses without an error, with their records decoded. Followers respond too."""
    wanted = {key: {"partition": key[1], "fetch_offset": offset, "partition_max_bytes": 1 << 24} for key, offset in offsets.items()}
    response = call(target, "fetch", 11, {"topics": by_topic(wanted, "topic", "partitions")})
    found = {(topic["topic"], each["partition_index"]): each for topic in response["responses"] for each in topic["partitions"] if not each["error_code"]}
    return {key: each | {"records": [pair for pair in records(each["records"]) if pair[0] >= offsets[key]]} for key, each in found.items()}


class Observations:
    """What the probes of a cluster have seen together."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.latest: dict[Partition, tuple[int, int]] = {}  # the highest leader epoch, and its latest offset
        self.acknowledged_since: dict[Partition, float] = {}  # when the last acknowledged record was sent
        self.regressions: list[tuple[str, str]] = []  # a topic, and how its latest offset fell (KIP-207)


class BrokerProbe:
    """Writes to, and reads the tail of, each partition that its broker claims to lead. It never repeats a record."""

    def __init__(self, broker_id: int, port: int, recorders: Mapping[str, Recorder], seen: Observations) -> None:
        self.broker_id, self.port, self.recorders, self.seen = broker_id, port, recorders, seen
        self.name = f"probe-{broker_id}"
        self.numbers = itertools.count()
        self.begin_ms = int(time.time() * 1000)

    def run(self, stopped: threading.Event) -> None:
        while not stopped.wait(INTERVAL_SECONDS):
            with contextlib.suppress(OSError, AssertionError), Client(self.port) as client:  # Client asserts that the connection stays open
                while not stopped.wait(INTERVAL_SECONDS):
                    epochs = {key: each["leader_epoch"] for key, each in describe(client, list(self.recorders)).items() if each["leader_id"] == self.broker_id}
                    if epochs:
                        self._read(client, self._list_latest(client, epochs))
                        self._write(client, list(epochs))

    def _write(self, client: Client, partitions: list[Partition]) -> None:
        since, numbers, data = time.monotonic(), {key: next(self.numbers) for key in partitions}, {}
        for (topic, index), number in numbers.items():
            made = record(self.name, number, self.begin_ms)
            self.recorders[topic].say(proc=self.name, f="send", op=number, type="invoke", k=index, v=made)
            data[topic, index] = {"index": index, "records": batch(made)}
        response = call(client, "produce", 7, {"acks": -1, "timeout_ms": PRODUCE_TIMEOUT_MS, "topic_data": by_topic(data, "name", "partition_data")})
        for result in response["responses"]:
            for each in result["partition_responses"]:
                key, error = (result["name"], each["index"]), each["error_code"]
                self.recorders[key[0]].say(proc=self.name, f="send", op=numbers[key], type=outcome(error), offset=None if error else each["base_offset"],
                                           err=error)
                if not error:
                    self.seen.acknowledged_since[key] = since

    def _list_latest(self, client: Client, epochs: Mapping[Partition, int]) -> dict[Partition, int]:
        before = self.seen.latest.copy()
        wanted = {key: {"partition_index": key[1], "current_leader_epoch": epoch, "timestamp": -1} for key, epoch in epochs.items()}
        response = call(client, "list_offsets", 5, {"replica_id": -1, "topics": by_topic(wanted, "name", "partitions")})
        offsets = {(topic["name"], each["partition_index"]): each["offset"]
                   for topic in response["topics"] for each in topic["partitions"] if not each["error_code"]}
        with self.seen.lock:
            for key, offset in offsets.items():
                old_epoch, old_offset = before.get(key, (0, 0))
                if epochs[key] >= old_epoch and offset < old_offset:
                    self.seen.regressions.append((key[0], f"the latest offset of {key} fell from {old_offset} to {offset} in epoch {epochs[key]}"))
                self.seen.latest[key] = max(self.seen.latest.get(key, (0, 0)), (epochs[key], offset))
        return offsets

    def _read(self, client: Client, ends: Mapping[Partition, int]) -> None:
        since, offsets = time.monotonic(), {key: max(end - TAIL_RECORDS, 0) for key, end in ends.items()}
        for (topic, index), found in fetch(client, offsets).items():
            self.recorders[topic].say(proc=self.name, f="assign", k=index, offset=offsets[topic, index])
            self.recorders[topic].say(proc=self.name, f="poll", type="ok", k=index, v=found["records"], since=since)
