#!/usr/bin/env python3
"""./dev compare: runs `braid compare` with Apache Kafka from Maven as the fourth column. It changes tracked files only with --publish."""

import argparse
import dataclasses
import hashlib
import os
import pathlib
import signal
import subprocess
import sys
import tempfile

from harness import fetched, kafka
from publish import ROOT, publish
from volume.limits import CLOUD, Model, add_volume_options
from volume.mount import VolumeError, missing_requirement, mounted

PUBLISHED_WARM_UP_SECONDS = 180  # a limit: the warm-up ends once Kafka has levelled off


@dataclasses.dataclass(frozen=True)
class Section:
    """One run of `braid compare` for the published figures."""

    arguments: str
    is_on_volume: bool = True
    has_kafka: bool = True


# The chart continues the site with these. There is one for each broker, so that an interruption loses little.
SCALING_SECTIONS = {f"scaling-{broker}": Section(f"--steady-state --scaling --partitions 20000,100000 --brokers {broker}", has_kafka=broker == "kafka")
                    for broker in ("shared-log", "log-per-partition", "hybrid", "kafka")}
SECTIONS = {"site": Section("--steady-state --cases site --partitions 120"),
            "many-partitions": Section("--steady-state --cases site --partitions 2400"),
            "sustained": Section("--steady-state --cases sustained --cell-seconds 600", has_kafka=False),
            "local": Section("--steady-state --cases create,durable,defaults,bulk,warm,cold-one,cold-all,restart,transactions,retention,index --partitions 48",
                             is_on_volume=False),
            **SCALING_SECTIONS}
PROGRAM = pathlib.Path(os.environ.get("BRAID_PROGRAM", ROOT / "build/release/braid"))


def compare(out: pathlib.Path, arguments: list[str]) -> int:
    """Returns the exit code of `braid compare`, which gets the time to clean up after a signal."""
    signal.signal(signal.SIGINT, lambda *_: None)  # the terminal sends Ctrl-C to both
    with subprocess.Popen([PROGRAM, "compare", "--out", out, *arguments]) as process:
        previous = signal.signal(signal.SIGTERM, lambda *_: process.terminate())
    signal.signal(signal.SIGTERM, previous)
    return process.returncode


def compare_on(volume: Model | None, gib: int, out: pathlib.Path, arguments: list[str]) -> int:
    if not volume:
        return compare(out, arguments)
    print(f"compare: mounting a volume of {gib} GiB (--volume-gib) with {volume}", file=sys.stderr)
    try:
        with tempfile.TemporaryDirectory(prefix="braid-volume-") as folder, mounted(pathlib.Path(folder), volume, gib):
            return compare(out, [*arguments, "--data", folder, "--disk-model", str(volume)])
    except VolumeError as error:
        sys.exit(f"compare: {error}")


def kafka_arguments(options: argparse.Namespace, arguments: list[str]) -> list[str]:
    print("compare: locating Apache Kafka (Maven downloads it the first time)", file=sys.stderr)
    try:
        words = ["--kafka-home", options.kafka_home or str(kafka.home())]
    except fetched.NotRun as reason:
        sys.exit(f"compare: cannot get Apache Kafka (--no-kafka runs without it): {reason}")
    return words + (["--jvm-warm-up", str(PUBLISHED_WARM_UP_SECONDS)] if options.publish and "--jvm-warm-up" not in option_names(arguments) else [])


def option_names(arguments: list[str]) -> set[str]:
    return {word.partition("=")[0] for word in arguments}


