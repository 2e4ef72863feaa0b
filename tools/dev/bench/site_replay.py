"""The cases `replay` and `groups` of `./dev bench site`: real consumers catch up on many partitions from the disk, while the producers go on."""

import contextlib
import dataclasses
import json
import re
import sys
import time
from collections.abc import Callable

from bench import cluster_events
from bench.deployment import Deployment, Volumes
from bench.lab import Run
from bench.processes import MIB, WAIT_SECONDS, Child, Failed, cpu_seconds, output_of
from bench.results import progress
from bench.site_cases import Command, Figures, franz_go, keep_running
from harness import fetched, http_pages
from volume.limits import CLOUD

PARTITIONS = 20_000
MEMBERS = 8
RECORD_BYTES = 1024
SETTINGS = {**http_pages.ON, "group.initial.rebalance.delay.ms": 3000}  # the default, so that the members join in one rebalance
STATUS = re.compile(r"status (\d+) (\d+) (\d+)\n")
RELOCATED = "braid_cleaner_relocated_bytes_total"
RELOCATION_WINDOW_SECONDS, RELOCATION_WINDOWS_MAX = 2, 30
CATCH_UP_FACTOR_MIN = 1.5  # relocation that copies this much more than the producers write is still busy with the backlog


@dataclasses.dataclass(frozen=True)
class Reader:
    name: str
    members: int
    command: Callable[[str], Command]  # gets the servers; the topics follow


def java_group(servers: str) -> Command:
    """Unlike the test drivers, it gets the optimising compiler, and a heap for two full responses per member."""
    java, *words = (word for word in fetched.java("clients.SiteGroup") if not word.startswith(("-XX:TieredStopAtLevel", "-Xmx")))
    return [java, "-Xmx2g", *words, servers, "java", MEMBERS]


def librdkafka_group(servers: str) -> Command:
    return [sys.executable, "-B", fetched.HERE / "drivers/confluent_site_group.py", servers, "librdkafka", MEMBERS]


READERS = {"replay": [Reader("franz-go", 1, lambda servers: [*franz_go(), "read", servers])],
           "groups": [Reader(f"{MEMBERS} Java", MEMBERS, java_group), Reader(f"{MEMBERS} librdkafka", MEMBERS, librdkafka_group)]}


@dataclasses.dataclass
class Status:
    ready_members: int = 0
    backlog_records: int = 0
    records: int = 0


def status_of(consumers: Child) -> Status:
    lines = STATUS.findall(consumers.errors())
    return Status(*map(int, lines[-1])) if lines else Status()


class Usage:
    """What the disk and the named processes have done since this object was created."""

    def __init__(self, braid: Deployment, children: dict[str, Child]) -> None:
        self.braid, self.pids = braid, {"broker": braid.pids, **{name: [child.process.pid] for name, child in children.items()}}
        self.began, self.disk = time.monotonic(), braid.device_reads() or (0, 0)
        self.cpu = {name: cpu_seconds(pids) for name, pids in self.pids.items()}

    def figures(self, phase: str, records_read: int = 0) -> Figures:
        seconds = time.monotonic() - self.began
        reads, read_bytes = (now - before for now, before in zip(self.braid.device_reads() or (0, 0), self.disk, strict=True))
        figures = {"duration, s": seconds, "disk reads, reads/s": reads / seconds, "disk reads, KiB each": read_bytes / 1024 / max(reads, 1),
                   **{f"CPU time of the {name}, s": cpu_seconds(pids) - self.cpu[name] for name, pids in self.pids.items()}}
        if records_read:
            figures = {"rate, MiB/s": records_read * RECORD_BYTES / MIB / seconds,
                       "bytes from the disk per byte": read_bytes / records_read / RECORD_BYTES, **figures}
        return {f"{phase}: {name}": value for name, value in figures.items()}


