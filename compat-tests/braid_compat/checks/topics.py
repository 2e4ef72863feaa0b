"""Topics for a scenario to work on."""

from __future__ import annotations

from collections.abc import Mapping

from braid_compat.checks.context import Context, only
from braid_compat.checks.partitions import LATEST, Partition, leader_of, list_offsets
from braid_compat.limits import PARTITIONS_MAX
from braid_compat.protocol.codec import Fields
from braid_compat.results import NotRun

REPLICAS_USUAL = 3
# A scenario must not depend on the cluster's defaults for these. They are set only where the cluster reports another value.
ASSUMED = {"cleanup.policy": "delete", "message.timestamp.type": "CreateTime", "compression.type": "producer", "max.message.bytes": "1048588",
           "message.timestamp.before.max.ms": str(2**63 - 1), "message.timestamp.difference.max.ms": str(2**63 - 1), "retention.bytes": "-1"}


def new_topic(context: Context, name: str, partitions: int = 1, configs: Mapping[str, object] | None = None) -> Fields:
    """An element of a CreateTopics request. It has enough replicas for the usual min.insync.replicas."""
    settings = {**{key: value for key, value in ASSUMED.items() if context.cluster.topic_defaults.get(key, value) != value}, **(configs or {})}
    return {"name": name, "num_partitions": partitions, "replication_factor": min(REPLICAS_USUAL, len(context.cluster.brokers)),
            "configs": [{"name": key, "value": str(value)} for key, value in settings.items()]}


def require_deletion(context: Context, kind: str) -> None:
    """Raises NotRun if the run could not remove the "topics" or "groups" that it creates."""
    fact = context.cluster.facts.get(f"deleting {kind}", "allowed")
    if fact != "allowed" and not context.cluster.is_disposable:
        raise NotRun(f"it would leave {kind} behind, because deleting them gives: {fact}; --disposable-cluster allows that")


def create_topic(context: Context, partitions: int = 1, configs: Mapping[str, object] | None = None) -> str:
    """Returns the topic's name once every broker knows it and its leaders serve it. It is a set-up step."""
    require_deletion(context, "topics")
    name = context.name("topic")
    with context.set_up("creating a topic"):
        if context.cluster.shared_versions("create_topics"):
            context.ok("create_topics", topics=[new_topic(context, name, partitions, configs)], timeout_ms=context.timeout_ms)
            await_topic(context, name, partitions)
        else:
            _auto_create(context, name, partitions, configs)
    return name


def _auto_create(context: Context, name: str, partitions: int, configs: Mapping[str, object] | None) -> None:
    """The topic may get more partitions than were asked for."""
    if configs:
        raise NotRun("a topic cannot be configured without CreateTopics")
    context.ok("metadata", topics=[{"name": name}], allow_auto_topic_creation=True)
    if len(context.client.topic(name).leaders) < partitions:
        raise NotRun(f"a topic with {partitions} partitions cannot be created without CreateTopics")


def create_partitions(context: Context, count: int, configs: Mapping[str, object] | None = None) -> list[Partition]:
    """As create_topic(), and returns the partitions."""
    name = create_topic(context, count, configs)
    return [(name, index) for index in range(count)]


def create_neighbors(context: Context) -> list[Partition]:
    """Two or three partitions of a new topic that have the same leader, so that one request covers them."""
    partitions = create_partitions(context, min(len(context.cluster.brokers) + 2, PARTITIONS_MAX))
    leaders = [leader_of(context, each) for each in partitions]
    return [each for each, leader in zip(partitions, leaders) if leader == max(leaders, key=leaders.count)][:3]


def create_whole_topic(context: Context, count: int) -> list[Partition]:
    """As create_partitions(), with the further partitions that an auto-created topic may have."""
    name = create_topic(context, count)
    return [(name, index) for index in sorted(context.client.topic(name).leaders)]


def describe_topic(context: Context, name: str, node: int | None = None) -> Fields:
    """The topic's entry in a Metadata response."""
    return only(context.ok("metadata", node=node, topics=[{"name": name}], allow_auto_topic_creation=False)["topics"])


def await_topic(context: Context, name: str, partitions: int) -> None:
    def is_known(node: int) -> None:
        context.expect("partitions", sorted(each["partition_index"] for each in describe_topic(context, name, node)["partitions"]), list(range(partitions)))

    for node in context.cluster.brokers:
        context.eventually(lambda node=node: is_known(node))  # type: ignore[misc]
    context.client.forget(name)
    context.client.topic(name)
    list_offsets(context, {(name, index): LATEST for index in range(partitions)})
