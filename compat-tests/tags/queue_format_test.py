"""consumequeue.format as users meet it: conversions beside clients and views, kills, sizes and warnings."""

import json
import struct
import tempfile
import unittest

from harness.broker import eventually, run
from harness.config_calls import BROKER, TOPIC, alter, describe
from harness.records_on_the_wire import create_topic, delete_topic, fetch, produce, record_batch
from views_test import HASHES, INDEXED, LAYOUT, WithSource

KEY = "consumequeue.format"
DIRECTORIES = {"rocketmq": "0", "compact": "0.compact"}
TINY = record_batch(1000, b"xy", compressed=True)
INVALID_CONFIG = 40


class WithQueueFiles(WithSource):
    def directories(self, topic="orders"):
        return sorted(path.name for path in (self.shard / "consumequeue" / topic).glob("0*") if path.is_dir())

    def flush_queues(self):
        """A broker reads short queues from its memory and its checkpoint. After a rebuild, it reads them from their files."""
        self.stop()
        self.assertEqual(run("inspect", "rebuild", self.data).returncode, 0)
        self.start()

    def await_format(self, name, topic="orders"):
        eventually(lambda: self.directories(topic) == [DIRECTORIES[name]], f"only the {name} files")

    def queue_bytes(self):
        return sum(path.stat().st_size for path in (self.shard / "consumequeue/orders").rglob("*") if path.is_file())

    def verify(self):
        self.stop()
        verified = run("inspect", "verify", self.data)
        self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)


@unittest.skipUnless(LAYOUT == "commitlog", "only the CommitLog has ConsumeQueues")
class Formats(WithQueueFiles):
    def test_views_and_lookups_give_the_same_answers_through_conversions_and_kills(self):
        self.create_source()
        self.create_views("paid,Aa")
        self.fill(110, size=10)
        self.flush_queues()
        for name, kills in (("compact", False), ("rocketmq", True), ("compact", True), ("rocketmq", False)):
            self.configure(KEY, name)
            self.fill(3)
            if kills:
                self.broker.kill()
                self.start()
            self.check_views()
            self.await_format(name)
            self.check()

        def has_hashes():
            units = (self.shard / "consumequeue/orders/0" / ("0" * 20)).read_bytes()
            return [tag for tag, in struct.iter_unpack(">12xq", units[:800 * 20])] == [HASHES[self.model[0][at].headers.get("tag")] for at in range(800)]
        eventually(has_hashes, "the tag hashes to be backfilled")
        self.assertNotIn("consumequeue/", self.broker.log(), "no queue needed a repair")
        self.verify()

    def test_the_broker_default_applies_unless_the_topic_has_its_own_value(self):
        self.create_source()
        create_topic(self.broker.port, "own", 1, [(KEY, "rocketmq")])
        self.fill(110, size=1)
        for _ in range(110):
            produce(self.client, "own", 0)
        self.flush_queues()
        self.assertEqual(alter(self.client, BROKER, "", KEY, "compact"), 0)
        self.await_format("compact")
        self.assertEqual(self.directories("own"), ["0"])
        self.assertEqual(alter(self.client, TOPIC, "own", KEY, "batch"), INVALID_CONFIG)
        delete_topic(self.client, "orders")
        eventually(lambda: not (self.shard / "consumequeue/orders").exists(), "the deleted topic's queue to go")

    def test_by_default_the_queue_of_tiny_records_shrinks_and_returns_only_for_tags(self):
        self.create_source(configs={})
        self.assertEqual(describe(self.client, TOPIC, "orders", KEY)[0], "auto")
        batch = record_batch(500, b"xy", compressed=True)
        for _ in range(104):  # 1,040,000 bytes of units, just below 1 MiB
            self.assertEqual(produce(self.client, "orders", 0, batch=batch).error, 0)
        self.flush_queues()
        self.assertGreater(self.queue_bytes(), 3 * 104 * len(batch))
        before = fetch(self.client, "orders", 0, 1500)[1]
        self.assertEqual(produce(self.client, "orders", 0, batch=batch).error, 0)
        self.await_format("compact")
        self.assertLess(self.queue_bytes(), 0.05 * 104 * len(batch))
        self.broker.logged(f"{KEY}=auto has converted")
        self.broker.kill()
        self.start()
        self.assertEqual(fetch(self.client, "orders", 0, 1500)[1][:len(before)], before)
        self.configure(KEY, "auto")
        self.assertEqual(self.directories(), ["0.compact"])
        self.configure("tag.header", "tag")
        self.await_format("rocketmq")
        self.verify()

    def test_an_oversized_queue_is_reported_and_shrinks_below_two_percent(self):
        self.create_source(configs={KEY: "rocketmq"})
        create_topic(self.broker.port, "small", 1, [(KEY, "compact")])
        for _ in range(110):
            for topic in ("small", "orders"):
                self.assertEqual(produce(self.client, topic, 0, batch=TINY).error, 0)

        def warnings():
            return [line for line in self.broker.log_lines if f"{KEY}=compact" in line and " audit: " not in line]
        eventually(warnings, "the warning")
        self.assertEqual(["topic=orders" in line for line in warnings()], [True])
        self.flush_queues()
        self.assertEqual(self.directories("small"), ["0.compact"])
        before = fetch(self.client, "orders", 0, 1500)
        self.configure(KEY, "compact")
        self.await_format("compact")
        self.assertEqual(fetch(self.client, "orders", 0, 1500), before)
        self.assertLess(self.queue_bytes(), 0.02 * 110 * len(TINY))
        listed = run("inspect", "consumequeue", self.shard / "consumequeue/orders/0.compact", "--format", "json")
        self.assertEqual([(row["index"], row["count"]) for row in map(json.loads, listed.stdout.splitlines())], [(1000 * n, 1000) for n in range(110)])
        self.verify()


