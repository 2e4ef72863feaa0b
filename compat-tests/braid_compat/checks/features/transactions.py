"""Transactions are atomic, isolated and fenced."""

from __future__ import annotations

import collections
import time
from collections.abc import Mapping

from braid_compat.checks.context import Context, errors_in
from braid_compat.checks.core.samples import noise, of_every_shape, usable_codecs
from braid_compat.checks.features.offers import offered
from braid_compat.checks.features.transactional_producer import TIMEOUT_MS, Producer, all_versions, newest_versions, usual_timeout_ms
from braid_compat.checks.partitions import LATEST, Partition, consumed, expect_records, fetch_body, list_offset, read, some_records, write
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_topic
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.records import Record
from braid_compat.results import FEATURES

Written = Mapping[Partition, list[Record]]
ISOLATION_VERSIONS = {"list_offsets": 2}
# Which of these a fenced producer gets depends on the request's version and on who checks it. Clients give up the transaction after each.
FENCED = ("PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH", "INVALID_TXN_STATE", "TRANSACTION_ABORTABLE")
SHORT_TIMEOUT_MS, USUAL_EXPIRY_INTERVAL_MS = 2000, 10_000
EPOCH_BUMP_VERSION = 3  # of InitProducerId


def probe(context: Context) -> None:
    offered(context, context.call("init_producer_id", transactional_id=context.name("producer"), transaction_timeout_ms=usual_timeout_ms(context)))


TRANSACTIONS = Feature("transactions", FEATURES, ("end_txn", "add_partitions_to_txn"), probe)


