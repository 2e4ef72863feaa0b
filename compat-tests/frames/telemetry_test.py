"""Client telemetry over raw sockets: when its APIs are listed, and what the metrics page makes of the names that clients send."""

import gzip
import itertools
import json
import math
import re
import shutil
import subprocess
import unittest

from harness.broker import Broker
from harness.http_pages import ON, Page, get, scrape
from harness.schema_client import call
from harness.telemetry_calls import Instance, counter, gauge, payload, subscribe

CLIENTS = "/metrics?detail=clients"
INVALID_RECORD, THROTTLED, TOO_LARGE = 87, 89, 118
GZIP = 1
HOSTILE = [b'a"b\\c\n# TYPE injected gauge\ninjected 1\r\0', b"\xff\xfe\xc0\x80", b"9lives", b"__name__", b"client_id", b"client.instance.id", b"le",
           b"a.b", b"a_b", b"a-b", b"x} 1", "ключ".encode(), b"process_open_fds", b"braid_client_info", b"", b"n" * 300]


class Telemetry(unittest.TestCase):
    def start(self, settings=None):
        self.broker = self.enterContext(Broker(ON | (settings or {})))
        subscribe(self.broker.port)

    def instance(self, *arguments):
        return self.enterContext(Instance(self.broker.port, *arguments))

    def listed(self):
        return {api["api_key"] for api in call(self.broker.port, "api_versions", 0, {})["api_keys"]} & {71, 72}

    def test_the_apis_and_metrics_exist_only_with_a_subscription(self):
        self.broker = self.enterContext(Broker(ON))
        self.assertEqual(self.listed(), set())
        self.assertNotIn("telemetry", get(self.broker, CLIENTS)[1])
        subscribe(self.broker.port)
        self.assertEqual(self.listed(), {71, 72})
        self.assertNotIn("no effect", self.broker.log())
        instance = self.instance()
        self.assertEqual(instance.push(payload(gauge("g", 1))), 0)
        self.assertEqual([name for name in scrape(self.broker, CLIENTS).types if name.startswith("client_")], ["client_g"])
        for target in ("/metrics", "/metrics?detail=partition", "/public_metrics?detail=clients"):
            self.assertNotIn(instance.text_id, get(self.broker, target)[1])

        subscribe(self.broker.port, configs={})
        self.assertEqual(self.listed(), set())
        self.assertEqual(instance.call("get_telemetry_subscriptions", client_instance_id=instance.id)["requested_metrics"], [])
        self.assertNotIn(instance.text_id, get(self.broker, CLIENTS)[1])

    def test_a_subscription_selects_by_the_connection(self):
        self.start()
        instance = self.instance(b"billing")
        port = instance.client.socket.getsockname()[1]
        subscribe(self.broker.port, configs={"metrics": "a.", "match": rf"client_id=bill.*,client_source_address=127\.0\.0\.1,client_source_port={port}"})
        self.assertEqual(instance.call("get_telemetry_subscriptions")["requested_metrics"], ["a."])
        self.assertEqual(self.instance(b"billing").subscription["requested_metrics"], [])

    def test_any_names_give_a_valid_exposition(self):
        self.start()
        own = scrape(self.broker).types
        for client_id, kind in ((HOSTILE[0], gauge), (HOSTILE[1], counter), (b"c" * 20_000, gauge)):
            metrics = [kind(name + suffix, 1, [(key, key), (key, b"again")]) for name in HOSTILE for suffix in (b"", b".total") for key in HOSTILE]
            metrics += [kind("not.finite", value) for value in (math.nan, math.inf)]
            self.assertEqual(self.instance(client_id).push(payload(*metrics, resource=[(key, key) for key in HOSTILE])), 0)
        text = get(self.broker, CLIENTS)[1]
        page = Page(text)  # fails on a malformed line, a repeated series or a sample without a type

        families = re.findall(r"^# TYPE (\S+)", text, re.MULTILINE)
        self.assertEqual([name for name, _ in itertools.groupby(name for name, _ in page.samples if name.startswith("client_"))],
                         [name for name in families if name.startswith("client_")])
        self.assertEqual(len(families), len(set(families)))
        self.assertEqual({name for name in families if name not in own and not name.startswith("client_")},
                         {"braid_client_info", "braid_client_push_age_seconds"})
        for _, labels in page.samples:
            names = [name for name, _ in labels]
            self.assertTrue(len(names) == len(set(names)) and all(re.fullmatch(r"[a-zA-Z]\w*", name, re.ASCII) for name in names), names)
        self.assertEqual([page.types[f"client_a_b{end}"] for end in ("", "_total", "_total_value")], ["gauge", "counter", "gauge"])
        self.assertNotIn("not_finite", text)
        self.assertEqual(page.sum("braid_client_info"), 3)
        for reason in ("invalid", "duplicate"):
            self.assertGreater(page.value("braid_telemetry_dropped_series_total", reason=reason), 0)
        with self.subTest("Prometheus parses the page"):
            if not shutil.which("promtool"):
                self.skipTest("needs promtool, which ./dev full installs")
            # It exits with 1 if it cannot parse the page, and with 3 for advice on names.
            checked = subprocess.run(["promtool", "check", "metrics"], input=text, capture_output=True, text=True, check=False)
            self.assertIn(checked.returncode, (0, 3), checked.stderr[-500:])

    def test_size_rate_and_memory_are_limited(self):
        self.start({"telemetry.max.bytes": "10000", "telemetry.memory.bytes": "2000"})
        self.assertEqual(self.instance().push(bytes(10_001)), TOO_LARGE)
        self.assertEqual(self.instance().push(gzip.compress(bytes(5_000_000)), compression_type=GZIP), TOO_LARGE)
        self.assertEqual(self.instance().push(payload(gauge("cut", 1))[:-1]), INVALID_RECORD)
        instance = self.instance()
        many = payload(*(gauge(f"g{n}", n) for n in range(100)), counter("org.apache.kafka.consumer.coordinator.rebalance.total", 5))
        self.assertEqual([instance.push(many), instance.push(many)], [0, THROTTLED])

        page = scrape(self.broker)
        self.assertTrue(0 < page.value("braid_telemetry_memory_bytes") <= 2000)
        dropped = page.value("braid_telemetry_dropped_series_total", reason="memory_limit")
        self.assertEqual(page.value("braid_telemetry_series") + dropped, 101)
        (listed,) = json.loads(get(self.broker, "/api/v1/clients")[1])["items"]
        self.assertEqual((listed["rebalances"], listed["series_over_limit"]), (5, dropped))
        for cause in ("exceed telemetry.max.bytes", "not valid OTLP", "exceed telemetry.memory.bytes"):
            self.broker.logged(cause)


if __name__ == "__main__":
    unittest.main()
