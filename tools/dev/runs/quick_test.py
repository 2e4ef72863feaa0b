"""What `./dev test --quick` builds and runs. Shell scripts stand in for the test programs, so nothing is compiled."""

import contextlib
import io
import os
import pathlib
import re
import tempfile
import unittest
from unittest import mock

import builds
import pool
import quick
import registered
import test
from harness.broker import PROGRAM
from outcomes import Outcome

SOURCES = {
    "net": "TEST(Session, Opens) {}\nTEST_F(Session,\n       Closes) {}\n// TEST(Session, IsAComment)\n",
    "net/tls": "INSTANTIATE_TEST_SUITE_P(\n    Ciphers, Handshake, testing::Values(1, 2));\nTEST_P(Handshake, Succeeds) {}\n"}
LISTINGS = {"net": "Session.\n  Opens\n  Closes\n", "net/tls": "Ciphers/Handshake.\n  Succeeds/aes  # GetParam() = 1\n  Succeeds/chacha  # GetParam() = 2\n"}
FAKE_PROGRAM = """#!/bin/sh
[ "$1" = --gtest_list_tests ] && exec cat "$0.list"
for name in $(echo "${2#*=}" | tr : ' '); do
  echo "$name" >>started
  printf '[ RUN      ] %s\\n[ %s ] %s (1 ms)\\n' "$name" "${VERDICT:-OK}" "$name"
done
"""


class Selection(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.folder = self.root / "build/quick"
        self.folder.mkdir(parents=True)
        rows = ["script\tframes.serve\tbraid\tfaulty_machine", "script\ttidy.style"]
        for name, source in SOURCES.items():
            program = self.folder / f"test_{name.replace('/', '_')}"
            (self.root / name).mkdir()
            (self.root / name / "a_test.cc").write_text(source)
            program.with_suffix(".list").write_text("Running main() from gtest_main.cc\n" + LISTINGS[name])
            program.write_text(FAKE_PROGRAM)
            program.chmod(0o755)
            rows.append(f"unit\tbroker_test\t{program.name}\t{program}\t{self.root / name}\t{self.folder}\t120")
        (self.folder / "test_targets.tsv").write_text("\n".join(rows))
        scripts = [registered.Test(name, ["sh", "-c", f"echo {name} >>started"], {"WORKING_DIRECTORY": self.folder}) for name in ("frames.serve", "tidy.style")]
        self.build, self.refresh = mock.Mock(return_value=None), mock.Mock(return_value=None)
        self.enterContext(mock.patch.multiple(builds, ROOT=self.root, build=self.build, refresh=self.refresh))
        self.enterContext(mock.patch.object(pool, "LOGS", self.root / "build/logs"))
        self.enterContext(mock.patch.object(registered, "tests_of", lambda _: scripts))

    def run_quick(self, *patterns):
        """Returns the tests that ran. The report is kept in `self.report`."""
        self.build.reset_mock()
        (self.folder / "started").write_text("")
        with contextlib.redirect_stdout(io.StringIO()) as output, contextlib.redirect_stderr(output):
            self.code = test.main(["--quick", *patterns])
        self.report = output.getvalue()
        return (self.folder / "started").read_text().split()

    def assert_fails(self, cause, *patterns):
        self.assertEqual((self.run_quick(*patterns), self.code), ([], 1))
        self.assertRegex(self.report, f"FAILED: .*{cause}.*\n0 passed, 1 failed, 0 skipped\n$")

    def test_only_the_programs_of_the_matching_tests_are_built(self):
        aes, chacha = "Ciphers/Handshake.Succeeds/aes", "Ciphers/Handshake.Succeeds/chacha"
        for patterns, targets, started in (
                (["Closes$"], ["test_net"], ["Session.Closes"]),
                (["net"], ["test_net"], ["Session.Opens", "Session.Closes"]),
                (["net/tls/"], ["test_net_tls"], [aes, chacha]),
                (["Handshake"], ["test_net_tls"], [aes, chacha]),
                (["Succeeds/aes", "Opens"], ["test_net", "test_net_tls"], [aes, "Session.Opens"]),
                ([f"^broker_test.{chacha}$"], ["test_net_tls"], [chacha]),
                (["serve|Opens"], ["braid", "faulty_machine", "test_net"], ["frames.serve", "Session.Opens"]),
                (["^tidy"], [], ["tidy.style"])):
            with self.subTest(patterns):
                self.assertCountEqual(self.run_quick(*patterns), started)
                self.assertEqual(self.build.call_args_list, [mock.call("quick", *targets)] if targets else [])
                self.assertEqual((self.code, self.report.splitlines()[-1]), (0, f"{len(started)} passed, 0 failed, 0 skipped"))

    def test_a_failed_test_fails_the_run(self):
        with mock.patch.dict(os.environ, VERDICT="FAILED"):
            self.run_quick("Opens")
        self.assertEqual((self.code, self.report.splitlines()[-1]), (1, "0 passed, 1 failed, 0 skipped"))

    def test_a_bad_pattern_builds_nothing(self):
        for cause, *patterns in (("a pattern is required",), ("a pattern is required", ""), ("not a regular expression", "("),
                                 ("no test has such a name", "IsAComment"), ("no test has such a name", "(a/b)")):
            self.assert_fails(cause, *patterns)
            self.build.assert_not_called()
        self.assert_fails("no test has such a name", "Succeeds/des")

    def test_nothing_runs_after_a_failed_build_or_listing(self):
        (self.folder / "test_net.list").unlink()
        self.assert_fails("cannot list its tests", "Opens")
        self.build.return_value = Outcome("quick build", failed=1)
        self.assert_fails("quick build", "Handshake|serve")
        self.refresh.return_value = Outcome("quick configuration", failed=1)
        self.assert_fails("quick configuration", "tidy")


class Configuration(unittest.TestCase):
    def test_cmake_runs_only_for_a_new_build_folder_or_a_changed_preset(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "build/quick").mkdir(parents=True)
        commands = self.enterContext(mock.patch.object(builds, "run_commands"))
        self.enterContext(mock.patch.object(builds, "ROOT", root))
        writes = (("CMakePresets.json", "--preset"), ("build/quick/build.ninja", "--build"), ("CMakePresets.json", "--preset"))
        for seconds, (name, option) in enumerate(writes):
            (root / name).touch()
            os.utime(root / name, (seconds, seconds))
            builds.refresh("quick")
            self.assertEqual([command[1] for command in commands.call_args.args[1]], [option])


class ThisProject(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        build = pathlib.Path(PROGRAM).parent
        cls.programs, cls.scripts = quick.load_targets(build)
        cls.tests = registered.tests_of(str(build))

    def test_the_sources_declare_every_registered_unit_test(self):
        declared = {name for program in self.programs for name in program.declared_names()}
        self.assertIn("base_test.Edges/Utf8Sequence", {name.rpartition(".")[0] for name in declared})
        names = {re.sub(r"(?<=/)[^/.]+$", "", each.name) for each in self.tests if each.case}
        self.assertEqual(names - declared, set())

    def test_a_script_needs_the_programs_that_it_runs(self):
        self.assertEqual({each.name for each in self.tests if not each.case and not each.name.endswith("_NOT_BUILT")}, set(self.scripts))
        for name, targets in {"crashes.kill": ["braid", "faulty_machine", "store_load"], "bench.smoke": ["braid", "faulty_machine", "bench_programs"],
                              "replication.simulation": ["replication_simulation"], "tidy.style": []}.items():
            self.assertEqual(self.scripts[name], targets, name)
