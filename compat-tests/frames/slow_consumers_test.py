"""Consumers that read their responses slowly return their fetch memory, keep their connections, and delay nobody else."""

import contextlib
import os
import pathlib
import random
import select
import unittest

from harness.broker import PATIENCE_SECONDS, eventually
from harness.certificates import client_context
from harness.http_pages import scrape
from harness.records_on_the_wire import create_topic, fetch_request, fetched, produce, record_batch
from harness.schema_client import request, response_of
from harness.secure_broker import SecureBroker
from harness.share_calls import set_start_offsets, topic_id
from harness.transaction_calls import Session
from harness.wire import Client

MIB = 1 << 20
CONSUMERS = 24
BATCH = record_batch(value=random.Random(1).randbytes(900_000))
# The socket buffers are as small as on a network with an MTU of 1,500.
SETTINGS = {"fetch.memory.bytes": 8 * MIB, "flush.mode": "async", "socket.send.buffer.bytes": 32_768,
            "offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1}
FETCH = fetch_request("t", 0, wait_ms=60_000, bytes_min=1)


class SlowConsumerCase(unittest.TestCase):
    def start(self, settings=None, **options):
        self.stack = contextlib.ExitStack()
        self.broker = self.enterContext(SecureBroker(SETTINGS | (settings or {}), **options))
        self.enterContext(self.stack)  # the consumers leave before the broker stops
        self.port = self.broker.ports["PLAINTEXT"]
        self.client = self.stack.enter_context(Client(self.port))
        for topic in ("t", "other"):
            self.write(topic, 1)

    def write(self, topic, count):
        create_topic(self.port, topic, 1)
        for _ in range(count):
            self.assertEqual(produce(self.client, topic, 0, batch=BATCH).error, 0)

    def stall(self, requests, listener="PLAINTEXT"):
        """Returns a consumer for each request, which has sent it and does not read."""
        consumers = [self.stack.enter_context(Client(self.broker.ports[listener], receive_buffer_bytes=32_768)) for _ in requests]
        for consumer, data in zip(consumers, requests, strict=True):
            if listener == "SSL":
                consumer.socket = client_context().wrap_socket(consumer.socket, server_hostname="localhost")
            consumer.send(data)
        return consumers

    def used_bytes(self):
        return scrape(self.broker).sum("braid_memory_used_bytes", of="fetches")

    def check_records(self, records):
        self.assertTrue(records[16:] == BATCH[16:], f"{len(records)} bytes instead of the batch")


class SlowConsumers(SlowConsumerCase):
    def check_others_are_served(self, response_count):
        eventually(lambda: scrape(self.broker).sum("braid_fetch_sent_bytes_total") >= response_count * len(BATCH), "every fetch has its records")
        eventually(lambda: self.used_bytes() <= scrape(self.broker).sum("braid_memory_limit_bytes", of="fetches") / 2, "half of the memory is free")
        self.check_records(fetched(self.client.round_trip(fetch_request("other", 0)), "other")[1])

    def spill_files(self):
        names = []
        for link in pathlib.Path(f"/proc/{self.broker.process.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                names.append(os.readlink(link))
        return [name for name in names if "responses.tmp" in name]

    def check_fetches(self, listener, per_connection, settings=None):
        self.start(settings)
        consumers = self.stall([FETCH * per_connection] * CONSUMERS, listener)
        self.check_others_are_served(CONSUMERS * per_connection)
        self.broker.logged("moved a slow client's responses to a temporary file")
        self.assertEqual(len(self.spill_files()), 1)
        self.assertGreater(scrape(self.broker).sum("braid_spill_file_bytes"), len(BATCH))
        for consumer in consumers[1::2]:
            consumer.close()
        for consumer in consumers[::2]:
            for _ in range(per_connection):
                self.check_records(fetched(consumer.receive_frame(), "t")[1])
        eventually(lambda: not self.spill_files() and self.used_bytes() == 0, "the file and the memory are freed")

    def test_pipelined_fetches_from_the_tail(self):
        self.check_fetches("PLAINTEXT", 2)

    def test_fetches_over_tls(self):
        self.check_fetches("SSL", 1)

    def test_the_smallest_fetch_memory(self):
        self.check_fetches("PLAINTEXT", 1, {"fetch.memory.bytes": MIB})

    def test_share_fetches(self):
        self.start()
        with contextlib.closing(Session(self.port)) as session:
            topics = [{"topic_id": topic_id(session, "t"), "partitions": [{"partition_index": 0}]}]
            for number in range(CONSUMERS):
                set_start_offsets(session, f"g{number}", "t", [0])
        fields = {"member_id": "member", "max_wait_ms": 60_000, "min_bytes": 1, "max_records": 1, "batch_size": 1, "topics": topics}
        consumers = self.stall([request("share_fetch", 2, {"group_id": f"g{number}", **fields}) for number in range(CONSUMERS)])
        self.check_others_are_served(CONSUMERS)
        for consumer in consumers:
            self.check_records(response_of("share_fetch", 2, consumer.receive_frame())["responses"][0]["partitions"][0]["records"])

    def test_responses_with_records_from_files_and_from_the_tail(self):
        self.start({"commitlog.tail.bytes": 4 * MIB})
        self.write("filler", 12)
        self.write("new", 1)
        topics = [{"topic": name, "partitions": [{"partition_max_bytes": MIB}]} for name in ("t", "new", "other")]
        consumers = []
        for _ in range(CONSUMERS):
            consumers += self.stall([request("fetch", 11, {"max_wait_ms": 60_000, "min_bytes": 1, "session_epoch": -1, "topics": topics})])
            self.assertTrue(select.select([consumers[-1].socket], [], [], PATIENCE_SECONDS)[0])
        # Further consumers push the oldest responses, which have all three batches, out of memory.
        self.stall([fetch_request("new", 0, wait_ms=60_000, bytes_min=1)] * CONSUMERS)
        self.broker.logged("moved a slow client's responses to a temporary file")
        self.check_others_are_served(CONSUMERS)
        counts = []
        for consumer in consumers:
            batches = [topic["partitions"][0]["records"] for topic in response_of("fetch", 11, consumer.receive_frame())["responses"]]
            for records in filter(None, batches):
                self.check_records(records)
            counts.append(sum(map(bool, batches)))
        self.assertEqual(counts[0], 3)


class WithoutTheTemporaryFile(SlowConsumerCase):
    def test_slow_consumers_are_disconnected_and_the_log_says_why(self):
        self.start({"fetch.memory.bytes": MIB}, arguments=("--log-level", "debug"))
        (pathlib.Path(self.broker.directory) / "responses.tmp").mkdir()
        for count in (1, 2):
            self.stall([FETCH])
            eventually(lambda batches=count: self.used_bytes() >= batches * len(BATCH), "the response holds its memory")
        self.check_records(fetched(self.client.round_trip(fetch_request("other", 0, wait_ms=60_000, bytes_min=1)), "other")[1])
        self.broker.logged("cannot move a slow client's responses to a temporary file")
        self.broker.logged("disconnected a slow client because the temporary file cannot hold its responses")
        self.assertGreater(scrape(self.broker).sum("braid_slow_clients_disconnected_total"), 0)
        self.broker.logged("too slowly while fetch memory is exhausted")


if __name__ == "__main__":
    unittest.main()
