"""Broker 1 of three has two directories. Each topic has one partition, led by broker 1, and is named after its replication mode."""

import contextlib
import shutil
import time
import unittest

from harness import log_dirs
from harness.broker import eventually
from harness.cluster import Cluster
from harness.cluster_admin import PREFERRED, Admin
from harness.cluster_calls import append, await_isr, create, first_partition
from harness.disks import BATCH, MIB, small_disk
from harness.faults import Faults
from harness.partition_calls import delete_records, list_offset, produce
from harness.records_on_the_wire import produce_request, record_batch
from harness.transaction_calls import Session
from harness.wire import Client

MODES = ("sync", "majority", "async")
SETTINGS = {"commitlog.file.bytes": 1 << 20, "commitlog.tail.bytes": 4 << 20, "auto.leader.rebalance.enable": "false",
            "broker.session.timeout.ms": 30_000, "replica.lag.time.max.ms": 600_000, "replica.election.wait.ms": 100}


class ThreeBrokers(unittest.TestCase):
    """All topics but "healthy" are in the directory `second`."""

    layout = "commitlog"

    def start(self, own=None, second=None, metadata_in_second=False):
        self.faults = self.enterContext(Faults())
        self.cluster = self.enterContext(Cluster(0, SETTINGS | {"storage.layout": self.layout}))
        self.broker = self.cluster.add_broker(own, start=False)
        self.first, self.second = self.broker.directory / "first", second or self.broker.directory / "second"
        self.broker.settings["log.dirs"] = log_dirs.joined([self.second, self.first] if metadata_in_second else [self.first, self.second])
        self.broker.environment.update(self.faults.environment)
        self.faults.begin("only-below", self.second)
        self.other, _ = (self.cluster.add_broker(start=False) for _ in range(2))
        self.cluster.start_brokers()
        eventually(lambda: len(Admin(self.broker.port).metadata()["brokers"]) == 3, "all brokers")
        self.session = self.enterContext(contextlib.closing(Session(self.broker.port)))
        self.written = {}
        for topic in (*MODES, "alone", "healthy"):
            self.assertEqual(create(self.broker, topic, [1] if topic == "alone" else [1, 2, 3], {"replication.mode": topic if topic in MODES else "sync"}), 0)
            self.write(topic)
            log_dirs.move(self.broker.port, (topic, 0), self.first if topic == "healthy" else self.second)
            self.write(topic)
        eventually(lambda: self.session.offset_at("async") > self.written["async"], "the asynchronous writes to be replicated")

    def write(self, topic):
        offset = append(self.cluster, topic)
        self.assertGreater(offset, self.written.get(topic, -1), f"{topic} has lost records")
        self.written[topic] = offset

    def await_leader(self, topic, leaders):
        eventually(lambda: first_partition(self.other, topic)["leader_id"] in leaders, f"{topic} to be led by one of {leaders}")

    def expect_failover(self):
        for topic in ("sync", "majority"):
            self.await_leader(topic, (2, 3))
            self.write(topic)
        self.await_leader("alone", (-1,))
        for topic in (*MODES, "alone"):
            eventually(lambda of=topic: first_partition(self.other, of)["offline_replicas"] == [1], f"the replica of {topic} to be offline")
        self.write("healthy")
        await_isr(self.other, "healthy", [1, 2, 3])

    def takes_lead(self, topic):
        Admin(self.broker.port).elect(PREFERRED, topic)
        return first_partition(self.broker, topic)["leader_id"] == 1

    def expect_broker_1_to_serve(self, topics):
        for topic in topics:
            await_isr(self.broker, topic, [1] if topic == "alone" else [1, 2, 3])
            eventually(lambda of=topic: self.takes_lead(of), f"broker 1 to lead {topic}")
            self.write(topic)
            eventually(lambda of=topic: len(self.session.values(of)) == self.written[of] + 1, f"all records of {topic}")


class OnCommitLog(ThreeBrokers):
    def test_the_partitions_of_a_failed_directory_fail_over_and_return(self):
        self.start()
        self.faults.begin("syncs-fail")
        self.assertEqual(Admin(self.broker.port).produce("alone"), set())
        self.expect_failover()
        self.assertEqual(first_partition(self.other, "healthy")["leader_id"], 1)
        self.faults.end("syncs-fail")
        self.expect_broker_1_to_serve((*MODES, "alone"))

    def test_a_replaced_disk_is_filled_from_the_other_brokers(self):
        self.start()
        self.assertEqual(self.broker.stop(), 0)
        shutil.rmtree(self.second)
        self.broker.start()
        self.expect_failover()
        self.broker.await_ready()
        self.broker.settings["log.dirs.lost"] = log_dirs.missing_id(self.broker)
        self.assertEqual(self.broker.stop(), 0)
        self.broker.start()
        del self.written["alone"]
        self.expect_broker_1_to_serve((*MODES, "alone"))


