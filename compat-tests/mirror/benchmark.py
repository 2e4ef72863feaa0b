"""Measures Braid's mirror beside MirrorMaker 2. Both copy into a new Braid with its default settings, on the loopback interface.

  copy  from Apache Kafka: 16 partitions, batches of sixteen 1 KiB records. The time runs from the first copied record, so it leaves out the start of
        the JVM. The CPU time is that of the target broker, plus MirrorMaker's; the source's is not counted.
  idle  from another Braid: the CPU time of the same processes while no record arrives, once they have found all partitions.
"""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "suites"))

import kafka_applications
from harness import braid, kafka, servers
from harness.cluster_admin import Admin
from harness.records_on_the_wire import record_batch
from harness.schema_client import call
from harness.server_process import HOST, wait_until
from harness.transaction_calls import Session
from harness.wire import Client

SYSTEMS = ("Braid", "MirrorMaker 2")
PARTITIONS, BATCH_RECORDS, RECORD_BYTES, IDLE_TOPIC_PARTITIONS = 16, 16, 1024, 100
WAIT_SECONDS = 900
# At least once and with large batches, which is MirrorMaker's fastest mode.
MIRROR_MAKER = {"braid.exactly.once.source.support": "disabled", "kafka.consumer.isolation.level": "read_uncommitted", "offset.lag.max": 100,
                "listeners": f"http://{HOST}:0", "tasks.max": os.cpu_count(), "braid.producer.batch.size": 512 << 10, "braid.producer.linger.ms": 10,
                "kafka.consumer.max.poll.records": 5000, "plugin.discovery": "service_load"}


@dataclasses.dataclass
class Copier:
    port: int  # of the target
    process_ids: list[int]

    def cpu_seconds(self) -> float:
        ticks = [pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13] for pid in self.process_ids]
        return sum(int(each) for pair in ticks for each in pair) / os.sysconf("SC_CLK_TCK")

    def records(self, topic: str, partitions: int) -> int:
        wanted = {"name": topic, "partitions": [{"partition_index": index, "timestamp": -1} for index in range(partitions)]}
        response = call(self.port, "list_offsets", 5, {"replica_id": -1, "topics": [wanted]})
        return sum(max(each["offset"], 0) for each in response["topics"][0]["partitions"])

    def await_records(self, topic: str, partitions: int, count: int) -> None:
        wait_until(lambda: self.records(topic, partitions) >= count, f"the records of {topic}", WAIT_SECONDS, 0.05)


@contextlib.contextmanager
def server(kind: Any, parent: str, settings: dict[str, object]) -> Iterator[Copier]:
    with tempfile.TemporaryDirectory(prefix="mirror-", dir=parent) as folder:
        try:
            port, = servers.start(kind, folder, 1, 0, settings)
            yield Copier(port, [json.loads(pathlib.Path(folder, "nodes.json").read_text())[0]["pid"]])
        finally:
            servers.stop(folder)


