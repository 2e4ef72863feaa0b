"""Frees deleted records beside quiet partitions on real file systems: with power cuts between two holes on ext4 and XFS, and on a full btrfs.

A power cut is a copy of the mounted image, as in cut_test.py.
"""

import contextlib
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import unittest

from harness.broker import Broker, eventually, run
from harness.cluster_admin import TIMEOUT_MS, Admin
from harness.disks import MIB, fill, mounted
from harness.faults import Faults
from harness.records_on_the_wire import record_batch, stored_batches

CUTS = 12 if "BRAID_FULL" in os.environ else 4
IMAGE_MIB = 320  # mkfs.xfs refuses less than 300
QUIET_COUNT, QUIET_PER_REQUEST, BUSY_COUNT = 3000, 150, 8
BUSY_BATCH = record_batch(value=b"x" * 60_000)
BUSY_ROUNDS = 200
CRC_POSITION = 17  # the broker sets the offset and the epoch before it
CLEANING = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 100, "log.cleaner.backoff.ms": 100}


def allocated_bytes(directory):
    """Of each file with records, by its path and size."""
    found = {}
    for path in [*directory.glob("shard-0/commitlog/*"), *directory.glob("shard-0/busy-*/*.log")]:
        with contextlib.suppress(FileNotFoundError):
            status = path.stat()
            found[path.relative_to(directory), status.st_size] = status.st_blocks * 512
    return found


def punched_bytes(before, directory):
    return sum(max(before.get(file, 0) - size, 0) for file, size in allocated_bytes(directory).items())


def copy_image(source, target):
    """The kernel may write to a mounted image meanwhile, so the copy is repeated until it shows one moment."""
    def is_copied():
        target.unlink(missing_ok=True)  # or mount could reuse a loop device that another mount namespace keeps alive
        subprocess.run(["cp", "--sparse=always", source, target], check=True)
        return subprocess.run(["cmp", "--silent", source, target], check=False).returncode == 0

    eventually(is_copied, "a consistent copy of the image")


class BesideQuietPartitions(unittest.TestCase):
    file_system, mkfs_options, mount_options = "", (), "loop"

    def setUp(self):
        if os.geteuid() != 0 or not shutil.which(f"mkfs.{self.file_system}"):
            self.skipTest(f"needs root and mkfs.{self.file_system}")
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.image, self.disk = self.folder / "image", self.folder / "disk"
        self.data = self.disk / "data"
        with open(self.image, "wb") as file:
            file.truncate(IMAGE_MIB * MIB)
        subprocess.run([f"mkfs.{self.file_system}", "-q", *self.mkfs_options, self.image], check=True, capture_output=True)
        self.settings = {"log.dirs": self.data, "log.retention.ms": -1, "commitlog.file.bytes": 32 * MIB, "log.segment.bytes": 32 * MIB}
        self.quiet = [[] for _ in range(QUIET_COUNT)]  # the acknowledged batches

    def mount(self, image):
        return mounted(image, self.disk, self.mount_options)

    def create_topics(self, admin):
        self.assertEqual((admin.create("quiet", QUIET_COUNT), admin.create("busy", BUSY_COUNT)), (0, 0))

    def write_round(self, admin, number):
        """Writes to some quiet partitions and to all busy ones. Returns whether all accepted their batch."""
        first = number * QUIET_PER_REQUEST % QUIET_COUNT
        batch = record_batch(value=b"round %d" % number)
        accepted = admin.produce("quiet", range(first, first + QUIET_PER_REQUEST), batch)
        for index in accepted:
            self.quiet[index].append(batch)
        return len(accepted) == QUIET_PER_REQUEST and len(admin.produce("busy", range(BUSY_COUNT), BUSY_BATCH)) == BUSY_COUNT

    def assert_serves(self, admin, topic, expected, offset=0):
        """`expected` has the batches of each partition from that offset on."""
        served = [[] for _ in expected]
        while unread := [{"partition": index, "fetch_offset": offset + len(batches), "partition_max_bytes": MIB}
                         for index, batches in enumerate(served) if len(batches) < len(expected[index])]:
            partitions = admin.call("fetch", 10, replica_id=-1, topics=[{"topic": topic, "partitions": unread}])["responses"][0]["partitions"]
            self.assertEqual({partition["error_code"] for partition in partitions}, {0})
            self.assertTrue(any(partition["records"] for partition in partitions), f"{topic} lacks records")
            for partition in partitions:
                served[partition["partition_index"]] += stored_batches(partition["records"])
        for index, batches in enumerate(served):
            written = [(base, batch[CRC_POSITION:]) for base, batch in enumerate(expected[index], offset)]
            self.assertTrue([(batch.base, batch.data[CRC_POSITION:]) for batch in batches] == written, f"{topic}-{index} has other records")

    def assert_verifies(self):
        verified = run("inspect", "verify", self.data)
        self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)


