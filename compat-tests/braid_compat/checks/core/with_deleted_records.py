"""DeleteRecords together with producers, consumers and times. Kafka Streams sends it all the time, beside ordinary clients."""

from __future__ import annotations

import dataclasses

from braid_compat.checks.context import Context, NotSupported, errors_in
from braid_compat.checks.core.consuming import CONSUMING, expect_valid_position, fetch, filled_partition
from braid_compat.checks.core.fetch_session import SessionConsumer
from braid_compat.checks.core.idempotence import IDEMPOTENCE, Log, Producer
from braid_compat.checks.offsets import commit, expect_committed, new_group_id
from braid_compat.checks.partitions import (
    EARLIEST,
    LATEST,
    Partition,
    at_offsets,
    delete_records,
    expect_end,
    expect_log,
    fetch_body,
    list_offset,
    produce,
    some_records,
    write,
)
from braid_compat.checks.topics import create_topic
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import decode_batches, encode_batch, now_ms

APIS = ("delete_records",)


def trim(context: Context, partition: Partition, start: int) -> None:
    """Raises NotSupported if the broker refuses. DeleteRecords is optional, and the feature "record deletion" judges such a refusal."""
    if errors := errors_in(delete_records(context, {partition: start})):
        raise NotSupported(f"delete_records gets {errors[0]}")


def expect_log_start(context: Context, entry: Fields, start: int) -> None:
    context.require(entry.get("log_start_offset", -1) in (start, -1), "log_start_offset", entry.get("log_start_offset"), f"{start}, or -1 for unknown")


@IDEMPOTENCE.scenario("a producer continues after its records are deleted", "After DeleteRecords, an idempotent producer fails or writes duplicates.", APIS)
def producers(context: Context) -> None:
    log, producer, other = Log(context), Producer(context), Producer(context)
    for is_emptied in (False, True, True):
        log.expect_stored(sent := producer.batch(log, some_records(3)))
        log.expect_stored(other.batch(log, some_records(1)))
        expect_end(context, log.partition, len(log.records))
        trim(context, log.partition, start := len(log.records) - (not is_emptied))
        log.expect_duplicate(sent)
        for each in (producer, other):
            log.expect_stored(each.batch(log, some_records(2)))
        expect_log(context, log.partition, log.records[start:])


@CONSUMING.scenario("a search by time skips deleted records", "A consumer that seeks to a point in time lands before the partition's start.", APIS)
def times(context: Context) -> None:
    partition, base = (create_topic(context), 0), now_ms() - 60_000
    records = [dataclasses.replace(each, timestamp=base + 10 * number) for number, each in enumerate(some_records(12))]
    written = [each for at, codec in ((0, "none"), (4, "none"), (8, "gzip")) for each in write(context, partition, records[at:at + 4], codec)]
    expect_end(context, partition, len(written))
    for start in (4, 6, 10):  # between two batches, inside one, and inside a compressed one
        trim(context, partition, start)
        for _ in context.every_version("list_offsets"):
            for target, expected in ((0, written[start]), (written[start - 1].timestamp, written[start]), (written[start].timestamp + 1, written[start + 1])):
                found = list_offset(context, partition, target)
                context.expect("offset and timestamp", (found["offset"], found["timestamp"]), (expected.offset, expected.timestamp))
    trim(context, partition, len(written))
    offset = list_offset(context, partition, base)["offset"]
    context.require(offset in (-1, len(written)), "offset in a partition without records", offset, "none, or the end")


@CONSUMING.scenario("a consumer behind deleted records can reset its position",
                    "After DeleteRecords, a consumer that is behind hangs, gets deleted records, loses its committed offset, or cannot commit.", APIS)
def lagging_consumer(context: Context) -> None:
    (partition, written), group = filled_partition(context), new_group_id(context)
    commit(context, group, {partition: 2})
    consumer = SessionConsumer(context, {partition: 2})
    consumer.expect({partition: written[2:]})
    trim(context, partition, 6)
    delete_records(context, {partition: 3})  # a late request may be refused, but must not bring records back
    for position in (2, 5):  # the one that the session already has, and a new one
        consumer.positions[partition] = position
        consumer.expect_error(partition, "OFFSET_OUT_OF_RANGE")
    consumer.close()
    expect_committed(context, group, {partition: 2})
    commit(context, group, {partition: 4})  # it had fetched these records before they were deleted
    expect_committed(context, group, {partition: 4})
    for _ in context.every_version("fetch", "list_offsets"):
        context.expect_error(context.call("fetch", **fetch_body({partition: 5})), "OFFSET_OUT_OF_RANGE")
        for committed in (False, True):
            context.expect("the earliest offset", list_offset(context, partition, EARLIEST, committed)["offset"], 6)
            expect_log(context, partition, written[6:], committed)
        expect_log_start(context, fetch(context, partition, 6), 6)


@CONSUMING.scenario("an emptied partition keeps its end", "After all records are deleted, consumers reset their position or offsets are used twice.", APIS)
def emptied(context: Context) -> None:
    partition, written = filled_partition(context)
    end, consumer = len(written), SessionConsumer(context, {partition: 0})
    epoch = decode_batches(fetch(context, partition, end - 1)["records"])[-1].leader_epoch
    consumer.expect({partition: written})
    consumer.expect({})
    trim(context, partition, LATEST)

    def learns_the_start() -> None:
        consumer.expect({})
        expect_log_start(context, consumer.reported[partition], end)

    context.eventually(learns_the_start)
    for _ in context.every_version("fetch", "list_offsets"):
        for committed in (False, True):
            context.expect("the earliest and the latest offset", [list_offset(context, partition, at, committed)["offset"] for at in (EARLIEST, LATEST)],
                           [end, end])
            context.expect("high_watermark", fetch(context, partition, end, committed, max_wait_ms=0)["high_watermark"], end)
    if context.cluster.shared_versions("offset_for_leader_epoch"):
        expect_valid_position(context, partition, epoch, end)
    result = produce(context, partition, encode_batch(records := some_records(1)))
    context.expect("errors and base_offset", (errors_in(result), result["base_offset"]), ([], end))
    expect_log_start(context, result, end)
    consumer.expect({partition: at_offsets(records, end)})
    consumer.close()
