"""The method that all benchmarks share: Braid's settings, one warm Kafka, and rounds that alternate on a settled and probed machine."""

import argparse
import contextlib
import itertools
import pathlib
import tempfile
import time
import traceback
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Self

from bench import driver, method
from bench.deployment import BraidBuild, Deployment, Settings, Volumes
from bench.processes import MIB, Failed, output_of
from bench.results import Results, number_text, progress
from harness.broker import PROGRAM
from harness.products import Product
from harness.secure_broker import TLS
from harness.server_process import HOST, reserve_port, wait_until

NO_FSYNC = {"flush.mode": "async"}  # as Kafka's default; `braid bench --durable` still gets its fsyncs
BRAID_SETTINGS = {"http.listener": "", "group.initial.rebalance.delay.ms": 0}
QUIET_CORE_PERCENT = 25
QUIET_SECONDS_MAX = 1  # a JVM that is compiling stays busy for much longer


def tls_listener(port: int) -> Settings:
    """A second listener, with the same cipher on Braid and on Kafka."""
    return {**TLS, "ssl.cipher.suites": "TLS_AES_128_GCM_SHA256", "listeners+": f"SSL://{HOST}:{port}"}


class Lab:
    """The temporary folder and the processes of one or more runs. Leaving the context removes all of them."""

    def __init__(self, data: pathlib.Path) -> None:
        data.mkdir(parents=True, exist_ok=True)
        self._temporary = tempfile.TemporaryDirectory(prefix="bench-", dir=data)
        self.folder = pathlib.Path(self._temporary.name).resolve()
        self.deployments: list[Deployment] = []
        self.kafka_tls_port = reserve_port()
        self._kafka: Deployment | None = None

    def deploy(self, product: Product, settings: Settings, count: int = 1, environment: Mapping[str, str] | None = None,
               volumes: Volumes | None = None) -> Deployment:
        self.deployments.append(Deployment(product, self.folder, settings, count, environment, volumes))
        return self.deployments[-1]

    def kafka(self) -> Deployment:
        """The single Kafka broker, which stays for later runs."""
        if not self._kafka or not self._kafka.pids:
            self.stop_kafka()
            progress("starting Kafka")
            tls = {**tls_listener(self.kafka_tls_port), "advertised.listeners+": f"SSL://{HOST}:{self.kafka_tls_port}",
                   "listener.security.protocol.map+": "SSL:SSL"}
            self._kafka = self.deploy(method.TunedKafka(), tls)
        return self._kafka

    def stop_kafka(self) -> None:
        if self._kafka:
            self._kafka.close()

    def end_run(self) -> None:
        for deployment in self.deployments:
            if deployment is not self._kafka:
                deployment.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.end_run()
        self.stop_kafka()
        self._temporary.cleanup()


