"""The disk is freed whatever else goes on, and freeing it loses no producer state."""

import contextlib
import json
import pathlib
import shutil
import tempfile
import time
import unittest

from harness.broker import LAYOUT, Broker, eventually, run
from harness.cluster import Cluster
from harness.cluster_admin import TOPIC, Admin
from harness.disks import MIB, STORAGE_ERROR, small_disk
from harness.http_pages import get
from harness.records_on_the_wire import delete_records, fetch, produce, produce_error, produce_request, record_batch
from harness.transaction_calls import Producer, Session
from harness.wire import Client

EARLIEST, CORRUPT_MESSAGE = -2, 2
NOW_MS = int(time.time() * 1000) - 60_000
LARGE = record_batch(value=b"x" * 190_000, timestamp=NOW_MS)
QUICK = {"storage.layout": LAYOUT, "commitlog.file.bytes": MIB, "log.segment.bytes": MIB, "log.initial.task.delay.ms": 0,
         "log.retention.check.interval.ms": 100, "log.cleaner.backoff.ms": 100, "offsets.topic.num.partitions": 1,
         "transaction.state.log.num.partitions": 1}
COMPACTED = {"cleanup.policy": "compact", "segment.ms": 100}


def keyed_batch(key):
    return record_batch(1, bytes(190_000), NOW_MS, key=key)


def is_freed(directory):
    """Unlike the directory's size, this leaves out preallocated blocks. A file that is freed meanwhile fails the command."""
    result = run("inspect", "space", directory, "--format", "json")
    rows = [json.loads(line) for line in result.stdout.splitlines()]
    return result.returncode == 0 and sum(row.get("live_bytes", 0) + row.get("dead_bytes", 0) for row in rows) < 3 * MIB


def metric(page, name):
    return sum(float(line.split()[-1]) for line in page.splitlines() if line.startswith(name))


class OneBroker(unittest.TestCase):
    def start(self, directory=None, **settings):
        self.directory = directory or self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))
        self.settings = {**QUICK, "log.dirs": self.directory, "http.listener": "127.0.0.1:0", **settings}
        self.broker = self.enterContext(Broker(self.settings))
        self.settings["listeners"] = f"PLAINTEXT://127.0.0.1:{self.broker.port}"
        self.session = self.enterContext(contextlib.closing(Session(self.broker.port)))
        self.client = self.enterContext(Client(self.broker.port))

    def restart_after_kill(self):
        self.broker.kill()
        self.broker = self.enterContext(Broker(self.settings))
        self.client = self.enterContext(Client(self.broker.port))

    def test_compaction_needs_no_space_for_a_copy_of_the_partition(self):
        self.start(self.enterContext(small_disk(48)))
        self.session.create("t", 1, COMPACTED)
        batches, latest = [keyed_batch(b"%d" % key) for key in range(94)], {}  # 17 MiB

        def store(key):
            produced = produce(self.client, "t", 0, batch=batches[key])
            self.assertIn(produced.error, (0, STORAGE_ERROR))
            latest[str(key)] = produced.offset
            return produced.error == 0

        for key in list(range(len(batches))) * 4:
            eventually(lambda key=key: store(key), "space")
        self.assertEqual({key: offset for batch in self.session.batches("t") for offset, key, _ in batch.records}, latest)

    def test_retention_continues_beside_a_throttled_compaction(self):
        self.start(**{"log.cleaner.io.max.bytes.per.second": 20_000})
        disk = shutil.disk_usage(self.broker.directory)
        if disk.free < 0.21 * disk.total:
            self.skipTest("the cleaner ignores its throttle on a disk that has less than 20 % available")
        self.session.create("slow", 1, {"segment.ms": 100})
        self.session.create("busy", 1, {"retention.ms": 1000})
        batch = keyed_batch(b"k")
        for _ in range(40):  # several minutes of work
            produce(self.client, "slow", 0, batch=batch)
        self.assertEqual(Admin(self.broker.port).configure(TOPIC, "slow", COMPACTED), 0)  # only now, or a first small compaction could finish
        for _ in range(10):
            end = produce(self.client, "busy", 0, batch=LARGE).offset + 1
            eventually(lambda end=end: self.session.offset_at("busy", 0, EARLIEST) == end, "retention")
        self.assertEqual(metric(get(self.broker, "/metrics")[1], "braid_cleaner_compactions_total"), 0)

    def test_an_open_transaction_with_offsets_pins_nothing(self):
        self.start()
        self.session.create("small")
        self.session.create("busy", 1, {"retention.ms": 1})
        producer = Producer(self.session, "id")
        for number in range(20):
            producer.send("small", str(number))
            producer.send_offset("g", "small", number)
            for _ in range(5):
                produce(self.client, "busy", 0, batch=LARGE)
        eventually(lambda: is_freed(self.directory), "the expired records to be freed")
        self.restart_after_kill()
        self.assertEqual(self.session.values("small"), [])
        producer.end(True)
        eventually(lambda: self.session.values("small") == [str(number) for number in range(20)], "the commit")
        self.assertEqual(self.session.committed("g", "small"), 19)

    def test_an_open_transaction_continues_after_delete_records_and_a_kill(self):
        self.start()
        self.session.create("t")
        producer = Producer(self.session, "id")
        for commit in (True, False):
            producer.send("t", "deleted")
            delete_records(self.client, "t", self.session.offset_at("t", committed=False))
            self.restart_after_kill()
            producer.send("t", "next")
            self.assertEqual(self.session.values("t"), [])
            producer.end(commit)
            eventually(lambda: self.session.offset_at("t") == self.session.offset_at("t", committed=False), "the marker")
            self.assertEqual(self.session.values("t"), ["next"] * commit)

    def test_a_retry_of_a_removed_batch_is_recognized_after_a_kill(self):
        self.start()
        batch = record_batch(producer=5, sequence=0)
        for topic, configs in {"deleted": {"retention.ms": -1}, "expired": {"retention.ms": 1}}.items():
            self.session.create(topic, 1, configs)
            self.assertEqual(produce(self.client, topic, 0, batch=batch).offset, 0)
            if topic == "deleted":
                delete_records(self.client, topic, 1)
            eventually(lambda topic=topic: self.session.offset_at(topic, 0, EARLIEST) == 1, "the log start")
            self.restart_after_kill()
            retried = produce(self.client, topic, 0, batch=batch)
            self.assertEqual((retried.error, retried.offset, self.session.offset_at(topic)), (0, 0, 1), topic)

    def test_a_fetch_of_a_corrupt_batch_logs_its_file_and_position(self):
        self.start()
        self.session.create("t")
        for batch in (record_batch(timestamp=NOW_MS), LARGE, record_batch(timestamp=NOW_MS)):
            produce(self.client, "t", 0, batch=batch)
        self.assertEqual(self.broker.stop(), 0)
        name = "commitlog/" + "0" * 20 if LAYOUT == "commitlog" else "t-0/" + "0" * 20 + ".log"
        path = pathlib.Path(self.directory, "shard-0", name)
        data = bytearray(path.read_bytes())
        position = data.index(LARGE[17:61]) - 17
        data[position + 1000] ^= 1
        path.write_bytes(data)
        self.start(self.directory)
        self.assertRaisesRegex(AssertionError, f"error {CORRUPT_MESSAGE}$", fetch, self.client, "t", 0, 1)
        entry_header_bytes = 88 if LAYOUT == "commitlog" else 0
        self.assertIn(f"offset=1 file={name} position={position - entry_header_bytes} ", self.broker.logged("cannot read records")[0])


