"""The random topics of one cluster or single broker, and the check of their replicas against the model."""

import collections
import contextlib
import dataclasses
import itertools
import json
import pathlib
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from harness.broker import run
from harness.cluster import ClusterBroker
from harness.config_calls import TOPIC
from harness.schema_client import Fields, call
from harness.server_process import wait_until
from harness.transaction_calls import Fetched, Refused, Session
from record_model import Record, Rule, Served, TopicModel

VIEW_TAG = "red"
EARLIEST, LOCAL_START, LAST_TIERED = -2, -4, -5
POLL_SECONDS = 0.3


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def patiently[T](condition: Callable[[], T], what: str) -> T:
    return wait_until(condition, what, poll_seconds=POLL_SECONDS)


@contextlib.contextmanager
def tolerating(*codes: int) -> Iterator[None]:
    try:
        yield
    except Refused as refusal:
        if refusal.code not in codes:
            raise


def configure(session: Session, topic: str, configs: Mapping[str, object]) -> None:
    changes = [{"name": name, "value": str(value)} for name, value in configs.items()]
    session.call(None, "incremental_alter_configs", 1, resources=[{"resource_type": TOPIC, "resource_name": topic, "configs": changes}])


def ask(port: int, api: str, version: int, **fields: object) -> Fields | None:
    try:
        return call(port, api, version, fields)
    except (OSError, AssertionError):
        return None  # the broker is down, or has closed its connections


class Copied(NamedTuple):
    """A transaction has read `input` and written `output`."""

    input_topic: str
    input_index: int
    input: Record
    output_index: int
    output: Record


@dataclasses.dataclass
class Topic:
    name: str
    model: TopicModel
    kinds: set[str]  # of tiered, mirrored, viewed, scheduled and relocated; the rule says whether it is compacted
    readers: list[str]
    delivered: dict[str, set[str]] = dataclasses.field(default_factory=lambda: collections.defaultdict(set))  # the values, by group
    committed: dict[tuple[str, int], int] = dataclasses.field(default_factory=dict)  # by group and partition
    copies: list[Copied] = dataclasses.field(default_factory=list)  # into this topic, while it was tiered
    gaps: dict[int, range] = dataclasses.field(default_factory=dict)  # the reported loss that readers of a partition must step over
    has_dropped_local: bool = False

    @property
    def rule(self) -> Rule:
        return self.model.rules[-1]

    @property
    def indexes(self) -> range:
        return range(len(self.model.partitions))

    @property
    def view(self) -> str:
        return f"{self.name}-view"

    @property
    def schedule(self) -> str:
        return f"{self.name}-later"

    @property
    def refuses_rule(self) -> bool:
        return "tiered" in self.kinds and "compact" in self.rule.policy

    def require(self, reader: str, violations: Iterable[str]) -> None:
        found = list(violations)
        assert not found, f"{reader} ({', '.join(sorted(self.kinds))}; {self.model.rules}): {found[:3]}"

    def judge(self, reader: str, index: int, served: Sequence[Served], passed: range, tag: str | None = None) -> None:
        partition = self.model.partitions[index]
        self.require(reader, partition.wrong(served, tag))
        self.model.advance(now_ms())
        self.require(reader, partition.missing({value for _, _, value in served}, passed, tag))


class MirrorOvertaken(Exception):
    """The source's retention has passed the copy of this topic, and the mirror has reported that it stopped."""

    def __init__(self, topic: Topic) -> None:
        super().__init__(topic.name)
        self.topic = topic


