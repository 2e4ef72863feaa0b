"""`braid bench` on three brokers, while one of them stops."""

import json
import subprocess
import unittest

from harness.broker import PATIENCE_SECONDS, PROGRAM
from harness.cluster import Cluster


class BenchOnACluster(unittest.TestCase):
    def run_while(self, cluster, fault, mode):
        """The volume, and not the time, ends the run: 600 records take at least three seconds."""
        command = [PROGRAM, "bench", "-b", cluster.bootstrap, "--partitions", "6", "--replication-factor", "3", "--topic-config", "min.insync.replicas=2",
                   "--mode", mode, "--rate", "200", "--batch-bytes", "1", "--bytes", "657000", "--seconds", "100", "--warm-up", "0", "--format", "json"]
        process = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        self.assertIn("on 3 broker(s)", process.stderr.readline())
        next(line for line in process.stderr if " records, " in line)
        fault()
        output, progress = process.communicate(timeout=PATIENCE_SECONDS)
        self.assertEqual(process.returncode, 0, progress)
        self.assertNotIn("left behind", progress)
        result = json.loads(output)
        self.assertEqual((result["produced"]["records"], result["verified"], result["reconnects"] > 0), (600, True, True))

    def test_it_continues_after_the_controller_is_killed(self):
        with Cluster() as cluster:
            self.run_while(cluster, cluster.brokers[cluster.controller()].kill, "latency")

    def test_it_follows_the_handover_of_a_stopping_broker(self):
        with Cluster() as cluster:
            self.run_while(cluster, cluster.brokers[2].stop, "produce")

    def test_the_site_writes_each_record_once_while_a_broker_is_killed(self) -> None:
        with Cluster() as cluster:
            command = [PROGRAM, "bench", "-b", cluster.bootstrap, "--site", "--partitions", "6", "--site-topics", "2", "--replication-factor", "3",
                       "--rate", "500", "--until-input", "--steady-seconds", "3600", "--warm-up", "0.2", "--format", "json"]
            process = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
            self.addCleanup(process.kill)
            self.assertIn("measuring\n", process.stderr or ())
            cluster.brokers[2].kill()
            output, progress = process.communicate("\n", timeout=PATIENCE_SECONDS)
        self.assertEqual(process.returncode, 0, progress)
        result = json.loads(output)
        self.assertEqual((result["verified"], result["reconnects"] > 0, len(result["phases"])), (True, True, 4))
