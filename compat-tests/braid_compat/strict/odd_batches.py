"""Record batches that are right, or wrong in what one names; and a table of bad ones with what a broker answers."""

import gzip
import struct
import time

from braid_compat.protocol.batch_encoding import crc32c, varint

CORRUPT_MESSAGE, MESSAGE_TOO_LARGE, INVALID_TIMESTAMP, NOT_AUTHORIZED, UNKNOWN_CODEC, INVALID_RECORD = 2, 10, 32, 53, 76, 87
CONTROL, TRANSACTIONAL, LOG_APPEND_TIME = 32, 16, 8  # bits of the attributes
GZIP, SNAPPY, LZ4, ZSTD = 1, 2, 3, 4
INT_MAX = 2**31 - 1
TWO_HOURS_MS = 7_200_000


def record(delta, key=varint(1) + b"k", value=varint(1) + b"v", headers=varint(0), later_ms=0, length_error=0):
    """Key, value and headers with their lengths and counts, right or wrong."""
    body = b"\0" + varint(later_ms) + varint(delta) + key + value + headers
    return varint(len(body) + length_error) + body


def records(spoilt=1, holds=3, **fields):
    """Some, one of them with these fields."""
    return b"".join(record(delta, **(fields if delta == spoilt else {})) for delta in range(holds))


def batch(body=None, holds=3, compressed=False, base_offset=0, length=None, length_error=0, magic=2, crc_error=0, attributes=0, last_delta=None,
          moment=None, later_ms=0, latest=None, producer=-1, epoch=-1, sequence=-1, count=None):
    """A good batch of some records of this moment (ms since 1970), but for what is said."""
    body = records(holds=holds) if body is None else body
    if compressed:
        body, attributes = gzip.compress(body), attributes | GZIP
    moment = (int(time.time() * 1000) if moment is None else moment) + later_ms
    covered = struct.pack(">hiqqqhii", attributes, holds - 1 if last_delta is None else last_delta, moment, moment if latest is None else latest,
                          producer, epoch, sequence, holds if count is None else count) + body
    counted = struct.pack(">ibI", -1, magic, crc32c(covered) ^ crc_error) + covered
    return struct.pack(">qi", base_offset, len(counted) + length_error if length is None else length) + counted


def bad_batches(compressed):
    """By what is wrong: the code and the batch."""
    def of(*body, **fields):
        return batch(*body, compressed=compressed, **fields)

    return {
        "one bit of the checksum": (CORRUPT_MESSAGE, of(crc_error=1)),
        "length one too small": (CORRUPT_MESSAGE, of(length_error=-1)),
        "length one too large": (INVALID_RECORD, of(length_error=1)),
        "length negative": (CORRUPT_MESSAGE, of(length=-1)),
        "length 0": (CORRUPT_MESSAGE, of(length=0)),
        "length below the header's": (CORRUPT_MESSAGE, of(length=48)),
        "length that overflows": (INVALID_RECORD, of(length=INT_MAX)),
        "base offset 1": (INVALID_RECORD, of(base_offset=1)),
        "base offset negative": (INVALID_RECORD, of(base_offset=-1)),
        "no records": (INVALID_RECORD, of(count=0)),
        "a negative count": (INVALID_RECORD, of(count=-1)),
        "the greatest count": (INVALID_RECORD, of(count=INT_MAX, last_delta=INT_MAX - 1)),
        "a count that is not the last delta's": (INVALID_RECORD, of(last_delta=7)),
        "two batches": (INVALID_RECORD, of() + of()),
        "an empty field": (INVALID_RECORD, b""),
        "a null field": (INVALID_RECORD, None),
        "a control batch": (INVALID_RECORD, of(attributes=CONTROL)),
        "a producer without a sequence": (INVALID_RECORD, of(producer=5, epoch=0)),
        "a transaction without an id": (NOT_AUTHORIZED, of(attributes=TRANSACTIONAL)),
        "magic 0": (INVALID_RECORD, of(magic=0)),
        "magic 1": (INVALID_RECORD, of(magic=1)),
        "magic 3": (CORRUPT_MESSAGE, of(magic=3)),
        "magic negative": (CORRUPT_MESSAGE, of(magic=-1)),
        "a record one too long": (INVALID_RECORD, of(records(0, length_error=1))),
        "a record one too short": (INVALID_RECORD, of(records(2, length_error=-1))),
        "a record beyond the end": (INVALID_RECORD, of(records(2, length_error=500))),
        "a byte behind the last record": (INVALID_RECORD, of(records() + b"x")),
        "a varint of six bytes": (INVALID_RECORD, of(records(key=b"\x82\x80\x80\x80\x80\0k"))),
        "a negative count of headers": (INVALID_RECORD, of(records(headers=varint(-1)))),
        "more headers than there are": (INVALID_RECORD, of(records(headers=varint(99)))),
        "a header without a key": (INVALID_RECORD, of(records(headers=varint(1) + varint(-1) + varint(-1)))),
        "a header's key beyond the end": (INVALID_RECORD, of(records(headers=varint(1) + varint(50) + b"h"))),
        "offset deltas with a gap": (INVALID_RECORD, of(record(0) + record(5) + record(2))),
        "a key of -2 bytes": (INVALID_RECORD, of(records(key=varint(-2)))),
        "a value of -2 bytes": (INVALID_RECORD, of(records(value=varint(-2)))),
        "a batch of the future": (INVALID_TIMESTAMP, of(later_ms=TWO_HOURS_MS)),
        "a record of the future": (INVALID_TIMESTAMP, of(records(later_ms=TWO_HOURS_MS))),
    }


BAD_CODECS = {
    "codec 5": (UNKNOWN_CODEC, batch(attributes=5)),
    "codec 6": (UNKNOWN_CODEC, batch(attributes=6)),
    "codec 7": (UNKNOWN_CODEC, batch(attributes=7)),
    "what is not gzip": (INVALID_RECORD, batch(b"nonsense", attributes=GZIP)),
    "what is not Snappy": (INVALID_RECORD, batch(b"\xff\xffnonsense", attributes=SNAPPY)),
    "what is not LZ4": (INVALID_RECORD, batch(b"nonsense", attributes=LZ4)),
    "gzip that stops early": (INVALID_RECORD, batch(gzip.compress(records())[:-9], attributes=GZIP)),
}
