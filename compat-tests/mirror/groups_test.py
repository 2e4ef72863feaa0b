"""The groups of the source: their offsets, their configuration and their errors."""

import contextlib
import os
import unittest

from bad_input_test import ALICE, CLUSTER, DESCRIBE, DESCRIBE_CONFIGS, READ, TOPIC, allow, at, serving, with_login
from bad_input_test import GROUP as GROUP_ACL
from harness.broker import run
from harness.records_on_the_wire import record_batch
from harness.server_process import reserve_port, wait_until
from harness.share_calls import GROUP_RESOURCE, ShareSession, configure_group, heartbeat, set_start_offsets, topic_id, values_of
from harness.transaction_calls import GROUP
from mirror_case import MirrorCase, commit, group_configs, keyed, send, starts
from scripted_source import DistantGroups

SHARES = {"share.coordinator.state.topic.num.partitions": 1}
DELETE = 1


class FromBraid(MirrorCase):
    def setUp(self):
        self.port = reserve_port()
        self.source = self.broker({**SHARES, **with_login(self.port), "group.share.max.record.lock.duration.ms": 120_000})
        self.theirs = self.session(self.source.port)
        self.theirs.create("jobs", 2, {"tag.header": "tag"})
        for number in range(20):
            send(self.theirs, "jobs", keyed(("k", str(number // 2)), tag="paid"), number % 2)

    def start_mirror(self, settings=None, address=None):
        self.mirror = self.mirror_of(address or self.source.address, {**SHARES, **(settings or {})})
        self.ours = self.session(self.mirror.port)

    def groups(self):
        return {row["group"]: row for row in self.command("status")["groups"]}

    def test_share_groups_views_and_configuration_move_over(self):
        self.theirs.create("paid", 2, {"view.source": "jobs", "view.tags": "paid"})
        commit(self.theirs, "billing", "paid", 3)
        heartbeat(self.theirs, "workers", "member", 0, ["jobs"])
        wait_until(lambda: starts(self.theirs, "workers"), "partitions without a start offset")
        heartbeat(self.theirs, "workers", "member", -1)
        set_start_offsets(self.theirs, "workers", "jobs", [7])
        set_start_offsets(self.theirs, "payers", "paid", [2, 4])
        configure_group(self.theirs, "workers", {"share.delivery.count.limit": 3, "share.record.lock.duration.ms": 120_000})
        configure_group(self.theirs, "future", {"share.auto.offset.reset": "earliest"})
        configure_group(self.theirs, "billing", {"consumer.session.timeout.ms": 50_000})
        self.start_mirror({"mirror.refresh.interval.ms": 3_600_000})
        self.await_copy(self.theirs, self.ours, "jobs", 2)

        done = self.attempt("promote", "jobs")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, "workers.*cannot copy share.record.lock.duration.ms")
        self.assertEqual(self.ours.committed("billing", "paid"), 3)
        self.assertEqual(starts(self.ours, "payers"), {("paid", 0): 2, ("paid", 1): 4})
        self.assertEqual([group_configs(self.ours, group) for group in ("workers", "future", "billing")],
                         [{"share.delivery.count.limit": "3"}, {"share.auto.offset.reset": "earliest"}, {"consumer.session.timeout.ms": "50000"}])
        for partition, first in enumerate((7, 0)):
            member, delivered = ShareSession(self.mirror.port, "workers", topic_id(self.ours, "jobs"), partition), {}
            with member.client:
                wait_until(lambda m=member, got=delivered: got.update(values_of(m.fetch(wait_ms=200))) or 9 in got, "the open jobs")
            self.assertEqual(sorted(delivered), list(range(first, 10)))

    def test_deletions_made_while_the_mirror_is_down_spare_what_was_changed_on_it(self):
        for group in ("gone", "ours"):
            commit(self.theirs, group, "jobs", 4)
        for group in ("idle", "fetched"):
            set_start_offsets(self.theirs, group, "jobs", [5, 5])
        keys = {"share.delivery.count.limit": 3, "share.auto.offset.reset": "earliest"}
        configure_group(self.theirs, "idle", keys)
        self.start_mirror()
        self.await_copy(self.theirs, self.ours, "jobs", 2)
        wait_until(lambda: [self.ours.committed(group, "jobs") for group in ("gone", "ours")] == [4, 4] and len(group_configs(self.ours, "idle")) == 2 and
                   all(starts(self.ours, group) == starts(self.theirs, group) for group in ("idle", "fetched")), "the copies")
        commit(self.ours, "ours", "jobs", 4)
        configure_group(self.ours, "idle", {"share.delivery.count.limit": 4})
        member = ShareSession(self.mirror.port, "fetched", topic_id(self.ours, "jobs"))
        with member.client:
            wait_until(lambda: values_of(member.fetch(wait_ms=200)), "a delivery")
        self.mirror.kill()
        for group in ("gone", "ours", "idle", "fetched"):
            self.theirs.call((GROUP, group), "delete_groups", 2, groups_names=[group])
        removals = [{"name": key, "config_operation": DELETE, "value": None} for key in keys]
        self.theirs.call(None, "incremental_alter_configs", 1, resources=[{"resource_type": GROUP_RESOURCE, "resource_name": "idle", "configs": removals}])
        self.mirror.start()
        wait_until(lambda: self.ours.committed("gone", "jobs") == -1 and not starts(self.ours, "idle"), "the deletions")
        self.command("promote", "--all")
        self.assertCountEqual([each["group_id"] for each in self.ours.call(None, "list_groups", 5)["groups"]], ["ours", "fetched"])
        self.assertEqual(group_configs(self.ours, "idle"), {"share.delivery.count.limit": "4"})

    def test_a_group_that_may_not_be_described_is_named_and_holds_up_nothing(self):
        for group in ("billing", "secret"):
            commit(self.theirs, group, "jobs", 4)
        allow(self.theirs, TOPIC, "jobs", READ, DESCRIBE_CONFIGS)
        allow(self.theirs, CLUSTER, "kafka-cluster", DESCRIBE)
        allow(self.theirs, GROUP_ACL, "billing", DESCRIBE)
        self.start_mirror({f"mirror.{key}": value for key, value in ALICE.items()}, f"127.0.0.1:{self.port}")
        wait_until(lambda: {group: row["state"] for group, row in self.groups().items()} == {"billing": "copied", "secret": "failed"}, "the groups")
        self.assertRegex(run("mirror", "status", "--bootstrap-server", self.address).stdout, r"secret +classic +failed +0 +not_authorized")
        done = self.attempt("promote", "--all")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, "group 'secret': not_authorized")
        self.assertEqual([self.ours.committed(group, "jobs") for group in ("billing", "secret")], [4, -1])


class FromAfar(MirrorCase):
    def test_many_groups_take_few_round_trips(self):
        count = 10_000 if os.environ.get("BRAID_FULL") else 1_500
        for batches in (True, False):
            with self.subTest(batches=batches):
                groups = {f"group-{number}": 1 for number in range(count)}
                source = self.enterContext(contextlib.closing(DistantGroups({"t": serving(at(0, 9, record_batch()))}, groups, batches)))
                mirror = self.mirror_of(f"127.0.0.1:{source.port}", {"mirror.refresh.interval.ms": 3_600_000})
                self.await_status("t", lambda row: row["lag"] == 0)
                self.command("promote", "--all")
                ours = self.session(mirror.port)
                self.assertEqual(len(ours.call(None, "list_groups", 5)["groups"]), count)
                self.assertEqual(ours.committed(f"group-{count - 1}", "t"), 1)
                status = self.command("status")
                self.assertEqual((status["group_counts"]["copied"], len(status["groups"])), (count, 100))
                # Waiting for each response would take two round trips for each group.
                self.assertLess(source.round_trips / source.listings, count / 50)
                self.assertEqual(source.largest_request, 100 if batches else 1)
                mirror.kill()


if __name__ == "__main__":
    unittest.main()
