"""Streams groups (KIP-1071) in a running broker: internal topics under ACLs and quotas, restarts, and what operators see."""

import contextlib
import json
import re
import tempfile
import unittest
import urllib.request

from authorization.access_calls import AUTHORIZER, acl, quota
from harness.broker import Broker, eventually, run
from harness.schema_client import call
from harness.streams_member import StreamsMember
from harness.transaction_calls import Refused, Session

SETTINGS = {"offsets.topic.num.partitions": 1, "group.streams.assignment.interval.ms": 0, "group.streams.initial.rebalance.delay.ms": 0}
UNSUPPORTED_VERSION, GROUP_MAX_SIZE_REACHED = 35, 81


class StreamsGroups(unittest.TestCase):
    def start(self, settings=None):
        self.broker = self.enterContext(Broker({**SETTINGS, **(settings or {})}))
        self.session = self.enterContext(contextlib.closing(Session(self.broker.port)))

    def member(self, name="a", group="g", **changelog):
        return StreamsMember(self.session, group, name, "t", **changelog)

    def settled_pair(self):
        self.session.create("t", 4)
        members = [self.member("a"), self.member("b")]
        members[0].await_tasks()
        for member in members * 5:
            member.heartbeat()
        return members

    def assert_refused(self, member, code):
        with self.assertRaises(Refused) as refusal:
            member.heartbeat()
        self.assertEqual(refusal.exception.code, code)

    def test_internal_topics_need_the_rights_of_create_topics(self):
        self.start(AUTHORIZER | {"allow.everyone.if.no.acl.found": "true"})
        self.session.create("t", 2)
        rights = [acl("ANONYMOUS", "Describe Topic", "t"), acl("ANONYMOUS", "Describe Topic", "g-changelog"), acl("ANONYMOUS", "Alter Cluster")]
        self.session.call(None, "create_acls", 3, creations=rights)
        view = [{"key": "view.source", "value": "t"}, {"key": "view.tags", "value": "a"}]
        self.assertIn("Cannot create v-changelog: Creating or altering a view requires", self.member(group="v", topic_configs=view).heartbeat())
        member = self.member()
        self.assertIn("Cannot create g-changelog", member.heartbeat())
        self.assertIn("Cannot create g-changelog", member.heartbeat())
        self.session.call(None, "create_acls", 3, creations=[acl("ANONYMOUS", "Create Topic", "g-changelog")])
        member.await_tasks()

    def test_the_status_says_why_a_topic_is_not_created(self):
        self.start()
        self.session.create("t", 20)
        self.assertRegex(self.member(group="copies", replication_factor=3).heartbeat(), "Cannot create copies-changelog: .*[Rr]eplication")
        self.assertRegex(self.member(group="key", topic_configs=[{"key": "retension.ms", "value": "1"}]).heartbeat(), "Cannot create .*retension.ms")
        call(self.broker.port, "alter_client_quotas", 1, {"entries": [quota({"user": None}, controller_mutation_rate=0.01)]})
        self.member().await_tasks()
        self.assertIn("controller_mutation_rate", self.member(group="second").heartbeat())

    def test_the_broker_can_limit_or_refuse_streams_groups(self):
        self.start({"group.streams.max.size": 1})
        self.member("a").heartbeat()
        self.assert_refused(self.member("b"), GROUP_MAX_SIZE_REACHED)
        self.start({"group.coordinator.rebalance.protocols": "classic,consumer"})
        self.assert_refused(self.member(), UNSUPPORTED_VERSION)

    def test_members_keep_their_epochs_and_tasks_across_a_kill(self):
        for layout in ("commitlog", "partition"):
            settings = {"log.dirs": self.enterContext(tempfile.TemporaryDirectory()), "storage.layout": layout, "group.streams.num.standby.replicas": 1}
            self.start(settings)
            members = self.settled_pair()
            before = self.session.call(None, "streams_group_describe", 1, group_ids=["g"])
            self.assertEqual([(len(each.partitions()), len(each.partitions("standby_tasks"))) for each in members], [(2, 2)] * 2)
            self.broker.kill()
            self.start(settings)
            for member in members:
                member.session = self.session
                member.heartbeat()
            self.assertEqual(self.session.call(None, "streams_group_describe", 1, group_ids=["g"]), before)

    def test_metrics_explorer_inspect_and_the_command_line_show_the_group(self):
        self.start({"http.listener": "127.0.0.1:0", "group.streams.num.standby.replicas": 1})
        members = self.settled_pair()
        StreamsMember(self.session, "waiting", "w", "missing").heartbeat()

        def get(path):
            with urllib.request.urlopen(re.search(r"monitoring at (http://\S+:\d+)", self.broker.log())[1] + path) as response:
                return response.read().decode()

        lines = ('group_count{protocol="streams"} 2', 'streams_group_count{state="Stable"} 1', 'streams_group_count{state="NotReady"} 1')
        eventually(lambda: all(line in get("/metrics") for line in lines), "the metrics")
        page = json.loads(get("/api/v1/offsets?group=g"))
        self.assertEqual([(each["id"], each["assigned"], each["standby"]) for each in page["reconciliation"]["members"]], [("a", 2, 2), ("b", 2, 2)])
        self.assertIn("missing", json.loads(get("/api/v1/offsets?group=waiting"))["reconciliation"]["status"])

        rows = [json.loads(line) for line in run("inspect", "groups", self.broker.directory, "--format", "json").stdout.splitlines()]
        self.assertEqual([(row.get("type"), row.get("standby")) for row in rows if row["group"] == "g"], [("streams", None), (None, 2), (None, 2)])
        shown = json.loads(run("group", "describe", "g", "--bootstrap-server", f"127.0.0.1:{self.broker.port}", "--format", "json").stdout)
        self.assertEqual((shown["type"], shown["state"], shown["assignor"]), ("streams", "Stable", "sticky"))
        self.assertEqual([each["assignment"] for each in shown["members"]], [{"t": member.partitions()} for member in members])

    def test_the_command_line_lists_only_partitions_that_exist(self):
        self.start()
        self.session.create("t", 3)
        self.session.create("narrow", 1)
        member = self.member()
        member.topology["subtopologies"][0]["source_topics"].append("narrow")
        member.await_tasks()
        shown = json.loads(run("group", "describe", "g", "--bootstrap-server", f"127.0.0.1:{self.broker.port}", "--format", "json").stdout)
        self.assertEqual(shown["members"][0]["assignment"], {"narrow": [0], "t": [0, 1, 2]})


if __name__ == "__main__":
    unittest.main()
