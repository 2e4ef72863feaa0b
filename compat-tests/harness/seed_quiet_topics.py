"""Fills the data directories of quiet_topics.py: `python3 -m harness.seed_quiet_topics DIRECTORY RECIPE_AS_JSON`."""

import json
import pathlib
import sys
import time
from collections.abc import Iterator, Sequence
from typing import Any

from authorization.access_calls import AUTHORIZER, acl
from harness.cluster import Cluster
from harness.group_calls import COMMIT_VERSION, commit_request
from harness.partition_sweeps import all_metadata, create_all, leaders, produce_to_all
from harness.quiet_topics import ETCD_BACKUP, PREFIX
from harness.records_on_the_wire import record_batch
from harness.schema_client import call, first_error, response_of
from harness.server_process import wait_until
from harness.wire import Client

NAMES_PER_REQUEST = 500
REPLICAS_MAX = 3


def portions(names: Sequence[str]) -> Iterator[Sequence[str]]:
    return (names[begin:begin + NAMES_PER_REQUEST] for begin in range(0, len(names), NAMES_PER_REQUEST))


def write_records(clients: dict[int, Client], names: Sequence[str]) -> None:
    """Retries until each topic has a leader that has accepted its record."""
    batch, remaining = record_batch(value=b"q" * 100, timestamp=int(time.time() * 1000)), set(names)

    def is_done() -> bool:
        for leader, partitions in leaders(all_metadata(next(iter(clients.values()))), remaining).items():
            results = produce_to_all(clients[leader], partitions, batch) if leader in clients else {}
            remaining.difference_update(name for (name, _), (error, _) in results.items() if not error)
        return not remaining

    wait_until(is_done, "a record in each topic")


def commit_offsets(clients: dict[int, Client], names: Sequence[str]) -> None:
    """Each topic gets a group of the same name."""
    remaining = set(names)

    def is_done() -> bool:
        found = call(next(iter(clients.values())), "find_coordinator", 4, {"coordinator_keys": sorted(remaining)})["coordinators"]
        located = [(each["key"], clients[each["node_id"]]) for each in found if not each["error_code"]]
        for name, client in located:
            client.send(commit_request(name, name, {0: 1}))
        for name, client in located:
            if not first_error(response_of("offset_commit", COMMIT_VERSION, client.receive_frame())):
                remaining.remove(name)
        return not remaining

    wait_until(is_done, "an offset of each group")


def seed(directory: pathlib.Path, recipe: dict[str, Any]) -> None:
    ids, names = recipe["node_ids"], [f"{PREFIX}{number:06}" for number in range(recipe["count"])]
    assert ids == list(range(ids[0], ids[0] + len(ids))), f"quiet topics need consecutive broker ids, not {ids}"
    settings = {**AUTHORIZER, "super.users": "User:ANONYMOUS", "storage.layout": None, **recipe["settings"]}
    with Cluster(len(ids), settings, etcd_members=int(recipe["has_etcd"]), first_id=ids[0], directory=directory) as cluster:
        clients = {broker.id: cluster.cleanup.enter_context(Client(broker.port)) for broker in cluster.brokers.values()}
        first = clients[ids[0]]
        for portion in portions(names):
            create_all(first, dict.fromkeys(portion, 1), min(len(ids), REPLICAS_MAX))
            assert not first_error(call(first, "create_acls", 1, {"creations": [acl(name, "Read Topic", name) for name in portion]}))
        write_records(clients, names)
        for portion in portions(names):
            commit_offsets(clients, portion)
        for broker in cluster.brokers.values():
            broker.signal()
        assert not any(broker.wait() for broker in cluster.brokers.values())
        if recipe["has_etcd"]:
            cluster.etcd.back_up(directory / ETCD_BACKUP)


if __name__ == "__main__":
    began = time.monotonic()
    print(f"seeding quiet topics: {sys.argv[2]}", file=sys.stderr, flush=True)
    seed(pathlib.Path(sys.argv[1]), json.loads(sys.argv[2]))
    print(f"seeded in {time.monotonic() - began:.0f} s", file=sys.stderr)
