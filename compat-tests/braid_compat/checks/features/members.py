"""Members of the groups in which the broker computes the assignments: KIP-848, share and streams groups."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Collection, Sequence
from typing import Any

from braid_compat.checks.context import Context, Failure, errors_in
from braid_compat.checks.features.offers import offered
from braid_compat.checks.offsets import commit_body, expect_accepted, expect_committed
from braid_compat.checks.partitions import Partition, by_topic
from braid_compat.client.routing import polls
from braid_compat.protocol.codec import Fields, uuid_text

LEAVE, LEAVE_FOR_A_WHILE = -1, -2  # member epochs
REBALANCE_MS = 300_000
ASSIGNMENT_DELAY_SECONDS = 15  # brokers may put off a new assignment; this is the most that Kafka can be set to


def probe_heartbeat(context: Context, api: str) -> None:
    """A member that leaves a group which does not exist creates nothing."""
    offered(context, context.call(api, group_id=context.name("group"), member_id=new_member_id(), member_epoch=LEAVE))


def new_member_id() -> str:
    return uuid_text(secrets.token_bytes(16))


class Member:
    """Like Kafka's clients, it sends a field only when it has changed. It takes up and gives up partitions at once, and says so in its next heartbeat."""

    api = ""
    is_exclusive = True  # whether a partition has at most one owner

    def __init__(self, context: Context, group: str, **fields: Any) -> None:
        self.context, self.group, self.fields = context, group, fields
        self.id, self.epoch = new_member_id(), 0
        self.owned: set[Partition] = set()  # for a streams member, the subtopologies and partitions of its active tasks
        self.reported: set[Partition] = set()  # what it owned at its last heartbeat; the broker cannot know that it has given up any of these
        self.response: Fields = {}
        self.sent: Fields = {}  # the last value of each field

    def ownership(self) -> Fields:
        """The fields of a heartbeat that say what it owns."""
        return {}

    def take_assignment(self, response: Fields) -> None:
        if response["assignment"] is not None:
            names = {self.context.client.topic(name).id: name for name in sorted(self.context.client.guard.named["topic"])}
            self.owned = {(names[topic["topic_id"]], index) for topic in response["assignment"]["topic_partitions"] for index in topic["partitions"]}

    def try_beat(self, epoch: int | None = None) -> Fields:
        changed = {name: value for name, value in (self.fields | self.ownership()).items() if name == "instance_id" or self.sent.get(name) != value}
        self.sent |= changed
        return self.context.call(self.api, group_id=self.group, member_id=self.id, member_epoch=self.epoch if epoch is None else epoch, **changed)

    def beat(self) -> None:
        self.response = response = self.try_beat()
        self.context.expect("errors", errors_in(response), [])
        self.id = self.id or response["member_id"]
        self.context.require(response["member_id"] in (None, "", self.id), "member_id", response["member_id"], "the member's own")
        self.context.require(response["member_epoch"] >= self.epoch, "member_epoch", response["member_epoch"], f"at least {self.epoch}")
        session_ms = int(self.context.cluster.facts.get(f"group.{self.api.partition('_')[0]}.session.timeout.ms") or REBALANCE_MS)
        interval_ms = response["heartbeat_interval_ms"]
        self.context.require(0 < interval_ms < session_ms, "heartbeat_interval_ms", interval_ms, "a time within the session timeout")
        self.epoch, self.reported = response["member_epoch"], self.owned
        self.sent = self.sent if self.epoch else {}  # a member that has no epoch yet joins again
        self.take_assignment(response)

    def leave(self, epoch: int = LEAVE) -> None:
        self.context.expect("errors", errors_in(self.try_beat(epoch)), [])

    def try_commit(self, offsets: dict[Partition, int], epoch: int | None = None) -> Fields:
        return self.context.call("offset_commit", **commit_body(self.group, offsets), member_id=self.id,
                                 generation_id_or_member_epoch=self.epoch if epoch is None else epoch)

    def commit(self, offsets: dict[Partition, int]) -> None:
        expect_accepted(self.context, self.try_commit(offsets), offsets)
        expect_committed(self.context, self.group, offsets)


def indexes_by_topic(partitions: Collection[Partition]) -> dict[str, list[int]]:
    return {name: [index for index, _ in own] for name, own in by_topic(dict.fromkeys(sorted(partitions))).items()}


def beat_until(members: Sequence[Member], verify: Callable[[], None]) -> None:
    """Sends rounds of heartbeats while `verify` raises Failure. It fails at once if a member gets a partition that another has not given up."""
    context = members[0].context
    for _ in polls(context.cluster.timeout + ASSIGNMENT_DELAY_SECONDS):
        for member in members:
            member.beat()
            others = [other.owned | other.reported for other in members if other is not member and member.is_exclusive]
            context.expect("partitions with two owners", member.owned & set().union(*others), set())
        try:
            return verify()
        except Failure as failure:
            last = failure
    raise last


def settle(members: Sequence[Member], partitions: Collection[Partition]) -> None:
    """Waits until the members own just these partitions, each has some, and a round of heartbeats changes nothing."""
    context, previous = members[0].context, None

    def is_settled() -> None:
        nonlocal previous
        before, previous = previous, [(member.epoch, member.owned) for member in members]
        context.expect("assigned partitions", set().union(*(member.owned for member in members)), set(partitions))
        context.expect("members without a partition or an epoch", sum(not (member.owned and member.epoch) for member in members), 0)
        context.expect("epochs and assignments after another heartbeat", previous, before)

    beat_until(members, is_settled)


def describe(context: Context, api: str, group: str) -> Fields:
    descriptions: list[Fields] = context.ok(api, group_ids=[group])["groups"]
    description, = descriptions
    context.expect("group_id", description["group_id"], group)
    return description


def assigned_in(member: Fields) -> set[Partition]:
    """Takes a member in the description of a KIP-848 or share group."""
    return {(topic["topic_name"], index) for topic in member["assignment"]["topic_partitions"] for index in topic["partitions"]}


def expect_listed_and_deleted(members: Sequence[Member], group_type: str) -> None:
    """The group must be listed with its type, and can be deleted only after its members have left."""
    context, group = members[0].context, members[0].group

    def expect_listed(types: set[str]) -> None:
        """Several brokers may list the same group."""
        listed = context.ok("list_groups", types_filter=[group_type])["groups"]
        context.expect("types of the listed group", {each.get("group_type", group_type).lower() for each in listed if each["group_id"] == group}, types)

    context.eventually(lambda: expect_listed({group_type}))
    context.expect_error(context.call("delete_groups", groups_names=[group]), "NON_EMPTY_GROUP")
    for member in members:
        member.leave()
    errors = errors_in(context.call("delete_groups", groups_names=[group]))
    context.require(errors in ([], ["GROUP_ID_NOT_FOUND"]), "errors", errors, "none, unless the group has gone with its last member")
    context.eventually(lambda: expect_listed(set()))


def expect_fenced_commits(old: Member, old_epoch: int, new: Member, partition: Partition) -> None:
    """`partition` has moved from `old`, which owned it in `old_epoch`, to `new`."""
    context = old.context
    new.commit({partition: 7})
    context.expect_error(old.try_commit({partition: 1}, old_epoch), "STALE_MEMBER_EPOCH", "FENCED_MEMBER_EPOCH")
    old.leave()
    context.expect_error(old.try_commit({partition: 2}), "UNKNOWN_MEMBER_ID")
    context.expect_error(old.try_beat(), "UNKNOWN_MEMBER_ID", "FENCED_MEMBER_EPOCH")
    expect_committed(context, old.group, {partition: 7})
