"""What fixtures hold from format version 3 on: transactions, KIP-848 groups, ACLs and quotas. They hold no credentials."""

import contextlib
import json
import unittest
from typing import Any

from harness.broker import eventually
from harness.transaction_calls import GROUP, TRANSACTION, Producer, Session

SETTINGS = {"transaction.state.log.num.partitions": 2, "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS"}
ROUNDS = {"early": 1, "late": 2}  # with their transaction protocol
GROUP_RESOURCE, SESSION_TIMEOUT = 32, "consumer.session.timeout.ms"
ANY = 1


def names(round_name: str) -> tuple[str, str]:
    """The round's topic, and its group and transactional id."""
    return f"payments-{round_name}", f"billing-{round_name}"


def describe_group(session: Session, group: str) -> Any:
    return session.call((GROUP, group), "consumer_group_describe", 1, group_ids=[group])["groups"][0]


def heartbeat(session: Session, group: str, epoch: int, **fields: object) -> int:
    return int(session.call((GROUP, group), "consumer_group_heartbeat", 1, group_id=group, member_id="member", member_epoch=epoch, **fields)["member_epoch"])


def write(port: int, round_name: str) -> None:
    topic, name = names(round_name)
    with contextlib.closing(Session(port)) as session:
        session.create(topic)
        producer = Producer(session, name, ROUNDS[round_name])
        for offset, value in enumerate(("committed", "aborted", "open"), 1):
            producer.send(topic, value)
            producer.send_offset(name, topic, offset)
            if value != "open":
                producer.end(value == "committed")
        session.call(None, "incremental_alter_configs", 1,
                     resources=[{"resource_type": GROUP_RESOURCE, "resource_name": name, "configs": [{"name": SESSION_TIMEOUT, "value": "60000"}]}])
        subscription: dict[str, object] = {"subscribed_topic_names": [topic]} if round_name == "early" else {"subscribed_topic_regex": f"{topic}.*"}
        heartbeat(session, name, 0, instance_id="instance", rebalance_timeout_ms=300_000, topic_partitions=[], **subscription)

        def is_assigned() -> bool:
            member, = describe_group(session, name)["members"]
            return heartbeat(session, name, member["member_epoch"]) == member["member_epoch"] and bool(member["assignment"]["topic_partitions"])

        eventually(is_assigned, "an assignment")
        acl = {"resource_type": 2, "resource_name": topic, "principal": f"User:{name}", "host": "*", "operation": 3, "permission_type": 3}
        session.call(None, "create_acls", 3, creations=[acl, acl | {"resource_pattern_type": 4, "host": "127.0.0.2", "operation": 4, "permission_type": 2}])
        entity = [{"entity_type": "user", "entity_name": name}, {"entity_type": "client-id", "entity_name": None}]
        session.call(None, "alter_client_quotas", 1, entries=[{"entity": entity, "ops": [{"key": "producer_byte_rate", "value": 1e6 * ROUNDS[round_name]}]}])


def read(port: int) -> Any:
    """What clients see of it, as JSON values."""
    with contextlib.closing(Session(port)) as session:
        acls = session.call(None, "describe_acls", 3, resource_type_filter=ANY, resource_name_filter=None, pattern_type_filter=ANY, principal_filter=None,
                            host_filter=None, operation=ANY, permission_type=ANY)
        state: dict[str, object] = {"acls": sorted(acls["resources"], key=str),
                                    "quotas": sorted(session.call(None, "describe_client_quotas", 1)["entries"], key=str)}
        for topic, name in map(names, ROUNDS):
            fetched = session.fetch(topic)
            configs = session.call(None, "describe_configs", 4,
                                   resources=[{"resource_type": GROUP_RESOURCE, "resource_name": name, "configuration_keys": [SESSION_TIMEOUT]}])
            state[name] = {"records": fetched.records, "aborted": fetched.aborted, "last_stable_offset": fetched.stable, "transaction": session.describe(name),
                           "offset": session.committed(name, topic, stable=False), "group": describe_group(session, name),
                           SESSION_TIMEOUT: configs["results"][0]["configs"][0]["value"]}
    return json.loads(json.dumps(state, default=bytes.hex))


def expect_clients_to_continue(case: unittest.TestCase, port: int) -> None:
    """The producers commit their open transactions with the pending offsets, and the members keep their epochs."""
    with contextlib.closing(Session(port)) as session:
        def commit(topic: str, name: str, version: int) -> None:
            identity = {key: session.describe(name)[key] for key in ("transactional_id", "producer_id", "producer_epoch")}
            session.call((TRANSACTION, name), "end_txn", 5 if version == 2 else 3, committed=True, **identity)
            eventually(lambda: session.describe(name)["transaction_state"] == "CompleteCommit", "the markers")
            case.assertEqual((session.values(topic), session.committed(name, topic)), (["committed", "open"], 3))
            epoch = describe_group(session, name)["group_epoch"]
            case.assertEqual(heartbeat(session, name, epoch), epoch)

        for round_name, version in ROUNDS.items():
            commit(*names(round_name), version)
