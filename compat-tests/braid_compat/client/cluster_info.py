"""What a client knows about a cluster."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence

from braid_compat.client.connection import Address
from braid_compat.client.security import Security
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.schemas import api_named

LOOKUP_VERSIONS = {"metadata": range(4, 5), "find_coordinator": range(2, 3)}  # every broker since Kafka 2.0 has them


@dataclasses.dataclass
class ClusterInfo:
    """All scenarios of a run share it. It does not change after discovery.discover(), which has checked the address of each broker.

    One from undiscovered() belongs to a single client, which updates its brokers from what the bootstrap addresses report."""

    security: Security
    timeout: float
    prefix: str  # of all names in this run
    is_disposable: bool = False
    is_temporary: bool = False  # the runner has started it, with the settings of the recordings
    brokers: dict[int, Fields] = dataclasses.field(default_factory=dict)  # as in a Metadata response, by id
    controller: int = -1
    versions: dict[str, range] = dataclasses.field(default_factory=dict)  # that it advertises, by API
    features: dict[str, int] = dataclasses.field(default_factory=dict)  # the finalized level of each that it supports
    facts: dict[str, str] = dataclasses.field(default_factory=dict)  # its settings, and what else needs.tsv names
    topic_defaults: dict[str, str] = dataclasses.field(default_factory=dict)  # as far as it reports them, by the key of a topic
    hides_settings: bool = False  # the user may not describe a broker's configuration
    unanswered: dict[str, str] = dataclasses.field(default_factory=dict)  # the advertised APIs that failed during discovery, with the reason
    bootstrap: dict[int, Address] = dataclasses.field(default_factory=dict)  # by ids that no broker has; empty after discovery

    @classmethod
    def undiscovered(cls, addresses: Sequence[Address], timeout: float) -> ClusterInfo:
        """Sends nothing, so its client must be told the version of each request."""
        return cls(Security(), timeout, "", versions=dict(LOOKUP_VERSIONS), bootstrap={-2 - index: each for index, each in enumerate(addresses)})

    @property
    def may_have_authorizer(self) -> bool:
        return not self.is_temporary and self.facts.get("authorizer.class.name") != ""

    def address(self, node: int) -> Address:
        return self.bootstrap.get(node) or (self.brokers[node]["host"], self.brokers[node]["port"])

    def shared_versions(self, api: str) -> list[int]:
        """The stable versions that both the cluster and this package have, in ascending order."""
        schema = api_named(api)
        return [version for version in schema.messages[0].versions if version in self.versions.get(api, ()) and version != schema.unstable]
