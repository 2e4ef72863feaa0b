#include "broker/directories/disks/disk_health.h"

#include <algorithm>

#include "broker/directories/limits.h"

namespace braid::broker {
namespace {

/// Adds up how long space has been refused, and returns whether the disk counts as full.
bool stays_refused(DiskHealth::Space space, DiskHealth::Duration elapsed, DiskHealth::Duration& refused) {
  if (space == DiskHealth::Space::kGranted) refused = {};
  if (space != DiskHealth::Space::kRefused) return false;
  refused += elapsed;
  return refused >= kDiskFullDelay;
}

}  // namespace

void DiskHealth::Alarm::update(bool has_cause, Duration elapsed) {
  if (!has_cause) {
    quiet_ += elapsed;
    if (quiet_ >= hold_) raised_ = false;
    if (quiet_ >= kDiskAlarmMemory) hold_ = {};
    return;
  }
  if (!raised_) hold_ = std::clamp<Duration>(2 * hold_, kDiskAlarmHoldMin, kDiskAlarmHoldMax);
  raised_ = true;
  quiet_ = {};
}

void DiskHealth::observe(const Sample& sample, Duration elapsed) {
  // While the whole process was paused or starved of CPU, the disk's threads could not run either.
  elapsed = std::min<Duration>(elapsed, 2 * kDiskSampleInterval);
  hung_.update(is_hung(sample, elapsed) || is_read_hung(sample), elapsed);
  full_.update(stays_refused(sample.for_records, elapsed, records_refused_), elapsed);
  unwritable_.update(stays_refused(sample.for_metadata, elapsed, metadata_refused_), elapsed);
  previous_ = sample;
}

DiskState DiskHealth::state() const {
  if (hung_.raised()) return DiskState::kHung;
  if (unwritable_.raised()) return DiskState::kUnwritable;
  return full_.raised() ? DiskState::kFull : DiskState::kHealthy;
}

// A read may queue behind a write that is within its own timeout, so it gets twice as long.
bool DiskHealth::is_read_hung(const Sample& sample) const {
  const Duration timeout = 2 * stall_timeout_ + kSlowSyncFactor * sample.activity.sync_time;
  return sample.read_stall >= std::min<Duration>(timeout, kStallTimeoutsMax * stall_timeout_);
}

bool DiskHealth::is_hung(const Sample& sample, Duration elapsed) {
  const storage::Progress& progress = sample.progress;
  const storage::DiskActivity::Sample& activity = sample.activity;
  const bool log_waits = std::max(sample.appended, progress.written) > progress.synced || sample.has_queued_work ||
                         sample.for_records == Space::kBusy;
  const bool log_moved = progress.written != previous_.progress.written || progress.synced != previous_.progress.synced;
  if (!log_waits || log_moved || activity.oldest_call == 0 || activity.oldest_call != previous_.activity.oldest_call) {
    stall_ = without_sync_ = {};
    stall_is_hang_ = false;
    const std::int64_t bytes = activity.writing_bytes + progress.written.value - progress.synced.value;
    allowance_ = std::chrono::milliseconds(bytes / kSlowDiskBytesPerMs) + kSlowSyncFactor * activity.sync_time;
    return false;
  }
  stall_ += elapsed;
  without_sync_ = activity.sync_count == previous_.activity.sync_count ? without_sync_ + elapsed : Duration{};
  if (without_sync_ >= stall_timeout_ + allowance_ || stall_ >= kStallTimeoutsMax * stall_timeout_)
    stall_is_hang_ = true;
  return stall_is_hang_;
}

}  // namespace braid::broker
