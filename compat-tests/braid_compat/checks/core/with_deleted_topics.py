"""Deleting a topic and creating it again, together with commits, producers, sessions and requests that also name other topics."""

from __future__ import annotations

import dataclasses

from braid_compat.checks.context import Context, errors_in, lasting_errors_in
from braid_compat.checks.core.commits import COMMITS
from braid_compat.checks.core.consumer_groups import settled_group
from braid_compat.checks.core.consuming import CONSUMING
from braid_compat.checks.core.fetch_session import SESSION_VERSIONS, SessionConsumer
from braid_compat.checks.core.idempotence import IDEMPOTENCE, Log, Producer
from braid_compat.checks.core.samples import noise
from braid_compat.checks.core.topic_administration import ADMINISTRATION, SIZE_LIMIT, create, delete, expect_configs, expect_gone, expect_success
from braid_compat.checks.offsets import NO_OFFSET, commit, commit_body, entries_of, expect_committed, fetch_committed, new_group_id
from braid_compat.checks.partitions import (
    EARLIEST,
    LATEST,
    consumed,
    delete_records,
    expect_end,
    expect_log,
    expect_records,
    fetch_body,
    list_offset,
    produce,
    produce_body,
    some_records,
    write,
    write_each,
)
from braid_compat.checks.topics import await_topic, create_partitions, create_topic, new_topic
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.records import Record, encode_batch, now_ms

