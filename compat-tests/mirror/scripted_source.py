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
        self.offsets: dict[int, Callable[[], Fields]] = {}  # the results of ListOffsets by timestamp; for any other it is the log start
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()

    def finish_request(self, request: Any, client_address: Any) -> None:
        connection: socket.socket = request
        with contextlib.suppress(OSError), connection.makefile("rb") as stream:
            while size := stream.read(4):
                connection.sendall(self.respond(stream.read(int.from_bytes(size))))

    def respond(self, request: bytes) -> bytes:
        body = io.BytesIO(request)
        key, version, correlation_id, client_id_bytes = struct.unpack(">hhih", body.read(10))
        name = next(name for name in VERSIONS | self.versions if api_named(name).key == key)
        asked, told = api_named(name).messages
        codec = Codec(asked, version)
        body.read(client_id_bytes + codec.flexible)
        encoded = TaggingCodec(told, version).write_struct(told.fields, getattr(self, name)(codec.read_struct(asked.fields, body)))
        return bytes((name == "fetch" and self.instead_of_fetch) or frame(struct.pack(">i", correlation_id) + bytes(codec.flexible) + encoded))

    def api_versions(self, _: Fields) -> Fields:
        return {"api_keys": [{"api_key": api_named(name).key, "max_version": version} for name, version in self.versions.items()]}

    def metadata(self, request: Fields) -> Fields:
        names = list(self.topics) if request["topics"] is None else [topic["name"] for topic in request["topics"]]
        partition = {"leader_id": 1, "leader_epoch": LEADER_EPOCH, "replica_nodes": [1], "isr_nodes": [1]}
        return {"brokers": [{"node_id": 1, "host": HOST, "port": self.port}], "controller_id": 1,
                "topics": [{"name": name, "partitions": [partition]} if name in self.topics else {"name": name, "error_code": 3} for name in names]}

    def list_offsets(self, request: Fields) -> Fields:
        def offset(asked: Fields) -> Fields:
            return self.offsets.get(asked["timestamp"], lambda: {"offset": self.log_start()})()

        return {"topics": [{"name": topic["name"], "partitions": [offset(topic["partitions"][0])]} for topic in request["topics"]]}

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


class DistantGroups(ScriptedSource):
    """A source that is 40 ms away, and whose groups have an offset in partition 0 of topic t. Without `batches` it has the versions of Kafka 2.8."""

    def __init__(self, topics: dict[str, Callable[[Fields], Fields]], groups: dict[str, int], batches: bool) -> None:
        super().__init__(topics)
        self.groups = groups
        self.versions.update(find_coordinator=4 if batches else 3, offset_fetch=8 if batches else 7)
        self.listings = self.largest_request = 0
        self.round_trips = 0  # for coordinators and offsets

    def finish_request(self, request: Any, client_address: Any) -> None:
        """Requests that arrive together share a round trip."""
        counted, unread = {api_named(name).key for name in ("find_coordinator", "offset_fetch")}, b""
        with contextlib.suppress(OSError):
            while received := request.recv(1 << 20):
                unread, requests = unread + received, []
                while len(unread) >= (end := 4 + int.from_bytes(unread[:4])):
                    requests.append(unread[4:end])
                    unread = unread[end:]
                self.round_trips += any(int.from_bytes(each[:2]) in counted for each in requests)
                time.sleep(0.04)
                request.sendall(b"".join(map(self.respond, requests)))

    def list_groups(self, _: Fields) -> Fields:
        self.listings += 1
        return {"groups": [{"group_id": group} for group in self.groups]}

    def find_coordinator(self, request: Fields) -> Fields:
        found = {"node_id": 1, "host": HOST, "port": self.port}
        return {"coordinators": [{"key": key, **found} for key in request["coordinator_keys"]]} if "coordinator_keys" in request else found

    def offset_fetch(self, request: Fields) -> Fields:
        def offsets(group: str) -> Fields:
            return {"topics": [{"name": "t", "partitions": [{"committed_offset": self.groups[group], "metadata": ""}]}]}

        self.largest_request = max(self.largest_request, len(request.get("groups", [request])))
        if "groups" not in request:
            return offsets(request["group_id"])
        return {"groups": [{"group_id": each["group_id"], **offsets(each["group_id"])} for each in request["groups"]]}
