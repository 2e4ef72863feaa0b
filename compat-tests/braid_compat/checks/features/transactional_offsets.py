"""Offsets that are committed in a transaction share its fate."""

from __future__ import annotations

from collections.abc import Mapping

from braid_compat.checks.context import Context
from braid_compat.checks.features.transactional_producer import LEADER_EPOCH, METADATA, Producer, all_versions, newest_versions
from braid_compat.checks.features.transactions import FENCED, TRANSACTIONS, History
from braid_compat.checks.groups import Group, settle
from braid_compat.checks.offsets import commit, expect_committed, fetch_committed, new_group_id
from braid_compat.checks.partitions import Partition
from braid_compat.checks.topics import create_topic

STABLE_VERSION, MEMBER_VERSION = 7, 3  # the first of OffsetFetch with require_stable, and of TxnOffsetCommit with a member


def expect_outcome(context: Context, group: str, offsets: Mapping[Partition, int]) -> None:
    """After a transaction has ended. A consumer that asks for stable offsets may have to wait, but never gets others."""
    if context.client.version_of("offset_fetch") >= STABLE_VERSION:
        stable = context.eventually(lambda: fetch_committed(context, group, offsets, require_stable=True))
        context.expect("stable offsets", {partition: each["committed_offset"] for partition, each in stable.items()}, offsets)
    context.eventually(lambda: expect_committed(context, group, offsets))


@TRANSACTIONS.scenario("offsets are committed and aborted with the records", "An exactly-once application skips its input, or processes it twice.")
def atomic_offsets(context: Context) -> None:
    source, output, group, name = create_topic(context, 2), (create_topic(context), 0), new_group_id(context), context.name("producer")
    history = History(context)
    for number, versions in enumerate(all_versions(context), 1):
        producer, offsets = Producer(context, name, versions), {(source, 0): 10 * number, (source, 1): 10 * number + 1, output: number}
        history.committed(producer.write(output))
        producer.send_offsets(group, offsets)
        producer.commit()
        expect_outcome(context, group, offsets)
        history.aborted(producer.write(output))
        producer.send_offsets(group, {partition: offset + 5 for partition, offset in offsets.items()})
        producer.abort()
        expect_outcome(context, group, offsets)
        for fetched in fetch_committed(context, group, offsets).values():
            context.expect("metadata of an offset", fetched["metadata"], METADATA)
            epoch = fetched.get("committed_leader_epoch", -1)
            context.require(epoch in (LEADER_EPOCH, -1), "leader epoch of an offset", epoch, f"{LEADER_EPOCH} or none")
    history.verify()


@TRANSACTIONS.scenario("the offsets of an open transaction are pending",
                       "After a rebalance, an exactly-once application starts at an offset that a transaction is about to change.")
def pending_offsets(context: Context) -> None:
    partition, name = (create_topic(context), 0), context.name("producer")
    topics = [{"name": partition[0], "partition_indexes": [partition[1]]}]
    for versions in newest_versions(context):
        group, old = new_group_id(context), Producer(context, name, versions)
        with context.set_up("committing an offset"):
            commit(context, group, {partition: 1})
        old.send_offsets(group, {partition: 2})
        for _ in context.every_version("offset_fetch"):
            expect_committed(context, group, {partition: 1})
            if context.client.version_of("offset_fetch") >= STABLE_VERSION:
                stable = context.call("offset_fetch", group_id=group, topics=topics, groups=[{"group_id": group, "topics": topics}], require_stable=True)
                context.expect_error(stable, "UNSTABLE_OFFSET_COMMIT")
        new = Producer(context, name, versions)
        expect_outcome(context, group, {partition: 1})
        context.expect_error(old.try_send_offsets(group, {partition: 3}), *FENCED)
        new.send_offsets(group, {partition: 4})
        new.commit()
        expect_outcome(context, group, {partition: 4})


@TRANSACTIONS.scenario("a transaction cannot commit offsets for an earlier generation",
                       "After a rebalance, the old and the new owner of a partition both commit their output, which duplicates it.")
def stale_generation(context: Context) -> None:
    context.require_version("txn_offset_commit", MEMBER_VERSION)
    partition, name = (create_topic(context, 2), 0), context.name("producer")
    group = Group(context, partition[0])
    with context.set_up("rebalancing a group"):
        member, gone = group.add(), group.add()
        settle(group)
        gone.leave()
        settle(group)
    for offset, versions in enumerate(all_versions(context), 1):
        producer = Producer(context, name, versions)
        if producer.version_of("txn_offset_commit") < MEMBER_VERSION:
            continue
        producer.send_offsets(group.id, {partition: offset}, member.id, member.generation)
        producer.commit()
        for member_id in (member.id, gone.id):
            context.expect_error(producer.try_send_offsets(group.id, {partition: 100}, member_id, gone.generation), "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID")
            producer.abort()
        expect_outcome(context, group.id, {partition: offset})
        settle(group)
