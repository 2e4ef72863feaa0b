"""The site workload in `braid bench` and `braid compare`. No test checks a speed."""

import os
import pathlib
import resource
import subprocess
import threading
import time
import unittest

from bench_test import FETCH, PRODUCE, BenchTest, bench, has_bench_topic, proxied_broker
from compare_test import SCALING, CompareTest, has_block_device, medians
from harness.broker import PATIENCE_SECONDS, PROGRAM, Broker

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

    def test_a_backlog_has_small_batches_and_is_what_the_cold_reads_read(self) -> None:
        with Broker() as broker:
            result = self.measure(broker.port, "--site", "--partitions", "400", "--site-topics", "2", "--rate", "2000", "--steady-seconds", "0.2",
                                  "--warm-up", "0", "--backlog", "4MiB", "--data", broker.directory, "--pid", str(broker.process.pid))
        _, one, everything = result["phases"]
        self.assertEqual(everything["read_bytes"], result["backlog"]["bytes"])
        self.assertAlmostEqual(one["read_bytes"] / everything["read_bytes"], 0.5, delta=0.05)
        self.assertAlmostEqual(result["backlog"]["bytes"] / 4096, 1110, delta=10, msg="nearly every record has a batch header of its own")
        self.assertGreater(result["anonymous_bytes_max"], 1 << 20)
        self.assertNotIn("declined a fetch session", " ".join(result["notes"]))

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

    def test_its_reads_are_cold_and_another_program_s_writes_are_not_counted(self) -> None:
        done = threading.Event()

        def write_beside() -> None:
            with (self.directory / "neighbour").open("wb", buffering=0) as file:
                while not done.wait(0.01):
                    os.pwrite(file.fileno(), bytes(1 << 20), 0)
                    os.fdatasync(file.fileno())

        neighbour = threading.Thread(target=write_beside)
        neighbour.start()
        self.addCleanup(neighbour.join)
        self.addCleanup(done.set)
        _, results = self.compare("--cases", "site", "--partitions", "2", "--site-topics", "2", "--steady-seconds", "1", "--site-rate", "1000",
                                  "--brokers", "partition")
        if results["machine"]["file_system"] == "ext4" and has_block_device(self.directory):
            for name in ("cold_topic_read_amplification", "replay_read_amplification"):
                self.assertGreater(medians(results, name, 2)["partition"], 0.9, name)
            self.assertTrue(1 <= medians(results, "site_write_amplification", 2)["partition"] < 8, "the neighbour writes up to 100 times as much")
            self.assertFalse(results["sites"][0]["phases"][0]["disk"]["writes_are_own"])

    def test_scaling_names_the_limit_that_stops_a_broker_and_leaves_out_the_higher_counts(self) -> None:
        ended, results = self.compare(*SCALING, "--partitions", "4,40,400", "--brokers", "shared-log,partition", "--override", "max.broker.partitions=20")
        self.assertEqual([(site["broker"], site["partitions"]) for site in results["sites"]], [("partition", 4), ("shared-log", 4)])
        self.assertEqual([site["phases"][-1]["read_bytes"] for site in results["sites"]], [site["backlog"]["bytes"] for site in results["sites"]])
        self.assertEqual([(each["broker"], each["partitions"], each["limit"]) for each in results["scaling"]["limits"]],
                         [(broker, 40, "max.broker.partitions") for broker in ("partition", "shared-log")])
        self.assertIn("The shared log cannot run 40 partitions", ended.stdout)
        one_topic, = results["scaling"]["one_topic"]
        self.assertEqual((one_topic["share"], one_topic["whole_range"]), (0.5, 20))
        self.assertAlmostEqual(one_topic["separate"], 1000 * one_topic["run_bytes"] / 2**20)

    def test_scaling_in_the_steady_state_has_the_phases_of_the_site_and_no_backlog(self) -> None:
        _, results = self.compare("--scaling", "--steady-state", "--partitions", "4", "--brokers", "shared-log", "--site-topics", "2", "--site-rate", "1000",
                                  "--rounds", "1", "--steady-seconds", "0.2", "--read-seconds", "0.1")
        site, = results["sites"]
        self.assertNotIn("backlog", site)
        self.assertEqual([phase["name"] for phase in site["phases"]], ["steady", "lagging", "cold-one", "cold-all"])
        self.assertGreaterEqual(results["scaling"]["one_topic"][0]["run_bytes"], site["batch_bytes"], "a run has at least one batch")

    def test_scaling_fails_on_an_error_that_is_no_limit(self) -> None:
        _, results = self.compare(*SCALING, "--partitions", "4", "--brokers", "hybrid", "--topic-config", "max.message.bytes=100", status=1)
        self.assertEqual(results["scaling"]["limits"], [])
        self.assertIn("MESSAGE_TOO_LARGE", results["failures"][0])

    def test_scaling_does_not_start_a_kafka_that_needs_more_open_files_than_the_machine_allows(self) -> None:
        (self.directory / "libs").mkdir()
        (self.directory / "libs/kafka_2.13-0.jar").touch()
        (self.directory / "bin").mkdir()
        (self.directory / "bin/java").symlink_to("/bin/false")
        subprocess.run([PROGRAM, "compare", "--out", self.out, *SCALING, "--partitions", "1000,2000", "--brokers", "kafka", "--kafka-home", self.directory],
                       capture_output=True, check=True, env={**os.environ, "JAVA_HOME": str(self.directory)},
                       preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (1000, 1000)))
        limit, = self.results()["scaling"]["limits"]
        self.assertRegex(limit["text"], r"^Kafka cannot run 1,000 partitions \(open files\).*ulimit -Hn is 1,000. That is only this machine's setting")

    def test_the_search_for_the_sustained_rate_reports_a_rate_that_it_tried(self) -> None:
        ended, results = self.compare("--cases", "sustained", "--brokers", "hybrid", "--partitions", "2", "--site-rate", "16", "--steady-seconds", "0.3")
        rate = medians(results, "sustained_rate", 2)["commitlog"]
        self.assertIn(f"hybrid: {rate:.3g} MiB/s: sustained", ended.stderr)
        self.assertLessEqual(rate, 0.5)


if __name__ == "__main__":
    unittest.main()
