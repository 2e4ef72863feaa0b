"""Requests that nobody would write down: a seed's mix of right, borderline and wrong ones, of every API whose answers don't depend on timing."""

import random

from braid_compat.strict.odd_batches import BAD_CODECS, TRANSACTIONAL, bad_batches
from braid_compat.strict.steps import MOMENT, call, made, records, versions
from braid_compat.protocol.schemas import API_KEYS

NAMES = ("a", "b", "c", "d.e", "f", "missing")
CONFIGS = {
    "retention.ms": ("-1", "1000000000", "-2", "x", " 5000000000 ", None),
    "cleanup.policy": ("delete", "compact", "compact,delete", "", "shred"),
    "max.message.bytes": ("1048588", "100", "-1"),
    "message.timestamp.type": ("CreateTime", "LogAppendTime", "Never"),
    "message.timestamp.before.max.ms": ("1000", "9223372036854775807"),
    "min.insync.replicas": ("1", "2", "0"),
    "segment.bytes": ("1048576", "1"),
    "no.such.key": ("1",),
}
# What fixed scenarios show to differ knowingly.
DELIBERATE = ("length that overflows", "offset deltas with a gap", "a key of -2 bytes", "a value of -2 bytes", "a record one too long", "a record one too short",
              "a record beyond the end", "a null field", "magic 3", "magic negative", "length negative", "length 0")


class Dice(random.Random):
    may_have_deleted_records = False

    def one(self, *values):
        return self.choice(values)

    def often(self, usual, *others):
        """The first in four of five cases."""
        return usual if self.random() < 0.8 else self.choice(others)

    def some(self, make, most=3):
        return [make() for _ in range(self.randint(1, most))]

    def topic(self):
        return self.choice(NAMES)

    def topic_id(self):
        return f"topic_id#{self.randint(1, 6)}"

    def partition(self):
        return self.often(0, 1, 2, -1, 100)

    def offset(self):
        return self.one(0, 1, 3, 7, 20, -1, -2, 1_000_000)

    def epoch(self):
        return self.often(-1, 0, 1, -2)

    def timestamp(self):
        timestamp = self.one(-1, -2, -3, -4, -5, -6, -7, 0, MOMENT, MOMENT + 1, MOMENT + 5, 2**62)
        # Kafka may answer -3 with a deleted record. A fixed scenario covers that difference.
        return -1 if timestamp == -3 and self.may_have_deleted_records else timestamp

    def deletion_offset(self):
        offset = self.offset()
        self.may_have_deleted_records |= offset not in (0, -2, 1_000_000)
        return offset

    def configs(self):
        return [{"name": name, "value": self.choice(CONFIGS[name])} for name in self.sample(list(CONFIGS), self.randint(0, 2))]

    def batch(self):
        if self.random() < 0.15:
            bad = {**bad_batches(self.random() < 0.5), **BAD_CODECS}
            return bad[self.choice([what for what in bad if what not in DELIBERATE and bad[what][0] != 76 and not what.startswith(("what", "gzip"))])][1]
        fields = {"later_ms": self.randint(0, 9), "compressed": self.random() < 0.3}
        if self.random() < 0.5:
            fields |= {"producer": f"producer_id#{self.randint(1, 2)}", "epoch": self.often(0, 1), "sequence": self.randint(0, 6)}
        if self.random() < 0.03:
            fields["attributes"] = TRANSACTIONAL
        return records(self.randint(1, 4), **fields)


def _topics(dice, make):
    """Each topic once: what becomes of two parts about one partition has no order in Kafka."""
    names, ids = dice.sample(NAMES, 2), dice.sample(range(1, 7), 2)
    return [make(name, f"topic_id#{id}") for name, id in list(zip(names, ids))[:dice.randint(1, 2)]]


def _partitions(dice, make):
    return [make(index) for index in dice.sample((0, 0, 0, 1, 2, -1, 100), 1)]


