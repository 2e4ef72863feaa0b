"""Transactions together with deletions, waiting consumers, times, rebalances and ordinary commits."""

from __future__ import annotations

import itertools
import time

from braid_compat.checks.context import Context, errors_in
from braid_compat.checks.core.fetch_session import SessionConsumer
from braid_compat.checks.core.samples import noise
from braid_compat.checks.core.topic_administration import SIZE_LIMIT
from braid_compat.checks.core.with_configuration import LOW_LIMIT, TOO_LARGE
from braid_compat.checks.core.with_deleted_records import trim
from braid_compat.checks.core.with_deleted_topics import create_again, delete_topic
from braid_compat.checks.core.with_rebalances import begin_rebalance
from braid_compat.checks.core.with_sessions import expect_idle_wait, expect_woken
from braid_compat.checks.features.transactional_offsets import MEMBER_VERSION, STABLE_VERSION, expect_outcome
from braid_compat.checks.features.transactional_producer import Producer, newest_versions
from braid_compat.checks.features.transactions import FENCED, ISOLATION_VERSIONS, SHORT_TIMEOUT_MS, TRANSACTIONS, History, expiry_seconds
from braid_compat.checks.groups import Group, settle
from braid_compat.checks.offsets import NO_OFFSET, commit, expect_committed, new_group_id
from braid_compat.checks.partitions import EARLIEST, leader_of, list_offset, read, some_records, write
from braid_compat.checks.topics import create_topic
from braid_compat.client.routing import polls
from braid_compat.protocol.records import Record, now_ms

AMPLE_TIMEOUT_MS = 8000  # for a transaction of half a second


@TRANSACTIONS.scenario("a transaction keeps its outcome when its first records are deleted",
                       "After DeleteRecords, read_committed consumers get aborted records or stall, or a transactional producer fails.", ("delete_records",))
def deleted_records(context: Context) -> None:
    name = context.name("producer")
    for versions in newest_versions(context):
        partition, producer, history = (create_topic(context), 0), Producer(context, name, versions), History(context)
        for note, end, is_open in ((history.aborted, producer.abort, False), (history.aborted, producer.abort, True),
                                   (history.committed, producer.commit, True)):
            note(producer.write(partition), second := producer.write(partition))
            start = second[partition][0].offset
            if not is_open:
                end()
            read(context, partition, start, history.end(partition))
            trim(context, partition, start)
            if is_open:
                note(producer.write(partition))
                end()
            history.plain(partition)
            context.expect("the earliest offset", list_offset(context, partition, EARLIEST, committed=True)["offset"], start)
            history.verify_from(partition, start)


@TRANSACTIONS.scenario("a transaction ends although one of its topics was deleted",
                       "Deleting a topic blocks a transactional producer, or the read_committed consumers of its other topics.")
def deleted_topic(context: Context) -> None:
    name = context.name("producer")
    for versions in newest_versions(context):
        doomed, kept, history = (create_topic(context), 0), (create_topic(context), 0), History(context)
        producer, group = Producer(context, name, versions), new_group_id(context)
        producer.send_offsets(group, {doomed: 5, kept: 5})
        producer.commit()
        expect_outcome(context, group, {doomed: 5, kept: 5})
        producer.write(doomed)
        producer.abort()
        producer.write(doomed)
        history.aborted(producer.write(kept))
        delete_topic(context, doomed[0])
        producer.abort()
        history.committed(producer.write(kept))
        producer.commit()
        create_again(context, doomed[0])
        context.eventually(lambda group=group, doomed=doomed: expect_committed(context, group, {doomed: NO_OFFSET}))  # type: ignore[misc]
        history.plain(doomed)
        producer = Producer(context, name, versions)
        history.committed(producer.write(doomed, kept))
        producer.commit()
        history.verify()


@TRANSACTIONS.scenario("a read_committed consumer sleeps until the transaction ends",
                       "A read_committed consumer polls in a busy loop while a transaction is open, or gets its records only after fetch.max.wait.ms.")
