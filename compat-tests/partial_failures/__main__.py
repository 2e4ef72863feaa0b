"""Runs partial failures on three brokers in network namespaces, and prints the gaps that clients see. It needs root.

The exit code is 1 if a record is lost or Braid misses its goal, and 77 if the machine lacks something."""

import argparse
import datetime
import re
import signal
import subprocess
import sys

from bench.publish import machine
from harness import fetched, host_network, kafka
from harness.broker import PROGRAM
from harness.products import LAYOUT_ONLY, Braid, Kafka
from partial_failures import page, traffic
from partial_failures.failures import FAILURES
from partial_failures.limits import OBSERVED_SECONDS_MAX, OBSERVED_SECONDS_MIN
from partial_failures.measurement import measure, progress
from partial_failures.three_hosts import ThreeHosts

NOT_RUN = 77


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev failures", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="FAILURE", help=f"default: all of {', '.join(FAILURES)}")
    parser.add_argument("--on", choices=page.SYSTEMS, default="braid", help="the system to measure (default: braid)")
    parser.add_argument("--program", default=PROGRAM, help="Braid's program (default: that of the release build)")
    parser.add_argument("--seconds", type=float, default=OBSERVED_SECONDS_MAX, help="the longest wait for the clients (default: %(default)s)")
    parser.add_argument("--logs", action="store_true", help="print the end of each log, also without a problem")
    parser.add_argument("--publish", action="store_true", help=f"record the results, and rewrite the table in docs/operations/{page.PAGE.name}")
    options = parser.parse_intermixed_args()
    if unknown := set(options.names) - set(FAILURES):
        parser.error(f"unknown failure {', '.join(sorted(unknown))}; choose from {', '.join(FAILURES)}")
    if options.seconds < OBSERVED_SECONDS_MIN or (options.publish and options.seconds != OBSERVED_SECONDS_MAX):
        parser.error(f"--seconds must be at least {OBSERVED_SECONDS_MIN}, and cannot be combined with --publish")
    return options


def conditions(options: argparse.Namespace) -> str:
    """Also downloads what the run needs, which is impossible once it has left the machine's network."""
    traffic.commands()
    if options.on == "kafka":
        system = "Apache Kafka " + next((kafka.home() / "libs").glob("kafka-server-[0-9]*.jar")).stem.rpartition("-")[2]
    else:
        version = subprocess.run([options.program, "--version"], capture_output=True, text=True, check=True).stdout
        system = "Braid at commit " + re.findall(r"commit (\w+)", version)[0]
    return f"{system}, measured on {datetime.date.today().isoformat()}: {machine()}."


def main() -> int:
    options = parse()
    try:
        if missing := host_network.missing_requirement():
            raise fetched.NotRun(missing)
        measured_under = conditions(options)
    except fetched.NotRun as reason:
        print(f"not run: {reason}")
        return NOT_RUN
    names = [name for name in options.names or FAILURES if options.on == "braid" or FAILURES[name].inject]
    product = Kafka(arguments=[*kafka.QUICK_START, kafka.HEAP]) if options.on == "kafka" else Braid(options.program, defaults=LAYOUT_ONLY)
    failed = 0
    for name in names:
        progress(f"== {name} on {options.on}: {FAILURES[name].title}")
        with ThreeHosts(product, has_second_directory=FAILURES[name].has_second_directory) as cluster:
            result = measure(cluster, FAILURES[name], options.seconds)
        if result.problems or options.logs:
            progress(result.logs)
        print(f"{name}:", "; ".join(f"{key} {page.gap_text(seconds, options.seconds)}" for key, seconds in result.gaps.items()))
        print("".join(f"FAILED: {name}: {problem}\n" for problem in result.problems), end="", flush=True)
        failed += bool(result.problems)
        if options.publish:
            page.record(options.on, name, result.gaps, measured_under)
    print(f"{len(names) - failed} of {len(names)} failures passed")
    return int(failed > 0)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda number, _frame: sys.exit(128 + number))  # unwinding the stack ends the servers
    sys.exit(main())
