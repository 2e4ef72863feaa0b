"""The audit log: one line per administrative change or refusal, with its author, in the broker's log or in a file."""

import base64
import collections
import fcntl
import json
import os
import pathlib
import re
import signal
import tempfile
import unittest

from access_calls import acl, acl_filter, errors_in, new_topic, produce_body, quota, require
from administration_steps import credential
from braid_compat.strict.odd_batches import batch
from harness.broker import Broker, eventually, start_in_vain
from harness.cluster import Cluster
from harness.http_pages import scrape
from harness.schema_client import api_named
from harness.tiered_topics import remote, tiering_settings
from harness.transaction_calls import GROUP, TRANSACTION, Producer, Session
from matrix_cases import CASES, CONFIG_BROKER, CONFIG_LOGGER, CONFIG_TOPIC, Fixture, join_streams_group
from security.token_client import TokenClient, principals, token_password, token_settings
from user_client import UserClient

SMALL = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1}
SET, DELETE, APPEND = 0, 1, 2


def configs(name, *changes, kind=CONFIG_TOPIC):
    return [{"resource_type": kind, "resource_name": name,
             "configs": [{"name": key, "config_operation": operation, "value": value} for operation, key, value in changes]}]


def offsets(group, topic, *by_partition):
    partitions = [{"partition_index": index, "committed_offset": offset} for index, offset in enumerate(by_partition)]
    return {"group_id": group, "topics": [{"name": topic, "partitions": partitions}]}


def create(client, *names):
    return require(client, "create_topics", 7, topics=[new_topic(name) for name in names])


def audit_lines(text):
    return [line for line in map(json.loads, text[:text.rfind("\n") + 1].splitlines()) if line["component"] == "audit" and "result" in line]


def brief(lines):
    return [(line["operation"], line["resource"], line["result"], line["change"]) for line in lines]


