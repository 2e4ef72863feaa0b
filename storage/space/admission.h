#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "storage/errors.h"
#include "storage/space/purpose.h"

/// Decides whether a write may be made, for both layouts. Pure. See docs/internals/storage.md#full-disk.
namespace braid::storage {

/// The sum that Purpose::kMetadata may write while records are refused, and likewise Purpose::kProducerState. An
/// operator may need a new ACL after offset commits have used their part, but a script must leave the cleaner its
/// space.
inline constexpr std::int64_t kFullDiskAllowanceBytes = std::int64_t{256} << 10;

/// Larger than any disk, and safe to add to.
inline constexpr std::int64_t kUnlimitedBytes = INT64_MAX / 4;

/// The space that a store holds back outside its log.
struct ReserveState {
  bool is_released = false;      // the reserve file has been shortened or deleted, and not restored yet
  std::int64_t left_bytes = 0;   // in the file, or released and not used yet
  std::int64_t floor_bytes = 0;  // three quarters of the file's full size
  bool can_free_more = false;    // maintenance will release the file or discard checkpoints if a write needs that
};

/// What a store knows about its disk space and its write buffer.
struct SpaceAccount {
  /// True if a write needs blocks that maintenance has allocated. Otherwise the writer takes the reserve by itself.
  bool is_preallocated = false;
  bool is_full = false;                           // the disk has nothing to add to free_bytes
  std::int64_t free_bytes = 0;                    // can be written now, apart from the open reservations
  std::int64_t free_bytes_max = kUnlimitedBytes;  // can ever be free at once
  std::int64_t kept_bytes = 0;                    // the part of free_bytes that records must leave
  std::int64_t margin_bytes = 0;                  // the part of kept_bytes that is not for a snapshot
  std::int64_t replication_bytes = 0;             // what producers also leave, because replication waits for it
  ReserveState reserve = {};

  std::int64_t buffered_bytes = 0;  // reserved or appended, and not written yet
  std::int64_t buffer_bytes = 0;
  std::int64_t buffer_excess_bytes = 0;  // how far writes other than records may exceed the buffer
};

/// The sum that each purpose has written since it last had ordinary space.
class AllowanceUse {
 public:
  void charge(Purpose purpose, std::int64_t bytes);
  /// Resets the sums of the purposes that have ordinary space again.
  void renew(const SpaceAccount& account);
  std::int64_t bytes(Purpose purpose) const { return bytes_.at(static_cast<std::size_t>(purpose)); }

 private:
  std::array<std::int64_t, kPurposeCount> bytes_{};
};

struct Admission {
  std::optional<StorageErrc> refusal = {};  // not_yet or disk_full
  std::int64_t needed_bytes = 0;            // the free_bytes that the write needs
  /// Set if the write lacks free bytes. Maintenance should supply them as it would for this purpose.
  std::optional<Purpose> supply_for = {};
};

/// The part of SpaceAccount::free_bytes that a write must leave for the later purposes.
std::int64_t kept_from(const SpaceAccount& account, Purpose purpose);

Admission admit_write(const SpaceAccount& account, const AllowanceUse& used, Purpose purpose, std::int64_t bytes);

}  // namespace braid::storage
