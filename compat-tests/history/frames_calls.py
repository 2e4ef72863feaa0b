"""One connection that writes, reads and asks with plain bytes: Produce 7, Fetch 5, ListOffsets 1, DeleteRecords 0."""

import struct

from contents import to_bytes, to_text
from harness.group_calls import GroupClient
from harness.records_on_the_wire import batch_around, produce_error, produce_request, varint
from harness.wire import text

FETCH, LIST_OFFSETS, DELETE_RECORDS = 1, 2, 21
TIMES = {"earliest": -2, "latest": -1}
BATCH_HEADER_BYTES = 61


def _sized(data):
    return varint(-1) if data is None else varint(len(data)) + data


def batch(record):
    """Of one record."""
    key, value, headers, timestamp = record
    body = b"\0" + varint(0) + varint(0) + _sized(to_bytes(key)) + _sized(to_bytes(value)) + varint(len(headers))
    for name, content in headers:
        body += _sized(name.encode()) + _sized(to_bytes(content))
    return batch_around(varint(len(body)) + body, 1, timestamp)


class Varints:
    def __init__(self, data, at):
        self.data, self.at = data, at

    def number(self):
        value = shift = 0
        while True:
            byte = self.data[self.at]
            self.at += 1
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value >> 1 ^ -(value & 1)
            shift += 7

    def text(self):
        length = self.number()
        if length < 0:
            return None
        self.at += length
        return to_text(self.data[self.at - length:self.at])


def records(data):
    """Of batches without compression: pairs of an offset and a record. Kafka may cut the last batch off anywhere."""
    at, found = 0, []
    while at + BATCH_HEADER_BYTES <= len(data):
        base_offset, size = struct.unpack_from(">qi", data, at)
        if at + 12 + size > len(data):
            break
        timestamp, = struct.unpack_from(">q", data, at + 27)
        count, = struct.unpack_from(">i", data, at + 57)
        fields = Varints(data, at + BATCH_HEADER_BYTES)
        for _ in range(count):
            fields.number()
            fields.at += 1  # attributes
            when, offset, key, value = timestamp + fields.number(), base_offset + fields.number(), fields.text(), fields.text()
            found.append([offset, [key, value, [[fields.text(), fields.text()] for _ in range(fields.number())], when]])
        at += 12 + size
        assert fields.at == at, f"records end at {fields.at}, their batch at {at}"
    return found


class Connection(GroupClient):
    def produce(self, topic, partition, data):
        """Error and offset."""
        return produce_error(struct.pack(">i", 0) + self.exchange_bytes(produce_request(topic, partition, data)))

    def fetch(self, topic, partition, offset, wait_ms=0, bytes_max=1 << 16):
        """Log start, high watermark and records from there."""
        body = struct.pack(">iiiib", -1, wait_ms, 1, bytes_max, 0) + struct.pack(">i", 1) + text(topic)
        answer = self.call(FETCH, 5, body + struct.pack(">iiqqi", 1, partition, offset, -1, bytes_max))
        answer.number("i")
        self._one_partition(answer)
        answer.must_be_good()
        high, _, low = (answer.number("q") for _ in range(3))
        assert answer.number("i") <= 0, "aborted transactions"
        return low, high, [pair for pair in records(answer.bytes()) if pair[0] >= offset]

    def offset_of(self, topic, partition, time):
        """Of "earliest", "latest", or the first record that is not older."""
        body = struct.pack(">ii", -1, 1) + text(topic) + struct.pack(">iiq", 1, partition, TIMES.get(time, time))
        answer = self.call(LIST_OFFSETS, 1, body)
        self._one_partition(answer)
        answer.must_be_good()
        answer.number("q")
        return answer.number("q")

    def delete_records(self, topic, partition, before):
        """The first offset that is left."""
        answer = self.call(DELETE_RECORDS, 0, struct.pack(">i", 1) + text(topic) + struct.pack(">iiqi", 1, partition, before, 60_000))
        answer.number("i")
        self._one_partition(answer)
        low = answer.number("q")
        answer.must_be_good()
        return low

    @staticmethod
    def _one_partition(answer):
        answer.number("i")
        answer.text()
        answer.number("i")
        answer.number("i")

