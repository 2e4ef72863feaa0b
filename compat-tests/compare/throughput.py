#!/usr/bin/env python3
"""./dev bench throughput: reads and bulk writes beside Apache Kafka, with `braid bench`, librdkafka and Kafka's own perf tools.

The brokers take turns within each round. Neither waits for an fsync, except in the durable case.
--catch-up measures first, repeated and cold reads instead, on both of Braid's layouts.
--directories compares two data directories with one, each throttled like a disk of its own."""

import argparse
import contextlib
import dataclasses
import itertools
import json
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator

from harness import braid, kafka, servers
from harness.broker import PROGRAM, Broker
from harness.faults import Faults

ROOT = pathlib.Path(__file__).resolve().parents[2]
STEP_SECONDS = 600
OPTIMISING_JIT = "-XX:TieredStopAtLevel=4"
KAFKA_SETTINGS = {"socket.send.buffer.bytes": -1, "socket.receive.buffer.bytes": -1, "num.io.threads": 16, "log.index.size.max.bytes": 65536,
                  "log.initial.task.delay.ms": 0, "log.segment.delete.delay.ms": 100, "offsets.topic.replication.factor": 1,
                  "share.coordinator.state.topic.replication.factor": 1, "share.coordinator.state.topic.min.isr": 1}
COMMON_SETTINGS = {"num.partitions": 16, "group.initial.rebalance.delay.ms": 0}
Samples = dict[str, float]
Results = dict[str, dict[str, list[float]]]  # by row and broker
DIRECTORY_COUNTS = ("one directory", "two directories")
UNMAP_SECONDS = 1  # Braid unmaps the pages of a file within this time after its last read


