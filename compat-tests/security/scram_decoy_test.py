"""The first SCRAM response does not reveal whether a user exists."""

import base64
import os
import re
import unittest

from harness.cluster import Cluster
from harness.schema_client import call
from harness.secure_broker import SCRAM_MODULE, SecureBroker
from login_client import LoginClient

UNKNOWN = [f"nobody-{number}" for number in range(40)]
SETTINGS = {"listeners": "PLAINTEXT://127.0.0.1:{port},USERS://127.0.0.1:{internal_port}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "SCRAM-SHA-256", "sasl.jaas.config": f"{SCRAM_MODULE};"}


def offers(port, users=UNKNOWN):
    """The salt and iteration count that each user is offered."""
    found = []
    for user in users:
        with LoginClient(port) as client:
            client.handshake("SCRAM-SHA-256")
            _, salt, iterations = (field[2:] for field in client.authenticate(f"n,,n={user},r=x").token.split(","))
            found.append((base64.b64decode(salt), int(iterations)))
    return found


def alter(port, upsertions=(), deletions=()):
    request = {"upsertions": [{"name": name, "mechanism": 1, "iterations": iterations, "salt": salt, "salted_password": b"x" * 32} for name, salt,
                              iterations in upsertions],
               "deletions": [{"name": name, "mechanism": 1} for name in deletions]}
    assert not any(result["error_code"] for result in call(port, "alter_user_scram_credentials", 0, request)["results"])


def forms(offered):
    kinds = {"hex": rb"[0-9a-f]{26}", "kafka": rb"1[0-9a-z]{25}|[1-9a-z][0-9a-z]{19,24}", "librdkafka": rb"(?s).{64}"}
    return {(next((kind for kind, pattern in kinds.items() if re.fullmatch(pattern, salt)), salt), iterations) for salt, iterations in offered}


class ScramDecoys(unittest.TestCase):
    def test_unknown_users_get_the_forms_of_the_stored_ones(self):
        with SecureBroker() as broker:
            admin, port = broker.ports["PLAINTEXT"], broker.ports["SASL_PLAINTEXT"]
            self.assertEqual(forms(offers(port)), forms(offers(port, ["alice"])))
            alter(admin, [("a", b"2xk9z0q7m3v8w1n5r6t4y0u2p", 8192)], ["alice"])
            before = offers(port)
            self.assertEqual(forms(before), {("kafka", 8192)})
            self.assertEqual(len(set(before)), len(UNKNOWN))
            alter(admin, [("a", b"1bq9z0q7m3v8w1n5r6t4y0u2pz", 8192), ("b", b"zzk9z0q7m3v8w1n5r6t4y0u2p", 8192)])
            self.assertEqual(offers(port), before, "a new password or user changes no other user's salt")
            alter(admin, [("c", os.urandom(64), 4096)])
            self.assertEqual(forms(offers(port)), {("kafka", 8192), ("librdkafka", 4096)})
            alter(admin, deletions=["c"])
            self.assertEqual(offers(port), before)

    def test_the_salts_survive_a_restart_and_differ_between_installations(self):
        with SecureBroker({"cluster.id": "same"}) as broker, SecureBroker({"cluster.id": "same"}) as other:
            before = offers(broker.ports["SASL_PLAINTEXT"])
            self.assertFalse(set(before) & set(offers(other.ports["SASL_PLAINTEXT"])))
            self.assertEqual(broker.stop(), 0)
            broker.start()
            self.assertEqual(offers(int(re.search(r"clients connect to \S+:(\d+)\b.*listener=SASL_PLAINTEXT", broker.log())[1])), before)

    def test_all_brokers_of_a_cluster_agree_and_no_request_shows_the_secret(self):
        with Cluster(2, SETTINGS) as cluster:
            first, second = cluster.brokers.values()
            before = offers(first.internal_port)
            self.assertEqual(offers(second.internal_port), before)
            self.assertEqual(second.stop(), 0)
            second.start()
            self.assertEqual(offers(second.internal_port), before)

            resource = {"resource_type": 4, "resource_name": "scram"}
            described, = call(first.port, "describe_configs", 4, {"resources": [resource | {"configuration_keys": None}]})["results"]
            self.assertEqual((described["error_code"], described["configs"]), (42, []))
            self.assertEqual(call(first.port, "alter_configs", 2, {"resources": [resource]})["responses"][0]["error_code"], 42)
            listed = call(first.port, "list_config_resources", 1, {"resource_types": []})["config_resources"]
            self.assertNotIn("scram", [each["resource_name"] for each in listed])
            self.assertEqual(call(first.port, "describe_user_scram_credentials", 0, {"users": None})["results"], [])


if __name__ == "__main__":
    unittest.main()