@contextlib.contextmanager
def copying(system: str, source_port: int, parent: str) -> Iterator[Copier]:
    print(f"starting {system}", file=sys.stderr)
    source = f"{HOST}:{source_port}"
    os.sync()
    with server(braid.Braid, parent, {"http.listener": "", "mirror.bootstrap.servers": source if system == "Braid" else ""}) as target:
        if system == "Braid":
            yield target
            return
        with tempfile.TemporaryDirectory() as folder, pathlib.Path(parent, "mirror-maker.log").open("w") as log:
            work = kafka_applications.Workspace(f"{HOST}:{target.port}", pathlib.Path(folder))
            settings = {"kafka.bootstrap.servers": source, "braid.bootstrap.servers": work.broker, **MIRROR_MAKER,
                        **{f"braid.{key}": value for key, value in kafka_applications.WORKER.items()}}
            file = work.properties(settings, kafka_applications.MIRROR_MAKER_FILE.read_text())
            command = kafka_applications.java("connect", "org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "braid")
            optimizing = [word.replace("-Xmx512m", "-Xmx1g") for word in command if not word.startswith("-XX:")]
            with subprocess.Popen(optimizing, stdin=subprocess.DEVNULL, stdout=log, stderr=log) as process:
                try:
                    yield Copier(target.port, [*target.process_ids, process.pid])
                finally:
                    process.kill()


def fill(port: int, mib: int) -> int:
    """Returns the number of records."""
    batch = record_batch(BATCH_RECORDS, os.urandom(RECORD_BYTES), timestamp=int(time.time() * 1000))
    data = [{"name": "bulk", "partition_data": [{"index": index, "records": batch} for index in range(PARTITIONS)]}]
    requests = max((mib << 20) // (PARTITIONS * BATCH_RECORDS * RECORD_BYTES), 1)
    with contextlib.closing(Session(port)) as session, Client(port) as client:
        session.create("bulk", PARTITIONS)
        for index in range(PARTITIONS):
            session.offset_at("bulk", index)
        for _ in range(requests):
            call(client, "produce", 9, {"acks": 1, "timeout_ms": 60_000, "topic_data": data})
    return requests * PARTITIONS * BATCH_RECORDS


def measure_copy(copier: Copier, records: int) -> dict[str, float]:
    latest = [(time.monotonic(), copier.cpu_seconds())]

    def has_begun() -> bool:
        sample = time.monotonic(), copier.cpu_seconds()
        if copier.records("bulk", PARTITIONS) == 0:
            latest[0] = sample
            return False
        return True

    wait_until(has_begun, "the first record", WAIT_SECONDS, 0.01)
    copier.await_records("bulk", PARTITIONS, records)
    (began, cpu_before), size = latest[0], records * RECORD_BYTES
    return {"initial copy, MiB/s": size / (1 << 20) / (time.monotonic() - began), "CPU, s/GB": (copier.cpu_seconds() - cpu_before) / (size / 1e9)}


def copy(options: argparse.Namespace) -> Iterator[tuple[str, dict[str, float]]]:
    with server(kafka.Kafka, options.data, {"offsets.topic.replication.factor": 1}) as source:
        records = fill(source.port, options.mib)
        for system in SYSTEMS:
            with copying(system, source.port, options.data) as copier:
                yield system, measure_copy(copier, records)


def idle(options: argparse.Namespace) -> Iterator[tuple[str, dict[str, float]]]:
    topics = [f"idle-{number}" for number in range(max(options.idle_partitions // IDLE_TOPIC_PARTITIONS, 1))]
    with server(braid.Braid, options.data, {"http.listener": ""}) as source:
        for topic in topics:  # one record each shows when a copier has found them
            admin = Admin(source.port)
            if admin.create(topic, IDLE_TOPIC_PARTITIONS) != 0 or len(admin.produce(topic, range(IDLE_TOPIC_PARTITIONS))) != IDLE_TOPIC_PARTITIONS:
                raise RuntimeError(f"cannot fill {topic}")
        for system in SYSTEMS:
            with copying(system, source.port, options.data) as copier:
                for topic in topics:
                    copier.await_records(topic, IDLE_TOPIC_PARTITIONS, IDLE_TOPIC_PARTITIONS)
                time.sleep(options.seconds / 2)
                before = copier.cpu_seconds()
                time.sleep(options.seconds)
                share = (copier.cpu_seconds() - before) / options.seconds
                yield system, {f"{len(topics) * IDLE_TOPIC_PARTITIONS:,} idle partitions, % of a core": 100 * share}


def main() -> None:
    cases = {"copy": copy, "idle": idle}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cases", nargs="+", choices=cases, default=list(cases))
    parser.add_argument("--mib", type=int, default=2048, help="the size of the initial copy; default: %(default)s")
    parser.add_argument("--idle-partitions", type=int, default=10_000, help="default: %(default)s")
    parser.add_argument("--seconds", type=float, default=15, help="of the idle measurement; default: %(default)s")
    parser.add_argument("--data", default=str(pathlib.Path(__file__).resolve().parents[2] / "build"), help="a directory on the disk to measure")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if options.seconds <= 0:
        parser.error("--seconds must be above 0")
    results: dict[str, dict[str, float]] = {}
    for case in options.cases:
        for system, rows in cases[case](options):
            for row, value in rows.items():
                results.setdefault(row, {})[system] = value
    if options.format == "json":
        print(json.dumps(results))
        return
    print(f"| case | {' | '.join(SYSTEMS)} | ratio |\n| --- | --- | --- | --- |")
    for row, values in results.items():
        ours, theirs = (values[system] for system in SYSTEMS)
        print(f"| {row} | {ours:,.2f} | {theirs:,.2f} | {ours / theirs if theirs else float('inf'):.3f} |")


if __name__ == "__main__":
    main()
