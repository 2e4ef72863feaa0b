"""A broker whose metadata or view of the bucket is outdated must not take its own cluster for a copy, which would stop all uploads."""

import shutil
import subprocess
import time
import unittest

from harness import cluster_calls
from harness.broker import eventually
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.config_calls import BROKER, TOPIC
from harness.tiered_topics import TIERED, await_remote_only, remote, tiering_settings
from replication_test import TieringCase

SETTINGS = {"remote.log.manager.task.retry.backoff.max.ms": 100, "broker.session.timeout.ms": 3000}
RETRIES_SECONDS = 1


class FalseAlarms(TieringCase):
    def setUp(self):
        """Each broker reaches the bucket through a link of its own, so that one can lose it alone."""
        super().setUp()
        self.bucket.mkdir()
        self.cluster = self.enterContext(Cluster(0, SETTINGS, partitionable=True))
        for node_id in (1, 2):
            settings = tiering_settings(self.link(node_id)) | SETTINGS
            self.link(node_id).rmdir()
            self.link(node_id).symlink_to(self.bucket)
            self.cluster.add_broker(settings)
        eventually(lambda: cluster_calls.create(self.cluster.brokers[1], "t", [1], TIERED) == 0, "the feature level")
        self.await_saved(self.cluster.brokers[1], "t", {})
        self.controller = self.cluster.brokers[self.cluster.controller()]
        self.other = self.cluster.brokers[3 - self.controller.id]

    def link(self, node_id):
        return self.directory / f"link-{node_id}"

    def await_saved(self, broker, topic, configs):
        eventually(lambda: any(row["topic"] == topic and configs.items() <= row["configs"].items() for row in remote(broker.port, "list")[1].get("topics", ())),
                   f"{topic} with {configs} in the catalog")

    def set_retention(self, value):
        self.assertEqual(Admin(self.controller.port).configure(TOPIC, "t", {"retention.ms": value}), 0)

    def set_default_retention(self, value):
        self.assertEqual(Admin(self.controller.port).configure(BROKER, "", {"log.retention.ms": value}), 0)

    def upload_through(self, broker, topic):
        eventually(lambda: cluster_calls.create(broker, topic, [broker.id], TIERED) == 0, f"the creation of {topic}")
        self.write(broker, topic, "a")
        eventually(lambda: self.assert_no_alarm() or any(self.bucket.rglob("*.records")), "an upload")
        await_remote_only(broker.port, topic)

    def assert_no_alarm(self):
        for broker in self.cluster.brokers.values():
            self.assertNotIn("another cluster writes", broker.log())

    def test_a_controller_that_was_cut_off_finds_a_new_topic_in_the_catalog_of_its_successor(self):
        self.link(self.controller.id).unlink()
        self.set_retention(10**12)
        eventually(lambda: "activity=catalog" in self.controller.log(), "the controller to fail at saving")
        self.cluster.isolate(self.controller.id)
        eventually(lambda: self.cluster.controller() == self.other.id, "a new controller")
        self.upload_through(self.other, "u")
        self.assertEqual(Admin(self.other.port).configure(TOPIC, "u", {"retention.ms": 10**12}), 0)
        self.await_saved(self.other, "u", {"retention.ms": str(10**12)})
        self.link(self.controller.id).symlink_to(self.bucket)
        time.sleep(RETRIES_SECONDS)
        self.cluster.heal()
        eventually(lambda: "topic=u " in self.controller.log(), "the former controller to catch up")
        time.sleep(RETRIES_SECONDS)
        self.assert_no_alarm()
        self.upload_through(self.controller, "v")

    def test_a_retention_is_lowered_before_a_restarted_broker_first_reads_the_catalog(self):
        self.lower_before_the_first_read(self.set_retention)

    def test_the_default_retention_is_lowered_before_a_restarted_broker_first_reads_the_catalog(self):
        self.set_retention(None)
        self.lower_before_the_first_read(self.set_default_retention)

    def test_a_broker_has_a_shorter_default_retention_than_the_controller(self):
        self.set_retention(None)
        self.assertEqual(self.other.stop(), 0)
        self.link(self.other.id).unlink()
        self.other.settings["log.retention.hours"] = 1
        self.other.start()
        self.other.await_ready()
        self.assertEqual(Admin(self.controller.port).configure(TOPIC, "t", {"max.message.bytes": 500_000}), 0)
        self.await_saved(self.controller, "t", {"max.message.bytes": "500000"})
        self.link(self.other.id).symlink_to(self.bucket)
        self.upload_through(self.other, "u")

    def lower_before_the_first_read(self, set_retention):
        self.assertEqual(self.other.stop(), 0)
        self.link(self.other.id).unlink()
        self.other.start()
        self.other.await_ready()
        set_retention(10**13)
        self.assertEqual(Admin(self.controller.port).configure(TOPIC, "t", {"max.message.bytes": 500_000}), 0)
        self.await_saved(self.controller, "t", {"max.message.bytes": "500000"})  # so the retention is saved too
        self.link(self.controller.id).unlink()
        set_retention(10**12)
        self.link(self.other.id).symlink_to(self.bucket)
        time.sleep(RETRIES_SECONDS)
        self.assertEqual(self.controller.stop(), 0)
        self.upload_through(self.other, "u")

    def test_a_rollback_of_the_whole_cluster_is_reported_by_any_broker_that_reaches_the_bucket(self):
        """The snapshot is of running brokers, so it knows the catalog's writer. A start changes the metadata more often than the lost change did."""
        processes = *self.cluster.etcd.members, self.controller, self.other
        self.set_retention(10**12)
        self.await_saved(self.controller, "t", {"retention.ms": str(10**12)})
        self.upload_through(self.other, "u")  # so both have registered as writers
        self.await_saved(self.controller, "u", {})
        for each in processes:
            each.pause()
        for number, each in enumerate(processes):
            subprocess.run(["cp", "-a", "--sparse=always", each.directory, self.directory / f"snapshot-{number}"], check=True)
        for each in processes:
            each.resume()
        self.set_retention(-1)
        self.await_saved(self.controller, "t", {"retention.ms": "-1"})
        for each in processes:
            each.kill()
        self.link(self.controller.id).unlink()
        for number, each in enumerate(processes):
            shutil.rmtree(each.directory)
            shutil.move(self.directory / f"snapshot-{number}", each.directory)
            each.start()
        eventually(lambda: "another cluster writes" in self.other.log(), "the alarm")


if __name__ == "__main__":
    unittest.main()
