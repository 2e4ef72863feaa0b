"""Finds the features, and runs their scenarios."""

from __future__ import annotations

import dataclasses
import functools
import importlib
import pkgutil
import threading
import time
from typing import Any

from braid_compat.checks import core, features
from braid_compat.checks.context import Context, Failure, NotSupported
from braid_compat.checks.scenario import Check, Feature
from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import UNEXPECTED_RESPONSE, Unanswered
from braid_compat.limits import SHOWN_BYTES_MAX, SHOWN_ITEMS_MAX
from braid_compat.protocol.compression import MissingLibrary
from braid_compat.protocol.errors import values_of
from braid_compat.protocol.records import CorruptBatch
from braid_compat.results import DIFFERS, FieldDifference, Finding, NotRun, Result

FAILURES = (Failure, Unanswered, CorruptBatch, *UNEXPECTED_RESPONSE)


@functools.cache
def all_features() -> dict[str, Feature]:
    """By name, the core first."""
    modules = [importlib.import_module(f"{package.__name__}.{each.name}") for package in (core, features) for each in pkgutil.iter_modules(package.__path__)]
    return {value.name: value for module in modules for value in vars(module).values() if isinstance(value, Feature)}


def shown(value: Any, prefix: str) -> Any:
    """The value in the types of JSON, shortened, and without the scenario's prefix."""
    if dataclasses.is_dataclass(value):
        value = vars(value)
    if isinstance(value, dict):
        return {str(shown(key, prefix)): shown(each, prefix) for key, each in value.items()}
    if isinstance(value, (list, tuple, set, frozenset, range)):
        items = sorted(value, key=repr) if isinstance(value, (set, frozenset)) else list(value)
        return [shown(each, prefix) for each in items[:SHOWN_ITEMS_MAX]] + [f"({len(items) - SHOWN_ITEMS_MAX} more)"] * (len(items) > SHOWN_ITEMS_MAX)
    if isinstance(value, bytes):
        return f"({len(value)} bytes)" if len(value) > SHOWN_BYTES_MAX else value.decode() if all(32 <= byte < 127 for byte in value) else f"0x{value.hex()}"
    return value.replace(prefix, "") if isinstance(value, str) else value


def _without_foreign_names(response: Any, prefix: str) -> Any:
    """A listing may name other people's topics and groups, which do not belong in a report."""
    def is_foreign(each: Any) -> bool:
        names = (each.get(field) for field in ("group_id", "transactional_id", "resource_name", "entity_name", "user", *["name"] * ("partitions" in each)))
        return any(isinstance(name, str) and not name.startswith(prefix) for name in names)

    if isinstance(response, dict):
        return {name: _without_foreign_names(value, prefix) for name, value in response.items()}
    if isinstance(response, list):
        return [_without_foreign_names(each, prefix) for each in response if not (isinstance(each, dict) and is_foreign(each))]
    return response


def _finding(context: Context, error: BaseException) -> Finding:
    if isinstance(error, Failure):
        what, expected, actual = error.what, error.expected, error.actual
    elif context.last.version < 0:
        what, expected, actual = f"the API {context.last.api}", "offered", "missing"
    elif isinstance(error, CorruptBatch):
        what, expected, actual = "records", "a readable batch", f"an unreadable one: {error}"
    else:
        what, expected, actual = "response", "a valid response", str(error) if isinstance(error, Unanswered) else f"one that a client cannot use: {error!r}"
    last, prefix = context.last, context.prefix
    response = shown(_without_foreign_names(last.response, prefix), prefix)
    difference = FieldDifference(shown(what, prefix), shown(expected, prefix), shown(actual, prefix), DIFFERS, "", "")
    messages = [message for message in values_of(response, "error_message") if message]
    return Finding(context.response_count, last.api, last.version, shown(last.request, prefix), None, response, messages, [difference])


def unlisted_api(check: Check, cluster: ClusterInfo) -> str:
    """Why the scenario is not supported, if the broker's list of APIs shows that, or an empty string. It sends no request."""
    apis = all_features()[check.feature].apis
    missing = [api for api in check.optional_apis if not cluster.shared_versions(api)] if not apis or any(map(cluster.shared_versions, apis)) else apis
    return f"the broker does not list {missing[0]}" if missing else ""


def absence_of(feature: Feature, cluster: ClusterInfo, stop: threading.Event) -> NotSupported | None:
    """How the broker shows that it lacks the feature, if it does. If the probe fails in another way, the scenarios will report that."""
    if feature.apis and not any(map(cluster.shared_versions, feature.apis)):
        return NotSupported(f"the broker does not list {feature.apis[0]}")
    if feature.probe:
        with Context(cluster, stop) as context:
            try:
                feature.probe(context)
            except NotSupported as reason:
                return reason
            except (NotRun, *FAILURES):
                return None
    return None


def play(check: Check, cluster: ClusterInfo, stop: threading.Event) -> Result:
    """Raises Interrupted."""
    result, begin = Result(check.name, check.feature), time.monotonic()
    with Context(cluster, stop) as context:
        try:
            check.script(context)
        except NotSupported as reason:
            result.absence = str(reason)
        except (NotRun, MissingLibrary) as reason:
            result.obstacle = shown(str(reason), context.prefix)
        except FAILURES as error:
            result.findings.append(_finding(context, error))
    result.compared, result.left_out, result.seconds = context.response_count, context.left_out, round(time.monotonic() - begin, 2)
    result.is_effect_unseen = context.is_effect_unseen
    return result
