"""Placement, reassignment and elections through the admin APIs, and what metrics and the explorer show of them."""

import collections
import json
import re
import struct
import unittest

from harness.cluster import Cluster
from harness.cluster_admin import BROKER, PREFERRED, TOPIC, UNCLEAN, Admin
from harness.records_on_the_wire import record_batch
from harness.server_process import wait_until

UNKNOWN_TOPIC, LEADER_NOT_AVAILABLE, NOT_LEADER, TOPIC_EXISTS, INVALID_FACTOR, INVALID_ASSIGNMENT, INVALID_CONFIG, INVALID_REQUEST = 3, 5, 6, 36, 38, 39, 40, 42
LISTENER_NOT_FOUND, PREFERRED_NOT_AVAILABLE, NONE_ELIGIBLE, NOT_NEEDED, NO_REASSIGNMENT, NOT_REGISTERED = 72, 80, 83, 84, 85, 102
REPLICA_NOT_AVAILABLE = 9
MODES = ("sync", "async", "majority")
OFFSETS = "__consumer_offsets"
# No lease expires on a slow machine: these tests stop their brokers gracefully.
SETTINGS = {"broker.session.timeout.ms": 60_000, "offsets.topic.num.partitions": 6}


def tagged_batch(tag, value):
    return record_batch(1, value, headers=[("kind", tag)])


class OperationsCase(unittest.TestCase):
    def at(self, node_id):
        return Admin(self.cluster.brokers[node_id].port)

    def running(self):
        return [node_id for node_id, broker in self.cluster.brokers.items() if broker.running]

    def await_state(self, topic, **expected):
        """Waits until every broker shows these Metadata fields for the first partition."""
        def shows(node_id):
            return any(expected.items() <= {**first, "isr_nodes": set(first["isr_nodes"])}.items() for first in self.at(node_id).partitions(topic)[:1])
        wait_until(lambda: all(map(shows, self.running())), f"{topic} to have {expected}")

    def create(self, topic, replicas, configs=None):
        self.assertEqual(self.at(replicas[0]).create(topic, on=[replicas], configs=configs), 0)
        self.await_state(topic, leader_id=replicas[0])

    def write(self, leader, topic, value=b"value"):
        wait_until(lambda: self.at(leader).produce(topic, batch=record_batch(value=value)), f"broker {leader} to accept a write")

    def read(self, leader, topic, end):
        wait_until(lambda: self.at(leader).fetch(topic)["high_watermark"] == end, f"{topic} to end at {end} on broker {leader}")
        return self.at(leader).fetch(topic)["records"]

    def metric(self, suffix):
        """The sum over the running brokers."""
        pages = "".join(self.cluster.brokers[node_id].http_get("/metrics") for node_id in self.running())
        values = re.findall(rf"^\w*{re.escape(suffix)} (\S+)$", pages, re.M)
        self.assertTrue(values, suffix)
        return sum(map(float, values))

    def api(self, node_id, path):
        return json.loads(self.cluster.brokers[node_id].http_get("/api/v1/" + path))

    def commit(self, group, topic, offsets):
        """Returns the coordinator."""
        def coordinator():
            return self.at(self.running()[0]).call("find_coordinator", 3, key=group)["node_id"]

        def accepted(node_id):
            topics = [{"name": topic, "partitions": [{"partition_index": index, "committed_offset": offset} for index, offset in enumerate(offsets)]}]
            return node_id > 0 and not self.at(node_id).call("offset_commit", 8, group_id=group, topics=topics)["topics"][0]["partitions"][0]["error_code"]
        wait_until(lambda: accepted(coordinator()), "the offsets to be committed")
        return coordinator()


