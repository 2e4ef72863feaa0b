"""Members of a share group that acknowledge at random while brokers fail, and the rules that their history must obey."""

import collections
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import pathlib
import random
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence

from harness.broker import PATIENCE_SECONDS, eventually
from harness.schema_client import call
from harness.share_calls import (
    ACCEPT,
    GROUP_RESOURCE,
    REJECT,
    RELEASE,
    ShareSession,
    configure_group,
    dead_letters,
    delivery_counts,
    progress,
    set_start_offsets,
    topic_id,
)
from harness.tagged_batches import Row, encode
from harness.transaction_calls import Refused, Session

TOPIC, DEAD_LETTERS, GROUP = "work", "dlq.work", "workers"
PARTITIONS, MEMBERS_PER_PARTITION, DELIVERY_LIMIT = 2, 2, 3
BROKER_SETTINGS = {"share.coordinator.state.topic.num.partitions": 2, "group.share.max.record.lock.duration.ms": 3_600_000,
                   "group.share.record.lock.duration.ms": 3_600_000}  # so that no lock expires
Record = tuple[int, int]  # partition and offset


@dataclasses.dataclass
class Hold:
    """One delivery of a record, and the member's verdict. Times are those at which the member sent a request or had its response."""

    requested: float
    received: float
    delivery_count: int
    verdict: int | None = None
    verdict_sent: float = 0.0
    confirmed: float | None = None


def findings(holds: dict[Record, list[Hold]], produced: set[Record], dead: set[Record], deposed_leaders_serve: bool = False,
             backoff_ms: int = 0) -> Iterator[str]:
    """A leader that is cut off may deliver records until it learns of its successor, but it can confirm nothing."""
    for record in sorted(produced | set(holds) | dead):
        deliveries = holds.get(record, [])
        confirmed = [each for each in deliveries if each.confirmed is not None]
        finals = [each for each in confirmed if each.verdict != RELEASE]
        for one, other in itertools.combinations(confirmed, 2):
            if one.received < other.verdict_sent and other.received < one.verdict_sent:
                yield f"{record} had two holders"
        witnesses = confirmed if deposed_leaders_serve else deliveries
        if len(finals) > 1 or any(later.requested > (final.confirmed or 0) for final in finals for later in witnesses):
            yield f"{record} returned after a confirmed acknowledgement"
        for release in (each for each in confirmed if each.verdict == RELEASE):
            due = release.verdict_sent + backoff_ms / 1000 * 2 ** (release.delivery_count - 1)
            following = [each for each in confirmed if each.delivery_count > release.delivery_count]
            following += [each for each in witnesses if each.requested > (release.confirmed or 0)]
            if backoff_ms and any(later.received < due for later in following):
                yield f"{record} returned before its back-off had passed"
        if record not in dead and all(each.verdict != ACCEPT for each in deliveries):
            yield f"{record} was neither accepted nor dead-lettered"
        if any((final.verdict == REJECT) != (record in dead) for final in finals):
            yield f"{record} has a dead letter that contradicts its confirmed verdict, or lacks one"
        if any(each.delivery_count > DELIVERY_LIMIT for each in deliveries):
            yield f"{record} exceeded the delivery limit"


def knows_the_configuration(port: int) -> bool:
    resource = {"resource_type": GROUP_RESOURCE, "resource_name": GROUP, "configuration_keys": ["errors.deadletterqueue.topic.name"]}
    return [each["value"] for each in call(port, "describe_configs", 4, {"resources": [resource]})["results"][0]["configs"]] == [DEAD_LETTERS]


