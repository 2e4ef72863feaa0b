"""Schedule topics and back-off in share groups while brokers are killed, with librdkafka's producers, consumer and share consumer. No record is early,
lost or repeated. BRAID_FULL=1 makes it 200 kills of one broker and 200 in a cluster, or BRAID_KILLS of each. BRAID_SEED repeats the random choices."""

import concurrent.futures
import contextlib
import dataclasses
import os
import random
import sys
import time
import unittest

from harness.broker import Broker, eventually
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.server_process import reserve_port
from schedule_workload import SOURCE, TARGET, Arrival, Scheduled, ScheduleWorkload, findings
from share_workload import BROKER_SETTINGS, TOPIC, ShareWorkload

KILLS = int(os.environ.get("BRAID_KILLS") or (200 if os.environ.get("BRAID_FULL") else 0))
SEED = int(os.environ.get("BRAID_SEED", random.randrange(1 << 30)))
SETTINGS = BROKER_SETTINGS | {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "log.initial.task.delay.ms": 0,
                              "log.retention.check.interval.ms": 200, "group.share.min.heartbeat.interval.ms": 500, "group.share.heartbeat.interval.ms": 500}
BACKOFF_MS = 100
PATIENT_EVERY = 20  # kills; then every client must show progress, which takes longer than the life of a broker otherwise does


class Rules(unittest.TestCase):
    def test_each_violation_is_found(self):
        first, second = Scheduled(0, 5000, "stored", 0, 100), Scheduled(0, 6000, "stored", 1, 100)
        a, b = Arrival(0, 0, "a", "a", 5000, 5000, 5000), Arrival(0, 1, "b", "b", 6000, 6000, 6000)
        changed = dataclasses.replace
        cases = [("early", first, [changed(a, received=4999), b]), ("early", first, [changed(a, timestamp=4999), b]),
                 ("differs", first, [changed(a, partition=1), b]), ("overtaken", first, [b, a]), ("overtaken", changed(first, offset=2), [b, a]),
                 ("0 times", first, [b]), ("2 times", changed(first, outcome="unknown"), [a, a, b]), ("1 times", changed(first, outcome="aborted"), [a, b]),
                 ("1 times", changed(first, has_tombstone=True, cancelled=200), [a, b])]
        for finding, record, arrivals in cases:
            found, = findings({"a": record, "b": second}, arrivals)
            self.assertIn(finding, found)
        self.assertEqual(list(findings({"a": first, "b": second}, [a, b])), [])
        self.assertEqual(list(findings({"a": changed(first, offset=2, acknowledged=7000), "b": second}, [b, a])), [])


@unittest.skipUnless(KILLS, "it needs BRAID_FULL or BRAID_KILLS")
class Faults(unittest.TestCase):
    def run_under_kills(self, ports, kill):
        """`kill` gets a random generator, and a function that waits until both features deliver again."""
        def await_progress(everywhere=False):
            schedule.await_progress(everywhere)
            share.await_progress(everywhere)

        chance = random.Random(SEED)
        with contextlib.closing(ScheduleWorkload(ports, SEED)) as schedule, \
                contextlib.closing(ShareWorkload(ports, SEED, backoff_ms=BACKOFF_MS, librdkafka_python=sys.executable)) as share:
            for number in range(KILLS):
                await_progress(number % PATIENT_EVERY == 0)
                time.sleep(chance.random() / 5)
                kill(chance, await_progress)
            await_progress(True)
            self.assertEqual((schedule.finish() + share.finish())[:20], [])

    def kill_one_broker(self):
        def kill(*_):
            broker.process.kill()
            broker.process.wait()
            broker.process.stdout.close()
            broker.start()

        with Broker(SETTINGS | {"listeners": f"PLAINTEXT://127.0.0.1:{reserve_port()}"}) as broker:
            self.run_under_kills([broker.port], kill)

    def kill_leaders(self):
        def replicated_topics():
            time.sleep(0.02)
            topics = {topic["name"]: topic["partitions"] for topic in Admin(cluster.brokers[1].port).metadata(None)["topics"]}
            return all(len(each["isr_nodes"]) == 3 and each["leader_id"] > 0 for partitions in topics.values() for each in partitions) and topics

        def kill(chance, await_progress):
            topics = eventually(replicated_topics, "all replicas to be in sync")
            topic = chance.choice([SOURCE, TARGET, TOPIC, chance.choice(sorted(name for name in topics if name.startswith("__")))])
            victim = cluster.brokers[chance.choice(topics[topic])["leader_id"]]
            victim.kill()
            if chance.random() < 0.25:
                await_progress()
            victim.start()

        with Cluster(settings=SETTINGS, broker_settings={3: {"storage.layout": "partition"}}) as cluster:
            self.run_under_kills([broker.port for broker in cluster.brokers.values()], kill)

    def test_kills_of_one_broker_and_in_a_cluster(self):
        """Both mostly wait, so they run at the same time."""
        print(f"BRAID_SEED={SEED}", flush=True)
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            for name, run in [(each.__name__, pool.submit(each)) for each in (self.kill_one_broker, self.kill_leaders)]:
                with self.subTest(name):
                    run.result()


if __name__ == "__main__":
    unittest.main()
