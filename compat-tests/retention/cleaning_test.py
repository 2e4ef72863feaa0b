"""Retention, relocation and compaction in a running broker, and the tools on the directory that they leave."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
import unittest

from harness.broker import Broker, eventually, run, start_in_vain
from harness.config_calls import BROKER, TOPIC, alter
from harness.disks import small_disk
from harness.group_calls import GroupClient, refusal
from harness.http_pages import get
from harness.records_on_the_wire import create_topic, delete_records, delete_topic, fetch, produce, record_batch, stored_batches
from harness.schema_client import call, request

LAYOUT = os.environ.get("BRAID_LAYOUT", "commitlog")
MIB = 1 << 20
EARLIEST = -2
INVALID_REQUEST, STORAGE_ERROR = 42, 56
NOW_MS = int(time.time() * 1000) - 60_000
LARGE = record_batch(value=b"x" * 190_000, timestamp=NOW_MS)
SMALL = record_batch(value=b"y" * 10_000, timestamp=NOW_MS)
QUICK = {"storage.layout": LAYOUT, "log.retention.check.interval.ms": 100, "log.cleaner.backoff.ms": 100, "http.listener": "127.0.0.1:0",
         "offsets.topic.num.partitions": 2}
COMPACTED = [("cleanup.policy", "compact,delete"), ("segment.ms", "100"), ("min.cleanable.dirty.ratio", "0")]


def keyed_batch(key, value, timestamp):
    return record_batch(1, value, timestamp, key=key)


def offset_at(client, topic, timestamp):
    return client.offset_at(topic, 0, timestamp)


def size_of(client, topic):
    results = call(client, "describe_log_dirs", 1, {"topics": [{"topic": topic, "partitions": [0]}]})["results"]
    return results[-1]["topics"][-1]["partitions"][-1]["partition_size"]


def batches_of(client, topic):
    """By base offset, from the CRC on."""
    found, offset = {}, offset_at(client, topic, EARLIEST)
    while batches := list(stored_batches(fetch(client, topic, 0, offset)[1])):
        found |= {each.base: each.data[17:] for each in batches}
        offset = batches[-1].end
    return found


def metric(broker, name):
    return sum(float(line.split()[-1]) for line in get(broker, "/metrics")[1].splitlines() if line.startswith(name))


def await_rounds(broker):
    before = metric(broker, "braid_cleaner_rounds_total")
    eventually(lambda: metric(broker, "braid_cleaner_rounds_total") >= before + 4, "rounds of the cleaner")


def stored_copies(directory, batch):
    """How often the batch is on the disk. Unlike the directory's size, this leaves out preallocated blocks."""
    copies = 0
    for folder, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                copies += pathlib.Path(folder, name).read_bytes().count(batch[17:61])
    return copies


