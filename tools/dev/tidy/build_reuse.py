#!/usr/bin/env python3
"""`./dev test` after `./dev serve` compiles nothing twice: switching the tests on changes no command and no unity file of the product.

usage: build_reuse.py PROJECT_ROOT
"""

import json
import pathlib
import subprocess
import sys
import tempfile

from source_tree import Finding, report


def configure(root: str, build: str, *definitions: str) -> dict[tuple[str, str], int]:
    """The modification time of each (source, compiler command). It is 0 for a source that the build has yet to generate."""
    subprocess.run(["cmake", "--preset", "release", "-B", build, *definitions], cwd=root, check=True, stdout=subprocess.DEVNULL)
    entries = json.loads(pathlib.Path(build, "compile_commands.json").read_text())
    return {(entry["file"], entry["command"]): source.stat().st_mtime_ns if source.exists() else 0
            for entry in entries for source in [pathlib.Path(entry["file"])]}


def check(root: str) -> tuple[list[Finding], int]:
    with tempfile.TemporaryDirectory() as build:
        product = configure(root, build)
        with_tests = configure(root, build, "-DBRAID_TESTS=ON")
    changed = [unit[0] for unit, time in product.items() if with_tests.get(unit) != time]
    return [Finding(source, 1, "compiled again when BRAID_TESTS is switched on") for source in changed], len(product)


if __name__ == "__main__":
    sys.exit(report("build_reuse", *check(sys.argv[1])))
