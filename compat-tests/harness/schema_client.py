"""Sends any Kafka request, given as a dictionary for braid_compat.protocol.codec."""

import io

from braid_compat.protocol.codec import Codec, Fields, read_varint, write_varint
from braid_compat.protocol.schemas import api_named
from harness.wire import Client, frame, header

__all__ = ["Codec", "Fields", "api_named", "call", "read_varint", "write_varint"]


def call(target: Client | int, name: str, version: int, values: Fields) -> Fields:
    """Sends a request such as "elect_leaders" on a connection, or on a new one to a loopback port, and returns the response."""
    if isinstance(target, int):
        with Client(target) as client:
            return call(client, name, version, values)
    api = api_named(name)
    request, response = api.messages
    codec = Codec(request, version)
    received = target.round_trip(frame(header(api.key, version, flexible=codec.flexible) + codec.write_struct(request.fields, values)))
    header_bytes = 5 if codec.flexible and name != "api_versions" else 4
    return Codec(response, version).read_struct(response.fields, io.BytesIO(received[header_bytes:]))
