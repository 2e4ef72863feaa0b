"""Kerberos logins to a broker and its explorer. With BRAID_ON_KAFKA=1, the class Logins runs against Apache Kafka instead."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import struct
import subprocess
import sys
import time
import unittest

from gssapi_client import NO_LAYER, GssapiClient, Initiator, token_request
from harness import fetched, kafka
from harness.broker import PATIENCE_SECONDS, Broker, eventually, run
from harness.certificates import AUTHORITY, file_with, properties_file
from harness.cluster import Cluster
from harness.kdc import BROKER, KRB5_MODULE, REALM, Kdc, keytab_login
from harness.products import Kafka
from harness.records_on_the_wire import create_topic
from harness.secure_broker import AUTHORIZER, PASSWORD, PLAIN_MODULE, SCRAM_MODULE, SecureBroker
from harness.server_process import reserve_port
from harness.wire import frame
from login_client import AUTHENTICATION_FAILED, METADATA

ON_KAFKA, FULL = bool(os.environ.get("BRAID_ON_KAFKA")), bool(os.environ.get("BRAID_FULL"))
PROBES = pathlib.Path(__file__).resolve().parent / "probes"
JAAS = "listener.name.sasl_plaintext.gssapi.sasl.jaas.config"
RULES = "sasl.kerberos.principal.to.local.rules"
HOUR = 3600
KDC = Kdc()


def setUpModule():
    global KEYTAB, USERS, ALICE, BOB  # noqa: PLW0603
    unittest.enterModuleContext(KDC)
    KEYTAB = KDC.keytab(BROKER, "HTTP/localhost", "other/localhost")
    USERS = KDC.keytab("alice", "bob", "ALICE/admin", "carol/nowhere")
    ALICE, BOB = KDC.kinit(USERS, "alice"), KDC.kinit(USERS, "bob")


def settings(keytab=None):
    """Only alice may do anything."""
    return AUTHORIZER | {"super.users": "User:alice;User:ANONYMOUS", "sasl.enabled.mechanisms": "GSSAPI", "sasl.kerberos.service.name": "kafka",
                         JAAS: keytab_login(keytab or KEYTAB, BROKER), "connection.failed.authentication.delay.ms": 0,
                         RULES: "RULE:[2:$1.$2](.*[.]admin)s/[.].*///L,RULE:[2:$1@$0](carol.*),DEFAULT"}


def kerberos_broker(more=None, keytab=None, **options):
    listeners = {"listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://localhost:0", "sasl.jaas.config": None, "sasl.scram.bootstrap.users": None}
    return SecureBroker(listeners | settings(keytab) | (more or {}), **options)


def tickets_of_an_hour_ago():
    """Two caches. The client of the first has a clock that is an hour slow. That of the second does not know that its tickets have expired."""
    KDC.restart(-HOUR)
    try:
        slow = KDC.kinit(USERS, "alice")
        KDC.tool("kadmin.local", "modprinc", "-maxlife", "600s", "alice")
        expired = KDC.kinit(USERS, "alice")
        for cache in (slow, expired):
            KDC.tool("kvno", "-c", cache, BROKER)
    finally:
        KDC.tool("kadmin.local", "modprinc", "-maxlife", "10h", "alice")
        KDC.restart()
    data, now = bytearray(expired.read_bytes()), int(time.time())
    data[8:16] = bytes(8)  # the offset to the KDC's clock
    for at in range(len(data) - 12):
        authenticated, _, end = struct.unpack_from(">III", data, at)
        if abs(now - HOUR - authenticated) < 600 and end - authenticated == 600:
            struct.pack_into(">I", data, at + 8, now + HOUR)
    expired.write_bytes(data)
    return slow, expired


def java_probe():
    return kafka.java(f"-Djava.security.krb5.conf={KDC.profile}", PROBES / "Probe.java")


def probe(ports, topic, command, protocol="SASL_PLAINTEXT", seconds=0):
    """The output of a client that produces and consumes as alice."""
    create_topic(ports["PLAINTEXT"], topic, 1)
    case = {"topic": topic, "address": f"localhost:{ports[protocol]}", "protocol": protocol, "mechanism": "GSSAPI", "user": "alice",
            "secret": str(USERS), "authority": str(AUTHORITY.certificate_file), "store": "", "seconds": seconds}
    done = subprocess.run(command, input=json.dumps([case]), capture_output=True, text=True, timeout=300, check=False,
                          env=os.environ | {"KRB5CCNAME": str(KDC.directory / f"{topic}.cache")})
    return done.stdout + done.stderr[-2000:]


class Logins(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        more = {"connections.max.reauth.ms": 600_000}
        if ON_KAFKA:
            cls.ports = {"PLAINTEXT": reserve_port(), "SASL_PLAINTEXT": reserve_port()}
            more |= dict.fromkeys(("listeners+", "advertised.listeners+"), f"SASL_PLAINTEXT://localhost:{cls.ports['SASL_PLAINTEXT']}")
            more |= {"listener.security.protocol.map+": "SASL_PLAINTEXT:SASL_PLAINTEXT", "offsets.topic.replication.factor": 1}
            product = Kafka(arguments=[*kafka.QUICK_START, f"-Djava.security.krb5.conf={KDC.profile}"])
            cls.enterClassContext(Cluster(1, settings() | more, product=product, first_port=cls.ports["PLAINTEXT"]))
        else:
            cls.broker = cls.enterClassContext(kerberos_broker(more))
            cls.ports = cls.broker.ports

    def connect(self):
        return self.enterContext(GssapiClient(self.ports["SASL_PLAINTEXT"]))

    def assert_closed(self, client, cause):
        self.assertEqual(client.until_closed(), b"")
        if not ON_KAFKA:
            self.assertRegex(self.broker.line_about(client), f"SASL GSSAPI (re-)?authentication failed: .*{cause}")

    def test_the_ticket_and_the_rules_decide_the_user_whatever_the_authorization_id_is(self):
        for cache, claimed, is_alice in ((ALICE, b"", True), (ALICE, b"kafkaclient", True), (KDC.kinit(USERS, "ALICE/admin"), b"", True), (BOB, b"", False),
                                         (BOB, b"alice", False), (BOB, f"alice@{REALM}".encode(), False)):
            for mutual in (True, False):
                with self.subTest(claimed=claimed, is_alice=is_alice, mutual=mutual):
                    client = self.connect()
                    self.assertEqual(client.log_in_with(Initiator(cache, mutual=mutual), NO_LAYER + claimed), 0)
                    self.assertEqual(client.may_create_topics(), is_alice)

    def test_without_request_headers_a_request_may_follow_the_last_token_at_once(self):
        client, initiator = self.connect(), Initiator(ALICE)
        client.reach_last_message(initiator, version=0)
        self.assertEqual(client.round_trip(frame(initiator.wrap(NO_LAYER)) + METADATA)[:4], METADATA[8:12])
        self.assertTrue(client.may_create_topics())

    def test_a_session_is_renewed_only_by_the_same_user(self):
        client = self.connect()
        for _ in range(2):
            self.assertEqual((client.log_in_with(Initiator(ALICE)), client.lifetime_ms), (0, 600_000))
            self.assertTrue(client.may_create_topics())
        if ON_KAFKA:
            time.sleep(1.1)  # Kafka allows one re-authentication a second
        self.assertEqual(client.log_in_with(Initiator(BOB)), AUTHENTICATION_FAILED)
        self.assert_closed(client, "User:alice cannot become User:bob")

    def test_a_bad_ticket_is_refused_and_its_cause_is_logged(self):
        slow, expired = tickets_of_an_hour_ago()
        used = Initiator(ALICE)
        self.assertEqual(self.connect().log_in_with(used), 0)
        wrong = {"other/localhost": Initiator(ALICE, f"other/localhost@{REALM}").token, "Clock skew too great": Initiator(slow).token,
                 "Ticket expired": Initiator(expired).token, "Request is a replay": used.token,
                 "the ticket was rejected": b"\x60\x03abc", "no ticket": b"", "too large": bytes(200_000)}
        for cause, token in wrong.items():
            with self.subTest(cause):
                client = self.connect()
                client.handshake("GSSAPI")
                self.assertEqual(client.send_token(token), (AUTHENTICATION_FAILED, b"Authentication failed during authentication due to invalid "
                                                                                   b"credentials with SASL mechanism GSSAPI"))
                self.assert_closed(client, cause)

    def test_a_principal_without_a_user_name_is_not_served(self):
        client = self.connect()
        with contextlib.suppress(AssertionError):  # Kafka notices it after the last message, and Braid after the first
            client.log_in_with(Initiator(KDC.kinit(USERS, "carol/nowhere")))
        self.assertFalse(client.is_served())
        self.assert_closed(client, f"no user name for carol/nowhere@{REALM}")

    def test_the_last_message_must_be_signed_and_choose_no_security_layer(self):
        for cause, last in (("security layer", lambda own: own.wrap(b"\4\0\1\0")), ("message is invalid", lambda own: own.wrap(NO_LAYER)[:-1] + b"...")):
            with self.subTest(cause):
                client, initiator = self.connect(), Initiator(ALICE)
                client.reach_last_message(initiator)
                self.assertEqual(client.send_token(last(initiator))[0], AUTHENTICATION_FAILED)
                self.assert_closed(client, cause)

    @unittest.skipIf(ON_KAFKA, "Kafka responds with an error before it closes the connection")
    def test_no_request_is_served_before_the_last_message(self):
        client = self.connect()
        client.reach_last_message(Initiator(ALICE))
        self.assertFalse(client.is_served())

    def test_librdkafka_logs_in(self):
        # Debian's client, because the wheel on PyPI has no GSSAPI.
        self.assertIn("result: librdkafka\n", probe(self.ports, "librdkafka", ["/usr/bin/python3", PROBES / "librdkafka.py"]))

    @unittest.skipUnless(FULL, "it starts a JVM")
    def test_the_java_client_logs_in(self):
        self.assertIn("result: java\n", probe(self.ports, "java", java_probe()))

    def test_the_command_line_logs_in_with_the_files_of_both_clients(self):
        create_topic(self.ports["PLAINTEXT"], "listed", 1)
        eventually(lambda: "listed" in run("topic", "list", "-b", f"127.0.0.1:{self.ports['PLAINTEXT']}").stdout, "the topic")
        sasl, cached = {"security.protocol": "SASL_PLAINTEXT"}, {"KRB5CCNAME": str(ALICE)}
        jaas_file = file_with(f"KafkaClient {{ {keytab_login(USERS, 'alice')} }};")
        for name, given, variables in (
                ("keytab", {"sasl.mechanism": "GSSAPI", "sasl.kerberos.service.name": "kafka", "sasl.jaas.config": keytab_login(USERS, f"alice@{REALM}")}, {}),
                ("URL", {"sasl.jaas.config": keytab_login(USERS.as_uri(), "alice").replace(";", " serviceName=kafka;")}, {}),
                ("named cache", {"sasl.jaas.config": f'{KRB5_MODULE} useTicketCache=true renewTGT=true ticketCache="{ALICE}";'}, {}),
                ("default cache", {"sasl.jaas.config": f"{KRB5_MODULE} useTicketCache=true;"}, cached),
                ("another's cache", {"sasl.jaas.config": keytab_login(USERS, "alice").replace(";", " useTicketCache=true;")}, {"KRB5CCNAME": str(BOB)}),
                ("JAAS file", {}, {"KAFKA_OPTS": f"-Djava.security.auth.login.config={jaas_file}"}),
                ("librdkafka's keytab", {"sasl.mechanisms": "GSSAPI", "sasl.kerberos.keytab": USERS, "sasl.kerberos.principal": "alice"}, {}),
                ("librdkafka's defaults", {}, cached)):
            with self.subTest(name):
                done = run("topic", "list", "-b", f"localhost:{self.ports['SASL_PLAINTEXT']}", "--command-config", properties_file(sasl | given),
                           environment=variables)
                self.assertEqual((done.returncode, done.stderr), (0, ""))
                self.assertIn("listed", done.stdout)


@unittest.skipIf(ON_KAFKA, "only Braid has these")
class Keytabs(unittest.TestCase):
    def test_unusable_settings_fail_startup(self):
        missing = KDC.directory / "missing"
        for given, cause in (({JAAS: keytab_login(missing, BROKER)}, f"cannot use the keytab FILE:{missing}: .*not found"),
                             ({JAAS: keytab_login(KDC.profile, BROKER)}, "cannot use the keytab .*format"),
                             ({JAAS: keytab_login(KEYTAB, "kafka/elsewhere")}, "cannot use the keytab .*kafka/elsewhere"),
                             ({JAAS: f"{KRB5_MODULE} useTicketCache=true;"}, "useKeyTab=true"),
                             ({JAAS: keytab_login(KEYTAB, BROKER).replace(";", " serviceName=other;")}, "differs from the JAAS option serviceName=other"),
                             ({RULES: "RULE:[1:$2]"}, r"the rule RULE:\[1:\$2\] is invalid"),
                             ({"http.kerberos.keytab": USERS}, "http.kerberos.keytab.*HTTP/")):
            with self.subTest(cause):
                done = run("serve", properties_file(settings() | {"listeners": "SASL_PLAINTEXT://localhost:0"} | given), "--check-config")
                self.assertEqual(done.returncode, 2, done.stderr)
                self.assertRegex(done.stderr, cause)

    def test_kafka_opts_names_the_jaas_file_and_krb5_conf(self):
        jaas_file = file_with(f"KafkaServer {{ {keytab_login(KEYTAB, 'kafka/localhost')} }};\nClient {{ a.ZooKeeperModule required; }};")
        options = f"-Djava.security.auth.login.config={jaas_file} -Djava.security.krb5.conf={KDC.profile}"
        with contextlib.ExitStack() as stack:
            stack.callback(os.environ.__setitem__, "KRB5_CONFIG", os.environ.pop("KRB5_CONFIG"))
            broker = self.enterContext(kerberos_broker({JAAS: None}, environment={"KAFKA_OPTS": options}))
        with GssapiClient(broker.ports["SASL_PLAINTEXT"]) as client:
            self.assertEqual(client.log_in_with(Initiator(ALICE)), 0)
            self.assertTrue(client.may_create_topics())
        self.assertIn("libgssapi_krb5", pathlib.Path(f"/proc/{broker.process.pid}/maps").read_text())
        with Broker() as plain:
            self.assertNotIn("krb5", pathlib.Path(f"/proc/{plain.process.pid}/maps").read_text())

    def test_tickets_for_an_old_key_work_as_long_as_the_keytab_keeps_it(self):
        service = f"renewed/localhost@{REALM}"
        keytab = KDC.keytab(service)
        with kerberos_broker({JAAS: keytab_login(keytab, service)}) as broker:
            def log_in(initiator):
                with GssapiClient(broker.ports["SASL_PLAINTEXT"]) as client:
                    return client.log_in_with(initiator) == 0

            self.assertTrue(log_in(Initiator(ALICE, service)))
            newer = KDC.keytab(service).read_bytes()
            keytab.write_bytes(keytab.read_bytes() + newer[2:])  # entries follow a header of two bytes
            self.assertEqual([log_in(Initiator(user, service)) for user in (ALICE, BOB)], [True, True])
            keytab.write_bytes(newer)
            self.assertTrue(log_in(Initiator(BOB, service)))
            self.assertRaisesRegex(AssertionError, "invalid credentials", log_in, Initiator(ALICE, service))

    def test_the_keytab_is_read_at_each_login_and_not_on_the_event_loop(self):
        service = f"rotated/localhost@{REALM}"
        keytab = KDC.keytab(service)
        with kerberos_broker({JAAS: keytab_login(keytab, service), "loop.threads": 1}) as broker:
            broker.logged("does not belong to sasl.kerberos.service.name")
            newer = KDC.keytab(service)
            keytab.unlink()
            with GssapiClient(broker.ports["SASL_PLAINTEXT"]) as client:
                client.handshake("GSSAPI")
                client.send(token_request(Initiator(ALICE, service).token))
                self.assertEqual(client.until_closed(), b"")
                self.assertRegex(broker.line_about(client), "cannot use the keytab .*not found")

            def open_once_read():
                with contextlib.suppress(OSError):
                    return os.open(keytab, os.O_WRONLY | os.O_NONBLOCK)

            os.mkfifo(keytab)  # reading it hangs
            with GssapiClient(broker.ports["SASL_PLAINTEXT"]) as waiting, GssapiClient(broker.ports["PLAINTEXT"]) as other:
                waiting.handshake("GSSAPI")
                waiting.send(token_request(Initiator(ALICE, service).token))
                writer = eventually(open_once_read, "the broker to read the keytab")
                self.assertTrue(other.is_served())
            newer.replace(keytab)
            os.close(writer)
            with GssapiClient(broker.ports["SASL_PLAINTEXT"]) as client:
                self.assertEqual(client.log_in_with(Initiator(ALICE, service)), 0)


@unittest.skipIf(ON_KAFKA, "the commands are Braid's")
class Sessions(unittest.TestCase):
    def test_a_kerberos_user_hands_a_delegation_token_to_a_worker_without_a_ticket(self):
        jaas_file = file_with(f"KafkaServer {{ {keytab_login(KEYTAB, BROKER)} {SCRAM_MODULE}; }};")
        tokens = {JAAS: None, "sasl.enabled.mechanisms": "GSSAPI,SCRAM-SHA-512", "delegation.token.secret.key": "hush-key"}
        with kerberos_broker(tokens, environment={"KAFKA_OPTS": f"-Djava.security.auth.login.config={jaas_file}"}) as broker:
            def command(login, *arguments):
                return run(*arguments, "-b", f"localhost:{broker.ports['SASL_PLAINTEXT']}", "--format", "json", "--command-config",
                           properties_file({"security.protocol": "SASL_PLAINTEXT"} | login))

            for principal, owner, may_create_topics in (("ALICE/admin", "User:alice", True), ("bob", "User:bob", False)):
                driver = {"sasl.jaas.config": keytab_login(USERS, principal)}
                token = json.loads(command(driver, "token", "create").stdout)
                self.assertEqual(token["owner"], owner)
                worker = {"sasl.mechanism": "SCRAM-SHA-512",
                          "sasl.jaas.config": f'{SCRAM_MODULE} username="{token["token_id"]}" password="{token["hmac"]}" tokenauth=true;'}
                self.assertEqual(command(worker, "topic", "list").returncode, 0)
                self.assertEqual(command(worker, "topic", "create", owner[5:]).returncode == 0, may_create_topics)
                self.assertNotEqual(command(worker, "token", "create").returncode, 0)
                self.assertEqual(command(driver, "token", "expire", token["token_id"]).returncode, 0)
                self.assertIn("cannot log in", command(worker, "topic", "list").stderr)

    @unittest.skipUnless(FULL, "it starts a JVM")
    def test_the_java_client_renews_its_session_over_tls(self):
        listeners = {"listeners": "PLAINTEXT://127.0.0.1:0,SASL_SSL://localhost:0", JAAS: None, "sasl.jaas.config": keytab_login(KEYTAB, BROKER)}
        with kerberos_broker(listeners | {"connections.max.reauth.ms": 2000}) as broker:
            self.assertIn("result: java\n", probe(broker.ports, "java", java_probe(), "SASL_SSL", seconds=6))
            self.assertGreaterEqual(broker.metric("successful_reauthentication_total", "SASL_SSL"), 2)


@unittest.skipIf(ON_KAFKA, "only Braid has one")
class Explorer(unittest.TestCase):
    def get(self, broker, path, authorization=None):
        """The status and the WWW-Authenticate headers."""
        with contextlib.closing(http.client.HTTPConnection(re.search(r"monitoring at http://(\S+)", broker.log())[1], timeout=PATIENCE_SECONDS)) as connection:
            connection.request("GET", path, headers={"Authorization": authorization} if authorization else {})
            response = connection.getresponse()
            return response.status, response.headers.get_all("WWW-Authenticate")

    @staticmethod
    def negotiate(token):
        return "Negotiate " + base64.b64encode(token).decode()

    def test_a_site_with_only_kerberos_logs_in_with_negotiate(self):
        service = f"HTTP/localhost@{REALM}"
        with kerberos_broker({"http.metrics.login.enable": "true"}) as broker:
            port = re.search(r"monitoring at \S+:(\d+)", broker.log())[1]
            for cache, path, status in ((ALICE, "/", "200"), (ALICE, "/api/v1/commitlog/files", "200"), (ALICE, "/metrics", "200"), (BOB, "/metrics", "403")):
                done = subprocess.run(["curl", "--silent", "--noproxy", "*", "--negotiate", "--user", ":", "--output", os.devnull,
                                       "--write-out", "%{http_code}", f"http://localhost:{port}{path}"], env=os.environ | {"KRB5CCNAME": str(cache)},
                                      capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
                self.assertEqual(done.stdout, status, broker.log())
            self.assertEqual(self.get(broker, "/"), (401, ["Negotiate"]))
            initiator = Initiator(ALICE, service)
            status, (proof,) = self.get(broker, "/", self.negotiate(initiator.token))
            self.assertEqual((status, initiator.step(base64.b64decode(proof.split()[1]))), (200, b""))
            for cause, token in {"Request is a replay": initiator.token, "kafka/localhost": Initiator(ALICE).token, "NTLM": b"NTLMSSP\0\1",
                                 "the ticket was rejected: ": b"\x60" + bytes(47_999)}.items():
                self.assertEqual(self.get(broker, "/", self.negotiate(token)), (401, ["Negotiate"]))
                eventually(lambda text=cause: re.search(f"explorer login failed: .*{text}", broker.log()), cause)

    def test_passwords_remain_possible_and_the_keys_may_have_their_own_keytab(self):
        own = shutil.copy(KEYTAB, KDC.directory / "http.keytab")
        lacks_http = {JAAS: keytab_login(USERS, "carol/nowhere")}
        with kerberos_broker(lacks_http) as broker:
            self.assertEqual(self.get(broker, "/")[0], 404)
            broker.logged("http.kerberos.keytab")
        plain = {"sasl.enabled.mechanisms": "GSSAPI,PLAIN", "sasl.jaas.config": f'{PLAIN_MODULE} user_alice="{PASSWORD}";', "http.kerberos.keytab": own}
        with kerberos_broker(lacks_http | plain) as broker:
            basic = 'Basic realm="Braid", charset="UTF-8"'
            self.assertEqual(self.get(broker, "/"), (401, ["Negotiate", basic]))
            self.assertEqual(self.get(broker, "/", self.negotiate(b"NTLMSSP\0\1")), (401, [basic]))
            self.assertEqual(self.get(broker, "/", self.negotiate(Initiator(ALICE, f"HTTP/localhost@{REALM}").token))[0], 200)
            self.assertEqual(self.get(broker, "/", "Basic " + base64.b64encode(f"alice:{PASSWORD}".encode()).decode())[0], 200)


if __name__ == "__main__":
    try:
        if ON_KAFKA or FULL:
            kafka.jars()
    except fetched.NotRun as why:
        print(f"not run: {why}")
        sys.exit(77)
    unittest.main()
