#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "protocol/records/record_batch.h"
#include "storage/log_store.h"

namespace braid::storage {

/// The offsets [begin, end).
struct OffsetSpan {
  Offset begin;
  Offset end;

  bool empty() const { return begin >= end; }
  std::size_t size() const { return empty() ? 0 : static_cast<std::size_t>(end.value - begin.value); }
  OffsetSpan within(OffsetSpan other) const { return {std::max(begin, other.begin), std::min(end, other.end)}; }
  bool operator==(const OffsetSpan&) const = default;
};

/// The answer of an index: below `end`, no record outside the ranges matches. Records inside may not match either, so
/// the caller compares the real key or tag.
struct Candidates {
  Offset end;
  std::vector<OffsetSpan> ranges = {};

  /// The answer where there is no index.
  static Candidates all(OffsetSpan span) { return {span.end, {span}}; }
  /// Adds ranges in the order of their first offsets. Beyond kCandidateRangesMax, it lowers `end` instead.
  void add(OffsetSpan range);
};

/// After kStop, the batch counts as not visited.
enum class Visit : std::uint8_t { kContinue, kStop };
using BatchVisitor = std::function<Result<Visit>(const protocol::RecordBatch&)>;

/// Visits each batch that holds a candidate once, and moves `next` past everything visited or ruled out. `read` reads
/// the range with the given index. After a short read `next` is below `candidates.end`, and the caller continues from
/// there.
Result<void> visit_candidates(const Candidates& candidates, const std::function<Result<ReadBatches>(std::size_t)>& read,
                              const BatchVisitor& visit, Offset& next);

}  // namespace braid::storage
