"""Remote records as clients and operators see them, with a directory as the object store. BRAID_LAYOUT selects the layout."""

import contextlib
import json
import os
import pathlib
import shutil
import tempfile
import time
import unittest

import confluent_kafka

from harness import log_dirs, partition_calls
from harness.broker import Broker, eventually, run
from harness.cluster_admin import Admin
from harness.config_calls import TOPIC
from harness.faults import Faults
from harness.http_pages import get, scrape
from harness.records_on_the_wire import record_batch
from harness.schema_client import call
from harness.share_calls import ShareSession, configure_group, dead_letters, heartbeat, progress, topic_id, values_of
from harness.tagged_batches import START_MS, Row, encode
from harness.tiered_topics import TIERED, await_remote_only, bucket_files, special_offsets, tiering_settings
from harness.transaction_calls import Producer, Session

SETTINGS = {"storage.layout": os.environ.get("BRAID_LAYOUT", "commitlog"), "http.listener": "127.0.0.1:0", "offsets.topic.num.partitions": 1,
            "share.coordinator.state.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
HOLD_UPLOADS = {"remote.upload.ms": 10 ** 15, "local.retention.bytes": -2}  # after a restart, the wait counts from the old timestamps
ACCEPT, REJECT = 1, 3
CORRUPT_MESSAGE, KAFKA_STORAGE_ERROR = 2, 56


class RemoteReads(unittest.TestCase):
    def setUp(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.bucket = directory / "bucket"
        self.settings = SETTINGS | tiering_settings(self.bucket) | {"log.dirs": directory / "data"}
        self.start()

    def start(self, changes=None, environment=None):
        self.broker = self.enterContext(Broker(self.settings | (changes or {}), environment=environment))
        self.session = self.enterContext(contextlib.closing(Session(self.broker.port)))

    def restart(self, changes=None):
        self.broker.kill()
        self.start(changes)

    def write(self, begin, end, topic="t"):
        """One batch. A record's value is its number, and it is that many milliseconds late."""
        rows = [Row("k", {"tag": "odd" if number % 2 else "even"}, number, b"%d" % number) for number in range(begin, end)]
        self.assertEqual(Admin(self.broker.port).produce(topic, batch=encode(rows)), {0})

    def configure(self, values, topic="t"):
        self.assertEqual(Admin(self.broker.port).configure(TOPIC, topic, values), 0)

    def hold_uploads(self, topic="t"):
        await_remote_only(self.broker.port, topic)
        self.configure(HOLD_UPLOADS, topic)

    def special_offsets(self, topic="t"):
        return special_offsets(self.session, topic)

    def api(self, target):
        status, text = get(self.broker, f"/api/v1/{target}")
        return status, json.loads(text)

    def consume(self, topic, count):
        """The first values that librdkafka reads, with read_committed."""
        consumer = confluent_kafka.Consumer({"bootstrap.servers": f"127.0.0.1:{self.broker.port}", "group.id": "g", "enable.auto.commit": False,
                                             "check.crcs": True, "auto.offset.reset": "error", "fetch.wait.max.ms": 10})
        with contextlib.closing(consumer):
            consumer.assign([confluent_kafka.TopicPartition(topic, 0, confluent_kafka.OFFSET_BEGINNING)])
            messages = consumer.consume(count, 60)
            self.assertEqual([each.error() for each in messages if each.error()], [])
            return [each.value().decode() for each in messages]

    def test_list_offsets_gives_the_values_of_kafka(self):
        self.session.create("plain", configs={"retention.ms": -1})
        self.write(0, 3, "plain")
        self.assertEqual(self.special_offsets("plain"), (0, 3, 0, -1, -1))
        self.session.create("t", configs=TIERED | HOLD_UPLOADS)
        self.assertEqual(self.special_offsets(), (0, 0, 0, -1, -1))
        self.write(0, 3)
        self.assertEqual(self.special_offsets(), (0, 3, 0, -1, 0))
        self.write(3, 40)
        self.configure(TIERED)
        self.hold_uploads()
        self.assertEqual(self.special_offsets(), (0, 40, 40, 39, -1))
        self.write(40, 45)
        self.assertEqual(self.special_offsets(), (0, 45, 40, 39, 40))
        self.assertEqual(self.session.offset_at("t", timestamp=START_MS + 7), 7)
        self.assertEqual(partition_calls.delete_records(self.broker.port, "t", 15), (0, 15))
        self.assertEqual(self.special_offsets(), (15, 45, 40, 39, 40))
        self.assertEqual(self.session.offset_at("t", timestamp=START_MS + 7), 15)
        self.configure({"remote.log.copy.disable": "true", "remote.upload.ms": 0})
        self.write(45, 65)
        self.assertEqual(self.special_offsets(), (15, 65, 40, 39, 40))
        self.configure({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        self.assertEqual(self.special_offsets(), (40, 65, 40, -1, -1))

        # Kafka stops at the last whole segment before the open transaction, and Braid at the transaction itself.
        self.session.create("open", configs=TIERED)
        self.write(0, 16, "open")
        Producer(self.session, "p").send("open", "x")
        self.write(17, 46, "open")
        eventually(lambda: self.special_offsets("open") == (0, 46, 16, 15, 16), "the upload up to the transaction")

    def test_local_records_that_were_dropped_on_a_slow_disk_do_not_return_after_a_kill(self):
        faults = self.enterContext(Faults())
        self.broker.kill()
        self.start(environment=faults.environment)
        self.session.create("t", configs=TIERED | HOLD_UPLOADS)
        self.write(0, 3)
        faults.begin("write-milliseconds", 100)
        faults.begin("sync-milliseconds", 100)
        self.configure(TIERED)
        await_remote_only(self.broker.port, "t")
        self.assertEqual(self.special_offsets(), (0, 3, 3, 2, -1))
        self.restart({"remote.log.storage.system.enable": "false"})  # so that it cannot drop them again
        self.assertEqual(self.special_offsets()[2], 3)

    def test_clients_and_operators_see_one_log(self):
        self.session.create("t", configs=TIERED | {"tag.header": "tag"})
        self.session.create("odd", configs={"view.source": "t", "view.tags": "odd"})
        self.write(0, 4)
        producer = Producer(self.session, "p")
        producer.send("t", "aborted", tag="odd")
        producer.end(False)
        eventually(lambda: self.session.offset_at("t") == 6, "the marker")
        self.write(6, 8)
        self.hold_uploads()
        self.write(8, 10)
        self.restart()
        self.assertEqual(self.consume("t", 8), list("01236789"))
        self.assertEqual(self.consume("odd", 4), list("1379"))

        tiers = {"remote_start_offset": 0, "remote_end_offset": 8, "local_start_offset": 8, "upload_lag": 2}
        describe = ("topic", "describe", "t", "-b", f"127.0.0.1:{self.broker.port}")
        self.assertEqual(json.loads(run(*describe, "--format", "json").stdout)["partitions"][0]["tiering"], tiers)
        self.assertRegex(run(*describe).stdout, r"UPLOAD.LAG\n0 +0 +8 +8 +2\n")
        (partition,) = self.api("partitions?topic=t")[1]["items"]
        self.assertGreater(partition["tiering"].pop("remote_bytes"), 0)
        self.assertEqual((partition["start_offset"], partition["tiering"]), (0, tiers))
        self.assertEqual(self.api("trace?topic=t&partition=0&offset=4")[1]["record"]["transaction"], "aborted")
        page = scrape(self.broker)
        self.assertGreater(page.value("kafka_server_brokertopicmetrics_remotefetchbytes_total", topic="t"), 0)
        self.assertEqual(page.value("kafka_server_brokertopicmetrics_remotefetcherrors_total", topic="t"), 0)

    def slow_consumer(self, remote, bytes_max=1 << 20, epoch=-1):
        """Yields the topics with records in each response. It never advances, so the topic "local" always has a backlog."""
        session_id, topics = 0, [{"topic": name, "partitions": [{"partition_max_bytes": 1 << 20}]} for name in ("local", *remote)]
        while True:
            response = self.session.call(None, "fetch", 10, min_bytes=1, max_bytes=bytes_max, session_id=session_id, session_epoch=epoch, topics=topics)
            yield {each["topic"] for each in response["responses"] if each["partitions"][0]["records"]}
            if epoch >= 0:
                session_id, epoch, topics = response["session_id"], epoch + 1, []

    def slow_share_consumer(self, remote):
        names = {topic_id(self.session, name): name for name in ("local", remote)}
        configure_group(self.session, "s", {"share.auto.offset.reset": "earliest"})
        member = ShareSession(self.broker.port, "s", b"")
        self.addCleanup(member.client.close)
        heartbeat(self.session, "s", member.member_id, 0, list(names.values()))
        for epoch in range(100):
            response = call(member.client, "share_fetch", 2, {
                "group_id": "s", "member_id": member.member_id, "share_session_epoch": epoch, "max_wait_ms": 30_000, "min_bytes": 1, "max_records": 1,
                "batch_size": 1, "topics": [{"topic_id": each, "partitions": [{"partition_index": 0}]} for each in names]})
            yield {names[each["topic_id"]] for each in response["responses"] if each["partitions"][0]["acquired_records"]}

    def test_slow_consumers_with_a_local_backlog_get_remote_records_although_the_cache_loses_them(self):
        self.restart({"remote.fetch.cache.bytes": 1 << 20, "message.max.bytes": 1 << 22})
        self.session.create("local", configs={"retention.ms": -1})
        for number in range(30):
            self.write(number, number + 1, "local")
        for topic in ("a", "b", "c", "small", "shared", "viewed", "large"):
            self.session.create(topic, configs=TIERED | {"tag.header": "tag"})
            self.assertEqual(Admin(self.broker.port).produce(topic, batch=record_batch(value=bytes(2 << 20 if topic == "large" else 1))), {0})
            await_remote_only(self.broker.port, topic)
        self.session.create("view", configs={"view.source": "viewed", "view.tags": "odd"})
        consumers = [self.slow_consumer("abc"), self.slow_consumer(["small"], 1, 0), self.slow_consumer(["view"]), self.slow_share_consumer("shared")]
        starved = {"a", "b", "c", "small", "view", "shared"}
        for _ in range(8):
            starved = starved.difference(*map(next, consumers))
            if not starved:
                break
            time.sleep(2.1)  # unread blocks are protected for two seconds
            eventually(lambda: self.session.fetch("large").batches, "a batch that evicts all others")
        self.assertEqual(starved, set())

    def test_a_share_group_and_its_dead_letters_read_remote_records(self):
        self.session.create("t", configs=TIERED)
        self.session.create("dlq.t", configs={"errors.deadletterqueue.group.enable": "true"})
        configure_group(self.session, "s", {"share.auto.offset.reset": "earliest", "errors.deadletterqueue.topic.name": "dlq.t",
                                            "errors.deadletterqueue.copy.record.enable": "true"})
        self.write(0, 3)
        await_remote_only(self.broker.port, "t")
        member = ShareSession(self.broker.port, "s", topic_id(self.session, "t"))
        self.addCleanup(member.client.close)
        heartbeat(self.session, "s", member.member_id, 0, ["t"])
        self.assertEqual(eventually(lambda: values_of(member.fetch()), "a delivery"), {0: "0", 1: "1", 2: "2"})
        self.assertEqual(member.acknowledge((0, 2, [ACCEPT, REJECT, ACCEPT])), 0)
        eventually(lambda: progress(self.session, "s") == {("t", 0): (3, 0)}, "the group's progress")
        self.assertEqual([(each["offset"], each["value"]) for each in dead_letters(self.session, "dlq.t")], [("1", "1")])

        # A dead letter waits for an object that is missing, instead of losing its value.
        self.configure(HOLD_UPLOADS)
        earlier = set(bucket_files(self.bucket))
        self.write(3, 4)
        self.assertEqual(eventually(lambda: values_of(member.fetch()), "a delivery"), {3: "3"})
        self.configure(TIERED)
        await_remote_only(self.broker.port, "t")
        (stored,) = [path for path in bucket_files(self.bucket) if path.suffix == ".records" and path not in earlier]
        away = stored.rename(self.bucket.with_name("away"))
        self.assertEqual(member.acknowledge((3, 3, REJECT)), 0)
        eventually(lambda: scrape(self.broker).value("kafka_server_brokertopicmetrics_remotefetcherrors_total", topic="t") > 2, "several attempts")
        away.rename(stored)
        eventually(lambda: progress(self.session, "s") == {("t", 0): (4, 0)}, "the group's progress")
        self.assertEqual([each["value"] for each in dead_letters(self.session, "dlq.t")], ["1", "3"])

    def test_a_lost_store_or_object_skips_nothing_and_is_named(self):
        def fetch():
            found = partition_calls.fetch(self.broker.port, "t", 0)
            return found.error, found.records

        self.session.create("t", configs=TIERED)
        self.write(0, 3)
        await_remote_only(self.broker.port, "t")
        self.restart({"remote.log.storage.system.enable": "false", "remote.fetch.max.wait.ms": 20})
        self.assertEqual(fetch(), (0, b""))
        self.assertEqual(self.special_offsets()[:2], (0, 3))
        eventually(lambda: "cannot read remote records: this broker lacks" in self.broker.log(), "the cause in the log")

        self.restart({"remote.fetch.max.wait.ms": 20})
        away = self.bucket.rename(self.bucket.with_name("away"))
        self.assertEqual(fetch(), (0, b""))
        reset = ("group", "reset-offsets", "g", "--topic", "t", "-b", f"127.0.0.1:{self.broker.port}", "--format", "json")
        self.assertEqual(json.loads(run(*reset, "--to-earliest").stdout)["offsets"][0]["new_offset"], 0)
        self.assertEqual(run(*reset, "--to-datetime", "2001-01-01T00:00:00Z", "--timeout", "0.3").returncode, 1)
        (stored,) = [path.relative_to(away) for path in bucket_files(away) if path.suffix == ".records"]
        content = (away / stored).read_bytes()
        (away / stored).unlink()
        away.rename(self.bucket)
        eventually(lambda: fetch() == (KAFKA_STORAGE_ERROR, b""), "the error of a missing object")
        (self.bucket / stored).write_bytes(content[:70] + b"?" + content[71:])
        eventually(lambda: fetch() == (CORRUPT_MESSAGE, b""), "the error of a damaged object")
        eventually(lambda: stored.name in self.broker.log(), "the key in the log")
        status, body = self.api("records?topic=t")
        self.assertEqual(status, 500)
        self.assertIn(stored.name, body["error"])
        (self.bucket / stored).write_bytes(content)
        eventually(lambda: fetch()[1], "the records")
        self.assertEqual(self.consume("t", 3), list("012"))

    def test_the_remote_records_outlast_a_move_and_the_loss_of_a_directory(self):
        first, second = self.settings["log.dirs"], self.bucket.with_name("second")
        self.settings["log.dirs"] = f"{first},{second}"
        self.restart()
        self.session.create("t", configs=TIERED)
        for number, directory in enumerate((second, first, second)):
            self.write(number, number + 1)
            log_dirs.move(self.broker.port, ("t", 0), directory)
        await_remote_only(self.broker.port, "t")
        self.broker.kill()
        shutil.rmtree(second)
        self.start()
        self.restart({"log.dirs.lost": log_dirs.missing_id(self.broker)})
        eventually(lambda: self.special_offsets()[:2] == (0, 3), "the log to continue the remote records")
        self.write(3, 4)
        await_remote_only(self.broker.port, "t")
        self.assertEqual(self.consume("t", 4), list("0123"))

    def test_a_backup_of_the_directory_does_not_change_the_later_uploads(self):
        def partition_files():
            return {path for path in bucket_files(self.bucket) if path.suffix in (".records", ".manifest")}

        self.session.create("t", configs=TIERED)
        self.write(0, 1)
        await_remote_only(self.broker.port, "t")
        self.broker.kill()
        backup = shutil.copytree(self.settings["log.dirs"], self.bucket.with_name("backup"), ignore=shutil.ignore_patterns("reserve"))
        self.start()
        self.write(1, 2)
        await_remote_only(self.broker.port, "t")
        uploaded = partition_files()
        self.restart({"log.dirs": backup})
        self.write(1, 2)
        eventually(lambda: scrape(self.broker).value("braid_remote_foreign_writers") > 0, "the conflict in the metrics")
        self.assertEqual(partition_files(), uploaded)


if __name__ == "__main__":
    unittest.main()
