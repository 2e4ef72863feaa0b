"""Features, and the scenarios that belong to them."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable

from braid_compat.checks.context import Context

Script = Callable[[Context], None]


@dataclasses.dataclass(frozen=True)
class Check:
    """A scenario of the core or of a feature."""

    name: str
    feature: str
    level: str
    impact: str  # what an application would notice if it fails
    script: Script
    optional_apis: tuple[str, ...]
    is_cluster_wide = False
    ends_transactions = False  # the runner serializes only strict scenarios, which compare the exact error codes


class Feature:
    """A part of the core, or an optional feature.

    The broker offers a feature if it lists any of `apis` (or none are given), and `probe` does not raise context.NotSupported.
    A feature that is offered must pass all its scenarios."""

    def __init__(self, name: str, level: str, apis: tuple[str, ...] = (), probe: Script | None = None) -> None:
        self.name, self.level, self.apis, self.probe = name, level, apis, probe
        self.checks: list[Check] = []

    def scenario(self, name: str, impact: str, optional_apis: tuple[str, ...] = ()) -> Callable[[Script], Script]:
        """A decorator that adds a scenario. It is "not supported" on a broker that lacks one of `optional_apis`, which does not fail the feature."""
        def add(script: Script) -> Script:
            self.checks.append(Check(name, self.name, self.level, impact, script, optional_apis))
            return script

        return add
