"""Users, ACLs, quotas, configuration, deletions and transactions, against the server that BRAID_SERVER names: one broker (default), a `cluster`,
or Apache `kafka`. The plaintext listener's anonymous user is a super user."""

import contextlib
import json
import os
import pathlib
import pty
import select
import signal
import subprocess
import tempfile
import termios
import unittest

import confluent_kafka

from cli_case import FAST_GROUPS, CliCase
from harness import share_calls
from harness.broker import PATIENCE_SECONDS, PROGRAM, Broker, eventually
from harness.cluster import Cluster
from harness.products import Kafka
from harness.server_process import clean_environment, reserve_port
from harness.transaction_calls import Producer, Refused, Session

SERVER = os.environ.get("BRAID_SERVER", "broker")
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule required"
SETTINGS = FAST_GROUPS | {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS;User:root",
                          "transaction.partition.verification.enable": "false", "share.coordinator.state.topic.num.partitions": 1}
SASL_PORT = reserve_port()
SASL_LISTENER = f"SASL_PLAINTEXT://127.0.0.1:{SASL_PORT}"
SASL = {"sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512"}
LIBRDKAFKA_LOGS_IN = SERVER != "kafka"  # Kafka 4 rejects the SCRAM nonce of librdkafka before 2.6.1
needs_sasl = unittest.skipIf(SERVER == "cluster", "the cluster has no SASL listener")


@contextlib.contextmanager
def server():
    if SERVER == "cluster":
        with Cluster(3, SETTINGS | {"default.replication.factor": 3}) as cluster:
            yield cluster.brokers[2].port
    elif SERVER == "kafka":
        single = {f"{topic}.replication.factor": 1 for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")}
        single |= {"transaction.state.log.min.isr": 1, "share.coordinator.state.topic.min.isr": 1, "log.retention.ms": -1}
        listener = {"listeners+": SASL_LISTENER, "advertised.listeners+": SASL_LISTENER, "listener.security.protocol.map+": "SASL_PLAINTEXT:SASL_PLAINTEXT",
                    **{f"listener.name.sasl_plaintext.scram-sha-{bits}.sasl.jaas.config": f"{SCRAM_MODULE};" for bits in (256, 512)}}
        with Cluster(1, SETTINGS | SASL | single | listener, product=Kafka()) as cluster:
            yield cluster.brokers[1].port
    else:
        with Broker(SETTINGS | SASL | {"listeners": f"PLAINTEXT://127.0.0.1:0,{SASL_LISTENER}"}) as broker:
            yield broker.port


def setUpModule():
    Case.port = unittest.enterModuleContext(server())
    Case.bootstrap = f"127.0.0.1:{Case.port}"


def columns(rows, *names):
    return [tuple(row[name] for name in names) for row in rows]


class Case(CliCase):
    port = 0

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.session = self.enterContext(contextlib.closing(Session(self.port)))

    def outcome(self, command, code, *more):
        done = self.attempt(command, *more, "--format", "json")
        self.assertEqual(done.returncode, code, done.stderr)
        return json.loads(done.stdout)

    def changes(self, command, *names, code=0):
        return columns(self.outcome(command, code)["changes"], *names)

    def new_user(self, name):
        self.braid(f"user create {name} --password-file -", stdin=b"secret\n")

    @contextlib.contextmanager
    def logged_in(self, user, password="secret", bits=512):
        """Yields the option with which commands log in."""
        path = self.folder / f"{user}.properties"
        path.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-{bits}\n"
                        f'sasl.jaas.config={SCRAM_MODULE} username="{user}" password="{password}";\n')
        self.bootstrap = f"127.0.0.1:{SASL_PORT}"
        try:
            yield f"--command-config {path}"
        finally:
            del self.bootstrap

    def can_log_in(self, user, password, bits=512):
        with self.logged_in(user, password, bits) as login:
            return self.attempt(f"topic list {login}").returncode == 0

    def client_settings(self, user, password="secret"):
        return {"bootstrap.servers": f"127.0.0.1:{SASL_PORT}", "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256",
                "sasl.username": user, "sasl.password": password}


