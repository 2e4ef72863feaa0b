"""`braid compat` on a cluster that is in use. With BRAID_FULL, every scenario of every level runs beside the foreign resources."""

import itertools
import re
import signal
import subprocess
import threading
import unittest

from braid_compat.limits import USER_PREFIX_LENGTH_MAX
from braid_compat.strict.odd_batches import batch
from command_case import BRAID_TABLE, CODECS, FULL, SHORT, CommandCase, only
from faulty_proxy import framed
from harness import broker as braid
from harness.schema_client import call
from harness.secure_broker import AUTHORIZER

TOPIC, GROUP = 2, 32
# The scenarios themselves use most of these names, before the prefix is added.
FOREIGN_TOPICS, FOREIGN_GROUPS = ("t", "u", "missing", "foreign-orders", "braid-compat-ffffffff-0000-t"), ("g", "h", "", "foreign-billing")
DESTRUCTIVE = ("topics are deleted", "groups are deleted", "offsets of the group *", "configuration is replaced", "leaders are elected", "features are *",
               "a broker is altered *", "consumer protocol: a regular*", "share groups: members", "streams: internal topics", "transactions: listing")
# Each of these waits for seconds, with members, open transactions and configuration in place.
WAITING = ("a silent member is removed", "transactions: requests when ongoing*", "streams: standby tasks", "share groups: sessions")
SECURITY = ("ACLs", "quotas", "SCRAM users")
ANY = 1  # in a filter of ACLs


