"""Changes of decoded messages that several faults share."""

import dataclasses
from collections.abc import Callable, Iterator
from typing import Any

from braid_compat.client.topics import topic_of
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.compression import CODECS
from braid_compat.protocol.errors import CODES
from braid_compat.protocol.records import CODEC_BITS, Batch, Record, decode_batch, decode_batches, encode_batch, split_batches
from proxied_call import Call

CODEC_NAMES = {number: name for name, number in CODECS.items()}


def having(message: Any, field: str) -> Iterator[Fields]:
    """The structs that have this field, at any depth."""
    if isinstance(message, dict) and field in message:
        yield message
    for child in list(message.values()) if isinstance(message, dict) else message if isinstance(message, list) else ():
        yield from having(child, field)


def edit(message: Fields, field: str, change: Callable[[Any], Any]) -> None:
    for struct in having(message, field):
        struct[field] = change(struct[field])


def put(message: Fields, field: str, value: Any) -> None:
    edit(message, field, lambda _: value)


def hide_errors(message: Fields, *names: str) -> None:
    edit(message, "error_code", lambda code: 0 if code in map(CODES.get, names) else code)


def partitions(topics: list[Fields], field: str = "partitions") -> list[tuple[Any, Fields]]:
    """Each partition of a list of topics, with its topic's name or id."""
    return [(topic_of(topic), each) for topic in topics for each in topic[field]]


def withhold_errors(call: Call, *names: str) -> None:
    """Leaves the partitions with these errors out of the response to an incremental fetch."""
    if call.request.get("session_epoch", 0) > 0:
        edit(call.response, "partitions", lambda entries: [each for each in entries if each["error_code"] not in map(CODES.get, names)])


def acknowledge(call: Call) -> None:
    """Reports success for each partition of a request that commits or deletes something, and does not forward it."""
    call.response = {"topics": [{**topic, "partitions": [{"partition_index": each["partition_index"]} for each in topic["partitions"]]}
                                for topic in call.request["topics"]]}


def answer_produce(call: Call, **result: int) -> None:
    """Gives each partition this result, and does not forward the request."""
    call.response = {"responses": [{"name": topic.get("name", ""), "topic_id": topic.get("topic_id", b""),
                                    "partition_responses": [{"index": each["index"], **result} for each in topic["partition_data"]]}
                                   for topic in call.request["topic_data"]]}


def batches(message: Fields) -> list[Batch]:
    return [batch for struct in having(message, "records") for batch in decode_batches(struct["records"])]


def encoded(batch: Batch) -> bytes:
    return encode_batch(batch.records, CODEC_NAMES[batch.attributes & CODEC_BITS], producer_id=batch.producer_id, producer_epoch=batch.producer_epoch,
                        base_sequence=batch.base_sequence, attributes=batch.attributes, base_offset=batch.base_offset, leader_epoch=batch.leader_epoch)


def edit_batches(message: Fields, change: Callable[[Batch], dict[str, Any]]) -> None:
    """`change` returns the fields to replace."""
    def changed(data: bytes) -> bytes:
        old = decode_batch(data)
        new = dataclasses.replace(old, **change(old))
        return data if new == old else encoded(new)

    edit(message, "records", lambda records: records and b"".join(map(changed, split_batches(records))))


def edit_records(message: Fields, change: Callable[[Record], dict[str, Any]]) -> None:
    edit_batches(message, lambda batch: {"records": [dataclasses.replace(record, **change(record)) for record in batch.records]})


def edit_batch_list(message: Fields, change: Callable[[list[bytes]], list[bytes]]) -> None:
    edit(message, "records", lambda records: records and b"".join(change(list(split_batches(records)))))


def override_config(call: Call, key: str, value: str) -> None:
    """The broker stores `value` whenever a client sets the key, and the client is shown what it has set."""
    if call.api == "describe_configs":
        for result in call.response["results"]:
            for config in (each for each in result["configs"] if each["name"] == key):
                config["value"] = call.memory.get(result["resource_name"], config["value"])
        return
    for resource in having(call.request, "configs"):
        for config in (each for each in resource["configs"] if each["name"] == key and each["value"]):
            call.memory[resource.get("name") or resource["resource_name"]], config["value"] = config["value"], value


CONFIG_APIS = "create_topics alter_configs incremental_alter_configs describe_configs"
