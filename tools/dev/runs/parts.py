"""The parts of `./dev full` and of its rotation. A part is a list of jobs with one row in results.tsv."""

import dataclasses
import os
import random
import re
import sys
from collections.abc import Callable

import fuzz
import lint_jobs
import registered
from builds import ROOT
from jobs import Job
from pool import LOGS
from summaries import count_of_microbenchmarks, coverage_by_folder, last_line, last_line_with_test_counts, last_table_row, seed_and_counts, timed_steps

RELEASE = ROOT / "build/release"
TESTS = ROOT / "compat-tests"
PROGRAMS = {"BRAID_PROGRAM": str(RELEASE / "braid"), "BRAID_CLIENTS_WORK": str(RELEASE / "clients"),
            "BRAID_FAULTY_MACHINE": str(RELEASE / "compat-tests/harness/libfaulty_machine.so")}
PROGRAMS_OF_SCRIPTS = {"crashes/kill_test.py": {"BRAID_STORE_LOAD": str(RELEASE / "compat-tests/crashes/store_load")},
                       "crashes/cut_test.py": {"BRAID_STORE_LOAD": str(RELEASE / "compat-tests/crashes/store_load")},
                       "tiering/object_store_test.py": {"BRAID_UNIT_TESTS": str(RELEASE / "broker/broker_test")}}
FUZZ_SECONDS = os.environ.get("BRAID_FUZZ_SECONDS", "600")
SUITES = ("librdkafka", "librdkafka-848", "franz-go", "kafka-go", "node-rdkafka", "rust-rdkafka", "kafka-tools", "kafka-applications")
OTHER_SUITES = (*(f"partition layout suites, {name}" for name in SUITES), "cluster applications")
LONG_SOAK = "two hours of faults"
# One test of each feature, to run beside quiet topics: its script, and a part of its name.
FEATURE_TESTS = {
    "transactions": ("transactions/storage_test.py", "retention_stops_at_an_open_transaction"),
    "consumer groups": ("frames/consumer_groups_test.py", "named_topics_are_assigned"),
    "share groups": ("share/delivery_test.py", "delivery_counts_survive_a_kill"),
    "delayed delivery": ("schedule/delivery_test.py", "committed_records_arrive_in_order"),
    "tag views": ("tags/views_test.py", "any_offset_limit_and_isolation_level"),
    "key index": ("tags/find_test.py", "until_the_index_is_enabled"),
    "retention": ("retention/cleaning_test.py", "altered_limits_apply_to_idle_topics"),
    "compaction": ("retention/cleaning_test.py", "librdkafka_reads_what_compaction_leaves"),
    "erasure": ("retention/erasure_test.py", "leave_a_quiet_broker"),
    "tiered storage": ("tiering/reading_test.py", "clients_and_operators_see_one_log"),
    "mirroring": ("mirror/copy_test.py", "keeps_its_offset_across_kills"),
    "ACLs": ("authorization/acls_test.py", "read_on_a_source_does_not_cover_its_views"),
    "quotas": ("authorization/quotas_test.py", "a_producer_gets_its_delay"),
    "directories": ("directories/placement_test.py", "OnCommitLog.test_a_moved_partition_keeps_its_offsets"),
}
# Unit tests that start no thread, so ThreadSanitizer has nothing to find in them.
SINGLE_THREADED = re.compile(r"(wire|records|messages|recode|replication|rebalance|cleaner|inspect)_test\."
                             r"|(store|storage_env)_test\.(\w+/)?(StoreContract|StoreCost|StoreCrash|StoreDamage|StoreDerivedFiles|PowerCutPropertyPart)\.")
