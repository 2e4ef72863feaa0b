#include "storage/inspect/rebuilt_entry.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <span>

#include "protocol/base/check.h"
#include "protocol/records/record_batch.h"
#include "storage/offsets/epoch_history.h"

namespace braid::storage {
namespace {

using SegmentsByBase = std::map<Offset, FoundSegment>;

/// True if the files of `generation` replace older ones, and these or the layout still have all their batches. The
/// compaction that wrote them may then have been interrupted, and the older files are the safe choice.
bool is_redundant_generation(std::span<const FoundSegment> files, std::uint32_t generation,
                             const PartitionView& inner) {
  const auto order = [](const OffsetRun& run) { return std::pair(run.epoch, run.base); };
  std::vector<OffsetRun> newer;
  std::vector<OffsetRun> older;
  for (const FoundSegment& file : files)
    std::ranges::copy(file.runs, std::back_inserter(file.segment.generation == generation ? newer : older));
  std::ranges::sort(older, {}, order);
  std::vector<OffsetRun> merged;
  for (const OffsetRun& run : older) {
    if (merged.empty() || merged.back().epoch != run.epoch || merged.back().end < run.base) merged.push_back(run);
    merged.back().end = std::max(merged.back().end, run.end);
  }
  const auto exists_elsewhere = [&](const OffsetRun& run) {
    if (run.end > inner.end) return false;
    if (run.base >= inner.start) return true;
    const auto after = std::ranges::upper_bound(merged, order(run), {}, order);
    return after != merged.begin() && std::prev(after)->epoch == run.epoch &&
           std::prev(after)->end >= std::min(run.end, inner.start);
  };
  return std::ranges::any_of(newer, [&](const OffsetRun& run) { return run.base < inner.start; }) &&
         std::ranges::all_of(newer, exists_elsewhere);
}

/// A later generation takes precedence. The end of a chosen file may still overlap the next one.
SegmentsByBase choose_segments(std::vector<FoundSegment> files, const PartitionView& inner,
                               const RelocationEntry& previous) {
  std::erase_if(files, [&](const FoundSegment& file) {
    const RelocatedSegment& segment = file.segment;
    const bool was_replaced = segment.generation <= previous.generation && segment.info.base < previous.boundary &&
                              find_listed(previous.segments, segment) == nullptr;
    return file.runs.empty() || segment.info.end <= previous.start || was_replaced;
  });
  // Within a generation, a file that lies inside an earlier one is the leftover of a failed copy.
  std::ranges::sort(files, std::greater{}, [](const FoundSegment& file) {
    return std::pair(file.segment.generation, -file.segment.info.base.value);
  });
  const std::uint32_t newest = files.empty() ? 0 : files.front().segment.generation;
  const bool skips_newest = newest > previous.generation && is_redundant_generation(files, newest, inner);
  SegmentsByBase chosen;
  for (FoundSegment& file : files) {
    const RelocatedSegment segment = file.segment;
    if (skips_newest && segment.generation == newest) continue;
    if (const auto after = chosen.upper_bound(segment.info.base); after != chosen.begin()) {
      const RelocatedSegment& before = std::prev(after)->second.segment;
      if (before.generation == segment.generation ? before.info.end >= segment.info.end
                                                  : before.info.end > segment.info.base)
        continue;
    }
    chosen.emplace(segment.info.base, std::move(file));
  }
  return chosen;
}

/// How far the run, from `from` on, holds what the layout holds or has lost. A truncation changes the leader epoch.
Offset agreed_end(const OffsetRun& run, Offset from, const PartitionView& inner) {
  if (from >= inner.end) return run.end;
  const auto next = std::ranges::upper_bound(inner.epochs, from, {}, &EpochStart::start);
  if (next != inner.epochs.begin() && std::prev(next)->epoch != run.epoch) return from;
  return next != inner.epochs.end() && next->start < inner.end ? std::min(run.end, next->start) : run.end;
}

/// Copies beyond the layout's start are used too, because the layout may have lost its own together with the entry.
/// A gap ends them, unless it is certain that a committed compaction left it.
Offset usable_end(const SegmentsByBase& chosen, const PartitionView& inner, const RelocationEntry& previous) {
  Offset end = inner.start;
  Offset previous_end = inner.start;
  for (const auto& [base, file] : chosen) {
    for (const OffsetRun& run : file.runs) {
      const bool is_committed = (end == inner.start && previous_end < end) || end >= inner.end ||
                                find_listed(previous.segments, file.segment) != nullptr;
      const bool follows_compacted_gap = is_committed && file.segment.generation > 0;
      previous_end = run.end;
      if (run.end <= end) continue;
      if (run.base > end && !follows_compacted_gap) return end;
      const Offset from = std::max(end, run.base);
      const Offset agreed = agreed_end(run, from, inner);
      if (agreed > from) end = agreed;
      if (agreed < run.end) return end;
    }
  }
  return end;
}

/// Builds the entry from the chosen segments, in offset order.
class EntryBuilder {
 public:
  EntryBuilder(const PartitionView& inner, const RelocationEntry& previous, RebuiltEntry& rebuilt)
      : inner_(inner), previous_(previous), rebuilt_(rebuilt), entry_(rebuilt.entry) {
    entry_ = {.key = previous.key, .generation = previous.generation};
    for (const FoundSegment& file : rebuilt.files)
      entry_.generation = std::max(entry_.generation, file.segment.generation);
    has_later_generation_ = entry_.generation++ > previous.generation;  // no file has the new one
  }

