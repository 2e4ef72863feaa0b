"""Committing offsets and fetching them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from braid_compat.checks.context import Context, errors_in
from braid_compat.checks.partitions import Partition, by_topic
from braid_compat.checks.topics import require_deletion
from braid_compat.client.topics import topic_of
from braid_compat.protocol.codec import Fields

NO_OFFSET = -1


def new_group_id(context: Context, kind: str = "group") -> str:
    require_deletion(context, "groups")
    return context.name(kind)


def commit_body(group: str, offsets: Mapping[Partition, int], metadata: str | None = "", leader_epoch: int = -1) -> Fields:
    """Of a consumer that is no member."""
    common = {"committed_metadata": metadata, "committed_leader_epoch": leader_epoch}
    return {"group_id": group, "topics": [{"name": name, "partitions": [{"partition_index": index, "committed_offset": at, **common} for index, at in own]}
                                          for name, own in by_topic(offsets).items()]}


def entries_of(topics: list[Fields]) -> dict[Partition, Fields]:
    """The partitions in a response to OffsetCommit or OffsetFetch."""
    return {(topic_of(topic), each["partition_index"]): each for topic in topics for each in topic["partitions"]}


def expect_accepted(context: Context, response: Fields, offsets: Iterable[Partition]) -> None:
    context.expect("errors", errors_in(response), [])
    context.expect("acknowledged partitions", set(entries_of(response["topics"])), set(offsets))


def commit(context: Context, group: str, offsets: Mapping[Partition, int], metadata: str | None = "", leader_epoch: int = -1) -> None:
    expect_accepted(context, context.call("offset_commit", **commit_body(group, offsets, metadata, leader_epoch)), offsets)


def fetch_committed(context: Context, group: str, partitions: Iterable[Partition] | None, connection: str | None = None,
                    require_stable: bool = False) -> dict[Partition, Fields]:
    """None asks for all partitions that have an offset."""
    topics = None if partitions is None else [{"name": name, "partition_indexes": [index for index, _ in own]}
                                              for name, own in by_topic(dict.fromkeys(partitions)).items()]
    response = context.ok("offset_fetch", connection=connection, group_id=group, topics=topics, groups=[{"group_id": group, "topics": topics}],
                          require_stable=require_stable)
    own, = response.get("groups", [response])
    context.expect("group_id", own.get("group_id", group), group)
    return entries_of(own["topics"])


def expect_committed(context: Context, group: str, offsets: Mapping[Partition, int], connection: str | None = None, require_stable: bool = False) -> None:
    fetched = fetch_committed(context, group, offsets, connection, require_stable)
    for partition, offset in offsets.items():
        context.expect(f"committed offset of {partition[0]}-{partition[1]}", fetched.get(partition, {}).get("committed_offset"), offset)
