"""Transactions that are not atomic or not isolated."""

from braid_compat.protocol.errors import CODES, codes_in
from braid_compat.protocol.records import CONTROL
from faults.edits import acknowledge, edit, edit_batches, edit_records, having, hide_errors, put
from faults.table import fault
from proxied_call import Call

FENCED = ("PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH")
NEWEST_COMMIT_BY_NAME = 9


@fault("a commit shows all records", "fetch", "A read_committed consumer gets aborted records.")
def shows_aborted_records(call: Call) -> None:
    put(call.response, "aborted_transactions", [])


@fault("transaction takes every codec", "produce", "An exactly-once application loses its headers.")
def drops_headers_in_transactions(call: Call) -> None:
    if call.request["transactional_id"]:
        edit_records(call.request, lambda record: {"headers": ()})


@fault("interleaved transactions", "fetch", "A consumer that is behind gets the records of all aborted transactions but one.")
def lists_only_one_aborted_transaction(call: Call) -> None:
    edit(call.response, "aborted_transactions", lambda aborted: aborted and aborted[:1])


@fault("interleaved transactions", "fetch", "A consumer that resumes inside an aborted transaction gets the rest of it.")
def omits_aborted_transactions_that_began_earlier(call: Call) -> None:
    position = min((each["fetch_offset"] for each in having(call.request, "fetch_offset")), default=0)
    edit(call.response, "aborted_transactions", lambda aborted: aborted and [each for each in aborted if each["first_offset"] >= position])


@fault("open transaction holds back", "fetch", "A read_committed consumer gets records that may still be aborted.")
def shows_open_transactions(call: Call) -> None:
    if call.request["isolation_level"]:
        uncommitted = call.ask(call.api, call.version, {**call.request, "isolation_level": 0, "max_wait_ms": 0, "session_id": 0, "session_epoch": -1})
        for shown, whole in zip(having(call.response, "records"), having(uncommitted, "records"), strict=False):
            shown["records"] = whole["records"]


@fault("open transaction holds back", "list_offsets", "A read_committed consumer that starts at the end misses a transaction that commits later.")
def lists_the_end_beyond_open_transactions(call: Call) -> None:
    put(call.request, "isolation_level", 0)


@fault("a commit shows all records", "fetch", "Consumers get transaction markers as records.")
def shows_markers_as_records(call: Call) -> None:
    edit_batches(call.response, lambda batch: {"attributes": batch.attributes & ~CONTROL})


@fault("a commit shows all records", "end_txn", "Committed records are lost.")
def turns_commits_into_aborts(call: Call) -> None:
    call.request["committed"] = False


@fault("a commit shows all records", "end_txn", "Aborted records are delivered.")
def turns_aborts_into_commits(call: Call) -> None:
    call.request["committed"] = True


@fault("a new instance aborts", "init_producer_id", "An instance that was replaced keeps writing beside its successor.")
def does_not_fence_the_previous_producer(call: Call) -> None:
    name = call.request["transactional_id"]
    if name in call.memory:
        call.response = call.memory[name]
    elif name and not call.response["error_code"]:
        call.memory[name] = call.response


@fault("a new instance aborts", "end_txn", "An instance that was replaced takes its aborted transaction for committed.")
def acknowledges_the_commit_of_a_fenced_producer(call: Call) -> None:
    hide_errors(call.response, *FENCED)


@fault("a new instance aborts", "produce", "An instance that was replaced adds records that every consumer gets.")
def stores_records_of_a_fenced_producer(call: Call) -> None:
    if call.request["transactional_id"] and codes_in(call.response) & set(map(CODES.get, FENCED)):
        edit_batches(call.request, lambda batch: {"attributes": 0, "producer_id": -1, "producer_epoch": -1, "base_sequence": -1})
        call.response = call.ask(call.api, call.version, {**call.request, "transactional_id": None})


@fault("abandoned transaction", "init_producer_id", "A crashed producer blocks all read_committed consumers for 15 minutes.")
def ignores_the_transaction_timeout(call: Call) -> None:
    call.request["transaction_timeout_ms"] = 900_000


@fault("committed and aborted with the records", "txn_offset_commit", "An exactly-once application processes its input again after a restart.")
def forgets_transactional_commits(call: Call) -> None:
    acknowledge(call)


@fault("committed and aborted with the records", "txn_offset_commit", "The input of an aborted transaction is skipped.")
def commits_offsets_outside_the_transaction(call: Call) -> None:
    if codes_in(call.response) == {0} and call.request["topics"]:
        fields = ("group_id", "generation_id_or_member_epoch", "member_id", "group_instance_id", "topics")
        version = NEWEST_COMMIT_BY_NAME + ("name" not in call.request["topics"][0])
        call.ask("offset_commit", version, {name: value for name, value in call.request.items() if name in fields})


@fault("open transaction are pending", "offset_fetch", "A new owner of a partition processes the input of a transaction that is about to commit.")
def ignores_pending_offsets(call: Call) -> None:
    put(call.request, "require_stable", False)


@fault("for an earlier generation", "txn_offset_commit", "An instance that has lost its partitions commits their results a second time.")
def accepts_transactional_commits_of_former_members(call: Call) -> None:
    put(call.request, "generation_id_or_member_epoch", -1)
    put(call.request, "member_id", "")


@fault("cannot end the other way", "end_txn", "An application that aborts after a lost response repeats a transaction that was committed.")
def acknowledges_the_opposite_outcome(call: Call) -> None:
    hide_errors(call.response, "INVALID_TXN_STATE")


@fault("whose batch is refused", "produce end_txn", "A transactional producer cannot abort after its first record was too large.")
def cannot_abort_a_transaction_without_records(call: Call) -> None:
    name = call.request["transactional_id"]
    if call.api == "produce":
        call.memory[name] = CODES["MESSAGE_TOO_LARGE"] in codes_in(call.response)
    elif call.memory.get(name):
        call.response = {"error_code": CODES["INVALID_TXN_STATE"]}


@fault("oldest open transaction decides", "end_txn fetch", "A read_committed consumer gets records of an open transaction once another one has ended.")
def releases_all_records_when_any_transaction_ends(call: Call) -> None:
    if call.api == "end_txn":
        call.memory["ended"] = True
    elif call.memory and any(each["last_stable_offset"] < each["high_watermark"] for each in having(call.response, "high_watermark")):
        call.response = call.ask(call.api, call.version, {**call.request, "isolation_level": 0})
