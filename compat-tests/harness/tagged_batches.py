"""Encodes and decodes record batches with keys and headers, fast enough for millions of records."""

import ctypes
import gzip
import io
import struct
from collections.abc import Iterator, Sequence
from typing import NamedTuple

START_MS = 1_700_000_000_000
GZIP, CONTROL = 0x01, 0x20
_ISAL = ctypes.CDLL("libisal.so.2")  # a dependency of the broker


class Row(NamedTuple):
    key: str
    headers: dict[str, str]
    elapsed_ms: int = 0
    value: bytes = b"value"


class Batch(NamedTuple):
    base: int
    end: int
    attributes: int
    keys: list[tuple[int, bytes]]  # by offset
    data: bytes


def _crc(data: bytes) -> bytes:
    return struct.pack(">i", ~_ISAL.crc32_iscsi(data, len(data), -1))


def _varint(number: int) -> bytes:
    number <<= 1
    encoded = b""
    while number >= 0x80:
        encoded += bytes([number & 0x7F | 0x80])
        number >>= 7
    return encoded + bytes([number])


def _read_varint(source: io.BytesIO) -> int:
    number = shift = 0
    while (byte := source.read(1)[0]) & 0x80:
        number |= (byte & 0x7F) << shift
        shift += 7
    return (number | byte << shift) >> 1


def _sized(data: bytes) -> bytes:
    return _varint(len(data)) + data


def _record(delta: int, row: Row) -> bytes:
    headers = _varint(len(row.headers)) + b"".join(_sized(name.encode()) + _sized(value.encode()) for name, value in row.headers.items())
    return _sized(b"\0" + _varint(row.elapsed_ms) + _varint(delta) + _sized(row.key.encode()) + _sized(row.value) + headers)


def reseal(batch: bytes) -> bytes:
    return batch[:17] + _crc(batch[21:]) + batch[21:]


def encode(rows: Sequence[Row], compressed: bool = False) -> bytes:
    body = b"".join(_record(delta, row) for delta, row in enumerate(rows))
    body = gzip.compress(body, 1) if compressed else body
    newest = START_MS + max(row.elapsed_ms for row in rows)
    return reseal(struct.pack(">qiibIhiqqqhii", 0, 49 + len(body), -1, 2, 0, compressed, len(rows) - 1, START_MS, newest, -1, -1, -1, len(rows)) + body)


def decode(data: bytes) -> Iterator[Batch]:
    while data:
        base, size, attributes, last_delta, count = struct.unpack_from(">qi9xhi30xi", data)
        batch, data = data[:12 + size], data[12 + size:]
        assert batch == reseal(batch), "wrong CRC"
        body = io.BytesIO(gzip.decompress(batch[61:]) if attributes & GZIP else batch[61:])
        keys = []
        for _ in range(count):
            record = io.BytesIO(body.read(_read_varint(body))[1:])
            _read_varint(record)
            keys.append((base + _read_varint(record), record.read(_read_varint(record))))
        assert not body.read(), "wrong record count"
        yield Batch(base, base + last_delta + 1, attributes, keys, batch)
