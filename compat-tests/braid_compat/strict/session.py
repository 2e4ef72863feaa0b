"""Plays the steps of one scenario on one cluster."""

from __future__ import annotations

import collections
import dataclasses
import itertools
import threading
import time
from collections.abc import Sequence
from typing import Any

from braid_compat.client.cleanup import MARKER_KEY, remove
from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import NONE_YET, Connection, Response, Unanswered, encode
from braid_compat.client.guard import GROUP, Denied, Guard
from braid_compat.client.routing import Client, merged, polls
from braid_compat.limits import LATE_SECONDS, SETTLE_SECONDS, SOON_SECONDS
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.errors import LOAD_IN_PROGRESS, NOT_AUTHORIZED, PARTITION_NOT_READY, UNSUPPORTED_VERSION, codes_in, values_of
from braid_compat.results import Interrupted, NotRun
from braid_compat.strict.names import Names
from braid_compat.strict.steps import SOON, SOON_EARLIER, Call, Step
from braid_compat.strict.symbols import Symbols

SILENT = "no response"  # within the timeout
METADATA_CHANGES = ("create_topics", "delete_topics", "create_partitions", "alter_configs", "incremental_alter_configs")
MARKER_VALUES = range(45_001, 60_000)  # within the default bounds of MARKER_KEY
FINAL_ERRORS = {*NOT_AUTHORIZED, UNSUPPORTED_VERSION}  # waiting does not end these
_numbers = itertools.count()


@dataclasses.dataclass(frozen=True)
class LeftOut:
    """Stands for the response to a request that was not sent."""

    reason: str


@dataclasses.dataclass
class Due:
    """A request that was sent to one or more brokers."""

    api: str
    connections: list[Connection]
    responses: list[Response] = dataclasses.field(default_factory=list)
    left_out: LeftOut | None = None


def holds(step: Step, responses: Sequence[Any]) -> bool:
    """A response of an unexpected shape does not meet the condition."""
    try:
        return step.holds is None or any(isinstance(each, LeftOut) for each in responses) or bool(step.holds(*responses))
    except (AttributeError, LookupError, TypeError):
        return False


