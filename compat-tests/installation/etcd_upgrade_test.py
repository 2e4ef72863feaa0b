"""The `etcd` script of the image braid-etcd on the volumes of Braid 0.4.0, which Debian's etcd 3.4 wrote. It runs in `./dev full "etcd upgrade"`."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from harness import etcd_releases
from harness.broker import PROGRAM
from harness.cluster import Cluster
from harness.cluster_calls import append, await_isr, create
from harness.etcd import Etcd
from harness.releases import released_program
from harness.server_process import TIMEOUT_SECONDS, clean_environment, wait_until

RELEASE = "fab5cb60"
REPLICAS = [1, 2]


def versions(member):
    """The minor versions of the member and of its cluster."""
    reported = json.loads(subprocess.run(["curl", "--silent", f"{member.url}/version"], stdout=subprocess.PIPE, timeout=TIMEOUT_SECONDS, check=True).stdout)
    return reported["etcdserver"][:3], reported["etcdcluster"][:3]


def await_version(etcd, minor):
    wait_until(lambda: all(versions(member) == (minor, minor) for member in etcd.members), f"etcd {minor}", poll_seconds=0.3)


def probe(etcd):
    """As Kubernetes does. etcd 3.4 then writes a request of its API v2 to the WAL of every member."""
    for member in etcd.members:
        subprocess.run(["curl", "--silent", f"{member.url}/health"], stdout=subprocess.DEVNULL, timeout=TIMEOUT_SECONDS, check=True)


def contents(member, revision=0):
    """Every key with its value, revisions and lease."""
    response = member.call("kv/range", {"key": "AA==", "range_end": "AA==", "revision": revision})
    return revision or response["header"]["revision"], response["kvs"]


def files(folder):
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


class EtcdUpgrade(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        etcd_releases.link_image_programs(self.folder / "bin")
        self.image = {"PATH": f"{self.folder}/bin:{os.environ['PATH']}"}
        self.records = 0

    def old_cluster(self, etcd_members):
        cluster = self.enterContext(Cluster(0, {"broker.session.timeout.ms": 600_000}, etcd_members=etcd_members))
        await_version(cluster.etcd, "3.4")
        for _ in REPLICAS:
            cluster.add_broker(start=False).program = released_program(RELEASE)
        cluster.start_brokers()
        self.assertEqual(create(cluster.brokers[1], "orders", REPLICAS), 0)
        self.expect_service(cluster)
        return cluster

    def old_member(self):
        """A stopped member without brokers, and its contents. Its next start uses the image."""
        etcd = Etcd(self.folder)
        self.addCleanup(etcd.kill)
        etcd.start()
        await_version(etcd, "3.4")
        member, = etcd.members
        member.call("kv/put", {"key": "a2V5", "value": "dmFsdWU="})
        probe(etcd)
        stored = contents(member)
        etcd.back_up(self.folder / "etcd.db")
        member.stop()
        member.environment = self.image
        return member, stored

    def expect_service(self, cluster):
        """The metadata can change, and no record is lost."""
        topic = f"topic-{self.records}"
        wait_until(lambda: create(cluster.brokers[2], topic, REPLICAS) in (0, 36), "a new topic")  # 36: an attempt that timed out has created it
        self.assertEqual((append(cluster, topic), append(cluster, "orders")), (0, self.records))
        self.records += 1

    def restart_members(self, cluster, minor):
        stored = contents(cluster.etcd.leader())
        for member in reversed(cluster.etcd.members):
            probe(cluster.etcd)
            member.stop()
            member.environment = self.image
            member.start()
            self.assertEqual(versions(member)[0], minor)
            self.expect_service(cluster)
        await_version(cluster.etcd, minor)
        for member in cluster.etcd.members:
            self.assertEqual(contents(member, stored[0]), stored)

    def replace_member(self, cluster, member, environment):
        """etcd refuses a change of members until the others have been connected for five seconds."""
        other = next(each for each in cluster.etcd.members if each is not member)
        member_id = member.call("maintenance/status", {})["header"]["member_id"]
        member.wipe()
        wait_until(lambda: "members" in other.call("cluster/member/remove", {"ID": member_id}), "the removal", poll_seconds=0.5)
        wait_until(lambda: "members" in other.call("cluster/member/add", {"peerURLs": [member.peer_url]}), "the addition", poll_seconds=0.5)
        member.environment = {**environment, "ETCD_INITIAL_CLUSTER_STATE": "existing"}
        member.start()
        self.expect_service(cluster)

    def upgrade_brokers(self, cluster):
        for broker in cluster.brokers.values():
            self.assertNotIn("registers again", broker.log(), "the leases outlast the upgrade")
            self.assertEqual(broker.stop(), 0)
            broker.program = PROGRAM
            broker.start()
            await_isr(broker, "orders", REPLICAS)
        self.expect_service(cluster)

    def expect_refusal(self, member, message):
        before = files(member.directory)
        member.start(wait=False)
        self.assertEqual(member.wait(), 1)
        self.assertIn(message, member.log())
        self.assertTrue(files(member.directory) == before)

    def test_one_member_reaches_3_6_in_two_starts_also_after_a_crash(self):
        cluster = self.old_cluster(1)
        member, = cluster.etcd.members
        for earlier, later in (("3.4", "3.5"), ("3.5", "3.6")):
            self.restart_members(cluster, later)
            self.assertIn(f"upgrading from etcd {earlier} to {later}", member.log())
        member.kill()
        member.start()
        self.assertEqual(versions(member)[0], "3.6")
        self.assertNotIn("braid-etcd:", member.log())
        self.upgrade_brokers(cluster)

    def test_three_members_reach_3_6_in_two_rolling_restarts(self):
        cluster = self.old_cluster(3)
        first, _, last = cluster.etcd.members
        last.stop()
        last.environment = self.image
        for _ in range(2):  # a member that restarts early must not get two versions ahead of the others
            last.start()
            wait_until(lambda: versions(last) == ("3.5", "3.4"), "a member of 3.5 in a cluster of 3.4")
            last.kill()
        last.start()
        self.restart_members(cluster, "3.5")
        self.restart_members(cluster, "3.6")
        first.kill()
        self.upgrade_brokers(cluster)

    def test_members_are_replaced_before_and_after_the_upgrade(self):
        cluster = self.old_cluster(3)
        first, second, _ = cluster.etcd.members
        self.replace_member(cluster, first, {"ETCD_SNAPSHOT_COUNT": "5"})  # like an old member, it starts from a Raft snapshot
        self.restart_members(cluster, "3.5")
        self.restart_members(cluster, "3.6")
        self.replace_member(cluster, second, self.image)
        await_version(cluster.etcd, "3.6")
        self.assertEqual([len(member.call("cluster/member/list", {})["members"]) for member in cluster.etcd.members], [3] * 3)
        first.kill()
        self.expect_service(cluster)

    def test_the_copy_and_the_brokers_metadata_lead_back_to_3_4(self):
        cluster = self.old_cluster(1)
        member, = cluster.etcd.members
        self.restart_members(cluster, "3.5")
        for server in (*cluster.brokers.values(), member):
            server.stop()
        member.environment = {}
        member.start(wait=False)
        self.assertNotEqual(member.wait(), 0, "3.4 must refuse the upgraded data")
        shutil.rmtree(member.directory / "member")
        (member.directory / "member.3.4").rename(member.directory / "member")
        member.start()
        await_version(cluster.etcd, "3.4")
        for lease in member.call("lease/leases", {})["leases"]:  # instead of waiting until they expire
            member.call("lease/revoke", lease)
        restored = cluster.brokers[2].run("restore-metadata")
        self.assertEqual(restored.returncode, 0, restored.stderr)
        cluster.start_brokers()
        self.expect_service(cluster)

    def test_the_image_restores_a_snapshot_of_3_4(self):
        member, stored = self.old_member()
        member.wipe()
        subprocess.run(["etcdutl", "snapshot", "restore", self.folder / "etcd.db", *member.identity()], env=clean_environment(self.image), check=True,
                       capture_output=True)
        for _ in range(2):
            member.start()
            await_version(member.cluster, versions(member)[0])
            self.assertEqual(contents(member), stored)
            minor = versions(member)[0]
            member.stop()
        self.assertEqual(minor, "3.6")

    def expect_versions(self, member, stored, *minors):
        for minor in minors:
            member.start()
            await_version(member.cluster, minor)
            self.assertEqual(contents(member), stored)
            member.stop()

    def test_a_volume_that_plain_3_5_has_upgraded_takes_a_further_successful_start(self):
        member, stored = self.old_member()
        member.environment = {"PATH": str(etcd_releases.programs("3.5"))}
        self.expect_versions(member, stored, "3.5")
        member.environment = self.image | {"ETCD_MAX_WALS": "invalid"}
        member.start(wait=False)
        self.assertNotEqual(member.wait(), 0)
        member.environment = self.image | {"ETCD_SNAPSHOT_COUNT": "100000"}
        self.expect_versions(member, stored, "3.5", "3.6")

    def test_a_member_with_a_configuration_file_reaches_3_6(self):
        member, stored = self.old_member()
        options = dict(option.removeprefix("--").split("=", 1) for option in member.command()[1:])
        (self.folder / "etcd.yaml").write_text("\n".join(f"{key}: {value}" for key, value in (options | {"snapshot-count": 100000}).items()))
        member.environment = self.image | {"ETCD_CONFIG_FILE": str(self.folder / "etcd.yaml")}
        self.expect_versions(member, stored, "3.5", "3.6")

    def test_the_data_directory_is_found_however_it_is_named(self):
        member, _ = self.old_member()
        (member.directory / "member.3.4").touch()  # it takes the place of the copy, so each start ends there
        (self.folder / "old.etcd").symlink_to(member.directory)
        (self.folder / "etcd.yaml").write_text(f"name: old\ndata-dir: '{member.directory}'  # the volume\n")
        for arguments, variables in ((["--data-dir", member.directory], {}), ([], {"ETCD_DATA_DIR": str(member.directory)}), (["--name=old"], {}),
                                     (["--data-dir=other", "--config-file=etcd.yaml"], {})):
            with self.subTest(arguments=arguments, variables=variables):
                ended = subprocess.run(["etcd", *arguments, "--version"], cwd=self.folder, env=clean_environment(self.image | variables),
                                       capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
                self.assertIn("before the upgrade to etcd 3.5", ended.stderr)

    def test_nothing_changes_without_a_copy_or_a_readable_version(self):
        member, _ = self.old_member()
        (member.directory / "member.3.4").touch()
        self.expect_refusal(member, "so nothing was changed")
        (member.directory / "member/snap/db").write_bytes(b"damaged" * 10_000)
        self.expect_refusal(member, "cannot read the cluster's version")

    def test_3_5_does_not_start_without_its_marker(self):
        member, _ = self.old_member()
        (member.directory / "member.3.4").mkdir()
        (member.directory / "etcd-3.5.snapshots").symlink_to("missing/marker")
        member.start(wait=False)
        self.assertEqual(member.wait(), 1)
        self.assertIn("so etcd 3.5 was not started", member.log())

    def test_a_volume_of_a_later_version_is_refused(self):
        etcd = Etcd(self.folder)
        self.addCleanup(etcd.kill)
        member, = etcd.members
        for environment, minor in ((self.image, "3.6"), ({"PATH": str(etcd_releases.programs("3.7"))}, "3.7")):
            member.environment = environment
            member.start()
            await_version(etcd, minor)
            member.stop()
        member.environment = self.image
        self.expect_refusal(member, "belongs to a cluster of etcd 3.7")


if __name__ == "__main__":
    etcd_releases.exit_unless_available()
    unittest.main()
