"""A single broker on the directories `first` and `second`, of which `first` holds the metadata."""

import contextlib
import pathlib
import struct
import tempfile
import unittest
from collections.abc import Mapping

from harness import log_dirs
from harness.broker import Broker, eventually, run
from harness.cluster_admin import Admin
from harness.http_pages import ON
from harness.records_on_the_wire import record_batch
from harness.transaction_calls import Session

STORAGE_ERROR = 56
SETTINGS = ON | {"commitlog.file.bytes": 1 << 20, "commitlog.tail.bytes": 4 << 20, "offsets.topic.num.partitions": 1,
                 "transaction.state.log.num.partitions": 1, "disk.stall.timeout.ms": 60_000}


def format_version(directory: pathlib.Path) -> int:
    return int(struct.unpack_from(">I", (directory / "shard-0/identity").read_bytes(), 8)[0])


class TwoDirectories(unittest.TestCase):
    layout = "commitlog"

    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))).resolve()
        self.first, self.second = self.root / "first", self.root / "second"
        self.environment: dict[str, str] = {}

    def settings(self, directories: tuple[pathlib.Path, ...]) -> dict[str, object]:
        return {**SETTINGS, "storage.layout": self.layout, "log.dirs": log_dirs.joined(directories or (self.first, self.second))}

    def start(self, *directories: pathlib.Path, settings: Mapping[str, object] | None = None) -> None:
        self.broker = self.enterContext(Broker({**self.settings(directories), **(settings or {})}, environment=self.environment))
        self.port = self.broker.port
        self.admin = Admin(self.port)
        self.session = self.enterContext(contextlib.closing(Session(self.port)))

    def stop(self) -> None:
        self.assertEqual(self.broker.stop(), 0, self.broker.log())

    def refusal(self, *directories: pathlib.Path) -> str:
        settings = self.settings(directories) | {"listeners": "PLAINTEXT://127.0.0.1:0"}
        refused = run("serve", *(f"--override={key}={value}" for key, value in settings.items()))
        self.assertEqual(refused.returncode, 1, refused.stderr)
        return str(refused.stderr)

    def write(self, value: str, *indexes: int) -> set[int]:
        """Writes to the topic t in one request, and returns the partitions that acknowledged."""
        return self.admin.produce("t", indexes or (0, 1), record_batch(value=value.encode()))

    def start_with_records(self, settings: Mapping[str, object] | None = None) -> None:
        """t-0 is in `first` and t-1 in `second`, each with the record "old"."""
        self.start(settings=settings)
        self.session.create("t", 2)
        self.assertEqual(log_dirs.replicas(self.port), {("t", 0): self.first, ("t", 1): self.second})
        self.assertEqual(self.write("old"), {0, 1})

    def expect_only_second_offline(self) -> None:
        eventually(lambda: self.admin.partitions("t")[1]["leader_id"] == -1, "t-1 to be offline")
        self.assertEqual([(each["error_code"], each["offline_replicas"]) for each in self.admin.partitions("t")], [(0, []), (5, [1])])
        self.assertEqual(self.admin.fetch("t", 1)["error_code"], STORAGE_ERROR)
        self.assertEqual(self.write("during"), {0})

    def expect_second_back(self) -> None:
        self.assertEqual(self.session.values("t", 1)[:1], ["old"])
        self.assertEqual(self.write("new"), {0, 1})
        self.assertEqual(self.session.values("t", 1)[-1], "new")
