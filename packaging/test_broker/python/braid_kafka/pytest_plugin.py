"""The fixture `braid_broker`. pytest finds this module through the package's entry point."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from braid_kafka.broker import Broker


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "braid(topics=..., settings=..., timeout=...): the arguments of the Broker in the fixture braid_broker")


@pytest.fixture
def braid_broker(request: pytest.FixtureRequest) -> Iterator[Broker]:
    """A running broker for this test alone, configured by the closest `braid` marker. The report of a failed test shows its log."""
    marker = request.node.get_closest_marker("braid")
    with Broker(*marker.args, **marker.kwargs) if marker else Broker() as broker:
        yield broker
        request.node.add_report_section("teardown", "broker log", broker.log())
