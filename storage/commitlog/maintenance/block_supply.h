#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "protocol/base/clock.h"
#include "storage/commitlog/maintenance/block_preparation.h"
#include "storage/commitlog/maintenance/block_zeroing.h"
#include "storage/commitlog/maintenance/space_reserve.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/open_shard.h"
#include "storage/space/volume_sizes.h"

namespace braid::storage {

/// Keeps blocks ahead of the log's end, so that no append waits for the disk to give them: as many as were lately
/// appended. They are zeroed where that pays, or come with a freed file that is used again; why is told in
/// docs/internals/decisions/preallocation.md. On a small volume it moves on to the next file before the active one is
/// full, which closes that one early. It decides, and maintenance does it. The lane's.
class BlockSupply {
 public:
  /// The arguments must outlive this object. Nothing is there before start().
  BlockSupply(OpenShard& shard, SpaceReserve& reserve) : shard_(shard), reserve_(reserve) {}

  /// The first blocks behind the log's end, at once. A full disk is no error: the writer then waits for space.
  Result<void> start();
  void appended(std::int64_t bytes) {
    appended_bytes_ += bytes;
    zeroing_.appended(bytes);
  }
  /// Keeps the blocks for a snapshot of this size from all but essential writes, as far as a log file allows.
  void keep_back(std::int64_t snapshot_bytes);
  /// Whether the blocks exist that are kept back for a snapshot of this size.
  bool has_blocks_for_snapshot(std::int64_t bytes) const;
  /// See BlockZeroing::observe().
  void observe(protocol::Instant now) { zeroing_.observe(now); }

  VolumeSizes volume() const { return volume_.sizes; }
  /// False on a file system such as ZFS, where allocated blocks take no space until they are written.
  bool are_blocks_reserved() const { return volume_.reserves.value_or(true); }
  /// The size at which files are closed on this volume.
  std::int64_t file_bytes() const { return volume_.sizes.log_file_bytes(shard_.geometry.file_bytes); }

  /// The prepared bytes that one entry could take.
  std::int64_t ahead_bytes() const;
  bool refuses_records() const { return reserve_.is_released() || shard_.room.is_disk_full(); }
  /// The log lacks blocks for deletions, and neither the disk nor the reserve has any more.
  bool is_exhausted() const;
  /// Less than half of what should be ahead is.
  bool is_short() const { return ahead_bytes() < target_bytes() / 2; }
  /// Null: enough is ahead.
  std::unique_ptr<StoreChore> next_chore();
  /// For a full disk: deletes a pooled file, unless that is the only one. Otherwise null.
  std::unique_ptr<StoreChore> shrink_pool_chore() {
    return shard_.files.pool_size() > 1 ? delete_pooled_chore() : nullptr;
  }
  /// Calls `close_file` once the next file has blocks, although the active one is not full. If that is not possible
  /// now, the request is dropped.
  void roll(std::function<void()> close_file);

  /// For a full disk: frees the unused blocks of the file that roll() has closed. Null if there is none.
  std::unique_ptr<StoreChore> shorten_rolled_chore();

  /// Whether one more freed file should be kept for reuse.
  bool wants_pooled_file() const { return shard_.files.pool_size() < pool_capacity(); }
  /// Deletes the files that are in the pool now, soon.
  void discard_pool() { discards_pool_ = true; }

  /// At a clean stop: gives back all that lies behind the log's end, which is synced.
  Result<void> give_back();

 private:
  Result<void> start_on_full_disk();
  Result<void> allocate_up_to(std::int64_t ahead);
  bool lacks_blocks(Purpose purpose, std::int64_t bytes_min) const;
  std::size_t pool_capacity() const;
  std::int64_t target_bytes() const;
  std::int64_t ahead_bytes_max() const;
  Result<void> find_short_files();
  LogPosition next_blocks() const;
  BlockPreparation piece(LogPosition begin, std::int64_t bytes) const;
  void note_prepared(LogPosition begin, LogPosition end);
  std::unique_ptr<StoreChore> space_chore();
  std::unique_ptr<StoreChore> release_chore();
  std::unique_ptr<StoreChore> delete_pooled_chore();
  std::unique_ptr<StoreChore> roll_chore(LogPosition file);
  void finish_roll(LogPosition file, LogPosition allocated);
  std::unique_ptr<StoreChore> reuse_chore();
  std::unique_ptr<StoreChore> allocate_chore(std::int64_t missing_bytes);

  OpenShard& shard_;
  SpaceReserve& reserve_;
  BlockZeroing zeroing_{shard_};
  std::int64_t appended_bytes_ = 0;  // since the open
  AllocateBlocks::Volume volume_;
  bool discards_pool_ = false;
  bool allocation_failed_ = false;
  bool failed_without_reserve_ = false;  // the last allocation did
  std::optional<LogPosition> rolled_file_;
  std::optional<LogPosition> closed_file_;  // by the last roll
  std::function<void()> close_file_;
};

}  // namespace braid::storage
