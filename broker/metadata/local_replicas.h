#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "broker/metadata/metadata_change.h"
#include "broker/metadata/replica_placement.h"
#include "broker/metadata/state.h"
#include "broker/partition/partition_registry.h"

namespace braid::broker {

class MetadataLog;

/// Keeps the open partitions equal to the replicas that the metadata assigns to this broker. Runs on the lane.
class LocalReplicas {
 public:
  using Key = std::pair<protocol::Uuid, std::int32_t>;
  using Epochs = std::map<Key, std::int32_t>;
  using CreatedLate = std::function<void(const std::set<protocol::Uuid>& topics)>;

  /// The registry and the state must outlive this object. `created_late` reports replicas that had to wait for log
  /// space.
  LocalReplicas(PartitionRegistry& registry, const MetadataState& state, CreatedLate created_late)
      : registry_(registry), state_(state), created_late_(std::move(created_late)) {}

  /// At startup: opens or creates the assigned replicas, and removes all others. Fails with disk_full or failed.
  boost::asio::awaitable<protocol::Result<void>> open();
  /// The leader epochs above 0 that replicas had when they were opened. Any thread.
  std::shared_ptr<const Epochs> opening_epochs() const { return epochs_.load(); }
  /// As in PartitionRegistry. Any thread.
  std::shared_ptr<const PartitionRegistry::Keys> offline() const { return registry_.offline(); }

  /// With several directories, before open(). The placement must stay alive while the lane runs.
  void use_placement(ReplicaPlacement& replacement) { placement_ = &replacement; }
  /// Null with one directory.
  ReplicaPlacement* placement() const { return placement_; }
  /// Announces the replicas that the placement has opened.
  void opened(std::span<Partition* const> partitions);

  /// Creates, reconfigures and removes replicas. What finds no space in the log is retried in the background.
  void update(const MetadataChange& change);
  /// Waits for those retries. Returns the position at which everything is durable, or disk_full or failed.
  boost::asio::awaitable<protocol::Result<storage::LogPosition>> reconciled();

 private:
  void note_epochs(std::span<Partition* const> partitions);
  void enqueue(const MetadataImage& image, const Key& key);
  protocol::Result<void> reconcile_pending(std::set<protocol::Uuid>& topics);
  protocol::Result<storage::LogPosition> reconcile(const MetadataImage& image, const Key& key);
  boost::asio::awaitable<void> retry();

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  const MetadataState& state_;
  const CreatedLate created_late_;
  Published<Epochs> epochs_{std::make_shared<const Epochs>()};
  ReplicaPlacement* placement_ = nullptr;
  std::deque<Key> pending_;  // removals first, because they free space and names
  storage::LogPosition end_position_;
  bool retrying_ = false;
};

/// Where a new replica of the partition begins.
storage::Offset first_offset(const TopicImage& topic, std::int32_t index);
/// Null with one directory.
ReplicaPlacement* placement_of(MetadataLog& metadata);
/// Whether cordoned.log.dirs keeps new partitions out of the directory.
bool is_cordoned(const MetadataImage& image, std::string_view directory);

}  // namespace braid::broker
