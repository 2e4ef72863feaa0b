"""Classic groups and committed offsets."""

from faults.edits import acknowledge, edit, having, hide_errors, partitions, put
from faults.harmless import has_no_local_state
from faults.table import fault
from proxied_call import Call


@fault("last commit wins", "offset_commit", "A restarted consumer reads everything again.")
def forgets_commits(call: Call) -> None:
    acknowledge(call)


@fault("last commit wins", "offset_commit", "A restarted consumer repeats records, now and then.")
def forgets_every_10th_commit(call: Call) -> None:
    if call.number % 10 == 0:
        acknowledge(call)


@fault("last commit wins", "offset_commit", "A restarted consumer skips a record.")
def shifts_commits(call: Call) -> None:
    edit(call.request, "committed_offset", lambda offset: offset + 1)


@fault("last commit wins", "offset_commit", "A reset of a group's offsets to an earlier position has no effect.")
def keeps_the_highest_commit(call: Call) -> None:
    for topic, each in partitions(call.request["topics"]):
        key = call.request["group_id"], topic, each["partition_index"]
        each["committed_offset"] = call.memory[key] = max(each["committed_offset"], call.memory.get(key, -1))


@fault("commit covers many partitions", "offset_commit", "All partitions of a topic resume at the position of the first.")
def commits_one_offset_for_all_partitions(call: Call) -> None:
    for topic in call.request["topics"]:
        put(topic, "committed_offset", topic["partitions"][0]["committed_offset"])


@fault("do not share offsets", "offset_commit offset_fetch", "One application skips the records that another has consumed.")
def shares_commits_between_groups(call: Call) -> None:
    for group in having(call.request, "group_id"):
        if call.api == "offset_commit":
            call.memory |= {(topic, each["partition_index"]): each["committed_offset"] for topic, each in partitions(group["topics"])}
    for group in having(call.response, "topics") if call.api == "offset_fetch" else ():
        for topic, each in partitions(group["topics"]):
            each["committed_offset"] = call.memory.get((topic, each["partition_index"]), each["committed_offset"])


@fault("commit keeps its metadata", "offset_commit", "Kafka Streams loses the stream time that it keeps with its offsets.")
def drops_the_metadata_of_commits(call: Call) -> None:
    put(call.request, "committed_metadata", "")


@fault("commit keeps its metadata", "offset_commit", "Kafka Streams restores the stream time of another partition.")
def stores_the_first_metadata_for_all_partitions(call: Call) -> None:
    put(call.request, "committed_metadata", partitions(call.request["topics"])[0][1]["committed_metadata"])


@fault("group without commits", "offset_fetch", "A new group ignores auto.offset.reset.")
def reports_zero_without_a_commit(call: Call) -> None:
    edit(call.response, "committed_offset", lambda offset: max(offset, 0))


@fault("commit covers many partitions", "offset_fetch", "Lag monitors see no offsets.")
def lists_no_offsets_of_a_whole_group(call: Call) -> None:
    edit(call.request, "topics", lambda topics: topics or [])


@fault("replaced cannot commit", "offset_commit", "A consumer that has lost its partitions is told that its commit has succeeded.")
def acknowledges_commits_of_former_members(call: Call) -> None:
    hide_errors(call.response, "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID")


@fault("group grows, shrinks", "heartbeat", "Members keep their partitions while a new member waits for them.")
def never_signals_a_rebalance(call: Call) -> None:
    hide_errors(call.response, "REBALANCE_IN_PROGRESS")


@fault("replaced cannot commit", "heartbeat", "A member that was removed keeps consuming beside its successor.")
def accepts_heartbeats_of_former_members(call: Call) -> None:
    hide_errors(call.response, "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID")


@fault("group grows, shrinks", "sync_group", "Members get the partitions of topics that they did not subscribe to.")
def swaps_assignments(call: Call) -> None:
    assignments = call.request["assignments"]
    for each, member in zip(assignments, [each["member_id"] for each in reversed(assignments)], strict=True):
        each["member_id"] = member


@fault("group grows, shrinks", "sync_group", "Several members consume the same partitions.")
def gives_all_members_one_assignment(call: Call) -> None:
    for each in call.request["assignments"]:
        each["assignment"] = call.request["assignments"][0]["assignment"]


@fault("group grows, shrinks", "join_group", "The third member of a group never gets partitions.")
def shows_the_leader_only_two_members(call: Call) -> None:
    del call.response["members"][2:]


@fault("ask for a rebalance", "join_group", "A changed subscription, or the owned partitions of a cooperative member, never reach the leader.")
def keeps_the_first_subscription(call: Call) -> None:
    for each in call.response["members"]:
        each["metadata"] = call.memory.setdefault(each["member_id"], each["metadata"])


@fault("assignor that all members have", "join_group", "A rolling change of the assignor is refused.")
def considers_only_the_first_protocol(call: Call) -> None:
    del call.request["protocols"][1:]


@fault("crashed member is removed", "join_group", "The partitions of a crashed consumer stay unread for half an hour.")
def never_expires_sessions(call: Call) -> None:
    call.request["session_timeout_ms"] = 1_800_000


@fault("group grows, shrinks", "leave_group", "After each shutdown of a consumer, its partitions stay unread until its session expires.")
def ignores_leaving_members(call: Call) -> None:
    call.response = {"members": [{"member_id": each["member_id"], "group_instance_id": each["group_instance_id"]} for each in call.request.get("members", [])]}


@fault("static member restarts without", "join_group sync_group heartbeat offset_commit", "Two consumers with one group.instance.id both consume.")
def does_not_fence_static_members(call: Call) -> None:
    hide_errors(call.response, "FENCED_INSTANCE_ID")


@fault("described with its members", "describe_groups", "Tools show a running group as having no members.")
def describes_no_members(call: Call) -> None:
    put(call.response, "members", [])


@fault("stopped groups are listed", "list_groups", "Lag monitors find no groups.")
def lists_no_groups(call: Call) -> None:
    call.response["groups"] = []


@fault("only a stopped group", "delete_groups", "A deleted group resumes at its old offsets.")
def does_not_delete_groups(call: Call) -> None:
    call.response = {"results": [{"group_id": name} for name in call.request["groups_names"]]}


@fault("OffsetDelete removes", "offset_delete", "The lag of a topic that a group no longer reads grows forever.")
def does_not_delete_offsets(call: Call) -> None:
    acknowledge(call)


@fault("same coordinator", "metadata describe_configs api_versions create_topics find_coordinator offset_fetch",
       "The members of a group end up on brokers that do not know each other's commits.")
def has_coordinators_without_shared_state(call: Call) -> None:
    has_no_local_state(call)
    if call.api == "offset_fetch":
        put(call.response, "committed_offset", -1)
