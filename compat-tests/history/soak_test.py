"""Every feature at once, on three brokers with failing disks: both layouts, all replication modes, TLS, SASL and ACLs between brokers, transactions,
group offsets, a streams group, a share group with back-off, a schedule topic, compaction, all kinds of relocation, retention, tags, views, the key index,
both ConsumeQueue formats, two data directories on each broker with moves between them, tiered storage, delegation tokens, client metrics,
and mirroring from a source that is killed too. Beside these fixed workloads, random_run.py combines the features at random.

docs/internals/testing.md describes the environment variables.
"""

import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import re
import shutil
import tempfile
import threading
import time
import unittest

from client_services import SETTINGS as TOKEN_SETTINGS
from client_services import ClientServices
from compacted_table import CompactedTable
from directory_moves import DirectoryMoves
from harness import log_dirs, quiet_topics
from harness.broker import SANITIZED, eventually, run
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.config_calls import TOPIC
from harness.faults import Faults
from harness.http_pages import Page
from harness.partition_sweeps import all_metadata
from harness.records_on_the_wire import record_batch
from harness.secure_broker import AUTHORIZER, SASL, TLS
from harness.server_process import HOST
from harness.streams_member import keep_rebalancing
from harness.tiered_topics import TIERED, await_remote_only, tiering_settings
from harness.transaction_calls import Session
from harness.wire import Client
from mirrored_source import MirroredSource
from overlapping_faults import OverlappingFaults, directories_of
from random_run import ClusterRun, SingleRun
from random_site import Site
from scattered_load import SCATTERED, SMALL_TAIL, ScatteredLoad
from schedule_workload import ScheduleWorkload
from share_workload import BROKER_SETTINGS as SHARE_SETTINGS
from share_workload import ShareWorkload
from tiered_log import TieredLog
from transaction_rules import findings
from transaction_workload import Workload

SECONDS = int(os.environ.get("BRAID_SOAK_SECONDS") or (1800 if os.environ.get("BRAID_FULL") else 45))
HAS_FAULTS = os.environ.get("BRAID_SOAK_FAULTS") == "1"
SEED = int(os.environ.get("BRAID_SEED") or (random.SystemRandom().randrange(1 << 32) if HAS_FAULTS else 1))
SLOWNESS = float(os.environ.get("BRAID_SOAK_SLOWNESS") or (1 if HAS_FAULTS else 8))
INTERVAL_MS = int(200 * min(SLOWNESS, 4))  # of the brokers' background work
CLUSTER_ID = "cluster"  # and the prefix of its random topics
SETTINGS = TLS | SASL | AUTHORIZER | SHARE_SETTINGS | TOKEN_SETTINGS | SMALL_TAIL | {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SASL_SSL,LOGIN:SASL_PLAINTEXT", "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
    "super.users": "User:ANONYMOUS;User:alice",
    "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 3, "transaction.abort.timed.out.transaction.cleanup.interval.ms": 50,
    "commitlog.file.bytes": 1 << 20, "cluster.id": CLUSTER_ID, "mirror.topics.exclude": "single.*",
    "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": INTERVAL_MS, "log.cleaner.backoff.ms": INTERVAL_MS,
    "group.streams.session.timeout.ms": 600_000, "group.streams.num.standby.replicas": 1,
    "leader.imbalance.check.interval.seconds": 2}
if HAS_FAULTS:  # otherwise a busy machine must cause no failover
    SETTINGS |= {"disk.stall.timeout.ms": 3000, "replica.lag.time.max.ms": 2000, "replica.socket.timeout.ms": 3000, "broker.session.timeout.ms": 3000}
BY_AGE = {"commitlog.relocate.after.ms": 2000}
# Quiet topics are seeded in one file format, so beside them the third broker has the shared log.
LAYOUTS = {1: {"storage.layout": "commitlog"}, 2: {"storage.layout": "commitlog", "consumequeue.format": "compact", **BY_AGE},
           3: {"storage.layout": "shared-log"} if quiet_topics.COUNT else {"storage.layout": "partition", **BY_AGE}}
