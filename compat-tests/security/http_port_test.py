"""TLS and logins on http.listener."""

import base64
import contextlib
import http.client
import re
import select
import socket
import unittest

from harness.broker import PATIENCE_SECONDS, eventually, run
from harness.certificates import AUTHORITY, SERVER, Identity, client_context, file_with, pkcs12_file
from harness.secure_broker import AUTHORIZER, PASSWORD, SecureBroker

STORE = "http.ssl.keystore.location"
LOGIN = {"http.metrics.login.enable": "true"}


def port_of(broker):
    return int(re.search(r"monitoring at https?://127\.0\.0\.1:(\d+)", broker.log())[1])


def connect(broker, secure=True):
    if secure:
        return contextlib.closing(http.client.HTTPSConnection("127.0.0.1", port_of(broker), timeout=PATIENCE_SECONDS, context=client_context()))
    return contextlib.closing(http.client.HTTPConnection("127.0.0.1", port_of(broker), timeout=PATIENCE_SECONDS))


def get(connection, target, login=None):
    connection.request("GET", target, headers={"Authorization": "Basic " + base64.b64encode(login.encode()).decode()} if login else {})
    response = connection.getresponse()
    return response.status, response.read().decode()


class HttpPort(unittest.TestCase):
    def test_everything_but_health_checks_needs_tls(self):
        with SecureBroker({STORE: pkcs12_file("hush", SERVER), "http.ssl.keystore.password": "hush"}) as broker:
            broker.logged("explorer at https://")
            for target in ("/healthz", "/readyz?a", "/metrics", "/public_metrics", "/", "/api/v1/topics", "/assets/app.js"):
                with self.subTest(target), connect(broker) as secure, connect(broker, secure=False) as plain:
                    self.assertEqual([get(secure, target, f"alice:{PASSWORD}")[0] for _ in range(2)], [200, 200])
                    self.assertEqual(get(plain, target, f"alice:{PASSWORD}")[0], 200 if re.match("/(health|ready)z", target) else 400)

    def test_braid_health_needs_neither_a_certificate_nor_a_login(self):
        with SecureBroker(LOGIN | {STORE: SERVER.store}) as broker:
            done = run("health", "--address", f"127.0.0.1:{port_of(broker)}", "--timeout-ms", str(PATIENCE_SECONDS * 1000))
            self.assertEqual((done.returncode, done.stdout), (0, "ready\n"))

    def test_the_certificate_is_reloaded_and_needs_no_other_tls_listener(self):
        store = file_with(SERVER.store.read_text())
        with SecureBroker({"listeners": "PLAINTEXT://127.0.0.1:0", STORE: store}) as broker:
            Identity("CN=renewed", AUTHORITY).store.replace(store)
            broker.logged("reloaded the TLS stores of http.listener")
            with connect(broker) as connection:
                self.assertIn("kafka_server", get(connection, "/metrics")[1])
                self.assertIn("renewed", str(connection.sock.getpeercert()))

    def test_metrics_need_a_user_who_may_describe_the_cluster(self):
        settings = AUTHORIZER | LOGIN | {STORE: SERVER.store, "super.users": "User:alice", "http.explorer.enable": "false"}
        with SecureBroker(settings) as broker, connect(broker) as connection:
            for target in ("/metrics", "/metrics?detail=partition", "/public_metrics"):
                responses = [get(connection, target, login) for login in (None, "alice:hush-wrong", "bob:hush-bob", f"alice:{PASSWORD}")]
                self.assertEqual([(status, "# TYPE" in body) for status, body in responses], [(401, False), (401, False), (403, False), (200, True)])
            self.assertEqual(get(connection, "/healthz"), (200, "ok\n"))
        with SecureBroker(LOGIN) as broker:
            broker.logged("logins for metrics are not encrypted")

    def test_stalled_handshakes_make_room_and_do_not_delay_a_shutdown(self):
        with contextlib.ExitStack() as stack, SecureBroker({STORE: SERVER.store}) as broker:
            stalled = [stack.enter_context(socket.create_connection(("127.0.0.1", port_of(broker)), PATIENCE_SECONDS)) for _ in range(64)]
            for each in stalled:
                each.sendall(b"\x16\3\1\2\0")
            with connect(broker) as connection:
                self.assertEqual(get(connection, "/healthz")[0], 200)

            def closed():
                return len(select.select(stalled, [], [], 0)[0])

            self.assertEqual(eventually(closed, "an idle connection to be closed"), 1)


if __name__ == "__main__":
    unittest.main()
