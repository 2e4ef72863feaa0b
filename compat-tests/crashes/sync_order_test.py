"""Traces a broker's system calls and checks that no produce response is sent before its record is durable.

A record is durable when an fsync of its file, started after the record was written, has succeeded. This proves the order of the
calls, with direct I/O as in production. It does not prove that the kernel and the device honour them.
"""

import collections
import itertools
import os
import re
import shutil
import signal
import string
import subprocess
import tempfile
import unittest

from harness.broker import Broker
from harness.faults import Faults
from harness.records_on_the_wire import create_topic, produce_error, produce_request, record_batch
from harness.wire import Client

REQUESTS = 10_000 if "BRAID_FULL" in os.environ else 300
IN_FLIGHT = 5
# Each request has a four-byte marker that is both its correlation id and part of its record.
MARKERS = ["@" + "".join(letters) for letters in itertools.product(string.ascii_uppercase, repeat=3)][:REQUESTS]
CALL = re.compile(r"(\w+)\(\d+<([^>]*)>")


def acknowledgements(trace):
    """Maps the marker of each response in the output of `strace -f -y` to whether its record was durable by then."""
    written, durable, running, result = collections.defaultdict(set), set(), {}, {}
    for line in trace:
        thread, text = line.split(maxsplit=1)
        if started := CALL.match(text):
            call, path = started.groups()
            if path.startswith("socket:"):
                result.update({marker: marker in durable for marker in re.findall("@[A-Z]{3}", text)})
            elif call.endswith("sync"):
                running[thread] = (durable, set(written[path]))
            else:
                running[thread] = (written[path], set(re.findall("record(@[A-Z]{3})", text)))
        if not text.rstrip().endswith("<unfinished ...>") and thread in running:
            target, markers = running.pop(thread)
            if re.search(r"= \d+$", text):
                target.update(markers)
    return result


class SyncOrder(unittest.TestCase):
    def early_acknowledgements(self, overrides=None, topic_configs=(), environment=None):
        if not shutil.which("strace"):
            self.skipTest("strace is not installed")
        settings = {"commitlog.file.bytes": str(1 << 20), **(overrides or {})}
        with Broker(settings, environment=environment) as broker, Client(broker.port) as client, tempfile.NamedTemporaryFile("r") as trace:
            create_topic(broker.port, "t", partitions=3, configs=topic_configs)
            command = ["strace", "-f", "-y", "-s", "32768", "-e", "trace=pwritev,fsync,fdatasync,sendto,sendmsg,writev", "-o", trace.name]
            with subprocess.Popen([*command, "-p", str(broker.process.pid)], stderr=subprocess.PIPE, text=True) as strace:
                try:
                    if "attached" not in (status := strace.stderr.readline()):
                        self.skipTest(status)
                    self.produce(client)
                finally:
                    strace.send_signal(signal.SIGINT)
            seen = acknowledgements(trace)
        self.assertEqual(sorted(seen), MARKERS, "the trace holds every response")
        return [marker for marker in MARKERS if not seen[marker]]

    def produce(self, client):
        for number in range(REQUESTS + IN_FLIGHT):
            if number >= IN_FLIGHT:
                self.assertEqual(produce_error(client.receive_frame())[0], 0)
            if number < REQUESTS:
                marker = MARKERS[number].encode()
                batch = record_batch(value=(b"record" + marker) * 2)  # twice, because a buffer boundary may split one
                client.send(produce_request("t", number % 3, batch, correlation_id=int.from_bytes(marker, "big")))

    def test_sync_mode_acknowledges_only_durable_records(self):
        self.assertEqual(self.early_acknowledgements(), [])

    def test_a_sync_topic_of_an_async_broker_acknowledges_only_durable_records(self):
        self.assertEqual(self.early_acknowledgements({"flush.mode": "async", "flush.interval.ms": "1"}, [("flush.mode", "sync")]), [])

    def test_control_a_skipped_fdatasync_is_detected_for_every_record(self):
        with Faults() as faults:
            faults.begin("syncs-skipped")
            self.assertEqual(self.early_acknowledgements(environment=faults.environment), MARKERS)

    def test_control_an_fsync_that_comes_after_the_response_is_detected(self):
        self.assertTrue(self.early_acknowledgements({"flush.mode": "async"}))


if __name__ == "__main__":
    unittest.main()