class Replays:
    """One broker and its topics. Each reader's backlog is everything that was written before its turn."""

    def __init__(self, run: Run, braid: Deployment, partitions: int) -> None:
        self.options, self.braid = run.options, braid
        self.topics = [f"site-{number}" for number in range(self.options.site_topics)]
        self.records = self.checksum = 0
        for topic in self.topics:
            braid.create(topic, -(-partitions // len(self.topics)))

    def _producers(self, rate: int) -> Child:
        return Child([*franz_go(), self.braid.address, rate, *self.topics])

    def _keep_writing(self, producers: Child, seconds: float) -> None:
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            keep_running(producers, min(left, cluster_events.POLL_SECONDS))
            self.braid.sample_memory()

    def _finish(self, producers: Child, *phases: str) -> Figures:
        report = json.loads(producers.output(meanwhile=self.braid.sample_memory))
        self.records, self.checksum = self.records + report["records"], (self.checksum + report["checksum"]) % 2**64
        return {f"{phase}: write {name}, ms": value for phase in phases for name, value in report["latency_ms"][phase].items()}

    def write_backlog(self) -> Figures:
        progress(f"  writing a backlog of {self.options.backlog_mib:,} MiB")
        with self._producers(self.options.backlog_rate) as producers:
            self._keep_writing(producers, self.options.backlog_mib * MIB / RECORD_BYTES / self.options.backlog_rate)
            producers.write_line("backlog")
            return self._finish(producers, "backlog")

    def _await_relocation(self, producers: Child) -> None:
        relocated = self.braid.metric(RELOCATED)
        for _ in range(RELOCATION_WINDOWS_MAX):
            before, began = relocated, time.monotonic()
            self._keep_writing(producers, min(RELOCATION_WINDOW_SECONDS, self.options.steady_seconds))
            relocated = self.braid.metric(RELOCATED)
            if relocated - before < CATCH_UP_FACTOR_MIN * self.options.site_rate * RECORD_BYTES * (time.monotonic() - began):
                return
        progress("  the broker is still relocating the backlog")

    def _catch_up(self, producers: Child, consumers: Child, backlog_end: int) -> Figures:
        output_of(["sync", "--file-system", self.braid.data])
        self.braid.evict()
        producers.write_line("joining")
        usage = Usage(self.braid, {"producers": producers, "consumers": consumers})
        consumers.write_line(str(backlog_end))
        while status_of(consumers).backlog_records < self.records and time.monotonic() < usage.began + self.options.catch_up_seconds:
            self._keep_writing(producers, cluster_events.POLL_SECONDS)
            keep_running(consumers, 0)
        producers.write_line("cold read")
        return usage.figures("cold read", status_of(consumers).records)

    def read(self, reader: Reader, record: Callable[[Figures], None]) -> None:
        """The figures are recorded before the last checks, so that those of a reader that falls behind are shown too."""
        backlog_end, backlog_records = time.time_ns(), self.records
        with self._producers(self.options.site_rate) as producers, contextlib.ExitStack() as on_failure:
            on_failure.callback(self._finish, producers)  # The next reader will find their records.
            producers.wait_until(lambda: "acknowledged" in producers.errors(), "the first write")
            self._await_relocation(producers)
            producers.write_line("warm-up")
            usage = Usage(self.braid, {"producers": producers})
            self._keep_writing(producers, self.options.steady_seconds)
            producers.write_line("steady")
            record(usage.figures("steady"))
            with Child([*reader.command(self.braid.address), *self.topics]) as consumers:
                consumers.wait_until(lambda: status_of(consumers).ready_members == reader.members, "every member has partitions")
                record(self._catch_up(producers, consumers, backlog_end))
                read = status_of(consumers).backlog_records
                on_failure.pop_all()
                record(self._finish(producers, "steady", "cold read") | {"peak anonymous memory, MiB": self.braid.anonymous_mib_max})
                if read < backlog_records:
                    raise Failed(f"only {read:,} of {backlog_records:,} records were read within --catch-up-seconds")
                consumers.wait_until(lambda: status_of(consumers).records >= self.records, f"it had all {self.records:,} records", WAIT_SECONDS)
                report = json.loads(consumers.output())
        if report != {"records": self.records, "checksum": self.checksum}:
            raise Failed(f"the consumers read {report}, but {self.records} records with the checksum {self.checksum} were acknowledged")
        record({"records checked": self.records})


def measure_broker(run: Run, braid: Deployment, partitions: int, title: str, column: str) -> None:
    def recorder(name: str) -> Callable[[Figures], None]:
        def record(figures: Figures) -> None:
            for row, value in figures.items():
                run.results.table(f"{name}, {title}").add(row, column, value)
        return record

    replays = Replays(run, braid, partitions)
    recorder("producers")(replays.write_backlog())
    for reader in (reader for case, readers in READERS.items() if case in run.options.cases for reader in readers):
        with run.attempt(f"{reader.name}, {title} on {column}"):
            replays.read(reader, recorder(reader.name))


def measure(run: Run, programs: dict[str, str]) -> None:
    """`programs` has the path of each column's broker."""
    for latency in run.options.latencies:
        volumes = Volumes(dataclasses.replace(CLOUD, latency_ms=latency), run.options.volume_gib)
        for partitions in run.options.partitions or [PARTITIONS]:
            title = f"{partitions:,} partitions at {latency:g} ms"
            for column, program in run.rounds(title, programs):
                with run.attempt(f"{title} on {column}"), run.braid(SETTINGS, 1, program, volumes=volumes) as braid:
                    measure_broker(run, braid, partitions, title, column)
