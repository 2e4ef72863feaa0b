"""The harness's switch BRAID_QUIET_TOPICS gives a broker and a cluster their topics, records, groups and ACLs."""

import unittest
from unittest import mock

from authorization.access_calls import AUTHORIZER, acl_filter
from braid_compat.protocol.errors import values_of
from harness import quiet_topics
from harness.broker import Broker, eventually
from harness.cluster import Cluster
from harness.partition_sweeps import all_metadata, end_offsets, leaders
from harness.schema_client import call
from harness.wire import Client

COUNT = 20
NAMES = {f"{quiet_topics.PREFIX}{number:06}" for number in range(COUNT)}
SETTINGS = AUTHORIZER | {"super.users": "User:ANONYMOUS"}


class QuietTopics(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch.object(quiet_topics, "COUNT", COUNT))

    def assert_has_neighbours(self, ports):
        clients = {node_id: self.enterContext(Client(port)) for node_id, port in ports.items()}

        def written_topics():
            led = leaders(all_metadata(clients[1]), NAMES)
            return {name for node_id, client in clients.items() for (name, _), result in end_offsets(client, led.get(node_id, {})).items() if result == (0, 1)}

        def groups():
            return {name for client in clients.values() for name in values_of(call(client, "list_groups", 4, {}), "group_id")}

        eventually(lambda: written_topics() == NAMES, "a record in each topic")
        eventually(lambda: groups() == NAMES, "a group for each topic")
        self.assertEqual(set(values_of(call(clients[1], "describe_acls", 3, acl_filter()), "resource_name")), NAMES)

    def test_a_broker(self):
        with Broker(SETTINGS) as broker:
            self.assert_has_neighbours({1: broker.port})

    def test_a_cluster(self):
        with Cluster(2, SETTINGS) as cluster:
            self.assert_has_neighbours({broker.id: broker.port for broker in cluster.brokers.values()})
            self.assertRegex(quiet_topics.describe_lane(cluster.brokers[1].http_get("/metrics?detail=summary")), r"had \d+ turns .* took \d+ ms")


if __name__ == "__main__":
    unittest.main()
