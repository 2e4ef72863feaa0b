#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <optional>
#include <utility>

#include "protocol/base/result.h"
#include "protocol/base/uuid.h"

namespace braid::broker {

class HostedStore;
class Partition;

/// Decides which directory holds each local replica of a broker that has several. LocalReplicas leaves the creation and
/// removal of replicas to it. Lane only.
class ReplicaPlacement {
 public:
  using Key = std::pair<protocol::Uuid, std::int32_t>;
  /// The copy that will replace a replica when its move completes.
  struct FutureReplica {
    const HostedStore* store = nullptr;
    std::int64_t size_bytes = 0;
    std::int64_t lag = 0;  // in offsets
  };

  /// As in LocalReplicas.
  virtual boost::asio::awaitable<protocol::Result<void>> open() = 0;
  /// The metadata of this partition has changed.
  virtual void update(const Key& key) = 0;
  /// Waits until the changes so far are durable. Fails with disk_full or failed.
  virtual boost::asio::awaitable<protocol::Result<void>> reconciled() = 0;

  /// Null if the partition is not open.
  virtual const Partition* find(const Key& key) const = 0;
  /// Starts to move the partition in the background, or cancels its move if it is in `target` already.
  virtual void move(const Partition& partition, HostedStore& target) = 0;
  /// Nothing unless the partition is being moved or waits for its turn.
  virtual std::optional<FutureReplica> future_replica(const Partition& partition) const = 0;
  /// Whether its records are being copied, so that the cleaner must leave them alone.
  virtual bool is_being_copied(const Partition& partition) const = 0;

 protected:
  ~ReplicaPlacement() = default;
};

}  // namespace braid::broker
