"""DescribeConfigs and IncrementalAlterConfigs over a raw socket."""

import struct

from harness.group_calls import Answer
from harness.wire import frame, header, text

DESCRIBE, ALTER = 32, 44  # DescribeConfigs, IncrementalAlterConfigs
TOPIC, BROKER, CLIENT_METRICS, GROUP = 2, 4, 16, 32
SET = 0


def ask(client, key, version, body):
    """What comes behind correlation id and throttle time."""
    client.send(frame(header(key, version) + body))
    return Answer(client.receive_frame()[8:])


def alter(client, kind, name, key, value):
    """The error code."""
    change = text(key) + struct.pack(">b", SET) + text(value)
    answer = ask(client, ALTER, 0, struct.pack(">ib", 1, kind) + text(name) + struct.pack(">i", 1) + change + b"\0")
    assert answer.number("i") == 1
    return answer.number("h")


def describe(client, kind, name, key):
    """Value and source of one key."""
    answer = ask(client, DESCRIBE, 1, struct.pack(">ib", 1, kind) + text(name) + struct.pack(">i", 1) + text(key) + b"\0")
    assert (answer.number("i"), answer.number("h")) == (1, 0)
    answer.text(), answer.number("b"), answer.text()
    assert answer.number("i") == 1
    assert answer.text() == key
    value = answer.text()
    answer.number("b")
    return value, answer.number("b")
