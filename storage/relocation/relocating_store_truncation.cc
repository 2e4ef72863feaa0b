// Truncating and resetting a partition of a RelocatingStore.
#include <algorithm>
#include <utility>

#include "storage/errors.h"
#include "storage/relocation/relocating_store.h"

namespace braid::storage {

std::uint32_t RelocatingStore::truncations(PartitionId partition) const {
  const Tracked* const tracked = find_tracked(partition);
  return tracked == nullptr ? 0 : tracked->truncations;
}

Result<LogPosition> RelocatingStore::truncate(PartitionId partition, Offset end, NextEpoch epoch) {
  if (!layout_->contains(partition)) return make_error_code(StorageErrc::unknown_partition);
  Tracked& tracked = track(partition);
  const bool has_segments = tracked.entry != nullptr && !tracked.entry->segments.empty();
  const Offset start = has_segments ? tracked.entry->start : tracked.inner_cut.offset;
  if (end < start) return make_error_code(StorageErrc::offset_out_of_range);
  const Offset kept_as_of = inner_.view(partition).kept_as_of;
  LogPosition position;
  if (end >= tracked.inner_cut.offset) {
    // The log start may lie inside the first dropped batch, so a deferred trim cannot wait.
    if (!has_segments) TRY_DO(inner_.trim(partition, start));
    TRY(position, noted(inner_.truncate(partition, end, epoch)));
    ++tracked.truncations;
    if (kept_as_of <= inner_.view(partition).end) return position;
  } else {
    TRY(RelocationEntry changed, truncated_entry(partition, end));
    if (changed.boundary != end) epoch.reset();
    if (changed.segments.empty()) return reset(partition, start, epoch);
    const Offset boundary = changed.boundary;
    TRY(position, restart_inner(partition, std::move(changed), boundary, epoch));
  }
  inner_.keep_state(partition, start, {});  // the wrapped store would name the boundary
  note_discarded_state(partition);
  return position;
}

Result<LogPosition> RelocatingStore::reset(PartitionId partition, Offset start, NextEpoch epoch) {
  if (const Tracked* const tracked = find_tracked(partition); tracked != nullptr && tracked->entry != nullptr)
    return restart_inner(partition, {.key = tracked->entry->key, .generation = tracked->entry->generation + 1}, start,
                         epoch);
  TRY(const LogPosition position, noted(inner_.reset(partition, start, epoch)));
  track_anew(partition);
  return position;
}

Result<RelocationEntry> RelocatingStore::truncated_entry(PartitionId partition, Offset end) {
  RelocationEntry changed = entry(partition);
  auto& segments = changed.segments;
  std::erase_if(segments, [&](const RelocatedSegment& segment) { return segment.info.base >= end; });
  if (!segments.empty() && segments.back().info.end > end) {
    TRY(segments.back().info, files_.prefix(changed.key, segments.back(), end));
    if (segments.back().info.bytes == 0 || segments.back().info.end <= changed.start) segments.pop_back();
  }
  changed.boundary = segments.empty() ? changed.start : segments.back().info.end;
  std::erase_if(changed.epochs, [&](const EpochStart& epoch) { return epoch.start >= changed.boundary; });
  changed.compaction.clean_end = std::min(changed.compaction.clean_end, changed.boundary);
  changed.age_mark.end = std::min(changed.age_mark.end, changed.boundary);
  ++changed.generation;
  changed.truncates = true;
  return changed;
}

// Both layouts make the entry durable before the reset. If only the entry survives a crash, restore() does the reset.
Result<LogPosition> RelocatingStore::restart_inner(PartitionId partition, RelocationEntry changed, Offset start,
                                                   NextEpoch epoch) {
  TRY(const Bytes encoded, encode_relocation_batch(changed, {}));
  TRY_DO(
      reserve(entry_bytes(encoded.size()) + 3 * entry_bytes(0), Purpose::kEssential));  // there is space for both steps
  TRY_DO(noted(catalog_.append(changed)));
  unrecorded_.insert(partition);
  TRY(const LogPosition position, noted(inner_.reset(partition, start, epoch)));
  unrecorded_.erase(partition);

  segment_truncations_.fetch_add(1);
  unswept_.insert(changed.key);
  changed.truncates = false;
  track_anew(partition);
  install(partition, std::move(changed), LogPosition{0}, std::nullopt);
  return position;
}

void RelocatingStore::track_anew(PartitionId partition) {
  const std::uint32_t count = truncations(partition) + 1;
  std::erase_if(deferred_trims_, [&](const DeferredTrim& each) { return each.partition == partition; });
  tracked_.erase(partition);
  undated_ends_.erase(partition);
  note_discarded_state(partition);
  ++deletions_;
  track(partition).truncations = count;
}

}  // namespace braid::storage
