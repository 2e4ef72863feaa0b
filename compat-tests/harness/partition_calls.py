"""Requests about partition 0 of a topic, sent to one chosen broker. Unlike a real client, they neither retry nor follow the leader."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from harness.schema_client import Fields, call

LATEST, EARLIEST = -1, -2


class Leadership(NamedTuple):
    leader: int
    epoch: int
    isr: list[int]
    topic_id: bytes


class Produced(NamedTuple):
    error: int
    offset: int
    hint: tuple[int, int] | None = None  # the current leader and its port


class Fetched(NamedTuple):
    error: int
    high_watermark: int
    start: int
    preferred_replica: int
    records: bytes
    hint: tuple[int, int] | None


def _hint(response: Fields, partition: Fields) -> tuple[int, int] | None:
    if "current_leader" not in partition:
        return None
    leader = partition["current_leader"]["leader_id"]
    return leader, next(node["port"] for node in response["node_endpoints"] if node["node_id"] == leader)


def _first_partition(response: Fields, *names: str) -> tuple[int, ...]:
    return tuple(response["topics"][0]["partitions"][0][name] for name in ("error_code", *names))


def create_topic(port: int, topic: str, replicas: Sequence[int], configs: Mapping[str, object]) -> int:
    described = {"name": topic, "num_partitions": -1, "replication_factor": -1, "assignments": [{"broker_ids": replicas}] if replicas else [],
                 "configs": [{"name": key, "value": str(value)} for key, value in configs.items()]}
    return int(call(port, "create_topics", 5, {"topics": [described]})["topics"][0]["error_code"])


def leadership(port: int, topic: str) -> Leadership:
    described = call(port, "metadata", 12, {"topics": [{"name": topic}], "allow_auto_topic_creation": False})["topics"][0]
    if not described["partitions"]:
        return Leadership(-1, -1, [], described["topic_id"])
    partition = described["partitions"][0]
    return Leadership(partition["leader_id"], partition["leader_epoch"], sorted(partition["isr_nodes"]), described["topic_id"])


def produce(port: int, batches: Mapping[str, bytes], acks: int = -1, timeout_ms: int = 30_000) -> list[Produced]:
    """Sends one batch to each topic, in one request."""
    topics = [{"name": topic, "partition_data": [{"records": batch}]} for topic, batch in batches.items()]
    response = call(port, "produce", 10, {"acks": acks, "timeout_ms": timeout_ms, "topic_data": topics})
    partitions = [topic["partition_responses"][0] for topic in response["responses"]]
    return [Produced(each["error_code"], each["base_offset"], _hint(response, each)) for each in partitions]


def fetch(port: int, topic: str, offset: int, rack: str = "", wait_ms: int = 0) -> Fetched:
    topics = [{"topic_id": leadership(port, topic).topic_id, "partitions": [{"fetch_offset": offset, "partition_max_bytes": 1 << 24}]}]
    response = call(port, "fetch", 16, {"max_wait_ms": wait_ms, "min_bytes": 1, "topics": topics, "rack_id": rack})
    found = response["responses"][0]["partitions"][0]
    return Fetched(found["error_code"], found["high_watermark"], found["log_start_offset"], found["preferred_read_replica"], found["records"],
                   _hint(response, found))


def list_offset(port: int, topic: str, timestamp: int = LATEST) -> tuple[int, ...]:
    """The error, the offset and its epoch."""
    request = {"replica_id": -1, "topics": [{"name": topic, "partitions": [{"timestamp": timestamp}]}]}
    return _first_partition(call(port, "list_offsets", 6, request), "offset", "leader_epoch")


def epoch_end(port: int, topic: str, epoch: int) -> tuple[int, ...]:
    """The error and the offset."""
    request = {"topics": [{"topic": topic, "partitions": [{"leader_epoch": epoch}]}]}
    return _first_partition(call(port, "offset_for_leader_epoch", 4, request), "end_offset")


def delete_records(port: int, topic: str, before: int, timeout_ms: int = 30_000) -> tuple[int, ...]:
    """The error and the new log start."""
    request = {"topics": [{"name": topic, "partitions": [{"offset": before}]}], "timeout_ms": timeout_ms}
    return _first_partition(call(port, "delete_records", 2, request), "low_watermark")


def count_producers(port: int, topic: str) -> tuple[int, int]:
    """The error and the number of producers."""
    found = call(port, "describe_producers", 0, {"topics": [{"name": topic, "partition_indexes": [0]}]})["topics"][0]["partitions"][0]
    return found["error_code"], len(found["active_producers"])
