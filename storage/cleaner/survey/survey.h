#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "protocol/records/record_batch.h"
#include "storage/cleaner/survey/policy.h"
#include "storage/cleaner/survey/retention_step.h"
#include "storage/clock/age_clock.h"
#include "storage/relocation/relocation_entry.h"
#include "storage/relocation/span.h"

namespace braid::storage {

/// A copy of what the cleaner needs to know about one partition.
struct SurveyedPartition {
  PartitionId id = {};
  std::string topic_name = {};
  bool internal = false;
  bool is_immovable = false;  // it counts as internal, but rewrites do not cover it
  bool applies_retention = true;
  bool has_local_limits = false;
  bool frees_full_disk = false;
  CleaningPolicy configured = {};
  CleaningPolicy policy = {};  // as configured, less what is on hold
  Offset stable_end = {};
  Offset high_watermark = {};
  Offset retained_from{INT64_MAX};
  std::uint32_t truncations = 0;
  RelocationEntry entry = {};
  std::vector<Span> spans = {};  // merged outside the files that the survey lists; see ListedFiles
  /// With relocates_scattered: what the CommitLog still holds of the live records that have been relocated.
  std::vector<Span> duplicates = {};
  Offset undated_end = {};          // after the last batch without a timestamp that was appended since startup
  const AgeClock* clock = nullptr;  // the cleaner's; null stands for one that has never jumped

  /// A partition that was never written also stands for the next such ones of its topic.
  std::int64_t represented = 1;

  // From ArrivalTimes.
  std::vector<AgeMark> arrivals = {};
  std::int64_t undated_from_ms = INT64_MAX;  // for a batch without a timestamp if there are no arrivals

  /// "topic-partition", for messages.
  std::string name() const;
  std::int64_t live_bytes() const;
  /// About how much of the layout's own files the records from the boundary to `end` take.
  std::int64_t unmoved_bytes(Offset end) const;
  Offset dirty_begin() const { return std::max(entry.start, entry.compaction.clean_end); }
  /// Local limits have no steps, because they do not move the log start that clients see.
  RetentionStep step() const { return has_local_limits ? RetentionStep{} : retention_step(policy); }
  bool is_in_shared_files() const { return !spans.empty() && spans.back().log_file; }

  /// These three are as in AgeClock.
  std::int64_t due_ms(std::int64_t from_ms, std::int64_t age_ms) const {
    return clock != nullptr ? clock->due_ms(from_ms, age_ms) : later_by(from_ms, age_ms);
  }
  std::int64_t cutoff_ms(std::int64_t age_ms, std::int64_t at_ms) const {
    return clock != nullptr ? clock->cutoff_ms(age_ms, at_ms) : at_ms - age_ms;
  }
  std::int64_t stamp_ms(std::int64_t at_ms) const {
    return clock != nullptr ? at_ms + clock->stamp().milliseconds - clock->now_ms() : at_ms;
  }
  /// The delete horizon for tombstones that compaction first sees at `at_ms`, and when a stored one is reached.
  std::int64_t new_horizon_ms(std::int64_t at_ms) const;
  std::int64_t horizon_due_ms(std::int64_t horizon_ms) const;

  /// True if committed records at or above `from` may have no timestamp, or one in the future.
  bool has_unusable_timestamps(Offset from, std::int64_t now_ms) const;
  /// A time at which the records below `end` are known to have existed, or INT64_MAX.
  std::int64_t arrival_ms(Offset end) const;
  /// The time from which the age of a batch counts, given its end offset and its greatest timestamp.
  std::int64_t age_from_ms(Offset end, std::int64_t timestamp_max, std::int64_t now_ms) const;
  /// The latest such time of the span's batches.
  std::int64_t age_from_ms(const Span& span, std::int64_t now_ms) const;
  /// The same for one of `spans`, or INT64_MAX unless that time can prove that all its batches have reached the age.
  std::int64_t whole_age_from_ms(const Span& span, std::int64_t age_ms, std::int64_t now_ms) const;
};

using Survey = std::vector<SurveyedPartition>;

/// Follows batches that are read in order from the beginning of a span, to know the Cut after the last one.
class CutTracker {
 public:
  /// The spans must outlive this object.
  CutTracker(std::span<const Span> spans, Offset from) : spans_(spans), cut_{.offset = from} {}
  void pass(const protocol::RecordBatch& batch);
  const Cut& cut() const { return cut_; }

 private:
  std::span<const Span> spans_;
  std::int64_t passed_bytes_ = 0;  // in the first of spans_
  Cut cut_;
};

}  // namespace braid::storage
