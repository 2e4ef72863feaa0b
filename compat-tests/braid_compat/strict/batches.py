"""Record batches as the comparison sees them."""

from __future__ import annotations

import functools
import io
import itertools
import struct
import zlib
from typing import Any

from braid_compat.client.guard import UNDECODABLE
from braid_compat.limits import BATCH_BYTES_MAX
from braid_compat.protocol.batch_encoding import crc32c
from braid_compat.protocol.codec import Fields, read_exactly
from braid_compat.protocol.records import CODEC_BITS, CONTROL, CRC_END, HEADER, read_signed, read_sized, split_batches
from braid_compat.strict.odd_batches import GZIP

SHOWN_BYTES_MAX = 16  # a longer key or value is shown as its length and checksum
# The fields that are left out when they have their usual value.
USUAL = {"leader_epoch": 0, "magic": 2, "attributes": 0, "producer_id": -1, "producer_epoch": -1, "base_sequence": -1}

_checksum = functools.lru_cache(maxsize=256)(crc32c)  # scenarios read the same batch thousands of times


def _shown(data: bytes | None) -> str:
    if data is None:
        return "null"
    return data.hex() if len(data) <= SHOWN_BYTES_MAX else f"({len(data)} bytes, crc32 {zlib.crc32(data):08x})"


def _records(body: bytes, count: int, is_control: bool) -> list[Any]:
    """Each is "KEY:VALUE" in hexadecimal, with its timestamp delta and headers if it has any, and its offset delta if that is not its position."""
    source = io.BytesIO(body)
    records: list[Any] = []
    for position in range(count):
        record = io.BytesIO(read_exactly(source, read_signed(source)))
        attributes, later_ms, delta = read_exactly(record, 1)[0], read_signed(record), read_signed(record)
        key, value = read_sized(record), read_sized(record)
        headers = [f"{_shown(read_sized(record))}={_shown(read_sized(record))}" for _ in range(read_signed(record))]
        if record.read(1):
            raise EOFError("a record has surplus bytes")
        notes = [f"+{later_ms}ms"] * bool(later_ms) + [f"@{delta}"] * (delta != position) + [f"attributes {attributes}"] * bool(attributes)
        if is_control:  # the coordinator's epoch is a field, because it depends on the history of the cluster
            version, coordinator_epoch = struct.unpack(">hi", value or b"")
            records.append({"marker": " ".join([_shown(key), str(version), *notes, *headers]), "coordinator_epoch": coordinator_epoch})
        else:
            records.append(" ".join([f"{_shown(key)}:{_shown(value)}", *notes, *headers]))
    if source.read(1):
        raise EOFError("a batch has surplus bytes")
    runs = ((record, len(list(same))) for record, same in itertools.groupby(records))
    return [record if length == 1 else f"{length} times {record}" for record, length in runs]


def _batch(data: bytes) -> Fields:
    base, _, leader_epoch, magic, crc, attributes, last_delta, first_ms, latest_ms, producer, epoch, sequence, count = HEADER.unpack_from(data)
    if crc != _checksum(data[CRC_END:]):
        raise EOFError("the checksum is wrong")
    given = dict(zip(USUAL, (leader_epoch, magic, attributes, producer, epoch, sequence)))
    view = {"base_offset": base, "last_offset": base + last_delta, "base_timestamp": first_ms,
            **({"max_timestamp": latest_ms} if latest_ms != first_ms else {}),
            **{name: value for name, value in given.items() if value != USUAL[name]}}
    body, codec = data[HEADER.size:], attributes & CODEC_BITS
    if codec == GZIP:  # the size depends on the library that has compressed it
        return {**view, "records": _records(zlib.decompressobj(wbits=31).decompress(body, BATCH_BYTES_MAX), count, False)}
    return {**view, "bytes": len(data), "records": f"{count} compressed" if codec else _records(body, count, bool(attributes & CONTROL))}


def _append(batches: list[Fields], batch: Fields) -> None:
    """Consecutive batches that differ only in their offsets are shown as one, with their number."""
    if batches:
        last, count = batches[-1], batches[-1].get("batches", 1)
        size = (last["last_offset"] + 1 - last["base_offset"]) // count
        if {**batch, "batches": count} == {**last, "base_offset": last["last_offset"] + 1, "last_offset": last["last_offset"] + size, "batches": count}:
            last |= {"last_offset": batch["last_offset"], "batches": count + 1}
            return
    batches.append(batch)


def batches_of(data: bytes) -> list[Fields] | str:
    """The whole batches, or "unreadable"."""
    batches: list[Fields] = []
    try:
        for each in split_batches(data):
            _append(batches, _batch(each))
    except (*UNDECODABLE, OverflowError, zlib.error):
        return "unreadable"
    return batches
