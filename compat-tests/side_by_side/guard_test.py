"""The safety rule, without a broker."""

import re
import socket
import unittest

from braid_compat.client.cleanup import acl_filter, quota_change
from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import Connection, encode
from braid_compat.client.guard import (
    ACL_GROUP,
    ACL_TRANSACTIONAL_ID,
    BROKER,
    CHANGES,
    CLUSTER_WIDE,
    GROUP,
    LITERAL,
    MADE_UP_TOPIC_ID,
    METRICS,
    OF_PRINCIPALS,
    PREFIXED,
    READS,
    TOPIC,
    Acl,
    Denied,
    Guard,
)
from braid_compat.client.security import Security
from braid_compat.protocol.schemas import API_KEYS, api_named
from braid_compat.strict import catalog
from braid_compat.strict.steps import versions

PREFIX = "braid-compat-0123abcd-"
OWN, OTHER_RUN, FOREIGN_ID = PREFIX + "t", "braid-compat-ffffffff-t", b"somebody's topic"
# The strings of a changing request that name no topic, group, transactional id or configuration resource.
NOT_RESOURCES = set("""cluster_id committed_metadata group_instance_id host instance_id key member_id name path process_id protocol_name protocol_type rack_id
                       reason server_assignor source_topic_regex stores subscribed_topic_regex subtopology_id successors value""".split())


def is_allowed(api, version, body, is_disposable=False):
    try:
        Guard(PREFIX, is_disposable).check(api, version, encode(api, version, body))
    except Denied:
        return False
    return True


def is_resource(field):
    return field.entity in ("topic", "group", "transactional_id") or field.name in ("group_id", "resource_name", "topic_id")


def filled(message, fields, version, foreign=None):
    """A body with one element in every list, in which only the field `foreign` names somebody else's resource."""
    body = {}
    for field in (each for each in fields if version in each.versions):
        if field.is_struct:
            value = filled(message, message.structs[field.type].fields, version, foreign)
        elif is_resource(field):
            value = (FOREIGN_ID if field is foreign else MADE_UP_TOPIC_ID + b"01") if field.type == "uuid" else "orders" if field is foreign else OWN
        elif field.name in ("resource_type", "replica_id"):
            value = TOPIC if field.name == "resource_type" else -1
        else:
            continue
        body[field.name] = [value] if field.is_array else value
    return body


def all_fields(message, fields, version):
    for field in (each for each in fields if version in each.versions):
        yield from all_fields(message, message.structs[field.type].fields, version) if field.is_struct else [field]


def config(resource_type, name):
    return {"resources": [{"resource_type": resource_type, "resource_name": name, "configs": []}]}


