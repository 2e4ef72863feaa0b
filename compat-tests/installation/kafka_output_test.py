"""The image's scripts with Kafka's names print what Kafka's own print. Both run the same steps on a new broker, and must meet the same expectations.
`Originals` takes a JVM for each step, so only `./dev full` runs it."""

import contextlib
import json
import pathlib
import re
import shlex
import subprocess
import tempfile
import unittest

import image_scripts_test
from harness import fetched, kafka
from harness.broker import Broker, clean_environment, eventually
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.consumer_member import ConsumerMember
from harness.share_calls import set_start_offsets
from harness.transaction_calls import GROUP, Session

TOOL_SECONDS = 300
CLASSES = {"kafka-topics": "TopicCommand", "kafka-configs": "ConfigCommand", "kafka-consumer-groups": "consumer.group.ConsumerGroupCommand",
           "kafka-console-producer": "ConsoleProducer", "kafka-console-consumer": "consumer.ConsoleConsumer", "kafka-cluster": "ClusterTool",
           "kafka-broker-api-versions": "BrokerApiVersionsCommand", "kafka-metadata-quorum": "MetadataQuorumCommand",
           "kafka-get-offsets": "GetOffsetShell"}
TOPIC_ERROR = "Error while executing topic command : "
GROUP_ERROR = "\nError: Executing consumer group command failed due to org.apache.kafka.common.errors.GroupIdNotFoundException: "
GROUP_TITLES = "PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG             CONSUMER-ID     HOST            CLIENT-ID\n"
BILLING = (f"\nGROUP           TOPIC           {GROUP_TITLES}"
           "billing         orders          0          200             1000            800             -               -               -\n"
           "billing         orders          1          7               0               -7              -               -               -\n")
STUCK = (f"\nGROUP                TOPIC           {GROUP_TITLES}"
         "stuck-on-the-first-1 orders          0          -               1000            -               m1              /127.0.0.1      …\n"
         "stuck-on-the-first-1 orders          1          -               0               -               m1              /127.0.0.1      …\n")
ORDERS = ("Topic: orders\tTopicId: …\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: …\n"
          "\tTopic: orders\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: \n"
          "\tTopic: orders\tPartition: 1\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: \n")
RESET = "kafka-consumer-groups $B --reset-offsets"
RESET_TITLES = "\nGROUP           TOPIC           PARTITION  NEW-OFFSET\n"
CONSUME = "kafka-console-consumer $B --topic marked --from-beginning --max-messages 2"


def reset_table(*offsets, group="billing"):
    return RESET_TITLES + "".join(f"{group:15} orders          {index}          {offset}\n" for index, offset in enumerate(offsets))


def formatter(*properties):
    return "".join(f" --formatter-property '{each}'" for each in properties)


# Each step is a command, its exit code and its standard output. In that, … stands for the rest of a column or line, and ⋮ for any lines.
CHANGES = (
    ("kafka-topics $B --create --topic a.b --config retention.ms=9000000 --config cleanup.policy=delete", 0,
     "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. "
     "To avoid issues it is best to use either, but not both.\nCreated topic a.b.\n"),
    ("kafka-topics $B --create --topic orders", 1, f"{TOPIC_ERROR}Topic 'orders' already exists.\n"),
    ("kafka-topics $B --create --topic orders --if-not-exists", 0, ""),
    ("kafka-topics $B --alter --topic a.b --partitions 2", 0, ""),
    ("kafka-topics $B --delete --topic old", 0, ""),
    ("kafka-topics $B --delete --topic old", 1, f"{TOPIC_ERROR}Topic 'old' does not exist as expected\n"),
    ("printf 'k:v\\nk:-\\n' | kafka-console-producer $B --topic a.b --reader-property parse.key=true --reader-property key.separator=: "
     "--reader-property null.marker=-", 0, ""),
    ("kafka-configs $B --alter --topic orders --add-config 'retention.ms=77000000,cleanup.policy=[delete]'", 0,
     "Completed updating config for topic orders.\n"),
    ("kafka-configs $B --alter --broker 1 --add-config max.connections=900", 0, "Completed updating config for broker 1.\n"),
    ("kafka-configs $B --alter --entity-type brokers --entity-default --add-config log.retention.ms=88000000", 0,
     "Completed updating default config for brokers in the cluster.\n"),
    ("kafka-configs $B --alter --user shop --add-config 'SCRAM-SHA-256=[password=a]'", 0, "Completed updating config for user shop.\n"),
    (f"{RESET} --group moved --topic orders:0 --to-offset 40 --execute", 0, reset_table(40, group="moved")),
    (f"{RESET} --group moved --all-topics --shift-by -15 --execute", 0, reset_table(25, group="moved")),
    ("kafka-consumer-groups $B --describe --group moved && braid group delete moved $B >&2", 0, "⋮moved           orders          0          25 …\n"))