class Users(Case):
    def test_create_list_and_delete(self):
        self.new_user("ann")
        self.assertEqual(columns(self.json("user list ann"), "mechanism", "iterations"), [("SCRAM-SHA-256", 4096), ("SCRAM-SHA-512", 4096)])
        self.assertIn("already exists", self.outcome("user create ann", 1)["error"])
        self.assertEqual(self.changes("user create ann --if-not-exists", "status"), [("unchanged",)] * 2)
        self.assertEqual(self.changes("user delete ann --dry-run", "status"), [("planned",)] * 2)
        self.assertEqual(self.changes("user delete ann --mechanism scram-sha-256", "status"), [("done",)])
        self.assertIn("only for SCRAM-SHA-512", self.json("user create ann --if-not-exists")["warnings"][0])
        added = self.json("user create ann --if-not-exists --mechanism SCRAM-SHA-256 --mechanism SCRAM-SHA-512 --password-file -", stdin=b"new")
        self.assertEqual(columns(added["changes"], "mechanism", "status"), [("SCRAM-SHA-256", "done")])
        self.braid("user delete ann --mechanism SCRAM-SHA-256")
        self.assertEqual(self.changes("user delete ann nobody", "user", "status", code=1), [("ann", "done"), ("nobody", "failed")])
        self.assertEqual(self.changes("user delete ann --if-exists", "status"), [("unchanged",)])
        self.assert_fails("user list ann", "no user ann")

    @needs_sasl
    def test_a_new_password_replaces_that_of_every_mechanism(self):
        self.new_user("bob")
        self.braid("user set bob --password-file - --iterations 5000", stdin=b"newer")
        self.assertEqual([self.can_log_in("bob", password, bits) for password in ("secret", "newer") for bits in (256, 512)], [False, False, True, True])
        changed = self.json("user set bob --password-file - --mechanism SCRAM-SHA-512", stdin=b"third")
        self.assertEqual(columns(changed["changes"], "iterations"), [(5000,)])
        self.assertEqual(changed["warnings"], ["bob keeps its present password for SCRAM-SHA-256"])

    @needs_sasl
    def test_a_password_file_from_windows_works_with_another_client(self):
        (self.folder / "password").write_bytes("\ufeffpä ss,=\r\n".encode())
        self.braid(f"user create carl --password-file {self.folder}/password")
        self.assertTrue(self.can_log_in("carl", "p\\u00e4 ss,="))
        if LIBRDKAFKA_LOGS_IN:
            self.assertTrue(confluent_kafka.Producer(self.client_settings("carl", "pä ss,=")).list_topics(timeout=PATIENCE_SECONDS).brokers)

    def test_unusable_passwords_create_nothing_and_are_not_shown(self):
        for options, content, message in (("--password-file -", "hush".encode("utf-16"), "UTF-16"), ("", b"hush\n", "no terminal"),
                                          ("--password hush", b"", "can see arguments"), ("--password-file /no/such/file", b"", "cannot open"),
                                          (f"--password-file {self.folder}", b"", "is a directory"), ("--password-file /dev/zero", b"", "larger than")):
            done = self.attempt(f"user create dora {options}", stdin=content)
            self.assertIn(message, done.stderr.decode())
            self.assertNotIn(b"hush", done.stdout + done.stderr)
        self.assert_fails("user list dora", "no user dora")

    def typed(self, *lines):
        """Answers the prompts of `user set`, and returns its exit code and what the terminal showed. None is Ctrl-C."""
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        shown = b""
        with subprocess.Popen(self.words("user set emil"), stdin=terminal, stdout=terminal, stderr=terminal, env=clean_environment()) as process:
            try:
                for line, prompt in zip(lines, (b"New password for emil: ", b"Repeat the password: "), strict=False):
                    while prompt not in shown:
                        self.assertTrue(select.select([keyboard], [], [], PATIENCE_SECONDS)[0], shown)
                        shown += os.read(keyboard, 4096)
                    process.send_signal(signal.SIGINT) if line is None else os.write(keyboard, line)
                code = process.wait(PATIENCE_SECONDS)
            finally:
                process.kill()
        self.assertTrue(termios.tcgetattr(terminal)[3] & termios.ECHO)
        return code, shown

    @needs_sasl
    def test_the_prompt_asks_twice_without_an_echo(self):
        self.assertEqual(self.typed(b"hush\n", b"hash\n")[0], 1)
        self.assertEqual(self.typed(None)[0], 130)
        self.assert_fails("user list emil", "no user")
        code, shown = self.typed(b"hush\n", b"hush\n")
        self.assertEqual((code, b"hush" in shown), (0, False))
        self.assertTrue(self.can_log_in("emil", "hush"))

    @needs_sasl
    def test_deleting_ones_own_user_needs_execute(self):
        self.new_user("root")
        with self.logged_in("root") as login:
            self.assert_fails(f"user delete root {login}", "(?s)you are logged in as root.*add --execute")
            self.assertEqual(self.changes(f"user delete root --execute {login}", "status"), [("done",)] * 2)
        self.assertFalse(self.can_log_in("root", "secret"))


