"""A producer and a reader of plain frames. They know which answer they did not get."""

import random
import time

from contents import record
from frames_calls import Connection, batch
from harness.group_calls import COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, Refused
from history import outcome

GROUP = "history"
DAMAGED_EVERY = 16
COMMIT_EVERY = 10  # reads that brought something
AGAIN_MAX = 300  # records that are read once more after a kill


class _Connected:
    """Does its work on one connection after the other."""

    def __init__(self, party):
        self.party, self.connection = party, None

    def step(self):
        try:
            if self.connection is None:
                self.connection = Connection(self.party.port)
                self.connected()
            self.work()
        except OSError:
            self.finish()
            self.party.pause(0.01)  # the broker is away

    def connected(self):
        pass

    def finish(self):
        if self.connection:
            self.connection.close()
            self.connection = None


class FramesWriter(_Connected):
    """One record at a time, each tried once: what was under way in a kill is in doubt for ever. Some are damaged, and must be refused."""

    def __init__(self, party):
        super().__init__(party)
        self.begin_ms = int(time.time() * 1000)

    def work(self):
        if self.party.written >= self.party.wanted:
            self.party.pause(0.005)
            return
        number = self.party.written
        self.party.written += 1
        partition, made = number % self.party.partitions, record(self.party.name, number, self.begin_ms)
        data = batch(made)
        if number % DAMAGED_EVERY == DAMAGED_EVERY - 1:
            data = data[:-1] + bytes([data[-1] ^ 1])
        self.party.say(f="send", op=number, type="invoke", k=partition, v=made)
        try:
            error, offset = self.connection.produce(self.party.topic, partition, data)
        except OSError:
            self.party.say(f="send", op=number, type="info")
            raise
        self.party.say(f="send", op=number, type=outcome(error), offset=None if error else offset, err=error)


class FramesReader(_Connected):
    """Reads in turns, commits where it is, and after each kill asks for that and reads some records once more."""

    def __init__(self, party):
        super().__init__(party)
        self.chance = random.Random(party.seed)
        self.places = dict.fromkeys(range(party.partitions), 0)
        self.ends = {}
        self.news = 0

    def connected(self):
        self.ends.clear()  # what the new broker tells is always worth a line
        if not self.party.name.endswith("-fresh"):
            self._ask_for_committed()
        for partition, place in self.places.items():
            low = self.connection.offset_of(self.party.topic, partition, "earliest")
            self._go_to(partition, max(low, place - self.chance.randrange(AGAIN_MAX)))

    def _ask_for_committed(self):
        while True:
            try:
                offsets = self.connection.committed(GROUP, self.party.topic, range(self.party.partitions))
                break
            except Refused as refused:
                if refused.error not in (COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR):
                    raise
                self.party.pause(0.005)
        self.party.say(f="committed", type="ok", v=[offsets[partition] for partition in self.places])

    def _go_to(self, partition, offset):
        self.places[partition] = offset
        self.party.say(f="assign", k=partition, offset=offset)

    def work(self):
        for partition in self.places:
            self._read(partition)
        if self.news >= COMMIT_EVERY and not self.party.name.endswith("-fresh"):
            self.news = 0
            self._commit()

    def _read(self, partition):
        since, place = time.monotonic(), self.places[partition]
        try:
            low, high, records = self.connection.fetch(self.party.topic, partition, place, wait_ms=5)
        except Refused as refused:
            self.party.say(f="poll", type="fail", k=partition, v=[], offset=place, since=since, err=refused.error)
            self._go_to(partition, max(place, self.connection.offset_of(self.party.topic, partition, "earliest")))
            return
        if records or self.ends.get(partition) != (low, high):
            self.party.say(f="poll", type="ok", k=partition, v=records, high=high, low=low, since=since)
            self.ends[partition] = low, high
        if records:
            self.places[partition] = records[-1][0] + 1
            self.news += 1

    def _commit(self):
        offsets = dict(self.places)
        try:
            self.connection.commit(GROUP, self.party.topic, offsets)
        except OSError:
            self.party.say(f="commit", type="info", v=list(offsets.values()))
            raise
        self.party.say(f="commit", type="ok", v=list(offsets.values()))
