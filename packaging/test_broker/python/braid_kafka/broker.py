"""One broker process, with its port and its temporary directory."""

from __future__ import annotations

import atexit
import os
import pathlib
import re
import socket
import subprocess
import tempfile
import time
import warnings
from collections.abc import Iterable, Mapping
from typing import TypeVar

PACKAGE = pathlib.Path(__file__).resolve().parent
PROGRAM = PACKAGE / "bin/braid"
HOST = "127.0.0.1"
READY = b"Transitioning from RECOVERY to RUNNING"
# They are meant for the application under test or for a real broker, and would configure this one.
FOREIGN_VARIABLES = ("KAFKA_", "CLUSTER_ID", "NOTIFY_SOCKET")
SETTING_WARNING = re.compile(r" warning config: ((\S+) .*)")
POLL_SECONDS = 0.005
QUOTED_CHARACTERS_MAX = 8000

BrokerT = TypeVar("BrokerT", bound="Broker")


class BrokerError(RuntimeError):
    """The broker did not start or stop properly. The message ends with the end of its log, and `log` has all of it."""

    def __init__(self, problem: str, log: str = "") -> None:
        super().__init__(f"{problem}. Its log:\n{log[-QUOTED_CHARACTERS_MAX:]}" if log else problem)
        self.log = log


class _Reservation:
    """A port and a directory that stay the broker's while it is down. The script `guardian` cleans up, also if this process is killed."""

    def __init__(self) -> None:
        # The kernel gives a bound port to nobody else who asks for a free one. The broker can bind it too, since this socket never listens.
        self._socket = socket.socket()
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self._socket.bind((HOST, 0))
        self.port: int = self._socket.getsockname()[1]
        # In a session of its own, the guardian survives a signal to the test's process group.
        self._guardian = subprocess.Popen(["/bin/sh", PACKAGE / "guardian", os.path.abspath(tempfile.gettempdir())], bufsize=0, cwd="/",
                                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True)
        assert self._guardian.stdout
        line = os.fsdecode(self._guardian.stdout.readline()).removesuffix("\n")
        if not line.startswith("/") or not os.path.isdir(line):
            self.detach()
            self._guardian.stdout.close()
            self._guardian.wait()
            raise BrokerError(f"cannot create the broker's directory: {line}")
        self.directory = pathlib.Path(line)
        self.log = self.directory / "broker.log"

    def detach(self) -> None:
        """The guardian acts when every process has done this, or has ended."""
        assert self._guardian.stdin
        self._guardian.stdin.close()
        self._socket.close()

    def release(self) -> None:
        assert self._guardian.stdout
        self.detach()
        with self._guardian.stdout as output:
            problem = os.fsdecode(output.read())
        if self._guardian.wait() != 0:
            raise BrokerError(f"cannot delete {self.directory}: {problem}")


