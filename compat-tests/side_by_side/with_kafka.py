#!/usr/bin/env python3
"""The parts of the comparison that need a running Apache Kafka 4.4. The exit code is 1 for a difference, and 77 if Kafka cannot be installed."""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import pathlib
import sys
import threading
import time
from collections.abc import Callable, Generator, Iterable, Iterator
from typing import Any

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))

from braid_compat import reports
from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.discovery import discover
from braid_compat.client.guard import Guard
from braid_compat.client.routing import Client
from braid_compat.client.security import Security
from braid_compat.limits import JOBS
from braid_compat.results import NOT_RUN, SAME, Finding, Result
from braid_compat.runner import Runner, run_each
from braid_compat.strict import catalog, recordings
from braid_compat.strict.comparing import ExpectedDifferences
from braid_compat.strict.replay import Judge
from braid_compat.strict.scenarios.of_consumer_groups import consumer_walk
from braid_compat.strict.session import SILENT, LeftOut, Session, holds
from braid_compat.strict.steps import Step
from braid_compat.temporary_broker import SETTINGS
from harness import fetched
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.products import LAYOUT_AND_LOOPS, Braid, Kafka, Product
from harness.server_process import wait_until
from random_members import walk_of
from random_steps import steps_of

FOLDER = fetched.WORK.parent / "side_by_side"
BRAID = Braid(defaults=LAYOUT_AND_LOOPS)
BRAID_TABLE = pathlib.Path(__file__).with_name("expected_differences.tsv")
EXIT_NOT_RUN = 77
TIMEOUT_SECONDS = 60
RECORDING_SOON_SECONDS = 2  # a busy Kafka must not be recorded as waiting
MANY_SEEDS = 100  # so many mixes of random requests have met every difference that they can meet
TRIES = 60  # to shorten a mix of random requests
# What a production cluster typically sets. The rest, such as the delay of a group's first rebalance, has Kafka's defaults.
PRODUCTION = {"auto.create.topics.enable": "false", "broker.rack": "rack-{id}", "default.replication.factor": "3", "log.retention.hours": "72",
              "min.insync.replicas": "2", "num.partitions": "3", "offsets.topic.num.partitions": "6", "share.coordinator.state.topic.num.partitions": "6",
              "transaction.state.log.num.partitions": "6"}


@contextlib.contextmanager
def started(product: Product, name: str, nodes: int = 1) -> Iterator[ClusterInfo]:
    """One node has the settings of the recordings. Several are treated as a cluster that is in use, and their ids do not include 1."""
    folder, is_single = FOLDER / f"{product.name}-{name}", nodes == 1
    settings = {**SETTINGS, "log.dirs": folder / "broker-1/node-1/data"} if is_single else PRODUCTION  # the recordings have a path that ends like this
    with Cluster(nodes, settings, etcd_members=int(not is_single), product=product, first_id=1 if is_single else 2, directory=folder) as cluster:
        port = cluster.brokers[min(cluster.brokers)].port
        wait_until(lambda: len(Admin(port).metadata()["brokers"]) == nodes, "the first broker to know the others")
        yield discover([("127.0.0.1", port)], Security(), TIMEOUT_SECONDS, is_temporary=is_single)


def responses_of(cluster: ClusterInfo, scenario: catalog.Scenario) -> list[Any] | str:
    """The response to each call, or why the scenario cannot be recorded."""
    if unmet := [need for need in scenario.needs() if cluster.facts.get(need.fact) != need.value]:
        return f"needs.tsv has {unmet[0]}, but Kafka has {cluster.facts.get(unmet[0].fact)}"
    recorded = []
    with Session(cluster) as session:
        for number, step in enumerate(scenario.steps, 1):
            responses = session.play(step, RECORDING_SOON_SECONDS)
            if not holds(step, responses) or any(each == SILENT or isinstance(each, LeftOut) for each in responses):
                return f"step {number} got {responses}"
            session.settle(step, responses)
            recorded += responses
    return recorded


