"""A client of the cluster under test: its connections, and the choice of the brokers that get a request."""

from __future__ import annotations

import copy
import dataclasses
import itertools
import time
from collections.abc import Callable, Iterator
from typing import Any, Union

from braid_compat.client.cluster_info import LOOKUP_VERSIONS, ClusterInfo
from braid_compat.client.connection import CLIENT_ID, CLOSED, NONE_YET, Address, Connection, Response, Unanswered
from braid_compat.client.guard import Guard
from braid_compat.client.topics import BY_LEADER, Topic, partitions_of, replaces_names, split, structs_with_only_an_id
from braid_compat.limits import POLL_SECONDS_FIRST, POLL_SECONDS_MAX
from braid_compat.protocol.codec import Fields, uuid_text
from braid_compat.protocol.errors import COORDINATOR_NOT_READY, PARTITION_NOT_READY, TRANSIENT, codes_in, name_of, values_of
from braid_compat.protocol.schemas import api_named

GROUP_KEY, TRANSACTION_KEY, SHARE_KEY = range(3)  # the key types of FindCoordinator
# The field that holds the key of a request's coordinator.
KEY_FIELDS = {
    **dict.fromkeys("""alter_share_group_offsets consumer_group_heartbeat delete_share_group_offsets heartbeat join_group leave_group offset_commit
                       offset_delete offset_fetch share_group_heartbeat streams_group_heartbeat streams_group_topology_description_update sync_group
                       txn_offset_commit""".split(), (GROUP_KEY, "group_id")),
    **dict.fromkeys(("add_offsets_to_txn", "end_txn", "init_producer_id"), (TRANSACTION_KEY, "transactional_id")),
    "add_partitions_to_txn": (TRANSACTION_KEY, "v3_and_below_transactional_id"),
}
# From this version on, a request has a list of keys, or of elements with a key. It is split by coordinator.
KEY_LISTS = {
    **dict.fromkeys(("consumer_group_describe", "share_group_describe", "streams_group_describe"), (0, GROUP_KEY, "group_ids")),
    "add_partitions_to_txn": (4, TRANSACTION_KEY, "transactions"),
    "delete_groups": (0, GROUP_KEY, "groups_names"),
    "describe_groups": (0, GROUP_KEY, "groups"),
    "describe_share_group_offsets": (0, GROUP_KEY, "groups"),
    "describe_transactions": (0, TRANSACTION_KEY, "transactional_ids"),
    "offset_fetch": (8, GROUP_KEY, "groups"),
}
TO_EVERY_BROKER = ("list_groups", "list_transactions")
TO_ONE_LEADER = ("alter_replica_log_dirs", "describe_log_dirs", "write_txn_markers", *BY_LEADER)  # of any topic that the request names
TO_CONTROLLER = """alter_partition_reassignments create_partitions create_topics delete_topics elect_leaders list_partition_reassignments
                   update_features""".split()
MERGED_LISTS = ("groups", "responses", "topics", "results", "results_by_transaction", "transaction_states")
# The requests that show whether a coordinator has loaded its state.
PROBES = {GROUP_KEY: ("describe_groups", "groups"), TRANSACTION_KEY: ("describe_transactions", "transactional_ids")}
HOME = "home"
# A broker's id, HOME, the leader of a (topic, partition), or the coordinator of a (key type, key).
Target = Union[int, str, tuple[str, int], tuple[int, str]]


class Undecodable(Unanswered):
    """A response has arrived, but it is not one of the protocol."""


def has_transient_error(response: Fields) -> bool:
    return bool(codes_in(response) & TRANSIENT)


def polls(seconds: float) -> Iterator[None]:
    """Yields at once, and then after growing pauses until the time is over."""
    deadline, pause = time.monotonic() + seconds, POLL_SECONDS_FIRST
    yield
    while time.monotonic() < deadline:
        time.sleep(pause)
        pause = min(2 * pause, POLL_SECONDS_MAX)
        yield


def merged(responses: list[Response]) -> Response:
    """The responses of several brokers as one."""
    parts = [response for response in responses if isinstance(response, dict)]
    if len(parts) < len(responses) or len(parts) == 1:
        return next((response for response in responses if isinstance(response, str)), responses[0])
    whole = next((part for part in parts if part.get("error_code")), parts[0])
    return {name: [each for part in parts for each in part[name]] if name in MERGED_LISTS else value for name, value in whole.items()}


@dataclasses.dataclass(frozen=True)
class Pending:
    """A request that was sent, in parts if it concerns several brokers."""

    api: str
    version: int
    connections: list[Connection]


