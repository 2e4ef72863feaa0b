"""When a fetch responds at once and when it waits for min_bytes; and min.insync.replicas above the replica count."""

from braid_compat.protocol.batch_encoding import varint
from braid_compat.strict.odd_batches import record
from braid_compat.strict.scenarios.of_records import read, readable, wanted, written
from braid_compat.strict.steps import SOON, Batch, Step, call, made, records, together

MIB = 1 << 20


def batch_of(value_bytes: int) -> Batch:
    batch: Batch = records(body=record(0, value=varint(value_bytes) + b"x" * value_bytes))
    return batch


def fetch(partitions: int, partition_limit: int, max_bytes: int, min_bytes: int, consumer: int = 0) -> Step:
    """A fetch on a connection of its own. A broker that delays it is reported as not having responded yet."""
    topics = [wanted(0, partition, bytes_max=partition_limit) for partition in range(partitions)]
    body = read(*topics, max_wait_ms=30_000, min_bytes=min_bytes, max_bytes=max_bytes)
    step: Step = call("fetch", 12, body, connection=f"{partitions} {partition_limit} {max_bytes} {min_bytes} {consumer}", answer=SOON)
    return step


KILOBYTE = batch_of(929)
SCENARIOS = {
    "fetch waits: min_bytes against the limits": [
        made({"name": "t", "num_partitions": 3}),
        *(written(KILOBYTE, KILOBYTE, KILOBYTE) for _ in range(10)),
        *(together(*(fetch(partitions, limit, max_bytes, min_bytes) for min_bytes in (1, 1400, 4500, 10_000, 13_500, 30_000, 30_001)))
          for partitions in (1, 3) for limit in (500, 4500, MIB) for max_bytes in (7500, MIB)),
    ],
    "fetch waits: a megabyte of small batches, for concurrent consumers": [
        made({"name": "t"}),
        *(together(*[written(KILOBYTE)] * 100) for _ in range(30)),
        together(*(fetch(1, MIB, 50 * MIB, 1_000_000, consumer) for consumer in range(4))),
    ],
    "fetch waits: many small partitions": [
        made({"name": "t", "num_partitions": 100}),
        written(*[KILOBYTE] * 100),
        *(fetch(100, MIB, MIB, min_bytes) for min_bytes in (100_000, 100_001)),
    ],
    "fetch waits: a consumer that is a segment behind": [
        made({"name": "t", "configs": [{"name": "segment.bytes", "value": str(MIB)}]}),
        *(written(batch_of(100_000)) for _ in range(12)),
        fetch(1, 150_000, 50 * MIB, 5 * MIB),
    ],
    "min.insync.replicas above the replica count": [
        made({"name": "t", "configs": [{"name": "min.insync.replicas", "value": "2"}]}),
        *(written(records(), acks=acks) for acks in (-1, 1)),
        readable(),
    ],
}
