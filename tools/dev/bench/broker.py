"""One broker's costs. The three kinds of write are compared with a bare program that only checks, stores and acknowledges batches.

  start            from the start in a new directory to the first durable record, and from `braid serve --dev` to the first record
  partitions       creation, memory, idle long polls and restarts with 10,000 partitions
  durable          single fsynced 1 KiB records from 64 connections
  unsynced         acks=1 without fsync on one connection
  read             new records with 1 and 5 consumers, afterwards and behind the producer
  rebalance        a classic group of 500 members and 1,000 partitions
  commits          20,000 durable offset commits per second from 1,000 groups, and the size of their log
  durable-batches  fsynced 16 KiB batches in 128 partitions
"""

import argparse
import contextlib
import json
import pathlib
import resource
import statistics
import struct
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

from bench import arguments, driver
from bench.deployment import Deployment, Settings
from bench.lab import NO_FSYNC, Run
from bench.processes import MIB, WAIT_SECONDS, Child, Failed, build_file, cpu_seconds, die_with_parent, open_descriptors, output_of
from bench.results import Label
from harness.broker import PROGRAM, BraidProcess
from harness.cluster_admin import Admin
from harness.group_calls import GroupClient
from harness.server_process import HOST, reserve_port, wait_until
from harness.transaction_calls import GROUP, Refused, Session, parse_batches
from harness.wire import Client, frame, header, text

SMOKE = ""
BARE = "bare program"
FETCH = 1
OFFSET_OUT_OF_RANGE = 1
OFFSETS_TOPIC = "__consumer_offsets"
COMMIT_PARTITIONS = 10  # as in bench_groups.cc


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "measures", MEASURES)
    parser.add_argument("--full", action="store_true", help="five times the data and the time")
    parser.add_argument("--program", default="", help="another build of braid to measure")
    arguments.add(parser, "--partitions", arguments.counts, "1,16,128,1024", "for durable")


def scaled(run: Run, size: float) -> float:
    return size / 50 if run.options.smoke else size * 5 if run.options.full else size


def started(run: Run, settings: Settings | None = None) -> Deployment:
    return run.braid(settings, program=run.options.program)


def record(run: Run, row: str, value: float, label: Label) -> None:
    run.results.add(row, "Braid", value, label)


def milliseconds_since(began: float) -> float:
    return 1000 * (time.monotonic() - began)


def await_durable_record(target: Deployment) -> None:
    wait_until(lambda: target.admin().produce("t"), "a durable record", WAIT_SECONDS, 0.001)


@contextlib.contextmanager
def development_broker(folder: pathlib.Path, program: str) -> Iterator[None]:
    """`braid serve --dev`, with its temporary data below `folder`. It yields once the broker has acknowledged a record in a new topic."""
    port = reserve_port()
    with tempfile.TemporaryDirectory(dir=folder) as temporary:
        settings = {"listeners": f"PLAINTEXT://{HOST}:{port}", "http.listener": ""}
        broker = BraidProcess(pathlib.Path(temporary, "dev"), settings, ("--dev",), preexec_fn=die_with_parent)
        broker.program = program
        broker.environment["TMPDIR"] = temporary
        broker.POLL_SECONDS = 0.001  # its start is measured
        with contextlib.closing(broker):
            broker.start()
            admin = Admin(port)
            if error := admin.create("t", 1, 1):
                raise Failed(f"creating the topic t failed with error {error}")
            wait_until(lambda: admin.produce("t"), "a record", WAIT_SECONDS, 0.001)
            yield


