#!/usr/bin/env python3
"""The same requests to Apache Kafka 4.4 and to Braid, and their answers held against each other, field by field.

Ends with 1 if they differ where expected_differences.tsv knows no reason, or if a line there explains nothing any more; with 77 if Kafka is not to be
had on this machine."""

import argparse
import concurrent.futures
import fnmatch
import importlib
import inspect
import json
import pathlib
import re
import sys
import time
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))

from brokers import FOLDER, KINDS, Brokers, start
from comparing import ExpectedDifferences, differences
from harness import fetched
from of_consumer_groups import consumer_walk
from random_members import walk_of
from random_steps import steps_of

NOT_RUN = 77
CHANGES = ("create_topics", "delete_topics", "create_partitions", "alter_configs", "incremental_alter_configs")
TEXT_MAX = 600
MANY_SEEDS = 100  # of random requests: what they can meet they have met
TRIES = 60  # to shorten a mix of random requests


def scenarios(pattern):
    """Name → steps, of all files of_*.py."""
    every = {}
    for file in sorted(HERE.glob("of_*.py")):
        every |= importlib.import_module(file.stem).SCENARIOS
    return {name: steps for name, steps in every.items() if fnmatch.fnmatchcase(name, pattern)}


def shown(value):
    text = re.sub(r"(.)\1{30,}", r"\1\1…", json.dumps(value, default=repr))
    return text if len(text) < TEXT_MAX else f"{text[:TEXT_MAX]}… ({len(text)} characters)"


def next_step(steps, told):
    try:
        return steps.send(told)
    except StopIteration:
        return None


def play(brokers, expected, name, steps):
    """Yields (number of the step, its call, difference) for all that nothing explains. Steps may be a generator, which is sent what Kafka answers."""
    brokers.begin()
    number, steps = 0, steps if inspect.isgenerator(steps) else (step for step in steps)
    answers = [None]
    while step := next_step(steps, answers[0]):
        number += 1
        answers = brokers.ask(step)
        for call, kafka, braid in zip(step.calls, *answers):
            for difference in expected.unexpected(name, call.api, differences(kafka, braid)):
                yield number, call, difference
        if any(call.api in CHANGES for call in step.calls):
            brokers.settle()


def report(name, found, everything):
    """The differences of the first answer that has any, or everything once: what follows from a difference is often no fault of its own. Returns whether
    there are any."""
    first, told = None, set()
    for number, call, (path, kafka, braid) in found:
        kind = (call.api, re.sub(r"/\d+", "/*", path), shown(kafka), shown(braid))
        if not everything and first not in (None, (number, call)):
            break
        if kind in told:
            continue
        if first != (number, call):
            print(f"{name}: step {number}, {call.api} {call.version} {shown(call.body)}", flush=True)
        print(f"    {path}: Kafka {kind[2]}, Braid {kind[3]}", flush=True)
        first = (number, call)
        told.add(kind)
    return bool(told)


def shortened(differs, steps, tries):
    """Steps that still differ, of those that do: pieces are left out as long as that holds. Bounded by `tries`, for each is played."""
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


def play_seed(brokers, expected, seed, count):
    """Whether a seed's requests differ; then it tells of the fewest that do."""
    steps, name = steps_of(seed, count), f"seed {seed}"
    first = next(play(brokers, expected, name, steps), None)
    if first is None:
        return False
    fewest = shortened(lambda some: next(play(brokers, expected, name, some), None) is not None, steps[:first[0]], TRIES)
    if not report(f"{name}, {len(fewest)} of its steps", play(brokers, expected, name, fewest), False):
        print(f"{name}: step {first[0]} differs, but not when it is played again", flush=True)
    for step in fewest[:-1]:
        print(f"    after {step.calls[0].api} {step.calls[0].version} {shown(step.calls[0].body)}")
    return True


def play_share(pair: int, asked: argparse.Namespace, chosen: dict[str, Any], expected: ExpectedDifferences) -> tuple[int, int]:
    """Runs one pair of brokers' share of the scenarios and seeds. Returns how many differ, and the number of requests."""
    failed = 0
    with Brokers((asked.kafka, asked.braid), FOLDER if asked.pairs == 1 else FOLDER / f"pair-{pair}") as brokers:
        for name, steps in list(chosen.items())[pair::asked.pairs]:
            print(f"side by side: {name}, {len(steps)} steps", file=sys.stderr, flush=True)
            failed += report(name, play(brokers, expected, name, steps), asked.all)
        for seed in range(asked.seed + pair, asked.seed + asked.seeds, asked.pairs):
            print(f"side by side: seed {seed}, {asked.steps} steps", file=sys.stderr, flush=True)
            failed += play_seed(brokers, expected, seed, asked.steps)
            failed += report(f"members of seed {seed}", play(brokers, expected, "members at random", walk_of(seed, asked.steps)), asked.all)
            failed += report(f"consumers of seed {seed}", play(brokers, expected, "consumers at random", consumer_walk(seed, asked.steps)), asked.all)
        requests = brokers.requests
        brokers.begin()  # those that go on running keep nothing of this
    return failed, requests


def stay():
    """For those who write scenarios."""
    ports = [start(kind) for kind in KINDS]
    print(f"go on with: run.py --kafka {ports[0]} --braid {ports[1]}\nend them with: " +
          " && ".join(f"compat-tests/control/{kind.name}.py stop {FOLDER / kind.name}" for kind in KINDS))
    return 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenarios", nargs="?", default="*", help="a pattern of names, as in a shell")
    parser.add_argument("--stay", action="store_true", help="start both, and leave them running for the next two")
    parser.add_argument("--kafka", type=int, default=0, metavar="PORT", help="of one that runs already")
    parser.add_argument("--braid", type=int, default=0, metavar="PORT", help="as above")
    parser.add_argument("--all", action="store_true", help="tell every difference of a scenario, not of its first differing answer alone")
    parser.add_argument("--seeds", type=int, default=1, metavar="N", help="so many mixes of random requests after the scenarios (default: 1)")
    parser.add_argument("--seed", type=int, default=int(time.time()), metavar="S", help="of the first mix; each has the next number")
    parser.add_argument("--steps", type=int, default=300, metavar="N", help="requests of a mix (default: 300)")
    parser.add_argument("--pairs", type=int, default=1, metavar="N", help="pairs of brokers that share the work, which is mostly waiting (default: 1)")
    asked = parser.parse_args()
    if asked.stay:
        return stay()
    if asked.pairs < 1 or (asked.pairs > 1 and (asked.kafka or asked.braid)):
        parser.error("--pairs must be at least 1, and exactly 1 with --kafka or --braid")
    expected, begin = ExpectedDifferences(), time.monotonic()
    chosen = scenarios(asked.scenarios)
    try:
        with concurrent.futures.ThreadPoolExecutor(asked.pairs) as pool:
            counts = list(pool.map(lambda pair: play_share(pair, asked, chosen, expected), range(asked.pairs)))
    except fetched.NotRun as reason:
        print(f"side by side: not run: {reason}")
        return NOT_RUN
    failed, requests = map(sum, zip(*counts))
    unseen = expected.unseen(many_random=asked.seeds >= MANY_SEEDS) if asked.scenarios == "*" else []
    for line in unseen:
        print(f"no longer seen: {line}")
    print(f"side by side: {len(chosen)} scenarios, seeds from {asked.seed}: {asked.seeds}, {requests} requests, {failed} differ, {len(expected.seen)} differences expected, "
          f"{time.monotonic() - begin:.0f} s")
    return 1 if failed or unseen else 0


if __name__ == "__main__":
    sys.exit(main())
