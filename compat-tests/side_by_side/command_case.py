"""The base of the tests that run `braid compat` as a user does.

BRAID_COMPAT_PYTHON names a version of Python from conda-forge, which the command then finds as python3."""

import functools
import json
import os
import pathlib
import subprocess
import tempfile
import unittest
from typing import Any
from xml.etree import ElementTree

from braid_compat.temporary_broker import SETTINGS
from faulty_proxy import FaultyProxy
from harness import broker as braid
from harness import fetched
from harness.server_process import reserve_port

FULL = bool(os.environ.get("BRAID_FULL"))
BRAID_TABLE = f"--known-differences={pathlib.Path(__file__).resolve().with_name('expected_differences.tsv')}"
SHORT, CODECS = "batches have their limits", "every codec is accepted and readable"  # a strict scenario, and one of the core


def only(*patterns: str) -> list[str]:
    return [f"--only={pattern}" for pattern in patterns]


@functools.cache
def _choose_python() -> None:
    if version := os.environ.get("BRAID_COMPAT_PYTHON"):
        try:
            os.environ["PATH"] = f"{fetched.conda_prefix(f'python={version}')}/bin:{os.environ['PATH']}"
        except fetched.NotRun as reason:
            raise unittest.SkipTest(str(reason)) from None
        assert subprocess.check_output(["python3", "--version"], text=True).startswith(f"Python {version}.")


class CommandCase(unittest.TestCase):
    def setUp(self) -> None:
        _choose_python()
        self.out = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def compat(self, *arguments: object, expected: int = 0, environment: dict[str, str] | None = None) -> dict[str, Any]:
        """Returns the scenarios of results.json by name, and checks that junit.xml agrees with the exit code."""
        file = self.out / "results.json"
        file.unlink(missing_ok=True)
        self.done = braid.run("compat", "--out", self.out, *arguments, environment=environment, seconds=20 * braid.PATIENCE_SECONDS)
        self.assertEqual(self.done.returncode, expected, self.done.stdout + self.done.stderr)
        self.assertNotIn("Traceback", self.done.stderr)
        self.first_line = self.done.stdout.partition("\n")[0]
        if not file.exists():
            return {}
        self.saved = json.loads(file.read_text())
        self.assertEqual(bool(self.junit_cases("failure") | self.junit_cases("error")), expected != 0)
        return {each["scenario"]: each for each in self.saved["scenarios"]}

    def junit_cases(self, tag: str) -> set[str | None]:
        return {case.get("name") for case in ElementTree.parse(self.out / "junit.xml").findall(f"*/testcase[{tag}]")}

    def start_behind_proxy(self, **settings: str) -> None:
        self.proxy = FaultyProxy()
        self.addCleanup(self.proxy.close)
        self.proxy.target = self.port = reserve_port()
        addresses = {"listeners": f"PLAINTEXT://127.0.0.1:{self.port}", "advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.proxy.port}",
                     "advertised.port.bind.enable": "false"}
        self.broker = self.enterContext(braid.Broker(SETTINGS | addresses | settings))
        self.server = f"--bootstrap-server=127.0.0.1:{self.proxy.port}"
