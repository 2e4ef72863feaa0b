"""Share groups (KIP-932)."""

from __future__ import annotations

from braid_compat.checks.context import Context
from braid_compat.checks.features import members
from braid_compat.checks.features.members import assigned_in, describe, settle
from braid_compat.checks.features.offers import require_level
from braid_compat.checks.features.settings import change_settings
from braid_compat.checks.features.share_consumer import REJECT, RELEASE, RENEW, ShareConsumer, ShareMember, verdict_on
from braid_compat.checks.features.transactional_producer import Producer, newest_versions
from braid_compat.checks.offsets import new_group_id
from braid_compat.checks.partitions import Partition, expect_records, some_records, write
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_topic, create_whole_topic
from braid_compat.client.guard import GROUP
from braid_compat.protocol.records import Record
from braid_compat.results import FEATURES, NotRun

RENEW_VERSION, RECORD_LIMIT = 2, 1  # the version of ShareFetch that also has acquire modes, and the mode that splits batches
CONFIG_APIS = ("describe_configs", "incremental_alter_configs")


def probe(context: Context) -> None:
    require_level(context, "share.version")
    members.probe_heartbeat(context, ShareMember.api)


SHARE_GROUPS = Feature("share groups", FEATURES, (ShareMember.api, "share_fetch"), probe)


def joined(context: Context, group: str, partition: Partition) -> ShareConsumer:
    if len(context.client.topic(partition[0]).leaders) > 1:
        raise NotRun("a topic with one partition cannot be created without CreateTopics")
    consumer = ShareConsumer(context, group, partition)
    settle([consumer], [partition])
    return consumer


def started(context: Context, group: str, partition: Partition) -> ShareConsumer:
    """A new group starts at the end of the partition, at a moment that no response shows. So this writes until a record arrives, and accepts all."""
    consumer, written = joined(context, group, partition), []

    def first_delivery() -> list[Record]:
        written.extend(write(context, partition, some_records(1)))
        delivered = [record for record, _ in consumer.fetch()]
        context.require(delivered, "delivered records", delivered, "one of those that were written after the first fetch")
        return delivered

    delivered = context.eventually(first_delivery)
    due = [record for record in written if record.offset >= delivered[0].offset]
    expect_records(context, delivered, due[:len(delivered)])
    if rest := due[len(delivered):]:
        consumer.expect(rest)
    consumer.acknowledge(verdict_on(due))
    return consumer


def expect_nothing_older(consumer: ShareConsumer) -> None:
    """A record that is wrongly available would be delivered with a new one, or before it."""
    new = write(consumer.context, consumer.partition, some_records(1))
    consumer.expect(new)
    consumer.acknowledge(verdict_on(new))


@SHARE_GROUPS.scenario("share consumers accept, release and reject records",
                       "A share consumer misses records, gets finished ones again, or never gets a released one back.")
def acknowledgements(context: Context) -> None:
    partition, group = (create_topic(context), 0), new_group_id(context)
    started(context, group, partition).close()
    for _ in context.every_version(ShareMember.api, "share_fetch", "share_acknowledge"):
        consumer = joined(context, group, partition)
        for is_with_fetch in (False, True):
            records = write(context, partition, some_records(4), "gzip" if is_with_fetch else "none")
            consumer.expect(records)
            verdicts = verdict_on(records) | {records[1].offset: RELEASE, records[2].offset: REJECT}
            if not is_with_fetch:
                consumer.acknowledge(verdicts)
            consumer.expect(records[1:2], 2, verdicts if is_with_fetch else None)
            consumer.acknowledge(verdict_on(records[1:2]))
        consumer.close()
    expect_nothing_older(joined(context, group, partition))


@SHARE_GROUPS.scenario("a record is with one share consumer at a time, and returns when that closes",
                       "Two share consumers process the same record, or the records of a closed consumer are lost.")
def acquisition(context: Context) -> None:
    partition, group = (create_topic(context), 0), new_group_id(context)
    first, second = started(context, group, partition), ShareConsumer(context, group, partition)
    settle([first, second], [partition])
    records = write(context, partition, some_records(3))
    first.expect(records)
    context.expect("records that another consumer has acquired", second.fetch(), [])
    expect_nothing_older(second)
    first.close(verdict_on(records[:1]))
    second.expect(records[1:], delivery_count=None)  # brokers differ in whether closing counts as an attempt
    second.acknowledge(verdict_on(records[1:]))
    expect_nothing_older(second)


