"""Transactions: every request in every state of both protocol versions, markers, and what read_committed sees."""

import itertools

from braid_compat.strict.odd_batches import TRANSACTIONAL
from braid_compat.strict.scenarios.of_records import offsets, read, to, wanted
from braid_compat.strict.steps import MOMENT, call, every_version, made, records, setup, until, versions

TOPIC = made({"name": "t", "num_partitions": 2})
PRODUCERS = call("describe_producers", 0, topics=[{"name": "t", "partition_indexes": [0]}])


class Instance:
    """The requests of one transactional id. `number` counts the scenario's producer ids."""

    def __init__(self, number=1):
        self.name, self.id = f"producer-{number}", f"producer_id#{number}"

    def identity(self, epoch, **other):
        return {"transactional_id": self.name, "producer_id": self.id, "producer_epoch": epoch, **other}

    def begin(self, timeout_ms=600_000):
        return [setup("finding the transaction coordinator",
                      until(lambda answer: answer["error_code"] == 0, call("find_coordinator", 3, key=self.name, key_type=1))),
                until(lambda answer: answer["error_code"] == 0, self.init(transaction_timeout_ms=timeout_ms))]

    def init(self, version=5, **fields):
        return call("init_producer_id", version, {"transactional_id": self.name, "transaction_timeout_ms": 600_000, **fields})

    def add(self, epoch, version=3, topics=(("t", [0]),), verify_only=False, **other):
        fields = self.identity(epoch, topics=[{"name": name, "partitions": indexes} for name, indexes in topics], **other)
        if version >= 4:
            return call("add_partitions_to_txn", version, transactions=[{**fields, "verify_only": verify_only}])
        return call("add_partitions_to_txn", version, {f"v3_and_below_{name}": value for name, value in fields.items()})

    def produce(self, epoch, version=12, sequence=0, attributes=TRANSACTIONAL, name=None):
        batch = records(producer=self.id, epoch=epoch, sequence=sequence, attributes=attributes)
        return call("produce", version, to(batch, transactional_id=self.name if name is None else name))

    def end(self, epoch, commit, version=5, **other):
        return call("end_txn", version, self.identity(epoch, committed=commit, **other))

    def marker(self, epoch, transaction_version=0, coordinator_epoch=0, topic="t", partition=0):
        marker = {"producer_id": self.id, "producer_epoch": epoch, "coordinator_epoch": coordinator_epoch, "transaction_version": transaction_version}
        return call("write_txn_markers", 2, markers=[{**marker, "topics": [{"name": topic, "partition_indexes": [partition]}]}])

    def settled(self, passing=("Prepare",)):
        """Kafka writes markers in the background."""
        return until(lambda answer: not answer["transaction_states"][0]["transaction_state"].startswith(passing),
                     call("describe_transactions", 0, transactional_ids=[self.name]))


# Each leads from epoch 0 to epoch 2.
STATES = {
    "empty": lambda of: [of.init(), of.init()],
    "bumped by its producer": lambda of: [of.init(), of.init(**of.identity(1))],
    "ongoing in version 1": lambda of: [of.init(), of.init(), of.add(2)],
    "ongoing in version 2": lambda of: [of.init(), of.end(1, False), of.settled(), of.produce(2)],
    "committed in version 1": lambda of: [of.init(), of.init(), of.add(2), of.end(2, True, 4)],
    "aborted in version 1": lambda of: [of.init(), of.init(), of.add(2), of.end(2, False, 4)],
    "committed in version 2": lambda of: [of.init(), of.produce(1), of.end(1, True)],
    "aborted in version 2": lambda of: [of.init(), of.produce(1), of.end(1, False)],
    "fenced": lambda of: [of.init(), of.produce(1), of.init()],
}
REQUESTS = (
    lambda of, epoch: of.init(**of.identity(epoch)),
    lambda of, epoch: of.add(epoch),
    lambda of, epoch: of.add(epoch, 5, verify_only=True),
    lambda of, epoch: of.produce(epoch, 11),
    lambda of, epoch: of.produce(epoch, 12),
    lambda of, epoch: of.end(epoch, True, 4),
    lambda of, epoch: of.end(epoch, False, 4),
    lambda of, epoch: of.end(epoch, True),
    lambda of, epoch: of.end(epoch, False),
)


def every_request(reach):
    yield TOPIC
    for number, (request, epoch) in enumerate(itertools.product(REQUESTS, (1, 2, 3)), 1):
        of = Instance(number)
        yield from (*of.begin(), *reach(of), of.settled(), request(of, epoch), of.settled())


