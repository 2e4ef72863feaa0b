"""Fetches that are sent from the page cache, on both layouts, and what may happen to the files while a socket holds their pages."""

import contextlib
import os
import pathlib
import resource
import select
import struct
import subprocess
import tempfile
import unittest

from harness.broker import LOOPS, PATIENCE_SECONDS, SANITIZED, Broker, eventually
from harness.certificates import client_context
from harness.disks import is_on_tmpfs
from harness.faults import Faults
from harness.http_pages import ON, scrape
from harness.records_on_the_wire import (
    create_topic,
    delete_records,
    delete_topic,
    fetch_request,
    fetched,
    produce,
    produce_error,
    produce_request,
    record_batch,
)
from harness.schema_client import call
from harness.secure_broker import TLS
from harness.share_calls import ShareSession, delivery_counts, set_start_offsets, topic_id
from harness.transaction_calls import Session
from harness.wire import Client

KIB, MIB = 1 << 10, 1 << 20
OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE = 1, 2
SMALL, MEDIUM, LARGE = (record_batch(value=b"t" * size) for size in (1000, 16_000, 300_000))
FILLER = record_batch(value=b"f" * 250_000)
SETTINGS = {**ON, "flush.mode": "async", "commitlog.tail.bytes": MIB, "commitlog.file.bytes": 8 * MIB, "log.segment.bytes": 8 * MIB,
            "commitlog.relocate": "space"}
CLEANING = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50, "log.cleaner.backoff.ms": 50, "log.retention.ms": -1}
SMALL_SOCKETS = {"socket.send.buffer.bytes": 32 * KIB}


