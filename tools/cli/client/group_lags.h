#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/api/lag_sum.h"
#include "broker/client/groups.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

/// A partition that a group has an offset for, or has assigned.
struct PartitionProgress {
  std::optional<std::int64_t> committed;
  std::optional<std::int64_t> end;
  std::optional<std::int64_t> lag;
  const client::GroupMember* owner = nullptr;

  /// The log has lost records, or the offset was set too high.
  bool is_beyond_end() const { return committed && end && *committed > *end; }
};

/// How far a group has come. As in the broker's metrics, a lag is unknown if the partition's end is, if the offset lies
/// beyond that end, or if a partition of one of the group's topics has records and the group has no offset for it.
struct GroupProgress {
  std::map<std::string, std::map<std::int32_t, PartitionProgress>> topics;
  LagSum lag;
  std::string first_unknown;  // a partition whose lag is unknown, and why
};

/// The result points into `description`. Topics that are deleted or hidden from this user get a warning.
Outcome<GroupProgress> load_group_progress(ClientSession& session, const client::GroupDescription& description);

/// The lag of each group, in order. The offsets of a topic are requested once for all groups. After a failure, of which
/// it warns, the lags that depend on it are unknown.
std::vector<LagSum> load_group_lags(ClientSession& session, const std::vector<client::GroupSummary>& groups);

}  // namespace braid::broker
