"""Records, and batches of them in format 2."""

from __future__ import annotations

import dataclasses
import io
import struct
import time
import zlib
from collections.abc import Iterator, Sequence

from braid_compat.protocol.batch_encoding import crc32c, varint
from braid_compat.protocol.codec import read_exactly, read_varint
from braid_compat.protocol.compression import CODECS, compress, decompress

HEADER = struct.Struct(">qiibIhiqqqhii")
LENGTH_END, CRC_END = 12, 21  # the length counts from the first position, and the checksum covers the bytes from the second
CODEC_BITS, LOG_APPEND_TIME, TRANSACTIONAL, CONTROL = 7, 8, 16, 32  # in a batch's attributes
ABORT_KEY = bytes(4)  # of the record in a control batch


class CorruptBatch(Exception):
    """The text says why a consumer cannot read the batch."""


def now_ms() -> int:
    return int(time.time() * 1000)


@dataclasses.dataclass(frozen=True)
class Record:
    key: bytes | None = None
    value: bytes | None = None
    headers: tuple[tuple[str, bytes | None], ...] = ()
    timestamp: int = dataclasses.field(default_factory=now_ms)
    offset: int = -1  # in a record that was read


@dataclasses.dataclass(frozen=True)
class Batch:
    """A batch that was read."""

    base_offset: int
    last_offset: int
    leader_epoch: int
    attributes: int
    max_timestamp: int
    producer_id: int
    producer_epoch: int
    base_sequence: int
    records: list[Record]


def _sized(data: bytes | None) -> bytes:
    return varint(-1) if data is None else varint(len(data)) + data


def _encode_record(record: Record, offset_delta: int, base_timestamp: int) -> bytes:
    headers = b"".join(_sized(name.encode()) + _sized(value) for name, value in record.headers)
    return _sized(b"".join((b"\0", varint(record.timestamp - base_timestamp), varint(offset_delta), _sized(record.key), _sized(record.value),
                            varint(len(record.headers)), headers)))


def encode_records(records: Sequence[Record]) -> bytes:
    """The body of a batch before its compression."""
    return b"".join(_encode_record(record, index, records[0].timestamp) for index, record in enumerate(records))


def encode_batch(records: Sequence[Record], codec: str = "none", *, producer_id: int = -1, producer_epoch: int = -1, base_sequence: int = -1,
                 attributes: int = 0, base_offset: int = 0, leader_epoch: int = -1, max_timestamp: int | None = None) -> bytes:
    """`codec` is a key of compression.CODECS. The records get consecutive offsets."""
    body = compress(codec, encode_records(records))
    covered = struct.pack(">hiqqqhii", attributes & ~CODEC_BITS | CODECS[codec], len(records) - 1, records[0].timestamp,
                          max(record.timestamp for record in records) if max_timestamp is None else max_timestamp, producer_id, producer_epoch,
                          base_sequence, len(records)) + body
    return struct.pack(">qiibI", base_offset, CRC_END - LENGTH_END + len(covered), leader_epoch, 2, crc32c(covered)) + covered


def read_signed(source: io.BytesIO) -> int:
    number = read_varint(source)
    return (number >> 1) ^ -(number & 1)


def read_sized(source: io.BytesIO) -> bytes | None:
    length = read_signed(source)
    return None if length < 0 else read_exactly(source, length)


def _decode_record(source: io.BytesIO, base_offset: int, base_timestamp: int, append_time: int | None) -> Record:
    record = io.BytesIO(read_exactly(source, read_signed(source)))
    read_exactly(record, 1)
    timestamp, offset = base_timestamp + read_signed(record), base_offset + read_signed(record)
    key, value = read_sized(record), read_sized(record)
    headers = tuple((read_exactly(record, read_signed(record)).decode(), read_sized(record)) for _ in range(read_signed(record)))
    if record.read(1):
        raise ValueError("a record has surplus bytes")
    return Record(key, value, headers, timestamp if append_time is None else append_time, offset)


def decode_batch(data: bytes, checks_crc: bool = True) -> Batch:
    """Raises CorruptBatch or compression.MissingLibrary. The checksum takes most of the time for large records."""
    try:
        base, _, leader_epoch, magic, crc, attributes, last_delta, first_ms, max_ms, producer, epoch, sequence, count = HEADER.unpack_from(data)
        if magic != 2:
            raise ValueError(f"its magic byte is {magic}")
        if checks_crc and crc != crc32c(data[CRC_END:]):
            raise ValueError("its checksum is wrong")
        source = io.BytesIO(decompress(attributes & CODEC_BITS, data[HEADER.size:]))
        records = [_decode_record(source, base, first_ms, max_ms if attributes & LOG_APPEND_TIME else None) for _ in range(count)]
        if source.read(1):
            raise ValueError("it has surplus bytes")
    except (EOFError, IndexError, OverflowError, RecursionError, ValueError, struct.error, zlib.error) as error:
        raise CorruptBatch(str(error)) from None
    return Batch(base, base + last_delta, leader_epoch, attributes, max_ms, producer, epoch, sequence, records)


def split_batches(data: bytes) -> Iterator[bytes]:
    """Like a consumer, it ignores a batch that the size limit of a fetch has cut off."""
    at = 0
    while at + LENGTH_END <= len(data):
        end = at + LENGTH_END + struct.unpack_from(">I", data, at + 8)[0]
        if end > len(data):
            return
        yield data[at:end]
        at = end


def decode_batches(data: bytes | None) -> list[Batch]:
    return [decode_batch(each) for each in split_batches(data or b"")]
