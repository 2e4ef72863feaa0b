"""Times and sequence numbers that the broker takes to be in order, present or small."""

import time

from braid_compat.checks.core.samples import DAY_MS
from braid_compat.protocol.errors import CODES
from braid_compat.protocol.records import now_ms
from faults.edits import CONFIG_APIS, answer_produce, batches, having, override_config, put
from faults.table import fault
from faults.with_configuration import has_topic_with
from proxied_call import Call

LATEST, MAX_TIMESTAMP = -1, -3


def _searches(call: Call) -> bool:
    return all(each["timestamp"] > 0 for each in having(call.request, "timestamp"))


@fault("copes with late batches", "list_offsets", "With late events, the newest record of a partition is not found.")
def takes_the_last_record_for_the_newest(call: Call) -> None:
    if all(each["timestamp"] == MAX_TIMESTAMP for each in having(call.request, "timestamp")):
        found = call.ask(call.api, call.version, call.request)
        put(call.request, "timestamp", LATEST)
        for each, newest in zip(having(call.response, "offset"), having(found, "offset"), strict=True):
            each.update(offset=each["offset"] - 1, timestamp=newest["timestamp"])


@fault("without a maximum timestamp", "produce list_offsets", "A reset to a point in time skips the records of a client that leaves the field unset.")
def trusts_an_unset_maximum_timestamp(call: Call) -> None:
    if any(each.max_timestamp == -1 for each in batches(call.request)):
        call.memory["unset"] = True
    elif call.api == "list_offsets" and call.memory and _searches(call):
        put(call.response, "offset", -1)


@fault("use the time of the append", "create_topics list_offsets", "On a topic with LogAppendTime, a reset to a point in time skips all records.")
def searches_by_the_producers_time_despite_append_time(call: Call) -> None:
    if has_topic_with(call, "message.timestamp.type", "LogAppendTime") and _searches(call):
        put(call.response, "offset", -1)


@fault("limit on the age", CONFIG_APIS, "A topic accepts records from a producer whose clock is days behind.")
def ignores_the_age_limit_of_timestamps(call: Call) -> None:
    override_config(call, "message.timestamp.before.max.ms", str(2**63 - 1))


@fault("stops at an open transaction", "list_offsets", "A read_committed consumer that seeks by time skips a transaction that commits later.")
def searches_beyond_open_transactions(call: Call) -> None:
    if _searches(call):
        put(call.request, "isolation_level", 0)


@fault("begins with its first write", "init_producer_id end_txn", "A transactional producer is fenced once it is older than transaction.timeout.ms.")
def counts_the_transaction_timeout_from_the_producers_start(call: Call) -> None:
    name = call.request["transactional_id"]
    if call.api == "init_producer_id":
        call.memory[name] = time.monotonic() + call.request["transaction_timeout_ms"] / 1000
    elif time.monotonic() > call.memory[name]:
        call.response = {"error_code": CODES["PRODUCER_FENCED"]}


@fault("old records is not expired", "produce", "An idempotent producer fails after it has written a record with an old timestamp.")
def expires_producers_by_the_time_of_their_records(call: Call) -> None:
    for batch in (each for each in batches(call.request) if each.producer_id >= 0):
        if call.memory.get(batch.producer_id):
            answer_produce(call, error_code=CODES["OUT_OF_ORDER_SEQUENCE_NUMBER"], base_offset=-1)
        call.memory[batch.producer_id] = batch.max_timestamp < now_ms() - 7 * DAY_MS


@fault("numbers wrap around", "produce", "An idempotent producer fails after two billion records.")
def refuses_a_sequence_that_wraps(call: Call) -> None:
    if any(each.base_sequence + len(each.records) >= 1 << 31 for each in batches(call.request)):
        answer_produce(call, error_code=CODES["OUT_OF_ORDER_SEQUENCE_NUMBER"], base_offset=-1)