ID_VERSIONS = {"fetch": 13}
DELETION_WAIT_MS = 1500
DELETION_SESSION_MS = 300_000  # a member sends no heartbeats while every broker lists its topics, which is slow if there are many
SUFFIXES = ("0", "-0", ".x")
MISSING = ("UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "NOT_LEADER_OR_FOLLOWER", "INCONSISTENT_TOPIC_ID")  # each makes a client refresh its metadata


def delete_topic(context: Context, name: str) -> None:
    with context.set_up("deleting a topic"):
        context.expect("errors", errors_in(delete(context, name)), [])
        expect_gone(context, name)


def create_again(context: Context, name: str, partition_count: int = 1) -> None:
    with context.set_up("creating a topic again"):
        context.eventually(lambda: expect_success(context, create(context, new_topic(context, name, partition_count))))
        await_topic(context, name, partition_count)


@COMMITS.scenario("commits are deleted with their topic", "After a topic is deleted and created again, its consumers skip the first records.")
def commits(context: Context) -> None:
    doomed, (kept,) = create_partitions(context, 2), create_partitions(context, 1)
    name, stopped = doomed[0][0], new_group_id(context)
    with context.set_up("joining a group"):
        active = settled_group(context, 1, name, DELETION_SESSION_MS)
    write_each(context, {each: some_records(5) for each in (*doomed, kept)})
    commit(context, stopped, dict.fromkeys((*doomed, kept), 5))
    active.members[0].commit(dict.fromkeys((*doomed, kept), 5))
    delete_topic(context, name)
    for _ in context.every_version("offset_commit"):  # a running consumer commits until it notices the deletion
        context.ask("offset_commit", **commit_body(stopped, {doomed[1]: 5}))
    active.members[0].leave()
    create_again(context, name, len(doomed))
    write_each(context, {each: some_records(8) for each in doomed})

    def are_gone(group: str) -> None:
        expect_committed(context, group, {**dict.fromkeys(doomed, NO_OFFSET), kept: 5})
        if context.client.version_of("offset_fetch") >= 2:
            listed = fetch_committed(context, group, None)
            context.expect("partitions with an offset", [key for key, each in listed.items() if each["committed_offset"] != NO_OFFSET], [kept])

    for _ in context.every_version("offset_fetch"):
        for group in (stopped, active.id):
            context.eventually(lambda group=group: are_gone(group))  # type: ignore[misc]
    commit(context, stopped, {doomed[0]: 2})
    expect_committed(context, stopped, {doomed[0]: 2, doomed[1]: NO_OFFSET})


@IDEMPOTENCE.scenario("a producer outlives the deletion of its topic",
                      "After a topic is created again, an idempotent producer fails, or its records are dropped as duplicates of deleted ones.")
def producers(context: Context) -> None:
    """After UNKNOWN_PRODUCER_ID, a producer starts over. OUT_OF_ORDER_SEQUENCE_NUMBER would be fatal for librdkafka."""
    old_logs, producer = [Log(context, each) for each in create_partitions(context, 3)], Producer(context)
    for log in old_logs:
        for _ in range(2):
            log.expect_stored(producer.batch(log, some_records(2)))
    delete_topic(context, old_logs[0].partition[0])
    create_again(context, old_logs[0].partition[0], len(old_logs))
    for old, sequence in zip(old_logs, (0, 2, 4)):  # as the first batch, as the last one, and as the next one
        log, writer = Log(context, old.partition), producer
        producer.sequences[log.partition] = sequence
        result = produce(context, log.partition, (sent := producer.batch(log, some_records(2))).data)
        if sequence and errors_in(result) == ["UNKNOWN_PRODUCER_ID"]:
            log, writer = Log(context, old.partition), Producer(context)
        else:
            log.expect_stored(sent, result)
        log.expect_stored(writer.batch(log, some_records(2)))
        log.verify()


@CONSUMING.scenario("a session outlives the deletion of one of its topics",
                    "A running consumer does not notice that a topic was deleted, stops reading its other topics, or misses the new records.")
def sessions(context: Context) -> None:
    doomed, kept = (create_topic(context), 0), (create_topic(context), 0)
    written = write_each(context, {doomed: some_records(5), kept: some_records(1)})
    consumers = [(SessionConsumer(context, {doomed: 0, kept: 0}), dict(context.client.versions))
                 for _ in context.every_version("fetch", lowest=SESSION_VERSIONS)]
    for consumer, versions in consumers:
        with context.in_versions(versions):
            consumer.expect(written)
            consumer.expect({})
    delete_topic(context, doomed[0])
    for consumer, versions in consumers:
        with context.in_versions(versions):
            consumer.expect_error(doomed, *MISSING)
            consumer.expect({})
    create_again(context, doomed[0])
    written = write_each(context, {doomed: some_records(2), kept: some_records(1)})
    for consumer, versions in consumers:
        with context.in_versions(versions):
            consumer.positions[doomed] = 0
            consumer.expect(written)
            consumer.close()


@CONSUMING.scenario("the id of a deleted topic does not lead to its namesake", "A running consumer continues at its old position, and skips new records.")
def old_id(context: Context) -> None:
    context.require_version("fetch", ID_VERSIONS["fetch"])
    partition = create_topic(context), 0
    expect_log(context, partition, write(context, partition, some_records(2)))
    body = fetch_body({partition: 2}, max_wait_ms=0)
    body["topics"][0]["topic_id"] = context.client.topic(partition[0]).id
    delete_topic(context, partition[0])
    create_again(context, partition[0])
    expect_log(context, partition, write(context, partition, some_records(5)))
    for _ in context.every_version("fetch", lowest=ID_VERSIONS):
        context.expect_error(context.ask("fetch", **body), *MISSING)


@CONSUMING.scenario("a waiting fetch survives the deletion of one of its topics", "Deleting a topic makes its consumers time out or lose their connection.")
def waiting_fetch(context: Context) -> None:
    doomed, kept = (create_topic(context), 0), (create_topic(context), 0)
    receive = context.send("fetch", connection="consumer", **fetch_body({doomed: 0, kept: 0}, min_bytes=1 << 20, max_wait_ms=DELETION_WAIT_MS))
    written = write(context, kept, some_records(2))
    delete_topic(context, doomed[0])
    results = partitions_of("fetch", receive())
    context.expect("errors that say nothing of a missing topic", [each for each in lasting_errors_in(results.get(doomed, {})) if each not in MISSING], [])
    context.expect("errors of the other topic", lasting_errors_in(results.get(kept, {})), [])
    expect_log(context, kept, written)


@ADMINISTRATION.scenario("a deletion spares the topics and groups with longer names", "Deleting the topic or group 'orders' damages 'orders-0' or 'orders2'.")
def longer_names(context: Context) -> None:
    name, group, producer = create_topic(context), new_group_id(context), Producer(context)
    logs, groups = [Log(context, (name + suffix, 0)) for suffix in SUFFIXES], [group + suffix for suffix in SUFFIXES]
    with context.set_up("creating topics"):
        expect_success(context, create(context, *(new_topic(context, log.partition[0], configs={SIZE_LIMIT: 500_000}) for log in logs)))
    offsets, batches = {log.partition: 1 for log in logs}, [producer.batch(log, some_records(2)) for log in logs]
    for log, sent in zip(logs, batches):
        await_topic(context, log.partition[0], 1)
        log.expect_stored(sent)
    for each in (group, *groups):
        commit(context, each, {(name, 0): 0, **offsets})
    delete_topic(context, name)
    if context.cluster.shared_versions("delete_groups"):
        context.call("delete_groups", groups_names=[group])  # another scenario judges the result
    for log, sent in zip(logs, batches):
        log.expect_duplicate(sent)
        log.verify()
        expect_configs(context, log.partition[0], {SIZE_LIMIT: 500_000})
    for each in groups:
        expect_committed(context, each, offsets)


@ADMINISTRATION.scenario("a missing topic does not disturb the others of a request", "Deleting one topic stops the clients that also use other topics.")
def mixed_requests(context: Context) -> None:
    gone, kept, group = (create_topic(context), 0), (create_topic(context), 0), new_group_id(context)
    delete_topic(context, gone[0])

    def are_served() -> None:
        records = some_records(1)
        produced = partitions_of("produce", context.ask("produce", **produce_body(context, dict.fromkeys((gone, kept), encode_batch(records)))))
        context.expect_error(produced[gone], *MISSING)
        context.expect("errors of the other topic", errors_in(produced[kept]), [])
        offset = produced[kept]["base_offset"]
        expect_end(context, kept, offset + 1)
        fetched = partitions_of("fetch", context.ask("fetch", **fetch_body({gone: 0, kept: offset}, max_wait_ms=0)))
        context.expect_error(fetched.get(gone, {}), *MISSING)
        context.expect("errors of the other topic", errors_in(fetched[kept]), [])
        expect_records(context, consumed(fetched[kept], offset)[0], [dataclasses.replace(records[0], offset=offset)])
        topics = [{"name": name, "partitions": [{"partition_index": index, "timestamp": LATEST}]} for name, index in (gone, kept)]
        listed = partitions_of("list_offsets", context.ask("list_offsets", replica_id=-1, topics=topics, timeout_ms=context.timeout_ms))
        context.expect_error(listed[gone], *MISSING)
        context.expect("errors and offset of the other topic", (errors_in(listed[kept]), listed[kept]["offset"]), ([], offset + 1))
        committed = entries_of(context.ask("offset_commit", **commit_body(group, {gone: offset, kept: offset}))["topics"])
        context.expect("errors of the other topic", errors_in(committed[kept]), [])
        expect_committed(context, group, {kept: offset})

    for _ in context.every_version("produce", "fetch", "list_offsets", "offset_commit"):
        context.eventually(are_served)
    expect_gone(context, gone[0])


@ADMINISTRATION.scenario("a new topic inherits nothing from a deleted namesake",
                         "After a topic is created again, it has the partitions, offsets, times or limits of the deleted one.")
def namesake(context: Context) -> None:
    partition, *_ = partitions = create_partitions(context, 3, {SIZE_LIMIT: 5000})
    base = now_ms() - 60_000
    write_each(context, {each: [Record(None, b"old", timestamp=base + 1000 * number) for number in range(10)] for each in partitions})
    expect_end(context, partition, 10)
    list_offset(context, partition, base + 5000)  # a broker may cache the result
    if context.cluster.shared_versions("delete_records"):
        delete_records(context, {partition: 2})  # the feature "record deletion" judges the result
    with context.set_up("deleting a topic"):  # applications do not wait until it is gone
        context.expect("errors", errors_in(delete(context, partition[0])), [])
    create_again(context, partition[0])
    expect_end(context, partition, 0)
    context.expect("the earliest offset", list_offset(context, partition, EARLIEST)["offset"], 0)
    written = write(context, partition, [Record(None, b"new", timestamp=base + 5500), Record(None, noise(6000), timestamp=base + 5600)])
    context.expect("base_offset", written[0].offset, 0)
    expect_log(context, partition, written)
    context.expect("offsets by time", [list_offset(context, partition, base + delta)["offset"] for delta in (5000, 5550, 7000)], [0, 1, -1])
    context.eventually(lambda: context.expect_error(context.call("fetch", **fetch_body({partition: 10})), "OFFSET_OUT_OF_RANGE"))
    context.expect_error(context.ask("fetch", **fetch_body({partitions[2]: 0})), *MISSING)
    context.pause(1)  # a broker deletes in the background
    expect_log(context, partition, written)
