"""The results of scenarios, and the verdicts of a whole run."""

from __future__ import annotations

import dataclasses
from typing import Any

CORE, FEATURES, STRICT = LEVELS = ("core", "features", "strict")
# The verdicts of a scenario, from the best to the worst.
SAME, HARMLESS, NOT_RUN, UNSUPPORTED, DIFFERS = VERDICTS = ("same", "differs harmlessly", "not run", "not supported", "differs")
PASSES, FAILS, PARTLY_RUN = "passes", "fails", "partly run"  # the core and a feature have one of these verdicts, or NOT_RUN or UNSUPPORTED
UNSEEN, SWITCHED_OFF = "effect not seen", "switched off"  # a feature's detailed verdict may have these in place of PASSES and UNSUPPORTED


class Interrupted(Exception):
    pass


class NotRun(Exception):
    """The cluster does not let the scenario run. The text says why."""


@dataclasses.dataclass(frozen=True)
class FieldDifference:
    field: str
    kafka: Any  # Kafka's value, or what the scenario expects
    broker: Any
    verdict: str
    reason: str  # why it is harmless or counts as not supported
    known: str  # its reason in the table of known differences

    @property
    def fails(self) -> bool:
        return self.verdict != HARMLESS and not self.known


@dataclasses.dataclass(frozen=True)
class Finding:
    """A request, both responses, and those of their differences that no earlier finding of the scenario has."""

    step: int
    api: str
    version: int
    request: Any
    kafka: Any
    broker: Any
    messages: list[str]  # the broker's error messages
    differences: list[FieldDifference]


@dataclasses.dataclass
class Result:
    scenario: str
    feature: str
    obstacle: str = ""  # why it did not run, or not to its end
    level: str = STRICT
    impact: str = ""  # what an application would notice of a difference
    absence: str = ""  # how the broker shows that it lacks what the scenario tests
    is_informational: bool = False  # its differences do not affect the exit code
    seconds: float = 0
    compared: int = 0  # responses
    left_out: dict[str, int] = dataclasses.field(default_factory=dict)  # the number of requests that were not sent or not compared, by the reason
    findings: list[Finding] = dataclasses.field(default_factory=list)
    is_effect_unseen: bool = False  # it has left out the step that shows that its feature does anything
    is_switched_off: bool = False  # its absence is due to the broker's configuration

    def differences(self) -> list[FieldDifference]:
        return [each for finding in self.findings for each in finding.differences]

    @property
    def verdict(self) -> str:
        own = UNSUPPORTED if self.absence else NOT_RUN if self.obstacle else SAME
        return max((own, *(each.verdict for each in self.differences())), key=VERDICTS.index)

    @property
    def differs(self) -> bool:
        """Whether it has a difference that is neither harmless nor known."""
        return any(each.fails for each in self.differences())

    @property
    def fails(self) -> bool:
        return self.differs and not self.is_informational


def verdict_of(results: list[Result], size: int = 0) -> str:
    """Of the core or of a feature, which has `size` scenarios. It passes only if every one that the broker supports has run."""
    verdicts = {each.verdict for each in results}
    if DIFFERS in verdicts:
        return FAILS
    if SAME not in verdicts:
        return UNSUPPORTED if verdicts == {UNSUPPORTED} else NOT_RUN
    return PARTLY_RUN if NOT_RUN in verdicts or len(results) < size else PASSES


def detailed(verdict: str, results: list[Result]) -> str:
    """Refines the verdict that verdict_of() has given to these results."""
    if verdict == PASSES and any(each.is_effect_unseen for each in results):
        return UNSEEN
    return SWITCHED_OFF if verdict == UNSUPPORTED and any(each.is_switched_off for each in results) else verdict


@dataclasses.dataclass
class Run:
    target: str
    prefix: str
    seconds: float
    results: list[Result]
    notices: list[str]  # what limits the whole run
    sizes: dict[str, dict[str, int]]  # by level and feature, the number of scenarios that the suite has, except for the strict ones
    label: str
    date: str  # of its start, in ISO 8601
    is_selection: bool = False  # the user has chosen scenarios by name
    is_lost: bool = False  # a broker has stopped responding
    problem: str = ""  # a sentence that says why the run cannot count as a success, whatever its scenarios show
    mode: str = ""  # verdicts of different modes are not comparable

    @property
    def core_verdict(self) -> str:
        return verdict_of(self.of_level(CORE), sum(self.sizes[CORE].values()))

    @property
    def judges_strict(self) -> bool:
        return any(not each.is_informational for each in self.of_level(STRICT))

    def verdicts(self, level: str) -> dict[str, str]:
        """Of every part of the core, or of every feature, including those that were not selected."""
        results = self.features(level)
        return {name: verdict_of(results.get(name, []), size) for name, size in self.sizes[level].items()}

    def detailed_verdicts(self, level: str) -> dict[str, str]:
        """As verdicts(), in the words that the reports show."""
        results = self.features(level)
        return {name: detailed(verdict, results.get(name, [])) for name, verdict in self.verdicts(level).items()}

    def of_level(self, level: str) -> list[Result]:
        return [each for each in self.results if each.level == level]

    def features(self, *levels: str) -> dict[str, list[Result]]:
        """The results of these levels, or of all, by feature."""
        grouped: dict[str, list[Result]] = {}
        for result in (each for each in self.results if each.level in (levels or LEVELS)):
            grouped.setdefault(result.feature, []).append(result)
        return grouped
