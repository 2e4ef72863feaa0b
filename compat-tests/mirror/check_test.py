"""`braid mirror check`, the copy of ACLs and quotas, and the warnings around a promotion. The source is another Braid."""

import json
import os
import pathlib
import re
import shlex
import socket
import subprocess
import tempfile
import unittest

from authorization.access_calls import ALLOW, AUTHORIZER, DENY, PLAIN_MODULE, PREFIXED, acl, acl_filter, new_topic, quota, require, secured
from authorization.user_client import UserClient, password_of
from harness.broker import PROGRAM, run
from harness.cluster import Cluster
from harness.http_pages import scrape
from harness.products import Kafka
from harness.server_process import HOST, clean_environment, wait_until
from mirror_case import QUICK, SMALL, MirrorCase, commit, keyed, send

ALERTS = pathlib.Path(__file__).resolve().parents[2] / "packaging/monitoring/alerts.yml"
OPEN = AUTHORIZER | {"super.users": "User:ANONYMOUS"}
COPIES = {"mirror.acls.enable": "true", "mirror.quotas.enable": "true"}
NEEDS_ACTION, UNKNOWN = 10, 11
FULL = os.environ.get("BRAID_FULL")


def login(user, prefix=""):
    return {f"{prefix}security.protocol": "SASL_PLAINTEXT", f"{prefix}sasl.mechanism": "PLAIN",
            f"{prefix}sasl.jaas.config": f'{PLAIN_MODULE} required username="{user}" password="{password_of(user)}";'}


def acls_of(client):
    return {(resource["resource_name"], each["principal"], each["permission_type"])
            for resource in require(client, "describe_acls", 3, **acl_filter())["resources"] for each in resource["acls"]}


def quotas_of(client):
    return {(*sorted(str(part["entity_name"]) for part in entry["entity"]), each["key"]): each["value"]
            for entry in require(client, "describe_client_quotas", 1)["entries"] for each in entry["values"]}


class CheckCase(MirrorCase):
    def client(self, broker, user=None):
        return self.enterContext(UserClient(broker.port, user))

    def folder(self):
        return pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def check(self, code, *words):
        done = self.attempt("check", *words)
        self.assertEqual(done.returncode, code, done.stdout[-3000:] + done.stderr)
        result = json.loads(done.stdout)
        self.assertEqual(result["ready"], code == 0)
        return result["findings"]

    @staticmethod
    def open_items(findings):
        return {(each["kind"], each["status"], each["item"]) for each in findings if each["needs_action"]}


