"""Records and topics on one connection, for tests that need no client: Produce 7, Fetch 4, CreateTopics 2, DeleteTopics 1, DeleteRecords 0."""

import collections
import dataclasses
import gzip
import struct

from braid_compat.protocol.records import HEADER, Record, encode_records, split_batches
from braid_compat.strict import odd_batches
from harness.schema_client import call, first_error, request, response_of

PRODUCE = 0
PRODUCE_VERSION, FETCH_VERSION = 7, 4
TIMEOUT_MS = 60_000

Stored = collections.namedtuple("Stored", "base end attributes producer count data")


def record_batch(records=1, value=b"value", timestamp=1_700_000_000_000, compressed=False, producer=-1, sequence=-1, key=None, headers=()):
    """One batch of equal records; compressed: by gzip. An idempotent producer's has a sequence."""
    body = encode_records([Record(key, value, headers, timestamp)] * records)
    return batch_around(gzip.compress(body) if compressed else body, records, timestamp, compressed, producer, sequence)


def batch_around(body, records, timestamp=1_700_000_000_000, compressed=False, producer=-1, sequence=-1):
    """One batch with this body, whatever it is."""
    return odd_batches.batch(body, records, attributes=int(compressed), moment=timestamp, producer=producer, epoch=min(producer, 0), sequence=sequence)


def stored_batches(data):
    """The complete batches in a fetch's records, without decoding their bodies."""
    for batch in split_batches(data or b""):
        base, _, _, _, _, attributes, last_delta, _, _, producer, _, _, count = HEADER.unpack_from(batch)
        yield Stored(base, base + last_delta + 1, attributes, producer, count, batch)


def produce_request(topic, partition, batch, acks=-1, timeout_ms=30_000, correlation_id=7):
    data = [{"name": topic, "partition_data": [{"index": partition, "records": batch}]}]
    return request("produce", PRODUCE_VERSION, {"acks": acks, "timeout_ms": timeout_ms, "topic_data": data}, correlation_id)


def produce_error(answer):
    """Error code and base offset of an answer to one partition, from its correlation id on. The codec is too slow for the floods that use it."""
    topic_bytes = struct.unpack_from(">h", answer, 8)[0]
    return struct.unpack_from(">hq", answer, 4 + 4 + 2 + topic_bytes + 4 + 4)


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
    sent = produce_request(topic, partition, batch)
    answer = client.round_trip(sent)
    return Produced(*produce_error(answer), len(batch), len(sent), len(answer) + 4)


def fetch_request(topic, partition, offset=0, wait_ms=0, bytes_min=0, bytes_max=1 << 26, correlation_id=7, replica_id=-1, isolation=0):
    topics = [{"topic": topic, "partitions": [{"partition": partition, "fetch_offset": offset, "partition_max_bytes": bytes_max}]}]
    fields = {"replica_id": replica_id, "max_wait_ms": wait_ms, "min_bytes": bytes_min, "max_bytes": bytes_max, "isolation_level": isolation, "topics": topics}
    return request("fetch", FETCH_VERSION, fields, correlation_id)


def fetch(client, topic, partition, offset=0, replica_id=-1):
    """High watermark and batches of one partition."""
    return fetched(client.round_trip(fetch_request(topic, partition, offset, replica_id=replica_id)), topic)


def fetched(answer, topic):
    """The same of an answer, from its correlation id on."""
    result = response_of("fetch", FETCH_VERSION, answer)["responses"][0]["partitions"][0]
    assert result["error_code"] == 0, f"reading {topic}: error {result['error_code']}"
    return result["high_watermark"], result["records"] or b""


def delete_topic(client, name):
    result, = call(client, "delete_topics", 1, {"topic_names": [name], "timeout_ms": TIMEOUT_MS})["responses"]
    assert result["error_code"] == 0, result


def delete_records(client, topic, before):
    """Of partition 0. The first offset that is left."""
    response = call(client, "delete_records", 0, {"topics": [{"name": topic, "partitions": [{"offset": before}]}], "timeout_ms": TIMEOUT_MS})
    assert not first_error(response), f"deleting records of {topic}: error {first_error(response)}"
    return response["topics"][0]["partitions"][0]["low_watermark"]


def create_topic(port, name, partitions, configs=()):
    topic = {"name": name, "num_partitions": partitions, "replication_factor": 1, "configs": [{"name": key, "value": value} for key, value in configs]}
    result, = call(port, "create_topics", 2, {"topics": [topic], "timeout_ms": TIMEOUT_MS})["topics"]
    assert result["error_code"] == 0, f"creating {name}: error {result['error_code']}"
