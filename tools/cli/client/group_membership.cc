#include "tools/cli/client/group_membership.h"

#include <fmt/core.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "broker/runtime/random_uuid.h"
#include "protocol/messages/08_offset_commit.h"
#include "protocol/messages/68_consumer_group_heartbeat.h"

namespace braid::broker {
namespace {

constexpr std::int16_t kMemberHeartbeatVersion = 1;
constexpr std::int16_t kMemberCommitVersion = 9;  // the first with a member epoch
constexpr std::int32_t kMemberLeavingEpoch = -1;
constexpr std::int32_t kMemberRebalanceTimeoutMs = 300'000;  // Kafka's default of max.poll.interval.ms
/// Partitions change hands at heartbeats, and a person is waiting for that.
constexpr double kMemberHeartbeatSecondsMax = 0.5;

}  // namespace

GroupMembership::GroupMembership(client::Cluster& cluster, std::string group, std::vector<std::string> topics)
    : cluster_(cluster),
      group_(std::move(group)),
      topics_(std::move(topics)),
      member_id_(protocol::to_text(random_uuid())) {}

template <class Response, class Request>
Outcome<Response> GroupMembership::call(const Request& request, std::int16_t version,
                                        const client::Deadline& deadline) {
  TRY(client::Connection* const coordinator, cluster_.coordinator(client::KeyType::kGroup, group_, deadline));
  if (!coordinator->serves(static_cast<protocol::ApiKey>(Request::kApiKey), version))
    return Failure{"joining a group needs the consumer protocol (KIP-848), which the broker does not support"};
  TRY(const protocol::ByteView frame, coordinator->exchange(client::prepare(request, version, coordinator->client_id()),
                                                            deadline.within(client::kRequestSecondsMax)));
  arena_.reset();
  return client::decode_response<Response>(frame, version, arena_);
}

bool GroupMembership::notice_removal(protocol::ErrorCode error) {
  using enum protocol::ErrorCode;
  if (error != kUnknownMemberId && error != kFencedMemberEpoch && error != kStaleMemberEpoch &&
      error != kGroupIdNotFound)
    return false;
  epoch_ = 0;
  assignment_.clear();
  has_changed_ = true;
  due_at_ = 0;
  return true;
}

Outcome<> GroupMembership::send_heartbeat(const client::Deadline& deadline) {
  using Request = protocol::ConsumerGroupHeartbeatRequest;
  const std::vector<std::string_view> topics(topics_.begin(), topics_.end());
  std::vector<Request::TopicPartitions> owned;
  owned.reserve(assignment_.size());
  for (const auto& [id, indexes] : assignment_) owned.push_back({id, indexes});
  const Request request{.group_id = group_,
                        .member_id = member_id_,
                        .member_epoch = epoch_,
                        .rebalance_timeout_ms = kMemberRebalanceTimeoutMs,
                        .subscribed_topic_names = std::span<const std::string_view>(topics),
                        .topic_partitions = std::span<const Request::TopicPartitions>(owned)};
  TRY(const auto response, call<protocol::ConsumerGroupHeartbeatResponse>(request, kMemberHeartbeatVersion, deadline));
  if (epoch_ > 0 && notice_removal(response.error_code)) return {};
  TRY_DO(client::require_no_error("join group " + group_, response.error_code, response.error_message.value_or("")));
  epoch_ = response.member_epoch;
  due_at_ = client::seconds_now() + std::min(response.heartbeat_interval_ms / 1000.0, kMemberHeartbeatSecondsMax);
  if (!response.assignment) return {};
  std::map<protocol::Uuid, std::vector<std::int32_t>> assigned;
  for (const auto& each : response.assignment->topic_partitions) {
    if (each.partitions.empty()) continue;
    assigned[each.topic_id].assign(each.partitions.begin(), each.partitions.end());
    std::ranges::sort(assigned[each.topic_id]);
  }
  if (assigned == assignment_) return {};
  assignment_ = std::move(assigned);
  has_changed_ = true;
  due_at_ = 0;  // the next heartbeat acknowledges the assignment
  return {};
}

/// Fails with a retriable error while the broker that responds does not know an assigned topic yet.
Outcome<> GroupMembership::load_topic_ids(const client::Deadline& deadline) {
  std::size_t named = 0;
  for (const std::string& name : topics_) {
    if (named == assignment_.size()) break;
    const auto topic = cluster_.topic(name, client::IfMissing::kFail, deadline);
    if (topic.has_error() && topic.error().code != protocol::ErrorCode::kUnknownTopicOrPartition) return topic.error();
    if (topic.has_error()) continue;
    topic_ids_[name] = topic->id;
    named += assignment_.count(topic->id);
  }
  if (named < assignment_.size()) return Failure{"group " + group_ + " has assigned a topic that does not exist", true};
  return {};
}

Outcome<bool> GroupMembership::heartbeat(const client::Deadline& deadline) {
  if (client::seconds_now() < due_at_) return std::exchange(has_changed_, false);
  TRY_DO(cluster_.retry(deadline, [&] -> Outcome<> {
    TRY_DO(send_heartbeat(deadline));
    return has_changed_ ? load_topic_ids(deadline) : Outcome<>();
  }));
  return std::exchange(has_changed_, false);
}

std::vector<std::int32_t> GroupMembership::partitions(const std::string& topic) const {
  const auto id = topic_ids_.find(topic);
  const auto found = id == topic_ids_.end() ? assignment_.end() : assignment_.find(id->second);
  return found == assignment_.end() ? std::vector<std::int32_t>() : found->second;
}

Outcome<> GroupMembership::commit(const std::string& topic, const client::PartitionOffsets& offsets,
                                  const client::Deadline& deadline) {
  if (epoch_ == 0) return {};
  using Request = protocol::OffsetCommitRequest;
  std::vector<Request::Partition> partitions;
  partitions.reserve(offsets.size());
  for (const auto& [index, offset] : offsets)
    partitions.push_back({.partition_index = index, .committed_offset = offset});
  const Request::Topic of_topic{.name = topic, .partitions = partitions};
  const Request request{
      .group_id = group_, .generation_id_or_member_epoch = epoch_, .member_id = member_id_, .topics = {&of_topic, 1}};
  return cluster_.retry(deadline, [&] -> Outcome<> {
    TRY(const auto response, call<protocol::OffsetCommitResponse>(request, kMemberCommitVersion, deadline));
    for (const auto& each : response.topics) {
      for (const auto& partition : each.partitions) {
        if (notice_removal(partition.error_code)) return {};
        TRY_DO(client::require_no_error(
            fmt::format("commit the offset of {}-{} for group {}", topic, partition.partition_index, group_),
            partition.error_code));
      }
    }
    return {};
  });
}

Outcome<> GroupMembership::leave(const client::Deadline& deadline) {
  if (epoch_ == 0) return {};
  const protocol::ConsumerGroupHeartbeatRequest request{
      .group_id = group_, .member_id = member_id_, .member_epoch = kMemberLeavingEpoch};
  TRY(const auto response, call<protocol::ConsumerGroupHeartbeatResponse>(request, kMemberHeartbeatVersion, deadline));
  if (notice_removal(response.error_code)) return {};
  return client::require_no_error("leave group " + group_, response.error_code);
}

}  // namespace braid::broker