class Broker:
    """A broker on a free port of 127.0.0.1, with a temporary data directory. As a context manager, it calls start() and close().

    `topics` are created at the first start. Each is NAME[:PARTITIONS][:KEY=VALUE], as for `braid serve --topic`; a mapping gives partition counts.
    `settings` are broker configuration keys. `timeout` bounds each start and stop, in seconds. Use an object from one thread at a time.
    """

    def __init__(self, topics: str | Iterable[str] | Mapping[str, int] = (), settings: Mapping[str, str | int | float | bool] | None = None,
                 timeout: float = 30) -> None:
        if not isinstance(settings or {}, Mapping):
            raise TypeError('settings must be a mapping, such as {"num.partitions": 3}; several topics go into one list')
        if isinstance(topics, Mapping):
            topics = [f"{name}:{partitions}" for name, partitions in topics.items()]
        self._topics = [f"--topic={topic}" for topic in ([topics] if isinstance(topics, str) else topics)]
        self._overrides = {key: _override(key, value) for key, value in (settings or {}).items()}
        self._timeout = timeout
        self._reservation: _Reservation | None = None
        self._process: subprocess.Popen[bytes] | None = None

    def __enter__(self: BrokerT) -> BrokerT:
        self.start()
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    @property
    def port(self) -> int:
        if not self._reservation:
            raise BrokerError("the broker has an address only between start() and close()")
        return self._reservation.port

    @property
    def bootstrap_servers(self) -> str:
        """HOST:PORT. It stays the same until close()."""
        return f"{HOST}:{self.port}"

    def log(self) -> str:
        """What the broker has logged, over all its restarts. It is empty after close()."""
        return self._reservation.log.read_text(encoding="utf-8", errors="replace") if self._reservation else ""

    def start(self) -> str:
        """Returns the bootstrap address when clients are served. After stop() or kill(), the broker has its earlier port and data."""
        if not self._reservation:
            self._reservation = _Reservation()
            _open_brokers.add(self)
            try:
                self._launch(self._reservation, self._topics)
                for warning, key in SETTING_WARNING.findall(self.log()):
                    if key in self._overrides:
                        warnings.warn(f"Braid: {warning}", stacklevel=2)
            except BaseException:
                self.close()
                raise
        elif not self._process or self._process.poll() is not None:
            self._launch(self._reservation, [])
        return self.bootstrap_servers

    def stop(self) -> None:
        """Shuts the broker down with SIGTERM. Raises BrokerError if that fails, or if the broker had crashed."""
        if not self._process:
            return
        self._process.terminate()
        try:
            status = self._process.wait(self._timeout)
        except subprocess.TimeoutExpired:
            raise BrokerError(f"the broker did not stop within {self._timeout} s", self.log()) from None
        finally:
            self.kill()
        if status != 0:
            raise BrokerError(f"the broker ended with {_describe(status)}", self.log())

    def kill(self) -> None:
        """Ends the broker with SIGKILL, like a crash. No acknowledged record is lost."""
        if self._process:
            self._process.kill()
            self._process.wait()
            self._process = None

    def restart(self) -> str:
        """stop(), then start()."""
        self.stop()
        return self.start()

    def close(self) -> None:
        """Ends the broker, deletes its data and frees its port. A later start() begins anew."""
        self.kill()
        reservation, self._reservation = self._reservation, None
        if reservation and self in _open_brokers:
            _open_brokers.remove(self)
            reservation.release()

    def _launch(self, reservation: _Reservation, topics: list[str]) -> None:
        command = [str(PROGRAM), "serve", str(PACKAGE / "test.properties"), f"--port={reservation.port}", f"--default=log.dir={reservation.directory}/data",
                   *self._overrides.values(), *topics]
        environment = {name: value for name, value in os.environ.items() if not name.startswith(FOREIGN_VARIABLES)}
        with reservation.log.open("ab") as log:
            earlier_bytes = log.tell()
            try:
                # Ctrl-C in a debugger must not reach the broker, so it too gets a session of its own.
                self._process = subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
            except OSError as error:
                raise BrokerError(f"cannot run the broker: {error}") from error
        deadline = time.monotonic() + self._timeout
        while READY not in reservation.log.read_bytes()[earlier_bytes:]:
            status = self._process.poll()
            if status is not None or time.monotonic() > deadline:
                self.kill()
                problem = f"was not ready within {self._timeout} s" if status is None else f"did not start, and ended with {_describe(status)}"
                raise BrokerError(f"the broker {problem}", self.log())
            time.sleep(POLL_SECONDS)

    def _disown(self) -> None:
        if self._reservation:
            self._reservation.detach()
        self._process = None


def _override(key: str, value: object) -> str:
    if not isinstance(value, (str, int, float)):
        raise TypeError(f"the setting {key} must be a string, a number or a boolean, not {type(value).__name__}")
    return f"--override={key}={str(value).lower() if isinstance(value, bool) else value}"


def _describe(status: int) -> str:
    return f"signal {-status}" if status < 0 else f"exit code {status}"


# This also keeps a started broker alive to which the test has no reference.
_open_brokers: set[Broker] = set()


@atexit.register
def _close_all() -> None:
    for broker in list(_open_brokers):
        broker.close()


def _disown_all() -> None:
    """A forked worker can use its parent's brokers, but neither ends them nor keeps them alive."""
    while _open_brokers:
        _open_brokers.pop()._disown()


os.register_at_fork(after_in_child=_disown_all)
