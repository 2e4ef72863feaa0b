"""A transactional writer of compacted, tagged and indexed topics, and the table that every replica must serve."""

import itertools
import random
import threading

from harness.broker import eventually
from harness.schema_client import call
from harness.transaction_calls import Fetched, Producer, Session

TOPICS = {"table-sync": "sync", "table-majority": "majority"}
VIEW_INDEXES = ("queue", "scan")
LIVE_KEYS = 20  # the writer's keys move on, so a deleted key stays deleted
TAG, ABORTED = "red", "aborted"
CONFIGS = {"cleanup.policy": "compact", "segment.ms": 200, "min.cleanable.dirty.ratio": 0, "delete.retention.ms": 500, "min.insync.replicas": 2,
           "tag.header": "tag", "index.enable": "true"}


def read_replica(port, topic, offset=0):
    """The (key, value) pairs that this broker serves with read_committed, or None while it serves nothing."""
    records = []
    while True:
        wanted = {"topic": topic, "partitions": [{"partition": 0, "fetch_offset": offset, "partition_max_bytes": 1 << 24}]}
        try:
            response = call(port, "fetch", 11, {"replica_id": -1, "isolation_level": 1, "topics": [wanted]})["responses"][0]["partitions"][0]
        except (OSError, AssertionError):
            return None  # a broker with a bad disk closes its connections
        if response["error_code"]:
            return None
        fetched = Fetched(offset, response)
        if not fetched.batches:
            return records
        records += [(key, value) for _, key, value in fetched.records]
        offset = fetched.end


class CompactedTable:
    """run() writes until `stopped` is set. A value begins with its tag."""

    def __init__(self, ports, seed, stopped):
        self.commits = self.committed_records = 0
        self._ports, self._chance = ports, random.Random(seed)
        self._expected = {}
        self._between_transactions, self._stopped = threading.Lock(), stopped
        self._session = Session(*ports)
        for topic, mode in TOPICS.items():
            self._session.create(topic, 1, {**CONFIGS, "replication.mode": mode}, len(ports))
            for index in VIEW_INDEXES:
                self._session.create(f"{topic}-{index}", 1, {"view.source": topic, "view.tags": TAG, "view.index": index}, -1)

    def run(self):
        try:
            producer = Producer(self._session, "table")
            for number in itertools.count():
                if self._stopped.wait(0.03):
                    return
                with self._between_transactions:
                    self._transact(producer, number)
        finally:
            self._session.close()

    def _transact(self, producer, number):
        commit, changes = self._chance.random() < 0.7, {}
        for _ in range(self._chance.randint(1, 3)):
            key, tag = f"key-{number // 4 + self._chance.randrange(LIVE_KEYS)}", self._chance.choice((TAG, "blue"))
            changes[key] = None if self._chance.random() < 0.3 else f"{tag}/{number}/{'committed' if commit else ABORTED}"
            for topic in TOPICS:
                producer.send(topic, changes[key], key=key, tag=tag)
        producer.end(commit)
        if commit:
            self._expected = {key: value for key, value in (self._expected | changes).items() if value is not None}
            self.commits += 1
            self.committed_records += len(changes)

    def check_replicas(self):
        """Every replica must serve the last committed value of each key. A read that overlaps with compaction may differ, so it is repeated."""
        with self._between_transactions:
            for port, topic in itertools.product(self._ports, TOPICS):
                differences = []

                def is_equal(port=port, topic=topic, differences=differences):
                    differences[:] = self._differences(port, topic)
                    return not differences

                try:
                    eventually(is_equal, f"the replica of {topic} on port {port} to serve the committed table")
                except AssertionError as failure:
                    raise AssertionError(f"{failure}: {differences[:10]}") from None

    def _differences(self, port, topic):
        served = {name: read_replica(port, name) for name in (topic, *(f"{topic}-{index}" for index in VIEW_INDEXES))}
        if None in served.values():
            return ["it answers with an error"]
        for name, records in served.items():
            assert not [value for _, value in records if value and value.endswith(ABORTED)], f"{name} on port {port} serves aborted records"
        table = {key: value for key, value in dict(served.pop(topic)).items() if value is not None}
        found = [(key, table.get(key), self._expected.get(key)) for key in table.keys() | self._expected.keys() if table.get(key) != self._expected.get(key)]
        tagged = {(key, value) for key, value in self._expected.items() if value.startswith(TAG)}
        for name, records in served.items():
            assert all(value is None or value.startswith(TAG) for _, value in records), f"{name} on port {port} serves another tag"
            found += [(name, "lacks", record) for record in tagged - set(records)]
        return found

    def stored_records(self):
        """The most that any replica serves."""
        return max(len(read_replica(port, topic) or ()) for port, topic in itertools.product(self._ports, TOPICS))
