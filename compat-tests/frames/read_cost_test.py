"""Fetches, the producer restore and topic deletion cost no more than their work, counted in bytes read, system calls and CPU time.

BRAID_FULL=1 multiplies the sizes by ten."""

import contextlib
import os
import pathlib
import select
import tempfile
import unittest

from harness import http_pages
from harness.broker import SANITIZED, Broker
from harness.records_on_the_wire import PRODUCE_VERSION, create_topic, delete_topic, produce, record_batch
from harness.schema_client import call, request, response_of
from harness.server_process import wait_until
from harness.transaction_calls import Fetched, Producer, Session
from harness.wire import Client

MIB = 1 << 20
SCALE = float(os.environ.get("BRAID_SCALE", 10 if os.environ.get("BRAID_FULL") else 0.1 if SANITIZED else 1))
BATCH = record_batch(value=b"x" * 954)  # 1 KiB
LONG_MS = 600_000  # a fetch that waits this long fails the test by timeout
CORRUPT_MESSAGE = 2
LARGE_RESPONSES = {"fetch.memory.bytes": 128 * MIB}
SHARED_LOG = {"commitlog.relocate": "space"}
COPYING = {"fetch.zero.copy.enable": "false"}  # rchar does not count mapped reads


def io_counter(broker, name):
    lines = pathlib.Path(f"/proc/{broker.process.pid}/io").read_text().splitlines()
    return int(dict(line.split(": ") for line in lines)[name])


