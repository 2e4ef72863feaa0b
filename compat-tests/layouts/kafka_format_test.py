"""Apache Kafka's DumpLogSegments reads the partition layout's files and checks both indexes against the log."""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from harness.broker import Broker
from harness.kafka import fetched, jars, java
from harness.records_on_the_wire import create_topic, produce, record_batch
from harness.wire import Client

BATCHES, RECORDS = 120, 3
NOT_RUN = 77
WITHOUT_WARNING = "--sun-misc-unsafe-memory-access=allow"  # the tool unmaps indexes through a deprecated method


def dump(files):
    command = java(WITHOUT_WARNING, "org.apache.kafka.tools.DumpLogSegments", "--deep-iteration", "--files", ",".join(map(str, files)))
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == 0, done.stderr
    return done


class KafkaFormat(unittest.TestCase):
    def test_kafka_accepts_the_files_and_rejects_damaged_copies(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        for first in (0, BATCHES // 2):  # the first broker is killed, so recovery writes some of the index entries
            with Broker({"log.dirs": root, "storage.layout": "partition", "log.retention.ms": -1}) as broker, Client(broker.port) as client:
                if first == 0:
                    create_topic(broker.port, "t", 1, [("segment.ms", "450000")])  # long enough that only the timestamps roll a segment, not the clock
                for number in range(first, first + BATCHES // 2):
                    timestamp = 1000 * (1000 + 10 * number - 25 * (number % 3))
                    self.assertEqual(produce(client, "t", 0, batch=record_batch(RECORDS, b"v" * 500, timestamp, compressed=number % 4 == 0)).error, 0)
                if first > 0:
                    self.assertEqual(broker.stop(), 0)
        files = sorted(root.glob("shard-0/t-0/0*"))
        self.assertEqual(len(files), 9)
        dumped = dump(files)
        # The tool starts each file at offset -1, so it reports this for every segment whose base offset is not 0.
        self.assertEqual(re.sub(r"Non-consecutive offsets in \S+/0*(\d+)\.log\n  -1 is followed by \1\n", "", dumped.stderr), "")
        self.assertEqual(dumped.stdout.count("isvalid: true"), BATCHES)
        self.assertEqual([int(offset) for offset in re.findall(r"^\| offset: (\d+)", dumped.stdout, re.MULTILINE)], list(range(BATCHES * RECORDS)))
        for suffix, entry_bytes, line in ((".index", 8, "\noffset: "), (".timeindex", 12, "\ntimestamp: ")):
            entries = sum(file.stat().st_size for file in files if file.suffix == suffix) // entry_bytes
            self.assertGreater(entries, 20)
            self.assertEqual(dumped.stdout.count(line), entries)

        copy = shutil.copytree(root / "shard-0/t-0", root / "t-0")
        indexes = list(copy.glob("0" * 20 + ".*index"))
        for index in indexes:
            content = bytearray(index.read_bytes())
            content[3 if index.suffix == ".index" else 7] ^= 1
            index.write_bytes(content)
        complaints = dump(indexes).stderr
        for index in indexes:
            self.assertIn(index.name, complaints)


if __name__ == "__main__":
    try:
        jars()
    except fetched.NotRun as reason:
        print(f"not run: {reason}")
        sys.exit(NOT_RUN)
    unittest.main()
