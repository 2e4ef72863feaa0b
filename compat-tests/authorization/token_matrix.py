"""The four delegation token APIs and logins with tokens, on a broker that has a secret key. matrix.py covers a broker without one.

As a program, it runs against Apache Kafka and rewrites kafka_4_4_tokens.tsv.
"""

import hmac
import pathlib
import re
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from access_calls import PLAIN_MODULE, acl, new_topic, require
from harness import kafka
from harness.broker import PATIENCE_SECONDS
from harness.certificates import properties_file
from harness.schema_client import Fields
from matrix import Matrix, apache_kafka
from security.token_client import SCRAM, SECRET, TokenClient, principals, token_settings
from user_client import UserClient, password_of

RECORDED = pathlib.Path(__file__).with_name("kafka_4_4_tokens.tsv")
HOUR_MS = 3_600_000
DELEGATION_TOKEN, USER = 6, 7
DESCRIBE, CREATE_TOKENS, DESCRIBE_TOKENS = 8, 13, 14
# The requester has CreateTokens on the owner, the auditor DescribeTokens on the owner, and the viewer Describe on one token.
USERS = ["owner", "renewer", "requester", "auditor", "viewer", "stranger"]
SETTINGS = token_settings(USERS) | {"listener.name.plaintext.scram-sha-512.connections.max.reauth.ms": str(2 * HOUR_MS)}
PERIOD_FIELDS = {"renew": "renew_period_ms", "expire": "expiry_time_period_ms"}


def grant(user: str, operation: int, resource_type: int, name: str) -> Fields:
    return acl(user, "Read Topic", name) | {"operation": operation, "resource_type": resource_type}


class TokenMatrix:
    def __init__(self, port: int, admin: UserClient) -> None:
        self.port, self.admin, self.settle = port, admin, Matrix(port, admin).settle
        self.tokens: dict[str, Fields] = {"unknown": {"token_id": "unknown", "hmac": bytes(64)}}

    def describe(self, value: Any) -> str:
        """Tokens are shown by their names here, and times in hours from now."""
        if isinstance(value, list):
            return "[" + ", ".join(sorted(map(self.describe, value))) + "]"
        shown = {key: self.describe(item) if isinstance(item, list) else item for key, item in value.items() if key != "throttle_time_ms"}
        if value.get("token_id"):
            shown["token_id"] = next(name for name, token in self.tokens.items() if token["token_id"] == value["token_id"])
            shown["hmac"] = "valid" if value["hmac"] == hmac.digest(SECRET.encode(), value["token_id"].encode(), "sha512") else "invalid"
        shown |= {key: f"{round((item - 1000 * time.time()) / HOUR_MS):+}h" for key, item in value.items() if "timestamp" in key and item > 0}
        return " ".join(f"{key}={item}" for key, item in shown.items())

    def line(self, action: str, label: str, user: str, version: int, **fields: Any) -> str:
        """A user such as "token a" logs in with that token. A new token gets the label as its name."""
        with TokenClient(self.port, None if user.startswith("token ") else user) as client:
            if user.startswith("token "):
                assert client.present(self.tokens[user.removeprefix("token ")]).error == 0
            response = client.call(f"{action}_delegation_token", version, **fields)
        if response.get("token_id"):
            self.tokens[label] = response
        if action != "describe" and not response["error_code"]:
            self.settle()
        return f"{action} {label}\t{user}\t{version}\t{self.describe(response)}"

    def change(self, action: str, name: str, user: str, period_ms: int, version: int = 2) -> str:
        return self.line(action, f"{name} by {period_ms} ms", user, version, hmac=self.tokens[name]["hmac"], **{PERIOD_FIELDS[action]: period_ms})

    def login(self, label: str, token: Fields, mechanism: str = SCRAM[0], extension: str = ",tokenauth=true") -> str:
        with TokenClient(self.port) as client:
            response = client.present(token, mechanism, extension)
            outcome = f"error_code={response.error}"
            if not response.error and response.lifetime_ms:
                may_create = not client.call("create_topics", 7, topics=[new_topic("owned")], validate_only=True, timeout_ms=60_000)["topics"][0]["error_code"]
                outcome += f" session={round(response.lifetime_ms / HOUR_MS)}h has_the_rights_of_the_owner={may_create}"
        return f"login {label}\t{mechanism}\t1\t{outcome}"

    def creations(self) -> Iterator[str]:
        for_owner = {"owner_principal_type": "User", "owner_principal_name": "owner"}
        yield self.line("create", "a", "owner", 1, renewers=principals("renewer"), max_lifetime_ms=-1)
        yield self.line("create", "b", "owner", 2, max_lifetime_ms=5 * HOUR_MS)
        yield self.line("create", "c", "requester", 3, **for_owner, max_lifetime_ms=2**63 - 1)
        yield self.line("create", "d", "stranger", 3, owner_principal_type=None, owner_principal_name=None, max_lifetime_ms=0)
        for user in ("stranger", "auditor"):
            yield self.line("create", "for the owner", user, 3, **for_owner)
        yield self.line("create", "for another", "requester", 3, owner_principal_type="User", owner_principal_name="viewer")
        yield self.line("create", "with a group renewer", "owner", 3, renewers=[{"principal_type": "Group", "principal_name": "g"}])

    def descriptions(self) -> Iterator[str]:
        require(self.admin, "create_acls", 3, creations=[grant("viewer", DESCRIBE, DELEGATION_TOKEN, self.tokens["b"]["token_id"])])
        self.settle()
        for user in ("admin", *USERS):
            yield self.line("describe", "all", user, 3, owners=None)
        for version in (1, 2):
            yield self.line("describe", "all", "requester", version, owners=None)
        for owners in ([], ["renewer"], ["requester"], ["stranger", "nobody"]):
            yield self.line("describe", f"of {owners}", "admin", 3, owners=principals(*owners))
        yield self.line("describe", "of the owner", "stranger", 3, owners=principals("owner"))

    def logins(self) -> Iterator[str]:
        for mechanism in SCRAM:
            yield self.login("a", self.tokens["a"], mechanism)
            yield self.login("with a wrong HMAC", self.tokens["a"] | {"hmac": self.tokens["b"]["hmac"]}, mechanism)
        for name in ("b", "c", "d", "unknown"):
            yield self.login(name, self.tokens[name])
        yield self.login("without tokenauth", self.tokens["a"], extension="")
        yield self.login("with tokenauth=false", self.tokens["a"], extension=",tokenauth=false")
        yield self.line("create", "again", "token a", 3)
        yield self.line("describe", "all", "token a", 3, owners=None)
        for action in PERIOD_FIELDS:
            yield self.change(action, "a", "token a", -1)

    def changes(self) -> Iterator[str]:
        for action in PERIOD_FIELDS:
            yield self.change(action, "unknown", "owner", -1)
            for user in ("admin", "requester", "renewer"):
                yield self.change(action, "c", user, HOUR_MS)
            for name, user, period_ms, version in (("a", "renewer", 3 * HOUR_MS, 1), ("a", "owner", 30 * HOUR_MS, 2), ("b", "owner", 2**63 - 1, 2)):
                yield self.change(action, name, user, period_ms, version)
        for period_ms in (-1, 0):
            yield self.change("renew", "a", "owner", period_ms)
        yield self.change("expire", "b", "owner", 0)
        time.sleep(0.002)  # on Kafka, a token is valid during the millisecond of its expiry
        yield self.login("after its expiry", self.tokens["b"])
        for action in PERIOD_FIELDS:
            for user in ("stranger", "owner"):
                yield self.change(action, "b", user, HOUR_MS)
        yield self.line("describe", "after an expiry", "owner", 3, owners=None)
        for name, user in (("b", "owner"), ("a", "stranger"), ("a", "renewer"), ("a", "owner")):
            yield self.change("expire", name, user, -1)
        yield self.login("after its removal", self.tokens["a"])
        yield self.line("describe", "after removals", "owner", 3, owners=None)

    def lines(self) -> Iterator[str]:
        yield "request\tprincipal\tversion\tresponse"
        require(self.admin, "create_acls", 3, creations=[grant("requester", CREATE_TOKENS, USER, "User:owner"), acl("owner", "Create Topic", "owned"),
                                                         grant("auditor", DESCRIBE_TOKENS, USER, "User:owner")])
        self.settle()
        for part in (self.creations, self.descriptions, self.logins, self.changes):
            yield from part()


