"""What operators ask of a cluster of one broker: directories, leaders, replicas, the quorum, features, and its configuration while it runs."""

from braid_compat.client.guard import BROKER
from braid_compat.strict.scenarios.of_configs import APPEND, DELETE, SET, SUBTRACT, changed, described
from braid_compat.strict.scenarios.of_records import written
from braid_compat.strict.steps import Step, call, every_version, made, records, until

TOPICS = made({"name": "t", "num_partitions": 2}, {"name": "u"})
PARTITIONS = {"those there are": [("t", [0, 1])], "some there are not": [("t", [0, 2, -1]), ("missing", [0])], "none": [], "one twice": [("t", [1, 1])], "of no name": [("", [0])]}


def directories(*topics):
    return {"topics": [{"topic": name, "partitions": partitions} for name, partitions in topics]}


def moved(path, *topics):
    return {"dirs": [{"path": path, "topics": [{"name": name, "partitions": partitions} for name, partitions in topics]}]}


def elected(kind, *topics):
    return {"election_type": kind, "topic_partitions": [{"topic": name, "partitions": partitions} for name, partitions in topics], "timeout_ms": 60_000}


def reassigned(*replicas, topic="t", partition=0, **more):
    return {"topics": [{"name": topic, "partitions": [{"partition_index": partition, "replicas": each} for each in replicas]}], "timeout_ms": 60_000, **more}


def quorum(*partitions):
    return {"topics": [{"topic_name": name, "partitions": [{"partition_index": index}]} for name, index in partitions]}


def levels(*updates, **more):
    return {"feature_updates": [dict(zip(("feature", "max_version_level", "upgrade_type", "allow_downgrade"), each)) for each in updates], "timeout_ms": 60_000, **more}


# Values of a broker's keys, good and bad.
ALTERED = {
    "background.threads": ("11", "0", "x", "-1", ""),
    "log.retention.ms": ("100000", "-1", "-2"),
    "log.cleanup.policy": ("compact", "compact,delete", "shred", ""),
    "log.segment.bytes": ("2000000", "1"),
    "log.retention.bytes": ("1000", "-1"),
    "compression.type": ("zstd", "zip"),
    "message.max.bytes": ("2000000", "-1"),
    "max.connections": ("1000", "-1"),
    "max.connections.per.ip": ("900",),
    "max.connections.per.ip.overrides": ("127.0.0.2:7", "nonsense"),
    "num.network.threads": ("4",),
    "num.replica.fetchers": ("2",),
    "unclean.leader.election.enable": ("true", "maybe"),
    "log.message.timestamp.type": ("LogAppendTime", "Now"),
    "num.partitions": ("3",),
    "broker.id": ("5",),
    "log.dirs": ("/nowhere",),
    "auto.create.topics.enable": ("false",),
    "producer.id.expiration.ms": ("86400001", "0"),
    "transaction.partition.verification.enable": ("false",),
    "group.coordinator.append.linger.ms": ("4",),
    "remote.log.manager.copy.max.bytes.per.second": ("100",),
}
THREADS = {"num.io.threads": ("1000",), "log.cleaner.threads": ("0",)}
UNKNOWN = {"no.such.key": ("1",), "": ("1",), "listener.name.plaintext.ssl.keystore.location": ("/nowhere",)}
PLUG_INS = {"metric.reporters": ("", "no.such.Class"), "ssl.keystore.location": ("/nowhere",)}


def altered(keys):
    """Each value set, first only to try, and seen; then deleted. For this broker, and for all."""
    return [step for key, values in keys.items() for name in ("1", "") for step in (
        *(call("incremental_alter_configs", 1, changed(BROKER, name, (key, SET, value), validate_only=trying)) for value in values for trying in (True, False)),
        *(call("describe_configs", 4, described(BROKER, each, key)) for each in (name, "1")),
        call("incremental_alter_configs", 1, changed(BROKER, name, (key, DELETE, None))),
        call("describe_configs", 4, described(BROKER, "1", key)))]


SOFTWARE = {"client_software_name": "side", "client_software_version": "1"}


def finalized(feature: str, is_on: bool) -> Step:
    """Waits until the broker lists the feature as finalized, or no longer does."""
    return until(lambda response: (feature in response["finalized_features"]) == is_on, call("api_versions", 4, SOFTWARE))


