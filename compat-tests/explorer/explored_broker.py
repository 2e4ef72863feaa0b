"""A broker with an HTTP listener, and helpers to fill and query it."""

import contextlib
import gzip
import http.client
import json
import pathlib
import re
import struct
import time
import urllib.parse

from braid_compat.protocol.records import Record, encode_records
from harness.broker import PATIENCE_SECONDS, Broker, eventually
from harness.config_calls import TOPIC, alter
from harness.group_calls import GroupClient
from harness.records_on_the_wire import batch_around, create_topic, produce
from harness.transaction_calls import Producer, Session
from harness.wire import Client, text

NOW = int(time.time()) * 1000
SETTINGS = {"http.listener": "127.0.0.1:0", "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2,
            "group.initial.rebalance.delay.ms": 0, "log.retention.check.interval.ms": 100, "log.cleaner.backoff.ms": 100, "log.initial.task.delay.ms": 0}


def batch(records, timestamp=NOW, compressed=False):
    """Each record is (key, value, tag). The tag goes into the header `kind`."""
    body = encode_records([Record(key, value, (("kind", tag),), timestamp) for key, value, tag in records])
    return batch_around(gzip.compress(body) if compressed else body, len(records), timestamp, compressed)


class ExploredBroker(Broker):
    def __init__(self, overrides=None):
        super().__init__({**SETTINGS, **(overrides or {})})
        self.http_port = int(re.search(r"monitoring at http://\S+:(\d+)", self.log()).group(1))

    def request(self, target, method="GET", headers=None):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.http_port, timeout=PATIENCE_SECONDS)) as connection:
            connection.request(method, target, headers=headers or {})
            response = connection.getresponse()
            return response.status, response.read().decode(), response.headers

    def api(self, route, **parameters):
        status, body, _ = self.request(f"/api/v1/{route}?{urllib.parse.urlencode(parameters)}")
        assert status == 200, (route, parameters, status, body)
        return json.loads(body)

    def pages(self, route, **parameters):
        """The items of each page of a route that has `next`."""
        following = {}
        while following is not None:
            page = self.api(route, **parameters, **following)
            following = page["next"]
            yield page["items"]

    def create(self, topic, partitions=1, configs=None):
        create_topic(self.port, topic, partitions, list((configs or {}).items()))

    def produce(self, topic, partition, *batches):
        with Client(self.port) as client:
            for each in batches:
                assert produce(client, topic, partition, batch=each).error == 0

    def commit(self, group, topic, offsets):
        with GroupClient(self.port) as client:
            client.find_coordinator(group)
            eventually(lambda: not self.api("groups")["loading"], "the groups to load")
            client.commit(group, topic, offsets)

    def join(self, group, topic, partitions, **options):
        """A classic consumer that is assigned these partitions. Returns its member id."""
        topics = struct.pack(">hi", 0, 1) + text(topic)
        assignment = topics + struct.pack(f">{len(partitions) + 2}i", len(partitions), *partitions, -1)
        with GroupClient(self.port) as client:
            client.find_coordinator(group)
            eventually(lambda: not self.api("groups")["loading"], "the groups to load")
            member, generation, _ = client.join(group, "", 600_000, 600_000, protocol_type="consumer", metadata=topics + struct.pack(">i", -1), **options)
            client.sync(group, generation, member, {member: assignment})
        return member

    @contextlib.contextmanager
    def transactional_producers(self, *names):
        with contextlib.closing(Session(self.port)) as session:
            yield [Producer(session, name) for name in names]

    def await_relocation(self, topic, end):
        def is_relocated():
            return any(each["relocated"] and each["end_offset"] >= end for each in self.api("segments", topic=topic, partition=0)["items"])
        eventually(is_relocated, f"{topic} to be relocated")

    def relocate(self, *topics):
        """Relocates all present records of the topics, and no later ones."""
        def is_relocated(topic):
            partitions = self.api("partitions", topic=topic)["items"]
            return all(max((segment["end_offset"] for segment in each["segments"]), default=0) == each["high_watermark"] for each in partitions)
        with Client(self.port) as client:
            assert not any(alter(client, TOPIC, topic, "commitlog.relocate.after.ms", "1") for topic in topics)
            eventually(lambda: all(map(is_relocated, topics)), "the topics to be relocated")
            assert not any(alter(client, TOPIC, topic, "commitlog.relocate.after.ms", "-1") for topic in topics)

    def read_file(self, name, position, size):
        with pathlib.Path(self.directory, "shard-0", name).open("rb") as file:
            file.seek(position)
            return file.read(size)
