#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "broker/coordinator/consumer/consumer_group.h"
#include "broker/coordinator/runtime/limits.h"

namespace braid::broker {

/// What the broker's configuration says about groups.
struct GroupSettings {
  std::chrono::milliseconds session_timeout_min{6'000};
  std::chrono::milliseconds session_timeout_max{1'800'000};
  std::chrono::milliseconds initial_rebalance_delay{3'000};
  std::size_t size_max = 2'147'483'647;
  std::size_t offset_metadata_length_max = 4096;               // as Java counts: UTF-16 units
  std::size_t decision_bytes_max = kCoordinatorBatchBytesMax;  // of records
  std::int64_t offsets_retention_ms = std::int64_t{10'080} * 60'000;
  bool stores_topic_ids = false;  // with offsets, which takes a record version that older tools do not know
  ConsumerGroupSettings consumer = {};

  bool allows_session(std::chrono::milliseconds timeout) const {
    return session_timeout_min <= timeout && timeout <= session_timeout_max;
  }
};

}  // namespace braid::broker
