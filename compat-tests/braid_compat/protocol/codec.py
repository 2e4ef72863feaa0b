"""Any Kafka message as a dictionary.

Omitted fields take their defaults, and fields that the version lacks are ignored. UUIDs, bytes and records are `bytes`.
Tagged fields are decoded but not sent."""

from __future__ import annotations

import base64
import io
import struct
from typing import Any, NamedTuple

from braid_compat.protocol.schemas import Field, Message

Fields = dict[str, Any]
FORMATS = {"bool": ">?", "int8": ">b", "int16": ">h", "uint16": ">H", "int32": ">i", "int64": ">q", "float64": ">d", "uuid": "16s"}


def uuid_text(uuid: bytes) -> str:
    return base64.urlsafe_b64encode(uuid).decode().rstrip("=")


def uuid_bytes(text: str) -> bytes:
    return base64.urlsafe_b64decode(text + "==")


def default_of(field: Field) -> Any:
    if field.default == "null":
        return None
    if field.is_array or field.is_struct:
        return [] if field.is_array else {}
    if field.type in ("uuid", "bytes", "records"):
        return b""
    if field.type == "string":
        return field.default or ""
    return field.default == "true" if field.type == "bool" else int(field.default or "0", 0)


def write_varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + write_varint(number >> 7)


def read_varint(source: io.BytesIO) -> int:
    byte = source.read(1)[0]
    return byte if byte < 0x80 else byte & 0x7F | read_varint(source) << 7


def read_exactly(source: io.BytesIO, length: int) -> bytes:
    data = source.read(length)
    if len(data) != length:
        raise EOFError(f"{length} bytes are announced, but {len(data)} follow")
    return data


def read_fixed(source: io.BytesIO, form: str) -> Any:
    return struct.unpack(form, source.read(struct.calcsize(form)))[0]


class _Layout(NamedTuple):
    """What a codec needs of a struct in its version."""

    names: frozenset[str]  # of all versions
    untagged: list[tuple[Field, Any, struct.Struct | None]]  # each with its default, and its format if it has a fixed size


class Codec:
    """One message in one version."""

    def __init__(self, message: Message, version: int) -> None:
        self.structs, self.version, self.flexible = message.structs, version, version in message.flexible
        self._layouts: dict[int, _Layout] = {}  # by the identity of a struct's fields

    def _layout(self, fields: list[Field]) -> _Layout:
        if id(fields) not in self._layouts:
            untagged = [(field, default_of(field), struct.Struct(FORMATS[field.type]) if field.type in FORMATS and not field.is_array else None)
                        for field in fields if self.version in field.versions and self.version not in field.tagged]
            self._layouts[id(fields)] = _Layout(frozenset(field.name for field in fields), untagged)
        return self._layouts[id(fields)]

    def write_struct(self, fields: list[Field], values: Fields) -> bytes:
        names, untagged = self._layout(fields)
        if not names.issuperset(values):
            raise KeyError(f"unknown fields: {sorted(set(values) - names)}")
        encoded = [fixed.pack(values.get(field.name, default)) if fixed else self.write(field, values.get(field.name, default), field.is_array)
                   for field, default, fixed in untagged]
        return b"".join(encoded) + (b"\0" if self.flexible else b"")

    def write(self, field: Field, value: Any, as_array: bool) -> bytes:
        if as_array:
            return self.write_length(value, ">i") + b"".join(self.write(field, item, False) for item in value or [])
        if field.is_struct:
            presence = b"\1" if self.version in field.nullable and not field.is_array else b""
            return b"\xff" if value is None else presence + self.write_struct(self.structs[field.type].fields, value)
        if field.type in FORMATS:
            return struct.pack(FORMATS[field.type], value)
        data = value.encode() if isinstance(value, str) else value
        return self.write_length(data, ">h" if field.type == "string" else ">i") + (data or b"")

    def write_length(self, value: Any, form: str) -> bytes:
        length = -1 if value is None else len(value)
        return write_varint(length + 1) if self.flexible else struct.pack(form, length)

    def read_struct(self, fields: list[Field], source: io.BytesIO) -> Fields:
        values = {field.name: fixed.unpack(source.read(fixed.size))[0] if fixed else self.read(field, source, field.is_array)
                  for field, _, fixed in self._layout(fields).untagged}
        for _ in range(read_varint(source) if self.flexible else 0):
            tag, data = read_varint(source), read_exactly(source, read_varint(source))
            values |= {field.name: self.read(field, io.BytesIO(data), field.is_array) for field in fields if field.tag == tag}
        return values

    def read(self, field: Field, source: io.BytesIO, as_array: bool) -> Any:
        if field.is_struct and not as_array:
            absent = self.version in field.nullable and not field.is_array and read_fixed(source, ">b") < 0
            return None if absent else self.read_struct(self.structs[field.type].fields, source)
        if field.type in FORMATS and not as_array:
            return read_fixed(source, FORMATS[field.type])
        is_string = field.type == "string" and not as_array
        length = read_varint(source) - 1 if self.flexible else read_fixed(source, ">h" if is_string else ">i")
        if length < 0:
            return None
        if as_array:
            return [self.read(field, source, False) for _ in range(length)]
        data = read_exactly(source, length)
        return data.decode() if is_string else data