class Acls(Case):
    @needs_sasl
    def test_the_shortcuts_are_enough_for_a_transactional_pipeline(self):
        self.new_user("shop")
        self.braid("topic create shop.orders")
        with self.logged_in("shop") as login:
            self.assert_fails(f"topic produce shop.orders {login}", "TOPIC_AUTHORIZATION_FAILED", stdin=b"x\n")
            self.assert_fails(f"acl create --user shop --cluster --operation All {login}", "CLUSTER_AUTHORIZATION_FAILED")
        self.braid("acl create --user shop --producer --consumer --topic-prefix shop. --group shop --transactional-id-prefix shop-")
        with self.logged_in("shop") as login:
            if LIBRDKAFKA_LOGS_IN:
                producer = confluent_kafka.Producer(self.client_settings("shop") | {"transactional.id": "shop-1"})
                producer.init_transactions(PATIENCE_SECONDS)
                producer.begin_transaction()
                producer.produce("shop.orders", "book")
                producer.commit_transaction(PATIENCE_SECONDS)
            else:
                self.braid(f"topic produce shop.orders {login}", stdin=b"book\n")
            eventually(lambda: self.braid(f"topic consume shop.orders --group shop {login}") == "book\n", "the committed record")
        self.assertEqual(self.json("user delete shop")["warnings"], ["7 ACL(s) of User:shop remain; `braid acl delete` removes them"])

    def test_filters_select_and_deleting_needs_execute(self):
        self.braid("acl create --user f1 --user f2 --operation read,DESCRIBE_CONFIGS --topic f.a --topic-prefix f. --host 10.0.0.1")
        self.assertEqual(self.changes("acl create --user f1 --operation Read --topic f.a --host 10.0.0.1 --host 10.0.0.2", "status"),
                         [("unchanged",), ("done",)])
        self.braid("acl create --user f1 --deny --operation Write --topic *")
        self.assertEqual([len(self.json(f"acl list {options}")) for options in
                          ("--user f1", "--user f1 --topic f.a", "--user f1 --topic f.a --covering", "--user f1 --deny", "--host 10.0.0.2")], [6, 3, 6, 1, 1])
        self.assertEqual(self.changes("acl delete --user f1 --allow", "status"), [("planned",)] * 5)
        self.assertEqual(self.changes("acl delete --user f1 --allow --execute", "status"), [("done",)] * 5)
        self.assertEqual(self.json("acl list --user f1"), [{"principal": "User:f1", "host": "*", "permission": "Deny", "operation": "Write",
                                                           "resource_type": "Topic", "pattern": "literal", "name": "*"}])
        self.assertEqual(len(self.json("acl list --user f2")), 4)
        self.assert_fails("acl delete --user f3 --execute", "no ACL matches")
        self.assertEqual(self.changes("acl delete --user f3 --execute --if-exists"), [])

    def test_more_than_one_request_holds(self):
        many = " ".join(f"--user m{number} --group m{number}" for number in range(33))
        self.assertEqual(self.changes(f"acl create {many} --operation Read", "status"), [("done",)] * 33 * 33)
        self.assertEqual(self.changes(f"acl delete {many} --execute", "status"), [("done",)] * 33 * 33)
        self.assertEqual(self.json(f"acl list {many}"), [])

    def test_a_refused_acl_fails_alone(self):
        self.assertEqual(self.changes("acl create --user p --topic p --operation Read --host 10.0.0.1 --host 10.0.0.1/99", "host", "status", code=1),
                         [("10.0.0.1", "done"), ("10.0.0.1/99", "failed")])

    @needs_sasl
    def test_locking_oneself_out_needs_execute(self):
        self.new_user("ops")
        self.assertEqual(self.json("acl create --user ops --cluster --operation Alter --host 127.0.0.1")["warnings"], [])
        with self.logged_in("ops") as login:
            self.assert_fails(f"acl create --user * --deny --cluster --operation All {login}", r"(?s)you \(User:ops\) lose Alter.*add --execute")
            self.assertEqual(self.json(f"acl list --cluster --deny {login}"), [])
            self.assertIn("you (User:ops) lose Alter", self.json(f"acl delete --user ops --execute {login}")["warnings"][0])
            self.assert_fails(f"acl list {login}", "CLUSTER_AUTHORIZATION_FAILED")

    @unittest.skipUnless(SERVER == "broker", "it starts brokers of its own")
    def test_the_first_acl_of_an_open_resource_needs_execute(self):
        with Broker(SETTINGS | {"allow.everyone.if.no.acl.found": "true"}) as broker:
            self.bootstrap = f"127.0.0.1:{broker.port}"
            self.assert_fails("acl create --user a --producer --topic t", "(?s)Topic t gets its first ACL.*add --execute")
            self.assertEqual(self.json("acl list"), [])
            self.braid("acl create --user a --producer --topic t --execute")
            self.assertEqual(self.json("acl create --user b --producer --topic t")["warnings"], [])
            self.assertIn("everyone gets access", self.json("acl delete --all")["warnings"][0])
        with Broker() as broker:
            self.bootstrap = f"127.0.0.1:{broker.port}"
            self.assert_fails("acl list", "set authorizer.class.name")


