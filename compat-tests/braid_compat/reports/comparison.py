"""Several results side by side."""

from __future__ import annotations

import collections
import dataclasses
import pathlib
from collections.abc import Iterator, Sequence
from typing import Any

from braid_compat.reports import saved
from braid_compat.reports.markup import card, element, folded, page, table
from braid_compat.reports.text import aligned
from braid_compat.reports.wording import CHECK_COLUMNS, STRICT_COLUMNS, printable
from braid_compat.results import CORE, DIFFERS, NOT_RUN, SAME, STRICT

TITLE = "Compatibility with Apache Kafka"
STRICT_NOTE = "The strict level compares every response with that of Apache Kafka 4.4, also for requests that no client library sends. It is for information."


class Comparison:
    """Raises saved.BadResult. Results with the same label are told apart by their paths."""

    def __init__(self, paths: Sequence[pathlib.Path]) -> None:
        runs = [saved.load(path) for path in paths]
        labels = [run.label for run in runs]
        self._runs = [dataclasses.replace(run, label=f"{run.label} ({path})") if labels.count(run.label) > 1 else run for run, path in zip(runs, paths)]
        self._labels = [run.label for run in self._runs]
        self._differing = {name: each for run in runs for name, each in run.scenarios.items() if each.verdict == DIFFERS}

    def as_json(self) -> dict[str, Any]:
        """Each list of verdicts or counts has the order of `results`."""
        fields = ("label", "suite_version", "date", "summary", "is_selection", "mode")
        scenarios = [{"scenario": name, "level": each.level, "feature": each.feature, "impact": each.impact, "verdicts": self._verdicts(name)}
                     for name, each in self._differing.items()]
        return {"results": [{name: getattr(run, name) for name in fields} for run in self._runs], "core": [run.core for run in self._runs],
                "core_parts": _by_name([run.core_parts for run in self._runs]), "features": _by_name([run.features for run in self._runs]),
                "detailed_features": _by_name([run.detailed_features for run in self._runs]), "strict": self._strict_counts(),
                "differing_scenarios": scenarios, "left_out": self._left_out_steps(), "warnings": self.warnings()}

    def as_text(self) -> str:
        rows = [row for part in (self._overview(), *self._details().values()) for row in (*part, [""] * len(part[0]))]
        lines = aligned(rows, len(rows[0]))
        for name, each in self._failures().items():
            failing = ", ".join(label for label, verdict in zip(self._labels, self._verdicts(name)) if verdict == DIFFERS)
            lines += [f"fails on {failing}: {name} ({each.feature})", f"  impact: {each.impact}"]
        return "\n".join(map(printable, lines + self._left_out_steps())).rstrip()

    def as_html(self) -> str:
        return page(TITLE, self._page_parts())

    def warnings(self) -> list[str]:
        versions = ", ".join(f"{run.suite_version} for {run.label}" for run in self._runs)
        found = [f"The results are from different versions of the suite, whose scenarios may differ: {versions}."] * (
            len({run.suite_version for run in self._runs}) > 1)
        modes = "; ".join(f"{run.mode} for {run.label}" for run in self._runs)
        found += [f"The runs were made in different modes, so some have tested more than others: {modes}."] * (len({run.mode for run in self._runs}) > 1)
        found += [f"{run.label}: only selected scenarios were run." for run in self._runs if run.is_selection]
        return found + [f"{run.label}: {run.problem}" for run in self._runs if run.problem]

    def _verdicts(self, scenario: str) -> list[str]:
        return [run.scenarios[scenario].verdict if scenario in run.scenarios else NOT_RUN for run in self._runs]

    def _failures(self) -> dict[str, saved.SavedScenario]:
        """Of the core and then of the features."""
        return dict(sorted(((name, each) for name, each in self._differing.items() if each.level != STRICT), key=lambda item: item[1].level != CORE))

    def _left_out_steps(self) -> list[str]:
        """They limit what "passes" means."""
        labels: dict[tuple[str, str], dict[str, None]] = collections.defaultdict(dict)
        for run in self._runs:
            for each in (each for each in run.scenarios.values() if each.level != STRICT and each.verdict == SAME):
                for reason in each.left_out:
                    labels[each.feature, reason][run.label] = None
        return [f"left out in {feature} on {', '.join(own)}: {reason}" for (feature, reason), own in labels.items()]

    def _strict_counts(self) -> dict[str, list[int | None]]:
        """None for a run without the strict level."""
        verdicts = [[each.verdict for each in run.scenarios.values() if each.level == STRICT] for run in self._runs]
        return {column: [own.count(column) if own else None for own in verdicts] for column in STRICT_COLUMNS}

    def _overview(self) -> list[list[Any]]:
        features = _by_name([run.detailed_features for run in self._runs])
        return [["", *self._labels], ["core", *(run.core for run in self._runs)], *([name, *verdicts] for name, verdicts in features.items())]

    def _details(self) -> dict[str, list[list[Any]]]:
        """The tables that have rows, by their title."""
        strict = {name: ["-" if count is None else count for count in own] for name, own in self._strict_counts().items() if set(own) != {None}}
        tables: dict[str, dict[str, list[Any]]] = {
            "parts of the core": _by_name([run.core_parts for run in self._runs]), "strict, for information": strict,
            "runs": {"suite version": [run.suite_version for run in self._runs], "date": [run.date[:10] for run in self._runs],
                     "mode": [run.mode for run in self._runs]}}
        return {title: [[title, *self._labels], *([name, *cells] for name, cells in rows.items())] for title, rows in tables.items() if rows}

    def _page_parts(self) -> Iterator[str]:
        yield element("h1", TITLE)
        yield element("p", "The core is what ordinary producers, consumers and topic administration need. The rows below it are optional features.", "muted")
        yield from (element("p", warning, "notice") for warning in self.warnings())
        yield card(table(self._overview(), "matrix overview"))
        if steps := self._left_out_steps():
            yield folded("Steps that were left out", (element("p", step) for step in steps))
        if failures := self._failures():
            rows = [[name, *(CHECK_COLUMNS.get(verdict, verdict) for verdict in self._verdicts(name)), each.feature, each.impact]
                    for name, each in failures.items()]
            yield from (element("h2", "Failures"), card(table([["scenario", *self._labels, "feature", "impact"], *rows], "matrix impacts")))
        yield element("h2", "Details")
        yield from (card(table(rows, "matrix")) for rows in self._details().values())
        if rows := [[name, *self._verdicts(name)] for name, each in self._differing.items() if each.level == STRICT]:
            parts = element("p", STRICT_NOTE, "muted"), table([["scenario", *self._labels], *rows], "matrix")
            yield folded(f"Strict scenarios that differ: {len(rows)}", parts)


def _by_name(verdicts: list[dict[str, str]]) -> dict[str, list[str]]:
    return {name: [own.get(name, NOT_RUN) for own in verdicts] for name in dict.fromkeys(name for own in verdicts for name in own)}
