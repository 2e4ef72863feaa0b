"""An operator who creates topics of random kinds and changes them. Each operation returns whether it applied to the topic."""

import contextlib
import itertools
import random
import shutil

from harness.transaction_calls import Session
from random_clients import READERS, Clients
from random_site import VIEW_TAG, MirrorOvertaken, Site, Topic, ask, configure, patiently, tolerating
from record_model import ALL_OFFSETS, PartitionModel, Rule, TopicModel

KINDS = {"tiered": 0.7, "mirrored": 0.5, "viewed": 0.35, "scheduled": 0.35, "relocated": 0.35}  # with their probabilities
COMMON = {"segment.ms": 500, "min.cleanable.dirty.ratio": 0, "min.insync.replicas": 2}
PARTITIONS_MAX = 3
UNKNOWN_TOPIC, TOPIC_EXISTS, INVALID_PARTITIONS, INVALID_CONFIG = 3, 36, 37, 40


def delete_records(session: Session, name: str, index: int, before: int) -> None:
    session.call((name, index), "delete_records", 2, topics=[{"name": name, "partitions": [{"partition_index": index, "offset": before}]}], timeout_ms=10_000)


def delete_topic(session: Session, name: str) -> None:
    def is_deleted() -> bool:
        response = ask(session.port_of(None), "delete_topics", 3, topic_names=[name], timeout_ms=10_000)
        return response is not None and response["responses"][0]["error_code"] in (0, UNKNOWN_TOPIC)

    patiently(is_deleted, f"the deletion of {name}")


def delete_all(session: Session, prefix: str) -> None:
    """Views and schedule topics go before the topics that they depend on."""
    for name in sorted((each["name"] for each in session.call(None, "metadata", 4, topics=None)["topics"]), reverse=True):
        if name.startswith(prefix):
            delete_topic(session, name)


