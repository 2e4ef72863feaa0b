"""The linters and type checkers, as jobs."""

import sys

import results_file
from builds import ROOT
from jobs import Job
from tidy.source_tree import files

LINTERS = ("ruff", "mypy", "eslint", "tsc")
CHANGES_ROW = "clang-format, and clang-tidy on changed files"
ALL_ROW = "clang-format and clang-tidy"
CLANG_LINT = [sys.executable, "-B", str(ROOT / "tools/dev/tidy/lint.py"), "--build", "build/release"]
DEEP_JOBS = 51  # odd, because headers and sources alternate in the list of files


def linter(name: str) -> Job:
    return Job(f"lint.{name}", [sys.executable, "-B", str(ROOT / "tools/dev/tidy/linters.py"), name])


def last_clean_commit(results: str) -> str | None:
    """Where clang-tidy last passed. The results file is tracked, so a new checkout knows this too."""
    rows = [row for row in results_file.rows_of(results).values() if row.step in (CHANGES_ROW, ALL_ROW)]
    return next((row.commit for row in reversed(rows) if row.result.lstrip("0123456789 ") == "passed" and not row.commit.endswith("+")), None)


def clang_on_changes() -> Job:
    commit = last_clean_commit(results_file.PATH.read_text())
    return Job("lint.clang", [*CLANG_LINT, "--quick", *(["--since", commit] if commit else [])], expected_seconds=300)


def clang_on_all() -> list[Job]:
    """Many jobs, so that a rotation can stop between them."""
    paths = [str(path) for path in files(ROOT, ".h", ".cc")]
    return [Job(f"clang-tidy ({index + 1} of {DEEP_JOBS})", [*CLANG_LINT, "--jobs", "1", *paths[index::DEEP_JOBS]], expected_seconds=400, compiles=True)
            for index in range(DEEP_JOBS)]
