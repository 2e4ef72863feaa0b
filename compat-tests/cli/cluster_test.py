"""`braid cluster` against the server that BRAID_SERVER names: Braid (default), which needs no Java, or Apache `kafka`."""

import collections
import itertools
import json
import os
import signal
import sys
import threading
import unittest

import confluent_kafka

from cli_case import FAST_GROUPS, CliCase
from harness import fetched, kafka
from harness.cluster import Cluster
from harness.products import Braid, Kafka
from harness.secure_broker import AUTHORIZER, PLAIN_MODULE, SCRAM_MODULE
from harness.server_process import TIMEOUT_SECONDS, wait_until

ON_KAFKA = os.environ.get("BRAID_SERVER") == "kafka"
LONG = ON_KAFKA or bool(os.environ.get("BRAID_FULL"))
MECHANISM = "SCRAM-SHA-512"
SECURED = AUTHORIZER | {
    "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "inter.broker.listener.name": "PLAINTEXT",
    "sasl.enabled.mechanisms": MECHANISM, "sasl.mechanism.inter.broker.protocol": MECHANISM,
    "listener.name.plaintext.scram-sha-512.sasl.jaas.config": f'{SCRAM_MODULE} username="root" password="hush-root";',
    "sasl.scram.bootstrap.users": f"{MECHANISM}=[name=root,password=hush-root]",
    "super.users": "User:root;User:ANONYMOUS" if ON_KAFKA else "User:root",  # Kafka's controller listener has no login
}
# Kafka refuses the SCRAM nonce of librdkafka before 2.6.1, so there the producer logs in with PLAIN.
PRODUCER_MECHANISM = "PLAIN" if ON_KAFKA else MECHANISM
if ON_KAFKA:
    SECURED |= {"sasl.enabled.mechanisms": f"{MECHANISM},PLAIN", "listener.name.plaintext.plain.sasl.jaas.config": f'{PLAIN_MODULE} user_shop="hush-shop";'}
THROTTLE_KEYS = ("throttled.rate", "throttled.replicas", "replica.alter.log.dirs")


class ClusterCase(CliCase):
    """Every broker has two directories."""

    def configure(self, count, settings):
        """In Kafka, only the first broker is a controller, so that the others can come and go."""
        cluster = self.enterContext(Cluster(1, FAST_GROUPS | settings, etcd_members=int(count > 1), product=Kafka() if ON_KAFKA else Braid(), start=False))
        for _ in range(count - 1):
            cluster.add_broker(start=False)
        self.folder, self.brokers, self.bootstrap = cluster.directory, cluster.brokers, cluster.brokers[1].address
        for broker in self.brokers.values():
            broker.settings["log.dirs"] = f"{broker.directory}/a,{broker.directory}/b"

    def start_brokers(self, *ids):
        for each in ids:
            self.brokers[each].start(wait=False)
        for each in ids:
            self.brokers[each].await_start()
        self.await_state(lambda state: {each["broker"] for each in state["brokers"] if each["state"] == "up"} >= set(ids), "the brokers to be listed")

    def state(self):
        done = self.attempt("cluster describe --format json")
        state = json.loads(done.stdout)
        self.assertEqual(done.returncode, {"healthy": 0, "unhealthy": 10, "unknown": 11}[state["status"]], done.stderr)
        return state

    def await_state(self, condition, what):
        """Brokers learn of a change one by one."""
        return wait_until(lambda: condition(state := self.state()) and state, what, poll_seconds=0.1)

    def await_counts(self, table, column, expected):
        self.await_state(lambda state: [each[column] for each in state[table]] == expected, f"the {table} to have {expected} {column}")

    def throttles(self):
        return [(each["name"], each["key"], each["value"]) for each in self.json("config list") if any(key in each["key"] for key in THROTTLE_KEYS)]

    def fill(self, topic, partitions, kibibytes):
        for partition in range(partitions):
            self.braid(f"topic produce {topic} --partition {partition}", stdin=(b"x" * 1023 + b"\n") * kibibytes)


