"""One broker with a full, hung or slow disk, or without a connection to its peers, must not take partitions down. Each test runs on both
layouts at once. Leases and the lag limit are long where they would also cause a failover."""

import contextlib
import json
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import partition_calls as calls
from harness.broker import run
from harness.cluster import ETCD, Cluster
from harness.cluster_admin import ONE_RECORD
from harness.cluster_calls import PARTIAL_FAILURES_LEVEL, await_feature_level, await_isr, live_brokers
from harness.disks import BATCH, MIB, small_disk
from harness.faults import Faults
from harness.http_pages import scrape
from harness.records_on_the_wire import produce_request, record_batch
from harness.schema_client import call_routed
from harness.server_process import wait_until
from harness.wire import Client

MODES = ("sync", "majority", "async")
NOT_LEADER = 6
NOT_ENOUGH_REPLICAS_AFTER_APPEND = 20
FLOOD_CONNECTIONS = 8
LARGE = record_batch(value=b"x" * 600_000)  # the smallest write buffer holds only one
PATIENT = {"broker.session.timeout.ms": 600_000, "replica.lag.time.max.ms": 600_000, "min.insync.replicas": 2}
BYTES_IN = "kafka_server_brokertopicmetrics_replicationbytesin_total"
BYTES_OUT = "kafka_server_brokertopicmetrics_replicationbytesout_total"


def on_both_layouts(test):
    def run(self):
        with ThreadPoolExecutor() as pool:
            for outcome in [pool.submit(test, self, layout) for layout in ("commitlog", "partition")]:
                outcome.result()
    return run


@contextlib.contextmanager
def cluster_with_faults(settings, own):
    """Three brokers, and the faults of broker 1. Its fsyncs are skipped, so that only a test can make them slow."""
    with Faults() as faults, Cluster(0, {**PATIENT, **settings}) as cluster:
        faults.begin("syncs-skipped")
        cluster.add_broker(own, start=False).environment.update(faults.environment)
        for _ in range(2):
            cluster.add_broker(start=False)
        cluster.start_brokers()
        yield cluster, faults


def create(cluster, topic, replicas, mode="sync"):
    """Returns once the topic has one record."""
    leader = cluster.brokers[replicas[0]]
    wait_until(lambda: len(live_brokers(leader)) == 3, "all brokers")
    assert calls.create_topic(leader.port, topic, replicas, {"replication.mode": mode}) == 0
    write(leader, topic)
    wait_until(lambda: calls.list_offset(leader.port, topic)[:2] == (0, 1), "the record to be replicated")


def create_in_all_modes(cluster):
    for mode in MODES:
        create(cluster, f"led-{mode}", [1, 2, 3], mode)
        create(cluster, f"followed-{mode}", [2, 1, 3], mode)


def write(broker, topic, batch=ONE_RECORD):
    wait_until(lambda: calls.produce(broker.port, {topic: batch})[0].error == 0, f"broker {broker.id} to accept a write to {topic}")


def write_to_leader(cluster, topic):
    """The leader may still change: in `async`, it moves back once the last writable leader is in sync."""
    data = [{"name": topic, "partition_data": [{"records": ONE_RECORD}]}]
    call_routed(cluster.brokers[2].port, "produce", 10, {"acks": -1, "timeout_ms": 30_000, "topic_data": data})


def gauge(broker, name):
    return scrape(broker).sum(name)


def await_return(cluster):
    cluster.brokers[1].await_ready()
    for mode in MODES:
        for topic in (f"led-{mode}", f"followed-{mode}"):
            await_isr(cluster.brokers[2], topic, [1, 2, 3])
            write_to_leader(cluster, topic)
            wait_until(lambda: calls.fetch(cluster.brokers[1].port, topic, 0).high_watermark >= 2, f"broker 1 to copy {topic}")  # noqa: B023


