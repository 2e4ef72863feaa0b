"""`./dev test --quick PATTERN` builds only what the matching tests need, with the `quick` preset, and runs them.

CMake lists the targets of each test in test_targets.tsv. The names of unit tests are read from their sources, so that only the programs of the
folders with a match are built. Those programs then list their tests, which decides exactly what runs. No pass is stored or reused.
"""

import contextlib
import dataclasses
import pathlib
import re
import subprocess
from collections.abc import Iterator

import builds
import pool
import registered
from jobs import Job
from outcomes import Outcome

PRESET = "quick"
LISTING_SECONDS_MAX = 60
DECLARATION = re.compile(r"^ *(TEST|TEST_F|TEST_P|INSTANTIATE_TEST_SUITE_P)\(\s*(\w*),\s*(\w+)", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class UnitProgram:
    """The program with the unit tests of one folder."""

    prefix: str  # of its tests' names, such as broker_test
    target: str
    path: pathlib.Path
    sources: pathlib.Path
    working_directory: str
    timeout_seconds: int  # for one test

    def declared_names(self) -> list[str]:
        """The name of a parameterized test ends with a slash, because only the program knows the names of its values."""
        found = [each for file in sorted(self.sources.glob("*_test.cc")) for each in DECLARATION.findall(file.read_text())]
        names = [f"{suite}.{case}" for macro, suite, case in found if macro in ("TEST", "TEST_F")]
        for group, instantiated in ((group, suite) for macro, group, suite in found if macro == "INSTANTIATE_TEST_SUITE_P"):
            names += [f"{group}/{suite}.{case}/".lstrip("/") for macro, suite, case in found if macro == "TEST_P" and suite == instantiated]
        return [f"{self.prefix}.{name}" for name in names]

    def is_named_by(self, pattern: re.Pattern[str]) -> bool:
        """Whether the pattern is the path of this folder, which selects all of its tests."""
        folder = self.sources.relative_to(builds.ROOT)
        return bool(pattern.fullmatch(str(folder)) or pattern.fullmatch(f"{folder}/"))

    def may_match(self, pattern: re.Pattern[str]) -> bool:
        patterns = [pattern, *without_value(pattern)]
        return self.is_named_by(pattern) or any(each.search(name) for name in self.declared_names() for each in patterns)

    def tests(self) -> list[registered.Test]:
        """The program must be built. Raises a SubprocessError if it cannot list its tests."""
        listing = subprocess.check_output([self.path, "--gtest_list_tests"], cwd=self.working_directory, text=True, errors="replace",
                                          timeout=LISTING_SECONDS_MAX)
        properties = {"WORKING_DIRECTORY": self.working_directory, "TIMEOUT": self.timeout_seconds}
        return [registered.Test(f"{self.prefix}.{case}", [str(self.path), registered.FILTER + case], properties) for case in listed_cases(listing)]


def without_value(pattern: re.Pattern[str]) -> Iterator[re.Pattern[str]]:
    """For each alternative such as `Suite.Case/gzip`, yields a pattern for the declared name `Suite.Case/`."""
    for alternative in pattern.pattern.split("|"):
        if head := alternative.rpartition("/")[0]:
            with contextlib.suppress(re.error):  # the slash is inside a group
                yield re.compile(f"{head}/$")


def listed_cases(listing: str) -> Iterator[str]:
    """GoogleTest prints each suite on a line of its own, and indents its cases below it."""
    suite = ""
    for line in listing.splitlines():
        name = line.partition("#")[0].strip()
        if not line.startswith(" "):
            suite = name
        elif name:
            yield suite + name


def load_targets(build: pathlib.Path) -> tuple[list[UnitProgram], dict[str, list[str]]]:
    """Returns the unit test programs, and the targets of each script test."""
    programs, scripts = [], {}
    for kind, name, *fields in (line.split("\t") for line in (build / "test_targets.tsv").read_text().splitlines()):
        if kind == "script":
            scripts[name] = fields
        else:
            target, path, sources, directory, seconds = fields
            programs.append(UnitProgram(name, target, pathlib.Path(path), pathlib.Path(sources).resolve(), directory, int(seconds)))
    return programs, scripts


def unit_jobs(program: UnitProgram, pattern: re.Pattern[str]) -> list[Job]:
    tests = program.tests()
    wanted = tests if program.is_named_by(pattern) else [test for test in tests if pattern.search(test.name)]
    return registered.unit_jobs(f"{PRESET}: ", wanted, len(wanted) < len(tests)) if wanted else []


def run(pattern: re.Pattern[str]) -> list[Outcome]:
    if failure := builds.refresh(PRESET):
        return [failure]
    programs, scripts = load_targets(builds.ROOT / "build" / PRESET)
    programs = [each for each in programs if each.may_match(pattern)]
    scripts = {name: targets for name, targets in scripts.items() if pattern.search(name)}
    targets = sorted({each.target for each in programs}.union(*scripts.values()))
    if targets and (failure := builds.build(PRESET, *targets)):
        return [failure]

    outcomes: list[Outcome] = []
    jobs = registered.jobs_of(PRESET, lambda test: test.name in scripts) if scripts else []
    for program in programs:
        try:
            jobs += unit_jobs(program, pattern)
        except subprocess.SubprocessError as error:
            outcomes.append(Outcome(program.target, failed=1, detail=f"cannot list its tests: {error}"))
    pool.run_jobs(jobs, lambda _, results: outcomes.extend(results))
    return outcomes or [Outcome(pattern.pattern, failed=1, detail="no test has such a name, and no folder with unit tests has such a path")]