class Operator:
    def __init__(self, site: Site, clients: Clients, chance: random.Random) -> None:
        self._site, self._clients, self._chance = site, clients, chance
        self._numbers = itertools.count()

    def _rule(self, may_compact: bool) -> Rule:
        policy = self._chance.choice(("delete", "delete", "compact", "compact", "compact,delete")) if may_compact else "delete"
        ages_ms = (-1, 1000, 4000) if policy == "compact" else (-1, -1, 600_000, 4000)  # a short age that applies leaves little to check
        return Rule(policy, self._chance.choice(ages_ms), self._chance.choice((-1, -1, 1000)))

    def create(self) -> Topic:
        site, chance = self._site, self._chance
        kinds = {kind for kind, probability in KINDS.items() if chance.random() < probability}
        topic = Topic(f"{site.name}-t{next(self._numbers)}", TopicModel(self._rule("tiered" not in kinds), chance.randint(1, 2)), kinds & {"mirrored"},
                      chance.sample(READERS, chance.randint(1, len(READERS))))
        site.note(f"  {topic.name}: {sorted(kinds)}, {topic.rule}, {topic.readers}")
        site.topics.append(topic)
        topic.model.clock_error_ms = site.clock_error_ms
        configs = COMMON | topic.rule.configs() | {"replication.mode": chance.choice(("sync", "majority"))}
        with tolerating(TOPIC_EXISTS):  # here and below: the request was repeated
            site.owner(topic).create(topic.name, len(topic.indexes), configs, -1)
        site.await_rule(topic)
        self._clients.configure_share_group(topic)
        for kind in sorted(kinds):
            self.add_kind(topic, kind)
        return topic

    def add_kind(self, topic: Topic, kind: str | None = None) -> bool:
        session, kind = self._site.session, kind or self._chance.choice(list(KINDS))
        if kind in topic.kinds or kind == "mirrored" or (kind == "scheduled" and "mirrored" in topic.kinds):
            return False
        self._site.note(f"  {kind}")
        if kind == "tiered":
            self._site.await_rule(topic)
            if "compact" in topic.rule.policy:
                return self._expect_refusal(topic, {"remote.storage.enable": "true"})
            configure(session, topic.name, {"remote.storage.enable": "true"} | self._tiering(topic))
        elif kind == "relocated":
            configure(session, topic.name, {"commitlog.relocate.after.ms": 500})
        elif kind == "viewed":
            configure(session, topic.name, {"tag.header": "tag"})
            with tolerating(TOPIC_EXISTS):
                session.create(topic.view, -1, {"view.source": topic.name, "view.tags": VIEW_TAG, "view.index": self._chance.choice(("queue", "scan"))}, -1)
        else:
            with tolerating(TOPIC_EXISTS):
                session.create(topic.schedule, 1, {"schedule.target": topic.name, "schedule.delay.ms": 300, "min.insync.replicas": 2}, -1)
        topic.kinds.add(kind)
        return True

    def _expect_refusal(self, topic: Topic, configs: dict[str, str]) -> bool:
        with tolerating(INVALID_CONFIG):
            configure(self._site.session, topic.name, configs)
            raise AssertionError(f"{topic.name} became both tiered and compacted through {configs}")
        return True

    def _tiering(self, topic: Topic) -> dict[str, object]:
        configs: dict[str, object] = {"remote.upload.ms": self._chance.choice((0, 0, 1000, 3_600_000)), "local.retention.bytes": self._chance.choice((0, -2))}
        topic.has_dropped_local |= configs["local.retention.bytes"] == 0
        self._site.note(f"  {configs}")
        return configs

    def alter_tiering(self, topic: Topic) -> bool:
        if "tiered" not in topic.kinds or topic.refuses_rule:
            return False
        configure(self._site.session, topic.name, self._tiering(topic))
        return True

    def untier(self, topic: Topic) -> bool:
        if "tiered" not in topic.kinds or "mirrored" in topic.kinds or topic.refuses_rule:
            return False
        for partition in topic.model.partitions if topic.has_dropped_local or self._is_disk_filling() else ():
            partition.delete_before(ALL_OFFSETS.stop)
        configure(self._site.session, topic.name, {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        topic.kinds.remove("tiered")
        topic.copies.clear()
        return True

    def _is_disk_filling(self) -> bool:
        """From 80 % on, brokers drop uploaded records whatever the local retention is."""
        usage = shutil.disk_usage(self._site.bucket.parent)
        return usage.free < 0.22 * usage.total

    def alter_rule(self, topic: Topic) -> bool:
        """A mirror's source knows nothing of the copy's kinds, so it accepts every rule."""
        must_delete = "tiered" in topic.kinds and "mirrored" not in topic.kinds
        rule = self._rule(not must_delete or self._chance.random() < 0.2)
        if must_delete and "compact" in rule.policy:
            return self._expect_refusal(topic, rule.configs())
        self.set_rule(topic, rule)
        return True

    def set_rule(self, topic: Topic, rule: Rule) -> None:
        self._site.note(f"  {topic.name}: {rule}")
        if len(topic.model.rules) > 1:  # otherwise a broker that lags by two changes could seem to be current
            self._site.await_rule(topic)
        topic.model.rules.append(rule)
        configure(self._site.owner(topic), topic.name, rule.configs())
        self._site.settle(topic)

    def grow(self, topic: Topic) -> bool:
        if len(topic.indexes) == PARTITIONS_MAX:
            return False
        topic.model.partitions.append(PartitionModel())
        self.create_partitions(topic)
        return True

    def create_partitions(self, topic: Topic) -> None:
        with tolerating(INVALID_PARTITIONS):
            wanted = {"name": topic.name, "count": len(topic.indexes), "assignments": None}
            self._site.owner(topic).call(None, "create_partitions", 3, topics=[wanted], timeout_ms=30_000)

    def delete_records(self, topic: Topic) -> bool:
        index = self._chance.choice(topic.indexes)
        if "delete" not in topic.rule.policy:
            return False
        self._site.await_rule(topic)
        self.delete_before(topic, index, int(self._chance.random() * topic.model.partitions[index].end))
        return True

    def delete_before(self, topic: Topic, index: int, offset: int) -> None:
        self._site.note(f"  deleting {topic.name}-{index} before {offset}")
        topic.model.partitions[index].delete_before(offset)
        delete_records(self._site.owner(topic), topic.name, index, offset)

    def reassign(self, topic: Topic) -> bool:
        index, target = self._chance.choice(topic.indexes), self._chance.sample(sorted(self._site.brokers), self._chance.randint(2, 3))
        self._site.note(f"  partition {index} to {target}")
        if not self._site.replicas(topic, index):
            return False
        wanted = {"name": topic.name, "partitions": [{"partition_index": index, "replicas": target}]}
        self._site.session.call(None, "alter_partition_reassignments", 0, topics=[wanted], timeout_ms=30_000)
        return True

    def drain(self, _topic: Topic) -> bool:
        """Of a directory, because most topics need all three brokers. A fault, or another move, may make the command give up."""
        broker = self._chance.choice(list(self._site.brokers.values()))
        directory = str(broker.id), "--directory", broker.settings["log.dirs"].split(",")[-1]
        code, _ = self._site.command("cluster", "drain", *directory, "--execute")
        patiently(lambda: self._site.command("cluster", "uncordon", *directory)[0] == 0, f"broker {broker.id} to be uncordoned")
        return code == 0

    def promote(self, topic: Topic) -> bool:
        """Only a refused configuration is overridden, and only when all records are copied."""
        site = self._site
        if "mirrored" not in topic.kinds:
            return False
        site.await_rule(topic)
        site.check(topic)

        def is_promoted() -> bool:
            status = site.mirror_status(topic)
            if "'promoted'" in status:
                return True
            is_copied = all(site.offset(topic, index) == site.source.offset_at(topic.name, index, committed=False) for index in topic.indexes)
            force = ["--force"] if topic.refuses_rule and "config_refused" in status else []
            return (is_copied and site.command("mirror", "promote", topic.name, *force)[0] == 0) or site.raise_if_overtaken(topic)

        patiently(is_promoted, f"the promotion of {topic.name}")
        topic.kinds.remove("mirrored")
        return True

    def retire(self, topic: Topic) -> bool:
        self._clients.end_transaction()
        with contextlib.suppress(MirrorOvertaken):
            self._site.check(topic)
            self._clients.drain_share_group(topic)
        self.delete(topic)
        return True

    def delete(self, topic: Topic) -> None:
        self._site.topics.remove(topic)
        delete_topic(self._site.source, topic.name)
        for name in (topic.view, topic.schedule, topic.name):
            delete_topic(self._site.session, name)