class Quotas(Case):
    def test_set_list_and_delete(self):
        self.braid("quota set --user q producer_byte_rate=1MiB request_percentage=12.5")
        self.braid("quota set --user q --default-client-id consumer_byte_rate=2e6")
        self.assertEqual(self.braid("quota list --user q").split("\n")[1].split(), ["user=q", "client-id=(default)", "consumer_byte_rate", "2000000"])
        self.assertIn(" 12.5\n", self.braid("quota list"))
        self.assertEqual(columns(self.json("quota list --default-client-id"), "entity"), [({"user": "q", "client-id": None},)])
        self.assertEqual(self.changes("quota set --user q producer_byte_rate=5000 --dry-run", "old_value", "new_value", "status"), [(1048576, 5000, "planned")])
        self.assert_fails("quota set --user q producer_bytes_rate=5 --dry-run", r"did you mean producer_byte_rate\?")
        self.assertEqual(self.changes("quota delete --user q consumer_byte_rate request_percentage", "status", code=1), [("failed",), ("done",)])
        self.assertEqual(self.changes("quota delete --user q", "key", "old_value"), [("producer_byte_rate", 1048576)])
        self.assertEqual(len(self.json("quota list --user q")), 1)

    def test_an_address_is_found_in_any_spelling(self):
        self.assertEqual(self.json("quota set --ip 2001:db8:0:0:0:0:0:1 connection_creation_rate=50")["warnings"], [])
        self.assertEqual(self.changes("quota delete --ip 2001:DB8::1", "old_value", "status"), [(50, "done")])
        self.assertEqual(self.json("quota list --ip 2001:db8::1"), [])


