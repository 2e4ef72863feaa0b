"""Schedule topics, with the default durability. Kafka has nothing to compare with.

  lateness  from the due time until a consumer has the record, at a fixed rate with delays of 0.1 to 1.1 s
  burst     records that are all due in the same millisecond, and the end-to-end latency of another topic while they are delivered
  waiting   memory with records that are due between one hour and one day from now, and the time from a start after kill -9 to the next delivery
  failover  the same records on three brokers, and the time from kill -9 of one until its partitions deliver again (one sample)
  idle      schedule partitions that each hold a record which is due tomorrow (one sample)
"""

import argparse
import contextlib
import json
import time
from collections.abc import Iterable
from typing import Any

from bench import arguments, driver
from bench.deployment import Deployment
from bench.lab import Run
from bench.processes import WAIT_SECONDS, Child, Failed, build_file
from harness.server_process import wait_until
from harness.tagged_batches import Row, encode
from harness.transaction_calls import Session

SMOKE = "--seconds 0.2 --rate 1000 --burst 4000 --waiting 12000 --idle-partitions 20"
SOURCE, TARGET = "later", "due"  # as in bench_schedule.cc
PARTITIONS = 6
VALUE_BYTES, WAITING_VALUE_BYTES = 100, 16
HOUR_MS = 3_600_000
SLOWEST_FILL_PER_SECOND = 500_000  # a burst is due once it has been written at this rate
WARM_UP_SECONDS = 0.5
# The generator does not batch. With five requests in flight it would fall behind whenever one takes 2.5 ms, and measure its own backlog.
OTHER_LOAD = "--mode latency --in-flight 128"


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "--cases", CASES)
    arguments.add(parser, "--seconds", arguments.positive, 5, "of one measurement of lateness; the idle one takes twice as long")
    arguments.add(parser, "--rate", arguments.count, 10_000, "records per second, for lateness")
    arguments.add(parser, "--burst", arguments.count, 1_000_000, "records that are due at once")
    arguments.add(parser, "--waiting", arguments.count, 10_000_000, "records, for waiting and failover")
    arguments.add(parser, "--idle-partitions", arguments.count, 10_000, "schedule partitions, for idle")


def add(run: Run, row: str, value: float) -> None:
    run.results.table().add(row, "Braid", value)


def started(run: Run, brokers: int = 1, partitions: int = PARTITIONS) -> Deployment:
    target = run.braid(count=brokers)
    target.create(TARGET, partitions)
    target.create(SOURCE, partitions, {"schedule.target": TARGET, "retention.ms": -1})
    return target


def session_of(target: Deployment) -> contextlib.closing[Session]:
    return contextlib.closing(Session(*(broker.port for broker in target.brokers.values() if broker.running)))


def load(target: Deployment, mode: str, *numbers: int) -> Any:
    with Child([build_file("bench_schedule"), mode, target.port, PARTITIONS, *numbers]) as child:
        return json.loads(child.output(5 * WAIT_SECONDS, target.sample_memory))


def sleep_until(wall_seconds: float) -> None:
    time.sleep(max(0.0, wall_seconds - time.time()))


def one_record(due: float) -> bytes:
    return encode([Row("probe", {"deliver-at": str(int(1000 * due))})])


class Probes:
    """One record in each of some partitions, behind all that were written before. Nothing else may become due meanwhile."""

    def __init__(self, target: Deployment, partitions: Iterable[int], delay_seconds: float) -> None:
        self._target, self.due = target, time.time() + delay_seconds
        with session_of(target) as session:
            self._ends = {index: session.offset_at(TARGET, index) for index in partitions}
            for index in self._ends:
                data = [{"name": SOURCE, "partition_data": [{"index": index, "records": one_record(self.due)}]}]
                session.call((SOURCE, index), "produce", 9, acks=-1, timeout_ms=60_000, topic_data=data)

    def check_waiting(self, run: Run) -> None:
        if time.time() >= self.due:
            run.results.note("Records became due before a broker was killed, so a time after `kill -9` may be too short.")

    def await_delivery(self) -> None:
        with session_of(self._target) as session:
            wait_until(lambda: all(session.offset_at(TARGET, index) > end for index, end in self._ends.items()), "the probes", WAIT_SECONDS, 0.005)


def lateness(run: Run) -> None:
    rate = run.options.rate
    with started(run) as target:
        Probes(target, range(PARTITIONS), 0).await_delivery()
        for _ in run.rounds("lateness", {"Braid": target}):
            result = load(target, "lateness", int(rate * run.options.seconds) + 1, VALUE_BYTES, rate, 1000)
            for rank in ("p50", "p99", "max"):
                add(run, f"lateness at {rate:,} records/s, {rank}, ms", result[rank])


