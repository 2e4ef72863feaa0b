"""Consumer groups (KIP-848) in a running broker: regular expressions, ACLs, configuration, restarts and what operators see."""

import contextlib
import json
import pathlib
import re
import struct
import tempfile
import unittest
import urllib.request

from harness.broker import Broker, eventually, run
from harness.cluster_admin import Admin
from harness.consumer_member import ConsumerMember
from harness.group_calls import GroupClient, refusal
from harness.records_on_the_wire import create_topic
from harness.schema_client import call
from harness.transaction_calls import Producer, Session
from harness.wire import text

SETTINGS = {"offsets.topic.num.partitions": 1, "group.consumer.assignment.interval.ms": 0, "group.initial.rebalance.delay.ms": 0}
NO_HISTORY = {"log.cleaner.delete.retention.ms": 0}
LOADING, UNKNOWN_MEMBER_ID, TOPIC_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED, UNSUPPORTED_VERSION = 14, 25, 29, 30, 35
REBALANCE_IN_PROGRESS, GROUP_MAX_SIZE_REACHED, UNSUPPORTED_ASSIGNOR = 27, 81, 112
TOPIC, GROUP = 2, 3
CLASSIC_JOIN = {"session_ms": 600_000, "rebalance_ms": 600_000, "protocol_type": "consumer",
                "metadata": struct.pack(">hi", 0, 1) + text("t") + struct.pack(">i", -1)}


def describe(port):
    return call(port, "consumer_group_describe", 1, {"group_ids": ["g"]})["groups"][0]


def deny(port, resource_type, name):
    acl = {"resource_type": resource_type, "resource_name": name, "principal": "User:*", "host": "*", "operation": 2, "permission_type": 2}
    assert call(port, "create_acls", 3, {"creations": [acl]})["results"][0]["error_code"] == 0


def start_classic_group(client, group):
    """Its only member, the instance "a", owns t-0 and t-1."""
    member_id, generation, _ = client.join(group, "", instance="a", **CLASSIC_JOIN)
    client.sync(group, generation, member_id, {member_id: struct.pack(">hi", 0, 1) + text("t") + struct.pack(">4i", 2, 0, 1, -1)})
    return member_id, generation


def grow_topic(port, count):
    response = call(port, "create_partitions", 3, {"topics": [{"name": "t", "count": count, "assignments": None}], "timeout_ms": 60_000})
    assert response["results"][0]["error_code"] == 0


