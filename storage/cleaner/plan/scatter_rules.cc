// The moves of commitlog.relocate=auto.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <span>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/cleaner/plan/planner_rules.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/segment/segment_format.h"

namespace braid::storage {
namespace {

/// A copy costs three writes and a catalog entry, whatever its size. But this much of every partition stays
/// scattered, which with thousands of them decides the speed of a replay. A small tail lowers the minimum.
constexpr std::int64_t kCopyBytesMin = std::int64_t{48} << 10;
constexpr std::int64_t kTailBytesPerCopyByte = 256;
/// A catalog entry lists all segments of its partition.
constexpr std::int64_t kCopyBytesPerCatalogByte = 32;
/// A plan needs a survey, whose cost grows with the number of partitions.
constexpr std::int64_t kSmallBytesPerSurveyedPartition = std::int64_t{4} << 10;
/// Whether a partition is scattered is judged by its newest files.
constexpr std::size_t kJudgedSpansMax = 16;
/// A sweep reads the log for all of its partitions together. With a smaller share of the scattered bytes than this, a
/// partition's part of that reading costs more than reading and writing its own bytes, however long it waits.
constexpr double kPayingShareMin = 1.0 / (2 * kSweptPartitionsMax);

/// If a partition has the share p of the log, its batches come in runs of 1 / (1 - p).
bool is_scattered(const SurveyedPartition& partition, std::span<const FileUse> files) {
  constexpr double kFramingBytesPerBatch = kEntryHeaderBytes + kEntryAlignmentBytes / 2.0;
  double bytes = 0;
  double runs = 0;
  for (const Span& span : std::span(partition.spans).last(std::min(partition.spans.size(), kJudgedSpansMax))) {
    if (!span.log_file || span.bytes <= 0) continue;
    const auto use =
        std::ranges::lower_bound(files, *span.log_file, {}, [](const FileUse& of) { return of.file.position; });
    if (use == files.end() || use->file.position != span.log_file || use->file.bytes <= 0) continue;
    const auto live = static_cast<double>(span.bytes + span.framing_bytes);
    const double written =
        live * static_cast<double>(span.bytes + span.dead_bytes.value_or(0)) / static_cast<double>(span.bytes);
    bytes += live;
    runs += static_cast<double>(span.framing_bytes) / kFramingBytesPerBatch *
            std::max(1 - written / static_cast<double>(span.files * use->file.bytes), 0.0);
  }
  return bytes < runs * kScatteredRunBytes;
}

std::int64_t copy_bytes_min(const SurveyedPartition& partition, std::int64_t tail_bytes) {
  const std::int64_t catalog_bytes = std::ssize(partition.entry.segments) * std::int64_t{kSegmentInfoBytes};
  return std::max(std::clamp<std::int64_t>(tail_bytes / kTailBytesPerCopyByte, 1, kCopyBytesMin),
                  kCopyBytesPerCatalogByte * catalog_bytes);
}

/// The share that partitions have of the small batches in the CommitLog, second copies included.
class ScatteredShares {
 public:
  explicit ScatteredShares(std::span<const FileUse> files) : files_(files) {
    for (const FileUse& use : files) bytes_below_.push_back(bytes_below_.back() + use.small_batch_bytes);
  }

  /// Whether the partition's share of its newest files pays for a copy. It must have records in the CommitLog.
  bool pays(const SurveyedPartition& partition) const {
    const auto judged = std::span(partition.spans).last(std::min(partition.spans.size(), kJudgedSpansMax));
    const LogPosition first =
        *std::ranges::find_if(judged, [](const Span& span) { return span.log_file.has_value(); })->log_file;
    const LogPosition last = std::max(*judged.back().log_file, judged.back().last_log_file);
    const std::int64_t all_bytes = bytes_below(LogPosition{last.value + 1}) - bytes_below(first);
    return static_cast<double>(bytes_from(partition, first)) >= kPayingShareMin * static_cast<double>(all_bytes);
  }

  static std::int64_t bytes_from(const SurveyedPartition& partition, LogPosition file) {
    std::int64_t bytes = 0;
    for (const std::vector<Span>* const spans : {&partition.spans, &partition.duplicates})
      for (auto span = spans->rbegin(); span != spans->rend() && span->log_file >= file; ++span) bytes += span->bytes;
    return bytes;
  }

 private:
  std::int64_t bytes_below(LogPosition position) const {
    const auto file =
        std::ranges::lower_bound(files_, position, {}, [](const FileUse& of) { return of.file.position; });
    return bytes_below_[static_cast<std::size_t>(file - files_.begin())];
  }

