"""Transactions keep the rules of transaction_rules.py while a single broker is killed, and while the brokers of a cluster fail over.

BRAID_KILLS sets the number of faults, which BRAID_FULL raises to 200. BRAID_SEED repeats the random choices.
"""

import collections
import os
import random
import tempfile
import time
import unittest

from harness.broker import Broker, eventually
from harness.cluster import Cluster
from harness.schema_client import call
from harness.secure_broker import AUTHORIZER, SASL, TLS
from transaction_rules import findings
from transaction_workload import Workload

KILLS = int(os.environ.get("BRAID_KILLS") or (200 if os.environ.get("BRAID_FULL") else 6))
SEED = int(os.environ.get("BRAID_SEED") or random.SystemRandom().randrange(1 << 32))
SETTINGS = {"commitlog.file.bytes": 1 << 20, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 3,
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": 50}
SECURED = TLS | SASL | AUTHORIZER | {
    "listeners": "PLAINTEXT://127.0.0.1:{port},INTERNAL://127.0.0.1:{internal_port}", "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SASL_SSL",
    "inter.broker.listener.name": "INTERNAL", "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512", "super.users": "User:ANONYMOUS"}
CLUSTER_ACTION = {"resource_type": 4, "resource_name": "kafka-cluster", "principal": "User:alice", "host": "*", "operation": 9, "permission_type": 3}
WRITERS = ("writer-1", "writer-2")
EVERYONE = (*WRITERS, "copier", "librdkafka", "librdkafka reader")


def is_in_sync(port):
    time.sleep(0.1)
    return all(len(each["isr_nodes"]) == 3 for topic in call(port, "metadata", 4, {"topics": None})["topics"] for each in topic["partitions"])


class Transactions(unittest.TestCase):
    def judge(self, ports, fault, kills=KILLS):
        print(f"BRAID_SEED={SEED} BRAID_KILLS={kills}", flush=True)
        chance = random.Random(SEED)
        with Workload(ports, SEED) as workload:
            for number in range(kills):
                workload.await_commits(*(WRITERS if number % 10 else EVERYONE))
                time.sleep(chance.expovariate(500))
                fault(workload, chance)
                if number % 20 == 19:
                    print(f"{number + 1} faults", flush=True)
            workload.await_commits(*EVERYONE)
        history = workload.history
        self.assertEqual(findings(history)[:20], [])
        outcomes = collections.Counter(each.outcome for each in history.transactions if each.writes)
        print(f"{dict(outcomes)}, {len(history.polls)} polls, {workload.retried_ends} retried EndTxn requests")
        self.assertTrue(any(poll.aborted for poll in history.polls), "no fetch met an aborted transaction")
        self.assertGreaterEqual(workload.retried_ends, kills // 40, "too few faults met an EndTxn")

    def test_the_rules_hold_over_kills_of_a_single_broker(self):
        settings = {**SETTINGS, "log.dirs": self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))}
        self.broker = Broker(settings)
        self.addCleanup(lambda: self.broker.kill())

        def restart(_workload, chance):
            self.assertIsNone(self.broker.process.poll(), self.broker.log())
            self.broker.kill()
            self.broker = Broker({**settings, "listeners": f"PLAINTEXT://127.0.0.1:{self.broker.port}", "flush.mode": chance.choice(("sync", "async"))})

        self.judge([self.broker.port], restart)

    def test_the_rules_hold_over_failovers(self):
        self.judge_failovers(self.enterContext(Cluster(brokers=3, settings=SETTINGS)), KILLS)

    @unittest.skipUnless(os.environ.get("BRAID_FULL"), "security/cluster_test.py covers a transaction without faults")
    def test_the_rules_hold_between_brokers_that_log_in_and_have_only_cluster_action(self):
        cluster = self.enterContext(Cluster(brokers=3, settings=SETTINGS | SECURED))
        # A broker that lacks ClusterAction may be unready, so the ACL comes first.
        eventually(lambda: call(cluster.brokers[1].port, "create_acls", 3, {"creations": [CLUSTER_ACTION]})["results"][0]["error_code"] == 0, "the ACL")
        for broker in cluster.brokers.values():
            broker.await_ready()
        self.judge_failovers(cluster, min(KILLS, 20))

    def judge_failovers(self, cluster, kills):
        def fail_over(workload, chance):
            broker = chance.choice(list(cluster.brokers.values()))
            chance.choice((broker.kill, broker.kill, broker.kill, broker.stop))()
            workload.await_commits(*WRITERS)
            if chance.random() < 0.1:
                broker.wipe()
            broker.start()
            eventually(lambda: is_in_sync(broker.port), "all replicas to be in sync")

        self.judge([broker.port for broker in cluster.brokers.values()], fail_over, kills)


if __name__ == "__main__":
    unittest.main()
