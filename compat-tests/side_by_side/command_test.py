"""`braid compat` as a user runs it. With BRAID_FULL, every scenario runs beside the foreign resources.

BRAID_COMPAT_PYTHON names a version of Python from conda-forge, which the command then finds as python3."""

import itertools
import json
import os
import pathlib
import re
import signal
import struct
import subprocess
import tempfile
import threading
import unittest
from xml.etree import ElementTree

from braid_compat.strict.odd_batches import batch
from braid_compat.temporary_broker import SETTINGS
from faulty_proxy import FaultyProxy, framed
from harness import broker as braid
from harness import fetched
from harness.certificates import AUTHORITY, Identity, properties_file
from harness.schema_client import call
from harness.secure_broker import AUTHORIZER, PASSWORD, PLAIN_MODULE, SCRAM_MODULE, TRUST, SecureBroker
from harness.server_process import reserve_port

FULL = bool(os.environ.get("BRAID_FULL"))
TOPIC, GROUP = 2, 32
# The scenarios themselves use most of these names, before the prefix is added.
FOREIGN_TOPICS, FOREIGN_GROUPS = ("t", "u", "missing", "foreign-orders", "braid-compat-ffffffff-0000-t"), ("g", "h", "", "foreign-billing")
DESTRUCTIVE = ("topics are deleted", "groups are deleted", "offsets of the group *", "configuration is replaced", "leaders are elected", "features are *",
               "a broker is altered *", "consumer protocol: a regular*", "share groups: members", "streams: internal topics", "transactions: listing")
# Each of these waits for seconds, with members, open transactions and configuration in place.
WAITING = ("a silent member is removed", "transactions: requests when ongoing*", "streams: standby tasks", "share groups: sessions")
SHORT = "batches have their limits"
ALL, READ, WRITE, CREATE, DELETE, DESCRIBE_CONFIGS = 2, 3, 4, 5, 6, 10  # the operations of ACLs
BOB = {"sasl.mechanism": "PLAIN", "sasl.jaas.config": f'{PLAIN_MODULE} username="bob" password="hush-bob";'}


def setUpModule():
    if version := os.environ.get("BRAID_COMPAT_PYTHON"):
        try:
            os.environ["PATH"] = f"{fetched.conda_prefix(f'python={version}')}/bin:{os.environ['PATH']}"
        except fetched.NotRun as reason:
            raise unittest.SkipTest(str(reason)) from None
        assert subprocess.check_output(["python3", "--version"], text=True).startswith(f"Python {version}.")


def only(*patterns):
    return [f"--only={pattern}" for pattern in patterns]


def allow(broker, *operations):
    """Lets bob do this with the topics of every run."""
    right = {"resource_type": TOPIC, "resource_name": "braid-compat-", "resource_pattern_type": 4, "principal": "User:bob", "host": "*", "permission_type": 3}
    created = call(broker.ports["PLAINTEXT"], "create_acls", 3, {"creations": [{**right, "operation": each} for each in operations]})
    assert {each["error_code"] for each in created["results"]} == {0}, created


class Case(unittest.TestCase):
    def setUp(self):
        self.out = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def compat(self, *arguments, expected=0, environment=None):
        """Returns the scenarios of results.json by name."""
        self.done = braid.run("compat", "--out", self.out, *arguments, environment=environment, seconds=20 * braid.PATIENCE_SECONDS)
        self.assertEqual(self.done.returncode, expected, self.done.stdout + self.done.stderr)
        self.assertNotIn("Traceback", self.done.stderr)
        results = self.out / "results.json"
        return {each["scenario"]: each for each in json.loads(results.read_text())["scenarios"]} if results.exists() else {}

    def start_behind_proxy(self, **settings):
        self.proxy = FaultyProxy()
        self.addCleanup(self.proxy.close)
        self.proxy.target = self.port = reserve_port()
        addresses = {"listeners": f"PLAINTEXT://127.0.0.1:{self.port}", "advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.proxy.port}",
                     "advertised.port.bind.enable": "false"}
        self.enterContext(braid.Broker(SETTINGS | addresses | settings))
        self.server = f"--bootstrap-server=127.0.0.1:{self.proxy.port}"


