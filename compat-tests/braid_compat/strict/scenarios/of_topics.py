"""Topics: how they are made, told of, grown and deleted; and what a broker tells of itself."""

from braid_compat.client.guard import UNPREFIXED
from braid_compat.strict.steps import call, every_version, made, until, versions

NAMED = ("t", "unknown", "", ".", "..", "a b", "a/b", "ä", "x" * 249, "x" * 250, "t")
OPERATIONS = {"include_cluster_authorized_operations": True, "include_topic_authorized_operations": True}


def asked(*names, **more):
    return {"topics": [{"name": name} for name in names], "allow_auto_topic_creation": False, **more}


def new(name, **fields):
    return {"name": name, "num_partitions": 1, "replication_factor": 1, **fields}


def assigned(*replicas):
    """Partitions by hand."""
    return {"num_partitions": -1, "replication_factor": -1, "assignments": [{"partition_index": i, "broker_ids": ids} for i, ids in enumerate(replicas)]}


BAD_TOPICS = [
    new("zero", num_partitions=0),
    new("negative", num_partitions=-2),
    new("defaults", num_partitions=-1, replication_factor=-1),
    new("two_replicas", replication_factor=2),
    new("no_replicas", replication_factor=0),
    new("replicas_minus_2", replication_factor=-2),
    new(""),
    new("."),
    new(".."),
    new("a b"),
    new("x" * 250),
    new("x" * 249),
    new("by_hand", **assigned([1], [1])),
    new("by_hand_unknown", **assigned([7])),
    new("by_hand_twice", **assigned([1, 1])),
    new("by_hand_none", **assigned([])),
    new("by_hand_and_count", **{**assigned([1]), "num_partitions": 1}),
    new("by_hand_and_factor", **{**assigned([1]), "replication_factor": 1}),
    new("by_hand_gap", num_partitions=-1, replication_factor=-1, assignments=[{"partition_index": 1, "broker_ids": [1]}]),
    new("by_hand_same", num_partitions=-1, replication_factor=-1, assignments=[{"partition_index": 0, "broker_ids": [1]}] * 2),
    new("configured", configs=[{"name": "retention.ms", "value": "1000"}, {"name": "cleanup.policy", "value": "compact,delete"}]),
    new("config_unknown", configs=[{"name": "no.such.key", "value": "1"}]),
    new("config_bad", configs=[{"name": "retention.ms", "value": "soon"}]),
    new("config_null", configs=[{"name": "retention.ms", "value": None}]),
    new("config_low", configs=[{"name": "segment.bytes", "value": "1"}]),
    new("config_twice", configs=[{"name": "retention.ms", "value": "1"}, {"name": "retention.ms", "value": "2"}]),
    new("config_remote", configs=[{"name": "remote.storage.enable", "value": "true"}]),
    new("t"),
    new("twice"),
    new("twice"),
    new("dot.ted"),
    new("dot_ted"),
]

NAMED_TOPICS = [topic for topic in BAD_TOPICS if topic["name"] not in UNPREFIXED]  # a request with the others is not sent to a cluster that is in use

GROWN = [
    {"name": "t", "count": 2},
    {"name": "t", "count": 1},
    {"name": "t", "count": 0},
    {"name": "t", "count": -1},
    {"name": "missing", "count": 3},
    {"name": "", "count": 3},
    {"name": "t", "count": 4, "assignments": [{"broker_ids": [1]}]},
    {"name": "t", "count": 4, "assignments": [{"broker_ids": [1]}, {"broker_ids": [7]}]},
    {"name": "t", "count": 4, "assignments": [{"broker_ids": [1]}, {"broker_ids": []}]},
    {"name": "t", "count": 4, "assignments": [{"broker_ids": [1]}, {"broker_ids": [1, 1]}]},
    {"name": "t", "count": 4, "assignments": []},
    {"name": "t", "count": 3},
    {"name": "u", "count": 3, "assignments": [{"broker_ids": [1]}, {"broker_ids": [1]}]},
]
GROWN = [{"assignments": None, **topic} for topic in GROWN]
TOO_MANY = {"name": "u", "count": 11_000, "assignments": None}


def pages(*selections):
    """Without names and without a cursor, a short page would end among the internal topics, which depend on earlier scenarios."""
    return [
        made({"name": "b", "num_partitions": 3}, {"name": "a", "num_partitions": 2}, {"name": "c"}),
        *(call("describe_topic_partitions", 0, topics=[{"name": name} for name in names], response_partition_limit=limit, cursor=cursor)
          for names in selections
          for limit in (2000, 3, 1, 0, -1)
          for cursor in (None, {"topic_name": "a", "partition_index": 1}, {"topic_name": "b", "partition_index": 0}, {"topic_name": "aa", "partition_index": 0},
                         {"topic_name": "b", "partition_index": 9}, {"topic_name": "z", "partition_index": 0}, {"topic_name": "b", "partition_index": -1})
          if names or cursor or limit == 2000),
    ]