class ShareWorkload:
    """Runs from its creation until it is closed. With `librdkafka_python`, that interpreter runs one more member, a real client."""

    def __init__(self, ports: Sequence[int], seed: int, produce_seconds: float = 0.02, backoff_ms: int = 0,
                 librdkafka_python: str | None = None) -> None:
        self._produce_seconds, self._backoff_ms = produce_seconds, backoff_ms
        self._ports, self._seed, self._session = ports, seed, Session(*ports)
        self._holds: dict[Record, list[Hold]] = collections.defaultdict(list)
        self._produced: set[Record] = set()
        self._stop_producing, self._stop_consuming = threading.Event(), threading.Event()
        self._confirmations = [0] * PARTITIONS
        self._librdkafka_confirmations = 0
        self._session.create(TOPIC, PARTITIONS, {"retention.ms": -1}, replicas=len(ports))  # the records have a timestamp of the past
        self._session.create(DEAD_LETTERS, 1, {"errors.deadletterqueue.group.enable": "true"}, replicas=len(ports))
        configure_group(self._session, GROUP, {"errors.deadletterqueue.topic.name": DEAD_LETTERS, "share.delivery.count.limit": DELIVERY_LIMIT,
                                               "share.redelivery.backoff.ms": backoff_ms})
        eventually(lambda: all(map(knows_the_configuration, ports)), "every broker to know the group's configuration")
        eventually(self._initialize, "the group's state")
        self._topic_id = topic_id(self._session, TOPIC)
        self._pool = concurrent.futures.ThreadPoolExecutor(2 + PARTITIONS * MEMBERS_PER_PARTITION)
        self._tasks = [self._pool.submit(self._produce), *(self._pool.submit(self._consume, number) for number in range(PARTITIONS * MEMBERS_PER_PARTITION))]
        self._member = None
        if librdkafka_python:
            servers = ",".join(f"127.0.0.1:{port}" for port in ports)
            self._member = subprocess.Popen([librdkafka_python, "-B", pathlib.Path(__file__).with_name("share_member.py"), servers, GROUP, TOPIC, str(seed)],
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            self._tasks.append(self._pool.submit(self._follow_member, self._member))

    def _follow_member(self, member: subprocess.Popen[str]) -> None:
        for partition, offset, fields in map(json.loads, member.stdout or ()):
            self._holds[partition, offset].append(Hold(**fields))
            self._librdkafka_confirmations += fields["confirmed"] is not None
        assert member.wait() == 0, "the share consumer of librdkafka failed"

    def _initialize(self) -> bool:
        set_start_offsets(self._session, GROUP, TOPIC, [0] * PARTITIONS)
        return len(progress(self._session, GROUP)) == PARTITIONS

    def _produce(self) -> None:
        batch = encode([Row("key", {})] * 8)
        with contextlib.closing(Session(*self._ports)) as session:
            for index in itertools.cycle(range(PARTITIONS)):
                if self._stop_producing.wait(self._produce_seconds):
                    return
                with contextlib.suppress(Refused):
                    response = session.call((TOPIC, index), "produce", 9, acks=-1, timeout_ms=5000,
                                            topic_data=[{"name": TOPIC, "partition_data": [{"index": index, "records": batch}]}])
                    base = response["responses"][0]["partition_responses"][0]["base_offset"]
                    self._produced.update((index, base + delta) for delta in range(8))

    def _consume(self, number: int) -> None:
        chance, index = random.Random(self._seed + number), number % PARTITIONS
        with contextlib.closing(Session(*self._ports)) as session:
            while not self._stop_consuming.wait(0.05):
                with contextlib.suppress(Refused, OSError, AssertionError):  # the broker is gone
                    member = ShareSession(session.port_of((TOPIC, index)), GROUP, self._topic_id, index)
                    with member.client:
                        while not self._stop_consuming.is_set() and self._work(member, chance):
                            pass

    def _work(self, member: ShareSession, chance: random.Random) -> bool:
        """Returns False if the session should end, which releases its records."""
        requested = time.monotonic()
        response = member.fetch(wait_ms=200, max_records=chance.randint(1, 30), share_acquire_mode=chance.randint(0, 1))
        received = time.monotonic()
        held = {offset: Hold(requested, received, count) for offset, count in delivery_counts(response).items()}
        for offset, hold in held.items():
            self._holds[member.partition, offset].append(hold)
        if response["top_error"] or response["error_code"] or chance.random() < 0.02:
            return False
        if not held:
            return True
        time.sleep(chance.random() / 50)
        verdicts = {offset: chance.choices((ACCEPT, RELEASE, REJECT), (14, 5, 1))[0] for offset in held}
        for offset, hold in held.items():
            hold.verdict, hold.verdict_sent = verdicts[offset], time.monotonic()
        if member.acknowledge(*((offset, offset, verdict) for offset, verdict in verdicts.items())):
            return False
        for hold in held.values():
            hold.confirmed = time.monotonic()
        self._confirmations[member.partition] += 1
        return True

    def _raise_failures(self) -> bool:
        for task in self._tasks:
            if task.done():
                task.result()
        return True

    def await_progress(self, of_librdkafka: bool = False) -> None:
        if of_librdkafka:
            count = self._librdkafka_confirmations
            eventually(lambda: self._raise_failures() and self._librdkafka_confirmations > count, "acknowledgements of librdkafka")
        before = list(self._confirmations)
        eventually(lambda: self._raise_failures() and all(now > then + 2 for now, then in zip(self._confirmations, before, strict=True)), "acknowledgements")

    def finish(self, deposed_leaders_serve: bool = False) -> list[str]:
        """Lets the members complete every record, and returns the violations."""
        self._stop_producing.set()
        self._tasks[0].result()

        def is_drained() -> bool:
            ends = {(TOPIC, index): (self._session.offset_at(TOPIC, index), 0) for index in range(PARTITIONS)}
            return self._raise_failures() and progress(self._session, GROUP) == ends

        eventually(is_drained, "every record to be complete")
        self._stop_consuming.set()
        if self._member and self._member.stdin:
            self._member.stdin.close()
        for task in self._tasks:
            task.result(2 * PATIENCE_SECONDS)
        dead = {(int(each["partition"] or 0), int(each["offset"] or 0)) for each in dead_letters(self._session, DEAD_LETTERS)}
        print(f"counted: {len(self._produced)} records, {sum(map(len, self._holds.values()))} deliveries, {len(dead)} dead letters"
              + (f", {self._librdkafka_confirmations} acknowledgements of librdkafka" if self._member else ""))
        return list(findings(self._holds, self._produced, dead, deposed_leaders_serve, self._backoff_ms))

    def close(self) -> None:
        self._stop_producing.set()
        self._stop_consuming.set()
        if self._member:
            self._member.kill()
        self._pool.shutdown()
        for pipe in filter(None, (self._member.stdin, self._member.stdout) if self._member else ()):
            pipe.close()
        self._session.close()
