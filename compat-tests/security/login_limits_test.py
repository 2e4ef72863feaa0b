"""What a client can cost the broker before it has authenticated."""

import contextlib
import pathlib
import select
import ssl
import struct
import unittest

from harness.broker import eventually
from harness.certificates import client_context
from harness.records_on_the_wire import create_topic, produce_error, produce_request, record_batch
from harness.secure_broker import SecureBroker
from harness.wire import api_versions
from login_client import LoginClient

PATIENT = {"connections.authentication.timeout.ms": 600_000, "loop.threads": 1}


def client_hello():
    output = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        client_context().wrap_bio(ssl.MemoryBIO(), output, server_hostname="localhost").do_handshake()
    return output.read()


def cpu_nanoseconds(broker):
    """Of each thread, by its id."""
    return {int(task.name): int((task / "schedstat").read_text().split()[0]) for task in pathlib.Path(f"/proc/{broker.process.pid}/task").iterdir()}


class LoginLimits(unittest.TestCase):
    def send(self, broker, listener, data):
        client = self.enterContext(LoginClient(broker.ports[listener]))
        client.send(data)
        return client

    def test_the_timeout_closes_only_unauthenticated_connections(self):
        with SecureBroker({"connections.authentication.timeout.ms": 1500, "connections.max.idle.ms": -1}) as broker:
            authenticated = self.send(broker, "SASL_PLAINTEXT", b"")
            authenticated.log_in("PLAIN")
            stalled = [self.send(broker, *case) for case in (("SSL", b""), ("SSL", client_hello()[:50]), ("SASL_SSL", client_hello()))]
            busy = self.send(broker, "SASL_PLAINTEXT", b"")
            with self.assertRaisesRegex((AssertionError, ConnectionError), "closed|reset"):
                eventually(lambda: not busy.exchange(api_versions()), "the timeout")
            for client in (*stalled, busy):
                client.until_closed()
                self.assertIn("did not authenticate within", broker.line_about(client))
            self.assertTrue(authenticated.is_served())

    def test_large_requests_are_refused_and_do_not_take_the_memory_of_others(self):
        with SecureBroker(PATIENT | {"queued.max.request.bytes": 2 << 20}) as broker:
            create_topic(broker.port, "t", 1)
            self.assertIn("sasl.server.max.receive.size", broker.line_about(self.send(broker, "SASL_PLAINTEXT", struct.pack(">i", 524_289))))
            hoarders = [self.send(broker, "SASL_PLAINTEXT", struct.pack(">i", 524_288) + bytes(520_000)).socket for _ in range(60)]
            eventually(lambda: len(select.select(hoarders, [], [], 0)[0]) >= 60 - 32, "all but 16 MiB of them to be closed")
            client = self.send(broker, "SASL_PLAINTEXT", b"")
            client.log_in("PLAIN")
            self.assertEqual(produce_error(client.round_trip(produce_request("t", 0, record_batch(value=bytes(600_000))))), (0, 0))
            self.assertNotIn("request memory is exhausted", broker.log())

    def test_a_storm_of_handshakes_stays_off_the_event_loop(self):
        hello = client_hello()
        with SecureBroker(PATIENT) as broker, LoginClient(broker.ports["SSL"], client_context()) as established:
            storm = [self.send(broker, "SSL", b"") for _ in range(600)]
            eventually(lambda: broker.metric("connection_count", "SSL") == 601, "all to be accepted")
            before = cpu_nanoseconds(broker)
            for client in storm[:300]:
                client.send(hello)
            self.assertTrue(established.is_served())
            self.assertEqual({client.receive_exactly(1) for client in storm[:300]}, {b"\x16"})
            used = {thread: total - before.get(thread, 0) for thread, total in cpu_nanoseconds(broker).items()}
            self.assertLess(used[broker.process.pid], 0.8 * sum(used.values()), used)
            for client in storm[300:]:  # these are still queued at the shutdown
                client.send(hello)


if __name__ == "__main__":
    unittest.main()
