"""A lag that is unknown is never shown as 0: by the commands, the metrics and the HTTP API, for each kind of group."""

import contextlib
import json
import unittest

from cli_case import FAST_GROUPS, CliCase
from harness.broker import Broker, eventually
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.consumer_member import ConsumerMember
from harness.group_calls import GroupClient
from harness.http_pages import get, scrape
from harness.schema_client import call
from harness.share_calls import heartbeat, set_start_offsets
from harness.streams_member import StreamsMember
from harness.transaction_calls import GROUP, Session

SETTINGS = FAST_GROUPS | {"http.listener": "127.0.0.1:0", "share.coordinator.state.topic.num.partitions": 1, "group.streams.initial.rebalance.delay.ms": 0}
RECORDS = b"record\n" * 1000


class LagCase(CliCase):
    """The topic t has 1,000 records in partition 0, and none in partition 1."""

    def prepare(self, broker):
        self.broker, self.bootstrap = broker, f"127.0.0.1:{broker.port}"
        self.session = self.enterContext(contextlib.closing(Session(broker.port)))
        self.braid("topic create t --partitions 2 --if-not-exists")
        self.braid("topic produce t --partition 0", stdin=RECORDS)

    def commit(self, group, offsets):
        partitions = [{"partition_index": index, "committed_offset": offset} for index, offset in offsets.items()]
        self.session.call((GROUP, group), "offset_commit", 8, group_id=group, topics=[{"name": "t", "partitions": partitions}])

    def join(self, group):
        self.commit("creates the offsets topic", {0: 0})
        member = ConsumerMember(group, "m1", subscribed_topic_names=["t"])
        eventually(lambda: member.heartbeat(self.broker.port) and member.partition_count() == 2, "an assignment")

    def assert_lag(self, group, lag, unknown, text, is_share=False):
        views = {"list": next(each for each in self.json("group list") if each["group"] == group), "describe": self.json(f"group describe {group}"),
                 "API": json.loads(get(self.broker, f"/api/v1/offsets?group={group}")[1])["group"]}
        shown = {name: (view["lag"], view.get("partitions_unknown")) for name, view in views.items()}
        labels = {("group" if is_share else "consumergroup", group), ("topic", "t")}
        samples = {name: value for (name, pairs), value in scrape(self.broker).samples.items() if set(pairs) == labels}
        names = ("braid_share_group_lag", "braid_share_group_unknown_lag_partitions") if is_share else (
            "kafka_consumergroup_lag_sum", "braid_consumergroup_unknown_lag_partitions")
        shown["metrics"] = tuple(samples.get(name) for name in names)
        self.assertEqual(shown, dict.fromkeys(shown, (lag, unknown)))
        self.assertEqual([line.split()[-1] for line in self.braid("group list").splitlines() if line.startswith(f"{group} ")], [text])

    def lag_series(self, group, topic="t"):
        """The sum, and the numbers of unknown and of idle partitions. BraidLagUnknown fires if those two differ."""
        labels = (("consumergroup", group), ("topic", topic))
        samples = scrape(self.broker).samples
        names = ("kafka_consumergroup_lag_sum", "braid_consumergroup_unknown_lag_partitions", "braid_consumergroup_idle_partitions")
        return tuple(samples.get((name, labels)) for name in names)

    def await_series(self, group, expected, topic="t"):
        eventually(lambda: self.lag_series(group, topic) == expected, f"the series {expected} of {group} on {topic}")

    def leave(self, member):
        eventually(lambda: call(self.broker.port, "consumer_group_heartbeat", 1, {**member.request, "member_epoch": -1})["error_code"] == 0, "it to leave")
        member.epoch, member.assignment = 0, []

    def rejoin(self, member):
        """Leaves, if it is a member, and joins until it has an assignment."""
        if member.epoch > 0:
            self.leave(member)
        eventually(lambda: member.heartbeat(self.broker.port) and member.partition_count() >= 2, "an assignment")