  std::span<const FileUse> files_;
  std::vector<std::int64_t> bytes_below_{0};
};

/// Files that cannot be freed, for example because a partition is corrupt, keep their second copies on the disk.
bool has_too_many_duplicates(const DirectoryState& state) {
  std::int64_t bytes = 0;
  for (const FileUse& use : state.files) bytes += use.duplicate_disk_bytes();
  return exceeds_share(state, bytes, kLiveBytesPerDuplicateByte);
}

}  // namespace

bool expires_shortly(const SurveyedPartition& partition, const Span& span, std::int64_t now_ms) {
  const CleaningPolicy& policy = partition.policy;
  const auto age_from_ms = [&](const Span& of) { return std::min(partition.age_from_ms(of, now_ms), now_ms); };
  if (span.begin >= partition.retained_from) return false;
  if (policy.retention.ms >= 0 &&
      partition.due_ms(age_from_ms(span), policy.retention.ms) <= now_ms + kExpiresShortlyMs)
    return true;
  // The partition has reached half of its size limit in half of that time.
  return policy.retention.bytes >= 0 && age_from_ms(partition.spans.front()) >= now_ms - kExpiresShortlyMs / 2 &&
         partition.live_bytes() >= policy.retention.bytes / 2;
}

bool is_scatter_due(const PlannerMemory& memory, AppendedBytes appended, std::int64_t tail_bytes) {
  const std::int64_t small_bytes_min =
      std::min(kSmallBytesPerSurveyedPartition, tail_bytes / kTailBytesPerCopyByte) * memory.partition_count;
  return tail_bytes > 0 && appended.all - memory.scattered_at.all >= tail_bytes / 2 &&
         appended.small - memory.scattered_at.small > small_bytes_min;
}

Boundaries find_scattered(const DirectoryState& state, PlannerMemory& memory) {
  Boundaries scattered;
  if (state.files.empty()) return scattered;
  const ScatteredShares shares(state.files);
  const LogPosition recent_file = state.files.last(std::min<std::size_t>(state.files.size(), 2))[0].file.position;
  std::int64_t recent_bytes = 0;
  std::int64_t staying_bytes = 0;
  for (std::size_t index = 0; index < state.survey.size(); ++index) {
    const SurveyedPartition& partition = state.survey[index];
    if (!partition.policy.relocates_scattered) continue;
    const bool is_in_log = partition.is_in_shared_files();
    if (is_in_log && !is_scattered(partition, state.files)) continue;
    const std::int64_t bytes = ScatteredShares::bytes_from(partition, recent_file);
    recent_bytes += bytes;
    if (!is_in_log) continue;
    if (!shares.pays(partition)) {
      staying_bytes += bytes;
      continue;
    }
    const Offset end = std::min(partition.high_watermark, partition.spans.back().end);
    if (!expires_shortly(partition, partition.spans.back(), state.now_ms) &&
        partition.unmoved_bytes(end) >= copy_bytes_min(partition, state.tail_bytes))
      scattered.emplace_hint(scattered.end(), index, end);
  }
  // The two thresholds differ, so that the state does not change with every plan.
  memory.is_scatter_suspended = 4 * staying_bytes > (memory.is_scatter_suspended ? 2 : 3) * recent_bytes;
  return scattered;
}

Boundaries plan_for_scattered(const DirectoryState& state, Boundaries scattered, PlannerMemory& memory) {
  const bool was_due = is_scatter_due(memory, state.appended, state.tail_bytes);
  if (was_due) memory.scattered_at = state.appended;
  const std::int64_t half_tail_bytes = state.tail_bytes / 2;
  if (state.files.empty() || state.files.back().file.position.value + state.files.back().file.bytes < half_tail_bytes)
    return {};

  std::int64_t backlog_bytes = 0;
  for (auto each = scattered.begin(); each != scattered.end() && backlog_bytes < half_tail_bytes; ++each)
    backlog_bytes += state.survey[each->first].unmoved_bytes(each->second);
  if (has_too_many_duplicates(state) || (!was_due && backlog_bytes < half_tail_bytes)) return {};
  memory.scattered_at = state.appended;
  std::erase_if(scattered, [&](const auto& each) { return memory.failures.contains(state.survey[each.first].id); });

  // As many of the oldest files as make copies of a good size are freed before the next ones are begun.
  std::int64_t copies_bytes = 0;
  for (const auto& [index, boundary] : scattered)
    copies_bytes += 2 * copy_bytes_min(state.survey[index], state.tail_bytes);
  return limit_to_oldest_files(state, std::move(scattered), std::max(copies_bytes, state.tail_bytes));
}

}  // namespace braid::storage
