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


# By what a Produce request has: the scenario that finds its refusal, how the proxy recognizes it, and the error.
REFUSED: dict[str, tuple[str, Condition, str]] = {
    **{name: ("batches of different codecs", has_codec(name), "UNSUPPORTED_COMPRESSION_TYPE") for name in CODECS if name != "none"},
    "headers": ("headers are kept", has_record(lambda record: record.headers), "UNSUPPORTED_FOR_MESSAGE_FORMAT"),
    "tombstones": ("binary keys and values", has_record(lambda record: record.value is None), "INVALID_RECORD"),
    "null keys": ("binary keys and values", has_record(lambda record: record.key is None), "CORRUPT_MESSAGE"),
    "900 KB": ("records of up to 1 MiB", lambda request: any(len(each["records"]) >= 900_000 for each in having(request, "records")), "MESSAGE_TOO_LARGE"),
    "over 500 records": ("thousands of records", lambda request: any(len(batch.records) > 500 for batch in batches(request)), "RECORD_LIST_TOO_LARGE"),
    "over 16 partitions": ("request serves many partitions", lambda request: len(list(having(request, "records"))) > 16, "INVALID_REQUEST"),
    "several topics": ("request serves many partitions", lambda request: len(request["topic_data"]) > 1, "UNKNOWN_SERVER_ERROR"),
    "acks 0": ("acks=0 is stored", lambda request: request["acks"] == 0, "INVALID_REQUIRED_ACKS"),
    "acks 1": ("acks=1 and acks=all", lambda request: request["acks"] == 1, "INVALID_REQUIRED_ACKS"),
}
COMBINED = ("snappy", "framed snappy", "lz4", "zstd", "headers", "tombstones", "900 KB")


def refuse(condition: Condition, error: str, call: Call) -> None:
    if condition(call.request):
        answer_produce(call, error_code=CODES[error], base_offset=-1)


def close_on_version(version: int, call: Call) -> None:
    if call.version == version:
        raise ConnectionError


@fault("headers are kept", "produce", "Most producers cannot write.")
def closes_on_codecs_headers_tombstones_and_large_records(call: Call) -> None:
    if any(REFUSED[name][1](call.request) for name in COMBINED):
        raise ConnectionError


for what, (scenario, condition, error) in REFUSED.items():
    add(f"refuses_{what.lower().replace(' ', '_')}", scenario, "produce", f"A producer that sends {what} cannot write.",
        functools.partial(refuse, condition, error))

for scenario, api, version in (
        ("headers are kept", "produce", 3), ("headers are kept", "produce", 8), ("headers are kept", "fetch", 4), ("headers are kept", "fetch", 11),
        ("where it begins and ends", "list_offsets", 2), ("versions that clients need", "api_versions", 3), ("describe the same cluster", "metadata", 4),
        ("partitions that were asked for", "create_topics", 4), ("deleted topic is gone", "delete_topics", 3), ("same coordinator", "find_coordinator", 1),
        ("leave in every version", "join_group", 5), ("leave in every version", "heartbeat", 1), ("leave in every version", "leave_group", 1),
        ("last commit wins", "offset_commit", 5), ("last commit wins", "offset_fetch", 3), ("an id of its own", "init_producer_id", 1),
        ("a commit shows all records", "end_txn", 1), ("committed and aborted with the records", "txn_offset_commit", 2),
        ("KIP-848 members divide", "consumer_group_heartbeat", 0)):
    add(f"closes_on_{api}_v{version}", scenario, api, "A client whose newest version this is cannot work.", functools.partial(close_on_version, version))
