"""Three brokers that authenticate to each other and to etcd."""

import contextlib
import os
import unittest

from confluent_kafka import Producer

from harness import partition_calls
from harness.broker import eventually, run
from harness.certificates import AUTHORITY, SERVER, Identity, client_context, properties_file
from harness.cluster import Cluster
from harness.etcd import EtcdTls
from harness.identity_provider import KEY, PROVIDER_JAAS, IdentityProvider
from harness.records_on_the_wire import fetch, produce, record_batch
from harness.secure_broker import AUTHORIZER, SASL, SCRAM_MODULE, TLS
from harness.wire import frame, header
from login_client import LoginClient

ETCD_AUTHORITY = Identity("CN=etcd authority")
ETCD = Identity("CN=etcd", ETCD_AUTHORITY)
CANNOT_LOG_IN = "the broker cannot log in to the other brokers"
SCRAM_LOGIN = "listener.name.internal.scram-sha-512.sasl.jaas.config"
OPEN_STREAM = frame(header(10_000, 0))
CLUSTER_DENIED, INVALID_REQUEST = 31, 42
SETTINGS = TLS | SASL | AUTHORIZER | {
    "listeners": "PLAINTEXT://127.0.0.1:{port},INTERNAL://127.0.0.1:{internal_port}",  # the first is for the test's own requests
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SASL_SSL",
    "inter.broker.listener.name": "INTERNAL",
    "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
    "super.users": "User:alice;User:CN=broker;User:ANONYMOUS",
    "transaction.state.log.num.partitions": 1,
    "cluster.etcd.ssl.truststore.location": ETCD_AUTHORITY.certificate_file,
    "cluster.etcd.ssl.keystore.location": ETCD.certificate_file,
    "cluster.etcd.ssl.key.location": ETCD.key_file,
}


@contextlib.contextmanager
def secured_cluster(settings, broker_settings=None, brokers=3):
    etcd_tls = EtcdTls(ETCD_AUTHORITY.certificate_file, ETCD.certificate_file, ETCD.key_file)
    with Cluster(brokers, SETTINGS | settings, broker_settings, etcd_tls=etcd_tls) as cluster:
        for broker in cluster.brokers.values():
            broker.await_ready()
        assert partition_calls.create_topic(cluster.brokers[1].port, "t", list(cluster.brokers), {"min.insync.replicas": 2}) == 0
        yield cluster
        assert not any("hush" in broker.log() for broker in cluster.brokers.values())