class History:
    """What was written to some partitions, and which of it a read_committed consumer must get."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self.all: dict[Partition, list[Record]] = collections.defaultdict(list)
        self.visible: dict[Partition, list[Record]] = collections.defaultdict(list)

    def aborted(self, *writes: Written) -> None:
        self._add(self.all, writes)

    def committed(self, *writes: Written) -> None:
        self._add(self.all, writes)
        self._add(self.visible, writes)

    def plain(self, partition: Partition) -> None:
        self.committed({partition: write(self._context, partition, some_records(1))})

    def end(self, partition: Partition) -> int:
        return self.all[partition][-1].offset + 1

    def verify(self) -> None:
        """All transactions must have ended."""
        for partition in self.all:
            self.verify_from(partition, 0)
            expect_records(self._context, read(self._context, partition, 0, self.end(partition)), self.all[partition])

    def verify_from(self, partition: Partition, first: int, **fetch: int) -> None:
        expected = [each for each in self.visible[partition] if each.offset >= first]
        expect_records(self._context, read(self._context, partition, first, self.end(partition), True, **fetch), expected)

    def verify_in_one_fetch(self) -> None:
        """Follows verify(), which has waited for the transaction markers."""
        fetched = partitions_of("fetch", self._context.ok("fetch", **fetch_body(dict.fromkeys(self.all, 0), committed=True)))
        for partition in self.all:
            records, position = consumed(fetched[partition], 0, committed=True)
            expect_records(self._context, records, [each for each in self.visible[partition] if each.offset < position])

    @staticmethod
    def _add(to: dict[Partition, list[Record]], writes: tuple[Written, ...]) -> None:
        for written in writes:
            for partition, records in written.items():
                to[partition] = sorted(to[partition] + records, key=lambda record: record.offset)


@TRANSACTIONS.scenario("a commit shows all records of a transaction and an abort none",
                       "A transactional producer fails, or read_committed consumers miss committed records or get aborted ones.")
def atomicity(context: Context) -> None:
    first, second, name, history = create_topic(context, 2), create_topic(context), context.name("producer"), History(context)
    partitions = [(first, 0), (first, 1), (second, 0)]
    for versions in all_versions(context):
        producer = Producer(context, name, versions)
        history.committed(producer.write(partitions[0]), producer.write(*partitions, codec="gzip"))
        producer.commit()
        history.aborted(producer.write(*partitions[1:]), producer.write(*partitions, codec="gzip"))
        producer.abort()
        history.committed(producer.write(*partitions[::2]))
        producer.commit()
    history.verify()
    for _ in context.every_version("fetch"):
        history.verify_in_one_fetch()


@TRANSACTIONS.scenario("a transaction takes every codec and kind of record",
                       "An exactly-once application cannot write compressed batches, headers, tombstones or large records, or they are changed.")
def contents(context: Context) -> None:
    partition, history = (create_topic(context), 0), History(context)
    producer = Producer(context, context.name("producer"), newest_versions(context)[-1])
    for codec in usable_codecs(context):
        history.committed(producer.write(partition, content=of_every_shape(), codec=codec))
    history.committed(producer.write(partition, content=[Record(None, noise(900 << 10))]))
    producer.commit()
    history.verify()


@TRANSACTIONS.scenario("interleaved transactions are told apart from any offset",
                       "A read_committed consumer that resumes inside a transaction, or fetches little at a time, gets aborted records or misses others.")
def interleaving(context: Context) -> None:
    partition, history, protocols = (create_topic(context), 0), History(context), newest_versions(context)
    one, other = (Producer(context, context.name("producer"), versions) for versions in (protocols[0], protocols[-1]))
    for long, short in ((one, other), (other, one)):
        history.aborted(long.write(partition))
        history.committed(short.write(partition))
        history.plain(partition)
        short.commit()
        history.aborted(short.write(partition), long.write(partition))
        short.abort()
        history.committed(short.write(partition))
        history.aborted(long.write(partition))
        long.abort()
        history.committed(long.write(partition))
        short.commit()
        long.commit()
    history.verify()
    history.verify_from(partition, 0, partition_bytes=1)
    for first in range(1, history.end(partition)):
        history.verify_from(partition, first)


def _expect_held_back(context: Context, partition: Partition, before: list[Record], first_open: int) -> None:
    expect_records(context, read(context, partition, 0, first_open, committed=True), before)
    fetched = partitions_of("fetch", context.ok("fetch", **fetch_body({partition: first_open}, committed=True, max_wait_ms=0)))[partition]
    context.expect("records of an open transaction", consumed(fetched, first_open, committed=True)[0], [])
    context.expect("last stable offset", fetched["last_stable_offset"], first_open)
    context.expect("latest offset for read_committed", list_offset(context, partition, LATEST, committed=True)["offset"], first_open)


@TRANSACTIONS.scenario("an open transaction holds back read_committed consumers",
                       "A read_committed consumer gets records that may still be aborted, or skips them when it starts at the end.")
def isolation(context: Context) -> None:
    name = context.name("producer")
    for versions in newest_versions(context):
        partition, producer, history = (create_topic(context), 0), Producer(context, name, versions), History(context)
        history.plain(partition)
        before = history.visible[partition]
        history.committed(opened := producer.write(partition))
        history.plain(partition)
        expect_records(context, read(context, partition, 0, history.end(partition)), history.all[partition])
        context.expect("latest offset for read_uncommitted", list_offset(context, partition)["offset"], history.end(partition))
        for _ in context.every_version("fetch", "list_offsets", lowest=ISOLATION_VERSIONS):
            _expect_held_back(context, partition, before, opened[partition][0].offset)
        producer.commit()
        history.verify()
        latest = list_offset(context, partition, LATEST, committed=True)["offset"]
        context.require(latest >= history.end(partition), "latest offset after the commit", latest, f"at least {history.end(partition)}")


@TRANSACTIONS.scenario("the oldest open transaction decides what is stable",
                       "With several producers, read_committed consumers get records that may still be aborted, or wait for all transactions to end.")
def overlapping(context: Context) -> None:
    partition, history, protocols = (create_topic(context), 0), History(context), newest_versions(context)
    long, short = (Producer(context, context.name("producer"), versions) for versions in (protocols[0], protocols[-1]))

    def expect_stable_until(opened: Written) -> None:
        first_open = opened[partition][0].offset
        read(context, partition, 0, history.end(partition))
        _expect_held_back(context, partition, [each for each in history.visible[partition] if each.offset < first_open], first_open)

    history.plain(partition)
    history.committed(oldest := long.write(partition), short.write(partition), long.write(partition))
    short.commit()
    history.aborted(newest := short.write(partition))
    expect_stable_until(oldest)
    long.commit()
    expect_stable_until(newest)
    short.abort()
    history.verify()


@TRANSACTIONS.scenario("a consumer with a fetch session follows transactions",
                       "A running read_committed consumer stalls after a commit, or gets aborted records.")
def fetch_session(context: Context) -> None:
    partition, history = (create_topic(context), 0), History(context)
    producer = Producer(context, context.name("producer"), newest_versions(context)[-1])
    records: list[Record] = []
    position = session = epoch = 0

    def poll() -> None:
        nonlocal position, session, epoch
        response = context.ask("fetch", **fetch_body({partition: position}, committed=True, session_id=session, session_epoch=epoch))
        session, epoch = (response["session_id"], epoch + 1) if response.get("session_id") else (0, 0)
        context.expect("errors", errors_in(response), [])
        for fetched in partitions_of("fetch", response).values():
            new, position = consumed(fetched, position, committed=True)
            records.extend(new)
        context.require(position >= history.end(partition), "the consumer's position", position, f"at least {history.end(partition)}")

    for note, end in ((history.committed, producer.commit), (history.aborted, producer.abort)) * 2:
        note(producer.write(partition))
        end()
        context.eventually(poll)
    context.ask("fetch", **fetch_body({partition: position}, committed=True, max_wait_ms=0, session_id=session, session_epoch=-1))
    expect_records(context, records, history.visible[partition])


@TRANSACTIONS.scenario("repeated requests of a transaction take effect once", "After a lost response, a transactional producer fails or writes duplicates.")
def retries(context: Context) -> None:
    partition, name, history = (create_topic(context), 0), context.name("producer"), History(context)
    for versions in newest_versions(context):
        Producer(context, name, versions, int(context.cluster.facts.get("transaction.max.timeout.ms") or TIMEOUT_MS))  # Flink asks for a long timeout
        producer = Producer(context, name, versions)
        for _ in range(2):
            history.committed(producer.write(partition, repeat=True))
            producer.commit(repeat=True)
        history.aborted(producer.write(partition))
        producer.abort()
        if producer.version_of("init_producer_id") >= EPOCH_BUMP_VERSION:
            producer.initialize()
        history.committed(producer.write(partition))
        producer.commit()
    history.verify()


@TRANSACTIONS.scenario("a new instance aborts the transaction of the old one and fences it",
                       "After a failover, two instances of an application both write, or consumers stall behind the old one's transaction.")
def fencing(context: Context) -> None:
    partition, name, history = (create_topic(context), 0), context.name("producer"), History(context)
    for versions in all_versions(context):
        old = Producer(context, name, versions)
        history.aborted(old.write(partition))
        new = Producer(context, name, versions)
        history.verify_from(partition, 0)
        context.expect_error(old.try_write({partition: some_records(1)}), *FENCED)
        history.committed(new.write(partition))
        context.expect_error(old.try_end(committed=True), *FENCED)
        new.commit()
        if old.version_of("init_producer_id") >= EPOCH_BUMP_VERSION:  # a broker that lets the old instance recover must fence the new one
            recovery = old.try_initialize()
            context.expect_error(recovery if errors_in(recovery) else new.try_write({partition: some_records(1)}), *FENCED)
    history.verify()


def expiry_seconds(context: Context) -> float:
    """The time in which a transaction with the short timeout must be aborted. It is 0, and the report says why, if that may take too long."""
    interval_ms = int(context.cluster.facts.get("transaction.abort.timed.out.transaction.cleanup.interval.ms") or USUAL_EXPIRY_INTERVAL_MS)
    if interval_ms > USUAL_EXPIRY_INTERVAL_MS:
        context.leave_out(f"the broker looks for expired transactions only every {interval_ms} ms")
        return 0
    return (SHORT_TIMEOUT_MS + interval_ms) / 1000 + context.cluster.timeout


@TRANSACTIONS.scenario("an abandoned transaction is aborted after its timeout", "A producer that crashes blocks read_committed consumers for ever.")
def expiry(context: Context) -> None:
    if not (seconds := expiry_seconds(context)):
        return
    partition = create_topic(context), 0
    producer, begin = Producer(context, context.name("producer"), newest_versions(context)[-1], SHORT_TIMEOUT_MS), time.monotonic()
    errors = errors_in(producer.try_write({partition: some_records(2)}))
    if set(errors) & set(FENCED) and time.monotonic() - begin > SHORT_TIMEOUT_MS / 1000:
        context.leave_out("the transaction expired before its first write")
        return
    context.expect("errors", errors, [])
    after = write(context, partition, some_records(1))
    context.eventually(lambda: expect_records(context, read(context, partition, committed=True), after), seconds)
    context.expect_error(producer.try_end(committed=True), *FENCED)
    restarted = Producer(context, producer.transactional_id, newest_versions(context)[-1])  # its commit must not include the expired records
    after += restarted.write(partition)[partition]
    restarted.commit()
    expect_records(context, read(context, partition, 0, after[-1].offset + 1, committed=True), after)


@TRANSACTIONS.scenario("open transactions are listed and described", "Tools and Flink cannot find the transactions that block consumers.",
                       optional_apis=("describe_transactions", "list_transactions", "describe_producers"))
def descriptions(context: Context) -> None:
    (topic, index), name = (create_topic(context), 0), context.name("producer")
    producer = Producer(context, name, newest_versions(context)[-1])
    write(context, (topic, index), some_records(1))
    first_open = producer.write((topic, index))[topic, index][0].offset

    def expect_state(is_open: bool) -> None:
        described, = context.ok("describe_transactions", transactional_ids=[name])["transaction_states"]
        states = ("Ongoing",) if is_open else ("CompleteCommit", "Empty")
        context.require(described["transaction_state"] in states, "transaction_state", described["transaction_state"], " or ".join(states))
        context.expect("transaction", [described[key] for key in ("producer_id", "producer_epoch", "transaction_timeout_ms")],
                       [producer.id, producer.epoch, usual_timeout_ms(context)])
        if is_open:
            context.expect("partitions of the transaction", described["topics"], [{"topic": topic, "partitions": [index]}])
        for _ in context.every_version("list_transactions"):
            listed = context.ok("list_transactions", state_filters=["Ongoing"], producer_id_filters=[producer.id])["transaction_states"]
            context.expect("whether it is listed as ongoing", name in [each["transactional_id"] for each in listed], is_open)
        active = partitions_of("describe_producers", context.ok("describe_producers", topics=[{"name": topic, "partition_indexes": [index]}]))
        starts = [(each["producer_id"], each["current_txn_start_offset"]) for each in active[topic, index]["active_producers"]]
        context.expect("producers and the starts of their open transactions", [each for each in starts if each[1] >= 0], [(producer.id, first_open)] * is_open)

    context.eventually(lambda: expect_state(is_open=True))
    producer.commit()
    context.eventually(lambda: expect_state(is_open=False))
