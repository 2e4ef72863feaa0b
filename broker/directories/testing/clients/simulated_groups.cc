#include "broker/directories/testing/clients/simulated_groups.h"

#include <fmt/format.h>

#include <vector>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"
#include "protocol/messages/08_offset_commit.h"
#include "protocol/messages/09_offset_fetch.h"
#include "protocol/messages/10_find_coordinator.h"

namespace braid::broker {

bool SimulatedGroups::find_coordinator(const std::string& group) {
  const auto response = broker_.call<protocol::FindCoordinatorResponse>(protocol::FindCoordinatorRequest{group, 0}, 3);
  return response != nullptr && response->message.error_code == protocol::ErrorCode::kNone;
}

bool SimulatedGroups::commit(const std::string& group, std::size_t metadata_bytes) {
  using enum protocol::ErrorCode;
  using protocol::OffsetCommitRequest;
  if (!find_coordinator(group)) return false;
  const Commit sent{++last_offset_, virtual_now(), history_.calendar().true_ms()};
  const std::string metadata(metadata_bytes, 'm');
  std::map<std::string, std::vector<OffsetCommitRequest::Partition>> by_topic;
  for (const NamedPartition& each : partitions_)
    by_topic[each.topic].push_back({each.index, sent.offset, -1, metadata});
  std::vector<OffsetCommitRequest::Topic> topics;
  topics.reserve(by_topic.size());
  for (const auto& [name, places] : by_topic) topics.push_back({.name = name, .partitions = places});
  const auto response =
      broker_.call<protocol::OffsetCommitResponse>(OffsetCommitRequest{.group_id = group, .topics = topics}, 8);
  if (response == nullptr) return false;

  bool is_accepted = true;
  for (const auto& topic : response->message.topics) {
    for (const auto& [index, error] : topic.partitions) {
      if (error == kNone) acknowledged_[group][{std::string(topic.name), index}] = sent;
      if (error == kNone || error == kUnknownTopicOrPartition) continue;
      is_accepted = false;
      if (error != kCoordinatorNotAvailable && error != kCoordinatorLoadInProgress)
        report_violation("a commit succeeds or is told to retry", protocol::name(error));
    }
  }
  tally_event(is_accepted ? "commits" : "refused commits");
  return is_accepted;
}

bool SimulatedGroups::audit() {
  constexpr std::int64_t kOffsetsRetentionMs = 604'800'000;
  for (auto& [group, commits] : acknowledged_) {
    std::erase_if(commits, [this](const auto& each) {
      return !partitions_.contains(each.first) || history_.has_restored_metadata_since(each.second.sent_at);
    });
    if (commits.empty()) continue;
    const auto response =
        broker_.call<protocol::OffsetFetchResponse>(protocol::OffsetFetchRequest{group, std::nullopt}, 7);
    if (response == nullptr || response->message.error_code != protocol::ErrorCode::kNone) return false;
    std::map<NamedPartition, std::int64_t> stored;
    for (const auto& topic : response->message.topics)
      for (const auto& each : topic.partitions)
        stored[{std::string(topic.name), each.partition_index}] = each.committed_offset;
    for (const auto& [partition, commit] : commits) {
      if (!stored.contains(partition) &&
          commit.timestamp_ms <= history_.calendar().may_expire_until_ms(kOffsetsRetentionMs)) {
        tally_event("offsets found expired");
      } else if (stored[partition] < commit.offset) {  // a refused commit may have been stored
        report_violation(
            "an acknowledged offset stays",
            fmt::format("{} has {} for {}, not {}", group, stored[partition], partition.text(), commit.offset));
      }
    }
  }
  return true;
}

}  // namespace braid::broker
