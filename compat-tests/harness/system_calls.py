"""The system calls of one thread, as strace sees them."""

import contextlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
from collections.abc import Iterator
from typing import NamedTuple

FINISHED = re.compile(r"^(?:\d+ +)?(?:<\.\.\. )?(\w+)(?:\(| resumed>).*\)\s+= (-?\d+)", re.MULTILINE)


class Call(NamedTuple):
    name: str
    result: int


@contextlib.contextmanager
def traced(thread: int, names: str, all_threads: bool = False) -> Iterator[list[Call]]:
    """Yields a list that holds the thread's calls of `names` (separated by commas) when the block has ended.
    A broker's first loop, which runs the lane, has the id of the process. `all_threads` adds the calls of its other threads."""
    if not shutil.which("strace"):
        raise unittest.SkipTest("strace is not installed")
    calls: list[Call] = []
    with tempfile.NamedTemporaryFile("r") as output:
        command = ["strace", "-s", "0", "-e", f"trace={names}", "-o", output.name, "-p", str(thread), *(["-f"] if all_threads else [])]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as strace:
            try:
                assert strace.stderr is not None
                if "attached" not in (status := strace.stderr.readline()):
                    raise unittest.SkipTest(status)
                yield calls
            finally:
                strace.send_signal(signal.SIGINT)
        calls += [Call(name, int(result)) for name, result in FINISHED.findall(output.read())]
