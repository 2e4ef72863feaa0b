"""Ordinary uses of schedule topics by librdkafka that once went wrong without a word."""

import json
import pathlib
import random
import subprocess
import tempfile
import time
import unittest

import confluent_kafka

from delivery_test import HOUR_MS, DeliveryCase, await_waiting, now_ms
from harness.broker import PATIENCE_SECONDS, PROGRAM, TEST_DEFAULTS, eventually
from harness.cluster import Cluster, ClusterBroker
from harness.cluster_admin import Admin
from harness.http_pages import Page
from harness.releases import released_program
from harness.server_process import wait_until

RELEASE_BEFORE_LEVEL_6 = "8810ecb7"
INVALID_CONFIG = 40
TOO_LARGE, INVALID_RECORD = confluent_kafka.KafkaError.MSG_SIZE_TOO_LARGE, confluent_kafka.KafkaError.INVALID_RECORD


def json_text(size_bytes, seed=1):
    chance = random.Random(seed)
    return json.dumps([{"id": chance.randrange(10**6), "name": f"item {chance.randrange(999)}"} for _ in range(size_bytes // 30)])[:size_bytes]


class Case(DeliveryCase):
    def braid(self, command):
        done = subprocess.run([PROGRAM, *command.split(), "--format", "json", "--bootstrap-server", self.bootstrap], capture_output=True, text=True,
                              timeout=PATIENCE_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def error_of(self, producer, value, headers, **fields):
        errors = []
        producer.produce("later", value, headers=headers, on_delivery=lambda error, _: errors.append(error and error.code()), **fields)
        producer.flush(PATIENCE_SECONDS)
        return errors[0]


class OneBroker(Case):
    def start(self, partitions=1, target=None, schedule=None):
        self.broker = ClusterBroker(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))) / "data", 1)
        self.broker.settings.update({**TEST_DEFAULTS, "transaction.state.log.num.partitions": 1})
        self.addCleanup(self.broker.close)
        self.broker.start()
        self.bootstrap, self.admin = f"127.0.0.1:{self.broker.port}", Admin(self.broker.port)
        self.assertEqual(self.admin.create("t", partitions, configs=target or {}), 0)
        self.assertEqual(self.admin.create("later", configs={"schedule.target": "t", **(schedule or {})}), 0)

    def metric(self, name, **labels):
        return Page(self.broker.http_get("/metrics")).value(name, **labels)

    def test_a_record_just_under_the_limit_arrives_and_a_larger_one_is_refused(self):
        for codec, level in (("zstd", 12), ("lz4", 9)):
            self.start(target={"max.message.bytes": 100_000})
            producer = self.producer(**{"compression.type": codec, "compression.level": level, "enable.idempotence": False})
            fits, too_large, text = 100_000, 900_000, json_text(900_000)
            accepted = []
            while too_large - fits > 200:
                size = (fits + too_large) // 2
                error = self.error_of(producer, text[:size], {"deliver-at": str(now_ms())})
                self.assertIn(error, (None, TOO_LARGE))
                fits, too_large = (fits, size) if error else (size, too_large)
                accepted += [] if error else [text[:size]]
            self.assertEqual(self.consume_until(accepted[-1]), accepted)
            self.assertIn("the target's max.message.bytes is 100000", self.broker.log())

    def test_a_target_that_allows_no_timestamp_difference_gets_its_records(self):
        self.start(target={"message.timestamp.before.max.ms": 0, "message.timestamp.after.max.ms": 0, "compression.type": "gzip"})
        value = json_text(900_000)  # compressing it takes longer than a millisecond
        self.send(self.producer(**{"compression.type": "gzip", "linger.ms": 100}), [(None, value, now_ms()), (None, "last", now_ms())])
        self.assertEqual(self.consume_until("last"), [value, "last"])

    def test_cancel_finds_the_keys_that_librdkafka_has_placed(self):
        self.start(6)
        producer, keys = self.producer(), [f"order-{number}" for number in range(12)]
        self.send(producer, [(key, "v", now_ms() + HOUR_MS) for key in keys], partition=-1)
        self.assertEqual([self.braid(f"topic cancel later --key {key}")["cancelled"] for key in keys], [1] * 12)
        self.assertEqual(self.braid("topic waiting later")["records"], [])
        self.send(producer, [("unknown", None, 0)])
        eventually(lambda: self.metric("braid_schedule_unmatched_tombstones_total", topic="later") == 1, "the tombstone that cancels nothing")
        eventually(lambda: self.metric("braid_schedule_records_total", outcome="cancelled") == 12, "the cancelled records")

    def test_a_retry_waits_for_the_minimum_delay_whatever_its_header_and_timestamp_say(self):
        self.start(schedule={"schedule.min.delay.ms": 700})
        sent = now_ms()
        self.assertIsNone(self.error_of(self.producer(), "retry", {"deliver-at": str(sent - HOUR_MS)}, timestamp=sent - HOUR_MS))
        self.consume_until("retry")
        self.assertGreaterEqual(self.braid("topic consume t")["timestamp"], sent + 700)

    def test_the_log_names_a_header_that_has_passed_or_is_misspelled_once(self):
        self.start(schedule={"schedule.delay.ms": 4000})
        producer = self.producer()
        for headers in [{"deliver-at": str(now_ms() - 1)}] * 3 + [{"Deliver-At": str(now_ms() + HOUR_MS)}]:
            self.assertIsNone(self.error_of(producer, "v", headers))
        eventually(lambda: "has the header 'Deliver-At'" in self.broker.log(), "the warning")
        self.assertEqual(self.broker.log().count("schedule.min.delay.ms=4000"), 1)

    def test_an_open_transaction_is_shown_and_does_not_hide_a_tombstone(self):
        self.start()
        plain, writer = self.producer(), self.producer(**{"transactional.id": "slow-writer"})
        writer.init_transactions(PATIENCE_SECONDS)
        self.send(plain, [("far", "cancelled", now_ms() + HOUR_MS)])
        writer.begin_transaction()
        self.send(writer, [("open", "aborted", now_ms())])
        self.send(plain, [("far", None, 0), ("held", "held", now_ms())])
        eventually(lambda: self.metric("braid_schedule_blocked_partitions", topic="later") == 1, "the blocked partition")
        status = self.braid("topic describe later")["partitions"][0]["schedule"]
        self.assertEqual((status["waiting"], status["transaction"]["transactional_id"], status["transaction"]["first_offset"]), (1, "slow-writer", 1))
        self.assertGreater(status["lateness_ms"], 1000)
        self.assertEqual([(each["key"], each["state"]) for each in self.braid("topic waiting later")["records"]], [("held", "behind_transaction")])
        self.assertEqual(self.braid("topic cancel later --key open")["uncounted_partitions"], [0])
        writer.commit_transaction(PATIENCE_SECONDS)
        self.assertEqual(self.consume_until("held"), ["held"])
        await_waiting(self.broker, 0)

    def test_large_batches_in_random_due_order_cost_at_most_twice_the_cpu_of_small_ones(self):
        count, spread_ms = 20_000, 5000

        def delivery_seconds(batch_bytes, lead_ms=10_000):
            self.start(schedule={"flush.mode": "async"})
            producer = self.producer(**{"compression.type": "gzip", "batch.size": batch_bytes, "linger.ms": 500})
            chance, text, first = random.Random(1), json_text(100_000), now_ms() + lead_ms
            self.send(producer, [(None, text[number % 9000:number % 9000 + 500], first + chance.randrange(spread_ms)) for number in range(count)])
            if now_ms() > first - 2000:  # on a loaded machine, the deliveries would begin before the measurement
                self.assertLess(lead_ms, 80_000, "producing takes too long")
                return delivery_seconds(batch_bytes, 2 * lead_ms)
            wait_until(lambda: now_ms() > first - 1000, "the first due time", seconds=lead_ms / 1000)
            clock = ~self.broker.process.pid << 3 | 2  # the id that clock_getcpuclockid() returns on Linux
            before = time.clock_gettime(clock)
            wait_until(lambda: self.metric("braid_schedule_records_total", outcome="delivered") == count, "all deliveries", poll_seconds=1)
            return time.clock_gettime(clock) - before

        small, large = delivery_seconds(16_000), delivery_seconds(1_000_000)
        print(f"counted: CPU ratio of 1 MB to 16 kB batches: {large / small:.2f}")
        self.assertLessEqual(large, 2 * small)


class DuringAnUpgrade(Case):
    def test_the_previous_release_takes_a_partition_over_and_new_notations_wait_for_level_6(self):
        previous = released_program(RELEASE_BEFORE_LEVEL_6)
        cluster = self.enterContext(Cluster(0))
        leader, other = cluster.add_broker(start=False), cluster.add_broker(start=False)
        leader.program = other.program = previous
        cluster.start_brokers()
        self.bootstrap, admin = cluster.bootstrap, Admin(leader.port)

        def restart(broker, program):
            self.assertEqual(broker.stop(), 0)
            broker.program = program
            broker.start()
            broker.await_ready()

        def attempts():
            zoned = self.error_of(self.producer(), "zoned", {"deliver-at": "2020-01-01T05:30:00+0530"})
            return [zoned, *(admin.create(key, configs={"schedule.target": "t", key: value})
                             for key, value in (("schedule.min.delay.ms", 5), ("schedule.tombstones", "deliver")))]

        self.assertEqual([admin.create("t", on=[[1]]), admin.create("later", on=[[1]], configs={"schedule.target": "t"})], [0, 0])
        self.send(self.producer(), [(f"k{number}", "x" * 900_000, now_ms() + HOUR_MS) for number in range(20)])  # so much saves the index
        await_waiting(leader, 20)
        eventually(lambda: list(cluster.directory.glob("broker-1/**/schedule/*/checkpoint")), "the checkpoint")
        self.assertEqual(self.braid("topic cancel later --key k0")["uncounted_partitions"], [0])
        restart(leader, PROGRAM)
        await_waiting(leader, 19)
        self.assertEqual(attempts(), [INVALID_RECORD, INVALID_CONFIG, INVALID_CONFIG])
        self.assertEqual(self.braid("topic cancel later --key k1")["cancelled"], 1)
        await_waiting(leader, 18)
        self.send(self.producer(), [(None, "kept", now_ms() + 1500)])
        restart(leader, previous)
        self.assertEqual(self.consume_until("kept"), ["kept"])
        await_waiting(leader, 18)
        for broker in (leader, other):
            restart(broker, PROGRAM)
        eventually(lambda: next(each["level"] for each in self.braid("cluster describe")["features"] if each["feature"] == "braid.version") >= 6,
                   "level 6")
        self.assertEqual(attempts(), [None, 0, 0])
        self.assertEqual(len(self.braid("topic waiting later --key k2")["records"]), 1)


if __name__ == "__main__":
    unittest.main()
