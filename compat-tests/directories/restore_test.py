"""A metadata directory from a backup beside newer directories: nothing is issued twice, and no record is deleted unseen."""

import json
import pathlib
import shutil
import unittest

import two_directories
from harness import log_dirs
from harness.broker import eventually, run
from harness.disks import fill, small_disk
from harness.http_pages import scrape
from harness.records_on_the_wire import record_batch
from harness.transaction_calls import Producer, parse_batches


class OnCommitLog(two_directories.TwoDirectories):
    def back_up(self):
        """The broker runs again afterwards."""
        self.stop()
        shutil.copytree(self.first, self.root / "backup", ignore=shutil.ignore_patterns("reserve"))
        self.start()

    def restore(self, mounted=True):
        self.stop()
        shutil.rmtree(self.first)
        (self.root / "backup").rename(self.first)
        if not mounted:
            self.second.rename(self.root / "away")
            self.second.mkdir()

    def mount(self):
        (self.root / "away").replace(self.second)

    def new_producer_id(self):
        return self.session.call(None, "init_producer_id", 4, transactional_id=None, transaction_timeout_ms=1000)["producer_id"]

    def inspect(self, *options, status=0):
        done = run("inspect", "set-aside", log_dirs.joined([self.first, self.second]), "--format", "json", *options)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def exported(self, entry):
        return [(each["offset"], each["value"]) for each in self.inspect("--export", entry["id"])]

    def saved_file(self):
        """Waits until the broker has replaced the only spare copy by a file."""
        self.broker.logged("set aside records")
        eventually(lambda: [each["kind"] for each in self.inspect()] == ["file"], "the copy to leave the log")
        return self.inspect()[0]

    def set_aside_bytes(self):
        return scrape(self.broker).value("braid_directory_set_aside_bytes", logdirectory=str(self.second))

    def test_producers_that_start_before_the_other_disk_is_mounted_repeat_no_id_or_epoch(self):
        self.check_new_producers(mounted=False)

    def test_new_producers_repeat_no_id_or_epoch(self):
        self.check_new_producers(mounted=True)

    def check_new_producers(self, mounted):
        self.start_with_records()
        untouched = Producer(self.session, "untouched")
        Producer(self.session, "tx", version=1)
        self.back_up()
        self.assertEqual(self.admin.produce("t", [1], record_batch(value=b"first", producer=self.new_producer_id(), sequence=0)), {1})
        for value in ("tx-1", "tx-2"):
            producer = Producer(self.session, "tx", version=1)
            producer.send("t", value, 1)
            producer.end(True)
        eventually(lambda: self.session.values("t", 1)[-1] == "tx-2", "the commit")
        self.restore(mounted)
        self.start()
        idempotent, producer = self.new_producer_id(), Producer(self.session, "tx", version=1)
        if mounted:
            self.assertEqual(Producer(self.session, "untouched").id, untouched.id)
        else:
            self.mount()
            self.session.values("t", 1)
        self.assertEqual(self.admin.produce("t", [1], record_batch(value=b"second", producer=idempotent, sequence=0)), {1})
        self.assertEqual(self.session.values("t", 1)[-1], "second")
        producer.send("t", "tx-3", 1)
        producer.end(True)
        eventually(lambda: self.session.values("t", 1) == ["old", "first", "tx-1", "tx-2", "second", "tx-3"], "all records")

    def test_a_transaction_that_the_restored_coordinator_does_not_know_is_aborted(self):
        self.start_with_records()
        Producer(self.session, "tx")
        self.back_up()
        Producer(self.session, "tx").send("t", "never committed", 1)
        self.restore()
        self.start()
        producer = Producer(self.session, "tx")
        producer.send("t", "committed", 1)
        producer.end(True)
        eventually(lambda: self.session.values("t", 1) == ["old", "committed"], "both transactions to end")

    def grow_after_the_backup(self):
        self.start_with_records()
        self.back_up()
        self.assertEqual(self.admin.grow("t", 3), 0)
        log_dirs.move(self.port, ("t", 2), self.second)
        self.assertEqual(self.write("kept", 2), {2})

    def test_a_partition_that_is_added_again_has_its_records_set_aside(self):
        self.grow_after_the_backup()
        producer = Producer(self.session, "tx")
        producer.send("t", "aborted", 2)
        producer.end(False)
        eventually(lambda: self.session.offset_at("t", 2) == 3, "the marker")
        self.restore()
        self.start(settings={"cordoned.log.dirs": self.first})
        self.assertEqual(self.admin.grow("t", 3), 0)
        self.assertEqual(self.write("new", 2), {2})
        entry = self.saved_file()
        self.assertEqual((entry["topic"], entry["partition"], entry["start_offset"], entry["end_offset"]), ("t", 2, 0, 3))
        self.assertEqual([(each["value"], each["transaction"]) for each in self.inspect("--export", entry["id"])], [("kept", "none"), ("aborted", "aborted")])
        self.stop()
        self.start()
        self.assertEqual(self.session.values("t", 2), ["new"])
        self.assertGreater(self.admin.partitions("t")[2]["leader_epoch"], 0)
        eventually(lambda: self.set_aside_bytes() == entry["bytes"], "the metric")
        self.assertIn("nothing that is set aside has the id", self.inspect("--delete", "", status=1)[0]["finding"])
        self.assertEqual(self.inspect("--delete", entry["id"]), [entry])
        self.assertFalse(pathlib.Path(entry["path"]).exists())

    def test_a_partition_that_is_added_again_before_its_disk_is_mounted_has_its_records_set_aside(self):
        self.grow_after_the_backup()
        self.assertEqual(self.write("kept too", 2), {2})
        self.restore(mounted=False)
        self.start()
        self.assertEqual(self.admin.grow("t", 3), 0)
        self.assertEqual(self.write("new", 2), {2})
        self.mount()
        self.assertEqual(self.exported(self.saved_file()), [(0, "kept"), (1, "kept too")])
        self.assertEqual(self.session.values("t", 2), ["new"])

    def test_an_unknown_topic_outlasts_its_namesake_until_the_operator_deletes_it(self):
        self.start_with_records()
        self.back_up()
        self.session.create("late", 2)
        self.assertEqual(self.admin.produce("late", [1], record_batch(value=b"kept")), {1})
        self.restore()
        self.start()
        self.session.create("late", 2)
        self.assertEqual(log_dirs.replicas(self.port)["late", 1], self.second)
        self.assertEqual(self.admin.produce("late", [1], record_batch(value=b"new")), {1})
        self.assertEqual(self.session.values("late", 1), ["new"])
        self.assertEqual(self.admin.delete("late"), 0)
        [entry] = self.inspect()
        self.assertEqual((entry["kind"], self.exported(entry)), ("unknown", [(0, "kept")]))
        self.assertEqual(self.set_aside_bytes(), entry["bytes"])
        segment = self.root / "00000000000000000000.log"
        self.inspect("--export", entry["id"], "--output", segment)
        self.inspect("--export", entry["id"], "--output", segment, status=1)
        self.assertEqual([each.records for each in parse_batches(segment.read_bytes())], [[(0, None, "kept")]])
        self.assertIn("the broker must be stopped", self.inspect("--delete", entry["id"], status=1)[0]["finding"])
        self.stop()
        self.inspect("--delete", entry["id"])
        self.start()
        self.assertEqual((self.inspect(), self.set_aside_bytes(), self.session.values("t", 1)), ([], 0, ["old"]))

    def write_to_both_copies(self, newer, older):
        """The broker has written `older` without the disk to which t-0 had been moved."""
        self.start_with_records()
        self.back_up()
        log_dirs.move(self.port, ("t", 0), self.second)
        for value in newer:
            self.assertEqual(self.write(value, 0), {0})
        self.restore(mounted=False)
        self.start()
        for value in older:
            self.assertEqual(self.write(value, 0), {0})

    def test_writes_to_the_older_copy_outlast_a_restart_with_the_longer_one(self):
        self.write_to_both_copies(["a", "b"], ["x"])
        self.stop()
        self.mount()
        self.start()
        self.assertEqual(self.session.values("t"), ["old", "x"])
        self.assertEqual(self.exported(self.saved_file()), [(1, "a"), (2, "b")])

    def test_a_shorter_copy_that_is_mounted_late_has_its_own_records_set_aside(self):
        self.write_to_both_copies(["a"], ["x", "y"])
        self.mount()
        self.assertEqual(self.exported(self.saved_file()), [(1, "a")])
        self.assertEqual(self.session.values("t"), ["old", "x", "y"])

    def test_a_longer_copy_that_is_mounted_late_takes_over_from_an_unchanged_one(self):
        self.write_to_both_copies(["a"], [])
        self.mount()
        eventually(lambda: self.session.values("t") == ["old", "a"], "the longer copy to be served")
        self.assertEqual(self.write("b", 0), {0})
        self.broker.logged("deleting a partition that the metadata does not place")
        self.stop()
        self.start()
        self.assertEqual((self.session.values("t"), self.inspect()), (["old", "a", "b"], []))

    def test_a_copy_that_cannot_be_saved_is_still_listed_while_a_move_waits_for_it(self):
        self.write_to_both_copies(["a"], ["x", "y"])
        (self.root / "away/shard-0/discarded").mkdir()
        (self.root / "away/shard-0/discarded/t").touch()  # no folder can be created for the topic
        self.mount()
        self.broker.logged("cannot set aside the records")
        self.assertEqual(log_dirs.begin_move(self.port, ("t", 0), self.second), 0)
        self.session.create("later")  # the move is recorded by the time that this topic is
        self.stop()
        [entry] = self.inspect()
        self.assertEqual((entry["kind"], self.exported(entry)), ("spare", [(0, "old"), (1, "a")]))
        self.inspect("--delete", entry["id"])
        self.start()
        eventually(lambda: log_dirs.replicas(self.port).get(("t", 0)) == self.second, "the move to end")
        self.assertEqual(self.session.values("t"), ["old", "x", "y"])

    def test_the_start_reports_exactly_the_partitions_that_have_no_copy(self):
        self.start_with_records()
        self.back_up()
        log_dirs.move(self.port, ("t", 0), self.second)
        log_dirs.move(self.port, ("t", 1), self.first)
        self.assertEqual(self.write("new"), {0, 1})
        eventually(lambda: self.broker.log().count("deleting a partition that the metadata does not place") == 2, "the old copies to go")
        self.restore()
        self.start()
        self.assertIn("partitions=1", self.broker.logged("partitions are offline")[0])
        self.assertIn("topic=t partition=1", self.broker.logged("its directory is online but lacks it")[0])
        self.assertEqual(self.session.values("t"), ["old", "new"])
        self.stop()
        self.start(settings={"log.partitions.lost": "t-0, t-1"})
        self.assertEqual([line.count("topic=t partition=1") for line in self.broker.logged("records are lost")], [1])
        self.assertEqual(self.write("again"), {0, 1})
        self.assertGreater(self.admin.partitions("t")[1]["leader_epoch"], 1000)
        self.stop()
        self.start(settings={"log.partitions.lost": "t-0, t-1"})
        self.assertEqual([self.session.values("t", index) for index in (0, 1)], [["old", "new", "again"], ["again"]])

    def test_an_export_that_does_not_fit_leaves_no_file(self):
        disk = self.enterContext(small_disk(1))
        fill(disk / "other")
        self.write_to_both_copies(["a"], ["x", "y"])
        self.mount()
        self.inspect("--export", self.saved_file()["id"], "--output", disk / "export.log", status=1)
        self.assertFalse((disk / "export.log").exists())

    def test_a_directory_that_was_added_after_the_backup_is_used(self):
        three = (self.first, self.second, self.root / "third")
        self.start_with_records()
        self.back_up()
        self.stop()
        self.start(*three)
        log_dirs.move(self.port, ("t", 1), three[2])
        self.assertEqual(self.write("new"), {0, 1})
        self.restore()
        self.start(*three)
        eventually(lambda: log_dirs.replicas(self.port).get(("t", 1)) == three[2], "t-1 to be found")
        self.assertEqual(self.session.values("t", 1), ["old", "new"])


class OnPartitionLayout(OnCommitLog):
    layout = "partition"


if __name__ == "__main__":
    unittest.main()
