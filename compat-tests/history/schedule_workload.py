"""librdkafka writes to a schedule topic and reads its target while brokers fail, and the rules that this history must obey."""

import collections
import concurrent.futures
import contextlib
import dataclasses
import itertools
import random
import threading
import time
from collections.abc import Iterator, Sequence

import confluent_kafka

from harness.broker import PATIENCE_SECONDS, eventually
from harness.transaction_calls import Producer, Session

SOURCE, TARGET, TRANSACTIONAL_ID = "later", "due", "scheduling"
PLAIN_PARTITIONS, PARTITIONS = 2, 3  # the last one has the transactions, which would hold tombstones back
DELAY_MS_MAX = 2000
SETTLED_MS = 1000  # a record or tombstone that was acknowledged this long before a due time counts as waiting by then
BURST_MAX = 100  # a writer makes up for this many of the records that it could not send during a fault
OFFSET_RESET = -140  # librdkafka's error after which a partition is no longer fetched


def now_ms() -> int:
    return time.time_ns() // 1_000_000


@dataclasses.dataclass
class Scheduled:
    """Its name is its key and value. `outcome` is "unknown", "stored" or "aborted". Times are milliseconds since 1970."""

    partition: int
    due: int
    outcome: str = "unknown"
    offset: int | None = None
    acknowledged: int | None = None
    has_tombstone: bool = False
    cancelled: int | None = None  # when the tombstone was acknowledged

    def deliveries(self) -> tuple[int, ...]:
        """How often it may be in the target."""
        if self.outcome == "aborted" or (self.outcome == "stored" and self.cancelled is not None and self.cancelled + SETTLED_MS <= self.due):
            return (0,)
        return (1,) if self.outcome == "stored" and not self.has_tombstone else (0, 1)


@dataclasses.dataclass(frozen=True)
class Arrival:
    partition: int
    offset: int
    key: str
    value: str | None
    due_header: int
    timestamp: int
    received: int


def findings(scheduled: dict[str, Scheduled], arrivals: list[Arrival]) -> Iterator[str]:
    """The arrivals of each partition are in the order in which a read_uncommitted consumer got them."""
    latest: dict[int, tuple[int, int]] = {}  # the greatest due time and offset so far, by partition
    for arrival in arrivals:
        sent = scheduled.get(arrival.key)
        if sent is None or (arrival.value, arrival.partition, arrival.due_header) != (arrival.key, sent.partition, sent.due):
            yield f"{arrival} differs from what was written"
            continue
        if min(arrival.timestamp, arrival.received) < sent.due:
            yield f"{arrival} is early"
        if sent.offset is None or sent.acknowledged is None:
            continue
        due, offset = latest[sent.partition] = max(latest.get(sent.partition, (0, 0)), (sent.due, sent.offset))
        if sent.offset < offset or (sent.offset > offset and sent.acknowledged + SETTLED_MS <= due):
            yield f"{arrival} was overtaken by offset {offset}, which was due at {due}: {sent}"
    counts = collections.Counter(arrival.key for arrival in arrivals)
    for name, sent in scheduled.items():
        if counts[name] not in sent.deliveries():
            yield f"{name} arrived {counts[name]} times: {sent}"


