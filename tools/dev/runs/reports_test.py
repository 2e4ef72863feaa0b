"""How results are read from a job's output, counted and published."""

import contextlib
import io
import unittest

import jobs
import lint_jobs
import outcomes
import parts
import release_plan
import results_file
import summaries
from outcomes import Outcome


def case(name, verdict="OK", printed=""):
    return f"[ RUN      ] {name}\n{printed}[  {verdict}  ] {name} (1500 ms)\n"


class UnitTestsInOneProcess(unittest.TestCase):
    JOB = jobs.Job("program", [], cases={"S.a": "a", "S.b": "b", "S.c": "c"})

    def test_each_case_counts_and_no_failure_of_the_process_is_hidden(self):
        good = case("S.a") + case("S.b") + case("S.c")
        for name, status, output, expected in (
                ("all pass", 0, good, (3, 0, 0, "")),
                ("each kind", 1, case("S.a") + case("S.b", "FAILED") + case("S.c", "SKIPPED") + "[  FAILED  ] S.b\n", (1, 1, 1, "b")),
                ("crash", -6, case("S.a") + "[ RUN      ] S.b\n", (1, 1, 1, "b")),
                ("timeout", None, "[ RUN      ] S.a\n", (0, 1, 2, "a")),
                ("exit in a case", 0, "[ RUN      ] S.a\n", (0, 1, 2, "a")),
                ("leak at exit", 23, good, (3, 1, 0, "program")),
                ("missing case", 0, case("S.a") + case("S.b"), (2, 1, 1, "program"))):
            counts = outcomes.total("", jobs.outcomes_of(self.JOB, status, output, 1))
            self.assertEqual((counts.passed, counts.failed, counts.skipped, counts.detail), expected, name)

    def test_a_failed_case_has_the_end_of_its_own_output_and_its_seed(self):
        printed = "BRAID_SEED=7\n" + "".join(f"line {number}\n" for number in range(100)) + "x" * 1000 + "\nreason\n"
        output = case("S.a", printed="fine\n") + f"[ RUN      ] S.b\n{printed}[  FAILED  ] S.b, where GetParam() = 4 (20 ms)\n" + case("S.c")
        good, bad, _ = jobs.outcomes_of(self.JOB, 1, output, 1)
        self.assertEqual((good.tail, good.seconds, bad.detail, len(bad.tail)), ([], 1.5, "reason; seed 7", outcomes.TAIL_LINES_MAX))
        self.assertEqual(bad.tail[:1] + bad.tail[-2:], ["line 62", "x" * 300 + "…", "reason"])


class Report(unittest.TestCase):
    def close(self, *results):
        with contextlib.redirect_stderr(io.StringIO()) as report, contextlib.redirect_stdout(io.StringIO()) as counts:
            return outcomes.close(results), counts.getvalue(), report.getvalue()

    def test_it_counts_all_names_what_failed_and_repeats_its_last_lines(self):
        code, counts, report = self.close(Outcome("a", 5, 0, 2), Outcome("b", 1, 1, 0, 1, "two", ["the reason"]))
        self.assertEqual((code, counts), (1, "6 passed, 1 failed, 2 skipped\n"))
        self.assertRegex(report, "(?s)skipped: a.*--- b\nthe reason.*FAILED: b: two")

    def test_it_repeats_the_first_of_many_failures_and_counts_the_others(self):
        report = self.close(*[Outcome("bad", failed=1, tail=["why"])] * 25)[2]
        self.assertEqual((report.count("--- bad"), report.splitlines()[-1]), (10, "dev: FAILED: 5 more"))

    def test_it_lists_the_ten_slowest_tests_that_ran(self):
        report = self.close(Outcome("old", 1, seconds=99, reused=True), *(Outcome(f"t{number}", 1, seconds=number) for number in range(13)))[2]
        self.assertEqual([line.split()[-1] for line in report.splitlines() if " s  " in line], [f"t{number}" for number in range(12, 2, -1)])
        self.assertIn("1 tests were not run again", report)


