"""Three brokers of Braid or of Apache Kafka behind one interface, for benchmark.py."""

import contextlib
import dataclasses
import pathlib
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence

from harness import kafka, servers
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.server_process import ServerProcess, reserve_port

TOPIC_ALREADY_EXISTS = 36
SETTLE_SECONDS_MAX = 900  # Kafka creates a directory and several files for each replica
SETTINGS = {"log.retention.ms": -1}  # the probes carry an old timestamp
# As in `braid compare`. Kafka's failure detection keeps its defaults, as does Braid's.
KAFKA_TUNING = {"num.io.threads": 16, "socket.receive.buffer.bytes": -1, "socket.send.buffer.bytes": -1, "log.index.size.max.bytes": 65536,
                "log.initial.task.delay.ms": 0, "log.segment.delete.delay.ms": 100,
                # A fetcher fsyncs its partitions one after another.
                "num.replica.fetchers": 4, "replica.socket.receive.buffer.bytes": -1}


@dataclasses.dataclass
class ComparedCluster:
    brokers: Mapping[int, ServerProcess]
    ports: Mapping[int, int]
    services: Sequence[ServerProcess]
    durable_topic: str
    buffered_topic: str
    modes: Mapping[str, list[str]]  # the topic configs of each replication mode

    def admin(self, node_id: int) -> Admin:
        return Admin(self.ports[node_id])

    def controller(self) -> int:
        return self.admin(1).controller()

    def create(self, topic: str, partitions: int) -> None:
        """Creates the topic unless it exists. Kafka refuses a request for 10,000 partitions and a config, so it takes two."""
        error = self.admin(1).create(topic, partitions // 2, 3, configs={"min.insync.replicas": 2}) or self.admin(1).grow(topic, partitions)
        if error not in (0, TOPIC_ALREADY_EXISTS):
            raise RuntimeError(f"creating {topic} failed with error {error}")
        self.await_in_sync(topic, partitions)

    def await_in_sync(self, topic: str, partitions: int) -> None:
        deadline = time.monotonic() + SETTLE_SECONDS_MAX
        for admin in map(self.admin, self.ports):
            while len(admin.stored(topic)) < partitions or any(len(partition["isr_nodes"]) < 3 for partition in admin.partitions(topic)):
                if time.monotonic() > deadline:
                    raise RuntimeError(f"{topic} was not fully replicated within {SETTLE_SECONDS_MAX} s")
                time.sleep(0.5)


@contextlib.contextmanager
def braid_cluster(parent_directory: str) -> Iterator[ComparedCluster]:
    with Cluster(3, defaults=SETTINGS, parent_directory=parent_directory) as cluster:
        yield ComparedCluster(cluster.brokers, {broker.id: broker.port for broker in cluster.brokers.values()}, cluster.etcd.members,
                              "flush.mode=sync", "flush.mode=async", {"majority": ["replication.mode=majority"], "sync": []})


@contextlib.contextmanager
def kafka_cluster(parent_directory: str) -> Iterator[ComparedCluster]:
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kafka-cluster-", dir=parent_directory))).resolve()
        nodes = [servers.Node(node_id, reserve_port(), directory / f"node-{node_id}") for node_id in (1, 2, 3)]
        for node, own in zip(nodes, kafka.Kafka.settings(nodes), strict=True):
            node.folder.mkdir()
            servers.write_config(node, {**own, **SETTINGS, **KAFKA_TUNING})
            kafka.Kafka.format(node)
        brokers = {node.id: stack.enter_context(contextlib.closing(servers.NodeProcess(kafka.Kafka, node))) for node in nodes}
        for broker in brokers.values():
            broker.start(wait=False)
        for broker in brokers.values():
            broker.await_start()
        yield ComparedCluster(brokers, {node.id: node.port for node in nodes}, [], "flush.messages=1", f"flush.messages={2**63 - 1}", {"sync": []})
