"""The broker fsyncs its own files, and never calls syncfs, which would wait for the data of other programs."""

import contextlib
import os
import pathlib
import tempfile
import unittest

from harness.broker import Broker, eventually
from harness.http_pages import scrape
from harness.records_on_the_wire import create_topic, produce, record_batch
from harness.system_calls import traced
from harness.wire import Client

PARTITIONS = 100


class OwnSyncs(unittest.TestCase):
    @contextlib.contextmanager
    def watched(self, settings):
        """Yields a broker and a client. Another program has unsynced data beside the broker's directory."""
        environment = {"ASAN_OPTIONS": "detect_leaks=0"}  # LeakSanitizer fails in a process that exits under strace
        with Broker({"http.listener": "127.0.0.1:0", "log.retention.ms": -1, **settings}, environment=environment) as broker, Client(broker.port) as client:
            with tempfile.TemporaryFile(buffering=0) as neighbour:
                neighbour.write(bytes(1 << 20))
                self.assertEqual(os.fstat(neighbour.fileno()).st_dev, os.stat(broker.directory).st_dev)
                with traced(broker.process.pid, "sync,syncfs,fsync,fdatasync", all_threads=True) as calls:
                    yield broker, client
        self.assertEqual({call.name for call in calls}, {"fsync", "fdatasync"})

    def write_to_all(self, client, batch):
        for partition in range(PARTITIONS):
            self.assertEqual(produce(client, "t", partition, batch=batch).error, 0)

    def test_relocation_of_many_partitions(self):
        settings = {"storage.layout": "commitlog", "commitlog.relocate": "space", "commitlog.relocate.after.ms": 0,
                    "log.retention.check.interval.ms": 1000}
        batch = record_batch(value=bytes(1000))
        with self.watched(settings) as (broker, client):
            create_topic(broker.port, "t", PARTITIONS)
            self.write_to_all(client, batch)
            eventually(lambda: scrape(broker, "/metrics").sum("braid_cleaner_relocated_bytes_total") >= PARTITIONS * len(batch), "relocation")

    def test_the_write_out_of_a_queue(self):
        batch = record_batch(records=50_000, value=b"", compressed=True)
        with self.watched({"storage.layout": "commitlog", "consumequeue.format": "rocketmq", "consumequeue.copy.files.max": 0}) as (broker, client):
            create_topic(broker.port, "t", 1)
            for _ in range(36):  # a round begins after 32 MiB of units
                self.assertEqual(produce(client, "t", 0, batch=batch).error, 0)
            eventually(lambda: list(pathlib.Path(broker.directory).glob("shard-0/consumequeue/t/0/*")), "the queue's files")
            self.assertEqual(broker.stop(), 0, broker.log())

    def test_creation_periodic_flush_and_checkpoint_of_the_partition_layout(self):
        with self.watched({"storage.layout": "partition", "flush.mode": "async"}) as (broker, client):
            create_topic(broker.port, "t", PARTITIONS)
            self.write_to_all(client, record_batch())
            self.assertEqual(broker.stop(), 0, broker.log())


if __name__ == "__main__":
    unittest.main()
