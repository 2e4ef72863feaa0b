"""kcat reads between two times, and to the end, and ends by itself: also where there is nothing."""

import shutil
import subprocess
import sys
import unittest

from harness.broker import PATIENCE_SECONDS, Broker
from harness.records_on_the_wire import create_topic, produce, record_batch
from harness.wire import Client

START_MS = 1_600_000_000_000

if shutil.which("kcat") is None:
    print("not run: kcat is missing: apt-get install kcat")
    sys.exit(77)


class ReadingThatEnds(unittest.TestCase):
    def offsets(self, broker, topic, *places):
        """What it reads until it ends."""
        where = [word for place in places for word in ("-o", place)]
        ended = subprocess.run(["kcat", "-b", f"127.0.0.1:{broker.port}", "-C", "-q", "-e", "-t", topic, *where, "-f", "%o "], check=True,
                               capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        return [int(word) for word in ended.stdout.split()]

    def test_it_ends_at_a_time_or_at_the_end(self):
        with Broker() as broker, Client(broker.port) as client:
            for count in (0, 1, 20):
                with self.subTest(records=count):
                    topic = f"t{count}"
                    create_topic(broker.port, topic, 1)
                    for number in range(count):
                        produce(client, topic, 0, batch=record_batch(timestamp=START_MS + 1000 * number))
                    everything = list(range(count))
                    self.assertEqual(self.offsets(broker, topic, "beginning"), everything)
                    self.assertEqual(self.offsets(broker, topic, f"s@{START_MS + 2500}", f"e@{START_MS + 7000}"), everything[3:7])
                    self.assertEqual(self.offsets(broker, topic, f"s@{START_MS}", f"e@{START_MS + 90_000}"), everything)
                    self.assertEqual(self.offsets(broker, topic, f"s@{START_MS + 90_000}"), [])


if __name__ == "__main__":
    unittest.main()
