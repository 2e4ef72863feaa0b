"""Runs the commands of docs/security.md in order. A `text` block is what the `sh` block before it must print."""

import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest

from harness import fetched, kafka
from harness.broker import PROGRAM, clean_environment, eventually
from harness.server_process import reserve_port

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/security.md"
STEP = re.compile(r"^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?", re.DOTALL | re.MULTILINE)


def install_programs(folder):
    programs = {"braid": [os.path.abspath(PROGRAM)], "kafka-configs.sh": kafka.java("org.apache.kafka.tools.ConfigCommand"),
                "kafka-acls.sh": kafka.java("org.apache.kafka.tools.AclCommand")}
    for name, words in programs.items():
        (folder / name).write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
        (folder / name).chmod(0o755)


class Guide(unittest.TestCase):
    def test_the_commands_print_what_the_page_shows(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        install_programs(folder)
        options = {"cwd": folder, "stdin": subprocess.DEVNULL, "env": clean_environment({"PATH": f"{folder}:{os.environ['PATH']}", "KAFKA_HTTP_LISTENER": ""})}
        steps = STEP.findall(PAGE.read_text().replace("9093", str(reserve_port())))
        self.assertGreaterEqual(sum(bool(expected) for _, expected in steps), 3)
        for commands, expected in steps:
            if commands.startswith("braid serve"):
                self.serve(commands, folder / "broker.log", options)
                continue
            done = subprocess.run(["sh", "-e", "-c", commands], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300, **options)
            self.assertEqual(done.returncode != 0, "failed" in expected, commands + done.stdout)
            self.assertIn(expected, done.stdout)

    def serve(self, command, log, options):
        broker = self.enterContext(subprocess.Popen(shlex.split(command), stderr=self.enterContext(log.open("w")), **options))
        self.addCleanup(broker.kill)
        eventually(lambda: "to RUNNING" in log.read_text() or broker.poll() is not None, "the broker to start")
        self.assertIsNone(broker.poll(), log.read_text())


if __name__ == "__main__":
    try:
        fetched.needs("kcat", "kcat")
        kafka.jars()
    except fetched.NotRun as why:
        print(f"not run: {why}")
        sys.exit(77)
    unittest.main()
