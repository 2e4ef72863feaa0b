"""The result of one or more tests, and the report that ends every run."""

import dataclasses
import sys
from collections.abc import Sequence

NAMES_MAX = 20
TAILS_MAX = 10  # more failures than this usually have one cause
TAIL_LINES_MAX = 40
LINE_CHARACTERS_MAX = 300
SLOWEST_COUNT = 10


@dataclasses.dataclass
class Outcome:
    name: str
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    seconds: float = 0
    detail: str = ""  # one line
    tail: list[str] = dataclasses.field(default_factory=list)  # the end of a failed test's output
    reused: bool = False  # a valid pass of an earlier run


def say(text: str) -> None:
    print(f"dev: {text}", file=sys.stderr, flush=True)


def last_lines(text: str) -> list[str]:
    lines = text.rstrip().splitlines()[-TAIL_LINES_MAX:]
    return [line if len(line) <= LINE_CHARACTERS_MAX else line[:LINE_CHARACTERS_MAX] + "…" for line in lines]


def total(name: str, outcomes: Sequence[Outcome]) -> Outcome:
    """The sum of the outcomes. Its detail names the failed tests, or is that of the only test."""
    detail = outcomes[0].detail if len(outcomes) == 1 else " ".join([each.name for each in outcomes if each.failed][:NAMES_MAX])
    return Outcome(name, sum(each.passed for each in outcomes), sum(each.failed for each in outcomes), sum(each.skipped for each in outcomes),
                   sum(each.seconds for each in outcomes), detail)


def close(outcomes: Sequence[Outcome]) -> int:
    """Prints the report and returns the exit code. Failures and counts come last, because some readers get only the end of a log."""
    if timed := sorted((each for each in outcomes if each.seconds and not each.reused), key=lambda each: -each.seconds):
        say("the slowest tests:" + "".join(f"\n{each.seconds:7.1f} s  {each.name}" for each in timed[:SLOWEST_COUNT]))
    if reused := sum(each.passed for each in outcomes if each.reused):
        say(f"{reused} tests were not run again, because they have passed with the same program and test files")
    for outcome in [each for each in outcomes if each.skipped][:NAMES_MAX]:
        say(f"skipped: {outcome.name}: {outcome.detail}")
    failures = [each for each in outcomes if each.failed]
    for outcome in failures[:TAILS_MAX]:
        if outcome.tail:
            say("\n".join([f"--- {outcome.name}", *outcome.tail]))
    for outcome in failures[:NAMES_MAX]:
        say(f"FAILED: {outcome.name}: {outcome.detail}")
    if len(failures) > NAMES_MAX:
        say(f"FAILED: {len(failures) - NAMES_MAX} more")
    counts = total("", outcomes)
    print(f"{counts.passed} passed, {counts.failed} failed, {counts.skipped} skipped", flush=True)
    return 1 if failures else 0
