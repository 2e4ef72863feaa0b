"""A whole site moves from Apache Kafka 4.4 under traffic: groups of every kind, Flink, Connect, ACLs and quotas. Every application must then have
processed each record as often as it would have on Kafka."""

import concurrent.futures
import dataclasses
import subprocess
import threading

from authorization.access_calls import AUTHORIZER, DENY, PREFIXED, acl, acl_filter, quota
from harness import kafka
from harness.server_process import HOST, wait_until
from harness.share_calls import GROUP_RESOURCE, configure_group, set_start_offsets
from kafka_test import HERE, JVM_SECONDS, KAFKA, KafkaCase, exactly_once, kafka_applications, run_if_kafka_is_available

BOTH = {**AUTHORIZER, "super.users": "User:ANONYMOUS", **kafka_applications.KafkaApplications.settings}
SOURCE = {**KAFKA, **BOTH, "share.coordinator.state.topic.replication.factor": 1, "share.coordinator.state.topic.min.isr": 1,
          "share.coordinator.state.topic.num.partitions": 1}
MIRROR = {**BOTH, "mirror.refresh.interval.ms": 500, "mirror.acls.enable": "true", "mirror.quotas.enable": "true"}
APPLICATIONS = {"streams": "streams-exactly-once-streams-protocol", "flink": "flink-exactly-once-sink", "connect": "connect-exactly-once-source"}
GROUPS = ("classic", "consumer", "share")
STEP_RECORDS = 20
BACKLOG_RECORDS = 100


def access_rules(session):
    resources = session.call(None, "describe_acls", 3, **acl_filter())["resources"]
    acls = {(each["resource_type"], each["resource_name"], each["pattern_type"], *rule.values()) for each in resources for rule in each["acls"]}
    entries = session.call(None, "describe_client_quotas", 1, components=[])["entries"]
    return acls, {(str(each["entity"]), value["key"], value["value"]) for each in entries for value in each["values"]}


