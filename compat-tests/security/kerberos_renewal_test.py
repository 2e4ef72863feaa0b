"""Braid as a Kerberos client: the command line's errors, and the tickets of the mirror and of brokers, also while the KDC is unreachable."""

import json
import os
import re
import time
import unittest

from harness.broker import Broker, eventually, run
from harness.certificates import properties_file
from harness.cluster import Cluster
from harness.kdc import BROKER, KRB5_MODULE, Kdc, keytab_login
from harness.records_on_the_wire import create_topic
from harness.secure_broker import AUTHORIZER, TLS, SecureBroker
from harness.server_process import wait_until

FULL = bool(os.environ.get("BRAID_FULL"))
OBTAINED = "obtained a Kerberos ticket"
SOON = {"sasl.kerberos.ticket.renew.window.factor": 0, "sasl.kerberos.ticket.renew.jitter": 0, "sasl.kerberos.min.time.before.relogin": 1000}


def server(keytab):
    return {"sasl.enabled.mechanisms": "GSSAPI", "sasl.kerberos.service.name": "kafka", "sasl.jaas.config": keytab_login(keytab, BROKER)}


def client(jaas, more=None):
    return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "GSSAPI", "sasl.jaas.config": jaas, **(more or {})}


def source_broker(keytab, more=None):
    listeners = {"listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://localhost:0", "sasl.scram.bootstrap.users": None}
    return SecureBroker(listeners | server(keytab) | (more or {}))


def kerberos_cluster(keytab, brokers, more):
    return Cluster(brokers, server(keytab) | AUTHORIZER | {"listeners": "SASL_PLAINTEXT://localhost:{port}", "super.users": "User:kafka;User:alice"} | more)


