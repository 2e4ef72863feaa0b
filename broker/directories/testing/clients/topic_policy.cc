#include "broker/directories/testing/clients/topic_policy.h"

namespace braid::broker {

TopicPolicy TopicPolicy::draw(storage::SplitMix& random, std::int64_t moving_ms) {
  // The last two expire only through a gap in the clock.
  constexpr std::array<std::int64_t, 5> kRetentionsMs = {3000, 8000, 20'000, 3'600'000, 604'800'000};
  TopicPolicy policy;
  const std::uint64_t choice = random.below(8);
  if (choice < 4) policy.retention_ms = kRetentionsMs.at(random.below(kRetentionsMs.size()));
  if (choice == 4) policy.retention_bytes = random.chance(1, 2) ? 100'000 : 3'000'000;
  policy.compacts = choice == 5;
  if (random.chance(1, 3))
    policy.segment_ms = moving_ms + kSimulatedSegmentMs.at(random.below(kSimulatedSegmentMs.size()));
  return policy;
}

std::map<std::string, std::string> TopicPolicy::configs() const {
  std::map<std::string, std::string> all = {{"retention.ms", std::to_string(retention_ms)},
                                            {"retention.bytes", std::to_string(retention_bytes)},
                                            {"segment.ms", std::to_string(segment_ms)}};
  if (compacts) {
    all["cleanup.policy"] = "compact,delete";  // which allows DeleteRecords
    all["max.compaction.lag.ms"] = std::to_string(kSimulatedCompactionLagMs);
  }
  return all;
}

}  // namespace braid::broker
