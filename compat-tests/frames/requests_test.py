"""Requests of every API and version that is served, as Kafka's own classes wrote them, whole, cut and damaged: what can't be read closes its
connection, and no other one notices anything.

What they say is noise that fits the layout. BRAID_RANDOM_FRAMES: how many are damaged; BRAID_SEED repeats them.
"""

import os
import pathlib
import random
import re
import struct
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "codec_conformance"))

import corpus
from harness.broker import SANITIZED, Broker
from harness.telemetry_calls import subscribe
from harness.wire import Client, api_versions, frame, header

SCHEMAS = pathlib.Path(__file__).resolve().parents[2] / "protocol/schema"
FIRST_LINE = re.compile(r"api (\d+) \w+  versions \S+  flexible (\d+)\+")
DAMAGED = int(os.environ.get("BRAID_RANDOM_FRAMES", "20000")) // 4
MIB = 1 << 20


def flexible_from():
    """By key the first version whose header may have tags; an API without one is missing."""
    lines = (path.read_text().splitlines()[0] for path in SCHEMAS.glob("*.schema"))
    return {int(found[1]): int(found[2]) for found in map(FIRST_LINE.match, lines) if found}


def served_versions(client):
    _, error, answer = client.exchange(api_versions())
    assert error == 0, error
    return {key: range(lowest, highest + 1) for key, lowest, highest in struct.iter_unpack(">hhh", answer[4:])}


class EveryRequest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker({"delete.topic.enable": "true"})
        cls.addClassCleanup(cls.broker.kill)
        subscribe(cls.broker.port)  # so that the telemetry APIs are listed
        cls.witness = Client(cls.broker.port)
        cls.addClassCleanup(cls.witness.close)
        served, flexible = served_versions(cls.witness), flexible_from()
        cls.requests = []  # key, version, from the key on
        for one in corpus.read():
            kind, version, direction = one.words.split()
            if direction != "request" or int(version) not in served.get(int(kind) if kind.isdigit() else None, ()):
                continue
            key, version = int(kind), int(version)
            head = header(key, version, flexible=version >= flexible.get(key, 1 << 15))
            cls.requests.append((key, version, len(head), head + bytes.fromhex(one.hex)))

    def expect_served(self, of):
        """The broker runs, and a connection that was there before is served."""
        self.assertEqual(self.witness.exchange(api_versions(0, 99))[:2], (99, 0), f"after {of}\n{self.broker.log()[-2000:]}")

    def test_whole_ones_harm_nobody(self):
        self.assertGreater(len({key for key, *_ in self.requests}), 30)
        for key, version, _, request in self.requests:
            with Client(self.broker.port) as client:
                client.send(frame(request))
                self.expect_served((key, version))

    def test_those_cut_at_any_byte_close_without_waiting(self):
        shortest = {}
        for key, version, head, request in self.requests:
            known = shortest.get((key, version))
            shortest[key, version] = min(known or (head, request), (head, request), key=lambda one: len(one[1]))
        for (key, version), (head, request) in shortest.items():
            for length in range(head, len(request)):
                with Client(self.broker.port) as client:
                    client.send(frame(request[:length]))
                    self.assertEqual(client.until_closed(), b"", f"key {key}, version {version}, {length} of {len(request)} bytes")

    def test_damaged_ones_harm_nobody_and_cost_no_memory(self):
        seed = int(os.environ.get("BRAID_SEED") or random.SystemRandom().randrange(2**32))
        print(f"\ndamaged requests: {DAMAGED}, seed {seed}", flush=True)
        dice = random.Random(seed)
        before = self.broker.resident_bytes()
        for number in range(DAMAGED):
            key, version, head, request = dice.choice(self.requests)
            with Client(self.broker.port) as client:
                client.send(frame(damaged(dice, request, head)))
                self.expect_served((number, key, version))
        grown = self.broker.resident_bytes() - before
        print(f"{grown / MIB:.0f} MiB more in memory", flush=True)
        if not SANITIZED:
            self.assertLess(grown, 64 * MIB)


def damaged(dice, request, head):
    """Some bytes of the body changed to what lengths and counts are made of."""
    body = bytearray(request)
    for _ in range(dice.randrange(1, 4)):
        if len(body) == head:
            break
        at = dice.randrange(head, len(body))
        body[at:at + dice.choice((0, 1, 4))] = dice.choice((b"\x7f\xff\xff\xff", b"\xff\xff\xff\xfe", b"\xff\xff\xff\xff\x0f", b"\x80", b"\0", dice.randbytes(2)))
    return bytes(body)


if __name__ == "__main__":
    unittest.main()
