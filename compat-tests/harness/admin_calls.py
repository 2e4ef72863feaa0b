"""The frames of admin requests for many topics at once."""

import struct
from collections.abc import Iterable, Mapping

from harness import schema_client
from harness.wire import frame, header

TOPIC, BROKER = 2, 4


def string(value: str) -> bytes:
    """For tests that pin bytes. Lone surrogates stand for bytes that are not UTF-8."""
    encoded = value.encode(errors="surrogateescape")
    return struct.pack(">h", len(encoded)) + encoded


def array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return struct.pack(">i", len(listed)) + b"".join(listed)


def request(key: int, version: int, body: bytes) -> bytes:
    """A whole frame. The body of a flexible version must begin with the header's tags."""
    return bytes(frame(header(key, version) + body))


def create_topics(counts: Mapping[str, int], replicas: int = 1) -> bytes:
    topics = [{"name": name, "num_partitions": count, "replication_factor": replicas} for name, count in counts.items()]
    return schema_client.request("create_topics", 2, {"topics": topics, "timeout_ms": 60_000})


def create_partitions(counts: Mapping[str, int]) -> bytes:
    topics = [{"name": name, "count": count, "assignments": None} for name, count in counts.items()]
    return schema_client.request("create_partitions", 0, {"topics": topics, "timeout_ms": 60_000})


def set_config(kind: int, key: str, values: Mapping[str, str]) -> bytes:
    """`values` are by resource name."""
    resources = [{"resource_type": kind, "resource_name": name, "configs": [{"name": key, "value": value}]} for name, value in values.items()]
    return schema_client.request("incremental_alter_configs", 0, {"resources": resources})


def describe_configs(kind: int, names: Iterable[str]) -> bytes:
    """All keys, with synonyms and documentation."""
    resources = [{"resource_type": kind, "resource_name": name, "configuration_keys": None} for name in names]
    return schema_client.request("describe_configs", 3, {"resources": resources, "include_synonyms": True, "include_documentation": True})


def topic_errors(response: bytes) -> list[int]:
    """The error codes in the response to create_topics() or create_partitions(), which have the same layout."""
    return [topic["error_code"] for topic in schema_client.response_of("create_topics", 2, response)["topics"]]
