"""The cluster that the failures strike: three brokers, each on a host of its own. Servers find each other by name, and clients use addresses."""

from collections.abc import Sequence

from harness.cluster import CONTROLLER_PORT, INTERNAL_PORT, Cluster
from harness.cluster_admin import Admin
from harness.faults import Faults
from harness.host_network import HostNetwork
from harness.network import ETCD
from harness.products import Product, Settings
from harness.server_process import wait_until

IDS = (1, 2, 3)
# Few internal partitions keep the load low. Everything that affects failover has its default.
SETTINGS = {"min.insync.replicas": 2, "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0}
Leaderships = dict[tuple[str, int], tuple[int, int, frozenset[int]]]  # by topic and partition: the leader, its epoch and the ISR


class ThreeHosts(Cluster):
    """In Braid, broker 1 is the controller, and `faults` are those of its disks. The first etcd member leads, and is the one that all brokers use."""

    network: HostNetwork

    def __init__(self, product: Product, settings: Settings | None = None, etcd_members: int = 3, has_second_directory: bool = False) -> None:
        """A second directory belongs to broker 1, and is cordoned."""
        super().__init__(len(IDS), {**SETTINGS, **(settings or {})}, etcd_members=etcd_members, product=product, on_hosts=True, start=False)
        self.hosts = {node_id: broker.machine for node_id, broker in self.brokers.items()}
        if has_second_directory:
            first, second = self.brokers[1].directory, self.directory / "second-disk"
            self.brokers[1].settings |= {"log.dirs": f"{first},{second}", "cordoned.log.dirs": second}
        try:
            if product.uses_etcd:
                self._start_braid()
            else:
                self.start_brokers()
        except BaseException:
            self.close()
            raise

    def _start_braid(self) -> None:
        self.faults_of = {node_id: self.cleanup.enter_context(Faults()) for node_id in IDS}
        self.faults = self.faults_of[1]
        for node_id, faults in self.faults_of.items():
            self.brokers[node_id].environment.update(faults.environment)
        first = self.etcd.members[0]
        transfer = {"targetID": first.call("maintenance/status", {})["header"]["member_id"]}

        def first_leads() -> bool:
            self.etcd.leader().call("maintenance/transfer-leadership", transfer)
            return first.is_leader()

        wait_until(first_leads, "the first etcd member to lead")
        for broker in self.brokers.values():
            broker.start()
        for broker in self.brokers.values():
            broker.await_ready()

    def admin(self, node_id: int) -> Admin:
        return Admin(self.brokers[node_id].port, self.brokers[node_id].host)

    def leaderships(self, node_id: int) -> Leaderships:
        """As this broker sees them."""
        return {(topic["name"], each["partition_index"]): (each["leader_id"], each["leader_epoch"], frozenset(each["isr_nodes"]))
                for topic in self.admin(node_id).metadata(None)["topics"] for each in topic["partitions"]}

    def cut_from_quorum(self, node_id: int) -> None:
        """Separates a broker from etcd, or from Kafka's other controllers."""
        if self.etcd.members:
            self.partition([node_id], [ETCD])
        else:
            self.network.cut(self.hosts[node_id], [host for other, host in self.hosts.items() if other != node_id], CONTROLLER_PORT)

    def cut_from_peers(self, node_id: int, peers: Sequence[int]) -> None:
        self.network.cut(self.hosts[node_id], [self.hosts[peer] for peer in peers], INTERNAL_PORT)

    def lose_peer_packets(self, node_id: int, share: float) -> None:
        self.network.cut(self.hosts[node_id], [host for other, host in self.hosts.items() if other != node_id], INTERNAL_PORT, share)

    def kill_node(self, node_id: int) -> None:
        """The etcd member with the same number dies too. Other servers get no more responses. Clients find their connections reset, unless it was unplugged."""
        if self.etcd.members:
            member = self.etcd.members[node_id - 1]
            self.network.unplug(member.machine)
            member.kill()
        self.isolate(node_id)
        self.brokers[node_id].kill()
