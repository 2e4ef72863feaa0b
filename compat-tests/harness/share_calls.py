"""A member of a share group (KIP-932), request by request, and the admin requests for such groups."""

import uuid
from collections.abc import Iterable, Sequence
from typing import Any

from braid_compat.protocol.records import decode_batches
from harness.schema_client import Fields, call
from harness.transaction_calls import GROUP, Session, parse_batches
from harness.wire import Client

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
BATCH_OPTIMIZED, RECORD_LIMIT = 0, 1
GROUP_RESOURCE = 32
CLOSE_EPOCH = -1
Acknowledgements = Iterable[tuple[int, int, int | Sequence[int]]]  # first offset, last offset, and one type or one per offset


def configure_group(session: Session, group: str, configs: dict[str, object]) -> None:
    changes = [{"name": name, "value": str(value)} for name, value in configs.items()]
    session.call(None, "incremental_alter_configs", 1, resources=[{"resource_type": GROUP_RESOURCE, "resource_name": group, "configs": changes}])


def set_start_offsets(session: Session, group: str, topic: str, offsets: Sequence[int]) -> None:
    partitions = [{"partition_index": index, "start_offset": offset} for index, offset in enumerate(offsets)]
    session.call((GROUP, group), "alter_share_group_offsets", 0, group_id=group, topics=[{"topic_name": topic, "partitions": partitions}])


def progress(session: Session, group: str) -> dict[tuple[str, int], tuple[int, int]]:
    """The start offset and the lag of each partition."""
    described = session.call((GROUP, group), "describe_share_group_offsets", 1, groups=[{"group_id": group, "topics": None}])["groups"][0]
    return {(topic["topic_name"], each["partition_index"]): (each["start_offset"], each["lag"]) for topic in described["topics"]
            for each in topic["partitions"]}


def heartbeat(session: Session, group: str, member_id: str, epoch: int, topics: Sequence[str] | None = None) -> Fields:
    return dict(session.call((GROUP, group), "share_group_heartbeat", 1, group_id=group, member_id=member_id, member_epoch=epoch,
            subscribed_topic_names=topics))


def topic_id(session: Session, topic: str) -> bytes:
    return bytes(session.call(None, "metadata", 12, topics=[{"name": topic}])["topics"][0]["topic_id"])


def delivery_counts(partition: Fields) -> dict[int, int]:
    """Of the acquired offsets in one partition of a ShareFetch response."""
    return {offset: each["delivery_count"] for each in partition.get("acquired_records", ()) for offset in range(each["first_offset"], each["last_offset"] + 1)}


def values_of(partition: Fields) -> dict[int, str]:
    acquired = delivery_counts(partition)
    return {offset: value for batch in parse_batches(partition.get("records", b"")) for offset, _, value in batch.records if offset in acquired}


def dead_letters(session: Session, topic: str) -> list[dict[str, str | None]]:
    """The records of a dead-letter topic's first partition: `key`, `value`, and the headers without their prefix."""
    def text(data: bytes | None) -> str | None:
        return None if data is None else data.decode()

    letters: list[dict[str, str | None]] = []
    end = session.offset_at(topic)
    while len(letters) < end:
        wanted = {"topic": topic, "partitions": [{"partition": 0, "fetch_offset": len(letters), "partition_max_bytes": 1 << 20}]}
        batches = decode_batches(session.call((topic, 0), "fetch", 10, topics=[wanted])["responses"][0]["partitions"][0]["records"])
        letters += [{"key": text(each.key), "value": text(each.value)} | {name.removeprefix("__dlq.errors."): text(value) for name, value in each.headers}
                    for batch in batches for each in batch.records]
    return letters


class ShareSession:
    """One share session for one partition, on a connection of its own. Responses are those of the partition, with `top_error` added."""

    def __init__(self, port: int, group: str, topic: bytes, partition: int = 0) -> None:
        self.client, self.group, self.topic, self.partition = Client(port), group, topic, partition
        self.member_id, self.epoch = uuid.uuid4().hex[:22], 0

    def _call(self, api: str, acknowledgements: Acknowledgements, **fields: Any) -> Fields:
        batches = [{"first_offset": first, "last_offset": last, "acknowledge_types": [types] if isinstance(types, int) else types}
                   for first, last, types in acknowledgements]
        topics = [{"topic_id": self.topic, "partitions": [{"partition_index": self.partition, "acknowledgement_batches": batches}]}]
        if api == "share_acknowledge" and not batches:
            topics = []
        response = call(self.client, api, 2, {"group_id": self.group, "member_id": self.member_id, "share_session_epoch": self.epoch,
                "topics": topics, **fields})
        self.epoch += response["error_code"] == 0
        found = response["responses"][0]["partitions"][0] if response["responses"] else {"error_code": 0, "acknowledge_error_code": 0}
        return found | {"top_error": response["error_code"], "throttle_time_ms": response["throttle_time_ms"]}

    def fetch(self, acknowledgements: Acknowledgements = (), wait_ms: int = 30_000, **fields: Any) -> Fields:
        return self._call("share_fetch", acknowledgements, **{"max_wait_ms": wait_ms, "min_bytes": 1, "max_records": 500, "batch_size": 500, **fields})

    def acknowledge(self, *acknowledgements: tuple[int, int, int | Sequence[int]], **fields: Any) -> int:
        """Returns the error code."""
        response = self._call("share_acknowledge", acknowledgements, **fields)
        return int(response["top_error"] or response["error_code"])

    def close(self) -> None:
        """Ends the session by request, which releases its records."""
        self.epoch = CLOSE_EPOCH
        self.acknowledge()
        self.client.close()
