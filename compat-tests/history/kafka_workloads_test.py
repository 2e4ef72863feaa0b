"""Apache Kafka's own system workloads on three brokers, under the soak's faults and restarts of the clients.

Streams' smoke test has fixed names and a fixed length, so a run consists of cycles, each with a new cluster. docs/internals/testing.md describes the variables.
"""

import collections
import contextlib
import itertools
import os
import pathlib
import random
import shutil
import time
import unittest

from harness import fetched, log_dirs
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.faults import Faults
from harness.network import ETCD
from harness.server_process import TIMEOUT_FACTOR, wait_until
from kafka_workloads import (
    FINISH_SECONDS,
    POLL_SECONDS,
    Copiers,
    StreamsSmokeTest,
    VerifiableClients,
    check_group,
    check_producer,
    read_committed,
    streams_jars,
    verifiable_producer,
)
from overlapping_faults import OverlappingFaults, directories_of

SECONDS = int(os.environ.get("BRAID_SOAK_SECONDS") or (1800 if os.environ.get("BRAID_FULL") else 0))
SEED = int(os.environ.get("BRAID_SEED") or random.SystemRandom().randrange(1 << 32))
ROUNDS_PER_CYCLE = 5
SETTINGS = StreamsSmokeTest.BROKER_SETTINGS | {
    "min.insync.replicas": 2, "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3, "commitlog.file.bytes": 4 << 20,
    "disk.stall.timeout.ms": 3000, "replica.lag.time.max.ms": 2000, "replica.socket.timeout.ms": 3000, "broker.session.timeout.ms": 3000,
    "leader.imbalance.check.interval.seconds": 2}
LAYOUTS = {1: "commitlog", 2: "commitlog", 3: "partition"}


def is_healthy(cluster):
    try:
        partitions = [each for broker in cluster.brokers.values() for topic in Admin(broker.port).metadata(None)["topics"] for each in topic["partitions"]]
    except (OSError, AssertionError):
        return False  # a broker with a bad disk closes its connections
    return all(len(each["isr_nodes"]) == 3 and each["leader_id"] > 0 for each in partitions)


def await_health(cluster):
    wait_until(lambda: is_healthy(cluster), "all replicas to be in sync", poll_seconds=POLL_SECONDS)


class WithJava(unittest.TestCase):
    def setUp(self):
        try:
            streams_jars()
        except fetched.NotRun as reason:
            self.skipTest(str(reason))
        self.disks = {node_id: self.enterContext(Faults()) for node_id in LAYOUTS}

    @contextlib.contextmanager
    def three_brokers(self, settings):
        """After a failure, the logs of the brokers and clients are kept."""
        with Cluster(0, settings, partitionable=True) as cluster:
            for node_id, layout in LAYOUTS.items():
                broker = cluster.add_broker({"storage.layout": layout}, start=False)
                broker.environment.update(self.disks[node_id].environment)
                broker.settings["log.dirs"] = log_dirs.joined(directories_of(broker))
            cluster.start_brokers()
            for broker in cluster.brokers.values():
                broker.await_ready()
            try:
                yield cluster
            except Exception:
                kept = pathlib.Path(f"kafka-workloads-{SEED}").resolve()
                kept.mkdir(exist_ok=True)
                for path in cluster.directory.glob("*.log"):
                    shutil.copy(path, kept)
                print(f"The logs are in {kept}.", flush=True)
                raise


