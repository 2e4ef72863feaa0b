"""A lag that is unknown is never shown as 0: by the commands, the metrics and the HTTP API, for each kind of group."""

import contextlib
import json
import unittest

from cli_case import FAST_GROUPS, CliCase
from harness.broker import Broker, eventually
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.consumer_member import ConsumerMember
from harness.http_pages import get, scrape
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


if __name__ == "__main__":
    unittest.main()
