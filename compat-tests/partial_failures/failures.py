"""The failures. Each strikes the node that is the controller, which also leads a third of the partitions and coordinators."""

import dataclasses
import subprocess
import time
from collections.abc import Callable

from harness.cluster import INTERNAL_PORT
from harness.http_pages import Page
from harness.server_process import TIMEOUT_SECONDS, clean_environment, wait_until
from partial_failures import slow_parties
from partial_failures.limits import GOAL_SECONDS, NO_GAP_SECONDS, RECOVERY_SECONDS
from partial_failures.three_hosts import IDS, ThreeHosts

UNHEALTHY = 10  # the exit code of `braid cluster describe`
STRAY_REQUESTS_PER_SECOND_MAX = 100  # to a broker that leads nothing; a consumer that spins sends thousands
Step = Callable[[ThreeHosts, int], None]


@dataclasses.dataclass(frozen=True)
class Failure:
    title: str
    inject: Step | None = None
    prepare: Step | None = None  # on Braid, under traffic, before the gaps count
    inject_in_braid: Step | None = None  # for a failure that does not apply to Kafka
    check: Step | None = None  # on Braid, while the failure lasts
    repair: Step | None = None  # on Braid, besides healing the network; it also checks the recovery
    goal_seconds: float | None = GOAL_SECONDS
    writes_goal_seconds: float | None = None  # a stricter one, for writes and reads
    losers: tuple[int, ...] = (1,)  # the brokers that may lose leaderships of the clients' topics; without any, no ISR may change either
    has_second_directory: bool = False
    resumes_together: bool = False  # reads and transactions must not wait much longer than writes
    tunes_clients: bool = False  # with the timeouts that the manual recommends


def others(victim: int) -> list[int]:
    return [node_id for node_id in IDS if node_id != victim]


def isolate(cluster: ThreeHosts, victim: int) -> None:
    cluster.cut_from_quorum(victim)
    cluster.cut_from_peers(victim, others(victim))


def cut_one_way(cluster: ThreeHosts, victim: int) -> None:
    """In Braid, the victim has the lower id, so it has opened the replication stream, which survives."""
    cluster.network.block(cluster.hosts[others(victim)[0]], cluster.hosts[victim], INTERNAL_PORT)


def block_peers(cluster: ThreeHosts, victim: int) -> None:
    """In Braid, the victim has the lowest id, so all its replication streams survive."""
    for caller in others(victim):
        cluster.network.block(cluster.hosts[caller], cluster.hosts[victim], INTERNAL_PORT)


def kill_with_dns(ignored_share: float) -> Step:
    def inject(cluster: ThreeHosts, victim: int) -> None:
        cluster.network.dns.ignored_share = ignored_share
        cluster.kill_node(victim)
    return inject


def unplug(cluster: ThreeHosts, victim: int) -> None:
    cluster.network.unplug(cluster.hosts[victim])
    cluster.kill_node(victim)


def check_unready(cluster: ThreeHosts, victim: int) -> None:
    assert cluster.brokers[victim].readiness(), f"broker {victim} claims to be ready"
    assert "has lost" not in cluster.brokers[victim].log(), f"broker {victim} claims that records were lost"


def check_clients_have_left(cluster: ThreeHosts, victim: int) -> None:
    def requests() -> float:
        return float(Page(cluster.brokers[victim].http_get("/metrics")).sum("kafka_network_requestmetrics_requests_total"))

    check_unready(cluster, victim)
    began, before = time.monotonic(), requests()
    time.sleep(2)
    rate = (requests() - before) / (time.monotonic() - began)
    assert rate < STRAY_REQUESTS_PER_SECOND_MAX, f"broker {victim} gets {rate:.0f} requests a second"


def check_leads_nothing(cluster: ThreeHosts, victim: int) -> None:
    topics = cluster.admin(victim).metadata(None)["topics"]
    assert all(partition["leader_id"] != victim for topic in topics for partition in topic["partitions"]), f"broker {victim} still leads"
    assert len(set(isr_count(cluster, victim))) == 1, f"broker {victim} has left an ISR"


def check_isolation(cluster: ThreeHosts, victim: int) -> None:
    check_unready(cluster, victim)
    logs = "".join(cluster.brokers[node_id].log() for node_id in others(victim))
    assert "a leader has been replaced meanwhile" in logs, "the calls to the old leader waited for their timeout"


def check_no_recovery_is_logged(cluster: ThreeHosts, victim: int) -> None:
    for node_id in others(victim):
        assert f"reachable again broker={victim}" not in cluster.brokers[node_id].log(), f"broker {node_id} takes a dead broker for recovered"


def check_one_way_cut(cluster: ThreeHosts, victim: int) -> None:
    caller = cluster.brokers[others(victim)[0]]
    assert "the stream works, but requests fail" in caller.log(), f"broker {caller.id} has not logged the cut"
    assert unreachable_counts(cluster) == [1, 1, 0], "only the two ends must count an unreachable broker"
    assert len(set(isr_count(cluster, victim))) == 1, f"broker {victim} has left an ISR"


def unreachable_counts(cluster: ThreeHosts) -> list[float]:
    return [Page(broker.http_get("/metrics")).value("braid_replication_unreachable_brokers") for broker in cluster.brokers.values()]


def await_reachability(cluster: ThreeHosts, _victim: int) -> None:
    wait_until(lambda: not any(unreachable_counts(cluster)), "all brokers to reach each other", poll_seconds=0.5)


def isr_count(cluster: ThreeHosts, victim: int) -> tuple[int, int]:
    """In how many ISRs the victim is, and how many there are."""
    isrs = [partition["isr_nodes"] for topic in cluster.admin(others(victim)[0]).metadata(None)["topics"] for partition in topic["partitions"]]
    return sum(victim in isr for isr in isrs), len(isrs)


