"""Registration, the controller, failure detection and shutdown, with real processes."""

import json
import pathlib
import shutil
import signal
import subprocess
import sys
import unittest

from harness.cluster import ETCD, Cluster
from harness.cluster_admin import Admin
from harness.cluster_calls import append, await_isr, create, first_partition, live_brokers, metadata
from harness.records_on_the_wire import produce_error, produce_request, record_batch
from harness.schema_client import call
from harness.server_process import TIMEOUT_SECONDS, wait_until
from harness.wire import Client

# No lease expires during a test, so whatever happens has another cause.
LONG_LEASES = {"broker.session.timeout.ms": 600_000, "stop.drain.max.ms": 60_000}
SHORT_LEASES = {"broker.session.timeout.ms": 2000}
OFFSET_OUT_OF_RANGE, NOT_LEADER_OR_FOLLOWER = 1, 6


class MembershipTest(unittest.TestCase):
    def test_killing_the_controller_moves_its_office_and_partitions_before_its_lease_expires(self):
        with Cluster(3, LONG_LEASES) as cluster:
            first, second, third = (cluster.brokers[node] for node in cluster.lease_holders())
            self.assertEqual(create(third, "t", [first.id, second.id, third.id]), 0)
            self.assertEqual(append(cluster, "t"), 0)
            self.assertEqual(metadata(first)["controller_id"], first.id)
            first.kill()
            self.assertEqual(append(cluster, "t"), 1)
            self.assertEqual(cluster.controller(), second.id)
            self.assertEqual(live_brokers(second), sorted([second.id, third.id]))
            self.assertEqual(metadata(second)["controller_id"], second.id)

            second.pause()  # the leader, so nobody can catch up
            first.start()
            self.assertEqual(first.readiness(), ["replicas are catching up"])
            second.resume()
            first.await_ready()
            self.assertIn(first.id, first_partition(first, "t")["isr_nodes"])

    def test_a_rolling_restart_hands_over_every_mode_and_leadership_returns(self):
        modes = ("sync", "async", "majority")
        with Cluster(3, {**LONG_LEASES, "leader.imbalance.check.interval.seconds": 1}) as cluster:
            for mode in modes:
                self.assertEqual(create(cluster.brokers[1], mode, [1, 2, 3], {"replication.mode": mode}), 0)
                append(cluster, mode)
            for broker in (cluster.brokers[node] for node in (3, 2, 1)):
                self.assertEqual(broker.stop(), 0)
                self.assertNotIn("before all partitions were handed over", broker.log())
                self.assertNotIn(broker.id, cluster.lease_holders())
                self.assertEqual([append(cluster, mode) for mode in modes], [4 - broker.id] * 3)
                broker.start()
                broker.await_ready()
            wait_until(lambda: all(first_partition(cluster.brokers[1], mode)["leader_id"] == 1 for mode in modes), "the preferred leader")
            for broker in cluster.brokers.values():
                broker.signal()
            self.assertEqual([broker.wait() for broker in cluster.brokers.values()], [0, 0, 0])

    def test_an_isolated_controller_is_fenced_acknowledges_nothing_and_registers_again(self):
        with Cluster(2, SHORT_LEASES, partitionable=True) as cluster:
            old = cluster.brokers[cluster.controller()]
            new = cluster.brokers[3 - old.id]
            self.assertEqual(create(old, "t", [old.id, new.id]), 0)
            append(cluster, "t")
            await_isr(new, "t", [1, 2])
            cluster.partition([old.id], [ETCD])
            wait_until(lambda: live_brokers(new) == [new.id] and first_partition(new, "t")["leader_id"] == new.id, "the failover")
            with Client(old.port) as client:
                self.assertNotEqual(produce_error(client.round_trip(produce_request("t", 0, record_batch(5), timeout_ms=200)))[0], 0)
            cluster.heal()
            old.logged("registers again")
            new.logged("the broker has registered again")  # its stream is replaced
            await_isr(new, "t", [1, 2])
            self.assertLess(append(cluster, "t"), 5)

    def test_a_replaced_leader_does_not_reset_a_consumer_that_has_read_further(self):
        def epoch_error(broker, epoch):
            topics = [{"topic": "t", "partitions": [{"partition": 0, "current_leader_epoch": -1, "leader_epoch": epoch}]}]
            return Admin(broker.port).call("offset_for_leader_epoch", 4, replica_id=-1, topics=topics)["topics"][0]["partitions"][0]["error_code"]

        with Cluster(2, SHORT_LEASES, partitionable=True) as cluster:
            old, new = cluster.brokers.values()
            self.assertEqual(create(old, "t", [old.id, new.id]), 0)
            append(cluster, "t")
            await_isr(new, "t", [1, 2])
            cluster.isolate(old.id)
            wait_until(lambda: Admin(new.port).produce("t"), "the failover")
            end = Admin(new.port).fetch("t")["high_watermark"]
            self.assertEqual([Admin(old.port).fetch("t", offset=offset)["error_code"] for offset in (0, end)], [0, NOT_LEADER_OR_FOLLOWER])
            epoch = first_partition(new, "t")["leader_epoch"]
            self.assertEqual([epoch_error(old, each) for each in (0, epoch)], [0, NOT_LEADER_OR_FOLLOWER])
            wait_until(lambda: epoch_error(new, epoch + 1) == 0, "the new leader to report an unknown epoch")
            wait_until(lambda: Admin(new.port).fetch("t", offset=end + 100)["error_code"] == OFFSET_OUT_OF_RANGE, "the new leader to reset an offset")

    def test_a_lower_replication_factor_waits_for_a_remaining_replica_that_is_down(self):
        modes = ("sync", "async", "majority")
        with Cluster(3, LONG_LEASES) as cluster:
            one, two, _ = cluster.brokers.values()
            for mode in modes:
                create(two, mode, [1, 2, 3], {"replication.mode": mode})
            two.stop()
            admin = Admin(one.port)
            self.assertEqual([admin.reassign(mode, [1, 2]) for mode in modes], [0] * 3)
            self.assertEqual([append(cluster, mode) for mode in modes], [0] * 3)
            self.assertCountEqual(admin.reassignments(), modes)
            two.start()
            for mode in modes:
                await_isr(one, mode, [1, 2])

    def test_a_duplicate_node_id_is_refused_and_can_be_corrected(self):
        with Cluster(1, LONG_LEASES) as cluster:
            duplicate = cluster.add_broker({"node.id": 1, "broker.session.timeout.ms": 1}, start=False)
            refused = duplicate.run("serve")
            self.assertEqual(refused.returncode, 1)
            self.assertIn("node.id=1 is in use by a running broker", refused.stderr)
            duplicate.settings.update({**LONG_LEASES, "node.id": 2})
            duplicate.start()
            self.assertEqual(live_brokers(duplicate), [1, 2])

    def test_a_process_replaces_its_predecessor_on_the_same_store(self):
        with Cluster(1, LONG_LEASES) as cluster:
            broker = cluster.brokers[1]
            create(broker, "t", [1])
            append(cluster, "t")
            broker.kill()
            clone = cluster.add_broker({"node.id": 1}, start=False)
            shutil.copytree(broker.directory, clone.directory)
            broker.start()
            self.assertEqual(append(cluster, "t"), 1)
            self.assertGreater(first_partition(broker, "t")["leader_epoch"], 0)
            self.assertNotIn("predates", broker.log())

            clone.start(wait=False)  # an outdated copy is another store
            clone.logged("the data directory predates")
            clone.logged("another broker holds the lease")
            self.assertEqual(append(cluster, "t"), 2)

            clone.wipe()
            broker.pause()
            shutil.copytree(broker.directory, clone.directory)
            clone.start()
            broker.resume()
            self.assertEqual(broker.wait(), 1)
            self.assertIn("another process has registered with this node.id", broker.log())
            self.assertEqual(append(cluster, "t"), 3)

    def test_dev_cluster_prints_its_address_and_cleans_up_on_ctrl_c(self):
        command = [sys.executable, "-B", "-m", "harness.run_cluster"]
        with subprocess.Popen([*command, "2", "--port=0", "--format=json", "--override=broker.rack=r{id}"], stdout=subprocess.PIPE) as dev:
            try:
                described = json.loads(dev.stdout.readline())
                port = int(described["bootstrap"].rsplit(":", 1)[1])
                wait_until(lambda: {each["rack"] for each in call(port, "metadata", 1, {})["brokers"]} == {"r1", "r2"}, "both brokers")
            finally:
                dev.send_signal(signal.SIGINT)
            self.assertEqual(dev.wait(TIMEOUT_SECONDS), 0)
        for broker in described["brokers"]:
            self.assertFalse(pathlib.Path(broker["log"]).exists() or pathlib.Path(f"/proc/{broker['pid']}").exists())