class ConsumerGroups(unittest.TestCase):
    def start(self, settings=None):
        broker = Broker({**SETTINGS, **(settings or {})})
        self.addCleanup(broker.kill)
        call(broker.port, "find_coordinator", 3, {"key": "g"})
        eventually(lambda: describe(broker.port)["error_code"] != LOADING, "the groups to load")
        return broker

    def test_a_regular_expression_follows_topics_and_acls(self):
        port = self.start({"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}).port
        member = ConsumerMember("g", "a", subscribed_topic_regex="orders-[a-z]+")
        for topic, partitions, expected in (("orders-eu", 1, 1), ("old-orders-eu", 2, 1), ("orders-us", 4, 5)):
            create_topic(port, topic, partitions)
            member.heartbeat(port)
            self.assertEqual(member.partition_count(), expected, topic)

        deny(port, TOPIC, "orders-us")
        self.assertEqual((describe(port)["error_code"], describe(port)["members"]), (TOPIC_AUTHORIZATION_FAILED, []))
        member.heartbeat(port)
        self.assertEqual(member.partition_count(), 1)
        self.assertEqual(ConsumerMember("g", "b", subscribed_topic_names=["orders-us"]).heartbeat(port)["error_code"], TOPIC_AUTHORIZATION_FAILED)
        deny(port, GROUP, "g")
        self.assertEqual((member.heartbeat(port)["error_code"], describe(port)["error_code"]), (GROUP_AUTHORIZATION_FAILED,) * 2)

    def test_named_topics_are_assigned_before_matching_ones(self):
        port = self.start().port
        create_topic(port, "named", 1)
        create_topic(port, "matching", 2)
        member = ConsumerMember("g", "a", subscribed_topic_names=["named"], subscribed_topic_regex="m.*")
        for expected in (1, 3):
            self.assertEqual((member.heartbeat(port)["error_code"], member.partition_count()), (0, expected))

    def test_a_group_configuration_applies_to_existing_members(self):
        port = self.start({"group.consumer.min.heartbeat.interval.ms": 1, "group.consumer.min.session.timeout.ms": 1,
                           "group.consumer.session.timeout.ms": 600_000, "group.consumer.max.session.timeout.ms": 600_000}).port
        member = ConsumerMember("g", "a", subscribed_topic_names=["t"])
        self.assertEqual(member.heartbeat(port)["heartbeat_interval_ms"], 5000)
        configs = [{"name": "consumer.heartbeat.interval.ms", "value": "10"}, {"name": "consumer.session.timeout.ms", "value": "50"}]
        call(port, "incremental_alter_configs", 1, {"resources": [{"resource_type": 32, "resource_name": "g", "configs": configs}]})
        self.assertEqual(member.heartbeat(port)["heartbeat_interval_ms"], 10)
        eventually(lambda: describe(port)["group_state"] == "Empty", "the session to time out")
        self.assertEqual(member.heartbeat(port)["error_code"], UNKNOWN_MEMBER_ID)

    def test_only_settings_that_do_not_work_cause_a_warning(self):
        broker = self.start({"group.consumer.session.timeout.ms": 5000})
        acting = {"consumer.assignment.interval.ms": "1", "consumer.heartbeat.interval.ms": "6000", "consumer.session.timeout.ms": "50000",
                  "streams.num.standby.replicas": "1"}
        ignored = {"consumer.assignor.offload.enable": "false", "share.assignor.offload.enable": "false", "streams.num.warmup.replicas": "1"}
        configs = [{"name": name, "value": value} for name, value in (acting | ignored).items()]
        call(broker.port, "incremental_alter_configs", 1, {"resources": [{"resource_type": 32, "resource_name": "g", "configs": configs}]})
        static = [{"name": "sasl.kerberos.min.time.before.relogin", "value": "58000"}]
        call(broker.port, "incremental_alter_configs", 1, {"resources": [{"resource_type": 4, "resource_name": "1", "configs": static}]})
        broker.stop()
        self.assertIn("sasl.kerberos.min.time.before.relogin, which is accepted but has no effect; set it in the file", broker.log())
        self.assertCountEqual(re.findall(r"group key (\S+), which is accepted but has no effect", broker.log()), ignored)
        self.assertIn("members time out between heartbeats", broker.log())

    def test_a_static_member_that_upgrades_its_group_does_not_inherit_an_outdated_assignment(self):
        port = self.start().port
        create_topic(port, "t", 2)

        def upgrade(group):
            member = ConsumerMember(group, "new", instance_id="a", subscribed_topic_names=["t"])
            member.heartbeat(port)
            return member.epoch, member.partition_count()

        with GroupClient(port) as client, GroupClient(port) as joiner:
            for group in ("stable", "grown", "rebalancing"):
                member_id, generation = start_classic_group(client, group)
            joiner.send_join("rebalancing", "", instance="b", **CLASSIC_JOIN)
            eventually(lambda: refusal(client.heartbeat, "rebalancing", generation, member_id) == REBALANCE_IN_PROGRESS, "the rebalance")
            results = [upgrade("stable"), upgrade("rebalancing")]
        grow_topic(port, 3)
        self.assertEqual([*results, upgrade("grown")], [(1, 2), (2, 1), (2, 3)])

    def test_an_upgraded_group_with_only_classic_members_assigns_new_partitions(self):
        port = self.start({"group.consumer.migration.policy": "upgrade"}).port
        create_topic(port, "t", 2)
        ConsumerMember("g", "new", instance_id="a", subscribed_topic_names=["t"]).heartbeat(port)
        with GroupClient(port) as client:
            member_id, generation = start_classic_group(client, "g")
            client.heartbeat("g", generation, member_id)
            grow_topic(port, 3)
            self.assertEqual(refusal(client.heartbeat, "g", generation, member_id), REBALANCE_IN_PROGRESS)
            client.join("g", member_id, instance="a", **CLASSIC_JOIN)
        self.assertEqual(describe(port)["members"][0]["assignment"]["topic_partitions"][0]["partitions"], [0, 1, 2])

    def commit_often(self, settings):
        self.broker = self.start(settings)
        session = Session(self.broker.port)
        self.addCleanup(session.close)
        Admin(self.broker.port).create("t")
        with GroupClient(self.broker.port) as client:
            client.commit("idle", "t", {0: 7})
            for offset in range(200):
                client.commit("busy", "t", {0: offset})
        return session

    def test_a_lag_monitor_that_is_behind_reads_every_commit_also_after_a_restart(self):
        settings = {"log.dirs": self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))}
        records = self.commit_often(settings).fetch("__consumer_offsets").records
        self.assertEqual([offset for offset, _, _ in records], list(range(201)))
        self.broker.kill()
        self.assertEqual(self.commit_often(settings).fetch("__consumer_offsets").records[:201], records)

    def test_a_lag_monitor_that_is_behind_the_history_continues_with_the_latest_commits(self):
        session = self.commit_often(NO_HISTORY)
        eventually(lambda: session.offset_at("__consumer_offsets", timestamp=-2) > 100, "the log start")
        def groups():
            return {key[4:8] for _, key, _ in session.fetch("__consumer_offsets", offset=1, wait_ms=100).records}
        eventually(lambda: groups() == {"idle", "busy"}, "the live records")

    def test_the_log_per_partition_frees_the_space_of_an_expired_history(self):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))
        port = self.start({"log.dirs": directory, "storage.layout": "partition"}).port
        admin, partitions = Admin(port), range(10)
        create_topic(port, "t", len(partitions))

        def disk_bytes():
            return sum(file.stat().st_size for file in pathlib.Path(directory, "shard-0/__consumer_offsets-0").glob("*.log"))

        with GroupClient(port) as client:
            for offset in range(90):
                client.commit("g", "t", dict.fromkeys(partitions, offset), metadata="m" * 4000)
            self.assertGreater(disk_bytes(), 3 << 20)
            self.assertEqual(admin.configure(TOPIC, "__consumer_offsets", {"delete.retention.ms": 0}), 0)
            client.commit("g", "t", {0: 90})

            def is_freed():
                with contextlib.suppress(FileNotFoundError):  # a segment was deleted meanwhile
                    return disk_bytes() < (1 << 20) + 100_000
                return False

            eventually(is_freed, "at most 1 MiB beside the live records")
            self.assertEqual(client.committed("g", "t", [0, 1]), {0: 90, 1: 89})

    def test_aborted_offsets_are_trimmed(self):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))
        broker = self.start({"log.dirs": directory, "transaction.state.log.num.partitions": 1} | NO_HISTORY)
        session, group = Session(broker.port), "g" * 1000
        self.addCleanup(session.close)
        session.create("t")
        producer = Producer(session, "x")
        for offset in range(30):
            producer.send_offset(group, "t", offset)
            producer.end(commit=offset == 1)
        self.assertGreater(session.offset_at("__consumer_offsets", timestamp=-2), 40)
        broker.kill()
        restarted = Session(self.start({"log.dirs": directory}).port)
        self.addCleanup(restarted.close)
        self.assertEqual(restarted.committed(group, "t", stable=False), 1)

    def test_the_broker_configuration_limits_assignors_members_and_protocols(self):
        port = self.start({"group.consumer.assignors": "range", "group.consumer.max.size": 1}).port
        for name, assignor, error in (("a", "uniform", UNSUPPORTED_ASSIGNOR), ("a", None, 0), ("b", None, GROUP_MAX_SIZE_REACHED)):
            self.assertEqual(ConsumerMember("g", name, subscribed_topic_names=[], server_assignor=assignor).heartbeat(port)["error_code"], error)
        self.assertEqual(describe(port)["assignor_name"], "range")
        port = self.start({"group.coordinator.rebalance.protocols": "classic"}).port
        self.assertEqual(ConsumerMember("g", "a", subscribed_topic_names=[]).heartbeat(port)["error_code"], UNSUPPORTED_VERSION)

    def test_a_group_survives_trimming_and_a_kill_in_the_middle_of_a_revocation(self):
        directory = tempfile.TemporaryDirectory(prefix="braid-")
        self.addCleanup(directory.cleanup)
        broker = self.start({"log.dirs": directory.name} | NO_HISTORY)
        create_topic(broker.port, "t", 4)
        first, second = ConsumerMember("g", "a", subscribed_topic_regex="t"), ConsumerMember("g", "b", subscribed_topic_names=["t"])
        for member in (first, second, first):
            member.heartbeat(broker.port)
        with GroupClient(broker.port) as client:
            for offset in range(50):
                client.commit("other", "t", {0: offset}, metadata="m" * 1000)
        earliest = call(broker.port, "list_offsets", 5, {"replica_id": -1, "topics": [{"name": "__consumer_offsets", "partitions": [{"timestamp": -2}]}]})
        self.assertGreater(earliest["topics"][0]["partitions"][0]["offset"], 30)
        before = describe(broker.port)
        broker.kill()

        port = self.start({"log.dirs": directory.name}).port
        self.assertEqual(describe(port), before)
        for member, expected in ((second, 0), (first, 2), (second, 2)):
            self.assertEqual((member.heartbeat(port)["error_code"], member.partition_count()), (0, expected))

    def test_metrics_explorer_and_inspect_show_the_group(self):
        broker = self.start({"http.listener": "127.0.0.1:0"})
        create_topic(broker.port, "t", 4)
        with GroupClient(broker.port) as client:
            client.commit("g", "t", {3: 17})
        for name in "ab":
            ConsumerMember("g", name, subscribed_topic_names=["t"]).heartbeat(broker.port)

        def get(path):
            with urllib.request.urlopen(re.search(r"monitoring at (http://\S+:\d+)", broker.log())[1] + path) as response:
                return response.read().decode()

        for line in ('group_count{protocol="consumer"} 1', 'consumer_group_count{state="Reconciling"} 1', 'members{consumergroup="g"} 2'):
            self.assertIn(line, get("/metrics"))
        page = json.loads(get("/api/v1/offsets?group=g"))
        self.assertEqual((page["group"]["type"], page["group"]["state"]), ("consumer", "Reconciling"))
        expected = [("a", 2, 4, 2), ("b", 3, 0, 2)]
        self.assertEqual([(each["id"], each["epoch"], each["assigned"], each["target"]) for each in page["reconciliation"]["members"]], expected)

        group, *members, offset = map(json.loads, run("inspect", "groups", broker.directory, "--format", "json").stdout.splitlines())
        self.assertEqual((group["group"], group["type"], group["epoch"]), ("g", "consumer", 3))
        self.assertEqual([(each["member_id"], each["epoch"], each["assigned"], each["target"]) for each in members], expected)
        self.assertEqual(offset, {"kind": "offset", "group": "g", "topic": "t", "partition": 3, "offset": 17})
        self.assertIn("offset group=g topic=t partition=3 offset=17", run("inspect", "groups", broker.directory).stdout)


if __name__ == "__main__":
    unittest.main()
