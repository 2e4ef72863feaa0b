"""Progress lines on standard error."""

import sys
import time

from suite import Result


def say(text: str) -> None:
    print(f"compat: {text}", file=sys.stderr, flush=True)


def minutes(seconds: float) -> str:
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


class Progress:
    """Counts the finished tests of all suites."""

    def __init__(self, total: int) -> None:
        self.total, self.finished = total, 0
        self.begin = time.monotonic()

    def seconds(self) -> float:
        return time.monotonic() - self.begin

    def note(self, result: Result) -> None:
        self.finished += 1
        say(f"[{self.finished}/{self.total}, {minutes(self.seconds())}] {result.suite}: {result.test} {result.outcome} {result.seconds} s {result.detail}")
