"""Why a difference from Kafka's recorded response does not count. These rules are the same for every broker."""

from __future__ import annotations

import dataclasses
import fnmatch
import functools
import json
import re
from typing import Any

from braid_compat.client.guard import BROKER
from braid_compat.results import DIFFERS, HARMLESS, UNSUPPORTED
from braid_compat.strict.catalog import HERE, matches
from braid_compat.strict.comparing import ABSENT, Difference, ExpectedDifferences, as_texts, shown_request, structs_at
from braid_compat.strict.steps import Call
from braid_compat.strict.tables import table_rows

HARMLESS_DIFFERENCES = ExpectedDifferences(HERE / "harmless_differences.tsv")
# The keys of a broker that decide what a client may send, or what becomes of its topics, groups and transactions.
BROKER_KEYS_FOR_CLIENTS = (
    "auto.create.topics.enable", "compression.*", "default.replication.factor", "delete.topic.enable", "group.*heartbeat.interval.ms",
    "group.*session.timeout.ms", "group.consumer.max.size", "group.initial.rebalance.delay.ms", "group.max.size",
    "log.cleanup.policy", "log.message.timestamp.*", "log.retention.bytes", "log.retention.hours", "log.retention.minutes", "log.retention.ms",
    "log.segment.bytes", "message.max.bytes", "min.insync.replicas", "num.partitions", "offset.metadata.max.bytes", "offsets.retention.minutes",
    "producer.id.expiration.ms", "transaction.max.timeout.ms", "transaction.partition.verification.enable", "transactional.id.expiration.ms",
    "unclean.leader.election.enable")


@dataclasses.dataclass(frozen=True)
class Accepted:
    """A line of accepted_answers.tsv: patterns as in a shell, and the evidence."""

    scenario: str
    api: str
    field: str
    kafka: str
    broker: str
    request: str  # as JSON
    evidence: str

    def holds(self, scenario: str, call: Call, difference: Difference) -> bool:
        patterns = (self.scenario, self.api, self.field, self.kafka, self.broker)
        return all(map(fnmatch.fnmatchcase, (scenario, call.api, *as_texts(difference)), patterns)) and (
            self.request == "*" or fnmatch.fnmatchcase(json.dumps(shown_request(call.body)), self.request))


@functools.cache
def accepted_answers() -> list[Accepted]:
    return [Accepted(*row) for row in table_rows(HERE / "accepted_answers.tsv")]


def _is_offset_beside_error(api: str, path: str, kafka: Any) -> bool:
    """Whether the path leads to an offset of a partition for which Kafka's response has an error."""
    is_offset = api in ("fetch", "produce") and path.endswith(("_offset", "/high_watermark"))
    return is_offset and any(partition.get("error_code") for partition in structs_at([kafka], path.split("/")[1:-1]))


def _is_internal_broker_key(api: str, path: str, kafka: Any) -> bool:
    found = re.match(r"/results/(\d+)/configs/([^/]*)", path)
    if api != "describe_configs" or not found or matches(found[2], BROKER_KEYS_FOR_CLIENTS):
        return False
    return any(result.get("resource_type") == BROKER for result in structs_at([kafka], ["results", found[1]]))


def _own_verdict(scenario: str, call: Call, difference: Difference, kafka: Any) -> tuple[str, str]:
    path, _, broker = difference
    if accepted := next((each for each in accepted_answers() if each.holds(scenario, call, difference)), None):
        return HARMLESS, f"also accepted: {accepted.evidence}"
    if reason := HARMLESS_DIFFERENCES.reason(scenario, call.api, difference):
        return HARMLESS, reason
    if _is_offset_beside_error(call.api, path, kafka):
        return HARMLESS, "clients ignore the offsets of a partition that has an error"
    if _is_internal_broker_key(call.api, path, kafka):
        return HARMLESS, "the key configures the broker's deployment or internals, and no client acts on it"
    if call.api == "api_versions" and re.match(r"/(api_keys|\w+_features)", path):
        return (UNSUPPORTED, "the broker does not list it") if broker == ABSENT else (HARMLESS, "clients choose among the versions that a broker lists")
    if broker == ABSENT and re.fullmatch(r".*/configs/[^/]+", path):
        return UNSUPPORTED, "the broker does not describe this key"
    return DIFFERS, ""


def verdicts(scenario: str, call: Call, found: list[Difference], kafka: Any) -> list[tuple[str, str]]:
    """The verdict and its reason for each difference of one response. An error code that may differ also excuses the rest of its struct."""
    own = [_own_verdict(scenario, call, difference, kafka) for difference in found]
    excused = {path.removesuffix("error_code"): judged for (path, _, _), judged in zip(found, own) if path.endswith("/error_code") and judged[0] == HARMLESS}
    return [next((excuse for struct, excuse in excused.items() if path.startswith(struct)), judged) if judged[0] == DIFFERS else judged
            for (path, _, _), judged in zip(found, own)]
