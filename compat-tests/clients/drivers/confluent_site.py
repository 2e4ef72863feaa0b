"""The librdkafka clients of `./dev bench site`. Each prints one JSON object, and exits with an error if a write, a commit or a count is wrong.

usage: confluent_site.py plain|idempotent|single SERVERS RECORDS_PER_SECOND TOPIC...
       confluent_site.py sync|async SERVERS GROUP TOPIC...
       confluent_site.py copy SERVERS GROUP OUTPUT_TOPIC TOPIC...

The producers take their phases from standard input, as go/franzsite does. `single` ignores the rate and sends one large record at a time.
The consumers start at the end of the topics, and expect the records of franzsite, whose values begin with their due time. One line of
standard input ends them: the start and the end of the measurement in nanoseconds since the epoch, and the number of records to expect.
"""

import collections
import functools
import json
import random
import sys
import threading
import time
from collections.abc import Iterable

from confluent_kafka import OFFSET_END, Consumer, KafkaError, Message, Producer, TopicPartition

RECORD_BYTES = 1024
SINGLE_RECORD_BYTES = 16384
POLL_RECORDS_MAX = 500  # the Java consumer's default
POLL_SECONDS = 0.05
WAIT_SECONDS = 60

Span = tuple[int, int]  # the first and the last time at which an operation's records were due, in nanoseconds since the epoch
Samples = list[tuple[Span, int]]  # with each operation's latency in nanoseconds


