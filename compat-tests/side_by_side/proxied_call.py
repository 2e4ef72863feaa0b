"""A request on its way through the proxy, and its response, as values that a fault can change."""

import collections
import copy
import functools
import io
import struct
import threading
from collections.abc import Callable, Collection
from typing import Any

from braid_compat.protocol.codec import Codec, Fields, write_varint
from braid_compat.protocol.schemas import API_KEYS, Field, api_named

API_NAMES = {key: name for name, key in API_KEYS.items()}
REQUEST, RESPONSE = range(2)
CLIENT_ID_AT = 8  # in a request, after the API key, the version and the correlation id


class TaggingCodec(Codec):
    """It also sends tagged fields, so that a changed ApiVersions response keeps the broker's features."""

    def write_struct(self, fields: list[Field], values: Fields) -> bytes:
        encoded = super().write_struct(fields, values)
        tagged = sorted((field.tag or 0, self.write(field, values[field.name], field.is_array))
                        for field in fields if self.version in field.tagged and field.name in values)
        if not tagged:
            return encoded
        return encoded[:-1] + write_varint(len(tagged)) + b"".join(write_varint(tag) + write_varint(len(data)) + data for tag, data in tagged)


@functools.cache
def _codec(api: str, version: int, side: int) -> Codec:
    return TaggingCodec(api_named(api).messages[side], version)


def _encode(api: str, version: int, side: int, values: Fields) -> bytes:
    return _codec(api, version, side).write_struct(api_named(api).messages[side].fields, values)


def _decode(api: str, version: int, side: int, body: bytes) -> Fields:
    return _codec(api, version, side).read_struct(api_named(api).messages[side].fields, io.BytesIO(body))


def _header_tags(api: str, version: int, side: int) -> bytes:
    """Neither the suite nor Braid puts tagged fields into a header."""
    return b"\0" if _codec(api, version, side).flexible and (api, side) != ("api_versions", RESPONSE) else b""


class Call:
    """A fault may change `request`, and then `response`. Reading `response` forwards the request; setting it first keeps the request from the broker.
    A message that is not changed passes as its original bytes. Raising ConnectionError closes the connection."""

    def __init__(self, frame: bytes, exchange: Callable[[bytes, bool], bytes]) -> None:
        key, self.version, _, id_length = struct.unpack_from(">hhih", frame)
        self.api, self._exchange = API_NAMES[key], exchange
        header_end = CLIENT_ID_AT + 2 + max(id_length, 0)
        self._correlation_id, self._client_id = frame[4:CLIENT_ID_AT], frame[CLIENT_ID_AT:header_end]
        self._body = frame[header_end + len(_header_tags(self.api, self.version, REQUEST)):]
        self._received = b""  # the body of the broker's response, unless a fault has replaced it
        self.number = 0  # among the calls of this API, from 1
        self.memory: dict[Any, Any] = {}  # shared by all calls of one Rewriter

    @functools.cached_property
    def _original(self) -> Fields:
        return _decode(self.api, self.version, REQUEST, self._body)

    @property
    def request(self) -> Fields:
        if "_request" not in vars(self):
            self._request = copy.deepcopy(self._original)
        return self._request

    @property
    def response(self) -> Fields:
        """It is empty for a Produce request with acks=0."""
        if "_response" not in vars(self):
            self._received = self._forward()
            self._response = _decode(self.api, self.version, RESPONSE, self._received) if self._received else {}
        return self._response

    @response.setter
    def response(self, values: Fields) -> None:
        self._response, self._received = values, b""

    def ask(self, api: str, version: int, body: Fields) -> Fields:
        """Sends a request of the proxy's own on the same connection."""
        received = self._send(api, version, _encode(api, version, REQUEST, body), body.get("acks") != 0)
        return _decode(api, version, RESPONSE, received) if received else {}

    def finish(self) -> bytes:
        """The frame for the client, or nothing if it expects no response."""
        if "_response" not in vars(self):
            body = self._forward()
        elif not self._has_response():
            body = b""
        elif self._received and self._response == _decode(self.api, self.version, RESPONSE, self._received):
            body = self._received
        else:
            body = _encode(self.api, self.version, RESPONSE, self._response)
        return body and self._correlation_id + _header_tags(self.api, self.version, RESPONSE) + body

    def _has_response(self) -> bool:
        return self.api != "produce" or self._original["acks"] != 0

    def _forward(self) -> bytes:
        is_changed = "_request" in vars(self) and self._request != self._original
        return self._send(self.api, self.version, _encode(self.api, self.version, REQUEST, self._request) if is_changed else self._body, self._has_response())

    def _send(self, api: str, version: int, body: bytes, has_response: bool) -> bytes:
        header = struct.pack(">hh", API_KEYS[api], version) + self._correlation_id + self._client_id + _header_tags(api, version, REQUEST)
        return self._exchange(header + body, has_response)[len(self._correlation_id) + len(_header_tags(api, version, RESPONSE)):]


class Rewriter:
    """Applies `change` to the calls of these APIs. Each connection's thread calls serve()."""

    def __init__(self, apis: Collection[str], change: Callable[[Call], object]) -> None:
        self._apis, self._change = apis, change
        self._memory: dict[Any, Any] = {}
        self._counts: collections.Counter[str] = collections.Counter()
        self._counting = threading.Lock()

    def serve(self, call: Call) -> bytes:
        if call.api in self._apis:
            with self._counting:
                self._counts[call.api] += 1
                call.number, call.memory = self._counts[call.api], self._memory
            self._change(call)
        return call.finish()
