"""Braid's own clients on secured listeners: `braid bench` and the explorer."""

import base64
import json
import re
import unittest
import urllib.error
import urllib.request

from harness.broker import PATIENCE_SECONDS, run
from harness.certificates import properties_file
from harness.secure_broker import AUTHORIZER, PASSWORD, PLAIN_MODULE, TRUST, SecureBroker


def login(protocol, mechanism="PLAIN", user="alice", password=PASSWORD):
    return TRUST | {"security.protocol": protocol, "sasl.mechanism": mechanism, "sasl.jaas.config": f'{PLAIN_MODULE} username={user} password="{password}";'}


def bench(port, settings):
    """The volume exceeds the socket buffers, so TLS writes are interrupted."""
    return run("bench", "-b", f"127.0.0.1:{port}", "--command-config", properties_file(settings), "--mode", "tail", "--warm-up", "0", "--bytes", "8MiB",
               "--seconds", "100", "--connections", "1", "--in-flight", "64", "--format", "json")


class OwnClients(unittest.TestCase):
    def test_bench_uses_the_security_settings_of_a_properties_file(self):
        with SecureBroker() as broker:
            for protocol, mechanism in (("SSL", None), ("SASL_PLAINTEXT", "PLAIN"), ("SASL_SSL", "SCRAM-SHA-512")):
                ended = bench(broker.ports[protocol], login(protocol, mechanism))
                self.assertEqual(ended.returncode, 0, ended.stderr)
                self.assertGreater(json.loads(ended.stdout)["consumed"]["bytes"], 7 << 20)

    def test_bench_names_the_cause_of_a_refusal(self):
        with SecureBroker(AUTHORIZER) as broker:
            for listener, settings, cause in (("SASL_PLAINTEXT", {}, "needs --command-config"), ("SSL", {}, "needs --command-config"),
                                              ("SSL", {"security.protocol": "SSL"}, "certificate"), ("SSL", {"security.protocol": "TLS"}, "security.protocol"),
                                              ("SASL_SSL", login("SASL_SSL", password="hush-wrong"), "(?i)authentication.failed"),
                                              ("SASL_SSL", login("SASL_SSL"), "TOPIC_AUTHORIZATION_FAILED")):
                with self.subTest(cause):
                    ended = bench(broker.ports[listener], settings)
                    self.assertEqual(ended.returncode, 1)
                    self.assertRegex(ended.stderr, cause)
                    self.assertNotIn("hush", ended.stderr)

    def test_the_explorer_is_off_if_clients_authenticate_without_passwords(self):
        with SecureBroker({"listeners": "SSL://127.0.0.1:0", "ssl.client.auth": "required", "http.explorer.enable": "true"}) as broker:
            broker.logged("the explorer is disabled")
            with self.assertRaises(urllib.error.HTTPError) as refusal:
                urllib.request.urlopen(re.search(r"monitoring at (\S+)", broker.log())[1] + "/api/v1/topics", timeout=PATIENCE_SECONDS)
            with refusal.exception as response:
                self.assertIn(b"PLAIN or SCRAM", response.read())

    def test_the_explorer_takes_no_password_that_needs_a_certificate(self):
        def status(broker, credentials):
            request = urllib.request.Request(re.search(r"monitoring at (\S+)", broker.log())[1] + "/api/v1/topics",
                                             headers={"Authorization": "Basic " + base64.b64encode(credentials).decode()})
            try:
                response = urllib.request.urlopen(request, timeout=PATIENCE_SECONDS)
            except urllib.error.HTTPError as error:
                response = error
            with response:
                return response.status

        both = {"listener.name.sasl_ssl.ssl.client.auth": "required", "listener.name.sasl_ssl.plain.sasl.jaas.config": f"{PLAIN_MODULE} user_carol=hush;"}
        with SecureBroker(both) as broker:
            self.assertEqual([status(broker, each) for each in (b"bob:hush-bob", b"carol:hush", b":")], [200, 401, 401])
        with SecureBroker(both | {"listeners": "SASL_SSL://127.0.0.1:0"}) as broker:
            self.assertEqual(status(broker, b"carol:hush"), 404)


if __name__ == "__main__":
    unittest.main()
