"""What must differ between two brokers, told alike: ids by their order of appearance, times of the broker's clock, the wording of messages."""

from __future__ import annotations

import collections
import json
import re
import time
from typing import Any

from braid_compat.client.guard import MADE_UP_TOPIC_ID
from braid_compat.strict.steps import MOMENT, Batch
from braid_compat.protocol.codec import uuid_text

# The fields that hold what a broker makes up, and what that is.
KINDS = {
    "client_instance_id": "client_instance_id",
    "cluster_id": "cluster_id",
    "leader": "member_id",  # of a group; a partition's is leader_id
    "log_dir": "log_dir",
    "member_id": "member_id",
    "producer_id": "producer_id",
    "session_id": "session_id",
    "subscription_id": "subscription_id",
    "topic_id": "topic_id",
}
# Arrays whose order means nothing: Kafka takes them out of hash tables. They are told as objects, by the first of LABELS that their elements have.
UNORDERED = {
    "add_partitions_to_txn": ("results_by_topic_v3_and_below", "topic_results", "results_by_partition"),
    "api_versions": ("api_keys", "finalized_features", "supported_features"),
    "alter_partition_reassignments": ("responses",),
    "alter_replica_log_dirs": ("results", "partitions"),
    "consumer_group_describe": ("groups", "topic_partitions"),
    "consumer_group_heartbeat": ("topic_partitions",),
    "create_partitions": ("results",),
    "create_topics": ("topics", "configs"),
    "delete_groups": ("results",),
    "delete_records": ("topics", "partitions"),
    "delete_topics": ("responses",),
    "describe_configs": ("configs",),
    "describe_groups": ("groups",),
    "describe_log_dirs": ("topics", "partitions"),
    "describe_producers": ("active_producers",),
    "elect_leaders": ("replica_election_results", "partition_result"),
    "fetch": ("responses", "partitions", "aborted_transactions"),
    "list_config_resources": ("config_resources",),
    "list_groups": ("groups",),
    "list_transactions": ("transaction_states",),
    "list_offsets": ("topics", "partitions"),
    "metadata": ("topics",),
    "offset_commit": ("topics", "partitions"),
    "offset_delete": ("topics", "partitions"),
    "offset_fetch": ("groups", "topics", "partitions"),
    "offset_for_leader_epoch": ("topics", "partitions"),
    "produce": ("responses", "partition_responses"),
    "alter_share_group_offsets": ("responses", "partitions"),
    "delete_share_group_offsets": ("responses",),
    "describe_share_group_offsets": ("groups", "topics", "partitions"),
    "share_acknowledge": ("responses", "partitions"),
    "share_fetch": ("responses", "partitions"),
    "share_group_describe": ("groups", "topic_partitions"),
    "streams_group_describe": ("groups", "active_tasks", "standby_tasks", "subtopologies"),
    "streams_group_heartbeat": ("active_tasks", "standby_tasks"),
}
LABELS = ("name", "topic", "topic_name", "topic_id", "group_id", "index", "partition_index", "partition_id", "partition", "api_key", "resource_type", "resource_name",
          "producer_id", "subtopology_id")
NONE = ("", 0, -1, None, "AAAAAAAAAAAAAAAAAAAAAA")  # no id
INCONSISTENT_TOPIC_ID = 103
UNKNOWN_NUMBER = 987_654_321
VARYING = ("finalized_features_epoch", "total_bytes", "usable_bytes")  # these depend on the machine and its history
QUORUM_POSITIONS = ("leader_epoch", "high_watermark", "log_end_offset")
TIMES = re.compile(r".*(timestamp|_time_ms)")
TEXTS = re.compile(r"(.*_)?(error_message|documentation|status_detail)")
PLACES = ((re.compile(r"127\.0\.0\.1:\d+"), "127.0.0.1:(port)"), (re.compile(r"/\S*/node-1\b"), "(folder)"))  # in values of configuration
SKEW_MS = 300_000  # between the broker's clock and this one
RECORD_TIMES_MS = 10_000  # the times of records are less than this after MOMENT


def unknown(kind, number):
    """What a request says where it names an id that no answer showed."""
    if kind == "topic_id":
        return uuid_text(MADE_UP_TOPIC_ID + number.to_bytes(2, "big"))
    return f"unknown {number}" if kind in ("member_id", "cluster_id") else UNKNOWN_NUMBER + number