class Cleaning(unittest.TestCase):
    def setUp(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))
        self.settings = {**QUICK, "log.dirs": self.directory, "commitlog.file.bytes": MIB}

    def inspect(self, command, *arguments, exit_code=0):
        result = run("inspect", command, self.directory, *arguments, "--format", "json")
        self.assertEqual(result.returncode, exit_code, result.stdout + result.stderr)
        return [json.loads(line) for line in result.stdout.splitlines()]

    def test_altered_limits_apply_to_idle_topics_and_never_to_internal_ones(self):
        with Broker(self.settings) as broker, GroupClient(broker.port) as client:
            create_topic(broker.port, "t", 1)
            for _ in range(10):
                produce(client, "t", 0, batch=SMALL)
            client.find_coordinator("g")
            client.commit("g", "t", {0: 4})
            delete_records(client, "t", 2)
            eventually(lambda: size_of(client, "t") == 8 * len(SMALL), "the exact size")
            self.assertEqual(alter(client, TOPIC, "t", "retention.bytes", str(3 * len(SMALL))), 0)
            eventually(lambda: offset_at(client, "t", EARLIEST) == 7, "retention by size")
            self.assertEqual(size_of(client, "t"), 3 * len(SMALL))
            self.assertEqual([row["live_bytes"] for row in self.inspect("space") if row.get("topic") == "t"], [3 * len(SMALL)])
            self.assertEqual(alter(client, BROKER, "", "log.retention.ms", "1"), 0)
            eventually(lambda: offset_at(client, "t", EARLIEST) == 10, "retention by time")
            await_rounds(broker)
        with Broker(self.settings) as broker, GroupClient(broker.port) as client:
            eventually(lambda: not refusal(client.committed, "g", "t", [0]), "the coordinator")
            self.assertEqual(client.committed("g", "t", [0]), {0: 4})
            self.assertEqual((size_of(client, "t"), produce(client, "t", 0).offset), (0, 10))

    def test_a_group_that_is_reset_to_the_earliest_offset_replays_all_records_until_the_next_step(self):
        week_ms, minute_ms = 7 * 24 * 3_600_000, 60_000
        with Broker(self.settings) as broker, GroupClient(broker.port) as client:
            create_topic(broker.port, "t", 1, [("retention.ms", str(week_ms))])
            for index in range(20):
                produce(client, "t", 0, batch=record_batch(timestamp=NOW_MS - week_ms + (30 + 60 * index) * minute_ms))
            reset = run("group", "reset-offsets", "g", "--topic", "t", "--to-earliest", "--execute", "--bootstrap-server", f"127.0.0.1:{broker.port}")
            self.assertEqual(reset.returncode, 0, reset.stderr)
            # A lower retention stands for the passing of time. A step is about ten hours.
            self.assertEqual(alter(client, TOPIC, "t", "retention.ms", str(week_ms - 9 * 60 * minute_ms)), 0)
            await_rounds(broker)
            self.assertEqual((client.committed("g", "t", [0]), list(batches_of(client, "t"))), ({0: 0}, list(range(20))))
            self.assertEqual(alter(client, TOPIC, "t", "retention.ms", str(week_ms - 11 * 60 * minute_ms)), 0)
            eventually(lambda: offset_at(client, "t", EARLIEST) == 11, "a step over all expired records")

    def test_a_broker_wide_retention_of_zero_is_rejected(self):
        with Broker(self.settings) as broker, GroupClient(broker.port) as client:
            self.assertEqual(alter(client, BROKER, "", "log.retention.ms", "0"), INVALID_REQUEST)
        for unit in ("ms", "minutes", "hours"):
            result = start_in_vain("--override", "listeners=PLAINTEXT://127.0.0.1:0", "--override", f"log.retention.{unit}=0")
            self.assertIn("0 would delete every record", result.stderr)

    def test_an_idempotent_producer_continues_after_its_records_expired_and_the_broker_was_killed(self):
        for sequence in range(3):
            with Broker(self.settings) as broker, GroupClient(broker.port) as client:
                if sequence == 0:
                    create_topic(broker.port, "t", 1, [("retention.ms", "1")])
                self.assertEqual(produce(client, "t", 0, batch=record_batch(producer=5, sequence=sequence)).error, 0)
                eventually(lambda end=sequence + 1: offset_at(client, "t", EARLIEST) == end, "retention")
                if sequence == 0:
                    self.assertEqual(broker.stop(), 0)  # saves the producer state

    @unittest.skipUnless(LAYOUT == "commitlog", "needs CommitLog files")
    def test_verify_accepts_an_older_checkpoint_whose_file_has_been_freed(self):
        first_file = pathlib.Path(self.directory, "shard-0/commitlog", "0" * 20)
        with Broker(self.settings) as broker:
            create_topic(broker.port, "t", 1, [("retention.ms", "1")])
            self.assertEqual(broker.stop(), 0)  # writes a checkpoint
        with Broker(self.settings) as broker, GroupClient(broker.port) as client:
            for _ in range(7):
                self.assertEqual(produce(client, "t", 0, batch=LARGE).error, 0)
            eventually(lambda: not first_file.exists(), "the first file to be freed")
            await_rounds(broker)
        self.inspect("verify")
        self.inspect("checkpoint")

    def write_and_clean(self):
        """Leaves 60 batches in "kept" and offsets 55 to 59 in "table", and kills the broker."""
        with Broker(self.settings) as broker, GroupClient(broker.port) as client:
            for name, configs in (("short", []), ("kept", []), ("table", COMPACTED)):
                create_topic(broker.port, name, 1, configs)
            for index in range(60):
                for name, batch in (("short", LARGE), ("kept", SMALL), ("table", keyed_batch(b"%d" % (index % 5), b"%d" % index, NOW_MS + index))):
                    self.assertEqual(produce(client, name, 0, batch=batch).error, 0)
            alter(client, TOPIC, "short", "retention.ms", "1")
            eventually(lambda: stored_copies(self.directory, LARGE) < 20 and len(batches_of(client, "table")) == 5, "the disk to be freed")
            await_rounds(broker)
            self.assertEqual(metric(broker, 'braid_topic_live_bytes{topic="kept"}'), 60 * len(SMALL))
            self.assertEqual(metric(broker, "braid_cleaner_errors_total"), 0)

    def expect_cleaned_contents(self, **overrides):
        with Broker({**self.settings, **overrides}) as broker, GroupClient(broker.port) as client:
            self.assertEqual(batches_of(client, "kept"), dict.fromkeys(range(60), SMALL[17:]))
            self.assertEqual(list(batches_of(client, "table")), [55, 56, 57, 58, 59])
            self.assertEqual([offset_at(client, "table", at) for at in (EARLIEST, NOW_MS, NOW_MS + 57, NOW_MS + 60)], [0, 55, 57, -1])
            self.assertEqual(offset_at(client, "short", EARLIEST), 60)
            self.assertEqual(metric(broker, "braid_cleaner_grace_seconds"), 0)
            self.assertEqual(broker.stop(), 0)

    def test_inspect_and_rebuild_handle_relocated_and_compacted_records(self):
        self.write_and_clean()
        self.inspect("verify")
        topics = {row["topic"]: row for row in self.inspect("space") if row["kind"] == "topic"}
        self.assertEqual((topics["kept"]["live_bytes"], topics["short"]["live_bytes"]), (60 * len(SMALL), 0))
        self.assertEqual(topics["kept"]["relocated_bytes"] > 0, LAYOUT == "commitlog")
        record = self.inspect("where", "table", "0", "57")[-1]
        self.assertEqual((record["key"], record["value"]), ("2", "57"))
        self.assertIn("compaction", self.inspect("where", "table", "0", "3", exit_code=1)[-1]["finding"])

        segment = pathlib.Path(self.directory, record["file"])
        segment.with_suffix(".index").unlink()
        self.inspect("rebuild")
        self.assertTrue(segment.with_suffix(".index").exists())
        self.inspect("verify")
        self.expect_cleaned_contents()
        segment.write_bytes(segment.read_bytes()[:-2] + b"!\0")
        self.assertIn(record["file"], [row.get("file") for row in self.inspect("verify", exit_code=1)])

    def test_convert_keeps_relocated_and_compacted_records(self):
        self.write_and_clean()
        other = "partition" if LAYOUT == "commitlog" else "commitlog"
        target = self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))
        converted = run("convert", "--from", self.directory, "--to", target, "--layout", other)
        self.assertEqual(converted.returncode, 0, converted.stdout + converted.stderr)
        self.expect_cleaned_contents(**{"storage.layout": other, "log.dirs": target})

    @unittest.skipUnless(shutil.which("kcat"), "needs kcat")
    def test_librdkafka_reads_what_compaction_leaves_of_each_codec(self):
        with Broker(self.settings) as broker:
            create_topic(broker.port, "t", 1, [*COMPACTED, ("delete.retention.ms", "100")])

            def kcat(*arguments, lines=""):
                command = ["kcat", "-b", f"127.0.0.1:{broker.port}", "-t", "t", "-K:", "-Z", *arguments]
                return subprocess.run(command, input=lines, capture_output=True, text=True, timeout=60, check=True).stdout

            codecs, value = ("none", "gzip", "snappy", "lz4", "zstd"), "v" * 500
            for codec in codecs:
                kcat("-P", "-z", codec, "-X", "linger.ms=100", lines=f"{codec}:old\n{codec}:{value}\ngone:{value}\n")
            kcat("-P", lines="gone:\n")
            expected = [f"{3 * index + 1}:{codec}:{value}" for index, codec in enumerate(codecs)]
            eventually(lambda: kcat("-C", "-e", "-f", "%o:%k:%s\n").split() == expected, "compaction")

    def test_a_full_disk_heals_after_expiry_and_after_a_topic_is_deleted(self):
        with small_disk(64) as disk, Broker({**QUICK, "log.dirs": disk}) as broker, GroupClient(broker.port) as client:
            for name in ("kept", "first", "second", "third"):
                create_topic(broker.port, name, 1)
            kept = []

            def fill(topic):
                """The disk must take at least 30 MiB before it is full."""
                stored = 0
                while stored < 30 * MIB:
                    eventually(lambda: produce(client, topic, 0, batch=LARGE).error == 0, f"space for {topic}")
                    kept.append(produce(client, "kept", 0, batch=SMALL).offset)
                    stored += len(LARGE)
                eventually(lambda: produce(client, topic, 0, batch=LARGE).error == STORAGE_ERROR, "a full disk")

            fill("first")
            self.assertEqual(alter(client, TOPIC, "first", "retention.ms", "1"), 0)
            fill("second")
            delete_topic(client, "second")
            fill("third")
            self.assertLessEqual(set(kept) - {-1}, set(batches_of(client, "kept")))

    @unittest.skipUnless(LAYOUT == "commitlog", "the partition layout frees only whole segments")
    def test_a_full_disk_heals_after_a_restart_and_a_lower_size_limit(self):
        with small_disk(48) as disk:
            with Broker({**QUICK, "log.dirs": disk}) as broker, GroupClient(broker.port) as client:
                create_topic(broker.port, "t", 1)
                eventually(lambda: produce(client, "t", 0, batch=LARGE).error == STORAGE_ERROR, "a full disk")
            with Broker({**QUICK, "log.dirs": disk}) as broker, GroupClient(broker.port) as client:
                self.assertEqual(alter(client, TOPIC, "t", "retention.bytes", str(len(LARGE))), 0)
                for _ in range(60):
                    eventually(lambda: produce(client, "t", 0, batch=LARGE).error == 0, "space")

    @unittest.skipUnless(LAYOUT == "commitlog", "the partition layout keeps free space instead")
    def test_a_released_reserve_is_kept_from_producers_after_a_restart(self):
        with small_disk(48) as disk:
            with Broker({**QUICK, "log.dirs": disk}) as broker, GroupClient(broker.port) as client:
                for name in ("kept", "t"):
                    create_topic(broker.port, name, 1)
                produce(client, "kept", 0, batch=SMALL)
                eventually(lambda: produce(client, "t", 0, batch=LARGE).error == STORAGE_ERROR, "a full disk")
            (disk / "shard-0/reserve").write_bytes(b"")
            with Broker({**QUICK, "log.dirs": disk}) as broker, GroupClient(broker.port) as client:
                eventually(lambda: produce(client, "t", 0, batch=LARGE).error == STORAGE_ERROR, "a full disk")
                self.assertGreater(shutil.disk_usage(disk).free, MIB)
                delete_topic(client, "t")
                for _ in range(60):
                    eventually(lambda: produce(client, "kept", 0, batch=LARGE).error == 0, "space")
                self.assertEqual(batches_of(client, "kept")[0], SMALL[17:])

    @unittest.skipUnless(LAYOUT == "commitlog", "needs CommitLog files")
    def test_a_failed_allocation_is_not_reported_as_damage(self):
        with small_disk(16) as disk:
            settings = {**self.settings, "log.dirs": disk}
            with Broker(settings) as broker, GroupClient(broker.port) as client:
                create_topic(broker.port, "t", 1)
                eventually(lambda: produce(client, "t", 0, batch=LARGE).error == STORAGE_ERROR, "a full disk")
                self.assertEqual(broker.stop(), 0)
            with Broker(settings) as broker:
                self.assertNotIn("bad superblock", broker.log())

    @unittest.skipUnless(LAYOUT == "commitlog", "needs CommitLog files")
    def test_reads_are_merged_in_a_fetch_with_a_relocated_partition(self):
        batch, count = record_batch(value=b"z" * 100, timestamp=NOW_MS), 100
        with Broker(self.settings) as broker, GroupClient(broker.port) as client:
            create_topic(broker.port, "moved", 1, [("commitlog.relocate.after.ms", "1")])
            create_topic(broker.port, "t", count)
            produce(client, "moved", 0, batch=SMALL)
            for partition in list(range(count)) * 2:
                produce(client, "t", partition, batch=batch)
            eventually(lambda: stored_copies(self.directory, SMALL) == 2, "relocation")
            await_rounds(broker)
        topics = [{"topic": name, "partitions": [{"partition": index, "partition_max_bytes": MIB} for index in range(size)]}
                  for name, size in (("moved", 1), ("t", count))]
        with Broker(self.settings) as broker, GroupClient(broker.port) as client:
            def fetch_all(bytes_max):
                body = client.round_trip(request("fetch", 4, {"max_bytes": bytes_max, "topics": topics}))
                return body.count(SMALL[17:]), body.count(batch[17:])

            def read_calls():
                return int(pathlib.Path(f"/proc/{broker.process.pid}/io").read_text().split("syscr:")[1].split()[0])

            eventually(lambda: fetch_all(MIB) == (1, 2 * count), "all partitions")
            self.assertEqual([fetch_all(1), fetch_all(len(SMALL) + 3 * len(batch))], [(1, 0), (1, 3)])
            await_rounds(broker)  # the first round after a start reads every partition
            before = read_calls()
            fetch_all(MIB)
            self.assertLess(read_calls() - before, count)

    @unittest.skipUnless(LAYOUT == "commitlog", "version 1 has one layout")
    def test_a_version_1_directory_keeps_its_records_until_the_grace_period_is_ended(self):
        fixture = pathlib.Path(__file__).resolve().parents[1] / "upgrade/fixtures/version_1.tar.xz"
        subprocess.run(["tar", "-xf", fixture, "--no-same-owner", "-C", self.directory], check=True)
        for is_last_start in (False, True):
            with Broker(self.settings) as broker, GroupClient(broker.port) as client:
                broker.logged("topic trimmed will lose records")
                await_rounds(broker)
                self.assertNotIn("topic orders will", broker.log())
                self.assertEqual(offset_at(client, "trimmed", EARLIEST), 7)
                if is_last_start:
                    self.assertEqual(alter(client, BROKER, "", "log.cleaner.grace.ms", "0"), 0)
                    eventually(lambda: size_of(client, "trimmed") == 0, "retention")
                    self.assertEqual(offset_at(client, "orders", EARLIEST), 0)


if __name__ == "__main__":
    unittest.main()
