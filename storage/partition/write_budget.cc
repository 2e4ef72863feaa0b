#include "storage/partition/write_budget.h"

#include <algorithm>

#include "storage/errors.h"
#include "storage/partition/limits.h"

namespace braid::storage {

Result<Reservation> WriteBudget::reserve(std::size_t bytes, Purpose purpose) {
  const auto wanted = static_cast<std::int64_t>(bytes);
  const std::lock_guard lock(mutex_);
  const SpaceAccount current = account();
  used_.renew(current);
  if (const auto refusal = admit_write(current, used_, purpose, wanted).refusal) return make_error_code(*refusal);
  pending_bytes_ += wanted;
  return Reservation(this, bytes, purpose);
}

void WriteBudget::charge(Purpose purpose, std::size_t bytes) {
  if (is_for_records(purpose)) return;
  const std::lock_guard lock(mutex_);
  used_.charge(purpose, static_cast<std::int64_t>(bytes));
}

SpaceAccount WriteBudget::account() const {
  const std::int64_t free_bytes = free_bytes_ + headroom_bytes_ - unmeasured_bytes_ - pending_bytes_;
  return {.is_full = true,  // free_bytes is all that the disk has
          .free_bytes = free_bytes,
          .kept_bytes = headroom_bytes_,
          .margin_bytes = headroom_bytes_,
          .reserve = {.is_released = reserve_.is_released(),
                      .left_bytes = free_bytes + reserve_.held_bytes(),
                      .floor_bytes = reserve_.floor_bytes()},
          .buffered_bytes = pending_bytes_,
          .buffer_bytes = buffer_bytes_,
          .buffer_excess_bytes = buffer_bytes_};
}

bool WriteBudget::has_space(std::int64_t bytes) const {
  const std::lock_guard lock(mutex_);
  return pending_bytes_ + bytes <= free_bytes_ - unmeasured_bytes_;
}

bool WriteBudget::is_exhausted() const {
  const std::lock_guard lock(mutex_);
  return admit_write(account(), used_, Purpose::kUpkeep, 0).refusal == StorageErrc::disk_full;
}

void WriteBudget::returned(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  pending_bytes_ -= static_cast<std::int64_t>(bytes);
}

Result<void> WriteBudget::written(std::int64_t bytes, std::size_t file_count) {
  constexpr std::int64_t kDiskBlockBytes = 4096;
  std::unique_lock lock(mutex_);
  pending_bytes_ -= bytes;
  const std::int64_t used = unmeasured_bytes_ + bytes + static_cast<std::int64_t>(file_count) * kDiskBlockBytes;
  const bool is_due = used >= std::min(kSpaceCheckBytes, free_bytes_ / 8);
  unmeasured_bytes_ = is_due ? unmeasured_bytes_ + bytes : used;
  lock.unlock();
  return is_due ? measure() : protocol::ok();
}

Result<void> WriteBudget::measure() {
  TRY(const DiskSpace space, files_.space());
  const auto bounded = [](std::uint64_t bytes) {
    return static_cast<std::int64_t>(std::min<std::uint64_t>(bytes, kUnlimitedBytes));
  };
  const std::lock_guard lock(mutex_);
  volume_ = VolumeSizes(space);
  lacks_inodes_ = space.available_inodes < space.total_inodes / 2;
  headroom_bytes_ = std::min(kDiskHeadroomBytes, volume().headroom_bytes_max());
  free_bytes_ = bounded(space.available_bytes) - headroom_bytes_;
  unmeasured_bytes_ = 0;
  return protocol::ok();
}

}  // namespace braid::storage
