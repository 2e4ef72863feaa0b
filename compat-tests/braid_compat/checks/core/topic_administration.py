"""Creating, growing, configuring and deleting topics."""

from __future__ import annotations

from collections.abc import Mapping

from braid_compat.checks.context import Context, Failure, errors_in, only
from braid_compat.checks.core.samples import noise
from braid_compat.checks.offsets import commit, expect_committed, new_group_id
from braid_compat.checks.partitions import expect_end, expect_log, expect_logs, produce, produce_body, read, some_records, write, write_each
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import await_topic, create_topic, describe_topic, new_topic, require_deletion
from braid_compat.client.guard import TOPIC
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import Record, encode_batch
from braid_compat.results import CORE

ADMINISTRATION = Feature("topic administration", CORE)
NAME_LENGTH_MAX = 249
SET, DELETE = 0, 1  # operations of IncrementalAlterConfigs
TOPIC_SOURCE = 1  # of a value that is set for the topic
RETENTION, SIZE_LIMIT = "retention.ms", "max.message.bytes"
WEEK_MS = 604_800_000


def create(context: Context, *topics: Fields, validate_only: bool = False) -> dict[str, Fields]:
    """The results by name."""
    context.require_version("create_topics", 0)  # its absence is a failure, even where topics could not be deleted either
    require_deletion(context, "topics")
    results = context.call("create_topics", topics=list(topics), timeout_ms=context.timeout_ms, validate_only=validate_only)["topics"]
    context.expect("topics", sorted(each["name"] for each in results), sorted(each["name"] for each in topics))
    return {each["name"]: each for each in results}


def expect_success(context: Context, results: Mapping[str, Fields]) -> None:
    context.expect("errors", errors_in({"results": list(results.values())}), [])


def expect_readable_configs(context: Context, results: Mapping[str, Fields]) -> None:
    """The Java admin client reads the settings of a result that has a number of partitions, and fails if they are null or have no source."""
    for configs in (each["configs"] for each in results.values() if each.get("num_partitions", -1) != -1):
        context.require(configs is not None, "configs", configs, "a list")
        context.expect("settings with a negative config_source", [each["name"] for each in configs if each["config_source"] < 0], [])


def expect_usable(context: Context, name: str, partition_count: int, first_new: int = 0) -> None:
    """The partitions from `first_new` on must be empty."""
    await_topic(context, name, partition_count)
    written = write_each(context, {(name, index): some_records(2) for index in range(first_new, partition_count)})
    context.expect("base offsets", {records[0].offset for records in written.values()}, {0})
    expect_logs(context, written)


def delete(context: Context, *names: str) -> Fields:
    return context.ask("delete_topics", topic_names=list(names), topics=[{"name": name} for name in names], timeout_ms=context.timeout_ms)


def expect_gone(context: Context, *names: str) -> None:
    """It reads the list of all topics, because a request for one might create it."""
    def is_gone(node: int) -> None:
        context.expect("deleted topics that are listed", [each["name"] for each in context.ask("metadata", node=node, topics=None)["topics"]
                                                          if each["name"] in names], [])

    for node in context.cluster.brokers:
        try:
            is_gone(node)
        except Failure:  # the timeout begins only now, because one list of many topics may take all of it
            context.eventually(lambda node=node: is_gone(node))  # type: ignore[misc]


def configs_of(context: Context, name: str, keys: list[str] | None = None) -> dict[str, Fields]:
    result, = context.ok("describe_configs", resources=[{"resource_type": TOPIC, "resource_name": name, "configuration_keys": keys}])["results"]
    context.expect("resource", (result["resource_type"], result["resource_name"]), (TOPIC, name))
    return {each["name"]: each for each in result["configs"]}


def expect_configs(context: Context, name: str, expected: Mapping[str, object]) -> None:
    def is_described() -> None:
        configs = configs_of(context, name)
        context.expect("configuration", {key: configs.get(key, {}).get("value") for key in expected}, {key: str(value) for key, value in expected.items()})

    context.eventually(is_described)


def alter(context: Context, api: str, name: str, changes: Mapping[str, object], validate_only: bool = False) -> Fields:
    """The value None deletes a key."""
    configs = [{"name": key, "value": None if value is None else str(value),
                **({"config_operation": DELETE if value is None else SET} if api == "incremental_alter_configs" else {})} for key, value in changes.items()]
    return only(context.call(api, resources=[{"resource_type": TOPIC, "resource_name": name, "configs": configs}], validate_only=validate_only)["responses"])