class Check(CheckCase):
    def test_a_plain_move_is_ready_until_the_source_is_written_or_lost(self):
        source = self.broker()
        theirs = self.session(source.port)
        theirs.create("orders", 1)
        theirs.create("logs", 1)
        send(theirs, "orders", keyed(("a", "1")))
        commit(theirs, "billing", "orders", 1)
        mirror = self.mirror_of(source.address, {"mirror.topics.exclude": "logs"})
        self.await_status("orders", lambda row: row["lag"] == 0)
        self.assertLessEqual({("topic", "copied", "orders"), ("topic", "excluded", "logs"), ("group", "copied", "billing"), ("acl", "unknown", None)},
                             {(each["kind"], each["status"], each["item"]) for each in self.check(0)})
        metrics = scrape(mirror)
        for name in re.findall(r"braid_mirror_\w+", ALERTS.read_text()):
            self.assertIn(name, metrics.labels)

        done = self.attempt("promote", "--all")
        self.assertRegex(done.stderr, r"warning: topic, excluded \(1\).*\n.*  logs\n")
        self.assertEqual([each["item"] for each in json.loads(done.stdout)[0]["warnings"]], ["logs"])
        self.await_status("orders", lambda row: row.get("uncopied_offsets") == 0)
        self.assertEqual(scrape(mirror).value("braid_mirror_growing_sources"), 0)
        send(self.session(mirror.port), "orders", keyed(("b", "here")))
        send(theirs, "orders", keyed(("c", "lost"), ("d", "lost")))
        self.assertTrue(self.await_status("orders", lambda row: row["uncopied_offsets"] == 2)["source_grows"])
        metrics = scrape(mirror)
        self.assertEqual((metrics.value("braid_mirror_growing_sources"), metrics.value("braid_mirror_uncopied_offsets", topic="orders")), (1, 2))
        wait_until(lambda: "the source of a promoted topic has records that are not copied" in mirror.log(), "the warning")
        self.assertIn("still being written", run("mirror", "status", "-b", self.address).stdout)
        self.assertEqual(self.open_items(self.check(NEEDS_ACTION)), {("topic", "active", "orders")})

        source.kill()
        findings = self.check(UNKNOWN, "--ignore", "topic")
        self.assertEqual(len({each["kind"] for each in findings if each["status"] == "unknown"}), 9)
        self.assertEqual([each for each in findings if each["status"] == "copied"], [])

    def test_a_view_counts_as_copied_only_if_both_clusters_have_the_same(self):
        source = self.broker()
        theirs = self.session(source.port)
        for topic in ("orders", "logs"):
            theirs.create(topic, 1, {"tag.header": "tag"})
            theirs.create(f"{topic}-new", 1, {"view.source": topic, "view.tags": "new"})
        ours = self.session(self.mirror_of(source.address, {"mirror.topics.exclude": "logs"}).port)
        self.await_status("orders", lambda row: row["lag"] == 0)
        wait_until(lambda: "orders-new" in run("topic", "list", "-b", self.address).stdout, "the view")
        ours.create("orders-paid", 1, {"view.source": "orders", "view.tags": "paid"})
        theirs.create("orders-paid")
        statuses = {each["item"]: each["status"] for each in self.check(NEEDS_ACTION) if each["kind"] == "topic"}
        self.assertEqual([statuses[name] for name in ("orders-new", "orders-paid", "logs-new")], ["copied", "not_copied", "not_copied"])

    def test_missing_rights_are_unknown_on_either_side(self):
        source = self.broker(secured(["mirror"]))
        admin = self.client(source, "admin")
        require(admin, "create_topics", 5, topics=[new_topic("orders"), new_topic("secret")], timeout_ms=30_000)
        require(admin, "create_acls", 3, creations=[acl("mirror", "All Topic", "orders")])
        require(admin, "alter_client_quotas", 1, entries=[quota({"user": "shop"}, producer_byte_rate=1000)])
        mirror = self.mirror_of(source.address, secured(["viewer", "operator"]) | login("mirror", "mirror."))
        require(self.client(mirror, "admin"), "create_acls", 3, creations=[acl("viewer", "Describe Cluster"), acl("operator", "Alter Cluster")])
        folder = self.folder()

        def as_user(user):
            (folder / user).write_text("".join(f"{key}={value}\n" for key, value in login(user).items()))
            return "--command-config", str(folder / user)

        wait_until(lambda: '"lag":0' in self.attempt("status", *as_user("admin")).stdout, "the copy")
        self.assertEqual(self.open_items(self.check(UNKNOWN, *as_user("admin"))),
                         {(kind, "unknown", None) for kind in "topic group transactional_id group_config broker_config acl quota scram_user".split()})
        require(admin, "create_acls", 3, creations=[acl("mirror", "All Cluster"), acl("mirror", "All Topic", "*"),
                                                    acl("mirror", "All Topic", "secret", permission_type=DENY)])
        findings = self.check(NEEDS_ACTION, *as_user("admin"))
        self.assertIn("lacks Describe on secret", "".join(each["message"] or "" for each in findings if each["kind"] == "topic"))
        self.assertIn("--command-config", next(each["command"] for each in findings if each["kind"] == "quota"))
        self.assert_refused("CLUSTER_AUTHORIZATION_FAILED .*Alter", "check", *as_user("viewer"))
        findings = self.check(NEEDS_ACTION, *as_user("operator"))
        self.assertEqual([(each["status"], each["item"]) for each in findings if each["kind"] in ("quota", "topic_config")], [("unknown", None)] * 2)

    def test_text_stays_short_and_printable(self):
        source = self.broker(OPEN)
        creations = [acl(f"user-{number}", "Read Topic", "orders") for number in range(3000)]
        require(self.client(source), "create_acls", 3, creations=[acl("\x1b[2J\n", "Read Topic", "a"), *creations])
        self.mirror_of(source.address, OPEN)
        done = run("mirror", "check", "-b", self.address)
        self.assertEqual(done.returncode, NEEDS_ACTION, done.stderr)
        self.assertLess(done.stdout.count("\n"), 50, done.stdout)
        self.assertIn("and 2996 more", done.stdout)
        self.assertNotIn("\x1b", done.stdout)
        self.assertEqual(run("mirror", "check", "--all", "-b", self.address).stdout.count("braid acl create"), 3001)

    @unittest.skipUnless(FULL, "it waits for timeouts")
    def test_a_forced_promotion_does_not_wait_for_a_silent_source(self):
        source = self.broker()
        self.session(source.port).create("orders", 1)
        mirror = self.mirror_of(source.address)
        self.await_status("orders", lambda row: row["lag"] == 0)
        self.assertEqual(mirror.stop(), 0)
        silent = self.enterContext(socket.create_server((HOST, 0), backlog=100))
        mirror.settings["mirror.bootstrap.servers"] = f"{HOST}:{silent.getsockname()[1]}"
        mirror.start()
        done = self.attempt("promote", "--all", "--force")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("warning: acl, unknown", done.stderr)
        self.await_status("orders", lambda row: row["state"] == "promoted")

    def test_settings_that_cannot_act_are_refused(self):
        done = run("serve", "--check-config", "--override", f"mirror.bootstrap.servers={HOST}:1", "--override", "mirror.acls.enable=true")
        self.assertEqual(done.returncode, 2)
        self.assertIn("needs authorizer.class.name", done.stderr)
        self.address = self.broker().address
        self.assert_refused("mirror.bootstrap.servers is not set", "check")
        self.assertEqual(self.attempt("check", "--ignore", "acls").returncode, 2)

    def test_the_default_data_directory_gets_a_warning(self):
        """The broker runs with an empty /tmp and a network of its own, so that it touches no other broker's data."""
        isolated = ["unshare", "--map-root-user", "--mount", "--net"]
        if subprocess.run([*isolated, "true"], check=False).returncode != 0:
            self.skipTest("this user cannot create namespaces")

        def log_of(*options):
            script = 'exec 3<"$0" && mount -t tmpfs none /tmp && exec /proc/self/fd/3 serve --override listeners=PLAINTEXT://127.0.0.1:9092 "$@"'
            with subprocess.Popen([*isolated, "sh", "-c", script, PROGRAM, *options], env=clean_environment({}), stderr=subprocess.PIPE, text=True) as broker:
                lines = []
                for line in broker.stderr:
                    lines.append(line)
                    if "opening the data directory" in line:
                        broker.kill()
            return "".join(lines)

        self.assertIn("log.dirs is not set", log_of())
        self.assertNotIn("log.dirs is not set", log_of("--override", "log.dirs=/tmp/data"))


