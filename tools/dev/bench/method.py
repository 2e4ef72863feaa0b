"""What the runner shares with `braid compare`, through the program bench_lab: Kafka's launch, settings and warm-up, the network namespace, the probe,
and the decisions about rounds. None of these is implemented in Python."""

import contextlib
import os
import pathlib
import subprocess
import sys
from collections.abc import Sequence

from bench.processes import WAIT_SECONDS, Failed, build_file, die_with_parent
from harness import kafka
from harness.cluster_admin import Admin
from harness.products import Kafka, Member, Settings

# bench_lab sets these when it runs the runner again.
LOOPBACK, LOAD = "BRAID_BENCH_LOOPBACK", "BRAID_BENCH_LOAD"


def ask(*words: object, seconds: float = WAIT_SECONDS) -> str:
    done = subprocess.run([build_file("bench_lab"), *map(str, words)], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=seconds,
                          preexec_fn=die_with_parent, check=False)
    if done.returncode != 0:
        raise Failed(f"bench_lab {words[0]} exited with code {done.returncode}: {done.stderr.strip()}")
    return done.stdout


def is_isolated() -> bool:
    return LOOPBACK in os.environ


def isolate(host_network: bool) -> None:
    """Replaces this process with the same command line, under CUBIC if possible. It may then reach nothing but its own loopback interface."""
    program = build_file("bench_lab")
    os.execv(program, [str(program), "isolate", "--host-network was given" if host_network else "", sys.executable, *sys.orig_argv[1:]])


def conditions() -> list[str]:
    """Sentences about the congestion control, and about the load at the start if it was too high."""
    return [os.environ[name] for name in (LOOPBACK, LOAD) if os.environ.get(name)]


def probe(folder: pathlib.Path, earlier: Sequence[str] = ()) -> tuple[list[str], str]:
    """The speeds of the disk, memory and loopback, and how they have changed since the earlier ones. The text is empty if they have not."""
    figures, _, change = ask("probe", folder, *earlier).partition("\n")
    return figures.split(), change


def decide(from_disk: bool, disk_bytes_per_byte: float, attempt: int) -> str:
    """Whether to "keep", "repeat" or "mark" a read. The first attempt has the number 1."""
    return ask("decide", "disk" if from_disk else "cache", disk_bytes_per_byte, attempt)


def has_stopped_rising(rates: Sequence[float]) -> bool:
    return ask("steady", *rates) == "steady"


def warm_up(address: str, command_config: str, replicas: int, seconds: float) -> tuple[bool, list[float]]:
    """Whether the rates became steady, and the records per second of each turn."""
    state, *rates = ask("warm-up", address, command_config, replicas, seconds, seconds=seconds + 2 * WAIT_SECONDS).split()
    return state == "steady", list(map(float, rates))


class TunedKafka(Kafka):
    """The product of one Deployment. Its commands run in the broker's folder."""

    def __init__(self) -> None:
        super().__init__()
        self._plans: dict[int, list[list[str]]] = {}

    def _words(self, broker: Member, kind: str) -> list[str]:
        return [text for key, text in self._plans[broker.id] if key == kind]

    def _command(self, broker: Member, kind: str) -> list[str]:
        return ["env", f"--chdir={broker.write_config().parent}", *self._words(broker, kind)]

    def quorum_settings(self, broker: Member, voters: Sequence[Member]) -> Settings:
        """An added broker has the plan of the first one, but its own id, role and listeners."""
        index = voters.index(broker) if broker in voters else 0
        ports = [port for voter in voters for port in (voter.port, voter.controller_port)]
        self._plans[broker.id] = [line.split(" ", 1) for line in ask("kafka", kafka.home(), index, *ports).splitlines()]
        planned = dict(setting.split("=", 1) for setting in self._words(broker, "setting"))
        return planned if broker in voters else {**planned, **super().quorum_settings(broker, voters), "node.id": broker.id}

    def storage_tool(self, broker: Member) -> list[str]:
        return self._command(broker, "setup")

    def command(self, broker: Member) -> list[str]:
        return self._command(broker, "start")

    def is_started(self, broker: Member) -> bool:
        """It logs only errors, so it is asked."""
        with contextlib.suppress(OSError, AssertionError):
            return any(each["node_id"] == broker.id for each in Admin(broker.port).metadata()["brokers"])
        return False