class BesideForeignResources(Case):
    def setUp(self):
        super().setUp()
        self.start_behind_proxy()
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
        self.before = self.state()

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
        with subprocess.Popen([braid.PROGRAM, "compat", self.server, "--out", self.out, "--timeout=600", *only(*WAITING)],
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
            try:
                prefix = re.search(r"braid-compat-\w+-", process.stderr.readline())[0]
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
        results = self.compat(self.server, *([] if FULL else only(*DESTRUCTIVE)))
        self.assert_untouched()
        self.assertEqual([results[name]["verdict"] for name in ("topics are deleted", "groups are deleted", "transactions: listing")], ["same"] * 3)
        self.assertTrue(results["groups are deleted"]["left_out"])
        for name in ("leaders are elected", "features are lowered and raised", "a broker is altered while it runs", "offsets of the group without a name"):
            self.assertEqual((results[name]["verdict"], results[name]["compared"]), ("not run", 0))
            self.assertIn("--disposable-cluster", results[name]["obstacle"])
        self.assertNotIn("foreign", (self.out / "report.html").read_text())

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

    def test_nothing_is_created_that_the_broker_fails_to_delete(self):
        self.proxy.drop("delete_groups", itertools.repeat(True))
        results = self.compat(self.server, *only(SHORT, "members cooperate"), expected=1)
        self.assertEqual([each["obstacle"] for each in results.values()], ["", "it needs deleting groups = allowed, and the cluster has no response"])
        self.assert_untouched()

    def test_what_a_killed_run_has_left_is_removed_on_request(self):
        _, prefix = self.interrupt(signal.SIGKILL)
        self.assertNotEqual(self.state(), self.before)
        self.compat(self.server, "--clean-up", "braid-compat-", expected=2)
        self.compat(self.server, "--clean-up", prefix)
        self.assert_untouched()


class FaultyBroker(Case):
    def test_each_fault_costs_one_scenario_and_is_shown_in_every_format(self):
        self.start_behind_proxy()
        self.proxy.spoil("offset_for_leader_epoch", lambda response: None)
        self.proxy.spoil("delete_records", lambda response: b"HTTP/1.1 400 Bad Request\r\n\r\n")
        self.proxy.spoil("describe_cluster", lambda response: framed(response[:-9]))
        self.proxy.spoil("offset_delete", lambda response: framed(response[:-2] + struct.pack(">h", 42)))
        wrong = "offsets of topics in use are not deleted"
        expected = {"epochs end": "closed", "records are deleted": "garbage", "the cluster is described": "garbage", wrong: 42}
        if FULL:
            self.proxy.spoil("describe_producers", lambda response: b"")
            expected["transactions: isolation"] = "no response"
        results = self.compat(self.server, *only(*expected, SHORT), expected=10)
        self.assertIn(results.pop(SHORT)["verdict"], ("same", "differs harmlessly"))
        self.assertEqual({name: (each["verdict"], each["findings"][0]["differences"][0]["broker"]) for name, each in results.items()},
                         {name: ("differs", value) for name, value in expected.items()})
        finding = results[wrong]["findings"][0]
        self.assertEqual((finding["request"]["group_id"], *(finding[side]["topics"]["t"]["partitions"]["0"]["error_code"] for side in ("kafka", "broker"))),
                         ("g", 86, 42))
        self.assertIn("Kafka 86 (GROUP_SUBSCRIBED_TO_TOPIC), broker 42 (INVALID_REQUEST)", self.done.stdout)
        self.assertIn("42 (INVALID_REQUEST)", (self.out / "report.html").read_text())
        self.assertEqual({case.get("name") for case in ElementTree.parse(self.out / "junit.xml").findall("*/testcase[failure]")}, set(expected))

    def test_a_fault_in_a_request_that_the_runner_uses_itself_costs_only_the_scenarios_that_send_it(self):
        self.start_behind_proxy()
        broken = ("describe_configs", "describe_log_dirs", "incremental_alter_configs", "list_config_resources", "list_groups", "list_transactions")
        for api in broken:
            self.proxy.spoil(api, lambda response: b"garbage")
        results = self.compat(self.server, *only("members cooperate", "directories are described"), expected=10)
        self.assertEqual([each["verdict"] for each in results.values()], ["same", "differs"])
        self.assertCountEqual(re.findall(r"The runner did without (\w+)", self.done.stdout), broken)

    def test_a_broker_that_is_not_there_is_a_failure(self):
        self.start_behind_proxy()
        self.proxy.spoil("api_versions", lambda response: None)
        self.compat(self.server, expected=1)
        self.assertIn("does not respond as a Kafka broker", self.done.stderr)

    def test_a_setting_that_a_scenario_depends_on_keeps_it_from_running(self):
        self.start_behind_proxy(**{"auto.create.topics.enable": "false", "log.retention.ms": "86400000"})
        results = self.compat(self.server, *only("topics are made *"))
        self.assertEqual(results["topics are made when they are asked for"]["obstacle"], "it needs auto.create.topics.enable = true, and the cluster has false")
        self.assertIn("Another 1 did not run.", self.done.stdout)
        self.assertEqual(results["topics are made as each version says"]["verdict"], "differs harmlessly")


class TemporaryBroker(Case):
    def test_braid_is_judged_by_the_same_rules_and_its_table_decides_only_the_exit_code(self):
        differing, elsewhere = "a member id is given back unused", {"KAFKA_NUM_PARTITIONS": "7", "BRAID_BOOTSTRAP_SERVER": "no port:"}
        results = self.compat(*only(differing, "topics are made when *", "delegation *"), environment=elsewhere)
        self.assertEqual([each["verdict"] for each in results.values()], ["same", "differs", "same"])
        self.assertIn("differs, known (1): nobody rebalances", self.done.stdout)
        self.assertEqual(self.compat(*only(differing), "--known-differences", os.devnull, "-o", "json", expected=10)[differing]["verdict"], "differs")
        self.assertEqual(json.loads(self.done.stdout), json.loads((self.out / "results.json").read_text()))

    def test_invalid_usage(self):
        for arguments in (only("no such scenario"), ["--disposable-cluster"], ["--jobs=0"], ["--known-differences", __file__]):
            self.compat(*arguments, expected=2)


class SecuredBroker(Case):
    def log_in(self, broker, protocol, settings, *arguments, expected=0):
        file = properties_file({"security.protocol": protocol, **TRUST, **settings})
        results = self.compat("-b", f"127.0.0.1:{broker.ports[protocol]}", "--command-config", file, *arguments, expected=expected)
        self.assertNotIn("hush", self.done.stdout + self.done.stderr)
        return results

    def test_tls_and_sasl(self):
        scram = {"sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": f'{SCRAM_MODULE} \\\n  username="alice" password="{PASSWORD}";'}
        own = Identity("CN=client", AUTHORITY)
        with SecureBroker(SETTINGS | {"listener.name.ssl.ssl.client.auth": "required"}) as broker:
            self.log_in(broker, "SASL_SSL", scram, *only("members cooperate"))
            self.log_in(broker, "SSL", {"ssl.certificate.location": own.certificate_file, "ssl.key.location": own.key_file}, *only(SHORT))
            self.log_in(broker, "SASL_SSL", scram | {"ssl.truststore.location": Identity("CN=other").certificate_file}, *only(SHORT), expected=1)
            self.assertIn("certificate verify failed", self.done.stderr)
            self.log_in(broker, "SASL_PLAINTEXT", {"sasl.mechanisms": "PLAIN", "sasl.username": "alice", "sasl.password": "hush"}, *only(SHORT), expected=1)
            self.assertIn("cannot log in", self.done.stderr)

    def test_a_user_who_may_not_delete_topics_creates_none(self):
        """A broker reports a missing topic before it checks the Delete right, so deleting one does not show the lack."""
        with SecureBroker(SETTINGS | AUTHORIZER | {"super.users": "User:ANONYMOUS"}) as broker:
            allow(broker, READ, WRITE, CREATE)
            results = self.log_in(broker, "SASL_PLAINTEXT", BOB, *only(SHORT), expected=1)
            self.assertEqual(results[SHORT]["obstacle"], "it needs deleting topics = allowed, and the cluster has TOPIC_AUTHORIZATION_FAILED")
            self.assertEqual([each for each in call(broker.ports["PLAINTEXT"], "metadata", 12, {"topics": None})["topics"] if not each["is_internal"]], [])
            allow(broker, DELETE)
            self.assertIn("a right is missing: create_topics", self.log_in(broker, "SASL_PLAINTEXT", BOB, *only(SHORT), expected=1)[SHORT]["obstacle"])
            allow(broker, DESCRIBE_CONFIGS)
            self.assertEqual(self.log_in(broker, "SASL_PLAINTEXT", BOB, *only(SHORT))[SHORT]["obstacle"], "")

    def test_a_missing_right_means_not_run(self):
        with SecureBroker(SETTINGS | AUTHORIZER | {"super.users": "User:ANONYMOUS"}) as broker:
            allow(broker, ALL)
            results = self.log_in(broker, "SASL_PLAINTEXT", BOB,
                                  *only(SHORT, "members cooperate", "directories are described", "topics are made when *", "transactions: listing"))
        self.assertEqual({name: each["obstacle"] for name, each in results.items()}, {
            SHORT: "", "members cooperate": "it needs deleting groups = allowed, and the cluster has GROUP_AUTHORIZATION_FAILED",
            "directories are described": "it needs describing directories = allowed, and the cluster has CLUSTER_AUTHORIZATION_FAILED",
            "transactions: listing": "a right is missing: find_coordinator got TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
            "topics are made when they are asked for":
                "it depends on auto.create.topics.enable, and reading that needs the DescribeConfigs right on the cluster"})


if __name__ == "__main__":
    unittest.main()
