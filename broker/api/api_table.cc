#include "broker/api/api_table.h"

#include <algorithm>
#include <array>

#include "broker/api/group_report_api.h"
#include "broker/api/handlers.h"
#include "broker/api/seek_record_api.h"
#include "broker/coordinator/transactions/transaction_check.h"
#include "broker/mirror/status/mirror_report.h"
#include "broker/schedule/schedule_call.h"
#include "broker/schedule/schedule_status.h"
#include "broker/schedule/waiting_messages.h"
#include "broker/tiering/admin/remote_messages.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

using protocol::ApiKey;

constexpr Access kBeforeLogin{Access::Kind::kBeforeLogin};
constexpr Access kAnyPrincipal{Access::Kind::kAnyPrincipal};
constexpr Access needs(AclOperation operation, ResourceType resource) {
  return {Access::Kind::kAcl, operation, resource};
}

/// All stable versions that the protocol has, advertised as they are served.
ServedApi whole(ApiKey key, Access access, Handler handler, AuditRule audit) {
  const protocol::Api* const api = protocol::find_api(static_cast<std::int16_t>(key));
  protocol::check(api != nullptr, "every served API has messages");
  return {api, api->version_min, api->version_max, api->version_min, false, false, access, handler, audit};
}

ServedApi answering_any_version(ServedApi served) {
  served.answers_any_version = true;
  return served;
}

ServedApi advertised_from(std::int16_t version, ServedApi served) {
  served.advertised_min = version;
  return served;
}

/// The handler must keep the effects of a connection's requests in order.
ServedApi pipelined(ServedApi served) {
  served.is_pipelined = true;
  return served;
}

}  // namespace