class Renewal(unittest.TestCase):
    def start_kdc(self, *options):
        self.kdc = self.enterContext(Kdc(*options))
        self.keytab, self.users = self.kdc.keytab(BROKER), self.kdc.keytab("alice", "bob")

    def test_a_command_names_why_it_has_no_ticket(self):
        self.start_kdc()
        broker = self.enterContext(source_broker(self.keytab))
        alice = keytab_login(self.users, "alice")

        def assert_fails(settings, cause):
            done = run("topic", "list", "-b", f"localhost:{broker.ports['SASL_PLAINTEXT']}", "--command-config", properties_file(settings))
            self.assertNotEqual(done.returncode, 0)
            self.assertRegex(done.stderr, cause)

        self.kdc.tool("kadmin.local", "modprinc", "-maxlife", "1s", "bob")
        expired = self.kdc.kinit(self.users, "bob")
        self.kdc.keytab("bob")
        for settings, cause in ((client(alice, {"sasl.kerberos.service.name": "typo"}), "typo/localhost@SHOP.TEST not found in Kerberos database"),
                                (client(keytab_login(self.users, "bob")), "as bob: Preauthentication failed"),
                                (client(keytab_login(self.kdc.directory / "missing", "alice")), "cannot use the keytab .*not found"),
                                (client(f'{KRB5_MODULE} useTicketCache=true ticketCache="{expired}";'), "has expired; run kinit"),
                                (client(f"{KRB5_MODULE} useTicketCache=true;"), "ticket cache .*No credentials cache found"),
                                (client(alice, {"sasl.kerberos.ticket.renew.jitter": "much"}), "jitter=much.*between 0 and 1"),
                                ({"security.protocol": "SASL_PLAINTEXT"}, "set sasl.mechanism, or obtain a ticket")):
            with self.subTest(cause):
                assert_fails(settings, cause)
        if FULL:
            self.kdc.pause()
            assert_fails(client(alice), "the KDC did not respond in time")
        self.kdc.kill()
        assert_fails(client(alice), "Cannot contact any KDC")

    @unittest.skipUnless(FULL, "it waits for two renewals")
    def test_the_mirror_renews_a_cached_ticket_and_its_session_and_outlasts_the_kdc(self):
        self.start_kdc()
        cache = self.kdc.kinit(self.users, "alice", "-r", "1d")
        original = cache.read_bytes()
        source = self.enterContext(source_broker(self.keytab, {"connections.max.reauth.ms": 1000}))
        create_topic(source.port, "copied", 1)
        settings = client(f'{KRB5_MODULE} useTicketCache=true ticketCache="{cache}";', SOON)
        settings |= {"bootstrap.servers": f"localhost:{source.ports['SASL_PLAINTEXT']}", "refresh.interval.ms": 50}
        with Broker({f"mirror.{key}": value for key, value in settings.items()}) as mirror:
            eventually(lambda: "copied" in run("topic", "list", "-b", f"127.0.0.1:{mirror.port}").stdout, "the topic's copy")
            eventually(lambda: cache.read_bytes() != original, "the renewed ticket in the cache")
            self.kdc.tool("kvno", "-c", cache, BROKER)
            self.kdc.kill()
            self.assertIn("Cannot contact any KDC", mirror.logged("cannot replace a Kerberos ticket")[0])
            before = source.metric("successful_reauthentication_total", "SASL_PLAINTEXT")
            eventually(lambda: source.metric("successful_reauthentication_total", "SASL_PLAINTEXT") > before, "a login without the KDC")
            self.assertEqual(mirror.stop(), 0)

    def test_the_threads_of_the_mirror_share_one_ticket(self):
        self.start_kdc()
        source = self.enterContext(source_broker(self.keytab))
        create_topic(source.port, "copied", 1)
        self.assertEqual(run("topic", "produce", "copied", "-b", f"127.0.0.1:{source.port}", stdin="record\n").returncode, 0)
        settings = client(keytab_login(self.users, "alice"), {"bootstrap.servers": f"localhost:{source.ports['SASL_PLAINTEXT']}", "refresh.interval.ms": 50})
        with Broker({f"mirror.{key}": value for key, value in settings.items()}) as mirror:
            eventually(lambda: "record" in run("topic", "consume", "copied", "-b", f"127.0.0.1:{mirror.port}").stdout, "the record's copy")
            self.assertEqual(mirror.log().count(OBTAINED), 1)

    def test_brokers_start_without_the_kdc_and_connect_when_it_returns(self):
        self.start_kdc()
        self.kdc.kill()
        with kerberos_cluster(self.keytab, 2, {}) as cluster:
            first = cluster.brokers[1]
            self.assertIn("Cannot contact any KDC", first.logged("Kerberos logins fail until a retry succeeds")[0])
            checked = first.run("serve", "--check-config")
            self.assertEqual(checked.returncode, 2)
            self.assertIn("Kerberos ticket for inter-broker connections", checked.stderr)
            self.kdc.start()
            done = run("topic", "create", "both", "--replication-factor", "2", "-b", f"localhost:{first.port}", "--command-config",
                       properties_file(client(keytab_login(self.users, "alice"))))
            self.assertEqual(done.returncode, 0, done.stderr)
            for broker in cluster.brokers.values():
                broker.logged("stream established")

    @unittest.skipUnless(FULL, "it takes over a minute")
    def test_brokers_recover_from_an_outage_that_outlasts_their_tickets(self):
        self.start_kdc(10)
        with kerberos_cluster(self.keytab, 2, {}) as cluster:
            self.kdc.kill()
            for broker in cluster.brokers.values():
                broker.logged("cannot replace a Kerberos ticket")
                self.assertIn("Cannot contact any KDC", broker.logged("Kerberos logins fail until a retry succeeds")[0])
            time.sleep(65)  # a client forgets the service tickets that it has not needed for a minute
            self.kdc.start()
            done = run("topic", "create", "both", "--replication-factor", "2", "-b", f"localhost:{cluster.brokers[1].port}", "--command-config",
                       properties_file(client(keytab_login(self.users, "alice"))))
            self.assertEqual(done.returncode, 0, done.stderr)
            for broker in cluster.brokers.values():
                wait_until(lambda own=broker: own.log().count(OBTAINED) >= 2, "a new ticket")
                broker.logged("stream established")

    @unittest.skipUnless(FULL, "it takes four minutes")
    def test_three_brokers_run_on_kerberos_alone_through_several_renewals(self):
        self.start_kdc(60)
        # Without the library's five minutes of tolerance, a ticket that was not replaced is refused.
        self.kdc.profile.write_text(self.kdc.profile.read_text().replace("[libdefaults]", "[libdefaults]\n  clockskew = 5"))
        secured = TLS | {"listeners": "SASL_SSL://localhost:{port}", "connections.max.reauth.ms": 20_000, "min.insync.replicas": 2}
        alice = properties_file(client(keytab_login(self.users, "alice"), TLS | {"security.protocol": "SASL_SSL"}))
        with kerberos_cluster(self.keytab, 3, secured) as cluster:
            def command(*arguments, stdin=None):
                return run(*arguments, "-b", f"localhost:{cluster.brokers[1].port}", "--command-config", alice, stdin=stdin)

            def in_sync():
                return len(json.loads(command("topic", "describe", "t", "--format", "json").stdout)["partitions"][0]["isr"])

            for broker in cluster.brokers.values():
                broker.await_ready()
            self.assertEqual(command("topic", "create", "t", "--partitions", "3", "--replication-factor", "3").returncode, 0)
            sent, restarted = [], cluster.brokers[3]
            for renewals in range(1, 5):
                for steady in (cluster.brokers[1], cluster.brokers[2]):
                    while steady.log().count(OBTAINED) <= renewals:
                        self.assertLess(len(sent), 40 * renewals, "no ticket was renewed")
                        sent.append(f"record-{len(sent)}")
                        done = command("topic", "produce", "t", stdin=sent[-1] + "\n")
                        self.assertEqual(done.returncode, 0, done.stderr)
                        time.sleep(2)
                # Streams outlive tickets, so only new connections show that the others have current ones.
                self.assertEqual(restarted.stop(), 0)
                restarted.start()
                wait_until(lambda: restarted.log().count("stream established") >= 2 and in_sync() == 3, "the broker to catch up", poll_seconds=1)
            self.assertEqual(sorted(re.findall(r"record-\d+", command("topic", "consume", "t").stdout)), sorted(sent))
            for broker in cluster.brokers.values():
                self.assertNotRegex(broker.log_path.read_text(), "authentication failed|Kerberos logins? fail|cannot replace")


if __name__ == "__main__":
    unittest.main()
