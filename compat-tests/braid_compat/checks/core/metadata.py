"""How a client finds the versions, the brokers, the topics and their leaders."""

from __future__ import annotations

from braid_compat.checks.context import Context, errors_in
from braid_compat.checks.partitions import LATEST, expect_log, some_records, write
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_topic, create_whole_topic, describe_topic
from braid_compat.client.discovery import SOFTWARE
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.schemas import API_KEYS, api_named
from braid_compat.results import CORE

METADATA = Feature("metadata", CORE)
# No producer or classic consumer works without these.
REQUIRED_APIS = """api_versions fetch find_coordinator heartbeat init_producer_id join_group leave_group list_offsets metadata offset_commit offset_fetch
                   produce sync_group""".split()


def expect_brokers(context: Context, brokers: list[Fields], id_field: str) -> None:
    context.expect("brokers", sorted((each[id_field], each["host"], each["port"]) for each in brokers),
                   [(node, *context.cluster.address(node)) for node in sorted(context.cluster.brokers)])


def partition_counts(context: Context, *counts: int) -> dict[str, int]:
    """Of new topics, by name."""
    return {partitions[0][0]: len(partitions) for count in counts for partitions in [create_whole_topic(context, count)]}


def expect_topic(context: Context, described: Fields, partition_count: int) -> None:
    """Compares it with the newest version of Metadata, which the other scenarios rely on.
    Each response may name other leaders, as those of a broker without local state do, but each leader must serve its partition."""
    with context.in_versions({"metadata": context.cluster.shared_versions("metadata")[-1]}):
        last, newest = context.last, describe_topic(context, described["name"])
    context.last = last
    context.expect("error_code", described["error_code"], 0)
    context.expect("is_internal", described.get("is_internal", False), False)
    context.expect("topic_id", described.get("topic_id", newest.get("topic_id")), newest.get("topic_id"))
    context.expect("partitions", sorted(each["partition_index"] for each in described["partitions"]), list(range(partition_count)))
    reference = {each["partition_index"]: each for each in newest["partitions"]}
    for each in described["partitions"]:
        context.last, other = last, reference[each["partition_index"]]
        context.expect("error_code", each["error_code"], other["error_code"])
        context.require(each["leader_id"] in context.cluster.brokers, "leader_id", each["leader_id"], "one of the brokers")
        for field in ("replica_nodes", "isr_nodes"):
            context.require(each["leader_id"] in each[field], field, each[field], "a list that includes the leader")
        if any(each.get(field, other.get(field)) != other.get(field) for field in ("leader_id", "leader_epoch")):
            asked = {"partition_index": each["partition_index"], "timestamp": LATEST, "current_leader_epoch": each.get("leader_epoch", -1)}
            context.ok("list_offsets", node=each["leader_id"], replica_id=-1, topics=[{"name": described["name"], "partitions": [asked]}],
                       timeout_ms=context.timeout_ms)


@METADATA.scenario("every broker lists the versions that clients need", "Clients cannot connect, or choose versions that the broker does not serve.")
def versions(context: Context) -> None:
    for node in context.cluster.brokers:
        cluster_id = context.ok("metadata", topics=[]).get("cluster_id")  # a client that knows it says whom it expects
        greeting = {**SOFTWARE, "cluster_id": cluster_id, "node_id": node if cluster_id else -1}
        lists = [{each["api_key"]: (each["min_version"], each["max_version"]) for each in context.ok("api_versions", node=node, **greeting)["api_keys"]}
                 for _ in context.every_version("api_versions")]
        context.expect("APIs that are missing", [api for api in REQUIRED_APIS if not all(API_KEYS[api] in each for each in lists)], [])
        for api in REQUIRED_APIS:
            context.expect(f"versions of {api}", {each[API_KEYS[api]] for each in lists}, {lists[-1][API_KEYS[api]]})


@METADATA.scenario("a newer client is told to use an older version", "Clients that are newer than the broker cannot connect.")
def newer_client(context: Context) -> None:
    newest = context.cluster.versions["api_versions"][-1]
    if newest + 1 not in api_named("api_versions").messages[0].versions:
        context.leave_out("the broker has the newest version of ApiVersions")
        return
    with context.in_versions({"api_versions": newest + 1}):
        errors = errors_in(context.ask("api_versions", **SOFTWARE))
    context.require(errors in (["UNSUPPORTED_VERSION"], []), "errors", errors, "UNSUPPORTED_VERSION, or none if the broker serves the version")
    context.ok("api_versions", **SOFTWARE)


