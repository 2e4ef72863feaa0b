"""What brokers do while the name of a peer or of etcd cannot be resolved, or has an outdated address."""

import contextlib
import unittest

from harness.cluster import ClusterBroker
from harness.host_network import missing_requirement
from harness.http_pages import Page
from harness.products import LAYOUT_ONLY, Braid
from harness.server_process import wait_until
from partial_failures.three_hosts import ThreeHosts
from partial_failures.traffic import TRANSACTION, key_coordinated_by

BRAID = Braid(defaults=LAYOUT_ONLY)
REASSIGNED = "the server at its last known address is not the expected one"
REQUESTS = "kafka_network_requestmetrics_requests_total"
STREAM_TO_3 = "stream established broker=3"
PLAIN = {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
         "sasl.mechanism.inter.broker.protocol": "PLAIN",
         "listener.name.internal.plain.sasl.jaas.config":
             'org.apache.kafka.common.security.plain.PlainLoginModule required username="broker" password="secret" user_broker="secret";'}


def await_streams_to_3(cluster, count):
    wait_until(lambda: cluster.brokers[1].log().count(STREAM_TO_3) == count, "a stream from broker 1 to broker 3")


def commit_empty_transaction(coordinator, transactional_id, topic):
    """The coordinator then writes a marker to partition 0."""
    def initialized():
        response = coordinator.call("init_producer_id", 1, transactional_id=transactional_id, transaction_timeout_ms=600_000)
        return response["error_code"] == 0 and response

    producer = wait_until(initialized, "a producer id")
    fields = {"transactional_id": transactional_id, "producer_id": producer["producer_id"], "producer_epoch": producer["producer_epoch"]}
    coordinator.call("add_partitions_to_txn", 4, transactions=[{**fields, "topics": [{"name": topic, "partitions": [0]}]}])
    assert coordinator.call("end_txn", 3, **fields, committed=True)["error_code"] == 0


@unittest.skipIf(missing_requirement(), missing_requirement())
class HostNames(unittest.TestCase):
    def test_a_remembered_address_is_used_only_while_the_same_broker_is_there(self):
        with ThreeHosts(BRAID, etcd_members=1) as cluster:
            one, three, old_host, dns = cluster.brokers[1], cluster.brokers[3], cluster.hosts[3], cluster.network.dns
            await_streams_to_3(cluster, 1)
            del dns.addresses[old_host.name]  # the lookup fails, instead of hanging
            three.stop()
            three.start()
            await_streams_to_3(cluster, 2)
            one.logged("using its last known address host=broker-3.test")

            dns.ignored_names.add(old_host.name)
            three.stop()
            with contextlib.closing(ClusterBroker(cluster.directory / "stranger", 3, network=cluster.network)) as stranger:
                stranger.move_to(old_host)
                stranger.start()
                new_host = cluster.network.add("broker-3", 3)
                three.move_to(new_host)
                three.start()
                one.logged(REASSIGNED)
                dns.ignored_names.clear()
                await_streams_to_3(cluster, 3)

    def test_calls_follow_a_name_that_had_the_address_of_another_broker(self):
        with ThreeHosts(BRAID, etcd_members=1) as cluster:
            dns, one = cluster.network.dns, cluster.admin(1)
            wait_until(lambda: len(one.metadata()["brokers"]) == 3, "all brokers")
            self.assertEqual(one.create("t", on=[[3]]), 0)
            transactional_id = key_coordinated_by(cluster, 1, TRANSACTION, "id")

            dns.addresses["broker-3.test"] = cluster.hosts[2].address
            commit_empty_transaction(one, transactional_id, "t")
            wait_until(lambda: Page(cluster.brokers[2].http_get("/metrics")).sum(REQUESTS, request="WriteTxnMarkers"), "broker 2 to get the marker")
            dns.addresses["broker-3.test"] = cluster.hosts[3].address
            wait_until(lambda: cluster.admin(3).fetch("t")["high_watermark"] == 1, "broker 3 to get the marker", poll_seconds=0.25)

    def test_a_plain_password_is_not_sent_to_a_remembered_address_without_tls(self):
        with ThreeHosts(BRAID, PLAIN, etcd_members=1) as cluster:
            await_streams_to_3(cluster, 1)
            del cluster.network.dns.addresses["broker-3.test"]
            cluster.brokers[3].stop()
            cluster.brokers[3].start()
            wait_until(lambda: "Host not found" in (log := cluster.brokers[1].log()) or log.count(STREAM_TO_3) > 1, "an attempt to connect")
            self.assertEqual(cluster.brokers[1].log().count(STREAM_TO_3), 1)
            cluster.network.dns.addresses["broker-3.test"] = cluster.hosts[3].address
            await_streams_to_3(cluster, 2)

    def test_a_remembered_address_is_used_only_while_the_same_etcd_is_there(self):
        with ThreeHosts(Braid(arguments=["--log-level", "debug"], defaults=LAYOUT_ONLY), {"broker.session.timeout.ms": 60_000}, etcd_members=1) as cluster:
            member, = cluster.etcd.members
            cluster.network.dns.ignored_share = 1
            member.kill()
            member.start()
            self.assertEqual(cluster.admin(1).create("without-dns", 1, 3), 0)

            member.wipe()
            member.peer_url = f"http://{member.host}:2381"  # etcd derives its cluster id from this
            member.start()
            for broker in cluster.brokers.values():
                broker.logged(REASSIGNED)
                self.assertNotIn("etcd lacks metadata", broker.log())


if __name__ == "__main__":
    unittest.main()
