"""The routing client on three brokers whose leaders and coordinators move."""

import contextlib
import socket
import threading
import unittest

from braid_compat.client.connection import Unanswered
from braid_compat.client.discovery import discover
from braid_compat.client.guard import Guard
from braid_compat.client.routing import GROUP_KEY, HOME, Client, Undecodable
from braid_compat.client.security import Security
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.errors import codes_in
from harness.cluster import Cluster
from harness.cluster_admin import ONE_RECORD, Admin
from harness.cluster_calls import await_isr, first_partition, live_brokers
from harness.schema_client import routing_client
from harness.server_process import HOST, TIMEOUT_SECONDS, wait_until
from harness.wire import frame

OFFSETS = "__consumer_offsets"
# With three replicas, the controller would at once add back the one that a test moves away.
SETTINGS = {"offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 2}


def produce(client, topic, indexes, **options):
    """The error code and the offset of each partition."""
    data = [{"name": topic, "partition_data": [{"index": index, "records": ONE_RECORD} for index in indexes]}]
    response = client.call("produce", {"acks": -1, "timeout_ms": 30_000, "topic_data": data}, **options)
    return {index: (each["error_code"], each["base_offset"]) for (_, index), each in partitions_of("produce", response).items()}


def commit(client, group, topic, offset, **options):
    return codes_in(client.call("offset_commit", {"group_id": group, "topics": [{"name": topic, "partitions": [{"committed_offset": offset}]}]}, **options))


class ThreeBrokers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3, SETTINGS))
        cls.first = cls.cluster.brokers[1]
        wait_until(lambda: len(live_brokers(cls.first)) == 3, "all brokers")
        cls.discovered = discover([(HOST, cls.first.port)], Security(), TIMEOUT_SECONDS)

    def guarded_client(self):
        return self.enterContext(contextlib.closing(Client(self.discovered, Guard(self.discovered.prefix, False), 1)))

    def create(self, name, *replicas):
        self.assertEqual(Admin(self.first.port).create(topic := self.discovered.prefix + name, on=replicas), 0)
        return topic

    def move(self, topic, *replicas):
        """Moves partition 0 away from its leader."""
        self.assertEqual(Admin(self.first.port).reassign(topic, replicas), 0)
        await_isr(self.first, topic, replicas)
        for broker in self.cluster.brokers.values():
            wait_until(lambda broker=broker: first_partition(broker, topic)["leader_id"] in replicas, "the new leader")

    def test_only_the_partition_whose_leader_has_moved_is_repeated(self):
        for version in (9, 13):  # by name and by id
            with self.subTest(version):
                client, topic = self.guarded_client(), self.create(f"moves-{version}", [2], [2], [3])
                client.versions["produce"] = version
                self.assertEqual(produce(client, topic, range(3)), dict.fromkeys(range(3), (0, 0)))
                self.move(topic, 1)
                before = client.retries
                self.assertEqual(produce(client, topic, range(3)), dict.fromkeys(range(3), (0, 1)))
                self.assertGreater(client.retries, before)

    def test_a_coordinator_that_has_moved_is_found(self):
        client, topic, group = self.guarded_client(), self.create("committed", [1]), self.discovered.prefix + "group"
        self.assertEqual(commit(client, group, topic, 1), {0})
        others = sorted({1, 2, 3} - {client.coordinator(GROUP_KEY, group)})
        self.move(OFFSETS, *others)
        self.assertEqual(commit(client, group, topic, 2), {0})
        self.assertIn(client.coordinator(GROUP_KEY, group), others)

    def test_a_lookup_does_not_take_the_response_to_a_pending_request(self):
        client, topic = self.guarded_client(), self.create("pending", [2])
        pending = client.send("list_groups", {}, HOME)
        self.assertEqual(client.topic(topic).leaders, {0: 2})
        self.assertIn("groups", client.receive(pending))

    def test_an_undiscovered_client_follows_brokers_that_are_added_stop_and_restart(self):
        added = self.cluster.add_broker()
        self.addCleanup(self.cluster.start_brokers)
        client = self.enterContext(contextlib.closing(routing_client([self.first.port])))
        client.versions = {"produce": 9, "list_groups": 4}
        wait_until(lambda: added.id in live_brokers(self.first), "the new broker")
        topic = self.create("restarts", [added.id, 2])
        self.assertEqual(produce(client, topic, [0]), {0: (0, 0)})
        self.assertEqual(client.locate((topic, 0)), added.id)

        added.stop()
        self.assertRaises(Unanswered, produce, client, topic, [0])
        self.assertEqual(produce(client, topic, [0], resend=True), {0: (0, 1)})
        self.assertEqual(client.locate((topic, 0)), 2)

        added.start()
        self.move(topic, added.id)
        self.assertEqual(produce(client, topic, [0]), {0: (0, 2)})
        self.assertEqual(len(client.send("list_groups", {}).connections), 4)


class LostResponses(unittest.TestCase):
    def server(self, *replies):
        """Reads one request on each connection, sends the next reply, and closes. Returns its port."""
        def serve():
            for reply in replies:
                with listener.accept()[0] as connection, connection.makefile("rb") as stream:
                    self.requests.append(stream.read(int.from_bytes(stream.read(4))))
                    connection.sendall(reply and frame(self.requests[-1][4:8] + reply))

        listener = self.enterContext(socket.create_server((HOST, 0)))
        threading.Thread(target=serve, daemon=True).start()
        return listener.getsockname()[1]

    def heartbeat(self, ports, **options):
        with contextlib.closing(routing_client(ports)) as client:
            client.versions["heartbeat"] = 0
            return client.call("heartbeat", {}, HOME, **options)

    def setUp(self):
        self.requests = []

    def test_a_request_is_not_resent_by_default(self):
        self.assertRaisesRegex(Unanswered, "closed", self.heartbeat, [self.server(b"", bytes(2))])
        self.assertEqual(len(self.requests), 1)

    def test_a_request_is_resent_to_the_next_address_on_demand(self):
        self.assertEqual(self.heartbeat([self.server(b""), self.server(bytes(2))], resend=True), {"error_code": 0})
        self.assertEqual(len(self.requests), 2)

    def test_an_undecodable_response_is_not_hidden_by_a_resend(self):
        self.assertRaises(Undecodable, self.heartbeat, [self.server(b"\0", bytes(2))], resend=True)


if __name__ == "__main__":
    unittest.main()
