"""The broker stores or acknowledges something other than what a producer has sent."""

import dataclasses

from braid_compat.protocol.errors import CODES, codes_in
from braid_compat.protocol.records import TRANSACTIONAL, now_ms
from faults.edits import CONFIG_APIS, answer_produce, batches, edit, edit_batches, edit_records, having, override_config, partitions, put
from faults.table import fault
from proxied_call import Call


@fault("headers are kept", "produce", "Consumers get no tracing context and no content type.")
def drops_headers(call: Call) -> None:
    edit_records(call.request, lambda record: {"headers": ()})


@fault("headers are kept", "produce", "A consumer that takes the last header of a name gets another one.")
def reverses_headers(call: Call) -> None:
    edit_records(call.request, lambda record: {"headers": record.headers[::-1]})


@fault("headers are kept", "produce", "A header that was added several times keeps only one value.")
def merges_headers_of_one_name(call: Call) -> None:
    edit_records(call.request, lambda record: {"headers": tuple(dict(record.headers).items())})


@fault("headers are kept", "produce", "A header without a value arrives with an empty one, which a deserializer rejects.")
def turns_null_header_values_into_empty_ones(call: Call) -> None:
    edit_records(call.request, lambda record: {"headers": tuple((name, value or b"") for name, value in record.headers)})


@fault("binary keys and values", "produce", "Tombstones no longer delete their keys from a table.")
def turns_null_values_into_empty_ones(call: Call) -> None:
    edit_records(call.request, lambda record: {"value": record.value or b""})


@fault("binary keys and values", "produce", "A Protobuf message with only default values deletes its key.")
def turns_empty_values_into_null(call: Call) -> None:
    edit_records(call.request, lambda record: {"value": record.value or None})


@fault("binary keys and values", "produce", "A mirror or a stream sends all records without a key to one partition.")
def turns_null_keys_into_empty_ones(call: Call) -> None:
    edit_records(call.request, lambda record: {"key": record.key or b""})


@fault("records of up to 1 MiB", "produce", "Values over 64 KiB lose their end.")
def truncates_values(call: Call) -> None:
    edit_records(call.request, lambda record: {"value": record.value and record.value[:0xFFFF]})


@fault("binary keys and values", "produce", "Binary keys, such as numbers and Avro, are damaged.")
def treats_keys_as_text(call: Call) -> None:
    edit_records(call.request, lambda record: {"key": record.key and record.key.decode(errors="replace").encode()})


@fault("keeps its timestamp", "produce", "Late events land in the wrong window.")
def replaces_old_timestamps(call: Call) -> None:
    edit_records(call.request, lambda record: {"timestamp": now_ms()} if record.timestamp < now_ms() - 600_000 else {})


@fault("keeps its timestamp", "produce", "Events that arrive out of order get the time of an earlier record.")
def makes_timestamps_monotonic(call: Call) -> None:
    edit_batches(call.request, lambda batch: {"records": [dataclasses.replace(each, timestamp=max(each.timestamp, batch.records[0].timestamp))
                                                          for each in batch.records]})


@fault("pipelined requests", "produce", "Updates of one key are applied in the wrong order, now and then.")
def reverses_every_20th_batch(call: Call) -> None:
    if call.number % 20 == 0:
        edit_batches(call.request, lambda batch: {"records": batch.records[::-1]})


@fault("pipelined requests", "produce", "Acknowledged records are lost, now and then.")
def loses_the_last_record_of_every_50th_request(call: Call) -> None:
    if call.number % 50 == 0:
        edit_batches(call.request, lambda batch: {"records": batch.records[:-1] or batch.records})


@fault("pipelined requests", "produce", "Consumers get some records twice.")
def stores_every_25th_request_twice(call: Call) -> None:
    if call.number % 25 == 0:
        call.response = call.ask(call.api, call.version, call.request)
        call.ask(call.api, call.version, call.request)


@fault("acks=0 is stored", "produce", "A producer with acks=0 loses everything.")
def discards_records_with_acks_0(call: Call) -> None:
    if call.request["acks"] == 0:
        answer_produce(call)


@fault("acks=0 is stored", "produce", "A producer with acks=0 loses records when it writes to several partitions.")
def stores_one_partition_with_acks_0(call: Call) -> None:
    if call.request["acks"] == 0:
        edit(call.request, "partition_data", lambda entries: entries[:1])


@fault("request serves many partitions", "produce", "Records land in another key's partition.")
def swaps_partitions_of_a_request(call: Call) -> None:
    for topic in call.request["topic_data"]:
        first, last = topic["partition_data"][0], topic["partition_data"][-1]
        first["records"], last["records"] = last["records"], first["records"]


