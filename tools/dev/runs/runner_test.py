"""Which jobs run, in which order, and when an earlier pass replaces a run."""

import contextlib
import io
import itertools
import os
import pathlib
import re
import sys
import tempfile
import unittest
from unittest import mock

import builds
import full
import fuzz
import inputs
import parts
import pool
import registered
import results_file
import test
from harness.broker import PROGRAM, SANITIZED
from jobs import Job
from outcomes import Outcome, close
from runner import Runner


def shell(name, command="true", **options):
    return Job(name, ["sh", "-c", command], **options)


class InATemporaryTree(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.enterContext(mock.patch.object(pool, "LOGS", self.root / "build/logs"))
        self.enterContext(mock.patch.multiple(pool, JOBS_MIN=2, JOBS_MAX=3))
        self.enterContext(mock.patch("runner.PACKAGE_DATABASE", self.root / "build/packages"))
        self.report, self.counts = self.enterContext(contextlib.redirect_stderr(io.StringIO())), self.enterContext(contextlib.redirect_stdout(io.StringIO()))

    def append(self, name, text="# changed\n"):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        with (self.root / name).open("a") as file:
            file.write(text)

    def run_jobs(self, *jobs, reuse=True):
        runner = Runner(reuse, root=self.root)
        runner.run(jobs)
        return sorted(runner.outcomes(), key=lambda each: each.name)


class Pool(InATemporaryTree):
    def test_a_command_passes_fails_or_cannot_run_and_its_last_line_is_the_detail(self):
        results = self.run_jobs(*(shell(f"it's {code}", f"echo why; echo what; exit {code}") for code in (0, 3, 77)), Job("missing", ["no-such-program"]))
        self.assertEqual([(each.passed, each.failed, each.skipped) for each in results], [(1, 0, 0), (0, 1, 0), (0, 0, 1), (0, 1, 0)])
        self.assertEqual(([each.detail for each in results[:3]], results[1].tail), (["what", "exit 3: what", "what"], ["why", "what"]))

    def test_jobs_run_concurrently_and_each_only_once(self):
        os.mkfifo(self.root / "pipe")
        writer, reader = (shell(command, command, folder=self.root, timeout_seconds=60) for command in ("echo >pipe", "cat pipe"))
        self.assertEqual([each.passed for each in self.run_jobs(writer, reader, reader)], [1, 1])

    def test_a_timeout_fails_the_job_even_if_it_ignores_the_signal_or_exits_with_zero(self):
        with mock.patch.object(pool, "CLEANUP_SECONDS", 0.2):
            results = self.run_jobs(*(shell(f"trap {action}", f"trap '{action}' INT; sleep 600", timeout_seconds=0.3) for action in ("", "exit 0")))
        self.assertEqual([(each.failed, each.detail[:7]) for each in results], [(1, "timeout")] * 2)

    def test_admission(self):
        new, old, alone, later = shell("new"), shell("old"), shell("alone", alone=True), shell("later", after=["old"])
        for waiting, running, is_idle, expected in (
                ([new], [old], False, new), ([new], [old] * 2, False, None), ([new], [old] * 2, True, new), ([new], [old] * 3, True, None),
                ([alone, new], [old], True, None), ([alone], [], False, alone), ([new], [alone], True, None),
                ([later, new], [old], True, new), ([later, old], [], True, old), ([later], [], False, later)):
            self.assertEqual(pool.next_job(waiting, running, is_idle), expected, (waiting, running, is_idle))

    def test_no_more_compilers_run_than_fit_into_memory(self):
        first, second, other = shell("first", compiles=True), shell("second", compiles=True), shell("other")
        for compilers_max, expected in ((1, other), (2, second)):
            with mock.patch.object(pool, "COMPILERS_MAX", compilers_max):
                self.assertEqual(pool.next_job([second, other], [first], True), expected)


class Passes(InATemporaryTree):
    def check_changes(self, job, relevant, irrelevant):
        self.assertEqual([(each.passed, each.reused) for each in self.run_jobs(job)], [(1, False)])
        for name in (*relevant, *irrelevant):
            self.append(name)
            self.assertEqual([(each.passed, each.reused) for each in self.run_jobs(job)], [(1, name in irrelevant)], name)

    def test_a_script_runs_again_when_the_program_or_its_own_files_change(self):
        self.append("compat-tests/a/a_test.py", 'def unused():\n    from harness import used\n    ROOT / "docs/read.md"\n')
        self.append("compat-tests/harness/used.py", 'import harness.indirect\nHERE.parent / "drivers"\n')
        own = ["a/a_test.py", "a/fixtures/data.tsv", "harness/used.py", "harness/indirect.py", "drivers/java/Driver.java"]
        other = ["a/other_test.py", "a/CMakeLists.txt", "b/b.py", "harness/unused.py"]
        self.check_changes(Job("a", [sys.executable, "-B", str(self.root / "compat-tests/a/a_test.py")], {"P": str(self.root / "build/release/braid")}),
                           ["broker/a.cc", "cmake/a.cmake", "docs/read.md", *(f"compat-tests/{name}" for name in own)],
                           ["README.md", "docs/other.md", "broker/a_test.cc", "broker/testing/a.h", *(f"compat-tests/{name}" for name in other)])

    def test_a_test_program_runs_again_when_its_sources_change(self):
        self.check_changes(Job("a", ["true", str(self.root / "build/asan/broker/broker_test")]),
                           ["broker/net/a_test.cc", "storage/a.h", "storage/testing/a.cc", "docs/internals/formats/a.md"],
                           ["storage/a_test.cc", "compat-tests/a/a.py", "docs/other.md"])

    def test_a_check_of_the_whole_tree_runs_again_after_any_change_but_a_new_result(self):
        self.check_changes(Job("a", ["true", str(self.root / "tools/dev/tidy/links.py")]), ["docs/a.md", "broker/a_test.cc"], [inputs.RESULTS_FILE])

    def test_failures_skips_and_runs_with_new_seeds_are_never_reused(self):
        for job in (shell("failed", "exit 1"), shell("skipped", "exit 77"), shell("seeded", repeats=True)):
            self.assertEqual([self.run_jobs(job)[0].reused for _ in range(2)], [False, False], job.name)

    def test_another_seed_or_a_later_failure_invalidates_a_pass(self):
        job = shell("a", "test ! -e build/broken", folder=self.root)
        with mock.patch.dict(os.environ, BRAID_SEED="another"):
            self.run_jobs(job)
        self.assertFalse(self.run_jobs(job)[0].reused)
        self.append("build/broken")
        self.assertEqual([self.run_jobs(job, reuse=reuse)[0].failed for reuse in (True, False, True)], [0, 1, 1])

    def test_a_unit_test_that_fails_by_itself_invalidates_its_programs_pass(self):
        whole = shell("whole", "echo '[ RUN      ] S.a'; echo '[ OK ] S.a (1 ms)'", cases={"S.a": "a"})
        self.assertEqual([self.run_jobs(whole)[0].reused for _ in range(2)], [False, True])
        self.run_jobs(shell("selected", "echo '[ RUN      ] S.a'; exit 1", cases={"S.a": "a"}))
        self.assertFalse(self.run_jobs(whole)[0].reused)

    def test_a_pass_is_not_kept_if_its_files_were_written_during_the_run(self):
        self.append("broker/a.cc")
        job = shell("a", "sleep 0.1; touch broker/a.cc", folder=self.root)  # file times are coarse
        self.assertEqual([self.run_jobs(job)[0].reused for _ in range(2)], [False, False])

    def test_a_script_with_skipped_cases_runs_again_after_an_installation_and_does_not_pass_without_a_case(self):
        scripts = [shell(f"{count} cases", f"printf 'Ran {count} tests in 1s\n\nOK (skipped=2)'") for count in (0, 2, 3)]
        self.assertEqual([(each.passed, each.skipped) for each in self.run_jobs(*scripts)], [(0, 1), (0, 1), (1, 0)])
        self.assertTrue(self.run_jobs(scripts[2])[0].reused)
        self.append("build/packages")
        self.assertFalse(self.run_jobs(scripts[2])[0].reused)


class Commands(InATemporaryTree):
    def setUp(self):
        super().setUp()
        rows = (("too long", 9999), ("old", 1), ("recent", 1))
        self.append(inputs.RESULTS_FILE, results_file.HEADER + "".join(f"{name}\tpassed\tbefore\t{seconds}\n" for name, seconds in rows))
        tests = [registered.Test(name, self.job(name).command, {"WORKING_DIRECTORY": "/", "LABELS": labels})
                 for name, labels in (("a.short", []), ("a.slow", ["full"]))]
        self.build = self.enterContext(mock.patch.object(builds, "build", return_value=None))
        for patch in (mock.patch.object(results_file, "PATH", self.root / inputs.RESULTS_FILE), mock.patch.object(pool, "JOBS_MAX", 1),
                      mock.patch.object(full, "program_revision", lambda: "now"), mock.patch.object(registered, "tests_of", lambda _: tests),
                      mock.patch.multiple(test.lint_jobs, linter=self.job, clang_on_changes=lambda: self.job("clang")),
                      *(mock.patch.object(module, "Runner", lambda reuse: Runner(reuse, root=self.root)) for module in (full, test, fuzz)),
                      mock.patch.dict(parts.FULL, {"all": parts.registered_tests("all"), "kills": parts.single(self.job("kills"))}, clear=True),
                      mock.patch.dict(parts.ROTATION, {name: parts.with_new_seeds(parts.single(self.job(name)))
                                                       for name in ("recent", "old", "too long", "never")}, clear=True)):
            self.enterContext(patch)

    def job(self, name):
        return shell(name, f"echo {name} >>{self.root}/build/started")

    def started(self, main, *words, code=0):
        self.append("build/started", "")
        (self.root / "build/started").write_text("")
        self.assertEqual(main(list(words)), code, self.report.getvalue())
        return (self.root / "build/started").read_text().splitlines()

    def refusal(self, main, *words):
        self.assertEqual(self.started(main, *words, code=1), [])
        self.assertEqual(self.counts.getvalue().splitlines()[-1], "0 passed, 1 failed, 0 skipped")
        return self.report.getvalue().splitlines()[-1]

    def test_each_level_runs_only_what_has_no_valid_pass(self):
        self.assertCountEqual(self.started(test.main), ["a.short", "clang", "ruff", "mypy", "eslint", "tsc"])
        self.assertCountEqual(self.started(full.main), ["a.slow", "kills"])
        self.assertEqual(self.started(full.main) + self.started(test.main), [])
        self.assertEqual(results_file.rows_of(results_file.PATH.read_text())["all"][1:3], ("2 passed", "now"))

    def test_a_name_finds_a_test_of_any_level_and_always_runs_it(self):
        for main, word, expected in ((test.main, "slow$", "a.slow"), (full.main, "slow", "a.slow"), (full.main, "kill", "kills"),
                                     (full.main, "long", "too long"), (test.main, "lint.ruff", "ruff")):
            self.assertEqual(self.started(main, word) + self.started(main, word), [expected] * 2)

    def test_the_rotation_takes_the_oldest_parts_that_fit_and_names_the_others(self):
        self.assertEqual(self.started(full.main, "--rotate", "60"), ["never", "old", "recent"])
        self.assertIn("later rotation: too long\n", self.report.getvalue())
        self.assertIn("no part fits", self.refusal(full.main, "--rotate", "60", "long"))
        self.assertEqual(self.started(full.main, "--rotate", "60", "old"), ["old"])
        self.assertEqual(self.started(full.main, "--rotate", "600"), ["too long", "never", "recent", "old"])

    def test_a_mistake_on_the_command_line_runs_nothing(self):
        for words in (["kils"], ["kills", "kils"], ["--rotate", "5", "kils"]):
            self.assertRegex(self.refusal(full.main, *words), "FAILED: kils: .* --list")
        self.assertIn("no test has such a name", self.refusal(test.main, "kils"))
        self.assertIn("not a regular expression", self.refusal(test.main, "("))
        for minutes in ("0", "-1", "nan", "inf", "3h"):
            self.assertRaises(SystemExit, full.main, ["--rotate", minutes])

    def test_a_part_without_tests_fails(self):
        parts.FULL["renamed"] = parts.registered_tests("renamed", "gone.")
        self.assertIn("selects no test", self.refusal(full.main, "renamed"))

    def test_nothing_runs_on_an_outdated_build(self):
        self.build.return_value = Outcome("release build", failed=1)
        for command in ([full.main], [full.main, "kills"], [test.main], [test.main, "slow"]):
            self.assertIn("FAILED: release build", self.refusal(*command))

    def test_fuzzing_needs_a_time_and_targets_that_exist(self):
        for seconds in ("", "0", "-1", "1.5", "10s", "records_fuzz"):
            self.assertIn(f"'{seconds}' is not a number of seconds", self.refusal(lambda words: close(fuzz.fuzz(*words)), seconds))
        self.assertRegex(self.refusal(lambda words: close(fuzz.fuzz(*words)), "1", "records"), "unknown target records; .* records_fuzz")


class ThisProject(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.tests = registered.tests_of(str(pathlib.Path(PROGRAM).parent))
        cls.enterClassContext(mock.patch.object(registered, "tests_of", lambda _: cls.tests))
        cls.jobs = [job for part in parts.FULL.values() if part.preset == "release" for job in part.jobs()]

    def test_every_registered_test_is_in_exactly_one_job(self):
        jobs = registered.jobs_of("release", lambda _: True)
        self.assertCountEqual([name for job in jobs for name in job.cases.values() or [job.name]], [each.name for each in self.tests])
        self.assertEqual(len({job.name for job in jobs}), len(jobs))
        self.assertLess(sum(bool(job.cases) for job in jobs), 40)

    @unittest.skipIf(SANITIZED, "a sanitizer build does not register every script")
    def test_the_full_level_runs_every_script_and_its_long_cases(self):
        def runs(job, script):
            paths = [os.path.normpath(word) for word in job.command]
            return str(script) in paths or (str(script.parent) in paths and script.match(paths[-1]))

        run_by_kafka_differential_test = {parts.TESTS / f"security/kafka_{name}_test.py" for name in ("stores", "tokens")}
        for script in {*parts.TESTS.rglob("*_test.py"), *(builds.ROOT / "tools/dev").rglob("*_test.py")} - run_by_kafka_differential_test:
            with self.subTest(script=script.relative_to(builds.ROOT)):
                jobs = [job for job in self.jobs if runs(job, script)]
                self.assertTrue(jobs)
                if re.search(r"skipUnless\(.*FULL", script.read_text()):
                    self.assertTrue(any("BRAID_FULL" in job.environment or "BRAID_FULL=1" in job.command for job in jobs))

    def test_a_script_that_one_part_runs_alone_is_not_run_beside_others_by_another(self):
        def script_and_arguments(job):
            return tuple(itertools.dropwhile(lambda word: not word.endswith(".py"), job.command))

        timed = {script_and_arguments(job) for job in self.jobs if job.alone} - {()}
        self.assertIn((str(parts.TESTS / "retention/neighbours_test.py"),), timed)
        self.assertEqual([job.name for job in self.jobs if not job.alone and script_and_arguments(job) in timed], [])

    def test_the_pages_that_unit_tests_read_are_among_their_inputs(self):
        tree = inputs.Inputs(builds.ROOT)
        pages = {page for path in tree.digests if path.endswith("_test.cc") for page in re.findall(r'"/?(docs/\S+\.md)"', (tree.root / path).read_text())}
        self.assertTrue(pages)
        self.assertEqual(pages - tree.support, set())

    def test_names_and_titles_are_unique_and_every_part_has_a_job(self):
        every = (parts.FULL | parts.ROTATION).values()
        self.assertEqual(len({part.title for part in every}), len(parts.FULL) + len(parts.ROTATION))
        self.assertEqual([part.title for part in every if not part.jobs()], [])
