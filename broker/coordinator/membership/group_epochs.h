#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <string_view>

#include "broker/coordinator/membership/group_environment.h"
#include "protocol/base/clock.h"

namespace braid::broker {

// Member epochs with a meaning of their own.
inline constexpr std::int32_t kJoinEpoch = 0;
inline constexpr std::int32_t kLeaveEpoch = -1;
inline constexpr std::int32_t kStaticLeaveEpoch = -2;  // the instance will return, and keeps its partitions meanwhile

/// The stored epochs of a group whose assignment the coordinator computes.
struct GroupEpochs {
  std::int32_t epoch = 1;          // rises when the members, their subscriptions or their topics change
  std::int64_t metadata_hash = 0;  // of the subscribed topics in that epoch
  std::int32_t target_epoch = 1;   // the epoch for which the members' targets were computed
  std::int64_t target_timestamp = 0;

  void raise_epoch(std::int64_t hash) {
    epoch = epoch == std::numeric_limits<std::int32_t>::max() ? 1 : epoch + 1;
    metadata_hash = hash;
  }
  /// The target is out of date, and the assignment interval has passed.
  bool target_is_due(protocol::WallTime now, std::chrono::milliseconds interval) const {
    const bool clock_went_back = now.milliseconds < target_timestamp;  // or the last coordinator's was ahead
    const bool interval_passed = now.milliseconds - interval.count() >= target_timestamp;
    return target_epoch != epoch && (interval_passed || clock_went_back);
  }
  /// With timestamp 0, the next target does not wait for the assignment interval.
  void mark_target_current(std::int64_t timestamp) {
    target_epoch = epoch;
    target_timestamp = timestamp;
  }
};

/// A hash of the ids and sizes of those named topics that exist. It is stored, so it must be the same in every build.
template <class SortedNames>
std::int64_t topics_hash(const SortedNames& names, const GroupEnvironment& environment) {
  constexpr std::uint64_t kFnvPrime = 0x100000001B3;
  std::uint64_t hash = 0;
  for (const std::string_view name : names) {
    const auto topic = environment.find_topic(name);
    if (!topic) continue;
    for (const auto byte : topic->id.bytes) hash = (hash ^ static_cast<std::uint64_t>(byte)) * kFnvPrime;
    hash = (hash ^ static_cast<std::uint64_t>(topic->partition_count)) * kFnvPrime;
  }
  return static_cast<std::int64_t>(hash);
}

}  // namespace braid::broker
