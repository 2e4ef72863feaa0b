"""The cases `tenants` and `failover` of `./dev bench site`: Braid with a topic of one partition for each tenant."""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import functools
import itertools
import json
import mmap
import pathlib
import statistics
import threading
import time
from collections.abc import Callable, Iterator, Sequence

from bench import cluster_events
from bench.deployment import Deployment, Settings, Volumes
from bench.lab import Run
from bench.processes import MIB, WAIT_SECONDS, Child, Failed
from bench.results import progress
from bench.site_cases import Figures, franz_go, keep_running
from harness import http_pages
from harness.group_calls import COMMIT_VERSION, GroupClient, commit_request
from harness.partition_sweeps import commit_all, create_all, end_offsets, produce_to_all
from harness.records_on_the_wire import delete_records, produce, record_batch
from harness.schema_client import call, first_error
from harness.seed_quiet_topics import portions, write_records
from harness.server_process import wait_until
from harness.wire import Client
from volume.limits import CLOUD

PREFIX = "tenant-"
TENANTS_PER_GROUP = 100
COMPACTED_ONE_IN = 10
LONG_RETENTIONS_MS = (3_600_000, 604_800_000)
COMMIT_SECONDS = 5  # the default of auto.commit.interval.ms
COMMIT_TURNS = 50  # the groups' commits are spread over that interval
SCRAPE_SECONDS, CHURN_SECONDS, SAMPLE_SECONDS = 15, 1, 1
SUMMARY = "/metrics?detail=summary"
ERASED_TOPIC, SECRET = "personal", b"a value that must be erased"
ERASURE_SECONDS_PER_TENANT, ERASURE_SECONDS_MIN = 0.006, 5  # its segment.ms is below the 10 ms that the broker allows, so erasure begins at once
CLEANER_WORK = ("expired_bytes", "punched_files", "relocated_bytes", "compactions", "shrinking_written_bytes")
IDLE_WAIT_SECONDS = 900
STEADY, ERASURE = "steady", "erasure"


def names_of(count: int) -> list[str]:
    return [f"{PREFIX}{number:06}" for number in range(count)]


def first_partitions(names: Sequence[str]) -> dict[str, list[int]]:
    return {name: [0] for name in names}


def new_batch(value: bytes) -> bytes:
    return bytes(record_batch(key=b"key", value=value, timestamp=int(time.time() * 1000)))


@contextlib.contextmanager
def repeated(actions: Sequence[tuple[float, Callable[[], None]]]) -> Iterator[None]:
    """Runs each action at its interval in seconds, on a thread of its own. The exit raises the failure of an action."""
    stopping = threading.Event()

    def repeat(seconds: float, action: Callable[[], None]) -> None:
        began = time.monotonic()
        for turn in itertools.count(1):
            action()
            if stopping.wait(began + turn * seconds - time.monotonic()):
                return

    with concurrent.futures.ThreadPoolExecutor(len(actions)) as threads:
        running = [threads.submit(repeat, *each) for each in actions]
        try:
            yield
        finally:
            stopping.set()
    for each in running:
        each.result()


