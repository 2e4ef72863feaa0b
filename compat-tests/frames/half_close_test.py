"""A client that closes its sending side still gets every response, and one that is gone does not keep its connection."""

import contextlib
import socket
import struct
import unittest

from harness.broker import Broker, eventually
from harness.certificates import client_context
from harness.faults import Faults
from harness.http_pages import scrape
from harness.records_on_the_wire import create_topic, fetch_request, fetched, produce, produce_error, produce_request, record_batch
from harness.secure_broker import SecureBroker
from harness.wire import Client, api_versions

THREE_WRITES = b"".join(produce_request("t", 0, record_batch(), correlation_id=number) for number in range(3))
LONG_POLL = fetch_request("t", 0, wait_ms=3_600_000, bytes_min=1)


def close_sending_side(client):
    socket.socket.shutdown(client.socket, socket.SHUT_WR)  # SSLSocket's own method would also stop decrypting


class HalfClose(unittest.TestCase):
    def test_writes_that_wait_for_an_fsync_get_their_responses(self):
        for listener, rest in (("PLAINTEXT", b""), ("SSL", b""), ("PLAINTEXT", THREE_WRITES[:20])):
            with self.subTest(listener=listener, rest=len(rest)), Faults() as faults, SecureBroker(environment=faults.environment) as broker:
                create_topic(broker.ports["PLAINTEXT"], "t", 1)
                client = self.enterContext(Client(broker.ports[listener]))
                if listener == "SSL":
                    client.socket = client_context().wrap_socket(client.socket, server_hostname="localhost")
                faults.begin("syncs-wait")
                client.send(THREE_WRITES + rest)
                close_sending_side(client)
                eventually(lambda: scrape(broker).sum("kafka_server_brokertopicmetrics_messagesin_total", topic="t") == 3, "the writes have started")
                faults.end("syncs-wait")
                self.assertEqual([produce_error(client.receive_frame()) for _ in range(3)], [(0, 0), (0, 1), (0, 2)])
                self.assertEqual(client.until_closed(), b"")

    def test_a_response_that_exceeds_the_socket_buffers_is_sent_whole(self):
        batch = record_batch(value=bytes(900_000))
        with Broker({"socket.send.buffer.bytes": 16_384}) as broker, Client(broker.port, receive_buffer_bytes=16_384) as client:
            create_topic(broker.port, "t", 1)
            self.assertEqual(produce(client, "t", 0, batch=batch).error, 0)
            client.send(fetch_request("t", 0))
            close_sending_side(client)
            self.assertEqual(len(fetched(client.receive_frame(), "t")[1]), len(batch))

    def test_a_waiting_fetch_gets_the_records_that_arrive(self):
        with Broker() as broker, Client(broker.port) as consumer, Client(broker.port) as producer:
            create_topic(broker.port, "t", 1)
            consumer.send(LONG_POLL)
            close_sending_side(consumer)
            self.assertEqual(produce(producer, "t", 0).error, 0)
            self.assertEqual(fetched(consumer.receive_frame(), "t")[0], 1)

    def test_a_long_poll_ends_early_and_the_requests_behind_it_are_served(self):
        with Broker() as broker, contextlib.ExitStack() as stack:
            create_topic(broker.port, "t", 1)
            clients = {count: stack.enter_context(Client(broker.port)) for count in (0, 2)}
            for count, client in clients.items():
                client.send(LONG_POLL + b"".join(api_versions(0, number) for number in range(count)))
                close_sending_side(client)
            for count, client in clients.items():
                self.assertEqual(fetched(client.receive_frame(), "t"), (0, b""))
                self.assertEqual([struct.unpack_from(">i", client.receive_frame())[0] for _ in range(count)], list(range(count)))
                self.assertEqual(client.until_closed(), b"")


if __name__ == "__main__":
    unittest.main()
