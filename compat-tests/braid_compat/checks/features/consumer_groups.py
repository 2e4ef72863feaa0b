"""Consumer groups with the protocol of KIP-848."""

from __future__ import annotations

from typing import Any

from braid_compat.checks.context import Context
from braid_compat.checks.features import members
from braid_compat.checks.features.members import LEAVE_FOR_A_WHILE, REBALANCE_MS, Member, assigned_in, describe, indexes_by_topic, settle
from braid_compat.checks.features.offers import require_level
from braid_compat.checks.offsets import entries_of, new_group_id
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import await_topic, create_whole_topic
from braid_compat.protocol.codec import Fields
from braid_compat.results import FEATURES

HEARTBEAT = "consumer_group_heartbeat"
OWN_ID_VERSION = REGEX_VERSION = 1  # of the heartbeat
BY_ID_VERSIONS = {"metadata": 12}
MEMBER_EPOCH_VERSIONS = {"offset_commit": 9, "offset_fetch": 9}


def probe(context: Context) -> None:
    require_level(context, "group.version")
    members.probe_heartbeat(context, HEARTBEAT)


CONSUMER_GROUPS = Feature("KIP-848 groups", FEATURES, (HEARTBEAT,), probe)


class Consumer(Member):
    """Without a pattern, librdkafka sends an empty one, which is the default here. The Java client sends null."""

    api = HEARTBEAT

    def __init__(self, context: Context, group: str, *topics: str, pattern: str | None = "", **fields: Any) -> None:
        super().__init__(context, group, rebalance_timeout_ms=REBALANCE_MS, subscribed_topic_names=list(topics), subscribed_topic_regex=pattern, **fields)
        if context.client.version_of(HEARTBEAT) < OWN_ID_VERSION:
            self.id = ""

    def ownership(self) -> Fields:
        return {"topic_partitions": [{"topic_id": self.context.client.topic(name).id, "partitions": indexes}
                                     for name, indexes in indexes_by_topic(self.owned).items()]}


@CONSUMER_GROUPS.scenario("KIP-848 members divide the partitions as they come and go",
                          "With group.protocol=consumer, a partition has no consumer or two, or a rebalance never ends.")
def rebalances(context: Context) -> None:
    partitions = create_whole_topic(context, 4)
    for _ in context.every_version(HEARTBEAT):
        group = new_group_id(context)
        first, second, third = (Consumer(context, group, partitions[0][0]) for _ in range(3))
        settle([first], partitions)
        settle([second, third, first], partitions)
        first.leave()
        settle([second, third], partitions)


@CONSUMER_GROUPS.scenario("KIP-848 assignments follow subscriptions and new partitions", "A consumer misses a new topic or partition, or keeps an old one.",
                          optional_apis=("create_partitions",))
def changes(context: Context) -> None:
    old, new = create_whole_topic(context, 1), create_whole_topic(context, 2)
    member, topic = Consumer(context, new_group_id(context), old[0][0], pattern=None), new[0][0]
    settle([member], old)
    member.fields["subscribed_topic_names"] = [old[0][0], topic]
    settle([member], old + new)
    member.fields["subscribed_topic_names"] = [topic]
    settle([member], new)
    with context.set_up("adding a partition"):
        context.ok("create_partitions", topics=[{"name": topic, "count": 3, "assignments": None}], timeout_ms=context.timeout_ms)
        await_topic(context, topic, 3)
    settle([member], [*new, (topic, 2)])


@CONSUMER_GROUPS.scenario("a topic is found by its id", "librdkafka cannot find the topics of its assignment, and tools cannot describe a topic by id.")
def topic_by_id(context: Context) -> None:
    context.require_version("metadata", BY_ID_VERSIONS["metadata"])
    partitions = create_whole_topic(context, 2)
    name = partitions[0][0]
    for _ in context.every_version("metadata", lowest=BY_ID_VERSIONS):
        described, = context.ok("metadata", topics=[{"name": None, "topic_id": context.client.topic(name).id}], allow_auto_topic_creation=False)["topics"]
        context.expect("name and number of partitions", (described["name"], len(described["partitions"])), (name, len(partitions)))


