"""The programs of Apache Kafka's own system tests, from its jars, and the checks of what they report and leave in the topics."""

import collections
import itertools
import json
import pathlib
import subprocess
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import confluent_kafka

from harness import fetched, kafka
from harness.cluster_admin import Admin
from harness.server_process import TIMEOUT_SECONDS, wait_until

PARTITIONS = 3
POLL_SECONDS = 0.5
FINISH_SECONDS = 3 * TIMEOUT_SECONDS  # a client that was killed holds its partitions for a session timeout
STREAMS_POM = pathlib.Path(__file__).resolve().parent / "streams_smoke/pom.xml"

Event = dict[str, Any]
Log = dict[tuple[int, int], str]  # values by partition and offset


def streams_jars() -> str:
    """Raises fetched.NotRun."""
    tools = kafka.jars()
    with fetched.folder(f"streams-smoke-{kafka.VERSION}", STREAMS_POM) as (place, stale):
        if stale:
            fetched.run(["mvn", "-q", "-B", "-f", STREAMS_POM, "dependency:copy-dependencies", f"-DoutputDirectory={place / 'jars'}",
                         f"-Dkafka.version={kafka.VERSION}"])
    return f"{tools}:{place / 'jars'}/*"


def write_properties(path: pathlib.Path, values: Mapping[str, object]) -> pathlib.Path:
    path.write_text("".join(f"{key}={value}\n" for key, value in values.items()))
    return path


def read_committed(bootstrap: str, topic: str, partition_count: int = PARTITIONS) -> Log:
    consumer = confluent_kafka.Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True})
    consumer.assign([confluent_kafka.TopicPartition(topic, index, 0) for index in range(partition_count)])
    log, ended, deadline = Log(), set[int](), time.monotonic() + TIMEOUT_SECONDS
    try:
        while len(ended) < partition_count:
            assert time.monotonic() < deadline, f"cannot read {topic} to its end"
            for message in consumer.consume(10_000, POLL_SECONDS):
                if not message.error():
                    log[message.partition(), message.offset()] = message.value().decode()
                elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                    ended.add(message.partition())
    finally:
        consumer.close()
    return log


