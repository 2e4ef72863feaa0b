#!/usr/bin/env python3
"""./dev bench share: share groups beside Apache Kafka.

16 consumers accept a backlog of 100-byte records, 500 per request. In the durable rows both brokers fsync __share_group_state before they confirm
(flush.messages=1); in the others neither does. The idle groups each have a member that heartbeats every 5 s, and an open share session."""

import argparse
import contextlib
import json
import os
import pathlib
import re
import sys
import time

from harness.broker import PROGRAM, eventually
from harness.cluster_admin import TOPIC, Admin
from harness.schema_client import call
from harness.share_calls import heartbeat, topic_id
from harness.transaction_calls import Session
from harness.wire import Client
from throughput import ROOT, Results, Samples, Target, output_of, print_table, running

CONSUMERS = 16
HEARTBEAT_SECONDS = 5


def port_of(target: Target) -> int:
    return int(target.address.rpartition(":")[2])


def acknowledged_per_second(target: Target, partitions: int, records: int) -> float:
    os.sync()  # the other broker's dirty pages
    return float(output_of([str(pathlib.Path(PROGRAM).with_name("bench_share")), *map(str, (port_of(target), partitions, CONSUMERS, records))]))


def resident_mib(target: Target) -> float:
    return int(re.findall(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{target.pid}/status").read_text())[0]) / 1024


def idle_groups(target: Target, count: int, seconds: float) -> Samples:
    def core_percent(began: float, cpu_before: float) -> float:
        return 100 * (target.cpu_seconds() - cpu_before) / (time.monotonic() - began)

    with contextlib.closing(Session(port_of(target))) as session, Client(port_of(target)) as connection:
        session.create("idle")
        partitions = [{"topic_id": topic_id(session, "idle"), "partitions": [{"partition_index": 0}]}]
        groups, memory_before = [f"idle-{number}" for number in range(count)], resident_mib(target)
        epochs = {}
        for group in groups:
            heartbeat(session, group, "member", 0, ["idle"])
        for group in groups:
            joined = eventually(lambda name=group: (response := heartbeat(session, name, "member", 0, ["idle"]))["assignment"]["topic_partitions"] and response,
                                "an assignment")
            epochs[group] = joined["member_epoch"]
            call(connection, "share_fetch", 2, {"group_id": group, "member_id": "member", "max_records": 1, "batch_size": 1, "topics": partitions})
        began, cpu_before = time.monotonic(), target.cpu_seconds()
        for number in range(int(seconds / HEARTBEAT_SECONDS * count)):
            time.sleep(max(0.0, began + number * HEARTBEAT_SECONDS / count - time.monotonic()))
            group = groups[number % count]
            call(connection, "share_group_heartbeat", 1, {"group_id": group, "member_id": "member", "member_epoch": epochs[group]})
        samples = {f"{count:,} idle groups with a member each, % of a core": core_percent(began, cpu_before),
                   "growth of resident memory, MiB": resident_mib(target) - memory_before}
        for group in groups:
            heartbeat(session, group, "member", -1)
    time.sleep(1)
    began, cpu_before = time.monotonic(), target.cpu_seconds()
    time.sleep(seconds)
    return samples | {"the same without members, % of a core": core_percent(began, cpu_before)}


def measure(options: argparse.Namespace) -> Results:
    results: Results = {}
    with running("Braid", options) as ours, running("Kafka", options) as theirs:
        targets = {"Braid": ours, "Kafka": theirs}
        print("warming up", file=sys.stderr)
        for target in (ours, theirs, theirs, theirs):
            acknowledged_per_second(target, 16, options.records)
        for durability, flush_messages in (("no fsync", None), ("durable", 1)):
            for target in targets.values():
                if error := Admin(port_of(target)).configure(TOPIC, "__share_group_state", {"flush.messages": flush_messages}):
                    raise SystemExit(f"cannot set flush.messages: error {error}")
            for partitions in (1, 128):
                row = f"{durability}, partitions: {partitions}, acknowledged records/s"
                for number in range(options.rounds):
                    print(f"{row}: round {number + 1} of {options.rounds}", file=sys.stderr)
                    for name, target in targets.items():
                        results.setdefault(row, {}).setdefault(name, []).append(acknowledged_per_second(target, partitions, options.records))
    for name in targets:  # new processes, whose memory the backlogs have not touched
        print(f"idle groups on {name}", file=sys.stderr)
        with running(name, options) as target:
            for row, value in idle_groups(target, options.groups, options.seconds).items():
                results.setdefault(row, {})[name] = [value]
    return results


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--records", type=int, default=4_000_000, help="the backlog of one measurement")
    parser.add_argument("--groups", type=int, default=1000, help="the number of idle groups")
    parser.add_argument("--seconds", type=float, default=20, help="how long they are measured")
    parser.add_argument("--override", action="append", default=[], metavar="KEY=VALUE", help="a setting of Braid")
    parser.add_argument("--data", default=ROOT / "build", help="a directory on the disk to measure")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    parser.set_defaults(mib=0)
    options = parser.parse_args()
    if min(options.rounds, options.records, options.groups, options.seconds) <= 0 or any("=" not in each for each in options.override):
        parser.error("numbers must be positive, and --override takes KEY=VALUE")
    results = measure(options)
    if options.format == "json":
        print(json.dumps(results))
    else:
        print_table(results, ("Braid",))


if __name__ == "__main__":
    main()
