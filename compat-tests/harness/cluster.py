"""Brokers of Braid or of Apache Kafka, for tests, benchmarks and `./dev cluster`.

    with Cluster(brokers=3, settings={"replication.mode": "majority"}) as cluster:
        produce(cluster.bootstrap)
        cluster.brokers[1].kill()
        cluster.brokers[1].start()
"""

import contextlib
import functools
import http.client
import json
import pathlib
import resource
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Self

from harness import quiet_topics
from harness.etcd import Etcd, EtcdTls
from harness.host_network import HostNetwork
from harness.leftovers import stop_servers
from harness.network import ETCD, Host, Network, Node
from harness.products import Braid, Product, Settings
from harness.relay_network import RelayNetwork
from harness.server_process import TIMEOUT_SECONDS, ServerProcess, clean_environment, wait_until

LOG_LINES_ON_FAILURE = 30
CLIENT_PORT, CONTROLLER_PORT, INTERNAL_PORT, HTTP_PORT = 9092, 9093, 9094, 9095  # of a broker that has its own host


class ClusterBroker(ServerProcess):
    """It keeps its ports across restarts. Changes to `program`, `arguments` and `settings` take effect at the next start."""

    def __init__(self, directory: pathlib.Path, node_id: int, port: int = 0, product: Product | None = None, network: Network | None = None,
                 **popen_options: Any) -> None:
        super().__init__(directory, **popen_options)
        self.id, self.product, self._network = node_id, product or Braid(), network or Network()
        self.program, self.arguments, self.START_SECONDS = self.product.program, self.product.arguments, self.product.start_seconds
        machine = self._network.add(directory.name, node_id)
        self.port, self.internal_port, self.http_port = port or machine.port(CLIENT_PORT), machine.port(INTERNAL_PORT), machine.port(HTTP_PORT)
        self.settings: dict[str, Any] = {"node.id": node_id}
        self.before_start: Callable[[], None] = lambda: None
        self.move_to(machine)

    def move_to(self, machine: Host) -> None:
        """Takes effect at the next start."""
        self.machine, self.host, self.address = machine, machine.address, f"{machine.address}:{self.port}"
        self._internal_route = self._network.route(machine, self.internal_port)
        self.settings.update({**self.listeners(), **self.product.settings(self)})

    def listeners(self) -> dict[str, str]:
        """Where brokers can be separated, they have a listener for each other, so that clients still reach them."""
        if not self._network.is_partitionable:
            return {"listeners": f"PLAINTEXT://{self.address}"}
        return {"listeners": f"PLAINTEXT://{self.address},INTERNAL://{self.host}:{self.internal_port}",
                "advertised.listeners": f"PLAINTEXT://{self.address},INTERNAL://{self._internal_route}",
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT", "inter.broker.listener.name": "INTERNAL"}

    @functools.cached_property
    def controller_port(self) -> int:
        return self.machine.port(CONTROLLER_PORT)

    @functools.cached_property
    def controller_route(self) -> str:
        return self._network.route(self.machine, self.controller_port)

    def _properties(self) -> list[str]:
        lines = [f"{key}={value},{self.settings[key + '+']}" if key + "+" in self.settings else f"{key}={value}"
                 for key, value in self.settings.items() if value is not None and not key.endswith("+")]
        for name, number in {"{id}": self.id, "{port}": self.port, "{internal_port}": self.internal_port}.items():
            lines = [line.replace(name, str(number)) for line in lines]
        return lines

    def overrides(self) -> list[str]:
        return [f"--override={line}" for line in self._properties()]

    def write_config(self) -> pathlib.Path:
        self.directory.mkdir(exist_ok=True)
        path = self.directory / "server.properties"
        path.write_text("".join(f"{line}\n" for line in self._properties()))
        return path

    def command(self) -> list[str]:
        return [*self.machine.prefix, *self.product.command(self)]

    def is_started(self) -> bool:
        return self.product.is_started(self)

    def format(self) -> None:
        if command := self.product.format_command(self):
            done = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=self.START_SECONDS, check=False,
                                  **self._popen_options)
            assert done.returncode == 0, f"cannot format {self.directory.name}: {(done.stdout + done.stderr)[-1500:]}"

    def start(self, wait: bool = True) -> None:
        self.before_start()
        self.format()
        super().start(wait)

    def kill_and_restart(self) -> None:
        assert self.running, f"broker {self.id} has ended by itself"
        self.kill()
        self.start()

    def limit_descriptors(self, count: int) -> None:
        """As `ulimit -n`, from the next start on."""
        self._popen_options["preexec_fn"] = lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (count, count))

    def run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Runs a subcommand of Braid with this broker's configuration, until it exits."""
        return subprocess.run([self.program, *arguments, *self.overrides()], capture_output=True, text=True, check=False, timeout=TIMEOUT_SECONDS,
                              stdin=subprocess.DEVNULL, env=clean_environment())

    def http_get(self, path: str) -> str:
        with contextlib.closing(http.client.HTTPConnection(self.host, self.http_port, timeout=TIMEOUT_SECONDS)) as connection:
            connection.request("GET", path)
            return connection.getresponse().read().decode()

    def readiness(self) -> list[str]:
        """The reasons that Braid's /readyz gives; empty if the broker is ready."""
        return list(json.loads(self.http_get("/readyz"))["reasons"])

    def await_ready(self) -> None:
        wait_until(lambda: not self.readiness(), f"broker {self.id} to be ready")


