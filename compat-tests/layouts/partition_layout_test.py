"""The partition layout as an operator meets it: its files, its limits, and `braid inspect`."""

import hashlib
import json
import pathlib
import tempfile
import unittest

from harness.broker import Broker, run
from harness.cluster_admin import Admin
from harness.config_calls import TOPIC, alter
from harness.http_pages import ON, scrape
from harness.records_on_the_wire import create_topic, fetch, produce, record_batch
from harness.wire import Client

CORRUPT_MESSAGE = 2
MIB = 1 << 20
FIRST_LOG = "shard-0/t-0/00000000000000000000.log"


def fingerprint(directory):
    """The modification time of everything in a directory, and the content of its files."""
    return {path: (path.stat().st_mtime_ns, path.is_file() and hashlib.sha256(path.read_bytes()).digest()) for path in directory.rglob("*")}


def start_failure(directory, layout):
    done = run("serve", *(f"--override={setting}" for setting in
                          (f"log.dirs={directory}", f"storage.layout={layout}", "listeners=PLAINTEXT://127.0.0.1:0", "http.listener=")))
    assert done.returncode == 1, done.stderr
    return done.stderr


class PartitionLayout(unittest.TestCase):
    def setUp(self):
        self.data = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.settings = {"log.dirs": self.data, "storage.layout": "partition", "log.retention.ms": -1}

    def populate(self):
        with Broker(self.settings) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 1, [("index.interval.bytes", "0")])
            for number in range(5):
                produce(client, "t", 0, batch=record_batch(2, b"value-%d" % number))
            self.assertEqual(self.inspect("verify")[0]["findings"], 0, "also while the broker runs")
            self.assertEqual(broker.stop(), 0)

    def inspect(self, command, *arguments, exit_code=0):
        done = run("inspect", command, self.data, *arguments, "--format", "json")
        self.assertEqual(done.returncode, exit_code, done.stdout + done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def test_segments_hold_the_fetched_bytes_and_roll_as_the_topic_says(self):
        large = record_batch(value=b"x" * 300_000, timestamp=1000)
        with Broker(self.settings) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 1, [("segment.bytes", str(MIB))])
            for batch in [large] * 4 + [record_batch(timestamp=5000)]:
                produce(client, "t", 0, batch=batch)
            self.assertEqual(alter(client, TOPIC, "t", "segment.ms", "100"), 0)
            produce(client, "t", 0, batch=record_batch(timestamp=5000))
            logs = sorted(self.data.glob("shard-0/t-0/*.log"))
            self.assertEqual([int(log.stem) for log in logs], [0, 3, 5])
            self.assertEqual(b"".join(log.read_bytes() for log in logs), fetch(client, "t", 0)[1])

    def test_there_may_be_more_partitions_than_descriptors(self):
        with Broker(self.settings, descriptors_max=200) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 250)
            self.assertEqual({produce(client, "t", partition).error for partition in range(250)}, {0})
        with Broker(self.settings, descriptors_max=200) as broker, Client(broker.port) as client:
            self.assertEqual({len(fetch(client, "t", partition)[1]) for partition in range(250)}, {len(record_batch())})

    def test_durable_writes_fsync_each_modified_asynchronous_partition_only_once(self):
        fsyncs = "kafka_log_logflushstats_logflushrateandtimems_count"
        with Broker({**self.settings, **ON, "flush.interval.ms": 60000}) as broker, Client(broker.port) as client:
            create_topic(broker.port, "durable", 1)
            create_topic(broker.port, "t", 100, [("flush.mode", "async")])
            self.assertEqual({produce(client, "t", partition).error for partition in range(100)}, {0})
            for asynchronous in (100, 0):
                before = scrape(broker).sum(fsyncs)
                self.assertEqual(produce(client, "durable", 0).error, 0)
                self.assertIn(scrape(broker).sum(fsyncs) - before - asynchronous, range(1, 20))

    def test_a_directory_of_the_other_layout_is_refused_and_left_alone(self):
        for actual, configured in (("partition", "commitlog"), ("commitlog", "partition")):
            with Broker({"log.dirs": self.data / actual, "storage.layout": actual}):
                pass
            before = fingerprint(self.data)
            name = "hybrid" if actual == "commitlog" else "log-per-partition"
            self.assertIn(f"set storage.layout={name}", start_failure(self.data / actual, configured))
            self.assertEqual(fingerprint(self.data), before)

    def test_a_missing_segment_costs_only_its_own_offsets(self):
        self.populate()
        (self.data / FIRST_LOG).unlink()
        self.assertEqual(self.inspect("verify", exit_code=1)[0]["file"], FIRST_LOG)
        with Broker(self.settings) as broker, Client(broker.port) as client:
            command = "`braid topic delete-records t --partition 0 --before-offset 10 --execute`"
            self.assertIn(command, broker.logged("t-0/00000000000000000000.log: the segment is missing")[0])
            self.assertEqual(produce(client, "t", 0).error, 0)
            self.assertEqual([Admin(broker.port).fetch("t", 0, offset)["error_code"] for offset in (0, 10)], [CORRUPT_MESSAGE, 0])
            self.assertIn(command, broker.logged("cannot read records")[0])

    def test_a_missing_segment_of_the_metadata_refuses_the_start(self):
        self.populate()
        next(self.data.glob("shard-0/__cluster_metadata-0/*.log")).unlink()
        self.assertRegex(start_failure(self.data, "partition"), r"__cluster_metadata-0/\d+.log: the segment is missing")

    def test_where_leads_to_the_bytes_of_a_record(self):
        self.populate()
        rows = self.inspect("where", "t", "0", "7")
        self.assertEqual([row["step"] for row in rows], ["partition", "segment", "batch", "record"])
        record = rows[-1]
        self.assertEqual((self.data / record["file"]).read_bytes()[record["at"]:][:record["size"]][-8:], b"value-3\0")
        self.assertIn("not written yet", self.inspect("where", "t", "0", "10", exit_code=1)[-1]["finding"])
        self.assertIn("no partition t-1", self.inspect("where", "t", "1", "0", exit_code=1)[-1]["finding"])
        self.assertIn("has a log per partition", self.inspect("commitlog", exit_code=1)[0]["finding"])

    def test_verify_finds_damage_without_writing_and_rebuild_repairs_indexes(self):
        self.populate()
        for suffix in (".index", ".timeindex", ".log"):
            file = (self.data / FIRST_LOG).with_suffix(suffix)
            file.write_bytes(file.read_bytes()[:-1] + b"\xff")
            before = fingerprint(self.data)
            self.assertEqual(self.data / self.inspect("verify", exit_code=1)[0]["file"], file)
            self.assertEqual(fingerprint(self.data), before)
            self.inspect("rebuild")
            self.inspect("verify", exit_code=int(suffix == ".log"))


if __name__ == "__main__":
    unittest.main()
