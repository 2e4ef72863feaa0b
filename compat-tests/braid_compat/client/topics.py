"""The topics and partitions inside requests and responses."""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

from braid_compat.protocol.codec import Fields
from braid_compat.protocol.schemas import Field, Message, api_named

Label = TypeVar("Label")


@dataclasses.dataclass(frozen=True)
class Topic:
    name: str
    id: bytes  # all zeros if the broker has no topic ids
    leaders: dict[int, int]  # by partition


@dataclasses.dataclass(frozen=True)
class Lists:
    """The names of a message's list of topics, of a topic's list of partitions, and of a partition's index."""

    topics: str
    partitions: str
    index: str  # empty if the list holds the indexes themselves


_USUAL = Lists("topics", "partitions", "partition_index")
_RESPONSES = Lists("responses", "partitions", "partition_index")
# The APIs whose partitions go to their leaders, with the lists of the request and of the response.
BY_LEADER = {
    "delete_records": (_USUAL, _USUAL),
    "describe_producers": (Lists("topics", "partition_indexes", ""), _USUAL),
    "fetch": (Lists("topics", "partitions", "partition"), _RESPONSES),
    "list_offsets": (_USUAL, _USUAL),
    "offset_for_leader_epoch": (Lists("topics", "partitions", "partition"), Lists("topics", "partitions", "partition")),
    "produce": (Lists("topic_data", "partition_data", "index"), Lists("responses", "partition_responses", "index")),
    "share_acknowledge": (_USUAL, _RESPONSES),
    "share_fetch": (_USUAL, _RESPONSES),
}


def topic_of(entry: Fields) -> Any:
    """The name of the topic in an entry of a list of topics, or else its id."""
    return entry.get("name") or entry.get("topic") or entry.get("topic_id")


def split(lists: Lists, message: Fields, label_of: Callable[[Any, int], Label]) -> dict[Label, Fields]:
    """A copy of the message for each label, with the partitions that have this label. `label_of` takes a topic and an index."""
    parts: dict[Label, list[Fields]] = {}
    for topic in message.get(lists.topics) or []:
        own: dict[Label, list[Any]] = {}
        for partition in topic.get(lists.partitions, []):
            own.setdefault(label_of(topic_of(topic), partition.get(lists.index, 0) if lists.index else partition), []).append(partition)
        for label, partitions in own.items():
            parts.setdefault(label, []).append({**topic, lists.partitions: partitions})
    return {label: {**message, lists.topics: topics} for label, topics in parts.items()}


def partitions_of(api: str, response: Fields) -> dict[tuple[Any, int], Fields]:
    """The partitions in the response to an API of BY_LEADER, by topic and index."""
    lists = BY_LEADER[api][1]
    return {(topic_of(topic), each[lists.index]): each for topic in response[lists.topics] for each in topic[lists.partitions]}


def _replaced_names(fields: list[Field], version: int) -> list[str]:
    has_id = any(field.name == "topic_id" and version in field.versions for field in fields)
    return [field.name for field in fields if has_id and field.entity == "topic" and version not in field.versions]


@functools.cache
def replaces_names(api: str, version: int) -> bool:
    """Whether the request or the response has an id in this version where others have a topic's name."""
    return any(_replaced_names(struct.fields, version) for message in api_named(api).messages for struct in message.structs.values())


def structs_with_only_an_id(message: Message, version: int, values: Fields, fields: list[Field] | None = None) -> Iterator[tuple[Fields, str]]:
    """Yields each struct that identifies its topic by id in this version and by name in others, with the field of that name."""
    fields = message.fields if fields is None else fields
    yield from ((values, name) for name in _replaced_names(fields, version))
    for field in (each for each in fields if each.is_struct and version in each.versions and values.get(each.name)):
        for struct in values[field.name] if field.is_array else [values[field.name]]:
            yield from structs_with_only_an_id(message, version, struct, message.structs[field.type].fields)
