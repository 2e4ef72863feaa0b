"""Apache Kafka under the same kills: what it does not keep is no rule. Part of `./dev full`, for it starts slowly."""

import shutil
import sys
import tempfile
import unittest

from guards import emptiness, summary
from harness.cluster import Cluster
from harness.kafka import fetched, jars
from harness.products import Kafka
from kills import KilledBroker
from rules import findings

KILLS, SEED = 4, 1
SETTINGS = {"offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1, "log.segment.bytes": 1 << 20}

try:
    jars()
except fetched.NotRun as missing:
    print(f"not run: {missing}")
    sys.exit(77)


class KilledKafka(KilledBroker):
    relocates = False

    def _start(self):
        self.broker = self.broker or Cluster(1, SETTINGS, product=Kafka(), start=False, directory=self.directory).brokers[1]
        self.broker.start()


class Control(unittest.TestCase):
    def test_apache_kafka_keeps_the_rules_but_forgets_deletions(self):
        directory = tempfile.mkdtemp(prefix="braid-history-")
        print(f"BRAID_SEED={SEED}", flush=True)  # a line that summaries repeat
        print(f"kept on failure: {directory}", flush=True)
        history = KilledKafka(directory, None, SEED).run(KILLS)
        # Its first offsets are in a checkpoint that is written once a minute: after a kill deleted records are back.
        found = [finding for finding in findings(history) if "is told low" not in finding] + emptiness(history)
        self.assertEqual(found[:20], [], f"{len(found)} findings")
        shutil.rmtree(directory)
        print(f"Apache Kafka: {summary(history)}")


if __name__ == "__main__":
    unittest.main()
