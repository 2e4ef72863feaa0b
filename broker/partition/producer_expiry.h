#pragma once

#include <chrono>

#include "broker/partition/shard.h"

namespace braid::broker {

/// Periodically frees what idle partitions know about expired producers and deleted transactions. Lane only.
class ProducerExpiry final : private Deadline {
 public:
  /// The shard must outlive this object.
  ProducerExpiry(Shard& shard, std::chrono::milliseconds interval) : shard_(shard), interval_(interval) {}

  void start() { shard_.deadlines().add(*this, shard_.clock().now() + interval_); }

 private:
  void passed() override;

  Shard& shard_;
  const std::chrono::milliseconds interval_;
};

}  // namespace braid::broker
