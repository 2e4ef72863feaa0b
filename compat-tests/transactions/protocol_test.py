"""Commits, aborts, fencing, timeouts and late requests, in both protocol versions."""

import concurrent.futures
import json
import unittest

from harness.broker import LAYOUT, eventually, run
from harness.http_pages import get
from harness.schema_client import call
from harness.transaction_calls import ABORTABLE, FENCED, INVALID_STATE, OLD_EPOCH, OUT_OF_ORDER, UNKNOWN_MAPPING, Producer, Session, first_error
from transaction_case import TransactionCase, metric


class Version2(TransactionCase):
    version = 2

    def setUp(self):
        self.start().create("t", 16)
        self.producer = Producer(self.session, "id", self.version)

    def test_a_commit_survives_kills_at_each_step_with_one_marker_in_each_partition(self):
        self.producer.send("t", "a")
        self.restart()
        self.producer.send("t", "b", 1)
        self.producer.send_offset("group", "t", 7)
        self.restart()
        self.assertEqual((self.session.values("t"), self.session.committed("group", "t", stable=False)), ([], -1))
        epoch = self.producer.epoch
        self.producer.end(True)
        self.restart()
        self.producer.epoch = epoch
        self.assert_refused(INVALID_STATE, self.producer.end, False)
        self.finish(self.producer, True)
        self.assertEqual((self.session.values("t"), self.session.values("t", 1), self.session.committed("group", "t")), (["a"], ["b"], 7))
        self.assertEqual([each.marker for each in self.session.batches("t")], [None, "commit"])

    def test_an_open_transaction_holds_back_later_ones_until_its_end_wakes_the_fetch(self):
        other = Producer(self.session, "other", self.version)
        self.producer.send("t", "aborted")
        other.send("t", "committed")
        self.finish(other, True)
        self.assertEqual([self.session.offset_at("t", 0, time) for time in (-1, 0, -3)], [0, -1, -1])
        self.assertEqual(self.session.values("t", committed=False), ["aborted", "committed"])
        reader = Session(self.broker.port)
        self.addCleanup(reader.close)
        self.assertEqual(reader.fetch("t").batches, [])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(reader.fetch, "t", wait_ms=600_000)
            self.producer.send("t", "aborted")
            self.producer.end(False)
            self.assertEqual(waiting.result().records, [(1, "k", "committed")])
        self.assertEqual(reader.fetch("t", 0, 3, bytes_max=1).aborted, [(self.producer.id, 0)])

    def test_a_new_instance_aborts_the_transaction_and_fences_the_old_one(self):
        self.producer.send("t", "old")
        new = Producer(self.session, "id", self.version)
        self.assert_refused(OLD_EPOCH, self.producer.send, "t", "late")
        self.assert_refused(FENCED, self.producer.end, True)
        new.send("t", "new")
        self.finish(new, True)
        self.assertEqual(self.session.values("t"), ["new"])

    def test_a_timeout_aborts_also_across_a_restart(self):
        self.restart(settings={"transaction.abort.timed.out.transaction.cleanup.interval.ms": 1 << 30})
        slow = Producer(self.session, "slow", self.version, timeout_ms=1)
        slow.send("t", "never")
        self.restart(settings={"transaction.abort.timed.out.transaction.cleanup.interval.ms": 10})
        eventually(lambda: self.session.offset_at("t") == 2, "the abort")
        self.assert_refused(FENCED, slow.end, True)
        self.assertEqual((self.session.values("t"), metric(self.broker, "braid_transaction_timeouts_total")), ([], 1))

    def test_a_write_that_arrives_after_the_abort_opens_no_transaction(self):
        self.producer.send("t", "a")
        self.assert_refused(INVALID_STATE, self.producer.send, "t", "outside", attributes=0)
        late = [self.producer.request("t", [partition], "late") for partition in (0, 1)]
        self.finish(self.producer, False)
        for version, code in {1: ((9, INVALID_STATE), (11, ABORTABLE)), 2: ((12, OLD_EPOCH),)}[self.version]:
            self.assertEqual([first_error(call(self.broker.port, "produce", version, each)) for each in late], [code, code])
        self.assertEqual(metric(self.broker, "braid_open_transactions"), 0)

    def test_a_deleted_topic_does_not_block_the_commit(self):
        self.session.create("gone")
        self.producer.send("gone", "a")
        self.producer.send("t", "b")
        self.session.call(None, "delete_topics", 3, topic_names=["gone"], timeout_ms=60_000)
        self.finish(self.producer, True)
        self.assertEqual(self.session.values("t"), ["b"])

    @unittest.skipIf(LAYOUT == "partition", "only the CommitLog orders the appends of different partitions")
    def test_a_transaction_costs_one_fsync_for_each_request(self):
        def fsyncs_of_one():
            before = metric(self.broker, "braid_commitlog_flush_seconds_count")
            if self.version == 1:
                self.producer.add("t", *range(16))
            self.session.call(None, "produce", 10 + self.version, **self.producer.request("t", range(16), "v"))
            self.producer.sequences.update(("t", index) for index in range(16))
            self.producer.end(True)
            return metric(self.broker, "braid_commitlog_flush_seconds_count") - before

        self.assertEqual(sorted(fsyncs_of_one() for _ in range(9))[4], {1: 3, 2: 2}[self.version])


class Version1(Version2):
    version = 1


