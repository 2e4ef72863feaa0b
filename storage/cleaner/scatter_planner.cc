#include "storage/cleaner/scatter_planner.h"

#include <algorithm>
#include <set>

#include "storage/cleaner/limits.h"
#include "storage/commitlog/format/commit_log_format.h"
#include "storage/segment/segment_format.h"

namespace braid::storage {
namespace {

using NewBoundaries = std::map<std::size_t, Offset>;

/// A copy costs three writes and a catalog entry, whatever its size. But this much of every partition stays
/// scattered, which with thousands of them decides the speed of a replay. A small tail lowers the minimum.
constexpr std::int64_t kCopyBytesMin = std::int64_t{48} << 10;
constexpr std::int64_t kTailBytesPerCopyByte = 256;
/// A catalog entry lists all segments of its partition.
constexpr std::int64_t kCopyBytesPerCatalogByte = 32;
/// A plan needs a survey, whose cost grows with the number of partitions.
constexpr std::int64_t kSmallBytesPerSurveyedPartition = std::int64_t{4} << 10;
constexpr std::int64_t kExpiresSoonMs = std::int64_t{10} * 60 * 1000;
constexpr std::int64_t kFailurePauseMs = 60'000;
/// Moves that free space are retried at once, until they have failed this often.
constexpr int kFailuresBeforePause = 3;
/// A large disk has room for optional copies even at the usage that makes the cleaner eager.
constexpr std::int64_t kSpaceFloorBytesMax = std::int64_t{16} << 30;
/// A file is emptied once duplicates take one byte in this many.
constexpr std::int64_t kFileBytesPerDuplicateByte = 4;
constexpr std::int64_t kLiveBytesPerDuplicateByte = 3;

/// Whether the records up to the end of the span will soon be deleted.
bool expires_shortly(const SurveyedPartition& partition, const Span& span, std::int64_t now_ms) {
  const CleaningPolicy& policy = partition.policy;
  const auto age_from_ms = [&](const Span& of) { return std::min(partition.age_from_ms(of, now_ms), now_ms); };
  if (span.begin >= partition.retained_from) return false;
  if (policy.retention_ms >= 0 && later_by(age_from_ms(span), policy.retention_ms) <= now_ms + kExpiresSoonMs)
    return true;
  // The partition has reached half of its size limit in half of that time.
  return policy.retention_bytes >= 0 && partition.live_bytes() >= policy.retention_bytes / 2 &&
         age_from_ms(partition.spans.front()) >= now_ms - kExpiresSoonMs / 2;
}

/// If a partition has the share p of the log, its batches come in runs of 1 / (1 - p).
bool is_scattered(const SurveyedPartition& partition, std::span<const SharedFile> files) {
  constexpr double kFramingBytesPerBatch = kEntryHeaderBytes + kEntryAlignmentBytes / 2.0;
  double bytes = 0;
  double runs = 0;
  for (const Span& span : partition.spans) {
    if (!span.log_file || span.bytes <= 0) continue;
    const auto file = std::ranges::lower_bound(files, *span.log_file, {}, &SharedFile::position);
    if (file == files.end() || file->position != span.log_file || file->bytes <= 0) continue;
    const auto live = static_cast<double>(span.bytes + span.framing_bytes);
    const double written =
        live * static_cast<double>(span.bytes + span.dead_bytes.value_or(0)) / static_cast<double>(span.bytes);
    bytes += live;
    runs += static_cast<double>(span.framing_bytes) / kFramingBytesPerBatch *
            std::max(1 - written / static_cast<double>(file->bytes), 0.0);
  }
  return bytes < runs * kScatteredRunBytes;
}

std::int64_t unmoved_bytes(const Survey& survey, const NewBoundaries& boundaries) {
  std::int64_t bytes = 0;
  for (const auto& [index, boundary] : boundaries) bytes += survey[index].unmoved_bytes(boundary);
  return bytes;
}

/// A partition that cannot move, for example because it is corrupt, keeps the duplicates of all others on the disk.
bool has_too_many_duplicates(const ScatterPlanner::Round& round) {
  std::int64_t excess_bytes = -2 * round.files.front().bytes;
  for (const SurveyedPartition& partition : round.survey) {
    excess_bytes -= partition.live_bytes() / kLiveBytesPerDuplicateByte;
    for (const Span& span : partition.duplicates) excess_bytes += span.bytes;
  }
  return excess_bytes > 0;
}

/// The records that keep the sealed files with many duplicates on the disk.
NewBoundaries find_remainders(const ScatterPlanner::Round& round) {
  std::map<LogPosition, std::int64_t> duplicate_bytes;
  for (const SurveyedPartition& partition : round.survey)
    for (const Span& span : partition.duplicates) duplicate_bytes[*span.log_file] += span.bytes + span.framing_bytes;
  std::set<LogPosition> wasteful;
  std::int64_t freed_bytes = 0;
  for (const SharedFile& file : round.files) {
    if (file.active || duplicate_bytes[file.position] * kFileBytesPerDuplicateByte <= file.bytes) continue;
    wasteful.insert(file.position);
    freed_bytes += file.bytes;
  }
  NewBoundaries remainders;
  for (std::size_t index = 0; index < round.survey.size() && !wasteful.empty(); ++index) {
    const SurveyedPartition& partition = round.survey[index];
    for (const Span& span : partition.spans)
      if (!partition.internal && span.log_file && wasteful.contains(*span.log_file) &&
          span.begin < partition.high_watermark && !expires_shortly(partition, span, round.now_ms))
        remainders[index] = std::min(span.end, partition.high_watermark);
  }
  // A partition moves from its start, and a few files are not worth moving a long history for.
  if (unmoved_bytes(round.survey, remainders) > freed_bytes && !has_too_many_duplicates(round)) remainders.clear();
  return remainders;
}

}  // namespace

bool ScatterPlanner::is_due(AppendedBytes appended) const {
  const std::int64_t small_bytes_min =
      std::min(kSmallBytesPerSurveyedPartition, tail_bytes_ / kTailBytesPerCopyByte) * partition_count_;
  return tail_bytes_ > 0 && appended.all - planned_at_.all >= tail_bytes_ / 2 &&
         appended.small - planned_at_.small > small_bytes_min;
}

bool ScatterPlanner::must_give_way(const RelocationPlan& plan, const DiskPressure& disk, std::int64_t needed_bytes) {
  const std::int64_t floor_bytes =
      std::min(disk.total_bytes / 100 * std::int64_t{100 - kEagerDiskPercent}, kSpaceFloorBytesMax);
  return disk.full || (disk.eager && !plan.boundaries.empty()) || disk.available_bytes - needed_bytes < floor_bytes;
}

bool ScatterPlanner::extend(RelocationPlan& plan, const Round& round) {
  const bool was_due = is_due(round.appended);
  if (was_due) planned_at_ = round.appended;
  partition_count_ = std::ssize(round.survey);
  std::erase_if(failures_,
                [&](const auto& each) { return std::abs(round.now_ms - each.second.at_ms) >= kFailurePauseMs; });
  const auto drop_failed = [&](Boundaries& boundaries, int count_min) {
    std::erase_if(boundaries, [&](const auto& each) {
      const auto failure = failures_.find(round.survey[each.first].id);
      return failure != failures_.end() && failure->second.count >= count_min;
    });
  };
  if (!round.pressure.full) drop_failed(plan.boundaries, kFailuresBeforePause);
  if (round.files.empty() || round.files.back().position.value + round.files.back().bytes < tail_bytes_ / 2)
    return false;

  Boundaries wanted = has_too_many_duplicates(round) ? Boundaries{} : find_scattered(round);
  if (was_due || unmoved_bytes(round.survey, wanted) >= tail_bytes_ / 2) {
    planned_at_ = round.appended;
  } else {
    wanted.clear();
  }
  wanted.merge(find_remainders(round));
  drop_failed(wanted, 1);
  wanted = limit_to_oldest_files(round, std::move(wanted));
  if (wanted.empty()) return false;

  for (const auto& [index, boundary] : plan.boundaries) wanted[index] = std::max(wanted[index], boundary);
  const std::int64_t needed_bytes =
      unmoved_bytes(round.survey, wanted) + std::ssize(wanted) * kRelocationBytesPerPartition;
  if (must_give_way(plan, round.pressure, needed_bytes)) return false;
  plan.boundaries = std::move(wanted);
  return true;
}

std::int64_t ScatterPlanner::backlog_bytes(const Round& round) const {
  return unmoved_bytes(round.survey, find_scattered(round));
}

void ScatterPlanner::note_failure(PartitionId partition, std::int64_t now_ms) {
  Failures& failures = failures_[partition];
  failures = {now_ms, std::min(failures.count + 1, kFailuresBeforePause)};
}

std::int64_t ScatterPlanner::copy_bytes_min(const SurveyedPartition& partition) const {
  const std::int64_t catalog_bytes = std::ssize(partition.entry.segments) * std::int64_t{kSegmentInfoBytes};
  return std::max(std::clamp<std::int64_t>(tail_bytes_ / kTailBytesPerCopyByte, 1, kCopyBytesMin),
                  kCopyBytesPerCatalogByte * catalog_bytes);
}

ScatterPlanner::Boundaries ScatterPlanner::find_scattered(const Round& round) const {
  Boundaries scattered;
  for (std::size_t index = 0; index < round.survey.size(); ++index) {
    const SurveyedPartition& partition = round.survey[index];
    if (!partition.policy.relocates_scattered || !partition.is_in_shared_files()) continue;
    const Offset end = std::min(partition.high_watermark, partition.spans.back().end);
    if (partition.unmoved_bytes(end) >= copy_bytes_min(partition) && is_scattered(partition, round.files) &&
        !expires_shortly(partition, partition.spans.back(), round.now_ms))
      scattered[index] = end;
  }
  return scattered;
}

/// Keeps as many of the oldest files as make copies of a good size. They are freed before the next ones are begun.
ScatterPlanner::Boundaries ScatterPlanner::limit_to_oldest_files(const Round& round, Boundaries wanted) const {
  std::map<LogPosition, std::int64_t> file_bytes;
  std::int64_t copies_bytes = 0;
  for (const auto& [index, boundary] : wanted) {
    copies_bytes += 2 * copy_bytes_min(round.survey[index]);
    for (const Span& span : round.survey[index].spans)
      if (span.log_file && span.begin < boundary) file_bytes[*span.log_file] += span.bytes;
  }
  auto excluded = file_bytes.begin();
  for (std::int64_t left = std::max(copies_bytes, tail_bytes_); excluded != file_bytes.end() && left > 0; ++excluded)
    left -= excluded->second;
  if (excluded == file_bytes.end()) return wanted;
  for (auto& [index, boundary] : wanted)
    for (const Span& span : round.survey[index].spans)
      if (span.log_file >= excluded->first) boundary = std::min(boundary, span.begin);
  std::erase_if(wanted, [&](const auto& each) { return each.second <= round.survey[each.first].entry.boundary; });
  return wanted;
}

}  // namespace braid::storage