class AuditCase(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.file = self.directory / "audit.log"


class Requests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Broker(token_settings(["ann", "eve", "flood", "tenant"]) | SMALL, ["--log-format=json"]))
        cls.admin = cls.enterClassContext(UserClient(cls.broker.port, "admin", "tool"))
        for key_type in (0, 1):
            eventually(lambda kind=key_type: not errors_in(cls.admin.call("find_coordinator", 3, key="any", key_type=kind)), "a coordinator")
        eventually(lambda: not errors_in(cls.admin.call("offset_fetch", 7, group_id="any", topics=None)), "the groups to load")
        cls.barriers = []

    def lines(self):
        """The lines since the last call. A change of its own marks their end."""
        self.barriers.append(f"User:barrier{len(self.barriers)}.")
        require(self.admin, "alter_user_scram_credentials", 0, upsertions=[credential(self.barriers[-1][5:])])
        self.broker.logged(self.barriers[-1])
        lines = [line for line in audit_lines(self.broker.log()) if "suppressed" not in line]
        ends = [-1, *(number for number, line in enumerate(lines) if line["resource"] in self.barriers)]
        return lines[ends[-2] + 1:ends[-1]]

    def setUp(self):
        self.lines()

    def test_every_api_is_audited_as_its_row_says(self):
        table = (pathlib.Path(__file__).resolve().parents[2] / "broker/api/api_table.cc").read_text()
        rules = dict(re.findall(r"ApiKey::k(\w+),[^;]*?answer_\w+,\s+(audited|kAuditedByHandler|kNotAdministrative)", table))
        cases = {case.api.title().replace("_", ""): case for case in CASES if not case.variant}
        self.assertEqual(set(rules), set(cases))
        create(self.admin, "walk")
        versions = {api["api_key"]: api["max_version"] for api in self.admin.call("api_versions", 0)["api_keys"]}
        self.lines()
        for name, case in cases.items():
            if case.api.startswith("sasl"):
                continue
            body = case.body(Fixture("walk")) | ({"members": [{"member_id": "", "group_instance_id": "static"}]} if name == "LeaveGroup" else {})
            with UserClient(self.broker.port, "eve") as eve:
                eve.call(case.api, versions.get(api_named(case.api).key, 0), **body)
        lines = self.lines()
        self.assertEqual([line["operation"] for line in lines], [name for name in cases if rules[name] == "audited"])
        self.assertEqual({line["principal"] for line in lines}, {"User:eve"})
        self.assertEqual({line["result"] for line in lines if "Token" not in line["operation"]}, {"denied"})

    def test_topics_and_records(self):
        wanted = [new_topic("orders", {"retention.ms": "1000"}), new_topic("no/name")]
        self.admin.call("create_topics", 7, topics=wanted[:1], validate_only=True)
        topic_id = self.admin.call("create_topics", 7, topics=wanted)["topics"][0]["topic_id"]
        require(self.admin, "create_partitions", 3, topics=[{"name": "orders", "count": 2, "assignments": None}])
        require(self.admin, "produce", 9, **produce_body("orders", batch()))
        self.admin.call("delete_records", 2, topics=[{"name": "orders", "partitions": [{"offset": 1}, {"partition_index": 1, "offset": 9}]}])
        require(self.admin, "delete_topics", 6, topics=[{"name": None, "topic_id": topic_id}])
        lines = self.lines()
        identity = {"topic_id": base64.urlsafe_b64encode(topic_id).decode().rstrip("=")}
        sizes = {"partitions": 1, "replication_factor": 1}
        self.assertEqual(brief(lines), [
            ("CreateTopics", "Topic:orders", "validated", sizes | {"set": {"retention.ms": "1000"}}),
            ("CreateTopics", "Topic:orders", "succeeded", sizes | identity | {"set": {"retention.ms": "1000"}}),
            ("CreateTopics", "Topic:no/name", "refused", sizes),
            ("CreatePartitions", "Topic:orders", "succeeded", {"partitions": 2, "previous": {"partitions": 1}}),
            ("DeleteRecords", "Topic:orders", "succeeded", {"partition": 0, "before_offset": 1, "log_start_offset": 1}),
            ("DeleteRecords", "Topic:orders", "refused", {"partition": 1, "before_offset": 9}),
            ("DeleteTopics", "Topic:orders", "succeeded", identity | {"partitions": 2})])
        self.assertEqual({(line["principal"], line["token"], line["address"], line["client_id"]) for line in lines},
                         {("User:admin", None, "127.0.0.1", "tool")})
        self.assertEqual((lines[0]["validate_only"], lines[2]["error"]), (True, "INVALID_TOPIC_EXCEPTION"))

    def test_a_topics_deletion_lists_the_topics_of_other_users_that_it_affects(self):
        view = {"view.source": "shared", "view.tags": "a"}
        wanted = {"shared": {"tag.header": "kind"}, "shared-view": view, "shared-own": view, "shared-later": {"schedule.target": "shared"}}
        for name, settings in wanted.items():
            require(self.admin, "create_topics", 7, topics=[new_topic(name, settings)])
        require(self.admin, "create_acls", 3, creations=[acl("tenant", "Delete Topic", name) for name in ("shared", "shared-own")])
        self.lines()
        with UserClient(self.broker.port, "tenant") as tenant:
            require(tenant, "delete_topics", 5, topic_names=["shared-own", "shared"])
        self.assertEqual({line["resource"]: (line["change"].get("deleted_views"), line["change"].get("blocked_schedule_topics")) for line in self.lines()},
                         {"Topic:shared": (["shared-view"], ["shared-later"]), "Topic:shared-own": (None, None)})

    def test_automatic_creation_names_the_client_that_caused_it(self):
        with UserClient(self.broker.port, "eve") as eve:
            for client in (eve, self.admin, self.admin, eve):
                client.call("metadata", 9, topics=[{"name": "automatic"}])
        join = join_streams_group(Fixture("automatic"))
        join["topology"]["subtopologies"][0]["state_changelog_topics"] = [{"name": "changelog"}]
        require(self.admin, "streams_group_heartbeat", 0, **join)
        self.broker.logged('"Topic:changelog"')
        self.assertEqual([(line["principal"], *summary[:3]) for line in self.lines() for summary in brief([line])], [
            ("User:eve", "AutoCreateTopics", "Topic:automatic", "denied"), ("User:admin", "AutoCreateTopics", "Topic:automatic", "succeeded"),
            ("User:admin", "AutoCreateTopics", "Topic:changelog", "succeeded")])

    def test_configuration_shows_old_and_new_values(self):
        require(self.admin, "create_topics", 7, topics=[new_topic("tuned", {"retention.ms": "1", "segment.ms": "2"})])
        self.lines()
        changes = (SET, "retention.ms", "3"), (DELETE, "segment.ms", None), (APPEND, "cleanup.policy", "compact")
        require(self.admin, "incremental_alter_configs", 1, resources=configs("tuned", *changes))
        require(self.admin, "alter_configs", 2, resources=[configs("tuned")[0] | {"configs": [{"name": "cleanup.policy", "value": "delete"}]}])
        require(self.admin, "update_features", 1, feature_updates=[{"feature": "group.version", "upgrade_type": 2}], validate_only=True)
        self.assertEqual(brief(self.lines()), [
            ("IncrementalAlterConfigs", "Topic:tuned", "succeeded", {"set": {"retention.ms": "3"}, "delete": ["segment.ms"],
             "append": {"cleanup.policy": "compact"}, "previous": {"retention.ms": "1", "segment.ms": "2"}}),
            ("AlterConfigs", "Topic:tuned", "succeeded", {"set": {"cleanup.policy": "delete"}, "delete": ["retention.ms"],
             "previous": {"cleanup.policy": "delete,compact", "retention.ms": "3"}}),
            ("UpdateFeatures", "Feature:group.version", "validated", {"level": 0, "previous": {"level": 1}})])

    def test_no_secret_is_logged(self):
        for key, value in (("ssl.key.password", "hush"), ("listener.name.x.plain.sasl.jaas.config", "hush"), ("ssl.key.pasword", "hush"),
                           ("ssl.key.password=hush", ""), ("max.connections", "1,ssl.key.password=hush"), ("remote.storage.url", "s3://a:hush@b")):
            self.admin.call("incremental_alter_configs", 1, resources=configs("1", (SET, key, value), kind=CONFIG_BROKER))
        self.admin.call("create_topics", 7, topics=[new_topic("secretive", {"sasl.jaas.config": "hush"})])
        require(self.admin, "alter_user_scram_credentials", 0, upsertions=[credential("sam") | {"salt": b"hush", "salted_password": b"hush" * 8}])
        lines = self.lines()
        self.assertEqual(brief(lines)[0], ("IncrementalAlterConfigs", "Broker:1", "refused", {"set": {"ssl.key.password": "[hidden]"}}))
        self.assertEqual(brief(lines)[7:], [("AlterUserScramCredentials", "User:sam", "succeeded", {"set_credential": "SCRAM-SHA-256", "iterations": 4096})])
        self.assertNotIn("hush", self.broker.log())

    def test_a_misplaced_url_keeps_its_credentials_out_of_the_log(self):
        with Broker() as broker, UserClient(broker.port) as client:
            client.call("incremental_alter_configs", 1, resources=configs("1", (SET, "log.retention.ms", "s3://a:hush@b"), kind=CONFIG_BROKER))
            self.assertEqual(remote(broker.port, "restore", "--from", "s3://a:hush@b", "t")[0], 1)
            broker.logged("operation=RemoteRestore")
            self.assertNotIn("hush", broker.log())
            self.assertEqual(broker.log().count("[hidden]"), 2)

    def test_acls_and_quotas_keep_a_users_text_as_text(self):
        name = 'a"\n{"component":"audit"}\u2028\x1b'
        require(self.admin, "create_acls", 3, creations=[acl(name, "Read Topic", name)])
        require(self.admin, "delete_acls", 3, filters=[acl_filter(resource_name_filter=name)] * 2)
        for limits in ({"producer_byte_rate": 1000, "request_percentage": 1.5}, {"producer_byte_rate": None}):
            require(self.admin, "alter_client_quotas", 1, entries=[quota({"user": "sam", "client-id": None}, **limits)])
        rule = {"pattern": "Literal", "permission": "Allow", "operation": "Read", "principal": f"User:{name}", "host": "*"}
        self.assertEqual(brief(self.lines()), [
            ("CreateAcls", f"Topic:{name}", "succeeded", rule), ("DeleteAcls", f"Topic:{name}", "succeeded", rule),
            ("AlterClientQuotas", "Quota:user=sam,client-id=<default>", "succeeded", {"set": {"producer_byte_rate": 1000, "request_percentage": 1.5}}),
            ("AlterClientQuotas", "Quota:user=sam,client-id=<default>", "succeeded",
             {"delete": ["producer_byte_rate"], "previous": {"producer_byte_rate": 1000}})])

    def test_a_token_is_named_by_its_id(self):
        token = require(self.admin, "create_delegation_token", 3, renewers=principals("ann"))
        with TokenClient(self.broker.port) as client:
            client.present(token)
            create(client, "by-token")
        with UserClient(self.broker.port, "eve") as eve:
            eve.call("renew_delegation_token", 2, hmac=token["hmac"], renew_period_ms=1000)
        require(self.admin, "expire_delegation_token", 2, hmac=token["hmac"], expiry_time_period_ms=-1)
        resource = f"DelegationToken:{token['token_id']}"
        self.assertEqual([(line["operation"], line["resource"], line["result"], line["token"], line["change"].get("owner")) for line in self.lines()], [
            ("CreateDelegationToken", resource, "succeeded", None, "User:admin"), ("CreateTopics", "Topic:by-token", "succeeded", token["token_id"], None),
            ("RenewDelegationToken", resource, "denied", None, "User:admin"), ("ExpireDelegationToken", resource, "succeeded", None, "User:admin")])
        self.assertNotIn(token_password(token)[:20], self.broker.log())

    def test_a_users_deletion_lists_the_tokens_that_it_ends(self):
        for mechanism in (1, 2):
            require(self.admin, "alter_user_scram_credentials", 0, upsertions=[credential("leaver", mechanism)])
        ended, _ = (require(self.admin, "create_delegation_token", 3, owner_principal_type="User", owner_principal_name=owner)
                    for owner in ("leaver", "stayer"))
        self.lines()
        for mechanism in (1, 2):
            require(self.admin, "alter_user_scram_credentials", 0, deletions=[{"name": "leaver", "mechanism": mechanism}])
        self.assertEqual([line["change"] for line in self.lines()], [
            {"delete_credential": "SCRAM-SHA-256"}, {"delete_credential": "SCRAM-SHA-512", "revoked_tokens": [ended["token_id"]]}])

    def test_groups_and_their_offsets(self):
        create(self.admin, "read")
        self.lines()
        self.admin.call("offset_commit", 8, **offsets("g", "read", 5, 6))
        self.admin.call("offset_commit", 8, generation_id_or_member_epoch=3, member_id="member", **offsets("g", "read", 7))
        self.admin.call("leave_group", 5, group_id="g", members=[{"member_id": "member"}])
        require(self.admin, "offset_delete", 0, group_id="g", topics=[{"name": "read", "partitions": [{}]}])
        require(self.admin, "offset_commit", 2, **offsets("h", "read", 1))
        self.admin.call("delete_groups", 2, groups_names=["h", "h", "missing"])
        self.assertEqual(brief(self.lines()), [
            ("OffsetCommit", "Group:g", "succeeded", {"topic": "read", "partitions": [0], "offsets": [5]}),
            ("OffsetCommit", "Group:g", "refused", {"topic": "read", "partitions": [1], "offsets": [6]}),
            ("OffsetDelete", "Group:g", "succeeded", {"topic": "read", "partitions": [0]}),
            ("OffsetCommit", "Group:h", "succeeded", {"topic": "read", "partitions": [0], "offsets": [1]}),
            ("DeleteGroups", "Group:h", "succeeded", {}), ("DeleteGroups", "Group:missing", "refused", {})])
        for offset in range(50):
            require(self.admin, "offset_commit", 8, **offsets("standalone", "read", offset))
        self.assertEqual(len(self.lines()), 11)
        require(self.admin, "offset_commit", 8, **offsets("standalone", "read", 3))
        self.assertEqual([line["change"]["offsets"] for line in self.lines()], [[3]])

    def test_groups_that_commit_forward_on_one_connection_are_judged_separately(self):
        create(self.admin, "shared")
        self.lines()
        for offset in range(50):
            for group in ("first", "second"):
                require(self.admin, "offset_commit", 8, **offsets(group, "shared", offset))
        self.assertEqual(len(self.lines()), 2 * 11)
        require(self.admin, "offset_commit", 8, **offsets("first", "shared", 3))
        require(self.admin, "offset_commit", 8, **offsets("second", "shared", 50))
        self.assertEqual([summary[:2] for summary in brief(self.lines())], [("OffsetCommit", "Group:first")])

    def test_a_consumer_that_connects_for_each_commit_is_logged_as_on_one_connection(self):
        def commit(offset, client_id="app"):
            with UserClient(self.broker.port, "admin", client_id) as client:
                require(client, "offset_commit", 8, **offsets("reconnecting", "polled", offset))

        create(self.admin, "polled")
        self.lines()
        for offset in range(50):
            commit(offset)
        self.assertEqual(len(self.lines()), 11)
        commit(49)
        commit(900, "tool")
        commit(50)
        commit(3)
        self.assertEqual([line["change"]["offsets"] for line in self.lines()], [[49], [900], [3]])

    def test_a_reset_is_logged_after_many_refused_attempts(self):
        with UserClient(self.broker.port, "ann") as ann:
            for _ in range(12):
                self.assertTrue(errors_in(ann.call("offset_commit", 8, **offsets("retried", "awaited", 0))))
            create(self.admin, "awaited")
            require(self.admin, "create_acls", 3, creations=[acl("ann", "Read Topic", "awaited"), acl("ann", "Read Group", "retried")])
            self.lines()
            require(ann, "offset_commit", 8, **offsets("retried", "awaited", 0))
        self.assertEqual([summary[:3] for summary in brief(self.lines())], [("OffsetCommit", "Group:retried", "succeeded")])

    def test_replicas_leaders_and_brokers(self):
        create(self.admin, "placed")
        self.lines()
        directory = str(self.broker.directory)
        self.admin.call("alter_replica_log_dirs", 2, dirs=[{"path": directory, "topics": [{"name": "placed", "partitions": [0, 0, 1]}]}])
        self.admin.call("elect_leaders", 2, election_type=1, topic_partitions=[{"topic": "placed", "partitions": [0]}])
        with UserClient(self.broker.port, "eve") as eve:
            eve.call("elect_leaders", 0, topic_partitions=None)
        self.admin.call("unregister_broker", 0, broker_id=9)
        self.assertEqual(brief(self.lines()), [
            ("AlterReplicaLogDirs", "Topic:placed", "succeeded", {"partition": 0, "log_dir": directory}),
            ("AlterReplicaLogDirs", "Topic:placed", "refused", {"partition": 1, "log_dir": directory}),
            ("ElectLeaders", "Topic:placed", "refused", {"election": "unclean", "partition": 0}),
            ("ElectLeaders", "Cluster:kafka-cluster", "denied", {"election": "preferred"}), ("UnregisterBroker", "Broker:9", "refused", {})])

    def test_refusals_are_limited_and_counted_and_changes_are_not(self):
        with UserClient(self.broker.port, "flood") as flood:
            flood.call("delete_topics", 5, topic_names=[f"t{number}" for number in range(500)])
        require(self.admin, "create_acls", 3, creations=[acl("many", "Read Topic", f"t{number}") for number in range(500)])
        results = collections.Counter(line["result"] for line in self.lines())
        self.assertEqual(results["succeeded"], 500)
        self.assertLess(results["denied"], 50)
        eventually(lambda: sum(line.get("suppressed", 1) for line in audit_lines(self.broker.log()) if line["principal"] == "User:flood") == 500, "the count")

    def test_a_change_is_logged_although_its_client_has_left(self):
        with UserClient(self.broker.port, "admin") as client:
            client.send("create_topics", 7, topics=[new_topic("orphan")])
        self.broker.logged('"Topic:orphan"')
        self.assertEqual([line["result"] for line in self.lines()], ["succeeded"])


