"""Configurations that work with Kafka and its container images either work here or fail loudly."""

import json
import os
import socket
import tempfile
import unittest

from harness.admin_calls import BROKER, array, request, set_config, string
from harness.broker import Broker, eventually, run
from harness.cluster_admin import Admin
from harness.records_on_the_wire import delete_topic
from harness.wire import Client, api_versions


def value_of(key, **environment):
    done = run("serve", "--print-config", "--format", "json", environment=environment)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)[key]["value"]


def check(*overrides, **environment):
    return run("serve", "--check-config", *(f"--override={each}" for each in overrides), environment=environment)


def is_refused(broker):
    with Client(broker.port) as client:
        client.send(api_versions())
        try:
            return client.socket.recv(1) == b""
        except ConnectionResetError:
            return True


class ContainerVariables(unittest.TestCase):
    def test_listeners_follow_the_advertised_ones_unless_they_are_set(self):
        compose = {"KAFKA_ADVERTISED_LISTENERS": "IN://kafka:29092,OUT://localhost:9092", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "IN:PLAINTEXT,OUT:PLAINTEXT"}
        self.assertEqual(value_of("listeners", **compose), "IN://:29092,OUT://:9092")
        self.assertEqual(value_of("listeners", **compose, KAFKA_LISTENERS="IN://:1,OUT://:2"), "IN://:1,OUT://:2")

    def test_the_default_listener_keeps_its_port_behind_a_port_mapping(self):
        for advertised in ("PLAINTEXT://localhost:29092", "plaintext://localhost:29092"):
            self.assertEqual(value_of("listeners", KAFKA_ADVERTISED_LISTENERS=advertised), "PLAINTEXT://:9092")
            self.assertIn("listens on port 9092 but advertises port 29092", check(KAFKA_ADVERTISED_LISTENERS=advertised).stderr)
        self.assertNotIn("advertises port", check(KAFKA_ADVERTISED_LISTENERS="PLAINTEXT://localhost:9092").stderr)

    def test_bitnami_variables_win_in_either_order(self):
        self.assertEqual(value_of("num.partitions", KAFKA_CFG_NUM_PARTITIONS="3", KAFKA_NUM_PARTITIONS="2"), "3")
        self.assertEqual(value_of("num.partitions", KAFKA_NUM_PARTITIONS="2", KAFKA_CFG_NUM_PARTITIONS="3"), "3")

    def test_bitnamis_cluster_id_applies_only_to_new_data(self):
        with Broker(environment={"KAFKA_KRAFT_CLUSTER_ID": "first"}) as broker:
            self.assertEqual(broker.stop(), 0)
            broker.environment["KAFKA_KRAFT_CLUSTER_ID"] = "second"
            broker.start()
            self.assertIn("cluster.id=first", broker.log())

    def test_a_secured_setup_does_not_become_plaintext(self):
        for variable in ("KAFKA_CFG_LISTENERS", "KAFKA_ADVERTISED_LISTENERS"):
            done = check(**{variable: "SASL_SSL://localhost:9092"})
            self.assertEqual(done.returncode, 2, variable)
            self.assertIn("TLS needs a certificate", done.stderr)


