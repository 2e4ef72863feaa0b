"""Views and key look-ups, compared with a model of the source topic."""

import collections
import json
import os
import pathlib
import re
import shutil
import struct
import tempfile
import unittest

from harness.broker import Broker, eventually, run
from harness.config_calls import TOPIC, alter
from harness.records_on_the_wire import create_topic, delete_records, delete_topic, fetch, fetch_request, fetched, produce
from harness.schema_client import call
from harness.tagged_batches import CONTROL, Row, decode, encode
from harness.wire import Client

LAYOUT = os.environ.get("BRAID_LAYOUT", "commitlog")
SETTINGS = {"storage.layout": LAYOUT, "log.retention.ms": "-1", "log.retention.check.interval.ms": "100", "log.initial.task.delay.ms": "0",
            "log.cleaner.backoff.ms": "100"}
INDEXED = {"tag.header": "tag", "index.enable": "true"}
HASHES = {"paid": 3433164, "Aa": 2112, "BB": 2112, "é": 233, None: 0}
TAGS = {0: "paid", 1: "paid", 30: "Aa", 31: "BB", 60: "é"}
UNKNOWN_TOPIC, INVALID_TOPIC, INVALID_PARTITIONS, INVALID_CONFIG, POLICY_VIOLATION = 3, 17, 37, 40, 44


def row(number):
    """The keys Aa and BB collide, like the tags."""
    headers = {"tag": TAGS.get(number % 97), "kind": TAGS.get(number % 89)}
    key = {5: "Aa", 6: "BB"}.get(number % 200, f"key-{number % 700}")
    return Row(key, {name: value for name, value in headers.items() if value}, 100 * number)


class WithSource(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="braid-")
        self.addCleanup(directory.cleanup)
        self.data = directory.name
        self.shard = pathlib.Path(self.data, "shard-0")
        self.model = collections.defaultdict(dict)
        self.views = {}
        self.tag_header = "tag"
        self.start()

    def start(self):
        self.broker = Broker({**SETTINGS, "log.dirs": self.data})
        self.addCleanup(self.broker.kill)
        self.client = Client(self.broker.port)
        self.addCleanup(self.client.close)

    def stop(self):
        """A clean shutdown finishes the indexing."""
        self.assertEqual(self.broker.stop(), 0, self.broker.log())

    def restart(self):
        self.stop()
        self.start()

    def create_source(self, partitions=1, configs=INDEXED):
        create_topic(self.broker.port, "orders", partitions, list(configs.items()))

    def create_views(self, *tag_lists):
        for tags in tag_lists:
            for index in ("scan", "queue"):
                name = f"{index}-{len(self.views) // 2}"
                create_topic(self.broker.port, name, 1, [("view.source", "orders"), ("view.tags", tags), ("view.index", index)])
                self.views[name] = tags.split(",")

    def configure(self, key, value, topic="orders"):
        self.assertEqual(alter(self.client, TOPIC, topic, key, value), 0)

    def append(self, rows, partition=0, compressed=False):
        result = produce(self.client, "orders", partition, batch=encode(rows, compressed))
        self.assertEqual(result.error, 0)
        self.model[partition].update(enumerate(rows, result.offset))

    def fill(self, batches, partition=0, size=50):
        for batch in range(batches):
            first = len(self.model[partition])
            self.append([row(first + i) for i in range(size)], partition, compressed=batch % 3 == 0)

    def consume(self, topic, partition=0, offset=0, bytes_max=1 << 20, isolation=0):
        """Offsets and keys. Every response must advance the position, up to exactly the high watermark."""
        found = []
        while True:
            self.client.send(fetch_request(topic, partition, offset, 5000, 1, bytes_max, isolation=isolation))
            end, data = fetched(self.client.receive_frame(), topic)
            batches = list(decode(data))
            self.assertTrue(len(batches) == 1 or 0 < len(data) <= bytes_max)
            for batch in batches:
                self.assertTrue(offset < batch.end <= end and (batch is batches[0] or batch.base >= offset))
                found += [(at, key.decode()) for at, key in batch.keys if at >= offset and not batch.attributes & CONTROL]
                offset = batch.end
            if offset == end:
                return found

    def find(self, key, *arguments):
        result = run("inspect", "find", self.data, "--topic", "orders", "--key", key, "--format", "json", *arguments)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        self.notes = result.stderr
        self.records = [json.loads(line) for line in result.stdout.splitlines()]
        return [(record["partition"], record["offset"]) for record in self.records]

    def check_views(self, offset=0, **options):
        for name, tags in self.views.items():
            for partition, rows in self.model.items():
                expected = [(at, each.key) for at, each in rows.items() if at >= offset and each.headers.get(self.tag_header) in tags]
                self.assertEqual(self.consume(name, partition, offset, **options), expected, name)

    def check_find(self):
        self.assertEqual(self.find("Aa"), sorted((partition, at) for partition, rows in self.model.items() for at, each in rows.items() if each.key == "Aa"))

    def check(self, offset=0):
        self.check_views(offset)
        self.check_find()