@dataclasses.dataclass
class Target:
    """A running broker, and the size of one measurement."""

    address: str
    pid: int
    folder: pathlib.Path
    mib: int
    seconds: float
    anonymous_mib: float = 0

    def bench(self, arguments: str, section: str, field: str = "mib_per_second") -> float:
        command = f"bench -b {self.address} -o json --warm-up 0 --seconds {self.seconds} --bytes {self.mib}MiB {arguments}"
        return float(json.loads(output_of([str(PROGRAM), *command.split()]))[section][field])

    def cpu_seconds(self) -> float:
        fields = pathlib.Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def counter(self, file: str, name: str) -> int:
        return int(re.findall(rf"^{name}:\s*(\d+)", pathlib.Path(f"/proc/{self.pid}/{file}").read_text(), re.MULTILINE)[0])

    def peak_mib(self) -> float:
        return self.counter("status", "VmHWM") / 1024

    def watch_memory(self, stop: threading.Event) -> None:
        """The kernel records no peak that leaves out the pages of mapped files."""
        while not stop.wait(0.1):
            self.anonymous_mib = max(self.anonymous_mib, self.counter("status", "RssAnon") / 1024)

    def evict(self) -> None:
        time.sleep(UNMAP_SECONDS)
        for path in self.folder.rglob("*"):
            with contextlib.suppress(FileNotFoundError, IsADirectoryError), path.open("rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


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


def replay(target: Target, title: str, shape: str, steps: tuple[str, ...]) -> Samples:
    """Writes a topic, and reads all of it once for each step. The page cache is emptied before a step named "from disk"."""
    command = (f"bench -b {target.address} -o json --warm-up 0 --seconds {STEP_SECONDS} --bytes {target.mib}MiB --mode consume --acks 1 "
               f"--reads {len(steps)} --pause {shape}")
    marks: list[tuple[float, int]] = []
    messages = []
    with subprocess.Popen([str(PROGRAM), *command.split()], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as bench:
        assert bench.stdin and bench.stdout and bench.stderr
        upcoming = iter(steps)
        for line in bench.stderr:
            messages.append(line)
            if "paused" not in line:
                continue
            if marks:
                marks.append((target.cpu_seconds(), target.counter("io", "read_bytes")))
            else:
                os.sync()
            if next(upcoming, "") == "from disk":
                target.evict()
            marks.append((target.cpu_seconds(), target.counter("io", "read_bytes")))
            print(file=bench.stdin, flush=True)
        output = bench.stdout.read()
    if bench.returncode != 0:
        raise SystemExit(f"braid bench failed: {''.join(messages)[-2000:]}")
    result, samples = json.loads(output), {}
    for step, read, before, after in zip(steps, [result["consumed"], *result.get("consumed_again", [])], marks[::2], marks[1::2], strict=False):
        samples[f"{title}, {step}, MiB/s"] = read["mib_per_second"]
        samples[f"{title}, {step}, broker CPU s/GB"] = (after[0] - before[0]) / (read["bytes"] / 1e9)
        if step == "from disk":
            samples[f"{title}, {step}, disk bytes per byte"] = (after[1] - before[1]) / read["bytes"]
    return samples


TWICE = ("first read", "repeated read")
# For each case: its title, the options of `braid bench`, its reads, and the layouts that run it.
CATCH_UP = {"one": ("1 consumer", "", TWICE, ("commitlog", "partition")),
            "five": ("5 consumers", "--consumers 5", TWICE, ("commitlog", "partition")),
            "small": ("1 KiB batches, 1 consumer", "--batch-bytes 1024", TWICE, ("commitlog",)),
            "disk": ("128 partitions, 1 consumer", "--partitions 128", ("from disk",), ("commitlog", "partition"))}
CASES: dict[str, Callable[[Target], Samples]] = {case.__name__: case for case in (reads, writes, tailing, durable, latency, clients)}


@contextlib.contextmanager
def running(name: str, options: argparse.Namespace, layout: str | None = None) -> Iterator[Target]:
    folder = pathlib.Path(tempfile.mkdtemp(prefix="throughput-", dir=options.data))
    settings = KAFKA_SETTINGS if name == "Kafka" else {"flush.mode": "async", "http.listener": "", **dict(each.split("=", 1) for each in options.override)}
    chosen = {"storage.layout": layout} if layout else {}
    stop = threading.Event()
    try:
        [port] = servers.start(kafka.Kafka if name == "Kafka" else braid.Braid, folder, 1, 0, {**COMMON_SETTINGS, **settings, **chosen})
        target = Target(f"127.0.0.1:{port}", json.loads((folder / "nodes.json").read_text())[0]["pid"], folder, options.mib, options.seconds)
        threading.Thread(target=target.watch_memory, args=(stop,)).start()
        yield target
    finally:
        stop.set()
        servers.stop(folder)
        shutil.rmtree(folder)


def measure_catch_up(options: argparse.Namespace) -> Results:
    results: Results = {}
    with contextlib.ExitStack() as stack:
        targets = {layout: stack.enter_context(running("Braid", options, layout)) for layout in ("commitlog", "partition")}
        targets["Kafka"] = stack.enter_context(running("Kafka", options))
        print("warming up the JVM", file=sys.stderr)
        replay(dataclasses.replace(targets["Kafka"], mib=options.mib // 8 + 1), "", "--consumers 5", TWICE * 8)
        for case in options.cases.split(","):
            title, shape, steps, layouts = CATCH_UP[case]
            for number in range(options.rounds):
                for name in (*layouts, "Kafka"):
                    print(f"{title}: round {number + 1} of {options.rounds}, {name}", file=sys.stderr)
                    for row, value in replay(targets[name], title, shape, steps).items():
                        results.setdefault(row, {}).setdefault(name, []).append(value)
                        print(f"  {row}: {summary([value])}", file=sys.stderr)
        results["peak anonymous memory, MiB"] = {name: [target.anonymous_mib] for name, target in targets.items()}
    return results


def measure_directories(options: argparse.Namespace) -> Results:
    """A preloaded library limits the writes to each directory, so the real disk must be more than twice as fast as --directories."""
    os.environ.setdefault("BRAID_FAULTY_MACHINE", str(pathlib.Path(PROGRAM).parent / "compat-tests/harness/libfaulty_machine.so"))
    results: Results = {}
    for number, layout, count in itertools.product(range(options.rounds), ("commitlog", "partition"), (1, 2)):
        print(f"round {number + 1} of {options.rounds}: {layout}, directories: {count}", file=sys.stderr)
        with tempfile.TemporaryDirectory(prefix="throughput-", dir=options.data) as folder, Faults() as disks:
            disks.begin("write-mib-per-second", options.directories)
            settings = {"storage.layout": layout, "loop.threads": None, "log.dirs": ",".join(f"{folder}/{index}" for index in range(count))}
            with Broker(settings | dict(each.split("=", 1) for each in options.override), environment=disks.environment) as broker:
                assert broker.process
                target = Target(f"127.0.0.1:{broker.port}", broker.process.pid, pathlib.Path(folder), options.mib, options.seconds)
                rate = target.bench("--no-verify --durable --partitions 16 --connections 8", "produced")
        results.setdefault(f"durable bulk writes, {layout}, MiB/s", {}).setdefault(DIRECTORY_COUNTS[count - 1], []).append(rate)
    return results


def measure(options: argparse.Namespace) -> Results:
    results: Results = {}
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
        results["peak anonymous memory, MiB"] = {name: [target.anonymous_mib] for name, target in targets.items()}
    return results


def summary(values: list[float]) -> str:
    median, low, high = (f"{value:,.{0 if value >= 20 else 2}f}" for value in (statistics.median(values), min(values), max(values)))
    return median if len(values) == 1 else f"{median} ({low}–{high})"


def print_table(results: Results, ours: tuple[str, ...], baseline: str = "Kafka") -> None:
    columns = [*ours, baseline, *(["ratio"] if len(ours) == 1 else [f"ratio, {name}" for name in ours])]
    print(f"| case | {' | '.join(columns)} |\n|{' --- |' * (len(columns) + 1)}")
    for row, values in results.items():
        theirs = statistics.median(values[baseline])
        ratios = [f"{statistics.median(values[name]) / theirs:.2f}" if name in values and theirs else "" for name in ours]
        cells = [summary(values[name]) if name in values else "" for name in (*ours, baseline)]
        print(f"| {row} | {' | '.join(cells + ratios)} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--catch-up", action="store_true", help="measure catch-up reads")
    catches_up = parser.parse_known_args([word for word in sys.argv[1:] if word not in ("-h", "--help")])[0].catch_up
    cases = list(CATCH_UP if catches_up else CASES)
    parser.add_argument("--cases", default=",".join(cases), help="default: %(default)s")
    parser.add_argument("--directories", type=int, metavar="MIB_PER_SECOND", help="compare two directories of this speed with one")
    parser.add_argument("--rounds", type=int, default=1 if catches_up else 3)
    parser.add_argument("--mib", type=int, default=4096 if catches_up else 1024, help="a measurement stops writing after this much data")
    parser.add_argument("--seconds", type=float, default=5, help="or after this time, except with --catch-up")
    parser.add_argument("--override", action="append", default=[], metavar="KEY=VALUE", help="a setting of Braid")
    parser.add_argument("--data", default=ROOT / "build", help="a directory on the disk to measure")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if options.directories is not None and options.directories < 1:
        parser.error("--directories must be at least 1")
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    if not set(options.cases.split(",")) <= set(cases) or any("=" not in each for each in options.override):
        parser.error(f"--cases takes {', '.join(cases)}, and --override takes KEY=VALUE")
    results = (measure_directories if options.directories else measure_catch_up if catches_up else measure)(options)
    if options.format == "json":
        print(json.dumps(results))
    elif options.directories:
        print_table(results, DIRECTORY_COUNTS[1:], DIRECTORY_COUNTS[0])
    else:
        print_table(results, ("commitlog", "partition") if catches_up else ("Braid",))


if __name__ == "__main__":
    main()
