"""What the scenarios of compaction and retention share: both happen in the background, and only to segments that are closed."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from braid_compat.checks.context import Context, Failure
from braid_compat.checks.features.offers import offered
from braid_compat.checks.topics import await_topic, create_topic, new_topic, require_deletion
from braid_compat.client.routing import polls

SEGMENT_MS, ROLL_SECONDS = 200, 0.3  # a write after this pause closes the segment
# On a cluster in use, other topics may keep the cleaner busy for long. An interval far below the default shows that it is set up for tests.
INTERVAL_MS_MAX, DISPOSABLE_INTERVAL_MS_MAX = 5000, 15_000
START_SECONDS = 30  # a broker that has just started may put off its first pass this long


def probe_settings(context: Context, settings: Mapping[str, object]) -> None:
    require_deletion(context, "topics")
    topic = new_topic(context, context.name("topic"), configs=settings)
    offered(context, context.call("create_topics", topics=[topic], timeout_ms=context.timeout_ms), "INVALID_CONFIG")


def create_offered_topic(context: Context, settings: Mapping[str, object]) -> str:
    """With settings that probe_settings() has not seen declined. It is no set-up step: where ordinary topics can be created, a failure is the feature's."""
    create_topic(context)
    name = context.name("topic")
    context.ok("create_topics", topics=[new_topic(context, name, configs=settings)], timeout_ms=context.timeout_ms)
    await_topic(context, name, 1)
    return name


def seconds_to_wait(context: Context, interval_key: str) -> float:
    """For a pass of the broker. It is 0, and the report says why, if that may take too long."""
    interval_ms = int(context.cluster.facts.get(interval_key) or -1)
    if 0 <= interval_ms <= (DISPOSABLE_INTERVAL_MS_MAX if context.cluster.is_disposable else INTERVAL_MS_MAX):
        return START_SECONDS + 2 * interval_ms / 1000 + context.cluster.timeout
    context.leave_out_effect(f"the removal of records was not awaited, because {interval_key} is {interval_ms if interval_ms >= 0 else 'not reported'}")
    return 0


def await_removal(context: Context, seconds: float, what: str, remaining: Callable[[], int]) -> None:
    """`remaining` counts what should go away. A Failure that it raises stands at once."""
    for _ in polls(seconds):
        if not (count := remaining()):
            return
        context.pause(ROLL_SECONDS)
    raise Failure(f"{what} after {seconds:g} s", count, 0)
