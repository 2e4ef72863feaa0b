"""The entry script of the container image and its stand-ins for Kafka's tools, outside a container and on loopback."""

import contextlib
import json
import pathlib
import subprocess
import tempfile
import time
import unittest

from harness.broker import PATIENCE_SECONDS, PROGRAM, Broker, clean_environment, eventually
from harness.cluster_admin import Admin
from harness.schema_client import call
from harness.server_process import ServerProcess, reserve_port
from harness.share_calls import set_start_offsets
from harness.transaction_calls import Session

PACKAGING = pathlib.Path(__file__).resolve().parents[2] / "packaging"
ENTRY = PACKAGING / "docker-run"
TOOLS = ("kafka-topics", "kafka-topics.sh", "kafka-broker-api-versions", "kafka-console-producer", "kafka-console-consumer", "kafka-consumer-groups",
         "kafka-configs", "kafka-cluster", "kafka-metadata-quorum", "kafka-storage", "kafka-acls", "kafka-get-offsets", "cub")


class Entry(ServerProcess):
    def command(self):
        return [str(ENTRY)]

    def is_started(self):
        return "Kafka Server started" in self.log()


class ScriptTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-")))
        (cls.folder / "braid").symlink_to(pathlib.Path(PROGRAM).resolve())
        for tool in TOOLS:
            (cls.folder / tool).symlink_to(PACKAGING / "image/kafka-tool")
        cls.variables = {"PATH": f"{cls.folder}:/usr/bin:/bin", "BRAID_CONFIG": "/dev/null"}

    def shell(self, script, code=0, **variables):
        """The standard output, or the standard error of an expected failure."""
        ended = subprocess.run(["bash", "-ec", script], env=clean_environment({**self.variables, **variables}), stdin=subprocess.DEVNULL,
                               capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS, check=False)
        self.assertEqual(ended.returncode, code, f"{script}: {ended.stderr}")
        return ended.stderr if code else ended.stdout

    def start_entry(self, port, **variables):
        entry = Entry(pathlib.Path(tempfile.mkdtemp(dir=self.folder)))
        entry.environment = {**self.variables, "KAFKA_LOG_DIRS": str(entry.directory), "KAFKA_HTTP_LISTENER": "",
                             "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{port}", **variables}
        self.addCleanup(entry.close)
        entry.start()
        return entry