@CONSUMER_GROUPS.scenario("a KIP-848 member subscribes to a pattern", "A consumer that subscribes to a SubscriptionPattern misses topics, or gets others.")
def pattern(context: Context) -> None:
    context.require_version(HEARTBEAT, REGEX_VERSION)
    first, _, third = (create_whole_topic(context, 2) for _ in range(3))
    endings = "|".join(partitions[0][0].removeprefix(context.prefix) for partitions in (first, third))
    settle([Consumer(context, new_group_id(context), pattern=f"{context.prefix}({endings})")], first + third)


@CONSUMER_GROUPS.scenario("KIP-848 members commit offsets, and former owners cannot", "A consumer loses its position, or a stale one moves it back.")
def offsets(context: Context) -> None:
    partitions, group = create_whole_topic(context, 2), new_group_id(context)
    old, new = (Consumer(context, group, partitions[0][0]) for _ in range(2))
    settle([old], partitions)
    topics = [{"name": partitions[0][0], "partition_indexes": [index for _, index in partitions]}]
    for offset, _ in enumerate(context.every_version(*MEMBER_EPOCH_VERSIONS, lowest=MEMBER_EPOCH_VERSIONS), 10):
        old.commit(dict.fromkeys(partitions, offset))
        asked: Fields = {"group_id": group, "topics": topics}
        response = context.ok("offset_fetch", **asked, groups=[{**asked, "member_id": old.id, "member_epoch": old.epoch}])
        fetched, = response.get("groups", [response])
        context.expect("the offsets that a member fetches", {key: each["committed_offset"] for key, each in entries_of(fetched["topics"]).items()},
                       dict.fromkeys(partitions, offset))
    old_epoch = old.epoch
    settle([old, new], partitions)
    members.expect_fenced_commits(old, old_epoch, new, min(new.owned))


@CONSUMER_GROUPS.scenario("a static KIP-848 member keeps its partitions over a restart",
                          "A consumer with group.instance.id loses its partitions at each restart, or two with the same id both run.")
def static_member(context: Context) -> None:
    partitions, group = create_whole_topic(context, 4), new_group_id(context)
    old, twin, new = (Consumer(context, group, partitions[0][0], instance_id="instance") for _ in range(3))
    other = Consumer(context, group, partitions[0][0])
    settle([old, other], partitions)
    context.expect_error(twin.try_beat(), "UNRELEASED_INSTANCE_ID", "FENCED_INSTANCE_ID", "UNKNOWN_MEMBER_ID")
    kept = other.owned
    old.leave(LEAVE_FOR_A_WHILE)
    other.beat()
    context.expect("partitions of the other member during the restart", other.owned, kept)
    settle([new, other], partitions)
    context.expect("partitions after the restart", new.owned, old.owned)


@CONSUMER_GROUPS.scenario("KIP-848 groups are described, listed and deleted", "Tools show a wrong picture of a consumer group, or cannot delete it.",
                          optional_apis=("consumer_group_describe", "list_groups", "delete_groups"))
def administration(context: Context) -> None:
    partitions, group = create_whole_topic(context, 2), new_group_id(context)
    assignor = "range" if "range" in context.cluster.facts.get("group.consumer.assignors", "").lower() else None
    consumers = [Consumer(context, group, partitions[0][0], server_assignor=assignor) for _ in range(2)]
    settle(consumers, partitions)

    def is_described() -> None:
        description = describe(context, "consumer_group_describe", group)
        context.expect("group_state", description["group_state"], "Stable")
        context.expect("assignor_name", description["assignor_name"], assignor or description["assignor_name"])
        context.expect("members", {each["member_id"]: (each["member_epoch"], each["subscribed_topic_names"], assigned_in(each))
                                   for each in description["members"]}, {each.id: (each.epoch, [partitions[0][0]], each.owned) for each in consumers})

    for _ in context.every_version("consumer_group_describe"):
        members.beat_until(consumers, is_described)  # members follow the group's epoch only with a heartbeat
    members.expect_listed_and_deleted(consumers, "consumer")