def transcript(port: int) -> list[str]:
    with UserClient(port, "admin") as admin:
        return list(TokenMatrix(port, admin).lines())


def tool_transcript(port: int) -> list[str]:
    """The exit codes and the output of kafka-delegation-tokens.sh, without ids, HMACs and times."""
    login = f'{PLAIN_MODULE} required username=admin password="{password_of("admin")}";'
    config = properties_file({"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": login})
    outputs = []

    def tool(*arguments: str) -> str:
        command = kafka.java("org.apache.kafka.tools.DelegationTokenCommand", "--bootstrap-server", f"127.0.0.1:{port}", "--command-config", config, *arguments)
        done = subprocess.run(command, capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS, check=False)
        shown = re.sub(r"\S{86}==|\d{4}-\d\d-\d\dT\d\d:\d\d|(?<!\S)[\w-]{22}(?!\S)", "*", done.stdout)
        outputs.append(" ".join([str(done.returncode), *shown.split(), *re.findall(r"DelegationToken\w+Exception", done.stderr)[:1]]))
        return done.stdout

    created = tool("--create", "--max-life-time-period", "-1", "--owner-principal", "User:tool", "--renewer-principal", "User:admin")
    password = "--hmac=" + re.findall(r"\S{86}==", created)[0]
    tool("--describe", "--owner-principal", "User:tool")
    tool("--renew", "--renew-time-period", "-1", password)
    for _ in range(2):
        tool("--expire", "--expiry-time-period", "-1", password)
    return outputs


if __name__ == "__main__":
    with apache_kafka(SETTINGS) as kafka_port:
        RECORDED.write_text("\n".join(transcript(kafka_port)) + "\n")