def merged_topics(topics: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """One entry per topic. A Fetch response repeats a topic whose partitions are not adjacent, and their order is the broker's choice."""
    merged: dict[tuple[str | None, str | None], dict[str, Any]] = {}
    for topic in topics:
        merged.setdefault((topic.get("topic"), topic.get("topic_id")), {**topic, "partitions": []})["partitions"] += topic["partitions"]
    return list(merged.values())


class Symbols:
    """Of one broker, in one scenario."""

    def __init__(self):
        self._values = {}  # "topic_id#1" → the id
        self._names = {}  # (kind, id) → "topic_id#1"
        self._unknown_topics: set[str] = set()  # ids that requests made up; naming their echo would give one id two names

    def told(self, api, answer, field=""):
        """An answer as both brokers should tell it."""
        if isinstance(answer, dict):
            if api == "fetch" and answer.get("error_code") == INCONSISTENT_TOPIC_ID and "aborted_transactions" in answer:
                answer = {**answer, "aborted_transactions": answer["aborted_transactions"] or []}  # Kafka has null beside this error, and a list beside others
            if answer.get("error_code") and answer.get("producer_id") == 0:  # the field's default, which may also be a real id
                answer = {**answer, "producer_id": None}
            if api == "describe_transactions" and answer.get("topic") == "__consumer_offsets":  # the partition depends on the group's prefix
                answer = {**answer, "partitions": ["(any)" for _ in answer["partitions"]]}
            return {name: self.told(api, value, name) for name, value in answer.items()}
        if isinstance(answer, list):
            if field in ("partitions", "subscribed_topic_names") and api.startswith(("consumer_group_", "share_group_", "streams_group_")):  # sets
                return sorted(answer)
            if field == "partitions_by_user_endpoint":
                answer = sorted(answer, key=lambda each: each["user_endpoint"]["host"])
            if (api, field) == ("describe_transactions", "transaction_states"):  # several coordinators may have responded
                answer = sorted(answer, key=lambda each: each["transactional_id"])
            if (api, field) == ("fetch", "responses"):
                answer = merged_topics(answer)
            if field in UNORDERED.get(api, ()):
                return {label: self.told(api, value) for label, value in self._labelled(answer)}
            return [self.told(api, value, field) for value in (sorted(answer, key=self._of_member) if field == "members" else answer)]
        if field == "topic_id" and answer in self._unknown_topics:
            return answer
        if field in KINDS and answer not in NONE or (field == "producer_id" and answer == 0):
            return self._name(KINDS[field], answer)
        if TEXTS.fullmatch(field) and answer:
            return "(text)"
        if (field in VARYING and answer not in NONE) or (api == "describe_quorum" and field in QUORUM_POSITIONS and answer > 0):
            return "(any)"
        if isinstance(answer, int) and answer >= MOMENT and TIMES.fullmatch(field):
            if answer < MOMENT + RECORD_TIMES_MS:
                return f"(moment+{answer - MOMENT})"
            if answer <= time.time() * 1000 + SKEW_MS:
                return "(now)"
        if isinstance(answer, str):
            for place, name in PLACES:
                answer = place.sub(name, answer)
        return answer

    def asked(self, request):
        """A request as this broker takes it: with its own ids."""
        if isinstance(request, dict):
            return {name: self.asked(value) for name, value in request.items()}
        if isinstance(request, (list, tuple)):
            return [self.asked(value) for value in request]
        if isinstance(request, Batch):
            return request.bytes(self.asked)
        kind, _, number = request.rpartition("#") if isinstance(request, str) else ("", "", "")
        if kind not in KINDS.values():
            return request
        if request in self._values:
            return self._values[request]
        if kind == "topic_id":
            self._unknown_topics.add(unknown(kind, int(number)))
        return unknown(kind, int(number))

    def _labelled(self, elements):
        """In an order that both brokers have, since ids get their names by it."""
        labels = collections.Counter()
        for element in sorted(elements, key=lambda element: (self._label(element), str(element.get("resource_name")))):
            label = self._label(element)
            labels[label] += 1
            yield label if labels[label] == 1 else f"{label} again", element

    def _of_member(self, member):
        """Its place among the members of a group: by the name of its id, or by what it says of itself if the id has no name yet."""
        name = self._names.get(("member_id", member["member_id"]), "")
        return name, json.dumps({**member, "member_id": name}, sort_keys=True)

    def count(self) -> int:
        return len(self._names)

    def keep_first(self, count: int) -> None:
        """Forgets the ids that were named later."""
        while len(self._names) > count:
            del self._values[self._names.popitem()[1]]

    def values_of(self, kind: str) -> set[Any]:
        """All ids of a kind that the broker has shown."""
        return {value for of, value in self._names if of == kind}

    def _label(self, element):
        field = next(field for field in LABELS if element.get(field) is not None)
        return str(self._names.get((KINDS.get(field), element[field]), element[field]))

    def _name(self, kind, value):
        if (kind, value) not in self._names:
            name = f"{kind}#{1 + sum(known == kind for known, _ in self._names)}"
            self._names[kind, value] = name
            self._values[name] = value
        return self._names[kind, value]
