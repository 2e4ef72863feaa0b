"""A topic's settings together with each other, with its records and with its producers."""

from __future__ import annotations

from collections.abc import Mapping

from braid_compat.checks.context import Context, NotSupported, errors_in
from braid_compat.checks.core.idempotence import IDEMPOTENCE, Log, Producer
from braid_compat.checks.core.records import RECORDS
from braid_compat.checks.core.samples import noise, of_every_shape
from braid_compat.checks.core.topic_administration import (
    ADMINISTRATION,
    RETENTION,
    SET,
    SIZE_LIMIT,
    TOPIC_SOURCE,
    WEEK_MS,
    alter,
    configs_of,
    create,
    expect_configs,
    expect_gone,
    expect_success,
)
from braid_compat.checks.offsets import commit, expect_committed, new_group_id
from braid_compat.checks.partitions import Partition, expect_log, produce, produce_body, some_records, write
from braid_compat.checks.topics import await_topic, create_partitions, create_topic, new_topic
from braid_compat.client.guard import TOPIC
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import Record, encode_batch

INCREMENTAL = "incremental_alter_configs"
APPEND, SUBTRACT = 2, 3  # operations of IncrementalAlterConfigs
POLICY = "cleanup.policy"
LOW_LIMIT = 5000
TOO_LARGE = ("MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE")


def expect_limit(context: Context, partition: Partition, is_low: bool) -> None:
    def is_applied() -> None:
        result = produce(context, partition, encode_batch([Record(b"key", noise(LOW_LIMIT + 1000))]))
        if is_low:
            context.expect_error(result, *TOO_LARGE)
        else:
            context.expect("errors", errors_in(result), [])

    context.eventually(is_applied)


def expect_own_settings(context: Context, name: str, own: Mapping[str, bool]) -> None:
    """Tools such as Terraform compare the settings whose source is the topic with those that they want."""
    def are_described() -> None:
        configs = configs_of(context, name)
        context.expect("whether the topic has a value of its own", {key: configs[key]["config_source"] == TOPIC_SOURCE for key in own}, own)

    context.eventually(are_described)


def expect_removal(context: Context, api: str, without_limit: Mapping[str, object]) -> None:
    """`without_limit` is the change that keeps the topic's retention and removes its size limit."""
    name, retention = create_topic(context), {RETENTION: WEEK_MS + 1}
    for _ in context.every_version(api):
        context.expect("errors", errors_in(alter(context, api, name, {**retention, SIZE_LIMIT: LOW_LIMIT})), [])
        expect_configs(context, name, {**retention, SIZE_LIMIT: LOW_LIMIT})
        expect_limit(context, (name, 0), is_low=True)
        context.expect("errors", errors_in(alter(context, api, name, without_limit)), [])
        expect_own_settings(context, name, {RETENTION: True, SIZE_LIMIT: False})
        expect_configs(context, name, retention)
        expect_limit(context, (name, 0), is_low=False)


@ADMINISTRATION.scenario("AlterConfigs removes the settings that it does not name", "Tools that use AlterConfigs cannot remove a setting.", ("alter_configs",))
def replacement(context: Context) -> None:
    expect_removal(context, "alter_configs", {RETENTION: WEEK_MS + 1})
    name = create_topic(context, configs={RETENTION: WEEK_MS + 1})
    expect_own_settings(context, name, {RETENTION: True})
    context.expect("errors", errors_in(alter(context, "alter_configs", name, {})), [])
    expect_own_settings(context, name, {RETENTION: False})


@ADMINISTRATION.scenario("described settings can be written back", "Tools that read all settings, change one and send them with AlterConfigs fail.",
                         ("alter_configs",))
