#include "storage/cleaner/job/segment_replacement.h"

#include <algorithm>
#include <utility>

#include "protocol/base/check.h"

namespace braid::storage {

SegmentReplacement::SegmentReplacement(StoreAccess& access, const SurveyedPartition& partition, SegmentRolling rolling)
    : access_(access),
      target_{.key = partition.entry.key, .generation = partition.entry.generation + 1},
      writer_(access.open_writer(partition, target_, rolling)) {
  protocol::check(!access.is_replacing(target_.key), "only one job writes the files of a generation");
  access.begin_replacement(target_.key);
}

Result<void> SegmentReplacement::finish(SegmentCommits& commits, std::function<Result<LogPosition>()> record,
                                        std::function<void()> on_durable) {
  TRY(written_, writer_.finish());
  commits.add(target_.key, written_, {watch_, std::move(record), std::move(on_durable)});
  return protocol::ok();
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
