"""Moves replicas between the data directories of their brokers, whatever faults those have."""

import collections
import contextlib
import random
import threading
from collections.abc import Iterable

from harness import log_dirs
from harness.cluster import ClusterBroker

PAUSE_SECONDS = 0.5
POLL_SECONDS = 0.1


class DirectoryMoves:
    def __init__(self, brokers: Iterable[ClusterBroker], seed: int, stopped: threading.Event) -> None:
        self.completed: collections.Counter[int] = collections.Counter()  # by node id
        self._brokers = list(brokers)
        self._chance = random.Random(seed)
        self._stopped = stopped

    def run(self) -> None:
        while not self._stopped.wait(PAUSE_SECONDS):
            broker = self._chance.choice(self._brokers)
            with contextlib.suppress(OSError, AssertionError):  # the broker is down, or has closed its connections
                if self._move_one(broker):
                    self.completed[broker.id] += 1

    def _move_one(self, broker: ClusterBroker) -> bool:
        """Whether one process has begun and completed a move. A restart may also change directories, from a backup or a new disk."""
        process = broker.process
        replicas = sorted(log_dirs.replicas(broker.port).items())
        if not replicas:
            return False
        name, origin = self._chance.choice(replicas)
        target = self._chance.choice([each for each in log_dirs.describe(broker.port) if each != origin])
        if log_dirs.begin_move(broker.port, name, target) != 0:
            return False
        while name in log_dirs.replicas(broker.port, future=True) and not self._stopped.wait(POLL_SECONDS):
            continue
        return log_dirs.replicas(broker.port).get(name) == target and broker.process is process