class Rule(unittest.TestCase):
    def test_no_field_of_any_version_of_a_changing_request_may_name_a_foreign_resource(self):
        for api in CHANGES:
            request = api_named(api).messages[0]
            for version in versions(api):
                with self.subTest(api=api, version=version):
                    fields = list(all_fields(request, request.fields, version))
                    self.assertTrue(is_allowed(api, version, filled(request, request.fields, version)))
                    self.assertTrue(any(map(is_resource, fields)))
                    self.assertLessEqual({field.name for field in fields if field.type == "string" and not is_resource(field)}, NOT_RESOURCES)
                    for field in filter(is_resource, fields):
                        self.assertFalse(is_allowed(api, version, filled(request, request.fields, version, field), is_disposable=True), field.name)

    def test_an_api_that_no_table_lists_is_denied(self):
        unlisted = API_KEYS.keys() - READS - CHANGES - OF_PRINCIPALS - CLUSTER_WIDE
        self.assertLessEqual({"unregister_broker"}, unlisted)
        for api in unlisted:
            self.assertFalse(is_allowed(api, versions(api)[0], {}, is_disposable=True), api)

    def expect_only_own(self, api, body_of, own, foreign):
        """A foreign element is denied alone and beside an own one, in every version and even on a disposable cluster."""
        for version in versions(api):
            self.assertTrue(is_allowed(api, version, body_of(own)), (api, version))
            for element in foreign:
                for elements in ([element], [*own, element]):
                    self.assertFalse(is_allowed(api, version, body_of(elements), is_disposable=True), (api, version, element))

    def test_an_acl_needs_an_own_resource_and_an_own_principal(self):
        acl = Acl(TOPIC, OWN, LITERAL, f"User:{OWN}")
        own = [acl, acl._replace(pattern_type=PREFIXED), acl._replace(resource_type=ACL_GROUP), acl._replace(resource_type=ACL_TRANSACTIONAL_ID)]
        foreign = [*(acl._replace(resource_name=name) for name in ("*", "", "orders", PREFIX[:-1], OTHER_RUN)),
                   *(acl._replace(principal=name) for name in ("User:*", "", "User:alice", OWN, f"Group:{OWN}", f"User:{OTHER_RUN}")),
                   *(acl._replace(resource_type=kind) for kind in (0, 1, 4, 6, 7)), *(acl._replace(pattern_type=kind) for kind in (0, 1, 2))]
        self.expect_only_own("create_acls", lambda acls: {"creations": [
            dict(zip(("resource_type", "resource_name", "resource_pattern_type", "principal"), each, strict=True)) for each in acls]}, own, foreign)
        self.expect_only_own("delete_acls", lambda acls: {"filters": [acl_filter(each) for each in acls]}, own,
                             [*foreign, acl._replace(resource_name=None), acl._replace(principal=None)])

    def test_every_part_of_a_quota_entity_must_be_own(self):
        user, client = ("user", OWN), ("client-id", OWN)
        foreign = [(), (("user", None),), (("client-id", None),), (("user", "alice"),), (("client-id", ""),), (("ip", OWN),), (user, ("client-id", None)),
                   (("user", "alice"), client), (("user", OTHER_RUN),)]
        self.expect_only_own("alter_client_quotas", lambda entities: {"entries": [quota_change(each, {"producer_byte_rate": None}) for each in entities]},
                             [(user,), (client,), (user, client)], foreign)

    def test_a_scram_user_must_be_own(self):
        for field in ("deletions", "upsertions"):
            self.expect_only_own("alter_user_scram_credentials", lambda names, field=field: {field: [{"name": name} for name in names]}, [OWN],
                                 ["", "admin", OTHER_RUN])

    def test_changes_of_the_whole_cluster_need_a_disposable_one(self):
        for api, version, body in (
                ("elect_leaders", 2, {"topic_partitions": None}), ("update_features", 2, {}), ("alter_configs", 2, config(BROKER, "")),
                ("incremental_alter_configs", 1, config(BROKER, "1")), ("alter_configs", 2, config(METRICS, OWN)), ("alter_configs", 2, config(GROUP, "")),
                ("offset_commit", 8, {}),  # the default is the group without a name
                ("offset_fetch", 8, {"groups": [{"group_id": "", "topics": None}]}), ("describe_groups", 5, {"groups": [OWN, ""]}),
                ("delete_groups", 2, {"groups_names": [OWN, ""]}), ("delete_topics", 5, {"topic_names": ["__consumer_offsets"]}),
                ("metadata", 1, {"topics": [{"name": ".."}]}), ("create_topics", 7, {"topics": [{"name": "."}], "validate_only": True}),
                ("write_txn_markers", 1, {"markers": [{"coordinator_epoch": 1, "topics": [{"name": OWN}]}]}),
                ("create_partitions", 3, {"topics": [{"name": OWN, "count": 11_000}], "validate_only": True})):
            with self.subTest(api=api, body=body):
                self.assertEqual((is_allowed(api, version, body), is_allowed(api, version, body, is_disposable=True)), (False, True))

    def test_what_is_denied_even_on_a_disposable_cluster(self):
        delete = encode("delete_topics", 5, {"topic_names": [OWN]})
        for api, version, body in (("delete_topics", 5, {"topic_names": [OTHER_RUN]}), ("delete_topics", 5, {"topic_names": ["x" + OWN]}),
                                   ("fetch", 12, {"replica_id": 1}), ("delete_topics", 5, delete[:-2]), ("delete_topics", 5, delete + b"\0"),
                                   ("delete_topics", 99, delete), ("elect_leaders", 2, bytes(40)), ("produce", 99, b"\0\1")):
            self.assertFalse(is_allowed(api, version, body, is_disposable=True), (api, body))

    def test_a_topic_id_is_allowed_once_a_response_has_shown_it_with_an_own_name(self):
        guard, own_id = Guard(PREFIX, False), b"the run's topic!"
        guard.observe("metadata", {"topics": [{"name": "orders", "topic_id": FOREIGN_ID}, {"name": OWN, "topic_id": own_id}]})
        guard.check("delete_topics", 6, encode("delete_topics", 6, {"topics": [{"name": None, "topic_id": own_id}]}))
        with self.assertRaises(Denied):
            guard.check("delete_topics", 6, encode("delete_topics", 6, {"topics": [{"name": None, "topic_id": FOREIGN_ID}]}))

    def test_transactional_commits_are_sent_only_where_they_are_known_to_be_verified(self):
        scenario, = catalog.scenarios(["transactional offsets: invalid and out of order"])
        verifies = {"transaction.partition.verification.enable": "true"}
        for facts, version_count, runs in ((verifies, 6, True), (verifies, 4, False), ({}, 6, False)):
            cluster = ClusterInfo(Security(), 1, PREFIX, facts=facts, versions={"txn_offset_commit": range(version_count)})
            self.assertEqual(not scenario.obstacle(cluster), runs, (facts, version_count))

    def test_a_regular_expression_may_match_only_own_topics(self):
        for pattern, allowed in ((".*", False), (PREFIX + "t|.*", False), (PREFIX + "(?:x)|(?:.*)", False), (PREFIX + "(?:[(])|(?:.*[)])", False),
                                 (PREFIX + r"(?:\()|(?:.*\))", False), (PREFIX + "(?:(t)|[uv].*)", True), ("", True),
                                 (PREFIX + "(t|u)", True), (PREFIX + "(?i)|(.*)", False)):
            topology = {"subtopologies": [{"source_topic_regex": [pattern]}]}
            with self.subTest(pattern):
                self.assertEqual(is_allowed("consumer_group_heartbeat", 1, {"group_id": OWN, "subscribed_topic_regex": pattern}), allowed)
                self.assertEqual(is_allowed("streams_group_heartbeat", 0, {"group_id": OWN, "topology": topology}), allowed)

    def test_the_prefix_must_be_that_of_a_run(self):
        for prefix in ("", "braid-compat-", "orders"):
            self.assertRaises(ValueError, Guard, prefix, False)

    def test_a_denied_request_does_not_reach_the_socket(self):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            connection = Connection(listener.getsockname(), Security(), Guard(PREFIX, False), 60)
            self.assertRaises(Denied, connection.send, "delete_topics", 5, {"topic_names": ["orders"]})
            connection.close()
            with listener.accept()[0] as accepted:
                self.assertEqual(accepted.recv(1), b"")

    def test_only_the_connection_uses_sockets(self):
        imports = re.compile(r"(?m)^(import|from) (socket|harness\.(wire|schema_client))\b")
        users = {path.name for path in catalog.HERE.parent.rglob("*.py") if imports.search(path.read_text())}
        self.assertEqual(users, {"connection.py", "diagnosis.py"})


if __name__ == "__main__":
    unittest.main()
