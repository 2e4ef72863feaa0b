"""The soak's faults on the cluster. Up to two of brokers, disks and the network overlap with those of the bucket and of a clock."""

import collections
import contextlib
import pathlib
import random
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping

from harness import log_dirs
from harness.cluster import Cluster, ClusterBroker
from harness.cluster_faults import FAULTS, Fault, repair
from harness.faults import Faults
from random_run import ClusterRun

FAULT_SECONDS = (1, 6)
CLOCK_SECONDS_MAX = 15


def directories_of(broker: ClusterBroker) -> tuple[pathlib.Path, pathlib.Path]:
    return broker.directory / "first", broker.directory / "second"


class OverlappingFaults:
    """`machines` is empty under a sanitizer, which allows no preloaded library. Without a `run`, there is no bucket."""

    def __init__(self, cluster: Cluster, machines: Mapping[int, Faults], run: ClusterRun | None, seed: int, await_health: Callable[[], None]) -> None:
        self.counts: collections.Counter[str] = collections.Counter()
        self._cluster, self._machines, self._run, self._chance, self._await_health = cluster, machines, run, random.Random(seed), await_health
        self._until_repair = contextlib.ExitStack()
        preloaded = [Fault("full disk", self._full_disk, False), Fault("hung disk", self._hung_disk, False)] if machines else []
        disks = [Fault("old directory", self._old_directory, False, True), *preloaded, Fault("moves and unmount", self._moves_and_unmount, False, True)]
        self._all = disks + [fault for fault in FAULTS if fault.name != "etcd loses its leader"]  # it has one member here
        self._opening = [*disks, FAULTS[0]]  # so that a short run has them all

    def inject(self, number: int, kill_source: Callable[[], None] | None = None) -> None:
        """One round, after which everything is repaired. Brokers restart while the bucket and the clock are still wrong."""
        first = self._opening[number] if number < len(self._opening) else self._chance.choice(self._all)
        second = self._chance.choice([fault for fault in self._all if not fault.needs_healthy_cluster and fault is not first])
        with contextlib.ExitStack() as surroundings:
            if self._machines and self._chance.random() < 0.3:
                surroundings.enter_context(self._wrong_clock())
            if self._run and (self._chance.random() < 0.3 or number == len(self._opening) - 1):
                surroundings.enter_context(self._bucket_outage(self._run))
            with self._until_repair:
                for fault in (first, second)[:self._chance.randint(1, 2)]:
                    fault.inject(self._cluster, self._victim_of(fault.name))
                    self._hold()
                if kill_source and number % 3 == 1:
                    self._announce("kill -9 of the mirror's source")
                    kill_source()
            repair(self._cluster)

    def _victim_of(self, name: str) -> ClusterBroker:
        victim = self._chance.choice(list(self._cluster.brokers.values()))
        self._announce(name, f" (broker {victim.id})")
        return victim

    def _announce(self, name: str, detail: str = "") -> None:
        self.counts[name] += 1
        if self._run:
            self._run.site.note(f"fault: {name}{detail}")
        print(f"  {name}{detail}", flush=True)

    def _hold(self) -> None:
        time.sleep(self._chance.uniform(*FAULT_SECONDS))

    @contextlib.contextmanager
    def _wrong_clock(self) -> Iterator[None]:
        """It jumps back and later forward. It is never ahead, because scheduled records must not arrive early by the test's clock."""
        machine = self._machines[self._victim_of("wrong clock").id]
        self._allow_clock_error(CLOCK_SECONDS_MAX)
        machine.begin("clock-seconds", -self._chance.randint(2, CLOCK_SECONDS_MAX))
        try:
            yield
        finally:
            machine.end("clock-seconds")
            self._allow_clock_error(0)

    def _allow_clock_error(self, seconds: int) -> None:
        if self._run:
            self._run.site.set_clock_error(seconds)

    @contextlib.contextmanager
    def _bucket_outage(self, run: ClusterRun) -> Iterator[None]:
        bucket = run.site.bucket
        with run.bucket_lock:
            self._announce("bucket outage")
            away = bucket.rename(bucket.with_name("away"))
            try:
                yield
            finally:
                away.rename(bucket)

    def _disk_fault(self, victim: ClusterBroker, name: str) -> None:
        self._machines[victim.id].begin(name)
        self._until_repair.callback(self._machines[victim.id].end, name)

    def _full_disk(self, _cluster: Cluster, victim: ClusterBroker) -> None:
        self._disk_fault(victim, "over-quota")

    def _hung_disk(self, _cluster: Cluster, victim: ClusterBroker) -> None:
        self._disk_fault(victim, "syncs-wait")

    def _moves_and_unmount(self, _cluster: Cluster, victim: ClusterBroker) -> None:
        """Some replicas change their directory, and then the second directory is gone."""
        port, (first, second) = victim.port, directories_of(victim)
        for name, directory in random.Random(self._chance.random()).sample(sorted(log_dirs.replicas(port).items()), 4):
            log_dirs.begin_move(port, name, second if directory == first else first)
        self._hold()
        self._until_repair.callback(second.rename(second.with_name("away")).rename, second)

    def _old_directory(self, _cluster: Cluster, victim: ClusterBroker) -> None:
        """The broker returns from a copy that has missed tombstones and markers, which the others have removed since."""
        copy = victim.directory.with_suffix(".copy")
        assert victim.stop() == 0, f"broker {victim.id} failed"
        subprocess.run(["cp", "-a", victim.directory, copy], check=True)  # keeps the key index sparse
        victim.start()
        self._await_health()
        self._hold()
        assert victim.stop() == 0, f"broker {victim.id} failed"
        victim.wipe()
        copy.rename(victim.directory)
