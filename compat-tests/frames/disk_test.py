"""A disk that is full and then is not, one that is stuck, and one that breaks: what clients are told, and what is left.

The full disk is a small tmpfs; the others are a library between the broker and the machine. What a machine can't do is skipped.
"""

import os
import pathlib
import select
import tempfile
import unittest

from harness import schema_client
from harness.broker import PATIENCE_SECONDS, Broker, eventually
from harness.disks import BATCH, MIB, STORAGE_ERROR, fill, small_disk, until_refused
from harness.faults import Faults
from harness.group_calls import GroupClient
from harness.records_on_the_wire import create_topic, delete_records, delete_topic, fetch, produce, produce_error, produce_request, record_batch
from harness.wire import Client, api_versions

ALL_TOPICS = schema_client.request("metadata", 1, {"topics": None})
HELD_BACK_SECONDS = 1  # a broker that has taken nothing for so long takes no more


class FullDisk(unittest.TestCase):
    def test_produce_is_refused_while_it_is_full_and_goes_on_when_somebody_frees_space(self):
        with small_disk(128) as disk:
            overrides = {"log.dirs": str(disk / "data"), "commitlog.file.bytes": str(16 * MIB), "http.listener": "127.0.0.1:0"}
            with Broker(overrides) as broker, Client(broker.port) as client:
                create_topic(broker.port, "t", partitions=1)
                stored = [produce(client, "t", 0, batch=BATCH).offset]
                fill(disk / "ballast")
                refused = None
                for _ in range(64 * MIB // len(BATCH)):  # what was prepared ahead is used up first
                    answer = produce(client, "t", 0, batch=BATCH)
                    if answer.error:
                        refused = answer
                        break
                    stored.append(answer.offset)
                self.assertIsNotNone(refused, "the disk is full, and nothing was refused")
                self.assertEqual((refused.error, refused.offset), (STORAGE_ERROR, -1))
                self.assertEqual(fetch(client, "t", 0)[0], len(stored), "it is read all the same")

                os.unlink(disk / "ballast")
                again = eventually(lambda: (answer := produce(client, "t", 0, batch=BATCH)).error == 0 and answer, "the disk has space")
                self.assertEqual(again.offset, len(stored))
                self.assertEqual(stored, list(range(len(stored))))
                self.assertIsNone(broker.process.poll(), "it resumes by itself")
                self.assertEqual(broker.stop(), 0)
            with Broker({**overrides, "http.listener": ""}) as broker, Client(broker.port) as client:
                self.assertEqual(fetch(client, "t", 0)[0], len(stored) + 1, "nothing of a refused batch is there")

    def test_a_deleted_topic_makes_room_though_no_block_is_left_for_a_first_checkpoint(self):
        with small_disk(96) as disk:
            settings = {"log.dirs": str(disk / "data"), "commitlog.file.bytes": str(16 * MIB)}
            with Broker(settings) as broker, Client(broker.port) as client:
                create_topic(broker.port, "kept", partitions=1)
                create_topic(broker.port, "large", partitions=1)
                self.assertEqual(until_refused(client, "large"), STORAGE_ERROR)
                fill(disk / "of-others")
                self.assertEqual(until_refused(client, "large"), STORAGE_ERROR)
                delete_topic(client, "large")
                eventually(lambda: produce(client, "kept", 0, batch=BATCH).error == 0, "there is room")
                self.assertEqual(broker.stop(), 0)

    def test_commits_and_deletes_go_on_while_it_is_full_and_deletes_make_room(self):
        with small_disk(128) as disk:
            overrides = {"log.dirs": str(disk / "data"), "commitlog.file.bytes": str(16 * MIB), "offsets.topic.num.partitions": "1"}
            with Broker(overrides) as broker, GroupClient(broker.port) as client:
                create_topic(broker.port, "t", partitions=1)
                client.find_coordinator("g")
                offset = 0
                while (answer := produce(client, "t", 0, batch=BATCH)).error == 0:
                    offset = answer.offset
                self.assertEqual(answer.error, STORAGE_ERROR)
                for committed in range(10):
                    client.commit("g", "t", {0: committed})
                self.assertEqual(client.committed("g", "t", [0]), {0: 9})
                self.assertEqual(delete_records(client, "t", -1), offset + 1)
                again = eventually(lambda: (answer := produce(client, "t", 0, batch=BATCH)).error == 0 and answer, "what was deleted is free")
                self.assertEqual(again.offset, offset + 1)


class BrokenDisk(unittest.TestCase):
    def setUp(self):
        self.faults = Faults()
        self.addCleanup(self.faults.directory.cleanup)
        self.directory = tempfile.TemporaryDirectory(prefix="braid-")
        self.addCleanup(self.directory.cleanup)

    def broker(self, overrides=None, faulty=True):
        return Broker({"log.dirs": self.directory.name, "group.initial.rebalance.delay.ms": "0", **(overrides or {})},
                      environment=self.faults.environment if faulty else None)

    def test_a_write_or_sync_that_fails_ends_the_process_and_acknowledges_nothing(self):
        stored = 0
        for fault in ("syncs-fail", "read-only"):
            with self.subTest(fault), self.broker() as broker, Client(broker.port) as client, Client(broker.port) as idle:
                if stored == 0:
                    create_topic(broker.port, "t", partitions=1)
                answer = produce(client, "t", 0)
                self.assertEqual(answer.error, 0)
                stored = answer.offset + 1
                self.faults.begin(fault)
                try:
                    self.assertEqual(produce(client, "t", 0).error, STORAGE_ERROR)
                except AssertionError as closed:
                    self.assertIn("closed after", str(closed))
                idle.until_closed()
                self.assertEqual(broker.wait(), 1)
                broker.logged("nothing more is acknowledged")
                cause = broker.logged("errno=5" if fault == "syncs-fail" else "errno=30")[0]
                self.assertIn(self.directory.name + "/shard-0/", cause)
            self.faults.end(fault)
            with self.broker(faulty=False) as broker, Client(broker.port) as client:
                watermark, _ = fetch(client, "t", 0)
                self.assertGreaterEqual(watermark, stored, "what was acknowledged is there")
                self.assertEqual(produce(client, "t", 0).offset, watermark)

    def test_while_a_sync_is_stuck_only_those_wait_who_need_it(self):
        with self.broker() as broker, GroupClient(broker.port) as member, Client(broker.port) as writer, Client(broker.port) as reader:
            create_topic(broker.port, "t", partitions=1000)
            produce(reader, "t", 0)
            member.find_coordinator("g")
            member_id, generation, _ = member.join("g", "", 30_000, 30_000)
            member.sync("g", generation, member_id, {})
            self.faults.begin("syncs-wait")
            writer.send(produce_request("t", 0, record_batch()))
            for number in range(20):
                member.heartbeat("g", generation, member_id)
                self.assertEqual(reader.exchange(api_versions(0, number))[0], number)
                self.assertEqual(fetch(reader, "t", 0)[0], 1, "what is not durable is not seen")
                reader.send(ALL_TOPICS)
                self.assertGreater(len(reader.receive_frame()), 20_000)
            self.assertFalse(select.select([writer.socket], [], [], 0)[0], "it is not acknowledged")
            self.faults.end("syncs-wait")
            self.assertEqual(produce_error(writer.receive_frame()), (0, 1))

    def test_while_a_sync_is_stuck_no_more_is_read_than_there_is_memory_for(self):
        limits = {"commitlog.tail.bytes": str(4 * MIB), "queued.max.request.bytes": str(4 * MIB)}
        request = produce_request("t", 0, BATCH)
        with self.broker(limits) as broker, Client(broker.port) as writer:
            create_topic(broker.port, "t", partitions=1)
            self.faults.begin("syncs-wait")
            writer.socket.setblocking(False)
            sent = 0
            while sent < 64 * MIB and select.select([], [writer.socket], [], HELD_BACK_SECONDS)[1]:
                sent += writer.socket.send(request[sent % len(request):])
            print(f"\n{sent / MIB:.0f} MiB were taken while a sync was stuck", flush=True)
            self.assertLess(sent, 32 * MIB, "the two limits, and what sockets hold")
            self.faults.end("syncs-wait")
            writer.socket.settimeout(PATIENCE_SECONDS)
            writer.send(request[sent % len(request):])
            for offset in range(sent // len(request) + 1):
                self.assertEqual(produce_error(writer.receive_frame()), (0, offset))


class MappedFiles(unittest.TestCase):
    """Whoever stores through a mapping is killed when the disk is full."""

    def test_no_file_of_the_store_is_mapped_to_be_written(self):
        with Broker({"commitlog.file.bytes": str(MIB)}) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", partitions=1)
            for offset in range(20):
                self.assertEqual(produce(client, "t", 0, batch=BATCH).offset, offset)
            self.assertEqual(fetch(client, "t", 0)[0], 20)
            maps = pathlib.Path(f"/proc/{broker.process.pid}/maps").read_text().splitlines()
            self.assertEqual([line for line in maps if line.split()[1] == "rw-s"], [])


if __name__ == "__main__":
    unittest.main()
