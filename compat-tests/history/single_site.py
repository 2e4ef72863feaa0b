"""A single broker with a bucket of its own. It takes the disasters that the fixed workloads of the cluster could not survive."""

import contextlib
import pathlib
import random
import shutil
import subprocess
import threading
from collections.abc import Callable

from harness.broker import SANITIZED, TEST_DEFAULTS, run
from harness.cluster import ClusterBroker
from harness.faults import Faults
from harness.http_pages import Page
from harness.server_process import HOST
from harness.tiered_topics import tiering_settings
from random_site import Site, patiently

SETTINGS = {"loop.threads": 1, "commitlog.file.bytes": 1 << 20, "log.retention.check.interval.ms": 200, "log.cleaner.backoff.ms": 500,
            "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": 200, "mirror.refresh.interval.ms": 500, "mirror.groups.exclude": ".*"}
FAULT_SECONDS = (1, 5)
CLOCK_SECONDS = (-10, 0, 0, 30)


class SingleSite(Site):
    """Its faults end by themselves, so they overlap with each other and with the next operations."""

    def __init__(self, name: str, bucket: pathlib.Path, source_port: int, chance: random.Random, has_faults: bool = False) -> None:
        self.broker, self._chance = ClusterBroker(bucket.with_name(name), 1), chance
        super().__init__(name, [self.broker], bucket, source_port)
        self._resources = contextlib.ExitStack()
        self._machine = None if SANITIZED or not has_faults else self._resources.enter_context(Faults())
        self._ends: dict[str, threading.Timer] = {}
        self._snapshot = self.broker.directory.with_suffix(".snapshot")
        self.broker.environment.update(self._machine.environment if self._machine else {})
        self.broker.settings.update(TEST_DEFAULTS | tiering_settings(bucket, 200) | SETTINGS)
        self.broker.settings.update({"cluster.id": name, "storage.layout": chance.choice(("commitlog", "partition")),
                                     "mirror.bootstrap.servers": f"{HOST}:{source_port}", "mirror.topics": f"{name}-.*"})
        self.note(f"{name} has the layout {self.broker.settings['storage.layout']}")

    def close(self) -> None:
        self.heal()
        super().close()
        self.broker.wipe()
        self._resources.close()

    def stop_and_verify(self) -> None:
        self.heal()
        assert self.broker.stop() == 0, f"{self.name} failed:\n{self.broker.log()[-3000:]}"
        verified = run("inspect", "verify", self.broker.directory)
        assert verified.returncode == 0, verified.stdout + verified.stderr

    def kill(self) -> None:
        assert self.broker.running, f"{self.name} crashed:\n{self.broker.log()[-3000:]}"
        assert "Sanitizer" not in self.broker.log(), self.broker.log()[-8000:]  # a killed process has no exit code that would tell
        self.broker.kill()

    def await_deliveries(self) -> None:
        """A check does not wait for the scheduled records that retention may already have removed."""
        patiently(lambda: not Page(self.broker.http_get("/metrics")).sum("braid_schedule_waiting_records"), "the scheduled records to be delivered")

    def take_snapshot(self) -> None:
        shutil.rmtree(self._snapshot, ignore_errors=True)
        self.broker.pause()
        subprocess.run(["cp", "-aT", "--sparse=always", self.broker.directory, self._snapshot], check=True)
        self.broker.resume()

    def start_on_snapshot(self) -> None:
        self.kill()
        self.broker.wipe()
        self._snapshot.rename(self.broker.directory)
        self.broker.start()

    def heal(self) -> None:
        while self._ends:
            self._ends.popitem()[1].join()

    def _for_a_while(self, name: str, begin: Callable[[], object], end: Callable[[], object]) -> bool:
        if name in self._ends:
            self._ends[name].join()
        begin()
        self._ends[name] = threading.Timer(self._chance.uniform(*FAULT_SECONDS), end)
        self._ends[name].start()
        return True

    def crash(self) -> bool:
        self.kill()
        if "disk" in self._ends:
            self._ends["disk"].join()  # a quota that allows no write at all prevents a start
        self.broker.start()
        return True

    def bucket_outage(self) -> bool:
        away = self.bucket.with_suffix(".away")
        return self._for_a_while("bucket", lambda: self.bucket.rename(away), lambda: away.rename(self.bucket))

    def full_disk(self) -> bool:
        machine = self._machine
        return machine is not None and self._for_a_while("disk", lambda: machine.begin("over-quota"), lambda: machine.end("over-quota"))

    def clock_jump(self) -> bool:
        """The clock stays wrong until the next jump."""
        if self._machine:
            self.set_clock_error(max(CLOCK_SECONDS) - min(CLOCK_SECONDS))
            self._machine.begin("clock-seconds", seconds := self._chance.choice(CLOCK_SECONDS))
            self.note(f"  the clock is off by {seconds} s")
        return self._machine is not None
