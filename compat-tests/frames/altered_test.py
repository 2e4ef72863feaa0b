"""Configuration that is altered while the broker runs: it acts, and is in force again after a kill."""

import tempfile
import unittest

from harness.broker import Broker
from harness.config_calls import BROKER, CLIENT_METRICS, GROUP, alter, describe
from harness.wire import Client, api_versions

ALTERED = [  # and the source by which it is described
    (BROKER, "", "message.max.bytes", "5000", 3),
    (BROKER, "1", "max.connections.per.ip", "3", 2),
    (GROUP, "some group", "consumer.session.timeout.ms", "50000", 8),
    (CLIENT_METRICS, "mine", "interval.ms", "1000", 7),
]


class Altered(unittest.TestCase):
    def expect_to_be_in_force(self, broker, client):
        """`client` has the only connection so far."""
        for kind, name, key, value, source in ALTERED:
            self.assertEqual(describe(client, kind, name, key), (value, source), key)
        with Client(broker.port) as second, Client(broker.port) as third:
            for served in (second, third):
                self.assertEqual(served.exchange(api_versions(0))[:2], (7, 0))
            with Client(broker.port) as fourth:
                self.assertEqual(fourth.until_closed(), b"")

    def test_it_acts_at_once_and_again_after_a_kill(self):
        with tempfile.TemporaryDirectory(prefix="braid-") as directory:
            with Broker({"log.dirs": directory}) as broker, Client(broker.port) as client:
                for kind, name, key, value, _ in ALTERED:
                    self.assertEqual(alter(client, kind, name, key, value), 0, key)
                self.expect_to_be_in_force(broker, client)
                broker.process.kill()
            with Broker({"log.dirs": directory, "message.max.bytes": "6000", "max.connections.per.ip": "1"}) as broker:
                with Client(broker.port) as client:
                    self.expect_to_be_in_force(broker, client)


if __name__ == "__main__":
    unittest.main()
