#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>

#include "broker/metadata/service/metadata_log.h"
#include "broker/partition/partition_registry.h"

namespace braid::broker {

/// Periodically frees what idle partitions know about expired producers and deleted transactions. Lane only.
class ProducerExpiry final : private Deadline {
 public:
  /// The references must outlive this object.
  ProducerExpiry(PartitionRegistry& registry, const MetadataLog& metadata, std::chrono::milliseconds interval)
      : registry_(registry), metadata_(metadata), interval_(interval) {}

  void start() { lane_.deadlines().add(*this, lane_.clock().now() + interval_); }

 private:
  void passed() override;
  boost::asio::awaitable<void> prune_all();

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  const MetadataLog& metadata_;
  const std::chrono::milliseconds interval_;
};

}  // namespace braid::broker
