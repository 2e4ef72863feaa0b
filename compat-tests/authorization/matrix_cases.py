"""One or more requests for every API, each with the rights that it needs."""

import dataclasses
from collections.abc import Callable

from access_calls import acl, acl_filter, fetch_body, new_topic, produce_body, quota
from braid_compat.strict.odd_batches import batch
from harness.schema_client import Fields

TRANSACTIONAL = 0x10
CONFIG_TOPIC, CONFIG_BROKER, CONFIG_LOGGER, CONFIG_METRICS, CONFIG_GROUP = 2, 4, 8, 16, 32


@dataclasses.dataclass
class Fixture:
    """The resources of one case. Its topic, group and transactional id all have the same name."""

    name: str
    topic_id: bytes = b"no-such-topic-id"
    producer: Fields = dataclasses.field(default_factory=dict)

    def topic(self, **fields: object) -> list[Fields]:
        return [{"name": self.name, **fields}]

    def transaction(self, **fields: object) -> Fields:
        return {"transactional_id": self.name, **self.producer, **fields}


Body = Callable[[Fixture], Fields]


@dataclasses.dataclass(frozen=True)
class Case:
    api: str
    rights: str  # separated by commas; the API table declares the first right of the case without a variant
    body: Body
    variant: str = ""
    versions: range = range(100)
    topic_exists: bool = True
    setup: tuple[str, int, Body] | None = None  # a request that the administrator sends first


def transactional_produce(f: Fixture) -> Fields:
    records = batch(attributes=TRANSACTIONAL, producer=f.producer["producer_id"], epoch=f.producer["producer_epoch"], sequence=0)
    return produce_body(f.name, records, f.topic_id) | {"transactional_id": f.name}


def commit(f: Fixture) -> Fields:
    return {"group_id": f.name, "topics": f.topic(topic_id=f.topic_id, partitions=[{"committed_offset": 7}])}


def fetch_offsets(f: Fixture) -> Fields:
    return {"group_id": f.name, "topics": f.topic(partition_indexes=[0]),
            "groups": [{"group_id": f.name, "topics": f.topic(topic_id=f.topic_id, partition_indexes=[0])}]}


def add_partitions(f: Fixture) -> Fields:
    fields = f.transaction(topics=f.topic(partitions=[0]))
    return {"transactions": [fields]} | {f"v3_and_below_{key}": value for key, value in fields.items()}


def join_streams_group(f: Fixture) -> Fields:
    topology = {"subtopologies": [{"subtopology_id": "0", "source_topics": [f.name]}]}
    return {"group_id": f.name, "member_id": "member", "rebalance_timeout_ms": 60_000, "process_id": "process", "topology": topology,
            "active_tasks": [], "standby_tasks": [], "warmup_tasks": []}


def join_consumer_group(f: Fixture) -> Fields:
    return {"group_id": f.name, "member_id": "member", "rebalance_timeout_ms": 60_000, "subscribed_topic_names": [f.name], "topic_partitions": []}


def share_session(f: Fixture, **fields: object) -> Fields:
    return {"group_id": f.name, "member_id": "member", **fields}


def share_state(f: Fixture) -> Fields:
    return {"group_id": f.name, "topics": [{"topic_id": f.topic_id, "partitions": [{}]}]}


def share_offsets(f: Fixture, **fields: object) -> Fields:
    return {"group_id": f.name, "topics": [{"topic_name": f.name, **fields}]}


def markers(f: Fixture) -> Fields:
    return {"markers": [{**f.producer, "topics": f.topic(partition_indexes=[0])}]}


def epoch_end(f: Fixture) -> Fields:
    return {"topics": [{"topic": f.name, "partitions": [{"leader_epoch": -1}]}]}


def config_cases(variant: str, resource_type: int, acl_type: str, name: str | None = None) -> list[Case]:
    def body(f: Fixture) -> Fields:
        return {"resources": [{"resource_type": resource_type, "resource_name": name or f.name}]}

    return [Case("describe_configs", f"DescribeConfigs {acl_type}", body, variant),
            Case("incremental_alter_configs", f"AlterConfigs {acl_type}", body, variant),
            *([] if resource_type == CONFIG_LOGGER else [Case("alter_configs", f"AlterConfigs {acl_type}", body, variant)])]


