#!/usr/bin/env python3
"""./dev bench lane: the share of the broker's CPU time that only one thread can do, and the speed-up that this allows on more cores.

Two event loops serve equally many connections, and the first also runs the lane. The lane's time is at most the first loop's, and at least
the difference of the two. The difference understates it, because the second loop also pays for handing requests over."""

import argparse
import collections
import json
import pathlib
import statistics
import sys

from throughput import ROOT, Target, running

WORKLOADS = {"durable 1 KiB writes": "--no-verify --durable --batch-bytes 1024 --batches-per-request 1 --connections 64 --in-flight 1",
             "bulk writes": "--no-verify --acks 1 --connections 8",
             "bulk writes, 4 tailing consumers": "--mode tail --acks 1 --connections 8 --consumers 4",
             "bulk writes, then 4 catch-up reads": "--mode consume --acks 1 --connections 8 --consumers 4"}
CORES = (8, 32)


def thread_times(pid: int) -> collections.Counter[str]:
    """CPU nanoseconds by thread name. The main thread runs the first loop."""
    times: collections.Counter[str] = collections.Counter()
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        times["main" if task.name == str(pid) else (task / "comm").read_text().strip()] += int((task / "schedstat").read_text().split()[0])
    return times


def measure(target: Target, workload: str) -> dict[str, float]:
    before = thread_times(target.pid)
    target.bench(f"--partitions 128 {workload}", "consumed" if "--consumers" in workload else "produced")
    used = thread_times(target.pid) - before
    parts = {"lane": max(0, used["main"] - used["braid-loop"]), "first_loop": used["main"], "second_loop": used["braid-loop"],
             "writer": used["braid-writer"]}
    return {part: time / used.total() for part, time in parts.items()}


def usable_cores(shares: dict[str, float], lane: float, cores: int) -> float:
    """How many cores are busy when the first loop or the writer is saturated, with the default number of loops."""
    connections = shares["first_loop"] + shares["second_loop"] - lane
    return min(cores, 1 / max(lane + connections / (cores - 1), shares["writer"]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--format", choices=("text", "json"), default="text")
    parser.set_defaults(data=ROOT / "build", mib=512, seconds=3, override=["loop.threads=2"])
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    results: dict[str, list[dict[str, float]]] = {}
    with running("Braid", options) as target:
        for name, workload in WORKLOADS.items():
            print(f"measuring {name}", file=sys.stderr)
            results[name] = [measure(target, workload) for _ in range(options.rounds)]
    if options.format == "json":
        print(json.dumps(results))
        return
    print(f"| workload | lane | log writer | usable cores of {CORES[0]} | of {CORES[1]} |\n| --- | --- | --- | --- | --- |")
    for name, rounds in results.items():
        shares = {part: statistics.median(each[part] for each in rounds) for part in rounds[0]}
        low, high = shares["lane"], shares["first_loop"]
        ceilings = [f"{usable_cores(shares, high, cores):.1f} to {usable_cores(shares, low, cores):.1f}" for cores in CORES]
        print("|", " | ".join([name, f"{low:.0%} to {high:.0%}", f"{shares['writer']:.0%}", *ceilings]), "|")


if __name__ == "__main__":
    main()
