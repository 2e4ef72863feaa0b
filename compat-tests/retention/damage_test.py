"""Damages the catalog and the segments of a real broker, and runs the commands of its log and of the manual."""

import contextlib
import json
import pathlib
import re
import shlex
import shutil
import tempfile
import unittest

from harness.broker import Broker, eventually, run
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.cluster_calls import await_isr, create
from harness.http_pages import ON, scrape
from harness.tagged_batches import Row, encode
from harness.transaction_calls import Session

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/operations/inspect.md"
SETTINGS = {"log.retention.ms": -1, "log.cleaner.backoff.ms": 20, "offsets.topic.num.partitions": 1, "storage.layout": "commitlog"}
RELOCATED = {"commitlog.relocate.after.ms": "0"}
BATCH = encode([Row("key", {}, value=b"v" * 300_000)])  # three of them fill a segment
CORRUPT_MESSAGE = 2


def manual_commands(heading):
    return re.search(r"```sh\n(.*?)```", MANUAL.read_text().split(f"## {heading}\n")[1], re.DOTALL)[1].splitlines()


def segments(data, partition=0):
    return sorted(data.glob(f"shard-0/relocated/*-{partition}/*.log"))


def await_relocation(data, end, partition=0):
    """`where` names the segment once the catalog entry is in the log."""
    eventually(lambda: "relocated/" in run("inspect", "where", data, "orders", str(partition), str(end - 1)).stdout, "the relocation")


def flip_entry(data, index):
    """Flips a bit in the log start of one of the catalog entries of partition 0."""
    topic_id = bytes.fromhex(segments(data)[0].parent.name[:32])
    log = data / "shard-0/commitlog" / ("0" * 20)
    with log.open("r+b") as file:
        head = file.read(32 << 20)
        entries = re.finditer(b"\0reloc.{100,200}?\x01" + re.escape(topic_id) + b"\0\0\0\0", head, re.DOTALL)
        position = [entry.end() for entry in entries][index] + 7
        file.seek(position)
        file.write(bytes([head[position] ^ 1]))


class SingleBroker(unittest.TestCase):
    def setUp(self):
        self.data = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))) / "data"
        self.end = 0
        self.start()
        self.session.create("orders", 2, RELOCATED)
        self.produce(4)
        self.produce(4)

    def start(self):
        self.broker = self.enterContext(Broker({**SETTINGS, "log.dirs": self.data}))
        self.session = self.enterContext(contextlib.closing(Session(self.broker.port)))

    def produce(self, count):
        for _ in range(count):
            self.assertEqual(Admin(self.broker.port).produce("orders", (0, 1), BATCH), {0, 1})
        self.end += count
        for partition in (0, 1):
            await_relocation(self.data, self.end, partition)

    def offsets(self, partition=0):
        return [batch.end - 1 for batch in self.session.batches("orders", partition)]

    def type(self, command):
        done = run(*shlex.split(command)[1:], environment={"BRAID_BOOTSTRAP_SERVER": f"127.0.0.1:{self.broker.port}"})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_it_starts_with_a_damaged_entry_that_is_superseded(self):
        self.assertEqual(self.broker.stop(), 0)
        flip_entry(self.data, 0)
        self.start()
        self.broker.logged("the catalog of relocated segments is damaged")
        self.assertEqual([self.offsets(0), self.offsets(1)], [list(range(8))] * 2)

    def test_a_damaged_latest_entry_needs_a_rebuild_that_names_the_returning_records(self):
        self.type("braid topic delete-records orders --partition 0 --before-offset 2 --execute")
        self.assertEqual(self.broker.stop(), 0)
        flip_entry(self.data, -1)
        files = {path: path.read_bytes() for path in segments(self.data)}
        refused = run("serve", *self.broker.overrides())
        self.assertEqual(refused.returncode, 1)
        self.assertIn("damaged or lost for orders-0;", refused.stderr)
        self.assertEqual({path: path.read_bytes() for path in segments(self.data)}, files)

        (command,) = manual_commands("A damaged catalog")
        command = command.replace("/var/lib/braid", str(self.data))
        self.assertIn(f"`{command.removesuffix(' --format json')}`", refused.stderr)
        self.assertEqual([json.loads(line) for line in self.type(command).splitlines()],
                         [{"topic": "orders", "partition": 0, "may_return_start": 0, "may_return_end": 8},
                          {"rebuilt_partitions": 1, "old_files": "catalog-rebuild.1"}])
        self.start()
        self.produce(1)
        self.assertEqual([self.offsets(0), self.offsets(1)], [list(range(9))] * 2)
        self.assertEqual([path.name for path in self.data.glob("shard-0/catalog-*")], ["catalog-rebuild.1"])

    def test_the_logged_commands_resume_readers_behind_a_removed_newest_segment(self):
        segments(self.data)[-1].unlink()
        self.produce(4)
        move_group, delete_records = re.findall("`(braid .*?)`", self.broker.logged("is missing or too short")[0])
        self.assertEqual(self.offsets(1), list(range(12)))
        self.assertEqual(Admin(self.broker.port).fetch("orders", 0, 6)["error_code"], CORRUPT_MESSAGE)
        self.assertIn(delete_records, self.broker.logged("cannot read records")[0])
        move_group = move_group.replace("GROUP", "billing")
        self.assertEqual([move_group, delete_records], [line.replace("offset 1 ", "offset 8 ") for line in manual_commands("A lost segment")])
        self.type(move_group)
        self.assertEqual(self.session.committed("billing", "orders"), 8)
        self.type(delete_records)
        self.assertEqual(self.offsets(), list(range(8, 12)))


