"""Records go away when they expire or are deleted, and not before."""

from __future__ import annotations

import secrets

from braid_compat.checks.context import Context
from braid_compat.checks.core.idempotence import Log, Producer
from braid_compat.checks.features.cleaning import ROLL_SECONDS, SEGMENT_MS, await_removal, probe_settings, seconds_to_wait
from braid_compat.checks.features.offers import offered
from braid_compat.checks.features.settings import change_settings, expect_settings
from braid_compat.checks.partitions import EARLIEST, LATEST, Partition, delete_records, expect_log, fetch_body, list_offset, some_records, write
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_partitions, create_topic
from braid_compat.client.guard import TOPIC
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.records import Record
from braid_compat.results import FEATURES

HOUR_MS, SHORT_MS, UNLIMITED = 3_600_000, 1000, -1
SEGMENTS, SEGMENT_BYTES = 4, 10_000
GENEROUS = {"retention.ms": HOUR_MS, "retention.bytes": 1 << 33}


def probe_retention(context: Context) -> None:
    probe_settings(context, {"retention.ms": HOUR_MS})


def probe_deletion(context: Context) -> None:
    offered(context, delete_records(context, {(create_topic(context), 0): 0}))


RETENTION = Feature("retention", FEATURES, ("create_topics",), probe_retention)
RECORD_DELETION = Feature("record deletion", FEATURES, ("delete_records",), probe_deletion)


def expect_start(context: Context, partition: Partition, start: int) -> None:
    """A consumer below the start must get the error that makes it reset its position."""
    context.expect("earliest offset", list_offset(context, partition, EARLIEST)["offset"], start)
    if start:
        context.expect_error(context.call("fetch", **fetch_body({partition: start - 1})), "OFFSET_OUT_OF_RANGE")


def expect_offsets_continue(context: Context, partition: Partition, end: int) -> list[Record]:
    context.expect("latest offset", list_offset(context, partition, LATEST)["offset"], end)
    written = write(context, partition, some_records(1))
    context.expect("offset of the next record", written[0].offset, end)
    return written


def expect_removal(context: Context, seconds: float) -> None:
    limits = ((HOUR_MS, UNLIMITED), (UNLIMITED, UNLIMITED), (HOUR_MS, SEGMENT_BYTES * 3 // 2), (SHORT_MS, UNLIMITED))
    *spared, by_size, by_time = partitions = [(create_topic(context, configs={"segment.ms": SEGMENT_MS, "retention.ms": time, "retention.bytes": size}), 0)
                                              for time, size in limits]
    written: dict[Partition, list[Record]] = {partition: [] for partition in partitions}
    for _ in range(SEGMENTS):
        for partition in partitions:
            written[partition] += write(context, partition, [Record(value=secrets.token_bytes(SEGMENT_BYTES))])
        context.pause(ROLL_SECONDS)
    # The last segment may stay while it is open, and a broker may keep the one that crosses the size limit.
    for what, partition, due in (("expired records", by_time, SEGMENTS - 1), ("records beyond retention.bytes", by_size, SEGMENTS - 2)):
        await_removal(context, seconds, what, lambda own=partition, due=due: max(due - list_offset(context, own, EARLIEST)["offset"], 0))  # type: ignore[misc]
        context.expect_error(context.call("fetch", **fetch_body({partition: 0})), "OFFSET_OUT_OF_RANGE")
    expect_log(context, by_size, written[by_size][-1:])
    expect_offsets_continue(context, by_time, SEGMENTS)
    for partition in spared:
        expect_start(context, partition, 0)
        expect_log(context, partition, written[partition])


@RETENTION.scenario("retention removes old records by time and by size, and no others", "A topic grows for ever, or loses records that have not expired.")
def removal(context: Context) -> None:
    partition = create_topic(context, configs=GENEROUS), 0
    written = write(context, partition, some_records(3)) + write(context, partition, some_records(3))
    if seconds := seconds_to_wait(context, "log.retention.check.interval.ms"):
        expect_removal(context, seconds)
    expect_start(context, partition, 0)
    expect_log(context, partition, written)


@RETENTION.scenario("a shortened retention applies to old records and spares their producer",
                    "A lowered retention.ms frees no space, or an idempotent producer fails after its records have expired.",
                    optional_apis=("describe_configs", "incremental_alter_configs"))
def shortening(context: Context) -> None:
    if not (seconds := seconds_to_wait(context, "log.retention.check.interval.ms")):
        return
    log, producer, other = Log(context, (create_topic(context, configs={**GENEROUS, "segment.ms": SEGMENT_MS}), 0)), Producer(context), Producer(context)
    log.expect_stored(producer.batch(log, some_records(2)))
    context.pause(ROLL_SECONDS)
    log.expect_stored(other.batch(log, some_records(1)))
    change_settings(context, TOPIC, log.partition[0], {"retention.ms": SHORT_MS})
    await_removal(context, seconds, "expired records", lambda: max(2 - list_offset(context, log.partition, EARLIEST)["offset"], 0))
    change_settings(context, TOPIC, log.partition[0], GENEROUS)
    found = list_offset(context, log.partition, log.records[0].timestamp)["offset"]
    context.require(found == -1 or found >= 2, "offset for the time of an expired record", found, "none that has expired")
    log.expect_stored(producer.batch(log, some_records(1)))


@RETENTION.scenario("the settings of retention are kept", "A topic keeps its records for another time than was asked for.",
                    optional_apis=("describe_configs", "incremental_alter_configs"))
def settings(context: Context) -> None:
    topic = create_topic(context, configs=GENEROUS)
    expect_settings(context, TOPIC, topic, GENEROUS)
    change_settings(context, TOPIC, topic, {"retention.ms": UNLIMITED})
    expect_settings(context, TOPIC, topic, {**GENEROUS, "retention.ms": UNLIMITED})


@RECORD_DELETION.scenario("DeleteRecords removes the records before an offset, and no others",
                          "Kafka Streams cannot purge its repartition topics, deleted records stay readable, or others are lost.")
def deletion(context: Context) -> None:
    for _ in context.every_version("delete_records"):
        *partitions, spared = create_partitions(context, 3)
        written = {partition: write(context, partition, some_records(3)) + write(context, partition, some_records(3)) for partition in (*partitions, spared)}
        starts = dict(zip(partitions, (3, 4)))  # between two batches, and inside one
        results = partitions_of("delete_records", delete_records(context, starts))
        context.expect("errors and low watermarks", {key: (each["error_code"], each["low_watermark"]) for key, each in results.items()},
                       {partition: (0, start) for partition, start in starts.items()})
        context.expect_error(delete_records(context, {spared: 7}), "OFFSET_OUT_OF_RANGE")
        for partition, start in {**starts, spared: 0}.items():
            expect_start(context, partition, start)
            expect_log(context, partition, written[partition][start:])
        emptied = partitions_of("delete_records", delete_records(context, {spared: LATEST}))[spared]
        context.expect("low watermark after deleting all", emptied["low_watermark"], 6)
        expect_start(context, spared, 6)
        expect_log(context, spared, expect_offsets_continue(context, spared, 6))