REQUESTS = {
    "alter_configs": lambda dice: {"validate_only": dice.random() < 0.3, "resources": [
        {"resource_type": 2, "resource_name": dice.topic(), "configs": dice.configs()}]},
    "create_partitions": lambda dice: {"timeout_ms": 60_000, "validate_only": dice.random() < 0.3, "topics": [
        {"name": name, "count": dice.one(0, 1, 2, 3), "assignments": dice.often(None, [], [{"broker_ids": [1]}])} for name in dice.sample(NAMES, 2)]},
    "create_topics": lambda dice: {"timeout_ms": 60_000, "validate_only": dice.random() < 0.3, "topics": [
        {"name": name, "num_partitions": dice.one(-1, 1, 2, 3, 0), "replication_factor": dice.often(1, -1, 2), "configs": dice.configs()}
        for name in dice.sample(NAMES[:-1], 2)]},
    "delete_records": lambda dice: {"timeout_ms": 30_000, "topics": _topics(dice, lambda name, _: {"name": name, "partitions": _partitions(
        dice, lambda index: {"partition_index": index, "offset": dice.deletion_offset()})})},
    "delete_topics": lambda dice: {"timeout_ms": 60_000, "topic_names": dice.some(dice.topic), "topics": dice.some(
        lambda: dice.one({"name": dice.topic()}, {"name": None, "topic_id": dice.topic_id()}), 2)},
    "describe_cluster": lambda dice: {"include_cluster_authorized_operations": dice.random() < 0.5, "endpoint_type": dice.often(1, 2)},
    "describe_configs": lambda dice: {"include_synonyms": dice.random() < 0.5, "include_documentation": dice.random() < 0.5, "resources": [
        {"resource_type": 2, "resource_name": dice.topic(), "configuration_keys": dice.one(None, dice.sample(list(CONFIGS), 2))}]},
    "describe_producers": lambda dice: {"topics": [{"name": dice.topic(), "partition_indexes": [0, 1]}]},
    "describe_topic_partitions": lambda dice: {
        "topics": [{"name": name} for name in dice.sample(NAMES, dice.randint(0, 4))], "response_partition_limit": dice.one(1, 2, 3, 2000),
        "cursor": dice.one(None, {"topic_name": dice.topic(), "partition_index": dice.one(0, 1, 2)})},
    "fetch": lambda dice: {
        "replica_id": -1, "max_wait_ms": 0, "min_bytes": dice.one(0, 1), "max_bytes": 1 << 25, "isolation_level": dice.one(0, 1),
        "session_id": dice.one(0, "session_id#1", "session_id#2"), "session_epoch": dice.one(-1, 0, 1, 2, 3),
        "topics": _topics(dice, lambda name, id: {"topic": name, "topic_id": id, "partitions": _partitions(dice, lambda index: {
            "partition": index, "fetch_offset": dice.offset(), "partition_max_bytes": 1 << 20, "current_leader_epoch": dice.epoch()})}),
        "forgotten_topics_data": [] if dice.random() < 0.8 else [{"topic": dice.topic(), "topic_id": dice.topic_id(), "partitions": [0]}]},
    "incremental_alter_configs": lambda dice: {"validate_only": dice.random() < 0.3, "resources": [
        {"resource_type": 2, "resource_name": dice.topic(), "configs": [{**config, "config_operation": dice.often(0, 1, 2, 3)} for config in dice.configs()]}]},
    "init_producer_id": lambda dice: {"transactional_id": dice.often(None, ""), "transaction_timeout_ms": 60_000},
    "list_offsets": lambda dice: {"replica_id": -1, "isolation_level": dice.one(0, 1), "topics": _topics(dice, lambda name, _: {
        "name": name, "partitions": _partitions(dice, lambda index: {"partition_index": index, "timestamp": dice.timestamp(),
                                                                     "current_leader_epoch": dice.epoch()})})},
    "metadata": lambda dice: {"topics": dice.one(None, *[[{"name": name}] for name in NAMES], *[[{"name": "a", "topic_id": f"topic_id#{id}"}] for id in range(6)]),
                              "include_topic_authorized_operations": dice.random() < 0.5, "allow_auto_topic_creation": False},
    "offset_for_leader_epoch": lambda dice: {"replica_id": -1, "topics": _topics(dice, lambda name, _: {"topic": name, "partitions": _partitions(
        dice, lambda index: {"partition": index, "leader_epoch": dice.one(-1, 0, 1), "current_leader_epoch": dice.epoch()})})},
    "produce": lambda dice: {"acks": dice.one(-1, 1), "timeout_ms": 30_000, "topic_data": _topics(dice, lambda name, id: {
        "name": name, "topic_id": id, "partition_data": _partitions(dice, lambda index: {"index": index, "records": dice.batch()})})},
}
WEIGHTS = {"produce": 30, "fetch": 20, "list_offsets": 10}
FIRST = {"metadata": 4}  # earlier ones make the topics that they ask for


def steps_of(seed, count):
    """The same for the same seed, but for the time of records."""
    dice = Dice(seed)
    begin = [made({"name": "a", "num_partitions": 2}, {"name": "b"}), call("init_producer_id", 4, transactional_id=None, transaction_timeout_ms=60_000),
             call("init_producer_id", 4, transactional_id=None, transaction_timeout_ms=60_000)]
    apis = dice.choices(list(REQUESTS), [WEIGHTS.get(api, 3) for api in REQUESTS], k=count)
    return begin + [call(api, dice.choice(versions(api, FIRST.get(api))), REQUESTS[api](dice)) for api in apis]


assert REQUESTS.keys() <= API_KEYS.keys()
