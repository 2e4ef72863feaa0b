#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "broker/logging/log_rate.h"
#include "broker/partition/hosted_replica.h"
#include "broker/partition/store_set.h"
#include "broker/replication/machine/ports.h"
#include "broker/replication/service/mapped_chunk.h"

namespace braid::broker {

/// The Replicator's logs, in the broker's stores. Each partition that it is asked about must have a HostedReplica.
class ShardLogs final : public ReplicaLogs {
 public:
  using ReadHandler = std::function<void(std::uint64_t read_id, std::span<const CatchUpBatches>)>;

  /// The references must outlive this object.
  ShardLogs(PartitionRegistry& registry, MappedReads& mapped_reads, ReadHandler on_read)
      : registry_(registry), mapped_reads_(mapped_reads), on_read_(std::move(on_read)) {}

  HostedReplica& replica(const ReplicaKey& key) const;
  /// While the ReadHandler runs, the mappings that its batches may lie in. Otherwise null.
  const std::shared_ptr<const MappedChunk>& mapped_chunk() const { return mapped_chunk_; }
  /// The leader appended up to this position.
  void appended(const HostedStore& store, storage::LogPosition position);
  /// Has the changes so far fsynced, and returns their end as a position of that store.
  storage::LogPosition sync_store(HostedStore& store);
  /// Of the batches that were appended as a follower.
  std::uint64_t received_bytes() const { return received_bytes_; }
  std::uint64_t reassigned_bytes() const { return reassigned_bytes_; }
  /// The activity class of a partition without a coordinator, by the age of its last record. Never 0.
  std::size_t idle_time_class(const ReplicaKey& key) const;

  ReplicaLogView view(const ReplicaKey& key) const override;
  Change append(const ReplicaKey& key, const ReplicaBatch& batch, bool fsync) override;
  Change advance(const ReplicaKey& key, storage::EpochStart next) override;
  Change truncate(const ReplicaKey& key, storage::EpochStart next) override;
  Change reset(const ReplicaKey& key, storage::EpochStart next) override;
  Change trim(const ReplicaKey& key, storage::Offset start) override;
  protocol::Bytes producer_snapshot(const ReplicaKey& key) override { return replica(key).producer_snapshot(); }
  Change install_producers(const ReplicaKey& key, protocol::ByteView snapshot) override;
  storage::LogPosition sync(const ReplicaKey& key) override;
  void start_read(std::uint64_t read_id, std::vector<CatchUpRange> ranges, std::size_t bytes_max) override;

 private:
  struct Read;

  /// Calls `change` with the replica, unless that is paused.
  template <class Function>
  Change apply(const ReplicaKey& key, Function change);
  Change noted(const HostedReplica& hosted, const Change& change);
  void finish(const Read& read);

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  MappedReads& mapped_reads_;
  std::shared_ptr<const MappedChunk> mapped_chunk_;
  const ReadHandler on_read_;
  std::array<storage::LogPosition, kHostedStoresMax> changes_end_{};  // by store
  std::uint64_t received_bytes_ = 0;
  std::uint64_t reassigned_bytes_ = 0;
  LogRate error_rate_;
};

}  // namespace braid::broker
