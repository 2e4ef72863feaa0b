"""The safety rule: a request may change only resources whose names begin with the run's prefix.

Connection.send, the only code that writes to a broker, passes every request through Guard.check. The guard decodes the bytes that are about to be sent, so
it also sees default values, and it denies whatever its tables do not allow."""

import io
import itertools
import re
import struct
from collections.abc import Iterator
from typing import Any, NamedTuple

from braid_compat.limits import PARTITIONS_MAX, USER_PREFIX_LENGTH_MAX
from braid_compat.protocol.codec import Codec, Fields
from braid_compat.protocol.schemas import api_named

USER_PREFIX = re.compile(rf"[A-Za-z0-9._-]{{0,{USER_PREFIX_LENGTH_MAX}}}")  # the text of --prefix
RUN_PREFIX = re.compile(USER_PREFIX.pattern + r"braid-compat-[0-9a-f]{8}-")
MADE_UP_TOPIC_ID = b"no such topic:"  # two more bytes complete a topic id that no broker has assigned
TOPIC, BROKER, LOGGER, METRICS, GROUP = 2, 4, 8, 16, 32  # the types of configuration resources
ACL_TOPIC, ACL_GROUP, ACL_TRANSACTIONAL_ID = ACL_RESOURCES = 2, 3, 5  # the types whose names can have the prefix
LITERAL, PREFIXED = 3, 4  # the pattern types of an ACL; the others are filters that also match wildcards or shorter prefixes
QUOTA_ENTITIES = ("user", "client-id")
# These names lose their meaning with a prefix. Any request that names one is a change of the whole cluster, unless it only reads a topic.
UNPREFIXED = ("", ".", "..", "__consumer_offsets", "__transaction_state", "__cluster_metadata")

READS = frozenset("""
    api_versions consumer_group_describe describe_acls describe_client_quotas describe_cluster describe_configs describe_groups describe_log_dirs
    describe_producers describe_quorum describe_share_group_offsets describe_topic_partitions describe_transactions describe_user_scram_credentials
    find_coordinator list_config_resources list_groups list_offsets list_partition_reassignments list_transactions offset_fetch offset_for_leader_epoch
    read_share_group_state_summary sasl_authenticate sasl_handshake share_group_describe streams_group_describe""".split())
# These affect only the resources that they name, or the connection's own session. Metadata may create topics.
CHANGES = frozenset("""
    add_offsets_to_txn add_partitions_to_txn alter_configs alter_partition_reassignments alter_replica_log_dirs alter_share_group_offsets
    consumer_group_heartbeat create_partitions create_topics delete_groups delete_records delete_share_group_offsets delete_share_group_state delete_topics
    end_txn fetch heartbeat incremental_alter_configs init_producer_id initialize_share_group_state join_group leave_group metadata offset_commit
    offset_delete produce read_share_group_state share_acknowledge share_fetch share_group_heartbeat streams_group_heartbeat
    streams_group_topology_description_update sync_group txn_offset_commit write_share_group_state write_txn_markers""".split())
# These change what a user or client may do. Every name in them must be the run's own, also on a disposable cluster.
OF_PRINCIPALS = frozenset(("alter_client_quotas", "alter_user_scram_credentials", "create_acls", "delete_acls"))
CLUSTER_WIDE = frozenset("""
    create_delegation_token describe_delegation_token elect_leaders expire_delegation_token get_telemetry_subscriptions push_telemetry
    renew_delegation_token update_features""".split())
# A body of zeros names no resource in any version of these, whether the broker can parse it or not.
MALFORMED = frozenset(("create_topics", "describe_configs", "fetch", "list_offsets", "metadata", "produce"))
UNDECODABLE = (EOFError, IndexError, RecursionError, UnicodeDecodeError, struct.error)


class Denied(Exception):
    """The request was not sent. The text says why."""


class Acl(NamedTuple):
    """The part of an ACL that says whom it concerns."""

    resource_type: int
    resource_name: str
    pattern_type: int
    principal: str


def _resources(codec: Codec, fields: list[Any], values: Fields) -> Iterator[tuple[str, Any]]:
    """Yields the kind and the value of each field that names a resource or sets its size."""
    for field in fields:
        value = values.get(field.name)
        for item in [] if value is None else value if field.is_array else [value]:
            if field.is_struct:
                yield from _resources(codec, codec.structs[field.type].fields, item)
            elif field.entity in ("topic", "group", "transactional_id"):
                yield field.entity, item
            elif field.name == "group_id":  # the share coordinator's schemas do not mark it
                yield "group", item
            elif field.name.endswith("_topic_regex") and field.type == "string":
                yield "pattern", item
            elif field.name == "resource_name":
                yield "config", (values["resource_type"], item)
            elif field.name in ("topic_id", "replica_id", "coordinator_epoch", "num_partitions", "count"):
                yield field.name, item


def _principal_resources(api: str, values: Fields) -> list[tuple[str, Any]]:
    """As _resources(), for a request of OF_PRINCIPALS."""
    if api == "alter_client_quotas":
        return [("quota", tuple((each["entity_type"], each["entity_name"]) for each in entry["entity"])) for entry in values["entries"]]
    if api == "alter_user_scram_credentials":
        return [("user", each["name"]) for each in (*values["deletions"], *values["upsertions"])]
    if api == "create_acls":
        return [("acl", Acl(each["resource_type"], each["resource_name"], each["resource_pattern_type"], each["principal"])) for each in values["creations"]]
    return [("acl", Acl(*(each[f"{field}_filter"] for field in Acl._fields))) for each in values["filters"]]


