"""Sends every case as several principals, and describes the responses in lines that can be compared between brokers.

As a program, it runs against Apache Kafka and rewrites kafka_4_4.tsv.
"""

import contextlib
import itertools
import pathlib
import re
import subprocess
import sys
import tempfile
import uuid
from collections.abc import Iterator
from typing import Any

from access_calls import acl, acl_filter, errors_in, new_topic, require, secured
from administration_steps import STEPS
from harness.broker import eventually
from harness.schema_client import Fields, api_named
from matrix_cases import CASES, Case, Fixture, commit
from user_client import UserClient

RECORDED = pathlib.Path(__file__).with_name("kafka_4_4.tsv")
COORDINATOR_BUSY = {14, 15, 16, 51}
# The matrix compares error codes, and the fields that could disclose something.
COMPARED = re.compile(r".*error_code|.*authorized_operations|name|topic|topic_id|group_id|transactional_id|resource_name|"
                      r"last_stable_offset|offset|base_offset|committed_offset|low_watermark|num_partitions|node_id")
BROKER_SPECIFIC = {"configs", "brokers", "nodes", "api_keys", "supported_features", "finalized_features"}
OTHER_FIXTURE = re.compile(r"case\d+|__consumer_offsets|__transaction_state|__share_group_state")


def roles_of(case: Case) -> dict[str, list[str]]:
    """The rights of each principal. The one with all rights is last, so its response also shows that the others changed nothing."""
    rights = case.rights.split(", ") if case.rights else []
    roles = {"no rights": [], "Describe on all": [f"Describe {kind}" for kind in ("Topic", "Group", "TransactionalId", "Cluster")]} if rights else {}
    if len(rights) > 1:
        roles |= {f"lacks {lacking}": [right for right in rights if right != lacking] for lacking in rights}
    return roles | {"has " + (case.rights or "logged in"): rights}


def settings() -> dict[str, str]:
    small = ("offsets.topic.num.partitions", "offsets.topic.replication.factor", "transaction.state.log.num.partitions",
             "transaction.state.log.replication.factor", "transaction.state.log.min.isr", "share.coordinator.state.topic.num.partitions",
             "share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr")
    users = (f"case{number}role{role}" for number, case in enumerate(CASES) for role in range(len(roles_of(case))))
    return secured(users) | dict.fromkeys(small, "1") | {"connection.failed.authentication.delay.ms": "0", "group.consumer.assignor.offload.enable": "false"}


def describe(value: Any, fixture: Fixture | None) -> str:
    """Without a fixture, all fields but messages are shown. Lists are sorted."""
    if isinstance(value, dict):
        shown = {key: describe(item, fixture) for key, item in value.items() if key not in ("error_message", "throttle_time_ms", *BROKER_SPECIFIC)
                 and (not fixture or isinstance(item, list) or COMPARED.fullmatch(key))}
        return " ".join(f"{key}={text}" for key, text in shown.items() if text != "[]")
    if isinstance(value, list):
        items = (describe(item, fixture) for item in value if isinstance(item, dict))
        return "[" + ", ".join(sorted(text for text in items if text and not OTHER_FIXTURE.search(text))) + "]"
    if isinstance(value, bytes):
        return "ID" if any(value) else "0"
    return "NAME" if fixture and value == fixture.name else str(value)


