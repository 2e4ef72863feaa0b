"""The wall clock is wrong for a while, or the broker is down for long: nothing expires early, and expiry goes on."""

import contextlib
import pathlib
import tempfile
import time
import unittest

from harness.broker import Broker, eventually, run
from harness.cluster_admin import Admin
from harness.faults import Faults
from harness.group_calls import GroupClient
from harness.records_on_the_wire import create_topic, delete_records, fetch, produce, record_batch
from harness.server_process import HOST, reserve_port
from harness.tagged_batches import Row, encode
from harness.tiered_topics import TIERED, await_remote_only, tiering_settings
from harness.transaction_calls import Producer, Session

TEN_YEARS = 10 * 365 * 86_400
MINUTE_MS = 60_000
DAY_MS = 86_400_000
EXPIRES_EVERY_MS = 20
# Offsets and producers may be silent for a minute.
SETTINGS = {"offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": str(EXPIRES_EVERY_MS),
            "producer.id.expiration.ms": str(MINUTE_MS), "group.initial.rebalance.delay.ms": "0", "transaction.state.log.num.partitions": "1",
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": str(EXPIRES_EVERY_MS),
            "transaction.remove.expired.transaction.cleanup.interval.ms": str(EXPIRES_EVERY_MS)}


def fixed_port():
    return {"listeners": f"PLAINTEXT://{HOST}:{reserve_port()}"}


def restart(broker, faults, clock_seconds=0):
    assert broker.stop() == 0
    broker.process.stdout.close()
    faults.begin("clock-seconds", clock_seconds)
    broker.start()


