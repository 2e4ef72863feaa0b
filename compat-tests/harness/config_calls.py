"""One configuration key, set or read on a connection."""

from harness.schema_client import call

TOPIC, BROKER, CLIENT_METRICS, GROUP = 2, 4, 16, 32


def alter(client, kind, name, key, value):
    """The error code."""
    resource = {"resource_type": kind, "resource_name": name, "configs": [{"name": key, "value": value}]}
    result, = call(client, "incremental_alter_configs", 0, {"resources": [resource]})["responses"]
    return result["error_code"]


def describe(client, kind, name, key):
    """Value and source of one key. A null value is empty."""
    result, = call(client, "describe_configs", 1, {"resources": [{"resource_type": kind, "resource_name": name, "configuration_keys": [key]}]})["results"]
    assert (result["error_code"], [each["name"] for each in result["configs"]]) == (0, [key]), result
    return result["configs"][0]["value"] or "", result["configs"][0]["config_source"]
