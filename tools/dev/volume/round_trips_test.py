"""A durable write into a new log file is one write to the device, by the device's own count."""

import os
import pathlib
import statistics
import sys
import tempfile
import time
import unittest

from harness.broker import Broker
from harness.records_on_the_wire import create_topic, produce, record_batch
from harness.wire import Client
from volume.limits import Model
from volume.mount import missing_requirement, mounted

MODEL = Model(3000, 125, 2.5)
RECORDS = 1500
# Linux counts an empty flush request as a write too. A journal commit adds a second flush.
ONE_WRITE_AND_ITS_FLUSH = (2, 1)


def device_counts(directory):
    """The writes and the cache flushes that the block device has completed."""
    device = directory.stat().st_dev
    fields = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()
    return int(fields[4]), int(fields[15])


class RoundTrips(unittest.TestCase):
    def check(self, file_system):
        if reason := missing_requirement(file_system):
            self.skipTest(reason)
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        batch, is_single, seconds = record_batch(value=bytes(16 << 10)), [], []
        with mounted(directory, MODEL, 1, file_system), Broker({"log.dirs": directory, "storage.layout": "commitlog"}) as broker:
            create_topic(broker.port, "t", 1)
            with Client(broker.port) as client:
                for offset in range(RECORDS):
                    before, began = device_counts(directory), time.monotonic()
                    self.assertEqual(produce(client, "t", 0, batch=batch).offset, offset)
                    seconds.append(time.monotonic() - began)
                    after = device_counts(directory)
                    is_single.append((after[0] - before[0], after[1] - before[1]) == ONE_WRITE_AND_ITS_FLUSH)
        print(f"\n{file_system}: {sum(is_single)} of {RECORDS} records took one device write. "
              f"Latency: median {1000 * statistics.median(seconds):.2f} ms, mean {1000 * statistics.mean(seconds):.2f} ms")
        self.assertGreater(sum(is_single[:100]), 80, "a new broker's first records")
        self.assertGreater(sum(is_single), 0.8 * RECORDS)

    def test_on_ext4(self):
        self.check("ext4")

    def test_on_xfs(self):
        self.check("xfs")


if __name__ == "__main__":
    if reason := missing_requirement():
        print(f"not run: {reason}")
        sys.exit(77)
    unittest.main()
