"""The workloads of `./dev bench site`. Each runs once on a site, checks that no record is missing, and returns its figures by name."""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import math
import os
import sys
import tempfile
import time
from collections.abc import Callable, Sequence

from bench import cluster_events, driver
from bench.deployment import Deployment
from bench.processes import MIB, WAIT_SECONDS, Child, Failed
from bench.results import progress
from harness import fetched
from harness.group_calls import COMMIT_VERSION, GroupClient, commit_request
from harness.http_pages import scrape
from harness.schema_client import first_error, response_of
from harness.server_process import wait_until
from harness.transaction_calls import GROUP, Session

Figures = dict[str, float]
Command = Sequence[object]

COPIES = "copies"
MEASURED = "measured"
CLOSED_LOOP = "--acks all --partitions 8 --connections 8 --in-flight 1 --batch-bytes 1024 --batches-per-request 1"
SLOW_WARM_UP_FACTOR = 5  # a JVM must compile its code, and a backlog of librdkafka must fill the socket's buffers
# Braid starts to relocate small batches after 32 MiB of writes, and only in partitions that have 48 KiB.
PRELOAD_RECORDS_MIN, PRELOAD_RECORDS_PER_PARTITION = 32 * 1024, 44
PRELOAD_RATE = 20_000  # records per second, at which batches are still small
LONG_CASE_FACTOR = 3  # such a case must include several rounds of the broker's background work
TEMPORARY_FILE_MIB = 100
TEMPORARY_FILE_STEPS = 150  # one MiB is written in each of the first steps, and the file is deleted after the last
STEP_SECONDS = 0.01
STORED_SECONDS = 30  # for the end offsets to show what was acknowledged
REUSED_FILE_MIB_MIN = 64
FSYNCS = "kafka_log_logflushstats_logflushrateandtimems_count"
_group_numbers = itertools.count()


def librdkafka(mode: str) -> Command:
    return [sys.executable, "-B", fetched.HERE / "drivers/confluent_site.py", mode]


def java() -> Command:
    return list(fetched.java("clients.Site"))


def franz_go() -> Command:
    return [cluster_events.producer_program()]


def percentile_figures(name: str, percentiles: dict[str, float]) -> Figures:
    if not percentiles:
        raise Failed("no record was due during the measurement; raise --seconds")
    return {f"{name} {percentile}, ms".lstrip(): value for percentile, value in percentiles.items()}


def keep_running(child: Child, seconds: float) -> None:
    if child.ends_within(seconds):
        raise child.failure("exited early")


@dataclasses.dataclass
class Production:
    """What a producer reported. The bounds of the measurement are nanoseconds since the epoch."""

    records: int
    percentiles: dict[str, float]
    begin: int
    end: int


