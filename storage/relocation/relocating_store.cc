#include "storage/relocation/relocating_store.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>

#include "protocol/records/record_batch.h"
#include "storage/errors.h"
#include "storage/layout/open_store.h"
#include "storage/relocation/catalog_check.h"
#include "storage/relocation/span_index.h"

namespace braid::storage {

Result<std::unique_ptr<RelocatingStore>> RelocatingStore::open(std::unique_ptr<LayoutSpace> space,
                                                               const protocol::Clock& clock, OpenReport* recovery) {
  std::unique_ptr<RelocatingStore> store(new RelocatingStore(std::move(space), clock));
  OpenReport unread;
  TRY_DO(store->load_catalog(recovery != nullptr ? *recovery : unread));
  TRY(const std::set<PartitionKey> directories, store->files_.list_partitions());
  for (const PartitionKey& key : directories) store->changes_.note_unswept(key);
  return store;
}

Result<void> RelocatingStore::load_catalog(OpenReport& recovery) {
  FileSystem& files = layout_->file_system();
  TRY(const RebuildState state, load_rebuild_state(files));
  if (state == RebuildState::kRequired) {
    recovery.error = "it has to be rebuilt, or its rebuild was interrupted";
    return make_error_code(StorageErrc::corrupt);
  }
  const bool was_rebuilt = state == RebuildState::kRebuilt;
  TRY(CatalogContents contents, read_relocation_catalog(*layout_));
  // A log per partition cannot tell damage from a torn tail beyond its recovery point, and names the file that it cut.
  const auto concerns_catalog = [](const std::string& finding) { return finding.starts_with(kRelocationTopic); };
  const bool lost_data = recovery.lost_synced_data || std::ranges::any_of(recovery.findings, concerns_catalog);
  const bool is_new_loss = lost_data && !(was_rebuilt && is_as_rebuilt(files, inner_));
  TRY(const CatalogVerdict verdict, judge_catalog(*layout_, contents, {.log_lost_data = is_new_loss}));
  if (!verdict.is_trusted()) {
    if (verdict.is_forgettable) TRY_DO(require_catalog_rebuild(files));
    recovery.error = describe_verdict(inner_, verdict);
    return make_error_code(StorageErrc::corrupt);
  }
  recovery.lost_synced_data = recovery.lost_synced_data || was_rebuilt;
  if (contents.is_damaged) {
    const Result<void> replaced = catalog_.replace(contents.entries);
    if (!is_disk_full(replaced) && replaced.error() != make_error_code(StorageErrc::disk_full)) TRY_DO(replaced);
    recovery.findings.push_back(
        std::string("the catalog of relocated segments is damaged, but no partition depends on the damaged bytes; ") +
        (replaced.has_value() ? "rewritten" : "the disk is too full to rewrite it"));
  }
  for (const auto& [key, entry] : contents.entries)
    if (!entry.segments.empty()) changes_.note_unswept(key);  // the sweep reports a missing directory
  return catalog_.load(std::move(contents.entries));
}

std::vector<PartitionId> RelocatingStore::partitions() const {
  std::vector<PartitionId> all = inner_.partitions();
  if (catalog_.partition()) std::erase(all, *catalog_.partition());
  return all;
}

TopicDrop RelocatingStore::drop_of(PartitionId partition, Offset from) const {
  const PartitionView inner = inner_.view(partition);
  const PartitionKey key{inner.topic, inner.queue};
  return {layout_->files_with(partition, from, Offset{INT64_MAX}), changes_.segment_ms_of(key)};
}

Result<LogPosition> RelocatingStore::remove(PartitionId partition) {
  if (!layout_->contains(partition)) return catalog_.remove_partition(partition);
  const TopicId topic = inner_.view(partition).topic;
  TopicDrop drop = drop_of(partition, Offset{0});
  TRY(const LogPosition position, catalog_.remove_partition(partition));
  drop.removed_partitions = 1;
  changes_.note_drop(topic, drop);
  states_.note_removal(partition);
  return position;
}

Appended RelocatingStore::append(PartitionId partition, const Batch& batch, Reservation& reservation) {
  const Appended appended = inner_.append(partition, batch, reservation);
  changes_.note_append(std::ssize(batch.bytes));
  if (protocol::RecordBatch(batch.bytes).max_timestamp() < 0) changes_.note_undated(partition, appended.end);
  return appended;
}

ReadResults RelocatingStore::read_many(std::span<const ReadPlan> plans, ReadBudget budget) {
  ReadResults results;
  // The limits of the partitions add up to about the budget, so reading those in the log first wastes little.
  if (budget.ends_together && std::ranges::any_of(plans, RelocatedReader::is_relocated)) {
    protocol::RecycledVector<ReadPlan> in_log;
    std::ranges::remove_copy_if(plans, std::back_inserter(in_log), RelocatedReader::is_relocated);
    ReadResults swept = read_many(in_log, budget);
    auto next = swept.begin();
    for (const ReadPlan& plan : plans) {
      Result<ReadBatches>& result = results.emplace_back(
          std::move(RelocatedReader::is_relocated(plan) ? LogStore::read_many({&plan, 1}, budget).front() : *next++));
      if (result.has_value()) apply_budget(*result, plan.request.bytes_max, budget);
    }
    return results;
  }
  // Consecutive plans of the same kind are read together, so that the budget is spent in request order.
  for (std::span<const ReadPlan> rest = plans; !rest.empty();) {
    const bool relocated = RelocatedReader::is_relocated(rest.front());
    const std::span<const ReadPlan> group(rest.begin(),
                                          std::ranges::find(rest, !relocated, RelocatedReader::is_relocated));
    ReadResults part = relocated ? LogStore::read_many(group, budget) : inner_.read_many(group, budget);
    for (std::size_t i = 0; i < group.size(); ++i)
      if (!relocated && part[i].has_error()) reader_.handle_error(group[i], part[i]);
    if (group.size() == plans.size()) return part;
    for (std::size_t i = 0; i < group.size(); ++i) {
      if (part[i].has_value()) apply_budget(*part[i], group[i].request.bytes_max, budget);
      results.push_back(std::move(part[i]));
    }
    rest = rest.subspan(group.size());
  }
  return results;
}

Result<LogPosition> RelocatingStore::trim(PartitionId partition, Offset start) {
  changes_.note_trim();
  return expire(partition, {.offset = start});
}

Result<LogPosition> RelocatingStore::expire(PartitionId partition, const Cut& start) {
  const auto* const known = table_.find(partition);
  const bool inner_holds_start = known == nullptr || !known->owns_start() ||
                                 (known->entry->segments.empty() && known->entry->boundary == known->inner_start &&
                                  known->start.shown(progress().synced) == known->inner_start);
  if (inner_holds_start && !table_.postpones_trim(partition, start.offset)) {
    if (!layout_->trim_persists_state()) TRY_DO(states_.persist(partition, start.offset));
    return table_.trim_inner(partition, start);
  }
  if (start.offset > inner_.view(partition).end) return make_error_code(StorageErrc::offset_out_of_range);
  RelocationEntry changed = table_.entry(partition);
  if (start.offset <= changed.start) return LogPosition{0};
  TRY_DO(states_.persist(partition, start.offset));
  // Like the trim that it replaces, the entry must not become durable before earlier appends. Committing the catalog's
  // own, empty state is such a barrier, and so is creating the catalog.
  if (const auto catalog_id = catalog_.partition();
      catalog_id && layout_->trim_persists_state() && changed.segments.empty())
    TRY_DO(layout_->persist_state(*catalog_id));
  changed.trim(start.offset);
  TRY(const LogPosition position, catalog_.record(partition, std::move(changed), start.dead_bytes));
  table_.cut_segments(partition, start);
  return position;
}

std::unique_ptr<SpanIndex> RelocatingStore::index_of(PartitionId partition, const RelocationEntry& entry,
                                                     const Span& span) {
  if (span.place != Span::Place::kRelocated) return layout_->index_of(partition, span);
  const auto segment = std::ranges::lower_bound(entry.segments, span.end, {},
                                                [](const RelocatedSegment& each) { return each.info.end; });
  if (segment == entry.segments.end()) return nullptr;
  return index_segment(std::make_shared<Segment>(files_.cache(), relocated_stem(entry.key, *segment), segment->info),
                       span);
}

Result<LogPosition> RelocatingStore::commit(PartitionId partition, RelocationEntry changed,
                                            std::optional<std::int64_t> dead_bytes) {
  RelocationEntry current = table_.entry(partition);
  if (changed.compaction.clean_end > current.compaction.clean_end)
    TRY_DO(states_.persist(partition, changed.compaction.clean_end));
  changed.epochs = std::move(current.epochs);
  changed.trim(current.start);
  return catalog_.record(partition, std::move(changed), dead_bytes);
}

Result<LogPosition> RelocatingStore::truncate(PartitionId partition, Offset end, NextEpoch epoch) {
  if (!layout_->contains(partition)) return make_error_code(StorageErrc::unknown_partition);
  const RelocationTable::Tracked& tracked = table_.track(partition);
  const bool has_segments = tracked.entry != nullptr && !tracked.entry->segments.empty();
  const Offset start = has_segments ? tracked.entry->start : tracked.inner_cut.offset;
  if (end < start) return make_error_code(StorageErrc::offset_out_of_range);
  if (const TopicDrop drop = drop_of(partition, end >= tracked.inner_cut.offset ? end : Offset{0}); !drop.files.empty())
    changes_.note_drop(inner_.view(partition).topic, drop);
  const Offset kept_as_of = inner_.view(partition).kept_as_of;
  LogPosition position;
  if (end >= tracked.inner_cut.offset) {
    // The log start may lie inside the first dropped batch, so a deferred trim cannot wait.
    if (!has_segments) TRY_DO(inner_.trim(partition, start));
    TRY(position, changes_.note(inner_.truncate(partition, end, epoch)));
    table_.note_truncation(partition);
    if (kept_as_of <= inner_.view(partition).end) return position;
  } else {
    TRY(RelocationEntry changed, truncated_entry(partition, end));
    if (changed.boundary != end) epoch.reset();
    if (changed.segments.empty()) return reset(partition, start, epoch);
    const Offset boundary = changed.boundary;
    TRY(position, catalog_.record_reset(partition, std::move(changed), boundary, epoch));
  }
  inner_.keep_state(partition, start, {});  // the wrapped store would name the boundary
  states_.note_discarded(partition);
  return position;
}

Result<LogPosition> RelocatingStore::reset(PartitionId partition, Offset start, NextEpoch epoch) {
  if (layout_->contains(partition)) changes_.note_drop(inner_.view(partition).topic, drop_of(partition, Offset{0}));
  LogPosition position;
  if (const auto* const tracked = table_.find(partition); tracked != nullptr && tracked->entry != nullptr) {
    if (layout_->trim_persists_state() && inner_.view(partition).start < tracked->entry->start) {
      // The blank entry has no log start, so a postponed trim must be durable before it.
      TRY_DO(inner_.trim(partition, tracked->entry->start));
      TRY_DO(layout_->persist_state(partition));
    }
    RelocationEntry blank{.key = tracked->entry->key, .generation = tracked->entry->generation + 1};
    TRY(position, catalog_.record_reset(partition, std::move(blank), start, epoch));
  } else {
    TRY(position, changes_.note(inner_.reset(partition, start, epoch)));
    table_.note_reset(partition, std::nullopt);
  }
  states_.note_discarded(partition);
  return position;
}

Result<RelocationEntry> RelocatingStore::truncated_entry(PartitionId partition, Offset end) {
  RelocationEntry changed = table_.entry(partition);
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

std::unique_ptr<Chore> RelocatingStore::Background::next_chore(protocol::Instant now) {
  table_.apply_deferred_trims();
  catalog_.revoke_failed_resets();
  return inner_.next_chore(now);
}

}  // namespace braid::storage