class Counts(unittest.TestCase):
    def test_microbenchmarks_are_counted_without_their_headings(self):
        text = "Benchmark   Time   CPU   Iterations\ncrc/batch:16384   716 ns   716 ns   1005445   21.9G/s\ncopy   1.5 ms   1.5 ms   400\n"
        self.assertEqual(summaries.count_of_microbenchmarks(text), "2 benchmarks ran")
        self.assertEqual(summaries.count_of_microbenchmarks("ninja: build stopped\n"), "ninja: build stopped")

    def test_a_benchmark_has_its_last_row_with_the_headings_or_the_error(self):
        text = "| stage | MiB |\n| --- | --- |\n| start | 12 |\n| restart | 19 |\n\nA note.\n"
        self.assertEqual(summaries.last_table_row(text), "stage: restart; MiB: 19")
        self.assertEqual(summaries.last_table_row("the broker did not start\n"), "the broker did not start")

    def test_a_fresh_root_reports_the_tests_that_were_skipped_in_it(self):
        detail = parts.ROTATION["fresh Debian 12"].jobs()[0].summary
        self.assertEqual(detail("7 passed, 0 failed, 2 skipped\nbookworm: works\n"), "bookworm: works (7 passed, 0 failed, 2 skipped)")
        self.assertEqual(detail("trixie: works\n"), "trixie: works")

    def test_coverage_has_the_totals_of_top_folders_or_the_error(self):
        text = "generated   1   2   50.0   1   4   25.0\nstorage/ in all   9   10   90.0   7   10   70.0\nstorage/io   1   1   100.0   1   1   100.0\n"
        self.assertEqual(summaries.coverage_by_folder(text), "generated: 50.0 % of lines, 25.0 % of branches; storage/: 90.0 % of lines, 70.0 % of branches")
        self.assertEqual(summaries.coverage_by_folder("gcovr: no such file\n"), "gcovr: no such file")


class ResultsFile(unittest.TestCase):
    @staticmethod
    def text(*rows):
        return results_file.HEADER + "".join(row.replace(" | ", "\t") + "\n" for row in rows)

    def test_a_result_replaces_its_row_with_its_own_commit_and_moves_to_the_end(self):
        text = self.text("a | passed | old | 1", "b | passed | old | 2 | kept", "c | failed | old | 3")
        text = results_file.with_row(text, Outcome("a", 3, 1, 0, 7, "x\ty\nz; seed 12"), "new")
        text = results_file.with_row(text, Outcome("c", 0, 0, 1, 4, "OK"), "newer")
        self.assertEqual(text, self.text("b | passed | old | 2 | kept", "a | 3 passed, 1 failed | new | 7 | x y z", "c | not run | newer | 4"))

    def test_repeated_counts_are_added(self):
        self.assertEqual(results_file.counts("OK; 5 kills; 2 moves; sync: 3 faults; 6 kills; 1 cut, 2 writes; 3 cuts, 2 writes"),
                         "11 kills; 2 moves; sync: 3 faults; 1 cut, 2 writes; 3 cuts, 2 writes")

    def test_the_tracked_file_is_read_whole_and_each_row_has_a_part(self):
        text = results_file.PATH.read_text()
        self.assertEqual(results_file.with_row(text, Outcome("new", 1, seconds=1), "abc"), text + "new\tpassed\tabc\t1\n")
        of_tests = {title for title in results_file.rows_of(text) if not title.startswith(release_plan.PUBLISHED)}
        self.assertEqual(of_tests - {part.title for part in (parts.FULL | parts.ROTATION).values()}, set())

    def test_paths_in_the_checkout_are_relative(self):
        outcome = Outcome("a", 1, seconds=1, detail=f"see {results_file.ROOT}/docs and {results_file.ROOT}/build")
        self.assertEqual(results_file.rows_of(results_file.with_row(results_file.HEADER, outcome, "abc"))["a"].counts, "see docs and build")

    def test_clang_tidy_starts_from_its_last_complete_pass_on_committed_code(self):
        for latest, expected in (("passed | new", "new"), ("failed | new", "old"), ("not run | new", "old"), ("passed | new+", "old")):
            text = self.text(f"{lint_jobs.ALL_ROW} | 51 passed | old | 1", f"{lint_jobs.CHANGES_ROW} | {latest} | 1", "a | passed | other | 1")
            self.assertEqual(lint_jobs.last_clean_commit(text), expected, latest)
        self.assertIsNone(lint_jobs.last_clean_commit(self.text(f"{lint_jobs.ALL_ROW} | 50 passed, 1 failed | old | 1")))
