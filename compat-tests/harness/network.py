"""Where a cluster's servers run. Here all share the loopback interface; relay_network and host_network can separate them."""

import dataclasses
import pathlib
from collections.abc import Iterable

from harness.server_process import HOST, reserve_port

ETCD = "etcd"  # stands for all members of etcd
Node = int | str  # a broker's id, or ETCD


@dataclasses.dataclass(frozen=True)
class Host:
    node: Node | None
    name: str = HOST
    address: str = HOST
    namespace: pathlib.Path | None = None

    @property
    def prefix(self) -> list[str]:
        """The words that run a command on this host."""
        return ["nsenter", f"--net={self.namespace}"] if self.namespace else []

    def port(self, usual: int) -> int:
        """The usual port of a service if this host has its own ports, or else a free one."""
        return usual if self.namespace else reserve_port()


class Network:
    is_partitionable = False

    def add(self, name: str, node: Node | None = None) -> Host:
        """The host for a new server."""
        return Host(node)

    def route(self, target: Host, port: int, source: Node | None = None) -> str:
        """The host:port at which other servers, or only `source`, reach a port of `target`."""
        return f"{target.name}:{port}"

    def separate(self, one_side: Iterable[Node], other_side: Iterable[Node]) -> None:
        raise AssertionError("this needs Cluster(partitionable=True) or Cluster(on_hosts=True)")

    def heal(self) -> None:
        """Ends all separations."""

    def close(self) -> None:
        """Releases its sockets and mounts."""
