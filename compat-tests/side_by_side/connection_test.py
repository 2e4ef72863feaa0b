"""How `braid compat` logs in, what it does without a right, and how it explains a connection that fails. BRAID_FULL adds the slow cases."""

import codecs
import socket
import unittest

from braid_compat.client.security import BadSettings, load_security
from braid_compat.temporary_broker import SETTINGS
from command_case import CODECS, FULL, SHORT, CommandCase, only
from harness import broker as braid
from harness.certificates import AUTHORITY, Identity, properties_file
from harness.schema_client import call
from harness.secure_broker import AUTHORIZER, PASSWORD, PLAIN_MODULE, SCRAM_MODULE, TRUST, SecureBroker
from harness.server_process import reserve_port

TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID = 2, 3, 4, 5  # the resource types of ACLs
ALL, READ, WRITE, CREATE, DELETE, DESCRIBE, DESCRIBE_CONFIGS = 2, 3, 4, 5, 6, 8, 10  # the operations of ACLs
BOB = {"sasl.mechanism": "PLAIN", "sasl.jaas.config": f'{PLAIN_MODULE} username="bob" password="hush-bob";'}


def allow(broker, *operations, kind=TOPIC):
    """Lets bob do this with the cluster, or with the resources of every run."""
    name, pattern_type = ("kafka-cluster", 3) if kind == CLUSTER else ("braid-compat-", 4)
    right = {"resource_type": kind, "resource_name": name, "resource_pattern_type": pattern_type, "principal": "User:bob", "host": "*", "permission_type": 3}
    created = call(broker.ports["PLAINTEXT"], "create_acls", 3, {"creations": [{**right, "operation": each} for each in operations]})
    assert {each["error_code"] for each in created["results"]} == {0}, created


class SecuredBroker(CommandCase):
    def log_in(self, broker, protocol, settings, *arguments, expected=0):
        file = properties_file({"security.protocol": protocol, **TRUST, **settings})
        results = self.compat("-b", f"127.0.0.1:{broker.ports[protocol]}", "--command-config", file, *arguments, expected=expected)
        self.assertNotIn("hush", self.done.stdout + self.done.stderr)
        return results

    def test_tls_and_sasl(self):
        scram = {"sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": f'{SCRAM_MODULE} \\\n  username="alice" password="{PASSWORD}";'}
        own = Identity("CN=client", AUTHORITY)
        with SecureBroker(SETTINGS | {"listener.name.ssl.ssl.client.auth": "required"}) as broker:
            self.log_in(broker, "SASL_SSL", scram, *only("members cooperate"))
            self.log_in(broker, "SSL", {"ssl.certificate.location": own.certificate_file, "ssl.key.location": own.key_file}, *only(SHORT))
            self.log_in(broker, "SASL_SSL", scram | {"ssl.truststore.location": Identity("CN=other").certificate_file}, *only(SHORT), expected=1)
            self.assertIn("certificate verify failed", self.done.stderr)
            self.log_in(broker, "SASL_PLAINTEXT", {"sasl.mechanisms": "PLAIN", "sasl.username": "alice", "sasl.password": "hush"}, *only(SHORT), expected=1)
            self.assertIn("cannot log in", self.done.stderr)

    def test_the_wrong_security_protocol_is_named_with_its_remedy(self):
        cases = (("SASL_PLAINTEXT", "PLAINTEXT", r"requires a login; .*security.protocol=SASL_PLAINTEXT, sasl.mechanism \(it offers PLAIN\)"),
                 ("SASL_SSL", "SSL", "requires a login; .*security.protocol=SASL_SSL"),
                 ("SSL", "PLAINTEXT", "expects TLS; .*security.protocol=SSL"),
                 ("SASL_SSL", "SASL_PLAINTEXT", "expects TLS; .*security.protocol=SASL_SSL"),
                 ("PLAINTEXT", "SSL", "does not use TLS; set security.protocol=PLAINTEXT"),
                 ("PLAINTEXT", "SASL_PLAINTEXT", "does not use SASL; set security.protocol=PLAINTEXT"),
                 ("SASL_PLAINTEXT", "SASL_PLAINTEXT", "does not offer SCRAM-SHA-256; set sasl.mechanism to one of PLAIN"),
                 ("SSL", "SSL", "client certificate, set ssl.keystore.location"))
        with SecureBroker({"listener.name.ssl.ssl.client.auth": "required", "sasl.enabled.mechanisms": "PLAIN"}) as broker:
            for listener, protocol, message in cases if FULL else cases[:1]:
                with self.subTest(listener=listener, protocol=protocol):
                    self.log_in(broker, listener, BOB | {"security.protocol": protocol, "sasl.mechanism": "SCRAM-SHA-256"}, expected=1)
                    self.assertRegex(self.done.stderr, message)

    def test_a_core_that_may_not_run_is_a_failure(self):
        with SecureBroker(SETTINGS | AUTHORIZER | {"super.users": "User:ANONYMOUS"}) as broker:
            self.log_in(broker, "SASL_PLAINTEXT", BOB, *only(CODECS), expected=1)
        self.assertIn("the core was not run", self.first_line)
        self.assertIn("TOPIC_AUTHORIZATION_FAILED", self.done.stdout)
        self.assertIn(CODECS, self.junit_cases("error"))

    @unittest.skipUnless(FULL, "it runs the core and the features")
    def test_the_rights_that_the_guide_names_are_enough(self):
        with SecureBroker(SETTINGS | AUTHORIZER | {"super.users": "User:ANONYMOUS"}) as broker:
            for kind in (TOPIC, GROUP, TRANSACTIONAL_ID):
                allow(broker, ALL, kind=kind)
            allow(broker, DESCRIBE, DESCRIBE_CONFIGS, kind=CLUSTER)
            self.log_in(broker, "SASL_PLAINTEXT", BOB)
        self.assertEqual(self.saved["verdicts"]["core"], "passes")
        self.assertEqual({name: verdict for name, verdict in self.saved["verdicts"]["features"].items() if verdict != "passes"},
                         {"ACLs": "not run", "quotas": "not run", "SCRAM users": "not run", "admin tools": "partly run"})

    def test_a_user_who_may_not_delete_topics_creates_none(self):
        """A broker reports a missing topic before it checks the Delete right, so deleting one does not show the lack."""
        with SecureBroker(SETTINGS | AUTHORIZER | {"super.users": "User:ANONYMOUS"}) as broker:
            allow(broker, READ, WRITE, CREATE)
            results = self.log_in(broker, "SASL_PLAINTEXT", BOB, *only(SHORT), expected=1)
            self.assertEqual(results[SHORT]["obstacle"], "it needs deleting topics = allowed, and the cluster has TOPIC_AUTHORIZATION_FAILED")
            self.assertEqual([each for each in call(broker.ports["PLAINTEXT"], "metadata", 12, {"topics": None})["topics"] if not each["is_internal"]], [])
            allow(broker, DELETE)
            self.assertIn("a right is missing: create_topics", self.log_in(broker, "SASL_PLAINTEXT", BOB, *only(SHORT), expected=1)[SHORT]["obstacle"])
            allow(broker, DESCRIBE_CONFIGS)
            self.assertEqual(self.log_in(broker, "SASL_PLAINTEXT", BOB, *only(SHORT))[SHORT]["obstacle"], "")

    def test_a_missing_right_means_not_run(self):
        with SecureBroker(SETTINGS | AUTHORIZER | {"super.users": "User:ANONYMOUS"}) as broker:
            allow(broker, ALL)
            results = self.log_in(broker, "SASL_PLAINTEXT", BOB,
                                  *only(SHORT, "members cooperate", "directories are described", "topics are made when *", "transactions: listing"))
        self.assertEqual({name: each["obstacle"] for name, each in results.items()}, {
            SHORT: "", "members cooperate": "it needs deleting groups = allowed, and the cluster has GROUP_AUTHORIZATION_FAILED",
            "directories are described": "it needs describing directories = allowed, and the cluster has CLUSTER_AUTHORIZATION_FAILED",
            "transactions: listing": "a right is missing: find_coordinator got TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
            "topics are made when they are asked for":
                "it depends on auto.create.topics.enable, and reading that needs the DescribeConfigs right on the cluster"})


