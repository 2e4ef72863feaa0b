"""Every API, unauthenticated, denied and allowed, against what Apache Kafka 4.4 responded. BRAID_FULL=1 checks that recording against Kafka too."""

import os
import pathlib
import re
import unittest

import rights_table
from harness.broker import Broker
from harness.schema_client import api_named, call
from harness.telemetry_calls import subscribe
from matrix import RECORDED, apache_kafka, settings, transcript
from matrix_cases import CASES


def without_disclosed_id(line):
    """The one deliberate difference: Kafka gives a topic's id to a principal that has no rights on the topic, and Braid does not."""
    return line.replace("topic_id=ID", "topic_id=0") if line.startswith("alter_share_group_offsets\tlacks Read Topic\t") else line


class AuthorizationMatrix(unittest.TestCase):
    def assert_as_recorded(self, port, expected=str):
        recorded, found = set(map(expected, RECORDED.read_text().splitlines())), set(transcript(port))
        differences = [f"{'recorded' if line in recorded else 'found   '} {line}" for line in sorted(recorded ^ found)]
        self.assertEqual(len(differences), 0, "\n" + "\n".join(differences))

    def test_braid_responds_as_kafka_did(self):
        with Broker(settings()) as broker:
            self.assert_as_recorded(broker.port, without_disclosed_id)

    @unittest.skipUnless(os.environ.get("BRAID_FULL"), "starts Apache Kafka")
    def test_kafka_responds_as_recorded(self):
        with apache_kafka() as port:
            self.assert_as_recorded(port)

    def test_every_served_api_has_a_case(self):
        with Broker() as broker:
            subscribe(broker.port)
            served = {api["api_key"] for api in call(broker.port, "api_versions", 0, {})["api_keys"]}
        self.assertEqual(served, {api_named(case.api).key for case in CASES})

    def test_the_api_table_declares_the_right_that_the_matrix_verifies(self):
        table = (pathlib.Path(__file__).resolve().parents[2] / "broker/api/api_table.cc").read_text()
        declared = {api: f"{operation} {resource}" for api, operation, resource in re.findall(r"ApiKey::k(\w+),\s+needs\(k(\w+),\s+k(\w+)\)", table)}
        verified = {case.api.title().replace("_", ""): case.rights.split(",")[0] for case in CASES if case.rights and not case.variant}
        self.assertEqual(declared, verified)

    def test_the_manual_lists_the_rights_that_the_matrix_verifies(self) -> None:
        self.assertEqual(rights_table.PAGE.read_text(encoding="utf-8"), rights_table.current_text(), "run rights_table.py")


if __name__ == "__main__":
    unittest.main()
