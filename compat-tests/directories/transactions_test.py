"""Transactions across moves, and across directories that are lost or restored."""

import concurrent.futures
import contextlib
import itertools
import shutil
import threading
import unittest

import confluent_kafka

import two_directories
from harness import log_dirs
from harness.broker import PATIENCE_SECONDS, eventually
from harness.cluster import Cluster
from harness.cluster_admin import BROKER
from harness.cluster_calls import create, live_brokers
from harness.transaction_calls import TRANSACTION, Producer, Session

MOVE_RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
ABORTED = "aborted a transaction that no coordinator will end"


def put_back(backup, directory):
    shutil.rmtree(directory)
    backup.rename(directory)


class OnCommitLog(two_directories.TwoDirectories):
    def transact(self, name, committed, stopped):
        producer = confluent_kafka.Producer({"bootstrap.servers": f"127.0.0.1:{self.port}", "transactional.id": name, "linger.ms": 0,
                                             "retry.backoff.ms": 10, "log_level": 0})
        producer.init_transactions(PATIENCE_SECONDS)
        producer.list_topics("t", PATIENCE_SECONDS)
        for number in itertools.takewhile(lambda _: not stopped.is_set(), itertools.count()):
            values = [f"{name} {number} {index}" for index in range(5)]
            producer.begin_transaction()
            for value in values:
                producer.produce("t", value, partition=0)
                producer.flush(PATIENCE_SECONDS)
            producer.commit_transaction(PATIENCE_SECONDS)
            committed.extend(values)

    def test_librdkafka_transactions_only_wait_for_moves(self):
        self.start()
        self.session.create("t")
        stopped, committed = threading.Event(), {f"id-{number}": [] for number in range(4)}
        with concurrent.futures.ThreadPoolExecutor(len(committed)) as pool:
            producers = [pool.submit(self.transact, name, values, stopped) for name, values in committed.items()]
            try:
                for target in (self.second, self.first) * 3:
                    before = {name: len(values) for name, values in committed.items()}
                    eventually(lambda counts=before: all(len(committed[name]) > count for name, count in counts.items())
                               or any(each.done() for each in producers), "a commit of each producer")
                    log_dirs.move(self.port, ("t", 0), target)
            finally:
                stopped.set()
            for each in producers:
                each.result()
        eventually(lambda: self.session.offset_at("t") == self.session.offset_at("t", committed=False), "the last markers")
        values = self.session.values("t")
        self.assertEqual({name: [value for value in values if value.startswith(name)] for name in committed}, committed)

    def expect_only_abort(self, first_offset):
        aborted, = self.broker.logged(ABORTED)
        self.assertIn(f"topic=t partition=1 first_offset={first_offset} ", aborted)

    def test_the_partial_copy_of_a_lost_partition_is_reported_and_its_transaction_ends(self):
        self.start_with_records()
        producer = Producer(self.session, "id")
        producer.send("t", "copied", 1)
        self.assertEqual(self.admin.configure(BROKER, 1, {MOVE_RATE: 1}), 0)
        self.assertEqual(log_dirs.begin_move(self.port, ("t", 1), self.first), 0)
        eventually(lambda: any(each["is_future_key"] and each["offset_lag"] == 0 for topic in log_dirs.describe(self.port)[self.first]["topics"]
                               for each in topic["partitions"]), "the first step of the copy")
        producer.send("t", "not copied", 1)
        producer.end(True)
        eventually(lambda: self.session.describe("id")["transaction_state"] == "CompleteCommit", "the commit")
        self.stop()
        shutil.rmtree(self.second)
        self.start()
        lost = log_dirs.missing_id(self.broker)
        self.stop()

        self.start(settings={"log.dirs.lost": lost})
        self.assertIn("topic=t partition=1 first_lost_offset=2 ", self.broker.logged("from the partial copy of a move")[0])
        self.expect_only_abort(1)
        self.assertEqual(self.write("new"), {0, 1})
        self.assertEqual(self.session.values("t", 1), ["old", "new"])

    def test_a_restored_directory_ends_only_the_transaction_that_its_coordinator_has_completed(self):
        self.start_with_records()
        ongoing, completed = Producer(self.session, "ongoing", 1), Producer(self.session, "completed", 1)
        ongoing.send("t", "ongoing", 1)
        completed.send("t", "completed", 1)
        self.stop()
        backup = shutil.copytree(self.second, self.root / "backup")
        self.start()
        completed.session = self.session
        completed.end(False)
        eventually(lambda: self.session.describe("completed")["transaction_state"] == "CompleteAbort", "the abort")
        self.stop()
        put_back(backup, self.second)

        self.start()
        self.expect_only_abort(2)
        ongoing.session = self.session
        ongoing.end(True)
        eventually(lambda: self.session.values("t", 1) == ["old", "ongoing"], "the commit")

    def test_a_transaction_that_restored_metadata_does_not_know_ends_when_its_directory_is_mounted(self):
        self.start_with_records()
        self.stop()
        backup = shutil.copytree(self.first, self.root / "backup")
        self.start()
        Producer(self.session, "unknown").send("t", "open", 1)
        self.stop()
        put_back(backup, self.first)
        away = self.second.rename(self.root / "away")

        self.start()
        away.rename(self.second)
        self.expect_only_abort(1)
        self.assertEqual(self.write("new"), {0, 1})
        self.assertEqual(self.session.values("t", 1), ["old", "new"])


class OnPartitionLayout(OnCommitLog):
    layout = "partition"


class InCluster(unittest.TestCase):
    def test_a_restored_broker_asks_the_coordinators_on_other_brokers(self):
        cluster = self.enterContext(Cluster(2, {"transaction.state.log.num.partitions": 4, "transaction.state.log.replication.factor": 1}))
        broker, other = cluster.brokers[1], cluster.brokers[2]
        eventually(lambda: live_brokers(broker) == live_brokers(other) == [1, 2], "both brokers")
        self.assertEqual(create(broker, "t", [1]), 0)
        session = self.enterContext(contextlib.closing(Session(other.port)))
        names = [name for name in "abcdefgh" if Producer(session, name) and session.port_of((TRANSACTION, name)) == other.port]
        ongoing, completed = Producer(session, names[0]), Producer(session, names[1])
        ongoing.send("t", "ongoing")
        completed.send("t", "completed")
        self.assertEqual(broker.stop(), 0)
        backup = shutil.copytree(broker.directory, cluster.directory / "backup")
        broker.start()
        completed.end(False)
        eventually(lambda: session.describe(completed.name)["transaction_state"] == "CompleteAbort", "the abort")
        self.assertEqual(broker.stop(), 0)
        put_back(backup, broker.directory)

        broker.start()
        aborted, = broker.logged(ABORTED)
        self.assertIn("topic=t partition=0 first_offset=1 ", aborted)
        ongoing.end(True)
        eventually(lambda: session.values("t") == ["ongoing"], "the commit")
        self.assertEqual(session.offset_at("t"), 4)


if __name__ == "__main__":
    unittest.main()
