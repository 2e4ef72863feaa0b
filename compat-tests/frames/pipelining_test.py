"""Many small requests in flight on one connection, as librdkafka sends them: they share fsyncs, keep their order, and hold bounded memory."""

import contextlib
import json
import pathlib
import socket
import struct
import tempfile
import threading
import unittest

from harness.broker import LOOPS, SANITIZED, Broker, eventually
from harness.faults import Faults
from harness.group_calls import GroupClient, Refused, commit_request, offset_fetch_request
from harness.http_pages import scrape
from harness.records_on_the_wire import create_topic, produce, produce_error, produce_request, record_batch
from harness.wire import Client, api_versions, frame, header

MIB = 1 << 20
SETTINGS = {"http.listener": "127.0.0.1:0", "offsets.topic.num.partitions": 3}


def coordinator_client(broker, *groups):
    client = GroupClient(broker.port)

    def is_loaded():
        with contextlib.suppress(Refused):
            for group in groups:
                client.find_coordinator(group)
                client.committed(group, "t", [0])
            return True
        return False

    eventually(is_loaded, "the coordinator has loaded its groups")
    return client


@contextlib.contextmanager
def sending(clients, data):
    """Sends on other threads, because the broker may stop reading. Leaving the block ends the connections."""
    def send(client):
        with contextlib.suppress(OSError):
            client.socket.sendall(data)

    threads = [threading.Thread(target=send, args=(client,)) for client in clients]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        for client in clients:
            with contextlib.suppress(OSError):
                client.socket.shutdown(socket.SHUT_RDWR)
        for thread in threads:
            thread.join()
        for client in clients:
            client.close()


def appended(broker):
    return scrape(broker).sum("kafka_server_brokertopicmetrics_messagesin_total", topic="t")


def fsyncs(broker):
    return scrape(broker).sum("kafka_log_logflushstats_logflushrateandtimems_count")


