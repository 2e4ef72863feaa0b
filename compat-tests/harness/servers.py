"""Brokers that outlive the call that started them. A folder holds what belongs to them: per node its configuration, log and data, and
`nodes.json`, which tells the processes that were started here from any other."""

import dataclasses
import json
import os
import pathlib
import shutil
import signal
import sys
import threading
import time
from collections.abc import Mapping
from typing import Any

from harness.server_process import ServerProcess, reserve_port

STOP_SECONDS = 30  # then it is killed
POLL_SECONDS = 0.05


class CannotStart(Exception):
    """The text says why, with the end of the log."""


@dataclasses.dataclass
class Node:
    """What a broker of ours or of Kafka's needs to know about itself."""

    id: int
    port: int
    folder: pathlib.Path

    @property
    def config(self):
        return self.folder / "server.properties"

    @property
    def log(self):
        return self.folder / "broker.log"


class NodeProcess(ServerProcess):
    """One node of a kind of server: kafka.Kafka or braid.Braid."""

    START_SECONDS = 120  # a JVM on a loaded machine takes tens of seconds

    def __init__(self, kind: Any, node: Node, **popen_options: Any) -> None:
        super().__init__(node.folder, node.log, cwd=node.folder, **popen_options)
        self.kind, self.node, self.port = kind, node, node.port

    def command(self) -> list[str]:
        return list(self.kind.command(self.node))

    def is_started(self) -> bool:
        return self.kind.ready in self.log()


def write_config(node: Node, settings: Mapping[str, object]) -> None:
    """In values, {id} and {port} stand for the node's. The value of `KEY+` is appended to the list in `KEY`."""
    settings = {key: f"{value},{settings[key + '+']}" if key + "+" in settings else value for key, value in settings.items() if not key.endswith("+")}
    text = "".join(f"{key}={value}\n" for key, value in settings.items())
    node.config.write_text(text.replace("{id}", str(node.id)).replace("{port}", str(node.port)))


def launch(kind: Any, node: Node) -> NodeProcess:
    """Starts one node in a session of its own, without waiting for it."""
    server = NodeProcess(kind, node, start_new_session=True)
    server.start(wait=False)
    return server


def entry(server: ServerProcess, port: int, node_id: int) -> dict[str, Any]:
    """The entry of a running server in nodes.json."""
    assert server.process is not None
    return {"pid": server.process.pid, "born": birth(server.process.pid), "port": port, "id": node_id}


def start(kind, directory, count, first_port, settings, first_id=1):
    """Starts `count` nodes in an empty folder, waits until all are ready, and returns their ports. `first_port` 0 takes free ones.
    `settings` stand above what `kind` sets."""
    directory = pathlib.Path(directory).resolve()
    if (directory / "nodes.json").exists():
        raise CannotStart(f"{directory} has nodes already: stop them first")
    ports = [first_port + i for i in range(count)] if first_port else [reserve_port() for _ in range(count)]
    nodes = [Node(id, port, directory / f"node-{id}") for id, port in enumerate(ports, first_id)]
    for node in nodes:
        shutil.rmtree(node.folder, ignore_errors=True)
        node.folder.mkdir(parents=True)
    started = []
    try:
        for node, own in zip(nodes, kind.settings(nodes)):
            write_config(node, {**own, **settings})
            kind.format(node)
        for node in nodes:
            started.append(launch(kind, node))
            (directory / "nodes.json").write_text(json.dumps([entry(each, each.port, each.node.id) for each in started]))
        for server in started:
            wait_until_ready(server)
    except BaseException:
        stop(directory)
        raise
    return ports


def kill_and_restart(kind: Any, directory: pathlib.Path) -> None:
    """Sends SIGKILL to the folder's first node, which this process started, and starts it again on its data."""
    record = directory / "nodes.json"
    first, *others = json.loads(record.read_text())
    if not alive(first):
        raise CannotStart(f"node {first['id']} has ended by itself")
    os.kill(first["pid"], signal.SIGKILL)
    os.waitpid(first["pid"], 0)
    node = Node(first["id"], first["port"], directory / f"node-{first['id']}")
    node.log.replace(node.log.with_suffix(".killed.log"))
    restarted = launch(kind, node)
    record.write_text(json.dumps([entry(restarted, node.port, node.id), *others]))
    wait_until_ready(restarted)


def stop(directory):
    """Ends the nodes of the folder, then the servers that they depend on, in its subfolder `services`. Its files stay."""
    for pattern in ("nodes.json", "services/nodes.json"):
        for record in pathlib.Path(directory).resolve().glob(pattern):
            stop_recorded(record)


def stop_recorded(record: pathlib.Path) -> None:
    """Kills the processes that do not end in time."""
    nodes = json.loads(record.read_text())
    for number, seconds in ((signal.SIGTERM, STOP_SECONDS), (signal.SIGKILL, STOP_SECONDS)):
        for node in filter(alive, nodes):
            os.kill(node["pid"], number)
        end = time.monotonic() + seconds
        while any(map(alive, nodes)) and time.monotonic() < end:
            threading.Event().wait(POLL_SECONDS)
    record.unlink()


def wait_until_ready(server: ServerProcess) -> None:
    try:
        server.await_start()
    except AssertionError:
        tail = "\n".join(server.log().splitlines()[-15:])
        raise CannotStart(f"{server.directory.name} did not become ready within {server.START_SECONDS} s, or ended:\n{tail}") from None


def birth(pid):
    """When the process began, in clock ticks since boot: a process id alone may be another's by now. None if it has ended."""
    try:
        fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except (FileNotFoundError, ProcessLookupError):
        return None
    return None if fields[0] == "Z" else fields[19]


def alive(node):
    try:
        os.waitpid(node["pid"], os.WNOHANG)  # if it is a child of this very call
    except ChildProcessError:
        pass
    return birth(node["pid"]) == node["born"]


def command_line(kind, program):
    """`start DIR N PORT key=value…` and `stop DIR`."""
    usage = f"usage: {program} start DIR N PORT key=value… | stop DIR   (PORT 0: free ones; prints host:port of every node)"
    match sys.argv[1:]:
        case ["stop", directory]:
            stop(directory)
        case ["start", directory, count, port, *settings] if count.isdigit() and port.isdigit() and all("=" in each for each in settings):
            try:
                ports = start(kind, directory, int(count), int(port), dict(each.split("=", 1) for each in settings))
            except CannotStart as reason:
                sys.exit(f"{program}: {reason}")
            print(",".join(f"127.0.0.1:{port}" for port in ports))
        case _:
            sys.exit(usage)
