"""What CreateTopics, the two AlterConfigs, CreatePartitions, DeleteTopics and Produce refuse for schedule topics."""

import time
import unittest

from braid_compat.protocol.batch_encoding import varint
from braid_compat.strict.odd_batches import INVALID_RECORD, batch, record
from harness.broker import Broker, eventually
from harness.cluster_admin import TOPIC, Admin
from harness.transaction_calls import sized

MESSAGE_TOO_LARGE, INVALID_PARTITIONS, INVALID_CONFIG, POLICY_VIOLATION = 10, 37, 40, 44
TARGET = {"schedule.target": "t"}


def entries(configs):
    return [{"name": key, "value": value} for key, value in configs.items()]


class Topics(unittest.TestCase):
    def setUp(self):
        self.broker = self.enterContext(Broker())
        self.admin = Admin(self.broker.port)
        self.assertEqual(self.admin.create("t", 2, configs={"tag.header": "kind"}), 0)
        self.assertEqual(self.admin.create("later", configs=TARGET), 0)

    def assert_refused(self, result, code, cause):
        self.assertEqual(result["error_code"], code, result)
        self.assertIn(cause, result["error_message"])

    def test_a_new_schedule_topic_needs_a_suitable_target(self):
        self.assertEqual(len(self.admin.partitions("later")), 2)
        self.assertEqual(self.admin.create("view", configs={"view.source": "t", "view.tags": "a"}), 0)
        self.assertEqual(self.admin.create("__consumer_offsets", 1), 0)
        cases = [({"schedule.target": "missing"}, "'missing' does not exist"), ({"schedule.target": "new"}, "does not exist"),
                 ({"schedule.target": "view"}, "is a view"), ({"schedule.target": "later"}, "is itself a schedule topic"),
                 ({"schedule.target": "__consumer_offsets"}, "is an internal topic"), ({"schedule.target": " "}, "schedule.target"),
                 ({"schedule.delay.ms": "5"}, "require schedule.target"), (TARGET | {"schedule.header": ""}, "schedule.header"),
                 (TARGET | {"cleanup.policy": "delete,compact"}, "cannot be compacted"), (TARGET | {"remote.storage.enable": "true"}, "tiered"),
                 (TARGET | {"schedule.delay.ms": "604800001"}, "must not exceed"), (TARGET | {"view.source": "t", "view.tags": "a"}, "does not apply"),
                 (TARGET | {"schedule.min.delay.ms": "604800001"}, "must not exceed"), (TARGET | {"schedule.tombstones": "drop"}, "schedule.tombstones")]
        for validate_only in (True, False):
            def create(configs, partitions=1, validate_only=validate_only):
                topic = {"name": "new", "num_partitions": partitions, "replication_factor": 1, "configs": entries(configs)}
                return self.admin.call("create_topics", 7, topics=[topic], validate_only=validate_only)["topics"][0]

            for configs, cause in cases:
                self.assert_refused(create(configs), INVALID_CONFIG, cause)
            self.assert_refused(create(TARGET, 3), INVALID_PARTITIONS, "more partitions than its target")
            self.assertEqual(create(TARGET)["error_code"], 0)

    def test_no_change_moves_a_due_time_or_strands_a_record(self):
        def replace(name, configs, validate_only):
            resource = {"resource_type": TOPIC, "resource_name": name, "configs": entries(configs)}
            return self.admin.call("alter_configs", 2, resources=[resource], validate_only=validate_only)["responses"][0]

        changes = [{"schedule.target": "other"}, {"schedule.header": "at"}, {"schedule.delay.ms": "1"}, {"schedule.min.delay.ms": "1"},
                   {"schedule.tombstones": "deliver"}, {"cleanup.policy": "compact"}]
        self.assertEqual(self.admin.create("other", 2), 0)
        for change in changes:
            self.assertEqual(self.admin.configure(TOPIC, "later", change), INVALID_CONFIG, change)
        self.assertEqual(self.admin.configure(TOPIC, "later", {"schedule.target": None}), INVALID_CONFIG)
        self.assertEqual(self.admin.configure(TOPIC, "later", {"schedule.max.delay.ms": 5, "schedule.header": "deliver-at"}), 0)
        for validate_only in (True, False):
            for change in changes:
                self.assert_refused(replace("later", TARGET | change, validate_only), INVALID_CONFIG, "cannot be")
            self.assert_refused(replace("later", {}, validate_only), INVALID_CONFIG, "cannot be changed or removed")
            self.assert_refused(replace("other", TARGET, validate_only), INVALID_CONFIG, "only be set when a topic is created")
            self.assertEqual(replace("later", TARGET | {"retention.ms": "1"}, validate_only)["error_code"], 0)

        self.assertEqual([self.admin.grow(name, 3) for name in ("later", "t", "later")], [INVALID_PARTITIONS, 0, 0])
        self.assert_refused(self.admin.call("delete_topics", 5, topic_names=["t"])["responses"][0], POLICY_VIOLATION, "'later'")
        self.assertEqual([each["error_code"] for each in self.admin.call("delete_topics", 5, topic_names=["t", "later"])["responses"]], [0, 0])
        self.assertEqual([each["name"] for each in self.admin.metadata(None)["topics"]], ["other"])

    def test_a_batch_with_a_bad_record_is_refused_whole(self):
        def produce(body, topic="later"):
            data = [{"name": topic, "partition_data": [{"records": batch(record(0) + body, 2, compressed=True)}]}]
            return self.admin.call("produce", 9, acks=-1, timeout_ms=30_000, topic_data=data)["responses"][0]["partition_responses"][0]

        now = time.time()
        for value, cause in (("tomorrow", "neither"), (str(int(now)), "seconds"), (str(int(now * 1e6)), "schedule.max.delay.ms")):
            result = produce(record(1, headers=varint(1) + sized("deliver-at") + sized(value)))
            self.assert_refused(result, INVALID_RECORD, cause)
            self.assertEqual([each["batch_index"] for each in result["record_errors"]], [1])
        self.assertEqual(produce(record(1))["base_offset"], 0)
        eventually(lambda: "refused a batch: The header 'deliver-at' has the value 'tomorrow'" in self.broker.log(), "the cause in the log")

        self.assertEqual(self.admin.create("table", configs={"cleanup.policy": "compact"}), 0)
        self.assertEqual(self.admin.create("table-later", configs={"schedule.target": "table"}), 0)
        self.assertEqual(produce(record(1, key=varint(-1)), "table-later")["error_code"], INVALID_RECORD)
        self.assertEqual(self.admin.configure(TOPIC, "table", {"max.message.bytes": 70}), 0)
        self.assert_refused(produce(record(1), "table-later"), MESSAGE_TOO_LARGE, "the target's max.message.bytes is 70")


if __name__ == "__main__":
    unittest.main()
