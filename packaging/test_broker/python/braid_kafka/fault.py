"""A fault that a test has injected into its broker."""

import json
from collections.abc import Callable
from typing import Self


class Fault:
    """Returned by Broker.fault(). As a context manager, it calls clear()."""

    def __init__(self, name: str, run: Callable[..., str], is_down: Callable[[], bool]) -> None:
        self.name = name
        self._run = run
        self._is_down = is_down
        self._final_hits: int | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.clear()

    def hits(self) -> int:
        """How many requests it has struck. Raises BrokerError if the broker has stopped since, unless the fault was cleared before."""
        return self._final_hits if self._final_hits is not None else int(json.loads(self._run("list", self.name))[0]["hits"])

    def clear(self) -> None:
        """Removes the fault, and releases the responses that it delays."""
        if self._final_hits is None and not self._is_down():
            for cleared in json.loads(self._run("clear", "--if-exists", self.name)):
                self._final_hits = cleared["hits"]