class Site:
    """For one thread at a time. Its topics' names begin with `name`, which is also the cluster id."""

    def __init__(self, name: str, brokers: Iterable[ClusterBroker], bucket: pathlib.Path, source_port: int) -> None:
        self.name, self.bucket, self.source_port = name, bucket, source_port
        self.brokers = {broker.id: broker for broker in brokers}
        self.session, self.source = Session(*(broker.port for broker in self.brokers.values())), Session(source_port)
        self.topics: list[Topic] = []
        self.clock_error_ms = 0
        self.journal = bucket.with_name(f"{bucket.name}-journal.log")

    def close(self) -> None:
        self.session.close()
        self.source.close()

    def note(self, text: str) -> None:
        with self.journal.open("a") as journal:
            print(f"{time.strftime('%T', time.gmtime())}.{now_ms() % 1000:03} {text}", file=journal)

    def having(self, kind: str) -> list[Topic]:
        return [topic for topic in self.topics if kind in topic.kinds]

    def owner(self, topic: Topic) -> Session:
        """Where the topic is written and altered."""
        return self.source if "mirrored" in topic.kinds else self.session

    def set_clock_error(self, seconds: int) -> None:
        """Any thread may call it. Existing topics keep the greatest error, because their objects carry the wrong times."""
        self.clock_error_ms = 1000 * seconds
        for topic in list(self.topics):
            topic.model.clock_error_ms = max(topic.model.clock_error_ms, self.clock_error_ms)

    def command(self, *arguments: str, timeout_seconds: int = 30) -> tuple[int, Any]:
        """The exit code and the JSON of a `braid` command."""
        servers = ",".join(broker.address for broker in self.brokers.values())
        ended = run(*arguments, "-b", servers, "--format", "json", "--timeout", str(timeout_seconds), seconds=10 * timeout_seconds)
        self.note(f"braid {' '.join(arguments)}: {ended.returncode} {ended.stdout.strip()} {ended.stderr.strip()}")
        assert ended.returncode in (0, 1), f"braid {arguments} exited with {ended.returncode}: {ended.stderr}"
        return ended.returncode, json.loads(ended.stdout) if ended.stdout else {"error": ended.stderr}

    def mirror_status(self, topic: Topic) -> str:
        return str([row for row in self.command("mirror", "status")[1].get("topics", ()) if row["topic"] == topic.name])

    def offset(self, topic: Topic, index: int, timestamp: int = -1) -> int:
        wanted = {"name": topic.name, "partitions": [{"partition_index": index, "timestamp": timestamp}]}
        response = self.session.call((topic.name, index), "list_offsets", 9, replica_id=-1, topics=[wanted])
        return int(response["topics"][0]["partitions"][0]["offset"])

    def await_stable(self, topic: Topic, index: int) -> None:
        patiently(lambda: self.session.offset_at(topic.name, index) == self.offset(topic, index), f"the transactions in {topic.name}-{index} to end")

    def replicas(self, topic: Topic, index: int) -> list[int]:
        described = self.session.call(None, "metadata", 4, topics=[{"name": topic.name}], allow_auto_topic_creation=False)["topics"][0]
        return [node_id for each in described["partitions"] if each["partition_index"] == index for node_id in each["replica_nodes"]]

    def settle(self, topic: Topic) -> bool:
        """Ends the earlier rules if every broker has the latest, or keeps everything because a mirror has refused it."""
        accepted = [topic.rule.configs(), *([Rule().configs()] if topic.refuses_rule else [])]
        wanted = {"resource_type": TOPIC, "resource_name": topic.name, "configuration_keys": list(accepted[0])}
        for broker in self.brokers.values():
            response = ask(broker.port, "describe_configs", 1, resources=[wanted])
            if not response or {each["name"]: each["value"] for each in response["results"][0]["configs"]} not in accepted:
                return False
        topic.model.settle(now_ms())
        return True

    def await_rule(self, topic: Topic) -> None:
        patiently(lambda: self.settle(topic) or self.raise_if_overtaken(topic), f"all brokers to have {topic.rule} for {topic.name}")

    def raise_if_overtaken(self, topic: Topic) -> bool:
        if "mirrored" in topic.kinds and any(self.source.offset_at(topic.name, index, EARLIEST) for index in topic.indexes):
            if "records_expired" in self.mirror_status(topic):
                raise MirrorOvertaken(topic)
        return False

    def read(self, topic: Topic, index: int, node_id: int, begin: int = 0, tag: str | None = None) -> tuple[list[Served], str]:
        """Judges and returns what a replica serves now, and the obstacle if it has not served all."""
        name, gap = topic.view if tag else topic.name, topic.gaps.get(index, range(0))
        offset, served, obstacle = max(begin, self.offset(topic, index, EARLIEST)), [], ""
        while not obstacle:
            offset = min(gap.stop, self.offset(topic, index)) if offset in gap else offset  # a log ends before a lost last object
            wanted = {"topic": name, "partitions": [{"partition": index, "fetch_offset": offset, "partition_max_bytes": 1 << 20}]}
            response = ask(self.brokers[node_id].port, "fetch", 11, replica_id=-1, isolation_level=1, min_bytes=1, topics=[wanted])
            found = response["responses"][0]["partitions"][0] if response else {"error_code": "of the connection"}
            if found["error_code"]:
                obstacle = f"error {found['error_code']} at offset {offset}"
                break
            fetched = Fetched(offset, found)
            served += fetched.records
            offset = fetched.end
            if offset >= fetched.stable:
                break
            obstacle = "" if fetched.batches else f"an empty response at offset {offset}"
        topic.judge(f"{name}-{index} on broker {node_id}", index, served, range(begin, offset), tag)
        return served, obstacle

    def check_partition(self, topic: Topic, index: int) -> list[Served]:
        """Waits until every replica and its view have served all that the model requires, and returns the log."""
        complete: dict[tuple[int, str | None], list[Served]] = {}
        obstacles: list[str] = []

        def is_complete() -> bool:
            for node_id, tag in itertools.product(self.replicas(topic, index), (None, VIEW_TAG) if "viewed" in topic.kinds else (None,)):
                if (node_id, tag) not in complete:
                    served, obstacle = self.read(topic, index, node_id, tag=tag)
                    if (awaited := topic.model.partitions[index].awaited({value for _, _, value in served}, tag)) or obstacle:
                        obstacles.append(f"broker {node_id}, tag {tag}: {obstacle or 'the log ends'} before {len(awaited)} records, {awaited[:1]}")
                        return False
                    complete[node_id, tag] = served
            return bool(complete)

        try:
            patiently(lambda: is_complete() or self.raise_if_overtaken(topic), f"{topic.name}-{index} ({sorted(topic.kinds)}) to serve its records")
        except AssertionError as failure:
            raise AssertionError("; ".join([str(failure), *obstacles[-1:]])) from None
        return next(iter(complete.values()))

    def check(self, topic: Topic) -> None:
        if len(topic.model.rules) > 1:
            self.settle(topic)
        for index in topic.indexes:
            self.check_partition(topic, index)
