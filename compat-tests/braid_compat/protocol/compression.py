"""Kafka's codecs without third-party modules.

Snappy, LZ4 and zstd are written as valid streams that compress only blocks of one repeated byte.
Any stream can be read, because a broker may compress a batch again."""

from __future__ import annotations

import ctypes
import ctypes.util
import functools
import gzip
import io
import struct
import zlib
from collections.abc import Iterator

from braid_compat.limits import BATCH_BYTES_MAX
from braid_compat.protocol.codec import read_exactly, read_varint, write_varint

# The number of each codec in a batch's attributes. librdkafka writes bare Snappy, and Java frames it.
CODECS = {"none": 0, "gzip": 1, "snappy": 2, "framed snappy": 2, "lz4": 3, "zstd": 4}
BLOCK_BYTES = 1 << 15
SNAPPY_FRAME = b"\x82SNAPPY\0" + struct.pack(">ii", 1, 1)
LZ4_MAGIC, ZSTD_MAGIC = struct.pack("<I", 0x184D2204), struct.pack("<I", 0xFD2FB528)
LZ4_DESCRIPTOR = b"\x60\x40\x82"  # independent blocks of up to 64 KiB, and the checksum of these two bytes
ZSTD_DESCRIPTOR = b"\x00\x38"  # no content size, and a window of 128 KiB
LZ4_UNCOMPRESSED = 1 << 31
ZSTD_RAW, ZSTD_RUN = range(2)  # types of blocks
ZSTD_END = b"\1\0\0"  # an empty block that is marked as the last


class MissingLibrary(Exception):
    """This machine cannot decompress the data."""


def _blocks(data: bytes) -> Iterator[bytes]:
    return (data[at:at + BLOCK_BYTES] for at in range(0, len(data), BLOCK_BYTES))


def _is_run(block: bytes) -> bool:
    return block == block[:1] * BLOCK_BYTES


