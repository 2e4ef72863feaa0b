#pragma once

#include <optional>
#include <string>

#include "broker/client/groups.h"

namespace braid::client {

/// None also for a group of another type.
Outcome<std::optional<GroupDescription>> describe_share_group(Connection& coordinator, std::string_view group,
                                                              const Deadline& deadline);

/// Partitions are left out where a number is unknown.
struct ShareOffsets {
  GroupOffsets starts = {};
  GroupOffsets lags = {};
};
Outcome<ShareOffsets> share_offsets(Cluster& cluster, const std::string& group, const Deadline& deadline);
/// Sets start offsets, and creates the group if necessary. Fails while the group has members.
Outcome<> alter_share_offsets(Cluster& cluster, const std::string& group, const GroupOffsets& offsets,
                              const Deadline& deadline);

}  // namespace braid::client
