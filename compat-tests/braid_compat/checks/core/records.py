"""Records come back as they were written."""

from __future__ import annotations

from braid_compat.checks.context import Context
from braid_compat.checks.core.samples import ZSTD_VERSIONS, keys_and_values, noise, of_every_shape, usable_codecs, with_headers, with_timestamps
from braid_compat.checks.partitions import at_offsets, expect_end, expect_log, produce, produce_body, some_records, write
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_partitions, create_topic
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.records import Record, encode_batch, now_ms
from braid_compat.results import CORE

RECORDS = Feature("records", CORE)
BATCH_BYTES_DEFAULT = 1 << 20  # the most that Kafka's producer sends by default


def round_trips(context: Context, records: list[Record]) -> None:
    """As one batch in every version, and each as a batch of its own."""
    partition = create_topic(context), 0
    for _ in context.every_version("produce", "fetch"):
        expect_log(context, partition, write(context, partition, records))
    expect_log(context, partition, [each for record in records for each in write(context, partition, [record])])


@RECORDS.scenario("null, empty and binary keys and values are kept", "Consumers get other keys or values than were written, or tombstones are lost.")
def keys(context: Context) -> None:
    round_trips(context, keys_and_values())


@RECORDS.scenario("headers are kept in their order", "Records with headers cannot be written, or consumers get other headers.")
def headers(context: Context) -> None:
    round_trips(context, with_headers())


@RECORDS.scenario("each record keeps its timestamp", "Windows, joins and other processing by event time give wrong results.")
def timestamps(context: Context) -> None:
    partition = create_topic(context), 0
    for _ in context.every_version("produce", "fetch"):
        expect_log(context, partition, write(context, partition, with_timestamps()))
    expect_log(context, partition, write(context, partition, [Record(None, b"late", timestamp=now_ms() - 60_000)]))


@RECORDS.scenario("every codec is accepted and readable", "A producer with this compression.type cannot write, or its records cannot be read.")
def codecs(context: Context) -> None:
    partition, records = (create_topic(context), 0), of_every_shape()
    for codec in usable_codecs(context):
        for _ in context.every_version("produce", "fetch", lowest=ZSTD_VERSIONS if codec == "zstd" else None):
            expect_log(context, partition, write(context, partition, records, codec))


@RECORDS.scenario("one partition holds batches of different codecs", "Records are lost or unreadable when producers with different settings share a topic.")
def mixed_codecs(context: Context) -> None:
    partition = create_topic(context), 0
    written = [each for count in (1, 2, 70) for codec in usable_codecs(context) for each in write(context, partition, some_records(count), codec)]
    expect_log(context, partition, written)


@RECORDS.scenario("a batch holds thousands of records", "Producers with a high throughput lose records or cannot write.")
def many_records(context: Context) -> None:
    partition = create_topic(context), 0
    for codec in usable_codecs(context):
        expect_log(context, partition, write(context, partition, some_records(10_000 if codec == "none" else 2500), codec))


@RECORDS.scenario("records of up to 1 MiB are kept", "Large records within the default limits are refused, cut off or never delivered.")
def large_records(context: Context) -> None:
    partition = create_topic(context), 0
    largest = Record(None, noise(1_000_000))
    largest = Record(None, noise(1_000_000 + BATCH_BYTES_DEFAULT - len(encode_batch([largest]))))
    for records in ([Record(b"key", noise(900 << 10))], [largest], [Record(noise(200_000), noise(300_000), (("large", noise(400_000)),))]):
        expect_log(context, partition, write(context, partition, records))
    for _ in context.every_version("produce", "fetch"):
        expect_log(context, partition, write(context, partition, [largest]))


@RECORDS.scenario("large compressed batches are kept", "Producers that compress large batches cannot write, or their records cannot be read.")
def large_compressed(context: Context) -> None:
    partition = create_topic(context), 0
    incompressible = [Record(b"%d" % number, noise(95_000 + number)) for number in range(10)]
    beyond_the_limit = [Record(b"%d" % number, bytes([number]) * 500_000) for number in range(3)]  # the limit applies to the compressed size
    for codec in (each for each in usable_codecs(context) if each != "none"):
        expect_log(context, partition, write(context, partition, incompressible, codec) + write(context, partition, beyond_the_limit, codec))


@RECORDS.scenario("max.message.bytes decides which batches are accepted", "A producer is not told that a record was too large, or loses others with it.")
def size_limit(context: Context) -> None:
    limited, neighbor = create_partitions(context, 2, {"max.message.bytes": 10_000})
    written: list[Record] = []
    for _ in context.every_version("produce"):
        small = some_records(1)
        batches = {limited: encode_batch([Record(None, noise(11_000))]), neighbor: encode_batch(small)}
        results = partitions_of("produce", context.call("produce", **produce_body(context, batches)))
        context.expect_error(results[limited], "MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE")
        context.expect("error of another partition of the request", results[neighbor]["error_code"], 0)
        written += at_offsets(small, results[neighbor]["base_offset"])
    expect_log(context, neighbor, written)
    context.expect("base_offset after refused batches", produce(context, limited, encode_batch([Record(None, noise(9000))]))["base_offset"], 0)
    expect_end(context, limited, 1)
    raised = create_topic(context, configs={"max.message.bytes": 3 << 20}), 0
    expect_log(context, raised, write(context, raised, [Record(None, noise(2_500_000))]))
