#include "storage/index/candidates.h"

#include "storage/index/limits.h"

namespace braid::storage {

void Candidates::add(OffsetSpan range) {
  range.end = std::min(range.end, end);
  if (range.empty()) return;
  if (!ranges.empty() && range.begin.value - ranges.back().end.value <= kCandidateGapOffsetsMax) {
    ranges.back().end = std::max(ranges.back().end, range.end);
  } else if (ranges.size() < kCandidateRangesMax) {
    ranges.push_back(range);
  } else {
    end = range.begin;
  }
}

Result<void> visit_candidates(const Candidates& candidates, const std::function<Result<ReadBatches>(std::size_t)>& read,
                              const BatchVisitor& visit, Offset& next) {
  for (std::size_t i = 0; i < candidates.ranges.size(); ++i) {
    const OffsetSpan range = candidates.ranges[i];
    if (range.end <= next) continue;
    next = std::max(next, range.begin);
    TRY(const ReadBatches found, read(i));
    if (found.batches.empty()) next = range.end;  // removed by compaction
    for (const ByteView bytes : found.batches) {
      const protocol::RecordBatch batch(bytes);
      if (batch.next_offset() <= next.value) continue;
      TRY(const Visit verdict, visit(batch));
      if (verdict == Visit::kStop) return protocol::ok();
      next = Offset{batch.next_offset()};
    }
    if (next < range.end) return protocol::ok();
  }
  next = std::max(next, candidates.end);
  return protocol::ok();
}

}  // namespace braid::storage
