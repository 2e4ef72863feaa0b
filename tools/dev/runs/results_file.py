"""The latest result of each part, in results.tsv. Its rows are in the order in which they ran, oldest first, which the rotation relies on."""

import itertools
import re
from typing import NamedTuple

from builds import ROOT
from inputs import RESULTS_FILE
from outcomes import Outcome

PATH = ROOT / RESULTS_FILE
HEADER = "step\tresult\tcommit\tseconds\tcounts\n"
WITHOUT_INFORMATION = re.compile(r"OK|seed .*|")  # seeds only matter after a failure, and build/logs has them


class Row(NamedTuple):
    step: str
    result: str
    commit: str  # the last one that changed the program; a + marks uncommitted changes
    seconds: str  # the sum over the part's tests, which run concurrently
    counts: str = ""


def counts(detail: str) -> str:
    """Adds up what a step counted more than once, as it does for each layout."""
    totals: dict[str, int | None] = {}
    for part in itertools.filterfalse(WITHOUT_INFORMATION.fullmatch, " ".join(detail.split()).split("; ")):
        if count := re.fullmatch(r"(\d+) ([^,]*)", part):
            totals[count[2]] = (totals.get(count[2]) or 0) + int(count[1])
        else:
            totals[part] = None
    return "; ".join(text if total is None else f"{total} {text}" for text, total in totals.items())


def result(outcome: Outcome) -> str:
    kinds = {kind: count for kind, count in (("passed", outcome.passed), ("failed", outcome.failed), ("not run", outcome.skipped)) if count}
    return next(iter(kinds)) if sum(kinds.values()) == 1 else ", ".join(f"{count} {kind}" for kind, count in kinds.items())


def rows_of(text: str) -> dict[str, Row]:
    assert text.startswith(HEADER), f"{RESULTS_FILE} lacks its header"
    return {row.step: row for row in (Row(*line.split("\t")) for line in text.removeprefix(HEADER).splitlines())}


def with_row(text: str, outcome: Outcome, commit: str) -> str:
    """Appends the outcome's row, and removes an older one of the same name. Paths in the checkout become relative."""
    rows = [*(row for row in rows_of(text).values() if row.step != outcome.name),
            Row(outcome.name, result(outcome), commit, f"{outcome.seconds:.0f}", counts(outcome.detail.replace(f"{ROOT}/", "")))]
    return HEADER + "".join("\t".join(row).rstrip() + "\n" for row in rows)
