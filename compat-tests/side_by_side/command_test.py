"""The verdicts and the exit codes of `braid compat`, on brokers that work and on faulty ones. BRAID_FULL adds the slow cases."""

import json
import os
import re
import struct
import threading
import unittest
from unittest import mock

from braid_compat import cli, runner
from braid_compat.client.discovery import discover
from braid_compat.client.security import Security
from braid_compat.selection import scenarios_up_to
from braid_compat.strict.comparing import ExpectedDifferences
from command_case import BRAID_TABLE, CODECS, FULL, SHORT, CommandCase, only
from faulty_proxy import framed

DIFFERING = "a member id is given back unused"  # Braid deliberately differs from Kafka in this strict scenario
COMMITS = "a commit shows all records of a transaction and an abort none"


class FaultyBroker(CommandCase):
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
        self.assertEqual(self.junit_cases("failure"), set(expected))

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

    def test_a_failed_core_is_the_first_line_and_its_impact_follows(self):
        self.start_behind_proxy()
        self.proxy.spoil("produce", lambda response: None)
        impact = self.compat(self.server, "--label=Mine 1.0", *only(CODECS), expected=10)[CODECS]["impact"]
        self.assertEqual(self.first_line, "Mine 1.0 (selected scenarios only): the core fails (records). The features were not run.")
        self.assertEqual((self.saved["summary"], self.saved["verdicts"]["core"]), (self.first_line, "fails"))
        self.assertRegex(self.done.stdout, rf"fails \(core\): {CODECS}\n  impact: {impact}\n  .*expected .*, actual .*closed")

    def test_a_broken_feature_fails_the_run(self):
        self.start_behind_proxy()
        self.proxy.spoil("end_txn", lambda response: None)
        self.compat(self.server, *only(COMMITS), expected=10)
        self.assertIn("the core was not run. Features that fail: transactions.", self.first_line)

    @unittest.skipUnless(FULL, "it needs two runs")
    def test_an_absent_feature_fails_only_a_run_that_has_nothing_else(self):
        self.start_behind_proxy(**{"group.coordinator.rebalance.protocols": "classic"})
        self.compat(self.server, "--level=features", *only("KIP-848 groups"), expected=1)
        self.assertRegex(self.first_line, "Features not supported: KIP-848 groups.* No scenario could run.")
        self.compat(self.server, "--level=features", *only("KIP-848 groups", CODECS))
        self.assertIn("Features not supported: KIP-848 groups.", self.first_line)

    @unittest.skipUnless(FULL, "it waits for the timeout")
    def test_a_lost_broker_is_no_verdict(self):
        self.start_behind_proxy()
        self.proxy.spoil("produce", lambda response: self.broker.kill())
        self.compat(self.server, "--timeout=10", *only(CODECS), expected=1)
        self.assertIn("A broker stopped responding.", self.first_line)

    def test_a_run_ends_early_after_too_many_timeouts(self):
        self.start_behind_proxy()
        cluster = discover([("127.0.0.1", self.proxy.port)], Security(), 60, is_temporary=True)
        chosen = [each for each in scenarios_up_to("strict") if each.name in (CODECS, COMMITS, SHORT)]
        self.proxy.spoil("produce", lambda response: b"")
        cluster.timeout = 0.5
        with mock.patch.object(runner, "TIMED_OUT_SCENARIOS_MAX", 1), mock.patch.object(runner, "is_alive", lambda *_, **__: True):
            run = runner.Runner(cluster, ExpectedDifferences(), threading.Event(), False).run("", chosen, 1, lambda _: None)
        self.assertEqual([each.obstacle == runner.OVER_BUDGET for each in run.results], [False, True, True])
        self.assertIn("too many scenarios timed out", run.problem)
        self.assertNotEqual(cli.exit_code(run), 0)


class TemporaryBroker(CommandCase):
    def test_braid_is_judged_by_the_same_rules_and_a_table_decides_only_the_exit_code(self):
        elsewhere = {"KAFKA_NUM_PARTITIONS": "7", "BRAID_BOOTSTRAP_SERVER": "no port:"}
        results = self.compat(BRAID_TABLE, *only(DIFFERING, "topics are made when *", "delegation *"), environment=elsewhere)
        self.assertEqual([each["verdict"] for each in results.values()], ["same", "differs", "same"])
        self.assertIn("differs, known (1): nobody rebalances", self.done.stdout)
        for table in ([], ["--known-differences", os.devnull]):
            self.assertEqual(self.compat(*only(DIFFERING), *table, "-o", "json", expected=10)[DIFFERING]["verdict"], "differs")
            self.assertEqual(json.loads(self.done.stdout), self.saved)
            self.assertEqual("add --level features" in self.done.stderr, not table)

    def test_strict_differences_are_information_unless_they_are_to_fail(self):
        self.compat("--level=strict", *only(DIFFERING))
        self.assertIn(f"differs (for information): {DIFFERING}", self.done.stdout)
        self.assertNotIn("Strict", self.first_line)
        self.compat("--level=strict", "--fail-on-strict", *only(DIFFERING), expected=10)
        self.assertIn("in 0 of the 1 scenarios", self.first_line)

    @unittest.skipUnless(FULL, "it runs every scenario")
    def test_braid_passes_without_options(self):
        results = self.compat()
        self.assertTrue(self.first_line.startswith("Braid: the core passes. Features that pass: "), self.first_line)
        self.assertEqual((results[DIFFERING]["verdict"], results[DIFFERING]["fails"]), ("differs", False))

    @unittest.skipUnless(FULL, "it needs three runs")
    def test_results_are_compared(self):
        self.compat("--label=first", *only(SHORT))
        earlier = (self.out / "results.json").rename(self.out / "earlier.json")
        self.compat("--label=second", *only(CODECS))
        later = (self.out / "results.json").rename(self.out / "later.json")
        self.compat("--compare", earlier, "--compare", later)
        self.assertRegex(self.done.stdout, r"^ +first +second\ncore +not run +partly run\n")
        self.assertIn("<th>second</th>", (self.out / "comparison.html").read_text())

    def test_invalid_usage(self):
        for arguments in (only("no such scenario"), ["--disposable-cluster"], ["--jobs=0"], ["--known-differences", __file__], ["--prefix=a/b"],
                          ["--compare", __file__]):
            self.compat(*arguments, expected=2)


if __name__ == "__main__":
    unittest.main()
