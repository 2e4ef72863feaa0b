"""Deviations from Kafka that no client library minds. The suite must pass a broker that has them."""

import random

from braid_compat.client.guard import BROKER
from braid_compat.protocol.compression import CODECS
from braid_compat.protocol.errors import CODES
from braid_compat.protocol.records import CODEC_BITS, HEADER
from braid_compat.protocol.schemas import API_KEYS
from faults.edits import acknowledge, answer_produce, edit, edit_batches, having, put
from proxied_call import Call

NODES = (1, 2, 3)  # the first is the real one
RECOMPRESSED_BYTES_MAX = 20_000
UNORDERED = ("topics", "responses", "partitions", "partition_responses", "members", "groups", "configs", "api_keys", "topic_partitions", "acls")
# The newest versions of Kafka 2.4, which has no topic ids and few flexible versions.
OLD_VERSIONS = {"produce": 8, "fetch": 11, "list_offsets": 5, "metadata": 9, "offset_commit": 8, "offset_fetch": 6, "find_coordinator": 3, "join_group": 6,
                "heartbeat": 4, "leave_group": 4, "sync_group": 4, "describe_groups": 5, "list_groups": 3, "sasl_handshake": 1, "api_versions": 3,
                "create_topics": 5, "delete_topics": 4, "delete_records": 1, "init_producer_id": 2, "offset_for_leader_epoch": 3, "add_partitions_to_txn": 1,
                "add_offsets_to_txn": 1, "end_txn": 1, "txn_offset_commit": 2, "describe_acls": 1, "create_acls": 1, "delete_acls": 1, "describe_configs": 2,
                "alter_configs": 1, "describe_log_dirs": 1, "create_partitions": 1, "delete_groups": 2, "incremental_alter_configs": 1, "offset_delete": 0}
TRANSACTION_APIS = ("add_partitions_to_txn", "add_offsets_to_txn", "end_txn", "txn_offset_commit", "write_txn_markers", "describe_transactions",
                    "list_transactions")


def reorders_lists(call: Call) -> None:
    for field in UNORDERED:
        edit(call.response, field, lambda elements: elements[::-1] if isinstance(elements, list) else elements)


def sends_no_error_messages(call: Call) -> None:
    put(call.response, "error_message", None)


def reports_throttle_times(call: Call) -> None:
    put(call.response, "throttle_time_ms", 1)


def declines_fetch_sessions(call: Call) -> None:
    if call.api == "fetch" and call.request.get("session_epoch") == 0:
        call.request["session_epoch"] = -1


def recompresses_batches(call: Call) -> None:
    """Decoding the large ones would take the proxy too long."""
    for partition in having(call.request, "records") if call.api == "produce" else ():
        if len(partition["records"]) < RECOMPRESSED_BYTES_MAX and HEADER.unpack_from(partition["records"])[5] & CODEC_BITS not in (0, CODECS["gzip"]):
            edit_batches(partition, lambda batch: {"attributes": batch.attributes & ~CODEC_BITS | CODECS["gzip"]})


def moves_leaders_now_and_then(call: Call) -> None:
    if call.api == "produce" and call.number % 7 == 0 and call.request["acks"]:
        answer_produce(call, error_code=CODES["NOT_LEADER_OR_FOLLOWER"], base_offset=-1)
    elif call.api in ("fetch", "list_offsets") and call.number % 7 == 0 and not call.request.get("session_id"):
        for field, value in (("error_code", CODES["NOT_LEADER_OR_FOLLOWER"]), ("records", b""), ("high_watermark", -1), ("offset", -1)):
            for topic in call.response.get("responses") or call.response.get("topics", []):
                put(topic, field, value)


def loads_coordinators_now_and_then(call: Call) -> None:
    loading = CODES["COORDINATOR_LOAD_IN_PROGRESS"]
    if call.api in ("join_group", "init_producer_id", "end_txn", "add_offsets_to_txn", "consumer_group_heartbeat") and call.number % 7 == 0:
        call.response = {"error_code": loading}
    elif call.api == "offset_commit" and call.number % 7 == 0:
        acknowledge(call)
        edit(call.response, "partitions", lambda partitions: [{**each, "error_code": loading} for each in partitions])


def offers_old_versions(call: Call) -> None:
    if call.api == "api_versions":
        newest = {API_KEYS[api]: version for api, version in OLD_VERSIONS.items()}
        call.response = {"api_keys": [{**each, "max_version": newest[each["api_key"]]} for each in call.response["api_keys"] if each["api_key"] in newest]}
        if call.version > OLD_VERSIONS[call.api]:
            call.version, call.response["error_code"] = 0, CODES["UNSUPPORTED_VERSION"]
    elif call.version > OLD_VERSIONS.get(call.api, -1):
        raise ConnectionError


def lacks_transactions(call: Call) -> None:
    if call.api == "api_versions":
        call.response["api_keys"] = [each for each in call.response["api_keys"] if each["api_key"] not in map(API_KEYS.get, TRANSACTION_APIS)]
    elif call.api in TRANSACTION_APIS:
        raise ConnectionError


def has_no_local_state(call: Call) -> None:
    """Three nodes share the broker's address. Each lists every group, and each response names other leaders and coordinators."""
    if call.api in ("create_topics", "streams_group_heartbeat"):
        edit(call.request, "replication_factor", lambda count: min(count, 1))
    elif call.api == "api_versions":
        edit(call.request, "node_id", lambda node: min(node, NODES[0]))
    elif call.api == "alter_partition_reassignments":
        put(call.request, "replicas", [NODES[0]])
    elif call.api == "find_coordinator":
        put(call.response, "node_id", random.choice(NODES))
    elif call.api == "describe_configs" and (asked := call.request["resources"][0])["resource_type"] == BROKER:
        name, asked["resource_name"] = asked["resource_name"], str(NODES[0])
        for each in having(call.response, "value"):
            each["value"] = name if each["name"] in ("node.id", "broker.id") else each["value"]
    elif call.api in ("metadata", "describe_cluster", "describe_topic_partitions"):
        field = "node_id" if call.api == "metadata" else "broker_id"
        edit(call.response, "brokers", lambda brokers: [{**each, field: node} for each in brokers for node in NODES])
        for each in (each for each in having(call.response, "leader_id") if each["leader_id"] >= 0):
            each.update(leader_id=(node := random.choice(NODES)), replica_nodes=[node], isr_nodes=[node])


def hides_its_settings(call: Call) -> None:
    for result in call.response["results"] if call.api == "describe_configs" else ():
        result["configs"] = [each for each in result["configs"] if result["resource_type"] != BROKER or each["name"] == "node.id"]


def changes_nothing(call: Call) -> None:
    pass


def differs_in_form(call: Call) -> None:
    """These share one run, because they cannot hide each other."""
    for change in (declines_fetch_sessions, recompresses_batches, reorders_lists, sends_no_error_messages, reports_throttle_times):
        change(call)


def has_transient_errors(call: Call) -> None:
    moves_leaders_now_and_then(call)
    loads_coordinators_now_and_then(call)


# Each with the features that must then be "not supported".
DEVIATIONS = {changes_nothing: (), differs_in_form: (), has_transient_errors: (), lacks_transactions: ("transactions",),
              offers_old_versions: ("KIP-848 groups", "share groups", "streams groups", "quotas", "SCRAM users"),
              has_no_local_state: (), hides_its_settings: ()}
SETTINGS = {hides_its_settings: {"message.max.bytes": 262_144}}  # of the broker behind the proxy
