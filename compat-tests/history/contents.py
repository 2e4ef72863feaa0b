"""The records that are written: each is another one, with every kind of key, header and time."""

KEYS = (None, "", "key", "\x00\xff\n")
HEADERS = ([], [["h", "1"]], [["h", ""], ["other", "\x01\xfe"], ["h", "again"]])
STEPS_MS = (0, 5000, 17, 900)  # times go up and down


def record(proc, number, begin_ms):
    """As histories have it, of a producer that began at that time."""
    value = f"{proc} {number} ".ljust(40 + number * 37 % 160, ".")
    return [KEYS[number % len(KEYS)], value, HEADERS[number % len(HEADERS)], begin_ms + number + STEPS_MS[number * 7 // 5 % len(STEPS_MS)]]


def to_bytes(text):
    return None if text is None else text.encode("latin-1")


def to_text(data):
    return None if data is None else data.decode("latin-1")
