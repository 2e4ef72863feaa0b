"""Producers and readers of one topic that tell what they do and are told, as lines of a history.

usage: parties.py PORT TOPIC PARTITIONS SEED NAME..., a name being confluent-writer, confluent-reader, frames-writer or frames-reader, with
more behind it as one likes; a reader whose name ends with -fresh reads for the judge, and not for a group
In come lines: `more N`, and each producer may write N records from now on; `stop`: they end when all that they wrote is acknowledged or given up.
"""

import json
import sys
import threading
import time

from confluent_parties import ConfluentReader, ConfluentWriter
from frames_parties import FramesReader, FramesWriter

KINDS = {"confluent-writer": ConfluentWriter, "confluent-reader": ConfluentReader, "frames-writer": FramesWriter, "frames-reader": FramesReader}
LOCK = threading.Lock()


class Party(threading.Thread):
    """What each of them knows, and its thread."""

    def __init__(self, name, port, topic, partitions, seed):
        super().__init__(name=name)
        self.port, self.topic, self.partitions, self.seed = port, topic, partitions, seed
        self.slowness = 20 if name.endswith("-slow") else 1  # multiplies the waits of a confluent party, to save CPU
        self.written = 0  # changed by its own thread
        self.wanted = 0  # changed by the main one
        self.stopped = threading.Event()

    def say(self, **words):
        line = json.dumps({"proc": self.name, **words, "t": time.monotonic()})
        with LOCK:
            sys.stdout.write(line + "\n")
            sys.stdout.flush()

    def pause(self, seconds):
        self.stopped.wait(seconds)

    def run(self):
        work = KINDS["-".join(self.name.split("-")[:2])](self)
        while not self.stopped.is_set():
            work.step()
        work.finish()


def main(port, topic, partitions, seed, *names):
    parties = [Party(name, int(port), topic, int(partitions), int(seed)) for name in names]
    for party in parties:
        party.start()
    for line in sys.stdin:
        word, *rest = line.split()
        if word == "stop":
            break
        for party in parties:
            party.wanted = party.written + int(rest[0])
    for party in parties:
        party.stopped.set()
    for party in parties:
        party.join()


main(*sys.argv[1:])
