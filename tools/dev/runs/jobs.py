"""A job is one process of a test run: a script, or a GoogleTest program with many test cases."""

import dataclasses
import pathlib
import re
from collections.abc import Callable, Mapping, Sequence

from builds import ROOT
from outcomes import Outcome, last_lines
from summaries import verdict_and_counts

NOT_RUN = 77  # the exit code of a test that cannot run on this machine
ALL_CASES_SKIPPED = re.compile(r"^Ran (?:0 tests .*\n\nOK|(\d+) tests? .*\n\nOK \(skipped=\1\))", re.MULTILINE)  # by unittest, which exits with 0
CASE_START = re.compile(r"\[ RUN      ] (\S+)\n")


@dataclasses.dataclass(frozen=True)
class Job:
    name: str  # unique in a run
    command: Sequence[str]
    environment: Mapping[str, str] = dataclasses.field(default_factory=dict)
    folder: pathlib.Path = ROOT
    timeout_seconds: float = 4 * 3600
    expected_seconds: float = 0  # 0 if unknown
    summary: Callable[[str], str] = verdict_and_counts
    cases: Mapping[str, str] = dataclasses.field(default_factory=dict)  # from GoogleTest's name of each case to the reported name
    script: pathlib.Path | None = None  # the test itself, if the command only launches it
    after: Sequence[str] = ()  # jobs that must end first, if they are in the run
    alone: bool = False  # it builds, measures time or uses fixed ports
    compiles: bool = False  # it needs the memory of a compiler
    repeats: bool = False  # an earlier pass does not replace it, for example because every run has new seeds


def outcomes_of(job: Job, status: int | None, output: str, seconds: float) -> list[Outcome]:
    """One outcome for each test of the job. `status` is the exit code, or None after a timeout."""
    cause = f"timeout after {seconds:.0f} s" if status is None else f"exit {status}"
    failure = Outcome(job.name, failed=1, seconds=seconds, detail=f"{cause}: {job.summary(output)}", tail=last_lines(output))
    if job.cases:
        _, *pieces = CASE_START.split(output)
        outputs = dict(zip(pieces[::2], pieces[1::2], strict=True))
        outcomes = [case_outcome(case, name, outputs.get(case), cause) for case, name in job.cases.items()]
        # A process can also fail outside its cases, as it does when LeakSanitizer reports at exit.
        explained = any(each.failed for each in outcomes) or (status == 0 and outputs.keys() >= job.cases.keys())
        return outcomes if explained else [*outcomes, failure]
    if status == NOT_RUN or (status == 0 and ALL_CASES_SKIPPED.search(output)):
        return [Outcome(job.name, skipped=1, seconds=seconds, detail=job.summary(output))]
    return [Outcome(job.name, passed=1, seconds=seconds, detail=job.summary(output)) if status == 0 else failure]


def case_outcome(case: str, name: str, output: str | None, cause: str) -> Outcome:
    if output is None:
        return Outcome(name, skipped=1, detail="its process ended before it began")
    end = re.search(rf"\[ +(OK|FAILED|SKIPPED) +] {re.escape(case)}(?:, where .*?)? \((\d+) ms\)", output, re.DOTALL)
    if not end:
        return Outcome(name, failed=1, detail=cause, tail=last_lines(output))
    seconds, printed = int(end[2]) / 1000, output[:end.start()]
    if end[1] == "FAILED":
        return Outcome(name, failed=1, seconds=seconds, detail=verdict_and_counts(printed), tail=last_lines(printed))
    return Outcome(name, passed=1, seconds=seconds) if end[1] == "OK" else Outcome(name, skipped=1, detail=verdict_and_counts(printed))