class ZeroCopyCase(unittest.TestCase):
    layout = "commitlog"

    def start(self, settings=None, **options):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.settings = {**SETTINGS, "storage.layout": self.layout, "log.dirs": self.directory, **(settings or {})}
        self.launch(**options)

    def launch(self, **options):
        self.broker = self.enterContext(Broker(self.settings, **options))
        self.client = self.enterContext(Client(self.broker.port))

    def append(self, topic, batch, count, partitions=1):
        for done in range(0, count, 32):
            requests = [produce_request(topic, partition, batch) for _ in range(min(32, count - done)) for partition in range(partitions)]
            self.client.send(b"".join(requests))
            self.assertEqual({produce_error(self.client.receive_frame())[0] for _ in requests}, {0})

    def fill(self, batch, count, partitions=1, configs=()):
        """Writes the topic "t", and pushes it out of the broker's memory."""
        create_topic(self.broker.port, "t", partitions, configs)
        self.append("t", batch, count, partitions)
        create_topic(self.broker.port, "filler", 1)
        for _ in range(24):
            self.assertEqual(produce(self.client, "filler", 0, batch=FILLER).error, 0)

    def metric(self, name, **labels):
        return scrape(self.broker).sum(name, **labels)

    def sent(self, **labels):
        if labels.get("path") in ("splice", "sendfile") and is_on_tmpfs(self.directory):
            labels["path"] = "gather"
        return self.metric("braid_fetch_sent_bytes_total", **labels)

    def check_batches(self, data, batch, count, first=0):
        self.assertEqual(len(data), count * len(batch))
        wrong = [index for index in range(count) for found in [data[index * len(batch):(index + 1) * len(batch)]]
                 if found[:8] != struct.pack(">q", first + index) or found[16:] != batch[16:]]
        self.assertEqual(wrong, [])

    def check_fetch(self, batch, count, path, client=None):
        before, before_on_path = self.sent(), self.sent(path=path)
        self.check_batches(fetched((client or self.client).round_trip(fetch_request("t", 0)), "t")[1], batch, count)
        eventually(lambda: self.sent() - before == count * len(batch), "the bytes are counted")
        self.assertGreater(self.sent(path=path) - before_on_path, count * len(batch) / 2)

    def fetch_partition(self, offset, limit=64 * MIB, **session):
        topics = [{"topic": "t", "partitions": [{"fetch_offset": offset, "partition_max_bytes": limit}]}]
        response = call(self.client, "fetch", 11, {"min_bytes": 1, "topics": topics, **session})
        return response["responses"][0]["partitions"][0] | {"session_id": response["session_id"]}

    def stall(self, partition=0):
        """A consumer whose response has begun to arrive, and that does not read it."""
        consumer = self.enterContext(Client(self.broker.port, receive_buffer_bytes=64 * KIB))
        consumer.send(fetch_request("t", partition, wait_ms=60_000, bytes_min=1))
        self.assertTrue(select.select([consumer.socket], [], [], PATIENCE_SECONDS)[0])
        return consumer

    def first_file(self):
        return self.directory / "shard-0" / (f"commitlog/{0:020}" if self.layout == "commitlog" else f"t-0/{0:020}.log")

    def overwrite(self, position):
        with self.first_file().open("r+b") as file:
            file.seek(position + file.read(position + MIB)[position:].index(b"t" * 100))
            file.write(b"?")

    def evict(self):
        """Drops the first file from the page cache, as far as no socket holds it."""
        if is_on_tmpfs(self.directory):
            self.skipTest("tmpfs cannot evict pages")
        eventually(lambda: self.metric("braid_file_mappings", state="active") == 0, "the broker unmaps the pages")
        with self.first_file().open("rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def open_files(self):
        names = []
        for link in pathlib.Path(f"/proc/{self.broker.process.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                names.append(os.readlink(link))
        return names

    def check_disconnect(self, limits):
        self.start({**SMALL_SOCKETS, **limits})
        self.fill(MEDIUM, 600)
        consumer = self.stall()
        delete_topic(self.client, "t")
        self.broker.logged("closing a connection whose unread response keeps deleted log files")
        eventually(lambda: not any(name.startswith(str(self.first_file())) for name in self.open_files()), "the file is closed")
        self.assertLess(len(consumer.until_closed()), MIB)
        self.assertEqual(self.metric("braid_fetch_deleted_file_disconnects_total"), 1)
        eventually(lambda: self.metric("braid_fetch_deleted_file_bytes") == 0, "no deleted file is counted")


class BothLayouts:
    def check_share_fetch(self, count):
        self.start({"offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1})
        self.fill(MEDIUM, 100, partitions=2)
        session = self.enterContext(contextlib.closing(Session(self.broker.port)))
        set_start_offsets(session, "g", "t", [10])
        member = ShareSession(self.broker.port, "g", topic_id(session, "t"))
        self.addCleanup(member.client.close)
        delivered = member.fetch(max_records=count)
        self.assertEqual(list(delivery_counts(delivered)), list(range(10, 10 + count)))
        self.check_batches(delivered["records"], MEDIUM, count, first=10)
        eventually(lambda: self.sent() == count * len(MEDIUM), "the bytes are counted")

    def test_a_share_fetch_is_sent_from_the_page_cache(self):
        self.check_share_fetch(50)
        self.assertEqual(self.sent(path="copy"), 0)

    def test_a_share_fetch_below_128_kib_is_copied(self):
        self.check_share_fetch(6)  # a Fetch of this size is mapped
        self.assertEqual(self.sent(path="copy"), 6 * len(MEDIUM))
        self.assertEqual(self.metric("braid_file_mappings"), 0)

    def test_each_batch_size_takes_its_path(self):
        # The large batches fit into the socket, because what follows a partly sent one is spliced.
        for batch, count, path in ((SMALL, 600, "gather"), (MEDIUM, 100, "splice"), (LARGE, 4, "sendfile")):
            with self.subTest(batch_bytes=len(batch)):
                self.start()
                self.fill(batch, count, partitions=2)
                for _ in ("first read", "repeated read"):
                    self.check_fetch(batch, count, path if self.layout == "commitlog" else "sendfile")
                self.assertEqual(self.sent(path="copy"), 0)

    def test_large_batches_that_overflow_the_socket_are_not_copied(self):
        self.start(SMALL_SOCKETS)
        self.fill(LARGE, 20, partitions=2)
        self.check_batches(fetched(self.client.round_trip(fetch_request("t", 0)), "t")[1], LARGE, 20)
        eventually(lambda: self.sent() == 20 * len(LARGE), "the bytes are counted")
        self.assertEqual(self.sent(path="copy"), 0)

    def test_the_tail_and_the_key_select_copying(self):
        self.start()
        create_topic(self.broker.port, "t", 1)
        self.append("t", MEDIUM, 10)
        self.check_fetch(MEDIUM, 10, "copy")
        self.start({"fetch.zero.copy.enable": "false"})
        self.fill(MEDIUM, 100)
        self.check_fetch(MEDIUM, 100, "copy")
        self.assertEqual(self.metric("braid_file_mappings"), 0)

    def test_missing_system_calls_have_fallbacks(self):
        faults = self.enterContext(Faults())
        self.start(environment=faults.environment)
        self.fill(MEDIUM, 100)
        for fault, path in (("no-shared-mmap", "copy"), ("no-sendfile-or-vmsplice", "gather")):
            faults.begin(fault)
            self.check_fetch(MEDIUM, 100, path)
            faults.end(fault)

    def test_tls_encrypts_a_copy(self):
        self.start({**TLS, **SMALL_SOCKETS, "listeners": "PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0"})
        self.fill(MEDIUM, 100)
        [line] = [each for each in self.broker.logged("clients connect to") if "listener=SSL" in each]
        secure = self.enterContext(Client(int(line.split("clients connect to ")[1].split()[0].rpartition(":")[2])))
        secure.socket = client_context().wrap_socket(secure.socket, server_hostname="localhost")
        self.check_fetch(MEDIUM, 100, "copy", secure)

    def test_librdkafka_accepts_the_checksums(self):
        self.start()
        self.fill(MEDIUM, 150, partitions=3)
        command = ["kcat", "-C", "-q", "-b", f"127.0.0.1:{self.broker.port}", "-t", "t", "-c", "450", "-X", "check.crcs=true", "-f", "%p %o %S\n"]
        lines = subprocess.check_output(command, text=True, timeout=PATIENCE_SECONDS).splitlines()
        self.assertCountEqual(lines, [f"{partition} {offset} 16000" for partition in range(3) for offset in range(150)])
        self.assertGreater(self.sent() - self.sent(path="copy"), 0)

    def test_a_lagging_session_gets_prefetched_responses_only_where_it_continues(self):
        self.start()
        self.fill(MEDIUM, 400)
        session = {"session_id": 0, "session_epoch": 0}

        def fetch(offset, count):
            found = self.fetch_partition(offset, count * len(MEDIUM), **session)
            session.update(session_id=found["session_id"], session_epoch=session["session_epoch"] + 1)
            if found["error_code"] == 0:
                self.check_batches(found["records"], MEDIUM, count, offset)
            return found["error_code"]

        for offset, count in ((0, 20), (20, 20), (40, 20), (60, 20), (80, 20), (7, 20), (27, 30), (57, 18), (75, 18)):
            self.assertEqual(fetch(offset, count), 0)
        self.assertGreater(self.metric("braid_fetch_prefetched_bytes_total"), 0)
        delete_records(self.client, "t", 200)
        self.assertEqual(fetch(93, 18), OFFSET_OUT_OF_RANGE)

    def test_a_corrupt_batch_ends_the_response_and_then_is_an_error(self):
        self.start()
        self.fill(MEDIUM, 100)
        self.overwrite(MIB)
        count = len(self.fetch_partition(0)["records"]) // len(MEDIUM)
        self.assertIn(count, range(60, 70))
        self.assertEqual(self.fetch_partition(count)["error_code"], CORRUPT_MESSAGE)
        self.assertRegex(self.broker.logged("cannot read records")[0], f"corrupt.* topic=t partition=0 offset={count}")

    def test_a_file_that_is_too_short_gives_an_error_instead_of_sigbus(self):
        self.start()
        self.fill(MEDIUM, 600)
        os.truncate(self.first_file(), MIB)
        records = self.fetch_partition(0)["records"]
        count = len(records) // len(MEDIUM)
        self.check_batches(records, MEDIUM, count)
        self.assertIn(count, range(60, 66))
        self.assertEqual(self.fetch_partition(count)["error_code"], CORRUPT_MESSAGE)

    def test_a_topic_that_is_deleted_during_a_send_arrives_intact_and_then_releases_its_files(self):
        self.start(SMALL_SOCKETS)
        self.fill(MEDIUM, 600)
        consumer = self.stall()
        delete_topic(self.client, "t")
        eventually(lambda: not self.first_file().exists(), "the file is freed")
        self.append("filler", FILLER, 70)
        self.check_batches(fetched(consumer.receive_frame(), "t")[1], MEDIUM, 600)
        self.assertEqual(self.sent(path="copy"), 0)
        eventually(lambda: not any(name.startswith(str(self.first_file())) for name in self.open_files()), "the file is closed")

    def test_a_consumer_that_keeps_deleted_files_for_too_long_is_disconnected(self):
        self.check_disconnect({"fetch.deleted.files.max.ms": 300})

    def test_mappings_stay_within_a_limited_address_space(self):
        if SANITIZED:
            self.skipTest("a sanitizer reserves terabytes of address space")
        self.start(SMALL_SOCKETS)
        self.fill(MEDIUM, 40, partitions=16)
        used = self.broker.resident_bytes("VmSize")
        resource.prlimit(self.broker.process.pid, resource.RLIMIT_AS, (used * 13 // 10, resource.RLIM_INFINITY))  # less than a quarter is free
        self.check_fetch(MEDIUM, 40, "copy")
        resource.prlimit(self.broker.process.pid, resource.RLIMIT_AS, (used * 4, resource.RLIM_INFINITY))
        consumers = [self.stall(partition) for partition in range(16)]
        self.assertEqual(self.sent(path="copy"), 40 * len(MEDIUM))
        self.assertTrue(0 < self.metric("braid_file_mapping_bytes") <= 64 * MIB)
        for consumer in consumers:
            self.check_batches(fetched(consumer.receive_frame(), "t")[1], MEDIUM, 40)

    @unittest.skipUnless(os.environ.get("BRAID_FULL") and not SANITIZED, "it uses the default file sizes")
    def test_a_replay_of_64_compacted_partitions_beside_large_produces_fits_into_4_gib(self):
        self.start({**CLEANING, **SMALL_SOCKETS, "commitlog.file.bytes": None, "log.segment.bytes": None})
        resource.prlimit(self.broker.process.pid, resource.RLIMIT_AS, (4096 * MIB, 4096 * MIB))
        create_topic(self.broker.port, "t", 64, [("cleanup.policy", "compact"), ("max.compaction.lag.ms", "1"), ("segment.ms", "1")])
        for key in [0, *range(20)]:
            self.append("t", record_batch(1, b"t" * 16_000, key=bytes([key])), 1, partitions=64)

        def first_offset(answer):
            return struct.unpack_from(">q", fetched(answer, "t")[1])[0]
        eventually(lambda: all(first_offset(self.client.round_trip(fetch_request("t", index, bytes_max=1))) for index in range(64)), "compaction")
        create_topic(self.broker.port, "filler", 1)
        consumers = [self.stall(partition) for partition in range(64)]
        self.append("filler", record_batch(value=b"f" * 1_000_000), 128)
        for index, consumer in enumerate(consumers):
            batches = fetched(consumer.receive_frame(), "t")[1]
            while (count := batches.count(b"t" * 16_000)) < 20:  # a response can end with a file
                batches += fetched(consumer.round_trip(fetch_request("t", index, 1 + count)), "t")[1]
            self.assertEqual(count, 20)
        self.assertLess(self.broker.resident_bytes("VmPeak"), 3072 * MIB)

    def test_records_that_are_compacted_during_a_send_arrive_intact(self):
        keyed = record_batch(1, b"t" * 16_000, key=b"k")
        self.start({**SMALL_SOCKETS, **CLEANING})
        self.fill(keyed, 600)
        consumer = self.stall()
        configs = [{"name": "cleanup.policy", "value": "compact"}, {"name": "segment.ms", "value": "1"}]
        call(self.client, "incremental_alter_configs", 0, {"resources": [{"resource_type": 2, "resource_name": "t", "configs": configs}]})
        eventually(lambda: not self.first_file().exists(), "compaction frees the file")
        self.check_batches(fetched(consumer.receive_frame(), "t")[1], keyed, 600)
        self.assertEqual(self.sent(path="copy"), 0)

    def test_pages_that_are_evicted_during_a_send_are_reloaded_by_a_worker(self):
        self.start(SMALL_SOCKETS)
        self.fill(MEDIUM, 600)
        consumer = self.stall()
        self.evict()
        self.check_batches(fetched(consumer.receive_frame(), "t")[1], MEDIUM, 600)
        self.assertGreater(self.metric("braid_file_mapping_reloads_total"), 0)

    def test_a_batch_that_comes_back_corrupt_or_unreadable_closes_the_connection(self):
        for damage in (lambda: self.overwrite(5 * MIB), lambda: os.truncate(self.first_file(), 5 * MIB)):
            self.start(SMALL_SOCKETS)
            self.fill(MEDIUM, 600)
            consumer = self.stall()
            damage()
            self.evict()
            self.assertLess(len(consumer.until_closed()), 5 * MIB + len(MEDIUM))
            self.broker.logged("cannot send records")
            count = len(self.fetch_partition(0)["records"]) // len(MEDIUM)
            self.assertEqual(self.fetch_partition(count)["error_code"], CORRUPT_MESSAGE)

    def test_stalled_consumers_hold_a_bounded_number_of_mappings_files_and_pipes(self):
        self.start({**SMALL_SOCKETS, "commitlog.file.bytes": MIB, "log.segment.bytes": MIB}, descriptors_max=640)
        self.fill(MEDIUM, 48, partitions=30)
        pipes = sum(name.startswith("pipe:") for name in self.open_files())
        consumers = [self.stall(partition) for partition in range(30)]
        self.assertLessEqual(self.metric("braid_file_mappings"), 640 // 32)
        self.assertGreater(self.sent(path="copy"), 0, "reads beyond the bound are copied")
        self.assertLessEqual(sum(name.startswith("pipe:") for name in self.open_files()) - pipes, 2 * int(LOOPS))
        for consumer in consumers:
            self.check_batches(fetched(consumer.receive_frame(), "t")[1], MEDIUM, 48)


class PartitionLayout(BothLayouts, ZeroCopyCase):
    layout = "partition"


class CommitLog(BothLayouts, ZeroCopyCase):
    def spilled_consumer(self):
        """The clients that use up the memory stall too, and the log names only the first that is spilled. So this may need a new broker."""
        for _ in range(10):
            self.start({**SMALL_SOCKETS, "fetch.memory.bytes": MIB})
            self.fill(SMALL, 600, partitions=2)
            consumer = self.stall()
            for _ in range(3):
                self.enterContext(Client(self.broker.port, receive_buffer_bytes=16 * KIB)).send(fetch_request("filler", 0, 23, wait_ms=60_000, bytes_min=1))
            if f":{consumer.socket.getsockname()[1]}" in self.broker.logged("moved a slow client's responses")[0]:
                return consumer
        self.fail("the consumer that stalled first was never spilled first")

    def test_evicted_pages_are_reloaded_for_a_response_whose_list_of_batches_was_spilled(self):
        consumer = self.spilled_consumer()
        self.evict()
        records = fetched(consumer.receive_frame(), "t")[1]
        self.check_batches(records, SMALL, max(400, len(records) // len(SMALL)))
        self.assertGreater(self.metric("braid_file_mapping_reloads_total"), 0)

    def test_relocated_records_take_sendfile(self):
        self.start({**CLEANING, "commitlog.relocate.after.ms": 0})
        self.fill(MEDIUM, 50)
        self.append("filler", FILLER, 16)
        eventually(lambda: not self.first_file().exists(), "relocation frees the file")
        self.check_fetch(MEDIUM, 50, "sendfile")

    def test_a_stalled_consumer_never_receives_another_topics_bytes(self):
        for restarts in (False, True):
            with self.subTest(restarts=restarts):
                self.start()
                self.fill(MEDIUM, 600)
                consumer = self.enterContext(Client(self.broker.port))
                consumer.send(fetch_request("t", 0, offset=200, bytes_max=4 * len(MEDIUM)))
                eventually(lambda: self.sent(path="splice") == 4 * len(MEDIUM), "the socket holds the whole response")
                if restarts:
                    self.broker.kill()
                    self.launch()
                delete_topic(self.client, "t")
                eventually(lambda: not self.first_file().exists(), "the file is freed")
                self.append("filler", FILLER, 100)
                self.check_batches(fetched(consumer.receive_frame(), "t")[1], MEDIUM, 4, first=200)

    @unittest.skipUnless(os.environ.get("BRAID_FULL"), "it waits for the grace period")
    def test_a_consumer_that_keeps_too_many_deleted_bytes_is_disconnected(self):
        self.check_disconnect({"fetch.deleted.files.max.bytes": MIB, "fetch.deleted.files.max.ms": 3_600_000})

    def test_a_cold_read_of_one_partition_loads_little_else(self):
        def disk_bytes():
            return int(pathlib.Path(f"/proc/{self.broker.process.pid}/io").read_text().split("\nread_bytes: ")[1].split()[0])

        self.start()
        self.fill(MEDIUM, 30, partitions=16)
        self.evict()
        before = disk_bytes()
        self.check_fetch(MEDIUM, 30, "splice")
        self.assertLess(disk_bytes() - before, 4 * 30 * len(MEDIUM))


if __name__ == "__main__":
    unittest.main()
