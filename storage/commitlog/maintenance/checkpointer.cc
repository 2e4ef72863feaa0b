#include "storage/commitlog/maintenance/checkpointer.h"

#include <algorithm>
#include <utility>

#include "storage/commitlog/state/checkpoint.h"
#include "storage/files/file_drops.h"
#include "storage/limits.h"

namespace braid::storage {

std::int64_t Checkpointer::early_bytes() const {
  constexpr std::int64_t kEarlyPerInterval = kCheckpointIntervalBytes / kEarlyCheckpointBytesMin;
  const std::int64_t interval = shard_.options.checkpoint_interval_bytes;
  return std::min(interval, std::max({kEarlyCheckpointBytesMin, interval / kEarlyPerInterval,
                                      kLogBytesPerCheckpointByte * last_bytes_}));
}

std::unique_ptr<StoreChore> Checkpointer::next_chore(bool is_awaited) {
  const bool is_due = uncovered_bytes() >= shard_.options.checkpoint_interval_bytes;
  const bool is_wanted = is_due || is_requested_ || is_awaited || formats_.needs_checkpoint();
  if (pending_.empty() && (is_wanted || uncovered_bytes() >= early_bytes())) begin();
  // An early checkpoint waits for an fsync that comes anyway.
  if (is_wanted && shard_.progress.sync_wanted() < pending_position_) shard_.progress.want_sync();
  if (pending_.empty() || shard_.progress.synced() < pending_position_) return nullptr;
  const int slot = 1 - slot_;
  auto chore =
      std::make_unique<FunctionChore>([&files = shard_.files, slot, is_awaited, bytes = std::exchange(pending_, {}),
                                       drops = shard_.state.drops()]() -> Result<void> {
        // No replay finds the drops below this checkpoint. Freeing a full disk matters more than their deadlines.
        const Result<void> kept = drops.empty() ? protocol::ok() : store_file_drops(files, drops);
        if (!is_disk_full(kept)) TRY_DO(kept);
        const auto done = store_checkpoint(files, slot, bytes);
        // The files that wait would make room. An old checkpoint may end in one of them: the log alone says all of it
        // too.
        if (is_disk_full(done) && is_awaited) TRY_DO(remove_checkpoints(files));
        return done;
      });
  chore->then([this, slot, is_awaited, position = pending_position_](bool disk_full) {
    has_no_checkpoint_ = disk_full && (has_no_checkpoint_ || is_awaited);
    if (disk_full) {
      is_requested_ = true;
    } else {
      slot_ = slot;
      stored_ = slot_positions_.at(static_cast<std::size_t>(slot)) = position;
      formats_.checkpoint_stored();
    }
  });
  return chore;
}

void Checkpointer::begin() {
  is_requested_ = false;
  has_unlogged_change_ = false;
  formats_.checkpoint_begun();
  pending_position_ = shard_.tail.end();
  pending_ = encode_checkpoint({++sequence_, pending_position_, shard_.state.append_time(), shard_.state.incarnation()},
                               shard_.identity.store, shard_.state);
  last_bytes_ = std::ssize(pending_);
}

}  // namespace braid::storage