class WallClock(unittest.TestCase):
    def test_whatever_it_says_nobody_is_expelled_and_nothing_is_forgotten(self):
        jumps = {"an hour ahead": 3600, "an hour back": -3600, "ten years ahead": TEN_YEARS, "1970": 1000 - int(time.time()), "a second back": -1}
        with Faults() as faults, Broker(SETTINGS, environment=faults.environment) as broker, GroupClient(broker.port) as client:
            create_topic(broker.port, "t", 1)
            client.find_coordinator("live")
            member_id, generation, _ = client.join("live", "", MINUTE_MS, MINUTE_MS)
            client.sync("live", generation, member_id, {})
            client.commit("before", "t", {0: 100})

            def batch(number):
                return record_batch(producer=number, sequence=0, timestamp=0)

            def expect_all(known):
                """The clock is looked at several times before it."""
                time.sleep(5 * EXPIRES_EVERY_MS / 1000)
                client.heartbeat("live", generation, member_id)
                self.assertEqual(client.committed("before", "t", [0]), {0: 100})
                for number in range(known):
                    self.assertEqual(client.committed(f"group-{number}", "t", [0]), {0: number})
                    again = produce(client, "t", 0, batch=batch(number))
                    self.assertEqual((again.error, again.offset), (0, number), "its first try is known")

            for number, (what, seconds) in enumerate(jumps.items()):
                with self.subTest(what):
                    faults.begin("clock-seconds", seconds)
                    client.commit(f"group-{number}", "t", {0: number})
                    self.assertEqual(produce(client, "t", 0, batch=batch(number)).offset, number)
                    expect_all(number + 1)
                    faults.begin("clock-seconds", 0)
                    expect_all(number + 1)
            self.assertEqual(fetch(client, "t", 0)[0], len(jumps))

    def test_offsets_survive_a_restart_after_a_start_with_a_slow_clock(self):
        with Faults() as faults:
            faults.begin("clock-seconds", -TEN_YEARS)
            with Broker(SETTINGS | fixed_port(), environment=faults.environment) as broker:
                create_topic(broker.port, "t", 1)
                with GroupClient(broker.port) as client:
                    client.find_coordinator("left")
                    member_id, generation, _ = client.join("left", "", MINUTE_MS, MINUTE_MS)
                    client.sync("left", generation, member_id, {})
                    client.commit("left", "t", {0: 1}, generation, member_id)
                    faults.begin("clock-seconds", 0)
                    client.leave("left", member_id)
                    client.commit("simple", "t", {0: 2})
                restart(broker, faults)
                with GroupClient(broker.port) as client:
                    client.find_coordinator("left")
                    time.sleep(10 * EXPIRES_EVERY_MS / 1000)
                    self.assertEqual([client.committed(group, "t", [0]) for group in ("left", "simple")], [{0: 1}, {0: 2}])

    def test_uploads_do_not_expire_early_because_the_clock_was_slow(self):
        def upload(port, value):
            self.assertEqual(Admin(port).produce("t", batch=record_batch(1, value, timestamp=int(time.time() * 1000))), {0})
            await_remote_only(port, "t")

        configs = TIERED | {"retention.ms": 60 * MINUTE_MS, "message.timestamp.after.max.ms": 2**63 - 1}
        for at_start, at_upload in ((-TEN_YEARS, 0), (0, -TEN_YEARS)):
            with self.subTest(at_start=at_start), Faults() as faults, tempfile.TemporaryDirectory(prefix="braid-") as bucket:
                faults.begin("clock-seconds", at_start)
                with Broker(tiering_settings(pathlib.Path(bucket)) | fixed_port(), environment=faults.environment) as broker:
                    faults.begin("clock-seconds", at_upload)
                    self.assertEqual(Admin(broker.port).create("t", configs=configs), 0)
                    upload(broker.port, b"a")
                    faults.begin("clock-seconds", 0)
                    restart(broker, faults)
                    upload(broker.port, b"b")  # an upload also applies retention
                    with contextlib.closing(Session(broker.port)) as session:
                        self.assertEqual(session.offset_at("t", 0, -2), 0)

    def test_producers_and_transactions_survive_a_run_with_a_wrong_clock(self):
        for seconds in (TEN_YEARS, -TEN_YEARS):
            with (self.subTest(seconds), Faults() as faults,
                  Broker(SETTINGS | fixed_port(), environment=faults.environment) as broker):
                create_topic(broker.port, "t", 1)
                for count, next_seconds in ((1, seconds), (2, 0)):
                    with contextlib.closing(Session(broker.port)) as session, GroupClient(broker.port) as client:
                        Producer(session, f"idle-{count}")
                        Producer(session, f"open-{count}", version=1).add("t", 0)
                        produce(client, "t", 0, batch=record_batch(producer=10**6 + count, sequence=0, timestamp=0))
                    restart(broker, faults, next_seconds)
                    with contextlib.closing(Session(broker.port)) as session, GroupClient(broker.port) as client:
                        session.describe("idle-1")
                        time.sleep(5 * EXPIRES_EVERY_MS / 1000)
                        for number in range(1, count + 1):
                            states = [session.describe(f"{name}-{number}")["transaction_state"] for name in ("idle", "open")]
                            self.assertEqual(states, ["Empty", "Ongoing"])
                            again = produce(client, "t", 0, batch=record_batch(producer=10**6 + number, sequence=0, timestamp=0))
                            self.assertEqual((again.error, again.offset), (0, number - 1))

    def test_one_damaged_state_file_does_not_expose_the_other_directory(self):
        settings = fixed_port() | {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": EXPIRES_EVERY_MS}
        with (Faults() as faults, tempfile.TemporaryDirectory(prefix="braid-") as root,
              Broker(settings | {"log.dirs": f"{root}/a,{root}/b"}, environment=faults.environment) as broker):
            for topic in "wxyz":
                self.assertEqual(Admin(broker.port).create(topic, configs={"retention.ms": 7 * DAY_MS}), 0)
                self.assertEqual(Admin(broker.port).produce(topic, batch=record_batch(timestamp=int(time.time() * 1000))), {0})
            self.assertEqual(broker.stop(), 0)
            broker.process.stdout.close()
            pathlib.Path(root, "a/shard-0/cleaner-state").write_bytes(b"damaged")
            faults.begin("clock-seconds", TEN_YEARS)
            broker.start()
            broker.logged("more than a day ahead of the last run")
            time.sleep(10 * EXPIRES_EVERY_MS / 1000)
            with contextlib.closing(Session(broker.port)) as session:
                self.assertEqual([session.offset_at(topic, 0, -2) for topic in "wxyz"], [0] * 4)

    def test_a_jump_counts_after_the_wait_without_a_restart(self):
        with (Faults() as faults, Broker(SETTINGS | {"log.cleaner.grace.ms": 500}, environment=faults.environment) as broker,
              GroupClient(broker.port) as client):
            create_topic(broker.port, "t", 1)
            client.find_coordinator("billing")
            client.commit("billing", "t", {0: 3})
            jumped_at = time.monotonic()
            faults.begin("clock-seconds", 3600)
            eventually(lambda: client.committed("billing", "t", [0]) == {0: -1}, "the offset to expire")
            self.assertGreater(time.monotonic() - jumped_at, 0.49)
            broker.logged("the clock has jumped forward by 3600 seconds")

    def test_keys_that_were_deleted_while_the_clock_was_ahead_leave_the_index(self):
        with (Faults() as faults, tempfile.TemporaryDirectory(prefix="braid-") as data,
              Broker({"log.dirs": data}, environment=faults.environment) as broker, GroupClient(broker.port) as client):
            shard = pathlib.Path(data, "shard-0")
            self.assertEqual(Admin(broker.port).create("t", configs={"index.enable": "true", "retention.ms": -1, "segment.ms": DAY_MS}), 0)
            for key in ("deleted", "kept"):
                self.assertEqual(produce(client, "t", 0, batch=encode([Row(key, {}, value=b"v")])).error, 0)
            eventually(lambda: any(shard.glob("index/*")), "the key index")
            first_file = next(shard.glob("index/*"))
            faults.begin("clock-seconds", TEN_YEARS)
            delete_records(client, "t", 1)
            eventually(lambda: (shard / "index.deadlines").exists() or not first_file.exists(), "the deadline")
            days = iter(range(1000))

            def is_erased_a_day_later():
                faults.begin("clock-seconds", next(days, 0) * 86_400)
                return not first_file.exists()

            eventually(is_erased_a_day_later, "the file to be replaced")


class GracePeriod(unittest.TestCase):
    """The broker starts again after eight days."""

    def setUp(self):
        self.faults = self.enterContext(Faults())
        bucket = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        settings = SETTINGS | tiering_settings(bucket) | fixed_port() | {"log.cleaner.grace.ms": DAY_MS}
        self.broker = self.enterContext(Broker(settings, environment=self.faults.environment))

    def restart_later(self):
        restart(self.broker, self.faults, 8 * DAY_MS // 1000)

    def end_period(self):
        ended = run("config", "set", "--bootstrap-server", f"{HOST}:{self.broker.port}", "--cluster", "log.cleaner.grace.ms=0")
        self.assertEqual(ended.returncode, 0, ended.stderr)

    def test_group_offsets_expire_only_after_it(self):
        create_topic(self.broker.port, "t", 1)
        with GroupClient(self.broker.port) as client:
            client.find_coordinator("billing")
            client.commit("billing", "t", {0: 3})
        self.restart_later()
        with GroupClient(self.broker.port) as client:
            client.find_coordinator("billing")
            time.sleep(10 * EXPIRES_EVERY_MS / 1000)
            self.assertEqual(client.committed("billing", "t", [0]), {0: 3})
            self.end_period()
            eventually(lambda: client.committed("billing", "t", [0]) == {0: -1}, "the offset to expire")

    def test_a_lowered_retention_applies_in_both_tiers_while_a_long_one_waits_across_a_kill(self):
        for topic, configs in {"local": {}, "tiered": TIERED, "kept": {}}.items():
            self.assertEqual(Admin(self.broker.port).create(topic, configs=configs | {"retention.ms": 7 * DAY_MS}), 0)
            self.assertEqual(Admin(self.broker.port).produce(topic, batch=record_batch(3, b"v", timestamp=int(time.time() * 1000))), {0})
        await_remote_only(self.broker.port, "tiered")
        self.restart_later()
        self.broker.logged("a long downtime or a jump of the clock does not count")
        self.broker.process.kill()
        self.broker.process.wait()
        self.broker.process.stdout.close()
        self.broker.start()
        for topic in ("local", "tiered"):
            altered = run("topic", "alter", topic, "--bootstrap-server", f"{HOST}:{self.broker.port}", "--config", "retention.ms=200")
            self.assertEqual(altered.returncode, 0, altered.stderr)
        with contextlib.closing(Session(self.broker.port)) as session:
            eventually(lambda: [session.offset_at(topic, 0, -2) for topic in ("local", "tiered")] == [3, 3], "the records to expire")
            self.assertEqual(session.offset_at("kept", 0, -2), 0)

    def test_it_names_the_tiered_topics_that_will_lose_records_and_their_deletion_is_logged(self):
        topics = {"expiring": {"retention.ms": 7 * DAY_MS},
                  "expiring-in-it": {"retention.ms": 17 * DAY_MS // 2},
                  "young": {"retention.ms": 10 * DAY_MS},
                  "kept": {"local.retention.bytes": -2, "local.retention.ms": DAY_MS}}
        for topic, configs in topics.items():
            self.assertEqual(Admin(self.broker.port).create(topic, configs=TIERED | configs), 0)
            self.assertEqual(Admin(self.broker.port).produce(topic, batch=record_batch(3, b"v", timestamp=int(time.time() * 1000))), {0})
            if topic != "kept":
                await_remote_only(self.broker.port, topic)
        self.restart_later()
        self.broker.logged(f"topic expiring will lose records when the grace period ends (retention.ms={7 * DAY_MS})")
        self.broker.logged("topic expiring-in-it will lose records")
        with contextlib.closing(Session(self.broker.port)) as session:
            self.assertEqual(session.offset_at("expiring", 0, -2), 0)
        self.end_period()
        self.broker.logged(f"retention deleted remote records of topic expiring because of retention.ms={7 * DAY_MS}: offsets 0 to 2 of partition 0")
        self.assertEqual([self.broker.log().count(text) for text in ("will lose records", "deleted remote records")], [2, 1])


if __name__ == "__main__":
    unittest.main()
