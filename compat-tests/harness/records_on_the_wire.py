"""Records and topics as plain bytes, for tests that need no client: Produce 7, Fetch 4, CreateTopics 2, DeleteTopics 1, DeleteRecords 0."""

import dataclasses
import gzip
import struct

from braid_compat.protocol.batch_encoding import crc32c, varint
from harness.wire import Client, frame, header, text

PRODUCE, FETCH, CREATE_TOPICS, DELETE_TOPICS, DELETE_RECORDS = 0, 1, 19, 20, 21
PRODUCE_VERSION = 7


def record_batch(records=1, value=b"value", timestamp=1_700_000_000_000, compressed=False, producer=-1, sequence=-1):
    """One batch of equal records without keys; compressed: by gzip. An idempotent producer's has a sequence."""
    body = b""
    for delta in range(records):
        record = b"\0" + varint(0) + varint(delta) + varint(-1) + varint(len(value)) + value + varint(0)
        body += varint(len(record)) + record
    return batch_around(gzip.compress(body) if compressed else body, records, timestamp, compressed, producer, sequence)


def batch_around(body, records, timestamp=1_700_000_000_000, compressed=False, producer=-1, sequence=-1):
    """One batch with this body, whatever it is."""
    epoch = min(producer, 0)
    covered = struct.pack(">hiqqqhii", int(compressed), records - 1, timestamp, timestamp, producer, epoch, sequence, records) + body
    counted = struct.pack(">ib", -1, 2) + struct.pack(">I", crc32c(covered)) + covered
    return struct.pack(">qi", 0, len(counted)) + counted


def _text(word):
    return struct.pack(">h", len(word.encode())) + word.encode()


def produce_request(topic, partition, batch, acks=-1, timeout_ms=30_000, correlation_id=7):
    body = struct.pack(">hhi", -1, acks, timeout_ms) + struct.pack(">i", 1) + _text(topic)
    body += struct.pack(">iii", 1, partition, len(batch)) + batch
    return frame(header(PRODUCE, PRODUCE_VERSION, correlation_id) + body)


def produce_error(answer):
    """Error code and base offset of an answer to one partition, from its correlation id on."""
    topic_bytes = struct.unpack_from(">h", answer, 8)[0]
    error, offset = struct.unpack_from(">hq", answer, 4 + 4 + 2 + topic_bytes + 4 + 4)
    return error, offset


@dataclasses.dataclass(frozen=True)
class Produced:
    error: int
    offset: int
    batch_bytes: int
    request_bytes: int
    response_bytes: int


def produce(client, topic, partition, records=1, damage=False, batch=None):
    """One batch, answered."""
    batch = batch or record_batch(records)
    if damage:
        batch = batch[:-1] + bytes([batch[-1] ^ 1])
    request = produce_request(topic, partition, batch)
    client.send(request)
    answer = client.receive_frame()
    error, offset = produce_error(answer)
    return Produced(error, offset, len(batch), len(request), len(answer) + 4)


def fetch_request(topic, partition, offset=0, wait_ms=0, bytes_min=0, bytes_max=1 << 26, correlation_id=7, replica_id=-1):
    body = struct.pack(">iiiibi", replica_id, wait_ms, bytes_min, bytes_max, 0, 1) + _text(topic)
    return frame(header(FETCH, 4, correlation_id) + body + struct.pack(">iiqi", 1, partition, offset, bytes_max))


def fetch(client, topic, partition, offset=0, replica_id=-1):
    """High watermark and batches of one partition."""
    client.send(fetch_request(topic, partition, offset, replica_id=replica_id))
    return fetched(client.receive_frame(), topic)


def fetched(answer, topic):
    """The same of an answer, from its correlation id on."""
    answer = answer[4:]
    error, watermark, _, _, size = struct.unpack_from(">hqqii", answer, 4 + 4 + 2 + len(topic) + 4 + 4)
    assert error == 0, f"reading {topic}: error {error}"
    return watermark, answer[len(answer) - max(size, 0):]


def delete_topic(client, name):
    client.send(frame(header(DELETE_TOPICS, 1) + struct.pack(">i", 1) + text(name) + struct.pack(">i", 60_000)))
    answer = client.receive_frame()
    assert answer[-2:] == b"\0\0", answer


def delete_records(client, topic, before):
    """Of partition 0. The first offset that is left."""
    client.send(frame(header(DELETE_RECORDS, 0) + struct.pack(">i", 1) + _text(topic) + struct.pack(">iiqi", 1, 0, before, 60_000)))
    watermark, error = struct.unpack(">qh", client.receive_frame()[-10:])
    assert error == 0, f"deleting records of {topic}: error {error}"
    return watermark


def create_topic(port, name, partitions, configs=()):
    body = struct.pack(">i", 1) + _text(name) + struct.pack(">ihii", partitions, 1, 0, len(configs))
    for key, value in configs:
        body += _text(key) + _text(value)
    with Client(port) as client:
        client.send(frame(header(CREATE_TOPICS, 2) + body + struct.pack(">ib", 60_000, 0)))
        answer = client.receive_frame()[4:]
    error = struct.unpack_from(">h", answer, 4 + 4 + 2 + len(name))[0]
    assert error == 0, f"creating {name}: error {error}"
