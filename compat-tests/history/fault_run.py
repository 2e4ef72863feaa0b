"""One cluster under faults, with a topic, clients and a history for each replication mode. Every fault hits all modes."""

import concurrent.futures
import contextlib
import pathlib
import random
import threading
import time
from collections.abc import Iterable, Sequence

from broker_probe import INTERVAL_SECONDS, BrokerProbe, Observations, Partition, describe, fetch
from harness.cluster import Cluster
from harness.cluster_faults import FAULTS, Fault, repair
from harness.http_pages import Page
from harness.schema_client import Fields, call, call_routed
from harness.server_process import wait_until
from recorder import Parties, Recorder
from scattered_load import SCATTERED, SMALL_TAIL, ScatteredLoad

MODES = ["sync", "async", "majority"]  # and the names of the topics
PARTITIONS = 3  # each broker is the preferred leader of one
WRITER, READER = "confluent-writer-slow", "confluent-reader-slow"
SETTINGS = {"min.insync.replicas": 2, "offsets.topic.num.partitions": 3, "commitlog.file.bytes": 1 << 22, "replica.lag.time.max.ms": 1500,
            "replica.socket.timeout.ms": 3000, "broker.session.timeout.ms": 2000, "leader.imbalance.check.interval.seconds": 2, **SMALL_TAIL}
FAULT_SECONDS_MAX = 2.5  # of a fault that is not held until writes resume


def read_log(port: int, key: Partition, start: int) -> Fields | None:
    """A replica's records from `start` on, or None if it does not serve them all now. A response ends where a relocated segment does."""
    records: list[object] = []
    while log := fetch(port, {key: start}).get(key):
        if not log["records"]:
            return log | {"records": records} if start >= log["high_watermark"] else None
        records += log["records"]
        start = log["records"][-1][0] + 1
    return None


