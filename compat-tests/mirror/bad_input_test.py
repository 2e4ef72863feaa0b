"""What stops a mirrored topic. It never loses local records, and the other topics go on."""

import contextlib
import pathlib
import re
import shutil
import struct
import threading
import time
import unittest

from braid_compat.strict.odd_batches import batch, record
from harness.broker import config_file, run
from harness.cluster_admin import Admin
from harness.faults import Faults
from harness.http_pages import scrape
from harness.records_on_the_wire import record_batch
from harness.secure_broker import AUTHORIZER, PLAIN_MODULE, TLS, TRUST
from harness.server_process import reserve_port, wait_until
from mirror_case import CLEANS, COMPACTED, MirrorCase, bounds, commit, keyed, send, stored_batches, trim
from scripted_source import ScriptedSource

ROOT = pathlib.Path(__file__).resolve().parents[2]
TOPIC, GROUP, CLUSTER = 2, 3, 4
OFFSET_OUT_OF_RANGE, KAFKA_STORAGE_ERROR = 1, 56
LATEST, EARLIEST_LOCAL = -1, -4
READ, ALTER, DESCRIBE, DESCRIBE_CONFIGS = 3, 7, 8, 10


def with_login(port):
    """Alice logs in on this port. The plaintext listener is the super user's."""
    return {**AUTHORIZER, **TLS, "super.users": "User:ANONYMOUS",
            "listeners": f"PLAINTEXT://127.0.0.1:{{port}},SASL_SSL://127.0.0.1:{port}", "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.sasl_ssl.plain.sasl.jaas.config": f'{PLAIN_MODULE} user_alice="hush";'}


ALICE = {**TRUST, "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.jaas.config": f'{PLAIN_MODULE} username=alice password="hush";'}


def allow(session, kind, name, *operations):
    session.call(None, "create_acls", 3, creations=[{"resource_type": kind, "resource_name": name, "resource_pattern_type": 3, "principal": "User:alice",
                                                     "host": "*", "operation": each, "permission_type": 3} for each in operations])


def at(offset, epoch, records):
    return struct.pack(">q", offset) + records[8:12] + struct.pack(">i", epoch) + records[16:]


def serving(*batches, end=None):
    """The Fetch responses of a log with batches of one offset each."""
    def respond(asked):
        return {"high_watermark": len(batches) if end is None else end, "log_start_offset": 0, "records": b"".join(batches[asked["fetch_offset"]:])}
    return respond


