"""One client cannot harm the others: not by multiplying a small request, by invalid text, or by abandoning a connection."""

import contextlib
import resource
import signal
import struct
import unittest

from harness.admin_calls import BROKER, array, create_partitions, create_topics, describe_configs, request, string, topic_errors
from harness.broker import SANITIZED, Broker
from harness.group_calls import GroupClient, refusal
from harness.http_pages import get
from harness.records_on_the_wire import create_topic, delete_topic, fetch_request
from harness.server_process import reserve_port
from harness.wire import Client, api_versions

INVALID_COMMIT_OFFSET_SIZE, POLICY_VIOLATION = 28, 44
MIB = 1 << 20
LONG_POLL = fetch_request("t", 0, wait_ms=3_600_000, bytes_min=1)


class DataLimitedBroker(Broker):
    def __init__(self) -> None:
        super().__init__({"listeners": f"PLAINTEXT://127.0.0.1:{reserve_port()}"})

    def command(self) -> list[str]:
        return ["prlimit", f"--data={128 * MIB}", *super().command()]


class PartitionLimits(unittest.TestCase):
    def test_a_request_for_millions_of_partitions_is_refused_whole(self):
        names = [f"t{number}" for number in range(30)]
        with Broker() as broker, Client(broker.port) as client:
            self.assertEqual(topic_errors(client.round_trip(create_topics(dict.fromkeys(names, 100_000)))), [POLICY_VIOLATION] * 30)
            self.assertEqual(topic_errors(client.round_trip(create_topics(dict.fromkeys(names, 1)))), [0] * 30)
            self.assertEqual(topic_errors(client.round_trip(create_partitions(dict.fromkeys(names, 100_000)))), [POLICY_VIOLATION] * 30)

    def test_no_api_takes_the_broker_above_its_limit(self):
        with Broker({"max.broker.partitions": "10"}) as broker, GroupClient(broker.port) as client:
            self.assertEqual(topic_errors(client.round_trip(create_topics({"a": 6, "b": 6, "c": 4}))), [0, POLICY_VIOLATION, 0])
            self.assertEqual(topic_errors(client.round_trip(create_partitions({"a": 7}))), [POLICY_VIOLATION])
            self.assertIn(b"\0\3" + string("auto"), client.round_trip(request(3, 1, array([string("auto")]))))
            broker.logged("above max.broker.partitions")
            delete_topic(client, "c")
            self.assertEqual(topic_errors(client.round_trip(create_partitions({"a": 10}))), [0])
            client.find_coordinator("groups still work")

    @unittest.skipIf(SANITIZED, "sanitizers need unlimited address space")
    def test_the_default_limit_follows_the_memory_limit(self):
        with Broker() as broker, Client(broker.port) as client:
            resource.prlimit(broker.process.pid, resource.RLIMIT_DATA, (384 * MIB, 384 * MIB))
            self.assertIn(b"limit of 98304 partitions", client.round_trip(create_topics({"t": 100_000})))

    @unittest.skipIf(SANITIZED, "sanitizers need unlimited address space")
    def test_a_small_memory_limit_refuses_topics_and_opens_a_directory_with_more(self):
        def create(first, count):
            with Client(broker.port) as client:
                return topic_errors(client.round_trip(create_topics({f"t{number}": 1 for number in range(first, first + count)})))

        def restart(**settings):
            broker.stop()
            broker.process.stdout.close()
            broker.settings.update(settings)
            broker.start()

        admitted = 128 * MIB // (3 * 4096)
        with DataLimitedBroker() as broker:
            errors = [error for first in range(0, 12_000, 1000) for error in create(first, 1000)]
            self.assertEqual(errors, [0] * admitted + [POLICY_VIOLATION] * (12_000 - admitted))
            restart(**{"max.broker.partitions": 12_000})
            self.assertNotIn("the topics need", broker.log())
            self.assertEqual(create(admitted, 12_001 - admitted), [0] * (12_000 - admitted) + [POLICY_VIOLATION])
            restart(**{"max.broker.partitions": 0})
            broker.logged("the topics need a memory limit of 141 MiB, but it is 128 MiB")
            with Client(broker.port) as client:
                delete_topic(client, "t0")
            self.assertEqual(create(0, 1), [POLICY_VIOLATION])

    @unittest.skipIf(SANITIZED, "sanitizers need unlimited address space")
    def test_running_out_of_memory_is_reported(self):
        with Broker({"max.broker.partitions": "200000"}) as broker, Client(broker.port) as client:
            resource.prlimit(broker.process.pid, resource.RLIMIT_AS, (MIB, MIB))
            with contextlib.suppress(ConnectionError):  # any allocation ends the broker, so it may be gone already
                client.send(create_topics({"a": 100_000, "b": 100_000}))
            status = broker.wait()
            # glibc aborts by itself if it is the first to lack memory, which happens when a thread first uses a thread_local object.
            self.assertEqual(status, -signal.SIGABRT if "Fatal glibc error" in broker.log() else 1, broker.log())
            self.assertIn("out of memory", broker.log())


