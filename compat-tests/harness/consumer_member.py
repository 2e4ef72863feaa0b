"""A member of a consumer group (KIP-848) that sends one heartbeat at a time."""

from typing import Any

from harness.schema_client import Fields, call


class ConsumerMember:
    """It accepts every assignment at once, and reports it in its next heartbeat."""

    def __init__(self, group: str, member_id: str, **subscription: Any) -> None:
        self.request = {"group_id": group, "member_id": member_id, "rebalance_timeout_ms": 600_000, **subscription}
        self.epoch = 0
        self.assignment: list[Fields] = []

    def heartbeat(self, port: int) -> Fields:
        response: Fields = call(port, "consumer_group_heartbeat", 1, {**self.request, "member_epoch": self.epoch, "topic_partitions": self.assignment})
        if response["error_code"] == 0:
            self.epoch, self.assignment = response["member_epoch"], response["assignment"]["topic_partitions"]
        return response

    def partition_count(self) -> int:
        return sum(len(topic["partitions"]) for topic in self.assignment)