class Views(WithSource):
    def test_any_offset_limit_and_isolation_level_gives_exactly_the_matches(self):
        self.create_source(2)
        self.fill(10, size=1000)
        self.fill(150, partition=1, size=1)
        self.create_views("paid", "Aa,é", "absent")
        self.check_views()  # during the backfill
        self.restart()
        self.fill(2)
        self.check_views(offset=1, bytes_max=1)
        self.check_views(offset=99, bytes_max=400, isolation=1)

    def test_a_fully_matching_batch_is_unchanged_and_a_mixed_one_keeps_its_range(self):
        self.create_source()
        self.create_views("paid")
        self.append([row(0), row(1)], compressed=True)
        self.append([row(2), row(0), row(3)], compressed=True)
        whole, mixed = decode(fetch(self.client, "queue-0", 0)[1])
        self.assertEqual(whole, next(decode(fetch(self.client, "orders", 0)[1])))
        self.assertEqual(mixed[:4], (2, 5, 1, [(3, b"key-0")]))

    def test_an_index_avoids_reading_other_records(self):
        self.create_source(configs={})
        for batch in range(60):
            self.append([Row("k", {"tag": "paid" if batch in (10, 30, 31) else "new"}, value=bytes(2000))] * 50)
        self.configure("tag.header", "tag")
        self.create_views("paid")
        self.restart()

        def read_bytes():
            return int(re.search(r"rchar: (\d+)", pathlib.Path(f"/proc/{self.broker.process.pid}/io").read_text())[1])
        for name in self.views if LAYOUT == "commitlog" else ["queue-0"]:
            before = read_bytes()
            self.assertEqual(len(self.consume(name)), 150)
            self.assertLess(read_bytes() - before, 1_000_000, name)

    def test_a_waiting_fetch_sees_a_match_and_the_deletion_of_its_view(self):
        self.create_source()
        self.create_views("paid")
        with Client(self.broker.port) as waiting:
            waiting.send(fetch_request("queue-0", 0, 0, wait_ms=600_000, bytes_min=1))
            self.append([row(0)])
            self.assertEqual(next(decode(fetched(waiting.receive_frame(), "queue-0")[1])).keys, [(0, b"key-0")])
            waiting.send(fetch_request("queue-0", 0, 1, wait_ms=600_000, bytes_min=1))
            delete_topic(self.client, "queue-0")
            self.assertRaisesRegex(AssertionError, f"error {UNKNOWN_TOPIC}", fetched, waiting.receive_frame(), "queue-0")

    def test_views_follow_added_partitions_and_altered_settings(self):
        self.create_source()
        self.create_views("paid")
        self.assertEqual(add_partitions(self.client, "orders", 3)[0], 0)
        self.fill(10, partition=2)
        self.restart()
        self.check_views()
        self.tag_header = "kind"
        self.configure("tag.header", "kind")
        self.check_views()
        self.configure("view.tags", "BB,paid", "queue-0")
        self.views["queue-0"].append("BB")
        self.check_views()
        self.restart()
        self.check_views()