# Kafka's tools exit with 1 for these, and the stand-ins with 2.
CONTRADICTIONS = (
    "kafka-configs $B --alter --topic orders --broker 1 --add-config max.connections=7",
    "kafka-configs $B --alter --topic orders --entity-type brokers --entity-name 1 --add-config retention.ms=7",
    "kafka-configs $B --alter --describe --topic orders --add-config retention.ms=7",
    "kafka-configs $B --describe --topic orders --add-config retention.ms=7",
    "kafka-topics $B --alter --topic orders --partitions 3 --config retention.ms=7",
    "kafka-topics $B --delete --topic orders --partitions 1",
    "kafka-topics $B --delete --topic orders --if-not-exists",
    "kafka-topics $B --delete --topic orders --under-replicated-partitions",
    "kafka-topics $B --describe --topics-with-overrides --unavailable-partitions",
    "kafka-topics $B --create --topic new --if-exists",
    "kafka-topics $B --create --topic new --replica-assignment 1 --partitions 1",
    "kafka-topics $B $B --list",
    "kafka-consumer-groups $B --list --group billing",
    f"{RESET} --group billing --all-topics --to-earliest --execute --dry-run",
    f"{RESET} --group billing --all-topics --to-earliest --to-latest --execute",
    f"{RESET} --group billing --to-earliest --execute",
    "kafka-get-offsets $B --topic orders --topic-partitions orders:0",
    f"{CONSUME} --property print.key=true --formatter-property print.offset=true",
    f"{CONSUME} --consumer-property group.id=a --command-property enable.auto.commit=true")
