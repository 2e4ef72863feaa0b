"""SCRAM credentials, only for users of the run. Their passwords are random, and no report has them."""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import secrets
from collections.abc import Mapping

from braid_compat.checks.context import Context, errors_in
from braid_compat.checks.features.offers import offered
from braid_compat.checks.scenario import Feature
from braid_compat.client.cleanup import SCRAM_MECHANISMS
from braid_compat.client.connection import Unanswered
from braid_compat.client.routing import Client
from braid_compat.client.security import SCRAM_HASHES, Security
from braid_compat.results import FEATURES

ALTER, DESCRIBE = "alter_user_scram_credentials", "describe_user_scram_credentials"
ITERATIONS = 4096  # the fewest that Kafka accepts


def probe(context: Context) -> None:
    offered(context, context.call(DESCRIBE, users=[{"name": context.name("user")}]), "SECURITY_DISABLED")


SCRAM_USERS = Feature("SCRAM users", FEATURES, (ALTER, DESCRIBE), probe)


def new_user(context: Context, mechanism: str, name: str = "") -> Security:
    return Security(context.cluster.security.tls, mechanism, name or context.name("user"), secrets.token_hex(32))


def add_user(context: Context, user: Security, iterations: int = ITERATIONS) -> None:
    salt = secrets.token_bytes(32)
    public = {"name": user.user, "mechanism": SCRAM_MECHANISMS[user.mechanism], "iterations": iterations}
    salted = hashlib.pbkdf2_hmac(SCRAM_HASHES[user.mechanism], user.password.encode(), salt, iterations)
    try:
        results = context.ok(ALTER, upsertions=[{**public, "salt": salt, "salted_password": salted}])["results"]
    finally:
        context.last = dataclasses.replace(context.last, request={"upsertions": [public]})
    context.expect("number of results", len(results), 1)


def delete_user(context: Context, user: Security) -> None:
    context.ok(ALTER, deletions=[{"name": user.user, "mechanism": SCRAM_MECHANISMS[user.mechanism]}])


def expect_credentials(context: Context, name: str, iterations: Mapping[str, int]) -> None:
    """`iterations` has the user's mechanisms."""
    def are_described() -> None:
        for node in context.cluster.brokers:
            response = context.call(DESCRIBE, node=node, users=[{"name": name}])
            context.expect("errors", [each for each in errors_in(response) if iterations or each != "RESOURCE_NOT_FOUND"], [])
            described = {each["mechanism"]: each["iterations"] for own in response["results"] if own["user"] == name for each in own["credential_infos"]}
            context.expect("iterations by mechanism", described, {SCRAM_MECHANISMS[mechanism]: count for mechanism, count in iterations.items()})

    context.eventually(are_described)


def logs_in_with_scram(context: Context) -> bool:
    """Only then can a scenario log in as a user of its own."""
    if context.cluster.security.mechanism in SCRAM_MECHANISMS and context.cluster.shared_versions(ALTER):
        return True
    context.leave_out_effect("logging in as a user of the run needs a listener with SCRAM")
    return False


def client_of(context: Context, user: Security, node: int) -> Client:
    """It has logged in at the broker."""
    client = Client(dataclasses.replace(context.cluster, security=user), context.client.guard, node)
    context.eventually(lambda: context.expect("whether the user can log in", _can_log_in(client), True))
    return client


def _can_log_in(client: Client) -> bool:
    try:
        client.connection(None, client.home)
    except Unanswered:
        return False
    return True


def expect_login(context: Context, user: Security, succeeds: bool) -> None:
    def on_every_broker() -> None:
        for node in context.cluster.brokers:
            with contextlib.closing(Client(dataclasses.replace(context.cluster, security=user), context.client.guard, node)) as client:
                context.expect(f"whether the user can log in at broker {node}", _can_log_in(client), succeeds)

    context.eventually(on_every_broker)


def expect_only_current_password(context: Context) -> None:
    old = new_user(context, context.cluster.security.mechanism)
    new = new_user(context, old.mechanism, old.user)
    add_user(context, old)
    expect_login(context, old, True)
    add_user(context, new)
    expect_login(context, new, True)
    expect_login(context, old, False)
    delete_user(context, new)
    expect_login(context, new, False)


@SCRAM_USERS.scenario("SCRAM credentials are set, described, used and deleted", "A new user cannot log in, or an old password still works.")
def administration(context: Context) -> None:
    name, other = context.name("user"), new_user(context, "SCRAM-SHA-256")
    weak, strong = (new_user(context, mechanism, name) for mechanism in SCRAM_MECHANISMS)
    for user in (other, weak):
        add_user(context, user)
    add_user(context, strong, ITERATIONS + 1)
    expect_credentials(context, name, {weak.mechanism: ITERATIONS, strong.mechanism: ITERATIONS + 1})
    add_user(context, weak, ITERATIONS + 2)
    delete_user(context, strong)
    expect_credentials(context, name, {weak.mechanism: ITERATIONS + 2})
    delete_user(context, weak)
    expect_credentials(context, name, {})
    expect_credentials(context, other.user, {other.mechanism: ITERATIONS})
    if logs_in_with_scram(context):
        expect_only_current_password(context)
