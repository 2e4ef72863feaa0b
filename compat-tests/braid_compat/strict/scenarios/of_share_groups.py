"""Share groups (KIP-932). Braid assigns partitions one heartbeat sooner, so a first member joins until it has some."""

from __future__ import annotations

from typing import Any

from braid_compat.strict.scenarios.of_groups import COORDINATOR, commits, committed, joins
from braid_compat.strict.steps import Step, call, group_configured, made, records, setup, until, versions

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
TOPIC = "topic_id#1"


def configured(group: str = "g", **configs: object) -> Step:
    changes = [{"name": name.replace("_", "."), "config_operation": 0, "value": str(value)} for name, value in configs.items()]
    return group_configured(group, changes)


def beat(member: str, epoch: int, topics: list[str] | None = None, **fields: Any) -> Step:
    return call("share_group_heartbeat", 1, {"group_id": "g", "member_id": member, "member_epoch": epoch, "subscribed_topic_names": topics, **fields})


def describe(*groups: str) -> Step:
    return call("share_group_describe", 1, group_ids=groups or ["g"], include_authorized_operations=True)


def produced(count: int = 3) -> Step:
    return call("produce", 9, acks=-1, timeout_ms=30_000, topic_data=[{"name": "t", "partition_data": [{"index": 0, "records": records(count)}]}])


def verdicts(batches: Any, topic: str = TOPIC, partition: int = 0) -> list[dict[str, Any]]:
    listed = [{"first_offset": first, "last_offset": last, "acknowledge_types": [types] if isinstance(types, int) else types} for first, last, types in batches]
    return [{"topic_id": topic, "partitions": [{"partition_index": partition, "acknowledgement_batches": listed}]}]


def fetch(member: str | None, epoch: int, *batches: Any, version: int = 2, **fields: Any) -> Step:
    """It waits long, so use `idle` where no records are expected."""
    return call("share_fetch", version, {"group_id": "g", "member_id": member, "share_session_epoch": epoch, "max_wait_ms": 20_000, "min_bytes": 1,
                                         "max_records": 100, "batch_size": 100, "topics": verdicts(batches), **fields}, connection=member or "a")


def idle(member: str | None, epoch: int, *batches: Any, **fields: Any) -> Step:
    return fetch(member, epoch, *batches, **{"max_wait_ms": 50, **fields})


def acknowledge(member: str | None, epoch: int, *batches: Any, version: int = 2, **fields: Any) -> Step:
    return call("share_acknowledge", version, {"group_id": "g", "member_id": member, "share_session_epoch": epoch,
                                               "topics": verdicts(batches) if batches else [], **fields}, connection=member or "a")


def offsets(topics: Any = None, group: str = "g", version: int = 1) -> Step:
    return call("describe_share_group_offsets", version, groups=[{"group_id": group, "topics": topics}])


def altered(start: int, group: str = "g", topic: str = "t", partition: int = 0) -> Step:
    return call("alter_share_group_offsets", 0, group_id=group,
            topics=[{"topic_name": topic, "partitions": [{"partition_index": partition, "start_offset": start}]}])


def offsets_deleted(*topics: str, group: str = "g") -> Step:
    return call("delete_share_group_offsets", 0, group_id=group, topics=[{"topic_name": topic} for topic in topics])


def state(operation: str, version: int = 0, **fields: Any) -> Step:
    return call(operation.replace("*", "share_group_state"), version, group_id="raw", topics=[{"topic_id": TOPIC, "partitions": [{"partition": 0, **fields}]}])


def leftovers() -> list[Step]:
    """What a new session gets. The start offset would not do, because Kafka stores it one write late."""
    return [idle("last", 0, max_wait_ms=500), acknowledge("last", -1)]


def released(member: str) -> Step:
    """What a closed session held. Kafka releases that after its response, and may not wake a fetch that already waits."""
    return until(lambda answer: any(partition["acquired_records"] for topic in answer["responses"].values() for partition in topic["partitions"].values()),
                 idle(member, 0))


def batch(first: int, last: int, delivery_state: int, count: int) -> dict[str, int]:
    return {"first_offset": first, "last_offset": last, "delivery_state": delivery_state, "delivery_count": count}


SHARE_COORDINATOR = setup("finding the share coordinator", until(
    lambda answer: answer["coordinators"][0]["error_code"] == 0, call("find_coordinator", 6, key_type=2, coordinator_keys=["g:AAAAAAAAAAAAAAAAAAAAAg:0"])))
