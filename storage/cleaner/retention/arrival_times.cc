#include "storage/cleaner/retention/arrival_times.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "storage/cleaner/limits.h"

namespace braid::storage {
namespace {

/// The first offset whose age can still matter to one of the partition's settings.
Offset first_aging_offset(const SurveyedPartition& partition) {
  const CleaningPolicy& policy = partition.configured;
  const RelocationEntry& entry = partition.entry;
  if (policy.retention.ms >= 0) return entry.start;
  Offset first{INT64_MAX};
  if (policy.compacts) first = std::max(entry.start, entry.compaction.clean_end);
  return policy.relocate_after_ms >= 0 ? std::min(first, entry.boundary) : first;
}

/// The records of a removed mark join the next one and so seem younger. This picks the least error relative to age.
void remove_one_mark(std::vector<AgeMark>& marks, std::int64_t now_ms) {
  const auto error_of = [&](std::size_t index) {
    const std::int64_t earliest_ms = marks[index - 1].time_ms;
    return static_cast<double>(marks[index + 1].time_ms - earliest_ms) / static_cast<double>(now_ms - earliest_ms + 1);
  };
  std::size_t best = 1;
  for (std::size_t index = 2; index + 1 < marks.size(); ++index)
    if (error_of(index) < error_of(best)) best = index;
  marks.erase(std::next(marks.begin(), static_cast<std::ptrdiff_t>(best)));
}

}  // namespace

void ArrivalTimes::update(Survey& survey, std::int64_t now_ms) {
  std::unordered_map<PartitionId, History> current;
  for (SurveyedPartition& partition : survey) {
    partition.undated_from_ms = started_ms_;
    std::vector<AgeMark>& marks = partition.arrivals;
    if (const auto known = histories_.find(partition.id);
        known != histories_.end() && known->second.truncations == partition.truncations)
      marks = std::move(known->second.marks);
    const Offset first = first_aging_offset(partition);
    std::erase_if(marks, [&](const AgeMark& mark) { return mark.end <= first || mark.time_ms > now_ms; });
    if (partition.has_unusable_timestamps(marks.empty() ? first : marks.back().end, now_ms))
      marks.push_back({partition.high_watermark, now_ms});
    if (marks.size() > kArrivalMarksMax) remove_one_mark(marks, now_ms);
    if (!marks.empty()) current[partition.id] = {partition.truncations, marks};
  }
  histories_ = std::move(current);
}

}  // namespace braid::storage
