"""A data directory joins only the history that it belongs to, and no etcd makes it lose data."""

import json
import subprocess
import unittest

from harness.broker import PROGRAM
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.cluster_calls import append, await_isr, create, first_partition, metadata, new_producer_id
from harness.disks import BATCH, STORAGE_ERROR, fill, small_disk
from harness.records_on_the_wire import produce
from harness.schema_client import call
from harness.server_process import wait_until
from harness.wire import Client

LONG_LEASES = {"broker.session.timeout.ms": 600_000}
ALONE = {"cluster.etcd.endpoints": None}


class DataDirectoryTest(unittest.TestCase):
    def assert_refused(self, broker, message, settings=None, command="serve"):
        kept, broker.settings = broker.settings, {**broker.settings, **(settings or {})}
        ended = broker.run(command)
        broker.settings = kept
        self.assertEqual(ended.returncode, 1, ended.stderr)
        self.assertRegex(ended.stderr, message)

    def test_a_directory_that_does_not_fit_is_refused_and_stays_intact(self):
        with Cluster(3, LONG_LEASES, {2: {"cluster.etcd.prefix": "/other"}, 3: ALONE}) as cluster:
            member, _, single = cluster.brokers.values()
            create(member, "t", [1])
            append(cluster, "t")
            self.assert_refused(member, "the broker must be stopped", command="restore-metadata")
            member.stop()
            single.stop()
            self.assert_refused(member, "belongs to cluster .*, but etcd holds cluster", {"cluster.etcd.prefix": "/other"})
            self.assert_refused(member, "but etcd holds cluster", {"cluster.etcd.prefix": "/other"}, "restore-metadata")
            self.assert_refused(member, "etcd is not behind", command="restore-metadata")
            self.assert_refused(member, "etcd has no metadata.*restore-metadata", {"cluster.etcd.prefix": "/typo"})
            self.assert_refused(member, "node.id=7, but the data directory belongs to broker 1", {"node.id": 7})
            self.assert_refused(member, "cluster.id=x, but the data directory", {"cluster.id": "x"})
            self.assert_refused(member, "belongs to a member of a cluster", ALONE)
            self.assert_refused(single, "can only become the first node", cluster.settings)
            self.assert_refused(single, "never been part of a cluster", cluster.settings, "restore-metadata")
            self.assert_refused(cluster.add_broker({"cluster.id": "x"}, start=False), "cluster.id=x, but etcd holds")
            self.assertEqual(cluster.etcd.keys("/typo/"), [])
            single.start()
            member.start()
            self.assertEqual(append(cluster, "t"), 1)

    def test_running_brokers_ignore_an_emptied_etcd_and_one_of_them_refills_it(self):
        with Cluster(2, LONG_LEASES, {2: {"storage.layout": "partition"}}) as cluster:
            one, two = cluster.brokers.values()
            create(one, "t", [1, 2])
            append(cluster, "t")
            cluster.etcd.wipe()
            cluster.etcd.start()
            for broker in (one, two):
                broker.logged("it was emptied, replaced or restored")
                self.assertEqual(broker.readiness(), [])
                self.assertIn("\nbraid_metadata_available 0\n", broker.http_get("/metrics"))
            self.assertEqual(append(cluster, "t"), 1)
            self.assertEqual([one.stop(), two.stop()], [0, 0])
            self.assertIn(cluster.etcd.keys(), ([], ["braid/pause"]), "a failed compare-and-swap leaves that hint, and no metadata")
            self.assertEqual(json.loads(two.run("restore-metadata", "--format=json").stdout)["topics"], 1)
            self.assert_refused(one, "already been restored", command="restore-metadata")
            cluster.start_brokers()
            self.assertEqual(append(cluster, "t"), 2)

    def test_a_restore_over_an_old_backup_keeps_what_only_another_broker_knows(self):
        modes = ("sync", "async", "majority")
        with Cluster(1, LONG_LEASES) as cluster:
            one = cluster.brokers[1]
            one.stop()
            cluster.etcd.back_up(cluster.directory / "backup")
            two, three = cluster.add_broker(start=False), cluster.add_broker(start=False)
            cluster.start_brokers()
            for mode in modes:
                create(one, mode, [1, 2, 3], {"replication.mode": mode})
                append(cluster, mode)
            one.stop()
            create(two, "unknown", [2, 3])
            append(cluster, "unknown")
            self.assertEqual([append(cluster, topic) for topic in (*modes, "unknown")], [1] * 4)
            epoch, producer_id = first_partition(two, "sync")["leader_epoch"], new_producer_id(two)
            cluster.etcd.kill()
            two.kill()
            three.kill()

            cluster.etcd.restore(cluster.directory / "backup")
            self.assert_refused(two, "etcd lacks metadata entry.*restore-metadata")
            self.assertEqual(one.run("restore-metadata").returncode, 0)
            one.start()
            self.assertEqual(first_partition(one, "sync")["leader_id"], -1)
            cluster.start_brokers()
            self.assertEqual([append(cluster, topic) for topic in (*modes, "unknown")], [2] * 4)
            self.assertGreater(first_partition(one, "sync")["leader_epoch"], epoch)
            self.assertGreater(new_producer_id(one), producer_id + 1000)

    def test_a_restore_from_before_a_reassignment_keeps_the_moved_records(self):
        modes = ("sync", "async", "majority")
        with Cluster(3, LONG_LEASES) as cluster:
            outdated, former, current = cluster.brokers.values()
            for mode in modes:
                create(outdated, mode, [former.id], {"replication.mode": mode})
                append(cluster, mode)
            create(outdated, "unmoved", [former.id])
            outdated.stop()
            for mode in modes:
                self.assertEqual(Admin(former.port).reassign(mode, [current.id]), 0)
                await_isr(former, mode, [current.id])
                self.assertEqual(append(cluster, mode), 1)
            cluster.etcd.wipe()
            former.kill()
            current.kill()

            cluster.etcd.start()
            self.assertEqual(outdated.run("restore-metadata").returncode, 0)
            former.start()
            append(cluster, "unmoved")  # the former replicas, which are empty now, have voted too
            cluster.start_brokers()
            self.assertEqual([append(cluster, mode) for mode in modes], [2] * 3)

    def test_a_broker_with_a_full_disk_still_applies_the_deletion_of_a_topic(self):
        for layout in ("commitlog", "partition"):
            settings = {**LONG_LEASES, "storage.layout": layout, "commitlog.file.bytes": 4 << 20}
            with self.subTest(layout), small_disk(96) as disk, Cluster(1, {**settings, "log.dirs": disk / "data"}) as cluster:
                admin = Admin(cluster.brokers[1].port)
                for topic in ("large", "other"):
                    self.assertEqual(admin.create(topic), 0)
                    append(cluster, topic)
                fill(disk / "ballast")
                with Client(admin.port) as client:
                    errors = (produce(client, "large", 0, batch=BATCH).error for _ in range(1000))
                    self.assertEqual(next(error for error in errors if error), STORAGE_ERROR)
                self.assertEqual(admin.delete("large"), 0)
                self.assertEqual(admin.stored("large"), {})
                self.assertEqual(admin.delete("other"), 0)
                self.assertEqual(cluster.brokers[1].readiness(), [])

    def test_a_converted_directory_stays_a_member(self):
        with Cluster(1, {**LONG_LEASES, "storage.layout": "commitlog"}) as cluster:
            broker, converted = cluster.brokers[1], cluster.directory / "converted"
            create(broker, "t", [1])
            append(cluster, "t")
            broker.stop()
            subprocess.run([PROGRAM, "convert", "--from", broker.directory, "--to", converted, "--layout=partition"], check=True, capture_output=True)
            broker.settings.update({"log.dirs": converted, "storage.layout": "partition"})
            broker.start()
            self.assertEqual(append(cluster, "t"), 1)
            broker.stop()
            for directory in (broker.directory, converted):
                subprocess.run([PROGRAM, "inspect", "verify", directory], check=True, capture_output=True)

    def test_a_single_broker_becomes_the_first_node_and_its_data_outlives_it(self):
        settings = {**LONG_LEASES, "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
                    "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 2}
        acl = {"principal": "User:alice", "host": "*", "operation": 3, "permission_type": 3}
        commit = {"group_id": "g", "topics": [{"name": "t", "partitions": [{"committed_offset": 1}]}]}
        for layout in ("commitlog", "partition"):
            with self.subTest(layout), Cluster(1, {**settings, "storage.layout": layout}, {1: ALONE}) as cluster:
                first = cluster.brokers[1]
                create(first, "t", [1], {"retention.ms": "12345"})
                append(cluster, "t")
                call(first.port, "create_acls", 1, {"creations": [{"resource_type": 2, "resource_name": "t", "resource_pattern_type": 3, **acl}]})
                call(first.port, "find_coordinator", 1, {"key": "g"})
                wait_until(lambda port=first.port: call(port, "offset_commit", 2, commit)["topics"][0]["partitions"][0]["error_code"] == 0, "the commit")
                cluster_id, producer_id = metadata(first)["cluster_id"], new_producer_id(first)
                first.kill()

                first.settings.update(cluster.settings)
                first.start()
                second = cluster.add_broker()
                call(second.port, "alter_partition_reassignments", 0, {"topics": [{"name": "t", "partitions": [{"replicas": [1, 2]}]}]})
                for topic in ("t", "__consumer_offsets"):
                    await_isr(second, topic, [1, 2])
                first.wipe()

                self.assertEqual(append(cluster, "t"), 1)
                self.assertEqual(metadata(second)["cluster_id"], cluster_id)
                self.assertGreater(new_producer_id(second), producer_id)
                resource = {"resource_type": 2, "resource_name": "t", "configuration_keys": ["retention.ms"]}
                self.assertEqual(call(second.port, "describe_configs", 1, {"resources": [resource]})["results"][0]["configs"][0]["value"], "12345")
                any_acl = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1,
                           "resource_name_filter": None, "principal_filter": None, "host_filter": None}
                self.assertEqual(call(second.port, "describe_acls", 1, any_acl)["resources"][0]["acls"], [acl])
                fetch = {"group_id": "g", "topics": None}
                wait_until(lambda port=second.port, request=fetch: call(port, "offset_fetch", 2, request)["error_code"] == 0, "the coordinator")
                self.assertEqual(call(second.port, "offset_fetch", 2, fetch)["topics"][0]["partitions"][0]["committed_offset"], 1)
