#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "protocol/base/check.h"
#include "storage/errors.h"
#include "storage/testing/memory_store.h"

namespace braid::broker {

/// A store that has no room, or a slow or broken disk, when a test tells it so.
class NarrowStore final : public storage::MemoryStore {
 public:
  storage::Result<storage::Reservation> reserve(std::size_t size, storage::Purpose purpose) override {
    if (refusal && purpose <= last_refused) return make_error_code(*refusal);
    return MemoryStore::reserve(size, purpose);
  }
  storage::Progress progress() const override {
    storage::Progress now = MemoryStore::progress();
    if (const std::int64_t end = stuck_at.load(); end >= 0) now.written = now.synced = storage::LogPosition{end};
    if (const std::int64_t end = sync_stuck_at.load(); end >= 0) now.synced = storage::LogPosition{end};
    now.waits_for_space = waits_for_space.load();
    return now;
  }
  storage::Result<storage::ReadBatches> read(const storage::ReadPlan& plan) override {
    if (const auto failure = read_failure.load()) return make_error_code(*failure);
    return MemoryStore::read(plan);
  }
  std::optional<storage::StorageErrc> refusal;
  storage::Purpose last_refused = storage::Purpose::kEssential;
  std::atomic<std::optional<storage::StorageErrc>> read_failure{std::nullopt};
  std::atomic<std::int64_t> stuck_at = -1;       // nothing behind it is durable
  std::atomic<std::int64_t> sync_stuck_at = -1;  // nothing behind it is synced
  std::atomic<bool> waits_for_space = false;
};

/// What a start does that had to cut off the log's torn end: every partition that ever had records begins its next
/// epoch. Between two nodes.
inline void raise_epochs(storage::LogStore& store) {
  for (const storage::PartitionId partition : store.partitions()) {
    const auto epochs = store.view(partition).epochs;
    if (epochs.empty()) continue;
    const storage::LeaderEpoch next{epochs.back().epoch.value + 1};
    protocol::check(store.start_epoch(partition, next).has_value(), "an epoch begins");
  }
}

}  // namespace braid::broker
