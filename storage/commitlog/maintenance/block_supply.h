#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/result.h"
#include "protocol/base/uuid.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/commitlog/maintenance/block_preparation.h"
#include "storage/commitlog/maintenance/space_reserve.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/write/log_progress.h"
#include "storage/commitlog/write/log_room.h"
#include "storage/commitlog/write/tail.h"
#include "storage/env/file_system.h"

namespace braid::storage {

/// Keeps blocks ahead of the log's end, so that no append waits for the disk to give them: as many as were lately
/// appended. They are zeroed first where that pays, or come with a freed file that is used again; why is told in
/// docs/decisions/storage.md. It decides, and maintenance does it. The lane's.
class BlockSupply {
 public:
  struct Options {
    LogGeometry geometry;
    protocol::Uuid store;
    std::uint32_t seed = 0;
    std::int64_t piece_bytes = 0;
    std::int64_t ahead_bytes_min = 0;
    std::int64_t ahead_bytes_max = 0;
    std::int64_t essential_bytes = 0;  // beside those: kept back for Purpose::kEssential, at least
    std::size_t pooled_files_max = 0;
  };
  /// All outlive it. Nothing is there before start().
  BlockSupply(FileSystem& files, const Tail& tail, const LogProgress& progress, LogRoom& room, SpaceReserve& reserve,
              const Options& options)
      : files_(files), tail_(tail), progress_(progress), room_(room), reserve_(reserve), options_(options) {}

  /// The first blocks behind the log's end, at once. A full disk is no error: the writer then waits for space.
  Result<void> start();
  void appended(std::int64_t bytes) { appended_bytes_ += bytes; }
  /// So much is kept back besides half of what always is, as far as a log file allows.
  void keep_back(std::int64_t bytes) {
    room_.keep_back(std::max(options_.essential_bytes,
                             std::min(options_.essential_bytes / 2 + bytes, options_.geometry.file_bytes / 4)));
  }
  /// Often: the size of recent group commits decides whether zeros pay.
  void watch_growth(protocol::Instant now);

  /// Less than half of what should be ahead is.
  bool is_short() const { return ahead_bytes() < target_bytes() / 2; }
  /// Null: enough is ahead.
  std::unique_ptr<StoreChore> next_chore();
  /// Calls `close_file` once the next file has blocks, although the active one is not full. If that is not possible
  /// now, the request is dropped.
  void roll(std::function<void()> close_file);

  /// Freed files that it would take besides those that it has.
  std::size_t pool_places() const {
    return options_.pooled_files_max - std::min(pool_.size(), options_.pooled_files_max);
  }
  /// They are in the pool's directory entries already.
  void take_pooled(const std::vector<LogPosition>& files) { pool_.insert(pool_.end(), files.begin(), files.end()); }

  /// At a clean stop: gives back all that lies behind the log's end, which is synced.
  Result<void> give_back();

 private:
  Result<void> start_on_full_disk();
  std::int64_t target_bytes() const;
  std::int64_t ahead_bytes() const;
  BlockPreparation piece(std::int64_t bytes) const;
  std::unique_ptr<StoreChore> space_chore();
  std::unique_ptr<StoreChore> roll_chore(LogPosition file);
  void finish_roll(LogPosition file, LogPosition allocated);
  std::unique_ptr<StoreChore> reuse_chore();
  std::unique_ptr<StoreChore> zero_chore();
  std::unique_ptr<StoreChore> allocate_chore(std::int64_t missing_bytes);

  FileSystem& files_;
  const Tail& tail_;
  const LogProgress& progress_;
  LogRoom& room_;
  SpaceReserve& reserve_;
  const Options options_;
  std::int64_t appended_bytes_ = 0;  // since the open
  LogPosition allocated_;            // blocks exist up to here, not yet all for the room to give away
  std::vector<LogPosition> pool_;    // freed files that wait to be the log's next
  bool allocation_failed_ = false;
  std::optional<LogPosition> rolled_file_;
  std::function<void()> close_file_;
  // What watch_growth() saw last, and concluded.
  protocol::Instant growth_since_{};
  LogPosition growth_from_;
  LogPosition growth_synced_;
  std::int64_t growth_sync_count_ = 0;
  bool zeros_pay_ = true;
};

}  // namespace braid::storage
