#!/usr/bin/env python3
"""Prints the APIs and error codes as JSON, for the Python package of the compatibility suite, which must work without this source tree.

usage: emit_definitions.py > compat-tests/braid_compat/protocol/definitions.json
"""

import json
import pathlib
from typing import Any

from model import Field, Message
from parse import parse
from versions import Versions

SCHEMAS = pathlib.Path(__file__).resolve().parents[1] / "schema"


def bounds(versions: Versions) -> list[int]:
    return [versions.first, versions.last]


def field_row(field: Field) -> list[Any]:
    """The name, the type and the versions, followed by the attributes that are set."""
    ranges = {name: bounds(versions) for name, versions in (("nullable", field.nullable), ("tagged", field.tagged)) if not versions.empty}
    others = {"is_array": field.is_array or None, "tag": field.tag, "default": field.default, "entity": field.entity}
    return [field.name, field.type, bounds(field.versions), ranges | {name: value for name, value in others.items() if value is not None}]


def message_row(message: Message) -> dict[str, Any]:
    return {"versions": bounds(message.versions), "flexible": bounds(message.flexible), "fields": [field_row(each) for each in message.fields],
            "structs": {name: [field_row(each) for each in struct.fields] for name, struct in message.structs.items()}}


def definitions() -> str:
    """One line for each API, so that a change of a schema changes one line."""
    apis = [parse(path.name, path.read_text()) for path in sorted(SCHEMAS.glob("[0-9][0-9]_*.schema"))]
    rows = {api.name: {"key": api.key, "unstable": api.unstable, "messages": [message_row(each) for each in api.messages]} for api in apis}
    errors = dict(line.split("\t")[:2] for line in (SCHEMAS / "errors.tsv").read_text().splitlines()[1:])
    lines = ",\n".join(f'"{name}":{json.dumps(row, separators=(",", ":"))}' for name, row in rows.items())
    return f'{{"generated_by":"protocol/codegen/emit_definitions.py",\n"errors":{json.dumps(errors, separators=(",", ":"))},\n"apis":{{\n{lines}}}}}\n'


if __name__ == "__main__":
    print(definitions(), end="")
