#include "storage/cleaner/erasure/punching.h"

#include <algorithm>
#include <boost/system/errc.hpp>
#include <memory>
#include <string>
#include <utility>

#include "storage/cleaner/limits.h"
#include "storage/cleaner/survey/space_report.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/env/mapping_registry.h"
#include "storage/errors.h"
#include "storage/segment/segment.h"
#include "storage/space/volume_sizes.h"

namespace braid::storage {
namespace {

/// On a disk that refuses records, unsent responses get this long before they are revoked.
constexpr std::int64_t kUnsentResponseWaitMs = 1000;

}  // namespace

bool PunchingJob::is_supported() {
  if (is_supported_) return *is_supported_;
  const auto file = access_.store().relocated_files().file_system().open("identity", {.mode = OpenMode::kWrite});
  if (file.has_error()) return false;
  is_supported_ = can_punch_holes(**file);
  return *is_supported_;
}

Result<void> PunchingJob::run(const Survey& survey, std::span<const SharedFile> files, bool refuses,
                              std::optional<LogPosition> split_file) {
  const LentBytes lent = refuses ? LentBytes::kRevoke : LentBytes::kWait;
  if (refuses) forget_released_files();
  const Result<void> shared = punch_shared_files(survey, files, lent, split_file);
  TRY_DO(punch_segments(survey, refuses ? 0 : access_.disk_pressure().available_bytes, LentBytes::kWait));
  const auto is_left = [this](const SurveyedPartition& partition) { return unfreed_bytes(partition) > 0; };
  if (refuses && std::ranges::any_of(survey, is_left) && is_supported()) {
    TRY_DO(access_.host().pause(kUnsentResponseWaitMs));
    TRY_DO(punch_segments(survey, 0, lent));
  }
  return shared;
}

// A file that no socket holds any longer is punched again, without waiting for further deletions.
void PunchingJob::forget_released_files() {
  std::string still_held;
  const auto is_released = [&](const auto& each) {
    const std::string& path = each.second.held_path;
    if (path.empty()) return false;
    const auto file = access_.store().relocated_files().file_system().open(path, {.mode = OpenMode::kWrite});
    if (file.has_error() || may_overwrite(**file, 0)) return true;  // the next attempt reports an error
    still_held = path;
    return false;
  };
  std::erase_if(segments_, is_released);
  std::erase_if(files_, is_released);
  if (!std::exchange(has_warned_, !still_held.empty()) && has_warned_)
    access_.host().report(CleanerHost::Severity::kWarning,
                          "freeing the deleted records in " + still_held +
                              " is late, because consumers are reading that file; the rest is freed once they have "
                              "received their responses or have disconnected");
}

/// A file that was deleted meanwhile is no error, and neither is a file system without holes.
Result<PunchOutcome> PunchingJob::note(const Result<PunchOutcome>& punched) {
  if (punched.has_value()) return punched;
  if (punched.error() == boost::system::errc::operation_not_supported) {
    is_supported_ = false;
    return PunchOutcome::kPostponed;
  }
  // A copy-on-write file system needs space for the headers, which the next attempt then finds.
  if (is_disk_full(punched)) TRY_DO(access_.store().layout().release_reserve());
  const bool is_gone = is_missing(punched.error()) || punched.error() == make_error_code(StorageErrc::stale_read);
  return is_gone ? Result<PunchOutcome>(PunchOutcome::kPostponed) : punched;
}

std::int64_t PunchingJob::unfreed_bytes(const SurveyedPartition& partition) const {
  if (partition.spans.empty() || partition.spans.front().log_file) return 0;
  const Span& first = partition.spans.front();
  const auto punched = segments_.find(partition.id);
  const bool is_same =
      punched != segments_.end() && first.begin < punched->second.end && first.dead_bytes >= punched->second.dead_bytes;
  const std::int64_t bytes = first.dead_bytes.value_or(0) - (is_same ? punched->second.dead_bytes : 0);
  return bytes >= kPunchedSegmentBytesMin ? bytes : 0;
}

Result<void> PunchingJob::punch_segments(const Survey& survey, std::int64_t available_bytes, LentBytes lent) {
  if (segments_.size() > 2 * survey.size()) segments_.clear();  // mostly of removed partitions
  std::int64_t bytes = 0;
  for (const SurveyedPartition& partition : survey) bytes += unfreed_bytes(partition);
  if (bytes <= available_bytes / 2) return protocol::ok();
  for (const SurveyedPartition& partition : survey)
    if (unfreed_bytes(partition) > 0 && is_supported())
      TRY_DO(access_.contain(punch_segment(partition, lent), "freeing deleted records", partition));
  return protocol::ok();
}

Result<void> PunchingJob::punch_segment(const SurveyedPartition& partition, LentBytes lent) {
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
  TRY(const PunchOutcome outcome, note(segment->punch_below(start, lent)));
  if (outcome != PunchOutcome::kPostponed)
    segments_[partition.id] = {first.dead_bytes.value_or(0),
                               outcome == PunchOutcome::kPartial ? segment->log_path() : "", first.end};
  return protocol::ok();
}

Result<void> PunchingJob::punch_shared_files(const Survey& survey, std::span<const SharedFile> files, LentBytes lent,
                                             std::optional<LogPosition> split_file) {
  const DiskPressure disk = access_.disk_pressure();
  const auto is_oversized = [&](const SharedFile& file) {
    return VolumeSizes(disk.total_bytes).is_oversized(file.bytes) || file.position == split_file;
  };
  if (std::ranges::none_of(files, is_oversized)) return protocol::ok();
  const SpaceReport report = report_space(survey, files);
  std::erase_if(files_, [&](const auto& each) { return !report.files.contains(each.first); });
  LayoutSpace& layout = access_.store().layout();
  std::int64_t reserve_bytes = 0;
  std::int64_t resuming_bytes = 0;
  TRY_DO(access_.host().on_lane([&] {
    reserve_bytes = layout.reserve_bytes();
    resuming_bytes = layout.resuming_bytes(disk.total_bytes);
  }));
  // Even a part of the split file needs a new segment for each partition, which can cost more than the move frees. So
  // the other files give that space, and what the disk needs to accept records again.
  const auto partitions = static_cast<std::int64_t>(std::min(survey.size(), kSweptPartitionsMax));
  const std::int64_t needed_bytes =
      kRelocationSlackBytes + resuming_bytes + 2 * partitions * kRelocationBytesPerPartition;
  const auto is_needed = [&](const SharedFile& file) {
    return is_oversized(file) ||
           (split_file && !file.active && access_.disk_pressure().available_bytes + reserve_bytes < needed_bytes);
  };
  for (const auto& [position, use] : report.files) {
    // Each attempt reads the headers of the whole file.
    const std::int64_t bytes_min = lent == LentBytes::kRevoke || position == split_file
                                       ? kPunchedLogBytesMin
                                       : std::max(disk.available_bytes / 2, use.file.bytes / kPunchesPerLogFileMax);
    if (use.live_bytes == 0 || use.dead_bytes() - files_[position].dead_bytes < bytes_min || !is_needed(use.file) ||
        !is_supported())
      continue;
    if (use.file.active) return access_.host().on_lane([&] { layout.roll(); });
    LayoutSpace::Punch punch;
    TRY_DO(access_.sync());  // relocation trims the CommitLog only once its catalog entries are durable
    TRY_DO(access_.host().on_lane([&] { punch = layout.prepare_punch(); }));
    TRY_DO(access_.sync());
    const auto proceed = [this] { return access_.host().pause(0); };
    TRY(PunchOutcome outcome, note(punch(position, LentBytes::kWait, proceed)));
    if (outcome == PunchOutcome::kPostponed && lent == LentBytes::kRevoke && is_supported()) {
      TRY_DO(access_.host().pause(kUnsentResponseWaitMs));
      TRY(outcome, note(punch(position, lent, proceed)));
    }
    if (outcome != PunchOutcome::kPostponed)
      files_[position] = {use.dead_bytes(), outcome == PunchOutcome::kPartial ? log_file_path(position) : ""};
  }
  return protocol::ok();
}

}  // namespace braid::storage