class Outputs(AuditCase):
    def start(self):
        broker = self.enterContext(Broker({"audit.log.file": self.file, "http.listener": "127.0.0.1:0"}))
        return broker, self.enterContext(UserClient(broker.port))

    def await_topics(self, file, *names):
        eventually(lambda: file.exists() and [line["resource"] for line in audit_lines(file.read_text())] == [f"Topic:{name}" for name in names], names)

    def test_the_log_level_does_not_silence_it(self):
        with Broker() as broker, UserClient(broker.port) as client:
            require(client, "incremental_alter_configs", 1, resources=configs("1", (SET, "root", "ERROR"), kind=CONFIG_LOGGER))
            create(client, "t")
            self.assertIn("resource=BrokerLogger:1 result=succeeded validate_only=false change.set.root=ERROR", broker.logged("Topic:t") and broker.log())
            self.assertNotIn("created topic", broker.log())

    def test_the_file_is_appended_to_and_follows_rotation(self):
        self.file.write_text("torn")
        broker, client = self.start()
        create(client, "a")
        eventually(lambda: self.file.read_text().startswith('torn\n{"time"'), "a line of its own")
        os.truncate(self.file, 0)
        create(client, "b")
        self.await_topics(self.file, "b")
        rotated = self.file.rename(self.directory / "audit.log.1")
        create(client, "c")
        self.assertEqual(broker.stop(), 0)
        self.await_topics(rotated, "b")
        self.await_topics(self.file, "c")
        self.assertEqual(self.file.stat().st_mode & 0o027, 0)
        self.assertNotIn(" audit: ", broker.log())

    def test_lines_go_to_the_brokers_log_while_the_file_fails(self):
        self.file.symlink_to("/dev/full")
        broker, client = self.start()
        create(client, "a")
        broker.logged("resource=Topic:a result=succeeded")
        self.assertIn("No space left on device", broker.logged("audit.log.file is unavailable")[0])
        self.file.unlink()
        create(client, "b")
        self.await_topics(self.file, "b")
        self.assertEqual(scrape(broker).value("braid_audit_lines_diverted_total"), 1)

    def test_a_hung_file_holds_up_neither_requests_nor_the_stop(self):
        os.mkfifo(self.file)
        reader = os.open(self.file, os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, reader)
        fcntl.fcntl(reader, fcntl.F_SETPIPE_SZ, 4096)
        broker, client = self.start()
        require(client, "alter_user_scram_credentials", 0, upsertions=[credential(f"user{number}") for number in range(50)])
        create(client, "last")
        self.assertEqual(broker.stop(), 0)
        complete_lines = "".join(os.read(reader, 4096).decode().rpartition("\n")[:2])  # the hung write can end anywhere in a line
        self.assertEqual(set(re.findall(r"User:user\d+|Topic:last", complete_lines + broker.log())),
                         {f"User:user{number}" for number in range(50)} | {"Topic:last"})

    def test_an_unwritable_file_prevents_the_start(self):
        for path, cause in ((self.directory, "Is a directory"), (self.directory / "missing/audit.log", "No such file")):
            ended = start_in_vain("--override", "listeners=PLAINTEXT://127.0.0.1:0", "--override", f"audit.log.file={path}")
            self.assertEqual(ended.returncode, 1)
            self.assertRegex(ended.stderr, f"cannot start: audit.log.file=.*{cause}")

    def test_a_remote_job_has_a_line_at_its_start_and_at_its_end(self):
        with Broker(tiering_settings(self.directory / "bucket") | {"audit.log.file": self.file}) as broker:
            abandon = ["restore", "--abandon", "--from", "other", "t"]
            codes = [remote(broker.port, *command)[0] for command in (["list"], [*abandon, "--dry-run"], abandon, ["adopt"])]
            broker.stop()
        self.assertEqual(codes, [0, 0, 0, 1])
        lines = audit_lines(self.file.read_text())
        self.assertEqual([(line["operation"], line["result"]) for line in lines], [
            ("RemoteAbandon", "validated"), ("RemoteAbandon", "started"), ("RemoteAbandon", "succeeded"),
            ("RemoteAdopt", "started"), ("RemoteAdopt", "failed")])
        self.assertEqual((lines[2]["change"]["source"], lines[2]["change"]["topics"]), ("other", ["t"]))
        self.assertIn("nothing to adopt", lines[4]["error_message"])


