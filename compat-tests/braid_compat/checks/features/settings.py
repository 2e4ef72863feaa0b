"""The settings of a scenario's topics and groups."""

from __future__ import annotations

from collections.abc import Mapping

from braid_compat.checks.context import Context

SET = 0  # an operation of IncrementalAlterConfigs


def described(context: Context, kind: int, name: str, keys: list[str] | None = None, node: int | None = None) -> dict[str, str | None]:
    resources = [{"resource_type": kind, "resource_name": name, "configuration_keys": keys}]
    result, = context.ok("describe_configs", node=node, resources=resources, include_synonyms=True)["results"]
    return {each["name"]: each["value"] for each in result["configs"]}


def expect_settings(context: Context, kind: int, name: str, settings: Mapping[str, object]) -> None:
    """Waits until every broker describes them. Neither the order of a list nor the case matters."""
    def items(value: object) -> set[str]:
        return {each.strip() for each in str(value).lower().split(",")}

    def are_applied() -> None:
        for node in context.cluster.brokers:
            actual = described(context, kind, name, list(settings), node)
            for key, value in settings.items():
                context.require(items(actual.get(key)) == items(value), key, actual.get(key), str(value))

    context.eventually(are_applied)


def change_settings(context: Context, kind: int, name: str, settings: Mapping[str, object]) -> None:
    changes = [{"name": key, "config_operation": SET, "value": str(value)} for key, value in settings.items()]
    context.ok("incremental_alter_configs", resources=[{"resource_type": kind, "resource_name": name, "configs": changes}])
    expect_settings(context, kind, name, settings)