class Configs(Case):
    def test_no_output_shows_the_value_of_a_secret_key(self):
        tables = pathlib.Path(__file__).parents[2] / "broker/config"
        rows = [line.split("\t") for name in ("kafka_keys.tsv", "braid_keys.tsv") for line in (tables / name).read_text().splitlines()]
        keys = [row[0] for row in rows if row[5:6] == ["y"]] + ["mirror.sasl.jaas.config", "listener.name.a.ssl.key.password"]
        self.assertIn("remote.storage.s3.session.token", keys)
        file = self.folder / "secrets.properties"
        file.write_text("".join(f"{key}=hush\n" for key in keys) + "remote.storage.s3.sesion.tokn=hush\ncluster.etcd.endpoints=http://u:hush@127.0.0.1:1\n")
        runs = [self.attempt(f"config set {scope} --file {file} --format {form}")
                for scope in ("--cluster", "--broker 1", "--group g") for form in ("text", "json")]
        self.assertEqual([b"[hidden]" in each.stdout for each in runs], [True] * 6)
        runs.append(self.attempt("config set --cluster remote.storage.s3.secret.access.key=hush"))
        self.assertIn(b"--file", runs[-1].stderr)
        runs.append(subprocess.run([PROGRAM, "serve", file, "--print-config"], capture_output=True, env=clean_environment(), check=False))
        self.assertIn(b"[hidden]", runs[-1].stdout + runs[-1].stderr)
        self.assertEqual([each.args for each in runs if b"hush" in each.stdout + each.stderr], [])

    def test_every_kind_of_resource(self):
        self.braid("topic create configured")
        for resource, key, value in (("--cluster", "message.max.bytes", "2000000"), ("--broker 1", "log.cleanup.policy", "compact,delete"),
                                     ("--topic configured", "retention.ms", "5000"), ("--group idle", "consumer.session.timeout.ms", "50000"),
                                     ("--client-metrics all", "interval.ms", "60000")):
            with self.subTest(resource):
                self.assertEqual(self.changes(f"config set {resource} {key}={value} --dry-run", "old_value", "status"), [(None, "planned")])
                self.assertEqual(self.json(f"config set {resource} {key}={value}")["warnings"], [])
                expected = (key, value, resource.split()[0][2:])
                self.assertIn(expected, columns(self.json(f"config list {resource}"), "key", "value", "source"))
                self.assertIn(expected, columns(self.json("config list"), "key", "value", "type"))
                self.assertEqual(self.changes(f"config delete {resource} {key}", "old_value", "status"), [(value, "done")])
                self.assertNotIn((key,), columns(self.json(f"config list {resource}"), "key"))

    def test_get_shows_the_value_in_force_whatever_its_source(self):
        self.braid("topic create in-force")
        self.assertEqual(self.braid("config get --topic in-force segment.ms"), "604800000\n")
        self.braid("config set --topic in-force segment.ms=1h30m")
        self.assertEqual(self.braid("config get --topic in-force segment.ms"), "5400000\n")
        self.assertEqual(columns(self.json("config get --topic in-force segment.ms compression.type"), "source"), [("default",), ("topic",)])
        for words in ("log.roll.ms", "--cluster log.roll.ms", "--broker 1 segment.ms"):
            self.assertEqual(self.braid(f"config get {words}"), "604800000\n", words)
        self.assert_fails("config get --topic in-force segment.sm", r"has no key segment.sm; did you mean segment.ms\?")

    def test_a_metric_prefix_that_looks_like_a_pattern_gets_a_warning(self):
        for value, warnings in (("*", 0), ("org.apache.kafka.producer.", 0), ("org.apache.kafka.producer.*,org_apache_kafka_consumer,my_own", 2)):
            self.assertEqual(len(self.json("config set --client-metrics prefixes --dry-run", "metrics=" + value)["warnings"]), warnings, value)

    def test_another_spelling_of_the_present_value_is_not_awaited(self):
        self.braid("topic create respelled --config cleanup.policy=compact,delete --config min.cleanable.dirty.ratio=0.25")
        self.assertEqual(self.json("config set --topic respelled min.cleanable.dirty.ratio=.250", "cleanup.policy=compact, delete")["warnings"], [])

    def test_a_misspelled_broker_key_is_refused_or_gets_a_warning(self):
        self.assertIn(b"did you mean message.max.bytes?", self.attempt("config set --cluster mesage.max.bytes=5 --dry-run").stderr)

    def test_a_log_level(self):
        (before,) = self.json("config list --broker-logger 1 root")
        self.braid("config set --broker-logger 1 root=ERROR")
        self.assertEqual(self.changes(f"config set --broker-logger 1 root={before['value']}", "old_value", "status"), [("ERROR", "done")])

    def test_refusals_and_warnings(self):
        self.braid("topic create refusing")
        self.assert_fails("config set --topic refusing retention.ms=1 segment.byte=5", r"did you mean segment.bytes\?")
        self.assertEqual(self.json("config list --topic refusing"), [])
        self.assert_fails("config delete --topic refusing retention.m", r"is not set on topic refusing; did you mean retention.ms\?")
        self.assert_fails("config list --broker 77", "broker 77 is not running")
        self.assert_fails("config set --cluster max.connections=0", "warning: max.connections=0 refuses new connections")
        (self.folder / "settings").write_bytes(b"\xef\xbb\xbf# comment\r\nlog.segment.bytes=50000000\r\n")
        self.braid(f"config set --broker 1 --file {self.folder}/settings")
        self.assertEqual(self.json("config set --cluster log.segment.bytes=60000000 --dry-run")["warnings"],
                         ["broker 1 keeps its own value of log.segment.bytes"])
        self.assertEqual(self.changes("config delete --broker 1 log.segment.bytes", "old_value"), [("50000000",)])


