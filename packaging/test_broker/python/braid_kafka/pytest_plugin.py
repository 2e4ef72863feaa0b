"""The fixture `braid_broker`. pytest finds this module through the package's entry point."""

import inspect
from collections.abc import Iterator, Mapping
from typing import Any

import pytest

from braid_kafka.broker import SETTINGS_ADVICE, Broker, topic_list


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "braid(topics=..., settings=..., timeout=..., port=...): the arguments of the Broker in the fixture braid_broker")


def _markers(test: pytest.Item) -> Iterator[Any]:
    """The closest comes first. pytest itself lists a parameter's markers after the function's, and a class's after those that it inherits."""
    for node in reversed(test.listchain()):
        markers = list(node.own_markers)
        if hasattr(node, "callspec"):
            markers = [*node.callspec.marks, *markers]
        if isinstance(node, pytest.Class):
            declared = [vars(each).get("pytestmark", []) for each in node.obj.__mro__]
            markers = [*(marker for each in declared for marker in (each if isinstance(each, list) else [each])), *markers]
        yield from (marker for marker in markers if marker.name == "braid")


def _merged_arguments(test: pytest.Item) -> dict[str, Any]:
    merged: dict[str, Any] = {"topics": [], "settings": {}}
    for marker in _markers(test):
        arguments = dict(inspect.signature(Broker).bind(*marker.args, **marker.kwargs).arguments)
        topics, settings = arguments.pop("topics", ()), arguments.pop("settings", None) or {}
        if not isinstance(settings, Mapping):
            raise TypeError(SETTINGS_ADVICE)
        # Of two topics with one name, the broker creates the first.
        merged = {**arguments, **merged, "topics": list(dict.fromkeys([*merged["topics"], *topic_list(topics)])),
                  "settings": {**settings, **merged["settings"]}}
    return merged


@pytest.fixture
def braid_broker(request: pytest.FixtureRequest) -> Iterator[Broker]:
    """A running broker for this test alone, configured by all its `braid` markers. The report of a failed test shows its log."""
    with Broker(**_merged_arguments(request.node)) as broker:
        yield broker
        request.node.add_report_section("teardown", "broker log", broker.log())
