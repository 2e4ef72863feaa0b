"""The brokers of earlier releases. Each is built from the git history once, and kept in the user's cache for all checkouts."""

import fcntl
import os
import pathlib
import subprocess
import tempfile

from harness.compile_jobs import HUGE_PAGES, compile_jobs

ROOT = pathlib.Path(__file__).resolve().parents[2]
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "braid/releases"
SYSTEM_COMPILER = "/usr/bin/g++"  # releases before 0.7.0 were written for it


def released_program(commit: str) -> str:
    program = CACHE / commit / "braid"
    program.parent.mkdir(parents=True, exist_ok=True)
    with program.with_name("lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        # A kept program stops working when the system's libraries are replaced.
        if not program.exists() or subprocess.run([program, "--version"], capture_output=True, check=False).returncode != 0:
            build_release(commit, program)
    return str(program)


def build_release(commit: str, program: pathlib.Path) -> None:
    """Without optimisation, which compiles much faster. Do not measure the result."""
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, capture_output=True, check=False)
    assert archive.returncode == 0, f"the git history lacks {commit}; fetch it, or copy that release to {program}: {archive.stderr.decode()}"
    with tempfile.TemporaryDirectory(dir=program.parent) as source:
        subprocess.run(["tar", "-x", "-C", source], input=archive.stdout, check=True)
        subprocess.run(["cmake", "--preset", "debug", "-DCMAKE_CXX_FLAGS_DEBUG=-O0", "-DBRAID_TESTS=OFF", "-DBRAID_WERROR=OFF"], cwd=source, check=True,
                       env={**os.environ, "CXX": SYSTEM_COMPILER})
        subprocess.run(["cmake", "--build", "build/debug", "--target", "braid", "--parallel", str(compile_jobs())], cwd=source, check=True,
                       env=os.environ | HUGE_PAGES)
        pathlib.Path(source, "build/debug/braid").rename(program)
