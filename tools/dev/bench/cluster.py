"""Three Braid brokers on etcd beside three Apache Kafka nodes, with replication factor 3.

  throughput  acks=all and min.insync.replicas=2, with and without an fsync before each acknowledgement, and with single records
  paused      p99 of durable writes to one partition, with healthy followers and with one of them under SIGSTOP
  rolling     records that an idempotent kcat fails to deliver while each broker restarts in turn
  idle        CPU and resident memory of the busiest broker, with the largest of --failover-partitions
  failover    time from kill -9 of a broker that is not the controller until a sample of its partitions accepts writes again
  events      under a site's traffic, a broker returns after --absence, and then a fourth is added and filled: the time until each is in sync,
              and the writers' latency and the disk reads meanwhile. It needs Go, and runs only if it is named

--rounds applies only to the first two.
"""

import argparse
import concurrent.futures
import json
import threading
import time

from bench import arguments, cluster_events, driver, method
from bench.deployment import Deployment
from bench.lab import Run
from bench.processes import WAIT_SECONDS, Child, Failed, counter, cpu_seconds, output_of
from bench.results import Label, progress
from harness.cluster_admin import Admin
from harness.server_process import HOST, wait_until

SMOKE = f"--partitions 3 --failover-partitions 6 --seconds 0.5 --warm-up 0 --bytes 2MiB {cluster_events.SMOKE}"
MEASURES = ("throughput", "paused", "rolling", "idle", "failover")
SETTINGS = {"log.retention.ms": -1}  # the probes carry an old timestamp
REPLICATED = "--replication-factor 3 --acks all --topic-config min.insync.replicas=2"
TOUCHED_MIB = 1024  # for the page cache of three replicas
PROBED_PARTITIONS = 32  # few enough that probing them does not load the brokers
PARTITIONS_PER_SECOND_MIN = 10  # Kafka creates a directory and several files for each replica


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "measures", (*MEASURES, "events"), MEASURES)
    parser.add_argument("--only", choices=("braid", "kafka"), help="measure one system")
    arguments.add(parser, "--partitions", arguments.counts, "128,1024", "for throughput")
    arguments.add(parser, "--failover-partitions", arguments.counts, "100,10000", "for failover and idle; at least 3")
    arguments.add(parser, "--seconds", arguments.positive, 10, "of each measurement")
    arguments.add(parser, "--warm-up", arguments.non_negative, 5, "seconds before each measurement of healthy brokers under load")
    arguments.add(parser, "--bytes", str, "1024MiB", "limit of a throughput measurement")
    arguments.add(parser, "--batch-bytes", str, "16384", "for throughput")
    arguments.add(parser, "--rate", arguments.count, 200, "records per second for paused")
    cluster_events.add_options(parser)
    parser.set_defaults(jvm_warm_up=120)


def started(run: Run, system: str) -> Deployment:
    progress(f"starting a cluster of {system}")
    return run.braid(SETTINGS, 3) if system == "Braid" else run.lab.deploy(method.TunedKafka(), SETTINGS, 3)


def await_in_sync(cluster: Deployment, topic: str, partitions: int) -> None:
    def is_in_sync(admin: Admin) -> bool:
        return len(admin.stored(topic)) == partitions == sum(len(partition["isr_nodes"]) == 3 for partition in admin.partitions(topic))
    wait_until(lambda: all(map(is_in_sync, map(cluster.admin, cluster.brokers))), f"{topic} to be fully replicated",
               WAIT_SECONDS + partitions / PARTITIONS_PER_SECOND_MIN, 0.2)


