"""Fetch sessions together with size limits, waiting, seeking and reconnecting."""

from __future__ import annotations

import functools
import itertools
import time
from collections.abc import Callable

from braid_compat.checks.context import Context, lasting_errors_in
from braid_compat.checks.core.consuming import CONSUMING, IDLE_WAIT_MS
from braid_compat.checks.core.fetch_session import SESSION_VERSIONS, WAIT_MS, SessionConsumer
from braid_compat.checks.core.samples import noise
from braid_compat.checks.partitions import Partition, expect_end, expect_logs, expect_records, fetch_body, leader_of, some_records, write, write_each
from braid_compat.checks.topics import create_neighbors, create_partitions, create_topic
from braid_compat.protocol.records import Record

BACKLOG_BATCHES, BATCH_BYTES = 30, 1000


def expect_turns(context: Context, consumer: SessionConsumer, ends: dict[Partition, int]) -> None:
    """Every partition must deliver records before the first one has delivered all of its own."""
    def fetch_some() -> None:
        before = None
        while consumer.positions != before and not all(consumer.positions.values()) and max(consumer.positions.values()) < BACKLOG_BATCHES:
            before = dict(consumer.positions)
            consumer.poll()
        context.require(consumer.positions != before, "records of a fetch", "none", "some")

    context.eventually(fetch_some)
    context.require(all(consumer.positions.values()), "records that each partition has delivered", sorted(consumer.positions.values()), "some from each")
    context.expect("high watermarks", {partition: each["high_watermark"] for partition, each in consumer.reported.items()}, ends)
    consumer.close()


