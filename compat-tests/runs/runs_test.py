"""What a run counts, says in the end, and leaves out when it goes on where it was interrupted."""

import contextlib
import io
import pathlib
import sys
import tempfile
import threading
import unittest
from unittest import mock

import full
import fuzz
import results_page
import steps
import tally
import test


class Tally(unittest.TestCase):
    def test_counts_each_kind_and_names_the_failed(self):
        text = """<testsuite><testcase name="a" status="run"/><testcase name="b" status="fail"><failure/></testcase>
                  <testcase name="c" status="notrun"><skipped/></testcase><testcase name="d" status="odd"/></testsuite>"""
        self.assertEqual(tally.tally(text), (1, 2, 1, ["b", "d"]))

    def test_repeats_the_last_lines_of_what_failed_and_of_nothing_else(self):
        said = "\n".join(f"line {number}" for number in range(100)) + "\n" + "x" * 1000 + "\nseed 7"
        text = (f'<testsuite><testcase name="good" status="run"><system-out>fine</system-out></testcase>'
                f'<testcase name="bad" status="fail"><failure/><system-out>{said}\n\n</system-out></testcase>'
                f'<testcase name="mute" status="fail"><failure/></testcase></testsuite>')
        told = tally.tails(text)
        self.assertEqual(told[:2] + told[-3:], ["--- bad", "line 62", "x" * 300 + "…", "seed 7", "--- mute"])
        self.assertEqual(len(told), 2 + tally.TAIL_LINES_MAX)

    def test_repeats_the_first_of_many_failures_and_counts_the_others(self):
        text = "<testsuite>" + '<testcase name="bad" status="fail"><failure/></testcase>' * 25 + "</testsuite>"
        self.assertEqual(tally.tails(text)[-2:], ["--- bad", "--- and 15 more"])


