"""A broker that is killed at each step of a group's life: what was answered stands, what is gone stays gone, and members go on.

As in Kafka, a generation is written down with its assignment or when it has no members; what was before is forgotten.
"""

import contextlib
import tempfile
import unittest

from harness.broker import Broker, eventually
from harness.group_calls import (
    COORDINATOR_LOAD_IN_PROGRESS,
    GROUP_ID_NOT_FOUND,
    ILLEGAL_GENERATION,
    MEMBER_ID_REQUIRED,
    REBALANCE_IN_PROGRESS,
    UNKNOWN_MEMBER_ID,
    GroupClient,
    refusal,
)
from harness.records_on_the_wire import create_topic

GROUP, TOPIC = "g", "t"
TIMEOUTS_MS = 60_000, 60_000  # of sessions and rebalances: none passes


def settle(client, member_id=""):
    """Joins alone and takes everything: member id and generation."""
    member_id, generation, _ = client.join(GROUP, member_id, *TIMEOUTS_MS)
    client.sync(GROUP, generation, member_id, {member_id: b"all"})
    return member_id, generation


class KilledWhen(unittest.TestCase):
    def setUp(self):
        self.directory = tempfile.TemporaryDirectory(prefix="braid-")
        self.addCleanup(self.directory.cleanup)
        self.is_new = True

    @contextlib.contextmanager
    def client(self):
        """Of a broker that has loaded its groups, and is killed in the end."""
        settings = {"log.dirs": self.directory.name, "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1"}
        with Broker(settings) as broker, GroupClient(broker.port) as client:
            if self.is_new:
                create_topic(broker.port, TOPIC, 2)
            self.is_new = False
            client.find_coordinator(GROUP)
            eventually(lambda: refusal(client.committed, GROUP, TOPIC, [0]) != COORDINATOR_LOAD_IN_PROGRESS, "groups to be loaded")
            yield client

    def assert_goes_on(self, client, member_id, generation):
        """The member is one of this generation, and gets into the next."""
        client.heartbeat(GROUP, generation, member_id)
        client.commit(GROUP, TOPIC, {1: generation}, generation, member_id)
        self.assertEqual(settle(client, member_id), (member_id, generation + 1))
        client.commit(GROUP, TOPIC, {1: generation + 1}, generation + 1, member_id)
        self.assertEqual(client.committed(GROUP, TOPIC, [1]), {1: generation + 1})

    def test_a_member_was_told_its_id(self):
        with self.client() as client:
            client.send_join(GROUP, "", *TIMEOUTS_MS)
            told = client.take_join()
            self.assertEqual(told.error, MEMBER_ID_REQUIRED)
        with self.client() as client:
            self.assertEqual(refusal(client.join, GROUP, told.member_id, *TIMEOUTS_MS), UNKNOWN_MEMBER_ID)
            self.assert_goes_on(client, *settle(client))

    def test_a_member_waits_for_others(self):
        with self.client() as client, GroupClient(client.socket.getpeername()[1]) as other:
            member_id, generation = settle(client)
            other.send_join(GROUP, "", *TIMEOUTS_MS)
            waiting_id = other.take_join().member_id
            other.send_join(GROUP, waiting_id, *TIMEOUTS_MS)
            eventually(lambda: refusal(client.heartbeat, GROUP, generation, member_id) == REBALANCE_IN_PROGRESS, "the other to wait")
        with self.client() as client:
            self.assertEqual(refusal(client.join, GROUP, waiting_id, *TIMEOUTS_MS), UNKNOWN_MEMBER_ID)
            self.assert_goes_on(client, member_id, generation)

    def test_members_have_joined_and_not_synced(self):
        with self.client() as client:
            member_id, generation = settle(client)
            self.assertEqual(client.join(GROUP, member_id, *TIMEOUTS_MS), (member_id, generation + 1, [member_id]))
        with self.client() as client:
            self.assertEqual(refusal(client.heartbeat, GROUP, generation + 1, member_id), ILLEGAL_GENERATION)
            self.assert_goes_on(client, member_id, generation)

    def test_a_member_was_given_its_part_and_has_committed(self):
        with self.client() as client:
            member_id, generation = settle(client)
            client.commit(GROUP, TOPIC, {0: 5}, generation, member_id)
        with self.client() as client:
            self.assertEqual(client.committed(GROUP, TOPIC, [0, 1]), {0: 5, 1: -1})
            self.assertEqual(client.sync(GROUP, generation, member_id, {}), b"all")
            self.assert_goes_on(client, member_id, generation)

    def test_the_last_member_has_left(self):
        with self.client() as client:
            member_id, generation = settle(client)
            client.leave(GROUP, member_id)
        with self.client() as client:
            self.assertEqual(refusal(client.heartbeat, GROUP, generation, member_id), UNKNOWN_MEMBER_ID)
            another = settle(client)
            self.assertEqual(another[1], generation + 2, "that without members is one")
            self.assert_goes_on(client, *another)

    def test_an_offset_was_deleted(self):
        with self.client() as client:
            client.commit(GROUP, TOPIC, {0: 5, 1: 6})
            client.delete_offset(GROUP, TOPIC, 0)
        with self.client() as client:
            self.assertEqual(client.committed(GROUP, TOPIC, [0, 1]), {0: -1, 1: 6})

    def test_the_group_was_deleted(self):
        with self.client() as client:
            member_id, generation = settle(client)
            client.commit(GROUP, TOPIC, {0: 5}, generation, member_id)
            client.leave(GROUP, member_id)
            client.delete_group(GROUP)
        with self.client() as client:
            self.assertEqual(client.committed(GROUP, TOPIC, [0]), {0: -1})
            self.assertEqual(refusal(client.delete_group, GROUP), GROUP_ID_NOT_FOUND)
            anew = settle(client)
            self.assertEqual(anew[1], 1)
            self.assert_goes_on(client, *anew)


if __name__ == "__main__":
    unittest.main()