@SHARE_GROUPS.scenario("a share consumer limits its records and renews their locks",
                       "A share consumer with share.acquire.mode=record_limit gets too many records, or one that renews a lock loses the record.")
def renewal(context: Context) -> None:
    context.require_version("share_fetch", RENEW_VERSION)
    partition = create_topic(context), 0
    consumer = started(context, new_group_id(context), partition)
    records = write(context, partition, some_records(4))
    for part in (records[:2], records[2:]):
        consumer.expect(part, share_acquire_mode=RECORD_LIMIT, max_records=2, batch_size=2)
    consumer.acknowledge(verdict_on(records, RENEW), is_renew_ack=True)
    expect_nothing_older(consumer)
    consumer.acknowledge(verdict_on(records[1:]) | verdict_on(records[:1], RELEASE))
    consumer.expect(records[:1], 2)


@SHARE_GROUPS.scenario("a share group starts at the earliest offset and skips aborted records",
                       "A share group ignores share.auto.offset.reset or share.isolation.level.", optional_apis=(*CONFIG_APIS, "end_txn"))
def group_settings(context: Context) -> None:
    group = new_group_id(context)
    change_settings(context, GROUP, group, {"share.auto.offset.reset": "earliest", "share.isolation.level": "read_committed"})
    partition = create_topic(context), 0
    with context.set_up("writing transactions"):
        producer = Producer(context, context.name("producer"), newest_versions(context)[-1])
        records = write(context, partition, some_records(2))
        producer.write(partition)
        producer.abort()
        records += producer.write(partition)[partition]
        producer.commit()
    joined(context, group, partition).expect(records)


@SHARE_GROUPS.scenario("the offsets of a share group are described, reset and deleted", "Tools show a wrong position of a share group, or cannot reset it.",
                       optional_apis=("describe_share_group_offsets", "alter_share_group_offsets", "delete_share_group_offsets"))
def offsets(context: Context) -> None:
    (topic, index), group = (create_topic(context), 0), new_group_id(context)

    def start_offsets() -> list[int]:
        described, = context.ok("describe_share_group_offsets", groups=[{"group_id": group, "topics": None}])["groups"]
        return [each["start_offset"] for entry in described["topics"] for each in entry["partitions"] if each["start_offset"] >= 0]

    consumer = started(context, group, (topic, index))
    records = write(context, (topic, index), some_records(2))
    later = write(context, (topic, index), some_records(2))
    consumer.expect(records + later)
    consumer.close(verdict_on(records + later))
    # A broker may store the start offset lazily, and then reports one that is behind.
    context.require(len(stored := start_offsets()) == 1 and stored[0] <= later[-1].offset + 1, "start offsets", stored, "one within the partition")
    context.ok("alter_share_group_offsets", group_id=group,
               topics=[{"topic_name": topic, "partitions": [{"partition_index": index, "start_offset": later[0].offset}]}])
    for _ in context.every_version("describe_share_group_offsets"):
        context.eventually(lambda: context.expect("start offsets", start_offsets(), [later[0].offset]))
    consumer = joined(context, group, (topic, index))
    consumer.expect(later)
    consumer.close(verdict_on(later))
    context.ok("delete_share_group_offsets", group_id=group, topics=[{"topic_name": topic}])
    context.eventually(lambda: context.expect("start offsets", start_offsets(), []))


@SHARE_GROUPS.scenario("share groups cover all partitions, and are described, listed and deleted",
                       "A partition has no share consumer, or tools show a wrong picture of the group.",
                       optional_apis=("share_group_describe", "list_groups", "delete_groups"))
def administration(context: Context) -> None:
    partitions, group = create_whole_topic(context, 3), new_group_id(context)
    leaving, *staying = (ShareMember(context, group, partitions[0][0]) for _ in range(3))
    settle([leaving, *staying], partitions)
    leaving.leave()

    def is_described() -> None:
        settle(staying, partitions)
        description = describe(context, "share_group_describe", group)
        context.expect("members", {each["member_id"]: assigned_in(each) for each in description["members"]}, {each.id: each.owned for each in staying})

    context.eventually(is_described)
    members.expect_listed_and_deleted(staying, "share")
