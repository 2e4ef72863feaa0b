// Every API in each version that is served, with the plainest request that there is: the answer is in the layout of
// that version, to its last byte. Versions beside those are refused.
#include <gtest/gtest.h>

#include <set>

#include "broker/api/api_table.h"
#include "broker/testing/test_node.h"
#include "protocol/messages/00_produce.h"
#include "protocol/messages/01_fetch.h"
#include "protocol/messages/02_list_offsets.h"
#include "protocol/messages/03_metadata.h"
#include "protocol/messages/08_offset_commit.h"
#include "protocol/messages/09_offset_fetch.h"
#include "protocol/messages/10_find_coordinator.h"
#include "protocol/messages/11_join_group.h"
#include "protocol/messages/12_heartbeat.h"
#include "protocol/messages/13_leave_group.h"
#include "protocol/messages/14_sync_group.h"
#include "protocol/messages/15_describe_groups.h"
#include "protocol/messages/16_list_groups.h"
#include "protocol/messages/17_sasl_handshake.h"
#include "protocol/messages/18_api_versions.h"
#include "protocol/messages/19_create_topics.h"
#include "protocol/messages/20_delete_topics.h"
#include "protocol/messages/21_delete_records.h"
#include "protocol/messages/22_init_producer_id.h"
#include "protocol/messages/23_offset_for_leader_epoch.h"
#include "protocol/messages/24_add_partitions_to_txn.h"
#include "protocol/messages/25_add_offsets_to_txn.h"
#include "protocol/messages/26_end_txn.h"
#include "protocol/messages/27_write_txn_markers.h"
#include "protocol/messages/28_txn_offset_commit.h"
#include "protocol/messages/29_describe_acls.h"
#include "protocol/messages/30_create_acls.h"
#include "protocol/messages/31_delete_acls.h"
#include "protocol/messages/32_describe_configs.h"
#include "protocol/messages/33_alter_configs.h"
#include "protocol/messages/34_alter_replica_log_dirs.h"
#include "protocol/messages/35_describe_log_dirs.h"
#include "protocol/messages/36_sasl_authenticate.h"
#include "protocol/messages/37_create_partitions.h"
#include "protocol/messages/38_create_delegation_token.h"
#include "protocol/messages/39_renew_delegation_token.h"
#include "protocol/messages/40_expire_delegation_token.h"
#include "protocol/messages/41_describe_delegation_token.h"
#include "protocol/messages/42_delete_groups.h"
#include "protocol/messages/43_elect_leaders.h"
#include "protocol/messages/44_incremental_alter_configs.h"
#include "protocol/messages/45_alter_partition_reassignments.h"
#include "protocol/messages/46_list_partition_reassignments.h"
#include "protocol/messages/47_offset_delete.h"
#include "protocol/messages/48_describe_client_quotas.h"
#include "protocol/messages/49_alter_client_quotas.h"
#include "protocol/messages/50_describe_user_scram_credentials.h"
#include "protocol/messages/51_alter_user_scram_credentials.h"
#include "protocol/messages/55_describe_quorum.h"
#include "protocol/messages/57_update_features.h"
#include "protocol/messages/60_describe_cluster.h"
#include "protocol/messages/61_describe_producers.h"
#include "protocol/messages/64_unregister_broker.h"
#include "protocol/messages/65_describe_transactions.h"
#include "protocol/messages/66_list_transactions.h"
#include "protocol/messages/68_consumer_group_heartbeat.h"
#include "protocol/messages/69_consumer_group_describe.h"
#include "protocol/messages/71_get_telemetry_subscriptions.h"
#include "protocol/messages/72_push_telemetry.h"
#include "protocol/messages/74_list_config_resources.h"
#include "protocol/messages/75_describe_topic_partitions.h"
#include "protocol/messages/76_share_group_heartbeat.h"
#include "protocol/messages/77_share_group_describe.h"
#include "protocol/messages/78_share_fetch.h"
#include "protocol/messages/79_share_acknowledge.h"
#include "protocol/messages/83_initialize_share_group_state.h"
#include "protocol/messages/84_read_share_group_state.h"
#include "protocol/messages/85_write_share_group_state.h"
#include "protocol/messages/86_delete_share_group_state.h"
#include "protocol/messages/87_read_share_group_state_summary.h"
#include "protocol/messages/88_streams_group_heartbeat.h"
#include "protocol/messages/89_streams_group_describe.h"
#include "protocol/messages/90_describe_share_group_offsets.h"
#include "protocol/messages/91_alter_share_group_offsets.h"
#include "protocol/messages/92_delete_share_group_offsets.h"
#include "protocol/messages/93_streams_group_topology_description_update.h"
#include "protocol/wire/writer.h"