SCENARIOS = {
    "directories are described": [
        TOPICS,
        *every_version("describe_log_dirs", {"topics": None}, *(directories(*topics) for topics in PARTITIONS.values())),
        written(records()),
        written(records(3), records(100)),
        *every_version("describe_log_dirs", directories(("t", [0, 1]), ("u", [0]))),
    ],
    "replicas move between directories": [
        TOPICS,
        call("describe_log_dirs", 5, directories()),
        *every_version("alter_replica_log_dirs", *(moved(path, *topics) for path in ("log_dir#1", "/nowhere", "", "relative") for topics in PARTITIONS.values()), {"dirs": []}),
        call("describe_log_dirs", 5, directories(("t", [0, 1]))),
    ],
    "leaders are elected": [
        TOPICS,
        *every_version("elect_leaders", *(elected(kind, *topics) for kind in (0, 1) for topics in PARTITIONS.values()), {"topic_partitions": None, "timeout_ms": 60_000}),
        *(call("elect_leaders", version, elected(kind, ("t", [0]))) for version in (1, 2) for kind in (2, -1)),
        *(call("elect_leaders", version, {"topic_partitions": None, "election_type": kind, "timeout_ms": 60_000}) for version in (1, 2) for kind in (0, 1, 2)),
    ],
    "partitions are reassigned": [
        TOPICS,
        *every_version("alter_partition_reassignments", *(reassigned(replicas) for replicas in ([1], [], [2], [1, 2], [1, 1], [-1], None)), reassigned([1], topic="missing"),
                       reassigned([1], partition=7), reassigned([1], partition=-1), reassigned(None, partition=7), reassigned([1], topic=""), reassigned([1], [1]), reassigned(),
                       {"topics": [], "timeout_ms": 60_000}, reassigned([1, 2], allow_replication_factor_change=False), reassigned([1], allow_replication_factor_change=False)),
        *(call("list_partition_reassignments", 0, topics=topics, timeout_ms=60_000) for topics in (
            None, [], [{"name": "t", "partition_indexes": [0, 7]}], [{"name": "missing", "partition_indexes": [0]}], [{"name": "t", "partition_indexes": []}])),
        call("metadata", 12, topics=[{"name": "t"}]),
    ],
    "the quorum is described": every_version("describe_quorum", *(quorum(each) for each in (("__cluster_metadata", 0), ("__cluster_metadata", 1), ("t", 0)))),
    "the quorum is described among others": every_version("describe_quorum", {"topics": []}, quorum(("__cluster_metadata", 0), ("__cluster_metadata", 1)),
                                                          quorum(("__cluster_metadata", 0), ("t", 0))),
    "features are updated": [
        *every_version("update_features", *(levels((feature, level, kind, allowed), validate_only=True) for feature, level in (
            ("metadata.version", 33), ("metadata.version", 32), ("metadata.version", 34), ("metadata.version", 6), ("metadata.version", 0), ("metadata.version", -1),
            ("no.such.feature", 1), ("no.such.feature", 0), ("", 1)) for kind, allowed in ((1, False), (2, True), (3, True), (0, False), (4, False))),
            levels(), levels(("metadata.version", 33), ("no.such.feature", 1))),
        call("update_features", 2, levels(("metadata.version", 33))),
        call("update_features", 2, levels(("metadata.version", 32, 3))),
    ],
    "features are lowered and raised": [
        *every_version("update_features", *(levels((feature, level, kind, allowed)) for feature, highest in (("group.version", 1), ("transaction.version", 2))
                                            for level, kind, allowed in ((0, 1, False), (-1, 2, True), (0, 2, True), (0, 3, True), (highest, 2, True),
                                                                         (highest + 1, 1, False), (1, 1, False), (highest, 1, False)))),
        call("update_features", 2, levels(("group.version", 0, 2), ("transaction.version", 3))),
        call("update_features", 2, levels(("group.version", 0, 2), validate_only=True)),
        TOPICS, call("api_versions", 4, SOFTWARE),  # after creating topics, the comparison waits until Kafka has applied all changes
        call("update_features", 2, levels(("group.version", 0, 2), ("transaction.version", 1, 3))), finalized("group.version", False),
        call("consumer_group_heartbeat", 1, group_id="g", member_id="m", member_epoch=1), call("consumer_group_describe", 1, group_ids=["g"]),
        call("update_features", 2, levels(("group.version", 1), ("transaction.version", 2))), finalized("group.version", True),
    ],
    "delegation tokens without a login": [
        *every_version("create_delegation_token", {}, {"renewers": [{"principal_type": "Group", "principal_name": "g"}], "max_lifetime_ms": 5}),
        call("create_delegation_token", 3, owner_principal_type="User", owner_principal_name="ann"),
        call("create_delegation_token", 3, owner_principal_type=None, owner_principal_name=None),
        *every_version("renew_delegation_token", {}), *every_version("expire_delegation_token", {}),
        *every_version("describe_delegation_token", {"owners": None}, {"owners": []}),
    ],
    "a broker is altered while it runs": altered(ALTERED),
    "a broker gets other threads": altered(THREADS),
    "a broker is altered in what it doesn't know": altered(UNKNOWN),
    "a broker gets plug-ins": altered(PLUG_INS),
    "lists of a broker grow and shrink": [
        step for name in ("1", "") for key, operation, value in (
            ("log.cleanup.policy", APPEND, "compact"), ("log.cleanup.policy", APPEND, "compact"), ("log.cleanup.policy", SUBTRACT, "delete"), ("log.cleanup.policy", SUBTRACT, "x"),
            ("background.threads", APPEND, "1"), ("num.partitions", APPEND, "1"), ("log.cleanup.policy", DELETE, None),
            ("log.cleanup.policy", APPEND, "delete"), ("log.cleanup.policy", DELETE, None), ("log.cleanup.policy", SUBTRACT, "x"), ("log.cleanup.policy", DELETE, None))
        for step in (call("incremental_alter_configs", 1, changed(BROKER, name, (key, operation, value))), call("describe_configs", 4, described(BROKER, name, key)))
    ],
}
