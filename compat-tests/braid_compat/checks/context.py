"""What a scenario of the core or of a feature works with: a client, names of its own, and assertions."""

from __future__ import annotations

import contextlib
import dataclasses
import secrets
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any, TypeVar

from braid_compat.client.cleanup import remove
from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import NONE_YET, Unanswered
from braid_compat.client.guard import Guard
from braid_compat.client.routing import Client, polls
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.errors import NOT_AUTHORIZED, REFUSED_BY_SETTING, TRANSIENT, codes_in, name_of
from braid_compat.results import Interrupted, NotRun

Value = TypeVar("Value")
# Clients that write record format 2 choose no older version if the broker offers these. Some find the brokers with version 0 of Metadata, and nothing else.
OLDEST_IN_USE = {"metadata": 1, "join_group": 1}


class Failure(Exception):
    """The broker does not do what an application needs."""

    def __init__(self, what: str, actual: Any, expected: Any) -> None:
        super().__init__(f"{what}: expected {expected}, got {actual}")
        self.what, self.actual, self.expected = what, actual, expected


class NotSupported(Exception):
    """The broker says that it lacks the feature. The text says how."""


class SwitchedOff(NotSupported):
    """The broker says that its configuration disables the feature."""


@dataclasses.dataclass(frozen=True)
class Exchange:
    """A request and its response, which is None if there was none."""

    api: str
    version: int
    request: Fields
    response: Fields | None = None


def errors_in(response: Fields) -> list[str]:
    """The names of the errors at any depth."""
    return sorted(name_of(code) for code in codes_in(response) - {0})


def only(entries: list[Fields]) -> Fields:
    """The entry of a response to a request that named one resource."""
    if len(entries) != 1:
        raise Failure("number of entries", len(entries), 1)
    return entries[0]


def lasting_errors_in(response: Fields) -> list[str]:
    """Without those that a client overcomes by repeating the request, as after a change of leader."""
    return sorted(name_of(code) for code in codes_in(response) - {0, *TRANSIENT})


