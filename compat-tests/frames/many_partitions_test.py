"""One broker with very many partitions and 1,024 file descriptors: 6,000 partitions by default, 100,000 and a million with BRAID_FULL=1.

Counts, memory and results are compared. CPU time has generous bounds, and wall time is only printed.
"""

import contextlib
import json
import os
import pathlib
import struct
import tempfile
import time
import unittest

from harness import http_pages
from harness.admin_calls import request, string
from harness.broker import COVERAGE, SANITIZED, Broker, eventually
from harness.group_calls import GroupClient
from harness.partition_sweeps import WriteProbe, all_metadata, commit_all, create_all, delete_all, end_offsets, leaders, produce_to_all
from harness.records_on_the_wire import record_batch
from harness.schema_client import response_of
from harness.wire import Client

FULL = bool(os.environ.get("BRAID_FULL"))
MEASURED = not SANITIZED and not COVERAGE
PARTITIONS = 100_000 if FULL else 6000
PARTITIONS_PER_LARGE_TOPIC = 5000 if FULL else 1500
PRODUCERS = 4
DESCRIPTORS_MAX = 1024
KIB, MIB = 1 << 10, 1 << 20
IDLE_SECONDS = 30
PROBE = "probe"


def topics_of(partitions, per_topic):
    return {f"topic-{number:05}": range(per_topic) for number in range(partitions // per_topic)}


class ManyPartitions(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        # None is the broker's default. The log per partition has a folder for each partition, and is not tested here.
        self.settings = {"log.dirs": self.directory, "storage.layout": None, "log.initial.task.delay.ms": None,
                         "log.retention.check.interval.ms": None, **http_pages.ON}
        self.broker = self.client = None
        self.now_ms = int(time.time() * 1000)
        print(f"\n{self.id()}", flush=True)

    def start(self):
        """Kills the previous broker, if there is one."""
        if self.broker:
            self.broker.kill()
        self.broker = self.enterContext(Broker(self.settings, descriptors_max=DESCRIPTORS_MAX))
        self.client = self.enterContext(Client(self.broker.port))

    def check_cpu(self, what, seconds, seconds_max, details=""):
        print(f"  {what}: {seconds:.2f} s of CPU, {self.broker.resident_bytes() / MIB:.0f} MiB{details}", flush=True)
        if MEASURED:
            self.assertLess(seconds, seconds_max, what)

    @contextlib.contextmanager
    def beside_writes(self, what, cpu_seconds_max):
        cpu_before, begin = self.broker.cpu_seconds(), time.monotonic()
        with WriteProbe(self.broker.port, PROBE) as probe:
            yield
        self.check_cpu(what, self.broker.cpu_seconds() - cpu_before, cpu_seconds_max,
                       f", {time.monotonic() - begin:.2f} s; the slowest of {len(probe.errors)} other writes took {probe.longest_seconds * 1000:.0f} ms")
        self.assertEqual(set(probe.errors), {0}, what)

    def create(self, topics):
        create_all(self.client, {PROBE: 1})
        names = list(topics)
        per_request = 100_000 // len(topics[names[0]])
        for begin in range(0, len(names), per_request):
            create_all(self.client, {name: len(topics[name]) for name in names[begin:begin + per_request]})

    def write(self, topics, producer, expected_offset):
        results = produce_to_all(self.client, topics, record_batch(timestamp=self.now_ms, producer=producer, sequence=0))
        self.assertEqual(set(results.values()), {(0, expected_offset)})

    def check_listings(self, topics):
        with self.beside_writes("Metadata", 1):
            response = all_metadata(self.client)
        self.assertEqual(list(leaders(response, topics).values()), [{name: list(indexes) for name, indexes in topics.items()}])
        with self.beside_writes("/metrics", 2):
            status, text = http_pages.get(self.broker, "/metrics")
        self.assertEqual(status, 200)
        page = http_pages.Page(text)
        self.assertEqual(page.sum("kafka_topic_partitions"), PARTITIONS + 1)
        self.assertEqual(page.sum("kafka_server_replicamanager_produceridcount"), PRODUCERS * PARTITIONS)
        with self.beside_writes("the explorer's topics", 1):
            listed = json.loads(http_pages.get(self.broker, "/api/v1/topics?filter=topic-")[1])["items"]
        self.assertEqual({each["offsets"] / each["partitions"] for each in listed}, {PRODUCERS})

    def check_offsets_and_sizes(self, topics):
        with GroupClient(self.broker.port) as client:
            client.find_coordinator("g")
            eventually(lambda: set(commit_all(client, "g", topics, 3).values()) == {0}, "the coordinator to take the offsets")
        with self.beside_writes("OffsetFetch", 1):
            response = self.client.round_trip(request(9, 2, string("g") + struct.pack(">i", -1)))
        self.assertEqual(response.count(struct.pack(">qhh", 3, 0, 0)), PARTITIONS)
        with self.beside_writes("DescribeLogDirs", 1):
            response = self.client.round_trip(request(35, 1, struct.pack(">i", -1)))
        directory, = response_of("describe_log_dirs", 1, response)["results"]
        sizes = [each["partition_size"] for topic in directory["topics"] if topic["name"] in topics for each in topic["partitions"]]
        self.assertEqual((len(sizes), len(set(sizes))), (PARTITIONS, 1))

    def check_idle(self):
        before = self.broker.cpu_seconds()
        time.sleep(IDLE_SECONDS)
        self.check_cpu(f"idle for {IDLE_SECONDS} s", self.broker.cpu_seconds() - before, 0.05 * IDLE_SECONDS)

    def check_memory(self, bytes_max):
        print(f"  at most {self.broker.peak_resident_bytes() / MIB:.0f} MiB, and {self.file_count()} files and folders", flush=True)
        if MEASURED:
            self.assertLess(self.broker.peak_resident_bytes(), bytes_max)

    def file_count(self):
        return sum(len(folders) + len(files) for _, folders, files in os.walk(self.directory))

    def run_life_cycle(self, topics):
        self.start()
        memory_bytes_max = self.broker.resident_bytes() + (200 if FULL else 20) * MIB + 5 * KIB * PARTITIONS
        before = self.broker.cpu_seconds()
        self.create(topics)
        self.check_cpu(f"creating {len(topics)} topics", self.broker.cpu_seconds() - before, 10)
        with self.beside_writes(f"{PRODUCERS} idempotent producers write to each partition", 20):
            for producer in range(PRODUCERS):
                self.write(topics, producer, producer)
        self.check_listings(topics)
        self.check_offsets_and_sizes(topics)
        if FULL:
            self.check_idle()
        self.check_memory(memory_bytes_max)

        self.start()
        self.assertEqual(set(end_offsets(self.client, topics).values()), {(0, PRODUCERS)})
        self.check_cpu("serving all after a kill", self.broker.cpu_seconds(), 10, f", ready after {self.broker.ready_after_seconds:.2f} s")
        self.write(topics, 1, 1)  # a repeated batch

        deleted = {name: topics[name] for name in list(topics)[::2]}
        kept = {name: indexes for name, indexes in topics.items() if name not in deleted}
        with self.beside_writes("deleting half of the topics", 10):
            delete_all(self.client, list(deleted))
        eventually(lambda: self.broker.log().count("operation=DeleteTopics") == len(deleted), "an audit line for each topic")
        self.assertEqual({error for error, _ in end_offsets(self.client, deleted).values()}, {3})
        self.write(kept, PRODUCERS, PRODUCERS)
        create_all(self.client, {name: len(indexes) for name, indexes in deleted.items()})
        self.write(deleted, 1, 0)  # nothing is left of the earlier topics
        self.check_memory(memory_bytes_max)

    def test_few_large_topics(self):
        self.run_life_cycle(topics_of(PARTITIONS, PARTITIONS_PER_LARGE_TOPIC))

    def test_many_small_topics(self):
        self.run_life_cycle(topics_of(PARTITIONS, 10))

    def test_unwritten_partitions_have_no_files(self):
        count = 1_000_000 if FULL else 20_000
        topics = topics_of(count, 5000)
        self.settings["max.broker.partitions"] = count + 1
        self.start()
        self.create(topics)
        self.check_cpu(f"creating {count} partitions", self.broker.cpu_seconds(), 100)
        self.check_memory(2048 * MIB)
        self.assertEqual(self.broker.stop(), 0)
        self.assertLess(self.file_count(), 40)

        self.start()
        self.assertEqual(set(end_offsets(self.client, {name: (0, 4999) for name in topics}).values()), {(0, 0)})
        self.check_cpu("starting again", self.broker.cpu_seconds(), 50)
        self.check_memory(2048 * MIB)


if __name__ == "__main__":
    unittest.main()
