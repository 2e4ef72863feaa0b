"""Consumers get wrong records or wrong offsets, or get them late."""

import struct
import time

from braid_compat.protocol.records import CRC_END, decode_batch, split_batches
from faults.edits import edit, edit_batch_list, having, hide_errors, partitions, put
from faults.table import fault
from proxied_call import Call

LATEST, EARLIEST = -1, -2


def _moved(batch: bytes, distance: int) -> bytes:
    return struct.pack(">q", struct.unpack_from(">q", batch)[0] + distance) + batch[8:]


def _with_requests(call: Call) -> list[tuple[dict[str, int], dict[str, bytes]]]:
    """The partitions that are in both a Fetch request and its response."""
    asked = {(topic, each["partition"]): each for topic, each in partitions(call.request["topics"])}
    return [(asked[topic, each["partition_index"]], each) for topic, each in partitions(call.response["responses"])
            if (topic, each["partition_index"]) in asked]


@fault("binary keys and values", "fetch", "Consumers see other offsets than the producers were given.")
def shifts_fetched_offsets(call: Call) -> None:
    edit_batch_list(call.response, lambda batches: [_moved(each, 1) for each in batches])


@fault("begin at any offset", "fetch", "A consumer that is behind skips records.")
def omits_the_second_batch(call: Call) -> None:
    edit_batch_list(call.response, lambda batches: batches[:1] + batches[2:])


@fault("begin at any offset", "fetch", "A consumer that is behind skips a batch or gets it out of order.")
def swaps_the_first_two_batches(call: Call) -> None:
    edit_batch_list(call.response, lambda batches: batches[:2][::-1] + batches[2:])


@fault("begin at any offset", "fetch", "A consumer that verifies checksums stops, now and then.")
def damages_every_30th_fetch(call: Call) -> None:
    if call.number % 30 == 0:
        edit_batch_list(call.response, lambda batches: [each[:CRC_END - 1] + bytes([each[CRC_END - 1] ^ 1]) + each[CRC_END:] for each in batches])


@fault("where it begins and ends", "fetch", "A reader that stops at the end of the partition misses the last record.")
def reports_a_low_high_watermark(call: Call) -> None:
    edit(call.response, "high_watermark", lambda offset: offset - (offset > 0))


@fault("where it begins and ends", "fetch", "The lag never reaches zero, and a reader that waits for the end hangs.")
def reports_a_high_high_watermark(call: Call) -> None:
    edit(call.response, "high_watermark", lambda offset: offset + 1)


@fault("begin at any offset", "fetch", "A consumer that resumes inside a batch loses the rest of it.")
def skips_a_batch_that_begins_before_the_position(call: Call) -> None:
    for asked, fetched in _with_requests(call):
        fetched["records"] = b"".join(each for each in split_batches(fetched["records"] or b"") if decode_batch(each).base_offset >= asked["fetch_offset"])


@fault("exceeds the fetch limits", "fetch", "A consumer is stuck at a batch that exceeds max.partition.fetch.bytes.")
def withholds_batches_over_the_limit(call: Call) -> None:
    for asked, fetched in _with_requests(call):
        fetched["records"] = (fetched["records"] or b"")[:asked["partition_max_bytes"]]


@fault("keeps to its size limits", "fetch", "A consumer that is far behind gets a response that exceeds its buffer.")
def ignores_size_limits(call: Call) -> None:
    put(call.request, "partition_max_bytes", 1 << 30)
    put(call.request, "max_bytes", 1 << 30)


@fault("beyond the end is out of range", "fetch", "A consumer whose offset is gone never applies auto.offset.reset.")
def hides_offset_out_of_range(call: Call) -> None:
    hide_errors(call.response, "OFFSET_OUT_OF_RANGE")


@fault("waiting fetch returns", "fetch", "Every record is late by up to fetch.max.wait.ms.")
def never_wakes_a_waiting_fetch(call: Call) -> None:
    deadline = time.monotonic() + call.request["max_wait_ms"] / 1000
    probe = {**call.request, "max_wait_ms": 0, "session_id": 0, "session_epoch": -1}
    if not any(each["records"] or each["error_code"] for each in having(call.ask(call.api, call.version, probe), "records")) and call.response:
        time.sleep(max(deadline - time.monotonic(), 0))


@fault("idle fetch waits", "fetch", "Idle consumers spin and use a whole core.")
def never_lets_a_fetch_wait(call: Call) -> None:
    call.request["max_wait_ms"] = 0


@fault("incremental fetches", "fetch", "A Java consumer gets nothing from a partition that was idle in its previous fetch.")
def serves_only_the_named_partitions_of_a_session(call: Call) -> None:
    if call.request.get("session_epoch", 0) > 0:
        named = {(topic, each["partition"]) for topic, each in partitions(call.request["topics"])}
        for topic, each in partitions(call.response["responses"]):
            each["records"] = each["records"] if (topic, each["partition_index"]) in named else b""


@fault("incremental fetches", "fetch", "A Java consumer gets the same records forever.")
def ignores_new_positions_in_a_session(call: Call) -> None:
    if call.request.get("session_epoch", 0) > 0:
        call.request["topics"] = []


@fault("incremental fetches", "fetch", "A consumer whose session was evicted never starts a new one, and gets nothing.")
def hides_the_loss_of_a_session(call: Call) -> None:
    if call.response.get("error_code"):
        call.response = {"session_id": call.request["session_id"]}


@fault("where it begins and ends", "list_offsets", "A consumer that starts at the end gets an old record.")
def lists_the_last_record_as_the_end(call: Call) -> None:
    if all(each["timestamp"] == LATEST for each in having(call.request, "timestamp")):
        edit(call.response, "offset", lambda offset: offset - (offset > 0))


@fault("where it begins and ends", "list_offsets", "A consumer that starts at the beginning misses all existing records.")
def lists_the_end_as_the_beginning(call: Call) -> None:
    edit(call.request, "timestamp", lambda timestamp: LATEST if timestamp == EARLIEST else timestamp)


@fault("found by timestamp", "list_offsets", "A replay from a point in time misses the records of exactly that time.")
def searches_after_the_timestamp(call: Call) -> None:
    edit(call.request, "timestamp", lambda timestamp: timestamp + (timestamp >= 0))


@fault("found by timestamp", "list_offsets", "offsetsForTimes gives wrong positions when the partitions have different times.")
def searches_all_partitions_for_the_first_timestamp(call: Call) -> None:
    first = partitions(call.request["topics"])[0][1]["timestamp"]
    edit(call.request, "timestamp", lambda timestamp: first if min(first, timestamp) >= 0 else timestamp)


@fault("validate its position", "offset_for_leader_epoch", "A Java consumer that validates its position assumes a truncation and reads everything again.")
def ends_every_leader_epoch_at_zero(call: Call) -> None:
    put(call.response, "end_offset", 0)


@fault("where it begins and ends", "fetch", "A consumer pauses for five minutes after each fetch.")
def throttles_every_fetch(call: Call) -> None:
    call.response["throttle_time_ms"] = 300_000
