"""Classic groups whose members behave as those of a client library.

    group = Group(context, topic)
    first, second = group.add(), group.add()
    settle(group)
    second.leave()
    settle(group)
"""

from __future__ import annotations

import struct
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from braid_compat.checks.context import Context, Failure, errors_in
from braid_compat.checks.offsets import commit_body, expect_accepted, new_group_id
from braid_compat.checks.partitions import Partition
from braid_compat.client.routing import GROUP_KEY, polls
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.errors import COORDINATOR_NOT_READY, name_of

SESSION_MS, REBALANCE_MS = 20_000, 300_000
STEP_SECONDS = 0.05  # the pause while no member makes progress
ID_SECONDS = 2  # for the response that gives a new member its id
NEW, JOINING, ASSIGNING, SYNCING, STABLE = "new", "waiting for JoinGroup", "assigning", "waiting for SyncGroup", "stable"
REBALANCING = "REBALANCE_IN_PROGRESS"


def _string(text: str) -> bytes:
    return struct.pack(">h", len(text.encode())) + text.encode()


def subscription(topic: str, user_data: bytes) -> bytes:
    """In version 0 of the consumer protocol."""
    return struct.pack(">hi", 0, 1) + _string(topic) + struct.pack(">i", len(user_data)) + user_data


def assignment(topic: str, indexes: Sequence[int], user_data: bytes) -> bytes:
    return struct.pack(">hi", 0, 1) + _string(topic) + struct.pack(f">i{len(indexes)}ii", len(indexes), *indexes, len(user_data)) + user_data


class Group:
    """Its members keep the request versions that were in use when it was created."""

    def __init__(self, context: Context, topic: str, protocol_type: str = "consumer") -> None:
        self.context, self.topic, self.protocol_type = context, topic, protocol_type
        self.id = new_group_id(context)
        self.versions = dict(context.client.versions)
        self.members: list[Member] = []  # that are running; remove one to simulate its crash
        self.plan: Fields = {}  # the last JoinGroup response from which a leader has computed assignments
        self.assignments: dict[str, bytes] = {}  # of that leader, by Member.identity
        self.is_leader_stalled = False  # while it is set, the leader does not send its assignment
        self._planned = context.last  # the exchange that a failure of the plan is reported with

    def add(self, protocols: Sequence[str] = ("range",), instance_id: str | None = None, session_ms: int = SESSION_MS,
            rebalance_ms: int = REBALANCE_MS) -> Member:
        """The member joins in the next settle(). Its session timeout is moved into the range that the broker allows."""
        lowest, highest = (int(self.context.cluster.facts.get(f"group.{end}.session.timeout.ms") or 0) for end in ("min", "max"))
        self.members.append(Member(self, protocols, instance_id, max(min(session_ms, highest or session_ms), lowest), rebalance_ms))
        return self.members[-1]

    def assign(self, joined: Fields) -> list[Fields]:
        """No two assignments are equal. Each repeats the member's metadata, so it is large if that is.
        They do not depend on the order of the members, because a broker may let a restarted static leader assign again and keep the earlier result."""
        indexes, members = sorted(self.context.client.topic(self.topic).leaders), sorted(joined["members"], key=_identity)
        shares = [assignment(self.topic, indexes[at::len(members)], b"%d:" % joined["generation_id"] + each["metadata"]) for at, each in enumerate(members)]
        self._planned, self.plan, self.assignments = self.context.last, joined, {_identity(each): share for each, share in zip(members, shares)}
        return [{"member_id": each["member_id"], "assignment": share} for each, share in zip(members, shares)]

    def obstacle(self) -> str:
        """Why the group has not settled, or an empty string."""
        if waiting := sorted({each.state for each in self.members} - {STABLE}):
            return f"a member is {waiting[0]}"
        if len({each.generation for each in self.members}) > 1:
            return "the members are in different generations"
        return "a member that has gone is still in the group" if self.members and len(self.assignments) > len(self.members) else ""

    def verify(self) -> None:
        expect, listed = self.context.expect, {_identity(each): each["metadata"] for each in self.plan.get("members", [])}
        expect("number of distinct member ids", len({each.id for each in self.members}), len(self.members))
        for member in self.members:
            self.context.last = self._planned
            expect("generation for which a leader has assigned", self.plan.get("generation_id"), member.generation)
            expect("protocol of a member, beside the leader's", member.protocol, self.plan["protocol_name"])
            self.context.require(member.protocol in member.protocols, "protocol", member.protocol, "one that every member supports")
            expect("a member's metadata, as the leader got it", listed.get(member.identity), member.metadata(member.protocol))
            self.context.last = member.exchange
            expect("a member's assignment", member.assignment, self.assignments[member.identity])


