"""Runs jobs and remembers their results in build/passes. A pass is valid until the job's inputs change."""

import dataclasses
import hashlib
import json
import math
import os
import pathlib
import time
from collections.abc import Callable, Sequence
from typing import Any

import pool
from builds import ROOT
from inputs import Inputs
from jobs import Job
from outcomes import Outcome, say, total

PACKAGE_DATABASE = pathlib.Path("/var/lib/dpkg/status")


def machine_state() -> str:
    """Changes when a case that was skipped for a missing package or privilege may be able to run."""
    return f"{os.geteuid()} {PACKAGE_DATABASE.exists() and PACKAGE_DATABASE.stat().st_mtime_ns}"


class Runner:
    """Create it before building, so that a file that is edited during the run invalidates the run's passes."""

    def __init__(self, reuse: bool, deadline: float = math.inf, root: pathlib.Path = ROOT) -> None:
        self.reuse, self.deadline = reuse, deadline
        self.inputs, self.folder = Inputs(root), root / "build/passes"
        self.results: dict[str, list[Outcome]] = {}  # by the name of the job

    def file_of(self, job: Job) -> pathlib.Path:
        return self.folder / f"{hashlib.sha256(job.name.encode()).hexdigest()[:16]}.json"

    def load(self, job: Job) -> dict[str, Any]:
        try:
            return dict(json.loads(self.file_of(job).read_text()))
        except (FileNotFoundError, json.JSONDecodeError):  # never run, or interrupted while saving
            return {}

    def save(self, job: Job, outcomes: list[Outcome]) -> None:
        counts, record = total(job.name, outcomes), self.load(job) | {"name": job.name, "inputs": None}
        if counts.passed and not counts.failed and self.inputs.is_current(job):
            record["machine"] = machine_state() if counts.skipped or "skipped=" in counts.detail else None
            record |= {"inputs": self.inputs.digest(job), "seconds": counts.seconds, "outcomes": [dataclasses.asdict(each) for each in outcomes]}
        self.folder.mkdir(parents=True, exist_ok=True)
        self.file_of(job).write_text(json.dumps(record))
        # A unit test that fails by itself may have passed in a job with the rest of its program.
        if failed_cases := [json.dumps(each.name) for each in outcomes if each.failed and job.cases]:
            for file in self.folder.glob("*.json"):
                text = file.read_text()
                if any(name in text for name in failed_cases):
                    file.unlink()

    def is_valid_pass(self, job: Job, record: dict[str, Any]) -> bool:
        return not job.repeats and record.get("inputs") == self.inputs.digest(job) and record.get("machine") in (None, machine_state())

    def run(self, jobs: Sequence[Job], on_result: Callable[[], None] = lambda: None) -> None:
        """Each job runs at most once. With a deadline they keep their order; otherwise the longest start first."""
        def on_end(job: Job, outcomes: list[Outcome]) -> None:
            self.save(job, outcomes)
            self.results[job.name] = outcomes
            on_result()

        due, begin = [], time.monotonic()
        for job in {job.name: job for job in jobs if job.name not in self.results}.values():
            record = self.load(job)
            if self.reuse and self.is_valid_pass(job, record):
                self.results[job.name] = [Outcome(**(each | {"reused": True})) for each in record["outcomes"]]
            else:
                due.append(dataclasses.replace(job, expected_seconds=record.get("seconds", job.expected_seconds)))
        on_result()
        if self.deadline == math.inf:
            due.sort(key=lambda job: (job.alone, -job.expected_seconds))
        pool.run_jobs(due, on_end, self.deadline)
        say(f"the tests took {time.monotonic() - begin:.0f} s; their output is in build/logs")

    def outcomes(self) -> list[Outcome]:
        return [outcome for outcomes in self.results.values() for outcome in outcomes]