class Deletions(Case):
    def fill(self, topic, *counts):
        self.braid(f"topic create {topic} --partitions {len(counts)}")
        for partition, count in enumerate(counts):
            self.braid(f"topic produce {topic} --partition {partition}", stdin=b"x\n" * count)

    def starts(self, topic):
        return [each["start_offset"] for each in self.json(f"topic describe {topic}")["partitions"]]

    def test_records(self):
        self.fill("old", 10, 3)
        self.braid("group reset-offsets slow --topic old --to-offset 2 --execute")
        plan = self.json("topic delete-records old --all")
        self.assertEqual((plan["executed"], columns(plan["changes"], "new_start", "offset_count")), (False, [(10, 10), (3, 3)]))
        self.assertEqual(plan["warnings"], ["group slow has not consumed 9 of these offsets"])
        self.assertEqual(self.changes("topic delete-records old --before 1h --execute", "status"), [("unchanged",)] * 2)
        self.assertEqual(self.starts("old"), [0, 0])
        self.assertEqual(self.changes("topic delete-records old --before-offset 5 --execute", "status", code=1), [("done",), ("failed",)])
        self.assertEqual(self.starts("old"), [5, 0])
        self.braid("topic delete-records old --partition 1 --before 2999-01-01 --execute")
        self.assertEqual(self.starts("old"), [5, 3])
        self.braid("config set --topic old cleanup.policy=compact")
        self.assert_fails("topic delete-records old --all", "must include delete")

    def test_the_time_of_a_deletion_is_printed(self):
        self.fill("dated", 1)
        self.assert_fails("topic delete-records dated --before @1700000000", "the time is 2023-11-14T22:13:20Z", code=0)
        self.assertEqual(self.json("topic delete-records dated --before @1700000000")["timestamp"], 1_700_000_000_000)

    @needs_sasl
    def test_groups_that_acls_hide_get_a_warning(self):
        self.fill("guarded", 1)
        self.braid("group reset-offsets unseen --topic guarded --to-earliest --execute")
        self.new_user("janitor")
        for right, warning in (("Delete --topic guarded", "groups that you may not describe"), ("Describe --cluster", "cannot tell whether group")):
            self.braid(f"acl create --user janitor --operation {right}")
            with self.logged_in("janitor") as login:
                self.assert_fails(f"topic delete-records guarded --all {login}", warning, code=0)

    def test_offsets(self):
        self.fill("read", 1, 2, 3)
        self.braid("group reset-offsets reader --topic read --to-latest --execute")
        self.assertEqual(self.changes("group delete-offsets reader --all-topics", "offset", "status"), [(1, "planned"), (2, "planned"), (3, "planned")])
        self.assertEqual(self.changes("group delete-offsets reader --topic read:0,2 --topic unread --execute", "status", code=1),
                         [("done",), ("done",), ("failed",)])
        self.assertEqual(columns(self.json("group describe reader")["offsets"], "partition"), [(1,)])
        self.assert_fails("group delete-offsets nobody --all-topics", "does not exist")

    def test_an_active_group_loses_only_the_offsets_that_it_does_not_use(self):
        self.fill("current", 1)
        self.fill("former", 1)
        self.braid("group reset-offsets busy --topic current --topic former --to-latest --execute")
        consumer = self.enterContext(contextlib.closing(confluent_kafka.Consumer({"bootstrap.servers": self.bootstrap, "group.id": "busy"})))
        consumer.subscribe(["current"])
        eventually(lambda: consumer.poll(0.05) is None and consumer.assignment(), "the assignment")
        self.assertEqual(self.changes("group delete-offsets busy --all-topics --execute", "topic", "status", code=1),
                         [("current", "failed"), ("former", "done")])
        self.assertEqual(columns(self.json("group describe busy")["offsets"], "topic", "committed_offset"), [("current", 1)])

    def test_offsets_of_a_share_group(self):
        self.fill("jobs", 2, 2)
        share_calls.set_start_offsets(self.session, "workers", "jobs", [1, 2])
        self.assert_fails("group delete-offsets workers --topic jobs:0 --execute", "whole topic")
        self.assertEqual(self.changes("group delete-offsets workers --topic jobs --execute", "offset", "status"), [(1, "done"), (2, "done")])
        self.assertEqual(share_calls.progress(self.session, "workers"), {})


