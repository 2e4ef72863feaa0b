"""A broker or a cluster, of Braid or of Apache Kafka, in a temporary folder on the loopback interface."""

import contextlib
import dataclasses
import os
import pathlib
import re
import shutil
import tempfile
from collections.abc import Iterator, Mapping
from typing import Any, Self

from bench.processes import Failed, counter, cpu_seconds, die_with_parent
from harness import braid, servers
from harness.broker import READY
from harness.cluster_admin import Admin
from harness.etcd import Etcd
from harness.http_pages import scrape
from harness.server_process import HOST, ServerProcess, reserve_port, wait_until
from volume.limits import Model
from volume.mount import VolumeError, mounted

Settings = Mapping[str, object]
MAPPED_LOG = re.compile(r"(?:/commitlog/\S+|\.log)\n(?:.*\n)*?Rss:\s+(\d+)")  # in /proc/PID/smaps
SECTOR_BYTES = 512


@dataclasses.dataclass(frozen=True)
class Volumes:
    """Each broker keeps its data directory on such a volume of its own."""

    model: Model
    gib: int
    has_room_for_others: bool = False  # the data directory is a folder of the volume instead of its root


@dataclasses.dataclass(frozen=True)
class BraidBuild:
    """A kind of server, like TunedKafka, that leaves the start of etcd to the Deployment."""

    program: str
    arguments: tuple[str, ...] = ()
    ready = READY

    def settings(self, nodes: list[servers.Node]) -> list[Settings]:
        return [own for node in nodes for own in braid.Braid.settings([node])]

    def settings_to_join(self, node: servers.Node) -> Settings:
        """Where an added broker differs from the first one."""
        return self.settings([node])[0]

    def format(self, node: servers.Node) -> None:
        """The broker does so itself."""

    def command(self, node: servers.Node) -> list[str]:
        return [os.path.abspath(self.program), "serve", "--config", str(node.config), *self.arguments]


class KafkaProcess(servers.NodeProcess):
    """A benchmarked Kafka logs only errors, so it is asked whether it has started."""

    POLL_SECONDS = 0.2

    def is_started(self) -> bool:
        with contextlib.suppress(OSError, AssertionError):
            return any(broker["node_id"] == self.node.id for broker in Admin(self.port).metadata()["brokers"])
        return False


