"""With commitlog.relocate=auto, every reader gives the same answers before, while and after records move into segments."""

import concurrent.futures
import contextlib
import json
import pathlib
import tempfile
import threading
import unittest
from collections.abc import Iterator
from typing import Any

from explorer.explored_broker import ExploredBroker
from harness.broker import eventually, run
from harness.cluster_admin import Admin
from harness.http_pages import scrape
from harness.records_on_the_wire import delete_records
from harness.tagged_batches import START_MS, Row, encode
from harness.transaction_calls import Producer, Session
from harness.wire import Client

KEY = "commitlog.relocate"
TOPIC, BROKER, INVALID_CONFIG = 2, 4, 40
PARTITIONS, ROUNDS, LOG_START = 2, 24, 3
TIMES = (-3, -2, -1, 0, *range(START_MS, START_MS + 10 * ROUNDS + 40, 35))
TOPICS: dict[str, dict[str, str]] = {"orders": {"index.enable": "true"}, "shared": {KEY: "space"}, "tagged": {"tag.header": "kind"}}
TRAFFIC, TRAFFIC_PARTITIONS = encode([Row("key", {}, value=b"t" * 4000)]), 16
TRAFFIC_ROUNDS_MAX = 100  # with much more, the log file would be emptied for its space, whatever the topics say


def keyed_batch(number: int) -> bytes:
    """The timestamps go up and down."""
    return encode([Row(f"key-{(number + index) % 7}", {"kind": kind}, number * 7 % ROUNDS * 10 + index, f"{number} {kind} ".encode() * 50)
                   for index, kind in enumerate(("new", "paid"))])


