#include "broker/cluster/testing/clients/rebalancing_consumer.h"

#include <chrono>
#include <cstddef>
#include <utility>

#include "broker/cluster/testing/clients/partition_reads.h"
#include "broker/directories/testing/machine/journal.h"
#include "protocol/messages/08_offset_commit.h"
#include "protocol/messages/12_heartbeat.h"
#include "protocol/messages/13_leave_group.h"
#include "protocol/messages/14_sync_group.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

/// Also the rebalance timeout.
constexpr std::int32_t kMemberSessionMs = 6000;
constexpr std::chrono::milliseconds kMemberPollInterval{1500};
constexpr std::int32_t kMemberFetchBytes = 20'000;
constexpr const char* kMemberActivity = "committing in the group";

}  // namespace

RebalancingConsumer::RebalancingConsumer(SimulatedProcess& process, const ClientContext& context,
                                         ConsumerHistory& history, std::string topic)
    : context_(context), history_(history), topic_(std::move(topic)), client_(process, context) {}

void RebalancingConsumer::run() {
  using enum ErrorCode;
  // A rebalance waits for members that have gone without leaving.
  context_.progress.expect(kMemberActivity, std::chrono::milliseconds(kMemberSessionMs));
  while (true) {
    ErrorCode error = join();
    while (error == kNone) error = context_.random.chance(1, 20) ? leave() : consume();
    if (error == kUnknownMemberId) {
      member_id_.clear();
    } else if (error != kMemberIdRequired && error != kRebalanceInProgress && error != kIllegalGeneration) {
      report_violation("a correct consumer gets no fatal error", protocol::name(error));
      client_.sleep(kClientBackoffMax);
    }
  }
}

ErrorCode RebalancingConsumer::join() {
  const protocol::JoinGroupRequest::Protocol assignor{"round-robin"};
  const protocol::JoinGroupRequest request{.group_id = kGroup,
                                           .session_timeout_ms = kMemberSessionMs,
                                           .rebalance_timeout_ms = kMemberSessionMs,
                                           .member_id = member_id_,
                                           .protocol_type = "simulated",
                                           .protocols = {&assignor, 1}};
  const auto response =
      group_.call<protocol::JoinGroupResponse>(request, 5, std::chrono::milliseconds(kMemberSessionMs));
  const protocol::JoinGroupResponse& joined = response->message;
  if (joined.error_code == ErrorCode::kNone || joined.error_code == ErrorCode::kMemberIdRequired)
    member_id_ = joined.member_id;
  return joined.error_code == ErrorCode::kNone ? sync(joined) : joined.error_code;
}

/// An assignment has one byte for each partition. Only the leader is told the members.
ErrorCode RebalancingConsumer::sync(const protocol::JoinGroupResponse& joined) {
  generation_ = joined.generation_id;
  std::vector<protocol::Bytes> shares(joined.members.size());
  std::vector<protocol::SyncGroupRequest::Assignment> assignments;
  for (std::int32_t index = 0; index < context_.broker_count && !shares.empty(); ++index)
    shares[static_cast<std::size_t>(index + generation_) % shares.size()].push_back(static_cast<std::byte>(index));
  assignments.reserve(shares.size());
  for (std::size_t i = 0; i < shares.size(); ++i) assignments.push_back({joined.members[i].member_id, shares[i]});
  const protocol::SyncGroupRequest request{
      .group_id = kGroup, .generation_id = generation_, .member_id = member_id_, .assignments = assignments};
  const auto response = group_.call<protocol::SyncGroupResponse>(request, 3);
  if (response->message.error_code != ErrorCode::kNone) return response->message.error_code;
  if (!shares.empty()) tally_event("rebalances");
  positions_.clear();
  for (const std::byte assigned : response->message.assignment) {
    const NamedPartition partition{topic_, std::to_integer<std::int32_t>(assigned)};
    positions_[partition.index] = history_.fetch_checked_offset(group_, partition);
  }
  return ErrorCode::kNone;
}

ErrorCode RebalancingConsumer::consume() {
  for (auto& [index, position] : positions_) {
    ServedPartition batches;
    position = fetch_batches(client_, {topic_, index}, position, kMemberFetchBytes, batches).value_or(position);
    history_.received({topic_, index}, batches);
  }
  if (const ErrorCode error = commit(); error != ErrorCode::kNone) return error;
  client_.sleep(kMemberPollInterval);
  const protocol::HeartbeatRequest request{kGroup, generation_, member_id_};
  return group_.call<protocol::HeartbeatResponse>(request, 3)->message.error_code;
}

ErrorCode RebalancingConsumer::commit() {
  using protocol::OffsetCommitRequest;
  using protocol::OffsetCommitResponse;
  if (positions_.empty()) return ErrorCode::kNone;
  std::vector<OffsetCommitRequest::Partition> places;
  places.reserve(positions_.size());
  for (const auto& [index, position] : positions_) places.push_back({index, position});
  const OffsetCommitRequest::Topic topic{.name = topic_, .partitions = places};
  const OffsetCommitRequest request{
      .group_id = kGroup, .generation_id_or_member_epoch = generation_, .member_id = member_id_, .topics = {&topic, 1}};
  // The offsets of a request are written in one batch, so they share their result.
  const auto error_of = [](const OffsetCommitResponse& response) {
    return response.topics[0].partitions[0].error_code;
  };
  const ErrorCode error = error_of(group_.call<OffsetCommitResponse>(request, 8, error_of)->message);
  if (error != ErrorCode::kNone) return error;
  for (const auto& [index, position] : positions_) history_.committed(kGroup, {topic_, index}, position);
  context_.progress.succeeded(kMemberActivity);
  return ErrorCode::kNone;
}

ErrorCode RebalancingConsumer::leave() {
  group_.call<protocol::LeaveGroupResponse>(protocol::LeaveGroupRequest{kGroup, member_id_}, 2);
  return ErrorCode::kUnknownMemberId;
}

}  // namespace braid::broker
