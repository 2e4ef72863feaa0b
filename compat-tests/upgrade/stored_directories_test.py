"""Each fixtures/NAME.tar.xz is a data directory left by `kill -9`, and NAME.json is what clients saw just before the kill.

A fixture is written once, by the release that introduces its format, and never again:

    PYTHONPATH=compat-tests python3 compat-tests/upgrade/stored_directories_test.py write NAME [KEY=VALUE ...]

The keys are broker settings, which the test uses again. version_1 was written by commit 8796006, and version_3_compact with consumequeue.format=compact.
A NAME that starts with version_4 gets two data directories, and one that ends with short_queues gets 10,000 more partitions.
Those that start with release_0_6 were written by commit 725995d8.
"""

import hashlib
import itertools
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from harness.broker import Broker, eventually, run
from harness.config_calls import BROKER, TOPIC, alter, describe
from harness.faults import Faults
from harness.group_calls import GroupClient, refusal
from harness.records_on_the_wire import create_topic, delete_records, delete_topic, fetch, produce, record_batch, stored_batches
from upgrade import short_queues, version_3_state

FIXTURES = pathlib.Path(__file__).resolve().parent / "fixtures"
CONFIGS = [(TOPIC, "orders", "max.message.bytes"), (TOPIC, "orders", "retention.ms"), (TOPIC, "trimmed", "flush.mode"), (BROKER, "", "message.max.bytes")]


def metadata(client):
    """The cluster id, and the partition count of each topic."""
    response = client.call("metadata", 2, topics=None)
    return response["cluster_id"], {topic["name"]: len(topic["partitions"]) for topic in response["topics"] if not topic["is_internal"]}


def partition_contents(client, topic, partition):
    start = offset = client.offset_at(topic, partition, -2)
    digest = hashlib.sha256()
    while True:
        end, batches = fetch(client, topic, partition, offset)
        if not batches:
            return {"start": start, "end": end, "sha256": digest.hexdigest()}
        digest.update(batches)
        offset = list(stored_batches(batches))[-1].end


def await_coordinator(client, group):
    eventually(lambda: not refusal(client.find_coordinator, group) and not refusal(client.committed, group, "orders", [0]), "the coordinator")


def committed(client, group):
    await_coordinator(client, group)
    return list(client.committed(group, "orders", [0, 1, 2]).values())


def contents(client):
    cluster_id, topics = metadata(client)
    quiet = {"short_queues": short_queues.read(client)} if topics.pop(short_queues.TOPIC, 0) else {}
    return {"cluster_id": cluster_id, **quiet,
            "partitions": {f"{topic}-{index}": partition_contents(client, topic, index) for topic in sorted(topics) for index in range(topics[topic])},
            "configs": {f"{name}/{key}": list(describe(client, kind, name, key)) for kind, name, key in CONFIGS},
            "offsets": {group: committed(client, group) for group in ("early", "late")}}


def new_producer_id(client):
    return client.call("init_producer_id", 0, transactional_id=None, transaction_timeout_ms=60_000)["producer_id"]


def idempotent_write(client, producer, sequence):
    result = produce(client, "orders", 1, batch=record_batch(2, b"once", producer=producer, sequence=sequence))
    return [result.error, result.offset]


def write_round(client, port, group):
    """Records of every kind, a deleted topic and a commit. Returns a producer's id and the result of its last write."""
    large = record_batch(100, group.encode() * 200)
    create_topic(port, f"deleted-{group}", 2)
    for index in range(15):
        for topic, partition, batch in [("orders", 0, large), ("orders", 2, record_batch(400, b"%d" % index, compressed=True)),
                                        ("trimmed", 0, record_batch(3, b"%d" % index)), (f"deleted-{group}", 0, record_batch())]:
            assert produce(client, topic, partition, batch=batch).error == 0
    for _ in range(200):
        assert produce(client, "trimmed", 0).error == 0
    delete_topic(client, f"deleted-{group}")
    await_coordinator(client, group)
    client.commit(group, "orders", {0: len(group), 2: 100})
    version_3_state.write(port, group)
    producer = new_producer_id(client)
    idempotent_write(client, producer, 0)
    return [producer, idempotent_write(client, producer, 2)]


def log_dirs(name, directory):
    return f"{directory}/first,{directory}/second" if name.startswith("version_4") else directory


