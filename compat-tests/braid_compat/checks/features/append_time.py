"""Topics whose records get the broker's time."""

from __future__ import annotations

import dataclasses

from braid_compat.checks.context import Context, NotSupported, errors_in
from braid_compat.checks.core.idempotence import Log, Producer
from braid_compat.checks.core.samples import DAY_MS, usable_codecs, with_headers
from braid_compat.checks.core.with_time import expect_searches
from braid_compat.checks.features.cleaning import create_offered_topic, probe_settings
from braid_compat.checks.features.settings import change_settings, described
from braid_compat.checks.partitions import at_offsets, expect_log, produce, produce_body, some_records
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_topic
from braid_compat.client.guard import TOPIC
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.records import encode_batch, now_ms
from braid_compat.results import FEATURES

CONFIGS = {"message.timestamp.type": "LogAppendTime"}
AGE_LIMITS = ("message.timestamp.before.max.ms", "message.timestamp.difference.max.ms")  # the first has replaced the second


def probe(context: Context) -> None:
    probe_settings(context, CONFIGS)


APPEND_TIME = Feature("LogAppendTime", FEATURES, ("create_topics",), probe)


@APPEND_TIME.scenario("LogAppendTime replaces the producer's timestamps", "Producers or consumers get other timestamps than the topic's setting asks for.")
def append_time(context: Context) -> None:
    partition, ordinary = (create_offered_topic(context, CONFIGS), 0), (create_topic(context), 0)

    def check(codec: str) -> None:
        records = [dataclasses.replace(each, timestamp=now_ms() - 2 * DAY_MS + number) for number, each in enumerate(with_headers()[:3])]
        response = context.ok("produce", **produce_body(context, {partition: encode_batch(records, codec)}))
        acknowledged = partitions_of("produce", response)[partition]
        time = acknowledged["log_append_time_ms"]
        context.require(abs(time - now_ms()) < DAY_MS, "log_append_time_ms", time, "the current time")
        expect_log(context, partition, at_offsets([dataclasses.replace(each, timestamp=time) for each in records], acknowledged["base_offset"]))

    for _ in context.every_version("produce", "fetch"):
        check("none")
        context.expect("log_append_time_ms of a topic with CreateTime", produce(context, ordinary, encode_batch(some_records(1)))["log_append_time_ms"], -1)
    for codec in usable_codecs(context):
        check(codec)


@APPEND_TIME.scenario("searches and retries use the time of the append", "On a topic with LogAppendTime, a reset to a point in time skips records.")
def searches(context: Context) -> None:
    log, producer, times = Log(context, (create_offered_topic(context, CONFIGS), 0)), Producer(context), []
    for codec in ("none", "gzip"):
        sent = producer.batch(log, [dataclasses.replace(each, timestamp=now_ms() - 2 * DAY_MS) for each in some_records(2)], codec)
        log.expect_stored(sent, result := produce(context, log.partition, sent.data))
        times.append(result["log_append_time_ms"])
        context.pause(0.05)
        log.expect_duplicate(sent)
    written = [dataclasses.replace(each, timestamp=times[each.offset // 2]) for each in log.records]
    expect_log(context, log.partition, written)
    expect_searches(context, log.partition, written)


@APPEND_TIME.scenario("a change of the timestamp type applies only to new records", "After a topic is changed, its records have the wrong kind of time.",
                      optional_apis=("describe_configs", "incremental_alter_configs"))
def change(context: Context) -> None:
    partition, written = (create_topic(context), 0), []

    def append(has_append_time: bool) -> None:
        record = dataclasses.replace(some_records(1)[0], timestamp=now_ms() - 60_000)
        result = produce(context, partition, encode_batch([record]))
        time = result["log_append_time_ms"]
        written.extend(at_offsets([record if time == -1 else dataclasses.replace(record, timestamp=time)], result["base_offset"]))
        context.expect("whether a new record gets the broker's time", time != -1, has_append_time)

    append(has_append_time=False)
    for kind in ("LogAppendTime", "CreateTime"):
        change_settings(context, TOPIC, partition[0], {"message.timestamp.type": kind})
        context.eventually(lambda kind=kind: append(kind == "LogAppendTime"))  # type: ignore[misc]
        expect_log(context, partition, written)


@APPEND_TIME.scenario("a limit on the age of timestamps applies only to the producer's own",
                      "Records with a wrong clock get into a topic that should refuse them, or a topic with LogAppendTime refuses late records.",
                      optional_apis=("describe_configs",))
def age_limit(context: Context) -> None:
    known = described(context, TOPIC, create_topic(context))
    if not (limit := {key: DAY_MS for key in AGE_LIMITS if key in known}):
        raise NotSupported("the broker describes no limit on timestamps")
    limited, exempt = (create_topic(context, configs=limit), 0), (create_offered_topic(context, {**limit, **CONFIGS}), 0)
    late = encode_batch([dataclasses.replace(each, timestamp=now_ms() - 2 * DAY_MS) for each in some_records(2)])
    context.expect_error(produce(context, limited, late), "INVALID_TIMESTAMP")
    context.expect("errors with LogAppendTime", errors_in(produce(context, exempt, late)), [])
    context.expect("base_offset after a refused batch", produce(context, limited, encode_batch(some_records(1)))["base_offset"], 0)
