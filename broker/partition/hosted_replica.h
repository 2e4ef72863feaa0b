#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "broker/partition/partition_registry.h"
#include "broker/replication/machine/ports.h"

namespace braid::broker {

class Replicator;

/// Whether a leader's batch has a valid size and CRC, and as many offsets as its message claims.
bool is_intact(const ReplicaBatch& batch);

/// Applies the Replicator's decisions to one partition. Used on the lane.
class HostedReplica {
 public:
  using Change = ReplicaLogs::Change;

  /// All arguments must outlive this object.
  HostedReplica(PartitionRegistry& registry, Partition& hosted, Replicator& replicator);
  ~HostedReplica() { partition_.replica_ = nullptr; }
  HostedReplica(const HostedReplica&) = delete;
  HostedReplica& operator=(const HostedReplica&) = delete;

  Partition& partition() const { return partition_; }
  ReplicaKey key() const { return {partition_.topic().id, partition_.place().index}; }
  const ReplicaWatermarks& watermarks() const { return watermarks_; }
  /// As in Replicator.
  std::optional<storage::Offset> follower_end(BrokerId follower) const;
  std::int64_t lag() const;
  void request_purge(storage::Offset end);
  /// Whether a reassignment is adding that replica, or this one.
  bool is_adding(BrokerId follower) const { return has_broker(adding_, follower); }
  bool is_being_added() const { return being_added_; }

  void set_state(const PartitionState& state, BrokerId self);
  void set_duty(const ReplicaDuty& duty);
  void set_watermarks(const ReplicaWatermarks& changed);
  /// Waiting fetches are credited with these bytes as the high watermark passes them.
  void add_uncommitted(std::size_t bytes) { uncommitted_bytes_ += bytes; }

  // As in ReplicaLogs. The arguments come from another broker: invalid ones fail with malformed and change nothing.
  Change append(const ReplicaBatch& batch, bool fsync);
  Change advance(storage::EpochStart next);
  /// If the offset lies inside a batch or a gap, the log ends before that, without the new epoch.
  Change truncate(storage::EpochStart next);
  Change reset(storage::EpochStart next);
  protocol::Bytes producer_snapshot() const;
  Change install_producers(protocol::ByteView snapshot);

 private:
  bool may_continue_at(storage::EpochStart next) const;
  storage::Batch to_stored(protocol::ByteView bytes, storage::LeaderEpoch epoch, bool fsync) const;
  void publish_status();

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  Partition& partition_;
  Replicator& replicator_;
  ReplicaDuty duty_;
  ReplicaWatermarks watermarks_;
  std::size_t uncommitted_bytes_ = 0;
  BrokerIds adding_;
  bool being_added_ = false;
  bool recovering_ = false;  // no other replica relies on this log
};

}  // namespace braid::broker
