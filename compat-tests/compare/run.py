#!/usr/bin/env python3
"""./dev compare: runs `braid compare` with Apache Kafka from Maven as the third column. It changes tracked files only with --publish."""

import argparse
import os
import pathlib
import signal
import subprocess
import sys
import tempfile

from harness import fetched, kafka
from publish import ROOT, publish
from volume.limits import add_volume_options
from volume.mount import VolumeError, missing_requirement, mounted


def modified_at(path: pathlib.Path) -> int | None:
    return path.stat().st_mtime_ns if path.exists() else None


def compare(out: pathlib.Path, arguments: list[str]) -> int:
    """Returns the exit code of `braid compare`, which gets the time to clean up after a signal."""
    program = os.environ.get("BRAID_PROGRAM", str(ROOT / "build/release/braid"))
    signal.signal(signal.SIGINT, lambda *_: None)  # the terminal sends Ctrl-C to both
    with subprocess.Popen([program, "compare", "--out", out, *arguments]) as process:
        previous = signal.signal(signal.SIGTERM, lambda *_: process.terminate())
    signal.signal(signal.SIGTERM, previous)
    return process.returncode


def compare_on_volume(options: argparse.Namespace, arguments: list[str]) -> int:
    print(f"compare: mounting a volume of {options.volume_gib} GiB (--volume-gib) with {options.volume}", file=sys.stderr)
    try:
        with tempfile.TemporaryDirectory(prefix="braid-volume-") as folder, mounted(pathlib.Path(folder), options.volume, options.volume_gib):
            return compare(options.out, [*arguments, "--data", folder, "--disk-model", str(options.volume)])
    except VolumeError as error:
        sys.exit(f"compare: {error}")


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev compare", description=__doc__, epilog="Other arguments go to `braid compare`.", allow_abbrev=False)
    parser.add_argument("--out", type=pathlib.Path, default=ROOT / "build/compare", help="where to write the report (default: build/compare)")
    parser.add_argument("--kafka-home", help="use this installation instead of the jars from Maven")
    parser.add_argument("--no-kafka", action="store_true", help="compare only the two layouts")
    parser.add_argument("--publish", action=argparse.BooleanOptionalAction, default=False,
                        help="rewrite docs/operations/performance.md and the README: with --volume the site and its chart, otherwise the other cases")
    parser.add_argument("--results", type=pathlib.Path, metavar="FILE", help="with --publish: measure nothing, and publish this results.json")
    add_volume_options(parser, "keep the brokers' data on a volume")
    options, arguments = parser.parse_known_args()
    if options.volume:
        if options.results or {"--data", "--disk-model", "--simulate-disk"} & {word.partition("=")[0] for word in arguments}:
            parser.error("--volume cannot be combined with --data, --disk-model, --simulate-disk or --results")
        if missing := missing_requirement():
            sys.exit(f"compare: {missing}")
    if options.results:
        if not options.publish or arguments or not options.results.is_file():
            parser.error("--results needs --publish and an existing file, and takes no arguments of `braid compare`")
        publish(options.results, ROOT)
        return 0
    if any(word.startswith("--simulate-disk") for word in arguments):  # Kafka's disk cannot be simulated
        options.no_kafka = True
    if options.publish and options.no_kafka:
        parser.error("--publish cannot be combined with --no-kafka or --simulate-disk: the published tables have a column for Kafka")
    if not options.no_kafka:
        print("compare: locating Apache Kafka (Maven downloads it the first time)", file=sys.stderr)
        try:
            arguments += ["--kafka-home", options.kafka_home or str(kafka.home())]
        except fetched.NotRun as reason:
            sys.exit(f"compare: cannot get Apache Kafka (--no-kafka runs without it): {reason}")

    results = options.out / "results.json"
    before = modified_at(results)
    status = compare_on_volume(options, arguments) if options.volume else compare(options.out, arguments)
    # Status 1 with new results means that some cells failed. They are published as such.
    if status in (0, 1) and modified_at(results) != before and options.publish:
        publish(results, ROOT)
    return status


if __name__ == "__main__":
    sys.exit(main())