class Copy(CheckCase):
    def test_acls_and_quotas_follow_the_source_until_the_promotion(self):
        source = self.broker(OPEN)
        theirs = self.client(source)
        self.session(source.port).create("orders", 1)
        many = [acl(f"user-{number}-{'x' * 100}", "Read Group", "many") for number in range(2000)]
        require(theirs, "create_acls", 3, creations=[acl("shop", "Write Topic", "orders"), acl("*", "Alter Cluster", permission_type=DENY), *many])
        require(theirs, "alter_client_quotas", 1, entries=[quota({"user": "shop"}, producer_byte_rate=1000),
                                                           quota({"ip": "10.0.0.1"}, connection_creation_rate=5)])
        mirror = self.mirror_of(source.address, OPEN | COPIES | {"commitlog.file.bytes": 1 << 20})
        ours = self.client(mirror)
        wait_until(lambda: quotas_of(ours) == quotas_of(theirs), "the copy")
        self.assertEqual(acls_of(theirs) - acls_of(ours), {("kafka-cluster", "User:*", DENY)})
        wait_until(lambda: "could lock out" in mirror.log(), "the warning")
        require(ours, "create_acls", 3, creations=[acl("operator", "Alter Cluster")])

        self.assertEqual(mirror.stop(), 0)
        require(theirs, "delete_acls", 3, filters=[acl_filter(resource_name_filter="many")])
        require(theirs, "alter_client_quotas", 1, entries=[quota({"ip": "10.0.0.1"}, connection_creation_rate=None)])
        mirror.settings["mirror.refresh.interval.ms"] = 3_600_000
        mirror.start()
        ours = self.client(mirror)
        wait_until(lambda: quotas_of(ours) == quotas_of(theirs), "the deletions")
        self.assertEqual({principal for _, principal, _ in acls_of(ours)}, {"User:shop", "User:operator"})

        require(theirs, "create_acls", 3, creations=[acl("late", "Read Topic", "orders")])
        require(theirs, "alter_client_quotas", 1, entries=[quota({"user": "shop"}, producer_byte_rate=2000)])
        row, = self.command("promote", "--all")
        self.assertEqual([each["item"] for each in row["warnings"]], ["Deny User:* from * to Alter Cluster kafka-cluster"])
        moved = acls_of(ours), quotas_of(ours)
        self.assertEqual(({principal for _, principal, _ in moved[0]}, moved[1]),
                         ({"User:shop", "User:operator", "User:late"}, {("shop", "producer_byte_rate"): 2000}))
        require(theirs, "delete_acls", 3, filters=[acl_filter(resource_name_filter="orders")])
        deletions = [each["command"] for each in self.check(NEEDS_ACTION) if (each["command"] or "").startswith("braid acl delete")]
        self.assertEqual(len(deletions), 2)
        self.assertEqual((acls_of(ours), quotas_of(ours)), moved)
        for command in deletions:
            self.assertEqual(run(*shlex.split(command)[1:]).returncode, 0)
        self.assertEqual(acls_of(ours), {each for each in moved[0] if each[0] != "orders"})

    def test_an_acl_that_covers_a_view_of_braids_own_is_held_back(self):
        source = self.broker(OPEN)
        theirs = self.session(source.port)
        theirs.create("payments", 1, {"tag.header": "tag"})
        theirs.create("shared", 1, {"view.source": "payments", "view.tags": "small"})
        mirror = self.mirror_of(source.address, OPEN | COPIES)
        self.await_status("payments", lambda row: row["lag"] == 0)
        wait_until(lambda: "shared" in run("topic", "list", "-b", self.address).stdout, "the view")
        self.session(mirror.port).create("public-large", 1, {"view.source": "payments", "view.tags": "large"})
        grants = [acl("guest", "Read Topic", "public-", resource_pattern_type=PREFIXED), acl("guest", "Read Topic", "shared")]
        require(self.client(source), "create_acls", 3, creations=grants)
        ours = self.client(mirror)
        self.assertEqual(wait_until(lambda: acls_of(ours), "the copy"), {("shared", "User:guest", ALLOW)})
        self.assertIn(("acl", "not_copied", "Allow User:guest from * to Read Topic prefix public-"), self.open_items(self.check(NEEDS_ACTION)))

    @unittest.skipUnless(FULL, "it starts a cluster")
    def test_another_controller_goes_on_copying_and_watching(self):
        source = self.broker(OPEN)
        theirs = self.client(source)
        self.session(source.port).create("orders", 1)
        require(theirs, "create_acls", 3, creations=[acl(user, "Read Topic", "orders") for user in ("kept", "revoked")])
        with Cluster(3, SMALL | QUICK | OPEN | COPIES | {"mirror.bootstrap.servers": source.address, "default.replication.factor": 3}) as cluster:
            self.address = cluster.bootstrap
            clients = {number: self.client(broker) for number, broker in cluster.brokers.items()}
            wait_until(lambda: all(acls_of(each) == acls_of(theirs) for each in clients.values()), "the copy")
            self.await_status("orders", lambda row: row["lag"] == 0)
            controller = clients[1].call("metadata", 9, topics=[])["controller_id"]
            self.assertEqual(cluster.brokers[controller].stop(), 0)
            del clients[controller]
            require(theirs, "delete_acls", 3, filters=[acl_filter(principal_filter="User:revoked")])
            self.command("promote", "--all")
            wait_until(lambda: all(acls_of(each) == {("orders", "User:kept", ALLOW)} for each in clients.values()), "the deletion")
            send(self.session(source.port), "orders", keyed(("a", "lost")))
            for number in clients:
                self.address = cluster.brokers[number].address
                self.await_status("orders", lambda row: row.get("uncopied_offsets") == 1)
                self.assertIn(("topic", "orders"), {(kind, item) for kind, _, item in self.open_items(self.check(NEEDS_ACTION))})

    def test_a_promotion_is_refused_if_the_acls_cannot_be_read(self):
        source = self.broker(secured(["mirror"]))
        admin = self.client(source, "admin")
        require(admin, "create_topics", 5, topics=[new_topic("orders")], timeout_ms=30_000)
        require(admin, "create_acls", 3, creations=[acl("mirror", "All Topic", "*")])
        self.mirror_of(source.address, OPEN | COPIES | login("mirror", "mirror."))
        self.await_status("orders", lambda row: row["lag"] == 0)
        self.assert_refused("refused: not_authorized: cannot describe the ACLs", "promote", "--all")


