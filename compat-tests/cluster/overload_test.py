"""Clients take all the time or all the descriptors of one broker, and the cluster stays as it is."""

import contextlib
import ctypes
import multiprocessing
import os
import resource
import selectors
import socket
import struct
import time
import unittest

from harness import schema_client
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.cluster_calls import append, await_isr, create
from harness.config_calls import TOPIC
from harness.server_process import HOST, TIMEOUT_SECONDS, wait_until

PARTITIONS, CONNECTIONS, IN_FLIGHT, FLOOD_SECONDS = 3000, 1500, 5, 7
OWN_LISTENER = {"listeners": f"PLAINTEXT://{HOST}:{{port}},INTERNAL://{HOST}:{{internal_port}}",
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT", "inter.broker.listener.name": "INTERNAL"}


def setUpModule():
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def encoded(api, version, **fields):
    return schema_client.request(api, version, fields)


def connect_without_waiting(port):
    connection = socket.socket()
    connection.setblocking(False)
    connection.connect_ex((HOST, port))
    return connection


def flood(port, requests, responses):
    """Keeps IN_FLIGHT requests on each connection until FLOOD_SECONDS after the first response. Then it resets the connections."""
    end = time.monotonic() + TIMEOUT_SECONDS
    with contextlib.ExitStack() as connections, selectors.DefaultSelector() as selector:
        for number in range(CONNECTIONS):
            request = requests[number % len(requests)]
            connection = connections.enter_context(connect_without_waiting(port))
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            selector.register(connection, selectors.EVENT_WRITE, (request, bytearray(request * IN_FLIGHT), bytearray()))
        while time.monotonic() < end:
            for key, events in selector.select(timeout=0.1):
                request, unsent, received = key.data
                if events & selectors.EVENT_WRITE:
                    del unsent[:key.fileobj.send(unsent)]
                if events & selectors.EVENT_READ:
                    part = key.fileobj.recv(1 << 20)
                    assert part, "the broker has closed a connection"
                    received += part
                while len(received) >= (size := 4 + int.from_bytes(received[:4])):
                    del received[:size]
                    unsent += request
                    responses.value += 1
                    end = min(end, time.monotonic() + FLOOD_SECONDS)
                selector.modify(key.fileobj, selectors.EVENT_READ | (selectors.EVENT_WRITE if unsent else 0), key.data)


class Floods(unittest.TestCase):
    def assert_survives(self, loops, requests):
        with Cluster(settings={"loop.threads": loops, "replica.lag.time.max.ms": 5000}) as cluster:
            flooded, other = cluster.brokers[1], cluster.brokers[2]
            self.assertEqual(Admin(other.port).create("wide", PARTITIONS, 1), 0)
            self.assertEqual(create(other, "followed", [2, 1, 3]), 0)
            await_isr(other, "followed", [1, 2, 3])
            wait_until(lambda: len(Admin(flooded.port).stored("wide")) == PARTITIONS // 3, "the partitions to be created")
            before = Admin(other.port).metadata(["wide", "followed"])

            responses = multiprocessing.Value("q", 0, lock=False)
            clients = multiprocessing.get_context("fork").Process(target=flood, args=(flooded.port, requests, responses))
            clients.start()
            self.addCleanup(clients.kill)
            while clients.is_alive():
                self.assertEqual(flooded.http_get("/healthz"), "ok\n")
                self.assertEqual(Admin(other.port).produce("followed"), {0})
                self.assertEqual(len(Admin(other.port).partitions("followed")[0]["isr_nodes"]), 3)
                clients.join(0.3)

            self.assertEqual(clients.exitcode, 0)
            self.assertGreater(responses.value, 0)
            self.assertEqual(len(cluster.lease_holders()), 3)
            self.assertTrue(Admin(other.port).metadata(["wide", "followed"])["topics"] == before["topics"], "leaders, epochs or ISRs have changed")
            for broker in cluster.brokers.values():
                self.assertNotRegex(broker.log(), "lost its lease|are unreachable")

    def test_metadata_requests_cause_no_election(self):
        self.assert_survives(1, [encoded("metadata", 9, topics=None)])

    def test_other_expensive_requests_cause_no_election(self):
        def wide(name, **fields):
            return [{"partition" if name == "topic" else "partition_index": index, **fields} for index in range(PARTITIONS)]

        self.assert_survives(3, [
            encoded("describe_configs", 4, resources=[{"resource_type": TOPIC, "resource_name": "wide", "configuration_keys": None}] * 50),
            encoded("describe_topic_partitions", 0, response_partition_limit=PARTITIONS, cursor=None),
            encoded("describe_log_dirs", 2, topics=None),
            encoded("list_offsets", 5, replica_id=-1, topics=[{"name": "wide", "partitions": wide("name", timestamp=1)}]),
            encoded("fetch", 11, max_wait_ms=100, min_bytes=1, topics=[{"topic": "wide", "partitions": wide("topic", partition_max_bytes=1000)}]),
            encoded("list_groups", 4),
        ])


class StalledLane(unittest.TestCase):
    def test_the_lease_outlasts_a_long_request_but_not_a_hang(self):
        seize, interrupt = 0x4206, 0x4207  # ptrace stops one thread, and the main thread runs the lane
        with Cluster(brokers=1) as cluster:
            lane = cluster.brokers[1].process.pid
            ptrace = ctypes.CDLL(None).ptrace
            if ptrace(seize, lane, None, None) != 0:
                self.skipTest("this machine does not allow ptrace")
            self.assertEqual(ptrace(interrupt, lane, None, None), 0)
            os.waitpid(lane, 0)
            stalled_at = time.monotonic()
            wait_until(lambda: not cluster.lease_holders(), "the lease to expire")
            self.assertGreater(time.monotonic() - stalled_at, 7, "a session lasts 3 s")


class Leaks(unittest.TestCase):
    def assert_a_peer_joins(self, settings):
        with Cluster(brokers=0, settings=settings) as cluster, contextlib.ExitStack() as leaked:
            limited = (cluster.add_broker(start=False), cluster.add_broker(start=False), cluster.add_broker(start=False))
            for broker in limited:
                broker.limit_descriptors(1024)
            cluster.start_brokers()
            topics = {"led-by-1": [1, 3, 2], "led-by-3": [3, 1, 2]}
            for topic, replicas in topics.items():
                self.assertEqual(create(limited[0], topic, replicas), 0)
                append(cluster, topic)
            restarted = limited[1]  # it opens the stream to one peer, and accepts that of the other
            restarted.kill()
            for topic in topics:
                await_isr(limited[0], topic, [1, 3])
                append(cluster, topic)
            for broker in (limited[0], limited[2]):
                for port in [broker.port] * 1100 + [broker.http_port] * 1100:
                    leaked.enter_context(connect_without_waiting(port))
                wait_until(lambda full=broker: "connection limit reached" in full.log(), "the descriptors to run out")

            restarted.start()
            for topic in topics:
                await_isr(restarted, topic, [1, 2, 3])
            for broker in limited:
                self.assertEqual(broker.http_get("/healthz"), "ok\n")
                self.assertNotIn("Too many open files", broker.log())

    def test_a_peer_joins_by_the_listener_of_the_brokers(self):
        self.assert_a_peer_joins(OWN_LISTENER)

    def test_a_peer_joins_by_the_listener_that_it_shares_with_clients(self):
        self.assert_a_peer_joins({})


if __name__ == "__main__":
    unittest.main()
