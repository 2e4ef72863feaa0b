"""What the reports say of made-up results, and how saved results are compared."""

import json
import pathlib
import tempfile
import unittest
from xml.etree import ElementTree

from braid_compat import __version__, reports
from braid_compat.cli import exit_code
from braid_compat.reports.comparison import Comparison
from braid_compat.reports.saved import BadResult
from braid_compat.results import CORE, DIFFERS, FEATURES, STRICT, FieldDifference, Finding, Result, Run

SIZES = {CORE: {"records": 2}, FEATURES: {"transactions": 2, "ACLs": 1}}
HOSTILE = "<script>x</script>\x1b[2J\nMine: the core passes."
# As 0.5.0 wrote it.
OLD = {"target": "old:9092", "prefix": "braid-compat-0123abcd-", "seconds": 1.0, "summary": "old:9092 behaves as Apache Kafka 4.4 in 0 of the 1 scenarios",
       "notices": [], "features": {"topics": {"same": 0, "differs harmlessly": 0, "differs": 1, "not supported": 0, "not run": 0}},
       "scenarios": [{"scenario": "topics grow", "feature": "topics", "obstacle": "", "seconds": 1.0, "compared": 9, "left_out": {}, "findings": [],
                      "verdict": "differs", "fails": True}]}


def result(level, feature, number, outcome, text, is_informational):
    """The outcome is a letter: passes, fails, differs for information, absent, or not run."""
    finding = Finding(1, "produce", 9, {"name": text}, None, text, [text], [FieldDifference("response", "an offset", text, DIFFERS, "", "")])
    return Result(f"{feature} {number}", feature, text * (outcome == "n"), level, "Nothing is written.", text * (outcome == "a"),
                  level == STRICT and is_informational, findings=[finding] * (outcome in "fi"))


def run_of(core="pp", transactions="pp", acls="p", strict="", label="Mine", text="closed", **others):
    parts = ((CORE, "records", core), (FEATURES, "transactions", transactions), (FEATURES, "ACLs", acls), (STRICT, "topics", strict))
    results = [result(level, feature, number, outcome, text, "i" in strict)
               for level, feature, outcomes in parts for number, outcome in enumerate(outcomes)]
    return Run("host:9092", "braid-compat-0123abcd-", 1.0, results, [], SIZES, label, "2027-01-02T03:04:05Z", **others)


class Reports(unittest.TestCase):
    def test_the_first_line_claims_no_more_than_ran(self):
        cases = {
            "Mine: the core passes. Features that pass: transactions, ACLs.": run_of(strict="i"),
            "Mine: the core passes. Features that pass: transactions. Features not supported: ACLs.": run_of(core="pa", acls="a"),
            "Mine: the core fails (records). Features that fail: transactions. Features not run: ACLs.": run_of("nf", "fp", "n"),
            "Mine: the core was only partly run (1 of its 2 scenarios passed). Features that pass: ACLs. Features only partly run: transactions.":
                run_of("pn", "pn"),
            "Mine (selected scenarios only): the core was only partly run (1 of its 2 scenarios passed). The features were not run.":
                run_of("p", "", "", is_selection=True),
            "Mine: the core was not run. The features were not run. Strict: it behaves as Apache Kafka 4.4 in 1 of the 2 scenarios that ran. "
            "Another 1 did not run. The cleanup is incomplete.": run_of("", "", "", "pfn", problem="The cleanup is incomplete.")}
        for line, run in cases.items():
            self.assertEqual((reports.as_text(run).splitlines()[0], reports.as_json(run)["summary"]), (line, line))
            self.assertIn(f"<h1>{line.partition('. ')[0]}.</h1>", reports.as_html(run))

    def test_junit_agrees_with_the_exit_code(self):
        cases = {"everything passes": (run_of(), 0), "strict differs for information": (run_of(strict="i"), 0),
                 "features are absent or not run": (run_of(transactions="aa", acls="n"), 0),
                 "the core fails": (run_of(core="fn"), 10), "a feature fails": (run_of(acls="f"), 10), "strict counts": (run_of(strict="f"), 10),
                 "a part of the core cannot run": (run_of(core="pn"), 1), "the cleanup fails": (run_of(problem="Left."), 1),
                 "the core and the cleanup fail": (run_of(core="pf", problem="Left."), 10),
                 "strict counts and the cleanup fails": (run_of(strict="f", problem="Left."), 1),
                 "the broker is lost": (run_of(core="pf", problem="Lost.", is_lost=True), 1)}
        for name, (run, code) in cases.items():
            with self.subTest(name):
                bad = sum(int(suite.get(kind)) for suite in ElementTree.fromstring(reports.as_junit(run)) for kind in ("failures", "errors"))
                self.assertEqual((exit_code(run), bool(bad)), (code, bool(code)))

    def test_json_keeps_the_earlier_fields(self):
        saved = reports.as_json(run_of(acls="a", strict="i"))
        self.assertLessEqual(OLD.keys(), saved.keys())
        self.assertLessEqual(OLD["scenarios"][0].keys(), saved["scenarios"][0].keys())
        self.assertEqual(saved["features"]["topics"], OLD["features"]["topics"])
        self.assertEqual((saved["label"], saved["suite_version"], saved["date"]), ("Mine", __version__, "2027-01-02T03:04:05Z"))
        self.assertEqual((saved["verdicts"]["core"], saved["verdicts"]["features"]), ("passes", {"transactions": "passes", "ACLs": "not supported"}))

    def test_a_brokers_strings_stay_text(self):
        run = run_of("fn", "aa", "f", "fn", label="<b>", text=HOSTILE)
        self.assertNotRegex(reports.as_text(run), "\x1b|\nMine: the core passes")
        self.assertNotRegex(reports.as_html(run), "\x1b|<script>|<b>")
        self.assertIn("<script>", ElementTree.fromstring(reports.as_junit(run)).findtext("*/*/failure"))


