"""Configuration: every key of every kind of resource, and what may be changed how."""

from braid_compat.client.guard import BROKER, GROUP, LOGGER, METRICS, TOPIC
from braid_compat.strict.steps import call, every_version, made, versions

SET, DELETE, APPEND, SUBTRACT = range(4)
KINDS = {"of a topic": (TOPIC, "t"), "of a broker": (BROKER, "1"), "of all brokers": (BROKER, ""), "of a group": (GROUP, "g"), "of client metrics": (METRICS, "m")}


def described(kind, name, *keys, **more):
    resource = {"resource_type": kind, "resource_name": name, "configuration_keys": list(keys) or None}
    return {"resources": [resource], "include_synonyms": True, "include_documentation": True, **more}


def changed(kind, name, *changes, **more):
    """By (key, operation, value)."""
    configs = [{"name": key, "config_operation": operation, "value": value} for key, operation, value in changes]
    return {"resources": [{"resource_type": kind, "resource_name": name, "configs": configs}], **more}


def replaced(kind, name, **values):
    """Keys have `_` for `.`."""
    configs = [{"name": key.replace("_", "."), "value": value} for key, value in values.items()]
    return {"resources": [{"resource_type": kind, "resource_name": name, "configs": configs}]}


CHANGES = {  # of a topic
    "set": [("retention.ms", SET, "1000")],
    "set with spaces": [("retention.ms", SET, " 1000 ")],
    "set a bad value": [("retention.ms", SET, "soon")],
    "set null": [("retention.ms", SET, None)],
    "set empty": [("retention.ms", SET, "")],
    "set too low": [("retention.ms", SET, "-2")],
    "set one bad of two": [("retention.ms", SET, "2000"), ("segment.bytes", SET, "1")],
    "set what is unknown": [("no.such.key", SET, "1")],
    "set without a key": [("", SET, "1")],
    "set twice": [("retention.ms", SET, "1"), ("retention.ms", SET, "2")],
    "append": [("cleanup.policy", APPEND, "compact")],
    "append again": [("cleanup.policy", APPEND, "compact")],
    "append a bad one": [("cleanup.policy", APPEND, "shred")],
    "append null": [("cleanup.policy", APPEND, None)],
    "subtract": [("cleanup.policy", SUBTRACT, "delete")],
    "subtract what is not there": [("cleanup.policy", SUBTRACT, "delete")],
    "subtract all": [("cleanup.policy", SUBTRACT, "compact")],
    "append two": [("cleanup.policy", APPEND, "delete,compact")],
    "append an empty value": [("cleanup.policy", APPEND, "")],
    "append to a number": [("retention.ms", APPEND, "1")],
    "subtract from a number": [("retention.ms", SUBTRACT, "1")],
    "delete": [("cleanup.policy", DELETE, None)],
    "append the default": [("cleanup.policy", APPEND, "delete")],
    "delete the appended default": [("cleanup.policy", DELETE, None)],
    "subtract nothing from the default": [("cleanup.policy", SUBTRACT, "compact")],
    "delete with a value": [("retention.ms", DELETE, "5")],
    "delete what is not set": [("segment.bytes", DELETE, None)],
    "delete what is unknown": [("no.such.key", DELETE, None)],
    "an unknown operation": [("retention.ms", 4, "1")],
    "nothing": [],
    "remote storage": [("remote.storage.enable", SET, "true")],
    "a boolean": [("preallocate", SET, "TRUE")],
    "a bad boolean": [("preallocate", SET, "yes")],
    "a codec": [("compression.type", SET, "zstd")],
    "a bad codec": [("compression.type", SET, "zip")],
    "a ratio": [("min.cleanable.dirty.ratio", SET, "0.25")],
    "a bad ratio": [("min.cleanable.dirty.ratio", SET, "1.5")],
    "throttled replicas": [("leader.replication.throttled.replicas", SET, "0:1,1:1")],
    "append no replica": [("leader.replication.throttled.replicas", APPEND, "")],
    "append no replica to none": [("follower.replication.throttled.replicas", APPEND, "")],
    "bad throttled replicas": [("leader.replication.throttled.replicas", SET, "zero")],
}
ELSEWHERE = [  # kind, name, change
    (TOPIC, "missing", ("retention.ms", SET, "1")),
    (TOPIC, "", ("retention.ms", SET, "1")),
    (TOPIC, "a b", ("retention.ms", SET, "1")),
    (BROKER, "2", ("background.threads", SET, "11")),
    (BROKER, "x", ("background.threads", SET, "11")),
    (BROKER, "1", ("background.threads", SET, "11")),
    (BROKER, "1", ("background.threads", SET, "0")),
    (BROKER, "1", ("num.partitions", SET, "3")),
    (BROKER, "1", ("no.such.key", SET, "3")),
    (BROKER, "", ("background.threads", SET, "12")),
    (BROKER, "", ("log.retention.ms", SET, "777777")),
    (BROKER, "1", ("background.threads", DELETE, None)),
    (BROKER, "", ("background.threads", DELETE, None)),
    (BROKER, "", ("log.retention.ms", DELETE, None)),
    *((BROKER, name, (key, operation, value)) for name in ("1", "") for operation, value in ((SET, "1000000"), (DELETE, None))
      for key in ("leader.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second")),
    (GROUP, "g", ("consumer.session.timeout.ms", SET, "50000")),
    (GROUP, "g", ("consumer.session.timeout.ms", SET, "1")),
    (GROUP, "g", ("consumer.heartbeat.interval.ms", SET, "6000")),
    (GROUP, "g", ("no.such.key", SET, "1")),
    (GROUP, "", ("consumer.session.timeout.ms", SET, "50000")),
    (METRICS, "m", ("interval.ms", SET, "1000")),
    (METRICS, "m", ("interval.ms", SET, "1")),
    (METRICS, "m", ("match", SET, "client_id=c.*")),
    (METRICS, "m", ("match", SET, "nonsense")),
    (METRICS, "m", ("metrics", APPEND, "org.apache")),
    (METRICS, "", ("interval.ms", SET, "1000")),
    (3, "t", ("x", SET, "1")),
    (0, "", ("x", SET, "1")),
]
REMOVED = [changed(GROUP, "g", ("consumer.session.timeout.ms", DELETE, None), ("consumer.heartbeat.interval.ms", DELETE, None)),
           changed(METRICS, "m", ("interval.ms", DELETE, None), ("match", DELETE, None), ("metrics", DELETE, None)),
           changed(BROKER, "1", ("num.partitions", DELETE, None)), changed(BROKER, "1", ("no.such.key", DELETE, None))]

