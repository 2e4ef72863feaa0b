"""Network partitions without privileges: connections pass through relays, which hold back the bytes between separated nodes."""

import contextlib
import functools
import os
import pathlib
import re
import socket
import threading
from collections.abc import Callable, Iterable, Mapping

from harness.network import Host, Network, Node
from harness.server_process import HOST

Link = Callable[[], frozenset[Node | None]]  # gives the two ends of a connection


def socket_name(local_port: int, remote_port: int) -> str | None:
    """What /proc/PID/fd calls a connected socket. Java's IPv4 connections are listed in tcp6."""
    tables = "".join(path.read_text() for path in pathlib.Path("/proc/net").glob("tcp*"))
    found = re.search(rf":{local_port:04X} \w+:{remote_port:04X}(?: +\S+){{6}} +([1-9]\d*)", tables)
    return f"socket:[{found[1]}]" if found else None


def has_descriptor(pid: int, name: str) -> bool:
    with contextlib.suppress(OSError):  # the process may end, and descriptors may close
        for descriptor in os.listdir(f"/proc/{pid}/fd"):
            with contextlib.suppress(OSError):
                if os.readlink(f"/proc/{pid}/fd/{descriptor}") == name:
                    return True
    return False


class RelayNetwork(Network):
    """As with dropped packets, a separated connection stays open and silent, and its bytes arrive after heal()."""

    is_partitionable = True

    def __init__(self, process_ids: Callable[[], Mapping[int, int]]) -> None:
        """`process_ids` gives the running brokers' process ids by broker id. Nobody else may use the relays."""
        self._process_ids = process_ids
        self._separated: set[frozenset[Node]] = set()
        self._healed = threading.Condition()
        self._listeners: list[socket.socket] = []

    def route(self, target: Host, port: int, source: Node | None = None) -> str:
        """Starts a relay. Naming its only user saves a slow lookup for each connection."""
        listener = socket.create_server((HOST, 0))
        self._listeners.append(listener)
        threading.Thread(target=self._accept, args=(listener, target.node, port, source), daemon=True).start()
        return f"{HOST}:{listener.getsockname()[1]}"

    def separate(self, one_side: Iterable[Node], other_side: Iterable[Node]) -> None:
        others = list(other_side)
        with self._healed:
            self._separated.update(frozenset((one, other)) for one in one_side for other in others)

    def heal(self) -> None:
        with self._healed:
            self._separated.clear()
            self._healed.notify_all()

    def close(self) -> None:
        self.heal()
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def _accept(self, listener: socket.socket, target: Node, port: int, source: Node | None) -> None:
        with contextlib.suppress(OSError):  # close() ends the loop
            while True:
                threading.Thread(target=self._serve, args=(listener.accept()[0], target, port, source), daemon=True).start()

    def _serve(self, client: socket.socket, target: Node, port: int, source: Node | None) -> None:
        with client, contextlib.suppress(OSError):  # either end may be gone
            ports = client.getpeername()[1], client.getsockname()[1]
            link = functools.cache(lambda: frozenset((source or self._owner(*ports), target)))
            self._await_link(link)
            with socket.create_connection((HOST, port)) as server:
                responses = threading.Thread(target=self._copy, args=(server, client, link), daemon=True)
                responses.start()
                self._copy(client, server, link)
                responses.join()

    def _owner(self, local_port: int, remote_port: int) -> Node | None:
        name = socket_name(local_port, remote_port)
        return next((node for node, pid in self._process_ids().items() if name and has_descriptor(pid, name)), None)

    def _copy(self, source: socket.socket, sink: socket.socket, link: Link) -> None:
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 18):
                self._await_link(link)
                sink.sendall(data)
        self._await_link(link)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def _await_link(self, link: Link) -> None:
        if self._separated:
            ends = link()
            with self._healed:
                self._healed.wait_for(lambda: ends not in self._separated)