@fault("acks=1 and acks=all", "produce", "An application that stores the offsets of its records finds other records there.")
def acknowledges_the_next_offset(call: Call) -> None:
    edit(call.response, "base_offset", lambda offset: offset + (offset > 0))


@fault("max.message.bytes decides", "produce", "A producer takes a rejected record for stored.")
def acknowledges_rejected_records(call: Call) -> None:
    edit(call.response, "error_code", lambda code: 0 if code == CODES["MESSAGE_TOO_LARGE"] else code)


@fault("LogAppendTime replaces", CONFIG_APIS, "A topic that must have the broker's time keeps that of the producers.")
def ignores_log_append_time(call: Call) -> None:
    override_config(call, "message.timestamp.type", "CreateTime")


def _forget_producer(call: Call) -> None:
    edit_batches(call.request, lambda batch: {} if batch.attributes & TRANSACTIONAL else {"producer_id": -1, "producer_epoch": -1, "base_sequence": -1})


def _earlier_copies(call: Call) -> list[int]:
    """For each idempotent batch that was sent before, how many batches its producer has sent to the partition since."""
    distances = []
    for topic, partition in partitions(call.request["topic_data"], "partition_data"):
        for batch in (each for each in batches(partition) if each.producer_id >= 0):
            sent = call.memory.setdefault((topic, partition["index"], batch.producer_id, batch.producer_epoch), [])
            if batch.base_sequence in sent:
                distances.append(sent[::-1].index(batch.base_sequence))
            else:
                sent.append(batch.base_sequence)
    return distances


@fault("retried batch is stored once", "produce", "A retry after a lost response duplicates its records.")
def stores_retries_again(call: Call) -> None:
    if _earlier_copies(call):
        _forget_producer(call)


@fault("retried batch is stored once", "produce", "A retry of a large record duplicates it.")
def does_not_remember_large_batches(call: Call) -> None:
    if _earlier_copies(call) and any(len(each["records"]) > 500_000 for each in having(call.request, "records")):
        _forget_producer(call)


@fault("five batches in flight", "produce", "A producer with five requests in flight fails when it retries them.")
def remembers_only_the_last_three_batches(call: Call) -> None:
    if max(_earlier_copies(call), default=0) >= 3:
        answer_produce(call, error_code=CODES["OUT_OF_ORDER_SEQUENCE_NUMBER"], base_offset=-1)


@fault("arrives very late", "produce", "A request that was delayed on an old connection duplicates its records.")
def stores_old_batches_again(call: Call) -> None:
    if max(_earlier_copies(call), default=0) >= 5:
        _forget_producer(call)


@fault("overtakes another", "produce", "A batch overtakes an earlier one that has failed and is retried.")
def accepts_gaps_in_sequences(call: Call) -> None:
    if CODES["OUT_OF_ORDER_SEQUENCE_NUMBER"] in codes_in(call.response):
        _forget_producer(call)
        call.response = call.ask(call.api, call.version, call.request)


@fault("starts over with a new epoch", "produce", "A producer that has raised its epoch after a timeout cannot write again.")
def refuses_a_raised_epoch(call: Call) -> None:
    if any(batch.producer_epoch > 0 and not batch.attributes & TRANSACTIONAL for batch in batches(call.request)):
        answer_produce(call, error_code=CODES["INVALID_PRODUCER_EPOCH"], base_offset=-1)


@fault("an id of its own", "init_producer_id", "The records of one producer are dropped as duplicates of another's.")
def gives_all_producers_one_id(call: Call) -> None:
    if call.request["transactional_id"] is None:
        put(call.response, "producer_id", call.memory.setdefault("id", call.response["producer_id"]))


@fault("retried batch is stored once", "produce", "A retried record is reported at an offset that holds another one.")
def acknowledges_retries_at_a_wrong_offset(call: Call) -> None:
    if _earlier_copies(call):
        for partition in having(call.response, "base_offset"):
            partition["base_offset"] += 1


@fault("reaches each partition separately", "produce", "A delivery timeout on one partition fences a Java producer on the others.")
def keeps_one_epoch_for_all_partitions(call: Call) -> None:
    for batch in batches(call.request):
        call.memory[batch.producer_id] = max(batch.producer_epoch, call.memory.get(batch.producer_id, -1))
        if batch.producer_epoch < call.memory[batch.producer_id]:
            answer_produce(call, error_code=CODES["INVALID_PRODUCER_EPOCH"], base_offset=-1)
