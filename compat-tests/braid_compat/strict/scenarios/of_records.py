"""Records: written, read, found by time, deleted; and the rules of idempotent producers."""

from braid_compat.protocol.batch_encoding import varint
from braid_compat.strict.odd_batches import BAD_CODECS, LOG_APPEND_TIME, TRANSACTIONAL, bad_batches, record
from braid_compat.strict.steps import MOMENT, call, every_version, late_answer, made, records, together, versions

LAST = versions("produce")[-1]


def to(*partitions, topic="t", topic_id="topic_id#1", acks=-1, **more):
    """The body of a Produce: the records of partitions 0, 1, …"""
    data = [{"index": index, "records": each} for index, each in enumerate(partitions)]
    return {"acks": acks, "timeout_ms": 30_000, "topic_data": [{"name": topic, "topic_id": topic_id, "partition_data": data}], **more}


def written(*partitions, **fields):
    return call("produce", LAST, to(*partitions, **fields))


def wanted(offset=0, partition=0, topic="t", topic_id="topic_id#1", bytes_max=1 << 20, **fields):
    """One partition of a Fetch."""
    return {"topic": topic, "topic_id": topic_id, "partitions": [{"partition": partition, "fetch_offset": offset, "partition_max_bytes": bytes_max, **fields}]}


def read(*topics, **more):
    """The body of a Fetch that doesn't wait."""
    return {"replica_id": -1, "max_wait_ms": 0, "min_bytes": 0, "max_bytes": 1 << 25, "topics": list(topics), **more}


def readable(offset=0, **fields):
    return call("fetch", versions("fetch")[-1], read(wanted(offset, **fields)))


def refused(data, **topic):
    """A bad batch in every version; then what is stored. None is none: Kafka never answers to it, for its way to tell of the error fails."""
    return [made({"name": "t", **topic}), *(call("produce", version, to(data)) for version in (3, 7, 8, 9, LAST)), written(records()), readable()]


def offsets(*timestamps, topic="t", partition=0, isolation=0, epoch=-1):
    """The body of a ListOffsets."""
    asked = [{"partition_index": partition, "current_leader_epoch": epoch, "timestamp": timestamp} for timestamp in timestamps]
    return {"replica_id": -1, "isolation_level": isolation, "topics": [{"name": topic, "partitions": asked}], "timeout_ms": 30_000}


def epoch_end(epoch, current=-1, topic="t", partition=0):
    return {"replica_id": -1, "topics": [{"topic": topic, "partitions": [{"partition": partition, "current_leader_epoch": current, "leader_epoch": epoch}]}]}


def deleted(offset, partition=0, topic="t"):
    return {"timeout_ms": 30_000, "topics": [{"name": topic, "partitions": [{"partition_index": partition, "offset": offset}]}]}


def of_producer(sequence, holds=1, epoch=0, producer="producer_id#1", **fields):
    return records(holds, producer=producer, epoch=epoch, sequence=sequence, **fields)


def in_session(version, epoch, *topics, session="session_id#1", **more):
    return call("fetch", version, read(*topics, session_id=session, session_epoch=epoch, **more))


def session(version):
    """A session's life, from the first fetch to one after the last."""
    forgotten = [{"topic": "t", "topic_id": "topic_id#1", "partitions": [0]}]
    return [
        made({"name": "t", "num_partitions": 2}, {"name": "u"}),
        written(records(3), records(1)),
        in_session(version, 0, wanted(), wanted(partition=1), session=0),
        in_session(version, 1),
        in_session(version, 2, wanted(3)),
        in_session(version, 3),
        written(records(2)),
        in_session(version, 4),
        in_session(version, 5, wanted(5), wanted(1, partition=1)),
        in_session(version, 5),
        in_session(version, 7),
        in_session(version, 6, wanted(99)),
        in_session(version, 7),
        in_session(version, 8, wanted(5), wanted(topic="u", topic_id="topic_id#2")),
        in_session(version, 9, wanted(topic="missing", topic_id="topic_id#9")),
        in_session(version, 10),
        in_session(version, 11, forgotten_topics_data=forgotten),
        written(records(1)),
        in_session(version, 12),
        call("delete_records", 2, deleted(1, partition=1)),
        in_session(version, 13),
        in_session(12 if version > 12 else 13, 14),
        in_session(version, 14),
        in_session(version, 1, session="session_id#77"),
        in_session(version, 0, wanted()),
        in_session(version, 1, session="session_id#2"),
        in_session(version, -1, wanted(), session="session_id#2"),
        in_session(version, 2, session="session_id#2"),
        in_session(version, 0, session=0),
        in_session(version, 5, wanted(), session=0),
    ]


FRESH = call("init_producer_id", 5, transactional_id=None, transaction_timeout_ms=60_000)
THIRD_TOPIC = "topic_id#3"  # the ids of new topics are numbered in the order of their names
TIMES = b"".join(record(delta, later_ms=later) for delta, later in enumerate((300, 100, 200)))

