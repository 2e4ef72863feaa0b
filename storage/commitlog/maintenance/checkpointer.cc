#include "storage/commitlog/maintenance/checkpointer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "storage/commitlog/state/checkpoint.h"
#include "storage/files/file_drops.h"
#include "storage/limits.h"

namespace braid::storage {

namespace {

/// However large checkpoints become, they add at most half to the bytes that are written.
constexpr std::int64_t kLogBytesPerLargeCheckpointByte = 2;

/// No replay finds the drops below a checkpoint. Freeing a full disk matters more than their deadlines.
Result<void> store_drops_if_possible(FileSystem& files, const FileDrops& drops) {
  const Result<void> kept = drops.empty() ? protocol::ok() : store_file_drops(files, drops);
  return is_disk_full(kept) ? protocol::ok() : kept;
}

/// Visits every partition. It leaves out the slices of the files that are not sealed yet.
std::int64_t estimate_checkpoint_bytes(const ShardState& state) {
  constexpr std::size_t kQueueBytes = 20;
  std::size_t bytes = state.files().size() * sizeof(LogPosition);
  for (const auto& [id, partition] : state.partitions())
    bytes += encoded_size(state.record(partition)) + kQueueBytes + partition.queue.run_count() * kCheckpointRunBytes;
  return static_cast<std::int64_t>(bytes);
}

/// One task's part of writing a checkpoint.
struct CheckpointWrite {
  int slot = 0;
  CheckpointHeader header;
  protocol::Uuid store;
  protocol::Bytes piece;
  std::shared_ptr<PartialCheckpoint> partial;  // null if the piece is the whole payload
  std::int64_t expected_bytes = 0;             // of the whole payload, with the first piece
  bool is_last = false;
  bool is_awaited = false;
  FileDrops drops;  // with the last piece

  // The outcome.
  bool is_written = false;
  bool removed_slots = false;

  Result<void> run(LogFiles& files) {
    TRY_DO(store_drops_if_possible(files, drops));
    const Result<void> fits = expected_bytes > 0
                                  ? check_space_for_checkpoint(files, slot, static_cast<std::uint64_t>(expected_bytes))
                                  : protocol::ok();
    const Result<void> done = fits.has_value() ? write(files) : fits;
    is_written = done.has_value();
    // The files that wait would make room. An old checkpoint may end in one of them: the log alone says all of it too.
    if (is_awaited && is_disk_full(done)) {
      TRY_DO(remove_checkpoints(files));
      removed_slots = true;
    }
    // A checkpoint that is left out does not hold up the other tasks, unless deleting pooled files could make it fit.
    return is_disk_full(fits) && files.pool_size() <= 1 ? protocol::ok() : done;
  }

