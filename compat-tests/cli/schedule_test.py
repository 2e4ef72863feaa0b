"""`braid topic produce --delay` and `--at`, and what `braid topic describe` shows of a schedule topic."""

import datetime
import json
import time
import unittest

from cli_case import CliCase
from harness.broker import Broker, eventually
from harness.cluster import Cluster

HOUR_MS = 3_600_000


def now_ms():
    return time.time_ns() // 1_000_000


def iso_time(milliseconds):
    return datetime.datetime.fromtimestamp(milliseconds // 1000, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


class ScheduleCase(CliCase):
    def create(self, name, options="", configs=""):
        self.braid(f"topic create {name} {options}")
        self.braid(f"topic create {name}-later {options} --config schedule.target={name} {configs}")

    def await_waiting(self, topic, counts):
        def schedules():
            found = [each["schedule"] for each in self.json(f"topic describe {topic}")["partitions"]]
            return [each and not each["loading"] and (each["waiting"],) for each in found] == [(count,) for count in counts] and found
        return eventually(schedules, f"{counts} waiting records")


class OneBroker(ScheduleCase):
    @classmethod
    def setUpClass(cls):
        cls.bootstrap = f"127.0.0.1:{cls.enterClassContext(Broker()).port}"

    def test_a_delay_counts_from_each_line_and_uses_the_header_of_the_topic(self):
        self.create("own", configs="--config schedule.header=when")
        producer, consumer = self.start("topic produce own-later --delay 200ms"), self.start("topic consume own --follow --format json")
        for line in (b"first\n", b"second\n"):
            written = now_ms()
            producer.stdin.write(line)
            self.assertGreaterEqual(json.loads(self.next_line(consumer))["timestamp"], written + 200)

    def test_describe_shows_the_waiting_records_and_the_next_due_time(self):
        self.create("shown", "--partitions 2")
        due = (now_ms() + HOUR_MS) // 1000 * 1000
        self.assertIn(f"due at {iso_time(due)}", self.braid(f"topic produce shown-later --partition 0 --at {iso_time(due)}", stdin=b"a\nb\n"))
        self.assertGreater(self.json("topic produce shown-later --partition 0 --delay 2h", stdin=b"c\n")["last_due_ms"], due)
        first, second = self.await_waiting("shown-later", [3, 0])
        self.assertEqual((first["next_due_ms"], first["lateness_ms"], first["problem"], second["next_due_ms"]), (due, 0, None, None))
        self.assertRegex(self.braid("topic describe shown-later"), rf"WAITING +NEXT-DUE +LATENESS-MS.*\n0 +3 +{iso_time(due)} +0 +0 +ok\n1 +0 +- ")
        self.assertNotIn("WAITING", self.braid("topic describe shown"))

    def test_delete_says_how_many_waiting_records_it_drops(self):
        self.create("gone", "--partitions 2")
        self.braid("topic produce gone-later --partition 1 --delay 1h", stdin=b"a\nb\n")
        self.await_waiting("gone-later", [0, 2])
        self.assertEqual(self.json("topic delete gone-later gone"),
                         [{"topic": "gone-later", "deleted": True, "dropped_waiting_records": 2}, {"topic": "gone", "deleted": True}])

    def test_a_copied_record_gets_the_new_due_time(self):
        self.create("copied")
        self.braid("topic produce copied-later --delay 1h", stdin=b"a\n")
        line = self.braid("topic consume copied-later --format json")
        done = self.attempt("topic produce copied-later --json --at 2020-01-01", stdin=line.encode())
        self.assertIn(b"has passed", done.stderr)
        record, = eventually(lambda: self.records("copied"), "the copy")
        self.assertEqual([each["value"] for each in record["headers"]], ["1577836800000"])

    def test_nothing_is_written_if_the_due_time_would_not_hold(self):
        self.create("bad")
        for arguments, message, code in (("bad --delay 1h", "needs a schedule topic.*schedule.target=bad", 1), ("bad --at +1h", "--at needs a schedule", 1),
                                         ("missing --delay 1h", "missing", 1), ("bad-later --delay 8d", "schedule.max.delay.ms", 1),
                                         ("bad-later --delay 1h --header deliver-at=1", "both set the due time", 1), ("bad-later --delay 10", "unit", 2),
                                         ("bad-later --at soon", "--at", 2), ("bad-later --delay 1h --at +1h", "excludes", 2)):
            with self.subTest(arguments):
                self.assert_fails(f"topic produce {arguments}", message, code=code, stdin=b"a\n")
        self.assertEqual(self.records("bad") + self.records("bad-later"), [])
        self.assertNotIn("missing", self.braid("topic list"))


class InACluster(ScheduleCase):
    def test_describe_asks_every_leader_and_names_a_partition_without_one(self):
        cluster = self.enterContext(Cluster(2))
        self.bootstrap = cluster.bootstrap
        self.create("wide", "--partitions 2 --replication-factor 1")
        for partition in range(2):
            self.braid(f"topic produce wide-later --delay 1h --partition {partition}", stdin=b"a\n" * (1 + partition))
        self.await_waiting("wide-later", [1, 2])
        cluster.brokers[2].kill()
        eventually(lambda: b"unknown: the partition has no leader" in self.attempt("topic describe wide-later").stdout, "the offline partition")


if __name__ == "__main__":
    unittest.main()