SCENARIOS = {
    "what is served is told": [
        *every_version("api_versions", {"client_software_name": "side", "client_software_version": "1"}),
        *every_version("api_versions", *({"client_software_name": name, "client_software_version": version}
                                         for name, version in (("", "1"), ("side", ""), ("-side", "1"), ("side", "1 0"), ("s.i-de", "1.0-x")))),
        *(call("api_versions", 5, client_software_name="side", client_software_version="1", cluster_id=cluster, node_id=node)
          for cluster in (None, "cluster_id#1", "another") for node in (-1, 1, 2)),
        call("api_versions", 6, b""),
        call("api_versions", 99, b"\1\2\3"),
        call("api_versions", -1, b""),
    ],
    "requests that are not served end their connection": [
        call(api, version, b"\0" * 40) for api in ("metadata", "produce", "fetch", "create_topics", "describe_configs")
        for version in (-1, versions(api)[0] - 1, versions(api)[-1] + 1)
    ],
    "bodies that stop early end their connection": [call(api, versions(api)[0], b"\0") for api in ("metadata", "fetch", "create_topics", "list_offsets")],
    "topics are told of": [
        made({"name": "t"}, {"name": "u", "num_partitions": 3}, {"name": "v.w"}),
        call("metadata", 0, topics=[]),
        *every_version("metadata", asked("t", "u", "", ".", "a b", "x" * 250, "t", **OPERATIONS)),
        *every_version("metadata", asked(*NAMED), asked("missing", **OPERATIONS), first=4),
        *(call("metadata", version, topics=names, **OPERATIONS) for version in versions("metadata", 1) for names in (None, [])),
        *(call("metadata", version, topics=[{"topic_id": topic, "name": name}]) for version in versions("metadata", 10)
          for topic, name in (("topic_id#1", None), ("topic_id#9", None), ("topic_id#2", "u"), ("topic_id#2", "t"), ("topic_id#2", "missing"))),
        *(call("metadata", version, topics=[{"name": "t"}, {"name": "missing"}, {"topic_id": "topic_id#9", "name": None}, {"topic_id": "topic_id#2", "name": None}],
               **OPERATIONS) for version in versions("metadata", 10)),
    ],
    "topics are made when they are asked for": [
        until(lambda answer: not any(topic["error_code"] for topic in answer["topics"].values()), call("metadata", version, topics=[{"name": f"t{version}"}]))
        for version in versions("metadata")
    ],
    "topics are made as each version says": [
        *(call("create_topics", version, topics=[new(f"v{version}", configs=[{"name": "retention.ms", "value": "5000"}])], timeout_ms=60_000)
          for version in versions("create_topics")),
        call("metadata", 12, topics=None),
    ],
    "topics that can't be made": [
        made({"name": "t"}),
        *(call("create_topics", version, topics=topics, timeout_ms=60_000, validate_only=True) for version in versions("create_topics")
          for topics in (NAMED_TOPICS, [topic for topic in BAD_TOPICS if topic not in NAMED_TOPICS])),
        *(call("create_topics", 7, topics=[topic], timeout_ms=60_000) for topic in BAD_TOPICS),
        call("metadata", 12, topics=None),
        call("create_topics", 7, topics=[], timeout_ms=60_000),
    ],
    "topics are deleted": [
        made(*({"name": f"t{number}"} for number in range(16))),
        *(call("delete_topics", version, topic_names=names, timeout_ms=60_000) for version in versions("delete_topics", 1, 5)
          for names in ([f"t{version}", "missing", f"t{version}"], [""])),
        call("delete_topics", 6, topics=[{"name": "t6"}, {"name": "missing"}], timeout_ms=60_000),
        call("delete_topics", 6, topics=[{"name": None, "topic_id": "topic_id#8"}, {"name": None, "topic_id": "topic_id#99"}], timeout_ms=60_000),
        call("delete_topics", 6, topics=[{"name": "t8", "topic_id": "topic_id#9"}], timeout_ms=60_000),
        call("delete_topics", 6, topics=[{"name": "t9"}, {"name": "t9"}], timeout_ms=60_000),
        call("delete_topics", 6, topics=[{"name": "t10"}, {"name": None, "topic_id": "topic_id#11"}], timeout_ms=60_000),
        call("delete_topics", 6, topics=[{"name": None}], timeout_ms=60_000),
        call("delete_topics", 6, topics=[{"name": "t12"}, {"name": None, "topic_id": "topic_id#5"}], timeout_ms=60_000),
        call("delete_topics", 6, topics=[{"name": None, "topic_id": "topic_id#6"}] * 2, timeout_ms=60_000),
        call("delete_topics", 6, topics=[{"name": None, "topic_id": "topic_id#5"}, {"name": None, "topic_id": "topic_id#99"}, {"name": "t15"}], timeout_ms=60_000),
        call("delete_topics", 6, topics=[], timeout_ms=60_000),
        call("metadata", 12, topics=None),
        call("metadata", 12, topics=[{"topic_id": "topic_id#7", "name": None}]),
        made({"name": "t6"}),
        call("metadata", 12, topics=[{"name": "t6"}]),
    ],
    "topics grow": [
        made({"name": "t", "num_partitions": 2}, {"name": "u"}),
        *every_version("create_partitions", *({"timeout_ms": 60_000, "validate_only": True, "topics": [grown]} for grown in [*GROWN, TOO_MANY])),
        call("create_partitions", 3, timeout_ms=60_000, topics=[grown for grown in GROWN if grown["name"]]),
        *(call("create_partitions", 3, timeout_ms=60_000, topics=[grown]) for grown in GROWN),
        call("create_partitions", 3, timeout_ms=60_000, topics=[]),
        call("metadata", 12, topics=None),
    ],
    "topics are described page by page": pages(["c", "a", "b"], ["a", "missing", "a", "a b"]),
    "all topics are described page by page": pages([]),
    "a topic without a name is described": [made({"name": "t"}), call("describe_topic_partitions", 0, topics=[{"name": ""}, {"name": "t"}])],
    "the cluster is described": every_version("describe_cluster", *({"include_cluster_authorized_operations": operations, "endpoint_type": kind,
                                                                     "include_fenced_brokers": fenced}
                                                                    for operations in (True, False) for kind in (1, 2, 3) for fenced in (True, False))),
}
