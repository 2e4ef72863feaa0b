"""A test case with one broker that can be killed, the topic "t", and the share group "g"."""

import contextlib
import pathlib
import tempfile
import unittest

from harness.broker import Broker, eventually
from harness.http_pages import scrape
from harness.share_calls import ShareSession, configure_group, progress, set_start_offsets, topic_id
from harness.tagged_batches import Row, encode
from harness.transaction_calls import Session

SETTINGS = {"http.listener": "127.0.0.1:0", "offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
            "transaction.state.log.num.partitions": 1, "group.share.min.record.lock.duration.ms": 1000, "group.share.assignment.interval.ms": 0,
            "group.share.max.record.lock.duration.ms": 600_000, "group.share.record.lock.duration.ms": 600_000}


class ShareCase(unittest.TestCase):
    def start(self, settings=None, topic_configs=None, group_configs=None, starts=(0,)):
        self.data = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")), "data")
        self.settings = {**SETTINGS, "log.dirs": self.data, **(settings or {})}
        self.broker = self.enterContext(Broker(self.settings))
        self.settings["listeners"] = f"PLAINTEXT://127.0.0.1:{self.broker.port}"
        self.session = self.enterContext(contextlib.closing(Session(self.broker.port)))
        self.session.create("t", configs=topic_configs)
        if group_configs:
            configure_group(self.session, "g", group_configs)
        if starts:
            set_start_offsets(self.session, "g", "t", starts)

    def restart(self):
        self.broker.kill()
        self.broker = self.enterContext(Broker(self.settings))

    def produce(self, rows, topic="t", compressed=False, partition=0):
        """One batch. A number stands for that many records."""
        rows = [Row(f"key-{i}", {}, value=b"value-%d" % i) for i in range(rows)] if isinstance(rows, int) else rows
        self.session.call((topic, partition), "produce", 9, acks=-1, timeout_ms=60_000,
                          topic_data=[{"name": topic, "partition_data": [{"index": partition, "records": encode(rows, compressed)}]}])

    def member(self, topic="t", group="g", partition=0):
        member = ShareSession(self.broker.port, group, topic_id(self.session, topic), partition)
        self.addCleanup(member.client.close)
        return member

    def await_progress(self, start, lag, topic="t"):
        eventually(lambda: progress(self.session, "g").get((topic, 0)) == (start, lag), f"start offset {start} and lag {lag}")

    def metric(self, name, **labels):
        return scrape(self.broker).value(name, **labels)
