"""One real client reads across offsets without records: those of compaction, of a move, of a view and of __consumer_offsets."""

import re
import unittest
from concurrent.futures import ThreadPoolExecutor

from braid_compat.protocol.batch_encoding import varint
from braid_compat.strict import odd_batches
from client_program import ClientProgram, chosen, enter
from harness import partition_calls as calls
from harness.broker import eventually
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.group_calls import GroupClient
from harness.tagged_batches import Row, decode, encode

NAME = chosen()
OLD, NEW = 1, 2
SETTINGS = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1,
            "log.cleaner.backoff.ms": 50, "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50, "log.retention.ms": -1,
            "broker.session.timeout.ms": 60_000}
COMPACTED = {"cleanup.policy": "compact", "segment.ms": 1, "min.cleanable.dirty.ratio": 0, "delete.retention.ms": 0}
IDLE_POLLS = 5
ABOVE_KAFKA_GO_FETCH_BYTES = 1_020_000


def plain(key, tag="", value=b"value"):
    return encode([Row(key, {"tag": tag}, value=value)])


def idempotent(key, sequence):
    return odd_batches.batch(odd_batches.record(0, varint(1) + key.encode()), 1, producer=5, epoch=0, sequence=sequence)


def tombstone(key):
    return odd_batches.batch(odd_batches.record(0, varint(1) + key.encode(), varint(-1)), 1)


class Gaps(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.brokers = enter(cls, Cluster(2, SETTINGS)).brokers
        cls.admin = Admin(cls.brokers[OLD].port)

    def setUp(self):
        self.topic = self.id().rpartition(".")[2]
        self.leader = self.brokers[OLD]
        self.client = self.enterContext(ClientProgram(NAME, self.leader.port))

    def create(self, configs, *batches):
        self.assertEqual(self.admin.create(self.topic, on=[[OLD]], configs=configs), 0)
        self.write(*batches)

    def write(self, *batches):
        for batch in batches:
            self.assertEqual(calls.produce(self.leader.port, {self.topic: batch})[0][0], 0)

    def await_compaction(self, offsets):
        def stored():
            batches = []
            while data := calls.fetch(self.leader.port, self.topic, batches[-1].end if batches else 0).records:
                batches += decode(data)
            return [offset for batch in batches for offset, _ in batch.keys]
        eventually(lambda: stored() == offsets, f"only the offsets {offsets} are left")

    def move(self):
        self.assertEqual(self.admin.reassign(self.topic, [NEW]), 0)
        self.leader = self.brokers[NEW]
        eventually(lambda: all(calls.leadership(each.port, self.topic).isr == [NEW] for each in self.brokers.values()), "the move")

    def subscribe(self, topic):
        self.client.subscribe("reader", topic, [topic])
        self.addCleanup(self.client.leave, "reader")

    def expect(self, *offsets):
        self.assertEqual([offset for _, offset, _ in self.client.consume("reader", len(offsets))], list(offsets))

    def sent_bytes(self):
        return int(re.search(rf'brokertopicmetrics_bytesout_total{{topic="{self.topic}"}} (\d+)', self.leader.http_get("/metrics"))[1])

    def expect_to_idle_at_the_end(self):
        """A client that has passed the gap is sent nothing more. kafka-go passes only records, so it waits before the gap."""
        def is_idle():
            before = self.sent_bytes()
            for _ in range(IDLE_POLLS):
                self.client.assigned("reader")
            return NAME == "kafka_go" or self.sent_bytes() == before
        eventually(is_idle, "the client has passed the gap")

    def test_a_gap_beside_an_emptied_batch_of_a_moved_topic(self):
        self.create(COMPACTED, plain("a"), idempotent("b", 0), idempotent("b", 1), plain("b"), plain("c"))
        self.await_compaction([0, 3, 4])
        self.move()
        self.subscribe(self.topic)
        self.expect(0, 3, 4)

    def check_expired_tombstones_at_the_end(self, moves):
        self.create(COMPACTED, *map(plain, "abcxy"), tombstone("x"), tombstone("y"))
        self.await_compaction([0, 1, 2])
        if moves:
            self.move()
        self.subscribe(self.topic)
        self.expect(0, 1, 2)
        self.expect_to_idle_at_the_end()
        self.write(plain("d"))
        self.expect(7)

    def test_expired_tombstones_at_the_end(self):
        self.check_expired_tombstones_at_the_end(moves=False)

    def test_expired_tombstones_at_the_end_of_a_moved_topic(self):
        self.check_expired_tombstones_at_the_end(moves=True)

    def test_an_emptied_batch_before_one_that_exceeds_the_fetch_size(self):
        self.create(COMPACTED, plain("a"), plain("c"), idempotent("b", 0), plain("b", value=bytes(ABOVE_KAFKA_GO_FETCH_BYTES)))
        self.await_compaction([0, 1, 3])
        self.subscribe(self.topic)
        self.expect(0, 1, 3)

    def test_records_at_the_end_that_are_not_in_the_view(self):
        self.create({"tag.header": "tag"}, *(plain("k", tag) for tag in "aaabb"))
        view = self.topic + "-view"
        self.assertEqual(self.admin.create(view, configs={"view.source": self.topic, "view.tags": "a"}), 0)
        self.subscribe(view)
        self.expect(0, 1, 2)
        self.expect_to_idle_at_the_end()
        self.write(plain("k", "b"), plain("k", "a"))
        self.expect(6)


class LagMonitor(unittest.TestCase):
    """It has its own broker, because erasing what the other tests delete would cut the history of __consumer_offsets short."""

    @unittest.skipIf(NAME == "kafka_go", "its Client leaves internal topics out of its metadata")
    def test_a_lag_monitor_that_starts_behind_follows_every_commit(self):
        behind, total = 38, 1000
        port = self.enterContext(Cluster(1, SETTINGS)).brokers[OLD].port
        client = self.enterContext(ClientProgram(NAME, port))
        self.assertEqual(Admin(port).create("t", on=[[OLD]]), 0)
        with GroupClient(port) as group, ThreadPoolExecutor() as pool:
            group.find_coordinator("busy")
            group.commit("busy", "t", {0: 0})
            first = calls.list_offset(port, "__consumer_offsets")[1]
            for offset in range(behind):
                group.commit("busy", "t", {0: offset})
            reading = pool.submit(client.read, "__consumer_offsets", total, offset=first)
            for offset in range(behind, total):
                group.commit("busy", "t", {0: offset})
            self.assertEqual([record.offset for record in reading.result()], list(range(first, first + total)))


if __name__ == "__main__":
    unittest.main()
