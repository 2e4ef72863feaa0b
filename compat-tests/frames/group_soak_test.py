"""Twenty groups whose members are killed and joined every second, and the broker now and then: everybody gets everything, and goes on.

BRAID_FULL makes it ten minutes with a kill of the broker each minute. BRAID_SEED repeats who is killed when.
"""

import contextlib
import os
import random
import struct
import tempfile
import threading
import time
import unittest

from group_history import GroupHistory
from harness.broker import SANITIZED, Broker, eventually
from harness.group_calls import COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, UNKNOWN_MEMBER_ID, GroupClient, Refused
from harness.records_on_the_wire import create_topic, produce, record_batch

FULL = bool(os.environ.get("BRAID_FULL"))
SECONDS, BROKER_LIVES_SECONDS = (600, 60) if FULL else (20, 7)
SEED = int(os.environ.get("BRAID_SEED") or random.SystemRandom().randrange(1 << 32))
GROUPS, MEMBERS, MEMBERS_MAX = 20, 3, 5
TOPIC, PARTITIONS = "soak", 4
SESSION_MS, REBALANCE_MS = 3_000, 10_000
STUCK_SECONDS = 45  # a session, a rebalance and a start of the broker, on a machine that is busy
MIB = 1 << 20
SETTINGS = {"group.initial.rebalance.delay.ms": "0", "group.min.session.timeout.ms": "1000", "commitlog.file.bytes": str(16 * MIB)}


class Member(threading.Thread):
    """A consumer that reads, commits and sends heartbeats, and joins again whenever it is told to."""

    def __init__(self, group):
        super().__init__(daemon=True)
        self.group, self.member_id, self.connection = group, "", None
        self.killed = threading.Event()
        self.start()

    def kill(self):
        """Like a process that dies: nobody is told, and a request may be under way."""
        self.killed.set()
        if connection := self.connection:
            with contextlib.suppress(OSError):
                connection.socket.shutdown(2)

    def run(self):
        while not self.killed.is_set():
            try:
                with GroupClient(self.group.port) as self.connection:
                    while not self.killed.is_set():
                        self.live_a_generation()
            except OSError:
                self.killed.wait(0.05)  # the broker is away, or this member was killed

    def live_a_generation(self):
        try:
            generation, mine = self.join()
            places = self.connection.committed(self.group.name, TOPIC, mine)
            with self.group.lock:
                for partition, offset in places.items():
                    self.group.history.told(partition, offset, generation)
            places = {partition: max(offset, 0) for partition, offset in places.items()}
            while not self.killed.is_set():
                self.consume(generation, places)
                self.connection.heartbeat(self.group.name, generation, self.member_id)
                self.killed.wait(0.2)
        except Refused as refused:
            if refused.error == UNKNOWN_MEMBER_ID:
                self.member_id = ""
            elif refused.error in (COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR):
                self.killed.wait(0.05)

    def join(self):
        """The generation and this member's partitions."""
        client, name = self.connection, self.group.name
        self.member_id, generation, members = client.join(name, self.member_id, SESSION_MS, REBALANCE_MS)
        shares = {member: struct.pack(f">{len(own)}i", *own) for place, member in enumerate(members)
                  for own in [range(place, PARTITIONS, len(members))]}
        share = client.sync(name, generation, self.member_id, shares)
        return generation, [partition for partition, in struct.iter_unpack(">i", share)]

    def consume(self, generation, places):
        group, history = self.group, self.group.history
        news = {}
        for partition, offset in places.items():
            end, _ = self.connection.read(TOPIC, partition, offset)
            if end > offset:
                news[partition] = end
                with group.lock:
                    history.given(partition, offset, end)
        if not news:
            return
        with group.lock:
            for partition, offset in news.items():
                history.commits(partition, offset, generation)
        self.connection.commit(group.name, TOPIC, news, generation, self.member_id)
        places.update(news)
        with group.lock:
            group.went_on_at = time.monotonic()
            for partition, offset in news.items():
                history.acknowledged(partition, offset, generation)


class Group:
    def __init__(self, name, port):
        self.name, self.port = name, port
        self.lock = threading.Lock()
        self.history = GroupHistory()
        self.went_on_at = time.monotonic()
        self.members = [Member(self) for _ in range(MEMBERS)]

    def committed(self):
        with self.lock:
            return {partition: place.committed for partition, place in self.history.places.items()}


