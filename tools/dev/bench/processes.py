"""Child processes that never outlive the runner, and the kernel's accounting of a process."""

import collections
import contextlib
import ctypes
import os
import pathlib
import re
import select
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from typing import IO, Self

from harness import pidfd
from harness.broker import PROGRAM
from harness.server_process import clean_environment

WAIT_SECONDS = 120  # for anything whose duration does not depend on the size of the benchmark
CLEANUP_SECONDS = 10  # between SIGTERM and SIGKILL; `braid bench` deletes its topic meanwhile
ERROR_CHARACTERS = 1500
MIB = 1 << 20
_PR_SET_PDEATHSIG = 1
_prctl = ctypes.CDLL(None).prctl
_RUNNER_PID = os.getpid()


class Failed(Exception):
    """A measurement has no result. The text says why."""


def build_file(name: str) -> pathlib.Path:
    path = pathlib.Path(PROGRAM).parent / name
    if not path.exists():
        raise Failed(f"{path} is missing; ./dev bench builds it")
    return path


def die_with_parent() -> None:
    """A preexec_fn that covers even SIGKILL to the runner. The kernel watches the parent thread, so only the main thread may start processes."""
    _prctl(_PR_SET_PDEATHSIG, int(signal.SIGKILL))
    if os.getppid() != _RUNNER_PID:  # it died before that call
        os._exit(1)


def _text_of(file: IO[bytes]) -> str:
    return os.pread(file.fileno(), os.fstat(file.fileno()).st_size, 0).decode(errors="replace")


class Child:
    """A running program. Its output goes to temporary files, so it never waits for a reader. Leaving the context ends it."""

    def __init__(self, command: Sequence[object]) -> None:
        self.name = pathlib.Path(str(command[0])).name
        self._output, self._errors = tempfile.TemporaryFile(), tempfile.TemporaryFile()
        self.process = subprocess.Popen([str(word) for word in command], stdin=subprocess.PIPE, stdout=self._output, stderr=self._errors, bufsize=0,
                                        env=clean_environment(), preexec_fn=die_with_parent)
        self._pidfd = pidfd.open_process(self.process.pid)

    def errors(self) -> str:
        return _text_of(self._errors)

    def write_line(self, line: str = "") -> None:
        assert self.process.stdin
        self.process.stdin.write(f"{line}\n".encode())

    def ends_within(self, seconds: float) -> bool:
        """Returns as soon as the program ends, which Popen.wait() with a timeout does not."""
        poller = select.poll()
        poller.register(self._pidfd, select.POLLIN)
        return bool(poller.poll(1000 * seconds))

    def failure(self, what: str) -> Failed:
        return Failed(f"{self.name} {what}: {(self.errors() or _text_of(self._output))[-ERROR_CHARACTERS:]}")

    def wait_until(self, condition: Callable[[], object], what: str, seconds: float = WAIT_SECONDS) -> None:
        """Fails if the program ends first."""
        deadline = time.monotonic() + seconds
        while not condition():
            if self.ends_within(0.02):
                raise self.failure(f"exited with code {self.process.wait()} before {what}")
            if time.monotonic() > deadline:
                raise self.failure(f"timed out after {seconds:.0f} s before {what}")

    def output(self, seconds: float = WAIT_SECONDS, meanwhile: Callable[[], object] = lambda: None) -> str:
        """Closes standard input, waits for the exit code 0, and returns standard output."""
        assert self.process.stdin
        self.process.stdin.close()
        deadline = time.monotonic() + seconds
        while not self.ends_within(0.1):
            meanwhile()
            if time.monotonic() > deadline:
                raise self.failure(f"timed out after {seconds:.0f} s")
        if self.process.wait() != 0:
            raise self.failure(f"exited with code {self.process.returncode}")
        return _text_of(self._output)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.terminate()
        self.ends_within(CLEANUP_SECONDS)
        self.process.kill()
        self.process.wait(WAIT_SECONDS)
        os.close(self._pidfd)
        for file in (self.process.stdin, self._output, self._errors):
            if file:
                file.close()


def output_of(command: Sequence[object], seconds: float = WAIT_SECONDS) -> str:
    with Child(command) as child:
        return child.output(seconds)


def cpu_seconds(pids: Iterable[int]) -> float:
    """From the processes' CPU clocks. The clock id is what clock_getcpuclockid() returns on Linux."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def thread_nanoseconds(pids: Iterable[int]) -> collections.Counter[str]:
    """CPU time by thread name. The main threads count as "main"."""
    times: collections.Counter[str] = collections.Counter()
    for pid in pids:
        for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
                times["main" if task.name == str(pid) else (task / "comm").read_text().strip()] += int((task / "schedstat").read_text().split()[0])
    return times


def context_switches(pid: int) -> int:
    """Of all threads."""
    total = 0
    for task in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            total += counter(pid, f"task/{task}/status", "(?:non)?voluntary_ctxt_switches")
    return total


def open_descriptors(pid: int) -> int:
    return len(os.listdir(f"/proc/{pid}/fd"))


def counter(pid: int, file: str, name: str) -> int:
    """A line of /proc/PID/status or /proc/PID/io. A process that has ended has no memory lines, which gives 0."""
    return sum(map(int, re.findall(rf"^{name}:\s*(\d+)", pathlib.Path(f"/proc/{pid}/{file}").read_text(), re.MULTILINE)))
