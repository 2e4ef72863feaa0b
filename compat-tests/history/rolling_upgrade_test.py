"""A running cluster of the previous release is upgraded one broker at a time, under load and with faults in between. Every replication mode's history
must keep the rules, on every replica.

harness/releases.py provides the old brokers. BRAID_PREVIOUS_PROGRAM may name that of PREVIOUS_RELEASE, the last one with feature level 1.
"""

import contextlib
import itertools
import json
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import time
import unittest

from braid_compat.strict.odd_batches import batch, record
from fault_run import MODES, SETTINGS, WRITER, FaultRun
from harness.broker import PROGRAM, Broker
from harness.broker import run as run_command
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.cluster_calls import await_isr
from harness.cluster_faults import FAULTS, Fault
from harness.http_pages import scrape
from harness.records_on_the_wire import record_batch
from harness.releases import released_program
from harness.schema_client import call
from harness.server_process import clean_environment, wait_until
from harness.share_calls import GROUP_RESOURCE, RELEASE, ShareSession, delivery_counts, progress, set_start_offsets, topic_id
from harness.tagged_batches import Row, encode
from harness.tiered_topics import TIERED, await_remote_only, tiering_settings
from harness.transaction_calls import Session, sized
from rules import findings
from security.token_client import TokenClient, token_settings

PREVIOUS_RELEASE = "8c9d365"
PREVIOUS_LEVEL, LEVEL = 1, 9
RELOCATION_KEY_LEVEL = 5
SEED = int(os.environ.get("BRAID_SEED") or random.SystemRandom().randrange(1 << 32))
LEVEL_RAISED = "a higher feature level"
ENTRIES_PER_SNAPSHOT = 1024
PROBE_INTERVAL_SECONDS = 1
TOPIC, BROKER = 2, 4
UNSUPPORTED_VERSION, INVALID_CONFIG = 35, 40
COMPACTED = {"cleanup.policy": "compact", "segment.ms": 1, "min.cleanable.dirty.ratio": 0, "delete.retention.ms": 0}


def previous_program():
    return os.environ.get("BRAID_PREVIOUS_PROGRAM") or released_program(PREVIOUS_RELEASE)


def feature_levels(cluster):
    """Without updates of Kafka's features, their epoch is the cluster's feature level."""
    software = {"client_software_name": "test", "client_software_version": "1"}
    responses = [call(broker.port, "api_versions", 4, software) for broker in cluster.brokers.values()]
    return {response["finalized_features_epoch"] for response in responses}


def store_relocation_key(broker):
    """The error codes for a new topic, an existing one, one broker and all brokers."""
    admin, auto, space = Admin(broker.port), {"commitlog.relocate": "auto"}, {"commitlog.relocate": "space"}
    return [admin.create("shared", 1, 3, configs=space), admin.configure(TOPIC, "compacted", space),
            admin.configure(BROKER, broker.id, auto), admin.configure(BROKER, "", auto)]


