#!/usr/bin/env python3
"""Memory and restart time with many transactional ids and aborted transactions, and after they have expired.

usage: BRAID_PROGRAM=build/release/braid [BRAID_LAYOUT=partition] scale.py [IDS [ABORTS]]      (default: 100000 1000000)
"""

import contextlib
import struct
import sys
import tempfile
import time

from harness.broker import Broker, eventually
from harness.odd_batches import TRANSACTIONAL, batch, record
from harness.transaction_calls import Producer, Session
from harness.wire import Client, frame, header
from transaction_case import metric

PARTITIONS, CONNECTIONS = 16, 200
RECORD = record(0)
COUNTS = ("braid_transactional_ids", "braid_aborted_transactions", "kafka_server_replicamanager_produceridcount")


def request(key, version, number, body):
    """Built by hand, because the schema client would take most of the time."""
    return frame(header(key, version, flexible=True) + b"\x15application-%08d" % number + body + b"\0")


def aborted_transaction(number, producer, epoch):
    data = batch(RECORD, 1, attributes=TRANSACTIONAL, producer=producer, epoch=epoch, sequence=0)
    produce = struct.pack(">hi4siB", -1, 60_000, b"\2\2t\2", number % PARTITIONS, len(data) + 1) + data + b"\0\0"
    return request(0, 12, number, produce) + request(26, 5, number, struct.pack(">qh?", producer, epoch, False))


def identity(response):
    error, producer, epoch = struct.unpack_from(">hqh", response, 9)
    assert error == 0, f"error {error}"
    return producer, epoch


def fill(broker, ids, aborts):
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(broker.port)) for _ in range(CONNECTIONS)]
        for first in range(0, ids, CONNECTIONS):
            group = dict(zip(range(first, ids), clients, strict=False))
            for number, client in group.items():
                client.send(request(22, 2, number, struct.pack(">i", 600_000)))
            for _ in range(aborts // ids):
                for number, client in group.items():
                    client.send(aborted_transaction(number, *identity(client.receive_frame())))
                for client in group.values():
                    assert (response := client.receive_frame())[13:15] == b"\0\0", response
            for client in group.values():
                identity(client.receive_frame())
            print(f"\r{first + len(group)} of {ids} ids", end="", file=sys.stderr)
    print(file=sys.stderr)


class Measurement:
    def __init__(self, directory):
        # The small tail keeps recent records from dominating the memory.
        self.settings = {"log.dirs": directory, "http.listener": "127.0.0.1:0", "commitlog.tail.bytes": 4 << 20, "log.cleaner.grace.ms": 0,
                         "add.partitions.to.txn.retry.backoff.max.ms": 2500, "log.initial.task.delay.ms": 0}
        self.broker = self.session = self.restart_seconds = None

    def close(self):
        if self.broker:
            self.session.close()
            self.broker.kill()

    def restart(self, settings=None):
        self.close()
        self.broker = Broker({**self.settings, **(settings or {})})
        self.session = Session(self.broker.port)
        self.await_coordinator()
        self.restart_seconds = time.monotonic() - self.broker.started_at

    def await_coordinator(self):
        self.session.call(None, "list_transactions", 0, state_filters=["Ongoing"])

    def report(self, stage, *expected):
        eventually(lambda: time.sleep(0.5) or [metric(self.broker, name) for name in COUNTS] == list(expected), f"{COUNTS} to be {expected}")
        time.sleep(1)
        times = f"{self.broker.ready_after_seconds:.2f} | {self.restart_seconds:.2f}" if "restart" in stage else " | "
        print(f"| {stage} | {expected[0]} | {expected[1]} | {self.broker.resident_bytes() / (1 << 20):.0f} | {times} |", flush=True)
        return self.broker.resident_bytes()


def main(ids=100_000, aborts=1_000_000):
    full = ids, aborts // ids * ids, ids
    print("| stage | ids | aborted transactions | resident MiB | ready, s | coordinator loaded, s |\n| --- | --- | --- | --- | --- | --- |")
    with tempfile.TemporaryDirectory(prefix="braid-") as directory, contextlib.closing(Measurement(directory)) as run:
        run.restart()
        run.session.create("t", PARTITIONS, {"retention.ms": -1})
        Producer(run.session, "application-00000000")
        run.await_coordinator()
        empty = run.report("empty", 1, 0, 0)
        fill(run.broker, ids, aborts)
        run.report("filled", *full)
        run.restart()
        run.report("restart after kill -9", *full)
        assert run.broker.stop() == 0
        run.restart({"transactional.id.expiration.ms": 1, "transaction.remove.expired.transaction.cleanup.interval.ms": 15_000,
                     "producer.id.expiration.check.interval.ms": 500, "log.retention.check.interval.ms": 500})
        loaded = run.report("restart after SIGTERM", *full)
        fetched = run.session.fetch("t", bytes_max=1 << 16)
        assert fetched.aborted and not fetched.records, "aborted records are visible"
        changes = ((2, "t", "retention.ms"), (4, "", "producer.id.expiration.ms"))
        run.session.call(None, "incremental_alter_configs", 0,
                         resources=[{"resource_type": kind, "resource_name": name, "configs": [{"name": key, "value": "1"}]} for kind, name, key in changes])
        expired = run.report("expired", 0, 0, 0)
        assert run.broker.stop() == 0
        run.restart()
        run.report("restart after expiry", 0, 0, 0)
    assert expired - empty < max((loaded - empty) / 3, 16 << 20), "the memory was not returned"


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
