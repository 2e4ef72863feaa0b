"""What waits for what: requests of one connection for each other, members of groups for nobody, files for no descriptor."""

import contextlib
import pathlib
import signal
import struct
import time
import unittest

from harness.broker import LOOPS, Broker, eventually
from harness.group_calls import GroupClient, Refused
from harness.records_on_the_wire import create_topic, fetch, fetch_request, fetched, produce, produce_error, produce_request, record_batch
from harness.server_process import pause_process
from harness.wire import Client, api_versions

MIB = 1 << 20


class OneConnection(unittest.TestCase):
    def test_a_produce_behind_a_long_poll_takes_effect_after_it(self):
        wait_ms = 300
        with Broker() as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 1)
            begin = time.monotonic()
            client.send(fetch_request("t", 0, wait_ms=wait_ms, bytes_min=1, correlation_id=1) + produce_request("t", 0, record_batch(), correlation_id=2))
            first = client.receive_frame()
            self.assertEqual(struct.unpack_from(">i", first)[0], 1)
            self.assertEqual(fetched(first, "t"), (0, b""), "as if the produce had not been sent yet")
            self.assertGreaterEqual(time.monotonic() - begin, wait_ms / 1000)
            second = client.receive_frame()
            self.assertEqual((struct.unpack_from(">i", second)[0], *produce_error(second)), (2, 0, 0))

    def test_a_reader_that_calls_itself_a_replica_is_served_as_a_consumer(self):
        with Broker() as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 1)
            for offset in range(3):
                self.assertEqual(produce(client, "t", 0).offset, offset)
                for replica_id in (-1, 0, 1, 2_147_483_647):
                    self.assertEqual(fetch(client, "t", 0, replica_id=replica_id), fetch(client, "t", 0), replica_id)
                self.assertEqual(fetch(client, "t", 0)[0], offset + 1)

    def test_500_clients_that_connect_at_once_fit_into_the_listen_backlog(self):
        with Broker() as broker, contextlib.ExitStack() as stack:
            broker.pause()  # it accepts nothing, so a connect beyond the backlog times out
            clients = [stack.enter_context(Client(broker.port)) for _ in range(500)]
            broker.resume()
            for number, client in enumerate(clients):
                client.send(api_versions(0, number))
                self.assertEqual(client.receive_frame()[:4], struct.pack(">i", number))

    def test_requests_that_came_while_the_process_was_stopped_are_answered(self):
        idle_ms, count = 2_000, 300  # more than a loop looks at in one turn
        with Broker({"connections.max.idle.ms": str(idle_ms)}) as broker:
            clients = [Client(broker.port) for _ in range(count)]
            self.addCleanup(lambda: [client.close() for client in clients])
            for client in clients:
                client.exchange(api_versions())
            pause_process(broker.process)
            for number, client in enumerate(clients):
                client.send(api_versions(0, number))
            time.sleep(1.2 * idle_ms / 1000)  # this is what the test is about: time that passes
            broker.signal(signal.SIGCONT)
            for number, client in enumerate(clients):
                self.assertEqual(client.answer()[0], number)


class Groups(unittest.TestCase):
    def test_members_outlive_a_stop_of_the_process_that_is_longer_than_their_sessions(self):
        session_ms, groups = 1_000, [f"group-{number}" for number in range(10)]
        with Broker({"group.min.session.timeout.ms": "100", "group.initial.rebalance.delay.ms": "0"}) as broker:
            members = {}
            clients = {group: GroupClient(broker.port) for group in groups}
            self.addCleanup(lambda: [client.close() for client in clients.values()])
            for group, client in clients.items():
                eventually(lambda client=client, group=group: self.has_coordinator(client, group), "the coordinator")
                member, generation, _ = client.join(group, "", session_ms, 10_000)
                client.sync(group, generation, member, {member: b"all"})
                members[group] = (generation, member)
            for group, client in clients.items():
                client.heartbeat(group, *members[group])
            pause_process(broker.process)
            for group, client in clients.items():
                client.send_heartbeat(group, *members[group])
            time.sleep(1.5 * session_ms / 1000)  # this is what the test is about: time that passes
            broker.signal(signal.SIGCONT)
            for client in clients.values():
                client.take_heartbeat()

    @staticmethod
    def has_coordinator(client, group):
        client.find_coordinator(group)
        try:
            client.committed(group, "none", [0])
            return True
        except Refused:
            return False


class Files(unittest.TestCase):
    @staticmethod
    def descriptors(broker):
        """The lowest of several counts, because checkpoints and the preparation of log files open up to four more for a moment."""
        counts = []
        for _ in range(20):
            counts.append(len(list(pathlib.Path(f"/proc/{broker.process.pid}/fd").iterdir())))
            time.sleep(0.01)
        return min(counts)

    def descriptors_as_the_log_grows(self, broker):
        batch, counts = record_batch(value=bytes(MIB // 4)), []
        create_topic(broker.port, "t", 1)
        with Client(broker.port) as client:
            for _ in range(5):
                for _ in range(80):  # 20 files, which are also read
                    produced = produce(client, "t", 0, batch=batch)
                    self.assertEqual(produced.error, 0)
                for offset in range(0, produced.offset, 4):
                    client.send(fetch_request("t", 0, offset, bytes_max=1))
                    self.assertGreater(len(client.receive_frame()), MIB // 4)
                counts.append(self.descriptors(broker))
        return counts

    def test_descriptors_do_not_grow_with_the_files_of_the_log(self):
        with Broker({"commitlog.file.bytes": str(MIB), "fetch.zero.copy.enable": "false"}) as broker:
            counts = self.descriptors_as_the_log_grows(broker)
            # A slow fsync can outlast all samples of a count. A leaked descriptor is never closed.
            eventually(lambda: self.descriptors(broker) <= counts[-2] + 1, f"no more descriptors than 20 files earlier: {counts}")
            self.assertLess(max(counts), counts[0] + 20, f"some files stay open to be read again: {counts}")

    def test_mapped_files_take_a_bounded_share_of_descriptors_and_return_it(self):
        limit, pipes = 1024, 3 * int(LOOPS)
        with Broker({"commitlog.file.bytes": str(MIB)}, descriptors_max=limit) as broker:
            counts = self.descriptors_as_the_log_grows(broker)
            self.assertLess(max(counts), counts[0] + 20 + pipes + limit // 32, counts)
            eventually(lambda: self.descriptors(broker) < counts[0] + 20 + pipes, "the mappings to expire")


if __name__ == "__main__":
    unittest.main()