namespace braid::broker::served_apis_test {
namespace {

/// Asks in each version; ask() looks at the answer to its last byte.
template <class Request, class Response>
void ask_each_version(TestNode& node, std::set<std::int16_t>& asked) {
  const ServedApi* const served = find_served(served_apis(), Request::kApiKey);
  ASSERT_NE(served, nullptr) << Request::kApiKey;
  Request request;
  if constexpr (requires { request.acks; }) request.acks = -1;  // 0 has no answer
  for (std::int16_t version = served->served_min; version <= served->served_max; ++version)
    static_cast<void>(node.ask<Response>(request, version));
  asked.insert(Request::kApiKey);
}

TEST(ServedApis, AnswerEachVersionInItsLayout) {
  using namespace protocol;  // NOLINT(google-build-using-namespace): a list of its messages
  TestNode node;
  std::set<std::int16_t> asked;
  ask_each_version<ProduceRequest, ProduceResponse>(node, asked);
  ask_each_version<FetchRequest, FetchResponse>(node, asked);
  ask_each_version<ListOffsetsRequest, ListOffsetsResponse>(node, asked);
  ask_each_version<MetadataRequest, MetadataResponse>(node, asked);
  ask_each_version<OffsetCommitRequest, OffsetCommitResponse>(node, asked);
  ask_each_version<OffsetFetchRequest, OffsetFetchResponse>(node, asked);
  ask_each_version<FindCoordinatorRequest, FindCoordinatorResponse>(node, asked);
  ask_each_version<JoinGroupRequest, JoinGroupResponse>(node, asked);
  ask_each_version<HeartbeatRequest, HeartbeatResponse>(node, asked);
  ask_each_version<LeaveGroupRequest, LeaveGroupResponse>(node, asked);
  ask_each_version<SyncGroupRequest, SyncGroupResponse>(node, asked);
  ask_each_version<DescribeGroupsRequest, DescribeGroupsResponse>(node, asked);
  ask_each_version<ListGroupsRequest, ListGroupsResponse>(node, asked);
  ask_each_version<SaslHandshakeRequest, SaslHandshakeResponse>(node, asked);
  ask_each_version<ApiVersionsRequest, ApiVersionsResponse>(node, asked);
  ask_each_version<CreateTopicsRequest, CreateTopicsResponse>(node, asked);
  ask_each_version<DeleteTopicsRequest, DeleteTopicsResponse>(node, asked);
  ask_each_version<DeleteRecordsRequest, DeleteRecordsResponse>(node, asked);
  ask_each_version<InitProducerIdRequest, InitProducerIdResponse>(node, asked);
  ask_each_version<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse>(node, asked);
  ask_each_version<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>(node, asked);
  ask_each_version<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse>(node, asked);
  ask_each_version<EndTxnRequest, EndTxnResponse>(node, asked);
  ask_each_version<WriteTxnMarkersRequest, WriteTxnMarkersResponse>(node, asked);
  ask_each_version<TxnOffsetCommitRequest, TxnOffsetCommitResponse>(node, asked);
  ask_each_version<DescribeAclsRequest, DescribeAclsResponse>(node, asked);
  ask_each_version<CreateAclsRequest, CreateAclsResponse>(node, asked);
  ask_each_version<DeleteAclsRequest, DeleteAclsResponse>(node, asked);
  ask_each_version<DescribeConfigsRequest, DescribeConfigsResponse>(node, asked);
  ask_each_version<AlterConfigsRequest, AlterConfigsResponse>(node, asked);
  ask_each_version<AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse>(node, asked);
  ask_each_version<DescribeLogDirsRequest, DescribeLogDirsResponse>(node, asked);
  ask_each_version<SaslAuthenticateRequest, SaslAuthenticateResponse>(node, asked);
  ask_each_version<CreatePartitionsRequest, CreatePartitionsResponse>(node, asked);
  ask_each_version<CreateDelegationTokenRequest, CreateDelegationTokenResponse>(node, asked);
  ask_each_version<RenewDelegationTokenRequest, RenewDelegationTokenResponse>(node, asked);
  ask_each_version<ExpireDelegationTokenRequest, ExpireDelegationTokenResponse>(node, asked);
  ask_each_version<DescribeDelegationTokenRequest, DescribeDelegationTokenResponse>(node, asked);
  ask_each_version<DeleteGroupsRequest, DeleteGroupsResponse>(node, asked);
  ask_each_version<ElectLeadersRequest, ElectLeadersResponse>(node, asked);
  ask_each_version<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(node, asked);
  ask_each_version<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse>(node, asked);
  ask_each_version<ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse>(node, asked);
  ask_each_version<OffsetDeleteRequest, OffsetDeleteResponse>(node, asked);
  ask_each_version<DescribeClientQuotasRequest, DescribeClientQuotasResponse>(node, asked);
  ask_each_version<AlterClientQuotasRequest, AlterClientQuotasResponse>(node, asked);
  ask_each_version<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse>(node, asked);
  ask_each_version<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse>(node, asked);
  ask_each_version<DescribeQuorumRequest, DescribeQuorumResponse>(node, asked);
  ask_each_version<UpdateFeaturesRequest, UpdateFeaturesResponse>(node, asked);
  ask_each_version<DescribeClusterRequest, DescribeClusterResponse>(node, asked);
  ask_each_version<DescribeProducersRequest, DescribeProducersResponse>(node, asked);
  ask_each_version<UnregisterBrokerRequest, UnregisterBrokerResponse>(node, asked);
  ask_each_version<DescribeTransactionsRequest, DescribeTransactionsResponse>(node, asked);
  ask_each_version<ListTransactionsRequest, ListTransactionsResponse>(node, asked);
  ask_each_version<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>(node, asked);
  ask_each_version<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>(node, asked);
  ask_each_version<GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse>(node, asked);
  ask_each_version<PushTelemetryRequest, PushTelemetryResponse>(node, asked);
  ask_each_version<ListConfigResourcesRequest, ListConfigResourcesResponse>(node, asked);
  ask_each_version<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse>(node, asked);
  ask_each_version<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>(node, asked);
  ask_each_version<ShareGroupDescribeRequest, ShareGroupDescribeResponse>(node, asked);
  ask_each_version<ShareFetchRequest, ShareFetchResponse>(node, asked);
  ask_each_version<ShareAcknowledgeRequest, ShareAcknowledgeResponse>(node, asked);
  ask_each_version<InitializeShareGroupStateRequest, InitializeShareGroupStateResponse>(node, asked);
  ask_each_version<ReadShareGroupStateRequest, ReadShareGroupStateResponse>(node, asked);
  ask_each_version<WriteShareGroupStateRequest, WriteShareGroupStateResponse>(node, asked);
  ask_each_version<DeleteShareGroupStateRequest, DeleteShareGroupStateResponse>(node, asked);
  ask_each_version<ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse>(node, asked);
  ask_each_version<StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse>(node, asked);
  ask_each_version<StreamsGroupDescribeRequest, StreamsGroupDescribeResponse>(node, asked);
  ask_each_version<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>(node, asked);
  ask_each_version<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>(node, asked);
  ask_each_version<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse>(node, asked);
  ask_each_version<StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse>(node,
                                                                                                                asked);
  for (const ServedApi& served : served_apis())
    EXPECT_TRUE(asked.contains(static_cast<std::int16_t>(served.api->key))) << "add it here: " << served.api->name;
}

TEST(ServedApis, DeclareTheirAccessCheck) {
  for (const ServedApi& served : served_apis()) {
    const Access& access = served.access;
    EXPECT_NE(access.kind, Access::Kind::kUndeclared) << served.api->name;
    const bool names_an_acl = (supported_operations(access.resource) & operation_bit(access.operation)) != 0;
    EXPECT_EQ(names_an_acl, access.kind == Access::Kind::kAcl) << served.api->name;
  }
}

// Clients and tools pin old versions, and librdkafka compresses only where Produce is offered from 0.
TEST(ServedApis, AreOfferedFromKafkasOldestVersionToItsNewest) {
  for (const ServedApi& served : served_apis()) {
    const bool is_produce = served.api->key == protocol::ApiKey::kProduce;
    EXPECT_EQ(served.advertised_min, is_produce ? 0 : served.api->version_min) << served.api->name;
    EXPECT_EQ(served.served_min, served.api->version_min) << served.api->name;
    EXPECT_EQ(served.served_max, served.api->version_max) << served.api->name;
  }
}

TEST(ServedApis, RefuseTheVersionsBesideThem) {
  TestNode node;
  for (const ServedApi& served : served_apis()) {
    if (served.answers_any_version) continue;
    for (const int version : {served.served_min - 1, served.served_max + 1, 99}) {
      protocol::Bytes frame(64);  // what follows the header could be any empty body
      protocol::Writer out(frame);
      out.i16(static_cast<std::int16_t>(served.api->key));
      out.i16(static_cast<std::int16_t>(version));
      const Completion answer = node.exchange(frame);
      EXPECT_TRUE(std::holds_alternative<Refusal>(answer)) << served.api->name << " " << version;
    }
  }
}

TEST(ErrorTally, CountsWhatIsInTheAnswersOfEachPartition) {
  using protocol::ErrorCode;
  using protocol::ProduceResponse;
  std::vector<ProduceResponse::PartitionProduceResponse> partitions(4);
  partitions[1].error_code = partitions[3].error_code = ErrorCode::kMessageTooLarge;
  const ProduceResponse::TopicProduceResponse topic{.name = "t", .partition_responses = partitions};
  ProduceResponse response;
  response.responses = std::span(&topic, 1);
  ErrorTally tally;
  tally_errors(response, tally);
  ASSERT_EQ(tally.kinds().size(), 1U);
  EXPECT_EQ(tally.kinds()[0].code, ErrorCode::kMessageTooLarge);
  EXPECT_EQ(tally.kinds()[0].count, 2U);

  protocol::FetchResponse fetch;
  fetch.error_code = ErrorCode::kFetchSessionIdNotFound;
  tally_errors(fetch, tally);
  EXPECT_EQ(tally.kinds().size(), 2U);
}

}  // namespace
}  // namespace braid::broker::served_apis_test
