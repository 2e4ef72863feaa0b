"""What scenarios are made of: calls, steps of calls, and the versions that they run in."""

from __future__ import annotations

import dataclasses
import functools
import struct
import time
import typing

from braid_compat.client.guard import GROUP
from braid_compat.strict.odd_batches import batch
from braid_compat.protocol.schemas import api_named

MOMENT = int(time.time() * 1000) - 600_000  # the time of records: no broker's clock says it
EMBEDDED_TOPIC = b"<prefix>"  # in the bytes of the consumer protocol, the runner replaces it with the scenario's prefix


# As "now" and "earlier"; but if it doesn't come soon, connection.NONE_YET is told, and it is due later.
SOON, SOON_EARLIER = "soon", "soon, earlier"


@dataclasses.dataclass(frozen=True)
class Call:
    """A request. A name like "topic_id#1" in its body stands for the first topic id that the scenario's answers showed, on each side its own."""

    api: str
    version: int = 0
    body: typing.Any = None  # fields by the names of the protocol's schema, those left out have their defaults; or bytes, whatever they are
    connection: str = "a"
    client_id: str = "side"
    answer: str = "now"  # or "later", or "never"; "earlier": nothing is sent, the answer to a call is due that had "later"; or SOON, or SOON_EARLIER
    is_setup: bool = False  # it creates the topics that the scenario works on, whose configuration is not its subject


@dataclasses.dataclass(frozen=True)
class Step:
    """Calls that are all sent before the first answer is read; repeated until `holds` says so of their answers, if it is there."""

    calls: tuple
    holds: typing.Callable | None = None
    setup: str = ""  # what it does, if it only prepares the scenario: its failure means that the scenario is not run
    is_optional: bool = False  # the scenario goes on after this set-up has failed, as long as the responses are Kafka's


@dataclasses.dataclass(frozen=True)
class Batch:
    """The records of a producer whose id an answer told: fields as of odd_batches.batch."""

    fields: tuple

    def bytes(self, resolve):
        return _encoded(**{"moment": MOMENT, **{name: resolve(value) if isinstance(value, str) else value for name, value in self.fields}})


_encoded = functools.lru_cache(maxsize=256)(batch)  # scenarios write the same batch thousands of times


def text(word: str) -> bytes:
    """A string of the consumer protocol."""
    return struct.pack(">h", len(word.encode())) + word.encode()


def topic_text(name: str) -> bytes:
    return text(EMBEDDED_TOPIC.decode() + name)


def call(api, version, body=None, /, connection="a", client_id="side", answer="now", **fields) -> Step:
    return Step((Call(api, version, fields if body is None else body, connection, client_id, answer),))


def late_answer(api, connection="a"):
    """What an earlier call with answer="later" is told."""
    return Step((Call(api, connection=connection, answer="earlier"),))


def together(*steps):
    return Step(tuple(each for step in steps for each in step.calls))


def until(holds, step) -> Step:
    """`holds` takes the answer of each call and says whether it is the one that is waited for."""
    return dataclasses.replace(step, holds=holds)


def setup(what: str, step: Step, is_optional: bool = False) -> Step:
    return dataclasses.replace(step, setup=what, is_optional=is_optional)


def records(holds=1, **fields):
    """A good batch, but for what is said."""
    return Batch(tuple({"holds": holds, **fields}.items()))


def versions(api, first=None, last=None):
    known = api_named(api).messages[0].versions
    lowest, highest = known[0], known[-1]
    return range(lowest if first is None else first, (highest if last is None else last) + 1)


def every_version(api, *bodies, first=None):
    """A call of each version, from the first on, with each body."""
    return [call(api, version, body) for version in versions(api, first) for body in bodies]


def group_configured(group: str, changes: list[dict[str, typing.Any]]) -> Step:
    change = call("incremental_alter_configs", 1, resources=[{"resource_type": GROUP, "resource_name": group, "configs": changes}])
    return setup(f"setting {' and '.join(each['name'] for each in changes)}", change, is_optional=True)


def made(*topics):
    """Topics by their fields: one partition, if nothing else is said."""
    every = [{"num_partitions": 1, "replication_factor": 1, **topic} for topic in topics]
    return Step((Call("create_topics", 7, {"topics": every, "timeout_ms": 60_000}, is_setup=True),), setup="creating the topics")