def interleave(broker, partitions, rounds, batch=BATCH, batches_in_flight=500):
    """Appends one batch to each partition of "t" in turn."""
    data = [{"name": "t", "partition_data": [{"index": index, "records": batch} for index in range(partitions)]}]
    sent = request("produce", PRODUCE_VERSION, {"acks": 1, "timeout_ms": 60_000, "topic_data": data})
    window = max(1, batches_in_flight // partitions)
    with Client(broker.port) as client:
        for done in range(0, rounds, window):
            count = min(window, rounds - done)
            client.send(sent * count)
            for _ in range(count):
                client.receive_frame()


def fetch_fields(partitions, limit=MIB, bytes_min=1, wait_ms=LONG_MS):
    topics = [{"topic": "t", "partitions": [{"partition": index, "partition_max_bytes": limit} for index in partitions]}]
    return {"max_wait_ms": wait_ms, "min_bytes": bytes_min, "max_bytes": 50 * MIB, "topics": topics}


def fetch_many_request(*arguments, **options):
    return request("fetch", 4, fetch_fields(*arguments, **options))


def receive_fetch(client):
    """(error, batch count) of each partition."""
    topic, = response_of("fetch", 4, client.receive_frame())["responses"]
    return [(each["error_code"], len(each["records"]) // len(BATCH)) for each in topic["partitions"]]


def session_fetch_sizes(client, partitions, bytes_min=1):
    """Opens a fetch session, and returns the record bytes of each partition."""
    topic, = call(client, "fetch", 7, fetch_fields(range(partitions), bytes_min=bytes_min) | {"session_epoch": 0})["responses"]
    return [len(each["records"]) for each in topic["partitions"]]


class ResponseSize(unittest.TestCase):
    def test_lagging_partitions_of_a_session_share_8_mib_unless_min_bytes_needs_more(self):
        with Broker({"flush.mode": "async"}) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 16)
            interleave(broker, 16, 1024)
            self.assertEqual(session_fetch_sizes(client, 16), [MIB // 2] * 16)
            self.assertEqual(session_fetch_sizes(client, 16, bytes_min=12 * MIB), [MIB] * 16)

    def test_min_bytes_holds_if_old_records_make_the_news_of_many_partitions_look_large(self):
        partitions, small = 4400, record_batch(value=b"x")
        with Broker({"flush.mode": "async"}) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", partitions)
            interleave(broker, partitions, 1, record_batch(value=b"x" * 5000))
            fields = fetch_fields(range(partitions), bytes_min=partitions * len(small))
            for each in fields["topics"][0]["partitions"]:
                each["fetch_offset"] = 1
            session = call(client, "fetch", 10, fields | {"max_wait_ms": 0, "session_epoch": 0})["session_id"]
            interleave(broker, partitions, 1, small)
            topic, = call(client, "fetch", 10, fields | {"topics": [], "session_id": session, "session_epoch": 1})["responses"]
            self.assertEqual(sum(len(each["records"]) for each in topic["partitions"]), fields["min_bytes"])

    def test_min_bytes_holds_across_relocated_segments(self):
        with Broker({"flush.mode": "async", "log.cleaner.backoff.ms": 50, **http_pages.ON}) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 4, [("commitlog.relocate.after.ms", "1")])
            interleave(broker, 4, 5)
            wait_until(lambda: http_pages.scrape(broker).sum("braid_topic_relocated_bytes", topic="t") == 20 * len(BATCH), "the relocation")
            call(client, "alter_configs", 1, {"resources": [{"resource_type": 2, "resource_name": "t", "configs": []}]})
            interleave(broker, 4, 95)
            for options, counts in (({}, [5] * 4), ({"bytes_min": 150 << 10}, [100, 100, 5, 5]), ({"bytes_min": MIB, "wait_ms": 1000}, [100] * 4),
                                    ({"bytes_min": 40 << 10, "limit": 10 << 10}, [10] * 4)):
                client.send(fetch_many_request(range(4), **options))
                topic, = response_of("fetch", 4, client.receive_frame())["responses"]
                for each, count in zip(topic["partitions"], counts, strict=True):
                    starts = range(0, len(each["records"]), len(BATCH))
                    self.assertEqual([int.from_bytes(each["records"][start:start + 8]) for start in starts], list(range(count)), options)

    def test_a_response_that_joins_segments_lists_the_aborted_transactions_of_all(self):
        with Broker({"flush.mode": "async", "log.cleaner.backoff.ms": 50, **http_pages.ON}) as broker, contextlib.closing(Session(broker.port)) as session:
            session.create("t", configs={"commitlog.relocate.after.ms": 1})
            producer = Producer(session, "one")

            def write(name):
                for commit in (False, True):
                    producer.send("t", f"{name}, {'committed' if commit else 'aborted'}")
                    producer.end(commit)

            write("relocated")
            wait_until(lambda: session.offset_at("t") == 4, "the markers")
            stored = sum(len(each["records"]) for each in session.call(("t", 0), "fetch", 10, **fetch_fields([0]))["responses"][0]["partitions"])
            wait_until(lambda: http_pages.scrape(broker).sum("braid_topic_relocated_bytes", topic="t") >= stored, "the relocation")
            session.call(None, "alter_configs", 1, resources=[{"resource_type": 2, "resource_name": "t", "configs": []}])
            write("in the log")
            wait_until(lambda: session.offset_at("t") == 8, "the markers")
            self.assertLess(session.fetch("t").end, 8, "without min_bytes, a response ends with its segment")
            response = session.call(("t", 0), "fetch", 10, isolation_level=1, **fetch_fields([0], bytes_min=MIB // 2, wait_ms=200))
            fetched = Fetched(0, response["responses"][0]["partitions"][0])
            self.assertEqual([value for _, _, value in fetched.records], ["relocated, committed", "in the log, committed"])

    def test_a_response_without_a_session_has_at_most_32_mib(self):
        with Broker({"flush.mode": "async"}) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 40)
            interleave(broker, 40, 1024)
            client.send(fetch_many_request(range(40), bytes_min=36 * MIB))
            self.assertEqual(receive_fetch(client), [(0, 1024)] * 32 + [(0, 0)] * 8)

    def test_batches_larger_than_their_share_still_fill_the_response(self):
        batch = record_batch(value=b"x" * 800_000)
        with Broker({"flush.mode": "async"}) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 16)
            interleave(broker, 16, 1, batch)
            self.assertEqual(session_fetch_sizes(client, 16), [len(batch)] * 10 + [0] * 6)


class ReadCost(unittest.TestCase):
    def check_interleaved_log(self, partitions, total_bytes):
        rounds = max(2, int(total_bytes) // len(BATCH) // partitions)
        idempotent = record_batch(value=b"x" * 954, producer=7, sequence=0)
        with tempfile.TemporaryDirectory(prefix="braid-") as directory:
            settings = {"log.dirs": directory, "flush.mode": "async", **LARGE_RESPONSES, **COPYING, **SHARED_LOG}
            with Broker(settings) as broker, Client(broker.port) as client:
                create_topic(broker.port, "t", partitions)
                interleave(broker, partitions, rounds)
                self.assertEqual(produce(client, "t", 1, batch=idempotent).offset, rounds)
            with Broker(settings) as broker, Client(broker.port) as client:
                log_bytes, read_bytes = rounds * partitions * (len(BATCH) + 88), io_counter(broker, "rchar")
                print(f"\n{partitions} partitions: a start after kill -9 reads {read_bytes // MIB} MiB for a log of {log_bytes // MIB} MiB")
                # One pass recovers the log and one restores producers. Recovery also searches the preallocated blocks.
                self.assertLess(read_bytes, 2.2 * log_bytes + 192 * MIB)
                self.assertEqual(produce(client, "t", 1, batch=idempotent).offset, rounds, "the retry is recognised")
                for stride in (1, 2, 5, partitions):
                    self.check_fetch(broker, client, range(0, partitions, stride), min(rounds, 44 * 1024 // partitions))

    def check_fetch(self, broker, client, partitions, batches):
        bytes_before, calls_before = io_counter(broker, "rchar"), io_counter(broker, "syscr")
        client.send(fetch_many_request(partitions, limit=batches * len(BATCH)))
        self.assertEqual(receive_fetch(client), [(0, batches)] * len(partitions))
        read_bytes, calls = io_counter(broker, "rchar") - bytes_before, io_counter(broker, "syscr") - calls_before
        sent_bytes = batches * len(partitions) * len(BATCH)
        print(f"a fetch of {len(partitions)} partitions sends {sent_bytes // 1024} KiB and reads {read_bytes // 1024} KiB in {calls} calls")
        self.assertLessEqual(read_bytes, 2 * sent_bytes)
        if partitions.step == 1:
            self.assertLess(calls, sent_bytes // 65536 + len(partitions), "neighbouring entries are read together")

    def test_async_writes_are_read_back_from_the_page_cache(self):
        with Broker({"commitlog.tail.bytes": MIB, "flush.mode": "async", **LARGE_RESPONSES, **SHARED_LOG}) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 40)
            interleave(broker, 40, 1024, batches_in_flight=40)  # larger writes bypass the page cache on a machine where it is slow
            before = io_counter(broker, "read_bytes")
            client.send(fetch_many_request(range(40)))
            self.assertEqual(receive_fetch(client), [(0, 1024)] * 40)
            self.assertLess(io_counter(broker, "read_bytes") - before, 25 * MIB)  # writes are direct while blocks are being zeroed

    def test_48_partitions(self):
        self.check_interleaved_log(48, 220e6 * SCALE)

    def test_2000_partitions(self):
        self.check_interleaved_log(2000, 22e6 * SCALE)

    def test_appends_below_min_bytes_do_not_make_a_waiting_fetch_read_again(self):
        settings = {"commitlog.tail.bytes": MIB, "flush.mode": "async", **COPYING}
        with Broker(settings) as broker, Client(broker.port) as consumer, Client(broker.port) as producer:
            create_topic(broker.port, "t", 1)
            interleave(broker, 1, 8 * 1024)
            before = io_counter(broker, "rchar")
            consumer.send(fetch_many_request([0], limit=50 * MIB, bytes_min=40 * MIB, wait_ms=2000))
            while not select.select([consumer.socket], [], [], 0.001)[0]:
                produce(producer, "t", 0, batch=BATCH)
            [(_, batches)] = receive_fetch(consumer)
            self.assertLess(io_counter(broker, "rchar") - before, 3 * batches * len(BATCH), "one read on arrival and one at the deadline")

    def test_deleting_a_partition_costs_the_same_in_a_large_topic(self):
        def deletion_seconds(topics, partitions):
            seconds = 0
            for _ in range(topics):
                create_topic(broker.port, "t", partitions)
                before = broker.cpu_seconds()
                delete_topic(client, "t")
                seconds += broker.cpu_seconds() - before
            return seconds

        # A topic has at most 100,000 partitions, so the long version deletes more topics.
        topics, partitions = max(1, int(SCALE)), int(100_000 * min(SCALE, 1))
        with Broker() as broker, Client(broker.port) as client:
            small, large = deletion_seconds(10 * topics, partitions // 10), deletion_seconds(topics, partitions)
        print(f"\ndeleting {topics * partitions} partitions: {small:.2f} CPU s in small topics, {large:.2f} in large ones")
        self.assertLess(large, 3 * small + 0.3)


class FetchAvailability(unittest.TestCase):
    def test_min_bytes_near_the_partition_limit_does_not_wait(self):
        for tail_bytes in (64 * MIB, MIB):
            with self.subTest(tail_bytes=tail_bytes), Broker({"commitlog.tail.bytes": tail_bytes}) as broker, Client(broker.port) as client:
                create_topic(broker.port, "t", 1)
                interleave(broker, 1, 3000)
                client.send(fetch_many_request([0], bytes_min=1_000_000))
                self.assertEqual(receive_fetch(client), [(0, 1024)])

    def test_concurrent_consumers_all_get_records(self):
        with Broker({"commitlog.tail.bytes": MIB, "fetch.memory.bytes": 16 * MIB}) as broker, contextlib.ExitStack() as stack:
            create_topic(broker.port, "t", 8)
            interleave(broker, 8, 1024)
            clients = [stack.enter_context(Client(broker.port)) for _ in range(20)]
            for client in clients:
                client.send(fetch_many_request(range(8), wait_ms=0))
            for client in reversed(clients):
                self.assertGreater(sum(batches for _, batches in receive_fetch(client)), 0)

    def test_corruption_is_logged_and_spares_other_partitions(self):
        with tempfile.TemporaryDirectory(prefix="braid-") as directory:
            with Broker({"log.dirs": directory}) as broker:
                create_topic(broker.port, "t", 2)
                interleave(broker, 2, 20)
                self.assertEqual(broker.stop(), 0)
            with open(f"{directory}/shard-0/commitlog/{0:020}", "r+b") as log:
                log.seek(log.read(MIB).index(b"x" * 954))
                log.write(b"y")
            with Broker({"log.dirs": directory}) as broker, Client(broker.port) as client:
                client.send(fetch_many_request([0, 1]))
                self.assertEqual(receive_fetch(client), [(CORRUPT_MESSAGE, 0), (0, 20)])
                self.assertRegex(broker.logged("cannot read records")[0], "corrupt.* topic=t partition=0 offset=0")


if __name__ == "__main__":
    unittest.main()
