"""Kafka Streams restores a state store from a compacted changelog."""

import pathlib
import subprocess
import tempfile
import unittest

from cleaning_test import QUICK, metric
from harness import fetched
from harness.broker import Broker
from harness.records_on_the_wire import create_topic

SOURCES = pathlib.Path(__file__).resolve().parent / "streams"


def class_path():
    try:
        fetched.needs("javac")
        fetched.needs("mvn")
        with fetched.folder("streams", SOURCES / "pom.xml") as (place, stale):
            if stale:
                fetched.run(["mvn", "-q", "-B", "-f", SOURCES / "pom.xml", "dependency:build-classpath", f"-Dmdep.outputFile={place}/classpath.txt"])
    except fetched.NotRun as reason:
        raise unittest.SkipTest(str(reason)) from None
    return (place / "classpath.txt").read_text()


class StreamsRestore(unittest.TestCase):
    def test_a_new_instance_continues_the_counts_of_the_previous_one(self):
        java = ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", class_path()]
        with Broker({**QUICK, "group.initial.rebalance.delay.ms": 0}) as broker, tempfile.TemporaryDirectory() as state:
            create_topic(broker.port, "input", 1)
            result = subprocess.run([*java, SOURCES / "RestoreCounts.java", f"127.0.0.1:{broker.port}", state],
                                    stdout=subprocess.PIPE, text=True, timeout=300, check=True)
            self.assertEqual(result.stdout.strip(), str([101] * 10))
            self.assertGreater(metric(broker, "braid_cleaner_compactions_total"), 0)


if __name__ == "__main__":
    unittest.main()
