"""The quick start's programs print what the page shows. In the part of a client, the first `sh` block installs it, the second one prints the
`text` block, and a block under the name of a file is that file."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from client_program import CLIENTS
from harness import fetched
from harness.broker import Broker

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/guides/quick_start.md"
ADDRESS = "127.0.0.1:9092"
RUN_SECONDS = 300  # Go compiles first, on a slow machine
SETTINGS = {"group.initial.rebalance.delay.ms": "0"}
BLOCK = re.compile(r"(?:^`(?P<file>[\w.]+)`:\n\n)?^```(?P<language>\w+)\n(?P<text>.*?)^```$", re.DOTALL | re.MULTILINE)

# What installing needs: tools, or for Debian's packages, which no test installs, that they are there.
NEEDS = {"kcat": CLIENTS["kcat"], "Python": lambda: fetched.needs("python3"),
         "Java": lambda: (fetched.needs("javac"), fetched.needs("mvn")),
         "Node.js": lambda: fetched.needs("npm"), "Go": lambda: fetched.needs("go")}


class Part:
    """What the page says about one client."""

    def __init__(self, blocks):
        self.files = {block["file"]: block["text"] for block in blocks if block["file"]}
        self.install, self.command = (block["text"] for block in blocks if block["language"] == "sh")
        self.output, = (block["text"] for block in blocks if block["language"] == "text")

    def folder(self, client):
        """Where the client is installed as the page says, and again when the page says it otherwise. Raises fetched.NotRun."""
        NEEDS[client]()
        script = fetched.WORK / f"quick_start_{client}.sh"
        script.parent.mkdir(parents=True, exist_ok=True)
        script.write_text(self.install)
        with fetched.folder(f"quick_start_{client}", script) as (place, stale):
            installed = place / "installed"
            if stale:
                shutil.rmtree(installed, ignore_errors=True)
                installed.mkdir()
                if not self.install.startswith("apt-get "):
                    fetched.run(["sh", "-e", script], cwd=installed)
        return installed


def parts():
    """Those that show what a client prints, by their headings. compat-tests/manual runs the rest of the page."""
    for part in re.split(r"^## ", PAGE.read_text().partition("\n## Use a Kafka client\n")[2], flags=re.MULTILINE)[1:]:
        blocks = list(BLOCK.finditer(part))
        if any(block["language"] == "text" for block in blocks):
            yield part.partition("\n")[0], Part(blocks)


def run(command, folder):
    """What it prints, with its exit code unless that is 0, and what it says besides. When it is late, it is killed with all that it started."""
    with subprocess.Popen(["sh", "-e", "-c", command], cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          text=True, start_new_session=True) as process:
        try:
            printed, said = process.communicate(timeout=RUN_SECONDS)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            printed, said = process.communicate()
    return printed + (f"exit code {process.returncode}" if process.returncode else ""), said


def available():
    """The parts whose clients this machine has, or gets, with the folders that they are in."""
    found = {}
    for client, part in parts():
        try:
            found[client] = part, part.folder(client)
        except fetched.NotRun as why:
            print(f"without {client}: {why}")
    return found


AVAILABLE = available()
if not AVAILABLE:
    print("not run: there is none of the clients")
    sys.exit(77)


class QuickStart(unittest.TestCase):
    def test_the_page_has_a_part_for_each_client(self):
        self.assertEqual([client for client, _ in parts()], list(NEEDS))

    def test_every_program_prints_what_the_page_shows_and_goes_on_when_run_again(self):
        with Broker(SETTINGS) as broker:
            for client, (part, installed) in AVAILABLE.items():
                with self.subTest(client=client), tempfile.TemporaryDirectory(prefix="braid-") as directory:
                    shutil.copytree(installed, directory, dirs_exist_ok=True)
                    self.follow(part, pathlib.Path(directory), f"127.0.0.1:{broker.port}")

    def follow(self, part, folder, address):
        for name, text in part.files.items():
            (folder / name).write_text(text.replace(ADDRESS, address))
        for expected in (part.output, part.output.replace("offset 0", "offset 1")):
            printed, said = run(part.command.replace(ADDRESS, address), folder)
            self.assertEqual(printed, expected, said)


if __name__ == "__main__":
    unittest.main()