class Operations(TransactionCase):
    def test_unused_ids_and_producers_expire_but_not_during_a_transaction(self):
        self.start().create("t")
        idle, busy = Producer(self.session, "idle"), Producer(self.session, "busy")
        idle.send("t", "a")
        self.finish(idle, True)
        busy.send("t", "b")
        self.restart(settings={"transactional.id.expiration.ms": 1, "producer.id.expiration.ms": 1})
        eventually(lambda: metric(self.broker, "braid_transactional_ids") == metric(self.broker, "kafka_server_replicamanager_produceridcount") == 1, "expiry")
        self.assert_refused(UNKNOWN_MAPPING, idle.send, "t", "c")
        self.restart(True, {"transactional.id.expiration.ms": None})
        self.assertNotEqual(Producer(self.session, "idle").id, idle.id)
        self.assertEqual(self.session.values("t"), ["a"])
        self.finish(busy, True)
        self.assertEqual(self.session.values("t"), ["a", "b"])

    def test_a_version_2_transaction_begins_with_sequence_zero(self):
        self.start().create("t")
        producer = Producer(self.session, "id")
        for _ in range(2):  # the second time, the partition knows the producer from a marker
            producer.sequences["t", 0] = 1
            self.assert_refused(OUT_OF_ORDER, producer.send, "t", "second")
            self.finish(producer, False)

    def test_the_state_log_is_trimmed_rarely_where_a_trim_costs_an_fsync(self):
        producer = Producer(self.start(), "x" * 2000)
        while not self.session.offset_at("__transaction_state", 0, -2):
            producer = Producer(self.session, producer.name)
            self.assertLess(producer.epoch, 40)
        self.assertEqual(producer.epoch > 20, LAYOUT == "partition")

    def test_an_operator_can_abort_a_transaction_that_hangs_without_verification(self):
        self.start({"transaction.partition.verification.enable": "false"}).create("t")
        self.session.call(None, "produce", 9, **Producer(self.session, "id", 1).request("t", [0], "hanging"))
        topics = [{"name": "t", "partition_indexes": [0]}]
        found, = self.session.call(None, "describe_producers", 0, topics=topics)["topics"][0]["partitions"][0]["active_producers"]
        self.assertEqual((found["current_txn_start_offset"], self.session.offset_at("t")), (0, 0))
        marker = {name: found[name] for name in ("producer_id", "producer_epoch", "coordinator_epoch")}
        self.session.call(None, "write_txn_markers", 1, markers=[marker | {"topics": topics}] * 2)
        self.assertEqual((self.session.values("t"), self.session.offset_at("t")), ([], 2))

    def test_inspect_the_explorer_and_the_metrics_show_transactions(self):
        self.start().create("t")
        done, ongoing = Producer(self.session, "done"), Producer(self.session, "ongoing <b>")
        done.send("t", "a")
        self.finish(done, False)
        ongoing.send("t", "b")

        def inspect(*words):
            result = run("inspect", "transactions", self.settings["log.dirs"], *words)
            self.assertEqual(result.returncode, 0, result.stdout)
            return result.stdout.splitlines()

        shown = json.loads(get(self.broker, "/api/v1/transactions")[1])["items"]
        self.assertEqual([(each["transactional_id"], each["state"], each.pop("partition_count")) for each in shown],
                         [("ongoing <b>", "Ongoing", 1), ("done", "CompleteAbort", 0)])
        self.assertEqual([json.loads(line) for line in inspect("--format", "json")], shown[::-1])
        self.assertRegex(inspect()[1], "^ongoing <b> state=Ongoing .* partitions=t-0$")
        self.assertEqual(inspect("t"), [f"t-0 at offset 0: aborted transaction of producer {done.id}, marker at offset 1",
                                        f"t-0 at offset 2: open transaction of producer {ongoing.id}"])
        self.assertEqual([json.loads(line)["marker_offset"] for line in inspect("t", "--format", "json")], [1, None])
        self.assertEqual(run("inspect", "transactions", self.settings["log.dirs"], "missing").returncode, 1)
        self.assertEqual(json.loads(get(self.broker, "/api/v1/partitions?topic=t")[1])["items"][0]["last_stable_offset"], 2)
        for name in ('braid_transactional_ids{state="Ongoing"}', 'braid_transactions_total{result="abort"}', "braid_open_transactions",
                     "braid_aborted_transactions"):
            self.assertEqual(metric(self.broker, name), 1, name)


class Listing(TransactionCase):
    def test_long_filters_select_transactions_and_name_each_unknown_state_once(self):
        self.start().create("t")
        ongoing, idle = Producer(self.session, "ongoing"), Producer(self.session, "idle")
        ongoing.send("t", "a")
        unknown = [f"state-{number}" for number in range(20_000)]
        listed = self.session.call(None, "list_transactions", 0, state_filters=[*reversed(unknown), "Ongoing", *unknown, "Ongoing"],
                                   producer_id_filters=[*range(30_000, 10_000, -1), idle.id, ongoing.id, ongoing.id])
        self.assertEqual([each["transactional_id"] for each in listed["transaction_states"]], ["ongoing"])
        self.assertEqual(listed["unknown_state_filters"], sorted(unknown))
        self.assertEqual(self.session.call(None, "list_transactions", 0, state_filters=["unknown"])["transaction_states"], [])


if __name__ == "__main__":
    unittest.main()
