"""Moves from Apache Kafka 4.4 and 2.8 to Braid, and back with the MirrorMaker file of the guide."""

import collections
import concurrent.futures
import contextlib
import itertools
import pathlib
import re
import subprocess
import sys
import tempfile
import threading
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "suites"))

import exactly_once
import kafka_applications
from harness import fetched, kafka
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.products import Product
from harness.records_on_the_wire import record_batch
from harness.schema_client import call
from harness.server_process import HOST, wait_until
from harness.share_calls import configure_group, set_start_offsets
from harness.transaction_calls import FENCED, GROUP, Producer, Refused
from mirror_case import COMPACTED, MirrorCase, bounds, commit, group_configs, keyed, send, starts, stored_batches, trim
from transactional_ids_test import notices_of, recommit, transaction

HERE = pathlib.Path(__file__).resolve().parent
KAFKA = {"offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 2, "transaction.state.log.replication.factor": 1,
         "transaction.state.log.min.isr": 1, "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
         "log.cleaner.backoff.ms": 200, "log.cleaner.dedupe.buffer.size": 4 << 20, "transaction.abort.timed.out.transaction.cleanup.interval.ms": 500}
JVM_SECONDS = 400
TOPICS = {"table": 1, "trimmed": 1, "ledger": 2}


def old_java(*arguments):
    pom = HERE / "kafka_2_8/pom.xml"
    with fetched.folder("kafka_2_8", pom) as (place, stale):
        if stale:
            fetched.run(["mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={place / 'jars'}"])
    return ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx512m", "-cp", f"{place / 'jars'}/*", *map(str, arguments)]


class OldKafka(Product):
    name, ready, start_seconds = "kafka", "] started", JVM_SECONDS

    def __init__(self, main_class="kafka.Kafka"):
        super().__init__("java", [main_class], {})

    def settings(self, broker):
        return {"node.id": None, "broker.id": broker.id, "log.dirs": broker.directory / "data"}

    def command(self, broker):
        return old_java(*broker.arguments, broker.write_config())


class ZooKeeper(OldKafka):
    name, ready = "zookeeper", "binding to port"

    def __init__(self):
        super().__init__("org.apache.zookeeper.server.ZooKeeperServerMain")

    def settings(self, broker):
        return {"clientPort": broker.port, "clientPortAddress": HOST, "dataDir": broker.directory / "data", "admin.enableServer": "false"}


class KafkaCase(MirrorCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def server(self, settings, product=kafka_applications.SOURCE_KAFKA):
        """Returns the port. The server that was started last is self.kafka."""
        self.kafka = self.enterContext(Cluster(1, settings, product=product)).brokers[1]
        return self.kafka.port

    def application(self, command):
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=self.enterContext((self.folder / "application.log").open("a")),
                                   stderr=subprocess.STDOUT)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def await_output(self, application, condition, what, poll_seconds=1):
        def holds():
            self.assertIsNone(application.poll(), (self.folder / "application.log").read_text()[-3000:])
            return condition()

        return wait_until(holds, what, JVM_SECONDS, poll_seconds)

    def fill(self, port, version):
        """A compacted topic that had transactions too, a trimmed one, and a transactional one."""
        theirs = self.session(port)
        theirs.create("table", 1, {**COMPACTED, "min.cleanable.dirty.ratio": 0.0001})
        theirs.create("trimmed", 1, {"retention.ms": -1})
        theirs.create("ledger", 2)
        writer = Producer(theirs, "writer", version)
        for number in range(12):
            send(theirs, "table", keyed((f"unique-{number}", "v"), ("hot", str(number)), (f"gone-{number // 2}", None if number % 2 else "v")))
            writer.send("table", str(number), key="transactional")
            for partition in range(2):
                writer.send("ledger", f"{number}", partition)
            writer.end(number % 3 > 0)
            send(theirs, "trimmed", record_batch(7, compressed=number % 2 == 0))
        trim(theirs, "trimmed", 17)

        def is_compacted():
            send(theirs, "table", keyed(("roll", "v")))
            return sum(int.from_bytes(each[53:57]) for each in stored_batches(theirs, "table")) < bounds(theirs, "table")[1] - 30

        wait_until(is_compacted, "Kafka to compact", poll_seconds=0.3)
        self.assertEqual(Admin(port).configure(2, "table", {"min.compaction.lag.ms": 86_400_000}), 0)
        seen = collections.deque(maxlen=4)
        wait_until(lambda: seen.append(tuple(stored_batches(theirs, "table"))) or seen.count(seen[0]) == 4, "Kafka's cleaner to rest", poll_seconds=0.5)
        return theirs, writer


class FromKafka(KafkaCase):
    def counts(self, address, isolation="read_committed"):
        return [int(value) for value in exactly_once.kcat(address, "-C", "-e", "-t", "counts", "-X", f"isolation.level={isolation}").split()]

    def streams(self, address):
        return self.application(kafka_applications.java("streams", kafka_applications.HERE / "applications/CountOnce.java", address, "events", "counts",
                                                        self.folder, "classic"))

    def kill_both_under_load(self, port, mirror):
        stopped = threading.Event()

        def write(session):
            writer = Producer(session, "writer")
            for number in itertools.takewhile(lambda _: not stopped.wait(0.02), itertools.count()):
                writer.send("ledger", f"load-{number}", number % 2)
                writer.end(number % 4 > 0)

        def await_progress():
            end = bounds(self.ours, "ledger")[1]
            wait_until(lambda: bounds(self.ours, "ledger")[1] > end + 10 or (load.done() and load.result()), "the mirror to go on", JVM_SECONDS)

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            load = pool.submit(write, self.session(port))
            try:
                for _ in range(3):
                    await_progress()
                    mirror.kill()
                    mirror.start()
                await_progress()
                self.kafka.kill_and_restart()
                await_progress()
            finally:
                stopped.set()
            load.result()

    def test_records_a_lagging_group_and_a_streams_application_move_over(self):
        port = self.server({**KAFKA, "log.initial.task.delay.ms": 0, "log.flush.start.offset.checkpoint.interval.ms": 500})
        source = f"{HOST}:{port}"
        theirs, _ = self.fill(port, 2)
        for topic in ("events", "counts"):
            theirs.create(topic, 2)
        mirror = self.mirror_of(source, {"log.cleaner.enable": "false", "mirror.refresh.interval.ms": 500})
        ours = self.ours = self.session(mirror.port)
        for topic, partitions in TOPICS.items():
            self.assert_same(theirs, ours, topic, partitions)
        saved_starts = self.kafka.directory / "data/log-start-offset-checkpoint"  # Kafka forgets the others when it is killed
        wait_until(lambda: "trimmed 0 17" in saved_starts.read_text(), "Kafka to save the log start")
        self.kill_both_under_load(port, mirror)

        positions = {"0": 11, "1": 7}
        for partition, offset in positions.items():
            commit(theirs, "lagging", "ledger", offset, int(partition))
        application = self.streams(source)
        exactly_once.produce(source, "events", range(1, 301))
        self.await_output(application, lambda: len(self.counts(source)) >= 300, "the first counts")
        exactly_once.produce(source, "events", range(301, 601))
        self.await_output(application, lambda: max(self.counts(source, "read_uncommitted")) > 300, "further counts", 0.05)
        application.kill()
        exactly_once.produce(source, "events", range(601, 901))
        wait_until(lambda: not theirs.call(None, "list_transactions", 0, state_filters=["Ongoing", "PrepareAbort", "PrepareCommit"])["transaction_states"],
                   "Kafka to abort the application's transaction")

        promoted = self.command("promote", "--all")
        self.assertEqual({(row["lag"], row["aborted_transactions"]) for row in promoted}, {(0, 0)})
        self.assertEqual(len(promoted), len(TOPICS) + 4)  # with the application's repartition topic and changelog
        for row in promoted:
            self.assert_same(theirs, ours, row["topic"], len(Admin(port).partitions(row["topic"])))
        to_the_end = ("-e", "-X", "isolation.level=read_committed", "-f", "%p:%o:%s\n")
        everything = [line.split(":") for line in exactly_once.kcat(source, "-C", "-t", "ledger", *to_the_end).split()]
        resumed = [line.split(":") for line in exactly_once.kcat(mirror.address, "-G", "lagging", *to_the_end, "ledger").split()]
        self.assertCountEqual(resumed, [each for each in everything if int(each[1]) >= positions[each[0]]])
        self.assertTrue(0 < len(resumed) < len(everything))
        application = self.streams(mirror.address)
        exactly_once.produce(mirror.address, "events", range(901, 1201))
        self.await_output(application, lambda: len(self.counts(mirror.address)) >= 1200, "all counts")
        self.assertEqual(sorted(self.counts(mirror.address)), list(range(1, 1201)))

    def test_a_repeated_commit_gets_the_response_of_kafka(self):
        port = self.server(KAFKA)
        theirs = self.session(port)
        theirs.create("sink")
        saved = {(version, commits): transaction(theirs, f"job-{version}-{int(commits)}", "sink", version, commits)
                 for version in (1, 2) for commits in (True, False)}
        ours = self.session(self.mirror_of(f"{HOST}:{port}").port)
        self.await_status("sink", lambda row: row["lag"] == 0)
        self.assertEqual(notices_of(self.command("promote", "sink")), set())
        for key, committable in saved.items():
            name = committable["transactional_id"]
            self.assertEqual(ours.describe(name), theirs.describe(name))
            for version in (3, 4, 5):
                # Braid fences a version 2 commit after an abort, where Kafka returns INVALID_TXN_STATE: docs/reference/kafka_differences.md.
                expected = FENCED if (key, version) == ((2, False), 5) else recommit(theirs, committable, version)
                self.assertEqual(recommit(ours, committable, version), expected, (key, version))

    def test_share_groups_and_deletions_move_over(self):
        shares = {"share.coordinator.state.topic.num.partitions": 1}
        port = self.server({**KAFKA, **shares, "share.coordinator.state.topic.replication.factor": 1, "share.coordinator.state.topic.min.isr": 1})
        theirs = self.session(port)
        theirs.create("jobs", 2)
        for partition in range(2):
            send(theirs, "jobs", record_batch(100), partition)
        commit(theirs, "gone", "jobs", 5)
        for group in ("workers", "future"):
            configure_group(theirs, group, {"share.delivery.count.limit": 3})
        for group in ("workers", "idle"):
            set_start_offsets(theirs, group, "jobs", [40])
        ours = self.session(self.mirror_of(f"{HOST}:{port}", shares).port)
        wait_until(lambda: ours.committed("gone", "jobs") == 5 and starts(ours, "idle"), "the copies", JVM_SECONDS)
        theirs.call((GROUP, "gone"), "delete_groups", 2, groups_names=["gone"])
        theirs.call((GROUP, "idle"), "delete_groups", 2, groups_names=["idle"])
        wait_until(lambda: ours.committed("gone", "jobs") == -1 and not starts(ours, "idle"), "the deletions", JVM_SECONDS)
        self.command("promote", "--all")
        self.assertEqual(starts(ours, "workers"), {("jobs", 0): 40, ("jobs", 1): 0})
        self.assertEqual([group_configs(ours, group) for group in ("workers", "future")], [{"share.delivery.count.limit": "3"}] * 2)
        status = self.command("status")
        self.assertEqual((status["group_counts"]["copied"], status["group_notice"]), (status["group_counts"]["total"], None))

    def test_the_way_back_keeps_the_partition_count(self):
        braid = self.broker()
        ours = self.session(braid.port)
        ours.create("orders", 3, {"tag.header": "tag", "flush.mode": "async", "index.enable": "true", "retention.ms": -1})
        send(ours, "orders", keyed(("k", "book")), 2)
        port = self.server(KAFKA)
        documented, = re.findall(r"```properties\n(.*?)```", (HERE.parents[1] / "docs/guides/migrating.md").read_text(), re.S)
        settings = {"braid.bootstrap.servers": braid.address, "kafka.bootstrap.servers": f"{HOST}:{port}", "plugin.discovery": "service_load",
                    **{f"kafka.{key}": value for key, value in kafka_applications.WORKER.items()}}
        file = kafka_applications.Workspace(braid.address, self.folder).properties(settings, documented)
        application = self.application(kafka_applications.java("connect", "org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "kafka"))
        self.assertEqual(len(self.await_output(application, lambda: Admin(port).partitions("orders"), "the topic")), 3)
        theirs = self.session(port)
        self.await_output(application, lambda: theirs.values("orders", 2) == ["book"], "the record")


class FromOldestKafka(KafkaCase):
    def test_records_and_offsets_move_over(self):
        zookeeper = self.server({}, ZooKeeper())
        port = self.server({**KAFKA, "zookeeper.connect": f"{HOST}:{zookeeper}"}, OldKafka())
        wait_until(lambda: call(port, "metadata", 4, {"topics": []})["brokers"], "the controller to know the broker")
        theirs, writer = self.fill(port, 1)
        theirs.create("old", 1, {"message.format.version": "0.10.2"})
        theirs.create("recreated")
        for topic in ("old", "recreated"):
            send(theirs, topic, keyed(("k", "v")))
        mirror = self.mirror_of(f"{HOST}:{port}", {"log.cleaner.enable": "false", "mirror.refresh.interval.ms": 500})
        ours = self.session(mirror.port)
        self.assert_same(theirs, ours, "recreated")
        self.await_cause("old", "old_message_format")
        mirror.kill()
        self.assertEqual(Admin(port).delete("recreated"), 0)

        def create_again():
            with contextlib.suppress(Refused):  # the deletion is asynchronous
                return theirs.create("recreated") is None

        wait_until(create_again, "the deletion")
        writer.send("ledger", "later")
        writer.end(True)
        commit(theirs, "lagging", "ledger", 5)
        mirror.start()
        self.await_cause("recreated", "source_recreated")
        wait_until(lambda: bounds(theirs, "ledger")[1] == 26, "the marker")
        self.assertEqual(notices_of(self.command("promote", *TOPICS)), {("transactional_id_not_copied", None)})
        for topic, partitions in TOPICS.items():
            self.assert_same(theirs, ours, topic, partitions)
        self.assertEqual(ours.committed("lagging", "ledger"), 5)


def run_if_kafka_is_available():
    try:
        for tool, package in (("java", None), ("mvn", None), ("kcat", "kcat")):
            fetched.needs(tool, package)
        kafka.jars()
        for jars in kafka_applications.POMS:
            kafka_applications.java(jars)
        old_java()
    except fetched.NotRun as why:
        print(f"not run: {why}")
        sys.exit(77)
    unittest.main()


if __name__ == "__main__":
    run_if_kafka_is_available()
