#pragma once

#include <cstdint>
#include <span>

#include "storage/relocation/span.h"

namespace braid::broker {

/// How much of a partition's local log lies above an offset, without reading it. The store knows sizes only per file,
/// so the file that holds the offset is estimated. From there on the count is exact.
class Backlog {
 public:
  /// Whether measure() is needed before bytes() can describe the records from `begin` on.
  bool is_measured_from(storage::Offset begin) const { return begin_ == begin; }
  /// `appended_bytes` is the partition's running count of appended bytes, here and below.
  void measure(std::span<const storage::Span> spans, storage::Offset begin, std::int64_t appended_bytes,
               std::int64_t now_ms);
  /// Follows the partition. `stable_end` is the end of what may be uploaded.
  void observe(storage::Offset stable_end, storage::Offset end, std::int64_t appended_bytes, std::int64_t now_ms);
  /// The batches up to `end` have been committed. If that is all that waited at `planned_ms`, the rest came later.
  void uploaded(storage::Offset end, std::int64_t bytes, bool is_complete, std::int64_t planned_ms);

  /// The running count that corresponds to the begin is known, which ends an estimate.
  void correct(std::int64_t appended_bytes);

  std::int64_t bytes(std::int64_t appended_bytes) const;
  /// Never more than the truth, so that retention cannot delete too much.
  std::int64_t bytes_min(std::int64_t appended_bytes) const;
  /// -1 if nothing may be uploaded.
  std::int64_t waited_ms(std::int64_t now_ms) const;

 private:
  storage::Offset begin_{-1};
  std::int64_t counted_bytes_ = 0;  // the running count that corresponds to `begin_`
  std::int64_t doubtful_bytes_ = 0;
  std::int64_t waiting_since_ms_ = INT64_MAX;
};

}  // namespace braid::broker
