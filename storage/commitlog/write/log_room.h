#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>

#include "protocol/base/result.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/log_store.h"
#include "storage/space/admission.h"
#include "storage/space/reservation.h"
#include "storage/types.h"

namespace braid::storage {

/// The account of what may be appended: space in the tail, and in blocks that exist on the disk. What it grants can be
/// appended without waiting and without failing, in any order and whatever file ends come in between.
///
/// Any thread; a mutex guards a handful of numbers.
class LogRoom final : public Room {
 public:
  struct Options {
    LogGeometry geometry;
    std::int64_t tail_bytes = 0;       // commitlog.tail.bytes
    std::int64_t essential_bytes = 0;  // of the prepared blocks: kept back from records, at least
  };
  LogRoom(Options options, LogPosition end)
      : options_(options), end_(end), written_(end), prepared_(end), kept_back_(options.essential_bytes) {}

  /// Before other threads use this object. `state` is called for each reservation, on any thread.
  void watch_reserve(std::function<ReserveState()> state) { reserve_state_ = std::move(state); }

  /// Fails as admit_write() decides, or with too_large.
  Result<Reservation> reserve(std::int64_t bytes, Purpose purpose);
  /// Counts bytes against the allowance of a purpose that did not reserve them.
  void charge(Purpose purpose, std::int64_t bytes);

  void spent(std::size_t bytes, Purpose purpose) override;
  void returned(std::size_t bytes) override;

  /// How far the writer is; only grows.
  void written(LogPosition end);
  /// Lane.
  void appended(LogPosition end);
  /// Blocks exist up to here; a file's end means that the next file has none.
  void prepared(LogPosition end);
  /// As prepared(), for an end in the next file. The active file gets no further blocks, and closes early.
  void prepared_in_next_file(LogPosition end);
  /// Lane. Whether an entry at `begin` would leave no blocks for a filler in a file that closes early.
  bool passes_early_end(LogPosition begin, std::int64_t size_bytes) const;
  /// Where the prepared blocks end in the file of this position.
  LogPosition prepared_in_file(LogPosition position) const;
  /// The position `bytes` after `from`, not counting the missing part of a file that closes early.
  LogPosition advance(LogPosition from, std::int64_t bytes) const;
  /// Continues after one header in the next file, whose blocks exist up to `prepared_end`. Returns false, and changes
  /// nothing, if a filler does not fit into this file or the open reservations do not fit into that one.
  bool skip_to_next_file(LogPosition prepared_end);
  /// Grants no blocks from `begin` on until stop_withholding(), so that another thread can write there. Returns false,
  /// and changes nothing, if the open reservations and what is kept back do not fit before `begin`.
  bool withhold_from(LogPosition begin);
  void stop_withholding();
  void disk_full(bool full);
  bool is_disk_full() const;
  /// So much is kept back from records from now on; less where a large batch needs it.
  void keep_back(std::int64_t bytes);
  /// The prepared bytes that a write of this purpose must leave.
  std::int64_t kept_back(Purpose purpose = Purpose::kReplicate) const;
  LogPosition prepared() const;
  /// Bytes that should be prepared beyond the end so that what was refused fits, for `first` and later purposes.
  std::int64_t wanted_bytes(Purpose first = Purpose::kProduce) const;

 private:
  SpaceAccount account(const ReserveState& reserve_state) const;
  std::int64_t free_bytes(LogPosition blocks_end) const;
  bool blocks_suffice(std::int64_t bytes, LogPosition blocks_end) const { return bytes <= free_bytes(blocks_end); }
  LogPosition usable_end(LogPosition position) const;
  void extend(LogPosition end);

  const Options options_;
  std::function<ReserveState()> reserve_state_ = [] { return ReserveState{}; };
  mutable std::mutex mutex_;
  // Under the mutex.
  LogPosition end_;
  LogPosition written_;
  LogPosition prepared_;
  std::optional<LogPosition> early_end_;  // of the last file that closes early; only the lane changes it
  std::optional<LogPosition> withheld_from_;
  std::int64_t reserved_bytes_ = 0;
  std::int64_t kept_back_;
  std::int64_t kept_for_replication_ = 0;  // after it found no blocks, so that producers do not take all new ones
  // By purpose, with what had to be kept back.
  std::array<std::int64_t, kPurposeCount> refused_bytes_{};
  AllowanceUse used_;
  bool disk_full_ = false;
};

}  // namespace braid::storage
