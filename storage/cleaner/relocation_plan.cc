#include "storage/cleaner/relocation_plan.h"

#include <algorithm>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/commitlog/format/log_geometry.h"

namespace braid::storage {
namespace {

using Boundaries = std::map<std::size_t, Offset>;

/// On a full disk, a file is rewritten if deleted records take one part in this many.
constexpr std::int64_t kFullDiskBytesPerDeadByte = 16;
/// On a full disk, relocation does not wait longer than this for records to expire.
constexpr std::int64_t kFullDiskExpiryWaitMs = 10'000;

struct FileUse {
  const SharedFile* file = nullptr;
  std::int64_t user_bytes = 0;
  std::int64_t internal_bytes = 0;
  std::int64_t entry_bytes = 0;  // the greatest mean size of a partition's entries
  Boundaries pins = {};          // the spans that will not expire soon

  std::int64_t live_bytes() const { return user_bytes + internal_bytes; }
  /// A file ends where the next entry did not fit. That gap is no reason to rewrite a disk where nothing was deleted.
  std::int64_t live_bytes_max_when_full() const {
    return file->bytes - std::max(file->bytes / kFullDiskBytesPerDeadByte, entry_bytes + kSuperblockBytes);
  }
};
using FileUses = std::map<LogPosition, FileUse>;

struct PlanTime {
  std::int64_t now_ms = 0;
  std::int64_t overdue_ms = 0;  // a follower expects the leader to have deleted what expired before this time
  std::int64_t wait_ms_max = INT64_MAX;
};

/// "Soon" is within as long again as the file has existed. Where all topics have one retention, a file with expired
/// records is older than that retention, so the rest always expires soon and nothing moves.
bool expires_soon_by_time(const SurveyedPartition& partition, std::int64_t age_from_ms, const SharedFile& file,
                          PlanTime time) {
  if (partition.policy.retention_ms < 0) return false;
  const std::int64_t due_ms = later_by(age_from_ms, partition.policy.retention_ms);
  if (!partition.applies_retention && due_ms < time.overdue_ms) return false;
  const std::int64_t file_age_ms = std::clamp<std::int64_t>(time.now_ms - file.created_ms, 0, time.wait_ms_max);
  return due_ms <= time.now_ms + file_age_ms + kCleanerTickMs;
}

/// The partition is still being written and has at least half of its limit from this span on.
bool expires_soon_by_size(const SurveyedPartition& partition, std::int64_t bytes_from_span, LogPosition recent_file) {
  const std::int64_t limit = partition.policy.retention_bytes;
  return limit >= 0 && partition.spans.back().log_file >= recent_file && 2 * bytes_from_span >= limit;
}

FileUses measure_files(const Survey& survey, std::span<const SharedFile> files) {
  FileUses uses;
  for (const SharedFile& file : files) uses[file.position].file = &file;
  for (const SurveyedPartition& partition : survey) {
    for (const Span& span : partition.spans) {
      const auto use = span.log_file ? uses.find(*span.log_file) : uses.end();
      if (use == uses.end()) continue;
      (partition.internal ? use->second.internal_bytes : use->second.user_bytes) += span.bytes + span.framing_bytes;
      const std::int64_t entries =
          std::max<std::int64_t>(span.framing_bytes / (kEntryHeaderBytes + kEntryAlignmentBytes / 2), 1);
      use->second.entry_bytes = std::max(use->second.entry_bytes, (span.bytes + span.framing_bytes) / entries);
    }
  }
  return uses;
}

/// A size limit deletes records only while new ones arrive, which they cannot on a full disk.
bool can_keep_writing(DiskPressure pressure, const SharedFile& file) {
  if (pressure.full) return false;
  return !pressure.eager || (pressure.reserve_bytes > 0 && pressure.available_bytes >= file.bytes);
}

bool is_sparse(const FileUse& use, DiskPressure pressure) {
  if (use.file->active) return false;
  if (pressure.full && use.live_bytes() < use.live_bytes_max_when_full()) return true;
  return use.live_bytes() < (pressure.eager ? use.file->bytes / 4 * 3 : use.file->bytes / 2);
}

void find_pins(const Survey& survey, LogPosition recent_file, DiskPressure pressure, PlanTime time, FileUses& sparse) {
  for (std::size_t index = 0; index < survey.size(); ++index) {
    const SurveyedPartition& partition = survey[index];
    if (partition.internal) continue;
    std::int64_t bytes_from_span = partition.live_bytes();
    std::int64_t age_from_ms = 0;  // a span cannot expire before those that precede it
    for (const Span& span : partition.spans) {
      age_from_ms = std::max(age_from_ms, std::min(partition.age_from_ms(span, time.now_ms), time.now_ms));
      if (const auto use = span.log_file ? sparse.find(*span.log_file) : sparse.end(); use != sparse.end()) {
        const SharedFile& file = *use->second.file;
        const bool expires_soon =
            expires_soon_by_time(partition, age_from_ms, file, time) ||
            (can_keep_writing(pressure, file) && expires_soon_by_size(partition, bytes_from_span, recent_file));
        if (span.end > std::min(partition.stable_end, partition.retained_from) || !expires_soon)
          use->second.pins[index] = span.end;
      }
      bytes_from_span -= span.bytes;
    }
  }
}

/// Only a prefix of a partition can move, so this includes its records in older files.
std::int64_t bytes_to_move(const Survey& survey, const Boundaries& wanted, const Boundaries& planned) {
  std::int64_t bytes = 0;
  for (const auto& [index, boundary] : wanted) {
    const auto earlier = planned.find(index);
    const Offset from = earlier != planned.end() ? earlier->second : survey[index].entry.boundary;
    const std::vector<Span>& spans = survey[index].spans;
    for (auto span = std::ranges::upper_bound(spans, from, {}, &Span::end);
         span != spans.end() && span->end <= boundary; ++span)
      bytes += span->bytes;
  }
  return bytes;
}

std::int64_t space_for(std::int64_t moved_bytes, const Boundaries& moved) {
  return moved_bytes + static_cast<std::int64_t>(moved.size()) * kRelocationBytesPerPartition;
}

void raise_boundaries(Boundaries& boundaries, const Boundaries& to) {
  for (const auto& [index, boundary] : to) boundaries[index] = std::max(boundaries[index], boundary);
}

bool should_roll(const FileUse& active, DiskPressure pressure) {
  const std::int64_t dead_bytes = active.file->bytes - active.live_bytes();
  if (dead_bytes >= std::max({kUrgentRollBytesMin, pressure.available_bytes / 2, active.file->bytes / 4})) return true;
  if (pressure.full && dead_bytes >= kUrgentRollBytesMin && active.live_bytes() < active.live_bytes_max_when_full() &&
      active.live_bytes() < pressure.available_bytes + pressure.reserve_bytes)
    return true;
  return dead_bytes >=
         std::max({kIdleRollBytesMin, 8 * active.internal_bytes, kDeadBytesPerLiveByte * active.user_bytes});
}

/// In the partition layout: the few records that retention cannot delete yet, at the end of an otherwise dead segment.
/// On a full disk, the rest of any segment that begins with enough deleted records.
Boundaries find_segment_pins(const Survey& survey, DiskPressure pressure) {
  Boundaries pins;
  std::int64_t room_bytes = pressure.available_bytes;
  for (std::size_t index = 0; index < survey.size(); ++index) {
    const SurveyedPartition& partition = survey[index];
    if (partition.internal || partition.spans.empty() || partition.is_in_shared_files()) continue;
    const Span& first = partition.spans.front();
    if (first.place == Span::Place::kRelocated || (first.begin < partition.stable_end && !pressure.full)) continue;
    const std::int64_t dead_bytes_min = pressure.full
                                            ? std::max(kUrgentRollBytesMin, first.bytes / kFullDiskBytesPerDeadByte)
                                            : std::max(kIdleRollBytesMin, kDeadBytesPerLiveByte * first.bytes);
    const std::int64_t needed_bytes = first.bytes + kRelocationBytesPerPartition;
    if (first.dead_bytes.value_or(0) < dead_bytes_min || needed_bytes > room_bytes) continue;
    room_bytes -= needed_bytes;
    pins[index] = first.end;
  }
  return pins;
}

}  // namespace

RelocationPlan plan_relocation(const Survey& survey, std::span<const SharedFile> files, DiskPressure pressure,
                               std::int64_t now_ms, std::int64_t retention_interval_ms) {
  if (files.empty()) return {.boundaries = find_segment_pins(survey, pressure)};
  RelocationPlan plan;
  const auto pays = [&](std::int64_t moved_bytes, std::int64_t freed_bytes) {
    if (pressure.full) return moved_bytes < freed_bytes - freed_bytes / kFullDiskBytesPerDeadByte;
    return moved_bytes < (pressure.eager ? freed_bytes / 4 * 3 : freed_bytes / 2);
  };
  const auto fits = [&](std::int64_t bytes, const Boundaries& moved) {
    return space_for(bytes, moved) <= pressure.available_bytes + pressure.reserve_bytes;
  };
  FileUses sparse = measure_files(survey, files);
  plan.rolls = files.back().active && should_roll(sparse.rbegin()->second, pressure);
  std::int64_t internal_bytes = 0;
  for (const auto& [position, use] : sparse) internal_bytes += use.internal_bytes;
  std::erase_if(sparse, [&](const auto& each) { return !is_sparse(each.second, pressure); });
  const PlanTime time{now_ms, now_ms - kClockSkewMs - 2 * std::min(retention_interval_ms, INT64_MAX / 4),
                      pressure.full ? kFullDiskExpiryWaitMs : INT64_MAX};
  find_pins(survey, files[files.size() - std::min<std::size_t>(files.size(), 2)].position, pressure, time, sparse);

  // A move that does not pay for one file may pay for several together.
  Boundaries postponed;
  std::int64_t planned_bytes = 0;
  std::int64_t postponed_bytes = 0;
  std::int64_t internally_pinned_bytes = 0;
  for (const auto& [position, use] : sparse) {
    if (use.user_bytes == 0 && use.internal_bytes > 0) internally_pinned_bytes += use.file->bytes;
    const std::int64_t bytes = bytes_to_move(survey, use.pins, plan.boundaries);
    // What does not fit waits for the next round, when other files have been freed.
    if (planned_bytes > kRelocatedBytesPerRound || !fits(planned_bytes + bytes, use.pins)) continue;
    if (pays(bytes, use.file->bytes)) {
      planned_bytes += bytes;
      raise_boundaries(plan.boundaries, use.pins);
    } else {
      raise_boundaries(postponed, use.pins);
      postponed_bytes += use.file->bytes;
    }
  }
  if (plan.boundaries.empty()) {
    planned_bytes = bytes_to_move(survey, postponed, {});
    if (pays(planned_bytes, postponed_bytes) && fits(planned_bytes, postponed)) plan.boundaries = std::move(postponed);
  }
  plan.needs_reserve = !plan.boundaries.empty() &&
                       space_for(planned_bytes, plan.boundaries) + kRelocationSlackBytes > pressure.available_bytes;
  plan.rewrites_internal_topics = pays(internal_bytes, internally_pinned_bytes);
  return plan;
}

/// Frees the files in thought, oldest first. Each needs room for its live records, and then adds its dead bytes to it.
std::int64_t estimate_shortfall(const Survey& survey, std::span<const SharedFile> files, DiskPressure pressure,
                                std::int64_t wanted_bytes) {
  std::int64_t room_bytes = pressure.available_bytes + pressure.reserve_bytes;
  for (const auto& [index, end] : find_segment_pins(survey, pressure))
    room_bytes += survey[index].spans.front().dead_bytes.value_or(0);
  std::int64_t deleted_bytes = 0;
  for (const auto& [position, use] : measure_files(survey, files)) {
    if (room_bytes >= wanted_bytes) break;
    const std::int64_t movable_bytes = std::min(use.live_bytes_max_when_full(), room_bytes - kRelocationSlackBytes);
    const std::int64_t kept_bytes = std::clamp<std::int64_t>(movable_bytes, 0, use.live_bytes());
    deleted_bytes += use.live_bytes() - kept_bytes;
    room_bytes += use.file->bytes - kept_bytes;
  }
  return deleted_bytes + std::max<std::int64_t>(wanted_bytes - room_bytes, 0);
}

}  // namespace braid::storage