class OnExt4(BesideQuietPartitions):
    file_system, mkfs_options = "ext4", ("-b", "4096", "-m", "0")

    def cut_while_punching(self, hole, is_full, commits_journal, start):
        """Deletes the busy records below `start`, and cuts the power after that many holes. Returns the blocks of the files before."""
        running = self.folder / "running"
        copy_image(self.image, running)
        with self.mount(running), Faults() as faults:
            faults.begin("wait-after-holes", hole)
            with Broker({**self.settings, **CLEANING}, environment=faults.environment) as broker, open(self.disk / "journal", "wb") as other:
                admin = Admin(broker.port)
                if is_full:
                    fill(self.disk / "other")
                    eventually(lambda: not admin.produce("filler", [0], BUSY_BATCH), "writes to be refused")
                before = allocated_bytes(self.data)
                partitions = [{"partition_index": index, "offset": start} for index in range(BUSY_COUNT)]
                response = admin.call("delete_records", 2, topics=[{"name": "busy", "partitions": partitions}], timeout_ms=TIMEOUT_MS)
                self.assertEqual({partition["error_code"] for partition in response["topics"][0]["partitions"]}, {0})
                eventually(pathlib.Path(faults.directory.name, "holes-are-waiting").exists, f"hole {hole}")
                broker.pause()
                self.assertGreater(punched_bytes(before, self.data), 0, "the holes have freed no block")
                if commits_journal:  # which makes the holes durable, but no data that the broker has not fsynced
                    os.fchmod(other.fileno(), 0o600)
                    os.fsync(other.fileno())
                copy_image(running, self.folder / "cut")
        return before

    def check_recovery(self, start):
        self.assert_verifies()
        with Broker({**self.settings, **CLEANING}) as broker:
            admin = Admin(broker.port)
            self.assert_serves(admin, "quiet", self.quiet)
            self.assert_serves(admin, "busy", [[BUSY_BATCH] * (BUSY_ROUNDS - start)] * BUSY_COUNT, start)
            self.assertEqual({admin.fetch("busy", index, start - 1)["error_code"] for index in range(BUSY_COUNT)}, {1}, "the deletion is durable")
            eventually(lambda: admin.produce("filler", [0], BUSY_BATCH), "writes to resume")
            self.assertEqual(broker.stop(), 0, broker.log())
        self.assert_verifies()

    def check_cuts(self, layout, holes_max, fullness):
        seed = int(os.environ.get("BRAID_SEED") or random.SystemRandom().randrange(2**32))
        print(f"BRAID_SEED={seed}", flush=True)
        chance = random.Random(seed)
        self.settings["storage.layout"] = layout
        with self.mount(self.image), Broker(self.settings) as broker:
            admin = Admin(broker.port)
            self.create_topics(admin)
            self.assertEqual(admin.create("filler", 1), 0)
            for number in range(BUSY_ROUNDS):
                self.assertTrue(self.write_round(admin, number))
            self.assertEqual(broker.stop(), 0)
        durable_count = 0
        for cut in range(CUTS):
            start = chance.randrange(BUSY_ROUNDS * 3 // 4, BUSY_ROUNDS)
            before = self.cut_while_punching(chance.randint(1, holes_max), fullness[cut // 2 % len(fullness)], cut % 2 == 0, start)
            with self.mount(self.folder / "cut"):
                durable_count += punched_bytes(before, self.data) > 0
                self.check_recovery(start)
        print(f"counted: {CUTS} cuts between holes in the {layout} layout, {durable_count} of them with durable holes", flush=True)
        self.assertGreaterEqual(durable_count, CUTS // 2)

    def test_power_cuts_between_holes_in_the_commit_log_lose_nothing(self):
        self.check_cuts("commitlog", BUSY_ROUNDS // 2, fullness=(True, False))

    def test_power_cuts_between_holes_in_segments_lose_nothing(self):
        self.check_cuts("partition", BUSY_COUNT // 2, fullness=(True,))


class OnXfs(OnExt4):
    file_system, mkfs_options, mount_options = "xfs", (), "loop,nouuid"


class OnFullBtrfs(BesideQuietPartitions):
    """A hole frees nothing there while another part of its extent is in use."""

    file_system = "btrfs"

    def free_bytes(self):
        subprocess.run(["sync", "--file-system", self.disk], check=True)  # btrfs frees blocks when it commits
        return shutil.disk_usage(self.disk).free

    def check_deletion(self, is_killed):
        self.enterContext(self.mount(self.image))
        broker = self.enterContext(Broker({**self.settings, **CLEANING}))
        admin = Admin(broker.port)
        self.create_topics(admin)
        rounds = next(number for number in range(IMAGE_MIB * MIB // len(BUSY_BATCH)) if not self.write_round(admin, number))
        broker.logged("the disk is full")
        deleted_bytes, full_bytes = rounds * BUSY_COUNT * len(BUSY_BATCH), self.free_bytes()
        self.assertGreater(deleted_bytes, IMAGE_MIB * MIB // 4)
        self.assertEqual(admin.delete("busy"), 0)
        if is_killed:
            broker.kill()
            broker = self.enterContext(Broker({**self.settings, **CLEANING}))
            admin = Admin(broker.port)
        eventually(lambda: self.free_bytes() - full_bytes > deleted_bytes // 2, "the space of the deleted topic")
        print(f"counted: {deleted_bytes // MIB} MiB deleted, of which at least {(self.free_bytes() - full_bytes) // MIB} MiB came back", flush=True)
        self.assert_serves(admin, "quiet", self.quiet)
        eventually(lambda: admin.produce("quiet", [0], BUSY_BATCH), "writes to resume")
        self.assertEqual(broker.stop(), 0, broker.log())
        self.assert_verifies()

    def test_deleting_the_topic_that_filled_the_disk_frees_it(self):
        self.check_deletion(is_killed=False)

    def test_the_disk_is_also_freed_after_a_kill(self):
        self.check_deletion(is_killed=True)


if __name__ == "__main__":
    unittest.main()
