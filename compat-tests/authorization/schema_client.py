"""A client for any API and version, with dictionaries as messages. It interprets protocol/schema, and skips tagged fields."""

import functools
import io
import pathlib
import socket
import struct
from typing import Any, Self

from parse import parse

SCHEMAS = pathlib.Path(__file__).resolve().parents[2] / "protocol/schema"
FORMATS = {"bool": ">?", "int8": ">b", "int16": ">h", "uint16": ">H", "int32": ">i", "int64": ">q", "float64": ">d", "uuid": "16s"}
TIMEOUT_SECONDS = 60
Message = dict[str, Any]


@functools.cache
def schema_of(api: str) -> Any:
    (path,) = SCHEMAS.glob(f"[0-9][0-9]_{api}.schema")
    return parse(str(path), path.read_text())


def default_of(field: Any) -> Any:
    if field.default == "null":
        return None
    if field.is_array:
        return []
    if field.type in ("string", "bytes", "uuid"):
        return "" if field.type == "string" else b""
    return field.default == "true" if field.type == "bool" else int(field.default or 0)


class Codec:
    """One version of a request or response. Fields that the version lacks are ignored, so one dictionary serves all versions."""

    def __init__(self, message: Any, version: int) -> None:
        self.message, self.version, self.flexible = message, version, version in message.flexible

    def fields(self, owner: Any) -> list[Any]:
        return [field for field in owner.fields if self.version in field.versions and self.version not in field.tagged]

    def encode(self, owner: Any, values: Message) -> bytes:
        if unknown := values.keys() - {field.name for field in owner.fields}:
            raise KeyError(f"{owner.name} has no field {unknown}")
        parts = (self.encode_value(field, values.get(field.name, default_of(field)), field.is_array) for field in self.fields(owner))
        return b"".join(parts) + b"\0" * self.flexible

    def encode_value(self, field: Any, value: Any, is_array: bool) -> bytes:
        if is_array:
            return self.encode_length(value, ">i") + b"".join(self.encode_value(field, item, False) for item in value or ())
        if field.is_struct:
            return b"\xff" if value is None else self.encode(self.message.structs[field.type], value)
        if field.type in FORMATS:
            return struct.pack(FORMATS[field.type], value)
        data = value.encode() if isinstance(value, str) else value
        return self.encode_length(data, ">h" if field.type == "string" else ">i") + (data or b"")

    def encode_length(self, value: Any, plain_format: str) -> bytes:
        length = -1 if value is None else len(value)
        return varint(length + 1) if self.flexible else struct.pack(plain_format, length)

    def decode(self, owner: Any, source: io.BytesIO) -> Message:
        values = {field.name: self.decode_value(field, source, field.is_array) for field in self.fields(owner)}
        for _ in range(read_varint(source) if self.flexible else 0):
            read_varint(source)
            source.read(read_varint(source))
        return values

    def decode_value(self, field: Any, source: io.BytesIO, is_array: bool) -> Any:
        if field.is_struct and not is_array:
            is_null = not field.is_array and self.version in field.nullable and read(source, ">b") < 0
            return None if is_null else self.decode(self.message.structs[field.type], source)
        if field.type in FORMATS and not is_array:
            return read(source, FORMATS[field.type])
        is_string = field.type == "string" and not is_array
        length = read_varint(source) - 1 if self.flexible else read(source, ">h" if is_string else ">i")
        if length < 0:
            return None
        if is_array:
            return [self.decode_value(field, source, False) for _ in range(length)]
        return source.read(length).decode() if is_string else source.read(length)


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def read(source: io.BytesIO, layout: str) -> Any:
    return struct.unpack(layout, source.read(struct.calcsize(layout)))[0]


def read_varint(source: io.BytesIO) -> int:
    byte = source.read(1)[0]
    return byte if byte < 128 else byte & 127 | read_varint(source) << 7


def password_of(user: str) -> str:
    return f"{user}-password"


class SchemaClient:
    """One connection, which logs in with SASL/PLAIN if it has a user. Raises ConnectionError once the broker has closed it."""

    def __init__(self, port: int, user: str | None = None, client_id: str = "test") -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_SECONDS)
        self.input = self.socket.makefile("rb")
        self.client_id = client_id.encode()
        if user:
            self.call("sasl_handshake", 1, mechanism="PLAIN")
            if self.call("sasl_authenticate", 1, auth_bytes=f"\0{user}\0{password_of(user)}".encode())["error_code"]:
                raise PermissionError(f"{user} cannot log in")

    def send(self, api: str, version: int, /, **fields: Any) -> None:
        codec = Codec(schema_of(api).messages[0], version)
        header = struct.pack(">hhih", schema_of(api).key, version, 0, len(self.client_id)) + self.client_id + b"\0" * codec.flexible
        frame = header + codec.encode(codec.message, fields)
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)

    def receive(self, api: str, version: int) -> Message:
        size = self.input.read(4)
        if not size:
            raise ConnectionError("closed by the broker")
        codec = Codec(schema_of(api).messages[1], version)
        header_bytes = 5 if codec.flexible and api != "api_versions" else 4
        return codec.decode(codec.message, io.BytesIO(self.input.read(int.from_bytes(size))[header_bytes:]))

    def call(self, api: str, version: int, /, **fields: Any) -> Message:
        self.send(api, version, **fields)
        return self.receive(api, version)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.input.close()
        self.socket.close()
