"""Braid as a distribution other than Debian builds it: with a recent Boost, from conda-forge, and without Chart.js. It builds into build/later_boost."""

import os
import pathlib
import subprocess
import sys

from harness import fetched
from harness.compile_jobs import compile_jobs

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = ROOT / "build/later_boost"
BOOST_VERSION = "1.91.0"
NOT_RUN = 77
# Braid reaches into Asio's reactor, which compiling alone does not check.
TESTS = ["frames/waiting_test.py"]


def build(headers: pathlib.Path) -> None:
    configured = subprocess.run(["cmake", "--preset", "quick", "-B", BUILD, "-DBRAID_TESTS=OFF", f"-DCMAKE_CXX_FLAGS=-isystem {headers}",
                                 "-DCMAKE_IGNORE_PATH=/usr/share/javascript/chart.js"], cwd=ROOT, stderr=subprocess.PIPE, text=True, check=False)
    assert configured.returncode == 0, configured.stderr
    assert "Chart.js 3 was not found" in configured.stderr, "CMake found another Chart.js, or gave no warning"
    subprocess.run(["cmake", "--build", BUILD, "--parallel", str(compile_jobs()), "--", "-k", "0"], check=True)
    dependencies = subprocess.run(["ninja", "-C", BUILD, "-t", "deps"], stdout=subprocess.PIPE, text=True, check=True).stdout
    assert f"{headers}/boost/asio/" in dependencies and "/usr/include/boost/" not in dependencies, "the build used the system's Boost"


def main() -> int:
    try:
        headers = fetched.conda_prefix(f"libboost-headers={BOOST_VERSION}") / "include"
    except fetched.NotRun as reason:
        print(reason)
        return NOT_RUN
    build(headers)
    for test in TESTS:
        subprocess.run([sys.executable, "-B", ROOT / "compat-tests" / test], env={**os.environ, "BRAID_PROGRAM": str(BUILD / "braid")}, check=True)
    print(f"Braid builds and serves with Boost {BOOST_VERSION} and without Chart.js")
    return 0


if __name__ == "__main__":
    sys.exit(main())