// NOLINTNEXTLINE(readability-function-size): a table with one row per API
std::span<const ServedApi> served_apis() {
  using enum AclOperation;
  using ResourceType::kCluster, ResourceType::kGroup, ResourceType::kTopic, ResourceType::kTransactionalId;
  static const std::array kApis = {
      advertised_from(0, pipelined(whole(ApiKey::kProduce, needs(kWrite, kTopic), answer_produce, kNotAdministrative))),
      whole(ApiKey::kFetch, needs(kRead, kTopic), answer_fetch, kNotAdministrative),
      whole(ApiKey::kListOffsets, needs(kDescribe, kTopic), answer_list_offsets, kNotAdministrative),
      whole(ApiKey::kMetadata, needs(kDescribe, kTopic), answer_metadata, kAuditedByHandler),
      pipelined(whole(ApiKey::kOffsetCommit, needs(kRead, kGroup), answer_offset_commit,
                      audited(audit_offset_commit, is_offset_reset))),
      whole(ApiKey::kOffsetFetch, needs(kDescribe, kGroup), answer_offset_fetch, kNotAdministrative),
      whole(ApiKey::kFindCoordinator, needs(kDescribe, kGroup), answer_find_coordinator, kNotAdministrative),
      whole(ApiKey::kJoinGroup, needs(kRead, kGroup), answer_join_group, kNotAdministrative),
      whole(ApiKey::kHeartbeat, needs(kRead, kGroup), answer_heartbeat, kNotAdministrative),
      whole(ApiKey::kLeaveGroup, needs(kRead, kGroup), answer_leave_group,
            audited(audit_leave_group, is_member_removal)),
      whole(ApiKey::kSyncGroup, needs(kRead, kGroup), answer_sync_group, kNotAdministrative),
      whole(ApiKey::kDescribeGroups, needs(kDescribe, kGroup), answer_describe_groups, kNotAdministrative),
      whole(ApiKey::kListGroups, needs(kDescribe, kGroup), answer_list_groups, kNotAdministrative),
      whole(ApiKey::kSaslHandshake, kBeforeLogin, answer_sasl_handshake, kNotAdministrative),
      answering_any_version(whole(ApiKey::kApiVersions, kBeforeLogin, answer_api_versions, kNotAdministrative)),
      whole(ApiKey::kCreateTopics, needs(kCreate, kTopic), answer_create_topics, audited(audit_create_topics)),
      whole(ApiKey::kDeleteTopics, needs(kDelete, kTopic), answer_delete_topics, audited(audit_delete_topics)),
      whole(ApiKey::kDeleteRecords, needs(kDelete, kTopic), answer_delete_records, audited(audit_delete_records)),
      whole(ApiKey::kInitProducerId, needs(kWrite, kTransactionalId), answer_init_producer_id, kAuditedByHandler),
      whole(ApiKey::kOffsetForLeaderEpoch, needs(kDescribe, kTopic), answer_offset_for_leader_epoch,
            kNotAdministrative),
      whole(ApiKey::kAddPartitionsToTxn, needs(kWrite, kTransactionalId), answer_add_partitions_to_txn,
            kNotAdministrative),
      whole(ApiKey::kAddOffsetsToTxn, needs(kWrite, kTransactionalId), answer_add_offsets_to_txn, kNotAdministrative),
      whole(ApiKey::kEndTxn, needs(kWrite, kTransactionalId), answer_end_txn, kNotAdministrative),
      whole(ApiKey::kWriteTxnMarkers, needs(kClusterAction, kCluster), answer_write_txn_markers,
            audited(audit_write_txn_markers, is_from_client)),
      whole(ApiKey::kTxnOffsetCommit, needs(kWrite, kTransactionalId), answer_txn_offset_commit, kNotAdministrative),
      whole(ApiKey::kDescribeAcls, needs(kDescribe, kCluster), answer_describe_acls, kNotAdministrative),
      whole(ApiKey::kCreateAcls, needs(kAlter, kCluster), answer_create_acls, audited(audit_create_acls)),
      whole(ApiKey::kDeleteAcls, needs(kAlter, kCluster), answer_delete_acls, audited(audit_delete_acls)),
      whole(ApiKey::kDescribeConfigs, needs(kDescribeConfigs, kTopic), answer_describe_configs, kNotAdministrative),
      whole(ApiKey::kAlterConfigs, needs(kAlterConfigs, kTopic), answer_alter_configs, audited(audit_alter_configs)),
      whole(ApiKey::kAlterReplicaLogDirs, needs(kAlter, kCluster), answer_alter_replica_log_dirs,
            audited(audit_alter_replica_log_dirs)),
      whole(ApiKey::kDescribeLogDirs, needs(kDescribe, kCluster), answer_describe_log_dirs, kNotAdministrative),
      whole(ApiKey::kSaslAuthenticate, kBeforeLogin, answer_sasl_authenticate, kNotAdministrative),
      whole(ApiKey::kCreatePartitions, needs(kAlter, kTopic), answer_create_partitions,
            audited(audit_create_partitions)),
      whole(ApiKey::kCreateDelegationToken, kAnyPrincipal, answer_create_delegation_token,
            audited(audit_create_delegation_token)),
      whole(ApiKey::kRenewDelegationToken, kAnyPrincipal, answer_renew_delegation_token,
            audited(audit_renew_delegation_token)),
      whole(ApiKey::kExpireDelegationToken, kAnyPrincipal, answer_expire_delegation_token,
            audited(audit_expire_delegation_token)),
      whole(ApiKey::kDescribeDelegationToken, kAnyPrincipal, answer_describe_delegation_token, kNotAdministrative),
      whole(ApiKey::kDeleteGroups, needs(kDelete, kGroup), answer_delete_groups, audited(audit_delete_groups)),
      whole(ApiKey::kElectLeaders, needs(kAlter, kCluster), answer_elect_leaders, audited(audit_elect_leaders)),
      whole(ApiKey::kIncrementalAlterConfigs, needs(kAlterConfigs, kTopic), answer_incremental_alter_configs,
            audited(audit_incremental_alter_configs)),
      whole(ApiKey::kAlterPartitionReassignments, needs(kAlter, kCluster), answer_alter_partition_reassignments,
            audited(audit_alter_partition_reassignments)),
      whole(ApiKey::kListPartitionReassignments, needs(kDescribe, kCluster), answer_list_partition_reassignments,
            kNotAdministrative),
      whole(ApiKey::kOffsetDelete, needs(kDelete, kGroup), answer_offset_delete, audited(audit_offset_delete)),
      whole(ApiKey::kDescribeClientQuotas, needs(kDescribeConfigs, kCluster), answer_describe_client_quotas,
            kNotAdministrative),
      whole(ApiKey::kAlterClientQuotas, needs(kAlterConfigs, kCluster), answer_alter_client_quotas,
            audited(audit_alter_client_quotas)),
      whole(ApiKey::kDescribeUserScramCredentials, needs(kDescribe, kCluster), answer_describe_user_scram_credentials,
            kNotAdministrative),
      whole(ApiKey::kAlterUserScramCredentials, needs(kAlter, kCluster), answer_alter_user_scram_credentials,
            audited(audit_alter_user_scram_credentials)),
      whole(ApiKey::kDescribeQuorum, needs(kDescribe, kCluster), answer_describe_quorum, kNotAdministrative),
      whole(ApiKey::kUpdateFeatures, needs(kAlter, kCluster), answer_update_features, audited(audit_update_features)),
      whole(ApiKey::kDescribeCluster, kAnyPrincipal, answer_describe_cluster, kNotAdministrative),
      whole(ApiKey::kDescribeProducers, needs(kRead, kTopic), answer_describe_producers, kNotAdministrative),
      whole(ApiKey::kUnregisterBroker, needs(kAlter, kCluster), answer_unregister_broker,
            audited(audit_unregister_broker)),
      whole(ApiKey::kDescribeTransactions, needs(kDescribe, kTransactionalId), answer_describe_transactions,
            kNotAdministrative),
      whole(ApiKey::kListTransactions, needs(kDescribe, kTransactionalId), answer_list_transactions,
            kNotAdministrative),
      whole(ApiKey::kConsumerGroupHeartbeat, needs(kRead, kGroup), answer_consumer_group_heartbeat, kNotAdministrative),
      whole(ApiKey::kConsumerGroupDescribe, needs(kDescribe, kGroup), answer_consumer_group_describe,
            kNotAdministrative),
      whole(ApiKey::kGetTelemetrySubscriptions, kAnyPrincipal, answer_get_telemetry_subscriptions, kNotAdministrative),
      whole(ApiKey::kPushTelemetry, kAnyPrincipal, answer_push_telemetry, kNotAdministrative),
      whole(ApiKey::kListConfigResources, needs(kDescribeConfigs, kCluster), answer_list_config_resources,
            kNotAdministrative),
      whole(ApiKey::kDescribeTopicPartitions, needs(kDescribe, kTopic), answer_describe_topic_partitions,
            kNotAdministrative),
      whole(ApiKey::kShareGroupHeartbeat, needs(kRead, kGroup), answer_share_group_heartbeat, kNotAdministrative),
      whole(ApiKey::kShareGroupDescribe, needs(kDescribe, kGroup), answer_share_group_describe, kNotAdministrative),
      whole(ApiKey::kShareFetch, needs(kRead, kGroup), answer_share_fetch, kNotAdministrative),
      whole(ApiKey::kShareAcknowledge, needs(kRead, kGroup), answer_share_acknowledge, kNotAdministrative),
      whole(ApiKey::kInitializeShareGroupState, needs(kClusterAction, kCluster), answer_initialize_share_group_state,
            audited(audit_initialize_share_group_state, is_from_client)),
      whole(ApiKey::kReadShareGroupState, needs(kClusterAction, kCluster), answer_read_share_group_state,
            kNotAdministrative),
      whole(ApiKey::kWriteShareGroupState, needs(kClusterAction, kCluster), answer_write_share_group_state,
            audited(audit_write_share_group_state, is_from_client)),
      whole(ApiKey::kDeleteShareGroupState, needs(kClusterAction, kCluster), answer_delete_share_group_state,
            audited(audit_delete_share_group_state, is_from_client)),
      whole(ApiKey::kReadShareGroupStateSummary, needs(kClusterAction, kCluster), answer_read_share_group_state_summary,
            kNotAdministrative),
      whole(ApiKey::kStreamsGroupHeartbeat, needs(kRead, kGroup), answer_streams_group_heartbeat, kAuditedByHandler),
      whole(ApiKey::kStreamsGroupDescribe, needs(kDescribe, kGroup), answer_streams_group_describe, kNotAdministrative),
      whole(ApiKey::kDescribeShareGroupOffsets, needs(kDescribe, kGroup), answer_describe_share_group_offsets,
            kNotAdministrative),
      whole(ApiKey::kAlterShareGroupOffsets, needs(kRead, kGroup), answer_alter_share_group_offsets,
            audited(audit_alter_share_group_offsets)),
      whole(ApiKey::kDeleteShareGroupOffsets, needs(kDelete, kGroup), answer_delete_share_group_offsets,
            audited(audit_delete_share_group_offsets)),
      whole(ApiKey::kStreamsGroupTopologyDescriptionUpdate, needs(kRead, kGroup),
            answer_streams_group_topology_description_update, kNotAdministrative),
  };
  return kApis;
}

