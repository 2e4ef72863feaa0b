// The moves of commitlog.relocate=auto.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <ranges>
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
constexpr std::int64_t kExpiresSoonMs = std::int64_t{10} * 60 * 1000;
/// Whether a partition is scattered is judged by its newest files.
constexpr std::size_t kJudgedSpansMax = 16;
/// A file is emptied once duplicates take one byte in this many.
constexpr std::int64_t kFileBytesPerDuplicateByte = 4;
constexpr std::int64_t kLiveBytesPerDuplicateByte = 3;

/// Whether the records up to the end of the span will soon be deleted.
bool expires_shortly(const SurveyedPartition& partition, const Span& span, std::int64_t now_ms) {
  const CleaningPolicy& policy = partition.policy;
  const auto age_from_ms = [&](const Span& of) { return std::min(partition.age_from_ms(of, now_ms), now_ms); };
  if (span.begin >= partition.retained_from) return false;
  if (policy.retention_ms >= 0 && partition.due_ms(age_from_ms(span), policy.retention_ms) <= now_ms + kExpiresSoonMs)
    return true;
  // The partition has reached half of its size limit in half of that time.
  return policy.retention_bytes >= 0 && age_from_ms(partition.spans.front()) >= now_ms - kExpiresSoonMs / 2 &&
         partition.live_bytes() >= policy.retention_bytes / 2;
}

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

/// Whether the partition has records in the newest GiB of the log.
bool is_being_written(const SurveyedPartition& partition, const DirectoryState& state) {
  constexpr std::int64_t kRecentLogBytes = std::int64_t{1} << 30;
  if (!partition.is_in_shared_files() || state.files.size() <= 2) return partition.is_in_shared_files();
  const Span& last = partition.spans.back();
  const LogPosition recent{state.files.back().file.position.value - kRecentLogBytes};
  return std::max(last.last_log_file, *last.log_file) >= std::min(recent, state.files.last(2).front().file.position);
}

/// A partition that cannot move, for example because it is corrupt, keeps the duplicates of all others on the disk.
bool has_too_many_duplicates(const DirectoryState& state) {
  std::int64_t largest_bytes = 0;
  std::int64_t excess_bytes = 0;
  for (const FileUse& use : state.files) {
    largest_bytes = std::max(largest_bytes, use.file.bytes);
    excess_bytes += use.duplicate_bytes;
  }
  excess_bytes -= 2 * largest_bytes;
  for (auto partition = state.survey.begin(); partition != state.survey.end() && excess_bytes > 0; ++partition)
    excess_bytes -= partition->live_bytes() / kLiveBytesPerDuplicateByte;
  return excess_bytes > 0;
}

/// The records that keep the sealed files with many duplicates on the disk.
Boundaries find_remainders(const DirectoryState& state, bool is_urgent, Plan& plan) {
  std::vector<LogPosition> wasteful;  // newest first
  std::int64_t freed_bytes = 0;
  for (const FileUse& use : std::views::reverse(state.files)) {
    if (use.file.active || use.duplicate_bytes * kFileBytesPerDuplicateByte <= use.file.bytes) continue;
    if (use.user_bytes > 0 && !request_file(use, plan)) continue;
    if (use.user_bytes > 0) wasteful.push_back(use.file.position);
    freed_bytes += use.file.bytes;
  }
  Boundaries remainders;
  for (std::size_t index = 0; index < state.survey.size() && !wasteful.empty(); ++index) {
    const SurveyedPartition& partition = state.survey[index];
    if (partition.internal || !partition.is_in_shared_files()) continue;
    for (const LogPosition file : wasteful) {
      const Span* const span = find_span_in(partition, file);
      if (span == nullptr || span->begin >= partition.high_watermark) continue;
      if (!expires_shortly(partition, *span, state.now_ms))
        remainders[index] = std::min(span->end, partition.high_watermark);
      break;
    }
  }
  // A partition moves from its start, and a few files are not worth moving a long history for.
  if (!is_urgent && bytes_to_move(state.survey, remainders, {}, freed_bytes) > freed_bytes) remainders.clear();
  return remainders;
}

}  // namespace

