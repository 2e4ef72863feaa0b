"""braid.tsv: each test's latest result on Braid, with the revision that it ran on. docs/reference/compatibility.md is generated from it."""

import dataclasses
import pathlib
from collections.abc import Iterable, Mapping

from harness.revision import program_revision
from suite import Result

TABLE = pathlib.Path(__file__).with_name("braid.tsv")
ROOT = pathlib.Path(__file__).resolve().parents[2]
HEADER = "suite\ttest\tversion\trevision\tresult\tseconds\trepeated\tdetail"
NOT_RUN = "not run"  # the detail says why
NO_RESULT = "no result yet"


@dataclasses.dataclass
class Row:
    result: Result
    version: str  # of the suite
    revision: str  # of Braid; empty if the test was not run


def revision() -> str:
    return program_revision(7)


def load() -> list[Row]:
    rows = []
    for line in TABLE.read_text().splitlines()[1:]:
        suite, test, version, commit, outcome, seconds, repeated, detail = line.split("\t")
        rows.append(Row(Result(suite, test, outcome, float(seconds), "" if detail == "-" else detail, repeated == "yes"), version, commit))
    return rows


def save(rows: Iterable[Row]) -> None:
    lines = [HEADER]
    for row in sorted(rows, key=lambda each: (each.result.suite, each.result.test)):
        result = row.result
        detail = " ".join(result.detail.replace(f"{ROOT}/", "").split()) or "-"
        lines.append("\t".join((result.suite, result.test, row.version, row.revision, result.outcome, str(result.seconds),
                                "yes" if result.repeated else "no", detail)))
    TABLE.write_text("\n".join(lines) + "\n")


def update(suite: str, version: str, tests: Mapping[str, str], results: Iterable[Result], commit: str) -> None:
    """Replaces the rows of the tests that ran and keeps the others, unless they are from another version of the suite or the test is gone.
    `tests` maps every test of the suite to the reason why it is out of scope, or to an empty string."""
    rows = load()
    known = {row.result.test: row for row in rows if (row.result.suite, row.version) == (suite, version) and row.result.outcome != NOT_RUN}
    known |= {result.test: Row(result, version, commit) for result in results}
    own = [known[test] if test in known and not reason else Row(Result(suite, test, NOT_RUN, 0.0, reason or NO_RESULT), version, "")
           for test, reason in tests.items()]
    save([row for row in rows if row.result.suite != suite] + own)
