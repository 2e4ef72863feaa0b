"""The checksum and the integers of record batches."""

import functools

_CRC_POLYNOMIAL = 0x82F63B78
_FOLDED_BYTES = 128  # below this, the table is faster


def _crc_table() -> list[int]:
    table = []
    for byte in range(256):
        for _ in range(8):
            byte = (byte >> 1) ^ (_CRC_POLYNOMIAL if byte & 1 else 0)
        table.append(byte)
    return table


_TABLE = _crc_table()


def _by_table(crc: int, data: bytes) -> int:
    for byte in data:
        crc = (crc >> 8) ^ _TABLE[(crc ^ byte) & 0xFF]
    return crc


@functools.cache
def _shifts(size: int) -> list[int]:
    """The terms of the polynomial that moves a bit forward by `size` bytes without changing the checksum."""
    factor = _by_folding(1, size)
    return [shift for shift in range(32) if factor >> shift & 1]


def _by_folding(bits: int, size: int) -> int:
    """Folds the first bytes onto the following ones until few are left. Operations on long integers are much faster than a loop over the bytes."""
    while size > _FOLDED_BYTES:
        head_size = 1 << (size - 4).bit_length() - 2  # the product is 4 bytes longer than the head, and must fit into the rest
        head, product = bits & (1 << 8 * head_size) - 1, 0
        for shift in _shifts(head_size):
            product ^= head << shift
        bits, size = bits >> 8 * head_size ^ product, size - head_size
    return _by_table(0, bits.to_bytes(size, "little"))


def crc32c(data: bytes) -> int:
    if len(data) <= _FOLDED_BYTES:
        return _by_table(0xFFFFFFFF, data) ^ 0xFFFFFFFF
    return _by_folding(int.from_bytes(data, "little") ^ 0xFFFFFFFF, len(data)) ^ 0xFFFFFFFF


def varint(number: int) -> bytes:
    number = (number << 1) ^ (number >> 63)
    out = bytearray()
    while number >= 0x80:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes(out) + bytes([number])
