"""Groups whose assignment the broker computes: KIP-848, share groups and streams groups."""

from braid_compat.protocol.codec import Fields
from faults.edits import acknowledge, edit, having, hide_errors, put
from faults.table import fault
from proxied_call import Call

ACCEPT, RELEASE, REJECT = 1, 2, 3
ACKNOWLEDGING = "share_fetch share_acknowledge"


def _never_revoke(call: Call, assigned: list[Fields] | None, key: str) -> None:
    """Each member is given every partition that any member of its group has had."""
    for each in assigned or []:
        seen = call.memory.setdefault((call.request["group_id"], each[key]), set())
        seen.update(each["partitions"])
        each["partitions"] = sorted(seen)


@fault("KIP-848 members divide", "consumer_group_heartbeat", "Two members consume the same partitions.")
def assigns_partitions_twice(call: Call) -> None:
    _never_revoke(call, (call.response["assignment"] or {}).get("topic_partitions"), "topic_id")


@fault("KIP-848 members divide", "consumer_group_heartbeat", "A member gets a partition that its owner is still processing.")
def does_not_wait_for_revocation(call: Call) -> None:
    if call.request["member_epoch"] > 0 and not call.response["error_code"] and call.response["assignment"]:
        call.ask(call.api, call.version, {**call.request, "member_epoch": call.response["member_epoch"], **call.response["assignment"]})


@fault("KIP-848 members divide", "consumer_group_heartbeat", "Nobody consumes the first partition.")
def never_assigns_the_first_partition(call: Call) -> None:
    edit(call.response, "partitions", lambda indexes: [each for each in indexes if each])


@fault("KIP-848 assignments follow", "consumer_group_heartbeat", "A consumer that subscribes to another topic gets nothing from it.")
def ignores_changed_subscriptions(call: Call) -> None:
    if call.request["member_epoch"] > 0:
        call.request["subscribed_topic_names"] = None


@fault("KIP-848 members divide", "consumer_group_heartbeat", "The partitions of a closed consumer stay unread until its session expires.")
def ignores_leaving_consumers(call: Call) -> None:
    if call.request["member_epoch"] == -1:
        call.response = {"member_id": call.request["member_id"], "member_epoch": -1, "assignment": None}


@fault("subscribes to a pattern", "consumer_group_heartbeat", "A consumer with a pattern gets no partitions.")
def matches_no_pattern(call: Call) -> None:
    edit(call.request, "subscribed_topic_regex", lambda pattern: pattern and f"{pattern}-nothing")


@fault("KIP-848 members commit", "offset_commit", "A consumer that has lost its partitions is told that its commit has succeeded.")
def acknowledges_commits_of_a_stale_epoch(call: Call) -> None:
    hide_errors(call.response, "STALE_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID")


@fault("KIP-848 members commit", "offset_commit", "A restarted consumer reads everything again.")
def forgets_commits_of_members(call: Call) -> None:
    if call.request["member_id"]:
        acknowledge(call)


def _replace_acknowledgement(call: Call, old: int, new: int) -> None:
    edit(call.request, "acknowledge_types", lambda kinds: [new if each == old else each for each in kinds])


@fault("accept, release and reject", ACKNOWLEDGING, "Finished jobs run again.")
def redelivers_accepted_records(call: Call) -> None:
    _replace_acknowledgement(call, ACCEPT, RELEASE)


@fault("accept, release and reject", ACKNOWLEDGING, "A job that has failed once is never retried.")
def never_redelivers_released_records(call: Call) -> None:
    _replace_acknowledgement(call, RELEASE, ACCEPT)


@fault("accept, release and reject", ACKNOWLEDGING, "A job that cannot be processed comes back.")
def redelivers_rejected_records(call: Call) -> None:
    _replace_acknowledgement(call, REJECT, RELEASE)


@fault("accept, release and reject", "share_fetch", "A worker that gives up after some deliveries never does.")
def does_not_count_deliveries(call: Call) -> None:
    put(call.response, "delivery_count", 1)


@fault("one share consumer at a time", "share_fetch", "Two workers run the same job at the same time.")
def delivers_acquired_records_to_other_members(call: Call) -> None:
    group, member = call.request["group_id"], call.request["member_id"]
    if any(each["acquired_records"] for each in having(call.response, "acquired_records")):
        call.memory[group] = member, call.response["responses"]
    elif call.memory.get(group, (member,))[0] != member:
        call.response["responses"] = call.memory.pop(group)[1]


@fault("divide the tasks", "streams_group_heartbeat", "Two instances run the same task.")
def assigns_tasks_twice(call: Call) -> None:
    _never_revoke(call, call.response["active_tasks"], "subtopology_id")


@fault("gets its internal topics", "streams_group_heartbeat", "A stateful application has no changelog topic.")
def creates_no_changelog_topics(call: Call) -> None:
    put(call.request, "state_changelog_topics", [])