READY = [made({"name": "t"}), COORDINATOR, SHARE_COORDINATOR, configured(share_assignment_interval_ms=0, share_assignor_offload_enable="false")]
JOINED = until(lambda answer: answer["assignment"]["topic_partitions"], beat("a", 0, ["t"]))
FILLED = [*READY, altered(0), produced(), produced(), produced()]
LISTED = call("list_groups", 5)
DELETED = call("delete_groups", 2, groups_names=["g"])
RENEWAL = {"is_renew_ack": True, "max_wait_ms": 0, "min_bytes": 0, "max_bytes": 0, "max_records": 0}

SCENARIOS = {
    "share groups: invalid heartbeats": [
        *READY, beat("", 0, ["t"]), beat("a" * 37, 0, ["t"]), beat("a", 0, ["t"], group_id=""), beat("a", 0, ["t"], rack_id=""), beat("a", 0), beat("a", 0, []),
        beat("a", -2), beat("a", 1), beat("a", -1), describe("g", ""), LISTED,
        *(call("find_coordinator", version, key_type=2, coordinator_keys=["g", "g:x:0", ":AAAAAAAAAAAAAAAAAAAAAg:0"]) for version in (5, 6))],
    "share groups: members": [
        *READY, JOINED, describe(), LISTED, beat("a", 3), beat("b", 0, ["t"], rack_id="r"), beat("a", 3), beat("a", 3), beat("a", 2), beat("a", 5),
        beat("c", 4),
        beat("c", -1), describe(), DELETED, altered(0), offsets_deleted("t"), beat("b", 4, ["missing"]), beat("a", -1), beat("a", 4), beat("b", -1), LISTED,
        DELETED, describe(), offsets()],
    "share groups: an id has one type": [
        *READY, altered(0), joins("c"), commits(), committed(), call("describe_groups", 6, groups=["g"]), call("consumer_group_describe", 1, group_ids=["g"]),
        call("consumer_group_heartbeat", 1, group_id="g", member_id="c", rebalance_timeout_ms=1000, subscribed_topic_names=["t"], topic_partitions=[]),
        call("offset_delete", 0, group_id="g", topics=[{"name": "t", "partitions": [{"partition_index": 0}]}]), DELETED,
        commits(), beat("a", 0, ["t"]), describe(), altered(0), offsets_deleted("t")],
    "share groups: sessions": [
        *FILLED, idle("a", 1), idle("a", -1), acknowledge("a", 0), acknowledge("a", 1), acknowledge("a", -1), idle(None, 0), idle("", 0), idle("a" * 37, 0),
        idle("a", 0, group_id=None), acknowledge("a", 1, group_id=None), idle("a", 0, (0, 0, ACCEPT)), fetch("a", 0, max_records=3), idle("a", 2),
        idle("a", -2),
        acknowledge("a", 2), acknowledge("a", 1), fetch("a", 2, topics=[], max_records=3),
        idle("a", 3, topics=[], forgotten_topics_data=[{"topic_id": TOPIC, "partitions": [0]}]), idle("a", 4, topics=verdicts([], "topic_id#9")),
        idle("a", 0, topics=verdicts([], partition=5)), acknowledge("a", 1, (0, 5, ACCEPT)), acknowledge("a", -1), acknowledge("a", 2),
        fetch("last", 0), acknowledge("last", -1, (6, 8, ACCEPT))],
    "share groups: acknowledgements": [
        *FILLED, fetch("a", 0, max_records=4, batch_size=2), fetch("b", 0, version=1), acknowledge("b", 1, (0, 0, ACCEPT)),
        acknowledge("a", 1, (1, 3, [ACCEPT, RELEASE, REJECT])), acknowledge("a", 2, (1, 1, ACCEPT)), acknowledge("a", 3, (0, 0, ACCEPT), (6, 6, ACCEPT)),
        fetch("b", 2), offsets(), acknowledge("a", 4, (0, 0, GAP), (4, 5, ACCEPT), version=1), acknowledge("a", 5, (0, 1, REJECT)),
        idle("b", 3, (2, 2, ACCEPT), (6, 6, ACCEPT)), idle("b", -1, (7, 7, ACCEPT)), released("a"), acknowledge("a", -1, (8, 8, ACCEPT)), *leftovers()],
    "share groups: invalid acknowledgements": [
        *FILLED, fetch("a", 0),
        *(acknowledge("a", epoch, *batches) for epoch, batches in enumerate([
            [(1, 0, ACCEPT)], [(3, 4, ACCEPT), (0, 1, ACCEPT)], [(0, 1, ACCEPT), (1, 2, ACCEPT)], [(0, 0, [])], [(0, 2, [ACCEPT, ACCEPT])], [(0, 0, 5)],
            [(0, 0, -1)], [(0, 0, RENEW)], [(8, 9, ACCEPT)], [(20, 30, ACCEPT)], [(-5, -3, ACCEPT)]], 1)),
        acknowledge("a", 12, topics=verdicts([(0, 0, ACCEPT)], "topic_id#9")), acknowledge("a", 13, topics=verdicts([(0, 0, ACCEPT)], partition=5)),
        idle("a", 14, (0, 0, RENEW), version=1), acknowledge("a", -1, (0, 8, ACCEPT)), *leftovers()],
    "share groups: exact record limits and renewals": [
        *FILLED, fetch("a", 0, share_acquire_mode=1, max_records=2), fetch("b", 0, share_acquire_mode=1, max_records=1),
        fetch("b", 1, share_acquire_mode=1, max_records=4),
        acknowledge("a", 1, (0, 1, RENEW), is_renew_ack=True), acknowledge("a", 2, (2, 2, RENEW), is_renew_ack=True),
        fetch("a", 3, (0, 1, [ACCEPT, RENEW]), **RENEWAL),
        fetch("a", 4, (1, 1, RENEW), **RENEWAL | {"max_records": 1}), configured(share_renew_acknowledge_enable="false", share_record_lock_duration_ms=20_000),
        acknowledge("a", 4, (1, 1, RENEW), is_renew_ack=True), acknowledge("a", -1), acknowledge("b", -1)],
    "share groups: the delivery limit isolates failing records": [
        *READY, altered(0), configured(share_delivery_count_limit=3), produced(2), fetch("a", 0), acknowledge("a", 1, (0, 1, RELEASE)), fetch("a", 2),
        acknowledge("a", 3, (0, 1, RELEASE)), fetch("a", 4), acknowledge("a", 5, (0, 0, RELEASE)), fetch("a", 6), acknowledge("a", -1), *leftovers()],
    "share groups: the range that was acquired together is halved": [
        *READY, altered(0), *(produced(1) for _ in range(8)),
        *(step for epoch in (0, 2, 4) for step in (fetch("a", epoch), acknowledge("a", epoch + 1, (0, 7, RELEASE)))),
        fetch("a", 6), fetch("a", 7), acknowledge("a", -1, (0, 7, ACCEPT))],
    "share groups: offsets": [
        *READY, produced(), offsets(), offsets_deleted("t"), altered(0, group=""), offsets_deleted("t", group=""), altered(1, topic="missing"),
        altered(1, partition=7),
        altered(1), *(offsets(version=version) for version in versions("describe_share_group_offsets")), offsets([]), offsets(group="missing"),
        # For a missing partition of a topic that exists, Kafka retries for half a minute.
        offsets([{"topic_name": "t", "partitions": [0]}, {"topic_name": "missing", "partitions": [0]}]), altered(2), fetch("a", 0),
        acknowledge("a", -1, (2, 2, ACCEPT)),
        *leftovers(), offsets_deleted("t", "missing"), offsets_deleted("t"), offsets()],
    "share groups: the share coordinator": [
        *READY, until(lambda answer: answer["results"][0]["partitions"][0]["error_code"] == 0, state("read_*_summary", 1)),
        state("read_*"), state("write_*", 1), state("initialize_*", state_epoch=2, start_offset=10), state("read_*_summary", 1),
        state("read_*", leader_epoch=0),
        state("write_*", 1, state_epoch=2, start_offset=11, delivery_complete_count=2, state_batches=[batch(12, 13, 2, 1), batch(14, 16, 0, 1)]),
        state("write_*", 1, state_epoch=2, start_offset=13, delivery_complete_count=2, state_batches=[batch(15, 15, 4, 2)]), state("read_*"),
        state("write_*", 0, state_epoch=1, start_offset=20), state("initialize_*", state_epoch=1, start_offset=0), state("read_*_summary", 1),
        state("delete_*"), state("delete_*"), state("read_*_summary", 0)],
}
