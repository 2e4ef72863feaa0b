"""A broker that is killed again and again under producers and readers, and the history of that."""

import contextlib
import pathlib
import random
import time

from frames_calls import Connection
from frames_parties import GROUP
from harness.broker import LAYOUT, Broker, eventually
from harness.group_calls import Refused
from harness.http_pages import ON, scrape
from harness.records_on_the_wire import create_topic
from history import TIMESTAMP
from recorder import Parties, Recorder
from scattered_load import SMALL_TAIL, ScatteredLoad

TOPIC, PARTITIONS = "history", 2
WRITERS = ("confluent-writer-0", "confluent-writer-1", "confluent-writer-2", "frames-writer-0", "frames-writer-1")
READERS = ("confluent-reader", "frames-reader")
FRESH = ("confluent-reader-fresh", "frames-reader-fresh")
ACKS_MIN, ACKS_MAX = 50, 600  # between two kills
AHEAD = 400  # records that each producer may write meanwhile: more than is waited for, so that a kill meets some of them
TRIM_EVERY = 4  # lives of the broker
LOOKED_UP = 20  # times in each partition


class KilledBroker:
    """One run. What it leaves in `directory`: the broker's data and log, the history, and what the clients complained of."""

    relocates = LAYOUT != "partition"

    def __init__(self, directory, mode, seed):
        self.directory, self.mode, self.seed = pathlib.Path(directory), mode, seed
        self.chance = random.Random(seed)
        self.broker = None

    def run(self, kills):
        """The history."""
        with contextlib.ExitStack() as stack:
            complaints = stack.enter_context(open(self.directory / "clients.log", "w", encoding="utf-8"))
            self.recorder = stack.enter_context(contextlib.closing(Recorder(self.directory / "history.jsonl")))
            stack.callback(self._kill)
            self._start()
            create_topic(self.broker.port, TOPIC, PARTITIONS)
            eventually(self._has_coordinator, "the group's coordinator")
            scattered = ScatteredLoad([self.broker.port]) if self.relocates else None

            def parties(*names):
                return stack.enter_context(Parties(self.recorder, complaints, self.broker.port, TOPIC, PARTITIONS, self.seed, names))

            writers, readers = parties(*WRITERS), parties(*READERS)
            for number in range(1, kills + 1):
                if number % TRIM_EVERY == 0:
                    # A client's backoff can outlast many lives of the broker, so some lives wait for the readers.
                    self._write_some(writers)
                    self._until_all_is_read(READERS)
                    self._trim(self.chance.randrange(PARTITIONS))
                if scattered:
                    scattered.write_half_a_tail()
                self._write_some(writers)
                self._kill_and_start()
            self._write_some(writers)
            writers.stop()
            self._until_all_is_read(READERS)
            readers.stop()
            if scattered:
                scattered.await_relocation(TOPIC, lambda: scrape(self.broker))
                scattered.check()
            self._look_up()
            fresh = parties(*FRESH)
            self._until_all_is_read(FRESH)
            fresh.stop()
        return self.recorder.history

    def _start(self):
        port = self.broker.port if self.broker else 0
        self.broker = Broker({"log.dirs": self.directory / "data", "listeners": f"PLAINTEXT://127.0.0.1:{port}", "flush.mode": self.mode,
                              "commitlog.file.bytes": 1 << 20, "offsets.topic.num.partitions": 1, **SMALL_TAIL, **ON})

    def _kill(self):
        if self.broker:
            self.broker.kill()
            with open(self.directory / "broker.log", "a", encoding="utf-8") as log:
                log.write(self.broker.log() + "\n")

    def _has_coordinator(self):
        with Connection(self.broker.port) as connection:
            try:
                connection.find_coordinator(GROUP)
            except Refused:
                return False
        return True

    def _kill_and_start(self):
        since = time.monotonic()
        self.broker.process.kill()
        self.broker.process.wait()
        self.recorder.say(f="kill", type="ok", since=since)
        self._kill()
        self._start()
        with Connection(self.broker.port) as connection:
            for partition in range(PARTITIONS):
                self._tell_ends(connection, partition)

    def _write_some(self, writers):
        wanted = self.chance.randrange(ACKS_MIN, ACKS_MAX)
        self.recorder.count_from_now()
        writers.say(f"more {AHEAD}")
        eventually(lambda: self.recorder.acknowledged >= wanted, f"{wanted} acknowledgements")

    def _tell_ends(self, connection, partition):
        since = time.monotonic()
        low, high = (connection.offset_of(TOPIC, partition, end) for end in ("earliest", "latest"))
        self.recorder.say(f="poll", type="ok", k=partition, v=[], low=low, high=high, since=since)
        return low, high

    def _trim(self, partition):
        """Deletes some of what every reader has read: the history knows what it was."""
        with Connection(self.broker.port) as connection:
            low, _ = self._tell_ends(connection, partition)
            read = min(self.recorder.reached[reader, partition] for reader in READERS)
            if read > low:
                before = self.chance.randint(low + 1, read)
                self.recorder.say(f="trim", type="invoke", k=partition, offset=before)
                connection.delete_records(TOPIC, partition, before)
                self._tell_ends(connection, partition)

    def _until_all_is_read(self, readers):
        with Connection(self.broker.port) as connection:
            for partition in range(PARTITIONS):
                high = connection.offset_of(TOPIC, partition, "latest")
                for reader in readers:
                    eventually(lambda name=(reader, partition), end=high: self.recorder.reached[name] >= end, f"{reader} to read up to {high}")

    def _look_up(self):
        sends = list(self.recorder.history.sends.values())
        with Connection(self.broker.port) as connection:
            for partition in range(PARTITIONS):
                times = [self.chance.choice(sends).record[TIMESTAMP] + self.chance.randint(-1, 1) for _ in range(LOOKED_UP)]
                for wanted in ("earliest", "latest", 0, max(send.record[TIMESTAMP] for send in sends) + 1, *times):
                    self.recorder.say(f="list", type="ok", k=partition, v=wanted, offset=connection.offset_of(TOPIC, partition, wanted))
