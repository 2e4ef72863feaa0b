"""Groups of the consumer protocol (KIP-848). Members ask for the range assignor, whose result is fully specified."""

from __future__ import annotations

import random
import struct
from collections.abc import Generator, Iterable
from typing import Any

from braid_compat.strict.scenarios.of_groups import COORDINATOR, MEMBER, beats, commits, committed, described, joins, leaves, syncs
from braid_compat.strict.steps import Step, call, group_configured, made, topic_text, until, versions

Steps = list[Step]


def configured(**configs: int) -> Any:
    changes = [{"name": "consumer." + name.replace("_", "."), "config_operation": 0, "value": str(value)} for name, value in configs.items()]
    return group_configured("g", changes)


def beat(member: str, epoch: int, owns: Iterable[int] | None = None, version: int = 1, **fields: Any) -> Any:
    owned = None if owns is None else [{"topic_id": "topic_id#1", "partitions": list(owns)}] if owns else []
    return call("consumer_group_heartbeat", version, {"group_id": "g", "member_id": member, "member_epoch": epoch, "topic_partitions": owned, **fields})


def full(member: str, epoch: int = 0, owns: Iterable[int] | None = (), **fields: Any) -> Any:
    """A heartbeat with all fields, by default a join."""
    return beat(member, epoch, owns, **{"rebalance_timeout_ms": 600_000, "subscribed_topic_names": ["t"], "server_assignor": "range", **fields})


def describe(*groups: str, version: int = 1) -> Any:
    return call("consumer_group_describe", version, group_ids=groups or ["g"], include_authorized_operations=True)


def fetch_as(member: str | None, epoch: int) -> Any:
    return call("offset_fetch", 9, groups=[{"group_id": "g", "member_id": member, "member_epoch": epoch, "topics": None}])


def classic_group(user_data: bytes = b"") -> Steps:
    """One static member owns all partitions. Its instance id puts it first in the range assignor's order."""
    assignment = struct.pack(">hi", 0, 1) + topic_text("t") + struct.pack(">6i", 4, 0, 1, 2, 3, len(user_data)) + user_data
    return [joins("c", group_instance_id="c"), syncs("c", MEMBER[1], 1, assignments=[{"member_id": MEMBER[1], "assignment": assignment}])]


READY = [made({"name": "t", "num_partitions": 4}), COORDINATOR, configured(assignment_interval_ms=0)]
PAIR = [*READY, full("a"), full("b"), beat("a", 2), beat("a", 2, [0, 1]), beat("b", 3)]
LISTED = call("list_groups", 5)
DELETED = call("delete_groups", 2, groups_names=["g"])
OFFSET_DELETED = call("offset_delete", 0, group_id="g", topics=[{"name": "t", "partitions": [{"partition_index": 0}]}])

