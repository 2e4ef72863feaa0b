"""Changes of topics, configuration and security that the broker acknowledges and does not make as asked."""

from braid_compat.protocol.errors import CODES
from faults.edits import CONFIG_APIS, acknowledge, edit, edit_batch_list, having, hide_errors, override_config, put
from faults.table import fault
from proxied_call import Call

ALLOW, LITERAL = 3, 3


@fault("deleted topic is gone", "delete_topics", "A topic that is deleted and created again still has its old records.")
def does_not_delete_topics(call: Call) -> None:
    call.response = {"responses": call.request.get("topics") or [{"name": name} for name in call.request["topic_names"]]}


@fault("added partitions work", "create_partitions", "A topic cannot be scaled out.")
def does_not_add_partitions(call: Call) -> None:
    call.request["validate_only"] = True


@fault("partitions that were asked for", "create_topics", "Every topic has one partition, so only one consumer of a group works.")
def ignores_the_number_of_partitions(call: Call) -> None:
    edit(call.request, "num_partitions", lambda count: min(count, 1))


@fault("validated topic", "create_topics", "A dry run creates topics.")
def ignores_validate_only(call: Call) -> None:
    call.request["validate_only"] = False


@fault("creating a topic twice", "create_topics", "An application that creates its topics at each start fails at the second.")
def reports_an_existing_topic_as_invalid(call: Call) -> None:
    edit(call.response, "error_code", lambda code: CODES["INVALID_REQUEST"] if code == CODES["TOPIC_ALREADY_EXISTS"] else code)


@fault("list of all topics", "metadata", "A consumer with a pattern finds no topics.")
def lists_no_topics(call: Call) -> None:
    if call.request["topics"] is None:
        call.response["topics"] = []


@fault("reported as unknown", "metadata", "A check whether a topic exists creates it.")
def creates_topics_unasked(call: Call) -> None:
    put(call.request, "allow_auto_topic_creation", True)


@fault("reported as unknown", "metadata", "A client takes a missing topic for one without partitions, and never creates it.")
def hides_that_a_topic_is_missing(call: Call) -> None:
    hide_errors(call.response, "UNKNOWN_TOPIC_OR_PARTITION")


@fault("partitions that were asked for", "create_topics", "Topics have the default retention instead of their own.")
def drops_the_configuration_of_new_topics(call: Call) -> None:
    put(call.request, "configs", [])


@fault("changed setting is described", "incremental_alter_configs", "kafka-configs.sh changes nothing.")
def ignores_incremental_changes(call: Call) -> None:
    call.request["validate_only"] = True


@fault("changed setting is described", "alter_configs", "Tools that use AlterConfigs change nothing.")
def ignores_replaced_configuration(call: Call) -> None:
    call.request["validate_only"] = True


@fault("leaves other settings alone", "incremental_alter_configs", "Changing one key resets the topic's retention.")
def resets_the_other_keys(call: Call) -> None:
    if not call.request["validate_only"]:
        call.ask("alter_configs", 2, {"resources": [{**each, "configs": []} for each in call.request["resources"]]})


@fault("max.message.bytes decides", CONFIG_APIS, "A topic's max.message.bytes has no effect.")
def ignores_the_size_limit_of_a_topic(call: Call) -> None:
    override_config(call, "max.message.bytes", "1048588")


@fault("DeleteRecords removes", "delete_records", "Kafka Streams' repartition topics grow forever, and erased records stay readable.")
def does_not_delete_records(call: Call) -> None:
    offsets = [each["offset"] for each in having(call.request, "offset")]
    acknowledge(call)
    for each, offset in zip(having(call.response, "partition_index"), offsets, strict=True):
        each["low_watermark"] = offset


@fault("DeleteRecords removes", "delete_records", "Records that were not yet processed are deleted.")
def deletes_all_records(call: Call) -> None:
    offsets = [each["offset"] for each in having(call.request, "offset")]
    put(call.request, "offset", -1)
    for each, offset in zip(having(call.response, "low_watermark"), offsets, strict=True):
        each["low_watermark"] = each["low_watermark"] if offset < 0 else offset


@fault("compaction keeps", "create_topics", "Changelogs grow forever, and deleted keys stay readable.")
def never_compacts(call: Call) -> None:
    delay = {"name": "min.compaction.lag.ms", "value": "86400000"}
    edit(call.request, "configs", lambda configs: [*(each for each in configs if "compaction.lag" not in each["name"]), delay])