class Run:
    """One run of one benchmark. The brokers that it starts end with it at the latest."""

    def __init__(self, lab: Lab, options: argparse.Namespace) -> None:
        self.lab, self.options, self.results = lab, options, Results()
        self.marks: dict[int, str] = {}  # why, by the index of the round, in the latest call of rounds()
        self._round = 0

    def braid(self, settings: Settings | None = None, count: int = 1, program: str = "", environment: Mapping[str, str] | None = None,
              volumes: Volumes | None = None) -> Deployment:
        settings = {**BRAID_SETTINGS, **(settings or {}), **dict(self.options.override)}
        return self.lab.deploy(BraidBuild(program or PROGRAM), settings, count, environment, volumes)

    def kafka(self) -> dict[str, Deployment]:
        """Kafka's column, warmed up for plain writes and reads. It is empty with --no-kafka."""
        if self.options.no_kafka:
            return {}
        target = self.lab.kafka()
        self.warm_up(target)
        return {"Kafka": target}

    def warm_up(self, target: Deployment, address: str = "", command_config: str = "") -> None:
        """The warm-up of `braid compare`, once for each listener."""
        workload = "records over TLS" if command_config else "records"
        if workload not in target.warmed_up:
            progress(f"warming up Kafka with {workload}, for at most {self.options.jvm_warm_up} s")
            target.warmed_up[workload], rates = method.warm_up(address or target.address, command_config, len(target.brokers), self.options.jvm_warm_up)
            progress(f"  records/s in each turn: {', '.join(map(number_text, rates))}")
        self._note_warm_up(target, workload)

    def warm_up_with(self, target: Deployment, workload: str, measure_rate: Callable[[], float]) -> None:
        """For requests that the common warm-up does not send. It ends by the same rule."""
        rates: list[float] = []
        deadline = time.monotonic() + self.options.jvm_warm_up
        while workload not in target.warmed_up:
            if (is_steady := method.has_stopped_rising(rates)) or time.monotonic() >= deadline:
                target.warmed_up[workload] = is_steady
            else:
                rates.append(measure_rate())
                progress(f"warming up Kafka with {workload}: {number_text(rates[-1])}")
        self._note_warm_up(target, workload)

    def _note_warm_up(self, target: Deployment, workload: str) -> None:
        if not target.warmed_up[workload]:
            self.results.note(f"Kafka's rate with {workload} had not stopped rising when its warm-up ended, so these figures may understate it.")

    def settle(self) -> None:
        """Waits for the deletions, dirty pages and background work that the previous measurement left."""
        running = [each for each in self.lab.deployments if each.pids]
        deadline = time.monotonic() + QUIET_SECONDS_MAX
        while running and time.monotonic() < deadline:
            meters = [driver.Meter(each) for each in running]
            time.sleep(0.03)
            if sum(meter.core_percent() for meter in meters) < QUIET_CORE_PERCENT:
                break
        wait_until(lambda: not any(each.is_deleting() for each in running), "Kafka to delete a topic")
        self.sync()

    def sync(self) -> None:
        output_of(["sync", "--file-system", self.lab.folder])

    def touch_memory(self, mib: int) -> None:
        """On some virtual machines the first use of a page costs more than everything that is measured."""
        with tempfile.TemporaryFile(dir=self.lab.folder, buffering=0) as file:
            file.truncate(mib * MIB)
            buffer = bytearray(MIB)
            while file.readinto(buffer):
                pass

    def rounds[T](self, title: str, columns: Mapping[str, T], count: int = 0) -> Iterator[tuple[str, T]]:
        """Yields the columns in the order A B, B A, A B, so that a drift in the machine's speed affects all alike.
        If the machine changes during a round, the samples that were added meanwhile are marked. A caller that adds them later uses `marks`."""
        count, self.marks = count or self.options.rounds, {}
        self.settle()
        speeds, _ = method.probe(self.lab.folder)
        for number in range(count):
            self._round, lengths = number, self.results.row_lengths()
            for name in list(columns)[::-1 if number % 2 else 1]:
                progress(f"{title}: round {number + 1} of {count}, {name}")
                yield name, columns[name]
                self.settle()
            speeds, change = method.probe(self.lab.folder, speeds)
            if change:
                self._mark_round(change)
            if number in self.marks:
                self.results.mark_since(lengths, self.marks[number])

    def _mark_round(self, reason: str) -> None:
        progress(f"  this round is marked: {reason}")
        self.marks[self._round] = ", and ".join(filter(None, (self.marks.get(self._round), reason)))

    def from_the_right_place[T](self, name: str, attempt: Callable[[], tuple[T, float]], from_disk: bool = False) -> T:
        """Within rounds(), repeats a read until it comes from the page cache, or from the disk. If it never does, the round is marked.
        `attempt` returns its result, and the bytes that the broker took from the disk for each byte."""
        for number in itertools.count(1):
            result, share = attempt()
            decision, fact = method.decide(from_disk, share, number), f"{name} took {share:.1f} bytes per byte from the disk"
            if decision != "repeat":
                break
            progress(f"  repeating the read, because {fact}")
        if decision == "mark":
            self._mark_round(f"{fact} in the last of {number} attempts")
        return result

    def read_backlog(self, name: str, backlog: driver.Backlog, from_disk: bool = False) -> None:
        """Adds one read that counts."""
        def attempt() -> tuple[None, float]:
            if next(earlier_attempts):
                backlog.discard_last_read()
            if from_disk:
                backlog.target.evict()
            return None, backlog.read()

        earlier_attempts = itertools.count()
        self.from_the_right_place(name, attempt, from_disk)

    def bench_from_cache(self, name: str, target: Deployment, bench: Callable[[], Any]) -> Any:
        """`bench` returns the output of `braid bench`. If that has read records, they must not have come from the disk."""
        def attempt() -> tuple[Any, float]:
            meter, report = driver.Meter(target), bench()
            return report, meter.disk_bytes_read() / report["consumed"]["bytes"] if report["mode"] == "consume" else 0
        return self.from_the_right_place(name, attempt)

    @contextlib.contextmanager
    def attempt(self, what: str) -> Iterator[None]:
        """Records a failure and continues. The samples so far stay."""
        try:
            yield
        except Exception as error:
            self.results.errors.append(f"{what}: {error}")
            progress(f"FAILED: {what}: {error if isinstance(error, Failed) else traceback.format_exc()}")
