"""`braid compare --steady-state` at tiny sizes, and the pages that `./dev compare --publish` makes of its results."""

import copy
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

from chart import Json, number_text
from compare.compare_test import DESIGNS, CompareTest
from publish import CHART, LOCAL_MARKERS, PAGE, REASONS_MARKERS, ROOT, SCALING_CHART, SCALING_MARKERS, SITE_MARKERS, generated, publish, publish_headlines
from reasons import reasons_list
from tables import HEADLINES, cell_text

HEAD = "| partitions | measure | shared log | log per partition | hybrid |\n"
STEADY_SITE = ("--steady-state", "--site-topics", "2", "--site-rate", "1000", "--rounds", "1", "--steady-seconds", "0.2", "--read-seconds", "0.1",
               "--disk-model", "1,000 IOPS, 40 MiB/s")


class Publishing(CompareTest):
    def setUp(self):
        super().setUp()
        for name in (PAGE, CHART, "README.md"):
            (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, self.directory / name)

    def generated(self, name, markers, root=None):
        return generated((root or self.directory) / name, markers)

    def dev_compare(self, *arguments):
        """Runs ./dev compare's script in a checkout at self.directory, whose `braid compare` repeats the last results. Returns its exit code, and the
        arguments of each call."""
        scripts = shutil.copytree(ROOT / "tools/dev/comparison", self.directory / "tools/dev/comparison", dirs_exist_ok=True)
        program, calls = self.directory / "repeat", self.directory / "calls"
        program.write_text('#!/bin/sh\necho "$*" >> calls\nmkdir -p "$3" && cp out/results.json "$3"\n')
        program.chmod(0o755)
        calls.write_text("")
        ended = subprocess.run([sys.executable, "-B", scripts / "run.py", "--kafka-home", "unused", *arguments], cwd=self.directory, check=False,
                               env={**os.environ, "BRAID_PROGRAM": str(program), "PYTHONPATH": f"{ROOT}/compat-tests:{ROOT}/tools/dev"})
        return ended.returncode, calls.read_text().splitlines()

    def expect_one_run_in_the_readme(self, results):
        """Publishes `results` with a third round, after a run of another commit that has more partitions."""
        results = copy.deepcopy(results)
        for cell in (cell for metric in results["metrics"] for row in metric["rows"] for cell in row["cells"].values()):
            cell["samples"] += cell["samples"][1:]
        other = json.loads(json.dumps(results).replace('"partitions": 4,', '"partitions": 40,').replace('"partitions": 4}', '"partitions": 40}'))
        other["brokers"] = [broker | {"version": "Braid of another commit"} for broker in other["brokers"]]
        paths = [self.directory / "other.json", self.directory / "three.json"]
        for path, run in zip(paths, (other, results), strict=True):
            path.write_text(json.dumps(run))
        publish(paths, self.directory)

        self.assertIn("another commit", self.generated(PAGE, SITE_MARKERS))
        text = self.generated("README.md", SITE_MARKERS)
        self.assertIn("| measure | Braid | Kafka |\n", text)
        self.assertEqual(re.findall(r"(?m)^\| (.*?)(?: \((?:ms|MiB/s)\))? \| \d", text), list(HEADLINES.values()))
        self.assertLessEqual(len(HEADLINES), 5)
        for fact in (results["brokers"][0]["version"], "a modelled disk (9 IOPS)", "to 4 partitions"):
            self.assertIn(fact, text)
        self.assertNotIn("another commit", text)

    def test_the_rounds_of_the_site_share_a_reused_file_and_fill_the_tables(self):
        _, results = self.compare("--steady-state", "--cases", "site", "--partitions", "4", "--site-topics", "2", "--rounds", "2", "--site-rate", "1000",
                                  "--steady-seconds", "0.2", "--read-seconds", "60", "--disk-model", "9 IOPS")
        self.assertEqual([(site["broker"], site.get("reused_file")) for site in results["sites"]], list(zip(DESIGNS, (True, None, True), strict=True)))
        phases = results["sites"][0]["phases"]
        self.assertEqual([phase["name"] for phase in phases], ["steady", "steady", "lagging", *["cold-one", "cold-all"] * 2])
        self.assertEqual(phases[3]["read_bytes"], phases[4]["read_bytes"], "the read of one topic goes on to the others while it has time")

        publish([self.out / "results.json"], self.directory)
        self.assertEqual(self.generated(PAGE, LOCAL_MARKERS), self.generated(PAGE, LOCAL_MARKERS, ROOT), "the other cases keep their figures")
        text = self.generated(PAGE, SITE_MARKERS)
        self.assertIn("a modelled disk (9 IOPS)", text)
        self.assertIn(HEAD, text)
        self.assertRegex(text, r"\| 4 \| .*ll topics from disk.*( \| \d[^|]+\*too small\*){3} \|\n")
        self.assertNotRegex(text, "MODELLED|lagging|the minimum is")
        self.assertEqual(self.generated("README.md", SITE_MARKERS), self.generated("README.md", SITE_MARKERS, ROOT), "two rounds are too few for the README")
        self.assertIn("a modelled disk (9 IOPS)", "".join(ElementTree.parse(self.directory / CHART).getroot().itertext()))
        self.expect_one_run_in_the_readme(results)

        for change, message in (({"failures": ["Kafka, 4 partitions, site: it crashed"]}, "it crashed"), ({"read_seconds_min": 0}, "without --steady-state")):
            (self.out / "results.json").write_text(json.dumps(results | change))
            with self.assertRaisesRegex(SystemExit, f"nothing was published.*{message}"):
                publish([self.out / "results.json"], self.directory)

    def test_the_runs_of_scaling_make_one_chart_and_leave_the_other_figures(self):
        paths = []
        for broker, partitions_max in (("shared-log", 3), ("hybrid", 20)):
            _, results = self.compare("--scaling", *STEADY_SITE, "--partitions", "2,4", "--brokers", broker,
                                      "--override", f"max.broker.partitions={partitions_max}")
            paths.append((self.out / "results.json").rename(self.directory / f"{broker}.json"))
        publish(paths, self.directory)
        for name, markers in ((PAGE, SITE_MARKERS), (PAGE, LOCAL_MARKERS), ("README.md", SITE_MARKERS)):
            self.assertEqual(self.generated(name, markers), self.generated(name, markers, ROOT))
        text = self.generated(PAGE, SCALING_MARKERS)
        self.assertRegex(text, r"(?s)\| 2 \| \*\*All topics[^|]+\| \d[^|]+\| \d.*\| 4 \| \*\*All topics[^|]+\| – \| \d.*shared log cannot run 4 partitions")
        self.assertIn(f"| 4 | Its calculated limit (MiB/s) | {number_text(results['scaling']['one_topic'][1]['limit'])} |", text)
        self.assertIn(f"The calculated limit of {number_text(results['scaling']['one_topic'][1]['limit'])} MiB/s", text)
        one_topic, all_topics = (number_text(phase["read_mib_per_second"]) for phase in results["sites"][1]["phases"][-2:])
        self.assertRegex(self.generated("README.md", REASONS_MARKERS), f"4 active partitions.*replay at {all_topics} MiB/s.*only {one_topic} MiB/s")
        chart = ElementTree.parse(self.directory / SCALING_CHART).getroot()
        self.assertEqual(len(chart.findall("{*}circle")), 9, "three results in each panel")
        self.assertIn("shared log: cannot run 4 partitions (max.broker.partitions)", chart.itertext())

        site = json.loads(re.sub(r'"partitions": 2\b', '"partitions": 1', json.dumps(json.loads(paths[0].read_text()) | {"scaling": None})))
        (self.directory / "site.json").write_text(json.dumps(site))
        publish([self.directory / "site.json", *paths], self.directory)
        self.assertEqual(len(ElementTree.parse(self.directory / SCALING_CHART).getroot().findall("{*}circle")), 12, "the chart begins with the site")
        self.assertEqual(self.generated(PAGE, SCALING_MARKERS), text, "whose figures stand only in its own table")

        results["sites"][0]["backlog"] = {"bytes": 1}
        paths[1].write_text(json.dumps(results))
        with self.assertRaisesRegex(SystemExit, "nothing was published.*--backlog"):
            publish(paths, self.directory)

    def test_a_section_is_measured_once_and_only_publishing_changes_the_pages(self):
        self.compare("--steady-state", "--cases", "durable,cold-one", "--partitions", "2", "--rounds", "1", "--read-seconds", "0.02", "--bytes", "1MiB")
        for arguments, status in (([], 0), (["--no-publish"], 0), (["--publish", "--no-kafka"], 2), (["--sections", "local"], 2)):
            self.assertEqual(self.dev_compare(*arguments)[0], status)
            self.assertEqual((self.directory / PAGE).read_text(), (ROOT / PAGE).read_text(), arguments)

        local = ("--publish", "--sections", "local")
        status, (call,) = self.dev_compare(*local)
        self.assertEqual(status, 0)
        self.assertRegex(call, "--steady-state --cases create,.* --kafka-home unused --jvm-warm-up")
        page = self.generated(PAGE, LOCAL_MARKERS)
        self.assertRegex(page, r"(?s)\| 2 \| Durable writes \(acks/s\) \| \d.*## Measured costs.*\| 2 \| CPU for a small durable write")
        for name in ("README.md", PAGE):
            self.assertEqual(self.generated(name, SITE_MARKERS), self.generated(name, SITE_MARKERS, ROOT))
        self.assertEqual(self.dev_compare(*local), (0, []))
        self.assertEqual(self.dev_compare(*local, "--again"), (0, [call]))

        for arguments, calls in ((["--results", self.out / "results.json"], 0), (["--cases", "durable,cold-one"], 1)):
            shutil.copy(ROOT / PAGE, self.directory / PAGE)
            status, made = self.dev_compare("--publish", *arguments)
            self.assertEqual((status, len(made), self.generated(PAGE, LOCAL_MARKERS)), (0, calls, page))


