"""The rules that a history of transactions must keep. Every written value is unique.

Writers fill the topic INPUT. Copiers write each committed value of it to OUTPUT, and commit their position in the same transaction.
"""

import bisect
import collections
import dataclasses
import graphlib
import itertools
import math

INPUT, OUTPUT = "input", "output"


@dataclasses.dataclass
class Transaction:
    name: str
    transactional_id: str
    instance: tuple  # when its producer's InitProducerId was sent and answered
    version: int
    writes: list = dataclasses.field(default_factory=list)  # ((topic, partition), value), from the first attempt on
    reads: list = dataclasses.field(default_factory=list)
    position: tuple = None  # (input partition, offset) that it commits
    commit_sent: float = math.inf
    outcome: str = "abort"  # "unknown" once a commit is sent, "commit" once that is acknowledged


@dataclasses.dataclass
class Poll:
    """A read_committed fetch. A real client reports only the first three fields."""

    partition: tuple
    time: float
    records: list  # (offset, key, value)
    span: tuple = None  # the offsets [begin, end) that the response covers
    stable: int = math.inf
    high: int = math.inf
    aborted: list = None  # (producer id, first offset)


@dataclasses.dataclass
class TransactionHistory:
    clustered: bool = False
    transactions: list = dataclasses.field(default_factory=list)
    polls: list = dataclasses.field(default_factory=list)
    stable_offsets: dict = dataclasses.field(default_factory=dict)  # partition -> one client's successive ListOffsets results
    # After all clients have stopped and their timeouts have passed:
    logs: dict = dataclasses.field(default_factory=dict)  # partition -> its batches
    positions: dict = dataclasses.field(default_factory=dict)  # input partition -> committed offset


# A producer's records up to its next marker. `first` is None if there are none.
Run = collections.namedtuple("Run", "producer first marker_offset marker records")


def runs_of(batches):
    unfinished = collections.defaultdict(list)
    for batch in batches:
        unfinished[batch.producer] += batch.records
        if batch.marker:
            records = unfinished.pop(batch.producer)
            yield Run(batch.producer, records[0][0] if records else None, batch.base, batch.marker, records)
    for producer, records in unfinished.items():
        yield Run(producer, records[0][0], math.inf, None, records)


def records_between(records: list, begin: int, end: int) -> list:
    return records[bisect.bisect_left(records, (begin,)):bisect.bisect_left(records, (end,))]


