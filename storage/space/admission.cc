#include "storage/space/admission.h"

#include <algorithm>

namespace braid::storage {
namespace {

/// What a purpose may use of the space that records must leave.
struct SpaceShare {
  std::int64_t margin_quarters = 0;                // of SpaceAccount::margin_bytes
  std::optional<std::int64_t> reserve_floor = {};  // the bytes of the reserve that it must leave
  std::int64_t allowance_bytes = kUnlimitedBytes;  // the limit on the sum of its writes,
  Purpose metered_below = Purpose::kProduce;       // which counts once this purpose lacks free bytes
};

SpaceShare share_of(Purpose purpose, const ReserveState& reserve) {
  const std::int64_t quarter = reserve.floor_bytes / 3;
  switch (purpose) {
    case Purpose::kProduce:
    case Purpose::kReplicate:
      return {};
    case Purpose::kCommit:
      return {1, reserve.floor_bytes, quarter, Purpose::kCommit};
    case Purpose::kProducerState:
    case Purpose::kMetadata:
      return {2, quarter, kFullDiskAllowanceBytes};
    case Purpose::kUpkeep:
      return {2, quarter};
    case Purpose::kConfig:
      return {3, std::nullopt, std::max(quarter, kFullDiskAllowanceBytes)};
    case Purpose::kEssential:
      break;
  }
  return {4};
}

std::int64_t needed_free_bytes(const SpaceAccount& account, Purpose purpose, std::int64_t bytes) {
  return std::min(bytes + kept_from(account, purpose), account.free_bytes_max);
}

/// Whether a write counts against the allowance of its purpose.
bool is_metered(const SpaceAccount& account, Purpose purpose, std::int64_t bytes) {
  const Purpose level = share_of(purpose, account.reserve).metered_below;
  return (is_for_records(level) && account.reserve.is_released) ||
         (account.is_full && needed_free_bytes(account, level, bytes) > account.free_bytes);
}

/// Producers cannot starve replication, and neither can starve the rest. An empty buffer takes a write of any size.
bool fits_buffer(const SpaceAccount& account, Purpose purpose, std::int64_t bytes) {
  std::int64_t limit = account.buffer_bytes;
  if (purpose == Purpose::kReplicate) limit += account.buffer_bytes / 2;
  if (!is_for_records(purpose)) limit += account.buffer_excess_bytes;
  return account.buffered_bytes == 0 || account.buffered_bytes + bytes <= limit;
}

}  // namespace

void AllowanceUse::charge(Purpose purpose, std::int64_t bytes) {
  if (is_for_records(purpose)) return;
  bytes_.at(static_cast<std::size_t>(purpose)) += bytes;
  // Commits give way to all later purposes. A commit that has been admitted is also appended as one of those.
  if (purpose != Purpose::kCommit) bytes_.at(static_cast<std::size_t>(Purpose::kCommit)) += bytes;
}

void AllowanceUse::renew(const SpaceAccount& account) {
  for (std::size_t index = 0; index < bytes_.size(); ++index)
    if (bytes_[index] != 0 && !is_metered(account, static_cast<Purpose>(index), 0)) bytes_[index] = 0;
}

std::int64_t kept_from(const SpaceAccount& account, Purpose purpose) {
  if (purpose == Purpose::kEssential) return 0;
  if (purpose == Purpose::kProduce) return account.kept_bytes + account.replication_bytes;
  return account.kept_bytes - account.margin_bytes * share_of(purpose, account.reserve).margin_quarters / 4;
}

Admission admit_write(const SpaceAccount& account, const AllowanceUse& used, Purpose purpose, std::int64_t bytes) {
  const ReserveState& reserve = account.reserve;
  if (is_for_records(purpose) && reserve.is_released) return {.refusal = StorageErrc::disk_full};

  const SpaceShare share = share_of(purpose, reserve);
  const bool exceeds_allowance = used.bytes(purpose) + bytes > share.allowance_bytes;
  Admission admission{.needed_bytes = needed_free_bytes(account, purpose, bytes)};
  const bool fits = admission.needed_bytes <= account.free_bytes;
  // The reserve is not released for a write that may not use it.
  if (!fits) admission.supply_for = exceeds_allowance ? Purpose::kProduce : purpose;

  // Preallocated blocks are refilled from a released reserve, so commits could drain it although each of them fits.
  const bool takes_reserve = fits ? reserve.is_released && purpose == Purpose::kCommit : account.is_full;
  const bool passes_floor = takes_reserve && share.reserve_floor && reserve.left_bytes - bytes < *share.reserve_floor;
  if (passes_floor || (exceeds_allowance && is_metered(account, purpose, bytes))) {
    admission.refusal = StorageErrc::disk_full;
  } else if (!fits && (account.is_preallocated || is_for_records(purpose))) {
    const bool will_fit = !account.is_full || (purpose >= Purpose::kConfig && reserve.can_free_more);
    admission.refusal = will_fit ? StorageErrc::not_yet : StorageErrc::disk_full;
  } else if (!fits_buffer(account, purpose, bytes)) {
    admission.refusal = StorageErrc::not_yet;
  }
  return admission;
}

}  // namespace braid::storage
