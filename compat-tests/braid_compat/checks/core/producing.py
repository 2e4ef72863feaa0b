"""What a producer is told, and where its records end up."""

from __future__ import annotations

from braid_compat.checks.context import Context, errors_in, lasting_errors_in
from braid_compat.checks.core.samples import noise, with_headers
from braid_compat.checks.partitions import (
    EARLIEST,
    LATEST,
    Partition,
    at_offsets,
    expect_end,
    expect_log,
    expect_logs,
    expect_records,
    list_offsets,
    produce_body,
    read,
    some_records,
    write,
    write_each,
)
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_partitions, create_topic
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.records import Record, encode_batch
from braid_compat.results import CORE

PRODUCING = Feature("producing", CORE)


def expect_acknowledged(context: Context, response: Fields, partition: Partition, offset: int) -> None:
    context.expect("errors", errors_in(response), [])
    context.expect("base_offset", partitions_of("produce", response)[partition]["base_offset"], offset)


def write_at_once(context: Context, partition: Partition, batches: list[list[Record]], acks: int = -1, has_one_connection: bool = True) -> list[Record]:
    """Sends all before it reads the first response, and returns the records with their acknowledged offsets.
    A batch that gets a transient error is written again, and so comes last."""
    due = [context.send("produce", connection=None if has_one_connection else f"producer {number}",
                        **produce_body(context, {partition: encode_batch(records)}, acks)) for number, records in enumerate(batches)]
    written, refused = [], []
    for records, receive in zip(batches, due):
        context.expect("errors", lasting_errors_in(response := receive()), [])
        if errors_in(response):
            refused.append(records)
        else:
            written += at_offsets(records, partitions_of("produce", response)[partition]["base_offset"])
    return written + [each for records in refused for each in write(context, partition, records)]


def write_pipelined(context: Context, partition: Partition, batches: list[list[Record]], first: int, acks: int = -1) -> list[Record]:
    """The records must get the offsets from `first` on."""
    written = write_at_once(context, partition, batches, acks)
    for offset, record in enumerate(written, first):
        context.expect("acknowledged offset", record.offset, offset)
    return written


@PRODUCING.scenario("acks=1 and acks=all report the offsets of the records", "A producer is told wrong offsets, or acknowledged records are lost or repeated.")
def acknowledged_offsets(context: Context) -> None:
    partition = create_topic(context), 0
    written: list[Record] = []
    for acks in (-1, 1):
        for _ in context.every_version("produce"):
            for records in (some_records(1), with_headers()[:4]):
                response = context.call("produce", **produce_body(context, {partition: encode_batch(records)}, acks))
                expect_acknowledged(context, response, partition, len(written))
                start = partitions_of("produce", response)[partition].get("log_start_offset", -1)
                context.require(start in (0, -1), "log_start_offset", start, "0, or -1 for unknown")
                written += at_offsets(records, len(written))
    expect_log(context, partition, written)


@PRODUCING.scenario("acks=0 is stored and has no response", "A producer with acks=0 loses its records or its connection.")
def without_acknowledgement(context: Context) -> None:
    partitions = [*create_partitions(context, 2), (create_topic(context), 0)]
    written = write_each(context, {each: some_records(1) for each in partitions})
    for _ in context.every_version("produce"):
        for new in ({partitions[0]: some_records(1)}, {each: some_records(3) for each in partitions}):
            context.post("produce", **produce_body(context, {each: encode_batch(records) for each, records in new.items()}, acks=0))
            for each, records in new.items():
                written[each] += at_offsets(records, len(written[each]))
    expect_logs(context, written)  # on the same connection, where a response to the above would be out of place


@PRODUCING.scenario("pipelined requests are stored in their order", "Records are reordered when a producer has several requests in flight.")
def pipelining(context: Context) -> None:
    partition = create_topic(context), 0
    written = write(context, partition, some_records(1))
    for acks in (-1, 1):
        batches = [[Record(None, noise(100_000))] if number % 10 == 0 else some_records(1 + number % 3) for number in range(40)]
        written += write_pipelined(context, partition, batches, len(written), acks)
    expect_log(context, partition, written)


@PRODUCING.scenario("producers that share a partition get distinct offsets", "Records are lost or overwritten when several producers write at once.")
def concurrent_producers(context: Context) -> None:
    partition = create_topic(context), 0
    written = write(context, partition, some_records(1))
    for _ in range(5):
        written += write_at_once(context, partition, [some_records(1 + number % 3) for number in range(12)], has_one_connection=False)
    expect_log(context, partition, sorted(written, key=lambda record: record.offset))


@PRODUCING.scenario("a long run of batches stays complete", "An application fails, or loses or repeats records, after it has run for a while.")
def long_run(context: Context) -> None:
    partition = create_topic(context), 0
    written = write(context, partition, some_records(1))
    for _ in range(110):
        written += write_pipelined(context, partition, [some_records(1 + number % 2) for number in range(10)], len(written))
    expect_log(context, partition, written)
    context.client.close()
    expect_log(context, partition, written, partition_bytes=400)


@PRODUCING.scenario("offsets keep counting past 131,072", "An application gets wrong offsets or records once a partition has grown.")
def high_offsets(context: Context) -> None:
    partition = create_topic(context), 0
    records = [Record(None, b"%d" % number) for number in range(4500)]
    body, end = produce_body(context, {partition: encode_batch(records)}), 30 * len(records)
    for offset in range(0, end, len(records)):
        expect_acknowledged(context, context.call("produce", **body), partition, offset)
    tail = write(context, partition, some_records(3))
    expect_end(context, partition, end + 3)
    expect_records(context, read(context, partition, end - 10, end + 3), at_offsets(records[-10:], end - 10) + tail)


@PRODUCING.scenario("one request serves many partitions and topics", "Records go to the wrong partition or get lost when a request has several.")
def many_partitions(context: Context) -> None:
    partitions = [partition for count in (70, 3, 1) for partition in create_partitions(context, count)]
    partitions = partitions[1::2] + partitions[::2]  # clients do not sort them
    written = write_each(context, {partition: some_records(1 + number % 7) for number, partition in enumerate(partitions)})
    context.expect("base offsets", {records[0].offset for records in written.values()}, {0})
    expect_logs(context, written)
    for _ in context.every_version("produce", "fetch", "list_offsets"):
        new = write_each(context, {partition: some_records(1) for partition in partitions})
        expect_logs(context, new)
        written = {partition: written[partition] + new[partition] for partition in partitions}
        asked = {partition: EARLIEST if number % 5 == 0 else LATEST for number, partition in enumerate(partitions)}
        listed = list_offsets(context, asked)
        for partition, time in asked.items():
            context.expect(f"offset of {partition[0]}-{partition[1]}", listed[partition]["offset"], len(written[partition]) if time == LATEST else 0)
    expect_logs(context, written)


@PRODUCING.scenario("a request of several megabytes is served", "Clients fail or lose records when many partitions are busy at once.")
def large_request(context: Context) -> None:
    partitions = create_partitions(context, 4)
    expect_logs(context, write_each(context, {each: [Record(None, noise(800_000 + each[1]))] for each in partitions}))
