"""A consumer that uses incremental fetch sessions, as Kafka's Java consumer does."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping, Sequence

from braid_compat.checks.context import Context, errors_in, lasting_errors_in
from braid_compat.checks.partitions import Partition, by_topic, consumed, expect_records, fetch_body, leader_of
from braid_compat.client.routing import polls
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.records import Record

WAIT_MS = 10  # the brokers are asked in turn
FINAL_EPOCH = -1
SESSION_LOST = (["FETCH_SESSION_ID_NOT_FOUND"], ["INVALID_FETCH_SESSION_EPOCH"])


@dataclasses.dataclass
class Session:
    """The id 0 stands for none, also after the broker has declined or evicted one."""

    id: int = 0
    epoch: int = 0
    offsets: dict[Partition, int] = dataclasses.field(default_factory=dict)  # as the broker knows them


class SessionConsumer:
    """A change of `positions` is a seek, a pause or a new assignment."""

    def __init__(self, context: Context, positions: Mapping[Partition, int]) -> None:
        self._context, self.positions = context, dict(positions)
        self._sessions: dict[int, Session] = {}  # by broker

    def expect(self, expected: Mapping[Partition, Sequence[Record]]) -> None:
        """Polls until it has as many records as are expected, which must be these."""
        delivered: dict[Partition, list[Record]] = {partition: [] for partition in self.positions}
        for _ in polls(self._context.cluster.timeout):
            for node in sorted({leader_of(self._context, partition) for partition in self.positions}):
                for partition, records in self._fetch(node).items():
                    delivered[partition] += records
            if sum(map(len, delivered.values())) >= sum(map(len, expected.values())):
                break
        for partition, records in delivered.items():
            expect_records(self._context, records, expected.get(partition, []))

    def close(self) -> None:
        for node, session in self._sessions.items():
            if session.id:
                self._context.ask("fetch", node=node, **fetch_body({}, max_wait_ms=0, session_id=session.id, session_epoch=FINAL_EPOCH))

    def _fetch(self, node: int) -> dict[Partition, list[Record]]:
        context, session = self._context, self._sessions.pop(node, Session())
        wanted = {partition: position for partition, position in self.positions.items() if leader_of(context, partition) == node}
        changed = {partition: position for partition, position in wanted.items() if session.offsets.get(partition) != position}
        dropped = by_topic({partition: None for partition in session.offsets if partition not in wanted})
        response = context.ask("fetch", node=node, **fetch_body(changed, max_wait_ms=WAIT_MS, session_id=session.id, session_epoch=session.epoch),
                               forgotten_topics_data=[{"topic": name, "partitions": [index for index, _ in own]} for name, own in dropped.items()])
        is_throttled = response["throttle_time_ms"] and not response["responses"]
        if is_throttled or (session.id and errors_in(response) in SESSION_LOST):  # the next request is a full one
            return {}
        context.expect("errors", lasting_errors_in(response), [])
        if errors_in(response):  # a leader may have moved
            for topic, _ in wanted:
                context.client.forget(topic)
            return {}
        results = partitions_of("fetch", response)
        is_valid = set(results) <= set(wanted) if session.id else set(results) == set(wanted)
        context.require(is_valid, "partitions", set(results), "only those of the session, and all of them in its first response")
        if response.get("session_id"):
            self._sessions[node] = Session(response["session_id"], session.epoch + 1, wanted)
        delivered = {}
        for partition, fetched in results.items():
            delivered[partition], self.positions[partition] = consumed(fetched, wanted[partition])
        return delivered
