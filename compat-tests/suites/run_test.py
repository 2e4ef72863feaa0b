"""What judges the suites, tried with a made-up one: nothing is fetched, and no broker runs."""

import contextlib
import html.parser
import io
import json
import pathlib
import shutil
import tempfile
import time
import unittest
from unittest import mock

import judging
import page
import recorded
import report
import run
import scope
import whole_run
from suite import FAIL, PASS, SKIP, Result, Suite, call


class Made(Suite):
    """Its tests come to what it is told, one outcome a run."""

    name = "made"
    streams = 2

    def __init__(self, **outcomes):
        self.outcomes = outcomes

    def run(self, test, broker, log):
        return self.outcomes[test].pop(0)


def tables(of_kafka, differences=()):
    """In place of the files in this folder."""
    return mock.patch.multiple(scope, of_kafka=lambda: {("made", test): outcome for test, outcome in of_kafka.items()},
                               rules=lambda _: [scope.Rule("made", pattern, "a reason") for pattern in differences])


class Judging(unittest.TestCase):
    def test_only_what_is_worse_than_on_kafka_counts_and_a_listed_difference_must_be_one(self):
        for outcome, of_kafka, listed, worse, wrong in [
                (PASS, PASS, False, False, False), (FAIL, PASS, False, True, True), (SKIP, PASS, False, True, True), (FAIL, FAIL, False, False, False),
                (FAIL, SKIP, False, True, True), (PASS, FAIL, False, False, False), (FAIL, PASS, True, True, False), (PASS, PASS, True, False, True)]:
            with self.subTest(outcome=outcome, of_kafka=of_kafka, listed=listed), tables({"t": of_kafka}, ["t"] if listed else []):
                judged, = judging.judge([Result("made", "t", outcome, 1)])
                self.assertEqual((judged.worse, judged.wrong), (worse, wrong))

    def test_a_failure_is_worse_than_what_was_never_run_on_kafka(self):
        with tables({}):
            judged = judging.judge([Result("made", "passes", PASS, 1), Result("made", "fails", FAIL, 1)])
        self.assertEqual([(each.result.test, each.worse) for each in judged], [("fails", True), ("passes", False)])

    def test_a_part_passes_on_kafka_where_the_whole_test_does(self):
        for of_kafka, test, expected in [({"t": PASS}, "t/a", PASS), ({"t": PASS}, "t/a/b", PASS), ({"t": PASS, "t/a": SKIP}, "t/a", SKIP),
                                         ({"t": FAIL}, "t/a", "?"), ({"t": SKIP}, "t/a", "?"), ({"t": PASS, "t/a": FAIL}, "t/a/b", "?"), ({}, "t", "?")]:
            with self.subTest(of_kafka=of_kafka, test=test), tables(of_kafka):
                judged, = judging.judge([Result("made", test, PASS, 1)])
                self.assertEqual(judged.kafka, expected)


