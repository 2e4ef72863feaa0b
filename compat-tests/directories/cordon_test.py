"""cordoned.log.dirs keeps new replicas away from a broker, with the errors of Kafka 4.4."""

import unittest

import two_directories
from harness import log_dirs
from harness.broker import eventually
from harness.cluster import Cluster
from harness.cluster_admin import BROKER, Admin

KEY = "cordoned.log.dirs"
UNKNOWN_TOPIC, INVALID_FACTOR, INVALID_ASSIGNMENT, INVALID_REQUEST = 3, 38, 39, 42


def auto_create(admin, name):
    return admin.call("metadata", 12, topics=[{"name": name}], allow_auto_topic_creation=True)["topics"][0]["error_code"]


def brokers_of(admin, name):
    return {node for each in eventually(lambda: admin.partitions(name), f"the topic {name}") for node in each["replica_nodes"]}


class SingleBroker(two_directories.TwoDirectories):
    def test_nothing_but_internal_topics_is_created_while_all_directories_are_cordoned(self):
        self.start_with_records()
        for value in ("*", log_dirs.joined([self.second, self.first])):
            self.assertEqual(self.admin.configure(BROKER, 1, {KEY: value}), 0)
            self.assertEqual([self.admin.create("u"), self.admin.grow("t", 3)], [INVALID_FACTOR] * 2)
            self.assertEqual([self.admin.create("u", on=[[1]]), self.admin.grow("t", 3, [[1]])], [INVALID_ASSIGNMENT] * 2)
            self.assertEqual(auto_create(self.admin, "u"), UNKNOWN_TOPIC)
            self.assertEqual(log_dirs.begin_move(self.port, ("t", 0), self.second), INVALID_ASSIGNMENT)
        self.assertEqual(self.write("new"), {0, 1})
        self.assertEqual(self.session.committed("group", "t"), -1)
        self.assertEqual(self.admin.configure(BROKER, 1, {KEY: None}), 0)
        self.assertEqual(self.admin.create("u"), 0)

    def test_an_alteration_is_validated_and_a_stale_value_only_gets_a_warning(self):
        self.start()
        for value in ("/elsewhere", f"{self.second},/elsewhere", f"*,{self.second}", f"{self.second},"):
            self.assertEqual(self.admin.configure(BROKER, 1, {KEY: value}), INVALID_REQUEST, value)
        self.assertEqual(self.admin.configure(BROKER, "", {KEY: "*"}), INVALID_REQUEST)
        self.assertEqual(self.admin.configure(BROKER, 1, {KEY: self.second}), 0)
        self.assertNotIn(f"{KEY} is invalid", self.broker.log())
        self.stop()
        self.start(self.first)
        self.assertIn(str(self.second), self.broker.logged(f"{KEY} is invalid")[0])
        self.assertEqual(self.admin.configure(BROKER, 1, {"log.cleaner.backoff.ms": 1000}), 0)
        self.assertEqual(self.admin.create("t"), 0)


class ThreeBrokers(unittest.TestCase):
    def test_a_cordoned_broker_gets_no_replicas_and_can_be_drained(self):
        with Cluster(3, {"default.replication.factor": 2, "num.partitions": 6, "offsets.topic.num.partitions": 3}, {3: {KEY: "*"}}) as cluster:
            admin, third = Admin(cluster.brokers[1].port), Admin(cluster.brokers[3].port)

            def validate(replicas):
                topic = {"name": "probe", "num_partitions": 1, "replication_factor": replicas}
                return admin.call("create_topics", 7, topics=[topic], validate_only=True)["topics"][0]["error_code"]

            eventually(lambda: len(admin.metadata()["brokers"]) == 3 and validate(3) == INVALID_FACTOR, "the static value to be known")
            self.assertEqual(third.configure(BROKER, 3, {KEY: ""}), 0)
            self.assertEqual(admin.create("old", on=[[3, 1]]), 0)
            self.assertEqual(third.configure(BROKER, 3, {KEY: cluster.brokers[3].directory}), 0)

            self.assertEqual([admin.create("new"), admin.grow("new", 12), admin.create("wide", 1, 3)], [0, 0, INVALID_FACTOR])
            auto_create(admin, "automatic")
            admin.call("find_coordinator", 2, key="group")
            for name in ("new", "automatic", "__consumer_offsets"):
                self.assertEqual(brokers_of(admin, name), {1, 2}, name)
            refused = [admin.create("manual", on=[[1, 3]]), admin.grow("old", 2, [[1, 3]]), admin.reassign("new", [1, 3])]
            self.assertEqual(refused, [INVALID_ASSIGNMENT] * 3)
            self.assertEqual(admin.reassign("old", [2, 1]), 0)
            eventually(lambda: not log_dirs.replicas(third.port), "broker 3 to be empty")

            self.assertEqual(third.configure(BROKER, 3, {KEY: ""}), 0)
            eventually(lambda: brokers_of(admin, "__consumer_offsets") == {1, 2, 3}, "the internal topic to gain its third replica")


if __name__ == "__main__":
    unittest.main()