def start(run: Run) -> None:
    for number in range(1 + run.options.rounds):  # the first one loads the client's schemas
        began = time.monotonic()
        with started(run) as target:
            target.create("t", 1)
            await_durable_record(target)
            if number:
                milliseconds = milliseconds_since(began)
                record(run, "start to the first durable record, new directory, ms", milliseconds,
                       Label("start to first durable record", "new directory", "ms", "<= 50", {"CPU ms": 1000 * target.cpu_seconds()}))
                record(run, "resident memory then, MiB", target.memory_mib(),
                       Label("memory when empty", "after the first record", "MiB RSS", "<= 16", {"files": open_descriptors(target.pids[0])}))
    for _ in range(run.options.rounds):
        began = time.monotonic()
        with development_broker(run.lab.folder, run.options.program or PROGRAM):
            record(run, "`braid serve --dev` to the first record, ms", milliseconds_since(began), Label("start to first record", "--dev", "ms", "<= 100"))


def long_polls(run: Run, target: Deployment, partitions: int) -> None:
    """The % of a core that 100 consumers cost, each with a fetch session for all partitions of an empty topic."""
    def fetch(session: bytes, epoch: int, topics: bytes) -> bytes:
        return bytes(frame(header(FETCH, 7) + struct.pack(">iiiib4si", -1, wait_ms, 1, 50 * MIB, 0, session, epoch) + topics + struct.pack(">i", 0)))

    def exchange(requests: list[bytes]) -> list[bytes]:
        """Returns the session ids."""
        for client, request in zip(clients, requests, strict=True):
            client.send(request)
        responses = [client.receive_frame() for client in clients]
        if any(response[8:10] != b"\0\0" or response[10:14] == bytes(4) for response in responses):
            raise Failed("a consumer has no fetch session")
        return [response[10:14] for response in responses]

    wait_ms, polls = 10 if run.options.smoke else 500, 1 + int(scaled(run, 8))
    wanted = b"".join(struct.pack(">iqqi", index, 0, -1, MIB) for index in range(partitions))
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(target.port)) for _ in range(100)]
        sessions = exchange([fetch(bytes(4), 0, struct.pack(">i", 1) + text("t") + struct.pack(">i", partitions) + wanted)] * len(clients))
        usage, meter = driver.Usage(target), driver.Meter(target)
        for epoch in range(1, 1 + polls):
            exchange([fetch(session, epoch, struct.pack(">i", 0)) for session in sessions])
        record(run, f"100 idle long polls on {partitions:,} partitions, % of a core", meter.core_percent(),
               Label("100 long polls of all, idle", f"P = {partitions}", "% of a core", "<= 0.5", usage.stop().costs(polls * len(clients))))


def partitions(run: Run) -> None:
    count = 100 if run.options.smoke else 10_000
    with started(run) as target:
        target.create("first", 1)
        for number in range(run.options.rounds):
            began = time.monotonic()
            target.create(f"t{number}", 1024)
            record(run, "creating a topic of 1,024 partitions, ms", milliseconds_since(began), Label("create a topic", "of 1024 partitions", "ms", "<= 200"))
        before = target.memory_mib()
        target.create("t", count)
        record(run, "memory per idle partition, bytes", (target.memory_mib() - before) * MIB / count,
               Label("memory of an idle partition", f"of {count}", "bytes", "<= 512"))
        long_polls(run, target, count)
        ends: dict[str, tuple[Callable[[], object], str, str]] = {"SIGTERM": (target.broker.stop, "stopped", "<= 100"),
                                                                  "kill -9": (target.broker.kill, "killed", "<= 1000")}
        for name, (end, how, goal) in run.rounds("restart", ends):
            end()
            began = time.monotonic()
            target.start()
            await_durable_record(target)
            record(run, f"start to the first durable record, {count:,} partitions, after {name}, ms", milliseconds_since(began),
                   Label("start to first durable record", f"P = {count}, {how} before", "ms", goal))


@contextlib.contextmanager
def bare_program(run: Run) -> Iterator[tuple[Deployment, list[int]]]:
    """It serves only Produce. A broker advertises the bare program's port as its own, and answers the other requests for it."""
    port = reserve_port()
    with (run.braid({"advertised.listeners": f"PLAINTEXT://{HOST}:{port}"}) as broker,
          Child([build_file("bench_floor"), broker.folder, port, broker.port]) as bare):
        bare.wait_until(lambda: "listening" in bare.errors(), "it was listening")
        yield broker, [bare.process.pid]


