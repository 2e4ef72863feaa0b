"""The pages of monitoring: what is on them, that docs/reference/metrics.md says the same, and how the HTTP server is bounded."""

import contextlib
import http.client
import json
import pathlib
import socket
import threading
import time
import unittest

from harness.broker import PATIENCE_SECONDS, SANITIZED, Broker, eventually, start_in_vain
from harness.group_calls import GroupClient
from harness.http_pages import ON, Page, get, http_port, scrape
from harness.records_on_the_wire import create_topic, delete_topic, fetch, fetch_request, produce, record_batch
from harness.share_calls import set_start_offsets
from harness.transaction_calls import Session
from harness.wire import Client, api_versions

METRICS_PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/metrics.md"
HEADER_BYTES_MAX = 8 * 1024  # as broker/limits.h says
MANY_BYTES = 500_000


class Metrics(unittest.TestCase):
    def test_requests_and_topics_are_counted_by_kafkas_names(self):
        with Broker(ON) as broker, Client(broker.port) as client:
            client.exchange(api_versions(version=3))
            create_topic(broker.port, "orders", partitions=2)
            before = scrape(broker)
            sent = produce(client, "orders", 1, records=3)
            self.assertEqual(sent.error, 0)
            bad = produce(client, "orders", 7, records=1)
            self.assertEqual(bad.error, 3, "there is no such partition")
            _, received = fetch(client, "orders", 1)
            after = scrape(broker)

            def grown(name, **labels):
                return after.sum(name, **labels) - before.sum(name, **labels)

            self.assertEqual(grown("kafka_network_requestmetrics_requests_total", request="Produce", version="7"), 2)
            self.assertEqual(grown("kafka_network_requestmetrics_errors_total", request="Produce", error="UNKNOWN_TOPIC_OR_PARTITION"), 1)
            self.assertEqual(grown("kafka_network_requestmetrics_totaltimems_count", request="Fetch"), 1)
            self.assertEqual(grown("kafka_network_requestmetrics_totaltimems_count", request="FetchConsumer"), 1)
            self.assertEqual(grown("braid_request_bytes_total", request="Produce"), sent.request_bytes + bad.request_bytes)
            self.assertEqual(grown("braid_response_bytes_total", request="Produce"), sent.response_bytes + bad.response_bytes)
            self.assertGreater(after.value("kafka_network_requestmetrics_totaltimems", request="Produce", quantile="0.99"), 0)
            for labels in ({}, {"topic": "orders"}):
                def value(kind):
                    return after.value(f"kafka_server_brokertopicmetrics_{kind}_total", **labels)
                self.assertEqual(value("messagesin"), 3)
                self.assertEqual(value("bytesin"), sent.batch_bytes)
                self.assertEqual(value("bytesout"), len(received))
                self.assertEqual(value("totalfetchrequests"), 1)
            self.assertEqual(after.value("kafka_server_brokertopicmetrics_failedproducerequests_total"), 1)
            self.assertEqual(after.value("kafka_topic_partitions", topic="orders"), 2)
            self.assertEqual(after.value("kafka_server_replicamanager_partitioncount"), 2)
            self.assertEqual(after.sum("kafka_server_socket_server_metrics_connection_count", listener="PLAINTEXT"), 1)
            self.assertEqual(after.sum("kafka_server_socket_server_metrics_connections_software", clientSoftwareName="test"), 1)
            layout = {"layout": "commitlog"}
            self.assertEqual(after.value("braid_commitlog_synced_position", **layout), after.value("braid_commitlog_appended_position", **layout))
            self.assertGreater(after.value("braid_commitlog_synced_position", **layout), before.value("braid_commitlog_synced_position", **layout))
            self.assertGreater(after.value("braid_commitlog_flush_seconds_count", **layout), before.value("braid_commitlog_flush_seconds_count", **layout))
            self.assertGreater(after.value("process_resident_memory_bytes"), 1 << 20)
            self.assertGreater(after.value("process_open_fds"), 5)
            self.assertLess(abs(after.value("process_start_time_seconds") - time.time()), 120)

    def test_a_batch_that_is_refused_is_counted_by_its_fault(self):
        with Broker({**ON, "auto.create.topics.enable": "false"}) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", partitions=1)
            self.assertEqual(produce(client, "t", 0, records=1, damage=True).error, 2)
            page = scrape(broker)
            for labels in ({}, {"topic": "t"}):
                self.assertEqual(page.value("kafka_server_brokertopicmetrics_invalidmessagecrcrecords_total", **labels), 1)
                self.assertEqual(page.value("kafka_server_brokertopicmetrics_failedproducerequests_total", **labels), 1)

    def test_a_long_poll_is_over_soon_after_its_client_has_left(self):
        with Broker(ON) as broker:
            create_topic(broker.port, "t", partitions=1)
            with Client(broker.port) as client:
                client.send(fetch_request("t", 0, wait_ms=2**31 - 1, bytes_min=1))
            eventually(lambda: scrape(broker).sum("kafka_server_brokertopicmetrics_totalfetchrequests_total", topic="t") == 1, "the fetch to be counted")

    def test_partitions_and_topics_are_told_of_only_where_they_are_asked_for(self):
        with Broker(ON) as broker, Client(broker.port) as client:
            create_topic(broker.port, "orders", partitions=3)
            produce(client, "orders", 2, records=5)
            detailed = scrape(broker, "/metrics?x=1&detail=partition")
            self.assertEqual(detailed.value("kafka_topic_partition_current_offset", topic="orders", partition="2"), 5)
            self.assertEqual(detailed.value("kafka_log_log_logendoffset", topic="orders", partition="0"), 0)
            self.assertGreater(detailed.value("kafka_log_log_size", topic="orders", partition="2"), 0)
            self.assertNotIn("kafka_log_log_size", scrape(broker).types)
            few = scrape(broker, "/public_metrics?detail=partition")
            self.assertFalse([pairs for _, pairs in few.samples if "topic" in dict(pairs)])
            self.assertEqual(few.value("kafka_server_brokertopicmetrics_messagesin_total"), 5)

    def test_lag_of_groups_is_told_by_topic_and_where_it_is_asked_for_by_partition(self):
        with Broker(ON) as broker, GroupClient(broker.port) as client:
            create_topic(broker.port, "orders", partitions=2)
            produce(client, "orders", 0, records=5)
            produce(client, "orders", 1, records=7)
            client.find_coordinator("billing")
            member_id, generation, _ = client.join("billing", "", 30_000, 30_000)
            client.sync("billing", generation, member_id, {})
            client.commit("billing", "orders", {0: 1, 1: 7}, generation, member_id)
            page = scrape(broker)
            self.assertEqual(page.value("kafka_consumergroup_lag_sum", consumergroup="billing", topic="orders"), 4)
            self.assertEqual(page.value("kafka_consumergroup_members", consumergroup="billing"), 1)
            self.assertEqual(page.value("kafka_coordinator_group_groupmetadatamanager_numoffsets"), 2)
            self.assertNotIn("kafka_consumergroup_lag", page.types)
            detailed = scrape(broker, "/metrics?detail=partition")
            for partition, committed, lag in (("0", 1, 4), ("1", 7, 0)):
                labels = {"consumergroup": "billing", "topic": "orders", "partition": partition}
                self.assertEqual(detailed.value("kafka_consumergroup_current_offset", **labels), committed)
                self.assertEqual(detailed.value("kafka_consumergroup_lag", **labels), lag)
            few = scrape(broker, "/public_metrics")
            self.assertEqual(few.value("kafka_coordinator_group_groupmetadatamanager_numgroups"), 1)
            self.assertFalse([pairs for _, pairs in few.samples if "consumergroup" in dict(pairs)])

    def test_what_is_deleted_becomes_dead_bytes_of_the_log(self):
        with Broker(ON) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", partitions=1)
            self.assertEqual(produce(client, "t", 0, batch=record_batch(value=bytes(MANY_BYTES))).error, 0)
            layout = {"layout": "commitlog"}
            before = scrape(broker)
            delete_topic(client, "t")
            after = scrape(broker)
            self.assertLess(before.value("braid_commitlog_dead_bytes", **layout), MANY_BYTES)
            self.assertGreater(after.value("braid_commitlog_dead_bytes", **layout), MANY_BYTES)
            self.assertLess(after.value("braid_commitlog_dead_bytes", **layout), after.value("braid_commitlog_size_bytes", **layout))

    def test_a_summary_has_the_totals_and_the_series_of_busy_topics(self):
        with Broker(ON) as broker, GroupClient(broker.port) as client:
            for name in ("busy", "quiet"):
                create_topic(broker.port, name, partitions=1)
            produce(client, "busy", 0, records=5)
            client.find_coordinator("billing")
            client.commit("billing", "busy", {0: 1})
            client.commit("billing", "quiet", {0: 0})
            summary = scrape(broker, "/metrics?detail=summary")
            self.assertEqual(summary.value("kafka_server_brokertopicmetrics_messagesin_total", topic="busy"), 5)
            self.assertEqual(summary.value("kafka_consumergroup_lag_sum", consumergroup="billing", topic="busy"), 4)
            self.assertEqual(summary.value("kafka_controller_kafkacontroller_globaltopiccount"), 3)
            self.assertGreater(summary.value("braid_lane_longest_turn_seconds"), 0)
            self.assertFalse([name for name, pairs in summary.samples if ("topic", "quiet") in pairs])

    def test_docs_list_exactly_what_is_served(self):
        with Broker(ON) as broker, GroupClient(broker.port) as client:
            client.exchange(api_versions(version=3))
            create_topic(broker.port, "orders", partitions=1)
            produce(client, "orders", 0, records=1)
            produce(client, "orders", 9, records=1)
            client.find_coordinator("billing")
            client.commit("billing", "orders", {0: 1})
            with contextlib.closing(Session(broker.port)) as session:
                set_start_offsets(session, "workers", "orders", [0])
            eventually(lambda: "braid_topic_live_bytes{" in get(broker, "/metrics")[1], "the first round of the cleaner")
            served = scrape(broker, "/metrics?detail=partition")
        expected = [f"| `{name}` | {kind} | {', '.join(sorted(served.labels.get(name, ())))} | {served.helps[name]} |"
                    for name, kind in served.types.items()]
        text = METRICS_PAGE.read_text(encoding="utf-8")
        table = text.split("<!-- metrics: begin -->\n")[1].split("<!-- metrics: end -->")[0].strip().splitlines()[2:]
        self.maxDiff = None
        self.assertEqual(table, expected, "copy the lines that are served into docs/reference/metrics.md")


