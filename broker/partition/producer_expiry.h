#pragma once

#include <chrono>

#include "broker/partition/partition_registry.h"

namespace braid::broker {

/// Periodically frees what idle partitions know about expired producers and deleted transactions. Lane only.
class ProducerExpiry final : private Deadline {
 public:
  /// The registry must outlive this object.
  ProducerExpiry(PartitionRegistry& registry, std::chrono::milliseconds interval)
      : registry_(registry), interval_(interval) {}

  void start() { lane_.deadlines().add(*this, lane_.clock().now() + interval_); }

 private:
  void passed() override;

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  const std::chrono::milliseconds interval_;
};

}  // namespace braid::broker
