"""A server on the loopback interface that can be stopped, killed, paused and wiped."""

import abc
import functools
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Mapping
from typing import Any

HOST = "127.0.0.1"
TIMEOUT_FACTOR = int(os.environ.get("BRAID_TIMEOUT_FACTOR") or 1)  # for an overloaded machine
TIMEOUT_SECONDS = 90 * TIMEOUT_FACTOR  # for what must happen; never waited out when it does
LOG_CHARACTERS_ON_FAILURE = 8000

_port_holders: list[socket.socket] = []


def wait_until[T](condition: Callable[[], T], what: str, seconds: float = TIMEOUT_SECONDS, poll_seconds: float = 0.03) -> T:
    """Polls until `condition` returns something true, and returns that."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {seconds} s for {what}")
        time.sleep(poll_seconds)
    return result


def pause_process(process: subprocess.Popen[Any]) -> None:
    """Waits until all threads have stopped. On a busy machine, they could otherwise still serve the next request."""
    process.send_signal(signal.SIGSTOP)
    events = os.WSTOPPED | os.WEXITED | os.WNOWAIT | os.WNOHANG
    wait_until(lambda: process.poll() is not None or os.waitid(os.P_PID, process.pid, events), "the process to stop", poll_seconds=0.001)


def reserve_port() -> int:
    """A loopback port that the kernel gives to nobody else while this process runs. A server can listen on it; until then, it refuses connections."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind((HOST, 0))
    _port_holders.append(holder)
    return int(holder.getsockname()[1])


@functools.cache
def without_aws() -> dict[str, str]:
    """Variables that hide the user's AWS profile, and replace AWS's endpoints with a loopback port that refuses connections."""
    nowhere = f"http://{HOST}:{reserve_port()}"
    return {"AWS_SHARED_CREDENTIALS_FILE": os.devnull, "AWS_CONFIG_FILE": os.devnull, "AWS_ENDPOINT_URL": nowhere, "AWS_EC2_METADATA_SERVICE_ENDPOINT": nowhere}


def clean_environment(extra: Mapping[str, str] | None = None) -> dict[str, str]:
    """This process's environment, without the variables that configure a broker, etcd, or an S3 client or server."""
    prefixes = ("KAFKA_", "BRAID_", "CLUSTER_ID", "ETCD", "AWS_", "VGW_", "MINIO_", "GARAGE_")
    kept = {name: value for name, value in os.environ.items() if not name.startswith(prefixes)}
    return {**kept, **without_aws(), **(extra or {})}


class ServerProcess(abc.ABC):
    """Its data is in `directory`, and the output of all its runs in `log_path`. Changes to `environment` take effect at the next start."""

    START_SECONDS = TIMEOUT_SECONDS
    POLL_SECONDS = 0.03

    def __init__(self, directory: pathlib.Path, log_path: pathlib.Path | None = None, **popen_options: Any) -> None:
        self.directory = directory
        self.log_path = log_path or directory.with_suffix(".log")
        self.log_path.touch()
        self.process: subprocess.Popen[bytes] | None = None
        self.paused = False
        self.environment: dict[str, str] = {}
        self._popen_options = popen_options
        self._log_start = 0

    @abc.abstractmethod
    def command(self) -> list[str]:
        """The program and its arguments."""

    @abc.abstractmethod
    def is_started(self) -> bool:
        """Whether the current run has finished its startup."""

    @property
    def running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def start(self, wait: bool = True) -> None:
        assert not self.running, f"{self.directory.name} is already running"
        self.paused = False
        with self.log_path.open("ab") as log:
            self._log_start = log.tell()
            options = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, "env": clean_environment(self.environment), **self._popen_options}
            self.process = subprocess.Popen(self.command(), **options)
        if wait:
            self.await_start()

    def await_start(self) -> None:
        try:
            wait_until(lambda: not self.running or self.is_started(), f"{self.directory.name} to start", self.START_SECONDS, self.POLL_SECONDS)
        except AssertionError as timeout:
            raise AssertionError(f"{timeout}:\n{self.log()[-LOG_CHARACTERS_ON_FAILURE:]}") from None
        if not self.running:
            raise AssertionError(f"{self.directory.name} did not start:\n{self.log()}")

    def signal(self, number: int = signal.SIGTERM) -> None:
        if self.process is not None:
            self.process.send_signal(number)

    def wait(self) -> int:
        """Waits for the process to end, and returns its exit code."""
        assert self.process is not None
        return self.process.wait(TIMEOUT_SECONDS)

    def stop(self) -> int:
        self.signal()
        self.resume()
        return self.wait()

    def kill(self) -> None:
        if self.running:
            self.signal(signal.SIGKILL)
            self.wait()

    def pause(self) -> None:
        self.paused = True
        if self.process is not None:
            pause_process(self.process)

    def resume(self) -> None:
        self.signal(signal.SIGCONT)
        self.paused = False

    def wipe(self) -> None:
        """Kills the server and deletes its data."""
        self.kill()
        if self.directory.exists():
            shutil.rmtree(self.directory)

    def log(self) -> str:
        """The output of the latest run."""
        return self.log_path.read_bytes()[self._log_start:].decode(errors="replace")

    def cpu_seconds(self) -> float:
        assert self.process is not None
        return time.clock_gettime(~self.process.pid << 3 | 2)  # the id that clock_getcpuclockid() returns on Linux

    def logged(self, text: str) -> list[str]:
        """Waits for lines with this text, and returns them."""
        try:
            wait_until(lambda: text in self.log(), f"{self.directory.name} to log {text!r}", poll_seconds=self.POLL_SECONDS)
        except AssertionError as timeout:
            raise AssertionError(f"{timeout}:\n{self.log()[-LOG_CHARACTERS_ON_FAILURE:]}") from None
        return [line for line in self.log().splitlines() if text in line]

    def close(self) -> None:
        self.kill()