def publish_sections(options: argparse.Namespace, arguments: list[str]) -> int:
    """Measures each chosen section that this program has not completed with these arguments, and publishes all completed ones."""
    digest = hashlib.sha256(PROGRAM.read_bytes()).hexdigest()
    status = 0
    for name in options.sections or SECTIONS:
        section, stamp = SECTIONS[name], options.out / f"{name}.done"
        volume = (options.volume or CLOUD) if section.is_on_volume else None
        identity = f"{digest} {volume} {section.arguments} {arguments}\n"
        if not options.again and stamp.exists() and stamp.read_text() == identity:
            print(f"compare: section {name} is already measured (--again repeats it)", file=sys.stderr)
            continue
        print(f"compare: measuring section {name}", file=sys.stderr)
        stamp.unlink(missing_ok=True)
        words = [*section.arguments.split(), *arguments, *(kafka_arguments(options, arguments) if section.has_kafka else [])]
        ended = compare_on(volume, options.volume_gib, options.out / name, words)
        if ended not in (0, 1):
            return ended
        status |= ended
        if ended == 0:
            stamp.write_text(identity)
    completed = [name for name in SECTIONS if (options.out / f"{name}.done").exists()]
    publish([options.out / name / "results.json" for name in completed], ROOT)
    if missing := [name for name in SECTIONS if name not in completed]:
        print(f"compare: the tables lack new results of these sections: {', '.join(missing)}", file=sys.stderr)
    return status


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev compare", description=__doc__, epilog="Other arguments go to `braid compare`.", allow_abbrev=False)
    parser.add_argument("--out", type=pathlib.Path, default=ROOT / "build/compare", help="where to write the report (default: build/compare)")
    parser.add_argument("--kafka-home", help="use this installation instead of the jars from Maven")
    parser.add_argument("--no-kafka", action="store_true", help="compare only the three layouts")
    parser.add_argument("--publish", action=argparse.BooleanOptionalAction, default=False,
                        help="measure all sections, or the given --cases, and rewrite docs/operations/performance.md and the README")
    parser.add_argument("--scaling", action="store_true", help="the chart from 120 to 100,000 partitions; with --publish, all sections on the volume")
    parser.add_argument("--sections", nargs="+", choices=list(SECTIONS), help="with --publish: measure only these")
    parser.add_argument("--again", action="store_true", help="with --publish: also measure the sections that this program has completed")
    parser.add_argument("--results", nargs="+", type=pathlib.Path, metavar="FILE", help="with --publish: measure nothing, and publish these results.json")
    add_volume_options(parser, "keep the brokers' data on a volume")
    options, arguments = parser.parse_known_args()
    given = option_names(arguments)
    if options.scaling and options.publish and "--cases" not in given:
        options.sections = options.sections or [name for name, section in SECTIONS.items() if section.is_on_volume]
    elif options.scaling:
        arguments.append("--scaling")
    if options.volume and (options.results or {"--data", "--disk-model", "--simulate-disk"} & given):
        parser.error("--volume cannot be combined with --data, --disk-model, --simulate-disk or --results")
    has_sections = options.publish and not options.results and "--cases" not in given
    if (options.sections or options.again) and not has_sections:
        parser.error("--sections and --again need --publish, without --cases or --results")
    if options.results:
        if not options.publish or arguments or not all(path.is_file() for path in options.results):
            parser.error("--results needs --publish and existing files, and takes no arguments of `braid compare`")
        publish(options.results, ROOT)
        return 0
    has_kafka = not options.no_kafka and "--simulate-disk" not in given  # Kafka's disk cannot be simulated
    if options.publish and not has_kafka:
        parser.error("--publish cannot be combined with --no-kafka or --simulate-disk: the published tables have a column for Kafka")
    needs_volume = options.volume or (has_sections and any(SECTIONS[name].is_on_volume for name in options.sections or SECTIONS))
    if needs_volume and (missing := missing_requirement()):
        sys.exit(f"compare: {missing}")
    if has_sections:
        return publish_sections(options, arguments)
    arguments += [*(kafka_arguments(options, arguments) if has_kafka else []), *(["--steady-state"] if options.publish else [])]
    status = compare_on(options.volume, options.volume_gib, options.out, arguments)
    if status == 0 and options.publish:
        publish([options.out / "results.json"], ROOT)
    return status


if __name__ == "__main__":
    sys.exit(main())
