"""Transactional writers, racing copiers and read_committed readers, as threads that record one history."""

import collections
import concurrent.futures
import contextlib
import itertools
import random
import threading
import time

import confluent_kafka

from harness.broker import PATIENCE_SECONDS, eventually
from harness.transaction_calls import ABORTABLE, FENCED, INVALID_STATE, OLD_EPOCH, UNKNOWN_MAPPING, Producer, Refused, Session
from transaction_rules import INPUT, OUTPUT, Poll, Transaction, TransactionHistory

PARTITIONS = 3
ALL = list(itertools.product((INPUT, OUTPUT), range(PARTITIONS)))
GROUP = "copiers"
PATIENT_MS = 600_000
ABANDONED_IDS = 1000  # the soak erases files twice a second, and each time the brokers rewrite the state of every id
NEARLY_EXHAUSTED_EPOCH = 30_000  # of 32,767; a rival uses at most the rest while a request is retried


def check_id_was_rotated(producer: Producer) -> None:
    """As on Kafka, a fenced instance gets INVALID_PRODUCER_ID_MAPPING once its rival has used up the producer id's epochs."""
    current = producer.session.describe(producer.name)
    is_rotated = current["producer_id"] != producer.id and current["producer_epoch"] < NEARLY_EXHAUSTED_EPOCH <= producer.epoch
    assert is_rotated, f"INVALID_PRODUCER_ID_MAPPING for {producer.identity()}, whose state is {current}"


def await_end(session: Session, name: str) -> None:
    eventually(lambda: session.describe(name)["transaction_state"].startswith(("Empty", "Complete")), f"the end of {name}")


