"""The log tells an operator what the broker did, and what clients asked for in vain."""

import tempfile
import unittest

from harness.admin_calls import BROKER, TOPIC, create_partitions, create_topics, set_config
from harness.broker import Broker, eventually
from harness.group_calls import GroupClient
from harness.records_on_the_wire import create_topic, delete_topic
from harness.wire import Client


class Events(unittest.TestCase):
    def test_startup_names_the_data_directory_and_a_recovery(self):
        with tempfile.TemporaryDirectory(prefix="braid-") as directory:
            with Broker({"log.dirs": directory}) as new:
                create_topic(new.port, "t", 3)
            with Broker({"log.dirs": directory}) as after_kill:
                after_kill.stop()
            with Broker({"log.dirs": directory}) as after_stop:
                self.assertIn(f"log.dirs={directory}", after_stop.log())
                self.assertIn("topics=1 partitions=3", after_stop.log())
        self.assertEqual(["recovered" in broker.log() for broker in (new, after_kill, after_stop)], [False, True, False])

    def test_topic_changes_and_rebalances_are_logged(self):
        with Broker({"group.initial.rebalance.delay.ms": "0"}) as broker, GroupClient(broker.port) as client:
            create_topic(broker.port, "t", 1)
            client.round_trip(create_partitions({"t": 2}))
            client.round_trip(set_config(TOPIC, "max.message.bytes", {"t": "5000"}))
            delete_topic(client, "t")
            client.find_coordinator("g")
            client.leave("g", client.join("g", "", 60_000, 60_000)[0])
            broker.stop()
        for line in (r"created topic topic=t id=\S+ partitions=1", r"added partitions to topic topic=t id=\S+ partitions=2", "deleted topic topic=t ",
                     "resource=Topic:t result=succeeded .*change.set.max.message.bytes=5000", "rebalance started group=g generation=0",
                     "rebalance completed group=g generation=1 members=1", "rebalance completed group=g generation=2 members=0"):
            self.assertRegex(broker.log(), line)
        self.assertNotIn("no effect", broker.log())

    def test_the_harness_finds_the_thread_that_it_waits_for_before_it_reads_the_log(self):
        with Broker() as broker:
            eventually(lambda: list(broker.log_threads().values()) == ["S"], "one sleeping log thread")
        self.assertEqual(broker.log_threads(), {})

    def test_a_missing_feature_or_an_ineffective_key_warns_once(self):
        with Broker() as broker, Client(broker.port) as client:
            for number in range(3):
                client.round_trip(create_topics({"replicated": 1}, replicas=3))
                create_topic(broker.port, f"t{number}", 1, [("preallocate", "true")])
                client.round_trip(set_config(TOPIC, "file.delete.delay.ms", {f"t{number}": "1000"}))
                client.round_trip(set_config(BROKER, "num.io.threads", {"1": str(5 + number)}))
            broker.stop()
        for subject in ("feature: replication", "preallocate", "file.delete.delay.ms", "num.io.threads"):
            self.assertEqual(sum(" warning " in line and subject in line for line in broker.log_lines), 1, subject)


if __name__ == "__main__":
    unittest.main()
