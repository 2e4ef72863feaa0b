#!/usr/bin/env python3
"""A broker of ours by the same two calls as Kafka: `braid.py start DIR N PORT key=value…` and `braid.py stop DIR`."""

import os
import pathlib
import shutil

import servers

PROGRAM = os.environ.get("BRAID_PROGRAM", pathlib.Path(__file__).resolve().parents[2] / "build/release/braid")


class Etcd:
    """One member, for a cluster of brokers."""

    ready = "ready to serve client requests"

    @staticmethod
    def settings(nodes: list[servers.Node]) -> list[dict[str, object]]:
        return [{} for _ in nodes]

    @staticmethod
    def format(node: servers.Node) -> None:
        if shutil.which("etcd") is None:
            raise servers.CannotStart("etcd is missing: apt-get install etcd-server")

    @staticmethod
    def command(node: servers.Node) -> list[str]:
        clients, peers = (f"http://127.0.0.1:{port}" for port in (node.port, *servers.free_ports(1)))
        return ["etcd", "--data-dir=data", f"--listen-client-urls={clients}", f"--advertise-client-urls={clients}", f"--listen-peer-urls={peers}",
                f"--initial-advertise-peer-urls={peers}", f"--initial-cluster=default={peers}"]


class Braid:
    name = "braid"
    ready = "Transitioning from RECOVERY to RUNNING"

    @staticmethod
    def settings(nodes):
        """For several nodes this starts etcd, which servers.stop() ends after them."""
        cluster = {}
        if len(nodes) > 1:
            port, = servers.start(Etcd, nodes[0].folder.parent / "services", 1, 0, {})
            cluster = {"cluster.etcd.endpoints": f"http://127.0.0.1:{port}", "http.listener": "127.0.0.1:0"}
        layout = {"storage.layout": os.environ["BRAID_LAYOUT"]} if "BRAID_LAYOUT" in os.environ else {}
        for node in nodes:
            yield {"node.id": node.id, "listeners": f"PLAINTEXT://127.0.0.1:{node.port}", "log.dirs": node.folder / "data", **layout, **cluster}

    @staticmethod
    def format(node):
        """The broker does so itself."""

    @staticmethod
    def command(node):
        return [str(PROGRAM), "serve", "--config", str(node.config)]


if __name__ == "__main__":
    servers.command_line(Braid, "braid.py")
