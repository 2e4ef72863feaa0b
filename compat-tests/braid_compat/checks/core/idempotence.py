"""An idempotent producer's retries are stored once, and in order."""

from __future__ import annotations

import dataclasses

from braid_compat.checks.context import Context, errors_in, lasting_errors_in
from braid_compat.checks.core.samples import noise, of_every_shape, usable_codecs
from braid_compat.checks.partitions import Partition, at_offsets, expect_log, expect_logs, produce, produce_body, some_records, write
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_partitions, create_topic
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import Record, encode_batch
from braid_compat.results import CORE

IDEMPOTENCE = Feature("idempotence", CORE)
IN_FLIGHT = 5
NO_TIMEOUT = 2**31 - 1  # what Kafka's producer sends without a transactional id


@dataclasses.dataclass(frozen=True)
class Sent:
    data: bytes
    records: list[Record]  # with the offsets that they must get


class Log:
    """A new partition, and the records that it must hold."""

    def __init__(self, context: Context, partition: Partition | None = None) -> None:
        self._context, self.partition = context, partition or (create_topic(context), 0)
        self.records: list[Record] = []

    def expect_stored(self, sent: Sent, result: Fields | None = None) -> None:
        """Sends the batch, unless its result is given."""
        result = result or produce(self._context, self.partition, sent.data)
        self._context.expect("errors", errors_in(result), [])
        self._context.expect("base_offset", result["base_offset"], sent.records[0].offset)

    def expect_duplicate(self, sent: Sent, connection: str | None = None) -> None:
        """Clients take DUPLICATE_SEQUENCE_NUMBER for a success without an offset."""
        result = produce(self._context, self.partition, sent.data, connection=connection)
        if errors_in(result) != ["DUPLICATE_SEQUENCE_NUMBER"]:
            self.expect_stored(sent, result)

    def verify(self) -> None:
        """A last record shows that nothing else is on its way."""
        self.records += at_offsets(write(self._context, self.partition, some_records(1)), len(self.records))
        expect_log(self._context, self.partition, self.records)


class Producer:
    def __init__(self, context: Context, node: int | None = None, producer_id: int = -1, producer_epoch: int = -1) -> None:
        response = context.ok("init_producer_id", node=node, transaction_timeout_ms=NO_TIMEOUT, transactional_id=None, producer_id=producer_id,
                              producer_epoch=producer_epoch)
        self.id, self.epoch = response["producer_id"], response["producer_epoch"]
        context.require(min(self.id, self.epoch) >= 0, "producer_id and producer_epoch", (self.id, self.epoch), "none that is negative")
        self.sequences: dict[Partition, int] = {}

    def batch(self, log: Log, records: list[Record], codec: str = "none") -> Sent:
        """The next batch, which the log will have to hold."""
        sequence = self.sequences.get(log.partition, 0)
        self.sequences[log.partition] = sequence + len(records)
        sent = Sent(encode_batch(records, codec, producer_id=self.id, producer_epoch=self.epoch, base_sequence=sequence), at_offsets(records, len(log.records)))
        log.records += sent.records
        return sent


@IDEMPOTENCE.scenario("every producer gets an id of its own", "Producers cannot start, or one's records are dropped as duplicates of another's.")
def distinct_ids(context: Context) -> None:
    log, records = Log(context), some_records(2)
    producers = [Producer(context, node) for _ in context.every_version("init_producer_id") for node in [*context.cluster.brokers][:3] * 2]
    context.expect("number of distinct producer ids", len({each.id for each in producers}), len(producers))
    for _ in range(2):
        for producer in producers:
            log.expect_stored(producer.batch(log, records))
    log.verify()


@IDEMPOTENCE.scenario("a retried batch is stored once", "A retry after a lost response duplicates records, or fails the producer.")
def retries(context: Context) -> None:
    log, producer = Log(context), Producer(context)
    for _ in context.every_version("produce"):
        for count in (1, 3):
            log.expect_stored(sent := producer.batch(log, some_records(count)))
            log.expect_duplicate(sent)
            log.expect_duplicate(sent, connection="after a reconnect")
    for codec in usable_codecs(context):
        log.expect_stored(sent := producer.batch(log, of_every_shape(), codec))
        log.expect_duplicate(sent)
    log.expect_stored(sent := producer.batch(log, [Record(None, noise(900 << 10))]))
    log.expect_duplicate(sent)
    log.verify()


@IDEMPOTENCE.scenario("five batches in flight can all be retried", "Retries after a lost connection duplicate or reorder records.")
def in_flight(context: Context) -> None:
    log, producer, other = Log(context), Producer(context), Producer(context)
    log.expect_stored(producer.batch(log, some_records(1)))
    for size in (1, 2, 300):
        window = [producer.batch(log, some_records(size + number)) for number in range(IN_FLIGHT)]
        due = [context.send("produce", **produce_body(context, {log.partition: sent.data})) for sent in window]
        is_repeated = False  # after a transient error, a producer sends that batch and the later ones again
        for sent, result in zip(window, [partitions_of("produce", receive())[log.partition] for receive in due]):
            is_repeated |= errors_in(result) != lasting_errors_in(result)
            log.expect_stored(sent, None if is_repeated else result)
        log.expect_stored(other.batch(log, some_records(1)))
        for sent in window:
            log.expect_duplicate(sent, connection="after a reconnect")
    log.verify()


