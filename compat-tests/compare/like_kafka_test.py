"""`braid compare --like` replays a skewed, compressed workload from Apache Kafka."""

import json
import random
import sys
import unittest

import confluent_kafka
from confluent_kafka.admin import AdminClient, NewTopic

from compare_test import medians
from harness import fetched, kafka
from harness.broker import PATIENCE_SECONDS
from harness.cluster import Cluster
from harness.products import Kafka
from harness.schema_client import call
from harness.server_process import wait_until
from like_test import LikeTest, state_of

KAFKA = {"offsets.topic.replication.factor": 1, "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
         "transaction.state.log.num.partitions": 1, "log.cleaner.backoff.ms": 200, "log.cleaner.dedupe.buffer.size": 4 << 20}
TOPICS = [NewTopic("clicks", 24, 1, config={"retention.ms": "7200000"}),
          NewTopic("payments", 3, 1, config={"message.timestamp.type": "LogAppendTime"}),
          NewTopic("profiles", 1, 1, config={"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.001"})]


def stored_bytes(port, topic):
    directory, = call(port, "describe_log_dirs", 2, {"topics": None})["results"]
    return sum(partition["partition_size"] for each in directory["topics"] if each["name"] == topic for partition in each["partitions"])


class FromKafka(LikeTest):
    def fill(self, port):
        """Half of the clicks go to partition 0. Payments are transactional, and profiles are compacted."""
        settings = {"bootstrap.servers": f"127.0.0.1:{port}", "linger.ms": 200, "batch.num.messages": 100}
        admin = AdminClient({"bootstrap.servers": settings["bootstrap.servers"]})
        for created in admin.create_topics(TOPICS).values():
            created.result(PATIENCE_SECONDS)
        chance = random.Random(1)

        def value():
            return json.dumps({"hush-field": chance.randrange(10**9), "page": f"/hush/products/{chance.randrange(100)}"})

        clicks = confluent_kafka.Producer(settings | {"compression.type": "zstd", "enable.idempotence": True})
        for number in range(48_000):
            clicks.produce("clicks", value(), "hush-key", partition=0 if number % 2 else 1 + number // 2 % 23, headers={"hush-header": "x"})
        self.assertEqual(clicks.flush(PATIENCE_SECONDS), 0)

        payments = confluent_kafka.Producer(settings | {"compression.type": "lz4", "transactional.id": "payer"})
        payments.init_transactions(PATIENCE_SECONDS)
        for _ in range(5):
            payments.begin_transaction()
            for number in range(300):
                payments.produce("payments", value(), partition=number % 3)
            payments.commit_transaction(PATIENCE_SECONDS)

        profiles = confluent_kafka.Producer(settings | {"compression.type": "gzip"})
        for number in range(3000):
            profiles.produce("profiles", value(), f"hush-{number if number % 10 == 0 else 'hot'}")
        self.assertEqual(profiles.flush(PATIENCE_SECONDS), 0)
        uncompacted = stored_bytes(port, "profiles")

        def is_compacted():
            profiles.produce("profiles", "roll", "roll")
            profiles.flush(PATIENCE_SECONDS)
            return stored_bytes(port, "profiles") < uncompacted / 2

        wait_until(is_compacted, "Kafka to compact", PATIENCE_SECONDS, poll_seconds=0.3)

    def test_skew_compression_transactions_and_compaction(self):
        port = self.enterContext(Cluster(1, KAFKA, product=Kafka())).brokers[1].port
        self.fill(port)
        before = state_of(port), stored_bytes(port, "clicks")
        ended, results = self.compare("--like", f"127.0.0.1:{port}", "--rounds", "1", "--bytes", "8MiB")
        self.assertEqual((state_of(port), stored_bytes(port, "clicks")), before)
        self.assert_no_payload(ended)

        topics = {topic["name"]: topic for topic in results["traffic"]["topics"]}
        self.assertEqual({name: topic["partitions"] for name, topic in topics.items()}, {"clicks": 24, "payments": 3, "profiles": 1})
        for name, codec in (("clicks", "zstd"), ("payments", "lz4"), ("profiles", "gzip")):
            self.assertIn(codec, topics[name]["codecs"])
        self.assertGreater(topics["clicks"]["compression_ratio"], 3)
        self.assertAlmostEqual(topics["clicks"]["busiest_partition_share"], 0.5, delta=0.05)
        self.assertAlmostEqual(topics["clicks"]["stored_bytes"] / before[1], 1, delta=0.05)
        self.assertLess(topics["profiles"]["records_per_batch"], 20, "the sample has batches that compaction thinned out")
        self.assertEqual(topics["profiles"]["configs"]["cleanup.policy"], "compact")

        self.assertEqual((results["failures"], len({metric["case"] for metric in results["metrics"]})), ([], 6))
        index = medians(results, "like_index_size", 28)
        self.assertGreater(index["commitlog"], 50 * index["partition"])


if __name__ == "__main__":
    try:
        kafka.jars()
    except fetched.NotRun as reason:
        print(f"not run: {reason}")
        sys.exit(77)
    unittest.main()
