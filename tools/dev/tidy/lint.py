#!/usr/bin/env python3
"""clang-format and clang-tidy over the sources that people write (not the generated ones).

usage: lint.py --build BUILD_DIR [--clang-tidy PROGRAM] [--jobs N] [--quick] [--since COMMIT] [FILE ...]

BUILD_DIR needs compile_commands.json and the generated headers. What passed once is not checked again until the file, a
header that it includes, its flags or the configuration changes: its stamp is kept in BUILD_DIR/lint.
"""

import argparse
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Callable, Iterable

from harness.compile_jobs import HUGE_PAGES, compile_jobs
from layers import INCLUDE
from linters import exempt_files, python_tool
from source_tree import files

ROOT = pathlib.Path(__file__).resolve().parents[3]
CLANG_FORMAT = "clang-format-22"
CPU_SECONDS_PER_UNIT_MAX = 1200
SECONDS_PER_UNIT_MAX = 5400  # it may share the processors with many tests
# The commands are g++'s: clang takes them but for these.
EXTRA = ["--extra-arg=-Wno-unknown-warning-option", "--extra-arg=-Wno-error"]
# The static analyzer takes most of the time of a file: it follows fewer paths, and calls of small functions alone.
QUICK = [f"--extra-arg={word}" for word in ("-Xclang", "-analyzer-config", "-Xclang", "mode=shallow,max-nodes=5000")]
TESTS_PER_UNIT_MAX = 48
PROGRESS_SECONDS = 60


def format_findings(sources):
    run = subprocess.run([CLANG_FORMAT, "--dry-run", "--Werror", *map(str, sources)], cwd=ROOT, capture_output=True, text=True, check=False)
    return run.returncode == 0, run.stderr


@functools.cache
def scan(path: pathlib.Path, include_dirs: tuple[pathlib.Path, ...]) -> tuple[bytes, list[pathlib.Path]]:
    """The digest of a file, and the written or generated headers that it includes directly."""
    content = path.read_bytes()
    names = [match.group(1) for line in content.decode(errors="replace").splitlines() if (match := INCLUDE.match(line)) and match.group(1)]
    return hashlib.sha256(content).digest(), [folder / name for name in names for folder in include_dirs if (folder / name).is_file()]


def reached_files(sources: Iterable[pathlib.Path], include_dirs: tuple[pathlib.Path, ...]) -> dict[pathlib.Path, bytes]:
    """The digests of the sources and of every header that they reach, besides those of the system."""
    digests, left = {}, list(sources)
    while left:
        if (path := left.pop()) not in digests:
            digests[path], included = scan(path, include_dirs)
            left += included
    return digests


def inputs_digest(sources: list[pathlib.Path], flags: list[str]) -> str:
    include_dirs = tuple(pathlib.Path(flag[2:]) for flag in flags if flag.startswith("-I"))
    return hashlib.sha256(repr((sorted(reached_files(sources, include_dirs).items()), flags)).encode()).hexdigest()


def build_units(build: pathlib.Path) -> list[tuple[list[pathlib.Path], list[str]]]:
    """(sources, compiler flags) of each translation unit of the build."""
    units = []
    for entry in json.loads((build / "compile_commands.json").read_text()):
        main_file = pathlib.Path(entry["file"])
        members = re.findall(r'#include "(.+)"', main_file.read_text()) if main_file.parent.name == "Unity" else [main_file]
        words = shlex.split(entry["command"])
        units.append(([pathlib.Path(member).resolve() for member in members], words[1:words.index("-o")]))
    return units


def translation_units(build: pathlib.Path, wanted: set[pathlib.Path], unified: bool) -> list[tuple[list[pathlib.Path], list[str]]]:
    """(sources, compiler flags) of each clang-tidy run: the wanted sources of each unit of the build together, or one by one."""
    units, left = [], set(wanted)
    tests: dict[tuple[str, ...], list[pathlib.Path]] = {}
    for members, flags in build_units(build):
        sources = [path for path in members if path in left]
        left.difference_update(sources)
        if unified and sources and all(source.name.endswith("_test.cc") for source in sources):
            # Each test file has a namespace of its name, so the tests of several folders can share one parse of the headers.
            shared = tests.get(tuple(flags), [])
            if 0 < len(shared) < TESTS_PER_UNIT_MAX and not {source.name for source in shared} & {source.name for source in sources}:
                shared += sources
                continue
            tests[tuple(flags)] = sources
        units += [(sources, flags)] if unified and sources else [([source], flags) for source in sources]
    return sorted(units, key=lambda unit: -len(unit[0]))


def changed_since(root: pathlib.Path, commit: str) -> set[pathlib.Path] | None:
    """Includes the files that are no longer exempt. None if every file needs a check, because git does not know the commit or the checks have changed."""
    listings = [subprocess.run(["git", *words], cwd=root, capture_output=True, text=True, check=False)
                for words in (["diff", "--name-only", "-z", commit, "--"], ["ls-files", "-z", "--others", "--exclude-standard"],
                              ["diff", "--name-only", '-G"clang-tidy": ', commit, "--", "*/tidy/linters.py"],
                              ["diff", "--unified=0", commit, "--", "*/tidy/exempt.txt"],
                              ["diff", "--name-only", "-G^[^#]", commit, "--", ".clang-tidy"])]  # a comment changes no check
    names = {name for listing in listings[:2] for name in listing.stdout.split("\0") if name}
    names.update(re.findall(r"^-([^-#].*)$", listings[3].stdout, re.MULTILINE))
    if any(listing.returncode for listing in listings) or ".clang-tidy" in listings[1].stdout.split("\0") or listings[2].stdout or listings[4].stdout:
        return None
    return {root / name for name in names}