std::span<const ServedApi> private_apis() {
  static const protocol::Api kMirror{.key = static_cast<ApiKey>(kMirrorApiKey), .name = "Mirror"};
  static const protocol::Api kCheckTransactions{.key = static_cast<ApiKey>(kCheckTransactionsApiKey),
                                                .name = "CheckTransactions"};
  static const protocol::Api kGroupReport{.key = static_cast<ApiKey>(kGroupReportApiKey), .name = "GroupReport"};
  static const protocol::Api kDescribeSchedule{.key = static_cast<ApiKey>(kDescribeScheduleApiKey),
                                               .name = "DescribeSchedule"};
  static const protocol::Api kScheduleCalls{.key = static_cast<ApiKey>(kScheduleCallsApiKey), .name = "ScheduleCalls"};
  static const protocol::Api kListWaiting{.key = static_cast<ApiKey>(kListWaitingApiKey), .name = "ListWaiting"};
  static const protocol::Api kSeekRecord{.key = static_cast<ApiKey>(kSeekRecordApiKey), .name = "SeekRecord"};
  static const protocol::Api kRemote{.key = static_cast<ApiKey>(kRemoteApiKey), .name = "Remote"};
  static const std::array kServed = {ServedApi{.api = &kMirror,
                                               .access = needs(AclOperation::kDescribe, ResourceType::kCluster),
                                               .handler = answer_mirror,
                                               .audit = audited(audit_mirror, is_mirror_change)},
                                     ServedApi{.api = &kCheckTransactions,
                                               .access = needs(AclOperation::kClusterAction, ResourceType::kCluster),
                                               .handler = answer_check_transactions,
                                               .audit = kNotAdministrative},
                                     ServedApi{.api = &kGroupReport,
                                               .access = needs(AclOperation::kClusterAction, ResourceType::kCluster),
                                               .handler = answer_group_report,
                                               .audit = kNotAdministrative},
                                     ServedApi{.api = &kScheduleCalls,
                                               .access = needs(AclOperation::kClusterAction, ResourceType::kCluster),
                                               .handler = answer_schedule_calls,
                                               .audit = kNotAdministrative},
                                     ServedApi{.api = &kDescribeSchedule,
                                               .access = needs(AclOperation::kDescribe, ResourceType::kTopic),
                                               .handler = answer_describe_schedule,
                                               .audit = kNotAdministrative},
                                     ServedApi{.api = &kRemote,
                                               .access = needs(AclOperation::kAlter, ResourceType::kCluster),
                                               .handler = answer_remote,
                                               .audit = audited(audit_remote)},
                                     ServedApi{.api = &kListWaiting,
                                               .access = needs(AclOperation::kRead, ResourceType::kTopic),
                                               .handler = answer_list_waiting,
                                               .audit = kNotAdministrative},
                                     ServedApi{.api = &kSeekRecord,
                                               .access = needs(AclOperation::kRead, ResourceType::kTopic),
                                               .handler = answer_seek_record,
                                               .audit = kNotAdministrative}};
  return kServed;
}

const ServedApi* find_served(std::span<const ServedApi> apis, std::int16_t key) {
  const auto key_of = [](const ServedApi& served) { return static_cast<std::int16_t>(served.api->key); };
  const auto found = std::ranges::lower_bound(apis, key, {}, key_of);
  return found != apis.end() && key_of(*found) == key ? &*found : nullptr;
}

}  // namespace braid::broker
