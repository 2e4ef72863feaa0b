#!/usr/bin/env python3
"""What must pass before a change lands: `./dev test [PATTERN]`. quick.py describes `./dev test --quick PATTERN`.

PATTERN is a regular expression. If it matches the start of stages' names, those stages run; otherwise the registered tests of any level that it matches.
Without it, tests whose pass is still valid are not run again. BRAID_FUZZ_SECONDS is the time for each target of the stage `fuzz` (5).
"""

import os
import re
import sys

import builds
import lint_jobs
import quick
import registered
from fuzz import fuzz
from jobs import Job
from outcomes import Outcome, close
from pool import interruptible
from runner import Runner

WITHOUT_RELEASE_BUILD = [*(f"lint.{name}" for name in lint_jobs.LINTERS), "fuzz"]
STAGES = ["ctest", "suite.franz-go", "suite.kafka-go", "suite.kafka-tools", "lint.clang", *WITHOUT_RELEASE_BUILD]
EVERYDAY = "ctest|lint"
QUICK = "--quick"


def jobs_of(stage: str) -> list[Job]:
    kind, _, name = stage.partition(".")
    if kind == "suite":
        return [Job(stage, [sys.executable, "-B", str(builds.ROOT / "compat-tests/suites/run.py"), "--everyday", name], alone=True)]
    if kind == "lint":
        return [lint_jobs.clang_on_changes() if name == "clang" else lint_jobs.linter(name)]
    return registered.jobs_of("release", lambda test: test.is_everyday)


def run(pattern: re.Pattern[str], runner: Runner) -> list[Outcome]:
    stages = [name for name in STAGES if pattern.match(name)]
    if (not stages or set(stages) - set(WITHOUT_RELEASE_BUILD)) and (failure := builds.build("release")):
        return [failure]
    if not stages:
        runner.run(registered.jobs_of("release", lambda test: pattern.search(test.name)))
        return runner.outcomes() or [Outcome(pattern.pattern, failed=1, detail="no test has such a name; `ctest --test-dir build/release -N` lists them")]
    runner.run([job for stage in stages if stage != "fuzz" for job in jobs_of(stage)])
    return runner.outcomes() + (fuzz(os.environ.get("BRAID_FUZZ_SECONDS", "5")) if "fuzz" in stages else [])


def main(arguments: list[str]) -> int:
    is_quick, patterns = QUICK in arguments, [word for word in arguments if word != QUICK]
    if is_quick and not (patterns and all(patterns)):
        return close([Outcome(QUICK, failed=1, detail="a pattern is required, as in `./dev test --quick broker/net`")])
    text = "|".join(patterns) or EVERYDAY
    try:
        pattern = re.compile(text)
    except re.error as error:
        return close([Outcome(text, failed=1, detail=f"not a regular expression: {error}")])
    return close(quick.run(pattern) if is_quick else run(pattern, Runner(reuse=not patterns)))


if __name__ == "__main__":
    sys.exit(interruptible(lambda: main(sys.argv[1:])))