class Transactions(Case):
    def test_a_running_transaction_is_aborted_in_all_partitions(self):
        self.braid("topic create running --partitions 2")
        producer = Producer(self.session, "runner")
        for partition in (0, 1):
            producer.send("running", "lost", partition)
        self.assertIn(("runner", "Ongoing", producer.id), columns(self.json("transaction list --open"), "transactional_id", "state", "producer_id"))
        self.assertEqual(self.json("transaction describe runner")["partitions"], {"running": [0, 1]})
        self.assertEqual(self.json("transaction find-hanging --topic running"), [])
        self.assert_fails("transaction abort --topic running:0 --start-offset 0 --execute", "does not hang.*braid transaction abort runner")
        self.assertEqual(self.changes("transaction abort runner", "status"), [("planned",)] * 2)
        self.assertEqual(self.session.describe("runner")["transaction_state"], "Ongoing")
        self.assertEqual(self.changes("transaction abort runner --execute", "status"), [("done",)] * 2)
        self.assertEqual([[each.marker for each in self.session.batches("running", partition)] for partition in (0, 1)], [[None, "abort"]] * 2)
        self.assertRaises(Refused, producer.end, True)
        self.assertNotIn(("runner",), columns(self.json("transaction list --open"), "transactional_id"))
        self.assert_fails("transaction abort runner --execute", "no transaction to abort")
        self.assert_fails("transaction describe nobody", "does not exist")

    def test_a_hanging_transaction_is_found_and_aborted(self):
        self.braid("topic create stuck")
        if SERVER != "kafka":
            self.braid("topic create tagged --config tag.header=tag")
            self.braid("topic create view --config view.source=tagged --config view.tags=a")
        self.braid("topic produce stuck", stdin=b"before\n")
        Producer(self.session, "hanger", version=1).send_unannounced("stuck", "lost")
        self.braid("topic produce stuck", stdin=b"after\n")
        self.assertEqual(columns(self.outcome("transaction find-hanging", 10), "topic", "partition", "start_offset", "transactional_id"),
                         [("stuck", 0, 1, "hanger")])
        self.assert_fails("transaction abort --topic stuck:0 --start-offset 2 --execute", "no open transaction starts at offset 2")
        self.assertEqual(self.changes("transaction abort --topic stuck:0 --start-offset 1", "status"), [("planned",)])
        self.assertEqual(self.braid("topic consume stuck"), "before\n")
        self.assertEqual(self.changes("transaction abort --topic stuck:0 --start-offset 1 --execute", "status"), [("done",)])
        self.assertEqual(self.braid("topic consume stuck"), "before\nafter\n")
        self.assertEqual(self.json("transaction find-hanging"), [])

    @needs_sasl
    def test_a_transaction_that_acls_hide_is_aborted_only_by_force(self):
        self.braid("topic create hidden")
        self.new_user("blind")
        self.braid("acl create --user blind --operation Read,Alter --topic hidden --cluster")
        Producer(self.session, "unseen", version=1).send("hidden", "lost")
        with self.logged_in("blind") as login:
            self.assert_fails(f"transaction abort --topic hidden:0 --start-offset 0 --execute {login}", "may not describe all transactional ids")
            self.braid(f"transaction abort --topic hidden:0 --start-offset 0 --execute --force {login}")
            self.assert_fails(f"transaction find-hanging {login}", "cannot describe all topics", code=11)
        self.assertEqual([each.marker for each in self.session.batches("hidden")], [None, "abort"])


