#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/coordinator/consumer/consumer_group.h"

namespace braid::broker {

/// A well-formed ConsumerGroupHeartbeat. An absent field has not changed since the member's last heartbeat.
struct ConsumerHeartbeat {
  std::string_view group_id = {};
  std::string_view member_id = {};
  std::int32_t epoch = kJoinEpoch;
  std::optional<std::string_view> instance_id = {};
  std::optional<std::string_view> rack_id = {};
  std::optional<std::chrono::milliseconds> rebalance_timeout = {};
  std::optional<std::span<const std::string_view>> topics = {};
  std::optional<std::string_view> pattern = {};
  std::optional<std::string_view> assignor = {};
  OwnedPartitions owned = {};
  std::string_view client_id = {};
  std::string_view client_host = {};
  const ResolvedPattern* resolved = nullptr;  // the result for stale_pattern(), if that returned one
};

struct ConsumerHeartbeatResult {
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::string message = {};
  std::int32_t epoch = 0;
  std::chrono::milliseconds interval = {};
  std::optional<PartitionsByTopic> assignment = {};  // only if it changed, or the member may have missed it
};

/// The regular expression that should be resolved before this heartbeat, or an empty string. `group` may be null.
std::string stale_pattern(const ConsumerGroup* group, const ConsumerHeartbeat& heartbeat, std::int64_t version);

/// Handles a member that joins, stays or leaves. After an error the group is unchanged.
ConsumerHeartbeatResult apply_heartbeat(ConsumerGroup& group, const ConsumerHeartbeat& heartbeat,
                                        const ConsumerStep& step);

}  // namespace braid::broker
