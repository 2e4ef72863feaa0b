#!/usr/bin/env python3
"""The long versions of everything: `./dev full [WORD ...]`, hours on two cores.

It goes on where it was interrupted: a part that passed with the same code and tests is not run again. WORD: the parts with one of them in their names, whether
they passed or not. After each part it replaces that part's rows in docs/internals/test_results.md, which is committed with the change that it speaks for.

BRAID_FUZZ_SECONDS is the time for each fuzz target (600), BRAID_FULL_SEEDS are the seeds of the conformance runs (1 2 3 4 5), BRAID_FULL_MIXES says how
many mixes of random requests Apache Kafka and Braid are asked (300).
"""

import dataclasses
import json
import os
import re
import subprocess
import sys

import results_page
from fuzz import fuzz
from harness.revision import program_revision
from steps import LOGS, NOT_BUILT, ROOT, Outcome, build, close, last_line, say, step, tests_of

ROWS = ROOT / "build/full"  # a file a part, with its last outcomes
RELEASE = ROOT / "build/release"
SYSTEM_PYTHON = "/usr/bin/python3"  # the interpreter that has python3-confluent-kafka


def seed_and_counts(text):
    return "; ".join(re.findall(r"^counted: (.*)", text, re.MULTILINE) + [f"seed {seed}" for seed in re.findall(r"^BRAID_SEED=(.*)", text, re.MULTILINE)])


def random_test(name, program, tests):
    """The long version of random tests; their last words are counts and seeds."""
    return [step(name, str(RELEASE / program), f"--gtest_filter={tests}", summary=seed_and_counts, BRAID_FULL="1")]


def script(name, path, loops="3", layout="commitlog", **environment):
    """The long version of a test that starts processes. What it keeps of a failure stays in build/logs."""
    return [step(name, SYSTEM_PYTHON, "-B", str(ROOT / "compat-tests" / path), folder=LOGS,
                 summary=lambda text: "; ".join(filter(None, [last_line(re.sub(r"(?m)^sys:1: ResourceWarning.*\n", "", text)), seed_and_counts(text)])),
                 BRAID_FULL="1", BRAID_LOOPS=loops, BRAID_LAYOUT=layout, BRAID_PROGRAM=str(RELEASE / "braid"), BRAID_CLIENTS_WORK=str(RELEASE / "clients"),
                 BRAID_FAULTY_MACHINE=str(RELEASE / "compat-tests/harness/libfaulty_machine.so"),
                 BRAID_STORE_LOAD=str(RELEASE / "compat-tests/crashes/store_load"), **environment)]


def last_table_row(text: str) -> str:
    """With the heading of each cell."""
    rows = [line.strip("| ").split(" | ") for line in text.splitlines() if line.startswith("|")]
    return "; ".join(f"{heading}: {cell}" for heading, cell in zip(rows[0], rows[-1], strict=False)) if rows else last_line(text)


def count_of_microbenchmarks(text: str) -> str:
    rows = re.findall(r"^\S+ +[\d.]+ \w?s +[\d.]+ \w?s +\d+", text, re.MULTILINE)
    return f"{len(rows)} benchmarks ran" if rows else last_line(text)


def coverage_by_folder(text: str) -> str:
    totals = re.findall(r"^(\w+/ in all|generated) +\d+ +\d+ +([\d.]+) +\d+ +\d+ +([\d.]+)$", text, re.MULTILINE)
    return "; ".join(f"{name.removesuffix(' in all')}: {lines} % of lines, {branches} % of branches" for name, lines, branches in totals) or last_line(text)


def benchmark(name: str, *arguments: str) -> list[Outcome]:
    return [step(name, "./dev", "bench", *arguments, summary=last_table_row)]


def suite(name):
    return [step(f"tests of {name} itself", "./dev", "compat", name)]


def last_line_with_test_counts(text: str) -> str:
    """Adds the totals of a nested `./dev test`, so that its skipped tests appear in the results."""
    totals = re.findall(r"^\d+ passed, \d+ failed, \d+ skipped$", text, re.MULTILINE)
    return f"{last_line(text)} ({totals[-1]})" if totals else str(last_line(text))


def fresh_root(name: str, *arguments: str) -> list[Outcome]:
    return [step(name, sys.executable, "-B", "compat-tests/installation/fresh_root_test.py", *arguments, summary=last_line_with_test_counts)]


def cluster_faults(name: str, test: str) -> list[Outcome]:
    return [step(f"cluster under 100 faults, {name}", sys.executable, "-B", "compat-tests/history/cluster_faults_test.py", "-k", test, summary=seed_and_counts,
                 BRAID_FULL="1", BRAID_PROGRAM=str(RELEASE / "braid"))]