class FaultRun:
    """Leaves MODE.jsonl and clients.log in `directory`."""

    def __init__(self, cluster: Cluster, directory: pathlib.Path, chance: random.Random) -> None:
        self.cluster, self.directory, self.chance = cluster, directory, chance
        self.port = cluster.brokers[1].port
        self.recorders = {mode: Recorder(directory / f"{mode}.jsonl") for mode in MODES}
        self.seen = Observations()
        self.stopped = threading.Event()
        self.described: dict[Partition, Fields] = {}  # as of the last look at the ISRs
        self.scattered = ScatteredLoad([broker.port for broker in cluster.brokers.values()])

    def run(self, faults: Sequence[Fault]) -> None:
        with contextlib.ExitStack() as stack:
            for recorder in self.recorders.values():
                stack.callback(recorder.close)
            self._create_topics()
            complaints = stack.enter_context(open(self.directory / "clients.log", "w", encoding="utf-8"))
            writers, readers = ([stack.enter_context(Parties(self.recorders[mode], complaints, self.port, mode, PARTITIONS, 0, [name])) for mode in MODES]
                                for name in (WRITER, READER))
            self._inject_under_load(faults, writers)
            for writer in writers:
                writer.stop()
            self.await_relocation()
            self.scattered.check()
            for mode in MODES:
                for index in range(PARTITIONS):
                    self._read_replicas(mode, index)
            for reader in readers:
                reader.stop()

    def _create_topics(self) -> None:
        topics = [{"name": mode, "num_partitions": PARTITIONS, "replication_factor": 3, "configs": [{"name": "replication.mode", "value": mode}]}
                  for mode in MODES]
        created = call(self.port, "create_topics", 5, {"topics": topics})["topics"]
        assert not any(topic["error_code"] for topic in created), created
        wait_until(self._is_replicated, "the topics")

    def await_relocation(self) -> None:
        for broker in self.cluster.brokers.values():
            if broker.settings.get("storage.layout") != "partition":
                for mode in MODES:
                    self.scattered.await_relocation(mode, lambda of=broker: Page(of.http_get("/metrics")))

    def _inject_under_load(self, faults: Sequence[Fault], writers: list[Parties]) -> None:
        probes = [BrokerProbe(broker.id, broker.port, self.recorders, self.seen) for broker in self.cluster.brokers.values()]
        with concurrent.futures.ThreadPoolExecutor(len(probes) + 1) as pool:
            tasks = [pool.submit(self._pace, writers), *(pool.submit(probe.run, self.stopped) for probe in probes)]
            try:
                wait_until(lambda: all(recorder.reached[READER, 0] for recorder in self.recorders.values()), "the clients to start")
                for number, fault in enumerate(faults):
                    self._cycle(number, fault, len(faults))
            finally:
                self.stopped.set()
                for broker in self.cluster.brokers.values():
                    broker.resume()
                for task in tasks:
                    task.result()

    def _pace(self, writers: list[Parties]) -> None:
        while not self.stopped.wait(INTERVAL_SECONDS):
            for writer in writers:
                writer.say(f"more {PARTITIONS + 1}")

    def _cycle(self, number: int, fault: Fault, count: int) -> None:
        began, mode = time.monotonic(), MODES[number % len(MODES)]
        self._delete_some(mode, self.chance.randrange(PARTITIONS))
        call_routed(self.port, "offset_commit", 7, {"group_id": mode, "topics": [{"name": mode, "partitions": [{"committed_offset": number}]}]})
        self.recorders[mode].say(f="commit", type="ok", v=[number])

        self.scattered.write_half_a_tail()
        is_first_round = number < len(FAULTS)
        self._inject(fault, f"{number + 1}/{count}", hit_every_mode=is_first_round)
        if fault.stays_writable and (is_first_round or self.chance.random() < 0.5):
            self._await_writes(["sync", "majority"], f"during {fault.name}")
        else:
            time.sleep(self.chance.uniform(0, FAULT_SECONDS_MAX))
        if not is_first_round and self.chance.random() < 0.3:
            self._inject(self.chance.choice([other for other in FAULTS if not other.needs_healthy_cluster]), "  and")
            time.sleep(self.chance.uniform(0, FAULT_SECONDS_MAX))

        repair(self.cluster)
        self._await_writes(MODES, f"after {fault.name}")
        wait_until(self._is_replicated, f"full ISRs after {fault.name}")
        committed = call_routed(self.port, "offset_fetch", 5, {"group_id": mode, "topics": [{"name": mode, "partition_indexes": [0]}]})
        self.recorders[mode].say(f="committed", type="ok", v=[committed["topics"][0]["partitions"][0]["committed_offset"]])
        print(f"  recovered after {time.monotonic() - began:.1f} s", flush=True)

    def _inject(self, fault: Fault, label: str, hit_every_mode: bool = False) -> None:
        leaders = [each["leader_id"] for each in self.described.values()]
        if hit_every_mode:  # otherwise a short run can hit the same broker each time, after it has lost its partitions
            led = {(topic, each["leader_id"]) for (topic, _), each in self.described.items()}
            leaders = [leader for leader in leaders if all((mode, leader) in led for mode in MODES)] or leaders
        victim = self.cluster.brokers[self.chance.choice(leaders)]
        print(f"{label} {fault.name} (broker {victim.id})", flush=True)
        since = time.monotonic()
        fault.inject(self.cluster, victim)
        for recorder in self.recorders.values():
            recorder.say(f="kill", type="ok", since=since, v=[fault.name, victim.id])

    def _await_writes(self, modes: Iterable[str], when: str) -> None:
        since = time.monotonic()
        for key in [(mode, index) for mode in modes for index in range(PARTITIONS)]:
            wait_until(lambda key=key: self.seen.acknowledged_since.get(key, 0) > since, f"a write to {key} {when}")

    def _is_replicated(self) -> bool:
        time.sleep(0.05)  # polling any faster only takes CPU from the brokers
        views = (describe(broker.port, [*MODES, SCATTERED, "__consumer_offsets"]) for broker in self.cluster.brokers.values())
        self.described = next(views)
        complete = all(len(each["isr_nodes"]) == 3 and each["leader_id"] > 0 for each in self.described.values())
        return complete and len(self.described) >= len(MODES) * PARTITIONS and all(view == self.described for view in views)

    def _leader_port(self, mode: str, index: int) -> int:
        wait_until(self._is_replicated, "full ISRs")
        return self.cluster.brokers[self.described[mode, index]["leader_id"]].port

    def _delete_some(self, mode: str, index: int) -> None:
        """Moves the log start, so that a replica with a new disk starts above zero and needs the leader's producer state."""
        before = self.recorders[mode].reached[READER, index] // 4
        self.recorders[mode].say(f="trim", type="invoke", k=index, offset=before)
        request = {"topics": [{"name": mode, "partitions": [{"partition_index": index, "offset": before}]}], "timeout_ms": 5000}
        wait_until(lambda: not call(self._leader_port(mode, index), "delete_records", 1, request)["topics"][0]["partitions"][0]["error_code"], "a deletion")

    def _read_replicas(self, mode: str, index: int) -> None:
        """Records each replica's whole log as a final reader, which the rules compare with all others."""
        recorder, key, since = self.recorders[mode], (mode, index), time.monotonic()
        start = max((trim["offset"] for trim in recorder.history.trims if trim["k"] == index), default=0)
        acknowledged = max(send.offset or 0 for send in recorder.history.sends.values() if send.partition == index)
        logs = {}

        def have_settled() -> bool:
            logs.update({node_id: read_log(broker.port, key, start) for node_id, broker in self.cluster.brokers.items()})
            end = recorder.reached[READER, index]
            return end > acknowledged and all(log and (log["log_start_offset"], log["high_watermark"]) == (start, end) for log in logs.values())

        wait_until(have_settled, f"the replicas and the reader of {key} to reach offset {acknowledged}")
        for node_id, log in logs.items():
            recorder.say(proc=f"replica-{node_id}-fresh", f="poll", type="ok", k=index, v=log["records"], low=start, high=log["high_watermark"], since=since)
