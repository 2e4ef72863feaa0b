"""The table in docs/internals/test_results.md. The page names the commit of most rows, and any other row names its own."""

import collections
import itertools
import re
from collections.abc import Iterable

from steps import Outcome

TABLE_HEAD = "| step | result | seconds | counts |\n| --- | --- | --- | --- |\n"
PAGE_COMMIT = re.compile(r"(?<=Measured at commit )[^.]+")
ROW = re.compile(r"\| (?P<step>.*?) \| (?P<result>.*?)(?: at commit (?P<commit>.*?))? \| (?P<rest>.*) \|\n")
WITHOUT_INFORMATION = re.compile(r"OK|all ran|none failed|seed .*|")  # seeds only matter after a failure, and build/logs has them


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


def with_rows(page: str, outcomes: Iterable[Outcome], commit: str) -> str:
    """Each outcome replaces the row of the same name, and the other rows stay."""
    before, head, rest = page.partition(TABLE_HEAD)
    named = PAGE_COMMIT.search(before)
    assert head and named, "docs/internals/test_results.md must name a commit, and have a table of steps"
    old = list(itertools.takewhile(bool, map(ROW.fullmatch, rest.splitlines(keepends=True))))
    rows = {row["step"]: (row["result"], row["commit"] or named[0], row["rest"]) for row in old if row}
    rows |= {outcome.name: (result(outcome), commit, f"{outcome.seconds} | {counts(outcome.detail)}") for outcome in outcomes}
    commits = collections.Counter(at for _, at, _ in rows.values())
    common = max(commits, key=commits.__getitem__, default=commit)
    table = "".join(f"| {step} | {verdict}{'' if at == common else f' at commit {at}'} | {cells} |\n" for step, (verdict, at, cells) in rows.items())
    return PAGE_COMMIT.sub(common, before) + head + table + "".join(rest.splitlines(keepends=True)[len(old):])
