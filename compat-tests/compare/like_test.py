"""`braid compare --like` with Braid as the source."""

import os
import socket
import time
import unittest

from compare_test import DEVICE_METRICS, CompareTest, medians
from harness.broker import Broker, run
from harness.certificates import properties_file
from harness.records_on_the_wire import create_topic, produce, record_batch
from harness.schema_client import call
from harness.secure_broker import AUTHORIZER, PASSWORD, PLAIN_MODULE, TRUST, SecureBroker
from harness.wire import Client

CASES = ("site", "like-durable", "like-async", "like-read", "like-disk")  # like_kafka_test.py also has like-retention, which waits for the cleaner
SECRET = b"hush-payload"


def fill(port, topic, batches_by_partition, batch, configs=()):
    create_topic(port, topic, len(batches_by_partition), configs)
    with Client(port) as client:
        for partition, count in enumerate(batches_by_partition):
            for _ in range(count):
                assert produce(client, topic, partition, batch=batch).error == 0


def state_of(port):
    """The topics, including internal ones, and the groups."""
    return sorted(topic["name"] for topic in call(port, "metadata", 12, {"topics": None})["topics"]), call(port, "list_groups", 4, {})["groups"]


class LikeTest(CompareTest):
    def assert_no_payload(self, ended):
        for text in (ended.stdout, ended.stderr, *(path.read_text() for path in self.out.iterdir())):
            self.assertNotIn("hush", text)


