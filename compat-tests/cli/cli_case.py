"""Runs `braid topic` and `braid group` in tests."""

import json
import select
import subprocess
import unittest
from collections.abc import Mapping
from typing import Any

from harness.broker import PROGRAM
from harness.server_process import TIMEOUT_SECONDS, clean_environment

FAST_GROUPS = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 1}


class CliCase(unittest.TestCase):
    """A command is its words in one string, followed by any that contain spaces."""

    bootstrap = ""
    environment: Mapping[str, str] | None = None

    def words(self, command: str, *more: str) -> list[str]:
        return [PROGRAM, *command.split(), *more, *(["--bootstrap-server", self.bootstrap] if self.bootstrap else [])]

    def attempt(self, command: str, *more: str, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(self.words(command, *more), input=stdin, capture_output=True, timeout=TIMEOUT_SECONDS, env=clean_environment(self.environment),
                              check=False)

    def braid(self, command: str, *more: str, stdin: bytes = b"") -> str:
        done = self.attempt(command, *more, stdin=stdin)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode()

    def json(self, command: str, *more: str, stdin: bytes = b"") -> Any:
        return json.loads(self.braid(command, *more, "--format", "json", stdin=stdin))

    def records(self, arguments: str) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.braid(f"topic consume {arguments} --format json").splitlines()]

    def assert_fails(self, command: str, message: str, *, code: int = 1, stdin: bytes = b"") -> None:
        done = self.attempt(command, stdin=stdin)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertRegex(done.stderr.decode(), message)

    def start(self, command: str) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(self.words(command), bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                   env=clean_environment(self.environment))
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def next_line(self, process: subprocess.Popen[bytes]) -> bytes:
        assert process.stdout is not None
        self.assertTrue(select.select([process.stdout], [], [], TIMEOUT_SECONDS)[0], "the command prints nothing")
        return bytes(process.stdout.readline())
