"""librdkafka produces to a schedule topic and consumes its target, over kills, moves and failovers."""

import json
import pathlib
import struct
import tempfile
import time
import unittest

import confluent_kafka

from harness import log_dirs, wire
from harness.broker import PATIENCE_SECONDS, TEST_DEFAULTS, eventually
from harness.cluster import Cluster, ClusterBroker
from harness.cluster_admin import Admin
from harness.http_pages import Page

HOUR_MS = 3_600_000
DESCRIBE_SCHEDULE = 10_005
RETENTION = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 100, "log.cleaner.grace.ms": 0}


def now_ms():
    return int(time.time() * 1000)


def partition_of(broker, index=0):
    return json.loads(broker.http_get("/api/v1/partitions?topic=later"))["items"][index]


def await_waiting(broker, count, index=0):
    def status():
        found = partition_of(broker, index)["schedule"]
        return found and not found["loading"] and found["waiting"] == count and found
    return eventually(status, f"{count} waiting records")


def assert_dropped_with_topic(broker, count):
    eventually(lambda: Page(broker.http_get("/metrics")).value("braid_schedule_records_total", outcome="deleted") == count, "the metric")
    eventually(lambda: f"the topic was deleted with {count} waiting records" in broker.log(), "the log line")


class DeliveryCase(unittest.TestCase):
    def producer(self, **settings):
        producer = confluent_kafka.Producer({"bootstrap.servers": self.bootstrap, "enable.idempotence": True, "retry.backoff.ms": 10,
                                             "reconnect.backoff.ms": 10, "log_level": 0, **settings})
        producer.list_topics("later", PATIENCE_SECONDS)
        return producer

    def send(self, producer, records, partition=0):
        """Each record has a key, a value and a due time."""
        errors = []
        for key, value, due_ms in records:
            producer.produce("later", value, key, partition, on_delivery=lambda error, _: errors.append(error), headers={"deliver-at": str(due_ms)})
        self.assertEqual((producer.flush(PATIENCE_SECONDS), set(errors)), (0, {None}))

    def consume_until(self, last, partition=0):
        """The values of the target up to `last`, none of which may have come early."""
        consumer = confluent_kafka.Consumer({"bootstrap.servers": self.bootstrap, "group.id": "unused", "enable.auto.commit": False, "log_level": 0,
                                             "isolation.level": "read_uncommitted", "fetch.wait.max.ms": 50})
        consumer.list_topics("t", PATIENCE_SECONDS)
        consumer.assign([confluent_kafka.TopicPartition("t", partition, 0)])
        values = []
        while values[-1:] != [last]:
            message = consumer.poll(PATIENCE_SECONDS)
            self.assertIsNotNone(message, values[-10:])
            self.assertGreaterEqual(message.timestamp()[1], int(dict(message.headers())["deliver-at"]))
            values.append(message.value().decode())
        consumer.close()
        return values


