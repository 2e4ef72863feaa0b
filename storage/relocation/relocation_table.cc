#include "storage/relocation/relocation_table.h"

#include <algorithm>
#include <utility>

#include "storage/relocation/limits.h"

namespace braid::storage {
namespace {

/// A smaller kept state costs less to write again than the additional fsync of a catalog entry.
constexpr std::size_t kPostponingStateBytesMin = std::size_t{64} << 10;

/// Appends the parts of `whole` at or above the cut.
void append_live(std::span<const Span> whole, const Cut& cut, std::vector<Span>& live) {
  for (Span span : whole) {
    if (span.end <= std::max(cut.offset, span.begin)) continue;
    if (span.begin < cut.offset) {
      const std::int64_t bytes = span.bytes - cut.dead_bytes.value_or(0);
      const double share = static_cast<double>(bytes) / static_cast<double>(std::max<std::int64_t>(span.bytes, 1));
      span.framing_bytes = static_cast<std::int64_t>(static_cast<double>(span.framing_bytes) * share);
      span.begin = cut.offset;
      span.bytes = bytes;
      span.dead_bytes = cut.dead_bytes;
    }
    live.push_back(span);
  }
}

/// As EpochHistory::trim, without allocating.
void trim_viewed_epochs(std::vector<EpochStart>& epochs, Offset start) {
  const auto later = std::ranges::upper_bound(epochs, start, {}, &EpochStart::start);
  if (later == epochs.begin()) return;
  epochs.erase(epochs.begin(), later - 1);
  epochs.front().start = start;
}

std::span<const EpochStart> merged_epochs(const RelocationTable::Tracked& tracked, std::span<const EpochStart> inner) {
  RelocationTable::MergedEpochs::Source source{.inner_start = tracked.inner_start, .count = inner.size()};
  if (!inner.empty()) {
    source.first = inner.front();
    source.last = inner.back();
  }
  std::vector<EpochStart>& epochs = tracked.merged.epochs;
  if (std::exchange(tracked.merged.source, source) == source) return epochs;

  const RelocationEntry& recorded = *tracked.entry;
  epochs.clear();
  for (const EpochStart& epoch : recorded.epochs)
    if (epoch.start < recorded.boundary) epochs.push_back(epoch);
  for (const EpochStart& epoch : inner)
    if (epochs.empty() || epoch.epoch > epochs.back().epoch) epochs.push_back(epoch);
  if (tracked.inner_start < recorded.start) trim_viewed_epochs(epochs, recorded.start);
  return epochs;
}

}  // namespace

const RelocationTable::Tracked* RelocationTable::find(PartitionId partition) const {
  const auto found = tracked_.find(partition);
  return found == tracked_.end() ? nullptr : &found->second;
}

RelocationTable::Tracked& RelocationTable::modify(PartitionId partition) {
  const auto [place, is_new] = tracked_.try_emplace(partition);
  if (is_new) place->second.inner_cut.offset = place->second.inner_start = inner_.view(partition).start;
  place->second.merged.source.reset();
  return place->second;
}

PartitionView RelocationTable::view(PartitionId partition) const {
  PartitionView result = inner_.view(partition);
  const Tracked* const tracked = find(partition);
  if (tracked == nullptr) return result;
  result.size_bytes -= layout_.bytes_below(partition, tracked->inner_cut);
  if (tracked->entry == nullptr) return result;
  result.compacted_end = tracked->entry->compaction.clean_end;
  if (!tracked->owns_start()) {
    result.start = std::max(result.start, tracked->entry->start);
    return result;
  }

  const RelocationEntry& recorded = *tracked->entry;
  result.start = tracked->start.shown(inner_.progress().synced);
  result.size_bytes += tracked->segment_bytes;
  if (!recorded.segments.empty() && recorded.segments.front().info.base < recorded.start)
    result.size_bytes -= tracked->segments_cut.dead_bytes.value_or(0);
  result.epochs = merged_epochs(*tracked, result.epochs);
  return result;
}

Offset RelocationTable::find_time(PartitionId partition, std::int64_t timestamp) const {
  const Tracked* const tracked = find(partition);
  if (tracked == nullptr || !tracked->owns_start()) return inner_.find_time(partition, timestamp);
  for (const RelocatedSegment& segment : tracked->entry->segments)
    if (segment.info.timestamp_max >= timestamp) return std::max(segment.info.base, tracked->entry->start);
  return std::max(inner_.find_time(partition, timestamp), tracked->entry->boundary);
}

std::vector<Span> RelocationTable::spans(PartitionId partition, const ListedFiles& listed) const {
  const Tracked* const tracked = find(partition);
  std::vector<Span> live;
  if (tracked != nullptr && tracked->entry != nullptr)
    append_live(tracked->entry->spans(), tracked->segments_cut, live);
  const Cut cut = tracked != nullptr ? tracked->inner_cut : Cut{inner_.view(partition).start};
  // From the cut on, because the span that holds it must not be a merged one.
  append_live(layout_.spans_from(partition, cut.offset, listed), cut, live);
  return live;
}

RelocationEntry RelocationTable::entry(PartitionId partition) const {
  const Tracked* const tracked = find(partition);
  const PartitionView current = view(partition);
  RelocationEntry result = tracked != nullptr && tracked->entry != nullptr ? *tracked->entry : RelocationEntry{};
  result.key = {current.topic, current.queue};
  result.epochs.assign(current.epochs.begin(), current.epochs.end());
  if (result.segments.empty()) result.trim(tracked != nullptr ? tracked->inner_cut.offset : current.start);
  return result;
}

bool RelocationTable::postpones_trim(PartitionId partition, Offset start) const {
  if (!layout_.trim_persists_state() || !layout_.contains(partition)) return false;
  const PartitionView inner = inner_.view(partition);
  if (inner.kept_state.size() < kPostponingStateBytesMin || inner.kept_as_of < start) return false;
  if (const Tracked* const tracked = find(partition); tracked != nullptr && tracked->segment_bytes > 0) return false;
  const std::vector<Span> files = layout_.spans(partition);
  if (files.empty() || start <= files.front().begin || start >= files.front().end) return false;
  const Span& first = files.front();
  if (first.place != Span::Place::kActive) return true;
  // A trim rolls the active segment, so that a later one can delete it. That pays once it frees more than it writes.
  const double deleted_share =
      static_cast<double>(start.value - inner.start.value) / static_cast<double>(first.end.value - first.begin.value);
  return deleted_share * static_cast<double>(first.bytes) < static_cast<double>(inner.kept_state.size());
}

std::uint32_t RelocationTable::truncations(PartitionId partition) const {
  const Tracked* const tracked = find(partition);
  return tracked == nullptr ? 0 : tracked->truncations;
}

void RelocationTable::measured(PartitionId partition, const Cut& cut) {
  Tracked& tracked = modify(partition);
  if (tracked.segments_cut.offset == cut.offset) tracked.segments_cut = cut;
  if (tracked.inner_cut.offset == cut.offset) tracked.inner_cut = cut;
}

void RelocationTable::install(PartitionId partition, RelocationEntry changed, LogPosition position,
                              std::optional<std::int64_t> dead_bytes) {
  const Offset shown = view(partition).start;
  Tracked& tracked = modify(partition);
  const RelocationEntry* const before = tracked.entry.get();
  const bool rewritten = before != nullptr && before->generation != changed.generation;
  if (rewritten || (before != nullptr && before->segments.size() > changed.segments.size()))
    changes_.note_unswept(changed.key);
  if (rewritten || tracked.segment_bytes == 0 || tracked.segments_cut.offset != changed.start)
    tracked.segments_cut = {.offset = changed.start};
  if (changed.boundary > tracked.inner_cut.offset) {
    tracked.inner_cut = {changed.boundary, dead_bytes};
    deferred_trims_.push_back({position, partition, changed.boundary});
  }
  if (!tracked.owns_start()) tracked.start = StartOffset(shown);
  if (tracked.start.decided() != changed.start) tracked.start.move(changed.start, position, inner_.progress().synced);
  tracked.segment_bytes = 0;
  for (const RelocatedSegment& segment : changed.segments) tracked.segment_bytes += segment.info.bytes;
  tracked.entry = std::make_shared<const RelocationEntry>(std::move(changed));
  if (tracked.segment_bytes > 0) layout_.note_relocated(partition);
  version_.fetch_add(1);
}

Result<LogPosition> RelocationTable::trim_inner(PartitionId partition, const Cut& start) {
  TRY(const LogPosition position, changes_.note(inner_.trim(partition, start.offset)));
  if (Tracked& tracked = modify(partition); start.offset > tracked.inner_start) {
    tracked.inner_start = start.offset;
    tracked.inner_cut = start;
  }
  return position;
}

void RelocationTable::apply_deferred_trims() {
  for (std::size_t count = 0; count < kDeferredTrimsPerTurn && !deferred_trims_.empty(); ++count) {
    const DeferredTrim next = deferred_trims_.front();
    if (next.after > inner_.progress().synced) break;
    if (const auto tracked = tracked_.find(next.partition);
        tracked != tracked_.end() && !postpones_trim(next.partition, next.boundary)) {
      if (changes_.note(inner_.trim(next.partition, next.boundary)).has_error())
        break;  // no space yet: retried next turn
      tracked->second.inner_start = next.boundary;
    }
    deferred_trims_.pop_front();
  }
}

void RelocationTable::note_reset(PartitionId partition, std::optional<RelocationEntry> remaining) {
  const std::uint32_t count = truncations(partition) + 1;
  std::erase_if(deferred_trims_, [&](const DeferredTrim& each) { return each.partition == partition; });
  tracked_.erase(partition);
  changes_.note_reset_or_removal(partition);
  modify(partition).truncations = count;
  if (!remaining) return;
  segment_truncations_.fetch_add(1);
  changes_.note_unswept(remaining->key);
  install(partition, *std::move(remaining));
}

void RelocationTable::note_removal(PartitionId partition) {
  if (const Tracked* const tracked = find(partition); tracked != nullptr && tracked->entry != nullptr) {
    changes_.note_unswept(tracked->entry->key);
    version_.fetch_add(1);
  }
  tracked_.erase(partition);
  changes_.note_reset_or_removal(partition);
}

}  // namespace braid::storage
