#include "storage/cleaner/compaction/compaction_holes.h"

#include <algorithm>
#include <iterator>

#include "storage/errors.h"

namespace braid::storage {

Result<void> CompactionHoles::review(StoreAccess& access, const SurveyedPartition& partition) {
  const RelocationEntry& entry = partition.entry;
  for (const RelocatedSegment& segment : entry.segments)
    if (access.store().relocated_files().is_lost(entry.key, segment)) note(Offset{segment.info.end.value - 1});
  std::erase_if(damaged_, [&](Offset offset) { return offset < entry.start || offset >= entry.boundary; });
  const auto stop = [](const protocol::RecordBatch& /*batch*/) { return ScanStep::kStop; };
  for (auto offset = damaged_.begin(); offset != damaged_.end();) {
    const Result<void> read = access.scan(partition, *offset, entry.boundary, stop);
    if (read.has_error() && read.error() != make_error_code(StorageErrc::corrupt)) return read;
    offset = read.has_value() ? damaged_.erase(offset) : std::next(offset);
  }
  return protocol::ok();
}

std::optional<CompactionHoles::Hole> CompactionHoles::find_next(const RelocationEntry& entry, Offset position) const {
  for (const Offset damaged : damaged_) {
    const auto segment = std::ranges::upper_bound(entry.segments, damaged, {},
                                                  [](const RelocatedSegment& each) { return each.info.end; });
    if (segment == entry.segments.end() || segment->info.end <= position) continue;
    return Hole{segment == entry.segments.begin() ? entry.start : std::prev(segment)->info.end, segment->info.end,
                damaged};
  }
  return std::nullopt;
}

}  // namespace braid::storage