class RollingUpgrade(unittest.TestCase):
    old_level = PREVIOUS_LEVEL

    def old_program(self):
        return previous_program()

    def put(self, key, value):
        data = [{"index": 0, "records": batch(record(0, sized(key), sized(value), b"\0"), 1)}]
        self.session.call(("compacted", 0), "produce", 7, acks=-1, timeout_ms=30_000, topic_data=[{"name": "compacted", "partition_data": data}])

    def compacted(self):
        return {key: value for fetched in self.session.fetch_all("compacted") for _, key, value in fetched.records if key != "filler"}

    def delete_a_key(self, cluster):
        """Tombstones are removed at every stage of the upgrade."""
        await_isr(cluster.brokers[1], "compacted", cluster.brokers)
        self.put("deleted", "value")
        self.put("deleted", None)
        wait_until(lambda: self.put("filler", "x") or self.compacted() == {"kept": "value"}, "the tombstone to be removed", poll_seconds=0.2)

    def replace_program(self, name, node, program):
        def inject(cluster, _victim):
            self.delete_a_key(cluster)
            self.assertEqual(feature_levels(cluster), {self.old_level}, "the level rose in a mixed cluster")
            if cluster.brokers[1].program == PROGRAM and self.old_level < RELOCATION_KEY_LEVEL:
                self.assertEqual(store_relocation_key(cluster.brokers[1]), [INVALID_CONFIG] * 4)
            self.assertEqual(cluster.brokers[node].stop(), 0)
            cluster.brokers[node].program = program
        return Fault(f"{name} of broker {node}", inject, stays_writable=True)

    def force_snapshot(self, cluster, _victim):
        """The other brokers' announcements must survive a snapshot that the previous release writes."""
        admin = Admin(cluster.brokers[3].port)
        for number in range(ENTRIES_PER_SNAPSHOT + 10):
            wait_until(lambda number=number: admin.configure(TOPIC, "compacted", {"segment.bytes": (1 << 30) + number}) == 0, "a change")

    def await_level(self, cluster, _victim):
        wait_until(lambda: feature_levels(cluster) == {LEVEL}, "the new feature level")
        if self.old_level < LEVEL:
            for broker in cluster.brokers.values():
                broker.logged(LEVEL_RAISED)
        self.assertEqual(store_relocation_key(cluster.brokers[1]), [0] * 4)
        self.delete_a_key(cluster)

    def steps(self, previous):
        fault = {each.name: each for each in FAULTS}
        return [self.replace_program("upgrade", 1, PROGRAM), fault["kill -9"], self.replace_program("upgrade", 2, PROGRAM),
                self.replace_program("rollback", 2, previous), self.replace_program("upgrade", 2, PROGRAM), fault["new disk"],
                fault["kill -9 of all brokers"], Fault("a snapshot by the previous release", self.force_snapshot, True),
                self.replace_program("upgrade", 3, PROGRAM), Fault("the new feature level", self.await_level, True), fault["kill -9"], fault["new disk"]]

    def test_no_record_is_lost_and_writes_continue(self):
        previous, directory = self.old_program(), pathlib.Path(tempfile.mkdtemp(prefix="braid-upgrade-"))
        print(f"BRAID_SEED={SEED}\nkept after a failure: {directory}", flush=True)
        settings = SETTINGS | {"log.cleaner.backoff.ms": 100, "log.cleaner.grace.ms": 0}
        # FaultRun may add any second fault to the last steps, also a network partition.
        with Cluster(0, settings, partitionable=True) as cluster, contextlib.ExitStack() as stack:
            for layout in ("commitlog", "partition", "commitlog"):
                broker = cluster.add_broker({"storage.layout": layout}, start=False)
                broker.program = previous
                stack.callback(shutil.copy, broker.log_path, directory)
            cluster.start_brokers()
            wait_until(lambda: feature_levels(cluster) == {self.old_level}, "the previous release's feature level")
            self.session = stack.enter_context(contextlib.closing(Session(*(broker.port for broker in cluster.brokers.values()))))
            self.session.create("compacted", configs=COMPACTED, replicas=3)
            self.put("kept", "value")
            run = self.fault_run = FaultRun(cluster, directory, random.Random(SEED))
            run.run(self.steps(previous))
            # The last leader may not have removed its own copy of the tombstone yet.
            self.assertEqual({key: value for key, value in self.compacted().items() if value is not None}, {"kept": "value"})
        self.assertEqual([text for mode, text in run.seen.regressions if mode != "async"], [])
        for mode in MODES:
            history = run.recorders[mode].history
            self.assertEqual(findings(history)[:20], [], mode)
            self.assertEqual({send.type for send in history.sends.values() if send.proc == WRITER}, {"ok"}, f"{mode}: the producer must deliver everything")
            print(f"counted: {mode}: {sum(send.type == 'ok' for send in history.sends.values())} records")
        shutil.rmtree(directory)


class UpgradeFromLevel4(RollingUpgrade):
    old_level = 4

    def old_program(self):
        return released_program("8810ecb7")


class UpgradeFromTheLatestRelease(RollingUpgrade):
    old_level = 8

    def old_program(self):
        return released_program("725995d8")

    def steps(self, previous):
        return [Fault("relocation by the previous release", lambda _cluster, _victim: self.fault_run.await_relocation(), True), *super().steps(previous)]


