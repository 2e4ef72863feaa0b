"""One user fills a table or uses the workers, and only that user is affected."""

import gzip
import unittest

from access_calls import fetch_body, new_topic, produce_body, quota, require, secured
from harness.broker import Broker
from harness.config_calls import CLIENT_METRICS
from harness.http_pages import ON, get
from harness.records_on_the_wire import record_batch
from harness.telemetry_calls import gauge, payload
from user_client import UserClient

GZIP, SHARE_SESSION_LIMIT_REACHED = 1, 133


class Shares(unittest.TestCase):
    def setUp(self):
        settings = {"allow.everyone.if.no.acl.found": "true", "quota.window.num": 2, "telemetry.memory.bytes": 100_000,
                    "max.incremental.fetch.session.cache.slots": 4, "group.share.max.share.sessions": 4}
        self.broker = self.enterContext(Broker(secured(["ann", "bob"]) | ON | settings))
        self.admin = self.connect("admin")
        require(self.admin, "create_topics", 7, topics=[new_topic("t")])
        subscription = {"resource_type": CLIENT_METRICS, "resource_name": "all", "configs": [{"name": "metrics", "value": "*"}]}
        require(self.admin, "alter_configs", 2, resources=[subscription])

    def connect(self, user):
        return self.enterContext(UserClient(self.broker.port, user))

    def push(self, user, metrics, **fields):
        client = self.connect(user)
        subscription = require(client, "get_telemetry_subscriptions", 0)
        return require(client, "push_telemetry", 0, client_instance_id=subscription["client_instance_id"],
                       subscription_id=subscription["subscription_id"], metrics=metrics, **fields)

    def assert_shared(self, is_granted):
        self.assertEqual([is_granted("ann", number) for number in range(5)], [True] * 4 + [False])
        self.assertEqual([is_granted("bob", number) for number in range(3)], [True, True, False])

    def test_a_user_keeps_her_series_while_another_fills_the_memory(self):
        many = payload(*(gauge(f"ann{number}", 1) for number in range(200)))
        for user, metrics in [("ann", many)] * 5 + [("bob", payload(*(gauge(f"bob{number}", 1) for number in range(20))))] + [("ann", many)] * 5:
            self.push(user, metrics)
        self.broker.logged("exceed telemetry.memory.bytes")
        self.assertEqual(get(self.broker, "/metrics?detail=clients")[1].count("# TYPE client_bob"), 20)

    def test_fetch_sessions_are_shared(self):
        self.assert_shared(lambda user, _: require(self.connect(user), "fetch", 12, **fetch_body("t"), session_epoch=0)["session_id"] != 0)

    def test_share_sessions_are_shared(self):
        def opens(user, number):
            error = self.connect(user).call("share_fetch", 1, group_id="g", member_id=f"{user}{number}", max_records=1, batch_size=1)["error_code"]
            self.assertIn(error, (0, SHARE_SESSION_LIMIT_REACHED))
            return error == 0

        self.assert_shared(opens)

    def allow_ann_a_tenth_of(self, send_request):
        """For each second. The request then exceeds the quota for nine seconds, of which a throttled connection waits one."""
        def cpu_seconds():
            before = self.broker.cpu_seconds()
            send_request()
            return self.broker.cpu_seconds() - before

        percentage = min(cpu_seconds() for _ in range(3)) * 100 / 10  # the first request also pays for page faults
        require(self.admin, "alter_client_quotas", 1, entries=[quota({"user": "ann"}, request_percentage=percentage)])

    def test_decoding_telemetry_counts_as_request_time(self):
        bomb = gzip.compress(payload(*[gauge("g", 1)] * 50_000))
        self.allow_ann_a_tenth_of(lambda: self.push("admin", bomb, compression_type=GZIP))
        self.assertGreater(self.push("ann", bomb, compression_type=GZIP)["throttle_time_ms"], 0)
        self.assertEqual(self.push("bob", payload(gauge("g", 1)))["throttle_time_ms"], 0)

    def test_checking_a_large_batch_counts_as_request_time(self):
        body = produce_body("t", record_batch(value=bytes(100_000_000), compressed=True))
        self.allow_ann_a_tenth_of(lambda: self.admin.call("produce", 9, **body))
        ann = self.connect("ann")
        ann.call("produce", 9, **body)
        self.assertGreater(require(ann, "list_groups", 4)["throttle_time_ms"], 0)


if __name__ == "__main__":
    unittest.main()