class HealthyCluster(OperationsCase):
    """Brokers 1 and 2 are in rack a, and 3 and 4 in rack b. Only broker 4 has a second listener."""

    @classmethod
    def setUpClass(cls):
        own = {node_id: {"broker.rack": rack} for node_id, rack in enumerate("aabb", 1)}
        own[4] |= {"listeners": "PLAINTEXT://127.0.0.1:{port},EXTRA://127.0.0.1:{internal_port}",
                   "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,EXTRA:PLAINTEXT"}
        cls.cluster = cls.enterClassContext(Cluster(4, {**SETTINGS, "default.replication.factor": 2}, own))

    def test_every_broker_describes_the_same_cluster(self):
        self.create("described", [3, 1])
        expected = [(broker.id, broker.port, broker.settings["broker.rack"]) for broker in self.cluster.brokers.values()]
        for admin in map(self.at, self.running()):
            for response, key in ((admin.metadata(), "node_id"), (admin.call("describe_cluster", 2), "broker_id")):
                self.assertEqual([(broker[key], broker["port"], broker["rack"]) for broker in response["brokers"]], expected)
                self.assertEqual({response["controller_id"], admin.controller()}, {self.cluster.controller()})
            partition, = admin.call("describe_topic_partitions", 0, topics=[{"name": "described"}])["topics"][0]["partitions"]
            self.assertEqual((partition["leader_id"], partition["replica_nodes"], partition["isr_nodes"]), (3, [3, 1], [3, 1]))
        self.assertEqual([node_id for node_id in self.running() if self.at(node_id).stored("described")], [1, 3])
        self.assertEqual((self.metric("activecontrollercount"), self.metric("activebrokercount")), (1, 4))
        self.assertEqual(self.metric("leadercount"), self.metric("globalpartitioncount"))

    def test_clients_see_only_the_brokers_that_have_their_listener(self):
        self.create("elsewhere", [1, 4])
        response = Admin(self.cluster.brokers[4].internal_port).metadata(["elsewhere"])
        self.assertEqual(([broker["port"] for broker in response["brokers"]], response["controller_id"]), ([self.cluster.brokers[4].internal_port], 4))
        partition, = response["topics"][0]["partitions"]
        self.assertEqual((partition["error_code"], partition["leader_id"], partition["offline_replicas"]), (LISTENER_NOT_FOUND, -1, [1]))

    def test_new_partitions_are_spread_over_brokers_and_racks(self):
        self.assertEqual((self.at(1).create("spread", 8), self.at(2).grow("spread", 16)), (0, 0))
        partitions = self.at(2).partitions("spread")
        self.assertEqual(collections.Counter(partition["leader_id"] for partition in partitions), dict.fromkeys((1, 2, 3, 4), 4))
        self.assertEqual([sorted(replica > 2 for replica in partition["replica_nodes"]) for partition in partitions], [[False, True]] * 16)
        self.assertEqual(self.at(3).grow("spread", 17, [[2, 1]]), 0)
        self.assertEqual(self.at(3).partitions("spread")[16]["replica_nodes"], [2, 1])

    def test_each_admin_request_sees_the_previous_one_whichever_broker_served_it(self):
        for _ in range(3):
            errors = [self.at(1).create("passed"), self.at(2).create("passed"), self.at(3).configure(TOPIC, "passed", {"retention.ms": 5}),
                      self.at(4).delete("passed"), self.at(2).grow("passed", 2)]
            self.assertEqual(errors, [0, TOPIC_EXISTS, 0, 0, UNKNOWN_TOPIC])

    def test_invalid_assignments_change_nothing(self):
        admin = self.at(2)
        self.create("valid", [1, 2])
        for replicas in ([], [1, 1], [1, 9], [-1, 2]):
            errors = admin.create("invalid", on=[replicas]), admin.grow("valid", 2, [replicas]), admin.reassign("valid", replicas)
            self.assertEqual(errors, (INVALID_ASSIGNMENT,) * 3, replicas)
        self.assertEqual((admin.create("invalid", on=[[1], [2, 3]]), admin.grow("valid", 2, [[3]])), (INVALID_ASSIGNMENT,) * 2)
        self.assertEqual((admin.create("invalid", 1, 5), admin.create("invalid", 1, 0), admin.reassign("valid", [1], resize=False)), (INVALID_FACTOR,) * 3)
        self.assertEqual((admin.reassign("valid", None), admin.reassign("valid", [1], index=1)), (NO_REASSIGNMENT, UNKNOWN_TOPIC))
        self.assertEqual(([partition["replica_nodes"] for partition in admin.partitions("valid")], admin.partitions("invalid")), ([[1, 2]], []))

    def test_a_broker_config_applies_to_that_broker_alone(self):
        self.assertEqual(self.at(1).configure(BROKER, 2, {"message.max.bytes": 10}), INVALID_REQUEST)
        self.assertEqual(self.at(2).configure(BROKER, 2, {"message.max.bytes": 10}), 0)
        self.addCleanup(self.at(2).configure, BROKER, 2, {"message.max.bytes": None})
        self.create("unlimited", [1, 2])
        self.create("limited", [2, 1])
        self.write(1, "unlimited")
        self.assertFalse(self.at(2).produce("limited"))

    def test_records_survive_moves_and_changes_of_the_replication_factor(self):
        for mode in MODES:
            topic = f"moved-{mode}"
            self.create(topic, [1], {"replication.mode": mode, "min.insync.replicas": 2})
            leader = 1
            for written, target in enumerate(([1, 2, 3], [4, 3], [2, 1], [3]), 1):
                self.write(leader, topic)
                before = self.read(leader, topic, written)
                self.assertEqual(self.at(written).reassign(topic, target), 0)
                self.await_state(topic, replica_nodes=target, isr_nodes=set(target), leader_id=target[0])
                wait_until(lambda: not self.at(1).reassignments(), "the move to complete")
                leader = target[0]
                self.assertEqual(self.read(leader, topic, written), before)
                self.assertEqual({node_id for node_id in self.running() if self.at(node_id).stored(topic)}, set(target))

    def start_throttled_move(self, side, throttled):
        """Starts to move 8 MB from broker 1 to broker 2 at one byte a second."""
        topic, batch = f"throttled-{side}", record_batch(value=bytes(100_000))
        self.create(topic, [1], {f"{side}.replication.throttled.replicas": f"0:{throttled}"})
        for _ in range(80):
            wait_until(lambda: self.at(1).produce(topic, batch=batch), "a write")
        self.assertEqual(self.at(throttled).configure(BROKER, throttled, {f"{side}.replication.throttled.rate": 1}), 0)
        self.assertEqual(self.at(3).reassign(topic, [2]), 0)
        # A move of the same size that starts later, without a throttle, overtakes it.
        self.create(f"free-{side}", [1])
        for _ in range(80):
            wait_until(lambda: self.at(1).produce(f"free-{side}", batch=batch), "a write")
        self.assertEqual(self.at(3).reassign(f"free-{side}", [2]), 0)
        self.await_state(f"free-{side}", replica_nodes=[2])
        self.assertEqual(self.at(4).reassignments(), {topic: [{"partition_index": 0, "replicas": [2, 1], "adding_replicas": [2], "removing_replicas": [1]}]})
        return topic

    def test_a_throttled_move_can_be_cancelled(self):
        topic = self.start_throttled_move("leader", 1)
        self.assertEqual((self.metric("reassigningpartitions"), self.metric("underreplicatedpartitions")), (1, 0))
        moving, = self.api(1, "replicas?only=reassigning")["items"]
        self.assertEqual([(replica["adding"], replica["removing"], replica["in_sync"]) for replica in moving["replicas"]],
                         [(True, False, False), (False, True, True)])
        self.assertEqual(self.at(2).reassign(topic, None), 0)
        self.await_state(topic, replica_nodes=[1], leader_id=1)
        self.assertEqual((self.at(2).stored(topic), self.at(2).reassignments()), ({}, {}))
        self.read(1, topic, 80)

    def test_a_throttled_move_completes_when_the_throttle_is_removed(self):
        topic = self.start_throttled_move("follower", 2)
        wait_until(lambda: self.metric("maxlag") > 0, "the follower to report its lag")
        self.assertGreater(self.at(2).stored(topic)[0]["offset_lag"], 0)
        self.assertEqual(self.at(2).configure(BROKER, 2, {"follower.replication.throttled.rate": None}), 0)
        self.await_state(topic, replica_nodes=[2], leader_id=2)
        self.read(2, topic, 80)
        for name in ("replicationbytesin", "replicationbytesout", "reassignmentbytesin", "reassignmentbytesout"):
            self.assertGreater(self.metric(name + "_total"), 16_000_000, name)

    def test_a_preferred_election_responds_once_the_first_replica_leads(self):
        admin = self.at(4)
        for mode in MODES:
            topic = f"preferred-{mode}"
            self.create(topic, [1, 2, 3], {"replication.mode": mode})
            self.write(1, topic)
            self.assertEqual((admin.elect(PREFERRED, topic), admin.elect(UNCLEAN, topic)), (NOT_NEEDED, NOT_NEEDED))
            self.assertEqual((admin.reassign(topic, [3, 2, 1]), admin.elect(PREFERRED, topic), admin.partitions(topic)[0]["leader_id"]), (0, 0, 3))
            self.read(3, topic, 1)
            self.assertEqual(admin.reassign(topic, [2, 3, 1]), 0)
        results = admin.call("elect_leaders", 2, topic_partitions=None)["replica_election_results"]
        elected = {each["topic"]: partition["error_code"] for each in results for partition in each["partition_result"]}
        self.assertEqual(elected, {f"preferred-{mode}": 0 for mode in MODES})

    def test_a_view_moves_with_its_source(self):
        self.create("source", [1], {"tag.header": "kind"})
        view = {"view.source": "source", "view.tags": "red"}
        self.assertEqual((self.at(2).create("view", on=[[2]], configs=view), self.at(2).create("view", configs=view)), (INVALID_ASSIGNMENT, 0))
        self.write(1, "source", b"untagged")
        self.assertTrue(self.at(1).produce("source", batch=tagged_batch(b"red", b"cherry")))
        self.assertEqual(self.at(2).fetch("view")["error_code"], NOT_LEADER)
        self.assertEqual(self.at(2).reassign("view", [3]), INVALID_ASSIGNMENT)
        for leader in (1, 3, 1):
            self.assertEqual(self.at(2).reassign("source", [leader]), 0)
            self.await_state("view", leader_id=leader, replica_nodes=[leader])
            self.assertEqual(re.findall(b"cherry|untagged", self.read(leader, "view", 2)), [b"cherry"])

    def test_consumer_lag_includes_partitions_on_other_brokers(self):
        self.assertEqual(self.at(1).create("lagging", on=[[1], [2], [3], [4]]), 0)
        for index in range(4):
            wait_until(lambda index=index: self.at(index + 1).produce("lagging", [index], record_batch(10)), "a write")
        coordinator = self.commit("readers", "lagging", [1, 2, 3, 4])
        wait_until(lambda: self.metric('lag_sum{consumergroup="readers",topic="lagging"}') == 30, "the lag of all partitions")
        wait_until(lambda: [item["lag"] for item in self.api(coordinator, "offsets?group=readers")["items"]] == [9, 8, 7, 6], "the same in the explorer")
        self.assertEqual([record["partition"] for record in self.api(3, "records?topic=lagging")["items"]], [2] * 10)