def deliver_burst(run: Run, target: Deployment, records: int, other_seconds: float = 0) -> tuple[float, float]:
    """Returns the seconds from the due time to the last delivery, and the p99 of another topic that is measured for `other_seconds` from then on."""
    expected = target.records(TARGET, PARTITIONS) + records
    due = round(time.time() + 1 + WARM_UP_SECONDS + records / SLOWEST_FILL_PER_SECOND, 3)
    load(target, "fill", records, VALUE_BYTES, round(1000 * due), 1)
    if time.time() > due - WARM_UP_SECONDS:
        run.results.note("A burst was not written well before its due time, so its rate may be too low.")
    sleep_until(due - WARM_UP_SECONDS)
    with driver.start(target.address, OTHER_LOAD, other_seconds, warm_up=WARM_UP_SECONDS) if other_seconds else contextlib.nullcontext() as other:
        sleep_until(due)
        wait_until(lambda: target.records(TARGET, PARTITIONS) >= expected, "the burst", WAIT_SECONDS, 0.02)
        seconds = time.time() - due
        p99 = json.loads(other.output())["end_to_end_ms"]["p99"] if other else 0
    if (count := target.records(TARGET, PARTITIONS)) != expected:
        raise Failed(f"the target has {count} records instead of {expected}")
    return seconds, p99


def burst(run: Run) -> None:
    """A first burst shows how long one takes, so that the other topic is measured for no longer than that."""
    records, table = run.options.burst, run.results.table("end-to-end p99 of another topic, ms", "without a burst")
    with started(run) as target:
        Probes(target, range(PARTITIONS), 0).await_delivery()
        seconds, _ = deliver_burst(run, target, records)
        window = max(seconds, 0.2)
        for _, has_burst in run.rounds("burst", {"during a burst": True, "without a burst": False}):
            if has_burst:
                seconds, p99 = deliver_burst(run, target, records, window)
                add(run, f"{records:,} records due at once, records/s", records / seconds)
            else:
                p99 = driver.bench(target, OTHER_LOAD, window, warm_up=WARM_UP_SECONDS)["end_to_end_ms"]["p99"]
            table.add("2,000 records/s", "during a burst" if has_burst else "without a burst", p99)


def fill_with_waiting_records(target: Deployment, records: int) -> None:
    load(target, "fill", records, WAITING_VALUE_BYTES, int(1000 * time.time()) + HOUR_MS, 23 * HOUR_MS)
    Probes(target, range(PARTITIONS), 0).await_delivery()


def waiting(run: Run) -> None:
    """Ordinary writes come first, so that the log's buffers are not counted."""
    title = f"{run.options.waiting:,} waiting records"
    with started(run) as target:
        driver.bench(target, "--no-verify", WAIT_SECONDS, "1MiB" if run.options.smoke else "256MiB")
        Probes(target, range(PARTITIONS), 0).await_delivery()
        before, target.anonymous_mib_max = target.memory_mib("RssAnon"), 0
        fill_with_waiting_records(target, run.options.waiting)
        target.sample_memory()
        add(run, f"{title}, more anonymous memory, MiB", target.memory_mib("RssAnon") - before)
        add(run, f"{title}, more anonymous memory at the peak, MiB", target.anonymous_mib_max - before)
        for _ in run.rounds("kill -9", {"Braid": target}):
            probes = Probes(target, range(PARTITIONS), 2)
            target.broker.kill()
            probes.check_waiting(run)
            sleep_until(probes.due)
            target.start()
            probes.await_delivery()
            add(run, f"{title}, from the start after `kill -9` to deliveries, s", time.time() - probes.due)


def failover(run: Run) -> None:
    with started(run, 3) as target:
        fill_with_waiting_records(target, run.options.waiting)
        victim = min(set(target.brokers) - {target.admin().controller()})
        led = [each["partition_index"] for each in target.admin().partitions(SOURCE) if each["leader_id"] == victim]
        if not led:
            raise Failed(f"broker {victim} leads no schedule partition")
        probes = Probes(target, led, 2)
        sleep_until(probes.due - 0.2)
        probes.check_waiting(run)
        began = time.time()
        target.brokers[victim].kill()
        probes.await_delivery()
        add(run, f"{run.options.waiting:,} waiting records, from `kill -9` of a leader to deliveries, s", time.time() - began)


def idle(run: Run) -> None:
    count = run.options.idle_partitions
    with started(run, partitions=count) as target, session_of(target) as session:
        tomorrow = one_record(time.time() + 86_400)
        session.call((SOURCE, 0), "produce", 9, acks=-1, timeout_ms=60_000,
                     topic_data=[{"name": SOURCE, "partition_data": [{"index": index, "records": tomorrow} for index in range(count)]}])
        Probes(target, (0, count - 1), 0).await_delivery()
        time.sleep(run.options.seconds)
        run.settle()
        meter = driver.Meter(target)
        time.sleep(2 * run.options.seconds)
        add(run, f"{count:,} idle schedule partitions, % of a core", meter.core_percent())


CASES = {"lateness": lateness, "burst": burst, "waiting": waiting, "failover": failover, "idle": idle}


def measure(run: Run) -> None:
    for case in run.options.cases:
        with run.attempt(case):
            CASES[case](run)
