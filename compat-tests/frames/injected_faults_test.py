"""The faults that a test injects into `braid serve --dev`, over raw sockets. installation/registry_packages_test.py has real clients."""

import json
import pathlib
import tempfile
import time
import unittest

from harness.broker import Broker, eventually, run
from harness.cluster import Cluster
from harness.products import Braid
from harness.records_on_the_wire import fetch, produce, produce_error, produce_request, record_batch, stored_batches
from harness.schema_client import call, call_routed, first_error
from harness.wire import Client

DEV = {"log.dirs": None, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
BROKER_RESOURCE, SET = 4, 0
NOT_ENOUGH_REPLICAS, CLUSTER_AUTHORIZATION_FAILED, INVALID_CONFIG, INVALID_REQUEST, FETCH_SESSION_ID_NOT_FOUND = 19, 31, 40, 42, 70
FOREVER_MS = 2**31 - 1


def alter(port, configs, api="incremental_alter_configs", resource="", validate_only=False):
    entries = [{"name": key, "value": value} | ({"config_operation": SET} if api.startswith("incremental") else {}) for key, value in configs.items()]
    resources = [{"resource_type": BROKER_RESOURCE, "resource_name": resource, "configs": entries}]
    return call(port, api, 1, {"resources": resources, "validate_only": validate_only})["responses"][0]


def described(port, resource=""):
    result, = call(port, "describe_configs", 4, {"resources": [{"resource_type": BROKER_RESOURCE, "resource_name": resource}]})["results"]
    return {each["name"]: each["value"] for each in result["configs"]}


class Faults(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Broker(DEV, arguments=("--dev", "--topic=a,b")))
        cls.port = cls.broker.port
        cls.ids = {each["name"]: each["topic_id"] for each in call(cls.port, "metadata", 12, {"topics": None})["topics"]}

    def setUp(self):
        self.client = self.enterContext(Client(self.port))
        self.addCleanup(alter, self.port, {"fault.f": ""})

    def inject(self, api, **fields):
        result = alter(self.port, {"fault.f": json.dumps({"api": api, **fields})})
        self.assertEqual(result["error_code"], 0, result)

    def hits(self):
        return int(described(self.port)["fault.f.hits"])

    def end_of(self, topic):
        with Client(self.port) as client:
            return fetch(client, topic, 0)[0]

    def errors(self, topics, partitions, name="name"):
        names = {value: key for key, value in self.ids.items()}
        return {each.get(name) or names[each["topic_id"]]: each[partitions][0]["error_code"] for each in topics}

    def test_an_error_strikes_only_its_topic_and_only_so_often(self):
        for version, key in ((3, "name"), (13, "topic_id")):
            self.inject("Produce", topic="a", error="NOT_ENOUGH_REPLICAS", count=2)
            before = self.end_of("a"), self.end_of("b")
            data = [{key: name if key == "name" else self.ids[name], "partition_data": [{"index": 0, "records": record_batch()}]} for name in "ab"]
            self.assertEqual(produce(self.client, "b", 0).error, 0)
            for error in (NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS, 0):
                response = call(self.client, "produce", version, {"acks": -1, "timeout_ms": 30_000, "topic_data": data})
                self.assertEqual(self.errors(response["responses"], "partition_responses"), {"a": error, "b": 0})
            self.assertEqual((self.end_of("a") - before[0], self.end_of("b") - before[1], self.hits()), (1, 4, 2))
        self.assertRegex(self.broker.log(), "fault injected.*name=f")

    def test_only_a_lost_response_has_an_effect_and_no_request_behind_it_has(self):
        for fields, acks, effect in (({"lose_response": True}, -1, 1), ({"disconnect": True}, -1, 0), ({"error": 19}, 0, 0)):
            self.inject("Produce", count=1, **fields)
            before = self.end_of("a")
            with Client(self.port) as client:
                client.send(produce_request("a", 0, record_batch(), acks) * 3)
                self.assertEqual(client.until_closed(), b"")
            self.assertEqual(produce(self.client, "a", 0).offset, before + effect, fields)

    def test_a_delay_ends_in_time_or_when_it_is_cleared(self):
        self.inject("Produce", delay_ms=200)
        began = time.monotonic()
        offset = produce(self.client, "a", 0).offset
        self.assertGreaterEqual(time.monotonic() - began, 0.2)
        self.inject("Produce", delay_ms=FOREVER_MS)
        self.client.send(produce_request("a", 0, record_batch()))
        eventually(lambda: self.end_of("a") == offset + 2, "the record, whose response is held back")
        alter(self.port, {"fault.f": ""})
        self.assertEqual(produce_error(self.client.receive_frame()), (0, offset + 1))

    def test_a_fetch_fault_reaches_a_session_and_spares_the_other_topics(self):
        produce(self.client, "b", 0, batch=record_batch(value=b"x" * 200_000))
        topics = [{"topic_id": self.ids[name], "partitions": [{"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1 << 20}]} for name in "ab"]
        session = call(self.client, "fetch", 16, {"session_epoch": 0, "topics": topics})["session_id"]
        self.inject("Fetch", topic="a", error=6)
        self.assertEqual(call(self.client, "fetch", 16, {"session_id": session, "session_epoch": 1})["error_code"], FETCH_SESSION_ID_NOT_FOUND)
        response = call(self.client, "fetch", 16, {"session_epoch": 0, "topics": topics, "max_wait_ms": FOREVER_MS, "min_bytes": 1 << 24})
        self.assertEqual((self.errors(response["responses"], "partitions", "topic"), response["session_id"], self.hits()), ({"a": 6, "b": 0}, 0, 1))
        records = response["responses"][0]["partitions"][0]["records"]
        alter(self.port, {"fault.f": ""})
        self.assertEqual(list(stored_batches(records)), list(stored_batches(fetch(self.client, "b", 0)[1])))

    def test_a_commit_is_selected_by_group_and_client(self):
        def commit(group, offset):
            return {"group_id": group, "topics": [{"name": "a", "partitions": [{"partition_index": 0, "committed_offset": offset}]}]}

        group = 'a "group", with=text'
        call_routed(self.port, "offset_commit", 8, commit(group, 1))
        self.inject("OffsetCommit", group=group, client_id="shop", error="REBALANCE_IN_PROGRESS")
        for name, client_id, offset, error in (("other", b"shop", 2, 0), (group, b"other", 3, 0), (group, b"shop", 4, 27)):
            self.assertEqual(first_error(call(self.client, "offset_commit", 8, commit(name, offset), client_id)), error)
        committed = call(self.client, "offset_fetch", 7, {"group_id": group, "topics": None})
        self.assertEqual((committed["topics"][0]["partitions"][0]["committed_offset"], self.hits()), (3, 1))

    def test_a_transaction_commits_although_its_response_is_lost(self):
        started = call_routed(self.port, "init_producer_id", 4, {"transactional_id": "t", "transaction_timeout_ms": 600_000})
        producer = {"producer_id": started["producer_id"], "producer_epoch": started["producer_epoch"]}
        added = {f"v3_and_below_{key}": value for key, value in {"transactional_id": "t", **producer, "topics": [{"name": "b", "partitions": [0]}]}.items()}
        self.assertEqual(first_error(call(self.client, "add_partitions_to_txn", 3, added)), 0)
        before, ending = self.end_of("b"), {"transactional_id": "t", **producer, "committed": True}
        self.inject("EndTxn", error="CONCURRENT_TRANSACTIONS")
        self.assertEqual((call(self.client, "end_txn", 3, ending)["error_code"], self.end_of("b")), (51, before))
        self.inject("EndTxn", lose_response=True)
        self.assertRaises((AssertionError, ConnectionError), call, self.client, "end_txn", 3, ending)
        eventually(lambda: self.end_of("b") == before + 1, "the transaction's marker")

    def test_an_invalid_fault_changes_nothing(self):
        for definition, cause in (("Produce", "JSON object"), ({"api": "Metadata", "error": 1}, "api must be"), ({"api": None, "error": 1}, "api must be"),
                                  ({"api": "Fetch"}, "exactly one"), ({"api": "Fetch", "error": 1, "disconnect": True}, "exactly one"),
                                  ({"api": "Fetch", "error": "NONE"}, "error must be"), ({"api": "Fetch", "error": 1, "count": 0}, "count must be"),
                                  ({"api": "Fetch", "delay_ms": 1.5}, "delay_ms must be"), ({"api": "Fetch", "error": 1, "topics": "a"}, "unknown field"),
                                  ({"api": "Fetch", "error": 1, "group": "g"}, "only OffsetCommit"), ({"api": "EndTxn", "error": 1, "topic": "a"}, "no topic")):
            result = alter(self.port, {"fault.f": '{"api":"Fetch","error":1}', "fault.g": json.dumps(definition), "log.retention.ms": "7"})
            self.assertEqual(result["error_code"], INVALID_CONFIG, definition)
            self.assertIn(cause, result["error_message"])
        self.assertEqual(alter(self.port, {"fault.f": '{"api":"Fetch","error":1}', "log.retention.ms": "x"})["error_code"], INVALID_REQUEST)
        self.assertEqual(alter(self.port, {"fault.f": '{"api":"Fetch","error":1}'}, validate_only=True)["error_code"], 0)
        self.assertEqual(described(self.port), {})

    def test_the_command_sets_lists_and_clears(self):
        def fault(*words):
            return run("fault", *words, "-b", f"127.0.0.1:{self.port}")

        self.assertEqual(fault("set", "f", "--api=produce", "--delay=1ms", "--count=5", "--topic", "a").returncode, 0)
        produce(self.client, "a", 0)
        self.assertEqual(json.loads(fault("list", "-o", "json").stdout),
                         [{"name": "f", "hits": 1, "definition": {"api": "produce", "topic": "a", "count": 5, "delay_ms": 1}}])
        self.assertRegex(fault("clear").stdout, r"\nf +1 ")
        for words, status in (("list f", 1), ("clear f", 1), ("clear f --if-exists", 0), ("set f --api=Fetch --error=NO", 2)):
            self.assertEqual(fault(*words.split()).returncode, status, words)


class Bounds(unittest.TestCase):
    FAULT = json.dumps({"api": "Produce", "delay_ms": FOREVER_MS})

    def test_a_fault_is_not_stored_and_does_not_delay_a_shutdown(self):
        kept = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        with Broker(DEV, arguments=("--dev", f"--data-dir={kept}", "--topic=a")) as broker, Client(broker.port) as client:
            self.assertEqual(alter(broker.port, {"fault.secretly": self.FAULT, "log.retention.ms": "7000"}, "alter_configs", "1")["error_code"], 0)
            client.send(produce_request("a", 0, record_batch()))
            eventually(lambda: described(broker.port, "1")["fault.secretly.hits"] == "1", "a hit")
            self.assertEqual(broker.stop(), 0)
        with Broker({"log.dirs": kept}) as broker:
            self.assertEqual({key: value for key, value in described(broker.port, "1").items() if key.startswith(("fault.", "log.retention.ms"))},
                             {"log.retention.ms": "7000"})
            for api in ("alter_configs", "incremental_alter_configs"):
                self.assertIn("--dev", alter(broker.port, {"fault.f": self.FAULT}, api)["error_message"])

    def test_a_broker_with_etcd_takes_none(self):
        with Cluster(1, {"log.dirs": None}, product=Braid(arguments=("--dev",))) as cluster:
            self.assertIn("without etcd", alter(cluster.brokers[1].port, {"fault.f": self.FAULT})["error_message"])

    def test_a_fault_needs_the_right_to_alter_the_configuration(self):
        with Broker({**DEV, "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}, arguments=("--dev",)) as broker:
            self.assertEqual(alter(broker.port, {"fault.f": self.FAULT})["error_code"], CLUSTER_AUTHORIZATION_FAILED)


if __name__ == "__main__":
    unittest.main()
