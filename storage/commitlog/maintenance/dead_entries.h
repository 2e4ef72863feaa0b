#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "protocol/base/result.h"
#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/state/log_files.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/env/hole_puncher.h"
#include "storage/types.h"

namespace braid::storage {

/// Knows which batches of the CommitLog were deleted when it was constructed, and frees their blocks inside a sealed
/// file. A run of them becomes the payload of one sync mark. All other entries stay, so a replay of the log ends in the
/// same state as before.
class DeadEntries {
 public:
  struct Progress {
    PunchOutcome outcome = PunchOutcome::kDone;
    std::optional<LogPosition> next = {};  // where to continue, if the work was interrupted
  };
  /// Gets the bytes that have been read since its last call. Returns false to interrupt the work.
  using Proceed = std::function<bool(std::int64_t read_bytes)>;

  /// On the lane. The log must be synced between this and punch(). An entry remains at each of `replay_starts`. The
  /// files must outlive this object.
  DeadEntries(LogFiles& files, const ShardState& state, std::uint32_t seed, std::set<LogPosition> replay_starts);

  /// One thread. For a file that was sealed before this object was constructed. `from` is the file's position, or
  /// Progress::next. It is postponed if the file may not be changed now.
  Result<Progress> punch(LogPosition file, LogPosition from, LentBytes lent, const Proceed& proceed);

 private:
  using Start = std::pair<std::pair<TopicId, QueueId>, Offset>;

  bool is_dead(const EntryHeader& header) const;
  Result<void> replace(HolePuncher& puncher, LogPosition file, const EntryHeader& run) const;

  LogFiles& files_;
  std::uint32_t seed_;
  std::set<LogPosition> replay_starts_;
  std::vector<Start> starts_;  // of all partitions; punch() sorts them, which would take the lane too long
};

}  // namespace braid::storage
