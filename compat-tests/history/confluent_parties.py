"""A producer and a reader with confluent-kafka, and so with librdkafka. Both go on by themselves when the broker is back."""

import collections
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition, libversion

from contents import record, to_bytes, to_text

OUTSTANDING_MAX = 200  # of a producer: there is always something under way, and never much
DELIVERY_MS = 60_000
# Before 2.3, librdkafka fails fatally if the retry of a batch in doubt is refused and the next batch is then out of order (its pull request 4438).
# A failover can cause that, so the slow writers of the cluster tests then keep one record outstanding per partition.
PIPELINES_SAFELY = libversion()[1] >= 0x02030000
SOON = {"reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 50, "topic.metadata.refresh.fast.interval.ms": 50}


def _settings(party, times_ms):
    scaled = {key: value * party.slowness for key, value in (SOON | times_ms).items()}
    return {"bootstrap.servers": f"127.0.0.1:{party.port}", "broker.address.family": "v4", **scaled}


class ConfluentWriter:
    """Idempotent. Whatever it was not told in the end is in doubt, for it has tried more than once."""

    def __init__(self, party):
        self.party, self.begin_ms = party, int(time.time() * 1000)
        self.busy = set()  # partitions that take no further record for now
        self.producer = Producer({**_settings(party, {"linger.ms": 1, "retry.backoff.ms": 10, "message.timeout.ms": DELIVERY_MS}),
                                  "enable.idempotence": True, "batch.num.messages": 20})

    def step(self):
        while self.party.written < self.party.wanted and len(self.producer) < OUTSTANDING_MAX:
            if self.party.written % self.party.partitions not in self.busy:
                self._write(self.party.written)
            self.party.written += 1
        self.producer.poll(0.01 * self.party.slowness)

    def _write(self, number):
        def told(failure, message):
            self.busy.discard(partition)
            self.party.say(f="send", op=number, type="info" if failure else "ok", offset=None if failure else message.offset(),
                           err=str(failure) if failure else None)

        partition, made = number % self.party.partitions, record(self.party.name, number, self.begin_ms)
        key, value, headers, timestamp = made
        if self.party.slowness > 1 and not PIPELINES_SAFELY:
            self.busy.add(partition)
        self.party.say(f="send", op=number, type="invoke", k=partition, v=made)
        self.producer.produce(self.party.topic, to_bytes(value), to_bytes(key), partition, on_delivery=told, timestamp=timestamp,
                              headers=[(name, to_bytes(content)) for name, content in headers])

    def finish(self):
        self.producer.flush()


class ConfluentReader:
    """From the beginning, and never assigned again."""

    def __init__(self, party):
        self.party = party
        self.consumer = Consumer({**_settings(party, {"fetch.wait.max.ms": 20, "fetch.error.backoff.ms": 10}), "group.id": "unused",
                                  "enable.auto.commit": False, "auto.offset.reset": "error", "check.crcs": True})
        for partition in range(party.partitions):
            party.say(f="assign", k=partition, offset=None)
        self.consumer.assign([TopicPartition(party.topic, partition, OFFSET_BEGINNING) for partition in range(party.partitions)])

    def step(self):
        since = time.monotonic()
        found = collections.defaultdict(list)
        for message in self.consumer.consume(500, 0.02 * self.party.slowness):
            if message.error():
                self.party.say(f="poll", type="fail", k=message.partition(), v=[], since=since, err=str(message.error()))
                continue
            headers = [[name, to_text(content)] for name, content in message.headers() or []]
            found[message.partition()].append([message.offset(), [to_text(message.key()), to_text(message.value()), headers,
                                                                  message.timestamp()[1]]])
        for partition, records in found.items():
            self.party.say(f="poll", type="ok", k=partition, v=records, since=since)

    def finish(self):
        self.consumer.close()
