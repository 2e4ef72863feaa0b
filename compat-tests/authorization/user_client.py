"""A connection with a user and a client id, which can also pipeline requests."""

import socket
from typing import Any, Self

from harness.broker import PATIENCE_SECONDS
from harness.schema_client import Fields, request, response_of


def password_of(user: str) -> str:
    return f"{user}-password"


class UserClient:
    """Logs in with SASL/PLAIN if it has a user. Raises ConnectionError once the broker has closed the connection."""

    def __init__(self, port: int, user: str | None = None, client_id: str = "test") -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_SECONDS)
        self.input = self.socket.makefile("rb")
        self.client_id = client_id.encode()
        if user:
            self.call("sasl_handshake", 1, mechanism="PLAIN")
            if self.call("sasl_authenticate", 1, auth_bytes=f"\0{user}\0{password_of(user)}".encode())["error_code"]:
                raise PermissionError(f"{user} cannot log in")

    def send(self, api: str, version: int, /, **fields: Any) -> None:
        self.socket.sendall(request(api, version, fields, 0, self.client_id))

    def receive(self, api: str, version: int) -> Fields:
        size = self.input.read(4)
        if not size:
            raise ConnectionError("closed by the broker")
        return response_of(api, version, self.input.read(int.from_bytes(size)))

    def call(self, api: str, version: int, /, **fields: Any) -> Fields:
        self.send(api, version, **fields)
        return self.receive(api, version)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.input.close()
        self.socket.close()
