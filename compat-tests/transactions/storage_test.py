"""read_committed stays exact through restarts, rebuilds, conversion, retention, relocation, compaction and views."""

import random
import unittest

from harness.broker import LAYOUT, Broker, eventually, run
from harness.cluster import Cluster
from harness.transaction_calls import Producer, Session
from transaction_case import QUICK, TransactionCase, metric

CLEANING = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50, "log.cleaner.backoff.ms": 50, "log.cleaner.grace.ms": 0}
COMPACTED = {"cleanup.policy": "compact", "segment.ms": 1, "min.cleanable.dirty.ratio": 0, "delete.retention.ms": 0}


class Storage(TransactionCase):
    def fill(self, configs=None):
        """Interleaves transactions and leaves the last one open. Returns the committed values, which end in their key and tag."""
        self.start().create("t", 1, configs)
        chance, committed = random.Random(1), []
        pending = {Producer(self.session, f"id {number}", 1 + number % 2): [] for number in range(3)}
        for number in range(60):
            producer, key = chance.choice(list(pending)), chance.choice("abcde")
            pending[producer].append(f"{number:02}{key}")
            producer.send("t", pending[producer][-1], key=key, tag=key)
            if chance.random() < 0.4:
                self.finish(producer, commit := chance.random() < 0.5)
                committed += pending[producer] * commit
                pending[producer] = []
        for producer in pending:
            producer.send("t", "aborted", key="a", tag="a")
            self.finish(producer, False)
        self.open = producer
        self.open.send("t", "99a", key="a", tag="a")
        return sorted(committed)

    def expect(self, values, topic="t"):
        for bytes_max in (1, 300, 1 << 20):
            self.assertEqual(self.session.values(topic, bytes_max=bytes_max), values, f"in responses of {bytes_max} bytes")

    def expect_across_restarts(self, values, topic="t"):
        self.expect(values, topic)
        for clean in (False, True):
            self.restart(clean)
            self.expect(values, topic)

    def offline(self, *command, settings=None):
        self.assertEqual(self.broker.stop(), 0)
        result = run(*command)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        self.restart(settings=settings)

    def convert(self):
        target, layout = self.directory / "converted", "commitlog" if LAYOUT == "partition" else "partition"
        self.offline("convert", "--from", self.settings["log.dirs"], "--to", target, "--layout", layout,
                     settings={"log.dirs": target, "storage.layout": layout})

    def test_a_shutdown_while_coordinators_load_exits_cleanly(self):
        """A read that outlives the store shows under AddressSanitizer."""
        self.start({"transaction.state.log.num.partitions": 50})
        for number in range(200):
            Producer(self.session, f"id {number}", 2)
        self.assertEqual(self.broker.stop(), 0)
        for _ in range(5):
            with Broker(self.settings) as broker:
                self.assertEqual(broker.stop(), 0)

    def test_relocation_a_rebuild_and_a_conversion_keep_aborted_and_open_transactions(self):
        committed = self.fill({"commitlog.relocate.after.ms": 0})
        self.expect_across_restarts(committed)
        self.restart(settings=CLEANING)
        if LAYOUT != "partition":
            eventually(lambda: list(self.settings["log.dirs"].rglob("*.log")), "a relocated segment")
        self.expect_across_restarts(committed)
        self.offline("inspect", "rebuild", self.settings["log.dirs"])
        self.expect(committed)
        self.convert()
        self.expect(committed)
        self.finish(self.open, True)
        self.expect([*committed, "99a"])

    def test_compaction_keeps_the_last_committed_value_although_the_saved_state_lists_removed_markers(self):
        committed = self.fill(COMPACTED)
        latest = sorted({value[-1]: value for value in committed}.values())
        self.restart(True, CLEANING)
        eventually(lambda: sum(each.marker == "abort" for each in self.session.batches("t")) <= 3, "the removal of markers")
        self.assertEqual(self.session.values("t", committed=False), [*latest, "99a"])
        self.assertEqual(metric(self.broker, "braid_aborted_transactions"), 0)
        self.expect_across_restarts(latest)
        self.offline("inspect", "rebuild", self.settings["log.dirs"])
        self.convert()
        self.finish(self.open, False)
        self.expect(latest)
        self.assertEqual(metric(self.broker, "braid_open_transactions"), 0)

    def test_a_transaction_that_was_saved_as_open_does_not_return_once_compaction_has_removed_its_marker(self):
        self.fill(COMPACTED)
        self.restart(True, CLEANING | {"producer.id.expiration.ms": 1})
        self.finish(self.open, False)
        last = Producer(self.session, "last")
        last.send("t", "last")
        self.finish(last, True)
        eventually(lambda: all(each.marker != "abort" for each in self.session.batches("t")), "the removal of markers")
        self.restart()
        self.assertEqual(self.session.values("t")[-1], "last")

    def test_retention_stops_at_an_open_transaction_and_frees_aborted_ones(self):
        self.fill({"retention.ms": 1})
        stable = self.session.offset_at("t")
        self.restart(True, CLEANING)
        eventually(lambda: metric(self.broker, "braid_aborted_transactions") == 0, "retention")
        self.assertEqual(self.session.offset_at("t", 0, -2), stable)
        self.assertEqual(self.session.values("t", committed=False), ["99a"])

    def test_a_transaction_whose_beginning_was_deleted_stays_hidden(self):
        self.fill()
        self.open.send("t", "rest")
        start = self.session.offset_at("t") + 1
        self.session.call(None, "delete_records", 1, timeout_ms=60_000, topics=[{"name": "t", "partitions": [{"offset": start}]}])
        self.assertEqual((self.session.offset_at("t"), self.session.fetch("t", 0, start).stable), (start, start))
        self.expect_across_restarts([])
        self.finish(self.open, False)
        self.expect_across_restarts([])
        self.assertEqual(self.session.offset_at("t"), start + 2)

    def test_a_producer_continues_when_only_its_marker_is_left(self):
        self.start().create("t")
        producer = Producer(self.session, "id", 1)
        producer.send("t", "deleted")
        self.finish(producer, True)
        self.session.call(None, "delete_records", 1, timeout_ms=60_000, topics=[{"name": "t", "partitions": [{"offset": 1}]}])
        self.restart()
        producer.send("t", "next")
        self.finish(producer, True)
        self.expect(["next"])

    def test_an_abort_that_a_replica_replays_after_compaction_hides_no_committed_record(self):
        broker = self.enterContext(Cluster(brokers=1, settings=QUICK | CLEANING | {"http.listener": ""})).brokers[1]
        self.session = Session(broker.port)
        self.addCleanup(self.session.close)
        self.session.create("t", 1, COMPACTED)
        producer = Producer(self.session, "id", 1)
        producer.send("t", "aborted")
        self.finish(producer, False)
        eventually(lambda: not self.session.values("t", committed=False), "compaction to leave an empty batch")
        broker.kill()
        broker.start()
        producer.send("t", "committed")
        self.finish(producer, True)
        eventually(lambda: all(each.marker != "abort" for each in self.session.batches("t")), "the removal of the marker")
        self.expect(["committed"])

    def test_a_view_serves_the_committed_records_of_its_tag(self):
        tagged = [value for value in self.fill({"tag.header": "tag"}) if value.endswith("a")]
        for index in ("queue", "scan"):
            self.session.create(index, 1, {"view.source": "t", "view.tags": "a", "view.index": index})
            self.expect_across_restarts(tagged, index)
        self.open.add("queue", 0)
        self.finish(self.open, True)
        self.expect([*tagged, "99a"], "queue")


if __name__ == "__main__":
    unittest.main()
