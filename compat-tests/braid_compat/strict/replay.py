"""Runs one scenario, and judges each response against Kafka's."""

from __future__ import annotations

import collections
import dataclasses
import re
import threading
import time
from typing import Any

from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import CLOSED, GARBAGE, UNEXPECTED_RESPONSE, Unanswered
from braid_compat.client.guard import READS
from braid_compat.protocol.errors import NOT_AUTHORIZED, REFUSED_BY_SETTING, UNSUPPORTED_VERSION, codes_in, name_of
from braid_compat.protocol.schemas import api_named
from braid_compat.results import DIFFERS, HARMLESS, UNSUPPORTED, FieldDifference, Finding, NotRun, Result
from braid_compat.strict.catalog import Scenario
from braid_compat.strict.comparing import SORTED_BY, Difference, ExpectedDifferences, differences, in_order, is_local, shown_request
from braid_compat.strict.excuses import verdicts
from braid_compat.strict.recordings import Recording
from braid_compat.strict.session import SILENT, LeftOut, Session, holds, only_validates
from braid_compat.strict.steps import SOON_EARLIER, Call, Step, versions

UNADVERTISED = ("get_telemetry_subscriptions", "push_telemetry")  # Kafka serves these without listing them
WITHOUT_EFFECT = READS | {"fetch", "metadata"}  # later steps do not depend on whether these succeed


class SetupFailed(NotRun):
    pass


class Judge:
    """Collects the result of one scenario."""

    def __init__(self, result: Result, cluster: ClusterInfo, known: ExpectedDifferences, changes_brokers: bool = False) -> None:
        self.result, self._cluster, self._known, self._changes_brokers = result, cluster, known, changes_brokers
        self._kinds: set[str] = set()
        self._diverged_at = 0  # a step

    def check_permission(self, call: Call, new_codes: set[int]) -> None:
        """Raises NotRun if the cluster's ACLs or settings have refused the request."""
        if self._cluster.may_have_authorizer and (denied := new_codes & NOT_AUTHORIZED):
            raise NotRun(f"a right is missing: {call.api} got {name_of(min(denied))}")
        if not self._cluster.is_temporary and (refused := new_codes & REFUSED_BY_SETTING):
            raise NotRun(f"the cluster does not permit it: {call.api} got {name_of(min(refused))}")

    def compare(self, step: int, call: Call, kafka: Any, broker: Any, messages: list[str]) -> bool:
        """Returns whether the scenario can go on. Raises NotRun if the cluster has refused the request."""
        new_codes = codes_in(broker) - codes_in(kafka)
        self.check_permission(call, new_codes)
        self.result.compared += 1
        if kafka == CLOSED and call.version in self._cluster.versions.get(call.api, ()) and broker not in (CLOSED, SILENT) and _is_unserved(call):
            self.add(step, call, kafka, broker, messages, HARMLESS, "the broker serves a version that Kafka does not")
        elif UNSUPPORTED_VERSION in new_codes or (broker == CLOSED != kafka and call.api not in self._cluster.versions):
            self.add(step, call, kafka, broker, messages, UNSUPPORTED, "the broker refuses the request as unsupported")
            return call.api in WITHOUT_EFFECT
        else:
            self.add(step, call, kafka, broker, messages)
        return broker not in (SILENT, GARBAGE) and (broker != CLOSED or kafka == CLOSED or call.api in WITHOUT_EFFECT)

    def add(self, step: int, call: Call, kafka: Any, broker: Any, messages: list[str], verdict: str = "", reason: str = "") -> None:
        """Without a verdict, each difference gets its own."""
        self._known.compared.add((self.result.scenario, call.api))
        kafka, broker = (in_order(each, SORTED_BY.get(call.api, {})) for each in (kafka, broker))
        found = [each for each in differences(kafka, broker) if not is_local(self._cluster, self._changes_brokers, each, (kafka, broker))]
        judged = [(verdict, reason)] * len(found) if verdict else self._verdicts(step, call, found, kafka)
        new = []
        for difference, own in zip(found, judged):
            each = FieldDifference(*difference, *own, self._known.reason(self.result.scenario, call.api, difference))
            kind = repr((call.api, re.sub(r"/\d+", "/*", each.field), each.kafka, each.broker, each.verdict, each.known))
            if kind not in self._kinds:
                self._kinds.add(kind)
                new.append(each)
        if new:
            self.result.findings.append(Finding(step, call.api, call.version, shown_request(call.body), kafka, broker, messages, new))

    def _verdicts(self, step: int, call: Call, found: list[Difference], kafka: Any) -> list[tuple[str, str]]:
        """Once one broker has rightly refused a change that the other has made, their states differ, and only a missing response still counts."""
        judged = verdicts(self.result.scenario, call, found, kafka)
        if self._diverged_at:
            consequence = (HARMLESS, f"it may follow from the harmless difference in step {self._diverged_at}")
            return [consequence if path and own[0] != HARMLESS else own for (path, _, _), own in zip(found, judged)]
        if call.api not in WITHOUT_EFFECT and not only_validates(call) and any(
                path.endswith("/error_code") and 0 in codes and verdict == HARMLESS for (path, *codes), (verdict, _) in zip(found, judged)):
            self._diverged_at = step
        return judged


