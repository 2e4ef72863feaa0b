"""The ways out of a full disk. `first`, the metadata directory, is on a small file system that it shares with another program."""

import itertools
import pathlib
import re
import tempfile
import unittest

import two_directories
from harness import log_dirs
from harness.broker import eventually, run
from harness.cluster import Cluster
from harness.cluster_admin import BROKER, TOPIC, Admin
from harness.cluster_calls import append, await_isr, create, first_partition
from harness.disks import MIB, STORAGE_ERROR, fill, small_disk
from harness.faults import Faults
from harness.http_pages import get, http_port, scrape
from harness.partition_calls import delete_records, list_offset, produce
from harness.records_on_the_wire import record_batch
from harness.server_process import HOST
from harness.tiered_topics import tiering_settings

QUICK = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50, "log.cleaner.backoff.ms": 50}
BATCH = record_batch(value=b"x" * 60_000)
FIVE = [f"t{number}" for number in range(5)]


class SmallDisk(two_directories.TwoDirectories):
    def mount(self, size_mib):
        self.disk = self.enterContext(small_disk(size_mib)).resolve()
        self.first, self.fills = self.disk / "first", itertools.count()

    def fill(self):
        """The other program takes every block that the broker has freed since."""
        fill(self.disk / f"other-{next(self.fills)}")

    def accepts(self, topic):
        return produce(self.port, {topic: BATCH})[0].error == 0


class FilledByOthers(SmallDisk):
    def check_ways_out(self, count):
        self.mount(32)
        directories = (self.first, self.second)[:count]
        self.start(self.first, settings=QUICK)
        for topic in FIVE:
            self.session.create(topic, configs={"retention.ms": -1})
            self.assertTrue(self.accepts(topic))
        self.stop()
        self.fill()
        self.start(*directories, settings=QUICK)
        for stop in (self.stop, lambda: self.broker.kill(), self.stop):
            self.fill()
            self.assertEqual(self.admin.create(f"new{next(self.fills)}", 2), 0)
            self.fill()
            stop()
            self.fill()
            self.start(*directories, settings=QUICK)
        self.fill()
        self.assertEqual(self.admin.configure(BROKER, 1, {"cordoned.log.dirs": self.first}), 0)
        if self.second in directories:
            self.fill()
            log_dirs.move(self.port, ("t0", 0), self.second)
            self.assertTrue(self.accepts("t0"))
        self.fill()
        self.assertEqual(self.admin.delete("t1"), 0)
        self.fill()
        self.assertEqual(delete_records(self.port, "t2", 1), (0, 1))
        self.fill()
        self.assertEqual(self.admin.configure(TOPIC, "t3", {"retention.ms": 1}), 0)
        eventually(lambda: list_offset(self.port, "t3", -2)[1] == 1, "retention")
        self.assertEqual(len(self.session.values("t4")), 1)
        for other in self.disk.glob("other-*"):
            other.unlink()
        eventually(lambda: self.accepts("t4"), "writes to resume")
        self.stop()

    def test_with_one_directory(self):
        self.check_ways_out(1)

    def test_with_a_directory_that_is_added(self):
        self.check_ways_out(2)

    def test_a_broker_that_can_write_nothing_starts_and_serves_what_it_has(self):
        faults = self.enterContext(Faults())
        self.environment = faults.environment
        self.start_with_records()
        faults.begin("only-below", "shard-0/directories")
        faults.begin("over-quota")
        self.assertEqual(self.admin.create("late"), STORAGE_ERROR)
        self.assertEqual(self.admin.configure(TOPIC, "t", {"retention.ms": -1}), 0, "other changes do not fail with it")
        self.broker.kill()
        faults.begin("only-below", self.first)
        self.start()
        self.assertEqual([self.session.values("t", index) for index in (0, 1)], [["old"]] * 2)
        self.assertEqual(self.admin.partitions("late")[0]["offline_replicas"], [1])
        faults.end("over-quota")
        eventually(lambda: self.accepts("late"), "the partition to be created")


class FilledByOthersOnPartitionLayout(FilledByOthers):
    layout = "partition"


