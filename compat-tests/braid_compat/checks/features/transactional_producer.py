"""A transactional producer, in both versions of the transaction protocol."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from braid_compat.checks.context import Context, errors_in
from braid_compat.checks.offsets import commit_body, expect_accepted
from braid_compat.checks.partitions import Partition, at_offsets, by_topic, produce_body, some_records
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import TRANSACTIONAL, Record, encode_batch

Versions = dict[str, int]  # by API
TIMEOUT_MS = 60_000  # the default of Kafka's producer
METADATA = "stream time"  # Kafka Streams keeps its own state beside each offset
LEADER_EPOCH = 0  # of the last record that was consumed
# From these versions on, the broker adds partitions to the transaction itself, and each transaction has a new epoch (KIP-890).
SECOND_PROTOCOL = {"produce": 12, "end_txn": 5, "txn_offset_commit": 5}
FIRST_PROTOCOL = {"produce": range(3, 12), "end_txn": range(5), "txn_offset_commit": range(5), "add_partitions_to_txn": range(4),
                  "add_offsets_to_txn": range(5), "init_producer_id": range(6)}


def usual_timeout_ms(context: Context) -> int:
    return min(TIMEOUT_MS, int(context.cluster.facts.get("transaction.max.timeout.ms") or TIMEOUT_MS))


def _protocols(context: Context) -> Iterator[dict[str, list[int]]]:
    """The versions of each API, for each protocol that the broker offers. A client without KIP-890 uses the first one on every broker."""
    shared = context.cluster.shared_versions
    yield {api: [each for each in shared(api) if each in versions] for api, versions in FIRST_PROTOCOL.items()}
    if context.cluster.features.get("transaction.version", 0) >= 2:
        yield {api: [each for each in shared(api) if each >= lowest] for api, lowest in SECOND_PROTOCOL.items()}


def newest_versions(context: Context) -> list[Versions]:
    """One choice of versions for each protocol."""
    return [{api: versions[-1] for api, versions in protocol.items() if versions} for protocol in _protocols(context)]


def all_versions(context: Context) -> Iterator[Versions]:
    """Choices that together have every version, the oldest together and the newest together."""
    for protocol in _protocols(context):
        rounds = max(map(len, protocol.values()))
        for number in range(rounds):
            yield {api: versions[number * len(versions) // rounds] for api, versions in protocol.items() if versions}


class Producer:
    """One instance, which fences earlier ones with its transactional id. The methods that begin with `try_` return a response that may have errors."""

    def __init__(self, context: Context, transactional_id: str, versions: Versions, timeout_ms: int = 0) -> None:
        self.context, self.transactional_id, self._versions, self._timeout_ms = context, transactional_id, versions, timeout_ms or usual_timeout_ms(context)
        self._adds_partitions = versions.get("end_txn", 0) < SECOND_PROTOCOL["end_txn"]
        self.id, self.epoch = -1, -1
        self._sequences: dict[Partition, int] = {}
        self._added: set[Partition] = set()
        self.initialize()

    def version_of(self, api: str) -> int:
        return self._versions.get(api, self.context.client.version_of(api))

    def initialize(self) -> None:
        """On an instance that has an epoch, this is how a client recovers from a failed transaction (KIP-360)."""
        self._adopt(self._succeeded(self.try_initialize()))

    def try_initialize(self) -> Fields:
        return self._call("init_producer_id", **self._identity(), transaction_timeout_ms=self._timeout_ms)

    def write(self, *partitions: Partition, content: Sequence[Record] = (), codec: str = "none", repeat: bool = False) -> dict[Partition, list[Record]]:
        """Returns the records at their acknowledged offsets. With `repeat`, the request is sent again as after a lost response."""
        records = {partition: content or some_records(2) for partition in partitions}
        results = partitions_of("produce", self._succeeded(self.try_write(records, codec)))
        if repeat:  # clients take DUPLICATE_SEQUENCE_NUMBER for a success
            self.context.expect("errors", [each for each in errors_in(self.try_write(records, codec)) if each != "DUPLICATE_SEQUENCE_NUMBER"], [])
        for partition in partitions:
            self._sequences[partition] = self._sequences.get(partition, 0) + len(records[partition])
        return {partition: at_offsets(records[partition], results[partition]["base_offset"]) for partition in partitions}

    def try_write(self, records: Mapping[Partition, Sequence[Record]], codec: str = "none") -> Fields:
        if self._adds_partitions and (new := dict.fromkeys(sorted(records.keys() - self._added))):
            topics = [{"name": name, "partitions": [index for index, _ in own]} for name, own in by_topic(new).items()]
            fields = {f"v3_and_below_{name}": value for name, value in {**self._identity(), "topics": topics}.items()}
            if errors_in(response := self._call("add_partitions_to_txn", **fields)):
                return response
            self._added.update(new)
        batches = {partition: encode_batch(each, codec, producer_id=self.id, producer_epoch=self.epoch, attributes=TRANSACTIONAL,
                                           base_sequence=self._sequences.get(partition, 0)) for partition, each in records.items()}
        return self._call("produce", **produce_body(self.context, batches, transactional_id=self.transactional_id))

    def send_offsets(self, group: str, offsets: Mapping[Partition, int], member_id: str = "", generation: int = -1) -> None:
        expect_accepted(self.context, self.try_send_offsets(group, offsets, member_id, generation), offsets)

    def try_send_offsets(self, group: str, offsets: Mapping[Partition, int], member_id: str = "", generation: int = -1) -> Fields:
        if self._adds_partitions and errors_in(response := self._call("add_offsets_to_txn", **self._identity(), group_id=group)):
            return response
        return self._call("txn_offset_commit", **self._identity(), **commit_body(group, offsets, METADATA, LEADER_EPOCH), member_id=member_id,
                          generation_id_or_member_epoch=generation)

    def commit(self, repeat: bool = False) -> None:
        if repeat:
            self._succeeded(self.try_end(True))
        self._end(True)

    def abort(self) -> None:
        self._end(False)

    def try_end(self, committed: bool) -> Fields:
        return self._call("end_txn", **self._identity(), committed=committed)

    def _end(self, committed: bool) -> None:
        response = self._succeeded(self.try_end(committed))
        self._added.clear()
        if response.get("producer_id", -1) != -1:
            self._adopt(response)

    def _adopt(self, response: Fields) -> None:
        self.id, self.epoch = response["producer_id"], response["producer_epoch"]
        self.context.require(min(self.id, self.epoch) >= 0, "producer id and epoch", (self.id, self.epoch), "no negative number")
        self._sequences.clear()
        self._added.clear()

    def _identity(self) -> Fields:
        return {"transactional_id": self.transactional_id, "producer_id": self.id, "producer_epoch": self.epoch}

    def _succeeded(self, response: Fields) -> Fields:
        self.context.expect("errors", errors_in(response), [])
        return response

    def _call(self, api: str, **body: Any) -> Fields:
        with self.context.in_versions(self._versions):
            return self.context.call(api, **body)
