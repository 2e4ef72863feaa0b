"""One request about many groups with many topics each is answered, within the memory for responses."""

import contextlib
import struct
import unittest

from harness.admin_calls import create_topics
from harness.broker import Broker, eventually
from harness.consumer_member import ConsumerMember
from harness.group_calls import GroupClient
from harness.http_pages import scrape
from harness.schema_client import Fields, call, request, response_of
from harness.wire import Client

MIB = 1 << 20
GROUPS = 1250
TOPICS = [f"customer-{number:05}-orders-and-their-returns" for number in range(400)]
SETTINGS = {"http.listener": "127.0.0.1:0", "fetch.memory.bytes": 8 * MIB, "offsets.topic.num.partitions": 1, "socket.send.buffer.bytes": 32_768}
HEAD_BYTES = 9  # the correlation id, the header's tags and the throttle time


def repeated(api: str, version: int, field: str, element: Fields | str, count: int) -> bytes:
    """A flexible request whose first field is an array of one element repeated. Only that element is encoded."""
    empty, single = (request(api, version, {field: elements}) for elements in ([], [element]))
    at = next(index for index in range(4, len(empty)) if empty[index] != single[index])
    body = empty[4:at] + count_of(count) + single[at + 1:at + 1 + len(single) - len(empty)] * count + empty[at + 1:]
    return struct.pack(">i", len(body)) + body


def count_of(count: int) -> bytes:
    """The length of a compact array with 127 to 16,382 elements."""
    return bytes([(count + 1) & 0x7F | 0x80, (count + 1) >> 7])


class ManyGroups(unittest.TestCase):
    def setUp(self) -> None:
        self.broker = self.enterContext(Broker(SETTINGS))
        self.client = self.enterContext(GroupClient(self.broker.port))
        self.client.round_trip(create_topics(dict.fromkeys(TOPICS, 1)))
        self.client.find_coordinator("g")
        topics = [{"name": name, "partitions": [{"partition_index": 0, "committed_offset": 5}]} for name in TOPICS]
        call(self.client, "offset_commit", 8, {"group_id": "g", "topics": topics})

    def check_repeated(self, response: bytes, single: bytes, count: int) -> None:
        expected = single[:HEAD_BYTES] + count_of(count) + single[HEAD_BYTES + 1:-1] * count + single[-1:]
        self.assertTrue(response == expected, f"{len(response)} bytes instead of {len(expected)}")

    def test_offset_fetch_for_all_topics_of_each_group(self) -> None:
        group = {"group_id": "g", "topics": None}
        single = self.client.round_trip(request("offset_fetch", 8, {"groups": [group]}))
        self.assertEqual([topic["name"] for topic in response_of("offset_fetch", 8, single)["groups"][0]["topics"]], TOPICS)
        self.check_repeated(self.client.round_trip(repeated("offset_fetch", 8, "groups", group, GROUPS)), single, GROUPS)

    def test_consumer_group_describe(self) -> None:
        member = ConsumerMember("c", "m", subscribed_topic_names=[name.ljust(240, "x") for name in TOPICS])
        self.assertEqual(member.heartbeat(self.broker.port)["error_code"], 0)
        count = 700  # more than 64 MiB of names
        single = self.client.round_trip(request("consumer_group_describe", 0, {"group_ids": ["c"]}))
        self.check_repeated(self.client.round_trip(repeated("consumer_group_describe", 0, "group_ids", "c", count)), single, count)

    def test_unread_responses_count_as_fetch_memory_and_leave_it_for_the_temporary_file(self) -> None:
        group, count = {"group_id": "g", "topics": None}, 127
        single = self.client.round_trip(request("offset_fetch", 8, {"groups": [group]}))
        with contextlib.ExitStack() as stack:
            readers = [stack.enter_context(Client(self.broker.port, receive_buffer_bytes=32_768)) for _ in range(5)]
            for reader in readers:
                reader.send(repeated("offset_fetch", 8, "groups", group, count))
            eventually(lambda: scrape(self.broker).sum("braid_spill_file_bytes") > 3 * count * len(single), "the responses are in the file")
            for reader in readers:
                self.check_repeated(reader.receive_frame(), single, count)
        eventually(lambda: scrape(self.broker).sum("braid_memory_used_bytes", of="fetches") == 0, "the memory is free")


if __name__ == "__main__":
    unittest.main()
