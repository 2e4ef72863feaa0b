"""librdkafka's own tests, in full mode: its quick mode leaves out what is not marked quick and calls that a pass."""

import json
import pathlib
import re
import shlex
import threading

import sasl_profiles
from harness import fetched, kafka
from suite import FAIL, PASS, SKIP, Suite, call, last_line

RECIPE = pathlib.Path(__file__).with_name("librdkafka.sh")
DEBIAN_PACKAGES = {"npm": None, "make": "make", "curl-config": "libcurl4-openssl-dev", "javac": None}
BUILD_SECONDS = 1800  # some minutes on two idle cores
TOOLS = {
    "kafka-topics.sh": ["org.apache.kafka.tools.TopicCommand"],
    "kafka-configs.sh": ["org.apache.kafka.tools.ConfigCommand"],
    "kafka-consumer-groups.sh": ["org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"],
    "kafka-acls.sh": ["org.apache.kafka.tools.AclCommand"],
    "kafka-run-class.sh": [],  # the class is its first argument
}
# What only a broker without auto-creation serves.
NO_AUTO_CREATION = ("0045_subscribe_update_topic_remove", "0045_subscribe_update_non_exist_and_partchange", "0107_topic_recreate",
                    "0111_delay_create_topics")
# These create topics with three replicas.
ON_THREE_BROKERS = ("0098_", "0101_", "0103_", "0107_", "0111_", "0135_", "0142_")
# These check authorized operations only if they log in, and then restrict their own user with ACLs.
WITH_OWN_ACLS = ("0081_admin/DescribeCluster", "0081_admin/DescribeConsumerGroups", "0081_admin/DescribeTopics")
WITH_SASL = ("0135_", "0142_", *WITH_OWN_ACLS)
LOGIN = f"security.protocol=sasl_plaintext\nsasl.mechanism=PLAIN\nsasl.username={sasl_profiles.PLAIN_USER}\nsasl.password={sasl_profiles.PLAIN_PASSWORD}\n"
# Seconds, where more than usual are needed.
LONG = {"0098_consumer_txn": 420, "0113_cooperative_rebalance/u_multiple_subscription_changes": 600, "0174_share_consumer_concurrency": 1500}
SHARE_SECONDS_MAX = 420
# Long tests whose parts need different things. Each part is a test here: a text by which the suite's own filter finds it.
PARTS = {
    "0055_producer_latency": ("standard settings", "low linger.ms", "microsecond linger.ms", "high linger.ms", "linger.ms < 1000", "no acks",
                              "idempotence", "transactions"),
    "0061_consumer_lag": ("without transactions", "with transactions"),
    "0081_admin": ("unclean_destroy", "CreateTopics", "DeleteTopics", "CreatePartitions", "Acls", "AlterConfigs", "DescribeConfigs",
                   "DeleteRecords", "ListConsumerGroups", "DescribeConsumerGroups", "DescribeTopics", "DescribeCluster", "DeleteGroups",
                   "DeleteConsumerGroupOffsets", "ListOffsets", "AlterConsumerGroupOffsets", "ListConsumerGroupOffsets", "UserScramCredentials"),
    "0113_cooperative_rebalance": (
        "a_assign_tests", "b_subscribe_with_cb_test", "c_subscribe_no_cb_test", "d_change_subscription_add_topic",
        "e_change_subscription_remove_topic", "f_assign_call_cooperative", "g_incremental_assign_call_eager", "h_delete_topic", "i_delete_topic_2",
        "j_delete_topic_no_rb_callback", "k_add_partition", "l_unsubscribe", "m_unsubscribe_2", "n_wildcard", "o_java_interop",
        "s_subscribe_when_rebalancing", "t_max_poll_interval_exceeded", "u_multiple_subscription_changes", "v_commit_during_rebalance",
        "x_incremental_rebalances"),
    "0135_sasl_credentials": ("do_test:", "share"),
    "0142_reauthentication": ("test_consumer", "test_producer", "test_txn_producer", "test_reauth_failure", "share"),
    "0137_barrier_batch_consume": ("batch_with_seek", "batch_store_offset", "different_batch", "same_batch", "control_msgs", "eof_position"),
}


def ran(log):
    """Of a test that passed in part: whether its filter found that part."""
    ends = re.findall(r": (PASS \(|SKIP: .*)", log.read_text(errors="replace"))
    if any(end.startswith("PASS") for end in ends):
        return PASS, ""
    return (SKIP, ends[0].removeprefix("SKIP: ")) if ends else (FAIL, "no such part")