REPORTS = (
    ("kafka-topics $B --list", 0, "__consumer_offsets\n__share_group_state\na.b\nmarked\norders\n"),
    ("kafka-topics $B --describe --topic 'ord\\w+'", 0, ORDERS),
    ("kafka-topics $B --describe --exclude-internal", 0, f"Topic: a.b\t…\tPartitionCount: 2\t…\t…retention.ms=9000000…\n⋮{ORDERS}"),
    ("kafka-consumer-groups $B --list", 0, "billing\nstuck-on-the-first-1\n"),
    ("kafka-consumer-groups $B --describe --group billing", 0, BILLING),
    ("kafka-consumer-groups $B --describe --all-groups --offsets", 0, BILLING + STUCK),
    ("kafka-consumer-groups $B --describe --group nobody", 0, f"{GROUP_ERROR}Group nobody not found.\n"),
    ("kafka-consumer-groups $B --describe --group workers", 0, f"{GROUP_ERROR}Group workers is not a consumer group.\n"),
    ("kafka-configs $B --describe --topic orders", 0,
     "Dynamic configs for topic orders are:\n"
     "  cleanup.policy=delete sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:cleanup.policy=delete, DEFAULT_CONFIG:log.cleanup.policy=delete}\n"
     "  retention.ms=77000000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=77000000, DYNAMIC_DEFAULT_BROKER_CONFIG:…}\n"),
    ("kafka-configs $B --describe --topic orders --all", 0, "All configs for topic orders are:\n⋮  segment.ms=604800000 sensitive=false synonyms={…}\n⋮"),
    ("kafka-configs $B --describe --topic old", 0, "The topic 'old' doesn't exist and doesn't have dynamic config.\n"),
    ("kafka-configs $B --describe --entity-type brokers --entity-name 1", 0,
     "Dynamic configs for broker 1 are:\n  max.connections=900 sensitive=false synonyms={DYNAMIC_BROKER_CONFIG:max.connections=900…}\n"),
    ("kafka-configs $B --describe --broker 1 --all", 0, "All configs for broker 1 are:\n⋮  ssl.key.password=null sensitive=true synonyms={}\n⋮"),
    ("kafka-configs $B --describe --entity-type brokers --entity-default", 0,
     "Default configs for brokers in the cluster are:\n"
     "  log.retention.ms=88000000 sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:log.retention.ms=88000000…}\n"),
    ("kafka-broker-api-versions $B", 0, "127.0.0.1:… (id: 1 rack: null isFenced: false) -> (\n\tProduce(0): 0 to 13 [usable: 13],\n⋮)\n"),
    ("kafka-cluster cluster-id $B", 0, "Cluster ID: shop\n"),
    ("kafka-metadata-quorum $B describe --status", 0,
     "ClusterId:              shop\nLeaderId:               1\nLeaderEpoch:            …\nHighWatermark:          …\nMaxFollowerLag:         0\n"
     'MaxFollowerLagTimeMs:   0\nCurrentVoters:          [{"id": 1, …"endpoints": ["…"]}]\nCurrentObservers:       []\n'),
    ("kafka-topics --version", 0, f"{kafka.VERSION}\n"),
    ("kafka-topics $B --describe --topics-with-overrides --topic 'a.b,orders'", 0, "Topic: a.b\t…\t…\t…\t…\nTopic: orders\t…\t…\t…\t…\n"),
    ("kafka-topics $B --describe --topic-id=$ORDERS_ID", 0, ORDERS.replace("Elr: ", "Elr: N/A")),
    ("kafka-get-offsets $B --exclude-internal-topics --topic '[^a].*'", 0, "marked:0:2\norders:0:1000\norders:1:0\n"),
    ("kafka-get-offsets $B --topic orders --partitions 0,5 --time -2", 0, "orders:0:0\n"),
    ("kafka-get-offsets $B --topic-partitions 'orders:1-,ma.*:-1,__consumer_offsets:0' --time earliest", 0, "__consumer_offsets:0:0\nmarked:0:0\norders:1:0\n"),
    ("kafka-get-offsets $B --topic orders --time 1000", 0, "orders:0:0\n"),
    ("kafka-get-offsets $B --topic orders --time 9999999999999", 0, ""),
    ("kafka-get-offsets $B --topic orders --time max-timestamp", 0, "orders:0:…\n"),
    ("kafka-get-offsets $B --topic old", 1, ""),
    (f"{RESET} --group billing --all-topics --to-earliest", 0, reset_table(0, 0)),
    (f"{RESET} --group billing --topic orders:0 --topic orders:1 --to-latest --dry-run", 0, reset_table(1000, 0)),
    (f"{RESET} --group billing --topic orders --to-current --dry-run", 0, reset_table(200, 7)),
    (f"{RESET} --group billing --topic orders --to-offset 5000 --dry-run", 0, reset_table(1000, 0)),
    (f"{RESET} --group billing --topic orders:0 --by-duration P1DT2H3M4.5S --dry-run", 0, reset_table(0)),
    (f"{RESET} --group billing --topic orders --to-datetime 2020-01-01T00:00:00.000+01:00 --dry-run", 0,
     "\nWarn: Partition 1 from topic orders is empty. Falling back to latest known offset.\n" + reset_table(0, 0)),
    (f"{RESET} --group nobody --all-topics --to-latest --dry-run", 0, RESET_TITLES),
    (f"{RESET} --group nobody --topic orders --shift-by 1 --dry-run", 1, ""),
    (f"{RESET} --group billing --topic old --to-latest --execute", 0, "\nError: … due to This server does not host this topic-partition.\n"),
    (f"{RESET} --group billing --topic orders:7 --to-latest --execute", 0, '\nError: … due to The partitions "orders-7" do not exist\n'),
    (f"{RESET} --all-groups --all-topics --to-earliest --dry-run", 0,
     "\nError: Assignments can only be reset if the group 'stuck-on-the-first-1' is inactive, but the current state is Stable.\n"
     "\nGROUP                TOPIC           PARTITION  NEW-OFFSET\nbilling              orders          0          0\nbilling …\n"),
    (f"{RESET} --group billing --all-topics --to-current --export --dry-run", 0, "orders,0,200\norders,1,7\n\n"),
    (f"{RESET} --group 'a \"b\"' --group {'c' * 25} --topic orders:0 --to-latest --export --dry-run | sort", 0,
     f'\n"a ""b""",orders,0,1000\n"{"c" * 25}",orders,0,1000\n'),
    (f"{RESET} --group billing --from-file $PLANS/one.csv --dry-run", 0, reset_table(30, 0)),
    (f"{RESET} --group 'a \"b\"' --group other --from-file $PLANS/all.csv --dry-run", 0,
     "\nError: No reset plan for group other found.\n" + reset_table(9, group='a "b"')),
    # Kafka's console consumer leaves a group behind, so it comes last.
    ("kafka-console-consumer $B --topic orders --partition 0 --offset 998 --max-messages 2", 0, "999\n1000\n"),
    ("kafka-console-consumer $B --topic a.b --from-beginning --max-messages 2 --formatter-property print.key=true", 0, "k\tv\nk\tnull\n"),
    (CONSUME + formatter("print.headers=true"), 0, "a:1,b:null\tv\nNO_HEADERS\tnull\n"),
    (CONSUME + formatter("print.key=TRUE", "print.headers=true", "print.offset=true", "print.partition=true", "print.timestamp=true", "key.separator=|",
                         "line.separator=%;", "headers.separator=&", "null.literal=-"), 0,
     "LogAppendTime:…|Partition:0|Offset:0|a:1&b:-|k|v%;LogAppendTime:…|Partition:0|Offset:1|NO_HEADERS|-|-%;"),
    ("kafka-console-consumer $B --topic orders --partition 0 --offset 0 --max-messages 1" + formatter("print.timestamp=true", "print.value=false"), 0,
     "CreateTime:…\n"))


