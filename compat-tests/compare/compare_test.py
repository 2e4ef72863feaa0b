"""`braid compare` at tiny sizes. The tests check counts and sizes that follow from the layouts, and never a speed."""

import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import unittest

from harness.broker import PATIENCE_SECONDS, PROGRAM, Broker, eventually, run
from harness.server_process import pause_process

TINY = ("--seconds", "0.02", "--bytes", "4MiB", "--override", "commitlog.tail.bytes=1048576")
SCALING = ("--scaling", "--backlog", "1MiB", "--site-topics", "2", "--site-rate", "1000", "--disk-model", "1,000 IOPS, 40 MiB/s")
DESIGNS = ("commitlog", "partition", "shared-log")

# They need a block device, which a container's overlay does not show.
DEVICE_METRICS = {"cold_one_disk_reads", "cold_all_disk_reads", "replay_disk_reads", "relocated_disk_reads", "like_disk_reads",
                  "site_disk_reads", "site_disk_writes", "lagging_operations", "cold_topic_disk_reads"}


def has_block_device(directory):
    device = directory.stat().st_dev
    return os.path.exists(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")


def medians(results, metric_id, partitions):
    """By broker."""
    metric, = (metric for metric in results["metrics"] if metric["id"] == metric_id)
    row, = (row for row in metric["rows"] if row["partitions"] == partitions)
    return {broker: cell.get("median") for broker, cell in row["cells"].items()}


def brokers_of(process):
    """The process ids of its children, by the name of their working directory."""
    found = {}
    for entry in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if f"\nPPid:\t{process.pid}\n".encode() in (entry / "status").read_bytes():
                found[(entry / "cwd").readlink().name] = int(entry.name)
    return found


def is_running(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    return False


class CompareTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid, ü ")))
        self.out = self.directory / "out"

    def compare(self, *arguments, status=0):
        tiny = [word for pair in zip(TINY[::2], TINY[1::2], strict=True) if pair[0] == "--override" or pair[0] not in arguments for word in pair]
        # The variable would keep a broker from starting, if it reached one.
        ended = subprocess.run([PROGRAM, "compare", "--out", self.out, *tiny, *arguments], capture_output=True, text=True, check=False,
                               env={**os.environ, "KAFKA_FLUSH_MODE": "invalid"})
        self.assertEqual(ended.returncode, status, ended.stderr)
        return ended, self.results()

    def results(self):
        self.assertEqual(sorted(os.listdir(self.out)), ["report.html", "results.json"])
        return json.loads((self.out / "results.json").read_text())


class Runs(CompareTest):
    def test_every_case_measures_the_three_designs(self):
        ended, results = self.compare("--partitions", "70", "--lifecycle-partitions", "1", "--rounds", "1", "--bytes", "6MiB")
        self.assertTrue(results["complete"])
        self.assertEqual(len({metric["case"] for metric in results["metrics"]}), 14)
        for metric in results["metrics"]:
            self.assertTrue(metric["kind"] == "cause" or metric["title"] in ended.stdout, metric["id"])
            if metric["id"] in DEVICE_METRICS and not has_block_device(self.directory):
                continue
            self.assertEqual([len(cell["samples"]) for cell in metric["rows"][0]["cells"].values()], [1, 1, 1], metric["id"])
            if metric["case"] not in ("create", "index", "relocated", "durable", "defaults", "transactions"):
                self.assertEqual(metric["rows"][0]["versus"]["partition"], {"winner": None, "factor": None, "text": "too small", "mark": "too small"})
                self.assertRegex(metric["minimum_size"], r"\d+ MiB")
        self.assertIn("hybrid, 70 partitions, cold-one: too small: 5.49 batches per partition, and the minimum is 64", results["marks"])
        self.assertEqual([(broker["id"], broker["name"]) for broker in results["brokers"]],
                         list(zip(DESIGNS, ("hybrid", "log per partition", "shared log"), strict=True)))
        self.assertEqual([results["brokers"][2]["settings"][key] for key in ("storage.layout", "commitlog.relocate")], ["commitlog", "space"])
        self.assertEqual([row["id"] for row in results["answer"]["rows"]], ["durable_writes", "one_topic", "everything", "bytes_written"])
        self.assertRegex(ended.stdout, r"(?s)shared log +log per partition +hybrid +winner\nDurable writes .*Reading one topic [^\n]*no verdict\n")
        self.assertIn("[14/14", ended.stderr)

        fsyncs = medians(results, "fsyncs_per_commit", 16)
        self.assertLess(fsyncs["commitlog"], fsyncs["partition"])
        self.assertGreater(medians(results, "files", 70)["partition"], 3 * 70)
        self.assertGreater(medians(results, "fsyncs_per_ack", 70)["partition"], 0.5)
        self.assertAlmostEqual(medians(results, "index_size", 1)["commitlog"], 100 * 20 / 1024, delta=0.3)
        tiny = medians(results, "rocketmq_index_size", 1)
        self.assertTrue(tiny["commitlog"] > 300 and 0 < tiny["partition"] < 1, tiny)
        compact = medians(results, "compact_index_size", 1)
        self.assertTrue(0.3 < compact["commitlog"] <= 2 and compact["partition"] == tiny["partition"], compact)
        self.assertLess(medians(results, "tiny_index_size", 1)["commitlog"], 2 * compact["commitlog"], "the default format converts the queue")
        verdicts = {metric["id"]: metric["rows"][0]["versus"]["partition"]["text"] for metric in results["metrics"]}
        self.assertEqual(verdicts["index_size"], "tie", "2 % of the disk")
        self.assertRegex(verdicts["rocketmq_index_size"], r"^log per partition, 8\d % less disk$")
        self.assertGreater(medians(results, "defaults_fsyncs", 70)["partition"], 0.5, "Braid fsyncs by default")
        timed = {metric["case"] for metric in results["metrics"]} - {"retention", "index"}
        self.assertCountEqual([each["case"] for each in results["conditions"]["rounds"]], timed)
        self.assertTrue(all(min(each["after"].values()) > 0 for each in results["conditions"]["rounds"]))
        if results["machine"]["file_system"] == "ext4":
            self.assertGreater(min(medians(results, "cold_all_read_amplification", 70).values()), 0.9)

    def test_a_quick_run_ends_with_the_five_answers_within_fifty_lines(self):
        ended, results = self.compare("--quick", "--rounds", "1")
        self.assertEqual([row["id"] for row in results["answer"]["rows"]], ["durable_writes", "one_topic", "everything", "bytes_written", "many_partitions"])
        self.assertLessEqual(len((ended.stderr + ended.stdout).splitlines()), 50)
        self.assertTrue(" ".join(ended.stdout.split()).endswith(results["answer"]["notes"][-1]))
        files = medians(results, "create_files", 1024)
        self.assertGreater(files["partition"], 3 * 1024 + files["shared-log"])

    def test_the_older_ids_and_the_names_of_the_designs_select_the_same_brokers(self):
        for brokers in ("commitlog,partition", "hybrid,log-per-partition"):
            _, results = self.compare("--brokers", brokers, "--partitions", "1", "--rounds", "1", "--cases", "create")
            self.assertEqual([broker for broker, median in medians(results, "create_time", 1).items() if median], ["commitlog", "partition"])
            self.assertIn("--brokers commitlog,partition", results["command"])
        self.assertLessEqual({"layout", "busy", "statements", "settings"}, results["recommendation"].keys())
        self.assertEqual(results["metrics"][0]["rows"][0]["versus"].keys(), {"partition", "shared-log"})

    def test_workload_options_replace_the_standard_cases(self):
        data = self.directory / "data"
        ended, results = self.compare("--partitions", "3", "--rounds", "2", "--mode", "latency", "--durable", "--format", "json", "--data", data)
        self.assertEqual(json.loads(ended.stdout), results)
        self.assertEqual([metric["id"] for metric in results["metrics"]], ["custom_rate", "custom_p99", "custom_cpu", "custom_fsyncs"])
        self.assertEqual(len(results["metrics"][0]["rows"][0]["cells"]["partition"]["samples"]), 2)
        self.assertIn("--rate 2000 --durable", results["command"])
        self.assertEqual(os.listdir(data), [])

    def test_a_topic_is_created_in_each_round_and_all_data_is_removed(self):
        ended, results = self.compare("--partitions", "20", "--rounds", "2", "--cases", "create")
        self.assertEqual(len(results["metrics"][0]["rows"][0]["cells"]["partition"]["samples"]), 2)
        self.assertIn("removing the temporary data", ended.stderr)

    def test_an_overridden_password_is_hidden(self):
        ended, results = self.compare("--partitions", "1", "--rounds", "1", "--cases", "create", "--override", "ssl.key.password=hush")
        self.assertIn("--override commitlog.tail.bytes=1048576 --override ssl.key.password=[hidden]", results["command"])
        self.assertEqual(results["brokers"][0]["settings"]["ssl.key.password"], "[hidden]")
        self.assertNotIn("hush", ended.stdout + ended.stderr + (self.out / "report.html").read_text())

    def test_a_failed_case_is_reported_and_the_next_one_runs(self):
        ended, results = self.compare("--partitions", "1", "--cell-seconds", "0", "--cases", "bulk", "--batch-bytes", "1",
                                      "--topic-config", "max.message.bytes=5000", status=1)
        self.assertRegex(ended.stdout, "No result: log per partition, 1 partition, bulk: .*MESSAGE_TOO_LARGE")
        self.assertEqual(medians(results, "bulk_rate", 1), dict.fromkeys(DESIGNS))
        self.assertTrue(all(medians(results, "custom_rate", 1).values()))

    def test_on_a_busy_machine_only_counts_of_operations_get_a_winner(self):
        for _ in range(os.cpu_count()):
            spinner = self.enterContext(subprocess.Popen(["sh", "-c", "while :; do :; done"]))
            self.addCleanup(spinner.kill)
        ended, results = self.compare("--partitions", "64", "--rounds", "1", "--cases", "durable", "--seconds", "0.6", "--bytes", "256MiB")
        verdicts = {metric["id"]: metric["rows"][0]["versus"]["partition"] for metric in results["metrics"]}
        self.assertEqual((verdicts["durable_rate"]["mark"], verdicts["fsyncs_per_ack"]["winner"]), ("busy machine", "commitlog"))
        self.assertEqual((results["recommendation"]["layout"], results["recommendation"]["busy"]), ("commitlog", True))
        self.assertIn("\nBy the counts, since the machine was busy, use the ", ended.stdout)
        durable = results["answer"]["rows"][0]
        self.assertEqual(durable["basis"], "fsyncs_per_ack")
        self.assertIn(durable["verdict"]["winners"], (["shared-log", "commitlog"], ["shared-log"], ["commitlog"]))
        self.assertRegex(ended.stdout, r"\nBytes written \(bytes/byte\)( +[\d.]+\*){3} no verdict\n")
        self.assertRegex(ended.stdout, "No winner: .*busy machine: other programs used")
        self.assertRegex(ended.stderr, r"\[ 0/1 .*The machine was busy at the start")

    def test_it_uses_cubic_or_says_why_not_and_leaves_the_host_alone(self):
        def of_host():
            with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()) as connection:
                return connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, 16).rstrip(b"\0").decode()

        before, words = of_host(), ("--partitions", "1", "--rounds", "1", "--cases", "create")
        ended, results = self.compare(*words, "--host-network")
        self.assertEqual((results["conditions"]["congestion_control"], results["conditions"]["network_namespace"]), (before, False))
        self.assertIn("used cubic." if before == "cubic" else f"used {before} instead of cubic, because --host-network was given", ended.stdout)
        conditions = self.compare(*words)[1]["conditions"]
        has_cubic = "cubic" in pathlib.Path("/proc/sys/net/ipv4/tcp_available_congestion_control").read_text()
        isolated = ["unshare", "--net", *["--map-root-user"] * (os.geteuid() != 0), "true"]
        if has_cubic and subprocess.run(isolated, capture_output=True, check=False).returncode == 0:
            self.assertEqual((conditions["congestion_control"], conditions["network_namespace"]), ("cubic", before != "cubic"))
        self.assertEqual(of_host(), before)

    def test_a_cold_read_that_comes_from_memory_is_repeated_a_bounded_number_of_times(self):
        memory = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        _, results = self.compare("--partitions", "1", "--rounds", "2", "--cases", "warm,cold-all", "--bytes", "1MiB", "--data", memory)
        cells = {metric["id"]: metric["rows"][0]["cells"]["partition"] for metric in results["metrics"]}
        self.assertEqual([(len(cells[name]["samples"]), cells[name].get("repeats")) for name in ("warm_rate", "cold_all_rate")], [(2, None), (2, 2)])

    def test_a_simulated_disk_bounds_fsyncs_and_reads_and_is_announced(self):
        ended, results = self.compare("--simulate-disk", "hdd", "--partitions", "2", "--rounds", "1", "--cases", "durable")
        self.assertEqual(results["simulated_disk"], {"name": "hdd", "fsync_latency_ms": 8, "iops": 150, "operation_bytes_max": 1 << 20})
        self.assertIn("The disk is SIMULATED (hdd: 8 ms per fsync, 150 IOPS", ended.stdout)
        for layout in DESIGNS:
            self.assertGreaterEqual(medians(results, "durable_p99", 2)[layout], 8)
            self.assertLessEqual(medians(results, "durable_rate", 2)[layout], 64 * 125)
        with Broker(arguments=["--simulate-disk", "cloud"]) as broker:
            self.assertRegex(broker.log(), "warning .*SIMULATED DISK.*3000 IOPS")
        self.assertEqual(run("serve", "--simulate-disk", "tape").returncode, 2)

        _, results = self.compare("--simulate-disk", "cloud", "--partitions", "16", "--rounds", "1", "--cases", "cold-one")
        if results["machine"]["file_system"] == "ext4":  # each batch of 16 KiB takes one operation
            self.assertLess(medians(results, "cold_one_rate", 16)["commitlog"], 1.5 * 3000 * 16 / 1024)