FREE_GROUP_ID = ("delete_groups", 2, lambda f: {"groups_names": [f.name]})  # the fixture's group is a classic one
OPERATIONS = {"include_topic_authorized_operations": True, "allow_auto_topic_creation": False}

# These also run on a topic that does not exist.
TOPIC_CASES = [
    Case("produce", "Write Topic", lambda f: produce_body(f.name, batch(), f.topic_id)),
    Case("fetch", "Read Topic", lambda f: fetch_body(f.name, f.topic_id)),
    Case("list_offsets", "Describe Topic", lambda f: {"replica_id": -1, "topics": f.topic(partitions=[{"timestamp": -1}])}),
    Case("metadata", "Describe Topic", lambda f: {"topics": f.topic(), **OPERATIONS}),
    Case("metadata", "Read Topic", lambda f: {"topics": [{"name": None, "topic_id": f.topic_id}], **OPERATIONS}, "by id", range(12, 100)),
    Case("offset_commit", "Read Group, Read Topic", commit),
    Case("offset_fetch", "Describe Group, Describe Topic", fetch_offsets),
    Case("create_topics", "Create Topic", lambda f: {"topics": [new_topic(f.name)]}),
    Case("create_topics", "Create Cluster, DescribeConfigs Topic", lambda f: {"topics": [new_topic(f.name)], "validate_only": True}, "cluster"),
    Case("delete_topics", "Delete Topic", lambda f: {"topic_names": [f.name], "topics": f.topic(), "timeout_ms": 30_000}),
    Case("delete_topics", "Delete Topic", lambda f: {"topics": [{"topic_id": f.topic_id}], "timeout_ms": 30_000}, "by id", range(6, 100)),
    Case("delete_records", "Delete Topic", lambda f: {"topics": f.topic(partitions=[{}]), "timeout_ms": 30_000}),
    Case("offset_for_leader_epoch", "Describe Topic", epoch_end),
    Case("add_partitions_to_txn", "Write TransactionalId, Write Topic", add_partitions, versions=range(4)),
    Case("txn_offset_commit", "Write TransactionalId, Read Group, Read Topic", lambda f: f.transaction(**commit(f))),
    Case("create_partitions", "Alter Topic", lambda f: {"topics": f.topic(count=2, assignments=None), "timeout_ms": 30_000}),
    Case("offset_delete", "Delete Group, Read Topic", lambda f: {"group_id": f.name, "topics": f.topic(partitions=[{}])}),
    Case("describe_producers", "Read Topic", lambda f: {"topics": f.topic(partition_indexes=[0])}),
    Case("consumer_group_heartbeat", "Read Group, Describe Topic", join_consumer_group),
    Case("describe_topic_partitions", "Describe Topic", lambda f: {"topics": f.topic()}),
    *config_cases("", CONFIG_TOPIC, "Topic"),
]

