"""A share consumer with explicit acknowledgements."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from braid_compat.checks.context import Context, errors_in
from braid_compat.checks.features.members import Member
from braid_compat.checks.partitions import FETCH_BYTES, Partition, expect_records
from braid_compat.client.routing import polls
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.errors import TRANSIENT
from braid_compat.protocol.records import CONTROL, Record, decode_batches

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
CLOSE = -1  # a session epoch
WAIT_MS, POLL_RECORDS = 200, 500


class ShareMember(Member):
    api = "share_group_heartbeat"
    is_exclusive = False

    def __init__(self, context: Context, group: str, *topics: str) -> None:
        super().__init__(context, group, subscribed_topic_names=list(topics))


class ShareConsumer(ShareMember):
    """Of one partition. Its share session has a connection of its own, and ends with it."""

    def __init__(self, context: Context, group: str, partition: Partition) -> None:
        super().__init__(context, group, partition[0])
        self.partition = partition
        self._session_epoch = 0
        self._gaps: set[int] = set()  # acquired offsets without a record, which the next request acknowledges

    def fetch(self, verdicts: Mapping[int, int] | None = None, **fields: Any) -> list[tuple[Record, int]]:
        """Returns the acquired records with their delivery counts. `verdicts` has the acknowledgement of each offset."""
        limits = {"max_wait_ms": WAIT_MS, "min_bytes": 1, "max_bytes": FETCH_BYTES, "max_records": POLL_RECORDS, "batch_size": POLL_RECORDS}
        response = self._send("share_fetch", verdicts or {}, **(limits | fields))
        fetched = next(iter(partitions_of("share_fetch", response).values()), None)
        if fetched and fetched["error_code"] in TRANSIENT and not verdicts:
            return []
        self.context.expect("errors", errors_in(response), [])
        if fetched is None:
            return []
        counts = {offset: each["delivery_count"] for each in fetched["acquired_records"] for offset in range(each["first_offset"], each["last_offset"] + 1)}
        records = [record for batch in decode_batches(fetched["records"]) if not batch.attributes & CONTROL for record in batch.records]
        self._gaps |= counts.keys() - {record.offset for record in records}
        return [(record, counts[record.offset]) for record in records if record.offset in counts]

    def expect(self, records: Sequence[Record], delivery_count: int | None = 1, verdicts: Mapping[int, int] | None = None, **fields: Any) -> None:
        """Fetches until it has as many records, which must be these."""
        delivered: list[tuple[Record, int]] = []
        for _ in polls(self.context.cluster.timeout):
            delivered += self.fetch(verdicts, **fields)
            verdicts = None
            if len(delivered) >= len(records):
                break
        expect_records(self.context, sorted((record for record, _ in delivered), key=lambda record: record.offset), records)
        if delivery_count is not None:
            self.context.expect("delivery counts", {count for _, count in delivered}, {delivery_count})

    def acknowledge(self, verdicts: Mapping[int, int], **fields: Any) -> None:
        self.context.expect("errors", errors_in(self._send("share_acknowledge", verdicts, **fields)), [])

    def close(self, verdicts: Mapping[int, int] | None = None) -> None:
        self._session_epoch = CLOSE
        self.acknowledge(verdicts or {})
        self.leave()
        self.context.client.connection(self.id, self._leader()).close()

    def _leader(self) -> int:
        return self.context.client.topic(self.partition[0]).leaders[self.partition[1]]

    def _send(self, api: str, verdicts: Mapping[int, int], **fields: Any) -> Fields:
        topic, index = self.context.client.topic(self.partition[0]), self.partition[1]
        batches = _batches({**dict.fromkeys(self._gaps, GAP), **verdicts})
        topics = [{"topic_id": topic.id, "partitions": [{"partition_index": index, "acknowledgement_batches": batches}]}]
        response = self.context.ask(api, node=self._leader(), connection=self.id, group_id=self.group, member_id=self.id,
                                    share_session_epoch=self._session_epoch, topics=topics if batches or not self._session_epoch else [], **fields)
        self._session_epoch += 1
        self._gaps.clear()
        return response


def _batches(verdicts: Mapping[int, int]) -> list[Fields]:
    """One for each run of consecutive offsets, with a single type if all its offsets have the same."""
    runs: list[list[int]] = []
    for offset in sorted(verdicts):
        if offset - 1 not in verdicts:
            runs.append([])
        runs[-1].append(offset)
    return [{"first_offset": run[0], "last_offset": run[-1], "acknowledge_types": types if len(set(types)) > 1 else types[:1]}
            for run in runs for types in [[verdicts[offset] for offset in run]]]


def verdict_on(records: Collection[Record], verdict: int = ACCEPT) -> dict[int, int]:
    return {record.offset: verdict for record in records}