class Saturation(unittest.TestCase):
    def readme(self, disk_model: str, writes: float, reads: float) -> str:
        """The README of a run in which the log per partition causes these disk operations per second, and the other layouts few."""
        def metric(name: str, unit: str, partition: float, hybrid: float) -> Json:
            cells = {broker: {"median": value, "min": value, "max": value, "samples": [value] * 3}
                     for broker, value in (("partition", partition), ("commitlog", hybrid), ("shared-log", hybrid))}
            return {"id": name, "title": name, "case": "site", "unit": unit, "rows": [{"partitions": 120, "cells": cells}]}

        run = {"disk_model": disk_model, "brokers": [{"version": "Braid"}], "machine": {"cores": 2}, "jvm_warm_ups": [],
               "sites": [{"partitions": 120, "records_per_second": 8000}],
               "metrics": [metric("site_p50", "ms", 200, 4), metric("site_p99", "ms", 240, 8), metric("cold_topic_rate", "MiB/s", 86, 110),
                           metric("site_disk_writes", "writes/s", writes, 1600), metric("site_disk_reads", "reads/s", reads, 0)]}
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        (root / "README.md").write_text("".join(SITE_MARKERS))
        publish_headlines(run, root)
        return (root / "README.md").read_text()

    def test_the_readme_marks_only_the_write_latency_of_a_broker_at_the_iops_limit(self) -> None:
        text = self.readme("3,000 IOPS, 125 MiB/s, 0.7 ms", writes=3100, reads=0)
        self.assertIn("the log per partition has a p99 write latency of 240 ms (*saturated disk*).", text)
        self.assertIn("| Write latency, p99 (ms) | 8 | – |", text)
        self.assertEqual(text.count("saturated"), 1)

    def test_a_disk_is_saturated_only_if_reads_and_writes_reach_a_known_limit(self) -> None:
        for model, writes, reads, is_saturated in (("3,000 IOPS", 2800, 0, False), ("3,000 IOPS", 2800, 100, True),
                                                   ("13,000 IOPS", 3100, 0, False), ("a slow disk", 3100, 0, False)):
            with self.subTest(model=model, writes=writes, reads=reads):
                self.assertEqual("saturated" in self.readme(model, writes, reads), is_saturated)


