"""One broker mirrors another Braid, and is promoted."""

import json
import pathlib
import re
import tempfile
import threading
import time
import unittest

from harness import log_dirs
from harness.cluster_admin import Admin
from harness.group_calls import GroupClient
from harness.http_pages import scrape
from harness.partition_calls import count_producers
from harness.records_on_the_wire import record_batch
from harness.schema_client import call
from harness.server_process import wait_until
from harness.share_calls import ShareSession, configure_group, progress, set_start_offsets, topic_id, values_of
from harness.transaction_calls import GROUP, Producer, Refused
from mirror_case import CLEANS, COMPACTED, MirrorCase, bounds, commit, keyed, send, stored_batches, trim

TOPIC = 2
INVALID_TOPIC, INVALID_PARTITIONS, INVALID_CONFIG, POLICY_VIOLATION = 17, 37, 40, 44


def own_configs(port, topic):
    described = call(port, "describe_configs", 4, {"resources": [{"resource_type": TOPIC, "resource_name": topic, "configuration_keys": None}]})
    return {each["name"]: each["value"] for each in described["results"][0]["configs"] if each["config_source"] == 1}


class Pair(MirrorCase):
    def setUp(self):
        self.source = self.broker({**CLEANS, "log.retention.ms": -1})
        self.theirs = self.session(self.source.port)

    def start_mirror(self, settings=None):
        self.mirror = self.mirror_of(self.source.address, settings)
        self.ours = self.session(self.mirror.port)


