"""Data directories as operators leave them: over quota, on a full btrfs, moved, linked, or touched by root."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from harness.broker import LAYOUT, PATIENCE_SECONDS, PROGRAM, Broker, clean_environment, eventually, run
from harness.disks import BATCH, MIB, STORAGE_ERROR, fill, until_refused
from harness.faults import Faults
from harness.records_on_the_wire import create_topic, delete_topic, fetch, produce, record_batch
from harness.wire import Client

NOBODY = 65534
commit_log_only = unittest.skipIf(LAYOUT == "partition", "concerns the files of the commitlog layout")


class DataDirectory(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="braid-"))
        self.addCleanup(shutil.rmtree, self.root)
        self.data = self.root / "data"
        self.shard = self.data / "shard-0"
        self.settings = {"log.dirs": str(self.data), "commitlog.file.bytes": str(16 * MIB)}
        self.serve = ["serve", "--override", f"log.dirs={self.data}", "--override", "listeners=PLAINTEXT://127.0.0.1:0", "--override", "http.listener="]

    def populate(self, batches=3, batch=None):
        with Broker(self.settings) as broker, Client(broker.port) as client:
            for topic in ("t", "kept"):
                create_topic(broker.port, topic, partitions=1)
            for _ in range(batches):
                self.assertEqual(produce(client, "t", 0, batch=batch).error, 0)
            self.assertEqual(broker.stop(), 0)

    def mount(self, kind):
        if os.geteuid() != 0 or not shutil.which(f"mkfs.{kind}"):
            self.skipTest(f"needs root and mkfs.{kind}")
        image = self.root / "image"
        with open(image, "wb") as file:
            file.truncate(256 * MIB)
        subprocess.run([f"mkfs.{kind}", "-q", image], check=True, capture_output=True)
        self.data.mkdir()
        if subprocess.run(["mount", "-o", "loop", image, self.data], capture_output=True, check=False).returncode != 0:
            self.skipTest(f"cannot mount {kind}")
        self.addCleanup(subprocess.run, ["umount", self.data], check=True)

    def commit_deletions(self):
        subprocess.run(["sync", "--file-system", self.data], check=True)

    def assert_can_be_emptied(self, broker, client):
        self.assertTrue(fetch(client, "t", 0, offset=199)[1])
        delete_topic(client, "t")
        eventually(lambda: shutil.disk_usage(self.data).free > 16 * MIB or self.commit_deletions(), "log files to be deleted")
        eventually(lambda: produce(client, "kept", 0, batch=BATCH).error == 0, "produce to resume")
        self.assertEqual(broker.stop(), 0, broker.log())

    def test_a_btrfs_that_fills_up_can_be_emptied(self):
        self.mount("btrfs")
        self.populate(200, BATCH)
        with Broker(self.settings) as broker, Client(broker.port) as client:
            fill(self.data / "other")
            self.assertEqual(until_refused(client, "t"), STORAGE_ERROR)
            self.assert_can_be_emptied(broker, client)

    def test_a_broker_killed_on_a_full_btrfs_restarts_and_can_be_emptied(self):
        self.mount("btrfs")
        self.populate(200, BATCH)
        with Broker(self.settings) as broker, Client(broker.port) as client:
            self.assertEqual(until_refused(client, "t") or until_refused(client, "t"), STORAGE_ERROR)
        with Broker(self.settings) as broker, Client(broker.port) as client:
            self.assert_can_be_emptied(broker, client)

    def test_an_ext4_that_filled_up_while_the_broker_was_stopped_can_be_emptied(self):
        self.mount("ext4")
        self.populate(200, BATCH)
        fill(self.data / "other")
        with Broker(self.settings) as broker, Client(broker.port) as client:
            self.assert_can_be_emptied(broker, client)

    def test_over_quota_the_broker_refuses_produce_restarts_reads_and_resumes(self):
        self.populate()
        with Faults() as faults:
            with Broker(self.settings, environment=faults.environment) as broker, Client(broker.port) as client:
                faults.begin("over-quota")
                self.assertEqual([produce(client, "t", 0).error for _ in range(2)], [STORAGE_ERROR] * 2)
                self.assertIn("quota", broker.logged("the disk is full")[0])
                self.assertEqual(broker.stop(), 0)
            with Broker(self.settings, environment=faults.environment) as broker, Client(broker.port) as client:
                self.assertEqual(fetch(client, "t", 0)[0], 3)
                self.assertEqual(produce(client, "t", 0).error, STORAGE_ERROR)
                faults.end("over-quota")
                eventually(lambda: produce(client, "t", 0).offset == 3, "produce to resume")

    def test_a_write_back_that_finds_no_space_is_logged_as_such_and_is_fatal(self):
        with Faults() as faults, Broker({**self.settings, "storage.layout": "partition"}, environment=faults.environment) as broker:
            faults.begin("write-back-finds-no-space")
            with contextlib.suppress(OSError, AssertionError):  # the broker may exit before it responds
                create_topic(broker.port, "t", partitions=1)
            self.assertRegex(broker.logged("sync_file_range failed")[0], "error .*No space left on device during write-back.*errno=28")
            self.assertEqual(broker.wait(), 1)
            self.assertNotIn("Input/output error", broker.log())

    @commit_log_only
    def test_a_moved_log_refuses_the_start_and_a_link_to_it_works(self):
        self.populate()
        for name in ("commitlog", "consumequeue", "checkpoint"):
            (self.shard / name).rename(self.root / name)
        refused = run(*self.serve)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("commitlog/ is missing", refused.stderr)
        for name in ("commitlog", "consumequeue", "checkpoint"):
            (self.shard / name).symlink_to(self.root / name)
        with Broker(self.settings) as broker, Client(broker.port) as client:
            self.assertEqual(produce(client, "t", 0).offset, 3)
            self.assertEqual(broker.stop(), 0)
        for command in ("rebuild", "verify"):
            done = run("inspect", command, self.data)
            self.assertEqual(done.returncode, 0, done.stdout)

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    @commit_log_only
    def test_a_rebuild_by_root_keeps_the_owner_and_a_start_checks_permissions(self):
        self.populate(200)
        subprocess.run(["chown", "-R", f"{NOBODY}:{NOBODY}", self.root], check=True)
        # LeakSanitizer cannot inspect a process that has changed its user.
        self.assertEqual(run("inspect", "rebuild", self.data, environment={"ASAN_OPTIONS": "detect_leaks=0"}).returncode, 0)
        self.assertEqual({(path.stat().st_uid, path.stat().st_gid) for path in self.data.rglob("*")}, {(NOBODY, NOBODY)})
        queue = self.shard / "consumequeue/t/0" / ("0" * 20)
        os.chown(queue, 0, 0)
        for library in pathlib.Path(PROGRAM).resolve().parent.glob("gcc_runtime_libraries/*"):  # this user may be unable to enter the checkout
            shutil.copy(library, self.root)
        refused = subprocess.run([shutil.copy(PROGRAM, self.root), *self.serve], user=NOBODY, group=NOBODY, extra_groups=[],
                                 env=clean_environment({"LD_LIBRARY_PATH": str(self.root)}), capture_output=True, text=True, timeout=PATIENCE_SECONDS,
                                 check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn(f"access to {queue}, which belongs to uid 0", refused.stderr)

    @commit_log_only
    def test_inspect_lists_a_queue_from_its_file_the_checkpoint_and_the_log(self):
        self.populate(200, record_batch(2))
        self.assertEqual(run("inspect", "rebuild", self.data).returncode, 0)
        for stops_cleanly in (True, False):
            with Broker(self.settings) as broker, Client(broker.port) as client:
                produce(client, "t", 0, records=2)
                if stops_cleanly:
                    broker.stop()

        def rows(*arguments):
            done = run("inspect", *arguments, "--format", "json")
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            return [json.loads(line) for line in done.stdout.splitlines()]

        units = rows("consumequeue", self.data, "t", "0")
        self.assertEqual([unit["index"] for unit in units], list(range(404)))
        self.assertEqual(units[:400], rows("consumequeue", self.shard / "consumequeue/t/0"))
        for offset in (401, 403):
            self.assertEqual(units[offset]["position"], rows("where", self.data, "t", "0", str(offset))[1]["position"])
        self.assertEqual(rows("consumequeue", self.data, "t", "0", "--from", "399", "--limit", "2"), units[399:401])
        self.assertIn("unknown partition t-1", run("inspect", "consumequeue", self.data, "t", "1").stdout)
        self.assertEqual(run("inspect", "consumequeue", self.data, "t").returncode, 2)


if __name__ == "__main__":
    unittest.main()