NOT_EMULATED = {
    # This death test executes its own program again, which bypasses qemu.
    "TieringDecision.AStateThatGoesBackOrCannotBeReplayedFailsACheck",
    # qemu turns vfork into fork, so posix_spawn cannot report a missing program.
    "AwsCredentialChain.AProcessGivesCredentialsAndItsOutputIsNeverShown",
    # These need direct I/O. The statx of qemu 7.2 reports no alignment for it, so Braid falls back to buffered I/O.
    "PosixFileSystem.SaysWhetherTheDiskGaveDirect", "RestartCost.ReadsFromAnEarlyCheckpointAndSkipsUnwrittenBlocks"}


@dataclasses.dataclass(frozen=True)
class Part:
    title: str
    jobs: Callable[[], list[Job]]  # called after the preset is built
    preset: str = "release"
    job: Job | None = None  # if it has only one, which is known before a build


def single(job: Job) -> Part:
    return Part(job.name, lambda: [job], job=job)


def lasting(seconds: float, part: Part) -> Part:
    """A part of one job, with the time that it is expected to take."""
    assert part.job
    return single(dataclasses.replace(part.job, expected_seconds=seconds))


def combined(title: str, *parts: Part) -> Part:
    """One part whose jobs can use several cores."""
    return Part(title, lambda: [job for part in parts for job in part.jobs()])


def with_new_seeds(part: Part) -> Part:
    return dataclasses.replace(part, jobs=lambda: [dataclasses.replace(job, repeats=True) for job in part.jobs()])


def selected_tests(title: str, preset: str, is_wanted: Callable[[registered.Test], object]) -> Part:
    return Part(title, lambda: registered.jobs_of(preset, is_wanted), preset)


def registered_tests(title: str, prefix: str = "", preset: str = "release") -> Part:
    """A test that is in several parts still runs once."""
    return selected_tests(title, preset, lambda test: test.name.startswith(prefix))


def random_test(title: str, program: str, tests: str) -> Part:
    """The long version of random unit tests."""
    return single(Job(title, [str(RELEASE / program), f"--gtest_filter={tests}"], {"BRAID_FULL": "1"}, RELEASE, summary=seed_and_counts))


def script(title: str, path: str, *arguments: str, is_timed: bool = False, **environment: str) -> Part:
    """The long version of a test that starts processes. The files that it keeps after a failure are in build/logs."""
    variables = {"BRAID_FULL": "1", "BRAID_LOOPS": "3", "BRAID_LAYOUT": "commitlog", **PROGRAMS, **PROGRAMS_OF_SCRIPTS.get(path, {}), **environment}
    return single(Job(title, [sys.executable, "-B", str(TESTS / path), *arguments], variables, LOGS, alone=is_timed))


def alone(title: str, path: str, *arguments: str, summary: Callable[[str], str] = last_line) -> Part:
    return single(Job(title, [sys.executable, "-B", str(TESTS / path), *arguments], summary=summary, alone=True))


def dev(title: str, *arguments: str, summary: Callable[[str], str] = last_line) -> Part:
    return single(Job(title, [str(ROOT / "dev"), *arguments], summary=summary, alone=True))


def benchmark(title: str, *arguments: str) -> Part:
    return dev(title, "bench", *arguments, summary=last_table_row)


def suites(title: str, *arguments: str) -> Part:
    return single(Job(title, [str(ROOT / "dev"), "compat", *arguments], summary=last_line, alone=True, script=TESTS / "suites/run.py"))


def fresh_root(title: str, *arguments: str) -> Part:
    return alone(title, "installation/fresh_root_test.py", *arguments, summary=last_line_with_test_counts)


def cluster_faults(name: str, test: str) -> Part:
    return script(f"cluster under 100 faults, {name}", "history/cluster_faults_test.py", "-k", test)


def simulated_clusters(title: str, command: str, count: int) -> Part:
    first_seed = os.environ.get("BRAID_SEED") or str(random.randrange(1 << 32))
    return single(Job(title, [str(RELEASE / "replication_simulation"), command, str(count), first_seed], summary=seed_and_counts, repeats=True))


