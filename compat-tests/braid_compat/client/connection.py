"""One connection to a broker. Nothing else in the suite writes to a socket."""

from __future__ import annotations

import collections
import functools
import io
import socket
import ssl
import struct
import time
from typing import Any, Union

from braid_compat.client.guard import UNDECODABLE, Denied, Guard
from braid_compat.client.security import LoginFailed, Security
from braid_compat.limits import FRAME_BYTES_MAX
from braid_compat.protocol.codec import Codec, Fields, read_exactly, read_fixed, read_varint
from braid_compat.protocol.errors import UNSUPPORTED_VERSION
from braid_compat.protocol.schemas import api_named

Address = tuple[str, int]
Response = Union[Fields, str]  # its fields, or one of the texts below
CLOSED, NONE_YET, GARBAGE, UNKNOWN_VERSION = "closed", "none yet", "garbage", "a response in a version that Kafka does not have"
CLIENT_ID = "braid-compat"
RECEIVE_BYTES = 1 << 18
# What reading a response raises if it can be decoded but makes no sense, such as one that lacks the topic that was asked for.
# The last two arise when a later request repeats a name or a number from it.
UNEXPECTED_RESPONSE = (ArithmeticError, AttributeError, LookupError, RuntimeError, TypeError, ValueError, Denied, struct.error)


class Unanswered(Exception):
    """The broker cannot be reached, or did not respond to a request that the runner itself needs."""


class Unreachable(Unanswered):
    """There is no TCP connection."""


def address_text(address: Address) -> str:
    return f"[{address[0]}]:{address[1]}" if ":" in address[0] else f"{address[0]}:{address[1]}"


def _connected(address: Address, security: Security, timeout: float) -> socket.socket:
    try:
        plain = socket.create_connection(address, timeout)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    except (OSError, OverflowError, ValueError) as error:
        cause = "its name cannot be resolved" if isinstance(error, (socket.gaierror, UnicodeError)) else getattr(error, "strerror", None) or error
        raise Unreachable(f"cannot connect to {address_text(address)}: {cause}") from None
    try:
        return security.tls.wrap_socket(plain, server_hostname=address[0]) if security.tls else plain
    except (OSError, ValueError) as error:
        plain.close()
        remedy = "; check ssl.truststore.location and the host's name" * isinstance(error, ssl.SSLCertVerificationError)
        raise Unanswered(f"the TLS handshake with {address_text(address)} failed: {error}{remedy}") from None


class ResponseCodec(Codec):
    """Like Kafka's client, it refuses a null where the protocol allows none."""

    def read(self, field: Any, source: io.BytesIO, as_array: bool) -> Any:
        value = super().read(field, source, as_array)
        if value is None and (self.version not in field.nullable or field.is_array != as_array):
            raise EOFError(f"{field.name} is null")
        return value


@functools.cache
def codecs(api: str, version: int) -> tuple[Codec, Codec]:
    request, response = api_named(api).messages
    return Codec(request, version), ResponseCodec(response, version)


def encode(api: str, version: int, body: Fields | bytes) -> bytes:
    return body if isinstance(body, bytes) else codecs(api, version)[0].write_struct(api_named(api).messages[0].fields, body)


def request_frame(api: str, version: int, body: Fields | bytes, correlation_id: int, client_id: bytes | None) -> bytes:
    """A whole request, from its size on."""
    header = struct.pack(">hhih", api_named(api).key, version, correlation_id, -1 if client_id is None else len(client_id)) + (client_id or b"")
    header += b"\0" if codecs(api, version)[0].flexible else b""
    encoded = encode(api, version, body)
    return struct.pack(">i", len(header) + len(encoded)) + header + encoded


