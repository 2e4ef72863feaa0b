"""The group coordinator moves with the leadership of its partition, and reports only what is replicated."""

import importlib.util
import logging
import logging.handlers
import unittest

from harness.cluster import Cluster
from harness.consumer_member import ConsumerMember
from harness.group_calls import GroupClient, refusal
from harness.records_on_the_wire import create_topic, delete_topic, produce
from harness.schema_client import call
from harness.server_process import wait_until
from harness.wire import Client

COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, UNSTABLE_OFFSET_COMMIT = 15, 16, 88
SETTINGS = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
            "group.consumer.assignment.interval.ms": 0, "broker.session.timeout.ms": 60_000, "log.cleaner.delete.retention.ms": 0}
LONG_MS = 600_000


def offsets_partition(broker):
    return call(broker.port, "metadata", 9, {"topics": [{"name": "__consumer_offsets"}]})["topics"][0]["partitions"][0]


def log_start(broker):
    response = call(broker.port, "list_offsets", 5, {"replica_id": -1, "topics": [{"name": "__consumer_offsets", "partitions": [{"timestamp": -2}]}]})
    return response["topics"][0]["partitions"][0]["offset"]


def fetch_offset(broker, group):
    """The stable offset of t-0, or the negated error code."""
    response = call(broker.port, "offset_fetch", 7, {"group_id": group, "topics": [{"name": "t", "partition_indexes": [0]}], "require_stable": True})
    result = response if response["error_code"] else response["topics"][0]["partitions"][0]
    return -result["error_code"] or result["committed_offset"]


