"""Groups with kafka-python."""

import time

import kafka
from kafka.structs import OffsetAndMetadata

from driver import PATIENCE_SECONDS, POLL_SECONDS, SESSION_MS, to_hex


def finish_joins_between_polls(coordinator):
    """Works around a bug in kafka-python 3.0.12, which drops the result of a join that completes while no poll() is waiting for it.

    The next poll() joins again, and a leader's JoinGroup starts a new rebalance. This driver polls its members in turn, so the leader's join then always
    completes during another member's poll, and the group never settles, on Apache Kafka too. Here a poll's timeout ends only the wait for the join.
    """
    join_group, manager, join = coordinator.join_group_async, coordinator._manager, None

    async def wait_for_join(timeout_ms=None):
        nonlocal join
        if join is None or join.succeeded():
            if not coordinator.need_rejoin():
                return True
            coordinator.request_rejoin()  # keeps poll() waiting until the end of a join that new metadata caused
            join = manager.call_soon(join_group)
        try:
            return await manager.wait_for(join, timeout_ms)
        except kafka.errors.KafkaTimeoutError:
            return False

    coordinator.join_group_async = wait_for_join


class Member:
    """A consumer, and what came while it looked for something else."""

    def __init__(self, settings, topics):
        self.consumer, self.inbox, self.consumed = kafka.KafkaConsumer(**settings), [], {}
        finish_joins_between_polls(self.consumer._coordinator)
        self.consumer.subscribe(topics)
        self.consumer.topics()  # a leader that assigns before it has the metadata of its subscription rebalances again

    def poll(self, seconds):
        for records in self.consumer.poll(timeout_ms=int(seconds * 1000)).values():
            self.inbox += records


def judge(outcomes):
    for outcome in outcomes:
        if outcome is not None and outcome.errno != 0:
            raise outcome()


class Groups:
    def subscribe(self, member, group, topics, instance, cooperative):
        assert not cooperative
        settings = {**self.base, "group_id": group, "group_instance_id": instance, "auto_offset_reset": "earliest", "enable_auto_commit": False, "fetch_max_wait_ms": 20,
                    "session_timeout_ms": SESSION_MS, "heartbeat_interval_ms": 500, "metadata_max_age_ms": 1000}
        self.members[member] = Member(settings, topics)

    def assigned(self, member):
        self.members[member].poll(POLL_SECONDS)
        return sorted([one.topic, one.partition] for one in self.members[member].consumer.assignment())

    def consume(self, member, count):
        one, end = self.members[member], time.monotonic() + PATIENCE_SECONDS
        while len(one.inbox) < count:
            if time.monotonic() > end:
                raise TimeoutError(f"only {len(one.inbox)} of {count} records came")
            one.poll(POLL_SECONDS)
        taken, one.inbox = one.inbox[:count], one.inbox[count:]
        for record in taken:
            one.consumed[kafka.TopicPartition(record.topic, record.partition)] = OffsetAndMetadata(record.offset + 1, "", -1)
        return [[record.partition, record.offset, to_hex(record.value)] for record in taken]

    def commit(self, member):
        self.members[member].consumer.commit(self.members[member].consumed)

    def leave(self, member):
        self.members.pop(member).consumer.close()

    def groups(self):
        return {group["group_id"]: group["group_state"] for group in self.admin.list_groups()}

    def describe_group(self, group):
        described = self.admin.describe_groups([group])[group]
        return {"state": described["group_state"], "members": len(described["members"])}

    def committed(self, group):
        told = self.admin.list_group_offsets(group)[group]
        return {f"{place.topic}-{place.partition}": told[place].offset for place in told}

    def alter_committed(self, group, topic, partition, offset):
        judge(self.admin.alter_group_offsets(group, {kafka.TopicPartition(topic, partition): OffsetAndMetadata(offset, "", -1)}).values())

    def delete_committed(self, group, topic, partition):
        judge(self.admin.delete_group_offsets(group, [kafka.TopicPartition(topic, partition)]).values())

    def delete_group(self, group):
        outcome = self.admin.delete_groups([group])
        if "NoError" not in str(outcome) and "OK" not in str(outcome):
            raise RuntimeError(str(outcome))
