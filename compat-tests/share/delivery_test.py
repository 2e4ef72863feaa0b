"""Delivery to share groups together with the features of the storage. The protocol's errors are compared with Kafka's in side_by_side."""

import concurrent.futures
import time
import unittest

from harness.broker import eventually
from harness.cluster_admin import TOPIC, Admin
from harness.partition_calls import delete_records
from harness.schema_client import call
from harness.share_calls import (
    ACCEPT,
    RECORD_LIMIT,
    REJECT,
    RELEASE,
    RENEW,
    configure_group,
    dead_letters,
    delivery_counts,
    heartbeat,
    progress,
    set_start_offsets,
    topic_id,
    values_of,
)
from harness.tagged_batches import START_MS, Row
from harness.transaction_calls import Producer
from share_case import ShareCase

INVALID_RECORD_STATE = 121
DEAD_LETTERS = {"errors.deadletterqueue.topic.name": "dlq.t", "errors.deadletterqueue.copy.record.enable": "true", "share.delivery.count.limit": 2}
ENABLED = {"errors.deadletterqueue.group.enable": "true"}


def first_deliveries(*offsets):
    return dict.fromkeys(offsets, 1)


class Delivery(ShareCase):
    def test_confirmed_acknowledgements_and_delivery_counts_survive_a_kill(self):
        self.start()
        self.produce(6)
        member = self.member()
        self.assertEqual(delivery_counts(member.fetch()), first_deliveries(*range(6)))
        self.assertEqual(member.acknowledge((0, 0, ACCEPT), (2, 4, [ACCEPT, RELEASE, REJECT])), 0)
        self.restart()
        self.assertEqual(delivery_counts(self.member().fetch()), {1: 1, 3: 2, 5: 1})
        self.await_progress(1, 3)

    def test_waiting_members_are_woken_and_get_different_records(self):
        self.start()
        members = [self.member() for _ in range(4)]
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            fetches = [pool.submit(each.fetch, wait_ms=600_000, max_records=2, share_acquire_mode=RECORD_LIMIT) for each in members]
            eventually(lambda: self.metric("braid_share_sessions") == 4, "all to wait")
            self.produce(8)
            self.assertEqual(sorted(list(delivery_counts(each.result())) for each in fetches), [[0, 1], [2, 3], [4, 5], [6, 7]])

    def test_min_bytes_delays_the_delivery(self):
        self.start()
        self.produce(1)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            fetch = pool.submit(self.member().fetch, wait_ms=600_000, min_bytes=5000)
            eventually(lambda: self.metric("braid_share_partitions") == 1, "the fetch to wait")
            self.produce([Row("large", {}, value=b"x" * 6000)])
            self.assertEqual(delivery_counts(fetch.result()), first_deliveries(0, 1))

    def test_a_lock_ends_with_its_time_or_its_connection_and_a_renewal_restarts_it(self):
        self.start()
        self.produce(2)
        first, second, third = self.member(), self.member(), self.member()
        first.fetch()
        configure_group(self.session, "g", {"share.record.lock.duration.ms": 1000})
        self.assertEqual(first.acknowledge((1, 1, RENEW), is_renew_ack=True), 0)  # which shortens it here
        eventually(lambda: self.metric("braid_share_expired_locks_total") == 1, "the lock to expire")
        configure_group(self.session, "g", {"share.record.lock.duration.ms": 600_000})
        self.assertEqual(delivery_counts(second.fetch()), {1: 2})
        self.assertEqual(first.acknowledge((1, 1, ACCEPT)), INVALID_RECORD_STATE)
        first.client.close()
        self.assertEqual(delivery_counts(third.fetch()), {0: 2})

    def test_read_committed_waits_for_transactions_and_skips_aborted_ones(self):
        self.start(group_configs={"share.isolation.level": "read_committed"})
        aborting, committing, member = Producer(self.session, "a"), Producer(self.session, "c"), self.member()
        aborting.send("t", "aborted")
        committing.send("t", "committed")
        self.assertEqual(values_of(member.fetch(wait_ms=100)), {})
        committing.end(True)
        aborting.end(False)
        self.assertEqual(values_of(member.fetch()), {1: "committed"})
        self.assertEqual(member.acknowledge((1, 1, ACCEPT)), 0)
        eventually(lambda: self.session.offset_at("t") == 4, "both markers")
        self.assertEqual(values_of(member.fetch(wait_ms=100)), {})
        self.await_progress(4, 0)

    def test_a_view_delivers_only_its_records_and_the_others_take_no_locks(self):
        self.start(topic_configs={"tag.header": "tag"}, group_configs={"share.partition.max.record.locks": 100})
        self.session.create("paid", configs={"view.source": "t", "view.tags": "paid"})
        set_start_offsets(self.session, "g", "paid", [0])
        for compressed in (False, True, False):
            self.produce([Row("k", {"tag": "paid" if i in (7, 8, 900) else "open"}) for i in range(1000)], compressed=compressed)
        member, offsets = self.member("paid"), []
        while len(offsets) < 9:
            offsets += delivery_counts(member.fetch())
        self.assertEqual(offsets, [base + i for base in (0, 1000, 2000) for i in (7, 8, 900)])
        self.assertEqual(member.acknowledge(*((offset, offset, RELEASE if offset == 1008 else ACCEPT) for offset in offsets)), 0)
        self.restart()
        member = self.member("paid")
        self.assertEqual(delivery_counts(member.fetch()), {1008: 2})
        self.assertEqual(delivery_counts(member.fetch([(1008, 1008, ACCEPT)], wait_ms=100)), {})

        def has_passed_the_rest():  # a fetch that runs out of time leaves the rest of the scan to the next one
            self.assertEqual(delivery_counts(member.fetch(wait_ms=100)), {})
            return progress(self.session, "g").get(("paid", 0)) == (3000, 0)
        eventually(has_passed_the_rest, "start offset 3000 and lag 0")

    def test_deleted_records_are_passed_even_while_they_are_locked(self):
        self.start()
        for _ in range(3):
            self.produce(4)
        holder = self.member()
        holder.fetch(max_records=4)
        delete_records(self.broker.port, "t", 6)
        self.await_progress(6, 6)
        self.assertEqual(holder.acknowledge((0, 3, RELEASE)), 0)
        self.assertEqual(delivery_counts(holder.fetch()), first_deliveries(*range(6, 12)))

    def test_compacted_records_are_passed_even_if_they_were_released(self):
        self.start({"log.initial.task.delay.ms": 0, "log.cleaner.backoff.ms": 20, "log.retention.check.interval.ms": 20, "commitlog.relocate.after.ms": 0},
                   {"retention.ms": -1, "segment.ms": 1, "min.cleanable.dirty.ratio": 0, "max.compaction.lag.ms": 1})
        self.produce([Row("a", {}), Row("b", {}), Row("c", {})])
        member = self.member()
        member.fetch()
        self.assertEqual(member.acknowledge((0, 2, RELEASE)), 0)
        self.produce([Row("a", {}, 10), Row("c", {}, 10)])
        self.produce([Row("end", {}, 20)])
        self.assertEqual(Admin(self.broker.port).configure(TOPIC, "t", {"cleanup.policy": "compact"}), 0)
        eventually(lambda: [offset for batch in self.session.batches("t") for offset, _, _ in batch.records] == [1, 3, 4, 5], "compaction")
        delivered = {}
        while len(delivered) < 4:
            delivered |= delivery_counts(member.fetch())
        self.assertEqual(delivered, {1: 2, 3: 1, 4: 1, 5: 1})
        self.assertEqual(member.acknowledge((1, 1, ACCEPT), (3, 5, ACCEPT)), 0)
        self.await_progress(6, 0)

    def test_the_offset_reset_strategy_chooses_the_start_once(self):
        self.start(starts=())
        now = int(time.time() * 1000) - START_MS
        for age_hours in (5, 3, 1):
            self.produce([Row("k", {}, now - age_hours * 3_600_000)])
        for group, strategy in (("first", "earliest"), ("recent", "by_duration:PT3H30M"), ("g", "latest")):
            configure_group(self.session, group, {"share.auto.offset.reset": strategy})
            eventually(lambda name=group: heartbeat(self.session, name, "m", 0, ["t"])["assignment"]["topic_partitions"], "an assignment")
        self.assertEqual(list(delivery_counts(self.member(group="first").fetch())), [0, 1, 2])
        self.assertEqual(list(delivery_counts(self.member(group="recent").fetch())), [1, 2])
        self.member().fetch(wait_ms=0)
        self.await_progress(3, 0)
        self.restart()
        self.produce(1)
        self.assertEqual(list(delivery_counts(self.member().fetch())), [3])

    def test_a_new_partition_of_a_known_topic_is_delivered_from_its_start_unless_it_has_one(self):
        self.start()
        self.session.call(None, "create_partitions", 2, topics=[{"name": "t", "count": 3, "assignments": None}], timeout_ms=60_000)
        for partition in (1, 2):
            self.produce(3, partition=partition)
        # As after an initialization whose response was lost.
        stored = {"topic_id": topic_id(self.session, "t"), "partitions": [{"partition": 2, "start_offset": 2}]}
        self.session.call(None, "initialize_share_group_state", 0, group_id="g", topics=[stored])
        eventually(lambda: len(heartbeat(self.session, "g", "m", 0, ["t"])["assignment"]["topic_partitions"][0]["partitions"]) == 3, "all partitions")
        delivered = [list(delivery_counts(self.member(partition=partition).fetch(wait_ms=5000))) for partition in (1, 2)]
        self.assertEqual(delivered, [[0, 1, 2], [2]])

    def test_the_state_topic_stays_small(self):
        self.start({"flush.mode": "async"})
        self.produce(800)
        member, verdicts = self.member(), []
        for offset in range(800):
            member.fetch(verdicts, max_records=1, share_acquire_mode=RECORD_LIMIT)
            verdicts = [(offset, offset, ACCEPT)]
        eventually(lambda: self.session.offset_at("__share_group_state", timestamp=-2) > 0, "a trim")
        self.assertEqual(self.broker.stop(), 0)
        self.restart()
        self.assertEqual(list(delivery_counts(self.member().fetch())), [799])

    def test_a_fetch_of_no_bytes_acquires_nothing(self):
        self.start()
        self.produce(2)
        member = self.member()
        self.assertEqual(delivery_counts(member.fetch(max_records=1, share_acquire_mode=1)), {0: 1})
        self.assertEqual(delivery_counts(member.fetch(wait_ms=0, max_bytes=0)), {})
        self.assertEqual(delivery_counts(member.fetch(max_bytes=1)), {1: 1})

    def test_the_first_fetch_of_a_session_delivers_from_one_partition(self):
        self.start()
        self.session.create("wide", 2)
        set_start_offsets(self.session, "g", "wide", [0, 0])
        self.assertEqual(Admin(self.broker.port).produce("wide", (0, 1)), {0, 1})
        member = self.member("wide")
        topics = [{"topic_id": member.topic, "partitions": [{"partition_index": index} for index in (0, 1)]}]
        for epoch in (0, 1):
            response = call(member.client, "share_fetch", 2, {"group_id": "g", "member_id": "m", "share_session_epoch": epoch, "max_wait_ms": 30_000,
                                                              "min_bytes": 1, "max_records": 500, "batch_size": 500, "topics": topics})
            self.assertEqual(sum(len(delivery_counts(each)) for each in response["responses"][0]["partitions"]), 1)


