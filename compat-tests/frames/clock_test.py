"""The wall clock is set wrong while the broker runs, and right again: nobody is expelled, and nothing is forgotten."""

import time
import unittest

from harness.broker import Broker
from harness.faults import Faults
from harness.group_calls import GroupClient
from harness.records_on_the_wire import create_topic, fetch, produce, record_batch

TEN_YEARS = 10 * 365 * 86_400
MINUTE_MS = 60_000
EXPIRES_EVERY_MS = 20
# Offsets and producers may be silent for a minute.
SETTINGS = {"offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": str(EXPIRES_EVERY_MS),
            "producer.id.expiration.ms": str(MINUTE_MS), "group.initial.rebalance.delay.ms": "0"}


class WallClock(unittest.TestCase):
    def test_whatever_it_says_nobody_is_expelled_and_nothing_is_forgotten(self):
        jumps = {"an hour ahead": 3600, "an hour back": -3600, "ten years ahead": TEN_YEARS, "1970": 1000 - int(time.time()), "a second back": -1}
        with Faults() as faults, Broker(SETTINGS, environment=faults.environment) as broker, GroupClient(broker.port) as client:
            create_topic(broker.port, "t", 1)
            client.find_coordinator("live")
            member_id, generation, _ = client.join("live", "", MINUTE_MS, MINUTE_MS)
            client.sync("live", generation, member_id, {})
            client.commit("before", "t", {0: 100})

            def batch(number):
                return record_batch(producer=number, sequence=0, timestamp=0)

            def expect_all(known):
                """The clock is looked at several times before it."""
                time.sleep(5 * EXPIRES_EVERY_MS / 1000)
                client.heartbeat("live", generation, member_id)
                self.assertEqual(client.committed("before", "t", [0]), {0: 100})
                for number in range(known):
                    self.assertEqual(client.committed(f"group-{number}", "t", [0]), {0: number})
                    again = produce(client, "t", 0, batch=batch(number))
                    self.assertEqual((again.error, again.offset), (0, number), "its first try is known")

            for number, (what, seconds) in enumerate(jumps.items()):
                with self.subTest(what):
                    faults.begin("clock-seconds", seconds)
                    client.commit(f"group-{number}", "t", {0: number})
                    self.assertEqual(produce(client, "t", 0, batch=batch(number)).offset, number)
                    expect_all(number + 1)
                    faults.begin("clock-seconds", 0)
                    expect_all(number + 1)
            self.assertEqual(fetch(client, "t", 0)[0], len(jumps))


if __name__ == "__main__":
    unittest.main()
