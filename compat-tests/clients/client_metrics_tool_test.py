"""kafka-client-metrics.sh prints the same against Braid as against Apache Kafka 4.4."""

import os
import re
import subprocess
import unittest

from harness import fetched, kafka
from harness.broker import Broker
from harness.cluster import Cluster
from harness.products import Kafka

TOOL_SECONDS = 300
# The arguments, and a part of the expected output.
STEPS = (
    ("--alter --name apps --metrics org.apache.kafka.producer.,org.apache.kafka.consumer. --interval 30000 --match client_id=app-.*", "Altered"),
    ("--alter --name apps --interval 99", "InvalidRequestException"),
    ("--alter --name apps --match colour=red", "InvalidConfigurationException"),
    ("--describe --name apps", "match=client_id=app-.*"),
    ("--list", "apps"),
    ("--delete --name apps", "Deleted"),
    ("--alter --generate-name --metrics *", "Altered"),
    ("--describe", "metrics=*"),
)


def run_tool(port, arguments):
    """The exit code and the output. Of an error only the exception's class is compared, because the messages are each broker's own."""
    command = kafka.java("org.apache.kafka.tools.ClientMetricsCommand", "--bootstrap-server", f"127.0.0.1:{port}", *arguments.split())
    result = subprocess.run(command, capture_output=True, text=True, timeout=TOOL_SECONDS, check=False)
    if result.returncode != 0:
        return result.returncode, sorted(set(re.findall(r"errors\.(\w+Exception)", result.stdout + result.stderr)))
    return 0, sorted(re.sub(r"(?<= for )[\w-]{22}\b|(?<= for )[\w-]{21}-", "GENERATED", result.stdout).splitlines())


@unittest.skipUnless(os.environ.get("BRAID_FULL"), "starts Apache Kafka")
class ClientMetricsTool(unittest.TestCase):
    def test_braid_and_kafka_give_the_same_output(self):
        try:
            kafka_port = self.enterContext(Cluster(1, product=Kafka())).brokers[1].port
        except fetched.NotRun as missing:
            self.skipTest(str(missing))
        broker = self.enterContext(Broker())
        for arguments, expected in STEPS:
            with self.subTest(arguments):
                theirs, ours = run_tool(kafka_port, arguments), run_tool(broker.port, arguments)
                self.assertEqual(ours, theirs)
                self.assertIn(expected, "\n".join(ours[1]))


if __name__ == "__main__":
    unittest.main()
