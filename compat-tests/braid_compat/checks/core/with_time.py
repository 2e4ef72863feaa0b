"""Times and sequence numbers that do not simply grow."""

from __future__ import annotations

from braid_compat.checks.context import Context, errors_in
from braid_compat.checks.core.consuming import CONSUMING, MAX_TIMESTAMP, MAX_TIMESTAMP_VERSION
from braid_compat.checks.core.idempotence import IDEMPOTENCE, Log, Producer
from braid_compat.checks.core.samples import DAY_MS, noise
from braid_compat.checks.partitions import Partition, at_offsets, expect_end, expect_log, list_offset, produce, some_records, write
from braid_compat.checks.topics import create_topic
from braid_compat.protocol.records import Record, encode_batch, now_ms

INDEXED_BYTES = 40_000  # a batch of this size gets an entry of its own in a sparse time index
SEQUENCES = 1 << 31


def expect_searches(context: Context, partition: Partition, written: list[Record]) -> None:
    """The result is the first record, in the order of offsets, that is not older than the target."""
    expect_end(context, partition, len(written))
    for target in sorted({each.timestamp + delta for each in written for delta in (0, 1)}):
        found = list_offset(context, partition, target)
        expected = next(((each.offset, each.timestamp) for each in written if each.timestamp >= target), (-1, found["timestamp"]))
        context.expect("offset and timestamp", (found["offset"], found["timestamp"]), expected)


@CONSUMING.scenario("a search by time copes with late batches", "With late events or several producers, a reset to a point in time skips records.")
def late_batches(context: Context) -> None:
    partition, now = (create_topic(context), 0), now_ms()
    ages = ((50_000,), (40 * DAY_MS, 400 * DAY_MS), (45_000, 30_000, 48_000), (40_000,), (10_000,), (60_000, 20_000))
    written = [record for own in ages for record in write(context, partition, [Record(None, noise(INDEXED_BYTES), timestamp=now - age) for age in own])]
    expect_searches(context, partition, written)
    if context.client.version_of("list_offsets") >= MAX_TIMESTAMP_VERSION:
        found, newest = list_offset(context, partition, MAX_TIMESTAMP), max(written, key=lambda each: each.timestamp)
        context.expect("offset and timestamp", (found["offset"], found["timestamp"]), (newest.offset, newest.timestamp))


@CONSUMING.scenario("a search by time finds batches without a maximum timestamp",
                    "A reset to a point in time skips the records of clients that leave this field unset, such as older versions of Sarama.")
def unset_maximum(context: Context) -> None:
    partition, base = (create_topic(context), 0), now_ms() - 60_000
    written: list[Record] = []
    for codec in ("none", "gzip"):
        records = [Record(None, b"", timestamp=base + 10 * (len(written) + number)) for number in range(3)]
        context.expect("errors", errors_in(produce(context, partition, encode_batch(records, codec, max_timestamp=-1))), [])
        written += at_offsets(records, len(written))
    expect_log(context, partition, written)
    expect_searches(context, partition, written)


@IDEMPOTENCE.scenario("a producer of old records is not expired at once", "An idempotent producer that replays old events fails, or writes duplicates.")
def old_records(context: Context) -> None:
    log, producer = Log(context), Producer(context)
    log.verify()  # with a recent record, retention spares the partition
    for age_ms in (0, 30 * DAY_MS, 400 * DAY_MS, 0):
        log.expect_stored(sent := producer.batch(log, [Record(None, b"event", timestamp=now_ms() - age_ms)]))
        log.expect_duplicate(sent)
    log.verify()


@IDEMPOTENCE.scenario("sequence numbers wrap around", "An idempotent producer fails after two billion records in one partition.")
def wrapping(context: Context) -> None:
    """Kafka takes any first sequence from a producer that it does not know, because it may have expired the producer's state."""
    log, producer = Log(context), Producer(context)
    log.verify()
    producer.sequences[log.partition] = SEQUENCES - 3
    result = produce(context, log.partition, (sent := producer.batch(log, some_records(2))).data)
    if errors_in(result) in (["UNKNOWN_PRODUCER_ID"], ["OUT_OF_ORDER_SEQUENCE_NUMBER"]):
        context.leave_out("a producer's first sequence number must be 0, so the highest ones cannot be reached")
        return
    log.expect_stored(sent, result)
    for _ in range(2):
        log.expect_stored(sent := producer.batch(log, some_records(3)))
        log.expect_duplicate(sent)
        producer.sequences[log.partition] %= SEQUENCES
    log.verify()
