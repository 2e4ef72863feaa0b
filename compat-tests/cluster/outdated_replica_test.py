"""Replicas whose logs go back in time: after damage, from an old directory, or from a disk snapshot. Brokers 1 and 3 use the commitlog layout and
broker 2 the partition layout. Leases are long, so only a killed or stopped broker leaves an ISR."""

import contextlib
import os
import re
import shutil
import struct
import subprocess
import unittest

from braid_compat.strict.odd_batches import batch, record
from harness import log_dirs
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.cluster_calls import await_isr, create, first_partition
from harness.faults import Faults
from harness.kafka import java
from harness.server_process import wait_until
from harness.transaction_calls import Producer, Session, parse_batches, sized

TOPIC, BROKER, PREFERRED = 2, 4, 0
ALL = [1, 2, 3]
MODES = ("sync", "async", "majority")
COMPACTED = {"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0", "delete.retention.ms": "0"}
SETTINGS = {"broker.session.timeout.ms": 60_000, "replica.lag.time.max.ms": 120_000, "commitlog.file.bytes": 4 << 20, "log.cleaner.backoff.ms": 50,
            "transaction.state.log.num.partitions": 1, "auto.leader.rebalance.enable": "false"}
LAYOUTS = {node: {"storage.layout": "partition" if node == 2 else "commitlog"} for node in ALL}
DAMAGE_FOUND = "found a corrupt batch"
COPY_BEGUN, DISCARDED = "the old log stays until the copy is complete", "discarded the log"


def flip(folder, text, zeros_before=0):
    """Corrupts every log file that holds the text, and returns whether there was one."""
    found = False
    for path in folder.rglob("0*"):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError), path.open("r+b") as file:
            if (position := file.read().find(text.encode())) >= 0:
                file.seek(position - zeros_before)
                file.write(bytes(zeros_before) + b"?")
                found = True
    return found


