"""Tiered topics in a cluster and in a mirror, with a directory as the object store."""

import contextlib
import os
import pathlib
import shutil
import tempfile
import time
import unittest

from harness import cluster_calls, partition_calls
from harness.broker import TEST_DEFAULTS, eventually, run
from harness.cluster import Cluster, ClusterBroker
from harness.cluster_admin import Admin
from harness.config_calls import TOPIC
from harness.disks import small_disk
from harness.http_pages import Page
from harness.records_on_the_wire import record_batch
from harness.tiered_topics import TIERED, await_remote_only, bucket_files, special_offsets, tiering_settings
from harness.transaction_calls import Producer, Session

FULL = bool(os.environ.get("BRAID_FULL"))
UNCLEAN, NOT_LEADER = 1, 6
ONE_COORDINATOR = {"transaction.state.log.num.partitions": 1, "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}


def outcome(fetched):
    return fetched.error, fetched.records


class TieringCase(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.bucket = self.directory / "bucket"

    def session(self, *brokers):
        return self.enterContext(contextlib.closing(Session(*(broker.port for broker in brokers))))

    def write(self, broker, topic, values, **options):
        session = self.session(broker)
        for value in values:
            data = [{"name": topic, "partition_data": [{"index": 0, "records": record_batch(1, value.encode(), **options)}]}]
            session.call((topic, 0), "produce", 9, acks=-1, timeout_ms=30_000, topic_data=data)


class Replicas(TieringCase):
    def test_a_new_replica_needs_no_bucket_and_serves_the_whole_log(self):
        modes = ("sync", "async", "majority")
        with Cluster(3, tiering_settings(self.bucket) | {"remote.fetch.max.wait.ms": 20}, {2: {"storage.layout": "partition"}}) as cluster:
            first, second, third = cluster.brokers.values()
            for mode in modes:
                eventually(lambda name=mode: cluster_calls.create(first, name, [1, 2], TIERED | {"replication.mode": name}) == 0, "feature level 4")
                self.write(first, mode, ["a"], producer=7, sequence=0)
                self.write(first, mode, "bc")
            for mode in modes:
                await_remote_only(first.port, mode)
                await_remote_only(second.port, mode)

            away = self.bucket.rename(self.directory / "away")
            for mode in modes:
                self.assertIn(outcome(partition_calls.fetch(second.port, mode, 0)), [(0, b""), (NOT_LEADER, b"")], "a follower during an outage")
                self.write(first, mode, "d")
                self.assertEqual(Admin(first.port).reassign(mode, [3]), 0)
            for mode in modes:
                cluster_calls.await_isr(third, mode, [3])
                eventually(lambda name=mode: partition_calls.count_producers(third.port, name) == (0, 1), "the producer state")
            eventually(lambda: Page(third.http_get("/metrics")).value("braid_remote_store_available") == 0, "the outage in the metrics")

            away.rename(self.bucket)
            for mode in modes:
                await_remote_only(third.port, mode)
                self.assertEqual(self.session(third).values(mode), list("abcd"))
                self.assertEqual(partition_calls.delete_records(third.port, mode, 2), (0, 2))
                self.assertEqual(self.session(third).values(mode), list("cd"))
                self.assertEqual(Admin(third.port).delete(mode), 0)
            eventually(lambda: not bucket_files(self.bucket), "the bucket to be empty")

    @unittest.skipUnless(FULL, "it starts a cluster of its own")
    def test_a_follower_with_a_nearly_full_disk_drops_only_what_it_can_read_back(self):
        disk = self.enterContext(small_disk(400))
        with Cluster(2, tiering_settings(self.bucket), {2: {"log.dirs": disk / "data"}}) as cluster:
            leader, follower = cluster.brokers.values()
            eventually(lambda: cluster_calls.create(leader, "t", [1, 2], TIERED | {"local.retention.bytes": -2}) == 0, "feature level 4")
            self.write(leader, "t", "a")
            session = self.session(leader)
            eventually(lambda: special_offsets(session, "t")[3] == 0, "the upload")
            stored, = self.bucket.rglob("*.records")
            away = stored.rename(self.directory / "away")
            with open(disk / "ballast", "wb") as ballast:
                os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(disk).free - (60 << 20))
            time.sleep(3)
            self.assertGreater(Admin(follower.port).stored("t")[0]["partition_size"], 0)
            away.rename(stored)
            await_remote_only(follower.port, "t")
            follower.logged("of topic t because of a nearly full disk")
            self.assertGreater(Admin(leader.port).stored("t")[0]["partition_size"], 0)

    @unittest.skipUnless(FULL, "it starts a cluster of its own")
    def test_a_follower_serves_the_remote_records_to_its_rack(self):
        selector = {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}
        with Cluster(2, tiering_settings(self.bucket) | selector | {"broker.rack": "rack{id}"}) as cluster:
            leader, follower = cluster.brokers.values()
            eventually(lambda: cluster_calls.create(leader, "t", [1, 2], TIERED) == 0, "feature level 4")
            self.write(leader, "t", "a")
            for broker in (leader, follower):
                await_remote_only(broker.port, "t")
            self.assertEqual(partition_calls.fetch(leader.port, "t", 0, "rack2").preferred_replica, 2)
            records = eventually(lambda: partition_calls.fetch(leader.port, "t", 0).records, "the leader's records")
            eventually(lambda: outcome(partition_calls.fetch(follower.port, "t", 0, "rack2")) == (0, records), "the follower's records")

    def test_an_unclean_leader_restarts_at_the_remote_end_and_completes_its_transactions(self):
        with Cluster(3, tiering_settings(self.bucket) | ONE_COORDINATOR) as cluster:
            leader, follower, other = cluster.brokers.values()
            self.assertEqual(Admin(other.port).create("__transaction_state", on=[[3]], configs={"cleanup.policy": "compact"}), 0)
            eventually(lambda: cluster_calls.create(leader, "t", [1, 2], TIERED | {"local.retention.bytes": -2}) == 0, "feature level 4")
            self.write(leader, "t", "a")
            self.assertEqual(follower.stop(), 0)
            cluster_calls.await_isr(leader, "t", [1])
            committed, unfinished = (Producer(self.session(other), name) for name in ("committed", "unfinished"))
            committed.send("t", "b")
            unfinished.send("t", "lost")
            committed.end(True)
            session = self.session(leader)
            eventually(lambda: special_offsets(session, "t")[3] == 1, "the upload up to the open transaction")

            leader.kill()
            follower.start()
            eventually(lambda: Admin(other.port).elect(UNCLEAN, "t") == 0, "an unclean election")
            eventually(lambda: partition_calls.list_offset(follower.port, "t")[:2] == (0, 3), "the marker")
            self.write(follower, "t", "c")
            batches = self.session(follower).batches("t")
            self.assertEqual([(each.end, each.marker) for each in batches], [(1, None), (2, None), (3, "commit"), (4, None)])
            self.assertEqual(self.session(follower).values("t"), list("abc"))
            self.assertIn("saved records that an election has lost", follower.log())
            leader.start()
            cluster_calls.await_isr(follower, "t", [1, 2])

    @unittest.skipUnless(FULL, "it starts a cluster of its own")
    def test_a_broker_with_another_store_uploads_nothing(self):
        with Cluster(1, tiering_settings(self.bucket)) as cluster:
            first = cluster.brokers[1]
            eventually(lambda: cluster_calls.create(first, "t", [1], TIERED) == 0, "feature level 4")
            self.write(first, "t", "a")
            await_remote_only(first.port, "t")
            second = cluster.add_broker(tiering_settings(self.directory / "other"))
            eventually(lambda: cluster_calls.create(second, "u", [2], TIERED) == 0, "the second broker")
            self.write(second, "u", "a")
            eventually(lambda: Page(second.http_get("/metrics")).sum("braid_remote_store_error", activity="identity") == 1, "the error in the metrics")
            eventually(lambda: "is not the store that this cluster uses" in second.log(), "the error in the log")
            self.assertEqual([path for path in bucket_files(self.directory / "other") if "probe" not in str(path)], [])
            self.assertEqual(self.session(second).values("u"), ["a"])

    @unittest.skipUnless(FULL, "it waits for the brokers' leases to expire")
    def test_restored_metadata_regains_the_remote_log(self):
        with Cluster(2, tiering_settings(self.bucket)) as cluster:
            leader, outdated = cluster.brokers.values()
            eventually(lambda: cluster_calls.create(leader, "t", [1], TIERED) == 0, "feature level 4")
            self.write(leader, "t", "a")
            await_remote_only(leader.port, "t")
            self.assertEqual(outdated.stop(), 0)
            self.write(leader, "t", "bc")
            await_remote_only(leader.port, "t")
            self.assertEqual(leader.stop(), 0)
            for broker in (leader, outdated):
                broker.settings["cluster.etcd.prefix"] = "/restored"
            restored = outdated.run("restore-metadata")
            self.assertEqual(restored.returncode, 0, restored.stderr)
            cluster.start_brokers()
            self.write(leader, "t", "d")
            await_remote_only(leader.port, "t")
            self.assertEqual(self.session(leader).values("t"), list("abcd"))


class Mirrors(TieringCase):
    def start(self, name, settings, tiered=True):
        broker = ClusterBroker(self.directory / name, 1)
        self.addCleanup(broker.close)
        broker.settings.update(TEST_DEFAULTS | (tiering_settings(self.bucket) if tiered else {}) | settings)
        broker.start()
        return broker

    def test_a_tiered_source_is_mirrored_into_a_tiered_topic_that_follows_its_start(self):
        source = self.start("source", {})
        self.assertEqual(Admin(source.port).create("t", configs=TIERED), 0)
        self.write(source, "t", "abcd")
        await_remote_only(source.port, "t")
        mirror = self.start("mirror", {"mirror.bootstrap.servers": source.address})
        eventually(lambda: partition_calls.list_offset(mirror.port, "t")[:2] == (0, 4), "the copy")
        self.assertEqual(Admin(mirror.port).configure(TOPIC, "t", {key: value for key, value in TIERED.items() if key != "retention.ms"}), 0)
        await_remote_only(mirror.port, "t")
        self.assertEqual(self.session(mirror).values("t"), list("abcd"))
        self.assertEqual(partition_calls.delete_records(source.port, "t", 3), (0, 3))
        self.write(source, "t", "e")
        eventually(lambda: partition_calls.list_offset(mirror.port, "t", partition_calls.EARLIEST)[:2] == (0, 3), "the source's log start")
        eventually(lambda: self.session(mirror).values("t") == list("de"), "the last record")
        promoted = run("mirror", "promote", "t", "-b", mirror.address)
        self.assertEqual(promoted.returncode, 0, promoted.stderr)
        self.write(mirror, "t", "f")
        await_remote_only(mirror.port, "t")
        self.assertEqual(self.session(mirror).values("t"), list("def"))

    @unittest.skipUnless(FULL, "the mirror waits for several empty responses")
    def test_a_mirror_skips_nothing_while_the_store_of_its_source_is_down(self):
        source = self.start("source", {})
        for topic in ("cut", "whole"):
            self.assertEqual(Admin(source.port).create(topic, configs=TIERED), 0)
            eventually(lambda name=topic: Admin(source.port).produce(name, batch=record_batch(3)) == {0}, "the batch")
            await_remote_only(source.port, topic)
        self.assertEqual(partition_calls.delete_records(source.port, "cut", 1), (0, 1))
        away = self.bucket.rename(self.directory / "away")
        self.write(source, "whole", "d")
        mirror = self.start("mirror", {"mirror.bootstrap.servers": source.address, "mirror.refresh.interval.ms": 100}, tiered=False)
        eventually(lambda: "the source cannot read the remote records of cut" in run("mirror", "status", "-b", mirror.address).stdout, "the cause")
        eventually(lambda: partition_calls.list_offset(mirror.port, "whole")[:2] == (0, 0), "the empty copy")
        away.rename(self.bucket)
        for topic, start, end in (("cut", 1, 3), ("whole", 0, 4)):
            eventually(lambda name=topic, offset=end: partition_calls.list_offset(mirror.port, name)[:2] == (0, offset), "the copy")
            self.assertEqual(self.session(mirror).fetch(topic, offset=start).records[0][0], start)


if __name__ == "__main__":
    unittest.main()