class Steps(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        for patch in (mock.patch.object(steps, "LOGS", self.folder), mock.patch.object(full, "ROWS", self.folder / "rows")):
            patch.start()
            self.addCleanup(patch.stop)

    def step(self, program):
        with contextlib.redirect_stderr(io.StringIO()):
            return steps.step("it's a step", sys.executable, "-c", program)

    def test_a_command_passes_fails_or_can_not_run_and_its_last_line_is_the_detail(self):
        good, bad, away = (self.step(f"print('why'); print('what'); raise SystemExit({code})") for code in (0, 3, 77))
        self.assertEqual([(each.passed, each.failed, each.skipped) for each in (good, bad, away)], [(1, 0, 0), (0, 1, 0), (0, 0, 1)])
        self.assertEqual([each.detail for each in (good, bad, away)], ["what", "exit 3: what", "not run: what"])
        self.assertEqual(bad.tail, ["--- it's a step", "why", "what"])

    def test_the_end_counts_all_names_what_failed_and_repeats_its_last_lines(self):
        said, counted = io.StringIO(), io.StringIO()
        with contextlib.redirect_stderr(said), contextlib.redirect_stdout(counted):
            code = steps.close([steps.Outcome("a", 5, 0, 2, 1, ""), steps.Outcome("b", 1, 1, 0, 1, "two", ["--- two", "the reason"])])
        self.assertEqual((code, counted.getvalue()), (1, "6 passed, 1 failed, 2 skipped\n"))
        self.assertIn("the reason", said.getvalue())
        self.assertIn("FAILED: b: two", said.getvalue())

    def test_a_part_is_left_out_only_when_all_of_it_passed_at_this_revision(self):
        for outcome, revision, expected in [(steps.Outcome("a", 3, 0, 0, 1, ""), "abc", True), (steps.Outcome("a", 3, 1, 0, 1, ""), "abc", False),
                                            (steps.Outcome("a", 3, 0, 1, 1, ""), "abc", False), (steps.Outcome("a", 3, 0, 0, 1, ""), "old", False)]:
            with self.subTest(outcome=outcome, revision=revision), mock.patch.dict(full.PARTS, {"lint": lambda outcome=outcome: [outcome]}):
                full.run_part("lint", revision)
                self.assertEqual(full.passed_before("lint", "abc"), expected)
        self.assertFalse(full.passed_before("fuzz", "abc"), "it never ran")


class Counts(unittest.TestCase):
    def test_microbenchmarks_are_counted_without_their_headings(self):
        text = "Benchmark   Time   CPU   Iterations\ncrc/batch:16384   716 ns   716 ns   1005445   21.9G/s\ncopy   1.5 ms   1.5 ms   400\n"
        self.assertEqual(full.count_of_microbenchmarks(text), "2 benchmarks ran")
        self.assertEqual(full.count_of_microbenchmarks("ninja: build stopped\n"), "ninja: build stopped")

    def test_a_benchmark_has_its_last_row_with_the_headings_or_the_error(self):
        text = "| stage | MiB |\n| --- | --- |\n| start | 12 |\n| restart | 19 |\n\nA note.\n"
        self.assertEqual(full.last_table_row(text), "stage: restart; MiB: 19")
        self.assertEqual(full.last_table_row("the broker did not start\n"), "the broker did not start")

    def test_a_fresh_root_reports_the_tests_that_were_skipped_in_it(self):
        def detail(output):
            with mock.patch.object(full, "step", lambda *_, summary=steps.last_line: summary(output)):
                return full.fresh_root("root", "bookworm")[0]

        self.assertEqual(detail("7 passed, 0 failed, 2 skipped\nbookworm: works\n"), "bookworm: works (7 passed, 0 failed, 2 skipped)")
        self.assertEqual(detail("trixie: works\n"), "trixie: works")

    def test_coverage_has_the_totals_of_top_folders_or_the_error(self):
        text = "generated   1   2   50.0   1   4   25.0\nstorage/ in all   9   10   90.0   7   10   70.0\nstorage/io   1   1   100.0   1   1   100.0\n"
        self.assertEqual(full.coverage_by_folder(text), "generated: 50.0 % of lines, 25.0 % of branches; storage/: 90.0 % of lines, 70.0 % of branches")
        self.assertEqual(full.coverage_by_folder("gcovr: no such file\n"), "gcovr: no such file")


class ResultsPage(unittest.TestCase):
    @staticmethod
    def page(commit, *rows):
        return f"Measured at commit {commit}. Text.\n{results_page.TABLE_HEAD}" + "".join(f"| {row} |\n" for row in rows) + "\n| other | table |\n"

    def test_a_result_replaces_its_row_and_the_page_names_the_commit_of_most_rows(self):
        page = self.page("old", "a | passed | 1 | ", "b | passed | 2 | kept", "c | failed | 3 | ")
        page = results_page.with_rows(page, [steps.Outcome("a", 3, 1, 0, 7, "x|y; seed 12")], "new")
        self.assertEqual(page, self.page("old", "a | 3 passed, 1 failed at commit new | 7 | x/y", "b | passed | 2 | kept", "c | failed | 3 | "))
        page = results_page.with_rows(page, [steps.Outcome("c", 0, 0, 1, 4, "OK")], "new")
        self.assertEqual(page, self.page("new", "a | 3 passed, 1 failed | 7 | x/y", "b | passed at commit old | 2 | kept", "c | not run | 4 | "))

    def test_repeated_counts_are_added(self):
        self.assertEqual(results_page.counts("OK; 5 kills; 2 moves; sync: 3 faults; 6 kills; 1 cut, 2 writes; 3 cuts, 2 writes"),
                         "11 kills; 2 moves; sync: 3 faults; 1 cut, 2 writes; 3 cuts, 2 writes")

    def test_the_published_page_is_read_whole(self):
        page = (steps.ROOT / "docs/internals/test_results.md").read_text()
        changed = results_page.with_rows(page, [steps.Outcome("new", 1, 0, 0, 1, "")], "abc")
        self.assertIn("| new | passed at commit abc | 1 |  |\n\n", changed)
        self.assertEqual(changed.replace("| new | passed at commit abc | 1 |  |\n", ""), page)


class Stages(unittest.TestCase):
    def outcomes(self, build_fails):
        both = threading.Barrier(2, timeout=60)

        def meets_the_other(name):
            both.wait()
            return [steps.Outcome(name, 0, 1, 0, 0, "")]

        with (mock.patch.dict(test.STAGES, {"ctest": lambda: meets_the_other("tests")}), mock.patch.object(test, "build", return_value=not build_fails),
              mock.patch.object(test, "clang_lint_in_background", lambda: meets_the_other("lint"))):
            return [outcome.name for outcome in test.run_stages(["ctest", "lint.clang"]) if outcome.failed]

    def test_clang_tidy_runs_beside_the_tests_and_both_count(self):
        self.assertEqual(self.outcomes(build_fails=False), ["tests", "lint"])

    def test_neither_runs_without_a_build(self):
        self.assertEqual(self.outcomes(build_fails=True), ["release build"])


class Words(unittest.TestCase):
    """A slip on the command line must not pass for a run, nor start one that never ends."""

    def refused(self, main, *words):
        said, counted = io.StringIO(), io.StringIO()
        with (contextlib.redirect_stderr(said), contextlib.redirect_stdout(counted), mock.patch.dict(full.PARTS, {"lint": lambda: []}, clear=True),
              mock.patch.object(fuzz, "build", return_value=False), mock.patch.object(full, "write_summary")):
            self.assertEqual((main(*words), counted.getvalue()), (1, "0 passed, 1 failed, 0 skipped\n"), words)
        return said.getvalue()

    def test_a_part_that_is_not_there_fails_and_the_others_are_named(self):
        for words in (["kils"], ["lint", "kils"]):
            self.assertRegex(self.refused(full.main, words), "FAILED: kils: .* lint")

    def test_no_part_runs_on_an_outdated_build(self):
        with mock.patch.object(full, "build", return_value=False):
            self.assertIn("FAILED: release build", self.refused(full.main, ["lint"]))

    def test_fuzzing_wants_a_time_and_targets_that_exist(self):
        for seconds in ("", "0", "-1", "1.5", "10s", "records_fuzz"):
            self.assertIn(f"'{seconds}' is no number of seconds", self.refused(lambda *words: steps.close(fuzz.fuzz(*words)), seconds))
        self.assertRegex(self.refused(lambda *words: steps.close(fuzz.fuzz(*words)), "1", "records"), "no records, but .* records_fuzz")


if __name__ == "__main__":
    unittest.main()