def check_outside_isrs(cluster: ThreeHosts, victim: int) -> None:
    assert isr_count(cluster, victim)[0] == 0, f"broker {victim} is still in an ISR"
    assert "sending clients to the others" not in cluster.brokers[victim].log(), f"broker {victim} left itself out of the metadata"


def await_return(cluster: ThreeHosts, victim: int) -> None:
    wait_until(lambda: len(set(isr_count(cluster, victim))) == 1 and not cluster.brokers[victim].readiness(), f"broker {victim} to rejoin all ISRs",
               RECOVERY_SECONDS, poll_seconds=0.5)


def repair_disk(cluster: ThreeHosts, victim: int) -> None:
    cluster.faults.end("sync-milliseconds")
    await_return(cluster, victim)


def free_etcd(cluster: ThreeHosts, victim: int) -> None:
    """Runs the manual's commands."""
    first = cluster.etcd.members[0]
    revision = first.call("maintenance/status", {})["header"]["revision"]
    for member, command in [(first, f"compact {revision}"), *((each, "defrag") for each in cluster.etcd.members), (first, "alarm disarm")]:
        subprocess.run(["etcdctl", f"--endpoints={member.url}", *command.split()], check=True, capture_output=True, timeout=TIMEOUT_SECONDS,
                       env=clean_environment())
    assert cluster.admin(victim).create("after-the-alarm", 1, len(IDS)) == 0


def check_alarm_is_reported(cluster: ThreeHosts, victim: int) -> None:
    for broker in cluster.brokers.values():
        assert "etcdctl alarm disarm" in broker.log(), f"broker {broker.id} has not logged the alarm"
        assert Page(broker.http_get("/metrics")).value("braid_metadata_available") == 0
    described = subprocess.run([cluster.brokers[victim].program, "cluster", "describe", "--bootstrap-server", cluster.bootstrap], capture_output=True,
                               text=True, timeout=TIMEOUT_SECONDS, env=clean_environment(), check=False)
    assert described.returncode == UNHEALTHY and "NOSPACE" in described.stdout, described


FAILURES = {
    "quorum-cut": Failure("A broker is cut off from etcd", lambda cluster, victim: cluster.cut_from_quorum(victim),
                          check=check_clients_have_left, repair=await_return),
    "peers-cut": Failure("A broker is cut off from the other brokers", lambda cluster, victim: cluster.cut_from_peers(victim, others(victim)),
                         check=check_unready, repair=await_return, resumes_together=True),
    "isolation": Failure("A broker is cut off from both", isolate, check=check_isolation, repair=await_return),
    "link-cut": Failure("The link between two brokers is cut", lambda cluster, victim: cluster.cut_from_peers(victim, others(victim)[:1]),
                        repair=await_return),
    "one-way-cut": Failure("One broker cannot connect to another, which can connect to it", cut_one_way, check=check_one_way_cut, repair=await_reachability),
    "inbound-cut": Failure("No broker can connect to one that can connect to them", block_peers, check=check_leads_nothing, repair=await_reachability),
    "slow-disk": Failure("A broker's fsync takes 2 s", inject_in_braid=lambda cluster, _: cluster.faults.begin("sync-milliseconds", 2000),
                         check=check_outside_isrs, repair=repair_disk, resumes_together=True),
    "slow-directory": Failure("A broker's second disk writes 8 MB/s, and follows a partition that receives 20 MB/s; the other partitions",
                              inject_in_braid=slow_parties.follow_on_slow_directory, goal_seconds=NO_GAP_SECONDS, losers=(), has_second_directory=True),
    "copy": Failure("All disks write 40 MB/s, and a reassignment copies 600 MB to one", prepare=slow_parties.fill_bulk, inject_in_braid=slow_parties.copy_bulk,
                    check=slow_parties.check_nobody_gave_way, goal_seconds=NO_GAP_SECONDS, losers=()),
    "flood": Failure("All disks write 40 MB/s, and `acks=1` producers saturate them for 22 s", inject_in_braid=slow_parties.flood,
                     check=slow_parties.check_nobody_gave_way, goal_seconds=None, losers=()),
    "shared-stall": Failure("All disks stall for 4.5 s", inject_in_braid=slow_parties.stall_all_disks, check=slow_parties.check_nobody_gave_way, losers=()),
    "restart-beside-slow": Failure("A broker restarts while another is out of the ISRs for fsyncs of 0.4 s", prepare=slow_parties.evict,
                                   inject_in_braid=slow_parties.restart_healthy_broker, repair=repair_disk, writes_goal_seconds=2, losers=(2,)),
    "async-leader": Failure("A broker process dies, which also leads `async` partitions", inject_in_braid=slow_parties.kill_async_leader),
    "lossy-links": Failure("A broker loses 30 % of the packets to and from the others for 90 s", inject_in_braid=slow_parties.lose_packets,
                           repair=await_return, goal_seconds=None),
    "etcd-full": Failure("etcd raises its NOSPACE alarm", inject_in_braid=lambda cluster, _: cluster.etcd.set_alarm("NOSPACE", True),
                         check=check_alarm_is_reported, repair=free_etcd, goal_seconds=2, losers=()),
    "dns-half": Failure("A node dies, and half of the DNS lookups get no response", kill_with_dns(0.5), check=check_no_recovery_is_logged),
    "dns-down": Failure("A node dies, and no DNS lookup gets a response", kill_with_dns(1), check=check_no_recovery_is_logged),
    "silent": Failure("A node stops responding, to clients too", unplug, goal_seconds=None),
    "silent-tuned": Failure("The same, with [shorter timeouts](#client-timeouts)", unplug, goal_seconds=2 * GOAL_SECONDS, tunes_clients=True),
}
