"""How gaps are computed, and that the manual shows the recorded ones."""

import math
import unittest

from harness.server_process import TIMEOUT_FACTOR
from partial_failures import page
from partial_failures.failures import FAILURES
from partial_failures.gaps import gap
from partial_failures.measurement import missed_goals, needless_changes
from partial_failures.traffic import CLIENTS, OPERATIONS


class Results(unittest.TestCase):
    def test_a_gap_is_the_sum_of_the_interruptions(self):
        cases = {"steady": (range(30), 0), "one stall": ([*range(3), *range(9, 30)], 7), "slow for a while": ([*range(0, 10, 2), *range(10, 30)], 10),
                 "slow to the end": (range(0, 30, 2), math.inf), "stalled to the end": (range(25), math.inf), "never served": ([], math.inf)}
        for name, (successes, expected) in cases.items():
            self.assertEqual(gap(successes, 0, 30), expected, name)

    def test_transactions_that_resume_long_after_writes_miss_the_goal(self):
        gaps = {f"{operation} {client}": 5 for operation in OPERATIONS for client in CLIENTS}
        self.assertEqual(missed_goals(FAILURES["peers-cut"], gaps), [])
        self.assertEqual(len(missed_goals(FAILURES["peers-cut"], gaps | {"transactions Java": 5 + 6 * TIMEOUT_FACTOR})), 1)

    def test_only_the_brokers_that_a_failure_strikes_may_lose_leaderships(self):
        before = {("writes", node_id): (node_id, 0, frozenset({1, 2, 3})) for node_id in (1, 2)}
        for name, partition, state, count in [("slow-disk", 1, (3, 1, frozenset({2, 3})), 0), ("slow-disk", 2, (3, 1, frozenset({2, 3})), 1),
                                              ("shared-stall", 1, (1, 0, frozenset({1, 2})), 1)]:
            self.assertEqual(len(needless_changes(FAILURES[name], before, before | {("writes", partition): state})), count, name)

    def test_the_page_warns_of_the_call_that_can_hang(self):
        self.assertIn("`send_offsets_to_transaction` can hang", page.PAGE.read_text(encoding="utf-8"))

    def test_the_page_shows_the_recorded_results(self):
        self.assertEqual(page.PAGE.read_text(encoding="utf-8"), page.current_text())

    def test_the_page_recommends_timeouts_for_each_client(self):
        self.assertEqual(set(page.client_timeouts()), set(CLIENTS))


if __name__ == "__main__":
    unittest.main()