def waiting_consumer(context: Context) -> None:
    partition = create_topic(context), 0
    producer = Producer(context, context.name("producer"), newest_versions(context)[-1])

    def follow(asks_for_sessions: bool, is_committed: bool) -> None:
        written = producer.write(partition)[partition]
        consumer = SessionConsumer(context, {partition: written[0].offset}, asks_for_sessions, committed=True)
        consumer.connection = "consumer"
        expect_idle_wait(context, consumer, leader_of(context, partition))
        written += producer.write(partition)[partition]

        def learns_the_end() -> None:
            consumer.expect({})
            context.expect("high_watermark", consumer.reported[partition]["high_watermark"], written[-1].offset + 1)

        def end() -> list[Record]:
            (producer.commit if is_committed else producer.abort)()
            return written if is_committed else write(context, partition, some_records(1))

        context.eventually(learns_the_end)
        expect_woken(context, consumer, partition, end)
        consumer.close()

    for asks_for_sessions, is_committed in itertools.product((True, False), repeat=2):
        follow(asks_for_sessions, is_committed)


@TRANSACTIONS.scenario("a read_committed search by time stops at an open transaction",
                       "A read_committed consumer that seeks to a point in time lands beyond the last stable offset.")
def times(context: Context) -> None:
    partition, base = (create_topic(context), 0), now_ms() - 60_000
    producer = Producer(context, context.name("producer"), newest_versions(context)[-1])
    write(context, partition, [Record(None, b"before", timestamp=base)])
    producer.write(partition, content=[Record(None, b"open", timestamp=base + 10)])
    after, = write(context, partition, [Record(None, b"after", timestamp=base + 20)])
    read(context, partition, 0, after.offset + 1)
    for _ in context.every_version("list_offsets", lowest=ISOLATION_VERSIONS):
        context.expect("offset for read_uncommitted", list_offset(context, partition, after.timestamp)["offset"], after.offset)
        context.expect("offsets for read_committed", [list_offset(context, partition, at, committed=True)["offset"] for at in (base, after.timestamp)], [0, -1])
    producer.commit()
    context.eventually(lambda: context.expect("offset after the commit", list_offset(context, partition, after.timestamp, True)["offset"], after.offset))
    last, = write(context, partition, [Record(None, b"older than the marker", timestamp=base + 30)])
    read(context, partition, 0, last.offset + 1, committed=True)
    found = list_offset(context, partition, last.timestamp, committed=True)["offset"]
    context.require(after.offset < found <= last.offset, "offset of a record behind the marker", found, f"{last.offset}, or that of the marker")


@TRANSACTIONS.scenario("a transaction's offsets are settled during a rebalance", "After a rebalance, consumers wait forever for stable offsets.")
def rebalance(context: Context) -> None:
    partition, name = (create_topic(context, 2), 0), context.name("producer")
    group, expected = Group(context, partition[0]), 0
    with context.set_up("joining a group"):
        member = group.add()
        settle(group)
    for offset, (versions, is_committed) in enumerate(((each, outcome) for each in newest_versions(context) for outcome in (True, False)), 1):
        producer = Producer(context, name, versions)
        has_member = producer.version_of("txn_offset_commit") >= MEMBER_VERSION
        producer.send_offsets(group.id, {partition: offset}, *((member.id, member.generation) if has_member else ()))
        with context.set_up("starting a rebalance"):
            begin_rebalance(group, member)
        (producer.commit if is_committed else producer.abort)()
        expected = offset if is_committed else expected
        settle(group)
        expect_outcome(context, group.id, {partition: expected})