def decode(api: str, version: int, frame: bytes) -> Response:
    """`frame` begins after the correlation id."""
    message, source = api_named(api).messages[1], io.BytesIO(frame)
    try:
        if api == "api_versions":  # its header has no tags, and the refusal of a version is in version 0
            version = 0 if struct.unpack_from(">h", frame)[0] == UNSUPPORTED_VERSION else version
        elif version in message.flexible:
            for _ in range(read_varint(source)):
                read_varint(source)
                read_exactly(source, read_varint(source))
        if version not in message.versions:
            return UNKNOWN_VERSION
        fields = codecs(api, version)[1].read_struct(message.fields, source)
    except (*UNDECODABLE, OverflowError):
        return GARBAGE
    surplus = len(frame) - source.tell()
    return {**fields, "surplus_bytes": surplus} if surplus else fields


class Connection:
    """Connects and logs in, or raises Unanswered. Responses are received in the order of the requests."""

    def __init__(self, address: Address, security: Security, guard: Guard, timeout: float) -> None:
        self._guard, self._timeout = guard, timeout
        self._due: collections.deque[tuple[str, int, int]] = collections.deque()  # API, version and correlation id
        self._received = bytearray()
        self._correlation_id = 0
        self._ended = False
        self._socket = _connected(address, security, timeout)
        try:
            security.log_in(self.ask)
        except (LoginFailed, ValueError) as error:
            self.close()
            raise Unanswered(f"cannot log in at {address_text(address)}: {error}") from None

    @property
    def is_over(self) -> bool:
        """Whether it has ended, and no response is due."""
        return self._ended and not self._due

    @property
    def is_busy(self) -> bool:
        """Whether a response is due."""
        return bool(self._due)

    def send(self, api: str, version: int, body: Fields | bytes, client_id: str | None = CLIENT_ID, has_response: bool = True) -> None:
        """Raises guard.Denied."""
        encoded = encode(api, version, body)
        self._guard.check(api, version, encoded)
        self._correlation_id += 1
        frame = request_frame(api, version, encoded, self._correlation_id, None if client_id is None else client_id.encode())
        if has_response:
            self._due.append((api, version, self._correlation_id))
        try:
            self._socket.settimeout(self._timeout)
            self._socket.sendall(frame)
        except OSError:
            self._ended = True  # earlier requests may still have their responses

    def receive(self, deadline: float) -> Response:
        """The next response. After NONE_YET at the deadline, which is a time.monotonic(), it is still due."""
        api, version, correlation_id = self._due[0]
        frame = self._next_frame(deadline)
        if frame == NONE_YET:
            return NONE_YET
        self._due.popleft()
        if isinstance(frame, str):
            response: Response = frame
        else:
            response = decode(api, version, frame[4:]) if frame[:4] == struct.pack(">i", correlation_id) else GARBAGE
        if isinstance(response, dict):
            self._guard.observe(api, response)
        elif response in (CLOSED, GARBAGE):
            self.close()
        return response

    def ask(self, api: str, version: int, body: Fields) -> Response:
        """For a connection on which no response is due."""
        self.send(api, version, body)
        return self.receive(time.monotonic() + self._timeout)

    def close(self) -> None:
        self._ended = True
        self._received.clear()
        self._socket.close()

    def _next_frame(self, deadline: float) -> bytes | str:
        while True:
            if len(self._received) >= 4:
                size = read_fixed(io.BytesIO(self._received[:4]), ">i")
                if not 4 <= size <= FRAME_BYTES_MAX:
                    return GARBAGE
                if len(self._received) >= 4 + size:
                    frame = bytes(self._received[4:4 + size])
                    del self._received[:4 + size]
                    return frame
            try:
                self._socket.settimeout(max(deadline - time.monotonic(), 0.001))
                data = self._socket.recv(RECEIVE_BYTES)
            except socket.timeout:
                return NONE_YET
            except OSError:
                return CLOSED
            if not data:
                return CLOSED
            self._received += data
            if time.monotonic() > deadline + self._timeout:  # a broker that trickles bytes cannot hold the scenario
                return NONE_YET
