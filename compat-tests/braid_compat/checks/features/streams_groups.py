"""Streams groups (KIP-1071)."""

from __future__ import annotations

import uuid
from typing import Any

from braid_compat.checks.context import Context
from braid_compat.checks.features import members
from braid_compat.checks.features.members import REBALANCE_MS, Member, beat_until, describe, indexes_by_topic, settle
from braid_compat.checks.features.offers import require_level
from braid_compat.checks.features.settings import change_settings, expect_settings
from braid_compat.checks.offsets import new_group_id
from braid_compat.checks.partitions import Partition
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import await_topic, create_topic, new_topic, require_deletion
from braid_compat.client.guard import GROUP, TOPIC
from braid_compat.protocol.codec import Fields
from braid_compat.results import FEATURES

HEARTBEAT = "streams_group_heartbeat"
ROLES = ("active_tasks", "standby_tasks", "warmup_tasks")
MISSING_SOURCE_TOPICS, SHUTDOWN_APPLICATION = 1, 4  # status codes


def probe(context: Context) -> None:
    require_level(context, "streams.version")
    members.probe_heartbeat(context, HEARTBEAT)


STREAMS_GROUPS = Feature("streams groups", FEATURES, (HEARTBEAT,), probe)


def tasks_in(listed: list[Fields]) -> set[Partition]:
    return {(each["subtopology_id"], index) for each in listed for index in each["partitions"]}


def tasks_of(subtopologies: str, partitions: int) -> list[Partition]:
    return [(name, index) for name in subtopologies for index in range(partitions)]


class Instance(Member):
    """A process of Kafka Streams with one thread."""

    api = HEARTBEAT

    def __init__(self, context: Context, group: str, *subtopologies: Fields, **fields: Any) -> None:
        topology = {"epoch": 0, "subtopologies": [{"subtopology_id": str(number), **each} for number, each in enumerate(subtopologies)]}
        super().__init__(context, group, rebalance_timeout_ms=REBALANCE_MS, topology=topology, process_id=str(uuid.uuid4()),
                         client_tags=[], **fields)
        self.tasks: dict[str, set[Partition]] = {role: set() for role in ROLES}
        self.endpoints: list[Fields] = []
        self._reported: dict[str, set[Partition]] = {}

    def try_beat(self, epoch: int | None = None) -> Fields:
        if self._reported != self.tasks:  # the three lists are sent together or not at all
            self._reported = dict(self.tasks)
            self.sent = {name: value for name, value in self.sent.items() if name not in ROLES}
        return super().try_beat(epoch)

    def ownership(self) -> Fields:
        return {role: [{"subtopology_id": name, "partitions": indexes} for name, indexes in indexes_by_topic(tasks).items()]
                for role, tasks in self.tasks.items()}

    def take_assignment(self, response: Fields) -> None:
        self.tasks |= {role: tasks_in(response[role]) for role in ROLES if response[role] is not None}
        self.owned = self.tasks["active_tasks"]
        self.fields["endpoint_information_epoch"] = response["endpoint_information_epoch"]
        self.sent.pop("endpoint_information_epoch", None)  # every heartbeat has it
        if response["partitions_by_user_endpoint"] is not None:
            self.endpoints = response["partitions_by_user_endpoint"]

    def await_status(self, code: int) -> None:
        def has_status() -> None:
            codes = [each["status_code"] for each in self.response["status"] or []]
            self.context.require(code in codes, "status codes", codes, f"a list with {code}")

        beat_until([self], has_status)


def internal_topic(context: Context, kind: str, configs: dict[str, str]) -> Fields:
    name = context.name(kind)
    return {"name": name, "replication_factor": new_topic(context, name)["replication_factor"],
            "topic_configs": [{"key": key, "value": value} for key, value in configs.items()]}


@STREAMS_GROUPS.scenario("streams members divide the tasks as they come and go",
                         "With group.protocol=streams, a task runs nowhere or twice, or a stale instance moves its offsets back.")
