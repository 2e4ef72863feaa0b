#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "storage/env/split_mix.h"

namespace braid::broker {

inline constexpr std::int64_t kSimulatedCompactionLagMs = 3000;
/// The values of segment.ms that are short enough for a run to wait for them.
inline constexpr std::array<std::int64_t, 2> kSimulatedSegmentMs = {2000, 7000};

/// How a simulated topic is cleaned. At most one of the first three is set. The default keeps everything.
struct TopicPolicy {
  std::int64_t retention_ms = -1;
  std::int64_t retention_bytes = -1;
  bool compacts = false;
  std::int64_t segment_ms = 604'800'000;

  /// A short segment.ms is one of kSimulatedSegmentMs plus `moving_ms`.
  static TopicPolicy draw(storage::SplitMix& random, std::int64_t moving_ms);
  std::map<std::string, std::string> configs() const;
};

}  // namespace braid::broker
