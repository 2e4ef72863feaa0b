"""Every benchmark from end to end with --smoke: the published ones beside Apache Kafka, and the remaining cases on Braid alone.
The names in the JSON output are an interface, so the tests spell them out."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

from bench import cluster_events, commands, publish, site_latency, site_plateau
from harness import fetched
from harness.broker import PROGRAM, SANITIZED
from volume.mount import missing_requirement

ON_VOLUMES = ("simulation", "cluster-events", "site")
UNPUBLISHED = ("broker", "retention", "schedule", *([] if SANITIZED else ["transactions"]))  # it checks that freed memory is returned


class Smoke(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def lines_of(self, line):
        command = [sys.executable, "-B", "-m", "bench", *line.split(), "--smoke", "--format", "json", "--data", self.folder / "data"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=1200, check=False)
        self.assertEqual(done.returncode, 0, done.stderr[-5000:])
        return [json.loads(each) for each in done.stdout.splitlines()]

    def output_of(self, line):
        (output,) = self.lines_of(line)
        return output

    def published(self, *sections):
        self.assertEqual(tuple(self.output_of(f"publish {','.join(sections)} --results {self.folder}")), sections)
        text = (self.folder / "smoke/benchmark_results.md").read_text()
        self.assertEqual(text.count(f"Measured at commit {publish.program_revision()}"), len(sections))
        self.assertNotIn("Incomplete", text)
        return text

    def require_producers(self):
        try:
            cluster_events.producer_program()
        except fetched.NotRun as reason:
            self.skipTest(str(reason))

    def require_site_clients(self):
        try:
            site_latency.download(commands.parse(["site"]))
        except fetched.NotRun as reason:
            self.skipTest(str(reason))

    @unittest.skipIf(SANITIZED, "one section preloads a library, which a sanitizer does not allow")
    def test_every_section_without_a_volume_is_measured(self):
        self.published(*(name for name in publish.SECTIONS if name not in ON_VOLUMES))

    @unittest.skipIf(missing_requirement(), missing_requirement())
    def test_the_sections_on_volumes_are_measured(self):
        self.require_site_clients()
        text = self.published(*ON_VOLUMES)
        self.assertIn("Each broker has its own **modelled disk**", text)
        for row in ("the broker returns: disk reads, operations", "a broker is added: in sync after, s"):
            self.assertRegex(text, rf"\| {row}( †)? \| [\d,.]+ \|\n")
        self.assertRegex(text, r"\| log per partition: durable bulk writes, MiB/s( †)? \| [\d,.]+ \| [\d,.]+ \|")
        self.assertIn("| 1 broker at 0.7 ms | Braid | Kafka | extra disk latencies |\n", text)
        self.assertIn("| 3 brokers at 0.7 ms | Braid |\n", text)

    @unittest.skipIf(missing_requirement(), missing_requirement())
    def test_json_of_site(self):
        self.require_site_clients()
        output = self.output_of(f"site --no-kafka --brokers 1 --baseline {PROGRAM}")
        writers = ("one record of 16 KiB at a time", "franz-go", "librdkafka", "librdkafka, idempotent", "Java", "franz-go beside a temporary file",
                   "franz-go in a reused log file", "franz-go, 24 partitions", "eight producers that wait")
        timed = [*(f"{writer}:" for writer in writers), *(f"copier: {name}" for name in ("transaction", "sending its offsets", "its commit")),
                 *(f"consumer, {kind} commits: {name}" for kind in ("synchronous", "asynchronous") for name in ("commit", "end to end"))]
        rows = [*(f"{row} {name}, ms" for row in timed for name in ("p50", "p99")), "one record of 16 KiB at a time: p50, disk latencies",
                "20 pipelined offset commits: time for all, s", "20 pipelined offset commits: fsyncs"]
        self.assertCountEqual(output, [f"{row}, 1 broker at 0.7 ms" for row in rows])
        self.assertEqual({tuple(cells) for cells in output.values()}, {("Braid", "baseline")})
        self.assertGreater(min(sample for cells in output.values() for samples in cells.values() for sample in samples), 0)

    @unittest.skipIf(missing_requirement(), missing_requirement())
    def test_json_of_the_site_in_retention(self):
        output = self.output_of("site --cases retention --retention-gib 1 --no-kafka")
        self.assertIn("steady: disk reads, KiB, retention on 1 GiB at 0.7 ms", output)
        for phase in ("steady", "lagging", "cold-one", "cold-all"):
            self.assertGreater(min(output[f"{phase}: write p99, ms, retention on 1 GiB at 0.7 ms"]["Braid"]), 0)

    @unittest.skipIf(missing_requirement(), missing_requirement())
    def test_real_consumers_catch_up_and_check_every_record(self):
        self.require_site_clients()
        output = self.output_of("site --cases replay,groups --no-kafka")
        for reader in ("franz-go", "8 Java", "8 librdkafka"):
            for row in ("records checked", "cold read: rate, MiB/s", "cold read: CPU time of the consumers, s", "peak anonymous memory, MiB"):
                self.assertGreater(min(output[f"{row}, {reader}, 24 partitions at 0.7 ms"]["Braid"]), 0)

    @unittest.skipIf(missing_requirement(), missing_requirement())
    def test_json_of_the_plateau(self):
        output = self.output_of("site --cases plateau --volume-gib 1 --no-kafka")
        self.assertEqual(list(output["until 6 s, peaks of the plateau of Braid with 24 partitions on 1 GiB"]),
                         ["anonymous memory, MiB", "inodes", "disk space, MiB"])

    @unittest.skipIf(missing_requirement(), missing_requirement())
    def test_json_of_the_tenants(self):
        self.require_producers()
        output = self.output_of("site --cases tenants,failover --volume-gib 1 --no-kafka")
        for row in ("steady: write p99, ms", "erasure: write p99, ms", "erasure: time, s", "peak anonymous memory, MiB", "idle: CPU, % of a core"):
            self.assertGreater(min(output[f"{row}, 300 tenants at 0.7 ms"]["Braid"]), 0)
        self.assertGreater(min(output["until every topic has taken a write, s, failover of 30 tenants at 0.7 ms"]["Braid"]), 0)

    def test_a_plateau_may_have_a_sawtooth_but_no_trend(self):
        rows = [{"sawtooth": 1000 + 300 * (number % 3), "leak": 1000 + 20 * number, "few": number} for number in range(12)]
        self.assertEqual(site_plateau.still_growing(rows, dict.fromkeys(rows[0], 10)), ["leak from 1,140 to 1,220"])

    def test_json_of_cluster_events(self):
        self.require_producers()
        output = {row: cells["braid"] for row, cells in self.output_of("cluster events --no-kafka").items() if "disk reads" not in row}
        events = ("the broker returns", "a broker is added")
        self.assertCountEqual(output, [
            *(f"{phase}, write {name}: ms" for phase in ("steady", "a broker is down", *events) for name in ("p50", "p99")),
            *(f"{event}, in sync after: s" for event in events), "the broker returns, started after: s", "a broker is added, filled at: MiB/s"])
        self.assertGreater(min(output.values()), 0)

    def test_the_other_benchmarks_have_results(self):
        for line in UNPUBLISHED:
            with self.subTest(line):
                self.assertTrue(self.output_of(f"{line} --no-kafka"))

    def test_json_of_cluster(self):
        output = self.output_of("cluster --no-kafka")
        self.assertCountEqual(output, [
            "acks=all, no fsync (Kafka's default), 3 partitions: MiB/s", "acks=all, durable, 3 partitions: MiB/s",
            "acks=all, durable single records, 3 partitions: records/s",
            *(f"{mode}, {state}: p99 ms" for mode in ("sync", "majority") for state in ("healthy", "one follower paused")),
            *(f"rolling restart: {row}" for row in ("records sent", "records missing", "records duplicated", "exit code of the producer")),
            *(f"idle {name}, 6 partitions: {unit}" for name in ("broker", "etcd") for unit in ("% of a core", "MiB")),
            "writes resume after kill -9, 6 partitions: s"])
        self.assertEqual({tuple(cells) for cells in output.values()}, {("braid", "braid_min", "braid_max")})
        self.assertEqual(output["rolling restart: exit code of the producer"]["braid"], 0)

    def test_json_of_lane(self):
        output = self.output_of("lane --cases cpu")
        for workload in ("durable 1 KiB writes", "bulk writes", "bulk writes, 4 tailing consumers", "bulk writes, then 4 catch-up reads"):
            self.assertEqual([list(shares) for shares in output[workload]], [["lane", "first_loop", "second_loop", "writer"]])

    def test_json_of_security(self):
        output = self.output_of(f"security --no-kafka --baseline {PROGRAM}")
        for side in ("produce", "consume"):
            self.assertEqual([list(output[f"{title} {side}, MiB/s"]) for title in ("TLS", "plaintext")], [["Braid"], ["Braid", "baseline"]])
        self.assertEqual(list(output["single-record produce, records/s"]), ["10 ACLs", "no authorizer"])

    def test_json_of_tags(self):
        lines = self.lines_of(f"tags --baseline {PROGRAM}")
        comparisons = (("consume a 1 % tag, `queue`", "filtering in the client"), ("consume a 1 % tag, `scan`", "filtering in the client"),
                       ("`inspect find`", "`--scan`"), ("produce with tags and index", "both off"), ("produce with both off", "the --baseline program"))
        self.assertCountEqual([(line["benchmark"], line["baseline"]) for line in lines],
                              [(f"{name}, {shape}", baseline) for name, baseline in comparisons for shape in ("one tag per batch", "mixed batches")])
        self.assertEqual({tuple(line) for line in lines}, {("benchmark", "seconds", "baseline", "baseline_seconds")})

    def test_json_of_throughput(self):
        output = self.output_of("throughput --no-kafka")
        self.assertCountEqual(output, [
            *(f"{row}: {count}, MiB/s" for row in ("read just written, consumers", "ingest, tailing consumers") for count in (1, 5)),
            "acks=1, 128 partitions, one connection, MiB/s", "acks=1, 100 B records, one connection, MiB/s", "durable single records, 128 partitions, acks/s",
            "end-to-end p99 at 2,000 records/s, ms", "the same beside a busy disk, ms", "Java ProducerPerformance, MiB/s", "Java ConsumerPerformance, MiB/s",
            "five librdkafka consumers, MiB/s", "their broker CPU, s/GB", "peak resident memory, MiB", "peak anonymous memory, MiB"])
        self.assertEqual({len(cells["Braid"]) for cells in output.values()}, {1})


if __name__ == "__main__":
    unittest.main()