class ChangingCluster(OperationsCase):
    def start(self, brokers, settings=None):
        self.cluster = self.enterContext(Cluster(brokers, {**SETTINGS, **(settings or {})}))
        return self.cluster.brokers

    def test_internal_topics_grow_and_spread_as_brokers_join_and_are_never_async(self):
        self.start(1, {"replication.mode": "async", "leader.imbalance.check.interval.seconds": 1})
        self.create("t", [1])
        self.commit("early", "t", [0x0123456789])
        for _ in range(2):
            self.cluster.add_broker({"replication.mode": "majority"})
        wait_until(lambda: [(each["leader_id"], len(each["isr_nodes"])) for each in self.at(3).partitions(OFFSETS)] == [(1, 3), (2, 3), (3, 3)] * 2,
                   "three replicas and balanced leaders")
        self.create("later", [3, 2])  # the controller's default counts, not that of broker 3
        self.assertEqual({(item["topic"], item["mode"]) for item in self.api(3, "replicas")["items"]}, {(OFFSETS, "sync"), ("t", "async"), ("later", "async")})
        self.assertEqual(self.at(2).configure(TOPIC, OFFSETS, {"replication.mode": "async"}), INVALID_CONFIG)
        wait_until(lambda: any(struct.pack(">q", 0x0123456789) in (self.at(index % 3 + 1).fetch(OFFSETS, index)["records"] or b"") for index in range(6)),
                   "the early commit")

    def test_an_unclean_election_needs_a_request_or_the_setting(self):
        brokers, admin = self.start(3), self.at(3)
        topics = ("requested", "configured")
        for topic in topics:
            self.create(topic, [1, 2])
            self.write(1, topic)
        brokers[2].stop()
        for topic in topics:
            self.write(1, topic, b"lost")
        brokers[1].stop()
        self.await_state("requested", leader_id=-1, error_code=LEADER_NOT_AVAILABLE, offline_replicas=[1, 2])
        self.assertEqual((admin.elect(UNCLEAN, "requested"), admin.elect(PREFERRED, "requested")), (NONE_ELIGIBLE, PREFERRED_NOT_AVAILABLE))
        brokers[2].start()
        wait_until(lambda: self.metric("offlinepartitionscount") == 2, "both partitions to stay offline")
        self.assertEqual((admin.elect(UNCLEAN, "requested"), [admin.partitions(topic)[0]["leader_id"] for topic in topics]), (0, [2, -1]))
        self.assertEqual(admin.configure(TOPIC, "configured", {"unclean.leader.election.enable": "true"}), 0)
        self.await_state("configured", leader_id=2)
        self.assertEqual(self.metric("uncleanleaderelections_total"), 2)
        self.assertIn("topic=requested partition=0 offset=1", brokers[2].logged("unclean leader election")[0])
        brokers[1].start()
        self.await_state("requested", isr_nodes={1, 2})
        self.assertEqual(admin.elect(PREFERRED, "requested"), 0)
        self.assertNotIn(b"lost", self.read(1, "requested", 1))

    def test_a_stopped_broker_is_reported_and_can_be_unregistered_and_return(self):
        brokers, admin = self.start(2), self.at(1)
        self.create("t", [1, 2], {"min.insync.replicas": 2})
        self.write(1, "t")

        def unregister():
            return admin.call("unregister_broker", 0, broker_id=2)["error_code"]

        def fenced():
            return [broker["is_fenced"] for broker in admin.call("describe_cluster", 2, include_fenced_brokers=True)["brokers"]]
        self.assertEqual(unregister(), INVALID_REQUEST)
        brokers[2].stop()
        self.await_state("t", isr_nodes={1}, offline_replicas=[2])
        for version, expected in ((0, (REPLICA_NOT_AVAILABLE, [1])), (1, (0, [1, 2]))):
            partition, = admin.call("metadata", version, topics=[{"name": "t"}])["topics"][0]["partitions"]
            self.assertEqual((partition["error_code"], partition["replica_nodes"]), expected)
        self.assertEqual((fenced(), len(admin.metadata()["brokers"])), ([False, True], 1))
        for name in ("fencedbrokercount", "underreplicatedpartitions", "underminisrpartitioncount", "isrshrinks_total"):
            wait_until(lambda name=name: self.metric(name) == 1, name)
        self.assertEqual([(each["state"], each["leaders"], each["replicas"]) for each in self.api(1, "brokers")["items"]], [("active", 1, 1), ("fenced", 0, 1)])
        self.assertEqual(admin.create("dead", on=[[2]]), INVALID_ASSIGNMENT)
        self.assertEqual((unregister(), unregister(), fenced(), admin.create("wide", 1, 2)), (0, NOT_REGISTERED, [False], INVALID_FACTOR))
        brokers[2].start()
        self.await_state("t", isr_nodes={1, 2})
        self.assertEqual(self.metric("isrexpands_total"), 1)


if __name__ == "__main__":
    unittest.main()
