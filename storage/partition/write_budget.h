#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>

#include "storage/commitlog/maintenance/space_reserve.h"
#include "storage/env/file_system.h"
#include "storage/log_store.h"
#include "storage/space/admission.h"
#include "storage/space/reservation.h"
#include "storage/space/volume_sizes.h"

namespace braid::storage {

/// Grants reservations against the write buffer and the free disk space. Segments are not preallocated, so the space is
/// an estimate, and the writer must still expect a full disk. Thread-safe.
class WriteBudget final : public Room {
 public:
  /// The references must outlive this object.
  WriteBudget(FileSystem& files, const SpaceReserve& reserve, std::size_t buffer_bytes)
      : files_(files), reserve_(reserve), buffer_bytes_(static_cast<std::int64_t>(buffer_bytes)) {}

  /// Fails as admit_write() decides.
  Result<Reservation> reserve(std::size_t bytes, Purpose purpose);
  /// Counts bytes against the allowance of a purpose.
  void charge(Purpose purpose, std::size_t bytes);
  /// The free space that producers may not use.
  std::int64_t headroom_bytes() const { return headroom_bytes_; }
  VolumeSizes volume() const { return volume_; }
  /// True if smaller segments would take inodes that are needed otherwise.
  bool lacks_inodes() const { return lacks_inodes_; }
  /// Whether this much can be written without using the headroom.
  bool has_space(std::int64_t bytes) const;
  /// Whether only the space for deletions and configuration changes is left.
  bool is_exhausted() const;
  /// Reserved bytes have been written to this many files. May wait for the disk.
  Result<void> written(std::int64_t bytes, std::size_t file_count);
  /// Updates the estimate. Waits for the disk.
  Result<void> measure();

  void spent(std::size_t bytes, Purpose purpose) override { charge(purpose, bytes); }
  void returned(std::size_t bytes) override;

 private:
  SpaceAccount account() const;

  FileSystem& files_;
  const SpaceReserve& reserve_;
  const std::int64_t buffer_bytes_;
  std::atomic<std::int64_t> headroom_bytes_{0};
  std::atomic<VolumeSizes> volume_{VolumeSizes()};
  std::atomic<bool> lacks_inodes_{false};
  mutable std::mutex mutex_;
  std::int64_t pending_bytes_ = 0;     // reserved and not yet written
  std::int64_t free_bytes_ = 0;        // above the headroom, when last measured
  std::int64_t unmeasured_bytes_ = 0;  // an upper bound of what was used since
  AllowanceUse used_;
};

}  // namespace braid::storage
