"""What is no longer served leaves every file of a real broker's directory within segment.ms and one retention check."""

import contextlib
import json
import pathlib
import select
import tempfile
import time
import unittest

from harness import log_dirs
from harness.broker import PATIENCE_SECONDS, Broker, eventually, run
from harness.cluster_admin import TOPIC, Admin
from harness.disks import BATCH, MIB, STORAGE_ERROR, small_disk, until_refused
from harness.http_pages import scrape
from harness.records_on_the_wire import delete_records, fetch_request, fetched, produce, record_batch
from harness.transaction_calls import GROUP, Session
from harness.wire import Client

OFFSETS = "__consumer_offsets"
SEGMENT = {"segment.ms": 1000}
LARGE = record_batch(value=b"x" * 190_000, timestamp=int(time.time() * 1000))
SETTINGS = {"storage.layout": "commitlog", "log.retention.ms": -1, "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 200,
            "log.cleaner.backoff.ms": 200, "offsets.topic.num.partitions": 1, "http.listener": "127.0.0.1:0"}


def batch_of(key, value):
    return record_batch(1, value, int(time.time() * 1000), key=key)


def index_hash(topic, key):
    """As an IndexFile stores it: the absolute value of Java's String.hashCode."""
    value = 0
    for byte in f"{topic}#{key}".encode():
        value = (31 * value + byte) % 2**32
    return min(value, 2**32 - value).to_bytes(4, "big")


