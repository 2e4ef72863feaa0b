#include "storage/cleaner/job/segment_replacement.h"

#include <algorithm>

#include "protocol/base/check.h"

namespace braid::storage {

SegmentReplacement::SegmentReplacement(StoreAccess& access, const SurveyedPartition& partition, SegmentRolling rolling)
    : access_(access),
      target_{.key = partition.entry.key, .generation = partition.entry.generation + 1},
      writer_(access.open_writer(partition, target_, rolling)) {
  protocol::check(!access.is_replacing(target_.key), "only one job writes the files of a generation");
  access.begin_replacement(target_.key);
}

Result<void> SegmentReplacement::finish() {
  TRY(written_, writer_.finish());
  if (!written_.empty()) TRY_DO(access_.store().relocated_files().sync(relocated_paths(target_.key, written_)));
  return watch_.verify();
}

void SegmentReplacement::apply(RelocationEntry& entry, Offset begin, Offset end) const {
  protocol::check(written_.empty() || written_.back().info.end <= end, "the new segments end within their range");
  auto& segments = entry.segments;
  const auto after = [&](Offset offset) {
    return std::ranges::upper_bound(segments, offset, {}, [](const RelocatedSegment& each) { return each.info.end; });
  };
  segments.insert(segments.erase(after(begin), after(end)), written_.begin(), written_.end());
  entry.boundary = std::max(entry.boundary, end);
  entry.generation = target_.generation;
}

}  // namespace braid::storage
