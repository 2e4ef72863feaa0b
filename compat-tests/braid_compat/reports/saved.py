"""Reads the results.json of a run. Those of 0.5.0 have only strict scenarios, and no label, version or date.
Those of 0.6.0 have no mode and no detailed verdicts."""

from __future__ import annotations

import dataclasses
import json
import pathlib
from typing import Any

from braid_compat.results import LEVELS, NOT_RUN, PASSES, STRICT, UNSEEN, VERDICTS

UNKNOWN = "unknown"
LEAVE_OUT_ONLY_THEIR_EFFECT = ("ACLs", "compaction", "quotas", "retention", "SCRAM users")  # in the results of 0.6.0


class BadResult(Exception):
    """The text names the file."""


@dataclasses.dataclass(frozen=True)
class SavedScenario:
    level: str
    feature: str
    verdict: str
    impact: str
    left_out: list[str]  # the reasons


@dataclasses.dataclass(frozen=True)
class SavedRun:
    label: str
    suite_version: str
    date: str
    summary: str
    problem: str
    is_selection: bool
    core: str
    core_parts: dict[str, str]
    features: dict[str, str]
    scenarios: dict[str, SavedScenario]
    detailed_features: dict[str, str]
    mode: str


def _field(values: Any, name: str, kind: type, default: Any = None) -> Any:
    value = values.get(name, default) if isinstance(values, dict) else None
    if not isinstance(value, kind):
        raise ValueError(f"'{name}' is missing or has the wrong type")  # noqa: TRY004 (it is the file's fault)
    return value


def _scenario(values: Any) -> SavedScenario:
    level, verdict = _field(values, "level", str, STRICT), _field(values, "verdict", str)
    if level not in LEVELS or verdict not in VERDICTS:
        raise ValueError(f"the level '{level}' or the verdict '{verdict}' is unknown")
    return SavedScenario(level, _field(values, "feature", str), verdict, _field(values, "impact", str, ""), list(_field(values, "left_out", dict, {})))


def _run(values: Any) -> SavedRun:
    scenarios = {_field(each, "scenario", str): _scenario(each) for each in _field(values, "scenarios", list)}
    verdicts = _field(values, "verdicts", dict, {})
    parts, features, details = ({name: _field(own, name, str) for name in own}
                                for own in (_field(verdicts, key, dict, {}) for key in ("core_parts", "features", "detailed_features")))
    unseen = {each.feature for each in scenarios.values() if each.level != STRICT and each.left_out and each.feature in LEAVE_OUT_ONLY_THEIR_EFFECT}
    details = details or {name: UNSEEN if verdict == PASSES and name in unseen else verdict for name, verdict in features.items()}
    return SavedRun(_field(values, "label", str, _field(values, "target", str)), _field(values, "suite_version", str, UNKNOWN),
                    _field(values, "date", str, UNKNOWN), _field(values, "summary", str), _field(values, "problem", str, ""),
                    _field(values, "is_selection", bool, False), _field(verdicts, "core", str, NOT_RUN), parts, features, scenarios, details,
                    _field(values, "mode", str, "") or UNKNOWN)


def load(path: pathlib.Path) -> SavedRun:
    """`path` is the file or its folder. Raises BadResult."""
    file = path / "results.json" if path.is_dir() else path
    try:
        return _run(json.loads(file.read_bytes()))
    except OSError as error:
        raise BadResult(f"cannot read {file}: {error.strerror}") from None
    except (json.JSONDecodeError, UnicodeDecodeError, RecursionError) as error:
        raise BadResult(f"{file} is not JSON ({error}); give the results.json of a run, or its folder") from None
    except ValueError as error:
        raise BadResult(f"{file} is not the results.json of a run: {error}") from None