class Running(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def test_what_fails_runs_once_more_alone_unless_kafka_fails_too(self):
        suite = Made(steady=[(PASS, "")], late=[(FAIL, "too late"), (PASS, "")], broken=[(FAIL, "no"), (FAIL, "still no")], known=[(FAIL, "its own")])
        with tables({"steady": PASS, "late": PASS, "broken": PASS, "known": FAIL}):
            results = {result.test: result for result in run.run_tests(suite, list(suite.outcomes), "nowhere", self.folder / "logs")}
        self.assertEqual({test: (result.outcome, result.repeated) for test, result in results.items()},
                         {"steady": (PASS, False), "late": (PASS, True), "broken": (FAIL, True), "known": (FAIL, False)})
        self.assertIn("too late", results["late"].detail)
        self.assertEqual(results["broken"].detail, "still no")

    def test_a_hanging_test_ends_with_all_that_it_started(self):
        alive = self.folder / "alive"
        begin = time.monotonic()
        self.assertIsNone(call(["sh", "-c", f"(while :; do echo >>{alive}; sleep 0.01; done) & wait"], self.folder / "log", 0.5))
        self.assertLess(time.monotonic() - begin, 10)
        written = alive.stat().st_size
        with self.assertRaises(TimeoutError):
            self._wait_for_growth(alive, written, 0.2)

    def _wait_for_growth(self, file, size, seconds):
        end = time.monotonic() + seconds
        while file.stat().st_size == size:
            if time.monotonic() > end:
                raise TimeoutError
        self.fail("a process outlived its test")


class Page(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_a_whole_run_leaves_a_file_with_differences_first(self):
        with mock.patch.object(whole_run, "WORK", self.folder), tables({"a": PASS, "b": PASS}):
            (whole_run.WORK / "braid").mkdir()
            whole_run.save("braid", whole_run.WholeRun("made", "1", "abc", 0, [Result("made", "a", PASS, 1.0), Result("made", "b", FAIL, 2.0)], {}))
            rows = json.loads(whole_run.path("braid", "made").read_text())["results"]
        self.assertEqual([(row["test"], row["kafka_4_4"], row["braid"], row["seconds"]) for row in rows], [("b", PASS, FAIL, 2.0), ("a", PASS, PASS, 1.0)])

    def test_a_run_updates_its_tests_and_keeps_the_others_with_their_revisions(self):
        self.enterContext(mock.patch.object(recorded, "TABLE", self.folder / "braid.tsv"))
        self.enterContext(mock.patch.object(scope, "without_broker", lambda: {("made", "unit")}))
        self.enterContext(tables({"a": PASS, "b|b": PASS, "unit": PASS}))
        recorded.save([])
        tests = {"a": "", "b|b": "", "unit": "", "only here": "", "gone": ""}
        recorded.update("made", "1", tests, [Result("made", test, PASS, 1.0) for test in tests], "old")
        tests = {"a": "", "b|b": "", "unit": "", "only here": "", "new": "", "outside": "a mock"}
        recorded.update("made", "1", tests, [Result("made", "b|b", FAIL, 2.0, "what\tit said")], "new")
        text = page.text(recorded.load())
        for line in ("| made | 1 | 2 | 2 | 1 | 1 | 0 | 2 |\n", "| made | a mock | 1 |", "| made | no result yet | 1 |",
                     "| made | uses no broker | 1 |", "| made | never ran on Kafka | 1 |", "- made, b/b: what it said", "come from 2 revisions"):
            self.assertIn(line, text)
        self.assertNotIn("gone", [row.result.test for row in recorded.load()])
        recorded.update("made", "1", tests, [Result("made", "a", PASS, 1.0)], "new")
        self.assertIn("All results come from revision new of Braid.", page.text(recorded.load()))
        recorded.update("made", "2", {"a": ""}, [], "new")
        self.assertEqual([row.result.outcome for row in recorded.load()], [recorded.NOT_RUN])

    def test_the_page_in_the_docs_is_that_of_the_tables(self):
        rows = recorded.load()
        self.assertEqual(page.PAGE.read_text(), page.with_results(page.PAGE.read_text(), rows), "run compat-tests/suites/run.py --page")
        self.assertLessEqual(scope.without_broker(), {(row.result.suite, row.result.test) for row in rows})


class Quick(unittest.TestCase):
    # By folder of broker/api, so that a new family of requests needs a feature here.
    FEATURES = {
        "data": {"producing", "consuming", "compression", "offset lookup", "deleting records", "compaction"},
        "topics": {"topic administration"}, "configs": {"configuration", "client metrics"}, "share": {"share groups"},
        "groups": {"classic groups", "KIP-848 groups", "static membership", "group administration", "streams groups"},
        "transactions": {"idempotence and transactions", "exactly-once processing across crashes"}, "security": {"SASL", "ACLs", "quotas"},
        "replicas": {"replication and reassignment"}, "cluster": {"cluster administration"}}

    def setUp(self):
        self.judged = judging.judge([row.result for row in recorded.load() if row.result.outcome != recorded.NOT_RUN])

    def chosen(self, option):
        rules = run.selection(run.parse([option]))
        return [each for each in self.judged if scope.first(rules, each.result.suite, each.result.test)]

    def test_every_feature_has_tests_that_use_a_broker_and_pass_on_both(self):
        private = {"testing", "group_reports", "audit"}  # no request of a client is handled there
        self.assertEqual(set(self.FEATURES), {path.name for path in (recorded.ROOT / "broker/api").iterdir() if path.is_dir()} - private)
        features = report.by_feature(self.chosen("--quick"))
        self.assertLessEqual(set().union(*self.FEATURES.values()), set(features))
        for rule in scope.rules("quick.tsv"):
            found = {(each.kafka, each.result.outcome, page.why_not_counted(each)) for each in features[rule.reason]
                     if rule.holds(each.result.suite, each.result.test)}
            self.assertEqual(found, {(PASS, PASS, "")}, rule)

    def test_it_adds_little_to_the_everyday_selection(self):
        """The durations were recorded on a busy machine, so an idle one needs less."""
        everyday, quick = self.chosen("--everyday"), self.chosen("--quick")
        self.assertTrue(all(each in quick for each in everyday))
        self.assertLess(sum(each.result.seconds / run.SUITES[each.result.suite].streams for each in quick if each not in everyday), 180)


class Texts(html.parser.HTMLParser):
    def __init__(self, source):
        super().__init__()
        self.tags, self.texts = set(), []
        self.feed(source)

    def handle_starttag(self, tag, attrs):
        self.tags.add(tag)

    def handle_data(self, data):
        self.texts.append(data)


class Command(unittest.TestCase):
    """Runs main() on copies of the tracked files, with a suite that needs no broker."""

    MARKUP = '</td><script>alert("&amp;")</script>'

    def setUp(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.tracked, self.work = folder / "tracked", folder / "build"
        self.tracked.mkdir()
        for path in (*scope.HERE.glob("*.tsv"), page.PAGE):
            shutil.copy(path, self.tracked)
        self.outcomes = {"TestShareGroup": (PASS, ""), "TestSCRAMAuth": (PASS, ""), "TestPing": (PASS, ""), self.MARKUP: (PASS, "")}
        suite = mock.Mock(version="1", tests=lambda: list(self.outcomes))
        suite.name = "franz-go"

        def run_suite(_suite, _kind, tests, _brokers):
            return [Result("franz-go", test, self.outcomes[test][0], 9.9, self.outcomes[test][1]) for test in tests]

        for owner, name, value in ((scope, "HERE", self.tracked), (recorded, "TABLE", self.tracked / "braid.tsv"), (whole_run, "WORK", self.work),
                                   (page, "PAGE", self.tracked / page.PAGE.name), (recorded, "revision", lambda: "abc1234"),
                                   (run, "SUITES", {"franz-go": lambda: suite}), (run, "run_suite", run_suite)):
            self.enterContext(mock.patch.object(owner, name, value))

    def main(self, *arguments):
        """The exit code and the names of the tracked files that changed."""
        before = {path: path.read_text() for path in self.tracked.iterdir()}
        with contextlib.redirect_stdout(io.StringIO()) as self.out, contextlib.redirect_stderr(io.StringIO()) as self.err:
            code = run.main(list(arguments))
        return code, {path.name for path in self.tracked.iterdir() if path.read_text() != before.get(path)}

    def test_only_publish_changes_tracked_files(self):
        for arguments in ("", "franz-go", "--quick", "--everyday franz-go", "--on kafka", "--on kafka --quick", "--tests TestPing", "--cluster",
                          "--layout partition", "--layout log-per-partition", "--layout hybrid", "--format json"):
            self.assertEqual(self.main(*arguments.split()), (0, set()), arguments)
        self.assertEqual(self.main("--publish"), (0, {"braid.tsv", "compatibility.md"}))
        self.assertIn("| franz-go | 1 | 3 | 3 | 3 | 0 | 0 | 1 |\n", page.PAGE.read_text())
        self.assertEqual({row.revision for row in recorded.load() if row.result.suite == "franz-go"}, {"abc1234"})
        self.assertIn("## Real clients", page.PAGE.read_text())
        self.assertEqual(self.main("--publish", "--on", "kafka"), (0, {"kafka_4_4.tsv", "compatibility.md"}))
        for arguments in (["--cluster"], ["--layout", "partition"], ["--layout", "shared-log"]):
            with self.assertRaises(SystemExit):
                self.main("--publish", *arguments)

    def test_a_given_broker_gets_the_tests_that_need_no_control_and_no_known_differences(self):
        suite, given = run.SUITES["franz-go"](), ["--bootstrap-server", "127.0.0.1:1"]
        suite.streams, suite.needs_control = 1, lambda test: "a reason" if "SCRAM" in test else ""
        suite.result = lambda test, broker, log: Result("franz-go", test, FAIL if test == "TestPing" else PASS, 1, broker)
        with (self.tracked / "expected_differences.tsv").open("a") as table:
            table.write("franz-go\tTestPing\tknown on Braid\n")
        for refused in (given, [*given, "--disposable-cluster", "--publish"], [*given, "--disposable-cluster", "--cluster"]):
            self.assertRaises(SystemExit, self.main, *refused)
        self.assertEqual(self.main(*given, "--disposable-cluster", "--tests", "Test*", "--format", "json"), (1, set()))
        printed = json.loads(self.out.getvalue())
        self.assertEqual({test["test"]: test["worse"] for test in printed["tests"]}, {"TestPing": True, "TestShareGroup": False})
        self.assertEqual(list(printed["not_run"]), ["franz-go, 1 of its tests (a reason)"])

    def test_the_other_commands_of_dev_do_not_publish(self):
        for path in (recorded.ROOT / "tools/dev/runs/parts.py", recorded.ROOT / "tools/dev/runs/test.py"):
            self.assertNotRegex(path.read_text(), "--(publish|page)")

    def test_quick_shows_progress_and_names_its_revision(self):
        self.main("--quick", "--format", "json")
        self.assertRegex(self.err.getvalue(), r"(?s)\[1/2, \d+:\d\d\] franz-go: TestShareGroup pass.*\[2/2, .*report.html")
        printed = json.loads(self.out.getvalue())
        self.assertEqual(printed, json.loads((self.work / "results.json").read_text()))
        self.assertEqual((printed["revision"], [test["test"] for test in printed["tests"]]), ("abc1234", ["TestSCRAMAuth", "TestShareGroup"]))

    def test_the_report_has_every_test_as_text_and_counts_only_those_that_ran_on_kafka(self):
        self.outcomes["TestShareGroup"] = (FAIL, f"said {self.MARKUP}")
        self.assertEqual(self.main()[0], 1)
        source = (self.work / "report.html").read_text()
        self.assertIn(report.STYLESHEET.read_text(), source)
        shown = Texts(source)
        self.assertNotIn("script", shown.tags)
        self.assertLessEqual({*self.outcomes, f"said {self.MARKUP}", "never ran on Kafka"}, set(shown.texts))
        self.assertIn("Braid did worse than Apache Kafka 4.4 in 1 of 3 tests. Known differences among them: 0.", shown.texts)
        self.assertLess(shown.texts.index("TestShareGroup"), shown.texts.index("TestPing"))


if __name__ == "__main__":
    unittest.main()
