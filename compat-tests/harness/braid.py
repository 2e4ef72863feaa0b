"""Braid as a kind of server for servers.start(), like kafka.Kafka."""

import json
import pathlib
import shutil

from harness import servers
from harness.broker import LAYOUT, LOOPS, PROGRAM, READY
from harness.etcd import Etcd


def start_etcd(directory: pathlib.Path) -> str:
    """Starts one member that servers.stop() finds in `directory`, and returns its URL."""
    if shutil.which("etcd") is None:
        raise servers.CannotStart("etcd is missing: apt-get install etcd-server")
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir()
    member, = Etcd(directory, start_new_session=True).members
    member.start(wait=False)
    (directory / "nodes.json").write_text(json.dumps([servers.entry(member, member.port, 1)]))
    servers.wait_until_ready(member)
    return member.url


class Braid:
    """With the broker's own defaults, as benchmarks need it."""

    name = "braid"
    ready = READY

    @staticmethod
    def settings(nodes):
        """For several nodes this starts etcd, which servers.stop() ends after them."""
        cluster = {}
        if len(nodes) > 1:
            cluster = {"cluster.etcd.endpoints": start_etcd(nodes[0].folder.parent / "services"), "http.listener": "127.0.0.1:0"}
        layout = {"storage.layout": LAYOUT} if LAYOUT else {}
        for node in nodes:
            yield {"node.id": node.id, "listeners": f"PLAINTEXT://127.0.0.1:{node.port}", "log.dirs": node.folder / "data", **layout, **cluster}

    @staticmethod
    def format(node):
        """The broker does so itself."""

    @staticmethod
    def command(node):
        return [str(PROGRAM), "serve", "--config", str(node.config)]


class BraidUnderTest(Braid):
    """With the tests' number of event loops."""

    @staticmethod
    def settings(nodes):
        return [{**own, "loop.threads": LOOPS} for own in Braid.settings(nodes)]