@IDEMPOTENCE.scenario("a batch that arrives very late is not stored again", "A request that was delayed on an old connection duplicates its records.")
def late_duplicate(context: Context) -> None:
    log, producer = Log(context), Producer(context)
    history = [producer.batch(log, some_records(2)) for _ in range(3 * IN_FLIGHT)]
    for sent in history:
        log.expect_stored(sent)
    for sent in history[:2]:  # its producer no longer waits for the response, which may therefore be any
        produce(context, log.partition, sent.data, connection="delayed")
    log.expect_stored(producer.batch(log, some_records(1)))
    log.verify()


@IDEMPOTENCE.scenario("a batch that overtakes another is refused", "Records are reordered or lost when an earlier request has to be retried.")
def gaps(context: Context) -> None:
    log, producer = Log(context), Producer(context)
    log.expect_stored(producer.batch(log, some_records(2)))
    for _ in context.every_version("produce"):
        delayed, early = producer.batch(log, some_records(1)), producer.batch(log, some_records(2))
        context.expect_error(produce(context, log.partition, early.data), "OUT_OF_ORDER_SEQUENCE_NUMBER")
        log.expect_stored(delayed)
        log.expect_stored(early)
    log.verify()


@IDEMPOTENCE.scenario("each partition has its own sequence", "An idempotent producer loses records or fails when it writes to several partitions.")
def sequences_by_partition(context: Context) -> None:
    logs, producer = [Log(context, each) for count in (3, 1) for each in create_partitions(context, count)], Producer(context)
    for is_uneven in (False, True, True):
        batches = {log: producer.batch(log, some_records(1 + number * is_uneven)) for number, log in enumerate(logs)}
        results = partitions_of("produce", context.ok("produce", **produce_body(context, {log.partition: sent.data for log, sent in batches.items()})))
        for log, sent in batches.items():
            log.expect_stored(sent, results[log.partition])
            log.expect_duplicate(sent)
    for committed in (False, True):
        expect_logs(context, {log.partition: log.records for log in logs}, committed)


@IDEMPOTENCE.scenario("equal records are no duplicates", "Records are dropped because they equal earlier ones.")
def equal_content(context: Context) -> None:
    log, producer, records = Log(context), Producer(context), some_records(2)
    for _ in range(3):
        log.expect_stored(producer.batch(log, records))
    for _ in range(3):
        log.records += at_offsets(write(context, log.partition, records), len(log.records))
    log.verify()


@IDEMPOTENCE.scenario("sequence numbers keep counting past 65,536", "An idempotent producer fails or repeats records after it has run for a while.")
def high_sequences(context: Context) -> None:
    log, producer, records = Log(context), Producer(context), [Record(None, b"")] * 7000
    for number in range(10):
        log.expect_stored(Sent(encode_batch(records, producer_id=producer.id, producer_epoch=producer.epoch, base_sequence=number * len(records)),
                               at_offsets(records[:1], number * len(records))))
    end, last = 10 * len(records), some_records(2)
    sent = Sent(encode_batch(last, producer_id=producer.id, producer_epoch=producer.epoch, base_sequence=end), at_offsets(last, end))
    log.expect_stored(sent)
    log.expect_duplicate(sent)
    expect_log(context, log.partition, sent.records)


@IDEMPOTENCE.scenario("a producer starts over with a new epoch", "After a delivery timeout, a producer cannot write again, or an abandoned batch is stored.")
def epoch_bump(context: Context) -> None:
    """Kafka's producer raises the epoch by itself. Others ask the broker, which may also give them a new id."""
    context.require_version("init_producer_id", 3)
    log, producer = Log(context), Producer(context)
    log.expect_stored(producer.batch(log, some_records(3)))
    abandoned = encode_batch(some_records(1), producer_id=producer.id, producer_epoch=producer.epoch, base_sequence=3)
    producer.epoch, producer.sequences = producer.epoch + 1, {}
    log.expect_stored(sent := producer.batch(log, some_records(3)))
    context.expect_error(produce(context, log.partition, abandoned), "INVALID_PRODUCER_EPOCH", "PRODUCER_FENCED")
    log.expect_duplicate(sent)
    log.expect_stored(producer.batch(log, some_records(1)))
    for _ in context.every_version("init_producer_id", lowest={"init_producer_id": 3}):
        producer = Producer(context, producer_id=producer.id, producer_epoch=producer.epoch)
        log.expect_stored(producer.batch(log, some_records(3)))
    log.verify()


@IDEMPOTENCE.scenario("a new epoch reaches each partition separately", "After a delivery timeout on one partition, a Java producer fails on its others.")
def epochs_by_partition(context: Context) -> None:
    """Kafka's producer keeps the old epoch on a partition until the batches that are in flight there are acknowledged."""
    context.require_version("init_producer_id", 3)
    (failed, healthy), producer = (Log(context, each) for each in create_partitions(context, 2)), Producer(context)
    for log in (failed, healthy):
        log.expect_stored(producer.batch(log, some_records(2)))
    delayed = producer.batch(healthy, some_records(2))
    producer.epoch, producer.sequences = producer.epoch + 1, {}
    failed.expect_stored(producer.batch(failed, some_records(2)))
    healthy.expect_stored(delayed)
    healthy.expect_duplicate(delayed)
    for log in (healthy, failed):
        log.expect_stored(producer.batch(log, some_records(2)))
        log.verify()
