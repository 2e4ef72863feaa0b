"""`braid inspect find` and `braid inspect index`."""

import json
import pathlib
import struct
import tempfile
import unittest

from harness.broker import run
from harness.tagged_batches import START_MS, Row
from views_test import WithSource


def index_entries(path, *arguments):
    result = run("inspect", "index", str(path), "--format", "json", *arguments)
    return result.returncode, [json.loads(line) for line in result.stdout.splitlines()]


class Find(WithSource):
    def test_it_scans_and_says_so_until_the_index_is_enabled(self):
        self.create_source(2, {})
        self.fill(10)
        self.fill(10, partition=1)
        self.check_find()
        self.assertIn("scanning", self.notes)
        self.configure("index.enable", "true")
        self.restart()
        self.assertEqual(len(index_entries(self.data)[1]), 1000)
        self.fill(10)  # not in the index yet
        self.check_find()
        self.assertEqual(self.notes, "")
        self.assertEqual(self.find("Aa", "--limit", "2", "--from", "0:606"), [(0, 805), (1, 5)])
        self.assertIn("--from 1:205", self.notes)

    def test_times_are_exact_and_inclusive_and_the_file_is_sparse(self):
        self.create_source()
        for elapsed_ms in (5000, 100, 7250, 7251, 90_000):
            self.append([Row("k1", {"tag": "é"}, elapsed_ms, b"\xff\n")])
        self.stop()
        for since, until, offsets in [("2023-11-14", str(START_MS + 100), [1]), ("2023-11-14T22:13:25Z", "2023-11-14T23:13:27.25+01:00", [0, 2]),
                                      ("2023-11-14 22:13:27.251", "2023-11-14T17:14-0500", [3])]:
            self.assertEqual([at for _, at in self.find("k1", "--since", since, "--until", until)], offsets)
        self.assertEqual(self.records, [{"topic": "orders", "partition": 0, "offset": 3, "timestamp": START_MS + 7251, "key": "k1",
                                         "value_hex": "ff0a", "headers": [{"key": "tag", "value": "é"}]}])
        file, = self.shard.glob("index/*")
        self.assertEqual(file.stat().st_size, 420_000_040)
        self.assertLess(file.stat().st_blocks * 512, 10 << 20)
        entries = index_entries(file, "--limit", "3")[1]
        self.assertEqual([(entry["hash"], entry["offset"], entry["previous"]) for entry in entries], [(390723708, at, at) for at in range(3)])

    def test_bad_input_is_named(self):
        times = ("yesterday", "2023-02-30", "2023-11-14T25:00", "2023-11-14T10:00:00.", "2023-11-14x", "9" * 30)
        for arguments, code, cause in [*((["--since", time], 2, f"malformed time '{time}'") for time in times), (["--from", "3"], 2, "PARTITION:OFFSET"),
                                       (["--since", "5", "--until", "4"], 2, "later than"), ([], 1, "'orders' does not exist")]:
            result = run("inspect", "find", self.data, "--topic", "orders", "--key", "k", *arguments)
            self.assertEqual(result.returncode, code, arguments)
            self.assertIn(cause, result.stdout + result.stderr)


class RocketMqIndex(unittest.TestCase):
    # The first entries that RocketMQ 5.5.0 wrote in a test run: hash, position, seconds, previous.
    ENTRIES = [(1202671107, 0, 0, 0), (307767254, 0, 0, 0), (1619509212, 0, 0, 0), (317014467, 251, 0, 0), (307767254, 251, 0, 2)]

    def test_its_entries_are_listed_and_truncation_is_reported(self):
        with tempfile.TemporaryDirectory() as directory, pathlib.Path(directory, "20261129201657723").open("wb", buffering=0) as file:
            file.write(struct.pack(">qqqqii", 1795983417632, 1795983417632, 0, 251, 4, 6))
            file.seek(20_000_060)
            file.write(b"".join(struct.pack(">iqii", *entry) for entry in self.ENTRIES))
            file.truncate(420_000_040)
            code, entries = index_entries(directory)
            self.assertEqual((code, [(entry["hash"], entry["position"], entry["seconds"], entry["previous"]) for entry in entries]), (0, self.ENTRIES))
            for size, cause in ((20_000_090, "truncated at entry 2"), (100, "not an IndexFile")):
                file.truncate(size)
                code, entries = index_entries(file.name)
                self.assertEqual(code, 1)
                self.assertIn(cause, entries[-1]["finding"])


if __name__ == "__main__":
    unittest.main()