class UpgradeFromLevel7(UpgradeFromTheLatestRelease):
    old_level = 7

    def old_program(self):
        return released_program("b689b7fa")


class UpgradeFromLevel6(UpgradeFromTheLatestRelease):
    old_level = 6

    def old_program(self):
        return released_program("fab5cb60")

    def test_probes_begin_at_the_new_level(self):
        """The previous release would take the sender of an ApiVersions request for a client, and audit its transaction markers."""
        with Cluster(0) as cluster:
            new, old = cluster.add_broker(start=False), cluster.add_broker(start=False)
            old.program = self.old_program()
            old.start()  # the new broker would create the cluster at the new level
            new.start()
            wait_until(lambda: Admin(new.port).create("t", on=[[1, 2]]) == 0, "the topic")
            wait_until(lambda: Admin(new.port).produce("t") == {0}, "a replicated write")

            def receives_probes():
                def count():
                    return scrape(old).sum("kafka_network_requestmetrics_requests_total", request="ApiVersions")

                before = count()
                time.sleep(4 * PROBE_INTERVAL_SECONDS)
                return count() > before + 1

            self.assertFalse(receives_probes())
            self.assertEqual(old.stop(), 0)
            old.program = PROGRAM
            old.start()
            wait_until(receives_probes, "probes")


class QueueFormatInAMixedCluster(unittest.TestCase):
    def test_auto_is_stored_only_at_the_new_level_and_a_converted_queue_survives_a_rollback(self):
        previous, auto = previous_program(), {"consumequeue.format": "auto"}
        with Cluster(0, {"storage.layout": "commitlog"}) as cluster:
            upgraded, other = cluster.add_broker(start=False), cluster.add_broker(start=False)
            upgraded.program = other.program = previous
            cluster.start_brokers()
            admin = Admin(upgraded.port)

            def restart(broker, program):
                self.assertEqual(broker.stop(), 0)
                broker.program = program
                broker.start()
                broker.await_ready()

            def refusals():
                return [admin.configure(TOPIC, "tiny", auto), admin.configure(BROKER, "", auto), admin.create("own", 1, 1, configs=auto)]

            self.assertEqual(admin.create("tiny", on=[[1]]), 0)
            for _ in range(110):
                wait_until(lambda: admin.produce("tiny", batch=record_batch(500, b"xy", compressed=True)), "a write")
            restart(upgraded, PROGRAM)
            upgraded.logged("consumequeue.format=auto has converted")
            self.assertEqual(refusals(), [INVALID_CONFIG] * 3)
            records = wait_until(lambda: admin.fetch("tiny")["records"], "the records")
            for program in (previous, PROGRAM):
                restart(upgraded, program)
                wait_until(lambda: admin.fetch("tiny")["records"] == records, "the same records")
            restart(other, PROGRAM)
            wait_until(lambda: feature_levels(cluster) == {LEVEL}, "the new feature level")
            self.assertEqual(refusals(), [0, 0, 0])


class DelegationTokensInAMixedCluster(unittest.TestCase):
    def test_tokens_are_refused_until_the_level_has_risen(self):
        with Cluster(0, token_settings(["ann"]) | {"listeners": "PLAINTEXT://127.0.0.1:{port}"}) as cluster:
            old = cluster.add_broker(start=False)
            old.program = previous_program()
            old.start()
            new = cluster.add_broker()

            def create():
                with TokenClient(new.port, "ann") as ann:
                    return ann.call("create_delegation_token", 3)["error_code"]

            self.assertEqual(create(), UNSUPPORTED_VERSION)
            new.logged("delegation tokens need feature level 3")
            self.assertEqual(old.stop(), 0)
            old.program = PROGRAM
            old.start()
            wait_until(lambda: create() == 0, "a token at the new feature level")


