"""Feeds the numbers from 1 through an application, kills it and the broker on the way, and checks that each number is committed once."""

import collections
import dataclasses
import pathlib
import subprocess
import time
from collections.abc import Callable, Iterable
from typing import IO

ROUND_RECORDS = 300
WAIT_SECONDS = 240
STARTS_MAX = 20


class CheckFailed(Exception):
    """The text says what did not hold."""


def kcat(broker: str, *arguments: str, text: str = "") -> str:
    return subprocess.run(["kcat", "-q", "-b", broker, *arguments], input=text, capture_output=True, text=True, timeout=WAIT_SECONDS, check=True).stdout


def lines_of(numbers: Iterable[int]) -> str:
    return "".join(f"{number}\n" for number in numbers)


def produce(broker: str, topic: str, numbers: Iterable[int]) -> None:
    kcat(broker, "-P", "-t", topic, "-X", "enable.idempotence=true", "-X", "sticky.partitioning.linger.ms=0", text=lines_of(numbers))


@dataclasses.dataclass
class Pipeline:
    """An application whose output is the topic `output` on `broker`."""

    command: list[str]
    broker: str
    output: str
    feed: Callable[[range], None]
    exits_when_idle: bool = False  # otherwise an exit fails the test
    is_ready: Callable[[], bool] = lambda: True  # polled after the first start
    is_complete: Callable[[], bool] = lambda: True  # polled after the last record


class Trial:
    def __init__(self, pipeline: Pipeline, log: IO[str]) -> None:
        self.pipeline, self.log = pipeline, log
        self.starts = self.fed = 0
        self.start()

    def start(self) -> None:
        self.starts += 1
        self.process = subprocess.Popen(self.pipeline.command, stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def restart(self) -> None:
        self.kill()
        self.start()

    def read(self, isolation: str) -> list[int]:
        try:
            values = kcat(self.pipeline.broker, "-C", "-e", "-t", self.pipeline.output, "-X", f"isolation.level={isolation}", "-X", "fetch.wait.max.ms=10")
        except subprocess.CalledProcessError as error:
            if "Unknown topic" not in error.stderr:  # an application may create its output topic
                raise
            return []
        return [int(value) for value in values.split()]

    def wait_for(self, what: str, condition: Callable[[], bool]) -> None:
        print(f"--- waiting for {what}", file=self.log, flush=True)
        deadline = time.monotonic() + WAIT_SECONDS
        while not condition():
            if time.monotonic() > deadline:
                raise CheckFailed(f"waited {WAIT_SECONDS} s for {what}")
            if self.process.poll() is not None:
                if not self.pipeline.exits_when_idle or self.starts == STARTS_MAX:
                    raise CheckFailed(f"the application exited with {self.process.returncode} before {what}")
                self.start()
            time.sleep(0.5)

    def round(self, fault: Callable[[], None]) -> None:
        """Injects the fault as soon as the first output of new input is written, usually before it is committed."""
        numbers = range(self.fed + 1, self.fed + ROUND_RECORDS + 1)
        self.fed = numbers[-1]
        self.pipeline.feed(numbers)
        self.wait_for("new output", lambda: max(self.read("read_uncommitted"), default=0) >= numbers[0])
        fault()
        self.wait_for(f"{self.fed} committed records", lambda: len(self.read("read_committed")) >= self.fed)

    def check(self) -> str:
        committed, expected = collections.Counter(self.read("read_committed")), collections.Counter(range(1, self.fed + 1))
        if committed != expected:
            raise CheckFailed(f"missing: {sorted(expected - committed)[:10]}; duplicated or unknown: {sorted(committed - expected)[:10]}")
        return f"{self.fed} records committed once, {len(self.read('read_uncommitted')) - self.fed} aborted"


def run_with_kills(pipeline: Pipeline, restart_broker: Callable[[], None], log_path: pathlib.Path) -> str:
    """Returns a summary, or raises CheckFailed."""
    with log_path.open("a") as log:
        trial = Trial(pipeline, log)
        try:
            trial.wait_for("the application to be ready", pipeline.is_ready)
            for fault in (lambda: None, trial.restart, restart_broker, lambda: None):
                trial.round(fault)
            trial.wait_for("the application to complete", pipeline.is_complete)
            return trial.check()
        finally:
            trial.kill()