@METADATA.scenario("all brokers describe the same cluster", "Clients connect to wrong addresses, or cannot find the controller.")
def brokers(context: Context) -> None:
    topics, cluster_ids = [{"name": create_topic(context)}], set()  # in version 0, an empty list means all topics
    for node in context.cluster.brokers:
        for _ in context.every_version("metadata", lowest={"metadata": 0}):
            response = context.ok("metadata", node=node, topics=topics, allow_auto_topic_creation=False)
            expect_brokers(context, response["brokers"], "node_id")
            controller = response.get("controller_id", node) if context.cluster.shared_versions("create_topics") else node  # only admin clients need it
            context.require(controller in context.cluster.brokers, "controller_id", controller, "one of the brokers")
            cluster_ids |= {response["cluster_id"]} if "cluster_id" in response else set()
            context.require(len(cluster_ids) <= 1, "cluster_id", cluster_ids, "always the same")


@METADATA.scenario("topics are described with their partitions and leaders", "Clients miss partitions, or send their requests to the wrong broker.")
def named_topics(context: Context) -> None:
    counts = partition_counts(context, 1, 4, 2)

    def is_described(node: int) -> None:
        topics = context.ok("metadata", node=node, topics=[{"name": name} for name in counts], allow_auto_topic_creation=True)["topics"]
        context.expect("topics", sorted(each["name"] for each in topics), sorted(counts))
        for each in topics:
            expect_topic(context, each, counts[each["name"]])

    for node in context.cluster.brokers:
        for _ in context.every_version("metadata"):
            context.eventually(lambda node=node: is_described(node))  # type: ignore[misc]
    ids = [topic_id for name in counts if any(topic_id := context.client.topic(name).id)]
    context.expect("number of distinct topic ids", len(set(ids)), len(ids))
    for partition in ((name, index) for name, count in counts.items() for index in range(count)):
        expect_log(context, partition, write(context, partition, some_records(1)))


@METADATA.scenario("the list of all topics is complete", "Subscriptions by pattern and tools miss topics.")
def all_topics(context: Context) -> None:
    counts = partition_counts(context, 1, 3)

    def is_listed() -> None:
        response = context.ask("metadata", topics=None if context.client.version_of("metadata") else [])
        own = [each for each in response["topics"] if (each["name"] or "").startswith(context.prefix)]
        context.expect("topics", sorted(each["name"] for each in own), sorted(counts))
        for each in own:
            expect_topic(context, each, counts[each["name"]])

    for _ in context.every_version("metadata"):
        context.eventually(is_listed)


@METADATA.scenario("a topic that does not exist is reported as unknown", "A mistyped name creates a topic, or hides the other topics of a client.")
def unknown_topic(context: Context) -> None:
    context.require_version("metadata", 4)
    known, unknown = create_topic(context), context.name("missing")
    for _ in context.every_version("metadata", lowest={"metadata": 4}):
        response = context.ask("metadata", topics=[{"name": unknown}, {"name": known}], allow_auto_topic_creation=False)
        topics = {each["name"]: each for each in response["topics"]}
        context.expect_error(topics[unknown], "UNKNOWN_TOPIC_OR_PARTITION")
        context.expect("error and partitions of another topic", (topics[known]["error_code"], bool(topics[known]["partitions"])), (0, True))
    context.pause(0.5)  # a broker creates topics in the background
    context.expect_error(context.ask("metadata", topics=[{"name": unknown}], allow_auto_topic_creation=False), "UNKNOWN_TOPIC_OR_PARTITION")


@METADATA.scenario("DescribeCluster agrees with Metadata", "Admin clients and health checks see wrong brokers.", optional_apis=("describe_cluster",))
def describe_cluster(context: Context) -> None:
    cluster_id = context.ok("metadata", topics=[]).get("cluster_id")
    for _ in context.every_version("describe_cluster"):
        response = context.ok("describe_cluster")
        expect_brokers(context, response["brokers"], "broker_id")
        context.expect("cluster_id", response["cluster_id"], cluster_id)
        context.require(response["controller_id"] in context.cluster.brokers, "controller_id", response["controller_id"], "one of the brokers")


@METADATA.scenario("DescribeTopicPartitions agrees with Metadata", "The Java admin client describes topics wrongly.",
                   optional_apis=("describe_topic_partitions",))
def describe_partitions(context: Context) -> None:
    counts = partition_counts(context, 3, 2)

    def is_described(limit: int) -> None:
        topics: dict[str, Fields] = {}
        cursor = None
        for _ in range(sum(counts.values()) + 1):
            names = [{"name": name} for name in sorted(counts) if not cursor or name >= cursor["topic_name"]]
            page = context.ok("describe_topic_partitions", topics=names, response_partition_limit=limit, cursor=cursor)
            for each in page["topics"]:
                topics.setdefault(each["name"], {**each, "partitions": []})["partitions"] += each["partitions"]
            if not (cursor := page["next_cursor"]):
                break
        context.expect("topics and next_cursor", (sorted(topics), cursor), (sorted(counts), None))
        for name, each in topics.items():
            expect_topic(context, each, counts[name])

    context.eventually(lambda: is_described(2000))
    context.eventually(lambda: is_described(2))