def write_fixture(name, *overrides):
    """The first run ends with a checkpoint and the second with a kill, so opening needs both the checkpoint and a replay."""
    settings = {"commitlog.file.bytes": 1 << 20, "offsets.topic.num.partitions": 2, **version_3_state.SETTINGS,
                **dict(item.split("=", 1) for item in overrides)}
    has_short_queues = name.endswith("short_queues")
    with tempfile.TemporaryDirectory() as root:
        directory = log_dirs(name, root)
        with Broker({**settings, "log.dirs": directory}) as broker, GroupClient(broker.port) as client:
            create_topic(broker.port, "orders", 4, [("max.message.bytes", "500000")])
            create_topic(broker.port, "trimmed", 1, [("flush.mode", "async")])
            producers = [write_round(client, broker.port, "early")]
            if has_short_queues:
                short_queues.write(client, is_first_round=True)
            assert broker.stop() == 0
        if "storage.layout" not in settings and not has_short_queues:  # writes ConsumeQueue files; a broker keeps so few entries in its checkpoint
            assert run("inspect", "rebuild", directory).returncode == 0
        with Broker({**settings, "log.dirs": directory}) as broker, GroupClient(broker.port) as client:
            producers.append(write_round(client, broker.port, "late"))
            if has_short_queues:
                short_queues.write(client, is_first_round=False)
            delete_records(client, "trimmed", 7)
            create_topic(broker.port, "deleted-early", 1)  # the same name, but none of the old records
            assert alter(client, TOPIC, "orders", "retention.ms", "-1") == alter(client, BROKER, "", "message.max.bytes", "600000") == 0
            expected = {"written_at": int(time.time()), "settings": settings, "producers": producers, "contents": contents(client),
                        "version_3": version_3_state.read(broker.port)}
        subprocess.run(["tar", "-cJf", FIXTURES / f"{name}.tar.xz", "--owner=0", "--group=0", "-C", root, "."], check=True)
    (FIXTURES / f"{name}.json").write_text(json.dumps(expected, indent=1) + "\n")


class StoredDirectories(unittest.TestCase):
    maxDiff = None

    def fixtures(self):
        """(name, log.dirs, expectations) of each."""
        names = sorted(path.stem for path in FIXTURES.glob("*.json"))
        self.assertIn("version_1", names)
        for name in names:
            directory = self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))
            subprocess.run(["tar", "-xf", FIXTURES / f"{name}.tar.xz", "--no-same-owner", "-C", directory], check=True)
            yield name, log_dirs(name, directory), json.loads((FIXTURES / f"{name}.json").read_text())

    def expect_contents(self, directory, expected, clean_stop, is_last):
        faults = self.enterContext(Faults())
        faults.begin("clock-seconds", expected["written_at"] + 60 - int(time.time()))  # producers and offsets must not expire as the fixture ages
        with Broker({**expected["settings"], "log.dirs": directory}, environment=faults.environment) as broker, GroupClient(broker.port) as client:
            self.assertEqual(contents(client), expected["contents"])
            for producer, result in expected["producers"]:
                self.assertEqual(idempotent_write(client, producer, 2), result, "a retry is recognised as a duplicate")
                self.assertGreater(new_producer_id(client), producer)
            if "version_3" in expected:
                self.assertEqual(version_3_state.read(broker.port), expected["version_3"])
                if is_last:
                    version_3_state.expect_clients_to_continue(self, broker.port)
            if is_last and "short_queues" in expected["contents"]:
                short_queues.expect_appends_to_continue(client)
            if clean_stop:
                self.assertEqual(broker.stop(), 0)

    def test_contents_are_identical_at_the_first_start_and_after_restarts(self):
        for name, directory, expected in self.fixtures():
            with self.subTest(name):
                for start in range(3):
                    self.expect_contents(directory, expected, clean_stop=start > 0, is_last=start == 2)
                verified = run("inspect", "verify", directory)
                self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)

    def test_contents_are_identical_without_the_derived_files(self):
        for name, directory, expected in self.fixtures():
            if "storage.layout" not in expected["settings"]:
                with self.subTest(name):
                    for each, derived in itertools.product(directory.split(","), ("checkpoint", "consumequeue")):
                        shutil.rmtree(pathlib.Path(each, "shard-0", derived))
                    self.expect_contents(directory, expected, clean_stop=True, is_last=True)


if __name__ == "__main__":
    if sys.argv[1:2] == ["write"]:
        write_fixture(*sys.argv[2:])
    else:
        unittest.main()