def covering_sources(root: pathlib.Path, sources: set[pathlib.Path], changed: set[pathlib.Path]) -> set[pathlib.Path]:
    """The changed sources, and for each changed header its own source, or else one that includes it."""
    chosen = sources & {path.with_suffix(".cc") for path in changed if path.suffix in (".h", ".cc")}
    headers = {path for path in changed if path.suffix == ".h" and path.exists()} - set(reached_files(chosen, (root,)))
    for source in sorted(sources):
        if headers and (included := headers & set(reached_files([source], (root,)))):
            chosen.add(source)
            headers -= included
    return chosen


def tidy_one(command, sources, flags, configuration, stamps):
    name = str(sources[0].relative_to(ROOT)).replace("/", "_")
    stamp = stamps / (name + ".ok")
    digest = hashlib.sha256(f"{inputs_digest(sources, flags)} {configuration} {command}".encode()).hexdigest()
    if stamp.exists() and stamp.read_text() == digest:
        return True, ""
    main_file = sources[0]
    if len(sources) > 1:
        main_file = stamps / f"UnifiedSource_{name}"  # only under this name does the static analyzer examine included sources
        main_file.write_text("".join(f'#include "{source}"  // NOLINT(bugprone-suspicious-include)\n' for source in sources))
    run = subprocess.run(["prlimit", f"--cpu={CPU_SECONDS_PER_UNIT_MAX}", *command, str(main_file), "--", *flags], cwd=ROOT, capture_output=True, text=True,
                         timeout=SECONDS_PER_UNIT_MAX, check=False, env={**os.environ, **HUGE_PAGES})
    if run.returncode == 0:
        stamp.write_text(digest)
    return run.returncode == 0, run.stdout or (run.stderr if run.returncode else "")


def report(results: Iterable[tuple[bool, str]], total: int, clock: Callable[[], float] = time.monotonic) -> int:
    """Prints each unit's findings, and the progress on standard error. Returns the number of units that failed."""
    failed, reported_at = 0, clock()
    for done, (passed, text) in enumerate(results, 1):
        print(text, end="", flush=True)
        failed += not passed
        if clock() - reported_at >= PROGRESS_SECONDS:
            reported_at = clock()
            print(f"clang-tidy: checked {done} of {total} translation units, {failed} with findings", file=sys.stderr, flush=True)
    return failed


def main():
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("--build", type=pathlib.Path, required=True)
    options.add_argument("--clang-tidy", help="default: the one from PyPI. Version 22 or later: earlier ones take three times as long")
    options.add_argument("--jobs", type=int, default=compile_jobs(), help="default: what `./dev jobs` prints")
    options.add_argument("--quick", action="store_true", help="check the sources in the build's units, with a shallower static analysis")
    options.add_argument("--since", metavar="COMMIT", help="clang-tidy checks only the files that differ from this commit")
    options.add_argument("file", nargs="*", help="these alone (default: all)")
    given = options.parse_args()

    build = given.build.resolve()
    stamps = build / "lint"
    stamps.mkdir(exist_ok=True)
    written = [path for path in files(ROOT, ".h", ".cc") if not given.file or str(path) in given.file]
    exempt = exempt_files()
    units = translation_units(build, {ROOT / path for path in written if str(path) not in exempt}, given.quick)
    to_tidy = [source for sources, _ in units for source in sources]
    if not to_tidy:
        print("clang-tidy: no source of the project is in compile_commands.json; build first")
        return 1
    if given.since and (changed := changed_since(ROOT, given.since)) is not None:
        to_tidy = covering_sources(ROOT, set(to_tidy), changed)
        units = translation_units(build, to_tidy, given.quick)

    well_formed, format_text = format_findings(written)
    print(format_text, end="")
    command = [given.clang_tidy or python_tool("clang-tidy"), "--quiet", f"--config-file={ROOT}/.clang-tidy", *EXTRA, *(QUICK if given.quick else [])]
    command += [f"--extra-arg=--gcc-install-dir={folder}" for folder in re.findall(r"BRAID_GCC_FOLDER:\w+=(.*)", (build / "CMakeCache.txt").read_text())]
    configuration = (ROOT / ".clang-tidy").read_text()
    with concurrent.futures.ThreadPoolExecutor(given.jobs) as pool:
        bad = report(pool.map(lambda unit: tidy_one(command, *unit, configuration, stamps), units), len(units))
    print(f"clang-format: {len(written)} files, {'clean' if well_formed else 'run ./dev format'}; clang-tidy: {len(to_tidy)} files, {bad} with findings")
    return 0 if well_formed and bad == 0 else 1


if __name__ == "__main__":
    sys.exit(main())