class WholeSite(KafkaCase):
    fed = 0

    def feed(self, count):
        numbers = range(self.fed + 1, self.fed + count + 1)
        for topic in ("jobs", "streams-in", "flink-in"):
            exactly_once.produce(self.site, topic, numbers)
        self.trials["connect"].pipeline.feed(numbers)
        self.fed = numbers[-1]

    def processed(self, name):
        if name in self.trials:
            return self.trials[name].read("read_committed")
        file = self.folder / name
        return [int(line) for line in file.read_text().split()] if file.exists() else []

    def await_processed(self, count):
        for name in (*GROUPS, *self.trials):
            def has_processed(name=name):
                for program, process in {"consumers": self.consumers, **{each: trial.process for each, trial in self.trials.items()}}.items():
                    self.assertIsNone(process.poll(), (self.folder / f"{program}.log").read_text()[-3000:])
                return len(set(self.processed(name))) >= count

            wait_until(has_processed, f"{name} to process {count} records", JVM_SECONDS, 1)

    def start_consumers(self, offset_reset):
        log = self.enterContext((self.folder / "consumers.log").open("a"))
        self.consumers = self.enterContext(subprocess.Popen(kafka.java(HERE / "SiteConsumers.java", self.site, "jobs", self.folder, offset_reset),
                                                            stdin=subprocess.PIPE, stdout=log, stderr=log))
        self.addCleanup(self.consumers.kill)

    def start_on_kafka(self, theirs):
        theirs.create("jobs", 2)
        configure_group(theirs, "share", {"share.delivery.count.limit": 7})
        set_start_offsets(theirs, "share", "jobs", (0, 0))  # with the default reset strategy, a group without them would skip the backlog
        rules = [acl("alice", "Read Topic", "jo", resource_pattern_type=PREFIXED), acl("bob", "Write Topic", "jobs", permission_type=DENY)]
        theirs.call(None, "create_acls", 3, creations=rules)
        limits = [quota({"user": "alice"}, producer_byte_rate=1 << 20), quota({"client-id": None}, consumer_byte_rate=1 << 30)]
        theirs.call(None, "alter_client_quotas", 1, entries=limits)
        self.trials = {}
        for name, test in APPLICATIONS.items():
            (self.folder / name).mkdir()
            pipeline = self.enterContext(kafka_applications.TESTS[test](kafka_applications.Workspace(self.site, self.folder / name)))
            trial = self.trials[name] = exactly_once.Trial(pipeline, self.enterContext((self.folder / f"{name}.log").open("a")))
            self.addCleanup(trial.kill)
            trial.wait_for(f"{name} to be ready", pipeline.is_ready)
        self.start_consumers("earliest")

    def stop_applications(self):
        self.consumers.stdin.close()
        (self.folder / "flink/stop").touch()
        for name in ("streams", "connect"):
            self.trials[name].process.terminate()
        for trial in self.trials.values():
            trial.process.wait(JVM_SECONDS)
        self.assertEqual((self.consumers.wait(JVM_SECONDS), self.trials["flink"].process.returncode), (0, 0))
        (self.folder / "flink/stop").unlink()

    def start_on_braid(self, braid):
        source, self.site = self.site, braid
        worker = self.folder / "connect/application.properties"
        worker.write_text(worker.read_text().replace(source, braid))
        for trial in self.trials.values():
            command = [braid if word == source else word for word in trial.pipeline.command]
            trial.pipeline = dataclasses.replace(trial.pipeline, command=command, broker=braid)
            trial.start()
        self.start_consumers("none")

    def test_every_application_continues_where_it_stopped(self):
        port = self.server(SOURCE)
        self.site, theirs = f"{HOST}:{port}", self.session(port)
        self.start_on_kafka(theirs)
        self.feed(BACKLOG_RECORDS)
        self.await_processed(self.fed)

        stopped = threading.Event()

        def keep_feeding():
            while not stopped.wait(0.5):
                self.feed(STEP_RECORDS)

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            traffic = pool.submit(keep_feeding)
            try:
                mirror = self.mirror_of(self.site, MIRROR)
                self.await_processed(self.fed + 5 * STEP_RECORDS)
                mirror.kill()
                mirror.start()
                self.await_processed(self.fed + 5 * STEP_RECORDS)
                self.stop_applications()
            finally:
                stopped.set()
            traffic.result()
        self.feed(BACKLOG_RECORDS)
        shared_on_kafka = len(self.processed("share"))
        wait_until(lambda: not theirs.call(None, "list_transactions", 0, state_filters=["Ongoing", "PrepareAbort", "PrepareCommit"])["transaction_states"],
                   "Kafka to end the applications' transactions", JVM_SECONDS)

        self.command("promote", "--all")
        ours, rules = self.session(mirror.port), access_rules(theirs)
        self.kafka.stop()
        self.assertEqual([len(each) for each in rules], [2, 2])
        self.assertEqual(access_rules(ours), rules)
        asked = {"resource_type": GROUP_RESOURCE, "resource_name": "share", "configuration_keys": ["share.delivery.count.limit"]}
        self.assertEqual(ours.call(None, "describe_configs", 4, resources=[asked])["results"][0]["configs"][0]["value"], "7")

        self.start_on_braid(mirror.address)
        self.feed(BACKLOG_RECORDS)
        self.await_processed(self.fed)
        self.assertIn("restoring " + str(self.folder / "flink/savepoints"), (self.folder / "flink.log").read_text())
        for name in ("classic", "consumer", *self.trials):
            self.assertEqual(sorted(self.processed(name)), list(range(1, self.fed + 1)), name)
        shared = self.processed("share")
        self.assertEqual(set(shared), set(range(1, self.fed + 1)))
        self.assertLess(len(shared) - self.fed, shared_on_kafka - BACKLOG_RECORDS, "the share group started from the beginning")
        print(f"counted: {self.fed} records for each application, {len(shared) - self.fed} delivered again to the share group")


if __name__ == "__main__":
    run_if_kafka_is_available()