class MultipliedResponses(unittest.TestCase):
    def test_repeating_a_name_closes_only_that_connection(self):
        with Broker({"group.initial.rebalance.delay.ms": "0"}) as broker, GroupClient(broker.port) as member:
            create_topic(broker.port, "t", 1)
            member.find_coordinator("g")
            member_id, generation, _ = member.join("g", "", 600_000, 600_000)
            member.sync("g", generation, member_id, {member_id: bytes(MIB)})
            member.commit("g", "t", {0: 1}, generation, member_id, metadata="m" * 4000)
            for api, sent in (("DescribeGroups", request(15, 0, array([string("g")] * 300))),
                              ("OffsetFetch", request(9, 1, string("g") + array([string("t") + array([bytes(4)] * 20_000)]))),
                              ("DescribeConfigs", describe_configs(BROKER, ["1"] * 60_000))):
                with self.subTest(api), Client(broker.port) as client:
                    client.send(sent)
                    self.assertEqual(client.socket.recv(1), b"")
                    self.assertIn("exceeds the per-request limit", broker.logged(api)[0])
                    member.heartbeat("g", generation, member_id)

    def test_a_long_group_id_is_not_copied_for_every_partition(self):
        group, count = "g" * 32_000, 10_000
        with Broker() as broker, GroupClient(broker.port) as client:
            create_topic(broker.port, "t", count)
            client.find_coordinator(group)
            before = broker.resident_bytes()
            self.assertEqual(refusal(client.commit, group, "t", dict.fromkeys(range(count), 1)), INVALID_COMMIT_OFFSET_SIZE)
            client.commit(group, "t", {0: 1})
            client.round_trip(request(47, 0, string(group) + array([string("t") + array([bytes(4)] * count)])))
            self.assertEqual(client.committed(group, "t", [0]), {0: -1})
            if not SANITIZED:
                self.assertLess(broker.peak_resident_bytes() - before, 100 * MIB)


class InvalidText(unittest.TestCase):
    def test_a_group_id_that_is_not_utf8_is_replaced_everywhere(self):
        with Broker({"http.listener": "127.0.0.1:0"}) as broker, GroupClient(broker.port) as client:
            create_topic(broker.port, "t", 1)
            client.find_coordinator("g")
            offsets = array([string("t") + array([struct.pack(">iq", 0, 5) + string("")])])
            for group in ("caf\udce9", "caf\udce8"):
                client.round_trip(request(8, 2, string(group) + struct.pack(">ihq", -1, 0, -1) + offsets))
            self.assertEqual(client.round_trip(request(16, 0, b""))[6:], array([string("caf\ufffd") + string("")]))
            self.assertEqual(get(broker, "/metrics")[1].count('kafka_consumergroup_members{consumergroup="caf\ufffd"}'), 1)
            self.assertEqual(client.committed("caf\ufffd", "t", [0]), {0: 5})


class ParkedRequests(unittest.TestCase):
    def test_the_idle_timeout_applies_to_a_fetch_and_a_join(self):
        with Broker({"connections.max.idle.ms": "3000", "group.initial.rebalance.delay.ms": "600000"}) as broker:
            create_topic(broker.port, "t", 1)
            with Client(broker.port) as consumer, GroupClient(broker.port) as member:
                consumer.send(LONG_POLL)
                member.find_coordinator("g")
                member.send_join("g", "", 600_000, 600_000, instance="static")
                self.assertEqual((consumer.until_closed(), member.until_closed()), (b"", b""))

    def test_a_client_that_leaves_frees_its_connection_although_reading_is_paused(self):
        with Broker({"max.connections": "1"}) as broker:
            create_topic(broker.port, "t", 1)
            with Client(broker.port) as leaver:
                leaver.send(LONG_POLL + api_versions())
            with Client(broker.port) as client:
                self.assertEqual(client.exchange(api_versions())[1], 0)


if __name__ == "__main__":
    unittest.main()
