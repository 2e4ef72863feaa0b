"""Events in which one party is slow, or nothing is broken at all. Each runs to its end, and asserts what Braid must and must not do."""

import contextlib
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence

from harness.cluster_admin import BROKER
from harness.records_on_the_wire import produce_error, produce_request, record_batch
from harness.server_process import TIMEOUT_FACTOR, clean_environment, wait_until
from harness.wire import Client
from partial_failures.limits import GOAL_SECONDS, RECOVERY_SECONDS
from partial_failures.three_hosts import IDS, ThreeHosts
from partial_failures.traffic import POLL_SECONDS, commands

BULK = "bulk"
BATCH = record_batch(value=b"x" * 1_000_000)
FLOOD_CONNECTIONS = 8
LOAD_SECONDS = 45
HOLD_DOWN_SECONDS = 25  # a little less than the brokers'
# librdkafka draws a second partition if the first has no leader, and takes that unchecked. So a ninth remains, instead of a third.
STUCK_SHARE_MAX = 0.2
NOT_SAFE = 10  # the exit code of `braid health`


def create_bulk(cluster: ThreeHosts, replicas: Sequence[int]) -> None:
    assert cluster.admin(replicas[0]).create(BULK, on=[replicas]) == 0
    wait_until(lambda: cluster.admin(replicas[0]).produce(BULK) == {0}, f"a write to {BULK}")


def write_bulk(cluster: ThreeHosts, leader: int, count: int, acks: int, seconds: float = RECOVERY_SECONDS, per_second: float = 1e9) -> None:
    """Sends batches of 1 MB, until there are `count` or the time is over."""
    request, began = produce_request(BULK, 0, BATCH, acks=acks), time.monotonic()
    with Client(cluster.brokers[leader].port, cluster.brokers[leader].host) as client:
        for number in range(count):
            time.sleep(max(0, began + number / per_second - time.monotonic()))
            if time.monotonic() > began + seconds:
                break
            error = produce_error(client.round_trip(request))[0]
            assert error == 0, f"a write to {BULK} failed with error {error}"


@contextlib.contextmanager
def all_disks(cluster: ThreeHosts, fault: str, number: int | None = None) -> Iterator[None]:
    for faults in cluster.faults_of.values():
        faults.begin(fault, number)
    try:
        yield
    finally:
        for faults in cluster.faults_of.values():
            faults.end(fault)


def check_nobody_gave_way(cluster: ThreeHosts, _victim: int) -> None:
    for broker in cluster.brokers.values():
        for message in ("a disk is much slower", "giving up the lease"):
            assert message not in broker.log(), f"broker {broker.id} logged: {message}"


def follow_on_slow_directory(cluster: ThreeHosts, victim: int) -> None:
    first, second = cluster.brokers[victim].settings["log.dirs"].split(",")
    assert cluster.admin(victim).configure(BROKER, victim, {"cordoned.log.dirs": first}) == 0
    create_bulk(cluster, [2, 3, victim])
    cluster.faults.begin("only-below", second)
    cluster.faults.begin("write-mib-per-second", 8)
    write_bulk(cluster, 2, 20 * LOAD_SECONDS, acks=1, per_second=20)
    assert victim not in cluster.admin(2).partitions(BULK)[0]["isr_nodes"], "the slow replica is still in the ISR"
    cluster.faults.end("write-mib-per-second")
    wait_until(lambda: victim in cluster.admin(2).partitions(BULK)[0]["isr_nodes"], "the slow replica to return", RECOVERY_SECONDS, POLL_SECONDS)


def fill_bulk(cluster: ThreeHosts, _victim: int) -> None:
    create_bulk(cluster, [2, 3])
    write_bulk(cluster, 2, 600, acks=-1)


def copy_bulk(cluster: ThreeHosts, victim: int) -> None:
    with all_disks(cluster, "write-mib-per-second", 40):
        began = time.monotonic()
        assert cluster.admin(2).reassign(BULK, [2, 3, victim]) == 0
        wait_until(lambda: not cluster.admin(2).reassignments(), "the copy to end", RECOVERY_SECONDS, POLL_SECONDS)
        print(f"  the copy of 600 MB took {time.monotonic() - began:.0f} s", flush=True)


def flood(cluster: ThreeHosts, victim: int) -> None:
    create_bulk(cluster, [victim, 2, 3])
    with all_disks(cluster, "write-mib-per-second", 40):
        writers = [threading.Thread(target=write_bulk, args=[cluster, victim, 1 << 30, 1, LOAD_SECONDS / 2]) for _ in range(FLOOD_CONNECTIONS)]
        for writer in writers:
            writer.start()
        for writer in writers:
            writer.join()


