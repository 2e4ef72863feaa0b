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
  /// It is no share group and has committed an offset. A client cannot tell whether a partition is idle, so those that
  /// its members read without an offset count as idle.
  bool may_have_idle_partitions = false;
  std::string first_unknown;  // a partition whose lag is unknown, and why
  /// Why its offsets, or those of one of its topics, could not be loaded. A topic that is deleted or hidden from this
  /// user gets a warning instead.
  std::optional<Failure> failure;
};
using GroupsProgress = std::map<std::string, GroupProgress>;  // by group id

/// The groups that were described and exist.
std::vector<const client::GroupDescription*> existing_groups(
    const client::ResultsByName<std::optional<client::GroupDescription>>& described);

/// Sends a few requests to each broker, however many groups and topics there are. The result points into the groups.
GroupsProgress load_group_progress(ClientSession& session, const std::vector<const client::GroupDescription*>& groups);

/// The lag of each group, in order. After a failure, of which it warns, the lags that depend on it are unknown.
std::vector<LagSum> load_group_lags(ClientSession& session, const std::vector<client::GroupSummary>& groups);

}  // namespace braid::broker