class Commands(CheckCase):
    def test_the_printed_commands_fix_their_findings(self):
        source = self.broker(OPEN | {"sasl.scram.bootstrap.users": "SCRAM-SHA-512=[name=a.b,password=secret]", "sasl.enabled.mechanisms": "SCRAM-SHA-512",
                                     "log.cleanup.policy": "compact,delete"})
        theirs = self.client(source)
        require(theirs, "create_acls", 3, creations=[acl("CN=o'neil, O=\"$(x)\"", "Read Topic", "-a b", resource_pattern_type=PREFIXED),
                                                     acl("*", "Write TransactionalId", "a\tb*", permission_type=DENY, host="10.0.0.1"),
                                                     acl("ann", "IdempotentWrite Cluster")])
        require(theirs, "alter_client_quotas", 1, entries=[quota({"user": None, "client-id": "a,b=$c"}, request_percentage=12.5),
                                                           quota({"ip": "::1"}, connection_creation_rate=500)])
        mirror = self.mirror_of(source.address, OPEN)
        require(self.client(mirror), "create_topics", 5, topics=[new_topic("-taken")], timeout_ms=30_000)
        require(theirs, "create_topics", 5, topics=[new_topic("-taken")], timeout_ms=30_000)
        self.await_cause("-taken", "name_conflict")
        functions = f'braid() {{ {shlex.quote(str(PROGRAM))} "$@"; }}\n'
        commands = [each["command"] for each in self.check(NEEDS_ACTION) if each["needs_action"]]
        self.assertEqual(len(commands), 8, commands)
        done = subprocess.run(["bash", "-e", "-c", functions + "PASSWORD_a_2Eb=secret\n" + "\n".join(commands)], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.await_status("-taken", lambda row: row["lag"] == 0)
        self.check(0)


@unittest.skipUnless(FULL, "it starts Apache Kafka")
class FromKafka(CheckCase):
    def test_kafkas_acls_quotas_users_and_denials_are_understood(self):
        settings = secured(["mirror"]) | {"offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1, "log.retention.hours": 1,
                                          "sasl.scram.bootstrap.users": "SCRAM-SHA-256=[name=ann,password=secret]"}
        port = self.enterContext(Cluster(1, settings, product=Kafka())).brokers[1].port
        admin = self.enterContext(UserClient(port, "admin"))
        require(admin, "create_topics", 5, topics=[new_topic("orders")], timeout_ms=30_000)
        require(admin, "alter_client_quotas", 1, entries=[quota({"user": None, "client-id": "app"}, producer_byte_rate=1000),
                                                          quota({"ip": "10.0.0.1"}, connection_creation_rate=5)])
        mirror = self.mirror_of(f"{HOST}:{port}", OPEN | COPIES | login("mirror", "mirror.") | {"mirror.refresh.interval.ms": 500})
        self.assertEqual(self.open_items(self.check(UNKNOWN)),
                         {(kind, "unknown", None) for kind in "topic group transactional_id group_config broker_config acl quota scram_user".split()})

        grants = [acl("mirror", f"All {kind}", "*") for kind in ("Topic", "Group", "TransactionalId")]
        require(admin, "create_acls", 3, creations=[*grants, acl("mirror", "All Cluster"), acl("ann", "Read Topic", "ord", resource_pattern_type=PREFIXED)])
        ours = self.client(mirror)
        wait_until(lambda: len(acls_of(ours)) == 3 and len(quotas_of(ours)) == 2, "the copy")
        self.await_status("orders", lambda row: row["lag"] == 0)
        self.assertEqual((acls_of(ours), quotas_of(ours)), (acls_of(admin), quotas_of(admin)))
        row, = self.command("promote", "--all")
        self.assertEqual({each["item"] for each in row["warnings"]}, {"ann SCRAM-SHA-256", "log.retention.ms"})


if __name__ == "__main__":
    unittest.main()
