"""Removes what a run has created. These requests pass the guard like all others."""

from __future__ import annotations

import contextlib
from collections.abc import Collection, Mapping
from typing import Any

from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import UNEXPECTED_RESPONSE, Unanswered
from braid_compat.client.guard import GROUP, METRICS, Acl, Guard
from braid_compat.client.routing import Client, polls
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.errors import CONCURRENT_TRANSACTIONS, COORDINATOR_NOT_READY, NON_EMPTY_GROUP, values_of

# How the members of each type of group are listed, and the heartbeat by which they leave. Those of the classic protocol need LeaveGroup.
GROUP_TYPES = (("describe_groups", "groups", ""), ("consumer_group_describe", "group_ids", "consumer_group_heartbeat"),
               ("share_group_describe", "group_ids", "share_group_heartbeat"), ("streams_group_describe", "group_ids", "streams_group_heartbeat"))
MARKER_KEY = "consumer.session.timeout.ms"  # a session sets it for a group of its own; any key of a group would do
OWN_SOURCES, DELETE = (7, 8), 1  # the sources of a subscription's and a group's own values, and the operation that removes one
DELETIONS = ("delete_topics", "delete_groups")
OPEN_STATES = ("Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence")
SCRAM_MECHANISMS = {"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}
ANY = 1  # in a filter of ACLs
# The requests that list all ACLs, quotas and SCRAM users, since no filter selects by the beginning of a name.
LISTINGS: dict[str, Fields] = {
    "describe_acls": {"resource_type_filter": ANY, "resource_name_filter": None, "pattern_type_filter": ANY, "principal_filter": None, "host_filter": None,
                      "operation": ANY, "permission_type": ANY},
    "describe_client_quotas": {"components": [], "strict": False}, "describe_user_scram_credentials": {"users": None}}
QuotaEntity = tuple[tuple[str, str], ...]  # types and names


def _abort_transactions(client: Client, names: Collection[str]) -> None:
    """Kafka cannot delete a transactional id. A new producer ends the open transaction, which would otherwise hold back the offsets topic."""
    if names and client.supports("describe_transactions"):
        states = client.ask("describe_transactions", {"transactional_ids": sorted(names)})["transaction_states"]
        names = [state["transactional_id"] for state in states if state["transaction_state"] in OPEN_STATES and state["transactional_id"] in names]
    for name in names if client.supports("init_producer_id") else ():
        client.ask_until("a transaction to end", lambda response: response["error_code"] not in (CONCURRENT_TRANSACTIONS, *COORDINATOR_NOT_READY),
                         "init_producer_id", {"transactional_id": name, "transaction_timeout_ms": 10_000})


def _remove_members(client: Client, group: str, known_members: Collection[str]) -> None:
    """A member that was given an id and has not joined with it is in no description, and only the scenario knows it."""
    members = set(known_members)
    for api, field, heartbeat in (each for each in GROUP_TYPES if client.supports(each[0])):
        described = set(filter(None, values_of(client.ask(api, {field: [group]}), "member_id")))
        members |= described
        for member in sorted(described) if heartbeat else ():
            client.ask(heartbeat, {"group_id": group, "member_id": member, "member_epoch": -1})
    for member in sorted(members):
        client.ask("leave_group", {"group_id": group, "member_id": member, "members": [{"member_id": member}]})


def _delete_groups(client: Client, names: Collection[str], known_members: Collection[str]) -> None:
    for _ in polls(client.cluster.timeout):
        results = client.ask("delete_groups", {"groups_names": sorted(names)})["results"] if names and client.supports("delete_groups") else []
        names = [result["group_id"] for result in results if result["error_code"] == NON_EMPTY_GROUP and result["group_id"] in names]
        if not names:
            return
        for name in names:
            _remove_members(client, name, known_members)


def _delete_topics(client: Client, names: Collection[str]) -> None:
    if names and client.supports("delete_topics"):
        timeout_ms = int(client.cluster.timeout * 1000)
        client.ask("delete_topics", {"topic_names": sorted(names), "topics": [{"name": name} for name in sorted(names)], "timeout_ms": timeout_ms})


def _set_keys(client: Client, resources: Collection[tuple[int, str]]) -> dict[tuple[int, str], set[str]]:
    """The keys that are set for each group and each subscription to metrics. The configuration of a topic goes with the topic."""
    asked = [{"resource_type": kind, "resource_name": name, "configuration_keys": None} for kind, name in sorted(resources) if kind in (GROUP, METRICS)]
    results = client.ask("describe_configs", {"resources": asked})["results"] if asked and client.supports("describe_configs") else []
    return {(result["resource_type"], result["resource_name"]): {each["name"] for each in result["configs"] if each["config_source"] in OWN_SOURCES}
            for result in results if (result["resource_type"], result["resource_name"]) in resources}


def _reset_configs(client: Client, resources: Collection[tuple[int, str]]) -> None:
    """A broker may accept the marker's key without describing it."""
    changes = [{"resource_type": kind, "resource_name": name, "configs": [{"name": key, "config_operation": DELETE} for key in sorted(keys)]}
               for (kind, name), described in _set_keys(client, resources).items() if (keys := described or ({MARKER_KEY} if kind == GROUP else set()))]
    if changes and client.supports("incremental_alter_configs"):
        client.ask("incremental_alter_configs", {"resources": changes})


def acl_filter(acl: Acl) -> Fields:
    """It matches the ACLs of one principal on one resource."""
    return {**{f"{field}_filter": value for field, value in acl._asdict().items()}, "host_filter": None, "operation": ANY, "permission_type": ANY}


def quota_filter(entity: QuotaEntity) -> Fields:
    """It matches only this entity."""
    return {"components": [{"entity_type": kind, "match_type": 0, "match": name} for kind, name in entity], "strict": True}


def quota_change(entity: QuotaEntity, values: Mapping[str, float | None]) -> Fields:
    """None removes a quota."""
    return {"entity": [{"entity_type": kind, "entity_name": name} for kind, name in entity],
            "ops": [{"key": key, "value": value or 0, "remove": value is None} for key, value in values.items()]}


def _delete_acls(client: Client, acls: Collection[Acl]) -> None:
    if acls and client.supports("delete_acls"):
        client.ask("delete_acls", {"filters": [acl_filter(acl) for acl in sorted(acls)]})


def _delete_quotas(client: Client, entities: Collection[QuotaEntity]) -> None:
    for entity in sorted(entities) if client.supports("describe_client_quotas") else ():
        if keys := dict.fromkeys(values_of(client.ask("describe_client_quotas", quota_filter(entity)), "key")):
            client.ask("alter_client_quotas", {"entries": [quota_change(entity, keys)]})


def _delete_users(client: Client, names: Collection[str]) -> None:
    """A request may name each user only once."""
    for mechanism in SCRAM_MECHANISMS.values() if names and client.supports("alter_user_scram_credentials") else ():
        client.ask("alter_user_scram_credentials", {"deletions": [{"name": name, "mechanism": mechanism} for name in sorted(names)]})


def remove(client: Client, named: dict[str, set[Any]], known_members: Collection[str] = ()) -> None:
    """Removes resources that are given as in Guard.named. ACLs go early, because they may deny the other removals.
    Groups go before topics, because a streams group creates its topics again.
    A failure of one kind does not stop the others, and sweep() reports what is left."""
    for removal in (lambda: _delete_users(client, named["user"]), lambda: _delete_acls(client, named["acl"]), lambda: _delete_quotas(client, named["quota"]),
                    lambda: _abort_transactions(client, named["transactional_id"]), lambda: _delete_groups(client, named["group"], known_members),
                    lambda: _delete_topics(client, named["topic"]), lambda: _reset_configs(client, named["config"])):
        with contextlib.suppress(Unanswered, *UNEXPECTED_RESPONSE):
            removal()


def _listed_of_principals(client: Client) -> dict[str, set[Any]]:
    """A broker that refuses a listing, for lack of an authorizer or of a right, lists nothing."""
    acls, quotas, users = (client.ask(api, body) if client.supports(api) else {} for api, body in LISTINGS.items())
    listed: dict[str, list[Any]] = {
        "acl": [Acl(each["resource_type"], each["resource_name"], each["pattern_type"], acl["principal"])
                for each in acls.get("resources", []) for acl in each["acls"]],
        "quota": [tuple((each["entity_type"], each["entity_name"]) for each in entry["entity"]) for entry in quotas.get("entries") or [] if entry["values"]],
        "user": [each["user"] for each in users.get("results", []) if each["credential_infos"]]}
    return {kind: {each for each in values if client.guard.owns(kind, each)} for kind, values in listed.items()}


def _name_of(resource: Any) -> str:
    """The second element of a configuration resource or an ACL is its name, and a quota has one for each part."""
    return resource if isinstance(resource, str) else resource[1] if isinstance(resource[0], int) else " ".join(name for _, name in resource)


def _listed(client: Client) -> dict[str, set[Any]]:
    def is_complete(response: dict[str, Any]) -> bool:
        return response.get("error_code") not in COORDINATOR_NOT_READY

    def own(api: str, body: dict[str, Any], field: str) -> set[str]:
        names = values_of(client.ask_until("a complete listing", is_complete, api, body), field) if client.supports(api) else ()
        return {name for name in names if name and name.startswith(client.guard.prefix)}

    kinds = (GROUP, METRICS) if client.cluster.is_disposable else (GROUP,)
    has_types = 1 in client.cluster.versions.get("list_config_resources", ())
    configured = {(kind, name) for kind in kinds if has_types for name in own("list_config_resources", {"resource_types": [kind]}, "resource_name")}
    return {"topic": own("metadata", {"topics": None}, "name"), "group": own("list_groups", {}, "group_id"),
            "transactional_id": own("list_transactions", {"state_filters": OPEN_STATES}, "transactional_id"),
            "config": {resource for resource, keys in _set_keys(client, configured).items() if keys}, **_listed_of_principals(client)}


def sweep(cluster: ClusterInfo, prefix: str) -> list[str]:
    """Removes everything with the prefix that the cluster lists, and returns what is still there after the timeout. Raises Unanswered.

    Each attempt has a client of its own, because a broker may have restarted or a coordinator moved since the last one."""
    def new_client() -> contextlib.closing[Client]:
        return contextlib.closing(Client(cluster, Guard(prefix, cluster.is_disposable), min(cluster.brokers)))

    for _ in polls(cluster.timeout):
        with new_client() as client, contextlib.suppress(Unanswered):  # the last listing reports a failure that lasts
            listed = _listed(client)
            if not any(listed.values()):
                return []
            remove(client, listed)
    with new_client() as client:
        return [f"{kind} {_name_of(name)}" for kind, names in _listed(client).items() for name in sorted(names)]
