"""The suite's record batches and codecs, against published checksums, Braid's real compressors, and corrupt input."""

import struct
import threading
import unittest
import unittest.mock

from braid_compat.checks.context import Context
from braid_compat.checks.core.samples import noise, of_every_shape
from braid_compat.checks.partitions import at_offsets, fetch_each, some_records, write
from braid_compat.checks.topics import create_topic
from braid_compat.client.discovery import discover
from braid_compat.client.security import Security
from braid_compat.protocol.batch_encoding import crc32c
from braid_compat.protocol.compression import BLOCK_BYTES, CODECS, compress, decompress
from braid_compat.protocol.records import (
    CODEC_BITS,
    CRC_END,
    HEADER,
    LENGTH_END,
    CorruptBatch,
    Record,
    decode_batch,
    decode_batches,
    encode_batch,
)
from braid_compat.temporary_broker import temporary_braid
from harness.broker import PROGRAM
from harness.server_process import TIMEOUT_SECONDS

COMPRESSING = [codec for codec in CODECS if codec != "none"]


def resealed(batch):
    """With the length and the checksum of what it now holds."""
    return batch[:8] + struct.pack(">i", len(batch) - LENGTH_END) + batch[LENGTH_END:CRC_END - 4] + struct.pack(">I", crc32c(batch[CRC_END:])) + batch[CRC_END:]


class Checksum(unittest.TestCase):
    def test_it_gives_the_published_values(self):
        self.assertEqual([crc32c(data) for data in (b"", b"123456789", bytes(32), b"\xff" * 32)], [0, 0xE3069283, 0x8A9136AA, 0x62A8AB43])

    def test_folding_agrees_with_the_definition_at_every_length(self):
        data, register = noise(9000), 0xFFFFFFFF
        for length, byte in enumerate(data, 1):
            register ^= byte
            for _ in range(8):
                register = register >> 1 ^ 0x82F63B78 * (register & 1)
            if length < 600 or length % 1024 < 8:
                self.assertEqual(crc32c(data[:length]), register ^ 0xFFFFFFFF, length)


class Batches(unittest.TestCase):
    def test_a_batch_has_the_bytes_of_format_2(self):
        batch = encode_batch([Record(None, b"v", (("h", None),), 5)], producer_id=7, producer_epoch=1, base_sequence=2)
        self.assertEqual(HEADER.unpack_from(batch)[5:], (0, 0, 5, 5, 7, 1, 2, 1))
        self.assertEqual(batch[HEADER.size:], bytes.fromhex("14 00 00 00 01 0276 02 0268 01"))

    def test_every_codec_reads_what_it_wrote(self):
        for codec in CODECS:
            for data in (b"x", noise(BLOCK_BYTES), noise(BLOCK_BYTES + 1), b"head" + b"r" * 3 * BLOCK_BYTES + noise(100)):
                with self.subTest(codec=codec, size=len(data)):
                    self.assertEqual(decompress(CODECS[codec], compress(codec, data)), data)

    def test_a_batch_that_a_fetch_has_cut_off_is_ignored(self):
        batch = encode_batch(some_records(2))
        for length in range(len(batch)):
            self.assertEqual(len(decode_batches(batch + batch[:length])), 1)

    def test_a_changed_byte_fails_the_checksum(self):
        with self.assertRaisesRegex(CorruptBatch, "checksum"):
            decode_batch(encode_batch([Record(b"key", b"value")]).replace(b"value", b"vague"))

    def test_truncated_contents_are_corrupt(self):
        for codec in CODECS:
            batch = encode_batch(some_records(2), codec)
            for length in range(HEADER.size, len(batch)):
                with self.subTest(codec=codec, length=length), self.assertRaises(CorruptBatch):
                    decode_batch(resealed(batch[:length]))

    def test_a_wrong_count_of_records_is_corrupt(self):
        batch = encode_batch(some_records(2))
        for count in (-1, 1, 3, 2**31 - 1):
            with self.subTest(count), self.assertRaises(CorruptBatch):
                decode_batch(resealed(batch[:HEADER.size - 4] + struct.pack(">i", count) + batch[HEADER.size:]))

    def test_damaged_contents_raise_nothing_but_corrupt_batch(self):
        for codec in CODECS:
            batch, refused = encode_batch([Record(b"k", b"v", (("h", b"1"),), 1)] * 2, codec), 0
            for at in range(HEADER.size, len(batch)):
                try:
                    decode_batch(resealed(batch[:at] + bytes([batch[at] ^ 0xFF]) + batch[at + 1:]))
                except CorruptBatch:
                    refused += 1
            self.assertGreater(refused, 0, codec)

    @unittest.mock.patch("braid_compat.protocol.compression.BATCH_BYTES_MAX", BLOCK_BYTES)
    def test_decompression_is_bounded(self):
        data = bytes(3 * BLOCK_BYTES)
        for codec in COMPRESSING:
            with self.subTest(codec), self.assertRaises(ValueError):
                decompress(CODECS[codec], compress(codec, data))


class RealCompressors(unittest.TestCase):
    def test_braid_reads_these_codecs_and_they_read_its_own(self):
        """A topic's compression.type makes the broker decompress a batch of another codec, and compress it again."""
        records = [*of_every_shape(), *some_records(500), Record(None, b"r" * 3 * BLOCK_BYTES), Record(None, noise(3000) * 30 + noise(70_000))]
        with temporary_braid(PROGRAM) as address:
            with Context(discover([address], Security(), TIMEOUT_SECONDS, is_temporary=True), threading.Event()) as context:
                for sent, stored in (("gzip", "snappy"), ("snappy", "lz4"), ("framed snappy", "zstd"), ("lz4", "gzip"), ("zstd", "lz4")):
                    with self.subTest(sent=sent, stored=stored):
                        partition = create_topic(context, configs={"compression.type": stored}), 0
                        write(context, partition, records, sent)
                        data = fetch_each(context, {partition: 0})[partition]["records"]
                        batch, = decode_batches(data)
                        self.assertEqual(batch.attributes & CODEC_BITS, CODECS[stored])
                        self.assertLess(len(data), len(encode_batch(records)) / 2)
                        self.assertEqual(batch.records, at_offsets(records, 0))


if __name__ == "__main__":
    unittest.main()
