"""Kafka's error codes, as far as the runner acts on them."""

from collections.abc import Iterator
from typing import Any

from braid_compat.protocol.schemas import DEFINITIONS

NAMES: dict[int, str] = {int(code): name for code, name in DEFINITIONS["errors"].items()}
CODES = {name: code for code, name in NAMES.items()}
LOAD_IN_PROGRESS, UNSUPPORTED_VERSION, CONCURRENT_TRANSACTIONS, NON_EMPTY_GROUP = 14, 35, 51, 68
COORDINATOR_NOT_READY = {14, 15, 16}
PARTITION_NOT_READY = {3, 5, 6, 78, 100}
# A request that gets one of these has had no effect, and clients send it again: also NOT_ENOUGH_REPLICAS, NOT_CONTROLLER and two about leader epochs.
TRANSIENT = {*COORDINATOR_NOT_READY, *PARTITION_NOT_READY, CONCURRENT_TRANSACTIONS, 19, 41, 74, 75}
NOT_AUTHORIZED = {29, 30, 31, 53, 65}
REFUSED_BY_SETTING = {44, 73, 89}  # a policy, delete.topic.enable or a quota


def name_of(code: int) -> str:
    return NAMES.get(code, f"error {code}")


def values_of(message: Any, *suffixes: str) -> Iterator[Any]:
    """The values of the fields whose names have one of these endings, at any depth. A structure's own fields precede those of its parts."""
    if isinstance(message, dict):
        yield from (value for name, value in message.items() if name.endswith(suffixes) and not isinstance(value, (dict, list)))
        for value in message.values():
            if isinstance(value, (dict, list)):
                yield from values_of(value, *suffixes)
    elif isinstance(message, list):
        for element in message:
            yield from values_of(element, *suffixes)


def codes_in(response: Any) -> set[int]:
    return set(values_of(response, "error_code"))
