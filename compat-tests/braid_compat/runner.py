"""Runs many scenarios on one cluster, and leaves nothing of them behind."""

from __future__ import annotations

import concurrent.futures
import dataclasses
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import TypeVar

from braid_compat.checks import running
from braid_compat.checks.context import NotSupported, SwitchedOff
from braid_compat.checks.scenario import Check
from braid_compat.client import cleanup
from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import Unanswered
from braid_compat.client.discovery import is_alive
from braid_compat.limits import TIMED_OUT_SCENARIOS_MAX
from braid_compat.results import CORE, DIFFERS, FEATURES, NOT_RUN, STRICT, Interrupted, Result, Run
from braid_compat.selection import Scenario
from braid_compat.strict import catalog, recordings
from braid_compat.strict.comparing import ExpectedDifferences
from braid_compat.strict.replay import replay

Played = TypeVar("Played", bound=Scenario)
Outcome = TypeVar("Outcome")
BROKER_LOST, INTERRUPTED = "a broker has stopped responding", "the run was interrupted"
OVER_BUDGET = f"{TIMED_OUT_SCENARIOS_MAX} scenarios had already timed out; choose this one with --only"


def run_each(chosen: Sequence[Played], play: Callable[[Played], Outcome], jobs: int, stop: threading.Event) -> Iterator[tuple[Played, Outcome]]:
    """Yields the outcomes as they come. Once `stop` is set, it waits only for the running scenarios.

    The strict scenarios run after the others, and the cluster-wide ones last and alone. Those with transactions do not run beside each other, because
    Kafka verifies concurrent writes in one batch, and may then give an old client the error code of a new one."""
    def unless_stopped(scenario: Played) -> Outcome:
        if stop.is_set():
            raise Interrupted
        return play(scenario)

    for is_strict, is_cluster_wide in ((False, False), (True, False), (True, True)):
        with concurrent.futures.ThreadPoolExecutor(1) as serial, concurrent.futures.ThreadPoolExecutor(max(jobs - 1, 1)) as parallel:
            futures = {(serial if is_cluster_wide or each.ends_transactions or jobs == 1 else parallel).submit(unless_stopped, each): each
                       for each in chosen if (each.level == STRICT, each.is_cluster_wide) == (is_strict, is_cluster_wide)}
            try:
                for future in concurrent.futures.as_completed(futures):
                    if not isinstance(future.exception(), Interrupted):
                        yield futures[future], future.result()
            except BaseException:
                stop.set()
                raise


def leftovers(cluster: ClusterInfo, prefix: str) -> str:
    """Removes everything with the prefix. Returns a sentence if some of it may be left."""
    try:
        left = cleanup.sweep(cluster, prefix)
        problem = f"{len(left)} resources could not be removed, such as {left[0]}" if left else ""
    except Unanswered as reason:
        problem = f"The final cleanup failed: {reason}"
    return problem and f"{problem}. To try again, add --clean-up {prefix} to the command."


def mode_of(cluster: ClusterInfo) -> str:
    """The options that decide which steps a scenario may take."""
    return ("disposable cluster" if cluster.is_disposable else "cluster in use") + ", SCRAM login" * (cluster.security.mechanism in cleanup.SCRAM_MECHANISMS)


