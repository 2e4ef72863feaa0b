"""ACLs, quotas and credentials in a cluster whose brokers authenticate each other."""

import unittest

from access_calls import TOPIC_DENIED, acl, acl_filter, errors_in, new_topic, produce_body, quota, require, secured
from administration_steps import credential
from braid_compat.strict.odd_batches import batch
from harness.broker import eventually
from harness.cluster import Cluster
from user_client import UserClient


class Propagation(unittest.TestCase):
    def test_a_change_on_one_broker_reaches_a_running_and_a_new_one(self):
        listeners = {"listeners": "PLAINTEXT://127.0.0.1:{port}", "advertised.listeners": None, "super.users": "User:admin"}
        cluster = self.enterContext(Cluster(2, secured(["ann"]) | listeners))
        admin = self.enterContext(UserClient(cluster.brokers[1].port, "admin"))
        require(admin, "create_topics", 7, topics=[new_topic("t") | {"replication_factor": 2}])
        require(admin, "alter_client_quotas", 1, entries=[quota({"user": "ann"}, producer_byte_rate=1)])
        require(admin, "alter_user_scram_credentials", 0, upsertions=[credential("sam")])
        require(admin, "create_acls", 3, creations=[acl("ann", "Write Topic", "t"), acl("ann", "Describe Cluster")])
        cluster.add_broker()

        def responses(api, version, **fields):
            for broker in cluster.brokers.values():
                with UserClient(broker.port, "ann") as ann:
                    yield ann.call(api, version, **fields)

        def topic_errors():
            return [errors_in(response) for response in responses("metadata", 9, topics=[{"name": "t"}])]

        eventually(lambda: topic_errors() == [set()] * 3, "the ACL on every broker")
        self.assertEqual([response["results"][0]["user"] for response in responses("describe_user_scram_credentials", 0)], ["sam"] * 3)
        self.assertTrue(all(response["throttle_time_ms"] for response in responses("produce", 9, **produce_body("t", batch()))))
        require(admin, "delete_acls", 3, filters=[acl_filter()])
        eventually(lambda: topic_errors() == [{TOPIC_DENIED}] * 3, "the removal on every broker")


if __name__ == "__main__":
    unittest.main()