class Matrix:
    def __init__(self, port: int, admin: UserClient) -> None:
        self.port, self.admin = port, admin
        self.served = {api["api_key"]: range(api["min_version"], api["max_version"] + 1) for api in admin.call("api_versions", 0)["api_keys"]}
        # Both brokers serve these, although Braid lists them only with a subscription and Kafka only with a plug-in.
        self.served |= {api_named(api).key: range(1) for api in ("get_telemetry_subscriptions", "push_telemetry")}

    def versions(self, api: str) -> list[int]:
        return [version for version in self.served.get(api_named(api).key, ()) if version in api_named(api).messages[0].versions]

    def settle(self) -> None:
        """Kafka's broker applies a change after the response. Once it shows the second later change, it has acted on all before."""
        for marker in (str(uuid.uuid4()), str(uuid.uuid4())):
            require(self.admin, "create_acls", 3, creations=[acl("marker", "Read Topic", marker)])
            eventually(lambda name=marker: self.admin.call("describe_acls", 3, **acl_filter(resource_name_filter=name))["resources"], "a new ACL")

    @staticmethod
    def call(client: UserClient, api: str, version: int, body: Fields) -> Fields:
        response: Fields = eventually(lambda: not errors_in(result := client.call(api, version, **body)) & COORDINATOR_BUSY and result, api)
        return response

    def create_fixtures(self) -> list[Fixture]:
        fixtures = {f"case{number}": Fixture(f"case{number}") for number in range(len(CASES))}
        topics = [new_topic(name) for name, case in zip(fixtures, CASES, strict=True) if case.topic_exists]
        for topic in require(self.admin, "create_topics", 7, topics=topics)["topics"]:
            fixtures[topic["name"]].topic_id = topic["topic_id"]
        require(self.admin, "create_acls", 3, creations=[
            acl(f"{name}role{role}", right, "kafka-cluster" if right.endswith(" Cluster") else name)
            for name, case in zip(fixtures, CASES, strict=True) for role, rights in enumerate(roles_of(case).values()) for right in rights])
        for key_type in (0, 1):
            self.call(self.admin, "find_coordinator", 3, {"key": "any", "key_type": key_type})
        self.settle()
        return list(fixtures.values())

    def prepare(self, case: Case, fixture: Fixture) -> None:
        self.call(self.admin, "offset_commit", 8, commit(fixture))
        producer = self.call(self.admin, "init_producer_id", 4, {"transactional_id": fixture.name, "transaction_timeout_ms": 600_000})
        fixture.producer = {key: producer[key] for key in ("producer_id", "producer_epoch")}
        if case.setup:
            api, version, body = case.setup
            self.call(self.admin, api, version, body(fixture))

    def outcome(self, case: Case, fixture: Fixture, user: str | None, version: int) -> str:
        with UserClient(self.port, user) as client:
            try:
                return describe(self.call(client, case.api, version, case.body(fixture)), fixture)
            except ConnectionError:
                return "closed"

    def case_lines(self, case: Case, fixture: Fixture) -> Iterator[str]:
        versions = [version for version in self.versions(case.api) if version in case.versions]
        if versions:
            self.prepare(case, fixture)
        users: dict[str, str | None] = {} if case.variant else {"unauthenticated": None}
        users |= {role: f"{fixture.name}role{number}" for number, role in enumerate(roles_of(case))}
        for role, user in users.items():
            once = role.startswith("has ") or not user  # a request that succeeds may not be repeatable
            outcomes = {version: self.outcome(case, fixture, user, version) for version in (versions[-1:] if once else versions)}
            for outcome, alike in itertools.groupby(outcomes, outcomes.__getitem__):
                first, *rest = alike
                yield "\t".join((f"{case.api} {case.variant}".strip(), role, f"{first}-{rest[-1]}" if rest else str(first), outcome or "empty"))

    def lines(self) -> Iterator[str]:
        yield "request\tprincipal\tversions\tresponse"
        for case, fixture in zip(CASES, self.create_fixtures(), strict=True):
            yield from self.case_lines(case, fixture)
        changed = False
        for api, label, body in STEPS:
            if changed and api.startswith("describe"):
                self.settle()
            changed, version = not api.startswith("describe"), self.versions(api)[-1]
            yield f"{api} {label}\tsuper user\t{version}\t{describe(self.admin.call(api, version, **body), None)}"


def transcript(port: int) -> list[str]:
    with UserClient(port, "admin") as admin:
        return list(Matrix(port, admin).lines())


@contextlib.contextmanager
def apache_kafka(given: dict[str, str] | None = None) -> Iterator[int]:
    with tempfile.TemporaryDirectory(prefix="braid-kafka-") as directory:
        control = [sys.executable, "-B", str(RECORDED.resolve().parents[1] / "control/kafka.py")]
        overrides = (f"{key}={value}" for key, value in (given or settings()).items())
        address = subprocess.check_output([*control, "start", directory, "1", "0", *overrides], text=True)
        try:
            yield int(address.rpartition(":")[2])
        finally:
            subprocess.run([*control, "stop", directory], check=True)


if __name__ == "__main__":
    with apache_kafka() as kafka_port:
        RECORDED.write_text("\n".join(transcript(kafka_port)) + "\n")