def round_trip(context: Context) -> None:
    name = create_topic(context, configs={SIZE_LIMIT: 500_000})
    expect_configs(context, name, {SIZE_LIMIT: 500_000})
    described = {key: each["value"] for key, each in configs_of(context, name).items() if each["value"] and not each["read_only"]}
    context.expect("errors", errors_in(alter(context, "alter_configs", name, {**described, RETENTION: WEEK_MS + 1})), [])
    expect_configs(context, name, {SIZE_LIMIT: 500_000, RETENTION: WEEK_MS + 1})
    expect_log(context, (name, 0), write(context, (name, 0), some_records(2)))


@ADMINISTRATION.scenario("a setting is the topic's own exactly while it is set",
                         "A removed setting stays in force, or tools keep applying a setting that the broker does not report.", (INCREMENTAL,))
def sources(context: Context) -> None:
    expect_removal(context, INCREMENTAL, {SIZE_LIMIT: None})
    name = create_topic(context)
    expect_own_settings(context, name, {RETENTION: False})
    context.expect("errors", errors_in(alter(context, INCREMENTAL, name, {RETENTION: configs_of(context, name)[RETENTION]["value"]})), [])
    expect_own_settings(context, name, {RETENTION: True})


def _resource(name: str, changes: Mapping[str, object], operation: int | None) -> Fields:
    """AlterConfigs has no operation."""
    common = {} if operation is None else {"config_operation": operation}
    return {"resource_type": TOPIC, "resource_name": name, "configs": [{"name": key, "value": str(value), **common} for key, value in changes.items()]}


@ADMINISTRATION.scenario("an invalid setting is refused and changes nothing else", "A mistyped value is accepted, or applies a change in part.")
def invalid_values(context: Context) -> None:
    bad, good, invalid = context.name("topic"), context.name("topic"), {SIZE_LIMIT: LOW_LIMIT, RETENTION: "a week"}
    results = create(context, new_topic(context, bad, configs=invalid), new_topic(context, good))
    context.expect_error(results[bad], "INVALID_CONFIG", "INVALID_REQUEST")
    context.expect("errors of another topic of the request", errors_in(results[good]), [])
    await_topic(context, good, 1)
    expect_gone(context, bad)
    kept = {SIZE_LIMIT: 500_000, RETENTION: WEEK_MS + 1}
    bad = create_topic(context, configs=kept)
    for value, api in enumerate(filter(context.cluster.shared_versions, (INCREMENTAL, "alter_configs")), WEEK_MS + 2):
        operation = SET if api == INCREMENTAL else None
        responses = context.call(api, resources=[_resource(bad, invalid, operation), _resource(good, {RETENTION: value}, operation)])["responses"]
        results = {each["resource_name"]: each for each in responses}
        context.expect_error(results[bad], "INVALID_CONFIG", "INVALID_REQUEST")
        context.expect("errors of another topic of the request", errors_in(results[good]), [])
        expect_configs(context, good, {RETENTION: value})
        expect_configs(context, bad, kept)
    asked = [{"resource_type": TOPIC, "resource_name": name, "configuration_keys": [SIZE_LIMIT]} for name in (good, bad)]
    limits = {result["resource_name"]: each["value"] for result in context.ok("describe_configs", resources=asked)["results"]
              for each in result["configs"] if each["name"] == SIZE_LIMIT}
    context.expect(f"{SIZE_LIMIT} of two topics", limits, {name: configs_of(context, name)[SIZE_LIMIT]["value"] for name in (good, bad)})


@ADMINISTRATION.scenario("a list setting grows and shrinks", "Adding a cleanup policy replaces the other one, or makes the topic unreadable.", (INCREMENTAL,))
def lists(context: Context) -> None:
    name = create_topic(context, configs={POLICY: "delete"})
    written = write(context, (name, 0), some_records(2))
    if errors := errors_in(create(context, new_topic(context, context.name("topic"), configs={POLICY: "compact,delete"}), validate_only=True).popitem()[1]):
        raise NotSupported(f"a topic with two cleanup policies gets {errors[0]}")

    def has_policies(expected: list[str]) -> None:
        context.expect(POLICY, sorted(each.strip() for each in configs_of(context, name)[POLICY]["value"].split(",")), expected)

    for operation, expected in ((APPEND, ["compact", "delete"]), (SUBTRACT, ["delete"])):
        context.ok(INCREMENTAL, resources=[_resource(name, {POLICY: "compact"}, operation)])
        context.eventually(lambda expected=expected: has_policies(expected))  # type: ignore[misc]
        expect_log(context, (name, 0), written := written + write(context, (name, 0), some_records(2)))


