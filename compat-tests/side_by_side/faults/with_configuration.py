"""Settings that are merged, lost or applied only in part."""

from braid_compat.protocol.errors import CODES, codes_in
from faults.edits import answer_produce, batches, edit, edit_records, having, override_config
from faults.table import fault
from proxied_call import Call

SET, DELETE, APPEND = range(3)
CHANGE_APIS = "incremental_alter_configs describe_configs"


def has_topic_with(call: Call, key: str, value: str) -> bool:
    """Whether this is a call of another API, after a topic was created with the setting."""
    if call.api == "create_topics" and any((each["name"], each["value"]) == (key, value) for each in having(call.request, "value")):
        call.memory[key] = value
    return call.api != "create_topics" and key in call.memory


@fault("AlterConfigs removes", "alter_configs", "A tool that uses AlterConfigs cannot remove a setting.")
def merges_replaced_configuration(call: Call) -> None:
    edit(call.request, "configs", lambda configs: [{**each, "config_operation": SET} for each in configs])
    call.response = call.ask("incremental_alter_configs", 1, call.request)


@fault("can be written back", "alter_configs", "A tool that writes back what it has read cannot change a topic.")
def refuses_a_setting_that_it_describes(call: Call) -> None:
    for each in having(call.request, "value"):
        each["name"] = each["name"].replace("segment.index.bytes", "unknown")


@fault("own exactly while it is set", "incremental_alter_configs", "A removed setting no longer follows the broker's default, and Terraform shows a drift.")
def stores_the_default_for_a_removed_setting(call: Call) -> None:
    for each in having(call.request, "config_operation"):
        if (each["name"], each["config_operation"]) == ("max.message.bytes", DELETE):
            each.update(config_operation=SET, value="1048588")


@fault("invalid setting is refused", "incremental_alter_configs", "A mistyped retention.ms is acknowledged and ignored.")
def skips_invalid_settings(call: Call) -> None:
    edit(call.request, "configs", lambda configs: [each for each in configs if " " not in (each["value"] or "")])


@fault("list setting grows", "incremental_alter_configs", "Adding compaction to a topic switches its retention off.")
def replaces_a_list_instead_of_appending(call: Call) -> None:
    edit(call.request, "config_operation", lambda operation: SET if operation == APPEND else operation)


@fault("reconfigured and grows", "create_partitions", "Adding partitions resets a topic's settings.")
def resets_the_settings_of_a_growing_topic(call: Call) -> None:
    call.ask("alter_configs", 2, {"resources": [{"resource_type": 2, "resource_name": each["name"], "configs": []} for each in call.request["topics"]]})


@fault("refused batch does not use up", "produce", "Kafka's producer fails after it has split a batch that was too large.")
def counts_the_sequence_of_a_refused_batch(call: Call) -> None:
    sent = [(each.producer_id, each.base_sequence) for each in batches(call.request) if each.producer_id >= 0]
    if len(sent) == 1 and sent[0] in call.memory:
        answer_produce(call, error_code=CODES["DUPLICATE_SEQUENCE_NUMBER"], base_offset=-1)
    elif sent and CODES["MESSAGE_TOO_LARGE"] in codes_in(call.response):
        call.memory[sent[0]] = True


@fault("own codec keeps records", "create_topics produce", "A topic with a compression.type of its own loses headers.")
def drops_headers_when_it_recompresses(call: Call) -> None:
    if has_topic_with(call, "compression.type", "gzip"):
        edit_records(call.request, lambda record: {"headers": ()})


@fault("change of the timestamp type", CHANGE_APIS, "A topic that was changed to LogAppendTime keeps the producers' times.")
def ignores_a_changed_timestamp_type(call: Call) -> None:
    override_config(call, "message.timestamp.type", "CreateTime")


@fault("switched on later", CHANGE_APIS, "A topic that was changed to compaction grows forever.")
def ignores_a_changed_cleanup_policy(call: Call) -> None:
    override_config(call, "cleanup.policy", "delete")


@fault("shortened retention", CHANGE_APIS, "Lowering retention.ms frees no space.")
def ignores_a_changed_retention_time(call: Call) -> None:
    override_config(call, "retention.ms", "-1")
