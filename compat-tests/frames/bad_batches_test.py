"""Batches that break the rules of their format, through a socket: each is refused with its code in every layout of Produce, and nothing of it is
stored. With acks=0 there is no answer: the connection ends.

The other codecs, and every place of a bad record, are 00_produce_test.cc's.
"""

import struct
import unittest

from harness.broker import Broker
from braid_compat.protocol.batch_encoding import varint
from braid_compat.strict.odd_batches import (
    BAD_CODECS,
    INVALID_RECORD,
    INVALID_TIMESTAMP,
    LOG_APPEND_TIME,
    MESSAGE_TOO_LARGE,
    UNKNOWN_CODEC,
    ZSTD,
    bad_batches,
    batch,
    records,
)
from harness.records_on_the_wire import PRODUCE, create_topic, produce
from harness.wire import Client, frame, header, text

METADATA = 3
VERSIONS = (3, 7, 8, 9, 13)  # the first; with zstd; with errors of records; flexible; with topic ids


def unsigned_varint(number):
    out = bytearray()
    while number >= 0x80:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes(out) + bytes([number])


def produce_request(version, topic, topic_id, data, acks=-1):
    """One partition's records, or null."""
    size = -1 if data is None else len(data)
    if version < 9:
        body = text(None) + struct.pack(">hii", acks, 30_000, 1) + text(topic) + struct.pack(">iii", 1, 0, size) + (data or b"")
        return frame(header(PRODUCE, version) + body)
    name = topic_id if version >= 13 else unsigned_varint(len(topic) + 1) + topic.encode()
    body = b"\0" + struct.pack(">hi", acks, 30_000) + b"\x02" + name + b"\x02" + struct.pack(">i", 0) + unsigned_varint(size + 1) + (data or b"")
    return frame(header(PRODUCE, version, flexible=True) + body + b"\0\0\0")


def error_in(answer, version, topic):
    """The partition's: it follows the topic's name or id, a count and the partition's number."""
    if version < 9:
        before = 4 + 4 + 2 + len(topic) + 4 + 4
    else:
        before = 4 + 1 + 1 + (16 if version >= 13 else 1 + len(topic)) + 1 + 4
    return struct.unpack_from(">h", answer, before)[0]


class BadBatches(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker()
        cls.addClassCleanup(cls.broker.kill)

    def setUp(self):
        self.client = Client(self.broker.port)
        self.addCleanup(self.client.close)

    def new_topic(self, name, *configs):
        """Its id, which follows the name in an answer of Metadata 12 about all topics."""
        create_topic(self.broker.port, name, 1, configs)
        self.client.send(frame(header(METADATA, 12, flexible=True) + b"\0\0\0\0"))
        answer = self.client.receive_frame()
        begin = answer.index(name.encode()) + len(name)
        return answer[begin:begin + 16]

    def error_of(self, version, topic, topic_id, data):
        self.client.send(produce_request(version, topic, topic_id, data))
        return error_in(self.client.receive_frame(), version, topic)

    def expect_refused(self, topic, batches, *configs):
        topic_id = self.new_topic(topic, *configs)
        good = batch()
        for number, (what, (code, data)) in enumerate(batches.items()):
            with self.subTest(what):
                for version in VERSIONS:
                    self.assertEqual(self.error_of(version, topic, topic_id, data), code, f"version {version}")
                for version in VERSIONS:
                    with Client(self.broker.port) as silent:
                        silent.send(produce_request(version, topic, topic_id, data, acks=0))
                        self.assertEqual(silent.until_closed(), b"", f"version {version}")
            stored = produce(self.client, topic, 0, batch=good)
            self.assertEqual((stored.error, stored.offset), (0, 3 * number), f"after {what}")

    def test_are_refused_and_leave_nothing(self):
        self.expect_refused("plain", bad_batches(False))

    def test_are_refused_when_they_are_compressed(self):
        self.expect_refused("compressed", bad_batches(True))

    def test_are_refused_for_their_codec(self):
        self.expect_refused("codecs", BAD_CODECS)

    def test_are_refused_by_what_their_topic_says(self):
        without_key = {"no key": (INVALID_RECORD, batch(records(key=varint(-1))))}
        self.expect_refused("compacted", without_key, ("cleanup.policy", "compact,delete"))
        self.expect_refused("appended", {"the broker's time": (INVALID_TIMESTAMP, batch(attributes=LOG_APPEND_TIME))},
                            ("message.timestamp.type", "LogAppendTime"))
        self.expect_refused("small", {"too large": (MESSAGE_TOO_LARGE, batch(records(value=varint(99) + 99 * b"v")))},
                            ("max.message.bytes", str(len(batch()))))

    def test_of_zstd_are_refused_by_versions_that_do_not_have_it(self):
        topic_id = self.new_topic("zstd")
        nonsense = batch(b"nonsense", attributes=ZSTD)
        for version in range(3, 14):
            expected = UNKNOWN_CODEC if version < 7 else INVALID_RECORD
            self.assertEqual(self.error_of(version, "zstd", topic_id, nonsense), expected, version)
        self.assertEqual(produce(self.client, "zstd", 0).offset, 0)


if __name__ == "__main__":
    unittest.main()