@ADMINISTRATION.scenario("a topic keeps its state when it is reconfigured and grows",
                         "Changing a topic loses its settings or commits, fails its producers, or makes records unreadable.",
                         (INCREMENTAL, "create_partitions"))
def changes(context: Context) -> None:
    old, producer, group = Log(context), Producer(context), new_group_id(context)
    name = old.partition[0]
    old.expect_stored(producer.batch(old, [Record(None, noise(2 * LOW_LIMIT))]))
    old.expect_stored(sent := producer.batch(old, some_records(2)))
    commit(context, group, {old.partition: 1})
    with context.set_up("changing a topic"):
        context.expect("errors", errors_in(alter(context, INCREMENTAL, name, {SIZE_LIMIT: LOW_LIMIT})), [])
        expect_configs(context, name, {SIZE_LIMIT: LOW_LIMIT})
        context.ok("create_partitions", topics=[{"name": name, "count": 2, "assignments": None}], timeout_ms=context.timeout_ms)
        await_topic(context, name, 2)
    expect_configs(context, name, {SIZE_LIMIT: LOW_LIMIT})
    new = Log(context, (name, 1))
    old.expect_duplicate(sent)
    for log in (old, new):
        log.expect_stored(producer.batch(log, some_records(2)))
        log.verify()
    expect_limit(context, new.partition, is_low=True)
    commit(context, group, {new.partition: 2})
    expect_committed(context, group, {old.partition: 1, new.partition: 2})


@IDEMPOTENCE.scenario("a refused batch does not use up its sequence", "A producer that splits a batch that was too large fails, or loses the parts.")
def refused_batches(context: Context) -> None:
    limited, neighbor = (Log(context, each) for each in create_partitions(context, 2, {SIZE_LIMIT: LOW_LIMIT}))
    producer = Producer(context)
    for _ in context.every_version("produce"):
        halves = [[Record(None, noise(LOW_LIMIT * 3 // 5 + number))] for number in range(2)]
        whole = encode_batch(halves[0] + halves[1], producer_id=producer.id, producer_epoch=producer.epoch,
                             base_sequence=producer.sequences.get(limited.partition, 0))
        sent = producer.batch(neighbor, some_records(1))
        for _ in range(2):  # the first response was lost
            results = partitions_of("produce", context.call("produce", **produce_body(context, {limited.partition: whole, neighbor.partition: sent.data})))
            context.expect_error(results[limited.partition], *TOO_LARGE)
        neighbor.expect_duplicate(sent)
        for half in halves:
            limited.expect_stored(producer.batch(limited, half))
    limited.verify()
    neighbor.verify()


@RECORDS.scenario("a topic's own codec keeps records and sequences", "With compression.type on a topic, records are changed or retries are stored twice.",
                  ("create_topics",))
def topic_codec(context: Context) -> None:
    """It does not matter to a client whether the broker really changes the codec."""
    producer = Producer(context)
    for setting in ("gzip", "uncompressed"):
        name = context.name("topic")
        results = create(context, new_topic(context, name, configs={"compression.type": setting}))
        if errors_in(results[name]) == ["INVALID_CONFIG"]:
            raise NotSupported(f"compression.type={setting} gets INVALID_CONFIG")
        expect_success(context, results)
        await_topic(context, name, 1)
        log = Log(context, (name, 0))
        for codec in ("none", "gzip", "lz4"):
            log.expect_stored(sent := producer.batch(log, of_every_shape(), codec))
            log.expect_duplicate(sent)
        log.verify()
