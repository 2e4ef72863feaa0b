"""Valid and invalid requests about ACLs, quotas and SCRAM credentials, which an administrator sends in this order."""

from typing import Any

from access_calls import DENY, LITERAL, MATCH, PREFIXED, acl, acl_filter, quota
from harness.schema_client import Fields

EXACT, DEFAULT, ANY_NAME = 0, 1, 2


def of_ann(**fields: Any) -> Fields:
    return acl_filter(principal_filter="User:ann", **fields)


def components(*parts: tuple[str, int, str | None], strict: bool = False) -> Fields:
    return {"components": [{"entity_type": kind, "match_type": how, "match": name} for kind, how, name in parts], "strict": strict}


def credential(name: str, mechanism: int = 1, iterations: int = 4096) -> Fields:
    return {"name": name, "mechanism": mechanism, "iterations": iterations, "salt": b"salt", "salted_password": b"p" * 32}


INVALID_ACLS: dict[str, Fields] = {
    "empty name": {"resource_name": ""}, "other cluster": {"resource_type": 4}, "principal without type": {"principal": "ann"},
    "empty host": {"host": ""}, "invalid block": {"host": "10.0.0.0/33"},
}
INVALID_QUOTAS = {
    "no entity": quota({}, producer_byte_rate=1), "unknown type": quota({"team": "a"}, producer_byte_rate=1),
    "empty name": quota({"user": ""}, producer_byte_rate=1), "unknown key": quota({"user": "a"}, speed=1),
    "ip with user": quota({"ip": None, "user": "a"}, connection_creation_rate=1), "bytes for ip": quota({"ip": None}, producer_byte_rate=1),
    "connections for user": quota({"user": "a"}, connection_creation_rate=1), "zero": quota({"user": "a"}, producer_byte_rate=0),
    "negative": quota({"user": "a"}, consumer_byte_rate=5, request_percentage=-1), "fraction": quota({"user": "a"}, producer_byte_rate=1.5),
    "remove unknown key": quota({"user": "a"}, speed=None),
}
QUOTA_FILTERS = {
    "all": components(), "strictly nothing": components(strict=True), "user": components(("user", EXACT, "ann")),
    "only user": components(("user", EXACT, "ann"), strict=True), "default user": components(("user", DEFAULT, None)),
    "any user": components(("user", ANY_NAME, None)), "pair": components(("user", ANY_NAME, None), ("client-id", EXACT, "app")),
    "ip": components(("ip", EXACT, "127.0.0.9")), "unknown type": components(("team", ANY_NAME, None)), "no name": components(("user", EXACT, None)),
    "default with name": components(("user", DEFAULT, "a")), "unknown match": components(("user", 9, None)),
    "repeated": components(("user", DEFAULT, None), ("user", DEFAULT, None)), "ip with user": components(("ip", DEFAULT, None), ("user", DEFAULT, None)),
}

STEPS: list[tuple[str, str, Fields]] = [
    ("create_acls", "valid", {"creations": [
        acl("ann", "Read Topic", "orders"), acl("ann", "Read Topic", "orders"), acl("ann", "Write Topic", "orders", host="10.0.0.0/8"),
        acl("ann", "All Topic", "ord", resource_pattern_type=PREFIXED, permission_type=DENY), acl("ann", "Describe Topic", "*"),
        acl("ann", "Read Group", "orders"), acl("ann", "Read Topic", "other")]}),
    *(("create_acls", label, {"creations": [acl("ann", "Read Topic", "t", **fields)]}) for label, fields in INVALID_ACLS.items()),
    ("describe_acls", "principal", of_ann()),
    ("describe_acls", "name", of_ann(resource_name_filter="orders")),
    ("describe_acls", "literal", of_ann(resource_type_filter=2, resource_name_filter="orders", pattern_type_filter=LITERAL)),
    ("describe_acls", "match", of_ann(resource_type_filter=2, resource_name_filter="orders", pattern_type_filter=MATCH)),
    ("describe_acls", "deny", of_ann(permission_type=DENY)),
    ("describe_acls", "host", of_ann(host_filter="10.0.0.0/8")),
    ("delete_acls", "overlapping", {"filters": [of_ann(operation=3), of_ann(resource_type_filter=3), of_ann(resource_name_filter="none")]}),
    ("describe_acls", "remaining", of_ann()),
    ("alter_client_quotas", "valid", {"entries": [
        quota({"user": "ann"}, producer_byte_rate=1000, request_percentage=0.5), quota({"user": None}, consumer_byte_rate=1e9),
        quota({"user": "ann", "client-id": "app"}, controller_mutation_rate=2.5), quota({"client-id": "app"}, producer_byte_rate=3),
        quota({"ip": "127.0.0.9"}, connection_creation_rate=5)]}),
    ("alter_client_quotas", "validate only", {"entries": [quota({"user": "bob"}, producer_byte_rate=1)], "validate_only": True}),
    *(("alter_client_quotas", label, {"entries": [entry]}) for label, entry in INVALID_QUOTAS.items()),
    *(("describe_client_quotas", label, body) for label, body in QUOTA_FILTERS.items()),
    ("alter_client_quotas", "remove", {"entries": [quota({"user": "ann"}, producer_byte_rate=None), quota({"user": None}, consumer_byte_rate=None)]}),
    ("describe_client_quotas", "remaining", QUOTA_FILTERS["any user"]),
    ("alter_user_scram_credentials", "valid", {"upsertions": [credential("ann"), credential("bob", 2, 16_384)]}),
    ("alter_user_scram_credentials", "second mechanism", {"upsertions": [credential("ann", 2, 8192)]}),
    ("alter_user_scram_credentials", "invalid", {"upsertions": [
        credential(""), credential("few", 1, 4095), credential("many", 1, 16_385), credential("other", 3), credential("twice"), credential("twice", 2)]}),
    ("alter_user_scram_credentials", "delete and set", {"deletions": [{"name": "ann", "mechanism": 1}], "upsertions": [credential("ann")]}),
    ("describe_user_scram_credentials", "all", {"users": None}),
    ("describe_user_scram_credentials", "named", {"users": [{"name": name} for name in ("ann", "bob", "bob", "nobody")]}),
    ("alter_user_scram_credentials", "delete", {"deletions": [{"name": "ann", "mechanism": 1}, {"name": "bob", "mechanism": 1}]}),
    ("describe_user_scram_credentials", "remaining", {"users": []}),
]
