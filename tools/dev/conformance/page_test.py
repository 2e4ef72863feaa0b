"""The published table shows the saved results, and the command checks its arguments. No broker is started."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

from braid_compat import reports
from braid_compat.checks.running import all_features
from braid_compat.reports.comparison import Comparison
from braid_compat.results import CORE, DIFFERS, FEATURES, FieldDifference, Finding, Result, Run
from conformance import page

FAILURE = Finding(1, "produce", 9, {}, None, {}, [], [FieldDifference("errors", [], ["CORRUPT_MESSAGE"], DIFFERS, "", "")])
SIZES = {CORE: {"records": 2}, FEATURES: {"ACLs": 1}}


def run_of(label, findings=(), absence=""):
    results = [*(Result(name, "records", level=CORE, findings=list(findings)) for name in "ab"),
               Result("c", "ACLs", level=FEATURES, absence=absence, is_effect_unseen=not absence)]
    return Run("host:9092", "braid-compat-0123abcd-", 1.0, results, [], SIZES, label, "2027-01-02T03:04:05Z")


class Page(unittest.TestCase):
    def test_publishing_replaces_only_the_table(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        runs = {folder / "good.json": run_of("Good"), folder / "bad.json": run_of("Bad", [FAILURE], "the broker does not list it")}
        for path, run in runs.items():
            path.write_text(json.dumps(reports.as_json(run)))
        (folder / "page.md").write_text(f"before\n{page.BEGIN}old table\n{page.END}after\n")
        page.publish(Comparison(list(runs)).as_json(), folder / "page.md")
        self.assertRegex(text := (folder / "page.md").read_text(), rf"\Abefore\n{page.BEGIN}\nSuite [\d.]+\. ")
        self.assertEqual(text[text.index("|"):], "|  | Good | Bad |\n| --- | --- | --- |\n| tested on | 2027-01-02 | 2027-01-02 |\n"
                         "| **core** | passes | **fails** (2) |\n"
                         f"| core: records | passes | **fails** (2) |\n| ACLs | effect not seen | not supported |\n\n{page.END}after\n")

    def test_the_published_table_has_every_feature(self):
        table = page.PAGE.read_text().split(page.BEGIN)[1].split(page.END)[0]
        titles = [line.split("|")[1].strip().removeprefix("core: ") for line in table.splitlines() if line.startswith("|")]
        self.assertCountEqual(titles[4:], all_features(), "run ./dev conformance --publish")

    def test_an_unknown_broker_is_a_usage_error(self):
        done = subprocess.run([sys.executable, "-B", "-m", "conformance", "braid", "other"], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("unknown broker other; choose from braid, kafka-4.4", done.stderr)


if __name__ == "__main__":
    unittest.main()
