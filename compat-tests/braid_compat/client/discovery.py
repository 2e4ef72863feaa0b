"""What the runner finds out about a cluster before the first scenario."""

from __future__ import annotations

import dataclasses
import itertools
import secrets

from braid_compat.client.cleanup import DELETE, DELETIONS, LISTINGS, MARKER_KEY, OPEN_STATES
from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import NONE_YET, Address, Connection, Unanswered, Unreachable, address_text
from braid_compat.client.diagnosis import security_mismatch
from braid_compat.client.guard import BROKER, GROUP, Guard
from braid_compat.client.routing import Client
from braid_compat.client.security import Security
from braid_compat.limits import DIAGNOSIS_SECONDS, REVIVAL_SECONDS
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.errors import NOT_AUTHORIZED, REFUSED_BY_SETTING, codes_in, name_of
from braid_compat.protocol.schemas import API_KEYS

DELETE_RIGHT = 1 << 6
CONFIGS_VERSION = 5  # from this version on, CreateTopics reports a topic's settings
# The settings of a topic on which scenarios depend, each with the broker's key for its default.
BROKER_KEYS = {"compression.type": "compression.type", "max.message.bytes": "message.max.bytes",
               **{key: f"log.{key}" for key in ("cleanup.policy", "message.timestamp.type", "message.timestamp.before.max.ms",
                                                "message.timestamp.difference.max.ms", "retention.bytes")}}
SOFTWARE: Fields = {"client_software_name": "braid-compat", "client_software_version": "1"}


class BadListener(Unanswered):
    """The address that a broker advertises does not lead to it."""


def new_prefix(user_prefix: str = "") -> str:
    return f"{user_prefix}braid-compat-{secrets.token_hex(4)}-"


def _api_versions(cluster: ClusterInfo, address: Address) -> Fields:
    """Only the later version lists the features. A broker that does not have it still lists its APIs in the earlier one."""
    for version in (4, 0):
        connection = Connection(address, cluster.security, Guard(cluster.prefix, False), cluster.timeout)
        response = connection.ask("api_versions", version, SOFTWARE)
        connection.close()
        if isinstance(response, dict) and response["error_code"] == 0 and response["api_keys"]:
            return response
        if response == NONE_YET:
            break
    raise Unanswered(f"{address_text(address)} does not respond as a Kafka broker")


def is_alive(cluster: ClusterInfo, briefly: bool = False) -> bool:
    """Whether every broker responds on a new connection."""
    cluster = dataclasses.replace(cluster, timeout=min(cluster.timeout, REVIVAL_SECONDS)) if briefly else cluster
    try:
        for node in cluster.brokers:
            _api_versions(cluster, cluster.address(node))
    except Unanswered:
        return False
    return True


def _bootstrap(cluster: ClusterInfo, address: Address) -> None:
    listed = _api_versions(cluster, address)
    ranges = {each["api_key"]: range(each["min_version"], each["max_version"] + 1) for each in listed["api_keys"]}
    cluster.versions = {api: ranges[key] for api, key in API_KEYS.items() if key in ranges}
    finalized = {feature["name"]: feature["max_version_level"] for feature in listed.get("finalized_features") or []}
    cluster.features = {feature["name"]: finalized.get(feature["name"], 0) for feature in listed.get("supported_features") or []}
    cluster.brokers = {-1: {"host": address[0], "port": address[1]}}
    client = Client(cluster, Guard(cluster.prefix, False), -1)
    try:
        metadata = client.ask_until("the list of brokers", lambda response: response["brokers"], "metadata", {"topics": []})
        cluster.brokers = {broker["node_id"]: broker for broker in sorted(metadata["brokers"], key=lambda broker: broker["node_id"])}
        cluster.controller = metadata["controller_id"] if metadata.get("controller_id") in cluster.brokers else min(cluster.brokers)
        client.close()
        for node in cluster.brokers:
            _check_listener(client, node, metadata.get("cluster_id"))
    finally:
        client.close()


def _check_listener(client: Client, node: int, cluster_id: str | None) -> None:
    """A container with a mapped port often advertises an address that is valid only inside it, and may belong to another cluster outside."""
    advertises = f"broker {node} advertises {address_text(client.cluster.address(node))}"
    remedy = "set its advertised.listeners to an address at which this machine reaches it"
    try:
        found = client.ask("metadata", {"topics": []}, node).get("cluster_id")
    except Unanswered as reason:
        raise BadListener(f"{advertises}, which does not work ({reason}); {remedy}") from None
    if found != cluster_id:
        raise BadListener(f"{advertises}, where another cluster responds; {remedy}")


def _failure_at(cluster: ClusterInfo, address: Address) -> str:
    """Bootstraps from the address. Returns the cause if that fails."""
    try:
        _bootstrap(cluster, address)
    except (BadListener, Unreachable) as reason:
        return str(reason)
    except Unanswered as reason:
        return security_mismatch(address, cluster.security, Guard(cluster.prefix, False), min(cluster.timeout, DIAGNOSIS_SECONDS)) or str(reason)
    return ""


