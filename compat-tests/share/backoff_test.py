"""Redelivery back-off. Only lower bounds on time are asserted: a wait of an hour stands for one that must not end."""

import concurrent.futures
import time
import unittest

from harness.broker import eventually
from harness.partition_calls import delete_records
from harness.share_calls import ACCEPT, REJECT, RELEASE, configure_group, dead_letters, delivery_counts, set_start_offsets
from harness.transaction_calls import GROUP
from share_case import ShareCase

FIRST, MULTIPLIER, LONGEST = (f"share.redelivery.backoff.{name}" for name in ("ms", "multiplier", "max.ms"))
AN_HOUR = {FIRST: 3_600_000, LONGEST: 3_600_000}


class Backoff(ShareCase):
    def await_waiting(self, count):
        eventually(lambda: self.metric("braid_share_waiting_records") == count, f"{count} waiting records")

    def release_two_records(self, configs):
        """They are released by the end of the only session."""
        self.start(group_configs=configs)
        self.produce(2)
        member = self.member()
        self.assertEqual(delivery_counts(member.fetch()), {0: 1, 1: 1})
        member.close()

    def test_waits_grow_wake_a_fetch_and_end_in_a_dead_letter(self):
        self.start()
        self.session.create("dlq.t", configs={"errors.deadletterqueue.group.enable": "true"})
        configure_group(self.session, "g", {FIRST: 50, MULTIPLIER: 3, "share.delivery.count.limit": 3, "errors.deadletterqueue.topic.name": "dlq.t"})
        self.produce(1)
        member = self.member()
        member.fetch()
        for count, seconds in ((2, 0.05), (3, 0.15)):
            released = time.monotonic()
            self.assertEqual(member.acknowledge((0, 0, RELEASE)), 0)
            self.assertEqual(delivery_counts(member.fetch(wait_ms=600_000)), {0: count})
            self.assertGreaterEqual(time.monotonic() - released, seconds)
        configure_group(self.session, "g", AN_HOUR)
        self.assertEqual(member.acknowledge((0, 0, RELEASE)), 0)
        self.await_progress(1, 0)
        self.assertEqual([each["delivery.count"] for each in dead_letters(self.session, "dlq.t")], ["3"])

    def test_a_letter_without_a_value_passes_through_a_schedule_topic(self):
        self.start()
        self.session.create("retry")
        self.session.create("dlq.t", configs={"errors.deadletterqueue.group.enable": "true", "schedule.target": "retry"})
        configure_group(self.session, "g", {"errors.deadletterqueue.topic.name": "dlq.t"})
        self.produce(2)
        member = self.member()
        member.fetch()
        self.assertEqual(member.acknowledge((0, 1, REJECT)), 0)
        eventually(lambda: [each["offset"] for each in dead_letters(self.session, "retry")] == ["0", "1"], "both letters in the target")

    def test_later_records_pass_an_expired_lock_and_a_shorter_backoff_wakes_a_fetch(self):
        self.start(group_configs=AN_HOUR | {"share.record.lock.duration.ms": 1000})
        self.produce(1)
        member = self.member()
        member.fetch()
        self.await_waiting(1)
        configure_group(self.session, "g", {"share.record.lock.duration.ms": 600_000})
        self.produce(1)
        self.assertEqual(delivery_counts(member.fetch()), {1: 1})
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            fetch = pool.submit(member.fetch, [(1, 1, ACCEPT)], wait_ms=600_000)
            self.await_progress(0, 1)
            configure_group(self.session, "g", {FIRST: 1})
            self.assertEqual(delivery_counts(fetch.result()), {0: 2})

    def test_a_restart_neither_loses_a_waiting_record_nor_delivers_it_early(self):
        self.release_two_records(AN_HOUR)
        self.restart()
        self.produce(1)
        member = self.member()
        self.assertEqual(delivery_counts(member.fetch()), {2: 1})
        self.await_waiting(2)
        delete_records(self.broker.port, "t", 1)
        self.await_waiting(1)
        self.assertEqual(self.metric("braid_share_deleted_waiting_records_total"), 1)
        self.broker.logged("waiting for redelivery")
        configure_group(self.session, "g", {FIRST: 0})
        self.assertEqual(delivery_counts(member.fetch()), {1: 2})

    def test_a_record_that_became_due_without_sessions_does_not_wait_again(self):
        self.release_two_records({FIRST: 50})
        self.await_waiting(0)
        configure_group(self.session, "g", AN_HOUR)
        member = self.member()
        self.assertEqual(delivery_counts(member.fetch()), {0: 2, 1: 2})
        self.assertEqual(member.acknowledge((0, 1, ACCEPT)), 0)
        member.close()
        eventually(lambda: self.metric("braid_share_partitions") == 0, "the partition to be unloaded")

    def test_a_reset_or_deleted_group_does_not_get_the_retries_of_its_old_state(self):
        self.release_two_records({FIRST: 1})
        for start in (1, 0):
            self.await_waiting(0)
            if start == 0:
                self.session.call((GROUP, "g"), "delete_groups", 2, groups_names=["g"])
            set_start_offsets(self.session, "g", "t", [start])
            member = self.member()
            self.assertEqual(delivery_counts(member.fetch()), dict.fromkeys(range(start, 2), 1))
            member.close()

    def test_the_broker_stops_while_records_wait_without_sessions(self):
        self.release_two_records(AN_HOUR)
        self.await_waiting(2)
        self.assertEqual(self.broker.stop(), 0)


if __name__ == "__main__":
    unittest.main()
