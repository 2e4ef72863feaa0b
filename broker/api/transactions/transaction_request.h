#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "broker/api/mapped.h"
#include "broker/coordinator/transactions/transaction_metadata.h"

/// What the handlers of the transaction APIs share. Arrays are empty if their arena is exhausted.
namespace braid::broker {

/// Versions below `fenced_from` predate PRODUCER_FENCED.
inline protocol::ErrorCode fencing_error(protocol::ErrorCode error, std::int16_t version, std::int16_t fenced_from) {
  return error == protocol::ErrorCode::kProducerFenced && version < fenced_from
             ? protocol::ErrorCode::kInvalidProducerEpoch
             : error;
}

/// One target for each partition of a request's {name, partition indexes} structs.
template <class Topic>
std::span<TransactionTarget> flatten_topics(protocol::Arena& arena, std::span<const Topic> topics) {
  std::size_t count = 0;
  for (const auto& [name, indexes] : topics) count += indexes.size();
  const auto targets = arena.array<TransactionTarget>(count);
  if (targets.empty()) return targets;
  auto next = targets.begin();
  for (const auto& [name, indexes] : topics)
    for (const std::int32_t index : indexes) *next++ = {name, index};
  return targets;
}

/// The results of the targets as a response's {name, {index, error}...} structs, in the same order.
template <class Topic, class PartitionResult>
std::span<const Topic> results_by_topic(protocol::Arena& arena, std::span<const TransactionTarget> targets) {
  const auto results = mapped(
      arena, targets, [](const TransactionTarget& target) { return PartitionResult{target.index, target.error}; });
  const auto topics = arena.array<Topic>(results.size());
  std::size_t count = 0;
  for (std::size_t begin = 0, end = 0; begin < topics.size(); begin = end) {
    while (end < targets.size() && targets[end].topic == targets[begin].topic) ++end;
    topics[count++] = Topic{targets[begin].topic, results.subspan(begin, end - begin)};
  }
  return topics.first(count);
}

}  // namespace braid::broker
