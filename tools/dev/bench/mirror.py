"""Mirroring into a Braid with default settings.

  copy  The initial copy from Apache Kafka, beside MirrorMaker 2: 16 partitions, batches of sixteen 1 KiB records. MirrorMaker runs as a connector in
        one Connect worker, so its JVM stays warm, and the first copy of each system is not counted. The time runs from the first copied record.
        The CPU time is that of the target broker, plus the worker's; the source's is not counted. With --no-kafka, the source is a Braid.
  idle  The CPU time of a Braid that mirrors another one, while no record arrives.
"""

import argparse
import contextlib
import http.client
import json
import os
import sys
import time
from collections.abc import Callable, Iterator

from bench import arguments, driver
from bench.deployment import Deployment
from bench.driver import Backlog
from bench.lab import NO_FSYNC, Run
from bench.processes import MIB, WAIT_SECONDS, Child, Failed, cpu_seconds
from harness.records_on_the_wire import record_batch
from harness.server_process import HOST, reserve_port, wait_until

sys.path.append(str(arguments.ROOT / "compat-tests/suites"))

from suites import kafka_applications

SMOKE = "--mib 4 --idle-partitions 10 --idle-topics 2 --seconds 0.1"
MIRROR_MAKER = "MirrorMaker 2"
IDLE_SETTLING_SECONDS = 5
BYTES = "org.apache.kafka.connect.converters.ByteArrayConverter"
# At least once and with large batches, which is MirrorMaker's fastest mode.
WORKER = {"key.converter": BYTES, "value.converter": BYTES, "plugin.discovery": "service_load", "producer.batch.size": 512 << 10, "producer.linger.ms": 10}
CONNECTOR = {"connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "tasks.max": os.cpu_count(),
             "source.consumer.max.poll.records": 5000, "target.cluster.alias": "braid", "replication.factor": 1, "sync.topic.acls.enabled": "false",
             "offset-syncs.topic.location": "target", "offset-syncs.topic.replication.factor": 1}
Copier = Callable[[], dict[str, float]]  # copies the backlog once, and returns the rows


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "--cases", CASES)
    arguments.add(parser, "--mib", arguments.count, 1024, "the size of the initial copy")
    arguments.add(parser, "--idle-partitions", arguments.count, 10_000, "in all topics")
    parser.add_argument("--idle-topics", type=arguments.count, help="default: one for every 100 partitions")
    arguments.add(parser, "--seconds", arguments.positive, 10, "of each idle round")


def await_copy(backlog: Backlog, target: Deployment, topic: str, pids: list[int]) -> dict[str, float]:
    """The clocks start at the last poll that found no record, or at this call."""
    began = time.monotonic(), cpu_seconds(pids)

    def has_begun() -> bool:
        nonlocal began
        sample = time.monotonic(), cpu_seconds(pids)
        if target.records(topic, backlog.partitions) > 0:
            return True
        began = sample
        return False

    wait_until(has_begun, f"the first record of {topic}", WAIT_SECONDS, 0.01)
    wait_until(lambda: target.records(topic, backlog.partitions) >= backlog.records, f"the records of {topic}", driver.seconds_for(backlog.mib), 0.02)
    size = backlog.records * 1024
    return {"initial copy, MiB/s": size / MIB / (time.monotonic() - began[0]), "CPU, s/GB": (cpu_seconds(pids) - began[1]) / (size / 1e9)}


def rest_status(port: int, method: str, path: str, body: object = None) -> tuple[int, str]:
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=WAIT_SECONDS)) as rest:
        rest.request(method, path, None if body is None else json.dumps(body), {"Content-Type": "application/json"})
        response = rest.getresponse()
        return response.status, response.read().decode()


def connect_worker() -> list[str]:
    return list(kafka_applications.java("connect", "org.apache.kafka.connect.cli.ConnectStandalone"))


