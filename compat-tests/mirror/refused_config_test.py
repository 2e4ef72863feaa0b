"""The source of a tiered mirror becomes compacted, which the copy cannot be, or the copy deletes records that the source still has."""

import pathlib
import tempfile
import unittest

from harness.cluster_admin import Admin
from harness.server_process import wait_until
from harness.tiered_topics import await_remote_only, tiering_settings
from mirror_case import CLEANS, MirrorCase, bounds, keyed, send, trim

TOPIC = 2
TIERED = {"remote.storage.enable": "true", "remote.upload.ms": 0}
COMPACT = {"cleanup.policy": "compact", "retention.ms": 1}


class TieredCopy(MirrorCase):
    def setUp(self) -> None:
        bucket = self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))
        self.source = self.broker(CLEANS)
        self.theirs = self.session(self.source.port)
        self.theirs.create("table", 1, {"retention.ms": 2})
        self.mirror = self.mirror_of(self.source.address, {**CLEANS, "remote.log.storage.system.enable": "true", "remote.storage.url": f"file://{bucket}",
                                                           "remote.log.manager.task.interval.ms": 20})
        self.ours = self.session(self.mirror.port)
        self.await_copy(self.theirs, self.ours, "table")
        self.assertEqual(Admin(self.mirror.port).configure(TOPIC, "table", TIERED), 0)
        self.assertEqual(Admin(self.source.port).configure(TOPIC, "table", COMPACT), 0)

    def write_keys(self, partitions: int = 1) -> None:
        send(self.theirs, "table", keyed(("a", "1"), ("b", "2"), ("c", "3")))
        self.await_copy(self.theirs, self.ours, "table", partitions)

    def assert_keys_outlive_retention(self) -> None:
        """Another topic shows that retention has run twice in both tiers."""
        self.ours.create("expiring", 1, {**TIERED, "retention.ms": 2})
        for _ in range(2):
            send(self.ours, "expiring", keyed(("a", "1")))
            wait_until(lambda: len(set(bounds(self.ours, "expiring"))) == 1, "retention")
        self.assertEqual(bounds(self.ours, "table"), (0, 3))
        self.assertEqual(self.ours.values("table"), ["1", "2", "3"])

    def test_the_refusal_is_reported_and_a_forced_promotion_keeps_all_keys(self) -> None:
        self.assertIn("A tiered topic cannot be compacted", self.await_cause("table", "config_refused")["error"]["message"])
        self.assertEqual(Admin(self.source.port).grow("table", 2), 0)
        self.write_keys(2)
        self.assert_refused("config_refused.*cannot be compacted.*Nothing was promoted", "promote", "table")
        forced = self.attempt("promote", "--force", "table")
        self.assertEqual(forced.returncode, 0, forced.stderr)
        self.assertIn("config_refused", forced.stdout + forced.stderr)
        self.assert_keys_outlive_retention()

    def test_the_advised_remedy_copies_all_keys_anew(self) -> None:
        self.assertIn("delete the local topic", self.await_cause("table", "config_refused")["error"]["message"])
        self.write_keys()
        self.ours.call(None, "delete_topics", 5, topic_names=["table"], timeout_ms=30_000)
        self.await_status("table", lambda row: not row["error"])
        self.await_copy(self.theirs, self.ours, "table")
        self.command("promote", "table")
        self.assert_keys_outlive_retention()

    def test_the_change_is_applied_once_the_copy_is_no_longer_tiered(self) -> None:
        self.await_cause("table", "config_refused")
        self.assertEqual(Admin(self.mirror.port).configure(TOPIC, "table", {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}), 0)
        self.await_status("table", lambda row: not row["error"])
        self.write_keys()
        self.command("promote", "table")
        resource = {"resource_type": TOPIC, "resource_name": "table", "configuration_keys": [*COMPACT]}
        described = self.ours.call(None, "describe_configs", 4, resources=[resource])["results"][0]["configs"]
        self.assertEqual({each["name"]: each["value"] for each in described}, {"cleanup.policy": "compact", "retention.ms": "1"})
        self.assert_keys_outlive_retention()


class ShorterCopy(MirrorCase):
    def setUp(self) -> None:
        bucket = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        source = self.broker()
        self.mirror = self.mirror_of(source.address, tiering_settings(bucket))
        self.theirs, self.ours = self.session(source.port), self.session(self.mirror.port)

    def write(self, topic: str) -> None:
        send(self.theirs, topic, keyed(("a", "1"), ("b", "2"), ("c", "3")))
        wait_until(lambda: bounds(self.ours, topic)[1] == bounds(self.theirs, topic)[1], "the copy")

    def test_records_that_untiering_has_deleted_are_reported_while_the_source_has_them(self) -> None:
        admin = Admin(self.mirror.port)
        for topic in ("forced", "trimmed"):
            self.theirs.create(topic, 1, {"retention.ms": -1})
            self.write(topic)
            self.assertEqual(admin.configure(TOPIC, topic, {**TIERED, "local.retention.bytes": 0}), 0)
            await_remote_only(self.mirror.port, topic)
            self.assertEqual(admin.configure(TOPIC, topic, {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}), 0)
            self.assert_refused("records_missing.*offsets 0 to 2.*Nothing was promoted", "promote", topic)
            self.write(topic)
        self.assertRegex(self.attempt("check").stdout, "(?s)records_missing.*braid topic delete")
        self.assertNotIn("to tier it", self.attempt("check").stdout)
        forced = self.attempt("promote", "--force", "forced")
        self.assertEqual(forced.returncode, 0, forced.stderr)
        self.assertIn("offsets 0 to 2", forced.stdout + forced.stderr)
        trim(self.theirs, "trimmed", 3)
        self.await_status("trimmed", lambda row: not row["error"])
        self.command("promote", "trimmed")


if __name__ == "__main__":
    unittest.main()
