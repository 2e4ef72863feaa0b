"""Very many producers, each with one batch: what is remembered of them is bounded, and those who are forgotten may go on."""

import struct
import time
import unittest

from braid_compat.protocol.batch_encoding import crc32c
from harness.broker import SANITIZED, Broker
from harness.records_on_the_wire import create_topic, fetch, produce, produce_request, record_batch
from harness.wire import Client

MIB = 1 << 20
REMEMBERED = 100_000  # of one partition, as protocol/base/limits.h says
AT_ONCE = 500
CRC_AT, COVERED_FROM, PRODUCER_AT = 17, 21, 43  # in a batch


class Requests:
    """One a producer id. A checksum of others' bytes is the exclusive or of what each byte changes: no need to go through all of them."""

    def __init__(self):
        batch = record_batch(producer=0, sequence=0)
        self.request = produce_request("t", 0, batch, acks=1)
        self.begin = len(self.request) - len(batch)
        covered = batch[COVERED_FROM:]
        self.checksum = crc32c(covered)
        last = PRODUCER_AT + 7 - COVERED_FROM  # the id's last byte
        self.changes = [[crc32c(covered[:last - place] + bytes([byte]) + covered[last - place + 1:]) ^ self.checksum for byte in range(256)]
                        for place in range(3)]

    def of(self, producer):
        request = bytearray(self.request)
        checksum = self.checksum
        for place, changes in enumerate(self.changes):
            checksum ^= changes[producer >> 8 * place & 0xFF]
        struct.pack_into(">I", request, self.begin + CRC_AT, checksum)
        struct.pack_into(">q", request, self.begin + PRODUCER_AT, producer)
        return request


class ManyProducers(unittest.TestCase):
    def test_only_the_last_ones_are_remembered(self):
        count = 20_000 if SANITIZED else 3 * REMEMBERED // 2
        requests = Requests()
        with Broker({"flush.mode": "async", "commitlog.tail.bytes": str(MIB)}) as broker, Client(broker.port) as client:
            create_topic(broker.port, "t", 1)
            client.send(requests.of(0))
            answer_bytes = len(client.receive_frame()) + 4
            begin = time.monotonic()
            resident = []
            for first in range(1, count, AT_ONCE):
                client.send(b"".join(requests.of(producer) for producer in range(first, first + AT_ONCE)))
                client.receive_exactly(AT_ONCE * answer_bytes)
                resident.append(broker.resident_bytes())
            self.assertEqual(fetch(client, "t", 0)[0], 1 + AT_ONCE * len(resident), "each batch is stored")
            newest = AT_ONCE * len(resident)
            self.assertEqual(produce(client, "t", 0, batch=record_batch(producer=newest, sequence=0)).offset, newest, "it is remembered")
            if SANITIZED:
                return
            grown = resident[-1] - resident[REMEMBERED // AT_ONCE]
            print(f"\n{count} producers in {time.monotonic() - begin:.1f} s: {resident[-1] / MIB:.0f} MiB resident, {grown / MIB:.1f} MiB of it "
                  f"for those beyond {REMEMBERED}", flush=True)
            self.assertLess(grown, 8 * MIB, "they would take twice as much")
            self.assertEqual(produce(client, "t", 0, batch=record_batch(producer=5, sequence=77)).error, 0, "who was forgotten may go on")


if __name__ == "__main__":
    unittest.main()