class BrokerWithLittleMemory(Broker):
    """It allows 8 MiB for pages of metrics."""

    def command(self):
        return ["prlimit", f"--data={256 << 20}", *super().command()]


@unittest.skipIf(SANITIZED, "sanitizers need more memory than the limit")
class LargePages(unittest.TestCase):
    """A topic with a long name makes a page of many times the socket buffers from few partitions."""

    PARTITIONS = 3000
    TARGET = "/metrics?detail=partition"

    def setUp(self):
        self.broker = self.enterContext(BrokerWithLittleMemory(ON))
        create_topic(self.broker.port, "w" * 240, partitions=self.PARTITIONS)

    def stalled_scraper(self):
        connection = self.enterContext(contextlib.closing(http.client.HTTPConnection("127.0.0.1", http_port(self.broker), timeout=PATIENCE_SECONDS)))
        connection.request("GET", self.TARGET)
        response = connection.getresponse()
        self.assertEqual(response.status, 200)
        return response

    def test_concurrent_pages_together_take_less_memory_than_the_text_of_one(self):
        scrape(self.broker)
        before = self.broker.peak_resident_bytes()
        texts = [response.read() for response in [self.stalled_scraper(), self.stalled_scraper()]]
        self.assertEqual([text.count(b"kafka_topic_partition_oldest_offset{") for text in texts], [self.PARTITIONS] * 2)
        self.assertLess(self.broker.peak_resident_bytes() - before, len(texts[0]))

    def test_a_prompt_scraper_is_served_beside_stalled_ones_whose_memory_is_bounded(self):
        stalled = [self.stalled_scraper() for _ in range(7)]  # each counts as 1.2 MiB
        page = scrape(self.broker, "/public_metrics")
        self.assertLess(page.value("braid_memory_used_bytes", of="metrics"), page.value("braid_memory_limit_bytes", of="metrics"))
        self.assertGreater(page.value("braid_memory_used_bytes", of="metrics"), 1 << 20)
        with self.assertRaises(http.client.IncompleteRead):
            for response in stalled:
                response.read()


