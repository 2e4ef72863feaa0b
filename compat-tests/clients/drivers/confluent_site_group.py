"""A group of librdkafka consumers that reads the records of go/franzsite from the start, with otherwise default settings.
go/franzsite/reader.go describes its input, its output and its checks.

usage: confluent_site_group.py SERVERS GROUP MEMBERS TOPIC...
"""

import collections
import json
import os
import sys
import threading
import time
import traceback

from confluent_kafka import Consumer, Message, TopicPartition
from confluent_site import POLL_RECORDS_MAX, RECORD_BYTES, Input

PRODUCERS = 4
POLL_SECONDS = 0.1


class Member(threading.Thread):
    def __init__(self, servers: str, group: str, topics: list[str], commands: Input) -> None:
        super().__init__()
        self.consumer = Consumer({"bootstrap.servers": servers, "group.id": group, "auto.offset.reset": "earliest"})
        self.topics, self.commands = topics, commands
        self.partitions: list[TopicPartition] = []
        self.records = self.backlog_records = self.checksum = 0
        # The due time of each producer's last record, and then the next offset.
        self.positions: dict[tuple[str, int], list[int]] = collections.defaultdict(lambda: [0] * (PRODUCERS + 1))

    def _on_assign(self, consumer: Consumer, partitions: list[TopicPartition]) -> None:
        if self.commands.lines and self.commands.is_alive():
            raise RuntimeError("the group was rebalanced during the measurement")
        consumer.assign([])  # until the start. librdkafka can lose a resume(), which would leave a partition paused.
        self.partitions = partitions

    def _on_revoke(self, _consumer: Consumer, _partitions: list[TopicPartition]) -> None:
        self.partitions = []

    def _check(self, message: Message, backlog_end: int) -> None:
        if message.error():
            raise RuntimeError(f"cannot read: {message.error()}")
        number, value, position = int(message.key()), message.value(), self.positions[message.topic(), message.partition()]
        due = int.from_bytes(value[:8])
        is_intact = value[8:] == number.to_bytes(8) * (RECORD_BYTES // 8 - 1)
        if not is_intact or message.offset() != position[PRODUCERS] or due <= position[number % PRODUCERS]:
            problem = "is out of order" if is_intact else "has the wrong content"
            raise RuntimeError(f"offset {message.offset()} of {message.topic()}-{message.partition()} {problem}")
        position[PRODUCERS] += 1
        position[number % PRODUCERS] = due
        self.checksum += due * (number + 1)
        self.records += 1
        self.backlog_records += due < backlog_end

    def run(self) -> None:
        self.consumer.subscribe(self.topics, on_assign=self._on_assign, on_revoke=self._on_revoke)
        backlog_end = 0
        while self.commands.is_alive():
            if self.commands.lines and not backlog_end:
                backlog_end = int(self.commands.lines[0][0])
                self.consumer.assign(self.partitions)
            for message in self.consumer.consume(POLL_RECORDS_MAX, POLL_SECONDS):
                self._check(message, backlog_end)
        self.consumer.close()


def exit_on_failure(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def read(servers: str, group: str, count: str, *topics: str) -> dict[str, int]:
    commands = Input()
    members = [Member(servers, group, list(topics), commands) for _ in range(int(count))]
    for member in members:
        member.start()
    reported = (0, 0, 0)
    while commands.is_alive():
        status = sum(bool(each.partitions) for each in members), sum(each.backlog_records for each in members), sum(each.records for each in members)
        if status != reported:
            sys.stderr.write("status {} {} {}\n".format(*status))
            reported = status
        time.sleep(POLL_SECONDS)
    for member in members:
        member.join()
    return {"records": sum(each.records for each in members), "checksum": sum(each.checksum for each in members) % 2**64}


if __name__ == "__main__":
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    threading.excepthook = exit_on_failure
    print(json.dumps(read(*sys.argv[1:])))
