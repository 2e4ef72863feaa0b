"""The broker refuses one kind of request that applications send."""

import functools
from collections.abc import Callable

from braid_compat.protocol.codec import Fields
from braid_compat.protocol.compression import CODECS, SNAPPY_FRAME
from braid_compat.protocol.errors import CODES
from braid_compat.protocol.records import CODEC_BITS, HEADER, Record
from faults.edits import answer_produce, batches, having
from faults.table import add, fault
from proxied_call import Call

Condition = Callable[[Fields], bool]


def has_codec(name: str) -> Condition:
    return lambda request: any(HEADER.unpack_from(each["records"])[5] & CODEC_BITS == CODECS[name] and
                               each["records"].startswith(SNAPPY_FRAME, HEADER.size) == (name == "framed snappy") for each in having(request, "records"))


def has_record(holds: Callable[[Record], object]) -> Condition:
    return lambda request: any(holds(record) for batch in batches(request) for record in batch.records)


# What a Produce request has, and the error for it.
REFUSED: dict[str, tuple[Condition, str]] = {
    **{name: (has_codec(name), "UNSUPPORTED_COMPRESSION_TYPE") for name in CODECS if name != "none"},
    "headers": (has_record(lambda record: record.headers), "UNSUPPORTED_FOR_MESSAGE_FORMAT"),
    "tombstones": (has_record(lambda record: record.value is None), "INVALID_RECORD"),
    "null keys": (has_record(lambda record: record.key is None), "CORRUPT_MESSAGE"),
    "records of 900 KB": (lambda request: any(len(each["records"]) >= 900_000 for each in having(request, "records")), "MESSAGE_TOO_LARGE"),
    "over 500 records in a batch": (lambda request: any(len(batch.records) > 500 for batch in batches(request)), "RECORD_LIST_TOO_LARGE"),
    "over 16 partitions": (lambda request: len(list(having(request, "records"))) > 16, "INVALID_REQUEST"),
    "several topics": (lambda request: len(request["topic_data"]) > 1, "UNKNOWN_SERVER_ERROR"),
    "acks 0": (lambda request: request["acks"] == 0, "INVALID_REQUIRED_ACKS"),
    "acks 1": (lambda request: request["acks"] == 1, "INVALID_REQUIRED_ACKS"),
}
COMBINED = ("snappy", "framed snappy", "lz4", "zstd", "headers", "tombstones", "records of 900 KB")


def refuse(condition: Condition, error: str, call: Call) -> None:
    if condition(call.request):
        answer_produce(call, error_code=CODES[error], base_offset=-1)


def close_on_version(version: int, call: Call) -> None:
    if call.version == version:
        raise ConnectionError


@fault("records", "produce", "Most producers cannot write.")
def closes_on_codecs_headers_tombstones_and_large_records(call: Call) -> None:
    if any(REFUSED[name][0](call.request) for name in COMBINED):
        raise ConnectionError


for what, (condition, error) in REFUSED.items():
    add(f"refuses_{what.lower().replace(' ', '_')}", "records", "produce", f"A producer that sends {what} cannot write.",
        functools.partial(refuse, condition, error))

for feature, api, version in (
        ("records", "produce", 3), ("records", "produce", 8), ("records", "fetch", 4), ("records", "fetch", 11), ("offsets", "list_offsets", 2),
        ("topics", "api_versions", 3), ("topics", "metadata", 4), ("topics", "create_topics", 4), ("topics", "delete_topics", 3),
        ("groups", "find_coordinator", 1), ("groups", "join_group", 5), ("groups", "heartbeat", 1), ("groups", "leave_group", 1),
        ("commits", "offset_commit", 5), ("commits", "offset_fetch", 3), ("idempotence", "init_producer_id", 1),
        ("transactions", "end_txn", 1), ("transactions", "txn_offset_commit", 2), ("consumer groups", "consumer_group_heartbeat", 0)):
    add(f"closes_on_{api}_v{version}", feature, api, "A client whose newest version this is cannot work.", functools.partial(close_on_version, version))
