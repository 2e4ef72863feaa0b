"""Writing to partitions and reading them, as producers and consumers do."""

from __future__ import annotations

import dataclasses
import itertools
from collections.abc import Mapping, Sequence

from braid_compat.checks.context import Context, Failure
from braid_compat.client.routing import polls
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import ABORT_KEY, CONTROL, TRANSACTIONAL, Record, decode_batches, encode_batch

Partition = tuple[str, int]
EARLIEST, LATEST = -2, -1
PARTITION_BYTES, FETCH_BYTES, FETCH_WAIT_MS = 1 << 20, 50 << 20, 500  # the defaults of Kafka's consumer
_numbers = itertools.count()


def some_records(count: int) -> list[Record]:
    """No two records of a run are equal."""
    return [Record(b"key-%d" % number, b"value-%d" % number) for number in itertools.islice(_numbers, count)]


def produce_body(context: Context, batches: Mapping[Partition, bytes], acks: int = -1, transactional_id: str | None = None) -> Fields:
    topics = [{"name": name, "partition_data": [{"index": index, "records": batch} for (topic, index), batch in batches.items() if topic == name]}
              for name in dict.fromkeys(topic for topic, _ in batches)]
    return {"transactional_id": transactional_id, "acks": acks, "timeout_ms": int(context.cluster.timeout * 1000), "topic_data": topics}


def write(context: Context, partition: Partition, records: Sequence[Record], codec: str = "none") -> list[Record]:
    """Writes one batch with acks=all, and returns the records with their acknowledged offsets."""
    response = context.ok("produce", **produce_body(context, {partition: encode_batch(records, codec)}))
    return at_offsets(records, partitions_of("produce", response)[partition]["base_offset"])


def at_offsets(records: Sequence[Record], first: int) -> list[Record]:
    return [dataclasses.replace(record, offset=offset) for offset, record in enumerate(records, first)]


def list_offset(context: Context, partition: Partition, timestamp: int = LATEST, committed: bool = False) -> Fields:
    """The partition's entry in the response."""
    topics = [{"name": partition[0], "partitions": [{"partition_index": partition[1], "timestamp": timestamp}]}]
    response = context.ok("list_offsets", replica_id=-1, isolation_level=int(committed), topics=topics, timeout_ms=int(context.cluster.timeout * 1000))
    return partitions_of("list_offsets", response)[partition]


def fetch_body(offsets: Mapping[Partition, int], committed: bool = False, partition_bytes: int = PARTITION_BYTES, **others: int) -> Fields:
    topics = [{"topic": name, "partitions": [{"partition": index, "fetch_offset": offset, "partition_max_bytes": partition_bytes}
                                             for (topic, index), offset in offsets.items() if topic == name]}
              for name in dict.fromkeys(topic for topic, _ in offsets)]
    return {"replica_id": -1, "max_wait_ms": FETCH_WAIT_MS, "min_bytes": 1, "max_bytes": FETCH_BYTES, "isolation_level": int(committed), "topics": topics,
            **others}


def consumed(fetched: Fields, position: int, committed: bool = False) -> tuple[list[Record], int]:
    """The records that a consumer at `position` delivers from one partition of a Fetch response, and its next position."""
    aborted = sorted((each["first_offset"], each["producer_id"]) for each in fetched["aborted_transactions"] or []) if committed else []
    aborting: set[int] = set()
    records, end = [], position
    for batch in decode_batches(fetched["records"]):
        while aborted and aborted[0][0] <= batch.last_offset:
            aborting.add(aborted.pop(0)[1])
        if batch.attributes & CONTROL:
            if batch.records and batch.records[0].key == ABORT_KEY:
                aborting.discard(batch.producer_id)
        elif not (batch.attributes & TRANSACTIONAL and batch.producer_id in aborting):
            records += [record for record in batch.records if record.offset >= position]
        end = max(end, batch.last_offset + 1)
    return records, end


def read(context: Context, partition: Partition, first: int = 0, end: int | None = None, committed: bool = False, **fetch: int) -> list[Record]:
    """What a consumer gets from `first` until its position has reached `end`, and the end that the responses report.
    Give `end` where acknowledged records may not be readable yet. `fetch` has further arguments of fetch_body()."""
    records: list[Record] = []
    position = first
    for _ in polls(context.cluster.timeout):
        while True:
            wait = {} if position < (end or 0) else {"max_wait_ms": 0}
            fetched = partitions_of("fetch", context.ok("fetch", **fetch_body({partition: position}, committed, **(wait | fetch))))[partition]
            before = position
            new, position = consumed(fetched, position, committed)
            records += new
            goal = max(end or 0, fetched["last_stable_offset" if committed else "high_watermark"])
            if position >= goal:
                return records
            if position == before:
                break
    raise Failure("the consumer's position", position, goal)


def expect_records(context: Context, actual: Sequence[Record], expected: Sequence[Record]) -> None:
    """Names the first field that differs."""
    context.expect("offsets of the records", [each.offset for each in actual], [each.offset for each in expected])
    for read_back, written in zip(actual, expected):
        for field in ("key", "value", "headers", "timestamp"):
            context.expect(f"{field} of the record at offset {written.offset}", getattr(read_back, field), getattr(written, field))
