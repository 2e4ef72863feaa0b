#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "broker/partition/producers/producer_table.h"

namespace braid::broker {

/// What a partition knows about one producer id.
struct ProducerEntry {
  std::int16_t epoch = protocol::kNoProducerEpoch;
  std::uint8_t batch_count = 0;
  std::int32_t coordinator_epoch = -1;                                    // of its last marker
  std::array<RememberedBatch, ProducerTable::kBatchesKept> batches = {};  // of this epoch, oldest first
  std::int64_t written_at_ms = 0;
  storage::Offset last_offset{-1};  // of its last batch or marker
  std::int64_t last_timestamp = protocol::kNoTimestamp;
  std::optional<storage::Offset> transaction_first = {};  // set while a transaction is open

  const RememberedBatch& newest() const { return batches[batch_count - 1U]; }
  bool ends_with_marker() const {
    return batch_count == 0 || newest().base.value + newest().last_offset_delta < last_offset.value;
  }

  void enter_epoch(std::int16_t next) {
    if (epoch != next) batch_count = 0;
    epoch = next;
  }
  void remember(const RememberedBatch& batch);
};

}  // namespace braid::broker
