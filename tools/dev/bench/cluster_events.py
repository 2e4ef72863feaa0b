"""`./dev bench cluster events`: on one cluster under a site's traffic, a broker returns after an absence, and then a fourth one is added and filled."""

import argparse
import contextlib
import json
import time
from collections.abc import Callable, Iterator

from bench import arguments, method
from bench.deployment import Deployment, Volumes
from bench.lab import Run
from bench.processes import MIB, Child, Failed
from bench.results import Label, progress
from harness import fetched
from harness.cluster_admin import PREFERRED, TIMEOUT_MS
from harness.schema_client import Fields
from harness.server_process import wait_until
from volume.limits import add_volume_options

SMOKE = "--site-topics 2 --site-rate 200 --absence 0.5 --event-rounds 1"
PARTITIONS_PER_TOPIC = 6
REPLICAS = 3
SETTINGS = {"auto.leader.rebalance.enable": "false"}  # its timer would fire in an arbitrary phase
KAFKA_SETTINGS = {**SETTINGS, "metadata.log.dir": "metadata"}  # not on the volume, like etcd's data
POLL_SECONDS = 0.25
PROGRESS_SECONDS = 10
STEADY, ABSENT, RETURNS, ADDED = "steady", "a broker is down", "the broker returns", "a broker is added"


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add(parser, "--site-rate", arguments.count, 5000, "records per second for events")
    arguments.add(parser, "--site-topics", arguments.count, 20, f"topics of {PARTITIONS_PER_TOPIC} partitions for events")
    arguments.add(parser, "--absence", arguments.positive, 90, "seconds until the stopped broker returns")
    arguments.add(parser, "--event-timeout", arguments.positive, 600, "seconds that a broker may take to get in sync")
    arguments.add(parser, "--event-rounds", arguments.count, 1, "rounds of events, each on a new cluster")
    add_volume_options(parser, "for events, give each broker a volume")


def producer_program() -> str:
    """Builds it the first time. Raises fetched.NotRun."""
    return str(fetched.go("franzsite")[0])