@ADMINISTRATION.scenario("a created topic has the partitions that were asked for", "Applications cannot create their topics, or get other ones.")
def creation(context: Context) -> None:
    for _ in context.every_version("create_topics"):
        topics = [new_topic(context, context.name("topic"), count, {RETENTION: WEEK_MS + count}) for count in (3, 1)]
        results = create(context, *topics)
        expect_success(context, results)
        expect_readable_configs(context, results)
        for topic in topics:
            name, count = topic["name"], topic["num_partitions"]
            context.require(results[name].get("num_partitions", -1) in (count, -1), "num_partitions", results[name].get("num_partitions"), str(count))
            expect_usable(context, name, count)
            context.require(results[name].get("topic_id", bytes(16)) in (bytes(16), context.client.topic(name).id), "topic_id", results[name].get("topic_id"),
                            "the id that Metadata reports")
            replicas = {len(set(each["replica_nodes"])) for each in describe_topic(context, name)["partitions"]}
            reported = results[name].get("replication_factor", -1)
            context.require(reported in (-1, topic["replication_factor"]) or replicas == {reported}, "replication_factor", reported,
                            "the one that was asked for, or the number of replicas")
            expect_configs(context, name, {RETENTION: WEEK_MS + count})


@ADMINISTRATION.scenario("dozens of topics are handled in one request", "Applications with many topics miss some of them, or mix them up.")
def many_topics(context: Context) -> None:
    chosen = [context.name("topic") for _ in range(24)]
    expect_success(context, create(context, *(new_topic(context, name) for name in chosen)))
    for name in chosen:
        await_topic(context, name, 1)
    described = context.ok("metadata", topics=[{"name": name} for name in chosen], allow_auto_topic_creation=False)["topics"]
    context.expect("topics", sorted(each["name"] for each in described), sorted(chosen))
    expect_logs(context, write_each(context, {(name, 0): some_records(1) for name in chosen}))
    group, offsets = new_group_id(context), {(name, 0): number for number, name in enumerate(chosen)}
    commit(context, group, offsets)
    expect_committed(context, group, offsets)
    context.expect("errors", errors_in(delete(context, *chosen)), [])
    expect_gone(context, *chosen)


@ADMINISTRATION.scenario("a topic can take the broker's defaults", "Applications that leave partitions and replicas to the broker cannot create topics.")
def defaults(context: Context) -> None:
    context.require_version("create_topics", 4)
    name = context.name("topic")
    expect_success(context, results := create(context, {"name": name, "num_partitions": -1, "replication_factor": -1}))
    expect_readable_configs(context, results)
    context.eventually(lambda: context.require(describe_topic(context, name)["partitions"], "partitions", [], "at least one"))


@ADMINISTRATION.scenario("every legal topic name works", "Topics with dots, underscores, capitals or long names cannot be used.")
def names(context: Context) -> None:
    chosen = [context.name("Orders.v2_EU-"), context.name("long").ljust(NAME_LENGTH_MAX, "x"), base := context.name("topic"), f"{base}-0"]
    expect_success(context, create(context, *(new_topic(context, name) for name in chosen)))
    for name in chosen:
        expect_usable(context, name, 1)


@ADMINISTRATION.scenario("creating a topic twice is refused and harmless", "An application that creates its topics at each start fails or loses records.")
def duplicate(context: Context) -> None:
    name = create_topic(context)
    written, count = write(context, (name, 0), some_records(2)), len(context.client.topic(name).leaders)
    for _ in context.every_version("create_topics"):
        new = context.name("topic")
        results = create(context, new_topic(context, name, count + 1), new_topic(context, new))
        context.expect_error(results[name], "TOPIC_ALREADY_EXISTS")
        context.expect("errors of another topic of the request", errors_in(results[new]), [])
        await_topic(context, new, 1)
    await_topic(context, name, count)
    expect_log(context, (name, 0), written)


@ADMINISTRATION.scenario("a validated topic is not created", "A dry run creates topics.")
def validation(context: Context) -> None:
    name = context.name("topic")
    for _ in context.every_version("create_topics"):
        expect_success(context, create(context, new_topic(context, name, 2), validate_only=True))
    expect_success(context, create(context, new_topic(context, name)))
    await_topic(context, name, 1)
    context.expect_error(create(context, new_topic(context, name), validate_only=True)[name], "TOPIC_ALREADY_EXISTS")


@ADMINISTRATION.scenario("added partitions work and the old ones are kept", "A topic cannot be scaled, or loses records when it is.")
def growth(context: Context) -> None:
    name, count = create_topic(context), 1
    written = write(context, (name, 0), some_records(2))

    def grow(to: int, validate_only: bool = False) -> Fields:
        topics = [{"name": name, "count": to, "assignments": None}]
        return context.call("create_partitions", topics=topics, timeout_ms=context.timeout_ms, validate_only=validate_only)

    for _ in context.every_version("create_partitions"):
        context.expect("errors", errors_in(grow(count + 5, validate_only=True)), [])
        context.expect("results", [(each["name"], errors_in(each)) for each in grow(count + 2)["results"]], [(name, [])])
        expect_usable(context, name, count + 2, first_new=count)
        context.expect_error(grow(count), "INVALID_PARTITIONS", "INVALID_REQUEST")
        count += 2
    expect_log(context, (name, 0), written)