class Pipelining(unittest.TestCase):
    def test_thousands_of_produce_requests_are_appended_during_one_fsync(self):
        count, partitions = 3000, 120
        batch = record_batch(value=bytes(1024))
        requests = b"".join(produce_request("t", number % partitions, batch, timeout_ms=600_000, correlation_id=number) for number in range(count))
        with Faults() as faults, Broker(SETTINGS, environment=faults.environment) as broker:
            create_topic(broker.port, "t", partitions=partitions)
            client = Client(broker.port)
            self.assertEqual(produce(client, "t", 0).error, 0)
            faults.begin("syncs-wait")
            with sending([client], requests):
                eventually(lambda: appended(broker) == 1 + count, "every request is appended")
                faults.end("syncs-wait")
                responses = [client.receive_frame() for _ in range(count)]
        self.assertEqual([struct.unpack_from(">i", response)[0] for response in responses], list(range(count)))
        self.assertEqual([produce_error(response) for response in responses],
                         [(0, number // partitions + (number % partitions == 0)) for number in range(count)])

    def test_the_requests_before_an_invalid_one_get_their_responses(self):
        requests = b"".join(produce_request("t", 0, record_batch(), timeout_ms=600_000, correlation_id=number) for number in range(3))
        invalid = {"oversized": struct.pack(">i", 1 << 30), "cut short": frame(header(0, 7) + b"\0"),
                   "failed with acks=0": produce_request("t", 1, record_batch(), acks=0)}
        with Faults() as faults, Broker(SETTINGS, environment=faults.environment) as broker:
            create_topic(broker.port, "t", partitions=1)
            faults.begin("sync-milliseconds", 100)
            for name, request in invalid.items():
                with self.subTest(name), Client(broker.port) as client:
                    client.send(requests + request)
                    self.assertEqual([produce_error(client.receive_frame())[0] for _ in range(3)], [0, 0, 0])
                    self.assertEqual(client.until_closed(), b"")

    def test_offset_commits_share_fsyncs_and_keep_their_order(self):
        count, groups = 4000, ("a", "b")
        requests = b"".join(commit_request(groups[number % 2], "t", {0: number}, correlation_id=number) for number in range(count))
        with Faults() as faults, Broker(SETTINGS, environment=faults.environment) as broker:
            create_topic(broker.port, "t", partitions=1)
            client = coordinator_client(broker, *groups)
            faults.begin("sync-milliseconds", 100)
            before = fsyncs(broker)
            with sending([client], requests + b"".join(offset_fetch_request(group, "t", [0]) for group in groups)):
                for number in range(count):
                    response = client.receive_frame()
                    self.assertEqual((struct.unpack_from(">i", response)[0], response[-2:]), (number, b"\0\0"))
                offsets = [client.take_committed()[0] for _ in groups]
            self.assertEqual(offsets, [count - 2, count - 1], "an OffsetFetch waits for the commits before it")
            self.assertLessEqual(fsyncs(broker) - before, 200)

    def test_the_audit_log_has_the_same_lines_for_pipelined_commits_as_for_single_ones(self):
        offsets = [*range(100, 300), 5]
        with tempfile.TemporaryDirectory() as folder:
            log = pathlib.Path(folder, "audit.log")
            with Broker({**SETTINGS, "audit.log.file": log}) as broker:
                create_topic(broker.port, "t", partitions=1)
                with coordinator_client(broker, "g") as client:
                    client.send(b"".join(commit_request("g", "t", {0: offset}, correlation_id=0) for offset in offsets))
                    for _ in offsets:
                        client.receive_frame()
                self.assertEqual(broker.stop(), 0)
            lines = [json.loads(line) for line in log.read_text().splitlines()]
        self.assertEqual([line["change"]["offsets"][0] for line in lines if line["operation"] == "OffsetCommit"], [*range(100, 111), 5])


class Overload(unittest.TestCase):
    def test_floods_of_small_requests_on_a_stalled_disk_hold_bounded_memory_and_are_all_served(self):
        connections, count = 16, 10_000
        requests = produce_request("t", 0, record_batch(), timeout_ms=600_000) * count
        settings = {**SETTINGS, "commitlog.tail.bytes": MIB}
        with Faults() as faults, Broker(settings, environment=faults.environment) as broker, Client(broker.port) as other:
            create_topic(broker.port, "t", partitions=1)
            self.assertEqual(produce(other, "t", 0).error, 0)
            before = broker.peak_resident_bytes()
            faults.begin("syncs-wait")
            clients = [Client(broker.port) for _ in range(connections)]
            with sending(clients, requests):
                eventually(lambda: appended(broker) > 2000, "the connections have deep pipelines")
                for _ in range(500):
                    self.assertEqual(other.exchange(api_versions())[1], 0)
                faults.end("syncs-wait")
                for client in clients:
                    with client.socket.makefile("rb") as stream:
                        results = [produce_error(stream.read(int.from_bytes(stream.read(4), "big"))) for _ in range(count)]
                    self.assertEqual({error for error, _ in results}, {0})
                    self.assertEqual(results, sorted(results))
            grown = broker.peak_resident_bytes() - before
            print(f"\n{connections} connections with {count} requests each: {grown / MIB:.0f} MiB more", flush=True)
            self.assertEqual(appended(broker), 1 + connections * count)
            self.assertLess(grown, (32 * int(LOOPS) + 48) * MIB, "32 MiB for each loop, and what the allocator and the log keep")

    def test_a_client_gets_no_new_memory_by_reconnecting(self):
        retries = produce_request("t", 0, record_batch(producer=5, sequence=0), acks=1) * 3000  # they take no space in the log
        with Faults() as faults, Broker({**SETTINGS, "loop.threads": 1}, environment=faults.environment) as broker, Client(broker.port) as other:
            create_topic(broker.port, "t", partitions=1)
            self.assertEqual(produce(other, "t", 0).error, 0)
            faults.begin("syncs-wait")
            for _ in range(30):
                with Client(broker.port) as client, contextlib.suppress(TimeoutError):
                    client.socket.settimeout(0.2)
                    client.socket.sendall(retries)
                    client.socket.shutdown(socket.SHUT_WR)
                    client.socket.recv(1)
            started = scrape(broker).sum("kafka_server_brokertopicmetrics_totalproducerequests_total", topic="t")
            self.assertLess(started, 32 * MIB // 1024, "each request counts for over 1 KiB")
            self.assertGreater(started, 1000)

    def test_deep_pipelines_leave_request_memory_for_other_clients(self):
        requests = produce_request("t", 0, record_batch(value=bytes(4096)), timeout_ms=600_000) * 5000
        settings = {**SETTINGS, "commitlog.tail.bytes": MIB, "queued.max.request.bytes": 8 * MIB}
        with Faults() as faults, Broker(settings, environment=faults.environment) as broker, Client(broker.port) as other:
            create_topic(broker.port, "t", partitions=1)
            self.assertEqual(produce(other, "t", 0).error, 0)
            faults.begin("syncs-wait")
            with sending([Client(broker.port)], requests):
                eventually(lambda: appended(broker) > 100, "the log's buffer fills")
                for _ in range(1000):
                    self.assertEqual(other.exchange(api_versions())[1], 0)

    def test_clients_that_read_no_responses_lose_the_memory_for_pipelines(self):
        requests = api_versions() * 20_000
        settings = {**SETTINGS, "loop.threads": 1, "socket.send.buffer.bytes": 4096}
        with Broker(settings, arguments=("--log-level", "debug")) as broker, Client(broker.port) as other:
            create_topic(broker.port, "t", partitions=1)
            self.assertEqual(produce(other, "t", 0).error, 0)
            before = broker.resident_bytes()
            clients = [Client(broker.port) for _ in range(60)]
            with sending(clients, requests):
                broker.logged("too slowly while the memory for pipelined requests is short")
                self.assertEqual(produce(other, "t", 0).error, 0)
                if not SANITIZED:
                    self.assertLess(broker.peak_resident_bytes() - before, 48 * MIB)


if __name__ == "__main__":
    unittest.main()
