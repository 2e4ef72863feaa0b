"""The end-to-end tests of node-rdkafka. Each test is one process: they share topics, so one runs at a time."""

import json
import pathlib
import re
import subprocess

from harness import fetched
from suite import FAIL, PASS, SKIP, Suite, call, last_line

RECIPE = pathlib.Path(__file__).with_name("node_rdkafka.sh")
STOPPING = RECIPE.with_suffix(".js")  # says why it is needed
BUILD_SECONDS = 1800
LIST_SECONDS = 60
TOPICS = ("test", "test2")
SEQUENTIAL = "producer-transaction"  # each test in this file continues from the state that the previous one left
CREATE = """
const client = require('.').AdminClient.create({'metadata.broker.list': process.argv[1]});
let left = process.argv.slice(2);
const ended = error => { if (error) throw error; if (--left.count === 0) process.exit(0); };
left.count = left.length;
left.forEach(topic => client.createTopic({topic, num_partitions: 1, replication_factor: 1}, 10000, ended));
"""


class NodeRdkafka(Suite):
    name = "node-rdkafka"
    version = "3.6.1"
    seconds_max = 60
    settings = {"num.partitions": "1"}

    def prepare(self):
        for tool, package in {"npm": None, "make": "make", "g++": "g++"}.items():
            fetched.needs(tool, package)
        with fetched.folder(self.name, RECIPE) as (place, stale):
            if stale:
                fetched.run(["bash", RECIPE], cwd=place, seconds=BUILD_SECONDS)
            self.folder = place / "package"

    def _mocha(self, *words):
        return ["node", "node_modules/mocha/bin/mocha.js", "--exit", "--timeout", "20000", "--reporter", "json", "--require", STOPPING, *words]

    def tests(self):
        """`FILE: TITLE`."""
        names = []
        for file in sorted((self.folder / "e2e").glob("*.spec.js")):
            told = subprocess.run(self._mocha("--dry-run", file), capture_output=True, text=True, timeout=LIST_SECONDS, check=True,
                                  cwd=self.folder, stdin=subprocess.DEVNULL)
            names += [f"{file.name.removesuffix('.spec.js')}: {test['fullTitle'].strip()}" for test in json.loads(told.stdout)["tests"]]
        self.sequence = [name.split(": ", 1)[1] for name in names if name.startswith(f"{SEQUENTIAL}: ")]
        return names

    def furnish(self, broker):
        subprocess.run(["node", "-e", CREATE, broker, *TOPICS], timeout=LIST_SECONDS, check=True, cwd=self.folder, stdin=subprocess.DEVNULL)

    def run(self, test, broker, log):
        file, title = test.split(": ", 1)
        titles = self.sequence[:self.sequence.index(title) + 1] if file == SEQUENTIAL else [title]
        pattern = "|".join(map(re.escape, titles))
        report = pathlib.Path(log).with_suffix(".json")
        report.unlink(missing_ok=True)
        code = call(self._mocha("--reporter-option", f"output={report}", "--grep", f"^({pattern})\\s*$", f"e2e/{file}.spec.js"), log,
                    self.limit(test), environment={"KAFKA_HOST": broker}, folder=self.folder)
        if code is None:
            return FAIL, f"not ended after {self.limit(test)} s"
        if not report.exists():
            return FAIL, f"exit {code}: {last_line(log)}"
        told = json.loads(report.read_text())
        if told["failures"]:
            return FAIL, " ".join(told["failures"][0]["err"].get("message", "").split())[:300]
        return (PASS, "") if len(told["passes"]) >= len(titles) else (SKIP, "the suite leaves it out")
