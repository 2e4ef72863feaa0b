#include "storage/cleaner/survey/space_report.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/cleaner/survey/file_sums.h"
#include "storage/space/volume_sizes.h"

namespace braid::storage {
namespace {

/// A range of file indexes, and how many spans of single files it stands for.
struct PinnedRange {
  SpaceReport::Topic* topic = nullptr;
  std::size_t begin = 0;
  std::size_t end = 0;
  std::int64_t spans = 0;
};

/// `dead_below` has the dead bytes of all sealed files below each index. A merged span may skip some files of its
/// range, and then counts with its share of them.
void add_pinned_bytes(std::vector<PinnedRange>& ranges, std::span<const std::int64_t> dead_below) {
  std::ranges::sort(ranges, [](const PinnedRange& one, const PinnedRange& other) {
    return one.topic != other.topic ? std::less{}(one.topic, other.topic) : one.begin < other.begin;
  });
  for (auto next = ranges.begin(); next != ranges.end();) {
    PinnedRange joined = *next;
    for (++next; next != ranges.end() && next->topic == joined.topic && next->begin < joined.end; ++next) {
      joined.end = std::max(joined.end, next->end);
      joined.spans += next->spans;
    }
    const std::int64_t dead_bytes = dead_below[joined.end] - dead_below[joined.begin];
    const auto files = static_cast<std::int64_t>(joined.end - joined.begin);
    joined.topic->pinned_bytes += joined.spans >= files ? dead_bytes : dead_bytes / files * joined.spans;
  }
}

/// The most that deleting the partition's first `bytes` can leave on the disk, because a segment is freed whole.
std::int64_t stranded_bytes(const SurveyedPartition& partition, std::int64_t bytes, bool punches_holes) {
  std::int64_t largest_bytes = 0;
  for (const Span& span : partition.spans) {
    if (span.log_file || bytes <= 0) break;
    largest_bytes = std::max(largest_bytes, span.bytes);
    bytes -= span.bytes;
  }
  return punches_holes ? std::min(largest_bytes, 2 * kPunchedSegmentBytesMin) : largest_bytes;
}

}  // namespace

SpaceReport report_space(const Survey& survey, std::span<const SharedFile> files) {
  SpaceReport report;
  const std::vector<FileSums> sums = sum_by_file(survey, files);
  std::vector<std::int64_t> dead_below{0};
  for (std::size_t index = 0; index < files.size(); ++index) {
    const SpaceReport::LogFile& use =
        report.files[files[index].position] = {files[index], sums[index].user_bytes + sums[index].internal_bytes};
    dead_below.push_back(dead_below.back() + (use.file.active ? 0 : use.dead_bytes()));
  }
  std::vector<PinnedRange> ranges;
  for (const SurveyedPartition& partition : survey) {
    SpaceReport::Topic& topic = report.topics.try_emplace(report.topics.end(), partition.topic_name)->second;
    for (const Span& span : partition.spans) {
      topic.live_bytes += span.bytes;
      topic.dead_bytes += span.dead_bytes.value_or(0);
      if (span.place == Span::Place::kRelocated) topic.relocated_bytes += span.bytes;
      const auto [begin, end] = file_indexes_of(span, files);
      if (begin != end) ranges.push_back({&topic, begin, end, span.files});
    }
  }
  add_pinned_bytes(ranges, dead_below);
  return report;
}

void add_topics_of_files(const Survey& survey, SpaceReport& report) {
  for (const SurveyedPartition& partition : survey) {
    for (const Span& span : partition.spans) {
      const auto use = span.log_file ? report.files.find(*span.log_file) : report.files.end();
      if (use != report.files.end()) use->second.topics[partition.topic_name] += span.bytes + span.framing_bytes;
    }
  }
}

std::int64_t bytes_to_delete(const Survey& survey, std::span<const SharedFile> files, const Shortage& shortage) {
  if (shortage.missing_bytes <= 0) return 0;
  const auto is_punched = [&](const SharedFile& file) {
    return shortage.punches_holes && VolumeSizes(shortage.volume_bytes).is_oversized(file.bytes);
  };
  // A hole ends where a partition has deleted less than the others, so it gets a margin.
  std::int64_t bytes = std::ranges::any_of(files, is_punched)
                           ? shortage.missing_bytes + shortage.missing_bytes / 4 + kPunchedLogBytesMin
                           : shortage.estimate_bytes;
  std::int64_t live_bytes = 0;
  std::int64_t in_segments_bytes = 0;
  for (const SurveyedPartition& partition : survey) {
    if (partition.internal) continue;
    live_bytes += partition.live_bytes();
    in_segments_bytes += stranded_bytes(partition, shortage.missing_bytes, shortage.punches_holes);
  }
  if (in_segments_bytes > 0) bytes = std::max(bytes, shortage.missing_bytes) + in_segments_bytes;
  return std::min(bytes, std::max(live_bytes, shortage.missing_bytes));
}

}  // namespace braid::storage
