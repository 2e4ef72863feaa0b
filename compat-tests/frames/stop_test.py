"""Shutdown on a signal, with connections in every state."""

import pathlib
import select
import signal
import socket
import struct
import subprocess
import tempfile
import unittest

from harness.broker import PATIENCE_SECONDS, PROGRAM, Broker, clean_environment, eventually
from harness.faults import Faults
from harness.wire import Client, api_versions

MIB = 1024 * 1024
TCP_LAST_ACK = "09"  # in /proc/net/tcp
HELD_BACK_SECONDS = 1  # a broker that has taken nothing for so long takes no more


def stalled_client(broker):
    """Has sent requests and read nothing, until the broker took no more; so replies wait in the broker."""
    client = Client(broker.port, receive_buffer_bytes=4096)
    client.socket.setblocking(False)
    requests = b"".join(api_versions(0, number) for number in range(1000))
    while select.select([], [client.socket], [], HELD_BACK_SECONDS)[1]:
        client.socket.send(requests)
    client.socket.setblocking(True)
    client.socket.settimeout(60)
    return client


def sockets_of(port):
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return [row for row in rows if row[1].endswith(f":{port:04X}")]


def nothing_under_way(port):
    """No byte waits in the kernel for the broker, nor for its clients to confirm it."""
    queues = [row[4] for row in sockets_of(port)]
    return len(queues) > 1 and set(queues) == {"00000000:00000000"}


class Stopping(unittest.TestCase):
    def test_either_signal_stops_cleanly_with_connections_open(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            with self.subTest(number=number), Broker() as broker, Client(broker.port) as client, Client(broker.port) as half:
                client.exchange(api_versions(0))
                half.send(struct.pack(">i", 1000) + b"half")
                broker.signal(number)
                self.assertEqual(broker.wait(), 0, broker.log())
                self.assertEqual(client.until_closed(), b"")
                self.assertIn("stopped", broker.log_lines[-1])
                self.assertEqual(broker.process.stdout.read(), b"")

    def test_a_stop_while_it_starts_is_no_failure(self):
        with Faults() as faults, tempfile.TemporaryDirectory(prefix="braid-") as directory:
            faults.begin("syncs-wait")
            command = [PROGRAM, "serve", "--override", f"log.dirs={directory}", "--override", "listeners=PLAINTEXT://127.0.0.1:0",
                       "--override", "http.listener="]
            starting = subprocess.Popen(command, stderr=subprocess.PIPE, text=True, env=clean_environment(faults.environment))
            self.addCleanup(starting.kill)
            eventually(lambda: any(pathlib.Path(directory).iterdir()), "its directory")
            starting.terminate()
            faults.end("syncs-wait")
            told = starting.communicate(timeout=PATIENCE_SECONDS)[1]
            self.assertEqual(starting.returncode, 0, told)
            self.assertIn("stopped during startup", told)

    def test_a_hangup_changes_nothing(self):
        with Broker() as broker, Client(broker.port) as client:
            broker.signal(signal.SIGHUP)
            broker.logged("SIGHUP")
            self.assertEqual(client.exchange(api_versions(0))[:2], (7, 0))
            self.assertEqual(broker.stop(), 0)

    def test_replies_that_nobody_takes_are_given_up_in_time(self):
        with Broker({"stop.drain.max.ms": "100", "socket.send.buffer.bytes": "4096"}) as broker, stalled_client(broker) as client:
            self.assertEqual(broker.stop(), 1, broker.log())
            broker.logged("stop.drain.max.ms")
            broker.logged(f"has not received all its responses listener=PLAINTEXT peer=127.0.0.1:{client.socket.getsockname()[1]} ")

    def test_without_time_to_drain_only_replies_under_way_make_a_stop_hasty(self):
        with Broker({"stop.drain.max.ms": "0"}) as broker:
            self.assertEqual(broker.stop(), 0, broker.log())
        with Broker({"stop.drain.max.ms": "0"}) as broker, Client(broker.port) as client, Client(broker.port) as half, Client(broker.port) as third:
            for number in range(5):
                client.exchange(api_versions(0, number))
                third.exchange(api_versions(0, number))
            half.send(struct.pack(">i", 1000) + b"half")
            eventually(lambda: nothing_under_way(broker.port), "both sides to have taken everything")
            self.assertEqual(broker.stop(), 0, broker.log())
        with Broker({"stop.drain.max.ms": "0", "socket.send.buffer.bytes": "4096"}) as broker, stalled_client(broker):
            self.assertEqual(broker.stop(), 1, broker.log())

    def test_a_client_that_has_left_without_its_responses_does_not_delay_a_stop(self):
        """After the client's FIN, the kernel reports a reset as the end of input, and the unsent bytes as still queued."""
        with Broker({"socket.send.buffer.bytes": str(MIB)}) as broker:
            with Client(broker.port, receive_buffer_bytes=1024) as client:
                client.socket.sendall(b"".join(api_versions(0, number) for number in range(50)))
                eventually(lambda: any(int(row[4][:8], 16) > 4096 for row in sockets_of(broker.port)), "responses in the broker's socket")
                client.socket.shutdown(socket.SHUT_WR)
                eventually(lambda: any(row[3] == TCP_LAST_ACK for row in sockets_of(broker.port)), "the broker to close its side")
            self.assertEqual(broker.stop(), 0, broker.log())

    def test_a_second_signal_stops_at_once(self):
        with Broker({"stop.drain.max.ms": "600000", "socket.send.buffer.bytes": "4096"}) as broker, stalled_client(broker):
            broker.signal()
            broker.logged("shutdown requested")
            broker.signal()
            self.assertEqual(broker.wait(), 1, broker.log())

    def test_replies_under_way_are_sent_before_the_end(self):
        with Broker({"socket.send.buffer.bytes": "4096"}) as broker, stalled_client(broker) as client:
            broker.signal()
            broker.logged("shutdown requested")
            taken = client.until_ended()
            self.assertGreater(len(taken), 0)
            (length,) = struct.unpack(">i", taken[:4])
            self.assertEqual(len(taken) % (4 + length), 0, "whole replies, which all have the same length")
            self.assertEqual(broker.wait(), 0, broker.log())


if __name__ == "__main__":
    unittest.main()