@unittest.skipUnless(LAYOUT == "commitlog", "only this layout has ConsumeQueues")
class TagHashes(WithSource):
    def hashes_are_right(self):
        path = self.shard / "consumequeue/orders/0" / ("0" * 20)
        data = path.read_bytes() if path.exists() else b""
        stored = [tag for tag, in struct.iter_unpack(">12xq", data[:len(data) // 20 * 20])]
        return stored and stored == [HASHES[self.model[0][at].headers.get(self.tag_header)] for at in range(len(stored))]

    def test_hashes_are_backfilled_when_the_header_is_set_or_changed_and_after_a_rebuild(self):
        self.create_source(configs={})
        self.fill(10, size=1000)
        # ConsumeQueues reach their files once the shard has gathered 8 MiB of entries, which alternating tags do quickly.
        create_topic(self.broker.port, "filler", 1, [("tag.header", "t")])
        filler = encode([Row("", {"t": "a"}), Row("", {})] * 2500)
        for _ in range(44):
            produce(self.client, "filler", 0, batch=filler)
        eventually((self.shard / "consumequeue/orders").exists, "the queue's files")
        delete_topic(self.client, "filler")
        self.restart()
        for self.tag_header in ("tag", "kind"):
            self.configure("tag.header", self.tag_header)
            eventually(self.hashes_are_right, "the backfill")
        self.create_views("paid")
        self.stop()
        self.assertEqual(run("inspect", "verify", self.data).returncode, 0)
        shutil.rmtree(self.shard / "consumequeue")
        self.start()
        self.check_views()
        eventually(self.hashes_are_right, "the backfill after the rebuild")


class SameAnswers(WithSource):
    def setUp(self):
        super().setUp()
        self.create_source()
        self.create_views("paid,Aa")
        self.fill(30)
        self.restart()

    def test_after_kills(self):
        for _ in range(2):
            self.fill(10)
            self.broker.kill()
            self.check_find()
            self.start()
            self.check()

    def test_after_derived_files_are_deleted(self):
        for names in (["index"], ["tags"], ["index.checkpoint"], ["index", "tags", "index.checkpoint", "consumequeue", "checkpoint"]):
            self.stop()
            for path in (self.shard / name for name in names):
                if path.is_dir():
                    shutil.rmtree(path)
                path.unlink(missing_ok=True)
            self.check_find()
            self.start()
            self.check_views()
            self.restart()
            self.check()
            self.assertEqual(self.notes, "")
            self.assertEqual(len(list(self.shard.glob("tags/*"))), 2)

    def test_after_records_are_deleted_and_the_files_expire_with_the_last(self):
        delete_records(self.client, "orders", 210)
        self.model[0] = {at: each for at, each in self.model[0].items() if at >= 210}
        self.check(210)
        self.assertRaisesRegex(AssertionError, "error 1$", fetch, self.client, "queue-0", 0, 0)
        delete_records(self.client, "orders", 1500)
        eventually(lambda: not [*self.shard.glob("index/*"), *self.shard.glob("tags/*")], "the expiry")

    def check_with_old_and_rebuilt_indexes(self):
        self.check()
        self.stop()
        (self.shard / "index.checkpoint").write_bytes(b"corrupt")
        self.start()
        self.restart()
        self.check()
        self.assertEqual(self.notes, "")

    @unittest.skipUnless(LAYOUT == "commitlog", "only this layout relocates")
    def test_after_relocation(self):
        self.configure("commitlog.relocate.after.ms", "1")
        eventually(lambda: any(path.stat().st_size for path in self.shard.glob("relocated/*/*.log")), "the relocation")
        self.configure("commitlog.relocate.after.ms", "-1")
        self.fill(10)
        self.check_with_old_and_rebuilt_indexes()

    def test_after_compaction(self):
        for key, value in {"segment.ms": "1", "max.compaction.lag.ms": "1", "min.cleanable.dirty.ratio": "0", "cleanup.policy": "compact"}.items():
            self.configure(key, value)
        self.append([Row("last", {}, 10**7)])
        latest = {each.key: at for at, each in self.model[0].items()}
        self.model[0] = {at: each for at, each in self.model[0].items() if latest[each.key] == at}
        eventually(lambda: len(self.consume("orders")) == len(latest), "the compaction")
        self.check_with_old_and_rebuilt_indexes()

    def test_a_recreated_source_inherits_nothing(self):
        self.assertEqual(delete_topics(self.client, "orders", *self.views), [0, 0, 0])
        self.model.clear()
        self.views.clear()
        self.create_source()
        self.create_views("paid,Aa")
        self.append([row(number) for number in range(50, 2000)])
        self.check()


def only_result(results):
    """The error code and message for one topic."""
    result, = results
    return result["error_code"], result["error_message"] or ""


def add_partitions(client, topic, count):
    topics = [{"name": topic, "count": count, "assignments": None}]
    return only_result(call(client, "create_partitions", 0, {"topics": topics, "timeout_ms": 60_000})["results"])


def delete_topics(client, *names):
    return [each["error_code"] for each in call(client, "delete_topics", 1, {"topic_names": names, "timeout_ms": 60_000})["responses"]]


class BadInput(WithSource):
    def setUp(self):
        super().setUp()
        self.create_source()
        self.create_views("paid")
        self.fill(1)

    def test_an_invalid_view_is_refused_with_the_cause(self):
        create_topic(self.broker.port, "plain", 1)
        for change, cause in [({"view.source": "nope"}, "'nope' does not exist"), ({"view.source": "plain"}, "no tag.header"),
                              ({"view.source": "scan-0"}, "itself a view"), ({"view.source": None}, "require view.source"),
                              ({"view.tags": None}, "view.tags"), ({"view.tags": "a,,b"}, "view.tags"), ({"view.index": "tree"}, "view.index"),
                              ({"retention.ms": "5"}, "retention.ms does not apply")]:
            configs = [{"name": key, "value": value} for key, value in {"view.source": "orders", "view.tags": "a", **change}.items() if value]
            topic = {"name": "bad", "num_partitions": -1, "replication_factor": -1, "configs": configs}
            error, message = only_result(call(self.client, "create_topics", 4, {"topics": [topic]})["topics"])
            self.assertEqual(error, INVALID_CONFIG, change)
            self.assertIn(cause, message)

    def test_a_view_is_read_only_and_protects_its_source(self):
        self.assertEqual(produce(self.client, "queue-0", 0).error, INVALID_TOPIC)
        self.assertRaisesRegex(AssertionError, f"error {POLICY_VIOLATION}", delete_records, self.client, "queue-0", 5)
        self.assertEqual(add_partitions(self.client, "queue-0", 5)[0], INVALID_PARTITIONS)
        self.assertEqual(alter(self.client, TOPIC, "queue-0", "view.source", "other"), INVALID_CONFIG)
        self.assertEqual(alter(self.client, TOPIC, "orders", "view.source", "orders"), INVALID_CONFIG)
        removal = {"resource_type": TOPIC, "resource_name": "orders", "configs": [{"name": "tag.header", "config_operation": 1, "value": None}]}
        error, message = only_result(call(self.client, "incremental_alter_configs", 0, {"resources": [removal]})["responses"])
        self.assertEqual(error, INVALID_CONFIG)
        self.assertIn("queue-0", message)
        self.assertEqual(delete_topics(self.client, "orders"), [POLICY_VIOLATION])
        self.check_views()
        self.assertEqual(delete_topics(self.client, *self.views), [0, 0])
        self.assertEqual(len(self.consume("orders")), 50)


if __name__ == "__main__":
    unittest.main()