@CONSUMING.scenario("limited fetches serve all partitions in turn", "A consumer that is behind gets nothing from some partitions while others have records.")
def fairness(context: Context) -> None:
    """In a session, the broker must rotate the partitions. Without one, it must keep to the order in which the consumer has rotated them."""
    ends = dict.fromkeys(create_neighbors(context), BACKLOG_BATCHES)
    for _ in range(BACKLOG_BATCHES):
        write_each(context, {each: [Record(None, noise(BATCH_BYTES))] for each in ends})
    for partition, end in ends.items():
        expect_end(context, partition, end)
    for _ in context.every_version("fetch"):
        for asks_for_sessions in (True, False):
            expect_turns(context, SessionConsumer(context, dict.fromkeys(ends, 0), asks_for_sessions, max_bytes=BATCH_BYTES * 3 // 2), ends)


@CONSUMING.scenario("a session remembers the size limit of each partition", "A Java consumer gets responses that exceed its buffer, or is stuck at a batch.")
def session_limits(context: Context) -> None:
    """The requests after the first name no partition until it has delivered records."""
    partition, end = (create_topic(context), 0), 0
    for _ in context.every_version("fetch", lowest=SESSION_VERSIONS):
        consumer = SessionConsumer(context, {partition: end}, partition_bytes=BATCH_BYTES // 2)
        consumer.expect({})
        written = [each for _ in range(4) for each in write(context, partition, [Record(None, noise(BATCH_BYTES))])]
        expect_end(context, partition, end := end + len(written))
        first = consumer.poll().get(partition, [])
        context.require(len(first) <= 2, "batches in a response", len(first), "at most 2, since each exceeds the limit")
        consumer.expect({partition: written[len(first):]})
        consumer.close()


def expect_woken(context: Context, consumer: SessionConsumer, partition: Partition, wake: Callable[[], list[Record]]) -> None:
    """`wake` runs while the consumer is waiting, and returns the records that it must get. The consumer needs a connection of its own."""
    wait_ms = consumer.options["max_wait_ms"] = context.timeout_ms * 2 // 3
    begin, receive = time.monotonic(), consumer.send(leader_of(context, partition))
    context.pause(0.05)
    expected, records = wake(), receive().get(partition, [])
    waited_ms = round((time.monotonic() - begin) * 1000)
    context.require(waited_ms < wait_ms * 0.9, "milliseconds until the response", waited_ms, "far fewer than max_wait_ms")
    expect_records(context, records, expected[:len(records)])  # a broker may end the wait early
    consumer.options["max_wait_ms"] = WAIT_MS
    consumer.expect({partition: expected[len(records):]})


def expect_idle_wait(context: Context, consumer: SessionConsumer, node: int) -> None:
    """A broker may respond early now and then, so it must wait in two requests in a row. The second one names no partition."""
    def waits() -> None:
        for _ in range(2):
            begin = time.monotonic()
            delivered = consumer.send(node)()
            waited_ms = round((time.monotonic() - begin) * 1000)
            expect_records(context, [record for records in delivered.values() for record in records], [])
            context.require(waited_ms >= IDLE_WAIT_MS / 2, "milliseconds until the response", waited_ms, f"about {IDLE_WAIT_MS}")

    consumer.options["max_wait_ms"] = IDLE_WAIT_MS
    context.eventually(waits, seconds=min(context.cluster.timeout, 5))
    consumer.options["max_wait_ms"] = WAIT_MS


@CONSUMING.scenario("an idle session waits for records", "An idle Java consumer polls in a busy loop.")
def idle_session(context: Context) -> None:
    busy, *others = create_neighbors(context)
    positions = dict.fromkeys([busy, *others], 0)
    versions = [context.client.version_of("fetch") for _ in context.every_version("fetch", lowest=SESSION_VERSIONS)]
    for version, committed in itertools.product({versions[0], versions[-1]}, (False, True)):  # all versions would take too long
        with context.in_versions({"fetch": version}):
            consumer = SessionConsumer(context, positions, committed=committed)
            consumer.expect({busy: write(context, busy, some_records(1))})
            expect_idle_wait(context, consumer, leader_of(context, busy))
            consumer.close()
        positions = consumer.positions


@CONSUMING.scenario("a record wakes a session that has not named its partition", "Records reach an idle Java consumer only after fetch.max.wait.ms.")
def woken_session(context: Context) -> None:
    partitions = create_neighbors(context)
    positions = dict.fromkeys(partitions, 0)
    for number, _ in enumerate(context.every_version("fetch", lowest=SESSION_VERSIONS)):
        partition, consumer = partitions[number % len(partitions)], SessionConsumer(context, positions)
        consumer.connection = "consumer"
        consumer.expect({})
        expect_woken(context, consumer, partition, functools.partial(write, context, partition, some_records(1)))
        consumer.close()
        positions = consumer.positions


@CONSUMING.scenario("a record wakes all its consumers", "If several groups read a partition, some get its records only after fetch.max.wait.ms.")
def several_waiters(context: Context) -> None:
    partition, end = (create_topic(context), 0), 0
    written: list[Record] = []

    def wake(consumers: list[SessionConsumer]) -> list[Record]:
        """Writes a record once all these consumers are waiting."""
        if consumers:
            expect_woken(context, consumers[0], partition, functools.partial(wake, consumers[1:]))
        else:
            written[:] = write(context, partition, some_records(1))
        return written

    for asks_for_sessions in (True, False):
        consumers = [SessionConsumer(context, {partition: end}, asks_for_sessions) for _ in range(2)]
        for number, consumer in enumerate(consumers):
            consumer.connection = f"consumer {number}"
            consumer.expect({})
        end += len(wake(consumers))
        for consumer in consumers:
            consumer.close()


@CONSUMING.scenario("min_bytes counts all partitions and batches", "With fetch.min.bytes, a busy consumer waits for fetch.max.wait.ms in every request.")
def min_bytes(context: Context) -> None:
    partitions, wait_ms = create_neighbors(context)[:2], context.timeout_ms * 2 // 3
    body = fetch_body(dict.fromkeys(partitions, 0), min_bytes=3 * BATCH_BYTES + BATCH_BYTES // 2, max_wait_ms=wait_ms)
    begin, receive = time.monotonic(), context.send("fetch", connection="consumer", **body)
    written: dict[Partition, list[Record]] = {each: [] for each in partitions}
    for partition in partitions * 2:
        context.pause(0.05)
        written[partition] += write(context, partition, [Record(None, noise(BATCH_BYTES))])
    context.expect("errors", lasting_errors_in(receive()), [])
    expect_logs(context, written)
    context.ok("fetch", **body)
    waited_ms = round((time.monotonic() - begin) * 1000)
    context.require(waited_ms < wait_ms * 0.9, "milliseconds until the responses", waited_ms, "far fewer than max_wait_ms")


@CONSUMING.scenario("a session reports an offset that is out of range and recovers",
                    "After a seek, a Java consumer never applies auto.offset.reset, or its other partitions stop.")
def session_out_of_range(context: Context) -> None:
    lost, healthy = create_neighbors(context)[:2]
    positions = {lost: 0, healthy: 0}
    for _ in context.every_version("fetch", lowest=SESSION_VERSIONS):
        consumer = SessionConsumer(context, positions)
        consumer.expect(written := write_each(context, {each: some_records(2) for each in positions}))
        consumer.positions[lost] += 100
        consumer.expect_error(lost, "OFFSET_OUT_OF_RANGE")
        consumer.positions[lost] = written[lost][0].offset
        consumer.expect({lost: written[lost], healthy: write(context, healthy, some_records(1))})
        consumer.close()
        positions = consumer.positions


@CONSUMING.scenario("only its consumer moves the position of a session",
                    "A Java consumer skips records that it has discarded, that another consumer has read, or after a reconnect.")
def session_positions(context: Context) -> None:
    positions = dict.fromkeys(create_partitions(context, 2), 0)
    for number, _ in enumerate(context.every_version("fetch", lowest=SESSION_VERSIONS)):
        first, second = SessionConsumer(context, positions), SessionConsumer(context, positions)
        for consumer in (first, second):
            consumer.expect({})
        written = write_each(context, {each: some_records(2) for each in positions})
        for _ in range(2):  # the second request names no partition, as after a seek to the position that the broker already has
            first.positions = dict(positions)
            first.expect(written)
        second.connection = f"after reconnect {number}"
        second.expect(written)
        for consumer in (first, second):
            consumer.expect({})
            consumer.close()
        positions = first.positions


@CONSUMING.scenario("a session reports the end of a partition that is added to it", "After a rebalance, a Java consumer has no lag for an idle partition.")
def added_partition(context: Context) -> None:
    """The partition has no records to deliver, so the broker waits before it responds."""
    first, added = create_neighbors(context)[:2]
    write(context, added, some_records(3))
    expect_end(context, added, 3)

    def learns_the_end(consumer: SessionConsumer) -> None:
        consumer.expect({})
        context.expect("high_watermark", consumer.reported.get(added, {}).get("high_watermark"), 3)

    for _ in context.every_version("fetch", lowest=SESSION_VERSIONS):
        consumer = SessionConsumer(context, {first: 0}, max_wait_ms=5 * WAIT_MS)
        consumer.expect({})
        consumer.positions[added] = 3
        context.eventually(functools.partial(learns_the_end, consumer))
        consumer.close()


@CONSUMING.scenario("a paused partition does not wake a session", "A Java consumer that has paused or lost a partition with records polls in a busy loop.")
def paused_partition(context: Context) -> None:
    idle, paused = create_neighbors(context)[:2]
    consumer = SessionConsumer(context, {idle: 0, paused: 0})
    consumer.expect({paused: write(context, paused, some_records(2))})
    position = consumer.positions.pop(paused)
    written = write(context, paused, some_records(2))
    expect_idle_wait(context, consumer, leader_of(context, idle))
    consumer.positions[paused] = position
    consumer.expect({paused: written})
    consumer.close()


@CONSUMING.scenario("a full fetch replaces the session that it names", "After a lost response, a Java consumer rejects every later one, or misses records.")
def replaced_session(context: Context) -> None:
    busy, idle, dropped = partitions = create_partitions(context, 3)
    positions = dict.fromkeys(partitions, 0)
    for _ in context.every_version("fetch", lowest=SESSION_VERSIONS):
        consumer = SessionConsumer(context, positions)
        consumer.expect({})
        written = write_each(context, {each: some_records(2) for each in (busy, dropped)})
        consumer.expect(written)
        ends, consumer.positions = consumer.positions, {each: positions[each] for each in (busy, idle)}
        consumer.restart()
        consumer.expect({busy: written[busy]})
        consumer.expect({idle: write(context, idle, some_records(1))})
        consumer.close()
        positions = ends | consumer.positions