class JavaProgram:
    """Starts when it is created. The output of all its runs goes to one file."""

    def __init__(self, output: pathlib.Path, jars: str, main_class: str, *arguments: object) -> None:
        self.output, self.arguments = output, list(arguments)
        self._java = ["java", *kafka.QUICK_START, "-Xmx256m", f"-Djava.io.tmpdir={output.parent}", f"-Dlog4j2.configurationFile={kafka.HERE}/log4j2.properties",
                      "-cp", jars, main_class]
        self.process = self._start()

    def _start(self) -> subprocess.Popen[bytes]:
        with self.output.open("ab") as output:
            output.write(b"\n")  # a killed process may have left half a line
            output.flush()
            return subprocess.Popen([*self._java, *map(str, self.arguments)], stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def restart(self) -> None:
        self.kill()
        self.process = self._start()

    def stop(self) -> None:
        assert self.process.poll() is None, f"{self.output.name} has ended by itself: {self.text()[-2000:]}"
        self.process.terminate()
        self.process.wait(FINISH_SECONDS)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def text(self) -> str:
        return self.output.read_text(errors="replace")

    def events(self, *names: str) -> list[Event]:
        """The lines of JSON that the verifiable clients print."""
        events = (json.loads(line) for line in self.text().splitlines() if line.startswith('{"timestamp"') and line.endswith("}"))
        return [event for event in events if event["name"] in names]


def verifiable_producer(directory: pathlib.Path, bootstrap: str, topic: str, per_second: int) -> JavaProgram:
    """It has the defaults of Java's producer, whose retries the tool would turn off."""
    config = write_properties(directory / f"producer-{topic}.properties", {"retries": 2**31 - 1, "enable.idempotence": "true"})
    return JavaProgram(directory / f"producer-{topic}.log", kafka.jars(), "org.apache.kafka.tools.VerifiableProducer", "--bootstrap-server", bootstrap,
                       "--topic", topic, "--throughput", per_second, "--command-config", config)


def check_producer(producer: JavaProgram, log: Log) -> Iterator[str]:
    for event in producer.events("producer_send_error"):
        yield f"a send failed: {event}"
    for event in producer.events("producer_send_success"):
        if log.get((event["partition"], event["offset"])) != event["value"]:
            yield f"an acknowledged record is lost: {event}"
    yield from (f"{value} is stored {count} times" for value, count in collections.Counter(log.values()).items() if count > 1)


def check_group(members: Iterable[Sequence[Event]], log: Log) -> Iterator[str]:
    """The group has read every record as it is stored, and no assignment began below an earlier commit."""
    events = sorted(((number, event) for number, own in enumerate(members) for event in own), key=lambda each: each[1]["timestamp"])
    unread, committed, floors = set(log), collections.Counter[int](), dict[tuple[int, int], int]()
    for member, event in events:
        if event["name"] == "offsets_committed" and event["success"]:
            for each in event["offsets"]:
                committed[each["partition"]] = max(committed[each["partition"]], each["offset"])
        elif event["name"] == "partitions_assigned":
            floors |= {(member, each["partition"]): committed[each["partition"]] for each in event["partitions"]}
        elif event["name"] == "record_data":
            place = event["partition"], event["offset"]
            unread.discard(place)
            if log.get(place) != event["value"]:
                yield f"a record was read that is not in the log: {event}"
            if event["offset"] < floors.pop((member, event["partition"]), 0):
                yield f"the committed offset went back: {event}"
    if unread:
        yield f"{len(unread)} records were never read, such as {min(unread)}"


class VerifiableClients:
    """One producer, and a group of two consumers for each protocol."""

    TOPIC = "verifiable"

    def __init__(self, directory: pathlib.Path, bootstrap: str, admin: Admin) -> None:
        assert admin.create(self.TOPIC, PARTITIONS, 3) == 0
        self._bootstrap, self._producer = bootstrap, verifiable_producer(directory, bootstrap, self.TOPIC, 100)
        self._groups = {protocol: [JavaProgram(directory / f"{protocol}-{number}.log", kafka.jars(), "org.apache.kafka.tools.VerifiableConsumer",
                                               "--bootstrap-server", bootstrap, "--topic", self.TOPIC, "--group-id", protocol,
                                               "--group-protocol", protocol, "--verbose") for number in (1, 2)]
                        for protocol in ("classic", "consumer")}
        self.restartable = list(itertools.chain(*self._groups.values()))
        self.programs = [self._producer, *self.restartable]

    def has_started(self) -> bool:
        return all(any(member.events("record_data") for member in members) for members in self._groups.values())

    def _check_groups(self, log: Log) -> list[str]:
        names = "record_data", "offsets_committed", "partitions_assigned"
        return [f"{protocol} group: {finding}" for protocol, members in self._groups.items()
                for finding in check_group([member.events(*names) for member in members], log)]

    def finish(self, counts: collections.Counter[str]) -> list[str]:
        self._producer.stop()
        log = read_committed(self._bootstrap, self.TOPIC)
        counts["verified records"] += len(log)
        deadline = time.monotonic() + FINISH_SECONDS
        while (findings := self._check_groups(log)) and time.monotonic() < deadline:
            time.sleep(4 * POLL_SECONDS)
        return [*check_producer(self._producer, log), *findings]


class Copiers:
    """A TransactionalMessageCopier with an assigned partition, and one in a group. Both abort at random."""

    RECORDS = 30_000
    # A copier with an assigned partition waits 60 s for its offset before it fences its predecessor, whose open transaction must time out first.
    TIMEOUT_MS = 30_000

    def __init__(self, directory: pathlib.Path, bootstrap: str, admin: Admin) -> None:
        self._bootstrap, self._partition_counts = bootstrap, {"assigned": 1, "grouped": PARTITIONS}
        producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
        for name, count in self._partition_counts.items():
            assert admin.create(f"{name}-input", count, 3) == admin.create(f"{name}-output", count, 3) == 0
            for number in range(self.RECORDS):
                producer.produce(f"{name}-input", str(number), partition=number % count)
        assert producer.flush(TIMEOUT_SECONDS) == 0
        self.programs = self.restartable = [
            JavaProgram(directory / f"copier-{name}.log", kafka.jars(), "org.apache.kafka.tools.TransactionalMessageCopier", "--broker-list", bootstrap,
                        "--input-topic", f"{name}-input", "--input-partition", 0, "--output-topic", f"{name}-output", "--consumer-group", name,
                        "--transactional-id", name, "--enable-random-aborts", "--use-group-metadata", *(["--group-mode"] if count > 1 else []),
                        "--transaction-timeout", self.TIMEOUT_MS, "--transaction-size", 5) for name, count in self._partition_counts.items()]

    def has_started(self) -> bool:
        return all("ProcessLoop" in copier.text() for copier in self.programs)

    def finish(self, counts: collections.Counter[str]) -> list[str]:
        findings = []
        for copier in self.programs:
            copier.kill()  # a reader may never reach the end of a partition that keeps growing
        for name, count in self._partition_counts.items():
            counts["records copied under faults"] += len(read_committed(self._bootstrap, f"{name}-output", count))
        for copier in self.programs:
            copier.arguments[-1] = 2000  # the rest, in a few transactions
            copier.restart()
        for copier, (name, count) in zip(self.programs, self._partition_counts.items(), strict=True):
            if copier.process.wait(FINISH_SECONDS) != 0:
                findings.append(f"the {name} copier failed on a healthy cluster: {copier.text()[-2000:]}")
            copied = [int(value) for _, value in sorted(read_committed(self._bootstrap, f"{name}-output", count).items())]
            if copied != [number for index in range(count) for number in range(index, self.RECORDS, count)]:
                findings.append(f"the {name} copier's output is not its input: {len(copied)} records, {len(set(copied))} distinct, of {self.RECORDS}")
        return findings


class StreamsSmokeTest:
    """Two instances with exactly-once processing. The driver writes for 90 s, and verifies all outputs after the last fault."""

    TOPICS = ("data", "echo", "max", "min", "min-suppressed", "min-raw", "sum", "dif", "cnt", "avg", "tagg", "sws-raw", "sws-suppressed", "fk")
    BROKER_SETTINGS = {"log.message.timestamp.after.max.ms": 2**63 - 1}  # its last records are two days ahead

    def __init__(self, directory: pathlib.Path, bootstrap: str, admin: Admin) -> None:
        self._directory, self._bootstrap = directory, bootstrap
        for topic in self.TOPICS:
            assert admin.create(topic, PARTITIONS, 3) == 0
        self.restartable = [self._start(f"streams-{number}") for number in (1, 2)]
        self.programs = list(self.restartable)

    def _start(self, name: str) -> JavaProgram:
        config = write_properties(self._directory / f"{name}.properties", {
            "bootstrap.servers": self._bootstrap, "processing.guarantee": "exactly_once_v2", "state.dir": self._directory / name, "replication.factor": 3,
            "session.timeout.ms": 10_000, "commit.interval.ms": 1000, "auto.offset.reset": "earliest"})
        return JavaProgram(self._directory / f"{name}.log", streams_jars(), "org.apache.kafka.streams.tests.StreamsSmokeTest", config, "process")

    def has_started(self) -> bool:
        return all("SMOKE-TEST-CLIENT-STARTED" in instance.text() for instance in self.restartable)

    def start_driver(self) -> None:
        self.programs.append(JavaProgram(self._directory / "streams-driver.log", streams_jars(), str(STREAMS_POM.with_name("Driver.java")),
                                         self._bootstrap, self._directory / "verify"))

    def finish(self, counts: collections.Counter[str]) -> list[str]:
        driver = self.programs[-1]
        (self._directory / "verify").touch()
        wait_until(lambda: driver.process.poll() is not None, "the smoke test's verdict", FINISH_SECONDS, POLL_SECONDS)
        counts["smoke tests"] += 1
        lines = driver.text().splitlines()
        has_passed = "SUCCESS" in lines and "ALL-RECORDS-DELIVERED" in lines and "PROCESSED-MORE-THAN-GENERATED" not in lines
        return [] if has_passed else [f"Streams' smoke test failed: {driver.text()[-2000:]}"]
