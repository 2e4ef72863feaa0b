#!/usr/bin/env python3
"""Measures what retention and relocation free and cost, and prints the table of docs/retention.md.

The broker is $BRAID_PROGRAM (default: build/release/braid), and its data goes to $TMPDIR, which should be on a real disk.
"""

import argparse
import dataclasses
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

from harness.broker import Broker, eventually
from harness.config_calls import TOPIC, alter
from harness.http_pages import get
from harness.records_on_the_wire import create_topic, fetch_request, fetched, produce_error, produce_request, record_batch
from harness.wire import Client

MIB = 1 << 20
FILE_BYTES = 64 * MIB
RETENTION_MS = 5000
BATCH: bytes = record_batch(8, b"x" * 1024)
SETTINGS = {"commitlog.file.bytes": FILE_BYTES, "log.segment.bytes": FILE_BYTES, "log.retention.check.interval.ms": 1000,
            "log.message.timestamp.type": "LogAppendTime", "http.listener": "127.0.0.1:0"}


@dataclasses.dataclass
class Row:
    case: str
    result: str
    target: str
    met: bool


@dataclasses.dataclass
class Run:
    """The lists have a sample every two seconds, in MiB where they are sizes."""

    disk: list[float] = dataclasses.field(default_factory=list)
    live: list[float] = dataclasses.field(default_factory=list)
    memory: list[float] = dataclasses.field(default_factory=list)
    descriptors: list[float] = dataclasses.field(default_factory=list)
    p99_ms: float = 0
    relocated_share: float = 0


def metric(broker: Broker, name: str) -> float:
    return sum(float(line.split()[-1]) for line in get(broker, "/metrics")[1].splitlines() if line.startswith(name))


def produce_all(client: Client, targets: list[tuple[str, int]]) -> None:
    """Pipelines one batch to each target and waits for the acknowledgements."""
    for topic, partition in targets:
        client.send(produce_request(topic, partition, BATCH))
    for target in targets:
        if error := produce_error(client.receive_frame())[0]:
            sys.exit(f"producing to {target} failed with error {error}")


def sample(broker: Broker, run: Run) -> None:
    usage = subprocess.run(["du", "-sB1", broker.directory], capture_output=True, text=True, check=False)  # files vanish under it
    run.disk.append(int(usage.stdout.split()[0]) / MIB)
    run.live.append(metric(broker, "braid_topic_live_bytes") / MIB)
    run.memory.append(broker.resident_bytes() / MIB)
    run.descriptors.append(len(os.listdir(f"/proc/{broker.process.pid}/fd")))


