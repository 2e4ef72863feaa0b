#pragma once

#include <boost/asio/awaitable.hpp>
#include <functional>
#include <map>
#include <vector>

#include "broker/cluster/model/partition_state.h"
#include "broker/partition/partition_registry.h"
#include "storage/relocation/relocating_store.h"

namespace braid::broker {

/// Collects the corrupt batches that any reader of the store meets, including those of startup, so that replication
/// can repair them. Used on the lane.
class DamageWatch {
 public:
  using Report = std::function<void(const ReplicaKey& key, storage::Offset offset)>;

  /// The registry must outlive this object, which must outlive the last read and the lane's last job.
  explicit DamageWatch(PartitionRegistry& registry) : registry_(registry) {}

  /// Must precede the loading of the partitions. If recovery found damage, start() also reads all replicas once,
  /// because recovery cannot always tell whose batches it hit.
  void observe(storage::RelocatingStore& store, bool recovery_found_damage);
  /// Reports what has been found so far, and from now on.
  void start(std::vector<ReplicaKey> replicas, Report report);

 private:
  void found(const ReplicaKey& key, storage::Offset offset);
  boost::asio::awaitable<void> verify_all(std::vector<ReplicaKey> replicas);
  boost::asio::awaitable<void> verify(ReplicaKey key);

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  Report report_;
  std::map<ReplicaKey, storage::Offset> unreported_;  // until start()
  bool verifies_all_ = false;
};

}  // namespace braid::broker
