#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>

#include "protocol/base/clock.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/env/file_system.h"
#include "storage/space/volume_sizes.h"

namespace braid::storage {

/// Gives the file blocks for its first `bytes`, and extends it if necessary. The content is unspecified.
/// Where fallocate reserves nothing, it writes bytes that cannot be compressed.
Result<void> occupy_space(File& file, std::uint64_t bytes);

/// The size of the reserve file for a log of this size.
std::int64_t reserve_bytes_for(std::int64_t log_bytes, VolumeSizes volume);

/// The file "reserve", which only occupies space. It is deleted when the log cannot be written, so that the entries
/// that delete data still fit. Producers are refused until it has been restored.
class SpaceReserve {
 public:
  /// `files` must outlive this object.
  explicit SpaceReserve(FileSystem& files) : files_(files) {}

  /// Any thread. Deletes the file.
  Result<void> release();
  /// Any thread. Frees ever larger parts for as long as `attempt`, which has just lacked space, still does.
  /// Another program could take all that is freed beyond that.
  Result<void> release_until(const std::function<Result<void>()>& attempt);
  /// Any thread.
  bool is_released() const { return releases_.load() != restored_releases_.load(); }
  /// Lane. The space that release() would free.
  std::int64_t held_bytes() const { return is_released() ? 0 : size_bytes_; }
  /// Lane. A task that restores the file or grows it with the log, or null if none is due.
  std::unique_ptr<StoreChore> next_chore(std::int64_t log_bytes, VolumeSizes volume, protocol::Instant now);

 private:
  FileSystem& files_;
  // Counters rather than a flag, because the writer may release the file while a task restores it.
  std::atomic<std::uint64_t> releases_{0};
  std::atomic<std::uint64_t> restored_releases_{0};
  std::int64_t size_bytes_ = 0;
  protocol::Instant retry_at_{};
};

}  // namespace braid::storage
