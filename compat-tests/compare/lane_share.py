#!/usr/bin/env python3
"""./dev bench lane: what four event loops cost against one, the lane's share of the CPU time, and the restart after kill -9.

With four loops the process's main thread runs the lane and serves no connection, so its CPU clock is the lane's."""

import argparse
import collections
import contextlib
import json
import os
import pathlib
import statistics
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

from harness import braid, servers
from harness.broker import PROGRAM
from throughput import ROOT, output_of, summary

MIB = 1 << 20
BULK = "--no-verify --topic-config flush.mode=async --acks 1 --connections 8"
DURABLE = "--no-verify --durable --batch-bytes 1024 --batches-per-request 1 --connections 64 --in-flight 1"
TAILED = f"{BULK} --mode tail --consumers 4"
REPLICATED = "--no-verify --durable --replication-factor 3 --connections 4"
# The rows of costs, with the workload, the unit of work in the output of `braid bench`, nanoseconds per unit shown, and the target.
COSTS = {"CPU per GB, s": ("bulk writes", "bytes", 1, 1.1), "CPU per durable write, µs": ("durable 1 KiB writes", "records", 1000, 1.2)}
LANE_TARGETS = {"bulk writes": "15%", "bulk writes, 4 consumers": "8%", "replicated, 3 brokers": "10%", "durable 1 KiB writes": ""}
RESTART_TARGET = 1.5
Sample = dict[str, float]


def thread_times(pids: list[int]) -> collections.Counter[str]:
    """CPU nanoseconds by thread name, summed over the brokers."""
    times: collections.Counter[str] = collections.Counter()
    for pid in pids:
        for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
            times["lane" if task.name == str(pid) else (task / "comm").read_text().strip()] += int((task / "schedstat").read_text().split()[0])
    return times


def touch_memory(folder: pathlib.Path, size_bytes: int) -> None:
    """On some virtual machines the first use of a page costs more than everything that is measured."""
    with tempfile.TemporaryFile(dir=folder, buffering=0) as file:
        file.truncate(size_bytes)
        buffer = bytearray(MIB)
        while file.readinto(buffer):
            pass


class Brokers:
    """A running broker or cluster."""

    def __init__(self, folder: pathlib.Path, ports: list[int], options: argparse.Namespace) -> None:
        self.folder, self.options = folder, options
        self.address = ",".join(f"127.0.0.1:{port}" for port in ports)
        self.pids = [node["pid"] for node in json.loads((folder / "nodes.json").read_text())]

    def produce(self, workload: str, mib: int) -> dict[str, Any]:
        command = f"bench -b {self.address} -o json --partitions 128 --warm-up 0 --seconds {self.options.seconds} --bytes {mib}MiB {workload}"
        return dict(json.loads(output_of([str(PROGRAM), *command.split()]))["produced"])

    def measure(self, workload: str) -> Sample:
        os.sync()
        if "async" in workload:
            touch_memory(self.folder, 2 * self.options.mib * MIB)
        before = thread_times(self.pids)
        produced = self.produce(workload, self.options.mib)
        used = thread_times(self.pids) - before
        return {"cpu_ns": used.total(), "lane_ns": used["lane"], "writer_ns": used["braid-writer"],
                "bytes": produced["bytes"], "records": produced["records"]}


@contextlib.contextmanager
def running(count: int, loops: int, options: argparse.Namespace) -> Iterator[Brokers]:
    with tempfile.TemporaryDirectory(prefix="lane-", dir=options.data) as name:
        folder = pathlib.Path(name)
        try:
            brokers = Brokers(folder, servers.start(braid.Braid, folder, count, 0, {"loop.threads": loops, "http.listener": ""}), options)
            brokers.produce(BULK if count == 1 else REPLICATED, min(options.mib, 128))  # allocates the tail and the buffers
            yield brokers
        finally:
            servers.stop(folder)


