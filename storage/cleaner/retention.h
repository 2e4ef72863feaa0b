#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>

#include "storage/cleaner/limits.h"
#include "storage/cleaner/store_access.h"

namespace braid::storage {

/// Moves log starts by retention.ms and retention.bytes, and keeps partition sizes exact. Every call updates the
/// survey.
class Retention {
 public:
  explicit Retention(StoreAccess& access) : access_(access) {}

  /// Adds to the allowance for reads.
  void elapsed(std::int64_t duration_ms);
  /// Finds the size of spans that were cut by DeleteRecords or before a restart.
  Result<void> measure(Survey& survey);
  /// Records that batches without a timestamp, or with one after `now_ms`, exist now, for the sake of a restart.
  Result<void> mark_ages(Survey& survey, std::int64_t now_ms);
  Result<void> expire(Survey& survey, std::int64_t now_ms);
  /// True if expire() would delete the partition's first batch, or if that cannot be read.
  bool would_expire(const SurveyedPartition& partition, std::int64_t now_ms);

 private:
  struct Search;

  /// Takes the whole spans that are due. Returns the scan that continues batch by batch, if one is needed.
  std::optional<StoreAccess::JointScan> begin_search(Search& search);

  StoreAccess& access_;
  std::int64_t allowance_bytes_ = kScanBytesMax;
  std::size_t first_ = 0;  // the partition that gets the allowance first
  /// The first batch that retention has found not to be due, by partition. It saves reading that batch in each round.
  struct FirstBatch {
    Offset start;
    std::uint32_t generation = 0;
    Span batch;
  };
  std::unordered_map<PartitionId, FirstBatch> first_batches_;
};

}  // namespace braid::storage
