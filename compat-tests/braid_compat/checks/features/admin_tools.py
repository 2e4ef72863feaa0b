"""The remaining requests of administration tools. A broker may lack any of them. The core has DescribeCluster and DescribeTopicPartitions."""

from __future__ import annotations

from typing import Any

from braid_compat.checks.context import Context, errors_in
from braid_compat.checks.features.acls import READ
from braid_compat.checks.features.offers import offered
from braid_compat.checks.features.settings import described
from braid_compat.checks.groups import Group, settle
from braid_compat.checks.offsets import NO_OFFSET, commit, expect_committed, new_group_id
from braid_compat.checks.partitions import produce_body, some_records, write
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_partitions, create_topic, describe_topic
from braid_compat.client.guard import BROKER, TOPIC
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import encode_batch
from braid_compat.results import FEATURES, NotRun

ADMIN_TOOLS = Feature("admin tools", FEATURES)
RESOURCE_TYPES_VERSION = 1  # of ListConfigResources
OPERATIONS_VERSION, OMITTED = 3, -1 << 31  # of DescribeGroups, and its value for rights that the broker does not list


def served(context: Context, api: str, node: int | None = None, **body: Any) -> Fields:
    """As Context.ok(), for a scenario's first request of the API, in the newest version. A broker may list an API and then refuse it as unsupported."""
    response = offered(context, context.call(api, node=node, **body))
    context.expect("errors", errors_in(response), [])
    return response


@ADMIN_TOOLS.scenario("each broker describes its settings", "Tools, Streams and Connect cannot read a broker's settings.", optional_apis=("describe_configs",))
def broker_settings(context: Context) -> None:
    for node in context.cluster.brokers:
        served(context, "describe_configs", node, resources=[{"resource_type": BROKER, "resource_name": str(node), "configuration_keys": None}])
        for _ in context.every_version("describe_configs"):
            settings = described(context, BROKER, str(node), node=node)
            context.require(settings, "settings", settings, "at least one")
            context.expect("node.id", settings.get("node.id", str(node)), str(node))
            key = min(settings)
            context.expect(f"{key} when it is asked for alone", described(context, BROKER, str(node), [key], node).get(key, "missing"), settings[key])


@ADMIN_TOOLS.scenario("log directories show the size of each replica", "Tools show no size for a topic, or a wrong one.", optional_apis=("describe_log_dirs",))
def log_dirs(context: Context) -> None:
    if (fact := context.cluster.facts.get("describing directories", "allowed")) != "allowed":
        raise NotRun(f"a right is missing: describe_log_dirs got {fact}")
    topic = create_topic(context)
    topics, replicas = [{"topic": topic, "partitions": [0]}], describe_topic(context, topic)["partitions"][0]["replica_nodes"]
    served(context, "describe_log_dirs", topics=topics)
    write(context, (topic, 0), some_records(10))

    def have_sizes() -> None:
        for node in replicas:
            sizes = [each["partition_size"] for result in context.ok("describe_log_dirs", node=node, topics=topics)["results"] for entry in result["topics"]
                     if entry["name"] == topic for each in entry["partitions"] if each["partition_index"] == 0 and not each["is_future_key"]]
            context.require(len(sizes) == 1 and sizes[0] > 0, f"sizes on broker {node}", sizes, "one positive size")

    for _ in context.every_version("describe_log_dirs"):
        context.eventually(have_sizes)


@ADMIN_TOOLS.scenario("OffsetDelete removes only the named offsets that are not in use", "A tool cannot delete a group's offset, or deletes others.",
                      optional_apis=("offset_delete",))
def offset_deletion(context: Context) -> None:
    (deleted, kept), group = create_partitions(context, 2), new_group_id(context)
    with context.set_up("committing offsets"):
        commit(context, group, {deleted: 1, kept: 2})
    served(context, "offset_delete", group_id=group, topics=[{"name": deleted[0], "partitions": [{"partition_index": deleted[1]}]}])
    expect_committed(context, group, {deleted: NO_OFFSET, kept: 2})
    active = Group(context, kept[0])
    with context.set_up("joining a group"):
        member = active.add()
        settle(active)
        member.commit({kept: 3})
    context.expect_error(context.call("offset_delete", group_id=active.id, topics=[{"name": kept[0], "partitions": [{"partition_index": kept[1]}]}]),
                         "GROUP_SUBSCRIBED_TO_TOPIC", "NON_EMPTY_GROUP")
    expect_committed(context, active.id, {kept: 3})


