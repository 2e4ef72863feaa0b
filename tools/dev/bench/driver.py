"""The load of the benchmarks: `braid bench`, and Kafka's own clients for confirmation."""

import dataclasses
import json
import re
import time
from typing import Any, Self

from bench.deployment import Deployment
from bench.processes import MIB, WAIT_SECONDS, Child, Failed, context_switches, counter, open_descriptors, output_of
from harness import kafka
from harness.broker import PROGRAM

SINGLE_RECORDS = "--batch-bytes 1024 --batches-per-request 1 --connections 64 --in-flight 1"
READS_MAX = 1000  # of one backlog, as in `braid bench --reads`
SLOWEST_MIB_PER_SECOND = 10  # bounds the waits that grow with the data
# With its default queue limits, librdkafka spends most of its time backing off.
KCAT = ["kcat", "-Cq", "-Xqueued.min.messages=10000000", "-Xqueued.max.messages.kbytes=1000000", "-Xfetch.wait.max.ms=10"]


def seconds_for(mib: float) -> float:
    return WAIT_SECONDS + mib / SLOWEST_MIB_PER_SECOND


def start(address: str, arguments: str, seconds: float, size: str = "1024GiB", warm_up: float = 0) -> Child:
    """`braid bench`, which writes until the time or the size is reached."""
    return Child([PROGRAM, "bench", "-b", address, "--format", "json", "--timeout", WAIT_SECONDS, "--warm-up", warm_up, "--seconds", seconds,
                  "--bytes", size, *arguments.split()])


def bench(target: Deployment, arguments: str, seconds: float, size: str = "1024GiB", warm_up: float = 0, address: str = "") -> Any:
    """Runs `braid bench`, and returns its JSON output."""
    with start(address or target.address, arguments, seconds, size, warm_up) as child:
        return json.loads(child.output(2 * (seconds + warm_up + WAIT_SECONDS), target.sample_memory))


def kafka_tool(name: str, target: Deployment, topic: str, records: int, *arguments: object) -> str:
    """The last line of a performance tool's output, for records of 1 KiB."""
    command = kafka.java("-XX:TieredStopAtLevel=4", f"org.apache.kafka.tools.{name}", "--bootstrap-server", target.address, "--topic", topic,
                         "--num-records", records, *arguments)
    return output_of(command, seconds_for(records / 1024)).strip().splitlines()[-1]


def java_consumer(target: Deployment, topic: str, records: int) -> float:
    """MiB/s after the consumer has joined its group."""
    fields = kafka_tool("ConsumerPerformance", target, topic, records, "--timeout", 1000 * WAIT_SECONDS).split(",")
    if int(fields[4]) < records:
        raise Failed(f"the Java consumer read {int(fields[4])} of {records} records")
    return float(fields[-2])


def librdkafka_consumer(target: Deployment, topic: str, records: int) -> Child:
    return Child([*KCAT, "-b", target.address, "-t", topic, "-c", records, "-f", ""])


@dataclasses.dataclass
class Read:
    mib_per_second: float
    cpu_seconds_per_gb: float
    requests: int
    bytes: int


class Backlog:
    """A topic that `braid bench` has filled, and reads and verifies on request. Leaving the context deletes the topic."""

    def __init__(self, target: Deployment, mib: int, arguments: str = "") -> None:
        self.target, self.mib = target, mib
        self._cpu_seconds: list[float] = []
        self._discarded: set[int] = set()
        self._child = start(target.address, f"--mode consume --acks 1 --pause --reads {READS_MAX} {arguments}", seconds_for(mib), f"{mib}MiB")
        try:
            self._await_pause(1)
            self.topic, partitions = re.findall(r"created topic (\S+) with (\d+)", self._child.errors())[0]
            self.partitions = int(partitions)
            self.records = target.records(self.topic, self.partitions)
        except BaseException:
            self.__exit__()
            raise

    def _await_pause(self, number: int) -> None:
        def has_paused() -> bool:
            self.target.sample_memory()
            return self._child.errors().count("paused") >= number
        self._child.wait_until(has_paused, "the end of a write or read", seconds_for(self.mib) + WAIT_SECONDS)

    def read(self) -> float:
        """Returns the share of the records that came from the disk."""
        meter = Meter(self.target)
        self._child.write_line()
        self._await_pause(len(self._cpu_seconds) + 2)
        self._cpu_seconds.append(meter.cpu_seconds())
        return meter.disk_bytes_read() / (self.mib * MIB)

    def discard_last_read(self) -> None:
        self._discarded.add(len(self._cpu_seconds) - 1)

    def finish(self) -> list[Read]:
        """After the last read: deletes the topic, and returns the reads that were not discarded, in their order."""
        self._child.write_line("q")
        report = json.loads(self._child.output())
        if report["consumed"]["bytes"] < 0.9 * self.mib * MIB:
            raise Failed(f"only {report['consumed']['bytes'] // MIB} of {self.mib} MiB were written in time")
        reads = zip([report["consumed"], *report.get("consumed_again", [])], self._cpu_seconds, strict=True)
        return [Read(read["mib_per_second"], cpu_seconds / read["bytes"] * 1e9, read["requests"], read["bytes"])
                for index, (read, cpu_seconds) in enumerate(reads) if index not in self._discarded]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._child.__exit__()


class Meter:
    """The time, the CPU time and the disk reads of some brokers since its creation."""

    def __init__(self, target: Deployment) -> None:
        self._target, self._began, self._cpu_before = target, time.monotonic(), target.cpu_seconds()
        self._read_before = target.disk_bytes_read()

    def seconds(self) -> float:
        return time.monotonic() - self._began

    def cpu_seconds(self) -> float:
        return self._target.cpu_seconds() - self._cpu_before

    def disk_bytes_read(self) -> int:
        return self._target.disk_bytes_read() - self._read_before

    def core_percent(self) -> float:
        return 100 * self.cpu_seconds() / self.seconds()


class Usage:
    """What one broker has used between the creation of this object and stop()."""

    def __init__(self, target: Deployment) -> None:
        self._target, (self._pid,) = target, target.pids
        self._before = self._after = self._counters()
        self._levels: dict[str, float] = {}

    def _counters(self) -> tuple[float, int, int]:
        return self._target.cpu_seconds(), context_switches(self._pid), counter(self._pid, "io", "write_bytes")

    def stop(self) -> Self:
        self._after = self._counters()
        self._levels = {"MiB RSS at most": self._target.memory_mib("VmHWM"), "files": open_descriptors(self._pid)}
        return self

    def costs(self, requests: int, batch_bytes: int = 0) -> dict[str, float]:
        """The names are those of the JSON output."""
        cpu_seconds, switches, written = (after - before for after, before in zip(self._after, self._before, strict=True))
        per_byte = {"CPU s/GB": cpu_seconds * 1e9 / batch_bytes, "bytes written a byte": written / batch_bytes} if batch_bytes else {}
        return {"CPU us a request": 1e6 * cpu_seconds / requests, "switches a request": switches / requests, **per_byte, **self._levels}
