#pragma once

#include <boost/intrusive/list.hpp>
#include <boost/system/error_code.hpp>
#include <cstdint>

#include "storage/types.h"

namespace braid::broker {

class Partition;

/// What this broker's replica of a partition may do. On a single broker it is always the leader.
enum class ReplicaRole : std::uint8_t {
  kLeader,
  kReadOnlyLeader,  // during a hand-over, or while it stands in for the leader of an async topic
  kFollower,        // also while there is no leader
};

/// Who must hold a batch before it is acknowledged.
enum class Acks : std::uint8_t { kLeader, kAll };

/// What replication has decided about a local replica. The defaults describe a single broker.
struct ReplicaStatus {
  ReplicaRole role = ReplicaRole::kLeader;
  bool has_other_replicas = false;
  bool has_enough_replicas = true;        // for acks=all
  bool high_watermark_is_known = true;    // false while it may be below the previous leader's (KIP-207)
  bool replicates_synchronously = false;  // acks=all waits for the high watermark, not only for the local log
  bool requires_fsync = false;            // whatever the topic's settings say
  storage::LeaderEpoch epoch = {};
  bool operator==(const ReplicaStatus&) const = default;
};

/// Hears when a partition becomes writable on this broker, and when that ends. A new epoch is a loss followed by a
/// gain. Creating and removing a writable partition count too. Called on the lane.
class LeadershipListener {
 public:
  virtual void leadership_gained(Partition& partition) = 0;
  virtual void leadership_lost(Partition& partition) = 0;

 protected:
  ~LeadershipListener() = default;
};

/// Waits on the lane until records are below the high watermark. Destroying it cancels the wait.
class CommitWaiter
    : public boost::intrusive::list_base_hook<boost::intrusive::tag<struct CommitWaiterList>,
                                              boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
 public:
  using CommitHook = boost::intrusive::list_base_hook<boost::intrusive::tag<CommitWaiterList>,
                                                      boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

  /// Called once. After an error the records may still be committed: not_leader, not_enough_replicas_after_append, or
  /// StorageErrc::failed.
  virtual void committed(const boost::system::error_code& error) = 0;

 protected:
  ~CommitWaiter() = default;

 private:
  friend class Partition;
  storage::Offset awaited_end_;
};

}  // namespace braid::broker