def conformance_jobs() -> list[Job]:
    """They share a folder, so each runs alone."""
    seeds = os.environ.get("BRAID_FULL_SEEDS", "").split() or map(str, random.sample(range(1 << 30), 5))
    return [Job(f"codec conformance, seed {seed}", [sys.executable, "-B", str(TESTS / "codec_conformance/run.py"), "--seed", seed], expected_seconds=40,
                alone=True) for seed in seeds]


def features_beside_quiet_topics(layout: str) -> Part:
    """The timeouts allow the five minutes that the manual gives an erasure beside so many partitions."""
    parts = [script(f"{feature} beside 30,000 quiet topics, {layout}", path, "-k", name, BRAID_QUIET_TOPICS="30000", BRAID_LAYOUT=layout,
                    BRAID_TIMEOUT_FACTOR="5")
             for feature, (path, name) in FEATURE_TESTS.items()]
    return Part(f"one test of each feature beside 30,000 quiet topics, {layout}", lambda: [job for part in parts for job in part.jobs()])


def long_fuzzing(target: str) -> Part:
    return Part(f"fuzzing of {target}", lambda: [fuzz.fuzz_job(target, FUZZ_SECONDS, repeats=True)], "fuzz")


FULL = {
    "release tests": registered_tests("tests of the release build"),
    "lint of changes": Part(lint_jobs.CHANGES_ROW, lambda: [lint_jobs.clang_on_changes()]),
    "lint of scripts": Part("ruff, mypy, eslint and tsc", lambda: [lint_jobs.linter(name) for name in lint_jobs.LINTERS]),
    "asan unit tests": selected_tests("unit tests under ASan and UBSan", "asan", lambda test: test.case),
    "asan with all features": registered_tests("the soak under ASan and UBSan", "history.soak_with_faults", "asan"),
    "tsan threaded tests": selected_tests("threaded unit tests under TSan", "tsan", lambda test: test.case and not SINGLE_THREADED.match(test.name)),
    "tsan with all features": registered_tests("the soak under TSan", "history.soak_with_faults", "tsan"),
    "fuzz corpus": Part("each fuzz target on its corpus, and for five seconds",
                        lambda: [fuzz.fuzz_job(name, "5", preset="asan") for name in fuzz.TARGETS], "asan"),
    "short suites": suites("the short selection of the clients' own suites", "--quick"),
    "packages": script("this build's .deb and tarball on a clean root", "installation/fresh_root_test.py", "packages"),
    "tarball on glibc 2.34": script("the tarball on glibc 2.34", "installation/packages_test.py", "-k", "real_glibc"),
    "container image of this build": script("the Dockerfiles with this build's program", "installation/container_image_test.py", str(RELEASE / "braid")),
    # 725995d8 has the same program as the release's commit.
    "rolling upgrade from 5c6350e0": script("rolling upgrade from 725995d8, under load", "history/rolling_upgrade_test.py",
                                            "UpgradeFromTheLatestRelease"),
    "rolling upgrade from b689b7fa": script("rolling upgrade from b689b7fa, under load", "history/rolling_upgrade_test.py", "UpgradeFromLevel7"),
    "rolling upgrade from fab5cb60": script("rolling upgrade from fab5cb60, under load", "history/rolling_upgrade_test.py", "UpgradeFromLevel6"),
    "rolling upgrade from 8810ecb7": script("rolling upgrade from 8810ecb7, under load", "history/rolling_upgrade_test.py", "UpgradeFromLevel4"),
    "upgrade on a full disk": registered_tests("a directory of 8810ecb7 that is 85 % full", "retention.nearly_full_upgrade"),
    "upgrade without a free block": registered_tests("a directory that commits have filled under 0.5.0", "retention.stuck_directory"),
    "rollback and upgrade": registered_tests("fab5cb60 on a directory with deadlines and digests", "retention.rollback"),
    "rolling upgrade from level 1": script("rolling upgrade from 8c9d365, and features in a mixed cluster", "history/rolling_upgrade_test.py",
                                           "-k", "RollingUpgrade", "-k", "InAMixedCluster", "-k", "TieredDirectories"),
    "security": registered_tests("TLS and SASL with every client, and on Apache Kafka", "security."),
    "etcd snapshots": script("snapshots and compaction in a real etcd", "cluster/etcd_test.py", "-k", "snapshot"),
    "etcd upgrade": script("the volumes of etcd 3.4 in the image's etcd, with one member and three", "installation/etcd_upgrade_test.py"),
    "etcd versions": script("clusters, snapshots and restores on etcd 3.5, 3.6 and 3.7", "installation/etcd_versions.py"),
    "deployment": script("Compose file, Kubernetes manifest, alerts and dashboard", "installation/deployment_test.py"),
    "chart": script("the Helm chart's values, and its upgrades against an API server", "installation/chart_test.py"),
    "chart operations": script("passwords, maintenance, etcd's restore and roll, in the chart and Compose", "installation/chart_operations_test.py"),
    "power cuts": random_test("power loss and I/O errors at every call", "storage/store_test", "*StoreCrash*:*StoreFault*"),
    "cleaner power loss": random_test("power loss during relocation and compaction", "storage/cleaner_test",
                                      "*CleanerFaults*:AutomaticRelocation.*:RelocationSimulation.*"),
    "cleaner months": random_test("the planner over simulated months, and backlogs", "storage/cleaner_test", "*PlannerSimulation*:Backlog*"),
    "damaged catalogs": random_test("every bit of a catalog, and power loss during its rebuild", "storage/inspect_test", "*Catalog*"),
    "quiet neighbours": registered_tests("the cleaner beside up to 30,000 quiet partitions, on the modelled volume", "retention.neighbours"),
    "growth": registered_tests("memory and disk of a long log and of a relocation backlog", "retention.growth"),
    "producer state": script("a full disk and an idle broker with 9,000 and 30,000 partitions", "retention/producer_state_test.py"),
    "random stores": random_test("random operations on stores", "storage/store_test", "*InRandomOperations*"),
    "random queues": random_test("random operations on queues", "storage/commitlog_test", "ConsumeQueueModel*"),
    "damage to stores": random_test("random corruption of stores", "storage/store_test", "StoreDamage*:StoreDerived*"),
    "damage to what is inspected": random_test("inspection of corrupt stores", "storage/inspect_test", "InspectDamage*"),
    "readers beside a lane": random_test("concurrent reads and appends", "storage/store_test", "*Stress*"),
    "schema registry": script("the recipe for a schema registry", "clients/schema_registry_test.py"),
    "object stores": script("the object store on versitygw, MinIO and Garage, with faults and TLS", "tiering/object_store_test.py"),
    "client logins": script("SASL logins and session renewal of Braid's clients", "security/client_login_test.py"),
    "Kerberos renewals": script("three brokers on Kerberos alone, with one-minute tickets", "security/kerberos_renewal_test.py"),
    "mirror failovers": script("a mirror's first copy and promotion over failovers", "mirror/cluster_test.py"),
    "planner and moves": random_test("plans, their time for 100,000 partitions, and moves under faults", "tools/rebalance/rebalance_test", "*"),
    "cluster commands": script("braid cluster with interruptions and elections", "cli/cluster_test.py"),
    "cluster commands on Kafka": script("braid cluster against Apache Kafka 4.4", "cli/cluster_test.py", BRAID_SERVER="kafka"),
    "addresses that hang": script("a name whose first address accepts connections and hangs", "cli/addresses_test.py"),
    "kills of the broker": script("kill -9 of the broker under producers and readers", "history/history_test.py"),
    "kills of one loop": script("the same with one loop", "history/history_test.py", BRAID_LOOPS="1"),
    "kills of Apache Kafka": script("the same rules with Apache Kafka", "history/kafka_test.py"),
    "transactions under faults": script("transactions over kills and failovers", "history/transactions_test.py"),
    "partition layout transactions": script("partition layout: transactions over kills and failovers", "history/transactions_test.py",
                                            BRAID_LAYOUT="partition"),
    "share groups under faults": script("share groups over kills and failovers", "history/share_groups_test.py"),
    "partition layout share groups": script("partition layout: share groups over kills and failovers", "history/share_groups_test.py",
                                            BRAID_LAYOUT="partition"),
    "mistakes with schedule topics": registered_tests("sizes, tombstones, retries and transactions, and an upgrade from 8810ecb7", "schedule.mistakes"),
    "delayed delivery under faults": script("schedule topics and back-off over kills and failovers", "history/delayed_delivery_test.py"),
    "directories with Kafka's tools": registered_tests("moving a partition between directories with Kafka's tools", "directories.kafka_tools"),
    "scripts with Kafka's names": registered_tests("the image's scripts print what Kafka's own print", "installation.kafka_output_originals"),
    "missing system calls": registered_tests("braid compare without the optional system calls", "frames.missing_calls_in_compare"),
    "directories with hung reads": registered_tests("a directory whose reads hang", "directories.hung_reads"),
    "directories from a backup": registered_tests("a restored metadata directory", "directories.restore"),
    "directories in a cluster": registered_tests("a failed, full or hung directory in a cluster", "directories.cluster"),
    "overloaded cluster": registered_tests("floods of requests and leaked connections in a cluster", "cluster.overload"),
    "late failovers": registered_tests("a silent coordinator, a missed hand-over and a repeated dead letter", "cluster.failover"),
    "full disks": registered_tests("the ways out of a full disk", "directories.full_disk"),
    "authorization matrix": script("every API denied and allowed, beside Apache Kafka", "authorization/matrix_test.py"),
    "token matrix": script("delegation tokens and Kafka's tool, beside Apache Kafka", "authorization/token_matrix_test.py"),
    "delegation tokens": script("delegation tokens with the Java client, a mirror and a restore", "security/delegation_test.py"),
    "client metrics of franz-go": registered_tests("the metrics that franz-go pushes", "clients.telemetry_franz_go"),
    "client metrics tool": registered_tests("kafka-client-metrics.sh beside Apache Kafka", "clients.client_metrics_tool"),
    "conformance of faulty brokers": registered_tests("braid compat fails each fault of a proxy, and passes harmless deviations", "side_by_side.faults."),
    "conformance of working brokers": registered_tests("braid compat passes Apache Kafka 3.9, 4.2 and 4.4, and Braid", "side_by_side.working_brokers."),
    "admin scale": script("admin requests for 100,000 topics", "frames/admin_scale_test.py"),
    "many partitions": script("100,000 active partitions, and a million unwritten ones", "frames/many_partitions_test.py"),
    "many replicas": script("a failover of 30,000 replicated partitions", "cluster/many_partitions_test.py"),
    "fsync order": script("no acknowledgement before its fsync", "crashes/sync_order_test.py"),
    "zero copy": script("zero-copy reads, with the limit on deleted bytes", "frames/zero_copy_test.py"),
    "read cost": script("cost of fetch, producer restore and topic deletion", "frames/read_cost_test.py"),
    "kills of a store": script("kill -9 of a store", "crashes/kill_test.py"),
    "cuts of ext4": script("power loss on ext4", "crashes/cut_test.py"),
    "holes on ext4": script("power loss between two holes, on ext4", "crashes/punching_test.py", "OnExt4"),
    "holes on XFS": script("power loss between two holes, on XFS", "crashes/punching_test.py", "OnXfs"),
    "full btrfs": script("a full btrfs is freed beside quiet partitions", "crashes/punching_test.py", "OnFullBtrfs"),
    "partition layout power loss": random_test("partition layout: power loss at every call", "storage/layout_test", "PartitionCrash*"),
    "partition layout kills": script("partition layout: kill -9 of the broker", "history/history_test.py", BRAID_LAYOUT="partition"),
    "partition layout ext4": script("partition layout: power loss on ext4", "crashes/cut_test.py", BRAID_LAYOUT="partition"),
    "tiering beside Kafka": script("validation and special offsets of tiered topics, beside Apache Kafka", "tiering/kafka_test.py"),
    "tiered backups": registered_tests("brokers with tiered topics on older directories", "tiering.backup"),
    "restores": script("restores from a bucket, also after an interruption", "tiering/restore_test.py"),
    "tiered read model": random_test("reads of both tiers under faults", "broker/broker_test", "RemoteLookup.*Model*"),
    "tiered reads": registered_tests("remote records as clients see them", "tiering.reading"),
    "partition layout tiered reads": script("partition layout: remote records as clients see them", "tiering/reading_test.py", BRAID_LAYOUT="partition"),
    "tiered replicas": script("tiered topics over elections and a restore of the metadata", "tiering/replication_test.py"),
    "mirror check": script("a check against Apache Kafka", "mirror/check_test.py"),
    "mirror": registered_tests("mirroring from Apache Kafka 4.4 and 2.8, and the way back", "mirror.from_kafka"),
    "mirrored transactional ids": script("promotion with 100,000 transactional ids", "mirror/transactional_ids_test.py"),
    "mirrored groups": script("promotion with 10,000 groups that are 40 ms away", "mirror/groups_test.py"),
    "mirrored groups simulation": random_test("copying of groups under faults", "broker/broker_test", "GroupCopySimulation.*"),
    "whole site": registered_tests("moving a whole site from Apache Kafka 4.4 under traffic", "mirror.whole_site"),
    "partial failures": registered_tests("real clients in partial failures of a cluster, and hosts without DNS", "partial_failures."),
    "outdated replicas": script("outdated replicas, and Kafka's DumpLogSegments on discarded records", "cluster/outdated_replica_test.py"),
    "cluster faults commitlog": cluster_faults("commitlog layout", "commitlog_layout"),
    "cluster faults partition layout": cluster_faults("partition layout", "partition_layout"),
    "cluster faults async flush": cluster_faults("flush.mode=async", "without_fsync"),
}

