"""Broker settings and request bodies that the tests of ACLs and quotas share."""

from collections.abc import Iterable
from typing import Any

from authorization.user_client import UserClient, password_of
from harness.schema_client import Fields

OPERATIONS = "Unknown Any All Read Write Create Delete Alter Describe ClusterAction DescribeConfigs AlterConfigs IdempotentWrite".split()
RESOURCE_TYPES = "Unknown Any Topic Group Cluster TransactionalId".split()
ANY, MATCH, LITERAL, PREFIXED = 1, 2, 3, 4
DENY, ALLOW = 2, 3
TOPIC_DENIED, GROUP_DENIED, CLUSTER_DENIED, TRANSACTIONAL_ID_DENIED = 29, 30, 31, 53
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"


def secured(users: Iterable[str]) -> dict[str, str]:
    """Settings for both Braid and Kafka that put SASL/PLAIN and ACLs on the test harnesses' listener. `admin` is a super user."""
    passwords = " ".join(f'user_{user}="{password_of(user)}"' for user in ("admin", *users))
    return AUTHORIZER | {
        "super.users": "User:admin;User:ANONYMOUS",  # Kafka's controller listener is anonymous
        "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "inter.broker.listener.name": "PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "listener.name.plaintext.plain.sasl.jaas.config": f'{PLAIN_MODULE} required username="admin" password="{password_of("admin")}" {passwords};',
    }


def acl(user: str, right: str, name: str = "kafka-cluster", **overrides: Any) -> Fields:
    """`right` is an operation and a resource type, such as "Read Topic"."""
    operation, resource_type = right.split()
    return {"resource_type": RESOURCE_TYPES.index(resource_type), "resource_name": name, "resource_pattern_type": LITERAL, "principal": f"User:{user}",
            "host": "*", "operation": OPERATIONS.index(operation), "permission_type": ALLOW, **overrides}


def acl_filter(**overrides: Any) -> Fields:
    return {"resource_type_filter": ANY, "resource_name_filter": None, "pattern_type_filter": ANY, "principal_filter": None, "host_filter": None,
            "operation": ANY, "permission_type": ANY, **overrides}


def quota(entity: dict[str, str | None], **limits: float | None) -> Fields:
    """A limit of None removes the quota."""
    return {"entity": [{"entity_type": kind, "entity_name": name} for kind, name in entity.items()],
            "ops": [{"key": key, "value": value or 0, "remove": value is None} for key, value in limits.items()]}


def new_topic(name: str, configs: dict[str, str] | None = None, partitions: int = 1) -> Fields:
    return {"name": name, "num_partitions": partitions, "replication_factor": 1,
            "configs": [{"name": key, "value": value} for key, value in (configs or {}).items()]}


def produce_body(topic: str, records: bytes, topic_id: bytes = b"") -> Fields:
    return {"acks": -1, "timeout_ms": 30_000, "topic_data": [{"name": topic, "topic_id": topic_id, "partition_data": [{"records": records}]}]}


def fetch_body(topic: str, topic_id: bytes = b"", offset: int = 0) -> Fields:
    return {"topics": [{"topic": topic, "topic_id": topic_id, "partitions": [{"fetch_offset": offset, "partition_max_bytes": 1 << 20}]}]}


def errors_in(value: Any) -> set[int]:
    """Every error code other than NONE, at any depth."""
    if isinstance(value, dict):
        return {item for key, item in value.items() if key.endswith("error_code") and item} | errors_in(list(value.values()))
    return {code for item in value for code in errors_in(item)} if isinstance(value, list) else set()


def require(client: UserClient, api: str, version: int, /, **fields: Any) -> Fields:
    response = client.call(api, version, **fields)
    if errors_in(response):
        raise AssertionError(f"{api} failed: {response}")
    return response
