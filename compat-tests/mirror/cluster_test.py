"""Three brokers with both layouts mirror a Braid, and are themselves the source of another mirror."""

import contextlib
import os
import shutil
import struct
import sys
import unittest

from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.records_on_the_wire import record_batch
from harness.server_process import wait_until
from harness.share_calls import configure_group, progress, set_start_offsets
from harness.transaction_calls import FENCED, GROUP, Producer, Refused
from mirror_case import QUICK, SMALL, MirrorCase, bounds, commit, keyed, send, trim
from scripted_source import ScriptedSource

LAYOUTS = {1: {"storage.layout": "commitlog"}, 2: {"storage.layout": "partition"}, 3: {"storage.layout": "commitlog"}}
PARTITIONS = 3
OFFSET_OUT_OF_RANGE = 1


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
        shares = {"share.coordinator.state.topic.num.partitions": 3}
        source = self.broker(shares)
        theirs = self.theirs = self.session(source.port)
        theirs.create("trimmed", PARTITIONS)
        for partition in [*range(PARTITIONS)] * 2:
            send(theirs, "trimmed", record_batch(4), partition)
        for partition in range(PARTITIONS):
            trim(theirs, "trimmed", 6, partition)
        settings = {**SMALL, **QUICK, **shares, "mirror.bootstrap.servers": source.address,
                    "default.replication.factor": 3, "broker.session.timeout.ms": 3000}
        with Cluster(3, settings, LAYOUTS) as self.cluster:
            ours = self.ours = self.session(*(broker.port for broker in self.cluster.brokers.values()))
            standby = self.session(self.mirror_of(self.cluster.bootstrap, shares).port)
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
            configure_group(theirs, "workers", {"share.delivery.count.limit": 3})
            set_start_offsets(theirs, "workers", "orders", [1])
            wait_until(lambda: len(progress(ours, "workers")) == PARTITIONS, "the share group")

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
            set_start_offsets(theirs, "workers", "orders", [0, 4])
            theirs.call((GROUP, "billing"), "delete_groups", 2, groups_names=["billing"])
            wait_until(lambda: ours.committed("billing", "orders") == -1, "the deletion")
            self.force_open_transactions()
            self.assertEqual([(row["topic"], row["lag"]) for row in self.command("promote", "orders", "trimmed")], [("orders", 0), ("trimmed", 0)])
            self.writer.session = ours
            for producer in self.aborted:
                self.assertRaisesRegex(Refused, f"error {FENCED}$", producer.end, True)
            self.assertEqual([ours.committed(f"group-{index}", "orders", index) for index in range(PARTITIONS)], [5] * PARTITIONS)
            self.assertEqual([start for _, (start, _) in sorted(progress(ours, "workers").items())], [0, 4, 0])
            self.assertEqual(self.command("status")["group_counts"]["copied"], PARTITIONS + 1)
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

    @unittest.skipUnless(os.environ.get("BRAID_FULL"), "it waits for a failover and two timeouts")
    def test_force_says_that_a_coordinator_without_a_leader_was_not_told(self):
        source = self.broker()
        theirs = self.session(source.port)
        settings = {**SMALL, **QUICK, "mirror.bootstrap.servers": source.address, "default.replication.factor": 3, "broker.session.timeout.ms": 3000,
                    "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}
        with Cluster(3, settings, LAYOUTS) as self.cluster:
            ours = self.ours = self.session(*(broker.port for broker in self.cluster.brokers.values()))
            theirs.create("orders")
            Producer(theirs, "hanging", version=1).send("orders", "undecided")
            self.address = self.cluster.bootstrap
            self.await_status("orders", lambda row: row["open_transactions"] == 1)
            wait_until(lambda: len(ours.call(None, "metadata", 9, topics=None)["topics"]) == 2, "the coordinator's topic")
            port = ours.port_of(("__transaction_state", 0))
            next(broker for broker in self.cluster.brokers.values() if broker.port == port).kill()
            survivor = next(broker for broker in self.cluster.brokers.values() if broker.port != port)
            wait_until(lambda: len(Admin(survivor.port).metadata(None)["brokers"]) == 2, "the failover")
            self.address = survivor.address
            self.await_status("orders", lambda row: row["open_transactions"] == 1)
            done = self.attempt("promote", "--all", "--force")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("warning: transaction_not_fenced: ", done.stderr)

    @unittest.skipUnless(os.environ.get("BRAID_FULL"), "it waits for two failovers")
    def test_a_first_copy_skips_deleted_records_under_every_leader(self):
        # The script has one batch, at its log start, and stays ahead of the mirror until `end` is lowered.
        log = {"start": 0, "end": 1 << 30}

        def respond(asked):
            start = log["start"]
            if asked["fetch_offset"] < start:
                return {"error_code": OFFSET_OUT_OF_RANGE}
            batch = struct.pack(">q", start) + keyed(("k", str(start)), **({} if start else {"producer": 1, "epoch": 0, "sequence": 0, "attributes": 0x10}))[8:]
            return {"high_watermark": log["end"], "log_start_offset": start, "records": batch if asked["fetch_offset"] == start else b""}

        source = self.enterContext(contextlib.closing(ScriptedSource({"orders": respond})))
        source.log_start = lambda: log["start"]
        settings = {**SMALL, **QUICK, "mirror.bootstrap.servers": f"127.0.0.1:{source.port}", "default.replication.factor": 3,
                    "broker.session.timeout.ms": 3000}
        with Cluster(3, settings, LAYOUTS) as self.cluster:
            ours = self.ours = self.session(*(broker.port for broker in self.cluster.brokers.values()))
            self.address = self.cluster.bootstrap
            self.await_status("orders", lambda row: row["open_transactions"] == 1)
            victim = self.kill_leader()
            log["start"] = 100_000  # while a replica is down
            wait_until(lambda: bounds(ours, "orders") == (100_000, 100_001), "the first skip")
            victim.start()
            self.await_in_sync()
            log.update(start=200_000, end=200_001)
            self.await_status("orders", lambda row: row["lag"] == 0 and bounds(ours, "orders") == (200_000, 200_001))
            self.kill_leader()
            log.update(start=300_000, end=300_001)
            self.await_cause("orders", "records_expired")
            self.assertEqual(ours.values("orders"), ["200000"])


if __name__ == "__main__":
    if shutil.which("etcd") is None:
        print("not run: etcd is missing: apt-get install etcd-server")
        sys.exit(77)
    unittest.main()
