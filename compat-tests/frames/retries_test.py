"""An idempotent producer's batches over kill -9: each of the last five, sent again, has the offset that it had."""

import tempfile
import unittest

from harness.broker import Broker
from harness.records_on_the_wire import create_topic, produce, record_batch
from harness.wire import Client

RECORDS = 3  # of each batch
OUT_OF_ORDER_SEQUENCE_NUMBER = 45


def send(client, producer, sequence):
    """Error code and first offset."""
    answer = produce(client, "t", 0, batch=record_batch(RECORDS, producer=producer, sequence=sequence))
    return answer.error, answer.offset


class RetriesOverAKill(unittest.TestCase):
    def setUp(self):
        self.directory = tempfile.TemporaryDirectory(prefix="braid-")
        self.addCleanup(self.directory.cleanup)

    def broker(self):
        return Broker({"log.dirs": self.directory.name})

    def client(self, broker):
        client = Client(broker.port)
        self.addCleanup(client.close)
        return client

    def test_the_last_five_batches_have_their_offsets_after_each_kill(self):
        batches = 7
        with self.broker() as broker:
            client = self.client(broker)
            create_topic(broker.port, "t", 1)
            for i in range(batches):
                self.assertEqual(send(client, 1000, RECORDS * i), (0, RECORDS * i))
        for kill in range(3):
            with self.broker() as broker:  # leaving it kills
                client = self.client(broker)
                for i in range(batches - 5, batches):
                    self.assertEqual(send(client, 1000, RECORDS * i), (0, RECORDS * i), f"after kill {kill}")
                self.assertEqual(send(client, 1000, 0)[0], OUT_OF_ORDER_SEQUENCE_NUMBER)
                self.assertEqual(send(client, 1000, RECORDS * batches), (0, RECORDS * batches))
                batches += 1

    def test_a_clean_stop_loses_nothing_either(self):
        with self.broker() as broker:
            client = self.client(broker)
            create_topic(broker.port, "t", 1)
            self.assertEqual(send(client, 7, 0), (0, 0))
            self.assertEqual(broker.stop(), 0)
        with self.broker() as broker:
            client = self.client(broker)
            self.assertEqual(send(client, 7, 0), (0, 0))
            self.assertEqual(send(client, 7, RECORDS), (0, RECORDS))


if __name__ == "__main__":
    unittest.main()