def stall_all_disks(cluster: ThreeHosts, _victim: int) -> None:
    with all_disks(cluster, "syncs-wait"):
        time.sleep(4.5)


def restart_check(cluster: ThreeHosts, node_id: int) -> int:
    broker = cluster.brokers[node_id]
    return subprocess.run([broker.program, "health", "--safe-to-restart", "--address", f"{broker.host}:{broker.http_port}"], capture_output=True,
                          env=clean_environment(), check=False).returncode


def evict(cluster: ThreeHosts, victim: int) -> None:
    cluster.faults.begin("sync-milliseconds", 400)
    wait_until(lambda: all(victim not in isr for _, _, isr in cluster.leaderships(2).values()), "the slow broker to leave its ISRs", poll_seconds=POLL_SECONDS)


def restart_healthy_broker(cluster: ThreeHosts, victim: int) -> None:
    assert [restart_check(cluster, node_id) for node_id in IDS] == [0, NOT_SAFE, NOT_SAFE], "only the slow broker is safe to restart"
    assert not cluster.brokers[2].readiness(), "a healthy broker is not ready"
    stopping = cluster.brokers[2]
    stopping.signal()
    smallest = len(IDS)
    while stopping.running:
        smallest = min(smallest, *(len(isr) for _, _, isr in cluster.leaderships(3).values()))
        time.sleep(POLL_SECONDS / 2)
    assert smallest == 2, f"an ISR had {smallest} members"
    assert all(victim in isr for _, _, isr in cluster.leaderships(3).values()), "the slow broker has not replaced the one that stopped"
    stopping.start()


def kill_async_leader(cluster: ThreeHosts, victim: int) -> None:
    """The producer has connections to all brokers by then."""
    admin = cluster.admin(2)
    assert admin.create("keyless", on=[[node_id, node_id % len(IDS) + 1] for node_id in IDS], configs={"replication.mode": "async"}) == 0
    with subprocess.Popen([*commands()["librdkafka"], cluster.bootstrap, "--keyless", "keyless"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          text=True) as producer:
        assert producer.stdout
        sent: dict[str, float] = {}
        delivered: dict[str, str] = {}  # their partitions
        killed_at = None
        try:
            for line in producer.stdout:
                event, number, partition = line.split()
                if event == "sent":
                    sent[number] = time.monotonic()
                else:
                    delivered[number] = partition
                if killed_at is None and len(set(delivered.values())) == len(IDS):
                    cluster.brokers[victim].kill()
                    killed_at = time.monotonic()
                if killed_at and time.monotonic() > killed_at + 2.5 * GOAL_SECONDS * TIMEOUT_FACTOR:
                    break
        finally:
            producer.kill()
    assert killed_at, "the producer did not reach all partitions"
    judged = [number for number, at in sent.items() if 0.5 < (at - killed_at) / (GOAL_SECONDS * TIMEOUT_FACTOR) < 2]
    stuck_share = sum(number not in delivered for number in judged) / len(judged)
    print(f"  {stuck_share:.0%} of the new records without keys wait for the leader", flush=True)
    assert stuck_share < STUCK_SHARE_MAX, f"{stuck_share:.0%} of the new records without keys are stuck"
    read = subprocess.run([*commands()["librdkafka"], cluster.brokers[2].address, "--first", "keyless"], capture_output=True, check=False)
    assert read.returncode == 0, "a consumer cannot read from the follower"
    assert admin.produce("keyless") != {0}, "the follower has become writable"


def lose_packets(cluster: ThreeHosts, victim: int) -> None:
    cluster.lose_peer_packets(victim, 0.3)
    left_at: dict[tuple[tuple[str, int], int], float] = {}  # by partition and former leader
    before, end = cluster.leaderships(2), time.monotonic() + 2 * LOAD_SECONDS
    while (now := time.monotonic()) < end:
        current = cluster.leaderships(2)
        for partition, (leader, _, _) in current.items():
            if partition[0].startswith("__") and leader != before[partition][0]:
                left_at[partition, before[partition][0]] = now
                away = now - left_at.get((partition, leader), -HOLD_DOWN_SECONDS)
                assert away >= HOLD_DOWN_SECONDS, f"{partition} returned to broker {leader} after {away:.0f} s"
        before = current
        time.sleep(POLL_SECONDS)
    print(f"  coordinators moved {len(left_at)} times", flush=True)
    cluster.network.heal()