CASES = [
    *TOPIC_CASES,
    *(dataclasses.replace(case, variant=f"{case.variant} missing".strip(), topic_exists=False) for case in TOPIC_CASES),
    Case("produce", "Write TransactionalId, Write Topic", transactional_produce, "transactional"),
    Case("produce", "Write TransactionalId, Write Topic", lambda f: transactional_produce(f) | {"transactional_id": None}, "transactional without id"),
    Case("fetch", "Read Topic", lambda f: fetch_body(f.name, f.topic_id) | {"replica_id": 2}, "as replica", range(15)),
    Case("metadata", "Describe Topic", lambda f: {"topics": None}, "all", range(1, 100)),
    Case("metadata", "Create Topic", lambda f: {"topics": f.topic()}, "auto-creation", topic_exists=False),
    Case("metadata", "Describe Cluster, Create Cluster", lambda f: {"include_cluster_authorized_operations": True}, "cluster", range(8, 11)),
    Case("describe_topic_partitions", "Describe Topic", lambda f: {}, "all"),
    Case("delete_topics", "Delete Cluster", lambda f: {"topic_names": [f.name], "topics": f.topic(), "timeout_ms": 30_000}, "cluster"),
    Case("offset_for_leader_epoch", "ClusterAction Cluster", epoch_end, "as replica"),
    Case("offset_fetch", "Describe Group, Describe Topic",
         lambda f: {"group_id": f.name, "topics": None, "groups": [{"group_id": f.name, "topics": None}]}, "all", range(2, 100)),
    Case("find_coordinator", "Describe Group", lambda f: {"key": f.name, "coordinator_keys": [f.name]}, versions=range(6)),
    Case("find_coordinator", "Describe TransactionalId", lambda f: {"key": f.name, "coordinator_keys": [f.name], "key_type": 1}, "transaction", range(1, 6)),
    Case("join_group", "Read Group", lambda f: {"group_id": f.name, "session_timeout_ms": 30_000, "protocol_type": "test", "protocols": [{"name": "p"}]}),
    Case("heartbeat", "Read Group", lambda f: {"group_id": f.name, "member_id": "member"}),
    Case("leave_group", "Read Group", lambda f: {"group_id": f.name, "member_id": "member", "members": [{"member_id": "member"}]}),
    Case("sync_group", "Read Group", lambda f: {"group_id": f.name, "member_id": "member", "protocol_type": "test", "protocol_name": "p"}),
    Case("describe_groups", "Describe Group", lambda f: {"groups": [f.name], "include_authorized_operations": True}),
    Case("list_groups", "Describe Group", lambda f: {}),
    Case("list_groups", "Describe Cluster", lambda f: {}, "cluster"),
    Case("delete_groups", "Delete Group", lambda f: {"groups_names": [f.name]}),
    Case("consumer_group_describe", "Describe Group, Describe Topic", lambda f: {"group_ids": [f.name], "include_authorized_operations": True},
         setup=("consumer_group_heartbeat", 1, join_consumer_group)),
    Case("streams_group_heartbeat", "Read Group, Describe Topic", join_streams_group),
    Case("streams_group_describe", "Describe Group, Describe Topic", lambda f: {"group_ids": [f.name], "include_authorized_operations": True},
         setup=("streams_group_heartbeat", 1, join_streams_group)),
    Case("streams_group_topology_description_update", "Read Group", lambda f: {"group_id": f.name, "member_id": "member", "topology_description": {}}),
    Case("find_coordinator", "ClusterAction Cluster", lambda f: {"coordinator_keys": ["g:AAAAAAAAAAAAAAAAAAAAAg:0"], "key_type": 2}, "share", range(6, 100)),
    Case("share_group_heartbeat", "Read Group, Describe Topic", lambda f: share_session(f, subscribed_topic_names=[f.name]), setup=FREE_GROUP_ID),
    Case("share_group_describe", "Describe Group", lambda f: {"group_ids": [f.name]}),
    Case("share_fetch", "Read Group, Read Topic", lambda f: share_session(f, topics=[{"topic_id": f.topic_id, "partitions": [{"partition_index": 9}]}])),
    Case("share_acknowledge", "Read Group", lambda f: share_session(f, share_session_epoch=1)),
    *(Case(api.replace("*", "share_group_state"), "ClusterAction Cluster", share_state)
            for api in ("initialize_*", "read_*", "write_*", "delete_*", "read_*_summary")),
    Case("describe_share_group_offsets", "Describe Group, Describe Topic", lambda f: {"groups": [share_offsets(f, partitions=[0])]}),
    Case("alter_share_group_offsets", "Read Group, Read Topic", lambda f: share_offsets(f, partitions=[{}]), setup=FREE_GROUP_ID),
    Case("delete_share_group_offsets", "Delete Group", share_offsets),
    Case("init_producer_id", "Write TransactionalId", lambda f: {"transactional_id": f.name, "transaction_timeout_ms": 60_000}),
    Case("init_producer_id", "IdempotentWrite Cluster", lambda f: {"transactional_id": None}, "idempotent"),
    Case("init_producer_id", "Write Topic", lambda f: {"transactional_id": None}, "any topic"),
    Case("add_partitions_to_txn", "ClusterAction Cluster", add_partitions, "as broker", range(4, 100)),
    Case("add_offsets_to_txn", "Write TransactionalId, Read Group", lambda f: f.transaction(group_id=f.name)),
    Case("end_txn", "Write TransactionalId", lambda f: f.transaction(committed=True), setup=("add_partitions_to_txn", 3, add_partitions)),
    Case("write_txn_markers", "ClusterAction Cluster", markers),
    Case("write_txn_markers", "Alter Cluster", markers, "as administrator"),
    Case("describe_transactions", "Describe TransactionalId, Describe Topic", lambda f: {"transactional_ids": [f.name]},
         setup=("add_partitions_to_txn", 3, add_partitions)),
    Case("list_transactions", "Describe TransactionalId", lambda f: {}),
    *config_cases("broker", CONFIG_BROKER, "Cluster", "1"),
    *config_cases("logger", CONFIG_LOGGER, "Cluster", "1"),
    *config_cases("client metrics", CONFIG_METRICS, "Cluster"),
    *config_cases("group", CONFIG_GROUP, "Group"),
    Case("list_config_resources", "DescribeConfigs Cluster", lambda f: {"resource_types": [CONFIG_TOPIC]}),
    Case("alter_replica_log_dirs", "Alter Cluster", lambda f: {"dirs": [{"path": "/no-such-directory", "topics": f.topic(partitions=[0])}]}),
    Case("describe_log_dirs", "Describe Cluster", lambda f: {"topics": [{"topic": f.name, "partitions": [0]}]}),
    Case("elect_leaders", "Alter Cluster", lambda f: {"topic_partitions": [{"topic": f.name, "partitions": [0]}]}),
    Case("alter_partition_reassignments", "Alter Cluster", lambda f: {"topics": f.topic(partitions=[{"replicas": [1]}])}),
    Case("list_partition_reassignments", "Describe Cluster", lambda f: {}),
    Case("describe_quorum", "Describe Cluster", lambda f: {"topics": [{"topic_name": "__cluster_metadata", "partitions": [{}]}]}),
    Case("update_features", "Alter Cluster", lambda f: {"feature_updates": [{"feature": "no.such.feature", "max_version_level": 1}]}),
    Case("unregister_broker", "Alter Cluster", lambda f: {"broker_id": 99}),
    Case("describe_cluster", "", lambda f: {}),
    Case("describe_cluster", "Describe Cluster, Create Cluster", lambda f: {"include_cluster_authorized_operations": True}, "operations"),
    Case("describe_acls", "Describe Cluster", lambda f: acl_filter(resource_name_filter=f.name, resource_type_filter=2)),
    Case("create_acls", "Alter Cluster", lambda f: {"creations": [acl("somebody", "Read Topic", f.name)]}),
    Case("delete_acls", "Alter Cluster", lambda f: {"filters": [acl_filter(resource_name_filter=f.name, resource_type_filter=2)]}),
    Case("describe_client_quotas", "DescribeConfigs Cluster", lambda f: {}),
    Case("alter_client_quotas", "AlterConfigs Cluster", lambda f: {"entries": [quota({"user": f.name}, producer_byte_rate=None)]}),
    Case("describe_user_scram_credentials", "Describe Cluster", lambda f: {"users": [{"name": f.name}]}),
    Case("alter_user_scram_credentials", "Alter Cluster", lambda f: {"deletions": [{"name": f.name, "mechanism": 1}]}),
    *(Case(f"{action}_delegation_token", "", lambda f: {}) for action in ("create", "renew", "expire", "describe")),
    Case("create_delegation_token", "", lambda f: {"owner_principal_type": "User", "owner_principal_name": "other"}, "other owner"),
    Case("create_delegation_token", "", lambda f: {"renewers": [{"principal_type": "Group", "principal_name": "g"}]}, "group renewer"),
    Case("api_versions", "", lambda f: {"client_software_name": "test", "client_software_version": "1"}),
    Case("sasl_handshake", "", lambda f: {"mechanism": "PLAIN"}, versions=range(1, 2)),
    Case("sasl_authenticate", "", lambda f: {}),
    Case("get_telemetry_subscriptions", "", lambda f: {}),
    Case("push_telemetry", "", lambda f: {"client_instance_id": b"a-client-of-test"}),
]
