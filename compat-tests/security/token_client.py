"""A connection that logs in with a password or a delegation token, and then sends any request."""

import base64
from typing import Any

from authorization.access_calls import secured
from authorization.user_client import password_of
from harness.schema_client import Fields, call
from harness.secure_broker import PLAIN_MODULE, SCRAM_MODULE
from security.login_client import LoginClient, SaslResponse

SECRET = "hush-token-secret"
SCRAM = ("SCRAM-SHA-256", "SCRAM-SHA-512")
DISABLED, NOT_ALLOWED = 61, 64


def token_settings(users: list[str]) -> dict[str, str]:
    """For both Braid and Kafka. The users log in with PLAIN, and their tokens with SCRAM."""
    return secured(users) | {"delegation.token.secret.key": SECRET, "sasl.enabled.mechanisms": ",".join(("PLAIN", *SCRAM)),
                             "connection.failed.authentication.delay.ms": "0",
                             **{f"listener.name.plaintext.{name.lower()}.sasl.jaas.config": f"{SCRAM_MODULE};" for name in SCRAM}}


def plain_login(user: str) -> dict[str, str]:
    """The settings for --command-config."""
    return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
            "sasl.jaas.config": f'{PLAIN_MODULE} username={user} password="{password_of(user)}";'}


def principals(*users: str) -> list[Fields]:
    return [{"principal_type": "User", "principal_name": user} for user in users]


def token_password(token: Fields) -> str:
    return base64.b64encode(token["hmac"]).decode()


class TokenClient(LoginClient):
    def __init__(self, port: int, user: str | None = None) -> None:
        super().__init__(port)
        if user:
            assert self.log_in("PLAIN", user, password_of(user)).error == 0

    def present(self, token: Fields, mechanism: str = SCRAM[0], extension: str = ",tokenauth=true") -> SaslResponse:
        assert self.handshake(mechanism)[0] == 0
        return self.scram("sha" + mechanism[-3:], token["token_id"], token_password(token), extensions=extension)

    def call(self, api: str, version: int, /, **fields: Any) -> Fields:
        return call(self, api, version, fields, b"test")
