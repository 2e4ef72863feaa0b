"""The table to which the other modules add their faults."""

import dataclasses
from collections.abc import Callable

from proxied_call import Call

Change = Callable[[Call], object]


@dataclasses.dataclass(frozen=True)
class Fault:
    name: str
    scenario: str  # a part of the name of a scenario that must find it, and so fail the core or its feature
    apis: tuple[str, ...]
    impact: str  # on a real application
    change: Change


FAULTS: dict[str, Fault] = {}


def add(name: str, scenario: str, apis: str, impact: str, change: Change) -> None:
    assert name not in FAULTS, name
    FAULTS[name] = Fault(name, scenario, tuple(apis.split()), impact, change)


def fault(scenario: str, apis: str, impact: str) -> Callable[[Change], Change]:
    """A decorator that adds a fault under the name of its function."""
    def decorate(change: Change) -> Change:
        add(change.__name__, scenario, apis, impact, change)
        return change

    return decorate
