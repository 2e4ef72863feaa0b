#include "storage/commitlog/maintenance/checkpointer.h"

#include <algorithm>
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

/// One task's part of writing a checkpoint.
struct CheckpointWrite {
  int slot = 0;
  CheckpointHeader header;
  protocol::Uuid store;
  protocol::Bytes piece;
  std::shared_ptr<PartialCheckpoint> partial;  // null if the piece is the whole payload
  bool is_last = false;
  FileDrops drops;  // with the last piece

  Result<void> run(FileSystem& files) const {
    TRY_DO(store_drops_if_possible(files, drops));
    if (partial == nullptr) return store_checkpoint(files, slot, assemble_checkpoint(header, store, piece));
    Result<void> done = partial->append(piece);
    if (done.has_value() && is_last) done = partial->complete(header, store);
    if (is_disk_full(done)) TRY_DO(partial->discard());
    return done;
  }
};

}  // namespace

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

std::unique_ptr<StoreChore> Checkpointer::next_chore(bool is_awaited) {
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
  return write_chore(is_awaited);
}

std::unique_ptr<StoreChore> Checkpointer::write_chore(bool is_awaited) {
  const int slot = 1 - slot_;
  const bool is_last = !is_encoding();
  CheckpointWrite write{.slot = slot,
                        .header = pending_,
                        .store = shard_.identity.store,
                        .piece = std::exchange(piece_, {}),
                        .partial = partial_,
                        .is_last = is_last,
                        .drops = is_last ? shard_.state.drops() : FileDrops{}};
  auto chore =
      std::make_unique<FunctionChore>([&files = shard_.files, is_awaited, owned = std::move(write)]() -> Result<void> {
        const Result<void> done = owned.run(files);
        // The files that wait would make room. An old checkpoint may end in one of them: the log alone says all of it
        // too.
        if (is_disk_full(done) && is_awaited) TRY_DO(remove_checkpoints(files));
        return done;
      });
  chore->then([this, slot, is_last, is_awaited, position = pending_.position](bool disk_full) {
    if (!disk_full && !is_last) return;
    partial_.reset();
    has_no_checkpoint_ = disk_full && (has_no_checkpoint_ || is_awaited);
    if (disk_full) {
      end_encoding();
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
  pending_ = {++sequence_, shard_.tail.end(), shard_.state.append_time(), shard_.state.incarnation()};
  encoder_ = std::make_unique<CheckpointEncoder>(shard_.state);
  encoded_bytes_ = 0;
  encode_piece();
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
