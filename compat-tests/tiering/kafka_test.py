"""The validation of tiered topics and their special offsets, side by side with Apache Kafka."""

import contextlib
import os
import pathlib
import sys
import tempfile
import time
import unittest

from harness import fetched, kafka
from harness.broker import Broker, eventually
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.config_calls import TOPIC
from harness.products import Kafka
from harness.records_on_the_wire import record_batch
from harness.tiered_topics import special_offsets, tiering_settings
from harness.transaction_calls import Session

ON = {"remote.storage.enable": "true"}
KAFKA = {"remote.log.storage.system.enable": "true", "remote.log.storage.manager.class.name": "DirectoryStorageManager",
         "remote.log.metadata.manager.listener.name": "PLAINTEXT", "remote.log.manager.task.interval.ms": 200,
         "rlmm.config.remote.log.metadata.topic.replication.factor": 1, "rlmm.config.remote.log.metadata.topic.min.isr": 1,
         "rlmm.config.remote.log.metadata.topic.num.partitions": 1, "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 200}
# Each is tried on a new topic, and as a change of a tiered one.
CONFIGS = [{}, {"cleanup.policy": "compact"}, {"cleanup.policy": "compact,delete"}, {"cleanup.policy": ""},
           *({f"local.retention.{unit}": local, f"retention.{unit}": total} for unit in ("ms", "bytes") for local in (-3, -2, -1, 0, 1000, 1001)
             for total in (-1, 0, 1000)),
           *({f"remote.copy.lag.{unit}": lag, f"local.retention.{unit}": local, f"retention.{unit}": total} for unit in ("ms", "bytes")
             for lag in (-2, -1, 0, 1000, 1001) for local, total in ((1000, -1), (-2, 1000), (-2, -1))),
           *({"remote.log.copy.disable": "true", f"local.retention.{unit}": local, f"retention.{unit}": total} for unit in ("ms", "bytes")
             for local in (-2, -1, 500, 1000) for total in (-1, 1000)),
           {"remote.storage.enable": "false"}, {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"},
           {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true", "cleanup.policy": "compact", "local.retention.ms": -1}]


def validation(port):
    admin = Admin(port)
    assert admin.create("existing", 1, 1, configs=ON) == 0

    def error_of(configs):
        entries = [{"name": key, "value": str(value)} for key, value in (ON | configs).items()]
        topic = {"name": "new", "num_partitions": 1, "replication_factor": 1, "configs": entries}
        resource = {"resource_type": TOPIC, "resource_name": "existing", "configs": entries}
        return (admin.call("create_topics", 7, topics=[topic], timeout_ms=60_000, validate_only=True)["topics"][0]["error_code"],
                admin.call("incremental_alter_configs", 1, resources=[resource], validate_only=True)["responses"][0]["error_code"])

    return {str(configs): error_of(configs) for configs in CONFIGS} | {"without the key": admin.configure(TOPIC, "existing", dict.fromkeys(ON))}


class BesideKafka(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-")))
        plug_in, segments = directory / "plug-in", directory / "segments"
        segments.mkdir()
        fetched.run(["javac", "-cp", kafka.jars(), "-d", plug_in, pathlib.Path(__file__).with_name("DirectoryStorageManager.java")])
        settings = KAFKA | {"remote.log.storage.manager.class.path": plug_in, "rsm.config.directory": segments}
        cls.kafka_port = cls.enterClassContext(Cluster(1, settings, product=Kafka())).brokers[1].port
        cls.braid_port = cls.enterClassContext(Broker(tiering_settings(directory / "bucket"))).port

    def test_the_same_configurations_are_refused(self):
        self.maxDiff = None
        self.assertEqual(validation(self.braid_port), validation(self.kafka_port))

    def test_the_special_offsets_follow_the_same_states(self):
        for name, port in (("Braid", self.braid_port), ("Kafka", self.kafka_port)):
            with self.subTest(name), contextlib.closing(Session(port)) as session:
                self.walk_through_states(session, Admin(port))

    def walk_through_states(self, session, admin):
        def expect(*offsets):
            with contextlib.suppress(AssertionError):
                eventually(lambda: special_offsets(session, "t") == offsets, "the offsets")
            self.assertEqual(special_offsets(session, "t"), offsets)

        def write(count):
            data = [{"name": "t", "partition_data": [{"index": 0, "records": record_batch(count, timestamp=int(time.time() * 1000))}]}]
            session.call(("t", 0), "produce", 9, acks=-1, timeout_ms=30_000, topic_data=data)

        def configure(values):
            self.assertEqual(admin.configure(TOPIC, "t", values), 0)

        session.create("t", 1, ON)
        expect(0, 0, 0, -1, -1)
        write(40)
        expect(0, 40, 0, -1, 0)
        configure({"local.retention.ms": 1})
        expect(0, 40, 40, 39, -1)
        session.call(("t", 0), "delete_records", 2, topics=[{"name": "t", "partitions": [{"offset": 15}]}], timeout_ms=30_000)
        expect(15, 40, 40, 39, -1)
        configure({"remote.log.copy.disable": "true", "local.retention.ms": -2})
        write(20)
        expect(15, 60, 40, 39, 40)
        configure({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        expect(40, 60, 40, -1, -1)


if __name__ == "__main__":
    try:
        if not os.environ.get("BRAID_FULL"):
            raise fetched.NotRun("it needs BRAID_FULL=1")
        kafka.jars()
    except fetched.NotRun as why:
        print(f"not run: {why}")
        sys.exit(77)
    unittest.main()
