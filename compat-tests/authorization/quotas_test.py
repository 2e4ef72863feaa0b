"""Each kind of quota on a running broker. The tests bound times only from below, so a slow machine passes."""

import contextlib
import socket
import time
import unittest

from access_calls import errors_in, fetch_body, new_topic, produce_body, quota, require, secured
from harness.broker import Broker
from harness.http_pages import ON, get
from harness.records_on_the_wire import record_batch
from user_client import UserClient

THROTTLING_QUOTA_EXCEEDED, TOPIC_ALREADY_EXISTS = 89, 36
RECORDS = record_batch(value=bytes(12_000))
PRODUCE = produce_body("t", RECORDS)


class Quotas(unittest.TestCase):
    def setUp(self):
        settings = {"allow.everyone.if.no.acl.found": "true", "quota.window.num": 2}  # a burst of one second
        settings["queued.max.request.bytes"] = 1 << 20
        self.broker = self.enterContext(Broker(secured(["ann", "bob"]) | ON | settings))
        self.admin = self.connect("admin")
        require(self.admin, "create_topics", 7, topics=[new_topic("t")])

    def connect(self, user="ann", client_id="test"):
        return self.enterContext(UserClient(self.broker.port, user, client_id))

    def set_quota(self, entity=None, **limits):
        require(self.admin, "alter_client_quotas", 1, entries=[quota(entity or {"user": "ann"}, **limits)])

    def assert_muted_by(self, client, send_request):
        begin = time.monotonic()
        send_request()
        client.call("api_versions", 0)
        self.assertGreater(time.monotonic() - begin, 0.2)

    def test_a_producer_gets_its_delay_and_others_are_not_affected(self):
        self.set_quota({"user": "ann", "client-id": "slow"}, producer_byte_rate=1000)
        self.assertAlmostEqual(require(self.connect("ann", "slow"), "produce", 9, **PRODUCE)["throttle_time_ms"], 11_100, delta=100)
        for client in (self.connect("ann", "fast"), self.connect("bob", "slow")):
            self.assertEqual(require(client, "produce", 9, **PRODUCE)["throttle_time_ms"], 0)
        self.set_quota({"user": "ann", "client-id": "slow"}, producer_byte_rate=None)
        self.assertEqual(require(self.connect("ann", "slow"), "produce", 9, **PRODUCE)["throttle_time_ms"], 0)

    def test_a_client_that_ignores_the_delay_is_muted(self):
        self.set_quota(producer_byte_rate=10_000, consumer_byte_rate=10_000, controller_mutation_rate=4)
        ann = self.connect()
        self.assert_muted_by(ann, lambda: ann.send("produce", 9, **PRODUCE | {"acks": 0}))
        require(self.admin, "produce", 9, **PRODUCE)
        self.assert_muted_by(ann, lambda: require(ann, "fetch", 12, **fetch_body("t")))
        self.assert_muted_by(ann, lambda: require(ann, "create_topics", 7, topics=[new_topic("wide", partitions=45)]))

    def test_throttled_clients_leave_the_request_memory_to_others(self):
        self.set_quota(producer_byte_rate=1)
        large = produce_body("t", record_batch(value=bytes(600_000)))
        ann = self.connect()
        require(ann, "produce", 9, **PRODUCE)
        ann.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 20)
        ann.socket.settimeout(0.3)
        with contextlib.suppress(TimeoutError):  # the socket buffers may not take it all
            ann.send("produce", 9, **large)
        for _ in range(3):
            require(self.admin, "produce", 9, **large)

    def test_a_large_request_is_read_on_after_the_delay(self):
        self.set_quota(producer_byte_rate=1_000_000)
        ann = self.connect()
        responses = [require(ann, "produce", 9, **produce_body("t", record_batch(value=bytes(600_000)))) for _ in range(3)]
        self.assertEqual([each["responses"][0]["partition_responses"][0]["base_offset"] for each in responses], [0, 1, 2])

    def test_a_fetch_is_limited_to_one_window_and_reconnecting_gains_nothing(self):
        for _ in range(3):
            require(self.admin, "produce", 9, **PRODUCE)
        self.set_quota(consumer_byte_rate=100)
        first, second = (require(self.connect(), "fetch", 12, **fetch_body("t"), session_epoch=0) for _ in range(2))
        self.assertEqual(len(first["responses"][0]["partitions"][0]["records"]), len(RECORDS))
        self.assertAlmostEqual(first["throttle_time_ms"], 120_000, delta=2000)
        self.assertEqual((second["responses"], second["session_id"], second["throttle_time_ms"] > 0), ([], 0, True))

        self.assertEqual(require(self.connect(), "fetch", 12, **fetch_body("t", offset=2), session_id=first["session_id"], session_epoch=1)["responses"], [])
        self.set_quota(consumer_byte_rate=None)
        resumed = require(self.connect(), "fetch", 12, session_id=first["session_id"], session_epoch=2)
        self.assertEqual(int.from_bytes(resumed["responses"][0]["partitions"][0]["records"][:8]), 2)

    def test_request_time_delays_any_api_by_at_most_one_window(self):
        self.set_quota(request_percentage=1e-9)
        ann = self.connect()
        self.assertEqual([require(ann, "list_groups", 4)["throttle_time_ms"] for _ in range(2)], [0, 1000])
        self.assertIn('braid_quota_violations_total{quota="request_percentage"} 1\n', get(self.broker, "/metrics")[1])

    def test_mutations_are_rejected_in_new_versions_and_delayed_in_old_ones(self):
        self.set_quota(controller_mutation_rate=0.01)
        failed = self.connect().call("create_topics", 7, topics=[new_topic("t")])
        self.assertEqual((errors_in(failed), failed["throttle_time_ms"]), ({TOPIC_ALREADY_EXISTS}, 0))
        self.assertGreater(require(self.connect(), "create_topics", 7, topics=[new_topic("first", partitions=2)])["throttle_time_ms"], 0)
        for api, version, fields in (("create_topics", 6, {"topics": [new_topic("second")]}),
                                     ("create_partitions", 3, {"topics": [{"name": "t", "count": 2, "assignments": None}]}),
                                     ("delete_topics", 5, {"topic_names": ["t"]})):
            self.assertEqual(errors_in(self.connect().call(api, version, **fields)), {THROTTLING_QUOTA_EXCEEDED}, api)
            self.assertGreater(require(self.connect(), api, version - 1, **fields)["throttle_time_ms"], 0, api)
        self.assertTrue(errors_in(self.connect().call("metadata", 9, topics=[{"name": "automatic"}])))

    def test_connections_above_the_rate_of_an_address_are_closed(self):
        self.set_quota({"ip": "127.0.0.1"}, connection_creation_rate=2)
        self.connect()
        with self.assertRaises(ConnectionError):
            for _ in range(100):
                self.connect(None).call("api_versions", 0)
        self.broker.logged("connection_creation_rate")


if __name__ == "__main__":
    unittest.main()
