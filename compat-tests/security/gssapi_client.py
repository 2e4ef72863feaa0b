"""The client's side of SASL GSSAPI on a raw socket, with MIT's library, so that a test decides every message."""

import ctypes
import os
import pathlib

from harness.kdc import BROKER
from harness.schema_client import request, response_of
from harness.wire import frame
from login_client import LoginClient

LIBRARY = ctypes.CDLL("libgssapi_krb5.so.2")
MUTUAL, INTEGRITY = 2, 32
NO_LAYER = b"\1\0\0\0"


class Buffer(ctypes.Structure):
    _fields_ = (("length", ctypes.c_size_t), ("value", ctypes.POINTER(ctypes.c_char)))

    @classmethod
    def of(cls, data: bytes) -> Buffer:
        return cls(len(data), ctypes.create_string_buffer(data))

    def data(self) -> bytes:
        return ctypes.string_at(self.value, self.length)


def call(function: str, *arguments: object) -> None:
    minor = ctypes.c_int32()
    major = getattr(LIBRARY, function)(ctypes.byref(minor), *arguments)
    assert major in (0, 1), f"{function}: major {major:#x}, minor {minor.value}"


class Initiator:
    """A security context, whose first token is `token`."""

    def __init__(self, cache: pathlib.Path, service: str = BROKER, mutual: bool = True) -> None:
        self.mutual, self._target, self._context = mutual, ctypes.c_void_p(), ctypes.c_void_p()
        call("gss_krb5_ccache_name", os.fsencode(cache), None)
        call("gss_import_name", ctypes.byref(Buffer.of(service.encode())), None, ctypes.byref(self._target))
        self.token = self.step(b"")

    def step(self, reply: bytes) -> bytes:
        output = Buffer()
        call("gss_init_sec_context", None, ctypes.byref(self._context), self._target, None, INTEGRITY | MUTUAL * self.mutual, 0, None,
             ctypes.byref(Buffer.of(reply)), None, ctypes.byref(output), None, None)
        return output.data()

    def wrap(self, message: bytes) -> bytes:
        output = Buffer()
        call("gss_wrap", self._context, 0, 0, ctypes.byref(Buffer.of(message)), None, ctypes.byref(output))
        return output.data()

    def unwrap(self, token: bytes) -> bytes:
        output = Buffer()
        call("gss_unwrap", self._context, ctypes.byref(Buffer.of(token)), ctypes.byref(output), None, None)
        return output.data()


def token_request(token: bytes) -> bytes:
    return request("sasl_authenticate", 1, {"auth_bytes": token})


class GssapiClient(LoginClient):
    lifetime_ms = 0

    def send_token(self, token: bytes) -> tuple[int, bytes]:
        """The error code, and the broker's token or else its error message."""
        if self.raw_tokens:
            return 0, self.round_trip(frame(token))
        response = response_of("sasl_authenticate", 1, self.round_trip(token_request(token)))
        self.lifetime_ms = response["session_lifetime_ms"]
        return response["error_code"], (response["error_message"] or "").encode() if response["error_code"] else response["auth_bytes"]

    def reach_last_message(self, initiator: Initiator, version: int = 1) -> None:
        assert self.handshake("GSSAPI", version)[0] == 0
        error, token = self.send_token(initiator.token)
        assert error == 0, token
        if initiator.mutual:
            _, token = self.send_token(initiator.step(token))
        assert initiator.unwrap(token)[0] == NO_LAYER[0]

    def log_in_with(self, initiator: Initiator, choice: bytes = NO_LAYER) -> int:
        """The last error code. `choice` is the security layer, the buffer size and the authorization id."""
        self.reach_last_message(initiator)
        return self.send_token(initiator.wrap(choice))[0]
