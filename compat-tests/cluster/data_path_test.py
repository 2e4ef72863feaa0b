"""Replication as clients see it, request by request. Brokers 1 and 3 use the commitlog layout and broker 2 the partition layout, and the
tests of storage run in both directions. Leases are long, so a paused broker stays in the ISR, while a killed one is detected by its peers."""

import contextlib
import struct
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from braid_compat.strict import odd_batches
from harness import partition_calls as calls
from harness.admin_calls import set_config
from harness.broker import LOOPS, eventually, run
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.records_on_the_wire import record_batch
from harness.schema_client import call
from harness.system_calls import traced
from harness.tagged_batches import Row, decode, encode
from harness.wire import Client, frame, header

CORRUPT_MESSAGE, NOT_LEADER, TIMED_OUT, NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND, OUT_OF_ORDER_SEQUENCE = 2, 6, 7, 19, 20, 45
BROKER = 4
OPEN_STREAM = 10_000
BOTH_DIRECTIONS = ((1, 2), (2, 1))
COMPACTED = {"cleanup.policy": "compact", "segment.ms": 1, "min.cleanable.dirty.ratio": 0}
SETTINGS = {
    "broker.session.timeout.ms": "60000", "replica.lag.time.max.ms": "120000", "log.retention.ms": "-1", "log.cleaner.backoff.ms": "50",
    "log.initial.task.delay.ms": "0", "log.retention.check.interval.ms": "50",
    "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
}


def overwrite(folder, old, new):
    for path in folder.rglob("0*"):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError), path.open("r+b") as file:
            if (position := file.read().find(old)) >= 0:
                file.seek(position)
                file.write(new)


def batch(*keys, value=b"value"):
    return encode([Row(key, {"tag": key[0]}, value=value) for key in keys])