class Records(Pair):
    def test_every_kind_of_batch_keeps_its_offset_across_kills(self):
        theirs = self.theirs
        theirs.create("orders", 2, {"tag.header": "tag", "max.message.bytes": 500_000})
        theirs.create("paid", 2, {"view.source": "orders", "view.tags": "paid"})
        theirs.create("table", 1, COMPACTED)
        theirs.create("stamped", 1, {"message.timestamp.type": "LogAppendTime"})
        theirs.create("emptied")
        writer = Producer(theirs, "writer")
        for value, commits in (("kept", True), ("dropped", False)):
            writer.send("orders", value, tag="paid")
            writer.end(commits)
        send(theirs, "orders", record_batch(5, compressed=True), 1)
        trim(theirs, "orders", 3, 1)  # inside the batch
        send(theirs, "stamped", keyed(("k", "v")))
        send(theirs, "emptied", record_batch(4))
        trim(theirs, "emptied", 4)
        for pairs in ((("a", "1"), ("b", "1")), (("a", "2"), ("c", "1")), (("b", "2"),), (("a", "3"),)):
            send(theirs, "table", keyed(*pairs))
        wait_until(lambda: theirs.values("table") == ["1", "2", "3"], "compaction")
        wait_until(lambda: theirs.offset_at("orders") == 4, "the markers")

        self.start_mirror()
        for topic, partitions in (("orders", 2), ("table", 1), ("stamped", 1), ("emptied", 1)):
            self.assert_same(theirs, self.ours, topic, partitions)
        self.assertEqual((bounds(self.ours, "orders", 1), bounds(self.ours, "emptied")), ((3, 5), (4, 4)))
        self.assertEqual(own_configs(self.mirror.port, "orders"), {"tag.header": "tag", "max.message.bytes": "500000", "retention.ms": "-1"})

        writer.send("orders", "open", tag="paid")
        self.await_status("orders", lambda row: row["open_transactions"] == 1)
        self.mirror.kill()
        send(theirs, "orders", keyed(("k", "other"), tag="new"))
        send(theirs, "emptied", record_batch(2))
        self.mirror.start()
        self.await_copy(theirs, self.ours, "orders", 2)
        self.assertEqual(self.ours.values("orders"), ["kept"])
        writer.end(True)
        wait_until(lambda: theirs.offset_at("orders") == 7, "the marker")
        self.source.kill()
        self.await_cause("orders", "source_unavailable")
        self.source.start()
        send(theirs, "stamped", keyed(("k", "later")))
        for topic, partitions in (("orders", 2), ("stamped", 1), ("emptied", 1)):
            self.assert_same(theirs, self.ours, topic, partitions)
        self.assertEqual(self.ours.values("orders"), ["kept", "open", "other"])
        wait_until(lambda: self.ours.values("paid") == ["kept", "open"], "the view")
        self.assertEqual(self.mirror.stop(), 0)

    def test_the_target_of_a_schedule_topic_is_mirrored_and_the_schedule_topic_is_not(self):
        self.theirs.create("orders")
        self.theirs.create("later", 1, {"schedule.target": "orders"})
        send(self.theirs, "later", record_batch(3))
        wait_until(lambda: bounds(self.theirs, "orders") == (0, 3), "the delivery")
        self.start_mirror()
        self.assert_same(self.theirs, self.ours, "orders")
        self.assertIn("A schedule topic cannot be mirrored", self.await_cause("later", "cannot_create")["error"]["message"])

    def test_a_log_whose_last_record_was_compacted_away_is_copied_to_its_end(self):
        self.theirs.create("table", 1, {**COMPACTED, "delete.retention.ms": 1})
        for pair in (("kept", "v"), ("gone", "v"), ("gone", None)):
            send(self.theirs, "table", keyed(pair))
        wait_until(lambda: self.theirs.values("table") == ["v"], "the tombstone to expire")
        self.assertEqual(Admin(self.source.port).configure(TOPIC, "table", {"delete.retention.ms": 3_600_000}), 0)
        self.start_mirror()
        self.await_copy(self.theirs, self.ours, "table")
        self.assertEqual((bounds(self.ours, "table"), self.ours.values("table")), ((0, 3), ["v"]))

    def test_an_open_transaction_moves_between_directories_and_a_share_group_reads_it(self):
        self.theirs.create("orders")
        send(self.theirs, "orders", record_batch(3))
        trim(self.theirs, "orders", 2)
        writer = Producer(self.theirs, "writer")
        writer.send("orders", "aborted")
        parent = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        directories = {parent / "first", parent / "second"}
        self.start_mirror({"log.dirs": log_dirs.joined(sorted(directories)), "share.coordinator.state.topic.num.partitions": 1})
        for value, commits in (("aborted too", False), ("committed", True)):
            self.await_copy(self.theirs, self.ours, "orders")
            other, = directories - {log_dirs.replicas(self.mirror.port)["orders", 0]}
            log_dirs.move(self.mirror.port, ("orders", 0), other)
            writer.send("orders", value)
            writer.end(commits)
        wait_until(lambda: self.theirs.offset_at("orders") == 8, "the markers")
        self.assert_same(self.theirs, self.ours, "orders")

        def has_start_offset():
            set_start_offsets(self.ours, "workers", "orders", [2])
            return progress(self.ours, "workers")

        configure_group(self.ours, "workers", {"share.isolation.level": "read_committed"})
        wait_until(has_start_offset, "the share group")
        member, delivered = ShareSession(self.mirror.port, "workers", topic_id(self.ours, "orders")), {}
        self.enterContext(member.client)
        wait_until(lambda: delivered.update(values_of(member.fetch(wait_ms=200))) or 6 in delivered, "the committed record")
        self.assertEqual(delivered, {2: "value", 6: "committed"})

    def test_topics_follow_the_source_and_refuse_local_changes(self):
        self.start_mirror({"mirror.topics": "o.*", **CLEANS, "log.retention.ms": 1})
        for topic in ("orders", "payments"):
            self.theirs.create(topic, 1, {"segment.ms": 60_000})
            send(self.theirs, topic, record_batch(3))
        self.assert_same(self.theirs, self.ours, "orders")
        source, mirror = Admin(self.source.port), Admin(self.mirror.port)
        self.assertEqual(mirror.configure(TOPIC, "orders", {"index.enable": "true"}), 0)
        self.assertEqual(source.configure(TOPIC, "orders", {"segment.ms": None, "retention.bytes": 1 << 30}), 0)
        self.assertEqual(source.grow("orders", 2), 0)
        send(self.theirs, "orders", record_batch(2), 1)
        trim(self.theirs, "orders", 1)
        self.assert_same(self.theirs, self.ours, "orders", 2)
        wait_until(lambda: own_configs(self.mirror.port, "orders") == {"index.enable": "true", "retention.bytes": str(1 << 30), "retention.ms": "-1"},
                   "the configuration")
        self.assertEqual([row["topic"] for row in self.command("status")["topics"]], ["orders"])

        data = [{"name": "orders", "partition_data": [{"records": record_batch()}]}]
        refused = call(self.mirror.port, "produce", 9, {"acks": -1, "topic_data": data})["responses"][0]["partition_responses"][0]
        self.assertEqual(refused["error_code"], INVALID_TOPIC)
        self.assertIn("read-only mirror", refused["error_message"])
        self.assertEqual((mirror.grow("orders", 5), mirror.configure(TOPIC, "orders", {"retention.ms": 5})), (INVALID_PARTITIONS, INVALID_CONFIG))
        with self.assertRaises(Refused) as deletion:
            trim(self.ours, "orders", 3)
        self.assertEqual(deletion.exception.code, POLICY_VIOLATION)
        local = Producer(self.ours, "local", version=1)
        local.add("orders", 0)
        local.end(False)
        wait_until(lambda: self.ours.describe("local")["transaction_state"] == "CompleteAbort", "the abort")
        send(self.theirs, "orders", record_batch())
        self.assert_same(self.theirs, self.ours, "orders", 2)

    def test_lists_of_patterns_select_topics_and_groups_which_keep_the_source_defaults(self):
        defaults = {"log.cleaner.max.compaction.lag.ms": 60_000, "min.insync.replicas": 2}
        self.assertEqual(Admin(self.source.port).configure(4, "", defaults), 0)
        groups = ("a", "b1", "b2", "c")
        for topic in ("orders", "users", "users-test", "other"):
            self.theirs.create(topic)
        send(self.theirs, "orders", record_batch())
        for group in groups:
            commit(self.theirs, group, "orders", 1)
        self.mirror = self.mirror_of(f"PLAINTEXT://{self.source.address}", {"mirror.topics": "orders, users.{0,9},typo", "mirror.topics.exclude": ".*-test",
                                                                            "mirror.groups": "a,b[0-9,],slip", "mirror.groups.exclude": "b2"})
        self.ours = self.session(self.mirror.port)
        self.await_status("users", lambda row: row["lag"] == 0)
        self.assertEqual([row["topic"] for row in self.command("promote", "--all")], ["orders", "users"])
        self.assertEqual([self.ours.committed(group, "orders") for group in groups], [1, 1, -1, -1])
        self.assertEqual(own_configs(self.mirror.port, "users"), {"max.compaction.lag.ms": "60000", "min.insync.replicas": "2", "retention.ms": "-1"})
        self.mirror.logged("key=min.insync.replicas")
        self.assertEqual(sorted(re.findall(r"matches nothing.* key=(\S+) pattern=(\S+)", self.mirror.log())),
                         [("mirror.groups", "slip"), ("mirror.topics", "typo")])

    def test_the_first_copy_skips_what_the_source_deletes_and_a_later_gap_is_an_error(self):
        theirs = self.theirs
        theirs.create("orders")
        ended, straddling = Producer(theirs, "ended"), Producer(theirs, "straddling")
        ended.send("orders", "its marker is skipped")
        send(theirs, "orders", record_batch(3))
        self.start_mirror({"mirror.max.bytes.per.second": 1})  # it copies one batch
        self.await_status("orders", lambda row: row["open_transactions"] == 1)
        self.mirror.kill()
        ended.end(True)
        wait_until(lambda: theirs.offset_at("orders") == 5, "the marker")
        straddling.send("orders", "its beginning is skipped")
        send(theirs, "orders", record_batch(3))
        straddling.send("orders", "aborted")
        straddling.end(False)
        wait_until(lambda: theirs.offset_at("orders") == 11, "the marker")
        trim(theirs, "orders", 8)  # inside a batch
        self.mirror.settings["mirror.max.bytes.per.second"] = 0
        self.mirror.start()
        self.assert_same(theirs, self.ours, "orders")
        self.mirror.logged("topic=orders partition=0 first_offset=1 last_offset=7")
        self.assertEqual(self.await_status("orders", lambda row: row["lag"] == 0)["open_transactions"], 0)
        self.assertEqual(self.ours.values("orders"), theirs.values("orders"))

        self.mirror.kill()
        send(theirs, "orders", record_batch(2))
        trim(theirs, "orders", 12)
        self.mirror.start()
        self.assertEqual(self.await_cause("orders", "records_expired")["open_transactions"], 0)
        self.assertEqual(bounds(self.ours, "orders"), (8, 11))

    def test_the_rate_limit_holds_and_the_lag_is_shown(self):
        self.theirs.create("orders")
        large = record_batch(value=b"x" * 20_000)
        for _ in range(10):
            send(self.theirs, "orders", large)
        commit(self.theirs, "billing", "orders", 8)
        self.start_mirror({"mirror.max.bytes.per.second": 1})  # a response holds one batch, after which it waits for hours
        self.await_status("orders", lambda row: row["lag"] == 9)
        wait_until(lambda: self.ours.committed("billing", "orders") == 1, "the offset to be cut to the copy's end")
        page = scrape(self.mirror)
        self.assertEqual((page.value("braid_mirror_lag_offsets", topic="orders"), page.value("braid_mirror_topics", state="mirroring")), (9, 1))
        shown, = json.loads(self.mirror.http_get("/api/v1/mirror"))["items"]
        self.assertEqual((shown["topic"], shown["state"], shown["lag"], shown["error"]), ("orders", "mirroring", 9, None))
        self.assertEqual(Admin(self.mirror.port).configure(4, "", {"mirror.max.bytes.per.second": 0}), 0)
        self.assert_same(self.theirs, self.ours, "orders")
        wait_until(lambda: self.ours.committed("billing", "orders") == 8, "the whole offset")


