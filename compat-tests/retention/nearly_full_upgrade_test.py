"""A nearly full directory of scattered records, from the last release without automatic relocation, is upgraded without a refused write."""

import contextlib
import shutil
import subprocess
import unittest

from harness.broker import PROGRAM, TEST_DEFAULTS, BraidProcess, eventually, run
from harness.cluster_admin import Admin
from harness.disks import MIB, small_disk
from harness.http_pages import ON, scrape
from harness.releases import released_program
from harness.server_process import HOST, reserve_port
from harness.tagged_batches import Row, encode
from harness.transaction_calls import Session

RELEASE = "8810ecb7"
DISK_MIB, PARTITIONS, VALUE_BYTES = 512, 64, 4000
ROUNDS_PER_MIB = MIB // (PARTITIONS * VALUE_BYTES)
SETTINGS = {**TEST_DEFAULTS, **ON, "storage.layout": "commitlog", "commitlog.file.bytes": 8 * MIB, "commitlog.tail.bytes": 4 * MIB,
            "log.retention.ms": -1, "log.cleaner.backoff.ms": 100}


class NearlyFullUpgrade(unittest.TestCase):
    def setUp(self) -> None:
        program = released_program(RELEASE)
        self.disk, self.port, self.rounds = self.enterContext(small_disk(DISK_MIB)), reserve_port(), 0
        self.data = self.disk / "data"
        self.broker = BraidProcess(self.data, SETTINGS | {"log.dirs": self.data, "listeners": f"PLAINTEXT://{HOST}:{self.port}"})
        self.addCleanup(self.broker.kill)
        self.broker.program = program
        self.broker.start()
        self.assertEqual(Admin(self.port).create("t", PARTITIONS), 0)

    def write_mib(self) -> None:
        for _ in range(ROUNDS_PER_MIB):
            batch = encode([Row(str(self.rounds), {}, value=b"v" * VALUE_BYTES)])
            self.assertEqual(len(Admin(self.port).produce("t", range(PARTITIONS), batch)), PARTITIONS, f"refused at {self.usage():.0%}")
            self.rounds += 1

    def usage(self) -> float:
        space = shutil.disk_usage(self.disk)
        return space.used / space.total

    def metric(self, name: str) -> float:
        return float(scrape(self.broker).sum(name))

    def write_and_await_cleaner(self) -> None:
        self.write_mib()
        rounds = self.metric("braid_cleaner_rounds_total")
        eventually(lambda: self.metric("braid_cleaner_rounds_total") > rounds, "a round of the cleaner")

    def test_no_write_is_refused_and_the_backlog_moves_once_there_is_space(self) -> None:
        while self.usage() < 0.85:
            self.write_mib()
        self.assertEqual(self.broker.stop(), 0)
        self.broker.program = PROGRAM
        self.broker.start()
        for _ in range(16):
            self.write_and_await_cleaner()
        half = self.rounds * PARTITIONS * VALUE_BYTES / 2
        self.assertGreater(self.metric("braid_cleaner_relocation_backlog_bytes"), half)

        # This is too little for a second copy of everything, so files must be freed along the way.
        subprocess.run(["mount", "-o", f"remount,size={DISK_MIB * 3 // 2}m", self.disk], check=True)
        for _ in range(16):
            self.write_and_await_cleaner()
        eventually(lambda: self.metric("braid_cleaner_relocation_backlog_bytes") < 16 * MIB, "the backlog to be worked off")
        self.assertGreater(self.metric("braid_cleaner_relocated_bytes_total"), half)
        self.assertEqual(self.metric("braid_cleaner_errors_total"), 0)

        with contextlib.closing(Session(self.port)) as session:
            for index in range(PARTITIONS):
                keys = [(offset, key) for fetched in session.fetch_all("t", index) for offset, key, _ in fetched.records]
                self.assertEqual(keys, [(number, str(number)) for number in range(self.rounds)])
        self.assertEqual(self.broker.stop(), 0)
        verified = run("inspect", "verify", self.data)
        self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)


if __name__ == "__main__":
    unittest.main()
