"""Memory and restart time with many transactional ids and aborted transactions, and after they have expired. It fails unless the memory is returned."""

import argparse
import contextlib
import struct
import time

from bench import arguments
from bench.deployment import Deployment, Settings
from bench.lab import Run
from bench.processes import WAIT_SECONDS, Failed
from bench.results import progress
from braid_compat.strict.odd_batches import TRANSACTIONAL, batch, record
from harness.broker import LOOPS
from harness.http_pages import ON
from harness.server_process import wait_until
from harness.transaction_calls import Producer, Session
from harness.wire import Client, frame, header

SMOKE = "--ids 200 --aborts 400"
PARTITIONS, CONNECTIONS = 16, 200
RECORD = record(0)
COUNTS = ("braid_transactional_ids", "braid_aborted_transactions", "kafka_server_replicamanager_produceridcount")
# The small tail keeps recent records from dominating the memory.
SETTINGS = {**ON, "loop.threads": LOOPS, "commitlog.tail.bytes": 4 << 20, "log.cleaner.grace.ms": 0, "add.partitions.to.txn.retry.backoff.max.ms": 2500,
            "log.initial.task.delay.ms": 0}
EXPIRING = {"transactional.id.expiration.ms": 1, "transaction.remove.expired.transaction.cleanup.interval.ms": 15_000,
            "producer.id.expiration.check.interval.ms": 500, "log.retention.check.interval.ms": 500}


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add(parser, "--ids", arguments.count, 100_000, "transactional ids")
    arguments.add(parser, "--aborts", arguments.count, 1_000_000, "aborted transactions; at least one per id")


def request(key: int, version: int, number: int, body: bytes) -> bytes:
    """Built by hand, because the schema client would take most of the time."""
    return bytes(frame(header(key, version, flexible=True) + b"\x15application-%08d" % number + body + b"\0"))


def aborted_transaction(number: int, producer: int, epoch: int) -> bytes:
    data = batch(RECORD, 1, attributes=TRANSACTIONAL, producer=producer, epoch=epoch, sequence=0)
    produce = struct.pack(">hi4siB", -1, 60_000, b"\2\2t\2", number % PARTITIONS, len(data) + 1) + data + b"\0\0"
    return request(0, 12, number, produce) + request(26, 5, number, struct.pack(">qh?", producer, epoch, False))


def identity(response: bytes) -> tuple[int, int]:
    error, producer, epoch = struct.unpack_from(">hqh", response, 9)
    if error:
        raise Failed(f"InitProducerId or EndTxn failed with error {error}")
    return producer, epoch


def fill(target: Deployment, ids: int, aborts_per_id: int) -> None:
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(target.port)) for _ in range(CONNECTIONS)]
        for first in range(0, ids, CONNECTIONS):
            if first % (50 * CONNECTIONS) == 0:
                progress(f"{first:,} of {ids:,} ids")
            group = dict(zip(range(first, ids), clients, strict=False))
            for number, client in group.items():
                client.send(request(22, 2, number, struct.pack(">i", 600_000)))
            for _ in range(aborts_per_id):
                for number, client in group.items():
                    client.send(aborted_transaction(number, *identity(client.receive_frame())))
                if any(client.receive_frame()[13:15] != b"\0\0" for client in group.values()):
                    raise Failed("a transactional write failed")
            for client in group.values():
                identity(client.receive_frame())


def await_coordinator(session: Session) -> None:
    session.call(None, "list_transactions", 0, state_filters=["Ongoing"])


def measure(run: Run) -> None:
    def report(stage: str, *expected: int) -> float:
        wait_until(lambda: [target.metric(name) for name in COUNTS] == list(expected), f"{COUNTS} to be {expected}", WAIT_SECONDS, 0.5)
        time.sleep(1)
        for column, value in (("resident MiB", target.memory_mib()), ("ids", expected[0]), ("aborted transactions", expected[1])):
            table.add(stage, column, value)
        return target.memory_mib()

    def restart(stage: str, changes: Settings | None = None) -> str:
        session.close()
        if target.broker.running and target.broker.stop() != 0:
            raise Failed(f"the shutdown failed:\n{target.broker.log()}")
        began = time.monotonic()
        target.start(changes)
        table.add(stage, "ready, s", time.monotonic() - began)
        await_coordinator(session)
        table.add(stage, "coordinator loaded, s", time.monotonic() - began)
        return stage

    ids, table = run.options.ids, run.results.table("stage", "")
    aborts_per_id = max(1, run.options.aborts // ids)
    full = ids, ids * aborts_per_id, ids
    with run.braid(SETTINGS) as target, contextlib.closing(Session(target.port)) as session:
        session.create("t", PARTITIONS, {"retention.ms": -1})
        Producer(session, "application-00000000")
        await_coordinator(session)
        empty = report("empty", 1, 0, 0)
        fill(target, ids, aborts_per_id)
        report("filled", *full)
        target.broker.kill()
        report(restart("restart after kill -9"), *full)
        loaded = report(restart("restart after SIGTERM", EXPIRING), *full)
        fetched = session.fetch("t", bytes_max=1 << 16)
        if fetched.records or not fetched.aborted:
            raise Failed("aborted records are visible")
        changes = ((2, "t", "retention.ms"), (4, "", "producer.id.expiration.ms"))
        session.call(None, "incremental_alter_configs", 0,
                     resources=[{"resource_type": kind, "resource_name": name, "configs": [{"name": key, "value": "1"}]} for kind, name, key in changes])
        expired = report("expired", 0, 0, 0)
        report(restart("restart after expiry"), 0, 0, 0)
    if expired - empty >= max((loaded - empty) / 3, 16):
        raise Failed("the memory was not returned")
