"""Space, erasure, retention, relocation and compaction beside thousands of quiet partitions, on ext4 on the modelled cloud volume."""

import json
import os
import pathlib
import shutil
import tempfile
import time
import unittest

from harness import http_pages
from harness.broker import Broker, run
from harness.disks import MIB, STORAGE_ERROR
from harness.partition_sweeps import produce_to_all
from harness.records_on_the_wire import create_topic, delete_records, delete_topic, fetch, produce, record_batch, stored_batches
from harness.schema_client import call
from harness.server_process import wait_until
from harness.system_calls import traced
from harness.wire import Client
from volume.limits import CLOUD
from volume.mount import missing_requirement, mounted

SECRET = b"a value that must be erased"


def batch(value, **fields):
    return record_batch(value=value, timestamp=int(time.time() * 1000), **fields)


class Neighbours(unittest.TestCase):
    def start(self, gib, quiet_count, quiet_configs=(), **settings):
        if reason := missing_requirement():
            self.skipTest(reason)
        self.disk = self.enterContext(mounted(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())), CLOUD, gib))
        defaults = {"log.dirs": self.disk / "data", "storage.layout": None, "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 1000}
        self.broker = self.enterContext(Broker(defaults | http_pages.ON | settings))
        self.client = self.enterContext(Client(self.broker.port))
        self.quiet = {"quiet": range(quiet_count)}
        create_topic(self.broker.port, "quiet", quiet_count, quiet_configs)

    def write(self, partitions, records):
        return {error for error, _ in produce_to_all(self.client, partitions, records).values()}

    def metric(self, name):
        return http_pages.scrape(self.broker, "/metrics").sum(name)

    def wait(self, condition, what, seconds):
        begin = time.monotonic()
        wait_until(condition, what, seconds, poll_seconds=0.25)
        return time.monotonic() - begin

    def test_the_space_of_a_deleted_topic_comes_back(self):
        self.start(1, 10_000)
        create_topic(self.broker.port, "busy", 1)
        written = 0
        for turn in range(10_000):
            first = turn % 40 * 250
            if self.write({"quiet": range(first, first + 250)}, batch(b"q" * 100)) != {0}:
                break
            if produce(self.client, "busy", 0, batch=batch(b"b" * (MIB // 2))).error == STORAGE_ERROR:
                break
            written += MIB // 2
        free = shutil.disk_usage(self.disk).free
        delete_topic(self.client, "busy")
        seconds = self.wait(lambda: shutil.disk_usage(self.disk).free - free > 0.9 * written, "nine tenths of the space", 120)
        print(f"counted: nine tenths of {written // MIB} MiB came back in {seconds:.0f} s")
        self.wait(lambda: self.metric("braid_commitlog_size_bytes") < written / 2, "the metric to follow", 30)
        rows = [json.loads(line) for line in run("inspect", "space", self.disk / "data", "--format", "json").stdout.splitlines()]
        self.assertLess(sum(row["dead_bytes"] for row in rows if row["kind"] == "file"), written / 5)
        self.wait(lambda: self.write(self.quiet, batch(b"q")) == {0}, "writes to resume", 30)
        end, records = fetch(self.client, "quiet", 0)
        self.assertEqual(len(list(stored_batches(records))), end)

    def test_a_record_is_erased_in_time(self):
        segment_seconds = 90
        self.start(4, 30_000)
        create_topic(self.broker.port, "personal", 1, [("segment.ms", str(1000 * segment_seconds)), ("retention.ms", "-1")])
        self.assertEqual(produce(self.client, "personal", 0, batch=batch(SECRET)).error, 0)
        for _ in range(3):
            self.assertEqual(self.write(self.quiet, batch(b"q" * 100)), {0})
        file, = (path for path in self.disk.glob("data/shard-0/commitlog/*") if SECRET in path.read_bytes())
        delete_records(self.client, "personal", 1)
        seconds = self.wait(lambda: not list(file.parent.glob(f"{file.name}*")), "the file to be deleted", 2 * segment_seconds)
        print(f"counted: erased after {seconds:.0f} of {segment_seconds} s")
        self.assertLess(seconds, segment_seconds)
        self.assertNotIn("erasure is late", self.broker.log())

    def test_a_quiet_topic_expires_record_by_record(self):
        self.start(1, 10_000)
        self.assertEqual(self.write(self.quiet, batch(b"q")), {0})
        create_topic(self.broker.port, "short", 1, [("retention.ms", "4000")])
        for _ in range(16):
            self.assertEqual(produce(self.client, "short", 0, batch=batch(b"s")).error, 0)
            time.sleep(1)
        topics = [{"name": "short", "partitions": [{"partition_index": 0, "timestamp": -2}]}]
        start = call(self.broker.port, "list_offsets", 1, {"replica_id": -1, "topics": topics})["topics"][0]["partitions"][0]["offset"]
        self.assertGreaterEqual(start, 8)

    def test_a_scattered_topic_is_replayed_with_few_reads(self):
        self.start(24, 9000, **{"log.retention.check.interval.ms": None})
        self.assertEqual(self.write(self.quiet, batch(b"q")), {0})
        create_topic(self.broker.port, "busy", 120)
        for _ in range(2000):
            self.assertEqual(self.write({"busy": range(120)}, batch(b"b" * 1024)), {0})
        self.wait(lambda: self.metric("braid_cleaner_relocated_bytes_total") > 200 * MIB, "relocation", 120)
        self.assertEqual(self.metric("braid_cleaner_relocation_suspended"), 0)
        for path in self.disk.glob("data/shard-0/**/*"):
            if path.is_file():
                with path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        device = self.disk.stat().st_dev
        statistics = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
        before = int(statistics.read_text().split()[0])
        for partition in range(6):
            offset = 0
            while offset < 2000:
                offset += len(list(stored_batches(fetch(self.client, "busy", partition, offset)[1])))
        reads = int(statistics.read_text().split()[0]) - before
        print(f"counted: {reads} disk reads for 12,000 batches")
        self.assertLess(reads, 1000)

    def test_compaction_takes_two_fsyncs_for_each_partition(self):
        count = 30_000
        self.start(4, count, [("cleanup.policy", "compact"), ("max.compaction.lag.ms", "15000")], **{"log.cleaner.backoff.ms": 1000})
        for _ in range(3):
            self.assertEqual(self.write(self.quiet, batch(b"q" * 100, key=b"key")), {0})
        threads = pathlib.Path(f"/proc/{self.broker.process.pid}/task")
        cleaner, = (int(path.name) for path in threads.iterdir() if (path / "comm").read_text() == "braid-cleaner\n")
        self.assertEqual(self.metric("braid_cleaner_compactions_total"), 0)
        with traced(cleaner, "fsync,fdatasync") as calls:
            self.wait(lambda: self.metric("braid_cleaner_compactions_total") >= count, "the pass", 900)
        print(f"counted: {len(calls) / count:.2f} fsyncs for each compacted partition")
        self.assertLess(len(calls), 2.05 * count)


if __name__ == "__main__":
    unittest.main()
