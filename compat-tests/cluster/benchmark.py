"""Measures three Braid brokers on etcd, then three Apache Kafka nodes, on the loopback interface with replication factor 3.

  throughput  `braid bench` with acks=all and min.insync.replicas=2, with and without an fsync before each acknowledgement, and with single records
  paused      p99 of durable writes to one partition, with healthy followers and with one of them under SIGSTOP
  rolling     records that an idempotent kcat fails to deliver while each broker restarts in turn
  idle        CPU and resident memory of the busiest broker, with the largest of --failover-partitions
  failover    time from kill -9 of a broker that is not the controller until a sample of its partitions accepts writes again

The first two are repeated in the same cluster, and reported as the median and the range.
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from compared_clusters import ComparedCluster, braid_cluster, kafka_cluster
from harness.broker import PROGRAM
from harness.cluster_admin import Admin
from harness.server_process import wait_until

Row = tuple[str, float]
MEASURES = ("throughput", "paused", "rolling", "idle", "failover")
SYSTEMS = {"braid": braid_cluster, "kafka": kafka_cluster}
SINGLE_RECORDS = ("--batch-bytes=1024", "--batches-per-request=1", "--connections=64", "--in-flight=1")
PROBED_PARTITIONS = 32  # few enough that probing them does not load the brokers


def bench(cluster: ComparedCluster, seconds: int, *arguments: str) -> Any:
    """The `produced` part of the report of `braid bench`."""
    command = [PROGRAM, "bench", f"--bootstrap-server=127.0.0.1:{cluster.ports[cluster.controller()]}", "--replication-factor=3", "--acks=all",
               "--topic-config=min.insync.replicas=2", f"--seconds={seconds}", "--timeout=300", "--format=json", *arguments]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise RuntimeError(f"braid bench failed: {result.stderr[-500:]}")
    return json.loads(result.stdout)["produced"]


def warm_up_jvms(cluster: ComparedCluster, seconds: int) -> None:
    """Small requests reach the JIT compiler's thresholds soonest."""
    print(f"kafka: warming up for {seconds} s", file=sys.stderr)
    if seconds > 0:
        bench(cluster, seconds, "--warm-up=0", "--no-verify", "--batch-bytes=2048", "--batches-per-request=2", "--connections=2")


def throughput(cluster: ComparedCluster, options: argparse.Namespace) -> Iterator[Row]:
    def run(partitions: int, config: str, *shape: str) -> Any:
        return bench(cluster, options.seconds, f"--partitions={partitions}", f"--topic-config={config}", f"--warm-up={options.warm_up}",
                     f"--bytes={options.bytes}", *shape)

    for partitions in options.partitions:
        for label, config in (("no fsync (Kafka's default)", cluster.buffered_topic), ("durable", cluster.durable_topic)):
            result = run(partitions, config, f"--batch-bytes={options.batch_bytes}")
            yield f"acks=all, {label}, {partitions:,} partitions: MiB/s", result["mib_per_second"]
        result = run(partitions, cluster.durable_topic, *SINGLE_RECORDS)
        yield f"acks=all, durable single records, {partitions:,} partitions: records/s", result["records_per_second"]


def pause_a_follower(cluster: ComparedCluster, run: Callable[[], float], seconds: int) -> float:
    """The pause begins after the first write of `run`. It spares the controller, which the benchmark talks to."""
    controller = cluster.controller()
    admin = cluster.admin(controller)

    def written() -> list[int]:
        topics = [topic for topic in admin.metadata(None)["topics"] if topic["name"].startswith("braid-bench-")]
        return [partition["leader_id"] for topic in topics for partition in topic["partitions"]
                if admin.stored(topic["name"]).get(0, {}).get("partition_size")]

    wait_until(lambda: not written(), "the previous topic to be deleted")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        result = pool.submit(run)
        wait_until(lambda: result.done() or written(), "the first write")
        follower = cluster.brokers[min(set(cluster.brokers) - {controller, *written()})]
        follower.pause()
        concurrent.futures.wait([result], seconds + 60)
        follower.resume()
    wait_until(lambda: len(admin.metadata()["brokers"]) == 3, "the follower to return")
    return result.result()