class FromBraid(MirrorCase):
    def test_each_cause_stops_only_its_topic_and_is_named(self):
        source = self.broker({**CLEANS, "log.retention.ms": -1})
        theirs, admin = self.session(source.port), Admin(source.port)
        causes = {"deleted": "source_deleted", "recreated": "source_recreated", "truncated": "source_truncated", "expired": "records_expired",
                  "tombstones": "tombstones_expired"}
        for topic in (*causes, "healthy"):
            theirs.create(topic, 1, {**COMPACTED, "delete.retention.ms": 1} if topic == "tombstones" else {})
            send(theirs, topic, keyed(("k", "first")))
        self.assertEqual(source.stop(), 0)
        backup = shutil.copytree(source.directory, source.directory.with_name("backup"))
        source.start()
        send(theirs, "truncated", keyed(("k", "second")))
        mirror = self.mirror_of(source.address)
        ours = self.session(mirror.port)
        for topic in (*causes, "healthy"):
            self.assert_same(theirs, ours, topic)
        before = {topic: list(stored_batches(ours, topic)) for topic in causes}
        ours.create("taken")
        send(ours, "taken", keyed(("k", "local")))
        before["taken"], causes["taken"] = list(stored_batches(ours, "taken")), "name_conflict"
        mirror.kill()

        source.wipe()
        backup.rename(source.directory)
        source.start()
        self.assertEqual([admin.delete("deleted"), admin.delete("recreated")], [0, 0])
        for topic in ("recreated", "taken"):
            theirs.create(topic)
        for topic in ("recreated", "taken", "expired", "healthy") * 3:
            send(theirs, topic, keyed(("k", "new")))
        commit(theirs, "billing", "recreated", 1)
        commit(theirs, "billing", "healthy", 1)
        trim(theirs, "expired", 2)
        send(theirs, "tombstones", keyed(("k", None)))
        send(theirs, "tombstones", keyed(("other", "last")))
        wait_until(lambda: theirs.values("tombstones") == ["last"], "the tombstone to expire")
        mirror.start()

        for topic, cause in causes.items():
            self.assertEqual(self.await_cause(topic, cause)["state"], "stopped")
            self.assertEqual(scrape(mirror).value("braid_mirror_topic_error", topic=topic, cause=cause), 1)
            mirror.logged(f"topic={topic} cause={cause}")
        self.assert_same(theirs, ours, "healthy")
        wait_until(lambda: ours.committed("billing", "healthy") == 1, "the offsets")
        self.assertEqual(ours.committed("billing", "recreated"), -1)
        self.assert_refused("has stopped: records_expired", "promote", "expired")
        self.assert_refused("has no local copy", "promote", "--force", "taken")

        # The source's log passes the copy's end again, which hides the truncation.
        send(theirs, "truncated", keyed(("k", "other")))
        send(theirs, "truncated", keyed(("k", "third")))
        self.assertEqual(mirror.stop(), 0)
        mirror.start()
        send(theirs, "healthy", keyed(("k", "last")))
        self.assert_same(theirs, ours, "healthy")
        self.await_cause("truncated", "source_truncated")
        self.assertEqual({topic: list(stored_batches(ours, topic)) for topic in causes}, before)

        self.assertEqual(Admin(mirror.port).delete("expired"), 0)  # it is copied anew
        self.assert_same(theirs, ours, "expired")

    def test_missing_rights_stop_a_topic_until_they_are_granted(self):
        port = reserve_port()
        source = self.broker(with_login(port))
        theirs = self.session(source.port)
        for topic, rights in (("unreadable", (DESCRIBE, DESCRIBE_CONFIGS)), ("undescribed", (READ,)), ("hidden", ())):
            theirs.create(topic)
            send(theirs, topic, record_batch())
            allow(theirs, TOPIC, topic, *rights)
        mirror = self.mirror_of(f"127.0.0.1:{port}", {f"mirror.{key}": value for key, value in ALICE.items()})
        ours = self.session(mirror.port)
        for topic, right in (("unreadable", READ), ("undescribed", DESCRIBE_CONFIGS)):
            self.assertEqual(self.await_cause(topic, "not_authorized")["state"], "stopped")
            allow(theirs, TOPIC, topic, right)
            self.assert_same(theirs, ours, topic)
        self.assertEqual([row["topic"] for row in self.command("status")["topics"]], ["undescribed", "unreadable"])
        theirs.call(None, "delete_acls", 3, filters=[{"resource_type_filter": TOPIC, "resource_name_filter": "unreadable", "pattern_type_filter": 1,
                                                      "principal_filter": None, "host_filter": None, "operation": 1, "permission_type": 1}])
        self.await_cause("unreadable", "not_authorized")
        self.assertEqual(bounds(ours, "unreadable"), (0, 1))
        self.assertNotRegex(mirror.log() + mirror.run("serve", "--print-config").stdout, "hush|unknown configuration key|apply to no listener")

    def test_the_commands_need_rights_on_the_cluster(self):
        source, port = self.broker(), reserve_port()
        for topic in ("orders", "secret"):
            self.session(source.port).create(topic)
        mirror = self.mirror_of(source.address, with_login(port))
        ours = self.session(mirror.port)
        for topic in ("orders", "secret"):
            self.await_status(topic, lambda row: row["lag"] == 0)
        self.address = f"127.0.0.1:{port}"
        login = ("--command-config", self.enterContext(config_file("".join(f"{key}={value}\n" for key, value in ALICE.items()))).name)
        self.assert_refused("CLUSTER_AUTHORIZATION_FAILED .*Describe", "status", *login)
        allow(ours, CLUSTER, "kafka-cluster", DESCRIBE)
        allow(ours, TOPIC, "orders", DESCRIBE)
        self.assertEqual([row["topic"] for row in self.command("status", *login)["topics"]], ["orders"])
        for force in ((), ("--force",)):
            self.assert_refused("CLUSTER_AUTHORIZATION_FAILED .*Alter", "promote", "orders", *force, *login)
        allow(ours, CLUSTER, "kafka-cluster", ALTER)
        self.assertEqual([row["topic"] for row in self.command("promote", "--all", "--force", *login)], ["orders", "secret"])
        self.assertIn("principal=User:alice", mirror.logged("operation=MirrorPromote resource=Topic:secret result=succeeded")[0])