@contextlib.contextmanager
def mirror_maker(run: Run, backlog: Backlog) -> Iterator[Copier]:
    """A standalone Connect worker and its target. Each copy is a new connector."""
    def is_healthy() -> bool:
        with contextlib.suppress(OSError):
            return rest_status(port, "GET", "/health")[0] == 200
        time.sleep(0.2)
        return False

    def copy_once() -> dict[str, float]:
        alias = f"copy-{time.monotonic_ns()}"
        config = {**CONNECTOR, "topics": backlog.topic, "source.cluster.alias": alias, "source.cluster.bootstrap.servers": backlog.target.address,
                  "target.cluster.bootstrap.servers": target.address}
        status, text = rest_status(port, "PUT", f"/connectors/{alias}/config", {key: str(value) for key, value in config.items()})
        if status != 201:
            raise Failed(f"cannot create the connector: {text}")
        try:
            rows = await_copy(backlog, target, f"{alias}.{backlog.topic}", [*target.pids, worker.process.pid])
        except AssertionError as timeout:
            raise worker.failure(f"failed ({timeout})") from None
        status, text = rest_status(port, "DELETE", f"/connectors/{alias}")
        if status != 204 or target.admin().delete(f"{alias}.{backlog.topic}") != 0:
            raise Failed(f"cannot delete the connector and its topic: {text}")
        return rows

    with run.braid() as target:
        port, file = reserve_port(), target.folder / "worker.properties"
        settings = {**WORKER, "bootstrap.servers": target.address, "listeners": f"http://{HOST}:{port}",
                    "offset.storage.file.filename": target.folder / "offsets"}
        file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        words = [*connect_worker(), str(file)]
        with Child([word.replace("-Xmx512m", "-Xmx2g") for word in words if not word.startswith("-XX:")]) as worker:  # with G1 and C2, as Kafka's scripts
            worker.wait_until(is_healthy, "Connect was ready")
            yield copy_once


def copy(run: Run) -> None:
    def by_braid() -> dict[str, float]:
        with run.braid({"mirror.bootstrap.servers": source.address, "mirror.topics": backlog.topic}) as mirror:
            return await_copy(backlog, mirror, backlog.topic, mirror.pids)

    with contextlib.ExitStack() as stack:
        source = run.kafka().get("Kafka") or stack.enter_context(run.braid(NO_FSYNC))
        backlog = stack.enter_context(Backlog(source, run.options.mib))
        copiers: dict[str, Copier] = {"Braid": by_braid}
        if not run.options.no_kafka:
            copiers[MIRROR_MAKER] = stack.enter_context(mirror_maker(run, backlog))
        for _, copier in run.rounds("warm-up", copiers, 1):
            copier()
        for name, copier in run.rounds("copy", copiers):
            for row, value in copier().items():
                run.results.table(baseline=MIRROR_MAKER).add(row, name, value)


def idle(run: Run) -> None:
    count = min(run.options.idle_topics or max(run.options.idle_partitions // 100, 1), run.options.idle_partitions)
    topics, partitions = [f"idle-{number}" for number in range(count)], run.options.idle_partitions // count
    with run.braid() as source:
        batch = record_batch(timestamp=int(time.time() * 1000))
        for topic in topics:  # one record each shows when the mirror has found them
            source.create(topic, partitions)
            if len(source.admin().produce(topic, range(partitions), batch)) != partitions:
                raise Failed(f"cannot fill {topic}")
        with run.braid({"mirror.bootstrap.servers": source.address}) as mirror:
            wait_until(lambda: all(mirror.records(topic, partitions) == partitions for topic in topics), "the idle topics", WAIT_SECONDS, 0.2)
            time.sleep(min(IDLE_SETTLING_SECONDS, run.options.seconds))
            for name, _ in run.rounds("idle", {"Braid": mirror}):
                meter = driver.Meter(mirror)
                time.sleep(run.options.seconds)
                run.results.table(baseline=MIRROR_MAKER).add(f"{count * partitions:,} idle partitions, % of a core", name, meter.core_percent())


CASES = {"copy": copy, "idle": idle}


def measure(run: Run) -> None:
    for case in run.options.cases:
        CASES[case](run)