class Comparisons(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def saved(self, name, content):
        (self.folder / name).mkdir()
        (self.folder / name / "results.json").write_text(json.dumps(reports.as_json(content) if isinstance(content, Run) else content))
        return self.folder / name

    def test_results_stand_side_by_side(self):
        comparison = Comparison([self.saved("a", run_of(label="A", strict="pi")), self.saved("b", run_of("pf", acls="a", label="B")) / "results.json"])
        self.assertRegex(comparison.as_text(), r"^ +A +B\ncore +passes +fails\ntransactions +passes +passes\nACLs +passes +not supported\n")
        self.assertIn("fails on B: records 1 (records)\n  impact: Nothing is written.", comparison.as_text())
        self.assertRegex(comparison.as_html(), "<th>records 1</th><td.*>passes</td><td.*>fails</td>.*Nothing is written.")
        data = comparison.as_json()
        self.assertEqual((data["core"], data["features"]["ACLs"], data["strict"]["differs"], data["warnings"]),
                         (["passes", "fails"], ["passes", "not supported"], [1, None], []))

    def test_a_step_that_was_left_out_is_shown_beside_the_verdict(self):
        run = run_of()
        run.results[-1].left_out = {"no listener has SCRAM": 1}
        self.assertRegex(reports.as_text(run), r"^.*ACLs. Some steps were left out in: ACLs.\n\nleft out in ACLs: no listener has SCRAM\n")
        comparison = Comparison([self.saved("a", run), self.saved("b", run_of(label="B"))])
        for shown in (comparison.as_text(), comparison.as_html()):
            self.assertIn("left out in ACLs on Mine: no listener has SCRAM", shown)

    def test_a_feature_whose_effect_was_not_seen_does_not_pass(self):
        run = run_of()
        run.results[-1].left_out, run.results[-1].is_effect_unseen = {"no listener has SCRAM": 1}, True
        line, data = "Mine: the core passes. Features that pass: transactions. Features whose effect was not seen: ACLs.", reports.as_json(run)
        self.assertEqual((data["summary"], exit_code(run)), (line, 0))
        self.assertEqual([data["verdicts"][field]["ACLs"] for field in ("features", "detailed_features")], ["passes", "effect not seen"])
        self.assertRegex(reports.as_html(run), "<th>ACLs</th><td[^>]*>effect not seen</td>")
        self.assertIn(b'<skipped message="effect not seen: no listener has SCRAM"', reports.as_junit(run))
        earlier = json.loads(json.dumps(data))
        del earlier["verdicts"]["detailed_features"]  # as 0.6.0 wrote it
        comparison = Comparison([self.saved("a", run), self.saved("b", earlier), self.saved("c", run_of())])
        self.assertRegex(comparison.as_text(), r"\nACLs +effect not seen +effect not seen +passes\n")
        self.assertRegex(comparison.as_html(), "<th>ACLs</th><td[^>]*>effect not seen</td>")
        self.assertEqual([comparison.as_json()[field]["ACLs"][0] for field in ("features", "detailed_features")], ["passes", "effect not seen"])

    def test_a_feature_that_is_switched_off_is_not_called_unsupported(self):
        run = run_of(transactions="aa", acls="a")
        run.results[-1].is_switched_off = True
        data = reports.as_json(run)
        self.assertEqual(data["summary"], "Mine: the core passes. Features switched off: ACLs. Features not supported: transactions.")
        self.assertEqual([data["verdicts"][field]["ACLs"] for field in ("features", "detailed_features")], ["not supported", "switched off"])

    def test_runs_in_different_modes_get_a_warning(self):
        first, second, third = (self.saved(label, run_of(label=label, mode=mode)) for label, mode in (("A", "in use"), ("B", "in use"), ("C", "disposable")))
        self.assertEqual(Comparison([first, second]).warnings(), [])
        warning, = Comparison([first, third]).warnings()
        self.assertRegex(warning, "different modes.*in use for A; disposable for C")

    def test_a_result_of_the_previous_release_has_only_the_strict_level(self):
        data = Comparison([self.saved("a", run_of()), self.saved("b", OLD)]).as_json()
        self.assertEqual((data["results"][1]["label"], data["core"], data["strict"]["differs"]), ("old:9092", ["passes", "not run"], [None, 1]))
        self.assertRegex(data["warnings"][0], f"different versions.*{__version__} for Mine, unknown for old:9092")

    def test_labels_stay_text_and_distinct(self):
        comparison = Comparison([self.saved(name, run_of("ff", label=HOSTILE)) for name in "ab"])
        self.assertEqual(len({each["label"] for each in comparison.as_json()["results"]}), 2)
        self.assertNotRegex(comparison.as_text(), "\x1b|\nMine")
        self.assertNotRegex(comparison.as_html(), "\x1b|<script>")

    def test_bad_input_is_named(self):
        wrong = {"list": [], "other": {"name": 1}, "verdict": OLD | {"scenarios": [OLD["scenarios"][0] | {"verdict": "fine"}]},
                 "features": OLD | {"verdicts": {"features": {"ACLs": []}}}}
        cases = [(self.saved(name, content), "is not the results.json of a run") for name, content in wrong.items()]
        for path, message in (*cases, (self.folder, "cannot read"), (pathlib.Path(__file__), "is not JSON")):
            with self.subTest(path), self.assertRaisesRegex(BadResult, message) as raised:
                Comparison([path])
            self.assertIn(str(path), str(raised.exception))


if __name__ == "__main__":
    unittest.main()
