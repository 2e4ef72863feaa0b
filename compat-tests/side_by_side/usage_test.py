"""What real clients and applications send, and the core and the features do not: APIs, versions, request fields and kinds of records.

Both sides run against Braid behind a proxy that keeps the requests. The test prints every gap, and fails on one that GAPS does not explain."""

import collections
import contextlib
import fnmatch
import pathlib
import struct
import sys
import tempfile
import unittest

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in ("clients", "suites")]

import kafka_applications
from braid_compat.protocol.codec import default_of
from braid_compat.protocol.errors import values_of
from braid_compat.protocol.records import CODEC_BITS, TRANSACTIONAL, decode_batches
from braid_compat.protocol.schemas import api_named
from client_program import CLIENTS, ClientProgram
from command_case import CommandCase
from exactly_once import Trial
from harness import fetched
from harness.broker import eventually
from harness.records_on_the_wire import create_topic
from proxied_call import CLIENT_ID_AT, Call
from records import START_MS, numbered, odd

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")  # in the order of their numbers
USED_CLIENTS = ("kcat", "confluent_debian", "confluent_pypi", "kafka_python", "aiokafka", "java", "franz_go")
KIP_848_CLIENTS = ("confluent_pypi", "java")
USED_APPLICATIONS = ("transactional-message-copier", "streams-exactly-once-v2", "streams-exactly-once-streams-protocol", "connect-exactly-once-source")
SETTINGS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
# The values of these fields select a behavior, so each value counts by itself. Negative timestamps do too.
CHOICES = ("acks", "config_operation", "isolation_level", "key_type", "protocol_type", "resource_type")
# Patterns of what the suite does not send, each with its reason.
GAPS = {
    "join_group: reason": "a broker only logs it",
}


def fields_in(message, fields, values, api):
    """The fields that do not have their default."""
    for field in (each for each in fields if values.get(each.name) is not None):
        value = values[field.name]
        if field.is_struct:
            for each in value if field.is_array else [value]:
                yield from fields_in(message, message.structs[field.type].fields, each, api)
        elif field.name in CHOICES or (field.name == "timestamp" and value < 0):
            yield f"{api}: {field.name} = {value}"
        elif value != default_of(field) and value not in ("", [], bytes(16)):
            yield f"{api}: {field.name}"


def traits_of(batch):
    yield f"records: codec {CODECS[batch.attributes & CODEC_BITS]}"
    yield "records: " + ("transactional" if batch.attributes & TRANSACTIONAL else "idempotent" if batch.producer_id >= 0 else "without a producer id")
    for record in batch.records:
        for name, data in (("key", record.key), ("value", record.value), *(("header value", value) for _, value in record.headers)):
            yield f"records: {'null' if data is None else 'empty' if not data else 'non-empty'} {name}"


def usage_in(frames):
    """The harness's own requests have no client id, and do not count."""
    used = set()
    for call in (Call(frame, None) for frame in frames if struct.unpack_from(">h", frame, CLIENT_ID_AT)[0] >= 0):
        message = api_named(call.api).messages[0]
        used.add(f"{call.api}: version {call.version}")
        if call.version in message.versions:
            used.update(fields_in(message, message.fields, call.request, call.api))
        if call.api == "produce":
            used.update(trait for data in values_of(call.request, "records") for batch in decode_batches(data) for trait in traits_of(batch))
    return used


def use_records(client, topic):
    for codec, acks in zip(CODECS, ("0", "1", "all", "all", "all"), strict=True):
        client.produce(topic, numbered(20, codec, size=200), codec=codec, acks=acks)
    client.produce(topic, numbered(2, "idempotent"), idempotent=client.can("idempotence"))
    client.produce(topic, odd(client.cannot))
    for start in ({}, {"offset": 1}, {"tail": 1}, *[{"timestamp": START_MS}] * client.can("timestamps")):
        client.read(topic, 1, **start)


def use_groups(client, topic):
    kinds = [{}, *[{"instance": "first"}] * client.can("static members"), *[{"cooperative": True}] * client.can("cooperative rebalances"),
             *[{"protocol": "consumer"}] * (client.name in KIP_848_CLIENTS)]
    for number, how in (*enumerate(kinds), ("last", {})):
        client.subscribe("member", f"{topic}-{number}", [topic], **how)
        eventually(lambda: client.assigned("member"), "an assignment")
        client.consume("member", 1)
        client.commit("member")
        if client.can("description of groups"):
            client.ask("describe_group", group=f"{topic}-{number}")
        client.leave("member")


def administer(client, topic):
    group, place = {"group": f"{topic}-0"}, {"topic": topic, "partition": 0}
    for feature, command, arguments in (
            ("listing of groups", "groups", {}), ("committed offsets", "committed", group),
            ("altering of offsets", "alter_committed", {**group, **place, "offset": 1}), ("deletion of offsets", "delete_committed", {**group, **place}),
            ("deletion of groups", "delete_group", {"group": f"{topic}-last"}),
            ("description", "partitions_of", {"topic": topic}), ("configs", "configs", {"topic": topic}),
            ("configs", "alter_configs", {"topic": topic, "changes": {"retention.ms": "-1"}}),
            ("deletion of records", "delete_records", {**place, "before": 1}), ("topics", "create", {"topic": f"{topic}-new", "partitions": 1}),
            ("topics", "delete", {"topic": topic})):
        if client.can(feature):
            client.ask(command, **arguments)


class Usage(CommandCase):
    def run_client(self, name):
        CLIENTS[name]()
        create_topic(self.port, name, 1)
        with ClientProgram(name, self.proxy.port) as client:
            for use in (use_records, use_groups, administer):
                use(client, name)

    def run_application(self, name):
        with tempfile.TemporaryDirectory(prefix=f"{name}-") as folder, open(pathlib.Path(folder, "log"), "w") as log:
            work = kafka_applications.Workspace(f"127.0.0.1:{self.proxy.port}", pathlib.Path(folder))
            with kafka_applications.TESTS[name](work) as pipeline, contextlib.ExitStack() as stack:
                trial = Trial(pipeline, log)
                stack.callback(trial.kill)
                trial.wait_for("the application to be ready", pipeline.is_ready)
                trial.round(lambda: None)

    def recorded(self, run, *arguments):
        first = len(self.proxy.requests)
        run(*arguments)
        return usage_in(self.proxy.requests[first:])

    def test_every_gap_has_a_reason(self):
        self.start_behind_proxy(**SETTINGS)
        sent, users, missing = self.recorded(self.compat, self.server, "--level=features"), collections.defaultdict(list), []
        for run, name in (*((self.run_client, each) for each in USED_CLIENTS), *((self.run_application, each) for each in USED_APPLICATIONS)):
            try:
                used = self.recorded(run, name)
            except fetched.NotRun as reason:
                missing.append(f"{name}: {reason}")
                continue
            self.assertIn("records: non-empty value", used, name)
            for each in used - sent:
                users[each].append(name)
        patterns = {gap: next((each for each in GAPS if fnmatch.fnmatchcase(gap, each)), "") for gap in sorted(users)}
        for gap, pattern in patterns.items():
            print(f"{gap} ({', '.join(users[gap])}): {GAPS.get(pattern, 'NO REASON')}")
        self.assertEqual([gap for gap, pattern in patterns.items() if not pattern], [])
        if missing:
            self.skipTest("; ".join(missing))
        self.assertEqual(GAPS.keys() - patterns.values(), set(), "these gaps are closed")


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    sys.exit(1 if not result.wasSuccessful() else 77 if result.skipped else 0)
