"""One broker process, with its port and its temporary directory."""

import atexit
import json
import os
import pathlib
import selectors
import socket
import subprocess
import tempfile
import time
import uuid
import warnings
from collections.abc import Iterable, Mapping
from typing import IO, Self

from braid_kafka.fault import Fault
from braid_kafka.program import PACKAGE, PROGRAM, BrokerError, environment, require_program

HOST = "127.0.0.1"
PORT_MAX = 65535
# The limit of the waits other than for a start or a stop, unless the broker's timeout is longer.
WAIT_SECONDS_MIN = 30
WAIT_SECONDS_MAX = 86400  # the system's calls take no infinite timeout
SETTINGS_ADVICE = 'settings must be a mapping, such as {"num.partitions": 3}; several topics go into one list'


def _read_line(pipe: IO[bytes] | None, seconds: float) -> bytes | None:
    """Returns a line, or what came before the pipe's end. None after the timeout."""
    assert pipe
    deadline, line = time.monotonic() + seconds, b""
    with selectors.DefaultSelector() as selector:
        selector.register(pipe, selectors.EVENT_READ)
        while not line.endswith(b"\n"):
            if not selector.select(max(deadline - time.monotonic(), 0)):
                return None
            if not (byte := os.read(pipe.fileno(), 1)):
                break
            line += byte
    return line


def _close_pipes(process: subprocess.Popen[bytes]) -> None:
    for pipe in (process.stdin, process.stdout):
        if pipe:
            pipe.close()


def _wait(process: subprocess.Popen[bytes], seconds: float, what: str) -> int:
    try:
        return process.wait(seconds)
    except subprocess.TimeoutExpired:
        raise BrokerError(f"{what} within {seconds} s") from None


class _Reservation:
    """A port and a directory that stay the broker's while it is down. The script `guardian` cleans up, also if this process is killed."""

    def __init__(self, port: int, wait_seconds: float) -> None:
        self._wait_seconds = wait_seconds
        # The kernel gives a bound port to nobody else who asks for a free one. The broker can bind it too, since this socket never listens.
        self._socket = socket.socket()
        try:
            self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self._socket.bind((HOST, port))
            # In a session of its own, the guardian survives a signal to the test's process group.
            self._guardian = subprocess.Popen(["/bin/sh", PACKAGE / "guardian", os.path.abspath(tempfile.gettempdir())], bufsize=0, cwd="/",
                                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True)
        except OSError as error:
            self._socket.close()
            raise BrokerError(f"cannot reserve {f'port {port}' if port else 'a port'} and a directory: {error}") from error
        self.port: int = self._socket.getsockname()[1]
        line = os.fsdecode(_read_line(self._guardian.stdout, wait_seconds) or f"no result within {wait_seconds} s").removesuffix("\n")
        if not line.startswith("/") or not os.path.isdir(line):
            self._socket.close()
            _close_pipes(self._guardian)
            self._guardian.kill()
            _wait(self._guardian, wait_seconds, "the broker's directory was not created")
            raise BrokerError(f"cannot create the broker's directory: {line}")
        self.directory = pathlib.Path(line)
        self.log = self.directory / "broker.log"

    def detach(self) -> None:
        """The guardian acts when every process has done this, or has ended."""
        assert self._guardian.stdin
        self._guardian.stdin.close()
        self._socket.close()

    def release(self) -> None:
        self.detach()
        try:
            problem = _read_line(self._guardian.stdout, self._wait_seconds)
        finally:
            _close_pipes(self._guardian)
        if problem is None:
            raise BrokerError(f"{self.directory} was not deleted within {self._wait_seconds} s")
        if _wait(self._guardian, self._wait_seconds, f"{self.directory} was not deleted") != 0:
            raise BrokerError(f"cannot delete {self.directory}: {os.fsdecode(problem)}")


