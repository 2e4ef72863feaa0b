#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "broker/directories/placement/placement_rules.h"

namespace braid::broker {

/// The replicas that DirectoryPlacement has to look at: those of its next round, and a backlog for later rounds.
class PendingReplicas {
 public:
  /// Creating or removing this many partitions takes the lane about 2 ms.
  static constexpr std::size_t kPerRoundMax = 512;

  /// Whether the next round has any.
  bool has_next() const { return !next_.empty(); }
  void add(const PartitionName& key);
  /// Removes those of the next round, and returns them sorted and distinct.
  std::vector<PartitionName> take();

  std::size_t backlog_size() const { return backlog_.size(); }
  /// The backlog keeps the order of the changes, because a deleted topic must free its name for the next one.
  void defer(const std::vector<PartitionName>& keys) { backlog_.insert(backlog_.end(), keys.begin(), keys.end()); }
  /// Moves the `count` oldest of the backlog to the next round.
  void admit(std::size_t count);

 private:
  std::vector<PartitionName> next_;  // in any order, and possibly repeated
  std::deque<PartitionName> backlog_;
};

}  // namespace braid::broker