def paused(cluster: ComparedCluster, options: argparse.Namespace) -> Iterator[Row]:
    for mode, configs in cluster.modes.items():
        def p99(warm_up: int = 0, configs: list[str] = configs) -> float:
            arguments = [f"--warm-up={warm_up}", *(f"--topic-config={config}" for config in (cluster.durable_topic, *configs))]
            return float(bench(cluster, options.seconds, "--mode=latency", "--partitions=1", f"--rate={options.rate}", *arguments)["latency_ms"]["p99"])
        yield f"{mode}, healthy: p99 ms", p99(options.warm_up)
        # A warm-up would wait until the paused follower has left the ISR, and so hide the stall.
        yield f"{mode}, one follower paused: p99 ms", pause_a_follower(cluster, p99, options.seconds)


def rolling(cluster: ComparedCluster, _options: argparse.Namespace) -> Iterator[Row]:
    def restart_each() -> None:
        for broker in cluster.brokers.values():
            time.sleep(1)
            broker.stop()
            broker.start()
            cluster.await_in_sync("rolling", 12)

    cluster.create("rolling", 12)
    kcat = ["kcat", "-q", "-b", ",".join(f"127.0.0.1:{port}" for port in cluster.ports.values()), "-t", "rolling"]
    sent = 0
    with (concurrent.futures.ThreadPoolExecutor() as pool,
          subprocess.Popen([*kcat, "-P", "-E", "-K:", "-X", "enable.idempotence=true", "-X", "message.timeout.ms=30000"],
                           stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as producer):
        restarts = pool.submit(restart_each)
        while not restarts.done():
            print(f"{sent}:{'x' * 1024}", file=producer.stdin, flush=True)
            sent += 1
            time.sleep(0.002)
        restarts.result()
    keys = subprocess.run([*kcat, "-C", "-e", "-f", "%k\n"], capture_output=True, text=True, check=True, timeout=120).stdout.split()
    yield "rolling restart: records sent", sent
    yield "rolling restart: records missing", sent - len(set(keys))
    yield "rolling restart: records duplicated", len(keys) - len(set(keys))
    yield "rolling restart: exit code of the producer", producer.returncode


def cpu_seconds_and_mib(pid: int) -> tuple[float, float]:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"), int(fields[21]) * os.sysconf("SC_PAGE_SIZE") / 2**20


def idle(cluster: ComparedCluster, options: argparse.Namespace) -> Iterator[Row]:
    partitions = max(options.failover_partitions)
    cluster.create(f"wide-{partitions}", partitions)
    time.sleep(options.seconds)
    servers = {"broker": list(cluster.brokers.values()), "etcd": cluster.services}
    before = {server.process.pid: cpu_seconds_and_mib(server.process.pid)[0] for group in servers.values() for server in group if server.process}
    time.sleep(options.seconds)
    for name, group in servers.items():
        if after := {server.process.pid: cpu_seconds_and_mib(server.process.pid) for server in group if server.process}:
            yield f"idle {name}, {partitions:,} partitions: % of a core", max(cpu - before[pid] for pid, (cpu, _) in after.items()) / options.seconds * 100
            yield f"idle {name}, {partitions:,} partitions: MiB", max(mib for _, mib in after.values())


def write_to_each(survivors: list[Admin], topic: str, indexes: list[int]) -> None:
    """Tries every survivor, because polling a large Metadata response would take longer than the failover."""
    pending = set(indexes)

    def attempt() -> bool:
        for admin in survivors:
            if pending:
                pending.difference_update(admin.produce(topic, pending))
        return not pending
    wait_until(attempt, f"{topic} to accept writes")


def failover(cluster: ComparedCluster, partitions: int) -> Iterator[Row]:
    topic = f"wide-{partitions}"
    cluster.create(topic, partitions)
    victim = min(set(cluster.brokers) - {cluster.controller()})
    survivors = [cluster.admin(node_id) for node_id in cluster.brokers if node_id != victim]
    led = [partition["partition_index"] for partition in survivors[0].partitions(topic) if partition["leader_id"] == victim]
    if not led:
        raise RuntimeError(f"broker {victim} leads no partition of {topic}")
    sample = led[::-max(1, len(led) // PROBED_PARTITIONS)]
    write_to_each([cluster.admin(victim)], topic, led)
    begin = time.monotonic()
    cluster.brokers[victim].kill()
    write_to_each(survivors, topic, sample)
    seconds = time.monotonic() - begin
    write_to_each(survivors, topic, led)
    yield f"writes resume after kill -9, {partitions:,} partitions: s", seconds


def measure(system: str, options: argparse.Namespace) -> Iterator[Row]:
    """Each failover ends a cluster. The idle measurement gets one that has carried no load."""
    with contextlib.ExitStack() as stack:
        def fresh_cluster() -> ComparedCluster:
            stack.close()
            print(f"{system}: starting a cluster", file=sys.stderr)
            return stack.enter_context(SYSTEMS[system](options.data))

        cluster = None
        if system == "kafka" and "throughput" in options.measures:
            cluster = fresh_cluster()
            warm_up_jvms(cluster, options.jvm_warm_up)
        for step in (throughput, paused, rolling):
            if step.__name__ in options.measures:
                cluster = cluster or fresh_cluster()
                for _ in range(1 if step is rolling else options.rounds):
                    yield from step(cluster, options)
        for partitions in sorted(options.failover_partitions):
            if "idle" in options.measures and partitions == max(options.failover_partitions):
                cluster = fresh_cluster()
                yield from idle(cluster, options)
            if "failover" in options.measures:
                yield from failover(cluster or fresh_cluster(), partitions)
                cluster = None


def counts(text: str) -> list[int]:
    return [int(word) for word in text.split(",")]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench cluster", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("measures", nargs="*", default=MEASURES, metavar="MEASURE", help="default: all")
    parser.add_argument("--only", choices=SYSTEMS, help="measure one system")
    for flag, kind, default, text in (("--partitions", counts, "128,1024", "for throughput"),
                                      ("--failover-partitions", counts, "100,10000", "for failover and idle"),
                                      ("--seconds", int, "10", "of each measurement"),
                                      ("--rounds", int, "3", "for throughput and paused"),
                                      ("--warm-up", int, "5", "seconds before each measurement of healthy brokers under load"),
                                      ("--jvm-warm-up", int, "120", "seconds of load on Kafka before the first throughput round"),
                                      ("--bytes", str, "1024MiB", "limit of a throughput measurement"),
                                      ("--batch-bytes", str, "16384", "for throughput"),
                                      ("--rate", int, "200", "records per second for paused"),
                                      ("--data", str, "build/bench", "folder for temporary data")):
        parser.add_argument(flag, type=kind, default=default, help=f"{text} (default: {default})")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if not set(options.measures) <= set(MEASURES):
        parser.error(f"the measures are {', '.join(MEASURES)}")
    if min(options.seconds, options.rounds) < 1 or min(options.failover_partitions) < 3:
        parser.error("--seconds and --rounds must be at least 1, and --failover-partitions at least 3")
    return options


def cell(row: dict[str, float], system: str) -> str:
    if system not in row:
        return "–"
    digits = 0 if isinstance(row[system], int) else 2
    median, low, high = (f"{row[system + suffix]:,.{digits}f}" for suffix in ("", "_min", "_max"))
    return median if low == high else f"{median} ({low} to {high})"


def print_table(rows: dict[str, dict[str, float]]) -> None:
    print("| measurement | Braid | Kafka | Braid / Kafka |\n| --- | --- | --- | --- |")
    for label, row in rows.items():
        ratio = f"{row['braid'] / row['kafka']:,.2f}" if "braid" in row and row.get("kafka") else "–"
        print("|", " | ".join([label, cell(row, "braid"), cell(row, "kafka"), ratio]), "|")


def main() -> None:
    options = parse_options()
    os.makedirs(options.data, exist_ok=True)
    rows: dict[str, dict[str, float]] = {}
    try:
        for system in [options.only] if options.only else SYSTEMS:
            samples: dict[str, list[float]] = {}
            for label, value in measure(system, options):
                print(f"{system}: {label} {value:,.2f}", file=sys.stderr)
                values = samples.setdefault(label, [])
                values.append(value)
                rows.setdefault(label, {}).update({system: statistics.median(values), f"{system}_min": min(values), f"{system}_max": max(values)})
    finally:  # a failure keeps the results so far
        if options.format == "json":
            print(json.dumps(rows, indent=1))
        else:
            print_table(rows)


if __name__ == "__main__":
    main()
