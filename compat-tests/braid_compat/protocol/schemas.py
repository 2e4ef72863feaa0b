"""The fields of each API's request and response, from definitions.json."""

from __future__ import annotations

import dataclasses
import functools
import json
import pathlib
from typing import Any

DEFINITIONS = json.loads(pathlib.Path(__file__).with_name("definitions.json").read_text(encoding="utf-8"))
API_KEYS: dict[str, int] = {name: api["key"] for name, api in DEFINITIONS["apis"].items()}
PRIMITIVES = frozenset(("bool", "int8", "int16", "uint16", "int32", "int64", "float64", "uuid", "string", "bytes", "records"))


@dataclasses.dataclass(frozen=True)
class Field:
    name: str
    type: str  # a primitive, or the name of a struct of the same message; for an array, the type of its elements
    versions: range
    nullable: range = range(0)
    tagged: range = range(0)
    is_array: bool = False
    tag: int | None = None
    default: str | None = None  # a literal, or "null"; None means zero or empty
    entity: str | None = None  # what the value names, such as "topic"

    @property
    def is_struct(self) -> bool:
        return self.type not in PRIMITIVES


@dataclasses.dataclass(frozen=True)
class Struct:
    fields: list[Field]


@dataclasses.dataclass(frozen=True)
class Message:
    versions: range
    flexible: range
    fields: list[Field]
    structs: dict[str, Struct]


@dataclasses.dataclass(frozen=True)
class Api:
    name: str
    key: int
    unstable: int | None  # the highest version, if Kafka hides it by default
    messages: tuple[Message, ...]  # the request and the response


def _range(bounds: list[int]) -> range:
    return range(bounds[0], bounds[1] + 1)


def _fields(rows: list[list[Any]]) -> list[Field]:
    return [Field(name, kind, _range(versions), **(others | {key: _range(others[key]) for key in ("nullable", "tagged") if key in others}))
            for name, kind, versions, others in rows]


@functools.cache
def api_named(name: str) -> Api:
    """Takes a name such as "list_offsets"."""
    api = DEFINITIONS["apis"][name]
    messages = (Message(_range(each["versions"]), _range(each["flexible"]), _fields(each["fields"]),
                        {struct: Struct(_fields(rows)) for struct, rows in each["structs"].items()}) for each in api["messages"])
    return Api(name, api["key"], api["unstable"], tuple(messages))