class Librdkafka(Suite):
    name = "librdkafka"
    version = "2.15.1"
    streams = 4
    seconds_max = 240
    with_authorizer = ("0081_admin/Acls", "0109_", "0115_", "0119_", *WITH_OWN_ACLS)
    with_own_broker = ("0081_admin/DescribeCluster",)
    group_protocol = "classic"

    def prepare(self):
        for tool, package in DEBIAN_PACKAGES.items():
            fetched.needs(tool, package)
        with fetched.folder(Librdkafka.name, RECIPE) as (place, stale):
            if stale:
                jars = kafka.jars().removesuffix("/*")
                fetched.run(["bash", RECIPE], cwd=place, seconds=BUILD_SECONDS, environment={"KAFKA_JARS": jars})
            self._shell_tools(place / "kafka/bin")
        self.folder, self.tools = place / "package/deps/librdkafka/tests", place / "kafka"
        self.runs, self.lock = {}, threading.Lock()

    def _shell_tools(self, place):
        """Kafka's scripts as the tests call them."""
        place.mkdir(parents=True, exist_ok=True)
        for name, program in TOOLS.items():
            words = kafka.java(*program)
            classes = words.index("-cp") + 1  # the tests have classes of their own beside Kafka's
            script = place / name
            script.write_text(f"#!/bin/sh\nexec {shlex.join(words[:classes])} {shlex.quote(words[classes])}\"${{CLASSPATH:+:$CLASSPATH}}\" "
                              f"{shlex.join(words[classes + 1:])} \"$@\"\n")
            script.chmod(0o755)

    def tests(self):
        listed = re.findall(r"^\s*_TEST\((\d{4}_\w+),([^)]*)", (self.folder / "test.c").read_text(), re.M)
        names = sorted({name for name, flags in listed if "TEST_F_LOCAL" not in flags and "TEST_F_MANUAL" not in flags})
        return [test for name in names for test in ([f"{name}/{part}" for part in PARTS[name]] if name in PARTS else [name])]

    def profile(self, test):
        if test in WITH_OWN_ACLS:
            return sasl_profiles.on_only_listener() | {"super.users": "User:ANONYMOUS"}  # a Kafka broker's principal at its controller
        if test.startswith(WITH_SASL):
            return sasl_profiles.on_only_listener() | {"connections.max.reauth.ms": "10000"}
        if test in NO_AUTO_CREATION:
            return {"auto.create.topics.enable": "false"}
        if test.startswith("0174_"):  # it waits for each of many thousand writes, which Kafka does not fsync either
            return {"flush.mode": "async"}
        # Their members come up to 50 ms apart and expect one rebalance. At a delay of 0 that is luck on Kafka too; its default is this.
        if test.startswith(("0089_", "0102_", "0113_", "0118_")):
            return {"group.initial.rebalance.delay.ms": "3000"}
        return {}

    def brokers(self, test: str) -> int:
        return 3 if test.startswith(ON_THREE_BROKERS) else 1

    def limit(self, test):
        return LONG.get(test, SHARE_SECONDS_MAX if "_share_" in test else self.seconds_max)

    def run(self, test, broker, log):
        """Tests that share a number are one run of the runner, which can't choose among them; the first that is asked for waits for it."""
        name, _, part = test.partition("/")
        scenario = "noautocreate" if test in NO_AUTO_CREATION else "default"
        with self.lock:
            lock, told = self.runs.setdefault((test[:4], part, scenario, broker), (threading.Lock(), {}))
        with lock:
            if not told or test in told["asked"]:  # of one that is asked for again, the answer is to be new
                told.clear()
                told.update(self._run_number(test, scenario, broker, pathlib.Path(log)), asked=set())
            told["asked"].add(test)
        if "failure" in told:
            return FAIL, told["failure"]
        state = told["tests"].get(name)
        if state is None:
            return FAIL, f"exit {told['exit']}, and no word of this test"
        if state["state"] == "PASSED":
            return ran(told["log"]) if part else (PASS, "")
        if state["state"] == "SKIPPED":
            return SKIP, state["extra"]
        failure = re.search(rf'### (Test "{name}\b.*) at \w{{3}} ', told["log"].read_text(errors="replace"))
        return FAIL, failure[1] if failure else last_line(told["log"])

    def _run_number(self, test, scenario, broker, log):
        """The runner's own report as `tests`, or a `failure`."""
        report, conf = log.with_suffix(".json"), log.with_suffix(".conf")
        report.unlink(missing_ok=True)
        conf.write_text(f"bootstrap.servers={broker}\nbroker.address.family=v4\ntest.timeout.multiplier=2\ntest.topic.random=true\n"
                        + (LOGIN if test.startswith(WITH_SASL) else ""))
        seconds, part = self.limit(test), test.partition("/")[2]
        code = call(["./test-runner", "-p1", "-L", "-r", "-s", scenario], log, seconds, folder=self.folder, environment={
            "TESTS": test[:4], "TEST_KAFKA_VERSION": "4.4.0", "RDKAFKA_TEST_CONF": str(conf), "TEST_REPORT": str(report),
            "TEST_CONSUMER_GROUP_PROTOCOL": self.group_protocol,
            "LD_LIBRARY_PATH": "../src:../src-cpp", "KAFKA_PATH": str(self.tools), "BROKERS": broker, **({"SUBTESTS": part} if part else {})})
        if code is None:
            return {"failure": f"not ended after {seconds} s"}
        if not report.exists():
            return {"failure": f"exit {code}: {last_line(log)}"}
        return {"tests": json.loads(report.read_text(), strict=False)["tests"], "exit": code, "log": log}


class ConsumerProtocol(Librdkafka):
    """The tests that use groups, again with group.protocol=consumer."""

    name = "librdkafka-848"
    group_protocol = "consumer"
    # The tests shorten both per group.
    settings = {"group.consumer.min.heartbeat.interval.ms": "100", "group.consumer.min.session.timeout.ms": "1000"}
    numbers = (14, 18, 26, 29, 30, 33, 45, 50, 56, 69, 89, 91, 93, 99, 102, 113, 118, 122, 130, 140, 153)

    def tests(self) -> list[str]:
        return [test for test in super().tests() if int(test[:4]) in self.numbers or re.match("0081_admin/.*Group", test)]
