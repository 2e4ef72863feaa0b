"""A broker of our own, started on a free port, and everything a test wants to know about it."""

import contextlib
import os
import pathlib
import re
import resource
import subprocess
import tempfile
import time

from harness import quiet_topics
from harness.server_process import TIMEOUT_FACTOR, ServerProcess, clean_environment, wait_until

PROGRAM = os.environ.get("BRAID_PROGRAM", str(pathlib.Path(__file__).resolve().parents[2] / "build/release/braid"))
LOOPS = os.environ.get("BRAID_LOOPS", "3")  # as on a server; the default on a two-core machine would be one
LAYOUT = os.environ.get("BRAID_LAYOUT")  # None: the broker's default
# Sanitizers multiply memory and time: figures are then not compared.
SANITIZED = bool(os.environ.get("BRAID_SANITIZED"))
COVERAGE = bool(os.environ.get("BRAID_COVERAGE"))  # gcov's counters add about 30 MiB to the process
PATIENCE_SECONDS = 60 * TIMEOUT_FACTOR  # for what must happen; never waited out when it does
LOG_WAIT_SECONDS_MAX = 5 * TIMEOUT_FACTOR  # a broker that logs without pause is read as it is
READY = "Transitioning from RECOVERY to RUNNING"
TEST_DEFAULTS = {
    "loop.threads": LOOPS,
    "storage.layout": LAYOUT,
    # Test records carry a fixed timestamp of the past, so retention runs only where a test sets these.
    "log.initial.task.delay.ms": 1 << 40,
    "log.retention.check.interval.ms": 1 << 40,
}


def run(*arguments, environment=None, stdin=None, seconds=PATIENCE_SECONDS):
    """A call that ends by itself."""
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, timeout=seconds, check=False,
                          env=clean_environment(environment), **({"stdin": subprocess.DEVNULL} if stdin is None else {"input": stdin}))


def start_in_vain(*arguments):
    """A start that gets as far as its data directory, which is its own, and then fails."""
    with tempfile.TemporaryDirectory(prefix="braid-") as directory:
        return run("serve", "--override", "http.listener=", *arguments, "--override", f"log.dirs={directory}")


def eventually(condition, what):
    """Polls until `condition` gives something true, which is returned."""
    return wait_until(condition, what, PATIENCE_SECONDS, poll_seconds=0.005)


class BraidProcess(ServerProcess):
    """`braid serve`. Changes to `program` and `settings` take effect at the next start. A setting of None selects the broker's default."""

    def __init__(self, directory, settings, arguments=(), **popen_options):
        super().__init__(directory, **popen_options)
        self.program, self.settings, self.arguments = PROGRAM, settings, arguments

    def overrides(self):
        return [f"--override={key}={value}" for key, value in self.settings.items() if value is not None]

    def command(self):
        return [self.program, "serve", *self.arguments, *self.overrides()]

    def is_started(self):
        return READY in super().log()

    def log_threads(self) -> dict[int, str]:
        """The state letter of each thread that writes a log, by thread id."""
        states = {}
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the process has ended
            for thread in pathlib.Path(f"/proc/{self.process.pid}/task").iterdir() if self.running else ():
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
                    if state := re.match(rb"\d+ \(braid-log\) (.)", (thread / "stat").read_bytes()):
                        states[int(thread.name)] = state[1].decode()
        return states

    def log(self) -> str:
        """Includes the lines of the requests that were answered: a thread writes them later, and this waits until it sleeps again."""
        deadline = time.monotonic() + LOG_WAIT_SECONDS_MAX
        while {"R", "D"} & set(self.log_threads().values()) and time.monotonic() < deadline:
            time.sleep(0.001)
        return super().log()


class Broker(BraidProcess):
    """`with Broker({"key": "value"}) as broker:`; killed at the end if it still runs."""

    POLL_SECONDS = 0.005

    def __init__(self, overrides=None, arguments=(), descriptors_max=None, environment=None):
        self._temporary = tempfile.TemporaryDirectory(prefix="braid-")
        self._final_log = None
        directory = pathlib.Path(self._temporary.name, "broker")
        directory.mkdir()
        settings = {"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": directory, "http.listener": "", **TEST_DEFAULTS, **(overrides or {})}
        limit = None
        if descriptors_max:
            def limit():
                resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors_max, descriptors_max))
        super().__init__(directory, settings, arguments, stdout=subprocess.PIPE, preexec_fn=limit)
        self.environment.update(environment or {})
        quiet_topics.copy_into(self.program, [settings])
        self.started_at = time.monotonic()
        try:
            self.start()
            self.ready_after_seconds = time.monotonic() - self.started_at
            match = re.search(r"clients connect to \S+?:(\d+)\b", self.log())
            self.port = int(match.group(1))
        except BaseException:
            self.kill()
            raise

    def log(self):
        return super().log() if self._final_log is None else self._final_log

    @property
    def log_lines(self):
        return self.log().split("\n")[:-1]

    def resident_bytes(self, line="VmRSS"):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(rf"{line}:\s+(\d+) kB", status).group(1)) * 1024

    def peak_resident_bytes(self):
        return self.resident_bytes("VmHWM")

    def kill(self):
        """Also deletes the default data directory. The log stays readable."""
        super().kill()
        self._final_log = self.log()
        if self.process:
            self.process.stdout.close()
        self._temporary.cleanup()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()


def config_file(text):
    """A file that lives as long as what is returned; its path is `.name`."""
    file = tempfile.NamedTemporaryFile("w", suffix=".properties", encoding="utf-8")
    file.write(text)
    file.flush()
    return file