class Events:
    """One round on one cluster. The controller answers all questions, and is never stopped."""

    def __init__(self, cluster: Deployment, topics: list[str], producers: Child, options: argparse.Namespace) -> None:
        self.cluster, self.topics, self.producers, self.options = cluster, topics, producers, options
        self.controller = cluster.admin().controller()
        self.admin = cluster.admin(self.controller)
        self.figures: dict[str, dict[tuple[str, str], float]] = {}  # by phase, and by name and unit

    def partitions(self) -> dict[tuple[str, int], Fields]:
        found = {(topic["name"], each["partition_index"]): each for topic in self.admin.metadata(self.topics)["topics"] for each in topic["partitions"]}
        if len(found) != len(self.topics) * PARTITIONS_PER_TOPIC:
            raise Failed(f"broker {self.controller} lists only {len(found)} partitions")
        return found

    def keep_writing(self, seconds: float) -> None:
        if self.producers.ends_within(seconds):
            raise self.producers.failure("exited early")

    def await_partitions(self, what: str, is_done: Callable[[tuple[str, int], Fields], bool]) -> None:
        began = reported = time.monotonic()
        while left := sum(not is_done(key, partition) for key, partition in self.partitions().items()):
            now = time.monotonic()
            text = f"{left} partitions are not {what} after {now - began:.0f} s"
            if now - began > self.options.event_timeout:
                raise Failed(text)
            if now - reported > PROGRESS_SECONDS:
                progress(f"  {text}")
                reported = now
            self.keep_writing(POLL_SECONDS)

    @contextlib.contextmanager
    def phase(self, name: str) -> Iterator[dict[tuple[str, str], float]]:
        progress(f"  phase: {name}")
        figures, before = self.figures.setdefault(name, {}), self.cluster.device_reads()
        self.producers.write_line("unmeasured")
        yield figures
        self.producers.write_line(name)
        if before and (after := self.cluster.device_reads()):
            figures["disk reads", "operations"] = after[0] - before[0]
            figures["disk reads", "MiB"] = (after[1] - before[1]) / MIB

    def steady(self) -> None:
        self.producers.wait_until(lambda: "acknowledged" in self.producers.errors(), "the first write")
        self.keep_writing(self.options.warm_up)
        with self.phase(STEADY):
            self.keep_writing(self.options.seconds)

    def restart_broker(self) -> None:
        absent = max(set(self.cluster.brokers) - {self.controller})
        with self.phase(ABSENT):
            self.cluster.brokers[absent].stop()
            self.keep_writing(self.options.absence)
            self.await_partitions(f"without broker {absent} in the ISR", lambda _, partition: absent not in partition["isr_nodes"])
        with self.phase(RETURNS) as figures:
            began = time.monotonic()
            self.cluster.start()
            figures["started after", "s"] = time.monotonic() - began
            self.await_partitions("in sync", lambda _, partition: len(partition["isr_nodes"]) == REPLICAS)
            figures["in sync after", "s"] = time.monotonic() - began

    def restore_leaders(self) -> None:
        """An election can fail while a replica is briefly out of the ISR, so it is repeated."""
        def elect() -> bool:
            wanted = [{"topic": topic, "partitions": list(range(PARTITIONS_PER_TOPIC))} for topic in self.topics]
            self.admin.call("elect_leaders", 2, election_type=PREFERRED, topic_partitions=wanted, timeout_ms=TIMEOUT_MS)
            return all(each["leader_id"] == each["replica_nodes"][0] for each in self.partitions().values())

        progress("  restoring the preferred leaders")
        wait_until(elect, "the preferred leaders", self.options.event_timeout, POLL_SECONDS)

    def reassign(self, targets: dict[tuple[str, int], list[int]]) -> None:
        topics = [{"name": topic, "partitions": [{"partition_index": index, "replicas": targets[topic, index]} for index in range(PARTITIONS_PER_TOPIC)]}
                  for topic in self.topics]
        response = self.admin.call("alter_partition_reassignments", 0, topics=topics, timeout_ms=TIMEOUT_MS)
        for result in (response, *(partition for topic in response["responses"] for partition in topic["partitions"])):
            if result["error_code"]:
                raise Failed(f"the reassignment failed with error {result['error_code']}: {result['error_message']}")

    def add_broker(self) -> None:
        """The partitions take turns in which of the four brokers they leave out, so each broker ends with a quarter of the replicas."""
        progress("  starting a fourth broker")
        added = self.cluster.add_broker()
        wait_until(lambda: len(self.admin.metadata()["brokers"]) == added, "the new broker to register")
        self.keep_writing(self.options.seconds / 2)  # the producers recover from the elections and the startup
        targets = {key: [added if replica == number % added + 1 else replica for replica in partition["replica_nodes"]]
                   for number, (key, partition) in enumerate(sorted(self.partitions().items()))}
        with self.phase(ADDED) as figures:
            began = time.monotonic()
            self.reassign(targets)
            self.await_partitions("reassigned", lambda key, partition: set(partition["isr_nodes"]) == set(partition["replica_nodes"]) == set(targets[key]))
            figures["in sync after", "s"] = seconds = time.monotonic() - began
            directories = self.cluster.admin(added).call("describe_log_dirs", 4, topics=None)["results"]
            stored_bytes = sum(each["partition_size"] for directory in directories for topic in directory["topics"] for each in topic["partitions"])
            figures["filled at", "MiB/s"] = stored_bytes / MIB / seconds

    def finish(self) -> None:
        """Stops the producers, and checks that the topics hold as many records as were acknowledged."""
        def stored() -> int:
            return sum(self.cluster.records(topic, PARTITIONS_PER_TOPIC, node_id) for topic in self.topics for node_id in self.cluster.brokers)

        report = json.loads(self.producers.output(self.options.event_timeout))
        wait_until(lambda: stored() == report["records"], f"the topics to hold exactly the {report['records']} acknowledged records", poll_seconds=POLL_SECONDS)
        self.figures = {phase: figures | {(f"write {name}", "ms"): value for name, value in report["latency_ms"][phase].items()}
                        for phase, figures in self.figures.items() if phase in report["latency_ms"]}


def measure_round(run: Run, system: str, cluster: Deployment, program: str) -> None:
    topics = [f"site-{number}" for number in range(run.options.site_topics)]
    for topic in topics:
        cluster.create(topic, PARTITIONS_PER_TOPIC, {"min.insync.replicas": 2})
    wait_until(lambda: all(len(cluster.admin(node_id).stored(topics[-1])) == PARTITIONS_PER_TOPIC for node_id in cluster.brokers), "the replicas",
               run.options.event_timeout, POLL_SECONDS)
    with Child([program, cluster.address, run.options.site_rate, *topics]) as producers:
        events = Events(cluster, topics, producers, run.options)
        with run.attempt(f"events on {system}"):  # the completed phases are still reported
            events.steady()
            events.restart_broker()
            events.restore_leaders()
            events.add_broker()
        events.finish()
    for phase, figures in events.figures.items():
        for (name, unit), value in figures.items():
            run.results.add(f"{phase}: {name}, {unit}", system, value, Label(f"{phase}, {name}: {unit}"))


def measure(run: Run, systems: list[str]) -> None:
    options, program = run.options, producer_program()
    volumes = Volumes(options.volume, options.volume_gib) if options.volume else None
    run.results.note(f"The producers send {options.site_rate:,} records/s to {options.site_topics * PARTITIONS_PER_TOPIC:,} partitions, "
                     f"and the broker is down for {options.absence:g} s.")
    run.results.note(f"Each broker has its own **modelled disk**: {options.volume}." if volumes else
                     "The brokers share one disk, and its reads include those of other programs.")
    for system, _ in run.rounds("events", dict.fromkeys(systems), options.event_rounds):
        with (run.attempt(f"events on {system}"),
              run.braid(SETTINGS, REPLICAS, volumes=volumes) if system == "Braid" else
              run.lab.deploy(method.TunedKafka(), KAFKA_SETTINGS, REPLICAS, volumes=volumes) as cluster):
            measure_round(run, system, cluster, program)