def total(transfers: list[Any], field: str) -> int:
    return sum(transfer[field] for transfer in transfers)


def beside_bare_program(run: Run, workloads: dict[str, tuple[str, Label]], mib: float, field: str = "mib_per_second") -> list[list[float]]:
    """`workloads` has the options of `braid bench` and the label by row. Returns Braid's samples of each row."""
    size, rates = str(int(scaled(run, mib) * MIB)), []
    with bare_program(run) as bare:
        for row, (workload, label) in workloads.items():
            with started(run) as broker:
                for target in (broker, bare[0]):  # allocates the buffers
                    driver.bench(target, f"--no-verify {workload}", WAIT_SECONDS, size)
                usage, ours, cpu_row = driver.Usage(broker), [], f"{row}, CPU µs per request"
                for name, (target, pids) in run.rounds(row, {"Braid": (broker, broker.pids), BARE: bare}, 2 * run.options.rounds):
                    if "async" in workload:
                        run.touch_memory(int(size) // MIB)
                    before = cpu_seconds(pids)
                    produced = driver.bench(target, f"--no-verify {workload}", WAIT_SECONDS, size)["produced"]
                    run.results.add(f"{row}, {label.unit}", name, produced[field], label, baseline=BARE)
                    run.results.table(baseline=BARE).add(cpu_row, name, 1e6 * (cpu_seconds(pids) - before) / produced["requests"])
                    if target is broker:
                        ours.append(produced)
                label.costs = {**usage.stop().costs(total(ours, "requests"), total(ours, "bytes")),
                               **{f"ms {rank}": statistics.median(each["latency_ms"][rank] for each in ours) for rank in ("p50", "p99")},
                               "floor's CPU us a request": statistics.median(run.results.samples()[cpu_row][BARE])}
                rates.append([each[field] for each in ours])
    return rates


def record_flatness(run: Run, title: str, rates: list[list[float]], name: str, unit: str) -> None:
    """Compares the slowest of several partition counts with the fastest."""
    label = Label(name, "slowest beside fastest P", unit, ">= 0.8")
    for column, choose in (("Braid", min), ("fastest count", max)):
        for rate in choose(rates, key=statistics.median):
            run.results.add(f"{title}, slowest partition count, {unit}", column, rate, label, baseline="fastest count")


def durable(run: Run) -> None:
    title, name = "durable single records", "durable, 1 KiB, 64 clients"
    workloads = {f"{title}, partitions: {count}": (f"--partitions {count} {driver.SINGLE_RECORDS}", Label(name, f"P = {count}", "acks/s", ">= 0.7"))
                 for count in run.options.partitions}
    rates = beside_bare_program(run, workloads, 21, "records_per_second")
    if len(rates) > 1:
        record_flatness(run, title, rates, name, "acks/s")
        for rate in min(rates, key=statistics.median):
            record(run, f"{title}, at worst, acks/s", rate, Label(name, "slowest P", "acks/s", ">= 40000"))


def durable_batches(run: Run) -> None:
    label = Label("durable 16 KiB batches", "partitions: 128", "MiB/s")
    beside_bare_program(run, {"durable 16 KiB batches, partitions: 128": ("--partitions 128", label)}, 128)


def unsynced(run: Run) -> None:
    shape, name = "--topic-config flush.mode=async --acks 1 --connections 1", "acks=1, async, 16 KiB batches"
    workloads = {f"no fsync, partitions: {count}, requests in flight: {in_flight}":
                 (f"{shape} --partitions {count} --in-flight {in_flight} --batches-per-request {batches}",
                  Label(name, f"P = {count}, {in_flight} x {batches} in flight", "MiB/s", ">= 0.7"))
                 for count, in_flight, batches in ((1, 5, 1), (1, 64, 1), (16, 4, 16), (128, 4, 16), (1024, 4, 16))}
    rates = beside_bare_program(run, workloads, 128)
    record_flatness(run, "no fsync", rates[1:], name, "MiB/s")  # the others have 64 batches in flight
    record(run, "no fsync, peak resident memory, MiB", max(label.costs["MiB RSS at most"] for _, label in workloads.values()),
           Label("memory under this load", "greatest of these", "MiB RSS", "<= 150"))


def read_from_memory(run: Run, target: Deployment, mib: int, consumers: int) -> tuple[list[float], dict[str, float]]:
    """The rates and the costs, which leave out the writes."""
    with driver.Backlog(target, mib, f"--consumers {consumers}") as backlog:
        run.settle()
        usage = driver.Usage(target)
        for name, _ in run.rounds("read", {"Braid": target}):
            run.read_backlog(name, backlog)
        usage.stop()
        reads = backlog.finish()
    return [each.mib_per_second for each in reads], usage.costs(sum(each.requests for each in reads), sum(each.bytes for each in reads))


def read_behind_a_producer(run: Run, target: Deployment, mib: int, consumers: int) -> tuple[list[float], dict[str, float]]:
    """The rates and the costs, which include the writes."""
    usage = driver.Usage(target)
    reports = [driver.bench(target, f"--mode tail --acks 1 --consumers {consumers}", WAIT_SECONDS, f"{mib}MiB") for _ in run.rounds("read", {"Braid": target})]
    produced, consumed = ([report[part] for report in reports] for part in ("produced", "consumed"))
    return [each["mib_per_second"] for each in consumed], usage.stop().costs(total(produced + consumed, "requests"), total(consumed, "bytes"))


def read(run: Run) -> None:
    for title, name, workload in (("read from memory", "read what is in memory", read_from_memory),
                                  ("read behind a producer", "read behind a producer", read_behind_a_producer)):
        for count, at in ((1, "1 consumer"), (5, "5 consumers")):
            with started(run, NO_FSYNC) as target:
                rates, costs = workload(run, target, int(scaled(run, 256)), count)
            row = f"{title}, consumers: {count}, MiB/s"
            for rate in rates:
                record(run, row, rate, Label(name, at, "MiB/s", costs=costs))
            for index, reason in run.marks.items():
                run.results.table().mark(row, index, reason)


def rebalance(run: Run) -> None:
    """The time includes the members' own, since one thread plays all of them. Each has new user data every time, which starts the rebalance."""
    def join(member_id: str, client: GroupClient, number: int) -> None:
        client.send_join("g", member_id, 45_000, 60_000, protocol_type="consumer", metadata=one_topic + frame(b"%d" % number))

    def seconds_of(number: int) -> float:
        for member_id, client in members.items():
            join(member_id, client, number)
        began = time.monotonic()
        for joined in sorted((client.take_join() for client in members.values()), key=lambda each: not each.members):  # the leader first
            members[joined.member_id].sync("g", joined.generation, joined.member_id, dict(zip(joined.members, assignments, strict=False)))
        return time.monotonic() - began

    count, one_topic = 10 if run.options.smoke else 500, struct.pack(">hi", 0, 1) + text("t")  # version 0 of the consumer protocol
    assignments = [one_topic + struct.pack(">3i", 2, index, count + index) + frame(b"") for index in range(count)]
    with started(run) as target, contextlib.ExitStack() as stack:
        target.create("t", 2 * count)
        stack.enter_context(contextlib.closing(Session(target.port))).committed("g", "t")  # waits for the coordinator
        members = {}
        for _ in range(count):
            client = stack.enter_context(GroupClient(target.port))
            join("", client, 0)
            members[client.take_join().member_id] = client
            if len(members) == 1:  # a group's first rebalance ends on a timer, but later ones wait for every member id that was handed out
                seconds_of(0)
        seconds_of(1)
        usage = driver.Usage(target)
        times = [seconds_of(2 + number) for number in range(3 * run.options.rounds)]
        label = Label("rebalance", f"{count} members, {2 * count} parts.", "s from the last join", "<= 2", usage.stop().costs(len(times) * count))
    for seconds in times:
        record(run, f"rebalance of {count} members, from the last join, s", seconds, label)


def offsets_partition_bytes(session: Session, index: int) -> tuple[int, int]:
    """The size of the batches, and that of the keys and values of the latest record of each key."""
    offset, stored, live = session.offset_at(OFFSETS_TOPIC, index, -2), 0, dict[str, int]()

    def has_read_all() -> bool:
        nonlocal offset, stored
        wanted = {"topic": OFFSETS_TOPIC, "partitions": [{"partition": index, "fetch_offset": offset, "partition_max_bytes": 16 * MIB}]}
        try:
            found = session.call((OFFSETS_TOPIC, index), "fetch", 10, topics=[wanted])["responses"][0]["partitions"][0]
        except Refused as refusal:
            if refusal.code != OFFSET_OUT_OF_RANGE:
                raise
            offset, stored = session.offset_at(OFFSETS_TOPIC, index, -2), 0  # the broker has trimmed the log meanwhile
            return False
        stored += len(found["records"])
        for batch in parse_batches(found["records"]):
            live.update((key, 0 if value is None else len(key) + len(value)) for _, key, value in batch.records)
            offset = batch.end
        return bool(offset >= found["high_watermark"])

    wait_until(has_read_all, f"the end of {OFFSETS_TOPIC}-{index}", WAIT_SECONDS, 0.001)
    return stored, sum(live.values())


def ended_children_cpu_seconds() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def commits(run: Run) -> None:
    groups, rate = (10, 200) if run.options.smoke else (1000, 20_000)
    title, at = f"{rate:,} commits per second from {groups:,} groups", f"{groups} groups"
    without_history = {"log.cleaner.delete.retention.ms": "0"}  # its size is bounded separately
    with started(run, without_history) as target, contextlib.closing(Session(target.port)) as session:
        target.create("t", COMMIT_PARTITIONS)
        topics = [{"name": "t", "partitions": [{"partition_index": index} for index in range(COMMIT_PARTITIONS)]}]
        for number in range(groups):  # waits for each coordinator
            session.call((GROUP, f"group-{number}"), "offset_commit", 9, group_id=f"group-{number}", topics=topics)
        usage, label, reports, generator_seconds = driver.Usage(target), Label(f"commits, {rate}/s, sync", at, "ms p99", "<= 20"), [], 0.0
        for _ in run.rounds("commits", {"Braid": target}):
            before = ended_children_cpu_seconds()
            reports.append(json.loads(output_of([build_file("bench_groups"), "commit", target.port, int(1000 * scaled(run, 4)), groups, rate])))
            generator_seconds += ended_children_cpu_seconds() - before
            run.results.table().add(f"{title}, p50, ms", "Braid", reports[-1]["p50"])
            record(run, f"{title}, p99, ms", reports[-1]["p99"], label)
        label.costs = {**usage.stop().costs(total(reports, "commits")), "ms p50": statistics.median(report["p50"] for report in reports),
                       "CPU us of the generator": 1e6 * generator_seconds / total(reports, "commits")}
        sizes = [offsets_partition_bytes(session, index) for index in range(len(target.admin().partitions(OFFSETS_TOPIC)))]
    stored, live = map(sum, zip(*sizes, strict=True))
    record(run, f"size of {OFFSETS_TOPIC} then, times that of its live records", stored / live,
           Label("log of commits / alive", at, "times", "<= 2", {"KiB of batches": stored / 1024, "KiB alive": live / 1024}))


MEASURES = {"start": start, "partitions": partitions, "durable": durable, "unsynced": unsynced, "read": read, "rebalance": rebalance, "commits": commits,
            "durable-batches": durable_batches}


def measure(run: Run) -> None:
    for name in run.options.measures:
        with run.attempt(name):
            MEASURES[name](run)
