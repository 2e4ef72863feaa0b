"""Client telemetry (KIP-714) over a raw socket: subscriptions, OTLP payloads, and a client instance that pushes them."""

import base64
import struct
from collections.abc import Iterable
from typing import Self

from harness.config_calls import CLIENT_METRICS
from harness.schema_client import Fields, call, write_varint
from harness.wire import Client

Text = str | bytes
Attributes = Iterable[tuple[Text, Text]]
DELTA, CUMULATIVE = 1, 2


def subscribe(port: int, name: str = "all", configs: dict[str, str] | None = None) -> None:
    """Replaces a subscription, by default with one for all metrics of all clients. Empty `configs` delete it."""
    values = {"metrics": "*", "interval.ms": "300000"} if configs is None else configs
    resource = {"resource_type": CLIENT_METRICS, "resource_name": name, "configs": [{"name": key, "value": value} for key, value in values.items()]}
    (response,) = call(port, "alter_configs", 2, {"resources": [resource]})["responses"]
    assert response["error_code"] == 0, response


def nested(number: int, content: Text) -> bytes:
    data = content.encode() if isinstance(content, str) else content
    return write_varint(number << 3 | 2) + write_varint(len(data)) + data


def key_values(number: int, attributes: Attributes) -> bytes:
    return b"".join(nested(number, nested(1, key) + nested(2, nested(1, value))) for key, value in attributes)


def data_point(value: float, attributes: Attributes) -> bytes:
    number = struct.pack("<Bq", 6 << 3 | 1, value) if isinstance(value, int) else struct.pack("<Bd", 4 << 3 | 1, value)
    return nested(1, number + key_values(7, attributes))


def gauge(name: Text, value: float, attributes: Attributes = ()) -> bytes:
    return nested(1, name) + nested(5, data_point(value, attributes))


def counter(name: Text, value: float, attributes: Attributes = (), temporality: int = CUMULATIVE) -> bytes:
    return nested(1, name) + nested(7, data_point(value, attributes) + bytes([2 << 3, temporality, 3 << 3, 1]))


def payload(*metrics: bytes, resource: Attributes = ()) -> bytes:
    return nested(1, nested(1, key_values(1, resource)) + nested(2, b"".join(nested(2, metric) for metric in metrics)))


class Instance:
    """A connection that has requested its subscription."""

    def __init__(self, port: int, client_id: bytes = b"test", instance_id: bytes = b"") -> None:
        self.client, self.client_id = Client(port), client_id
        self.subscription = self.call("get_telemetry_subscriptions", client_instance_id=instance_id)
        assert self.subscription["error_code"] == 0, self.subscription
        self.id: bytes = self.subscription["client_instance_id"]
        self.text_id = base64.urlsafe_b64encode(self.id).decode().rstrip("=")

    def call(self, name: str, **fields: object) -> Fields:
        return call(self.client, name, 0, fields, self.client_id)

    def push(self, metrics: bytes, **fields: object) -> int:
        """Returns the error code."""
        own = {"client_instance_id": self.id, "subscription_id": self.subscription["subscription_id"], "metrics": metrics}
        return int(self.call("push_telemetry", **(own | fields))["error_code"])

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.client.close()
