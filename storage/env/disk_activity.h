#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "protocol/base/clock.h"
#include "storage/env/file_system.h"

namespace braid::storage {

/// Tracks the system calls that are modifying a disk, so that another thread can tell a slow disk from a hung one.
/// Thread-safe.
class DiskActivity {
 public:
  struct Sample {
    std::uint64_t oldest_call = 0;          // identifies the oldest call in progress; 0 if there is none
    std::int64_t writing_bytes = 0;         // of all writes in progress
    std::uint64_t sync_count = 0;           // completed fsyncs
    std::chrono::nanoseconds sync_time{0};  // their moving average
  };

  /// The clock must outlive this object.
  explicit DiskActivity(const protocol::Clock& clock) : clock_(clock) {}

  Sample sample() const;

  /// Runs a call that writes `bytes`, and returns its result.
  auto run(std::int64_t bytes, const auto& call) {
    const std::uint64_t id = begin(bytes);
    auto result = call();
    end(id);
    return result;
  }
  Result<void> run_sync(const auto& call) {
    const protocol::Instant began = clock_.now();
    const Result<void> result = run(0, call);
    synced(clock_.now() - began);
    return note_sync_result(result);
  }
  /// Counts a failure. Returns its argument.
  Result<void> note_sync_result(const Result<void>& result);
  SyncFailures sync_failures() const;

 private:
  struct Call {
    std::uint64_t id = 0;
    std::int64_t bytes = 0;
  };

  std::uint64_t begin(std::int64_t bytes);
  void end(std::uint64_t id);
  void synced(std::chrono::nanoseconds duration);

  const protocol::Clock& clock_;
  mutable std::mutex mutex_;
  SyncFailures failures_;
  std::vector<Call> calls_;  // oldest first; at most one per thread
  std::uint64_t last_id_ = 0;
  std::uint64_t sync_count_ = 0;
  std::chrono::nanoseconds sync_time_{0};
};

/// Wraps `files` so that `activity` sees every modification.
std::unique_ptr<FileSystem> track_disk_activity(std::unique_ptr<FileSystem> files,
                                                std::shared_ptr<DiskActivity> activity);

}  // namespace braid::storage
