#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "storage/commitlog/maintenance/block_supply.h"
#include "storage/commitlog/maintenance/state_snapshot.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/open_shard.h"

namespace braid::storage {

/// Log files in which nothing lives any more, on their way out: step by step, each synced before the next, as
/// docs/internals/storage.md has it under "Freeing a file". In the end maintenance removes them, or keeps them for the
/// log. The lane's.
class DeadFiles {
 public:
  /// The shard and the blocks must outlive this object. `freed`: before the open, and still there. They go when a
  /// checkpoint is at or beyond the recovered end.
  DeadFiles(OpenShard& shard, BlockSupply& blocks, std::vector<LogPosition> freed)
      : shard_(shard),
        blocks_(blocks),
        freed_(std::move(freed)),
        freed_before_(freed_.empty() ? LogPosition{0} : shard.opened_at) {
    for (const LogPosition file : freed_) shard_.files.note_freed(file);
  }

  /// Something died, or a file is full: there may be dead files when the log is synced up to here.
  void look_again() {
    look_ = true;
    died_position_ = shard_.tail.end();
  }
  /// Frees the files that are dead now, even if their snapshot takes more space than they give back.
  void hurry() { look_ = is_hurried_ = true; }
  /// The next step, if the one before is synced. `checkpointed`: no start needs files that were freed before it.
  void step(LogPosition checkpointed);
  /// Nothing goes on before a new checkpoint is on disk.
  bool needs_checkpoint(LogPosition checkpointed) const {
    return freeing_ == Freeing::kCheckpoint || (!freed_.empty() && checkpointed < freed_before_);
  }
  /// Removes a freed file or measures dead ones. Null if neither is due. A full disk needs the space for other things
  /// than files that are kept.
  std::unique_ptr<StoreChore> next_chore(LogPosition checkpointed, bool disk_is_full);

 private:
  /// What was done last.
  enum class Freeing { kNone, kFound, kSnapshot, kFreed, kCheckpoint };

  void look();
  /// The dead files that are not in dying_ yet.
  std::set<LogPosition> find_new() const;
  /// On a full disk nothing goes unless there is room for a snapshot first.
  void keep_room();
  void measure_snapshot();
  bool pays_to_free() const;
  std::unique_ptr<StoreChore> measure_chore();

  OpenShard& shard_;
  BlockSupply& blocks_;
  bool look_ = true;
  bool is_hurried_ = false;
  LogPosition died_position_;
  Freeing freeing_ = Freeing::kNone;
  std::vector<LogPosition> dying_;                  // waiting or being freed
  std::map<LogPosition, std::int64_t> disk_bytes_;  // of those that have been measured
  std::int64_t snapshot_bytes_ = 0;                 // when it was last measured
  StateSnapshot snapshot_;                          // without them
  LogPosition step_position_;                       // must be synced before the next step
  std::optional<LogPosition> measured_end_;         // of the log, when keep_room() last looked
  std::size_t measured_partitions_ = 0;
  bool was_removal_refused_ = false;  // a full copy-on-write file system can refuse to unlink
  std::vector<LogPosition> freed_;    // to go,
  const LogPosition freed_before_;    // once a checkpoint is there; those that came later have theirs
};

}  // namespace braid::storage