def invalid_requests():
    of = Instance()
    yield from (TOPIC, *of.begin(), of.init())
    yield from (of.init(transaction_timeout_ms=timeout) for timeout in (-1, 0, 900_001))
    yield from (of.init(version, **fields) for version in (3, 4)
                for fields in (of.identity(7), of.identity(-1), {"producer_epoch": 1}, of.identity(1, producer_id=1 << 40)))
    for epoch, other in ((0, {}), (-1, {}), (1, {"producer_id": 1 << 40}), (1, {"transactional_id": "unknown"}), (1, {"transactional_id": ""})):
        yield from (of.add(epoch, version, **other) for version in versions("add_partitions_to_txn"))
        yield from every_version("add_offsets_to_txn", of.identity(epoch, group_id="g", **other))
        yield from (of.end(epoch, True, version, **other) for version in versions("end_txn"))
    for topics in ((("t", [0, 2]),), (("t", [-1]),), (("t", [0]), ("missing", [0]))):
        yield from (of.add(1, version, topics) for version in (0, 5))
    yield of.add(1, 3, (("t", [0]), ("__transaction_state", [0])))
    yield from (of.produce(1, version) for version in (3, 8, 10, 11))
    yield from (of.produce(1, version, name=name) for version in (10, 11, 12) for name in ("unknown", ""))
    yield from (of.settled(), of.add(1, topics=()), of.settled(), call("add_offsets_to_txn", 4, of.identity(1, group_id="g")), of.settled())
    yield from (of.produce(1, sequence=4), of.produce(1), of.produce(1), of.produce(1, sequence=2), of.produce(1, sequence=1, attributes=0))
    yield call("describe_transactions", 0, transactional_ids=["", "unknown"])
    yield of.end(1, False)


def isolation():
    first, second = Instance(1), Instance(2)
    looks = [*(call("fetch", 12, read(wanted(0), isolation_level=level)) for level in (0, 1)), PRODUCERS,
             *(call("list_offsets", 7, offsets(when, isolation=level)) for when in (-1, -2, MOMENT) for level in (0, 1))]
    yield from (TOPIC, *first.begin(), *second.begin(), first.produce(0), second.add(0), second.produce(0, 9), *looks)
    yield from (second.end(0, False, 1), second.settled(), *looks, first.produce(0, sequence=1), second.add(0), second.produce(0, 9, 1))
    yield from (first.end(0, False), first.settled(), *looks, second.end(0, True, 1), second.settled(), *looks)
    yield from (call("fetch", version, read(wanted(offset), isolation_level=1)) for version in (4, 18) for offset in range(9))


def markers():
    """No marker has a coordinator epoch above 0. It would fence the real coordinator, which could then never end the transaction."""
    of = Instance()
    yield from (TOPIC, *of.begin(), of.init(), of.produce(1), of.marker(0), of.marker(1, 2), of.marker(1, topic="missing"), of.marker(1, partition=2))
    yield from (PRODUCERS, of.marker(1, 1), of.marker(1, 1, -1), of.marker(2, 2), PRODUCERS, call("fetch", 12, read(wanted(0), isolation_level=1)))
    yield from (of.marker(2, 2), of.produce(1, sequence=1), call("write_txn_markers", 1, markers=[]), of.end(1, False), of.settled())


def listing():
    empty, ongoing = Instance(1), Instance(2)
    ours = {"producer_id_filters": [empty.id, ongoing.id]}
    yield from (TOPIC, *empty.begin(), *ongoing.begin(), ongoing.add(0))
    yield from every_version("list_transactions", *({**ours, "state_filters": states} for states in ([], ["Ongoing"], ["Dead"], ["ongoing"], ["Empty", "x"])))
    yield call("list_transactions", 1, duration_filter=3_600_000, **ours)
    yield from (call("list_transactions", 2, transactional_id_pattern=pattern, **ours) for pattern in ("", ".*", empty.name, empty.name[:4], "(", "(?<id>.*)"))


def timeout():
    """Kafka also gives each write to its transaction log only this long. If replication takes longer, the transaction can never end."""
    of = Instance()
    yield from (TOPIC, *of.begin(timeout_ms=5000), of.add(0), of.settled(("Ongoing", "Prepare")), of.produce(0, 9), of.produce(0))
    yield from (*(of.end(0, commit, version) for commit in (True, False) for version in (1, 2, 5)), of.init(**of.identity(0)), of.settled())


SCENARIOS = {f"transactions: requests when {state}": list(every_request(reach)) for state, reach in STATES.items()}
SCENARIOS |= {f"transactions: {steps.__name__.replace('_', ' ')}": list(steps()) for steps in (invalid_requests, isolation, markers, listing, timeout)}
