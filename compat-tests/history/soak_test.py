"""Every feature at once, on three brokers with failing disks: both layouts, all replication modes, TLS, SASL and ACLs between brokers, transactions,
group offsets, a streams group, a share group with back-off, a schedule topic, compaction, all kinds of relocation, retention, tags, views, the key index,
both ConsumeQueue formats, two data directories on each broker with moves between them, tiered storage, delegation tokens, client metrics,
and mirroring from a source that is killed too.

BRAID_SOAK_SECONDS is the time after which no further fault begins: 45, or 1800 with BRAID_FULL. BRAID_SEED repeats the random choices.
"""

import concurrent.futures
import contextlib
import importlib.util
import itertools
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import threading
import time
import unittest

if importlib.util.find_spec("confluent_kafka") is None:
    print("not run: confluent_kafka is missing: apt-get install python3-confluent-kafka")
    sys.exit(77)

from client_services import SETTINGS as TOKEN_SETTINGS
from client_services import ClientServices
from compacted_table import CompactedTable
from directory_moves import DirectoryMoves
from harness import log_dirs
from harness.broker import SANITIZED, eventually, run
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.cluster_faults import FAULTS, repair
from harness.config_calls import TOPIC
from harness.faults import Faults
from harness.http_pages import Page
from harness.records_on_the_wire import record_batch
from harness.secure_broker import AUTHORIZER, SASL, TLS
from harness.streams_member import keep_rebalancing
from harness.tiered_topics import TIERED, await_remote_only, tiering_settings
from harness.transaction_calls import Session
from mirrored_source import MirroredSource
from scattered_load import SCATTERED, SMALL_TAIL, ScatteredLoad
from schedule_workload import ScheduleWorkload
from share_workload import BROKER_SETTINGS as SHARE_SETTINGS
from share_workload import ShareWorkload
from tiered_log import TieredLog
from transaction_rules import findings
from transaction_workload import Workload

SECONDS = int(os.environ.get("BRAID_SOAK_SECONDS") or (1800 if os.environ.get("BRAID_FULL") else 45))
SEED = int(os.environ.get("BRAID_SEED") or random.SystemRandom().randrange(1 << 32))
SETTINGS = TLS | SASL | AUTHORIZER | SHARE_SETTINGS | TOKEN_SETTINGS | SMALL_TAIL | {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SASL_SSL,LOGIN:SASL_PLAINTEXT", "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
    "super.users": "User:ANONYMOUS;User:alice",
    "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 3, "transaction.abort.timed.out.transaction.cleanup.interval.ms": 50,
    "commitlog.file.bytes": 1 << 20,
    "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 200, "log.cleaner.backoff.ms": 200,
    "disk.stall.timeout.ms": 3000,
    "group.streams.session.timeout.ms": 600_000, "group.streams.num.standby.replicas": 1,
    "replica.lag.time.max.ms": 2000, "replica.socket.timeout.ms": 3000, "broker.session.timeout.ms": 3000, "leader.imbalance.check.interval.seconds": 2}
BY_AGE = {"commitlog.relocate.after.ms": 2000}
LAYOUTS = {1: {"storage.layout": "commitlog"}, 2: {"storage.layout": "commitlog", "consumequeue.format": "compact", **BY_AGE},
           3: {"storage.layout": "partition", **BY_AGE}}
EXPIRING = "expiring"
FAULT_SECONDS = (1, 6)
SHARE_PRODUCE_SECONDS = 0.1  # between two batches; the history of every record stays in memory
SCHEDULE_PRODUCE_SECONDS = 0.05
BACKOFF_MS = 200


def directories_of(broker):
    return broker.directory / "first", broker.directory / "second"


