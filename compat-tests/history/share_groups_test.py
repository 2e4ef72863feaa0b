"""Share groups while brokers are killed: every record is accepted or dead-lettered, none has two holders, and none returns after a confirmed
acknowledgement. BRAID_FULL=1 makes it 200 kills of one broker and 200 failovers. BRAID_SEED repeats the random choices."""

import contextlib
import os
import random
import time
import unittest

from harness.broker import Broker, eventually
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.server_process import reserve_port
from harness.share_calls import ACCEPT, REJECT, RELEASE
from share_workload import BROKER_SETTINGS, Hold, ShareWorkload, findings

FULL = bool(os.environ.get("BRAID_FULL"))
SEED = int(os.environ.get("BRAID_SEED", random.randrange(1 << 30)))
SETTINGS = BROKER_SETTINGS | {"offsets.topic.num.partitions": 1}


class Rules(unittest.TestCase):
    def test_each_violation_is_found(self):
        accepted = Hold(1, 2, 1, ACCEPT, 5, 6)
        cases = {"two holders": ([accepted, Hold(1, 3, 2, RELEASE, 4, 5)], False),
                 "returned after": ([accepted, Hold(7, 8, 1)], False),
                 "neither accepted": ([Hold(1, 2, 1, RELEASE, 3, 4)], False),
                 "contradicts": ([accepted], True),
                 "back-off": ([Hold(0, 0.1, 1, RELEASE, 0.6, 0.7), Hold(0.5, 1.5, 2, ACCEPT, 3, 4)], False),
                 "delivery limit": ([Hold(1, 2, 4, REJECT, 3, 4)], True)}
        for finding, (holds, is_dead) in cases.items():
            found, = findings({(0, 0): holds}, {(0, 0)}, {(0, 0)} if is_dead else set(), backoff_ms=1000 * (finding == "back-off"))
            self.assertIn(finding, found)
        self.assertEqual(list(findings({(0, 0): [Hold(0, 0.5, 1, ACCEPT, 0.7), accepted]}, {(0, 0)}, set())), [])


class Faults(unittest.TestCase):
    def setUp(self):
        print(f"BRAID_SEED={SEED}")
        self.chance = random.Random(SEED)

    def test_kills_of_one_broker(self):
        with Broker(SETTINGS | {"listeners": f"PLAINTEXT://127.0.0.1:{reserve_port()}"}) as broker, \
                contextlib.closing(ShareWorkload([broker.port], SEED)) as workload:
            for _ in range(200 if FULL else 3):
                workload.await_progress()
                time.sleep(self.chance.random() / 10)
                broker.process.kill()
                broker.process.wait()
                broker.process.stdout.close()
                broker.start()
            workload.await_progress()
            self.assertEqual(workload.finish(), [])

    def test_failovers(self):
        with Cluster(settings=SETTINGS) as cluster, \
                contextlib.closing(ShareWorkload([broker.port for broker in cluster.brokers.values()], SEED)) as workload:
            def partitions(topic):
                return Admin(cluster.brokers[1].port).partitions(topic)

            def is_replicated():
                topics = ("work", "dlq.work", "__share_group_state", "__consumer_offsets")
                return all({len(each["isr_nodes"]) for each in partitions(topic)} == {3} for topic in topics)

            for number in range(200 if FULL else 2):
                workload.await_progress()
                eventually(is_replicated, "all replicas to be in sync")
                leaders = [each["leader_id"] for each in partitions("__share_group_state" if number % 2 else "work")]
                victim = cluster.brokers[self.chance.choice([leader for leader in leaders if leader > 0] or [1])]
                victim.kill()
                workload.await_progress()
                victim.start()
            self.assertEqual(workload.finish(), [])


if __name__ == "__main__":
    unittest.main()
