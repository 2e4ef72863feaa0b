"""Members and offsets of classic groups as no client library asks for them."""

import contextlib
import unittest

from harness.broker import Broker, eventually
from harness.group_calls import GROUP_SUBSCRIBED_TO_TOPIC, OFFSET_METADATA_TOO_LARGE, REBALANCE_IN_PROGRESS, GroupClient, refusal
from harness.records_on_the_wire import create_topic

GROUP, TOPIC, SESSION_MS = "g", "t", 30_000


class Groups(unittest.TestCase):
    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.broker = stack.enter_context(Broker({"group.initial.rebalance.delay.ms": "0"}))
        create_topic(self.broker.port, TOPIC, 1)
        self.first, self.second = (stack.enter_context(GroupClient(self.broker.port)) for _ in range(2))
        self.first.find_coordinator(GROUP)

    def test_instances_that_give_no_time_to_join_again_stop_nobody(self):
        leader, generation, _ = self.first.join(GROUP, "", SESSION_MS, 5_000, instance="stays")
        self.first.sync(GROUP, generation, leader, {})
        self.second.send_join(GROUP, "", SESSION_MS, 5_000, instance="goes")
        eventually(lambda: refusal(self.first.heartbeat, GROUP, generation, leader) == REBALANCE_IN_PROGRESS, "the second to wait")
        self.first.join(GROUP, leader, SESSION_MS, 5_000, instance="stays")
        follower = self.second.take_join()
        self.first.sync(GROUP, follower.generation, leader, {})
        self.second.sync(GROUP, follower.generation, follower.member_id, {})

        leader, generation, _ = self.first.join(GROUP, "", SESSION_MS, 0, instance="stays")
        self.assertEqual(generation, follower.generation, "it has only restarted")
        self.second.join(GROUP, "", SESSION_MS, 0, instance="goes")
        self.second.leave(GROUP, "", instance="goes")
        self.assertEqual(refusal(self.first.heartbeat, GROUP, generation, leader), REBALANCE_IN_PROGRESS)
        self.assertEqual(self.first.join(GROUP, leader, SESSION_MS, 0, instance="stays"), (leader, generation + 1, [leader]))

    def test_offsets_stay_while_nobody_knows_what_consumers_subscribe_to(self):
        self.first.commit(GROUP, TOPIC, {0: 5})
        member_id, _, _ = self.first.join(GROUP, "", SESSION_MS, 5_000, protocol_type="consumer", metadata=b"?")
        self.assertEqual(refusal(self.second.delete_offset, GROUP, TOPIC, 0), GROUP_SUBSCRIBED_TO_TOPIC)
        self.assertEqual(self.second.committed(GROUP, TOPIC, [0]), {0: 5})
        self.first.leave(GROUP, member_id)
        self.second.delete_offset(GROUP, TOPIC, 0)
        self.assertEqual(self.second.committed(GROUP, TOPIC, [0]), {0: -1})

    def test_metadata_are_as_long_as_java_counts_them(self):
        for character, most in ("x", 4096), ("é", 4096), ("€", 4096), ("𝄞", 2048):
            with self.subTest(character):
                self.first.commit(GROUP, TOPIC, {0: 5}, metadata=most * character)
                self.assertEqual(refusal(self.first.commit, GROUP, TOPIC, {0: 6}, metadata=(most + 1) * character), OFFSET_METADATA_TOO_LARGE)
        self.assertEqual(self.first.committed(GROUP, TOPIC, [0]), {0: 5})


if __name__ == "__main__":
    unittest.main()