class SecuredCluster(unittest.TestCase):
    def assert_replicates(self, cluster):
        value = os.urandom(400_000)
        batch = record_batch(value=value)
        with LoginClient(cluster.brokers[1].port) as client:
            eventually(lambda: produce(client, "t", 0, batch=batch).error == 0, "an acks=all write")
        for broker in cluster.brokers.values():
            eventually(lambda each=broker: each.log().count("stream established") >= 2, "streams to both peers")
        self.assertEqual(cluster.brokers[1].stop(), 0)

        def successor_has_it():
            leader = partition_calls.leadership(cluster.brokers[2].port, "t").leader
            with contextlib.suppress(AssertionError), LoginClient(cluster.brokers[max(leader, 2)].port) as client:
                return value in fetch(client, "t", 0)[1]

        eventually(successor_has_it, "the new leader to serve the record")

    def test_scram_carries_replication_transactions_and_clients(self):
        with secured_cluster({}) as cluster:
            first = cluster.brokers[1]
            for listener_port, login, error in ((first.port, None, INVALID_REQUEST), (first.internal_port, ("PLAIN", "bob", "hush-bob"), CLUSTER_DENIED)):
                with LoginClient(listener_port, login and client_context()) as client:
                    self.assertTrue(not login or client.log_in(*login).error == 0)
                    self.assertEqual((client.exchange(OPEN_STREAM)[1], client.until_closed()), (error, b""))
            with LoginClient(first.internal_port, client_context()) as client:
                client.send(OPEN_STREAM)
                self.assertEqual(client.until_closed(), b"")

            producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": "id"})
            producer.init_transactions(90)
            producer.begin_transaction()
            for broker in cluster.brokers.values():  # two of the markers cross to another broker
                self.assertEqual(partition_calls.create_topic(broker.port, f"on{broker.id}", [broker.id], {}), 0)
                producer.produce(f"on{broker.id}", "value")
            producer.commit_transaction(90)
            del producer
            for broker in cluster.brokers.values():
                eventually(lambda each=broker: partition_calls.list_offset(each.port, f"on{each.id}")[:2] == (0, 2), "the commit marker")

            client_settings = properties_file(TLS | SASL | {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-256"})
            done = run("bench", "-b", f"127.0.0.1:{first.internal_port}", "--command-config", client_settings, "--partitions", "3", "--replication-factor", "3",
                       "--warm-up", "0", "--bytes", "8MiB")
            self.assertEqual(done.returncode, 0, done.stderr)

    def test_clients_cannot_use_up_the_connections_of_brokers(self):
        with secured_cluster({"max.connections": 5}, brokers=1) as cluster, contextlib.ExitStack() as clients:
            broker = cluster.brokers[1]
            for _ in range(5):
                self.assertTrue(clients.enter_context(LoginClient(broker.port)).is_served())
            broker.logged("connection limit reached")
            for _ in range(2):
                self.assertEqual(clients.enter_context(LoginClient(broker.internal_port, client_context())).log_in("PLAIN").error, 0)

    def test_mutual_tls_carries_replication(self):
        with secured_cluster({"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SSL", "ssl.client.auth": "required"}) as cluster:
            self.assert_replicates(cluster)

    def test_each_broker_can_use_another_mechanism(self):
        with IdentityProvider() as provider:
            oauth = {"listener.name.internal.oauthbearer.sasl.jaas.config": PROVIDER_JAAS, "sasl.oauthbearer.token.endpoint.url": provider.url}
            mechanisms = {node: {"sasl.mechanism.inter.broker.protocol": name} for node, name in enumerate(("OAUTHBEARER", "PLAIN", "SCRAM-SHA-256"), 1)}
            with secured_cluster(oauth, mechanisms) as cluster:
                self.assert_replicates(cluster)

    def test_brokers_with_generated_passwords_need_no_other_user(self):
        own = {"inter.broker.user.enable": "true", "super.users": "User:__broker;User:ANONYMOUS", "sasl.scram.bootstrap.users": None}
        with secured_cluster(own) as cluster:
            self.assert_replicates(cluster)
            cluster.brokers[1].start()
            cluster.brokers[1].await_ready()
            with LoginClient(cluster.brokers[2].internal_port, client_context()) as client:
                self.assertNotEqual(client.log_in("SCRAM-SHA-512", "__broker-9", "guess").error, 0)

    def test_a_broker_does_not_start_with_a_generated_password_that_has_no_rights(self):
        with secured_cluster({}, brokers=1) as cluster, self.assertRaisesRegex(AssertionError, "needs User:__broker in super.users"):
            cluster.add_broker({"inter.broker.user.enable": "true"})

    def test_only_a_broker_that_cannot_log_in_is_unready(self):
        faults = {"rejected the credentials": {SCRAM_LOGIN: f"{SCRAM_MODULE} username=alice password=wrong;"},
                  "not allowed ClusterAction": {"sasl.mechanism.inter.broker.protocol": "PLAIN",
                                                "sasl.jaas.config": SASL["sasl.jaas.config"].replace('alice password="hush-alice', 'bob password="hush-bob')},
                  "certificate was rejected": {"ssl.keystore.location": ETCD.store, "ssl.truststore.location": ETCD_AUTHORITY.certificate_file}}
        with secured_cluster({}, brokers=1) as cluster:
            healthy, newcomer = cluster.brokers[1], cluster.add_broker(start=False)
            correct = newcomer.settings
            for cause, settings in faults.items():
                newcomer.settings = correct | settings
                newcomer.start()
                self.assertNotEqual(newcomer.readiness(), [], cause)
                eventually(lambda: CANNOT_LOG_IN in newcomer.readiness(), cause)
                self.assertIn(cause, newcomer.logged("cannot log in to a broker")[0])
                if "certificate" in cause:
                    healthy.logged("cannot log in to a broker")
                self.assertEqual(healthy.readiness(), [])
                self.assertEqual(newcomer.stop(), 0)

    def test_a_peer_that_is_down_does_not_keep_a_broker_unready(self):
        with secured_cluster({"broker.session.timeout.ms": 600_000}, brokers=1) as cluster:
            cluster.brokers[1].pause()
            newcomer = cluster.add_broker()
            newcomer.await_ready()
            self.assertEqual(cluster.lease_holders(), [1, 2])

    def test_a_token_endpoint_that_is_down_at_startup_is_retried(self):
        with IdentityProvider() as provider:
            provider.keys = []
            oauth = {"listener.name.internal.oauthbearer.sasl.jaas.config": PROVIDER_JAAS, "sasl.oauthbearer.token.endpoint.url": provider.url,
                     "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER"}
            with secured_cluster(oauth, brokers=1) as cluster:
                self.assertIn("HTTP status 503", cluster.brokers[1].logged("cannot fetch the token")[0])
                provider.keys = [KEY]
                cluster.brokers[1].logged("fetched the token")
                cluster.add_broker()
                assert partition_calls.create_topic(cluster.brokers[1].port, "both", [1, 2], {}) == 0
                cluster.brokers[1].logged("stream established")

    @unittest.skipUnless(os.environ.get("BRAID_FULL"), "a broker retries silently for some seconds")
    def test_a_broker_logs_why_it_cannot_connect(self):
        with secured_cluster({"ssl.keystore.location": Identity("CN=broker", AUTHORITY, hosts=()).store}, brokers=1) as cluster:
            cluster.add_broker()
            for trusted, own, cause in ((AUTHORITY, ETCD, "certificate was rejected"), (ETCD_AUTHORITY, SERVER, "cannot reach etcd")):
                files = {"truststore": trusted.certificate_file, "keystore": own.certificate_file, "key": own.key_file}
                newcomer = cluster.add_broker({f"cluster.etcd.ssl.{name}.location": path for name, path in files.items()}, start=False)
                newcomer.start(wait=False)
                newcomer.logged(cause)
                self.assertNotIn(newcomer.id, cluster.lease_holders())
            eventually(lambda: "IP address mismatch" in cluster.brokers[1].log(), "the host name check to fail")


if __name__ == "__main__":
    unittest.main()