class GroupCoordinator(unittest.TestCase):
    def start(self, **settings):
        self.cluster = self.enterContext(Cluster(settings={**SETTINGS, **{key.replace("_", "."): value for key, value in settings.items()}}))
        coordinator = self.coordinator()
        create_topic(coordinator.port, "t", 4)
        return coordinator

    def others(self, broker):
        return [other for other in self.cluster.brokers.values() if other is not broker and other.running]

    def coordinator(self, key_type=0):
        """Waits until all running brokers name the same one and, for groups, until it has loaded."""
        def named():
            running = self.others(None)
            ports = {call(broker.port, "find_coordinator", 3, {"key": "g", "key_type": key_type})["port"] for broker in running}
            return next((broker for broker in running if ports == {broker.port} and (key_type or fetch_offset(broker, "none") == -1)), None)

        wait_until(named, "a coordinator")
        return named()

    def test_members_and_offsets_survive_a_kill_a_hand_over_and_catching_up(self):
        first = self.start()
        self.assertEqual([fetch_offset(broker, "g") for broker in self.others(first)], [-NOT_COORDINATOR] * 2)
        owner, joiner = (ConsumerMember("modern", name, subscribed_topic_names=["t"]) for name in "ab")
        for member in (owner, joiner, owner):
            member.heartbeat(first.port)
        with GroupClient(first.port) as client:
            member_id, generation, _ = client.join("classic", "", LONG_MS, LONG_MS)
            client.sync("classic", generation, member_id, {member_id: b"all"})
            client.commit("quiet", "t", {0: 7})
        # The new topic's leader may not serve its end offset yet.
        wait_until(lambda: '"committed_offset":7' in self.others(first)[0].http_get("/api/v1/offsets?group=quiet"), "the offset on another broker")
        first.kill()

        second = self.coordinator()
        for member, expected in ((joiner, 0), (owner, 2), (joiner, 2)):
            self.assertEqual((member.heartbeat(second.port)["error_code"], member.partition_count()), (0, expected))
        with GroupClient(second.port) as client:
            for offset in range(60):
                client.commit("classic", "t", {0: offset}, generation, member_id, "m" * 1000)
        wait_until(lambda: log_start(second) > 40, "the log start to pass what the first coordinator holds")
        first.start()
        wait_until(lambda: len(offsets_partition(second)["isr_nodes"]) == 3, "the first coordinator to catch up")

        with GroupClient(second.port) as waiting:
            waiting.send_join("classic", "", LONG_MS, LONG_MS, instance="late")
            wait_until(lambda: len(call(second.port, "describe_groups", 5, {"groups": ["classic"]})["groups"][0]["members"]) == 2, "the join to wait")
            call(second.port, "elect_leaders", 2, {"topic_partitions": None})
            self.assertEqual(waiting.take_join().error, NOT_COORDINATOR)
        self.assertIs(self.coordinator(), first)
        self.assertEqual([fetch_offset(first, group) for group in ("quiet", "classic")], [7, 59])
        self.assertEqual((joiner.heartbeat(first.port)["error_code"], joiner.partition_count()), (0, 2))
        with GroupClient(first.port) as client:
            self.assertEqual(client.sync("classic", generation, member_id, {}), b"all")
        self.assertEqual(call(second.port, "list_groups", 5, {})["groups"], [])

    def test_unreplicated_commits_are_neither_reported_nor_a_reason_to_trim(self):
        leader = self.start(offsets_commit_timeout_ms=20, replica_lag_time_max_ms=LONG_MS)
        with GroupClient(leader.port) as client:
            refusal(client.commit, "g", "t", {0: 1})
            wait_until(lambda: fetch_offset(leader, "g") == 1, "the first commit")
            for follower in self.others(leader):
                follower.pause()
            for offset in range(2, 30):
                self.assertEqual(refusal(client.commit, "g", "t", {0: offset}, metadata="m" * 1000), COORDINATOR_NOT_AVAILABLE)
        self.assertEqual((fetch_offset(leader, "g"), log_start(leader)), (-COORDINATOR_NOT_AVAILABLE, 0))
        for follower in self.others(leader):
            follower.resume()
        wait_until(lambda: fetch_offset(leader, "g") == 29 and log_start(leader) > 0, "the commits to be replicated and the log trimmed")

    @unittest.skipUnless(importlib.util.find_spec("confluent_kafka"), "confluent_kafka is missing")
    def test_librdkafka_starts_to_consume_after_its_request_for_offsets_was_refused(self):
        from confluent_kafka import Consumer, TopicPartition

        leader = self.start(offsets_commit_timeout_ms=200, replica_lag_time_max_ms=LONG_MS)
        partitions = call(leader.port, "metadata", 9, {"topics": [{"name": "t"}]})["topics"][0]["partitions"]
        index = next(each["partition_index"] for each in partitions if each["leader_id"] == leader.id)
        with Client(leader.port) as client:
            wait_until(lambda: produce(client, "t", index).error == 0, "a write")
        for follower in self.others(leader):
            follower.pause()
        logger, log = logging.Logger("librdkafka"), logging.handlers.BufferingHandler(1 << 20)
        logger.addHandler(log)
        consumer = Consumer({"bootstrap.servers": leader.address, "group.id": "g", "auto.offset.reset": "earliest", "enable.auto.commit": False,
                             "debug": "topic", "logger": logger})
        self.addCleanup(consumer.close)
        consumer.assign([TopicPartition("t", index)])

        def was_refused():
            self.assertIsNone(consumer.poll(0.05))
            return any("OffsetFetch" in each.getMessage() and "Coordinator not available" in each.getMessage() for each in log.buffer)

        wait_until(was_refused, "a refused OffsetFetch")
        for follower in self.others(leader):
            follower.resume()
        self.assertEqual(consumer.poll(60).value(), b"value")

    def test_a_topic_that_another_broker_recreates_has_no_offsets(self):
        coordinator = self.start(offsets_topic_replication_factor=1)
        other = self.others(coordinator)[0]
        for while_down in (False, True):
            with GroupClient(coordinator.port) as client:
                wait_until(lambda client=client: refusal(client.commit, "g", "t", {0: 5}) == 0, "the coordinator to know the topic")
            if while_down:
                coordinator.kill()
            with GroupClient(other.port) as client:
                delete_topic(client, "t")
            create_topic(other.port, "t", 1)
            self.cluster.start_brokers()
            wait_until(lambda: fetch_offset(coordinator, "g") == -1, "the offset to be deleted")

    def test_a_transactional_offset_stays_pending_across_a_failover(self):
        first = self.start()

        def as_producer(name, version, request):
            responses = []
            wait_until(lambda: responses.append(call(self.coordinator(1).port, name, version, request)) or not responses[-1]["error_code"], name)
            return responses[-1]

        identity = as_producer("init_producer_id", 4, {"transactional_id": "x", "transaction_timeout_ms": LONG_MS})
        producer = {"transactional_id": "x", "producer_id": identity["producer_id"], "producer_epoch": identity["producer_epoch"]}
        response = call(first.port, "txn_offset_commit", 5, {**producer, "group_id": "g", "topics": [{"name": "t", "partitions": [{"committed_offset": 9}]}]})
        self.assertEqual(response["topics"][0]["partitions"][0]["error_code"], 0)
        first.kill()
        second = self.coordinator()
        self.assertEqual(fetch_offset(second, "g"), -UNSTABLE_OFFSET_COMMIT)
        as_producer("end_txn", 5, {**producer, "committed": True})
        wait_until(lambda: fetch_offset(second, "g") == 9, "the marker")
        second.kill()
        self.assertEqual(fetch_offset(self.coordinator(), "g"), 9)


if __name__ == "__main__":
    unittest.main()
