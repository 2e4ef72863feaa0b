"""A kafka-go process that handles its records slowly leaves a response unread for each partition. No other consumer waits for that."""

import ctypes
import pathlib
import random
import shutil
import subprocess
import sys
import time
import unittest

from client_program import ClientProgram, chosen
from harness import host_network
from harness.broker import SANITIZED, Broker
from harness.records_on_the_wire import create_topic, fetch_request, fetched, produce, record_batch
from harness.server_process import TIMEOUT_FACTOR
from harness.wire import Client

NAME = chosen()
MIB = 1 << 20
RECORDS_PER_SECOND = 100
BATCH = record_batch(900, random.Random(1).randbytes(990))
WATCHED_SECONDS = 15  # longer than a client may be slow while others wait for its memory
WAIT_SECONDS_MAX = TIMEOUT_FACTOR


class SmallBroker(Broker):
    """It has 256 MiB. A sanitizer needs more, so such a build only gets the buffers that this limit selects."""

    def command(self):
        if SANITIZED:
            return [*super().command(), f"--override=commitlog.tail.bytes={8 * MIB}", f"--override=fetch.memory.bytes={8 * MIB}"]
        return ["prlimit", f"--data={256 * MIB}", *super().command()]


class SlowReader(unittest.TestCase):
    def setUp(self):
        # With loopback's own MTU, the socket buffers take a whole batch.
        self.assertEqual(ctypes.CDLL(None).unshare(host_network.CLONE_NEWNET), 0)
        subprocess.run(["ip", "link", "set", "lo", "mtu", "1500", "up"], check=True)
        # Some congestion controls let a send buffer grow that far even so.
        pathlib.Path("/proc/sys/net/ipv4/tcp_wmem").write_text("4096 16384 262144")

    def check_isolation(self, broker_class, partitions):
        broker = self.enterContext(broker_class({"group.initial.rebalance.delay.ms": 0}, arguments=("--log-level", "debug")))
        client = self.enterContext(Client(broker.port))
        slow = self.enterContext(ClientProgram(NAME, broker.port))
        create_topic(broker.port, "slow", partitions)
        create_topic(broker.port, "other", 1)
        self.assertEqual(produce(client, "other", 0, batch=BATCH).error, 0)
        for partition in range(partitions):
            self.assertEqual(produce(client, "slow", partition).error, 0)
        slow.subscribe("member", "group", ["slow"], rate=RECORDS_PER_SECOND)
        slow.consume("member", partitions)  # every partition now has a connection that waits for more

        def other_consumers_wait():
            began = time.monotonic()
            response = client.round_trip(fetch_request("other", 0, wait_ms=50_000, bytes_min=1))
            waited = time.monotonic() - began
            self.assertLess(waited, WAIT_SECONDS_MAX, "seconds that the consumer of another topic has waited")
            self.assertEqual(len(fetched(response, "other")[1]), len(BATCH))
            return waited

        waits, records = [], []
        for partition in range(partitions):
            self.assertEqual(produce(client, "slow", partition, batch=BATCH).error, 0)
        watched_until = time.monotonic() + WATCHED_SECONDS
        while time.monotonic() < watched_until:
            waits.append(other_consumers_wait())
            records += slow.consume("member", RECORDS_PER_SECOND // 2)
        print(f"{partitions} partitions: the longest of {len(waits)} waits took {max(waits):.3f} s")

        for partition in range(partitions):
            offsets = [offset for index, offset, _ in records if index == partition]
            self.assertEqual(offsets, list(range(1, len(offsets) + 1)))
        self.assertEqual([line for line in broker.log_lines if "too slowly" in line], [])
        self.assertTrue("moved a slow client's responses" in broker.log(), "the responses did not exceed the memory")

    def test_120_partitions_with_the_default_memory(self):
        self.check_isolation(Broker, 120)

    def test_24_partitions_with_256_mib(self):
        self.check_isolation(SmallBroker, 24)


if __name__ == "__main__":
    if not shutil.which("ip") or subprocess.run(["unshare", "--net", "true"], check=False).returncode != 0:
        print("not run: a network namespace needs root and iproute2")
        sys.exit(77)
    unittest.main()
