#include "storage/cleaner/erasure/segment_punching.h"

#include <algorithm>
#include <memory>
#include <string>

#include "storage/cleaner/limits.h"
#include "storage/segment/segment.h"

namespace braid::storage {

Result<void> SegmentPunchingJob::run(const Survey& survey, bool refuses) {
  if (refuses) forget_released_files();
  TRY_DO(punch_segments(survey, refuses ? 0 : access_.disk_pressure().available_bytes, LentBytes::kWait));
  const auto is_left = [this](const SurveyedPartition& partition) { return unfreed_bytes(partition) > 0; };
  if (!refuses || std::ranges::none_of(survey, is_left) || !holes_.is_supported()) return protocol::ok();
  TRY_DO(access_.host().pause(kUnsentResponseWaitMs));
  return punch_segments(survey, 0, LentBytes::kRevoke);
}

// A file that no socket holds any longer is punched again, without waiting for further deletions.
void SegmentPunchingJob::forget_released_files() {
  std::string still_held;
  std::erase_if(segments_, [&](const auto& each) {
    const std::string& path = each.second.held_path;
    if (path.empty()) return false;
    if (!holes_.is_held(path)) return true;
    still_held = path;
    return false;
  });
  holes_.report_held(still_held);
}

std::int64_t SegmentPunchingJob::unfreed_bytes(const SurveyedPartition& partition) const {
  if (partition.spans.empty() || partition.spans.front().log_file) return 0;
  const Span& first = partition.spans.front();
  const auto punched = segments_.find(partition.id);
  const bool is_same =
      punched != segments_.end() && first.begin < punched->second.end && first.dead_bytes >= punched->second.dead_bytes;
  const std::int64_t bytes = first.dead_bytes.value_or(0) - (is_same ? punched->second.dead_bytes : 0);
  return bytes >= kPunchedSegmentBytesMin ? bytes : 0;
}

Result<void> SegmentPunchingJob::punch_segments(const Survey& survey, std::int64_t available_bytes, LentBytes lent) {
  if (segments_.size() > 2 * survey.size()) segments_.clear();  // mostly of removed partitions
  std::int64_t bytes = 0;
  for (const SurveyedPartition& partition : survey) bytes += unfreed_bytes(partition);
  if (bytes <= available_bytes / 2) return protocol::ok();
  for (const SurveyedPartition& partition : survey)
    if (unfreed_bytes(partition) > 0 && holes_.is_supported())
      TRY_DO(access_.contain(punch_segment(partition, lent), "freeing deleted records", partition));
  return protocol::ok();
}

Result<void> SegmentPunchingJob::punch_segment(const SurveyedPartition& partition, LentBytes lent) {
  RelocatingStore& store = access_.store();
  const Span& first = partition.spans.front();
  std::shared_ptr<Segment> segment;
  Offset start;
  const auto find = [&] {
    if (!access_.exists(partition)) return;
    const RelocationEntry entry = store.table().entry(partition.id);
    if (first.place != Span::Place::kRelocated) {
      segment = store.layout().first_segment(partition.id);
      start = store.layout().store().view(partition.id).start;
    } else if (!entry.segments.empty()) {
      const RelocatedSegment& oldest = entry.segments.front();
      segment =
          std::make_shared<Segment>(store.relocated_files().cache(), relocated_stem(entry.key, oldest), oldest.info);
      start = entry.start;
    }
  };
  TRY_DO(access_.sync());  // the layout shows a new log start only once it is durable
  TRY_DO(access_.host().on_lane(find));
  if (segment == nullptr) return protocol::ok();
  TRY_DO(access_.sync());
  const Result<PunchOutcome> outcome = segment->punch_below(start, lent);
  if (outcome.has_error()) return holes_.handle(outcome.error());
  if (*outcome != PunchOutcome::kPostponed)
    segments_[partition.id] = {first.dead_bytes.value_or(0),
                               *outcome == PunchOutcome::kPartial ? segment->log_path() : "", first.end};
  return protocol::ok();
}

}  // namespace braid::storage
