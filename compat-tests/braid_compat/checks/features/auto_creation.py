"""Topics that are created when a client first asks for them."""

from braid_compat.checks.context import Context, Failure, NotSupported, SwitchedOff, errors_in
from braid_compat.checks.partitions import read, some_records, write
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import await_topic, require_deletion
from braid_compat.results import FEATURES

SETTING = "auto.create.topics.enable"
PROBE_SECONDS = 5
CHOICE_VERSION = 4  # from this version of Metadata on, a client can decline the creation


def auto_created(context: Context, name: str) -> int:
    """Asks as a producer does, and returns the number of partitions. Raises Failure while the topic is missing."""
    response = context.ask("metadata", topics=[{"name": name}], allow_auto_topic_creation=True)
    context.expect("errors", errors_in(response), [])
    return len(response["topics"][0]["partitions"])


def probe(context: Context) -> None:
    """A broker without the feature and one that is still creating the topic give the same response, so the setting decides if it is known."""
    if context.cluster.facts.get(SETTING) == "false":
        raise SwitchedOff(f"{SETTING} is false")
    if SETTING not in context.cluster.facts:
        require_deletion(context, "topics")
        name = context.name("topic")
        try:
            context.eventually(lambda: auto_created(context, name), PROBE_SECONDS)
        except Failure as failure:
            if failure.actual == ["UNKNOWN_TOPIC_OR_PARTITION"]:
                raise NotSupported(f"a topic is still unknown after {PROBE_SECONDS} s") from None
            raise


AUTO_CREATION = Feature("topic auto-creation", FEATURES, ("metadata",), probe)


@AUTO_CREATION.scenario("a topic is created for a client that allows it, and for no other",
                        "A producer cannot write to a new topic, or a tool creates topics by looking at them.")
def creation(context: Context) -> None:
    require_deletion(context, "topics")
    declined = context.name("topic")
    for _ in context.every_version("metadata"):
        if context.client.version_of("metadata") >= CHOICE_VERSION:
            context.expect_error(context.ask("metadata", topics=[{"name": declined}], allow_auto_topic_creation=False), "UNKNOWN_TOPIC_OR_PARTITION")
        name = context.name("topic")
        count = context.eventually(lambda name=name: auto_created(context, name))  # type: ignore[misc]
        context.require(count > 0, "number of partitions", count, "at least 1")
    await_topic(context, name, count)
    written = write(context, (name, count - 1), some_records(2))
    stored = read(context, (name, count - 1), 0, len(written))  # the broker's defaults may replace the timestamps
    context.expect("offsets and values", [(each.offset, each.value) for each in stored], [(each.offset, each.value) for each in written])
    if context.client.version_of("metadata") >= CHOICE_VERSION:
        context.expect_error(context.ask("metadata", topics=[{"name": declined}], allow_auto_topic_creation=False), "UNKNOWN_TOPIC_OR_PARTITION")
