"""Apache Kafka's normalized responses, in one text file for each file of scenarios.

    ## NAME OF A SCENARIO [a checksum of its requests]
    API VERSION RESPONSE          the response in JSON; a long one continues on indented lines
    API VERSION ^N CHANGES        the Nth latest response to this API that the file has written out, with these changes, if any
    * N                           the line above stands for N responses

In CHANGES, an object names the fields or list positions that change, "(absent)" removes one, and "(next)" adds 1 to a base offset."""

import collections
import dataclasses
import itertools
import json
import pathlib
import re
import zlib
from collections.abc import Iterator
from typing import Any

from braid_compat.strict.catalog import HERE, Scenario
from braid_compat.strict.comparing import ABSENT, shown_request

FOLDER = HERE / "recorded"
HEADING = "# The responses of Apache Kafka 4.4.0, written by with_kafka.py --record. recordings.py describes the format.\n"
LINE_LENGTH = 320  # a longer response is split at its fields
REPEATS, BASES = 99, 12  # the recent responses that are searched for the same one, and that are tried as the base of a change
NEXT = "(next)"
LINE = re.compile(r"\w+ -?\d+(?: \^(\d+))? ?(.*)", re.DOTALL)


@dataclasses.dataclass
class Recording:
    checksum: str
    responses: list[Any]  # one for each call; None for a call whose response is read later or never

    def fits(self, scenario: Scenario) -> bool:
        return self.checksum == checksum_of(scenario) and len(self.responses) == sum(len(step.calls) for step in scenario.steps)

    def by_step(self, scenario: Scenario) -> list[list[Any]]:
        responses = iter(self.responses)
        return [list(itertools.islice(responses, len(step.calls))) for step in scenario.steps]


def checksum_of(scenario: Scenario) -> str:
    """It leaves out the bytes of requests, which may contain the time."""
    calls = [(call.api, call.version, call.connection, call.answer, shown_request(call.body, with_bytes=False))
             for step in scenario.steps for call in step.calls]
    return f"{zlib.crc32(json.dumps(calls).encode()):08x}"


def _by_key(value: Any) -> dict[str, Any]:
    return {str(index): each for index, each in enumerate(value)} if isinstance(value, list) else dict(value)


def _changes(base: Any, value: Any) -> Any:
    if type(base) is not type(value) or not isinstance(value, (dict, list)) or (isinstance(value, list) and not (base and value)):
        return value
    old, new = _by_key(base), _by_key(value)
    changes = {key: _changes(old.get(key), each) for key, each in new.items() if key not in old or old[key] != each}
    if isinstance(old.get("base_offset"), int) and changes == {"base_offset": old["base_offset"] + 1}:
        return {"base_offset": NEXT}
    return changes | {key: ABSENT for key in old if key not in new}


def _changed(base: Any, changes: Any) -> Any:
    if changes == NEXT:
        return base + 1
    if not isinstance(changes, dict) or not isinstance(base, (dict, list)):
        return changes
    old = _by_key(base)
    new = {key: _changed(old.get(key), changes[key]) if key in changes else old[key] for key in old | changes if changes.get(key) != ABSENT}
    return list(new.values()) if isinstance(base, list) else new


def _json(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def _wrapped(value: Any, indent: str = " ") -> str:
    if len(_json(value)) <= LINE_LENGTH or not isinstance(value, (dict, list)):
        return _json(value)
    if isinstance(value, dict) and len(value) == 1:
        (key, only), = value.items()
        return f"{{{_json(key)}:{_wrapped(only, indent)}}}"
    items = [f"{_json(key)}:{_wrapped(each, indent + ' ')}" for key, each in value.items()] if isinstance(value, dict) else [
        _wrapped(each, indent + " ") for each in value]
    lines = [items[0]]
    for item in items[1:]:  # short fields share a line
        if len(lines[-1]) + len(item) < LINE_LENGTH // 2:
            lines[-1] += f",{item}"
        else:
            lines.append(item)
    return ("{%s}" if isinstance(value, dict) else "[%s]") % f",\n{indent}".join(lines)


def _line(earlier: list[Any], response: Any) -> str:
    """Appends a new response to `earlier`."""
    if not isinstance(response, dict):
        return _json(response)
    if response in (recent := earlier[:-REPEATS - 1:-1]):
        return f"^{recent.index(response) + 1}"
    options = [("", response)]
    for distance, base in enumerate(reversed(earlier[-BASES:]), 1):
        if _changed(base, changes := _changes(base, response)) == response:
            options.append((f"^{distance} ", changes))
    earlier.append(response)
    reference, shortest = min(options, key=lambda option: len(_json(option[1]).replace(NEXT, "").replace('""', "")))
    return reference + _wrapped(shortest)


def text_of(recorded: list[tuple[Scenario, list[Any]]]) -> str:
    earlier: dict[str, list[Any]] = collections.defaultdict(list)
    lines = [HEADING]
    for scenario, responses in recorded:
        calls = [call for step in scenario.steps for call in step.calls]
        ordered = json.loads(json.dumps(responses, sort_keys=True))  # so that the text depends only on the values
        own = [f"{call.api} {call.version} {_line(earlier[call.api], response)}\n" for call, response in zip(calls, ordered)]
        lines.append(f"\n## {scenario.name} [{checksum_of(scenario)}]\n")
        for line, same in itertools.groupby(own):
            count = len(list(same))
            lines.append(line if count == 1 else f"{line}* {count}\n")
    return "".join(lines)


def _entries(text: str) -> Iterator[str]:
    for entry in text.replace("\n ", "").split("\n"):
        if entry and not entry.startswith("# "):
            yield entry


def parse(text: str) -> dict[str, Recording]:
    recordings: dict[str, Recording] = {}
    earlier: dict[str, list[Any]] = collections.defaultdict(list)
    responses: list[Any] = []
    last = ""
    for entry in _entries(text):
        if entry.startswith("## "):
            name, _, checksum = entry[3:-1].rpartition(" [")
            responses = recordings.setdefault(name, Recording(checksum, [])).responses
            continue
        last, count = (last, int(entry[2:]) - 1) if entry.startswith("* ") else (entry, 1)
        found, known = LINE.fullmatch(last), earlier[last.partition(" ")[0]]
        assert found, last
        for _ in range(count):
            response = known[-int(found[1])] if found[1] else None
            if found[2]:
                response = _changed(response, json.loads(found[2]))
                known += [response] if isinstance(response, dict) else []
            responses.append(response)
    return recordings


def path_of(source: str) -> pathlib.Path:
    return FOLDER / f"{source}.txt"


def load(scenarios: list[Scenario]) -> dict[str, Recording]:
    """The recordings in the files of these scenarios, by name."""
    paths = filter(pathlib.Path.exists, {path_of(each.source) for each in scenarios})
    return {name: recording for path in paths for name, recording in parse(path.read_text(encoding="utf-8")).items()}
