"""Three brokers with both layouts mirror a Braid, and are themselves the source of another mirror."""

import shutil
import sys
import unittest

from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.records_on_the_wire import record_batch
from harness.server_process import wait_until
from harness.transaction_calls import FENCED, Producer, Refused
from mirror_case import QUICK, SMALL, MirrorCase, commit, keyed, send, trim

LAYOUTS = {1: {"storage.layout": "commitlog"}, 2: {"storage.layout": "partition"}, 3: {"storage.layout": "commitlog"}}
PARTITIONS = 3


class InACluster(MirrorCase):
    def await_in_sync(self):
        admins = [Admin(broker.port) for broker in self.cluster.brokers.values()]
        wait_until(lambda: all(len(each["isr_nodes"]) == 3 for admin in admins for topic in admin.metadata(None)["topics"] for each in topic["partitions"]),
                   "all replicas to be in sync")

    def kill_leader(self):
        """Of partition 0."""
        self.await_in_sync()
        victim = next(broker for broker in self.cluster.brokers.values() if broker.port == self.ours.port_of(("orders", 0)))
        victim.kill()
        return victim

    def write(self, value, commits):
        for partition in range(PARTITIONS):
            self.writer.send("orders", value, partition)
        self.writer.end(commits)
        wait_until(lambda: self.theirs.describe("writer")["transaction_state"].startswith("Complete"), "the markers")

    def force_open_transactions(self):
        """Each partition's leader tells the one coordinator, which then ignores that the source commits."""
        self.theirs.create("open", PARTITIONS)
        producers = [Producer(self.theirs, f"open-{index}", version=1) for index in range(PARTITIONS)]
        for index, producer in enumerate(producers):
            producer.send("open", "undecided", index)
        self.await_status("open", lambda row: row["open_transactions"] == PARTITIONS)
        self.command("promote", "--force", "open")
        for producer in producers:
            producer.end(True)
            producer.session = self.ours
        self.aborted = producers

    def test_failover_and_promotion_with_colliding_producer_ids(self):
        source = self.broker()
        theirs = self.theirs = self.session(source.port)
        theirs.create("trimmed", PARTITIONS)
        for partition in [*range(PARTITIONS)] * 2:
            send(theirs, "trimmed", record_batch(4), partition)
        for partition in range(PARTITIONS):
            trim(theirs, "trimmed", 6, partition)
        settings = {**SMALL, **QUICK, "mirror.bootstrap.servers": source.address, "default.replication.factor": 3, "broker.session.timeout.ms": 3000}
        with Cluster(3, settings, LAYOUTS) as self.cluster:
            ours = self.ours = self.session(*(broker.port for broker in self.cluster.brokers.values()))
            standby = self.session(self.mirror_of(self.cluster.bootstrap).port)
            standby_address, self.address = self.address, self.cluster.bootstrap
            theirs.create("orders", PARTITIONS)
            self.writer = Producer(theirs, "writer", version=1)
            self.write("aborted", False)
            self.write("first", True)
            send(theirs, "orders", keyed(("k", "theirs"), producer=5, epoch=0, sequence=0))
            self.assert_same(theirs, ours, "orders", PARTITIONS)
            self.assert_same(ours, standby, "orders", PARTITIONS)
            self.assert_same(theirs, ours, "trimmed", PARTITIONS)
            commit(theirs, "billing", "orders", 2)
            wait_until(lambda: ours.committed("billing", "orders") == 2, "the offset")

            victim = self.kill_leader()
            self.write("second", True)
            trim(theirs, "orders", 3, 1)
            self.assert_same(theirs, ours, "orders", PARTITIONS)
            for partition in range(PARTITIONS):
                send(theirs, "trimmed", record_batch(), partition)
            self.assert_same(theirs, ours, "trimmed", PARTITIONS)
            victim.start()
            send(theirs, "orders", record_batch(3), 2)
            for partition in range(PARTITIONS):
                commit(theirs, f"group-{partition}", "orders", 5, partition)
            self.force_open_transactions()
            self.assertEqual([(row["topic"], row["lag"]) for row in self.command("promote", "orders", "trimmed")], [("orders", 0), ("trimmed", 0)])
            self.writer.session = ours
            for producer in self.aborted:
                self.assertRaisesRegex(Refused, f"error {FENCED}$", producer.end, True)
            self.assertEqual([ours.committed(f"group-{index}", "orders", index) for index in range(PARTITIONS)], [5] * PARTITIONS)
            self.assert_same(theirs, ours, "orders", PARTITIONS)

            # Each new leader takes the source's producer id as new, and then knows the local producer.
            end = ours.offset_at("orders")
            for number in range(2):
                victim = self.kill_leader()
                self.assertEqual(send(ours, "orders", keyed(("k", "ours"), producer=5, epoch=0, sequence=0)), end, number)
                self.writer.end(True)
                self.assertGreater(ours.call(None, "init_producer_id", 4, transactional_id=None)["producer_id"], 1 << 30)
                victim.start()
            self.assertEqual(ours.values("orders"), ["first", "theirs", "second", "ours"])
            self.address = standby_address
            self.assert_same(ours, standby, "orders", PARTITIONS)
            self.assertEqual(standby.values("orders"), ["first", "theirs", "second", "ours"])


if __name__ == "__main__":
    if shutil.which("etcd") is None:
        print("not run: etcd is missing: apt-get install etcd-server")
        sys.exit(77)
    unittest.main()
