"""Records of the shapes that applications write."""

from __future__ import annotations

import dataclasses
import random
from collections.abc import Iterator

from braid_compat.checks.context import Context
from braid_compat.checks.partitions import some_records
from braid_compat.protocol.compression import CODECS
from braid_compat.protocol.records import Record, now_ms

ALL_BYTES = bytes(range(256))
ZSTD_VERSIONS = {"produce": 7, "fetch": 10}
DAY_MS = 86_400_000


def noise(size: int) -> bytes:
    """No codec can compress it."""
    return random.Random(size).randbytes(size)


def keys_and_values() -> list[Record]:
    """The sizes lie on both sides of those at which a length takes another byte."""
    contents = [None, b"", b"text", "Grüße, 世界 🎉".encode(), b" \0\r\n", ALL_BYTES]
    return [*(Record(key, value) for key in contents for value in contents), *[Record(b"same", b"same")] * 3,
            *(Record(noise(size), noise(size + 1)) for size in (63, 64, 8191, 8192)), Record(b"text", None)]


def with_headers() -> list[Record]:
    lists: list[list[tuple[str, bytes | None]]] = [
        [("trace", b"1")], [], [("null", None)], [("empty", b"")], [("", b"no name")], [("twice", b"2"), ("other", b""), ("twice", b"1"), ("twice", b"1")],
        [("z", b"1"), ("a", b"2"), ("Z", b"3"), ("Content-Type", b"Text")], [("größe-世界-🎉", ALL_BYTES)], [("n" * 300, noise(9000))],
        [(f"h{number}", b"%d" % number) for number in range(150, 0, -1)]]
    records = [dataclasses.replace(record, headers=tuple(headers)) for record, headers in zip(some_records(len(lists)), lists)]
    return [*records, Record(None, None, (("only", b"headers"),)), Record(b"deleted", None, (("reason", None),))]


def with_timestamps() -> list[Record]:
    """The newest is recent, so that retention keeps the batch. The differences need up to 41 bits."""
    now = now_ms()
    return [dataclasses.replace(record, timestamp=time) for record, time in
            zip(some_records(8), (now - 5000, now - 4999, now - 4999, now - 60_000, now + 5000, now - 400 * DAY_MS, 0, now - 1))]


def of_every_shape() -> list[Record]:
    return [*with_headers(), *keys_and_values(), *with_timestamps()]


def usable_codecs(context: Context) -> Iterator[str]:
    """zstd is the last, because consumers with old versions cannot read past it."""
    for codec in CODECS:
        if codec == "zstd" and any(context.client.version_of(api) < lowest for api, lowest in ZSTD_VERSIONS.items()):
            context.leave_out("the broker's versions are too old for zstd")
        else:
            yield codec
