"""Streams groups (KIP-1071). Groups with several members have so few tasks that any sticky assignor gives the same result."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from braid_compat.strict.scenarios.of_administration import finalized, levels
from braid_compat.strict.scenarios.of_consumer_groups import DELETED, LISTED, OFFSET_DELETED, fetch_as
from braid_compat.strict.scenarios.of_consumer_groups import beat as consumer_beat
from braid_compat.strict.scenarios.of_consumer_groups import describe as consumer_describe
from braid_compat.strict.scenarios.of_consumer_groups import full as consumer_join
from braid_compat.strict.scenarios.of_groups import COORDINATOR, MEMBER, beats, commits, committed, described, joins, leaves, syncs
from braid_compat.strict.scenarios.of_transactional_offsets import Transaction
from braid_compat.strict.steps import Step, call, group_configured, made, until, versions

Fields = dict[str, Any]


def configured(**configs: object) -> Step:
    changes = [{"name": "streams." + name.replace("_", "."), "config_operation": 0, "value": str(value)} for name, value in configs.items()]
    return group_configured("g", changes)


def internal(name: str, partitions: int = 0, **fields: Any) -> Fields:
    return {"name": name, "partitions": partitions, **fields}


def part(name: str = "0", sources: Iterable[str] = ("t",), reads: Iterable[Fields] = (), writes: Iterable[str] = (), stores: Iterable[Fields] = (),
         joined: bool = False, **fields: Any) -> Fields:
    """A subtopology. With `joined`, all its inputs are copartitioned."""
    sources, reads = list(sources), list(reads)
    group = {"source_topics": list(range(len(sources))), "repartition_source_topics": list(range(len(reads)))}
    return {"subtopology_id": name, "source_topics": sources, "repartition_source_topics": reads, "repartition_sink_topics": list(writes),
            "state_changelog_topics": list(stores), "copartition_groups": [group] if joined else [], **fields}


def beat(member: str, epoch: int, active: Iterable[int] | None = None, standby: Iterable[int] = (), version: int = 1, **fields: Any) -> Step:
    """The tasks are those of subtopology 0."""
    def tasks(partitions: Iterable[int]) -> list[Fields]:
        return [{"subtopology_id": "0", "partitions": list(partitions)}] if partitions else []

    owned = {} if active is None else {"active_tasks": tasks(active), "standby_tasks": tasks(standby), "warmup_tasks": []}
    return call("streams_group_heartbeat", version, {"group_id": "g", "member_id": member, "member_epoch": epoch, **owned, **fields})


def join(member: str, *parts: Fields, topology_epoch: int = 0, **fields: Any) -> Step:
    topology = {"epoch": topology_epoch, "subtopologies": parts or [part()]}
    return beat(member, 0, **{"active": (), "rebalance_timeout_ms": 600_000, "process_id": member, "topology": topology, **fields})


def describe(*groups: str, version: int = 1, **fields: Any) -> Step:
    return call("streams_group_describe", version, group_ids=groups or ["g"], include_authorized_operations=True, **fields)


def created(*names: str) -> Step:
    """Waits for internal topics, which both brokers create after their response."""
    def all_exist(response: Fields) -> bool:
        return all(topic["error_code"] == 0 and all(each["error_code"] == 0 for each in topic["partitions"]) for topic in response["topics"].values())

    return until(all_exist, call("metadata", 9, topics=[{"name": name} for name in names], allow_auto_topic_creation=False))


def ready(**topics: int) -> list[Step]:
    return [made(*({"name": name, "num_partitions": count} for name, count in topics.items())), COORDINATOR,
            configured(assignment_interval_ms=0, initial_rebalance_delay_ms=0)]


def at(host: str) -> Fields:
    """Both brokers respond to this endpoint epoch with all endpoints."""
    return {"user_endpoint": {"host": host, "port": 40_000}, "endpoint_information_epoch": -1}


SETTLED = configured(assignment_interval_ms=0)  # the comparison waits after each change until Kafka has applied all earlier ones
STATEFUL = part(stores=[internal("log")])
COMPACT = [{"key": "cleanup.policy", "value": "compact"}]
PIPELINE = [part(writes=["r"]), part("1", [], reads=[internal("r")], stores=[internal("log", topic_configs=COMPACT, replication_factor=1)])]
TAGS = [{"key": "zone", "value": "east"}]
OFFSETS = [{"subtopology_id": "0", "partition": 0, "offset": 7}]
TXN = Transaction("streams")

SCENARIOS = {
    "streams: invalid requests": [
        *ready(t=2), join(""), join(" "), join("a", group_id=""), join("a", instance_id=""), join("a", rack_id=""), join("a", rebalance_timeout_ms=-1),
        join("a", active=None), join("a", active=[0]), join("a", standby=[0]), join("a", warmup_tasks=None), join("a", topology=None),
        join("a", part(source_topic_regex=["t.*"])), beat("a", -2), beat("a", -3), beat("a", 1, active_tasks=[]), beat("a", 1, topology={}),
        beat("a", 1), beat("a", -1), beat("a", -2, instance_id="i"), describe("g", "", "h"), LISTED,
        call("streams_group_topology_description_update", 0, group_id="g", member_id="a")],
    "streams: invalid topologies": [
        *ready(t=2), join("a", part(sources=["__consumer_offsets"])), join("a", part(writes=["a b"])), join("a", part(stores=[internal("")])),
        join("a", part(stores=[internal("log", 2)])), join("a", part(reads=[internal("r")])), join("a", part(sources=[], reads=[internal("r")], writes=["r"])),
        join("a", part(sources=[])), LISTED],
    "streams: topologies that Kafka fails on": [
        *ready(t=2), join("a", topology_epoch=-1), join("a", part(), part()), join("a", part(copartition_groups=[{"source_topics": [1]}])),
        join("a", part(reads=[internal("r", -1)], writes=["r"])), LISTED],
    "streams: one member": [
        *ready(t=2), join("a", version=0, rack_id="r", client_tags=TAGS), describe(version=0), describe(include_topology_description=True), LISTED,
        beat("a", 2), beat("a", 2, [0, 1], task_offsets=OFFSETS, task_end_offsets=OFFSETS), describe(), beat("a", 2, [0, 2]), beat("a", 2, [], [-1]),
        beat("a", 2, active_tasks=[{"subtopology_id": "9", "partitions": [0]}], standby_tasks=[], warmup_tasks=[]), beat("a", 2, process_id="other"),
        call("create_partitions", 3, topics=[{"name": "t", "count": 3, "assignments": None}], timeout_ms=60_000), beat("a", 3), describe(),
        configured(heartbeat_interval_ms=7000, task_offset_interval_ms=20_000, acceptable_recovery_lag=5), beat("a", 4), DELETED, beat("a", -1), describe(),
        beat("a", 4), join("b"), beat("b", -1), DELETED, describe()],
    "streams: wrong epochs": [
        *ready(t=1), join("a"), join("b"), beat("a", 2), beat("a", 4), beat("a", 1, [0]), beat("a", 2), beat("a", 2, [], [0]), beat("a", 2, [0]),
        beat("c", 3), beat("c", -1), join("a"), describe()],
    "streams: a lost response": [*ready(t=1), join("a"), beat("a", 2, [])],
    "streams: the topology cannot change": [
        *ready(t=1, u=1), join("a", topology_epoch=1), join("b", part(sources=["u"]), topology_epoch=1), join("b", topology_epoch=2),
        join("b", part(sources=["u"])), beat("b", 3), describe(), beat("a", -1), beat("b", -1), join("a", part(sources=["u"]), topology_epoch=1)],
    "streams: source topics come and go": [
        *ready(u=1), join("a"), describe(), LISTED, made({"name": "t"}), beat("a", 2), describe(),
        call("delete_topics", 5, topic_names=["t"], timeout_ms=60_000), beat("a", 3), describe(), beat("a", 3), beat("a", 3, []), describe()],
    "streams: internal topics": [
        *ready(t=3), join("a", *PIPELINE), created("r", "log"), SETTLED, describe(), beat("a", 2), describe(),
        call("describe_configs", 4, resources=[{"resource_type": 2, "resource_name": "log", "configuration_keys": ["cleanup.policy"]}]),
        call("create_partitions", 3, topics=[{"name": "t", "count": 4, "assignments": None}], timeout_ms=60_000), beat("a", 3), describe()],
    "streams: an internal topic that cannot be created": [
        *ready(t=1), join("a", part(stores=[internal("log", replication_factor=3)])), SETTLED, beat("a", 2), describe()],
    "streams: copartitioning": [
        *ready(t=2, u=3), join("a", part(sources=["t", "u"], joined=True), group_id="g"), describe(), beat("a", -1), DELETED,
        join("a", part(sources=["u"], writes=["r"]), part("1", reads=[internal("r", 3)], joined=True)), beat("a", -1), DELETED,
        join("a", part(sources=["u"], writes=["r"]), part("1", reads=[internal("r")], joined=True)), created("r"), SETTLED, beat("a", 2), beat("a", -1),
        DELETED, join("a", part(writes=["v"]), part("1", ["u"], writes=["w"]), part("2", [], [internal("v"), internal("w")], joined=True)),
        created("v", "w"), SETTLED, beat("a", 2), describe()],
    "streams: standby tasks": [
        *ready(t=1, log=1), configured(num_standby_replicas=1), join("a", STATEFUL), join("b", STATEFUL), beat("a", 2), describe(), beat("a", -1),
        beat("b", 3), beat("b", 4, [0]), join("c", STATEFUL, process_id="b"), join("d", STATEFUL), describe(), configured(num_standby_replicas=0),
        beat("d", 6), beat("d", 6, []), describe()],
    "streams: delayed assignments": [
        *ready(t=1), configured(assignment_interval_ms=15_000), join("a"), join("b"), describe(), beat("a", 2), beat("a", -1), beat("b", -1),
        configured(initial_rebalance_delay_ms=600_000), join("a"), beat("a", 5), describe(), LISTED],
    "streams: static members": [
        *ready(t=1), join("a", instance_id="i"), join("b", instance_id="i"), beat("b", 2, instance_id="i"), beat("a", 2, instance_id="j"),
        beat("b", -2, instance_id="i"), beat("a", -2, instance_id="i"), describe(), beat("a", 2, instance_id="i"), join("b", instance_id="i", process_id="a"),
        describe(), beat("a", 2, instance_id="i"), commits(member="b", generation=1), beat("b", -2, instance_id="i"), join("c", instance_id="i"),
        beat("c", -1, instance_id="i"), describe()],
    "streams: shutdown of the application": [
        *ready(t=1), join("a"), join("b"), beat("a", 2, shutdown_application=True), beat("b", 3), beat("a", -1), beat("b", 3), beat("b", -1), join("a"),
        join("b"), beat("b", -1, shutdown_application=True), beat("a", 6)],
    "streams: endpoints": [
        *ready(t=1, log=1), configured(num_standby_replicas=1), join("a", STATEFUL, **at("a")), join("b", STATEFUL, **at("b")), beat("a", 2, **at("c")),
        describe(), beat("a", -1), beat("b", 3, **at("b")), join("b", STATEFUL, endpoint_information_epoch=-1), describe()],
    "streams: client tags": [
        *ready(t=1), configured(rack_aware_assignment_tags="zone"), join("a"), beat("a", 2, version=0), beat("a", 2, client_tags=TAGS)],
    "streams: offsets": [
        *ready(t=1), commits(), join("a"), committed(), commits(), *(commits(6, version, "a", 2) for version in versions("offset_commit", 8)),
        commits(member="b", generation=2), commits(member="a", generation=3), commits(member="a", generation=1), join("b"), beat("a", 2),
        commits(7, member="a", generation=2), commits(8, member="b", generation=2), commits(8, member="b", generation=3), fetch_as("a", 3), fetch_as("a", 2),
        fetch_as("c", 3), OFFSET_DELETED, beat("a", -1), beat("b", -1), commits(9), committed(), OFFSET_DELETED, committed()],
    "streams: transactional offsets": [
        *ready(t=1), *TXN.init, join("a"), join("b"), beat("a", 2), TXN.add, TXN.commit(1),
        *(TXN.commit(epoch, version, member_id=member, generation_id_or_member_epoch=epoch)
          for version in (3, 4, 5) for member, epoch in (("c", 3), ("a", 4), ("a", 1), ("b", 2), ("a", 2), ("a", 3))),
        committed(require_stable=True), *TXN.end(True)],
    "streams: groups of other types": [
        *ready(t=1), join("a"), commits(member="a", generation=2), joins("c"), syncs("c", "a", 2), beats("c", "a", 2), leaves(("a", None)), described(),
        consumer_join("c"), consumer_describe(), beat("a", -1), consumer_join("c"), joins("c", group_instance_id="c"), LISTED, committed(), join("a"),
        describe(), leaves((MEMBER[2], "c")), join("a"), committed(), beat("a", -1), DELETED, consumer_join("c"), join("a"), consumer_beat("c", -1),
        join("a"), describe()],
    "streams: the feature is off": [
        *ready(t=1), join("a"), call("update_features", 2, levels(("streams.version", 0, 2))), finalized("streams.version", False), beat("a", 2), describe(),
        call("streams_group_topology_description_update", 0, group_id="g", member_id="a"), LISTED,
        call("update_features", 2, levels(("streams.version", 1))), finalized("streams.version", True), beat("a", 2)],
}
