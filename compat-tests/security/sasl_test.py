"""The SASL protocol over raw sockets. With BRAID_ON_KAFKA=1, the class Protocol runs against Apache Kafka instead."""

import os
import sys
import tempfile
import time
import unittest

from harness import fetched, kafka
from harness.admin_calls import describe_configs
from harness.broker import eventually
from harness.certificates import client_context, file_with
from harness.cluster import Cluster
from harness.identity_provider import JWKS_URL, OAUTH, OAUTH_MODULE
from harness.products import Kafka
from harness.secure_broker import AUTHORIZER, MECHANISMS, PASSWORD, PLAIN_MODULE, SASL, SCRAM_MODULE, SCRAM_USERS, SecureBroker
from harness.server_process import reserve_port
from harness.wire import api_versions, frame
from login_client import AUTHENTICATION_FAILED, ILLEGAL_STATE, METADATA, UNSUPPORTED_MECHANISM, LoginClient, authenticate_request, handshake_request

ON_KAFKA = bool(os.environ.get("BRAID_ON_KAFKA"))
PREFIX = "listener.name.sasl_plaintext."
EXPIRY = {PREFIX + "plain.connections.max.reauth.ms": 600_000}


def kafka_settings(sasl_port):
    modules = (SASL["sasl.jaas.config"], f"{SCRAM_MODULE};", f"{SCRAM_MODULE};", f"{OAUTH_MODULE};")
    return SASL | EXPIRY | {f"{PREFIX}{name.lower()}.sasl.jaas.config": module for name, module in zip(MECHANISMS, modules, strict=True)} | {
        **dict.fromkeys(("listeners+", "advertised.listeners+"), f"SASL_PLAINTEXT://127.0.0.1:{sasl_port}"),
        "listener.security.protocol.map+": "SASL_PLAINTEXT:SASL_PLAINTEXT",
        PREFIX + "oauthbearer.sasl.server.callback.handler.class": "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler"}