def _identity(listed: Fields) -> str:
    return str(listed.get("group_instance_id") or listed["member_id"])


class Member:
    """It has a connection of its own, and acts only inside step()."""

    def __init__(self, group: Group, protocols: Sequence[str], instance_id: str | None, session_ms: int, rebalance_ms: int = REBALANCE_MS) -> None:
        self.group, self.protocols, self.instance_id, self.session_ms, self.rebalance_ms = group, protocols, instance_id, session_ms, rebalance_ms
        self._context = group.context
        self._connection = group.context.name("member")
        self.user_data = (instance_id or self._connection).encode() + b"\0\xff"  # a change takes effect with join()
        self.state, self.id, self.generation, self.protocol, self.is_leader, self.assignment = NEW, "", -1, "", False, b""
        self.is_stalled = False  # while it is set, the member does not send SyncGroup
        self._is_joining_with_id = True
        self._assignments: list[Fields] = []  # for its next SyncGroup
        self._poll: Callable[[], Fields | None] = lambda: None
        self.exchange = group.context.last  # its last JoinGroup or SyncGroup, for the report of a failure

    @property
    def identity(self) -> str:
        """It survives the restart of a static member."""
        return self.instance_id or self.id

    def metadata(self, protocol: str) -> bytes:
        own = protocol.encode() + self.user_data
        return subscription(self.group.topic, own) if self.group.protocol_type == "consumer" else own

    def call(self, api: str, **body: Any) -> Fields:
        """Any request on the member's connection, and in its versions."""
        with self._context.in_versions(self.group.versions):
            return self._context.call(api, connection=self._connection, **{"group_id": self.group.id, **body})

    def heartbeat(self, generation: int | None = None) -> Fields:
        return self.call("heartbeat", generation_id=self.generation if generation is None else generation, **self._names())

    def try_commit(self, offsets: Mapping[Partition, int], generation: int | None = None) -> Fields:
        generation = self.generation if generation is None else generation
        return self.call("offset_commit", **commit_body(self.group.id, offsets), generation_id_or_member_epoch=generation, **self._names())

    def commit(self, offsets: Mapping[Partition, int]) -> None:
        expect_accepted(self._context, self.try_commit(offsets), offsets)

    def leave(self) -> None:
        self.group.members.remove(self)
        self._context.expect("errors", errors_in(self.call("leave_group", member_id=self.id, members=[{**self._names(), "reason": "closing"}])), [])

    def reconnect(self) -> None:
        """Closes the connection, and so abandons a request that is waiting."""
        self._context.client.connection(self._connection, self._context.client.coordinator(GROUP_KEY, self.group.id)).close()
        self._connection = self._context.name("member")

    def join_body(self) -> Fields:
        return {"session_timeout_ms": self.session_ms, "rebalance_timeout_ms": self.rebalance_ms, "protocol_type": self.group.protocol_type, **self._names(),
                "protocols": [{"name": name, "metadata": self.metadata(name)} for name in self.protocols]}

    def join(self) -> None:
        """Sends JoinGroup without waiting."""
        self._start(JOINING, "join_group", **self.join_body())

    def abandon_id(self) -> None:
        """A new member stops after it has been given an id, and before it joins with it. It stays if the broker asks for no second JoinGroup."""
        self._is_joining_with_id = False
        for _ in polls(ID_SECONDS):
            self.step()
            if self.state == NEW:
                self.group.members.remove(self)
                self.call("leave_group", member_id=self.id, members=[self._names()])  # a broker that does not wait for such ids may not know it
                return
        self._is_joining_with_id = True

    def step(self) -> bool:
        """Does what is due without waiting for other members, and returns whether that was more than a successful heartbeat."""
        if self.state == NEW:
            self.join()
            return True
        if self.state == ASSIGNING:
            return self._send_sync()
        response = self.heartbeat() if self.state == STABLE else self._poll()
        if response is None or (self.state == STABLE and not response["error_code"]):
            return False
        if response["error_code"]:
            self._recover(response)
        elif self.state == JOINING:
            self._sync(response)
        else:
            self._expect_protocol(response)
            self.state, self.assignment, self.exchange = STABLE, response["assignment"], self._context.last
        return True

    def _recover(self, response: Fields) -> None:
        error = name_of(response["error_code"])
        if error == "MEMBER_ID_REQUIRED" and self.state == JOINING and not self.id:
            with self._context.in_versions(self.group.versions):
                self._context.require(self._context.client.version_of("join_group") >= 4, "errors", [error], "none that this version lacks")
            self._take_id(response)
            if not self._is_joining_with_id:
                self.state = NEW
                return
        elif error == "UNKNOWN_MEMBER_ID" and self.generation < 0:  # Kafka 3 may drop an empty group together with the ids that it has just given out
            self.id = ""
        elif response["error_code"] in COORDINATOR_NOT_READY:
            self.heartbeat()  # it is repeated until the coordinator is found
        elif error == REBALANCING:
            self._context.pause(STEP_SECONDS if self.state == JOINING else 0)
        else:
            raise Failure("errors", [error], [])
        self.join()

    def _take_id(self, response: Fields) -> None:
        self.id = response["member_id"]
        self._context.require(self.id, "member_id", self.id, "an id")
        self._context.member_ids.add(self.id)

    def _sync(self, joined: Fields) -> None:
        self._take_id(joined)
        self._context.require(joined["generation_id"] >= max(self.generation, 0), "generation_id", joined["generation_id"], "one that does not go back")
        self.generation, self.protocol, self.is_leader = joined["generation_id"], joined["protocol_name"], joined["leader"] == self.id
        self._expect_protocol(joined)
        self.state, self._assignments = ASSIGNING, self.group.assign(joined) if self.is_leader and not joined.get("skip_assignment") else []
        self._send_sync()

    def _send_sync(self) -> bool:
        if self.is_stalled or (self.is_leader and self.group.is_leader_stalled):
            return False
        self._start(SYNCING, "sync_group", generation_id=self.generation, protocol_type=self.group.protocol_type, protocol_name=self.protocol,
                    assignments=self._assignments, **self._names())
        return True

    def _expect_protocol(self, response: Fields) -> None:
        for field, own in (("protocol_type", self.group.protocol_type), ("protocol_name", self.protocol)):
            self._context.require(response.get(field) in (None, own), field, response.get(field), own)

    def _names(self) -> Fields:
        return {"member_id": self.id, "group_instance_id": self.instance_id}

    def _start(self, state: str, api: str, **body: Any) -> None:
        with self._context.in_versions(self.group.versions):
            self.state, self._poll = state, self._context.start(api, self._connection, group_id=self.group.id, **body)
        self.exchange = self._context.last


def settle(*groups: Group, seconds: float = 0) -> None:
    """Runs the members until each group is stable with just them, and verifies what they were told. The groups share their waits.
    By default, there is time for a session to expire."""
    context, members = groups[0].context, [member for group in groups for member in group.members]
    deadline = time.monotonic() + (seconds or context.cluster.timeout + max((each.session_ms for each in members), default=0) / 1000)
    while True:
        is_busy = any([member.step() for member in members])
        obstacle = next(filter(None, (group.obstacle() for group in groups)), "")
        if not is_busy and not obstacle:
            break
        if time.monotonic() > deadline:
            context.last = next((each.exchange for each in members if each.state != STABLE), context.last)
            raise Failure("the rebalance", obstacle or "another one begins", "its end")
        context.pause(0 if is_busy else STEP_SECONDS)
    for group in groups:
        group.verify()