class Offsets(Pair):
    def test_commits_are_copied_exactly_unless_the_group_has_moved(self):
        self.theirs.create("orders")
        send(self.theirs, "orders", record_batch(10))
        self.start_mirror({"mirror.groups": "billing|moved"})
        for group in ("billing", "moved", "ignored"):
            commit(self.theirs, group, "orders", 4, metadata="note")
        wait_until(lambda: [self.ours.committed(group, "orders") for group in ("billing", "moved")] == [4, 4], "the offsets")
        copied, = self.ours.call((GROUP, "billing"), "offset_fetch", 7, group_id="billing", topics=None)["topics"][0]["partitions"]
        self.assertEqual((copied["committed_leader_epoch"], copied["metadata"]), (-1, "note"))

        def await_rounds(offset):
            for each in (offset, offset - 1):  # the second is a move back, and comes in a later round
                commit(self.theirs, "billing", "orders", each)
                wait_until(lambda wanted=each: self.ours.committed("billing", "orders") == wanted, "the next offset")

        with GroupClient(self.mirror.port) as client:
            member, generation, _ = client.join("moved", "", 60_000, 60_000)
            client.sync("moved", generation, member, {})
            commit(self.theirs, "moved", "orders", 5)
            await_rounds(7)
            self.assertEqual(self.ours.committed("moved", "orders"), 4)
            client.commit("moved", "orders", {0: 9}, generation, member)
            client.leave("moved", member)
        await_rounds(3)
        self.assertEqual(self.ours.committed("moved", "orders"), 9)
        self.assertEqual(self.mirror.stop(), 0)
        self.mirror.start()
        await_rounds(8)
        self.assertEqual([self.ours.committed(group, "orders") for group in ("moved", "ignored")], [9, -1])
        commit(self.theirs, "moved", "orders", 2)
        wait_until(lambda: self.ours.committed("moved", "orders") == 2, "the reset")


