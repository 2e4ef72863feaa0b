"""A streams group keeps its members and gives no task two owners while its coordinator is killed."""

import concurrent.futures
import contextlib
import threading
import unittest

from harness.broker import eventually
from harness.cluster import Cluster
from harness.streams_member import keep_rebalancing
from harness.transaction_calls import GROUP, Refused, Session

SETTINGS = {"offsets.topic.num.partitions": 1, "group.streams.assignment.interval.ms": 0, "group.streams.initial.rebalance.delay.ms": 0,
            "group.streams.num.standby.replicas": 1, "group.streams.session.timeout.ms": 600_000}


class StreamsGroups(unittest.TestCase):
    def test_the_group_survives_a_failover(self):
        with Cluster(settings=SETTINGS) as cluster, concurrent.futures.ThreadPoolExecutor(1) as pool:
            by_port = {broker.port: broker for broker in cluster.brokers.values()}
            session, stopped = self.enterContext(contextlib.closing(Session(*by_port))), threading.Event()

            def epoch_with_tasks():
                if members.done():
                    members.result()
                with contextlib.suppress(Refused):
                    group, = session.call((GROUP, "streams"), "streams_group_describe", 1, group_ids=["streams"])["groups"]
                    return group["group_epoch"] if any(each["assignment"]["standby_tasks"] for each in group["members"]) else 0
                return 0

            def is_replicated():
                topic, = session.call(None, "metadata", 9, topics=[{"name": "__consumer_offsets"}])["topics"]
                return [len(each["isr_nodes"]) for each in topic["partitions"]] == [3]

            session.create("t", 6, replicas=3)
            members = pool.submit(keep_rebalancing, list(by_port), "t", 6, stopped)
            try:
                epoch = eventually(epoch_with_tasks, "an assignment")
                eventually(is_replicated, "the group's partition to be replicated")
                by_port[session.port_of((GROUP, "streams"))].kill()
                eventually(lambda: epoch_with_tasks() > epoch + 1, "a rebalance under the next coordinator")
            finally:
                stopped.set()
            members.result()


if __name__ == "__main__":
    unittest.main()
