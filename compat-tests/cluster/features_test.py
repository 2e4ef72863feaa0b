"""Feature levels are durable, reach every broker, and act."""

import tempfile
import unittest

from harness.broker import Broker
from harness.cluster import Cluster
from harness.schema_client import call
from harness.server_process import wait_until

SAFE_DOWNGRADE, UNSUPPORTED_VERSION, INVALID_REQUEST = 2, 35, 42


def update(broker, feature, level, upgrade_type=1):
    updates = [{"feature": feature, "max_version_level": level, "upgrade_type": upgrade_type}]
    return call(broker.port, "update_features", 2, {"feature_updates": updates})["error_code"]


def level_of(broker, feature):
    response = call(broker.port, "api_versions", 4, {"client_software_name": "test", "client_software_version": "1"})
    return next((each["max_version_level"] for each in response["finalized_features"] if each["name"] == feature), 0)


def empty_heartbeat(broker):
    return call(broker.port, "consumer_group_heartbeat", 1, {})["error_code"]


class Features(unittest.TestCase):
    def test_a_single_broker_keeps_a_lowered_level_across_a_kill(self):
        with tempfile.TemporaryDirectory() as directory:
            with Broker({"log.dirs": directory}) as broker:
                self.assertEqual(update(broker, "group.version", 0, SAFE_DOWNGRADE), 0)
            with Broker({"log.dirs": directory}) as broker:
                self.assertEqual((level_of(broker, "group.version"), empty_heartbeat(broker)), (0, UNSUPPORTED_VERSION))
                self.assertEqual(update(broker, "group.version", 1), 0)
                self.assertEqual((level_of(broker, "group.version"), empty_heartbeat(broker)), (1, INVALID_REQUEST))

    def test_a_level_reaches_running_and_returning_brokers(self):
        with Cluster(brokers=2) as cluster:
            first, second = cluster.brokers.values()
            self.assertEqual(update(second, "group.version", 0, SAFE_DOWNGRADE), 0)
            wait_until(lambda: empty_heartbeat(first) == UNSUPPORTED_VERSION, "the level to act on the other broker")
            second.kill()
            self.assertEqual(update(first, "transaction.version", 1, SAFE_DOWNGRADE), 0)
            second.start()
            self.assertEqual((level_of(second, "group.version"), level_of(second, "transaction.version")), (0, 1))


if __name__ == "__main__":
    unittest.main()
