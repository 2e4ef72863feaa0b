"""Faults for three brokers and three etcd members. No replication mode may lose a record in any of them, or in any two at once."""

from collections.abc import Callable
from typing import NamedTuple

from harness.cluster import Cluster, ClusterBroker
from harness.network import ETCD


class Fault(NamedTuple):
    name: str
    inject: Callable[[Cluster, ClusterBroker], None]
    stays_writable: bool  # `sync` and `majority` must accept writes again while it lasts
    needs_healthy_cluster: bool = False


def _others(cluster: Cluster, victim: ClusterBroker) -> list[int]:
    return [node_id for node_id in cluster.brokers if node_id != victim.id]


def _kill(cluster: Cluster, node_ids: list[int]) -> None:
    for node_id in node_ids:
        cluster.brokers[node_id].kill()


def _stop(_cluster: Cluster, victim: ClusterBroker) -> None:
    code = victim.stop()
    assert code == 0, f"broker {victim.id} exited with {code}"


def _replace_disk(cluster: Cluster, victim: ClusterBroker) -> None:
    _stop(cluster, victim)  # `async` does not survive the loss of a leader's disk
    victim.wipe()


FAULTS = (
    Fault("kill -9", lambda _, victim: victim.kill(), True),
    Fault("isolation", lambda cluster, victim: cluster.isolate(victim.id), True),
    Fault("SIGSTOP", lambda _, victim: victim.pause(), True),
    Fault("etcd loses its leader", lambda cluster, _: cluster.etcd.leader().kill(), True, needs_healthy_cluster=True),
    Fault("kill -9 of all brokers", lambda cluster, _: _kill(cluster, list(cluster.brokers)), False),
    Fault("new disk", _replace_disk, True, needs_healthy_cluster=True),
    Fault("partition from the brokers", lambda cluster, victim: cluster.partition([victim.id], _others(cluster, victim)), False),
    Fault("partition from etcd", lambda cluster, victim: cluster.partition([victim.id], [ETCD]), True),
    Fault("partition from one broker", lambda cluster, victim: cluster.partition([victim.id], _others(cluster, victim)[:1]), True),
    Fault("etcd down", lambda cluster, _: cluster.etcd.kill(), False),
    Fault("kill -9 of two brokers", lambda cluster, victim: _kill(cluster, _others(cluster, victim)), False),
    Fault("SIGTERM", _stop, True, needs_healthy_cluster=True),
)


def repair(cluster: Cluster) -> None:
    for broker in cluster.brokers.values():
        assert broker.process and broker.process.poll() in (None, 0, -9), f"broker {broker.id} crashed"
        broker.resume()
    cluster.heal()
    cluster.etcd.start()
    cluster.start_brokers()