class InCluster(AuditCase):
    def test_only_the_broker_that_was_asked_logs_a_change_even_without_a_response(self):
        files = {node_id: self.directory / f"audit{node_id}.log" for node_id in (1, 2)}
        cluster = self.enterContext(Cluster(2, SMALL, {node_id: {"audit.log.file": file} for node_id, file in files.items()}))
        first, second = cluster.brokers.values()
        session = Session(second.port)
        self.addCleanup(session.close)
        assignments = [{"partition_index": index, "broker_ids": [index + 1]} for index in range(2)]
        session.call(None, "create_topics", 7, topics=[{"name": "t", "num_partitions": -1, "replication_factor": -1, "assignments": assignments}])

        def api_versions_count(broker):
            return scrape(broker).sum("kafka_network_requestmetrics_requests_total", request="ApiVersions")

        for broker, before in {broker: api_versions_count(broker) for broker in (first, second)}.items():
            eventually(lambda broker=broker, before=before: api_versions_count(broker) > before + 1, "probes on the connection that markers use")
        for commits in (True, False):  # the coordinator sends a marker to the other broker
            producer = Producer(session, "payments")
            for partition in range(2):
                producer.send("t", "value", partition)
            if commits:
                producer.end(commit=True)
        Producer(session, "payments")
        coordinator = 1 if session.port_of((TRANSACTION, "payments")) == first.port else 2
        share_offsets = [{"topic_name": "t", "partitions": [{"partition_index": index, "start_offset": 1} for index in range(2)]}]
        session.call((GROUP, "shared"), "alter_share_group_offsets", 0, group_id="shared", topics=share_offsets)
        with UserClient(second.port, client_id="braid") as client:
            client.call("api_versions", 0)
            marker = {"producer_id": 77, "topics": [{"name": "t", "partition_indexes": [1]}]}
            require(client, "write_txn_markers", 1, markers=[marker])
            require(client, "alter_partition_reassignments", 0, topics=[{"name": "t", "partitions": [{"replicas": [1, 2]}]}])
            self.assertEqual(first.stop(), 0)
            cluster.etcd.pause()
            client.send("alter_client_quotas", 1, entries=[quota({"user": "late"}, producer_byte_rate=1)])
            with UserClient(second.port) as witness:
                witness.call("api_versions", 0)
            eventually(lambda: not second.running or second.signal(signal.SIGTERM), "a forced shutdown")
        lines = [line for file in files.values() for line in audit_lines(file.read_text())]
        self.assertEqual(sorted((line["operation"], line["resource"], line["result"]) for line in lines if line["result"] == "succeeded"), [
            ("AlterPartitionReassignments", "Topic:t", "succeeded"), ("AlterShareGroupOffsets", "Group:shared", "succeeded"),
            ("CreateTopics", "Topic:t", "succeeded"), ("InitProducerId", "TransactionalId:payments", "succeeded"), ("WriteTxnMarkers", "Topic:t", "succeeded")])
        by_operation = {line["operation"]: line for line in lines}
        self.assertEqual([by_operation[name]["node_id"] for name in ("CreateTopics", "InitProducerId")], [2, coordinator])
        self.assertEqual(by_operation["AlterPartitionReassignments"]["change"], {"partition": 0, "replicas": [1, 2], "previous": {"replicas": [1]}})
        self.assertEqual(by_operation["AlterClientQuotas"]["result"], "unknown")


if __name__ == "__main__":
    unittest.main()