class BesideForeignResources(CommandCase):
    def setUp(self):
        super().setUp()
        self.start_behind_proxy(**AUTHORIZER, **{"super.users": "User:ANONYMOUS"})
        topics = [{"name": name, "num_partitions": 1, "replication_factor": 1, "configs": [{"name": "retention.ms", "value": "-1"}]} for name in FOREIGN_TOPICS]
        self.ids = [topic["topic_id"] for topic in call(self.port, "create_topics", 7, {"topics": topics, "timeout_ms": 60_000})["topics"]]
        for name in FOREIGN_TOPICS:
            self.succeed("produce", 9, {"acks": -1, "timeout_ms": 60_000, "topic_data": [{"name": name, "partition_data": [{"records": batch()}]}]})
        self.succeed("find_coordinator", 2, {"key": "g"})
        for name in FOREIGN_GROUPS:
            self.succeed("offset_commit", 8, {"group_id": name, "topics": [{"name": "t", "partitions": [{"committed_offset": 2}]}]})
        self.succeed("join_group", 3, {"group_id": "g", "session_timeout_ms": 1_800_000, "rebalance_timeout_ms": 1_800_000, "protocol_type": "foreign",
                                       "protocols": [{"name": "range"}]})
        self.succeed("find_coordinator", 2, {"key": "producer-1", "key_type": 1})
        producer = self.succeed("init_producer_id", 4, {"transactional_id": "producer-1", "transaction_timeout_ms": 900_000})
        self.succeed("add_offsets_to_txn", 3, {"transactional_id": "producer-1", "producer_id": producer["producer_id"], "group_id": "h"})
        for kind, name, key in ((GROUP, "g", "consumer.session.timeout.ms"), (4, "", "max.connections")):
            self.succeed("alter_configs", 2, {"resources": [{"resource_type": kind, "resource_name": name, "configs": [{"name": key, "value": "50000"}]}]})
        self.add_security_resources()
        self.before = self.state()

    def add_security_resources(self):
        right = {"resource_type": TOPIC, "principal": "User:foreign-carol", "host": "*", "operation": 3, "permission_type": 3}
        self.succeed("create_acls", 3, {"creations": [{**right, "resource_name": name, "resource_pattern_type": kind}
                                                      for name, kind in (("foreign-orders", 3), ("*", 3), ("braid-compat-", 4))]})
        entities = ({"entity_type": kind, "entity_name": name} for kind, name in (("user", "foreign-carol"), ("client-id", "foreign-app"), ("client-id", None)))
        self.succeed("alter_client_quotas", 1, {"entries": [{"entity": [each], "ops": [{"key": "producer_byte_rate", "value": 1e9}]} for each in entities]})
        user = {"name": "foreign-carol", "mechanism": 1, "iterations": 4096, "salt": b"salt", "salted_password": bytes(32)}
        self.succeed("alter_user_scram_credentials", 0, {"upsertions": [user]})

    def succeed(self, api, version, body):
        def attempt():
            response = call(self.port, api, version, body)
            return set(re.findall(r"error_code': (-?\d+)", str(response))) == {"0"} and response

        return braid.eventually(attempt, api)

    def state(self):
        """Everything in the cluster, except the internal topics and the transactional ids that have no open transaction."""
        topics = sorted((each for each in call(self.port, "metadata", 12, {"topics": None})["topics"] if not each["is_internal"]), key=str)
        groups = sorted(each["group_id"] for each in call(self.port, "list_groups", 5, {})["groups"])
        configured = call(self.port, "list_config_resources", 1, {"resource_types": [16, GROUP]})["config_resources"]
        resources = [*configured, {"resource_type": 4}, *({"resource_type": TOPIC, "resource_name": each["name"]} for each in topics)]
        ends = [{"name": each["name"], "partitions": [{"timestamp": -1}]} for each in topics]
        return {"topics": topics, "ends": sorted(call(self.port, "list_offsets", 7, {"replica_id": -1, "topics": ends})["topics"], key=str),
                "groups": call(self.port, "describe_groups", 5, {"groups": groups}),
                "offsets": call(self.port, "offset_fetch", 8, {"groups": [{"group_id": name, "topics": None} for name in groups]}),
                "configs": call(self.port, "describe_configs", 4, {"resources": [{**each, "configuration_keys": None} for each in resources]}),
                "transactions": call(self.port, "list_transactions", 1, {"state_filters": ["Ongoing"]}),
                "acls": call(self.port, "describe_acls", 3, {"resource_type_filter": ANY, "resource_name_filter": None, "pattern_type_filter": ANY,
                                                             "principal_filter": None, "host_filter": None, "operation": ANY, "permission_type": ANY}),
                "quotas": call(self.port, "describe_client_quotas", 1, {"components": []}),
                "users": call(self.port, "describe_user_scram_credentials", 0, {"users": None}),
                "features": call(self.port, "api_versions", 4, {"client_software_name": "a", "client_software_version": "1"})["finalized_features"]}

    def assert_untouched(self):
        self.assertEqual(self.state(), self.before)
        sent = b"".join(self.proxy.requests)
        self.assertEqual([each for each in (b"foreign", b"ffffffff-0000", *self.ids) if each in sent], [])

    def interrupt(self, number):
        """Sends the signal while the run has a topic, a member, an open transaction and configuration. Returns its exit code and its prefix."""
        holds, release = threading.Event(), threading.Event()
        self.addCleanup(release.set)

        def hold(response):
            holds.set()
            release.wait()
            return framed(response)

        def has_everything():
            state = self.state()
            return holds.is_set() and all(state[part] != self.before[part] for part in ("topics", "transactions")) and all(
                name in str(state["groups"]) for name in ("'protocol_type': 'consumer'", "-g'")) and ".marker" in str(state["configs"])

        for api in ("end_txn", "sync_group", "streams_group_describe", "share_acknowledge"):
            self.proxy.spoil(api, hold)
        with subprocess.Popen([braid.PROGRAM, "compat", self.server, "--out", self.out, "--timeout=600", "--prefix=_.", *only(*WAITING)],
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
            try:
                prefix = re.search(r"_\.braid-compat-\w+-", process.stderr.readline())[0]
                braid.eventually(has_everything, "the run's resources")
                process.send_signal(number)
                if number != signal.SIGKILL:
                    self.assertTrue(any("interrupted" in line for line in process.stderr))
                release.set()
                self.assertNotIn("Traceback", process.communicate(timeout=braid.PATIENCE_SECONDS)[1])
                return process.returncode, prefix
            finally:
                process.kill()

    def test_a_run_changes_nothing_else_and_lists_nothing_else(self):
        self.assertTrue(all("foreign-carol" in str(self.before[part]) for part in ("acls", "quotas", "users")))
        results = self.compat(self.server, BRAID_TABLE, *(["--level=strict"] if FULL else only(*DESTRUCTIVE)))
        self.assert_untouched()
        self.assertEqual([results[name]["verdict"] for name in ("topics are deleted", "groups are deleted", "transactions: listing")], ["same"] * 3)
        self.assertTrue(results["groups are deleted"]["left_out"])
        for name in ("leaders are elected", "features are lowered and raised", "a broker is altered while it runs", "offsets of the group without a name"):
            self.assertEqual((results[name]["verdict"], results[name]["compared"]), ("not run", 0))
            self.assertIn("--disposable-cluster", results[name]["obstacle"])
        self.assertNotIn("foreign", (self.out / "report.html").read_text())
        if FULL:
            self.assertEqual((self.saved["verdicts"]["core"], *(self.saved["verdicts"]["features"][name] for name in SECURITY)), ("passes",) * 4)

    def test_the_users_prefix_comes_before_every_name(self):
        prefix = "_not.mirrored-".ljust(USER_PREFIX_LENGTH_MAX, "x")
        chosen = ["--level=strict"] if FULL else only(CODECS, "consumer protocol: a regular*", "topics are deleted")
        results = self.compat(self.server, BRAID_TABLE, f"--prefix={prefix}", *chosen)
        self.assert_untouched()
        self.assertEqual((results[CODECS]["verdict"], results["topics are deleted"]["verdict"]), ("same", "same"))
        self.assertRegex(self.saved["prefix"], re.escape(prefix) + "braid-compat-[0-9a-f]{8}-")
        sent, own = b"".join(self.proxy.requests).replace(b"\\.", b"."), self.saved["prefix"].encode()
        self.assertEqual(sent.count(own), sent.count(own[len(prefix):]))
        self.assertRegex(self.done.stderr.splitlines()[1], "subscribe to a pattern, and mirrors.*--prefix")

    def test_ctrl_c_removes_what_the_run_has_created(self):
        self.assertEqual(self.interrupt(signal.SIGINT)[0], 130)
        self.assert_untouched()
        self.assertIn("the run was interrupted", (self.out / "results.json").read_text())

    def test_sigterm_does_too(self):
        self.assertEqual(self.interrupt(signal.SIGTERM)[0], 143)
        self.assert_untouched()

    def test_the_cleanup_tries_again(self):
        """The first request of each API is the probe before the scenarios."""
        for api in ("delete_topics", "delete_groups", "list_groups"):
            self.proxy.drop(api, (False, True, True))
        self.compat(self.server, *only("members cooperate"))
        self.assert_untouched()

    @unittest.skipUnless(FULL, "it waits for the timeout")
    def test_a_cleanup_that_keeps_failing_says_how_to_finish_it(self):
        self.proxy.drop("delete_topics", itertools.chain([False], itertools.repeat(True)))
        self.compat(self.server, "--timeout=10", *only(SHORT), expected=1)
        self.assertNotEqual(self.state(), self.before)
        self.proxy.drop("delete_topics", ())
        self.compat(self.server, "--clean-up", re.search(r"could not be removed, such as topic .* --clean-up (\S+)", self.done.stdout)[1])
        self.assert_untouched()

    @unittest.skipUnless(FULL, "it waits for the timeout")
    def test_a_failed_core_decides_the_exit_code_even_if_the_cleanup_fails_too(self):
        self.proxy.drop("delete_topics", itertools.chain([False], itertools.repeat(True)))
        self.proxy.spoil("produce", lambda response: None)
        self.compat(self.server, "--timeout=10", *only(CODECS), expected=10)
        self.assertRegex(self.first_line, "the core fails.* The cleanup is incomplete.$")

    def test_nothing_is_created_that_the_broker_fails_to_delete(self):
        self.proxy.drop("delete_groups", itertools.repeat(True))
        results = self.compat(self.server, *only(SHORT, "members cooperate"), expected=1)
        self.assertEqual([each["obstacle"] for each in results.values()], ["", "it needs deleting groups = allowed, and the cluster has no response"])
        self.assert_untouched()

    def test_what_a_killed_run_has_left_is_removed_on_request(self):
        _, prefix = self.interrupt(signal.SIGKILL)
        self.assertNotEqual(self.state(), self.before)
        for too_short in ("braid-compat-", "_.", "_.braid-compat-"):
            self.compat(self.server, "--clean-up", too_short, expected=2)
        self.compat(self.server, "--clean-up", prefix)
        self.assert_untouched()


if __name__ == "__main__":
    unittest.main()
