#include "storage/relocation/relocation_catalog.h"

#include <string>
#include <utility>

#include "storage/errors.h"
#include "storage/layout/offline_store.h"
#include "storage/relocation/limits.h"

namespace braid::storage {

Result<void> RelocationCatalog::load(RelocationEntries entries) {
  for (auto& [key, recorded] : entries) {
    if (const auto partition = inner_.find(key.topic, key.queue)) {
      TRY_DO(restore(*partition, std::move(recorded)));
    } else {
      removed_generations_[key] = recorded.generation;
    }
  }
  return protocol::ok();
}

Result<void> RelocationCatalog::replace(const RelocationEntries& entries) {
  OfflineStore offline(inner_);
  TRY_DO(offline.retry([&] { return create(); }));
  const Offset old_end = inner_.view(*partition_).end;
  bool is_first = true;  // a damaged length would hide the batches that follow it in the same segment
  for (const RelocationEntries::value_type& each : entries) {
    TRY_DO(offline.retry([&] { return append(each.second, is_first); }));
    is_first = false;
  }
  TRY_DO(drain());
  TRY_DO(offline.retry([&] { return inner_.trim(*partition_, old_end); }));
  return drain();
}

Result<void> RelocationCatalog::drain() {
  inner_.request_sync();
  TRY_DO(OfflineStore(inner_).work());
  return protocol::ok();
}

Result<LogPosition> RelocationCatalog::create() {
  if (partition_) return LogPosition{0};
  TRY(const Created created, inner_.create({kRelocationTopicId, std::string(kRelocationTopic), QueueId{0}, Offset{0}}));
  partition_ = created.partition;
  return changes_.note(created.end_position);
}

Result<LogPosition> RelocationCatalog::append(const RelocationEntry& entry, bool starts_segment, Purpose purpose) {
  TRY_DO(create());
  const protocol::WallTime now = clock_.wall_now();
  TRY(const Bytes bytes, encode_relocation_batch(entry, now));
  TRY(Reservation reservation, inner_.reserve(inner_.entry_bytes(bytes.size()), purpose));
  const auto epochs = inner_.view(*partition_).epochs;
  Batch batch;
  batch.bytes = bytes;
  batch.epoch = epochs.empty() ? LeaderEpoch{0} : epochs.back().epoch;
  batch.now = now;
  batch.segments.bytes = starts_segment ? 1 : kRelocatedSegmentBytesMin;
  return changes_.note(inner_.append(*partition_, batch, reservation).end_position);
}

Result<void> RelocationCatalog::restore(PartitionId partition, RelocationEntry recorded) {
  const PartitionView inner = inner_.view(partition);
  const bool joins = inner.start <= recorded.boundary && recorded.boundary <= inner.end;
  if (std::exchange(recorded.truncates, false) && !joins) {
    TRY_DO(drain());
    TRY_DO(inner_.reset(partition, recorded.boundary));  // a crash interrupted the truncation
    inner_.keep_state(partition, recorded.start, {});
    table_.install(partition, std::move(recorded));
    return drain();
  }
  if (!recorded.segments.empty() && !joins) return make_error_code(StorageErrc::corrupt);
  if (recorded.boundary > inner.end) {
    // A trim reached the disk before the records it deleted. Their offsets will be assigned again.
    TRY_DO(record(partition, {.key = recorded.key, .start = inner.end, .boundary = inner.end}, std::nullopt));
    return drain();
  }
  table_.install(partition, std::move(recorded));
  return protocol::ok();
}

Result<LogPosition> RelocationCatalog::record(PartitionId partition, RelocationEntry changed,
                                              std::optional<std::int64_t> dead_bytes) {
  TRY(const LogPosition position, append(changed));
  table_.install(partition, std::move(changed), position, dead_bytes);
  return position;
}

// Both layouts make the entry durable before the reset. If only the entry survives a crash, restore() does the reset.
Result<LogPosition> RelocationCatalog::record_reset(PartitionId partition, RelocationEntry changed, Offset start,
                                                    NextEpoch epoch) {
  TRY(const Bytes encoded, encode_relocation_batch(changed, {}));
  const std::size_t both_steps_bytes = inner_.entry_bytes(encoded.size()) + 3 * inner_.entry_bytes(0);
  TRY_DO(changes_.note_reservation(inner_.reserve(both_steps_bytes, Purpose::kEssential)));
  TRY_DO(append(changed));
  failed_resets_.insert(partition);
  TRY(const LogPosition position, changes_.note(inner_.reset(partition, start, epoch)));
  failed_resets_.erase(partition);
  changed.truncates = false;
  table_.note_reset(partition, std::move(changed));
  return position;
}

Result<Created> RelocationCatalog::create_partition(const PartitionSpec& spec) {
  const auto removed = removed_generations_.find({spec.topic, spec.queue});
  if (removed == removed_generations_.end()) return inner_.create(spec);
  // A replica has been assigned here again. A restart must not give it the segments of its predecessor.
  RelocationEntry blank{.key = removed->first, .generation = removed->second + 1};
  TRY_DO(append(blank));
  TRY(const Created created, inner_.create(spec));
  removed_generations_.erase(removed);
  table_.install(created.partition, std::move(blank));
  return created;
}

Result<LogPosition> RelocationCatalog::remove_partition(PartitionId partition) {
  TRY(const LogPosition position, changes_.note(inner_.remove(partition)));
  if (const auto* const tracked = table_.find(partition); tracked != nullptr && tracked->entry != nullptr)
    removed_generations_[tracked->entry->key] = tracked->entry->generation;
  table_.note_removal(partition);
  return position;
}

bool RelocationCatalog::is_bloated() const {
  if (!partition_) return false;
  const PartitionView catalog = inner_.view(*partition_);
  return catalog.end.value - catalog.start.value > 2 * table_.size() + kCatalogSlackEntries;
}

Result<LogPosition> RelocationCatalog::rewrite(PartitionId partition) {
  const auto* const tracked = table_.find(partition);
  if (tracked == nullptr || tracked->entry == nullptr) return LogPosition{0};
  const Offset durable_start = inner_.view(partition).start;
  if (durable_start > tracked->entry->boundary && durable_start >= tracked->entry->age_mark.end) {
    // Until the catalog has been trimmed, a restart finds the old entry, which a reset or removal must supersede.
    return LogPosition{0};
  }
  // A rewrite can wait for space, but an entry whose reset has failed must not stay the last one.
  return append(*tracked->entry, false, failed_resets_.contains(partition) ? Purpose::kEssential : Purpose::kUpkeep);
}

void RelocationCatalog::revoke_failed_resets() {
  std::erase_if(failed_resets_, [this](PartitionId partition) { return rewrite(partition).has_value(); });
}

}  // namespace braid::storage
