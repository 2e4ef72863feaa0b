"""The classic group protocol on one connection, request by request."""

import collections

from harness.records_on_the_wire import FETCH_VERSION, fetch_request, stored_batches
from harness.schema_client import first_error, request, response_of
from harness.wire import Client

JOIN_VERSION, HEARTBEAT_VERSION, COMMIT_VERSION, OFFSET_FETCH_VERSION = 5, 3, 7, 5
COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR = 14, 15, 16
OFFSET_METADATA_TOO_LARGE, ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS = 12, 22, 25, 27
GROUP_ID_NOT_FOUND, MEMBER_ID_REQUIRED, GROUP_SUBSCRIBED_TO_TOPIC = 69, 79, 86


class Refused(Exception):
    """The broker answered with an error."""

    def __init__(self, error):
        super().__init__(f"error {error}")
        self.error = error


def refusal(call, *arguments, **more):
    """The error of an answer; 0: none."""
    try:
        call(*arguments, **more)
    except Refused as refused:
        return refused.error
    return 0


# `members`: the ids of all, for the one that leads.
Joined = collections.namedtuple("Joined", "error member_id generation members")


def commit_request(group, topic, offsets, generation=-1, member_id="", metadata="", correlation_id=7):
    """`offsets` by partition."""
    partitions = [{"partition_index": index, "committed_offset": offset, "committed_metadata": metadata} for index, offset in offsets.items()]
    fields = {"group_id": group, "generation_id_or_member_epoch": generation, "member_id": member_id, "topics": [{"name": topic, "partitions": partitions}]}
    return request("offset_commit", COMMIT_VERSION, fields, correlation_id)


def offset_fetch_request(group, topic, partitions):
    return request("offset_fetch", OFFSET_FETCH_VERSION, {"group_id": group, "topics": [{"name": topic, "partition_indexes": partitions}]})


class GroupClient(Client):
    """One connection; ConnectionError when the broker is gone."""

    def call(self, api, version, /, **fields):
        """Raises Refused if the response has an error."""
        self.send(request(api, version, fields))
        return self.take(api, version)

    def take(self, api, version):
        response = response_of(api, version, self.receive_response())
        if error := first_error(response):
            raise Refused(error)
        return response

    def receive_response(self):
        try:
            return self.receive_frame()
        except AssertionError as closed:
            raise ConnectionError from closed

    def find_coordinator(self, group):
        self.call("find_coordinator", 2, key=group)

    def join(self, group, member_id, session_ms, rebalance_ms, **more):
        """Member id, generation, and the ids of all members if this one leads; joins once more when it is only told its id."""
        while True:
            self.send_join(group, member_id, session_ms, rebalance_ms, **more)
            joined = self.take_join()
            member_id = joined.member_id
            if joined.error == MEMBER_ID_REQUIRED:
                continue
            if joined.error:
                raise Refused(joined.error)
            return joined[1:]

    def send_join(self, group, member_id, session_ms, rebalance_ms, instance=None, protocol_type="test", metadata=b""):
        self.send(request("join_group", JOIN_VERSION, {
            "group_id": group, "session_timeout_ms": session_ms, "rebalance_timeout_ms": rebalance_ms, "member_id": member_id,
            "group_instance_id": instance, "protocol_type": protocol_type, "protocols": [{"name": "even", "metadata": metadata}]}))

    def take_join(self):
        joined = response_of("join_group", JOIN_VERSION, self.receive_response())
        members = [each["member_id"] for each in joined["members"]] if joined["leader"] == joined["member_id"] else []
        return Joined(joined["error_code"], joined["member_id"], joined["generation_id"], members)

    def sync(self, group, generation, member_id, assignments):
        """What the leader has given this member."""
        parts = [{"member_id": member, "assignment": part} for member, part in assignments.items()]
        return self.call("sync_group", 3, group_id=group, generation_id=generation, member_id=member_id, assignments=parts)["assignment"]

    def heartbeat(self, group, generation, member_id):
        self.send_heartbeat(group, generation, member_id)
        self.take_heartbeat()

    def send_heartbeat(self, group, generation, member_id):
        self.send(request("heartbeat", HEARTBEAT_VERSION, {"group_id": group, "generation_id": generation, "member_id": member_id}))

    def take_heartbeat(self):
        self.take("heartbeat", HEARTBEAT_VERSION)

    def leave(self, group, member_id, instance=None):
        """An empty member id: whoever is the instance."""
        self.call("leave_group", 3, group_id=group, members=[{"member_id": member_id, "group_instance_id": instance}])

    def delete_group(self, group):
        assert self.call("delete_groups", 0, groups_names=[group])["results"]

    def delete_offset(self, group, topic, partition):
        assert self.call("offset_delete", 0, group_id=group, topics=[{"name": topic, "partitions": [{"partition_index": partition}]}])["topics"]

    def commit(self, group, topic, offsets, generation=-1, member_id="", metadata=""):
        self.send(commit_request(group, topic, offsets, generation, member_id, metadata))
        self.take("offset_commit", COMMIT_VERSION)

    def committed(self, group, topic, partitions):
        """Offsets by partition; -1: none."""
        self.send(offset_fetch_request(group, topic, partitions))
        return self.take_committed()

    def take_committed(self):
        topics = self.take("offset_fetch", OFFSET_FETCH_VERSION)["topics"]
        return {each["partition_index"]: each["committed_offset"] for topic in topics for each in topic["partitions"]}

    def read(self, topic, partition, offset):
        """The offset behind what was read from there, and the high watermark."""
        self.send(fetch_request(topic, partition, offset, bytes_max=1 << 20))
        result = self.take("fetch", FETCH_VERSION)["responses"][0]["partitions"][0]
        return max([offset, *(each.end for each in stored_batches(result["records"]))]), result["high_watermark"]

    def offset_at(self, topic, partition, timestamp):
        topics = [{"name": topic, "partitions": [{"partition_index": partition, "timestamp": timestamp}]}]
        return self.call("list_offsets", 1, replica_id=-1, topics=topics)["topics"][0]["partitions"][0]["offset"]