class Cluster:
    """Starts when it is created. Closing it ends all its processes and deletes their data."""

    def __init__(self, brokers: int = 3, settings: Settings | None = None, broker_settings: Mapping[int, Settings] | None = None,
                 etcd_members: int = 1, partitionable: bool = False, *, product: Product | None = None, on_hosts: bool = False, start: bool = True,
                 etcd_tls: EtcdTls | None = None, first_id: int = 1, first_port: int = 0, parent_directory: str | None = None,
                 directory: pathlib.Path | None = None, **popen_options: Any) -> None:
        """What runs: `product` is Braid by default, and `etcd_members=0` gives a single Braid without etcd. `start=False` starts only etcd.

        Where: on the loopback interface by default. With `partitionable`, the servers reach each other through relays, which are too slow for benchmarks.
        With `on_hosts`, each has a network namespace and a DNS name; that needs root, and the calling thread loses the machine's network for good.

        The files are in a temporary folder of `parent_directory`, or in `directory`. There they replace those of an earlier cluster, and stay after close().
        """
        self.product, self.brokers = product or Braid(), dict[int, ClusterBroker]()
        self.cleanup = contextlib.ExitStack()  # runs when the servers have ended
        self._first_id, self._first_port, self._keeps_files, self._popen_options = first_id, first_port, bool(directory), popen_options
        self._servers: list[ServerProcess] = []
        self._has_run = False
        folder = directory or self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="braid-cluster-", dir=parent_directory))
        self.directory = pathlib.Path(folder).resolve()
        try:
            if directory:
                directory.mkdir(parents=True, exist_ok=True)
                stop_servers(directory)
            self.network = HostNetwork(self.directory) if on_hosts else RelayNetwork(self._process_ids) if partitionable else Network()
            self.cleanup.callback(self.network.close)
            self.etcd = Etcd(self.directory, etcd_members if self.product.uses_etcd else 0, etcd_tls, self.network, **popen_options)
            for member in self.etcd.members:
                self._adopt(member)
            self.etcd.start()
            endpoints = ",".join(member.url for member in self.etcd.members)
            self.settings = {"cluster.etcd.endpoints": endpoints or None, **self.product.defaults, **(settings or {})}
            self._voters = [self._create_broker() for _ in range(brokers)]
            for broker in self._voters:
                self._configure(broker, (broker_settings or {}).get(broker.id))
            if start:
                self.start_brokers()
        except BaseException:
            self.close()
            raise

    def _adopt(self, server: ServerProcess) -> None:
        self._servers.append(server)
        if self._keeps_files:
            server.wipe()
            server.log_path.write_bytes(b"")

    def _create_broker(self) -> ClusterBroker:
        node_id, port = self._first_id + len(self.brokers), self._first_port and self._first_port + len(self.brokers)
        self.brokers[node_id] = ClusterBroker(self.directory / f"broker-{node_id}", node_id, port, self.product, self.network, **self._popen_options)
        self.brokers[node_id].before_start = self._add_quiet_topics
        self._adopt(self.brokers[node_id])
        return self.brokers[node_id]

    def _add_quiet_topics(self) -> None:
        """They are placed on the brokers that exist when the first one starts."""
        brokers = list(self.brokers.values())
        if not self._has_run and isinstance(self.product, Braid):
            quiet_topics.copy_into(brokers[0].program, [broker.settings for broker in brokers], self.etcd if self.etcd.members else None)
        self._has_run = True

    def _configure(self, broker: ClusterBroker, settings: Settings | None) -> None:
        broker.settings.update({**self.product.quorum_settings(broker, self._voters), **self.settings, **(settings or {})})
        if self.network.is_partitionable and self.etcd.members:
            routes = [self.network.route(member.machine, member.port, broker.id) for member in self.etcd.members]
            broker.settings["cluster.etcd.endpoints"] = ",".join(f"{self.etcd.scheme}://{route}" for route in routes)

    @property
    def bootstrap(self) -> str:
        return ",".join(broker.address for broker in self.brokers.values())

    def add_broker(self, settings: Settings | None = None, start: bool = True) -> ClusterBroker:
        """In Kafka, it does not join the controller quorum."""
        broker = self._create_broker()
        self._configure(broker, settings)
        if start:
            broker.start()
        return broker

    def start_brokers(self) -> None:
        """Starts all brokers that are not running, at the same time."""
        stopped = [broker for broker in self.brokers.values() if not broker.running]
        for broker in stopped:
            broker.format()
        for broker in stopped:
            broker.start(wait=False)
        for broker in stopped:
            broker.await_start()

    def lease_holders(self) -> list[int]:
        """The ids of Braid's brokers that hold a lease, oldest first."""
        return [int(key) for key in self.etcd.keys(f"{self.settings.get('cluster.etcd.prefix', '/braid')}/brokers/")]

    def controller(self) -> int:
        """The id of Braid's controller, according to etcd."""
        wait_until(self.lease_holders, "a broker to hold a lease")
        return self.lease_holders()[0]

    def partition(self, one_side: Iterable[Node], other_side: Iterable[Node]) -> None:
        """Separates broker ids and ETCD from each other until heal(). Clients still reach every broker."""
        self.network.separate(one_side, other_side)

    def isolate(self, node_id: int) -> None:
        self.partition([node_id], [ETCD, *(other for other in self.brokers if other != node_id)])

    def heal(self) -> None:
        self.network.heal()

    def _process_ids(self) -> dict[int, int]:
        return {broker.id: broker.process.pid for broker in list(self.brokers.values()) if broker.process}

    def log_ends(self) -> str:
        return "\n".join(line for broker in self.brokers.values() for line in (f"--- broker {broker.id}", *broker.log().splitlines()[-LOG_LINES_ON_FAILURE:]))

    def close(self) -> None:
        """The servers are killed, unless their files stay."""
        if self._keeps_files:
            stop_servers(self.directory)
        for server in reversed(self._servers):
            server.close()
        self.cleanup.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        if isinstance(error, Exception):
            print(self.log_ends(), file=sys.stderr)
        self.close()