class FromScript(MirrorCase):
    def start(self, topics):
        self.source = self.enterContext(contextlib.closing(ScriptedSource(topics)))
        self.mirror = self.mirror_of(f"127.0.0.1:{self.source.port}")
        self.ours = self.session(self.mirror.port)

    def test_invalid_batches_stop_a_topic_after_the_valid_ones(self):
        good, old = at(0, 1, record_batch()), struct.pack(">qiIbbqii", 1, 22, 0, 1, 0, 0, -1, -1)
        bad = {"crc": batch(holds=1, crc_error=1), "count": batch(holds=1, count=2), "record": batch(record(0, length_error=1), 1),
               "delta": batch(record(5), 1, last_delta=2), "gzip": batch(b"junk", 1, attributes=1), "marker": batch(holds=1, attributes=0x30, producer=1),
               "wide-marker": batch(b"", 0, attributes=0x30, producer=1, last_delta=3), "two-controls": batch(holds=2, attributes=0x20),
               "empty-gzip": batch(b"", 0, attributes=1, last_delta=3)}
        self.start({"old": serving(good, old), "far": serving(good, at(1 << 40, 1, good)), "negative": serving(good, at(-5, 1, good)),
                    **{name: serving(good, at(1, 1, each)) for name, each in bad.items()}})
        for topic in self.source.topics:
            self.await_cause(topic, "old_message_format" if topic == "old" else "invalid_batch")
            wait_until(lambda name=topic: bounds(self.ours, name) == (0, 1), "the valid batch")

    def test_a_stop_keeps_the_records_of_the_previous_response(self):
        self.start({})
        disk, failed = self.enterContext(Faults()), threading.Event()
        self.mirror.kill()
        self.mirror.environment.update(disk.environment)
        self.mirror.start()

        def respond(asked):
            if asked["fetch_offset"] > 0:
                failed.set()
                return {"error_code": OFFSET_OUT_OF_RANGE}
            if not failed.is_set():
                disk.begin("syncs-wait")  # the batch waits until the source's epoch is recorded
            return serving(at(0, 1, record_batch()))(asked)

        self.source.topics = {"orders": respond}
        wait_until(failed.is_set, "the second request")
        time.sleep(0.2)  # for the error to arrive first; the outcome must be the same either way
        disk.end("syncs-wait")
        self.await_cause("orders", "source_truncated")
        wait_until(lambda: bounds(self.ours, "orders") == (0, 1), "the copied batch")

    def test_the_epoch_of_the_source_survives_a_kill_and_shows_a_rewritten_log(self):
        self.start({"orders": serving(at(0, 3, record_batch()), at(1, 5, record_batch()))})
        self.await_status("orders", lambda row: row["lag"] == 0)
        self.mirror.kill()
        rewritten = serving(*(at(offset, 3 if offset == 0 else 6, record_batch()) for offset in range(3)))
        self.source.topics["orders"] = lambda asked: ({"high_watermark": 3, "diverging_epoch": {"epoch": 3, "end_offset": 1}}
                                                      if (asked["fetch_offset"], asked["last_fetched_epoch"]) == (2, 5) else rewritten(asked))
        self.mirror.start()
        self.await_cause("orders", "source_truncated")
        self.assertEqual(bounds(self.ours, "orders"), (0, 2))

    def test_a_deletion_is_remembered_if_topics_have_no_ids(self):
        self.start({"orders": serving(at(0, 1, record_batch())), "other": serving()})
        self.await_status("orders", lambda row: row["lag"] == 0)
        del self.source.topics["orders"]
        self.mirror.logged("topic=orders cause=source_deleted")
        self.source.topics |= {name: serving(*(at(offset, 1, record_batch()) for offset in range(2))) for name in ("orders", "later")}
        self.await_status("later", lambda row: row["lag"] == 0)
        self.await_cause("orders", "source_deleted")
        self.assertEqual(bounds(self.ours, "orders"), (0, 1))

    def test_offsets_that_compaction_removed_at_the_end_are_no_lag(self):
        self.start({})
        self.source.configs["table"] = {"cleanup.policy": "compact", "message.format.version": "2.8"}
        self.source.topics["table"] = serving(at(0, 1, keyed(("k", "v"))), end=4)
        self.await_status("table", lambda row: row["lag"] == 0)
        self.assertEqual(bounds(self.ours, "table"), (0, 4))
        self.mirror.logged("key=message.format.version")

    def test_a_busy_source_is_not_taken_for_a_compacted_one(self):
        self.start({})
        self.source.configs = {name: {"cleanup.policy": "compact"} for name in ("throttled", "short-of-memory")}
        batches = [at(offset, 1, keyed((f"key-{offset}", "v"))) for offset in range(3)]

        def check(topic):
            empty = []

            def withhold(asked):
                empty.append(time.monotonic())
                return serving(*batches[:1], end=3)(asked)

            self.source.topics = {topic: withhold}
            self.await_status(topic, lambda row: row["lag"] is not None and bounds(self.ours, topic)[1] > 0)
            empty.clear()
            wait_until(lambda: len(empty) > 8 and empty[-1] - empty[0] > 1.6, "many empty responses")
            self.source.topics = {topic: serving(*batches)}
            self.await_status(topic, lambda row: row["lag"] == 0)
            self.assertEqual(self.ours.values(topic), ["v"] * 3, topic)

        self.source.throttle_ms = 1
        check("throttled")
        self.mirror.kill()
        self.source.throttle_ms, self.source.versions["fetch"] = 0, 18  # as Braid announces it
        self.mirror.start()
        check("short-of-memory")

    def test_a_first_copy_waits_until_a_tiered_source_can_read_its_first_batch(self):
        self.start({})
        self.mirror.kill()
        self.source.versions["list_offsets"], self.source.log_start = 8, lambda: 1
        self.mirror.start()
        first = at(0, 1, keyed(("a", "deleted"), ("b", "kept")))
        for topic, local_start in {"remote": {"offset": 2}, "unknown": {"error_code": KAFKA_STORAGE_ERROR}}.items():
            lookups = []

            def look_up(lookups=lookups, response=local_start):
                lookups.append(response)
                return response

            def respond(asked, lookups=lookups):
                return {"high_watermark": 2, "log_start_offset": 1, "records": first if len(lookups) > 1 and asked["fetch_offset"] < 2 else b""}

            self.source.offsets, self.source.topics = {LATEST: lambda: {"offset": 2}, EARLIEST_LOCAL: look_up}, {topic: respond}
            self.await_status(topic, lambda row: row["lag"] == 0)
            wait_until(lambda name=topic: bounds(self.ours, name) == (1, 2), "the whole first batch, and the log start inside it")

    def test_a_huge_or_malformed_response_is_an_error_of_the_source(self):
        self.start({"orders": serving()})
        self.await_status("orders", lambda row: row["lag"] == 0)
        for response, message in ((struct.pack(">i", 1 << 30), "not in the Kafka protocol"), (struct.pack(">ii", 4, -1), "correlation id")):
            self.source.instead_of_fetch = response
            self.await_status("orders", lambda row, text=message: row["error"] and text in row["error"]["message"])
        self.source.instead_of_fetch = None
        self.await_status("orders", lambda row: row["error"] is None)


class Settings(unittest.TestCase):
    def test_invalid_settings_are_refused_at_startup(self):
        for setting in ("mirror.bootstrap.servers=nowhere", "mirror.topics=(", "mirror.groups=[", "mirror.topics.exclude=a,*", "mirror.bootstrap.servers=,",
                        "mirror.security.protocol=TLS"):
            done = run("serve", "--check-config", "--override=mirror.bootstrap.servers=127.0.0.1:1", f"--override={setting}")
            self.assertEqual(done.returncode, 2, setting)
            self.assertIn(setting.partition("=")[0], done.stderr)

    def test_the_way_back_excludes_every_topic_key_that_kafka_refuses(self):
        patterns = re.search(r"config.properties.exclude=(.*)", (ROOT / "docs/guides/migrating.md").read_text().replace("\\\n", ""))[1].split(",")
        own = re.findall(r'"(.*?)"', re.search(r"OWN_TOPIC_KEYS = \((.*?)\)", (ROOT / "broker/config/generate_key_table.py").read_text(), re.S)[1])
        self.assertIn("tag.header", own)
        self.assertEqual([key for key in own if not any(re.fullmatch(pattern.strip(), key) for pattern in patterns)], [])


if __name__ == "__main__":
    unittest.main()
