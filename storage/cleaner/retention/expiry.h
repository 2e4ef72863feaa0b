#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "storage/cleaner/survey/survey.h"
#include "storage/relocation/span.h"

namespace braid::storage {

/// Decides which of a partition's oldest records one retention check deletes. The caller offers them in offset order,
/// and cut() is valid at every point. It does no I/O.
class Expiry {
 public:
  struct Reasons {
    bool time = false;
    bool size = false;
    bool expired_on_arrival = false;
  };

  /// The partition must outlive this object. The records from `earlier_end` on were appended after `earlier_ms`.
  /// Nothing is taken unless the first records are beyond a limit by `step`.
  Expiry(const SurveyedPartition& partition, std::int64_t now_ms, RetentionStep step = {},
         Offset earlier_end = Offset{INT64_MAX}, std::int64_t earlier_ms = 0);

  /// Takes the spans that are due as a whole. Returns the next one if some of its batches may be due, and null if there
  /// is none or it has been returned before. The other take functions are for parts of that span.
  const Span* take_spans();
  bool is_due(const Span& batch) const;
  /// For how long a due batch has been beyond its limit. That is INT64_MAX for the size limit.
  std::int64_t late_ms(const Span& batch) const;
  bool take_batch(const Span& batch);
  /// For batches that are all older than timestamp_min(). The part has the timestamp of the last of them.
  void take_older(const Span& part);
  /// For batches of at most excess_bytes().
  void take_excess(const Span& part);

  /// Nothing at or above this offset is deleted.
  Offset end() const { return end_; }
  /// Batches with an earlier timestamp have expired. Nullopt if that is true of no timestamp.
  std::optional<std::int64_t> timestamp_min() const;
  /// What retention.bytes allows to be deleted from the current span.
  std::int64_t excess_bytes() const;
  const Cut& cut() const { return cut_; }
  const Reasons& reasons() const { return reasons_; }

 private:
  bool is_expired(std::int64_t age_from_ms, std::int64_t at_ms) const;
  /// `age_from_ms` is INT64_MAX if the age is unknown.
  bool take(const Span& records, std::int64_t age_from_ms, bool is_excess);

  const SurveyedPartition& partition_;
  const std::int64_t now_ms_;
  const Offset earlier_end_;
  const std::int64_t earlier_ms_;
  const Offset end_;
  RetentionStep step_;            // zero once records have been taken
  Offset unmeasured_end_;         // of the last span whose size is only an upper bound
  std::int64_t left_bytes_ = 0;   // from the beginning of the current span on
  std::int64_t taken_bytes_ = 0;  // of the current span
  std::size_t current_ = 0;
  std::optional<std::size_t> offered_;  // by take_spans()
  Cut cut_;
  Reasons reasons_;
};

}  // namespace braid::storage