class Erasure(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def start(self, **settings):
        self.broker = self.enterContext(Broker({**SETTINGS, "log.dirs": self.directory, **settings}))
        self.session = self.enterContext(contextlib.closing(Session(self.broker.port)))
        self.client = self.enterContext(Client(self.broker.port))
        self.admin = Admin(self.broker.port)

    def write(self, topic, key, value):
        self.assertEqual(produce(self.client, topic, 0, batch=batch_of(key, value)).error, 0)

    def write_beside_kept(self, topics):
        self.session.create("kept", 1, {"index.enable": "true"})
        for topic, configs in topics.items():
            self.session.create(topic, 1, configs)
        for _ in range(3):
            self.assertEqual(produce(self.client, "kept", 0, batch=LARGE).error, 0)
            for topic in topics:
                self.write(topic, f"key-of-{topic}".encode(), f"secret-of-{topic}".encode())
        self.write("kept", b"stays", b"public")

    def grep(self, needle, pattern="*", folder=""):
        """An IndexFile is sparse, and these few entries follow its 20 MB of slots."""
        time.sleep(0.05)  # callers poll
        found = []
        for path in (self.directory / folder).rglob(pattern):
            with contextlib.suppress(FileNotFoundError, IsADirectoryError), path.open("rb") as file:
                is_index = path.parent.name == "index"
                file.seek(20_000_000 if is_index else 0)
                if needle in file.read(1 << 20 if is_index else -1):
                    found.append(path.name)
        return found

    def overdue(self):
        result = run("inspect", "space", self.directory, "--format", "json")
        rows = [json.loads(line) for line in result.stdout.splitlines()]
        return scrape(self.broker).value("braid_cleaner_overdue_bytes"), sum(row.get("overdue_bytes", 0) for row in rows)

    def test_expired_deleted_and_compacted_records_leave_a_quiet_broker_with_their_key_hashes(self):
        self.start()
        indexed = {**SEGMENT, "index.enable": "true"}
        topics = dict.fromkeys(("expires", "trimmed", "deleted", "compacted"), indexed)
        self.write_beside_kept(topics)
        for topic in topics:
            self.assertTrue(self.grep(f"secret-of-{topic}".encode()))
            eventually(lambda topic=topic: self.grep(index_hash(topic, f"key-of-{topic}"), "index/*"), "the key index")

        self.assertEqual(self.admin.configure(TOPIC, "expires", {"retention.ms": 1}), 0)
        delete_records(self.client, "trimmed", 3)
        self.write("compacted", b"key-of-compacted", None)
        compacted = {"cleanup.policy": "compact", "delete.retention.ms": 0, "max.compaction.lag.ms": 1000}
        self.assertEqual(self.admin.configure(TOPIC, "compacted", compacted), 0)
        self.assertEqual(self.admin.delete("deleted"), 0)
        # Beside many topics, polling their segments too would slow down the erasure.
        eventually(lambda: not self.grep(b"secret-of-", folder="shard-0/commitlog"), "the CommitLog to be erased")
        eventually(lambda: not self.grep(b"secret-of-") and not self.grep(b"key-of-"), "the records to be erased")
        for topic in topics:
            eventually(lambda topic=topic: not self.grep(index_hash(topic, f"key-of-{topic}"), "index/*"), f"the key hash of {topic} to be erased")

        self.assertEqual(len(self.session.batches("kept")), 4)
        self.assertTrue(self.grep(index_hash("kept", "stays"), "index/*"))
        self.assertEqual(self.overdue(), (0, 0))
        self.assertEqual(self.broker.stop(), 0)
        self.assertIn("public", run("inspect", "find", self.directory, "--topic", "kept", "--key", "stays").stdout)
        self.assertEqual(run("inspect", "verify", self.directory).returncode, 0)

    def test_a_topic_that_is_deleted_just_before_a_kill_is_erased_and_a_delay_is_reported(self):
        self.directory = self.enterContext(small_disk(256))  # the throttle does not apply on a disk that is 80 % full
        self.start()
        self.write_beside_kept({"deleted": SEGMENT})
        self.assertEqual(self.admin.delete("deleted"), 0)
        self.broker.kill()
        self.start(**{"log.cleaner.io.max.bytes.per.second": 1000})
        self.broker.logged("erasure is late")
        eventually(lambda: all(self.overdue()), "overdue bytes")
        self.assertTrue(self.grep(b"secret-of-"))
        self.assertEqual(self.broker.stop(), 0)
        self.start()
        eventually(lambda: not self.grep(b"secret-of-") and self.overdue() == (0, 0), "the records to be erased")
        self.assertEqual(len(self.session.batches("kept")), 4)

    def test_erasure_rewrites_only_the_committed_offsets_of_its_own_directory(self):
        first, second = self.directory / "first", self.directory / "second"
        self.start(**{"log.dirs": log_dirs.joined((first, second))})
        self.session.create("kept")
        log_dirs.move(self.broker.port, ("kept", 0), second)
        self.session.call((GROUP, "g"), "offset_commit", 2, group_id="g", generation_id_or_member_epoch=-1, retention_time_ms=-1,
                          topics=[{"name": "kept", "partitions": [{"committed_offset": 0}]}])

        def rewrites_while_erasing(topic, offsets_directory):
            self.session.create(topic, 1, SEGMENT)
            log_dirs.move(self.broker.port, (topic, 0), second)
            log_dirs.move(self.broker.port, (OFFSETS, 0), offsets_directory)
            before = self.session.offset_at(OFFSETS)
            for end in (1, 2):  # the second file also holds the directory's relocation catalog
                self.write("kept", b"stays", b"public")
                self.write(topic, b"key", b"secret")
                delete_records(self.client, topic, end)
                eventually(lambda: not self.grep(b"secret"), "the record to be erased")
            return self.session.offset_at(OFFSETS) - before

        self.assertEqual(rewrites_while_erasing("apart", first), 0)
        self.assertGreater(rewrites_while_erasing("together", second), 0)

    def test_holes_free_a_full_tmpfs_and_leave_the_response_of_a_stalled_consumer_whole(self):
        self.directory = self.enterContext(small_disk(48))
        self.start(**{"storage.layout": "partition", "log.segment.bytes": 512 * MIB})
        self.session.create("t")
        self.assertEqual(produce(self.client, "t", 0, batch=LARGE).error, 0)
        self.assertEqual(self.broker.stop(), 0)  # the batch leaves the broker's memory
        self.start(**{"storage.layout": "partition", "log.segment.bytes": 512 * MIB, "socket.send.buffer.bytes": MIB})
        consumer = self.enterContext(Client(self.broker.port))
        consumer.send(fetch_request("t", 0))
        self.assertTrue(select.select([consumer.socket], [], [], PATIENCE_SECONDS)[0])
        eventually(lambda: scrape(self.broker).sum("braid_fetch_sent_bytes_total") == len(LARGE), "the socket to hold the response")

        self.assertEqual(until_refused(self.client, "t"), STORAGE_ERROR)
        delete_records(self.client, "t", self.session.offset_at("t") // 2)
        eventually(lambda: produce(self.client, "t", 0, batch=BATCH).error == 0, "writes to resume")
        self.assertTrue(fetched(consumer.receive_frame(), "t")[1][16:] == LARGE[16:], "the batch has changed")


if __name__ == "__main__":
    unittest.main()
