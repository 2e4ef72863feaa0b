"""Any Kafka request as a dictionary for braid_compat's codec: as bytes, on one connection, or through its routing client."""

import contextlib
from collections.abc import Iterable
from typing import Any

from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import Address, decode, request_frame
from braid_compat.client.guard import Guard
from braid_compat.client.routing import Client as RoutingClient
from braid_compat.protocol.codec import Codec, Fields, write_varint
from braid_compat.protocol.errors import values_of
from braid_compat.protocol.schemas import api_named
from harness.broker import PATIENCE_SECONDS
from harness.server_process import HOST
from harness.wire import Client

__all__ = ["Codec", "Fields", "api_named", "call", "call_routed", "first_error", "request", "response_of", "routing_client", "write_varint"]


def request(api: str, version: int, values: Fields, correlation_id: int = 7, client_id: bytes | None = None) -> bytes:
    """The frame of a request such as "elect_leaders"."""
    return request_frame(api, version, values, correlation_id, client_id)


def response_of(api: str, version: int, received: bytes) -> Fields:
    """`received` begins with the correlation id. It does not raise AssertionError, which callers take for a closed connection."""
    response = decode(api, version, received[4:])
    if isinstance(response, str):
        raise ValueError(f"the response to {api} is {response}: {received[:200]!r}")
    return response


def call(target: Client | int, name: str, version: int, values: Fields, client_id: bytes | None = None) -> Fields:
    """Sends a request on a connection, or on a new one to a loopback port, and returns the response."""
    if isinstance(target, int):
        with Client(target) as client:
            return call(client, name, version, values, client_id)
    return response_of(name, version, target.round_trip(request(name, version, values, client_id=client_id)))


def first_error(response: Any) -> int:
    """The first error code anywhere in a response, or 0."""
    return int(next(filter(None, values_of(response, "error_code")), 0))


class _NoGuard(Guard):
    """A test owns its brokers."""

    def __init__(self) -> None:
        pass

    def check(self, api: str, version: int, body: bytes) -> None:
        pass

    def observe(self, api: str, response: Fields) -> None:
        pass


class _LoopbackCluster(ClusterInfo):
    def address(self, node: int) -> Address:
        """Some tests advertise host names that do not resolve."""
        return HOST, super().address(node)[1]


def routing_client(ports: Iterable[int]) -> RoutingClient:
    """It connects at its first request, and looks up leaders and coordinators only at these ports. Set its `versions` for each API."""
    cluster = _LoopbackCluster.undiscovered([(HOST, port) for port in ports], PATIENCE_SECONDS)
    return RoutingClient(cluster, _NoGuard(), max(cluster.bootstrap), client_id=None)


def call_routed(port: int, api: str, version: int, values: Fields) -> Fields:
    """Sends a request to its leader or coordinator until the response has no error. A lost response raises Unanswered."""
    with contextlib.closing(routing_client([port])) as client:
        client.versions[api] = version
        response = client.call(api, values, is_transient=lambda each: first_error(each) != 0)
    assert not first_error(response), f"{api} still fails: {response}"
    return response