class Context:
    """Belongs to one scenario and one thread. As a context manager, it removes what the scenario has created.

    Its methods raise Failure, Unanswered, NotRun if a right is missing, and Interrupted once `stop` is set. In requests, the keywords `node` and `connection`
    choose a broker and name a connection, and all others are fields."""

    def __init__(self, cluster: ClusterInfo, stop: threading.Event) -> None:
        self.cluster, self._stop = cluster, stop
        self.prefix = f"{cluster.prefix}{secrets.token_hex(3)}-"
        self.client = Client(cluster, Guard(self.prefix, is_disposable=False), secrets.choice(list(cluster.brokers)))
        self.member_ids: set[str] = set()  # that the broker has given out; the cleanup removes them
        self.last = Exchange("", 0, {})
        self.response_count = 0
        self.left_out: dict[str, int] = {}
        self.is_effect_unseen = False
        self._name_count = 0

    def __enter__(self) -> Context:
        return self

    def __exit__(self, *_: object) -> None:
        self.client.close()
        self.client.versions = {}
        with contextlib.closing(self.client):
            remove(self.client, self.client.guard.named, self.member_ids)

    @property
    def timeout_ms(self) -> int:
        return int(self.cluster.timeout * 1000)

    def name(self, kind: str) -> str:
        """A new name for a topic, a group or another resource."""
        self._name_count += 1
        return f"{self.prefix}{kind}{self._name_count}"

    def ok(self, api: str, /, node: int | None = None, connection: str | None = None, **body: Any) -> Fields:
        """As call(), and the response must have no error."""
        response = self.call(api, node=node, connection=connection, **body)
        self.expect("errors", errors_in(response), [])
        return response

    def call(self, api: str, /, node: int | None = None, connection: str | None = None, **body: Any) -> Fields:
        """Repeats the request after transient errors, as a client library does."""
        return self._finish(self._begin(api, body), self.client.call(api, body, node, connection))

    def ask(self, api: str, /, node: int | None = None, connection: str | None = None, **body: Any) -> Fields:
        """Sends the request once."""
        return self.send(api, node=node, connection=connection, **body)()

    def send(self, api: str, /, node: int | None = None, connection: str | None = None, **body: Any) -> Callable[[], Fields]:
        """Sends the request once, and returns a function that waits for the response."""
        exchange, pending = self._begin(api, body), self.client.send(api, body, node, connection)

        def receive() -> Fields:
            self.last = exchange
            return self._finish(exchange, self.client.receive(pending))

        return receive

    def start(self, api: str, /, connection: str, **body: Any) -> Callable[[], Fields | None]:
        """As send() for a request to one broker, but the function returns None at once while the broker holds the response back."""
        exchange, (link,) = self._begin(api, body), self.client.send(api, body, None, connection).connections

        def poll() -> Fields | None:
            if (response := link.receive(time.monotonic())) == NONE_YET:
                return None
            if isinstance(response, str):
                self.last = exchange
                raise Unanswered(f"the response to {api} is '{response}'")
            return self._finish(exchange, response)

        return poll

    def post(self, api: str, /, connection: str | None = None, **body: Any) -> None:
        """Sends a request that has no response."""
        self._begin(api, body)
        self.client.send(api, body, None, connection, has_response=False)

    def expect(self, what: str, actual: Any, expected: Any) -> None:
        if actual != expected:
            raise Failure(what, actual, expected)

    def require(self, holds: object, what: str, actual: Any, expected: str) -> None:
        """For an expectation that is not one value, and that `expected` describes."""
        if not holds:
            raise Failure(what, actual, expected)

    def expect_error(self, response: Fields, *accepted: str) -> None:
        """The response must have an error, and only those with these names."""
        errors = errors_in(response)
        self.require(errors and set(errors) <= set(accepted), "errors", errors, " or ".join(accepted))

    def eventually(self, attempt: Callable[[], Value], seconds: float | None = None) -> Value:
        """Repeats `attempt` while it raises Failure. After the timeout, the last Failure stands."""
        for _ in polls(self.cluster.timeout if seconds is None else seconds):
            try:
                return attempt()
            except Failure as failure:
                last = failure
        raise last

    def pause(self, seconds: float) -> None:
        """For a scenario about time. Others wait with eventually()."""
        if self._stop.wait(seconds):
            raise Interrupted

    def leave_out(self, reason: str) -> None:
        """Reports a part of the scenario that does not apply to this cluster."""
        self.left_out[reason] = self.left_out.get(reason, 0) + 1

    def leave_out_effect(self, reason: str) -> None:
        """As leave_out(), for the part that shows that the feature does anything. The feature then cannot pass."""
        self.leave_out(reason)
        self.is_effect_unseen = True

    @contextlib.contextmanager
    def set_up(self, what: str) -> Iterator[None]:
        """A failure inside means "not run". Use it only for steps that another scenario tests."""
        try:
            yield
        except (Failure, Unanswered) as reason:
            raise NotRun(f"{what} failed: {reason}") from None

    def every_version(self, *apis: str, lowest: Mapping[str, int] | None = None) -> Iterator[None]:
        """Yields until each of the APIs has been sent in all versions that the broker offers and clients use, the oldest together and the newest together.
        `lowest` leaves out the versions that cannot express the scenario, but never the broker's newest."""
        for api in apis:
            self._begin(api, {})
        offered = {api: self.cluster.shared_versions(api) for api in apis}
        oldest = {**OLDEST_IN_USE, **(lowest or {})}
        chosen = {api: [each for each in versions if each >= oldest.get(api, 0)] or versions[-1:] for api, versions in offered.items()}
        rounds = max(map(len, chosen.values()))
        for number in range(rounds):
            with self.in_versions({api: versions[number * len(versions) // rounds] for api, versions in chosen.items()}):
                yield

    @contextlib.contextmanager
    def in_versions(self, versions: Mapping[str, int]) -> Iterator[None]:
        before = self.client.versions
        self.client.versions = {**before, **versions}
        try:
            yield
        finally:
            self.client.versions = before

    def require_version(self, api: str, lowest: int) -> None:
        """Raises NotSupported on a broker whose versions are too old to express the scenario."""
        if self._begin(api, {}).version < lowest:
            raise NotSupported(f"the broker does not list version {lowest} of {api}")

    def _begin(self, api: str, body: Fields) -> Exchange:
        if self._stop.is_set():
            raise Interrupted
        self.last = Exchange(api, -1, body)  # version_of() raises if the broker lacks the API
        self.last = Exchange(api, self.client.version_of(api), body)
        return self.last

    def _finish(self, exchange: Exchange, response: Fields) -> Fields:
        api, codes = exchange.api, codes_in(response)
        self.last = dataclasses.replace(exchange, response=response)
        self.response_count += 1
        if self.cluster.may_have_authorizer and (denied := codes & NOT_AUTHORIZED):
            raise NotRun(f"a right is missing: {api} got {name_of(min(denied))}")
        if not self.cluster.is_temporary and (refused := codes & REFUSED_BY_SETTING):
            raise NotRun(f"the cluster does not permit it: {api} got {name_of(min(refused))}")
        throttle_ms = response.get("throttle_time_ms", 0)  # a client sends nothing for this long
        self.require(throttle_ms <= self.cluster.timeout * 1000, "throttle_time_ms", throttle_ms, "less than the timeout")
        return response
