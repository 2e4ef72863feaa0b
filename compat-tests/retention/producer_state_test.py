"""A full disk and an idle broker whose producer state is larger than a log file. BRAID_FULL=1 uses thousands of partitions."""

import os
import pathlib
import subprocess
import sys
import time
import unittest

from harness.broker import LAYOUT, TEST_DEFAULTS, BraidProcess, eventually
from harness.cluster_admin import TOPIC, Admin
from harness.disks import MIB, STORAGE_ERROR, fill, small_disk, until_refused
from harness.partition_sweeps import create_all, produce_to_all
from harness.records_on_the_wire import produce, record_batch
from harness.server_process import HOST, reserve_port
from harness.wire import Client

IS_FULL_RUN = bool(os.environ.get("BRAID_FULL"))
TOPIC_COUNT = 8
REQUEST_TIMED_OUT = 7
GREEDY_PROGRAM = """
import os, sys
file = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT)
size = 0
while True:
    for piece in (1 << 20, 4096):
        try:
            while True:
                os.posix_fallocate(file, size, piece)
                size += piece
        except OSError:
            pass
"""


class ManyProducers(unittest.TestCase):
    def prepare(self, size_mib: int, partitions: int) -> None:
        self.disk, self.port = self.enterContext(small_disk(size_mib)), reserve_port()
        settings = {**TEST_DEFAULTS, "log.dirs": self.disk / "data", "listeners": f"PLAINTEXT://{HOST}:{self.port}", "http.listener": ""}
        self.broker = BraidProcess(self.enterContext(small_disk(16)) / "broker", settings)  # its log needs space
        self.addCleanup(self.broker.kill)
        self.admin = Admin(self.port)
        self.start()
        self.topics = {f"t{number}": range(partitions // TOPIC_COUNT) for number in range(TOPIC_COUNT)}
        create_all(self.client, {"other": 1, **{name: len(indexes) for name, indexes in self.topics.items()}})

    def start(self) -> None:
        self.broker.start()
        self.client = self.enterContext(Client(self.port))

    def write(self, producers: int, batches: int, value_bytes: int) -> None:
        for sequence in range(batches):
            for producer in range(producers):
                batch = record_batch(value=b"v" * value_bytes, producer=producer, sequence=sequence)
                self.assertEqual({error for error, _ in produce_to_all(self.client, self.topics, batch).values()}, {0})

    def delete_records(self, name: str, before: int, timeout_ms: int = 60_000) -> set[int]:
        topics = [{"name": name, "partitions": [{"partition_index": index, "offset": before} for index in self.topics[name]]}]
        response = self.admin.call("delete_records", 2, topics=topics, timeout_ms=timeout_ms)
        return {partition["error_code"] for partition in response["topics"][0]["partitions"]}

    def await_space_for_records(self) -> None:
        eventually(lambda: produce(self.client, "other", 0).error == 0, "records to be accepted")

    def written_bytes(self) -> int:
        assert self.broker.process is not None
        counters = dict(line.split(": ") for line in pathlib.Path(f"/proc/{self.broker.process.pid}/io").read_text().splitlines())
        return int(counters["wchar"])


class FullDisk(ManyProducers):
    def test_writes_resume_after_the_older_half_is_deleted(self) -> None:
        # Half of the records must pay for the deletion's snapshot and for twice the reserve, even if the broker keeps both checkpoints.
        self.prepare(*((472, 9000) if IS_FULL_RUN else (116, 2000)))
        self.write(producers=20, batches=6, value_bytes=80)
        fill(self.disk / "ballast")
        self.assertEqual(until_refused(self.client, "other"), STORAGE_ERROR)
        for name in self.topics:
            self.assertEqual(self.delete_records(name, 60), {0}, name)
        if LAYOUT != "partition":  # half of a segment of three blocks is not worth a copy
            self.await_space_for_records()
        self.assertEqual([self.admin.delete(name) for name in self.topics], [0] * TOPIC_COUNT)
        self.await_space_for_records()

    def test_requests_respond_while_another_program_takes_every_free_block(self) -> None:
        self.prepare(64, 16)
        self.write(producers=20, batches=5, value_bytes=200)
        greedy = self.enterContext(subprocess.Popen([sys.executable, "-c", GREEDY_PROGRAM, self.disk / "ballast"]))
        self.addCleanup(greedy.kill)
        self.broker.arguments = ["--simulate-disk", "hdd"]  # so that it gets the blocks that a start frees
        errors: set[int] = set()
        for turn in range(1, 4):
            until_refused(self.client, "other")
            self.broker.kill()
            self.start()
            for name in list(self.topics)[turn:]:
                errors |= self.delete_records(name, turn, timeout_ms=5000)
                errors |= self.delete_records(name, turn, timeout_ms=5000)
            errors.add(self.admin.configure(TOPIC, "other", {"retention.bytes": (1 << 40) + turn}))
            errors.add(self.admin.create(f"new{turn}", 1))
            errors.add(self.admin.delete(f"t{turn - 1}"))
        self.assertLessEqual(errors, {0, REQUEST_TIMED_OUT, STORAGE_ERROR})
        greedy.kill()
        greedy.wait()
        (self.disk / "ballast").unlink()
        eventually(lambda: self.delete_records("t7", 50) == {0}, "a deletion")
        self.await_space_for_records()


class Idle(ManyProducers):
    def test_an_idle_broker_stops_writing(self) -> None:
        self.prepare(1024, 30_000)
        self.write(producers=4, batches=5, value_bytes=200)
        for name in self.topics:
            self.assertEqual(self.delete_records(name, 10), {0}, name)
        written = []
        for _ in range(4):
            before = self.written_bytes()
            time.sleep(45)  # longer than the cleaner's longest pause
            written.append(self.written_bytes() - before)
            if written[-1] < MIB // 4:
                return
        self.fail(f"bytes written in each 45 s: {written}")


if __name__ == "__main__":
    unittest.main()
