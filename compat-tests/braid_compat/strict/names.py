"""Translates between a scenario's names and the cluster's.

A scenario calls its topics and groups "t" or "g", and assumes one broker with the id 1. Requests get the scenario's prefix and a real broker's id.
Responses get the scenario's names back, and their listings keep only what has the prefix."""

import functools
import re
import struct
from typing import Any

from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.guard import BROKER, LOGGER, UNPREFIXED
from braid_compat.protocol.codec import Fields, default_of, uuid_bytes, uuid_text
from braid_compat.protocol.schemas import api_named
from braid_compat.strict.batches import batches_of
from braid_compat.strict.steps import EMBEDDED_TOPIC, Call

NO_SUCH_BROKER = 1_000_000_000  # added to the ids above 1, which scenarios use for brokers that do not exist
LONG_NAME = 200  # a name of this length tests a limit, so the prefix replaces its beginning
NAME_ENTITIES = ("topic", "group", "transactional_id")
PATTERN_FIELDS = ("subscribed_topic_regex", "source_topic_regex", "transactional_id_pattern")
# The lists of a response that may show other people's resources, and the field that names an element.
LISTINGS = {
    ("describe_log_dirs", "topics"): "name",
    ("describe_topic_partitions", "topics"): "name",
    ("elect_leaders", "replica_election_results"): "topic",
    ("list_config_resources", "config_resources"): "resource_name",
    ("list_groups", "groups"): "group_id",
    ("list_partition_reassignments", "topics"): "name",
    ("list_transactions", "transaction_states"): "transactional_id",
    ("metadata", "topics"): "name",
}
ONE_FOR_EACH_BROKER = ("brokers", "config_resources")


@functools.cache
def _fields_by_name(api: str, side: int, struct_name: str) -> dict[str, Any]:
    message = api_named(api).messages[side]
    return {field.name: field for field in (message.structs[struct_name].fields if struct_name else message.fields)}


def _is_broker_id(field: Any) -> bool:
    return bool(field.entity == "broker_id" or field.name in ("node_id", "leader_id"))


