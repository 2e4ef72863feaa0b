"""A broker with tiered topics starts on an older copy of its data directories.

Each fixtures/version_N.tar.xz holds the data directories and the bucket of a broker that was killed. Every later release must open them. It is written
once, by the release that introduces that format version:

    PYTHONPATH=compat-tests python3 compat-tests/tiering/backup_test.py write version_N
"""

import contextlib
import pathlib
import re
import shlex
import signal
import struct
import subprocess
import sys
import tempfile
import unittest

from harness.broker import Broker, eventually, run
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.partition_calls import delete_records
from harness.records_on_the_wire import record_batch
from harness.server_process import HOST, pause_process
from harness.tiered_topics import TIERED, await_remote_only, bucket_files, remote, special_offsets, tiering_settings
from harness.transaction_calls import Producer, Session

FIXTURES = pathlib.Path(__file__).with_name("fixtures")
CLUSTER = "the cluster's id"
STORED = {"version_5": ("commitlog", ["a"]), "version_6": ("partition", ["a", "b"])}


def write(port, topic, values):
    for value in values:
        assert Admin(port).produce(topic, batch=record_batch(1, value.encode())) == {0}


def upload(port, topic, values):
    Admin(port).create(topic, configs=TIERED)
    write(port, topic, values)
    await_remote_only(port, topic)


def read(port, topic):
    with contextlib.closing(Session(port)) as session:
        return "".join(session.values(topic))


def settings_in(root, layout=None, names=("a",), copy="data"):
    given = {"cluster.id": CLUSTER, "log.dirs": ",".join(str(root / copy / name) for name in names), "commitlog.file.bytes": 1 << 20}
    return tiering_settings(root / "bucket") | given | ({"storage.layout": layout} if layout else {})


def write_fixture(name):
    with tempfile.TemporaryDirectory(prefix="braid-") as directory:
        root = pathlib.Path(directory)
        with Broker(settings_in(root, *STORED[name])) as broker:
            upload(broker.port, "t", "abc")
            assert Admin(broker.port).configure(2, "t", {"remote.upload.ms": 1 << 40, "local.retention.bytes": -2}) == 0
            write(broker.port, "t", "de")
        subprocess.run(["tar", "-cJf", FIXTURES / f"{name}.tar.xz", "--owner=0", "--group=0", "--numeric-owner", "--exclude=reserve", "-C", root, "."],
                       check=True)


