"""The Braid that the runner starts when it is given no cluster."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator

from braid_compat.client.connection import Address, Unanswered
from braid_compat.client.routing import polls
from braid_compat.limits import TEMPORARY_BROKER_SECONDS

# Kafka had these settings when it was recorded. All others are the defaults.
SETTINGS = {
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.num.partitions": "2",
    "offsets.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "share.coordinator.state.topic.num.partitions": "2",
    "share.coordinator.state.topic.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "transaction.state.log.num.partitions": "2",
    "transaction.state.log.replication.factor": "1",
}
READY = "Transitioning from RECOVERY to RUNNING"


class NoProgram(Exception):
    pass


@contextlib.contextmanager
def temporary_braid(program: str) -> Iterator[Address]:
    """Raises NoProgram, or Unanswered if it does not start. Variables that configure a broker are kept from it, since they may name a real one's files."""
    if not shutil.which(program):
        raise NoProgram(f"give the broker to test with -b HOST:PORT; without it, the suite starts a temporary Braid, but the program {program} was not found")
    with tempfile.TemporaryDirectory(prefix="braid-compat-") as folder:
        log = pathlib.Path(folder, "broker.log")
        own = {"node.id": "1", "listeners": "PLAINTEXT://127.0.0.1:0", "http.listener": "", "log.dirs": f"{folder}/node-1/data"}
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("KAFKA_", "BRAID_", "CLUSTER_ID"))}
        with log.open("wb") as output:
            broker = subprocess.Popen([program, "serve", *(f"--override={key}={value}" for key, value in (own | SETTINGS).items())],
                                      stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=environment)
        try:
            for _ in polls(TEMPORARY_BROKER_SECONDS):
                if READY in (text := log.read_text(errors="replace")) or broker.poll() is not None:
                    break
            port = re.search(r"clients connect to \S+?:(\d+)\b", text)
            if READY not in text or not port:
                raise Unanswered(f"the temporary broker did not start: {log.read_text(errors='replace')[-500:]}")
            yield "127.0.0.1", int(port[1])
        finally:
            broker.kill()  # its data is deleted anyway
            broker.wait(TEMPORARY_BROKER_SECONDS)