class TwoBrokers(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(brokers=2, settings={**QUICK, "broker.session.timeout.ms": 60_000}))
        self.first, self.second = self.cluster.brokers.values()
        self.session = self.enterContext(contextlib.closing(Session(self.first.port)))

    def create(self, topic, replicas, configs):
        self.session.call(None, "create_topics", 4, timeout_ms=60_000, topics=[{
            "name": topic, "num_partitions": -1, "replication_factor": -1, "assignments": [{"partition_index": 0, "broker_ids": replicas}],
            "configs": [{"name": name, "value": str(value)} for name, value in configs.items()]}])
        eventually(lambda: self.session.offset_at(topic) == 0, "a leader")

    def test_a_member_that_returns_with_an_empty_directory_has_no_grace_period_once_it_has_heard_its_peer(self):
        self.create("t", [1, 2], {})
        self.assertEqual(self.second.stop(), 0)
        self.second.wipe()
        self.second.start()
        eventually(lambda: metric(self.second.http_get("/metrics"), "braid_cleaner_rounds_total") > 0, "the cleaner")
        eventually(lambda: metric(self.second.http_get("/metrics"), "braid_cleaner_grace_seconds") == 0, "the end of the wait")

    def test_a_trickle_below_the_minimum_isr_pins_nothing(self):
        self.create("trickle", [1, 2], {"min.insync.replicas": 2})
        self.create("busy", [1], {"retention.ms": 1})
        self.assertEqual(self.second.stop(), 0)
        with Client(self.first.port) as client:
            for number in range(20):
                request = produce_request("trickle", 0, record_batch(value=b"%d" % number, timestamp=NOW_MS), acks=1)
                client.send(request)
                self.assertEqual(produce_error(client.receive_frame())[0], 0)
                for _ in range(5):
                    self.assertEqual(produce(client, "busy", 0, batch=LARGE).error, 0)
        eventually(lambda: is_freed(self.first.directory), "the expired records to be freed")
        self.assertEqual(self.session.values("trickle"), [])
        self.second.start()
        eventually(lambda: self.session.values("trickle") == [str(number) for number in range(20)], "replication")


if __name__ == "__main__":
    unittest.main()