class Disruptions(CompareTest):
    def start(self, *arguments):
        """Returns once the first case is done, with a paced workload still to come."""
        process = self.enterContext(subprocess.Popen([PROGRAM, "compare", "--out", self.out, "--bytes", "1MiB", "--rounds", "1", "--cases", "create",
                                                      "--mode", "latency", "--rate", "10", *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        self.assertTrue(any(b"create (ms)" in line for line in process.stderr))
        eventually((self.out / "report.html").exists, "the first report")
        pause_process(process)
        brokers = brokers_of(process)
        process.send_signal(signal.SIGCONT)
        self.assertEqual(brokers.keys(), set(DESIGNS))
        return process, brokers

    def test_ctrl_c_leaves_the_results_so_far_and_no_process_or_data(self):
        process, brokers = self.start("--partitions", "1", "--seconds", "600")
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(PATIENCE_SECONDS), 130)
        self.assertFalse(any(map(is_running, brokers.values())))
        results = self.results()
        self.assertFalse(results["complete"])
        self.assertTrue(all(medians(results, "create_time", 1).values()))

    def test_the_brokers_die_with_the_comparison(self):
        process, brokers = self.start("--partitions", "1", "--seconds", "600")
        process.kill()
        eventually(lambda: not any(map(is_running, brokers.values())), "the brokers to exit")

    def test_a_crashed_broker_loses_only_its_own_cells(self):
        process, brokers = self.start("--partitions", "1,2", "--seconds", "0.5")
        os.kill(brokers["partition"], signal.SIGKILL)
        self.assertEqual(process.wait(PATIENCE_SECONDS), 1)
        results = self.results()
        failure, = results["failures"]
        self.assertIn("log per partition, 1 partition, custom: the broker exited with code 137", failure)
        self.assertTrue(medians(results, "custom_rate", 1)["commitlog"])
        self.assertTrue(all(medians(results, "custom_rate", 2).values()))


class BadInput(CompareTest):
    def assert_refused(self, status, message, *arguments):
        ended = run("compare", "--out", self.out, *arguments)
        self.assertEqual((ended.returncode, ended.stdout), (status, ""), ended.stderr)
        self.assertIn(message, ended.stderr)
        self.assertEqual(list(self.out.glob("*")), [])

    def test_the_data_directory_of_a_broker(self):
        for layout in ("commitlog", "partition"):
            with Broker({"storage.layout": layout}) as broker:
                self.assert_refused(1, "is the data directory of a broker", "--data", broker.directory)

    def test_too_little_disk(self):
        self.assert_refused(1, "not enough disk space", "--bytes", "1000TiB")

    def test_a_busy_port(self):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            port = listener.getsockname()[1]
            self.assert_refused(1, f"cannot use port {port}: Address already in use", "--port", str(port))

    def test_unusable_directories(self):
        self.assert_refused(1, "is not an Apache Kafka installation", "--kafka-home", self.directory)
        (self.directory / "file").touch()
        self.assert_refused(1, "cannot create the directory", "--data", self.directory / "file")

    def test_bad_overrides(self):
        self.assert_refused(1, "log.dirs cannot be overridden", "--override", f"log.dirs={self.directory}")
        self.assert_refused(1, "loop.threads", *TINY, "--override", "loop.threads=many")

    def test_bad_options(self):
        for words in ("--partitions 1,0", "--cases fast", "--rounds 0", "--kafka-override a=b", "--topic-config flush.messages=1",
                      "--simulate-disk tape", "--simulate-disk hdd --kafka-home .", "--topics a", "--cases like-disk", "--like localhost:x",
                      "--like 127.0.0.1:1 --partitions 3", "--like 127.0.0.1:1 --durable", "--topics ( --like 127.0.0.1:1",
                      "--steady-state --quick", "--brokers kafka", "--brokers other", "--site-rate 0", "--disk-model slow --simulate-disk hdd"):
            with self.subTest(words):
                self.assert_refused(2, words.split()[0], *words.split())


if __name__ == "__main__":
    unittest.main()