def record(cluster: ClusterInfo, chosen: list[catalog.Scenario]) -> int:
    """Keeps the current recordings of the other scenarios. Returns the number of those that cannot be recorded."""
    every, old, failures = catalog.scenarios(), recordings.load(chosen), 0
    responses = {each.name: old[each.name].responses for each in every if each.name in old and old[each.name].fits(each)}
    for scenario, new in run_each(chosen, lambda scenario: responses_of(cluster, scenario), JOBS, threading.Event()):
        if isinstance(new, str):
            print(f"cannot record '{scenario.name}': {new}", flush=True)
            failures += 1
        else:
            responses[scenario.name] = new
    for source in {each.source for each in chosen}:
        own = [(each, responses[each.name]) for each in every if each.source == source and each.name in responses]
        recordings.path_of(source).write_text(recordings.text_of(own), encoding="utf-8")
    return failures


def show(title: str, finding: Finding) -> None:
    print(f"{title}: " + "\n  ".join(reports.finding_lines(finding, 10)), flush=True)


def unlisted(result: Result) -> Iterator[Finding]:
    """Here even a harmless difference must be in the table of known ones."""
    for finding in result.findings:
        if unknown := [each for each in finding.differences if not each.known]:
            yield Finding(**{**vars(finding), "differences": unknown})


def check(cluster: ClusterInfo, name: str, chosen: list[catalog.Scenario], known: ExpectedDifferences) -> int:
    """Runs the scenarios as `braid compat` does, and returns the number of failures."""
    runner = Runner(cluster, known, threading.Event())
    whole = runner.run(name, chosen, JOBS, lambda _: None)
    failures = [(each.scenario, first) for each in whole.results for first in itertools.islice(unlisted(each), 1)]
    for scenario, finding in failures:
        show(f"{name}: {scenario}", finding)
    (FOLDER / name).mkdir(exist_ok=True)
    reports.write(whole, FOLDER / name)
    verdicts = [each.verdict for each in whole.results]
    print(f"{name}: {verdicts.count(SAME)} of {len(verdicts)} scenarios are the same, {verdicts.count(NOT_RUN)} were not run, and {len(failures)} have "
          f"an unlisted difference; {sum(each.compared for each in whole.results)} responses in {whole.seconds:.0f} s", *whole.notices, sep="\n", flush=True)
    return len(failures) + (not runner.is_complete) + (verdicts.count(NOT_RUN) if cluster.is_temporary else 0)


class Pair:
    """A Kafka and a Braid that get the same random requests, one step at a time."""

    def __init__(self, clusters: list[ClusterInfo], known: ExpectedDifferences) -> None:
        self._clusters, self._known = clusters, known
        for cluster in clusters:  # both must have the internal topic, which counts in a page of all topics
            client = Client(cluster, Guard(cluster.prefix, True), min(cluster.brokers))
            client.ask("describe_groups", {"groups": [cluster.prefix]})
            client.ask_until("a producer id", lambda response: not response["error_code"], "init_producer_id", {"transactional_id": None})
            client.close()

    def first_difference(self, name: str, steps: Iterable[Step]) -> Finding | None:
        """A generator of steps is sent Kafka's responses."""
        walk: Generator[Step, Any] = steps if isinstance(steps, Generator) else (step for step in steps)
        judge, expected = Judge(Result(name, ""), self._clusters[1], self._known), None
        with Session(self._clusters[0]) as of_kafka, Session(self._clusters[1]) as of_braid, contextlib.suppress(StopIteration):
            for number in itertools.count(1):
                step = walk.send(expected)
                expected, responses = of_kafka.play(step), of_braid.play(step)
                of_kafka.complete(step, expected, responses)
                of_braid.complete(step, responses, expected)
                for call, left, right in zip(step.calls, expected, responses, strict=True):
                    judge.add(number, call, left, right, of_braid.messages)
                if first := next(unlisted(judge.result), None):
                    return first
                of_kafka.settle(step, expected)
                of_braid.settle(step, responses)
        return None

    def play_seed(self, seed: int, count: int) -> int:
        """Returns the number of the seed's three mixes that differ."""
        steps, name = steps_of(seed, count), f"seed {seed}"
        if first := self.first_difference(name, steps):
            fewest = shortened(lambda some: self.first_difference(name, some) is not None, steps[:first.step], TRIES)
            show(f"{name}, {len(fewest)} of its steps", self.first_difference(name, fewest) or first)
            for step in fewest[:-1]:
                print(f"    after {step.calls[0].api} {step.calls[0].version} {str(step.calls[0].body)[:600]}")
        failures = int(first is not None)
        for who, walk in (("members", walk_of), ("consumers", consumer_walk)):
            if first := self.first_difference(f"{who} at random", walk(seed, count)):
                show(f"{who} of {name}", first)
                failures += 1
        return failures


