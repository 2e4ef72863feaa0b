"""The limits of a volume, and their command-line options."""

import argparse
import contextlib
import dataclasses
import os

GIB_MAX = 1024
DEFAULT_GIB_MAX = 16


@dataclasses.dataclass(frozen=True)
class Model:
    iops: int
    mib_per_second: int
    latency_ms: float

    def __str__(self) -> str:
        return f"{self.iops:,} IOPS, {self.mib_per_second:,} MiB/s, {self.latency_ms:g} ms"

    def argument(self) -> str:
        """The inverse of parse_model()."""
        return f"{self.iops},{self.mib_per_second},{self.latency_ms}"


CLOUD = Model(3000, 125, 0.7)


def parse_model(text: str) -> Model:
    """The bounds keep the time for creating the file system short."""
    if text == "cloud":
        return CLOUD
    with contextlib.suppress(ValueError):
        iops, rate, latency = text.split(",")
        if 100 <= int(iops) <= 10**6 and 1 <= int(rate) <= 10**6 and 0.001 <= float(latency) <= 100:
            return Model(int(iops), int(rate), float(latency))
    raise argparse.ArgumentTypeError(f"{text!r} is neither cloud nor IOPS,MIB_PER_S,LATENCY_MS from 100,1,0.001 to 1000000,1000000,100")


def parse_gib(text: str) -> int:
    if not text.isdecimal() or not 1 <= int(text) <= GIB_MAX:
        raise argparse.ArgumentTypeError(f"{text!r} is not an integer from 1 to {GIB_MAX}")
    return int(text)


def default_gib() -> int:
    """A full volume leaves a third of the memory."""
    memory_bytes = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return max(1, min(DEFAULT_GIB_MAX, memory_bytes * 2 // 3 // 2**30))


def add_volume_options(parser: argparse.ArgumentParser, purpose: str) -> None:
    parser.add_argument("--volume", type=parse_model, metavar="MODEL", help=f"{purpose}: cloud ({CLOUD}) or IOPS,MIB_PER_S,LATENCY_MS; needs root and FUSE")
    parser.add_argument("--volume-gib", type=parse_gib, default=default_gib(), metavar="N",
                        help="the size of a volume; every block that was ever written takes memory (default: %(default)s)")