class UnderFaults(WithJava):
    def run_cycle(self, cycle, counts):
        chance = random.Random(SEED + cycle)
        with self.three_brokers(SETTINGS) as cluster, contextlib.ExitStack() as programs:
            workloads = []
            programs.callback(lambda: [program.kill() for workload in workloads for program in workload.programs])
            for kind in (StreamsSmokeTest, VerifiableClients, Copiers):
                workloads.append(kind(cluster.directory, cluster.bootstrap, Admin(cluster.brokers[1].port)))
                wait_until(workloads[-1].has_started, f"{kind.__name__} to start", FINISH_SECONDS, POLL_SECONDS)
            await_health(cluster)
            workloads[0].start_driver()
            faults = OverlappingFaults(cluster, self.disks, None, SEED + cycle, lambda: await_health(cluster))
            for number in range(cycle * ROUNDS_PER_CYCLE, (cycle + 1) * ROUNDS_PER_CYCLE):
                print(f"round {number + 1}", flush=True)
                victim = chance.choice(chance.choice(workloads).restartable)
                # A client may give up during a long outage, and a copier ends with its input.
                for program in (each for workload in workloads for each in workload.restartable):
                    if program is victim or program.process.poll() is not None:
                        program.restart()
                        counts["client restarts"] += 1
                faults.inject(number)
                await_health(cluster)
            counts["faults"] += faults.counts.total()
            for program in (each for workload in workloads for each in workload.restartable if each.process.poll() is not None):
                program.restart()
            self.assertEqual([finding for workload in reversed(workloads) for finding in workload.finish(counts)[:10]], [])

    def test_nothing_is_lost_or_duplicated(self):
        print(f"BRAID_SEED={SEED}", flush=True)
        counts, end = collections.Counter(), time.monotonic() + SECONDS
        for cycle in itertools.count():
            self.run_cycle(cycle, counts)
            if time.monotonic() > end:
                break
        print("counted: " + ", ".join(f"{count} {name}" for name, count in sorted(counts.items())))


class DeposedLeader(WithJava):
    def test_a_pipelining_producer_resumes_when_its_leader_loses_etcd_and_then_has_slow_fsyncs(self):
        with self.three_brokers({"min.insync.replicas": 2}) as cluster:
            admin = Admin(cluster.brokers[2].port)
            producers = {}
            for topic in "abcd":  # each asks a random broker for the new leader, and the old one does not name it
                self.assertEqual(admin.create(topic, on=[[1, 2, 3]]), 0)
                producers[topic] = verifiable_producer(cluster.directory, cluster.bootstrap, topic, 200)
                self.addCleanup(producers[topic].kill)

            def have_written(since_ms):
                return all(any(event["timestamp"] > since_ms for event in each.events("producer_send_success")) for each in producers.values())

            wait_until(lambda: have_written(0), "the first writes", poll_seconds=POLL_SECONDS)
            cluster.partition([1], [ETCD])
            time.sleep(1)
            self.disks[1].begin("sync-milliseconds", 1000)
            wait_until(lambda: all(admin.partitions(topic)[0]["leader_id"] > 1 for topic in producers), "other leaders")
            later_ms = 1000 * (time.time() + 8)
            wait_until(lambda: have_written(later_ms), "the writes to continue", 20 * TIMEOUT_FACTOR, POLL_SECONDS)
            for topic, producer in producers.items():
                self.assertFalse("OUT_OF_ORDER_SEQUENCE_NUMBER" in producer.text(), f"the retries of {producer.output.name} came too late")
                producer.stop()
                self.assertEqual(list(check_producer(producer, read_committed(cluster.brokers[2].address, topic, 1))), [])


class GroupCheck(unittest.TestCase):
    def test_it_finds_unread_and_foreign_records_and_a_commit_that_went_back(self):
        def read(at, offset, value):
            return {"timestamp": at, "name": "record_data", "partition": 0, "offset": offset, "value": value}

        first = [read(1, 0, "a"), {"timestamp": 2, "name": "offsets_committed", "success": True, "offsets": [{"partition": 0, "offset": 1}]}]
        assigned = {"timestamp": 3, "name": "partitions_assigned", "partitions": [{"partition": 0}]}
        for second, expected in (([read(4, 1, "b")], []), ([], ["1 records were never read"]), ([read(4, 1, "c")], ["a record was read that is"]),
                                 ([read(4, 0, "a"), read(5, 1, "b")], ["the committed offset went"])):
            self.assertEqual([finding[:25] for finding in check_group([first, [assigned, *second]], {(0, 0): "a", (0, 1): "b"})], expected)


if __name__ == "__main__":
    unittest.main()
