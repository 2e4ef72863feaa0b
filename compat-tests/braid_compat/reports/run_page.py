"""A run as a page."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

from braid_compat import __version__
from braid_compat.reports import wording
from braid_compat.reports.markup import card, element, folded, page, table
from braid_compat.reports.wording import note, ordered_differences, ordered_findings, rank, short, verdict_text
from braid_compat.results import CORE, FEATURES, STRICT, Finding, Result, Run

LEGEND = ("Many of these requests are ones that no client library sends. Names are shown without the run's prefix. Ids are numbered in their order of "
          "appearance, and text in parentheses stands for a value that varies between runs. A later difference in a scenario may follow from the first.")


def _finding(finding: Finding, is_strict: bool) -> Iterator[str]:
    rows = [[each.field or "response", short(each.kafka, each.field), short(each.broker, each.field), each.verdict, note(each)]
            for each in ordered_differences(finding)]
    if is_strict:
        yield element("h3", f"Step {finding.step}: {finding.api} v{finding.version}")
        yield table([["field", "Kafka 4.4", "this broker", "verdict", "reason"], *rows], "text")
        sides = {"Request": finding.request, "Kafka 4.4": finding.kafka, "This broker": finding.broker}
    else:
        yield table([["what", "expected", "actual"], *(row[:3] for row in rows)], "text")
        sides = {f"Last request: {finding.api}" + f" v{finding.version}" * (finding.version >= 0): finding.request, "Response": finding.broker}
    yield from (element("p", f"The broker's message: {message}", "muted") for message in dict.fromkeys(finding.messages[:3]))
    texts = {title: json.dumps(value, indent=1, ensure_ascii=False, sort_keys=True) for title, value in sides.items()}
    yield folded("The request and " + ("both responses" if is_strict else "its response"),
                 ['<div class="sides">', *(f"<div>{element('p', title)}{element('pre', text)}</div>" for title, text in texts.items()), "</div>"], "")


def _scenario(result: Result) -> str:
    is_strict = result.level == STRICT
    parts = [element("p", result.impact)] if result.impact and result.differs else []
    parts += [part for finding in ordered_findings(result) for part in _finding(finding, is_strict)]
    return folded(f"{verdict_text(result)}: {result.scenario}" + f" ({result.feature})" * (not is_strict), parts, is_open=not is_strict)


def _scenario_row(result: Result) -> list[Any]:
    notes = [result.absence, result.obstacle, *(f"{count} left out: {reason}" for reason, count in result.left_out.items())]
    return [result.scenario, result.level, result.feature, verdict_text(result), result.compared, "; ".join(filter(None, notes))]


def _parts(run: Run) -> Iterator[str]:
    first, *others = wording.summary_sentences(run)
    yield element("h1", first)
    yield from (element("p", sentence, "summary") for sentence in others)
    responses = sum(each.compared for each in run.results)
    yield element("p", f"braid compat {__version__} · {run.date} · {run.target} · {run.mode} · {responses:,} responses in {run.seconds:.0f} s", "muted")
    yield from (element("p", notice, "notice") for notice in run.notices)
    if failures := [each for each in run.results if each.level != STRICT and each.findings]:
        yield from (element("h2", "Failures"), *map(_scenario, failures))
    for level in filter(run.of_level, (CORE, FEATURES)):
        yield from (element("h2", level.capitalize()), card(table(wording.check_table(run, level))))
    if strict := run.of_level(STRICT):
        yield from (element("h2", "Exact comparison"), element("p", wording.strict_sentence(run)), card(table(wording.strict_table(run))))
        if differing := sorted((each for each in strict if each.findings), key=lambda each: min(map(rank, each.differences()))):
            yield from (element("p", LEGEND, "muted"), *map(_scenario, differing))
    yield element("h2", "All scenarios")
    yield card(table([["scenario", "level", "feature", "verdict", "responses", "notes"], *map(_scenario_row, run.results)], "text"))


def as_html(run: Run) -> str:
    return page(f"{run.label}: compatibility with Apache Kafka", _parts(run))
