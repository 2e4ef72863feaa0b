"""Topics whose records get the broker's time."""

from __future__ import annotations

import dataclasses

from braid_compat.checks.context import Context
from braid_compat.checks.core.samples import DAY_MS, usable_codecs, with_headers
from braid_compat.checks.features.cleaning import create_offered_topic, probe_settings
from braid_compat.checks.partitions import at_offsets, expect_log, produce, produce_body, some_records
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_topic
from braid_compat.client.topics import partitions_of
from braid_compat.protocol.records import encode_batch, now_ms
from braid_compat.results import FEATURES

CONFIGS = {"message.timestamp.type": "LogAppendTime"}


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
