"""A failover of many replicated partitions: 600 by default, 30,000 with BRAID_FULL=1. CPU time is compared, and wall time only printed."""

import os
import time
import unittest

from harness.broker import SANITIZED
from harness.cluster import Cluster
from harness.partition_sweeps import all_metadata, create_all, end_offsets, leaders, produce_to_all
from harness.records_on_the_wire import record_batch
from harness.server_process import TIMEOUT_FACTOR, wait_until
from harness.wire import Client

PARTITIONS_PER_TOPIC = 100
TOPICS = [f"topic-{number:03}" for number in range(300 if os.environ.get("BRAID_FULL") else 6)]
PARTITIONS = len(TOPICS) * PARTITIONS_PER_TOPIC
NOT_WRITTEN = {3, 5, 6, 19}  # UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS
REQUEST_TIMED_OUT = 7  # of a partition beside one that has moved; the retry must return the same offset
CPU_SECONDS_MAX = 10


class Failover(unittest.TestCase):
    def on_leaders(self, cluster, sweep):
        """Repeats `sweep` until it has succeeded once for every partition, and returns the offsets."""
        offsets = {}

        def is_done():
            running = [broker for broker in cluster.brokers.values() if broker.running]
            with Client(running[0].port) as client:
                led = leaders(all_metadata(client), TOPICS)
            for broker in running:
                left = {name: [index for index in indexes if (name, index) not in offsets] for name, indexes in led.get(broker.id, {}).items()}
                with Client(broker.port) as client:
                    results = sweep(client, left)
                errors = {error for error, _ in results.values()}
                self.assertLessEqual(errors, {0, *NOT_WRITTEN, *([REQUEST_TIMED_OUT] if 6 in errors else [])})
                offsets.update({key: offset for key, (error, offset) in results.items() if error == 0})
            return len(offsets) == PARTITIONS

        wait_until(is_done, "all partitions to be served", 120 * TIMEOUT_FACTOR, poll_seconds=0.25)
        return set(offsets.values())

    def write(self, cluster, sequence):
        batch = record_batch(timestamp=int(time.time() * 1000), producer=1, sequence=sequence)
        return self.on_leaders(cluster, lambda client, partitions: produce_to_all(client, partitions, batch))

    def test_all_partitions_resume_after_the_controller_is_killed(self):
        with Cluster(brokers=3) as cluster:
            with Client(cluster.brokers[1].port) as client:
                create_all(client, dict.fromkeys(TOPICS, PARTITIONS_PER_TOPIC), replicas=3)
            self.assertEqual(self.write(cluster, 0), {0})

            victim = cluster.brokers[cluster.controller()]
            survivors = [broker for broker in cluster.brokers.values() if broker is not victim]
            before, begin = [broker.cpu_seconds() for broker in survivors], time.monotonic()
            victim.kill()
            self.assertEqual(self.write(cluster, 1), {1})
            cpu_seconds = max(broker.cpu_seconds() - earlier for broker, earlier in zip(survivors, before, strict=True))
            print(f"\n{PARTITIONS} partitions with three replicas take writes again after {time.monotonic() - begin:.1f} s, "
                  f"for which a broker needs {cpu_seconds:.1f} s of CPU", flush=True)

            self.assertEqual(self.write(cluster, 0), {0}, "the new leaders recognize a repeated batch")
            self.assertEqual(self.on_leaders(cluster, end_offsets), {2})
            if not SANITIZED:
                self.assertLess(cpu_seconds, CPU_SECONDS_MAX)


if __name__ == "__main__":
    unittest.main()
