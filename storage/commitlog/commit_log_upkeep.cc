// What a CommitLogStore gives maintenance to do, and in which order.
#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "protocol/base/check.h"
#include "protocol/base/crc32c.h"
#include "storage/commitlog/commit_log_store.h"
#include "storage/commitlog/state/checkpoint.h"
#include "storage/commitlog/state/slice_map.h"
#include "storage/limits.h"

namespace braid::storage {

using protocol::check;
using protocol::Instant;

std::unique_ptr<Chore> CommitLogStore::next_chore(Instant now) {
  if (running_chore_ != nullptr || progress_.failed()) return nullptr;
  now_ = now;
  blocks_.watch_growth(now);
  mark_idle(now);
  dead_files_.step(freed_may_go());
  queue_formats_.step();
  std::unique_ptr<Chore> chore = choose_chore();
  running_chore_ = chore.get();
  return chore;
}

std::unique_ptr<StoreChore> CommitLogStore::choose_chore() {
  // On a full disk only what gives space comes before the next try.
  const bool may_grow = !retry_at_ || now_ >= *retry_at_;
  std::unique_ptr<StoreChore> chore;
  // It may take long until a large file is gone: appends go on meanwhile. After a full disk, space comes first.
  const bool allocates = !allocates_concurrently() && (!queue_write_out_.is_overloaded() || retry_at_);
  if (allocates && !retry_at_ && blocks_.is_short()) chore = allocation_chore();
  if (!chore) chore = dead_files_.next_chore(freed_may_go(), !may_grow);
  if (!chore) chore = removal_chore();
  if (!chore) chore = queue_trim_.next_chore(progress_.synced());
  if (!chore) chore = queue_formats_.removal_chore();
  // Dead files wait for it, and on a full disk blocks can be prepared only when they are gone.
  if (!chore && may_grow && dead_files_.needs_checkpoint(freed_may_go())) chore = checkpoint_chore();
  if (!chore && may_grow && allocates) chore = allocation_chore();
  if (!chore && !progress_.waits_for_space()) {
    // Prepared blocks count, or on a small disk they would take the space before the reserve has grown.
    const std::int64_t log_bytes = footprint().bytes;
    chore =
        space_reserve_.next_chore(log_bytes + std::min(log_bytes, room_.prepared().value - tail_.end().value), now_);
  }
  if (!chore && may_grow) chore = slice_map_chore();
  // Under sustained load queue write-out may never pause, and recovery time must stay bounded.
  const bool is_overdue = (tail_.end().value - checkpointed_.value) / 2 >= early_checkpoint_bytes();
  if (!chore && may_grow && is_concurrent_ && is_overdue) chore = checkpoint_chore();
  if (!chore && may_grow) chore = queue_write_out_.next_chore();
  if (!chore) chore = queue_repair_.check_chore();
  if (!chore) {
    chore = tag_backfill_.next_chore();
    if (chore) kept_changed_ = true;  // the checkpoint holds the entries that are in memory
  }
  if (!chore && may_grow) chore = checkpoint_chore();
  if (!chore && may_grow) chore = queue_repair_.rebuild_chore();
  if (!chore && may_grow) chore = queue_formats_.next_chore();
  return chore;
}

void CommitLogStore::roll() {
  blocks_.roll([this] {
    std::erase_if(skipped_bytes_, [this](const auto& each) { return !state_.files().contains(each.first); });
    skipped_bytes_[geometry_.file_of(tail_.end())] = geometry_.next_file(tail_.end()).value - tail_.end().value;
    state_.apply(appender_.roll(state_.append_time()), {}, {}, progress_.synced());
    dead_files_.look_again();
  });
}

void CommitLogStore::set_concurrent(bool enabled) {
  is_concurrent_ = enabled;
  writer_->set_background_sync(enabled);
}

/// Shortly after a full disk, allocation takes its turn behind the tasks that free space.
bool CommitLogStore::allocates_concurrently() const {
  return is_concurrent_ && (!retry_at_ || now_ >= *retry_at_ + std::chrono::milliseconds(kDiskFullRetryMs));
}

std::unique_ptr<Chore> CommitLogStore::next_allocation(Instant now) {
  now_ = now;
  if (progress_.failed() || !allocates_concurrently() || queue_write_out_.is_overloaded()) return nullptr;
  blocks_.watch_growth(now);
  return allocation_chore();
}

std::unique_ptr<StoreChore> CommitLogStore::allocation_chore() {
  if (running_allocation_ != nullptr || progress_.waits_for_space()) return nullptr;
  std::unique_ptr<StoreChore> chore = blocks_.next_chore();
  running_allocation_ = chore.get();
  return chore;
}

Result<void> CommitLogStore::finish(std::unique_ptr<Chore> chore) {
  check(chore.get() == running_chore_ || chore.get() == running_allocation_, "a chore is finished once");
  if (chore.get() == running_chore_) running_chore_ = nullptr;
  if (chore.get() == running_allocation_) running_allocation_ = nullptr;
  const auto& done = static_cast<const StoreChore&>(*chore);
  const bool full = done.found_disk_full();
  if (done.outcome().has_error() && !full) {
    progress_.fail();
    return done.outcome();
  }
  if (full) retry_at_ = now_ + std::chrono::milliseconds(kDiskFullRetryMs);
  // Whatever met the full disk: until blocks can be prepared again, who finds no room is told why.
  if (full) room_.disk_full(true);
  if (done.frees_space()) retry_at_.reset();
  done.settle();
  return protocol::ok();
}

std::unique_ptr<StoreChore> CommitLogStore::removal_chore() {
  std::vector<Removal> due;
  for (const Removal& removal : state_.removals()) {
    if (removal.entry_end > progress_.synced() || due.size() >= kQueuesRemovedAtOnceMax) break;
    due.push_back(removal);
  }
  if (due.empty()) return nullptr;
  const auto count = static_cast<std::ptrdiff_t>(due.size());
  auto chore = std::make_unique<RemoveQueues>(queues_, std::move(due));
  chore->then([this, count](bool /*disk_full*/) {
    auto& removals = state_.removals();
    removals.erase(removals.begin(), std::next(removals.begin(), count));
  });
  return chore;
}

/// Seals the oldest complete log file that has no slice map yet.
std::unique_ptr<StoreChore> CommitLogStore::slice_map_chore() {
  const auto& sealed = state_.sealed();
  const auto next = sealed.empty() ? state_.files().begin() : state_.files().upper_bound(sealed.rbegin()->first);
  if (next == state_.files().end() || geometry_.next_file(*next) > progress_.synced()) return nullptr;
  protocol::Bytes map = encode_slice_map(state_, *next);
  const std::uint32_t crc = protocol::crc32c(map);
  auto chore = std::make_unique<WriteSliceMap>(files_, *next, std::move(map));
  chore->then([this, file = *next, crc](bool disk_full) {
    if (!disk_full) state_.seal(file, crc);
  });
  return chore;
}

std::int64_t CommitLogStore::early_checkpoint_bytes() const {
  constexpr std::int64_t kEarlyPerInterval = kCheckpointIntervalBytes / kEarlyCheckpointBytesMin;
  const std::int64_t interval = options_.checkpoint_interval_bytes;
  return std::min(interval, std::max({kEarlyCheckpointBytesMin, interval / kEarlyPerInterval,
                                      kLogBytesPerCheckpointByte * checkpoint_bytes_}));
}

std::unique_ptr<StoreChore> CommitLogStore::checkpoint_chore() {
  const std::int64_t uncovered_bytes = tail_.end().value - checkpointed_.value;
  const bool is_due = uncovered_bytes >= options_.checkpoint_interval_bytes;
  const bool is_awaited = dead_files_.needs_checkpoint(freed_may_go());
  const bool is_wanted = is_due || checkpoint_wanted_ || is_awaited || queue_formats_.needs_checkpoint();
  if (checkpoint_.empty() && (is_wanted || uncovered_bytes >= early_checkpoint_bytes())) begin_checkpoint();
  // An early checkpoint waits for an fsync that comes anyway.
  if (is_wanted && progress_.sync_wanted() < checkpoint_position_) progress_.want_sync();
  if (checkpoint_.empty() || progress_.synced() < checkpoint_position_) return nullptr;
  const int slot = 1 - checkpoint_slot_;
  auto chore = std::make_unique<WriteCheckpoint>(files_, slot, std::exchange(checkpoint_, {}), is_awaited);
  chore->then([this, slot, is_awaited, position = checkpoint_position_](bool disk_full) {
    has_no_checkpoint_ = disk_full && (has_no_checkpoint_ || is_awaited);
    if (disk_full) {
      checkpoint_wanted_ = true;
    } else {
      checkpoint_slot_ = slot;
      checkpointed_ = position;
      queue_formats_.checkpoint_stored();
    }
  });
  return chore;
}

void CommitLogStore::begin_checkpoint() {
  checkpoint_wanted_ = false;
  kept_changed_ = false;
  queue_formats_.checkpoint_begun();
  checkpoint_position_ = tail_.end();
  checkpoint_ =
      encode_checkpoint({++checkpoint_sequence_, checkpoint_position_, state_.append_time(), state_.incarnation()},
                        identity_.store, state_);
  checkpoint_bytes_ = std::ssize(checkpoint_);
}

/// An entry behind an idle log proves that what comes before it was synced.
void CommitLogStore::mark_idle(Instant now) {
  if (tail_.end() != idle_end_) {
    idle_end_ = tail_.end();
    idle_since_ = now;
    return;
  }
  const bool idle = now - idle_since_ >= std::chrono::milliseconds(kSyncMarkIdleMs);
  if (!idle || marked_end_ == idle_end_ || progress_.synced() != idle_end_) return;
  EntryHeader mark;
  mark.type = EntryType::kSyncMark;
  // Without room for it there will be another time.
  if (const auto marked = control_.append(mark); marked.has_value()) marked_end_ = idle_end_ = *marked;
}

}  // namespace braid::storage
