"""Small disks, and ways to fill them."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Iterator

from harness.records_on_the_wire import produce, record_batch

STORAGE_ERROR = 56
MIB = 1 << 20
BATCH = record_batch(value=b"x" * (256 << 10))


@contextlib.contextmanager
def small_disk(size_mib):
    """A directory with so much space, or a skip."""
    with tempfile.TemporaryDirectory() as place:
        command = ["mount", "-t", "tmpfs", "-o", f"size={size_mib}m", "tmpfs", place]
        if os.geteuid() != 0 or not shutil.which("mount") or subprocess.run(command, capture_output=True, check=False).returncode != 0:
            raise unittest.SkipTest("file systems can't be mounted here")
        try:
            yield pathlib.Path(place)
        finally:
            subprocess.run(["umount", place], check=True)


@contextlib.contextmanager
def mounted(image: pathlib.Path, place: pathlib.Path, options: str = "loop") -> Iterator[pathlib.Path]:
    """Mounts the image of a file system, or skips the test."""
    place.mkdir(exist_ok=True)
    done = subprocess.run(["mount", "-o", options, image, place], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise unittest.SkipTest(done.stderr.strip())
    try:
        yield place
    finally:
        subprocess.run(["umount", place], check=True)


def fill(path):
    """Takes all that is left."""
    with open(path, "wb", buffering=0) as ballast:
        with contextlib.suppress(OSError):
            while True:
                ballast.write(b"\0" * MIB)
        with contextlib.suppress(OSError):
            while True:
                ballast.write(b"\0" * 4096)


def is_on_tmpfs(path: pathlib.Path | str) -> bool:
    return subprocess.check_output(["stat", "-f", "-c", "%T", path], text=True).strip() == "tmpfs"


def until_refused(client, topic):
    """The error that ends a row of batches; 0: none, as far as any test goes."""
    errors = (produce(client, topic, 0, batch=BATCH).error for _ in range(128 * MIB // len(BATCH)))
    return next(filter(None, errors), 0)
