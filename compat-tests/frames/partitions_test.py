"""Very many partitions: they need few descriptors, and all clients may ask about all of them at once."""

import os
import struct
import tempfile
import time
import unittest

from harness.broker import SANITIZED, Broker
from harness.records_on_the_wire import create_topic, fetch, produce
from harness.wire import Client, frame, header, text

PARTITIONS = 1000 if SANITIZED else 10_000
DESCRIPTORS_MAX = 300
METADATA, CREATE_TOPICS, DELETE_TOPICS, ALTER_CONFIGS, TOPIC = 3, 19, 20, 44, 2
MIB = 1 << 20
ALL_TOPICS = frame(header(METADATA, 1) + struct.pack(">i", -1))
ANSWER_BYTES_MIN = PARTITIONS * 26  # a leader, one replica, one in sync


class ManyPartitions(unittest.TestCase):
    def test_they_are_written_and_read_with_few_descriptors(self):
        some = range(0, PARTITIONS, 13)
        with tempfile.TemporaryDirectory(prefix="braid-") as directory:
            settings = {"log.dirs": directory, "flush.mode": "async"}
            with Broker(settings, descriptors_max=DESCRIPTORS_MAX) as broker, Client(broker.port) as client:
                create_topic(broker.port, "t", PARTITIONS)
                for partition in some:
                    self.assertEqual(produce(client, "t", partition).error, 0)
                print(f"\n{PARTITIONS} partitions: {len(os.listdir(f'/proc/{broker.process.pid}/fd'))} descriptors", flush=True)
            with Broker(settings, descriptors_max=DESCRIPTORS_MAX) as broker, Client(broker.port) as client:
                self.assertEqual([fetch(client, "t", partition)[0] for partition in some], [1] * len(some), "after a kill")
                self.assertEqual(fetch(client, "t", 1)[0], 0)

    def test_everybody_may_ask_about_all_at_once(self):
        count = 20 if SANITIZED else 200
        topics = 2
        answer_bytes_min = topics * ANSWER_BYTES_MIN
        with Broker() as broker, Client(broker.port) as producer:
            for topic in range(topics):
                create_topic(broker.port, f"t{topic}", PARTITIONS)
            before = broker.peak_resident_bytes()
            clients = [Client(broker.port) for _ in range(count)]
            begin = time.monotonic()
            for client in clients:
                client.send(ALL_TOPICS)
            self.assertEqual(produce(producer, "t0", 5).error, 0, "meanwhile")
            produced = time.monotonic() - begin
            for client in clients:
                self.assertGreater(len(client.receive_frame()), answer_bytes_min)
                client.close()
            seconds = time.monotonic() - begin
            grown = broker.peak_resident_bytes() - before
            print(f"\n{count} clients that ask about {topics * PARTITIONS} partitions: {seconds:.1f} s, {grown / MIB:.0f} MiB more; "
                  f"a produce among them takes {produced * 1000:.0f} ms", flush=True)
            if not SANITIZED:
                self.assertLess(grown, 2 * count * answer_bytes_min)
                self.assertLess(seconds, 30)


class ManyTopics(unittest.TestCase):
    """Thousands by one request: nothing may grow with their square."""

    def test_the_cost_of_creating_altering_and_deleting_is_linear(self):
        count, factor = 400 if SANITIZED else 4_000, 16
        few, many = self.cpu_seconds_for(count // factor), self.cpu_seconds_for(count)
        for what, seconds in many.items():
            print(f"\n{count} topics {what} in {seconds:.2f} s of CPU, {count // factor} in {few[what]:.2f} s", flush=True)
            self.assertLess(seconds, 4 * factor * few[what] + 0.1, what)

    def cpu_seconds_for(self, count):
        names = [text(f"topic-{number}") for number in range(count)]
        several = struct.pack(">i", count)
        made = b"".join(name + struct.pack(">ihii", 1, 1, 0, 0) for name in names)
        altered = b"".join(struct.pack(">b", TOPIC) + name + struct.pack(">i", 1) + text("retention.ms") + b"\0" + text("1000") for name in names)
        requests = {  # and the bytes of an answer without errors, for each topic besides its name
            "made": (header(CREATE_TOPICS, 2) + several + made + struct.pack(">ib", 60_000, 0), 2 + 2 + 2),
            "altered": (header(ALTER_CONFIGS, 0) + several + altered + b"\0", 2 + 2 + 1 + 2),
            "deleted": (header(DELETE_TOPICS, 1) + several + b"".join(names) + struct.pack(">i", 60_000), 2 + 2),
        }
        seconds = {}
        with Broker() as broker, Client(broker.port) as client:
            for what, (request, told_bytes) in requests.items():
                begin = broker.cpu_seconds()
                client.send(frame(request))
                answer = client.receive_frame()
                seconds[what] = broker.cpu_seconds() - begin
                self.assertEqual(len(answer), 4 + 4 + 4 + sum(len(name) - 2 + told_bytes for name in names), "no error has a text")
        return seconds


if __name__ == "__main__":
    unittest.main()
