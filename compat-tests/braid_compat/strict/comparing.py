"""Two responses compared field by field, and what a difference means."""

from __future__ import annotations

import dataclasses
import fnmatch
import json
import pathlib
import re
from collections.abc import Iterable, Iterator
from typing import Any

from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.protocol.schemas import DEFINITIONS
from braid_compat.strict.catalog import scenarios
from braid_compat.strict.steps import MOMENT, Batch
from braid_compat.strict.symbols import RECORD_TIMES_MS
from braid_compat.strict.tables import numbered_rows

ABSENT, AS_ABOVE = "(absent)", "as above"
COLUMNS = ("scenario", "API", "field", "Kafka's value", "the broker's value", "reason")
MESSAGES = ("error_message", "status_detail")  # these fields are for people, so neither their wording nor their presence is compared
# The lists whose order the protocol does not define, and the field that sorts each. The recordings have those of symbols.UNORDERED as objects.
SORTED_BY = {
    "alter_partition_reassignments": {"partitions": "partition_index"},
    "describe_producers": {"topics": "name", "partitions": "partition_index"},
    "describe_quorum": {"topics": "topic_name"},
    "find_coordinator": {"coordinators": "key"},
    "leave_group": {"members": "member_id"},
    "metadata": {"partitions": "partition_index"},
    "produce": {"record_errors": "batch_index"},
    "streams_group_describe": {"repartition_source_topics": "name", "state_changelog_topics": "name"},
}
SHOWN_BYTES_MAX = 200
STATIC_SOURCE, DEFAULT_SOURCE, BROKER_SOURCES = 4, 5, (2, 3, 4)  # a value comes from the broker's file, from nowhere, or from any broker setting
# Kafka calls a topic's value the default even if it comes from one of these settings, whose own defaults are given.
IN_OTHER_UNITS = {"retention.ms": {"log.retention.hours": "168", "log.retention.minutes": ""}, "segment.ms": {"log.roll.hours": "168"}}
NO_OPERATIONS = -(2**31)

Difference = tuple[str, Any, Any]  # the path of a field, Kafka's value and the other broker's


def in_order(value: Any, sorted_by: dict[str, str], field: str = "") -> Any:
    """A response with the lists of its entry in SORTED_BY sorted."""
    if isinstance(value, dict) and sorted_by:
        return {name: in_order(each, sorted_by, name) for name, each in value.items()}
    if isinstance(value, list) and sorted_by:
        elements = [in_order(each, sorted_by) for each in value]
        return sorted(elements, key=lambda each: each[sorted_by[field]]) if field in sorted_by else elements
    return value


def differences(kafka: Any, broker: Any, path: str = "") -> Iterator[Difference]:
    """In the order of the response."""
    if isinstance(kafka, list) and isinstance(broker, list):
        kafka, broker = dict(enumerate(kafka)), dict(enumerate(broker))
    if isinstance(kafka, dict) and isinstance(broker, dict):
        for name in {**kafka, **broker}:
            if not str(name).endswith(MESSAGES):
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


def as_texts(difference: Difference) -> list[str]:
    """As the patterns of a table see it."""
    return [value if isinstance(value, str) else json.dumps(value, sort_keys=True) for value in difference]


@dataclasses.dataclass(frozen=True)
class Expected:
    """A line of a table of differences: patterns as in a shell, and the reason."""

    scenario: str
    api: str
    field: str
    kafka: str
    broker: str
    reason: str
    number: int

    def holds(self, given: Iterable[str]) -> bool:
        """`given` may end after any column."""
        return all(map(fnmatch.fnmatchcase, given, (self.scenario, self.api, self.field, self.kafka, self.broker)))


def _is_heading(row: list[str]) -> bool:
    """A heading may have any words, but it has no wildcard, no path and no API."""
    return not any(re.search(r"[*/]", cell) or cell.strip() in DEFINITIONS["apis"] for cell in row)


def _expected(path: pathlib.Path, number: int, row: list[str]) -> Expected:
    if len(row) < len(COLUMNS) or "".join(row[len(COLUMNS):]).strip():
        raise ValueError(f"{path}:{number}: a line needs six columns, separated by tabs ({', '.join(COLUMNS)}), and this one has {len(row)}")
    scenario, api, field, kafka, broker, reason = row[:len(COLUMNS)]
    return Expected(scenario.strip(), api.strip(), field.strip(), kafka, broker, reason.strip(), number)  # spaces in a value count


class ExpectedDifferences:
    """Raises OSError or ValueError for a file that is not such a table."""

    def __init__(self, path: pathlib.Path | None = None) -> None:
        self._path = path
        self._lines: list[Expected] = []
        if path is not None:
            rows = numbered_rows(path)
            self._lines = [_expected(path, number, row) for number, row in (rows[1:] if rows and _is_heading(rows[0][1]) else rows)]
        self._seen: set[Expected] = set()
        self.compared: set[tuple[str, str]] = set()  # each scenario and API whose responses were compared

    def reason(self, scenario: str, api: str, difference: Difference) -> str:
        """Of the first line that matches, or an empty string. A reason that begins with "as above" continues the one before it."""
        given = (scenario, api, *as_texts(difference))
        for index, line in enumerate(self._lines):
            if line.holds(given):
                self._seen.add(line)
                full = next((each.reason for each in self._lines[index::-1] if not each.reason.startswith(AS_ABOVE)), "")
                return (full + line.reason.removeprefix(AS_ABOVE) if line.reason.startswith(AS_ABOVE) else line.reason) or "listed without a reason"
        return ""

    def unseen(self) -> list[Expected]:
        """The lines that have explained nothing, although a response to their API in their scenario was compared, or no such request exists."""
        unused = [line for line in self._lines if line not in self._seen]
        sent = {(each.name, call.api) for each in scenarios() for step in each.steps for call in step.calls} if unused else set()
        return [line for line in unused if any(map(line.holds, self.compared)) or not any(map(line.holds, sent))]

    def notices(self) -> list[str]:
        numbers = [str(line.number) for line in self.unseen()]
        return [f"No difference of this run matched {'lines' if numbers[1:] else 'line'} {', '.join(numbers)} of {self._path}."] if numbers else []


def structs_at(responses: Iterable[Any], keys: list[str]) -> Iterator[Any]:
    """The struct to which the keys lead, in each response that has it."""
    for value in responses:
        for key in keys:
            value = value.get(key) if isinstance(value, dict) else value[int(key)] if isinstance(value, list) and int(key) < len(value) else None
        if isinstance(value, dict):
            yield value


def _config_entries(responses: Iterable[Any], path: str) -> Iterator[Any]:
    """The description of the key to which the path leads, in each response that has it."""
    keys = path.split("/")[1:]
    return structs_at(responses, keys[:keys.index("configs") + 2])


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
