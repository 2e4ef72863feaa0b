"""Drives the explorer in headless Chromium. With BRAID_SCREENSHOTS=FOLDER it saves a picture of each page."""

import contextlib
import json
import os
import pathlib
import shutil
import sys
import tempfile
import time
import unittest

from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver.common.by import By
from selenium.webdriver.support.wait import WebDriverWait

from explored_broker import NOW, ExploredBroker, batch
from harness import chromium
from harness.broker import PATIENCE_SECONDS
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.group_calls import GroupClient
from harness.records_on_the_wire import delete_topic
from harness.telemetry_calls import Instance, counter, gauge, payload, subscribe
from harness.tiered_topics import TIERED, await_remote_only, tiering_settings
from harness.transaction_calls import GROUP, Session
from harness.wire import Client
from shop import SHOP, fill_hybrid_shop, fill_shop

NOT_RUN = 77
MARKUP = '<b id="parsed">"bold" & more?#</b>'


class Pages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(chromium.start())

    def tearDown(self):
        self.browser.get("about:blank")
        self.assertEqual([line for line in self.browser.get_log("browser") if line["level"] == "SEVERE" and line["source"] != "network"], [])

    def start(self, layout="commitlog", settings=None):
        self.broker = self.enterContext(ExploredBroker({"storage.layout": layout} | (settings or {})))
        self.emulate(1280, "light")
        return self.broker

    def emulate(self, width, scheme):
        self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": width, "height": 760, "deviceScaleFactor": 1, "mobile": False})
        self.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def until(self, condition, what=""):
        return WebDriverWait(self.browser, PATIENCE_SECONDS, 0.1, [StaleElementReferenceException]).until(lambda _: condition(), what)

    def evaluate(self, expression):
        return self.browser.execute_script("return " + expression)

    def count(self, selector):
        return self.evaluate(f"document.querySelectorAll({json.dumps(selector)}).length")

    def expect(self, text, screenshot=None):
        self.until(lambda: text in self.evaluate("document.querySelector('[aria-busy=true]') ? '' : document.body.innerText"), text)
        if screenshot and (folder := os.environ.get("BRAID_SCREENSHOTS")):
            self.browser.save_screenshot(f"{folder}/{screenshot}.png")

    def open(self, fragment=""):
        self.browser.get(f"http://127.0.0.1:{self.broker.http_port}/#{fragment}")

    def click(self, target, by=By.LINK_TEXT):
        self.until(lambda: self.browser.find_element(by, target).click() is None, target)

    def texts(self, selector):
        return self.evaluate(f"[...document.querySelectorAll({json.dumps(selector)})].map(node => node.innerText)")

    def submit(self, name, text):
        self.browser.find_element(By.NAME, name).send_keys(text + "\n")

    def test_a_block_of_the_map_leads_to_its_record_and_back(self):
        self.start(settings={"commitlog.relocate": "space"})
        self.open()
        self.expect("Shared log", "shared_log_empty")
        fill_shop(self.broker)
        self.browser.refresh()
        self.expect("ConsumeQueues", "shared_log")
        self.assertEqual(self.count(".map .heading"), 0)
        entry = [each for each in self.broker.api("commitlog/entries")["items"] if each["live"]][-1]
        block = f'.map a[data-position="{entry["position"]}"]'
        self.click(block + " rect", By.CSS_SELECTOR)
        self.expect(f"{entry['topic']}-{entry['partition']}, offset {entry['end_offset'] - 1}", "trace")
        self.expect('{"id": 239,')
        self.click("Show on the map")
        self.until(lambda: self.count(block + ".selected") == 2, "the entry and its queue unit to be outlined")
        self.emulate(420, "dark")
        self.expect("CommitLog", "narrow")
        self.assertLessEqual(self.evaluate("document.documentElement.scrollWidth"), 420)

    def test_the_first_screen_of_the_hybrid_shows_the_log_and_the_segments(self):
        fill_hybrid_shop(self.start())
        self.open()
        self.expect("The newest batches of 8 of 8 partitions", "hybrid")
        self.assertEqual((self.texts(".stats dd")[0], self.count(".map .queue") > 0, self.count(".map .file")), ("Hybrid", True, 8))
        self.assertLess(self.evaluate("document.querySelector('.map').getBoundingClientRect().bottom"), self.evaluate("innerHeight"))
        file, = self.broker.api("commitlog/files")["items"]
        self.assertAlmostEqual(float(self.texts("td.number")[0].removesuffix(" KiB")), file["served_bytes"] / 1024, delta=0.06)
        self.click(".map .file + a rect", By.CSS_SELECTOR)
        self.expect("Relocated segment")
        self.expect("clicks-0, offset")

    def test_the_map_opens_on_the_users_records_and_has_a_choice_of_topics(self) -> None:
        def owners():
            return self.evaluate("[...new Set([...document.querySelectorAll('.map a')].map(node => node.dataset.owner))].sort()")
        broker = self.start()
        self.open()
        self.expect("This broker stores no records yet")
        for topic in ("greetings", "orders"):
            broker.create(topic)
            broker.produce(topic, 0, batch([(None, b"hello", None)]))
        for group in ("idle", "slow"):
            broker.commit(group, "greetings", {0: int(group == "idle")})
        with GroupClient(broker.port) as client:
            for _ in range(250):
                client.commit("idle", "greetings", {0: 1})
        broker.join("stuck", "orders", [0])
        self.browser.refresh()
        self.expect("ConsumeQueues", "first_records")
        self.assertEqual((owners(), self.count(".map .fold")), (["greetings-0", "orders-0"], 1))
        self.click("internal", By.NAME)
        self.until(lambda: any(owner.startswith("__consumer_offsets") for owner in owners()), "the offset commits")
        self.submit("topic", "orders")
        self.until(lambda: owners() == ["orders-0"], "the chosen topic")
        self.submit("topic", "ordres")
        self.until(lambda: "does not exist" in self.evaluate("document.querySelector('[name=topic]').validationMessage"), "the error")
        self.click("Groups")
        self.expect("Consumer groups")
        self.assertEqual((self.texts("td:first-child"), self.texts("td:nth-child(6)")), (["stuck", "slow", "idle"], ["unknown", "1", "0"]))
        self.click("Group")
        self.until(lambda: self.texts("td:first-child") == ["idle", "slow", "stuck"], "the order of names")
        self.click("stuck")
        self.expect("leaves out 1 partition without a valid committed offset")

    def test_the_map_keeps_its_structure_when_erasure_has_moved_the_users_record(self) -> None:
        broker = self.start()
        broker.create("greetings")
        broker.produce("greetings", 0, batch([(None, b"hello", None)]))
        broker.commit("readers", "greetings", {0: 1})
        broker.create("erased", 1, {"segment.ms": "1000"})
        broker.produce("erased", 0, batch([(None, b"secret", None)]))
        with Client(broker.port) as client:
            delete_topic(client, "erased")
        broker.await_relocation("greetings", 1)
        self.until(lambda: not broker.api("commitlog/entries", topic="greetings")["items"], "the log file to be freed")
        self.open()
        segment, = broker.api("segments", topic="greetings", partition=0)["items"]
        self.expect(f"greetings-0, offset 0 is now in {segment['file']}.", "relocated")
        self.assertEqual(self.texts(".stats dd")[1:4], ["1 +1 not shown", "1 +2 not shown", f"{segment['size_bytes']} B"])
        self.assertEqual([self.count(each) for each in (".map .folded", ".map .queue", ".map .file")], [1, 1, 1])
        self.assertRegex(self.evaluate("document.querySelector('.map').textContent"), "^CommitLog.*ConsumeQueues.*next offset 1empty.*Segments")
        self.click("greetings-0, offset 0")
        self.expect("hello")
        self.browser.back()
        self.click(".map .folded", By.CSS_SELECTOR)
        self.until(lambda: self.texts(".stats dd")[1:3] == ["2", "3"], "the internal topic to be counted")
        broker.produce("greetings", 0, batch([(None, b"again", None)]))
        self.open()
        self.expect("1 of 1 in this row")
        self.assertEqual([self.count(each) for each in (".notice", ".map .folded", ".map path")], [0, 0, 1])

    def test_queues_are_drawn_below_a_log_whose_batches_are_all_relocated(self) -> None:
        fill_shop(self.start())
        self.broker.relocate(*SHOP)
        self.open("storage?topic=orders,clicks")
        self.expect("These records have been relocated", "all_relocated")
        self.assertEqual([self.count(each) for each in (".map .folded", ".map .queue", ".map path")], [0, 5, 0])
        self.assertEqual(self.texts(".stats dd")[1:3], ["2 +2 not shown", "5 +3 not shown"])

    def test_labels_tell_topics_with_long_and_similar_names_apart(self) -> None:
        def labels(topics):
            script = "const done = arguments[1]; import('./assets/labels.js').then(({labelsOf}) => done([...labelsOf(arguments[0]).values()]))"
            return self.browser.execute_async_script(script, topics)
        topics = [f"com.example.{region}.{kind}.events.v1" for region in ("eu", "us") for kind in ("orders", "refunds")]
        broker = self.start("partition")
        for topic in topics:
            broker.create(topic)
            broker.produce(topic, 0, batch([(None, b"x", None)]))
        self.open()
        self.expect("4 of 4 partitions")
        self.assertEqual(self.evaluate("[...document.querySelectorAll('.map .name')].map(node => node.lastChild.data)"),
                         ["…eu.orders…v1-0", "…eu.refunds…-0", "…us.orders…v1-0", "…us.refunds…-0"])
        self.assertEqual(len({each["short"] for each in labels(["x" * 20 + digit + "x" * 20 for digit in "123"])}), 3)
        self.assertEqual(len({each["number"] for each in labels([f"t{n}" for n in range(11)])}), 11, "there are only ten colours")

    def test_a_schedule_topic_shows_its_waiting_records(self):
        broker = self.start()
        broker.create("due")
        broker.create("later", 1, {"schedule.target": "due", "schedule.delay.ms": "3600000"})
        broker.produce("later", 0, batch([(b"key", b"value", b"new")] * 3))
        self.open("partitions?topic=later")
        self.expect("schedule for due")
        self.expect(f"later-0\t3\t{time.strftime('%Y-%m-%d %H:%M:%S', time.gmtime(NOW // 1000 + 3600))}.000\t0 ms", "schedule")
        self.expect("Waiting records")
        broker.produce("later", 0, batch([(b"<b>key</b>", b"value", b"new")] * 50))
        self.open("waiting?topic=later")
        self.expect(".000\t0\t49\t<b>key</b>\twaiting", "waiting")
        self.evaluate("[...document.querySelectorAll('a.button')].find((each) => each.textContent === 'Next').click()")
        self.expect(".000\t0\t52\t<b>key</b>")

    def test_a_tiered_topic_shows_its_tiers_and_its_remote_records(self):
        broker = self.start(settings=tiering_settings(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))))
        broker.create("events", 2, {key: str(value) for key, value in TIERED.items()})
        broker.produce("events", 0, batch([(b"key", b"old", b"new")] * 3))
        await_remote_only(broker.port, "events")
        self.open("partitions?topic=events")
        self.expect("1\tnone\t0 B\tnone\t0")
        self.expect("0\t0 to 2\t")
        self.expect("Local size", "tiers")
        self.open("trace?topic=events&partition=0&offset=1")
        self.expect("The batch has left the local log", "remote_trace")

    def test_segments_topics_and_search_on_the_partition_layout(self):
        self.start("partition")
        self.open()
        self.expect("This broker stores no records yet", "log_per_partition_empty")
        fill_shop(self.broker)
        self.browser.refresh()
        self.expect("Each partition has its own log", "log_per_partition")
        self.assertEqual(self.texts(".stats dd")[0], "Log per partition")
        self.assertEqual([self.count(each) for each in (".bar a", ".map .file", ".map a[href]")], [8, 8, 240])
        self.click("Topics")
        self.expect("tag: kind", "topics")
        self.click("orders")
        self.click("Search records")
        self.expect("customer-", "records")
        times = self.texts("td.time")
        self.assertEqual((len(times), times, len(set(self.texts("td.partition")))), (25, sorted(times, reverse=True), 3))
        self.submit("key", "customer-7")
        self.until(lambda: set(self.texts("td.key")) == {"customer-7"})
        self.click("tbody a", By.CSS_SELECTOR)
        self.expect("Offset index", "segment_trace")
        self.open("records?topic=orders&until=2001-01-01T00:00")
        self.expect("No record matches")

    def test_keys_values_headers_and_names_stay_text(self):
        self.start().create("notes")
        self.broker.produce("notes", 0, batch([(MARKUP.encode(),) * 3]))
        self.broker.commit(MARKUP, "notes", {0: 0})
        self.broker.join(MARKUP, "notes", [0], instance=MARKUP)
        self.open("groups")
        for link, text in ((MARKUP, "Committed offsets"), ("0", "Ordered by partition"), ("0", "Record batch")):
            self.click(link)
            self.expect(text)
            self.expect(MARKUP)
            self.assertEqual(self.count("#parsed"), 0)
        self.submit("topic", MARKUP)
        self.expect("does not exist", "error")
        self.assertEqual(self.count("#parsed"), 0)

    def test_clients_show_their_indicators_and_their_names_stay_text(self):
        self.start()
        self.open("clients")
        self.expect("braid config set --client-metrics")
        subscribe(self.broker.port)
        with Instance(self.broker.port, MARKUP.encode()) as instance:
            metrics = (gauge("org.apache.kafka.producer.request.latency.avg", 12.34), counter("org.apache.kafka.producer.record.error.total", 7),
                       gauge(MARKUP, 1234.5, [(MARKUP, MARKUP)]))
            self.assertEqual(instance.push(payload(*metrics, resource=[("group_id", MARKUP)])), 0)
        self.expect("12.3 ms\t–\t7\t", "clients")
        self.expect(f"{MARKUP}\t{MARKUP}\t")
        self.assertEqual(self.count("#parsed"), 0)
        self.click(MARKUP)
        self.expect(f"group_id={MARKUP}", "client")
        self.expect(f"={MARKUP}\tgauge\t1,234.5")
        self.assertEqual(self.count("#parsed"), 0)
        self.submit("filter", "error")
        self.until(lambda: self.count("tbody tr") == 1)
        self.open("client?instance=unknown")
        self.expect("unknown or has expired")

    def test_a_record_opens_as_json_and_hex_and_fits_a_phone(self):
        value = '{"id":12345678901234567891,"note":"a \\"b\\", {é}","items":[1,{}]}'
        self.start().create("notes")
        self.broker.produce("notes", 0, batch([(b"k" * 300, b"other " * 300, None), (b"\xff\0key", value.encode(), b"web")]))
        self.open("records?topic=notes")
        self.expect("other other")
        self.submit("contains", "web")
        self.until(lambda: self.count("tbody tr") == 1)
        self.click("tbody button", By.CSS_SELECTOR)
        self.expect("ff 00 6b 65 79", "record")
        self.assertEqual(self.texts("pre.text"), ['{\n  "id": 12345678901234567891,\n  "note": "a \\"b\\", {é}",\n  "items": [\n    1,\n    {}\n  ]\n}'])
        self.assertRegex(self.texts("pre.hex")[1], r'^0000  7b 22 69 64 .* \{"id":1234567890\n0010 ')
        self.emulate(390, "dark")
        self.open("records?topic=notes")
        self.expect("other other")
        self.click("tbody button", By.CSS_SELECTOR)
        self.expect("ff 00 6b 65 79", "narrow_records")
        boxes = self.evaluate("[...document.querySelectorAll('td.key, td.value, pre')].map(node => node.getBoundingClientRect().toJSON())")
        self.assertEqual([box["width"] > 250 and box["right"] <= 390 for box in boxes], [True] * 7)

    def test_the_schema_id_of_a_key_or_value_is_shown(self):
        without_id = [b"\0\0\0\1", (7).to_bytes(8, "big"), b"\1\0\0\0\7", b"\0\x80\0\0\7", b"0000000007", None]
        records = [(b"\0\0\0\0\7\x02a", b"\0\0\1\x86\xa1" + b"x" * 2000, None), *((data, data, None) for data in without_id)]
        self.start().create("orders")
        self.broker.produce("orders", 0, batch(records))
        self.open("records?topic=orders&order=oldest")
        self.expect("0000000007")
        self.assertEqual([text for text in self.texts("tbody .badge") if "schema" in text], ["schema 7", "schema 100001"])
        self.click("tbody a", By.CSS_SELECTOR)
        self.until(lambda: self.texts(".payload .badge") == ["schema 7", "schema 100001"], "the ids in the record's details")

    def test_truncated_json_is_indented_and_other_text_is_not(self) -> None:
        line = "[INFO] one, two " * 100
        values = ['{"id":1,"rows":[{"note":"' + "a, {b} " * 200 + '"}]}', json.dumps(list(range(1000))), line]
        self.start().create("notes")
        self.broker.produce("notes", 0, batch([(None, value.encode(), None) for value in values]))
        self.open("records?topic=notes&order=oldest")
        self.expect("[INFO]")
        self.evaluate("document.querySelectorAll('tbody button').forEach(node => node.click())")
        nested, numbers, text = self.texts("pre.text")
        self.assertEqual(nested, '{\n  "id": 1,\n  "rows": [\n    {\n      "note": "' + values[0][values[0].index("a,"):1024])
        self.assertEqual(numbers.split("\n")[:3], ["[", "  0,", "  1,"])
        self.assertEqual(text, line[:1024])

    def test_a_page_beyond_the_end_of_a_list_shows_the_last_one(self) -> None:
        self.start().create("orders", 60)
        self.open("partitions?topic=orders&skip=100")
        self.expect("Configuration")
        self.assertIn("51–60 of 60", self.texts(".row .muted"))

    def test_a_long_topic_name_does_not_widen_the_page(self) -> None:
        self.start().create("t" * 249)
        self.emulate(390, "light")
        self.open("records")
        self.expect("t" * 249)
        self.assertLessEqual(self.evaluate("document.documentElement.scrollWidth"), 390)

    def test_the_topic_list_needs_no_scrolling_on_a_phone(self) -> None:
        fill_shop(self.start())
        self.broker.create("com.example.payments.settlement.requested.v2-dead-letters", 12)
        self.emulate(390, "light")
        self.open("topics")
        self.expect("shipments", "narrow_topics")
        self.assertLessEqual(self.evaluate("Math.max(...[...document.querySelectorAll('td')].map(node => node.getBoundingClientRect().right))"), 390)
        self.assertEqual(self.evaluate("[...document.querySelectorAll('td')].filter(node => node.scrollWidth > node.clientWidth).length"), 0)
        self.open("records?topic=orders&partition=0&offset=9999")
        self.expect("Offset 9999 is beyond the last record of orders-0")

    def test_the_tail_follows_new_records_and_their_transactions(self):
        self.start().create("ledger", 2)
        self.broker.produce("ledger", 0, batch([(None, b"first", None)]))
        self.open("tail?topic=ledger")
        self.expect("first")
        with self.broker.transactional_producers("transfer") as (producer,):
            producer.send("ledger", "second", 1)
            self.expect("open transaction")
            producer.end(False)
        self.expect("aborted", "tail")
        self.assertEqual(self.texts("td.value code"), ["second", "first"])
        self.assertEqual(self.texts(".aborted code"), ["second"])

    def test_a_topic_shows_consumers_configuration_and_rates_in_a_stable_colour(self):
        def colour():
            return self.evaluate("[...document.querySelectorAll('td a')].find(node => node.innerText == 'orders').firstChild.style.background")

        def has_rate():
            self.broker.produce("orders", 0, batch([(None, b"new", None)]))
            return self.texts(".stats dd")[3] not in ("–", "0/s")
        self.start().create("clicks")
        self.broker.create("orders", 2, {"retention.ms": "86400000"})
        self.broker.join("billing", "orders", [0, 1])
        self.open("topics?sort=name")
        self.expect("orders")
        beside_others = colour()
        self.assertEqual(len(set(self.evaluate("[...document.querySelectorAll('.swatch')].map(node => node.style.background)"))), 3)
        self.open("topics?filter=orders")
        self.browser.refresh()
        self.expect("1 in all")
        self.assertEqual(colour(), beside_others)
        self.click("orders")
        self.expect("86400000")
        self.until(has_rate, "a rate")
        self.expect("billing", "topic")
        self.emulate(390, "light")
        self.expect("billing", "narrow_topic")
        self.assertLessEqual(self.evaluate("document.documentElement.scrollWidth"), 390)
        self.emulate(1280, "light")
        self.assertNotIn("cleanup.policy", self.texts("td code"))
        self.click("Show defaults")
        self.expect("cleanup.policy")
        self.click("billing")
        self.expect("orders-0, orders-1", "classic_group")

    def test_the_page_follows_relocation_and_notices_a_stopped_broker(self):
        self.start()
        self.open()
        self.expect("None yet", "hybrid_empty")
        self.broker.create("archive", 1, {"commitlog.relocate.after.ms": "1"})
        self.broker.produce("archive", 0, batch([(b"key", b"value", None)]))
        self.expect("Relocated segments", "hybrid_relocated")
        self.assertEqual(self.broker.stop(), 0)
        self.expect("The broker is not responding")
        self.assertEqual(self.count(".bar .relocated"), 1)
        self.assertEqual(self.count(".map .relocated[href]"), 1)

    def test_a_broker_of_a_cluster_says_what_is_elsewhere_and_follows_a_broker_that_stops(self):
        cluster = self.enterContext(Cluster(3, {"broker.rack": "zone-{id}"}, {3: {"broker.rack": MARKUP}}))
        self.broker = cluster.brokers[1]
        self.emulate(1280, "light")
        self.assertEqual(Admin(self.broker.port).create("orders", on=[[1, 2], [2, 3], [3, 1]]), 0)
        self.open("records?topic=orders")
        self.expect("1 partition is on other brokers")
        self.assertEqual(Admin(self.broker.port).create("__consumer_offsets", on=[[3]]), 0)
        with contextlib.closing(Session(self.broker.port)) as session:
            session.call((GROUP, "billing"), "offset_commit", 8, group_id="billing", topics=[{"name": "orders", "partitions": [{}]}])
        self.open("groups")
        self.expect("Empty\t0\t1\t0", "groups_elsewhere")
        self.assertEqual(self.count(".notice"), 0)
        self.click("billing")
        self.expect("Committed offsets")
        self.open("cluster")
        self.expect(MARKUP)
        cluster.brokers[2].stop()
        self.expect("2 · offline", "cluster")
        self.assertEqual(len(set(self.evaluate("[...document.querySelectorAll('.stats a span')].map(node => getComputedStyle(node).color)"))), 2)
        self.click(".stats a[href$=under_replicated]", By.CSS_SELECTOR)
        self.expect("Partitions that are under-replicated")
        self.assertEqual(self.texts(".card:last-child td:first-child").count("orders"), 2)
        self.click("orders")
        self.expect("Partitions on this broker")

    def test_a_group_says_when_its_lag_leaves_out_unavailable_partitions(self) -> None:
        cluster = self.enterContext(Cluster(2))
        self.broker = cluster.brokers[1]
        self.emulate(1280, "light")
        self.assertEqual(Admin(self.broker.port).create("orders", on=[[2]]), 0)
        self.assertEqual(Admin(self.broker.port).create("__consumer_offsets", on=[[1]]), 0)
        with contextlib.closing(Session(self.broker.port)) as session:
            session.call((GROUP, "billing"), "offset_commit", 8, group_id="billing", topics=[{"name": "orders", "partitions": [{}]}])
        self.open("offsets?group=billing")
        self.click("0")
        self.expect("no partition 0 on this broker; its leader is broker 2")
        cluster.brokers[2].stop()
        self.open("groups")
        self.expect("1\tunknown")
        self.click("billing")
        self.expect("leave out 1 unavailable partition.", "unavailable")
        self.assertEqual(self.count(".notice.warning"), 1)
        self.assertEqual(self.texts(".empty"), ["None of this group's partitions is available."])

    def test_the_mirror_page_shows_why_a_topic_has_stopped(self):
        source = self.start()
        for topic in ("orders", "payments", "lost"):
            source.create(topic, 2)
        source.produce("orders", 0, batch([(None, b"lamp", None)]))
        self.broker = self.enterContext(ExploredBroker({"mirror.bootstrap.servers": f"127.0.0.1:{source.port}", "mirror.refresh.interval.ms": 100}))
        self.until(lambda: [each["lag"] for each in self.broker.api("mirror")["items"]] == [0, 0, 0], "the copies")
        self.assertEqual(Admin(source.port).delete("lost"), 0)
        self.until(lambda: self.broker.api("mirror")["items"][0]["state"] == "stopped", "the topic to stop")
        self.open("mirror")
        self.expect("the topic was deleted on the source", "mirror")
        self.expect("source_deleted")

    def test_ten_thousand_partitions_keep_pages_small(self):
        self.start().create("tenants", 10_000)
        for partition in range(39, 10_000, 40):
            self.broker.produce("tenants", partition, batch([(None, b"tenant %d" % partition, None)]))
        self.open()
        self.expect("10,000", "many")
        self.assertLess(self.count("*"), 1500)
        self.click("tenants")
        self.click("Last")
        self.expect("9,951–10,000 of 10,000", "partitions")
        self.assertLess(self.count("*"), 1500)
        self.click("tenants-9999")
        self.expect("tenant 9999")


if __name__ == "__main__":
    if not (shutil.which("chromium") and shutil.which("chromedriver")):
        print("not run: chromium or chromium-driver is missing")
        sys.exit(NOT_RUN)
    unittest.main()