class Deployment:
    """Starts when it is created. Closing it kills its processes and deletes its data."""

    def __init__(self, kind: Any, parent: pathlib.Path, settings: Settings, count: int = 1, environment: Mapping[str, str] | None = None,
                 volumes: Volumes | None = None) -> None:
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=parent))
        self.brokers: dict[int, servers.NodeProcess] = {}
        self.services: list[ServerProcess] = []
        self.volumes: list[pathlib.Path] = []  # their mount points
        self.anonymous_mib_max = 0.0
        self.warmed_up: dict[str, bool] = {}  # by workload: whether its rate stopped rising
        self._settings: dict[int, Settings] = {}
        self._kind, self._environment, self._volumes = kind, environment or {}, volumes
        self._mounts = contextlib.ExitStack()
        try:
            self._start(kind, settings, count)
        except BaseException:
            self.close()
            raise

    def _start(self, kind: Any, settings: Settings, count: int) -> None:
        if count > 1 and isinstance(kind, BraidBuild):
            etcd = Etcd(self.folder, preexec_fn=die_with_parent)
            self.services += etcd.members
            etcd.start()
            settings = {"cluster.etcd.endpoints": etcd.members[0].url, **settings}
        nodes = [servers.Node(node_id, reserve_port(), self.folder / f"node-{node_id}") for node_id in range(1, count + 1)]
        for node, own in zip(nodes, kind.settings(nodes), strict=True):
            self._prepare(node, {**own, **settings}, count)
        self.start()

    def _prepare(self, node: servers.Node, settings: Settings, count: int) -> None:
        node.folder.mkdir()
        if self._volumes:
            self._mount(node.folder / "data", self._volumes)
        self._settings[node.id] = settings
        servers.write_config(node, settings)
        self._kind.format(node)
        process_class = servers.NodeProcess if isinstance(self._kind, BraidBuild) else KafkaProcess
        broker = self.brokers[node.id] = process_class(self._kind, node, preexec_fn=die_with_parent)
        broker.environment.update(self._environment)
        broker.START_SECONDS *= count  # they share the cores
        if isinstance(self._kind, BraidBuild):
            broker.POLL_SECONDS = 0.001  # its start takes milliseconds, and is measured

    def _mount(self, data: pathlib.Path, volumes: Volumes) -> None:
        root = data.with_name("volume") if volumes.has_room_for_others else data
        try:
            self.volumes.append(self._mounts.enter_context(mounted(root, volumes.model, volumes.gib)))
        except VolumeError as error:
            raise Failed(str(error)) from error
        if root != data:
            (root / data.name).mkdir()
            data.symlink_to(root / data.name)

    def add_broker(self) -> int:
        """Starts one more broker of a cluster, and returns its id."""
        count = len(self.brokers) + 1
        node = servers.Node(count, reserve_port(), self.folder / f"node-{count}")
        self._prepare(node, {**self._settings[1], **self._kind.settings_to_join(node)}, count)
        self.start()
        return node.id

    def start(self, changes: Settings | None = None) -> None:
        """Starts the brokers that are not running, with their first settings and these changes."""
        stopped = [broker for broker in self.brokers.values() if not broker.running]
        for broker in stopped:
            servers.write_config(broker.node, {**self._settings[broker.node.id], **(changes or {})})
            broker.start(wait=False)
        for broker in stopped:
            servers.wait_until_ready(broker)

    @property
    def broker(self) -> servers.NodeProcess:
        return self.brokers[1]

    @property
    def port(self) -> int:
        return self.broker.node.port

    @property
    def address(self) -> str:
        return ",".join(f"{HOST}:{broker.port}" for broker in self.brokers.values())

    @property
    def data(self) -> pathlib.Path:
        return self.broker.node.folder / "data"

    @property
    def pids(self) -> list[int]:
        return [broker.process.pid for broker in self.brokers.values() if broker.process and broker.running]

    def admin(self, node_id: int = 1) -> Admin:
        return Admin(self.brokers[node_id].port)

    def create(self, topic: str, partitions: int, configs: Settings | None = None) -> None:
        if error := self.admin().create(topic, partitions, len(self.brokers), configs=configs):
            raise Failed(f"creating the topic {topic} failed with error {error}")

    def records(self, topic: str, partitions: int, node_id: int = 1) -> int:
        """The sum of the end offsets of the partitions that one broker leads."""
        wanted = {"name": topic, "partitions": [{"partition_index": index, "timestamp": -1} for index in range(partitions)]}
        response = self.admin(node_id).call("list_offsets", 5, replica_id=-1, topics=[wanted])
        return sum(max(int(each["offset"]), 0) for each in response["topics"][0]["partitions"])

    def metric(self, name: str) -> float:
        """The sum of a metric's series. Braid needs an http.listener for this."""
        return float(scrape(self.broker).sum(name))

    def cpu_seconds(self) -> float:
        return cpu_seconds(self.pids)

    def disk_bytes_read(self) -> int:
        return sum(counter(pid, "io", "read_bytes") for pid in self.pids)

    def device_reads(self) -> tuple[int, int] | None:
        """The read operations and bytes of the block devices below the data directories. None on a file system that shows no device."""
        devices = {(broker.node.folder / "data").stat().st_dev for broker in self.brokers.values()}
        files = [pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat") for device in devices]
        if not all(file.exists() for file in files):
            return None
        counters = [file.read_text().split() for file in files]
        return sum(int(each[0]) for each in counters), sum(int(each[2]) for each in counters) * SECTOR_BYTES

    def memory_mib(self, line: str = "VmRSS") -> float:
        """Of the largest broker."""
        return max((counter(pid, "status", line) for pid in self.pids), default=0) / 1024

    def sample_memory(self) -> None:
        """The kernel records no peak that leaves out the pages of mapped files."""
        self.anonymous_mib_max = max(self.anonymous_mib_max, self.memory_mib("RssAnon"))

    def files(self) -> Iterator[pathlib.Path]:
        return (pathlib.Path(folder, name) for folder, _, names in os.walk(self.folder) for name in names)

    def evict(self) -> None:
        """Drops its clean files from the page cache. Braid unmaps their pages soon after the last read, and only then can they go."""
        def has_mapped_pages(pid: int) -> bool:
            return any(map(int, MAPPED_LOG.findall(pathlib.Path(f"/proc/{pid}/smaps").read_text())))

        wait_until(lambda: not any(map(has_mapped_pages, self.pids)), "the broker to unmap its files")
        for path in self.files():
            with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def is_deleting(self) -> bool:
        """Whether Kafka still has the directories of a deleted topic."""
        return any(self.folder.glob("node-*/data/*-delete"))

    def close(self) -> None:
        for server in (*self.brokers.values(), *self.services):
            server.kill()
        self._mounts.close()
        if self.folder.exists():
            shutil.rmtree(self.folder)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