class DeadLetterQueue(ShareCase):
    def test_rejected_and_exhausted_records_are_written_with_their_origin(self):
        self.start(group_configs=DEAD_LETTERS)
        self.session.create("dlq.t", configs=ENABLED | {"max.message.bytes": 2000})
        self.produce([Row("a", {}), Row("b", {}), Row("c", {}), Row("large", {}, value=b"x" * 3000)], compressed=True)
        member = self.member()
        member.fetch()
        self.assertEqual(delivery_counts(member.fetch([(0, 3, [REJECT, RELEASE, ACCEPT, REJECT])])), {1: 2})
        self.assertEqual(member.acknowledge((1, 1, RELEASE)), 0)
        self.await_progress(4, 0)
        rejected, exhausted = "Offset rejected by client.", "Offset delivery count exceeded the threshold."
        origin = {"topic": "t", "partition": "0", "group": "g"}
        self.assertCountEqual(dead_letters(self.session, "dlq.t"), [
            origin | {"key": "a", "value": "value", "offset": "0", "delivery.count": "1", "message": rejected},
            origin | {"key": "b", "value": "value", "offset": "1", "delivery.count": "2", "message": exhausted},
            origin | {"key": None, "value": None, "offset": "3", "delivery.count": "1", "message": rejected}])

    def test_a_missing_topic_is_reported_or_created(self):
        self.start(group_configs=DEAD_LETTERS)
        self.produce(2)
        member = self.member()
        member.fetch()
        member.acknowledge((0, 0, REJECT))
        self.await_progress(1, 1)
        self.assertEqual(self.metric("braid_share_dead_letters_total", outcome="dropped"), 1)
        self.broker.logged("without writing them to the dead-letter topic: it does not exist")
        self.settings["errors.deadletterqueue.auto.create.topics.enable"] = "true"
        self.restart()
        member = self.member()
        member.fetch()
        member.acknowledge((1, 1, REJECT))
        self.await_progress(2, 0)
        self.assertEqual([each["offset"] for each in dead_letters(self.session, "dlq.t")], ["1"])


if __name__ == "__main__":
    unittest.main()