bool is_scatter_due(const PlannerMemory& memory, AppendedBytes appended, std::int64_t tail_bytes) {
  const std::int64_t small_bytes_min =
      std::min(kSmallBytesPerSurveyedPartition, tail_bytes / kTailBytesPerCopyByte) * memory.partition_count;
  return tail_bytes > 0 && !memory.is_scatter_suspended && appended.all - memory.scattered_at.all >= tail_bytes / 2 &&
         appended.small - memory.scattered_at.small > small_bytes_min;
}

// Emptying a file takes a copy for each of its partitions, and a sweep for each kSweptPartitionsMax of them.
Boundaries find_scattered(const DirectoryState& state, PlannerMemory& memory) {
  const auto is_active = [&](const SurveyedPartition& partition) { return is_being_written(partition, state); };
  const auto relocates = [](const SurveyedPartition& partition) { return partition.policy.relocates_scattered; };
  memory.is_scatter_suspended = std::cmp_greater(std::ranges::count_if(state.survey, is_active), kManyPartitions) &&
                                std::ranges::any_of(state.survey, relocates);
  Boundaries scattered;
  if (memory.is_scatter_suspended) return scattered;
  for (std::size_t index = 0; index < state.survey.size(); ++index) {
    const SurveyedPartition& partition = state.survey[index];
    if (!partition.policy.relocates_scattered || !partition.is_in_shared_files()) continue;
    const Offset end = std::min(partition.high_watermark, partition.spans.back().end);
    if (is_scattered(partition, state.files) && !expires_shortly(partition, partition.spans.back(), state.now_ms) &&
        partition.unmoved_bytes(end) >= copy_bytes_min(partition, state.tail_bytes))
      scattered[index] = end;
  }
  // The same holds for the old files of partitions that have fallen idle.
  if (scattered.size() > kManyPartitions)
    std::erase_if(scattered, [&](const auto& each) { return !is_active(state.survey[each.first]); });
  return scattered;
}

Boundaries plan_for_scattered(const DirectoryState& state, Boundaries scattered, Plan& plan) {
  PlannerMemory& memory = plan.memory;
  const bool was_due = is_scatter_due(memory, state.appended, state.tail_bytes);
  if (was_due) memory.scattered_at = state.appended;
  memory.partition_count = std::ssize(state.survey);
  if (memory.is_scatter_suspended) return {};
  const std::int64_t half_tail_bytes = state.tail_bytes / 2;
  if (state.files.empty() || state.files.back().file.position.value + state.files.back().file.bytes < half_tail_bytes)
    return {};

  const bool is_wasteful = has_too_many_duplicates(state);
  std::int64_t backlog_bytes = 0;
  for (auto each = scattered.begin(); each != scattered.end() && backlog_bytes < half_tail_bytes; ++each)
    backlog_bytes += state.survey[each->first].unmoved_bytes(each->second);
  if (is_wasteful || (!was_due && backlog_bytes < half_tail_bytes)) {
    scattered.clear();
  } else {
    memory.scattered_at = state.appended;
  }
  scattered.merge(find_remainders(state, is_wasteful, plan));
  std::erase_if(scattered, [&](const auto& each) { return memory.failures.contains(state.survey[each.first].id); });

  // As many of the oldest files as make copies of a good size are freed before the next ones are begun.
  std::int64_t copies_bytes = 0;
  for (const auto& [index, boundary] : scattered)
    copies_bytes += 2 * copy_bytes_min(state.survey[index], state.tail_bytes);
  return limit_to_oldest_files(state, std::move(scattered), std::max(copies_bytes, state.tail_bytes));
}

}  // namespace braid::storage
