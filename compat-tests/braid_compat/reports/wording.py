"""The sentences and the order that all formats share."""

from __future__ import annotations

import collections
import json
import re
from typing import Any

from braid_compat.limits import FINDINGS_MAX
from braid_compat.protocol.errors import name_of
from braid_compat.results import (
    CORE,
    DIFFERS,
    FAILS,
    FEATURES,
    HARMLESS,
    NOT_RUN,
    PARTLY_RUN,
    PASSES,
    SAME,
    STRICT,
    SWITCHED_OFF,
    UNSEEN,
    UNSUPPORTED,
    FieldDifference,
    Finding,
    Result,
    Run,
    detailed,
)

STRICT_COLUMNS = (SAME, HARMLESS, DIFFERS, UNSUPPORTED, NOT_RUN)
CHECK_COLUMNS = {SAME: PASSES, DIFFERS: FAILS, UNSUPPORTED: UNSUPPORTED, NOT_RUN: NOT_RUN}  # the verdict of a core or feature scenario, and its word
CORE_SENTENCES = {PASSES: "the core passes", FAILS: "the core fails", UNSUPPORTED: "the core is not supported", NOT_RUN: "the core was not run",
                  PARTLY_RUN: "the core was only partly run"}
FEATURE_HEADINGS = {FAILS: "that fail", PASSES: "that pass", UNSEEN: "whose effect was not seen", PARTLY_RUN: "only partly run",
                    SWITCHED_OFF: "switched off", UNSUPPORTED: "not supported", NOT_RUN: "not run"}
VALUE_LENGTH_MAX = 200  # in a line of text; the files have the whole responses


def printable(text: str, keep: str = "") -> str:
    """Control characters become escapes, except for those in `keep`."""
    return "".join(each if each.isprintable() or each in keep else ascii(each)[1:-1] for each in text)


def short(value: Any, field: str = "") -> str:
    if field.endswith("error_code") and isinstance(value, int):
        return f"{value} ({name_of(value)})"
    text = re.sub(r"(.)\1{30,}", r"\1\1…", json.dumps(value, ensure_ascii=False))
    return text if len(text) <= VALUE_LENGTH_MAX else f"{text[:VALUE_LENGTH_MAX]}…"


def rank(difference: FieldDifference) -> tuple[bool, bool]:
    """The most serious is the lowest."""
    return not difference.fails, difference.verdict == HARMLESS


def ordered_differences(finding: Finding) -> list[FieldDifference]:
    """An error code explains the other fields."""
    return sorted(finding.differences, key=lambda each: (rank(each), not each.field.endswith("error_code")))


def ordered_findings(result: Result) -> list[Finding]:
    """The most serious first, and among those the earliest."""
    return sorted(result.findings, key=lambda finding: min(map(rank, finding.differences)))[:FINDINGS_MAX]


def note(difference: FieldDifference) -> str:
    return f"known: {difference.known}" if difference.known else difference.reason


def is_known(result: Result) -> bool:
    """Whether the table of known differences has all of its differences that are not harmless."""
    return not result.differs and any(each.verdict != HARMLESS for each in result.differences())


def verdict_text(result: Result) -> str:
    return result.verdict + " (known)" * is_known(result) if result.level == STRICT else detailed(CHECK_COLUMNS[result.verdict], [result])


def counts(results: list[Result]) -> dict[str, int]:
    return {verdict: sum(each.verdict == verdict for each in results) for verdict in STRICT_COLUMNS}


def check_table(run: Run, level: str) -> list[list[Any]]:
    """The heading, and a row for each part of the core or each feature that has results."""
    verdicts, words = run.detailed_verdicts(level), {name: list(map(verdict_text, own)) for name, own in run.features(level).items()}
    columns = [*CHECK_COLUMNS.values(), *(word for word in (UNSEEN, SWITCHED_OFF) if any(word in own for own in words.values()))]
    rows = [[name, verdicts[name], *(own.count(word) or "-" for word in columns)] for name, own in words.items()]
    return [["core" if level == CORE else "feature", "verdict", *columns], *rows]


def strict_table(run: Run) -> list[list[Any]]:
    groups = (*run.features(STRICT).items(), ("all", run.of_level(STRICT)))
    return [["strict", *STRICT_COLUMNS], *([name, *(count or "-" for count in counts(own).values())] for name, own in groups)]


def strict_sentence(run: Run) -> str:
    results = run.of_level(STRICT)
    number = counts(results)
    alike, ran, known = number[SAME] + number[HARMLESS], len(results) - number[NOT_RUN], sum(map(is_known, results))
    others = "the others" if known == ran - alike else f"{known} of the other {ran - alike}"
    return (f"Strict{'' if run.judges_strict else ', for information only'}: it behaves as Apache Kafka 4.4 in {alike} of the {ran} scenarios that ran."
            + f" In {others}, all differences are listed as known." * bool(known) + f" Another {number[NOT_RUN]} did not run." * bool(number[NOT_RUN]))


def _core_sentence(run: Run) -> str:
    verdict, number = run.core_verdict, counts(run.of_level(CORE))
    details = {FAILS: f" ({', '.join(name for name, own in run.verdicts(CORE).items() if own == FAILS)})",
               PARTLY_RUN: f" ({number[SAME]} of its {sum(run.sizes[CORE].values())} scenarios passed)"}
    return f"{CORE_SENTENCES[verdict]}{details.get(verdict, '')}."


def _feature_sentences(run: Run) -> list[str]:
    names = collections.defaultdict(list)
    for name, verdict in run.detailed_verdicts(FEATURES).items():
        names[verdict].append(name)
    if names.keys() <= {NOT_RUN}:
        return ["The features were not run."]
    return [f"Features {heading}: {', '.join(names[verdict])}." for verdict, heading in FEATURE_HEADINGS.items() if verdict in names]


def left_out_steps(run: Run) -> list[tuple[str, str]]:
    """The feature and the reason of each step that a passing scenario of the core or of a feature could not take on this cluster."""
    return list(dict.fromkeys((each.feature, reason) for each in run.results if each.level != STRICT and each.verdict == SAME for reason in each.left_out))


def summary_sentences(run: Run) -> list[str]:
    """The strict level is among them only if it affects the exit code."""
    verdicts = run.detailed_verdicts(FEATURES)
    reduced = ", ".join(dict.fromkeys(feature for feature, _ in left_out_steps(run) if verdicts.get(feature, UNSEEN) != UNSEEN))
    others = (reduced and f"Some steps were left out in: {reduced}.", strict_sentence(run) if run.judges_strict else "", run.problem)
    return [f"{run.label}{' (selected scenarios only)' * run.is_selection}: {_core_sentence(run)}", *_feature_sentences(run), *filter(None, others)]


def summary(run: Run) -> str:
    return " ".join(summary_sentences(run))
