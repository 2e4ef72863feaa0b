"""One connection that writes, reads and asks without a client library. It never repeats a request."""

from braid_compat.protocol.records import Record, decode_batch, encode_batch, split_batches
from contents import to_bytes, to_text
from harness.group_calls import GroupClient
from harness.records_on_the_wire import produce_error, produce_request

TIMES = {"earliest": -2, "latest": -1}


def batch(record):
    """Of one record."""
    key, value, headers, timestamp = record
    return encode_batch([Record(to_bytes(key), to_bytes(value), tuple((name, to_bytes(content)) for name, content in headers), timestamp)])


def records(data):
    """Pairs of an offset and a record. Kafka may cut the last batch off anywhere."""
    return [[each.offset, [to_text(each.key), to_text(each.value), [[name, to_text(content)] for name, content in each.headers], each.timestamp]]
            for stored in split_batches(data or b"") for each in decode_batch(stored, checks_crc=False).records]


class Connection(GroupClient):
    def produce(self, topic, partition, data):
        """Error and offset."""
        self.send(produce_request(topic, partition, data))
        return produce_error(self.receive_response())

    def fetch(self, topic, partition, offset, wait_ms=0, bytes_max=1 << 16):
        """Log start, high watermark and records from there."""
        topics = [{"topic": topic, "partitions": [{"partition": partition, "fetch_offset": offset, "partition_max_bytes": bytes_max}]}]
        result = self.call("fetch", 5, max_wait_ms=wait_ms, min_bytes=1, max_bytes=bytes_max, topics=topics)["responses"][0]["partitions"][0]
        assert not result["aborted_transactions"], "aborted transactions"
        return result["log_start_offset"], result["high_watermark"], [pair for pair in records(result["records"]) if pair[0] >= offset]

    def offset_of(self, topic, partition, time):
        """Of "earliest", "latest", or the first record that is not older."""
        return self.offset_at(topic, partition, TIMES.get(time, time))

    def delete_records(self, topic, partition, before):
        """The first offset that is left."""
        topics = [{"name": topic, "partitions": [{"partition_index": partition, "offset": before}]}]
        return self.call("delete_records", 0, topics=topics, timeout_ms=60_000)["topics"][0]["partitions"][0]["low_watermark"]
