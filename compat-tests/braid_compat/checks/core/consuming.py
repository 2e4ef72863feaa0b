"""How a consumer finds its position, and what it gets from there."""

from __future__ import annotations

import dataclasses
import itertools
import time

from braid_compat.checks.context import Context, errors_in, lasting_errors_in
from braid_compat.checks.core.fetch_session import SESSION_VERSIONS, SessionConsumer
from braid_compat.checks.core.samples import noise, usable_codecs
from braid_compat.checks.partitions import (
    EARLIEST,
    LATEST,
    Partition,
    consumed,
    expect_end,
    expect_log,
    expect_logs,
    expect_records,
    fetch_body,
    fetch_each,
    leader_of,
    list_offset,
    list_offsets,
    some_records,
    write,
    write_each,
)
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_partitions, create_topic, describe_topic
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import Record, decode_batches, now_ms
from braid_compat.results import CORE

CONSUMING = Feature("consuming", CORE)
MAX_TIMESTAMP, MAX_TIMESTAMP_VERSION = -3, 7
IDLE_WAIT_MS = 400


def fetch(context: Context, partition: Partition, offset: int, committed: bool = False, **others: int) -> Fields:
    return fetch_each(context, {partition: offset}, committed, **others)[partition]


def filled_partition(context: Context) -> tuple[Partition, list[Record]]:
    """It has three batches, and all of them are readable."""
    partition = create_topic(context), 0
    written = [each for count, codec in ((4, "none"), (1, "none"), (4, "gzip")) for each in write(context, partition, some_records(count), codec)]
    expect_end(context, partition, len(written))
    return partition, written


@CONSUMING.scenario("a consumer can begin at any offset, and again", "After a seek or a restart, a consumer skips or repeats records.")
def any_offset(context: Context) -> None:
    partition, written = filled_partition(context)
    for _ in context.every_version("fetch"):
        for first in (0, 8, 2, 4, 3, 5, 6, 0):
            expect_log(context, partition, written[first:])


@CONSUMING.scenario("a partition reports where it begins and ends", "Consumers start at the wrong place, or their lag is wrong.")
def bounds(context: Context) -> None:
    empty, (filled, written) = (create_topic(context), 0), filled_partition(context)
    for _ in context.every_version("fetch", "list_offsets"):
        for (partition, end), committed in itertools.product(((empty, 0), (filled, len(written))), (False, True)):
            context.expect("the earliest offset", list_offset(context, partition, EARLIEST, committed)["offset"], 0)
            context.expect("the latest offset", list_offset(context, partition, LATEST, committed)["offset"], end)
            for offset in {0, end}:
                fetched = fetch(context, partition, offset, committed, max_wait_ms=0)
                context.expect("high_watermark", fetched["high_watermark"], end)
                stable = fetched["last_stable_offset"]
                context.require(stable == end or (stable == -1 and not committed), "last_stable_offset", stable, str(end))
                context.require(fetched.get("log_start_offset", 0) in (0, -1), "log_start_offset", fetched.get("log_start_offset"), "0, or -1 for unknown")
                replica = fetched.get("preferred_read_replica", -1)
                context.require(replica == -1 or replica in context.cluster.brokers, "preferred_read_replica", replica, "none, or a broker")
                records, position = consumed(fetched, offset, committed)
                context.expect("the consumer's position", position, offset + len(records))
                context.require(position <= end, "the consumer's position", position, f"at most {end}")


@CONSUMING.scenario("read_committed delivers records outside transactions", "Consumers with read_committed, the default of librdkafka, miss records.")
def read_committed(context: Context) -> None:
    partition, written = filled_partition(context)
    for _ in context.every_version("fetch"):
        written += write(context, partition, some_records(2))
        expect_log(context, partition, written, committed=True)


@CONSUMING.scenario("an offset beyond the end is out of range", "auto.offset.reset never takes effect, so a consumer hangs or reads the wrong records.")
def out_of_range(context: Context) -> None:
    lost, healthy = create_partitions(context, 2)
    written = write_each(context, {lost: some_records(2), healthy: some_records(2)})
    expect_logs(context, written)

    def is_refused(offset: int) -> None:
        results = partitions_of("fetch", context.call("fetch", **fetch_body({lost: offset, healthy: 0})))
        context.expect_error(results.get(lost, {}), "OFFSET_OUT_OF_RANGE")
        context.expect("errors of another partition of the request", errors_in(results.get(healthy, {})), [])

    for _ in context.every_version("fetch"):
        context.eventually(lambda: is_refused(3))
        context.eventually(lambda: is_refused(1 << 40))
    expect_logs(context, written)