class Tenants:
    """One round on one broker."""

    def __init__(self, braid: Deployment, options: argparse.Namespace) -> None:
        self.braid, self.options, self.names = braid, options, names_of(options.tenants)
        self.groups = {f"group-{begin}": self.names[begin:begin + TENANTS_PER_GROUP] for begin in range(0, len(self.names), TENANTS_PER_GROUP)}
        self.erasure_seconds = max(ERASURE_SECONDS_MIN, ERASURE_SECONDS_PER_TENANT * len(self.names))
        self._commit_turns, self._churn_turns = itertools.count(), itertools.count()
        self._churn_seconds: list[float] = []
        self._scrapes: list[Figures] = []

    def _configs(self, number: int) -> list[dict[str, str]]:
        if number % COMPACTED_ONE_IN == COMPACTED_ONE_IN - 1:
            return [{"name": "cleanup.policy", "value": "compact"}]
        retentions_ms = (short_retention_ms(self.options), *LONG_RETENTIONS_MS)
        return [{"name": "retention.ms", "value": str(retentions_ms[number % len(retentions_ms)])}]

    def create(self, client: Client) -> None:
        """Each topic gets a record and a committed offset."""
        numbers = itertools.count()
        for portion in portions(self.names):
            topics = [{"name": name, "num_partitions": 1, "replication_factor": 1, "configs": self._configs(next(numbers))} for name in portion]
            if error := first_error(call(client, "create_topics", 2, {"topics": topics, "timeout_ms": 1000 * WAIT_SECONDS})):
                raise Failed(f"creating the tenants' topics failed with error {error}")
        self.braid.create(ERASED_TOPIC, 1, {"segment.ms": round(1000 * self.erasure_seconds), "retention.ms": -1})
        errors = {error for error, _ in produce_to_all(client, first_partitions(self.names), new_batch(bytes(100))).values()}
        if errors := (errors | {produce(client, ERASED_TOPIC, 0, batch=new_batch(SECRET)).error}) - {0}:
            raise Failed(f"the first writes failed with the errors {sorted(errors)}")

        def has_committed(group: str) -> bool:
            call(client, "find_coordinator", 2, {"key": group})
            return not any(commit_all(client, group, first_partitions(self.groups[group]), 0).values())

        for group in self.groups:
            wait_until(functools.partial(has_committed, group), f"the offsets of {group}")

    def _commit(self, client: GroupClient) -> None:
        turn = next(self._commit_turns)
        due = list(self.groups.items())[turn % COMMIT_TURNS::COMMIT_TURNS]
        client.send(b"".join(commit_request(group, topics[turn // COMMIT_TURNS % len(topics)], {0: 1}) for group, topics in due))
        for _ in due:
            client.take("offset_commit", COMMIT_VERSION)

    def _create_and_delete(self) -> None:
        name, began = f"visitor-{next(self._churn_turns)}", time.monotonic()
        self.braid.create(name, 1)
        if error := self.braid.admin().delete(name):
            raise Failed(f"deleting the topic {name} failed with error {error}")
        self._churn_seconds.append(time.monotonic() - began)

    def _scrape(self) -> None:
        began = time.monotonic()
        _, text = http_pages.get(self.braid.broker, SUMMARY)
        seconds, page = time.monotonic() - began, http_pages.Page(text)
        self._scrapes.append({"slowest scrape, ms": 1000 * seconds, "largest scrape, MiB": len(text) / MIB,
                              "lane: longest turn, ms": 1000 * page.sum("braid_lane_longest_turn_seconds"),
                              "lane: turns above 20 ms": page.sum("braid_lane_long_turns_total")})

    def _file_with_secret(self) -> pathlib.Path:
        for path in sorted(self.braid.data.glob("shard-0/commitlog/" + "[0-9]" * 20)):
            with path.open("rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as content:
                if content.find(SECRET) >= 0:
                    return path
        raise Failed("no log file has the record that is to be erased")

    def serve(self, client: Client) -> Figures:
        """Steady traffic, which then continues while a record is erased that shares its log file with the tenants."""
        file = self._file_with_secret()
        command = [*franz_go(), self.braid.address, self.options.site_rate, "--tenants", PREFIX, len(self.names)]
        with Child(command) as producers, GroupClient(self.braid.port) as committer:
            producers.wait_until(lambda: "acknowledged" in producers.errors(), "the first write")
            with repeated([(COMMIT_SECONDS / COMMIT_TURNS, lambda: self._commit(committer)), (CHURN_SECONDS, self._create_and_delete),
                           (SCRAPE_SECONDS, self._scrape), (SAMPLE_SECONDS, self.braid.sample_memory)]):
                keep_running(producers, self.options.warm_up)
                producers.write_line("warm-up")
                keep_running(producers, self.options.tenant_seconds)
                producers.write_line(STEADY)
                progress("  erasing a record")
                began = time.monotonic()
                delete_records(client, ERASED_TOPIC, 1)
                producers.wait_until(lambda: not any(file.parent.glob(f"{file.name}*")), "the erasure", self.erasure_seconds + WAIT_SECONDS)
                erased = time.monotonic()
                producers.write_line(ERASURE)
            report = json.loads(producers.output())
        self._scrape()
        with Client(self.braid.port) as fresh:  # the erasure may outlast connections.max.idle.ms
            stored = sum(offset for _, offset in end_offsets(fresh, first_partitions(self.names)).values()) - len(self.names)
        if stored != report["records"]:
            raise Failed(f"the topics gained {stored} records, but {report['records']} were acknowledged")
        return {**{f"{phase}: write {name}, ms": value for phase in (STEADY, ERASURE) for name, value in report["latency_ms"][phase].items()},
                "erasure: time, s": erased - began, "erasure: time allowed, s": self.erasure_seconds,
                "creating and deleting a topic, p50, ms": 1000 * statistics.median(self._churn_seconds),
                **{name: max(each[name] for each in self._scrapes) for name in self._scrapes[0]},
                "peak anonymous memory, MiB": self.braid.anonymous_mib_max}

    def _cleaner_work(self) -> list[float]:
        page = http_pages.Page(http_pages.get(self.braid.broker, SUMMARY)[1])
        return [page.sum(f"braid_cleaner_{name}_total") for name in CLEANER_WORK]

    def idle(self) -> Figures:
        """Without clients and scrapes, in the first interval of the retention checks in which the cleaner deletes and copies nothing."""
        progress("  waiting for the broker to become idle")
        interval_seconds, stopped = short_retention_ms(self.options) / 1000, time.monotonic()
        time.sleep(self.options.tenant_seconds + interval_seconds)
        work = self._cleaner_work()
        while time.monotonic() - stopped < IDLE_WAIT_SECONDS:
            before, began = self.braid.cpu_seconds(), time.monotonic()
            time.sleep(interval_seconds)
            percent = 100 * (self.braid.cpu_seconds() - before) / (time.monotonic() - began)
            earlier, work = work, self._cleaner_work()
            if work == earlier:
                return {"idle: CPU, % of a core": percent, "idle: reached within, s": began - stopped}
        raise Failed(f"the cleaner still had work {IDLE_WAIT_SECONDS} s after the last write")


def short_retention_ms(options: argparse.Namespace) -> int:
    """Also the interval of the retention checks."""
    return round(float(500 * options.tenant_seconds))


def serve_tenants(braid: Deployment, options: argparse.Namespace) -> Figures:
    tenants, began = Tenants(braid, options), time.monotonic()
    with Client(braid.port) as client:
        tenants.create(client)
        progress(f"  created the topics, records and groups in {time.monotonic() - began:.0f} s")
        figures = tenants.serve(client)
    return figures | tenants.idle()


def fail_over(braid: Deployment, options: argparse.Namespace) -> Figures:
    """The time includes the expiry of the killed broker's lease, and a write with acks=all to every topic."""
    names = names_of(options.failover_tenants)
    with contextlib.ExitStack() as stack:
        clients = {node_id: stack.enter_context(Client(broker.port)) for node_id, broker in braid.brokers.items()}
        for portion in portions(names):
            create_all(clients[1], dict.fromkeys(portion, 1), len(clients))
        write_records(clients, names)
        began = time.monotonic()
        write_records(clients, names)
        healthy_seconds, victim = time.monotonic() - began, braid.admin().controller()
        del clients[victim]
        began = time.monotonic()
        braid.brokers[victim].kill()
        write_records(clients, names)
        return {"until every topic has taken a write, s": time.monotonic() - began, "the same writes without a failure, s": healthy_seconds}


@dataclasses.dataclass(frozen=True)
class Case:
    title: str  # names an option in braces
    brokers: int
    measure: Callable[[Deployment, argparse.Namespace], Figures]


CASES = {"tenants": Case("{tenants:,} tenants", 1, serve_tenants), "failover": Case("failover of {failover_tenants:,} tenants", 3, fail_over)}


def measure(run: Run, programs: dict[str, str]) -> None:
    """`programs` has the path of each column's broker. The cases run on the fastest volume."""
    options, latency = run.options, min(run.options.latencies)
    volumes = Volumes(dataclasses.replace(CLOUD, latency_ms=latency), options.volume_gib)
    settings: Settings = {**http_pages.ON, **cluster_events.SETTINGS, "log.retention.check.interval.ms": short_retention_ms(options),
                          "log.initial.task.delay.ms": 0}
    for case in (case for name, case in CASES.items() if name in options.cases):
        title = f"{case.title.format(**vars(options))} at {latency:g} ms"
        for column, program in run.rounds(title, programs):
            with run.attempt(f"{title} on {column}"), run.braid(settings, case.brokers, program, volumes=volumes) as braid:
                for row, value in case.measure(braid, options).items():
                    run.results.table(title).add(row, column, value)
