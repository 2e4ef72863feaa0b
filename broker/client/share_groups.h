#pragma once

#include <string>

#include "broker/client/groups.h"

namespace braid::client {

/// Partitions are left out where the start offset is unknown.
Outcome<GroupOffsets> share_start_offsets(Cluster& cluster, const std::string& group, const Deadline& deadline);
/// Sets start offsets, and creates the group if necessary. Fails while the group has members.
Outcome<> alter_share_offsets(Cluster& cluster, const std::string& group, const GroupOffsets& offsets,
                              const Deadline& deadline);

}  // namespace braid::client
