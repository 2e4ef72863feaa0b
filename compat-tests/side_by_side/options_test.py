"""The package's own parser, which is the only one without Braid, and the scenarios that the options select."""

import contextlib
import io
import json
import pathlib
import re
import subprocess
import sys
import unittest

import braid_compat
from braid_compat.cli import selection_of
from braid_compat.options import parse
from braid_compat.results import CORE, FEATURES, STRICT
from harness import broker as braid

PACKAGE = pathlib.Path(braid_compat.__file__).resolve().parent
SERVER = "--bootstrap-server=localhost"


def alone(*arguments):
    return subprocess.run([sys.executable, "-B", PACKAGE, *arguments], capture_output=True, text=True, timeout=braid.PATIENCE_SECONDS, check=False,
                          env={"PATH": str(PACKAGE)})


class Options(unittest.TestCase):
    def test_servers_are_read_as_the_other_commands_read_them(self):
        options = parse(["-b", "one, two:1,", "--brokers=[::1],[fe80::1%eth0]:2,::1:3,SASL_SSL://10.0.0.1:4"])
        self.assertEqual(options.bootstrap_server, [("one", 9092), ("two", 1), ("::1", 9092), ("fe80::1%eth0", 2), ("::1", 3), ("10.0.0.1", 4)])

    def test_a_timeout_may_have_units(self):
        self.assertEqual([parse([f"--timeout={text}"]).timeout for text in ("2.5", "500ms", "1m30s")], [2.5, 0.5, 90])

    def test_invalid_usage_names_its_cause(self):
        cases = {"-b 9092": "write localhost:9092", "-b a:0": "port from 1", "-b a:65536": "port from 1", "-b a:b": "HOST:PORT", "-b :1": "HOST:PORT",
                 "-b ,": "list of brokers is empty", "--jobs 0": "from 1 to 64", "--jobs x": "from 1 to 64", "--timeout nan": "above 0",
                 "--only=": "shell variable", "--out=": "shell variable", "--prefix a/b": "ASCII letters", f"--prefix {'a' * 65}": "up to 64",
                 "--label a\x1b": "one line", "--disposable-cluster": "requires --bootstrap-server", "--command-config x": "requires --bootstrap-server",
                 "-b a --clean-up x": "whole prefix", "-b a --prefix _ --clean-up braid-compat-0123abcd-": "whole prefix",
                 "--compare a -b b": "runs nothing", "--compare a --list": "excludes", "--level core --fail-on-strict": "leaves out"}
        for line, message in cases.items():
            with self.subTest(line), contextlib.redirect_stderr(io.StringIO()) as errors:
                with self.assertRaises(SystemExit) as raised:
                    parse(line.split(" "))
                self.assertEqual(raised.exception.code, 2)
                self.assertIn(message, errors.getvalue())

    def test_both_commands_have_the_same_options(self):
        own, of_braid = (set(re.findall(r"--[a-z-]+(?=[ ,\n])", text)) for text in (alone("--help").stdout, braid.run("compat", "--help").stdout))
        self.assertEqual(own - {"--program", "--version"}, of_braid - {"--brokers", "--bootstrap-servers", "--broker-list"})

    def test_without_a_server_and_without_braid_it_asks_for_a_server(self):
        done = alone()
        self.assertEqual(done.returncode, 2)
        self.assertRegex(done.stderr, "-b HOST:PORT.* braid was not found")

    def test_the_version_is_the_projects(self):
        project = (PACKAGE.parents[1] / "CMakeLists.txt").read_text()
        self.assertEqual(braid_compat.__version__, re.search(r"project\(braid VERSION (\S+)", project)[1])


class Selection(unittest.TestCase):
    def test_the_levels_and_whether_strict_counts(self):
        every = {CORE, FEATURES, STRICT}
        cases = (([SERVER], {CORE, FEATURES}, False), ([], every, False), ([SERVER, "--disposable-cluster"], every, False),
                 (["--level=core"], {CORE}, False), ([SERVER, "--level=strict"], every, False), ([SERVER, "--fail-on-strict"], every, True),
                 ([SERVER, "--known-differences=x"], {STRICT}, True), ([SERVER, "--only=transactions"], {STRICT}, True),
                 ([SERVER, "--only=transactions", "--level=features"], {FEATURES}, False), ([SERVER, "--only=every codec*"], {CORE}, False))
        for arguments, levels, counts in cases:
            with self.subTest(arguments):
                selection = selection_of(parse(arguments))
                self.assertEqual(({each.level for each in selection.scenarios}, selection.fails_on_strict and STRICT in levels), (levels, counts))

    def test_the_list_has_every_scenario_once_with_its_level_last(self):
        rows = [line.split("\t") for line in alone("--list", SERVER).stdout.splitlines()]
        self.assertIn(["cluster administration", "leaders are elected", "cluster-wide", STRICT], rows)
        self.assertIn(["records", "every codec is accepted and readable", "", CORE], rows)
        self.assertEqual(len({row[1] for row in rows}), len(rows))
        self.assertEqual(json.loads(alone("--list", "-o", "json", "--only=leaders are elected").stdout),
                         [{"feature": "cluster administration", "scenario": "leaders are elected", "cluster_wide": True, "level": STRICT}])


if __name__ == "__main__":
    unittest.main()
