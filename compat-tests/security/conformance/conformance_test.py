"""Braid's parsers for configuration, JAAS, mapping rules and subjects against Kafka's own classes. One JVM answers all cases."""

import json
import os
import pathlib
import random
import subprocess
import sys
import unittest

import cases
import random_cases

from harness import fetched, kafka

HERE = pathlib.Path(__file__).resolve().parent
SEED = int(os.environ.get("BRAID_SEED", random.randrange(2**32) if os.environ.get("BRAID_FULL") else 1))
GENERATED = random_cases.generate(random.Random(SEED), 5000 if os.environ.get("BRAID_FULL") else 500)
ANSWERS = {}


def ask_both():
    every = [case for table in (*cases.TABLES.values(), *GENERATED.values(), cases.SUBJECTS_BY_TYPE) for case in table]
    options = {"input": "".join(json.dumps(case.given) + "\n" for case in every).encode(), "env": os.environ | cases.ENVIRONMENT, "timeout": 800, "check": True}
    kafka_file = cases.FOLDER / "kafka.json"
    subprocess.run(kafka.java(HERE / "KafkaProbe.java", kafka_file), stdout=subprocess.DEVNULL, **options)
    braid = subprocess.run([os.environ["BRAID_CONFIG_PROBE"]], stdout=subprocess.PIPE, **options).stdout
    for case, *lines in zip(every, kafka_file.read_bytes().splitlines(), braid.splitlines(), strict=True):
        ANSWERS[id(case)] = [json.loads(line) for line in lines]


def as_expected(case, theirs, ours):
    if case.refusal:
        return "value" in theirs and case.refusal in ours.get("refused", "")
    if case.own_result is not None:
        return ours == {"value": case.own_result} != theirs
    return theirs.get("value") == ours.get("value")


def contradicts(case, theirs, ours):
    if case.given["kind"] == "client_match":  # Braid may refuse a valid pattern only as unsupported
        return "value" in theirs and "unsupported" not in ours.get("refused", "unsupported")
    if "refused" in theirs or "refused" in ours:
        return False
    if case.given["kind"] in ("rules", "kerberos_rules"):
        return any(name not in (None, expected) for expected, name in zip(theirs["value"], ours["value"], strict=True))
    if case.given["kind"] == "login":  # only these are read
        theirs, ours = ({name: value for name, value in answer["value"].items() if name.startswith("user_")} for answer in (theirs, ours))
    return theirs != ours


class Conformance(unittest.TestCase):
    def assert_none(self, wrong):
        lines = ["{}\n  Kafka: {}\n  Braid: {}".format(case.given, *ANSWERS[id(case)]) for case in wrong[:12]]
        self.assertFalse(len(wrong), "\n".join([f"BRAID_SEED={SEED}", *lines]))

    def test_real_world_forms_have_kafkas_meaning_or_are_refused(self):
        for name, table in cases.TABLES.items():
            with self.subTest(name):
                self.assert_none([case for case in table if not as_expected(case, *ANSWERS[id(case)])])
                self.assertGreater(sum("value" in ANSWERS[id(case)][0] for case in table), len(table) // 3)

    def test_generated_forms_never_have_another_meaning(self):
        for name, table in GENERATED.items():
            with self.subTest(name):
                self.assert_none([case for case in table if contradicts(case, *ANSWERS[id(case)])])
                accepted = sum(all("value" in answer for answer in ANSWERS[id(case)]) for case in table)
                self.assertGreater(accepted, len(table) // 10, "too few cases are compared")
        for table in (GENERATED["rules"], GENERATED["kerberos_rules"]):
            mapped = sum(name is not None and name not in subject for case in table
                         for subject, name in zip(case.given["subjects"], ANSWERS[id(case)][1].get("value", []), strict=False))
            self.assertGreater(mapped, 2 * len(table), "too few subjects match a rule")

    def test_old_string_types_in_subjects_are_decoded(self):
        for case in cases.SUBJECTS_BY_TYPE:
            self.assertEqual(ANSWERS[id(case)][1], {"value": "CN=Müller"})


if __name__ == "__main__":
    try:
        ask_both()
    except fetched.NotRun as reason:
        print(f"not run: {reason}")
        sys.exit(77)
    unittest.main()
