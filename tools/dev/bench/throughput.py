"""Reads, bulk writes and latency beside Apache Kafka. Neither broker waits for an fsync, except in the case `durable`.

--catch-up measures lagging consumers instead, and has its own --help.
--directories compares two data directories with one instead, each throttled like a disk of its own."""

import argparse
import contextlib
import functools
import os
import re
import tempfile
import time
from typing import Any

from bench import arguments, driver
from bench.deployment import Deployment
from bench.lab import NO_FSYNC, Run
from bench.processes import Child, build_file
from harness.faults import Faults

SMOKE = "--mib 4 --seconds 0.1"
DURABLE = f"--durable --partitions 128 {driver.SINGLE_RECORDS}"
LATENCY = "--mode latency --acks 1"
# For each case and row: the options of `braid bench`, and the part and the field of its output.
ROWS = {
    "reads": {f"read just written, consumers: {count}, MiB/s": (f"--mode consume --acks 1 --consumers {count}", "consumed", "mib_per_second")
              for count in (1, 5)},
    "writes": {"acks=1, 128 partitions, one connection, MiB/s": ("--no-verify --acks 1 --partitions 128 --connections 1", "produced", "mib_per_second"),
               "acks=1, 100 B records, one connection, MiB/s": ("--no-verify --acks 1 --record-bytes 100 --connections 1", "produced", "mib_per_second")},
    "tailing": {f"ingest, tailing consumers: {count}, MiB/s": (f"--mode tail --acks 1 --consumers {count}", "produced", "mib_per_second") for count in (1, 5)},
    "durable": {"durable single records, 128 partitions, acks/s": (DURABLE, "produced", "records_per_second")},
    "latency": {"end-to-end p99 at 2,000 records/s, ms": (LATENCY, "end_to_end_ms", "p99")},
    "clients": {},
}


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "--cases", ROWS)
    arguments.add(parser, "--mib", arguments.count, 1024, "a measurement stops writing after this much data")
    arguments.add(parser, "--seconds", arguments.positive, 5, "or after this time")
    parser.add_argument("--directories", type=arguments.count, metavar="MIB_PER_SECOND", help="compare two directories of this speed with one")
    arguments.add_baseline(parser)


def bench(run: Run, target: Deployment, options: str) -> Any:
    if "--acks 1" in options and options != LATENCY:  # bulk writes through the page cache
        run.touch_memory(run.options.mib)
    return driver.bench(target, options, run.options.seconds, f"{run.options.mib}MiB")


def latency_beside_a_busy_disk(run: Run, target: Deployment) -> float:
    with (tempfile.NamedTemporaryFile(dir=run.lab.folder) as filler,
          Child(["dd", "if=/dev/zero", f"of={filler.name}", "bs=32M", "count=256", "oflag=direct,dsync", "status=none"]) as writer):
        writer.wait_until(lambda: os.stat(filler.name).st_size, "its first write")
        return float(bench(run, target, LATENCY)["end_to_end_ms"]["p99"])


def clients(run: Run, name: str, target: Deployment) -> None:
    """The Java producer writes a topic. The Java consumer reads it, and then five librdkafka consumers each read all of it."""
    topic, records, readers, table = f"clients-{time.monotonic_ns()}", run.options.mib * 1024, 5, run.results.table()
    target.create(topic, 16)
    payload = run.lab.folder / "payload"
    payload.write_text("x" * 1024)
    produced = driver.kafka_tool("ProducerPerformance", target, topic, records, "--payload-file", payload, "--throughput", -1, "--command-property", "acks=1")
    table.add("Java ProducerPerformance, MiB/s", name, float(re.findall(r"\(([\d.]+) MB/sec", produced)[0]))
    table.add("Java ConsumerPerformance, MiB/s", name, driver.java_consumer(target, topic, records))
    meter = driver.Meter(target)
    with contextlib.ExitStack() as stack:
        for reader in [stack.enter_context(driver.librdkafka_consumer(target, topic, records)) for _ in range(readers)]:
            reader.output(driver.seconds_for(readers * run.options.mib))
    table.add("five librdkafka consumers, MiB/s", name, readers * run.options.mib / meter.seconds())
    table.add("their broker CPU, s/GB", name, meter.cpu_seconds() / (readers * records * 1024 / 1e9))
    target.admin().delete(topic)


def directories(run: Run) -> None:
    """A preloaded library limits the writes to each directory, so the real disk must be more than twice as fast as --directories."""
    os.environ["BRAID_FAULTY_MACHINE"] = str(build_file("compat-tests/harness/libfaulty_machine.so"))
    for layout in arguments.LAYOUTS:
        for name, count in run.rounds(layout, {"two directories": 2, "one directory": 1}):
            with tempfile.TemporaryDirectory(dir=run.lab.folder) as folder, Faults() as disks:
                disks.begin("write-mib-per-second", run.options.directories)
                settings = {"storage.layout": layout, "log.dirs": ",".join(f"{folder}/{index}" for index in range(count))}
                with run.braid(settings, environment=disks.environment) as target:
                    rate = bench(run, target, "--no-verify --durable --partitions 16 --connections 8")["produced"]["mib_per_second"]
            run.results.table(baseline="one directory").add(f"durable bulk writes, {layout}, MiB/s", name, rate)


def measure(run: Run) -> None:
    if run.options.directories:
        directories(run)
        return
    baseline = {"baseline": run.braid(NO_FSYNC, program=run.options.baseline)} if run.options.baseline else {}
    targets, table = {"Braid": run.braid(NO_FSYNC), **baseline, **run.kafka()}, run.results.table()
    for case in run.options.cases:
        for row, (options, part, field) in ROWS[case].items():
            for name, target in run.rounds(case, targets):
                table.add(row, name, run.bench_from_cache(name, target, functools.partial(bench, run, target, options))[part][field])
        if case == "latency":
            for name, target in run.rounds("latency beside a busy disk", targets):
                table.add("the same beside a busy disk, ms", name, latency_beside_a_busy_disk(run, target))
        if case == "clients":
            for name, target in run.rounds(case, targets):
                clients(run, name, target)
    for name, target in targets.items():
        table.add("peak resident memory, MiB", name, target.memory_mib("VmHWM"))
        table.add("peak anonymous memory, MiB", name, max(target.anonymous_mib_max, target.memory_mib("RssAnon")))
