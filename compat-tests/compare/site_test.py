"""The site workload in `braid bench` and `braid compare`, and its published tables. No test checks a speed."""

import json
import pathlib
import shutil
import subprocess
import time
import unittest
from xml.etree import ElementTree

from bench_test import FETCH, PRODUCE, BenchTest, bench, has_bench_topic, proxied_broker
from compare_test import CompareTest, has_block_device, medians
from harness.broker import PATIENCE_SECONDS, PROGRAM, Broker
from publish import BEGIN, CHART, PAGE, ROOT, SITE_MARKERS, SUMMARY_MARKERS, publish
from site_tables import value_text

PHASES = ["steady", "lagging", "cold-one", "cold-all"]
SMALL = ("--site", "--partitions", "5", "--site-topics", "2", "--rate", "1000", "--steady-seconds", "0.3", "--warm-up", "0.1")


class Bench(BenchTest):
    def test_every_record_of_the_schedule_is_measured_and_the_topics_are_deleted(self) -> None:
        with Broker() as broker:
            result = self.measure(broker.port, *SMALL, "--topic-config", "cleanup.policy=compact")
            self.assertFalse(has_bench_topic(broker))
        self.assertEqual([phase["name"] for phase in result["phases"]], PHASES)
        for phase in result["phases"]:
            self.assertAlmostEqual(phase["write_latency_ms"]["count"], 1000 * phase["seconds"], delta=2)
        self.assertTrue(all(phase["caught_up"] for phase in result["phases"][1:]))
        self.assertGreaterEqual(sum(point["count"] for point in result["timeline"]), 600)
        self.assertIn("no file was evicted", result["notes"][0])

    def test_a_local_broker_has_disk_counters_and_a_read_ends_at_the_time_limit(self) -> None:
        with proxied_broker(lambda key, _: time.sleep(0.002 if key == FETCH else 0)) as (broker, port):
            result = self.measure(port, "--site", "--partitions", "1", "--warm-up", "0", "--seconds", "0.3", "--read-seconds", "0.001",
                                  "--data", broker.directory)
            self.assertEqual("disk" in result["phases"][0], has_block_device(pathlib.Path(broker.directory)))
        self.assertFalse(result["phases"][1]["caught_up"])
        self.assertLessEqual(result["phases"][1]["read_bytes"], 1 << 20)
        self.assertRegex(" ".join(result["notes"]), "--pid was not given.*The time limit ended lagging")

    def test_latency_counts_from_the_due_time_and_batches_grow_behind_a_slow_broker(self) -> None:
        with proxied_broker(lambda key, _: time.sleep(0.05 if key == PRODUCE else 0)) as (_, port):
            result = self.measure(port, *SMALL, "--steady-only")
        steady, = result["phases"]
        self.assertGreater(steady["write_latency_ms"]["max"], 250, "a record waits for five requests in flight")
        self.assertGreater(result["batch_bytes"], 3000)

    def test_a_damaged_batch_fails_the_run(self) -> None:
        def damage(key: int, response: bytearray) -> None:
            if key == FETCH:
                response[:] = response.replace(b"key-", b"kez-", 1)

        with proxied_broker(damage) as (broker, port):
            self.assert_fails(bench(port, *SMALL), 1, "differs from the one written")
            self.assertFalse(has_bench_topic(broker))

    def test_standard_input_ends_the_steady_phase(self) -> None:
        with Broker() as broker:
            ended = subprocess.run([PROGRAM, "bench", "-b", f"127.0.0.1:{broker.port}", "--site", "--steady-only", "--until-input", "--warm-up", "0",
                                    "--steady-seconds", "3600"], input="\n", capture_output=True, text=True, check=True, timeout=PATIENCE_SECONDS)
        self.assertRegex(ended.stdout, r"(?s)^Site with 120 partitions.*\n  steady .*8,000 writes per second")

    def test_rejected_writes_and_bad_options(self) -> None:
        with Broker() as broker:
            self.assert_fails(bench(broker.port, *SMALL, "--topic-config", "max.message.bytes=100"), 1, "MESSAGE_TOO_LARGE")
            for words in ("--steady-only", "--acks 1 --site", "--pid 1 --site", "--data missing --site", "--read-seconds 0 --site"):
                with self.subTest(words):
                    self.assert_fails(bench(broker.port, *words.split()), 2, words.split()[0])


class Compare(CompareTest):
    def test_an_older_case_name_runs_the_site_for_the_chosen_broker(self) -> None:
        _, results = self.compare("--cases", "lagging,replay", "--brokers", "partition", "--partitions", "2", "--rounds", "2", "--cell-seconds", "0")
        self.assertEqual([(site["broker"], site["round"]) for site in results["sites"]], [("partition", 1), ("partition", 2)])
        self.assertIsNone(medians(results, "lagging_rate", 2)["commitlog"])
        self.assertIn("--rounds 2 --brokers partition", results["command"])

    def test_its_reads_are_cold_and_it_is_published_alone(self) -> None:
        ended, results = self.compare("--cases", "site", "--partitions", "8", "--site-topics", "2", "--steady-seconds", "1", "--disk-model", "9 IOPS")
        self.assertIn("The disk is MODELLED (9 IOPS)", ended.stdout)
        self.assertIn(f'{len(results["marks"])} marked "too small"', ended.stdout.rpartition("\nRecommendation\n")[2])
        if results["machine"]["file_system"] == "ext4":
            for name in ("cold_topic_read_amplification", "replay_read_amplification"):
                self.assertGreater(min(medians(results, name, 8).values()), 0.9, name)

        for name in (PAGE, CHART):
            (self.directory / name).parent.mkdir(parents=True)
        for name in (PAGE, "README.md"):
            shutil.copy(ROOT / name, self.directory / name)
        publish(self.out / "results.json", self.directory)
        for name, others in ((PAGE, BEGIN), ("README.md", SUMMARY_MARKERS[0])):
            text = (self.directory / name).read_text()
            self.assertEqual(text.split(others)[1], (ROOT / name).read_text().split(others)[1], "the other cases keep their figures")
            table = text.split(SITE_MARKERS[0])[1].split(SITE_MARKERS[1])[0]
            self.assertIn("a modelled disk (9 IOPS)", table)
            self.assertRegex(table, r"\| 8 \| .*all topics from disk.* \| \d[^|]+ \| \d[^|]+ \|\n")
            self.assertNotRegex(table, r"\| +\|")
        chart = "".join(ElementTree.parse(self.directory / CHART).getroot().itertext())
        self.assertIn("a modelled disk (9 IOPS)", chart)
        self.assertIn("Write latency over time: p99 in ms", chart)

        (self.out / "results.json").write_text(json.dumps(results | {"failures": ["kafka, 8 partitions, site: it crashed"]}))
        with self.assertRaisesRegex(SystemExit, "nothing was published.*it crashed"):
            publish(self.out / "results.json", self.directory)

    def test_a_published_loss_is_a_factor_below_one(self) -> None:
        cells = {"commitlog": {"median": 7}, "kafka": {"median": 140}}
        self.assertEqual([value_text({"unit": "MiB/s"}, cells, broker) for broker in cells], ["7 (0.05×)", "140"])


if __name__ == "__main__":
    unittest.main()