def partition_line(topic, leader, replicas, isr):
    return f"\tTopic: {topic}\tPartition: 0\tLeader: {leader}\tReplicas: {replicas}\tIsr: {isr}\tElr: …\tLastKnownElr: …\n"


LOST, SHORT, SINGLE, STRICT = (partition_line(*each) for each in (("lost", "none", "2", "…"), ("short", 1, "1,2", 1),
                                                                  ("single", 1, 1, 1), ("strict", 1, "1,2", 1)))
WITHOUT_BROKER_2 = (
    ("kafka-topics $B --describe --under-replicated-partitions --topic 's.*'", 0, SHORT + STRICT),
    ("kafka-topics $B --describe --unavailable-partitions", 0, LOST),
    ("kafka-topics $B --describe --under-min-isr-partitions", 0, LOST + STRICT),
    ("kafka-topics $B --describe --at-min-isr-partitions --topic 's.*'", 0, SHORT + SINGLE),
    ("kafka-topics $B --describe --unavailable-partitions --under-replicated-partitions", 0, LOST + SHORT + STRICT))


def in_order(command: str, output: str) -> str:
    """Sorts what Kafka prints in the order of a hash table: groups, a group's partitions, topics and their keys."""
    if command.startswith("kafka-consumer-groups"):
        return re.sub(r"^(?:[a-z].*\n)+", lambda rows: "".join(sorted(rows[0].splitlines(keepends=True))), output, flags=re.MULTILINE)
    if command.startswith("kafka-topics") and "--describe" in command:
        output = re.sub(r"(?<=Configs: ).*", lambda keys: ",".join(sorted(keys[0].split(","))), output)
        return "".join(sorted(re.split(r"^(?=\t?Topic: )" if "-partitions" in command else r"^(?=Topic: )", output, flags=re.MULTILINE)))
    return output


