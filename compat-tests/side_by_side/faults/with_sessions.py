"""Fetch sessions that lose a limit, a wait, an error or a position."""

import time

from faults.edits import edit, having, partitions, put, withhold_errors
from faults.table import fault
from proxied_call import Call


def _names_no_partition(call: Call) -> bool:
    return call.request.get("session_epoch", 0) > 0 and not call.request["topics"]


@fault("serve all partitions in turn", "fetch", "One partition of a Java consumer starves while another has a backlog.")
def serves_a_session_in_a_fixed_order(call: Call) -> None:
    """The proxy keeps the sessions, and sends full requests."""
    if call.request.get("session_epoch", -1) < 0:
        return
    session_id = call.request["session_id"] or call.number
    session = call.memory.setdefault(session_id, {})
    session |= {(topic, each["partition"]): each for topic, each in partitions(call.request["topics"])}
    for topic, index in partitions(call.request["forgotten_topics_data"]):
        session.pop((topic, index), None)
    topics = [{"topic" if isinstance(topic, str) else "topic_id": topic, "partitions": [session[key] for key in sorted(session) if key[0] == topic]}
              for topic in sorted({topic for topic, _ in session})]
    call.request.update(session_id=0, session_epoch=-1, forgotten_topics_data=[], topics=topics)
    call.response["session_id"] = session_id


@fault("session remembers the size limit", "fetch", "A Java consumer's max.partition.fetch.bytes has no effect.")
def forgets_partition_limits_in_a_session(call: Call) -> None:
    if call.request.get("session_epoch", -1) >= 0:
        put(call.request, "partition_max_bytes", 1 << 30)


@fault("idle session waits", "fetch", "An idle Java consumer sends hundreds of fetches each second.")
def responds_at_once_to_an_idle_session(call: Call) -> None:
    if _names_no_partition(call):
        call.request["max_wait_ms"] = 0


@fault("record wakes a session", "fetch", "The first record after a quiet time is late by up to fetch.max.wait.ms.")
def never_wakes_an_idle_session(call: Call) -> None:
    if _names_no_partition(call):
        time.sleep(call.request["max_wait_ms"] / 1000)
        call.request["max_wait_ms"] = 0


@fault("min_bytes counts", "fetch", "A consumer with fetch.min.bytes and many partitions always waits for fetch.max.wait.ms.")
def wants_min_bytes_from_each_partition(call: Call) -> None:
    if call.request["min_bytes"] > 1:
        call.request["min_bytes"] *= len(partitions(call.request["topics"]))


@fault("session reports an offset", "fetch", "A Java consumer that seeks beyond the end never applies auto.offset.reset.")
def hides_offset_out_of_range_from_sessions(call: Call) -> None:
    withhold_errors(call, "OFFSET_OUT_OF_RANGE")


@fault("only its consumer moves", "fetch", "A Java consumer that has discarded a response never gets those records.")
def sends_records_only_once_in_a_session(call: Call) -> None:
    if _names_no_partition(call):
        for topic, each in partitions(call.response["responses"]):
            key = call.request["session_id"], topic, each["partition_index"]
            call.memory[key], each["records"] = each["records"], b"" if call.memory.get(key) == each["records"] else each["records"]


@fault("sleeps until the transaction ends", "fetch", "A read_committed consumer spins while a transaction is open.")
def responds_at_once_while_a_transaction_is_open(call: Call) -> None:
    probe = call.ask(call.api, call.version, {**call.request, "max_wait_ms": 0, "session_id": 0, "session_epoch": -1})
    if any(each["last_stable_offset"] < each["high_watermark"] for each in having(probe, "high_watermark")):
        call.request["max_wait_ms"] = 0


@fault("partition that is added", "fetch", "A Java consumer reports no lag for an idle partition that it got in a rebalance.")
def omits_an_added_partition_without_records(call: Call) -> None:
    if call.request.get("session_epoch", 0) > 0:
        edit(call.response, "partitions", lambda entries: [each for each in entries if each["records"] or each["error_code"]])


@fault("paused partition does not wake", "fetch", "A Java consumer spins once it has paused a partition.")
def counts_the_records_of_forgotten_partitions(call: Call) -> None:
    if call.request.get("forgotten_topics_data"):
        call.memory[call.request["session_id"]] = True
    if call.request.get("session_id") in call.memory:
        call.request["max_wait_ms"] = 0


@fault("replaces the session", "fetch", "After a request has timed out, a Java consumer rejects the responses as incomplete.")
def answers_a_full_fetch_in_a_session_incrementally(call: Call) -> None:
    if call.request.get("session_id") and call.request["session_epoch"] == 0:
        edit(call.response, "partitions", lambda entries: [each for each in entries if each["records"]])


@fault("wakes all its consumers", "fetch", "If two groups read a partition, one gets its records only after fetch.max.wait.ms.")
def wakes_only_the_last_fetch_of_a_partition(call: Call) -> None:
    named = [(topic, each["partition"]) for topic, each in partitions(call.request["topics"])]
    deadline = time.monotonic() + call.request["max_wait_ms"] / 1000
    call.memory |= dict.fromkeys(named, call.number)
    if call.response and any(call.memory[each] != call.number for each in named):
        time.sleep(max(deadline - time.monotonic(), 0))