def percentiles(samples: Samples, begin: int, end: int) -> dict[str, float]:
    """Milliseconds by name, of the operations whose span overlaps the interval. The result is empty if there are none."""
    latencies = sorted(latency / 1e6 for (first, last), latency in samples if begin <= last and first < end)
    return {"p50": latencies[len(latencies) // 2], "p99": latencies[len(latencies) * 99 // 100]} if latencies else {}


class Input(threading.Thread):
    """Collects the lines of standard input with their arrival times. The thread ends with the input."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.lines: list[tuple[str, int]] = []
        self.start()

    def run(self) -> None:
        for line in sys.stdin:
            self.lines.append((line.strip(), time.time_ns()))


class Writer:
    """One producer, with librdkafka's defaults apart from `settings`."""

    def __init__(self, servers: str, settings: dict[str, object]) -> None:
        self.producer = Producer({"bootstrap.servers": servers, **settings})
        self.samples: Samples = []

    def send(self, topic: str, key: str, value: bytes, due: int) -> None:
        self.producer.produce(topic, value, key, on_delivery=functools.partial(self._acknowledge, due))

    def _acknowledge(self, due: int, error: KafkaError | None, message: Message) -> None:
        if error:
            sys.exit(f"cannot write to {message.topic()}: {error}")
        self.samples.append(((due, due), time.time_ns() - due))

    def flush(self) -> None:
        if left := self.producer.flush(WAIT_SECONDS):
            sys.exit(f"{left} records are not acknowledged after {WAIT_SECONDS} s")

    def send_at_rate(self, topics: list[str], rate: int, phases: Input) -> None:
        """The schedule does not depend on acknowledgements. poll() can only wait for whole milliseconds, so the loop sleeps instead."""
        value, choices, began, number = bytes(RECORD_BYTES), random.Random(0), time.time_ns(), 0
        while phases.is_alive():
            due = began + number * 10**9 // rate
            if (early := due - time.time_ns()) > 0:
                time.sleep(early / 1e9)
            self.send(choices.choice(topics), str(number), value, due)
            self.producer.poll(0)
            number += 1

    def send_one_at_a_time(self, topic: str, phases: Input) -> None:
        value = bytes(SINGLE_RECORD_BYTES)
        while phases.is_alive():
            acknowledged = len(self.samples)
            self.send(topic, "single", value, time.time_ns())
            while len(self.samples) == acknowledged:
                self.producer.poll(POLL_SECONDS)
            (sent, _), latency = self.samples[-1]
            self.samples[-1] = ((sent, time.time_ns()), latency)  # A record that outlasts a whole phase belongs to it.


def produce(mode: str, servers: str, rate: str, *topics: str) -> dict[str, object]:
    writer = Writer(servers, {"plain": {}, "idempotent": {"enable.idempotence": True}, "single": {"linger.ms": 0}}[mode])
    for topic in topics:  # The schedule starts once the producer has its metadata and its id.
        writer.send(topic, "first", b"", time.time_ns())
    writer.flush()
    print("the first record is acknowledged", file=sys.stderr, flush=True)
    phases = Input()
    if mode == "single":
        writer.send_one_at_a_time(topics[0], phases)
    else:
        writer.send_at_rate(list(topics), int(rate), phases)
    writer.flush()
    begins = [0, *(end for _, end in phases.lines)]
    return {"records": len(writer.samples),
            "latency_ms": {name: percentiles(writer.samples, begin, end) for begin, (name, end) in zip(begins, phases.lines, strict=False)}}


class Reader:
    """The only member of a group. It has its partitions, at their end offsets, when the constructor returns."""

    def __init__(self, servers: str, group: str, topics: Iterable[str], settings: dict[str, object]) -> None:
        self.consumer = Consumer({"bootstrap.servers": servers, "group.id": group, "enable.auto.commit": False, **settings})
        self.positions: dict[tuple[str, int], int] = {}
        self.records = 0
        self.consumer.subscribe(list(topics), on_assign=self._start_at_end)
        while not self.positions:
            self.poll()

    def _start_at_end(self, consumer: Consumer, partitions: list[TopicPartition]) -> None:
        if self.positions:
            sys.exit("the group was rebalanced during the measurement")
        ends = consumer.offsets_for_times([TopicPartition(each.topic, each.partition, OFFSET_END) for each in partitions], WAIT_SECONDS)
        if failed := [each for each in ends if each.error or each.offset < 0]:
            sys.exit(f"cannot get the end offset of {failed[0]}")
        consumer.assign(ends)
        self.positions = {(each.topic, each.partition): each.offset for each in ends}

    def poll(self) -> list[Message]:
        """Waits for one record and adds those that have already arrived, as a poll of the Java consumer does."""
        first = self.consumer.poll(POLL_SECONDS)
        messages = [] if first is None else [first, *self.consumer.consume(POLL_RECORDS_MAX - 1, 0)]
        for message in messages:
            if message.error():
                sys.exit(f"cannot read: {message.error()}")
            if message.offset() < self.positions[message.topic(), message.partition()]:
                sys.exit(f"offset {message.offset()} of {message.topic()}-{message.partition()} was delivered twice")
            self.positions[message.topic(), message.partition()] = message.offset() + 1
        self.records += len(messages)
        return messages


class Processor:
    """Reads the site's records, and after every poll commits their offsets, or copies them in a transaction."""

    def __init__(self, mode: str, servers: str, group: str, topics: list[str]) -> None:
        self.samples: dict[str, Samples] = collections.defaultdict(list)
        self.pending: collections.deque[tuple[Span, int]] = collections.deque()  # the unconfirmed commits, and when they started
        self.committed: dict[tuple[str, int], int] = {}
        self.mode = mode
        if mode == "copy":
            self.output, *topics = topics
            self.producer = Producer({"bootstrap.servers": servers, "transactional.id": group})
            self.producer.list_topics(self.output, WAIT_SECONDS)
            self.producer.init_transactions(WAIT_SECONDS)
            self.copies = Reader(servers, f"{group}-check", [self.output], {})
            self.copies.consumer.pause(self.copies.consumer.assignment())  # It only counts the copies afterwards.
        self.reader = Reader(servers, group, topics, {"on_commit": self._confirm} if mode == "async" else {})

    def _confirm(self, error: KafkaError | None, partitions: list[TopicPartition]) -> None:
        if error := error or next((each.error for each in partitions if each.error), None):
            sys.exit(f"cannot commit: {error}")
        span, started = self.pending.popleft()
        self.samples["commit"].append((span, time.time_ns() - started))

    def _copy(self, messages: list[Message], offsets: list[TopicPartition], span: Span, started: int) -> None:
        self.producer.begin_transaction()
        for message in messages:
            self.producer.produce(self.output, message.value(), message.key())
        self.producer.send_offsets_to_transaction(offsets, self.reader.consumer.consumer_group_metadata(), WAIT_SECONDS)
        sent = time.time_ns()
        self.producer.commit_transaction(WAIT_SECONDS)
        ended = time.time_ns()
        for name, latency in (("transaction", ended - started), ("sending its offsets", sent - started), ("its commit", ended - sent)):
            self.samples[name].append((span, latency))

    def step(self) -> None:
        if not (messages := self.reader.poll()):
            return
        started = time.time_ns()
        positions = {(message.topic(), message.partition()): message.offset() + 1 for message in messages}
        offsets = [TopicPartition(topic, partition, offset) for (topic, partition), offset in positions.items()]
        self.committed |= positions
        dues = [int.from_bytes(message.value()[:8]) for message in messages]
        span = (min(dues), max(dues))
        if self.mode == "copy":
            self._copy(messages, offsets, span, started)
            return
        self.samples["end to end"] += [((due, due), started - due) for due in dues]
        self.pending.append((span, started))
        results = self.reader.consumer.commit(offsets=offsets, asynchronous=self.mode == "async")
        if self.mode == "sync":
            self._confirm(None, results)

    def verify(self, records: int) -> None:
        """Checks the number of records, the group's offsets, and the committed copies."""
        if self.reader.records != records:
            sys.exit(f"the consumer read {self.reader.records} of {records} records")
        stored = self.reader.consumer.committed([TopicPartition(*key) for key in self.committed], WAIT_SECONDS)
        if {(each.topic, each.partition): each.offset for each in stored} != self.committed:
            sys.exit("the group's offsets differ from those that were committed")
        if self.mode == "copy":
            self.copies.consumer.resume(self.copies.consumer.assignment())
            deadline = time.monotonic() + WAIT_SECONDS
            while self.copies.records < records and time.monotonic() < deadline:
                self.copies.poll()
            if self.copies.records != records:
                sys.exit(f"{self.output} has {self.copies.records} committed copies of {records} records")
            self.copies.consumer.close()
        self.reader.consumer.close()


def consume(mode: str, servers: str, group: str, *topics: str) -> dict[str, object]:
    processor = Processor(mode, servers, group, list(topics))
    print("the partitions are assigned", file=sys.stderr, flush=True)
    ending = Input()
    while ending.is_alive():
        processor.step()
    begin, end, records = map(int, ending.lines[0][0].split())
    deadline = time.monotonic() + WAIT_SECONDS
    while (processor.reader.records < records or processor.pending) and time.monotonic() < deadline:
        processor.step()
    if processor.pending:
        sys.exit(f"{len(processor.pending)} commits are not confirmed after {WAIT_SECONDS} s")
    processor.verify(records)
    return {"latency_ms": {name: percentiles(samples, begin, end) for name, samples in processor.samples.items()}}


if __name__ == "__main__":
    if len(sys.argv) < 5 or sys.argv[1] not in ("plain", "idempotent", "single", "sync", "async", "copy"):
        sys.exit(__doc__)
    print(json.dumps((consume if sys.argv[1] in ("sync", "async", "copy") else produce)(*sys.argv[1:])))