class Session:
    """A context manager that removes the scenario's resources at its end. Each session has a prefix of its own, so several can run at once.
    Its methods raise Unanswered, NotRun, and Interrupted once `stop` is set."""

    def __init__(self, cluster: ClusterInfo, stop: threading.Event | None = None) -> None:
        number = next(_numbers)
        own, home = f"{cluster.prefix}{number % 0x10000:04x}", list(cluster.brokers)[number % len(cluster.brokers)]
        self._cluster, self._stop = cluster, stop or threading.Event()
        self._client = Client(cluster, Guard(own, cluster.is_disposable), home)
        self._names, self._symbols = Names(cluster, f"{own}-", home), Symbols()
        self._marker: Fields | None = {"resource_type": GROUP, "resource_name": f"{own}.marker"}  # None if the cluster does not take it
        self._marker_values = itertools.cycle(MARKER_VALUES)
        self._due: dict[str, collections.deque[Due]] = collections.defaultdict(collections.deque)  # by the name of the connection
        self._received: list[Any] = []  # the last step's responses, with their ids not yet replaced by symbols
        self._symbols_before = 0  # their number before those responses
        self.messages: list[str] = []  # the error messages of the last step, which are not compared

    def __enter__(self) -> Session:
        return self

    def __exit__(self, *_: object) -> None:
        self._client.close()
        try:
            remove(self._client, self._client.guard.named, self._symbols.values_of("member_id"))
        finally:
            self._client.close()

    def play(self, step: Step, soon_seconds: float = SOON_SECONDS) -> list[Any]:
        """The normalized response to each call. A step with a condition is repeated until that holds, an error rules it out, or the time is over."""
        for _ in polls(self._cluster.timeout):
            if self._stop.is_set():
                raise Interrupted
            self.messages = []
            for call in step.calls:
                self._send(call)
            soon = time.monotonic() + soon_seconds
            self._received, self._symbols_before = [self._receive(call, soon) for call in step.calls], self._symbols.count()
            responses = self._normalized(step)
            if len(responses) == 1 and step.calls[0].answer == "now" and codes_in(responses[0]) == {LOAD_IN_PROGRESS}:
                continue  # the broker is fetching a block of producer ids
            if holds(step, responses) or any(isinstance(each, str) or codes_in(each) & FINAL_ERRORS for each in responses):
                break
        return responses

    def complete(self, step: Step, responses: list[Any], others: Sequence[Any]) -> None:
        """Waits longer for the responses that another broker has sent at once, and fills them in."""
        deadline = time.monotonic() + min(LATE_SECONDS, self._cluster.timeout)
        late = [index for index, (own, other) in enumerate(zip(responses, others)) if own == NONE_YET != other]
        for index in late:
            self._received[index] = self._receive(dataclasses.replace(step.calls[index], answer=SOON_EARLIER), deadline)
        if late:
            responses[:] = self._normalized(step)

    def settle(self, step: Step, responses: Sequence[Any]) -> None:
        """Waits until every broker has applied the step's changes of topics and configuration."""
        for call, response in zip(step.calls, responses):
            if call.api in METADATA_CHANGES and isinstance(response, dict) and 0 in codes_in(response) and not only_validates(call):
                self._await_marker()
                if call.is_setup and codes_in(response) == {0}:
                    self._await_leaders(self._names.request(call, call.body)["topics"])

    def _normalized(self, step: Step) -> list[Any]:
        """Ids get their symbols in the order of the calls, whichever response came first."""
        self._symbols.keep_first(self._symbols_before)
        return [self._symbols.told(call.api, each) if isinstance(each, dict) else each for call, each in zip(step.calls, self._received)]

    def _send(self, call: Call) -> None:
        if call.answer in ("earlier", SOON_EARLIER):
            return
        body = call.body if isinstance(call.body, bytes) else self._names.request(call, self._symbols.asked(call.body))
        due = Due(call.api, [])
        try:
            parts = self._client.route(call.api, call.version, body)
            if len(parts) > 1:  # either all parts are sent, or none
                self._client.guard.check(call.api, call.version, encode(call.api, call.version, body))
            for node, part in parts:
                due.connections.append(self._client.connection(call.connection, node))
                due.connections[-1].send(call.api, call.version, part, call.client_id, has_response=call.answer != "never")
        except Denied as reason:
            due.left_out = LeftOut(str(reason))
        if call.answer != "never":
            self._due[call.connection].append(due)

    def _receive(self, call: Call, soon: float) -> Any:
        if call.answer in ("later", "never"):
            return None
        if not self._due[call.connection]:  # it came sooner than from Kafka
            return NONE_YET
        due, may_wait = self._due[call.connection][0], call.answer in (SOON, SOON_EARLIER)
        deadline = soon if may_wait else time.monotonic() + self._cluster.timeout
        for connection in [] if due.left_out else due.connections[len(due.responses):]:
            response = connection.receive(deadline)
            if response == NONE_YET:
                return NONE_YET if may_wait else SILENT
            due.responses.append(response)
        self._due[call.connection].popleft()
        if due.left_out:
            return due.left_out
        response = merged(due.responses)
        if isinstance(response, str):
            return response
        plain = self._names.response(due.api, response)
        self.messages += filter(None, values_of(plain, "error_message"))
        if call.is_setup:
            plain["topics"] = [{name: value for name, value in topic.items() if name != "configs"} for topic in plain["topics"]]
        return plain

    def _await_marker(self) -> None:
        """Kafka's brokers follow the controller's log. One that shows a later change knows the earlier ones, and one that shows two has acted on them too."""
        client = self._client
        for _ in range(2):
            value = str(next(self._marker_values))
            if self._marker and client.supports("incremental_alter_configs") and client.supports("describe_configs"):
                change = {**self._marker, "configs": [{"name": MARKER_KEY, "config_operation": 0, "value": value}]}
                if codes_in(client.ask("incremental_alter_configs", {"resources": [change]})) == {0} and self._shows_marker(self._marker, value):
                    continue
            self._marker = None
            time.sleep(SETTLE_SECONDS)
            return

    def _shows_marker(self, marker: Fields, value: str) -> bool:
        def shows(node: int) -> bool:
            for _ in polls(self._cluster.timeout):
                described = self._client.ask("describe_configs", {"resources": [{**marker, "configuration_keys": [MARKER_KEY]}]}, node)
                values = [each["value"] for result in described["results"] for each in result["configs"] if each["name"] == MARKER_KEY]
                if value in values or not values:
                    return bool(values)
            return False

        return all(map(shows, self._cluster.brokers))

    def _await_leaders(self, topics: list[Fields]) -> None:
        def is_served(response: Fields) -> bool:
            return not codes_in(response) & PARTITION_NOT_READY and -1 not in values_of(response, "leader_id")

        asked = {"topics": [{"name": topic["name"]} for topic in topics], "allow_auto_topic_creation": False}
        metadata = self._client.ask_until("the new topics", is_served, "metadata", asked)
        self._client.learn(metadata)
        for topic in metadata["topics"]:
            leaders = set(values_of(topic, "leader_id"))
            if len(leaders) > 1:
                raise NotRun("the cluster has ignored the replica assignment, and the scenario needs all partitions of a topic on one broker")
            if not leaders:
                raise Unanswered("a new topic has no partitions")
            partitions = [{"partition_index": partition["partition_index"], "timestamp": -1} for partition in topic["partitions"]]
            self._client.ask_until("the new partitions", is_served, "list_offsets",
                                   {"replica_id": -1, "topics": [{"name": topic["name"], "partitions": partitions}]})


def only_validates(call: Call) -> bool:
    return isinstance(call.body, dict) and bool(call.body.get("validate_only"))