def shortened(differs: Callable[[list[Step]], bool], steps: list[Step], tries: int) -> list[Step]:
    """Leaves out pieces of the steps as long as the rest still differs. Each try plays them."""
    size = len(steps) // 2
    while size > 0 and tries > 0:
        at = 0
        while at < len(steps) and tries > 0:
            fewer = steps[:at] + steps[at + size:]
            tries -= 1
            if differs(fewer):
                steps = fewer
            else:
                at += size
        size //= 2
    return steps


def play_seeds(number: int, options: argparse.Namespace, known: ExpectedDifferences) -> int:
    """Runs one pair's share of the seeds."""
    with started(Kafka(), f"pair-{number}") as of_kafka, started(BRAID, f"pair-{number}") as of_braid:
        pair, failures = Pair([of_kafka, of_braid], known), 0
        for seed in range(options.seed + number, options.seed + options.seeds, options.pairs):
            print(f"seed {seed}, {options.steps} steps", file=sys.stderr, flush=True)
            failures += pair.play_seed(seed, options.steps)
        return failures


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("patterns", nargs="*", default=["*"], help="of features or scenarios, as in a shell")
    parser.add_argument("--record", action="store_true", help="write Kafka's responses into braid_compat/strict/recorded/")
    parser.add_argument("--kafka", type=int, action="append", default=[], metavar="NODES", help="check that a Kafka of so many nodes matches the recordings")
    parser.add_argument("--braid", type=int, action="append", default=[], metavar="NODES", help="check that Braid differs only as its table says")
    parser.add_argument("--seeds", type=int, default=0, metavar="N", help="send so many mixes of random requests to both")
    parser.add_argument("--seed", type=int, default=int(time.time()), help="of the first mix; each has the next number")
    parser.add_argument("--steps", type=int, default=300, metavar="N", help="requests of a mix (default: 300)")
    parser.add_argument("--pairs", type=int, default=1, metavar="N", help="pairs of brokers that share the seeds (default: 1)")
    options = parser.parse_args()
    if not (options.record or options.kafka or options.braid or options.seeds) or options.pairs < 1 or not catalog.scenarios(options.patterns):
        parser.error("name --record, --kafka, --braid or --seeds, at least one pair, and only patterns that match")
    return options


def main() -> int:
    options, known, failures = parse(), ExpectedDifferences(BRAID_TABLE), 0
    chosen = catalog.scenarios(options.patterns)
    if options.record:
        with started(Kafka(), "recorded") as cluster:
            failures += record(cluster, chosen)
    for product, counts, table in ((Kafka(), options.kafka, ExpectedDifferences()), (BRAID, options.braid, known)):
        for nodes in counts:
            with started(product, str(nodes), nodes) as cluster:
                failures += check(cluster, f"{product.name}-on-{nodes}", chosen, table)
                if nodes > 1 and (cluster_wide := [each for each in chosen if each.is_cluster_wide]):
                    failures += check(dataclasses.replace(cluster, is_disposable=True), f"{product.name}-on-{nodes}-disposable", cluster_wide, table)
    with concurrent.futures.ThreadPoolExecutor(options.pairs) as pool:
        failures += sum(pool.map(lambda number: play_seeds(number, options, known), range(min(options.pairs, options.seeds))))
    unseen = known.unseen() if 1 in options.braid and options.patterns == ["*"] else []
    unseen = [line for line in unseen if line.scenario != "*" or options.seeds >= MANY_SEEDS]  # such a line may show only among random requests
    for line in unseen:
        print(f"no longer seen: {line}")
    print(f"side by side: {failures + len(unseen)} failures" + (f", {options.seeds} seeds from {options.seed}" if options.seeds else ""))
    return 1 if failures or unseen else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except fetched.NotRun as reason:
        print(f"side by side: not run: {reason}")
        sys.exit(EXIT_NOT_RUN)