class BlockedCompaction(unittest.TestCase):
    def damage_and_resume(self, layout, log_files):
        def produce(*values):
            for topic in topics:
                for value in values:
                    self.assertEqual(Admin(broker.port).produce(topic, (0,), encode([Row("key", {}, value=value)])), {0})

        def await_blocked(count):
            eventually(lambda: scrape(broker).sum("braid_cleaner_compaction_blocked_partitions") == count, f"{count} blocked partitions")

        data, topics = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))), ("orders", "-dash", "deleted")
        settings = {**SETTINGS, **ON, "log.dirs": data, "storage.layout": layout}
        with Broker(settings | {"log.cleaner.enable": "false"}) as broker:
            for topic in topics:
                self.assertEqual(Admin(broker.port).create(topic, 1, configs={"cleanup.policy": "compact", "max.compaction.lag.ms": 1}), 0)
            produce(b"first", b"to be damaged", b"v" * 10_000, b"intact")
            self.assertEqual(broker.stop(), 0)
        for path in data.glob(log_files):
            path.write_bytes(path.read_bytes().replace(b"to be damaged", b"it is damaged"))

        with Broker(settings) as broker, contextlib.closing(Session(broker.port)) as session:
            eventually(lambda: all(f"compaction of {topic}-0" in broker.log() for topic in topics), "a line for each partition")
            await_blocked(3)
            self.assertEqual(Admin(broker.port).delete("deleted"), 0)
            await_blocked(2)
            for topic in topics[:2]:
                line, = broker.logged(f"compaction of {topic}-0 is blocked at offset 1")
                self.assertIn("deletes all of the partition's records below offset 2, also the intact ones", line)
                for command in re.findall("`braid (.*?)`", line):
                    done = run(*shlex.split(command), environment={"BRAID_BOOTSTRAP_SERVER": f"127.0.0.1:{broker.port}"})
                    self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            await_blocked(0)
            eventually(lambda: all(session.values(topic) == ["intact"] for topic in topics[:2]), "the compaction")

    def test_the_logged_commands_resume_it_in_the_commit_log(self):
        self.damage_and_resume("commitlog", "shard-0/commitlog/" + "0" * 20)

    def test_the_logged_commands_resume_it_in_the_log_per_partition(self):
        self.damage_and_resume("partition", "shard-0/*-0/*.log")


@unittest.skipUnless(shutil.which("etcd"), "needs etcd")
class Replica(unittest.TestCase):
    def test_a_rebuilt_replica_counts_as_one_that_lost_data_once(self):
        cluster = self.enterContext(Cluster(2, SETTINGS))
        leader, follower = cluster.brokers.values()
        self.assertEqual(create(leader, "orders", [1, 2], RELOCATED), 0)
        await_isr(leader, "orders", [1, 2])
        eventually(lambda: Admin(leader.port).produce("orders", (0,), BATCH), "a write")
        await_relocation(follower.directory, 1)
        self.assertEqual(follower.stop(), 0)
        flip_entry(follower.directory, -1)
        self.assertIn("the old files are in catalog-rebuild.1", run("inspect", "rebuild", follower.directory).stdout)
        for is_first_start in (True, False):
            follower.start()
            self.assertEqual("all replicas count as out of sync" in follower.log(), is_first_start)
            await_isr(leader, "orders", [1, 2])
            self.assertEqual(follower.stop(), 0)

    def test_a_replica_that_starts_without_a_segment_copies_its_records_again(self):
        cluster = self.enterContext(Cluster(2, {"storage.layout": "partition"}))
        leader, follower = cluster.brokers.values()
        self.assertEqual(create(leader, "orders", [1, 2]), 0)
        await_isr(leader, "orders", [1, 2])
        eventually(lambda: Admin(leader.port).produce("orders", (0,), BATCH), "a write")
        self.assertEqual(follower.stop(), 0)
        segment = follower.directory / "shard-0/orders-0" / ("0" * 20 + ".log")
        stored = segment.read_bytes()
        segment.unlink()
        follower.start()
        self.assertIn("all replicas count as out of sync", follower.log())
        await_isr(leader, "orders", [1, 2])
        eventually(lambda: run("inspect", "verify", follower.directory).returncode == 0, "the repair")
        eventually(lambda: segment.exists() and segment.read_bytes() == stored, "the records")


if __name__ == "__main__":
    unittest.main()
