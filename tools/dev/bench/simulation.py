"""`braid serve --simulate-disk cloud` beside the same broker on the cloud volume. It fails if a figure differs by more than a factor of two.

  fsync    p50 of durable writes, one at a time
  durable  durable single records from 64 connections
  bulk     durable batches of 16 KiB
  cold     reads from the disk: a whole topic in batches of 16 KiB and of 1 KiB, and one of its partitions

It needs root and FUSE. The simulation runs on the disk of --data, which must be faster than the volume.
"""

import argparse
import time

from bench import arguments, driver
from bench.deployment import BraidBuild, Deployment, Volumes
from bench.lab import BRAID_SETTINGS, Run
from bench.processes import MIB, Failed, output_of
from bench.results import Table, neighbour_ratio
from harness.broker import PROGRAM
from volume.limits import CLOUD, default_gib

SMOKE = "--seconds 0.1 --mib 2 --partitions 2"
FACTOR_MAX = 2
SIMULATION, VOLUME = "simulation", "volume"
SMALL_TAIL = {"commitlog.tail.bytes": MIB}  # so that reads do not come from the broker's memory
SAME_FILES = {"commitlog.relocate": "space"}  # automatic relocation depends on timing, so the two disks would get different requests
WRITES = {"fsync": ("one durable write at a time, p50 ms", "--batch-bytes 1024 --batches-per-request 1 --connections 1 --in-flight 1"),
          "durable": ("durable single records, records/s", driver.SINGLE_RECORDS), "bulk": ("durable bulk writes, MiB/s", "")}


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "--cases", (*WRITES, "cold"))
    arguments.add_names(parser, "--layouts", arguments.LAYOUTS)
    arguments.add(parser, "--partitions", arguments.count, 16, "of the topic")
    arguments.add(parser, "--seconds", arguments.positive, 2, "of each write measurement")
    arguments.add(parser, "--mib", arguments.count, 256, "the size of the topic that is read; a partition should outlast the 50 ms burst of the volume")
    parser.set_defaults(rounds=1, volume=CLOUD)


def deploy(run: Run, column: str, settings: dict[str, object]) -> Deployment:
    if column == VOLUME:
        return run.braid(settings, volumes=Volumes(CLOUD, default_gib()))
    return run.lab.deploy(BraidBuild(PROGRAM, ("--simulate-disk", "cloud")), {**BRAID_SETTINGS, **settings, **dict(run.options.override)})


def write(run: Run, target: Deployment, case: str) -> dict[str, float]:
    (row, shape), options = WRITES[case], run.options
    report = driver.bench(target, f"--durable --no-verify --partitions {options.partitions} {shape}", options.seconds, warm_up=options.seconds / 2)["produced"]
    return {row: {"fsync": report["latency_ms"]["p50"], "durable": report["records_per_second"], "bulk": report["mib_per_second"]}[case]}


def read_partition(backlog: driver.Backlog) -> float:
    """MiB/s of the first partition. kcat stops at its last record, instead of waiting for the end of the partition."""
    target = backlog.target
    records = target.records(backlog.topic, 1)
    target.evict()
    began = time.monotonic()
    output_of([*driver.KCAT, "-b", target.address, "-t", backlog.topic, "-p", 0, "-o", 0, "-c", records, "-f", ""])
    return records * 1024 / MIB / (time.monotonic() - began)


def read(run: Run, target: Deployment, column: str) -> dict[str, float]:
    figures = {}
    for kib in (16, 1):
        with driver.Backlog(target, run.options.mib, f"--durable --partitions {run.options.partitions} --batch-bytes {1024 * kib}") as backlog:
            output_of(["sync", "--file-system", target.data])
            run.read_backlog(column, backlog, from_disk=True)
            figures[f"one partition from disk, {kib} KiB batches, MiB/s"] = read_partition(backlog)
            figures[f"all partitions from disk, {kib} KiB batches, MiB/s"] = backlog.finish()[0].mib_per_second
    return figures


def disagreements(table: Table) -> list[str]:
    ratios = {row: neighbour_ratio(cells[SIMULATION], cells[VOLUME], table.marked_indexes(row)) or 0 for row, cells in table.rows.items()}
    return [f"{row} ({ratio:.2f})" for row, ratio in ratios.items() if not 1 / FACTOR_MAX <= ratio <= FACTOR_MAX]


def measure(run: Run) -> None:
    table = run.results.table("", VOLUME)
    run.results.note(f"Both columns come from a **modelled disk**: {CLOUD}.")
    for layout in run.options.layouts:
        for case in run.options.cases:
            for column, _ in run.rounds(f"{layout}, {case}", dict.fromkeys((SIMULATION, VOLUME))):
                with deploy(run, column, {"storage.layout": layout, **SAME_FILES, **(SMALL_TAIL if case == "cold" else {})}) as target:
                    for row, value in (read(run, target, column) if case == "cold" else write(run, target, case)).items():
                        table.add(f"`{layout}`: {row}", column, value)
    if not run.options.smoke and (rows := disagreements(table)):
        raise Failed(f"the simulation differs from the volume by more than a factor of {FACTOR_MAX}: {'; '.join(rows)}")
