"""ACLs, only for principals and resources of the run."""

from __future__ import annotations

import contextlib
from collections.abc import Collection
from typing import NamedTuple

from braid_compat.checks.context import Context, errors_in
from braid_compat.checks.features.offers import offered
from braid_compat.checks.features.scram_users import add_user, client_of, logs_in_with_scram, new_user
from braid_compat.checks.partitions import produce_body, some_records
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_topic
from braid_compat.client.cleanup import acl_filter
from braid_compat.client.guard import ACL_GROUP, ACL_TOPIC, ACL_TRANSACTIONAL_ID, LITERAL, PREFIXED, Acl
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import encode_batch
from braid_compat.results import FEATURES

APIS = ("create_acls", "describe_acls", "delete_acls")
ALL, READ, WRITE, DESCRIBE = 2, 3, 4, 8  # operations
DENY, ALLOW = 2, 3


class Rule(NamedTuple):
    acl: Acl
    operation: int
    permission_type: int = ALLOW
    host: str = "*"

    def fields(self) -> Fields:
        return {"operation": self.operation, "permission_type": self.permission_type}


def probe(context: Context) -> None:
    own = Acl(ACL_TOPIC, context.name("topic"), LITERAL, f"User:{context.name('user')}")
    offered(context, context.call("describe_acls", **acl_filter(own)), "SECURITY_DISABLED")


ACLS = Feature("ACLs", FEATURES, APIS, probe)


def _rules(context: Context, entries: list[Fields]) -> set[Rule | str]:
    """A broker that ignores a filter may return other people's ACLs, which do not belong in a report."""
    rules = (Rule(Acl(*(each[field] for field in Acl._fields)), each["operation"], each["permission_type"], each["host"]) for each in entries)
    return {rule if context.client.guard.owns("acl", rule.acl) else "somebody else's ACL" for rule in rules}


def expect_rules(context: Context, acls: Collection[Acl], expected: Collection[Rule]) -> None:
    def are_described() -> None:
        for node in context.cluster.brokers:
            for acl in acls:
                resources = context.ok("describe_acls", node=node, **acl_filter(acl))["resources"]
                context.expect("ACLs", _rules(context, [{**resource, **each} for resource in resources for each in resource["acls"]]),
                               {rule for rule in expected if rule.acl == acl})

    context.eventually(are_described)


def create(context: Context, *rules: Rule) -> None:
    creations = [{"resource_type": rule.acl.resource_type, "resource_name": rule.acl.resource_name, "resource_pattern_type": rule.acl.pattern_type,
                  "principal": rule.acl.principal, "host": rule.host, **rule.fields()} for rule in rules]
    context.expect("number of results", len(context.ok("create_acls", creations=creations)["results"]), len(rules))


def delete(context: Context, *rules: Rule) -> None:
    results = context.ok("delete_acls", filters=[{**acl_filter(rule.acl), "host_filter": rule.host, **rule.fields()} for rule in rules])["filter_results"]
    context.expect("deleted ACLs", [_rules(context, each["matching_acls"]) for each in results], [{rule} for rule in rules])


def expect_enforcement(context: Context) -> None:
    topic, user = create_topic(context), new_user(context, context.cluster.security.mechanism)
    acl, leader = Acl(ACL_TOPIC, topic, LITERAL, f"User:{user.user}"), context.client.topic(topic).leaders[0]
    with context.set_up("creating a user"):
        add_user(context, user)
    with contextlib.closing(client_of(context, user, leader)) as client:
        def expect_errors(*expected: str) -> None:
            response = client.ask("produce", produce_body(context, {(topic, 0): encode_batch(some_records(1))}), leader)
            context.expect("errors of the user's Produce request", errors_in(response), list(expected))

        create(context, Rule(acl, DESCRIBE), Rule(acl, WRITE), Rule(acl, WRITE, DENY))
        expect_rules(context, [acl], [Rule(acl, DESCRIBE), Rule(acl, WRITE), Rule(acl, WRITE, DENY)])
        context.eventually(lambda: expect_errors("TOPIC_AUTHORIZATION_FAILED"))
        delete(context, Rule(acl, WRITE, DENY))
        context.eventually(expect_errors)
        delete(context, Rule(acl, WRITE))
        context.eventually(lambda: expect_errors("TOPIC_AUTHORIZATION_FAILED"))
        delete(context, Rule(acl, DESCRIBE))
        expect_rules(context, [acl], [])


@ACLS.scenario("ACLs are created, described, enforced and deleted", "An ACL is lost, changed or ignored, or remains after its deletion.")
def administration(context: Context) -> None:
    for _ in context.every_version(*APIS):
        name, first, second = context.name("resource"), f"User:{context.name('user')}", f"User:{context.name('user')}"
        topic = Acl(ACL_TOPIC, name, LITERAL, first)
        kept = [Rule(topic, READ), Rule(topic._replace(principal=second), WRITE), Rule(topic._replace(pattern_type=PREFIXED), WRITE),
                Rule(topic._replace(resource_type=ACL_TRANSACTIONAL_ID), WRITE), Rule(topic, WRITE, DENY, "127.0.0.1")]
        removed = [Rule(topic, WRITE), Rule(topic._replace(resource_type=ACL_GROUP), ALL)]
        acls = {rule.acl for rule in kept + removed}
        create(context, *kept, *removed)
        expect_rules(context, acls, kept + removed)
        delete(context, *removed)
        expect_rules(context, acls, kept)
        delete(context, *kept)
        expect_rules(context, acls, [])
    if logs_in_with_scram(context):
        expect_enforcement(context)