class Protocol(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if ON_KAFKA:
            cls.ports = dict(zip(("PLAINTEXT", "SASL_PLAINTEXT"), (reserve_port(), reserve_port()), strict=True))
            product = Kafka(arguments=[*kafka.QUICK_START, f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={OAUTH[JWKS_URL]}"])
            cls.enterClassContext(Cluster(1, kafka_settings(cls.ports["SASL_PLAINTEXT"]), product=product, first_port=cls.ports["PLAINTEXT"]))
        else:
            cls.ports = cls.enterClassContext(SecureBroker(EXPIRY)).ports

    def connect(self, logged_in_with=None, listener="SASL_PLAINTEXT"):
        client = self.enterContext(LoginClient(self.ports[listener]))
        if logged_in_with:
            self.assertEqual(client.log_in(logged_in_with).error, 0)
        return client

    def assert_rejected(self, client, response):
        self.assertEqual((response.error, client.until_closed()), (AUTHENTICATION_FAILED, b""))

    def test_each_mechanism_works_after_either_handshake_version(self):
        for mechanism in MECHANISMS:
            for version in (0, 1):
                client = self.connect()
                self.assertEqual(client.exchange(api_versions())[1], 0)
                self.assertEqual(client.log_in(mechanism, version=version, act_as="alice").error, 0, mechanism)
                self.assertTrue(client.is_served(), (mechanism, version))

    def test_wrong_credentials_and_impersonation_fail_after_a_delay(self):
        for mechanism in MECHANISMS:
            for attempt in ({"secret": "hush-wrong"}, {"act_as": "bob"}):
                with self.subTest(mechanism=mechanism, **attempt):
                    client, start = self.connect(), time.monotonic()
                    response = client.log_in(mechanism, **attempt)
                    self.assertGreater(time.monotonic() - start, 0.09)
                    self.assert_rejected(client, response)

    def test_malformed_messages_fail(self):
        for mechanism, message in (("PLAIN", ""), ("PLAIN", "\0alice\0"), ("PLAIN", f"\0alice\0{PASSWORD}\0"), ("SCRAM-SHA-256", "n,,n=a=b,r=x"),
                                   ("SCRAM-SHA-256", "p=tls-unique,,n=alice,r=x"), ("SCRAM-SHA-256", "n,,n=alice,r=x,tokenauth=true")):
            with self.subTest(message=message):
                client = self.connect()
                client.handshake(mechanism)
                self.assert_rejected(client, client.authenticate(message))

    def test_a_failure_after_handshake_version_0_has_no_response(self):
        client = self.connect()
        client.handshake("PLAIN", 0)
        client.send(frame(b"\0alice\0hush-wrong"))
        self.assertEqual(client.until_closed(), b"")

    def test_an_unknown_mechanism_gets_the_enabled_ones(self):
        client = self.connect()
        self.assertEqual(client.handshake("GSSAPI"), (UNSUPPORTED_MECHANISM, set(MECHANISMS)))
        self.assertEqual(client.until_closed(), b"")

    def test_other_requests_before_the_handshake_close_the_connection(self):
        for request in (METADATA, authenticate_request(f"\0alice\0{PASSWORD}"), frame(b"")):
            client = self.connect()
            client.send(request)
            self.assertEqual(client.until_closed(), b"")

    def test_a_second_handshake_is_an_illegal_state(self):
        client = self.connect()
        self.assertEqual([client.handshake("PLAIN")[0] for _ in range(2)], [0, ILLEGAL_STATE])
        self.assertEqual(client.until_closed(), b"")

    def test_sasl_requests_are_an_illegal_state_where_no_login_is_due(self):
        for client in (self.connect(listener="PLAINTEXT"), self.connect("SCRAM-SHA-256")):
            self.assertEqual(client.handshake("SCRAM-SHA-256"), (ILLEGAL_STATE, set()))
            self.assertEqual(client.authenticate("x").error, ILLEGAL_STATE)
            self.assertTrue(client.is_served())

    def test_the_session_lifetime_comes_from_the_mechanism_or_the_token(self):
        self.assertEqual(self.connect().log_in("PLAIN").lifetime_ms, 600_000)
        self.assertEqual(self.connect().log_in("SCRAM-SHA-512").lifetime_ms, 0)
        self.assertAlmostEqual(self.connect().log_in("OAUTHBEARER").lifetime_ms, 3_550_000, delta=50_000)

    def test_reauthentication_keeps_principal_and_mechanism(self):
        client = self.connect("PLAIN")
        self.assertEqual(client.log_in("PLAIN").error, 0)
        self.assertTrue(client.is_served())
        for attempt in (("PLAIN", "bob", "hush-bob"), ("PLAIN", "alice", "hush-wrong")):
            with self.subTest(attempt=attempt):
                client = self.connect("PLAIN")
                self.assert_rejected(client, client.log_in(*attempt))
        client = self.connect("PLAIN")
        self.assertEqual(client.handshake("SCRAM-SHA-256")[0], 0)
        client.send(authenticate_request("n,,n=alice,r=x"))
        self.assertEqual(client.until_closed(), b"")

    def test_a_scram_proof_cannot_be_replayed(self):
        client = self.connect()
        client.handshake("SCRAM-SHA-256")
        client.authenticate("n,,n=alice,r=client")
        self.assert_rejected(client, client.authenticate(self.connect("SCRAM-SHA-256").last_proof))


class Logins(unittest.TestCase):
    def connect(self, broker):
        return self.enterContext(LoginClient(broker.ports["SASL_SSL"], client_context()))

    def test_the_user_becomes_the_principal(self):
        users = {"sasl.scram.bootstrap.users": ",".join([*SCRAM_USERS, 'SCRAM-SHA-256=[name="a,=b", password="hush,]", iterations=8192]'])}
        logins = [((each,), True) for each in MECHANISMS]
        logins += [(("SCRAM-SHA-256", "a=2C=3Db", "hush,]"), True), (("PLAIN", "bob", "hush-bob"), False), (("OAUTHBEARER", "bob"), False)]
        with SecureBroker(AUTHORIZER | users | {"super.users": "User:alice;User:a,=b"}) as broker:
            for login, allowed in logins:
                client = self.connect(broker)
                self.assertEqual((client.log_in(*login).error, client.may_create_topics()), (0, allowed), login)
            self.assertEqual(broker.metric("successful_authentication_total", "SASL_SSL"), len(logins))

    def test_only_the_log_tells_an_unknown_user_from_a_wrong_password(self):
        with SecureBroker() as broker:
            for mechanism in ("PLAIN", "SCRAM-SHA-512"):
                known, unknown = self.connect(broker), self.connect(broker)
                self.assertEqual(known.log_in(mechanism, "alice", "hush-wrong"), unknown.log_in(mechanism, "nobody", "hush-wrong"))
                self.assertIn(f"SASL {mechanism} authentication failed: wrong password for user alice", broker.line_about(known))
                self.assertIn("unknown user nobody", broker.line_about(unknown))
            self.assertEqual(broker.metric("failed_authentication_total", "SASL_SSL"), 4)
            salts = []
            for user in ("nobody", "nobody", "somebody", "alice"):
                client = self.connect(broker)
                client.handshake("SCRAM-SHA-256")
                salts.append(client.authenticate(f"n,,n={user},r=x").token.partition(",")[2])
            self.assertEqual((len(set(salts)), len(set(map(len, salts)))), (3, 1))

    def test_scram_checks_nonce_and_channel_binding(self):
        with SecureBroker() as broker:
            for final, accepted in (("c=biws,r=client{nonce}", True), ("c=biws,r=x{nonce}", False), ("c=biws,r=client", False), ("c=eSws,r={nonce}", False)):
                client = self.connect(broker)
                client.handshake("SCRAM-SHA-256")
                self.assertEqual(client.scram("sha256", "alice", PASSWORD, final=final).error == 0, accepted, final)

    def test_pipelined_requests_run_only_after_a_successful_login(self):
        with SecureBroker() as broker:
            for password in (PASSWORD, "hush-wrong"):
                client = self.connect(broker)
                client.send(handshake_request("PLAIN") + authenticate_request(f"\0alice\0{password}") + METADATA)
                self.assertEqual([client.answer()[1], client.answer()[1] == 0], [0, password == PASSWORD])
                self.assertEqual(bool(client.socket.recv(1)), password == PASSWORD)
            client = self.connect(broker)
            client.handshake("PLAIN")
            self.assertFalse(client.is_served())
            self.assertIn("unexpected Metadata request before the login", broker.line_about(client))

    def test_an_expired_session_is_closed_at_its_next_request(self):
        with SecureBroker({"connections.max.reauth.ms": 100}) as broker:
            client = self.connect(broker)
            client.log_in("PLAIN")
            eventually(lambda: not client.is_served(), "the session to expire")
            self.assertIn("the SASL session of User:alice expired", broker.line_about(client))
            self.assertEqual(broker.metric("expired_connections_killed_count", "SASL_SSL"), 1)

    def test_bootstrap_users_are_stored_once(self):
        with tempfile.TemporaryDirectory(prefix="braid-") as data:
            for users in (SCRAM_USERS[0], "SCRAM-SHA-256=[name=alice,password=hush-other]", None):
                with SecureBroker({"log.dirs": data, "sasl.scram.bootstrap.users": users}) as broker:
                    self.assertEqual(self.connect(broker).log_in("SCRAM-SHA-256").error, 0)

    def test_a_jaas_file_is_found_through_kafka_opts(self):
        path = file_with(f'KafkaServer {{ {PLAIN_MODULE} user_a="hush"; }};\nsasl_ssl.KafkaServer {{ {SCRAM_MODULE}; {PLAIN_MODULE} user_b="hush"; }};')
        with SecureBroker({"sasl.jaas.config": None}, environment={"KAFKA_OPTS": f"-Djava.security.auth.login.config={path} -Dx=y"}) as broker:
            self.assertEqual([self.connect(broker).log_in("PLAIN", user, "hush").error for user in "ab"], [AUTHENTICATION_FAILED, 0])
            with LoginClient(broker.ports["SASL_PLAINTEXT"]) as client:
                self.assertEqual(client.log_in("PLAIN", "a", "hush").error, 0)

    def test_no_secret_is_described_exported_or_logged_at_debug_level(self):
        secrets = {"listener.name.sasl_ssl.plain.sasl.jaas.config": SASL["sasl.jaas.config"], "ssl.key.password": "hush"}
        with SecureBroker(secrets, arguments=("--log-level", "debug")) as broker:
            for mechanism in MECHANISMS:
                client = self.connect(broker)
                client.log_in(mechanism)
            described = client.round_trip(describe_configs(4, ["1"]))
            self.assertIn(b"sasl.scram.bootstrap.users", described)
            self.assertNotIn(b"hush", described + broker.metrics().encode())


if __name__ == "__main__":
    if ON_KAFKA:
        try:
            kafka.jars()
        except fetched.NotRun as why:
            print(f"not run: {why}")
            sys.exit(77)
    unittest.main(defaultTest="Protocol" if ON_KAFKA else None)
