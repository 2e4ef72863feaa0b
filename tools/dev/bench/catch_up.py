"""Lagging consumers on both layouts and on Apache Kafka. Unless stated, they read 16 partitions of 16 KiB batches from the page cache.
Each case writes its data once, and pushes it out of Braid's memory. A first read follows, and then the brokers take turns with repeated reads.

  one, five  1 consumer, or 5 that share the partitions
  small      1 KiB batches
  disk       128 partitions, which are evicted from the page cache before each read
  clients    one read each with librdkafka and the Java consumer, of the data of `one`
"""

import argparse
import contextlib
import functools

from bench import arguments, driver
from bench.deployment import Deployment
from bench.driver import Backlog, Read
from bench.lab import NO_FSYNC, Run
from bench.processes import MIB, WAIT_SECONDS
from bench.results import progress

SMOKE = "--mib 8 --override commitlog.tail.bytes=1048576"
CASES = ("one", "five", "small", "disk", "clients")
RATE, CPU = "MiB/s", "broker CPU s/GB"


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--catch-up", action="store_true", help="selects this benchmark")
    arguments.add_names(parser, "--cases", CASES, CASES[:-1])
    arguments.add(parser, "--mib", arguments.count, 1024, "the size of a topic")
    parser.add_argument("--seconds", type=arguments.positive, help="has no effect with --catch-up")
    arguments.add_baseline(parser)
    parser.set_defaults(rounds=7)


def columns(run: Run, stack: contextlib.ExitStack) -> dict[str, Deployment]:
    """Each case gets a new Braid: the shared log frees a deleted topic late, and its pages would crowd the next one out of the page cache."""
    theirs = run.kafka()
    ours = {layout: stack.enter_context(run.braid({**NO_FSYNC, "storage.layout": layout})) for layout in arguments.LAYOUTS}
    if run.options.baseline:
        ours["baseline"] = stack.enter_context(run.braid(NO_FSYNC, program=run.options.baseline))
    return {**ours, **theirs}


def written(run: Run, name: str, target: Deployment, shape: str) -> Backlog:
    progress(f"writing {run.options.mib} MiB to {name}")
    run.touch_memory(run.options.mib)
    with contextlib.ExitStack() as stack:
        backlog = stack.enter_context(Backlog(target, run.options.mib, shape))
        if name != "Kafka":  # Braid serves its newest records from memory, whatever is in the page cache
            tail_bytes = int(dict(run.options.override).get("commitlog.tail.bytes", 64 * MIB))
            driver.bench(target, "--no-verify --acks 1 --partitions 1", WAIT_SECONDS, str(tail_bytes + 4 * MIB))
        run.sync()
        stack.pop_all()
    return backlog


def read_first(run: Run, stack: contextlib.ExitStack, name: str, target: Deployment, shape: str) -> Backlog:
    """Only new data can be read for the first time, so a repeat writes it again."""
    def attempt() -> tuple[Backlog, float]:
        latest.close()
        backlog = latest.enter_context(written(run, name, target, shape))
        return backlog, backlog.read()

    latest = stack.enter_context(contextlib.ExitStack())
    return run.from_the_right_place(name, attempt)


def record(run: Run, row: str, name: str, reads: list[Read], marks: dict[int, str]) -> None:
    for read in reads:
        run.results.table(RATE).add(row, name, read.mib_per_second)
        run.results.table(CPU).add(row, name, read.cpu_seconds_per_gb)
    for title in (RATE, CPU):
        for index, reason in marks.items():
            run.results.table(title).mark(row, index, reason)


def read_with_clients(run: Run, backlogs: dict[str, Backlog]) -> None:
    """The rates count the records' values, which are 99 % of the batches."""
    def librdkafka(backlog: Backlog) -> float:
        meter = driver.Meter(backlog.target)
        with driver.librdkafka_consumer(backlog.target, backlog.topic, backlog.records) as consumer:
            consumer.output(driver.seconds_for(backlog.mib))
        return backlog.records / 1024 / meter.seconds()

    def attempt(row: str, backlog: Backlog) -> tuple[tuple[float, float], float]:
        meter, size = driver.Meter(backlog.target), backlog.records * 1024
        rate = librdkafka(backlog) if row == "librdkafka" else driver.java_consumer(backlog.target, backlog.topic, backlog.records)
        return (rate, meter.cpu_seconds() / (size / 1e9)), meter.disk_bytes_read() / size

    for row in ("librdkafka", "Java consumer"):
        for name, backlog in run.rounds(row, backlogs, 1):
            with run.attempt(f"{row} on {name}"):
                rate, cpu = run.from_the_right_place(name, functools.partial(attempt, row, backlog))
                run.results.table(f"client library, {RATE}").add(row, name, rate)
                run.results.table(f"client library, {CPU}").add(row, name, cpu)


def from_the_cache(run: Run, title: str, shape: str, rounds: int, with_clients: bool = False) -> None:
    with contextlib.ExitStack() as stack:
        backlogs = {name: read_first(run, stack, name, target, shape) for name, target in run.rounds(title, columns(run, stack), 1)}
        first_marks = run.marks
        for name, backlog in run.rounds(title, backlogs, rounds):
            run.read_backlog(name, backlog)
        marks = run.marks
        if with_clients:
            read_with_clients(run, backlogs)
        for name, backlog in backlogs.items():
            first, *repeated = backlog.finish()
            record(run, f"{title}, first read", name, [first], first_marks)
            record(run, f"{title}, repeated read", name, repeated, marks)
            run.results.table("peak anonymous memory, MiB").add(title, name, backlog.target.anonymous_mib_max)


def from_the_disk(run: Run) -> None:
    title = "128 partitions, 1 consumer"
    with contextlib.ExitStack() as stack:
        backlogs = {name: stack.enter_context(written(run, name, target, "--partitions 128")) for name, target in columns(run, stack).items()}
        for name, backlog in run.rounds(title, backlogs):
            run.read_backlog(name, backlog, from_disk=True)
        for name, backlog in backlogs.items():
            record(run, f"{title}, from disk", name, backlog.finish(), run.marks)
            run.results.table("peak anonymous memory, MiB").add(title, name, backlog.target.anonymous_mib_max)


def measure(run: Run) -> None:
    cases, rounds = run.options.cases, run.options.rounds
    for title in (RATE, CPU):  # the tables appear in the order of their creation
        run.results.table(title)
    if "one" in cases or "clients" in cases:
        from_the_cache(run, "1 consumer", "", rounds if "one" in cases else 1, "clients" in cases)
    if "five" in cases:
        from_the_cache(run, "5 consumers", "--consumers 5", rounds)
    if "small" in cases:
        from_the_cache(run, "1 KiB batches, 1 consumer", "--batch-bytes 1024", rounds)
    if "disk" in cases:
        from_the_disk(run)