def etcd_snapshots() -> list[Outcome]:
    return [step("snapshots and compaction in a real etcd", sys.executable, "-B", "compat-tests/cluster/etcd_test.py", "-k", "snapshot",
                 BRAID_FULL="1", BRAID_PROGRAM=str(RELEASE / "braid"))]


def conformance():
    return [step(f"codec conformance, seed {seed}", sys.executable, "compat-tests/codec_conformance/run.py", "--build", "build/release", "--seed", seed)
            for seed in os.environ.get("BRAID_FULL_SEEDS", "1 2 3 4 5").split()]


def side_by_side():
    return [step("the same requests to Apache Kafka", sys.executable, "-B", "compat-tests/side_by_side/run.py", "--pairs", "4", "--seeds",
                 os.environ.get("BRAID_FULL_MIXES", "300"), BRAID_PROGRAM=str(RELEASE / "braid"), BRAID_CLIENTS_WORK=str(RELEASE / "clients"))]


def bad_frames():
    return [step("a million bad frames", sys.executable, "-B", "compat-tests/frames/frames_test.py", BRAID_PROGRAM=str(RELEASE / "braid"),
                 BRAID_RANDOM_FRAMES="1000000")]


PARTS = {
    "release tests": lambda: [tests_of("release")],
    "lint": lambda: [step("clang-format and clang-tidy", "./dev", "tidy")],
    "fresh Debian 12": lambda: fresh_root("README commands and .deb on a fresh Debian 12", "bookworm", "test"),
    "fresh Debian 13": lambda: fresh_root("./dev serve and .deb on a fresh Debian 13", "trixie"),
    "deployment": lambda: script("Compose file, Kubernetes manifest, alerts and dashboard", "installation/deployment_test.py"),
    "container image": lambda: script("the Dockerfiles, built and run with buildah", "installation/container_image_test.py"),
    "power cuts": lambda: random_test("power loss and I/O errors at every call", "storage/store_test", "*StoreCrash*:*StoreFault*"),
    "cleaner power loss": lambda: random_test("power loss during relocation and compaction", "storage/cleaner_test", "*CleanerFaults*"),
    "random stores": lambda: random_test("random operations on stores", "storage/store_test", "*InRandomOperations*"),
    "random queues": lambda: random_test("random operations on queues", "storage/commitlog_test", "ConsumeQueueModel*"),
    "damage to stores": lambda: random_test("random corruption of stores", "storage/store_test", "StoreDamage*:StoreDerived*"),
    "damage to what is inspected": lambda: random_test("inspection of corrupt stores", "storage/inspect_test", "InspectDamage*"),
    "readers beside a lane": lambda: random_test("concurrent reads and appends", "storage/store_test", "*Stress*"),
    "schema registry": lambda: script("the recipe for a schema registry", "clients/schema_registry_test.py"),
    "object stores": lambda: script("the object store on versitygw, MinIO and Garage, with faults and TLS", "tiering/object_store_test.py"),
    "client logins": lambda: script("SASL logins and session renewal of Braid's clients", "security/client_login_test.py"),
    "Kerberos renewals": lambda: script("three brokers on Kerberos alone, with one-minute tickets", "security/kerberos_renewal_test.py"),
    "mirror failovers": lambda: script("a mirror's first copy and promotion over failovers", "mirror/cluster_test.py"),
    "planner and moves": lambda: random_test("plans, their time for 100,000 partitions, and moves under faults", "tools/rebalance/rebalance_test", "*"),
    "cluster commands": lambda: script("braid cluster with interruptions and elections", "cli/cluster_test.py"),
    "cluster commands on Kafka": lambda: script("braid cluster against Apache Kafka 4.4", "cli/cluster_test.py", BRAID_SERVER="kafka"),
    "addresses that hang": lambda: script("a name whose first address accepts connections and hangs", "cli/addresses_test.py"),
    "kills of the broker": lambda: script("kill -9 of the broker under producers and readers", "history/history_test.py"),
    "kills of one loop": lambda: script("the same with one loop", "history/history_test.py", loops="1"),
    "kills of Apache Kafka": lambda: script("the same rules with Apache Kafka", "history/kafka_test.py"),
    "transactions under faults": lambda: script("transactions over kills and failovers", "history/transactions_test.py"),
    "partition layout transactions": lambda: script("partition layout: transactions over kills and failovers", "history/transactions_test.py",
                                                    layout="partition"),
    "share groups under faults": lambda: script("share groups over kills and failovers", "history/share_groups_test.py"),
    "partition layout share groups": lambda: script("partition layout: share groups over kills and failovers", "history/share_groups_test.py",
                                                    layout="partition"),
    "delayed delivery under faults": lambda: script("schedule topics and back-off over kills and failovers", "history/delayed_delivery_test.py"),
    "directories with Kafka's tools": lambda: script("moving a partition between directories with Kafka's tools", "directories/kafka_tools_test.py"),
    "transaction scale": lambda: benchmark("100,000 transactional ids and a million aborted transactions", "transactions"),
    "directories with hung reads": lambda: script("a directory whose reads hang", "directories/hung_reads_test.py"),
    "directories from a backup": lambda: script("a restored metadata directory", "directories/restore_test.py"),
    "directories in a cluster": lambda: script("a failed, full or hung directory in a cluster", "directories/cluster_test.py"),
    "full disks": lambda: script("the ways out of a full disk", "directories/full_disk_test.py"),
    "groups under kills": lambda: script("groups whose members and broker are killed", "frames/group_soak_test.py"),
    "authorization matrix": lambda: script("every API denied and allowed, beside Apache Kafka", "authorization/matrix_test.py"),
    "token matrix": lambda: script("delegation tokens and Kafka's tool, beside Apache Kafka", "authorization/token_matrix_test.py"),
    "delegation tokens": lambda: script("delegation tokens with the Java client, a mirror and a restore", "security/delegation_test.py"),
    "client metrics of franz-go": lambda: script("the metrics that franz-go pushes", "clients/telemetry_test.py", BRAID_CLIENT="franz_go"),
    "client metrics tool": lambda: script("kafka-client-metrics.sh beside Apache Kafka", "clients/client_metrics_tool_test.py"),
    "authorization cost": lambda: benchmark("throughput with 10,000 ACLs", "security", "--cases", "acls"),
    "admin scale": lambda: script("admin requests for 100,000 topics", "frames/admin_scale_test.py"),
    "maintenance cost": lambda: random_test("cost of maintenance at scale", "storage/store_test", "*StoreCost*:*DoNotWaitFor*"),
    "fsync order": lambda: script("no acknowledgement before its fsync", "crashes/sync_order_test.py"),
    "zero copy": lambda: script("zero-copy reads, with the limit on deleted bytes", "frames/zero_copy_test.py"),
    "read cost": lambda: script("cost of fetch, producer restore and topic deletion", "frames/read_cost_test.py"),
    "kills of a store": lambda: script("kill -9 of a store", "crashes/kill_test.py"),
    "cuts of ext4": lambda: script("power loss on ext4", "crashes/cut_test.py"),
    "partition layout power loss": lambda: random_test("partition layout: power loss at every call", "storage/layout_test", "PartitionCrash*"),
    "partition layout kills": lambda: script("partition layout: kill -9 of the broker", "history/history_test.py", layout="partition"),
    "partition layout ext4": lambda: script("partition layout: power loss on ext4", "crashes/cut_test.py", layout="partition"),
    "partition layout suites": lambda: [step("partition layout: the clients' own suites", "./dev", "compat", "--layout", "partition")],
    "replication simulation": lambda: [step("simulated clusters", str(RELEASE / "replication_simulation"), "run", "10000", summary=seed_and_counts)],
    "tiering simulation": lambda: [step("simulated clusters with a bucket", str(RELEASE / "replication_simulation"), "run-tiered", "5000",
                                        summary=seed_and_counts)],
    "tiering beside Kafka": lambda: script("validation and special offsets of tiered topics, beside Apache Kafka", "tiering/kafka_test.py"),
    "tiered backups": lambda: script("brokers with tiered topics on older directories", "tiering/backup_test.py"),
    "restores": lambda: script("restores from a bucket, also after an interruption", "tiering/restore_test.py"),
    "tiered read model": lambda: random_test("reads of both tiers under faults", "broker/broker_test", "RemoteLookup.*Model*"),
    "tiered reads": lambda: script("remote records as clients see them", "tiering/reading_test.py"),
    "partition layout tiered reads": lambda: script("partition layout: remote records as clients see them", "tiering/reading_test.py", layout="partition"),
    "tiered replicas": lambda: script("tiered topics over elections and a restore of the metadata", "tiering/replication_test.py"),
    "directory simulation": lambda: random_test("simulated data directories", "broker/directory_simulation_test", "*"),
    "soak": lambda: script("every feature at once, under faults for 30 minutes", "history/soak_test.py"),
    "mirror check": lambda: script("a check against Apache Kafka", "mirror/check_test.py"),
    "mirror": lambda: script("mirroring from Apache Kafka 4.4 and 2.8, and the way back", "mirror/kafka_test.py"),
    "mirrored transactional ids": lambda: script("promotion with 100,000 transactional ids", "mirror/transactional_ids_test.py"),
    "mirrored groups": lambda: script("promotion with 10,000 groups that are 40 ms away", "mirror/groups_test.py"),
    "schedule simulation": lambda: random_test("schedule topics under faults", "broker/broker_test", "ScheduleSimulation.*"),
    "mirrored groups simulation": lambda: random_test("copying of groups under faults", "broker/broker_test", "GroupCopySimulation.*"),
    "whole site": lambda: script("moving a whole site from Apache Kafka 4.4 under traffic", "mirror/site_test.py"),
    "rolling upgrade": lambda: script("rolling upgrade from the previous release, under load", "history/rolling_upgrade_test.py"),
    "outdated replicas": lambda: script("outdated replicas, and Kafka's DumpLogSegments on discarded records", "cluster/outdated_replica_test.py"),
    "etcd snapshots": etcd_snapshots,
    "cluster faults commitlog": lambda: cluster_faults("commitlog layout", "commitlog_layout"),
    "cluster faults partition layout": lambda: cluster_faults("partition layout", "partition_layout"),
    "cluster faults async flush": lambda: cluster_faults("flush.mode=async", "without_fsync"),
    "security": lambda: [dataclasses.replace(tests_of("release", "-R", r"^security\."), name="TLS and SASL with every client, and on Apache Kafka")],
    "side by side": side_by_side,
    "suite librdkafka": lambda: suite("librdkafka"),
    "suite librdkafka-848": lambda: suite("librdkafka-848"),
    "suite franz-go": lambda: suite("franz-go"),
    "suite kafka-go": lambda: suite("kafka-go"),
    "suite node-rdkafka": lambda: suite("node-rdkafka"),
    "suite rust-rdkafka": lambda: suite("rust-rdkafka"),
    "suite kafka-tools": lambda: suite("kafka-tools"),
    "suite kafka-applications": lambda: suite("kafka-applications"),
    "cluster applications": lambda: [step("exactly-once applications on three brokers, partition layout", "./dev", "compat", "kafka-applications",
                                          "--cluster", "--layout", "partition")],
    "asan tests": lambda: [tests_of("asan")],
    "tsan tests": lambda: [tests_of("tsan")],
    "conformance": conformance,
    "frames": bad_frames,
    "fuzz": lambda: fuzz(os.environ.get("BRAID_FUZZ_SECONDS", "600")),
    "coverage": lambda: [step("coverage", "./dev", "coverage", summary=coverage_by_folder)],
    "micro-benchmarks": lambda: [step("micro-benchmarks", "./dev", "bench", "micro", summary=count_of_microbenchmarks)],
}