class OnPartitionLayout(OnCommitLog):
    layout = "partition"


class FullDirectory(ThreeBrokers):
    def check_full_directory(self, metadata_in_second):
        own = {"log.segment.bytes": MIB, "log.cleaner.backoff.ms": 100, "disk.stall.timeout.ms": 60_000}
        self.start(own, self.enterContext(small_disk(32)) / "data", metadata_in_second)
        self.assertEqual(create(self.other, "large", [2, 1, 3]), 0)
        eventually(lambda: ("large", 0) in log_dirs.replicas(self.broker.port), "the replica")
        log_dirs.move(self.broker.port, ("large", 0), self.second)
        healthy = first_partition(self.other, "healthy")
        for _ in range(32 * MIB // len(BATCH)):
            eventually(lambda: produce(self.other.port, {"large": BATCH})[0].error == 0, "a write")
        for topic in (*MODES, "large"):
            await_isr(self.other, topic, [2, 3])
        for topic in (*MODES, "healthy"):
            self.write(topic)
        self.assertEqual(first_partition(self.other, "healthy"), healthy)
        self.broker.await_ready()
        self.assertEqual(len(self.session.values("alone")), 2, "it serves what nobody else can")

        self.assertEqual(delete_records(self.other.port, "large", list_offset(self.other.port, "large")[1] - 1)[0], 0)
        await_isr(self.other, "large", [1, 2, 3])
        self.expect_broker_1_to_serve((*MODES, "alone"))
        self.assertEqual(first_partition(self.other, "healthy"), healthy)

    def test_a_full_directory_hands_over_only_its_partitions_until_records_are_deleted(self):
        self.check_full_directory(metadata_in_second=False)

    def test_so_does_a_full_metadata_directory(self):
        self.layout = "partition"
        self.check_full_directory(metadata_in_second=True)


class DirectoryOverQuota(ThreeBrokers):
    def test_it_is_opened_again_only_when_it_has_space(self):
        self.start()
        self.faults.begin("over-quota")
        eventually(lambda: not Admin(self.broker.port).produce("alone") and "accepts no writes" in self.broker.log(), "the directory to go offline")
        openings = self.broker.log().count("a data directory is online")
        time.sleep(3)
        self.assertEqual(self.broker.log().count("a data directory is online"), openings)
        self.faults.end("over-quota")
        eventually(lambda: self.broker.log().count("a data directory is online") > openings, "the directory to return")


class HungDirectory(ThreeBrokers):
    def test_only_the_partitions_of_a_hung_directory_fail_over(self):
        self.start({"disk.stall.timeout.ms": 5000})  # a busy machine must not reach it
        self.faults.begin("syncs-wait")
        self.assertEqual(Admin(self.broker.port).produce("alone"), set())
        self.expect_failover()
        self.assertEqual(first_partition(self.other, "healthy")["leader_id"], 1)
        self.faults.end("syncs-wait")


class MoveCost(ThreeBrokers):
    def cpu_seconds_to_move(self, topic, elections):
        admin = Admin(self.broker.port)
        self.assertEqual(create(self.broker, topic, [1, 2]), 0)
        for replicas in [[2, 1], [1, 2]] * (elections // 2):
            append(self.cluster, topic)
            self.assertEqual(admin.reassign(topic, replicas), 0)
            eventually(lambda leader=replicas[0]: first_partition(self.broker, topic)["leader_id"] == leader or admin.elect(PREFERRED, topic) == 0,
                       "an election")
        append(self.cluster, topic)
        log_dirs.move(self.broker.port, (topic, 0), self.first)
        with Client(self.broker.port) as client:
            for _ in range(200):
                client.send(produce_request(topic, 0, record_batch(), acks=1) * 500)
                for _ in range(500):
                    client.receive_frame()
        self.assertGreater(append(self.cluster, topic), 100_000)
        before = self.broker.cpu_seconds()
        log_dirs.move(self.broker.port, (topic, 0), self.second)
        return self.broker.cpu_seconds() - before

    def test_the_cpu_time_per_batch_does_not_grow_with_the_leader_epochs(self):
        self.start()
        new, old = self.cpu_seconds_to_move("new", 0), self.cpu_seconds_to_move("old", 1000)
        print(f"CPU seconds: {new:.2f} with one epoch, {old:.2f} with 1000")
        self.assertLess(old, 2 * new + 0.1)


if __name__ == "__main__":
    unittest.main()
