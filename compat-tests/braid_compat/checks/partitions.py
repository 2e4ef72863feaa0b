"""Writing to partitions and reading them, as producers and consumers do."""

from __future__ import annotations

import dataclasses
import itertools
from collections.abc import Mapping, Sequence
from typing import TypeVar

from braid_compat.checks.context import Context, Failure
from braid_compat.client.routing import polls
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import ABORT_KEY, CONTROL, TRANSACTIONAL, Record, decode_batches, encode_batch

Partition = tuple[str, int]
Entry = TypeVar("Entry")
EARLIEST, LATEST = -2, -1
PARTITION_BYTES, FETCH_BYTES, FETCH_WAIT_MS = 1 << 20, 50 << 20, 500  # the defaults of Kafka's consumer
FETCHES_MAX = 10_000  # for one read; no scenario writes that many batches
_numbers = itertools.count()


def some_records(count: int) -> list[Record]:
    """No two records of a run are equal."""
    return [Record(b"key-%d" % number, b"value-%d" % number) for number in itertools.islice(_numbers, count)]


def by_topic(entries: Mapping[Partition, Entry]) -> dict[str, list[tuple[int, Entry]]]:
    """The indexes and entries of each topic, as requests nest them."""
    topics: dict[str, list[tuple[int, Entry]]] = {}
    for (topic, index), entry in entries.items():
        topics.setdefault(topic, []).append((index, entry))
    return topics


def produce_body(context: Context, batches: Mapping[Partition, bytes], acks: int = -1, transactional_id: str | None = None) -> Fields:
    topics = [{"name": name, "partition_data": [{"index": index, "records": batch} for index, batch in own]} for name, own in by_topic(batches).items()]
    return {"transactional_id": transactional_id, "acks": acks, "timeout_ms": context.timeout_ms, "topic_data": topics}


def produce(context: Context, partition: Partition, batch: bytes, acks: int = -1, connection: str | None = None) -> Fields:
    """The partition's entry in the response, which may have an error."""
    return partitions_of("produce", context.call("produce", connection=connection, **produce_body(context, {partition: batch}, acks)))[partition]


def write(context: Context, partition: Partition, records: Sequence[Record], codec: str = "none") -> list[Record]:
    """Writes one batch with acks=all, and returns the records with their acknowledged offsets."""
    response = context.ok("produce", **produce_body(context, {partition: encode_batch(records, codec)}))
    return at_offsets(records, partitions_of("produce", response)[partition]["base_offset"])


def write_each(context: Context, records: Mapping[Partition, Sequence[Record]]) -> dict[Partition, list[Record]]:
    """As write(), with one request for each leader."""
    response = context.ok("produce", **produce_body(context, {partition: encode_batch(own) for partition, own in records.items()}))
    return {partition: at_offsets(own, partitions_of("produce", response)[partition]["base_offset"]) for partition, own in records.items()}


def at_offsets(records: Sequence[Record], first: int) -> list[Record]:
    return [dataclasses.replace(record, offset=offset) for offset, record in enumerate(records, first)]


def list_offsets(context: Context, timestamps: Mapping[Partition, int], committed: bool = False, leader_epoch: int = -1) -> dict[Partition, Fields]:
    topics = [{"name": name, "partitions": [{"partition_index": index, "timestamp": time, "current_leader_epoch": leader_epoch} for index, time in own]}
              for name, own in by_topic(timestamps).items()]
    response = context.ok("list_offsets", replica_id=-1, isolation_level=int(committed), topics=topics, timeout_ms=context.timeout_ms)
    return partitions_of("list_offsets", response)


def list_offset(context: Context, partition: Partition, timestamp: int = LATEST, committed: bool = False) -> Fields:
    """The partition's entry in the response."""
    return list_offsets(context, {partition: timestamp}, committed)[partition]


def expect_end(context: Context, partition: Partition, end: int) -> None:
    """It waits, because acknowledged records may become readable a little later."""
    context.eventually(lambda: context.expect("the latest offset", list_offset(context, partition)["offset"], end))


def delete_records(context: Context, offsets: Mapping[Partition, int]) -> Fields:
    """The response, which may have errors."""
    topics = [{"name": name, "partitions": [{"partition_index": index, "offset": offset} for index, offset in own]} for name, own in by_topic(offsets).items()]
    return context.call("delete_records", topics=topics, timeout_ms=context.timeout_ms)


