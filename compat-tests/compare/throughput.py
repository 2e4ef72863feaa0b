#!/usr/bin/env python3
"""./dev bench throughput: reads and bulk writes beside Apache Kafka, with `braid bench`, librdkafka and Kafka's own perf tools.

The brokers take turns within each round. Neither waits for an fsync, except in the durable case."""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

from harness import braid, kafka, servers
from harness.broker import PROGRAM

ROOT = pathlib.Path(__file__).resolve().parents[2]
STEP_SECONDS = 600
OPTIMISING_JIT = "-XX:TieredStopAtLevel=4"
KAFKA_SETTINGS = {"socket.send.buffer.bytes": -1, "socket.receive.buffer.bytes": -1, "num.io.threads": 16, "log.index.size.max.bytes": 65536,
                  "log.initial.task.delay.ms": 0, "log.segment.delete.delay.ms": 100, "offsets.topic.replication.factor": 1}
COMMON_SETTINGS = {"num.partitions": 16, "group.initial.rebalance.delay.ms": 0}
Samples = dict[str, float]


@dataclasses.dataclass
class Target:
    """A running broker, and the size of one measurement."""

    address: str
    pid: int
    folder: pathlib.Path
    mib: int
    seconds: float

    def bench(self, arguments: str, section: str, field: str = "mib_per_second") -> float:
        command = f"bench -b {self.address} -o json --warm-up 0 --seconds {self.seconds} --bytes {self.mib}MiB {arguments}"
        return float(json.loads(output_of([str(PROGRAM), *command.split()]))[section][field])

    def cpu_seconds(self) -> float:
        fields = pathlib.Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def peak_mib(self) -> float:
        return int(re.findall(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.pid}/status").read_text())[0]) / 1024


def output_of(command: list[str]) -> str:
    done = subprocess.run(command, capture_output=True, text=True, timeout=STEP_SECONDS, check=False)
    if done.returncode != 0:
        raise SystemExit(f"{command[0]} failed: {done.stderr[-2000:]}")
    return done.stdout


def reads(target: Target) -> Samples:
    return {f"read just written, consumers: {count}, MiB/s": target.bench(f"--mode consume --acks 1 --consumers {count}", "consumed") for count in (1, 5)}


def writes(target: Target) -> Samples:
    return {"acks=1, 128 partitions, one connection, MiB/s": target.bench("--no-verify --acks 1 --partitions 128 --connections 1", "produced"),
            "acks=1, 100 B records, one connection, MiB/s": target.bench("--no-verify --acks 1 --record-bytes 100 --connections 1", "produced")}


def tailing(target: Target) -> Samples:
    return {f"ingest, tailing consumers: {count}, MiB/s": target.bench(f"--mode tail --acks 1 --consumers {count}", "produced") for count in (1, 5)}


def durable(target: Target) -> Samples:
    shape = "--durable --partitions 128 --batch-bytes 1024 --batches-per-request 1 --connections 64 --in-flight 1"
    return {"durable single records, 128 partitions, acks/s": target.bench(shape, "produced", "records_per_second")}


def latency(target: Target) -> Samples:
    shape = "--mode latency --acks 1"
    samples = {"end-to-end p99 at 2,000 records/s, ms": target.bench(shape, "end_to_end_ms", "p99")}
    filler = target.folder / "filler"
    with subprocess.Popen(["dd", "if=/dev/zero", f"of={filler}", "bs=32M", "count=256", "oflag=direct,dsync", "status=none"]) as writer:
        try:
            samples["the same beside a busy disk, ms"] = target.bench(shape, "end_to_end_ms", "p99")
        finally:
            writer.kill()
    filler.unlink()
    return samples


def clients(target: Target) -> Samples:
    """The Java producer writes a topic. The Java consumer reads it, and then five librdkafka consumers each read all of it."""
    topic, records, readers = f"clients-{time.monotonic_ns()}", target.mib * 1024, 5

    def tool(name: str, arguments: str) -> str:
        words = f"--bootstrap-server {target.address} --topic {topic} --num-records {records} {arguments}".split()
        return output_of(kafka.java(OPTIMISING_JIT, f"org.apache.kafka.tools.{name}", *words)).strip().splitlines()[-1]

    payload = target.folder / "payload"
    payload.write_text("x" * 1024)
    produced = tool("ProducerPerformance", f"--payload-file {payload} --throughput -1 --command-property acks=1")
    consumed = tool("ConsumerPerformance", "")
    kcat = ["kcat", "-C", "-q", "-b", target.address, "-t", topic, "-c", str(records), "-f", "", "-X", "queued.min.messages=10000000",
            "-X", "queued.max.messages.kbytes=2097151"]
    began, cpu_before = time.monotonic(), target.cpu_seconds()
    if any([reader.wait(STEP_SECONDS) for reader in [subprocess.Popen(kcat) for _ in range(readers)]]):
        raise SystemExit("kcat failed")
    return {"Java ProducerPerformance, MiB/s": float(re.findall(r"\(([\d.]+) MB/sec", produced)[0]),
            "Java ConsumerPerformance, MiB/s": float(consumed.split(",")[-2]),
            "five librdkafka consumers, MiB/s": readers * target.mib / (time.monotonic() - began),
            "their broker CPU, s/GB": (target.cpu_seconds() - cpu_before) / (readers * records * 1024 / 1e9)}


CASES: dict[str, Callable[[Target], Samples]] = {case.__name__: case for case in (reads, writes, tailing, durable, latency, clients)}


@contextlib.contextmanager
def running(name: str, options: argparse.Namespace) -> Iterator[Target]:
    folder = pathlib.Path(tempfile.mkdtemp(prefix="throughput-", dir=options.data))
    settings = KAFKA_SETTINGS if name == "Kafka" else {"flush.mode": "async", "http.listener": "", **dict(each.split("=", 1) for each in options.override)}
    try:
        [port] = servers.start(kafka.Kafka if name == "Kafka" else braid.Braid, folder, 1, 0, {**COMMON_SETTINGS, **settings})
        yield Target(f"127.0.0.1:{port}", json.loads((folder / "nodes.json").read_text())[0]["pid"], folder, options.mib, options.seconds)
    finally:
        servers.stop(folder)
        shutil.rmtree(folder)


def measure(options: argparse.Namespace) -> dict[str, dict[str, list[float]]]:
    results: dict[str, dict[str, list[float]]] = {}
    with running("Braid", options) as ours, running("Kafka", options) as theirs:
        targets = {"Braid": ours, "Kafka": theirs}
        for warm_up in (reads, writes, tailing, durable):
            print(f"warming up the JVM: {warm_up.__name__}", file=sys.stderr)
            warm_up(theirs)
        for case in options.cases.split(","):
            for number in range(options.rounds):
                print(f"{case}: round {number + 1} of {options.rounds}", file=sys.stderr)
                for name, target in targets.items():
                    os.sync()  # the other broker's dirty pages
                    for row, value in CASES[case](target).items():
                        results.setdefault(row, {}).setdefault(name, []).append(value)
        results["peak resident memory, MiB"] = {name: [target.peak_mib()] for name, target in targets.items()}
    return results


def summary(values: list[float]) -> str:
    median, low, high = (f"{value:,.{0 if value >= 20 else 2}f}" for value in (statistics.median(values), min(values), max(values)))
    return median if len(values) == 1 else f"{median} ({low}–{high})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", default=",".join(CASES), help="default: %(default)s")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--mib", type=int, default=1024, help="a measurement stops writing after this much data")
    parser.add_argument("--seconds", type=float, default=5, help="or after this time")
    parser.add_argument("--override", action="append", default=[], metavar="KEY=VALUE", help="a setting of Braid")
    parser.add_argument("--data", default=ROOT / "build", help="a directory on the disk to measure")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    if not set(options.cases.split(",")) <= set(CASES) or any("=" not in each for each in options.override):
        parser.error(f"--cases takes {', '.join(CASES)}, and --override takes KEY=VALUE")
    results = measure(options)
    if options.format == "json":
        print(json.dumps(results))
        return
    print("| case | Braid | Kafka | ratio |\n| --- | --- | --- | --- |")
    for row, values in results.items():
        ours, theirs = statistics.median(values["Braid"]), statistics.median(values["Kafka"])
        print(f"| {row} | {summary(values['Braid'])} | {summary(values['Kafka'])} | {ours / theirs if theirs else float('inf'):.2f} |")


if __name__ == "__main__":
    main()