class EntryScript(ScriptTest):
    def test_a_refused_argument_has_its_control_characters_escaped(self):
        for locale in ("C", "C.UTF-8"):
            for escape, shown in ((r"\e[31m", r"\E[31m"), (r"\xc2\x9b", r"\302\233"), (r"\xc3\xa9", "\u00e9")):
                self.assertIn(f"--x{shown}", self.shell(f"kafka-topics --list $'--x{escape}'", 2, LC_ALL=locale))

    def test_variables_become_keys(self):
        scram = "KAFKA_LISTENER_NAME_A_SCRAM-SHA-256_SASL_JAAS_CONFIG"
        for variables, key, value in (
                ({}, "advertised.listeners", None),
                ({"KAFKA_ZOOKEEPER_CONNECT": "localhost:1"}, "advertised.listeners", None),
                ({"KAFKA_CFG_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093"}, "advertised.listeners", None),
                ({"HOSTNAME_COMMAND": "echo shop"}, "advertised.listeners", "PLAINTEXT://shop:9092"),
                ({"HOSTNAME_COMMAND": "echo shop", "PORT_COMMAND": "echo 7", "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://_{HOSTNAME_COMMAND}:_{PORT_COMMAND}"},
                 "advertised.listeners", "PLAINTEXT://shop:7"),
                ({"BROKER_ID_COMMAND": "echo 7"}, "node.id", "7"),
                ({scram: "secret"}, "listener.name.a.scram-sha-256.sasl.jaas.config", "[hidden]")):
            with self.subTest(variables):
                self.assertEqual(json.loads(self.shell(f"{ENTRY} --print-config --format json", **variables))[key]["value"], value)

    def test_a_maintenance_variable_that_names_no_broker_is_refused(self):
        self.assertIn("must be `all`, or node ids", self.shell(f"{ENTRY} --print-config", 2, BRAID_MAINTENANCE="true"))

    def test_only_without_listener_settings_do_clients_of_a_published_port_get_localhost(self):
        for variables, applies in (({}, True), ({"KAFKA_NUM_PARTITIONS": "3"}, True), ({"KAFKA_ADVERTISED_LISTENERS": ""}, True),
                                   ({"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://shop:9092"}, False), ({"KAFKA_ZOOKEEPER_CONNECT": "localhost:1"}, False)):
            config = json.loads(self.shell(f"{ENTRY} --print-config --format json", **variables))
            self.assertEqual("127.0.0.1" in config["advertised.localhost.clients"]["value"], applies, variables)

    def test_other_clients_get_the_advertised_host(self):
        for clients, host in (("::1,127.0.0.1", "localhost"), ("127.0.0.2", "shop")):
            port = reserve_port()
            self.start_entry(port, KAFKA_ADVERTISED_LISTENERS=f"PLAINTEXT://shop:{port}", KAFKA_ADVERTISED_LOCALHOST_CLIENTS=clients)
            named = [*call(port, "metadata", 12, {})["brokers"], *call(port, "describe_cluster", 0, {})["brokers"],
                     call(port, "find_coordinator", 3, {"key": "g"})]
            self.assertEqual([each["host"] for each in named], [host] * 3)
        self.assertIn("is ignored in a cluster", self.shell(f"{ENTRY} --check-config 2>&1", KAFKA_ADVERTISED_LOCALHOST_CLIENTS="::1", KAFKA_NODE_ID="1",
                                                            KAFKA_CLUSTER_ETCD_ENDPOINTS="http://127.0.0.1:1"))

    def test_what_cannot_work_says_what_to_change(self):
        for variables, advice in (({"HOSTNAME_COMMAND": "false"}, "replace it with KAFKA_ADVERTISED_HOST_NAME"),
                                  ({"CUSTOM_INIT_SCRIPT": "true"}, "move those commands"),
                                  ({"KAFKA_ADVERTISED_LOCALHOST_CLIENTS": "::1,gateway"}, "must be an IP address"),
                                  ({"KAFKA_ADVERTISED_LOCALHOST_CLIENTS": "::ffff:127.0.0.1"}, "must be an IP address"),
                                  ({"KAFKA_PROCESS_ROLES": "controller"}, "remove this node"),
                                  ({"KAFKA_CREATE_TOPICS": "orders::3"}, "write orders:1:3"),
                                  ({"KAFKA_CREATE_TOPICS": "orders:many:1"}, "orders:many:1")):
            self.assertIn(advice, self.shell(f"{ENTRY} --check-config", 2, **variables))

    def test_bitnamis_users_log_in_although_kafka_opts_names_its_generated_jaas_file(self):
        port = reserve_port()
        self.start_entry(port, KAFKA_LISTENERS=f"SASL_PLAINTEXT://127.0.0.1:{port}", KAFKA_CLIENT_USERS="shop", KAFKA_CLIENT_PASSWORDS="hush",
                         KAFKA_OPTS="-Djava.security.auth.login.config=/opt/bitnami/kafka/config/kafka_jaas.conf")
        login = "security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN sasl.username=shop sasl.password=hush"
        self.shell(f"braid topic list -b 127.0.0.1:{port} --command-config <(printf '%s\\n' {login})")

    def test_a_users_password_may_contain_any_punctuation(self):
        port, password = reserve_port(), '"a]\\${b}='
        self.start_entry(port, KAFKA_LISTENERS=f"SASL_PLAINTEXT://127.0.0.1:{port}", KAFKA_CLIENT_USERS="shop", KAFKA_CLIENT_PASSWORDS=password)
        for mechanism in ("PLAIN", "SCRAM-SHA-512"):
            login = f'security.protocol=SASL_PLAINTEXT sasl.mechanism={mechanism} sasl.username=shop "sasl.password=$SECRET"'
            self.shell(f"braid topic list -b 127.0.0.1:{port} --command-config <(printf '%s\\n' {login})", SECRET=password)

    def test_the_listed_topics_exist_once_the_broker_is_ready(self):
        for variables in ({"KAFKA_CREATE_TOPICS": "orders:3:1, stock:1:1:compact,"},
                          {"KAFKA_CREATE_TOPICS": "orders:3:1\nstock:1:1:compact,delete\n", "KAFKA_CREATE_TOPICS_SEPARATOR": "$'\\n'"}):
            port = reserve_port()
            self.start_entry(port, **variables)
            orders, stock = (json.loads(self.shell(f"braid topic describe {name} -b 127.0.0.1:{port} -o json")) for name in ("orders", "stock"))
            self.assertEqual(orders["partition_count"], 3)
            self.assertIn("compact", stock["configs"]["cleanup.policy"])


