"""Measures tag views, key look-ups and their cost to producers. Run it with `./dev bench tags`."""

import argparse
import json
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from harness import broker as braid_process
from harness.broker import Broker
from harness.records_on_the_wire import create_topic, produce_error, produce_request
from harness.tagged_batches import Row, encode, reseal
from harness.wire import Client

PROGRAM = braid_process.PROGRAM
BATCH_RECORDS = 500
DISTINCT_BATCHES = 2000  # one million distinct keys
IN_FLIGHT = 32
INDEXED = [("tag.header", "tag"), ("index.enable", "true")]


class Comparison(NamedTuple):
    benchmark: str
    seconds: float
    baseline: str
    baseline_seconds: float


def encode_requests(batches: int, mixed: bool) -> list[bytes]:
    """One record in 100 has the tag `paid`: in each batch if mixed, and otherwise in whole batches."""
    def template(is_paid: Callable[[int], bool]) -> bytes:
        return encode([Row(f"####-{i}", {"tag": "paid" if is_paid(i) else "open"}, value=b"v" * 100) for i in range(BATCH_RECORDS)])
    templates = [template(lambda i: i % 100 == 99)] * 100 if mixed else [template(lambda _: False)] * 99 + [template(lambda _: True)]
    return [produce_request("orders", 0, reseal(templates[i % 100].replace(b"####-", b"%04d-" % i))) for i in range(min(batches, DISTINCT_BATCHES))]


class Benchmark:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.batches = options.records // BATCH_RECORDS

    def broker(self, directory: str, program: str = PROGRAM) -> Broker:
        braid_process.PROGRAM = program
        return Broker({"log.dirs": directory, "storage.layout": self.options.layout, "log.retention.ms": "-1"})

    def produce(self, broker: Broker, requests: list[bytes]) -> float:
        with Client(broker.port) as client:
            began = time.perf_counter()
            for i in range(self.batches + IN_FLIGHT):
                if i < self.batches:
                    client.send(requests[i % len(requests)])
                if i >= IN_FLIGHT and (error := produce_error(client.receive_frame())[0]):
                    sys.exit(f"Produce failed with error {error}")
            return time.perf_counter() - began

    def compare_produce(self, shape: str, requests: list[bytes]) -> Iterator[Comparison]:
        def once(configs: list[tuple[str, str]], program: str) -> float:
            with tempfile.TemporaryDirectory(dir=self.options.data) as directory, self.broker(directory, program) as broker:
                create_topic(broker.port, "orders", 1, configs)
                return self.produce(broker, requests)
        cases: list[tuple[list[tuple[str, str]], str]] = [(INDEXED, PROGRAM), ([], PROGRAM)]
        if self.options.baseline:
            cases.append(([], self.options.baseline))
        runs = [[once(*case) for case in cases] for _ in range(self.options.runs)]
        on, off, *other = map(statistics.median, zip(*runs, strict=True))
        yield Comparison(f"produce with tags and index, {shape}", on, "both off", off)
        for seconds in other:
            yield Comparison(f"produce with both off, {shape}", off, "the --baseline program", seconds)

    def time_command(self, command: list[str], word: bytes, expected: int) -> float:
        """The median time of a command, whose output must hold `word` as often as expected."""
        times = []
        for _ in range(self.options.runs):
            began = time.perf_counter()
            count = subprocess.run(command, stdout=subprocess.PIPE, check=True, timeout=1800).stdout.count(word)
            times.append(time.perf_counter() - began)
            if count != expected:
                sys.exit(f"{' '.join(command)} found {count} records instead of {expected}")
        return statistics.median(times)

    def consume(self, broker: Broker, topic: str, count: int) -> float:
        # With its default queue limits, librdkafka would spend most of the baseline's time backing off.
        settings = ["-Xqueued.min.messages=10000000", "-Xqueued.max.messages.kbytes=1000000", "-Xfetch.wait.max.ms=1"]
        command = ["kcat", "-Cq", f"-b127.0.0.1:{broker.port}", "-t", topic, "-p0", "-o0", f"-c{count}", "-f%h", *settings]
        return self.time_command(command, b"tag=paid", self.options.records // 100)

    def await_index(self, directory: str) -> None:
        """The header of an IndexFile counts its entries from 1."""
        def entries(path: pathlib.Path) -> int:
            with path.open("rb") as file:
                return int.from_bytes(file.read(40)[36:], "big") - 1
        deadline = time.monotonic() + 1800
        while sum(map(entries, pathlib.Path(directory).glob("shard-0/index/*"))) < self.options.records:
            if time.monotonic() > deadline:
                sys.exit("the index was not completed")
            time.sleep(0.1)

    def compare_reads(self, shape: str, requests: list[bytes]) -> Iterator[Comparison]:
        with tempfile.TemporaryDirectory(dir=self.options.data) as directory, self.broker(directory) as broker:
            create_topic(broker.port, "orders", 1, INDEXED)
            for index in ("queue", "scan"):
                create_topic(broker.port, index, 1, [("view.source", "orders"), ("view.tags", "paid"), ("view.index", index)])
            self.produce(broker, requests)
            self.await_index(directory)
            everything = self.consume(broker, "orders", self.options.records)
            for index in ("queue", "scan"):
                seconds = self.consume(broker, index, self.options.records // 100)
                yield Comparison(f"consume a 1 % tag, `{index}`, {shape}", seconds, "filtering in the client", everything)
            broker.stop()
            find = [PROGRAM, "inspect", "find", directory, "--topic", "orders", "--key", "0000-7"]
            expected = len(range(0, self.batches, DISTINCT_BATCHES))
            indexed, scanned = (self.time_command(command, b"\n", expected) for command in (find, [*find, "--scan"]))
            yield Comparison(f"`inspect find`, {shape}", indexed, "`--scan`", scanned)

    def run(self) -> Iterator[Comparison]:
        for shape, mixed in (("one tag per batch", False), ("mixed batches", True)):
            requests = encode_requests(self.batches, mixed)
            yield from self.compare_reads(shape, requests)
            yield from self.compare_produce(shape, requests)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--records", type=int, default=10_000_000, help="a multiple of 50,000; each takes about 170 bytes of disk")
    parser.add_argument("--runs", type=int, default=3, help="each time is the median of this many runs")
    parser.add_argument("--layout", choices=["commitlog", "partition"], default="commitlog")
    parser.add_argument("--baseline", metavar="PROGRAM", help="another build of braid to compare producing with")
    parser.add_argument("--data", type=pathlib.Path, default="build/bench", help="where temporary data directories are created")
    parser.add_argument("--format", choices=["text", "json"], default="text")
    options = parser.parse_args()
    if options.records <= 0 or options.records % (100 * BATCH_RECORDS) or options.runs <= 0:
        parser.error("--records must be a positive multiple of 50000, and --runs must be positive")
    options.data.mkdir(parents=True, exist_ok=True)
    if options.format == "text":
        print(f"| {options.records:,} records, {options.layout} layout | time | compared with | time | speed |\n| --- | ---: | --- | ---: | ---: |", flush=True)
    for row in Benchmark(options).run():
        line = f"| {row.benchmark} | {row.seconds:.3f} s | {row.baseline} | {row.baseline_seconds:.3f} s | {row.baseline_seconds / row.seconds:.2f} × |"
        print(line if options.format == "text" else json.dumps(row._asdict()), flush=True)


if __name__ == "__main__":
    main()