class FromBraid(LikeTest):
    def test_it_replays_the_skew_the_batches_and_the_retention_and_leaves_no_trace(self):
        now = int(time.time() * 1000)
        clicks, archive = record_batch(100, SECRET, now, compressed=True), record_batch(1, SECRET * 1000, now - 86_400_000)
        with Broker() as source:
            fill(source.port, "clicks", [16, 3, 1, 0], clicks, [("retention.ms", "7200000")])
            fill(source.port, "archive", [2], archive, [("retention.ms", "-1")])
            fill(source.port, "logins", [1], record_batch(1, SECRET, now), [("retention.ms", "-1")])
            fill(source.port, "idle", [0, 0], b"")
            fill(source.port, "clicks-2", [1], clicks)
            before = state_of(source.port)
            ended, results = self.compare("--like", f"127.0.0.1:{source.port}", "--topics", "clicks|archive|logins|idle", "--rounds", "1",
                                          "--bytes", "256KiB", "--cases", ",".join(CASES))
            self.assertEqual(state_of(source.port), before)
        self.assert_no_payload(ended)

        topics = {topic["name"]: topic for topic in results["traffic"]["topics"]}
        self.assertEqual({name: topic["partitions"] for name, topic in topics.items()}, {"clicks": 4, "archive": 1, "logins": 1, "idle": 2})
        self.assertEqual([topics["clicks"][key] for key in ("codecs", "records_per_batch", "batch_bytes")], [["gzip"], 100, len(clicks)])
        self.assertAlmostEqual(topics["clicks"]["busiest_partition_share"], 0.8)
        self.assertEqual(topics["clicks"]["configs"]["retention.ms"], "7200000")
        self.assertEqual((topics["archive"]["traffic_share"], topics["archive"]["stored_bytes"]), (0, 2 * len(archive)), "its records are old")

        self.assertEqual({metric["case"] for metric in results["metrics"]}, set(CASES))
        for metric in results["metrics"]:
            if metric["id"] not in DEVICE_METRICS:
                self.assertNotIn(None, medians(results, metric["id"], 8).values(), metric["id"])
        index = medians(results, "like_index_size", 8)
        self.assertAlmostEqual(index["commitlog"] / (100 * 20 * 2003 / results["traffic"]["stored_bytes"]), 1, delta=0.5)
        self.assertLess(index["partition"], 1)

    def test_views_are_left_out(self):
        with Broker() as source:
            fill(source.port, "orders", [3], record_batch(1, SECRET), [("tag.header", "kind")])
            create_topic(source.port, "paid", 1, [("view.source", "orders"), ("view.tags", "paid")])
            like = ("--like", f"127.0.0.1:{source.port}")
            self.assert_refused("only views match paid", *like, "--topics", "paid")
            _, results = self.compare(*like, "--cases", "like-durable", "--rounds", "1")
        self.assertEqual(([topic["name"] for topic in results["traffic"]["topics"]], results["traffic"]["views"]), (["orders"], ["paid"]))

    def test_a_topic_that_became_compacted_after_it_got_records_without_keys(self):
        with Broker() as source:
            fill(source.port, "switched", [1], record_batch(1, SECRET))
            change = {"resource_type": 2, "resource_name": "switched", "configs": [{"name": "cleanup.policy", "value": "compact"}]}
            self.assertEqual(call(source.port, "alter_configs", 2, {"resources": [change]})["responses"][0]["error_code"], 0)
            _, results = self.compare("--like", f"127.0.0.1:{source.port}", "--cases", "like-durable", "--rounds", "1")
        self.assertEqual(results["traffic"]["topics"][0]["configs"]["cleanup.policy"], "compact")
        self.assertTrue(all(medians(results, "like_rate", 1).values()))

    def test_tls_and_sasl_and_missing_rights(self):
        with SecureBroker(AUTHORIZER | {"super.users": "User:ANONYMOUS"}) as source:
            port = source.ports["PLAINTEXT"]
            fill(port, "orders", [50], record_batch(1, SECRET * 100))
            login = properties_file(TRUST | {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN",
                                             "sasl.jaas.config": f'{PLAIN_MODULE} username=alice password="{PASSWORD}";'})
            like = ("--like", f"127.0.0.1:{source.ports['SASL_SSL']}", "--command-config", login)
            describe, describe_configs, read = 8, 10, 3
            for message, granted in (("no topic matches .*may not describe", describe),
                                     ("configuration of topic orders: TOPIC_AUTHORIZATION_FAILED", describe_configs),
                                     ("read topic orders: TOPIC_AUTHORIZATION_FAILED.*needs the rights", read)):
                self.assert_refused(message, *like)
                acl = {"resource_type": 2, "resource_name": "orders", "resource_pattern_type": 3, "principal": "User:alice", "host": "*",
                       "operation": granted, "permission_type": 3}
                self.assertEqual(call(port, "create_acls", 3, {"creations": [acl]})["results"][0]["error_code"], 0)
            ended, results = self.compare(*like, "--sample-bytes", "10KiB", "--cases", "like-durable", "--rounds", "1")
        self.assert_no_payload(ended)
        self.assertEqual(results["traffic"]["sampled_batches"], 8)

    def test_a_source_that_is_unreachable_or_empty(self):
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            self.assert_refused("Connection refused", "--like", f"127.0.0.1:{unused.getsockname()[1]}")
        with Broker() as source:
            like = ("--like", f"127.0.0.1:{source.port}")
            fill(source.port, "empty", [0, 0], b"")
            self.assert_refused("are empty", *like)
            self.assert_refused("no topic matches orders", *like, "--topics", "orders")
            fill(source.port, "large", [1], record_batch(1, SECRET * 100))
            self.assert_refused("raise --sample-bytes", *like, "--sample-bytes", "1000")
            self.assert_refused("differ in their retention", *like, "--cases", "like-retention")
            self.assertEqual(state_of(source.port), (["empty", "large"], []))

    def assert_refused(self, message, *arguments):
        ended = run("compare", "--out", self.out, *arguments)
        self.assertEqual((ended.returncode, ended.stdout), (1, ""), ended.stderr)
        self.assertRegex(ended.stderr, message)
        self.assertFalse(os.path.exists(self.out), "no work has begun")


if __name__ == "__main__":
    unittest.main()
