"""What more cores can do for a broker.

  cpu      the CPU time of four event loops against one, and the shares of the lane and of the log writer with four loops
  restart  the time from kill -9 after a bulk write until all partitions are served again, on both layouts
"""

import argparse
import collections
import time
from typing import Any

from bench import arguments, driver
from bench.deployment import Deployment
from bench.lab import NO_FSYNC, Run
from bench.processes import WAIT_SECONDS, Failed, thread_nanoseconds
from harness.server_process import wait_until

SMOKE = "--mib 4 --seconds 0.1"
BULK = "--topic-config flush.mode=async --acks 1 --connections 8"
DURABLE = f"--durable {driver.SINGLE_RECORDS}"
REPLICATED = "--durable --replication-factor 3 --connections 4"
WRITER_THREAD = "braid-writer"
LOOP_THREAD = "braid-loop"
READS = {"bulk writes, 4 consumers": "tail", "bulk writes, then 4 catch-up reads": "consume"}


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "--cases", ("cpu", "restart"))
    arguments.add(parser, "--mib", arguments.count, 640, "a measurement stops writing after this much data")
    arguments.add(parser, "--seconds", arguments.positive, 3, "or after this time, except for restart")


def produce(run: Run, target: Deployment, workload: str, mib: int) -> tuple[Any, collections.Counter[str]]:
    """The output of `braid bench`, and the CPU nanoseconds of each thread."""
    if workload.startswith(BULK):
        run.touch_memory(mib)
    before = thread_nanoseconds(target.pids)
    report = driver.bench(target, f"--no-verify --partitions 128 {workload}", run.options.seconds, f"{mib}MiB")
    return report, thread_nanoseconds(target.pids) - before


def started(run: Run, loops: int, count: int = 1) -> Deployment:
    target = run.braid({"loop.threads": loops}, count)
    produce(run, target, BULK if count == 1 else REPLICATED, min(run.options.mib, 128))  # allocates the tail and the buffers
    return target


def record_shares(run: Run, row: str, used: collections.Counter[str]) -> None:
    """With four loops the main thread runs the lane and serves no connection. A thread with share s is saturated when 1/s cores are busy."""
    lane, writer = used["main"] / used.total(), used[WRITER_THREAD] / used.total()
    if not writer:
        raise Failed(f"no thread named {WRITER_THREAD} used CPU time")
    for column, value in (("lane, % of CPU", 100 * lane), ("other loops, % of CPU", 100 * used[LOOP_THREAD] / used.total()),
                          ("log writer, % of CPU", 100 * writer), ("cores that the lane allows (calculated)", 1 / lane),
                          ("cores with one directory (calculated)", 1 / max(lane, writer))):
        run.results.table("4 loops", "").add(row, column, value)


def cpu(run: Run) -> None:
    with started(run, 4) as four, started(run, 1) as one:
        for title, workload, row, unit, scale in (("bulk writes", BULK, "seconds per GB of bulk writes", "bytes", 1),
                                                  ("durable 1 KiB writes", DURABLE, "µs per durable write", "records", 1000)):
            for name, target in run.rounds(title, {"4 loops": four, "1 loop": one}):
                report, used = produce(run, target, workload, run.options.mib)
                run.results.table("broker CPU", "1 loop").add(row, name, used.total() / report["produced"][unit] / scale)
                if target is four:
                    record_shares(run, title, used)
        for title, mode in run.rounds("4 loops", READS):
            record_shares(run, title, produce(run, four, f"{BULK} --mode {mode} --consumers 4", run.options.mib)[1])
    with started(run, 4, 3) as cluster:
        for title, target in run.rounds("4 loops", {"replicated, 3 brokers": cluster}):
            record_shares(run, title, produce(run, target, REPLICATED, run.options.mib)[1])


def restart_ms(target: Deployment, mib: int, partitions: int) -> float:
    with driver.Backlog(target, mib, arguments=f"--partitions {partitions}") as backlog:
        target.broker.kill()
        began = time.monotonic()
        target.start()
        wait_until(lambda: target.records(backlog.topic, partitions) == backlog.records, "the end offsets from before the kill", WAIT_SECONDS, 0.001)
        seconds = time.monotonic() - began
        backlog.read()  # verifies the records
        backlog.finish()
    return 1000 * seconds


def restart(run: Run) -> None:
    for partitions in (1, 48):
        for layout, settings in run.rounds("restart", {layout: {**NO_FSYNC, "storage.layout": layout} for layout in arguments.LAYOUTS}):
            with run.braid(settings) as target:
                run.results.table("restart after `kill -9`, ms", "partition").add(f"partitions: {partitions}", layout,
                                                                                  restart_ms(target, run.options.mib, partitions))


def measure(run: Run) -> None:
    for case in run.options.cases:
        {"cpu": cpu, "restart": restart}[case](run)