class SingleBroker(DeliveryCase):
    def start(self, layout):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))).resolve()
        self.directories = (root / "a", root / "b")
        self.broker = ClusterBroker(root / "a", 1)
        self.broker.settings.update({**TEST_DEFAULTS, **RETENTION, "storage.layout": layout, "log.dirs": log_dirs.joined(self.directories),
                                     "transaction.state.log.num.partitions": 1, "offsets.topic.num.partitions": 1})
        self.addCleanup(self.broker.close)
        self.broker.start()
        self.bootstrap, self.admin = self.broker.address, Admin(self.broker.port)
        self.assertEqual(self.admin.create("t", 2), 0)
        self.assertEqual(self.admin.create("later", configs={"schedule.target": "t", "retention.ms": 1}), 0)

    def test_committed_records_arrive_in_order_unless_cancelled_and_retention_keeps_the_rest(self):
        for layout in ("commitlog", "partition"):
            self.start(layout)
            producer = self.producer(**{"transactional.id": "writer", "compression.type": "lz4"})
            producer.init_transactions(PATIENCE_SECONDS)
            soon = now_ms() + 500
            producer.begin_transaction()
            self.send(producer, [("k", "aborted", soon - 1000)], 1)
            producer.abort_transaction(PATIENCE_SECONDS)
            producer.begin_transaction()
            self.send(producer, [("k", "c", soon + 100), ("k", "a", soon), ("k", "b", soon), ("gone", "cancelled", soon)], 1)
            self.send(producer, [("k", "waits", soon + HOUR_MS), ("gone", None, 0)], 1)
            producer.commit_transaction(PATIENCE_SECONDS)
            self.assertEqual(self.consume_until("c", 1), ["a", "b", "c"])

            status = await_waiting(self.broker, 1, 1)
            self.assertEqual((status["next_due_ms"], status["lateness_ms"], status["problem"]), (soon + HOUR_MS, 0, None))
            page = Page(self.broker.http_get("/metrics"))
            self.assertEqual([page.value("braid_schedule_records_total", outcome=each) for each in ("delivered", "cancelled")], [3, 1])
            self.assertEqual(page.value("braid_schedule_waiting_records", topic="later"), 1)
            with wire.Client(self.broker.port) as client:
                described = client.round_trip(wire.frame(wire.header(DESCRIBE_SCHEDULE, 0) + struct.pack(">i", 5) + b"later"))
            self.assertEqual(struct.unpack_from(">hi", described, 4), (0, 2))
            self.assertEqual(struct.unpack_from(">i?q?q", described, 10 + 42), (1, False, 1, True, soon + HOUR_MS))

            eventually(lambda: partition_of(self.broker, 1)["start_offset"] >= 2, "retention")
            self.broker.kill()
            self.broker.start()
            await_waiting(self.broker, 1, 1)
            self.assertLessEqual(partition_of(self.broker, 1)["start_offset"], 6)
            self.assertEqual(self.broker.stop(), 0)

    def test_the_index_on_disk_follows_a_move_and_goes_with_the_topic(self):
        def indexes():
            return [path.parents[3] for directory in self.directories for path in directory.glob("shard-0/schedule/*/checkpoint")]

        self.start("commitlog")
        log_dirs.move(self.broker.port, ("later", 0), self.directories[0])
        producer, far = self.producer(), now_ms() + HOUR_MS
        self.send(producer, [(None, "x" * 900_000, far)] * 20)  # so much makes the broker save the index
        eventually(lambda: indexes() == [self.directories[0]], "the index")
        log_dirs.move(self.broker.port, ("later", 0), self.directories[1])
        eventually(lambda: indexes() == [self.directories[1]], "the index to move")
        self.send(producer, [(None, "a", now_ms() + 200)])
        self.broker.kill()
        self.broker.start()
        self.assertEqual(self.consume_until("a"), ["a"])
        await_waiting(self.broker, 20)
        self.assertEqual(self.admin.delete("later"), 0)
        eventually(lambda: not indexes(), "the index to be removed")
        assert_dropped_with_topic(self.broker, 20)


class InACluster(DeliveryCase):
    def test_each_record_arrives_once_over_failovers_of_both_leaders(self):
        cluster = self.enterContext(Cluster(3, {"offsets.topic.num.partitions": 1}))
        brokers, self.bootstrap = cluster.brokers, cluster.bootstrap
        admin = Admin(brokers[3].port)
        self.assertEqual(admin.create("t", on=[[2, 3, 1]]), 0)
        self.assertEqual(admin.create("later", on=[[1, 3, 2]], configs={"schedule.target": "t"}), 0)
        first = now_ms()
        self.send(self.producer(), [(None, str(number), first + 5 * number) for number in range(500)])
        self.consume_until("20")
        for node in (1, 2):
            brokers[node].kill()
            brokers[node].start()
            brokers[node].await_ready()
        self.send(self.producer(), [(None, "last", first + 2500)])
        self.assertEqual(self.consume_until("last"), [*map(str, range(500)), "last"])

        # While the target lacks in-sync replicas, a due record can still be cancelled.
        self.assertEqual([admin.delete("later"), admin.delete("t")], [0, 0])
        self.assertEqual(admin.create("t", on=[[3, 2]], configs={"min.insync.replicas": 2}), 0)
        self.assertEqual(admin.create("later", on=[[3]], configs={"schedule.target": "t"}), 0)
        brokers[2].kill()
        eventually(lambda: admin.partitions("t")[0]["isr_nodes"] == [3], "the ISR to shrink")
        producer = self.producer()
        self.send(producer, [("gone", "cancelled", first), (None, "kept", first), (None, "far", first + HOUR_MS)])
        eventually(lambda: "in-sync" in (await_waiting(brokers[3], 3)["problem"] or ""), "delivery to be blocked")
        self.send(producer, [("gone", None, 0)])
        await_waiting(brokers[3], 2)
        brokers[2].start()
        self.assertEqual(self.consume_until("kept"), ["kept"])
        await_waiting(brokers[3], 1)
        self.assertEqual(admin.delete("later"), 0)
        assert_dropped_with_topic(brokers[3], 1)


if __name__ == "__main__":
    unittest.main()