def current_revision() -> str:
    """The last commit that changed code or tests."""
    def git(*words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["git", *words, "--", ".", ":!docs", ":!*.md"], cwd=ROOT, capture_output=True, text=True, check=False)

    commit = git("log", "-1", "--format=%h").stdout.strip() or "unknown"
    return commit if git("diff", "--quiet", "HEAD").returncode == 0 else f"{commit} with uncommitted changes"


def rows_of(part):
    """(revision, outcome) of each of its steps, when it ran last."""
    file = ROWS / f"{part}.json"
    if not file.exists():
        return []
    return [(row.pop("revision"), Outcome(**row)) for row in json.loads(file.read_text())]


def passed_before(part, revision):
    rows = rows_of(part)
    return bool(rows) and "uncommitted" not in revision and all(at == revision and outcome.whole() for at, outcome in rows)


def run_part(part, revision):
    outcomes = PARTS[part]()
    ROWS.mkdir(parents=True, exist_ok=True)
    (ROWS / f"{part}.json").write_text(json.dumps([{"revision": revision, **dataclasses.asdict(outcome)} for outcome in outcomes]))
    return outcomes


def write_summary(outcomes: list[Outcome], commit: str) -> None:
    page = ROOT / "docs/internals/test_results.md"
    page.write_text(results_page.with_rows(page.read_text(), outcomes, commit))
    say(f"wrote {page.relative_to(ROOT)}")


def main(words):
    unknown = [word for word in words if not any(word in part for part in PARTS)]
    if unknown:
        return close([Outcome(" ".join(unknown), 0, 1, 0, 0, f"in the name of no part; there are {', '.join(PARTS)}")])
    if not build("release", "all", "-DBRAID_TESTS=ON"):  # most parts run its programs
        return close([Outcome("release build", 0, 1, 0, 0, NOT_BUILT)])
    revision, commit, outcomes = current_revision(), program_revision(), []
    for part in PARTS:
        if words and not any(word in part for word in words):
            continue
        if not words and passed_before(part, revision):
            say(f"{part}: passed before at {revision}")
            continue
        latest = run_part(part, revision)
        write_summary(latest, commit)
        outcomes += latest
    return close(outcomes)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
