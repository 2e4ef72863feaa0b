"""Two responses compared field by field, and what a difference means."""

from __future__ import annotations

import collections
import dataclasses
import fnmatch
import json
import pathlib
from collections.abc import Iterable, Iterator
from typing import Any

from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.strict.catalog import HERE, table_rows
from braid_compat.strict.steps import MOMENT, Batch
from braid_compat.strict.symbols import RECORD_TIMES_MS

ABSENT, AS_ABOVE = "(absent)", "as above"
HARMLESS_TABLE = HERE / "harmless_differences.tsv"
SHOWN_BYTES_MAX = 200
STATIC_SOURCE, DEFAULT_SOURCE, BROKER_SOURCES = 4, 5, (2, 3, 4)  # a value comes from the broker's file, from nowhere, or from any broker setting
# Kafka calls a topic's value the default even if it comes from one of these settings, whose own defaults are given.
IN_OTHER_UNITS = {"retention.ms": {"log.retention.hours": "168", "log.retention.minutes": ""}, "segment.ms": {"log.roll.hours": "168"}}
NO_OPERATIONS = -(2**31)

Difference = tuple[str, Any, Any]  # the path of a field, Kafka's value and the other broker's


def differences(kafka: Any, broker: Any, path: str = "") -> Iterator[Difference]:
    """In the order of the response."""
    if isinstance(kafka, list) and isinstance(broker, list):
        kafka, broker = dict(enumerate(kafka)), dict(enumerate(broker))
    if isinstance(kafka, dict) and isinstance(broker, dict):
        for name in {**kafka, **broker}:
            yield from differences(kafka.get(name, ABSENT), broker.get(name, ABSENT), f"{path}/{name}")
    elif kafka != broker or type(kafka) is not type(broker):
        yield path, kafka, broker


def shown_request(value: Any, with_bytes: bool = True) -> Any:
    """A call's body in the types of JSON."""
    if isinstance(value, Batch):
        return {"batch": shown_request(dict(value.fields), with_bytes)}
    if isinstance(value, dict):
        return {name: shown_request(each, with_bytes) for name, each in value.items()}
    if isinstance(value, (list, tuple)):
        return [shown_request(each, with_bytes) for each in value]
    if isinstance(value, bytes):
        return "" if not with_bytes else value.hex() if len(value) <= SHOWN_BYTES_MAX else f"({len(value)} bytes)"
    return f"(moment+{value - MOMENT})" if isinstance(value, int) and 0 <= value - MOMENT < RECORD_TIMES_MS else value


@dataclasses.dataclass(frozen=True)
class Expected:
    """A line of a table of differences: patterns as in a shell, and the reason."""

    scenario: str
    api: str
    field: str
    kafka: str
    broker: str
    reason: str

    def holds(self, given: Iterable[str]) -> bool:
        return all(map(fnmatch.fnmatchcase, given, (self.scenario, self.api, self.field, self.kafka, self.broker)))


class ExpectedDifferences:
    """Raises OSError or ValueError for a file that is not such a table."""

    def __init__(self, path: pathlib.Path | None = None) -> None:
        self._lines: list[Expected] = []
        for row in table_rows(path) if path else []:
            if len(row) != len(dataclasses.fields(Expected)):
                raise ValueError(f"{path}: a line needs six columns, separated by tabs: {' '.join(row)}")
            self._lines.append(Expected(*row))
        self.seen: collections.Counter[Expected] = collections.Counter()

    def reason(self, scenario: str, api: str, difference: Difference) -> str:
        """Of the first line that matches, or an empty string. A reason that begins with "as above" continues the one before it."""
        given = (scenario, api, *(value if isinstance(value, str) else json.dumps(value, sort_keys=True) for value in difference))
        for index, line in enumerate(self._lines):
            if line.holds(given):
                self.seen[line] += 1
                full = next((each.reason for each in self._lines[index::-1] if not each.reason.startswith(AS_ABOVE)), "")
                return (full + line.reason.removeprefix(AS_ABOVE) if line.reason.startswith(AS_ABOVE) else line.reason) or "listed without a reason"
        return ""

    def unseen(self, many_random: bool) -> list[Expected]:
        """The lines that explain nothing any more. One that belongs to no scenario may show only among many random requests."""
        return [line for line in self._lines if line not in self.seen and (many_random or line.scenario != "*")]


def _structs_at(responses: Iterable[Any], keys: list[str]) -> Iterator[Any]:
    """The struct to which the keys lead, in each response that has it."""
    for value in responses:
        for key in keys:
            value = value.get(key) if isinstance(value, dict) else value[int(key)] if isinstance(value, list) and int(key) < len(value) else None
        if isinstance(value, dict):
            yield value


def _config_entries(responses: Iterable[Any], path: str) -> Iterator[Any]:
    """The description of the key to which the path leads, in each response that has it."""
    keys = path.split("/")[1:]
    return _structs_at(responses, keys[:keys.index("configs") + 2])


def is_offset_beside_error(api: str, path: str, kafka: Any) -> bool:
    """Whether the path leads to an offset of a partition for which Kafka's response has an error."""
    is_offset = api in ("fetch", "produce") and path.endswith(("_offset", "/high_watermark"))
    return is_offset and any(partition.get("error_code") for partition in _structs_at([kafka], path.split("/")[1:-1]))


def _is_set_by_cluster(cluster: ClusterInfo, entry: Any, sources: tuple[int, ...], with_synonyms: bool) -> bool:
    if entry["config_source"] in sources or (with_synonyms and any(each["source"] in sources for each in entry["synonyms"])):
        return True
    settings = IN_OTHER_UNITS.get(entry["name"], {}) if entry["config_source"] == DEFAULT_SOURCE else {}
    return any(cluster.hides_settings or cluster.facts.get(key, default) != default for key, default in settings.items())


def is_local(cluster: ClusterInfo, changes_brokers: bool, difference: Difference, responses: tuple[Any, Any]) -> bool:
    """Whether a difference only reflects this cluster's settings, rights or history. A temporary broker has those of the recordings."""
    path, kafka, broker = difference
    if cluster.is_temporary:
        return False
    if path.endswith("authorized_operations") and isinstance(kafka, int) and isinstance(broker, int):
        return cluster.may_have_authorizer and NO_OPERATIONS not in (kafka, broker) and broker | kafka == kafka
    if "/configs/" in path:
        sources = (STATIC_SOURCE,) if changes_brokers else BROKER_SOURCES
        return any(_is_set_by_cluster(cluster, entry, sources, "/synonyms/" in path) for entry in _config_entries(responses, path))
    return path.endswith("/coordinator_epoch") and isinstance(broker, int) and kafka == 0 < broker