class Names:
    """Of one scenario. `home` is the broker that stands for broker 1; in responses, every broker of the cluster does."""

    def __init__(self, cluster: ClusterInfo, prefix: str, home: int) -> None:
        self._cluster, self._prefix, self._home = cluster, prefix, home
        self._plain: dict[str, str] = {}  # by the text that was sent

    def request(self, call: Call, body: Fields) -> Fields:
        real = self._request_struct(call.api, "", body)
        if call.api == "create_topics":
            real["topics"] = [self._placed(topic, call.is_setup) for topic in real["topics"]]
        return real

    def response(self, api: str, response: Fields) -> Fields:
        """The result has only the types of JSON."""
        return self._response_struct(api, "", response)

    def _placed(self, topic: Fields, is_setup: bool) -> Fields:
        """The topics that a scenario starts with are on one broker, so that a request can name all their partitions. More than one replica means too many."""
        brokers = len(self._cluster.brokers)
        if is_setup and brokers > 1:
            assignments = [{"partition_index": index, "broker_ids": [self._home]} for index in range(topic["num_partitions"])]
            return {**topic, "num_partitions": -1, "replication_factor": -1, "assignments": assignments}
        return {**topic, "replication_factor": topic["replication_factor"] + brokers - 1} if topic["replication_factor"] > 1 else topic

    def _real_name(self, name: str) -> str:
        real = name if name in UNPREFIXED else self._prefix + (name[len(self._prefix):] if len(name) >= LONG_NAME else name)
        self._plain[real] = name
        return real

    def _real_broker(self, node: int) -> int:
        return self._home if node == 1 else node + NO_SUCH_BROKER if node > 1 else node

    def _plain_broker(self, node: int) -> int:
        return 1 if node in self._cluster.brokers else node - NO_SUCH_BROKER if node > NO_SUCH_BROKER else node

    def _request_struct(self, api: str, struct_name: str, values: Fields) -> Fields:
        real: Fields = {}
        for name, value in values.items():
            field = _fields_by_name(api, 0, struct_name)[name]
            if value is not None and field.is_array:
                real[name] = [self._request_value(api, field, each, values) for each in value]
            else:
                real[name] = None if value is None else self._request_value(api, field, value, values)
        return real

    def _request_value(self, api: str, field: Any, value: Any, siblings: Fields) -> Any:
        if field.is_struct:
            return self._request_struct(api, field.type, value)
        if field.type == "uuid":
            return uuid_bytes(value)
        if field.type == "bytes":
            return re.sub(b"(?s)(..)" + EMBEDDED_TOPIC, lambda found: _resized(found[1], EMBEDDED_TOPIC, self._prefix.encode()), value)
        if _is_broker_id(field):
            return self._real_broker(value)
        if field.name == "resource_name" and siblings["resource_type"] in (BROKER, LOGGER):
            return str(self._real_broker(int(value))) if value.isdigit() else value
        if field.name in PATTERN_FIELDS and field.type == "string" and value:
            self._plain[f"{self._prefix}(?:{value})"] = value
            return f"{self._prefix}(?:{value})"
        is_coordinator_key = api == "find_coordinator" and field.type == "string" and not value.startswith(":")  # a share key begins with its group
        return self._real_name(value) if field.entity in NAME_ENTITIES or field.name in ("group_id", "resource_name") or is_coordinator_key else value

    def _response_struct(self, api: str, struct_name: str, values: Fields) -> Fields:
        plain: Fields = {}
        for name, value in self._without_address(api, values).items():
            field = _fields_by_name(api, 1, struct_name).get(name)
            if field is None or value is None:
                plain[name] = value
            elif field.tag is not None and value == self._default(api, field, value):
                continue  # a broker may send the default of a tagged field, or leave it out
            elif field.is_array:
                elements = [self._response_value(api, field, each, values) for each in value if self._is_listed(api, name, each)]
                is_repeated = name in ONE_FOR_EACH_BROKER and len(self._cluster.brokers) > 1
                plain[name] = [each for index, each in enumerate(elements) if each not in elements[:index]] if is_repeated else elements
            else:
                plain[name] = self._response_value(api, field, value, values)
        return plain

    def _response_value(self, api: str, field: Any, value: Any, siblings: Fields) -> Any:
        if field.is_struct:
            return self._response_struct(api, field.type, value)
        if field.type == "uuid":
            return uuid_text(value)
        if field.type == "records":
            return batches_of(value)
        if field.type == "bytes":
            return re.sub(b"(?s)(..)" + self._prefix.encode(), lambda found: _resized(found[1], self._prefix.encode(), b""), value).hex()
        if _is_broker_id(field):
            return self._plain_broker(value)
        if field.name == "resource_name" and siblings.get("resource_type") in (BROKER, LOGGER):
            return str(self._plain_broker(int(value))) if re.fullmatch("[0-9]{1,10}", value) else value
        if field.name == "client_host" and value:
            return "/(address)" if value.startswith("/") else "(address)"
        return self._plain.get(value, value.replace(self._prefix, "")) if isinstance(value, str) else value

    def _without_address(self, api: str, values: Fields) -> Fields:
        """Hides a broker's address and rack if they are the ones that it advertises."""
        if "host" not in values:
            return values
        known = self._cluster.brokers.get(next((values[name] for name in ("node_id", "broker_id") if name in values), -1))
        if api == "describe_quorum" or (known and (known["host"], known["port"]) == (values["host"], values["port"])):
            rack = {"rack": None} if known and "rack" in values and values["rack"] == known.get("rack") else {}
            return {**values, "host": "(host)", "port": "(port)", **rack}
        return values

    def _is_listed(self, api: str, list_name: str, element: Any) -> bool:
        if (api, list_name) not in LISTINGS or element.get("resource_type") in (BROKER, LOGGER):
            return True
        name = element[LISTINGS[api, list_name]]
        return name is None or name.startswith(self._prefix) or (name in self._plain and not element.get("is_internal") and not api.startswith("list_"))

    def _default(self, api: str, field: Any, value: Any) -> Any:
        if field.is_struct and not field.is_array:
            return {name: default_of(_fields_by_name(api, 1, field.type)[name]) for name in value}
        return default_of(field)


def _resized(length: bytes, old: bytes, new: bytes) -> bytes:
    """The beginning of a string of the consumer protocol, after `new` has replaced `old` there."""
    return struct.pack(">H", (struct.unpack(">H", length)[0] - len(old) + len(new)) & 0xFFFF) + new
