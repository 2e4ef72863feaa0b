"""The scenarios of all files of_*.py: their features, and what each needs of a cluster."""

import dataclasses
import fnmatch
import functools
import importlib
import pathlib
from collections.abc import Iterable

from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.results import STRICT
from braid_compat.strict.steps import Step
from braid_compat.strict.tables import table_rows

HERE = pathlib.Path(__file__).resolve().parent
# In the order of the report. The first row that matches a scenario's file and name decides.
FEATURES = (
    ("protocol basics", "topics", ("what is served*", "* end their connection", "the cluster is described")),
    ("topics", "topics", ("*",)),
    ("record validation", "records", ("a bad*", "a good batch*", "a malformed*", "batches *", "records of a compacted*")),
    ("idempotent producers", "records", ("idempotent*", "sequences *", "producer ids *")),
    ("fetch sessions", "records", ("*session*",)),
    ("offset lookup and deletion", "records", ("offsets are found*", "epochs end", "* deleted")),
    ("producing and fetching", "records", ("*",)),
    ("producing and fetching", "fetch_waits", ("*",)),
    ("committed offsets", "groups", ("*offsets*", "*commit*", "topics are named twice")),
    ("classic groups", "groups", ("*",)),
    ("KIP-848 groups", "consumer_groups", ("*",)),
    ("share groups", "share_groups", ("*",)),
    ("streams groups", "streams_groups", ("*",)),
    ("transactions", "transactions", ("*",)),
    ("transactions", "transactional_offsets", ("*",)),
    ("configuration", "configs", ("*",)),
    ("client metrics", "telemetry", ("*",)),
    ("cluster administration", "administration", ("*",)),
)
FEATURE_NAMES = list(dict.fromkeys(feature for feature, _, _ in FEATURES))
LEAVES_GROUPS = "malformed subscriptions keep all offsets"  # Kafka 3.9 and 4.2 cannot delete two of its groups until their coordinator restarts
# These change the whole cluster, or depend on all of it. They run one at a time, and only on a disposable cluster.
# The list is not what keeps a cluster safe: the guard denies such requests in any scenario.
CLUSTER_WIDE = ("a broker is altered*", "a broker gets *", "lists of a broker *", "other configuration is changed", "leaders are elected", "features are *",
                "delegation tokens *", "client telemetry *", "streams: the feature is off", "offsets of the group without a name",
                "all topics are described *", LEAVES_GROUPS)
# These must send some requests within a second of each other, which a busy machine may miss. They get a second attempt.
TIMED = ("whoever does not join again is left out", "a leader that assigns nothing is removed", "a silent member is removed",
         "an id that is not used is not waited for")


@dataclasses.dataclass(frozen=True)
class Need:
    """A line of needs.tsv."""

    scenario: str
    api: str
    fact: str
    value: str


@dataclasses.dataclass(frozen=True)
class Scenario:
    name: str
    source: str  # its file's name, without "of_"
    steps: list[Step]
    level = STRICT

    @property
    def impact(self) -> str:
        """What an application would notice of a difference."""
        return next(impact for pattern, impact in all_impacts() if matches(self.name, [pattern]) or pattern == self.feature)

    @property
    def feature(self) -> str:
        return next(feature for feature, source, patterns in FEATURES if source == self.source and matches(self.name, patterns))

    @property
    def is_cluster_wide(self) -> bool:
        return matches(self.name, CLUSTER_WIDE)

    @property
    def ends_transactions(self) -> bool:
        return any(call.api in ("end_txn", "write_txn_markers") for step in self.steps for call in step.calls)

    @property
    def commits_in_transactions(self) -> bool:
        return any(call.api == "txn_offset_commit" for step in self.steps for call in step.calls)

    def needs(self) -> list[Need]:
        apis = {call.api for step in self.steps for call in step.calls}
        return [need for need in all_needs() if matches(self.name, [need.scenario]) and fnmatch.filter(apis, need.api)]

    def obstacle(self, cluster: ClusterInfo) -> str:
        """Why it cannot run on this cluster, or an empty string. A setting that the broker does not report is assumed to fit."""
        if self.is_cluster_wide and not cluster.is_disposable:
            harm = "it may leave groups that cannot be deleted" if self.name == LEAVES_GROUPS else "it affects the whole cluster"
            return f"{harm}, and needs --disposable-cluster"
        if self.commits_in_transactions and not cluster.is_disposable and not verifies_offset_commits(cluster):
            return "a broker that does not verify its commits would keep a hanging transaction in the offsets topic, so it needs --disposable-cluster"
        for need in [] if cluster.is_temporary else self.needs():
            if cluster.is_disposable and need.fact.startswith("deleting "):  # leftovers do no harm there
                continue
            if cluster.facts.get(need.fact, need.value) != need.value:
                return f"it needs {need.fact} = {need.value or '(empty)'}, and the cluster has {cluster.facts[need.fact] or '(empty)'}"
            if cluster.hides_settings and need.fact not in cluster.facts and need.scenario != "*":
                return f"it depends on {need.fact}, and reading that needs the DescribeConfigs right on the cluster"
        return ""


def verifies_offset_commits(cluster: ClusterInfo) -> bool:
    """Whether it is known to refuse a TxnOffsetCommit outside a transaction. Kafka had the setting before it applied it to commits."""
    return cluster.facts.get("transaction.partition.verification.enable") == "true" and 5 in cluster.versions.get("txn_offset_commit", ())


def matches(name: str, patterns: Iterable[str]) -> bool:
    return any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)


@functools.cache
def all_impacts() -> list[list[str]]:
    return table_rows(HERE / "impacts.tsv")


@functools.cache
def all_needs() -> list[Need]:
    return [Need(*row) for row in table_rows(HERE / "needs.tsv")]


def scenarios(patterns: Iterable[str] = ("*",)) -> list[Scenario]:
    """Those whose name or feature matches a pattern."""
    every = [Scenario(name, file.stem.removeprefix("of_"), steps)
             for file in sorted(HERE.glob("scenarios/of_*.py"))
             for name, steps in importlib.import_module(f"{__package__}.scenarios.{file.stem}").SCENARIOS.items()]
    chosen = [each for each in every if matches(each.name, patterns) or matches(each.feature, patterns)]
    return sorted(chosen, key=lambda each: FEATURE_NAMES.index(each.feature))
