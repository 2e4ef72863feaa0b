"""What a topic of any kind must serve: an acknowledged record is served, was removed by a rule that the user set, or was reported lost."""

import dataclasses
import sys
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Literal, NamedTuple

OFFSET_BYTES_MAX = 160  # a marker, or a batch with one record
TRAILING_MARKERS_MAX = 2
ALL_OFFSETS = range(sys.maxsize)

Served = tuple[int, str, str]  # offset, key and value


class Rule(NamedTuple):
    policy: str = "delete"
    retention_ms: int = -1
    retention_bytes: int = -1

    def configs(self) -> dict[str, str]:
        return {"cleanup.policy": self.policy, "retention.ms": str(self.retention_ms), "retention.bytes": str(self.retention_bytes)}


@dataclasses.dataclass
class Record:
    """Its value is unique. The offset of a scheduled record is a lower bound until the record has been seen."""

    offset: int
    key: str
    value: str
    written_ms: int = 0
    tag: str = ""
    outcome: Literal["open", "committed", "aborted"] = "committed"
    is_scheduled: bool = False
    is_removable: bool = False
    is_lost: bool = False

    @property
    def is_required(self) -> bool:
        return self.outcome == "committed" and not self.is_removable and not self.is_lost


class PartitionModel:
    def __init__(self) -> None:
        self.records: dict[str, Record] = {}  # by value, in the order of their writes
        self._lost: list[Record] = []  # in earlier recoveries

    def add(self, record: Record) -> None:
        self.records[record.value] = record

    @property
    def end(self) -> int:
        """The log ends here or later."""
        return max((each.offset + 1 for each in self.records.values() if not each.is_scheduled), default=0)

    def apply(self, rule: Rule, now_ms: int) -> None:
        """A record stays removable when the rule changes later."""
        end = self.end + sum(each.is_scheduled for each in self.records.values()) + TRAILING_MARKERS_MAX
        latest = {each.key: each.offset for each in self.records.values() if each.outcome == "committed" and not each.is_lost}
        for each in self.records.values():
            has_expired = 0 <= rule.retention_ms <= now_ms - each.written_ms or 0 <= rule.retention_bytes < (end - each.offset) * OFFSET_BYTES_MAX
            is_replaced = each.offset < latest.get(each.key, 0)
            each.is_removable |= ("delete" in rule.policy and has_expired) or ("compact" in rule.policy and is_replaced)

    def delete_before(self, offset: int) -> None:
        for each in self.records.values():
            each.is_removable |= each.offset < offset

    def report_lost(self, offsets: range, spared: Collection[str] = ()) -> None:
        for each in self.records.values():
            each.is_lost |= each.offset in offsets and each.value not in spared

    def resolve_losses(self, served: Iterable[Served]) -> None:
        """Takes the whole log after a recovery. What has survived is required again, and the rest must not return."""
        values = {value for _, _, value in served}
        self._lost += [each for value, each in self.records.items() if each.is_lost and value not in values]
        self.records = {value: each for value, each in self.records.items() if value in values or not each.is_lost}
        for each in self.records.values():
            each.is_lost = False

    def allow_unfinished_upload(self, uploaded_end: int) -> None:
        """A restore has reported objects without a manifest. They may hold what an earlier rollback lost above the uploaded end."""
        self.records |= {each.value: each for each in self._lost if each.offset >= uploaded_end or each.is_scheduled}
        self._lost = [each for each in self._lost if each.value not in self.records]

    def wrong(self, served: Sequence[Served], tag: str | None = None) -> Iterator[str]:
        """Judges what one read_committed reader got, from the view of `tag` if there is one. It also learns the offsets of scheduled records."""
        previous = -1
        for offset, key, value in served:
            record = self.records.get(value)
            if record and record.is_scheduled and offset >= record.offset:
                record.offset, record.is_scheduled = offset, False
            if not record or (record.offset, record.key, record.outcome) != (offset, key, "committed") or tag not in (None, record.tag):
                yield f"offset {offset} serves {key}={value}, which was written as {record}"
            if offset <= previous:
                yield f"offset {offset} follows {previous}"
            previous = offset

    def missing(self, values: Collection[str], offsets: range, tag: str | None = None) -> Iterator[str]:
        """Judges a reader that has passed these offsets."""
        if skipped := [each.offset for each in self._absent(values, tag) if not each.is_scheduled and each.offset in offsets]:
            yield f"{len(skipped)} acknowledged records are missing, at the offsets {skipped[:20]}"

    def awaited(self, values: Collection[str], tag: str | None = None) -> list[Record]:
        """What a reader of the whole log has yet to get. An open transaction holds back all that follows it."""
        stable = min((each.offset for each in self.records.values() if each.outcome == "open"), default=None)
        return [each for each in self._absent(values, tag) if stable is None or (each.offset < stable and not each.is_scheduled)]

    def _absent(self, values: Collection[str], tag: str | None) -> Iterator[Record]:
        return (each for each in self.records.values() if each.is_required and each.value not in values and tag in (None, each.tag))


class TopicModel:
    """Append to `rules` before a change is requested. All of them apply until settle(), because brokers learn of a change at different times."""

    def __init__(self, rule: Rule, partitions: int) -> None:
        self.rules = [rule]
        self.partitions = [PartitionModel() for _ in range(partitions)]
        self.clock_error_ms = 0  # the most by which a broker may overestimate an age

    def advance(self, now_ms: int) -> None:
        for rule in set(self.rules):
            for partition in self.partitions:
                partition.apply(rule, now_ms + self.clock_error_ms)

    def settle(self, now_ms: int) -> None:
        self.advance(now_ms)
        del self.rules[:-1]
