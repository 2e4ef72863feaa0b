"""Tag views, key look-ups and their cost to producers: one partition, 100-byte values, and uncompressed batches of 500 records."""

import argparse
import pathlib
import time
from collections.abc import Callable, Sequence

from bench import arguments, driver
from bench.deployment import Deployment, Settings
from bench.lab import Run
from bench.processes import Failed, output_of
from harness.broker import PROGRAM
from harness.products import LAYOUT_VALUES
from harness.records_on_the_wire import produce_error, produce_request
from harness.server_process import wait_until
from harness.tagged_batches import Row, encode, reseal
from harness.wire import Client

SMOKE = "--records 50000"
BATCH_RECORDS = 500
DISTINCT_BATCHES = 2000  # one million distinct keys
IN_FLIGHT = 32
INDEXED: Settings = {"tag.header": "tag", "index.enable": "true"}
EVERYTHING = "filtering in the client"


def whole_cycles(text: str) -> int:
    if arguments.count(text) % (100 * BATCH_RECORDS):
        raise argparse.ArgumentTypeError(f"{text} is not a multiple of {100 * BATCH_RECORDS}")
    return int(text)


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add(parser, "--records", whole_cycles, 10_000_000, "a multiple of 50,000; each takes about 170 bytes of disk")
    parser.add_argument("--layout", choices=LAYOUT_VALUES, default="commitlog")
    parser.add_argument("--baseline", metavar="PROGRAM", help="another build of braid to compare producing with")


def encode_requests(batches: int, mixed: bool) -> list[bytes]:
    """`braid bench` writes neither keys nor headers. One record in 100 has the tag `paid`: in each batch if mixed, and otherwise in whole batches."""
    def template(is_paid: Callable[[int], bool]) -> bytes:
        return encode([Row(f"####-{i}", {"tag": "paid" if is_paid(i) else "open"}, value=b"v" * 100) for i in range(BATCH_RECORDS)])
    templates = [template(lambda i: i % 100 == 99)] * 100 if mixed else [template(lambda _: False)] * 99 + [template(lambda _: True)]
    distinct = [produce_request("orders", 0, reseal(templates[i % 100].replace(b"####-", b"%04d-" % i))) for i in range(min(batches, DISTINCT_BATCHES))]
    return [distinct[i % len(distinct)] for i in range(batches)]


def started(run: Run, configs: Settings, program: str = "") -> Deployment:
    target = run.braid({"storage.layout": run.options.layout, "log.retention.ms": -1}, program=program)
    target.create("orders", 1, configs)
    return target


def produce_seconds(target: Deployment, requests: list[bytes]) -> float:
    with Client(target.port) as client:
        began = time.monotonic()
        for i in range(len(requests) + IN_FLIGHT):
            if i < len(requests):
                client.send(requests[i])
            if i >= IN_FLIGHT and (error := produce_error(client.receive_frame())[0]):
                raise Failed(f"Produce failed with error {error}")
        return time.monotonic() - began


def command_seconds(run: Run, command: Sequence[object], word: str, expected: int) -> float:
    """The output must hold `word` as often as expected."""
    began = time.monotonic()
    output = output_of(command, driver.seconds_for(run.options.records / 5000))
    seconds = time.monotonic() - began
    if output.count(word) != expected:
        raise Failed(f"{command[0]} found {output.count(word)} records instead of {expected}")
    return seconds


def indexed_records(target: Deployment) -> int:
    """The header of an IndexFile counts its entries from 1."""
    def entries(path: pathlib.Path) -> int:
        with path.open("rb") as file:
            return int.from_bytes(file.read(40)[36:], "big") - 1
    return sum(map(entries, target.data.glob("shard-0/index/*")))


def reads(run: Run, shape: str, requests: list[bytes]) -> None:
    records = run.options.records
    with started(run, INDEXED) as target:
        for index in ("queue", "scan"):
            target.create(index, 1, {"view.source": "orders", "view.tags": "paid", "view.index": index})
        produce_seconds(target, requests)
        wait_until(lambda: indexed_records(target) >= records, "the index", driver.seconds_for(records / 5000))
        topics = {"`queue` view": ("queue", records // 100), "`scan` view": ("scan", records // 100), EVERYTHING: ("orders", records)}
        for name, (topic, count) in run.rounds(shape, topics):
            command = [*driver.KCAT, "-b", target.address, "-t", topic, "-p0", "-o0", f"-c{count}", "-f%h"]
            run.results.table("consuming a 1 % tag, s", EVERYTHING).add(shape, name, command_seconds(run, command, "tag=paid", records // 100))
        target.broker.stop()
        find = [PROGRAM, "inspect", "find", str(target.data), "--topic", "orders", "--key", "0000-7"]
        for name, command in run.rounds(shape, {"index": find, "`--scan`": [*find, "--scan"]}):
            run.results.table("`inspect find`, s", "`--scan`").add(shape, name, command_seconds(run, command, "\n", requests.count(requests[0])))


def measure(run: Run) -> None:
    producers: dict[str, tuple[Settings, str]] = {"tags and index": (INDEXED, ""), "both off": ({}, "")}
    if run.options.baseline:
        producers["baseline, both off"] = ({}, run.options.baseline)
    for shape, mixed in (("one tag per batch", False), ("mixed batches", True)):
        requests = encode_requests(run.options.records // BATCH_RECORDS, mixed)
        reads(run, shape, requests)
        for name, (configs, program) in run.rounds(shape, producers):
            with started(run, configs, program) as target:
                run.results.table("producing, s", "both off").add(shape, name, produce_seconds(target, requests))
