#pragma once

#include <boost/intrusive/list.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "broker/partition/deadlines.h"
#include "broker/partition/producers/producer_table.h"
#include "broker/partition/replica_role.h"
#include "broker/partition/retention_floors.h"
#include "broker/partition/topic_counters.h"
#include "broker/partition/topic_settings.h"
#include "protocol/base/result.h"
#include "storage/log_store.h"

namespace braid::broker {

class Partition;
class HostedReplica;
class HostedStore;
struct RemotePartition;

/// Wants to know when a partition has news: records became visible, its start moved, or it is gone. Ends its interest
/// by being destroyed. The lane's.
class Follower : public boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
 public:
  /// `bytes` of records became visible; 0 for other news.
  virtual void partition_changed(std::size_t bytes) = 0;
  /// The partition is about to end; nobody may touch it afterwards.
  virtual void partition_removed() = 0;

 protected:
  ~Follower() = default;
};

/// What the partitions of a topic have in common; ends with the last of them. The lane's.
struct PartitionedTopic {
  storage::TopicId id;
  std::string name;
  std::shared_ptr<const TopicSettings> settings;
  TopicCounters counters{};
  bool replicated = false;  // in a cluster, all but the local copy of the metadata
  TopicActivity activity{};
};

/// What the broker keeps of one partition besides its records: how far readers see, its producers, its readers. There
/// are tens of thousands, most of them idle: what few have takes no place in it. The lane's, as a whole.
class Partition : public boost::intrusive::list_base_hook<boost::intrusive::tag<struct UnkeptPartitions>,
                                                          boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
 public:
  /// Its place among those that the ProducerKeeper has to look at.
  using UnkeptHook = boost::intrusive::list_base_hook<boost::intrusive::tag<UnkeptPartitions>,
                                                      boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

  struct Place {
    std::int32_t index = 0;       // in its topic
    storage::PartitionId stored;  // in the store
  };

  /// `host` is null only in tests that use no store.
  Partition(std::shared_ptr<PartitionedTopic> topic, HostedStore* host, Place place, storage::Offset high_watermark,
            storage::LeaderEpoch epoch);

  const PartitionedTopic& topic() const { return *topic_; }
  const Place& place() const { return place_; }
  /// The store that holds it. It changes when the partition is moved to another directory.
  HostedStore& store() const { return *store_; }
  /// Valid until the next call to the store.
  storage::PartitionView view() const;
  /// While a move to another directory is being completed, changes to the log fail with not_yet.
  bool is_paused() const { return paused_; }
  void set_paused(bool paused) { paused_ = paused; }
  const ReplicaStatus& status() const { return status_; }
  /// On a single broker it is raised only when the store is opened.
  storage::LeaderEpoch leader_epoch() const { return status_.epoch; }
  /// Includes a read-only leader.
  bool is_leader() const { return status_.role != ReplicaRole::kFollower; }
  bool is_writable() const { return status_.role == ReplicaRole::kLeader; }
  bool has_other_replicas() const { return status_.has_other_replicas; }
  /// How durable an append must be on this broker before it counts.
  storage::Durability durability() const {
    return status_.requires_fsync ? storage::Durability::kSynced : settings().durability;
  }
  /// Fails with not_leader or not_enough_replicas.
  protocol::Result<void> check_writable(Acks acks) const;
  /// A client that knows the partition by this epoch may use it; -1: it does not say. fenced_leader_epoch,
  /// unknown_leader_epoch (KIP-320).
  protocol::Result<void> check_leader_epoch(std::int32_t known) const;
  const TopicSettings& settings() const { return *topic_->settings; }
  TopicCounters& counters() { return topic_->counters; }
  TopicActivity& activity() { return topic_->activity; }

  /// Readers see the records below it: those that no failure can take back.
  storage::Offset high_watermark() const { return high_watermark_; }
  /// It never falls. `bytes`: of the records that become visible.
  void raise_high_watermark(storage::Offset end, std::size_t bytes);
  /// Notifies the waiter, possibly at once, when the records below `end` are below the high watermark. They must
  /// be in the log of the current leader epoch, so call it in the job that appended them, or check the epoch.
  void await_commit(storage::Offset end, CommitWaiter& waiter);
  /// Every assigned replica holds the log below it. Never above the high watermark.
  storage::Offset replicated_end() const;
  /// Null on a single broker, and until replication has taken the partition over.
  HostedReplica* replica() const { return replica_; }
  /// The log start moved, or something else that readers look at.
  void changed();
  void removed();

  /// read_committed readers see the records below it. After DeleteRecords it may be below the log start.
  storage::Offset last_stable_offset() const;

  /// The log start that clients see. In a tiered topic it may be below or above view().start, the local start.
  storage::Offset log_start() const { return settings().remote == nullptr ? view().start : tiered_log_start(); }
  /// The committed remote state, which is valid until the metadata changes. Null if there is none.
  const RemotePartition* remote() const;
  /// The bytes of all batches that were appended since the partition was opened.
  std::int64_t appended_bytes() const { return appended_bytes_; }
  /// The log start that tiering should commit for a mirrored partition.
  storage::Offset requested_start() const { return requested_start_; }
  void request_start(storage::Offset start) { requested_start_ = start; }

  RetentionFloors& retention_floors() { return retention_floors_; }
  const RetentionFloors& retention_floors() const { return retention_floors_; }

  ProducerTable& producers() { return producers_; }
  const ProducerTable& producers() const { return producers_; }
  /// Applies a batch of the log that has a producer id to producers(), as ProducerTable::apply() or apply_mirrored().
  void apply_to_producers(const protocol::RecordBatch& batch, storage::Offset base, storage::LogPosition end_position,
                          protocol::WallTime now, bool reversible);
  storage::FlushCount& flush_count() { return flush_count_; }
  /// The store's deadline for flush.ms; null: not needed yet.
  std::unique_ptr<Deadline>& sync_due() { return sync_due_; }
  void follow(Follower& follower) { followers_.push_back(follower); }

 private:
  friend class PartitionRegistry;
  friend class HostedReplica;
  friend class HostedStore;
  using CommitWaiters = boost::intrusive::list<CommitWaiter, boost::intrusive::base_hook<CommitWaiter::CommitHook>,
                                               boost::intrusive::constant_time_size<false>>;
  using Followers = boost::intrusive::list<Follower, boost::intrusive::constant_time_size<false>>;

  storage::Offset tiered_log_start() const;
  void release_commit_waiters(storage::Offset end);
  void fail_commit_waiters(const boost::system::error_code& error);

  const std::shared_ptr<PartitionedTopic> topic_;
  HostedStore* store_;
  Place place_;
  ReplicaStatus status_;
  bool paused_ = false;
  HostedReplica* replica_ = nullptr;
  CommitWaiters commit_waiters_;  // by offset
  storage::Offset high_watermark_;
  RetentionFloors retention_floors_;
  storage::Offset requested_start_{0};
  std::int64_t appended_bytes_ = 0;
  ProducerTable producers_;
  storage::FlushCount flush_count_;
  std::unique_ptr<Deadline> sync_due_;
  Followers followers_;
};

}  // namespace braid::broker
