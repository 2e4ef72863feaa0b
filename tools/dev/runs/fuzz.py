#!/usr/bin/env python3
"""Runs every fuzz target, or those named. Each begins with its seeds and its corpus in build/fuzz/corpus. Failing inputs go to build/fuzz/finds.

usage: fuzz.py SECONDS [NAME ...]
"""

import re
import sys

import builds
from builds import ROOT
from jobs import Job
from outcomes import Outcome, close
from pool import interruptible
from runner import Runner
from summaries import executions

FOLDER = ROOT / "build/fuzz"
TARGETS = sorted(path.stem for folder in ("protocol", "storage", "broker") for path in (ROOT / folder).rglob("*_fuzz.cc"))
CORPUS_SECONDS_MAX = 1800


def fuzz_job(name: str, seconds: str, repeats: bool = False, preset: str = "fuzz") -> Job:
    corpus, seeds, finds = (f"{kind}/{name}" for kind in ("corpus", "seeds", "finds"))
    for folder in (corpus, seeds, finds):
        (FOLDER / folder).mkdir(parents=True, exist_ok=True)
    command = [str(ROOT / "build" / preset / name), f"-max_total_time={seconds}", "-timeout=10", "-rss_limit_mb=2048", "-print_final_stats=1",
               "-verbosity=0", "-error_exitcode=1", "-timeout_exitcode=1", f"-artifact_prefix={FOLDER / finds}/", corpus, seeds]
    return Job(f"{preset} {name} for {seconds} s", command, folder=FOLDER, timeout_seconds=int(seconds) + CORPUS_SECONDS_MAX, expected_seconds=int(seconds),
               summary=executions, repeats=repeats)


def invalid_arguments(seconds: str, *names: str) -> Outcome | None:
    if not re.fullmatch("0*[1-9][0-9]*", seconds):  # libFuzzer would run forever
        return Outcome("fuzz targets", failed=1, detail=f"'{seconds}' is not a number of seconds")
    if unknown := [name for name in names if name not in TARGETS]:
        return Outcome("fuzz targets", failed=1, detail=f"unknown target {' '.join(unknown)}; the targets are {', '.join(TARGETS)}")
    return None


def fuzz(seconds: str, *names: str) -> list[Outcome]:
    runner = Runner(reuse=False)
    if failure := invalid_arguments(seconds, *names) or builds.build("fuzz"):
        return [failure]
    runner.run([fuzz_job(name, seconds) for name in names or TARGETS])
    return runner.outcomes()


if __name__ == "__main__":
    sys.exit(interruptible(lambda: close(fuzz(*sys.argv[1:]))))
