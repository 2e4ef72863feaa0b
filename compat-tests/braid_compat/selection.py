"""Which scenarios a run has, and whether its strict differences fail it."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from typing import Union

from braid_compat.checks.running import all_features
from braid_compat.checks.scenario import Check
from braid_compat.results import FEATURES, LEVELS, STRICT
from braid_compat.strict import catalog

Scenario = Union[Check, catalog.Scenario]


class NoMatch(Exception):
    """A pattern selects nothing."""


@dataclasses.dataclass(frozen=True)
class Selection:
    scenarios: list[Scenario]
    fails_on_strict: bool


def scenarios_up_to(level: str) -> list[Scenario]:
    levels = LEVELS[:LEVELS.index(level) + 1]
    checks: list[Scenario] = [check for feature in all_features().values() if feature.level in levels for check in feature.checks]
    return [*checks, *catalog.scenarios()] if level == STRICT else checks


def _matching(scenarios: Sequence[Scenario], pattern: str) -> set[str]:
    return {each.name for each in scenarios if catalog.matches(each.name, [pattern]) or catalog.matches(each.feature, [pattern])}


def select(level: str | None, patterns: Sequence[str], *, is_disposable: bool, has_known_differences: bool, fails_on_strict: bool) -> Selection:
    """Raises NoMatch. A level includes those below it, and patterns choose among its scenarios.

    Without a level, a table of known differences or a pattern that matches strict scenarios asks for just those, and their differences fail the run.
    Otherwise the strict level runs only on a disposable cluster, because it sends what no client library would."""
    if not patterns:
        if level is None and has_known_differences and not fails_on_strict:
            return Selection(list(catalog.scenarios()), True)
        return Selection(scenarios_up_to(level or (STRICT if is_disposable or fails_on_strict else FEATURES)), fails_on_strict or has_known_differences)
    every, names = scenarios_up_to(level or STRICT), set()
    preferred = [each for each in every if each.level == STRICT and level is None]
    for pattern in patterns:
        if not (found := _matching(preferred, pattern) or _matching(every, pattern)):
            raise NoMatch(f"no feature or scenario matches '{pattern}'{f' up to the level {level}' if level else ''}; --list shows them")
        names |= found
    return Selection([each for each in every if each.name in names], fails_on_strict or has_known_differences or level is None)
