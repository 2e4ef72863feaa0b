"""What a long CommitLog and a relocation backlog cost a broker with thousands of partitions. Prints the figures of the sizing page."""

import pathlib
import re
import struct
import time
import unittest

from harness.broker import SANITIZED, Broker, eventually, run
from harness.http_pages import scrape
from harness.records_on_the_wire import PRODUCE, PRODUCE_VERSION, create_topic, fetch, record_batch
from harness.wire import Client, frame, header

MIB = 1 << 20
REQUEST_PARTITIONS = 500
SETTINGS = {"storage.layout": "commitlog", "commitlog.relocate": "space", "consumequeue.format": "rocketmq", "flush.mode": "async",
            "http.listener": "127.0.0.1:0", "log.initial.task.delay.ms": None, "log.retention.check.interval.ms": None}


def produce_to_all(port, partitions, batch, times):
    """Sends the batch to every partition of the topic t, in requests that fit into a small log file."""
    requests = []
    for first in range(0, partitions, REQUEST_PARTITIONS):
        body = struct.pack(">hhiih1si", -1, 1, 60_000, 1, 1, b"t", REQUEST_PARTITIONS)
        body += b"".join(struct.pack(">ii", first + index, len(batch)) + batch for index in range(REQUEST_PARTITIONS))
        requests.append(frame(header(PRODUCE, PRODUCE_VERSION) + body))
    with Client(port) as client:
        for request in requests * times:
            client.send(request)
            answers = client.receive_frame()[4 + 4 + 3 + 4:-4]
            size = len(answers) // REQUEST_PARTITIONS
            errors = set(zip(answers[4::size], answers[5::size], strict=True))
            assert errors == {(0, 0)}, errors


def restart(broker):
    assert broker.stop() == 0
    broker.process.stdout.close()
    broker.start()
    broker.port = int(re.search(r"clients connect to \S+?:(\d+)\b", broker.log()).group(1))


def read_bytes(broker):
    return int(re.search(r"rchar: (\d+)", pathlib.Path(f"/proc/{broker.process.pid}/io").read_text()).group(1))


def idle_share_of_a_core(broker, seconds):
    before = broker.cpu_seconds()
    time.sleep(seconds)
    return (broker.cpu_seconds() - before) / seconds


def queue_bytes(broker):
    total = 0
    for path in pathlib.Path(broker.directory, "shard-0/consumequeue").rglob("*0*"):
        try:
            total += path.stat().st_blocks * 512 if path.is_file() else 0
        except FileNotFoundError:
            continue
    return total


class Growth(unittest.TestCase):
    def test_4000_partitions_in_each_of_2100_log_files(self):
        """Files of 1 MiB with an entry of 256 bytes from each partition stand for 2 TB of large batches."""
        with Broker({**SETTINGS, "commitlog.file.bytes": MIB}) as broker:
            create_topic(broker.port, "t", 4000)
            produce_to_all(broker.port, 4000, record_batch(value=bytes(98), timestamp=int(time.time() * 1000)), 2150)
            self.assertGreaterEqual(len(list(pathlib.Path(broker.directory, "shard-0/commitlog").iterdir())), 2100)
            eventually(lambda: len(list(pathlib.Path(broker.directory).glob("shard-0/checkpoint/digest-*"))) >= 32, "the digests")
            running_peak = broker.peak_resident_bytes()
            restart(broker)
            start_seconds = broker.cpu_seconds()
            time.sleep(35)  # the first retention check
            share = idle_share_of_a_core(broker, 60)
            print(f"memory: {running_peak / 1e6:.0f} MB while writing, {broker.peak_resident_bytes() / 1e6:.0f} MB after a restart; "
                  f"start: {start_seconds:.1f} CPU seconds, {read_bytes(broker) / MIB:.0f} MiB read; idle: {share:.2%} of a core")
            if not SANITIZED:  # a sanitizer's own memory exceeds the limit
                self.assertLess(max(running_peak, broker.peak_resident_bytes()), 400e6)
            self.assertLess(read_bytes(broker), 100 * MIB)

    def test_a_backlog_behind_37_million_relocated_records(self):
        now = int(time.time() * 1000)
        with Broker({**SETTINGS, "commitlog.relocate.after.ms": 0, "log.cleaner.backoff.ms": 1000}) as broker:
            create_topic(broker.port, "t", 1000)
            relocated = record_batch(records=1000, value=b"", timestamp=now, compressed=True)
            produce_to_all(broker.port, 1000, relocated, 37)
            eventually(lambda: scrape(broker, "/metrics").sum("braid_cleaner_relocated_bytes_total") >= 37_000 * len(relocated), "relocation")
            eventually(lambda: queue_bytes(broker) < 2 * MIB, "the deletion of the queues' files")
            broker.settings["commitlog.relocate.after.ms"] = -1
            restart(broker)
            # The second backlog has more batches than may wait in memory.
            for value_bytes, batches, bytes_max in ((1000, 250, 2 * MIB), (10, 1000, 40 * MIB)):
                produce_to_all(broker.port, 1000, record_batch(value=bytes(value_bytes), timestamp=now), batches)
                restart(broker)
                print(f"after {batches},000 more batches, the ConsumeQueues take {queue_bytes(broker) / MIB:.1f} MiB")
                self.assertLess(queue_bytes(broker), bytes_max)
                with Client(broker.port) as client:
                    self.assertEqual(fetch(client, "t", 999, 37_000)[1][:8], struct.pack(">q", 37_000))
            self.assertEqual(broker.stop(), 0)
            for arguments in ([broker.directory, "t", "999"], [broker.directory / "shard-0/consumequeue/t/999"]):
                listed = run("inspect", "consumequeue", *arguments, "--format", "json")
                self.assertEqual(listed.returncode, 0, listed.stdout[-500:] + listed.stderr)
                self.assertIn('{"index":37100,', listed.stdout)


if __name__ == "__main__":
    unittest.main()