@TRANSACTIONS.scenario("transactional and ordinary commits share a group", "An offset reset is undone by a transaction, or the offsets of one are lost.")
def mixed_commits(context: Context) -> None:
    topic, name = create_topic(context, 2), context.name("producer")
    partition, neighbor = (topic, 0), (topic, 1)
    for versions in newest_versions(context):
        group, other, producer = new_group_id(context), new_group_id(context), Producer(context, name, versions)
        commit(context, group, {partition: 1, neighbor: 1})
        producer.send_offsets(group, {partition: 2})
        expect_committed(context, group, {neighbor: 1}, require_stable=True)
        commit(context, group, {partition: 3})
        producer.abort()
        expect_outcome(context, group, {partition: 3, neighbor: 1})
        for own, offset in ((group, 8), (other, 20), (group, 9)):
            producer.send_offsets(own, {partition: offset})
        commit(context, group, {neighbor: 4})
        producer.commit()
        expect_outcome(context, group, {partition: 9, neighbor: 4})
        expect_outcome(context, other, {partition: 20})
        commit(context, group, {partition: 5})
        expect_outcome(context, group, {partition: 5})


@TRANSACTIONS.scenario("the offsets of an expired transaction are dropped",
                       "After a producer has crashed, its group's consumers wait forever for stable offsets.")
def expired_offsets(context: Context) -> None:
    context.require_version("offset_fetch", STABLE_VERSION)
    if not (seconds := expiry_seconds(context)):
        return
    partition, group = (create_topic(context), 0), new_group_id(context)
    with context.set_up("committing an offset"):
        commit(context, group, {partition: 1})
    producer, begin = Producer(context, context.name("producer"), newest_versions(context)[-1], SHORT_TIMEOUT_MS), time.monotonic()
    errors = errors_in(producer.try_send_offsets(group, {partition: 2}))
    if set(errors) & set(FENCED) and time.monotonic() - begin > SHORT_TIMEOUT_MS / 1000:
        context.leave_out("the transaction expired before its first write")
        return
    context.expect("errors", errors, [])
    context.eventually(lambda: expect_committed(context, group, {partition: 1}, require_stable=True), seconds)


@TRANSACTIONS.scenario("the timeout of a transaction begins with its first write", "A transactional producer that was idle or has run for a while is fenced.")
def idle_producer(context: Context) -> None:
    """The broker gets the time to look for expired transactions while one producer is idle and the other one is busy."""
    if not (seconds := expiry_seconds(context)):
        return
    partition, history, versions = (create_topic(context), 0), History(context), newest_versions(context)[0]
    idle, busy = (Producer(context, context.name("producer"), versions, AMPLE_TIMEOUT_MS) for _ in range(2))

    def transact(producer: Producer) -> None:
        history.committed(producer.write(partition))
        context.pause(0.5)
        producer.commit()

    transact(idle)
    for _ in polls(seconds - context.cluster.timeout + (AMPLE_TIMEOUT_MS - SHORT_TIMEOUT_MS) / 1000):
        transact(busy)
    transact(idle)
    history.verify()


@TRANSACTIONS.scenario("a transaction that has ended cannot end the other way",
                       "After a lost response, an application takes a committed transaction for aborted and repeats it, or the other way round.")
def opposite_outcome(context: Context) -> None:
    partition, name, history = (create_topic(context), 0), context.name("producer"), History(context)
    for versions, is_committed in itertools.product(newest_versions(context), (True, False)):
        producer = Producer(context, name, versions)
        (history.committed if is_committed else history.aborted)(producer.write(partition))
        context.expect("errors", errors_in(producer.try_end(is_committed)), [])
        context.expect_error(producer.try_end(not is_committed), *FENCED)
    history.verify()


@TRANSACTIONS.scenario("a transaction whose batch is refused can be aborted", "One record that is too large stops a transactional producer for good.")
def refused_batch(context: Context) -> None:
    partition, name, history = (create_topic(context, configs={SIZE_LIMIT: LOW_LIMIT}), 0), context.name("producer"), History(context)
    for versions in newest_versions(context):
        producer = Producer(context, name, versions)
        context.expect_error(producer.try_write({partition: [Record(None, noise(2 * LOW_LIMIT))]}), *TOO_LARGE)
        producer.abort()
        history.committed(producer.write(partition))
        producer.commit()
    history.verify()
