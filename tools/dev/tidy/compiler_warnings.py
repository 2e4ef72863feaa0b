#!/usr/bin/env python3
"""Fails if the compiler warned about an object of a build. cmake/record_warnings.sh keeps the diagnostics beside each object.

usage: compiler_warnings.py BUILD_DIR
"""

import json
import pathlib
import shlex
import sys

from source_tree import Finding, report


def check(build: str) -> tuple[list[Finding], int]:
    """Objects that an earlier configuration left behind do not count, nor do those that are built only on request and are absent."""
    findings, objects = [], 0
    for entry in json.loads((pathlib.Path(build) / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        built = pathlib.Path(entry["directory"], words[words.index("-o") + 1])
        if not built.exists():
            continue
        objects += 1
        recorded = built.with_name(built.name + ".warnings")
        if not recorded.exists():
            findings.append(Finding(entry["file"], 1, "compiled without cmake/record_warnings.sh"))
        elif text := recorded.read_text(errors="replace"):
            findings.append(Finding(entry["file"], 1, f"the compiler warned:\n{text}"))
    return findings, objects


if __name__ == "__main__":
    sys.exit(report("warnings", *check(sys.argv[1])))