EXPIRING = "expiring"
ROUNDS_MIN = 5 if HAS_FAULTS else 2
QUIET_ROUND_SECONDS = 6
SHARE_PRODUCE_SECONDS = 0.1 * SLOWNESS  # between two batches; the history of every record stays in memory
SCHEDULE_PRODUCE_SECONDS = 0.05 * SLOWNESS
BACKOFF_MS = 200
QUIET_TOPIC_IN_SYNC = re.compile(quiet_topics.PREFIX.encode() + rb"\d{6}.{5}\0\0.{4}\0{3}[^\0]\0{3}\x03.{12}\0{3}\x03", re.DOTALL)  # in Metadata v1


class SlowEvent(threading.Event):
    """Throttles the workloads that pause by waiting for it."""

    def wait(self, timeout=None):
        return super().wait(timeout and timeout * SLOWNESS)


def listed(counts):
    return ", ".join(f"{count} {name.replace('_', ' ')}" for name, count in sorted(counts.items()) if count) or "none"


def count_lagging_quiet_topics(port):
    """Each should have one partition, with a leader and three replicas in its ISR."""
    if not quiet_topics.COUNT:
        return 0
    with Client(port) as client:
        return quiet_topics.COUNT - len(QUIET_TOPIC_IN_SYNC.findall(all_metadata(client)))


