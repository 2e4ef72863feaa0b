"""Kafka's own tools move a partition to another directory, and show where it is."""

import json
import subprocess
import unittest

import two_directories
from harness import fetched, kafka, log_dirs
from harness.broker import eventually

TOOL_SECONDS = 300


class KafkaTools(two_directories.TwoDirectories):
    def tool(self, name, *arguments):
        try:
            command = kafka.java(f"org.apache.kafka.tools.{name}", "--bootstrap-server", f"127.0.0.1:{self.port}", *arguments)
        except fetched.NotRun as missing:
            self.skipTest(str(missing))
        return subprocess.run(command, capture_output=True, text=True, timeout=TOOL_SECONDS, check=True).stdout

    def test_reassign_partitions_moves_and_log_dirs_describes(self):
        self.start_with_records()
        plan = self.root / "plan.json"
        plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [1], "log_dirs": [str(self.second)]}]}))
        reassign = ("reassign.ReassignPartitionsCommand", "--reassignment-json-file", plan)
        self.assertIn("Successfully started moving", self.tool(*reassign, "--execute", "--replica-alter-log-dirs-throttle", "1000000"))
        eventually(lambda: log_dirs.replicas(self.port)["t", 0] == self.second, "the move")
        self.assertIn("Reassignment of replica t-0-1 completed successfully", self.tool(*reassign, "--verify"))
        described = json.loads(self.tool("LogDirsCommand", "--describe").splitlines()[-1])["brokers"][0]["logDirs"]
        self.assertEqual({each["logDir"]: sorted(partition["partition"] for partition in each["partitions"]) for each in described},
                         {str(self.first): [], str(self.second): ["t-0", "t-1"]})


if __name__ == "__main__":
    unittest.main()
