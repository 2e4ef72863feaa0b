"""What retention and relocation free and cost. Two topics are written at a fixed rate, and the first gets 95 % of the records.

  mixed    the first topic expires after 5 s and the second never, on 16 and on 10,000 partitions
  uniform  both expire after 5 s, so nothing should be relocated
  soak     disk, memory and descriptors in the two halves of a long run

`braid compare --cases relocated` measures cold reads of relocated records."""

import argparse
import contextlib
import dataclasses
import json
import os
import time

from bench import arguments, driver
from bench.deployment import Deployment
from bench.lab import Run
from bench.processes import MIB, Failed
from bench.results import progress
from harness.http_pages import ON
from harness.products import LAYOUT_VALUES

SMOKE = "--duration 0.5 --soak 0.5 --rate 1 --partitions 16"
FILE_BYTES = 64 * MIB
RETENTION_MS = 5000
SAMPLES = 20
SETTINGS = {**ON, "commitlog.file.bytes": FILE_BYTES, "log.segment.bytes": FILE_BYTES, "log.retention.check.interval.ms": 1000,
            "log.initial.task.delay.ms": 0, "log.message.timestamp.type": "LogAppendTime"}


@dataclasses.dataclass
class Usage:
    samples: list[dict[str, float]]
    p99_ms: float
    relocated_share: float


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "--cases", CASES)
    arguments.add(parser, "--duration", arguments.positive, 40, "seconds of each short run")
    arguments.add(parser, "--soak", arguments.positive, 1200, "seconds of the long run")
    arguments.add(parser, "--rate", arguments.positive, 24, "MiB/s to produce")
    arguments.add(parser, "--partitions", arguments.counts, "16,10000", "for mixed")
    parser.add_argument("--layout", choices=LAYOUT_VALUES, default="commitlog")


def sample(target: Deployment) -> dict[str, float]:
    disk_bytes = 0
    for path in target.files():
        with contextlib.suppress(FileNotFoundError):
            disk_bytes += 512 * path.stat().st_blocks
    return {"disk, MiB": disk_bytes / MIB, "live data, MiB": target.metric("braid_topic_live_bytes") / MIB, "memory, MiB": target.memory_mib(),
            "descriptors": len(os.listdir(f"/proc/{target.pids[0]}/fd"))}


def load(run: Run, partitions: int, retentions_ms: tuple[int, int], seconds: float) -> Usage:
    progress(f"{seconds:g} s on {partitions} partitions with retention.ms {retentions_ms}")
    with run.braid({**SETTINGS, "storage.layout": run.options.layout}) as target, contextlib.ExitStack() as stack:
        shape = f"--no-verify --batch-bytes 8192 --partitions {(partitions + 1) // 2}"
        topics = [f"--rate {1024 * run.options.rate * share} --topic-config retention.ms={ms}" for share, ms in zip((0.95, 0.05), retentions_ms, strict=True)]
        writers = [stack.enter_context(driver.start(target.address, f"{shape} {topic}", seconds)) for topic in topics]
        began, samples = time.monotonic(), []
        for number in range(SAMPLES):  # the last one precedes the deletion of the topics
            time.sleep(max(0.0, began + number * seconds / SAMPLES - time.monotonic()))
            samples.append(sample(target))
        produced = [json.loads(writer.output())["produced"] for writer in writers]
        if target.metric("braid_cleaner_errors_total"):
            raise Failed(f"the cleaner failed:\n{target.broker.log()}")
        return Usage(samples, produced[0]["latency_ms"]["p99"], target.metric("braid_cleaner_relocated_bytes_total") / sum(each["bytes"] for each in produced))


def mixed(run: Run) -> None:
    for partitions in run.options.partitions:
        usage, uncleaned = (load(run, partitions, (ms, -1), run.options.duration) for ms in (RETENTION_MS, -1))
        worst = max(usage.samples, key=lambda each: each["disk, MiB"] - 2 * each["live data, MiB"])
        for row, value in (("disk at its worst, MiB", worst["disk, MiB"]), ("live data then, MiB", worst["live data, MiB"]),
                           ("bytes relocated per byte", usage.relocated_share), ("produce p99, ms", usage.p99_ms),
                           ("produce p99 without cleaning, ms", uncleaned.p99_ms)):
            run.results.table("95 % short-lived", "").add(row, f"{partitions:,} partitions", value)


def uniform(run: Run) -> None:
    usage = load(run, 16, (RETENTION_MS, RETENTION_MS), run.options.duration)
    run.results.table("one retention for all topics", "").add("bytes relocated per byte", "16 partitions", usage.relocated_share)


def soak(run: Run) -> None:
    samples = load(run, 16, (RETENTION_MS, int(1000 * run.options.soak / 5)), run.options.soak).samples
    for row in samples[0]:
        for name, half in (("first half", samples[:SAMPLES // 2]), ("second half", samples[SAMPLES // 2:])):
            run.results.table("peak in the soak", "first half").add(row, name, max(each[row] for each in half))


CASES = {"mixed": mixed, "uniform": uniform, "soak": soak}


def measure(run: Run) -> None:
    for case in run.options.cases:
        CASES[case](run)
