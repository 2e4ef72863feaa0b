"""The table in docs/internals/test_results.md. Its rows are in the order in which they ran, oldest first, which the rotation relies on."""

import itertools
import re
from typing import NamedTuple

from builds import ROOT
from inputs import RESULTS_PAGE
from outcomes import Outcome

PAGE = ROOT / RESULTS_PAGE
TABLE_HEAD = "| step | result | commit | seconds | counts |\n| --- | --- | --- | --- | --- |\n"
WITHOUT_INFORMATION = re.compile(r"OK|seed .*|")  # seeds only matter after a failure, and build/logs has them


class Row(NamedTuple):
    step: str
    result: str
    commit: str
    seconds: str
    counts: str


def counts(detail: str) -> str:
    """Adds up what a step counted more than once, as it does for each layout."""
    totals: dict[str, int | None] = {}
    for part in itertools.filterfalse(WITHOUT_INFORMATION.fullmatch, detail.replace("|", "/").split("; ")):
        if count := re.fullmatch(r"(\d+) ([^,]*)", part):
            totals[count[2]] = (totals.get(count[2]) or 0) + int(count[1])
        else:
            totals[part] = None
    return "; ".join(text if total is None else f"{total} {text}" for text, total in totals.items())


def result(outcome: Outcome) -> str:
    kinds = {kind: count for kind, count in (("passed", outcome.passed), ("failed", outcome.failed), ("not run", outcome.skipped)) if count}
    return next(iter(kinds)) if sum(kinds.values()) == 1 else ", ".join(f"{count} {kind}" for kind, count in kinds.items())


def rows_of(page: str) -> dict[str, Row]:
    assert TABLE_HEAD in page, f"{RESULTS_PAGE} has no table of steps"
    lines = itertools.takewhile(bool, page.partition(TABLE_HEAD)[2].splitlines())
    return {row.step: row for row in (Row(*map(str.strip, line.split("|")[1:-1])) for line in lines)}


def with_row(page: str, outcome: Outcome, commit: str) -> str:
    """Appends the outcome's row, and removes an older one of the same name."""
    before, head, rest = page.partition(TABLE_HEAD)
    old = rows_of(page)
    rows = [*(row for row in old.values() if row.step != outcome.name),
            Row(outcome.name, result(outcome), commit, f"{outcome.seconds:.0f}", counts(outcome.detail))]
    return before + head + "".join(f"| {' | '.join(row)} |\n" for row in rows) + "".join(rest.splitlines(keepends=True)[len(old):])