def run_load(options: argparse.Namespace, partitions: int, retentions_ms: tuple[int, int], seconds: float) -> Run:
    """Two topics with half of the partitions each. The first gets 19 of every 20 batches."""
    print(f"{seconds:.0f} s on {partitions} partitions with retention.ms {retentions_ms}", file=sys.stderr)
    run, half = Run(), partitions // 2
    latencies: list[float] = []
    with Broker({**SETTINGS, "storage.layout": options.layout}) as broker, Client(broker.port) as client:
        for name, retention_ms in zip(("major", "minor"), retentions_ms, strict=True):
            create_topic(broker.port, name, half, [("retention.ms", str(retention_ms))])
        begin = time.monotonic()
        while (elapsed := time.monotonic() - begin) < seconds:
            step = len(latencies)
            if elapsed >= 2 * len(run.disk):
                sample(broker, run)
            time.sleep(max(0, begin + step * 20 * len(BATCH) / (options.rate * MIB) - time.monotonic()))
            sent_at = time.monotonic()
            produce_all(client, [("major", (19 * step + index) % half) for index in range(19)] + [("minor", step % half)])
            latencies.append(time.monotonic() - sent_at)
        if metric(broker, "braid_cleaner_errors_total") > 0:
            sys.exit("the cleaner failed:\n" + broker.log())
        run.relocated_share = metric(broker, "braid_cleaner_relocated_bytes_total") / (len(latencies) * 20 * len(BATCH))
    run.p99_ms = 1000 * statistics.quantiles(latencies[len(latencies) // 4:], n=100)[98]
    return run


def mixed(options: argparse.Namespace) -> Iterator[Row]:
    for partitions in (16, 10_000):
        run = run_load(options, partitions, (RETENTION_MS, -1), options.duration)
        disk, live = max(zip(run.disk, run.live, strict=True), key=lambda each: each[0] - 2 * each[1])
        bound = 2 * live + 3 * FILE_BYTES / MIB
        case = f"95 % short-lived, {partitions:,} partitions"
        yield Row(f"{case}: disk, worst sample", f"{disk:.0f} MiB for {live:.0f} MiB live", f"≤ {bound:.0f} MiB", disk <= bound)
        yield Row(f"{case}: relocated", f"{run.relocated_share:.3f} × ingest", "≤ 0.1 ×", run.relocated_share <= 0.1)
        without = run_load(options, partitions, (-1, -1), options.duration).p99_ms
        yield Row(f"{case}: produce p99", f"{run.p99_ms:.1f} ms; {without:.1f} ms without cleaning", "≤ 2 ×", run.p99_ms <= 2 * without)


def uniform(options: argparse.Namespace) -> Iterator[Row]:
    share = run_load(options, 16, (RETENTION_MS, RETENTION_MS), options.duration).relocated_share
    yield Row("one retention for all topics: relocated", f"{share:.3f} × ingest", "0", share == 0)


def cold_read_rate(layout: str, batches: int) -> float:
    """The median MiB/s of nine partitions of 128, each read alone after a restart and with the page cache dropped."""
    print(f"cold reads on the {layout} layout", file=sys.stderr)
    with tempfile.TemporaryDirectory(prefix="braid-") as directory:
        settings = {**SETTINGS, "storage.layout": layout, "log.dirs": directory}
        with Broker(settings) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 128)
            for _ in range(batches):
                produce_all(client, [("t", partition) for partition in range(128)])
            if layout == "commitlog":
                alter(client, TOPIC, "t", "commitlog.relocate.after.ms", "1")
                eventually(lambda: metric(broker, "braid_topic_relocated_bytes") == 128 * batches * len(BATCH), "relocation")
            broker.stop()
        with Broker(settings) as broker, Client(broker.port) as client:
            for path in pathlib.Path(directory).rglob("*.log"):
                with open(path, "rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            rates = []
            for partition in range(0, 128, 15):
                begin, offset = time.monotonic(), 0
                while offset < 8 * batches:
                    client.send(fetch_request("t", partition, offset, bytes_max=MIB))
                    offset += 8 * (len(fetched(client.receive_frame(), "t")[1]) // len(BATCH))
                rates.append(batches * len(BATCH) / MIB / (time.monotonic() - begin))
    return statistics.median(rates)


def cold(options: argparse.Namespace) -> Iterator[Row]:
    batches = max(1, int(options.rate * options.duration * MIB / 128 / len(BATCH)))
    relocated, segments = cold_read_rate("commitlog", batches), cold_read_rate("partition", batches)
    yield Row("cold read of one relocated partition of 128", f"{relocated:.0f} MiB/s; partition layout {segments:.0f} MiB/s", "≥ 0.9 ×",
              relocated >= 0.9 * segments)


def soak(options: argparse.Namespace) -> Iterator[Row]:
    run = run_load(options, 16, (RETENTION_MS, int(options.soak * 1000 / 5)), options.soak)
    quarter = len(run.disk) // 4
    for name, values in (("disk, MiB", run.disk), ("memory, MiB", run.memory), ("descriptors", run.descriptors)):
        early, late = max(values[:2 * quarter]), max(values[2 * quarter:])
        yield Row(f"{options.soak:.0f} s past the retention limit: peak {name}", f"{early:.0f} in the first half, {late:.0f} in the second",
                  "≤ 1.1 ×", late <= 1.1 * early)


def main() -> None:
    cases = {case.__name__: case for case in (mixed, uniform, cold, soak)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--duration", type=float, default=40, help="seconds of each short run")
    parser.add_argument("--soak", type=float, default=1200, help="seconds of the long run")
    parser.add_argument("--rate", type=float, default=24, help="MiB/s to produce")
    parser.add_argument("--layout", choices=("commitlog", "partition"), default="commitlog", help="storage layout")
    parser.add_argument("--cases", nargs="+", choices=list(cases), default=list(cases), help="what to measure")
    parser.add_argument("--format", choices=("text", "json"), default="text", help="json prints one object per row")
    options = parser.parse_args()
    if min(options.duration, options.soak) < 8 or options.rate < 1:
        parser.error("--duration and --soak must be at least 8, and --rate at least 1")
    if options.format == "text":
        print("| case | result | target | met |\n| --- | --- | --- | --- |")
    for name in options.cases:
        for row in cases[name](options):
            line = f"| {row.case} | {row.result} | {row.target} | {'yes' if row.met else 'no'} |"
            print(json.dumps(dataclasses.asdict(row)) if options.format == "json" else line, flush=True)


if __name__ == "__main__":
    main()
