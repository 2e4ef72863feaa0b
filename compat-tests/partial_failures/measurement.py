"""One failure on one new cluster."""

import dataclasses
import itertools
import math
import sys
import time

from harness.products import Braid
from harness.server_process import TIMEOUT_FACTOR, TIMEOUT_SECONDS, wait_until
from partial_failures import page
from partial_failures.failures import Failure, Step
from partial_failures.gaps import gap
from partial_failures.limits import OBSERVED_SECONDS_MIN, SLACK, STEADY_SECONDS, TOGETHER_SECONDS
from partial_failures.slow_parties import BULK
from partial_failures.three_hosts import Leaderships, ThreeHosts
from partial_failures.traffic import CLIENTS, INDEXES, OPERATIONS, POLL_SECONDS, TOPICS, Traffic

CLIENT_LOG_CHARACTERS = 3000


@dataclasses.dataclass
class Result:
    gaps: dict[str, float]  # by "OPERATION CLIENT": that of the worst partition or transactional producer
    problems: list[str]
    logs: str


def progress(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def observe(traffic: Traffic, began: float, seconds_max: float) -> dict[str, float]:
    """Waits until all clients are served steadily."""
    while (now := time.monotonic()) < began + seconds_max + STEADY_SECONDS and (now < began + OBSERVED_SECONDS_MIN or traffic.interrupted(now)):
        time.sleep(POLL_SECONDS)
    if interrupted := traffic.interrupted(now):
        progress(f"  not recovered: {', '.join(' '.join(map(str, stream)) for stream in interrupted)}")
    return {f"{operation} {client}": max(gap(traffic.successes[client, operation, index], began, now) for index in INDEXES)
            for operation in OPERATIONS for client in CLIENTS}


def missed_goals(failure: Failure, gaps: dict[str, float]) -> list[str]:
    allowed = dict.fromkeys(gaps, (failure.goal_seconds or math.inf) * SLACK * TIMEOUT_FACTOR)
    if failure.writes_goal_seconds:
        allowed |= {name: failure.writes_goal_seconds * SLACK * TIMEOUT_FACTOR for name in gaps if not name.startswith("transactions")}
    if failure.resumes_together:
        for operation, client in itertools.product(("reads", "transactions"), CLIENTS):
            name = f"{operation} {client}"
            allowed[name] = min(allowed[name], gaps[f"writes {client}"] + TOGETHER_SECONDS * TIMEOUT_FACTOR)
    return [f"{name}: the gap is longer than {allowed[name]} s" for name, seconds in gaps.items() if seconds > allowed[name]]


def needless_changes(failure: Failure, before: Leaderships, after: Leaderships) -> list[str]:
    """Coordinators may also leave a healthy broker, at the other end of a broken link."""
    if not failure.losers:
        return [f"{partition} changed from {state} to {after[partition]}" for partition, state in before.items()
                if partition[0] != BULK and after[partition] != state]
    return [f"healthy broker {leader} lost {partition}" for partition, (leader, _, _) in before.items()
            if partition[0] in TOPICS and leader not in failure.losers and after[partition][0] != leader]


def problems_of(step: Step | None, cluster: ThreeHosts, victim: int) -> list[str]:
    try:
        if step:
            step(cluster, victim)
    except AssertionError as problem:
        return [str(problem)]
    return []


def measure(cluster: ThreeHosts, failure: Failure, seconds_max: float) -> Result:
    """Only lost records are a problem on Kafka."""
    victim = cluster.admin(1).controller()
    traffic = Traffic(cluster, victim, page.client_timeouts() if failure.tunes_clients else {})
    if failure.prepare:
        failure.prepare(cluster, victim)
    wait_until(lambda: not traffic.interrupted(time.monotonic()), "steady traffic", TIMEOUT_SECONDS, POLL_SECONDS)
    progress(f"  the traffic is steady; the failure strikes broker {victim} at {time.strftime('%H:%M:%S')}")
    before, began = cluster.leaderships(3), time.monotonic()
    if failure.inject:
        failure.inject(cluster, victim)
    problems = problems_of(failure.inject_in_braid, cluster, victim)
    result = Result(observe(traffic, began, time.monotonic() - began + seconds_max), problems, cluster.log_ends())
    result.logs += "".join(f"\n--- {client}\n{traffic.log_path(client).read_text()[-CLIENT_LOG_CHARACTERS:]}" for client in CLIENTS)
    if isinstance(cluster.product, Braid):
        result.problems += missed_goals(failure, result.gaps) + needless_changes(failure, before, cluster.leaderships(3))
        if any("operation=WriteTxnMarkers" in broker.log() for broker in cluster.brokers.values()):
            result.problems.append("requests between brokers are in the audit log")
        result.problems += problems_of(failure.check, cluster, victim)
    traffic.stop()
    cluster.network.heal()
    if failure.repair and isinstance(cluster.product, Braid):
        failure.repair(cluster, victim)
    if lost := traffic.lost_records():
        result.problems.append(f"{len(lost)} records are lost, such as {lost[:5]}")
    return result