class AutomaticRelocation(unittest.TestCase):
    maxDiff = 4000

    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.data = self.root / "data"

    def start(self, directory: pathlib.Path, layout: str = "commitlog") -> None:
        settings = {"log.dirs": directory, "storage.layout": layout, "commitlog.tail.bytes": 1 << 20, "log.retention.ms": -1, KEY: "space"}
        self.broker = self.enterContext(ExploredBroker(settings))
        self.admin = Admin(self.broker.port)
        self.session = self.enterContext(contextlib.closing(Session(self.broker.port)))

    def fill(self) -> None:
        """Partition 0 of each topic starts inside a batch. orders-1 has an aborted, a committed and an open transaction."""
        self.session.create("traffic", TRAFFIC_PARTITIONS)
        for topic, configs in TOPICS.items():
            self.session.create(topic, PARTITIONS, configs)
        for number in range(ROUNDS):
            for topic in TOPICS:
                self.assertEqual(len(self.admin.produce(topic, range(PARTITIONS), keyed_batch(number))), PARTITIONS)
        with Client(self.broker.port) as client:
            for topic in TOPICS:
                delete_records(client, topic, LOG_START)
        producer = Producer(self.session, "payments")
        for commit in (False, True):
            producer.send("orders", str(commit), 1, key="key-3")
            producer.end(commit)
        producer.send("orders", "open", 1, key="key-3")
        eventually(lambda: self.broker.api("records", topic="orders", key="key-3")["used_index"], "the key index")

    @contextlib.contextmanager
    def traffic(self) -> Iterator[None]:
        stopped = threading.Event()

        def write() -> None:
            for _ in range(TRAFFIC_ROUNDS_MAX):
                if stopped.wait(0.03):
                    return
                self.assertEqual(len(self.admin.produce("traffic", range(TRAFFIC_PARTITIONS), TRAFFIC)), TRAFFIC_PARTITIONS)

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write)
            try:
                yield
            finally:
                stopped.set()
            writer.result()

    def search(self, **conditions: object) -> list[Any]:
        return [item for page in self.broker.pages("records", topic="orders", limit=20, **conditions) for item in page]

    def trace(self, topic: str, offset: int, partition: int = 0) -> Any:
        return self.broker.api("trace", topic=topic, partition=partition, offset=offset)

    def served(self) -> dict[str, object]:
        indexes = range(PARTITIONS)
        return {"batches": [self.session.batches("orders", index) for index in indexes],
                "committed": [self.session.values("orders", index, bytes_max=4000) for index in indexes],
                "times": [self.session.offset_at("orders", index, time) for index in indexes for time in TIMES],
                "key": self.search(key="key-3"),
                "text": self.search(contains="1 paid", since=START_MS + 50),
                "newest": self.search(order="newest"),
                "traces": [self.trace("orders", offset)[part] for offset in (LOG_START, 2 * ROUNDS - 1) for part in ("record", "batch")]}

    def command(self, *words: object) -> list[Any]:
        done = run(*words, "--format", "json")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def inspected(self, directory: pathlib.Path) -> list[list[Any]]:
        self.command("inspect", "verify", directory)
        self.command("inspect", "where", directory, "orders", "0", "10")
        return [self.command("inspect", "find", directory, "--topic", "orders", "--key", "key-3"),
                self.command("inspect", "transactions", directory, "orders")]

    def check_places(self) -> None:
        for topic in ("shared", "tagged"):
            self.assertIn("queue", self.trace(topic, LOG_START))
        entries = [entry for page in self.broker.pages("commitlog/entries", limit=500) for entry in page]
        places = {(each["topic"], each["end_offset"] > LOG_START, each["live"], each["relocated"])
                  for each in entries if each["topic"] in TOPICS and each["partition"] == 0}
        deleted = {(topic, False, False, False) for topic in TOPICS}
        self.assertEqual(places, deleted | {("orders", True, False, True), ("shared", True, True, False), ("tagged", True, True, False)})
        page = scrape(self.broker, "/metrics?detail=partition")
        self.assertLess(page.sum("braid_consumequeue_units"), page.sum("kafka_log_log_logendoffset") - 2 * ROUNDS)
        self.assertEqual(page.value("braid_cleaner_errors_total"), 0)
        self.assertGreater(page.sum("braid_directory_io_limit_bytes"), 0)

    def check_views(self) -> None:
        """A topic that gets its tags after the move has the same views as one whose records stayed."""
        self.assertEqual(self.admin.configure(TOPIC, "orders", {"tag.header": "kind"}), 0)
        paid = [value for value in self.session.values("shared") if "paid" in value]
        for source in ("orders", "tagged"):
            for index in ("queue", "scan"):
                self.session.create(f"{source}-{index}", -1, {"view.source": source, "view.tags": "paid", "view.index": index}, -1)
                self.assertEqual(self.session.values(f"{source}-{index}"), paid, (source, index))

    def test_every_reader_gives_the_same_answers_after_records_have_moved(self) -> None:
        self.start(self.data)
        self.fill()
        served, inspected = self.served(), self.inspected(self.data)
        self.assertTrue(all(served.values()) and all(inspected))

        def has_moved() -> bool:
            self.assertEqual(self.served(), served)
            return all("segment" in self.trace("orders", self.session.offset_at("orders", index, committed=False) - 1, index) for index in range(PARTITIONS))

        with self.traffic():
            self.assertIn("queue", self.trace("orders", LOG_START))
            self.assertEqual(self.admin.configure(BROKER, "", {KEY: "auto"}), 0)
            eventually(has_moved, "orders to be relocated")
            self.assertEqual(self.served(), served)
        self.check_places()
        self.check_views()
        self.broker.kill()
        self.assertEqual(self.inspected(self.data), inspected)
        self.start(self.data)
        self.assertEqual(self.served(), served)

        source = self.data
        for layout in ("partition", "commitlog"):
            self.assertEqual(self.broker.stop(), 0)
            self.command("convert", "--from", source, "--to", self.root / layout, "--layout", layout)
            source = self.root / layout
            self.assertEqual(self.inspected(source), inspected, layout)
            self.start(source, layout)
            self.assertEqual(self.served(), served, layout)

    def test_the_partition_layout_warns_about_the_key_and_other_values_are_refused(self) -> None:
        self.start(self.data, "partition")
        self.broker.logged(f"{KEY} has no effect with the log per partition")
        self.assertEqual(self.admin.create("t", configs={KEY: "always"}), INVALID_CONFIG)


if __name__ == "__main__":
    unittest.main()