class Soak(unittest.TestCase):
    def setUp(self):
        self.chance, self.stopped = random.Random(SEED), threading.Event()
        # Full and hung disks need a preloaded library, which a sanitizer does not allow.
        self.disks = {} if SANITIZED else {node_id: self.enterContext(Faults()) for node_id in LAYOUTS}
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.source = self.enterContext(contextlib.closing(MirroredSource(directory, SEED)))
        self.bucket = directory / "bucket"

    def start_brokers(self):
        for node_id, layout in LAYOUTS.items():
            broker = self.cluster.add_broker(layout, start=False)
            broker.environment.update(self.disks[node_id].environment if self.disks else {})
            broker.settings["log.dirs"] = log_dirs.joined(directories_of(broker))
        self.services = ClientServices(self.cluster.brokers.values(), SEED, self.stopped)
        self.cluster.start_brokers()
        for broker in self.cluster.brokers.values():
            broker.await_ready()
        self.ports = [broker.port for broker in self.cluster.brokers.values()]

    def hold(self):
        time.sleep(self.chance.uniform(*FAULT_SECONDS))

    def disk_fault(self, victim, name):
        self.disks[victim.id].begin(name)
        self.hold()
        self.disks[victim.id].end(name)

    def full_disk(self, victim):
        self.disk_fault(victim, "over-quota")

    def hung_disk(self, victim):
        self.disk_fault(victim, "syncs-wait")

    def moves_and_unmount(self, victim):
        """Some replicas change their directory, and then the second directory is gone for a while."""
        port, (first, second) = victim.port, directories_of(victim)
        for name, directory in self.chance.sample(sorted(log_dirs.replicas(port).items()), 4):
            log_dirs.begin_move(port, name, second if directory == first else first)
        self.hold()
        away = second.rename(second.with_name("away"))
        self.hold()
        away.rename(second)

    def bucket_outage(self, victim):
        """The victim is killed meanwhile, so that its partitions change their leaders without the bucket."""
        away = self.bucket.rename(self.bucket.with_name("away"))
        victim.kill()
        self.hold()
        away.rename(self.bucket)

    def old_directory(self, victim):
        """The broker returns from a copy that has missed tombstones and markers, which the others have removed since."""
        copy = victim.directory.with_suffix(".copy")
        self.assertEqual(victim.stop(), 0)
        subprocess.run(["cp", "-a", victim.directory, copy], check=True)  # keeps the key index sparse
        victim.start()
        self.await_health()
        self.hold()
        self.assertEqual(victim.stop(), 0)
        victim.wipe()
        copy.rename(victim.directory)

    def faults(self):
        """The faults of disks come first, so that a short run has them all."""
        def process_fault(fault):
            return fault.name, lambda victim: (fault.inject(self.cluster, victim), self.hold())

        preloaded = (self.full_disk, self.hung_disk) if self.disks else ()
        disks = [(each.__name__, each) for each in (self.old_directory, *preloaded, self.moves_and_unmount, self.bucket_outage)]
        processes = [process_fault(fault) for fault in FAULTS if fault.name != "etcd loses its leader"]  # it has one member here
        yield from disks
        while True:
            yield self.chance.choice(processes + disks)

    def await_health(self):
        def is_in_sync(port):
            time.sleep(0.05)
            try:
                topics = Admin(port).metadata(None)["topics"]
            except (OSError, AssertionError):
                return False  # a broker with a bad disk closes its connections
            return all(len(each["isr_nodes"]) == 3 and each["leader_id"] > 0 for topic in topics for each in topic["partitions"])

        eventually(lambda: all(map(is_in_sync, self.ports)), "all replicas to be in sync")

    def write_expiring_records(self):
        """Large batches that keep the log's files turning over, with enough records for queues to reach their files."""
        with contextlib.closing(Session(*self.ports)) as session:
            session.create(EXPIRING, 3, {"replication.mode": "async", "retention.ms": 1000, "segment.ms": 500}, 3)
            batch = record_batch(8000, b"")
            for index in itertools.cycle(range(3)):
                if self.stopped.wait(0.1):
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

    def inject_faults(self, workload, table, tiered, writers):
        end = time.monotonic() + SECONDS
        for number, (name, inject) in enumerate(self.faults()):
            commits = table.commits
            workload.await_commits("writer-1", "writer-2")
            eventually(lambda before=commits: table.commits > before or any(each.done() for each in writers), "a commit to the table")
            for writer in filter(concurrent.futures.Future.done, writers):
                writer.result()
            if number >= 5 and time.monotonic() > end:
                return number
            victim = self.chance.choice(list(self.cluster.brokers.values()))
            print(f"{number + 1}: {name} (broker {victim.id}), {end - time.monotonic():.0f} s left", flush=True)
            self.set_queue_format("compact" if number % 4 == 2 else "rocketmq")
            self.scattered.write_half_a_tail()
            inject(victim)
            if number % 3 == 1:
                self.source.kill_and_restart()
            repair(self.cluster)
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

    def soak(self):
        table, moves = CompactedTable(self.ports, SEED), DirectoryMoves(self.cluster.brokers.values(), SEED, self.stopped)
        tiered = TieredLog(self.ports, SEED, self.bucket)
        self.scattered = ScatteredLoad(self.ports, TIERED | {"local.retention.bytes": 200_000})
        self.services.subscribe()
        with Workload(self.ports, SEED) as workload, contextlib.closing(ShareWorkload(self.ports, SEED, SHARE_PRODUCE_SECONDS, BACKOFF_MS)) as share_group, \
                contextlib.closing(ScheduleWorkload(self.ports, SEED, SCHEDULE_PRODUCE_SECONDS)) as schedule, concurrent.futures.ThreadPoolExecutor(7) as pool:
            writers = [pool.submit(table.run), pool.submit(self.source.run), pool.submit(self.write_expiring_records),
                       pool.submit(keep_rebalancing, self.ports, EXPIRING, 3, self.stopped), pool.submit(moves.run), pool.submit(tiered.run),
                       pool.submit(self.services.run)]
            try:
                count = self.inject_faults(workload, table, tiered, writers)
                eventually(lambda: len(moves.completed) == len(LAYOUTS), "a completed move on every broker")
                eventually(lambda: self.services.revocations, "a revoked token")
            finally:
                table.stop()
                tiered.stop()
                self.source.stop()
                self.stopped.set()
            for writer in writers:
                writer.result()
            self.assertEqual(share_group.finish(deposed_leaders_serve=True)[:20], [])
            self.assertEqual(schedule.finish()[:20], [])
        self.assertEqual(findings(workload.history)[:20], [])
        table.check_replicas()
        tiered.check_replicas()
        self.check_scattered_uploads()
        tiered.delete_topics()
        self.source.promote(self.ports)
        eventually(lambda: table.stored_records() < table.committed_records, "every replica to be compacted")
        for port in self.ports:
            eventually(lambda of=port: sum(each["partition_size"] for each in Admin(of).stored(EXPIRING).values()) == 0, "the large records to expire")
        print(f"counted: {count} faults, {len(workload.history.transactions)} transactions, {table.commits} commits to the compacted table, "
              f"{tiered.commits} to the tiered topics, {self.source.rounds} mirrored transactions, "
              f"{moves.completed.total()} completed moves between directories, {self.services.revocations} revoked tokens")

    def test_every_replica_serves_exactly_what_was_committed(self):
        print(f"BRAID_SEED={SEED}", flush=True)
        self.source.start()
        with Cluster(0, tiering_settings(self.bucket, 200) | SETTINGS | self.source.cluster_settings, partitionable=True) as self.cluster:
            self.start_brokers()
            self.source.check_replicas(self.ports)
            self.soak()
            for broker in self.cluster.brokers.values():
                self.assertEqual(broker.stop(), 0)
                verified = run("inspect", "verify", broker.settings["log.dirs"])
                self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)


if __name__ == "__main__":
    unittest.main()
