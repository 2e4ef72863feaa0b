"""TxnOffsetCommit, and what OffsetFetch reports until the transaction ends."""

from typing import Any

from braid_compat.strict.scenarios.of_consumer_groups import DELETED, OFFSET_DELETED, PAIR, READY
from braid_compat.strict.scenarios.of_groups import MEMBER, commits, committed, joins
from braid_compat.strict.steps import call, until, versions


def succeeded(step: Any) -> Any:
    return until(lambda response: response["error_code"] == 0, step)


class Transaction:
    """The steps of one transactional id. Each scenario has its own, so that it starts at epoch 0."""

    def __init__(self, name: str) -> None:
        self.producer = {"transactional_id": name, "producer_id": "producer_id#1", "producer_epoch": 0}
        self.init = [succeeded(call("find_coordinator", 2, key=name, key_type=1)),
                     succeeded(call("init_producer_id", 4, transactional_id=name, transaction_timeout_ms=600_000))]
        self.add = succeeded(call("add_offsets_to_txn", 3, {**self.producer, "group_id": "g"}))

    def commit(self, offset: int = 9, version: int = 4, topic: int = 1, partition: int = 0, metadata: str = "", **fields: Any) -> Any:
        partitions = [{"partition_index": partition, "committed_offset": offset, "committed_metadata": metadata}]
        topics = [{"name": "t" * topic, "topic_id": f"topic_id#{topic}", "partitions": partitions}]
        return call("txn_offset_commit", version, {**self.producer, "group_id": "g", "topics": topics, **fields})

    def end(self, commit: bool, version: int = 4) -> list[Any]:
        """Kafka responds before it writes the markers."""
        completed = until(lambda response: response["transaction_states"][0]["transaction_state"].startswith("Complete"),
                          call("describe_transactions", 0, transactional_ids=[self.producer["transactional_id"]]))
        return [call("end_txn", version, {**self.producer, "committed": commit}), completed, STABLE]


STABLE = committed(require_stable=True)


def pending_until_the_marker(txn: Transaction) -> list[Any]:
    return [*READY, *txn.init, commits(), txn.add, *(txn.commit(10 + version, version) for version in range(5)), txn.commit(partition=1), committed(),
            *(committed(version, require_stable=True) for version in versions("offset_fetch", 7)), committed(topics=None, require_stable=True),
            *txn.end(True), txn.add, txn.commit(20), *txn.end(False), txn.add, txn.commit(30), commits(31), *txn.end(True),
            txn.add, txn.commit(40), OFFSET_DELETED, STABLE, *txn.end(True), txn.add, txn.commit(50), DELETED, *txn.end(True)]


def invalid_and_out_of_order(txn: Transaction) -> list[Any]:
    faults: list[dict[str, Any]] = [{"topic": 2}, {"partition": 4}, {"group_id": ""}, {"topics": []}, {"producer_epoch": 1}, {"producer_id": "producer_id#9"},
                                    {"transactional_id": "unknown"}]
    return [*READY, *txn.init, *(txn.commit(version=version) for version in range(5)),
            *(txn.commit(version=version, **fault) for fault in faults for version in (3, 4, 5, 6)),
            txn.commit(version=5, metadata="m" * 5000), txn.commit(version=6), STABLE, *txn.end(True, 5), txn.commit(10, 5), txn.commit(10, 4), STABLE]


def fenced_by_a_classic_group(txn: Transaction) -> list[Any]:
    claims = [("", -1, None), ("", 1, None), (MEMBER[1], 1, None), (MEMBER[1], 2, None), (MEMBER[1], -1, None), ("other", 1, None), ("other", 1, "i")]
    attempts = [txn.commit(version=version, member_id=member, generation_id_or_member_epoch=generation, group_instance_id=instance)
                for member, generation, instance in claims for version in (5, 6)]
    return [*READY, *txn.init, *attempts[2:4], joins("c", group_instance_id="i"), *attempts, *txn.end(True, 5)]


def fenced_by_a_consumer_group(txn: Transaction) -> list[Any]:
    attempts = [txn.commit(version=version, member_id=member, generation_id_or_member_epoch=epoch, partition=partition)
                for member in ("", "a") for epoch in (-1, 1, 2, 3, 4) for partition in (0, 2) for version in (5, 6)]
    return [*PAIR, *txn.init, *attempts, *txn.end(True, 5)]


SCENARIOS = {"transactional offsets: " + steps.__name__.replace("_", " "): steps(Transaction(steps.__name__))
             for steps in (pending_until_the_marker, invalid_and_out_of_order, fenced_by_a_classic_group, fenced_by_a_consumer_group)}
