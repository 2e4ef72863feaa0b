"""A source with one partition for each topic, whose Fetch responses a test chooses. It has no topic ids and no fetch sessions."""

import contextlib
import io
import socket
import socketserver
import struct
import threading
import time
from collections.abc import Callable
from typing import Any

from harness.schema_client import Codec, Fields, api_named, write_varint
from harness.server_process import HOST
from harness.wire import frame

VERSIONS = {"api_versions": 0, "metadata": 8, "fetch": 12, "list_offsets": 5, "describe_configs": 2, "list_groups": 2}
LEADER_EPOCH = 9


class TaggingCodec(Codec):
    def write_struct(self, fields: list[Any], values: Fields) -> bytes:
        written = super().write_struct(fields, values)
        tagged = [(field.tag, self.write(field, values[field.name], field.is_array)) for field in fields if field.tag is not None and field.name in values]
        if not tagged:
            return written
        return written[:-1] + write_varint(len(tagged)) + b"".join(write_varint(tag) + write_varint(len(data)) + data for tag, data in tagged)


class ScriptedSource(socketserver.ThreadingTCPServer):
    """`topics` maps a name to a function from the partition of a Fetch request to that of the response."""
    daemon_threads = True

    def __init__(self, topics: dict[str, Callable[[Fields], Fields]]) -> None:
        super().__init__((HOST, 0), socketserver.BaseRequestHandler)
        self.topics, self.port = topics, self.server_address[1]
        self.configs: dict[str, dict[str, str]] = {}
        self.instead_of_fetch: bytes | None = None
        self.versions = dict(VERSIONS)  # the highest that it announces
        self.throttle_ms = 0
        self.log_start: Callable[[], int] = lambda: 0
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()

    def finish_request(self, request: Any, client_address: Any) -> None:
        connection: socket.socket = request
        names = {api_named(name).key: name for name in VERSIONS | self.versions}
        with contextlib.suppress(OSError), connection.makefile("rb") as stream:
            while size := stream.read(4):
                body = io.BytesIO(stream.read(int.from_bytes(size)))
                key, version, correlation_id, client_id_bytes = struct.unpack(">hhih", body.read(10))
                asked, told = api_named(names[key]).messages
                codec = Codec(asked, version)
                body.read(client_id_bytes + codec.flexible)
                fields = getattr(self, names[key])(codec.read_struct(asked.fields, body))
                encoded = TaggingCodec(told, version).write_struct(told.fields, fields)
                whole = frame(struct.pack(">i", correlation_id) + bytes(codec.flexible) + encoded)
                connection.sendall((names[key] == "fetch" and self.instead_of_fetch) or whole)

    def api_versions(self, _: Fields) -> Fields:
        return {"api_keys": [{"api_key": api_named(name).key, "max_version": version} for name, version in self.versions.items()]}

    def metadata(self, request: Fields) -> Fields:
        names = list(self.topics) if request["topics"] is None else [topic["name"] for topic in request["topics"]]
        partition = {"leader_id": 1, "leader_epoch": LEADER_EPOCH, "replica_nodes": [1], "isr_nodes": [1]}
        return {"brokers": [{"node_id": 1, "host": HOST, "port": self.port}], "controller_id": 1,
                "topics": [{"name": name, "partitions": [partition]} if name in self.topics else {"name": name, "error_code": 3} for name in names]}

    def list_offsets(self, request: Fields) -> Fields:
        return {"topics": [{"name": topic["name"], "partitions": [{"offset": self.log_start()}]} for topic in request["topics"]]}

    def describe_configs(self, request: Fields) -> Fields:
        return {"results": [{"resource_name": each["resource_name"],
                             "configs": [{"name": key, "value": value, "config_source": 1}
                                         for key, value in self.configs.get(each["resource_name"], {}).items()]} for each in request["resources"]]}

    def list_groups(self, _: Fields) -> Fields:
        return {}

    def fetch(self, request: Fields) -> Fields:
        time.sleep(0.05)
        return {"throttle_time_ms": self.throttle_ms,
                "responses": [{"topic": topic["topic"], "partitions": [self.topics.get(topic["topic"], lambda _: {"error_code": 3})(topic["partitions"][0])]}
                              for topic in request["topics"]]}