class TieringInAMixedCluster(unittest.TestCase):
    def test_a_topic_of_the_previous_release_is_tiered_once_the_level_has_risen(self):
        bucket = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")), "bucket")
        with Cluster(0) as cluster:
            brokers = [cluster.add_broker(start=False) for _ in range(2)]
            for broker in brokers:
                broker.program = previous_program()
            cluster.start_brokers()
            with contextlib.closing(Session(*(broker.port for broker in brokers))) as session:
                session.create("t", configs={"retention.ms": -1}, replicas=2)
                data = [{"name": "t", "partition_data": [{"index": 0, "records": record_batch(1, b"old")}]}]
                session.call(("t", 0), "produce", 9, acks=-1, timeout_ms=30_000, topic_data=data)
            for broker in brokers:
                self.assertEqual(Admin(brokers[0].port).configure(TOPIC, "t", TIERED), INVALID_CONFIG)
                self.assertEqual(broker.stop(), 0)
                broker.program = PROGRAM
                broker.settings.update(tiering_settings(bucket))
                broker.start()
                broker.await_ready()
            wait_until(lambda: Admin(brokers[0].port).configure(TOPIC, "t", TIERED) == 0, "the new feature level")
            for broker in brokers:
                await_remote_only(broker.port, "t")
            with contextlib.closing(Session(*(broker.port for broker in brokers))) as session:
                self.assertEqual(session.values("t"), ["old"])


class TieredDirectories(unittest.TestCase):
    def expect_refusal(self, broker, root):
        """The broker has dropped the local records of the topic t."""
        def contents():
            return {path: (path.stat().st_size, path.stat().st_mtime_ns) for path in root.rglob("*") if path.is_file()}

        wait_until(lambda: "raised the format version" in broker.log(), "the new format version")
        broker.process.kill()
        broker.process.wait()
        before = contents()
        known = [each for each in broker.overrides() if "remote." not in each]
        refused = subprocess.run([previous_program(), "serve", *known], capture_output=True, text=True, check=False, timeout=60, env=clean_environment())
        self.assertEqual(refused.returncode, 1)
        self.assertIn("has an unknown format", refused.stderr)
        self.assertEqual(contents(), before)

    def test_the_previous_release_refuses_them_and_changes_nothing(self):
        for layout, names in itertools.product(("commitlog", "partition"), ("a", "ab")):
            with self.subTest(layout=layout, names=names), tempfile.TemporaryDirectory(prefix="braid-") as directory:
                def settings(owner, root=pathlib.Path(directory), layout=layout, names=names):
                    return tiering_settings(root / "bucket") | {"storage.layout": layout, "log.dirs": ",".join(str(root / owner / name) for name in names)}

                with Broker(settings("single")) as broker:
                    self.assertEqual((Admin(broker.port).create("t", configs=TIERED), Admin(broker.port).produce("t")), (0, {0}))
                    await_remote_only(broker.port, "t")
                    self.expect_refusal(broker, pathlib.Path(directory, "single"))
                with Cluster(2, broker_settings={1: settings("1"), 2: settings("2")}) as cluster:
                    leader = cluster.brokers[1]
                    wait_until(lambda port=leader.port: Admin(port).create("t", on=[[1, 2]], configs=TIERED) == 0, "the feature level")
                    wait_until(lambda port=leader.port: Admin(port).produce("t") == {0}, "the leader")
                    for broker in cluster.brokers.values():
                        await_remote_only(broker.port, "t")
                    for broker in cluster.brokers.values():
                        self.expect_refusal(broker, pathlib.Path(directory, str(broker.id)))


