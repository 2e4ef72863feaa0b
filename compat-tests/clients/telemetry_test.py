"""An unchanged producer and consumer of one real client push their metrics, which appear on the metrics page and in the explorer."""

import json
import unittest

from client_program import ClientProgram, chosen
from harness.broker import Broker, eventually
from harness.http_pages import ON, get, scrape
from harness.records_on_the_wire import create_topic
from harness.telemetry_calls import subscribe
from records import Record

NAME = chosen()
IS_JAVA = NAME == "java"
PREFIX = "org_apache_kafka_"


class Telemetry(unittest.TestCase):
    def metrics(self):
        return scrape(self.broker, "/metrics?detail=clients")

    def listed(self, part=""):
        return json.loads(get(self.broker, "/api/v1/clients?filter=" + part)[1])["items"]

    def start(self):
        settings = {"group.initial.rebalance.delay.ms": "100", "offsets.topic.num.partitions": "1", "message.max.bytes": "10000"}
        self.broker = self.enterContext(Broker(ON | settings))
        create_topic(self.broker.port, "orders", 1)
        subscribe(self.broker.port, configs={"metrics": "*", "interval.ms": "200"})
        client = self.enterContext(ClientProgram(NAME, self.broker.port))
        client.subscribe("member", "billing", ["orders"])
        return client

    @unittest.skipUnless(NAME == "franz_go", "the other clients send every counter with each push")
    def test_all_metrics_arrive_and_an_unchanged_counter_stays(self):
        self.start()

        def pushes():
            return self.metrics().sum("kafka_network_requestmetrics_requests_total", request="PushTelemetry")

        eventually(lambda: self.metrics().sum(PREFIX + "consumer_node_request_latency_max"), "the consumer's latency")
        first = pushes()
        eventually(lambda: pushes() >= first + 2, "further pushes")
        self.assertGreaterEqual(self.metrics().sum(PREFIX + "consumer_connection_creation_total"), 1)

    @unittest.skipIf(NAME == "franz_go", "it reports no rebalances")
    def test_latency_errors_and_rebalances_appear(self):
        client = self.start()
        sent, shown = [], {}

        def has_values():
            """librdkafka's latencies cover only the last interval, so the traffic goes on."""
            sent.extend(client.produce("orders", [Record(b"key", b"value")]))
            client.consume("member", 1)
            for each in self.listed():
                if each["latency_max_ms"]:
                    shown[each["attributes"].get("group_id", "producer")] = each
            return "producer" in shown and shown.get("billing", {}).get("rebalance_time_ms")

        eventually(has_values, "the latencies and the rebalance")
        producer, consumer = shown["producer"], shown["billing"]
        self.assertRegex(producer["software_name"], "^apache-kafka-java$" if IS_JAVA else "^confluent-kafka")
        self.assertEqual((producer["errors"], consumer["errors"], consumer["rebalances"] is not None), (0, 0, True) if IS_JAVA else (None, None, False))

        page = self.metrics()
        self.assertEqual(page.sum("braid_client_info", group_id="billing", client_instance_id=consumer["instance_id"]), 1)
        self.assertEqual(page.types[PREFIX + "producer_node_request_latency_avg"], "gauge")
        self.assertEqual(page.types[PREFIX + "producer_connection_creation_total"], "counter")
        self.assertGreaterEqual(page.sum(PREFIX + "producer_connection_creation_total", client_instance_id=producer["instance_id"]), 1)
        self.assertEqual(page.sum("braid_telemetry_dropped_series_total"), 0)
        self.assertEqual(page.sum("kafka_network_requestmetrics_errors_total", request="PushTelemetry"), 0)
        if IS_JAVA:
            eventually(lambda: self.metrics().sum(PREFIX + "producer_record_send_total") == len(sent), "the counter to equal the records sent")
            with self.assertRaisesRegex(AssertionError, "RecordTooLarge"):
                client.produce("orders", [Record(b"key", bytes(20_000))])
            eventually(lambda: [each["errors"] for each in self.listed(producer["instance_id"])] == [1], "the refused record")

        subscribe(self.broker.port, configs={"metrics": "org.apache.kafka.producer.connection.creation.total", "interval.ms": "200"})

        def producer_families():
            return [name for name, labels in self.metrics().samples if name.startswith(PREFIX) and ("client_instance_id", producer["instance_id"]) in labels]

        eventually(lambda: producer_families() == [PREFIX + "producer_connection_creation_total"], "the running producer to follow the subscription")


if __name__ == "__main__":
    unittest.main()
