"""TLS listeners: stores, versions, client certificates, reloading and the data path."""

import concurrent.futures
import contextlib
import pathlib
import random
import re
import socket
import ssl
import unittest

from cryptography import x509

from harness.certificates import AUTHORITY, SERVER, Identity, client_context, file_with, pkcs12_file
from harness.records_on_the_wire import create_topic, fetch_request, produce_error, produce_request, record_batch
from harness.schema_client import call
from harness.secure_broker import AUTHORIZER, SecureBroker
from harness.wire import api_versions
from login_client import METADATA, LoginClient

VERSIONS = (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)
ALICE = Identity("CN=Alice,O=Shop", AUTHORITY)
MUTUAL = {"ssl.client.auth": "required"}


class Tls(unittest.TestCase):
    def connect(self, broker, identity=None, version=None, listener="SSL"):
        """A failed handshake leaves a client that is not served."""
        client = self.enterContext(LoginClient(broker.ports[listener]))
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            client.start_tls(client_context(identity, version))
        return client

    def test_every_form_of_store_works(self):
        intermediate = Identity("CN=Intermediate", AUTHORITY, authority=True)
        leaf = Identity("CN=leaf", intermediate)
        chain = leaf.pem + intermediate.pem
        forms = {
            "encrypted PEM": {"keystore.location": file_with(chain + leaf.key_pem("hush")), "key.password": "hush"},
            "separate key": {"keystore.location": file_with(chain), "key.location": leaf.key_file},
            "inline on one line": {"keystore.location": None, "truststore.location": None, "keystore.certificate.chain": chain.replace("\n", " "),
                                   "keystore.key": leaf.key_pem().replace("\n", ""), "truststore.certificates": AUTHORITY.pem},
            "PKCS12": {"keystore.type": "PKCS12", "keystore.location": pkcs12_file("hush", leaf, [AUTHORITY, ALICE, intermediate]), "keystore.password": "hush",
                       "truststore.type": None, "truststore.location": pkcs12_file("hush", others=[AUTHORITY]), "truststore.password": "hush"},
        }
        for name, settings in forms.items():
            with self.subTest(name), SecureBroker(MUTUAL | {f"ssl.{key}": value for key, value in settings.items()}) as broker:
                self.assertTrue(self.connect(broker, ALICE).is_served())

    def test_settings_apply_per_listener(self):
        own = {"enabled.protocols": "TLSv1.2", "cipher.suites": "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "keystore.location": ALICE.store}
        with SecureBroker({f"listener.name.ssl.ssl.{key}": value for key, value in own.items()}) as broker:
            for listener, cipher, name in (("SSL", "ECDHE-ECDSA-AES256-GCM-SHA384", "Alice"), ("SASL_SSL", "TLS_AES_128_GCM_SHA256", "broker")):
                connection = self.connect(broker, listener=listener).socket
                self.assertEqual((connection.cipher()[0], connection.getpeercert()["subject"][-1][0][1]), (cipher, name))
            self.assertIn("unsupported protocol", broker.line_about(self.connect(broker, version=ssl.TLSVersion.TLSv1_3)))
            self.assertNotIn("no effect", broker.log())

    def test_a_rejected_certificate_is_one_log_line(self):
        cases = ((None, "did not return a certificate"), (Identity("CN=Alice", AUTHORITY, days=-1), "certificate has expired"),
                 (Identity("CN=Alice", Identity("CN=Stranger")), "unable to get local issuer"), (SERVER, "no user name for CN=broker"))
        for version in VERSIONS:
            with SecureBroker(MUTUAL | {"ssl.principal.mapping.rules": "RULE:^CN=(A.*)$/$1/"}) as broker:
                for identity, cause in cases:
                    client = self.connect(broker, identity, version)
                    self.assertFalse(client.is_served(), cause)
                    self.assertIn(cause, broker.line_about(client))
                self.assertEqual(broker.metric("failed_authentication_total", "SSL"), len(cases))

    def test_limits_of_trusted_certificates_that_do_not_apply_are_warnings(self):
        constrained = Identity("CN=Constrained", extensions=[x509.NameConstraints([x509.DNSName("shop.test")], None)])
        entries = (AUTHORITY, ALICE, constrained, Identity("CN=Old", days=-1), Identity("CN=Older", days=-1))
        trusted = file_with("".join(each.pem for each in entries))
        with SecureBroker(MUTUAL | {"listeners": "SSL://127.0.0.1:0", "ssl.truststore.location": trusted}) as broker:
            self.assertRegex(broker.log(), "has name constraints that are not enforced.*CN=Constrained.* certificates=1")
            self.assertRegex(broker.log(), "has expired, but is trusted.*CN=Old.* certificates=2")
            self.assertEqual(broker.log().count("a trusted certificate"), 2)

    def test_plaintext_is_one_log_line_and_a_port_probe_is_none(self):
        with SecureBroker() as broker:
            LoginClient(broker.ports["SSL"]).close()
            for data in (api_versions(3), METADATA, b"GET / HTTP/1.1\r\n\r\n"):
                with LoginClient(broker.ports["SSL"]) as client:
                    client.send(data)
                    client.until_closed()
                    self.assertIn("sent plaintext where TLS was expected", broker.line_about(client))
            self.assertIn("looks like TLS", broker.line_about(self.connect(broker, listener="SASL_PLAINTEXT")))
        self.assertEqual(broker.log().count("closed a connection"), 4)

    def test_the_subject_becomes_the_principal_as_java_writes_it(self):
        unusual = Identity(r"1.2.840.113549.1.9.1=a@b,CN=Zoë\, x=1,STREET=Lane,DC=org", AUTHORITY)
        settings = {"ssl.client.auth": "requested", "ssl.principal.mapping.rules": "RULE:^CN=(.*?),O=Shop$/$1/L,DEFAULT",
                    "super.users": r"User:alice;User:1.2.840.113549.1.9.1=#1603614062,CN=Zoë\, x\=1,STREET=Lane,DC=org"}
        with SecureBroker(AUTHORIZER | settings) as broker:
            self.assertEqual([self.connect(broker, each).may_create_topics() for each in (ALICE, unusual, SERVER, None)], [True, True, False, False])
            self.assertFalse(self.connect(broker, Identity("CN=Alice,O=Shop")).is_served())

    def test_sasl_ssl_needs_a_certificate_only_by_its_own_key_and_always_a_login(self):
        with SecureBroker(MUTUAL) as broker:
            self.assertEqual(self.connect(broker, listener="SASL_SSL").log_in("PLAIN").error, 0)
            broker.logged("does not apply to a SASL_SSL listener")
        with SecureBroker({"listener.name.sasl_ssl.ssl.client.auth": "required"}) as broker:
            self.assertIn("did not return a certificate", broker.line_about(self.connect(broker, listener="SASL_SSL")))
            self.assertFalse(self.connect(broker, ALICE, listener="SASL_SSL").is_served())

    def test_changed_stores_are_reloaded_and_a_bad_one_is_not(self):
        store, trusted, newcomer = file_with(SERVER.store.read_text()), file_with(AUTHORITY.pem), Identity("CN=Newcomer")
        renewed = Identity("CN=renewed", AUTHORITY, days=5)
        with SecureBroker(MUTUAL | {"listeners": "SSL://127.0.0.1:0", "ssl.keystore.location": store, "ssl.truststore.location": trusted}) as broker:
            established = self.connect(broker, ALICE)
            file_with(SERVER.key_pem() + renewed.pem).replace(store)
            self.assertIn("does not match", broker.logged("cannot reload")[0])
            self.assertTrue(self.connect(broker, ALICE).is_served())
            newcomer.certificate_file.replace(trusted)
            renewed.store.replace(store)
            broker.logged("expires soon")
            self.assertIn("renewed", str(self.connect(broker, newcomer).socket.getpeercert()))
            self.assertEqual([each.is_served() for each in (established, self.connect(broker, ALICE), self.connect(broker, newcomer))], [True, False, True])
            self.assertEqual(broker.metric("certificate_expiry_timestamp_seconds", "SSL"), int(renewed.expires.timestamp()))

    def test_the_reload_request_of_kafka_checks_the_files_and_changes_no_setting(self):
        store = pkcs12_file("hush", SERVER)
        with SecureBroker({"ssl.keystore.location": store, "ssl.keystore.password": "hush"}) as broker:
            def alter(**values):
                configs = [{"name": f"listener.name.ssl.ssl.keystore.{key}", "value": str(value)} for key, value in values.items()]
                response = call(broker.port, "incremental_alter_configs", 1, {"resources": [{"resource_type": 4, "resource_name": "1", "configs": configs}]})
                return response["responses"][0]["error_message"]

            self.assertIsNone(alter(location=store, password="hush"))
            self.assertIn("replace its file", alter(location=ALICE.store))
            Identity("CN=old", AUTHORITY, days=-1).store.replace(store)
            self.assertIn("the certificate expired on", alter(location=store))

    def test_pipelined_records_arrive_intact_through_small_socket_buffers(self):
        source = random.Random(1)
        batches = [record_batch(value=source.randbytes(size)) for size in (1, 100, 16_300, 16_384, 5, 70_000, 300_000)] * 4
        with SecureBroker({"socket.send.buffer.bytes": 65536, "flush.mode": "async"}) as broker, LoginClient(broker.port) as plain:
            create_topic(broker.port, "t", 1)
            for version in VERSIONS:
                client = self.connect(broker, version=version)
                client.send(b"".join(produce_request("t", 0, batch) for batch in batches))
                self.assertEqual({produce_error(client.receive_frame())[0] for _ in batches}, {0})
                expected = plain.round_trip(fetch_request("t", 0))
                self.assertGreater(len(expected), sum(map(len, batches)))
                client.send(fetch_request("t", 0) * 3 + b"".join(api_versions(0, i) for i in range(2000)))
                self.assertTrue(all(client.receive_frame() == expected for _ in range(3)))
                self.assertEqual([client.answer()[0] for _ in range(2000)], list(range(2000)))

    def test_a_damaged_record_or_a_close_notify_ends_the_connection(self):
        with SecureBroker() as broker:
            damaged, polite = self.connect(broker), self.connect(broker)
            socket.socket.sendall(damaged.socket, b"\x17\3\3\0\x20" + bytes(32))
            # In a thread of its own, because Python leaves the error in OpenSSL's queue, where unwrap() would find it.
            with concurrent.futures.ThreadPoolExecutor(1) as thread:
                self.assertFalse(thread.submit(damaged.is_served).result())
            self.assertTrue(polite.is_served())
            self.assertEqual(polite.socket.unwrap().recv(1), b"")

    def test_the_metrics_are_documented(self):
        guide = (pathlib.Path(__file__).resolve().parents[2] / "docs/operations/authentication.md").read_text()
        with SecureBroker() as broker:
            served = re.findall(r"^# TYPE (\w*(?:authentication|expired_connections|_tls_)\w*)", broker.metrics(), re.MULTILINE)
        self.assertEqual(served, re.findall(r"^\| `((?:kafka|braid)_\w+)`", guide, re.MULTILINE))


if __name__ == "__main__":
    unittest.main()