class Broker:
    """A broker on 127.0.0.1, with a temporary data directory. As a context manager, it calls start() and close().

    `topics` are created at the first start. Each is NAME[:PARTITIONS][:KEY=VALUE], as for `braid serve --topic`; a mapping gives partition counts.
    `settings` are broker configuration keys. `timeout` bounds each start and stop, in seconds. `port` 0 picks a free port.
    Use an object from one thread at a time. A forked process can use the broker, but cannot start or end it.
    """

    def __init__(self, topics: str | Iterable[str] | Mapping[str, int] = (), settings: Mapping[str, str | int | float | bool] | None = None,
                 timeout: float = 30, port: int = 0) -> None:
        if not isinstance(port, int) or not 0 <= port <= PORT_MAX:
            raise ValueError(f"port must be a whole number from 0 to {PORT_MAX}, not {port!r}")
        if not isinstance(settings or {}, Mapping):
            raise TypeError(SETTINGS_ADVICE)
        self._topics = [f"--topic={topic}" for topic in topic_list(topics)]
        self._settings = {key: _setting_text(key, value) for key, value in (settings or {}).items()}
        self._timeout = min(timeout, WAIT_SECONDS_MAX)
        self._wait_seconds = max(self._timeout, WAIT_SECONDS_MIN)
        self._port = port
        self._reservation: _Reservation | None = None
        self._process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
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
        self._require_owner("start")
        if not self._reservation:
            require_program()
            self._reservation = _Reservation(self._port, self._wait_seconds)
            _open_brokers.add(self)
            try:
                for warning in self._launch(self._reservation, self._topics):
                    if warning.partition(" ")[0] in self._settings:
                        warnings.warn(f"Braid: {warning}", stacklevel=2)
            except BaseException:
                self.close()
                raise
        elif not self._process or self._process.poll() is not None:
            self.kill()
            self._launch(self._reservation, [])
        return self.bootstrap_servers

    def stop(self) -> None:
        """Shuts the broker down with SIGTERM. Raises BrokerError if that fails, or if the broker had crashed."""
        self._require_owner("stop")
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
        self._require_owner("kill")
        process, self._process = self._process, None
        if process:
            process.kill()
            _close_pipes(process)
            _wait(process, self._wait_seconds, "the killed broker did not end")

    def restart(self) -> str:
        """stop(), then start()."""
        self.stop()
        return self.start()

    def close(self) -> None:
        """Ends the broker, deletes its data and frees its port. A later start() begins anew. In a forked process, it only forgets the broker."""
        reservation, self._reservation = self._reservation, None
        if reservation and self in _open_brokers:
            _open_brokers.remove(self)
            try:
                self.kill()
            finally:
                reservation.release()

    def fault(self, api: str, *, error: str | int | None = None, delay: float | None = None, disconnect: bool = False, lose_response: bool = False,
              topic: str | None = None, group: str | None = None, client_id: str | None = None, count: int | None = None,
              command_config: str | os.PathLike[str] | None = None) -> Fault:
        """Makes Produce, Fetch, OffsetCommit or EndTxn requests fail: the next `count`, or all until the fault is cleared or the broker stops.

        Give one action: a Kafka `error`, a `delay` of the response in seconds, `disconnect` before the request is handled, or `lose_response` after it.
        `topic`, `group` and `client_id` select the requests. `command_config` names a file of client properties, for a broker with SASL or TLS.
        """
        def run(*words: str) -> str:
            return self._run_client("fault", *words, *([f"--command-config={os.fspath(command_config)}"] if command_config else []))

        name = uuid.uuid4().hex[:12]
        words = [flag for flag, is_set in (("--disconnect", disconnect), ("--lose-response", lose_response)) if is_set]
        for option, value in (("api", api), ("error", error), ("delay", None if delay is None else f"{round(delay * 1000)}ms"), ("topic", topic),
                              ("group", group), ("client-id", client_id), ("count", count)):
            if value is not None:
                words += [f"--{option}", ""] if value == "" else [f"--{option}={value}"]
        run("set", name, *words)
        return Fault(name, run, lambda: not self._is_inherited() and (not self._process or self._process.poll() is not None))

    def _run_client(self, *words: str) -> str:
        command = [str(PROGRAM), *words, f"--bootstrap-server={self.bootstrap_servers}", "--format=json"]
        try:
            ended = subprocess.run(command, env=environment(), stdin=subprocess.DEVNULL, capture_output=True, timeout=self._wait_seconds, check=False)
        except (OSError, subprocess.TimeoutExpired) as error:
            raise BrokerError(f"cannot run braid {words[0]}: {error}") from error
        if ended.returncode != 0:
            raise BrokerError(ended.stderr.decode(errors="replace").strip() or f"braid {words[0]} ended with {_describe(ended.returncode)}")
        return ended.stdout.decode()

    def _launch(self, reservation: _Reservation, topics: list[str]) -> list[str]:
        """Returns the warnings about the configuration."""
        settings = {"log.dir": f"{reservation.directory}/data", **self._settings}
        directory = settings.pop("log.dir")
        command = [str(PROGRAM), "serve", "--dev", "--supervised", f"--port={reservation.port}", f"--data-dir={settings.pop('log.dirs', '') or directory}",
                   *(f"--override={key}={value}" for key, value in settings.items()), *topics]
        with reservation.log.open("ab") as log:
            try:
                # Ctrl-C in a debugger must not reach the broker, so it too gets a session of its own.
                self._process = subprocess.Popen(command, env=environment(), bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                                 start_new_session=True)
            except OSError as error:
                raise BrokerError(f"cannot run the broker: {error}") from error
        try:
            line = _read_line(self._process.stdout, self._timeout)
            if line is None:
                raise BrokerError(f"the broker was not ready within {self._timeout} s", self.log())
            if not line:
                status = _wait(self._process, self._wait_seconds, "the broker did not start, and did not end")
                raise BrokerError(f"the broker did not start, and ended with {_describe(status)}", self.log())
            return list(json.loads(line)["warnings"])
        except BaseException:
            self.kill()
            raise

    def _is_inherited(self) -> bool:
        return self._reservation is not None and self not in _open_brokers

    def _require_owner(self, action: str) -> None:
        if self._is_inherited():
            raise BrokerError(f"a forked process cannot {action} the broker; only the process that started it can")

    def _disown(self) -> None:
        if self._reservation:
            self._reservation.detach()
        if self._process:
            _close_pipes(self._process)
        self._process = None


def topic_list(topics: str | Iterable[str] | Mapping[str, int]) -> list[str]:
    if isinstance(topics, Mapping):
        return [f"{name}:{partitions}" for name, partitions in topics.items()]
    return [topics] if isinstance(topics, str) else list(topics)


def _setting_text(key: str, value: object) -> str:
    if not isinstance(value, (str, int, float)):
        raise TypeError(f"the setting {key} must be a string, a number or a boolean, not {type(value).__name__}")
    return str(value).lower() if isinstance(value, bool) else str(value)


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


if hasattr(os, "register_at_fork"):  # Windows lacks it, and pytest imports this module there too
    os.register_at_fork(after_in_child=_disown_all)
