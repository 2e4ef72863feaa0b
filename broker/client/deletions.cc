#include "broker/client/deletions.h"

#include <fmt/core.h>

#include <utility>

#include "broker/client/changes.h"
#include "protocol/messages/21_delete_records.h"
#include "protocol/messages/47_offset_delete.h"
#include "protocol/messages/92_delete_share_group_offsets.h"

namespace braid::client {
namespace {

std::string_view deletion_advice(protocol::ErrorCode code) {
  using enum protocol::ErrorCode;
  if (code == kPolicyViolation) return "the topic's cleanup.policy must include delete";
  if (code == kGroupSubscribedToTopic || code == kNonEmptyGroup) return "stop the group's members first";
  return {};
}

/// Returns the failure if it is retriable, and otherwise stores the outcome as the partition's final result.
Outcome<> settle_partition(std::int32_t partition, Outcome<> outcome, PartitionResults& results) {
  if (outcome.has_error() && outcome.error().retriable) return outcome;
  results[partition] = std::move(outcome);
  return {};
}

void fail_unsettled(const std::vector<std::int32_t>& partitions, const Outcome<>& ended, PartitionResults& results) {
  const Failure failure = ended.has_error() ? ended.error() : Failure{"the response omits the partition"};
  for (const std::int32_t partition : partitions) results.try_emplace(partition, failure);
}

Outcome<> delete_records_on(Connection& leader, const std::string& topic, const PartitionOffsets& offsets,
                            PartitionResults& results, const Deadline& deadline) {
  using Request = protocol::DeleteRecordsRequest;
  std::vector<Request::DeleteRecordsPartition> partitions;
  partitions.reserve(offsets.size());
  for (const auto& [index, offset] : offsets) partitions.push_back({index, offset});
  const Request::DeleteRecordsTopic wanted{topic, partitions};
  const Deadline limit = deadline.within(kRequestSecondsMax);
  const Request request{.topics = {&wanted, 1}, .timeout_ms = timeout_ms_of(limit)};
  TRY(const auto response, leader.call<protocol::DeleteRecordsResponse>(request, limit));
  Outcome<> attempt;
  for (const auto& of_topic : response.topics) {
    for (const auto& result : of_topic.partitions) {
      const std::string action = fmt::format("delete records of {}-{}", topic, result.partition_index);
      Outcome<> settled =
          settle_partition(result.partition_index,
                           require_no_error(action, result.error_code, deletion_advice(result.error_code)), results);
      if (settled.has_error()) attempt = std::move(settled);
    }
  }
  return attempt;
}

}  // namespace

PartitionResults delete_records(Cluster& cluster, const std::string& topic, const PartitionOffsets& offsets,
                                const Deadline& deadline) {
  PartitionResults results;
  const auto unsettled = [&] {
    std::vector<std::int32_t> left;
    for (const auto& [partition, offset] : offsets)
      if (!results.contains(partition)) left.push_back(partition);
    return left;
  };
  const auto delete_on = [&](std::int32_t id, const std::vector<std::int32_t>& led) -> Outcome<> {
    TRY(Connection* const leader, cluster.broker(id, deadline));
    PartitionOffsets some;
    for (const std::int32_t partition : led) some[partition] = offsets.at(partition);
    return delete_records_on(*leader, topic, some, results, deadline);
  };
  Outcome<> ended = cluster.retry(deadline, [&] -> Outcome<> {
    TRY(const TopicMetadata metadata, cluster.topic(topic, IfMissing::kFail, deadline));
    Outcome<> attempt;
    for (const auto& [id, led] : metadata.by_leader(unsettled())) {
      Outcome<> sent = id == kNoLeader ? Outcome<>(metadata.no_leader(led.front())) : delete_on(id, led);
      if (sent.has_error()) attempt = std::move(sent);
    }
    return attempt;
  });
  if (ended.has_error()) ended = Failure{ended.error().message + kOutcomeUnknown};
  fail_unsettled(unsettled(), ended, results);
  return results;
}

std::map<std::string, PartitionResults> delete_committed_offsets(Cluster& cluster, const std::string& group,
                                                                 const TopicPartitions& wanted,
                                                                 const Deadline& deadline) {
  using Request = protocol::OffsetDeleteRequest;
  std::vector<std::vector<Request::Partition>> partitions;
  partitions.reserve(wanted.size());
  std::vector<Request::Topic> topics;
  for (const auto& [topic, indexes] : wanted) {
    auto& listed = partitions.emplace_back();
    for (const std::int32_t index : indexes) listed.push_back({index});
    topics.push_back({topic, listed});
  }
  const Request request{group, topics};
  const std::string action = "delete the offsets of group " + group;
  std::map<std::string, PartitionResults> results;
  const Outcome<> ended = cluster.retry(deadline, [&] -> Outcome<> {
    TRY(Connection* const coordinator, cluster.coordinator(KeyType::kGroup, group, deadline));
    TRY(const auto response,
        coordinator->call<protocol::OffsetDeleteResponse>(request, deadline.within(kRequestSecondsMax)));
    TRY_DO(require_no_error(action, response.error_code, deletion_advice(response.error_code)));
    for (const auto& topic : response.topics)
      for (const auto& result : topic.partitions)
        results[std::string(topic.name)][result.partition_index] = require_no_error(
            fmt::format("{} in {}", action, topic.name), result.error_code, deletion_advice(result.error_code));
    return {};
  });
  for (const auto& [topic, indexes] : wanted) fail_unsettled(indexes, ended, results[topic]);
  return results;
}

ResultsByName<> delete_share_offsets(Cluster& cluster, const std::string& group, Names topics,
                                     const Deadline& deadline) {
  using Request = protocol::DeleteShareGroupOffsetsRequest;
  const std::string action = "delete the offsets of group " + group;
  return cluster.retry_each<void>(topics, deadline, [&](Names left, ResultsByName<>& results) -> Outcome<> {
    std::vector<Request::Topic> wanted;
    for (const std::string& topic : left) wanted.push_back({topic});
    TRY(Connection* const coordinator, cluster.coordinator(KeyType::kGroup, group, deadline));
    TRY(const auto response, coordinator->call<protocol::DeleteShareGroupOffsetsResponse>(
                                 Request{group, wanted}, deadline.within(kRequestSecondsMax)));
    TRY_DO(require_no_error(action, response.error_code, response.error_message));
    for (const auto& each : response.responses)
      results.emplace(each.topic_name, require_changed(fmt::format("{} in {}", action, each.topic_name), each));
    return {};
  });
}

}  // namespace braid::client
