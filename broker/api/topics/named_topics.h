#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/api/limits.h"
#include "broker/api/response_deadline.h"
#include "broker/limits.h"
#include "broker/metadata/service/topics.h"
#include "broker/runtime/request_hash.h"

namespace braid::broker {

/// What is asked about one topic, and what became of it.
template <class Asked>
struct NamedTopic {
  const Asked* asked = nullptr;
  bool named_once = true;
  TopicOutcome outcome{};
};

/// One for each name in a request, in its order: what is named twice gets one answer, a refusal.
template <class Asked>
std::vector<NamedTopic<Asked>> named_topics(std::span<const Asked> topics) {
  std::vector<NamedTopic<Asked>> named;
  RequestMap<std::string_view, std::size_t> places;
  for (const Asked& asked : topics) {
    const auto [place, is_new] = places.emplace(asked.name, named.size());
    if (is_new) {
      named.push_back({.asked = &asked});
    } else {
      named[place->second].named_once = false;
    }
  }
  return named;
}

/// A result with REQUEST_TIMED_OUT for each topic.
template <class TopicResult, class Asked>
std::vector<TopicResult> timed_out_results(const std::vector<NamedTopic<Asked>>& topics) {
  std::vector<TopicResult> results(topics.size());
  for (std::size_t i = 0; i < topics.size(); ++i) {
    results[i].name = topics[i].asked->name;
    results[i].error_code = protocol::ErrorCode::kRequestTimedOut;
    results[i].error_message = kRequestTimedOutMessage;
  }
  return results;
}

/// Fails every topic with POLICY_VIOLATION, as Kafka does, if together they add too many partitions. Returns whether it
/// did. A count above the limit for one topic is left to that topic's own error.
template <class Asked, class AddedPartitions>
bool refuse_excess_partitions(std::vector<NamedTopic<Asked>>& topics, const AddedPartitions& added_partitions) {
  std::int64_t total = 0;
  for (const NamedTopic<Asked>& topic : topics) {
    const std::int64_t added = added_partitions(*topic.asked);
    if (added > 0 && added <= kPartitionsPerTopicMax) total += added;
  }
  if (total <= kNewPartitionsPerRequestMax) return false;
  const std::string message =
      "One request can create at most " + std::to_string(kNewPartitionsPerRequestMax) + " partitions.";
  for (NamedTopic<Asked>& topic : topics) topic.outcome = topic_error(protocol::ErrorCode::kPolicyViolation, message);
  return true;
}

}  // namespace braid::broker
