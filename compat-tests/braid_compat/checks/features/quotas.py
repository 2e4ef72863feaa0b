"""Quotas, only for users and client ids of the run."""

from __future__ import annotations

import secrets
import time
from collections.abc import Mapping

from braid_compat.checks.context import Context
from braid_compat.checks.features.offers import offered
from braid_compat.checks.partitions import produce_body
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_topic
from braid_compat.client.cleanup import QuotaEntity, quota_change, quota_filter
from braid_compat.client.connection import Unanswered
from braid_compat.protocol.records import Record, encode_batch
from braid_compat.results import FEATURES

ALTER, DESCRIBE = "alter_client_quotas", "describe_client_quotas"
PRODUCE_RATE, FETCH_RATE = "producer_byte_rate", "consumer_byte_rate"
THROTTLED_RATE, BURST_BYTES = 10_000, 120_000  # a burst is more than Kafka's ten windows of a second allow
BURST_PAUSE_SECONDS = 0.5


def probe(context: Context) -> None:
    offered(context, context.call(DESCRIBE, **quota_filter((("client-id", context.name("client")),))))


QUOTAS = Feature("quotas", FEATURES, (ALTER, DESCRIBE), probe)


def alter(context: Context, entity: QuotaEntity, values: Mapping[str, float | None], validate_only: bool = False) -> None:
    context.expect("number of results", len(context.ok(ALTER, entries=[quota_change(entity, values)], validate_only=validate_only)["entries"]), 1)


def expect_quotas(context: Context, entity: QuotaEntity, expected: Mapping[str, float]) -> None:
    def are_described() -> None:
        for node in context.cluster.brokers:
            entries = [each for each in context.ok(DESCRIBE, node=node, **quota_filter(entity))["entries"] or [] if each["values"]]
            own = [entry for entry in entries if {(each["entity_type"], each["entity_name"]) for each in entry["entity"]} == set(entity)]
            context.expect("number of other entities", len(entries) - len(own), 0)
            context.expect("quotas", {each["key"]: each["value"] for entry in own for each in entry["values"]}, expected)

    context.eventually(are_described)


def _administer(context: Context, entity: QuotaEntity) -> None:
    alter(context, entity, {PRODUCE_RATE: 1_000_000, FETCH_RATE: 2_000_000})
    expect_quotas(context, entity, {PRODUCE_RATE: 1_000_000, FETCH_RATE: 2_000_000})
    alter(context, entity, {FETCH_RATE: 5_000_000}, validate_only=True)
    alter(context, entity, {PRODUCE_RATE: 3_000_000})
    expect_quotas(context, entity, {PRODUCE_RATE: 3_000_000, FETCH_RATE: 2_000_000})
    alter(context, entity, {PRODUCE_RATE: None})
    expect_quotas(context, entity, {FETCH_RATE: 2_000_000})


def expect_throttling(context: Context) -> None:
    topic, client_id = create_topic(context), context.name("client")
    alter(context, (("client-id", client_id),), {PRODUCE_RATE: THROTTLED_RATE})
    expect_quotas(context, (("client-id", client_id),), {PRODUCE_RATE: THROTTLED_RATE})
    connection = context.client.connection("throttled", context.client.topic(topic).leaders[0])

    def is_throttled() -> None:
        body = produce_body(context, {(topic, 0): encode_batch([Record(value=secrets.token_bytes(BURST_BYTES))])})
        body["topic_data"][0]["topic_id"] = context.client.topic(topic).id
        connection.send("produce", context.client.version_of("produce"), body, client_id)
        if isinstance(response := connection.receive(time.monotonic() + context.cluster.timeout), str):
            raise Unanswered(f"the response to produce is '{response}'")
        if not response["throttle_time_ms"]:
            context.pause(BURST_PAUSE_SECONDS)
        context.require(response["throttle_time_ms"] > 0, "throttle_time_ms", response["throttle_time_ms"], "a positive time")

    context.eventually(is_throttled)


@QUOTAS.scenario("quotas are set, described, enforced and removed", "A quota is lost or ignored, applies to the wrong client, or remains after its removal.")
def administration(context: Context) -> None:
    for _ in context.every_version(ALTER, DESCRIBE):
        user, client = ("user", context.name("user")), ("client-id", context.name("client"))
        entities: list[QuotaEntity] = [(user, client), (client,), (user,)]
        for entity in entities:
            _administer(context, entity)
        for entity in entities:
            expect_quotas(context, entity, {FETCH_RATE: 2_000_000})
            alter(context, entity, {FETCH_RATE: None})
            expect_quotas(context, entity, {})
    if context.cluster.is_disposable:
        expect_throttling(context)
    else:
        context.leave_out_effect("throttling needs --disposable-cluster, because a quota of the user would override that of the client id")
