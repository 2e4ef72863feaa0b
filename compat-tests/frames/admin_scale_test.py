"""Admin APIs serve many topics in one request: 7,000 by default, 100,000 with BRAID_FULL=1."""

import os
import struct
import unittest

from harness.admin_calls import TOPIC, array, create_partitions, describe_configs, request, set_config, string, topic_errors
from harness.broker import SANITIZED, Broker
from harness.group_calls import GroupClient
from harness.schema_client import call

NAMES = [f"t{number:06}" for number in range(100_000 if os.environ.get("BRAID_FULL") else 7_000)]
TIMEOUT = struct.pack(">i", 600_000)
ZERO = bytes(4)
UNKNOWN_TOPIC = 3


def each_topic(fields=b""):
    return array(string(name) + fields for name in NAMES)


def each_topic_flexible(fields):
    count = len(NAMES) + 1
    varint = bytes([count & 0x7F | 0x80, count >> 7 & 0x7F | 0x80, count >> 14])
    return varint + b"".join(bytes([len(name) + 1]) + name.encode() + fields + b"\0" for name in NAMES)


class LongNames(unittest.TestCase):
    def test_a_fetch_cannot_multiply_a_long_topic_name_by_its_partitions(self):
        def fetch(broker, count):
            topic = {"topic": "x" * 30_000, "partitions": [{"partition": index} for index in range(count)]}
            return call(broker.port, "fetch", 10, {"topics": [topic]})["responses"][0]["partitions"]

        for loops in (1, 3):
            with Broker({"loop.threads": loops}) as broker:
                self.assertEqual([each["error_code"] for each in fetch(broker, 2)], [UNKNOWN_TOPIC] * 2)
                for _ in range(loops):
                    self.assertRaisesRegex(AssertionError, "closed", fetch, broker, 5000)


class ManyTopics(unittest.TestCase):
    def test_every_admin_api_answers_for_every_topic(self):
        with Broker() as broker, GroupClient(broker.port) as client:
            client.socket.settimeout(600)
            created = client.round_trip(request(19, 5, b"\0" + each_topic_flexible(struct.pack(">ihbb", 1, 1, 1, 1)) + TIMEOUT + b"\0\0"))
            self.assertEqual(created.count(b"cleanup.policy"), len(NAMES), "every topic's configuration is echoed")
            client.round_trip(set_config(TOPIC, "max.message.bytes", {name: "9" + name[1:] for name in NAMES}))
            self.check_describe_configs(broker, client)
            client.find_coordinator("g")
            self.check_partition_requests(client)
            self.assertEqual(topic_errors(client.round_trip(create_partitions(dict.fromkeys(NAMES, 2)))), [0] * len(NAMES))
            self.assertTrue(client.round_trip(request(20, 1, each_topic() + TIMEOUT)).endswith(each_topic(b"\0\0")))

    def check_describe_configs(self, broker, client):
        first = client.round_trip(describe_configs(TOPIC, NAMES[:1]))[12:]
        self.assertIn(string("9000000"), first)
        before = broker.resident_bytes()
        client.send(describe_configs(TOPIC, NAMES))
        size, _, _, count = struct.unpack(">iiii", client.receive_exactly(16))
        self.assertEqual((size, count), (12 + len(first) * len(NAMES), len(NAMES)))
        if not SANITIZED:
            self.assertLess(broker.resident_bytes() - before, size / 2, "the defaults are in memory once")
        for name in NAMES:
            expected = first.replace(string(NAMES[0]), string(name)).replace(string("9000000"), string("9" + name[1:]))
            self.assertEqual(client.receive_exactly(len(first)), expected)

    def check_partition_requests(self, client):
        """Each request is about partition 0 of every topic, and each topic's result must begin with the given bytes."""
        partition = array([ZERO])
        success = partition + b"\0\0"
        offset = struct.pack(">q", 5)
        commit = string("g") + struct.pack(">ihq", -1, 0, -1) + each_topic(partition + offset + string(""))
        for api, sent, result in (
                ("Metadata", request(3, 1, each_topic()), b"\0" + array([b"\0\0" + ZERO])),
                ("ListOffsets", request(2, 1, struct.pack(">i", -1) + each_topic(partition + struct.pack(">q", -1))), success),
                ("OffsetCommit", request(8, 2, commit), success),
                ("OffsetFetch", request(9, 2, string("g") + struct.pack(">i", -1)), partition + offset),
                ("OffsetDelete", request(47, 0, string("g") + each_topic(partition)), success),
                ("DeleteRecords", request(21, 0, each_topic(partition + bytes(8)) + TIMEOUT), partition + bytes(10)),
                ("AlterReplicaLogDirs", request(34, 1, array([string("/none") + each_topic(partition)])), partition + struct.pack(">h", 57)),
                ("DescribeLogDirs", request(35, 1, each_topic(partition)), partition),
                ("ElectLeaders", request(43, 0, each_topic(partition) + TIMEOUT), partition + struct.pack(">h", 84)),
                ("AlterPartitionReassignments", request(45, 0, b"\0" + TIMEOUT + each_topic_flexible(b"\2" + ZERO + b"\2\0\0\0\1\0") + b"\0"),
                 b"\2" + bytes(6)),
                ("DescribeProducers", request(61, 0, b"\0" + each_topic_flexible(b"\2" + ZERO) + b"\0"), b"\2" + bytes(6)),
                ("ListConfigResources", request(74, 1, b"\0\2\2\0"), b"\2")):
            response, at = client.round_trip(sent), 0
            for name in NAMES:
                at = response.find(name.encode() + result, at)
                self.assertGreater(at, 0, (api, name))


if __name__ == "__main__":
    unittest.main()