@CONSUMING.scenario("a batch that exceeds the fetch limits is still delivered", "A consumer is stuck forever at a large batch.")
def small_limits(context: Context) -> None:
    partitions = create_partitions(context, 3)
    rounds = [write_each(context, {each: [Record(None, noise(size + each[1])), *some_records(2)] for each in partitions}) for size in (5000, 10, 3000)]
    written = {each: [record for own in rounds for record in own[each]] for each in partitions}
    for _ in context.every_version("fetch"):
        expect_logs(context, written, partition_bytes=1024)
        expect_logs(context, written, max_bytes=1024)
        expect_logs(context, written, partition_bytes=6000, max_bytes=9000)  # the limits fall inside a later batch


@CONSUMING.scenario("a fetch response keeps to its size limits", "A consumer that is far behind runs out of memory, or refuses the response.")
def size_limits(context: Context) -> None:
    """Each partition may exceed a limit by one batch, which is more than Kafka allows itself."""
    partitions, batch_bytes = create_partitions(context, 2), 2000
    for _ in range(8):
        write_each(context, {each: [Record(None, noise(batch_bytes - 100))] for each in partitions})
    leaders = context.client.topic(partitions[0][0]).leaders
    offsets = {each: 0 for each in partitions if leaders[each[1]] == leaders[0]}  # the limits apply to each broker
    for _ in context.every_version("fetch"):
        for body in (fetch_body(offsets, partition_bytes=batch_bytes), fetch_body(offsets, max_bytes=batch_bytes)):
            sizes = [len(each["records"] or b"") for each in partitions_of("fetch", context.ok("fetch", **body)).values()]
            context.require(max(sizes, default=0) <= 2 * batch_bytes, "bytes of each partition", sizes, f"at most {2 * batch_bytes}")


@CONSUMING.scenario("an idle fetch waits, and then returns", "Idle consumers poll in a busy loop, or time out.")
def idle_fetch(context: Context) -> None:
    partition, written = filled_partition(context)

    def waits() -> None:
        begin = time.monotonic()
        fetched = fetch(context, partition, len(written), max_wait_ms=IDLE_WAIT_MS)
        waited_ms = round((time.monotonic() - begin) * 1000)
        expect_records(context, consumed(fetched, len(written))[0], [])
        context.require(waited_ms >= IDLE_WAIT_MS / 2, "milliseconds until the response", waited_ms, f"about {IDLE_WAIT_MS}")

    for _ in context.every_version("fetch"):
        context.eventually(waits, seconds=1)
    expect_log(context, partition, written, min_bytes=1 << 20, max_wait_ms=IDLE_WAIT_MS)


@CONSUMING.scenario("a waiting fetch returns when records arrive", "Records reach consumers only after fetch.max.wait.ms.")
def woken_fetch(context: Context) -> None:
    partitions = create_partitions(context, 2)
    ends, wait_ms = dict.fromkeys(partitions, 0), context.timeout_ms * 2 // 3
    for number, _ in enumerate(context.every_version("fetch")):
        partition = partitions[number % 2]
        offsets = {each: end for each, end in ends.items() if leader_of(context, each) == leader_of(context, partition)}
        body = fetch_body(offsets, committed=number % 3 == 0, max_wait_ms=wait_ms)
        begin, receive = time.monotonic(), context.send("fetch", connection="consumer", rack_id="braid-compat", **body)
        context.pause(0.05)
        written = write(context, partition, some_records(2))
        context.expect("errors", lasting_errors_in(response := receive()), [])
        fetched = partitions_of("fetch", response).get(partition)
        records = consumed(fetched, ends[partition])[0] if fetched else []
        waited_ms = round((time.monotonic() - begin) * 1000)
        context.require(waited_ms < wait_ms * 0.9, "milliseconds until the response", waited_ms, "far fewer than max_wait_ms")
        expect_records(context, records, written[:len(records)])  # a broker may end the wait early
        expect_log(context, partition, written, max_wait_ms=wait_ms)
        context.require(time.monotonic() - begin < wait_ms / 1000, "a fetch of existing records", "waits", "returns at once")
        ends[partition] += len(written)


@CONSUMING.scenario("responses keep the order of their requests", "A client takes a response for that of another request, and disconnects.")
def response_order(context: Context) -> None:
    partition, written = filled_partition(context)
    idle = context.send("fetch", **fetch_body({partition: len(written)}, max_wait_ms=IDLE_WAIT_MS))
    described = context.send("metadata", node=leader_of(context, partition), topics=[{"name": partition[0]}], allow_auto_topic_creation=False)
    busy = context.send("fetch", **fetch_body({partition: 0}))
    for receive in (idle, described, busy):
        context.expect("errors", lasting_errors_in(receive()), [])


