"""`braid bench` against a broker, directly and through a proxy that alters or delays its responses."""

import contextlib
import json
import signal
import socket
import socketserver
import struct
import subprocess
import threading
import time
import unittest

from harness.broker import PATIENCE_SECONDS, PROGRAM, Broker, run
from harness.records_on_the_wire import create_topic, fetch, produce
from harness.server_process import reserve_port
from harness.wire import Client, frame, header

PRODUCE, FETCH, METADATA, API_VERSIONS = 0, 1, 3, 18
SMALL = ("--warm-up", "0", "--bytes", "1MiB", "--seconds", "30")


def bench(port, *arguments):
    return run("bench", "--bootstrap-server", f"127.0.0.1:{port}", *arguments)


def read_frame(stream):
    prefix = stream.read(4)
    return stream.read(int.from_bytes(prefix, "big")) if prefix else None


def has_bench_topic(broker):
    with socket.create_connection(("127.0.0.1", broker.port)) as connection, connection.makefile("rb") as stream:
        connection.sendall(frame(header(METADATA, 0) + struct.pack(">i", 0)))
        return b"braid-bench-" in read_frame(stream)


@contextlib.contextmanager
def server(handle):
    """Serves each connection with `handle(socket)`, and yields the port."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), lambda connection, *_: handle(connection)) as listener:
        threading.Thread(target=listener.serve_forever, args=(0.01,)).start()
        try:
            yield listener.server_address[1]
        finally:
            listener.shutdown()


@contextlib.contextmanager
def proxied_broker(alter):
    """Yields a broker and the port of its proxy, which passes each response through `alter(api_key, bytearray)`."""
    def relay(client):
        with (contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", broker.port)) as upstream,
              client.makefile("rb") as requests, upstream.makefile("rb") as responses):
            while request := read_frame(requests):
                upstream.sendall(frame(request))
                if not (response := bytearray(read_frame(responses) or b"")):
                    return
                alter(int.from_bytes(request[:2], "big"), response)
                client.sendall(frame(response))

    own = reserve_port()
    with server(relay) as port, Broker({"advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}", "listeners": f"PLAINTEXT://127.0.0.1:{own}"}) as broker:
        broker.port = own
        yield broker, port


class BenchTest(unittest.TestCase):
    def measure(self, port, *arguments):
        ended = bench(port, "--format", "json", *arguments)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return json.loads(ended.stdout)

    def assert_fails(self, ended, code, message):
        self.assertEqual((ended.returncode, ended.stdout), (code, ""), ended.stderr)
        self.assertIn(message, ended.stderr)


class Workloads(BenchTest):
    def setUp(self):
        self.broker = self.enterContext(Broker())
        self.port = self.broker.port

    def test_every_mode_moves_the_requested_volume_and_touches_no_other_topic(self):
        create_topic(self.port, "mine", partitions=1)
        client = self.enterContext(Client(self.port))
        produce(client, "mine", 0, records=3)
        for mode, sides in {"produce": {"produced"}, "consume": {"consumed"}, "tail": {"produced", "consumed"}}.items():
            for acks in ("0", "1", "all"):
                with self.subTest(mode=mode, acks=acks):
                    result = self.measure(self.port, *SMALL, "--mode", mode, "--acks", acks, "--partitions", "5", "--consumers", "2")
                    self.assertEqual(result.keys() & {"produced", "consumed"}, sides)
                    self.assertEqual({result[side]["records"] for side in sides}, {63 * 16})  # 63 batches fit into 1 MiB
        self.assertFalse(has_bench_topic(self.broker))
        self.assertEqual(fetch(client, "mine", 0)[0], 3)

    def test_the_records_are_read_again_after_each_pause(self):
        ended = bench(self.port, *SMALL, "--mode", "consume", "--reads", "3", "--pause", "--format", "json")
        result = json.loads(ended.stdout)
        self.assertEqual([read["records"] for read in (result["consumed"], *result["consumed_again"])], [63 * 16] * 3)
        self.assertEqual(ended.stderr.count("paused"), 4)
        self.assert_fails(bench(self.port, "--reads", "2"), 2, "need --mode consume")

    def test_each_codec_compresses(self):
        for codec in ("gzip", "snappy", "lz4", "zstd"):
            produced = self.measure(self.port, *SMALL, "--compression", codec, "--record-bytes", "2KiB")["produced"]
            self.assertAlmostEqual(produced["bytes"] / produced["records"] / 2048, 0.55, delta=0.1, msg=codec)

    def test_a_large_topic_is_created_in_steps(self):
        self.assertTrue(self.measure(self.port, *SMALL, "--partitions", "5001", "--record-bytes", "100", "--batch-bytes", "1")["verified"])

    def test_text_shows_percentiles(self):
        ended = bench(self.port, "--mode", "latency", "--seconds", "0.05", "--warm-up", "0.01", "--durable")
        self.assertRegex(ended.stdout, r"(?s)p99\.9.*End to end( +\d+\.\d+){5}\n.*Verified")

    def test_errors_of_the_broker_are_named_and_leave_no_topic(self):
        self.assert_fails(bench(self.port, *SMALL, "--topic-config", "max.message.bytes=100"), 1, "MESSAGE_TOO_LARGE")
        self.assert_fails(bench(self.port, *SMALL, "--replication-factor", "3"), 1, "INVALID_REPLICATION_FACTOR")
        self.assertFalse(has_bench_topic(self.broker))

    def test_a_low_rate_sends_small_requests_and_ends_on_time(self):
        produced = self.measure(self.port, "--rate", "10", "--seconds", "0.3", "--warm-up", "0")["produced"]
        self.assertEqual(produced["records"], produced["requests"])
        self.assertLessEqual(produced["records"], 4)

    def start_long_run(self):
        process = self.enterContext(subprocess.Popen([PROGRAM, "bench", "-b", f"127.0.0.1:{self.port}", "--rate", "100", "--warm-up", "600"],
                                                     stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        self.assertIn("created topic", process.stderr.readline())
        self.assertTrue(has_bench_topic(self.broker))
        return process

    def test_ctrl_c_deletes_the_topic(self):
        process = self.start_long_run()
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(PATIENCE_SECONDS), 130)
        self.assertFalse(has_bench_topic(self.broker))

    def test_a_topic_that_cannot_be_deleted_is_named(self):
        process = self.start_long_run()
        self.broker.signal(signal.SIGKILL)
        self.assertEqual(process.wait(PATIENCE_SECONDS), 1)
        self.assertRegex(process.stderr.read(), r"topic braid-bench-\S+ is left behind")


class OtherBrokers(BenchTest):
    def test_one_flipped_bit_fails_verification(self):
        def flip(key, response):
            if key == FETCH and len(response) > 1000:
                response[-100] ^= 1

        with proxied_broker(flip) as (broker, port):
            for mode in ("produce", "consume", "tail"):
                self.assert_fails(bench(port, *SMALL, "--partitions", "1", "--mode", mode), 1, "the bytes read differ from the bytes written")
            self.assertFalse(self.measure(port, *SMALL, "--partitions", "1", "--mode", "consume", "--no-verify")["verified"])
            self.assertFalse(has_bench_topic(broker))

    def test_a_stall_counts_against_every_record_that_was_due(self):
        stalls = [0.5]

        def stall_once(key, _):
            if key == PRODUCE and stalls:
                time.sleep(stalls.pop())

        with proxied_broker(stall_once) as (_, port):
            result = self.measure(port, "--mode", "latency", "--rate", "200", "--in-flight", "1", "--warm-up", "0", "--seconds", "30", "--bytes", "22KiB")
        self.assertEqual(result["end_to_end_ms"]["count"], 20)
        self.assertGreater(result["end_to_end_ms"]["p50"], 390)  # all were due within the first 100 ms

    def test_the_api_versions_of_an_old_broker_are_enough(self):
        oldest = {0: 3, 1: 4, 2: 1, 3: 4, 19: 2, 20: 1}

        def cap_versions(key, response):
            for at in range(10, len(response), 6) if key == API_VERSIONS else ():
                api, first, last = struct.unpack_from(">hhh", response, at)
                struct.pack_into(">hhh", response, at, api, first, oldest.get(api, last))

        with proxied_broker(cap_versions) as (broker, port):
            self.assertEqual(self.measure(port, *SMALL, "--mode", "tail")["consumed"]["records"], 63 * 16)
            self.assertFalse(has_bench_topic(broker))


class BadInput(BenchTest):
    def setUp(self):
        self.socket = self.enterContext(socket.socket())
        self.socket.bind(("127.0.0.1", 0))
        self.port = self.socket.getsockname()[1]

    def test_an_unreachable_broker(self):
        self.assert_fails(bench(self.port), 1, f"cannot connect to 127.0.0.1:{self.port}: Connection refused")

    def test_an_unreachable_advertised_address(self):
        own = reserve_port()
        with Broker({"listeners": f"PLAINTEXT://127.0.0.1:{own}", "advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.port}"}):
            self.assert_fails(bench(own), 1, "advertised.listeners")

    def test_a_silent_server(self):
        self.socket.listen()
        self.assert_fails(bench(self.port, "--timeout", "0.1"), 1, "timed out after 0.1 s")

    def test_a_server_of_another_protocol(self):
        with server(lambda connection: connection.recv(1000) and connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")) as port:
            self.assert_fails(bench(port), 1, "not in the Kafka protocol")

    def test_bad_options(self):
        self.assert_fails(run("bench"), 2, "--bootstrap-server is required")
        self.assert_fails(bench(0), 2, "is not HOST:PORT")
        for words in ("--partitions 0", "--seconds nan", "--record-bytes 0", "--batch-bytes 1GiB", "--bytes -1", "--acks 2", "--topic-config x",
                      "--compression brotli", "--connections 1.5", "--mode latency --acks 0"):
            with self.subTest(words):
                self.assert_fails(bench(self.port, *words.split()), 2, words.split()[0])
        for size in ("1.5GiB", "abc", "900TiB"):
            self.assert_fails(bench(self.port, "--site", "--backlog", size), 2, f"{size} is not a whole number with an optional unit")


if __name__ == "__main__":
    unittest.main()
