"""Brokers against a real etcd that is busy, secured, unreachable or down."""

import concurrent.futures
import contextlib
import os
import subprocess
import tempfile
import unittest

from harness.admin_calls import set_config
from harness.broker import run
from harness.cluster import Cluster
from harness.cluster_admin import TOPIC, Admin
from harness.cluster_calls import append, await_isr, create, first_partition, new_producer_id
from harness.etcd import EtcdTls
from harness.schema_client import call
from harness.server_process import wait_until
from harness.wire import Client

LONG_LEASES = {"broker.session.timeout.ms": 600_000}
GROUP_RESOURCE, UNKNOWN_TOPIC, REQUEST_TIMED_OUT, TOPIC_ALREADY_EXISTS = 32, 3, 7, 36


def self_signed(directory, name):
    certificate, key = f"{directory}/{name}.crt", f"{directory}/{name}.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/O={name}",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    return EtcdTls(certificate, certificate, key)


class EtcdTest(unittest.TestCase):
    def assert_refused(self, cluster, settings, message, exit_code=1):
        ended = cluster.add_broker({"initial.broker.registration.timeout.ms": 1, **settings}, start=False).run("serve")
        self.assertEqual(ended.returncode, exit_code, ended.stderr)
        self.assertRegex(ended.stderr, message)

    def test_of_concurrent_creations_on_all_brokers_exactly_one_succeeds(self):
        with Cluster(3, LONG_LEASES) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
            errors = pool.map(lambda broker: [create(broker, f"t{number}", [broker.id]) for number in range(20)], cluster.brokers.values())
            for outcomes in zip(*errors, strict=True):
                self.assertEqual(sorted(outcomes), [0, TOPIC_ALREADY_EXISTS, TOPIC_ALREADY_EXISTS])
            self.assertEqual(len({new_producer_id(broker) for broker in cluster.brokers.values()}), 3)

    def test_each_admin_request_sees_the_changes_that_another_broker_has_confirmed(self):
        with Cluster(2, LONG_LEASES) as cluster:
            one, two = (Admin(broker.port) for broker in cluster.brokers.values())
            for _ in range(2):
                for change in (lambda: two.grow("t", 2), lambda: two.configure(TOPIC, "t", {"retention.ms": 1}), lambda: two.reassign("t", [1]), lambda: 0):
                    self.assertEqual([one.create("t", 1, 1), change(), two.delete("t")], [0, 0, 0])

    @unittest.skipUnless(os.environ.get("BRAID_FULL"), "writes 32 MiB to etcd; etcd_backend_test.cc has the short version")
    def test_a_broker_that_missed_deleted_and_compacted_entries_loads_a_snapshot_in_parts(self):
        with Cluster(2, LONG_LEASES) as cluster:
            writer, lagging = cluster.brokers.values()
            groups = [f"{number}-" + "x" * 30_000 for number in range(60)]  # together more than an etcd request
            create(lagging, "kept", [2])
            append(cluster, "kept")
            lagging.pause()
            with Client(writer.port) as client:
                timeout_ms = 45_000
                while len(cluster.etcd.keys("/braid/hashes/")) < 2:
                    timeout_ms += 1
                    self.assertLess(timeout_ms, 45_100, "no entry was deleted")
                    client.round_trip(set_config(GROUP_RESOURCE, "consumer.session.timeout.ms", dict.fromkeys(groups, str(timeout_ms))))
            wait_until(lambda: "compacted" in str(cluster.etcd.leader().call("kv/range", {"key": "YQ==", "revision": 5})), "a compaction")
            lagging.resume()
            self.assertEqual(create(lagging, "later", [2]), 0)
            resources = call(lagging.port, "list_config_resources", 1, {"resource_types": [GROUP_RESOURCE]})["config_resources"]
            self.assertEqual(len(resources), len(groups))
            self.assertEqual(append(cluster, "kept"), 1)

    def test_leaders_keep_serving_while_etcd_is_down(self):
        with Cluster(2, LONG_LEASES, {1: {"cluster.etcd.timeout.ms": 600_000}, 2: {"cluster.etcd.timeout.ms": 1000}}) as cluster:
            one, two = cluster.brokers.values()
            create(one, "t", [1, 2])
            append(cluster, "t")
            before = first_partition(one, "t")
            cluster.etcd.kill()
            for broker in (one, two):
                broker.logged("cannot reach etcd")
                self.assertEqual(broker.readiness(), [])
                for gauge in ("braid_metadata_available", "kafka_controller_kafkacontroller_activecontrollercount"):
                    self.assertIn(f"\n{gauge} 0\n", broker.http_get("/metrics"))
            missing = Admin(one.port).call("metadata", 12, topics=[{"name": "missing"}], allow_auto_topic_creation=True)
            self.assertEqual(missing["topics"][0]["error_code"], UNKNOWN_TOPIC)
            self.assertEqual(append(cluster, "t"), 1)
            self.assertGreaterEqual(new_producer_id(one), 0)
            self.assertEqual(create(two, "during", [2]), REQUEST_TIMED_OUT)
            cluster.etcd.start()
            self.assertEqual(create(one, "after", [1]), 0)
            self.assertIn("\nbraid_metadata_available 1\n", one.http_get("/metrics"))
            self.assertEqual(first_partition(one, "t"), before)
            cluster.etcd.kill()
            self.assertEqual(one.stop(), 0)

    def test_a_full_etcd_is_reported_with_its_remedy_until_the_alarm_is_disarmed(self):
        with Cluster(2, LONG_LEASES) as cluster:
            create(cluster.brokers[1], "t", [1, 2])
            append(cluster, "t")

            def assert_reported(line, alarm):
                for broker in cluster.brokers.values():
                    self.assertEqual(len(broker.logged(line)), 1)
                    self.assertIn(f"\nbraid_metadata_etcd_alarm {alarm}\n", broker.http_get("/metrics"))
                    self.assertIn(f"\nbraid_metadata_available {1 - alarm}\n", broker.http_get("/metrics"))
                    self.assertEqual(broker.readiness(), [])
                described = run("cluster", "describe", "--bootstrap-server", cluster.bootstrap)
                self.assertEqual((described.returncode, "etcdctl alarm disarm" in described.stdout), (10 * alarm, bool(alarm)), described.stdout)

            cluster.etcd.set_alarm("NOSPACE", True)
            assert_reported("NOSPACE alarm and accepts no writes, so failover is impossible. Free space", 1)
            self.assertEqual(append(cluster, "t"), 1)
            cluster.etcd.set_alarm("NOSPACE", False)
            assert_reported("failover is possible again", 0)

    def test_a_broker_that_cannot_register_keeps_no_client_waiting(self):
        with Cluster(2, LONG_LEASES) as cluster:
            broker = cluster.brokers[2]
            broker.stop()
            cluster.etcd.set_alarm("NOSPACE", True)
            broker.start(wait=False)

            def connect():
                with contextlib.suppress(ConnectionRefusedError):
                    return Client(broker.port)
            with wait_until(connect, "the listener") as client:
                self.assertEqual(client.until_closed(), b"")
            cluster.etcd.set_alarm("NOSPACE", False)
            broker.await_start()
            create(broker, "t", [2])
            self.assertEqual(append(cluster, "t"), 0)

    def test_brokers_register_again_when_all_leases_expire_at_once(self):
        with Cluster(2, LONG_LEASES) as cluster:
            one, two = cluster.brokers.values()
            create(one, "t", [1, 2])
            append(cluster, "t")
            before = first_partition(one, "t")
            one.pause()
            two.pause()
            for lease in cluster.etcd.leader().call("lease/leases", {})["leases"]:
                cluster.etcd.leader().call("lease/revoke", lease)
            for broker in (two, one):
                broker.resume()
                broker.logged("registers again")
                self.assertEqual(create(broker, f"by-{broker.id}", [broker.id]), 0)
            self.assertEqual(first_partition(one, "t"), before)

    def test_requests_and_watches_fail_over_between_members(self):
        with Cluster(2, {**LONG_LEASES, "cluster.etcd.timeout.ms": 60_000}, etcd_members=3) as cluster:
            cluster.etcd.members[0].pause()  # the one in use, which now neither responds nor closes its connections
            self.assertEqual(create(cluster.brokers[1], "t", [1, 2]), 0)
            await_isr(cluster.brokers[2], "t", [1, 2])
            cluster.etcd.members[0].resume()
            cluster.etcd.members[1].kill()
            self.assertEqual(create(cluster.brokers[2], "u", [1, 2]), 0)
            self.assertEqual(append(cluster, "u"), 0)

    def test_tls_checks_both_certificates(self):
        with tempfile.TemporaryDirectory() as directory:
            tls, other = self_signed(directory, "etcd"), self_signed(directory, "other")
            trust = {"cluster.etcd.ssl.truststore.location": tls.authority}
            identity = {"cluster.etcd.ssl.keystore.location": tls.certificate, "cluster.etcd.ssl.key.location": tls.key}
            with Cluster(1, LONG_LEASES, {1: {**trust, **identity}}, etcd_tls=tls) as cluster:
                self.assertEqual(create(cluster.brokers[1], "t", [1]), 0)
                self.assert_refused(cluster, trust, "cannot reach etcd")
                self.assert_refused(cluster, {**identity, "cluster.etcd.ssl.truststore.location": other.authority}, "cannot reach etcd.*certificate")
                cluster.brokers[1].stop()
                cluster.etcd.wipe()
                cluster.etcd.start()
                self.assertEqual(cluster.brokers[1].run("restore-metadata").returncode, 0)

    def test_wrong_endpoints_are_explained(self):
        with Cluster(1, LONG_LEASES) as cluster:
            key, member = "cluster.etcd.endpoints", cluster.etcd.members[0]
            self.assert_refused(cluster, {key: member.url.removeprefix("http://")}, "must be http://HOST:PORT", 2)
            self.assert_refused(cluster, {key: f"{member.url},{member.url.replace('http', 'https')}"}, "must not mix", 2)
            self.assert_refused(cluster, {key: member.peer_url}, "cannot reach etcd.*HTTP 404")
            self.assert_refused(cluster, {key: f"http://{cluster.brokers[1].address}"}, "cannot reach etcd")
            member.kill()
            self.assert_refused(cluster, {}, f"cannot start: cannot reach etcd at 127.0.0.1:{member.port}: Connection refused")

            patient, interrupted = cluster.add_broker(start=False), cluster.add_broker(start=False)
            for broker in (patient, interrupted):
                broker.start(wait=False)
                broker.logged("retrying")
            self.assertEqual(interrupted.stop(), 0)
            member.start()
            patient.await_start()


if __name__ == "__main__":
    unittest.main()
