#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <deque>
#include <vector>

#include "broker/directories/placement/placement_rules.h"

namespace braid::broker {

class ReplicationHooks;

/// Lets the lane's other work run between two rounds. Replication, if there is any, first opens the sessions of the
/// earlier rounds, because the appends of all other partitions share its streams with them.
boost::asio::awaitable<void> yield_between_rounds(const ReplicationHooks* replication);

/// The replicas that DirectoryPlacement has to look at: those of its next round, and a backlog for later rounds.
class PendingReplicas {
 public:
  /// Creating or removing this many partitions takes the lane about 2 ms.
  static constexpr std::size_t kPerRoundMax = 512;
  /// A round that waits for fsyncs and rewrites the ledger's file takes more. Those waits divide it into several turns.
  static constexpr std::size_t round_size(bool has_ledger_file) { return (has_ledger_file ? 4 : 1) * kPerRoundMax; }

  /// Whether the next round has any.
  bool has_next() const { return !next_.empty(); }
  void add(const PartitionName& key);
  /// Removes those of the next round, and returns them sorted and distinct.
  std::vector<PartitionName> take();

  std::size_t backlog_size() const { return backlog_.size(); }
  /// Adds the replicas of a small change to the next round. Returns false if they join the backlog instead, which keeps
  /// the order of the changes, because a deleted topic must free its name for the next one.
  bool add_or_defer(const std::vector<PartitionName>& keys);
  /// Moves the `count` oldest of the backlog to the next round.
  void admit(std::size_t count);

 private:
  std::vector<PartitionName> next_;  // in any order, and possibly repeated
  std::deque<PartitionName> backlog_;
};

}  // namespace braid::broker
