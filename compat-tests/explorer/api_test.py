"""/api/v1 on both layouts. Every location that the API reports is compared with the bytes on disk."""

import itertools
import json
import pathlib
import random
import re
import struct
import tempfile
import unittest

from explored_broker import NOW, ExploredBroker, batch
from harness.broker import eventually, run
from harness.config_calls import TOPIC, alter
from harness.group_calls import GroupClient
from harness.records_on_the_wire import delete_records, delete_topic
from harness.wire import Client

REFERENCE = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/http_api.md"
NO_CLEANING = {"log.initial.task.delay.ms": 3_600_000}
ENTRY_HEADER_BYTES = 88
STAMPED_BYTES = 16  # The broker sets the base offset and leader epoch.
# Offsets 2n and 2n + 1 at NOW + n. The tags Aa and BB have the same hash.
ORDERS = [batch([(b"key-%d" % n, b"x" * 3000, b"Aa"), (b"common", b"%d" % n, b"BB")], NOW + n, compressed=n == 1) for n in range(6)]


def field_names(value):
    if isinstance(value, dict):
        return set(value) | field_names(list(value.values()))
    return set().union(*map(field_names, value)) if isinstance(value, list) else set()


class EitherLayout:
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(ExploredBroker({"storage.layout": cls.layout, "log.retention.hours": 200, **NO_CLEANING}))
        cls.broker.create("orders", 2, {"tag.header": "kind", "index.enable": "true"})
        cls.broker.produce("orders", 0, *ORDERS)
        cls.broker.produce("orders", 1, ORDERS[0])
        cls.broker.create("orders-bb", 2, {"view.source": "orders", "view.tags": "BB"})
        cls.broker.commit("billing", "orders", {0: 5, 1: 99})

    def found(self, topic="orders", limit=3, **conditions):
        return [(each["partition"], each["offset"]) for page in self.broker.pages("records", topic=topic, limit=limit, **conditions) for each in page]

    def check_location(self, topic, offset, produced):
        trace = self.broker.api("trace", topic=topic, partition=0, offset=offset)
        place, header_bytes = (trace["entry"], ENTRY_HEADER_BYTES) if "entry" in trace else (trace["segment"], 0)
        stored = self.broker.read_file(place["file"], place["file_position"] + header_bytes, len(produced))
        self.assertEqual(stored[STAMPED_BYTES:], produced[STAMPED_BYTES:])
        self.assertEqual((trace["record"]["offset"], trace["batch"]["base_offset"]), (offset, int.from_bytes(stored[:8], "big")))
        return trace

    def test_topics_report_their_space_and_a_view_takes_none(self):
        orders, view = self.broker.api("topics", filter="order", sort="size")["items"]
        self.assertEqual((orders["offsets"], orders["size_bytes"]), (14, sum(map(len, [*ORDERS, ORDERS[0]]))))
        self.assertEqual((orders["tag_header"], orders["key_index"], view["view_source"], view["size_bytes"]), ("kind", True, "orders", 0))
        self.assertEqual([self.broker.api("broker")[key] for key in ("layout", "design")], [self.layout, self.design])

    def test_topics_are_chosen_and_counted_as_on_the_map(self):
        everything, chosen, own = (self.broker.api("topics", **choice) for choice in ({}, {"topic": "orders,__consumer_offsets"}, {"internal": "false"}))
        self.assertEqual([topic["name"] for topic in chosen["items"]], ["__consumer_offsets", "orders"])
        self.assertEqual([topic["name"] for topic in own["items"]], [topic["name"] for topic in everything["items"] if not topic["internal"]])
        for page in (everything, chosen, own):
            self.assertEqual(page["partitions"], sum(topic["partitions"] for topic in page["items"]))

    def test_lists_are_paged(self):
        for skip, expected in ((0, [12]), (1, [2]), (2**63 - 1, [])):
            page = self.broker.api("partitions", topic="orders", skip=skip, limit=1)
            self.assertEqual((page["total"], [each["high_watermark"] for each in page["items"]]), (2, expected))

    def test_records_are_found_by_offset_time_key_and_tag(self):
        self.assertEqual(self.found(), [(0, n) for n in range(12)] + [(1, 0), (1, 1)])
        self.assertEqual(self.found(partition=0, offset=9), [(0, 9), (0, 10), (0, 11)])
        self.assertEqual(self.found(partition=0, offset=2**63 - 1), [])
        self.assertEqual(self.found(since=NOW + 1, until=NOW + 2), [(0, 2), (0, 3), (0, 4), (0, 5)])
        self.assertEqual(self.found(key="key-0"), [(0, 0), (1, 0)])
        self.assertEqual(self.found(tag="BB"), [(0, n) for n in range(1, 12, 2)] + [(1, 1)])
        self.assertEqual(self.found("orders-bb"), self.found(tag="BB"))

    def test_records_are_found_by_a_substring_of_any_field(self):
        self.broker.create("texts")
        records = [(b"a needle", None, None), (None, b"x" * 5000 + b"needle", None), (None, b"", b"needles"), (b"need", b"le Needle", b"\xff\0")]
        self.broker.produce("texts", 0, batch(records, compressed=True))
        for text, offsets in (("needle", [0, 1, 2]), (b"\xff\0", [3]), ("kin", [0, 1, 2, 3]), ("absent", [])):
            self.assertEqual(self.found("texts", contains=text), [(0, n) for n in offsets], text)

    def test_newest_first_merges_partitions_by_time(self):
        self.broker.create("merged", 4, {"tag.header": "kind", "index.enable": "true"})  # The last partition stays empty.
        self.broker.create("merged-red", 4, {"view.source": "merged", "view.tags": "red"})
        dice, ends, model = random.Random(1), [0, 0, 0], []
        for n in range(40):
            partition = dice.choice((0, 0, 0, 1, 1, 2))
            records = [(b"k%d" % dice.randrange(9), b"<%d>" % dice.randrange(40), dice.choice((b"red", b"blue"))) for _ in range(dice.choice((1, 2, 12)))]
            self.broker.produce("merged", partition, batch(records, NOW + n, compressed=n % 3 == 0))
            model += [(partition, ends[partition] + delta, n, *record) for delta, record in enumerate(records)]
            ends[partition] += len(records)
        eventually(lambda: self.broker.api("records", topic="merged", key="k1")["used_index"], "the key index")
        for conditions, selects in (
                ({}, lambda *_: True), ({"key": "k1"}, lambda *each: each[3] == b"k1"), ({"contains": "<7>"}, lambda *each: each[4] == b"<7>"),
                ({"topic": "merged-red"}, lambda *each: each[5] == b"red"), ({"since": NOW + 5, "until": NOW + 9}, lambda *each: 5 <= each[2] <= 9),
                ({"partition": 1, "offset": 9}, lambda *each: each[0] == 1 and each[1] <= 9),
                ({"partition": 2, "offset": 2**63 - 1}, lambda *each: each[0] == 2)):
            expected = [each[:2] for each in reversed(model) if selects(*each)]
            self.assertTrue(expected, conditions)
            for limit in (7, 100):
                self.assertEqual(self.found(**{"topic": "merged", **conditions}, order="newest", limit=limit), expected, (conditions, limit))

    def test_a_tail_reads_only_the_end_and_then_what_is_new(self):
        def tail(**position):
            page = self.broker.api("records", topic="tailed", order="newest", limit=2, **position)
            self.assertLess(page["read_bytes"], 12 * 1100)
            return [(each["partition"], each["offset"]) for each in page["items"]], page["next"] is not None, page["newer"]
        self.broker.create("tailed", 2)
        self.broker.produce("tailed", 0, *[batch([(None, b"x" * 1000, None)])] * 50)
        *shown, position = tail()
        self.assertEqual((shown, tail(**position)), ([[(0, 49), (0, 48)], True], ([], False, position)))
        self.broker.produce("tailed", 1, batch([(None, b"late", None)], NOW - 1))
        *shown, position = tail(**position)
        self.assertEqual(shown, [[(1, 0)], False])
        self.broker.produce("tailed", 0, batch([(None, b"burst", None)] * 3))
        self.assertEqual(self.found("tailed", 2, order="newest", **position), [(0, 52), (0, 51), (0, 50)])
        with Client(self.broker.port) as client:
            delete_records(client, "tailed", 51)
        self.assertEqual(self.found("tailed", order="newest"), [(0, 52), (0, 51), (1, 0)])

    def test_newest_first_merges_at_most_200_partitions(self):
        self.broker.create("wide", 201)
        for partition in (199, 200):
            self.broker.produce("wide", partition, batch([(None, None, None)]))
        pages = [self.broker.api("records", topic="wide", order="newest", first_partition=first) for first in (0, 200)]
        self.assertEqual([([each["partition"] for each in page["items"]], page["next_partition"]) for page in pages], [([199], 200), ([200], None)])

    def test_records_show_the_outcome_of_their_transaction(self):
        def outcomes(**conditions):
            return [each["transaction"] for each in self.broker.api("records", topic="ledger", **conditions)["items"]]
        self.broker.create("ledger")
        self.broker.produce("ledger", 0, batch([(None, b"plain", None)]))
        with self.broker.transactional_producers("slow", "fast") as (slow, fast):
            slow.send("ledger", "holds the last stable offset")
            for commits in (False, True):
                fast.send("ledger", "ends above it")
                fast.end(commits)
            fast.send("ledger", "open")
            eventually(lambda: outcomes() == [None, "open", "aborted", "committed", "open"], "the markers")
            slow.end(False)
            fast.end(True)
        eventually(lambda: outcomes() == [None, "aborted", "aborted", "committed", "committed"], "the last markers")
        self.assertEqual(outcomes(order="newest"), outcomes()[::-1])
        self.assertEqual(self.broker.api("trace", topic="ledger", partition=0, offset=2)["record"]["transaction"], "aborted")
        self.assertIn("transaction marker", self.broker.request("/api/v1/trace?topic=ledger&partition=0&offset=3")[1])

    def test_a_search_covers_every_directory_and_counts_offline_partitions(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        settings = {"storage.layout": self.layout, "log.dirs": f"{root}/first,{root}/second"}
        with ExploredBroker(settings) as self.broker:
            self.broker.create("orders", 2)
            for partition in (0, 1):
                self.broker.produce("orders", partition, ORDERS[partition])
            directories = [each["directory"] for each in self.broker.api("partitions", topic="orders")["items"]]
            if self.layout == "partition":
                self.assertEqual([row["partition"] for row in self.broker.api("segments/batches", directory=1)["items"]], [directories.index(1)])
            self.assertEqual((sorted(directories), self.found(order="newest")), ([0, 1], [(1, 1), (1, 0), (0, 1), (0, 0)]))
        (root / "second").rename(root / "away")
        with ExploredBroker(settings) as broker:
            for order in ("oldest", "newest"):
                page = broker.api("records", topic="orders", order=order)
                self.assertEqual(([each["partition"] for each in page["items"]], page["partitions_offline"]), ([directories.index(0)] * 2, 1))

    def test_a_topic_shows_its_configuration_and_traffic(self):
        configs = {each["name"]: (each["value"], each["source"]) for each in self.broker.api("configs", topic="orders", limit=500)["items"]}
        self.assertEqual((configs["tag.header"], configs["cleanup.policy"]), (("kind", "topic"), ("delete", "default")))
        self.assertEqual(configs["retention.ms"], ("720000000", "broker"))
        with GroupClient(self.broker.port) as client:
            client.read("orders", 1, 0)
        orders, view = self.broker.api("topics", filter="orders")["items"]
        self.assertEqual((orders["traffic"], view["traffic"]), ({"records_in": 14, "bytes_in": orders["size_bytes"], "bytes_out": len(ORDERS[0])}, None))

    def test_a_topic_lists_its_consumers_and_a_classic_group_its_members(self):
        self.broker.create("jobs", 30)
        self.broker.produce("jobs", 0, ORDERS[0])
        for topic in ("jobs", "orders-bb"):
            self.broker.commit("idle", topic, {0: 1})
        member = self.broker.join("workers", "jobs", range(30), instance="pod-1")
        page = self.broker.api("groups", topic="jobs")
        self.assertEqual([(each["name"], each["members"], each["lag"]) for each in page["items"]], [("idle", 0, 1), ("workers", 1, None)])
        self.assertEqual([each["partitions_uncommitted"] for each in page["items"]], [29, 30])
        self.assertEqual((page["other_coordinators"], page["coordinator_offline"]), ([], False))
        self.assertEqual([each["name"] for each in self.broker.api("groups", topic="orders")["items"]], ["billing"])
        group = self.broker.api("offsets", group="workers")["classic"]
        shown, = group["members"]
        self.assertEqual((group["protocol"], shown["id"], shown["instance_id"], shown["leader"], shown["partition_count"]), ("even", member, "pod-1", True, 30))
        self.assertEqual(shown["partitions"], [{"topic": "jobs", "partition": n} for n in range(20)])
        self.assertEqual(field_names(group) - set(re.findall(r"`(\w+)`", REFERENCE.read_text())), set())

    def test_null_empty_binary_and_long_fields_are_distinguished(self):
        self.broker.create("fields")
        self.broker.produce("fields", 0, batch([(None, b"", None), (b"\xff\0", b"v" * 2000, b"")]))
        first, second = self.broker.api("records", topic="fields")["items"]
        self.assertEqual((first["key"], first["value"]["data"], first["headers"][0]["value"]), (None, "", None))
        self.assertEqual(second["key"], {"encoding": "hex", "data": "ff00", "size_bytes": 2, "truncated": False})
        self.assertEqual(second["value"], {"encoding": "utf8", "data": "v" * 1024, "size_bytes": 2000, "truncated": True})
        self.assertEqual(self.found("fields", key=b"\xff\0"), [(0, 1)])

    def test_a_trace_leads_to_the_stored_batch(self):
        for offset in range(12):
            self.check_location("orders", offset, ORDERS[offset // 2])
        trace = self.check_location("orders-bb", 3, ORDERS[1])
        self.assertEqual((trace["topic"], trace["batch"]["compression"], trace["record"]["value"]["data"]), ("orders", "gzip", "1"))

    def test_a_trace_follows_compaction(self):
        self.broker = self.enterContext(ExploredBroker({"storage.layout": self.layout}))
        self.broker.create("table", 1, {"cleanup.policy": "compact", "segment.ms": "1", "max.compaction.lag.ms": "1", "min.cleanable.dirty.ratio": "0"})
        batches = [batch([(key, b"%d" % n, None)], NOW - 9000 + 1000 * n) for n, key in enumerate((b"a", b"b", b"b", b"c"))]
        self.broker.produce("table", 0, *batches)
        eventually(lambda: "compacted" in self.broker.request("/api/v1/trace?topic=table&partition=0&offset=1")[1], "offset 1 to be compacted")
        self.assertEqual(self.found("table"), [(0, 0), (0, 2), (0, 3)])
        self.assertTrue(self.broker.api("trace", topic="table", partition=0, offset=2)["segment"]["relocated"])

    def test_the_map_of_segments_passes_the_gaps_that_compaction_leaves(self):
        def live_offsets():
            return [each["base_offset"] for row in self.broker.api("segments/batches", topic="table")["items"] for each in row["batches"] if each["live"]]
        self.broker = self.enterContext(ExploredBroker({"storage.layout": self.layout}))
        self.broker.create("table")
        self.broker.produce("table", 0, *[batch([(key, b"value", None)], NOW - 9000) for key in (b"a", *[b"b"] * 20, b"c", b"d", b"d")])
        with Client(self.broker.port) as client:
            for key, value in (("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0"), ("max.compaction.lag.ms", "1")):
                self.assertEqual(alter(client, TOPIC, "table", key, value), 0)
        eventually(lambda: live_offsets() == [0, 20, 21, 23], "the map to show the compacted batches")

    def test_groups_report_members_and_lag(self):
        self.assertEqual(self.broker.api("groups", filter="bill")["items"],
                         [{"name": "billing", "state": "Empty", "type": "classic", "members": 0, "topics": 1, "lag": 7, "partitions_unavailable": 0,
                           "partitions_uncommitted": 0, "partitions_unknown": 1}])
        self.assertEqual([(each["committed_offset"], each["lag"]) for each in self.broker.api("offsets", group="billing")["items"]], [(5, 7), (99, None)])
        with GroupClient(self.broker.port) as client:
            client.join("joining", "", 60_000, 60_000)
            self.assertEqual(self.broker.api("offsets", group="joining")["group"]["members"], 1)

    def test_groups_are_sorted_by_lag_across_pages_with_unknown_lag_first(self):
        for name, offsets in (("by-a", {0: 12, 1: 2}), ("by-b", {0: 10, 1: 2}), ("by-c", {0: 1}), ("by-d", {0: 12})):
            self.broker.commit(name, "orders", offsets)
        pages = [self.broker.api("groups", filter="by-", sort="lag", limit=3, skip=skip) for skip in (0, 3)]
        self.assertEqual([[each["name"] for each in page["items"]] for page in pages], [["by-d", "by-c", "by-b"], ["by-a"]])
        self.assertEqual([(page["sort"], page["total"]) for page in pages], [("lag", 4)] * 2)
        self.assertEqual([each["name"] for each in self.broker.api("groups", filter="by-", limit=2, skip=1)["items"]], ["by-b", "by-c"])

    def test_replicas_of_internal_topics_are_listed_last(self):
        topics = [each["topic"] for each in self.broker.api("replicas", limit=500)["items"]]
        self.assertIn("__consumer_offsets", topics)
        self.assertEqual(topics, sorted(topics, key=lambda name: (name.startswith("__"), name)))

    def test_errors_name_their_cause(self):
        for target, status, message in (
                ("records", 400, "topic is required"), ("records?topic=orders&keys=a", 400, "unknown parameter keys"),
                ("records?topic=orders&since=noon", 400, "since: malformed time"), ("records?topic=orders&until=1700000000", 400, "looks like seconds"),
                ("records?topic=orders&since=2&until=1", 400, "later than"),
                ("records?topic=orders&offset=1", 400, "requires a partition"), ("records?topic=orders&cursor=1", 400, "cursor"),
                ("records?topic=orders&limit=101", 400, "from 1 to 100"), ("records?topic=__consumer_offsets&tag=a", 400, "tag.header"),
                ("records?topic=orders&order=up", 400, "oldest or newest"), ("records?topic=orders&after=1", 400, "requires order=newest"),
                ("records?topic=orders&order=newest&cursor=0:1", 400, "cursor"), ("records?topic=orders&order=newest&after=1.", 400, "after"),
                ("records?topic=orders&order=newest&partition=0&cursor=1.1", 400, "cursor"), ("configs", 400, "topic is required"),
                ("records?topic=orders&order=newest&first_partition=2", 404, "no partition 2"), ("groups?topic=none", 404, "does not exist"),
                ("records?topic=%FF", 404, "does not exist"), ("records?topic=__cluster_metadata", 404, "does not exist"),
                ("segments?topic=orders&partition=2", 404, "no partition 2"), ("trace?topic=orders&partition=0&offset=12", 404, "high watermark is 12"),
                ("groups?sort=age", 400, "name or lag"), ("segments/batches?internal=no", 400, "true or false"),
                ("segments/batches?topic=orders,none", 404, "'none' does not exist"), ("commitlog/entries?topic=,", 404, "does not exist"),
                ("topics?sort=age", 400, "name or size"), ("offsets?group=nobody", 404, "nobody"), ("nothing", 404, "/api/v1/topics")):
            with self.subTest(target):
                actual, body, _ = self.broker.request("/api/v1/" + target)
                self.assertEqual(actual, status)
                self.assertIn(message, json.loads(body)["error"])

    def test_the_reference_has_every_route_and_field(self):
        text = REFERENCE.read_text()
        examples = re.findall(r"^`GET (\S+)`", text, re.MULTILINE)
        self.assertCountEqual({each.partition("?")[0] for each in examples}, re.findall(r"/api/v1/[\w/]+", self.broker.request("/api/v1")[1]))
        for target in examples:
            status, body, _ = self.broker.request(target)
            self.assertEqual(status, 404 if "commitlog" in target and self.layout == "partition" else 200, target)
            self.assertEqual(field_names(json.loads(body)) - set(re.findall(r"`(\w+)`", text)), set(), target)


class SharedLog(EitherLayout, unittest.TestCase):
    layout, design = "commitlog", "hybrid"

    def test_a_trace_shows_the_queue_units(self):
        queue = self.broker.api("trace", topic="orders", partition=0, offset=1)["queue"]
        self.assertEqual((queue["file"], queue["file_position"]), ("consumequeue/orders/0/" + "0" * 20, 20))
        self.assertEqual([(unit["offset"], unit["tag_hash"]) for unit in queue["units"]], [(n, 2112) for n in range(4)])

    def test_a_flushed_unit_is_read_from_its_file(self):
        with ExploredBroker() as broker:
            broker.create("long", 1, {"tag.header": "kind"})
            broker.produce("long", 0, *[batch([(None, None, b"%d" % (n % 2)) for n in range(5000)])] * 50)  # Enough runs to trigger a flush.
            eventually(lambda: broker.api("trace", topic="long", partition=0, offset=7)["queue"]["flushed"], "the queue to be flushed")
            queue = broker.api("trace", topic="long", partition=0, offset=7)["queue"]
            unit = queue["units"][2]
            self.assertEqual(broker.read_file(queue["file"], queue["file_position"], 20), struct.pack(">qiq", unit["position"], unit["size_bytes"], ord("1")))

    def test_a_trace_shows_the_entry_of_a_compact_queue(self):
        with ExploredBroker() as broker:
            broker.create("long", 1, {"tag.header": "kind"})
            broker.produce("long", 0, *[batch([(None, None, b"%d" % (n % 2)) for n in range(5000)])] * 50)  # Enough runs to trigger a flush.

            def queue(offset=5007):
                return broker.api("trace", topic="long", partition=0, offset=offset)["queue"]
            eventually(lambda: queue()["flushed"], "the queue to be flushed")
            with Client(broker.port) as client:
                self.assertEqual(alter(client, TOPIC, "long", "consumequeue.format", "compact"), 0)
            eventually(lambda: queue()["format"] == "compact", "the conversion")
            unit = queue()["units"][2]
            stored = broker.read_file(queue()["file"], queue()["file_position"], 20)
            self.assertEqual(stored, struct.pack(">iiqi", 5000, 5000, unit["position"], unit["size_bytes"]))
            offsets = itertools.count(250_000)

            def unflushed_entry():
                """A checkpoint may flush a new entry before it is traced."""
                broker.produce("long", 0, batch([(None, None, b"0")]))
                entry = queue(next(offsets))
                return None if entry["flushed"] else entry
            self.assertIsNone(eventually(unflushed_entry, "an entry that is not flushed")["file_position"])

    def test_a_trace_follows_relocation(self):
        self.broker = self.enterContext(ExploredBroker({"storage.layout": self.layout}))
        self.broker.create("moved", 1, {"commitlog.relocate.after.ms": "1"})
        self.broker.produce("moved", 0, ORDERS[0])
        self.broker.await_relocation("moved", 2)
        self.assertTrue(self.check_location("moved", 1, ORDERS[0])["segment"]["relocated"])
        self.assertEqual(self.broker.api("topics", topic="moved")["size_bytes"], len(ORDERS[0]))

    def test_the_served_bytes_of_a_file_are_the_live_bytes_of_inspect_space(self):
        self.broker = self.enterContext(ExploredBroker())
        self.broker.create("moved")
        self.broker.produce("moved", 0, *ORDERS)
        self.broker.relocate("moved")
        self.broker.produce("moved", 0, ORDERS[0])
        file, = self.broker.api("commitlog/files")["items"]
        rows = map(json.loads, run("inspect", "space", self.broker.directory, "--format", "json").stdout.splitlines())
        inspected, = (row for row in rows if row["kind"] == "file")
        served, retained = ({each["topic"]: each["size_bytes"] for each in file[key]} for key in ("served_topics", "topics"))
        self.assertEqual((file["served_bytes"], served), (inspected["live_bytes"], inspected["topics"]))
        self.assertEqual(retained["moved"], sum(map(len, [*ORDERS, ORDERS[0]])))
        self.assertLess(served["moved"], 2 * len(ORDERS[0]))

    def test_served_bytes_leave_out_deleted_batches_that_the_cleaner_has_not_measured(self):
        settings = {"log.dirs": self.enterContext(tempfile.TemporaryDirectory()), "log.cleaner.backoff.ms": 3_600_000,
                    "log.retention.check.interval.ms": 3_600_000, **NO_CLEANING}
        with ExploredBroker(settings) as broker, Client(broker.port) as client:
            broker.create("trimmed")
            broker.produce("trimmed", 0, *[ORDERS[0]] * 8)
            delete_records(client, "trimmed", 12)
        with ExploredBroker(settings) as broker:  # A restart forgets the measurement.
            served, = (each["size_bytes"] for each in broker.api("commitlog/files")["items"][0]["served_topics"] if each["topic"] == "trimmed")
        self.assertAlmostEqual(served, 2 * (len(ORDERS[0]) + ENTRY_HEADER_BYTES), delta=16)

    def test_a_trace_needs_no_segment_index(self):
        self.broker = self.enterContext(ExploredBroker({"storage.layout": self.layout}))
        self.broker.create("moved", 1, {"commitlog.relocate.after.ms": "1"})
        large = batch([(None, b"x" * 5000, None)])
        self.broker.produce("moved", 0, *[large] * 4)
        self.broker.await_relocation("moved", 4)
        index = self.broker.api("trace", topic="moved", partition=0, offset=3)["index"]
        self.assertGreater(index["file_position"], 0)
        pathlib.Path(self.broker.directory, "shard-0", index["file"]).unlink()
        trace = self.broker.api("trace", topic="moved", partition=0, offset=3)
        self.assertEqual((trace["index"]["file_position"], trace["segment"]["file_position"]), (0, 3 * len(large)))

    def test_pages_of_entries_cover_the_log_across_files_and_the_tail(self):
        large = batch([(None, b"x" * 300_000, None)])
        with ExploredBroker({"commitlog.file.bytes": 1 << 20, "commitlog.tail.bytes": 1 << 20, **NO_CLEANING}) as broker:
            broker.create("large")
            broker.produce("large", 0, *[large] * 32)
            for limit in (7, 500):  # The second ends its first page at the bound on searched bytes.
                pages = list(broker.pages("commitlog/entries", limit=limit))
                entries = [entry for page in reversed(pages) for entry in page]
                self.assertGreater(len(pages), 1)
                self.assertEqual([each["base_offset"] for each in entries if each["topic"] == "large"], list(range(32)))
                for before, after in itertools.pairwise(entries):
                    end = before["position"] + before["size_bytes"]
                    self.assertEqual(after["position"], end if end % (1 << 20) else end + 4096)
            shares = [topic["size_bytes"] for file in broker.api("commitlog/files")["items"] for topic in file["topics"] if topic["topic"] == "large"]
            self.assertEqual(shares, [2 * len(large)] + [3 * len(large)] * 10)

    def test_the_entries_of_chosen_topics_are_found_behind_any_amount_of_others(self):
        def found(**choice):
            page = broker.api("commitlog/entries", limit=500, **choice)
            return [(each["topic"], each["base_offset"]) for each in page["items"] if each["type"] == "batch"]
        small, large = batch([(None, b"x", None)]), batch([(None, b"x" * 900_000, None)])
        with ExploredBroker(NO_CLEANING) as broker:
            for topic in ("flushed", "quiet", "bulk"):
                broker.create(topic)
            broker.produce("flushed", 0, *[small] * 150)
            for _ in range(2):
                broker.produce("quiet", 0, small)
                broker.produce("bulk", 0, *[large] * 11)
                broker.produce("flushed", 0, small)
            broker.commit("billing", "quiet", {0: 0})
            self.assertEqual({topic for topic, _ in found()} - {"__cluster_metadata"}, {"bulk", "flushed", "__consumer_offsets"})
            self.assertEqual({topic for topic, _ in found(internal="false")}, {"bulk", "flushed"})
            self.assertEqual(found(topic="quiet"), [("quiet", 0), ("quiet", 1)])
            self.assertEqual(broker.stop(), 0)
            self.assertEqual(run("inspect", "rebuild", broker.directory).returncode, 0)  # It writes the queues to their files.
            with ExploredBroker({"log.dirs": broker.directory, **NO_CLEANING}) as broker:
                self.assertTrue(broker.api("trace", topic="flushed", partition=0, offset=150)["queue"]["flushed"])
                self.assertEqual(found(topic="flushed"), [("flushed", offset) for offset in range(152)])
                self.assertEqual(found(topic="quiet,flushed")[-4:], [("quiet", 0), ("flushed", 150), ("quiet", 1), ("flushed", 151)])

    def test_deleted_batches_are_not_live(self):
        def owners():
            return [(each["topic"], each["live"]) for each in self.broker.api("commitlog/entries", limit=500)["items"] if each["position"] in positions]
        self.broker.create("doomed")
        self.broker.produce("doomed", 0, *ORDERS[:2])
        positions = [self.broker.api("trace", topic="doomed", partition=0, offset=offset)["entry"]["position"] for offset in (0, 2)]
        with Client(self.broker.port) as client:
            delete_records(client, "doomed", 2)
            self.assertEqual(owners(), [("doomed", False), ("doomed", True)])
            delete_topic(client, "doomed")
            eventually(lambda: owners() == [(None, False)] * 2, "the partition to be removed")


class PartitionLayout(EitherLayout, unittest.TestCase):
    layout, design = "partition", "log-per-partition"

    def test_a_trace_shows_the_index_entry(self):
        index = self.broker.api("trace", topic="orders", partition=0, offset=11)["index"]
        self.assertGreater(index["offset"], 0)
        self.assertEqual(index["file_position"], sum(map(len, ORDERS[:index["offset"] // 2])))

    def test_the_map_has_the_newest_batches_at_their_places_across_segments(self):
        batches = [batch([(None, b"x" * (30_000 + n), None)] * 2) for n in range(50)]
        self.broker.create("mapped", 1, {"segment.bytes": str(1 << 20)})
        self.broker.produce("mapped", 0, *batches)
        with Client(self.broker.port) as client:
            delete_records(client, "mapped", 10)
        row, = self.broker.api("segments/batches", topic="mapped")["items"]
        self.assertEqual([(each["base_offset"], each["end_offset"], each["live"]) for each in row["batches"]], [(n, n + 2, n >= 10) for n in range(4, 100, 2)])
        self.assertEqual((row["error"], len({each["file"] for each in row["batches"]})), (None, 3))
        for each in row["batches"]:
            stored = self.broker.read_file(each["file"], each["file_position"], each["size_bytes"])
            self.assertEqual(stored[STAMPED_BYTES:], batches[each["base_offset"] // 2][STAMPED_BYTES:])

    def test_the_map_has_the_eight_newest_partitions_and_survives_a_damaged_one(self):
        self.broker = self.enterContext(ExploredBroker({"storage.layout": self.layout, **NO_CLEANING}))
        self.broker.create("many", 11)
        for partition in range(10):
            self.broker.produce("many", partition, batch([(None, b"value", None)], NOW - 100 + (partition + 5) % 10))
        self.broker.commit("billing", "many", {0: 1})
        with pathlib.Path(self.broker.directory, "shard-0/many-4", "0" * 20 + ".log").open("r+b") as file:
            file.write(b"\xff" * 20)
        page = self.broker.api("segments/batches")
        self.assertEqual((page["total"], [(row["topic"], row["partition"]) for row in page["items"]]), (11, [("many", n) for n in (4, 3, 2, 1, 0, 9, 8, 7)]))
        self.assertEqual([(bool(row["error"]), len(row["batches"])) for row in page["items"]], [(True, 0)] + [(False, 1)] * 7)

    def test_segments_are_listed(self):
        large = batch([(None, b"x" * 400_000, None)])
        self.broker.create("rolled", 1, {"segment.bytes": str(1 << 20)})
        self.broker.produce("rolled", 0, *[large] * 3)
        segments = self.broker.api("segments", topic="rolled", partition=0)["items"]
        self.assertEqual([(each["base_offset"], each["size_bytes"]) for each in segments], [(0, 2 * len(large)), (2, len(large))])
        self.assertEqual(self.check_location("rolled", 2, large)["segment"]["file"], segments[1]["file"])


class Access(unittest.TestCase):
    def check_statuses(self, broker, status, headers=None):
        statuses = [broker.request(target, headers=headers)[0] for target in ("/", "/assets/app.js", "/api/v1/topics", "/metrics")]
        self.assertEqual(statuses, [status, status, status, 200])

    def test_it_is_on_only_for_loopback_unless_configured(self):
        for host, enable, status in (("127.0.0.1", None, 200), ("127.0.0.1", "false", 404), ("0.0.0.0", None, 404), ("0.0.0.0", "TRUE", 200)):
            with self.subTest(host=host, enable=enable), ExploredBroker({"http.listener": f"{host}:0", "http.explorer.enable": enable}) as broker:
                self.check_statuses(broker, status)

    def test_it_checks_the_host_and_is_read_only(self):
        with ExploredBroker({"http.explorer.hosts": "broker.test"}) as broker:
            for host, status in (("localhost:1", 200), ("broker.test", 200), ("other.test", 403), ("", 403)):
                self.check_statuses(broker, status, {"Host": host})
            self.assertEqual(broker.request("/api/v1/topics", "DELETE")[0], 405)
            self.assertIn("default-src 'self'", broker.request("/")[2]["Content-Security-Policy"])


if __name__ == "__main__":
    unittest.main()