@fault("compaction keeps", "create_topics", "Kafka Streams and Kafka Connect cannot create their internal topics.")
def closes_on_compacted_topics(call: Call) -> None:
    if any("compact" in (each["value"] or "") for each in having(call.request, "value")):
        raise ConnectionError


@fault("LogAppendTime replaces", "create_topics", "A topic with LogAppendTime cannot be created, and the error does not say why.")
def fails_to_create_topics_with_append_time(call: Call) -> None:
    if any(each["value"] == "LogAppendTime" for each in having(call.request, "value")):
        call.response = {"topics": [{"name": each["name"], "error_code": CODES["UNKNOWN_SERVER_ERROR"]} for each in call.request["topics"]]}


@fault("compaction keeps", "fetch", "A table that is restored from a compacted topic lacks keys.")
def loses_records_in_compaction(call: Call) -> None:
    def without_survivor(batches: list[bytes]) -> list[bytes]:
        """A batch that begins after the position, or has fewer records than offsets, shows that the cleaner has run."""
        def is_cleaned(batch: bytes) -> bool:
            return int.from_bytes(batch[57:61]) <= int.from_bytes(batch[23:27])

        return batches[1:] if batches and (int.from_bytes(batches[0][:8]) > position or is_cleaned(batches[0])) else batches

    position = min((each["fetch_offset"] for each in having(call.request, "fetch_offset")), default=0)
    edit_batch_list(call.response, without_survivor)


@fault("retention removes", CONFIG_APIS, "Expired records stay, and the disk fills.")
def ignores_the_retention_time(call: Call) -> None:
    override_config(call, "retention.ms", "-1")


@fault("retention removes", CONFIG_APIS, "Records are deleted before their time.")
def deletes_records_early(call: Call) -> None:
    override_config(call, "retention.ms", "1")


@fault("ACLs are created", "create_acls", "A user who was granted a right does not have it.")
def drops_acls(call: Call) -> None:
    call.response = {"results": [{} for _ in call.request["creations"]]}


@fault("ACLs are created", "create_acls", "A rule that denies access grants it.")
def stores_deny_as_allow(call: Call) -> None:
    put(call.request, "permission_type", ALLOW)


@fault("ACLs are created", "create_acls", "A right for a prefix applies to no topic.")
def stores_prefixes_as_literal_names(call: Call) -> None:
    put(call.request, "resource_pattern_type", LITERAL)


@fault("ACLs are created", "delete_acls", "A revoked right stays.")
def does_not_delete_acls(call: Call) -> None:
    fields = ("resource_type", "resource_name", "pattern_type", "principal", "host", "operation", "permission_type")
    deleted = [acl for result in call.response["filter_results"] for acl in result["matching_acls"]]
    call.ask("create_acls", 3, {"creations": [{name.replace("pattern", "resource_pattern"): acl[name] for name in fields} for acl in deleted]})


@fault("quotas are set", "alter_client_quotas", "A client that was given a quota is not limited.")
def drops_quotas(call: Call) -> None:
    call.request["validate_only"] = True


@fault("quotas are set", "alter_client_quotas", "A client stays limited after its quota was removed.")
def does_not_remove_quotas(call: Call) -> None:
    call.request["validate_only"] |= any(each["remove"] for each in having(call.request, "remove"))


@fault("SCRAM credentials are set", "alter_user_scram_credentials", "A new user cannot log in.")
def drops_scram_users(call: Call) -> None:
    if call.request["upsertions"]:
        call.response = {"results": [{"user": name} for name in {each["name"] for each in having(call.request, "name")}]}


@fault("SCRAM credentials are set", "alter_user_scram_credentials", "A deleted user can still log in.")
def does_not_delete_scram_users(call: Call) -> None:
    if call.request["deletions"]:
        call.response = {"results": [{"user": name} for name in {each["name"] for each in having(call.request, "name")}]}


@fault("described with their partitions", "metadata", "A client with an old version of Metadata finds no leader.")
def names_an_unknown_leader_in_old_versions(call: Call) -> None:
    if 1 <= call.version < 4:
        for each in having(call.response, "leader_id"):
            each.update(leader_id=7, replica_nodes=[7], isr_nodes=[7])