class Workload:
    """The clients run while the `with` block does. They pause by waiting for the event `stop`."""

    def __init__(self, ports, seed, stop=None):
        self.history = TransactionHistory(clustered=len(ports) > 1, stable_offsets={partition: [] for partition in ALL})
        self.retried_ends = 0  # EndTxn requests that met a fault
        self._ports, self._seed, self._numbers = ports, seed, itertools.count()
        self._commits = collections.Counter()
        self._stop, self._ending = stop or threading.Event(), threading.Event()
        self._config = {"bootstrap.servers": ",".join(f"127.0.0.1:{port}" for port in ports), "reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 100,
                        "log_level": 0}
        self._clients = []

    def __enter__(self):
        with contextlib.closing(Session(*self._ports)) as session:
            for topic, mode in ((INPUT, "sync"), (OUTPUT, "majority")):
                session.create(topic, PARTITIONS, {"replication.mode": mode, "min.insync.replicas": 2}, len(self._ports))
        jobs = [(self._produce, "writer-1", 1, self._write), (self._produce, "writer-2", 2, self._write), (self._produce, "copier", 2, self._copy),
                (self._produce, "copier", 2, self._copy), (self._abandon,), (self._read,), (self._produce_with_librdkafka,), (self._read_with_librdkafka,)]
        pool = concurrent.futures.ThreadPoolExecutor(len(jobs))
        self._clients = [pool.submit(self._run, number, *job) for number, job in enumerate(jobs)]
        pool.shutdown(wait=False)
        return self

    def __exit__(self, failure, *_):
        self._stop.set()
        if failure is None:
            for client in self._clients:
                client.result()
            self._run(-1, self._read_final_state)

    def await_commits(self, *names):
        """Waits until these transactional ids have committed again, and returns just as some transaction ends."""
        before = self._commits.copy()

        def have_committed():
            for client in filter(concurrent.futures.Future.done, self._clients):
                client.result()
            return all(self._commits[name] > before[name] for name in names)

        eventually(have_committed, f"commits of {names}")
        self._ending.clear()
        self._ending.wait(PATIENCE_SECONDS)

    def _run(self, number, job, *arguments):
        with contextlib.closing(Session(*self._ports)) as session:
            job(session, random.Random(self._seed + number), *arguments)

    def _begin(self, name, instance, version):
        transaction = Transaction(f"{name}/{next(self._numbers)}", name, instance, version)
        self.history.transactions.append(transaction)
        return transaction

    def _end(self, transaction, commit, send):
        if commit:
            transaction.commit_sent, transaction.outcome = time.monotonic(), "unknown"
        self._ending.set()
        send(commit)
        if commit:
            transaction.outcome = "commit"
            self._commits[transaction.transactional_id] += 1

    def _poll(self, session, partition, offset, bytes_max):
        fetched = session.fetch(*partition, offset, bytes_max)
        self.history.polls.append(Poll(partition, time.monotonic(), fetched.records, (offset, fetched.end), fetched.stable, fetched.high, fetched.aborted))
        return fetched

    def _produce(self, session, chance, name, version, body):
        while not self._stop.is_set():
            sent, producer = time.monotonic(), Producer(session, name, version, PATIENT_MS)
            instance = sent, time.monotonic()
            try:
                while not self._stop.wait(chance.uniform(0, 0.1)):
                    body(producer, chance, transaction := self._begin(name, instance, version))
                    if chance.random() < 1 / 32:
                        break  # the application restarts
                    if transaction.writes:
                        retries = session.retries
                        self._end(transaction, chance.random() < 0.75, producer.end)
                        self.retried_ends += session.retries > retries
            except Refused as refusal:
                if name != "copier" or refusal.code not in (OLD_EPOCH, INVALID_STATE, FENCED, UNKNOWN_MAPPING):
                    raise
                if refusal.code == UNKNOWN_MAPPING:
                    check_id_was_rotated(producer)
                commits = self._commits[name]
                while self._commits[name] < commits + 2 and time.monotonic() < instance[1] + 10 and not self._stop.wait(0.1):
                    pass  # the rival makes some progress before it is fenced in turn

    @staticmethod
    def _next_write(chance, transaction, topic=INPUT, suffix=""):
        partition, value = chance.randrange(PARTITIONS), f"{transaction.name}/{len(transaction.writes)}{suffix}"
        transaction.writes.append(((topic, partition), value))
        return {"topic": topic, "value": value, "partition": partition}

    def _write(self, producer, chance, transaction):
        for _ in range(chance.randint(1, 4)):
            producer.send(**self._next_write(chance, transaction))
        partition = transaction.writes[0][0]
        recent = max(0, producer.session.offset_at(*partition) - 5)
        transaction.reads += [value for _, _, value in self._poll(producer.session, partition, recent, 1 << 20).records]

    def _copy(self, producer, chance, transaction):
        index = chance.randrange(PARTITIONS)
        fetched = self._poll(producer.session, (INPUT, index), max(0, producer.session.committed(GROUP, INPUT, index)), 500)
        while fetched.batches and not fetched.records:
            fetched = self._poll(producer.session, (INPUT, index), fetched.end, 500)
        for _, _, value in fetched.records:
            transaction.reads.append(value)
            producer.send(**self._next_write(chance, transaction, OUTPUT, f"={value}"))
        if fetched.records:
            transaction.position = index, fetched.end
            producer.send_offset(GROUP, INPUT, fetched.end, index)

    def _abandon(self, session, chance):
        """Leaves transactions to their timeout, which races with their writes."""
        counts = itertools.count()
        while not self._stop.wait(0.5):
            uses, number = divmod(next(counts), ABANDONED_IDS)
            if uses > 0:  # a new producer would abort a transaction that its coordinator has failed to time out
                await_end(session, f"abandoned-{number}")
            transaction = self._begin(f"abandoned-{number}", (0, 0), 1 + number % 2)
            try:
                self._write(Producer(session, transaction.transactional_id, transaction.version, chance.choice((1, 100))), chance, transaction)
            except Refused as refusal:
                if refusal.code not in (OLD_EPOCH, INVALID_STATE, FENCED, ABORTABLE):
                    raise

    def _read(self, session, chance):
        while not self._stop.wait(0.05):
            partition = chance.choice(ALL)
            self.history.stable_offsets[partition].append(stable := session.offset_at(*partition))
            self._poll(session, partition, max(0, stable - int(chance.expovariate(0.03))), chance.choice((1, 300, 3000)))

    def _produce_with_librdkafka(self, _session, chance):
        while not self._stop.is_set():
            sent = time.monotonic()
            producer = confluent_kafka.Producer({**self._config, "transactional.id": "librdkafka", "transaction.timeout.ms": PATIENT_MS})
            with contextlib.suppress(confluent_kafka.KafkaException):  # an application starts over with a new producer
                producer.init_transactions(PATIENCE_SECONDS)
                instance = sent, time.monotonic()
                while not self._stop.wait(chance.uniform(0, 0.1)):
                    transaction = self._begin("librdkafka", instance, 1)
                    producer.begin_transaction()
                    for _ in range(chance.randint(1, 4)):
                        producer.produce(**self._next_write(chance, transaction))
                    producer.flush(PATIENCE_SECONDS)
                    self._end(transaction, chance.random() < 0.75,
                              lambda commit, of=producer: (of.commit_transaction if commit else of.abort_transaction)(PATIENCE_SECONDS))

    def _read_with_librdkafka(self, *_):
        config = {**self._config, "group.id": "reader", "enable.auto.commit": False, "isolation.level": "read_committed", "fetch.error.backoff.ms": 50}
        with contextlib.closing(confluent_kafka.Consumer(config)) as consumer:
            consumer.assign([confluent_kafka.TopicPartition(*partition, 0) for partition in ALL])
            while not self._stop.is_set():
                if (message := consumer.poll(0.1)) is not None and not message.error():
                    records = [(message.offset(), None, message.value().decode())]
                    self.history.polls.append(Poll((message.topic(), message.partition()), time.monotonic(), records))
                    self._commits["librdkafka reader"] += 1

    def _read_final_state(self, session, _chance):
        for name in ("writer-1", "writer-2", "copier", "librdkafka"):
            Producer(session, name)
        for name in {each.transactional_id for each in self.history.transactions}:
            await_end(session, name)
        for partition in ALL:
            self.history.stable_offsets[partition].append(session.offset_at(*partition))
            self.history.logs[partition] = session.batches(*partition)
            offset = 0
            while (fetched := self._poll(session, partition, offset, 1 << 16)).batches:
                offset = fetched.end
        self.history.positions = {index: session.committed(GROUP, INPUT, index) for index in range(PARTITIONS)}