def rebalances(context: Context) -> None:
    topic, tasks = create_topic(context, 4), tasks_of("0", 4)
    for _ in context.every_version(HEARTBEAT):
        group = new_group_id(context)
        old, new = (Instance(context, group, {"source_topics": [topic]}) for _ in range(2))
        settle([old], tasks)
        old.commit({(topic, index): 5 for _, index in tasks})
        old_epoch = old.epoch
        settle([new, old], tasks)
        members.expect_fenced_commits(old, old_epoch, new, (topic, min(new.owned)[1]))
        settle([new], tasks)


@STREAMS_GROUPS.scenario("a streams group gets its internal topics and standby tasks",
                         "A stateful application does not start, loses state with its changelog, or has no standby.",
                         optional_apis=("describe_configs", "incremental_alter_configs"))
def state(context: Context) -> None:
    group, topic, tasks = new_group_id(context), create_topic(context, 2), tasks_of("01", 2)
    change_settings(context, GROUP, group, {"streams.num.standby.replicas": 1})
    settings = {"repartition": {"cleanup.policy": "delete", "retention.ms": "-1"}, "changelog": {"cleanup.policy": "compact"}}
    repartition, changelog = (internal_topic(context, kind, configs) for kind, configs in settings.items())
    topology = ({"source_topics": [topic], "repartition_sink_topics": [repartition["name"]]},
                {"repartition_source_topics": [repartition], "state_changelog_topics": [changelog]})
    instances = [Instance(context, group, *topology) for _ in range(2)]
    settle(instances, tasks)
    for internal, configs in zip((repartition, changelog), settings.values()):
        await_topic(context, internal["name"], 2)
        expect_settings(context, TOPIC, internal["name"], configs)

    def have_standbys() -> None:
        context.expect("standby tasks", [each.tasks["standby_tasks"] for each in instances], [set(tasks_of("1", 2)) - each.owned for each in instances])

    beat_until(instances, have_standbys)


@STREAMS_GROUPS.scenario("streams members learn of missing topics, endpoints and a shutdown",
                         "An application waits without a reason, cannot route interactive queries, or keeps running after a fatal error.")
def statuses(context: Context) -> None:
    require_deletion(context, "topics")
    group, topic = new_group_id(context), context.name("topic")
    early = Instance(context, group, {"source_topics": [topic]})
    early.await_status(MISSING_SOURCE_TOPICS)
    with context.set_up("creating a topic"):
        context.ok("create_topics", topics=[new_topic(context, topic, 2)], timeout_ms=context.timeout_ms)
    settle([early], tasks_of("0", 2))
    first, second = (Instance(context, group, {"source_topics": [topic]}, user_endpoint={"host": "localhost", "port": port}) for port in (1, 2))
    first.beat()
    early.leave()
    settle([first, second], tasks_of("0", 2))

    def knows_endpoints() -> None:
        known = {each["user_endpoint"]["port"]: {(own["topic"], index) for own in each["active_partitions"] for index in own["partitions"]}
                 for each in first.endpoints}
        context.expect("partitions by port", known, {port: {(topic, index) for _, index in each.owned} for port, each in ((1, first), (2, second))})

    beat_until([first, second], knows_endpoints)
    second.fields["shutdown_application"] = True
    second.beat()
    first.await_status(SHUTDOWN_APPLICATION)


@STREAMS_GROUPS.scenario("streams groups are described, listed and deleted", "Tools show a wrong picture of a streams group, or cannot delete it.",
                         optional_apis=("streams_group_describe", "list_groups", "delete_groups"))
def administration(context: Context) -> None:
    group, topic = new_group_id(context), create_topic(context, 2)
    instances = [Instance(context, group, {"source_topics": [topic]}) for _ in range(2)]
    settle(instances, tasks_of("0", 2))

    def is_described() -> None:
        description = describe(context, "streams_group_describe", group)
        context.expect("group_state", description["group_state"], "Stable")
        context.expect("source topics", [each["source_topics"] for each in description["topology"]["subtopologies"]], [[topic]])
        context.expect("members", {each["member_id"]: (each["process_id"], tasks_in(each["assignment"]["active_tasks"])) for each in description["members"]},
                       {each.id: (each.fields["process_id"], each.owned) for each in instances})

    for _ in context.every_version("streams_group_describe"):
        context.eventually(is_described)
    members.expect_listed_and_deleted(instances, "streams")
