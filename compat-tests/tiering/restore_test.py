"""`braid remote`: clusters are destroyed and restored from their bucket.

Each fixtures/bucket_N.tar.xz is the bucket of a broker that was killed. Every later release must restore it. It is written once, by the release
that introduces its format:

    PYTHONPATH=compat-tests python3 compat-tests/tiering/restore_test.py write bucket_N
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import unittest

import confluent_kafka

from harness import fetched, partition_calls, s3_servers
from harness.broker import PATIENCE_SECONDS, PROGRAM, Broker, eventually, run
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.records_on_the_wire import record_batch
from harness.server_process import HOST, clean_environment, pause_process, wait_until
from harness.share_calls import progress, set_start_offsets
from harness.tiered_topics import TIERED, bucket_files, remote, tiering_settings
from harness.transaction_calls import GROUP, Producer, Session

FULL = bool(os.environ.get("BRAID_FULL"))
FIXTURES = pathlib.Path(__file__).with_name("fixtures")
SOURCE = "old-cluster"
SMALL = {"offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
         "group.initial.rebalance.delay.ms": 0}
RECORDS, START, BILLED, WORKED = 36, 2, 5, 7
END = RECORDS + 2  # with one record each of a committed and an aborted transaction, whose markers were not uploaded
VALUES = [*map(str, range(START, RECORDS)), "committed"]


def consume(port, count):
    """Reads and commits the next values as a member of the group billing, which must have offsets unless they are its first."""
    settings = {"bootstrap.servers": f"{HOST}:{port}", "group.id": "billing", "enable.auto.commit": False, "auto.offset.reset": "earliest", "check.crcs": True,
                "fetch.wait.max.ms": 10}
    with contextlib.closing(confluent_kafka.Consumer(settings)) as consumer:
        consumer.subscribe(["payments"])
        messages = [consumer.poll(PATIENCE_SECONDS) for _ in range(count)]
        consumer.commit(messages[-1], asynchronous=False)
        return [each.value().decode() for each in messages]


def fill(port, bucket, replicas=1, separate_uploads=False):
    """Leaves the topic payments with records, a view and three groups in the bucket, and with a local end that is not uploaded."""
    def uploaded():
        rows = remote(port, "list", "--from", SOURCE)[1].get("partitions")
        return rows and (rows[0]["start_offset"], rows[0]["end_offset"])

    def is_saved():
        with contextlib.suppress(FileNotFoundError):
            files = [(path.parent.name.startswith("checkpoint"), path.read_bytes()) for path in bucket_files(bucket) if path.suffix == ".catalog"]
            parts = (b"refunds", *(struct.pack(">iq", 0, offset) for offset in (BILLED, WORKED, END + 3)))
            return all({kind for kind, content in files if part in content} == {False, True} for part in parts)

    with contextlib.closing(Session(port)) as session:
        eventually(lambda: Admin(port).create("payments", 2, replicas, configs=TIERED | {"tag.header": "tag"}) == 0, "feature level 4")
        session.create("refunds", -1, {"view.source": "payments", "view.tags": "refund"}, -1)
        session.create("untiered")
        committed, aborted, unfinished = (Producer(session, name) for name in ("committed", "aborted", "unfinished"))
        for number in range(RECORDS):
            fields = committed.request("payments", [0], str(number), tag="refund" if number % 10 == 3 else "sale", attributes=0)
            session.call(("payments", 0), "produce", 9, **fields | {"transactional_id": None})
            committed.sequences["payments", 0] += 1
            if separate_uploads:
                eventually(lambda end=number + 1: uploaded() == (0, end), "the upload")
        assert partition_calls.delete_records(session.port_of(("payments", 0)), "payments", START) == (0, START)
        assert consume(port, BILLED - START) == VALUES[:BILLED - START]
        session.call((GROUP, "ahead"), "offset_commit", 8, group_id="ahead", generation_id_or_member_epoch=-1,
                     topics=[{"name": "payments", "partitions": [{"committed_offset": END + 3, "committed_metadata": "note"}]}])
        set_start_offsets(session, "workers", "payments", [WORKED])
        eventually(is_saved, "the offsets in the bucket")
        for producer in (committed, aborted, unfinished):
            producer.send("payments", producer.name)
        committed.end(True)
        aborted.end(False)
    eventually(lambda: uploaded() == (START, END), "the records in the bucket")


def write_fixture(name):
    with tempfile.TemporaryDirectory(prefix="braid-") as directory:
        bucket = pathlib.Path(directory, "bucket")
        with Broker(SMALL | tiering_settings(bucket) | {"cluster.id": SOURCE}) as broker:
            fill(broker.port, bucket, separate_uploads=True)
        subprocess.run(["tar", "-cJf", FIXTURES / f"{name}.tar.xz", "--owner=0", "--group=0", "--numeric-owner", "-C", bucket, SOURCE], check=True)


class Restore(unittest.TestCase):
    def setUp(self):
        self.bucket = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")), "bucket")
        self.settings = SMALL | tiering_settings(self.bucket)

    def extract(self, fixture=FIXTURES / "bucket_1.tar.xz"):
        subprocess.run(["tar", "-xf", fixture, "--no-same-owner", "-C", self.bucket], check=True)

    def expect_restore(self, port):
        before = {path: path.read_bytes() for path in bucket_files(self.bucket / SOURCE)}
        code, report = remote(port, "verify", "--from", SOURCE)
        self.assertEqual((code, report["problems"]), (0, []))
        code, report = remote(port, "restore", "--from", SOURCE, "--all")
        self.assertEqual((code, report.get("problems")), (0, []), report)
        self.assertEqual([(each["topic"], each["views"], each["status"]) for each in report["topics"]], [("payments", ["refunds"], "restored")])
        self.assertEqual([(each["start_offset"], each["end_offset"], bool(each["newest_record_at"])) for each in report["partitions"]],
                         [(START, END, True), (0, 0, False)])
        self.assertEqual([(each["group"], each["type"], each["restored"], each["lowered"]) for each in report["groups"]],
                         [("ahead", "consumer", 1, 1), ("billing", "consumer", 1, 0), ("workers", "share", 1, 0)])
        for left_behind in ("new records reuse their offsets", "configuration of groups", "new delivery counts"):
            self.assertIn(left_behind, " ".join(report["warnings"]))
        self.assertEqual({path: path.read_bytes() for path in before}, before)

    def expect_clients_to_continue(self, port):
        session = self.enterContext(contextlib.closing(Session(port)))
        eventually(lambda: session.offset_at("payments") == END + 2, "the markers")
        producer = Producer(session, "aborted")
        producer.send("payments", "new")
        producer.end(True)
        self.assertEqual(consume(port, len(VALUES) + 1 - (BILLED - START)), [*VALUES[BILLED - START:], "new"])
        self.assertEqual(session.values("payments"), [*VALUES, "new"])
        self.assertEqual(session.values("refunds"), ["3", "13", "23", "33"])
        self.assertEqual(session.committed("ahead", "payments"), END)
        self.assertEqual(progress(session, "workers")["payments", 0][0], WORKED)
        return session

    def use_s3(self, kind):
        """Only a server that keeps its objects as files shows them in `bucket`."""
        directory = self.bucket.with_name("s3")
        try:
            server = kind(directory)
        except fetched.NotRun as missing:
            self.skipTest(str(missing))
        self.addCleanup(server.close)
        server.start()
        self.settings |= s3_servers.broker_settings(server.url)
        self.bucket = directory / "data" / s3_servers.BUCKET / "tiered"

    @unittest.skipUnless(FULL, "it repeats another test")
    def test_a_destroyed_cluster_is_restored_from_s3(self):
        self.use_s3(s3_servers.Versitygw)
        self.test_a_destroyed_cluster_is_restored_and_a_group_continues_at_its_offsets()

    def test_a_destroyed_cluster_is_restored_and_a_group_continues_at_its_offsets(self):
        with Cluster(2, self.settings | {"cluster.id": SOURCE}) as source:
            fill(source.brokers[1].port, self.bucket, replicas=2)
        with Cluster(2, self.settings, {2: {"storage.layout": "partition"}}) as target:
            first, second = target.brokers.values()
            eventually(lambda: remote(first.port, "restore", "--from", SOURCE, "--all", "--dry-run")[0] == 0, "feature level 4")
            self.expect_restore(first.port)
            self.assertEqual([len(each["replica_nodes"]) for each in Admin(first.port).partitions("payments")], [2, 2])
            session = self.expect_clients_to_continue(first.port)

            billed = session.committed("billing", "payments")
            code, report = remote(second.port, "restore", "--from", SOURCE, "payments")
            self.assertEqual((code, report["topics"][0]["status"], [each["kept"] for each in report["groups"]]), (0, "restored before", [1, 1, 1]))
            self.assertEqual(session.committed("billing", "payments"), billed)

            shutil.rmtree(self.bucket / SOURCE)
            leader, other = (first, second) if session.port_of(("payments", 0)) == first.port else (second, first)
            eventually(lambda: len(Admin(other.port).partitions("payments")[0]["isr_nodes"]) == 2, "the follower")
            self.assertEqual(leader.stop(), 0)
            self.assertEqual(self.enterContext(contextlib.closing(Session(other.port))).values("payments"), [*VALUES, "new"])
            self.assertEqual(remote(other.port, "verify")[0], 0)

    def test_every_stored_bucket_is_restored_also_under_its_own_cluster_id(self):
        self.assertIn(FIXTURES / "bucket_1.tar.xz", fixtures := sorted(FIXTURES.glob("bucket_*.tar.xz")))
        for fixture in fixtures:
            shutil.rmtree(self.bucket)
            self.bucket.mkdir()
            self.extract(fixture)
            with self.subTest(fixture.name), Broker(self.settings | {"cluster.id": SOURCE}) as broker:
                eventually(lambda: "the access test of the object store has passed" in broker.log(), "the probe")
                self.expect_restore(broker.port)
                self.expect_clients_to_continue(broker.port)

    def test_uploads_that_are_newer_than_the_catalog_are_restored(self):
        def saved_ends(port):
            return [each["end_offset"] for each in remote(port, "list", "--from", SOURCE)[1].get("partitions", ())]

        catalog, earlier = self.bucket / SOURCE / ("A" * 22), self.bucket.with_name("earlier")
        with Broker(self.settings | {"cluster.id": SOURCE}) as source:
            admin = Admin(source.port)
            self.assertEqual(admin.create("payments", 1, configs=TIERED), 0)
            eventually(lambda: saved_ends(source.port) == [0], "the topic in the catalog")
            pause_process(source.process)
            shutil.copytree(catalog, earlier)
            source.process.send_signal(signal.SIGCONT)
            self.assertEqual(admin.grow("payments", 3), 0)
            self.assertEqual(admin.produce("payments", (0, 2)), {0, 2})
            eventually(lambda: saved_ends(source.port) == [1, 0, 1], "the uploads")
        shutil.rmtree(catalog)
        earlier.rename(catalog)
        with Broker(self.settings) as target:
            eventually(lambda: "the access test of the object store has passed" in target.log(), "the probe")
            uploads = {path: path.with_name(re.sub(r"-\d{13}-", "-1000000000000-", path.name))
                       for path in bucket_files(self.bucket / SOURCE) if path.suffix in (".records", ".manifest")}
            for path, long_ago in uploads.items():  # as if they were left from an ended generation
                path.rename(long_ago)
            self.assertEqual(saved_ends(target.port), [0])
            for path, long_ago in uploads.items():
                long_ago.rename(path)
            self.assertEqual(saved_ends(target.port), [1, 0, 1])
            self.assertEqual(remote(target.port, "verify", "--from", SOURCE)[1]["topics"][0]["objects"], 2)
            code, report = remote(target.port, "restore", "--from", SOURCE, "--all")
            self.assertEqual((code, [each["end_offset"] for each in report["partitions"]]), (0, [1, 0, 1]))
            self.assertIn("newer than its saved description", " ".join(report["warnings"]))

    @unittest.skipUnless(FULL, "it waits for the first line of progress")
    def test_an_interrupted_restore_shows_progress_and_continues(self):
        self.extract()
        last = max(path for path in bucket_files(self.bucket) if path.suffix == ".records")
        content = last.read_bytes()
        last.unlink()
        last.symlink_to(last.name)  # opening it fails, as in an outage
        with Broker(self.settings | {"log.dirs": self.bucket.with_name("data")}) as broker:
            command = [PROGRAM, "remote", "restore", "-b", f"{HOST}:{broker.port}", "--from", SOURCE, "payments"]
            with subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, env=clean_environment()) as restoring:
                self.assertTrue(any("copying: 1 of 2 partitions, 0.0 of 0.0 MiB" in line for line in restoring.stderr))
                restoring.send_signal(signal.SIGINT)
                self.assertIn("Repeat the command to continue", restoring.stderr.read())
                self.assertEqual(restoring.wait(), 130)
            self.assertEqual(remote(broker.port, "verify")[0], 1)
            unfinished, = remote(broker.port, "list")[1]["unfinished_restores"]
            eventually(lambda: len(list((self.bucket / unfinished["folder"]).glob("0/*.records"))) >= RECORDS - START - 1, "the other objects")
            self.assertEqual(broker.stop(), 0)
        copies = {path: path.stat().st_ino for path in (self.bucket / unfinished["folder"]).glob("0/*.records")}
        last.unlink()
        last.write_bytes(content)
        with Broker(self.settings | {"log.dirs": self.bucket.with_name("data")}) as broker:
            self.expect_restore(broker.port)
            self.assertEqual({path: path.stat().st_ino for path in copies}, copies)
            self.assertEqual(remote(broker.port, "list")[1]["unfinished_restores"], [])

    @unittest.skipUnless(FULL, "it writes 300 MB")
    def test_thousands_of_partitions_are_restored_although_the_broker_is_killed_meanwhile(self):
        topics = {"eu.orders.v1": 1500, "eu.orders": 400, **{f"app-{number}.events_": 5 for number in range(20)}}
        batch, rounds, total = record_batch(50, b"x" * 1000), 3, sum(topics.values())
        settings = self.settings | tiering_settings(self.bucket, interval_ms=200)

        def ends(report):
            return [each["end_offset"] for each in report.get("partitions", ())]

        def copies():
            return sum(path.suffix == ".records" for path in bucket_files(self.bucket / "new-cluster"))

        with Broker(settings | {"cluster.id": SOURCE}) as source, contextlib.closing(Session(source.port)) as session:
            for name, count in topics.items():
                self.assertEqual(Admin(source.port).create(name, count, configs=TIERED), 0)
                offsets = [{"name": name, "partitions": [{"partition_index": index, "committed_offset": index % 100} for index in range(count)]}]
                session.call((GROUP, "billing"), "offset_commit", 8, group_id="billing", generation_id_or_member_epoch=-1, topics=offsets)
            for name, count in [*topics.items()] * rounds:
                for first in range(0, count, 100):
                    indexes = range(first, min(first + 100, count))
                    self.assertEqual(Admin(source.port).produce(name, indexes, batch), set(indexes))
            wait_until(lambda: ends(remote(source.port, "list", "--from", SOURCE)[1]) == [50 * rounds] * total, "the uploads", 600, poll_seconds=1)
        with Cluster(1, settings | {"cluster.id": "new-cluster"}) as cluster:
            target = cluster.brokers[1]
            eventually(lambda: remote(target.port, "restore", "--from", SOURCE, "--dry-run", "app-0.events_")[0] == 0, "feature level 4")
            command = [PROGRAM, "remote", "restore", "-b", target.address, "--from", SOURCE, "--all", "--format", "json", "--timeout", "300"]
            with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, env=clean_environment()) as restoring:
                eventually(lambda: copies() >= 100, "the first copies")
                target.kill()
                self.assertLess(copies(), total)
                target.start()
                report = json.loads(restoring.communicate()[0])
            self.assertEqual((restoring.returncode, report.get("problems")), (0, []), report.get("error"))
            self.assertEqual((ends(report), [each["restored"] for each in report["groups"]]), ([50 * rounds] * total, [total]))
            shutil.rmtree(self.bucket / SOURCE)
            self.assertEqual((remote(target.port, "verify")[0], remote(target.port, "list")[1]["unfinished_restores"]), (0, []))
            session = self.enterContext(contextlib.closing(Session(target.port)))
            for name, count in topics.items():
                self.assertEqual(len(session.values(name, count - 1)), 50 * rounds)
                self.assertEqual(session.committed("billing", name, count - 1), (count - 1) % 100)

    def test_failures_have_an_exit_code_and_name_their_cause(self):
        self.extract()
        damaged = max(path for path in bucket_files(self.bucket) if path.suffix == ".records")
        damaged.write_bytes(b"x" + damaged.read_bytes()[1:])
        with Broker(self.settings) as broker:
            for arguments in (("verify", "--from", SOURCE), ("restore", "--from", SOURCE, "--all")):
                ended = run("remote", *arguments, "-b", f"{HOST}:{broker.port}")
                self.assertEqual(ended.returncode, 1)
                self.assertIn(damaged.name, ended.stderr)
            code, report = remote(broker.port, "restore", "--from", SOURCE, "--all", "--abandon")
            self.assertEqual((code, [each["topic"] for each in report["abandoned"]]), (0, ["payments"]))
            eventually(lambda: bucket_files(self.bucket) == bucket_files(self.bucket / SOURCE), "the copies to be deleted")
            code, report = remote(broker.port, "restore", "--from", SOURCE, "--all", "--skip-lost")
            self.assertEqual((code, [damaged.name in each for each in report["warnings"]].count(True)), (0, 1))
            self.assertIn("with the id '-random'", remote(broker.port, "list", "--from", "-random")[1]["error"])
            for arguments in (("restore", "--all"), ("restore", "--from", SOURCE), ("restore", "--from", SOURCE, "--all", "t"), ("list", "t")):
                self.assertEqual(remote(broker.port, *arguments)[0], 2, arguments)
        with Broker({"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"} | self.settings) as broker:
            for arguments in (("list",), ("verify",), ("adopt",), ("restore", "--from", SOURCE, "--all")):
                self.assertEqual(remote(broker.port, *arguments), (1, {"error": "it needs Alter on the cluster"}))
        with Broker() as broker:
            self.assertIn("remote.storage.url", remote(broker.port, "list")[1]["error"])


if __name__ == "__main__":
    if sys.argv[1:2] == ["write"]:
        write_fixture(sys.argv[2])
    else:
        unittest.main()
