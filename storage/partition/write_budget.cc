#include "storage/partition/write_budget.h"

#include <algorithm>

#include "storage/errors.h"
#include "storage/partition/limits.h"

namespace braid::storage {

Result<Reservation> WriteBudget::reserve(std::size_t bytes, Purpose purpose) {
  const auto wanted = static_cast<std::int64_t>(bytes);
  const std::lock_guard lock(mutex_);
  if (!fits(wanted, purpose)) return make_error_code(StorageErrc::disk_full);
  // Producers cannot starve replication, and neither can starve offset commits and topic changes.
  std::int64_t limit = buffer_bytes_;
  if (purpose != Purpose::kProduce) limit += purpose == Purpose::kReplicate ? buffer_bytes_ / 2 : buffer_bytes_;
  if (pending_bytes_ > 0 && pending_bytes_ + wanted > limit) return make_error_code(StorageErrc::not_yet);
  pending_bytes_ += wanted;
  return Reservation(this, bytes);
}

/// Commits get a quarter of the headroom, in which the cleaner works, and then as much as the reserve has above its
/// floor. They get that second part also if another program has taken the headroom.
bool WriteBudget::fits(std::int64_t bytes, Purpose purpose) const {
  const std::int64_t left_bytes = free_bytes_ - unmeasured_bytes_ - pending_bytes_ - bytes;
  if (purpose < Purpose::kCommit) return left_bytes >= 0 && !reserve_.is_released();
  if (purpose == Purpose::kEssential || left_bytes >= -headroom_bytes_ / 4) return true;
  const std::int64_t spare_bytes = left_bytes + headroom_bytes_ + reserve_.held_bytes();
  const std::int64_t quarter_bytes = reserve_.floor_bytes() / 3;
  if (purpose == Purpose::kUpkeep) return spare_bytes >= quarter_bytes;
  return spare_bytes >= reserve_.floor_bytes() && overdrawn_bytes_ + pending_bytes_ + bytes <= quarter_bytes;
}

bool WriteBudget::has_space(std::int64_t bytes) const {
  const std::lock_guard lock(mutex_);
  return pending_bytes_ + bytes <= free_bytes_ - unmeasured_bytes_;
}

bool WriteBudget::is_exhausted() const {
  const std::lock_guard lock(mutex_);
  return !fits(0, Purpose::kUpkeep);
}

void WriteBudget::returned(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  pending_bytes_ -= static_cast<std::int64_t>(bytes);
}

Result<void> WriteBudget::written(std::int64_t bytes, std::size_t file_count) {
  constexpr std::int64_t kDiskBlockBytes = 4096;
  std::unique_lock lock(mutex_);
  pending_bytes_ -= bytes;
  overdrawn_bytes_ += bytes;
  const std::int64_t used = unmeasured_bytes_ + bytes + static_cast<std::int64_t>(file_count) * kDiskBlockBytes;
  const bool is_due = used >= std::min(kSpaceCheckBytes, free_bytes_ / 8);
  unmeasured_bytes_ = is_due ? unmeasured_bytes_ + bytes : used;
  lock.unlock();
  return is_due ? measure() : protocol::ok();
}

Result<void> WriteBudget::measure() {
  TRY(const DiskSpace space, files_.space());
  const auto bounded = [](std::uint64_t bytes) {
    return static_cast<std::int64_t>(std::min<std::uint64_t>(bytes, INT64_MAX));
  };
  const std::lock_guard lock(mutex_);
  volume_ = VolumeSizes(space);
  lacks_inodes_ = space.available_inodes < space.total_inodes / 2;
  headroom_bytes_ = std::min(kDiskHeadroomBytes, volume().headroom_bytes_max());
  free_bytes_ = bounded(space.available_bytes) - headroom_bytes_;
  if (free_bytes_ >= -headroom_bytes_ / 4) overdrawn_bytes_ = 0;
  unmeasured_bytes_ = 0;
  return protocol::ok();
}

}  // namespace braid::storage
