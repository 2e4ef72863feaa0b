"""The suite fails Braid behind a proxy with any one fault of faults/, and passes it behind a proxy with none or with harmless deviations."""

import concurrent.futures
import contextlib
import dataclasses
import json
import pathlib
import tempfile
import unittest

from braid_compat.limits import TIMEOUT_SECONDS
from braid_compat.protocol.schemas import API_KEYS
from braid_compat.results import DIFFERS, FAILS, PASSES, SAME, UNSEEN, UNSUPPORTED
from braid_compat.temporary_broker import SETTINGS
from faults import (  # noqa: F401 (they fill FAULTS)
    administration,
    fetching,
    groups,
    harmless,
    newer_groups,
    producing,
    refusals,
    transactions,
    with_configuration,
    with_deletions,
    with_rebalances,
    with_sessions,
    with_time,
)
from faults.table import FAULTS
from faulty_proxy import FaultyProxy
from harness import broker as braid
from harness.server_process import TIMEOUT_FACTOR, reserve_port
from proxied_call import Rewriter

# With these, a run observes compaction and retention.
OBSERVABLE = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 500, "log.cleaner.backoff.ms": 500}
AUTHORIZED = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
SHORT_TIMEOUT_SECONDS = 10  # many faults are found only when it is over
PARALLEL_RUNS = 6  # they mostly wait
COMBINED_FAULT = "closes_on_codecs_headers_tombstones_and_large_records"
EVERYDAY_FAULTS = (COMBINED_FAULT, "shows_aborted_records", "stores_retries_again")


@dataclasses.dataclass(frozen=True)
class Outcome:
    exit_code: int
    results: dict  # results.json
    output: str


def run_suite(apis, change, scenarios=(), timeout=TIMEOUT_SECONDS):
    """Runs the scenarios whose names contain these texts, or all. Each run has a new broker, because a fault may prevent the cleanup."""
    with contextlib.closing(FaultyProxy(Rewriter(apis, change))) as proxy, tempfile.TemporaryDirectory(prefix="braid-") as out:
        proxy.target = reserve_port()
        addresses = {"listeners": f"PLAINTEXT://127.0.0.1:{proxy.target}", "advertised.listeners": f"PLAINTEXT://127.0.0.1:{proxy.port}",
                     "advertised.port.bind.enable": "false"}
        with braid.Broker(SETTINGS | OBSERVABLE | AUTHORIZED | harmless.SETTINGS.get(change, {}) | addresses):
            done = braid.run("compat", f"--bootstrap-server=127.0.0.1:{proxy.port}", f"--out={out}", f"--timeout={timeout * TIMEOUT_FACTOR:.0f}",
                             "--level=features", *(f"--only=*{each}*" for each in scenarios), seconds=10 * braid.PATIENCE_SECONDS)
        results = pathlib.Path(out, "results.json")
        assert results.exists() and "Traceback" not in done.stderr, done.stderr
        assert not proxy.errors, proxy.errors[0]
        return Outcome(done.returncode, json.loads(results.read_text()), done.stdout)


def run_with_fault(name):
    """It takes a name, because some faults cannot be passed to another process."""
    return run_suite(FAULTS[name].apis, FAULTS[name].change, [FAULTS[name].scenario], SHORT_TIMEOUT_SECONDS)


class Case(unittest.TestCase):
    def setUp(self):
        self.pool = self.enterContext(concurrent.futures.ProcessPoolExecutor(PARALLEL_RUNS))  # in threads, the proxies would wait for each other

    def assert_found(self, faults):
        """A run without a fault has the same scenarios, timeout and load, so it shows that the failures have no other cause."""
        control = self.pool.submit(run_suite, (), harmless.changes_nothing, {each.scenario for each in faults}, SHORT_TIMEOUT_SECONDS)
        runs = {each: self.pool.submit(run_with_fault, each.name) for each in faults}
        with self.subTest("without a fault"):
            outcome = control.result()
            self.assertEqual((outcome.exit_code, {each["verdict"] for each in outcome.results["scenarios"]}), (0, {SAME}), outcome.output)
        for fault, run in runs.items():
            with self.subTest(fault.name):
                outcome = run.result()
                scenario, = outcome.results["scenarios"]
                verdicts = outcome.results["verdicts"]
                self.assertEqual((scenario["verdict"], verdicts["features"].get(scenario["feature"], verdicts["core"])), (DIFFERS, FAILS),
                                 f"{fault.impact}\n{outcome.output}")
                self.assertNotEqual(outcome.exit_code, 0)


class SomeFaults(Case):
    def test_each_fails_the_core_or_its_feature(self):
        self.assert_found([FAULTS[name] for name in EVERYDAY_FAULTS])


class AllFaults(Case):
    def test_each_fails_the_core_or_its_feature(self):
        self.assert_found(FAULTS.values())


class WholeRuns(Case):
    def test_harmless_deviations_fail_nothing(self):
        runs = [(change, absent, self.pool.submit(run_suite, API_KEYS, change)) for change, absent in harmless.DEVIATIONS.items()]
        for change, absent, run in runs:
            with self.subTest(change.__name__):
                outcome = run.result()
                verdicts = outcome.results["verdicts"]
                others = {name: verdict for name, verdict in verdicts["features"].items() if verdict != PASSES}
                self.assertEqual((outcome.exit_code, verdicts["core"], others), (0, PASSES, dict.fromkeys(absent, UNSUPPORTED)), outcome.output)
                cleaning = {verdicts["detailed_features"][name] for name in ("compaction", "retention")}
                self.assertEqual(cleaning, {UNSEEN if change is harmless.hides_its_settings else PASSES}, outcome.output)

    def test_the_first_line_reports_a_broken_core(self):
        outcome = run_suite(FAULTS[COMBINED_FAULT].apis, FAULTS[COMBINED_FAULT].change)
        self.assertEqual(outcome.exit_code, 10, outcome.output)
        self.assertIn("the core fails", outcome.output.partition("\n")[0])


if __name__ == "__main__":
    unittest.main()