class DataPath(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        own = {node: {"broker.rack": f"rack{node}", "storage.layout": "partition" if node == 2 else "commitlog"} for node in (1, 2, 3)}
        cls.cluster = cls.enterClassContext(Cluster(brokers=3, settings=SETTINGS, broker_settings=own))
        cls.port = {node: broker.port for node, broker in cls.cluster.brokers.items()}

    @classmethod
    def tearDownClass(cls):
        """What truncations, resets and gaps have left on disk is valid."""
        for broker in cls.cluster.brokers.values():
            assert broker.stop() == 0, broker.log()
            verified = run("inspect", "verify", str(broker.directory))
            assert verified.returncode == 0, verified.stdout + verified.stderr

    def run(self, result=None):
        known = len(result.failures + result.errors)
        super().run(result)
        if len(result.failures + result.errors) > known:
            for node, broker in self.cluster.brokers.items():
                print(f"--- broker {node}", *broker.log().splitlines()[-12:], sep="\n", flush=True)

    @contextlib.contextmanager
    def killed(self, node):
        self.cluster.brokers[node].kill()
        try:
            yield self.cluster.brokers[node]
        finally:
            self.cluster.brokers[node].start()

    @contextlib.contextmanager
    def paused(self, node):
        self.cluster.brokers[node].pause()
        try:
            yield
        finally:
            self.cluster.brokers[node].resume()

    def create(self, topic, replicas, configs=None):
        self.assertEqual(calls.create_topic(self.port[1], topic, replicas, configs or {}), 0)
        for port in self.port.values():
            eventually(lambda port=port: calls.leadership(port, topic).leader > 0, f"every broker knows {topic}")
        return topic

    def configure(self, node, kind, name, key, value):
        with Client(self.port[node]) as client:
            client.send(set_config(kind, key, {name: str(value)}))
            self.assertEqual(client.receive_frame()[12:14], bytes(2))

    def await_state(self, topic, leader, isr):
        def reached():
            state = calls.leadership(self.port[leader], topic)
            return (state.leader, state.isr) == (leader, isr)
        eventually(reached, f"{topic} has leader {leader} and ISR {isr}")

    def produce(self, node, topic, data, **options):
        return calls.produce(self.port[node], {topic: data}, **options)[0][:2]

    def records(self, node, topic, offset=0):
        found = {}
        while data := calls.fetch(self.port[node], topic, offset).records:
            for each in decode(data):
                found.update((at, key.decode()) for at, key in each.keys if at >= offset)
                offset = each.end
        return found

    def await_records(self, node, topic, expected, offset=0):
        eventually(lambda: self.records(node, topic, offset) == expected, f"broker {node} serves {expected} of {topic}")

    def test_only_the_leader_answers_and_the_others_name_it(self):
        topic = self.create("routing", [1, 2])
        self.assertEqual(self.produce(1, topic, record_batch(producer=5, sequence=0)), (0, 0))
        hint = (1, self.port[1])
        for port in (self.port[2], self.port[3]):
            self.assertEqual(calls.produce(port, {topic: batch("a")}), [(NOT_LEADER, -1, hint)])
            self.assertEqual(calls.fetch(port, topic, 9), (NOT_LEADER, -1, -1, -1, b"", hint))
            self.assertEqual(calls.list_offset(port, topic)[0], NOT_LEADER)
            self.assertEqual(calls.epoch_end(port, topic, 0)[0], NOT_LEADER)
            self.assertEqual(calls.delete_records(port, topic, 0)[0], NOT_LEADER)
        self.assertEqual([calls.count_producers(port, topic) for port in self.port.values()], [(0, 1), (0, 1), (NOT_LEADER, 0)])

    @unittest.skipIf(LOOPS == "1", "the lane's loop is the only one")
    def test_replicated_bytes_pass_through_no_socket_call_of_a_lane(self):
        topic = self.create("off-lane", [1, 3])
        data = batch("a", value=bytes(300_000))
        self.assertEqual(self.produce(1, topic, batch("first")), (0, 0))
        leader, follower = (self.cluster.brokers[node].process.pid for node in (1, 3))
        with traced(leader, "sendto,sendmsg") as sent, traced(follower, "recvfrom,recvmsg") as received:
            self.assertEqual([self.produce(1, topic, data) for _ in range(4)], [(0, offset) for offset in range(1, 5)])
        self.assertLess(sum(each.result for each in sent + received), len(data))
        self.await_records(3, topic, {0: "first", 1: "a", 2: "a", 3: "a", 4: "a"})

    def test_a_consumer_is_sent_to_the_in_sync_follower_in_its_rack(self):
        topic = self.create("racks", [1, 2])
        self.produce(1, topic, batch("a", value=bytes(900_000)))
        answers = [calls.fetch(self.port[1], topic, 0, f"rack{node}") for node in (1, 2, 3)]
        self.assertEqual([(each.preferred_replica, bool(each.records)) for each in answers], [(-1, True), (2, False), (-1, True)])
        self.assertEqual(calls.fetch(self.port[2], topic, 0, "rack2", wait_ms=30_000).records, answers[0].records)
        with self.killed(2):
            self.await_state(topic, 1, [1])
            self.assertEqual(calls.fetch(self.port[1], topic, 0, "rack2").records, answers[0].records)

    def test_a_paused_follower_delays_only_sync_and_its_duplicates(self):
        topics = [self.create(mode, [1, 2, 3], {"replication.mode": mode}) for mode in ("sync", "async", "majority")]
        first = record_batch(producer=5, sequence=0)
        with self.paused(3):
            self.assertEqual([self.produce(1, topic, first) for topic in topics[1:]], [(0, 0), (0, 0)])
            for _ in ("original", "duplicate"):
                results = calls.produce(self.port[1], dict.fromkeys(topics, first), timeout_ms=100)
                self.assertEqual([each.error for each in results], [TIMED_OUT, 0, 0])
            self.assertEqual(self.produce(1, "sync", batch("a"), acks=1), (0, 1))
            self.assertEqual([calls.fetch(self.port[1], topic, 0).high_watermark for topic in topics], [0, 0, 1])
            self.assertEqual(calls.delete_records(self.port[1], "majority", 1, timeout_ms=100)[0], TIMED_OUT)
        self.assertEqual(self.produce(1, "sync", first), (0, 0))

    def test_below_min_insync_replicas_the_high_watermark_stands_still_also_over_a_restart(self):
        topic = self.create("minimum", [1, 2], {"min.insync.replicas": 2})
        self.produce(1, topic, batch("a"))
        self.cluster.brokers[2].pause()
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(self.produce, 1, topic, batch("b"))
            eventually(lambda: calls.epoch_end(self.port[1], topic, 0) == (0, 2), "the leader has appended")
            with self.killed(2):
                self.assertEqual(waiting.result()[0], NOT_ENOUGH_REPLICAS_AFTER_APPEND)
                self.assertEqual(self.produce(1, topic, batch("x"))[0], NOT_ENOUGH_REPLICAS)
                self.assertEqual(self.produce(1, topic, batch("c"), acks=1), (0, 2))
                self.cluster.brokers[1].stop()
                self.cluster.brokers[1].start()
                self.await_state(topic, 1, [1])
                self.await_records(1, topic, {0: "a"})
        self.await_records(2, topic, {0: "a", 1: "b", 2: "c"})

    def test_an_async_follower_serves_reads_only_until_the_leader_returns(self):
        topic = self.create("read-only", [1, 2], {"replication.mode": "async"})
        self.produce(1, topic, batch("a"))
        self.await_records(2, topic, {0: "a"})
        with self.killed(1):
            eventually(lambda: calls.list_offset(self.port[2], topic)[:2] == (0, 1), "broker 2 leads")
            self.assertEqual(self.records(2, topic), {0: "a"})
            self.assertEqual(self.produce(2, topic, batch("x"), acks=1)[0], NOT_LEADER)
            produce = ("produce", 10, {"acks": 1, "topic_data": [{"name": topic, "partition_data": [{"records": batch("x")}]}]})
            list_offsets = ("list_offsets", 6, {"replica_id": -1, "topics": []})
            for software, requests, leader in [("librdkafka", [], 2), ("librdkafka", [produce], -1), ("librdkafka", [list_offsets, produce], 2),
                                               ("kgo", [produce], 2)]:
                with Client(self.port[2]) as client:
                    for request in [("api_versions", 4, {"client_software_name": software, "client_software_version": "1"}), *requests]:
                        call(client, *request)
                    described = call(client, "metadata", 12, {"topics": [{"name": topic}]})["topics"][0]["partitions"][0]
                    self.assertEqual(described["leader_id"], leader, "only a connection that does nothing but produce gets no leader")
        eventually(lambda: self.produce(1, topic, batch("b")) == (0, 1), "broker 1 accepts writes again")
        self.await_records(2, topic, {0: "a", 1: "b"})

    def test_an_empty_disk_gets_compacted_logs_log_starts_and_producers_and_can_lead(self):
        for leader, follower in BOTH_DIRECTIONS:
            compacted = self.create(f"compacted{leader}", [leader, follower], COMPACTED)
            trimmed = self.create(f"trimmed{leader}", [leader, follower])
            for key in "abbbcccac":
                self.produce(leader, compacted, batch(key))
            deleted, straddling = record_batch(2, producer=5, sequence=0), record_batch(3, producer=6, sequence=0)
            self.produce(leader, trimmed, deleted)
            self.produce(leader, trimmed, straddling)
            self.assertEqual(calls.delete_records(self.port[leader], trimmed, 3), (0, 3))
            self.assertEqual(calls.fetch(self.port[follower], trimmed, 3).start, 3)
            for node in (leader, follower):
                self.await_records(node, compacted, {3: "b", 7: "a", 8: "c"})
            with self.killed(follower) as broker:
                self.await_state(trimmed, leader, [leader])
                broker.wipe()
            for topic in (compacted, trimmed):
                self.await_state(topic, leader, [1, 2])
            with self.killed(leader):
                self.await_state(trimmed, follower, [follower])
                self.await_records(follower, compacted, {3: "b", 7: "a", 8: "c"})
                self.assertEqual(calls.list_offset(self.port[follower], trimmed, calls.EARLIEST), (0, 3, 0))
                self.assertEqual([self.produce(follower, trimmed, each) for each in (deleted, straddling)], [(0, 0), (0, 2)])
                self.assertEqual(self.produce(follower, trimmed, record_batch(producer=5, sequence=3))[0], OUT_OF_ORDER_SEQUENCE)

    def test_a_moved_compacted_topic_shows_no_gap_batch_beside_an_emptied_batch(self):
        """kafka-go panics at two adjacent batches without records."""
        for old, new in BOTH_DIRECTIONS:
            topic = self.create(f"moved{old}", [old], COMPACTED)
            repeated = [odd_batches.batch(odd_batches.record(0, b"\2b"), 1, producer=5, epoch=0, sequence=sequence) for sequence in range(2)]
            for data in (batch("a"), *repeated, batch("b"), batch("c")):
                self.assertEqual(self.produce(old, topic, data)[0], 0)
            self.await_records(old, topic, {0: "a", 3: "b", 4: "c"})
            self.assertEqual(Admin(self.port[old]).reassign(topic, [new]), 0)
            self.await_state(topic, new, [new])
            self.await_records(new, topic, {0: "a", 3: "b", 4: "c"})
            for offset, expected in ((0, [0, 2, 3, 4]), (1, [2, 3, 4])):
                self.assertEqual([each.base for each in decode(calls.fetch(self.port[new], topic, offset).records)], expected)

    def test_a_fetch_like_kafka_gos_gets_a_gap_at_the_end_only_after_its_wait(self):
        """kafka-go returns to offset 1 if it gets that response earlier."""
        topic = self.create("ends-with-gap", [1], {**COMPACTED, "delete.retention.ms": 0})
        for data in (batch("a"), odd_batches.batch(odd_batches.record(0, value=b"\1"), 1)):
            self.assertEqual(self.produce(1, topic, data)[0], 0)
        self.await_records(1, topic, {0: "a"})
        topics = [{"topic": topic, "partitions": [{"fetch_offset": 1, "partition_max_bytes": 1 << 20}]}]
        for version, wait_ms, least_seconds in ((10, 300, 0.3), (11, 600_000, 0)):
            began = time.monotonic()
            response = call(self.port[1], "fetch", version, {"max_wait_ms": wait_ms, "min_bytes": 1, "topics": topics})
            self.assertGreater(time.monotonic() - began, least_seconds)
            self.assertEqual([(each.end, each.keys) for each in decode(response["responses"][0]["partitions"][0]["records"])], [(2, [])])

    def test_an_unclean_election_truncates_relocated_records_and_their_tag_queues(self):
        for old, new in BOTH_DIRECTIONS:
            topic = self.create(f"unclean{old}", [old, new], {**COMPACTED, "unclean.leader.election.enable": "true", "tag.header": "tag"})
            view = self.create(f"view{old}", [], {"view.source": topic, "view.tags": "r"})
            self.produce(old, topic, batch("red0"))
            self.cluster.brokers[new].kill()
            for key in ("blue1", "red2", "red2"):
                self.assertEqual(self.produce(old, topic, batch(key))[0], 0)
            self.await_records(old, view, {0: "red0", 3: "red2"})
            self.cluster.brokers[old].stop()
            self.cluster.brokers[new].start()
            eventually(lambda new=new, topic=topic: self.produce(new, topic, batch("red4", "blue5", "blue6")) == (0, 1), "an unclean election")
            self.cluster.brokers[old].start()
            for node in (old, new):
                self.await_records(node, topic, {0: "red0", 1: "red4", 2: "blue5", 3: "blue6"})
                self.await_records(node, view, {0: "red0", 1: "red4"})

    def test_followers_take_the_log_start_of_the_leaders_retention(self):
        topic = self.create("expiring", [1, 2, 3], {"retention.ms": 1, "segment.ms": 1})
        self.produce(1, topic, batch("a", "b"))
        eventually(lambda: [calls.fetch(port, topic, 2).start for port in self.port.values()] == [2, 2, 2], "every replica has expired them")

    def test_a_follower_that_is_catching_up_deletes_what_the_leader_has_deleted(self):
        topic = self.create("lagging", [1, 2], {"follower.replication.throttled.replicas": "0:2"})
        megabyte = batch("a", value=bytes(1_000_000))
        for _ in range(8):
            self.produce(1, topic, megabyte)
        self.configure(2, BROKER, "2", "follower.replication.throttled.rate", 1)
        with self.killed(2):
            for _ in range(12):
                self.produce(1, topic, batch("b", value=bytes(200_000)))
            self.assertEqual(calls.delete_records(self.port[1], topic, 4), (0, 4))
        follower = Admin(self.port[2])
        eventually(lambda: follower.stored(topic)[0]["partition_size"] < 7_000_000, "the follower has the log start of the session's beginning")
        self.assertEqual(calls.delete_records(self.port[1], topic, 8), (0, 8))
        eventually(lambda: follower.stored(topic)[0]["partition_size"] < 3_000_000, "the follower has the later log start")
        self.assertEqual(calls.leadership(self.port[1], topic).isr, [1])
        self.configure(2, BROKER, "2", "follower.replication.throttled.rate", 1 << 40)
        self.await_state(topic, 1, [1, 2])

    def test_a_corrupt_batch_is_copied_again(self):
        for damaged, other in BOTH_DIRECTIONS:
            topic = self.create(f"corrupt{damaged}", [other, damaged])
            marker = f"the value in {topic}".encode()
            for each in (batch("a"), batch("b", "c", value=marker), batch("d", value=bytes(10_000))):
                self.produce(other, topic, each)
            broker = self.cluster.brokers[damaged]
            broker.stop()
            overwrite(broker.directory, marker, b"?")
            broker.start()
            self.await_state(topic, other, [1, 2])
            with self.killed(other):  # the damage is found by a leader that has nobody to copy from yet
                self.await_state(topic, damaged, [damaged])
                eventually(lambda port=broker.port, topic=topic: calls.fetch(port, topic, 2).error == CORRUPT_MESSAGE, "the damage is found")
            self.await_records(damaged, topic, {0: "a", 1: "b", 2: "c", 3: "d"})
            broker.logged(f"replaced a replica's log with its new copy topic={topic} ")
            # The replaced entry stays in its CommitLog file, where the verification at the end would find it.
            overwrite(broker.directory / "shard-0/commitlog", b"?" + marker[1:], marker[:1])

    def test_an_invalid_stream_is_closed_and_the_others_go_on(self):
        topic = self.create("undisturbed", [3, 1])
        own_id = call(self.port[3], "metadata", 12, {})["cluster_id"].encode()

        def hello(cluster_id=own_id, version=0, sender=0, receiver=3):
            return frame(struct.pack(f">bhi{len(cluster_id)}siqi", 0, version, len(cluster_id), cluster_id, sender, 0, receiver))

        refused = (hello(b"another"), hello(version=1), hello(receiver=2), hello(sender=1), hello(sender=3), frame(b"\1"), b"GET ")
        for data in (*refused, hello() + frame(b"\xff"), hello() + b"\xff" * 4):
            with self.subTest(data), Client(self.port[3]) as client:
                self.assertEqual(client.round_trip(frame(header(OPEN_STREAM, 0)))[4:], bytes(2))
                client.send(data)
                self.assertEqual(own_id in client.until_closed(), data not in refused)
        self.cluster.brokers[3].logged("belongs to cluster")
        self.assertEqual(self.produce(3, topic, batch("a")), (0, 0))

    def test_each_throttle_limits_the_rate_of_catching_up(self):
        for side, node in (("leader", 1), ("follower", 3)):
            topic = self.create(f"{side}-throttle", [1, 3], {f"{side}.replication.throttled.replicas": f"0:{node}"})
            self.configure(node, BROKER, str(node), f"{side}.replication.throttled.rate", 1000)
            with self.killed(3):
                for _ in range(12):
                    self.produce(1, topic, batch("a", value=bytes(200_000)))
            time.sleep(1)
            self.assertEqual(calls.leadership(self.port[1], topic).isr, [1])
            self.configure(node, BROKER, str(node), f"{side}.replication.throttled.rate", 1 << 40)
            self.await_state(topic, 1, [1, 3])


if __name__ == "__main__":
    unittest.main()