class DiskFaults(unittest.TestCase):
    def check_withdrawal(self, layout, fault, metric):
        with cluster_with_faults({"storage.layout": layout}, {"disk.stall.timeout.ms": 2000}) as (cluster, faults):
            bad, good = cluster.brokers[1], cluster.brokers[2]
            create_in_all_modes(cluster)
            with Client(bad.port) as producer:
                faults.begin(fault)
                producer.send(produce_request("led-sync", 0, ONE_RECORD, timeout_ms=600_000))
                producer.until_closed()
            with Client(bad.port) as newcomer:
                self.assertEqual(newcomer.until_closed(), b"", "its metadata is outdated")
            for topic in ("led-sync", "led-majority", *(f"followed-{mode}" for mode in MODES)):
                wait_until(lambda: any(calls.produce(cluster.brokers[node].port, {topic: ONE_RECORD})[0].error == 0 for node in (2, 3)), topic)  # noqa: B023
            wait_until(lambda: calls.leadership(good.port, "led-async").leader == 2, "a read-only leader")
            self.assertEqual(calls.produce(good.port, {"led-async": ONE_RECORD})[0].error, NOT_LEADER)
            self.assertEqual(live_brokers(good), [2, 3])
            self.assertIn("the disk accepts no writes", bad.readiness())
            self.assertEqual(gauge(bad, metric), 1)
            self.assertEqual(gauge(bad, "kafka_log_logmanager_offlinelogdirectorycount"), 1)
            bad.logged("giving up the lease")

            faults.end(fault)
            await_return(cluster)
            self.assertEqual(gauge(bad, metric), 0)
            bad.logged("the disk accepts writes again")

    @on_both_layouts
    def test_a_broker_with_a_hung_disk_withdraws_and_returns(self, layout):
        self.check_withdrawal(layout, "syncs-wait", "braid_disk_hung")

    @on_both_layouts
    def test_a_broker_that_cannot_write_at_all_withdraws_and_returns(self, layout):
        self.check_withdrawal(layout, "over-quota", "braid_disk_full")

    @on_both_layouts
    def test_a_broker_with_a_full_disk_hands_over_and_returns_once_records_are_deleted(self, layout):
        settings = {"storage.layout": layout, "commitlog.file.bytes": 2 * MIB, "log.segment.bytes": 2 * MIB, "log.cleaner.backoff.ms": 100}
        with small_disk(32) as disk, Cluster(3, {**PATIENT, **settings}, {1: {"log.dirs": disk / "data"}}) as cluster:
            full, good = cluster.brokers[1], cluster.brokers[2]
            create(cluster, "large", [2, 1, 3])
            for _ in range(16):
                write(good, "large", BATCH)
            create_in_all_modes(cluster)
            create(cluster, "alone", [1])
            for _ in range(32 * MIB // len(BATCH)):
                self.assertEqual(calls.produce(good.port, {"large": BATCH})[0].error, 0)
            for mode in MODES:
                for topic in (f"led-{mode}", f"followed-{mode}"):
                    await_isr(good, topic, [2, 3])
                    write(good, topic)
            self.assertEqual(full.readiness(), ["the disk is full"])
            self.assertEqual([gauge(broker, "braid_disk_full") for broker in (full, good)], [1, 0])
            full.logged("handing over partitions and leaving the ISRs")
            self.assertEqual(calls.fetch(full.port, "alone", 0)[:2], (0, 1), "it serves what nobody else can")

            for topic in ("led-async", "followed-async"):  # their writes were acknowledged before broker 3 had them
                wait_until(lambda topic=topic: calls.list_offset(good.port, topic)[1] >= 2, f"{topic} to be replicated")
            before = gauge(good, BYTES_OUT)
            for _ in range(8):
                write(good, "large", BATCH)
            self.assertEqual(gauge(good, BYTES_OUT) - before, 8 * len(BATCH), "only broker 3 gets batches")

            self.assertEqual(calls.delete_records(good.port, "large", calls.list_offset(good.port, "large")[1] - 1)[0], 0)
            await_isr(good, "large", [1, 2, 3])
            await_return(cluster)
            self.assertEqual(gauge(full, "braid_disk_full"), 0)

    @on_both_layouts
    def test_a_disk_that_is_slow_but_progresses_does_not_count_as_hung(self, layout):
        with cluster_with_faults({"storage.layout": layout}, {"disk.stall.timeout.ms": 2000}) as (cluster, faults):
            slow = cluster.brokers[1]
            create(cluster, "shared", [2, 1, 3])  # without it, the broker would stay even if its disk hung
            create(cluster, "t", [1])
            for milliseconds in (1000, 1000, 2600):
                faults.begin("sync-milliseconds", milliseconds)
                self.assertEqual(calls.produce(slow.port, {"t": ONE_RECORD})[0].error, 0)
            self.assertEqual(live_brokers(cluster.brokers[2]), [1, 2, 3])
            self.assertNotIn("the disk is hung", slow.log())

    @on_both_layouts
    def test_a_broker_with_a_slow_disk_hands_over_and_returns(self, layout):
        with cluster_with_faults({"storage.layout": layout}, {"disk.stall.timeout.ms": 1000}) as (cluster, faults):
            slow, good = cluster.brokers[1], cluster.brokers[2]
            await_feature_level(cluster, PARTIAL_FAILURES_LEVEL)
            create_in_all_modes(cluster)
            create(cluster, "pair", [1, 2])
            faults.begin("sync-milliseconds", 600)

            def has_left():
                write(good, "followed-sync")
                states = [calls.leadership(good.port, f"{role}-{mode}") for role in ("led", "followed") for mode in MODES]
                return all(1 not in state.isr for state in states) and calls.leadership(good.port, "pair").leader == 2
            wait_until(has_left, "broker 1 to leave its ISRs")
            self.assertCountEqual(calls.leadership(good.port, "pair").isr, [1, 2], "the ISR keeps its minimum")
            self.assertEqual([gauge(broker, "braid_replication_slow_disk") for broker in (slow, good)], [1, 0])

            faults.end("sync-milliseconds")
            await_return(cluster)
            slow.logged("the disk has normal speed again")

    def test_a_stall_of_all_disks_moves_nothing_until_the_others_work_again(self):
        """Only broker 1 has a write, so the others must probe their disks."""
        with contextlib.ExitStack() as stack:
            cluster = stack.enter_context(Cluster(3, {**PATIENT, "disk.stall.timeout.ms": 4000}, start=False))
            faults = {node_id: stack.enter_context(Faults()) for node_id in cluster.brokers}
            for node_id, broker in cluster.brokers.items():
                broker.environment.update(faults[node_id].environment)
            cluster.start_brokers()
            await_feature_level(cluster, PARTIAL_FAILURES_LEVEL)
            create(cluster, "shared", [1, 2, 3])
            create(cluster, "own", [1])
            for each in faults.values():
                each.begin("syncs-wait")
            with Client(cluster.brokers[1].port) as producer:
                producer.send(produce_request("own", 0, ONE_RECORD, timeout_ms=600_000))
                wait_until(lambda: gauge(cluster.brokers[1], "braid_disk_stall_seconds") >= 5, "a stall above the timeout", poll_seconds=0.3)
                self.assertEqual(cluster.lease_holders().count(1), 1)
                for node_id in (2, 3):
                    faults[node_id].end("syncs-wait")
                wait_until(lambda: live_brokers(cluster.brokers[2]) == [2, 3], "broker 1 to withdraw")


class Restarts(unittest.TestCase):
    def test_a_broker_that_writes_depend_on_is_not_safe_to_restart_and_waits_for_its_replacement(self):
        def check(broker, *options):
            done = run("health", "--safe-to-restart", "--address", f"127.0.0.1:{broker.http_port}", *options)
            return done.returncode, done.stdout

        with Cluster(3, {**PATIENT, "replica.lag.time.max.ms": 3000, "stop.drain.max.ms": 600_000}) as cluster:
            leader, needed, lagging = cluster.brokers.values()
            create(cluster, "t", [1, 2, 3])
            create(cluster, "alone", [2])
            self.assertEqual(check(needed, "--wait"), (0, "safe to restart\n"))
            lagging.pause()
            write(leader, "t")
            await_isr(needed, "t", [1, 2])
            code, output = check(needed, "--format", "json")
            self.assertEqual((code, json.loads(output)["safe_to_restart"], needed.readiness()), (10, False, []))
            self.assertIn("too few in-sync replicas", output)

            needed.signal()
            wait_until(lambda: "the broker is stopping" in needed.readiness(), "the shutdown to begin")
            self.assertEqual([calls.produce(leader.port, {"t": ONE_RECORD})[0].error for _ in range(20)], [0] * 20)
            self.assertTrue(needed.running)
            lagging.resume()
            self.assertEqual(needed.wait(), 0)
            await_isr(leader, "t", [1, 3])


class Overload(unittest.TestCase):
    @contextlib.contextmanager
    def flooding(self, broker, topic):
        """Sends acks=1 writes as fast as the broker reads them."""
        def flood(client):
            with contextlib.suppress(OSError):
                while True:
                    client.socket.sendall(produce_request(topic, 0, LARGE, acks=1))

        with contextlib.ExitStack() as stack:
            pool = stack.enter_context(ThreadPoolExecutor(FLOOD_CONNECTIONS))
            for _ in range(FLOOD_CONNECTIONS):
                client = stack.enter_context(Client(broker.port))
                stack.callback(client.socket.shutdown, socket.SHUT_RDWR)
                pool.submit(flood, client)
            yield

    @on_both_layouts
    def test_a_write_buffer_that_producers_have_filled_still_takes_a_replicated_batch(self, layout):
        """No write ends, so replication cannot get its space by winning a race with the producers."""
        own = {"commitlog.tail.bytes": MIB, "disk.stall.timeout.ms": 600_000}
        with cluster_with_faults({"storage.layout": layout}, own) as (cluster, faults):
            slow, other = cluster.brokers[1], cluster.brokers[2]
            create(cluster, "own", [1])
            create(cluster, "followed", [2, 1, 3])
            faults.begin("write-milliseconds", 600_000)
            with self.flooding(slow, "own"):
                wait_until(lambda: gauge(slow, "braid_produce_waiting_for_room") >= FLOOD_CONNECTIONS, "a full write buffer")
                self.assertEqual(calls.produce(other.port, {"followed": LARGE}, acks=1)[0].error, 0)
                wait_until(lambda: gauge(slow, BYTES_IN) >= len(LARGE), "the follower to append the batch")

    @on_both_layouts
    def test_producers_and_replication_share_the_write_buffer_of_a_slow_disk(self, layout):
        own = {"commitlog.tail.bytes": MIB, "disk.stall.timeout.ms": 600_000}
        with cluster_with_faults({"storage.layout": layout}, own) as (cluster, faults):
            slow, other = cluster.brokers[1], cluster.brokers[2]
            create(cluster, "own", [1])
            create(cluster, "followed", [2, 1, 3])
            faults.begin("syncs-wait")
            with self.flooding(slow, "own"):
                wait_until(lambda: gauge(slow, "braid_produce_waiting_for_room") >= FLOOD_CONNECTIONS, "a full write buffer")
                faults.begin("write-milliseconds", 300)
                faults.end("syncs-wait")
                self.assertEqual([calls.produce(other.port, {"followed": LARGE})[0].error for _ in range(2)], [0, 0])
            faults.end("write-milliseconds")
            write(slow, "own")

            faults.begin("syncs-wait")
            backlog = [calls.produce(other.port, {"followed": LARGE}, acks=1)[0].offset for _ in range(48)]
            faults.begin("write-milliseconds", 300)
            faults.end("syncs-wait")
            write(slow, "own", LARGE)
            self.assertLess(calls.list_offset(other.port, "followed")[1], backlog[-1], "the producer did not wait for all replication")


class Isolation(unittest.TestCase):
    def test_a_leader_that_reaches_no_follower_resigns(self):
        settings = {**PATIENT, "broker.session.timeout.ms": 4000}
        with Cluster(3, settings, {2: {"storage.layout": "partition"}}, partitionable=True) as cluster:
            isolated, good = cluster.brokers[1], cluster.brokers[2]
            create_in_all_modes(cluster)
            create(cluster, "alone", [1])
            cluster.partition([1], [2, 3])
            for topic in ("led-sync", "led-majority", *(f"followed-{mode}" for mode in MODES)):
                await_isr(good, topic, [2, 3])
                write_to_leader(cluster, topic)
            for topic in ("led-async", "alone"):
                write(isolated, topic)
            wait_until(lambda: "no other broker is reachable" in isolated.readiness(), "the isolation to be reported")
            wait_until(lambda: [gauge(broker, "braid_replication_unreachable_brokers") for broker in (isolated, good)] == [2, 1], "the gauges")
            isolated.logged("brokers hold a lease but are unreachable")

            cluster.heal()
            await_return(cluster)

    def test_the_log_says_when_an_unreachable_broker_is_fenced(self):
        with Cluster(3, {**PATIENT, "broker.session.timeout.ms": 4000}, partitionable=True) as cluster:
            good = cluster.brokers[2]
            create_in_all_modes(cluster)
            cluster.partition([1], [2, 3])
            good.logged("brokers hold a lease but are unreachable")
            cluster.partition([1], [ETCD])
            good.logged("an unreachable broker has been fenced broker=1")

    def test_a_leader_without_etcd_learns_from_its_peers_that_it_was_replaced(self):
        with Cluster(3, {**PATIENT, "broker.session.timeout.ms": 4000}, partitionable=True) as cluster, ThreadPoolExecutor() as pool:
            old = cluster.brokers[1]
            await_feature_level(cluster, PARTIAL_FAILURES_LEVEL)
            create_in_all_modes(cluster)
            waiting = pool.submit(calls.fetch, old.port, "led-sync", 1, wait_ms=600_000)
            with Client(old.port) as idle:
                cluster.partition([1], [ETCD])
                self.assertEqual(waiting.result().error, NOT_LEADER)
                self.assertEqual(idle.until_closed(), b"")
            self.assertIn("the metadata is outdated", old.readiness())
            self.assertEqual(live_brokers(old), [2, 3])
            for mode in MODES:
                self.assertEqual(calls.produce(old.port, {f"led-{mode}": ONE_RECORD}, acks=1)[0].error, NOT_LEADER)
                self.assertEqual(calls.list_offset(old.port, f"led-{mode}")[0], NOT_LEADER)
                self.assertEqual(calls.fetch(old.port, f"followed-{mode}", 1).error, NOT_LEADER)

            cluster.heal()
            await_return(cluster)

    def test_a_leader_without_etcd_and_peers_makes_clients_reconnect_and_still_serves_them(self):
        with Cluster(2, {**PATIENT, "broker.session.timeout.ms": 4000}, partitionable=True) as cluster:
            old = cluster.brokers[1]
            wait_until(lambda: len(live_brokers(old)) == 2, "both brokers")
            self.assertEqual(calls.create_topic(old.port, "t", [1, 2], {}), 0)
            write(old, "t")
            with Client(old.port) as idle:
                cluster.isolate(1)
                self.assertEqual(calls.produce(old.port, {"t": ONE_RECORD}, timeout_ms=600_000)[0].error, NOT_ENOUGH_REPLICAS_AFTER_APPEND)
                self.assertEqual(idle.until_closed(), b"")
            self.assertIn("neither etcd nor the other brokers are reachable", old.readiness())
            self.assertEqual(calls.fetch(old.port, "t", 0)[:2], (0, 1))
            self.assertEqual(calls.produce(old.port, {"t": ONE_RECORD}, acks=1)[0].error, 0)


if __name__ == "__main__":
    unittest.main()