def _setup_failure(step: Step, responses: list[Any], expected: list[Any]) -> str:
    """How a set-up step has failed, or an empty string."""
    for call, kafka, broker in zip(step.calls, expected, responses):
        if isinstance(broker, str) and broker != kafka:
            return f"the response to {call.api} is '{broker}'"
        if new_codes := codes_in(broker) - codes_in(kafka) - {0}:
            return f"{call.api} got {name_of(min(new_codes))}"
    return "" if holds(step, responses) else "it timed out"


def _is_unserved(call: Call) -> bool:
    """Whether Kafka has closed the connection because of the version."""
    return call.version not in versions(call.api) or call.version == api_named(call.api).unstable


class Replay:
    """A version that the broker does not list is replaced by the nearest one that it does. That request has its effect, but is not compared."""

    def __init__(self, judge: Judge, cluster: ClusterInfo, session: Session) -> None:
        self._judge, self._cluster, self._session = judge, cluster, session
        self._left_out: collections.Counter[str] = collections.Counter()
        self._lacking: dict[str, tuple[int, Call]] = {}  # by API, the first call in a version that the broker lacks
        self._lacking_count = 0
        self._replaced_on: dict[str, bool] = {}  # by connection, whether its last request was replaced
        self._unprepared = ""  # the first optional set-up step that has failed, and how

    def run(self, steps: list[Step], recorded: list[list[Any]]) -> None:
        """Raises NotRun."""
        try:
            for number, (step, expected) in enumerate(zip(steps, recorded), 1):
                if not self._try(number, step, expected):
                    break
        except SetupFailed:
            self._add_missing_api(steps)
            raise
        finally:
            self._judge.result.left_out = dict(self._left_out)
        verdict = UNSUPPORTED if self._lacking_count > self._judge.result.compared else HARMLESS
        for number, call in self._lacking.values():
            self._add_lack(number, call, verdict if call.api in self._cluster.versions else UNSUPPORTED)

    def _try(self, number: int, step: Step, expected: list[Any]) -> bool:
        """Returns whether the scenario can go on. A difference after a failed set-up step says nothing about the broker."""
        findings = self._judge.result.findings
        count = len(findings)
        try:
            goes_on = self._play(number, step, expected)
        except (Unanswered, *UNEXPECTED_RESPONSE) as reason:
            text = str(reason) if isinstance(reason, Unanswered) else f"a response that the runner cannot use: {reason!r}"
            if step.setup:
                raise SetupFailed(f"{step.setup} failed: {text}") from None
            self._judge.add(number, step.calls[0], expected[0], text, [], DIFFERS)
            goes_on = False
        if self._unprepared and any(each.verdict == DIFFERS for finding in findings[count:] for each in finding.differences):
            del findings[count:]
            raise SetupFailed(self._unprepared)
        return goes_on

    def _fail_setup(self, step: Step, how: str) -> None:
        if not step.is_optional:
            raise SetupFailed(f"{step.setup} failed: {how}")
        self._unprepared = self._unprepared or f"{step.setup} failed: {how}"

    def _add_missing_api(self, steps: list[Step]) -> None:
        """A scenario whose own API the broker lacks is not supported, whatever became of its set-up."""
        for number, call in ((number, call) for number, step in enumerate(steps, 1) if not step.setup for call in step.calls):
            if call.api not in (*self._cluster.versions, *WITHOUT_EFFECT, *UNADVERTISED) and not isinstance(call.body, bytes):
                self._add_lack(number, call, UNSUPPORTED)
                return

    def _play(self, number: int, step: Step, expected: list[Any]) -> bool:
        offered = [self._offered(call, kafka) for call, kafka in zip(step.calls, expected)]
        if step.setup and None in offered:
            self._fail_setup(step, f"the broker does not list {step.calls[offered.index(None)].api}")
            return True
        for call, other in zip(step.calls, offered):
            if other != call:
                self._lacking.setdefault(call.api, (number, call))
                self._lacking_count += 1
                self._left_out[f"the broker lacks this version of {call.api}"] += 1
        if None in offered:
            return not step.holds and all(call.api in WITHOUT_EFFECT for call in step.calls)
        sent = Step(tuple(offered), step.holds)
        responses = self._session.play(sent)
        self._session.complete(sent, responses, expected)
        if step.setup and (failure := _setup_failure(sent, responses, expected)):
            for call, kafka, broker in zip(step.calls, expected, responses):
                self._judge.check_permission(call, codes_in(broker) - codes_in(kafka))
            self._fail_setup(step, failure)
            return True
        return self._compare(number, step, sent, responses, expected)

    def _compare(self, number: int, step: Step, sent: Step, responses: list[Any], expected: list[Any]) -> bool:
        goes_on = True
        for call, other, kafka, broker in zip(step.calls, sent.calls, expected, responses):
            if call.answer not in ("earlier", SOON_EARLIER):
                self._replaced_on[call.connection] = other != call
            if isinstance(broker, LeftOut):
                self._left_out[broker.reason] += 1
            elif self._replaced_on[call.connection] and broker not in (SILENT, GARBAGE):
                if call.api not in WITHOUT_EFFECT and set(map(bool, codes_in(kafka))) != set(map(bool, codes_in(broker))):
                    self._lacking.pop(call.api, None)
                    self._add_lack(number, call, UNSUPPORTED)
                    return False
            elif kafka is not None:
                goes_on &= self._judge.compare(number, call, kafka, broker, self._session.messages)
        if goes_on and not holds(sent, responses):
            if not any(each.verdict != HARMLESS for each in self._judge.result.differences()):
                self._judge.add(number, step.calls[0], "the awaited state", "timed out waiting for it", [], DIFFERS)
            return False
        if goes_on:
            self._session.settle(sent, responses)
        return goes_on

    def _offered(self, call: Call, kafka: Any) -> Call | None:
        """The call in a version that the broker lists, or None if it lacks the API."""
        if call.answer in ("earlier", SOON_EARLIER) or isinstance(call.body, bytes) or call.api in UNADVERTISED or (kafka == CLOSED and _is_unserved(call)):
            return call
        shared = [version for version in versions(call.api) if version in self._cluster.versions.get(call.api, ())]
        return dataclasses.replace(call, version=min(shared, key=lambda version: abs(version - call.version))) if shared else None

    def _add_lack(self, number: int, call: Call, verdict: str) -> None:
        listed = self._cluster.versions.get(call.api)
        has = f"lists versions {listed.start} to {listed.stop - 1}" if listed else "does not list the API"
        self._judge.add(number, call, f"lists version {call.version}", has, [], verdict, "requests in the missing versions were not compared")


def replay(scenario: Scenario, recording: Recording | None, cluster: ClusterInfo, known: ExpectedDifferences, stop: threading.Event) -> Result:
    """Raises Interrupted."""
    result, begin = Result(scenario.name, scenario.feature, scenario.obstacle(cluster)), time.monotonic()
    if recording is None or not recording.fits(scenario):
        result.obstacle = "it has no current recording of Kafka"
    elif not result.obstacle:
        with Session(cluster, stop) as session:
            try:
                Replay(Judge(result, cluster, known, scenario.is_cluster_wide), cluster, session).run(scenario.steps, recording.by_step(scenario))
            except NotRun as reason:
                result.obstacle = str(reason)
    result.seconds = round(time.monotonic() - begin, 2)
    return result
