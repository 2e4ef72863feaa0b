"""A broker or a cluster, of Braid or of Apache Kafka, in a temporary folder on the loopback interface."""

import contextlib
import dataclasses
import os
import pathlib
import re
from collections.abc import Iterator, Mapping
from typing import Self

from bench.processes import Failed, counter, cpu_seconds, die_with_parent
from harness.cluster import Cluster, ClusterBroker
from harness.cluster_admin import Admin
from harness.http_pages import scrape
from harness.products import LAYOUT_ONLY, Braid, Member, Product
from harness.server_process import wait_until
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


class BraidBuild(Braid):
    """With the broker's own defaults, and started from a configuration file as Kafka is."""

    def __init__(self, program: str, arguments: tuple[str, ...] = ()) -> None:
        super().__init__(os.path.abspath(program), arguments, LAYOUT_ONLY)

    def settings(self, broker: Member) -> Settings:
        return {"log.dirs": broker.directory / "data"}

    def command(self, broker: Member) -> list[str]:
        return [broker.program, "serve", "--config", str(broker.write_config()), *broker.arguments]


class Deployment:
    """Starts when it is created. Closing it kills its processes and deletes its data."""

    def __init__(self, product: Product, parent: pathlib.Path, settings: Settings, count: int = 1, environment: Mapping[str, str] | None = None,
                 volumes: Volumes | None = None) -> None:
        self._cluster = Cluster(count, settings, etcd_members=int(count > 1), product=product, start=False, parent_directory=str(parent),
                                preexec_fn=die_with_parent)
        self.folder, self.brokers, self.services = self._cluster.directory, self._cluster.brokers, self._cluster.etcd.members
        self.volumes: list[pathlib.Path] = []  # their mount points
        self.anonymous_mib_max = 0.0
        self.warmed_up: dict[str, bool] = {}  # by workload: whether its rate stopped rising
        self._settings: dict[int, Settings] = {}
        self._environment, self._volumes = environment or {}, volumes
        try:
            for broker in self.brokers.values():
                self._prepare(broker)
            self.start()
        except BaseException:
            self.close()
            raise

    def _prepare(self, broker: ClusterBroker) -> None:
        broker.directory.mkdir()
        if self._volumes:
            self._mount(broker.directory / "data", self._volumes)
        self._settings[broker.id] = broker.settings
        broker.environment.update(self._environment)
        broker.START_SECONDS *= len(self.brokers)  # they share the cores
        broker.POLL_SECONDS = 0.001 if isinstance(broker.product, Braid) else 0.2  # Braid's start takes milliseconds, and is measured

    def _mount(self, data: pathlib.Path, volumes: Volumes) -> None:
        root = data.with_name("volume") if volumes.has_room_for_others else data
        try:
            self.volumes.append(self._cluster.cleanup.enter_context(mounted(root, volumes.model, volumes.gib)))
        except VolumeError as error:
            raise Failed(str(error)) from error
        if root != data:
            (root / data.name).mkdir()
            data.symlink_to(root / data.name)

    def add_broker(self) -> int:
        """Starts one more broker of a cluster, and returns its id."""
        broker = self._cluster.add_broker(start=False)
        self._prepare(broker)
        self.start()
        return broker.id

    def start(self, changes: Settings | None = None) -> None:
        """Starts the brokers that are not running, with their first settings and these changes."""
        for broker in self.brokers.values():
            broker.settings = {**self._settings[broker.id], **(changes or {})}
        self._cluster.start_brokers()

    @property
    def broker(self) -> ClusterBroker:
        return self.brokers[1]

    @property
    def port(self) -> int:
        return self.broker.port

    @property
    def address(self) -> str:
        return self._cluster.bootstrap

    @property
    def data(self) -> pathlib.Path:
        return self.broker.directory / "data"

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
        devices = {(broker.directory / "data").stat().st_dev for broker in self.brokers.values()}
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
        return any(self.folder.glob("broker-*/data/*-delete"))

    def close(self) -> None:
        self._cluster.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
