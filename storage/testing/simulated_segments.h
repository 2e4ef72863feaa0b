#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "storage/cleaner/deadlines/segment_deadlines.h"
#include "storage/relocation/relocated_writer.h"
#include "storage/testing/simulated_log.h"

namespace braid::storage {

/// The relocated segments of a SimulatedLog. They roll and shrink by the decisions of the real cleaner.
class SimulatedSegments {
 public:
  using Partition = SimulatedLog::Partition;
  using Segments = std::vector<RelocatedSegment>;

  /// The log must outlive this object.
  SimulatedSegments(const SimulatedLog& log, SegmentBudget budget) : log_(log), budget_(budget) {}

  /// Follows the log's starts and boundaries. With `shrinks`, as after a retention check, it also shrinks what is due.
  void update(std::int64_t now_ms, bool shrinks) {
    Survey survey;
    for (const Partition& partition : log_.partitions) {
      Segments& segments = segments_[partition.number];
      std::erase_if(segments, [&](const RelocatedSegment& each) { return each.info.end.value <= partition.start; });
      append(segments, partition, partition.boundary, budget_.for_relocation(partition.policy));
      survey.push_back(survey_of(partition));
    }
    for (const SegmentDeadlines::Deadline& due : deadlines_.update(survey, now_ms, budget_.check_interval_ms))
      if (shrinks && due.at_ms <= now_ms) shrink(log_.partitions[due.partition], due.span, now_ms);
  }
  /// The partition with its first segment only.
  SurveyedPartition survey_of(const Partition& partition) {
    SurveyedPartition surveyed{
        .id = PartitionId{partition.number}, .configured = partition.policy, .policy = partition.policy};
    if (of(partition).empty()) return surveyed;
    Span& first = surveyed.spans.emplace_back(span_of(of(partition).front().info, Span::Place::kRelocated));
    first.dead_bytes = partition.bytes_of(first.begin.value, std::max(first.begin.value, partition.start));
    return surveyed;
  }
  void crash() { deadlines_ = {}; }

  const Segments& of(const Partition& partition) { return segments_[partition.number]; }

  /// The bytes that were copied from one segment to another, by partition number.
  std::map<std::uint32_t, std::int64_t> recopied_bytes;

 private:
  static void append(Segments& segments, const Partition& partition, std::int64_t end, const SegmentRolling& rolling) {
    const std::int64_t bytes_max = rolling.segment_bytes(partition.bytes_of(partition.start, partition.end()));
    bool is_closed = segments.empty() || segments.back().info.base.value < partition.start;
    for (std::int64_t offset = segments.empty() ? partition.start : segments.back().info.end.value; offset < end;
         ++offset) {
      const std::int64_t timestamp = partition.at(offset).timestamp;
      const std::int64_t bytes = partition.bytes_of(offset, offset + 1);
      if (std::exchange(is_closed, false) || segments.back().info.bytes + bytes > bytes_max ||
          rolling.is_too_late(segments, timestamp))
        segments.push_back({.info = {.base = Offset{offset}, .end = Offset{offset}, .first_timestamp = timestamp}});
      SegmentInfo& last = segments.back().info;
      last.end = Offset{offset + 1};
      last.bytes += bytes;
      last.timestamp_max = timestamp;
    }
  }

  void shrink(const Partition& partition, const Span& span, std::int64_t now_ms) {
    Segments written;
    append(written, partition, span.end.value, budget_.for_shrinking(partition.policy));
    Segments& segments = segments_[partition.number];
    segments.insert(segments.erase(segments.begin()), written.begin(), written.end());
    recopied_bytes[partition.number] += partition.bytes_of(partition.start, span.end.value);
    deadlines_.note_shrinking(PartitionId{partition.number}, span, now_ms);
  }

  const SimulatedLog& log_;
  const SegmentBudget budget_;
  SegmentDeadlines deadlines_;
  std::map<std::uint32_t, Segments> segments_;
};

}  // namespace braid::storage
