#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "broker/replication/service/shard_logs.h"
#include "broker/runtime/workers.h"
#include "storage/env/file_system.h"

namespace braid::broker {

/// Saves the records that a replica must drop after an election has lost them, one partition at a time, and logs the
/// outcome. Used on the lane.
class DiscardedRecords {
 public:
  using Finished = std::function<void(const ReplicaKey&)>;

  /// The arguments must outlive this object, which must outlive the last job of the lane.
  DiscardedRecords(PartitionRegistry& registry, ShardLogs& logs, Workers& workers, storage::FileSystem* files,
                   Finished on_finished)
      : registry_(registry), logs_(logs), workers_(workers), files_(files), on_finished_(std::move(on_finished)) {}

  /// The log must not change until the callback.
  void save(const ReplicaKey& key, storage::Offset from);
  void cancel(const ReplicaKey& key) { queue_.erase(key); }

 private:
  struct Saved {
    std::string path;
    storage::Offset end = {};
    std::uint64_t bytes = 0;
  };

  boost::asio::awaitable<void> save_queued();
  boost::asio::awaitable<void> save_one(ReplicaKey key, storage::Offset from);
  /// Appends batches to the file at `saved.path`. An error says why they end before `end`.
  boost::asio::awaitable<protocol::Result<void>> write_batches(ReplicaKey key, storage::Offset end, Saved& saved);

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  ShardLogs& logs_;
  Workers& workers_;
  storage::FileSystem* const files_;
  const Finished on_finished_;
  std::map<ReplicaKey, storage::Offset> queue_;
  std::uint64_t bytes_left_ = 0;
  bool running_ = false;
};

}  // namespace braid::broker