class Load(threading.Thread):
    """Writes numbers until it is stopped."""

    def __init__(self, settings):
        super().__init__(daemon=True)
        self.producer = confluent_kafka.Producer(settings | {"enable.idempotence": True, "log_level": 0, "topic.metadata.refresh.interval.ms": 1000})
        self.acknowledged, self.errors, self.stopping = [], [], threading.Event()

    def run(self):
        for number in itertools.count():
            self.producer.produce("orders", str(number), partition=number % 12,
                                  on_delivery=lambda error, record: self.errors.append(error) if error else self.acknowledged.append(record.value().decode()))
            self.producer.poll(0)
            if self.stopping.wait(0.01):
                break
        self.producer.flush(TIMEOUT_SECONDS)

    def await_more(self):
        count = len(self.acknowledged)
        wait_until(lambda: len(self.acknowledged) > count + 12, "more records to be acknowledged")

    def stop(self):
        self.stopping.set()
        self.join()


class SecuredCluster(ClusterCase):
    def log_in(self, user):
        path = self.folder / f"{user}.properties"
        path.write_text(f'security.protocol=SASL_PLAINTEXT\nsasl.mechanism={MECHANISM}\n'
                        f'sasl.jaas.config={SCRAM_MODULE} username="{user}" password="hush-{user}";\n')
        self.environment = {"BRAID_COMMAND_CONFIG": str(path)}

    def secure(self):
        for user in ("operator", "shop"):
            self.braid(f"user create {user} --mechanism {MECHANISM} --password-file -", stdin=f"hush-{user}\n".encode())
        self.braid("acl create --user shop --producer --consumer --topic orders --group billing")
        self.braid("acl create --user operator --cluster --operation Describe,Alter,DescribeConfigs,AlterConfigs")
        self.braid("config set --cluster min.insync.replicas=2")
        self.braid("topic create orders --partitions 12 --replication-factor 3")
        self.log_in("shop")
        self.assert_fails("cluster balance --execute", "CLUSTER_AUTHORIZATION_FAILED")
        self.assertEqual(self.state()["status"], "unknown")
        self.log_in("operator")
        self.assert_fails("cluster drain 2", "describe topic orders: TOPIC_AUTHORIZATION_FAILED")
        self.log_in("root")
        self.braid("acl create --user operator --topic * --operation Describe,DescribeConfigs,AlterConfigs")

    def test_a_broker_is_added_and_another_is_removed_under_load(self):
        self.configure(4, SECURED)
        self.log_in("root")
        self.start_brokers(1, 2, 3)
        self.secure()
        load = Load({"bootstrap.servers": self.bootstrap, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": PRODUCER_MECHANISM,
                     "sasl.username": "shop", "sasl.password": "hush-shop"})
        load.start()
        self.addCleanup(load.stop)
        load.await_more()
        self.log_in("shop")
        self.braid("topic consume orders --group billing --max-messages 1")
        self.log_in("operator")
        self.assert_fails("cluster drain 2 --execute", "needs 3 brokers, but only brokers [13],[13] can hold it")

        self.start_brokers(4)
        self.await_state(lambda state: state["status"] == "healthy" and sum(each["replicas"] for each in state["brokers"]) == 45, "all replicas")
        plan = self.json("cluster balance")
        self.assertEqual((plan["executed"], sum(4 in move["to"] for move in plan["moves"])), (False, 11))
        self.assertIn("Changed", self.braid("cluster balance --execute"))
        wait_until(lambda: not self.json("cluster balance")["moves"], "an empty plan")
        brokers = self.state()["brokers"]
        self.assertEqual([sorted(each[column] for each in brokers) for column in ("replicas", "leaders")], [[11, 11, 11, 12], [3, 4, 4, 4]])
        load.await_more()

        self.assert_fails("cluster unregister 2", "(?s)lack a replica until.*still has replicas")
        self.assertEqual(self.json("cluster drain 2 --execute")["result"]["failed"], [])
        self.await_counts("brokers", "replicas", [15, 0, 15, 15])
        self.assertEqual([move for move in self.json("cluster balance")["moves"] if 2 in move["to"]], [])
        self.assert_fails("cluster unregister 2", "is running")
        self.log_in("root")
        self.braid("cluster uncordon 2")
        wait_until(lambda: self.attempt("topic create secret --replica-assignment 2").returncode == 0, "broker 2 to take a replica")
        self.braid("acl create --user operator --deny --operation All --topic secret")
        self.brokers[2].stop()
        self.log_in("operator")
        self.await_state(lambda state: "Broker 2 is down." in state["problems"], "broker 2 to be down")
        for command in ("unregister 2", "drain 2 --execute"):
            self.assert_fails(f"cluster {command}", "describe topic secret: TOPIC_AUTHORIZATION_FAILED")
        self.log_in("root")
        self.braid("topic delete secret")
        self.log_in("operator")
        wait_until(lambda: self.attempt("cluster unregister 2").returncode == 0, "the topic to be gone")
        self.await_state(lambda state: state["status"] == "healthy" and [each["broker"] for each in state["brokers"]] == [1, 3, 4], "three brokers")
        load.await_more()
        load.stop()

        self.log_in("root")
        self.assertEqual(self.throttles(), [])
        self.assertEqual(load.errors, [])
        wait_until(lambda: sorted(self.braid("topic consume orders").split()) == sorted(load.acknowledged), "every acknowledged record, once")


