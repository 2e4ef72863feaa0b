"""State that outlives a topic or its records, or that is lost with them."""

from braid_compat.protocol.errors import CODES, codes_in
from faults.edits import acknowledge, answer_produce, batches, edit, having, partitions, put, withhold_errors
from faults.table import fault
from proxied_call import Call


def has_followed(call: Call, api: str) -> bool:
    """Whether this is a call of another API, after a successful one of `api`."""
    if call.api == api and codes_in(call.response) == {0}:
        call.memory[api] = True
    return call.api != api and api in call.memory


@fault("commits are deleted with", "metadata offset_commit offset_fetch delete_topics", "After re-creation, a group skips the topic's first records.")
def keeps_the_commits_of_a_deleted_topic(call: Call) -> None:
    """Newer versions name a topic by its id, which changes."""
    if call.api == "metadata":
        call.memory |= {each["topic_id"]: each["name"] for each in having(call.response, "topic_id")}
    elif call.api == "offset_commit" and codes_in(call.response) == {0}:
        for topic, each in partitions(call.request["topics"]):
            call.memory[call.request["group_id"], call.memory.get(topic, topic), each["partition_index"]] = each["committed_offset"]
    if has_followed(call, "delete_topics") and call.api == "offset_fetch":
        for group in having(call.response, "topics"):
            for topic, each in partitions(group["topics"]):
                key = group.get("group_id") or call.request["group_id"], call.memory.get(topic, topic), each["partition_index"]
                each["committed_offset"] = call.memory.get(key, each["committed_offset"])


@fault("producer outlives the deletion", "produce delete_topics", "After re-creation, an idempotent producer's records are acknowledged and dropped.")
def keeps_the_producers_of_a_deleted_topic(call: Call) -> None:
    is_recreated = has_followed(call, "delete_topics")
    for _, partition in partitions(call.request.get("topic_data", []), "partition_data"):
        for key in ((partition["index"], each.producer_id, each.base_sequence) for each in batches(partition) if each.producer_id >= 0):
            if not is_recreated:
                call.memory[key] = True
            elif call.memory.pop(key, False):
                answer_produce(call, base_offset=key[-1])


