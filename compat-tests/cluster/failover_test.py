"""What clients are told around a change of leaders that is late, or that a broker has missed, and that repeated calls write nothing twice."""

import contextlib
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import partition_calls as calls
from harness import share_calls
from harness.cluster import Cluster
from harness.cluster_admin import ONE_RECORD, PREFERRED, Admin
from harness.cluster_calls import PARTIAL_FAILURES_LEVEL, await_feature_level, live_brokers
from harness.faults import Faults
from harness.http_pages import scrape
from harness.server_process import wait_until
from harness.transaction_calls import Session

COORDINATOR_NOT_AVAILABLE = 15
TRANSACTION_KEY = 1
REJECT = 3
SHORT_LEASES = {"broker.session.timeout.ms": 4000, "replica.lag.time.max.ms": 600_000}
ONE_SHARE_COORDINATOR = {f"{topic}.{key}": 1 for topic in ("offsets.topic", "share.coordinator.state.topic")
                         for key in ("num.partitions", "replication.factor")}


def create(cluster, topic, replicas, configs=None):
    leader = cluster.brokers[replicas[0]]
    wait_until(lambda: len(live_brokers(leader)) == len(cluster.brokers), "all brokers")
    assert calls.create_topic(leader.port, topic, replicas, configs or {}) == 0
    wait_until(lambda: calls.list_offset(leader.port, topic)[0] == 0, f"a leader of {topic}")


class Failover(unittest.TestCase):
    def test_a_coordinator_is_withheld_while_no_broker_hears_it_but_not_behind_one_broken_link(self):
        with Cluster(3, {**SHORT_LEASES, "transaction.state.log.num.partitions": 1}, partitionable=True) as cluster:
            await_feature_level(cluster, PARTIAL_FAILURES_LEVEL)

            def find(broker):
                return Admin(broker.port).call("find_coordinator", 3, key="id", key_type=TRANSACTION_KEY)

            for broker in cluster.brokers.values():
                wait_until(lambda broker=broker: find(broker)["error_code"] == 0, "a coordinator")
            coordinator = cluster.brokers[find(cluster.brokers[1])["node_id"]]
            asked = next(broker for broker in cluster.brokers.values() if broker is not coordinator)
            cluster.etcd.kill()  # so that nobody is fenced
            cluster.partition([coordinator.id], [asked.id])
            wait_until(lambda: scrape(asked).sum("braid_replication_unreachable_brokers") == 1, "the broken link to be noticed")
            self.assertEqual(find(asked)["node_id"], coordinator.id)
            coordinator.kill()
            wait_until(lambda: find(asked)["error_code"] == COORDINATOR_NOT_AVAILABLE, "the coordinator to be withheld")

    def test_a_broker_that_missed_its_replacement_stays_ready_in_an_outage_of_etcd_and_names_its_successor(self):
        with ThreadPoolExecutor() as pool, Faults() as faults, Cluster(0, SHORT_LEASES) as cluster:
            old, new, follower = (cluster.add_broker(start=False) for _ in range(3))
            old.environment.update(faults.environment)
            cluster.start_brokers()
            await_feature_level(cluster, PARTIAL_FAILURES_LEVEL)
            create(cluster, "kept", [1, 2])
            create(cluster, "moved", [1, 2, 3], {"flush.mode": "async"})
            self.assertEqual(Admin(old.port).reassign("moved", [2, 1, 3]), 0)
            old.await_ready()

            follower.pause()  # the hand-over waits for it, until the leader can no longer store the outcome
            self.assertEqual(calls.produce(old.port, {"moved": ONE_RECORD}, acks=1)[0].error, 0)
            pool.submit(Admin(new.port).elect, PREFERRED, "moved")
            wait_until(lambda: calls.produce(old.port, {"moved": ONE_RECORD}, acks=1, timeout_ms=100)[0].error, "the hand-over to begin")
            faults.begin("syncs-wait")
            follower.resume()
            wait_until(lambda: calls.leadership(new.port, "moved").leader == 2, "the hand-over to end")
            cluster.etcd.kill()

            wait_until(lambda: calls.leadership(old.port, "moved").leader == 2, "the former leader to name its successor", 30)
            self.assertEqual(calls.leadership(old.port, "moved").epoch, calls.leadership(new.port, "moved").epoch)
            self.assertEqual(calls.produce(old.port, {"moved": ONE_RECORD})[0].hint, (2, new.port))
            self.assertEqual(calls.fetch(old.port, "moved", 0).hint, (2, new.port), "it does not serve what it can no longer follow")
            self.assertEqual(calls.leadership(old.port, "kept").leader, 1)
            self.assertEqual(old.readiness(), [])
            old.logged("has missed a change of leaders")

    def test_a_dead_letter_whose_call_ended_early_is_written_once(self):
        settings = {**ONE_SHARE_COORDINATOR, "broker.session.timeout.ms": 600_000, "replica.lag.time.max.ms": 600_000}
        with Cluster(2, settings) as cluster, contextlib.closing(Session(cluster.brokers[2].port)) as session:
            target, source = cluster.brokers.values()
            create(cluster, "t", [2])
            share_calls.configure_group(session, "g", {"errors.deadletterqueue.topic.name": "dlq.t"})
            share_calls.set_start_offsets(session, "g", "t", [0])
            follower = cluster.add_broker()  # it has no coordinator
            create(cluster, "dlq.t", [1, 3], {"errors.deadletterqueue.group.enable": "true"})
            create(cluster, "other", [1, 2])
            for _ in range(2):
                self.assertEqual(calls.produce(source.port, {"t": ONE_RECORD})[0].error, 0)
            member = share_calls.ShareSession(source.port, "g", share_calls.topic_id(session, "t"))
            self.addCleanup(member.client.close)
            self.assertEqual(share_calls.delivery_counts(member.fetch()), {0: 1, 1: 1})

            follower.pause()
            self.assertEqual(member.acknowledge((0, 0, REJECT)), 0)
            wait_until(lambda: Admin(target.port).stored("dlq.t")[0]["partition_size"], "the letter to be appended")
            self.assertEqual(Admin(source.port).reassign("other", [2]), 0)
            source.logged("cannot write to the dead-letter topic; retrying")
            self.assertEqual(member.acknowledge((1, 1, REJECT)), 0)  # it must not join the repeated batch
            follower.resume()
            wait_until(lambda: share_calls.progress(session, "g")["t", 0] == (2, 0), "both records to be archived")
            self.assertEqual([letter["offset"] for letter in share_calls.dead_letters(session, "dlq.t")], ["0", "1"])
            self.assertEqual(calls.count_producers(target.port, "dlq.t"), (0, 1))


if __name__ == "__main__":
    unittest.main()