class Health(unittest.TestCase):
    def test_a_broker_that_serves_is_healthy_and_ready(self):
        with Broker(ON) as broker:
            self.assertEqual(get(broker, "/healthz"), (200, "ok\n"))
            status, body = get(broker, "/readyz")
            self.assertEqual((status, json.loads(body)), (200, {"ready": True, "reasons": []}))

    def test_a_broker_that_stops_is_not_ready(self):
        # A reply that its client does not take holds the stop up.
        with Broker({**ON, "socket.send.buffer.bytes": "1024"}) as broker, Client(broker.port) as stuck:
            for _ in range(20000):
                try:
                    stuck.socket.settimeout(0.05)
                    stuck.socket.sendall(api_versions() * 10)
                except socket.timeout:
                    break
            broker.signal()
            eventually(lambda: get(broker, "/readyz")[0] == 503, "the stop to begin")
            self.assertIn("stopping", get(broker, "/readyz")[1])
            self.assertEqual(get(broker, "/healthz")[0], 200)
            self.assertEqual(scrape(broker).value("kafka_server_kafkaserver_brokerstate"), 6)
            broker.signal()
            broker.wait()


class Server(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker(ON)

    @classmethod
    def tearDownClass(cls):
        cls.broker.kill()

    def raw(self, data):
        """What comes back until the server closes, or for a request that is kept open, its first answer."""
        with socket.create_connection(("127.0.0.1", http_port(self.broker)), timeout=PATIENCE_SECONDS) as connection:
            connection.sendall(data)
            received = b""
            while b"\r\n\r\n" not in received:
                part = connection.recv(65536)
                if not part:
                    break
                received += part
            return received.decode("latin-1")

    def test_what_is_not_served_is_refused_with_a_status(self):
        for request, status in ((b"GET /nothing HTTP/1.1\r\nHost: x\r\n\r\n", 404),
                                (b"POST /metrics HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n", 405),
                                (b"GET /metrics HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n", 413),
                                (b"GET /metrics HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n", 413),
                                (b"\x00\x00\x00\x10\x00\x12\x00\x00\x00\x00\x00\x07\xff\xff\r\n\r\n", 400)):
            with self.subTest(request=request):
                self.assertIn(f" {status} ", self.raw(request).splitlines()[0])

    def test_large_headers_are_refused_and_those_within_the_bound_served(self):
        def request(bytes_):
            start = b"GET /healthz HTTP/1.1\r\nHost: x\r\nX: "
            return start + b"a" * (bytes_ - len(start) - 4) + b"\r\n\r\n"
        self.assertIn(" 200 ", self.raw(request(HEADER_BYTES_MAX)).splitlines()[0])
        self.assertIn(" 431 ", self.raw(request(HEADER_BYTES_MAX + 200)).splitlines()[0])

    def test_a_connection_is_used_again_and_head_has_no_body(self):
        connection = http.client.HTTPConnection("127.0.0.1", http_port(self.broker), timeout=PATIENCE_SECONDS)
        with contextlib.closing(connection):
            for method in ("GET", "HEAD", "GET"):
                connection.request(method, "/healthz")
                answer = connection.getresponse()
                self.assertEqual(answer.status, 200)
                self.assertEqual(answer.getheader("Content-Length"), "3")
                self.assertEqual(answer.read(), b"" if method == "HEAD" else b"ok\n")

    def test_a_streamed_page_is_chunked_or_ends_with_its_connection(self):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", http_port(self.broker), timeout=PATIENCE_SECONDS)) as connection:
            for method in ("GET", "HEAD", "GET"):
                connection.request(method, "/metrics")
                response = connection.getresponse()
                self.assertEqual((response.getheader("Transfer-Encoding"), response.will_close), ("chunked", False))
                self.assertEqual(b"process_open_fds" in response.read(), method == "GET")
        with socket.create_connection(("127.0.0.1", http_port(self.broker)), timeout=PATIENCE_SECONDS) as old:
            old.sendall(b"GET /metrics HTTP/1.0\r\nConnection: keep-alive\r\n\r\n")
            body = b"".join(iter(lambda: old.recv(65536), b"")).partition(b"\r\n\r\n")[2]
            self.assertGreater(Page(body.decode()).value("process_open_fds"), 5)

    def test_a_monitor_replaces_the_longest_idle_connection_without_waiting_for_its_timeout(self):
        request = b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"
        for name, sent in (("silent", b""), ("half a request", request[:9])):
            with self.subTest(name), Broker(ON) as broker, contextlib.ExitStack() as stack:
                idle = [stack.enter_context(socket.create_connection(("127.0.0.1", http_port(broker)), PATIENCE_SECONDS)) for _ in range(100)]
                for connection in idle[40:]:
                    connection.sendall(sent)
                self.assertEqual(get(broker, "/healthz")[0], 200)
                self.assertEqual(idle[0].recv(1), b"")
                idle[50].sendall(request[len(sent):])
                self.assertIn(b" 200 ", idle[50].recv(100), "a timeout would have closed this one together with the first")

    def test_a_health_check_is_answered_while_all_connections_are_busy(self):
        request = b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"
        with Broker(ON) as broker, contextlib.ExitStack() as stack:
            *busy, check = (stack.enter_context(socket.create_connection(("127.0.0.1", http_port(broker)), PATIENCE_SECONDS)) for _ in range(65))
            check.sendall(request)
            check.setblocking(False)

            def is_answered():
                for connection in busy:
                    with contextlib.suppress(ConnectionError):
                        connection.sendall(request)
                for connection in busy:
                    with contextlib.suppress(ConnectionError):
                        connection.recv(1000)
                with contextlib.suppress(BlockingIOError):
                    return b" 200 " in check.recv(1000)
                return False

            eventually(is_answered, "the health check")

    def test_clients_are_served_while_pages_are_made(self):
        stop = threading.Event()

        def ask():
            while not stop.is_set():
                get(self.broker, "/metrics?detail=partition")

        threads = [threading.Thread(target=ask) for _ in range(3)]
        for thread in threads:
            thread.start()
        try:
            with Client(self.broker.port) as client:
                for number in range(200):
                    self.assertEqual(client.exchange(api_versions(correlation_id=number))[0], number)
        finally:
            stop.set()
            for thread in threads:
                thread.join()


class Listening(unittest.TestCase):
    def test_it_is_off_where_the_address_is_empty(self):
        with Broker({"http.listener": ""}) as broker:
            self.assertNotIn("monitoring at", broker.log())

    def test_a_start_without_the_key_serves_on_loopback_or_goes_on_without(self):
        with Broker({"http.listener": None}) as broker:
            self.assertRegex(broker.log(), r"monitoring at http://127\.0\.0\.1:9404|set http\.listener to serve metrics elsewhere")

    def test_an_address_that_was_asked_for_and_is_in_use_stops_the_start(self):
        with socket.socket() as taken:
            taken.bind(("127.0.0.1", 0))
            taken.listen()
            address = f"127.0.0.1:{taken.getsockname()[1]}"
            ended = start_in_vain("--override", "listeners=PLAINTEXT://127.0.0.1:0", "--override", f"http.listener={address}")
            self.assertEqual(ended.returncode, 1)
            self.assertIn(address, ended.stderr)

    def test_all_addresses_are_warned_of(self):
        with Broker({"http.listener": "0.0.0.0:0"}) as broker:
            broker.logged("is open to anyone who can reach")


if __name__ == "__main__":
    unittest.main()