class Writer(threading.Thread):
    """Writes a few records to each partition in turn, some of them twice when the broker is killed."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.stopped, self.batches = port, threading.Event(), 0
        self.batch = record_batch(10)
        self.start()

    def run(self):
        while not self.stopped.is_set():
            with contextlib.suppress(OSError, AssertionError):  # until the broker is there again
                with GroupClient(self.port) as client:
                    while not self.stopped.wait(0.02):
                        answer = produce(client, TOPIC, self.batches % PARTITIONS, batch=self.batch)
                        assert answer.error == 0, answer
                        self.batches += 1
            self.stopped.wait(0.05)


class Soak(unittest.TestCase):
    def start(self, port=0):
        return Broker({**SETTINGS, "log.dirs": self.directory, "listeners": f"PLAINTEXT://127.0.0.1:{port}"})

    def test_members_and_the_broker_are_killed_and_every_group_gets_every_record(self):
        print(f"BRAID_SEED={SEED} groups={GROUPS} seconds={SECONDS}", flush=True)
        with tempfile.TemporaryDirectory(prefix="braid-soak-") as self.directory:
            self.broker = self.start()
            self.memory = []  # of each life of the broker, at its middle and at its end
            self.members_killed = 0
            create_topic(self.broker.port, TOPIC, PARTITIONS)
            with GroupClient(self.broker.port) as client:
                client.find_coordinator("group-0")
            writer = Writer(self.broker.port)
            self.groups = [Group(f"group-{number}", self.broker.port) for number in range(GROUPS)]
            try:
                self.kill_for_a_while()
                writer.stopped.set()
                writer.join()
                self.expect_everything_given()
                self.expect_flat_memory()
            finally:
                writer.stopped.set()
                for group in self.groups:
                    for member in group.members:
                        member.kill()
                self.broker.kill()
        print(f"{GROUPS} groups got {10 * writer.batches} records each, {self.members_killed} members killed, "
              f"{len(self.memory)} brokers killed, MiB resident at their ends: {[end // MIB for _, end in self.memory]}")

    def kill_for_a_while(self):
        chance, begin, pace = random.Random(SEED), time.monotonic(), threading.Event()
        middle = None
        for second in range(1, SECONDS + 1):
            pace.wait(max(0.0, begin + second - time.monotonic()))
            crowded = [group for group in self.groups if len(group.members) > 1]
            group = chance.choice(crowded)
            group.members.pop(chance.randrange(len(group.members))).kill()
            self.members_killed += 1
            group = chance.choice([group for group in self.groups if len(group.members) < MEMBERS_MAX])
            group.members.append(Member(group))
            if second % BROKER_LIVES_SECONDS == BROKER_LIVES_SECONDS // 2:
                middle = self.broker.resident_bytes()
            if second % BROKER_LIVES_SECONDS == 0:
                self.memory.append((middle, self.broker.resident_bytes()))
                self.broker.kill()
                self.broker = self.start(self.broker.port)
            self.expect_progress()

    def expect_progress(self):
        now = time.monotonic()
        for group in self.groups:
            with group.lock:
                self.assertEqual(group.history.faults, [], group.name)
                self.assertLess(now - group.went_on_at, STUCK_SECONDS, f"{group.name} is stuck")

    def expect_everything_given(self):
        with GroupClient(self.broker.port) as client:
            ends = {partition: client.read(TOPIC, partition, 0)[1] for partition in range(PARTITIONS)}
            self.assertGreater(min(ends.values()), 0)
            for group in self.groups:
                eventually(lambda group=group: group.committed() == ends, f"{group.name} to get to {ends}; it is at {group.committed()}")
                self.assertEqual(client.committed(group.name, TOPIC, range(PARTITIONS)), ends)
                self.assertEqual(group.history.faults, [], group.name)

    def expect_flat_memory(self):
        """A broker's second half minute takes no more than its first, nor the last broker more than the first."""
        if SANITIZED or not FULL:
            return
        for middle, end in self.memory:
            self.assertLess(end, 1.2 * middle + 8 * MIB, self.memory)
        self.assertLess(self.memory[-1][1], 1.2 * self.memory[0][1] + 8 * MIB, self.memory)


class TheJudge(unittest.TestCase):
    """Every kind of fault is found where it is planted."""

    def test_a_true_history_has_no_faults(self):
        history = GroupHistory()
        history.told(0, -1, 1)
        history.given(0, 0, 10)
        history.commits(0, 10, 1)
        history.acknowledged(0, 10, 1)
        history.given(0, 10, 20)
        history.commits(0, 20, 1)  # and the member dies
        history.told(0, 20, 2)
        history.acknowledged(0, 20, 1)  # heard of late
        history.given(0, 20, 30)
        history.told(0, 10, 1)  # so is this
        history.told(0, 20, 3)
        self.assertEqual(history.faults, [])

    def test_each_planted_fault_is_found(self):
        for name, offset, words in (("a lost commit", 10, "20 was committed, and then 10"), ("no commit left", -1, "then -1 is told"),
                                    ("a commit of nobody's", 25, "then 25 is told")):
            with self.subTest(name):
                history = GroupHistory()
                for end in (10, 20):
                    history.given(0, end - 10, end)
                    history.commits(0, end, 1)
                    history.acknowledged(0, end, 1)
                history.told(0, offset, 2)
                self.assertIn(words, "\n".join(history.faults))

    def test_a_record_that_nobody_was_given_is_found(self):
        history = GroupHistory()
        history.given(0, 0, 10)
        history.given(0, 11, 20)
        self.assertEqual(history.faults, ["partition 0: nobody was given 10 to 11"])


if __name__ == "__main__":
    unittest.main()