SCENARIOS = {
    "records are written and read in every version": [
        made({"name": "t"}),
        *every_version("produce", to(records(3))),
        *every_version("fetch", read(wanted()), read(wanted(4)), read(wanted(33)), read(wanted(34)), read(wanted(-1)), read(wanted(partition=1)),
                       read(wanted(topic="missing", topic_id="topic_id#9"))),
    ],
    "what Produce is asked for": [
        made({"name": "t", "num_partitions": 2}, {"name": "u"}),
        *every_version("produce", *(to(records(), acks=acks) for acks in (1, 2, -2))),
        *every_version("produce", to(records(), topic="missing", topic_id="topic_id#9"), to(records(), records(), records()), to(records(), topic="", topic_id="topic_id#9"),
                       to(records(), transactional_id="x"), {"acks": -1, "timeout_ms": 30_000}, to(), to(records(), records(crc_error=1))),
        *(together(call("produce", version, to(data, acks=0), answer="never"), call("metadata", 12, topics=[]))
          for version in (3, 9, LAST) for data in (records(), records(crc_error=1))),
    ],
    **{f"a bad batch: {what}": refused(data) for what, (_, data) in {**bad_batches(False), **BAD_CODECS}.items() if data is not None},
    **{f"a bad compressed batch: {what}": refused(data) for what, (_, data) in bad_batches(True).items() if data is not None},
    "a good batch beside one of unknown magic": [made({"name": "t", "num_partitions": 2}), written(records(), records(magic=3)), readable()],
    "records of a compacted topic have keys": [
        made({"name": "t", "configs": [{"name": "cleanup.policy", "value": "compact"}]}),
        *every_version("produce", to(records(body=record(0) + record(1, key=varint(-1)) + record(2, key=varint(-1)), last_delta=2, count=3))),
    ],
    "batches have their limits": [
        made({"name": "t", "configs": [{"name": "max.message.bytes", "value": "100"}]}),
        *every_version("produce", to(records()), to(records(9))),
        readable(),
    ],
    "a malformed batch whose first record is too old": refused(records(body=record(0) + record(1, length_error=1) + record(2), holds=3),
                                                               configs=[{"name": "message.timestamp.before.max.ms", "value": "1000"}]),
    "timestamps of the producer": [
        made({"name": "t"}, {"name": "u", "configs": [{"name": "message.timestamp.before.max.ms", "value": "1000"}]}),
        written(records(body=TIMES, holds=3), topic="t"),
        written(records(attributes=LOG_APPEND_TIME)),
        written(records(moment=-1, latest=-1)),
        written(records(moment=0, latest=0)),
        written(records(), topic="u", topic_id="topic_id#2"),
        readable(),
        readable(1),
    ],
    "timestamps of the broker": [
        made({"name": "t", "configs": [{"name": "message.timestamp.type", "value": "LogAppendTime"}]}),
        *every_version("produce", to(records(3)), to(records(attributes=LOG_APPEND_TIME))),
        *every_version("fetch", read(wanted())),
        *every_version("list_offsets", offsets(0), offsets(-3)),
    ],
    "idempotent producers": [
        made({"name": "t", "num_partitions": 2}),
        *every_version("init_producer_id", {"transactional_id": None, "transaction_timeout_ms": 60_000}, {"transactional_id": "", "transaction_timeout_ms": 60_000}),
        *(call("produce", version, to(of_producer(sequence, holds))) for version in (3, 7, 9, LAST)
          for sequence, holds in ((0, 2), (2, 1), (2, 1), (0, 2), (0, 1), (5, 1), (3, 3), (1, 2))),
        written(of_producer(0, epoch=1)),
        written(of_producer(6, epoch=0)),
        written(of_producer(5, epoch=3)),
        written(of_producer(0, epoch=3)),
        *(written(of_producer(number, epoch=3)) for number in range(1, 8)),
        *(written(of_producer(number, epoch=3)) for number in range(8)),
        written(records(), of_producer(7, producer="producer_id#2")),
        call("describe_producers", 0, topics=[{"name": "t", "partition_indexes": [0, 1, 2]}, {"name": "missing", "partition_indexes": [0]}]),
        readable(),
    ],
    "sequences begin again behind the greatest": [
        made({"name": "t"}),
        FRESH,
        written(of_producer(2**31 - 2, 1)),
        written(of_producer(2**31 - 1, 1)),
        written(of_producer(0, 1)),
        written(of_producer(1, 3)),
        written(of_producer(1, 3)),
        written(of_producer(2**31 - 1, 1)),
    ],
    "producer ids are asked for": [
        FRESH,
        *(call("init_producer_id", version, transactional_id=None, transaction_timeout_ms=timeout, producer_id=producer, producer_epoch=epoch)
          for version in versions("init_producer_id") for timeout in (60_000, 0, -1, 2**31 - 1)
          for producer, epoch in ((-1, -1), ("producer_id#1", 0), ("producer_id#1", 5), (-1, 0), ("producer_id#1", -1))),
    ],
    "batches that claim a transaction": [
        made({"name": "t"}),
        FRESH,
        *every_version("produce", to(of_producer(0, attributes=TRANSACTIONAL)), to(records(attributes=TRANSACTIONAL))),
    ],
    "offsets are found by time": [
        made({"name": "t"}),
        *every_version("list_offsets", *(offsets(time) for time in (-1, -2, -3, 0))),
        written(records(3)),
        written(records(body=TIMES, holds=3, latest=MOMENT + 300)),
        written(records(body=TIMES, holds=3, compressed=True, later_ms=1000)),
        *every_version("list_offsets", *(offsets(time) for time in (-1, -2, -3, -4, -5, -6, -7, 0, MOMENT, MOMENT + 50, MOMENT + 150, MOMENT + 250, MOMENT + 300,
                                                                   MOMENT + 1150, MOMENT + 1250, MOMENT + 1300, MOMENT + 1301, 2**63 - 1))),
        *every_version("list_offsets", offsets(-1, -2), offsets(-1, partition=5), offsets(-1, topic="missing"), offsets(-1, topic=""), offsets(-1, isolation=1),
                       offsets(0, isolation=1), offsets(-1, epoch=0), offsets(-1, epoch=7)),
    ],
    "epochs end": [
        made({"name": "t"}),
        *every_version("offset_for_leader_epoch", epoch_end(0)),
        written(records(3)),
        *every_version("offset_for_leader_epoch", *(epoch_end(epoch, current) for epoch in (-2, -1, 0, 1, 7) for current in (-1, 0, 1)),
                       epoch_end(0, partition=3), epoch_end(0, topic="missing"), epoch_end(0, topic="")),
        *every_version("fetch", *(read(wanted(current_leader_epoch=current, last_fetched_epoch=last)) for current in (-1, 0, 1) for last in (-1, 0, 1))),
    ],
    "records are deleted": [
        made({"name": "t", "num_partitions": 2}, {"name": "compacted", "configs": [{"name": "cleanup.policy", "value": "compact"}]},
             {"name": "both", "configs": [{"name": "cleanup.policy", "value": "compact,delete"}]}),
        *(written(records(3), topic_id=THIRD_TOPIC) for _ in range(4)),
        *every_version("delete_records", *(deleted(offset) for offset in (-2, 1, 0, 4, 13))),
        *every_version("delete_records", deleted(0, 7), deleted(0, topic="missing"), deleted(0, topic="compacted"), deleted(0, topic="both"), deleted(-1, topic="")),
        *every_version("fetch", *(read(wanted(offset, topic_id=THIRD_TOPIC)) for offset in (0, 3, 4, 5, 12, 13))),
        *every_version("list_offsets", *(offsets(time) for time in (-1, -2, -3, -4, 0, MOMENT))),
        *every_version("delete_records", deleted(-1)),
        *every_version("fetch", read(wanted(12, topic_id=THIRD_TOPIC)), read(wanted(4, topic_id=THIRD_TOPIC))),
        *every_version("list_offsets", *(offsets(time) for time in (-1, -2, -3, -4, 0, MOMENT))),
        written(records(3), topic_id=THIRD_TOPIC),
    ],
    "the record with the largest timestamp is deleted": [
        made({"name": "t"}),
        written(records(later_ms=5)),
        written(records(later_ms=1)),
        call("delete_records", 2, deleted(1)),
        call("list_offsets", 8, offsets(-3)),
    ],
    **{f"a session of fetches in version {version}": session(version) for version in (7, 12, 13, versions("fetch")[-1])},
    "a fetch session whose topic is deleted": [
        made({"name": "t"}),
        in_session(13, 0, wanted(), session=0),
        call("delete_topics", 5, topic_names=["t"], timeout_ms=30_000),
        in_session(13, 1),
    ],
    "a fetch session whose topic is deleted and created again": [
        made({"name": "t"}),
        in_session(13, 0, wanted(), session=0),
        call("delete_topics", 5, topic_names=["t"], timeout_ms=30_000),
        made({"name": "t"}),
        in_session(13, 1),
    ],
    "a fetch waits for records": [
        made({"name": "t"}),
        *(each for offset, version in enumerate((4, 12, versions("fetch")[-1])) for each in (
            call("fetch", version, read(wanted(offset), max_wait_ms=20_000, min_bytes=1), connection="reader", answer="later"),
            written(records()),
            late_answer("fetch", connection="reader"))),
    ],
    "fetches have their limits": [
        made({"name": "t", "num_partitions": 3}),
        *(written(records(20), records(20), records(20)) for _ in range(4)),
        *(call("fetch", version, read(*(wanted(offset, partition, bytes_max=bytes_max) for partition in range(3)), max_bytes=request_max))
          for version in (4, 11, 18) for offset in (0, 25, 79) for bytes_max in (0, 1, 300, 1000, 100_000) for request_max in (0, 1, 700, 100_000)),
    ],
}