class Reasons(unittest.TestCase):
    SCALING_TABLE = """| partitions | measure | shared log | hybrid |
| --- | --- | --- | --- |
| 120 | **Write latency, p99** (ms) | 1 | 2 |
| 2,400 | **Write latency, p99** (ms) | 3 | 19 (18–20), *saturated disk* |
| 2,400 | **All topics from disk** (MiB/s) | 69 | 39 |
| 2,400 | Write latency meanwhile, p99 (ms) | 16 | 11 |
| 2,400 | **One topic from disk** (MiB/s) | 4.2 | 15 |
| 20,000 | **Write latency, p99** (ms) | 8.6 | – |
"""

    def test_the_readme_has_all_four_with_the_figures_of_the_performance_page(self) -> None:
        reasons = reasons_list(*(generated(ROOT / PAGE, markers) for markers in (SITE_MARKERS, SCALING_MARKERS, LOCAL_MARKERS)))
        self.assertEqual(generated(ROOT / "README.md", REASONS_MARKERS).strip(), reasons)
        self.assertEqual(len(reasons.splitlines()), 4)

    def test_the_most_partitions_of_the_hybrid_are_quoted_with_their_marks_and_their_slowest_read(self) -> None:
        self.assertRegex(reasons_list("", self.SCALING_TABLE, ""), r"^- \*\*2,400 active.* 19 ms \(\*saturated disk\*\).* 11 ms.* 39 MiB/s.* 15 MiB/s\.$")

    def test_a_reason_is_left_out_without_its_worst_case(self) -> None:
        self.assertEqual(reasons_list("", self.SCALING_TABLE.replace("| 4.2 | 15 |", "| 4.2 | – |"), ""), "")


class Figures(unittest.TestCase):
    def test_they_have_two_significant_digits_and_a_range_where_the_rounds_differ(self):
        self.assertEqual([number_text(value) for value in (0, 0.03549, 3.03, 99.7, 576, 35_322)], ["0", "0.035", "3", "100", "580", "35,000"])
        self.assertEqual(cell_text({"median": 102, "min": 88.7, "max": 116}), "100 (89–120)")
        self.assertEqual(cell_text({"median": 102, "min": 101, "max": 103, "mark": "too small"}), "100, *too small*")


if __name__ == "__main__":
    unittest.main()
