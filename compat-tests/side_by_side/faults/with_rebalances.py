"""Groups that stall or lose state when something happens during a rebalance."""

from braid_compat.protocol.errors import CODES
from faults.edits import acknowledge, edit, having, put
from faults.table import fault
from proxied_call import Call

FOREVER_MS = 1_800_000
WATCHED = "heartbeat sync_group"


def _rebalancing_groups(call: Call) -> set[str]:
    """As far as the calls of WATCHED show."""
    groups: set[str] = call.memory.setdefault("rebalancing", set())
    if call.api == "heartbeat" and call.response["error_code"] == CODES["REBALANCE_IN_PROGRESS"]:
        groups.add(call.request["group_id"])
    elif call.api == "sync_group" and not call.response["error_code"]:
        groups.discard(call.request["group_id"])
    return groups


def _report_unstable_offsets(call: Call) -> None:
    if call.request.get("require_stable"):
        for each in having(call.response, "committed_offset"):
            each.update(error_code=CODES["UNSTABLE_OFFSET_COMMIT"], committed_offset=-1)


@fault("member that has left", f"{WATCHED} leave_group", "A rebalance takes as long as the session timeout when a consumer stops during it.")
def waits_for_a_member_that_leaves_during_a_rebalance(call: Call) -> None:
    if call.request["group_id"] in _rebalancing_groups(call) and call.api == "leave_group":
        call.response = {}


@fault("id that was given back", "sync_group leave_group", "A consumer that is stopped while it starts delays the next rebalance by its session timeout.")
def waits_for_an_id_that_was_given_back(call: Call) -> None:
    if call.api == "sync_group":
        call.memory[call.request["member_id"]] = True
    elif not any(each["member_id"] in call.memory for each in having(call.request, "member_id")):
        call.response = {}


@fault("late SyncGroup", "sync_group", "A consumer that is slower than the leader gets no partitions.")
def assigns_only_to_members_that_are_waiting(call: Call) -> None:
    generation = call.request["group_id"], call.request["generation_id"]
    is_late = generation in call.memory
    if call.response and call.request["assignments"]:
        call.memory[generation] = True
    elif is_late:
        call.response["assignment"] = b""


@fault("replaced or removed in the middle", f"{WATCHED} leave_group", "An operator cannot end a rebalance that waits for a static member that is gone.")
def ignores_the_removal_of_an_instance_during_a_rebalance(call: Call) -> None:
    if call.request["group_id"] in _rebalancing_groups(call) and any(not each["member_id"] for each in call.request.get("members", [])):
        call.response = {}


@fault("session of a dead member", "join_group", "A consumer that crashes while it starts stalls the next rebalance.")
def never_expires_unused_member_ids(call: Call) -> None:
    if call.version >= 4 and not call.request["member_id"] and not call.request.get("group_instance_id"):
        call.request["session_timeout_ms"] = FOREVER_MS


@fault("last members vanish", "join_group leave_group offset_commit", "The offsets of an application that was killed can never be reset.")
def never_empties_a_group_whose_members_have_crashed(call: Call) -> None:
    members = call.memory.setdefault(call.request["group_id"], set())
    if call.api == "join_group":
        members.add(call.response["member_id"])
    elif call.api == "leave_group":
        members -= {each["member_id"] for each in having(call.request, "member_id")}
    elif members and not call.request["member_id"]:
        acknowledge(call)
        edit(call.response, "partitions", lambda partitions: [{**each, "error_code": CODES["UNKNOWN_MEMBER_ID"]} for each in partitions])


@fault("stuck member is dropped", "join_group", "One consumer that hangs stops its group, whatever max.poll.interval.ms is.")
def ignores_the_rebalance_timeout(call: Call) -> None:
    put(call.request, "rebalance_timeout_ms", FOREVER_MS)


@fault("longer than the session timeout", "join_group", "A consumer that needs long for a batch is thrown out at each rebalance.")
def ends_a_rebalance_after_the_session_timeout(call: Call) -> None:
    edit(call.request, "rebalance_timeout_ms", lambda time: min(time, call.request["session_timeout_ms"]))


@fault("survives new members and lost", "join_group", "A consumer that loses its connection during a rebalance fails.")
def refuses_a_repeated_join(call: Call) -> None:
    member = call.request["member_id"]
    if member and member in call.memory:
        call.response = {"error_code": CODES["UNKNOWN_SERVER_ERROR"]}
        return
    call.memory[member] = True
    if call.response:
        call.memory.pop(member, None)


@fault("static members take part", "join_group", "The partitions of a crashed static member are never reassigned.")
def never_expires_static_members(call: Call) -> None:
    if call.request.get("group_instance_id"):
        call.request["session_timeout_ms"] = FOREVER_MS


@fault("rebalancing group keeps its offsets", "describe_groups", "Tools take a rebalancing group for a dead one, and reset its offsets.")
def describes_a_rebalancing_group_as_dead(call: Call) -> None:
    edit(call.response, "group_state", lambda state: "Dead" if state.endswith("Rebalance") else state)


@fault("starts with another assignor", "join_group", "A stopped application cannot change its partition.assignment.strategy.")
def keeps_the_assignors_of_an_empty_group(call: Call) -> None:
    names = {each["name"] for each in call.request["protocols"]}
    if names.isdisjoint(call.memory.setdefault(call.request["group_id"], names)):
        call.response = {"error_code": CODES["INCONSISTENT_GROUP_PROTOCOL"]}


@fault("settled during a rebalance", f"{WATCHED} end_txn offset_fetch", "After a rebalance, an exactly-once application never starts consuming.")
def keeps_offsets_pending_that_end_during_a_rebalance(call: Call) -> None:
    if _rebalancing_groups(call) and call.api == "end_txn":
        call.memory["pending"] = True
    elif call.api == "offset_fetch" and "pending" in call.memory:
        _report_unstable_offsets(call)


@fault("ordinary commits share a group", "txn_offset_commit end_txn offset_commit", "A commit is acknowledged and lost while a transaction is open.")
def ignores_commits_beside_pending_offsets(call: Call) -> None:
    if call.api != "offset_commit":
        call.memory["pending"] = call.api == "txn_offset_commit"
    elif call.memory.get("pending"):
        acknowledge(call)


@fault("offsets of an expired transaction", "txn_offset_commit end_txn init_producer_id offset_fetch", "A crashed producer blocks its group's consumers.")
def keeps_the_offsets_of_an_expired_transaction_pending(call: Call) -> None:
    if call.api != "offset_fetch":
        call.memory["pending"] = call.api == "txn_offset_commit"
    elif call.memory.get("pending"):
        _report_unstable_offsets(call)