@fault("session outlives the deletion", "fetch", "A Java consumer never learns that its topic was deleted, and misses the new one.")
def hides_a_deletion_from_sessions(call: Call) -> None:
    withhold_errors(call, "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "NOT_LEADER_OR_FOLLOWER")


@fault("does not lead to its namesake", "metadata fetch", "A consumer whose topic was created again skips its first records.")
def serves_a_new_topic_under_the_old_id(call: Call) -> None:
    for each in having(call.response if call.api == "metadata" else call.request, "topic_id"):
        if call.api == "metadata" and each["partitions"]:
            call.memory |= {each["topic_id"]: each["name"], each["name"]: each["topic_id"]}
        elif call.api == "fetch" and (old := each["topic_id"]) != (new := call.memory.get(call.memory.get(old), old)):
            each["topic_id"] = new
            edit(call.response, "topic_id", lambda topic_id: old if topic_id == new else topic_id)  # noqa: B023 (it is called at once)


@fault("waiting fetch survives", "fetch", "A consumer loses its connection when one of its topics is deleted.")
def closes_a_fetch_whose_topic_is_deleted(call: Call) -> None:
    if call.request["min_bytes"] > 1 and call.response and codes_in(call.ask(call.api, call.version, {**call.request, "max_wait_ms": 0})) != {0}:
        raise ConnectionError


@fault("with longer names", "delete_groups offset_fetch", "Deleting one group resets the offsets of every group whose name begins with its name.")
def deletes_groups_by_prefix(call: Call) -> None:
    if call.api == "delete_groups":
        call.memory |= dict.fromkeys(call.request["groups_names"])
    elif any(each["group_id"].startswith(tuple(call.memory)) for each in having(call.request, "group_id")):
        put(call.response, "committed_offset", -1)


@fault("missing topic does not disturb", "produce", "A producer cannot write to any topic after one of them is deleted.")
def fails_all_topics_for_a_missing_one(call: Call) -> None:
    if missing := codes_in(call.response) & {CODES["UNKNOWN_TOPIC_OR_PARTITION"], CODES["UNKNOWN_TOPIC_ID"]}:
        put(call.response, "error_code", min(missing))


@fault("inherits nothing", "list_offsets delete_topics", "After re-creation, a reset to a point in time goes to an offset of the deleted topic.")
def keeps_the_time_index_of_a_deleted_topic(call: Call) -> None:
    is_recreated = has_followed(call, "delete_topics")
    for (topic, asked), found in zip(partitions(call.request["topics"]), having(call.response, "offset"), strict=True) if call.api == "list_offsets" else ():
        if asked["timestamp"] > 0:
            earlier = call.memory.setdefault((topic, asked["partition_index"], asked["timestamp"]), found["offset"])
            found["offset"] = earlier if is_recreated else found["offset"]


@fault("continues after its records", "produce delete_records", "librdkafka's idempotent producer has a fatal error after DeleteRecords.")
def forgets_producers_whose_records_are_deleted(call: Call) -> None:
    if has_followed(call, "delete_records") and any(each.base_sequence > 0 for each in batches(call.request)):
        answer_produce(call, error_code=CODES["OUT_OF_ORDER_SEQUENCE_NUMBER"], base_offset=-1)


@fault("time skips deleted records", "list_offsets delete_records", "A consumer that seeks to a point in time gets OFFSET_OUT_OF_RANGE.")
def finds_deleted_records_by_time(call: Call) -> None:
    if has_followed(call, "delete_records") and all(each["timestamp"] == 0 for each in having(call.request, "timestamp")):
        put(call.response, "offset", 0)


@fault("behind deleted records", "fetch delete_records", "A Java consumer skips deleted records without notice, even with auto.offset.reset=none.")
def moves_a_session_past_deleted_records(call: Call) -> None:
    if call.api == "delete_records":
        call.memory["start"] = max(each["low_watermark"] for each in having(call.response, "low_watermark"))
    elif call.request.get("session_id"):
        edit(call.request, "fetch_offset", lambda offset: max(offset, call.memory.get("start", 0)))


@fault("behind deleted records", "offset_commit delete_records", "A consumer fails when it commits records that were deleted while it processed them.")
def refuses_commits_before_the_log_start(call: Call) -> None:
    if call.api == "delete_records":
        call.memory["start"] = max(each["low_watermark"] for each in having(call.response, "low_watermark"))
    elif any(each["committed_offset"] < call.memory.get("start", 0) for each in having(call.request, "committed_offset")):
        acknowledge(call)
        edit(call.response, "partitions", lambda entries: [{**each, "error_code": CODES["OFFSET_OUT_OF_RANGE"]} for each in entries])


@fault("emptied partition", "fetch", "A consumer of a partition whose records are all deleted has a negative lag.")
def reports_no_end_for_an_emptied_partition(call: Call) -> None:
    for each in having(call.response, "log_start_offset"):
        each["high_watermark"] = 0 if each["log_start_offset"] == each["high_watermark"] else each["high_watermark"]


@fault("when its first records are deleted", "fetch", "After DeleteRecords, a read_committed consumer gets the rest of an aborted transaction.")
def forgets_aborted_transactions_whose_start_is_deleted(call: Call) -> None:
    for partition in having(call.response, "aborted_transactions"):
        start = partition.get("log_start_offset", 0)
        partition["aborted_transactions"] = [each for each in partition["aborted_transactions"] or [] if each["first_offset"] >= start]


@fault("although one of its topics", "end_txn delete_topics", "A transaction that has written to a deleted topic can never end.")
def cannot_end_a_transaction_after_a_deletion(call: Call) -> None:
    if has_followed(call, "delete_topics"):
        call.response = {"error_code": CODES["UNKNOWN_SERVER_ERROR"]}
