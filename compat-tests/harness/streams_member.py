"""Members of a streams group (KIP-1071) that send one heartbeat at a time."""

import contextlib
import itertools
import threading
from typing import Any

from harness.broker import eventually
from harness.schema_client import Fields
from harness.transaction_calls import GROUP, Refused, Session

ROLES = ("active_tasks", "standby_tasks", "warmup_tasks")
FENCED_MEMBER_EPOCH = 110


class StreamsMember:
    """Its topology reads one topic into one store. It accepts every assignment at once, and reports it in its next heartbeat."""

    def __init__(self, session: Session, group: str, member_id: str, source: str, **changelog: Any) -> None:
        self.session, self.group, self.id = session, group, member_id
        store = {"name": f"{group}-changelog", **changelog}
        self.topology = {"subtopologies": [{"subtopology_id": "0", "source_topics": [source], "state_changelog_topics": [store]}]}
        self._reset()

    def _reset(self) -> None:
        self.epoch = 0
        self.tasks: dict[str, list[Fields]] = {role: [] for role in ROLES}

    def _send(self, epoch: int) -> Fields:
        response: Fields = self.session.call((GROUP, self.group), "streams_group_heartbeat", 1, group_id=self.group, member_id=self.id, member_epoch=epoch,
                                             process_id=self.id, rebalance_timeout_ms=600_000, topology=None if epoch else self.topology, **self.tasks)
        return response

    def heartbeat(self) -> str:
        """Returns the details of the statuses. Raises Refused."""
        response = self._send(self.epoch)
        self.epoch = response["member_epoch"]
        self.tasks |= {role: response[role] for role in ROLES if response[role] is not None}
        return " ".join(status["status_detail"] for status in response["status"])

    def heartbeat_or_rejoin(self) -> None:
        """A member that has missed two responses in a row may be fenced."""
        try:
            self.heartbeat()
        except Refused as refusal:
            if refusal.code != FENCED_MEMBER_EPOCH:
                raise
            self._reset()

    def await_tasks(self) -> None:
        eventually(lambda: not self.heartbeat() and self.partitions(), "tasks")

    def leave(self) -> None:
        self._send(-1)
        self._reset()

    def partitions(self, role: str = "active_tasks") -> list[int]:
        return [partition for tasks in self.tasks[role] for partition in tasks["partitions"]]


def keep_rebalancing(ports: list[int], source: str, partition_count: int, stopped: threading.Event) -> None:
    """Two members stay and a third comes and goes, until `stopped`. No task may have two owners, and at the end each must have one."""
    with contextlib.closing(Session(*ports)) as session:
        members = [StreamsMember(session, "streams", name, source, replication_factor=len(ports)) for name in "abc"]

        def heartbeat_all() -> list[int]:
            for member in members:
                member.heartbeat_or_rejoin()
                active = sorted(partition for each in members for partition in each.partitions())
                assert len(active) == len(set(active)), f"a task has two owners: {[each.partitions() for each in members]}"
            return active

        for number in itertools.count(1):
            heartbeat_all()
            if stopped.wait(0.2):
                break
            if number % 10 == 0:
                with contextlib.suppress(Refused):  # the repetition of a leave whose response was lost
                    members[-1].leave()
                members[-1] = StreamsMember(session, "streams", f"c{number}", source, replication_factor=len(ports))
        eventually(lambda: heartbeat_all() == list(range(partition_count)), "every task to have an owner")
