#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>

#include "broker/metadata/metadata_change.h"
#include "protocol/base/result.h"
#include "protocol/messages/entity.h"
#include "storage/types.h"

namespace braid::broker {

/// Keeps the open partitions equal to the replicas that the metadata assigns to this broker. The metadata opens no
/// topic's partition itself: broker/directories implements this interface. Lane only.
class LocalReplicas {
 public:
  /// At startup: opens or creates the assigned replicas, and removes all others. Fails with disk_full or failed.
  virtual boost::asio::awaitable<protocol::Result<void>> open() = 0;
  /// Creates, reconfigures and removes replicas. Whatever has to wait for a disk continues in the background.
  virtual void update(const MetadataChange& change) = 0;
  /// Waits for that background work. The changes so far are durable once the metadata store is fsynced up to the
  /// returned position. Fails with disk_full or failed.
  virtual boost::asio::awaitable<protocol::Result<storage::LogPosition>> reconciled() = 0;
  /// The replicas of large changes whose creation or removal has not begun, and so has taken no space yet.
  virtual std::size_t backlog_size() const = 0;

  /// No directory, online or not, knows a producer id from this one on, even if the metadata is from a backup.
  virtual std::int64_t first_new_producer_id() = 0;
  /// Whether a directory knows the producer in an epoch above the coordinator's `epoch`, or is offline and might.
  virtual bool may_know_later_epoch(protocol::ProducerId id, std::int16_t epoch) = 0;

 protected:
  ~LocalReplicas() = default;
};

}  // namespace braid::broker