class Site:
    """The site's topics on a running deployment. The constructor creates them."""

    def __init__(self, target: Deployment, is_braid: bool, options: argparse.Namespace, partitions_per_topic: int) -> None:
        self.target, self.is_braid, self.options, self.partitions = target, is_braid, options, partitions_per_topic
        self.topics = [f"site-{partitions_per_topic}-{number}" for number in range(options.site_topics)]
        self._needs_preload = is_braid and not options.smoke
        self._create(self.topics, partitions_per_topic)

    def _create(self, topics: list[str], partitions: int) -> None:
        """Kafka stays for all rounds, so it may have the topics already."""
        def is_served(topic: str) -> bool:
            return all(len(self.target.admin(node_id).stored(topic)) == partitions for node_id in self.target.brokers)

        for topic in topics:
            if not self.target.admin().partitions(topic):
                self.target.create(topic, partitions, {"min.insync.replicas": min(2, len(self.target.brokers))})
        wait_until(lambda: all(map(is_served, topics[-1:])), "the replicas", WAIT_SECONDS, cluster_events.POLL_SECONDS)

    def _stored(self) -> int:
        return sum(self.target.records(topic, self.partitions, node_id) for topic in self.topics for node_id in self.target.brokers)

    def _preload(self) -> None:
        """Brings a new Braid to the state of one that has served the site for a while, in which it relocates records in the background."""
        if self._needs_preload:
            self._needs_preload = False
            records = max(PRELOAD_RECORDS_MIN, PRELOAD_RECORDS_PER_PARTITION * self.partitions * len(self.topics))
            self._produce(franz_go(), 0, records / PRELOAD_RATE, rate=PRELOAD_RATE)

    def _produce(self, command: Command, warm_up: float, seconds: float, wait: Callable[[Child, float], None] = keep_running, rate: int = 0) -> Production:
        before = self._stored()
        with Child([*command, self.target.address, rate or self.options.site_rate, *self.topics]) as producer:
            producer.wait_until(lambda: "acknowledged" in producer.errors(), "the first write")
            keep_running(producer, warm_up)
            producer.write_line("warm-up")
            begin = time.time_ns()
            wait(producer, seconds)
            producer.write_line(MEASURED)
            end = time.time_ns()
            report = json.loads(producer.output())
        wait_until(lambda: self._stored() - before == report["records"], f"the topics to gain exactly the {report['records']} acknowledged records",
                   STORED_SECONDS)
        return Production(report["records"], report["latency_ms"][MEASURED], begin, end)

    def write(self, command: Command, warm_up_factor: int = 1, seconds_factor: int = 1) -> Figures:
        self._preload()
        return percentile_figures("", self._produce(command, warm_up_factor * self.options.warm_up, seconds_factor * self.options.seconds).percentiles)

    def write_one_at_a_time(self) -> Figures:
        return percentile_figures("", self._produce(librdkafka("single"), self.options.warm_up, self.options.seconds / 2).percentiles)

    def write_in_closed_loop(self) -> Figures:
        """The topic has the broker's default durability, and `braid bench` reads it back."""
        replicas = len(self.target.brokers)
        arguments = f"{CLOSED_LOOP} --replication-factor {replicas} --topic-config min.insync.replicas={min(2, replicas)}"
        produced = driver.bench(self.target, arguments, self.options.seconds, warm_up=self.options.warm_up)["produced"]
        return percentile_figures("", {rank: produced["latency_ms"][rank] for rank in ("p50", "p99")})

    def write_in_reused_file(self) -> Figures:
        """A single Braid broker first gets bulk writes to topics that are deleted at once, until half of a reused file lies ahead."""
        if not self.is_braid:
            return self.write(franz_go())
        file_mib, deadline = reused_file_mib(self.options), time.monotonic() + WAIT_SECONDS
        while time.monotonic() < deadline:
            if (before := log_end(self.target, file_mib)).written_mib_ahead < file_mib / 2:
                # Just past the file's end. The broker closes a file early if much of it is deleted, and then takes a new one.
                driver.bench(self.target, "--no-verify --partitions 1", WAIT_SECONDS, f"{math.ceil(before.mib_ahead) + 1}MiB")
                continue
            production = self._produce(franz_go(), self.options.warm_up, self.options.seconds)
            if log_end(self.target, file_mib).file_start == before.file_start:
                return percentile_figures("", production.percentiles)
            progress("  repeating the measurement, because the broker rolled its log to free the deleted topics")
        raise Failed(f"the log did not stay in a reused file within {WAIT_SECONDS} s")

    def write_beside_temporary_file(self) -> Figures:
        """The runner is the other program. It writes, keeps and deletes one file after another on each volume, and never syncs them."""
        def write_files(producer: Child, seconds: float) -> None:
            block, began, steps = bytes(MIB), time.monotonic(), itertools.count(1)
            while time.monotonic() < began + seconds:
                with contextlib.ExitStack() as stack:
                    files = [stack.enter_context(tempfile.NamedTemporaryFile(dir=volume, buffering=0)) for volume in self.target.volumes]
                    for step in range(min(TEMPORARY_FILE_STEPS, round(seconds / STEP_SECONDS) + 1)):
                        for file in files if step < TEMPORARY_FILE_MIB else []:
                            file.write(block)
                        keep_running(producer, max(0, began + next(steps) * STEP_SECONDS - time.monotonic()))

        self._preload()
        return percentile_figures("", self._produce(franz_go(), self.options.warm_up, LONG_CASE_FACTOR * self.options.seconds, write_files).percentiles)

    def process(self, mode: str) -> Figures:
        """A librdkafka consumer follows the franz-go producers. It checks its own records, offsets and copies."""
        self._preload()
        outputs = [COPIES] if mode == "copy" else []
        self._create(outputs, cluster_events.PARTITIONS_PER_TOPIC)
        group = f"site-{next(_group_numbers)}"
        self._coordinator(group)  # A client that finds none backs off for a second.
        with Child([*librdkafka(mode), self.target.address, group, *outputs, *self.topics]) as consumer:
            consumer.wait_until(lambda: "assigned" in consumer.errors(), "its assignment")
            production = self._produce(franz_go(), 2 * self.options.warm_up, self.options.seconds)
            if not consumer.ends_within(0):
                consumer.write_line(f"{production.begin} {production.end} {production.records}")
            report = json.loads(consumer.output(2 * WAIT_SECONDS))
        return {row: value for name, percentiles in report["latency_ms"].items() for row, value in percentile_figures(name, percentiles).items()}

    def _coordinator(self, group: str) -> int:
        """Returns the id of the group's coordinator, once that has loaded the group's partition."""
        ids = {broker.port: node_id for node_id, broker in self.target.brokers.items()}
        with contextlib.closing(Session(*ids)) as session:
            session.committed(group, self.topics[0], stable=False)
            return ids[session.port_of((GROUP, group))]

    def commit_pipelined(self) -> Figures:
        """Sends all OffsetCommit requests on one connection without waiting for a response. The fsyncs are the coordinator's."""
        group, topic, count = f"site-{next(_group_numbers)}", self.topics[0], self.options.commits
        broker = self.target.brokers[self._coordinator(group)]
        requests = b"".join(commit_request(group, topic, {0: offset}) for offset in range(1, count + 1))
        with concurrent.futures.ThreadPoolExecutor(1) as sender, GroupClient(broker.port) as client:
            client.commit(group, topic, {0: 0})
            fsyncs = scrape(broker).sum(FSYNCS) if self.is_braid else 0
            began = time.monotonic()
            sending = sender.submit(client.send, requests)
            responses = [client.receive_response() for _ in range(count)]
            figures = {"time for all, s": time.monotonic() - began}
            sending.result()
            if errors := {first_error(response_of("offset_commit", COMMIT_VERSION, each)) for each in responses} - {0}:
                raise Failed(f"OffsetCommit failed with the errors {sorted(errors)}")
            if self.is_braid:
                figures["fsyncs"] = scrape(broker).sum(FSYNCS) - fsyncs
            if (stored := client.committed(group, topic, [0])[0]) != count:
                raise Failed(f"the group's offset is {stored} after {count} commits")
        return figures


def reused_file_mib(options: argparse.Namespace) -> int:
    """The size of a log file for the case in a reused one. A measurement writes less than half of it."""
    return max(REUSED_FILE_MIB_MIN, math.ceil(3 * options.site_rate * (options.warm_up + options.seconds) / 1024))


@dataclasses.dataclass
class LogEnd:
    file_start: int  # the first position of the current log file
    mib_ahead: float  # from the end of the log to the end of that file
    written_mib_ahead: float  # how much of that has been written before


def log_end(braid: Deployment, file_mib: int) -> LogEnd:
    position = int(braid.metric("braid_commitlog_synced_position"))
    offset = position % (file_mib * MIB)
    path = braid.data / f"shard-0/commitlog/{position - offset:020}"
    if not path.exists():  # The log ends exactly where its next file will begin.
        return LogEnd(position, file_mib, 0)
    with path.open("rb") as file:
        return LogEnd(position - offset, file_mib - offset / MIB, (os.lseek(file.fileno(), offset, os.SEEK_HOLE) - offset) / MIB)
