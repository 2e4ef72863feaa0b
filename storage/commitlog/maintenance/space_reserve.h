#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>

#include "protocol/base/clock.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/env/file_system.h"
#include "storage/space/admission.h"
#include "storage/space/volume_sizes.h"

namespace braid::storage {

/// Gives the file blocks for its first `bytes`, and extends it if necessary. The content is unspecified.
/// Where fallocate reserves nothing, it writes bytes that cannot be compressed.
Result<void> occupy_space(File& file, std::uint64_t bytes);

/// The size of the reserve file for a log of this size.
std::int64_t reserve_bytes_for(std::int64_t log_bytes, VolumeSizes volume);

/// The file "reserve", which only occupies space. It is shortened or deleted when the log cannot be written, and
/// producers are refused until it has been restored. Three quarters of its space, its floor, belong to deletions and to
/// the work that frees space, whether they are still in the file or not. Purpose::kCommit may use the rest.
class SpaceReserve {
 public:
  /// `files` must outlive this object.
  explicit SpaceReserve(FileSystem& files) : files_(files) {}

  /// Finds the file that the last run left. Call it before any other thread uses this object.
  Result<void> load();
  /// Any thread. Deletes the file.
  Result<void> release();
  /// Any thread. As release(), for a job that is about to use the space: the next attempt to restore the file is left
  /// out.
  Result<void> lend() {
    is_lent_ = true;
    return release();
  }
  /// Any thread. Frees ever larger parts for as long as `attempt`, which has just lacked space, still does.
  /// Another program could take all that is freed beyond that.
  Result<void> release_until(const std::function<Result<void>()>& attempt);
  /// Any thread. Frees the part of the file above the floor.
  Result<void> release_above_floor();
  /// Any thread.
  bool is_released() const { return releases_.load() != restored_releases_.load(); }
  /// Any thread. The space that release() would free.
  std::int64_t held_bytes() const { return held_bytes_; }
  /// Any thread.
  std::int64_t floor_bytes() const;
  /// Any thread. While the file is released, ReserveState::left_bytes includes the free space. That is measured with
  /// each attempt to restore the file, and note_used() keeps it current in between.
  ReserveState state() const;
  void note_used(std::int64_t bytes) { used_bytes_ += is_released() ? bytes : 0; }
  /// Lane. A task that restores the file or grows it with the log, or null if none is due.
  std::unique_ptr<StoreChore> next_chore(std::int64_t log_bytes, VolumeSizes volume, protocol::Instant now);

 private:
  bool shorten(std::uint64_t bytes);

  FileSystem& files_;
  // Counters rather than a flag, because the writer may release the file while a task restores it.
  std::atomic<std::uint64_t> releases_{0};
  std::atomic<std::uint64_t> restored_releases_{0};
  std::atomic<bool> is_lent_{false};
  std::atomic<std::int64_t> held_bytes_{0};
  std::atomic<std::int64_t> whole_bytes_{0};  // the size that the file has or should have
  std::atomic<std::int64_t> used_bytes_{0};
  std::atomic<std::int64_t> usable_bytes_{0};  // the value of used_bytes_ at which nothing would be left
  protocol::Instant retry_at_{};
};

}  // namespace braid::storage