  Result<void> write(FileSystem& files) const {
    if (partial == nullptr) return store_checkpoint(files, slot, assemble_checkpoint(header, store, piece));
    Result<void> done = partial->append(piece);
    if (done.has_value() && is_last) done = partial->complete(header, store);
    if (is_disk_full(done)) TRY_DO(partial->discard());
    return done;
  }
};

}  // namespace

// A checkpoint that has begun may still be written, and must not end in a file that is gone.
LogPosition Checkpointer::freed_may_go() const {
  if (!has_no_checkpoint_) return stored_;
  return is_encoding() || !piece_.empty() ? pending_.position : LogPosition{INT64_MAX};
}

std::int64_t Checkpointer::interval_bytes() const {
  const bool is_large = std::cmp_greater(last_bytes_, kCheckpointPieceBytes);
  return std::max(shard_.options.checkpoint_interval_bytes,
                  is_large ? kLogBytesPerLargeCheckpointByte * last_bytes_ : 0);
}

std::int64_t Checkpointer::early_bytes() const {
  constexpr std::int64_t kEarlyPerInterval = kCheckpointIntervalBytes / kEarlyCheckpointBytesMin;
  const std::int64_t interval = interval_bytes();
  return std::min(interval, std::max({kEarlyCheckpointBytesMin, interval / kEarlyPerInterval,
                                      kLogBytesPerCheckpointByte * last_bytes_}));
}

std::unique_ptr<StoreChore> Checkpointer::next_chore(bool is_awaited, protocol::Instant now) {
  if (now < retry_at_ && !is_awaited) return nullptr;
  const bool is_due = uncovered_bytes() >= interval_bytes();
  const bool is_wanted = is_due || is_requested_ || is_awaited || formats_.needs_checkpoint();
  if (piece_.empty() && is_encoding()) {
    encode_piece();
  } else if (piece_.empty() && (is_wanted || uncovered_bytes() >= early_bytes())) {
    begin();
  }
  // An early checkpoint waits for an fsync that comes anyway.
  if ((is_wanted || is_encoding()) && shard_.progress.sync_wanted() < pending_.position) shard_.progress.want_sync();
  if (piece_.empty() || shard_.progress.synced() < pending_.position) return nullptr;
  return write_chore(is_awaited, now);
}

std::unique_ptr<StoreChore> Checkpointer::write_chore(bool is_awaited, protocol::Instant now) {
  const bool is_last = !is_encoding();
  const auto write =
      std::make_shared<CheckpointWrite>(CheckpointWrite{.slot = 1 - slot_,
                                                        .header = pending_,
                                                        .store = shard_.identity.store,
                                                        .piece = std::exchange(piece_, {}),
                                                        .partial = partial_,
                                                        .expected_bytes = std::exchange(expected_bytes_, 0),
                                                        .is_last = is_last,
                                                        .is_awaited = is_awaited,
                                                        .drops = is_last ? shard_.state.drops() : FileDrops{}});
  auto chore = std::make_unique<FunctionChore>([&files = shard_.files, write] { return write->run(files); });
  chore->then([this, write, now](bool /*disk_full*/) {
    if (write->removed_slots) note_discarded();
    if (!write->is_written) {
      abandon();
      retry_at_ = now + std::chrono::milliseconds(kDiskFullRetryMs);
      return;
    }
    may_discard_ = true;
    if (!write->is_last) return;
    partial_.reset();
    retry_at_ = {};
    has_no_checkpoint_ = false;
    slot_ = write->slot;
    stored_ = slot_positions_.at(static_cast<std::size_t>(slot_)) = write->header.position;
    formats_.checkpoint_stored();
  });
  return chore;
}

std::unique_ptr<StoreChore> Checkpointer::discard_chore() {
  if (!may_discard_) return nullptr;
  auto chore = std::make_unique<FreeSpace>([&files = shard_.files, partial = partial_] -> Result<void> {
    if (partial != nullptr) TRY_DO(partial->discard());
    return remove_checkpoints(files);
  });
  abandon();
  chore->then([this](bool disk_full) {
    may_discard_ = false;  // a copy-on-write file system that refuses the removal is not asked again
    if (!disk_full) note_discarded();
  });
  return chore;
}

/// Gives up the checkpoint that has begun, and asks for another.
void Checkpointer::abandon() {
  piece_.clear();
  partial_.reset();
  end_encoding();
  is_requested_ = has_unlogged_change_ = true;
}

void Checkpointer::note_discarded() {
  has_no_checkpoint_ = true;
  may_discard_ = false;
}

void Checkpointer::begin() {
  is_requested_ = false;
  has_unlogged_change_ = false;
  formats_.checkpoint_begun();
  pending_ = {++sequence_, shard_.tail.end(), shard_.state.append_time(), shard_.state.incarnation()};
  encoder_ = std::make_unique<CheckpointEncoder>(shard_.state);
  encoded_bytes_ = 0;
  encode_piece();
  expected_bytes_ = is_encoding() ? estimate_checkpoint_bytes(shard_.state) : encoded_bytes_;
  if (!is_encoding()) return;
  partial_ = std::make_shared<PartialCheckpoint>(shard_.files, 1 - slot_);
  shard_.state.before_change = [this](const ShardPartition& partition) { encoder_->preserve(partition); };
}

void Checkpointer::encode_piece() {
  piece_ = encoder_->next_piece(shard_.options.checkpoint_piece_bytes);
  encoded_bytes_ += std::ssize(piece_);
  if (!encoder_->is_done()) return;
  last_bytes_ = encoded_bytes_;
  waiting_queues_ = encoder_->waiting_queues();
  end_encoding();
}

void Checkpointer::end_encoding() {
  shard_.state.before_change = nullptr;
  encoder_.reset();
}

}  // namespace braid::storage
