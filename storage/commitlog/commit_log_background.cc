#include "storage/commitlog/commit_log_background.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "protocol/base/check.h"
#include "protocol/base/crc32c.h"
#include "storage/commitlog/maintenance/chore_order.h"
#include "storage/commitlog/maintenance/file_end.h"
#include "storage/commitlog/state/slice_map.h"
#include "storage/commitlog/write/log_writer.h"
#include "storage/errors.h"
#include "storage/limits.h"

namespace braid::storage {

using protocol::check;
using protocol::Instant;

namespace {

/// Finds or restores the reserve before producers can take its space. One that does not fit counts as released.
Result<void> recover_reserve(SpaceReserve& reserve, std::int64_t log_bytes, VolumeSizes volume) {
  if (reserve.is_released()) return protocol::ok();
  const std::unique_ptr<StoreChore> task = reserve.next_chore(log_bytes, volume, Instant{});
  if (task == nullptr) return protocol::ok();
  task->run();
  if (task->outcome().has_error()) return task->outcome();
  task->settle();
  return reserve.held_bytes() > 0 ? protocol::ok() : reserve.release();
}

}  // namespace

CommitLogBackground::CommitLogBackground(OpenShard& shard, RecoveredShard& recovered)
    : shard_(shard),
      queue_repair_(shard, {std::move(recovered.unchecked_queues), recovered.unchecked_slot}),
      dead_files_(shard, blocks_, std::move(recovered.freed)),
      checkpoints_(shard, queue_formats_, recovered) {
  shard_.room.watch_reserve([this] {
    ReserveState state = space_reserve_.state();
    state.can_free_more = state.can_free_more || checkpoints_.may_discard();
    return state;
  });
}

CommitLogBackground::~CommitLogBackground() = default;

Result<void> CommitLogBackground::start(protocol::WallTime now) {
  TRY_DO(blocks_.start());
  TRY(const std::optional<StoredIdentity> stored, load_identity(shard_.files));
  const bool is_current = stored && stored->identity == shard_.identity;
  const LogWriter::Options writing{
      .geometry = shard_.geometry,
      .seed = shard_.identity.seed,
      .bounds = shard_.options.bounds,
      .before_first_write =
          [this, is_current] { return is_current ? protocol::ok() : update_identity(shard_.files, shard_.identity); },
      .free_space = [this] { return space_reserve_.release(); }};
  TRY(writer_,
      LogWriter::create(shard_.files, shard_.tail, shard_.progress, writing, shard_.options.page_cache_bypass));
  EntryHeader incarnation;
  incarnation.type = EntryType::kIncarnation;
  incarnation.epoch = LeaderEpoch{shard_.report.was_cut && shard_.options.raises_epochs ? 1 : 0};
  shard_.state.restore(shard_.state.incarnation(), std::max(shard_.state.append_time(), now.milliseconds));
  const auto appended = shard_.control.append(incarnation);
  if (appended.has_error())
    return appended.error() == make_error_code(StorageErrc::not_yet) ? make_error_code(StorageErrc::disk_full)
                                                                     : appended.error();
  const auto written = writer_->step(Instant{});
  if (written.has_error()) return written.error();
  marked_end_ = shard_.progress.synced();
  if (shard_.progress.waits_for_space()) return protocol::ok();
  // SpaceReserve takes a quarter of the size it is given.
  return recover_reserve(space_reserve_, std::max(log_bytes(), 4 * shard_.options.reserve_bytes_min), blocks_.volume());
}

Result<void> CommitLogBackground::close() {
  const Instant now{};
  queue_write_out_.close();
  queue_formats_.close();
  if (queue_formats_.needs_checkpoint()) checkpoints_.note_unlogged_change();
  // Upkeep may append: a few rounds, until a checkpoint names the end.
  for (int round = 0; round < 8 && (!checkpoints_.is_current() || tag_backfill_.backlog() > 0); ++round) {
    checkpoints_.request();
    std::unique_ptr<Chore> chore;
    Step step = Step::kWorked;
    while (step == Step::kWorked || chore != nullptr) {
      shard_.progress.want_sync();
      TRY(step, write_out(now));
      chore = next_chore(now);
      if (chore == nullptr) continue;
      chore->run();
      TRY_DO(finish(std::move(chore)));
      step = Step::kWorked;
    }
  }
  if (checkpoints_.stored() != shard_.tail.end())
    return protocol::ok();  // no room for a checkpoint: the next open scans
  const Result<void> released = blocks_.give_back();
  if (released.has_value()) queue_copies_.close();
  return is_disk_full(released) ? protocol::ok() : released;
}

void CommitLogBackground::abandon() {
  writer_->close_files();
  shard_.files.cached().forget("commitlog");
  shard_.queue_files.forget("consumequeue");
}

Result<Step> CommitLogBackground::write_out(Instant now) { return writer_->step(now); }

std::optional<Instant> CommitLogBackground::next_write_out() const { return writer_->next_step(); }

bool CommitLogBackground::wants_background_sync() const { return writer_->wants_background_sync(); }

Result<void> CommitLogBackground::background_sync() { return writer_->sync(); }

void CommitLogBackground::appended(const ShardPartition& partition, const EntryHeader& header,
                                   std::size_t waiting_before) {
  blocks_.appended(header.size_bytes);
  if (shard_.geometry.place_in_file(header.position) == kSuperblockBytes) dead_files_.look_again();
  queue_write_out_.grown(partition, waiting_before, header.count);
  queue_formats_.resized(partition);
  queue_copies_.changed(partition);
}

// An earlier run may have left unused units in the files.
void CommitLogBackground::note_relocated(PartitionId partition) {
  if (!std::exchange(shard_.state.partition(partition)->identity->is_relocated, true))
    queue_trim_.review(partition, shard_.tail.end());
}

std::int64_t CommitLogBackground::log_bytes() const {
  const LogPosition end = shard_.tail.end();
  const bool is_begun = shard_.state.files().contains(shard_.geometry.file_of(end));
  const std::int64_t unused_bytes =
      shard_.files.skipped_bytes(end) + (is_begun ? shard_.geometry.next_file(end).value - end.value : 0);
  return static_cast<std::int64_t>(shard_.state.files().size()) * shard_.geometry.file_bytes - unused_bytes;
}

/// The size of log that the reserve is meant for.
std::int64_t CommitLogBackground::reserved_log_bytes() const {
  const std::int64_t bytes = log_bytes();
  if (!blocks_.are_blocks_reserved()) return std::max(bytes, 4 * kSpaceReserveBytesMax);
  // Prepared blocks count, or on a small disk they would take the space before the reserve has grown.
  return bytes + std::min(bytes, blocks_.ahead_bytes());
}

std::int64_t CommitLogBackground::resuming_bytes() const {
  const std::int64_t missing_bytes = shard_.room.kept_back(Purpose::kConfig) - blocks_.ahead_bytes();  // for a snapshot
  return 2 * reserve_bytes_for(reserved_log_bytes(), blocks_.volume()) + std::max<std::int64_t>(missing_bytes, 0);
}

std::unique_ptr<Chore> CommitLogBackground::next_chore(Instant now) {
  if (running_chore_ != nullptr || shard_.progress.failed()) return nullptr;
  now_ = now;
  blocks_.observe(now);
  mark_idle(now);
  dead_files_.step(checkpoints_.freed_may_go());
  if (queue_formats_.step()) queue_copies_.changed();
  std::unique_ptr<Chore> chore = first_chore(chore_facts(), [this](ChoreKind kind) { return make_chore(kind); });
  running_chore_ = chore.get();
  return chore;
}

bool CommitLogBackground::is_backing_off() const { return retry_at_ && now_ < *retry_at_; }

std::uint32_t CommitLogBackground::chore_facts() const {
  using namespace chore_fact;
  const auto fact = [](ChoreFacts bit, bool holds) { return holds ? bit : 0; };
  return fact(kWasFull, retry_at_.has_value()) | fact(kBackingOff, is_backing_off()) |
         fact(kLogWaitsForSpace, shard_.progress.waits_for_space()) | fact(kBlocksShort, blocks_.is_short()) |
         fact(kAllocatorThread, allocates_concurrently()) | fact(kQueuesOverloaded, queue_write_out_.is_overloaded()) |
         fact(kWroteQueuesLast, wrote_queues_last_) |
         fact(kFilesAwaitCheckpoint, dead_files_.needs_checkpoint(checkpoints_.freed_may_go())) |
         fact(kCheckpointEncoding, checkpoints_.is_encoding()) |
         fact(kCheckpointOverdue, is_concurrent_ && checkpoints_.is_overdue()) |
         fact(kBlocksExhausted, blocks_.is_exhausted());
}

std::unique_ptr<StoreChore> CommitLogBackground::make_chore(ChoreKind kind) {
  switch (kind) {
    case ChoreKind::kAllocateBlocks:
      return allocation_chore();
    case ChoreKind::kRemoveDeadFile:
      return dead_files_.next_chore(checkpoints_.freed_may_go(), is_backing_off());
    case ChoreKind::kShrinkPool:
      return blocks_.shrink_pool_chore();
    case ChoreKind::kShortenRolledFile:
      return blocks_.shorten_rolled_chore();
    case ChoreKind::kDiscardCheckpoints:
      return checkpoints_.discard_chore();
    case ChoreKind::kRemoveQueues:
      return removal_chore();
    case ChoreKind::kTrimQueues:
      return queue_trim_.next_chore(shard_.progress.synced());
    case ChoreKind::kRemoveQueueFormats:
      return invalidating_copies(queue_formats_.removal_chore());
    case ChoreKind::kCheckpoint:
      return checkpoint_chore();
    case ChoreKind::kSpaceReserve:
      return space_reserve_.next_chore(reserved_log_bytes(), blocks_.volume(), now_);
    case ChoreKind::kSliceMap:
      return slice_map_chore();
    case ChoreKind::kConvertQueues:
      wrote_queues_last_ = false;
      return queue_formats_.next_chore(now_);
    case ChoreKind::kWriteQueues: {
      auto chore = queue_write_out_.next_chore();
      wrote_queues_last_ = chore != nullptr;
      return chore;
    }
    case ChoreKind::kCheckQueues:
      return queue_repair_.check_chore();
    case ChoreKind::kBackfillTags: {
      auto chore = invalidating_copies(tag_backfill_.next_chore());
      if (chore) checkpoints_.note_unlogged_change();  // the checkpoint holds the entries that are in memory
      return chore;
    }
    case ChoreKind::kRebuildQueues:
      return invalidating_copies(queue_repair_.rebuild_chore());
    case ChoreKind::kSliceDigests:
      return slice_digests_.next_chore();
    case ChoreKind::kCopyQueues:
      return queue_copies_.next_chore(now_);
    case ChoreKind::kReleaseQueueCopies:
      return queue_copies_.release_chore();
  }
  return nullptr;
}

std::unique_ptr<StoreChore> CommitLogBackground::invalidating_copies(std::unique_ptr<StoreChore> chore) {
  if (chore) queue_copies_.invalidate();
  return chore;
}

void CommitLogBackground::roll() {
  blocks_.roll([this] {
    shard_.state.apply(shard_.appender.roll(shard_.state.append_time()), {}, {}, shard_.progress.synced());
    dead_files_.look_again();
  });
}

void CommitLogBackground::discard_spare_files() {
  dead_files_.hurry();
  blocks_.discard_pool();
}

void CommitLogBackground::set_concurrent(bool enabled) {
  is_concurrent_ = enabled;
  writer_->set_concurrent(enabled);
}

/// Shortly after a full disk, allocation takes its turn behind the tasks that free space.
bool CommitLogBackground::allocates_concurrently() const {
  return is_concurrent_ && (!retry_at_ || now_ >= *retry_at_ + std::chrono::milliseconds(kDiskFullRetryMs));
}

std::unique_ptr<Chore> CommitLogBackground::next_allocation(Instant now) {
  now_ = now;
  if (shard_.progress.failed() || !allocates_concurrently() || queue_write_out_.is_overloaded()) return nullptr;
  blocks_.observe(now);
  return allocation_chore();
}

std::unique_ptr<StoreChore> CommitLogBackground::allocation_chore() {
  if (running_allocation_ != nullptr || shard_.progress.waits_for_space()) return nullptr;
  std::unique_ptr<StoreChore> chore = blocks_.next_chore();
  running_allocation_ = chore.get();
  return chore;
}

Result<void> CommitLogBackground::finish(std::unique_ptr<Chore> chore) {
  check(chore.get() == running_chore_ || chore.get() == running_allocation_, "a chore is finished once");
  if (chore.get() == running_chore_) running_chore_ = nullptr;
  if (chore.get() == running_allocation_) running_allocation_ = nullptr;
  const auto& done = static_cast<const StoreChore&>(*chore);
  const bool full = done.found_disk_full();
  if (done.outcome().has_error() && !full) {
    shard_.progress.fail();
    return done.outcome();
  }
  if (full) retry_at_ = now_ + std::chrono::milliseconds(kDiskFullRetryMs);
  // Whatever met the full disk: until blocks can be prepared again, who finds no room is told why.
  if (full) shard_.room.disk_full(true);
  if (done.frees_space() && !full) retry_at_.reset();
  done.settle();
  return protocol::ok();
}

std::unique_ptr<StoreChore> CommitLogBackground::removal_chore() {
  std::vector<Removal> due;
  for (const Removal& removal : shard_.state.removals()) {
    if (removal.entry_end > shard_.progress.synced() || due.size() >= kQueuesRemovedAtOnceMax) break;
    due.push_back(removal);
  }
  if (due.empty()) return nullptr;
  const auto count = static_cast<std::ptrdiff_t>(due.size());
  auto chore = std::make_unique<RemoveQueues>(shard_.queues, std::move(due));
  chore->then([this, count](bool /*disk_full*/) {
    auto& removals = shard_.state.removals();
    removals.erase(removals.begin(), std::next(removals.begin(), count));
  });
  return chore;
}

/// Seals the oldest complete log file that has no slice map yet.
std::unique_ptr<StoreChore> CommitLogBackground::slice_map_chore() {
  const auto& sealed = shard_.state.sealed();
  const auto next =
      sealed.empty() ? shard_.state.files().begin() : shard_.state.files().upper_bound(sealed.rbegin()->first);
  if (next == shard_.state.files().end() || shard_.geometry.next_file(*next) > shard_.progress.synced()) return nullptr;
  protocol::Bytes map = encode_slice_map(shard_.state, *next);
  const std::uint32_t crc = protocol::crc32c(map);
  const ClosedFile closed{shard_.geometry, shard_.identity.seed, *next,
                          *next < shard_.geometry.file_of(shard_.opened_at)};
  // The slice map comes second, so a file whose end a crash has left uncleared is still unsealed at the next start.
  auto chore = std::make_unique<FunctionChore>([&files = shard_.files, closed, bytes = std::move(map)] {
    const Result<void> cleared = clear_file_end(files, closed);
    return cleared.has_value() ? store_slice_map(files, closed.position, bytes) : cleared;
  });
  chore->then([this, file = *next, crc](bool disk_full) {
    if (!disk_full) shard_.state.seal(file, crc);
  });
  return chore;
}

std::unique_ptr<StoreChore> CommitLogBackground::checkpoint_chore() {
  auto chore = checkpoints_.next_chore(dead_files_.needs_checkpoint(checkpoints_.freed_may_go()), now_);
  if (const auto waiting = checkpoints_.take_waiting_queues()) queue_write_out_.measured(*waiting);
  return chore;
}

/// An entry behind an idle log proves that what comes before it was synced.
void CommitLogBackground::mark_idle(Instant now) {
  if (shard_.tail.end() != idle_end_) {
    idle_end_ = shard_.tail.end();
    idle_since_ = now;
    return;
  }
  const bool idle = now - idle_since_ >= std::chrono::milliseconds(kSyncMarkIdleMs);
  if (!idle || marked_end_ == idle_end_ || shard_.progress.synced() != idle_end_) return;
  EntryHeader mark;
  mark.type = EntryType::kSyncMark;
  // Without room for it there will be another time.
  if (const auto marked = shard_.control.append(mark); marked.has_value()) marked_end_ = idle_end_ = *marked;
}

}  // namespace braid::storage
