"""Requests that cover every partition of many topics. They are packed by hand, because the schema codec takes seconds for 100,000 partitions."""

import struct
import threading
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Self

from harness import quiet_topics
from harness.admin_calls import array, create_topics, request, string, topic_errors
from harness.records_on_the_wire import produce_error, produce_request, record_batch
from harness.server_process import HOST
from harness.wire import Client

Partitions = Mapping[str, Sequence[int]]
Results = dict[tuple[str, int], tuple[int, int]]  # the error code and the offset of each partition

PARTITIONS_PER_REQUEST = 1000
TIMEOUT = struct.pack(">i", 60_000)


def create_all(client: Client, counts: Mapping[str, int], replicas: int = 1) -> None:
    errors = topic_errors(client.round_trip(create_topics(counts, replicas)))
    assert not any(errors), f"creating topics: errors {set(errors)}"


def delete_all(client: Client, names: Sequence[str]) -> None:
    response = client.round_trip(request(20, 1, array(map(string, names)) + TIMEOUT))
    assert response.endswith(array(string(name) + b"\0\0" for name in names)), "deleting topics"


def _portions(partitions: Partitions) -> Iterator[dict[str, list[int]]]:
    pairs = [(name, index) for name, indexes in partitions.items() for index in indexes]
    for begin in range(0, len(pairs), PARTITIONS_PER_REQUEST):
        portion: dict[str, list[int]] = {}
        for name, index in pairs[begin:begin + PARTITIONS_PER_REQUEST]:
            portion.setdefault(name, []).append(index)
        yield portion


def _sweep(client: Client, partitions: Partitions, head: tuple[int, int, bytes], fields: bytes, result: struct.Struct) -> Results:
    """`head` has the API key, the version and the fields before the topics. `fields` follow each partition's index."""
    results: Results = {}
    for portion in _portions(partitions):
        topics = array(string(name) + array(struct.pack(">i", index) + fields for index in indexes) for name, indexes in portion.items())
        response = client.round_trip(request(head[0], head[1], head[2] + topics))
        position = 8
        for _ in portion:
            end = position + 2 + struct.unpack_from(">h", response, position)[0]
            name, position = response[position + 2:end].decode(), end + 4
            for _ in portion[name]:
                index, error, *offset = result.unpack_from(response, position)
                results[name, index] = error, offset[0] if offset else -1
                position += result.size
    return results


def produce_to_all(client: Client, partitions: Partitions, batch: bytes) -> Results:
    """Appends the batch to each partition with acks=all."""
    head = 0, 3, struct.pack(">hh", -1, -1) + TIMEOUT
    return _sweep(client, partitions, head, struct.pack(">i", len(batch)) + batch, struct.Struct(">ihq8x"))


def end_offsets(client: Client, partitions: Partitions) -> Results:
    return _sweep(client, partitions, (2, 1, struct.pack(">i", -1)), struct.pack(">q", -1), struct.Struct(">ih8xq"))


def commit_all(client: Client, group: str, partitions: Partitions, offset: int) -> dict[tuple[str, int], int]:
    """Commits without membership, and returns the error codes."""
    head = 8, 2, string(group) + struct.pack(">ihq", -1, 0, -1)
    return {key: error for key, (error, _) in _sweep(client, partitions, head, struct.pack(">qh", offset, 0), struct.Struct(">ih")).items()}


def all_metadata(client: Client) -> bytes:
    return bytes(client.round_trip(request(3, 1, struct.pack(">i", -1))))


def partition_counts(response: bytes) -> dict[str, int]:
    """By topic, from the response of all_metadata()."""
    def int32(at: int) -> int:
        return int.from_bytes(response[at:at + 4], signed=True)

    def string_end(at: int) -> int:
        return at + 2 + max(0, int.from_bytes(response[at:at + 2], signed=True))

    position, counts = 8, {}
    for _ in range(int32(4)):  # each broker's id, host, port and rack
        position = string_end(string_end(position + 4) + 4)
    position += 8  # the controller's id and the number of topics
    while position < len(response):
        end = string_end(position + 2)
        count = counts[response[position + 4:end].decode()] = int32(end + 1)
        position = end + 5
        for _ in range(count):
            position += 14 + 4 * int32(position + 10)
            position += 4 + 4 * int32(position)
    return counts


def own_topics(port: int, host: str = HOST) -> dict[str, int] | None:
    """The partition counts of all but the quiet topics, for requests that would otherwise list all. None if there are no quiet topics."""
    if not quiet_topics.COUNT:
        return None
    with Client(port, host) as client:
        return {name: count for name, count in partition_counts(all_metadata(client)).items() if not name.startswith(quiet_topics.PREFIX)}


def own_partitions(port: int, host: str = HOST) -> list[dict[str, object]] | None:
    """The same as the field `topics` of DescribeLogDirs."""
    counts = own_topics(port, host)
    return None if counts is None else [{"topic": name, "partitions": list(range(count))} for name, count in counts.items()]


def leaders(response: bytes, topics: Iterable[str]) -> dict[int, dict[str, list[int]]]:
    """The partitions of these topics by their leader, from the response of all_metadata()."""
    led: dict[int, dict[str, list[int]]] = {}
    position = 0
    for name in sorted(topics):  # as the broker lists them
        position = response.index(string(name) + b"\0", position) + len(string(name)) + 5
        for _ in range(struct.unpack_from(">i", response, position - 4)[0]):
            index, leader, replica_count = struct.unpack_from(">2xiii", response, position)
            position += 14 + 4 * replica_count
            position += 4 + 4 * struct.unpack_from(">i", response, position)[0]
            led.setdefault(leader, {}).setdefault(name, []).append(index)
    return led


class WriteProbe:
    """Appends a record to partition 0 every few milliseconds, on a thread of its own, and measures the longest wait."""

    def __init__(self, port: int, topic: str) -> None:
        self.longest_seconds, self.errors = 0.0, list[int]()
        self._client, self._request = Client(port), produce_request(topic, 0, record_batch(timestamp=int(time.time() * 1000)))
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run)

    def _run(self) -> None:
        while not self.errors or not self._stopping.wait(0.003):
            begin = time.monotonic()
            self.errors.append(produce_error(self._client.round_trip(self._request))[0])
            self.longest_seconds = max(self.longest_seconds, time.monotonic() - begin)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        self._thread.join()
        self._client.close()
