"""A disk whose reads hang blocks only the requests for its own partitions, and those only until its directory is offline."""

import select
import unittest

import two_directories
from harness import log_dirs
from harness.broker import eventually
from harness.faults import Faults
from harness.http_pages import get, scrape
from harness.records_on_the_wire import fetch_request, fetched, record_batch
from harness.wire import Client


class OnCommitLog(two_directories.TwoDirectories):
    def start_cold(self, directory, stall_timeout_ms):
        """After the restart, only the log's last block is in memory, and that holds filler."""
        self.faults = self.enterContext(Faults())
        self.faults.begin("only-below", directory)
        self.environment = self.faults.environment
        self.start_with_records()
        self.session.create("filler", 2)
        self.assertEqual(self.admin.produce("filler", (0, 1), record_batch(value=b"f" * 10_000)), {0, 1})
        self.stop()
        self.start(settings={"disk.stall.timeout.ms": stall_timeout_ms})
        self.faults.begin("reads-wait")

    def send_fetches(self, index):
        clients = [self.enterContext(Client(self.port)) for _ in range(8)]
        for client in clients:
            client.send(fetch_request("t", index))
        return clients

    def test_the_other_disk_and_the_metrics_stay_available(self):
        self.start_cold(self.second, 60_000)
        clients = self.send_fetches(1)
        self.assertEqual(self.session.values("t", 0), ["old"])
        self.assertEqual(scrape(self.broker).value("kafka_log_logmanager_offlinelogdirectorycount"), 0)
        self.assertEqual(self.admin.produce("t", (0,), record_batch(value=b"new")), {0})
        self.assertEqual(select.select([client.socket for client in clients], [], [], 0)[0], [])
        self.faults.end("reads-wait")
        for client in clients:
            self.assertIn(b"old", fetched(client.receive_frame(), "t")[1])

    def test_the_directory_goes_offline_and_its_fetches_fail(self):
        self.start_cold(self.second, 500)
        for client in self.send_fetches(1):
            with self.assertRaisesRegex(AssertionError, "error 6$"):  # what KAFKA_STORAGE_ERROR becomes in this old version of Fetch
                fetched(client.receive_frame(), "t")
        log_dirs.await_state(self.port, self.second, online=False)
        self.broker.logged("a data directory is offline: the disk is hung")
        self.faults.end("reads-wait")
        self.assertEqual(self.session.values("t", 1), ["old"])

    def test_the_broker_exits_while_reads_of_an_offline_directory_still_hang(self):
        self.start_cold(self.second, 500)
        self.send_fetches(1)
        self.broker.logged("a data directory is offline: the disk is hung")
        self.stop()

    def test_the_broker_is_not_ready_while_reads_of_the_metadata_directory_hang(self):
        self.start_cold(self.first, 500)
        self.send_fetches(0)
        eventually(lambda: "the disk is hung" in get(self.broker, "/readyz")[1], "the broker to be unready")
        self.assertEqual([each["total_bytes"] > 0 for each in map(log_dirs.describe(self.port).get, (self.first, self.second))], [False, True])
        self.assertEqual(scrape(self.broker).value("kafka_log_logmanager_offlinelogdirectorycount"), 1)
        self.faults.end("reads-wait")
        eventually(lambda: get(self.broker, "/readyz")[0] == 200, "the broker to be ready")


class OnPartitionLayout(OnCommitLog):
    layout = "partition"


if __name__ == "__main__":
    unittest.main()