def fetch_body(offsets: Mapping[Partition, int], committed: bool = False, partition_bytes: int = PARTITION_BYTES, leader_epoch: int = -1,
               **others: int) -> Fields:
    common = {"partition_max_bytes": partition_bytes, "current_leader_epoch": leader_epoch}
    topics = [{"topic": name, "partitions": [{"partition": index, "fetch_offset": offset, **common} for index, offset in own]}
              for name, own in by_topic(offsets).items()]
    return {"replica_id": -1, "max_wait_ms": FETCH_WAIT_MS, "min_bytes": 1, "max_bytes": FETCH_BYTES, "isolation_level": int(committed), "topics": topics,
            **others}


def fetch_each(context: Context, offsets: Mapping[Partition, int], committed: bool = False, **others: int) -> dict[Partition, Fields]:
    """The entries of all these partitions. A broker that enforces a quota responds without any, and is asked again."""
    results: dict[Partition, Fields] = {}
    for _ in polls(context.cluster.timeout):
        missing = {partition: offset for partition, offset in offsets.items() if partition not in results}
        results |= partitions_of("fetch", context.ok("fetch", **fetch_body(missing, committed, **others)))
        if not _only_whole_brokers_are_missing(context, set(offsets) - set(results), set(results)):
            break
    context.expect("partitions", set(results), set(offsets))
    return results


def _only_whole_brokers_are_missing(context: Context, missing: set[Partition], present: set[Partition]) -> bool:
    return bool(missing) and {leader_of(context, each) for each in missing}.isdisjoint(leader_of(context, each) for each in present)


def leader_of(context: Context, partition: Partition) -> int:
    return context.client.topic(partition[0]).leaders[partition[1]]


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
    return read_each(context, {partition: (first, end or 0)}, committed, **fetch)[partition]


def read_each(context: Context, spans: Mapping[Partition, tuple[int, int]], committed: bool = False, **fetch: int) -> dict[Partition, list[Record]]:
    """As read() for the first offset and the end of each partition. Like a consumer's, every request names them all."""
    records: dict[Partition, list[Record]] = {partition: [] for partition in spans}
    positions = {partition: first for partition, (first, _) in spans.items()}
    goals = {partition: end for partition, (_, end) in spans.items()}
    request_count = 0
    for _ in polls(context.cluster.timeout):
        before = None
        while positions != before and request_count < FETCHES_MAX:
            before, request_count = dict(positions), request_count + 1
            wait = {} if all(position < goals[partition] for partition, position in positions.items()) else {"max_wait_ms": 0}
            for partition, fetched in fetch_each(context, positions, committed, **(wait | fetch)).items():
                new, positions[partition] = consumed(fetched, positions[partition], committed)
                records[partition] += new
                goals[partition] = max(spans[partition][1], fetched["last_stable_offset" if committed else "high_watermark"])
            if not (behind := [partition for partition in spans if positions[partition] < goals[partition]]):
                return records
    raise Failure("the consumer's position", positions[behind[0]], goals[behind[0]])


def expect_records(context: Context, actual: Sequence[Record], expected: Sequence[Record]) -> None:
    """Names the first field that differs."""
    for read_back, written in zip(actual, expected):
        for field in ("offset", "key", "value", "headers", "timestamp") if read_back != written else ():
            context.expect(f"{field} of the record written at offset {written.offset}", getattr(read_back, field), getattr(written, field))
    context.expect("number of records", len(actual), len(expected))


def expect_log(context: Context, partition: Partition, written: Sequence[Record], committed: bool = False, **fetch: int) -> None:
    """A consumer that begins at the first of these records must get them all, and no other."""
    expect_logs(context, {partition: written}, committed, **fetch)


def expect_logs(context: Context, written: Mapping[Partition, Sequence[Record]], committed: bool = False, **fetch: int) -> None:
    """As expect_log(), with the partitions in the same requests."""
    spans = {partition: (own[0].offset, own[-1].offset + 1) for partition, own in written.items()}
    for partition, records in read_each(context, spans, committed, **fetch).items():
        expect_records(context, records, written[partition])