ROTATION = {
    "groups under kills": with_new_seeds(script("groups whose members and broker are killed", "frames/group_soak_test.py")),
    "directory simulation": with_new_seeds(combined("simulated data directories",
                                                    random_test("simulated directories, shared log", "broker/directory_simulation_test", "-*/partition"),
                                                    random_test("simulated directories, log per partition", "broker/directory_simulation_test",
                                                                "*/partition"))),
    "cluster simulation": with_new_seeds(random_test("whole clusters in memory, under faults", "broker/cluster_simulation_test", "*")),
    "schedule simulation": with_new_seeds(random_test("schedule topics under faults", "broker/broker_test", "ScheduleSimulation.*")),
    "soak": with_new_seeds(script("every feature at once, under faults for 30 minutes", "history/soak_test.py", BRAID_SOAK_FAULTS="1")),
    "Kafka's workloads": with_new_seeds(script("Apache Kafka's system workloads, under faults for 30 minutes", "history/kafka_workloads_test.py")),
    LONG_SOAK: with_new_seeds(lasting(7500, script("every feature at once, under faults for two hours", "history/soak_test.py",
                                                   BRAID_SOAK_FAULTS="1", BRAID_SOAK_SECONDS="7200"))),
    **{f"30,000 topics beside the suite, {layout}": script(f"braid compat beside 30,000 quiet topics, {layout}", "side_by_side/working_brokers_test.py",
                                                           "OnBraid", is_timed=True, BRAID_QUIET_TOPICS="30000", BRAID_LAYOUT=layout)
       for layout in ("hybrid", "shared-log")},
    **{f"30,000 topics beside each feature, {layout}": features_beside_quiet_topics(layout) for layout in ("hybrid", "shared-log")},
    "30,000 topics beside the soak": with_new_seeds(script("every feature at once beside 30,000 quiet topics, under faults for 30 minutes",
                                                           "history/soak_test.py", is_timed=True, BRAID_SOAK_FAULTS="1", BRAID_QUIET_TOPICS="30000")),
    "replication simulation": simulated_clusters("simulated clusters", "run", 10_000),
    "tiering simulation": simulated_clusters("simulated clusters with a bucket", "run-tiered", 5000),
    "frames": with_new_seeds(script("a million bad frames", "frames/frames_test.py", BRAID_RANDOM_FRAMES="1000000")),
    "conformance": with_new_seeds(Part("codec conformance", conformance_jobs)),
    "side by side": with_new_seeds(alone("the same requests to Apache Kafka", "side_by_side/with_kafka.py", "--braid", "1", "--pairs", "4", "--seeds",
                                         os.environ.get("BRAID_FULL_MIXES", "300"))),
    **{f"fuzz {target}": long_fuzzing(target) for target in fuzz.TARGETS},
    **{f"suite {name}": suites(f"tests of {name} itself", name) for name in SUITES},
    **{f"partition layout suites, {name}": suites(f"partition layout: tests of {name} itself", name, "--layout", "partition") for name in SUITES},
    "cluster applications": suites("exactly-once applications on three brokers, partition layout", "kafka-applications", "--cluster", "--layout", "partition"),
    "asan tests": registered_tests("tests of the asan build", preset="asan"),
    "tsan tests": registered_tests("tests of the tsan build", preset="tsan"),
    "coverage": dev("coverage", "coverage", summary=coverage_by_folder),
    "lint of all files": Part(lint_jobs.ALL_ROW, lint_jobs.clang_on_all),
    "container image": alone("the Dockerfiles, built and run with buildah", "installation/container_image_test.py"),
    "docker engine": script("the image, Compose and Testcontainers under Docker, in an emulated guest", "installation/docker_engine.py"),
    "kubernetes cluster": script("the Helm chart under Kubernetes, in an emulated guest", "installation/kubernetes_guest.py", "cluster"),
    "kubernetes upgrade": script("Helm adopts an installation of 0.4.0, under Kubernetes", "installation/kubernetes_guest.py", "upgrade"),
    "kubernetes single broker": script("a single broker joins a cluster, under Kubernetes", "installation/kubernetes_guest.py", "single"),
    "systemd": script("the service and its upgrade from 0.4.0 under systemd, in an emulated guest", "installation/systemd_service.py"),
    "maintenance cost": random_test("cost of maintenance at scale", "storage/store_test", "*StoreCost*:*DoNotWaitFor*"),
    "fresh Debian 12": fresh_root("README commands and .deb on a fresh Debian 12", "bookworm", "test"),
    "fresh Debian 13": fresh_root("./dev serve and .deb on a fresh Debian 13", "trixie"),
    "pip and npm": alone("from pip install and npm install to a passing test in 15 s", "installation/registry_packages_test.py", "CleanRoot",
                         summary=timed_steps),
    "later Boost": alone("a build with a recent Boost and without Chart.js", "installation/later_boost.py"),
    "arm64 broker": dataclasses.replace(script("arm64 under qemu: a round trip, and directories of the other architecture", "installation/arm64_broker.py",
                                               BRAID_TIMEOUT_FACTOR="3"), preset="arm64"),
    "arm64 unit tests": selected_tests("arm64 under qemu: unit tests", "arm64", lambda test: test.case and test.case not in NOT_EMULATED),
    "transaction scale": benchmark("100,000 transactional ids and a million aborted transactions", "transactions"),
    "authorization cost": benchmark("throughput with 10,000 ACLs", "security", "--cases", "acls"),
    "micro-benchmarks": dev("micro-benchmarks", "bench", "micro", summary=count_of_microbenchmarks),
}
