"""A topic of 10,000 partitions with so few batches that their ConsumeQueues exist only in the checkpoint."""

import hashlib
import itertools

from harness.partition_sweeps import PARTITIONS_PER_REQUEST, create_all, end_offsets, produce_to_all
from harness.records_on_the_wire import record_batch, stored_batches
from harness.schema_client import call
from harness.wire import Client

TOPIC = "quiet"
PARTITIONS = range(10_000)
DISTINCT_BATCHES = 7


def write(client: Client, is_first_round: bool) -> None:
    """The first round writes to every partition, and a later one to every tenth."""
    if is_first_round:
        create_all(client, {TOPIC: len(PARTITIONS)})
    indexes = PARTITIONS if is_first_round else PARTITIONS[::10]
    for number in range(DISTINCT_BATCHES):
        results = produce_to_all(client, {TOPIC: indexes[number::DISTINCT_BATCHES]}, record_batch(1 + number, b"%d" % number))
        assert not any(error for error, _ in results.values())


def read(client: Client) -> dict[str, object]:
    """The number of records, and one digest of all partitions."""
    digests = [hashlib.sha256() for _ in PARTITIONS]
    offsets, records = dict.fromkeys(PARTITIONS, 0), 0
    while offsets:
        wanted = [{"partition": index, "fetch_offset": offset, "partition_max_bytes": 1 << 20}
                  for index, offset in itertools.islice(offsets.items(), PARTITIONS_PER_REQUEST)]
        response = call(client, "fetch", 4, {"replica_id": -1, "max_bytes": 1 << 26, "topics": [{"topic": TOPIC, "partitions": wanted}]})
        for result in response["responses"][0]["partitions"]:
            index = result["partition_index"]
            assert result["error_code"] == 0, f"reading {TOPIC}-{index}: error {result['error_code']}"
            if batches := result["records"]:
                digests[index].update(batches)
                offsets[index] = list(stored_batches(batches))[-1].end
            if offsets[index] == result["high_watermark"]:
                records += offsets.pop(index)
    return {"records": records, "sha256": hashlib.sha256(b"".join(each.digest() for each in digests)).hexdigest()}


def expect_appends_to_continue(client: Client) -> None:
    ends = end_offsets(client, {TOPIC: PARTITIONS})
    assert all(error == 0 and end > 0 for error, end in ends.values())
    assert produce_to_all(client, {TOPIC: PARTITIONS}, record_batch()) == ends, "each new batch must get its partition's end offset"
