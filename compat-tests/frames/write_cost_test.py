"""What a Produce request costs, counted in system calls and page faults, and that the shortcuts behind those counts lose nothing."""

import collections
import os
import pathlib
import socket
import struct
import unittest

from harness.broker import SANITIZED, Broker, eventually
from harness.records_on_the_wire import create_topic, fetch, fetch_request, produce, produce_error, produce_request, record_batch
from harness.system_calls import traced
from harness.wire import Client, api_versions

MIB = 1 << 20
SOCKET_CALLS = "recvfrom,recvmsg,sendto,sendmsg"


def page_faults(broker):
    return int(pathlib.Path(f"/proc/{broker.process.pid}/stat").read_text().rpartition(")")[2].split()[7])


def socket_count(broker):
    count = 0
    for descriptor in pathlib.Path(f"/proc/{broker.process.pid}/fd").iterdir():
        try:
            count += os.readlink(descriptor).startswith("socket:")
        except FileNotFoundError:
            continue
    return count


def read_all(port, partition):
    """The batches of a partition without their base offsets, lengths and leader epochs, which the broker sets."""
    batches = []
    with Client(port) as client:
        while data := fetch(client, "t", partition, len(batches))[1]:
            while data:
                end = 12 + int.from_bytes(data[8:12], "big")
                batches.append(data[16:end])
                data = data[end:]
    return batches


class WriteCost(unittest.TestCase):
    def test_an_unpipelined_request_costs_one_read_and_one_write(self):
        count = 100
        with Broker({"loop.threads": 1, "flush.mode": "async"}) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", partitions=1)
            produce(client, "t", 0)
            for request in (api_versions(), produce_request("t", 0, record_batch()), fetch_request("t", 0, bytes_max=1)):
                with traced(broker.process.pid, f"{SOCKET_CALLS},epoll_ctl") as calls:
                    for _ in range(count):
                        client.round_trip(request)
                self.assertAlmostEqual(len(calls), 2 * count, delta=count / 5, msg=collections.Counter(call.name for call in calls))

    def test_with_four_loops_the_lane_serves_no_connection(self):
        with Broker({"loop.threads": 4}) as broker:
            create_topic(broker.port, "t", partitions=1)
            with traced(broker.process.pid, f"{SOCKET_CALLS},accept,accept4") as calls:
                for _ in range(8):
                    with Client(broker.port) as client:
                        self.assertEqual(produce(client, "t", 0).error, 0)
            self.assertEqual({call.name.rstrip("4") for call in calls}, {"accept"})

    @unittest.skipIf(SANITIZED, "a sanitizer does not reuse memory")
    def test_bulk_requests_from_another_loop_need_no_new_memory(self):
        request = produce_request("t", 0, record_batch(value=bytes(MIB // 2)))
        with Broker({"loop.threads": 4, "flush.mode": "async", "commitlog.tail.bytes": 4 * MIB, "storage.layout": "commitlog"}) as broker:
            create_topic(broker.port, "t", partitions=1)
            with Client(broker.port) as client:
                for count in (40, 100):
                    before = page_faults(broker)
                    for _ in range(count):
                        self.assertEqual(produce_error(client.round_trip(request))[0], 0)
            self.assertLess(page_faults(broker) - before, count * len(request) / 4096 / 2)

    def test_pipelined_batches_of_all_sizes_arrive_in_order_and_survive_a_kill(self):
        sizes = (300_000, 10, 3_000, 40_000, 70_000, 2_000, 300_000, 16_000)
        batches = [record_batch(value=os.urandom(size)) for size in sizes] * 3
        expected = [batch[16:] for batch in batches]
        for layout in ("commitlog", "partition"):
            settings = {"loop.threads": 4, "storage.layout": layout, "commitlog.file.bytes": 4 * MIB, "commitlog.tail.bytes": MIB,
                        "queued.max.request.bytes": MIB}
            with self.subTest(layout), Broker(settings) as broker:
                create_topic(broker.port, "t", partitions=3)
                clients = [self.enterContext(Client(broker.port)) for _ in range(3)]
                for batch in batches:
                    for partition, client in enumerate(clients):
                        client.send(produce_request("t", partition, batch))
                for client in clients:
                    self.assertEqual([produce_error(client.receive_frame()) for _ in batches], [(0, offset) for offset in range(len(batches))])
                self.assertTrue(all(read_all(broker.port, partition) == expected for partition in range(3)))
                broker.process.kill()
                broker.wait()
                with Broker({**settings, "log.dirs": broker.directory}) as restarted:
                    self.assertTrue(all(read_all(restarted.port, partition) == expected for partition in range(3)))

    def test_an_end_of_stream_that_arrives_with_a_request_is_noticed(self):
        with Broker() as broker, Client(broker.port) as client:
            client.exchange(api_versions())
            broker.pause()
            client.send(api_versions())
            client.socket.shutdown(socket.SHUT_WR)
            broker.resume()
            self.assertEqual(client.answer()[:2], (7, 0))
            self.assertEqual(client.until_closed(), b"")

    def test_a_reset_that_arrives_with_a_request_without_a_response_is_noticed(self):
        with Broker() as broker:
            idle = socket_count(broker)
            create_topic(broker.port, "t", partitions=1)
            with Client(broker.port) as client:
                client.exchange(api_versions())
                broker.pause()
                client.send(produce_request("t", 0, record_batch(), acks=0))
                client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            broker.resume()
            eventually(lambda: socket_count(broker) <= idle, "the broker has closed the connection")


if __name__ == "__main__":
    unittest.main()
