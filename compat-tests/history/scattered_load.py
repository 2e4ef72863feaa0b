"""Small batches on many partitions, which make brokers relocate automatically: these records, and those of the other topics around them."""

import collections
import contextlib
from collections.abc import Callable, Mapping, Sequence

from harness.cluster_admin import Admin
from harness.http_pages import Page
from harness.records_on_the_wire import record_batch
from harness.server_process import wait_until
from harness.transaction_calls import Session

SCATTERED, PARTITIONS = "scattered", 12
TAIL_BYTES = 1 << 20
SMALL_TAIL = {"commitlog.tail.bytes": TAIL_BYTES, "log.cleaner.backoff.ms": 50}
VALUE = "s" * 5000
BATCH = record_batch(value=VALUE.encode())


class ScatteredLoad:
    """Creates its topic, with a replica on every broker."""

    def __init__(self, ports: Sequence[int], configs: Mapping[str, object] | None = None) -> None:
        self.ports = ports
        self.acknowledged: collections.Counter[int] = collections.Counter()
        with contextlib.closing(Session(*ports)) as session:
            session.create(SCATTERED, PARTITIONS, {"retention.ms": -1, "min.insync.replicas": min(2, len(ports)), **(configs or {})}, len(ports))

    def write_half_a_tail(self) -> None:
        """Each broker accepts the partitions that it leads. Refused batches are not retried."""
        for _ in range(TAIL_BYTES // 2 // (PARTITIONS * len(BATCH)) + 1):
            for port in self.ports:
                with contextlib.suppress(OSError, AssertionError):  # a broker with a bad disk closes its connections
                    self.acknowledged.update(Admin(port).produce(SCATTERED, range(PARTITIONS), BATCH))

    def await_relocation(self, topic: str, metrics: Callable[[], Page]) -> None:
        def has_moved() -> bool:
            if metrics().sum("braid_topic_relocated_bytes", topic=topic) > 0:
                return True
            self.write_half_a_tail()
            return False

        wait_until(has_moved, f"records of {topic} to be relocated", poll_seconds=0.5)

    def check(self) -> None:
        with contextlib.closing(Session(*self.ports)) as session:
            for index in range(PARTITIONS):
                found = [(offset, value) for fetched in session.fetch_all(SCATTERED, index, wait_ms=50) for offset, _, value in fetched.records]
                assert len(found) >= self.acknowledged[index], f"{SCATTERED}-{index} has {len(found)} of {self.acknowledged[index]} records"
                assert found == list(enumerate([VALUE] * len(found))), f"{SCATTERED}-{index} has a gap or a wrong record"