class Runner:
    """One run. Setting `stop` ends it early, after its cleanup."""

    def __init__(self, cluster: ClusterInfo, known: ExpectedDifferences, stop: threading.Event, fails_on_strict: bool = True) -> None:
        self._cluster, self._known, self._stop, self._fails_on_strict = cluster, known, stop, fails_on_strict
        self._recorded: dict[str, recordings.Recording] = {}
        self._absences: dict[str, NotSupported | None] = {}  # by feature
        self._probing = {name: threading.Lock() for name in running.all_features()}
        self._timed_out: list[str] = []
        self._is_lost = self._has_core_failed = False
        self.is_complete = True  # whether the brokers have responded to the end, and nothing is left on them

    def run(self, target: str, chosen: Sequence[Scenario], jobs: int, on_result: Callable[[Result], None]) -> Run:
        begin, date, results = time.monotonic(), time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()), {}
        self._recorded = recordings.load([each for each in chosen if isinstance(each, catalog.Scenario)])
        try:
            for scenario, result in run_each(chosen, self._play_within_budget, jobs, self._stop):
                results[scenario.name] = self._labelled(scenario, result)
                on_result(results[scenario.name])
        finally:
            left = "" if self._cluster.is_temporary else leftovers(self._cluster, self._cluster.prefix)
        harmful = "" if self._cluster.is_disposable else left  # its scenarios may leave what even Kafka cannot delete
        self.is_complete = not harmful and not self._is_lost and self._cluster.unanswered.keys().isdisjoint(cleanup.DELETIONS)
        ordered = [results.get(each.name) or self._labelled(each, Result(each.name, each.feature, INTERRUPTED)) for each in chosen]
        sizes = {level: {name: len(each.checks) for name, each in running.all_features().items() if each.level == level} for level in (CORE, FEATURES)}
        return Run(target, self._cluster.prefix, time.monotonic() - begin, ordered, self._notices(ordered) + [left] * bool(left), sizes, target, date,
                   is_lost=self._is_lost, problem=self._problem(ordered, harmful), mode=mode_of(self._cluster))

    def _notices(self, results: list[Result]) -> list[str]:
        notices = ["A broker stopped responding during the run, so some differences may have no other cause."] * self._is_lost
        notices += [f"The runner did without {api}, which failed before the first scenario: {reason}." for api, reason in self._cluster.unanswered.items()]
        if left_out := sum(count for each in results if each.level == STRICT for count in each.left_out.values()):
            notices.append(f"{left_out} requests were left out, because they are unsafe on a cluster in use or the broker lacks their version.")
        if self._cluster.hides_settings and self._recorded:
            notices.append("The broker's settings could not be read, so a difference may be caused by one that is not Kafka's default.")
        return notices + self._known.notices()

    def _problem(self, results: list[Result], left: str) -> str:
        problems = {
            "The run was interrupted.": self._stop.is_set(),
            "A broker stopped responding.": self._is_lost,
            "The cleanup is incomplete.": left,
            "The broker fails at deletion requests.": not self.is_complete,
            "The run ended early, because too many scenarios timed out.": any(each.obstacle == OVER_BUDGET and each.level != STRICT for each in results),
            "No scenario could run.": all(each.verdict == NOT_RUN or each.absence for each in results)}
        return next((sentence for sentence, holds in problems.items() if holds), "")

    def _play_within_budget(self, scenario: Scenario) -> Result:
        """After too many timeouts, it leaves out the rest. The core still runs until it has its verdict, and so do strict scenarios that count."""
        if isinstance(scenario, Check) and (absence := running.unlisted_api(scenario, self._cluster)):
            return Result(scenario.name, scenario.feature, absence=absence)
        is_needed = not self._has_core_failed if scenario.level == CORE else scenario.level == STRICT and self._fails_on_strict
        if len(self._timed_out) >= TIMED_OUT_SCENARIOS_MAX and not is_needed:
            return Result(scenario.name, scenario.feature, OVER_BUDGET)
        begin = time.monotonic()
        result = self._play(scenario)
        if result.verdict in (DIFFERS, NOT_RUN) and time.monotonic() - begin >= self._cluster.timeout:
            self._timed_out.append(scenario.name)
        if scenario.level == CORE and result.differs:
            self._has_core_failed = True
        return result

    def _play(self, scenario: Scenario) -> Result:
        if self._is_lost and not is_alive(self._cluster, briefly=True):
            return Result(scenario.name, scenario.feature, BROKER_LOST)
        if absence := self._absence(scenario):
            return Result(scenario.name, scenario.feature, absence=str(absence), is_switched_off=isinstance(absence, SwitchedOff))
        result = running.play(scenario, self._cluster, self._stop) if isinstance(scenario, Check) else self._replay(scenario)
        if self._stop.is_set():  # Ctrl-C also stops the temporary broker
            raise Interrupted
        if result.verdict in (DIFFERS, NOT_RUN) and not is_alive(self._cluster):
            self._is_lost = True
        return result

    def _replay(self, scenario: catalog.Scenario) -> Result:
        result = replay(scenario, self._recorded.get(scenario.name), self._cluster, self._known, self._stop)
        if result.differs and scenario.name in catalog.TIMED:
            result = replay(scenario, self._recorded.get(scenario.name), self._cluster, self._known, self._stop)
        return result

    def _absence(self, scenario: Scenario) -> NotSupported | None:
        """Strict scenarios that can fail the run are played even without their feature, so that a table of known differences can name what is missing."""
        if scenario.feature not in self._probing or (scenario.level == STRICT and self._fails_on_strict):
            return None
        with self._probing[scenario.feature]:
            if scenario.feature not in self._absences:
                self._absences[scenario.feature] = running.absence_of(running.all_features()[scenario.feature], self._cluster, self._stop)
            return self._absences[scenario.feature]

    def _labelled(self, scenario: Scenario, result: Result) -> Result:
        is_informational = scenario.level == STRICT and not self._fails_on_strict
        return dataclasses.replace(result, level=scenario.level, impact=scenario.impact, is_informational=is_informational)
