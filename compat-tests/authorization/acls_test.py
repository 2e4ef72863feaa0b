"""What the matrix cannot compare with Kafka: views, fetch sessions, persistence, the log and the explorer."""

import base64
import contextlib
import hashlib
import http.client
import json
import re
import subprocess
import tempfile
import unittest

from access_calls import AUTHORIZER, DENY, TOPIC_DENIED, acl, acl_filter, errors_in, fetch_body, new_topic, produce_body, quota, require, secured
from braid_compat.strict.odd_batches import batch
from harness.broker import PATIENCE_SECONDS, PROGRAM, Broker, eventually, start_in_vain
from user_client import UserClient, password_of

SECURITY_DISABLED, FETCH_SESSION_ID_NOT_FOUND = 54, 70
VIEW = {"view.source": "secret", "view.tags": "public"}
HTTP = {"http.listener": "127.0.0.1:0"}


def scram_user(name, password):
    return {"name": name, "mechanism": 1, "iterations": 4096, "salt": b"salt",
            "salted_password": hashlib.pbkdf2_hmac("sha256", password.encode(), b"salt", 4096)}


def basic(user, password=None):
    return "Basic " + base64.b64encode(f"{user}:{password or password_of(user)}".encode()).decode()


def get(broker, target, authorization=None):
    port = int(re.search(r"monitoring at http://\S+:(\d+)", broker.log()).group(1))
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_SECONDS)) as connection:
        connection.request("GET", target, headers={"Authorization": authorization} if authorization else {})
        response = connection.getresponse()
        return response.status, response.read().decode(), response.headers


class SecuredTest(unittest.TestCase):
    SETTINGS = {}

    def setUp(self):
        self.broker = self.enterContext(Broker(secured(["ann"]) | HTTP | {"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256"} | self.SETTINGS))
        self.admin, self.ann = (self.enterContext(UserClient(self.broker.port, user)) for user in ("admin", "ann"))
        require(self.admin, "create_topics", 7, topics=[new_topic("secret", {"tag.header": "kind"}), new_topic("open")])
        for topic in ("secret", "open"):
            require(self.admin, "produce", 9, **produce_body(topic, batch()))

    def grant(self, right, *name, **fields):
        require(self.admin, "create_acls", 3, creations=[acl("ann", right, *name, **fields)])

    def errors(self, api, version, **fields):
        return errors_in(self.ann.call(api, version, **fields))


class OpenByDefault(SecuredTest):
    SETTINGS = {"allow.everyone.if.no.acl.found": "true"}

    def test_a_view_without_acls_is_open_only_while_its_source_has_none(self):
        def access():
            """By name, by id, in the explorer and in a listing."""
            fetches = [self.errors("fetch", version, **fetch_body("view", view["topic_id"])) for version in (12, 13)]
            listed = {topic["name"] for topic in require(self.ann, "metadata", 12, topics=None)["topics"]}
            return fetches, get(self.broker, "/api/v1/records?topic=view&partition=0&offset=0", basic("ann"))[0], "view" in listed

        allowed, denied = ([set(), set()], 200, True), ([{TOPIC_DENIED}] * 2, 403, False)
        require(self.admin, "create_acls", 3, creations=[acl("bob", "Read Topic", "secret")])
        self.assertNotIn(TOPIC_DENIED, self.errors("fetch", 12, **fetch_body("view")))  # no such topic yet, and this decision must not last
        view, = require(self.admin, "create_topics", 7, topics=[new_topic("view", VIEW)])["topics"]
        self.assertEqual(access(), denied)
        self.assertEqual(self.errors("fetch", 12, **fetch_body("open")), set())
        self.grant("Read Topic", "view")
        self.assertEqual(access(), allowed)
        require(self.admin, "delete_acls", 3, filters=[acl_filter()])
        self.assertEqual(access(), allowed)


