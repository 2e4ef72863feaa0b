#include "tools/bench/client/frames.h"

#include <algorithm>
#include <array>

namespace braid::bench {

Outcome<> require_no_error(std::string_view action, protocol::ErrorCode code, std::optional<std::string_view> message) {
  const Outcome<> outcome = client::require_no_error(action, code, message);
  if (outcome.has_value()) return {};
  using enum protocol::ErrorCode;
  constexpr std::array kDuringFailover = {kNotLeaderOrFollower,          kLeaderNotAvailable, kUnknownTopicOrPartition,
                                          kReplicaNotAvailable,          kOffsetNotAvailable, kNotEnoughReplicas,
                                          kNotEnoughReplicasAfterAppend, kRequestTimedOut};
  return Failure{outcome.error().message, std::ranges::count(kDuringFailover, code) > 0, code};
}

}  // namespace braid::bench