class Promotion(Pair):
    def test_it_waits_for_a_quiet_source_and_forgets_its_producers(self):
        for topic in ("orders", "open"):
            self.theirs.create(topic)
        writer = Producer(self.theirs, "writer", version=1)
        writer.send("orders", "aborted")
        writer.end(False)
        writer.send("orders", "committed")
        writer.end(True)
        wait_until(lambda: self.theirs.offset_at("orders") == 4, "the markers")
        send(self.theirs, "orders", keyed(("k", "theirs"), producer=1, epoch=0, sequence=0))
        Producer(self.theirs, "hanging").send("open", "undecided")
        self.start_mirror({"mirror.refresh.interval.ms": 3_600_000})
        self.assert_same(self.theirs, self.ours, "orders")

        stopped = threading.Event()
        self.addCleanup(stopped.set)

        def keep_writing(session):
            while not stopped.is_set():
                send(session, "open", record_batch())
                time.sleep(0.02)

        (thread := threading.Thread(target=keep_writing, args=[self.session(self.source.port)])).start()
        # If the machine stalls the writer, the open transaction still prevents the promotion.
        wait_until(lambda: "open-0 is still being written" in self.attempt("promote", "open", "orders").stderr, "the refusal")
        stopped.set()
        thread.join()
        self.assert_refused("1 open transaction", "promote", "open")
        self.assert_refused("nothing is not mirrored", "promote", "nothing")
        self.assertEqual(self.attempt("promote").returncode, 2)

        commit(self.theirs, "billing", "orders", 3)
        row, = self.command("promote", "orders")
        self.assertEqual([each["item"] for each in row.pop("warnings")], ["log.retention.ms"])
        self.assertEqual(row, {"topic": "orders", "state": "promoted", "lag": 0, "aborted_transactions": 0})
        self.assertEqual(self.ours.committed("billing", "orders"), 3)
        self.mirror.kill()
        self.mirror.start()
        self.assertEqual(count_producers(self.mirror.port, "orders"), (0, 0))
        send(self.theirs, "orders", keyed(("k", "too late")))
        local = Producer(self.ours, "local", version=1)
        self.assertGreater(local.id, writer.id)
        local.send("orders", "local")
        local.end(True)
        wait_until(lambda: self.ours.offset_at("orders") == 7, "the marker")
        ours = keyed(("k", "ours"), producer=1, epoch=0, sequence=0)
        self.assertEqual(send(self.ours, "orders", ours), 7)
        self.mirror.kill()
        self.mirror.start()
        self.assertEqual(send(self.ours, "orders", ours), 7)  # a retry
        self.assertEqual(self.ours.values("orders"), ["committed", "theirs", "local", "ours"])

    def test_force_needs_no_source_and_aborts_what_is_open(self):
        self.theirs.create("orders")
        Producer(self.theirs, "hanging").send("orders", "undecided")
        send(self.theirs, "orders", keyed(("k", "behind it")))
        send(self.theirs, "orders", keyed(("k", "lost")))
        before = list(stored_batches(self.theirs, "orders"))
        self.start_mirror({"mirror.max.bytes.per.second": 1})
        self.await_status("orders", lambda row: row["lag"] == 2)
        self.source.kill()
        self.assert_refused("timed out", "promote", "--all", "--timeout", "1")
        row, = self.command("promote", "--all", "--force")
        self.assertIn(("forced", "source_unavailable"), [(notice["kind"], notice["item"]) for notice in row.pop("notices")])
        self.assertEqual({each["status"] for each in row.pop("warnings")}, {"unknown"})
        self.assertEqual(row, {"topic": "orders", "state": "promoted", "lag": 2, "aborted_transactions": 1})
        self.assertEqual(self.mirror.stop(), 0)
        self.mirror.settings["mirror.bootstrap.servers"] = None
        self.mirror.start()
        self.assertEqual(send(self.ours, "orders", keyed(("k", "ours"))), 2)
        self.assertEqual((next(stored_batches(self.ours, "orders")), self.ours.values("orders")), (before[0], ["ours"]))
        self.assertEqual(self.command("status")["error"], None)


if __name__ == "__main__":
    unittest.main()
