"""Share groups beside Apache Kafka.

  backlog  16 consumers accept a backlog of 100-byte records, 500 per request. In the durable rows both brokers fsync __share_group_state before they
           confirm (flush.messages=1); in the others neither does. The first tenth of the backlog is not timed.
  idle     groups that each have a member, which heartbeats every 5 s and has an open share session
"""

import argparse
import contextlib
import json
import time

from bench import arguments, driver
from bench.deployment import Deployment
from bench.lab import NO_FSYNC, Run
from bench.processes import Failed, build_file, output_of
from harness.cluster_admin import TOPIC
from harness.schema_client import call
from harness.server_process import wait_until
from harness.share_calls import heartbeat, topic_id
from harness.transaction_calls import Session
from harness.wire import Client

SMOKE = "--records 50000 --groups 3 --seconds 0.2"
CONSUMERS = 16
BACKLOG_SECONDS_MAX = 2  # a slower broker does not get through all records
HEARTBEAT_SECONDS = 5


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "--cases", CASES)
    arguments.add(parser, "--records", arguments.count, 4_000_000, f"the backlog of one measurement, which ends after {BACKLOG_SECONDS_MAX} s at the latest")
    arguments.add(parser, "--groups", arguments.count, 1000, "the number of idle groups")
    arguments.add(parser, "--seconds", arguments.positive, 20, "how long they are measured")


def acknowledged_per_second(target: Deployment, partitions: int, records: int) -> float:
    command = [build_file("bench_groups"), "share", target.port, 1000 * BACKLOG_SECONDS_MAX, partitions, CONSUMERS, records]
    return float(json.loads(output_of(command, driver.seconds_for(records / 10_000)))["records_per_second"])


def backlog(run: Run) -> None:
    records = run.options.records
    with run.braid(NO_FSYNC) as ours:
        targets = {"Braid": ours, **run.kafka()}
        for target in targets.values():  # creates the state topic
            acknowledged_per_second(target, 16, records // 4 + 1)
        if theirs := targets.get("Kafka"):
            run.warm_up_with(theirs, "share consumers", lambda: acknowledged_per_second(theirs, 16, records // 4 + 1))
        for durability, flush_messages in (("durable", 1), ("no fsync", None)):
            for target in targets.values():
                if error := target.admin().configure(TOPIC, "__share_group_state", {"flush.messages": flush_messages}):
                    raise Failed(f"setting flush.messages failed with error {error}")
            for partitions in (1, 128):
                row = f"{durability}, partitions: {partitions}"
                for name, target in run.rounds(row, targets):
                    run.results.table("acknowledged records/s").add(row, name, acknowledged_per_second(target, partitions, records))


def join(session: Session, connection: Client, groups: list[str]) -> dict[str, int]:
    """Returns the member epochs."""
    def is_assigned() -> bool:
        response = heartbeat(session, group, "member", 0, ["idle"])
        epochs[group] = response["member_epoch"]
        return bool(response["assignment"]["topic_partitions"])

    epochs: dict[str, int] = {}
    session.create("idle")
    partitions = [{"topic_id": topic_id(session, "idle"), "partitions": [{"partition_index": 0}]}]
    for group in groups:
        heartbeat(session, group, "member", 0, ["idle"])
    for group in groups:
        wait_until(is_assigned, "an assignment")
        call(connection, "share_fetch", 2, {"group_id": group, "member_id": "member", "max_records": 1, "batch_size": 1, "topics": partitions})
    return epochs


def idle(run: Run) -> None:
    groups, seconds, table = [f"idle-{number}" for number in range(run.options.groups)], run.options.seconds, run.results.table()
    for name, target in run.rounds("idle groups", {"Braid": run.braid(NO_FSYNC), **run.kafka()}, 1):
        with contextlib.closing(Session(target.port)) as session, Client(target.port) as connection:
            memory_before = target.memory_mib()
            epochs = join(session, connection, groups)
            meter = driver.Meter(target)
            for number in range(int(seconds / HEARTBEAT_SECONDS * len(groups)) + 1):
                time.sleep(max(0.0, number * HEARTBEAT_SECONDS / len(groups) - meter.seconds()))
                group = groups[number % len(groups)]
                epochs[group] = heartbeat(session, group, "member", epochs[group])["member_epoch"]
            table.add(f"{len(groups):,} idle groups with a member each, % of a core", name, meter.core_percent())
            if name == "Braid":  # the heap of a warm JVM has grown already
                table.add("growth of resident memory, MiB", name, target.memory_mib() - memory_before)
            for group in groups:
                heartbeat(session, group, "member", -1)
        run.settle()
        meter = driver.Meter(target)
        time.sleep(seconds)
        table.add("the same without members, % of a core", name, meter.core_percent())


CASES = {"backlog": backlog, "idle": idle}


def measure(run: Run) -> None:
    for case in run.options.cases:
        CASES[case](run)