class Addresses(unittest.TestCase):
    def test_an_empty_advertised_host_is_the_host_name(self):
        with Broker({"advertised.listeners": "PLAINTEXT://:30092"}) as broker:
            self.assertIn(f"clients connect to {socket.gethostname()}:30092", broker.log())

    def test_only_the_listed_clients_are_told_to_connect_to_localhost(self):
        for clients, host in (("127.0.0.2,127.0.0.1", "localhost"), ("127.0.0.2", "kafka.invalid")):
            with self.subTest(clients), Broker({"advertised.listeners": "PLAINTEXT://kafka.invalid:0", "advertised.localhost.clients": clients}) as broker:
                admin = Admin(broker.port)
                addresses = [*admin.metadata()["brokers"], *admin.call("describe_cluster", 1, endpoint_type=1)["brokers"],
                             *admin.call("find_coordinator", 4, coordinator_keys=["g"])["coordinators"]]
                self.assertEqual([(each["host"], each["port"]) for each in addresses], [(host, broker.port)] * 3)

    def test_a_localhost_listener_accepts_ipv4(self):
        with Broker({"listeners": "PLAINTEXT://localhost:0"}) as broker:
            self.assertFalse(is_refused(broker))

    def test_connection_overrides_match_names_and_other_spellings(self):
        for overrides, refused in (("localhost:0", True), ("[::ffff:127.0.0.1]:0", True), ("localhost:0,127.0.0.1:5", False)):
            with self.subTest(overrides), Broker({"max.connections.per.ip.overrides": overrides}) as broker:
                self.assertEqual(is_refused(broker), refused)

    def test_a_name_in_a_dynamic_override_is_resolved(self):
        with Broker() as broker, Client(broker.port) as admin:
            admin.round_trip(set_config(BROKER, "max.connections.per.ip.overrides", {"1": "localhost:1"}))
            self.assertTrue(eventually(lambda: is_refused(broker), "the limit to apply"))

    def test_a_dynamic_limit_of_zero_refuses_the_addresses_without_an_override(self):
        with Broker() as broker, Client(broker.port) as admin:
            admin.round_trip(set_config(BROKER, "max.connections.per.ip.overrides", {"": "127.0.0.2:5"}))
            self.assertFalse(is_refused(broker))
            admin.round_trip(set_config(BROKER, "max.connections.per.ip", {"": "0"}))
            self.assertTrue(eventually(lambda: is_refused(broker), "the limit to apply"))

    def test_a_brokers_overrides_and_the_clusters_limit_cannot_refuse_every_address(self):
        with Broker() as broker, Client(broker.port) as admin:
            admin.round_trip(set_config(BROKER, "max.connections.per.ip.overrides", {"1": "", "": "127.0.0.1:50"}))
            admin.round_trip(set_config(BROKER, "max.connections.per.ip", {"": "0"}))
            self.assertFalse(is_refused(broker))
            broker.logged("the dynamic value of max.connections.per.ip.overrides is ignored")


class Settings(unittest.TestCase):
    def test_a_cluster_configuration_causes_a_warning(self):
        warning = r"warning .*THIS BROKER RUNS ALONE"
        voters = "1@localhost:1,2@localhost:2,3@localhost:3"
        for setting in (f"voters={voters}", "voters=2@localhost:2", "bootstrap.servers=localhost:1,localhost:2"):
            done = check("controller.quorum." + setting)
            self.assertEqual(done.returncode, 0)
            self.assertRegex(done.stderr, warning)
        self.assertNotRegex(check("controller.quorum.voters=1@localhost:1").stderr, warning)
        self.assertRegex(check(KAFKA_ZOOKEEPER_CONNECT="localhost:1").stderr, warning + ".*need etcd")
        with Broker() as broker:
            self.assertEqual(broker.stop(), 0)
            broker.settings["controller.quorum.voters"] = voters
            broker.start()
            self.assertRegex(broker.log(), warning)

    def test_a_cluster_configuration_is_refused_on_a_new_directory_which_stays_new(self):
        with tempfile.TemporaryDirectory(prefix="braid-") as directory:
            done = run("serve", "--override=listeners=PLAINTEXT://127.0.0.1:0", "--override=http.listener=", f"--override=log.dirs={directory}",
                       environment={"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:1,2@localhost:2"})
            self.assertEqual((done.returncode, os.listdir(directory)), (2, []))
        self.assertIn("KAFKA_CLUSTER_ETCD_ENDPOINTS: http://etcd:2379\n", done.stderr)

    def test_an_error_states_only_the_broken_rule(self):
        for setting, rule in (("log.dirs=a,./a", "must name each directory once"), ("commitlog.file.bytes=1048577", "must be a multiple of 4096"),
                              ("loop.threads=999", "must be at most 256"), ("loop.threads=x", "must be a 32-bit integer")):
            self.assertIn(f"{setting} (--override): {rule}\n", check(setting).stderr)

    def test_booleans_are_case_insensitive(self):
        with Broker({"auto.create.topics.enable": "TRUE", "delete.topic.enable": "True"}) as broker, Client(broker.port) as client:
            self.assertIn(b"\0\0" + string("t"), client.round_trip(request(3, 1, array([string("t")]))))
            delete_topic(client, "t")


if __name__ == "__main__":
    unittest.main()