class OneBroker(ClusterCase):
    def setUp(self):
        self.configure(1, {})
        self.start_brokers(1)

    @unittest.skipIf(ON_KAFKA, "it restarts the broker without one of its directories")
    def test_a_removed_directory_is_uncordoned(self):
        broker, directory = self.brokers[1], f"{self.folder}/broker-1/b"
        self.braid(f"cluster drain 1 --directory {directory} --execute")
        broker.stop()
        broker.settings["log.dirs"] = f"{broker.directory}/a"
        self.start_brokers(1)
        self.assert_fails("cluster uncordon 1 --directory /nowhere", "no directory /nowhere")
        self.assertIn("cordoned.log.dirs", self.braid("config list"))
        self.braid(f"cluster uncordon 1 --directory {directory}")
        self.assertNotIn("cordoned.log.dirs", self.braid("config list"))
        self.braid("cluster cordon 1")
        self.assert_fails("cluster uncordon 1 --directory *", "no directory")

    def test_directories_are_drained_and_balanced_and_features_change(self):
        self.braid("topic create orders --partitions 6")
        self.braid("topic produce orders", stdin=b"book\n")
        directory = f"{self.folder}/broker-1/b"
        self.assertIn("Nothing was changed", self.braid(f"cluster drain 1 --directory {directory}"))
        self.await_counts("directories", "state", ["online", "online"])
        drained = self.braid(f"cluster drain 1 --directory {directory}/ --execute")
        self.assertIn(f"stays cordoned until `braid cluster uncordon 1 --directory {directory}/`", drained)
        self.assertEqual(self.json("cluster cancel")["result"]["cordons_left"], [{"broker": 1, "directory": directory}])
        rows = sorted((each["directory"][-1], each["state"], each["replicas"]) for each in self.state()["directories"])
        self.assertEqual(rows, [("a", "online", 6), ("b", "cordoned", 0)])
        self.assertEqual(self.json("cluster balance")["moves"], [])
        self.braid("cluster cordon 1")
        self.braid(f"cluster uncordon 1 --directory {directory}")
        self.assertEqual([each["directory"] for each in self.state()["directories"] if each["state"] == "online"], [directory])
        self.braid("cluster uncordon 1")
        self.assertEqual(self.json("cluster balance --execute")["result"]["done"], 3)
        self.await_counts("directories", "replicas", [3, 3])
        self.assertEqual((self.braid("topic consume orders"), self.throttles()), ("book\n", []))

        def level():
            return next(each["level"] for each in self.json("cluster features")["features"] if each["feature"] == "group.version")

        self.braid("cluster features --set group.version=0")
        self.assertEqual(level(), 1)
        for wanted in (0, 1):
            self.braid(f"cluster features --set group.version={wanted} --execute")
            self.assertEqual(level(), wanted)

        for command, message in {"drain 1,1": "but no broker can", "drain 7": "no broker 7", "cordon 1 --directory /nowhere": "no directory /nowhere",
                                 "replicas orders 2": "from 1 to 1", "replicas missing 1": "does not exist", "elect --topic orders:6": "no partition 6",
                                 "unregister 1": "all records: orders-0", "features --set group.versoin=1": "group.version",
                                 "features --set group.version=9": "INVALID_UPDATE_VERSION"}.items():
            self.assert_fails(f"cluster {command}", message)
        for command in ("balance --throttle 50", "balance --throttle 5Mbit", "balance --max-moves 0", "drain one", "replicas orders 0"):
            self.assert_fails(f"cluster {command}", "is n|expected", code=2)
        for rate in ("100Mb", "100mb/s", "1Gbps", "1GBit", "800Kib"):
            self.assert_fails(f"cluster balance --throttle {rate}", "looks like bits", code=2)
        if not ON_KAFKA:
            (own,) = (each for each in self.state()["features"] if each["feature"] == "braid.version")
            self.await_state(lambda state: own | {"level": own["max_level"]} in state["features"], "the highest feature level")
            self.assert_fails("cluster features --set braid.version=1 --execute", "rises by itself")


