"""What was answered before a kill -9 is so after it: topics and records that are gone stay gone, and nobody's producer id is given again."""

import pathlib
import shutil
import tempfile
import unittest

from harness.broker import LAYOUT, Broker, eventually
from harness.group_calls import COORDINATOR_LOAD_IN_PROGRESS, GroupClient, Refused
from harness.records_on_the_wire import create_topic, delete_records, delete_topic, fetch, produce, record_batch
from harness.schema_client import call, first_error
from harness.wire import Client

TOPIC = 2
EARLIEST = -2
AFTER_EPOCH = 8 + 4 + 4  # what a batch has before it is its place in the log
KILLS = 3


def ask(client, api, version, **fields):
    response = call(client, api, version, fields)
    assert not first_error(response), response
    return response


def first_offset(client, name):
    topics = [{"name": name, "partitions": [{"timestamp": EARLIEST}]}]
    return ask(client, "list_offsets", 1, replica_id=-1, topics=topics)["topics"][0]["partitions"][0]["offset"]


def producer_id(client):
    return ask(client, "init_producer_id", 0, transactional_id=None, transaction_timeout_ms=60_000)["producer_id"]


def committed(client, group, topic):
    """None while the coordinator loads."""
    try:
        return client.committed(group, topic, [0])
    except Refused as refused:
        assert refused.error == COORDINATOR_LOAD_IN_PROGRESS, refused
        return None


class AfterAKill(unittest.TestCase):
    def setUp(self):
        self.directory = tempfile.TemporaryDirectory(prefix="braid-")
        self.addCleanup(self.directory.cleanup)

    def starts(self):
        """A client of one broker after the other, each killed in the end."""
        for _ in range(KILLS):
            with Broker({"log.dirs": self.directory.name}) as broker, Client(broker.port) as client:
                yield broker, client

    def test_a_topic_that_was_made_again_has_only_its_own_records(self):
        for broker, client in self.starts():
            create_topic(broker.port, "t", 1)
            for _ in range(20):
                produce(client, "t", 0, records=5)
            delete_topic(client, "t")
            create_topic(broker.port, "t", 1)
            new = record_batch(records=5, value=b"new")
            self.assertEqual(produce(client, "t", 0, batch=new).offset, 0)
            break
        for broker, client in self.starts():
            watermark, data = fetch(client, "t", 0)
            self.assertEqual((watermark, data[AFTER_EPOCH:]), (5, new[AFTER_EPOCH:]))

    def test_deleted_records_stay_deleted(self):
        for number, (broker, client) in enumerate(self.starts()):
            if number == 0:
                create_topic(broker.port, "t", 1)
            else:
                self.assertEqual(first_offset(client, "t"), 10 * number - 3)
            produce(client, "t", 0, records=10)
            self.assertEqual(delete_records(client, "t", 10 * number + 7), 10 * number + 7)

    def test_without_any_derived_file_everything_is_as_it_was(self):
        retried = record_batch(records=2, producer=5, sequence=0)
        with Broker({"log.dirs": self.directory.name}) as broker, GroupClient(broker.port) as client:
            create_topic(broker.port, "t", 1, (("retention.ms", "12345678"),))
            client.find_coordinator("g")
            client.commit("g", "t", {0: 3})
            for _ in range(200):
                produce(client, "t", 0, records=5)
            self.assertEqual(produce(client, "t", 0, batch=retried).offset, 1000)
            self.assertEqual(delete_records(client, "t", 7), 7)
            before = fetch(client, "t", 0, offset=7)
        if LAYOUT == "partition":
            for path in pathlib.Path(self.directory.name).glob("shard-0/*-*/*"):
                if path.suffix != ".log":
                    path.unlink()
        else:
            for derived in ("consumequeue", "checkpoint"):
                shutil.rmtree(f"{self.directory.name}/shard-0/{derived}")
        with Broker({"log.dirs": self.directory.name}) as broker, GroupClient(broker.port) as client:
            self.assertEqual(fetch(client, "t", 0, offset=7), before)
            self.assertEqual(first_offset(client, "t"), 7)
            self.assertEqual(eventually(lambda: committed(client, "g", "t"), "the groups are loaded"), {0: 3})
            self.assertEqual(produce(client, "t", 0, batch=retried).offset, 1000, "it is a retry")
            described, = ask(client, "describe_configs", 1, resources=[{"resource_type": TOPIC, "resource_name": "t", "configuration_keys": None}])["results"]
            self.assertIn("12345678", [each["value"] for each in described["configs"]], "its configuration")

    def test_no_producer_id_is_given_twice(self):
        given = [producer_id(client) for _, client in self.starts() for _ in range(10)]
        self.assertEqual(len(set(given)), 10 * KILLS, given)


if __name__ == "__main__":
    unittest.main()