class FilledByRecords(SmallDisk):
    def fill_with_five_topics(self, size_mib, settings):
        self.mount(size_mib)
        self.start(settings={**QUICK, "cordoned.log.dirs": self.second, **settings})
        for topic in FIVE:
            self.session.create(topic, configs={"retention.ms": -1})
        self.assertEqual(self.admin.configure(BROKER, 1, {"cordoned.log.dirs": ""}), 0)
        self.stored = dict.fromkeys(FIVE, 0)
        while not scrape(self.broker).value("braid_directory_full", logdirectory=str(self.first)):
            for topic in FIVE * 4:
                self.stored[topic] += self.accepts(topic)

    def shortfall(self):
        return scrape(self.broker).value("braid_directory_shortfall_bytes", logdirectory=str(self.first))

    def expect_space(self, topic):
        eventually(lambda: self.accepts(topic), "writes to resume")
        eventually(lambda: self.shortfall() == 0, "the shortfall to end")
        self.assertEqual(len(self.session.values(topic)), self.stored[topic] + 1)

    def test_space_returns_when_one_of_five_topics_is_moved_away(self):
        self.fill_with_five_topics(32, {"commitlog.file.bytes": 2 * MIB})
        log_dirs.move(self.port, ("t0", 0), self.second)
        self.expect_space("t1")

    def test_health_names_the_full_disk_although_another_directory_has_space(self):
        self.fill_with_five_topics(32, {})
        health = run("health", "--address", f"{HOST}:{http_port(self.broker)}")
        self.assertEqual((health.returncode, health.stdout), (10, "not ready: the disk is full\n"))
        self.assertEqual(get(self.broker, "/readyz")[0], 200)

    def test_the_operator_is_told_how_much_more_must_go(self):
        self.fill_with_five_topics(32, {"commitlog.file.bytes": 512 * MIB})  # the default size would follow the volume
        # A whole topic would be enough, because its records are freed in place.
        self.assertEqual(delete_records(self.port, "t0", 1)[0], 0)
        line = self.broker.logged("relocation cannot free enough")[-1]
        self.assertIn(str(self.first), line)
        self.assertIn(int(re.search(r"about (\d+) MiB more", line)[1]), range(5, 17), "more than 4 MiB, and at most half of the disk")
        self.assertFalse(self.accepts("t1"))
        batches = int(eventually(self.shortfall, "the metric") / len(BATCH) / 4) + 1
        for topic in FIVE[1:]:
            self.assertEqual(delete_records(self.port, topic, min(batches, self.stored[topic]))[0], 0)
            self.stored[topic] -= min(batches, self.stored[topic])
        self.expect_space("t1")

    def test_the_partition_layout_frees_the_deleted_part_of_a_segment(self):
        self.layout = "partition"
        self.fill_with_five_topics(32, {})
        for topic in FIVE:
            self.assertEqual(delete_records(self.port, topic, self.stored[topic] - 20)[0], 0)
            self.stored[topic] = 20
        self.expect_space("t1")


class FilledInAnOutageOfTheObjectStore(SmallDisk):
    def check_recovery(self, settings):
        """Neither the upload thresholds nor the local retention are reached, so only the full disk moves the records."""
        self.mount(32)
        bucket = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")), "bucket")
        settings = {**tiering_settings(bucket), "commitlog.file.bytes": 2 * MIB, **settings}
        self.start(self.first, settings=settings)
        for topic in FIVE:
            self.session.create(topic, configs={"retention.ms": -1, "remote.storage.enable": "true"})
        away, stored = bucket.rename(bucket.with_name("away")), dict.fromkeys(FIVE, 0)
        while not scrape(self.broker).value("braid_directory_full", logdirectory=str(self.first)):
            for topic in FIVE * 4:
                stored[topic] += self.accepts(topic)
        self.broker.kill()
        self.start(self.first, settings=settings)
        self.assertEqual(len(self.session.values("t0")), stored["t0"])
        away.rename(bucket)
        for topic in FIVE * 120:  # more than the disk holds
            eventually(lambda name=topic: self.accepts(name), "writes to resume")
            stored[topic] += 1
        self.assertEqual({topic: len(self.session.values(topic)) for topic in FIVE}, stored)

    def test_on_the_shared_log(self):
        self.check_recovery({})

    def test_with_a_log_file_that_is_larger_than_the_disk(self):
        self.check_recovery({"commitlog.file.bytes": 512 * MIB})

    def test_on_the_partition_layout(self):
        self.layout = "partition"
        self.check_recovery({})


class InACluster(unittest.TestCase):
    def test_a_new_topic_is_served_although_its_leader_has_a_full_metadata_disk(self):
        for layout in ("commitlog", "partition"):
            with self.subTest(layout), small_disk(32) as disk, Cluster(0, {"storage.layout": layout}) as cluster:
                full, other = cluster.add_broker(start=False), cluster.add_broker(start=False)
                full.settings["log.dirs"] = log_dirs.joined([disk / "first", full.directory / "second"])
                cluster.start_brokers()
                eventually(lambda of=full: len(Admin(of.port).metadata()["brokers"]) == 2, "both brokers")
                for number in range(2):
                    fill(disk / f"other-{number}")
                    self.assertEqual(create(other, f"t{number}", [1, 2]), 0)
                    self.assertEqual(append(cluster, f"t{number}"), 0)
                    self.assertEqual(full.stop(), 0)
                    fill(disk / f"more-{number}")
                    full.start()

    def test_a_replica_that_cannot_be_recorded_fails_over_and_joins_later(self):
        with Faults() as faults, Cluster(0) as cluster:
            full, other = cluster.add_broker(start=False), cluster.add_broker(start=False)
            full.settings["log.dirs"] = log_dirs.joined([full.directory / "first", full.directory / "second"])
            full.environment.update(faults.environment)
            cluster.start_brokers()
            eventually(lambda: len(Admin(other.port).metadata()["brokers"]) == 2, "both brokers")
            faults.begin("only-below", "shard-0/directories")
            faults.begin("over-quota")
            self.assertEqual(create(other, "t", [1, 2]), 0)
            self.assertEqual(append(cluster, "t"), 0)
            self.assertEqual(first_partition(other, "t")["offline_replicas"], [1])
            faults.end("over-quota")
            await_isr(other, "t", [1, 2])


if __name__ == "__main__":
    unittest.main()