class Backups(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def start_on_backup(self, names):
        """The backup has ab of the topic t. The bucket also has cd, and the topic late."""
        with Broker(settings_in(self.root, names=names)) as broker:
            upload(broker.port, "t", "ab")
            self.assertEqual(broker.stop(), 0)
            subprocess.run(["cp", "-a", "--sparse=always", self.root / "data", self.root / "backup"], check=True)
        with Broker(settings_in(self.root, names=names)) as broker:
            upload(broker.port, "t", "cd")
            upload(broker.port, "late", "x")
            eventually(lambda: [each["end_offset"] for each in remote(broker.port, "list", "--from", CLUSTER)[1]["partitions"]] == [1, 4], "the catalog")
        broker = self.enterContext(Broker(settings_in(self.root, names=names, copy="backup")))
        eventually(lambda: "braid remote adopt" in broker.log(), "the error in the log")
        return broker

    def run_suggestion(self, port, refusal, purpose):
        command, = re.findall(rf"{purpose}, run `braid (.*?)`", refusal.stderr)
        ended = run(*shlex.split(command), "-b", f"{HOST}:{port}")
        self.assertEqual(ended.returncode, 0, ended.stderr)

    def test_adoption_continues_the_later_uploads_once_the_later_topics_are_restored(self):
        broker = self.start_on_backup(["a", "b"])
        refusal = run("remote", "adopt", "-b", f"{HOST}:{broker.port}")
        self.assertEqual(refusal.returncode, 1)
        self.assertRegex(refusal.stdout, r"late +0 +0 +1 +conflict +this cluster lacks the topic\nt +0 +2 +4 +continue")
        self.assertNotIn("has adopted", refusal.stdout)
        self.run_suggestion(broker.port, refusal, "to keep the missing topics")
        code, report = remote(broker.port, "adopt")
        self.assertEqual((code, [(each["topic"], each["action"]) for each in report["uploads"]]), (0, [("late", "discard"), ("t", "continue")]))
        upload(broker.port, "t", "e")
        self.assertEqual((read(broker.port, "t"), read(broker.port, "late"), remote(broker.port, "verify")[0]), ("abcde", "x", 0))

    def test_adoption_replaces_the_marker_with_which_the_backup_aborted_a_committed_transaction(self):
        """The bucket ends with the commit marker, after it, or before it because another transaction is open."""
        topics = {"equal": "aT", "longer": "aTb", "spanning": "aT"}
        with Broker(settings_in(self.root)) as broker, contextlib.closing(Session(broker.port)) as session:
            producer = Producer(session, "open")
            for topic in topics:
                upload(broker.port, topic, "a")
                producer.send(topic, "T")
            pause_process(broker.process)
            subprocess.run(["cp", "-a", "--sparse=always", self.root / "data", self.root / "backup"], check=True)
            broker.process.send_signal(signal.SIGCONT)
            Producer(session, "other").send("spanning", "U")
            producer.end(True)
            eventually(lambda: session.offset_at("longer") == 3, "the marker")
            write(broker.port, "longer", "b")
            eventually(lambda: [each["end_offset"] for each in remote(broker.port, "list", "--from", CLUSTER)[1]["partitions"]] == [3, 4, 2], "the uploads")
        with Broker(settings_in(self.root, copy="backup")) as broker, contextlib.closing(Session(broker.port)) as session:
            Producer(session, "open")  # aborts it, as its timeout would
            eventually(lambda: all(session.offset_at(topic) == 3 for topic in topics), "the abort markers")
            code, report = remote(broker.port, "adopt")
            self.assertEqual((code, [each["action"] for each in report["uploads"]]), (0, ["continue"] * 3), report)
            for topic, values in topics.items():
                upload(broker.port, topic, "z")
                self.assertEqual(read(broker.port, topic), values + "z")

    def test_a_producer_continues_after_the_adoption_of_a_transaction_with_a_later_epoch(self):
        with Broker(settings_in(self.root)) as broker, contextlib.closing(Session(broker.port)) as session:
            upload(broker.port, "t", "a")
            Producer(session, "shop")
            self.assertEqual(broker.stop(), 0)
            subprocess.run(["cp", "-a", "--sparse=always", self.root / "data", self.root / "backup"], check=True)
        with Broker(settings_in(self.root)) as broker, contextlib.closing(Session(broker.port)) as session:
            producer = [Producer(session, "shop") for _ in range(5)][-1]
            producer.send("t", "T")
            Producer(session, "other").send("t", "U")  # the uploads stop here, before the marker
            producer.end(True)
            eventually(lambda: remote(broker.port, "list", "--from", CLUSTER)[1]["partitions"][0]["end_offset"] == 2, "the upload")
        with Broker(settings_in(self.root, copy="backup")) as broker, contextlib.closing(Session(broker.port)) as session:
            self.assertEqual(remote(broker.port, "adopt")[0], 0)
            eventually(lambda: session.offset_at("t") == 3, "the marker")
            producer = Producer(session, "shop")
            producer.send("t", "z")
            producer.end(True)
            eventually(lambda: read(broker.port, "t") == "aTz", "both transactions")

    def test_a_later_topic_outlives_the_backups_only_tiered_topic_and_the_catalog(self):
        with Broker(settings_in(self.root)) as broker:
            Admin(broker.port).create("t", configs=TIERED)
            self.assertEqual((remote(broker.port, "verify")[0], broker.stop()), (0, 0))
            subprocess.run(["cp", "-a", "--sparse=always", self.root / "data", self.root / "backup"], check=True)
        with Broker(settings_in(self.root)) as broker:
            for topic in ("late", "nameless"):
                upload(broker.port, topic, "xy")
            self.assertEqual(remote(broker.port, "verify")[0], 0)
        broker = self.enterContext(Broker(settings_in(self.root, copy="backup")))
        self.assertEqual(Admin(broker.port).delete("t"), 0)
        eventually(lambda: "braid remote adopt" in broker.log(), "the error in the log")
        self.assertIn("late nameless`", run("remote", "adopt", "-b", f"{HOST}:{broker.port}").stderr)
        self.assertEqual(remote(broker.port, "restore", "--from", CLUSTER, "late")[0], 0)
        self.assertEqual(read(broker.port, "late"), "xy")

        ids = {each["topic"]: each["topic_id"] for each in remote(broker.port, "list")[1]["topics"]}
        recovered = "recovered-" + ids["nameless"]
        for path in bucket_files(self.root / "bucket"):
            if path.suffix == ".catalog":
                path.unlink()
        self.assertIn(recovered, [each["topic"] for each in remote(broker.port, "list")[1]["topics"]])
        code, report = remote(broker.port, "verify", "--from", CLUSTER, recovered)
        self.assertEqual((code, [each["topic"] for each in report["topics"]]), (0, [recovered]))
        self.run_suggestion(broker.port, run("remote", "adopt", "-b", f"{HOST}:{broker.port}"), "to keep the missing topics")
        self.assertEqual((remote(broker.port, "adopt")[0], read(broker.port, recovered)), (0, "xy"))

    def test_conflicting_uploads_can_be_saved_and_are_deleted_only_on_request(self):
        broker = self.start_on_backup(["a"])
        write(broker.port, "t", "CDE")
        later = [path for path in bucket_files(self.root / "bucket") if path.suffix == ".records" and b"\2d\0" in path.read_bytes()]
        refusal = run("remote", "adopt", "-b", f"{HOST}:{broker.port}")
        self.assertRegex(refusal.stdout, r"t +0 +2 +4 +conflict +the local log has other records")
        with Broker(tiering_settings(self.root / "bucket")) as other:
            self.run_suggestion(other.port, refusal, "to save the conflicting records")
            self.assertEqual(read(other.port, "t"), "abcd")
        self.assertEqual([remote(broker.port, "adopt", "--discard", which)[0] for which in ("some", "conflicting")], [2, 0])
        await_remote_only(broker.port, "t")
        self.assertEqual((read(broker.port, "t"), len(later)), ("abCDE", 1))
        self.assertEqual(remote(broker.port, "verify", "--from", CLUSTER)[1]["problems"], [])

    def test_a_missing_later_upload_stops_the_adoption_and_the_named_restore_saves_the_rest(self):
        with Broker(settings_in(self.root)) as broker:
            upload(broker.port, "t", "a")
            self.assertEqual(broker.stop(), 0)
            subprocess.run(["cp", "-a", "--sparse=always", self.root / "data", self.root / "backup"], check=True)
        with Broker(settings_in(self.root)) as broker:
            for value in ("b", "lost", "c"):
                upload(broker.port, "t", [value])
        lost, = [path for path in bucket_files(self.root / "bucket") if path.suffix == ".records" and b"lost" in path.read_bytes()]
        lost.unlink()
        with Broker(settings_in(self.root, copy="backup")) as broker, Broker(tiering_settings(self.root / "bucket")) as other:
            refusal = run("remote", "adopt", "-b", f"{HOST}:{broker.port}")
            self.assertEqual(refusal.returncode, 1)
            self.assertIn("the upload of offsets 2 to 2 is missing", refusal.stdout)
            self.assertIn("later uploads of every partition", refusal.stdout)
            self.assertNotIn("--discard conflicting", refusal.stdout + refusal.stderr, "it would be refused too")
            self.run_suggestion(other.port, refusal, "to save the conflicting records")
            delete_records(other.port, "t", 3)  # consumers stop at the gap
            self.assertEqual(read(other.port, "t"), "c")

    def test_discarding_stops_if_another_broker_may_have_the_only_copy_of_some_records(self):
        def objects():
            return {path for path in bucket_files(self.root / "bucket") if path.suffix in (".records", ".manifest")}

        def upload_and_keep(value, end):
            eventually(lambda: Admin(leader.port).produce("t", batch=record_batch(1, value)) == {0}, "a leader")
            with contextlib.closing(Session(leader.port)) as session:
                eventually(lambda: special_offsets(session, "t")[3] == end - 1, "the upload")

        with Cluster(1, settings_in(self.root)) as cluster:
            leader = cluster.brokers[1]
            eventually(lambda: Admin(leader.port).create("t", configs=TIERED | {"local.retention.bytes": -2}) == 0, "feature level 4")
            upload_and_keep(b"a", 1)
            self.assertEqual(leader.stop(), 0)
            subprocess.run(["cp", "-a", "--sparse=always", self.root / "data", self.root / "backup"], check=True)
            of_backup = objects()
            leader.start()
            upload_and_keep(b"b", 2)
            delete_records(leader.port, "t", 1)
            eventually(lambda: not of_backup & objects(), "the deletion of the first upload")
            self.assertEqual(leader.stop(), 0)
            leader.settings.update(settings_in(self.root, copy="backup") | {"cluster.etcd.prefix": "/restored"})
            self.assertEqual(leader.run("restore-metadata").returncode, 0)
            leader.start()
            other = cluster.add_broker(settings_in(self.root, copy="other") | {"cluster.etcd.prefix": "/restored"})
            eventually(lambda: "braid remote adopt" in leader.log(), "the error in the log")
            before = objects()
            code, report = remote(other.port, "adopt", "--discard", "all")
            self.assertEqual((code, objects()), (1, before))
            self.assertIn("another broker", report["uploads"][0]["reason"])
            self.assertIn("braid remote restore", " ".join(report["problems"]))
            eventually(lambda: remote(leader.port, "adopt", "--discard", "all")[0] == 0, "the adoption on the leader")
            self.assertEqual(read(leader.port, "t"), "a")

    def test_a_cluster_on_older_metadata_names_the_later_uploads_and_keeps_its_own_records_when_it_discards_them(self):
        with Cluster(1, settings_in(self.root)) as cluster:
            broker = cluster.brokers[1]
            eventually(lambda: Admin(broker.port).create("t", configs=TIERED) == 0, "feature level 4")
            upload(broker.port, "t", "ab")
            self.assertEqual(broker.stop(), 0)
            subprocess.run(["cp", "-a", "--sparse=always", self.root / "data", self.root / "backup"], check=True)
            broker.start()
            broker.await_ready()
            eventually(lambda: Admin(broker.port).produce("t", batch=record_batch(2, b"c")) == {0}, "one batch, which makes one manifest")
            await_remote_only(broker.port, "t")
            self.assertEqual(broker.stop(), 0)
            broker.settings.update(settings_in(self.root, copy="backup") | {"cluster.etcd.prefix": "/restored"})
            self.assertEqual(broker.run("restore-metadata").returncode, 0)
            broker.start()
            eventually(lambda: "braid remote adopt" in broker.log(), "the error in the log")
            code, report = remote(broker.port, "adopt")
            self.assertEqual((code, [(each["start_offset"], each["end_offset"], each["action"]) for each in report["uploads"]]), (1, [(2, 4, "conflict")]))
            self.assertEqual(remote(broker.port, "adopt", "--discard", "conflicting")[0], 0)
            upload(broker.port, "t", "C")
            self.assertEqual(read(broker.port, "t"), "abC")
            eventually(lambda: remote(broker.port, "list", "--from", CLUSTER)[1]["partitions"][0]["end_offset"] == 3, "the discarded manifests to go")

    def test_a_cluster_that_lowers_a_retention_and_restarts_twice_during_an_outage_goes_on(self):
        with Cluster(1, settings_in(self.root)) as cluster:
            broker = cluster.brokers[1]
            eventually(lambda: Admin(broker.port).create("t", configs=TIERED) == 0, "feature level 4")
            upload(broker.port, "t", "a")
            eventually(lambda: remote(broker.port, "verify")[0] == 0, "the catalog")
            away = (self.root / "bucket").rename(self.root / "away")
            self.assertEqual(Admin(broker.port).configure(2, "t", {"retention.bytes": 1 << 30}), 0)
            for _ in range(2):
                self.assertEqual(broker.stop(), 0)
                broker.start()
                broker.await_ready()
                eventually(lambda: Admin(broker.port).produce("t") == {0}, "a leader")
            away.rename(self.root / "bucket")
            await_remote_only(broker.port, "t")

    def test_the_stored_directories_are_whole_and_keep_their_version_also_when_converted(self):
        def version(directory):
            return f"version_{struct.unpack_from('>8xI', (directory / 'shard-0/identity').read_bytes())[0]}"

        for name, (layout, names) in STORED.items():
            with self.subTest(name):
                root = self.root / name
                root.mkdir()
                subprocess.run(["tar", "-xf", FIXTURES / f"{name}.tar.xz", "--no-same-owner", "-C", root], check=True)
                with Broker(settings_in(root, layout, names)) as broker:
                    self.assertEqual((read(broker.port, "t"), remote(broker.port, "verify")[0]), ("abcde", 0))
                    self.assertEqual(broker.stop(), 0)
                self.assertEqual((version(root / "data/a"), run("inspect", "verify", root / "data/a").returncode), (name, 0))
                self.assertIn("only local records are searched", run("inspect", "find", root / "data/a", "--topic", "t", "--key", "k").stderr)
                other = "partition" if layout == "commitlog" else "commitlog"
                converted = run("convert", "--from", root / "data/a", "--to", root / "converted", "--layout", other)
                self.assertEqual((converted.returncode, version(root / "converted")), (0, name), converted.stderr)


if __name__ == "__main__":
    if sys.argv[1:2] == ["write"]:
        write_fixture(sys.argv[2])
    else:
        unittest.main()