def measure_cpu(options: argparse.Namespace) -> dict[str, dict[str, list[Sample]]]:
    """Samples by workload and number of loops."""
    results: dict[str, dict[str, list[Sample]]] = collections.defaultdict(lambda: collections.defaultdict(list))
    with running(1, 1, options) as one, running(1, 4, options) as four:
        for number in range(options.rounds):
            print(f"one broker: round {number + 1} of {options.rounds}", file=sys.stderr)
            for name, workload in (("bulk writes", BULK), ("durable 1 KiB writes", DURABLE)):
                for loops, brokers in (("1", one), ("4", four))[::-1 if number % 2 else 1]:
                    results[name][loops].append(brokers.measure(workload))
            results["bulk writes, 4 consumers"]["4"].append(four.measure(TAILED))
    with running(3, 4, options) as cluster:
        for number in range(options.rounds):
            print(f"three brokers: round {number + 1} of {options.rounds}", file=sys.stderr)
            results["replicated, 3 brokers"]["4"].append(cluster.measure(REPLICATED))
    return results


def measure_restart(options: argparse.Namespace) -> dict[str, dict[str, list[float]]]:
    """Milliseconds by number of partitions and layout."""
    print("restart after kill -9", file=sys.stderr)
    with tempfile.TemporaryDirectory(prefix="lane-", dir=options.data) as folder:
        command = f"compare -o json --cases restart --partitions 1,48 --rounds {options.rounds} --seconds {options.seconds} --bytes {options.mib}MiB"
        report = json.loads(output_of([str(PROGRAM), *command.split(), "--out", folder]))
    [metric] = [each for each in report["metrics"] if each["id"] == "restart_time"]
    return {str(row["partitions"]): {layout: cell["samples"] for layout, cell in row["cells"].items()} for row in metric["rows"]}


def print_table(*rows: list[object]) -> None:
    rule: list[object] = ["---"] * len(rows[0])
    for row in (rows[0], rule, *rows[1:]):
        print("|", " | ".join(map(str, row)), "|")
    print()


def comparison(name: str, base: list[float], other: list[float], target: float) -> list[object]:
    return [name, summary(base), summary(other), f"{statistics.median(other) / statistics.median(base):.2f}", target]


def shares(name: str, samples: list[Sample]) -> list[object]:
    """A thread with share s is saturated when 1/s cores are busy."""
    lane, writer = (statistics.median(each[thread] / each["cpu_ns"] for each in samples) for thread in ("lane_ns", "writer_ns"))
    return [name, f"{lane:.1%}", LANE_TARGETS[name], f"{writer:.1%}", f"{1 / lane:.1f}", f"{1 / max(lane, writer):.1f}"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--mib", type=int, default=640, help="a measurement stops writing after this much data")
    parser.add_argument("--seconds", type=float, default=3, help="or after this time")
    parser.add_argument("--data", default=ROOT / "build", help="a directory on the disk to measure")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if options.rounds < 1 or options.mib < 1 or options.seconds <= 0:
        parser.error("--rounds, --mib and --seconds must be positive")
    cpu, restart = measure_cpu(options), measure_restart(options)
    if options.format == "json":
        print(json.dumps({"cpu": cpu, "restart_ms": restart}))
        return
    costs = []
    for name, (workload, unit, scale, target) in COSTS.items():
        one, four = ([each["cpu_ns"] / each[unit] / scale for each in cpu[workload][loops]] for loops in ("1", "4"))
        costs.append(comparison(name, one, four, target))
    print_table(["measure", "1 loop", "4 loops", "ratio", "target"], *costs)
    print_table(["workload, 4 loops", "lane", "target", "log writer", "cores that the lane allows (calculated)", "with one log directory (calculated)"],
                *(shares(name, cpu[name]["4"]) for name in LANE_TARGETS))
    print_table(["restart after kill -9, ms", "partition layout", "commitlog", "ratio", "target"],
                *(comparison(f"partitions: {count}", times["partition"], times["commitlog"], RESTART_TARGET) for count, times in restart.items()))


if __name__ == "__main__":
    main()
