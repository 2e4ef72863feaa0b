"""Committed offsets come back as they were committed."""

from __future__ import annotations

from braid_compat.checks.context import Context
from braid_compat.checks.offsets import NO_OFFSET, commit, commit_body, expect_accepted, expect_committed, fetch_committed, new_group_id
from braid_compat.checks.partitions import some_records, write
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_partitions, describe_topic
from braid_compat.results import CORE

COMMITS = Feature("offset commits", CORE)
SEVERAL_GROUPS_VERSION = 8  # of OffsetFetch


@COMMITS.scenario("the last commit wins, also backwards", "After a restart or a reset of its offsets, a consumer skips or repeats records.")
def overwriting(context: Context) -> None:
    group, (partition, untouched, never) = new_group_id(context), create_partitions(context, 3)
    write(context, partition, some_records(10))
    commit(context, group, {untouched: 1})
    for number, _ in enumerate(context.every_version("offset_commit", "offset_fetch")):
        for offset in (5, 10, 3, 0, (1 << 40) + number):
            commit(context, group, {partition: offset})
            expect_committed(context, group, {partition: offset, untouched: 1, never: NO_OFFSET})
        expect_committed(context, group, {partition: offset}, connection=f"restart {number}", require_stable=True)


@COMMITS.scenario("a commit keeps its metadata and leader epoch", "Kafka Streams and other applications lose the state that they store with an offset.")
def metadata(context: Context) -> None:
    group, (partition, neighbor) = new_group_id(context), create_partitions(context, 2)
    epoch = describe_topic(context, partition[0])["partitions"][0].get("leader_epoch", -1)
    longest = min(4000, int(context.cluster.facts.get("offset.metadata.max.bytes") or 4000))
    for _ in context.every_version("offset_commit", "offset_fetch"):
        for text, sent_epoch in (("AgAAAYs=", epoch), ("", -1), ("Größe 世界", epoch), (None, epoch), ("m" * longest, -1)):
            commit(context, group, {partition: 7}, text, sent_epoch)
            fetched = fetch_committed(context, group, [partition])[partition]
            context.expect("committed_offset and metadata", (fetched["committed_offset"], fetched["metadata"] or ""), (7, text or ""))
            stored_epoch = fetched.get("committed_leader_epoch", -1)
            context.require(stored_epoch in (epoch, -1), "committed_leader_epoch", stored_epoch, f"{epoch}, or none")
        texts = {partition: "first", neighbor: "second"}
        body = commit_body(group, dict.fromkeys(texts, 8))
        for entry, own in zip(body["topics"][0]["partitions"], texts.values()):
            entry["committed_metadata"] = own
        expect_accepted(context, context.call("offset_commit", **body), texts)
        context.expect("metadata by partition", {key: each["metadata"] for key, each in fetch_committed(context, group, texts).items()}, texts)


@COMMITS.scenario("a group without commits has no offsets", "auto.offset.reset never takes effect for a new group.")
def none_yet(context: Context) -> None:
    partitions = create_partitions(context, 2)
    write(context, partitions[0], some_records(2))
    for _ in context.every_version("offset_fetch"):
        expect_committed(context, context.name("group"), dict.fromkeys(partitions, NO_OFFSET))


@COMMITS.scenario("groups do not share offsets", "One application's commits move the position of another.")
def isolation(context: Context) -> None:
    partition, = create_partitions(context, 1)
    base = new_group_id(context)
    groups = [base, f"{base}0", f"{base}.A", f"{base}.a", f"{base} grüße/世界:1", base.ljust(240, "g")]
    for offset, group in enumerate(groups, 1):
        commit(context, group, {partition: offset})
    for offset, group in enumerate(groups, 1):
        expect_committed(context, group, {partition: offset})
    if context.client.version_of("offset_fetch") < SEVERAL_GROUPS_VERSION:
        return
    topics = [{"name": partition[0], "partition_indexes": [0]}]
    for _ in context.every_version("offset_fetch", lowest={"offset_fetch": SEVERAL_GROUPS_VERSION}):
        results = context.ok("offset_fetch", groups=[{"group_id": group, "topics": topics} for group in groups])["groups"]
        context.expect("offsets of several groups", {each["group_id"]: each["topics"][0]["partitions"][0]["committed_offset"] for each in results},
                       {group: offset for offset, group in enumerate(groups, 1)})


@COMMITS.scenario("one commit covers many partitions and topics", "A consumer with many partitions loses or mixes up their offsets.")
def many_partitions(context: Context) -> None:
    group, partitions = new_group_id(context), [partition for count in (66, 2) for partition in create_partitions(context, count)]
    partitions = partitions[1::2] + partitions[::2]
    for number, _ in enumerate(context.every_version("offset_commit", "offset_fetch")):
        offsets = {partition: 1000 * number + position for position, partition in enumerate(partitions[1:])}
        commit(context, group, offsets)
        expect_committed(context, group, {partitions[0]: NO_OFFSET, **offsets})
        if context.client.version_of("offset_fetch") >= 2:
            listed = {partition: each["committed_offset"] for partition, each in fetch_committed(context, group, None).items()}
            context.expect("partitions whose offset differs in the list of all offsets",
                           [each for each in {*partitions, *listed} if listed.get(each, NO_OFFSET) != offsets.get(each, NO_OFFSET)], [])


@COMMITS.scenario("every commit of a long run is stored", "Some commits are acknowledged and forgotten, so records are processed twice.")
def long_run(context: Context) -> None:
    group, (partition,) = new_group_id(context), create_partitions(context, 1)
    for offset in range(1, 260):
        commit(context, group, {partition: offset})
        expect_committed(context, group, {partition: offset})
    context.client.close()
    context.pause(1)
    expect_committed(context, group, {partition: offset})
