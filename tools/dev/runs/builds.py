"""Builds a CMake preset with its tests, at most once in a run."""

import functools
import os
import pathlib
import subprocess
import sys
import time

from harness.compile_jobs import HUGE_PAGES, compile_jobs
from outcomes import Outcome, say

ROOT = pathlib.Path(__file__).resolve().parents[3]
SEED_SCRIPTS = ("codec_conformance/seeds", "security/store_seeds", "frames/telemetry_seeds")


def seed_writers(preset: str) -> list[list[str]]:
    writers = [*([sys.executable, "-B", f"compat-tests/{script}.py"] for script in SEED_SCRIPTS), [f"build/{preset}/storage_seeds"]]
    return [[*writer, "build/fuzz/seeds"] for writer in writers]


def configure_command(preset: str) -> list[str]:
    return ["cmake", "--preset", preset, "--log-level=WARNING"]


def make_command(preset: str, *targets: str) -> list[str]:
    return ["cmake", "--build", f"build/{preset}", "-j", str(compile_jobs()), *(["--target", *targets] if targets else [])]


def commands_of(preset: str) -> list[list[str]]:
    configure, make = configure_command(preset), make_command(preset)
    if preset == "fuzz":
        return [configure, make_command(preset, "fuzzers"), *seed_writers(preset)]
    if preset == "arm64":
        return [[sys.executable, "-B", "compat-tests/installation/arm64_sysroot.py"], configure, make]
    return [[*configure, "-DBRAID_TESTS=ON"], make, *(seed_writers(preset) if preset == "asan" else [])]


def run_commands(preset: str, commands: list[list[str]]) -> Outcome | None:
    """Returns the failure, if there is one. The compiler's output goes to standard error."""
    for command in commands:
        if subprocess.run(command, cwd=ROOT, stdout=sys.stderr, env=os.environ | HUGE_PAGES, check=False).returncode != 0:
            return Outcome(f"{preset} build", failed=1, detail=f"`{' '.join(command)}` failed")
    return None


@functools.cache
def build(preset: str, *targets: str) -> Outcome | None:
    """Configures the preset and builds all of it, or builds only the given targets of a configured one. Returns the failure, if there is one."""
    say(f"building {preset}" + (f": {' '.join(targets)}" if targets else ""))
    begin = time.monotonic()
    if failure := run_commands(preset, [make_command(preset, *targets)] if targets else commands_of(preset)):
        return failure
    say(f"built {preset} in {time.monotonic() - begin:.0f} s")
    return None


def refresh(preset: str) -> Outcome | None:
    """Brings the preset's configuration up to date, and runs CMake only if that is needed. Returns the failure, if there is one."""
    rules = ROOT / "build" / preset / "build.ninja"
    # Ninja notices a changed CMake file and a new source file, but not a changed preset.
    is_configured = rules.exists() and rules.stat().st_mtime_ns >= (ROOT / "CMakePresets.json").stat().st_mtime_ns
    return run_commands(preset, [make_command(preset, rules.name) if is_configured else configure_command(preset)])
