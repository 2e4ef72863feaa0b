#!/usr/bin/env python3
"""Writes docs/reference/protocol_coverage.md: every request type of Kafka, and how far this project goes with it.

usage: coverage.py [--check]        with --check: exit status 1 if the page is not current, or if broker/api/skipped.md
                                    does not give a reason for each API that is not served, and for no other

An API has messages if protocol/schema has its file, and is served if broker/api has a handler file of the same name,
in all versions unless api_table.cc says up_to().
"""

import argparse
import pathlib
import re
import sys

from facts import read_tsv
from generate import load_all
from names import pascal_case

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
PAGE = ROOT / "docs/reference/protocol_coverage.md"
SKIPPED = ROOT / "broker" / "api" / "skipped.md"
NAMED = re.compile(r"(\w+) \((\d+)\)")
CAPPED = re.compile(r"up_to\((\d+), whole\(ApiKey::k(\w+)")

_INTRODUCTION = """\
# Protocol coverage

This page lists every API of Apache Kafka 4.4. `protocol/codegen/coverage.py` generates it, and a test checks that it is current.

- **served**: Braid implements the API and advertises it in ApiVersions. [Unsupported APIs](../../broker/api/skipped.md) explains the others.
- **messages**: Braid's codec encodes and decodes all versions of the request and the response.
- **listeners**: the listeners on which Kafka serves the API. Braid has no controller listener.

Produce is advertised from version 0, because older librdkafka releases otherwise disable compression. Versions 0 to 2 are rejected.
"""


def api_rows(schemas, facts, handlers, capped):
    by_key = {str(schema.key): schema for schema in schemas if schema.kind == "api"}
    for fact in facts:
        schema = by_key.get(fact["key"])
        if fact["min"] == "removed":
            yield f"| {fact['key']} | {fact['name']} | – | – | – | removed from Kafka | – |"
            continue
        unstable = " (+1 unstable)" if fact["max"] != fact["max_incl_unstable"] else ""
        versions = f"{fact['min']}–{fact['max']}{unstable}"
        messages = "yes" if schema else "no: between Kafka's brokers and controllers"
        served = "yes" if schema and f"{schema.key:02}_{schema.name}" in handlers else "–"
        if fact["name"] in capped:
            served = f"up to {capped[fact['name']]}"
        yield (
            f"| {fact['key']} | {fact['name']} | {versions} | {fact['first_flexible_request']} | "
            f"{fact['listeners'].replace(',', ', ')} | {messages} | {served} |"
        )


def structure_rows(schemas):
    for schema in schemas:
        if schema.kind == "record":
            versions = f"key {schema.messages[0].versions}, value {schema.messages[1].versions}"
            yield f"| {pascal_case(schema.name)} | record {schema.key} of `{schema.log}` | {versions} |"
        elif schema.kind != "api":
            kind = "header" if schema.kind == "header" else "structure"
            yield f"| {pascal_case(schema.name)} | {kind} | {schema.messages[0].versions} |"


def skipped_faults(text, facts, handlers, capped):
    """What is wrong with the reasons for APIs that are not served: each is named once, as Name (key)."""
    served = {handler.split("_")[0] for handler in handlers}
    wanted = [(fact["name"], fact["key"]) for fact in facts if f"{int(fact['key']):02}" not in served or fact["name"] in capped]
    named = NAMED.findall(text)
    for name, key in wanted:
        if named.count((name, key)) != 1:
            yield f"{name} ({key}) is not served in all versions, and is named {named.count((name, key))} times"
    for name, key in named:
        if (name, key) not in wanted:
            yield f"{name} ({key}) is served, or is no API"


def served_here():
    """The facts of all APIs, the names of the handlers' files, and the last served version of those that end early."""
    facts = read_tsv(ROOT / "protocol" / "schema" / "apis.tsv")
    handlers = {path.stem for path in (ROOT / "broker" / "api").rglob("[0-9]*_*.cc")}
    table = (ROOT / "broker" / "api" / "api_table.cc").read_text(encoding="utf-8")
    return facts, handlers, {name: version for version, name in CAPPED.findall(table)}


def page():
    schemas = load_all(ROOT / "protocol" / "schema")
    facts, handlers, capped = served_here()
    apis = list(api_rows(schemas, facts, handlers, capped))
    structures = list(structure_rows(schemas))
    with_messages = sum(1 for schema in schemas if schema.kind == "api")
    pairs = sum(len(list(schema.messages[0].versions)) for schema in schemas if schema.kind == "api")
    lines = [
        _INTRODUCTION,
        f"The codec covers {with_messages} APIs with {pairs} versions in total, and {len(structures)} other structures.",
        "",
        "| key | API | versions | flexible from | listeners | messages | served |",
        "|---|---|---|---|---|---|---|",
        *apis,
        "",
        "## Other structures",
        "",
        "| structure | kind | versions |",
        "|---|---|---|",
        *structures,
    ]
    return "\n".join(lines) + "\n"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--check", action="store_true")
    wanted = page()
    if not parser.parse_args().check:
        PAGE.write_text(wanted, encoding="utf-8")
        return 0
    faults = [f"{SKIPPED}: {fault}" for fault in skipped_faults(SKIPPED.read_text(encoding="utf-8"), *served_here())]
    if not PAGE.exists() or PAGE.read_text(encoding="utf-8") != wanted:
        faults.append(f"{PAGE} is not current; run protocol/codegen/coverage.py")
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