@unittest.skipUnless(LAYOUT == "commitlog", "only the CommitLog has ConsumeQueues")
class ShortQueues(WithQueueFiles):
    def sizes(self):
        folder = self.shard / "consumequeue"
        return {str(path.parent.relative_to(folder)): path.stat().st_size for path in folder.glob("*/*/0*")}

    def test_a_record_gets_its_unit_on_an_idle_broker_and_at_a_clean_stop(self):
        create_topic(self.broker.port, "greetings", 2)
        self.assertEqual(produce(self.client, "greetings", 1).error, 0)
        eventually(lambda: self.sizes() == {"greetings/1": 20}, "the queue's file")
        for partition in (0, 1):
            self.assertEqual(produce(self.client, "greetings", partition).error, 0)
        self.verify()
        self.assertEqual(self.sizes(), {"greetings/0": 20, "greetings/1": 40})
        self.assertIn("in shard-0/consumequeue/greetings/1/00000000000000000000 at 20\n", run("inspect", "where", self.data, "greetings", "1", "1").stdout)

    def test_a_directory_spends_a_thousand_files_and_a_test_broker_none(self):
        create_topic(self.broker.port, "many", 1100, [("flush.mode", "async")])
        self.assertEqual({produce(self.client, "many", partition).error for partition in range(1100)}, {0})
        self.stop()
        self.assertEqual(len(self.sizes()), 999, "the topic's id takes a file too")
        self.assertIn("consumequeue.copy.files.max\t0\t", run("serve", "--dev", "--print-config").stdout)


@unittest.skipUnless(LAYOUT == "partition", "the key acts on the CommitLog")
class PartitionLayout(WithQueueFiles):
    def test_the_key_warns_and_applies_after_a_conversion_to_the_commitlog(self):
        self.create_source(configs={**INDEXED, KEY: "compact"})
        eventually(lambda: f"{KEY} has no effect with the log per partition" in self.broker.log(), "the warning")
        self.fill(3)
        self.stop()
        target = self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))
        self.assertEqual(run("convert", "--from", self.data, "--to", target, "--layout", "commitlog").returncode, 0)
        listed = run("inspect", "consumequeue", target, "orders", "0", "--format", "json")
        self.assertEqual([json.loads(line)["count"] for line in listed.stdout.splitlines()], [50] * 3)


if __name__ == "__main__":
    unittest.main()