SCENARIOS = {
    "consumer protocol: invalid requests": [
        *READY, full(""), full(" "), full("a", group_id=""), full("a", instance_id=""), full("a", rack_id=""), full("a", rebalance_timeout_ms=-1),
        full("a", owns=None), full("a", owns=[0]), full("a", subscribed_topic_names=None), full("a", server_assignor="sticky"), beat("a", -2), beat("a", -3),
        beat("", 1, version=0), beat("", -1, version=0), beat("a", 1), beat("a", -1), beat("a", -2, instance_id="i"),
        *(full("a", subscribed_topic_regex=pattern) for pattern in ("[", "(?=t)", r"(t)\1", "(?<=t)u", "(?<>t)")), describe("g", "", "h"), LISTED],
    "consumer protocol: one member": [
        *READY, full("", version=0, server_assignor=None, rack_id="r"), describe(version=0), describe(), beat(MEMBER[1], 2), full(MEMBER[1], 2, range(4)),
        beat(MEMBER[1], 3, subscribed_topic_names=[]), describe(), beat(MEMBER[1], 3, []), beat(MEMBER[1], -1), describe(), beat(MEMBER[1], 4),
        configured(heartbeat_interval_ms=7000), full("b"), full("c", subscribed_topic_names=[]), describe()],
    "consumer protocol: revocation comes before assignment": [
        *READY, full("a"), full("b"), describe(), beat("b", 3), beat("a", 2), beat("a", 2), beat("a", 2, [0, 1, 2]), beat("b", 3), describe(),
        beat("a", 2, [0, 1]), beat("b", 3), describe(), beat("a", -1), describe(), LISTED, beat("b", 3), describe()],
    "consumer protocol: wrong epochs": [
        *PAIR, beat("a", 4), beat("a", 1, [0]), beat("a", 2), beat("a", 2, [0, 2]), beat("a", 2, [0]), full("a", 2, [0, 1]), beat("c", 3), beat("c", -1),
        full("a"), describe()],
    "consumer protocol: static members": [
        *READY, full("a", instance_id="i"), full("b", instance_id="i"), beat("b", 2, instance_id="i"), beat("a", 2, instance_id="j"),
        beat("b", -2, instance_id="i"), beat("a", -2, instance_id="i"), describe(), beat("a", 2, instance_id="i"), full("b", instance_id="i"), describe(),
        beat("a", 2, instance_id="i"), commits(member="b", generation=1), leaves(("", "j"), ("a", "i"), ("", "i")), describe()],
    "consumer protocol: a static member repeats its join": [*READY, full("a", instance_id="i"), full("a", instance_id="i"), describe()],
    "consumer protocol: topics change": [
        *READY, full("a", subscribed_topic_names=["t", "u"]), made({"name": "u"}), beat("a", 2),
        call("create_partitions", 3, topics=[{"name": "t", "count": 5, "assignments": None}], timeout_ms=60_000), beat("a", 3),
        call("delete_topics", 6, topics=[{"name": "u"}], timeout_ms=60_000), describe(), beat("a", 4), beat("a", 4, range(5)), describe()],
    "consumer protocol: a regular expression": [
        *READY, made({"name": "tt"}, {"name": "u"}),
        until(lambda response: response["assignment"]["topic_partitions"],
              full("a", subscribed_topic_names=None, subscribed_topic_regex="(?<one>t)|[uv]", server_assignor=None)),
        describe(), OFFSET_DELETED],
    "consumer protocol: offsets": [
        *PAIR, commits(), commits(member="c", generation=3), commits(version=8, member="a", generation=3),
        *(commits(member=member, generation=epoch, partitions=[index]) for member in "ab" for epoch in range(1, 5) for index in (0, 2)),
        *(fetch_as(member, epoch) for member in (None, "", "a", "c") for epoch in (-1, 2, 3, 4)), committed(7),
        OFFSET_DELETED, DELETED, beat("a", -1), beat("b", -1), commits(7), OFFSET_DELETED, committed(), DELETED, describe(), LISTED],
    "consumer protocol: classic requests": [
        *PAIR, *(described(version=version) for version in (0, 5, 6)), *(call("list_groups", version) for version in versions("list_groups")),
        call("list_groups", 5, types_filter=["Consumer"], states_filter=["stable"]), call("list_groups", 5, types_filter=["classic"]),
        beats("c", "a", 3), syncs("c", "a", 3), joins("c", protocol_type="connect"), joins("c", protocols=()), joins("c", session_timeout_ms=1),
        joins("c", version=3, protocols=[{"name": "range", "metadata": b"x"}]), joins("c", "a", group_instance_id="c"), joins("c"),
        leaves("a", "nobody"), describe()],
    "consumer protocol: upgrade and downgrade": [
        *READY, *classic_group(), describe(), beat("a", 1), full("a"), describe(), beats("c", MEMBER[1], 1), syncs("c", MEMBER[1], 1),
        commits(member=MEMBER[1], generation=1), joins("c", MEMBER[1], group_instance_id="c"), syncs("c", MEMBER[1], 1),
        syncs("c", MEMBER[1], 2, protocol_name="sticky"), syncs("c", MEMBER[1], 2), beats("c", MEMBER[1], 2), commits(member=MEMBER[1], generation=3),
        joins("d", protocols=["sticky"]), beat("a", 2), describe(), beat("a", -1), describe(), described(), beats("c", MEMBER[1], 2),
        joins("c", MEMBER[1], group_instance_id="c"), LISTED],
    "consumer protocol: an instance changes its protocol": [
        *READY, *classic_group(), full("a", instance_id="c", server_assignor=None), describe(), beats("c", MEMBER[1], 1, group_instance_id="c"),
        joins("c", group_instance_id="c"), syncs("c", MEMBER[3], 1), described()],
    "consumer protocol: groups that cannot be upgraded": [
        *READY, *classic_group(b"state"), full("a"), described(), joins("d", version=3, group="h", protocol_type="connect"), full("a", group_id="h")],
    "consumer protocol: an empty group changes its type": [
        *READY, commits(), describe(), full("a"), beat("a", -1), LISTED, joins("c", version=3), LISTED, leaves(MEMBER[2]), full("a"), committed()],
}


def consumer_walk(seed: int, count: int) -> Generator[Step, Any, None]:
    """Members that mostly follow the protocol, and sometimes send a wrong epoch or keep what they should revoke. It is sent Kafka's responses."""
    chance = random.Random(seed)
    epochs = dict.fromkeys("abcd", 0)
    assigned: dict[str, list[int]] = {member: [] for member in epochs}
    for step in READY:  # noqa: UP028 (a list cannot be sent the responses)
        yield step
    for _ in range(count):
        member = chance.choice("abcd")
        epoch = max(1, epochs[member] + chance.choice([0] * 8 + [-1, 1]))
        owns = chance.choice([assigned[member]] * 4 + [None, [0, 1, 2, 3]])
        if chance.random() < 0.3:
            yield chance.choice([describe(), fetch_as(member, epoch), commits(member=member, generation=epoch, partitions=[chance.randrange(4)])])
            continue
        heartbeats = [beat(member, epoch, owns)] * 8 + [full(member, epoch, owns), beat(member, epoch, owns, subscribed_topic_names=[]), beat(member, -1)]
        response, = yield chance.choice(heartbeats) if epochs[member] > 0 else full(member)
        epochs[member] = response["member_epoch"]
        if response["assignment"]:
            assigned[member] = [index for topic in response["assignment"]["topic_partitions"].values() for index in topic["partitions"]]