def _snappy_block(block: bytes) -> bytes:
    """A run is a literal of 64 bytes, and copies of the same length."""
    literal = block[:64] if _is_run(block) else block
    return struct.pack("<BH", 61 << 2, len(literal) - 1) + literal + struct.pack("<BH", 63 << 2 | 2, 1) * ((len(block) - len(literal)) // 64)


def _snappy(data: bytes) -> bytes:
    return write_varint(len(data)) + b"".join(map(_snappy_block, _blocks(data)))


def _lz4_block(block: bytes) -> bytes:
    """A run is one literal, a match, and the 12 literals that keep a match away from the end of a block."""
    if not _is_run(block):
        return struct.pack("<I", len(block) | LZ4_UNCOMPRESSED) + block
    full, rest = divmod(len(block) - 13 - 19, 255)  # the token stands for the first 19 bytes of the match
    sequences = b"\x1f" + block[:1] + b"\1\0" + b"\xff" * full + bytes([rest, 12 << 4]) + block[:12]
    return struct.pack("<I", len(sequences)) + sequences


def _zstd_block(block: bytes) -> bytes:
    kind, content = (ZSTD_RUN, block[:1]) if _is_run(block) else (ZSTD_RAW, block)
    return (len(block) << 3 | kind << 1).to_bytes(3, "little") + content


def compress(codec: str, data: bytes) -> bytes:
    if codec == "gzip":
        return gzip.compress(data, 1)
    if codec == "snappy":
        return _snappy(data)
    if codec == "framed snappy":
        return SNAPPY_FRAME + b"".join(struct.pack(">i", len(block)) + block for block in map(_snappy, _blocks(data)))
    if codec == "lz4":
        return LZ4_MAGIC + LZ4_DESCRIPTOR + b"".join(map(_lz4_block, _blocks(data))) + bytes(4)
    if codec == "zstd":
        return ZSTD_MAGIC + ZSTD_DESCRIPTOR + b"".join(map(_zstd_block, _blocks(data))) + ZSTD_END
    return data


def _little_endian(source: io.BytesIO, size: int) -> int:
    return int.from_bytes(read_exactly(source, size), "little")


def _repeat(out: bytearray, distance: int, length: int) -> None:
    """Appends a match, which may overlap its own end."""
    if not 0 < distance <= len(out) or len(out) + length > BATCH_BYTES_MAX:
        raise ValueError("a match is out of range")
    pattern = out[len(out) - distance:len(out) - distance + length]
    out += (pattern * (length // len(pattern) + 1))[:length]


def _read_gzip(data: bytes) -> bytes:
    stream = zlib.decompressobj(wbits=31)
    out = stream.decompress(data, BATCH_BYTES_MAX)
    if not stream.eof:
        raise ValueError("a gzip stream does not end")
    return out


def _read_snappy(data: bytes) -> bytes:
    source, out = io.BytesIO(data), bytearray()
    size = read_varint(source)
    while tag := source.read(1):
        rest, kind = divmod(tag[0], 4)
        if kind == 0:
            out += read_exactly(source, 1 + (rest if rest < 60 else _little_endian(source, rest - 59)))
        elif kind == 1:
            _repeat(out, rest >> 3 << 8 | _little_endian(source, 1), 4 + rest % 8)
        else:
            _repeat(out, _little_endian(source, 2 if kind == 2 else 4), 1 + rest)
    if len(out) != size:
        raise ValueError("a Snappy block has the wrong length")
    return bytes(out)


def _read_framed_snappy(data: bytes) -> bytes:
    source, out = io.BytesIO(data[len(SNAPPY_FRAME):]), bytearray()
    while size := source.read(4):
        out += _read_snappy(read_exactly(source, int.from_bytes(size, "big")))
        if len(out) > BATCH_BYTES_MAX:
            raise ValueError("a Snappy stream is too long")
    return bytes(out)


def _lz4_length(source: io.BytesIO, nibble: int) -> int:
    length, more = nibble, 255 if nibble == 15 else 0
    while more == 255:
        more = _little_endian(source, 1)
        length += more
    return length


def _read_lz4_block(block: bytes, out: bytearray) -> None:
    source = io.BytesIO(block)
    while token := source.read(1):
        out += read_exactly(source, _lz4_length(source, token[0] >> 4))
        if source.tell() < len(block):  # the last sequence has no match
            _repeat(out, _little_endian(source, 2), 4 + _lz4_length(source, token[0] & 15))


def _read_lz4(data: bytes) -> bytes:
    source, out = io.BytesIO(data), bytearray()
    if source.read(4) != LZ4_MAGIC:
        raise ValueError("it is not an LZ4 frame")
    flags = read_exactly(source, 2)[0]
    read_exactly(source, 9 if flags & 0x08 else 1)  # the content size, and the checksum of the descriptor
    while size := _little_endian(source, 4):
        block = read_exactly(source, size & ~LZ4_UNCOMPRESSED)
        if size & LZ4_UNCOMPRESSED:
            out += block
        else:
            _read_lz4_block(block, out)
        read_exactly(source, 4 if flags & 0x10 else 0)  # the block's checksum
    return bytes(out)


@functools.cache
def _libzstd() -> ctypes.CDLL:
    try:
        return ctypes.CDLL(ctypes.util.find_library("zstd") or "libzstd.so.1")
    except OSError:
        raise MissingLibrary("the broker has compressed a batch with zstd, and this machine has no libzstd to read it") from None


def _read_own_zstd(data: bytes) -> bytes | None:
    """None for a stream that compress() would not write."""
    source, out = io.BytesIO(data), bytearray()
    if source.read(len(ZSTD_MAGIC + ZSTD_DESCRIPTOR)) != ZSTD_MAGIC + ZSTD_DESCRIPTOR:
        return None
    while source.tell() < len(data) - len(ZSTD_END) and len(out) <= BATCH_BYTES_MAX:
        size, flags = divmod(_little_endian(source, 3), 8)
        if flags not in (ZSTD_RAW << 1, ZSTD_RUN << 1):
            return None
        out += read_exactly(source, 1) * size if flags else read_exactly(source, size)
    return bytes(out) if source.read() == ZSTD_END else None


def _read_zstd(data: bytes) -> bytes:
    if (plain := _read_own_zstd(data)) is not None:
        return plain
    decompress_frames, out = _libzstd().ZSTD_decompress, ctypes.create_string_buffer(BATCH_BYTES_MAX)
    decompress_frames.restype = ctypes.c_size_t
    size = decompress_frames(out, ctypes.c_size_t(len(out)), data, ctypes.c_size_t(len(data)))
    if size > len(out):  # its error codes are the largest numbers
        raise ValueError("it is not a zstd frame")
    return ctypes.string_at(out, size)


def decompress(number: int, data: bytes) -> bytes:
    """Raises MissingLibrary. For corrupt data, it raises EOFError, IndexError, ValueError or zlib.error."""
    if number == CODECS["none"]:
        return data
    if number == CODECS["gzip"]:
        return _read_gzip(data)
    if number == CODECS["snappy"]:
        return _read_framed_snappy(data) if data[:8] == SNAPPY_FRAME[:8] else _read_snappy(data)
    if number == CODECS["lz4"]:
        return _read_lz4(data)
    if number == CODECS["zstd"]:
        return _read_zstd(data)
    raise ValueError(f"codec {number} does not exist")
