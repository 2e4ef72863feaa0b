"""A broker whose directories all work: placement, moves, and the other features across directories."""

import collections
import concurrent.futures
import json
import os
import subprocess
import threading
import unittest

import two_directories
from harness import log_dirs
from harness.broker import PATIENCE_SECONDS, eventually, run
from harness.cluster_admin import BROKER, TOPIC
from harness.faults import Faults
from harness.http_pages import get, scrape
from harness.partition_calls import delete_records, epoch_end, list_offset, produce
from harness.records_on_the_wire import record_batch
from harness.transaction_calls import Producer
from two_directories import format_version

MOVE_RATE = "replica.alter.log.dirs.io.max.bytes.per.second"


class OnCommitLog(two_directories.TwoDirectories):
    def test_a_directory_gains_a_neighbour_that_gets_the_new_partitions(self):
        self.start(self.first)
        self.session.create("t", 2)
        self.write("old")
        self.broker.kill()
        self.assertEqual(format_version(self.first), 3)
        self.assertFalse((self.first / "shard-0/directories").exists())

        self.start(self.second, self.first)
        self.session.create("u", 4)
        placed = log_dirs.replicas(self.port)
        self.assertEqual([placed["t", 0], placed["t", 1]], [self.first] * 2)
        self.assertEqual(collections.Counter(placed.values()), {self.first: 3, self.second: 3})
        self.assertEqual(self.admin.produce("u", range(4)), {0, 1, 2, 3})
        self.broker.kill()

        self.start()
        self.assertEqual(log_dirs.replicas(self.port), placed)
        self.assertEqual(self.session.values("t", 1), ["old"])
        wanted = [{"topic": "u", "partitions": [{"partition": index, "partition_max_bytes": 1 << 20} for index in range(4)]}]
        fetched = self.admin.call("fetch", 10, replica_id=-1, topics=wanted)["responses"][0]["partitions"]
        self.assertEqual([each["records"][16:] for each in fetched], [record_batch()[16:]] * 4)
        self.stop()
        for directory in (self.first, self.second):
            self.assertEqual(format_version(directory), 4)
            if previous := os.environ.get("BRAID_PREVIOUS_PROGRAM"):
                command = [previous, "serve", *(f"--override={key}={value}" for key, value in self.settings((directory,)).items()),
                           "--override=listeners=PLAINTEXT://127.0.0.1:0"]
                refused = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
                self.assertEqual(refused.returncode, 1, refused.stderr)
                self.assertIn("cannot be opened", refused.stderr)

    def test_a_new_directory_under_two_names_is_refused(self):
        link = self.root / "link"
        link.symlink_to(self.second)
        (self.root / "relative").symlink_to("link")
        for names in ((self.second, link), (link, self.second), (self.root / "relative/below", self.second / "below")):
            self.assertIn("are the same directory", self.refusal(self.first, *names))
        self.assertFalse(self.second.exists())
        self.second.mkdir()
        self.assertIn("are the same directory", self.refusal(self.first, self.second, link))
        self.assertEqual(list(self.second.iterdir()), [])

    def test_a_moved_partition_keeps_the_queue_format_that_was_chosen_for_it(self):
        if self.layout != "commitlog":
            self.skipTest("only the CommitLog has ConsumeQueues")
        self.start()
        self.session.create("t", 1)
        for _ in range(53):
            self.assertEqual(self.admin.produce("t", batch=record_batch(1000, b"xy", compressed=True)), {0})

        def compact_partitions():
            return scrape(self.broker).sum("braid_consumequeue_compact_partitions")
        eventually(lambda: compact_partitions() == 1, "the conversion")
        self.assertEqual(delete_records(self.port, "t", 50_000), (0, 50_000))  # what is left would not be converted
        log_dirs.move(self.port, ("t", 0), self.second)
        self.stop()
        self.start(self.first, self.second)
        eventually(lambda: compact_partitions() == 1, "only the moved copy to be compact")
        self.stop()
        self.assertIn('"queue_format":"compact"', run("inspect", "checkpoint", self.second, "--format", "json").stdout)

    def test_a_moved_partition_keeps_its_offsets_epochs_and_producers(self):
        self.start()
        self.session.create("t", 1)
        self.assertEqual(produce(self.port, {"t": record_batch(5, b"a", producer=7, sequence=0)})[0].offset, 0)
        self.broker.kill()
        self.start()
        retried = record_batch(2, b"b", producer=7, sequence=5)
        self.assertEqual(produce(self.port, {"t": retried})[0].offset, 5)
        self.assertEqual(delete_records(self.port, "t", 3), (0, 3))
        producer = Producer(self.session, "open")
        producer.send("t", "aborted")
        producer.end(False)
        producer.send("t", "committed")

        def state():
            return self.session.batches("t"), list_offset(self.port, "t", -2), epoch_end(self.port, "t", 0), self.session.offset_at("t")

        before = state()
        for target, restart in ((self.second, False), (self.first, False), (self.second, True)):
            log_dirs.move(self.port, ("t", 0), target)
            if restart:
                producer.end(True)
                eventually(lambda: self.session.values("t") == ["a", "a", "b", "b", "committed"], "the commit marker")
                self.broker.kill()
                self.start()
                self.assertEqual(self.session.values("t"), ["a", "a", "b", "b", "committed"])
            else:
                self.assertEqual(state(), before)
            self.assertEqual(produce(self.port, {"t": retried})[0][:2], (0, 5))
        self.assertEqual(log_dirs.replicas(self.port)["t", 0], self.second)
        self.stop()
        self.assertEqual(run("inspect", "where", self.first, "t", "0", "5").returncode, 1, "the old copy is deleted")

    def test_moves_lose_no_write_and_refuse_none(self):
        self.start_with_records()
        stopped = threading.Event()

        def write_numbers():
            count = 0
            while not stopped.is_set():
                self.assertEqual(self.write(str(count)), {0, 1})
                count += 1
            return count

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write_numbers)
            try:
                for target in (self.second, self.first, self.second):
                    log_dirs.move(self.port, ("t", 0), target)
            finally:
                stopped.set()
            expected = ["old", *map(str, range(writer.result()))]
        self.broker.kill()
        self.start()
        self.assertEqual([self.session.values("t", index) for index in (0, 1)], [expected] * 2)

    def test_a_throttled_move_is_listed_and_can_be_cancelled(self):
        self.start_with_records()
        self.assertEqual(self.admin.configure(BROKER, 1, {MOVE_RATE: 1}), 0)
        self.assertEqual(log_dirs.begin_move(self.port, ("t", 0), self.second), 0)
        self.assertEqual(log_dirs.replicas(self.port, future=True), {("t", 0): self.second})
        self.assertEqual(self.write("during"), {0, 1})
        self.assertEqual(log_dirs.begin_move(self.port, ("t", 0), self.first), 0)
        self.assertEqual(log_dirs.replicas(self.port, future=True), {})
        self.broker.kill()
        self.start()
        self.assertEqual(log_dirs.replicas(self.port, future=True), {})
        self.assertEqual(log_dirs.replicas(self.port)["t", 0], self.first)
        self.assertEqual(self.session.values("t"), ["old", "during"])
        self.assertEqual(log_dirs.begin_move(self.port, ("t", 0), self.root), 57)

    def test_moves_resume_after_a_restart_and_when_their_directory_returns(self):
        self.start_with_records()
        retried = record_batch(value=b"once", producer=7, sequence=0)
        self.assertEqual(produce(self.port, {"t": retried})[0].offset, 1)
        self.assertEqual(self.admin.configure(BROKER, 1, {MOVE_RATE: 1}), 0)
        moves = {("t", 0): self.second, ("t", 1): self.first}  # the second waits for its turn
        for name, target in moves.items():
            self.assertEqual(log_dirs.begin_move(self.port, name, target), 0)
        self.broker.kill()
        self.start()
        self.assertEqual(log_dirs.replicas(self.port, future=True), moves)
        self.stop()
        self.start()
        self.assertEqual(log_dirs.replicas(self.port, future=True), moves)

        away = self.second.rename(self.root / "away")
        log_dirs.await_state(self.port, self.second, online=False)
        self.assertEqual(self.admin.configure(BROKER, 1, {MOVE_RATE: 1 << 30}), 0)
        self.broker.logged("a move is interrupted")
        away.rename(self.second)
        eventually(lambda: log_dirs.replicas(self.port) == moves, "both moves to end")
        self.assertEqual(produce(self.port, {"t": retried})[0][:2], (0, 1))
        self.assertEqual([self.session.values("t", index) for index in (0, 1)], [["old", "once"], ["old"]])

    def test_a_cordoned_directory_is_drained_and_removed(self):
        self.start_with_records()
        self.assertEqual(self.admin.configure(BROKER, 1, {"cordoned.log.dirs": f"{self.second}/"}), 0)
        self.assertEqual([each["is_cordoned"] for each in log_dirs.describe(self.port).values()], [False, True])
        self.session.create("u", 3)
        self.assertEqual(log_dirs.begin_move(self.port, ("u", 0), self.second), 39)
        log_dirs.move(self.port, ("t", 1), self.first)
        self.assertEqual(set(log_dirs.replicas(self.port).values()), {self.first})
        self.stop()
        self.start(self.first)
        self.assertEqual(self.session.values("t", 1), ["old"])
        self.assertNotIn("log.dirs.lost", self.broker.log())

    def test_a_transaction_waits_for_the_fsync_of_the_other_directory(self):
        faults = self.enterContext(Faults())
        self.environment = faults.environment
        self.start_with_records({"flush.mode": "async", "flush.interval.ms": 60_000})
        producer = Producer(self.session, "spanning")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            # The coordinator is in `first`. A batch waits for the fsync of its state there.
            faults.begin("only-below", self.first)
            faults.begin("syncs-wait")
            sending = pool.submit(producer.send, "t", "one", 1)
            self.assertFalse(concurrent.futures.wait([sending], timeout=0.3).done)
            self.assertEqual(self.admin.fetch("t", 1)["high_watermark"], 1)
            faults.end("syncs-wait")
            sending.result()

            # The decision waits for the fsync of the records in `second`.
            faults.begin("only-below", self.second)
            faults.begin("syncs-wait")
            producer.send("t", "two", 1)
            ending = pool.submit(producer.end, True)
            self.assertFalse(concurrent.futures.wait([ending], timeout=0.3).done)
            described = self.admin.call("describe_transactions", 0, transactional_ids=["spanning"])
            self.assertEqual(described["transaction_states"][0]["transaction_state"], "Ongoing")
            faults.end("syncs-wait")
            ending.result()
        eventually(lambda: self.session.values("t", 1) == ["old", "one", "two"], "the commit")

    def test_views_retention_metrics_and_the_explorer_cover_every_directory(self):
        self.start(settings={"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50})
        self.session.create("t", 2, {"tag.header": "tag", "retention.ms": -1})
        self.session.create("view", 2, {"view.source": "t", "view.tags": "red"}, -1)
        producer = Producer(self.session, "tags")
        for index in (0, 1):
            for tag in ("red", "blue"):
                producer.send("t", f"{tag}-{index}", index, tag=tag)
        producer.end(True)
        for index in (0, 1):
            eventually(lambda of=index: self.session.values("view", of) == [f"red-{of}"], "the view")
        page = scrape(self.broker)
        positions = [page.value("braid_directory_written_position", logdirectory=str(each)) for each in (self.first, self.second)]
        self.assertEqual(page.value("braid_commitlog_written_position", layout=self.layout), sum(positions))
        self.assertEqual([each["directory"] for each in json.loads(get(self.broker, "/api/v1/partitions?topic=t")[1])["items"]], [0, 1])
        trace = json.loads(get(self.broker, "/api/v1/trace?topic=t&partition=1&offset=0")[1])
        self.assertEqual(trace["directory"], 1)
        if self.layout == "commitlog":
            entries = json.loads(get(self.broker, "/api/v1/commitlog/entries?directory=1")[1])["items"]
            self.assertEqual({(each["topic"], each["partition"]) for each in entries if each["topic"]}, {("t", 1)})
        self.assertEqual(self.admin.configure(TOPIC, "t", {"retention.ms": 1}), 0)
        eventually(lambda: all(self.session.offset_at("t", index, -2) == 3 for index in (0, 1)), "the records to expire")

    def test_inspect_and_convert_take_all_directories(self):
        self.start_with_records()
        self.stop()
        both, other = log_dirs.joined([self.second, self.first]), "partition" if self.layout == "commitlog" else "commitlog"
        for command in (("verify", both), ("where", both, "t", "0", "0"), ("where", both, "t", "1", "0")):
            inspected = run("inspect", *command)
            self.assertEqual(inspected.returncode, 0, inspected.stdout + inspected.stderr)
        targets = (self.root / "new-second", self.root / "new-first")
        self.assertIn("lacks the broker's directory", run("convert", "--from", self.first, "--to", targets[0], "--layout", other).stderr)
        nested = log_dirs.joined([self.first / "new", targets[1]])
        self.assertIn("must be outside of --from", run("convert", "--from", both, "--to", nested, "--layout", other).stderr)
        converted = run("convert", "--from", both, "--to", log_dirs.joined(targets), "--layout", other)
        self.assertEqual(converted.returncode, 0, converted.stderr)
        self.assertEqual([format_version(each) for each in targets], [4, 4])
        self.start(*targets, settings={"storage.layout": other})
        self.assertEqual(log_dirs.replicas(self.port), {("t", 0): targets[1], ("t", 1): targets[0]})
        self.assertEqual([self.session.values("t", index) for index in (0, 1)], [["old"]] * 2)


class OnPartitionLayout(OnCommitLog):
    layout = "partition"


if __name__ == "__main__":
    unittest.main()
