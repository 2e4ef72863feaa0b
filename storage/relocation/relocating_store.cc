// The state of a RelocatingStore and its changes. Reads are in relocating_store_reads.cc.
#include "storage/relocation/relocating_store.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "protocol/records/record_batch.h"
#include "storage/background_work.h"
#include "storage/errors.h"
#include "storage/relocation/limits.h"

namespace braid::storage {

Result<std::unique_ptr<RelocatingStore>> RelocatingStore::open(std::unique_ptr<LayoutSpace> space,
                                                               const protocol::Clock& clock) {
  std::unique_ptr<RelocatingStore> store(new RelocatingStore(std::move(space), clock));
  TRY(store->unswept_, store->files_.list_partitions());
  if (!store->unswept_.empty() && !store->catalog_.partition()) return make_error_code(StorageErrc::corrupt);
  TRY(RelocationEntries entries, store->catalog_.load());
  for (auto& [key, recorded] : entries) {
    if (const auto partition = store->find(key.topic, key.queue)) {
      TRY_DO(store->restore(*partition, std::move(recorded)));
    } else {
      store->removed_generations_[key] = recorded.generation;
    }
  }
  return store;
}

Result<void> RelocatingStore::restore(PartitionId partition, RelocationEntry recorded) {
  const PartitionView inner = inner_.view(partition);
  const bool joins = inner.start <= recorded.boundary && recorded.boundary <= inner.end;
  if (std::exchange(recorded.truncates, false) && !joins) {
    TRY_DO(catalog_.drain());
    TRY_DO(inner_.reset(partition, recorded.boundary));  // a crash interrupted the truncation
    inner_.keep_state(partition, recorded.start, {});
    install(partition, std::move(recorded), LogPosition{0}, std::nullopt);
    return catalog_.drain();
  }
  if (!recorded.segments.empty() && !joins) return make_error_code(StorageErrc::corrupt);
  if (recorded.boundary > inner.end) {
    // A trim reached the disk before the records it deleted. Their offsets will be assigned again.
    TRY_DO(record(partition, {.key = recorded.key, .start = inner.end, .boundary = inner.end}, std::nullopt));
    return catalog_.drain();
  }
  install(partition, std::move(recorded), LogPosition{0}, std::nullopt);
  return protocol::ok();
}

const RelocatingStore::Tracked* RelocatingStore::find_tracked(PartitionId partition) const {
  const auto found = tracked_.find(partition);
  return found == tracked_.end() ? nullptr : &found->second;
}

RelocatingStore::Tracked& RelocatingStore::track(PartitionId partition) {
  const auto [place, is_new] = tracked_.try_emplace(partition);
  if (is_new) place->second.inner_cut.offset = place->second.inner_start = inner_.view(partition).start;
  return place->second;
}

RelocationEntry RelocatingStore::entry(PartitionId partition) const {
  const Tracked* const tracked = find_tracked(partition);
  const PartitionView current = view(partition);
  RelocationEntry result = tracked != nullptr && tracked->entry != nullptr ? *tracked->entry : RelocationEntry{};
  result.key = {current.topic, current.queue};
  result.epochs.assign(current.epochs.begin(), current.epochs.end());
  if (result.segments.empty()) result.trim(tracked != nullptr ? tracked->inner_cut.offset : current.start);
  return result;
}

Result<LogPosition> RelocatingStore::trim(PartitionId partition, Offset start) {
  ++deletions_;
  return expire(partition, {.offset = start});
}

Result<LogPosition> RelocatingStore::expire(PartitionId partition, const Cut& start) {
  const Tracked* const known = find_tracked(partition);
  if (known == nullptr || !known->owns_start() ||
      (known->entry->segments.empty() && known->entry->boundary == known->inner_start &&
       known->start.shown(progress().synced) == known->inner_start)) {
    if (!layout_->trim_persists_state()) TRY_DO(persist_state(partition, start.offset));
    TRY(const LogPosition position, noted(inner_.trim(partition, start.offset)));
    if (Tracked& tracked = track(partition); start.offset > tracked.inner_start) {
      tracked.inner_start = start.offset;
      tracked.inner_cut = start;
    }
    return position;
  }
  if (start.offset > inner_.view(partition).end) return make_error_code(StorageErrc::offset_out_of_range);
  if (start.offset <= known->entry->start) return LogPosition{0};
  TRY_DO(persist_state(partition, start.offset));
  RelocationEntry changed = entry(partition);
  changed.trim(start.offset);
  TRY(const LogPosition position, record(partition, std::move(changed), start.dead_bytes));
  track(partition).segments_cut = start;
  return position;
}

void RelocatingStore::measured(PartitionId partition, const Cut& cut) {
  Tracked& tracked = track(partition);
  if (tracked.segments_cut.offset == cut.offset) tracked.segments_cut = cut;
  if (tracked.inner_cut.offset == cut.offset) tracked.inner_cut = cut;
}

Result<LogPosition> RelocatingStore::commit(PartitionId partition, RelocationEntry changed,
                                            std::optional<std::int64_t> dead_bytes) {
  RelocationEntry current = entry(partition);
  if (changed.compaction.clean_end > current.compaction.clean_end)
    TRY_DO(persist_state(partition, changed.compaction.clean_end));
  changed.epochs = std::move(current.epochs);
  changed.trim(current.start);
  return record(partition, std::move(changed), dead_bytes);
}

Result<LogPosition> RelocatingStore::record(PartitionId partition, RelocationEntry changed,
                                            std::optional<std::int64_t> dead_bytes) {
  TRY(const LogPosition position, catalog_.append(changed));
  install(partition, std::move(changed), position, dead_bytes);
  return noted(position);
}

void RelocatingStore::install(PartitionId partition, RelocationEntry changed, LogPosition position,
                              std::optional<std::int64_t> dead_bytes) {
  const Offset shown = view(partition).start;
  Tracked& tracked = track(partition);
  const RelocationEntry* const before = tracked.entry.get();
  const bool rewritten = before != nullptr && before->generation != changed.generation;
  if (rewritten || (before != nullptr && before->segments.size() > changed.segments.size()))
    unswept_.insert(changed.key);
  if (rewritten || tracked.segment_bytes == 0 || tracked.segments_cut.offset != changed.start)
    tracked.segments_cut = {.offset = changed.start};
  if (changed.boundary > tracked.inner_cut.offset) {
    tracked.inner_cut = {changed.boundary, dead_bytes};
    deferred_trims_.push_back({position, partition, changed.boundary});
  }
  if (!tracked.owns_start()) tracked.start = StartOffset(shown);
  if (tracked.start.decided() != changed.start) tracked.start.move(changed.start, position, progress().synced);
  tracked.segment_bytes = 0;
  for (const RelocatedSegment& segment : changed.segments) tracked.segment_bytes += segment.info.bytes;
  tracked.entry = std::make_shared<const RelocationEntry>(std::move(changed));
  catalog_version_.fetch_add(1);
}

std::unique_ptr<Chore> RelocatingStore::next_chore(protocol::Instant now) {
  for (std::size_t count = 0; count < kDeferredTrimsPerTurn && !deferred_trims_.empty(); ++count) {
    const DeferredTrim next = deferred_trims_.front();
    if (next.after > progress().synced) break;
    if (const auto tracked = tracked_.find(next.partition); tracked != tracked_.end()) {
      if (noted(inner_.trim(next.partition, next.boundary)).has_error()) break;  // no space yet: retried next turn
      tracked->second.inner_start = next.boundary;
    }
    deferred_trims_.pop_front();
  }
  std::erase_if(unrecorded_, [this](PartitionId partition) { return rewrite_entry(partition).has_value(); });
  return inner_.background().next_chore(now);
}

bool RelocatingStore::catalog_is_bloated() const {
  if (!catalog_.partition()) return false;
  const PartitionView catalog = inner_.view(*catalog_.partition());
  return catalog.end.value - catalog.start.value > 2 * std::ssize(tracked_) + kCatalogSlackEntries;
}

Result<LogPosition> RelocatingStore::rewrite_entry(PartitionId partition) {
  const auto found = tracked_.find(partition);
  if (found == tracked_.end() || found->second.entry == nullptr) return LogPosition{0};
  const Tracked& tracked = found->second;
  const Offset durable_start = inner_.view(partition).start;
  if (durable_start > tracked.entry->boundary && durable_start >= tracked.entry->age_mark.end) {
    // Until the catalog has been trimmed, a restart finds the old entry, which a reset or removal must supersede.
    return LogPosition{0};
  }
  return noted(catalog_.append(*tracked.entry));
}

Result<LogPosition> RelocatingStore::remove(PartitionId partition) {
  TRY(const LogPosition position, noted(inner_.remove(partition)));
  ++deletions_;
  if (const Tracked* const tracked = find_tracked(partition); tracked != nullptr && tracked->entry != nullptr) {
    unswept_.insert(tracked->entry->key);
    removed_generations_[tracked->entry->key] = tracked->entry->generation;
    catalog_version_.fetch_add(1);
  }
  tracked_.erase(partition);
  durable_states_.erase(partition);
  undated_ends_.erase(partition);
  return position;
}

Result<Created> RelocatingStore::create(const PartitionSpec& spec) {
  const auto removed = removed_generations_.find({spec.topic, spec.queue});
  if (removed == removed_generations_.end()) return inner_.create(spec);
  // A replica has been assigned here again. A restart must not give it the segments of its predecessor.
  RelocationEntry blank{.key = removed->first, .generation = removed->second + 1};
  TRY_DO(noted(catalog_.append(blank)));
  TRY(const Created created, inner_.create(spec));
  removed_generations_.erase(removed);
  install(created.partition, std::move(blank), LogPosition{0}, std::nullopt);
  return created;
}

Result<Reservation> RelocatingStore::reserve(std::size_t bytes, Purpose purpose) {
  Result<Reservation> reservation = inner_.reserve(bytes, purpose);
  if (reservation.has_error() && reservation.error() == make_error_code(StorageErrc::disk_full)) disk_full_.store(true);
  return reservation;
}

Appended RelocatingStore::append(PartitionId partition, const Batch& batch, Reservation& reservation) {
  const Appended appended = inner_.append(partition, batch, reservation);
  if (protocol::RecordBatch(batch.bytes).max_timestamp() < 0) undated_ends_[partition] = appended.end;
  return appended;
}

Offset RelocatingStore::undated_end(PartitionId partition) const {
  const auto found = undated_ends_.find(partition);
  return found == undated_ends_.end() ? Offset{0} : found->second;
}

std::set<PartitionKey> RelocatingStore::take_unswept() { return std::exchange(unswept_, {}); }

LogPosition RelocatingStore::changes_end() const { return std::max(changes_end_, progress().written); }

Result<LogPosition> RelocatingStore::noted(Result<LogPosition> position) {
  if (position.has_value()) changes_end_ = std::max(changes_end_, *position);
  return position;
}

}  // namespace braid::storage