class ScheduleWorkload:
    """Runs from its creation until it is closed. Retention would remove the schedule topic's records at once if they were not waiting."""

    def __init__(self, ports: Sequence[int], seed: int, produce_seconds: float = 0.01) -> None:
        self._seed, self._produce_seconds, self._session = seed, produce_seconds, Session(*ports)
        self._config = {"bootstrap.servers": ",".join(f"127.0.0.1:{port}" for port in ports), "reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 100,
                        "topic.metadata.refresh.fast.interval.ms": 50, "log_level": 0}
        self._scheduled: dict[str, Scheduled] = {}
        self._arrivals: list[Arrival] = []
        self._positions = [0] * PARTITIONS
        self._consumer_error = "none"  # the latest
        self._numbers = itertools.count()
        self._stop_producing, self._stop_consuming = threading.Event(), threading.Event()
        self._session.create(TARGET, PARTITIONS, {"retention.ms": -1}, len(ports))
        self._session.create(SOURCE, PARTITIONS, {"schedule.target": TARGET, "retention.ms": 1, "segment.ms": 500}, len(ports))
        self._pool = concurrent.futures.ThreadPoolExecutor(PARTITIONS + 1)
        self._writers = [*(self._pool.submit(self._write, index) for index in range(PLAIN_PARTITIONS)), self._pool.submit(self._write_transactions)]
        self._reader = self._pool.submit(self._read)

    def _producer(self, config: dict[str, object] | None = None) -> confluent_kafka.Producer:
        """Sends only in flush(), so a partition has one batch outstanding.

        Before 2.3, librdkafka can fail fatally if it has two during a failover. max.in.flight does not prevent that, because it counts by connection.
        """
        return confluent_kafka.Producer({**self._config, "enable.idempotence": True, "linger.ms": 200_000, "retry.backoff.ms": 20, **(config or {})})

    def _schedule(self, producer: confluent_kafka.Producer, partition: int, delay_ms: int, outcome: str = "stored") -> str:
        def acknowledged(error: object, message: confluent_kafka.Message) -> None:
            if error is None:
                sent.offset = message.offset()
                if outcome == "stored":
                    sent.outcome, sent.acknowledged = outcome, now_ms()

        name = f"record-{next(self._numbers)}"
        sent = self._scheduled[name] = Scheduled(partition, (now_ms() + delay_ms) // 10 * 10, "aborted" if outcome == "aborted" else "unknown")
        producer.produce(SOURCE, name, name, partition, on_delivery=acknowledged, headers=[("deliver-at", str(sent.due).encode())])
        return name

    def _cancel(self, producer: confluent_kafka.Producer, name: str) -> None:
        def acknowledged(error: object, _message: object) -> None:
            sent.cancelled = now_ms() if error is None else None

        sent = self._scheduled[name]
        sent.has_tombstone = True
        producer.produce(SOURCE, None, name, sent.partition, on_delivery=acknowledged)

    def _write(self, partition: int) -> None:
        chance, producer, sent = random.Random(f"{self._seed}/{partition}"), self._producer(), time.monotonic()
        while not self._stop_producing.wait(self._produce_seconds):
            previous, sent = sent, time.monotonic()
            for _ in range(min(round((sent - previous) / self._produce_seconds), BURST_MAX)):
                self._schedule(producer, partition, chance.choice((chance.randint(-100, 200), chance.randint(0, DELAY_MS_MAX))))
                if chance.random() < 0.1:
                    self._cancel(producer, self._schedule(producer, partition, chance.choice((20, DELAY_MS_MAX))))
            while producer.flush(PATIENCE_SECONDS) > 0:
                assert not self._stop_producing.is_set(), "the last records were not acknowledged"

    def _write_transactions(self) -> None:
        chance = random.Random(self._seed + 1)
        while not self._stop_producing.is_set():
            producer = self._producer({"transactional.id": TRANSACTIONAL_ID, "transaction.timeout.ms": 600_000})
            with contextlib.suppress(confluent_kafka.KafkaException):  # an application starts over with a new producer
                producer.init_transactions(PATIENCE_SECONDS)
                while not self._stop_producing.wait(5 * self._produce_seconds):
                    commits = chance.random() < 0.7
                    producer.begin_transaction()
                    names = [self._schedule(producer, PLAIN_PARTITIONS, chance.randint(0, 300), "unknown" if commits else "aborted") for _ in range(3)]
                    producer.flush(PATIENCE_SECONDS)
                    time.sleep(chance.random() / 10)  # some become due while the transaction is open
                    (producer.commit_transaction if commits else producer.abort_transaction)(PATIENCE_SECONDS)
                    for name in names if commits else ():
                        self._scheduled[name].outcome, self._scheduled[name].acknowledged = "stored", now_ms()

    def _read(self) -> None:
        config = {**self._config, "group.id": "unused", "enable.auto.commit": False, "isolation.level": "read_uncommitted", "fetch.error.backoff.ms": 20,
                  "fetch.wait.max.ms": 100, "auto.offset.reset": "error"}
        with contextlib.closing(confluent_kafka.Consumer(config)) as consumer:
            consumer.assign([confluent_kafka.TopicPartition(TARGET, index, 0) for index in range(PARTITIONS)])
            while not self._stop_consuming.is_set():
                if (message := consumer.poll(0.1)) is not None and message.error():
                    self._consumer_error = f"{message.error()} in partition {message.partition()}"
                    assert message.error().code() != OFFSET_RESET, f"the consumer lost its offset: {self._consumer_error}"
                elif message is not None:
                    self._arrivals.append(Arrival(message.partition(), message.offset(), message.key().decode(), message.value() and message.value().decode(),
                                                  int(dict(message.headers() or ()).get("deliver-at", -1)), message.timestamp()[1], now_ms()))
                    self._positions[message.partition()] = message.offset() + 1

    def _raise_failures(self) -> bool:
        for task in filter(concurrent.futures.Future.done, (*self._writers, self._reader)):
            task.result()
        return True

    def await_progress(self, everywhere: bool = False) -> None:
        """Waits until the target's plain partitions have grown. With `everywhere`, the consumer must get more records of all partitions."""
        def positions() -> list[int]:
            return list(self._positions) if everywhere else [self._session.offset_at(TARGET, index) for index in range(PLAIN_PARTITIONS)]

        before = positions()
        eventually(lambda: self._raise_failures() and all(now > then for now, then in zip(positions(), before, strict=True)), "deliveries")

    def finish(self) -> list[str]:
        """Waits for a last record in each partition that is due after all others, and returns the violations."""
        self._stop_producing.set()
        for task in self._writers:
            task.result()
        Producer(self._session, TRANSACTIONAL_ID)  # ends an open transaction
        producer = self._producer()
        last = {self._schedule(producer, partition, DELAY_MS_MAX + 100) for partition in range(PARTITIONS)}
        producer.flush(PATIENCE_SECONDS)

        def has_last_records() -> bool:
            time.sleep(0.1)
            return self._raise_failures() and last <= {each.key for each in list(self._arrivals)}

        try:
            eventually(has_last_records, "the last records")
        except AssertionError as failure:
            ends = [self._session.offset_at(TARGET, index) for index in range(PARTITIONS)]
            sent = [self._scheduled[name] for name in last]
            raise AssertionError(f"{failure}: {sent}; the target ends at {ends}, the consumer is at {self._positions}, "
                                 f"and its last error is {self._consumer_error}") from None
        self._stop_consuming.set()
        self._reader.result()
        violations = list(findings(self._scheduled, self._arrivals))
        for partition in range(PARTITIONS):
            if self._session.values(TARGET, partition, committed=False) != [each.value for each in self._arrivals if each.partition == partition]:
                violations.append(f"partition {partition} of the target differs from what the consumer got")
        withheld = sum(each.deliveries() == (0,) for each in self._scheduled.values())
        print(f"counted: {len(self._arrivals)} scheduled records delivered, {withheld} cancelled or aborted")
        return violations

    def close(self) -> None:
        self._stop_producing.set()
        self._stop_consuming.set()
        self._pool.shutdown()
        self._session.close()
