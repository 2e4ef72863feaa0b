"""Admin requests for many topics at once, as plain bytes."""

import struct
from collections.abc import Iterable, Mapping

TOPIC, BROKER = 2, 4


def string(value: str) -> bytes:
    """Lone surrogates stand for bytes that are not UTF-8."""
    encoded = value.encode(errors="surrogateescape")
    return struct.pack(">h", len(encoded)) + encoded


def array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return struct.pack(">i", len(listed)) + b"".join(listed)


def request(key: int, version: int, body: bytes) -> bytes:
    """A whole frame. The body of a flexible version must begin with the header's tags."""
    return struct.pack(">ihhih", 10 + len(body), key, version, 7, -1) + body


def create_topics(counts: Mapping[str, int], replicas: int = 1) -> bytes:
    topics = array(string(name) + struct.pack(">ihii", count, replicas, 0, 0) for name, count in counts.items())
    return request(19, 2, topics + struct.pack(">ib", 60_000, 0))


def create_partitions(counts: Mapping[str, int]) -> bytes:
    return request(37, 0, array(string(name) + struct.pack(">ii", count, -1) for name, count in counts.items()) + struct.pack(">ib", 60_000, 0))


def set_config(kind: int, key: str, values: Mapping[str, str]) -> bytes:
    """IncrementalAlterConfigs; `values` are by resource name."""
    return request(44, 0, array(bytes([kind]) + string(name) + array([string(key) + b"\0" + string(value)]) for name, value in values.items()) + b"\0")


def describe_configs(kind: int, names: Iterable[str]) -> bytes:
    """All keys, with synonyms and documentation."""
    return request(32, 3, array(bytes([kind]) + string(name) + struct.pack(">i", -1) for name in names) + b"\1\1")


def topic_errors(response: bytes) -> list[int]:
    """The error codes in the response to create_topics() or create_partitions()."""
    errors, at = [], 12
    while at < len(response):
        at += 2 + struct.unpack_from(">h", response, at)[0]
        error, message_bytes = struct.unpack_from(">hh", response, at)
        errors.append(error)
        at += 4 + max(0, message_bytes)
    return errors
