"""A transactional writer of tiered topics, and the records that every replica must serve from both tiers."""

import itertools
import pathlib
import random
import threading
from collections.abc import Sequence

from compacted_table import read_replica
from harness.broker import eventually
from harness.tiered_topics import TIERED, bucket_files
from harness.transaction_calls import Producer, Session

TOPICS = {"tiered-sync": "sync", "tiered-majority": "majority"}
CONFIGS = TIERED | {"remote.upload.ms": 300, "local.retention.bytes": 2000, "min.insync.replicas": 2}


class TieredLog:
    """run() writes until `stopped` is set. Two producers overlap, so that uploads end inside transactions."""

    def __init__(self, ports: Sequence[int], seed: int, bucket: pathlib.Path, stopped: threading.Event) -> None:
        self.commits = 0
        self._ports, self._chance, self._bucket = ports, random.Random(seed), bucket
        self._expected: list[str] = []
        self._starts = dict.fromkeys(TOPICS, 0)
        self._checked: tuple[dict[str, int], int] = (dict(self._starts), 0)  # the log ends and the number of values at the last check
        self._between_transactions, self._stopped = threading.Lock(), stopped
        self._session = Session(*ports)
        for topic, mode in TOPICS.items():
            self._session.create(topic, 1, {**CONFIGS, "replication.mode": mode}, len(ports))

    def run(self) -> None:
        with self._between_transactions:
            producers = [Producer(self._session, f"tiered-{number}") for number in range(2)]
        for number in itertools.count():
            if self._stopped.wait(0.05):
                return
            with self._between_transactions:
                outcomes = [self._chance.random() < 0.7 for _ in producers]
                for (index, producer), topic in itertools.product(enumerate(producers), TOPICS):
                    producer.send(topic, f"{number}/{index}")
                for index, producer in enumerate(producers):
                    producer.end(outcomes[index])
                    self._expected += [f"{number}/{index}"] * outcomes[index]
                self.commits += sum(outcomes)

    def check_replicas(self) -> None:
        """Afterwards it deletes what the previous check has seen, so that each record is read twice."""
        with self._between_transactions:
            for port, topic in itertools.product(self._ports, TOPICS):
                def is_complete(port: int = port, topic: str = topic) -> bool:
                    values = [value for _, value in read_replica(port, topic, self._starts[topic]) or ()]
                    assert values == self._expected[:len(values)], f"{topic} on port {port} serves {values}, and not {self._expected}"
                    return len(values) == len(self._expected)

                eventually(is_complete, f"the replica of {topic} on port {port} to serve all committed records")
            self._starts, count = self._checked
            del self._expected[:count]
            self._checked = ({topic: self._session.offset_at(topic, committed=False) for topic in TOPICS}, len(self._expected))
            for topic, start in self._starts.items():
                self._session.call((topic, 0), "delete_records", 2, topics=[{"name": topic, "partitions": [{"offset": start}]}], timeout_ms=5000)

    def delete_topics(self) -> None:
        assert any(path.suffix == ".records" for path in bucket_files(self._bucket)), "nothing was uploaded"
        self._session.call(None, "delete_topics", 3, topic_names=list(TOPICS), timeout_ms=60_000)
        self._session.close()
        try:
            eventually(lambda: not bucket_files(self._bucket), "the bucket to be empty")
        finally:
            print("left in the bucket:", [str(path.relative_to(self._bucket)) for path in bucket_files(self._bucket)][:20])
