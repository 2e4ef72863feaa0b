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
from braid_compat.strict.comparing import ABSENT, HARMLESS_TABLE, ExpectedDifferences, differences, is_local, is_offset_beside_error, shown_request
from braid_compat.strict.recordings import Recording
from braid_compat.strict.session import SILENT, LeftOut, Session, holds
from braid_compat.strict.steps import SOON_EARLIER, Call, Step, versions

UNADVERTISED = ("get_telemetry_subscriptions", "push_telemetry")  # Kafka serves these without listing them
WITHOUT_EFFECT = READS | {"fetch", "metadata"}  # later steps do not depend on whether these succeed


class Judge:
    """Collects the result of one scenario."""

    def __init__(self, result: Result, cluster: ClusterInfo, known: ExpectedDifferences, changes_brokers: bool = False) -> None:
        self.result, self._cluster, self._known, self._changes_brokers = result, cluster, known, changes_brokers
        self._kinds: set[str] = set()

    def compare(self, step: int, call: Call, kafka: Any, broker: Any, messages: list[str]) -> bool:
        """Returns whether the scenario can go on. Raises NotRun if the cluster has refused the request."""
        new_codes = codes_in(broker) - codes_in(kafka)
        if self._cluster.may_have_authorizer and (denied := new_codes & NOT_AUTHORIZED):
            raise NotRun(f"a right is missing: {call.api} got {name_of(min(denied))}")
        if not self._cluster.is_temporary and (refused := new_codes & REFUSED_BY_SETTING):
            raise NotRun(f"the cluster does not permit it: {call.api} got {name_of(min(refused))}")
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
        found = []
        for difference in differences(kafka, broker):
            if is_local(self._cluster, self._changes_brokers, difference, (kafka, broker)):
                continue
            judged = (verdict, reason) if verdict else _verdict(self.result.scenario, call.api, difference, kafka)
            each = FieldDifference(*difference, *judged, self._known.reason(self.result.scenario, call.api, difference))
            kind = repr((call.api, re.sub(r"/\d+", "/*", each.field), each.kafka, each.broker, each.verdict, each.known))
            if kind not in self._kinds:
                self._kinds.add(kind)
                found.append(each)
        if found:
            self.result.findings.append(Finding(step, call.api, call.version, shown_request(call.body), kafka, broker, messages, found))


_HARMLESS = ExpectedDifferences(HARMLESS_TABLE)


def _verdict(scenario: str, api: str, difference: tuple[str, Any, Any], kafka: Any) -> tuple[str, str]:
    path, _, broker = difference
    if reason := _HARMLESS.reason(scenario, api, difference):
        return HARMLESS, reason
    if is_offset_beside_error(api, path, kafka):
        return HARMLESS, "clients ignore the offsets of a partition that has an error"
    if api == "api_versions" and re.match(r"/(api_keys|\w+_features)", path):
        return (UNSUPPORTED, "the broker does not list it") if broker == ABSENT else (HARMLESS, "clients choose among the versions that a broker lists")
    return DIFFERS, ""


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

    def run(self, steps: list[Step], recorded: list[list[Any]]) -> None:
        try:
            for number, (step, expected) in enumerate(zip(steps, recorded), 1):
                try:
                    if not self._play(number, step, expected):
                        break
                except (Unanswered, *UNEXPECTED_RESPONSE) as reason:
                    text = str(reason) if isinstance(reason, Unanswered) else f"a response that the runner cannot use: {reason!r}"
                    self._judge.add(number, step.calls[0], expected[0], text, [], DIFFERS)
                    break
        finally:
            self._judge.result.left_out = dict(self._left_out)
        verdict = UNSUPPORTED if self._lacking_count > self._judge.result.compared else HARMLESS
        for number, call in self._lacking.values():
            self._add_lack(number, call, verdict if call.api in self._cluster.versions else UNSUPPORTED)

    def _play(self, number: int, step: Step, expected: list[Any]) -> bool:
        """Returns whether the scenario can go on."""
        offered = [self._offered(call, kafka) for call, kafka in zip(step.calls, expected)]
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