@unittest.skipUnless(LONG, "only in the long form")
class Growth(ClusterCase):
    def create_topics(self, factor, brokers):
        """Creates one topic with all the data, between two idle ones."""
        names = [f"{name}-{brokers}-{factor}" for name in ("archive", "busy", "clicks")]
        assignment = ",".join(":".join(str((partition + each) % brokers + 1) for each in range(factor)) for partition in range(12))
        self.braid(f"topic create {' '.join(names)} --replica-assignment {assignment}")
        self.fill(names[1], 12, 100)
        return names

    def balance(self, names, factor, old_brokers, brokers):
        self.await_state(lambda state: state["status"] == "healthy", "all replicas")
        moves = self.json("cluster balance --execute --throttle none")["moves"]
        copies = sum(len(set(move["to"]) - set(move["from"])) for move in moves if move["topic"] == names[1])
        self.assertEqual(copies, 12 * factor // brokers * (brokers - old_brokers))
        wait_until(lambda: not self.json("cluster balance")["moves"], "an empty plan")
        for topic in self.json(f"topic describe {' '.join(names)}"):
            leaders = collections.Counter(each["leader"] for each in topic["partitions"])
            replicas = collections.Counter(replica for each in topic["partitions"] for replica in each["replicas"])
            self.assertEqual((list(leaders.values()), list(replicas.values())), ([12 // brokers] * brokers, [12 * factor // brokers] * brokers), topic)
        self.braid(f"topic delete {' '.join(names)}")

    def test_each_topic_is_spread_over_the_new_brokers(self):
        self.configure(4, {})
        self.start_brokers(1)
        names = self.create_topics(1, brokers=1)
        self.start_brokers(2, 3)
        self.balance(names, 1, old_brokers=1, brokers=3)
        self.start_brokers(4)
        for factor in (1, 2, 3):
            self.balance(self.create_topics(factor, brokers=3), factor, old_brokers=3, brokers=4)


@unittest.skipUnless(LONG, "only in the long form")
class Interruptions(ClusterCase):
    def start_slow_drain(self):
        process = self.start("cluster drain 2 --execute --throttle 10kB --max-moves 2 --format json")
        self.await_state(lambda state: state["moves"], "a move to run")
        return process

    def test_moves_are_interrupted_and_repeated_and_leaders_are_elected(self):
        self.configure(3, {"auto.leader.rebalance.enable": "false", "replica.fetch.max.bytes": 65536})
        self.start_brokers(1, 2, 3)
        self.braid("topic create orders --replica-assignment 2,2,2 --config leader.replication.throttled.replicas=7:7")
        self.fill("orders", 3, 3000)
        if not ON_KAFKA:
            self.braid("topic alter orders --config tag.header=status")
            self.braid("topic create paid --config view.source=orders --config view.tags=paid")
        self.braid("config set --broker 3 leader.replication.throttled.rate=123456000")
        own = self.throttles()
        self.assertEqual(len(own), 2)

        process = self.start_slow_drain()
        self.assertGreater(len(self.throttles()), 2)
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(TIMEOUT_SECONDS), 130)
        self.assertEqual(json.load(process.stdout)["result"]["cordons_left"], [{"broker": 2, "directory": None}])
        self.assertEqual(self.state()["moves"], [])
        wait_until(lambda: self.throttles() == own, "only the operator's throttles")
        for command in ("cluster cancel", "cluster drain 2 --execute --throttle 1GB"):
            process = self.start_slow_drain()
            process.kill()
            process.wait()
            self.braid(command)
            self.assertEqual(self.state()["moves"], [])
            wait_until(lambda: self.throttles() == own, "only the operator's throttles")
        self.assertEqual(self.state()["brokers"][1]["replicas"], 0)

        self.braid("cluster uncordon 2")
        self.braid("cluster replicas orders 3 --execute")
        self.await_counts("brokers", "leaders", [1, 1, 1])
        self.assertIn("This deletes 3 replicas", self.braid("cluster replicas orders 2"))
        self.await_counts("brokers", "replicas", [3, 3, 3])
        self.braid("cluster replicas orders 2 --execute")
        self.await_state(lambda state: sum(each["replicas"] for each in state["brokers"]) == 6, "two replicas")
        self.assertEqual(len(self.braid("topic consume orders").splitlines()), 9000)
        self.check_elections()

    def test_what_an_interrupted_move_leaves_is_restored_or_named(self):
        self.configure(3, {"auto.leader.rebalance.enable": "false", "replica.fetch.max.bytes": 65536})
        self.start_brokers(1, 2, 3)
        self.braid("topic create orders --replica-assignment 2:1")
        self.fill("orders", 1, 3000)
        for is_cordoned in (False, True):
            process = self.start_slow_drain()
            process.kill()
            process.wait()
            if not is_cordoned:
                self.braid("cluster uncordon 2")
            reordered = self.json("cluster cancel")["result"]["reordered"]
            replicas = [1, 2] if reordered else [2, 1]
            wait_until(lambda wanted=replicas: self.json("topic describe orders")["partitions"][0]["replicas"] == wanted, "the reported order")
            self.assertTrue(is_cordoned or ON_KAFKA or not reordered)  # Kafka's controller learns late that a cordon has ended

        process = self.start("cluster drain 2 --execute --throttle 10kB --stall-timeout 5s --format json")
        self.await_state(lambda state: state["moves"], "a move to run")
        self.brokers[3].stop()
        self.assertEqual(process.wait(TIMEOUT_SECONDS), 1)
        result = json.load(process.stdout)["result"]
        self.assertRegex(result["errors"][-1], "throttles? could not be removed")
        self.assertEqual(result["cordons_left"], [{"broker": 2, "directory": None}])

    def check_elections(self):
        self.braid("topic create audit --replica-assignment 2:3 --config min.insync.replicas=1")
        self.brokers[2].stop()
        self.await_state(lambda state: "audit" in [each["topic"] for each in state["under_replicated_partitions"]], "broker 2 to leave the ISR")
        self.assert_fails("cluster elect --topic audit", "PREFERRED_LEADER_NOT_AVAILABLE")
        self.braid("topic produce audit", stdin=b"lost\n")
        self.brokers[3].stop()
        self.start_brokers(2)
        self.await_state(lambda state: "audit" in [each["topic"] for each in state["offline_partitions"]], "the partition to be offline")
        shown = self.attempt("cluster elect --unclean --topic audit:0")
        self.assertRegex(shown.stderr, b"loses for good.*audit-0")
        self.assertRegex(shown.stdout, b"PARTITION +LEADER.BEFORE ")
        self.assertIn("audit", [each["topic"] for each in self.state()["offline_partitions"]])
        (row,) = self.json("cluster elect --unclean --topic audit:0 --execute")["partitions"]
        self.assertEqual((row["result"], row["missing_replicas"]), ("elected", [3]))
        self.assertEqual(self.braid("topic consume audit"), "")
        self.start_brokers(3)
        self.await_state(lambda state: state["status"] == "healthy", "all replicas to be in sync")
        self.assertIn("elected", [each["result"] for each in self.json("cluster elect")["partitions"]])
        self.brokers[3].stop()
        self.await_state(lambda state: "Broker 3 is down." in state["problems"], "broker 3 to be down")
        self.assertTrue(self.json("cluster unregister 3 --force")["losses"])
        self.braid("cluster drain 3 --execute")
        self.await_state(lambda state: state["status"] == "healthy" and len(state["brokers"]) == 2, "the replicas to be replaced")


if __name__ == "__main__":
    try:
        fetched.needs("etcd", "etcd-server")
        if ON_KAFKA:
            kafka.jars()
    except fetched.NotRun as why:
        print(f"not run: {why}")
        sys.exit(77)
    unittest.main()
