"""A run as it is printed."""

from __future__ import annotations

import collections
from collections.abc import Iterator, Sequence
from typing import Any

from braid_compat.reports import wording
from braid_compat.reports.wording import note, ordered_differences, ordered_findings, printable, rank, short
from braid_compat.results import CORE, FEATURES, NOT_RUN, STRICT, SWITCHED_OFF, UNSUPPORTED, Finding, Result, Run

SCREEN_LINES = 24


def aligned(rows: Sequence[Sequence[Any]], text_columns: int) -> list[str]:
    """A table whose first columns are text, and whose others are numbers."""
    cells = [[printable(str(cell)) for cell in row] for row in rows]
    widths = [max(map(len, column)) for column in zip(*cells)]
    return ["  ".join(cell.ljust(width) if index < text_columns else cell.rjust(width) for index, (cell, width) in enumerate(zip(row, widths))).rstrip()
            for row in cells]


def finding_lines(finding: Finding, count: int = 3) -> Iterator[str]:
    """Of a strict scenario."""
    yield f"step {finding.step}, {finding.api} v{finding.version} {short(finding.request)}"
    ordered = ordered_differences(finding)
    for each in [each for each in ordered if rank(each) == rank(ordered[0])][:count]:
        yield f"  {each.field or 'response'}: Kafka {short(each.kafka, each.field)}, broker {short(each.broker, each.field)}" + (
            f" ({note(each)})" if note(each) else "")


def _failure_lines(finding: Finding) -> Iterator[str]:
    """Of a scenario of the core or of a feature."""
    for each in finding.differences:
        yield f"{each.field}: expected {short(each.kafka, each.field)}, actual {short(each.broker, each.field)}"
    yield from (f"the broker's message: {short(message)}" for message in finding.messages[:1])
    if finding.api:
        yield f"last request: {finding.api}" + (f" v{finding.version} {short(finding.request)}" if finding.version >= 0 else "")


def detail_lines(result: Result, findings: list[Finding]) -> list[str]:
    describe = finding_lines if result.level == STRICT else _failure_lines
    impact = [f"impact: {result.impact}"] if result.impact and result.differs else []
    return [printable(line) for line in (*impact, *(line for finding in findings for line in describe(finding)))]


def _differences(results: list[Result]) -> Iterator[str]:
    for result in (each for each in results if each.differs):
        place = "for information" if result.is_informational else "" if result.level == STRICT else "core" if result.level == CORE else result.feature
        yield f"{wording.verdict_text(result)}{f' ({place})' * bool(place)}: {result.scenario}"
        yield from (f"  {line}" for line in detail_lines(result, ordered_findings(result)[:1]))


def _omissions(results: list[Result]) -> Iterator[str]:
    """The scenarios that were not run or are not supported, by their reason."""
    grouped = collections.defaultdict(list)
    for each in results:
        if each.verdict in (NOT_RUN, UNSUPPORTED) and (each.absence or each.obstacle):
            grouped[SWITCHED_OFF if each.is_switched_off else each.verdict, each.absence or each.obstacle].append(each)
    for (verdict, reason), own in sorted(grouped.items(), key=lambda item: (item[0][0], -len(item[1]))):
        features = ", ".join(dict.fromkeys(each.feature for each in own if each.level != STRICT))
        yield f"{verdict} ({len(own)}{f' in {features}' * bool(features)}): {reason}"


def _known(results: list[Result]) -> Iterator[str]:
    known = collections.Counter((each.verdict, min(each.differences(), key=rank).known) for each in results if wording.is_known(each))
    return (f"{verdict}, known ({count}): {reason}" for (verdict, reason), count in known.items())


def as_text(run: Run) -> str:
    """The summary is the first line. It is also the last one if the first has probably left the screen."""
    checks, strict = [each for each in run.results if each.level != STRICT], run.of_level(STRICT)
    left_out = (f"left out in {feature}: {reason}" for feature, reason in wording.left_out_steps(run))
    blocks = [[wording.summary(run)], list(_differences(checks)), [*_omissions(checks), *left_out]]
    blocks += [aligned(wording.check_table(run, level), 2) for level in (CORE, FEATURES) if run.of_level(level)]
    if strict:
        heading = [] if run.judges_strict else [wording.strict_sentence(run)]
        blocks += [[*heading, *_known(strict), *_differences(strict), *_omissions(strict)], aligned(wording.strict_table(run), 1)]
    blocks.append(run.notices)
    if sum(len(block) + 1 for block in blocks if block) > SCREEN_LINES:
        blocks.append(blocks[0])
    return "\n\n".join("\n".join(map(printable, block)) for block in blocks if block)