@CONSUMING.scenario("incremental fetches deliver every record once", "The Java consumer, which uses fetch sessions, misses or repeats records.")
def sessions(context: Context) -> None:
    first, second, third = partitions = create_partitions(context, 3)
    ends = dict.fromkeys(partitions, 0)
    for _ in context.every_version("fetch", lowest=SESSION_VERSIONS):
        consumer = SessionConsumer(context, ends)
        consumer.expect({})
        for targets in ([first], [second], [first, third]):
            consumer.expect(write_each(context, {each: some_records(2) for each in targets}))
        paused_at = consumer.positions.pop(first)
        consumer.expect({})
        written = write_each(context, {first: some_records(1), second: some_records(3)})
        consumer.expect({second: written[second]})
        consumer.positions |= {first: paused_at, second: written[second][1].offset}
        consumer.expect({first: written[first], second: written[second][1:]})
        consumer.close()
        consumer.expect(write_each(context, {third: some_records(1)}))  # as after an eviction, it uses sessions that the broker no longer has
        consumer.close()
        ends = consumer.positions


@CONSUMING.scenario("offsets are found by timestamp", "offsetsForTimes and resets to a point in time give wrong positions.")
def by_timestamp(context: Context) -> None:
    (partition, neighbor), base = create_partitions(context, 2), now_ms() - 100_000
    written: list[Record] = []

    def append(codec: str) -> list[int]:
        times = [base + 10 * len(written) + delta for delta in (10, 30, 20, 30, 40)]
        written.extend(write(context, partition, [dataclasses.replace(each, timestamp=at) for each, at in zip(some_records(5), times)], codec))
        expect_end(context, partition, len(written))
        return times

    def expect_found(*targets: int) -> None:
        for target in targets:
            found = list_offset(context, partition, target)
            expected = next(((each.offset, each.timestamp) for each in written if each.timestamp >= target), (-1, found["timestamp"]))
            context.expect("offset and timestamp", (found["offset"], found["timestamp"]), expected)

    expect_found(base)
    times = append("none") + append("none")
    write(context, neighbor, [Record(None, b"", timestamp=at) for at in (base, base + 1, times[-1])])
    expect_end(context, neighbor, 3)
    for _ in context.every_version("list_offsets"):
        expect_found(0, times[0], times[0] + 1, times[2], times[4], times[4] + 1, times[-1], times[-1] + 1)
        both = list_offsets(context, {partition: times[4], neighbor: base + 1})
        context.expect("offsets of two partitions with different times", [both[each]["offset"] for each in (partition, neighbor)], [4, 1])
    for codec in usable_codecs(context):
        expect_found(*append(codec))
    if context.client.version_of("list_offsets") < MAX_TIMESTAMP_VERSION:
        return
    for _ in context.every_version("list_offsets", lowest={"list_offsets": MAX_TIMESTAMP_VERSION}):
        found = list_offset(context, partition, MAX_TIMESTAMP)
        context.expect("offset and timestamp", (found["offset"], found["timestamp"]), (written[-1].offset, written[-1].timestamp))


@CONSUMING.scenario("leader epochs agree between responses", "Consumers are fenced or wait forever for newer metadata.")
def leader_epochs(context: Context) -> None:
    partition, written = filled_partition(context)

    def agree() -> None:
        epoch = describe_topic(context, partition[0])["partitions"][0].get("leader_epoch", -1)
        expect_log(context, partition, written, leader_epoch=epoch)
        seen = [batch.leader_epoch for batch in decode_batches(fetch(context, partition, 0)["records"])]
        seen += [list_offsets(context, {partition: at}, leader_epoch=epoch)[partition].get("leader_epoch", -1) for at in (EARLIEST, LATEST, 0)]
        context.require(epoch < 0 or max(seen) <= epoch, "leader epochs of batches and offsets", seen, f"at most {epoch}, which Metadata reports")

    for _ in context.every_version("fetch", "list_offsets", lowest={"fetch": 9, "list_offsets": 4}):
        context.eventually(agree)


@CONSUMING.scenario("a consumer can validate its position", "After a restart or a change of leader, consumers see a truncation that did not happen.",
                    optional_apis=("offset_for_leader_epoch",))
def epoch_end(context: Context) -> None:
    partition, written = filled_partition(context)
    epoch = decode_batches(fetch(context, partition, len(written) - 1)["records"])[-1].leader_epoch
    expect_valid_position(context, partition, epoch, len(written))


def expect_valid_position(context: Context, partition: Partition, epoch: int, end: int) -> None:
    """`epoch` is that of the last record before `end`, which is the end of the topic's only partition."""
    current = describe_topic(context, partition[0])["partitions"][0].get("leader_epoch", -1)
    if min(epoch, current) < 0:
        context.leave_out("the broker reports no leader epochs")
        return
    topics = [{"topic": partition[0], "partitions": [{"partition": 0, "current_leader_epoch": current, "leader_epoch": epoch}]}]
    for _ in context.every_version("offset_for_leader_epoch"):
        found = partitions_of("offset_for_leader_epoch", context.ok("offset_for_leader_epoch", replica_id=-1, topics=topics))[partition]
        context.expect("leader_epoch and end_offset", (found["leader_epoch"], found["end_offset"]), (epoch, end))
