"""Compaction removes old values of a key, and nothing else."""

from __future__ import annotations

from collections.abc import Sequence

from braid_compat.checks.context import Context, SwitchedOff
from braid_compat.checks.core.samples import DAY_MS
from braid_compat.checks.features import transactions
from braid_compat.checks.features.cleaning import ROLL_SECONDS, SEGMENT_MS, await_removal, create_offered_topic, probe_settings, seconds_to_wait
from braid_compat.checks.features.settings import change_settings, expect_settings
from braid_compat.checks.features.transactional_producer import Producer, newest_versions
from braid_compat.checks.partitions import Partition, expect_log, expect_records, list_offset, read, some_records, write
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_topic
from braid_compat.client.guard import TOPIC
from braid_compat.protocol.records import Record
from braid_compat.results import FEATURES

COMPACT = {"cleanup.policy": "compact"}
EAGER = {**COMPACT, "segment.ms": SEGMENT_MS, "min.cleanable.dirty.ratio": 0.01, "min.compaction.lag.ms": 0, "delete.retention.ms": DAY_MS}
ROUNDS = 4


def probe(context: Context) -> None:
    if context.cluster.facts.get("log.cleaner.enable") == "false":
        raise SwitchedOff("log.cleaner.enable is false")
    probe_settings(context, COMPACT)


COMPACTION = Feature("compaction", FEATURES, ("create_topics",), probe)


def round_of_updates(number: int) -> list[Record]:
    """Keys that are written once, in every round, twice in a batch, deleted at the end, and deleted and then written again."""
    value = b"round-%d" % number
    return [Record(b"once-%d" % number, value, (("round", value),)), Record(b"always", value), Record(b"twice", b"first"), Record(b"twice", value),
            Record(b"deleted", None if number == ROUNDS - 1 else value), Record(b"revived", None if number == 1 else value),
            Record(b"deleted-%d" % number, value), Record(b"deleted-%d" % (number - 1), None), Record(b"emptied", b"" if number else value)]


def write_rounds(context: Context, partitions: Sequence[Partition], pause_seconds: float) -> dict[Partition, list[Record]]:
    written: dict[Partition, list[Record]] = {partition: [] for partition in partitions}
    for number in range(ROUNDS):
        for partition in partitions:
            written[partition] += write(context, partition, round_of_updates(number), "gzip" if number % 2 else "none")
        context.pause(pause_seconds)
    return written


def count_outdated(context: Context, partition: Partition, written: list[Record], first: int = 0) -> int:
    """Verifies that the records from `first` on are unchanged and at their offsets, and that the latest of each key is among them."""
    records = read(context, partition, first, written[-1].offset + 1)
    latest = {record.offset for record in {record.key: record for record in written}.values() if record.offset >= first}
    kept = latest | {record.offset for record in records}
    expect_records(context, records, [record for record in written if record.offset in kept])
    return len(kept - latest)


def expect_removal(context: Context, seconds: float) -> None:
    cleaned, *spared = ((create_topic(context, configs=EAGER | own), 0) for own in ({}, {"min.compaction.lag.ms": DAY_MS}, {"cleanup.policy": "delete"}))
    written = write_rounds(context, [*spared, cleaned], ROLL_SECONDS)

    def outdated() -> int:
        written[cleaned] += write(context, cleaned, some_records(1))
        return count_outdated(context, cleaned, written[cleaned])

    await_removal(context, seconds, "outdated records", outdated)
    for first in range(1, ROUNDS * len(round_of_updates(0))):
        count_outdated(context, cleaned, written[cleaned], first)
    context.expect("latest offset", list_offset(context, cleaned)["offset"], written[cleaned][-1].offset + 1)
    for partition in spared:
        expect_log(context, partition, written[partition])


@COMPACTION.scenario("compaction keeps the latest value of each key and removes the others", "A changelog loses values or tombstones, or grows for ever.")
def latest_values(context: Context) -> None:
    partitions = [(create_offered_topic(context, COMPACT), 0), (create_topic(context, configs={"cleanup.policy": "compact,delete"}), 0)]
    for partition, written in write_rounds(context, partitions, 0).items():
        count_outdated(context, partition, written)
    if seconds := seconds_to_wait(context, "log.cleaner.backoff.ms"):
        expect_removal(context, seconds)


@COMPACTION.scenario("compaction that is switched on later ignores aborted values",
                     "A changed cleanup.policy has no effect, or a table loses a committed value to an aborted one.",
                     optional_apis=("describe_configs", "incremental_alter_configs", "add_partitions_to_txn", "end_txn"))
def aborted_values(context: Context) -> None:
    if not (seconds := seconds_to_wait(context, "log.cleaner.backoff.ms")):
        return
    transactions.probe(context)
    partition = create_topic(context, configs=EAGER | {"cleanup.policy": "delete"}), 0
    with context.set_up("writing in transactions"):
        producer = Producer(context, context.name("producer"), newest_versions(context)[-1])
        outdated, kept = producer.write(partition, content=[Record(b"key", b"outdated"), Record(b"key", b"committed")])[partition]
        producer.commit()
        producer.write(partition, content=[Record(b"key", b"aborted")])
        producer.abort()
    change_settings(context, TOPIC, partition[0], COMPACT)

    def remaining() -> int:
        end = write(context, partition, some_records(1))[0].offset + 1
        records = [each for each in read(context, partition, 0, end, committed=True) if each.key == kept.key]
        expect_records(context, [each for each in records if each != outdated], [kept])
        return len(records) - 1

    await_removal(context, seconds, "outdated records", remaining)


@COMPACTION.scenario("the settings of compaction are kept", "A topic that should be compacted is not, or loses its records to retention.",
                     optional_apis=("describe_configs", "incremental_alter_configs"))
def settings(context: Context) -> None:
    chosen = {**COMPACT, "min.compaction.lag.ms": DAY_MS // 24, "delete.retention.ms": 2 * DAY_MS}
    topic = create_topic(context, configs=chosen)
    expect_settings(context, TOPIC, topic, chosen)
    change_settings(context, TOPIC, topic, {"delete.retention.ms": 3 * DAY_MS})
    expect_settings(context, TOPIC, topic, {**chosen, "delete.retention.ms": 3 * DAY_MS})