class Requests(SecuredTest):
    def test_creating_a_schedule_topic_and_producing_to_it_require_write_on_its_target(self):
        def create(target="secret"):
            return self.errors("create_topics", 7, topics=[new_topic("later", {"schedule.target": target})])

        self.grant("All Topic", "later")
        self.assertEqual([create(target) for target in ("secret", " secret ", "missing")], [{TOPIC_DENIED}] * 3)
        self.grant("Write Topic", "secret")
        self.assertEqual(create(), set())
        self.assertEqual(self.errors("produce", 9, **produce_body("later", batch())), set())
        as_scheduler = batch(producer=0x7FFF_8000_0000_0000, epoch=0, sequence=0)
        self.assertEqual(self.errors("produce", 9, **produce_body("secret", as_scheduler)), {31})
        self.grant("Write Topic", "secret", permission_type=DENY)
        refused = self.ann.call("produce", 9, **produce_body("later", batch()))["responses"][0]["partition_responses"][0]
        self.assertEqual(refused["error_code"], TOPIC_DENIED)
        self.assertIn("Write permission on its target 'secret'", refused["error_message"])
        eventually(lambda: require(self.admin, "fetch", 12, **fetch_body("secret"))["responses"][0]["partitions"][0]["high_watermark"] == 6, "delivery")

    def test_listing_waiting_records_requires_read_and_cancelling_them_write(self):
        def access():
            def succeeds(*words):
                done = subprocess.run([PROGRAM, "topic", *words, "--bootstrap-server", f"127.0.0.1:{self.broker.port}", "--command-config", "/dev/stdin"],
                                      input=login, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
                self.assertTrue(done.returncode == 0 or "TOPIC_AUTHORIZATION_FAILED" in done.stderr, done.stderr)
                return done.returncode == 0
            return succeeds("waiting", "later"), get(self.broker, "/api/v1/waiting?topic=later", basic("ann"))[0], succeeds("cancel", "later", "--key", "k")

        login = f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=ann\nsasl.password={password_of('ann')}\n"
        require(self.admin, "create_topics", 7, topics=[new_topic("later", {"schedule.target": "secret"})])
        self.grant("Write Topic", "later")
        self.assertEqual(access(), (False, 403, False))
        self.grant("Write Topic", "secret")
        self.assertEqual(access(), (False, 403, True))
        require(self.admin, "delete_acls", 3, filters=[acl_filter()])
        for topic in ("later", "secret"):
            self.grant("Read Topic", topic)
        self.assertEqual(access(), (True, 200, False))

    def test_defining_a_view_requires_read_and_alter_configs_on_its_source(self):
        def create(source="secret"):
            return self.errors("create_topics", 7, topics=[new_topic("view", VIEW | {"view.source": source})])

        self.grant("All Topic", "view")
        for right in ("Write Topic", "Read Topic", "AlterConfigs Topic"):
            self.grant(right, "secret")
            self.assertEqual([create(source) for source in ("secret", " secret ", "missing")], [{TOPIC_DENIED}] * 3, right)
            require(self.admin, "delete_acls", 3, filters=[acl_filter() | {"resource_name_filter": "secret"}])
        self.grant("All Topic", "secret")
        self.assertEqual(create(), set())

        wider = {"resource_type": 2, "resource_name": "view", "configs": new_topic("", VIEW | {"view.tags": "public,private"})["configs"]}
        changes = [wider | {"configs": [{"name": "view.tags", "config_operation": 2, "value": "more"}]},
                   wider | {"configs": [{"name": "view.index", "config_operation": 1, "value": None}]}]
        for denied in (None, "Read Topic", "AlterConfigs Topic"):
            if denied:
                self.grant(denied, "secret", permission_type=DENY)
            expected = {TOPIC_DENIED} if denied else set()
            self.assertEqual(self.errors("alter_configs", 2, resources=[wider]), expected)
            for change in changes:
                self.assertEqual(self.errors("incremental_alter_configs", 1, resources=[change]), expected, (denied, change))
            self.assertEqual(self.errors("fetch", 12, **fetch_body("view")), set())
            require(self.admin, "delete_acls", 3, filters=[acl_filter() | {"permission_type": DENY}])

    def test_changing_the_tag_header_under_a_view_requires_read(self):
        def set_header(topic, header):
            resource = {"resource_type": 2, "resource_name": topic, "configs": [{"name": "tag.header", "value": header}]}
            return self.errors("alter_configs", 2, resources=[resource]) | self.errors("incremental_alter_configs", 1, resources=[resource])

        require(self.admin, "create_topics", 7, topics=[new_topic("view", VIEW)])
        self.grant("AlterConfigs Topic", "*")
        self.assertEqual([set_header("open", "other"), set_header("secret", "kind"), set_header("secret", "other")], [set(), set(), {TOPIC_DENIED}])
        self.grant("Read Topic", "secret")
        self.assertEqual(set_header("secret", "other"), set())

    def test_read_on_a_source_does_not_cover_its_views(self):
        view, = require(self.admin, "create_topics", 7, topics=[new_topic("view", VIEW)])["topics"]
        self.grant("Read Topic", "secret")
        for version in (12, 13):
            self.assertEqual(self.errors("fetch", version, **fetch_body("view", view["topic_id"])), {TOPIC_DENIED})

    def test_a_revoked_acl_stops_an_open_fetch_session(self):
        self.grant("Read Topic", "open")
        session = require(self.ann, "fetch", 12, **fetch_body("open", offset=3), session_epoch=0)["session_id"]
        require(self.admin, "delete_acls", 3, filters=[acl_filter()])
        require(self.admin, "produce", 9, **produce_body("open", batch()))
        partition, = self.ann.call("fetch", 12, session_id=session, session_epoch=1)["responses"][0]["partitions"]
        self.assertEqual((partition["error_code"], partition["records"]), (TOPIC_DENIED, b""))

    def test_a_fetch_session_belongs_to_its_principal(self):
        session = require(self.admin, "fetch", 12, **fetch_body("secret"), session_epoch=0)["session_id"]
        self.assertEqual(self.errors("fetch", 12, session_id=session, session_epoch=1), {FETCH_SESSION_ID_NOT_FOUND})
        self.ann.call("fetch", 12, session_id=session, session_epoch=-1)
        self.assertEqual(require(self.admin, "fetch", 12, session_id=session, session_epoch=1)["session_id"], session)

    def test_a_denied_topic_does_not_affect_the_others_of_a_request(self):
        self.grant("Write Topic", "open", host="127.0.0.0/8")
        self.grant("Write Topic", "secret", host="127.0.0.2")
        request = produce_body("secret", batch())
        request["topic_data"] += produce_body("open", batch())["topic_data"]
        self.assertEqual([errors_in(topic) for topic in self.ann.call("produce", 9, **request)["responses"]], [{TOPIC_DENIED}, set()])
        self.assertEqual(require(self.admin, "fetch", 12, **fetch_body("secret"))["responses"][0]["partitions"][0]["high_watermark"], 3)
        line, = self.broker.logged("access denied")
        self.assertRegex(line, "User:ann.*127.0.0.1.*Write.*Topic:secret.*Produce")
        self.assertIn("\nbraid_authorization_denials_total 1\n", get(self.broker, "/metrics")[1])

    def test_auto_creation_requires_describe_and_create(self):
        for right, expected in (("Describe Topic", {TOPIC_DENIED}), ("Create Topic", set())):
            self.grant(right, "new")
            self.assertEqual(self.errors("metadata", 9, topics=[{"name": "new"}]), expected)

    def test_a_regular_expression_matches_only_topics_that_may_be_described(self):
        self.grant("Read Group", "g")
        self.grant("Read Topic", "open")
        require(self.ann, "find_coordinator", 3, key="g")
        member = {"group_id": "g", "member_id": "m", "rebalance_timeout_ms": 60_000, "subscribed_topic_regex": ".*", "topic_partitions": []}

        def assigned():
            response = self.ann.call("consumer_group_heartbeat", 1, **member)
            member["member_epoch"] = response["member_epoch"]
            return response["assignment"] and [topic["topic_id"] for topic in response["assignment"]["topic_partitions"]]

        self.assertEqual(eventually(assigned, "an assignment"), [self.ann.call("metadata", 12, topics=[{"name": "open"}])["topics"][0]["topic_id"]])


class Explorer(SecuredTest):
    SETTINGS = {"group.initial.rebalance.delay.ms": 0}

    def status(self, route, authorization=None):
        return get(self.broker, f"/api/v1/{route}", authorization or basic("ann"))[0]

    def routes(self):
        routes = re.findall(r"/api/v1/[\w/]+", get(self.broker, "/api/", basic("admin"))[1])
        self.assertGreaterEqual(len(routes), 10)
        return routes

    def test_every_route_requires_a_login(self):
        for target in ("/", *self.routes()):
            status, _, headers = get(self.broker, target)
            self.assertEqual((status, headers["WWW-Authenticate"][:6]), (401, "Basic "), target)
        for invalid in (basic("ann", "guessed"), basic("nobody"), "Basic !", "Basic YW5u", "Bearer x"):
            self.assertEqual(self.status("broker", invalid), 401, invalid)
        self.broker.logged("explorer login failed")
        self.assertNotIn("guessed", self.broker.log())
        self.assertEqual(json.loads(get(self.broker, "/api/v1/broker", basic("ann"))[1])["principal"], "User:ann")
        self.assertEqual(get(self.broker, "/readyz")[0], 200)

    def test_a_changed_scram_password_applies_at_once(self):
        for password, outdated in (("first:one", "second"), ("second", "first:one")):
            require(self.admin, "alter_user_scram_credentials", 0, upsertions=[scram_user("sam", password)])
            self.assertEqual([self.status("broker", basic("sam", each)) for each in (outdated, password)], [401, 200])

    def test_no_route_names_what_the_user_may_not_describe(self):
        for name in ("open", "secret"):
            for key_type in (0, 1):
                require(self.admin, "find_coordinator", 3, key=name, key_type=key_type)
            require(self.admin, "offset_commit", 8, group_id=name, topics=[{"name": "secret", "partitions": [{}]}])
            require(self.admin, "consumer_group_heartbeat", 1, group_id=name, member_id="m", rebalance_timeout_ms=60_000,
                    subscribed_topic_names=["secret"], topic_partitions=[])
            producer = require(self.admin, "init_producer_id", 4, transactional_id=name, transaction_timeout_ms=60_000)
            require(self.admin, "add_partitions_to_txn", 3, v3_and_below_transactional_id=name, v3_and_below_producer_id=producer["producer_id"],
                    v3_and_below_topics=[{"name": "secret", "partitions": [0]}])
        for kind in ("Topic", "Group", "TransactionalId"):
            self.grant(f"Describe {kind}", "open")
        targets = [route + query for route in self.routes() for query in ("", "?group=open")]
        pages = {user: [get(self.broker, target, basic(user))[1] for target in targets] for user in ("admin", "ann")}
        self.assertGreaterEqual(sum("secret" in page for page in pages["admin"]), 5)
        self.assertGreaterEqual(sum('"open"' in page for page in pages["ann"]), 5)
        self.assertEqual([page for page in pages["ann"] if "secret" in page], [])
        for route in self.routes():
            for query in ("group={}", "topic={}", "topic={}&partition=0"):
                hidden, missing = (get(self.broker, f"{route}?{query.format(name)}", basic("ann"))[0] for name in ("secret", "missing"))
                self.assertTrue(hidden == missing and hidden in (400, 403), (route, query, hidden, missing))

    def test_records_require_read_and_a_trace_of_a_view_requires_it_on_the_source(self):
        require(self.admin, "create_topics", 7, topics=[new_topic("view", VIEW)])
        routes = [f"{route}?topic={topic}&partition=0&offset=0" for topic in ("view", "secret") for route in ("records", "trace")]
        for right, topic, expected in (("Describe Topic", "*", [403] * 4), ("Read Topic", "view", [200, 403, 403, 403]), ("Read Topic", "secret", [200] * 4)):
            self.grant(right, topic)
            self.assertEqual([self.status(route) for route in routes], expected)

    def test_a_configuration_requires_describe_configs(self):
        for right, expected in (("Read Topic", 403), ("DescribeConfigs Topic", 200)):
            self.grant(right, "secret")
            self.assertEqual(self.status("configs?topic=secret"), expected)

    def test_a_classic_assignment_leaves_out_hidden_topics(self):
        assignment = b"\0\0\0\0\0\1\0\6secret\0\0\0\1\0\0\0\0\xff\xff\xff\xff"
        require(self.admin, "find_coordinator", 3, key="open")
        joined = require(self.admin, "join_group", 3, group_id="open", session_timeout_ms=60_000, rebalance_timeout_ms=60_000,
                         protocol_type="consumer", protocols=[{"name": "range", "metadata": b""}])
        require(self.admin, "sync_group", 3, group_id="open", generation_id=joined["generation_id"], member_id=joined["member_id"],
                assignments=[{"member_id": joined["member_id"], "assignment": assignment}])
        self.grant("Describe Group", "open")
        members = [json.loads(get(self.broker, "/api/v1/offsets?group=open", basic(user))[1])["classic"]["members"][0] for user in ("admin", "ann")]
        self.assertEqual([(each["partition_count"], len(each["partitions"])) for each in members], [(1, 1), (0, 0)])


class Settings(unittest.TestCase):
    def test_acls_quotas_and_credentials_survive_rewrites_of_the_metadata_and_a_kill(self):
        def state(client):
            return [require(client, "describe_acls", 3, **acl_filter())["resources"], require(client, "describe_client_quotas", 1)["entries"],
                    require(client, "describe_user_scram_credentials", 0)["results"]]

        settings = secured([]) | {"log.dirs": self.enterContext(tempfile.TemporaryDirectory())}
        with Broker(settings) as broker, UserClient(broker.port, "admin") as admin:
            require(admin, "create_acls", 3, creations=[acl("ann", "Read Topic", "t")])
            require(admin, "alter_client_quotas", 1, entries=[quota({"user": None, "client-id": "test"}, producer_byte_rate=1)])
            require(admin, "alter_user_scram_credentials", 0, upsertions=[scram_user("sam", "password")])
            for _ in range(8):  # enough bytes for the metadata log to be compacted
                require(admin, "create_acls", 3, creations=[acl("bob", "Read Group", str(number) * 30_000) for number in range(10)])
                require(admin, "delete_acls", 3, filters=[acl_filter(principal_filter="User:bob")])
            before = state(admin)
        self.assertEqual([len(entries) for entries in before], [1, 1, 1])
        with Broker(settings) as broker, UserClient(broker.port, "admin") as admin:
            self.assertEqual(state(admin), before)
            self.assertGreater(admin.call("produce", 9, **produce_body("t", batch()))["throttle_time_ms"], 0)

    def test_without_an_authorizer_the_acl_apis_say_so(self):
        with Broker({"super.users": "User:admin"}) as broker, UserClient(broker.port) as client:
            broker.logged("has no effect without authorizer.class.name")
            for api, fields in {"describe_acls": acl_filter(), "create_acls": {"creations": [acl("ann", "Alter Cluster")]},
                                "delete_acls": {"filters": [acl_filter()]}}.items():
                self.assertEqual(errors_in(client.call(api, 3, **fields)), {SECURITY_DISABLED})

    def test_without_authentication_the_explorer_is_anonymous(self):
        with Broker(AUTHORIZER | HTTP) as broker:
            self.assertEqual([get(broker, f"/api/v1/topics{query}")[0] for query in ("", "?topic=t")], [200, 403])

    def test_a_malformed_super_user_refuses_the_start(self):
        ended = start_in_vain("--override", f"authorizer.class.name={AUTHORIZER['authorizer.class.name']}", "--override", "super.users=User:a;b")
        self.assertNotEqual(ended.returncode, 0)
        self.assertIn("must be a principal such as User:alice", ended.stderr)


if __name__ == "__main__":
    unittest.main()