class OneBroker(LagCase):
    def setUp(self):
        self.prepare(self.enterContext(Broker(SETTINGS)))

    def test_a_member_that_is_stuck_on_its_first_record(self):
        self.join("stuck")
        self.assert_lag("stuck", None, 1, "unknown")
        self.assertIn(b"t-0 has records, but no committed offset", self.attempt("group describe stuck").stderr)
        self.braid("topic delete-records t --all --execute")
        self.assert_lag("stuck", 0, 0, "0")

    def test_other_partitions_give_a_lower_bound_unless_that_is_zero(self):
        self.commit("g", {1: 0})
        self.assert_lag("g", None, 1, "unknown")
        self.braid("topic produce t --partition 1", stdin=b"a\nb\n")
        self.assert_lag("g", 2, 1, "2+")
        self.commit("g", {0: 1001, 1: 2})
        self.assert_lag("g", None, 1, "unknown")
        self.assertEqual([dict(pairs)["partition"] for name, pairs in scrape(self.broker, "/metrics?detail=partition").samples
                          if name == "kafka_consumergroup_lag"], ["1"])
        self.commit("g", {0: 1000})
        self.assert_lag("g", 0, 0, "0")

    def test_a_partition_is_idle_until_a_record_arrives_after_the_first_subscription(self):
        self.commit("g", {1: 0})
        member = ConsumerMember("g", "m1", subscribed_topic_names=["t"])
        self.rejoin(member)
        self.await_series("g", (0, 1, 1))
        self.assert_lag("g", 0, 1, "0+")
        self.braid("topic produce t --partition 0", stdin=b"a\n")
        self.rejoin(member)
        self.assertEqual(self.lag_series("g"), (None, 1, 0))

    def test_a_classic_group_has_idle_partitions_once_it_has_committed_anything_and_until_it_is_deleted(self):
        self.braid("topic create other")
        subscription = b"\x00\x00\x00\x00\x00\x01\x00\x01t\xff\xff\xff\xff"  # version 0, the topic t, no user data
        with GroupClient(self.broker.port) as client:
            client.find_coordinator("g")
            for _ in range(2):
                member_id, generation, _ = client.join("g", "", 30_000, 30_000, protocol_type="consumer", metadata=subscription)
                client.sync("g", generation, member_id, {})
                self.assertEqual(self.lag_series("g"), (None, 1, 0))
                client.commit("g", "other", {0: 0}, generation, member_id)
                self.await_series("g", (0, 1, 1))
                self.braid("topic produce t --partition 0", stdin=b"a\n")
                client.leave("g", member_id)
                client.delete_group("g")
                self.assertEqual(self.json("group list"), [])

    def test_records_of_partitions_and_topics_that_are_created_later_have_arrived_since(self):
        self.commit("g", {1: 0})
        member = ConsumerMember("g", "m1", subscribed_topic_names=["t", "later"])
        self.rejoin(member)
        self.await_series("g", (0, 1, 1))
        self.assertEqual(Admin(self.broker.port).grow("t", 3), 0)
        self.braid("topic create later")
        for target in ("t --partition 2", "later"):
            self.braid(f"topic produce {target}", stdin=b"a\n")
        self.rejoin(member)
        self.assertEqual((self.lag_series("g"), self.lag_series("g", "later")), ((None, 2, 1), (None, 1, 0)))

    def test_a_share_group_without_a_start_offset_or_with_one_beyond_the_end(self):
        epoch = heartbeat(self.session, "idle", "m", 0, ["t"])["member_epoch"]
        eventually(lambda: (heartbeat(self.session, "idle", "m", epoch).get("assignment") or {}).get("topic_partitions"), "an assignment")
        self.assert_lag("idle", None, 1, "unknown", is_share=True)
        set_start_offsets(self.session, "ahead", "t", [1001, 0])
        self.assert_lag("ahead", None, 1, "unknown", is_share=True)

    def test_a_streams_group_that_has_not_committed(self):
        member = StreamsMember(self.session, "app", "m", "t")
        eventually(lambda: member.heartbeat() == "" and member.tasks["active_tasks"], "the tasks")
        self.assert_lag("app", None, 1, "unknown")


class ExpiringGroups(LagCase):
    def test_the_starts_of_a_wide_topic_outlast_the_members_and_expire_with_the_group(self):
        self.prepare(self.enterContext(Broker(SETTINGS | {"offsets.retention.check.interval.ms": 20})))
        self.assertEqual(Admin(self.broker.port).grow("t", 600), 0)
        self.braid("topic produce t --partition 599", stdin=b"a\n")
        self.commit("g", {1: 0})
        member = ConsumerMember("g", "m1", subscribed_topic_names=["t"])
        self.rejoin(member)
        self.await_series("g", (0, 2, 2))
        without_offsets = ConsumerMember("passing", "m1", subscribed_topic_names=["t"])
        self.rejoin(without_offsets)
        for each in (member, without_offsets):
            self.leave(each)
        eventually(lambda: [each["group"] for each in self.json("group list")] == ["g"], "the group without offsets to expire")
        self.braid("topic produce t --partition 599", stdin=b"b\n")
        self.rejoin(member)
        self.assertEqual(self.lag_series("g"), (None, 2, 1))


class PartitionsOnAnotherBroker(LagCase):
    def test_they_follow_the_same_rules_and_are_unknown_while_offline(self):
        cluster = self.enterContext(Cluster(2, FAST_GROUPS))
        admin = Admin(cluster.brokers[1].port)
        self.assertEqual((admin.create("t", on=[[2], [2]]), admin.create("__consumer_offsets", on=[[1]])), (0, 0))
        self.prepare(cluster.brokers[1])
        self.join("stuck")
        self.commit("ahead", {0: 1001})
        self.commit("done", {0: 1000})
        self.assert_lag("stuck", None, 1, "unknown")
        self.assert_lag("ahead", None, 1, "unknown")
        self.assert_lag("done", 0, 0, "0")
        self.braid("topic delete-records t --all --execute")
        self.assert_lag("stuck", 0, 0, "0")
        cluster.brokers[2].stop()
        self.assert_lag("done", None, 2, "unknown")

    def test_a_new_coordinator_knows_which_partitions_are_idle(self):
        cluster = self.enterContext(Cluster(3, FAST_GROUPS))
        admin = Admin(cluster.brokers[3].port)
        self.assertEqual((admin.create("t", on=[[3], [3]]), admin.create("__consumer_offsets", on=[[1, 2]])), (0, 0))
        self.prepare(cluster.brokers[1])
        self.braid("topic produce t --partition 1", stdin=b"a\n")
        self.braid("topic create other --replication-factor 3")
        self.session.call((GROUP, "g"), "offset_commit", 8, group_id="g", topics=[{"name": "other", "partitions": [{"committed_offset": 0}]}])
        member = ConsumerMember("g", "m1", subscribed_topic_names=["t"])
        self.rejoin(member)
        self.await_series("g", (None, 2, 2))
        self.braid("topic produce t --partition 1", stdin=b"b\n")
        cluster.brokers[1].stop()
        self.broker = cluster.brokers[2]
        self.rejoin(member)
        self.await_series("g", (None, 2, 1))


if __name__ == "__main__":
    unittest.main()
