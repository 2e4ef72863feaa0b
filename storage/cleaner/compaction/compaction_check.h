#pragma once

#include <cstdint>
#include <optional>

#include "storage/cleaner/job/store_access.h"

namespace braid::storage {

/// Decides whether a partition is due for compaction, and up to which offset.
class CompactionCheck {
 public:
  /// The references must outlive this object.
  CompactionCheck(StoreAccess& access, const SurveyedPartition& partition, std::int64_t now_ms);

  /// Continues until the cleaner's step ends. Returns kDone once due_end() is known.
  Result<Work> step();
  std::optional<Offset> due_end() const;
  /// Before this time, another check has the same result unless the partition or its settings change.
  std::int64_t valid_until_ms() const { return valid_until_ms_; }

 private:
  /// Takes the spans that are cleanable as a whole. Returns the offset up to which single batches remain to be judged.
  Result<Offset> take_spans();
  /// Takes the batches of the next span that its index shows to be old enough.
  Result<void> take_indexed();
  bool take(Offset end, std::int64_t age_from_ms, std::int64_t bytes);
  /// The time from which the oldest record at or above `from` ages, or the present if there is none.
  Result<std::int64_t> load_oldest_ms(Offset from);
  bool has_passed(std::int64_t due_ms);
  bool is_dirty_enough(std::int64_t bytes) const;

  StoreAccess& access_;
  const SurveyedPartition& partition_;
  const CleaningPolicy& policy_;
  const std::int64_t now_ms_;
  std::int64_t valid_until_ms_ = INT64_MAX;
  const bool tombstones_due_;
  bool overdue_ = false;
  std::int64_t clean_bytes_ = 0;
  std::int64_t cleanable_bytes_ = 0;
  Offset cleanable_end_;
  std::optional<Offset> scan_end_;
};

}  // namespace braid::storage