  /// `is_broken` says that the file goes on with bytes that are no batch.
  void add(const FoundSegment& found, bool is_broken) {
    const RelocatedSegment& segment = found.segment;
    if (entry_.segments.empty()) {
      const bool keeps_start = !previous_.segments.empty() && !is_uncompacted(segment);
      entry_.start = keeps_start ? previous_.start : std::max(previous_.start, segment.info.base);
    } else if (entry_.boundary < segment.info.base &&
               (follows_broken_ || (is_uncompacted(entry_.segments.back()) && is_uncompacted(segment)) ||
                was_listed(entry_.boundary, segment.info.base))) {
      add_hole(segment.info.base);
    } else if (entry_.boundary < segment.info.base && previous_.compaction.clean_end <= entry_.boundary) {
      rebuilt_.missing.emplace_back(entry_.boundary, segment.info.base);  // or compacted, so readers may skip them
    }
    follows_broken_ = is_broken;
    entry_.segments.push_back(segment);
    entry_.boundary = segment.info.end;
    for (const OffsetRun& run : found.runs)
      if (run.epoch > epochs_.last()) epochs_.begin(run.epoch, run.base);
  }

  void finish() {
    if (entry_.segments.empty()) {
      entry_.start = entry_.boundary = std::clamp(previous_.start, inner_.start, inner_.end);
    } else if (entry_.boundary < inner_.start) {
      add_hole(inner_.start);
    }
    if (!previous_.segments.empty() && previous_.start < entry_.start)
      rebuilt_.missing.emplace(rebuilt_.missing.begin(), previous_.start, entry_.start);
    entry_.truncates = entry_.boundary > inner_.end;
    for (const EpochStart& epoch : inner_.epochs)
      if (epoch.epoch > epochs_.last() && !entry_.truncates) epochs_.begin(epoch.epoch, epoch.start);
    epochs_.trim(entry_.start);
    entry_.epochs.assign(epochs_.starts().begin(), epochs_.starts().end());
    if (!entry_.epochs.empty() && !entry_.segments.empty()) entry_.epochs.front().start = entry_.start;
    entry_.compaction = {std::min(previous_.compaction.clean_end, entry_.boundary), previous_.compaction.horizon_ms};
    entry_.age_mark = {std::min(previous_.age_mark.end, inner_.end), previous_.age_mark.time_ms};
    protocol::check(entry_.boundary >= inner_.start, "the rebuilt entry joins the layout's records");
  }

 private:
  bool is_uncompacted(const RelocatedSegment& segment) const {
    return segment.generation == 0 ||
           (segment.generation <= previous_.generation && previous_.compaction.clean_end == Offset{0});
  }
  bool was_listed(Offset begin, Offset end) const {
    return !has_later_generation_ && std::ranges::any_of(previous_.segments, [&](const RelocatedSegment& each) {
      return each.info.base < end && each.info.end > begin;
    });
  }
  /// The hole expires together with the records before it.
  void add_hole(Offset end) {
    const std::int64_t timestamp = entry_.segments.back().info.timestamp_max;
    const SegmentInfo hole{.base = entry_.boundary,
                           .end = end,
                           .bytes = protocol::kBatchHeaderBytes,
                           .first_timestamp = timestamp,
                           .timestamp_max = timestamp,
                           .timestamp_max_offset = entry_.boundary};
    entry_.segments.push_back({entry_.generation, hole});
    rebuilt_.missing.emplace_back(std::exchange(entry_.boundary, end), end);
  }

  const PartitionView& inner_;
  const RelocationEntry& previous_;
  RebuiltEntry& rebuilt_;
  RelocationEntry& entry_;
  EpochHistory epochs_;
  bool has_later_generation_ = false;
  bool follows_broken_ = false;
};

}  // namespace

Result<RebuiltEntry> rebuild_entry(FileSystem& files, const PartitionView& inner, const RelocationEntry& previous) {
  RebuiltEntry rebuilt;
  TRY(rebuilt.files, find_segment_files(files, previous.key));
  for (FoundSegment& file : rebuilt.files) {
    TRY(file, scan_segment_file(files, previous.key, file, inner.start));
  }
  const SegmentsByBase chosen = choose_segments(rebuilt.files, inner, previous);
  const Offset end_max = usable_end(chosen, inner, previous);
  // Placeholders prove that the log start was beyond them, and readers must never get one.
  RelocationEntry known = previous;
  for (const auto& [base, found] : chosen)
    if (found.punched_end <= end_max) known.start = std::max(known.start, found.punched_end);
  EntryBuilder builder(inner, known, rebuilt);
  for (auto next = chosen.begin(); next != chosen.end();) {
    FoundSegment found = next++->second;
    const bool is_broken = found.segment.info.bytes < found.file_bytes;
    const Offset end = next == chosen.end() ? end_max : std::min(end_max, next->first);
    if (found.segment.info.end > end) {
      TRY(found, scan_segment_file(files, previous.key, found, inner.start, end));
    }
    if (!found.runs.empty() && found.segment.info.end > known.start) builder.add(found, is_broken);
  }
  builder.finish();
  return rebuilt;
}

}  // namespace braid::storage