class Client:
    """Belongs to one thread. `home` is the broker that gets the requests which any broker can serve. Its methods raise Unanswered and guard.Denied.

    A request may have the fields of all versions, and gives its topics by name. Where a version has ids instead, the client looks them up,
    and adds the names to the response. It follows leaders and coordinators that move. On an undiscovered cluster, `home` is the id of a bootstrap
    address, and the client also follows brokers that stop, start or are added."""

    def __init__(self, cluster: ClusterInfo, guard: Guard, home: int, client_id: str | None = CLIENT_ID) -> None:
        self.cluster, self.guard, self.home, self._client_id = cluster, guard, home, client_id
        self.versions: dict[str, int] = {}  # by API, the version to use instead of the newest
        self.retries = 0  # of all calls
        self._topics: dict[str | bytes, Topic] = {}  # by name and by id
        self._stale: set[str] = set()  # the topics to look up before their next request
        self._leader = home  # of the last request that named a topic: the later requests of a fetch session may name none
        self._controller = None if cluster.bootstrap else cluster.controller
        self._coordinators: dict[tuple[int, str], int] = {}
        self._connections: dict[tuple[str | None, Address], Connection] = {}
        self._lookup_nodes = itertools.cycle(cluster.bootstrap)

    def connection(self, name: str | None, node: int) -> Connection:
        """Opens it again if the broker has closed it. The runner's own requests have the name None."""
        address = self.cluster.address(node)
        known = self._connections.get((name, address))
        if known is None or known.is_over:
            if known:
                known.close()
            known = self._connections[name, address] = Connection(address, self.cluster.security, self.guard, self.cluster.timeout)
        return known

    def _discard(self, connections: list[Connection]) -> None:
        for key in [key for key, connection in self._connections.items() if connection in connections]:
            self._connections.pop(key).close()

    def close(self) -> None:
        while self._connections:
            self._connections.popitem()[1].close()

    def supports(self, api: str) -> bool:
        """Whether the runner can use the API for its own requests."""
        return api not in self.cluster.unanswered and bool(self.cluster.shared_versions(api))

    def version_of(self, api: str) -> int:
        """The version in which the API is sent."""
        if api in self.versions:
            return self.versions[api]
        if not (shared := self.cluster.shared_versions(api)):
            raise Unanswered(f"the broker does not support {api}")
        return shared[-1]

    def send(self, api: str, body: Fields, node: Target | None = None, connection: str | None = None, has_response: bool = True) -> Pending:
        """Sends a request without waiting. The responses of one connection must be received in the order of its requests."""
        version = self.version_of(api)
        if self._stale or node is None:
            self._refresh(self._topics_in(api, body, node))
        if replaces_names(api, version):
            body = copy.deepcopy(body)
            for struct, name in structs_with_only_an_id(api_named(api).messages[0], version, body):
                if "topic_id" not in struct:
                    struct["topic_id"] = self.topic(struct[name]).id
        parts = self.route(api, version, body) if node is None else [(self.locate(node), body)]
        pending = Pending(api, version, [self.connection(connection, target) for target, _ in parts])  # no part is sent unless all can be
        for each, (_, part) in zip(pending.connections, parts):
            each.send(api, version, part, self._client_id, has_response)
        return pending

    def receive(self, pending: Pending) -> Fields:
        deadline = time.monotonic() + self.cluster.timeout
        responses = [connection.receive(deadline) for connection in pending.connections]
        if NONE_YET in responses:  # a late response would be taken for that of the next request
            self._discard(pending.connections)
        response = merged(responses)
        if response == NONE_YET:
            raise Unanswered(f"no response to {pending.api} within {self.cluster.timeout:g} s")
        if isinstance(response, str):
            raise (Unanswered if response == CLOSED else Undecodable)(f"the response to {pending.api} is '{response}'")
        if replaces_names(pending.api, pending.version):
            for struct, name in structs_with_only_an_id(api_named(pending.api).messages[1], pending.version, response):
                if struct["topic_id"] in self._topics:
                    struct[name] = self._topics[struct["topic_id"]].name
        return response

    def ask(self, api: str, body: Fields, node: Target | None = None, connection: str | None = None) -> Fields:
        """Sends a request once, and returns the response."""
        try:
            return self.receive(self.send(api, body, node, connection))
        except Unanswered:
            self._distrust(api, body, node)
            if self.cluster.bootstrap:  # a restart may have ended the others too
                self._discard([each for (name, _), each in self._connections.items() if name is None and not each.is_busy])
            raise

    def call(self, api: str, body: Fields, node: Target | None = None, connection: str | None = None, *,
             is_transient: Callable[[Fields], bool] = has_transient_error, resend: bool = False) -> Fields:
        """Like a client library, it repeats the request after a transient error, until the timeout. Partitions that have their result are not repeated.

        Only with `resend` does it also repeat a request that got no response, and that may have had its effect."""
        finished: list[Response] = []
        outcome: Fields | Unanswered
        for attempt, _ in enumerate(polls(self.cluster.timeout)):
            self.retries += attempt > 0
            try:
                outcome = self.ask(api, body, node, connection)
            except Unanswered as failure:
                if not resend or isinstance(failure, Undecodable):
                    raise
                outcome = failure
                continue
            if not is_transient(outcome):
                break
            self._distrust(api, body, node)
            if api in BY_LEADER:
                repeats = {key: is_transient(each) for key, each in partitions_of(api, outcome).items()}
                bodies, responses = (split(lists, message, lambda topic, index, repeats=repeats: repeats.get((topic, index)))  # type: ignore[misc]
                                     for lists, message in zip(BY_LEADER[api], (body, outcome)))
                if True in bodies and False in responses:
                    finished.append(responses[False])
                    body, outcome = bodies[True], responses[True]
        if isinstance(outcome, Unanswered):
            raise outcome
        whole = merged([outcome, *finished])
        assert isinstance(whole, dict)
        return whole

    def topic(self, name: str) -> Topic:
        """Waits until the topic exists and each of its partitions has a leader."""
        def is_ready(response: Fields) -> bool:
            return not codes_in(response) & PARTITION_NOT_READY and -1 not in values_of(response, "leader_id")

        if name not in self._topics:
            response = self.ask_until("a topic and its leaders", is_ready, "metadata", {"topics": [{"name": name}], "allow_auto_topic_creation": False})
            self.learn(response)
            if name not in self._topics:
                raise Unanswered(f"metadata has no partitions of a topic: {name_of(max(codes_in(response), default=0))}")
        return self._topics[name]

    def learn(self, metadata: Fields) -> None:
        """Takes the ids and the leaders from a Metadata response, and the brokers of an undiscovered cluster."""
        if self.cluster.bootstrap:
            self.cluster.brokers = {broker["node_id"]: broker for broker in metadata["brokers"]}
        for each in (topic for topic in metadata["topics"] if topic["partitions"]):
            leaders = {partition["partition_index"]: partition["leader_id"] for partition in each["partitions"]}
            if not self.cluster.bootstrap and not set(leaders.values()) <= {-1, *self.cluster.brokers}:
                raise Unanswered("metadata names a leader that is not among the brokers")
            topic = Topic(each["name"], each.get("topic_id", bytes(16)), leaders)
            self._topics |= dict.fromkeys([topic.name, *[topic.id] * any(topic.id)], topic)

    def forget(self, name: str) -> None:
        """For a topic that has grown or was deleted."""
        self._topics.pop(name, None)

    def ask_until(self, what: str, holds: Callable[[Fields], object], api: str, body: Fields, node: int | None = None) -> Fields:
        for _ in polls(self.cluster.timeout):
            response = self._look_up(api, body, node)
            if holds(response):
                return response
        raise Unanswered(f"timed out after {self.cluster.timeout:g} s waiting for {what}")

    def _look_up(self, api: str, body: Fields, node: int | None = None) -> Fields:
        """Asks the bootstrap addresses in turn, since any of them may be down or out of date. It does not queue behind a pending request."""
        if node is None and api in LOOKUP_VERSIONS:
            node = next(self._lookup_nodes, self.home)
        is_busy = any(name is None and each.is_busy for (name, _), each in self._connections.items())
        return self.ask(api, body, node, "lookups" if is_busy else None)

    def _look_up_metadata(self, topics: set[str]) -> Fields:
        response = self._look_up("metadata", {"topics": [{"name": name} for name in sorted(topics)], "allow_auto_topic_creation": False})
        self.learn(response)
        self._stale -= topics
        return response

    def _refresh(self, topics: set[str]) -> None:
        if wanted := {name for name in topics if name in self._stale or (self.cluster.bootstrap and name not in self._topics)}:
            self._look_up_metadata(wanted)

    def _topics_in(self, api: str, body: Fields, node: Target | None) -> set[str]:
        """The names of the topics whose leaders get the request."""
        if isinstance(node, tuple) and isinstance(node[0], str):
            return {node[0]}
        named = values_of(body, "name", "topic", "topic_id") if api in BY_LEADER else ()
        return {self._topics[each].name if each in self._topics else each for each in named if each in self._topics or isinstance(each, str)}

    def _distrust(self, api: str, body: Fields, node: Target | None) -> None:
        """Forgets where a request that has failed was sent."""
        self._stale |= self._topics_in(api, body, node)
        if api not in BY_LEADER:
            self._coordinators.clear()
        if api in TO_CONTROLLER:
            self._controller = None
        if node in (None, HOME):
            self._change_home()

    def _change_home(self) -> None:
        nodes = list(self.cluster.bootstrap) or [self.home]
        self.home = nodes[(nodes.index(self.home) + 1) % len(nodes)]

    def locate(self, target: Target, afresh: bool = False) -> int:
        """The id of the broker. It does not wait for a partition to get a leader. With `afresh`, HOME is the next bootstrap address."""
        if afresh and target == HOME:
            self._change_home()
        if not isinstance(target, tuple):
            return target if isinstance(target, int) else self.home
        if isinstance(target[0], int):
            if afresh:
                self._coordinators.clear()
            return self.coordinator(target[0], str(target[1]))
        topic, index = target[0], int(target[1])
        if afresh:
            self.forget(topic)
        if self._leader_of(topic, index) is None:
            self._look_up_metadata({topic})
        if (leader := self._leader_of(topic, index)) is None:
            raise Unanswered(f"partition {index} of {topic} has no leader")
        return leader

    def _all_brokers(self) -> list[int]:
        if self.cluster.bootstrap:
            self._look_up_metadata(set())
        return list(self.cluster.brokers)

    def _current_controller(self) -> int:
        if self._controller not in self.cluster.brokers:
            self._controller = self._look_up_metadata(set()).get("controller_id")
        return self._controller if self._controller in self.cluster.brokers else self.home

    def route(self, api: str, version: int, body: Fields | bytes) -> list[tuple[int, Any]]:
        """The brokers that get a request, each with its part."""
        if isinstance(body, bytes):
            return [(self.home, body)]
        if api in KEY_LISTS and version >= KEY_LISTS[api][0]:
            _, key_type, field = KEY_LISTS[api]
            parts: dict[int, list[Any]] = {}
            for element in body.get(field, []):
                key = element if isinstance(element, str) else element["group_id" if key_type == GROUP_KEY else "transactional_id"]
                parts.setdefault(self.coordinator(key_type, key), []).append(element)
            return [(node, {**body, field: elements}) for node, elements in parts.items()] or [(self.home, body)]
        if api in TO_EVERY_BROKER:
            return [(node, body) for node in self._all_brokers()]
        if api in BY_LEADER and len(by_leader := split(BY_LEADER[api][0], body, self._leader_of)) > 1 and None not in by_leader:
            return [(node, part) for node, part in by_leader.items() if node is not None]
        return [(self._single_target(api, body), body)]

    def _leader_of(self, topic: str | bytes, index: int) -> int | None:
        leader = self._topics[topic].leaders.get(index) if topic in self._topics else None
        return leader if leader in self.cluster.brokers else None

    def _single_target(self, api: str, body: Fields) -> int:
        if api in KEY_FIELDS and body.get(KEY_FIELDS[api][1]) is not None:
            return self.coordinator(KEY_FIELDS[api][0], body[KEY_FIELDS[api][1]])
        if "share_group_state" in api:
            topic = body["topics"][0]
            return self.coordinator(SHARE_KEY, f"{body['group_id']}:{uuid_text(topic['topic_id'])}:{topic['partitions'][0]['partition']}")
        if api in TO_ONE_LEADER:
            of_partitions = list(split(BY_LEADER[api][0], body, self._leader_of)) if api in BY_LEADER else []
            of_topics = [self._leader_of(topic, 0) for topic in values_of(body, "name", "topic", "topic_id")]
            previous = self._leader if self._leader in self.cluster.brokers else self.home
            self._leader = next((node for node in (*of_partitions, *of_topics) if node is not None), previous)
            return self._leader
        return self._current_controller() if api in TO_CONTROLLER else self.home

    def coordinator(self, key_type: int, key: str) -> int:
        """If the broker refuses to name one, the request itself will show the error."""
        def is_ready(response: Fields) -> bool:
            return not codes_in(response) & COORDINATOR_NOT_READY

        if self._coordinators.get((key_type, key)) not in self.cluster.brokers:
            found = self.ask_until("a coordinator", is_ready, "find_coordinator", {"key": key, "key_type": key_type, "coordinator_keys": [key]})
            node = next(values_of(found, "node_id"), -1)
            if self.cluster.bootstrap and codes_in(found) == {0}:
                self.cluster.brokers[node] = found.get("coordinators", [found])[0]
            if node not in self.cluster.brokers or codes_in(found) != {0}:
                node = self.home
            elif key_type in PROBES and self.supports(PROBES[key_type][0]):
                self.ask_until("a coordinator to load its state", is_ready, PROBES[key_type][0], {PROBES[key_type][1]: [key]}, node)
            self._coordinators[key_type, key] = node
        return self._coordinators[key_type, key]
