"""Runs the core and the features of `braid compat` on several brokers, and shows their latest results side by side."""

import argparse
import pathlib
import shutil
import subprocess
import sys

from braid_compat.reports.comparison import Comparison
from conformance import page
from conformance.brokers import BROKERS
from harness import fetched

RESULTS = pathlib.Path(__file__).resolve().parents[3] / "build/conformance"
SUITE = [sys.executable, "-B", "-m", "braid_compat"]
RUN_SECONDS_MAX = 1800


def run(name: str) -> bool:
    """Returns whether the broker has a new result. Some cannot delete topics, so all count as disposable."""
    shutil.rmtree(RESULTS / name, ignore_errors=True)
    try:
        with BROKERS[name]() as broker:
            subprocess.run([*SUITE, f"--bootstrap-server={broker.address}", "--disposable-cluster", "--level=features", f"--label={broker.label}",
                            f"--out={RESULTS / name}"], stdout=sys.stderr, timeout=RUN_SECONDS_MAX, check=False)
    except (fetched.NotRun, subprocess.TimeoutExpired) as reason:
        print(f"dev conformance: {name} was not run: {reason}", file=sys.stderr)
    return (RESULTS / name / "results.json").exists()


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev conformance", description=__doc__)
    parser.add_argument("brokers", nargs="*", metavar="BROKER", help=f"run only these, and reuse the other results: {', '.join(BROKERS)}")
    parser.add_argument("--publish", action="store_true", help="rewrite the table in docs/reference/brokers.md")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if unknown := [name for name in options.brokers if name not in BROKERS]:
        parser.error(f"unknown broker {unknown[0]}; choose from {', '.join(BROKERS)}")
    not_run = [name for name in options.brokers or BROKERS if not run(name)]
    folders = [RESULTS / name for name in BROKERS if (RESULTS / name / "results.json").exists()]
    if not folders or subprocess.run([*SUITE, *(f"--compare={each}" for each in folders), f"--out={RESULTS}", f"--format={options.format}"],
                                     check=False).returncode:
        return 1
    if options.publish:
        if missing := [name for name in BROKERS if RESULTS / name not in folders]:
            sys.exit(f"dev conformance: nothing was published, because these have no result: {', '.join(missing)}")
        page.publish(Comparison(folders).as_json())
    return 1 if not_run else 0


sys.exit(main())
