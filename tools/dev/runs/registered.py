"""The tests that CMake has registered in a build, as jobs."""

import dataclasses
import functools
import itertools
import json
import math
import pathlib
import subprocess
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from builds import ROOT
from jobs import Job

FILTER = "--gtest_filter="
CASES_PER_PROCESS_MAX = 400  # their names must fit into one argument of 128 KiB
PROCESS_TIMEOUT_FACTOR = 30  # times the timeout of one case


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    command: Sequence[str]
    properties: Mapping[str, Any]

    @property
    def case(self) -> str:
        """GoogleTest's name of a unit test; empty for a script."""
        return next((word.removeprefix(FILTER) for word in self.command if word.startswith(FILTER)), "")

    @property
    def program(self) -> tuple[str, ...]:
        """A unit test's program, preceded by the emulator's command if it is cross-compiled."""
        return tuple(itertools.takewhile(lambda word: not word.startswith(FILTER), self.command))

    @property
    def is_everyday(self) -> bool:
        return "full" not in self.properties.get("LABELS", ())


@functools.cache
def tests_of(preset: str) -> list[Test]:
    listing = subprocess.run(["ctest", "--show-only=json-v1"], cwd=ROOT / "build" / preset, stdout=subprocess.PIPE, check=True).stdout
    # A test whose program is missing has no command. It then fails when its name is not found as a program.
    return [Test(test["name"], test.get("command", [test["name"]]), {each["name"]: each["value"] for each in test["properties"]})
            for test in json.loads(listing)["tests"]]


def script_job(prefix: str, test: Test) -> Job:
    return Job(prefix + test.name, test.command, {"BRAID_EVERYDAY": "1"}, pathlib.Path(test.properties["WORKING_DIRECTORY"]),
               test.properties.get("TIMEOUT", 60), test.properties.get("COST", 0), after=[prefix + name for name in test.properties.get("DEPENDS", ())],
               alone=test.properties.get("RUN_SERIAL", False))


def unit_jobs(prefix: str, tests: Sequence[Test], is_subset: bool) -> list[Job]:
    """The tests are of one program and one level."""
    first, count = tests[0], math.ceil(len(tests) / CASES_PER_PROCESS_MAX)
    name = prefix + pathlib.Path(first.program[-1]).name + ("" if first.is_everyday else ", slow cases") + (f", {len(tests)} selected" if is_subset else "")
    shards = [{test.case: prefix + test.name for test in tests[index::count]} for index in range(count)]
    return [Job(name + (f" ({number} of {count})" if count > 1 else ""), [*first.program, "--gtest_color=no", FILTER + ":".join(cases)],
                folder=pathlib.Path(first.properties["WORKING_DIRECTORY"]), timeout_seconds=PROCESS_TIMEOUT_FACTOR * first.properties["TIMEOUT"], cases=cases)
            for number, cases in enumerate(shards, 1)]


def jobs_of(preset: str, is_wanted: Callable[[Test], object]) -> list[Job]:
    """The preset must be built. Unit tests share processes."""
    prefix = "" if preset == "release" else f"{preset}: "
    programs: dict[tuple[tuple[str, ...], bool], list[Test]] = {}
    for test in tests_of(preset):
        if test.case:
            programs.setdefault((test.program, test.is_everyday), []).append(test)
    jobs = []
    for tests in programs.values():
        if wanted := [test for test in tests if is_wanted(test)]:
            jobs += unit_jobs(prefix, wanted, len(wanted) < len(tests))
    return jobs + [script_job(prefix, test) for test in tests_of(preset) if not test.case and is_wanted(test)]
