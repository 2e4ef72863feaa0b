#!/usr/bin/env python3
"""Runs every test once, except those whose pass is still valid. Each part that ends replaces its row in tools/dev/runs/results.tsv.

In the rotation, BRAID_FUZZ_SECONDS is the time for each fuzz target (600), BRAID_FULL_SEEDS are the seeds of the conformance runs (five new ones), and
BRAID_FULL_MIXES is the number of random request sequences that go to Apache Kafka and Braid (300).
"""

import argparse
import dataclasses
import itertools
import json
import math
import sys
import time
from collections.abc import Mapping, Sequence

import builds
import fuzz
import registered
import results_file
from harness.revision import program_revision
from jobs import Job
from outcomes import Outcome, close, say, total
from parts import FULL, FUZZ_SECONDS, ROTATION, Part
from pool import interruptible
from results_file import Row
from runner import Runner


def oldest_first(parts: Sequence[Part], rows: Mapping[str, Row]) -> list[Part]:
    positions = {title: position for position, title in enumerate(rows)}
    return sorted(parts, key=lambda part: positions.get(part.title, -1))


def select(words: Sequence[str], rotate: bool, rows: Mapping[str, Row]) -> list[Part]:
    parts = ROTATION if rotate else FULL | ROTATION if words else FULL
    chosen = [part for name, part in parts.items() if not words or any(word in name for word in words)]
    return oldest_first(chosen, rows) if rotate else sorted(chosen, key=lambda part: (part.preset != "release", part.preset))


def estimated_jobs(part: Part, row: Row | None) -> list[Job]:
    """A part of one job is expected to take as long as its last pass."""
    jobs = part.jobs()
    if len(jobs) == 1 and not jobs[0].expected_seconds and row and row.result == "passed":
        return [dataclasses.replace(jobs[0], expected_seconds=float(row.seconds))]
    return jobs


def run_parts(parts: Sequence[Part], runner: Runner, commit: str) -> list[Outcome]:
    """Returns the failures outside jobs. Consecutive parts of one preset run concurrently."""
    path, failures = results_file.PATH, {}
    unfinished: dict[str, list[Job]] = {}

    def record_finished_parts() -> None:
        for title, jobs in list(unfinished.items()):
            if all(job.name in runner.results for job in jobs):
                del unfinished[title]
                if not jobs:
                    failures[title] = Outcome(title, failed=1, detail="this part selects no test")
                outcomes = [outcome for job in jobs for outcome in runner.results[job.name]] or [failures[title]]
                path.write_text(results_file.with_row(path.read_text(), total(title, outcomes), commit))

    for preset, group in itertools.groupby(parts, key=lambda part: part.preset):
        if time.monotonic() >= runner.deadline:
            break
        if failure := builds.build(preset):
            failures[preset] = failure
            continue
        rows = results_file.rows_of(path.read_text())
        started = {part.title: estimated_jobs(part, rows.get(part.title)) for part in group}
        unfinished |= started
        runner.run([job for jobs in started.values() for job in jobs], record_finished_parts)
    if unfinished:
        say(f"left for a longer or later rotation: {'; '.join(unfinished)}")
    return list(failures.values())


def print_parts(rows: Mapping[str, Row], as_json: bool) -> None:
    listed = [{"name": name, "level": level, "title": part.title, "seconds": int(rows[part.title].seconds) if part.title in rows else None}
              for level, parts in (("full", FULL), ("rotation", ROTATION)) for name, part in parts.items()]
    print(json.dumps(listed) if as_json else "\n".join(f"{each['level']:9}{each['seconds'] or '?':>6} s  {each['name']:34}{each['title']}" for each in listed))


def minutes(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise ValueError(text)
    return float(text)


def parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev full", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", metavar="WORD",
                        help="run the parts of both levels with this in their names, or else such registered tests, even if they have passed")
    parser.add_argument("--rotate", type=minutes, metavar="MINUTES", help="run the parts of the rotation that ran longest ago and fit into this time")
    parser.add_argument("--list", action="store_true", help="only list the parts")
    parser.add_argument("--format", choices=("text", "json"), default="text", help="of the list")
    return parser.parse_intermixed_args(arguments)


def main(arguments: Sequence[str]) -> int:
    options, rows = parse(arguments), results_file.rows_of(results_file.PATH.read_text())
    if options.list:
        print_parts(rows, options.format == "json")
        return 0
    rotate = options.rotate is not None
    runner = Runner(reuse=rotate or not options.words)
    if failure := fuzz.invalid_arguments(FUZZ_SECONDS) or builds.build("release"):
        return close([failure])
    other_words = [word for word in options.words if not select([word], rotate, rows)]
    if unknown := [word for word in other_words if rotate or not any(word in test.name for test in registered.tests_of("release"))]:
        detail = f"not in the name of a {'part of the rotation' if rotate else 'part or test'}; see ./dev full --list"
        return close([Outcome(" ".join(unknown), failed=1, detail=detail)])
    if other_words:
        runner.run(registered.jobs_of("release", lambda test: any(word in test.name for word in other_words)))
    if rotate:
        runner.deadline = time.monotonic() + 60 * options.rotate
    failures = run_parts(select(options.words, rotate, rows), runner, program_revision())
    return close(runner.outcomes() + failures or [Outcome("the rotation", failed=1, detail="no part fits into that time")])


if __name__ == "__main__":
    sys.exit(interruptible(lambda: main(sys.argv[1:])))