class ConsumerTest(ScriptTest):
    address = ""

    def start_consumer(self, *arguments):
        command = [self.folder / "kafka-console-consumer", "--bootstrap-server", self.address, *arguments]
        consumer = subprocess.Popen(command, env=clean_environment(self.variables), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.enterContext(consumer)
        self.addCleanup(consumer.kill)
        return consumer

    def consume_across_an_outage(self, seconds):
        port = reserve_port()
        self.address = f"127.0.0.1:{port}"
        broker = self.start_entry(port, KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS="1")
        produce = f"braid topic produce t -b {self.address}"
        self.shell(f"echo before | {produce}")
        *resuming, ended = (self.start_consumer("--topic", "t", "--from-beginning", *more)
                            for more in (["--max-messages", "2"], ["--max-messages", "2", "--group", "g"], []))
        self.assertEqual([each.stdout.readline() for each in (*resuming, ended)], ["before\n"] * 3)
        broker.stop()
        time.sleep(seconds)
        ended.terminate()
        self.assertIn("Processed a total of 1 messages", ended.communicate(timeout=PATIENCE_SECONDS)[1])
        broker.start()
        self.shell(f"echo after | {produce}")
        for consumer in resuming:
            self.assertEqual((consumer.communicate(timeout=PATIENCE_SECONDS)[0], consumer.returncode), ("after\n", 0))


class KafkaTools(ConsumerTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.address = f"127.0.0.1:{cls.enterClassContext(Broker({'cluster.id': 'shop', 'auto.create.topics.enable': 'false'})).port}"
        cls.variables |= {"ADDRESS": cls.address, "B": f"--bootstrap-server {cls.address}"}

    def test_topics_are_created_listed_altered_and_deleted(self):
        create = "kafka-topics.sh $B --create --topic t1 --partitions=2 --replication-factor -1 --config cleanup.policy=compact --config retention.ms=9"
        self.assertEqual(self.shell(create), "Created topic t1.\n")
        self.assertIn("already exists", self.shell(create, 1))
        self.shell(f"{create} --if-not-exists; kafka-topics --create --topic t2 --bootstrap-server=PLAINTEXT://$ADDRESS")
        self.assertEqual(self.shell("kafka-topics --list --topic 't.' $B"), "t1\nt2\n")
        self.assertEqual(self.shell("script -qec \"kafka-topics --list --topic 't.' $B\" /dev/null").split(), ["t1", "t2"], "on a terminal")
        self.assertIn("command : --partitions", self.shell("kafka-topics $B --create --topic z --partitions 0 || true"))
        self.shell("kafka-topics $B --alter --topic t1 --partitions 5")
        self.assertRegex(self.shell("kafka-topics $B --describe --topic t1"), r"PartitionCount: 5\t.*cleanup.policy=compact,.*retention.ms=9")
        self.assertEqual(self.shell("kafka-topics $B --delete --topic 't1, t2'; kafka-topics $B --list --topic 't.'"), "")
        self.shell("kafka-topics $B --delete --topic t1 --if-exists")
        self.assertIn("does not exist", self.shell("kafka-topics $B --describe --topic t1 >&2", 1))

    def test_a_call_through_zookeeper_says_which_broker_it_asks(self):
        self.assertIn(f"asks {self.address}", self.shell("BRAID_BOOTSTRAP_SERVER=$ADDRESS kafka-topics --zookeeper localhost:1 --list 2>&1"))

    def test_records_are_produced_and_consumed(self):
        self.shell("kafka-topics $B --create --topic seeds")
        self.shell("echo k:v | kafka-console-producer --broker-list $ADDRESS --topic seeds --property parse.key=true --property key.separator=:")
        consume = "kafka-console-consumer $B --topic seeds --from-beginning --max-messages 1 --group readers --property print.key=true"
        self.assertEqual(self.shell(consume), "k\tv\n")
        self.assertEqual(self.shell("kafka-console-consumer $B --topic seeds --from-beginning --max-messages 1 --property print.key=false"), "v\n")
        self.assertIn("readers", self.shell("kafka-consumer-groups $B --list").splitlines())
        self.assertIn("seeds", self.shell("kafka-consumer-groups $B --describe --group readers"))
        self.shell("kafka-console-consumer $B --topic seeds --from-beginning --max-messages 1 --group $'red\\e[31m\\xc2\\x9b'")
        self.assertNotRegex(self.shell("kafka-consumer-groups $B --list; kafka-consumer-groups $B --describe --all-groups"), "[\x1b\x9b]")

    def test_the_consumer_takes_a_separator_a_timeout_and_client_properties(self):
        self.shell("kafka-topics $B --create --topic pairs; echo k:v | braid topic produce pairs $B --key-separator :")
        consume = "kafka-console-consumer $B --topic pairs"
        self.assertEqual(self.shell(f"{consume} --from-beginning --timeout-ms 300 --property print.key=true --property 'key.separator= - '"), "k - v\n")
        self.assertEqual(self.shell(f"{consume} --timeout-ms 0"), "")
        self.assertEqual(self.shell("kafka-console-consumer $B --topic never --timeout-ms 200"), "")
        (self.folder / "consumer.properties").write_text("group.id = from a file\r\nauto.offset.reset:earliest\n")
        self.assertEqual(self.shell(f"{consume} --max-messages 1 --consumer.config {self.folder}/consumer.properties"), "v\n")
        self.shell("echo more | braid topic produce pairs $B")
        self.assertRegex(self.shell("braid group list $B"), r"\nfrom a file +consumer +Empty +1\n")
        self.assertRegex(self.shell("kafka-consumer-groups $B --describe --all-groups"), r"\nfrom a file +pairs +0 +1 +2 +1 ")

    def test_share_groups_are_not_listed_as_consumer_groups(self):
        self.shell("kafka-topics $B --create --topic tasks")
        with contextlib.closing(Session(int(self.address.split(":")[1]))) as session:
            set_start_offsets(session, "workers", "tasks", [0])
        self.assertIn("workers", self.shell("braid group list $B"))
        self.assertNotIn("workers", self.shell("kafka-consumer-groups $B --list"))

    def test_the_consumer_waits_for_its_topic(self):
        consumer = self.start_consumer("--topic", "later", "--max-messages", "1")
        self.assertIn("waiting for topic later", consumer.stderr.readline())
        self.shell("kafka-topics $B --create --topic later; echo first | braid topic produce later $B")
        self.assertEqual((*consumer.communicate(timeout=PATIENCE_SECONDS), consumer.returncode), ("first\n", "Processed a total of 1 messages\n", 0))

    def test_the_consumer_outlives_a_restart(self):
        self.consume_across_an_outage(0)

    def test_the_consumer_continues_with_a_topic_that_is_created_again(self):
        create = "braid topic create again $B; echo $VALUE | braid topic produce again $B"
        self.shell(create, VALUE="old")
        consumers = [self.start_consumer("--topic", "again", "--from-beginning", "--max-messages", "2", *more) for more in ([], ["--group", "again"])]
        self.assertEqual([each.stdout.readline() for each in consumers], ["old\n"] * 2)
        eventually(lambda: json.loads(self.shell("braid group describe again -o json $B"))["lag"] == 0, "the commit")
        self.shell(f"braid topic delete again $B; {create}", VALUE="new")
        self.assertEqual([each.communicate(timeout=PATIENCE_SECONDS)[0] for each in consumers], ["new\n"] * 2)

    def test_the_producers_separator_has_no_escapes(self):
        self.shell(r"""braid topic create slashed $B
            printf '%s\n' 'k\tv' | kafka-console-producer $B --topic slashed --property parse.key=true --property 'key.separator=\t'""")
        self.assertEqual(self.shell("braid topic consume slashed --fields key,value --separator : $B"), "k:v\n")

    def test_the_consumer_reports_its_count_after_a_timeout_and_an_interruption(self):
        self.shell("kafka-topics $B --create --topic counted; seq 2 | braid topic produce counted $B")
        self.assertEqual(self.shell("kafka-console-consumer $B --topic counted --timeout-ms 0 2>&1"), "Processed a total of 0 messages\n")
        reading, waiting = (self.start_consumer("--topic", topic, "--from-beginning") for topic in ("counted", "missing"))
        self.assertEqual([reading.stdout.readline(), reading.stdout.readline()], ["1\n", "2\n"])
        self.assertIn("waiting for topic missing", waiting.stderr.readline())
        for consumer, count in ((reading, 2), (waiting, 0)):
            consumer.terminate()
            self.assertIn(f"Processed a total of {count} messages\n", consumer.communicate(timeout=PATIENCE_SECONDS)[1])

    def test_consumers_of_one_group_share_the_partitions_and_take_over(self):
        def await_group(partition_counts):
            def has_settled():
                group = json.loads(self.shell("braid group describe shared $B -o json || echo '{}'").splitlines()[-1])
                return group.get("lag") == 0 and [member["partition_count"] for member in group["members"]] == partition_counts
            eventually(has_settled, f"members with {partition_counts} partitions")

        def produce(prefix):
            self.shell(f"for index in 0 1; do echo {prefix}$index | braid topic produce jobs $B --partition $index; done")

        self.assertEqual(Admin(int(self.address.split(":")[1])).create("jobs", 2), 0)
        first, second = (self.start_consumer("--topic", "jobs", "--group", "shared", "--from-beginning") for _ in range(2))
        await_group([1, 1])
        produce("a")
        await_group([1, 1])
        first.terminate()
        await_group([2])
        produce("b")
        await_group([2])
        second.terminate()
        printed = [each.communicate(timeout=PATIENCE_SECONDS)[0].split() for each in (first, second)]
        self.assertEqual((len(printed[0]), sorted(printed[0] + printed[1])), (1, ["a0", "a1", "b0", "b1"]))

    def test_settings_and_users_are_changed(self):
        self.shell("""kafka-topics $B --create --topic kept
            kafka-configs $B --alter --entity-type topics --entity-name kept --add-config 'cleanup.policy=[compact,delete],retention.ms=77'
            kafka-configs $B --alter --user shop --add-config 'SCRAM-SHA-256=[iterations=8192,password=a],SCRAM-SHA-512=[password=b]'
            kafka-configs $B --alter --user till --add-config 'SCRAM-SHA-512=[password=c,iterations=5000]'
            kafka-configs $B --alter --user with-comma --add-config 'SCRAM-SHA-512=[password=a,"b]'""")
        self.assertRegex(self.shell("kafka-configs $B --describe --topic kept"), r"(?s)compact,delete.*77")
        self.assertRegex(self.shell("braid user list $B"), r"(?s)SCRAM-SHA-256 +8192.*SCRAM-SHA-512 +4096.*till +SCRAM-SHA-512 +5000")

    def test_health_checks_pass(self):
        self.assertIn(f"{self.address} (id: 1 rack: null", self.shell("kafka-broker-api-versions $B"))
        self.assertEqual(self.shell("kafka-cluster cluster-id $B"), "Cluster ID: shop\n")
        self.assertRegex(self.shell("kafka-metadata-quorum $B describe --status"), "^ClusterId: +shop\nLeaderId: +1\n")
        self.assertEqual(self.shell("kafka-cluster cluster-id --bootstrap-server :${ADDRESS#*:}"), "Cluster ID: shop\n")
        self.shell("cub kafka-ready -b $ADDRESS 1 60")
        self.assertIn("fewer than 2 brokers", self.shell("cub kafka-ready -b $ADDRESS 2 1", 1))

    def test_a_tool_waits_for_a_broker_that_starts_later(self):
        port = reserve_port()
        command = ["bash", "-x", self.folder / "kafka-topics", "--create", "--topic", "early", "--bootstrap-server", f"127.0.0.1:{port}"]
        with subprocess.Popen(command, env=clean_environment(self.variables), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as tool:
            self.assertTrue(any("sleep" in line for line in tool.stderr))
            self.start_entry(port)
            self.assertEqual(tool.communicate(timeout=PATIENCE_SECONDS)[0], "Created topic early.\n")

    def test_other_forms_name_the_braid_command(self):
        for command, instead in (("kafka-topics $B --describe --delete-config a", "braid topic"),
                                 ("kafka-topics $B --delete", "braid topic"),
                                 ("kafka-topics $B --create --list --topic a", "braid topic"),
                                 ("kafka-console-consumer $B --topic t --group g --partition 0", "braid topic consume"),
                                 ("kafka-console-consumer $B --topic t --group g --consumer-property group.id=h", "braid topic consume"),
                                 ("kafka-console-consumer $B --topic t --property print.epoch=true", "braid topic consume"),
                                 ("kafka-console-consumer $B --topic t --group ''", "braid topic consume"),
                                 ("kafka-console-producer $B --topic t --property null.marker= --property parse.key=true", "braid topic produce"),
                                 ("kafka-consumer-groups $B --group g --reset-offsets", "braid group"),
                                 ("kafka-configs $B --alter --user u --add-config producer_byte_rate=1", "braid quota"),
                                 ("kafka-storage format -t id --add-scram x", "sasl.scram.bootstrap.users"),
                                 ("kafka-acls $B --list", "braid acl")):
            self.assertIn(instead, self.shell(command, 2))


if __name__ == "__main__":
    unittest.main()
