"""Topics whose names differ only in case. They would share their directories on a file system that ignores case."""

import unittest

from harness.broker import Broker
from harness.cluster_admin import Admin
from harness.faults import Faults

INVALID_TOPIC, TOPIC_ALREADY_EXISTS = 17, 36


class NameCase(unittest.TestCase):
    def test_the_second_is_refused_where_case_is_ignored(self):
        faults = self.enterContext(Faults())
        faults.begin("ignores-case")
        for layout in ("log-per-partition", "hybrid"):
            with self.subTest(layout), Broker(arguments=["--layout", layout], environment=faults.environment) as broker:
                admin = Admin(broker.port)
                self.assertEqual([admin.create(name, 1) for name in ("Orders", "Orders", "orders", "__Consumer_offsets", "__CLUSTER_METADATA")],
                                 [0, TOPIC_ALREADY_EXISTS, INVALID_TOPIC, INVALID_TOPIC, INVALID_TOPIC])
                admin.call("metadata", 4, topics=[{"name": "ORDERS"}], allow_auto_topic_creation=True)
                self.assertEqual([each["name"] for each in admin.metadata(None)["topics"]], ["Orders"])
                self.assertEqual((admin.delete("Orders"), admin.create("orders", 1)), (0, 0))
                together = admin.call("create_topics", 5, timeout_ms=30_000,
                                      topics=[{"name": name, "num_partitions": 1, "replication_factor": 1} for name in ("Stock", "stock")])
                self.assertEqual(sorted(each["error_code"] for each in together["topics"]), [0, INVALID_TOPIC])

    def test_both_are_accepted_elsewhere(self):
        with Broker(arguments=["--layout", "log-per-partition"]) as broker:
            admin = Admin(broker.port)
            self.assertEqual([admin.create(name, 1) for name in ("Orders", "orders")], [0, 0])


if __name__ == "__main__":
    unittest.main()