SCENARIOS = {
    **{f"every key {whose}": [made({"name": "t"}), *every_version("describe_configs", described(*resource)),
                              call("describe_configs", 4, described(*resource, include_synonyms=False, include_documentation=False))]
       for whose, resource in KINDS.items()},
    "keys are asked for": [
        made({"name": "t", "configs": [{"name": "retention.ms", "value": "5"}]}),
        *every_version("describe_configs", described(TOPIC, "t", "retention.ms", "no.such.key", "retention.ms", ""), described(TOPIC, "missing"), described(TOPIC, ""),
                       described(TOPIC, "a b"), described(BROKER, "2"), described(BROKER, "x"), described(BROKER, "1", "background.threads"),
                       described(GROUP, ""), described(METRICS, ""), described(3, "t"), described(LOGGER, "2"), described(LOGGER, ""), {"resources": []},
                       {"resources": [{"resource_type": TOPIC, "resource_name": "t", "configuration_keys": []}]}),
    ],
    "a topic's configuration is changed": [
        made({"name": "t"}),
        *(each for change in CHANGES.values() for each in (
            call("incremental_alter_configs", 0, changed(TOPIC, "t", *change, validate_only=True)),
            call("incremental_alter_configs", 1, changed(TOPIC, "t", *change)),
            call("describe_configs", 4, described(TOPIC, "t", "retention.ms", "cleanup.policy", "segment.bytes", "compression.type", "preallocate")))),
        call("describe_configs", 4, described(TOPIC, "t")),
    ],
    "a value has spaces around it": [made({"name": "t", "configs": [{"name": "retention.ms", "value": " 1000 "}]}), call("describe_configs", 4, described(TOPIC, "t"))],
    "a list names something twice": [made({"name": "t"}), call("incremental_alter_configs", 1, changed(TOPIC, "t", ("cleanup.policy", SET, "delete,delete")))],
    "other configuration is changed": [
        *(each for kind, name, change in ELSEWHERE for each in (
            call("incremental_alter_configs", 1, changed(kind, name, change)),
            call("describe_configs", 4, described(kind, name, change[0])))),
        *(call("list_config_resources", 1, resource_types=kinds) for kinds in ([], [GROUP], [METRICS], [TOPIC], [BROKER], [LOGGER], [3], [METRICS, GROUP, GROUP])),
        call("list_config_resources", 0),
        *(call("incremental_alter_configs", 1, each) for each in REMOVED),
        call("list_config_resources", 1),
    ],
    "configuration is replaced": [
        made({"name": "t", "configs": [{"name": "retention.ms", "value": "5"}]}),
        *(each for version in versions("alter_configs") for body in (
            replaced(TOPIC, "t", segment_bytes="2000000"), replaced(TOPIC, "t", retention_ms="soon"), replaced(TOPIC, "t", no_such="1"), replaced(TOPIC, "missing"),
            replaced(TOPIC, "t", retention_ms=None), replaced(TOPIC, "t"), replaced(GROUP, "g"), replaced(METRICS, "m"), replaced(BROKER, "2"), replaced(3, "t"))
          for each in (call("alter_configs", version, {**body, "validate_only": True}), call("alter_configs", version, body),
                       call("describe_configs", 4, described(TOPIC, "t", "retention.ms", "segment.bytes")))),
    ],
}
