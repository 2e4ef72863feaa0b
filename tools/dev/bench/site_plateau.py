"""The case `plateau` of `./dev bench site`: with many partitions in steady retention, the broker's memory, inodes and disk space must level off."""

import dataclasses
import json
import os
import time
from collections.abc import Sequence

from bench.deployment import Deployment, Volumes
from bench.lab import Run
from bench.processes import MIB, WAIT_SECONDS, Child, Failed
from bench.site_cases import Figures, keep_running
from bench.site_retention import log_file_mib
from harness.broker import PROGRAM
from volume.limits import CLOUD

PARTITIONS = 100_000
MEMORY, INODES, SPACE = "anonymous memory, MiB", "inodes", "disk space, MiB"
ROWS = 12  # a multiple of three, because the thirds of the run are compared
SAMPLE_SECONDS = 1
RETENTIONS_MIN = 4  # in the run, so that its middle third has seen deletions
GROWTH_MAX = 0.05
STEADY_SECONDS_MAX = 3600  # of `braid bench --site`


def sample(braid: Deployment) -> Figures:
    volume = os.statvfs(braid.data)
    return {MEMORY: braid.memory_mib("RssAnon"), INODES: volume.f_files - volume.f_ffree, SPACE: (volume.f_blocks - volume.f_bfree) * volume.f_frsize / MIB}


def still_growing(rows: Sequence[Figures], steps: Figures) -> list[str]:
    """Compares the peak of the last third with that of the middle third. `steps` has what each figure may gain at once although it is level."""
    third = len(rows) // 3
    peaks = {name: [max(row[name] for row in part) for part in (rows[third:-third], rows[-third:])] for name in steps}
    return [f"{name} from {middle:,.0f} to {last:,.0f}" for name, (middle, last) in peaks.items() if last - middle > max(GROWTH_MAX * middle, steps[name])]


def measure_broker(run: Run, braid: Deployment, partitions: int, title: str) -> None:
    options, seconds = run.options, run.options.plateau_seconds
    table, rows = run.results.table(f"peaks of the {title}"), []
    warm_up = max(seconds / 2, seconds - STEADY_SECONDS_MAX / 2)
    with Child([PROGRAM, "bench", "-b", braid.address, "--site", "--steady-only", "--until-input", "--format", "json", "--rate", options.site_rate,
                "--site-topics", options.site_topics, "--partitions", partitions, "--warm-up", warm_up, "--steady-seconds", STEADY_SECONDS_MAX]) as site:
        site.wait_until(lambda: site.errors().count("created topic") == min(options.site_topics, partitions), "the topics were created")
        began = time.monotonic()
        for number in range(1, ROWS + 1):
            samples = [sample(braid)]
            while (left := began + seconds * number / ROWS - time.monotonic()) > 0:
                keep_running(site, min(left, SAMPLE_SECONDS))
                samples.append(sample(braid))
            rows.append({name: max(each[name] for each in samples) for name in samples[0]})
            for name, value in rows[-1].items():
                table.add(f"until {seconds * number / ROWS:,.4g} s", name, value)
        steady, = json.loads(site.output(2 * WAIT_SECONDS))["phases"]
    run.results.table(title).add("write p99 at the end, ms", "value", steady["write_latency_ms"]["p99"])
    if growing := still_growing(rows, {MEMORY: 16, INODES: 32, SPACE: 1.05 * log_file_mib(options.volume_gib)}):
        raise Failed(f"these peaks still grew in the last third of the run: {'; '.join(growing)}")
    run.results.note(f"Memory, inodes and disk space levelled off in the {title}.")


def measure(run: Run, programs: dict[str, str]) -> None:
    """`programs` has the path of each column's broker. The case has one round, on the fastest volume."""
    options = run.options
    if options.plateau_seconds < RETENTIONS_MIN * options.plateau_retention:
        raise Failed(f"--plateau-seconds must be at least {RETENTIONS_MIN} times --plateau-retention")
    retention_ms = round(1000 * options.plateau_retention)
    # With a retention of ten minutes, these are the defaults.
    settings = {"log.retention.ms": retention_ms, "log.retention.check.interval.ms": retention_ms // 2, "log.initial.task.delay.ms": retention_ms // 20}
    volumes = Volumes(dataclasses.replace(CLOUD, latency_ms=min(options.latencies)), options.volume_gib)
    for partitions in options.partitions or [PARTITIONS]:
        for column, program in programs.items():
            title = f"plateau of {column} with {partitions:,} partitions on {options.volume_gib} GiB"
            with run.attempt(title), run.braid(settings, 1, program, volumes=volumes) as braid:
                measure_broker(run, braid, partitions, title)