class DelayedDeliveryInAMixedCluster(unittest.TestCase):
    def test_the_keys_are_refused_until_the_level_has_risen_and_work_afterwards(self):
        with Cluster(0, {"offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1}) as cluster:
            new, old = cluster.add_broker(start=False), cluster.add_broker(start=False)
            new.program = old.program = previous_program()
            cluster.start_brokers()
            wait_until(lambda: feature_levels(cluster) == {PREVIOUS_LEVEL}, "the previous release's feature level")
            session = self.enterContext(contextlib.closing(Session(new.port, old.port)))
            session.create("due", replicas=2)

            def upgrade(broker):
                self.assertEqual(broker.stop(), 0)
                broker.program = PROGRAM
                broker.start()
                broker.await_ready()

            def set_keys(broker):
                topic = {"name": "later", "num_partitions": 1, "replication_factor": 2, "configs": [{"name": "schedule.target", "value": "due"}]}
                group = {"resource_type": GROUP_RESOURCE, "resource_name": "g", "configs": [{"name": "share.redelivery.backoff.ms", "value": "300"}]}
                return [call(broker.port, "create_topics", 7, {"topics": [topic], "timeout_ms": 60_000})["topics"][0],
                        call(broker.port, "incremental_alter_configs", 1, {"resources": [group]})["responses"][0]]

            upgrade(new)
            self.assertEqual([each["error_code"] for each in set_keys(old)], [INVALID_CONFIG] * 2)
            for refusal in set_keys(new):
                self.assertEqual(refusal["error_code"], INVALID_CONFIG)
                self.assertIn("feature level 3", refusal["error_message"])
            upgrade(old)
            wait_until(lambda: feature_levels(cluster) == {LEVEL}, "the new feature level")
            self.assertEqual([each["error_message"] for each in set_keys(old) if each["error_code"]], [])
            session.close()  # its connections ended with the restarts
            self.check_delays(session)

    def check_delays(self, session):
        wait_until(lambda: set_start_offsets(session, "g", "due", [0]) or progress(session, "g"), "the group's state")
        member = ShareSession(session.port_of(("due", 0)), "g", topic_id(session, "due"))
        self.addCleanup(member.client.close)
        due_ms = int(1000 * time.time()) + 500
        data = [{"index": 0, "records": encode([Row("key", {"deliver-at": str(due_ms)})])}]
        session.call(("later", 0), "produce", 9, acks=-1, timeout_ms=30_000, topic_data=[{"name": "later", "partition_data": data}])
        self.assertEqual(delivery_counts(member.fetch()), {0: 1})
        self.assertGreaterEqual(1000 * time.time(), due_ms)
        released = time.monotonic()
        self.assertEqual(member.acknowledge((0, 0, RELEASE)), 0)
        self.assertEqual(delivery_counts(member.fetch()), {0: 2})
        self.assertGreaterEqual(time.monotonic() - released, 0.3)


class MirrorInAMixedCluster(unittest.TestCase):
    def test_a_promotion_waits_for_share_groups_that_the_previous_release_coordinates(self):
        small = {"offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1}
        with Cluster(1, small) as source, contextlib.closing(Session(source.brokers[1].port)) as theirs:
            theirs.create("jobs")
            set_start_offsets(theirs, "workers", "jobs", [0])
            with Cluster(0, small | {"mirror.bootstrap.servers": source.bootstrap, "mirror.refresh.interval.ms": 100}) as cluster:
                old, new = cluster.add_broker(start=False), cluster.add_broker(start=False)
                old.program = new.program = previous_program()
                cluster.start_brokers()

                def upgrade(broker):
                    self.assertEqual(broker.stop(), 0)
                    broker.program = PROGRAM
                    broker.start()

                def mirror(*words):
                    return run_command("mirror", *words, "--bootstrap-server", new.address, "--format", "json")

                with contextlib.closing(Session(old.port, new.port)) as ours:
                    ours.committed("other", "jobs")  # creates the coordinator, which moves to the old broker for the upgrade
                    upgrade(new)
                    wait_until(lambda: '"lag":0' in mirror("status").stdout, "the copy")
                    self.assertEqual(mirror("promote", "--all", "--timeout", "5").returncode, 1)
                    wait_until(lambda: "share groups waits" in mirror("status").stdout, "the cause")
                    self.assertEqual([each["status"] for each in json.loads(mirror("check").stdout)["findings"] if each["kind"] == "group"], ["not_copied"])
                    upgrade(old)
                    self.assertEqual(mirror("promote", "--all").returncode, 0)
                    self.assertEqual(progress(ours, "workers")["jobs", 0][0], 0)


if __name__ == "__main__":
    unittest.main()