class StandIns(image_scripts_test.ScriptTest):
    def tools(self):
        return self.folder

    def start_broker(self):
        port = self.enterContext(Broker({"cluster.id": "shop", "offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
                                         "group.initial.rebalance.delay.ms": 0, "group.consumer.session.timeout.ms": 3_600_000,
                                         "group.consumer.max.session.timeout.ms": 3_600_000})).port
        self.variables = {**self.variables, "B": f"--bootstrap-server 127.0.0.1:{port}"}
        self.shell("braid topic create orders old -p 2 $B; seq 1000 | braid topic produce orders -p 0 $B")
        self.shell("""braid topic create marked -c message.timestamp.type=LogAppendTime $B
            printf '%s\\n' '{"key":"k","value":"v","headers":[{"key":"a","value":"1"},{"key":"b"}]}' '{"value":null}' | braid topic produce marked --json $B""")
        (self.folder / "one.csv").write_text("orders,0,30\norders,1,30\n\n")
        (self.folder / "all.csv").write_text('"a ""b""",orders,0,9\n')
        self.variables["PLANS"] = str(self.folder)
        self.variables["ORDERS_ID"] = json.loads(self.shell("braid topic describe orders -o json $B"))["topic_id"]
        with contextlib.closing(Session(port)) as session:
            offsets = [{"partition_index": 0, "committed_offset": 200}, {"partition_index": 1, "committed_offset": 7}]
            session.call((GROUP, "billing"), "offset_commit", 8, group_id="billing", topics=[{"name": "orders", "partitions": offsets}])
            set_start_offsets(session, "workers", "orders", [0])
        member = ConsumerMember("stuck-on-the-first-1", "m1", subscribed_topic_names=["orders"])
        eventually(lambda: member.heartbeat(port) and member.partition_count() == 2, "an assignment")
        member.heartbeat(port)

    def run_step(self, tools, command):
        ended = subprocess.run(["bash", "-c", command], env=clean_environment({**self.variables, "PATH": f"{tools}:{self.variables['PATH']}"}),
                               stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TOOL_SECONDS, check=False)
        return ended.returncode, in_order(command, ended.stdout), ended.stderr

    def test_each_form_prints_kafkas_output(self):
        self.start_broker()
        for command in CONTRADICTIONS:
            with self.subTest(command):
                self.assertEqual(self.run_step(self.tools(), command)[0], 2 if self.tools() == self.folder else 1)
        self.check(CHANGES + REPORTS)

    def test_the_filters_find_the_partitions_of_a_stopped_broker(self):
        cluster = self.enterContext(Cluster(2))
        self.variables = {**self.variables, "B": f"--bootstrap-server {cluster.brokers[1].address}"}
        self.shell("""create() { braid topic create "$1" --replica-assignment "$2" -c "min.insync.replicas=$3" $B; }
            create lost 2 1; create short 1:2 1; create single 1 1; create strict 1:2 2""")
        cluster.brokers[2].stop()
        admin = Admin(cluster.brokers[1].port)
        eventually(lambda: admin.partitions("lost")[0]["leader_id"] == -1 and admin.partitions("short")[0]["isr_nodes"] == [1]
                   and admin.partitions("strict")[0]["isr_nodes"] == [1], "broker 2 to leave the in-sync replicas")
        self.check(WITHOUT_BROKER_2)

    def check(self, steps):
        self.maxDiff = None
        for step in steps:
            command, code, expected = step
            with self.subTest(command):
                status, output, errors = self.run_step(self.tools(), command)
                pattern = re.escape(expected).replace("…", "[^\t\n]*").replace("⋮", "(?:.*\n)*")
                self.assertTrue(status == code and re.fullmatch(pattern, output), f"exit code {status}, {output[:1500]!r}, {errors[:500]!r}")
                if step not in CHANGES and self.tools() != self.folder:
                    self.assertEqual(self.run_step(self.folder, command)[:2], (status, output))


class Originals(StandIns):
    """It also compares the whole text of each report with that of the stand-in."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.originals = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-")))
        no_log = cls.originals / "log4j2.properties"
        no_log.write_text("rootLogger.level = off\n")
        for name, main in CLASSES.items():
            try:
                command = kafka.java(f"-Dlog4j2.configurationFile={no_log}", f"org.apache.kafka.tools.{main}")
            except fetched.NotRun as missing:
                raise unittest.SkipTest(str(missing)) from None
            (cls.originals / name).write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
            (cls.originals / name).chmod(0o755)

    def tools(self):
        return self.originals


class LongOutage(image_scripts_test.ConsumerTest):
    def test_the_consumer_resumes_after_more_than_a_minute(self):
        self.consume_across_an_outage(75)


if __name__ == "__main__":
    unittest.main()