class Soak(unittest.TestCase):
    def setUp(self):
        self.stopped, self.writers_stopped, self.findings = threading.Event(), SlowEvent(), []
        # Faults of disks and clocks need a preloaded library, which a sanitizer does not allow.
        self.disks = {node_id: self.enterContext(Faults()) for node_id in LAYOUTS if HAS_FAULTS and not SANITIZED}
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.source = self.enterContext(contextlib.closing(MirroredSource(self.directory, SEED, self.writers_stopped)))
        self.bucket = self.directory / "bucket"

    def keep_logs(self):
        kept = pathlib.Path(f"soak-{SEED}").resolve()
        kept.mkdir(exist_ok=True)
        for path in (*self.directory.glob("*.log"), *self.cluster.directory.glob("*.log")):
            shutil.copy(path, kept)
        return kept

    def report(self, finding):
        self.findings.append(finding)
        print(f"finding at {time.strftime('%T', time.gmtime())}: {finding}\n  The logs and journals are in {self.keep_logs()}.", flush=True)

    def start_brokers(self):
        for node_id, layout in LAYOUTS.items():
            broker = self.cluster.add_broker(layout, start=False)
            broker.environment.update(self.disks[node_id].environment if self.disks else {})
            broker.settings["log.dirs"] = log_dirs.joined(directories_of(broker))
            if not HAS_FAULTS:  # the same listeners, without the cost of the relays
                listeners = f"PLAINTEXT://{broker.address},INTERNAL://{HOST}:{broker.internal_port}"
                broker.settings.update({"listeners": listeners, "advertised.listeners": listeners, "inter.broker.listener.name": "INTERNAL"})
        self.services = ClientServices(self.cluster.brokers.values(), SEED, self.stopped)
        self.cluster.start_brokers()
        for broker in self.cluster.brokers.values():
            broker.await_ready()
        self.ports = [broker.port for broker in self.cluster.brokers.values()]

    def await_health(self):
        lagging = []

        def is_in_sync(port):
            time.sleep(0.1)
            try:
                topics, quiet_count = Admin(port).metadata(None)["topics"], count_lagging_quiet_topics(port)
            except (OSError, AssertionError):
                return False  # a broker with a bad disk closes its connections
            lagging[:] = [(topic["name"], each) for topic in topics for each in topic["partitions"]
                          if len(each["isr_nodes"]) != (len(each["replica_nodes"]) if topic["name"].startswith(CLUSTER_ID) else 3) or each["leader_id"] <= 0]
            if quiet_count:
                lagging.insert(0, f"{quiet_count} quiet topics on port {port}")
                time.sleep(min(quiet_count / 2000, 3))  # listing all topics without a pause would take a fifth of the machine
            return not lagging

        try:
            eventually(lambda: all(map(is_in_sync, self.ports)), "all replicas to be in sync")
        except AssertionError as timeout:
            raise AssertionError(f"{timeout}; the last response had {len(lagging)} other partitions, such as {lagging[:3]}") from None

    def write_expiring_records(self):
        """Large batches that keep the log's files turning over, with enough records for queues to reach their files."""
        with contextlib.closing(Session(*self.ports)) as session:
            session.create(EXPIRING, 3, {"replication.mode": "async", "retention.ms": 1000, "segment.ms": 500}, 3)
            batch = record_batch(8000, b"")
            for index in itertools.cycle(range(3)):
                if self.writers_stopped.wait(0.1):
                    break
                data = [{"name": EXPIRING, "partition_data": [{"index": index, "records": batch}]}]
                session.call((EXPIRING, index), "produce", 9, acks=1, timeout_ms=5000, topic_data=data)

    def set_queue_format(self, name):
        def is_set():
            try:
                return Admin(self.ports[0]).configure(TOPIC, EXPIRING, {"consumequeue.format": name}) == 0
            except (OSError, AssertionError):
                return False
        eventually(is_set, f"consumequeue.format={name}")

    def run_rounds(self, workload, schedule, table, tiered, writers):
        end = time.monotonic() + SECONDS
        for number in itertools.count():
            commits = {each: each.commits for each in (table, tiered)}
            workload.await_commits("writer-1", "writer-2")
            schedule.await_progress(everywhere=True)
            eventually(lambda before=commits: all(each.commits > count for each, count in before.items()) or any(each.done() for each in writers),
                       "commits to the table and the tiered topics")
            for writer in filter(concurrent.futures.Future.done, writers):
                writer.result()
            if number >= ROUNDS_MIN and time.monotonic() > end:
                return number
            print(f"round {number + 1}, {end - time.monotonic():.0f} s left", flush=True)
            self.set_queue_format("compact" if number % 4 == 2 else "rocketmq")
            self.scattered.write_half_a_tail()
            if HAS_FAULTS:
                self.faults.inject(number, self.source.kill_and_restart)
            else:
                time.sleep(QUIET_ROUND_SECONDS)
            self.await_health()
            table.check_replicas()
            tiered.check_replicas()
            self.source.check_replicas(self.ports)
            self.services.check_brokers()

    def check_scattered_uploads(self):
        """These records were uploaded while they were relocated."""
        self.scattered.await_relocation(SCATTERED, lambda: Page(self.cluster.brokers[1].http_get("/metrics")))
        self.scattered.check()
        admin = Admin(self.ports[0])
        self.assertEqual(admin.configure(TOPIC, SCATTERED, {"local.retention.bytes": 0}), 0)
        for port in self.ports:
            await_remote_only(port, SCATTERED)
        self.scattered.check()
        self.assertEqual(admin.delete(SCATTERED), 0)

    def prepare_random_runs(self):
        site = self.enterContext(contextlib.closing(Site(CLUSTER_ID, self.cluster.brokers.values(), self.bucket, self.source.port)))
        self.on_cluster = ClusterRun(site, SEED, self.report)
        self.on_single = self.enterContext(contextlib.closing(SingleRun(self.directory, self.source.port, SEED, HAS_FAULTS, self.report)))
        self.faults = OverlappingFaults(self.cluster, self.disks, self.on_cluster, SEED, self.await_health)

    def soak(self):
        table, moves = CompactedTable(self.ports, SEED, self.writers_stopped), DirectoryMoves(self.cluster.brokers.values(), SEED, self.stopped)
        tiered = TieredLog(self.ports, SEED, self.bucket, self.writers_stopped)
        self.scattered = ScatteredLoad(self.ports, TIERED | {"local.retention.bytes": 200_000})
        self.services.subscribe()
        with Workload(self.ports, SEED, SlowEvent()) as workload, \
                contextlib.closing(ShareWorkload(self.ports, SEED, SHARE_PRODUCE_SECONDS, BACKOFF_MS)) as share_group, \
                contextlib.closing(ScheduleWorkload(self.ports, SEED, SCHEDULE_PRODUCE_SECONDS)) as schedule, concurrent.futures.ThreadPoolExecutor(9) as pool:
            writers = [pool.submit(table.run), pool.submit(self.source.run), pool.submit(self.write_expiring_records),
                       pool.submit(keep_rebalancing, self.ports, EXPIRING, 3, self.writers_stopped), pool.submit(moves.run), pool.submit(tiered.run),
                       pool.submit(self.services.run), pool.submit(self.on_cluster.run, self.stopped), pool.submit(self.on_single.run, self.stopped)]
            try:
                count = self.run_rounds(workload, schedule, table, tiered, writers)
                eventually(lambda: len(moves.completed) == len(LAYOUTS), "a completed move on every broker")
                eventually(lambda: self.services.revocations, "a revoked token")
            finally:
                self.writers_stopped.set()
                self.stopped.set()
            for writer in writers:
                writer.result()
            self.on_single.site.stop_and_verify()
            self.assertEqual(share_group.finish(deposed_leaders_serve=True)[:20], [])
            self.assertEqual(schedule.finish()[:20], [])
        self.assertEqual(findings(workload.history)[:20], [])
        table.check_replicas()
        tiered.check_replicas()
        self.check_scattered_uploads()
        self.on_cluster.start_over()  # the mirror may have created a deleted topic again
        tiered.delete_topics()
        self.source.promote(self.ports)
        eventually(lambda: table.stored_records() < table.committed_records, "every replica to be compacted")
        for port in self.ports:
            eventually(lambda of=port: sum(each["partition_size"] for each in Admin(of).stored(EXPIRING).values()) == 0, "the large records to expire")
        print(f"counted: {count} rounds, {len(workload.history.transactions)} transactions, {table.commits} commits to the compacted table, "
              f"{tiered.commits} to the tiered topics, {self.source.rounds} mirrored transactions, "
              f"{moves.completed.total()} completed moves between directories, {self.services.revocations} revoked tokens")

    def test_every_replica_serves_exactly_what_was_committed(self):
        print(f"BRAID_SEED={SEED}", flush=True)
        self.source.start()
        with Cluster(0, tiering_settings(self.bucket, INTERVAL_MS) | SETTINGS | self.source.cluster_settings, partitionable=HAS_FAULTS) as self.cluster:
            self.start_brokers()
            self.source.check_replicas(self.ports)
            self.prepare_random_runs()
            try:
                self.soak()
            except Exception as failure:
                self.report(repr(failure))
                raise
            finally:
                print(f"faults of the cluster: {listed(self.faults.counts)}", f"on the cluster: {listed(self.on_cluster.counts)}",
                      f"on the single broker: {listed(self.on_single.counts)}", sep="\n")
            print(f"counted: {self.faults.counts.total()} faults, {(self.on_cluster.counts + self.on_single.counts).total()} random operations")
            for broker in self.cluster.brokers.values() if quiet_topics.COUNT else ():
                print(f"counted: on broker {broker.id}, {quiet_topics.describe_lane(broker.http_get('/metrics?detail=summary'))}")
            for broker in self.cluster.brokers.values():
                self.assertEqual(broker.stop(), 0)
                verified = run("inspect", "verify", broker.settings["log.dirs"])
                self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)
        self.assertFalse(self.findings)


if __name__ == "__main__":
    unittest.main()