class OutdatedReplicas(unittest.TestCase):
    @contextlib.contextmanager
    def running(self, settings=None):
        with Cluster(3, SETTINGS | (settings or {}), LAYOUTS) as self.cluster:
            self.brokers = self.cluster.brokers
            with contextlib.closing(Session(*(broker.port for broker in self.brokers.values()))) as self.session:
                yield

    def create(self, topic, replicas, configs=None):
        self.assertEqual(create(self.brokers[1], topic, replicas, configs), 0)

    def put(self, topic, key, value):
        data = [{"index": 0, "records": batch(record(0, sized(key), sized(value), b"\0"), 1)}]
        self.session.call((topic, 0), "produce", 7, acks=-1, timeout_ms=30_000, topic_data=[{"name": topic, "partition_data": data}])

    def records(self, topic):
        return [(key, value) for fetched in self.session.fetch_all(topic) for _, key, value in fetched.records]

    def live_records(self, topic):
        """Each replica compacts on its own, so a key that ends with a tombstone on this one counts as deleted."""
        records = [each for each in self.records(topic) if each[0] != "filler"]
        latest = dict(records)
        return [(key, value) for key, value in records if latest[key] is not None]

    def compact_until(self, topic, condition, what):
        """Compaction keeps the last batch, so this keeps appending."""
        wait_until(lambda: condition() or self.put(topic, "filler", "x"), what, poll_seconds=0.1)

    def delete_key(self, topic, key):
        self.put(topic, key, None)
        self.compact_until(topic, lambda: key not in dict(self.records(topic)), "the tombstone to be removed")

    def make_leader(self, topic, node):
        broker, admin = self.brokers[node], Admin(self.brokers[node].port)
        self.assertEqual(admin.reassign(topic, sorted(ALL, key=lambda other: other != node)), 0)

        def leads():
            admin.elect(PREFERRED, topic)
            return first_partition(broker, topic)["leader_id"] == node
        wait_until(leads, f"broker {node} to lead {topic}")
        self.session.offset_at(topic)  # fails with OFFSET_NOT_AVAILABLE, and is retried, until the new leader knows the high watermark

    def take_snapshot(self, node):
        broker = self.brokers[node]
        broker.pause()
        subprocess.run(["cp", "-a", broker.directory, self.cluster.directory / f"snapshot-{node}"], check=True)
        broker.resume()

    def restore_snapshot(self, node):
        self.brokers[node].wipe()
        shutil.move(self.cluster.directory / f"snapshot-{node}", self.brokers[node].directory)

    def add_directory(self, node):
        """Returns a second data directory, which gets all new partitions."""
        broker = self.brokers[node]
        second = broker.directory / "second"
        self.assertEqual(broker.stop(), 0)
        broker.settings.update({"log.dirs": log_dirs.joined([broker.directory, second]), "cordoned.log.dirs": broker.directory})
        broker.start()
        wait_until(lambda: len(Admin(self.brokers[1].port).metadata()["brokers"]) == 3, "all brokers")
        return second

    def crash_all(self):
        for broker in self.brokers.values():
            broker.pause()
        for broker in self.brokers.values():
            broker.kill()

    def damage_relocated(self, topic, node):
        """Leaves an intact old value before the damage."""
        self.create(topic, ALL, COMPACTED)
        self.put(topic, "deleted", "old")
        self.put(topic, "kept", f"the value in {topic}")
        wait_until(lambda: flip(self.brokers[node].directory / "shard-0/relocated", f"the value in {topic}"), "a relocated segment")

    def assert_repaired(self, topic, node):
        self.make_leader(topic, node)
        self.assertEqual(self.live_records(topic), [("kept", f"the value in {topic}")])

    def test_the_cleaner_of_a_follower_starts_a_repair(self):
        with self.running():
            for node in (2, 3):
                topic = f"cleaned{node}"
                self.damage_relocated(topic, node)
                self.delete_key(topic, "deleted")
                self.compact_until(topic, lambda node=node: "discarded the log" in self.brokers[node].log(), "a repair without any fetch")
                self.assert_repaired(topic, node)

    def test_a_repair_after_the_tombstone_has_gone_does_not_bring_the_key_back(self):
        with self.running():
            for node in (2, 3):
                topic, admin = f"late{node}", Admin(self.brokers[node].port)
                self.damage_relocated(topic, node)
                self.assertEqual(admin.configure(BROKER, node, {"log.cleaner.backoff.ms": 1 << 40}), 0)
                self.delete_key(topic, "deleted")
                self.make_leader(topic, node)
                wanted = {"topic": topic, "partitions": [{"fetch_offset": 1, "partition_max_bytes": 1 << 20}]}

                def fetch_finds_damage(admin=admin, wanted=wanted, node=node):
                    admin.call("fetch", 10, topics=[wanted])
                    return any(text in self.brokers[node].log() for text in ("discarded the log", "below its high watermark"))
                wait_until(fetch_finds_damage, "the repair")
                self.assert_repaired(topic, node)

    def test_recovery_and_the_indexer_start_a_repair(self):
        with self.running():
            for topic in ("indexed", "recovered"):
                self.create(topic, ALL)
            self.put("indexed", "kept", "the value in indexed")
            for node in (2, 3):
                self.assertEqual(self.brokers[node].stop(), 0)
                self.assertTrue(flip(self.brokers[node].directory, "the value in indexed"))
                self.brokers[node].start()
                await_isr(self.brokers[node], "indexed", ALL)
            self.assertEqual(Admin(self.brokers[1].port).configure(TOPIC, "indexed", {"index.enable": "true"}), 0)
            for node in (2, 3):
                self.brokers[node].logged(DAMAGE_FOUND)
                self.brokers[node].logged("discarded the log")
                self.assert_repaired("indexed", node)

            self.put("recovered", "kept", "the value in recovered")
            for _ in range(3):  # later fsyncs prove that the batch was once complete
                self.put("recovered", "filler", "x" * 5000)
            self.brokers[3].kill()
            self.assertTrue(flip(self.brokers[3].directory, "the value in recovered"))
            self.brokers[3].start()
            wait_until(lambda: any("topic=recovered" in line for line in self.brokers[3].logged("discarded the log")), "a repair without any fetch")
            self.assert_repaired("recovered", 3)

    def test_an_old_directory_does_not_bring_back_aborted_or_deleted_records(self):
        with self.running():
            for node, restarts in ((2, True), (3, True), (3, False)):
                topic = f"old{node}{restarts}"
                self.create(topic, ALL, COMPACTED)
                self.put(topic, "deleted", "old")
                producer = Producer(self.session, topic)
                producer.send(topic, "aborted", key="a")
                self.take_snapshot(node)
                if restarts:  # otherwise the return looks like a crash
                    self.assertEqual(self.brokers[node].stop(), 0)
                    self.brokers[node].start()
                    await_isr(self.brokers[node], topic, ALL)
                producer.end(commit=False)
                producer.send(topic, "committed", key="c")
                producer.end(commit=True)
                self.delete_key(topic, "deleted")
                self.compact_until(topic, lambda topic=topic: all(each.marker != "abort" for each in self.session.batches(topic)), "the marker to be removed")

                self.restore_snapshot(node)
                self.brokers[node].start()
                self.make_leader(topic, node)
                self.assertEqual(self.live_records(topic), [("c", "committed")], topic)

    def outdate(self, topic, node):
        """Leaves the broker stopped, with a log that lacks a removed tombstone. Only broker 1 has another copy. Returns the records of both."""
        self.create(topic, [1, node], COMPACTED | {"follower.replication.throttled.replicas": "*"})
        kept = [(f"key-{number}", "x" * 300_000) for number in range(8)]
        for key, value in [("deleted", "old"), *kept]:
            self.put(topic, key, value)
        self.take_snapshot(node)
        self.delete_key(topic, "deleted")
        self.restore_snapshot(node)
        await_isr(self.brokers[1], topic, [1])  # only a replica outside the ISR is throttled
        return kept

    def await_line(self, node, topic, *texts):
        wait_until(lambda: any(f"topic={topic} " in line and text in line for line in self.brokers[node].log().splitlines() for text in texts), texts[0])

    def await_election(self, topic, node):
        wait_until(lambda: first_partition(self.brokers[1], topic)["leader_id"] == node, "the election")
        self.session.offset_at(topic)  # is retried until the new leader knows the high watermark

    def copies(self, node):
        return list((self.brokers[node].directory / "shard-0/copies").glob("*"))

    def test_the_old_log_survives_the_loss_of_the_leaders_disk_during_a_whole_copy(self):
        with self.running():
            for node in (2, 3):
                topic = f"copied{node}"
                self.assertEqual(Admin(self.brokers[node].port).configure(BROKER, node, {"follower.replication.throttled.rate": 1}), 0)
                kept = self.outdate(topic, node)
                self.brokers[node].start()
                self.await_line(node, topic, COPY_BEGUN, DISCARDED)
                self.await_line(node, topic, "records that it needs to catch up")
                self.brokers[1].wipe()
                if node == 3:
                    self.brokers[node].kill()
                self.cluster.start_brokers()
                self.await_election(topic, node)
                self.assertEqual(self.live_records(topic), [("deleted", "old"), *kept])
                wait_until(lambda node=node: not self.copies(node), "the partial copy to be deleted")

    def test_a_complete_copy_is_installed_after_a_crash_and_the_loss_of_the_leaders_disk(self):
        with self.running(), Faults() as faults:
            for node in (2, 3):
                topic, broker = f"installed{node}", self.brokers[node]
                kept = self.outdate(topic, node)
                broker.environment.update(faults.environment)
                faults.begin("copy-reads-wait")
                broker.start()
                self.await_line(node, topic, DISCARDED)
                broker.kill()
                faults.end("copy-reads-wait")
                self.brokers[1].wipe()
                self.cluster.start_brokers()
                self.await_election(topic, node)
                self.assertEqual(self.live_records(topic), kept)
                wait_until(lambda node=node: not self.copies(node), "the installed copy to be deleted")

    def test_a_complete_copy_waits_for_a_directory_that_goes_offline_during_the_install(self):
        with self.running({"replica.election.wait.ms": 600_000}), Faults() as faults:
            broker = self.brokers[3]
            second, away = self.add_directory(3), broker.directory / "away"
            kept = self.outdate("away", 3)
            broker.environment.update(faults.environment)
            faults.begin("copy-reads-wait")
            broker.start()
            self.await_line(3, "away", DISCARDED)
            second.rename(away)
            broker.logged("a data directory is offline")
            faults.end("copy-reads-wait")
            wait_until(lambda: first_partition(self.brokers[1], "away")["offline_replicas"] == [3], "the replica to be offline")
            broker.kill()
            self.brokers[1].wipe()
            self.cluster.start_brokers()
            away.rename(second)
            self.await_election("away", 3)
            self.assertEqual([key for key, _ in self.live_records("away")], [key for key, _ in kept])
            wait_until(lambda: not self.copies(3), "the installed copy to be deleted")

    def test_without_space_for_a_copy_the_old_log_stays_until_two_other_replicas_are_in_sync(self):
        with self.running(), Faults() as faults:
            broker = self.brokers[3]
            kept = self.outdate("cramped", 3)
            broker.environment.update(faults.environment)
            faults.begin("only-below", "/copies/")
            faults.begin("over-quota")
            broker.start()
            wait_until(lambda: broker.log().count("no space for a second copy") > 1 or DISCARDED in broker.log(), "another attempt")
            self.assertNotIn(DISCARDED, broker.log())
            self.assertEqual(Admin(self.brokers[1].port).reassign("cramped", [1, 3, 2]), 0)
            await_isr(self.brokers[1], "cramped", ALL)
            self.assertRegex(broker.logged("records without a copy")[0], r"topic=cramped partition=0 start_offset=0 end_offset=[1-9]\d* isr=\W?[12],[12]")
            self.make_leader("cramped", 3)
            self.assertEqual(self.live_records("cramped"), kept)

    def test_the_old_log_stays_until_its_copy_is_complete_also_if_a_batch_header_is_damaged(self):
        with self.running():
            for node in (2, 3):
                topic, broker = f"header{node}", self.brokers[node]
                self.create(topic, [1, node])
                written = [("first", "x" * 5000), ("damaged", f"the value in {topic}"), ("last", "x" * 5000)]
                for key, value in written:
                    self.put(topic, key, value)
                self.assertEqual(broker.stop(), 0)
                self.assertTrue(flip(broker.directory, f"the value in {topic}", zeros_before=100 if node == 3 else 74))
                broker.start()
                await_isr(self.brokers[1], topic, [1, node])
                self.assertEqual(Admin(self.brokers[1].port).configure(TOPIC, topic, {"index.enable": "true"}), 0)
                self.await_line(node, topic, "replaced a replica's log with its new copy", "cannot install all")
                self.assertNotIn("cannot install all", broker.log())
                self.make_leader(topic, node)
                self.assertEqual(self.records(topic), written)

    def test_a_repair_falls_back_to_a_whole_copy_if_the_leader_has_compacted_the_damaged_batch_away(self):
        with self.running():
            for node, absent in ((2, 3), (3, 2)):
                topic, broker = f"gone{node}", self.brokers[node]
                self.assertEqual(Admin(broker.port).configure(BROKER, node, {"log.cleaner.backoff.ms": 1 << 40}), 0)
                self.create(topic, ALL, COMPACTED)
                self.assertEqual(self.brokers[absent].stop(), 0)  # otherwise the purge end rises, and the repair begins with a whole copy
                await_isr(self.brokers[1], topic, [1, node])
                damaged, kept = ("key", f"the value in {topic}"), [("first", "x" * 5000), ("key", "x" * 5000)]
                for key, value in (kept[0], damaged, kept[1]):
                    self.put(topic, key, value)
                self.compact_until(topic, lambda topic=topic, damaged=damaged: damaged not in self.records(topic), "the leader to compact")
                self.assertEqual(broker.stop(), 0)
                self.assertTrue(flip(broker.directory, damaged[1]))
                broker.start()
                await_isr(self.brokers[1], topic, [1, node])

                wanted = {"topic": topic, "partitions": [{"fetch_offset": 1, "partition_max_bytes": 1 << 20}]}
                wait_until(lambda broker=broker, wanted=wanted: Admin(broker.port).call("fetch", 11, topics=[wanted]) and DAMAGE_FOUND in broker.log(),
                           "a fetch from the follower to find the damage")
                self.await_line(node, topic, "replaced a replica's log with its new copy", "cannot install all")
                self.assertRegex(broker.log(), f'copies the whole partition topic={topic} partition=0 reason="the leader has compacted the corrupt batch away"')
                self.assertNotIn("cannot install all", broker.log())
                self.brokers[absent].start()
                self.make_leader(topic, node)
                self.assertEqual(self.live_records(topic), kept)

    def test_a_second_directory_from_a_backup_does_not_lead_against_intact_replicas(self):
        with self.running({"replica.election.wait.ms": 600_000}):
            broker = self.brokers[1]
            second, backup = self.add_directory(1), broker.directory / "backup"
            self.create("restored", ALL)
            self.put("restored", "old", "v")
            self.assertEqual(broker.stop(), 0)
            shutil.copytree(second, backup)
            broker.start()
            self.assertNotIn("lacks the mark", broker.log())
            self.make_leader("restored", 1)
            self.put("restored", "new", "v")
            for node in (3, 2, 1):
                self.assertEqual(self.brokers[node].stop(), 0)
            shutil.rmtree(second)
            backup.rename(second)

            broker.start()
            self.assertEqual(Admin(broker.port).produce("restored"), set(), "the others' return would remove this record")
            broker.logged("lacks the mark of the last clean shutdown")
            self.cluster.start_brokers()
            self.make_leader("restored", 1)
            self.assertEqual(self.records("restored"), [("old", "v"), ("new", "v")])

    def test_a_replica_in_an_idle_second_directory_votes_and_rejoins_the_isr_after_a_restart(self):
        with self.running({"replica.election.wait.ms": 600_000}):
            self.add_directory(2)
            self.create("idle", ALL)
            self.put("idle", "kept", "v")
            self.crash_all()
            self.cluster.start_brokers()
            self.make_leader("idle", 1)
            await_isr(self.brokers[1], "idle", ALL)
            self.assertEqual(self.brokers[2].stop(), 0)
            await_isr(self.brokers[1], "idle", [1, 3])
            self.brokers[2].start()
            self.make_leader("idle", 2)
            self.assertEqual(self.records("idle"), [("kept", "v")])

    def fill_around_a_snapshot(self, leader, modes):
        """Returns the records of each topic, of which the snapshot has half."""
        expected = [(str(number), "v") for number in range(10)]
        for mode in modes:
            self.create(mode, sorted(ALL, key=lambda node: node != leader), {"replication.mode": mode})
        for number, (key, value) in enumerate(expected):
            if number == 5:
                self.take_snapshot(leader)
            for mode in modes:
                self.put(mode, key, value)
        for mode in modes:
            wait_until(lambda mode=mode: all(Admin(each.port).stored(mode)[0]["offset_lag"] == 0 for each in self.brokers.values()), "the followers")
            wait_until(lambda mode=mode: self.records(mode) == expected, "the high watermark")
        return expected

    def test_after_a_crash_of_all_brokers_an_intact_copy_wins_against_a_snapshot(self):
        for leader in (1, 2):
            with self.running({"replica.election.wait.ms": 600_000, "replica.high.watermark.checkpoint.interval.ms": 600_000}):
                expected = self.fill_around_a_snapshot(leader, MODES)
                self.crash_all()
                self.restore_snapshot(leader)
                self.brokers[leader].start()
                self.cluster.start_brokers()
                for mode in MODES:
                    self.put(mode, "new", "v")
                    await_isr(self.brokers[leader], mode, ALL)
                    self.make_leader(mode, leader)
                    wait_until(lambda mode=mode: self.records(mode)[-1] == ("new", "v"), "the new record")
                    self.assertEqual(self.records(mode), [*expected, ("new", "v")], mode)

    @contextlib.contextmanager
    def depose_a_leader_that_has_lost_records(self):
        """Yields the file with the 20 records that it had accepted."""
        settings = {"replica.election.wait.ms": 0, "replica.high.watermark.checkpoint.interval.ms": 10, "broker.session.timeout.ms": 5000}
        with self.running(settings):
            expected = self.fill_around_a_snapshot(1, ["sync"])
            saved = [self.brokers[node].directory / "shard-0/high-watermarks" for node in (2, 3)]
            wait_until(lambda: all(path.exists() and path.read_bytes()[-12:-4] == struct.pack(">q", 10) for path in saved), "saved high watermarks")
            self.crash_all()
            self.restore_snapshot(1)
            self.brokers[1].start()
            for _ in range(20):
                self.put("sync", "divergent", "v")

            self.cluster.start_brokers()
            await_isr(self.brokers[1], "sync", ALL)
            self.make_leader("sync", 1)
            self.assertEqual(self.records("sync"), expected)
            self.brokers[1].logged("a follower has committed records that its leader has lost")
            saved, = self.brokers[1].logged("saved records that an election has lost")
            fields = dict(word.split("=") for word in saved.split() if "=" in word)
            self.assertEqual((fields["topic"], fields["start_offset"], fields["end_offset"]), ("sync", "5", "25"))
            yield self.brokers[1].directory / "shard-0" / fields["file"]

    def test_followers_that_return_late_refuse_a_leader_that_has_lost_records(self):
        with self.depose_a_leader_that_has_lost_records() as file:
            batches = parse_batches(file.read_bytes())
        self.assertEqual([found for each in batches for found in each.records], [(offset, "divergent", "v") for offset in range(5, 25)])

    @unittest.skipUnless(os.environ.get("BRAID_FULL"), "starts a JVM")
    def test_kafkas_dump_log_segments_prints_discarded_records(self):
        with self.depose_a_leader_that_has_lost_records() as file:
            command = java("org.apache.kafka.tools.DumpLogSegments", "--print-data-log", "--files", file)
            dumped = subprocess.run(command, capture_output=True, text=True, timeout=300, check=True).stdout
        self.assertEqual(dumped.count("isvalid: true"), 20, dumped)
        self.assertEqual(re.findall(r"^\| offset: (\d+) .* key: divergent payload: v$", dumped, re.MULTILINE), [str(offset) for offset in range(5, 25)])


if __name__ == "__main__":
    unittest.main()