@ADMIN_TOOLS.scenario("a group is described with the user's rights", "Tools fail to describe a group, or offer nothing to do with it.",
                      optional_apis=("describe_groups",))
def authorized_operations(context: Context) -> None:
    context.require_version("describe_groups", OPERATIONS_VERSION)
    partition, group = (create_topic(context), 0), new_group_id(context)
    with context.set_up("committing an offset"):
        commit(context, group, {partition: 0})
    rights = context.ok("describe_groups", groups=[group], include_authorized_operations=True)["groups"][0]["authorized_operations"]
    context.require(rights == OMITTED or rights & 1 << READ, "authorized_operations", rights, "rights that include Read, which has just been used")


@ADMIN_TOOLS.scenario("DescribeProducers shows an idempotent producer", "Tools cannot find the producers of a partition.",
                      optional_apis=("describe_producers", "init_producer_id"))
def producers(context: Context) -> None:
    partition = create_topic(context), 0
    with context.set_up("writing with idempotence"):
        own = context.ok("init_producer_id", transactional_id=None, transaction_timeout_ms=context.timeout_ms)
        batch = encode_batch(some_records(3), producer_id=own["producer_id"], producer_epoch=own["producer_epoch"], base_sequence=0)
        context.ok("produce", **produce_body(context, {partition: batch}))
    response = served(context, "describe_producers", topics=[{"name": partition[0], "partition_indexes": [0]}])
    context.expect("producers", [[each[key] for key in ("producer_id", "producer_epoch", "last_sequence", "current_txn_start_offset")]
                                 for each in partitions_of("describe_producers", response)[partition]["active_producers"]],
                   [[own["producer_id"], own["producer_epoch"], 2, -1]])


@ADMIN_TOOLS.scenario("a partition at rest has no reassignment", "kafka-topics --describe fails, or shows a reassignment that does not exist.",
                      optional_apis=("list_partition_reassignments",))
def no_reassignment(context: Context) -> None:
    response = served(context, "list_partition_reassignments", topics=[{"name": create_topic(context), "partition_indexes": [0]}])
    context.expect("number of reassignments", sum(len(topic["partitions"]) for topic in response["topics"]), 0)


@ADMIN_TOOLS.scenario("a reassignment changes the order of replicas", "Tools cannot reassign partitions.", optional_apis=("alter_partition_reassignments",))
def reassignment(context: Context) -> None:
    topic = create_topic(context)
    replicas = describe_topic(context, topic)["partitions"][0]["replica_nodes"][::-1]  # no data moves
    served(context, "alter_partition_reassignments", topics=[{"name": topic, "partitions": [{"partition_index": 0, "replicas": replicas}]}])
    context.eventually(lambda: context.expect("replicas", describe_topic(context, topic)["partitions"][0]["replica_nodes"], replicas))


@ADMIN_TOOLS.scenario("a topic is listed as a configuration resource", "kafka-configs cannot list what has settings.", optional_apis=("list_config_resources",))
def config_resources(context: Context) -> None:
    context.require_version("list_config_resources", RESOURCE_TYPES_VERSION)
    topic = create_topic(context)
    listed = served(context, "list_config_resources", resource_types=[TOPIC])["config_resources"]
    context.expect("types of the resources with the topic's name", [each["resource_type"] for each in listed if each["resource_name"] == topic], [TOPIC])


@ADMIN_TOOLS.scenario("the quorum's leader is one of its voters", "kafka-metadata-quorum and monitoring tools fail.", optional_apis=("describe_quorum",))
def quorum(context: Context) -> None:
    topics = [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]
    served(context, "describe_quorum", topics=topics)
    for _ in context.every_version("describe_quorum"):
        state = context.ok("describe_quorum", topics=topics)["topics"][0]["partitions"][0]
        voters = [each["replica_id"] for each in state["current_voters"]]
        context.require(state["leader_id"] in voters, "leader_id", state["leader_id"], f"one of {sorted(voters)}")