def create(cluster: Deployment, topic: str, partitions: int) -> None:
    """Unless the topic exists. Kafka refuses a request for 10,000 partitions and a config, so it takes two."""
    if not cluster.admin().partitions(topic):
        cluster.create(topic, partitions // 2, {"min.insync.replicas": 2})
        if error := cluster.admin().grow(topic, partitions):
            raise Failed(f"adding partitions to {topic} failed with error {error}")
    await_in_sync(cluster, topic, partitions)


def throughput(run: Run, clusters: dict[str, Deployment]) -> None:
    options, batches = run.options, f"--batch-bytes {run.options.batch_bytes}"
    if theirs := clusters.get("Kafka"):
        run.warm_up(theirs)
    for partitions in options.partitions:
        for title, shape, unit, field in (("no fsync (Kafka's default)", batches, "MiB/s", "mib_per_second"),
                                          ("durable", f"--durable {batches}", "MiB/s", "mib_per_second"),
                                          ("durable single records", f"--durable {driver.SINGLE_RECORDS}", "records/s", "records_per_second")):
            for system, cluster in run.rounds(title, clusters):
                no_fsync = "--topic-config flush.mode=async" if system == "Braid" and "--durable" not in shape else ""
                run.touch_memory(TOUCHED_MIB // 64 if options.smoke else TOUCHED_MIB)
                report = driver.bench(cluster, f"{REPLICATED} --partitions {partitions} {shape} {no_fsync}", options.seconds, options.bytes, options.warm_up)
                run.results.add(f"{title}, {partitions:,} partitions, {unit}", system, report["produced"][field],
                                Label(f"acks=all, {title}, {partitions:,} partitions: {unit}"))


def p99_with_a_paused_follower(cluster: Deployment, workload: str, seconds: float) -> float:
    """The pause begins after the first write, and spares the controller. A warm-up would wait until the follower has left the ISR, and so hide the stall."""
    controller = cluster.admin().controller()
    admin = cluster.admin(controller)

    def leaders_with_records() -> list[int]:
        topics = [topic for topic in admin.metadata(None)["topics"] if topic["name"].startswith("braid-bench-")]
        return [partition["leader_id"] for topic in topics for partition in topic["partitions"] if admin.stored(topic["name"]).get(0, {}).get("partition_size")]

    wait_until(lambda: not leaders_with_records(), "the previous topic to be deleted")
    with driver.start(f"{HOST}:{admin.port}", workload, seconds) as load:
        load.wait_until(leaders_with_records, "the first write")
        follower = cluster.brokers[min(set(cluster.brokers) - {controller, *leaders_with_records()})]
        follower.pause()
        try:
            report = json.loads(load.output(seconds + 2 * WAIT_SECONDS))
        finally:
            follower.resume()
    wait_until(lambda: len(admin.metadata()["brokers"]) == 3, "the follower to return")
    return float(report["produced"]["latency_ms"]["p99"])


def paused(run: Run, clusters: dict[str, Deployment]) -> None:
    """Kafka has only the mode that Braid calls sync."""
    options = run.options
    for mode in ("sync", "majority"):
        for system, cluster in run.rounds(mode, {system: cluster for system, cluster in clusters.items() if system == "Braid" or mode == "sync"}):
            config = f"--topic-config replication.mode={mode}" if system == "Braid" else ""
            workload = f"{REPLICATED} --durable --mode latency --partitions 1 --rate {options.rate} {config}"
            healthy = driver.bench(cluster, workload, options.seconds, warm_up=options.warm_up)["produced"]["latency_ms"]["p99"]
            run.results.add(f"`{mode}` p99, healthy, ms", system, healthy, Label(f"{mode}, healthy: p99 ms"))
            run.results.add(f"`{mode}` p99, one follower paused, ms", system, p99_with_a_paused_follower(cluster, workload, options.seconds),
                            Label(f"{mode}, one follower paused: p99 ms"))


def rolling(run: Run, system: str, cluster: Deployment) -> None:
    def feed() -> int:
        sent = 0
        while not has_restarted.wait(0.002):
            producer.write_line(f"{sent}:{'x' * 1024}")
            sent += 1
        return sent

    create(cluster, "rolling", 12)
    kcat, has_restarted = ["kcat", "-q", "-b", cluster.address, "-t", "rolling"], threading.Event()
    with (concurrent.futures.ThreadPoolExecutor() as pool,
          Child([*kcat, "-P", "-E", "-K:", "-X", "enable.idempotence=true", "-X", "message.timeout.ms=30000"]) as producer):
        feeding = pool.submit(feed)
        try:
            for node_id, broker in cluster.brokers.items():
                time.sleep(1)
                progress(f"{system}: restarting broker {node_id}")
                broker.stop()
                cluster.start()
                await_in_sync(cluster, "rolling", 12)
        finally:
            has_restarted.set()
        sent = feeding.result(WAIT_SECONDS)
        with run.attempt(f"the producer on {system}"):
            producer.output()
    keys = output_of([*kcat, "-C", "-e", "-f", "%k\n"]).split()
    for row, value in (("records sent", sent), ("records missing", sent - len(set(keys))), ("records duplicated", len(keys) - len(set(keys))),
                       ("exit code of the producer", producer.process.returncode)):
        run.results.add(row, system, value, Label(f"rolling restart: {row}"), "rolling restart", "")


def idle(run: Run, system: str, cluster: Deployment, partitions: int) -> None:
    create(cluster, "wide", partitions)
    time.sleep(run.options.seconds)
    groups = {"broker": cluster.pids, "etcd": [service.process.pid for service in cluster.services if service.process]}
    before = {pid: cpu_seconds([pid]) for pids in groups.values() for pid in pids}
    time.sleep(run.options.seconds)
    for name, pids in groups.items():
        if pids:
            row, busiest = f"idle {name}, {partitions:,} partitions", max(cpu_seconds([pid]) - before[pid] for pid in pids)
            for unit, value in (("% of a core", 100 * busiest / run.options.seconds), ("MiB", max(counter(pid, "status", "VmRSS") for pid in pids) / 1024)):
                run.results.add(f"{row}, {unit}", system, value, Label(f"{row}: {unit}"))


def write_to_each(survivors: list[Admin], indexes: list[int]) -> None:
    """Tries every survivor, because polling a large Metadata response would take longer than the failover."""
    pending = set(indexes)

    def attempt() -> bool:
        for admin in survivors:
            if pending:
                pending.difference_update(admin.produce("wide", pending))
        return not pending
    wait_until(attempt, "the partitions to accept writes")


def failover(run: Run, system: str, cluster: Deployment, partitions: int) -> None:
    create(cluster, "wide", partitions)
    victim = min(set(cluster.brokers) - {cluster.admin().controller()})
    survivors = [cluster.admin(node_id) for node_id in cluster.brokers if node_id != victim]
    led = [partition["partition_index"] for partition in survivors[0].partitions("wide") if partition["leader_id"] == victim]
    if not led:
        raise Failed(f"broker {victim} leads no partition")
    write_to_each([cluster.admin(victim)], led)
    began = time.monotonic()
    cluster.brokers[victim].kill()
    write_to_each(survivors, led[::-max(1, len(led) // PROBED_PARTITIONS)])
    seconds = time.monotonic() - began
    write_to_each(survivors, led)
    run.results.add(f"writes resume after `kill -9`, {partitions:,} partitions, s", system, seconds,
                    Label(f"writes resume after kill -9, {partitions:,} partitions: s"))


def measure(run: Run) -> None:
    """Each failover ends a cluster. The idle measurement gets one that has carried no load."""
    measures, only = set(run.options.measures), "braid" if run.options.no_kafka else run.options.only
    if min(run.options.failover_partitions) < 3:
        raise Failed("--failover-partitions must be at least 3")
    systems = [system for system in ("Braid", "Kafka") if only in (None, system.lower())]
    if "events" in measures:
        cluster_events.measure(run, systems)
    clusters = {system: started(run, system) for system in systems if measures & {"throughput", "paused", "rolling"}}
    for step in (throughput, paused):
        if step.__name__ in measures:
            step(run, clusters)
    for system in systems:
        if "rolling" in measures:
            rolling(run, system, clusters[system])
        for partitions in sorted(run.options.failover_partitions):
            is_idle = "idle" in measures and partitions == max(run.options.failover_partitions)
            if is_idle and system in clusters:
                clusters.pop(system).close()
            if is_idle or "failover" in measures:
                with clusters.pop(system, None) or started(run, system) as cluster:
                    if is_idle:
                        idle(run, system, cluster, partitions)
                    if "failover" in measures:
                        failover(run, system, cluster, partitions)