def _may_delete(client: Client, topic: str) -> bool:
    """Kafka reports a missing topic before it checks the Delete right, but lists the user's rights for it."""
    if 8 not in client.cluster.versions.get("metadata", ()):
        return True
    described = client.ask("metadata", {"topics": [{"name": topic}], "allow_auto_topic_creation": False, "include_topic_authorized_operations": True})
    rights = [each["topic_authorized_operations"] for each in described["topics"]]
    return all(bits <= 0 or bits & DELETE_RIGHT for bits in rights)  # a broker that does not list them sends no positive number


def _probe(client: Client, api: str, body: Fields, node: int | None = None) -> Fields | None:
    """None if the broker lacks the API or fails at it. The runner then does without it, so the fault costs only the scenarios that send it."""
    try:
        return client.ask(api, body, node) if client.supports(api) else None
    except Unanswered as reason:
        if not is_alive(client.cluster):
            raise
        client.cluster.unanswered[api] = str(reason)
        return None


def _probe_own_requests(client: Client, name: str) -> None:
    """Tries the requests with which the runner waits for changes and finds leftovers. None of them changes anything."""
    group = {"resource_type": GROUP, "resource_name": name}
    probes: dict[str, Fields] = {
        "describe_configs": {"resources": [{**group, "configuration_keys": None}]},
        "incremental_alter_configs": {"resources": [{**group, "configs": [{"name": MARKER_KEY, "config_operation": DELETE}]}], "validate_only": True},
        "describe_groups": {"groups": [name]}, "describe_transactions": {"transactional_ids": [name]}, "list_groups": {},
        "list_transactions": {"state_filters": OPEN_STATES}, "list_config_resources": {"resource_types": [GROUP]}, **LISTINGS}
    for api, body in probes.items():
        _probe(client, api, body, client.home)


def _learn_topic_defaults(client: Client, name: str) -> None:
    """A broker that does not show its settings to the user may still report those of a topic that it validates."""
    cluster = client.cluster
    cluster.topic_defaults = {key: cluster.facts[broker_key] for key, broker_key in BROKER_KEYS.items() if broker_key in cluster.facts}
    if "max.message.bytes" in cluster.topic_defaults or CONFIGS_VERSION not in cluster.versions.get("create_topics", ()):
        return
    if cluster.facts["deleting topics"] == "allowed":  # a broker that ignores validate_only creates the topic, which the cleanup must remove
        body = {"topics": [{"name": name, "num_partitions": 1, "replication_factor": -1}], "timeout_ms": 30_000, "validate_only": True}
        for topic in (_probe(client, "create_topics", body) or {}).get("topics", []):
            cluster.topic_defaults |= {each["name"]: each["value"] for each in topic.get("configs") or [] if each["name"] in BROKER_KEYS and each["value"]}


def _learn_facts(client: Client) -> None:
    cluster, name = client.cluster, f"{client.cluster.prefix}probe"
    broker = {"resource_type": BROKER, "resource_name": str(client.home), "configuration_keys": None}
    if described := _probe(client, "describe_configs", {"resources": [broker]}):
        cluster.hides_settings = bool(codes_in(described) & NOT_AUTHORIZED)
        cluster.facts = {each["name"]: each["value"] or "" for result in described["results"] for each in result["configs"]}
    cluster.facts["brokers"] = str(len(cluster.brokers))
    cluster.facts["log directories"] = str(len(cluster.facts.get("log.dirs", "").split(",")))
    cluster.facts["login"] = "yes" if cluster.security.mechanism or cluster.security.tls else "no"
    _probe_own_requests(client, name)
    # Deleting something that does not exist shows whether the run could remove what it creates. Early versions of DescribeLogDirs hide a refusal.
    probes: list[tuple[str, str, Fields]] = [
        ("deleting topics", "delete_topics", {"topic_names": [name], "topics": [{"name": name}], "timeout_ms": 30_000}),
        ("deleting groups", "delete_groups", {"groups_names": [name]}), ("describing directories", "describe_log_dirs", {"topics": []})]
    for fact, api, body in probes:
        response = _probe(client, api, body)
        if response is None and api in DELETIONS:
            cluster.facts[fact] = "no response" if api in cluster.unanswered else "not supported"
        else:
            cluster.facts[fact] = min(map(name_of, codes_in(response) & (NOT_AUTHORIZED | REFUSED_BY_SETTING)), default="allowed")
    if cluster.facts["deleting topics"] == "allowed" and not _may_delete(client, name):
        cluster.facts["deleting topics"] = "TOPIC_AUTHORIZATION_FAILED"
    others = [topic for topic in client.ask("metadata", {"topics": None})["topics"] if not topic.get("is_internal")]
    cluster.facts["other topics"] = str(len(others))
    _learn_topic_defaults(client, name)


def discover(addresses: list[Address], security: Security, timeout: float, is_disposable: bool = False, is_temporary: bool = False,
             user_prefix: str = "") -> ClusterInfo:
    """Uses the first address at which a broker responds. Raises Unanswered."""
    cluster = ClusterInfo(security, timeout, new_prefix(user_prefix), is_disposable or is_temporary, is_temporary)
    failures = list(itertools.takewhile(bool, (_failure_at(cluster, address) for address in addresses)))
    if len(failures) == len(addresses):
        raise Unanswered("\n".join(dict.fromkeys(failures)))
    client = Client(cluster, Guard(cluster.prefix, False), min(cluster.brokers))
    try:
        _learn_facts(client)
    finally:
        client.close()
    return cluster
