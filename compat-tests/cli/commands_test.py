"""Every subcommand, against the server that BRAID_SERVER names: one broker (default), a `cluster`, or Apache `kafka`."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import unittest

import confluent_kafka

from cli_case import FAST_GROUPS, CliCase
from harness import fetched, kafka
from harness.broker import PATIENCE_SECONDS, Broker, eventually
from harness.cluster import Cluster
from harness.consumer_member import ConsumerMember
from harness.products import Kafka
from harness.schema_client import call

SERVER = os.environ.get("BRAID_SERVER", "broker")
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


@contextlib.contextmanager
def server():
    if SERVER == "cluster":
        with Cluster(3, FAST_GROUPS | {"default.replication.factor": 3}) as cluster:
            yield cluster.brokers[1].address
    elif SERVER == "kafka":
        single = {"offsets.topic.replication.factor": 1, "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
                  "log.retention.ms": -1}
        with Cluster(1, FAST_GROUPS | single, product=Kafka()) as cluster:
            yield cluster.bootstrap
    else:
        with Broker(FAST_GROUPS) as broker:
            yield f"127.0.0.1:{broker.port}"


def setUpModule():
    CliCase.bootstrap = unittest.enterModuleContext(server())


def lines(values):
    return "".join(f"{value}\n" for value in values)


class Case(CliCase):
    def producer(self, **settings):
        return confluent_kafka.Producer({"bootstrap.servers": self.bootstrap, **{key.replace("_", "."): value for key, value in settings.items()}})

    def consumer(self, group, **settings):
        consumer = confluent_kafka.Consumer({"bootstrap.servers": self.bootstrap, "group.id": group, "auto.offset.reset": "earliest",
                                             "enable.auto.commit": False, "check.crcs": True, **settings})
        return self.enterContext(contextlib.closing(consumer))

    def fill(self, topic, count, partitions=1):
        self.braid(f"topic create {topic} --partitions {partitions}")
        for partition in range(partitions):
            self.braid(f"topic produce {topic} --partition {partition}", stdin=lines(range(count)).encode())

    def call(self, api, version, request):
        """Sends the request to every broker, and returns the responses."""
        brokers = call(int(self.bootstrap.rpartition(":")[2]), "metadata", 12, {"topics": []})["brokers"]
        return {broker["port"]: call(broker["port"], api, version, request) for broker in brokers}


class Topics(Case):
    def configs(self, topic):
        return self.json(f"topic describe {topic}")["configs"]

    def test_several_topics_take_short_options_and_units(self):
        self.assertEqual(self.braid("topic create many-a many-b -p 3 -r 1 -c retention.ms=7d -c segment.bytes=1GiB"),
                         "Created topic many-a.\nCreated topic many-b.\n")
        self.assertEqual([(each["partition_count"], each["configs"]) for each in self.json("topic describe many-a --topic many-b")],
                         [(3, {"retention.ms": "604800000", "segment.bytes": "1073741824"})] * 2)
        done = self.attempt("topic create many-a --topic=many-c -o json")
        self.assertEqual((done.returncode, [each["topic"] for each in json.loads(done.stdout)]), (1, ["many-c"]))
        self.assertIn(b"many-a", done.stderr)
        self.assertEqual(len(self.json("topic alter many-a many-c -p 4 -c retention.bytes=1.5MB")), 2)
        eventually(lambda: self.configs("many-c") == {"retention.bytes": "1500000"}, "the new value")

    def test_produce_says_when_it_has_created_the_topic(self):
        self.assertIn(b"created topic made-by-produce with 1 partition,", self.attempt("topic produce made-by-produce", stdin=b"x\n").stderr)
        self.assertEqual(self.attempt("topic produce made-by-produce", stdin=b"x\n").stderr, b"")

    def test_a_topic_is_created_described_altered_and_deleted(self):
        self.assertEqual(self.braid("topic create life --partitions 3 --config retention.ms=5000000 --config cleanup.policy=compact,delete"),
                         "Created topic life.\n")
        self.assertIn("life", self.braid("topic list").split())
        self.assertEqual([topic["partition_count"] for topic in self.json("topic list") if topic["topic"] == "life"], [3])
        self.assertEqual(self.configs("life"), {"retention.ms": "5000000", "cleanup.policy": "compact,delete"})
        self.assertIn("segment.bytes", self.json("topic describe life --all")["configs"])

        self.braid("topic alter life --partitions 4 --config retention.ms=6000000 --delete-config cleanup.policy")
        eventually(lambda: self.configs("life") == {"retention.ms": "6000000"}, "the new configuration")
        self.braid("topic produce life --partition 3", stdin=b"a\nb\n")
        partitions = self.json("topic describe life")["partitions"]
        self.assertEqual([(each["partition"], each["start_offset"], each["end_offset"]) for each in partitions], [(0, 0, 0), (1, 0, 0), (2, 0, 0), (3, 0, 2)])
        self.assertEqual(len({each["leader"] for each in partitions[:3]}), 3 if SERVER == "cluster" else 1)
        self.assertRegex(self.braid("topic describe life"), r"(?s)retention.ms=6000000\n.*END-OFFSET\n.*\n3 +\d +[\d,]+ +[\d,]+ +0 +2\n$")

        self.assertEqual(self.json("topic delete life"), [{"topic": "life", "deleted": True}])
        eventually(lambda: "life" not in self.braid("topic list").split(), "the topic to be gone")

    def test_replicas_can_be_assigned(self):
        assignment = [[3, 1], [2, 3]] if SERVER == "cluster" else [[1], [1]]
        self.braid("topic create placed --replica-assignment", ",".join(":".join(map(str, each)) for each in assignment))
        self.assertEqual([each["replicas"] for each in self.json("topic describe placed")["partitions"]], assignment)

    def test_refusals_name_their_cause_and_change_nothing(self):
        self.braid("topic create list --partitions 2")  # a topic may have the name of a subcommand
        for command, message in (("topic create list", "TOPIC_ALREADY_EXISTS"),
                                 ("topic create a/b", "INVALID_TOPIC"),
                                 ("topic create many --replication-factor 9", "INVALID_REPLICATION_FACTOR"),
                                 ("topic create typo --config retention.sm=1", r"did you mean retention\.ms\?"),
                                 ("topic alter list --partitions 1 --config retention.ms=7000000", "INVALID_PARTITIONS"),
                                 ("topic alter list --partitions 3 --config retention.ms=soon", "INVALID_CONFIG"),
                                 ("topic describe absent", "topic absent does not exist"),
                                 ("topic consume absent", "topic absent does not exist"),
                                 ("topic delete absent", "UNKNOWN_TOPIC"),
                                 ("topic consume list --partition 2", "has no partition 2"),
                                 ("topic produce list --partition 2", "has no partition 2")):
            with self.subTest(command):
                self.assert_fails(command, message)
        self.assertFalse(self.json("topic create list --if-not-exists")["created"])
        self.assertEqual(self.json("topic delete absent --if-exists"), [{"topic": "absent", "deleted": False}])
        described = self.json("topic describe list")
        self.assertEqual((described["partition_count"], described["configs"]), (2, {}))
        self.assertFalse({"absent", "many", "typo"} & set(self.braid("topic list").split()))


class Records(Case):
    def test_librdkafka_reads_the_keys_headers_and_codecs_that_are_produced(self):
        self.braid("topic create written")
        for codec in CODECS:
            self.braid(f"topic produce written --compression {codec} -K :: -H codec={codec} -H e=a=b --null-marker NULL", stdin=b"k::\xff::\nNULL::\nk::NULL")
        consumer = self.consumer("unused")
        consumer.assign([confluent_kafka.TopicPartition("written", 0)])
        self.assertEqual([(each.key(), each.value(), each.headers()) for each in consumer.consume(3 * len(CODECS), PATIENCE_SECONDS)],
                         [(key, value, [("codec", codec.encode()), ("e", b"a=b")])
                          for codec in CODECS for key, value in ((b"k", b"\xff::"), (None, b""), (b"k", None))])

    def test_keys_go_to_the_partitions_of_the_java_partitioner(self):
        self.braid("topic create keyed --partitions 7")
        keys = ["é" * length + "x" * (length % 5) for length in range(1, 40)]
        self.assertEqual(self.json("topic produce keyed -K :", stdin=lines(f"{key}:v" for key in keys).encode()), {"topic": "keyed", "records": len(keys)})
        producer = self.producer(partitioner="murmur2_random")
        for key in keys:
            producer.produce("keyed", key=key)
        self.assertEqual(producer.flush(PATIENCE_SECONDS), 0)
        records = self.records("keyed")
        self.assertEqual(len(records), 2 * len(keys))
        self.assertEqual(len({(each["key"], each["partition"]) for each in records}), len(keys))

    def test_compressed_batches_are_read_from_any_offset_or_time(self):
        self.braid("topic create packed")
        for number, codec in enumerate(CODECS):
            producer = self.producer(compression_type=codec, linger_ms=50)
            for offset in range(10 * number, 10 * number + 10):
                producer.produce("packed", b"x" * 200, b"\xfe", headers=[("h", None)], timestamp=1_700_000_000_000 + offset)
            self.assertEqual(producer.flush(PATIENCE_SECONDS), 0)
        self.assertEqual(self.records("packed"), [{"topic": "packed", "partition": 0, "offset": offset, "timestamp": 1_700_000_000_000 + offset,
                                                   "key_hex": "fe", "value": "x" * 200, "headers": [{"key": "h", "value": None}]} for offset in range(50)])
        for options, offsets in (("--offset 13 -n 20", range(13, 33)), ("--since 2023-11-14T22:13:20.045Z", range(45, 50)), ("--since 2100-01-01", ()),
                                 ("--offset latest", ()), ("--offset 99", ()), ("--from-beginning --max-messages 1", (0,))):
            self.assertEqual(self.braid(f"topic consume packed --fields offset {options}"), lines(offsets), options)

    def test_a_large_input_is_split_into_batches_that_the_topic_accepts(self):
        self.braid("topic create small --config max.message.bytes=100000")
        text = lines(f"{number:01000}" for number in range(1500))
        self.braid("topic produce small", stdin=text.encode())
        self.assertEqual(self.braid("topic consume small"), text)
        self.assert_fails("topic produce small", r"MESSAGE_TOO_LARGE.*1 record\(s\) were acknowledged", stdin=b"fits\n" + b"x" * 100_001)
        self.assert_fails("topic produce small -K :", r"line 2 has no key separator.*1 record\(s\) were acknowledged", stdin=b"k:v\nbad\nk:later\n")
        self.assertEqual(self.braid("topic consume small --offset 1500"), "fits\nv\n")

        head = self.start("topic consume small")
        self.next_line(head)
        head.stdout.close()
        self.assertEqual((head.wait(PATIENCE_SECONDS), head.stderr.read()), (-signal.SIGPIPE, b""))

    def test_markers_and_aborted_and_open_transactions_are_left_out(self):
        self.braid("topic create ledger" + ("" if SERVER == "kafka" else " --config tag.header=tag"))
        producer = self.producer(transactional_id="ledger")
        producer.init_transactions(PATIENCE_SECONDS)
        for value, end in (("aborted", producer.abort_transaction), ("first", producer.commit_transaction), ("undone", producer.abort_transaction),
                           ("second", producer.commit_transaction), ("open", producer.flush)):
            producer.begin_transaction()
            producer.produce("ledger", value, headers={"tag": "x"})
            self.assertEqual(producer.flush(PATIENCE_SECONDS), 0)
            end(PATIENCE_SECONDS)
        self.assertEqual(self.braid("topic consume ledger --fields offset,value"), "2\tfirst\n6\tsecond\n")
        self.assertEqual(self.braid("topic consume ledger --isolation-level read_uncommitted").split(), ["aborted", "first", "undone", "second", "open"])
        if SERVER != "kafka":
            self.braid("topic create ledger-x --config view.source=ledger --config view.tags=x")
            self.assertEqual(self.braid("topic consume ledger-x"), "first\nsecond\n")

    @unittest.skipIf(SERVER == "kafka", "views are Braid's own")
    def test_a_view_serves_the_records_with_its_tag(self):
        self.braid("topic create orders --partitions 3 --config tag.header=status")
        self.braid("topic create paid --config view.source=orders --config view.tags=paid")
        for status in ("open", "paid", "open"):
            self.braid(f"topic produce orders -K : --header status={status} --compression lz4", stdin=lines(f"{key}:{status}" for key in range(9)).encode())
        self.assertEqual(sorted(self.braid("topic consume paid --fields key,headers,value --group payments").splitlines()),
                         [f"{key}\tstatus=paid\tpaid" for key in range(9)])
        self.assertEqual(self.json("group describe payments")["lag"], 0)
        self.assert_fails("topic produce paid", "INVALID_TOPIC", stdin=b"x\n")
        self.assert_fails("topic delete orders", "POLICY_VIOLATION")
        self.assertEqual(self.braid("topic delete orders paid"), "Deleted topic orders.\nDeleted topic paid.\n")

    def test_follow_prints_lines_as_they_are_typed_and_commits_when_interrupted(self):
        self.braid("topic produce live", stdin=b"old\n")  # creates the topic
        consumer, producer = self.start("topic consume live --follow --group tail"), self.start("topic produce live")
        self.assertEqual(self.next_line(consumer), b"old\n")
        for line in (b"one\n", b"two\n"):
            producer.stdin.write(line)
            self.assertEqual(self.next_line(consumer), line)
        consumer.send_signal(signal.SIGINT)
        self.assertEqual(consumer.wait(PATIENCE_SECONDS), 130)
        self.assertEqual(self.json("group describe tail")["offsets"][0]["committed_offset"], 3)

    def test_a_key_is_found_in_all_partitions_without_an_index(self):
        self.braid("topic create unindexed --partitions 3")
        for partition in range(3):
            self.braid(f"topic produce unindexed -K : --partition {partition}", stdin=f"a:no\nb:{partition}\nc:no\n".encode())
        done = self.attempt("topic consume unindexed --key b")
        self.assertEqual((done.returncode, sorted(done.stdout.split())), (0, [b"0", b"1", b"2"]))
        self.assertRegex(done.stderr, rb"^braid topic consume: scanning unindexed, because .* no key index.*\n$")

    def test_control_characters_are_escaped_only_on_a_terminal(self):
        self.braid("topic produce raw", stdin=b"\x1b[2J\n")
        self.assertEqual(self.braid("topic consume raw"), "\x1b[2J\n")
        screen, terminal = (self.enterContext(open(each, "r+b", buffering=0)) for each in os.openpty())
        subprocess.run(self.words("topic consume raw"), stdout=terminal, timeout=PATIENCE_SECONDS, check=True)
        self.assertEqual(screen.readline().lower(), b"\\x1b[2j\r\n")

    def test_deleted_records_are_skipped_with_a_warning(self):
        self.fill("trimmed", 6)
        self.braid("topic consume trimmed --group slow -n 1")
        self.call("delete_records", 2, {"topics": [{"name": "trimmed", "partitions": [{"offset": 4}]}], "timeout_ms": 60_000})
        done = self.attempt("topic consume trimmed --group slow")
        self.assertEqual((done.returncode, done.stdout), (0, b"4\n5\n"))
        self.assertIn(b"offsets 1 to 3 of trimmed-0 were deleted", done.stderr)


class Groups(Case):
    def offsets(self, group):
        return [(each["committed_offset"], each["lag"]) for each in self.json(f"group describe {group}")["offsets"]]

    def test_offsets_are_reset_only_with_execute(self):
        self.fill("reset", 10, partitions=2)
        self.assertEqual(self.braid("topic consume reset --group batch --partition 1 -n 4"), lines(range(4)))
        self.assertEqual(self.braid("topic consume reset --group batch --partition 1 -n 2"), lines((4, 5)))
        self.assertEqual(self.json("group reset-offsets batch --all-topics --to-earliest"),
                         {"group": "batch", "executed": False, "offsets": [{"topic": "reset", "partition": 1, "old_offset": 6, "new_offset": 0}]})
        self.assert_fails("group reset-offsets batch --topic reset --shift-by 1 --execute", "no offset in reset-0")
        self.assertEqual(self.offsets("batch"), [(6, 4)])
        for options, expected in (("--topic reset --to-latest", (10, 10)), ("--topic reset:0 --shift-by -3", (7, 10)), ("--all-topics --to-offset 2", (2, 2)),
                                  ("--topic reset:0,1 --shift-by 9223372036854775807", (10, 10)), ("--all-topics --to-datetime 2001-01-01", (0, 0)),
                                  ("--topic reset:1 --to-datetime 2100-01-01", (0, 10)), ("--topic reset --to-earliest", (0, 0))):
            self.braid(f"group reset-offsets batch {options} --execute")
            self.assertEqual(self.offsets("batch"), [(offset, 10 - offset) for offset in expected], options)
        self.assertRegex(self.braid("group describe batch"), r"batch +classic +Empty +- +20\n(?s:.*)\nreset +1 +0 +10 +10 +-\n$")

    def test_the_groups_of_all_coordinators_are_listed_and_deleted(self):
        self.fill("listed", 1)
        names = {"g0", "g1", "g2", "[\x1b]", "[g0,g1]"}
        for name in names:
            self.braid("topic consume listed --group", name)
        self.assertLessEqual(names, {each["group"] for each in self.json("group list")})
        self.assertRegex(self.braid("group list"), r"\n\[\\x1[bB]] +classic +Empty +0\n")
        self.braid("group reset-offsets g1 --topic listed --to-earliest --execute")
        lags = {each["group"]: each["lag"] for each in self.json("group list")}
        self.assertEqual((lags["g0"], lags["g1"]), (0, self.json("group describe g1")["lag"]))
        self.assertGreater(lags["g1"], 0)
        self.assertNotIn("__consumer_offsets", self.braid("topic list"))
        self.assertIn("__consumer_offsets", self.braid("topic list --internal"))
        for name in names:
            self.assertEqual(self.json("group delete", name), {"group": name, "deleted": True})
        self.assertFalse(names & {each["group"] for each in self.json("group list")})
        self.assert_fails("group describe g0", "group g0 does not exist")
        self.assert_fails("group delete g0", "group g0 does not exist")

    def test_an_active_classic_group_is_described_and_protected(self):
        self.fill("active", 5, partitions=2)
        consumer = self.consumer("busy", **{"client.id": "billing"})
        consumer.subscribe(["active"])
        self.assertIsNotNone(consumer.poll(PATIENCE_SECONDS))
        consumer.commit(offsets=[confluent_kafka.TopicPartition("active", 0, 2)], asynchronous=False)
        for command in ("group reset-offsets busy --topic active --to-latest --execute", "topic consume active --group busy", "group delete busy"):
            self.assert_fails(command, "member")
        group = self.json("group describe busy")
        (member,) = group["members"]
        self.assertEqual((group["type"], group["state"], group["lag"], member["client_id"], member["assignment"]),
                         ("classic", "Stable", 3, "billing", {"active": [0, 1]}))
        self.assertEqual([(each["lag"], each["member_id"]) for each in group["offsets"]], [(3, member["member_id"]), (None, member["member_id"])])

    def test_a_group_of_the_consumer_protocol_is_described(self):
        self.fill("modern", 1, partitions=2)
        self.braid("topic consume modern --group kip848")
        (found,) = next(iter(self.call("find_coordinator", 4, {"coordinator_keys": ["kip848"]}).values()))["coordinators"]
        member = ConsumerMember("kip848", "m1", subscribed_topic_names=["modern"])
        self.assertEqual(member.heartbeat(found["port"])["error_code"], 0)
        eventually(lambda: member.partition_count() == 2 or not member.heartbeat(found["port"]), "an assignment")
        group = self.json("group describe kip848")
        members = [(each["member_id"], each["partition_count"]) for each in group["members"]]
        self.assertEqual((group["type"], group["lag"], members), ("consumer", 0, [("m1", 2)]))


if __name__ == "__main__":
    try:
        if SERVER == "kafka":
            kafka.jars()
    except fetched.NotRun as why:
        print(f"not run: {why}")
        sys.exit(77)
    unittest.main()
