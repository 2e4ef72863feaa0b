#!/usr/bin/env python3
"""Runs every fuzz target, or those named, as many at a time as there are processors. They start from the seeds that the conformance corpus and
a small store give; what is worth keeping stays in build/fuzz/corpus, and what breaks something lands in build/fuzz/finds.

usage: fuzz.py SECONDS [NAME ...]
"""

import concurrent.futures
import os
import re
import sys

from steps import NOT_BUILT, ROOT, Outcome, build, close, run, step

FOLDER = ROOT / "build/fuzz"
TARGETS = sorted(path.stem for room in ("protocol", "storage", "broker") for path in (ROOT / room).rglob("*_fuzz.cc"))


def executions(text):
    return ", ".join(re.findall(r"^stat::number_of_executed_units: *(\d+)", text, re.MULTILINE)) + " executions"


def fuzz_one(name, seconds):
    folders = [FOLDER / kind / name for kind in ("corpus", "seeds", "finds")]
    for folder in folders:
        folder.mkdir(parents=True, exist_ok=True)
    corpus, seeds, finds = map(str, folders)
    return step(f"fuzz {name} for {seconds} s", str(FOLDER / name), f"-max_total_time={seconds}", "-timeout=10", "-rss_limit_mb=2048",
                "-print_final_stats=1", "-verbosity=0", "-error_exitcode=1", "-timeout_exitcode=1", f"-artifact_prefix={finds}/", corpus, seeds,
                summary=lambda text: f"{executions(text)}, {len(os.listdir(finds))} finds")


def objection(seconds, names):
    if not re.fullmatch("0*[1-9][0-9]*", seconds):  # libFuzzer takes all else for "without end"
        return f"'{seconds}' is no number of seconds"
    unknown = [name for name in names if name not in TARGETS]
    return f"there is no {' '.join(unknown)}, but {', '.join(TARGETS)}" if unknown else ""


def fuzz(seconds, *names):
    """An Outcome a target."""
    if why := objection(seconds, names):
        return [Outcome("fuzz targets", 0, 1, 0, 0, why)]
    built = (build("fuzz", "fuzzers") and run(sys.executable, "compat-tests/codec_conformance/seeds.py", "build/fuzz/seeds") == 0 and
             run(sys.executable, "compat-tests/security/store_seeds.py", "build/fuzz/seeds") == 0 and
             run(sys.executable, "compat-tests/frames/telemetry_seeds.py", "build/fuzz/seeds") == 0 and
             run("build/fuzz/storage_seeds", "build/fuzz/seeds") == 0)
    if not built:
        return [Outcome("fuzz targets", 0, 1, 0, 0, NOT_BUILT)]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return list(pool.map(lambda name: fuzz_one(name, seconds), names or TARGETS))


if __name__ == "__main__":
    sys.exit(close(fuzz(*sys.argv[1:])))