class Checker:
    """A soak has hundreds of thousands of polls and transactions, so no rule compares all pairs of them."""

    def __init__(self, history):
        self.history = history
        self.runs = {partition: list(runs_of(batches)) for partition, batches in history.logs.items()}
        self.records = {partition: sorted(record for run in runs if run.marker == "commit" for record in run.records) for partition, runs in self.runs.items()}
        self.visible = collections.Counter((partition, value) for partition, records in self.records.items() for _, _, value in records)
        self.writers = {value: transaction for transaction in history.transactions for _, value in transaction.writes}
        self.committed = [transaction for transaction in history.transactions if any(self.visible[write] for write in transaction.writes)]

    def atomicity(self):
        allowed = {"commit": [{1}], "abort": [{0}], "unknown": [{0}, {1}]}
        for transaction in self.history.transactions:
            counts = [self.visible[write] for write in transaction.writes]
            if counts and set(counts) not in allowed[transaction.outcome]:
                yield f"{transaction.name} ended as {transaction.outcome}, but its values are visible {counts} times"
        for partition, offset in self.history.positions.items():
            expected = max((each.position[1] for each in self.committed if each.position and each.position[0] == partition), default=-1)
            if offset != expected:
                yield f"the group's offset in partition {partition} is {offset}, but its last committed transaction sent {expected}"

    def isolation(self):
        for poll in self.history.polls:
            for offset, _, value in poll.records:
                if not self.visible[poll.partition, value] or offset >= poll.stable or poll.time < self.writers[value].commit_sent:
                    yield f"{value} was read at offset {offset} of {poll.partition} while it was not committed and stable"
            if poll.span and poll.records != records_between(self.records[poll.partition], *poll.span):
                yield f"the fetch of {poll.span} in {poll.partition} differs from the final log"

    def stability(self):
        yield from (f"the last stable offset of {poll.partition} is above the high watermark" for poll in self.history.polls if poll.stable > poll.high)
        for partition, offsets in self.history.stable_offsets.items():
            yield from (f"the last stable offset of {partition} fell from {a} to {b}" for a, b in itertools.pairwise(offsets) if b < a)
            if offsets[-1] != max((batch.end for batch in self.history.logs[partition]), default=0):
                yield f"a transaction hangs at offset {offsets[-1]} of {partition}"

    def markers(self):
        for partition, runs in self.runs.items():
            yield from (f"{partition} has a gap at offset {a.end}" for a, b in itertools.pairwise(self.history.logs[partition]) if a.end != b.base)
            owners, ends = {}, collections.Counter()
            for run in filter(lambda run: run.records, runs):
                owners[run.producer] = self.writers[run.records[0][2]]
                ends.update(names := {self.writers[value].name for _, _, value in run.records})
                if run.marker is None or len(names) > 1 or any(ends[name] > 1 for name in names):
                    yield f"{sorted(names)} lack one marker each after their last record in {partition}"
            attempts = collections.Counter(each.transactional_id for each in self.history.transactions if partition in dict(each.writes))
            for producer, count in collections.Counter(run.producer for run in runs if run.producer in owners).items():
                # In version 1, a new coordinator repeats a marker to fence its predecessor.
                if count > attempts[owners[producer].transactional_id] and not (self.history.clustered and owners[producer].version == 1):
                    yield f"producer {producer} has more markers than transactions in {partition}"

    def exactly_once(self):
        copied = collections.Counter(value.rpartition("=")[2] for (topic, _), value in self.visible.elements() if topic == OUTPUT)
        consumed = collections.Counter(value for partition, end in self.history.positions.items() for offset, _, value in self.records[INPUT, partition]
                                       if offset < end)
        yield from (f"{value} was consumed {consumed[value]} times and copied {copied[value]} times" for value in (copied - consumed) + (consumed - copied))
        instances = collections.defaultdict(list)
        for name, instance in sorted({(each.transactional_id, each.instance) for each in self.history.transactions}):
            instances[name].append(instance)
        for each in self.committed:
            known = instances[each.transactional_id]
            newer = known[bisect.bisect_right(known, (each.instance[1], math.inf)):bisect.bisect_left(known, (each.commit_sent,))]
            if any(answered < each.commit_sent for _, answered in newer):
                yield f"{each.name} committed after a newer instance had fenced it"

    def aborted_lists(self):
        aborted = {partition: sorted((run.first, run.marker_offset, run.producer) for run in runs if run.marker == "abort" and run.records)
                   for partition, runs in self.runs.items()}
        last_markers = {partition: list(itertools.accumulate((marker for _, marker, _ in runs), max)) for partition, runs in aborted.items()}
        for poll in filter(lambda poll: poll.span, self.history.polls):
            (begin, end), runs = poll.span, aborted[poll.partition]
            candidates = runs[bisect.bisect_left(last_markers[poll.partition], begin):bisect.bisect_left(runs, (end,))]
            expected = [(producer, first) for first, marker, producer in candidates if marker >= begin and begin < end]
            if poll.aborted != expected:
                yield f"the fetch of {poll.span} in {poll.partition} lists {poll.aborted} as aborted instead of {expected}"

    def cycles(self):
        try:
            graphlib.TopologicalSorter({each.name: {self.writers[value].name for value in each.reads} for each in self.committed}).prepare()
        except graphlib.CycleError as cycle:
            yield f"these transactions read each other's writes: {cycle.args[1]}"


RULES = (Checker.atomicity, Checker.isolation, Checker.stability, Checker.markers, Checker.exactly_once, Checker.aborted_lists, Checker.cycles)


def findings(history):
    checker = Checker(history)
    return [f"{rule.__name__}: {finding}" for rule in RULES for finding in rule(checker)]