class WrongAddress(CommandCase):
    def test_a_wrong_advertised_listener_is_named(self):
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        # A name with an empty label is refused without a query to a name server.
        for address, cause in ((f"127.0.0.1:{closed.getsockname()[1]}", "Connection refused"), ("no..host:9092", "its name cannot be resolved")):
            with self.subTest(address), braid.Broker({"advertised.listeners": f"PLAINTEXT://{address}", "advertised.port.bind.enable": "false",
                                                      "listeners": f"PLAINTEXT://127.0.0.1:{(port := reserve_port())}"}):
                self.compat("-b", f"127.0.0.1:{port}", expected=1)
                self.assertRegex(self.done.stderr, f"advertises {address}, .*{cause}.*; set its advertised.listeners")

    @unittest.skipUnless(FULL, "it needs a broker of its own")
    def test_the_next_bootstrap_server_is_tried(self):
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        self.start_behind_proxy()
        self.assertEqual(self.compat("-b", f"127.0.0.1:{closed.getsockname()[1]}", self.server, *only(SHORT))[SHORT]["obstacle"], "")


class PropertiesFile(CommandCase):
    def load(self, data):
        (self.out / "client.properties").write_bytes(data)
        return load_security(str(self.out / "client.properties"))

    def test_it_is_read_as_editors_save_it(self):
        text = f'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={PLAIN_MODULE} \\\n username="bob" password="sésame";\n'
        for data in (codecs.BOM_UTF8 + text.replace("\n", "\r\n").encode(), text.replace("\n", "\r").encode(), text.encode("latin-1")):
            security = self.load(data)
            self.assertEqual((security.mechanism, security.user, security.password), ("PLAIN", "bob", "sésame"))
        with self.assertRaisesRegex(BadSettings, "not UTF-16"):
            self.load(text.encode("utf-16"))


if __name__ == "__main__":
    unittest.main()