@ADMINISTRATION.scenario("a deleted topic is gone and others stay", "Topics cannot be deleted, or the wrong ones are.")
def deletion(context: Context) -> None:
    kept = create_topic(context)
    written = write(context, (kept, 0), some_records(2))
    for _ in context.every_version("delete_topics"):
        doomed = [create_topic(context), create_topic(context)]
        context.expect("results", sorted((each["name"], errors_in(each)) for each in delete(context, *doomed)["responses"]),
                       [(name, []) for name in sorted(doomed)])
        expect_gone(context, *doomed)
        context.expect_error(delete(context, doomed[0]), "UNKNOWN_TOPIC_OR_PARTITION")
    if context.client.version_of("delete_topics") >= 6 and any((topic := context.client.topic(create_topic(context))).id):
        context.ok("delete_topics", topics=[{"name": None, "topic_id": topic.id}], timeout_ms=context.timeout_ms)
        expect_gone(context, topic.name)
    expect_log(context, (kept, 0), written)


@ADMINISTRATION.scenario("a topic that is created again starts empty", "Deleted records come back, or writes to a deleted topic are acknowledged.")
def recreation(context: Context) -> None:
    name = create_topic(context, 2, {RETENTION: WEEK_MS + 1})
    expect_log(context, (name, 0), write(context, (name, 0), some_records(5)))
    old_id = context.client.topic(name).id
    context.expect("errors", errors_in(delete(context, name)), [])
    expect_gone(context, name)
    body = produce_body(context, {(name, 0): encode_batch(some_records(1))})
    context.eventually(lambda: context.expect_error(context.ask("produce", **body), "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "NOT_LEADER_OR_FOLLOWER"))
    context.eventually(lambda: expect_success(context, create(context, new_topic(context, name, 3))))
    await_topic(context, name, 3)
    context.require(not any(old_id) or context.client.topic(name).id != old_id, "topic_id", old_id, "a new one")
    expect_end(context, (name, 0), 0)
    context.expect("records", read(context, (name, 0)), [])
    expect_usable(context, name, 3)
    context.eventually(lambda: context.require(configs_of(context, name)[RETENTION]["value"] != str(WEEK_MS + 1), RETENTION, WEEK_MS + 1, "the default"))


@ADMINISTRATION.scenario("a topic's settings are described", "Kafka Connect, Kafka Streams and tools reject a topic or show wrong settings.")
def description(context: Context) -> None:
    own = {RETENTION: WEEK_MS + 1, SIZE_LIMIT: 500_000}
    name, plain = create_topic(context, configs=own), create_topic(context)
    for _ in context.every_version("describe_configs"):
        expect_configs(context, name, {**own, "cleanup.policy": "delete"})
        asked = configs_of(context, name, [RETENTION])[RETENTION]
        context.expect(f"value and source of {RETENTION}", (asked["value"], asked["config_source"]), (str(WEEK_MS + 1), TOPIC_SOURCE))
        inherited = configs_of(context, plain)[RETENTION]
        context.require(inherited["value"] not in (None, asked["value"]) and inherited["config_source"] != TOPIC_SOURCE, f"{RETENTION} of another topic",
                        inherited, "the default")
    missing = {"resource_type": TOPIC, "resource_name": context.name("missing"), "configuration_keys": None}
    context.expect_error(context.ask("describe_configs", resources=[missing]), "UNKNOWN_TOPIC_OR_PARTITION")


@ADMINISTRATION.scenario("a changed setting is described and takes effect", "The settings of a topic cannot be changed, or a change is ignored.")
def alteration(context: Context) -> None:
    """A broker needs one of the two APIs. AlterConfigs replaces all settings, so it repeats those that the topic was created with."""
    apis = [api for api in ("incremental_alter_configs", "alter_configs") if context.cluster.shared_versions(api)] or ["incremental_alter_configs"]
    for api in apis:
        name, value = create_topic(context), WEEK_MS
        kept = {each["name"]: each["value"] for each in new_topic(context, name)["configs"]} if api == "alter_configs" else {}
        for _ in context.every_version(api):
            value += 1
            context.expect("errors", errors_in(alter(context, api, name, {**kept, RETENTION: value, SIZE_LIMIT: 5000})), [])
            expect_configs(context, name, {RETENTION: value, SIZE_LIMIT: 5000})
            context.expect("errors", errors_in(alter(context, api, name, {**kept, RETENTION: WEEK_MS}, validate_only=True)), [])
            expect_configs(context, name, {RETENTION: value, SIZE_LIMIT: 5000})
        batch = encode_batch([Record(None, noise(6000))])
        context.eventually(lambda name=name, batch=batch: context.expect_error(  # type: ignore[misc]
            produce(context, (name, 0), batch), "MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE"))


@ADMINISTRATION.scenario("an incremental change leaves other settings alone", "Changing one setting of a topic resets others, or a setting cannot be removed.",
                         optional_apis=("incremental_alter_configs",))
def incremental(context: Context) -> None:
    api, name = "incremental_alter_configs", create_topic(context, configs={SIZE_LIMIT: 500_000})
    expect_configs(context, name, {SIZE_LIMIT: 500_000})
    default = configs_of(context, name)[RETENTION]["value"]
    for _ in context.every_version(api):
        for value in (WEEK_MS + 1, None):
            context.expect("errors", errors_in(alter(context, api, name, {RETENTION: value})), [])
            expect_configs(context, name, {RETENTION: value or default, SIZE_LIMIT: 500_000})
