"""A consumer that uses incremental fetch sessions, as Kafka's Java consumer does."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Mapping, Sequence

from braid_compat.checks.context import Context, errors_in, lasting_errors_in
from braid_compat.checks.partitions import Partition, by_topic, consumed, expect_records, fetch_body, leader_of
from braid_compat.client.routing import polls
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import Record

Delivered = dict[Partition, list[Record]]
WAIT_MS = 10  # the brokers are asked in turn
FINAL_EPOCH = -1
SESSION_LOST = (["FETCH_SESSION_ID_NOT_FOUND"], ["INVALID_FETCH_SESSION_EPOCH"])
SESSION_VERSIONS = {"fetch": 7}


@dataclasses.dataclass
class Session:
    """The id 0 stands for none, also after the broker has declined or evicted one."""

    id: int = 0
    epoch: int = 0
    offsets: dict[Partition, int] = dataclasses.field(default_factory=dict)  # as the broker knows them


class SessionConsumer:
    """A change of `positions` is a seek, a pause or a new assignment. A partition that has delivered records moves to the end of the next request."""

    def __init__(self, context: Context, positions: Mapping[Partition, int], asks_for_sessions: bool = True, **options: int) -> None:
        self._context, self.positions = context, dict(positions)
        self.options = {"max_wait_ms": WAIT_MS, **options}  # further arguments of fetch_body()
        self.connection: str | None = None
        self.reported: dict[Partition, Fields] = {}  # the last entry of each partition in a response
        self._first_epoch = 0 if asks_for_sessions else FINAL_EPOCH
        self._failing: set[Partition] = set()  # their errors are expected
        self._sessions: dict[int, Session] = {}  # by broker

    def poll(self) -> Delivered:
        """Sends one request to each leader."""
        nodes = sorted({leader_of(self._context, partition) for partition in self.positions})
        return {partition: records for node in nodes for partition, records in self.send(node)().items()}

    def expect(self, expected: Mapping[Partition, Sequence[Record]]) -> None:
        """Polls until it has as many records as are expected, which must be these."""
        delivered: Delivered = {partition: [] for partition in self.positions}
        for _ in polls(self._context.cluster.timeout):
            for partition, records in self.poll().items():
                delivered[partition] += records
            if sum(map(len, delivered.values())) >= sum(map(len, expected.values())):
                break
        for partition, records in delivered.items():
            expect_records(self._context, records, expected.get(partition, []))

    def expect_error(self, partition: Partition, *accepted: str) -> None:
        """Polls until the partition has one of these errors, and then pauses it. No partition may deliver records meanwhile."""
        delivered: list[Record] = []

        def is_reported() -> None:
            delivered.extend(record for records in self.poll().values() for record in records)
            self._context.expect_error(self.reported.get(partition, {}), *accepted)

        self._failing.add(partition)
        self.reported.pop(partition, None)
        self._context.eventually(is_reported)
        expect_records(self._context, delivered, [])
        self._failing.remove(partition)
        del self.positions[partition]

    def restart(self) -> None:
        """As after a lost response: the next requests are full ones, and name the sessions that they replace."""
        self._sessions = {node: Session(session.id) for node, session in self._sessions.items()}

    def close(self) -> None:
        for node, session in self._sessions.items():
            if session.id:
                self._context.ask("fetch", node=node, **fetch_body({}, max_wait_ms=0, session_id=session.id, session_epoch=FINAL_EPOCH))

    def send(self, node: int) -> Callable[[], Delivered]:
        """Sends the next request to this broker, and returns a function that waits for its records."""
        session = self._sessions.pop(node, Session(epoch=self._first_epoch))
        wanted = {partition: position for partition, position in self.positions.items() if leader_of(self._context, partition) == node}
        changed = {partition: position for partition, position in wanted.items() if session.offsets.get(partition) != position}
        dropped = by_topic({partition: None for partition in session.offsets if partition not in wanted})
        receive = self._context.send("fetch", node=node, connection=self.connection, session_id=session.id, session_epoch=session.epoch,
                                     forgotten_topics_data=[{"topic": name, "partitions": [index for index, _ in own]} for name, own in dropped.items()],
                                     **fetch_body(changed, **self.options))  # type: ignore[arg-type]
        return lambda: self._take(node, session, wanted, receive())

    def _take(self, node: int, session: Session, wanted: dict[Partition, int], response: Fields) -> Delivered:
        context, results = self._context, partitions_of("fetch", response)
        is_throttled = response["throttle_time_ms"] and not response["responses"]
        if is_throttled or (session.id and errors_in(response) in SESSION_LOST):  # the next request is a full one
            return {}
        unexpected = {**response, "responses": [each for partition, each in results.items() if partition not in self._failing]}
        context.expect("errors", lasting_errors_in(unexpected), [])
        if errors_in(unexpected):  # a leader may have moved
            for topic, _ in wanted.keys() - self._failing:
                context.client.forget(topic)
            return {}
        is_valid = set(results) <= set(wanted) if session.epoch > 0 else set(results) == set(wanted)
        context.require(is_valid, "partitions", set(results), "only those of the session, and all of them in its first response")
        if response.get("session_id"):
            self._sessions[node] = Session(response["session_id"], session.epoch + 1, wanted)
        self.reported |= results
        delivered = {}
        for partition, fetched in results.items():
            delivered[partition], self.positions[partition] = consumed(fetched, wanted[partition], bool(self.options.get("committed")))
            if delivered[partition]:
                self.positions[partition] = self.positions.pop(partition)
        return delivered
