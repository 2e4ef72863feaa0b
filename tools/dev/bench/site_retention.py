"""The case `retention` of `./dev bench site`: `braid bench --site` on volumes of several sizes, while retention deletes and log files are reused."""

import dataclasses
import json
import time

from bench import cluster_events
from bench.deployment import Deployment, Volumes
from bench.lab import Run
from bench.processes import WAIT_SECONDS, Child, Failed
from bench.site_cases import Figures, keep_running
from harness.broker import PROGRAM
from volume.limits import CLOUD

SETTINGS = {"log.retention.check.interval.ms": 1000, "log.initial.task.delay.ms": 0}
BROKER_RESOURCE = 4
WARM_UP_FILES, WARM_UP_SECONDS_MIN = 2.2, 25  # the third file is the first that can be a reused one
MEASURED_FILES, MEASURED_SECONDS_MIN = 1.1, 15  # so that a file is closed during the measurement
POLL_SECONDS = 0.2


def log_file_mib(volume_gib: int) -> int:
    """As VolumeSizes::log_file_bytes()."""
    return 1024 if volume_gib > 20 else 16 * volume_gib


def measure_broker(run: Run, braid: Deployment, volume_gib: int) -> Figures:
    options = run.options
    file_seconds = log_file_mib(volume_gib) * 1024 / options.site_rate
    warm_up = options.warm_up if options.smoke else max(WARM_UP_FILES * file_seconds, WARM_UP_SECONDS_MIN)
    seconds = options.seconds if options.smoke else max(MEASURED_FILES * file_seconds, MEASURED_SECONDS_MIN)
    pooled: set[str] = set()

    def note_pooled_files() -> None:
        pooled.update(path.name for path in braid.data.glob("shard-0/commitlog/*.free"))

    def has_warmed_up() -> bool:
        note_pooled_files()
        return "measuring" in site.errors()

    with Child([PROGRAM, "bench", "-b", braid.address, "--site", "--format", "json", "--data", braid.data, "--pid", *braid.pids, "--rate", options.site_rate,
                "--site-topics", options.site_topics, "--partitions", options.site_topics * cluster_events.PARTITIONS_PER_TOPIC, "--warm-up", warm_up,
                "--steady-seconds", seconds + WAIT_SECONDS, "--until-input", "--read-seconds", options.seconds]) as site:
        site.wait_until(has_warmed_up, "the end of the warm-up", warm_up + WAIT_SECONDS)
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            keep_running(site, POLL_SECONDS)
            note_pooled_files()
        # The consumers begin at the log start, which must not pass them.
        if error := braid.admin().configure(BROKER_RESOURCE, "", {"log.retention.ms": -1}):
            raise Failed(f"ending retention failed with error {error}")
        keep_running(site, POLL_SECONDS)
        steady, *reads = json.loads(site.output(2 * WAIT_SECONDS))["phases"]
    return {"log files kept for reuse": len(pooled),
            "steady: disk reads, operations": steady["disk"]["reads"], "steady: disk reads, KiB": steady["disk"]["read_bytes"] / 1024,
            **{f"{phase['name']}: write p99, ms": phase["write_latency_ms"]["p99"] for phase in (steady, *reads)},
            **{f"{phase['name']}: read, MiB/s": phase["read_mib_per_second"] for phase in reads}}


def measure(run: Run, programs: dict[str, str]) -> None:
    """`programs` has the path of each column's broker."""
    settings = {**SETTINGS, "log.retention.ms": 1000 * run.options.retention_seconds}
    for latency in run.options.latencies:
        for gib in run.options.retention_gib:
            title, volumes = f"retention on {gib} GiB at {latency:g} ms", Volumes(dataclasses.replace(CLOUD, latency_ms=latency), gib)
            for column, program in run.rounds(title, programs):
                with run.attempt(f"{title} on {column}"), run.braid(settings, 1, program, volumes=volumes) as braid:
                    for row, value in measure_broker(run, braid, gib).items():
                        run.results.table(title).add(row, column, value)
