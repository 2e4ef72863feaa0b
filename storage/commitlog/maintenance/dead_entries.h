#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>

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
  /// On the lane. The log must be synced between this and punch(). An entry remains at each of `replay_starts`.
  DeadEntries(const ShardState& state, std::uint32_t seed, std::set<LogPosition> replay_starts);

  /// Any thread. It is postponed if the file may not be changed now. `proceed` is called regularly, and its error ends
  /// the work.
  Result<PunchOutcome> punch(LogFiles& files, LogPosition file, LentBytes lent,
                             const std::function<Result<void>()>& proceed) const;

 private:
  bool is_dead(const EntryHeader& header) const;
  Result<void> replace(HolePuncher& puncher, LogPosition file, const EntryHeader& run) const;

  std::uint32_t seed_;
  std::set<LogPosition> replay_starts_;
  std::map<std::pair<TopicId, QueueId>, Offset> kept_from_;  // a batch that ends below it is dead
};

}  // namespace braid::storage
