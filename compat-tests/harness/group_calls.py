"""The classic group protocol as plain bytes: FindCoordinator 2, JoinGroup 5, SyncGroup 3, Heartbeat 3, LeaveGroup 3, OffsetCommit 7,
OffsetFetch 5, DeleteGroups 0, OffsetDelete 0."""

import collections
import struct

from harness.records_on_the_wire import fetch_request
from harness.wire import Client, frame, header, text

OFFSET_COMMIT, OFFSET_FETCH, FIND_COORDINATOR, JOIN_GROUP, HEARTBEAT, LEAVE_GROUP, SYNC_GROUP = 8, 9, 10, 11, 12, 13, 14
DELETE_GROUPS, OFFSET_DELETE = 42, 47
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


def data(value):
    return struct.pack(">i", len(value)) + value


class Answer:
    """Reads the fields of an answer in their order."""

    def __init__(self, body):
        self.body, self.at = body, 0

    def number(self, kind):
        value, = struct.unpack_from(">" + kind, self.body, self.at)
        self.at += struct.calcsize(">" + kind)
        return value

    def bytes(self, length_kind="i"):
        length = max(self.number(length_kind), 0)
        self.at += length
        return self.body[self.at - length:self.at]

    def text(self):
        return self.bytes("h").decode()

    def skip_to_partition(self):
        """From the begin of an answer about one partition to what it says of that, where throttle time, topics and partitions come first."""
        for _ in range(2):
            self.number("i")  # throttle time, topics
        self.text()
        for _ in range(2):
            self.number("i")  # partitions, partition

    def must_be_good(self):
        if error := self.number("h"):
            raise Refused(error)


class GroupClient(Client):
    """One connection; ConnectionError when the broker is gone."""

    def call(self, key, version, body):
        return Answer(self.exchange_bytes(frame(header(key, version) + body)))

    def exchange_bytes(self, request):
        self.send(request)
        return self.receive_answer()

    def receive_answer(self):
        try:
            return self.receive_frame()[4:]
        except AssertionError as closed:
            raise ConnectionError from closed

    def find_coordinator(self, group):
        answer = self.call(FIND_COORDINATOR, 2, text(group) + b"\0")
        answer.number("i")
        answer.must_be_good()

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
        body = text(group) + struct.pack(">ii", session_ms, rebalance_ms) + text(member_id) + text(instance) + text(protocol_type)
        self.send(frame(header(JOIN_GROUP, 5) + body + struct.pack(">i", 1) + text("even") + data(metadata)))

    def take_join(self):
        answer = Answer(self.receive_answer())
        answer.number("i")
        error, generation, _, leader = answer.number("h"), answer.number("i"), answer.text(), answer.text()
        member_id = answer.text()
        members = []
        for _ in range(answer.number("i")):
            members.append(answer.text())
            answer.text()
            answer.bytes()
        return Joined(error, member_id, generation, members if leader == member_id else [])

    def sync(self, group, generation, member_id, assignments):
        """What the leader has given this member."""
        body = text(group) + struct.pack(">i", generation) + text(member_id) + text(None) + struct.pack(">i", len(assignments))
        answer = self.call(SYNC_GROUP, 3, body + b"".join(text(member) + data(part) for member, part in assignments.items()))
        answer.number("i")
        answer.must_be_good()
        return answer.bytes()

    def heartbeat(self, group, generation, member_id):
        self.send_heartbeat(group, generation, member_id)
        self.take_heartbeat()

    def send_heartbeat(self, group, generation, member_id):
        self.send(frame(header(HEARTBEAT, 3) + text(group) + struct.pack(">i", generation) + text(member_id) + text(None)))

    def take_heartbeat(self):
        answer = Answer(self.receive_answer())
        answer.number("i")
        answer.must_be_good()

    def leave(self, group, member_id, instance=None):
        """An empty member id: whoever is the instance."""
        answer = self.call(LEAVE_GROUP, 3, text(group) + struct.pack(">i", 1) + text(member_id) + text(instance))
        answer.number("i")
        answer.must_be_good()
        for _ in range(answer.number("i")):
            answer.text()
            answer.text()
            answer.must_be_good()

    def delete_group(self, group):
        answer = self.call(DELETE_GROUPS, 0, struct.pack(">i", 1) + text(group))
        for _ in range(2):
            answer.number("i")  # throttle time, groups
        answer.text()
        answer.must_be_good()

    def delete_offset(self, group, topic, partition):
        answer = self.call(OFFSET_DELETE, 0, text(group) + struct.pack(">i", 1) + text(topic) + struct.pack(">ii", 1, partition))
        answer.must_be_good()
        answer.skip_to_partition()
        answer.must_be_good()

    def commit(self, group, topic, offsets, generation=-1, member_id="", metadata=""):
        """`offsets` by partition."""
        body = text(group) + struct.pack(">i", generation) + text(member_id) + text(None)
        body += struct.pack(">i", 1) + text(topic) + struct.pack(">i", len(offsets))
        for partition, offset in offsets.items():
            body += struct.pack(">iqi", partition, offset, -1) + text(metadata)
        answer = self.call(OFFSET_COMMIT, 7, body)
        answer.number("i")
        for _ in range(answer.number("i")):
            answer.text()
            for _ in range(answer.number("i")):
                answer.number("i")
                answer.must_be_good()

    def committed(self, group, topic, partitions):
        """Offsets by partition; -1: none."""
        body = text(group) + struct.pack(">i", 1) + text(topic) + struct.pack(">i", len(partitions))
        answer = self.call(OFFSET_FETCH, 5, body + b"".join(struct.pack(">i", partition) for partition in partitions))
        answer.number("i")
        offsets = {}
        for _ in range(answer.number("i")):
            answer.text()
            for _ in range(answer.number("i")):
                partition, offset, _ = answer.number("i"), answer.number("q"), answer.number("i")
                answer.text()
                answer.must_be_good()
                offsets[partition] = offset
        answer.must_be_good()
        return offsets

    def read(self, topic, partition, offset):
        """The offset behind what was read from there, and the high watermark."""
        answer = Answer(self.exchange_bytes(fetch_request(topic, partition, offset, bytes_max=1 << 20)))
        answer.skip_to_partition()
        answer.must_be_good()
        watermark = answer.number("q")
        answer.number("q")
        answer.number("i")  # no aborted transactions
        batches = answer.bytes()
        while batches:
            base, size = struct.unpack_from(">qi", batches)
            offset = max(offset, base + struct.unpack_from(">i", batches, 23)[0] + 1)
            batches = batches[12 + size:]
        return offset, watermark