class LikelyMistakes(Case):
    def test_they_get_a_warning(self):
        self.braid("topic create joined")
        for command, name, warning in (("quota set producer_byte_rate=1000 --user", "*", "--default-user covers"),
                                       ("quota set producer_byte_rate=1000 --client-id", "<default>", "--default-client-id covers"),
                                       ("quota set producer_byte_rate=1000 --user", "User:ann", "without its type"),
                                       ("quota set producer_byte_rate=1000 --user", "ann\r", "white space"), ("user create", "ann\r", "white space"),
                                       ("acl create --producer --topic t --user", "ann\r", "white space"),
                                       ("acl create --producer --user ann --topic", " t", "white space"),
                                       ("config set --topic joined", "cleanup.policy=delete,retention.ms=5", "separate settings with spaces")):
            self.assertRegex(self.attempt(command, name, "--dry-run").stderr.decode(), f"warning: .*{warning}")


class BadUsage(CliCase):
    def test_it_is_refused_before_connecting(self):
        self.bootstrap = f"127.0.0.1:{reserve_port()}"
        for command, message in (("user create a --iterations 5", "from 4096"), ("user create a b", "not expected"), ("acl delete --execute", "--all"),
                                 ("acl create --user a --consumer --topic t", "needs --group"), ("acl create --principal a", "User:alice"),
                                 ("quota set --user a producer_byte_rate=10Mb", "as in 10MB"), ("quota set producer_byte_rate=1", "--default-user"),
                                 ("quota set --user a --ip ::1 x=1", "excludes"), ("config set a=1", "--cluster"), ("config set --cluster", "nothing to set"),
                                 ("config set --cluster --broker 1 a=1", "--cluster"), ("config set --broker 1 ssl.key.password=x", "--file"),
                                 ("topic delete-records t --execute", "--before"), ("topic delete-records t --before 1740832200", "seconds"),
                                 ("group delete-offsets g", "--all-topics"), ("transaction abort --topic t --start-offset 1", "TOPIC:PARTITION")):
            with self.subTest(command):
                self.assert_fails(command, message, code=2)
        self.assertIn("127.0.0.1", json.loads(self.attempt("user list --format json").stdout)["error"])


if __name__ == "__main__":
    unittest.main()