def _is_confined(pattern: str, prefix: str) -> bool:
    """Whether the regular expression is the prefix followed by one group, so that it can match no other name.
    A dot in the prefix may be escaped or not, since it stands for one character and the run's random part must still follow."""
    wrapped = re.fullmatch(r"\\?\.".join(map(re.escape, prefix.split("."))) + r"-?\((.*)\)", pattern, re.DOTALL)
    if not wrapped or re.search(r"\\[(Q]|\[.*\(.*\]", wrapped[1], re.DOTALL):  # a literal parenthesis would spoil the count
        return False
    return min(itertools.accumulate((char == "(") - (char == ")") for char in wrapped[1]), default=0) >= 0


class Guard:
    """Decides for one scenario, and remembers what its requests may have created. It belongs to one thread.

    With `is_disposable`, it also allows changes of the whole cluster. Even then, no request may name somebody else's topic or group."""

    def __init__(self, prefix: str, is_disposable: bool) -> None:
        if not RUN_PREFIX.match(prefix):
            raise ValueError(f"{prefix!r} is not the prefix of a run")
        self.prefix, self._is_disposable = prefix, is_disposable
        self._topic_ids = {bytes(16)}
        self.named: dict[str, set[Any]] = {kind: set() for kind in ("topic", "group", "transactional_id", "config", "acl", "quota", "user")}

    def check(self, api: str, version: int, body: bytes) -> None:
        """Raises Denied unless the request is allowed."""
        if api not in READS | CHANGES | OF_PRINCIPALS | CLUSTER_WIDE:
            raise Denied(f"{api} is never sent")
        if api in CLUSTER_WIDE:
            self._need_disposable(f"{api} concerns the whole cluster")
        if api == "api_versions" or (api in MALFORMED and not any(body)):
            return
        resources = self._decoded_resources(api, version, body)
        for kind, value in resources:
            self._check_resource(kind, value, changes=api not in READS)
        for kind, value in resources:
            if api not in READS and kind in self.named and self.owns(kind, value):
                self.named[kind].add(value)

    def owns(self, kind: str, value: Any) -> bool:
        """Takes a key of `named`, and a value of that kind. A null name means all names, or the default."""
        if kind == "acl":
            return (value.resource_type in ACL_RESOURCES and value.pattern_type in (LITERAL, PREFIXED) and self.owns("name", value.resource_name)
                    and (value.principal or "").startswith(f"User:{self.prefix}"))
        if kind == "quota":
            return bool(value) and all(entity_type in QUOTA_ENTITIES and self.owns("name", name) for entity_type, name in value)
        return str((value[1] if kind == "config" else value) or "").startswith(self.prefix)

    def observe(self, api: str, response: Fields) -> None:
        """Learns the ids of the run's own topics."""
        if api in ("create_topics", "metadata", "describe_topic_partitions"):
            own = (topic for topic in response["topics"] if (topic["name"] or "").startswith(self.prefix))
            self._topic_ids.update(topic["topic_id"] for topic in own if "topic_id" in topic)

    def _decoded_resources(self, api: str, version: int, body: bytes) -> list[tuple[str, Any]]:
        request, source = api_named(api).messages[0], io.BytesIO(body)
        if version not in request.versions:
            raise Denied(f"version {version} of {api} is unknown")
        codec = Codec(request, version)
        try:
            values = codec.read_struct(request.fields, source)
        except UNDECODABLE:
            raise Denied(f"the {api} request is malformed") from None
        if source.read(1):
            raise Denied(f"the {api} request has surplus bytes")
        return _principal_resources(api, values) if api in OF_PRINCIPALS else list(_resources(codec, request.fields, values))

    def _check_resource(self, kind: str, value: Any, changes: bool) -> None:
        if kind == "topic_id":
            if value not in self._topic_ids and not value.startswith(MADE_UP_TOPIC_ID):
                raise Denied("it names the id of a topic that is not the run's own")
        elif kind in ("acl", "quota", "user"):
            if not self.owns(kind, value):
                raise Denied(f"it could change somebody else's {kind}")
        elif kind == "pattern":
            if value and not _is_confined(value, self.prefix):
                raise Denied("its regular expression could match a topic that is not the run's own")
        elif kind == "replica_id":
            if value >= 0:
                raise Denied("it claims to come from a replica")
        elif kind == "coordinator_epoch":
            if value > 0:
                self._need_disposable("its marker could fence the transaction coordinator")
        elif kind in ("num_partitions", "count"):
            if value > PARTITIONS_MAX:
                self._need_disposable(f"it asks for more than {PARTITIONS_MAX} partitions")
        elif kind == "config":
            resource_type, name = value
            if changes and resource_type not in (TOPIC, GROUP):  # a subscription to metrics affects all clients, whatever its name
                self._need_disposable("it changes configuration other than that of a topic or a group")
            if resource_type not in (BROKER, LOGGER):
                self._check_name(name, changes)
        elif kind == "group" and not value:
            self._need_disposable("the group without a name may be somebody else's")
        else:
            self._check_name(value, changes)

    def _check_name(self, name: str, changes: bool) -> None:
        if name.startswith(self.prefix):
            return
        if name not in UNPREFIXED:
            raise Denied(f"{name!r} is not the run's own")
        if changes:
            self._need_disposable("it would change a name that cannot have the run's prefix")

    def _need_disposable(self, reason: str) -> None:
        if not self._is_disposable:
            raise Denied(reason)
